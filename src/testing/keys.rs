//! Checks that equal values behave the same. A key that omits too much merges distinct states.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::protocol::adapters::showing_histories;
use crate::protocol::{Act, NodeId, Saved, Shared};
use crate::scenario::{InvariantKind, Scenario, TimerBound};
use crate::system::replay::sample_step;
use crate::system::untyped::{AnyNode, AnyOutbox, AnyScenario, AnyStep, Value};
use crate::system::{SearchState, Start};
use crate::util::changes::changes;
use crate::util::random::{Purpose, stream};

/// The maximum length of a walk, for scenarios whose bounds do not end it.
const MAX_STEPS: usize = 200;

/// # Testing state keys
impl<P: Saved> Scenario<P> {
    /// Asserts that equal states and messages behave the same, on `walks` random walks. Use it for
    /// types with a custom equality, such as [`Keyed`](crate::adapters::Keyed) and a machine with a
    /// [key](crate::adapters::Machine::state_key): whatever a key omits must not affect behaviour.
    ///
    /// When a walk reaches a state that equals an earlier one, every possible step is tried on both.
    /// Returns the number of such pairs that differ in their `Debug` output or their events. If a
    /// property checks recovery, as many walks again go beyond the bounds, as recovery does.
    ///
    /// # Panics
    /// If a pair behaves differently; the message names the fields that differ. Also if `walks` is
    /// 0.
    #[track_caller]
    pub fn assert_keys(&self, walks: u64, seed: u64) -> usize {
        assert!(walks > 0, "{}: no keys are compared in 0 walks", self.name);
        let scenario = &*self.erased_saved();
        let unbounded = without_bounds_for_recovery(scenario);
        let mut seen = Representatives::default();
        let scenarios = [scenario].into_iter().chain(&unbounded);
        let walks = scenarios.flat_map(|scenario| (0..walks).map(move |walk| (scenario, walk)));
        let compared = walks.map(|(scenario, walk)| seen.walk(scenario, (seed, walk)));
        compared.sum::<Result<usize, String>>().unwrap_or_else(|why| panic!("{why}"))
    }
}

/// Returns the scenario without the bounds that its recovery ignores, if it has any.
fn without_bounds_for_recovery(scenario: &AnyScenario) -> Option<AnyScenario> {
    let recovers = scenario.invariants.iter().any(|invariant| {
        matches!(invariant.kind(), InvariantKind::Recovers | InvariantKind::Converges)
    });
    let is_bounded = !scenario.timers.is_empty() || scenario.has_constraint();
    (recovers && is_bounded).then(|| {
        let mut unbounded = scenario.ignoring_constraints();
        unbounded.timers.iter_mut().for_each(|rule| rule.firing = TimerBound::Any);
        unbounded
    })
}

/// The first value seen of each class of equal values.
#[derive(Default)]
struct Representatives {
    nodes: BTreeMap<NodeId, BTreeSet<Shared<AnyNode>>>,
    messages: BTreeSet<Value>,
}

/// Returns the first value seen that equals `value`, inserting it if there is none.
fn representative<T: Ord + Clone>(known: &mut BTreeSet<T>, value: &T) -> T {
    known.insert(value.clone());
    known.get(value).expect("it was put in").clone()
}

impl Representatives {
    /// Takes one random walk. Returns how many of its states had an equal one with different
    /// `Debug` output.
    fn walk(&mut self, scenario: &AnyScenario, run: (u64, u64)) -> Result<usize, String> {
        let mut rng = stream(run.0, run.1, Purpose::Run);
        let mut out = scenario.outbox();
        let mut state = Start::of_trace(scenario, &[]).state;
        let mut compared = 0;
        for _ in 0..MAX_STEPS {
            let twin = self.twin(&state);
            let differs =
                showing_histories(|| format!("{:?}", twin.world) != format!("{:?}", state.world));
            compared += usize::from(differs);
            // `Debug` may omit the same fields as the key.
            compare_behaviour(scenario, &twin, &state, &mut out)?;
            let Some((_, next)) = sample_step(scenario, &state, &mut rng, &mut out) else { break };
            state = next;
        }
        Ok(compared)
    }

    /// Returns an equal state built from the values that were seen first.
    fn twin(&mut self, state: &SearchState) -> SearchState {
        let mut twin = state.clone();
        for (index, node) in twin.world.nodes.iter_mut().enumerate() {
            *node = representative(self.nodes.entry(NodeId::at(index)).or_default(), node);
        }
        for mailbox in &mut twin.world.mail {
            let messages = RefCell::new(&mut self.messages);
            *mailbox =
                mailbox.map(|message| representative(&mut messages.borrow_mut(), message)).into();
        }
        twin
    }
}

