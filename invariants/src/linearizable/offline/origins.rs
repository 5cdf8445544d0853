//! Attribution of each value that was read to the writes and appends that produced it.

use super::super::Specification;
use super::history::Outcome;
use crate::Value;
use std::collections::BTreeMap;

/// A borrowed view of an operation that may have taken effect.
pub struct OperationRef<'a, S: Specification> {
    /// Its number in the history.
    pub number: usize,
    /// The operation.
    pub operation: &'a S::Operation,
    /// The index of its invocation event.
    pub invoked: usize,
    /// Its outcome.
    pub outcome: &'a Outcome<S::Output>,
}

/// How an operation accesses the single value of an object.
pub(in super::super) enum ValueAccess<'a, V> {
    /// Reads this value, or finds none.
    Read(Option<&'a V>),
    /// A read with an unknown output.
    UnknownRead,
    /// Replaces the value.
    Write(Option<&'a V>),
    /// Appends to the value, or sets it if there is none.
    Append(&'a V),
}

/// A value that the object has at some time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Link {
    /// The operations that may have produced the value: several if the same piece was appended more
    /// than once, and none for the initial value.
    pub(super) producers: Vec<usize>,
    /// The value that it was appended to.
    pub(super) parent: Option<usize>,
}

/// For each value that a history reads, the write and the sequence of appends that produced it
/// ([`Specification::origins`]).
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Origins {
    pub(super) links: Vec<Link>,
    /// The number of each read, with the link of its value, or `None` if nothing can produce it.
    pub(super) reads: Vec<(usize, Option<usize>)>,
    /// The operations that change the value.
    pub(super) changes: Vec<usize>,
    /// The reads with unknown outputs.
    pub(super) blind_reads: Vec<usize>,
}

impl Origins {
    /// Computes the origins for an object that starts as `initial`. Returns `None` if a value that
    /// was read may have been written more than once.
    ///
    /// `strip_prefix` strips a proper prefix from a value. Values must be ordered lexicographically.
    pub(in super::super) fn new<'a, S: Specification, V: Value>(
        initial: Option<&'a V>,
        history: &[OperationRef<'a, S>],
        strip_prefix: &'a dyn Fn(&V, &V) -> Option<V>,
        classify: impl Fn(&'a S::Operation, Option<&'a S::Output>) -> Option<ValueAccess<'a, V>>,
    ) -> Option<Origins> {
        let mut origins = Origins::default();
        let mut pieces =
            Pieces { producers: BTreeMap::new(), first_written: usize::MAX, strip_prefix };
        pieces.entry(initial).is_initial = true;
        let mut read: Vec<(Option<&V>, usize)> = Vec::new();
        for op in history {
            match classify(op.operation, op.outcome.output())? {
                ValueAccess::Read(value) => read.push((value, op.number)),
                ValueAccess::UnknownRead => origins.blind_reads.push(op.number),
                ValueAccess::Write(value) => {
                    pieces.entry(value).writes.push(op.number);
                    let ended = op.outcome.ended().unwrap_or(usize::MAX);
                    pieces.first_written = pieces.first_written.min(ended);
                    origins.changes.push(op.number);
                }
                ValueAccess::Append(piece) => {
                    pieces.entry(Some(piece)).appends.push((op.invoked, op.number));
                    origins.changes.push(op.number);
                }
            }
        }
        if pieces.are_ambiguous() {
            return None;
        }
        read.sort_unstable();
        // The stack of prefixes of the current value, shortest first.
        let mut prefixes: Vec<(&V, usize)> = Vec::new();
        let mut chain = Chain::default();
        for (at, &(value, number)) in read.iter().enumerate() {
            let same = at.checked_sub(1).filter(|before| read[*before].0 == value);
            let link = match (same, value) {
                (Some(before), _) => origins.reads[before].1,
                (None, None) => chain.begin(&pieces, None)?,
                (None, Some(value)) => {
                    let mut rest = None;
                    while let (None, Some((prefix, _))) = (&rest, prefixes.last()) {
                        rest = strip_prefix(value, prefix);
                        if rest.is_none() {
                            prefixes.pop();
                        }
                    }
                    let from = prefixes.last().map(|(_, link)| *link);
                    let rest = rest.unwrap_or_else(|| value.clone());
                    let link = chain.extend(&pieces, from, rest)?;
                    prefixes.extend(link.map(|link| (value, link)));
                    link
                }
            };
            origins.reads.push((number, link));
        }
        origins.links = chain.links;
        Some(origins)
    }
}

/// The operations that write or append one piece of a value.
#[derive(Default)]
struct Producers {
    id: usize,
    /// Whether it is the initial value.
    is_initial: bool,
    writes: Vec<usize>,
    /// The appends, each as its invocation time and operation number.
    appends: Vec<(usize, usize)>,
}

/// The pieces that values are made of.
struct Pieces<'a, V> {
    /// The producers of each piece. The key `None` stands for the absent value.
    producers: BTreeMap<Option<&'a V>, Producers>,
    /// When the first write ended.
    first_written: usize,
    strip_prefix: &'a dyn Fn(&V, &V) -> Option<V>,
}

