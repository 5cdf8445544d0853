//! `Invariant::responds`, and the runs that are shown when requests are retried forever.

use std::collections::BTreeSet;

use splitbrain::explore::{Limits, Symmetry};
use splitbrain::settings::TimerBound;
use splitbrain::{
    Faults, Invariant, NodeId, Obligations, Observed, Outbox, Protocol, RecoveryConfig, Scenario,
    Terms, To, Units, Verdict, data,
};
use test_support::engine::{require, run_search};
use test_support::golden::pin_case;

use super::{
    CRASH, CRASH_AND_RESTART, HOLDS, INCONCLUSIVE, VIOLATED, explore_and_compare, saved_diagram,
};

const BACK: NodeId = NodeId(0);
const FRONT: NodeId = NodeId(1);

/// Front nodes forward requests to the back node, and answer when it has replied.
#[data(Saved, Copy)]
enum Relay {
    /// Nothing survives a crash.
    Volatile,
    /// A restarted node forwards its requests again.
    Durable,
    /// A request is answered in the step that receives it.
    Immediate,
    /// The back node never replies. A timer retries forever, and counts its attempts up to `max`.
    Mute { max: u64 },
    /// A timer answers the request, except at this node.
    Delayed { except: NodeId },
    /// Each timeout starts a new term, and answers the request that has the term's number.
    ByTerm,
    /// A request expires after a second. The reply sets a shorter timer, which answers it.
    Expiring,
}

#[data(Default)]
struct State {
    open: BTreeSet<u64>,
    attempts: u64,
}

impl Protocol for Relay {
    type State = State;
    type Message = u64;
    type Timer = u64;
    type Input = u64;
    type Event = u64;

    fn start(&self, _: &mut Outbox<Self>) -> State {
        State { attempts: 1, ..State::default() }
    }

    fn on_input(&self, state: &mut State, request: u64, out: &mut Outbox<Self>) {
        state.open.insert(request);
        match self {
            Relay::Volatile | Relay::Durable => out.send(BACK, request),
            Relay::Immediate => out.emit(request),
            Relay::Expiring => {
                out.set_timer(0, 1.s());
                out.send(BACK, request);
            }
            Relay::Mute { .. } | Relay::Delayed { .. } | Relay::ByTerm => {
                out.set_timer(request, 1.s())
            }
        }
    }

