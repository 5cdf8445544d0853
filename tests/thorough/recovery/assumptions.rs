//! Declared terms, claims of obsolete messages and shrinking do not change a liveness verdict.

use std::sync::atomic::{AtomicBool, Ordering};

use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::*;

/// n0 forwards a request to n1, which answers unless it has restarted.
#[data(Saved)]
struct Relay {
    ignores_all: bool,
}

impl Protocol for Relay {
    type State = (bool, bool);
    type Message = ();
    type Timer = Nothing;
    type Input = ();
    type Event = ();
    fn start(&self, _: &mut Outbox<Self>) -> (bool, bool) {
        (false, false)
    }
    fn restart(&self, _: &(bool, bool), _: &mut Outbox<Self>) -> (bool, bool) {
        (true, false)
    }
    fn on_input(&self, _: &mut (bool, bool), (): (), out: &mut Outbox<Self>) {
        out.send(NodeId(1), ());
    }
    fn on_message(
        &self,
        (is_deaf, heard): &mut (bool, bool),
        _: NodeId,
        (): (),
        out: &mut Outbox<Self>,
    ) {
        *heard = true;
        if !*is_deaf {
            out.emit(());
        }
    }
    fn ignores(&self, _: NodeId, _: &(bool, bool), _: NodeId, (): &()) -> bool {
        self.ignores_all
    }
}

fn relay(ignores_all: bool) -> Scenario<Relay> {
    let track = |open: &mut Obligations<()>, observed: &Observed<'_, Relay>| match observed {
        Observed::Input { .. } => open.open(()),
        Observed::Event { .. } => open.close(&()),
        Observed::Crash { .. } | Observed::Restart { .. } => {}
    };
    Scenario::new("relay", Relay { ignores_all }, 2)
        .client([(To::Node(NodeId(0)), ())])
        .invariant(Invariant::responds("answered", "Always.", RecoveryConfig::default(), track))
}

#[test]
fn a_false_claim_hides_no_message_on_set_links() {
    relay(true).links(Links::Set).lost_only_when_down().explore().assert_holds();
}

#[test]
fn shrinking_keeps_a_restart_that_every_simulated_crash_has() {
    let crashes = FaultKinds { crashes: true, ..FaultKinds::NONE };
    let checked =
        relay(false).simulation(SimulationConfig::default().fault_kinds(crashes)).simulate(50, 1);
    assert!(checked.assert_violates("answered").steps.iter().any(|step| step.act == Act::Restart));
}

/// A node that starts a new term at every timeout.
#[data(Saved)]
struct Candidate;

impl Protocol for Candidate {
    type State = u32;
    type Message = ();
    type Timer = ();
    type Input = ();
    type Event = u32;
    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 100.ms());
        1
    }
    fn on_message(&self, _: &mut u32, _: NodeId, (): (), _: &mut Outbox<Self>) {}
    fn on_timeout(&self, term: &mut u32, (): (), out: &mut Outbox<Self>) {
        *term += 1;
        out.emit(*term);
        out.set_timer((), 100.ms());
    }
    fn on_input(&self, _: &mut u32, (): (), _: &mut Outbox<Self>) {}
    fn terms_in_state(&self, term: &mut u32, terms: &mut Terms<'_>) {
        terms.current(term);
    }
}

#[test]
fn a_predicate_that_is_lost_in_a_later_term_is_not_stable() {
    let low = Invariant::<Candidate>::stabilizes(
        "low",
        "Terms stay low.",
        RecoveryConfig::default(),
        2.s(),
        |_, nodes| {
            if nodes[0].state < 10 { Ok(()) } else { violated("it is high") }
        },
    );
    let scenario = Scenario::new("terms", Candidate, 1).timer(
        "elections",
        |()| true,
        settings::TimerBound::Times(1),
    );
    assert!(matches!(scenario.invariant(low).explore().verdict, Verdict::Inconclusive { .. }));
}

