//! One interface for all the CRDTs.

use splitbrain::data;
use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{
    EnableWinsFlag, GCounter, LwwMap, LwwRegister, MvRegister, OrSet, PnCounter, Sequence,
};
use crate::parts::dots::ReplicaId;

/// The kind of a CRDT.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// [`GCounter`].
    GCounter,
    /// [`PnCounter`].
    PnCounter,
    /// [`LwwRegister`].
    LwwRegister,
    /// [`MvRegister`].
    MvRegister,
    /// [`EnableWinsFlag`].
    Flag,
    /// [`OrSet`].
    OrSet,
    /// [`LwwMap`].
    LwwMap,
    /// [`Sequence`].
    Sequence,
}

impl Kind {
    /// All kinds.
    pub const ALL: [Kind; 8] = [
        Kind::GCounter,
        Kind::PnCounter,
        Kind::LwwRegister,
        Kind::MvRegister,
        Kind::Flag,
        Kind::OrSet,
        Kind::LwwMap,
        Kind::Sequence,
    ];

    /// Returns the name that files and scenarios use.
    pub const fn name(self) -> &'static str {
        match self {
            Kind::GCounter => "g-counter",
            Kind::PnCounter => "pn-counter",
            Kind::LwwRegister => "lww-register",
            Kind::MvRegister => "mv-register",
            Kind::Flag => "flag",
            Kind::OrSet => "or-set",
            Kind::LwwMap => "lww-map",
            Kind::Sequence => "sequence",
        }
    }
}

/// An update to any of the types.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// Increments a counter.
    Increment,
    /// Decrements a counter.
    Decrement,
    /// Writes a register.
    Write(u8),
    /// Enables the flag.
    Enable,
    /// Disables the flag.
    Disable,
    /// Adds an element to the set.
    Add(u8),
    /// Removes an element from the set.
    Remove(u8),
    /// Sets a key of the map to a value.
    Put(u8, u8),
    /// Removes a key from the map.
    Delete(u8),
    /// Inserts an element at an index.
    Insert(u8, char),
    /// Erases the element at an index.
    Erase(u8),
}

/// The value that a reader sees.
#[data]
pub enum Reading {
    /// A count.
    Number(i64),
    /// The values of a register, or the elements of a set.
    Values(Vec<u8>),
    /// Whether a flag is enabled.
    Flag(bool),
    /// A map.
    Map(BTreeMap<u8, u8>),
    /// A sequence.
    Text(String),
}

impl fmt::Display for Reading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reading::Number(count) => count.fmt(f),
            Reading::Values(values) => {
                let values: Vec<String> = values.iter().map(u8::to_string).collect();
                write!(f, "{{{}}}", values.join(", "))
            }
            Reading::Flag(true) => f.write_str("enabled"),
            Reading::Flag(false) => f.write_str("disabled"),
            Reading::Map(map) => write!(f, "{map:?}"),
            Reading::Text(text) => write!(f, "{text:?}"),
        }
    }
}

/// A value of any of the types.
///
/// ```
/// use splitbrain_models::parts::crdt::{AnyCrdt, Change, Kind, Reading};
/// use splitbrain_models::parts::dots::ReplicaId;
///
/// let mut alice = AnyCrdt::new(Kind::OrSet, ReplicaId::new(0));
/// let delta = alice.apply(Change::Add(7));
/// let mut bob = AnyCrdt::new(Kind::OrSet, ReplicaId::new(1));
/// bob.merge(&delta);
/// assert_eq!(bob.value(), Reading::Values(vec![7]));
/// assert!(bob.includes(&alice));
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AnyCrdt {
    /// A grow-only counter.
    GCounter(GCounter),
    /// A counter that goes up and down.
    PnCounter(PnCounter),
    /// A last-writer-wins register.
    LwwRegister(LwwRegister<u8>),
    /// A register that keeps concurrent values.
    MvRegister(MvRegister<u8>),
    /// A flag.
    Flag(EnableWinsFlag),
    /// A set.
    OrSet(OrSet<u8>),
    /// A last-writer-wins map.
    LwwMap(LwwMap<u8, u8>),
    /// A sequence.
    Sequence(Sequence<char>),
}

/// Formats as the inner type, because a trace has only one type.
impl fmt::Debug for AnyCrdt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AnyCrdt::GCounter(counter) => counter.fmt(f),
            AnyCrdt::PnCounter(counter) => counter.fmt(f),
            AnyCrdt::LwwRegister(register) => register.fmt(f),
            AnyCrdt::MvRegister(register) => register.fmt(f),
            AnyCrdt::Flag(flag) => flag.fmt(f),
            AnyCrdt::OrSet(set) => set.fmt(f),
            AnyCrdt::LwwMap(map) => map.fmt(f),
            AnyCrdt::Sequence(sequence) => sequence.fmt(f),
        }
    }
}

