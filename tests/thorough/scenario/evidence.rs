//! Verdicts need evidence: a check that panics is a violation, and a check that was never evaluated
//! is reported.

use splitbrain::engine::{Replay, replay};
use splitbrain::explore::{Exploration, Limits, explore, oracle};
use splitbrain::settings::{NO_PANIC, TimerBound};
use splitbrain::simulate::{Campaign, FaultKinds, SimulationConfig};
use splitbrain::{
    Goal, Invariant, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, To, Units, Verdict,
    data,
};
use test_support::engine::{StateLimit, require, run_campaign, run_search, simulate_runs};
use test_support::golden::{pin, pin_lines};
use test_support::protocols::puppet::{Note, Order, Puppet};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);

/// One puppet sends a number to another.
fn puppets() -> Scenario<Puppet> {
    Scenario::new("puppets", Puppet, 2).client([(To::Node(A), Order::Send(B, 1))])
}

fn explored<P: Protocol>(scenario: &Scenario<P>, plain: bool) -> Exploration<P> {
    let limits = Limits { reference: plain, ..Limits::default() };
    run_search(scenario, &limits)
}

fn is_received(observed: &Observed<'_, Puppet>) -> bool {
    matches!(observed, Observed::Event { event: Note::Heard(..), .. })
}

/// An invariant that always holds.
fn always_holds() -> Invariant<Puppet> {
    Invariant::node("calm", "Nobody minds.", |_, _, _| Ok(()))
}

#[test]
fn a_check_that_panics_is_a_violation_with_a_trace_that_replays() {
    for (scenario, invariant) in [
        (
            puppets().invariant(Invariant::node("deaf", "None hears.", |_, _, node| {
                assert!(node.state.notes.is_empty(), "boom");
                Ok(())
            })),
            "deaf",
        ),
        (
            puppets().invariant(Invariant::nodes("deaf", "None hears.", |_, nodes| {
                assert!(nodes[1].state.notes.is_empty(), "boom");
                Ok(())
            })),
            "deaf",
        ),
        (
            puppets().invariant(Invariant::quiescent("deaf", "None hears.", |_, nodes| {
                assert!(nodes[1].state.notes.is_empty(), "boom");
                Ok(())
            })),
            "deaf",
        ),
        (
            puppets().invariant(Invariant::history("deaf", "None hears.", 0_u8, |_, observed| {
                assert!(!is_received(observed), "boom");
                Ok(())
            })),
            "deaf",
        ),
        (
            puppets().invariant(always_holds()).goal(Goal::seen(
                "heard",
                "One hears.",
                |_, observed| {
                    assert!(!is_received(observed), "boom");
                    false
                },
            )),
            NO_PANIC,
        ),
        (
            puppets().invariant(always_holds()).goal(Goal::nodes(
                "heard",
                "One hears.",
                |_, nodes| {
                    assert!(nodes[1].state.notes.is_empty(), "boom");
                    false
                },
            )),
            NO_PANIC,
        ),
    ] {
        for plain in [false, true] {
            let found = explored(&scenario, plain).found;
            let [found] = &found[..] else { panic!("{found:?}") };
            assert_eq!(found.invariant, invariant);
            pin(&found.reason);
            assert_eq!(found.trace.len(), 2, "sent and heard");
            let replayed = replay(&scenario, &found.trace, Some(invariant));
            assert!(matches!(replayed, Replay::Breaks { steps: 2, .. }), "{replayed:?}");
        }
        let campaign = Campaign::new(20, 1);
        let simulated = run_campaign(&scenario, &campaign);
        let failure = simulated.failure.expect("a run in which it is heard");
        assert_eq!((failure.violation.invariant.as_str(), failure.replays), (invariant, true));
        pin(&failure.violation.reason);
    }
}

#[test]
fn a_check_that_cannot_fail_does_not_pass() {
    let bare = puppets();
    for verdict in [bare.explore().verdict, bare.simulate(2, 1).verdict] {
        assert!(matches!(verdict, Verdict::Vacuous { .. }), "{verdict}");
        pin(&verdict);
    }
    let goal = Goal::seen("heard", "One hears.", |_, observed| is_received(observed));
    let explored = explored(&bare.goal(goal), false);
    assert!(explored.verdict.holds(), "{}", explored.verdict);
    pin_lines(&explored.untested);
}

/// A goal that is reached at once.
fn trivial_goal<P: Protocol>() -> Goal<P> {
    Goal::nodes("begins", "It begins.", |_, _| true)
}

#[test]
fn a_check_without_a_goal_warns_about_what_it_may_have_missed() {
    let scenario = puppets().invariant(always_holds());
    let notes = explored(&scenario, false).untested;
    pin_lines(&notes);
    let simulated = simulate_runs(&scenario, 2);
    assert_eq!(simulated.untested, notes);
    assert_eq!(explored(&scenario.goal(trivial_goal()), false).untested, [""; 0]);
}

#[test]
fn a_monitor_is_exercised_by_any_observation() {
    let fired = |fired: &mut u8, observed: &Observed<'_, Puppet>| {
        *fired += u8::from(matches!(observed, Observed::Event { event: Note::Fired(_), .. }));
        Ok(())
    };
    let verdicts = |scenario: Scenario<Puppet>| {
        let fires = Invariant::history("fires", "Timers fire.", 0, fired);
        let scenario = scenario.goal(trivial_goal()).invariant(fires);
        let simulated = run_campaign(&scenario, &Campaign::new(20, 1));
        [explored(&scenario, false).verdict, explored(&scenario, true).verdict, simulated.verdict]
    };

    let unobserved = verdicts(Scenario::new("puppets", Puppet, 2));
    assert!(unobserved.iter().all(|verdict| matches!(verdict, Verdict::Vacuous { .. })));
    pin_lines(&unobserved.map(|verdict| verdict.to_string()));

    // No timer fires, so the monitor records nothing.
    assert!(verdicts(puppets()).iter().all(Verdict::holds));
}

