//! Dots, which identify single updates, and sets of dots.
//!
//! A [`Dot`] is the k-th update of one replica. A [`DotContext`] is a set of them, the *causal
//! context* of a replicated value. It lists all updates that the value reflects, including those
//! that left no trace in it. An update that is in the context but not in the value was removed.
//!
//! A replica's updates mostly arrive in order, so a context stores one number per replica, plus the
//! few dots that arrived early:
//!
//! ```
//! use splitbrain_models::parts::dots::{Dot, DotContext, ReplicaId};
//!
//! let (alice, bob) = (ReplicaId::new(0), ReplicaId::new(1));
//! let mut seen = DotContext::new();
//! assert_eq!(seen.next(alice), Dot { by: alice, number: 1 });
//! seen.insert(Dot { by: alice, number: 1 });
//! seen.insert(Dot { by: bob, number: 3 });
//! assert!(!seen.contains(Dot { by: bob, number: 1 }), "bob's first two are missing");
//! assert_eq!(seen.to_string(), "n0:1 n1.3");
//! seen.insert(Dot { by: bob, number: 2 });
//! seen.insert(Dot { by: bob, number: 1 });
//! assert_eq!(seen.to_string(), "n0:1 n1:3");
//! ```
//!
//! Source: P. S. Almeida, A. Shoker, C. Baquero, *Delta State Replicated Data Types*, Journal of
//! Parallel and Distributed Computing 111 (2018), arXiv 1603.01529, §7 on causal contexts; dots are
//! those of N. Preguiça et al., *Dotted Version Vectors* (2010), arXiv 1011.5808.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

/// A replica's identity: a node and its incarnation. Written `n0`, and `n0'1` after one loss of
/// state.
///
/// Updates are numbered per id. If two replicas share an id, or a replica reuses its id after
/// losing its state, two updates get the same number and one is lost.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicaId {
    node: NodeId,
    life: u8,
}

impl ReplicaId {
    /// Returns the id of the first incarnation of `node`.
    pub const fn new(node: u8) -> ReplicaId {
        ReplicaId { node: NodeId(node), life: 0 }
    }

    /// Returns the id of `node` after it has lost its state `life` times.
    pub const fn in_life(node: NodeId, life: u8) -> ReplicaId {
        ReplicaId { node, life }
    }

    /// Returns the node.
    pub const fn node(self) -> NodeId {
        self.node
    }

    /// Returns a single number as the sort key, because ids are compared very often.
    const fn place(self) -> u16 {
        u16::from_be_bytes([self.node.0, self.life])
    }
}

impl From<NodeId> for ReplicaId {
    fn from(node: NodeId) -> ReplicaId {
        ReplicaId { node, life: 0 }
    }
}

impl fmt::Display for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.life {
            0 => write!(f, "{}", self.node),
            life => write!(f, "{}'{life}", self.node),
        }
    }
}

impl FromStr for ReplicaId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (node, life) = match text.split_once('\'') {
            None => (text, Ok(0)),
            Some((node, life)) => (node, life.parse()),
        };
        match (node.parse(), life) {
            (Ok(node), Ok(life)) => Ok(ReplicaId { node, life }),
            _ => Err(format!("`{text}` is no replica: write n0, or n0'1 for its second life")),
        }
    }
}

/// One update: the `number`-th of a replica, from 1. Written `n0.1`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Dot {
    /// The replica that made the update.
    pub by: ReplicaId,
    /// The update's sequence number, from 1.
    pub number: u32,
}

impl Dot {
    /// Returns a single number as the sort key.
    pub(crate) const fn place(self) -> u64 {
        (self.by.place() as u64) << 32 | self.number as u64
    }
}

impl fmt::Display for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.by, self.number)
    }
}

impl FromStr for Dot {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.rsplit_once('.');
        parts
            .and_then(|(by, number)| {
                Some(Dot { by: by.parse().ok()?, number: number.parse().ok()? })
            })
            .ok_or_else(|| format!("`{text}` is no dot: write n0.1 for the first update of n0"))
    }
}

impl fmt::Debug for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Debug for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Serializes as a string, so that maps keyed by replica or dot are JSON objects.
impl Serialize for ReplicaId {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for ReplicaId {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from)?.parse().map_err(serde::de::Error::custom)
    }
}

impl Serialize for Dot {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Dot {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from)?.parse().map_err(serde::de::Error::custom)
    }
}

