//! What [three-phase commit](crate::three_phase_commit) and [Paxos Commit](crate::paxos_commit)
//! have in common: how a site votes, waits and decides, and the conditions that both must meet.
//!
//! They take their phases, their events and their first coordinator, n0, from
//! [two-phase commit](splitbrain_models::two_phase_commit). Here, though, a site that waits too
//! long takes over from the coordinator.

pub(crate) mod invariants;
pub(crate) mod scenarios;

use splitbrain::{Outbox, Protocol, Units, data};

pub use splitbrain_models::two_phase_commit::{COORDINATOR, Event, Phase};

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// A site that may still abort alone has waited for long.
    GiveUp,
    /// A site that may not has waited for long, and leads a ballot of its own.
    TakeOver,
}

/// A protocol by which sites commit a transaction together.
pub(crate) trait AtomicCommit: Protocol<Timer = Timer, Event = Event> {
    /// How far a site is.
    fn phase(site: &Self::State) -> Phase;
}

/// Whether a site in that phase knows the outcome.
pub(crate) fn is_decided(phase: Phase) -> bool {
    matches!(phase, Phase::Committed | Phase::Aborted)
}

/// Sets the one timer that a site runs at a time.
pub(crate) fn wait<P: AtomicCommit>(timer: Timer, out: &mut Outbox<P>) {
    stop_waiting(out);
    out.set_timer(timer, 100.ms()..200.ms());
}

/// A participant votes as it likes. With a yes it gives up the right to abort alone.
pub(crate) fn votes_yes<P: AtomicCommit>(phase: &mut Phase, out: &mut Outbox<P>) -> bool {
    let is_yes = out.choose(2) == 0;
    if is_yes {
        *phase = Phase::InDoubt;
        out.emit(Event::SaidYes);
        wait(Timer::TakeOver, out);
    }
    is_yes
}

/// A site has come to that outcome. There is nothing left to wait for.
pub(crate) fn conclude<P: AtomicCommit>(outcome: Phase, out: &mut Outbox<P>) {
    stop_waiting(out);
    out.emit(Event::Decided(outcome));
}

fn stop_waiting<P: AtomicCommit>(out: &mut Outbox<P>) {
    out.cancel_timer(Timer::GiveUp);
    out.cancel_timer(Timer::TakeOver);
}