    fn on_timeout(&self, state: &mut State, request: u64, out: &mut Outbox<Self>) {
        match *self {
            Relay::Mute { max } => {
                state.attempts = max.min(state.attempts + 1);
                out.send(BACK, request);
                out.set_timer(request, 1.s());
            }
            Relay::ByTerm => {
                state.attempts += 1;
                out.emit(state.attempts);
                out.set_timer(request, 1.s());
            }
            Relay::Expiring if request == 0 => {
                state.open.iter().for_each(|request| out.cancel_timer(*request))
            }
            Relay::Delayed { except } if except == out.me() => out.emit(0),
            _ => out.emit(request),
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, request: u64, out: &mut Outbox<Self>) {
        if out.me() == BACK && !matches!(self, Relay::Mute { .. }) {
            out.send(from, request);
        } else if *self == Relay::Expiring {
            out.set_timer(request, 1.ms());
        } else if state.open.remove(&request) {
            out.emit(request);
        }
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let state = if *self == Relay::Durable { crashed.clone() } else { self.start(out) };
        state.open.iter().for_each(|request| out.send(BACK, *request));
        state
    }

    fn terms_in_state(&self, state: &mut State, terms: &mut Terms<'_>) {
        if *self == Relay::ByTerm && !state.open.is_empty() {
            terms.current(&mut state.attempts);
        }
    }
}

#[data]
struct Request(u64);

fn track(requests: &mut Obligations<Request>, observed: &Observed<'_, Relay>) {
    match *observed {
        Observed::Input { input, .. } => requests.open(Request(*input)),
        Observed::Event { event, .. } => requests.close(&Request(*event)),
        Observed::Crash { .. } | Observed::Restart { .. } => {}
    }
}

fn answered(track: fn(&mut Obligations<Request>, &Observed<'_, Relay>)) -> Invariant<Relay> {
    Invariant::responds("answered", "Every request is answered.", RecoveryConfig::default(), track)
}

fn cluster(relay: Relay, nodes: usize, to: To) -> Scenario<Relay> {
    Scenario::new("relay", relay, nodes).client([(to, 7)]).timer(
        "retries",
        |_| true,
        TimerBound::Times(0),
    )
}

fn pair(relay: Relay) -> Scenario<Relay> {
    cluster(relay, 2, To::Node(FRONT))
}

/// Returns the exit code, on which all searches and a simulation must agree.
#[track_caller]
fn verdict(scenario: &Scenario<Relay>) -> u8 {
    let (explored, simulated) =
        (explore_and_compare(scenario).verdict, scenario.simulate(30, 1).verdict);
    assert_eq!(explored.exit_code(), simulated.exit_code(), "{explored}\n{simulated}");
    explored.exit_code()
}

#[test]
fn a_request_must_survive_a_crash() {
    let crashing = |relay| pair(relay).faults(CRASH_AND_RESTART).invariant(answered(track));
    assert_eq!(verdict(&crashing(Relay::Durable)), HOLDS);
    let volatile = crashing(Relay::Volatile);
    assert_eq!(verdict(&volatile), VIOLATED);
    for (engine, checked) in
        [("explored", volatile.explore()), ("simulated", volatile.simulate(30, 1))]
    {
        pin_case(&engine, &saved_diagram(&checked));
    }
}

#[test]
fn a_restart_after_faults_stop_can_cancel_a_request() {
    let cancelled = answered(|requests, observed| match observed {
        Observed::Restart { node: FRONT, .. } => requests.close_if(|_| true),
        _ => track(requests, observed),
    });
    assert_eq!(
        verdict(&pair(Relay::Volatile).faults(CRASH_AND_RESTART).invariant(cancelled)),
        HOLDS
    );
}

#[test]
fn loss_is_covered_on_request() {
    let lossy = pair(Relay::Durable).invariant(answered(track).despite_loss());
    assert_eq!(explore_and_compare(&lossy).verdict.exit_code(), VIOLATED);
}

#[test]
fn the_check_is_vacuous_only_if_nothing_ever_opens() {
    assert_eq!(verdict(&pair(Relay::Immediate).invariant(answered(track))), HOLDS);
    assert_eq!(verdict(&pair(Relay::Immediate).invariant(answered(|_, _| {}))), 4);
}

#[test]
fn a_monitor_that_panics_after_faults_stop_is_violated() {
    let panics = answered(|requests, observed| {
        assert!(matches!(observed, Observed::Input { .. }));
        track(requests, observed);
    });
    assert_eq!(verdict(&pair(Relay::Delayed { except: BACK }).invariant(panics)), VIOLATED);
}

#[test]
fn symmetry_hides_no_node_that_differs_only_in_its_response() {
    for except in 0..4 {
        let scenario = cluster(Relay::Delayed { except: NodeId(except) }, 3, To::Any)
            .invariant(answered(track));
        let explored =
            run_search(&scenario, &Limits { symmetry_from: Some(0), ..Limits::default() });
        assert_eq!(explored.verdict.exit_code(), if except < 3 { VIOLATED } else { HOLDS });
        assert!(except < 3 || matches!(explored.searched.symmetry, Symmetry::Found { .. }));
    }
}

#[test]
fn symmetry_hides_no_node_that_only_the_predicate_singles_out() {
    for node in 0..4 {
        let idle = Invariant::<Relay>::recovers_capturing(
            "idle",
            "",
            RecoveryConfig::default(),
            move |_, nodes| require(nodes[node].state.open.is_empty(), "it has a request"),
        );
        let scenario = cluster(Relay::Immediate, 4, To::Any).invariant(idle);
        let explored =
            run_search(&scenario, &Limits { symmetry_from: Some(0), ..Limits::default() });
        assert_eq!(explored.verdict.exit_code(), VIOLATED, "n{node}");
    }
}

#[test]
fn terms_are_not_merged_if_a_key_depends_on_them() {
    let explored = explore_and_compare(&pair(Relay::ByTerm).invariant(answered(track)));
    assert_eq!(explored.recovers, [("answered", 6)], "{}", explored.verdict);
}

#[test]
fn an_old_timer_may_precede_a_shorter_one_that_is_first_set_after_faults_stop() {
    let mut scenario = pair(Relay::Expiring).invariant(answered(track));
    scenario.depth = Some(1);
    assert_eq!(explore_and_compare(&scenario).verdict.exit_code(), VIOLATED);
}

#[test]
fn an_undecided_check_shows_its_run_and_names_the_counter() {
    assert_eq!(verdict(&pair(Relay::Mute { max: 3 }).invariant(answered(track))), VIOLATED);
    let endless = pair(Relay::Mute { max: u64::MAX }).invariant(answered(track));
    for (engine, checked) in
        [("explored", endless.explore()), ("simulated", endless.simulate(2, 1))]
    {
        let Verdict::Inconclusive { why, .. } = &checked.verdict else {
            panic!("{}", checked.verdict)
        };
        let run = &checked.facts().undecided_runs[0];
        assert_eq!(run.growing, ["`attempts` of n1"]);
        pin_case(&engine, &format!("{why}\n{}", run.diagram));
    }
}

#[test]
fn a_check_that_reaches_a_limit_gives_no_advice_about_terms() {
    let config = RecoveryConfig { timeouts: 5_000, ..RecoveryConfig::default() };
    let endless = pair(Relay::Mute { max: u64::MAX })
        .invariant(Invariant::responds("answered", "", config, track));
    let verdict = run_search(&endless, &Limits { states: Some(100), ..Limits::default() }).verdict;
    assert_eq!((verdict.exit_code(), verdict.to_string().contains("term")), (INCONCLUSIVE, false));
}

#[test]
fn a_loop_drops_the_messages_to_a_dead_node_that_a_timer_waits_for() {
    let checked = pair(Relay::Mute { max: 3 })
        .invariant(answered(track))
        .faults(Faults { drops: Faults::ANY, ..CRASH })
        .may_crash([BACK])
        .input_guard(|nodes, _, _| !nodes[BACK.index()].up)
        .lost_only_when_down()
        .timers_wait_for("replies are timely", |_| true, |node, message| message.from == node)
        .explore();
    let diagram = saved_diagram(&checked);
    assert!(diagram.contains("and again from step"), "{diagram}");
    pin_case(&"diagram", &diagram);
    pin_case(&"note", &checked.facts().notes[0].to_string());
}
