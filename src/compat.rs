//! Former names and deprecated methods, which released code may still use.
//!
//! Each submodule has the former names of the public module that re-exports it. They are not
//! deprecated, because a re-export cannot be. A type alias could, but it would break
//! `use Firing::*`, and make `use splitbrain::*` conflict with `use splitbrain::engine::*`.
//! The re-exports need `no_inline`, or rustdoc shows the names although they are hidden.
//! The former names of trait methods are in their traits.

use crate::adapters::{Replica, ReplicaEvent};
use crate::byzantine::{ByzantineState, WithByzantine};
use crate::catalog::{AnyModel, Error, Request};
use crate::conformance::{GeneratedTests, Log, LogReport, Mismatch, ProgressCallback};
use crate::counterexample::Counterexample;
use crate::engine::{Data, Envelope, InFlightRef, Mailbox, Saved, World};
use crate::explain::RenderedTrace;
use crate::explore::coverage::{BoundHint, Coverage};
use crate::shrink::Origin;
use crate::simulate::{FaultKinds, Latency, Link, Plan, PlanError, Sampler, SimulationConfig};
use crate::testing::{Checked, SimulationOptions};
use crate::{
    Disk, Invariant, InvariantResult, Node, NodeId, Nodes, Outbox, Protocol, RawNode, Scenario,
    Span, To, Transitions,
};

pub mod root {
    pub use crate::{
        Observed as Sight, RecoveryConfig as Calm, adapters as foreign, byzantine as liars,
        engine::{
            Choice, Choices, Data, Detour, DiskUse, Embeds, Flight, Ledger, Letter, Mailbox,
            Observer, Occurrence, Panicked, Progress, Replay, Saved, Shared, Situation,
            Undisturbed, World, Written, follow_all, panicked_at, replay, walk,
        },
        invariants::{Broken, Held, broken},
        settings::{
            Bound, Boundary, Clocks, DETERMINISTIC, Delay, Firing, Lane, NO_PANIC, Offered,
            Patience, TimerRule, Timers, Waypoint, Within,
        },
    };
}
pub mod adapters {
    pub use crate::adapters::{AsReplica as Shows, ReplicaEvent as Progress};
}
pub mod byzantine {
    pub use crate::byzantine::{
        ByzantineState as Conduct, TimerOrForgery as TimerOrLie, WithByzantine as WithLiars,
    };
}
pub mod catalog {
    pub use crate::catalog::{RequestError as Misfit, ScenarioRequest as Ask};
}
pub mod conformance {
    pub use crate::conformance::{
        ArmCoverage as ArmCover, GeneratedTests as Covering, LateCoverage as LateCover,
        LogReport as Followed, ProgressCallback as Oversight, ScenarioCoverage as ScenarioCover,
        check_log as follow, generate_tests as cover,
    };
}
pub mod coverage {
    pub use crate::explore::coverage::{
        BoundHint as Lever, BoundTarget as LeverOf, Category as Sort, KindCount as Kind,
        NodeStates as NodeForms, Unreached as Never, ValueSummary as Forms,
    };
}
pub mod engine {
    pub use crate::engine::{
        BudgetUsage as Ledger, Envelope as Letter, InFlightRef as Flight,
        NoObserver as Undisturbed, ReplayDivergence as Detour, SearchState as Situation,
        replay_all as follow_all,
    };
}
pub mod explain {
    pub use crate::explain::{
        RenderedStep as Moment, RenderedTrace as Story, StepKind as Kind, render as tell,
        render_run as tell_run,
    };
}
pub mod explore {
    pub use crate::explore::{
        ObsoleteMessages as DeadMail, SearchStats as Searched, distinct_counterexamples as ways,
        path_to as way,
    };
}
#[cfg(feature = "stateright")]
pub mod oracle {
    pub use crate::explore::oracle::OracleCounts as Counted;
}
pub mod play {
    pub use crate::play::{
        BlockedMessage as Held, BuggyStep as Mistake, FoundPath as Found, FoundPath as WayFound,
        PossibleStep as Choice,
    };
}
pub mod reference {
    pub use crate::explore::reference::path_to as way;
}
pub mod settings {
    pub use crate::settings::{
        ClientScript as Lane, ConstraintPredicate as Within, InputGuard as Offered,
        StateConstraint as Boundary, TimerBound as Firing, TimingAssumption as Patience,
    };
}
pub mod shrink {
    pub use crate::shrink::FixStatus as Standing;
}
pub mod simulate {
    pub use crate::simulate::{
        CampaignState as Books, ClientRequest as Request, DistinctFailure as Kept,
        MinAvailable as Keeps, PlanStrategy as Storms, SampledOperation as Asked,
        SimulationConfig as Storm, StallKind as Later,
    };
}
pub mod testing {
    pub use crate::testing::CheckSize as Covered;
}

