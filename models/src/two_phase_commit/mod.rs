//! Two-phase commit: several databases commit a transaction atomically.
//!
//! Example program: `models/examples/two_phase_commit.rs`
//!
//! A **coordinator** asks the **participants** whether they can commit.
//!
//! - **Phase 1: voting.** A participant that votes no aborts at once. One that votes yes logs its
//!   vote first and gives up the right to abort unilaterally: it is now *in doubt*.
//! - **Phase 2: decision.** The coordinator commits if all voted yes, and aborts otherwise. It logs
//!   the decision before it sends it.
//!
//! Timeouts are handled by the *termination protocol* (Bernstein et al. 1987, §7.4). A participant
//! that has not voted aborts, and so does a coordinator that lacks a vote, because nobody can have
//! committed. A participant in doubt must ask for the outcome. The coordinator knows it if it has
//! decided. Other participants may know it too; one that has not voted yet aborts and reports that.
//!
//! After a crash a node recovers from its log. If that has neither a yes vote nor a decision, the
//! node aborts.
//!
//! **Blocking.** If the coordinator stays down and all participants are in doubt, none can learn
//! the decision, and they must wait while holding the transaction's locks. The scenario `blocking`
//! reaches that state in three steps, and `crash` with `--restarts 0` shows them asking each other
//! forever. Paxos Commit does not block while a majority of acceptors is up, because they remember
//! the votes (Gray & Lamport 2006, §4).
//!
//! Bernstein et al. give five conditions for atomic commitment. The first three are the first three
//! invariants. The fourth requires a commit if all vote yes and nothing fails; the goal `committed`
//! checks that this is possible. The fifth is `outcome-known`: once all failures are repaired,
//! every participant eventually learns the outcome. With restarts, `transaction-decided` also
//! follows each yes vote to its decision, so that a participant cannot forget the transaction.
//!
//! Not modelled:
//! - The transaction's work and locks: a participant votes nondeterministically.
//! - A second transaction, because transactions commit independently.
//! - Garbage collection: a real coordinator drops its decision when all participants have
//!   acknowledged it.
//!
//! Sources: P. A. Bernstein, V. Hadzilacos, N. Goodman, *Concurrency Control and Recovery in
//! Database Systems*, 1987, chapter 7. J. Gray, L. Lamport, *Consensus on Transaction Commit*, ACM
//! TODS 31(1), 2006, §3.

pub mod atomic_commit;
mod bugs;
mod invariants;
mod refinement;
mod scenarios;

use std::collections::BTreeSet;

use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Units, data};

pub use bugs::Bug;
pub use refinement::{Decision, TransactionCommit, refining_transaction_commit};
pub use scenarios::TwoPhaseCommitModel;

/// A coordinator, n0, and participants.
#[data(Saved)]
pub struct TwoPhaseCommit {
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// The node that decides.
pub const COORDINATOR: NodeId = NodeId(0);

/// The state of a node.
#[data]
pub struct Process {
    /// The node's progress.
    pub phase: Phase,
    /// At the coordinator: the participants that have voted yes.
    pub yes: BTreeSet<NodeId>,
}

/// A node's progress in the protocol.
#[data(Copy)]
pub enum Phase {
    /// The coordinator waits for votes.
    Collecting,
    /// A participant has not voted.
    Working,
    /// A participant has voted yes, and does not know the outcome.
    InDoubt,
    /// It has committed.
    Committed,
    /// It has aborted.
    Aborted,
}

/// The messages between nodes.
#[data(Copy, Saved)]
pub enum Message {
    /// The coordinator requests a vote.
    VoteRequest,
    /// A yes vote. The sender waits for the decision.
    Yes,
    /// A no vote. The sender has aborted.
    No,
    /// A participant in doubt asks for the outcome.
    Ask,
    /// The transaction is committed.
    Commit,
    /// The transaction is aborted.
    Abort,
}

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// The timeout for the votes, or for the vote request.
    GiveUp,
    /// A participant in doubt asks for the outcome, repeatedly.
    Ask,
}

/// The events emitted by a node.
#[data(Copy)]
pub enum Event {
    /// It has voted yes.
    SaidYes,
    /// It has committed, or aborted.
    Decided(Phase),
}

type Out = Outbox<TwoPhaseCommit>;

impl Protocol for TwoPhaseCommit {
    type State = Process;
    type Message = Message;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Event;

    fn start(&self, out: &mut Out) -> Process {
        out.set_timer(Timer::GiveUp, 100.ms()..200.ms());
        if out.me() != COORDINATOR {
            return Process { phase: Phase::Working, yes: BTreeSet::new() };
        }
        out.broadcast(Message::VoteRequest);
        Process { phase: Phase::Collecting, yes: BTreeSet::new() }
    }

