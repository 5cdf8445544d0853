//! A progress goal does not blame a protocol for the simulator's clients, or for its skipped ticks.

use splitbrain::report::Note;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::testing::{CheckOptions, Checked, SimulationOptions, assert_fixed_with};
use splitbrain::{
    ClientId, Faults, Goal, Invariant, Node, NodeId, Nothing, Outbox, Protocol, Saved, Scenario,
    Span, To, Units, Verdict, data,
};
use test_support::engine::require;

use crate::testing::half_fixes::{Lease, keep, lease};

const SERVER: To = To::Node(NodeId(0));
const CRASH_AND_RESTART: Faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };

fn simulate<P: Saved>(scenario: &Scenario<P>, runs: u64) -> Checked<P> {
    scenario.simulate_using(&SimulationOptions::new(runs, 1).threads(1).shrink_tries(0))
}

fn has_note<P: Saved>(checked: &Checked<P>, part: &str) -> bool {
    checked.facts().notes.iter().map(Note::to_string).any(|note| note.contains(part))
}

fn answered<P: Protocol>() -> Goal<P> {
    Goal::event("answered", "A request is answered.", |_| true)
}

/// Answers `true` in the step in which it is asked, and swallows `false`.
#[data(Saved)]
struct Instant;

impl Protocol for Instant {
    type State = ();
    type Message = Nothing;
    type Timer = Nothing;
    type Input = bool;
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) {}

    fn on_message(&self, _: &mut (), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, _: &mut (), answers: bool, out: &mut Outbox<Self>) {
        if answers {
            out.emit(());
        }
    }
}

fn instant(script: &[bool], config: SimulationConfig<Instant>) -> Scenario<Instant> {
    let script = script.iter().map(|input| (SERVER, *input));
    Scenario::new("instant", Instant, 1).client(script).simulation(config)
}

#[test]
fn a_server_that_answers_at_once_meets_any_deadline() {
    let within = |time| SimulationConfig::default().progress(answered().within(time));
    let options = CheckOptions::new().budget(0.02);
    instant(&[true], within(2.s())).check_using(&options).assert_no_violation();
    simulate(&instant(&[true], within(Span::micros(1))), 50).assert_holds();

    let short = SimulationConfig::default().lasts(5.s(), 1.ms()).progress(answered());
    simulate(&instant(&[true], short), 50).assert_holds();
}

#[test]
fn clients_make_no_long_pauses_before_a_deadline() {
    let config = SimulationConfig::default().progress(answered().within(100.ms()));
    simulate(&instant(&[false, false, false, false, true], config), 200).assert_holds();
}

#[track_caller]
fn assert_undecided<P: Saved>(checked: &Checked<P>, advice: &str) {
    let verdict = &checked.verdict;
    assert!(
        matches!(verdict, Verdict::Inconclusive { why, .. } if why.contains(advice)),
        "{verdict}"
    );
}

#[test]
fn a_run_without_a_request_left_is_undecided_whether_or_not_its_last_one_was_answered() {
    let once = || SimulationConfig::default().repeats(false).progress(answered());
    for script in [&[true; 30][..], &[true], &[true, false]] {
        assert_undecided(&simulate(&instant(script, once()), 50), "Invariant::responds");
    }
}

/// After one request, emits an event at once and then every second.
#[data(Saved)]
struct Feed {
    resumes: bool,
}

impl Protocol for Feed {
    type State = bool;
    type Message = Nothing;
    type Timer = ();
    type Input = ();
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> bool {
        false
    }

    fn on_message(&self, _: &mut bool, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, is_subscribed: &mut bool, _: (), out: &mut Outbox<Self>) {
        *is_subscribed = true;
        self.on_timeout(is_subscribed, (), out);
    }

    fn on_timeout(&self, _: &mut bool, _: (), out: &mut Outbox<Self>) {
        out.emit(());
        out.set_timer((), 1.s());
    }

    fn restart(&self, is_subscribed: &bool, out: &mut Outbox<Self>) -> bool {
        if *is_subscribed && self.resumes {
            out.set_timer((), 1.s());
        }
        *is_subscribed
    }
}

#[test]
fn an_event_that_needs_no_request_can_hold_without_one() {
    let feed = |resumes| {
        Scenario::new("feed", Feed { resumes }, 1)
            .client([(SERVER, ())])
            .faults(CRASH_AND_RESTART)
            .simulation(SimulationConfig::default().repeats(false).progress(answered()))
    };
    simulate(&feed(true), 50).assert_holds();
    assert_undecided(&simulate(&feed(false), 50), "no request left");
}

#[test]
fn a_goal_on_states_is_judged_without_requests() {
    let never = Goal::nodes("never", "It never holds.", |_, _| false);
    let once = SimulationConfig::default().repeats(false).progress(never);
    simulate(&instant(&[true], once), 5).assert_violates("never");
}

/// Works for `millis` on each request, and relies on its client to wait. The bug answers before that.
#[data(Saved)]
struct Worker {
    millis: u64,
    answers_early: bool,
}