impl AnyCrdt {
    /// Creates an empty value of `kind` at replica `me`.
    pub fn new(kind: Kind, me: ReplicaId) -> AnyCrdt {
        match kind {
            Kind::GCounter => AnyCrdt::GCounter(GCounter::new(me)),
            Kind::PnCounter => AnyCrdt::PnCounter(PnCounter::new(me)),
            Kind::LwwRegister => AnyCrdt::LwwRegister(LwwRegister::new(me)),
            Kind::MvRegister => AnyCrdt::MvRegister(MvRegister::new(me)),
            Kind::Flag => AnyCrdt::Flag(EnableWinsFlag::new(me)),
            Kind::OrSet => AnyCrdt::OrSet(OrSet::new(me)),
            Kind::LwwMap => AnyCrdt::LwwMap(LwwMap::new(me)),
            Kind::Sequence => AnyCrdt::Sequence(Sequence::new(me)),
        }
    }

    /// Returns a copy of the value for another replica.
    pub fn fork(&self, me: ReplicaId) -> AnyCrdt {
        match self {
            AnyCrdt::GCounter(counter) => AnyCrdt::GCounter(counter.fork(me)),
            AnyCrdt::PnCounter(counter) => AnyCrdt::PnCounter(counter.fork(me)),
            AnyCrdt::LwwRegister(register) => AnyCrdt::LwwRegister(register.fork(me)),
            AnyCrdt::MvRegister(register) => AnyCrdt::MvRegister(register.fork(me)),
            AnyCrdt::Flag(flag) => AnyCrdt::Flag(flag.fork(me)),
            AnyCrdt::OrSet(set) => AnyCrdt::OrSet(set.fork(me)),
            AnyCrdt::LwwMap(map) => AnyCrdt::LwwMap(map.fork(me)),
            AnyCrdt::Sequence(sequence) => AnyCrdt::Sequence(sequence.fork(me)),
        }
    }

    /// Returns the kind of this value.
    pub fn kind(&self) -> Kind {
        match self {
            AnyCrdt::GCounter(_) => Kind::GCounter,
            AnyCrdt::PnCounter(_) => Kind::PnCounter,
            AnyCrdt::LwwRegister(_) => Kind::LwwRegister,
            AnyCrdt::MvRegister(_) => Kind::MvRegister,
            AnyCrdt::Flag(_) => Kind::Flag,
            AnyCrdt::OrSet(_) => Kind::OrSet,
            AnyCrdt::LwwMap(_) => Kind::LwwMap,
            AnyCrdt::Sequence(_) => Kind::Sequence,
        }
    }

    /// Returns whether `change` applies to this type and has an effect. Removing an absent element
    /// does not.
    pub fn admits(&self, change: Change) -> bool {
        match (self, change) {
            (AnyCrdt::GCounter(_), Change::Increment)
            | (AnyCrdt::PnCounter(_), Change::Increment | Change::Decrement)
            | (AnyCrdt::LwwRegister(_) | AnyCrdt::MvRegister(_), Change::Write(_))
            | (AnyCrdt::Flag(_), Change::Enable)
            | (AnyCrdt::OrSet(_), Change::Add(_))
            | (AnyCrdt::LwwMap(_), Change::Put(..)) => true,
            (AnyCrdt::Flag(flag), Change::Disable) => flag.value(),
            (AnyCrdt::OrSet(set), Change::Remove(element)) => set.contains(&element),
            (AnyCrdt::LwwMap(map), Change::Delete(key)) => map.get(&key).is_some(),
            (AnyCrdt::Sequence(text), Change::Insert(index, _)) => usize::from(index) <= text.len(),
            (AnyCrdt::Sequence(text), Change::Erase(index)) => usize::from(index) < text.len(),
            _ => false,
        }
    }

