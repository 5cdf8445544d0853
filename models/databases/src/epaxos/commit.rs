//! The commit protocol (Figure 2): the fast path, and the slow one.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::NodeId;
use splitbrain_models::parts::ballot::Ballot;
use splitbrain_models::parts::version_vector::VersionVector;

use super::{Bug, Command, EPaxos, Event, Instance, Message, Out, Path, Proposal, Record};
use super::{Recover, Replica, Round, Stage, Vote};

impl Replica {
    /// Phase 1, in the ballot that the replica has promised itself.
    pub(super) fn begin_pre_accept(&mut self, instance: Instance, command: Command, out: &mut Out) {
        let ballot = self.open(instance).promised;
        let proposal = Proposal { command: Some(command), deps: VersionVector::new() };
        let proposal = self.pre_accept(instance, ballot, proposal, out);
        self.open(instance).round = Some(Round::PreAccepting(BTreeMap::new()));
        out.broadcast(Message::PreAccept { instance, ballot, proposal });
    }

    /// Adds the interfering commands that the replica knows of to a proposal, and votes for the
    /// result.
    pub(super) fn pre_accept(
        &mut self,
        instance: Instance,
        ballot: Ballot,
        mut proposal: Proposal,
        out: &mut Out,
    ) -> Proposal {
        let interferes = |other: &Proposal| match (proposal.command, other.command) {
            (Some(ours), Some(other)) => ours.interferes(other),
            (None, _) | (_, None) => true,
        };
        let known: VersionVector = (self.log.iter())
            .filter(|(other, record)| {
                **other != instance && record.proposal().is_some_and(interferes)
            })
            .map(|(other, _)| (other.leader, other.number))
            .collect();
        let stage = if ballot.round == 0 && proposal.deps.includes(&known) {
            Stage::Unchanged
        } else {
            Stage::PreAccepted
        };
        proposal.deps.merge(&known);
        self.vote(instance, Vote { ballot, stage, proposal: proposal.clone() }, out);
        proposal
    }

    /// Phase 2, in the ballot that the replica has promised itself.
    pub(super) fn begin_accept(&mut self, instance: Instance, proposal: Proposal, out: &mut Out) {
        let open = self.open(instance);
        let ballot = open.promised;
        open.vote = Some(Vote { ballot, stage: Stage::Accepted, proposal: proposal.clone() });
        open.round = Some(Round::Accepting(BTreeSet::new()));
        out.broadcast(Message::Accept { instance, ballot, proposal });
    }
}

impl EPaxos {
    /// Handles a `PreAcceptOk`. While all replies are unchanged, the leader waits for a fast
    /// quorum. If that does not arrive, it times out and recovers its own instance.
    pub(super) fn on_pre_accept_ok(
        &self,
        replica: &mut Replica,
        instance: Instance,
        from: NodeId,
        deps: VersionVector,
        out: &mut Out,
    ) {
        let open = replica.open(instance);
        let (Some(Round::PreAccepting(replies)), Some(own)) = (&mut open.round, &open.vote) else {
            unreachable!("only who has sent PreAccept is answered");
        };
        replies.insert(from, deps);
        let mut proposal = own.proposal.clone();
        if own.ballot.round == 0 && replies.values().all(|deps| *deps == proposal.deps) {
            if replies.len() + 1 == 2 * self.f {
                self.commit(replica, instance, proposal, Path::Fast, out);
            }
        } else if replies.len() >= self.f {
            replies.values().for_each(|deps| proposal.deps.merge(deps));
            replica.begin_accept(instance, proposal, out);
        }
    }

    /// The end of phase 2.
    pub(super) fn on_accept_ok(
        &self,
        replica: &mut Replica,
        instance: Instance,
        from: NodeId,
        out: &mut Out,
    ) {
        let open = replica.open(instance);
        let (Some(Round::Accepting(accepted)), Some(own)) = (&mut open.round, &open.vote) else {
            unreachable!("only who has sent Accept is answered");
        };
        accepted.insert(from);
        if accepted.len() == self.f {
            let path = if own.ballot.round == 0 { Path::Slow } else { Path::Recovery };
            let proposal = own.proposal.clone();
            self.commit(replica, instance, proposal, path, out);
        }
    }

    /// Records the outcome and executes the commands that waited for it. The replica that decided
    /// broadcasts it.
    pub(super) fn commit(
        &self,
        replica: &mut Replica,
        instance: Instance,
        proposal: Proposal,
        path: Path,
        out: &mut Out,
    ) {
        for (leader, number) in proposal.deps.iter() {
            let dependency = Instance { leader, number };
            if self.bug == Some(Bug::WaitsForUnseen) && !replica.log.contains_key(&dependency) {
                out.mark(Bug::WaitsForUnseen.name());
                continue;
            }
            replica.track(dependency, out);
        }
        if path != Path::Told {
            out.broadcast(Message::Commit { instance, proposal: proposal.clone() });
        }
        out.cancel_timer(Recover(instance));
        out.emit(Event::Committed(instance, proposal.clone(), path));
        replica.log.insert(instance, Record::Committed(proposal));
        self.execute(replica, instance, out);
    }
}
