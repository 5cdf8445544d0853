//! Explicit prepare (Figure 3): a replica takes over an instance that does not get committed.

use std::collections::BTreeMap;

use splitbrain::NodeId;
use splitbrain_models::parts::ballot::Ballot;

use super::{Bug, EPaxos, Instance, Message, Out, Proposal, Replica, Round, Stage, Vote};

impl EPaxos {
    /// Lines 25 and 26.
    pub(super) fn begin_prepare(&self, replica: &mut Replica, instance: Instance, out: &mut Out) {
        let ballot = replica.open(instance).promised.next_for(out.me());
        let own = self.promise(replica, instance, ballot, out);
        replica.open(instance).round = Some(Round::Preparing(BTreeMap::from([(out.me(), own)])));
        out.broadcast(Message::Prepare { instance, ballot });
    }

    /// Lines 38 and 39: the replica promises a higher ballot, and reports its last vote.
    pub(super) fn promise(
        &self,
        replica: &mut Replica,
        instance: Instance,
        ballot: Ballot,
        out: &mut Out,
    ) -> Option<Vote> {
        let open = replica.open(instance);
        let mut vote = open.vote.clone();
        if self.bug == Some(Bug::OneBallot)
            && let Some(vote) = &mut vote
            && vote.stage == Stage::Accepted
            && vote.ballot < open.promised
        {
            out.mark(Bug::OneBallot.name());
            vote.ballot = open.promised;
        }
        replica.raise_ballot(instance, ballot, out);
        vote
    }

    /// Lines 30 to 37. A replica that has committed replies with `Commit`, which covers lines 28
    /// and 29.
    pub(super) fn on_prepare_ok(
        &self,
        replica: &mut Replica,
        instance: Instance,
        from: NodeId,
        vote: Option<Vote>,
        out: &mut Out,
    ) {
        let Some(Round::Preparing(replies)) = &mut replica.open(instance).round else {
            unreachable!("only who has sent Prepare is answered");
        };
        replies.insert(from, vote);
        if replies.len() <= self.f {
            return;
        }
        let votes: Vec<&Vote> = replies.values().flatten().collect();
        let accepted = votes.iter().copied().filter(|vote| vote.stage == Stage::Accepted);
        let forced = accepted.max_by_key(|vote| vote.ballot).or_else(|| {
            // A leader that has promised has not committed on the fast path, and never will.
            let is_leader_absent = !replies.contains_key(&instance.leader);
            is_leader_absent.then(|| self.possible_fast_vote(&votes, out)).flatten()
        });
        let forced = forced.map(|vote| vote.proposal.clone());
        match (forced, votes.iter().find_map(|vote| vote.proposal.command)) {
            (Some(proposal), _) => replica.begin_accept(instance, proposal, out),
            (None, Some(command)) => replica.begin_pre_accept(instance, command, out),
            (None, None) => replica.begin_accept(instance, Proposal::default(), out),
        }
    }

    /// Line 32. A fast quorum lacks one replica, so f of f + 1 have its vote. With the leader those
    /// f are a majority that had nothing to add, so the vote is safe even if it was not committed.
    fn possible_fast_vote<'a>(&self, votes: &[&'a Vote], out: &mut Out) -> Option<&'a Vote> {
        let is_candidate = |vote: &&Vote| match self.bug {
            Some(Bug::AnyPreAccept) => vote.ballot.round == 0,
            _ => vote.stage == Stage::Unchanged,
        };
        let is_shared =
            |vote: &&Vote| votes.iter().filter(|other| *other == vote).count() >= self.f;
        let vote = votes.iter().copied().filter(is_candidate).find(is_shared)?;
        if vote.stage != Stage::Unchanged {
            out.mark(Bug::AnyPreAccept.name());
        }
        Some(vote)
    }
}
