//! Fixes that only move a bug beyond the bounds of a search.

use splitbrain::settings::{Clocks, TimerBound};
use splitbrain::testing::{CheckOptions, Checked, assert_fixed, assert_fixed_with};
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nothing, Obligations, Observed, Outbox, Protocol,
    RecoveryConfig, Saved, Scenario, Span, To, Units, data,
};
use tempfile::TempDir;
use test_support::engine::require;
use test_support::golden::panic_message;

/// Saves a counterexample in a new folder.
#[track_caller]
pub fn keep<P: Saved>(checked: &Checked<P>, invariant: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    checked.assert_violates(invariant).save(&folder.path().join("bug.json")).unwrap();
    folder
}

/// Sends a job, and repeats it `retries` times. `None` means until it is acknowledged.
#[data(Saved)]
struct Sender {
    retries: Option<u8>,
}

fn transmit(left: Option<u8>, out: &mut Outbox<Sender>) {
    out.send(NodeId(1), ());
    if left != Some(0) {
        out.set_timer((), 1.s());
    }
}

impl Protocol for Sender {
    type State = Option<u8>;
    type Message = ();
    type Timer = ();
    type Input = ();
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> Option<u8> {
        self.retries
    }

    fn on_input(&self, left: &mut Option<u8>, _: (), out: &mut Outbox<Self>) {
        transmit(*left, out);
    }

    fn on_timeout(&self, left: &mut Option<u8>, _: (), out: &mut Outbox<Self>) {
        *left = left.map(|left| left - 1);
        transmit(*left, out);
    }

    fn on_message(&self, _: &mut Option<u8>, from: NodeId, _: (), out: &mut Outbox<Self>) {
        if out.me() == NodeId(1) {
            return out.send(from, ());
        }
        out.cancel_timer(());
        out.emit(());
    }
}

fn track(jobs: &mut Obligations<()>, observed: &Observed<'_, Sender>) {
    match observed {
        Observed::Input { .. } => jobs.open(()),
        Observed::Event { .. } => jobs.close(&()),
        _ => {}
    }
}

fn sender(retries: Option<u8>) -> Scenario<Sender> {
    Scenario::new("sender", Sender { retries }, 2)
        .client([(To::Node(NodeId(0)), ())])
        .faults(Faults { drops: 1, ..Faults::NONE })
        .timer("retries", |_| true, TimerBound::Times(1))
        .invariant(Invariant::responds(
            "acked",
            "It is acknowledged.",
            RecoveryConfig::default(),
            track,
        ))
        .goal(Goal::event("ack", "It is acknowledged.", |_| true))
}

/// n0 has a lease of `length` ticks. n1 takes over when its own clock says that this has ended.
#[data(Saved)]
pub struct Lease {
    length: u64,
}

impl Protocol for Lease {
    type State = bool;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() == NodeId(1) {
            out.set_timer((), 1.s());
        }
        false
    }

    fn on_message(&self, _: &mut bool, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, holds: &mut bool, _: (), out: &mut Outbox<Self>) {
        *holds = out.now() >= self.length;
        if !*holds {
            out.set_timer((), 1.s());
        }
    }
}

pub fn lease(length: u64, until: u64, tick: Span) -> Scenario<Lease> {
    Scenario::new("lease", Lease { length }, 2)
        .clocks(Clocks { of: vec![NodeId(0), NodeId(1)], until, apart: 1, tick })
        .invariant(Invariant::<Lease>::nodes("mutex", "One node holds it.", |lease, nodes| {
            require(!nodes[1].state || nodes[0].clock >= Some(lease.length), "both hold it")
        }))
}

#[test]
fn a_fix_that_the_default_check_refutes_is_rejected() {
    let folder = keep(&sender(Some(0)).check(), "acked");
    // The half fix holds within the bounds, and only there.
    sender(Some(3)).explore().assert_holds();
    sender(Some(3)).check().assert_violates("acked");

    for effort in [CheckOptions::new(), CheckOptions::new().accept_sample()] {
        let objection = panic_message(|| assert_fixed_with(&folder, &[sender(Some(3))], &effort));
        assert!(objection.contains("another run still violates `acked`"), "{objection}");
        assert_fixed_with(&folder, &[sender(None)], &effort);
    }
}

#[test]
fn a_longer_lease_without_a_margin_is_no_fix() {
    let folder = keep(&lease(2, 4, 1.s()).check(), "mutex");
    let objection = panic_message(|| assert_fixed(&folder, &[lease(6, 4, 1.s())]));
    assert!(objection.contains("another run still violates `mutex`"), "{objection}");
}

#[test]
fn a_violation_counts_for_every_file_of_its_property() {
    let folder = keep(&sender(Some(0)).check(), "acked");
    let searched = sender(Some(0)).explore();
    searched.assert_violates("acked").save(&folder.path().join("a.json")).unwrap();
    let objection = panic_message(|| assert_fixed(&folder, &[sender(Some(3))]));
    assert_eq!(objection.matches(".json: its run no longer fails").count(), 2, "{objection}");
}
