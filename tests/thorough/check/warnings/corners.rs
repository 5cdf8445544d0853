//! Warnings where they meet other features, each with a protocol of its own.

use std::time::Duration;

use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{CheckOptions, WarningKind, assert_fixed};
use splitbrain::*;
use test_support::child::in_child;
use test_support::engine::require;
use test_support::engine::with_scripts;
use test_support::files::read_text;
use test_support::golden::pin;

use super::{assert_replays, brief, kinds, warning};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);
const C: NodeId = NodeId(2);
const ONE_INPUT: [(To, u8); 1] = [(To::Node(A), 1)];
const RESTART: Faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };

#[data(Default)]
struct State {
    count: u8,
    is_busy: bool,
}

/// Declares the protocol `Toy`, with these handlers. Its number selects a variant.
macro_rules! toy {
    ($($handlers:item)*) => {
        #[data(Saved)]
        struct Toy(u8);

        impl Protocol for Toy {
            type State = State;
            type Message = u8;
            type Timer = ();
            type Input = u8;
            type Event = ();

            $($handlers)*
        }
    };
}

/// The handlers that most toys share.
macro_rules! usual {
    (start) => {
        fn start(&self, _: &mut Outbox<Self>) -> State {
            State::default()
        }
    };
    (accepts) => {
        fn accepts(&self, _: NodeId, state: &State, _: &u8) -> bool {
            !state.is_busy
        }
    };
    (asks) => {
        fn on_input(&self, state: &mut State, _: u8, out: &mut Outbox<Self>) {
            state.is_busy = true;
            out.send(B, 0);
        }
    };
    (answers) => {
        fn on_message(&self, state: &mut State, _: NodeId, _: u8, out: &mut Outbox<Self>) {
            if out.me() == B { out.send(A, 0) } else { state.is_busy = false }
        }
    };
}

fn options() -> CheckOptions {
    brief().allow("no-progress")
}

/// Returns a scenario with one input, in which no count may exceed `max`.
fn scenario<P>(protocol: P, nodes: usize, max: u8) -> Scenario<P>
where
    P: Protocol<State = State, Input = u8>,
{
    let small = Invariant::node_capturing("small", "", move |_, _, node: &Node<P>| {
        require(node.state.count <= max, "it is large")
    });
    Scenario::new("toy", protocol, nodes).client(ONE_INPUT).invariant(small)
}

#[test]
fn saving_a_trace_takes_no_step_beyond_it() {
    toy! {
        usual!(start);
        usual!(asks);
        usual!(answers);
        fn restart(&self, crashed: &State, _: &mut Outbox<Self>) -> State {
            State { count: crashed.is_busy.into(), is_busy: false }
        }
        fn accepts(&self, _: NodeId, state: &State, _: &u8) -> bool {
            assert_eq!(state.count, 0);
            true
        }
    }
    let checked = scenario(Toy(0), 2, 0).client(ONE_INPUT).may_crash([]).check_using(&options());
    let crash = warning(&checked, WarningKind::ExcludedCrash);
    assert!(crash.save(tempfile::tempdir().unwrap()).unwrap().is_some());
}

#[test]
fn a_trace_is_saved_even_if_debug_panics() {
    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
    struct Phase(usize);
    impl std::fmt::Debug for Phase {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str(["idle", "done"][self.0])
        }
    }
    #[data(Saved)]
    struct Phases;
    impl Protocol for Phases {
        type State = Phase;
        type Message = Nothing;
        type Timer = Nothing;
        type Input = u8;
        type Event = Nothing;

        fn start(&self, _: &mut Outbox<Self>) -> Phase {
            Phase(0)
        }
        fn on_message(&self, _: &mut Phase, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
        fn on_input(&self, phase: &mut Phase, _: u8, _: &mut Outbox<Self>) {
            phase.0 += 1;
        }
    }

    let known = Invariant::<Phases>::node("known", "", |_, _, it| require(it.state.0 < 2, "no"));
    let scenario = Scenario::new("phases", Phases, 1).client(ONE_INPUT).invariant(known);
    let (checked, folder) = (scenario.check_using(&options()), tempfile::tempdir().unwrap());
    let saved = warning(&checked, WarningKind::RepeatedInputs).save(&folder).unwrap().unwrap();
    assert!(read_text(saved.with_extension("txt")).contains("panicked"));
    assert!(checked.warnings()[0].diagram().is_none());
}