    fn on_message(&self, process: &mut Process, from: NodeId, message: Message, out: &mut Out) {
        match (process.phase, message) {
            (Phase::Working, Message::VoteRequest) => match out.choose(2) {
                0 => {
                    process.phase = Phase::InDoubt;
                    out.emit(Event::SaidYes);
                    out.send(from, Message::Yes);
                    out.cancel_timer(Timer::GiveUp);
                    set_ask_timer(out);
                }
                _ => {
                    process.abort(out);
                    out.send(from, Message::No);
                }
            },
            (Phase::Collecting, Message::Yes) => {
                process.yes.insert(from);
                if process.yes.len() == out.cluster() - 1 {
                    process.commit(out);
                    out.broadcast(Message::Commit);
                }
            }
            (Phase::Collecting, Message::No) => {
                process.abort(out);
                out.broadcast(Message::Abort);
            }
            (Phase::InDoubt, Message::Commit) => process.commit(out),
            (Phase::Working | Phase::InDoubt, Message::Abort) => process.abort(out),
            (Phase::Committed, Message::Ask) => out.send(from, Message::Commit),
            (Phase::Aborted, Message::Ask) => out.send(from, Message::Abort),
            // Without this participant's vote, no node can have committed or ever will.
            (Phase::Working, Message::Ask) => {
                process.abort(out);
                out.send(from, Message::Abort);
            }
            // The sender learns the decision when it is made, or asks again.
            (Phase::Collecting | Phase::InDoubt, Message::Ask) => {}
            // Duplicated and late messages carry no new information.
            (_, Message::VoteRequest | Message::Yes | Message::No) => {}
            (_, Message::Commit | Message::Abort) => {}
        }
    }

    fn on_timeout(&self, process: &mut Process, timer: Timer, out: &mut Out) {
        match timer {
            Timer::GiveUp if process.phase == Phase::Collecting => {
                if out.triggers(self.bug, Bug::SilenceIsConsent, Bug::name) {
                    process.commit(out);
                    return out.broadcast(Message::Commit);
                }
                process.abort(out);
                out.broadcast(Message::Abort);
            }
            Timer::GiveUp => process.abort(out),
            Timer::Ask if self.bug == Some(Bug::AbortsInDoubt) => {
                out.mark(Bug::AbortsInDoubt.name());
                process.abort(out);
            }
            Timer::Ask => {
                out.broadcast(Message::Ask);
                set_ask_timer(out);
            }
        }
    }

    /// The log survives, with a yes vote or a decision. A node that finds neither aborts.
    fn restart(&self, crashed: &Process, out: &mut Out) -> Process {
        let mut process = Process { phase: crashed.phase, yes: BTreeSet::new() };
        match (crashed.phase, self.bug) {
            (Phase::Collecting, Some(Bug::WaitsForLostVotes)) => {
                out.mark(Bug::WaitsForLostVotes.name());
            }
            (Phase::InDoubt, Some(Bug::YesUnlogged)) => {
                out.mark(Bug::YesUnlogged.name());
                process.abort(out);
            }
            (Phase::Committed, Some(Bug::ToldBeforeLogged)) if out.me() == COORDINATOR => {
                out.mark(Bug::ToldBeforeLogged.name());
                process.abort(out);
            }
            (Phase::Collecting | Phase::Working, _) => process.abort(out),
            (Phase::InDoubt, _) => set_ask_timer(out),
            (Phase::Committed | Phase::Aborted, _) => {}
        }
        process
    }

    fn describe_state(&self, process: &Process, view: &mut StateView) {
        view.role(&format!("{:?}", process.phase));
        if process.phase == Phase::Collecting {
            view.field("votes", &process.yes);
        }
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        matches!(event, Event::Decided(_)).then(Label::hidden)
    }
}

impl Process {
    fn commit(&mut self, out: &mut Out) {
        self.decide(Phase::Committed, out);
    }

    fn abort(&mut self, out: &mut Out) {
        self.decide(Phase::Aborted, out);
    }

    /// Logs the decision and cancels the timers.
    fn decide(&mut self, phase: Phase, out: &mut Out) {
        *self = Process { phase, yes: BTreeSet::new() };
        out.cancel_timer(Timer::GiveUp);
        out.cancel_timer(Timer::Ask);
        out.emit(Event::Decided(phase));
    }
}

fn set_ask_timer(out: &mut Out) {
    out.set_timer(Timer::Ask, 100.ms()..200.ms());
}
