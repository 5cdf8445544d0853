//! Decides whether an input guard or a timing assumption that refuses a saved step is a new one.
//!
//! A new rule only excludes the run, which is no fix. But a repair may change what an old rule sees:
//! it may send the message for which a timer has always waited. A file cannot hold a closure, so it
//! records the number of these rules, and a digest of the states that they have seen.

use super::Counterexample;
use crate::protocol::Protocol;
use crate::protocol::runtime::RuntimeKind;
use crate::scenario::{Scenario, StepRules};
use crate::system::replay::{replay_with, without_monitors};
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::util::words::stable_hash;

pub(super) fn count<P: Protocol>(scenario: &Scenario<P>) -> usize {
    scenario.input_guards.len() + scenario.timing_assumptions.len()
}

/// Returns the digest of the states after `steps`, whatever the rules say of those. The state of a
/// service or a program has the lines of its code, and so gets none.
pub(super) fn digest(scenario: &AnyScenario, steps: &[AnyStep]) -> Option<u32> {
    if count(scenario) == 0 || steps.is_empty() || scenario.runtime_kind() != RuntimeKind::Model {
        return None;
    }

    let mut bare = without_monitors(scenario);
    bare.variant.step_rules = StepRules::None;
    let (mut digest, mut mail) = (0, Vec::new());
    replay_with(&bare, steps, None, &mut |step, state| {
        if let Some(step) = step {
            digest = stable_hash(&format!("{digest} {:?}", state.world.nodes[step.node.index()]));
        }
        mail.clone_from(&state.world.mail);
    });
    Some(stable_hash(&format!("{digest} {mail:?}")) as u32)
}

impl Counterexample {
    /// Returns whether only new rules of `scenario` can refuse a step of the file. Format 1 does not say.
    #[inline]
    pub(crate) fn meets_new_rules(&self, scenario: &AnyScenario) -> bool {
        let check = self.check();
        if check.states.is_some() && check.states == digest(scenario, &self.steps) {
            return true;
        }
        if self.recorded.is_migrated() || check.rules >= count(scenario) {
            return false;
        }

        // If the repair is in the configuration, the old run can still be tried.
        let original = scenario.clone().configured(&self.protocol);
        original.protocol == scenario.protocol || self.replayed(&original).violation().is_none()
    }
}