/// Tries every possible step in two equal states, and compares the outcomes.
fn compare_behaviour(
    scenario: &AnyScenario,
    one: &SearchState,
    other: &SearchState,
    out: &mut AnyOutbox,
) -> Result<(), String> {
    let acts = |state: &SearchState| state.acts(scenario, &mut BTreeSet::new());
    let (steps, others) = (acts(one), acts(other));
    let in_both = |step| steps.contains(step) && others.contains(step);
    if let Some(step) = steps.iter().chain(&others).find(|step| !in_both(*step)) {
        let how = "the step is enabled in only one of them";
        return Err(mismatch(scenario, one, other, step, how));
    }
    for step in &steps {
        let mut outcomes = |state: &SearchState| {
            let mut found = Vec::new();
            state.outcomes(scenario, step, out, |step, next, (shown, _)| {
                found.push((step, next, shown.goals));
            });
            found
        };
        if outcomes(one) != outcomes(other) {
            return Err(mismatch(scenario, one, other, step, "they do different things"));
        }
    }
    Ok(())
}

/// Returns an error message with the fields that differ in the node and the message of `step`.
fn mismatch(
    scenario: &AnyScenario,
    one: &SearchState,
    other: &SearchState,
    step: &AnyStep,
    how: &str,
) -> String {
    let at = step.node.index();
    let state = |global: &SearchState| global.world.nodes[at].state.clone();
    let mut fields = showing_histories(|| changes(&state(one), &state(other)));
    if let Act::Deliver { from, message } = &step.act {
        let sent = |global: &SearchState| {
            global.world.mail[at].get_deliverable(scenario.links, *from, message).cloned()
        };
        fields.extend(changes(&sent(one), &sent(other)));
    }
    if fields.is_empty() {
        fields.push("something that `Debug` omits".to_string());
    }
    format!(
        "{}: two values are equal but behave differently. At `{step}` {how}. They differ in:\n  {}\n\
         Add the relevant fields to the key",
        scenario.name,
        fields.join("\n  ")
    )
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin_panic;

    use super::*;
    use crate::adapters::Keyed;
    use crate::{Faults, Nothing, Outbox, Protocol, To};

    /// A type without `Eq`. Its third visitor gets a prize.
    #[derive(Clone, Debug)]
    struct Shop {
        open: bool,
        visitors: u32,
        lamps: u32,
    }

    /// The key of the shop omits the lamps, and also the visitors unless `counts` is set.
    #[crate::data(Copy, Saved)]
    struct Street {
        counts: bool,
    }

    impl Protocol for Street {
        type State = Keyed<Shop>;
        type Message = Nothing;
        type Timer = Nothing;
        type Input = ();
        type Event = &'static str;

        fn start(&self, _: &mut Outbox<Self>) -> Keyed<Shop> {
            let shop = Shop { open: true, visitors: 0, lamps: 0 };
            if self.counts {
                Keyed::by(shop, |shop| format!("{} {}", shop.open, shop.visitors))
            } else {
                Keyed::by(shop, |shop| shop.open.to_string())
            }
        }
        fn on_message(&self, _: &mut Keyed<Shop>, _: NodeId, m: Nothing, _: &mut Outbox<Self>) {
            match m {}
        }
        fn on_input(&self, shop: &mut Keyed<Shop>, (): (), out: &mut Outbox<Self>) {
            shop.visitors += 1;
            shop.lamps += 2;
            if shop.visitors == 3 {
                out.emit("a prize");
            }
        }
        fn restart(&self, shop: &Keyed<Shop>, _: &mut Outbox<Self>) -> Keyed<Shop> {
            let mut shop = shop.clone();
            shop.lamps = 0;
            shop
        }
    }

    fn street(counts: bool) -> Scenario<Street> {
        let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
        let visits = [(To::Any, ()); 4];
        let prize = crate::Invariant::history("prizes", "At most one.", 0_u8, |prizes, seen| {
            *prizes += u8::from(matches!(seen, crate::Observed::Event { .. }));
            Ok(())
        });
        Scenario::new("street", Street { counts }, 1).client(visits).faults(faults).invariant(prize)
    }

    #[test]
    fn a_key_may_omit_irrelevant_fields() {
        assert!(street(true).assert_keys(20, 1) > 0, "lamps differ");
    }

    #[test]
    fn zero_walks_are_rejected() {
        pin_panic(|| street(false).assert_keys(0, 1));
    }

    #[test]
    fn a_key_that_omits_a_relevant_field_is_detected() {
        pin_panic(|| street(false).assert_keys(20, 1));
    }
}