impl Protocol for Worker {
    type State = Option<u32>;
    type Message = Nothing;
    type Timer = ();
    type Input = u32;
    type Event = u32;

    fn start(&self, _: &mut Outbox<Self>) -> Option<u32> {
        None
    }

    fn on_message(&self, _: &mut Option<u32>, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, open: &mut Option<u32>, request: u32, out: &mut Outbox<Self>) {
        assert!(open.replace(request).is_none(), "two requests at once");
        out.set_timer((), self.millis.ms());
        if self.answers_early {
            out.emit(request);
        }
    }

    fn on_timeout(&self, open: &mut Option<u32>, _: (), out: &mut Outbox<Self>) {
        let request = open.take().unwrap();
        if !self.answers_early {
            out.emit(request);
        }
    }

    fn awaited_answers(&self) -> Option<fn(&u32) -> Option<(ClientId, u32)>> {
        Some(|request| Some((ClientId(0), *request)))
    }
}

fn generated() -> SimulationConfig<Worker> {
    SimulationConfig::default().clients(1, |_, _, number| Some((SERVER, number)))
}

fn worker(millis: u64, answers_early: bool, config: SimulationConfig<Worker>) -> Scenario<Worker> {
    Scenario::new("worker", Worker { millis, answers_early }, 1)
        .goal(Goal::event("served", "A request is answered.", |_| true))
        .simulation(config)
}

#[test]
fn a_waiting_client_does_not_give_up_a_request_that_no_fault_can_have_lost() {
    let slow = worker(8_000, false, generated().progress(answered()));
    simulate(&slow, 50).assert_holds();
    // A crash loses the open request, but not the next one.
    simulate(&slow.faults(CRASH_AND_RESTART), 200).assert_holds();
}

#[test]
fn a_repair_may_rely_on_waiting_clients() {
    let scenario = |answers_early| worker(100, answers_early, generated().progress(answered()));
    let folder = keep(&scenario(true).simulate(50, 1), "no-panic");
    assert_fixed_with(
        &folder,
        &[scenario(false)],
        CheckOptions::new().budget(0.02).accept_sample(),
    );
}

/// Only the first 1,000 ticks of an idle stretch are checked. Here a stretch has 10,000.
fn idle(config: SimulationConfig<Lease>) -> Scenario<Lease> {
    lease(1 << 40, 6, Span::micros(100)).simulation(config.fault_kinds(FaultKinds::NONE))
}

fn is_in_window(node: &Node<Lease>) -> bool {
    (4_000..6_000).contains(&(node.clock.unwrap() % 10_000))
}

#[test]
fn skipped_ticks_do_not_lead_a_run_beyond_the_constraint() {
    let early = Invariant::<Lease>::node("early", "It is early.", |_, _, node| {
        require(node.clock < Some(7_000), "it is late")
    });
    let scenario = idle(SimulationConfig::default()).invariant(early);
    simulate(&scenario, 2).assert_violates("early");

    let bounded = scenario.node_constraint("outside", |_, _, node| !is_in_window(node));
    let verdict = simulate(&bounded, 2).verdict;
    assert!(!matches!(verdict, Verdict::Violated { .. }), "{verdict}");
}

#[test]
fn a_stall_with_too_many_skipped_ticks_to_repeat_is_inconclusive() {
    let never = Goal::node("never", "It never holds.", |_| false).within(3.s());
    let mut scenario = idle(SimulationConfig::default().progress(never));
    simulate(&scenario, 1).assert_violates("never");

    scenario.simulation_config_mut().steps = 1_000;
    let checked = simulate(&scenario, 1);
    assert!(matches!(checked.verdict, Verdict::Inconclusive { .. }), "{}", checked.verdict);
    assert!(has_note(&checked, "ticks were skipped"));
}

/// n0 polls n1 forever.
#[data(Saved)]
struct Poller;

impl Protocol for Poller {
    type State = ();
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) {
        if out.me() == NodeId(0) {
            out.set_timer((), 10.ms());
        }
    }

    fn on_timeout(&self, _: &mut (), _: (), out: &mut Outbox<Self>) {
        out.send(NodeId(1), ());
        out.set_timer((), 10.ms());
    }

    fn on_message(&self, _: &mut (), _: NodeId, _: (), out: &mut Outbox<Self>) {
        out.emit(());
    }
}

/// Each of them would make every later step of the replay slower.
#[test]
fn drawing_a_stall_does_not_keep_the_messages_to_a_node_that_stays_down() {
    let scenario = Scenario::new("poller", Poller, 2)
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .may_crash([NodeId(1)])
        .simulation(SimulationConfig::default().progress(answered().within(100.s())));
    let checked = simulate(&scenario, 20);
    let file = checked.assert_violates("answered");
    assert!(file.run.as_ref().is_some_and(|run| run.steps >= 10_000));

    assert!(checked.diagram().unwrap().to_text().lines().count() < 100);
    let states = file.to_itf(&scenario);
    assert!(states.matches("from").count() < 10_000, "{} bytes", states.len());
}
