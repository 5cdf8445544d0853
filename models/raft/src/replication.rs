//! Replication (§5.3) and commitment (§5.4).

use splitbrain::NodeId;

use super::extensions::{needs_snapshot, send_snapshot};
use super::log::{Entry, Index, Payload};
use super::members::Configuration;
use super::state::{Event, Message, Role, State, Term, Wait};
use super::{Bug, Out, Raft};
use crate::parts::machine::{Request, Seen, StateMachine};
use crate::parts::segments::Segments;

/// Returns the servers that a leader replicates to: old voters, new voters and learners.
fn followers<'a, S: StateMachine>(
    members: &'a Configuration,
    out: &Out<S>,
) -> impl Iterator<Item = NodeId> + use<'a, S> {
    out.peers().filter(|peer| members.include(*peer))
}

/// Sends every follower an AppendEntries without entries (§5.2).
pub(super) fn send_heartbeats<S: StateMachine>(state: &State<S>, out: &mut Out<S>) {
    for peer in followers(&state.members, out) {
        if needs_snapshot(state, peer) {
            send_snapshot(state, peer, out);
            continue;
        }
        let (prev_index, prev_term) = prev_log_for(state, peer);
        let term = state.term;
        let commit = state.commit;
        let entries = Segments::new();
        out.send(peer, Message::Append { term, prev_index, prev_term, entries, commit });
    }
}

/// Sends a follower all entries from its `next` on (§5.3).
pub(super) fn send_entries<S: StateMachine>(state: &State<S>, to: NodeId, out: &mut Out<S>) {
    if needs_snapshot(state, to) {
        return send_snapshot(state, to, out);
    }
    let (prev_index, prev_term) = prev_log_for(state, to);
    let entries = state.log.suffix(prev_index);
    let term = state.term;
    let commit = state.commit;
    out.send(to, Message::Append { term, prev_index, prev_term, entries, commit });
}

/// Returns `prevLogIndex` and `prevLogTerm` for a follower.
#[inline]
fn prev_log_for<S: StateMachine>(state: &State<S>, follower: NodeId) -> (Index, Term) {
    let Role::Leader(leader) = &state.role else {
        unreachable!("only leaders send entries");
    };
    // A follower cannot hold more of the leader's log than there is, whatever it claims.
    let prev_index = leader.followers[follower.index()].next.before().min(state.log.last());
    let prev_term = state.log.term_at(prev_index).expect("an index within the leader's log");
    (prev_index, prev_term)
}

/// Handles a failed consistency check: retries at once from an earlier index (§5.3), unless the
/// rejection is outdated.
pub(super) fn on_rejected<S: StateMachine>(
    state: &mut State<S>,
    from: NodeId,
    hint: Index,
    out: &mut Out<S>,
) {
    let Role::Leader(leader) = &mut state.role else {
        unreachable!("only leaders handle rejections");
    };
    let progress = &mut leader.followers[from.index()];
    let earlier = hint.max(progress.matched).next();
    if earlier < progress.next && state.members.include(from) {
        progress.next = earlier;
        send_entries(state, from, out);
    }
}

impl<S: StateMachine> Raft<S> {
    /// Appends an entry to the leader's log and replicates it.
    pub(super) fn append(
        &self,
        state: &mut State<S>,
        payload: Payload<S::Operation>,
        out: &mut Out<S>,
    ) {
        if let (Role::Leader(leader), Some(_)) = (&mut state.role, payload.members()) {
            self.end_lease(leader);
        }
        self.store(state, Entry { term: state.term, payload }, out);
        self.advance_commit(state, out);
        followers(&state.members, out).for_each(|peer| send_entries(state, peer, out));
        self.complete_change(state, out);
    }

    /// Appends an entry to the log. A configuration takes effect at once (§6).
    fn store(&self, state: &mut State<S>, entry: Entry<S::Operation>, out: &mut Out<S>) {
        let is_config = entry.payload.members().is_some();
        state.log.append(entry);
        if is_config {
            self.change_members(state, out);
        }
        out.emit(Event::Stored { index: state.log.last() });
    }

    /// Handles a leader's entries (Figure 2, *AppendEntries*, steps 2 to 5). `prev` is the term and
    /// index of the preceding entry.
    pub(super) fn on_append(
        &self,
        state: &mut State<S>,
        leader: NodeId,
        prev: (Term, Index),
        entries: Segments<Entry<S::Operation>>,
        commit: Index,
        out: &mut Out<S>,
    ) {
        if self.bug == Some(Bug::StepDownSameTerm) && state.voted_for.take().is_some() {
            out.mark(Bug::StepDownSameTerm.name());
        }
        let (prev, entries) = self.skip_compacted(state, prev, entries, out);
        let (prev_term, prev_index) = prev;
        if !self.has_entry(state, prev_term, prev_index, out) {
            let hint = state.log.last().min(prev_index.before());
            out.send(leader, Message::Rejected { term: state.term, hint });
            return;
        }
        let mut matched = Index(prev_index.0 + entries.len() as u32);
        self.store_entries(state, prev_index, entries, out);

        // Entries after the received ones are not known to match the leader's.
        let mut new_commit = commit.min(matched);
        let last = state.log.last();
        if self.bug == Some(Bug::CommitBeyondMatch) && new_commit < commit.min(last) {
            out.mark(Bug::CommitBeyondMatch.name());
            new_commit = commit.min(last);
        }
        if matched < last && out.triggers(self.bug, Bug::MatchIsLastIndex, Bug::name) {
            matched = last;
        }
        self.commit_up_to(state, new_commit, out);
        out.send(leader, Message::Appended { term: state.term, matched });
    }