#[test]
fn an_input_that_is_valid_until_a_decision_is_not_stuck() {
    toy! {
        usual!(start);
        usual!(accepts);
        fn on_input(&self, state: &mut State, _: u8, out: &mut Outbox<Self>) {
            state.is_busy = true;
            out.broadcast(0);
        }
        fn on_message(&self, state: &mut State, _: NodeId, _: u8, _: &mut Outbox<Self>) {
            state.is_busy = true;
        }
    }
    let mut to_any = scenario(Toy(0), 2, 0);
    to_any = with_scripts(to_any, |scripts| scripts[0][0].0 = To::Any);
    assert_eq!(kinds(&to_any.check_using(&options())), []);
}

#[test]
fn a_deposed_leader_is_not_stuck() {
    toy! {
        usual!(accepts);
        fn start(&self, out: &mut Outbox<Self>) -> State {
            if out.me() == B {
                out.set_timer((), 1.s());
            }
            State { count: 0, is_busy: out.me() == B }
        }
        fn on_input(&self, _: &mut State, _: u8, _: &mut Outbox<Self>) {}
        fn on_timeout(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
            if out.choose(2) == 1 {
                state.is_busy = false;
                out.broadcast(0);
            }
        }
        fn on_message(&self, state: &mut State, _: NodeId, _: u8, _: &mut Outbox<Self>) {
            state.is_busy = true;
        }
    }
    assert_eq!(kinds(&scenario(Toy(0), 2, 0).check_using(&options())), []);
}

#[test]
fn a_node_that_never_finishes_its_recovery_is_stuck() {
    toy! {
        usual!(start);
        usual!(accepts);
        usual!(answers);
        fn on_input(&self, _: &mut State, _: u8, _: &mut Outbox<Self>) {}
        fn restart(&self, _: &State, out: &mut Outbox<Self>) -> State {
            out.send(B, 0);
            State { count: 0, is_busy: true }
        }
    }
    let lossy = scenario(Toy(0), 2, 0).may_crash([A]).faults(Faults { drops: 1, ..RESTART });
    assert_eq!(kinds(&lossy.check_using(&options())), [WarningKind::StuckInput]);
}

#[test]
fn neither_a_prefix_nor_a_tiny_budget_hides_a_stuck_input() {
    toy! {
        usual!(start);
        usual!(accepts);
        usual!(asks);
        usual!(answers);
    }
    let lossy = scenario(Toy(0), 2, 0).faults(Faults { drops: 1, ..RESTART });
    let tiny = options().budget(0.0001).no_simulation();
    assert_eq!(kinds(&lossy.check_using(&tiny)), [WarningKind::StuckInput]);
    let crashed = lossy.after("a crash", vec![Step::new(B, Act::Crash)]);
    assert_eq!(kinds(&crashed.check_using(&options())), [WarningKind::StuckInput]);
}

#[test]
fn a_panic_after_faults_stop_is_not_called_a_refusal_forever() {
    toy! {
        usual!(start);
        usual!(accepts);
        usual!(answers);
        fn on_input(&self, state: &mut State, _: u8, out: &mut Outbox<Self>) {
            state.is_busy = true;
            out.set_timer((), 1.s());
        }
        fn on_timeout(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
            if state.count == 0 && out.choose(2) == 0 {
                return state.is_busy = false;
            }
            state.count += 1;
            assert!(state.count < 3, "it gives up");
            out.set_timer((), 1.s());
        }
    }
    let bounded = scenario(Toy(0), 1, 9).timer("retries", |_| true, TimerBound::Times(1));
    pin(warning(&bounded.check_using(&options().no_simulation()), WarningKind::StuckInput));
}

#[test]
fn what_follows_a_known_violation_is_not_a_missed_violation() {
    toy! {
        usual!(start);
        usual!(accepts);
        usual!(asks);
        fn on_message(&self, state: &mut State, _: NodeId, count: u8, out: &mut Outbox<Self>) {
            if out.me() == B {
                state.count = out.pick(&[0, 1]);
                return out.send(A, state.count);
            }
            assert_eq!(count, 0);
            state.is_busy = false;
        }
    }
    let known = options().known_violation("small", "");
    assert_eq!(kinds(&scenario(Toy(0), 2, 0).check_using(&known)), []);
}

