//! Checks that equal values behave the same. A key that omits too much merges distinct states.

use std::cell::RefCell;
use std::collections::BTreeSet;

use crate::changes::changes;
use crate::protocol::Saved;
use crate::protocol::shared::Shared;
use crate::protocol::step::Act;
use crate::random::{Purpose, stream};
use crate::scenario::Scenario;
use crate::system::replay::drawn_step;
use crate::system::situation::Situation;
use crate::system::starts::Start;
use crate::system::untyped::{AnyNode, AnyOutbox, AnyScenario, AnyStep, Value};

/// The maximum length of a walk, for scenarios whose bounds do not end it.
const MOST_STEPS: usize = 200;

impl<P: Saved> Scenario<P> {
    /// Asserts that equal states and messages behave the same, on `walks` random walks. Use it for
    /// types with a custom equality, such as [`Keyed::by`](crate::foreign::Keyed::by): whatever a
    /// key omits must not affect behaviour.
    ///
    /// When a walk reaches a state that equals an earlier one but has different `Debug` output,
    /// every possible step is tried on both. Returns the number of such pairs.
    ///
    /// # Panics
    /// If a pair behaves differently; the message names the fields that differ. Also if `walks` is
    /// 0.
    #[track_caller]
    pub fn assert_keys(&self, walks: u64, seed: u64) -> usize {
        assert!(walks > 0, "{}: no keys are compared in 0 walks", self.name);
        let scenario = &self.saved_system();
        let mut first = First::default();
        let compared = (0..walks).map(|walk| first.walk(scenario, (seed, walk)));
        compared.sum::<Result<usize, String>>().unwrap_or_else(|why| panic!("{why}"))
    }
}

/// The first value seen of each class of equal values.
#[derive(Default)]
struct First {
    nodes: BTreeSet<Shared<AnyNode>>,
    messages: BTreeSet<Value>,
}

/// Returns the first value seen that equals `value`, inserting it if there is none.
fn first_of<T: Ord + Clone>(known: &mut BTreeSet<T>, value: &T) -> T {
    known.insert(value.clone());
    known.get(value).expect("it was put in").clone()
}

impl First {
    /// Takes one random walk. Returns how many of its states had an equal one with different
    /// `Debug` output.
    fn walk(&mut self, scenario: &AnyScenario, run: (u64, u64)) -> Result<usize, String> {
        let mut draws = stream(run.0, run.1, Purpose::Run);
        let mut out = scenario.outbox();
        let mut here = Start::of_trace(scenario, &[]).here;
        let mut compared = 0;
        for _ in 0..MOST_STEPS {
            let twin = self.twin(&here);
            if format!("{:?}", twin.world) != format!("{:?}", here.world) {
                compared += 1;
                do_the_same(scenario, &twin, &here, &mut out)?;
            }
            let Some((_, next)) = drawn_step(scenario, &here, &mut draws, &mut out) else { break };
            here = next;
        }
        Ok(compared)
    }

    /// Returns an equal state built from the values that were seen first.
    fn twin(&mut self, here: &Situation) -> Situation {
        let mut twin = here.clone();
        for node in &mut twin.world.nodes {
            *node = first_of(&mut self.nodes, node);
        }
        for mail in &mut twin.world.mail {
            let messages = RefCell::new(&mut self.messages);
            *mail = mail.map(|message| first_of(&mut messages.borrow_mut(), message)).into();
        }
        twin
    }
}

/// Tries every possible step in two equal states, and compares the outcomes.
fn do_the_same(
    scenario: &AnyScenario,
    one: &Situation,
    other: &Situation,
    out: &mut AnyOutbox,
) -> Result<(), String> {
    let acts = |here: &Situation| here.acts(scenario, &mut BTreeSet::new());
    let (steps, others) = (acts(one), acts(other));
    if let Some(step) = steps.iter().find(|step| !others.contains(step)) {
        return Err(differ(scenario, one, other, step, "the step is enabled in only one of them"));
    }
    if let Some(step) = others.iter().find(|step| !steps.contains(step)) {
        return Err(differ(scenario, one, other, step, "the step is enabled in only one of them"));
    }
    for step in &steps {
        let mut outcomes = |here: &Situation| {
            let mut found = Vec::new();
            here.outcomes(scenario, step, out, |step, next, (shown, _)| {
                found.push((step, next, shown.goals));
            });
            found
        };
        if outcomes(one) != outcomes(other) {
            return Err(differ(scenario, one, other, step, "they do different things"));
        }
    }
    Ok(())
}

/// Returns an error message with the fields that differ in the node and the message of `step`.
fn differ(
    scenario: &AnyScenario,
    one: &Situation,
    other: &Situation,
    step: &AnyStep,
    how: &str,
) -> String {
    let at = step.node.index();
    let state = |here: &Situation| here.world.nodes[at].state.clone();
    let mut fields = changes(&state(one), &state(other));
    if let Act::Deliver { from, message } = &step.act {
        let sent =
            |here: &Situation| here.world.mail[at].ready(scenario.links, *from, message).cloned();
        fields.extend(changes(&sent(one), &sent(other)));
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
    use super::*;
    use crate::foreign::Keyed;
    use crate::{Faults, NodeId, Nothing, Outbox, Protocol, To};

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
            match self.counts {
                true => Keyed::by(shop, |shop| format!("{} {}", shop.open, shop.visitors)),
                false => Keyed::by(shop, |shop| shop.open.to_string()),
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
    fn what_a_key_leaves_out_may_differ_if_it_changes_nothing() {
        assert!(street(true).assert_keys(20, 1) > 0, "lamps differ");
    }

    #[test]
    #[should_panic(expected = "no keys are compared in 0 walks")]
    fn zero_walks_are_no_check() {
        street(false).assert_keys(0, 1);
    }

    #[test]
    #[should_panic(expected = "visitors: ")]
    fn a_key_that_leaves_out_what_matters_is_found() {
        street(false).assert_keys(20, 1);
    }
}
