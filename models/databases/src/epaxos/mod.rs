//! Egalitarian Paxos: leaderless, and orders only commands that interfere.
//!
//! There are 2f + 1 replicas and no distinguished leader. The replica that receives a command is
//! its **leader**, and proposes it in its next **instance**. Replicas agree on the command of an
//! instance, and on its **dependencies**: the instances whose commands interfere with it. Here
//! clients increment or read a counter, and any two commands interfere unless both are reads.
//!
//! - **Fast path (§4.3.1).** The leader sends `PreAccept` with the dependencies that it knows of.
//!   Each replica adds those that it knows of. If 2f replicas, including the leader, add nothing,
//!   the command is committed after one round trip.
//! - **Slow path.** Otherwise the leader takes the union of a majority's replies, and has a
//!   majority `Accept` it as in Paxos. Two majorities share a replica, so of two interfering
//!   commands at least one depends on the other.
//! - **Explicit prepare (Figure 3).** A replica that times out on an instance takes it over with a
//!   higher ballot, and asks a majority for their votes. It proposes what was accepted in the
//!   highest ballot, or else what the leader may have committed on the fast path. If there is
//!   neither, it restarts with `PreAccept`, or with a no-op if no replica knows the command.
//! - **Execution (§4.3.2).** A command waits until all its transitive dependencies are committed.
//!   Dependencies execute first. Commands in a cycle execute in instance order.
//!
//! **Which EPaxos this is.** It is the basic protocol of §4.3, with these changes:
//!
//! 1. A replica keeps two ballots for an instance: the one that it has promised, and the one in
//!    which it voted. The 2013 paper, its specification and its implementation keep only one, so an
//!    old vote can pass for a new one. Sutra showed this for the specification and the
//!    implementation in 2019. It is the bug `one-ballot`.
//! 2. Only replies that add nothing count for the fast path, and a replica remembers whether it
//!    added anything. Figure 3 trusts any f equal replies from replicas other than the leader. If
//!    `PreAccept` goes to all three replicas, one reply is then enough, though the leader may have
//!    committed with the other (`any-pre-accept`).
//! 3. There are no sequence numbers, as Moraru advises (efficient/epaxos#16). A client therefore
//!    gets its reply when its command is executed, not when it is committed.
//! 4. A no-op interferes with every command, as in EPaxos* (Ryabinin et al. 2025). Until it is
//!    committed, a later ballot may bring back the command that it replaced.
//!
//! The search finds `one-ballot` in 16 steps with two recoveries. Sutra's trace has 24 steps with
//! four. In that trace a replica sends `Prepare` to itself in a step of its own, and the old vote
//! comes from a recovery, not from the slow path. The old vote also overtakes the new one, though a
//! tie is enough. Random faults seldom bring all that together, so `storm-busy` has many commands
//! and bad links.
//!
//! Not modelled:
//! - The smaller fast quorum of §4.4, which matters from five replicas on. It needs a longer
//!   recovery, which Ryabinin et al. correct and replace.
//! - Rejections: a replica whose ballot is too low gets no reply, and tries a higher one.
//! - Reconfiguration (§4.7): a replica restarts with its log and its old identity.
//! - Proactive catch-up: a replica that missed an instance learns of it through a later one.
//!
//! Sources: I. Moraru, D. G. Andersen, M. Kaminsky, *There Is More Consensus in Egalitarian
//! Parliaments*, SOSP 2013. P. Sutra, *On the correctness of Egalitarian Paxos*, arXiv:1906.10917,
//! 2019, with the trace in `otrack/on-epaxos-correctness`. F. Ryabinin, A. Gotsman, P. Sutra,
//! *Making Democracy Work: Fixing and Simplifying Egalitarian Paxos*, OPODIS 2025.

mod bugs;
mod commit;
mod execution;
mod invariants;
mod recovery;
mod scenarios;
mod state;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use splitbrain::play::StateView;
use splitbrain::{NodeId, Outbox, Protocol, Units, data};
use splitbrain_models::parts::ballot::Ballot;
use splitbrain_models::parts::machine::{Applied, Total};

