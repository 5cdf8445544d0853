//! Membership changes: when one may begin, when it is complete, and which configuration is in
//! effect.

use splitbrain::{NodeId, data};

use super::super::log::{Index, Log, Payload};
use super::super::members::{Configuration, sorted};
use super::super::state::{Event, Message, Role, State};
use super::super::{Bug, Out, Raft};
use crate::parts::machine::{Request, StateMachine};

/// An operator's request. It states the desired result, so it is idempotent.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Change {
    /// Adds a learner, which receives the log to catch up but does not vote (dissertation §4.2.1).
    Learner(NodeId),
    /// Adds a voter: a learner that has caught up, or a new server (AddServer, §4.1).
    Voter(NodeId),
    /// Removes a server (RemoveServer, §4.1).
    Remove(NodeId),
    /// Replaces the set of voters by joint consensus (§6).
    Joint(Vec<NodeId>),
}

impl Configuration {
    /// Returns the next configuration for `change`, or `None` if the change is already done or
    /// would leave no voter.
    pub fn after(&self, change: &Change) -> Option<Configuration> {
        let mut members = self.clone();
        match change {
            Change::Learner(server) if self.include(*server) => {}
            Change::Learner(server) => {
                members.learners = sorted(self.learners.iter().chain([server]).copied());
            }
            Change::Voter(server) => {
                members.learners.retain(|learner| learner != server);
                members.voters = sorted(self.voters.iter().chain([server]).copied());
            }
            Change::Remove(server) => {
                members.learners.retain(|learner| learner != server);
                members.voters.retain(|voter| voter != server);
            }
            Change::Joint(next) if *next == self.voters => {}
            Change::Joint(next) => {
                members.learners.retain(|learner| !next.contains(learner));
                members.next = Some(next.clone());
            }
        }
        let non_empty = |voters: &Vec<NodeId>| !voters.is_empty();
        let is_valid = non_empty(&members.voters) && members.next.as_ref().is_none_or(non_empty);
        (is_valid && members != *self).then_some(members)
    }

    /// Returns C_new, if this is C_old,new.
    pub fn next_alone(&self) -> Option<Configuration> {
        let voters = self.next.clone()?;
        Some(Configuration { voters, next: None, learners: self.learners.clone() })
    }
}

impl<S: StateMachine> Raft<S> {
    /// Returns the initial configuration.
    pub(in super::super) fn initial_members(&self, servers: usize) -> Configuration {
        let members = self.options.members.map_or(servers, usize::from);
        Configuration::of((0..members).map(NodeId::at))
    }

    /// Returns the configuration in effect: the latest in the log, committed or not (§6).
    pub(in super::super) fn effective_members(
        &self,
        log: &Log<S::Operation>,
        commit: Index,
        servers: usize,
    ) -> Configuration {
        let end = if self.bug == Some(Bug::ConfigOnCommitOnly) { commit } else { log.last() };
        log.members_at(end).cloned().unwrap_or_else(|| self.initial_members(servers))
    }

    /// Adopts the configuration that was just appended.
    pub(in super::super) fn change_members(&self, state: &mut State<S>, out: &mut Out<S>) {
        if out.triggers(self.bug, Bug::ConfigOnCommitOnly, Bug::name) {
            return;
        }
        state.members = self.effective_members(&state.log, state.commit, out.cluster());
    }

    /// Adopts the last committed configuration, if that bug is enabled. A server may be slow to
    /// apply it, but a leader does so before it begins the next change.
    pub(in super::super) fn apply_members(&self, state: &mut State<S>, out: &mut Out<S>) {
        if self.bug != Some(Bug::ConfigOnCommitOnly) {
            return;
        }
        let members = self.effective_members(&state.log, state.commit, out.cluster());
        if members != state.members && (state.leads() || out.choose(2) == 0) {
            state.members = members;
        }
    }

    /// Restores the previous configuration after a configuration entry is truncated.
    pub(in super::super) fn roll_back_members(&self, state: &mut State<S>, out: &mut Out<S>) {
        out.emit(Event::RolledBack);
        if self.bug == Some(Bug::ConfigOnCommitOnly) {
            return;
        }
        let members = self.effective_members(&state.log, state.commit, out.cluster());
        if self.bug == Some(Bug::ConfigNotRolledBack) && members != state.members {
            out.mark(Bug::ConfigNotRolledBack.name());
            return;
        }
        state.members = members;
    }

    /// Returns whether a leader may begin a change now.
    ///
    /// The previous change must be committed, because two single-server changes add up to a
    /// two-server change (§6, dissertation §4.1). Joint consensus must be over too, because its
    /// result is already fixed. A single-server change must also wait until an entry of the
    /// leader's own term is committed: otherwise the leaders of two terms may each change the same
    /// configuration, and the majorities of the results need not intersect (Ongaro, *Safety of Raft
    /// single-server membership changes*). Joint consensus needs no such barrier, because it always
    /// requires a majority of the old configuration.
    ///
    /// A learner must have all committed entries before it is promoted (dissertation §4.2.1).
    pub(in super::super) fn can_begin_change(&self, state: &State<S>, change: &Change) -> bool {
        let Role::Leader(leader) = &state.role else { return false };
        let is_committed = state.log.last_change().is_none_or(|(index, _)| index <= state.commit);
        let is_idle = is_committed && !state.members.is_joint();
        let is_ready = match change {
            Change::Voter(server) if state.members.learners.contains(server) => {
                leader.followers[server.index()].matched >= state.commit
            }
            Change::Learner(_) | Change::Voter(_) | Change::Remove(_) | Change::Joint(_) => true,
        };
        let is_safe = matches!(change, Change::Joint(_))
            || has_committed_in_term(state)
            || self.bug == Some(Bug::SingleServerNoBarrier);
        is_idle && is_ready && is_safe
    }

