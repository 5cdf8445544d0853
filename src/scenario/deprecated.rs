//! Deprecated builder methods. Each keeps its original behaviour.

use splitbrain_invariants::InvariantResult;

use crate::protocol::{InFlightRef, Node, NodeId, Nodes, Protocol, Span, World};
use crate::scenario::{FaultKinds, Invariant, Scenario, SimulationConfig, To};

/// # Deprecated methods
impl<P: Protocol> Scenario<P> {
    /// Like [`constraint`](Scenario::constraint), but silently replaces an earlier constraint.
    #[deprecated(since = "0.1.1", note = "use `constraint`")]
    pub fn boundary(self, description: &'static str, predicate: fn(&P, &World<P>) -> bool) -> Self {
        Scenario { boundary: None, ..self }.constraint(description, predicate)
    }

    /// Like [`node_constraint`](Scenario::node_constraint), but silently replaces an earlier
    /// constraint.
    #[deprecated(since = "0.1.1", note = "use `node_constraint`")]
    pub fn node_boundary(
        self,
        description: &'static str,
        predicate: fn(&P, NodeId, &Node<P>) -> bool,
    ) -> Self {
        Scenario { boundary: None, ..self }.node_constraint(description, predicate)
    }

    /// Like [`input_guard`](Scenario::input_guard), but silently replaces an earlier guard.
    #[deprecated(since = "0.1.1", note = "use `input_guard`")]
    pub fn inputs_if(self, guard: fn(&Nodes<P>, NodeId, &P::Input) -> bool) -> Self {
        Scenario { offered: None, ..self }.input_guard(guard)
    }

    /// Like [`input_guard_about`](Scenario::input_guard_about), but silently replaces an earlier
    /// guard.
    #[deprecated(since = "0.1.1", note = "use `input_guard_about`")]
    pub fn inputs_about_if(
        self,
        subject: fn(&P::Input) -> NodeId,
        guard: fn(&P::Input, &Node<P>) -> bool,
    ) -> Self {
        Scenario { offered: None, ..self }.input_guard_about(subject, guard)
    }

    /// Like [`global_input_guard`](Scenario::global_input_guard), but silently replaces an earlier
    /// guard.
    #[deprecated(since = "0.1.1", note = "use `global_input_guard`")]
    pub fn inputs_in_world_if(self, guard: fn(&World<P>, NodeId, &P::Input) -> bool) -> Self {
        Scenario { offered: None, ..self }.global_input_guard(guard)
    }

    /// The old name of [`keep_timer_delays`](Scenario::keep_timer_delays).
    #[deprecated(since = "0.1.1", note = "use `keep_timer_delays`")]
    pub fn tells_lengths_of_timers(self) -> Self {
        self.keep_timer_delays()
    }

    /// The old name of [`timers_wait_for`](Scenario::timers_wait_for).
    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `timers_wait_for`")]
    pub fn patient(
        self,
        description: &'static str,
        of: fn(&P::Timer) -> bool,
        awaits: fn(NodeId, &InFlightRef<'_, P>) -> bool,
    ) -> Self {
        self.timers_wait_for(description, of, awaits)
    }

    /// Like [`client`](Scenario::client), but simulated clients send each input once, unless the
    /// storm sets `repeats` or `fault_kinds`.
    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `client` with `SimulationConfig::repeats(false)`")]
    pub fn lane(self, inputs: impl IntoIterator<Item = (To, P::Input)>) -> Self {
        Scenario { asked_once: true, ..self }.client(inputs)
    }

    /// Like [`input_guard`](Scenario::input_guard), but silently replaces an earlier guard.
    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `input_guard`")]
    pub fn offered(self, offered: fn(&Nodes<P>, NodeId, &P::Input) -> bool) -> Self {
        Scenario { offered: None, ..self }.input_guard(offered)
    }

    /// Like [`input_guard_about`](Scenario::input_guard_about), but silently replaces an earlier
    /// guard.
    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `input_guard_about`")]
    pub fn offered_about(
        self,
        subject: fn(&P::Input) -> NodeId,
        guard: fn(&P::Input, &Node<P>) -> bool,
    ) -> Self {
        Scenario { offered: None, ..self }.input_guard_about(subject, guard)
    }
}

/// Deprecated methods.
impl<P: Protocol> Invariant<P> {
    /// The old name of [`quiescent`](Invariant::quiescent).
    #[deprecated(since = "0.1.1", note = "use `Invariant::quiescent`")]
    pub fn quiet(
        name: &'static str,
        description: &'static str,
        check: fn(&P, &Nodes<P>) -> InvariantResult,
    ) -> Invariant<P> {
        Invariant::quiescent(name, description, check)
    }

    /// The old name of [`converges`](Invariant::converges).
    #[deprecated(since = "0.1.1", note = "use `Invariant::converges`")]
    pub fn settles(
        name: &'static str,
        description: &'static str,
        within: Span,
        recovered: fn(&P, &Nodes<P>) -> InvariantResult,
    ) -> Invariant<P> {
        Invariant::converges(name, description, within, recovered)
    }

    /// Returns the [`kind`](Invariant::kind) as a string.
    #[deprecated(since = "0.1.1", note = "use `kind`, which returns an enum")]
    pub fn looks_at(&self) -> &'static str {
        self.kind().as_str()
    }
}

/// Deprecated methods.
impl<P: Protocol> SimulationConfig<P> {
    /// Like [`fault_kinds`](SimulationConfig::fault_kinds), but also stops clients from repeating their
    /// inputs, unless [`repeats`](SimulationConfig::repeats) is set.
    #[deprecated(
        since = "0.1.1",
        note = "use `fault_kinds`; add `.repeats(false)` if clients must send each input once"
    )]
    pub fn kinds(self, kinds: FaultKinds) -> Self {
        SimulationConfig { kinds, named: true, ..self }
    }
}