impl<'a, V: Value> Pieces<'a, V> {
    fn entry(&mut self, piece: Option<&'a V>) -> &mut Producers {
        let id = self.producers.len();
        self.producers.entry(piece).or_insert_with(|| Producers { id, ..Producers::default() })
    }

    /// Returns whether one piece is a prefix of another, so that a value may split in several ways.
    fn are_ambiguous(&self) -> bool {
        let pieces: Vec<&V> = self.producers.keys().filter_map(|piece| *piece).collect();
        pieces.windows(2).any(|pair| (self.strip_prefix)(pair[1], pair[0]).is_some())
    }
}

/// The links found, indexed by predecessor and piece.
#[derive(Default)]
struct Chain {
    links: Vec<Link>,
    index: BTreeMap<(Option<usize>, usize), usize>,
}

// These methods return `None` for an ambiguous value, and `Some(None)` for an impossible one.
impl Chain {
    /// Returns the link of the value that consists of `from` followed by `rest`.
    fn extend<V: Value>(
        &mut self,
        pieces: &Pieces<'_, V>,
        mut from: Option<usize>,
        mut rest: V,
    ) -> Option<Option<usize>> {
        loop {
            let Some((Some(piece), producers)) = pieces.producers.range(..=Some(&rest)).next_back()
            else {
                return Some(None);
            };
            let remainder = (pieces.strip_prefix)(&rest, piece);
            if remainder.is_none() && **piece != rest {
                return Some(None);
            }
            from = match from {
                None => self.begin(pieces, Some(piece))?,
                Some(_) if producers.appends.is_empty() => None,
                Some(_) => Some(self.link(from, producers.id, numbers(&producers.appends))),
            };
            match remainder {
                Some(remainder) if from.is_some() => rest = remainder,
                _ => return Some(from),
            }
        }
    }

    /// Returns the link of a piece at the start of a value.
    fn begin<V: Value>(
        &mut self,
        pieces: &Pieces<'_, V>,
        piece: Option<&V>,
    ) -> Option<Option<usize>> {
        let Some(producers) = pieces.producers.get(&piece) else { return Some(None) };
        let written = usize::from(producers.is_initial) + producers.writes.len();
        // What was appended while there was no value.
        let mut appends = Vec::new();
        if let Some(absent) = pieces.producers.get(&None) {
            // The value is absent only before the first write or after a delete.
            let in_time =
                |op: &&(usize, usize)| !absent.writes.is_empty() || op.0 < pieces.first_written;
            appends.extend(producers.appends.iter().filter(in_time).copied());
        }
        match (written, appends.is_empty()) {
            (0, true) => Some(None),
            (1, true) => Some(Some(self.link(None, producers.id, producers.writes.clone()))),
            (0, false) => {
                let absent = self.begin(pieces, None)?;
                Some(Some(self.link(absent, producers.id, numbers(&appends))))
            }
            _ => None,
        }
    }

    fn link(&mut self, parent: Option<usize>, id: usize, producers: Vec<usize>) -> usize {
        *self.index.entry((parent, id)).or_insert_with(|| {
            self.links.push(Link { producers, parent });
            self.links.len() - 1
        })
    }
}

fn numbers(appends: &[(usize, usize)]) -> Vec<usize> {
    appends.iter().map(|(_, number)| *number).collect()
}