    /// Appends the requested configuration to the leader's log, where it takes effect at once.
    pub(in super::super) fn begin_change(
        &self,
        state: &mut State<S>,
        request: Request<Change>,
        out: &mut Out<S>,
    ) {
        let change = request.command;
        out.emit(Event::ChangeTaken { client: request.client, serial: request.serial });
        let Some(mut members) = state.members.after(&change) else { return };
        if !members.is_joint() && !has_committed_in_term(state) {
            out.mark(Bug::SingleServerNoBarrier.name());
        }
        if self.bug == Some(Bug::MultiServerChange)
            && let Some(next) = members.next_alone()
        {
            out.mark(Bug::MultiServerChange.name());
            members = next;
        }
        self.append(state, Payload::Members(Box::new(members)), out);
    }

    /// Completes a committed change: the leader appends C_new after C_old,new, and steps down if it
    /// is no longer a voter (§6, dissertation §4.2.2).
    pub(in super::super) fn complete_change(&self, state: &mut State<S>, out: &mut Out<S>) {
        // Usually there is nothing to complete, so avoid searching for the last change.
        if !state.members.is_joint() && state.members.votes(out.me()) {
            return;
        }
        let Some((index, members)) = state.log.last_change() else { return };
        if !state.leads() || index > state.commit {
            return;
        }
        if let Some(next) = members.next_alone() {
            let is_own_term = state.log.term_at(index) == Some(state.term);
            if !is_own_term && out.triggers(self.bug, Bug::JointNeverLeft, Bug::name) {
                return;
            }
            self.append(state, Payload::Members(Box::new(next)), out);
        } else if !members.votes(out.me()) {
            self.step_down(state, out);
            out.emit(Event::Retired { term: state.term });
        }
    }

    /// Returns whether a server becomes a candidate on an election timeout.
    ///
    /// A server that is not a voter in its latest configuration may still have to: until that
    /// configuration is committed, the old voters may be needed, and it may be the only electable
    /// server because its log is the longest (dissertation §4.2.2). So it remains eligible while it
    /// is a voter in the last configuration that it knows to be committed. It does not count its
    /// own vote then.
    pub(in super::super) fn can_campaign(&self, state: &State<S>, out: &Out<S>) -> bool {
        let votes = |members: &Configuration| members.votes(out.me());
        votes(&state.members)
            || match state.log.members_at(state.commit) {
                Some(committed) => votes(committed),
                None => votes(&self.initial_members(out.cluster())),
            }
    }

    /// Returns whether a leader, or a server that has recently heard from one, disregards a
    /// candidate and its term. The candidate may be a removed server that is unaware of its removal
    /// (§6, dissertation §4.2.3).
    pub(in super::super) fn ignores_candidate(
        &self,
        state: &State<S>,
        message: &Message<S>,
    ) -> bool {
        let is_candidate = matches!(message, Message::RequestVote { .. });
        self.options.loyal && is_candidate && (state.hears_leader || state.leads())
    }

    /// Returns whether these votes elect a leader.
    pub(in super::super) fn wins_election(
        &self,
        members: &Configuration,
        votes: &[NodeId],
        out: &mut Out<S>,
    ) -> bool {
        let elected = members.decided_by(votes);
        let Some(union) = self.union(members) else { return elected };
        let buggy = union.decided_by(votes);
        if buggy != elected {
            out.mark(Bug::JointUnionMajority.name());
        }
        buggy
    }

    /// Returns the highest index replicated on a quorum. A leader that is not a voter does not
    /// count itself (§6, dissertation §4.2.2).
    pub(in super::super) fn replicated_index(
        &self,
        members: &Configuration,
        matched: impl Fn(NodeId) -> Index + Copy,
        out: &mut Out<S>,
    ) -> Index {
        let correct = members.quorum_index(matched);
        let (bug, buggy) = match self.bug {
            Some(bug @ Bug::NonvotingLeaderSelfCount) if !members.votes(out.me()) => {
                // The leader replaces the voter with the lowest match index.
                let last = members.voters.iter().copied().min_by_key(|&voter| matched(voter));
                let own = matched(out.me());
                let counted = |node| if Some(node) == last { own } else { matched(node) };
                (bug, members.quorum_index(counted))
            }
            Some(bug) => match self.union(members) {
                Some(union) => (bug, union.quorum_index(matched)),
                None => return correct,
            },
            None => return correct,
        };
        if buggy != correct {
            out.mark(bug.name());
        }
        buggy
    }

    /// Returns the union of a joint configuration's voters, if that bug is enabled.
    fn union(&self, members: &Configuration) -> Option<Configuration> {
        let bug_enabled = self.bug == Some(Bug::JointUnionMajority) && members.is_joint();
        bug_enabled.then(|| Configuration::of(members.electors()))
    }
}

/// Returns whether a leader knows an entry of its own term to be committed.
fn has_committed_in_term<S: StateMachine>(state: &State<S>) -> bool {
    state.log.term_at(state.commit) == Some(state.term)
}
