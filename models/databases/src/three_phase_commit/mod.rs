//! Three-phase commit with quorums.
//!
//! In two-phase commit the coordinator may have committed while all others are in doubt, so they
//! must wait for it. Skeen (1981) puts a phase between the votes and the decision.
//!
//! - **Phase 1: vote.** A participant that votes no aborts. One that votes yes is *in doubt*.
//! - **Phase 2: pre-commit.** If all have voted yes, the coordinator announces its intent to
//!   commit. Each site logs and acknowledges that.
//! - **Phase 3: commit.** When a majority has acknowledged, the coordinator commits and broadcasts
//!   the decision.
//!
//! **Termination.** A site in doubt that times out takes over, and asks the others for their
//! states. A site that knows the outcome replies with it, and one that may still abort unilaterally
//! does so. Otherwise the new coordinator waits for the states of a majority. It then runs phases 2
//! and 3 itself, towards a commit or, with a *pre-abort*, towards an abort (Skeen 1982). Any two
//! majorities share a site, so the new coordinator learns of every attempt that may have succeeded.
//!
//! The rule of 1981 needs no majority: it assumes that the network never fails, so a silent site
//! must be down. A partition makes both sides go on, and one commits while the other aborts. That
//! is the bug `no-quorum`.
//!
//! **Attempts are numbered** (Keidar & Dolev 1998). A takeover that fails halfway may leave a
//! pre-commit at one site and a pre-abort at another. Skeen's rule of 1982 cannot determine which
//! is later. It is safe, but may block though a majority is connected: `down --numbered 0` shows
//! that. Here each takeover has a ballot. A site that has reported its state takes part in no lower
//! ballot, and the new coordinator repeats the attempt with the highest one. If it finds no
//! attempt, no site has committed, and it aborts.
//!
//! **It does not block.** In `down` any one site stays down, and `outcome-known` holds: from every
//! state, under every schedule, the others decide. Two-phase commit fails that check with
//! `crash --restarts 0`. A minority still has to wait, as `down --crashes 2` shows.
//!
//! After a crash a site recovers from its log. If it finds neither a yes nor a decision there, it
//! aborts.
//!
//! Not modelled:
//! - What the transaction does, and what it locks: a participant votes as it likes.
//! - An election: every site that waits too long takes over, and the highest ballot wins.
//! - Weights, and quorums of different sizes for commit and abort: both are majorities.
//! - Forgetting: a real site drops the decision when all have acknowledged it.
//!
//! Sources: D. Skeen, *Nonblocking Commit Protocols*, SIGMOD 1981. D. Skeen, *A Quorum-Based Commit
//! Protocol*, 1982. I. Keidar, D. Dolev, *Increasing the Resilience of Distributed and Replicated
//! Database Systems*, JCSS 57(3), 1998.

mod bugs;
mod scenarios;
mod state;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::{NodeId, Nothing, Outbox, Protocol, Terms, data};
use splitbrain_models::parts::ballot::Ballot;

pub use bugs::Bug;
pub use scenarios::ThreePhaseCommitModel;
pub use state::{Attempt, Message, Role, Site, Towards};

use crate::atomic_commit::{
    AtomicCommit, COORDINATOR, Event, Phase, Timer, cast_vote, emit_decision, is_decided,
    set_timeout,
};

/// A coordinator, n0, and participants.
#[data(Saved)]
pub struct ThreePhaseCommit {
    /// Whether a new coordinator picks the attempt with the highest ballot, rather than counting
    /// attempts by Skeen's rule of 1982.
    pub numbered: bool,
    /// The deliberate bug, if any.
    pub bug: Option<Bug>,
}

type Out = Outbox<ThreePhaseCommit>;

impl Protocol for ThreePhaseCommit {
    type State = Site;
    type Message = Message;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Event;

    fn start(&self, out: &mut Out) -> Site {
        set_timeout(Timer::GiveUp, out);
        if out.me() != COORDINATOR {
            return Site::new(Phase::Working);
        }
        out.broadcast(Message::VoteRequest);
        Site { role: Role::Counting { yes: BTreeSet::new() }, ..Site::new(Phase::Collecting) }
    }

