//! A failing run of nondeterministic handlers. Only its steps are known, because states come from a
//! replay.

use std::fmt;

use crate::protocol::{Protocol, Step};
use crate::scenario::{Scenario, Violation};
use crate::util::columns::folded;

const REMEDY: &str = "take random numbers and time from the outbox, and replace hash maps \
    with `BTreeMap`. For code that you cannot change, `splitbrain_process::sealed` makes all three repeat; \
    its documentation lists what it cannot control, such as global variables. Give each node its own seed, \
    because one seed for all hides the bugs in which nodes disagree";
const DOCUMENT_REMEDY: &str = "check a document that uses random IDs, the clock or hash maps with \
    `splitbrain_process::sealed::documents`; its module lists what it cannot control, such as global \
    variables. Do not give all replicas the same seed, because that hides the bugs in which they diverge";

/// Says how to make the handlers of a model deterministic.
pub(crate) fn remedy<P: Protocol>(scenario: &Scenario<P>) -> &'static str {
    if scenario.document_invariant().is_some() { DOCUMENT_REMEDY } else { REMEDY }
}

/// The most steps that are printed, and the most characters of each.
const MAX_STEPS: usize = 60;
const MAX_WIDTH: usize = 160;

/// A run that has failed, but that no replay repeats.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct UnreplayableRun {
    /// The invariant that it violated, and why.
    pub violation: Violation,
    /// Where it panicked, if it did.
    pub panic_site: Option<String>,
    /// All its steps.
    pub steps: Vec<String>,
}

impl UnreplayableRun {
    pub(crate) fn new<P: Protocol>(
        scenario: &Scenario<P>,
        failure: &Violation,
        steps: &[Step<P>],
    ) -> UnreplayableRun {
        let violation = failure.to_described(scenario);
        let steps = steps.iter().map(|step| scenario.with_node_names(&step.to_string())).collect();
        UnreplayableRun { violation, panic_site: None, steps }
    }

    /// Lists the last steps, each after a newline.
    pub(crate) fn last_steps(&self) -> String {
        let skipped = self.steps.len().saturating_sub(MAX_STEPS);
        let mut text = String::from(if skipped > 0 { "\n      …" } else { "" });
        for (number, step) in (1..).zip(&self.steps).skip(skipped) {
            let mark = if number == self.steps.len() { '✗' } else { ' ' };
            text += &format!("\n{mark}{number:6}  {}", folded(step, MAX_WIDTH));
        }
        text
    }
}

impl fmt::Display for UnreplayableRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Violation { invariant, reason, .. } = &self.violation;
        writeln!(f, "this run violated `{invariant}`, but is not replayable: {reason}")?;
        self.panic_site.iter().try_for_each(|site| writeln!(f, "  note: {site}"))?;
        f.write_str(&self.last_steps())
    }
}