pub use bugs::Bug;
pub use scenarios::EPaxosModel;
pub use state::{
    Command, Event, Instance, Message, Open, Path, Proposal, Record, Recover, Replica, Round,
    Stage, Vote,
};

/// A group of 2f + 1 replicas.
#[data(Saved)]
pub struct EPaxos {
    /// The number of replicas that may fail at the same time.
    pub f: usize,
    /// The deliberate bug, if any.
    pub bug: Option<Bug>,
}

type Out = Outbox<EPaxos>;

impl Protocol for EPaxos {
    type State = Replica;
    type Message = Message;
    type Timer = Recover;
    type Input = Command;
    type Event = Event;

    fn start(&self, _: &mut Out) -> Replica {
        Replica { log: BTreeMap::new(), applied: Applied::new(Total(0)) }
    }

    fn on_input(&self, replica: &mut Replica, command: Command, out: &mut Out) {
        if self.bug == Some(Bug::LocalReads) && matches!(command, Command::Query(_)) {
            out.mark(Bug::LocalReads.name());
            return out.emit(Event::Replied(command, replica.applied.machine.0));
        }
        let leader = out.me();
        let used = replica.log.keys().filter(|instance| instance.leader == leader).count();
        let instance = Instance { leader, number: used as u32 + 1 };
        replica.track(instance, out);
        replica.open(instance).promised = Ballot { round: 0, proposer: leader };
        replica.begin_pre_accept(instance, command, out);
    }

    fn on_message(&self, replica: &mut Replica, from: NodeId, message: Message, out: &mut Out) {
        if replica.is_stale(&message) {
            return;
        }
        let instance = message.instance();
        replica.track(instance, out);
        match (&replica.log[&instance], message) {
            (Record::Open(_), Message::PreAccept { ballot, proposal, .. }) => {
                let deps = replica.pre_accept(instance, ballot, proposal, out).deps;
                out.send(from, Message::PreAcceptOk { instance, ballot, deps });
            }
            (Record::Open(_), Message::Accept { ballot, proposal, .. }) => {
                replica.vote(instance, Vote { ballot, stage: Stage::Accepted, proposal }, out);
                out.send(from, Message::AcceptOk { instance, ballot });
            }
            (Record::Open(_), Message::Commit { proposal, .. }) => {
                self.commit(replica, instance, proposal, Path::Told, out);
            }
            (Record::Open(open), Message::Prepare { ballot, .. }) if ballot > open.promised => {
                let vote = self.promise(replica, instance, ballot, out);
                out.send(from, Message::PrepareOk { instance, ballot, vote });
            }
            // The sender retries with a higher ballot after a timeout.
            (Record::Open(_), Message::Prepare { .. }) => {}

            (Record::Open(_), Message::PreAcceptOk { deps, .. }) => {
                self.on_pre_accept_ok(replica, instance, from, deps, out);
            }
            (Record::Open(_), Message::AcceptOk { .. }) => {
                self.on_accept_ok(replica, instance, from, out);
            }
            (Record::Open(_), Message::PrepareOk { vote, .. }) => {
                self.on_prepare_ok(replica, instance, from, vote, out);
            }

            // Only `Prepare` is not stale here.
            (Record::Committed(proposal) | Record::Executed(proposal), _) => {
                out.send(from, Message::Commit { instance, proposal: proposal.clone() });
            }
        }
    }

    fn on_timeout(&self, replica: &mut Replica, Recover(instance): Recover, out: &mut Out) {
        self.begin_prepare(replica, instance, out);
    }

    /// A leader that works on a command does not take it again. Another replica does, and the
    /// command is then executed in the first of its instances.
    fn accepts(&self, me: NodeId, replica: &Replica, command: &Command) -> bool {
        let own = replica.pending().filter(|(instance, _)| instance.leader == me);
        own.filter_map(|(_, record)| record.proposal()).all(|own| own.command != Some(*command))
    }

    /// A stale message stays stale, as long as votes survive a crash.
    fn ignores(&self, _: NodeId, replica: &Replica, _: NodeId, message: &Message) -> bool {
        self.bug != Some(Bug::PreAcceptForgotten) && replica.is_stale(message)
    }