/// A set of dots in canonical compact form, so that equal sets are equal values.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(from = "Written", into = "Written")]
pub struct DotContext {
    /// For each replica, the number up to which all of its dots are in the set. Sorted, and never
    /// 0.
    upto: Vec<(ReplicaId, u32)>,
    /// The dots beyond a gap, in order.
    beyond: Vec<Dot>,
    /// The last dot beyond a gap for each replica, sorted. It is a fast path for `includes`,
    /// because most supersets have no gap there.
    last: Vec<Dot>,
}

/// The serialized form of a set of dots.
#[derive(Serialize, Deserialize)]
struct Written {
    upto: BTreeMap<ReplicaId, u32>,
    beyond: BTreeSet<Dot>,
}

impl From<DotContext> for Written {
    fn from(DotContext { upto, beyond, last: _ }: DotContext) -> Written {
        Written { upto: upto.into_iter().collect(), beyond: beyond.into_iter().collect() }
    }
}

impl From<Written> for DotContext {
    fn from(Written { upto, beyond }: Written) -> DotContext {
        let (upto, beyond) = (upto.into_iter().collect(), beyond.into_iter().collect());
        DotContext::of(upto, beyond)
    }
}

impl DotContext {
    /// Creates an empty context.
    pub const fn new() -> DotContext {
        DotContext { upto: Vec::new(), beyond: Vec::new(), last: Vec::new() }
    }

    /// Creates a set from sorted parts without duplicates.
    fn of(upto: Vec<(ReplicaId, u32)>, beyond: Vec<Dot>) -> DotContext {
        let mut context = DotContext { upto, beyond, last: Vec::new() };
        context.close_gaps();
        context
    }

    /// Returns whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.upto.is_empty() && self.beyond.is_empty()
    }

    /// Returns whether the set contains `dot`.
    pub fn contains(&self, dot: Dot) -> bool {
        let beyond = || self.beyond.binary_search_by_key(&dot.place(), |one| one.place());
        dot.number <= self.upto(dot.by) || beyond().is_ok()
    }

    /// Returns whether the set contains all dots of `other`.
    pub fn includes(&self, other: &DotContext) -> bool {
        let mut mine = self.upto.iter().peekable();
        let upto = other.upto.iter().all(|&(by, upto)| {
            while mine.next_if(|(one, _)| one.place() < by.place()).is_some() {}
            let reached = mine.peek().is_some_and(|(one, mine)| *one == by && *mine >= upto);
            reached || (self.upto(by) + 1..=upto).all(|number| self.contains(Dot { by, number }))
        });
        upto && (self.reaches(&other.last) || self.includes_beyond(&other.beyond))
    }

    /// Returns whether the set has no gap up to each of `dots`, which must be sorted and of
    /// distinct replicas.
    fn reaches(&self, dots: &[Dot]) -> bool {
        let mut mine = self.upto.iter();
        dots.iter().all(|dot| {
            let upto = mine.find(|(by, _)| by.place() >= dot.by.place());
            upto.is_some_and(|(by, upto)| *by == dot.by && *upto >= dot.number)
        })
    }

    /// Returns whether the set contains all of `dots`, which must be sorted.
    fn includes_beyond(&self, dots: &[Dot]) -> bool {
        let mut mine = self.beyond.iter().peekable();
        dots.iter().all(|dot| {
            while mine.next_if(|one| one.place() < dot.place()).is_some() {}
            mine.peek() == Some(&dot) || dot.number <= self.upto(dot.by)
        })
    }

    /// Returns the number up to which the set has all dots of replica `by`.
    pub fn upto(&self, by: ReplicaId) -> u32 {
        self.place(by).map_or(0, |at| self.upto[at].1)
    }

    fn place(&self, by: ReplicaId) -> Result<usize, usize> {
        self.upto.binary_search_by_key(&by, |(by, _)| *by)
    }

    /// Returns the dot for the next update of replica `by`. Only that replica may use it, and must
    /// record that it did.
    pub fn next(&self, by: ReplicaId) -> Dot {
        let beyond = self.last.iter().find(|dot| dot.by == by).map_or(0, |dot| dot.number);
        Dot { by, number: 1 + beyond.max(self.upto(by)) }
    }

    /// Inserts a dot.
    pub fn insert(&mut self, dot: Dot) {
        if let Err(at) = self.beyond.binary_search(&dot)
            && dot.number > self.upto(dot.by)
        {
            self.beyond.insert(at, dot);
            self.close_gaps();
        }
    }

    /// Removes a dot.
    pub fn remove(&mut self, dot: Dot) {
        if !self.contains(dot) {
            return;
        }
        if let Ok(at) = self.place(dot.by)
            && dot.number <= self.upto[at].1
        {
            let later = (dot.number + 1..=self.upto[at].1).map(|number| Dot { number, ..dot });
            let behind = self.beyond.partition_point(|other| *other < dot);
            self.beyond.splice(behind..behind, later);
            match dot.number {
                1 => drop(self.upto.remove(at)),
                number => self.upto[at].1 = number - 1,
            }
        } else {
            self.beyond.retain(|other| *other != dot);
        }
        self.close_gaps();
    }

    /// Inserts all dots of `other`.
    pub fn merge(&mut self, other: &DotContext) {
        if self.includes(other) {
            return;
        }
        for &(by, upto) in &other.upto {
            match self.place(by) {
                Ok(at) => self.upto[at].1 = upto.max(self.upto[at].1),
                Err(at) => self.upto.insert(at, (by, upto)),
            }
        }
        let mut upto = self.upto.as_slice();
        let new =
            other.beyond.iter().copied().filter(|dot| dot.number > number_of(&mut upto, dot.by));
        self.beyond = in_either(&self.beyond, new);
        self.close_gaps();
    }

    /// Returns all dots: the contiguous ones first, then the rest, each sorted by replica and
    /// number.
    pub fn dots(&self) -> impl Iterator<Item = Dot> {
        let all = self
            .upto
            .iter()
            .flat_map(|&(by, upto)| (1..=upto).map(move |number| Dot { by, number }));
        all.chain(self.beyond.iter().copied())
    }

    /// Returns the dots that are not in `other`, in the order of [`dots`](Self::dots).
    pub fn dots_beyond(&self, other: &DotContext) -> impl Iterator<Item = Dot> {
        let upto = self.upto.iter().flat_map(|&(by, upto)| {
            (other.upto(by) + 1..=upto).map(move |number| Dot { by, number })
        });
        let beyond = self.beyond.iter().copied();
        upto.chain(beyond).filter(|dot| !other.contains(*dot))
    }

    /// Compacts the set: contiguous dots are absorbed into the per-replica number.
    fn close_gaps(&mut self) {
        let DotContext { upto, beyond, last } = self;
        if beyond.is_empty() {
            return last.clear();
        }
        let mut at = 0;
        beyond.retain(|dot| {
            while upto.get(at).is_some_and(|(by, _)| by.place() < dot.by.place()) {
                at += 1;
            }
            let mine = upto.get_mut(at).filter(|(by, _)| *by == dot.by);
            match mine {
                Some((_, mine)) if dot.number == *mine + 1 => *mine = dot.number,
                None if dot.number == 1 => upto.insert(at, (dot.by, 1)),
                Some((_, mine)) => return dot.number > *mine,
                None => return true,
            }
            false
        });
        last.clear();
        for dot in beyond {
            match last.last_mut() {
                Some(last) if last.by == dot.by => *last = *dot,
                _ => last.push(*dot),
            }
        }
    }
}

