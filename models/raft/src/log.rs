//! The log: entries at indexes 1, 2, …, each with the term of the leader that created it.

use super::members::Configuration;
use super::state::Term;
use super::terms::visit_entries;
use crate::parts::machine::Request;
use crate::parts::segments::Segments;
use splitbrain::{Terms, data};

/// A log index, from 1. Index 0 precedes the first entry.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Index(pub u32);

impl Index {
    /// Returns the next index.
    pub fn next(self) -> Index {
        Index(self.0 + 1)
    }

    /// Returns the previous index, saturating at 0.
    pub fn before(self) -> Index {
        Index(self.0.saturating_sub(1))
    }
}

impl std::fmt::Display for Index {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// One entry of the log.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Entry<C> {
    /// The term of the leader that created the entry.
    pub term: Term,
    /// The entry's content.
    pub payload: Payload<C>,
}

/// The content of an entry.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Payload<C> {
    /// A client's command for the state machine.
    Command(Request<C>),
    /// A no-op, which a new leader commits to learn what is committed (§8).
    Noop,
    /// A new configuration (§6). Boxed, because most entries are commands.
    Members(Box<Configuration>),
}

impl<C: std::fmt::Debug> std::fmt::Display for Payload<C> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Payload::Command(request) => write!(f, "{request}"),
            Payload::Noop => f.write_str("a no-op"),
            Payload::Members(members) => write!(f, "a change to {members}"),
        }
    }
}

impl<C> Payload<C> {
    /// Returns the client's request, if this is a command.
    pub fn request(&self) -> Option<&Request<C>> {
        match self {
            Payload::Command(request) => Some(request),
            Payload::Noop | Payload::Members(_) => None,
        }
    }

    /// Returns the configuration, if this is a configuration entry.
    pub fn members(&self) -> Option<&Configuration> {
        match self {
            Payload::Members(members) => Some(members),
            Payload::Noop | Payload::Command(_) => None,
        }
    }
}

/// The prefix of the log that a snapshot replaces (§7). Without a snapshot it is empty, and ends at
/// index 0 in term 0.
#[data(Default, Saved)]
#[serde(deny_unknown_fields)]
pub struct Base {
    /// The index of the prefix's last entry (`lastIncludedIndex`).
    pub index: Index,
    /// The term of that entry (`lastIncludedTerm`).
    pub term: Term,
    /// The latest configuration in the prefix, if any.
    pub members: Option<Configuration>,
}

/// The log: entries at indexes 1, 2, …, without gaps. Entries up to its base have been discarded.
#[data(Saved)]
pub struct Log<C> {
    base: Base,
    entries: Segments<Entry<C>>,
}

impl<C: Clone> Log<C> {
    /// Creates an empty log.
    pub fn new() -> Log<C> {
        Log { base: Base::default(), entries: Segments::new() }
    }

    /// Returns the description of the discarded prefix.
    pub fn base(&self) -> &Base {
        &self.base
    }

    /// Visits the terms of the base and of all entries.
    pub(super) fn visit_terms(&mut self, terms: &mut Terms<'_>) {
        terms.recorded(&mut self.base.term.0);
        visit_entries(&mut self.entries, terms);
    }

    /// Returns the index of the last entry; 0 in an empty log.
    #[inline]
    pub fn last(&self) -> Index {
        let retained = u32::try_from(self.entries.len()).expect("a log shorter than 2^32 entries");
        Index(self.base.index.0 + retained)
    }

    /// Returns the term of the last entry; 0 in an empty log.
    pub fn last_term(&self) -> Term {
        self.entries.last().map_or(self.base.term, |entry| entry.term)
    }