/// Two nodes that pass a ball, forever or once.
#[data]
struct Catch {
    for_ever: bool,
}

#[data]
struct Ball;

impl Protocol for Catch {
    type State = u8;
    type Message = Ball;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        if out.me() == A {
            out.set_timer((), 1.ms());
        }
        0
    }

    fn on_timeout(&self, _: &mut u8, (): (), out: &mut Outbox<Self>) {
        out.send(B, Ball);
    }

    fn on_message(&self, _: &mut u8, from: NodeId, _: Ball, out: &mut Outbox<Self>) {
        if self.for_ever || out.me() == B {
            out.send(from, Ball);
        }
    }
}

#[test]
fn quiescence_only_in_the_initial_state_does_not_count_as_tested() {
    for (forever, expected) in [(true, 1), (false, 0)] {
        // Losing the ball also leads to quiescence.
        let config = SimulationConfig::default().fault_kinds(FaultKinds::NONE).repeats(false);
        let scenario = Scenario::new("catch", Catch { for_ever: forever }, 2)
            .goal(trivial_goal())
            .simulation(config)
            .invariant(Invariant::quiescent("calm", "All is well at rest.", |_, _| Ok(())));
        let simulated = simulate_runs(&scenario, 2);
        let all = [
            explored(&scenario, false).untested,
            explored(&scenario, true).untested,
            simulated.untested,
        ];
        for untested in all {
            assert_eq!(untested.len(), expected, "{untested:?}");
            pin_lines(&untested);
        }
    }
}

#[test]
fn a_livelock_that_leaves_a_quiescent_invariant_untested_is_vacuous() {
    fn verdicts<P: Protocol>(protocol: P) -> [Verdict; 3] {
        let scenario = Scenario::new("livelock", protocol, 2)
            .goal(trivial_goal())
            .simulation(SimulationConfig::default().fault_kinds(FaultKinds::NONE))
            .invariant(Invariant::quiescent("calm", "All is well at rest.", |_, _| Ok(())));
        let [fast, plain] = [false, true].map(|plain| explored(&scenario, plain).verdict);
        [fast, plain, simulate_runs(&scenario, 2).verdict]
    }
    for verdict in verdicts(Catch { for_ever: true }) {
        assert!(matches!(verdict, Verdict::Vacuous { .. }), "{verdict}");
        pin(&verdict);
    }
    let [silent, returning] = [false, true].map(|sends| verdicts(Poll { sends }));
    for verdict in [verdicts(Catch { for_ever: false }), silent, returning].concat() {
        assert!(verdict.holds(), "{verdict}");
    }
}

/// Returns to its initial state after each timeout, perhaps through a message to itself.
#[data]
struct Poll {
    sends: bool,
}

impl Protocol for Poll {
    type State = ();
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) {
        out.set_timer((), 1.s());
    }

    fn on_timeout(&self, (): &mut (), (): (), out: &mut Outbox<Self>) {
        if self.sends { out.send(out.me(), ()) } else { self.start(out) }
    }

    fn on_message(&self, (): &mut (), _: NodeId, (): (), out: &mut Outbox<Self>) {
        self.start(out);
    }
}

/// Counts its timeouts without bound.
#[data]
struct Terms;

#[data]
struct Elected {
    leads: bool,
    term: u32,
}

impl Protocol for Terms {
    type State = Elected;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Elected {
        out.set_timer((), 1.ms());
        Elected { leads: false, term: 0 }
    }

    fn on_timeout(&self, state: &mut Elected, (): (), out: &mut Outbox<Self>) {
        *state = Elected { leads: !state.leads, term: state.term + 1 };
        out.set_timer((), 1.ms());
    }

    fn on_message(&self, _: &mut Elected, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

#[test]
fn an_unbounded_search_reports_what_grows_and_how_to_bound_it() {
    let scenario = Scenario::new("terms", Terms, 2).invariant(Invariant::node(
        "calm",
        "Nobody minds.",
        |_, _, _| Ok(()),
    ));
    let ended =
        explore(&scenario, &Limits::default(), &mut StateLimit(10_000)).expect("a valid scenario");
    let Verdict::Inconclusive { why: error, .. } = ended.verdict else {
        panic!("{}", ended.verdict)
    };
    pin(&error);
    let bounded = scenario.timer("terms", |()| true, TimerBound::Times(3));
    assert!(explored(&bounded, false).verdict.holds());
}

#[test]
fn stateright_checks_the_deepest_states_too() {
    let none_received = |_: &Puppet, me: NodeId, node: &splitbrain::Node<Puppet>| {
        require(node.state.notes.is_empty(), format_args!("{me} heard"))
    };
    let scenario = puppets().invariant(Invariant::node("deaf", "None hears.", none_received));
    for (depth, holds) in [(1, true), (2, false), (3, false)] {
        let counted = oracle::count(scenario.clone().depth(depth)).expect("a valid scenario");
        assert_eq!(counted.holds, holds, "depth {depth}");
        assert_eq!(counted.holds, explored(&scenario.clone().depth(depth), false).found.is_empty());
    }
}
