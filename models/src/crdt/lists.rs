//! The strong list specification, which is independent of the sequence algorithm.
//!
//! It refers only to what is shown and which updates were seen, not to stamps or merging:
//!
//! 1. A replica shows the characters that it has seen inserted and not erased.
//! 2. A character appears at the position where it was inserted, at the time of insertion.
//! 3. Everything that any replica ever shows is consistent with one total order of characters.
//!
//! It does not prescribe *which* order: two characters inserted concurrently at one position may
//! appear in either. So two words written there concurrently may interleave.
//!
//! Source: H. Attiya, S. Burckhardt, A. Gotsman, A. Morrison, H. Yang, M. Zawirski, *Specification
//! and Complexity of Collaborative Text Editing* (PODC 2016), as quoted by M. Kleppmann, V. Gomes,
//! D. Mulligan, A. Beresford, *Interleaving Anomalies in Collaborative Text Editors* (PaPoC 2019).

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::invariants::{InvariantResult, ListOrder};
use splitbrain::{Invariant, NodeId, Observed, data, violated};

use super::{Replication, State};
use crate::parts::crdt::{Change, Reading};
use crate::parts::dots::{Dot, ReplicaId};

/// The monitor's record of the lists shown. Clients insert each character only once, so it
/// identifies itself.
#[data]
#[derive(Default)]
struct Lists {
    /// The list that each replica last showed.
    shown: BTreeMap<NodeId, Vec<char>>,
    /// The character that each erasure removed.
    erased: BTreeMap<Dot, char>,
    /// The order of characters observed so far.
    order: ListOrder<char>,
}

/// Sequences satisfy the strong list specification.
pub(super) fn strong_list() -> Invariant<Replication> {
    Invariant::history(
        "strong-list",
        "A sequence shows the characters that were inserted and not erased, each new one where it \
         was inserted, and everything that replicas ever show is consistent with one total order.",
        Lists::default(),
        |lists, observed| match observed {
            Observed::Input { node, input, state, .. } => lists.update(*node, **input, state),
            Observed::Event { node, state, .. } | Observed::Restart { node, state, .. } => {
                lists.check_list(*node, state)
            }
            // A crashed replica shows nothing.
            Observed::Crash { .. } => Ok(()),
        },
    )
}

impl Lists {
    /// Records an update at a replica, and checks the resulting list.
    fn update(&mut self, node: NodeId, change: Change, state: &State) -> InvariantResult {
        if let Change::Erase(index) = change {
            let me = ReplicaId::with_incarnation(node, state.life);
            let mut own_updates = state.copy.past.updates().filter(|(dot, _)| dot.by == me);
            let ch = self.shown.get(&node).and_then(|shown| shown.get(usize::from(index)));
            if let (Some((dot, _)), Some(ch)) = (own_updates.next_back(), ch) {
                self.erased.insert(*dot, *ch);
            }
        }
        self.check_list(node, state)?;
        match change {
            Change::Insert(index, ch) if self.shown[&node].get(usize::from(index)) != Some(&ch) => {
                let shown = state.copy.value.value();
                violated(format!("{ch:?} was inserted at {index} of {node}, which shows {shown}"))
            }
            _ => Ok(()),
        }
    }

    /// Checks the list that a replica shows.
    fn check_list(&mut self, node: NodeId, state: &State) -> InvariantResult {
        let Reading::Text(text) = state.copy.value.value() else {
            unreachable!("this invariant is only for sequences")
        };
        let shown: Vec<char> = text.chars().collect();
        let seen = || state.copy.past.updates();
        let erased: BTreeSet<char> =
            seen().filter_map(|(dot, _)| self.erased.get(dot).copied()).collect();
        let inserted = seen().filter_map(|(_, update)| match update.change {
            Change::Insert(_, ch) => Some(ch),
            _ => None,
        });
        let expected: BTreeSet<char> = inserted.filter(|ch| !erased.contains(ch)).collect();
        if expected != shown.iter().copied().collect() {
            let expected: String = expected.into_iter().collect();
            return violated(format!(
                "{node} shows {text:?}, and there are the letters {expected:?}"
            ));
        }
        self.order.show(&shown)?;
        self.shown.insert(node, shown);
        Ok(())
    }
}