    /// Applies an update and returns its delta.
    ///
    /// # Panics
    /// Panics if `change` is for another type or refers to an absent element.
    pub fn apply(&mut self, change: Change) -> AnyCrdt {
        match (&mut *self, change) {
            (AnyCrdt::GCounter(crdt), Change::Increment) => AnyCrdt::GCounter(crdt.increment(1)),
            (AnyCrdt::PnCounter(crdt), Change::Increment) => AnyCrdt::PnCounter(crdt.increment(1)),
            (AnyCrdt::PnCounter(crdt), Change::Decrement) => AnyCrdt::PnCounter(crdt.decrement(1)),
            (AnyCrdt::LwwRegister(crdt), Change::Write(value)) => {
                AnyCrdt::LwwRegister(crdt.write(value))
            }
            (AnyCrdt::MvRegister(crdt), Change::Write(value)) => {
                AnyCrdt::MvRegister(crdt.write(value))
            }
            (AnyCrdt::Flag(crdt), Change::Enable) => AnyCrdt::Flag(crdt.enable()),
            (AnyCrdt::Flag(crdt), Change::Disable) => AnyCrdt::Flag(crdt.disable()),
            (AnyCrdt::OrSet(crdt), Change::Add(element)) => AnyCrdt::OrSet(crdt.add(element)),
            (AnyCrdt::OrSet(crdt), Change::Remove(element)) => {
                AnyCrdt::OrSet(crdt.remove(&element))
            }
            (AnyCrdt::LwwMap(crdt), Change::Put(key, value)) => {
                AnyCrdt::LwwMap(crdt.insert(key, value))
            }
            (AnyCrdt::LwwMap(crdt), Change::Delete(key)) => AnyCrdt::LwwMap(crdt.remove(&key)),
            (AnyCrdt::Sequence(crdt), Change::Insert(index, ch)) => {
                AnyCrdt::Sequence(crdt.insert(usize::from(index), ch))
            }
            (AnyCrdt::Sequence(crdt), Change::Erase(index)) => {
                AnyCrdt::Sequence(crdt.remove(usize::from(index)))
            }
            (crdt, change) => panic!("{change:?} does not apply to {crdt:?}"),
        }
    }

    /// Merges `other` into this value.
    ///
    /// # Panics
    /// Panics if the types differ.
    pub fn merge(&mut self, other: &AnyCrdt) {
        match (&mut *self, other) {
            (AnyCrdt::GCounter(mine), AnyCrdt::GCounter(theirs)) => mine.merge(theirs),
            (AnyCrdt::PnCounter(mine), AnyCrdt::PnCounter(theirs)) => mine.merge(theirs),
            (AnyCrdt::LwwRegister(mine), AnyCrdt::LwwRegister(theirs)) => mine.merge(theirs),
            (AnyCrdt::MvRegister(mine), AnyCrdt::MvRegister(theirs)) => mine.merge(theirs),
            (AnyCrdt::Flag(mine), AnyCrdt::Flag(theirs)) => mine.merge(theirs),
            (AnyCrdt::OrSet(mine), AnyCrdt::OrSet(theirs)) => mine.merge(theirs),
            (AnyCrdt::LwwMap(mine), AnyCrdt::LwwMap(theirs)) => mine.merge(theirs),
            (AnyCrdt::Sequence(mine), AnyCrdt::Sequence(theirs)) => mine.merge(theirs),
            (mine, theirs) => panic!("a {:?} is no {:?}", theirs.kind(), mine.kind()),
        }
    }

    /// Returns the merge of both values, at this value's replica.
    pub fn merged(&self, other: &AnyCrdt) -> AnyCrdt {
        let mut both = self.clone();
        both.merge(other);
        both
    }

    /// Returns whether merging `other` would change nothing: the order of the semilattice.
    pub fn includes(&self, other: &AnyCrdt) -> bool {
        match (self, other) {
            // Avoid a copy: stores hold hundreds of these.
            (AnyCrdt::GCounter(mine), AnyCrdt::GCounter(theirs)) => mine.includes(theirs),
            (AnyCrdt::PnCounter(mine), AnyCrdt::PnCounter(theirs)) => {
                mine.up.includes(&theirs.up) && mine.down.includes(&theirs.down)
            }
            _ => self.merged(other) == *self,
        }
    }

    /// Returns whether both states are equal, ignoring their replica ids.
    pub fn is_equal_to(&self, other: &AnyCrdt) -> bool {
        match (self, other) {
            (AnyCrdt::GCounter(mine), AnyCrdt::GCounter(theirs)) => mine.counts == theirs.counts,
            (AnyCrdt::PnCounter(mine), AnyCrdt::PnCounter(theirs)) => {
                mine.up.counts == theirs.up.counts && mine.down.counts == theirs.down.counts
            }
            _ => {
                let common_id = ReplicaId::new(0);
                self.fork(common_id) == other.fork(common_id)
            }
        }
    }

    /// Returns the value that a reader sees.
    pub fn value(&self) -> Reading {
        match self {
            AnyCrdt::GCounter(counter) => Reading::Number(counter.value() as i64),
            AnyCrdt::PnCounter(counter) => Reading::Number(counter.value()),
            AnyCrdt::LwwRegister(register) => {
                Reading::Values(register.value().copied().into_iter().collect())
            }
            AnyCrdt::MvRegister(register) => {
                Reading::Values(register.value().into_iter().collect())
            }
            AnyCrdt::Flag(flag) => Reading::Flag(flag.value()),
            AnyCrdt::OrSet(set) => Reading::Values(set.value().into_iter().collect()),
            AnyCrdt::LwwMap(map) => Reading::Map(map.value()),
            AnyCrdt::Sequence(sequence) => Reading::Text(sequence.value().into_iter().collect()),
        }
    }
}