#[test]
fn an_answer_in_a_later_term_is_no_loop() {
    let track = |open: &mut Obligations<()>, observed: &Observed<'_, Candidate>| match observed {
        Observed::Input { .. } => open.open(()),
        Observed::Event { event: 9.., .. } => open.close(&()),
        _ => {}
    };
    let scenario = Scenario::new("terms", Candidate, 1)
        .timer("elections", |()| true, settings::TimerBound::Times(1))
        .client([(To::Any, ())])
        .invariant(Invariant::responds("answered", "Always.", RecoveryConfig::default(), track));
    scenario.explore().assert_holds();
}

/// A node that goes from `ASLEEP` to `AWAKE` after two seconds, and then may become `DONE`.
#[data(Saved)]
enum Sleeper {
    /// Only the first call of its handler makes it done.
    Impure,
    /// It defers the message that makes it done, and wrongly claims to ignore it.
    Deferring,
    /// It answers requests at once while it sleeps. A later one makes it done, without an answer.
    Forgetful,
}

const ASLEEP: u8 = 0;
const AWAKE: u8 = 1;
const DONE: u8 = 2;

impl Protocol for Sleeper {
    type State = u8;
    type Message = ();
    type Timer = ();
    type Input = ();
    type Event = ();
    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        out.set_timer((), 2.s());
        if *self == Sleeper::Deferring {
            out.send(out.me(), ());
        }
        ASLEEP
    }
    fn on_timeout(&self, state: &mut u8, (): (), _: &mut Outbox<Self>) {
        static IS_FIRST: AtomicBool = AtomicBool::new(true);
        let is_done = *self == Sleeper::Impure && IS_FIRST.swap(false, Ordering::Relaxed);
        *state = if is_done { DONE } else { AWAKE };
    }
    fn on_message(&self, state: &mut u8, _: NodeId, (): (), _: &mut Outbox<Self>) {
        *state = DONE;
    }
    fn on_input(&self, state: &mut u8, (): (), out: &mut Outbox<Self>) {
        if *state == ASLEEP { out.emit(()) } else { *state = DONE }
    }
    fn defers(&self, _: NodeId, state: &u8, _: NodeId, (): &()) -> bool {
        *state == ASLEEP
    }
    fn ignores(&self, _: NodeId, state: &u8, _: NodeId, (): &()) -> bool {
        *state == ASLEEP
    }
}

/// Returns a scenario whose node wakes up only after faults stop.
fn sleeper(protocol: Sleeper) -> Scenario<Sleeper> {
    Scenario::new("sleeper", protocol, 1)
        .timer("alarms", |()| true, settings::TimerBound::Times(0))
        .client([(To::Any, ())])
}

fn gets_done() -> Invariant<Sleeper> {
    Invariant::recovers("done", "It gets done.", RecoveryConfig::default(), |_, nodes| {
        if nodes[0].state == DONE { Ok(()) } else { violated("not yet") }
    })
}

#[test]
fn a_handler_that_is_impure_only_after_faults_stop_is_no_pass() {
    let verdict = sleeper(Sleeper::Impure).invariant(gets_done()).explore().verdict;
    assert!(verdict.to_string().contains("is not deterministic"), "{verdict}");
}

#[test]
fn a_false_claim_about_a_deferred_message_leaves_the_verdict() {
    sleeper(Sleeper::Deferring).invariant(gets_done()).explore().assert_holds();
}

#[test]
fn a_simulated_request_after_the_fault_phase_needs_an_answer() {
    let track = |open: &mut Obligations<()>, observed: &Observed<'_, Sleeper>| match observed {
        Observed::Input { .. } => open.open(()),
        _ => open.close(&()),
    };
    let done = Goal::<Sleeper>::node("done", "It gets done.", |node| node.state == DONE);
    let scenario = sleeper(Sleeper::Forgetful)
        .simulation(SimulationConfig::default().lasts(1.s(), 60.s()).progress(done))
        .invariant(Invariant::responds("answered", "Always.", RecoveryConfig::default(), track));
    scenario.simulate(10, 1).assert_violates("answered");
}
