//! The parts shared by [three-phase commit](crate::three_phase_commit) and [Paxos
//! Commit](crate::paxos_commit): how a site votes, waits and decides, and the invariants of both.
//!
//! Both reuse the phases, the events and the first coordinator, n0, of [two-phase
//! commit](splitbrain_models::two_phase_commit). Unlike there, a site that times out takes over
//! from the coordinator.

pub(crate) mod invariants;
pub(crate) mod scenarios;

use splitbrain::{Outbox, Units, data};

pub(crate) use splitbrain_models::two_phase_commit::atomic_commit::AtomicCommit;
pub use splitbrain_models::two_phase_commit::{COORDINATOR, Event, Phase};

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// The timeout of a site that may still abort unilaterally.
    GiveUp,
    /// The timeout of any other site, which then leads its own ballot.
    TakeOver,
}

/// Returns whether a site in `phase` knows the outcome.
pub(crate) fn is_decided(phase: Phase) -> bool {
    matches!(phase, Phase::Committed | Phase::Aborted)
}

/// Sets the one timer that a site runs at a time.
pub(crate) fn set_timeout<P: AtomicCommit<Timer = Timer>>(timer: Timer, out: &mut Outbox<P>) {
    cancel_timeouts(out);
    out.set_timer(timer, 100.ms()..200.ms());
}

/// Casts a nondeterministic vote. A yes gives up the right to abort unilaterally.
pub(crate) fn cast_vote<P: AtomicCommit<Timer = Timer>>(
    phase: &mut Phase,
    out: &mut Outbox<P>,
) -> bool {
    let is_yes = out.choose(2) == 0;
    if is_yes {
        *phase = Phase::InDoubt;
        out.emit(Event::SaidYes);
        set_timeout(Timer::TakeOver, out);
    }
    is_yes
}

/// Emits the decision and cancels the timers.
pub(crate) fn emit_decision<P: AtomicCommit<Timer = Timer>>(outcome: Phase, out: &mut Outbox<P>) {
    cancel_timeouts(out);
    out.emit(Event::Decided(outcome));
}

fn cancel_timeouts<P: AtomicCommit<Timer = Timer>>(out: &mut Outbox<P>) {
    out.cancel_timer(Timer::GiveUp);
    out.cancel_timer(Timer::TakeOver);
}