/// Looks up a replica's number and advances `upto` to it. Calls must come in ascending order of
/// replicas.
fn number_of(upto: &mut &[(ReplicaId, u32)], by: ReplicaId) -> u32 {
    while let [(one, _), rest @ ..] = *upto
        && one.place() < by.place()
    {
        *upto = rest;
    }
    upto.first().filter(|(one, _)| *one == by).map_or(0, |(_, number)| *number)
}

/// Returns the union of two sorted lists of dots.
fn in_either(one: &[Dot], other: impl Iterator<Item = Dot>) -> Vec<Dot> {
    let mut one = one.iter().copied().peekable();
    let mut all = Vec::with_capacity(one.len() + 1);
    for dot in other {
        while let Some(earlier) = one.next_if(|one| one.place() < dot.place()) {
            all.push(earlier);
        }
        one.next_if_eq(&dot);
        all.push(dot);
    }
    all.extend(one);
    all
}

impl FromIterator<Dot> for DotContext {
    fn from_iter<I: IntoIterator<Item = Dot>>(dots: I) -> DotContext {
        let mut beyond: Vec<Dot> = dots.into_iter().collect();
        beyond.sort_unstable();
        beyond.dedup();
        DotContext::of(Vec::new(), beyond)
    }
}

/// Formats n0's first two dots and n1's third as `n0:2 n1.3`.
impl fmt::Display for DotContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let upto = self.upto.iter().map(|(by, upto)| format!("{by}:{upto}"));
        let beyond = self.beyond.iter().map(Dot::to_string);
        f.write_str(&upto.chain(beyond).collect::<Vec<_>>().join(" "))
    }
}

impl fmt::Debug for DotContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{{{self}}}")
    }
}