#[test]
fn a_second_request_after_the_answer_is_no_retry() {
    toy! {
        usual!(start);
        usual!(answers);
        fn on_input(&self, state: &mut State, _: u8, out: &mut Outbox<Self>) {
            state.count += 1;
            out.emit(());
        }
    }
    let answers = SimulationConfig::default().answered(|()| Some((ClientId(0), 0)));
    let checked = scenario(Toy(0), 1, 1).simulation(answers).check_using(&options());
    assert_eq!(kinds(&checked), [WarningKind::RepeatedInputs]);
}

#[test]
fn the_check_of_a_repair_crashes_only_the_node_of_the_trace() {
    toy! {
        usual!(start);
        fn on_input(&self, state: &mut State, _: u8, out: &mut Outbox<Self>) {
            state.count = 1;
            out.emit(());
            out.send(B, 0);
        }
        fn on_message(&self, state: &mut State, _: NodeId, _: u8, out: &mut Outbox<Self>) {
            state.count = 1;
            out.emit(());
        }
        fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
            assert!(out.me() != C, "it never restarts");
            if out.me() == B && self.0 == 1 { crashed.clone() } else { State::default() }
        }
    }
    let stays_down = Faults { crashes: 1, ..Faults::NONE };
    for faults in [RESTART, Faults { wipes: 1, ..RESTART }, stays_down] {
        let keeps = move |counts: &mut [u8; 3], observed: &Observed<'_, Toy>| {
            match *observed {
                Observed::Event { node, .. } => counts[node.index()] = 1,
                Observed::Restart { node, state, .. } if node != A || faults.restarts == 0 => {
                    return require(state.count == counts[node.index()], "it forgot");
                }
                _ => {}
            }
            Ok(())
        };
        let keeps = Invariant::history_capturing("keeps", "", [0; 3], keeps);
        let [flawed, repaired] = [0, 1].map(|variant| {
            scenario(Toy(variant), 3, 1).faults(faults).may_crash([A]).invariant(keeps.clone())
        });
        let checked = flawed.check_using(&options());
        let crash = warning(&checked, WarningKind::ExcludedCrash);
        pin(crash);
        assert_fixed(assert_replays(crash, &flawed), &[repaired]);
    }
}

#[test]
fn a_warning_names_a_restart_only_if_its_trace_has_one() {
    toy! {
        usual!(start);
        usual!(asks);
        usual!(answers);
    }
    let done = Invariant::<Toy>::quiescent("done", "", |_, nodes| {
        require(!nodes[0].up || !nodes[0].state.is_busy, "it waits")
    });
    let scenario = scenario(Toy(0), 2, 0).faults(RESTART).may_crash([A]).invariant(done);
    pin(warning(&scenario.check_using(&options()), WarningKind::ExcludedCrash));
}

#[test]
fn an_excluded_node_crashes_after_a_crash_in_the_prefix() {
    toy! {
        usual!(start);
        usual!(asks);
        fn on_message(&self, state: &mut State, _: NodeId, _: u8, _: &mut Outbox<Self>) {
            state.count = 1;
        }
        fn restart(&self, crashed: &State, _: &mut Outbox<Self>) -> State {
            State { count: crashed.count * 2, is_busy: false }
        }
    }
    let prefix = vec![Step::new(A, Act::Crash), Step::new(A, Act::Restart)];
    let scenario = scenario(Toy(0), 2, 1).may_crash([A]).faults(RESTART).after("a restart", prefix);
    let checked = scenario.check_using(&options());
    assert_eq!(warning(&checked, WarningKind::ExcludedCrash).nodes(), [B]);
}

#[test]
fn a_short_check_that_a_limit_has_ended_is_not_listed_as_tried() {
    toy! {
        usual!(start);
        usual!(answers);
        fn on_input(&self, state: &mut State, _: u8, _: &mut Outbox<Self>) {
            state.count += 1;
            if state.count > 1 {
                std::thread::sleep(Duration::from_secs(3));
            }
        }
    }
    let limited = options().no_simulation().threads(1).time(Duration::from_secs(2));
    let check = || scenario(Toy(0), 1, 2).check_using(&limited).assert_holds();
    let Some((code, printed)) = in_child(&[("SPLITBRAIN_DETAILS", "1")], check) else { return };
    assert_eq!(code, Some(0), "{printed}");
    assert!(
        printed.contains("did not finish") && !printed.contains("  short checks  "),
        "{printed}"
    );
}
