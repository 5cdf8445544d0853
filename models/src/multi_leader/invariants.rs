//! The invariants and goals of multi-leader replication.

use splitbrain::invariants::{CausalOrder, InvariantResult};
use splitbrain::{Goal, Invariant, NodeId, Observed, RecoveryConfig, data, violated};

use super::{Event, Leader, MultiLeader, Version, is_in, union};
use crate::parts::dots::Dot;

/// Leaders that have seen the same writes have the same values.
pub(super) fn same_writes_same_values() -> Invariant<MultiLeader> {
    Invariant::nodes(
        "same-writes-same-values",
        "Leaders that have seen the same writes have the same values.",
        |_, nodes| {
            for (i, one) in nodes.iter().enumerate() {
                for (j, other) in nodes.iter().enumerate().skip(i + 1) {
                    let (one, other) = (&one.state, &other.state);
                    if one.seen == other.seen && one.values != other.values {
                        return violated(format!(
                            "n{i} and n{j} have both seen {}, and n{i} has {}, and \
                             n{j} {}",
                            one.seen,
                            describe_versions(one),
                            describe_versions(other)
                        ));
                    }
                }
            }
            Ok(())
        },
    )
}

/// Last-writer-wins resolves every conflict. Leaders would also agree if they all kept it.
pub(super) fn one_version() -> Invariant<MultiLeader> {
    Invariant::<MultiLeader>::node(
        "one-version",
        "Under last-writer-wins, a leader keeps at most one version of each key.",
        |_, id, node| match node.state.values.iter().position(|versions| versions.len() > 1) {
            Some(key) => violated(format!(
                "{id} keeps several versions of key {key}: it has {}",
                describe_versions(&node.state)
            )),
            None => Ok(()),
        },
    )
}

/// Every leader eventually sees every write.
pub(super) fn converges() -> Invariant<MultiLeader> {
    Invariant::<MultiLeader>::recovers(
        "converges",
        "Without further faults all leaders eventually have the same values.",
        RecoveryConfig::default(),
        |_, nodes| {
            let live = || nodes.iter().enumerate().filter(|(_, node)| node.up);
            let Some((first, reference)) = live().next() else { return Ok(()) };
            let same = |leader: &Leader| {
                leader.seen == reference.state.seen && leader.values == reference.state.values
            };
            match live().find(|(_, node)| !same(&node.state)) {
                Some((other, node)) => violated(format!(
                    "n{first} has seen {}, and n{other} {}",
                    reference.state.seen, node.state.seen
                )),
                None => Ok(()),
            }
        },
    )
    .despite_loss()
}

/// Formats a leader's versions, such as "n0.1 of time 1, n1.1 of time 1".
fn describe_versions(leader: &Leader) -> String {
    let versions = leader.values.iter().flatten();
    let parts: Vec<String> =
        versions.map(|version| format!("{} of time {}", version.dot, version.time)).collect();
    if parts.is_empty() { "nothing".to_string() } else { parts.join(", ") }
}

/// Returns the writes whose content a leader still has.
fn live(leader: &Leader) -> Vec<Dot> {
    let all: Vec<Dot> = leader.values.iter().flatten().map(|version| version.dot).collect();
    contents(leader, &all)
}

/// Returns the writes whose content is in these versions.
fn contents(leader: &Leader, versions: &[Dot]) -> Vec<Dot> {
    let all = leader.values.iter().flatten();
    let selected: Vec<Version> =
        all.filter(|version| versions.contains(&version.dot)).cloned().collect();
    union(&selected)
}

/// The fate of every write, derived from what users were shown and from loss reports, not from
/// version vectors.
#[data(Default)]
pub struct Accounts {
    /// The versions that each user has opened and not yet saved, sorted by leader and editor.
    shown: Vec<((NodeId, u8), Shown)>,
    /// The writes, sorted, each with what it replaced: the versions that its user saw, and those
    /// parts of their content that it did not keep.
    writes: Vec<(Dot, Shown)>,
    /// The writes that were reported lost, sorted.
    told: Vec<Dot>,
}

/// The state of a key as a user sees it.
#[data(Default)]
pub struct Shown {
    /// The versions.
    pub versions: Vec<Dot>,
    /// The writes whose content is in those versions.
    pub words: Vec<Dot>,
}

impl Accounts {
    /// Records that a user has opened these versions.
    pub fn record_open(&mut self, user: (NodeId, u8), shown: Shown) {
        self.shown.retain(|(other, _)| *other != user);
        let index = self.shown.partition_point(|(other, _)| *other < user);
        self.shown.insert(index, (user, shown));
    }

    /// Records a write that kept some of the content that its user was shown.
    pub fn writes(&mut self, user: (NodeId, u8), dot: Dot, kept: &[Dot]) {
        let index = self.shown.iter().position(|(other, _)| *other == user);
        let mut replaced = index.map(|index| self.shown.remove(index).1).unwrap_or_default();
        replaced.words.retain(|write| !kept.contains(write));
        let index = self.writes.partition_point(|(other, _)| *other < dot);
        self.writes.insert(index, (dot, replaced));
    }

