//! Paxos Commit: atomic commit that survives its coordinator.
//!
//! Two-phase commit blocks because only the coordinator knows the votes. Gray and Lamport (2006,
//! §4) let an *instance* of Paxos choose the vote of each participant: *prepared* or *aborted*. The
//! transaction commits if every instance chooses prepared. All instances share the same 2F + 1
//! **acceptors**, and any F of these may fail.
//!
//! - **Ballot 0 belongs to the participant.** Nothing can have been chosen before it, so the
//!   participant skips phase 1, and sends its yes to the acceptors as a phase 2a message. A
//!   participant that votes no aborts and announces that: its instance can never choose prepared.
//! - **An acceptor replies once for all instances**, when it has accepted a vote in each. The
//!   coordinator is the first *leader*, and commits when a majority has replied.
//! - **A site that times out leads a higher ballot.** In phase 1 a majority promises to accept
//!   nothing lower, and reports what it has accepted. In each instance the leader proposes the vote
//!   with the highest ballot, or aborted if there is none. When a majority has accepted that, it
//!   decides.
//!
//! Two leaders at once do no harm, since any two majorities share an acceptor. Two smaller quorums
//! may share none, and then one leader commits what another aborts. That is the bug
//! `small-majority`.
//!
//! **It does not block.** In `down` any one site stays down, and `outcome-known` holds: from every
//! state, under every schedule, the others decide. With one acceptor, at the coordinator, the
//! protocol is two-phase commit (§5), and `down --acceptors 1` shows that it blocks.
//!
//! After a crash a site recovers from its log. A participant that finds no yes there aborts.
//!
//! Not modelled:
//! - What the transaction does, and what it locks: a participant votes as it likes.
//! - Acceptors on machines of their own: the first sites are the acceptors, and a site needs no
//!   message to reach its own.
//! - An election: every site that waits too long leads, and it runs one ballot for all instances.
//! - The registrar, by which participants join a transaction: they are known from the start.
//!
//! Source: J. Gray, L. Lamport, *Consensus on Transaction Commit*, ACM TODS 31(1), 2006, and its
//! specification `PaxosCommit.tla` in tlaplus/Examples.

mod bugs;
mod scenarios;
mod state;

use std::collections::BTreeSet;

use splitbrain::{NodeId, Nothing, Outbox, Protocol, Terms, data};
use splitbrain_models::parts::ballot::Ballot;

pub use bugs::Bug;
pub use scenarios::PaxosCommitModel;
pub use state::{Accepted, Message, Role, Site, Vote, Votes};

use crate::atomic_commit::{
    AtomicCommit, COORDINATOR, Event, Phase, Timer, cast_vote, emit_decision, is_decided,
    set_timeout,
};

/// A coordinator, n0, and participants. The first of these sites are the acceptors.
#[data(Saved)]
pub struct PaxosCommit {
    /// How many sites are acceptors.
    pub acceptors: u8,
    /// The deliberate bug, if any.
    pub bug: Option<Bug>,
}

type Out = Outbox<PaxosCommit>;

impl Protocol for PaxosCommit {
    type State = Site;
    type Message = Message;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Event;

    fn start(&self, out: &mut Out) -> Site {
        if out.me() != COORDINATOR {
            set_timeout(Timer::GiveUp, out);
            return Site::new(Phase::Working);
        }
        // The coordinator has no vote, so it may never abort alone.
        set_timeout(Timer::TakeOver, out);
        out.broadcast(Message::Prepare);
        let role = Role::Proposing { commits: true, accepted: BTreeSet::new() };
        Site { role, ..Site::new(Phase::Collecting) }
    }

    fn on_message(&self, site: &mut Site, from: NodeId, message: Message, out: &mut Out) {
        if self.ignores(out.me(), site, from, &message) {
            return;
        }
        match (site.phase, message) {
            (_, Message::Prepare) => {
                if cast_vote(&mut site.phase, out) {
                    let votes = Votes::from([(out.me(), Vote::Prepared)]);
                    self.send_to_acceptors(
                        site,
                        Message::Phase2a { ballot: Ballot::NONE, votes },
                        out,
                    );
                } else {
                    site.announce(false, out)
                }
            }
            (Phase::Committed, Message::Phase1a { .. }) => out.send(from, Message::Commit),
            (Phase::Aborted, Message::Phase1a { .. }) => out.send(from, Message::Abort),
            (_, Message::Phase1a { ballot }) => {
                if site.join_ballot(ballot) {
                    let accepted = site.accepted.clone();
                    self.send(site, from, Message::Phase1b { ballot, accepted }, out);
                }
            }
            (_, Message::Phase1b { ballot, accepted }) if ballot == site.ballot => {
                self.count_promise(site, from, accepted, out);
            }
            (_, Message::Phase2a { ballot, votes }) => self.accept(site, ballot, votes, out),
            (_, Message::Phase2b { ballot }) if ballot == site.ballot => {
                self.count_acceptance(site, from, out);
            }
            // The site is not leading that ballot.
            (_, Message::Phase1b { .. } | Message::Phase2b { .. }) => {}
            (_, Message::Commit) => site.decide(Phase::Committed, out),
            (_, Message::Abort) => site.decide(Phase::Aborted, out),
        }
    }

    fn on_timeout(&self, site: &mut Site, timer: Timer, out: &mut Out) {
        match timer {
            Timer::GiveUp => site.decide(Phase::Aborted, out),
            Timer::TakeOver => {
                set_timeout(Timer::TakeOver, out);
                site.ballot = site.ballot.next_for(out.me());
                site.role = Role::Preparing { promised: BTreeSet::new(), found: Accepted::new() };
                self.send_to_acceptors(site, Message::Phase1a { ballot: site.ballot }, out);
            }
        }
    }