/// Defines hidden methods, each of which only calls the method after its `=`. Generic parameters go
/// in brackets.
macro_rules! renamed {
    ($(impl[$($generics:tt)*] $type:ty {$(
        $(#[$attribute:meta])*
        fn $old:ident $([$($own:tt)*])? ($($name:ident: $parameter:ty),*) $(-> $result:ty)?
            = $new:ident;
    )*})*) => {$(
        impl<$($generics)*> $type {$(
            #[doc(hidden)]
            $(#[$attribute])*
            pub fn $old<$($($own)*)?>($($name: $parameter),*) $(-> $result)? {
                Self::$new($($name),*)
            }
        )*}
    )*};
}

renamed! {
    impl[P: Protocol] Scenario<P> {
        fn storm(self: Self, config: SimulationConfig<P>) -> Self = simulation;
        fn storm_kinds(self: &Self) -> FaultKinds = simulated_faults;
        fn sentence_of(self: &Self, name: &str) -> Option<&'static str> = description_of;
        fn promises(self: &Self) -> Vec<&'static str> = property_names;
        #[track_caller]
        fn with_liars(self: Self, liars: impl IntoIterator<Item = (NodeId, Vec<P::Message>)>)
            -> Scenario<WithByzantine<P>> = with_byzantine;
        #[deprecated(since = "0.1.1", note = "use `keep_timer_delays`")]
        fn tells_lengths_of_timers(self: Self) -> Self = keep_timer_delays;
        #[deprecated(since = "0.1.1", note = "use `timers_wait_for`")]
        fn patient(self: Self, description: &'static str, of: fn(&P::Timer) -> bool,
            awaits: fn(NodeId, &InFlightRef<'_, P>) -> bool) -> Self = timers_wait_for;
    }
    impl[P: Protocol] Scenario<WithByzantine<P>> {
        fn lies_at_most(self: Self, lies: u16) -> Self = max_forgeries;
    }
    impl[T: Transitions] Scenario<T> {
        fn always_held(self: Self, name: &str, description: &str,
            check: fn(&T, &T::State) -> InvariantResult) -> Self = always_ok;
    }
    impl[P: Protocol] Invariant<P> {
        fn still(self: Self, check: fn(&P, &Nodes<P>, NodeId) -> bool) -> Self = incremental;
        fn still_noting[N: Default + Send + 'static](self: Self,
            check: fn(&mut N, &P, &Nodes<P>, NodeId) -> bool) -> Self = incremental_with;
        #[deprecated(since = "0.1.1", note = "use `Invariant::quiescent`")]
        fn quiet(name: &'static str, description: &'static str,
            check: fn(&P, &Nodes<P>) -> InvariantResult) -> Self = quiescent;
        #[deprecated(since = "0.1.1", note = "use `Invariant::converges`")]
        fn settles(name: &'static str, description: &'static str, within: Span,
            recovered: fn(&P, &Nodes<P>) -> InvariantResult) -> Self = converges;
    }
    impl[S] ByzantineState<S> { fn is_liar(self: &Self) -> bool = is_byzantine; }
    impl[R: Data] Disk<R> { fn let_go(self: &mut Self, records: usize) = discard_prefix; }
    impl[M: Data] Mailbox<M> { fn letters(self: &Self) -> &[Envelope<M>] = envelopes; }
    impl[P: Protocol] RawNode<P> { fn draw_choices(self: &mut Self, seed: u64) = sample_choices; }
    impl[P: Protocol] World<P> { fn is_quiet(self: &Self) -> bool = is_quiescent; }
    impl[] Replica {
        fn tell[P: Protocol<Event = ReplicaEvent>](self: &Self, before: &Replica,
            out: &mut Outbox<P>) = emit_changes;
    }
    impl[] Plan {
        fn calm(stormy: Span) -> Plan = fault_free;
        fn fits[P: Protocol](self: &Self, scenario: &Scenario<P>)
            -> Result<(), PlanError> = validate_for;
    }
    impl[] Link { fn taking(latency: Latency) -> Link = with_latency; }
    impl[] Coverage { fn levers(self: &Self) -> Vec<BoundHint> = bound_hints; }
    impl[] Origin {
        fn drawn[P: Protocol](scenario: &Scenario<P>, seed: u64, run: u64) -> Origin = sampled;
    }
    impl[P: Protocol] Counterexample<P> {
        fn story(self: &Self, scenario: &Scenario<P>) -> RenderedTrace = render;
    }
    impl[] LogReport {
        #[track_caller]
        fn assert_fits(self: &Self) = assert_conforms;
        #[track_caller]
        fn assert_does_not_fit(self: &Self) -> &Mismatch = assert_does_not_conform;
    }
    impl[] dyn AnyModel + '_ {
        fn follow(self: &Self, request: &Request, log: &Log, on_progress: ProgressCallback<'_>)
            -> Result<LogReport, Error> = check_log;
        fn cover(self: &Self, requests: &[Request], states: usize,
            on_progress: ProgressCallback<'_>) -> Result<GeneratedTests, Error> = generate_tests;
    }
    impl[P: Saved] Scenario<P> {
        #[track_caller]
        fn follow(self: &Self, log: &Log) -> LogReport = check_log;
        #[track_caller]
        fn cover(self: &Self) -> GeneratedTests = generate_tests;
    }
    impl[P: Saved] Checked<P> { fn story(self: &Self) -> Option<RenderedTrace> = render; }
}

// Unlike their replacements, these silently replace an earlier constraint or input guard.
impl<P: Protocol> Scenario<P> {
    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `constraint`")]
    pub fn boundary(self, description: &'static str, predicate: fn(&P, &World<P>) -> bool) -> Self {
        Scenario { boundary: None, ..self }.constraint(description, predicate)
    }

    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `node_constraint`")]
    pub fn node_boundary(
        self,
        description: &'static str,
        predicate: fn(&P, NodeId, &Node<P>) -> bool,
    ) -> Self {
        Scenario { boundary: None, ..self }.node_constraint(description, predicate)
    }

    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `input_guard`")]
    pub fn inputs_if(self, guard: fn(&Nodes<P>, NodeId, &P::Input) -> bool) -> Self {
        Scenario { offered: None, ..self }.input_guard(guard)
    }

    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `input_guard`")]
    pub fn offered(self, guard: fn(&Nodes<P>, NodeId, &P::Input) -> bool) -> Self {
        Scenario { offered: None, ..self }.input_guard(guard)
    }

    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `input_guard_about`")]
    pub fn inputs_about_if(
        self,
        subject: fn(&P::Input) -> NodeId,
        guard: fn(&P::Input, &Node<P>) -> bool,
    ) -> Self {
        Scenario { offered: None, ..self }.input_guard_about(subject, guard)
    }

    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `input_guard_about`")]
    pub fn offered_about(
        self,
        subject: fn(&P::Input) -> NodeId,
        guard: fn(&P::Input, &Node<P>) -> bool,
    ) -> Self {
        Scenario { offered: None, ..self }.input_guard_about(subject, guard)
    }

    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `global_input_guard`")]
    pub fn inputs_in_world_if(self, guard: fn(&World<P>, NodeId, &P::Input) -> bool) -> Self {
        Scenario { offered: None, ..self }.global_input_guard(guard)
    }
}

impl<P: Protocol> Scenario<P> {
    /// Like [`client`](Scenario::client), but simulated clients send each input once, unless the
    /// simulation sets `repeats` or `fault_kinds`.
    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `client` with `SimulationConfig::repeats(false)`")]
    pub fn lane(self, inputs: impl IntoIterator<Item = (To, P::Input)>) -> Self {
        Scenario { asked_once: true, ..self }.client(inputs)
    }
}

impl<P: Saved> Scenario<P> {
    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `simulate_using` with `SimulationOptions::sampler`")]
    #[track_caller]
    pub fn simulate_with(&self, runs: u64, seed: u64, sampler: Sampler) -> Checked<P> {
        self.simulate_using(&SimulationOptions::new(runs, seed).sampler(sampler))
    }
}

impl SimulationOptions {
    #[doc(hidden)]
    pub fn time_limit(self, time_limit: std::time::Duration) -> Self {
        self.time(time_limit)
    }
}

impl<P: Protocol> Invariant<P> {
    #[doc(hidden)]
    #[deprecated(since = "0.1.1", note = "use `kind`, which returns an enum")]
    pub fn looks_at(&self) -> &'static str {
        self.kind().as_str()
    }
}

impl<P: Protocol> SimulationConfig<P> {
    /// Like [`fault_kinds`](SimulationConfig::fault_kinds), but also stops clients from repeating their
    /// inputs, unless [`repeats`](SimulationConfig::repeats) is set.
    #[doc(hidden)]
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
    use test_support::golden::{pin_lines, pin_panic};

    use super::*;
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