    fn on_message(&self, site: &mut Site, from: NodeId, message: Message, out: &mut Out) {
        if self.ignores(out.me(), site, from, &message) {
            return;
        }
        match (site.phase, message) {
            (_, Message::VoteRequest) => {
                if cast_vote(&mut site.phase, out) {
                    out.send(from, Message::Yes)
                } else {
                    site.decide(Phase::Aborted, out);
                    out.send(from, Message::No);
                }
            }
            (_, Message::Yes) => site.count_yes(from, out),
            (_, Message::No) => site.announce(Towards::Abort, out),
            (_, Message::Commit) => site.decide(Phase::Committed, out),
            (_, Message::Abort) => site.decide(Phase::Aborted, out),
            (Phase::Committed, Message::StateRequest { .. }) => out.send(from, Message::Commit),
            (Phase::Aborted, Message::StateRequest { .. }) => out.send(from, Message::Abort),
            (Phase::InDoubt, Message::StateRequest { ballot }) => {
                if site.join_ballot(ballot) {
                    out.send(from, Message::State { ballot, attempt: site.attempt });
                }
            }
            (Phase::InDoubt, Message::PreCommit { ballot }) => {
                site.acknowledge(Attempt { ballot, towards: Towards::Commit }, out);
            }
            (Phase::InDoubt, Message::PreAbort { ballot }) => {
                site.acknowledge(Attempt { ballot, towards: Towards::Abort }, out);
            }
            // Another site has taken over. Without this site's vote, no pre-commit is possible.
            (
                _,
                Message::StateRequest { .. } | Message::PreCommit { .. } | Message::PreAbort { .. },
            ) => {
                site.decide(Phase::Aborted, out);
                out.send(from, Message::Abort);
            }
            (_, Message::State { ballot, attempt }) if ballot == site.ballot => {
                self.count_state(site, from, attempt, out);
            }
            (_, Message::Acknowledge { ballot }) if ballot == site.ballot => {
                site.count_acknowledgement(from, out);
            }
            // The site is not leading that ballot.
            (_, Message::State { .. } | Message::Acknowledge { .. }) => {}
        }
    }

    fn on_timeout(&self, site: &mut Site, timer: Timer, out: &mut Out) {
        match (timer, &site.role) {
            (Timer::GiveUp, Role::Counting { .. }) if self.bug == Some(Bug::SilenceIsConsent) => {
                out.mark(Bug::SilenceIsConsent.name());
                site.attempt(Towards::Commit, out);
            }
            (Timer::GiveUp, Role::Counting { .. }) => site.announce(Towards::Abort, out),
            (Timer::GiveUp, _) => site.decide(Phase::Aborted, out),
            (Timer::TakeOver, Role::Polling { states }) if self.bug == Some(Bug::NoQuorum) => {
                out.mark(Bug::NoQuorum.name());
                match latest(states) {
                    Some(Towards::Commit) => site.attempt(Towards::Commit, out),
                    Some(Towards::Abort) | None => site.announce(Towards::Abort, out),
                }
            }
            (Timer::TakeOver, Role::Attempting { towards, .. })
                if self.bug == Some(Bug::NoQuorum) =>
            {
                out.mark(Bug::NoQuorum.name());
                site.announce(*towards, out);
            }
            (Timer::TakeOver, _) => {
                site.ballot = site.ballot.next_for(out.me());
                site.role = Role::Polling { states: BTreeMap::from([(out.me(), site.attempt)]) };
                out.broadcast(Message::StateRequest { ballot: site.ballot });
                set_timeout(Timer::TakeOver, out);
            }
        }
    }

    /// Duplicate and late messages change nothing, because phases and ballots only advance.
    fn ignores(&self, _me: NodeId, site: &Site, _from: NodeId, message: &Message) -> bool {
        match *message {
            Message::VoteRequest => site.phase != Phase::Working,
            Message::Yes | Message::No => site.phase != Phase::Collecting,
            // It is answered as soon as the site knows the outcome, whatever its ballot.
            Message::StateRequest { .. } => false,
            _ if is_decided(site.phase) => true,
            Message::State { ballot, .. } if ballot == site.ballot => {
                !matches!(site.role, Role::Polling { .. })
            }
            Message::State { ballot, .. }
            | Message::PreCommit { ballot }
            | Message::PreAbort { ballot }
            | Message::Acknowledge { ballot } => ballot < site.ballot,
            Message::Commit | Message::Abort => false,
        }
    }

    /// The log survives: a yes, the ballot, the last attempt, and a decision. What a coordinator
    /// has counted does not.
    fn restart(&self, crashed: &Site, out: &mut Out) -> Site {
        let mut site = Site { role: Role::Participant, ..crashed.clone() };
        match site.phase {
            Phase::Collecting | Phase::Working => site.decide(Phase::Aborted, out),
            Phase::InDoubt if self.bug == Some(Bug::WaitsToBeTold) => {
                out.mark(Bug::WaitsToBeTold.name())
            }
            Phase::InDoubt => set_timeout(Timer::TakeOver, out),
            Phase::Committed | Phase::Aborted => {}
        }
        site
    }