    /// Returns the term of the entry at `index`, or `None` past the end or before the base. Index 0
    /// has term 0, so all logs agree there.
    #[inline]
    pub fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.base.index {
            Some(self.base.term)
        } else {
            self.at(index).map(|entry| entry.term)
        }
    }

    /// Returns the entry at `index`, if there is one.
    #[inline]
    pub fn at(&self, index: Index) -> Option<&Entry<C>> {
        let offset = index.0.checked_sub(self.base.index.0)? as usize;
        self.entries.get(offset.checked_sub(1)?)
    }

    /// Returns the number of retained entries up to and including `index`.
    #[inline]
    fn retained_up_to(&self, index: Index) -> usize {
        (index.0.saturating_sub(self.base.index.0) as usize).min(self.entries.len())
    }

    /// Returns the retained entries up to and including `index`.
    pub fn up_to(&self, index: Index) -> impl DoubleEndedIterator<Item = &Entry<C>> + Clone {
        self.entries.range(0, self.retained_up_to(index))
    }

    /// Returns the retained entries after `index`.
    pub fn after(&self, index: Index) -> impl DoubleEndedIterator<Item = &Entry<C>> + Clone {
        self.entries.range(self.retained_up_to(index), self.entries.len())
    }

    /// Returns the retained entries after `index`, for sending.
    pub fn suffix(&self, index: Index) -> Segments<Entry<C>> {
        self.entries.skip(self.retained_up_to(index))
    }

    /// Returns how many consecutive entries after `index` have the same terms as those of `sent`.
    pub fn matching_after(&self, index: Index, sent: &Segments<Entry<C>>) -> usize {
        let same_term = |retained: &Entry<C>, sent: &Entry<C>| retained.term == sent.term;
        self.entries.agreeing(self.retained_up_to(index), sent, same_term)
    }

    /// Returns all retained entries.
    pub fn entries(&self) -> &Segments<Entry<C>> {
        &self.entries
    }

    /// Returns the latest configuration up to and including `index`, falling back to the base's.
    pub fn members_at(&self, index: Index) -> Option<&Configuration> {
        let latest = self.up_to(index).rev().find_map(|entry| entry.payload.members());
        latest.or(self.base.members.as_ref())
    }

    /// Returns the latest configuration and its index, if any. For a discarded entry, the index is
    /// the base's.
    pub fn last_change(&self) -> Option<(Index, &Configuration)> {
        let is_config = |entry: &Entry<C>| entry.payload.members().is_some();
        match (0..).zip(self.entries.iter().rev()).find(|(_, entry)| is_config(entry)) {
            Some((from_end, entry)) => {
                let index = Index(self.last().0 - from_end);
                Some((index, entry.payload.members()?))
            }
            None => Some((self.base.index, self.base.members.as_ref()?)),
        }
    }

    /// Returns whether there is a configuration entry after `index`.
    pub fn has_config_after(&self, index: Index) -> bool {
        self.after(index).any(|entry| entry.payload.members().is_some())
    }

    /// Adds an entry at the end.
    pub fn append(&mut self, entry: Entry<C>) {
        self.entries.push(entry);
    }

    /// Removes all entries after `last`.
    pub fn truncate(&mut self, last: Index) {
        let retained = self.retained_up_to(last);
        self.entries.truncate(retained);
    }

    /// Returns the base for a snapshot up to `index`, which must be in the log.
    pub fn base_at(&self, index: Index) -> Base {
        let term = self.term_at(index).expect("an index within the log");
        let latest = self.up_to(index).rev().find_map(|entry| entry.payload.members());
        Base { index, term, members: latest.or(self.base.members.as_ref()).cloned() }
    }

    /// Discards all entries up to `base`. Later entries are kept if the log has the base's last
    /// entry, because it then matches the base; otherwise they are discarded too (Figure 13, steps
    /// 6 and 7).
    pub fn rebase(&mut self, base: Base) {
        let discarded = if self.term_at(base.index) == Some(base.term) {
            self.retained_up_to(base.index)
        } else {
            self.entries.len()
        };
        self.entries = self.entries.skip(discarded);
        self.base = base;
    }
}

impl<C: Clone> Default for Log<C> {
    fn default() -> Self {
        Log::new()
    }
}