    /// Returns whether the log has an entry of that term there (§5.3, the consistency check).
    fn has_entry(&self, state: &State<S>, term: Term, index: Index, out: &mut Out<S>) -> bool {
        let found = state.log.term_at(index) == Some(term);
        if self.bug == Some(Bug::NoPrevCheck) && !found && index <= state.log.last() {
            out.mark(Bug::NoPrevCheck.name());
            return true;
        }
        found
    }

    /// Appends the entries that the log lacks. A conflicting entry is removed with all that follow
    /// it. Other later entries are kept, because the message may be old.
    fn store_entries(
        &self,
        state: &mut State<S>,
        prev_index: Index,
        entries: Segments<Entry<S::Operation>>,
        out: &mut Out<S>,
    ) {
        let matching = state.log.matching_after(prev_index, &entries);
        let last_match = Index(prev_index.0 + matching as u32);
        let mut conflicts = matching < entries.len() && last_match < state.log.last();
        if self.bug == Some(Bug::TruncateOnAnyAppend) && !conflicts && last_match < state.log.last()
        {
            out.mark(Bug::TruncateOnAnyAppend.name());
            conflicts = true;
        }
        if conflicts {
            let changed = state.log.has_config_after(last_match);
            state.log.truncate(last_match);
            if changed {
                self.roll_back_members(state, out);
            }
            out.emit(Event::Truncated { from: last_match.next() });
        }
        for entry in entries.range(matching, entries.len()) {
            self.store(state, entry.clone(), out);
        }
    }

    /// Updates a follower's match index, which may advance the commit index.
    pub(super) fn on_appended(
        &self,
        state: &mut State<S>,
        from: NodeId,
        matched: Index,
        out: &mut Out<S>,
    ) {
        let Role::Leader(leader) = &mut state.role else {
            unreachable!("only leaders track match indexes");
        };
        let progress = &mut leader.followers[from.index()];
        let advanced = matched > progress.matched;
        // Responses may be reordered, so the match index never decreases.
        progress.matched = progress.matched.max(matched);
        progress.next = progress.matched.next();
        let lacks_entries = progress.next <= state.log.last();
        if advanced {
            self.advance_commit(state, out);
            self.complete_change(state, out);
        } else if lacks_entries && progress.asked && state.members.include(from) {
            // This answers a heartbeat: the entries are lost or still in flight.
            progress.asked = false;
            send_entries(state, from, out);
        }
        self.transfer_if_caught_up(state, out);
    }

    /// Commits up to the highest index replicated on a majority, if that entry is of the leader's
    /// own term (§5.4.2).
    fn advance_commit(&self, state: &mut State<S>, out: &mut Out<S>) {
        let Role::Leader(leader) = &state.role else {
            unreachable!("only leaders decide what is committed");
        };
        let me = out.me();
        let last = state.log.last();
        let matched = |node: NodeId| {
            if node == me { last } else { leader.followers[node.index()].matched }
        };
        let matched = self.replicated_index(&state.members, matched, out);
        let mut is_committed = state.log.term_at(matched) == Some(state.term);
        if self.bug == Some(Bug::CommitOldTerm) && !is_committed && matched > state.commit {
            out.mark(Bug::CommitOldTerm.name());
            is_committed = true;
        }
        if is_committed {
            self.commit_up_to(state, matched, out);
        }
    }

    /// Applies the newly committed entries in order. A leader also answers their clients.
    fn commit_up_to(&self, state: &mut State<S>, commit: Index, out: &mut Out<S>) {
        while state.commit < commit {
            state.commit = state.commit.next();
            let entry = state.log.at(state.commit).expect("a committed entry").clone();
            let answer = entry.payload.request().and_then(|request| {
                let output = self.apply(state, request, out)?;
                Some((request.client, request.serial, output))
            });
            out.emit(Event::Applied { index: state.commit, entry });
            if let Some((client, serial, output)) = answer.filter(|_| state.leads()) {
                out.emit(Event::Replied { client, serial, output });
            }
        }
        self.apply_members(state, out);
        self.answer_reads(state, Wait::Commitment, out);
        self.compact(state, out);
    }

    /// Applies a command once, however often it is in the log (dissertation §6.3). Returns the
    /// response, unless the client has moved on to a later command.
    fn apply(
        &self,
        state: &mut State<S>,
        request: &Request<S::Operation>,
        out: &mut Out<S>,
    ) -> Option<S::Output> {
        match state.applied.seen(request.client, request.serial) {
            Seen::New => Some(state.applied.apply(request)),
            Seen::Again(_) | Seen::Old if self.bug == Some(Bug::DuplicateApply) => {
                out.mark(Bug::DuplicateApply.name());
                Some(state.applied.apply(request))
            }
            Seen::Again(output) => Some(output),
            Seen::Old => None,
        }
    }
}
