//! Declared terms, claims of obsolete messages and shrinking do not change a liveness verdict.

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
#[ignore = "fails: `keep_first_failure` cuts the trace before `Allowed` applies"]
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
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 100.ms());
        1
    }
    fn on_message(&self, _: &mut u32, _: NodeId, (): (), _: &mut Outbox<Self>) {}
    fn on_timeout(&self, term: &mut u32, (): (), out: &mut Outbox<Self>) {
        *term += 1;
        out.set_timer((), 100.ms());
    }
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
