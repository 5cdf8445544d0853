//! Log compaction with snapshots (§7).

use splitbrain::NodeId;

use super::super::log::{Base, Entry, Index};
use super::super::state::{Event, Message, Role, State, Term};
use super::super::{Bug, Out, Raft};
use crate::parts::machine::{Applied, StateMachine};
use crate::parts::segments::Segments;

/// Returns whether the next entry for this follower was discarded.
pub(in super::super) fn needs_snapshot<S: StateMachine>(state: &State<S>, to: NodeId) -> bool {
    let Role::Leader(leader) = &state.role else {
        unreachable!("only leaders track followers");
    };
    leader.followers[to.index()].next <= state.log.base().index
}

/// Sends a follower the snapshot, and all entries after it.
pub(in super::super) fn send_snapshot<S: StateMachine>(
    state: &State<S>,
    to: NodeId,
    out: &mut Out<S>,
) {
    let term = state.term;
    let base = state.log.base().clone();
    let entries = state.log.entries().clone();
    let prev_index = base.index;
    let prev_term = base.term;
    let applied = state.snapshot.clone().expect("discarded entries are in a snapshot");
    out.send(to, Message::InstallSnapshot { term, base, applied });
    if !entries.is_empty() {
        let commit = state.commit;
        out.send(to, Message::Append { term, prev_index, prev_term, entries, commit });
    }
}

/// The term and index that precede a leader's entries, and the entries.
type EntryBatch<C> = ((Term, Index), Segments<Entry<C>>);

impl<S: StateMachine> Raft<S> {
    /// Removes the entries that this server's snapshot covers from what a leader sent. They are
    /// committed, so every later leader's log agrees with them.
    pub(in super::super) fn skip_compacted(
        &self,
        state: &mut State<S>,
        prev: (Term, Index),
        entries: Segments<Entry<S::Operation>>,
        out: &mut Out<S>,
    ) -> EntryBatch<S::Operation> {
        let (_, prev_index) = prev;
        let base = (state.log.base().term, state.log.base().index);
        let covered = base.1.0.saturating_sub(prev_index.0) as usize;
        if covered == 0 {
            return (prev, entries);
        }
        if self.bug == Some(Bug::PurgedPrevDeletesAll) && state.log.last() > base.1 {
            out.mark(Bug::PurgedPrevDeletesAll.name());
            state.log.truncate(base.1);
        }
        (base, entries.skip(covered))
    }

    /// Replaces the applied entries with a snapshot once there are enough of them.
    pub(in super::super) fn compact(&self, state: &mut State<S>, out: &mut Out<S>) {
        let Some(threshold) = self.options.compact else { return };
        let mut end = state.commit;
        if end.0 - state.log.base().index.0 < threshold {
            return;
        }
        if self.bug == Some(Bug::SnapshotMislabel) {
            end = end.before();
            if end <= state.log.base().index {
                return;
            }
            out.mark(Bug::SnapshotMislabel.name());
        }
        let base = state.log.base_at(end);
        state.log.rebase(base);
        state.snapshot = Some(state.applied.clone());
        out.emit(Event::Compacted);
    }

    /// Installs the leader's snapshot (Figure 13).
    pub(super) fn install_snapshot(
        &self,
        state: &mut State<S>,
        leader: NodeId,
        base: Base,
        applied: Applied<S>,
        out: &mut Out<S>,
    ) {
        state.role = Role::Follower;
        let end = base.index;
        // A snapshot of entries that are already committed here adds nothing.
        let mut is_new = end > state.commit;
        if self.bug == Some(Bug::SnapshotTruncatesSuffix) && self.has_suffix_after(state, &base) {
            out.mark(Bug::SnapshotTruncatesSuffix.name());
            state.log.truncate(end);
            is_new = true;
        }
        if is_new {
            // Entries after the snapshot stay, if they continue it.
            state.log.rebase(base);
            state.commit = end;
            state.members = self.effective_members(&state.log, end, out.cluster());
            state.snapshot = Some(applied.clone());
            state.applied = applied;
            out.emit(Event::Installed { suffix: state.log.last() > end });
        }
        self.on_leader_contact(state, out);
        out.send(leader, Message::Appended { term: state.term, matched: end });
    }

    /// Returns whether there are entries that continue this snapshot, which is no older than the
    /// server's own.
    fn has_suffix_after(&self, state: &State<S>, base: &Base) -> bool {
        let continues = state.log.term_at(base.index) == Some(base.term);
        continues && state.log.last() > base.index
    }
}