#[cfg(test)]
#[expect(deprecated, reason = "compares the deprecated methods with their replacements")]
mod tests {
    use super::*;
    use crate::golden::{pin_lines, pin_panic};
    use crate::{Calm, InvariantKind, Nothing, Outbox, Units};

    /// Counts its inputs.
    #[crate::data(Saved)]
    struct Counter;

    impl Protocol for Counter {
        type State = u32;
        type Message = Nothing;
        type Timer = Nothing;
        type Input = ();
        type Event = Nothing;

        fn start(&self, _: &mut Outbox<Self>) -> u32 {
            0
        }
        fn on_message(&self, _: &mut u32, _: NodeId, message: Nothing, _: &mut Outbox<Self>) {
            match message {}
        }
        fn on_input(&self, count: &mut u32, (): (), _: &mut Outbox<Self>) {
            *count += 1;
        }
    }

    type Builder = fn(Scenario<Counter>) -> Scenario<Counter>;

    /// Counts from 0 to 5, which gives six states.
    fn counter() -> Scenario<Counter> {
        Scenario::new("counter", Counter, 1).client([(To::Any, ()); 5])
    }

    /// Each old method admits three states, and each new one two.
    fn check_replacement(old: &[Builder], new: &[Builder]) {
        let states = |scenario: Scenario<Counter>| scenario.explore().covered.states;
        for first in new {
            assert_eq!(states(first(counter())), 2);
            for second in old {
                assert_eq!(states(second(first(counter()))), 3, "the old method replaces");
            }
            for second in new {
                pin_panic(|| second(first(counter())));
            }
        }
    }

    #[test]
    fn second_constraint_panics_except_in_deprecated_methods() {
        check_replacement(
            &[
                |base| base.boundary("below 3", |_, world| world.nodes[0].state < 3),
                |base| base.node_boundary("below 3", |_, _, node| node.state < 3),
            ],
            &[
                |base| base.constraint("below 2", |_, world| world.nodes[0].state < 2),
                |base| base.node_constraint("below 2", |_, _, node| node.state < 2),
            ],
        );
    }

    #[test]
    fn second_input_guard_panics_except_in_deprecated_methods() {
        check_replacement(
            &[
                |base| base.inputs_if(|nodes, _, ()| nodes[0].state < 2),
                |base| base.offered(|nodes, _, ()| nodes[0].state < 2),
                |base| base.inputs_about_if(|()| NodeId(0), |(), node| node.state < 2),
                |base| base.offered_about(|()| NodeId(0), |(), node| node.state < 2),
                |base| base.inputs_in_world_if(|world, _, ()| world.nodes[0].state < 2),
            ],
            &[
                |base| base.input_guard(|nodes, _, ()| nodes[0].state < 1),
                |base| base.input_guard_about(|()| NodeId(0), |(), node| node.state < 1),
                |base| base.global_input_guard(|world, _, ()| world.nodes[0].state < 1),
            ],
        );
    }

    #[test]
    fn only_deprecated_kinds_stops_clients_from_repeating() {
        let config = || SimulationConfig::default().lasts(5.s(), 0.s());
        let none = FaultKinds::NONE;
        let covered = |config| counter().storm(config).simulate(10, 1).covered;
        let once = covered(config().kinds(none));
        assert!((1..=50).contains(&once.requests), "{once:?}");
        assert_eq!(covered(config().fault_kinds(none).repeats(false)), once);
        assert_eq!(covered(config().repeats(false).fault_kinds(none)), once);

        let repeated = covered(config().fault_kinds(none));
        assert!(repeated.requests > 50, "{repeated:?}");
        assert_eq!(covered(config().kinds(none).repeats(true)), repeated);
        assert_eq!(counter().storm(config().fault_kinds(none)).storm_kinds(), none);
        assert!(!counter().lane([(To::Any, ())]).repeats());
    }

    #[test]
    fn the_number_of_simulated_clients_is_reported_as_a_maximum() {
        let scenario =
            counter().storm(SimulationConfig::default().clients(6, |_, _, _| Some((To::Any, ()))));
        pin_lines(&scenario.runs_in_words()[1..]);
        assert_eq!(counter().runs_in_words().len(), 1, "scripted clients are not generated");
    }

    #[test]
    fn each_kind_of_invariant_keeps_its_string() {
        use InvariantKind::{Converges, History, Node, Nodes, Quiescent, Recovers, World};
        let table: [(Invariant<Counter>, _, _); 9] = [
            (Invariant::node("", "", |_, _, _| Ok(())), Node, "node"),
            (Invariant::nodes("", "", |_, _| Ok(())), Nodes, "nodes"),
            (Invariant::world("", "", |_, _| Ok(())), World, "world"),
            (Invariant::quiescent("", "", |_, _| Ok(())), Quiescent, "quiet"),
            (Invariant::quiet("", "", |_, _| Ok(())), Quiescent, "quiet"),
            (Invariant::converges("", "", 1.s(), |_, _| Ok(())), Converges, "settles"),
            (Invariant::settles("", "", 1.s(), |_, _| Ok(())), Converges, "settles"),
            (Invariant::recovers("", "", Calm::default(), |_, _| Ok(())), Recovers, "recovers"),
            (Invariant::history("", "", (), |(), _| Ok(())), History, "history"),
        ];
        for (invariant, kind, name) in table {
            assert_eq!((invariant.kind(), invariant.looks_at()), (kind, name));
        }
    }
}
