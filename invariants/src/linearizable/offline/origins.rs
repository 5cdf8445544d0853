//! Attribution of each value that was read to the writes and appends that produced it.

use super::super::Specification;
use super::history::Outcome;
use crate::Value;
use std::collections::BTreeMap;

/// A borrowed view of an operation that may have taken effect.
#[doc(alias = "OperationRef")]
pub struct Told<'a, S: Specification> {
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
pub(in super::super) enum Does<'a, V> {
    /// Reads this value, or finds none.
    Shows(Option<&'a V>),
    /// A read with an unknown output.
    Nothing,
    /// Replaces the value.
    Writes(Option<&'a V>),
    /// Appends to the value, or sets it if there is none.
    Appends(&'a V),
}

/// A value that the object has at some time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Link {
    /// The operations that may have produced the value: several if the same piece was appended more
    /// than once, and none for the initial value.
    pub(super) makers: Vec<usize>,
    /// The value that it was appended to.
    pub(super) behind: Option<usize>,
}

/// For each value that a history reads, the write and the sequence of appends that produced it
/// ([`Specification::origins`]).
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Origins {
    pub(super) links: Vec<Link>,
    /// The number of each read, with the link of its value, or `None` if nothing can produce it.
    pub(super) shown: Vec<(usize, Option<usize>)>,
    /// The operations that change the value.
    pub(super) changes: Vec<usize>,
    /// The reads with unknown outputs.
    pub(super) silent: Vec<usize>,
}

impl Origins {
    /// Computes the origins for an object that starts as `initial`. Returns `None` if a value that
    /// was read may have been written more than once.
    ///
    /// `behind` strips a proper prefix from a value. Values must be ordered lexicographically.
    pub(in super::super) fn of<'a, S: Specification, V: Value>(
        initial: Option<&'a V>,
        history: &[Told<'a, S>],
        behind: &'a dyn Fn(&V, &V) -> Option<V>,
        does: impl Fn(&'a S::Operation, Option<&'a S::Output>) -> Option<Does<'a, V>>,
    ) -> Option<Origins> {
        let mut origins = Origins::default();
        let mut pieces = Pieces { makers: BTreeMap::new(), first_written: usize::MAX, behind };
        pieces.of(initial).initially = true;
        let mut read: Vec<(Option<&V>, usize)> = Vec::new();
        for one in history {
            match does(one.operation, one.outcome.output())? {
                Does::Shows(value) => read.push((value, one.number)),
                Does::Nothing => origins.silent.push(one.number),
                Does::Writes(value) => {
                    pieces.of(value).writes.push(one.number);
                    let ended = one.outcome.ended().unwrap_or(usize::MAX);
                    pieces.first_written = pieces.first_written.min(ended);
                    origins.changes.push(one.number);
                }
                Does::Appends(piece) => {
                    pieces.of(Some(piece)).appends.push((one.invoked, one.number));
                    origins.changes.push(one.number);
                }
            }
        }
        if pieces.are_ambiguous() {
            return None;
        }
        read.sort_unstable();
        // The stack of prefixes of the current value, shortest first.
        let mut within: Vec<(&V, usize)> = Vec::new();
        let mut chain = Chain::default();
        for (at, &(value, number)) in read.iter().enumerate() {
            let same = at.checked_sub(1).filter(|before| read[*before].0 == value);
            let link = match (same, value) {
                (Some(before), _) => origins.shown[before].1,
                (None, None) => chain.begin(&pieces, None)?,
                (None, Some(value)) => {
                    let mut rest = None;
                    while let (None, Some((begins, _))) = (&rest, within.last()) {
                        rest = behind(value, begins);
                        if rest.is_none() {
                            within.pop();
                        }
                    }
                    let from = within.last().map(|(_, link)| *link);
                    let rest = rest.unwrap_or_else(|| value.clone());
                    let link = chain.follow(&pieces, from, rest)?;
                    within.extend(link.map(|link| (value, link)));
                    link
                }
            };
            origins.shown.push((number, link));
        }
        origins.links = chain.links;
        Some(origins)
    }
}

/// The operations that write or append one piece of a value.
#[derive(Default)]
struct Makers {
    name: usize,
    /// Whether it is the initial value.
    initially: bool,
    writes: Vec<usize>,
    /// The appends, each as its invocation time and operation number.
    appends: Vec<(usize, usize)>,
}

/// The pieces that values are made of.
struct Pieces<'a, V> {
    /// The producers of each piece. The key `None` stands for the absent value.
    makers: BTreeMap<Option<&'a V>, Makers>,
    /// When the first write ended.
    first_written: usize,
    behind: &'a dyn Fn(&V, &V) -> Option<V>,
}

impl<'a, V: Value> Pieces<'a, V> {
    fn of(&mut self, piece: Option<&'a V>) -> &mut Makers {
        let name = self.makers.len();
        self.makers.entry(piece).or_insert_with(|| Makers { name, ..Makers::default() })
    }

    /// Returns whether one piece is a prefix of another, so that a value may split in several ways.
    fn are_ambiguous(&self) -> bool {
        let pieces: Vec<&V> = self.makers.keys().filter_map(|piece| *piece).collect();
        pieces.windows(2).any(|two| (self.behind)(two[1], two[0]).is_some())
    }
}

/// The links found, indexed by predecessor and piece.
#[derive(Default)]
struct Chain {
    links: Vec<Link>,
    known: BTreeMap<(Option<usize>, usize), usize>,
}

// These methods return `None` for an ambiguous value, and `Some(None)` for an impossible one.
impl Chain {
    /// Returns the link of the value that consists of `from` followed by `rest`.
    fn follow<V: Value>(
        &mut self,
        pieces: &Pieces<'_, V>,
        mut from: Option<usize>,
        mut rest: V,
    ) -> Option<Option<usize>> {
        loop {
            let Some((Some(piece), makers)) = pieces.makers.range(..=Some(&rest)).next_back()
            else {
                return Some(None);
            };
            let left = (pieces.behind)(&rest, piece);
            if left.is_none() && **piece != rest {
                return Some(None);
            }
            from = match from {
                None => self.begin(pieces, Some(piece))?,
                Some(_) if makers.appends.is_empty() => None,
                Some(_) => Some(self.link(from, makers.name, numbers(&makers.appends))),
            };
            match left {
                Some(left) if from.is_some() => rest = left,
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
        let Some(makers) = pieces.makers.get(&piece) else { return Some(None) };
        let written = usize::from(makers.initially) + makers.writes.len();
        // What was appended while there was no value.
        let mut appends = Vec::new();
        if let Some(nothing) = pieces.makers.get(&None) {
            // The value is absent only before the first write or after a delete.
            let in_time =
                |one: &&(usize, usize)| !nothing.writes.is_empty() || one.0 < pieces.first_written;
            appends.extend(makers.appends.iter().filter(in_time).copied());
        }
        match (written, appends.is_empty()) {
            (0, true) => Some(None),
            (1, true) => Some(Some(self.link(None, makers.name, makers.writes.clone()))),
            (0, false) => {
                let nothing = self.begin(pieces, None)?;
                Some(Some(self.link(nothing, makers.name, numbers(&appends))))
            }
            _ => None,
        }
    }

    fn link(&mut self, behind: Option<usize>, name: usize, makers: Vec<usize>) -> usize {
        *self.known.entry((behind, name)).or_insert_with(|| {
            self.links.push(Link { makers, behind });
            self.links.len() - 1
        })
    }
}

fn numbers(appends: &[(usize, usize)]) -> Vec<usize> {
    appends.iter().map(|(_, number)| *number).collect()
}