    /// Duplicate and late messages change nothing, because phases and ballots only advance.
    fn ignores(&self, _me: NodeId, site: &Site, _from: NodeId, message: &Message) -> bool {
        match *message {
            Message::Prepare => site.phase != Phase::Working,
            // It is answered as soon as the site knows the outcome, whatever its ballot.
            Message::Phase1a { .. } => false,
            _ if is_decided(site.phase) => true,
            Message::Phase1b { ballot, .. } if ballot == site.ballot => {
                !matches!(site.role, Role::Preparing { .. })
            }
            Message::Phase1b { ballot, .. }
            | Message::Phase2a { ballot, .. }
            | Message::Phase2b { ballot } => ballot < site.ballot,
            Message::Commit | Message::Abort => false,
        }
    }

    /// The log survives: a yes, the ballot, what was accepted, and a decision. What a leader has
    /// counted does not.
    fn restart(&self, crashed: &Site, out: &mut Out) -> Site {
        let mut site = Site { role: Role::Follower, ..crashed.clone() };
        match site.phase {
            Phase::Working => site.decide(Phase::Aborted, out),
            Phase::Collecting | Phase::InDoubt => set_timeout(Timer::TakeOver, out),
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

impl AtomicCommit for PaxosCommit {
    fn phase(site: &Site) -> Phase {
        site.phase
    }
}

impl PaxosCommit {
    /// Phase 2a: with the promises of a majority, the leader proposes a vote for every participant.
    fn count_promise(&self, site: &mut Site, from: NodeId, accepted: Accepted, out: &mut Out) {
        let Role::Preparing { promised, found } = &mut site.role else {
            unreachable!("it ignores promises")
        };
        promised.insert(from);
        for (participant, vote) in accepted {
            let highest = found.entry(participant).or_insert(vote);
            *highest = vote.max(*highest);
        }
        if !self.is_majority(promised.len(), out) {
            return;
        }
        let mut votes = Votes::new();
        for participant in out.nodes().skip(1) {
            let vote = match (found.get(&participant), self.bug) {
                (Some((_, vote)), _) => *vote,
                (None, Some(Bug::MissingVoteIsYes)) => {
                    out.mark(Bug::MissingVoteIsYes.name());
                    Vote::Prepared
                }
                (None, Some(Bug::WaitsForMissingVote)) => {
                    return out.mark(Bug::WaitsForMissingVote.name());
                }
                (None, _) => Vote::Aborted,
            };
            votes.insert(participant, vote);
        }
        let commits = votes.values().all(|vote| *vote == Vote::Prepared);
        site.role = Role::Proposing { commits, accepted: BTreeSet::new() };
        self.send_to_acceptors(site, Message::Phase2a { ballot: site.ballot, votes }, out);
    }

    /// Phase 2b: an acceptor accepts votes, and answers when it has one of that ballot in every
    /// instance.
    fn accept(&self, site: &mut Site, ballot: Ballot, votes: Votes, out: &mut Out) {
        if !site.join_ballot(ballot) {
            return;
        }
        site.accepted.extend(votes.into_iter().map(|(voter, vote)| (voter, (ballot, vote))));
        if site.accepted.values().filter(|(voted, _)| *voted == ballot).count() == out.cluster() - 1
        {
            self.send(site, ballot.proposer, Message::Phase2b { ballot }, out);
        }
    }

    /// A value accepted by a majority is chosen. A leader that has crashed no longer counts
    /// replies.
    fn count_acceptance(&self, site: &mut Site, from: NodeId, out: &mut Out) {
        let Role::Proposing { commits, accepted } = &mut site.role else { return };
        accepted.insert(from);
        if self.is_majority(accepted.len(), out) {
            let commits = *commits;
            site.announce(commits, out);
        }
    }

    fn is_majority(&self, acceptors: usize, out: &mut Out) -> bool {
        let half = usize::from(self.acceptors / 2);
        acceptors > half
            || acceptors == half && out.triggers(self.bug, Bug::SmallMajority, Bug::name)
    }

    /// Sends to all acceptors. The site's own comes last, because its reply may end the ballot.
    fn send_to_acceptors(&self, site: &mut Site, message: Message, out: &mut Out) {
        for acceptor in out.peers().filter(|peer| peer.0 < self.acceptors) {
            out.send(acceptor, message.clone());
        }
        if out.me().0 < self.acceptors {
            self.send(site, out.me(), message, out);
        }
    }

    /// Sends a message, handling it immediately if it is for the site itself.
    fn send(&self, site: &mut Site, to: NodeId, message: Message, out: &mut Out) {
        if to == out.me() { self.on_message(site, to, message, out) } else { out.send(to, message) }
    }
}

impl Site {
    /// Joins `ballot` if it is higher, and returns whether it is now the site's ballot.
    fn join_ballot(&mut self, ballot: Ballot) -> bool {
        if ballot > self.ballot {
            self.ballot = ballot;
            self.role = Role::Follower;
        }
        ballot == self.ballot
    }

    /// Decides, and broadcasts the decision.
    fn announce(&mut self, commits: bool, out: &mut Out) {
        self.decide(if commits { Phase::Committed } else { Phase::Aborted }, out);
        out.broadcast(if commits { Message::Commit } else { Message::Abort });
    }

    /// Writes the decision down. From here on the site answers every leader with it.
    fn decide(&mut self, outcome: Phase, out: &mut Out) {
        *self = Site::new(outcome);
        emit_decision(outcome, out);
    }
}