    fn visualize(&self, replica: &Replica, view: &mut StateView) {
        view.legend("n1.2 is the second instance that n1 leads");
        view.field("total", replica.applied.machine.0);
        let instances = |has_status: fn(&Record) -> bool| {
            let log = replica.log.iter().filter(|(_, record)| has_status(record));
            Vec::from_iter(log.map(|(instance, _)| instance))
        };
        view.field("open", instances(|record| matches!(record, Record::Open(_))));
        view.field("committed", instances(|record| matches!(record, Record::Committed(_))));
        view.field("executed", instances(|record| matches!(record, Record::Executed(_))));
    }

    /// Promises, votes, outcomes and the counter survive. Collected replies do not.
    fn restart(&self, crashed: &Replica, out: &mut Out) -> Replica {
        let mut replica = crashed.clone();
        for (instance, record) in &mut replica.log {
            let Record::Open(open) = record else { continue };
            open.round = None;
            if self.bug == Some(Bug::PreAcceptForgotten)
                && instance.leader != out.me()
                && open.vote.take_if(|vote| vote.stage != Stage::Accepted).is_some()
            {
                out.mark(Bug::PreAcceptForgotten.name());
            }
            set_recovery_timer(*instance, out);
        }
        replica
    }
}

impl Replica {
    /// Returns the instances that the replica has not executed.
    pub fn pending(&self) -> impl Iterator<Item = (Instance, &Record)> {
        let pending = self.log.iter().filter(|(_, record)| !record.is_executed());
        pending.map(|(instance, record)| (*instance, record))
    }

    /// Returns whether `message` has a lower ballot, is a duplicate, or answers a finished round.
    fn is_stale(&self, message: &Message) -> bool {
        let open = match self.log.get(&message.instance()) {
            None => return false,
            Some(Record::Open(open)) => open,
            Some(Record::Committed(_) | Record::Executed(_)) => {
                return !matches!(message, Message::Prepare { .. });
            }
        };
        let voted = open.vote.as_ref().map(|vote| (vote.ballot, vote.stage));
        let (ballot, is_done) = match message {
            Message::Commit { .. } | Message::Prepare { .. } => return false,
            Message::PreAccept { ballot, .. } => {
                (ballot, voted.is_some_and(|vote| vote.0 == *ballot))
            }
            Message::Accept { ballot, .. } => (ballot, voted == Some((*ballot, Stage::Accepted))),
            Message::PrepareOk { ballot, .. } => {
                (ballot, !matches!(open.round, Some(Round::Preparing(_))))
            }
            Message::PreAcceptOk { ballot, .. } => {
                (ballot, matches!(open.round, None | Some(Round::Accepting(_))))
            }
            Message::AcceptOk { ballot, .. } => (ballot, open.round.is_none()),
        };
        *ballot < open.promised || *ballot == open.promised && is_done
    }

    /// Records `instance` and all earlier instances of its leader, and starts a timer for each.
    fn track(&mut self, instance: Instance, out: &mut Out) {
        for number in (1..=instance.number).rev() {
            let earlier = Instance { number, ..instance };
            let Entry::Vacant(entry) = self.log.entry(earlier) else { break };
            entry.insert(Record::Open(Open::default()));
            set_recovery_timer(earlier, out);
        }
    }

    fn open(&mut self, instance: Instance) -> &mut Open {
        match self.log.get_mut(&instance) {
            Some(Record::Open(open)) => open,
            _ => unreachable!("{instance} is known, and not committed"),
        }
    }

    /// Promises `ballot` if it is higher, abandoning the replica's own round and resetting the
    /// timer.
    fn raise_ballot(&mut self, instance: Instance, ballot: Ballot, out: &mut Out) {
        let open = self.open(instance);
        if ballot > open.promised {
            open.promised = ballot;
            open.round = None;
            set_recovery_timer(instance, out);
        }
    }

    fn vote(&mut self, instance: Instance, vote: Vote, out: &mut Out) {
        self.raise_ballot(instance, vote.ballot, out);
        self.open(instance).vote = Some(vote);
    }
}

/// The range is wide, so that one recovery usually finishes before the next begins.
fn set_recovery_timer(instance: Instance, out: &mut Out) {
    out.set_timer(Recover(instance), 50.ms()..1_500.ms());
}