    fn terms_in_state(&self, site: &mut Site, terms: &mut Terms<'_>) {
        site.visit_rounds(terms);
    }

    fn terms_in_message(&self, message: &mut Message, terms: &mut Terms<'_>) {
        message.visit_rounds(terms);
    }
}

impl AtomicCommit for ThreePhaseCommit {
    fn phase(site: &Site) -> Phase {
        site.phase
    }
}

/// Termination.
impl ThreePhaseCommit {
    /// Handles a site's reply to `StateRequest`.
    fn count_state(&self, site: &mut Site, from: NodeId, state: Option<Attempt>, out: &mut Out) {
        let Role::Polling { states } = &mut site.role else { unreachable!("it ignores states") };
        states.insert(from, state);
        if !is_majority(states.len(), out) {
            return;
        }
        let towards = if self.numbered {
            latest(states).unwrap_or(Towards::Abort)
        } else {
            let Some(towards) = unopposed(states, out) else { return };
            towards
        };
        site.attempt(towards, out);
    }
}

/// Returns the direction of the attempt with the highest ballot, if any.
fn latest(states: &BTreeMap<NodeId, Option<Attempt>>) -> Option<Towards> {
    states.values().flatten().max_by_key(|attempt| attempt.ballot).map(|attempt| attempt.towards)
}

/// Skeen's rule of 1982: an attempt needs a majority of sites that hold none towards the other
/// outcome, and one towards a commit needs a pre-commit, too.
fn unopposed(states: &BTreeMap<NodeId, Option<Attempt>>, out: &Out) -> Option<Towards> {
    let count =
        |towards| states.values().flatten().filter(|attempt| attempt.towards == towards).count();
    let (commits, aborts) = (count(Towards::Commit), count(Towards::Abort));
    if commits > 0 && is_majority(states.len() - aborts, out) {
        return Some(Towards::Commit);
    }
    is_majority(states.len() - commits, out).then_some(Towards::Abort)
}

fn is_majority(sites: usize, out: &Out) -> bool {
    2 * sites > out.cluster()
}

/// The three phases.
impl Site {
    /// Phase 1 ends when every participant has said yes.
    fn count_yes(&mut self, from: NodeId, out: &mut Out) {
        let Role::Counting { yes } = &mut self.role else { unreachable!("it ignores votes") };
        yes.insert(from);
        if yes.len() == out.cluster() - 1 {
            self.attempt(Towards::Commit, out);
        }
    }

    /// A coordinator begins phase 2 under its ballot. From here on the first one may not abort
    /// alone either.
    fn attempt(&mut self, towards: Towards, out: &mut Out) {
        let ballot = self.ballot;
        self.phase = Phase::InDoubt;
        self.attempt = Some(Attempt { ballot, towards });
        self.role = Role::Attempting { towards, acknowledged: BTreeSet::from([out.me()]) };
        out.broadcast(match towards {
            Towards::Commit => Message::PreCommit { ballot },
            Towards::Abort => Message::PreAbort { ballot },
        });
        set_timeout(Timer::TakeOver, out);
    }

    /// Joins `ballot` if it is higher, and returns whether it is now the site's ballot.
    fn join_ballot(&mut self, ballot: Ballot) -> bool {
        if ballot > self.ballot {
            self.ballot = ballot;
            self.role = Role::Participant;
        }
        ballot == self.ballot
    }

    fn acknowledge(&mut self, attempt: Attempt, out: &mut Out) {
        if self.join_ballot(attempt.ballot) {
            self.attempt = Some(attempt);
            out.send(attempt.ballot.proposer, Message::Acknowledge { ballot: attempt.ballot });
        }
    }

    /// Phase 2 ends when a majority holds the attempt. A coordinator that has crashed no longer
    /// counts replies.
    fn count_acknowledgement(&mut self, from: NodeId, out: &mut Out) {
        let Role::Attempting { towards, acknowledged } = &mut self.role else { return };
        acknowledged.insert(from);
        if is_majority(acknowledged.len(), out) {
            let towards = *towards;
            self.announce(towards, out);
        }
    }

    /// Phase 3: a coordinator decides, and broadcasts the decision.
    fn announce(&mut self, towards: Towards, out: &mut Out) {
        let (outcome, message) = match towards {
            Towards::Commit => (Phase::Committed, Message::Commit),
            Towards::Abort => (Phase::Aborted, Message::Abort),
        };
        self.decide(outcome, out);
        out.broadcast(message);
    }

    /// Writes the decision down. It is all that the site needs from here on.
    fn decide(&mut self, outcome: Phase, out: &mut Out) {
        *self = Site::new(outcome);
        emit_decision(outcome, out);
    }
}