    /// Records that a write was reported lost.
    pub fn record_loss(&mut self, dot: Dot) {
        if let Err(index) = self.told.binary_search(&dot) {
            self.told.insert(index, dot);
        }
    }

    /// Records a leader's crash, which discards its users' drafts.
    fn record_crash(&mut self, leader: NodeId) {
        self.shown.retain(|((node, _), _)| *node != leader);
    }

    /// Checks that the content of every write that this leader has seen is present, was dropped by
    /// a user who saw it, or was reported lost, and that no replaced version is present. Its
    /// content may be, in a version by a user who had not seen the replacement.
    pub fn balance(&self, me: NodeId, leader: &Leader) -> InvariantResult {
        let live = live(leader);
        let versions = || leader.values.iter().flatten().map(|version| version.dot);
        let seen = || self.writes.iter().filter(|(dot, _)| is_in(*dot, &leader.seen));
        for (dot, _) in seen() {
            let replacer = |(_, replaced): &&(Dot, Shown)| replaced.versions.contains(dot);
            if let Some((replacer, _)) =
                seen().find(replacer).filter(|_| versions().any(|version| version == *dot))
            {
                return violated(format!("{me} has {dot} again, which {replacer} has replaced"));
            }
            let discarded = || seen().any(|(_, replaced)| replaced.words.contains(dot));
            let is_reported = || self.told.binary_search(dot).is_ok();
            if live.binary_search(dot).is_err() && !discarded() && !is_reported() {
                return violated(format!(
                    "{dot} is gone from {me}, nobody who was shown it has replaced it, and nobody \
                     was told"
                ));
            }
        }
        Ok(())
    }
}

/// No write is lost silently.
pub(super) fn no_silent_loss() -> Invariant<MultiLeader> {
    Invariant::history(
        "no-silent-loss",
        "A write stays visible wherever it was seen until a user who saw it replaces it or its \
         loss is reported, and a replaced version never reappears.",
        Accounts::default(),
        |accounts, observed| match observed {
            Observed::Event { node, event, state } => match event {
                Event::Opens { editor, shown } => {
                    let words = contents(state, shown);
                    accounts
                        .record_open((*node, *editor), Shown { versions: shown.clone(), words });
                    Ok(())
                }
                Event::Writes { editor, dot, kept } => {
                    accounts.writes((*node, *editor), *dot, kept);
                    accounts.balance(*node, state)
                }
                Event::Sees { .. } => accounts.balance(*node, state),
                Event::Loses(dot) => {
                    accounts.record_loss(*dot);
                    Ok(())
                }
                Event::Misses(_) => Ok(()),
            },
            Observed::Crash { node, .. } => {
                accounts.record_crash(*node);
                Ok(())
            }
            Observed::Input { .. } | Observed::Restart { .. } => Ok(()),
        },
    )
}

/// No effect before its cause.
pub(super) fn causal_order(leaders: usize) -> Invariant<MultiLeader> {
    Invariant::history(
        "causal-order",
        "A leader sees a write only after all writes that the writing leader had seen.",
        CausalOrder::<NodeId, Dot>::among(leaders),
        |order, observed| match observed {
            Observed::Event { node, event: Event::Writes { dot, .. }, .. } => {
                order.send(*node, *dot);
                Ok(())
            }
            Observed::Event { node, event: Event::Sees { dots, .. }, .. } => {
                order.deliver_together(*node, dots)
            }
            _ => Ok(()),
        },
    )
}

/// A write is replicated.
pub(super) fn replicated() -> Goal<MultiLeader> {
    Goal::event("replicated", "A leader sees another leader's write.", |event| {
        matches!(event, Event::Sees { .. })
    })
}

/// A key has conflicting versions.
pub(super) fn conflict() -> Goal<MultiLeader> {
    Goal::node("conflict", "A key has two versions side by side.", |node| {
        node.state.values.iter().any(|versions| versions.len() > 1)
    })
}

/// A user sees a conflict.
pub(super) fn conflict_shown() -> Goal<MultiLeader> {
    Goal::event(
        "conflict-shown",
        "A user is shown two writes that conflict.",
        |event| matches!(event, Event::Opens { shown, .. } if shown.len() > 1),
    )
}

/// A user builds on another's write.
pub(super) fn builds_on_remote_write() -> Goal<MultiLeader> {
    Goal::event("goes-on", "A user builds on a write made at another leader.", |event| {
        matches!(event, Event::Writes { dot, kept, .. }
            if kept.iter().any(|write| write.by != dot.by))
    })
}

/// Last-writer-wins resolves a conflict.
pub(super) fn loss_reported() -> Goal<MultiLeader> {
    Goal::event("loss-told", "A lost write is reported.", |event| matches!(event, Event::Loses(_)))
}

/// A write arrives before its cause.
pub(super) fn cause_missing() -> Goal<MultiLeader> {
    Goal::event("cause-missing", "A write arrives before one that it depends on.", |event| {
        matches!(event, Event::Misses(_))
    })
}

/// Anti-entropy repairs a loss.
pub(super) fn repaired() -> Goal<MultiLeader> {
    Goal::event("repaired", "A leader catches up by anti-entropy.", |event| {
        matches!(event, Event::Sees { repaired: true, .. })
    })
}
