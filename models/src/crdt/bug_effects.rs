//! The bugs' effect on values. Each function behaves like the correct type except for one bug.

use splitbrain::Outbox;

use super::{Bug, Replication, State};
use crate::parts::crdt::{AnyCrdt, Change, GCounter, LwwRegister, PnCounter};
use crate::parts::dots::{Dot, ReplicaId};

impl Replication {
    /// Applies an update to the value, and returns its delta.
    pub(super) fn update(
        &self,
        value: &mut AnyCrdt,
        change: Change,
        out: &mut Outbox<Self>,
    ) -> AnyCrdt {
        let delta = match (self.bug, &mut *value, change) {
            (Some(Bug::ClockBehind), AnyCrdt::LwwRegister(register), Change::Write(new)) => {
                AnyCrdt::LwwRegister(register.write_at(register.next_time() / 2, new))
            }
            (Some(Bug::NoTags), AnyCrdt::OrSet(set), Change::Add(element)) => {
                let tag = Dot { by: ReplicaId::new(0), number: u32::from(element) };
                set.kernel.context.insert(tag);
                set.kernel.entries.insert(tag, element);
                AnyCrdt::OrSet(set.clone())
            }
            (Some(Bug::RemoveUnobserved), AnyCrdt::OrSet(set), Change::Remove(element)) => {
                let _ = set.remove(&element);
                let me = set.kernel.me;
                for other in out.peers().map(ReplicaId::from).filter(|other| *other != me) {
                    let unseen = set.kernel.context.next(other);
                    set.kernel.context.insert(unseen);
                }
                AnyCrdt::OrSet(set.clone())
            }
            (Some(Bug::EraseOrphans), AnyCrdt::Sequence(text), Change::Erase(index)) => {
                let delta = text.remove(usize::from(index));
                let removed = &text.removed;
                text.inserted.retain(|ch| !removed.contains(&ch.stamp));
                AnyCrdt::Sequence(delta)
            }
            _ => return value.apply(change),
        };
        self.bug.into_iter().for_each(|bug| out.mark(bug.name()));
        delta
    }

    /// Merges a peer's state.
    pub(super) fn merge(&self, mine: &mut AnyCrdt, theirs: &AnyCrdt, out: &mut Outbox<Self>) {
        if let Some(bug) = merge(self.bug, mine, theirs) {
            out.mark(bug.name());
        }
    }

    /// Discards tombstones.
    pub(super) fn collect_tombstones(&self, value: &mut AnyCrdt, out: &mut Outbox<Self>) {
        let before = value.clone();
        match value {
            AnyCrdt::OrSet(set) => {
                let me = set.kernel.me;
                let remote_dots = set.kernel.removed().into_iter().filter(|dot| dot.by != me);
                remote_dots.for_each(|dot| set.kernel.context.remove(dot));
            }
            AnyCrdt::LwwMap(map) => map.written.retain(|_, (_, value)| value.is_some()),
            _ => {}
        }
        if *value != before {
            out.mark(Bug::EarlyCollection.name());
        }
    }

    /// Discards all deltas, as if every peer had acknowledged them.
    pub(super) fn forget_deltas(&self, state: &mut State, out: &mut Outbox<Self>) {
        out.mark(Bug::DeltaResetOnMerge.name());
        let peers: Vec<_> = out.peers().collect();
        let end = state.deltas.end();
        peers.iter().for_each(|peer| state.deltas.acknowledge(*peer, end, &peers));
    }
}

/// Merges with `bug` applied. Returns whether the bug affected the merge.
pub(super) fn merge(bug: Option<Bug>, mine: &mut AnyCrdt, theirs: &AnyCrdt) -> Option<Bug> {
    match (bug, &mut *mine, theirs) {
        (Some(Bug::MergeSum), AnyCrdt::GCounter(mine), AnyCrdt::GCounter(theirs)) => {
            add_counts(mine, theirs);
        }
        (Some(Bug::MaxTotal), AnyCrdt::GCounter(mine), AnyCrdt::GCounter(theirs)) => {
            if theirs.value() > mine.value() {
                mine.counts.clone_from(&theirs.counts);
            }
        }
        (Some(Bug::SignedMax), AnyCrdt::PnCounter(mine), AnyCrdt::PnCounter(theirs)) => {
            take_greater_differences(mine, theirs);
        }
        (Some(Bug::LwwTie), AnyCrdt::LwwRegister(mine), AnyCrdt::LwwRegister(theirs)) => {
            take_later(mine, theirs);
        }
        (Some(Bug::DropSibling), AnyCrdt::MvRegister(mine), AnyCrdt::MvRegister(theirs)) => {
            mine.merge(theirs);
            let greatest = mine.kernel.entries.values().max().copied();
            mine.kernel.entries.retain(|_, value| Some(*value) == greatest);
        }
        (Some(Bug::UnionMerge), AnyCrdt::OrSet(mine), AnyCrdt::OrSet(theirs)) => {
            mine.kernel.entries.extend(theirs.kernel.entries.clone());
            mine.kernel.context.merge(&theirs.kernel.context);
        }
        (Some(Bug::EraseOrphans), AnyCrdt::Sequence(mine), AnyCrdt::Sequence(theirs)) => {
            mine.merge(theirs);
            let removed = &mine.removed;
            mine.inserted.retain(|ch| !removed.contains(&ch.stamp));
        }
        (_, mine, theirs) => {
            mine.merge(theirs);
            return None;
        }
    }
    bug
}

fn add_counts(mine: &mut GCounter, theirs: &GCounter) {
    for (&replica, &count) in &theirs.counts {
        *mine.counts.get_or_insert_with(replica, || 0) += count;
    }
}

fn take_greater_differences(mine: &mut PnCounter, theirs: &PnCounter) {
    let count =
        |counter: &GCounter, replica: ReplicaId| counter.counts.get(&replica).copied().unwrap_or(0);
    let difference = |counter: &PnCounter, replica| {
        count(&counter.up, replica) as i64 - count(&counter.down, replica) as i64
    };
    let replicas: Vec<ReplicaId> =
        theirs.up.counts.keys().chain(theirs.down.counts.keys()).copied().collect();
    for replica in replicas {
        if difference(theirs, replica) > difference(mine, replica) {
            mine.up.counts.insert(replica, count(&theirs.up, replica));
            mine.down.counts.insert(replica, count(&theirs.down, replica));
        }
    }
}

fn take_later(mine: &mut LwwRegister<u8>, theirs: &LwwRegister<u8>) {
    let time = |register: &LwwRegister<u8>| register.written.map(|(stamp, _)| stamp.at);
    if time(theirs) > time(mine) {
        mine.written = theirs.written;
    }
}
