//! The search for an order of the writes that the reads leave unordered.
//!
//! The graph maintains a topological order. If no two chains of a key overlap in that order, it
//! explains the history. Where two chains overlap, the search adds the edges that put one first. It
//! infers the direction if the opposite one closes a cycle, and guesses only when nothing is left
//! to infer. If both directions close a cycle, it reverses the latest guess that the cycles depend
//! on and keeps all unrelated guesses (dynamic backtracking), so a conflict in one part of a long
//! history stays local. A cycle that depends on no guess refutes the history.

use std::collections::BTreeSet;
use std::fmt::Debug;

use super::graph::{Chain, Edge, Graph};
use super::{Anomaly, Serialization};

/// A set of guesses, as indices into the choices. Later guesses have higher indices.
type Guesses = BTreeSet<usize>;

/// A decision that one chain precedes another.
struct Choice {
    chains: (Chain, Chain),
    /// The guesses under which the opposite order leads to a cycle. A guess depends only on itself.
    rests_on: Guesses,
    /// For a guess, the choices that depend on it, including itself. Empty once it is retracted.
    dependents: Vec<usize>,
    edges: Vec<usize>,
}

struct Search<'a, 'b, N> {
    graph: Graph<'a, N>,
    choices: Vec<Choice>,
    may_go_on: &'b mut dyn FnMut(u64) -> bool,
}

/// The unordered chains of each key, sorted by their current position in the graph's order.
#[derive(Default)]
struct Lines {
    /// Each chain, with its key and its midpoint at the time of insertion.
    chains: Vec<(Chain, usize, usize)>,
    /// The key, midpoint and index of each chain. Sorting by midpoint moves the fewest nodes.
    lines: BTreeSet<[usize; 3]>,
    /// The midpoint, key and index of each chain that may overlap its successor.
    waiting: BTreeSet<[usize; 3]>,
    /// Likewise for chains that do overlap, and that only a guess can order.
    deferred: BTreeSet<[usize; 3]>,
}

impl Lines {
    fn enter(&mut self, number: usize) {
        let (_, key, middle) = self.chains[number];
        self.lines.insert([key, middle, number]);
        self.waiting.insert([middle, key, number]);
        self.wake_the_one_before(number);
    }

    /// Updates a chain whose position may have changed.
    fn shift(&mut self, number: usize, graph: &Graph<'_, impl Debug>) {
        let (chain, key, middle) = self.chains[number];
        self.wake_the_one_before(number);
        self.lines.remove(&[key, middle, number]);
        self.waiting.remove(&[middle, key, number]);
        self.deferred.remove(&[middle, key, number]);
        self.chains[number].2 = graph.middle(chain);
        self.enter(number);
    }

    fn wake_the_one_before(&mut self, number: usize) {
        let (_, key, middle) = self.chains[number];
        let before = self.lines.range([key, 0, 0]..[key, middle, number]).next_back();
        if let Some(&[key, middle, number]) = before {
            self.waiting.insert([middle, key, number]);
        }
    }

    /// Returns the earliest pair of overlapping neighbours, and whether it was deferred. Deferred
    /// pairs come last.
    fn overlap(&mut self, graph: &Graph<'_, impl Debug>) -> Option<(Chain, Chain, bool)> {
        for (queue, was_deferred) in [(&mut self.waiting, false), (&mut self.deferred, true)] {
            while let Some(&[middle, key, number]) = queue.first() {
                let one = self.chains[number].0;
                let next = self.lines.range([key, middle, number + 1]..[key + 1, 0, 0]).next();
                let next = next.map(|[.., next]| self.chains[*next].0);
                if let Some(next) = next.filter(|next| !graph.has_before(one, *next)) {
                    return Some((one, next, was_deferred));
                }
                queue.pop_first();
            }
        }
        None
    }
}

/// Orders the unordered chains of an acyclic graph, or shows that no valid order exists.
pub(super) fn order_writes(
    graph: Graph<'_, impl Debug>,
    may_go_on: &mut dyn FnMut(u64) -> bool,
) -> Result<Serialization, Anomaly> {
    let mut lines = Lines::default();
    // For each node, the chains that move with it.
    let mut bounded = vec![Vec::new(); graph.nodes()];
    for (key, chains) in graph.open.iter().enumerate() {
        for &chain in chains {
            let number = lines.chains.len();
            lines.chains.push((chain, key, graph.middle(chain)));
            lines.enter(number);
            for node in graph.bounds(chain) {
                if bounded[node].last() != Some(&number) {
                    bounded[node].push(number);
                }
            }
        }
    }
    let mut search = Search { graph, choices: Vec::new(), may_go_on };
    while let Some((one, next, was_deferred)) = lines.overlap(&search.graph) {
        let inferred = search.infer(next, one).or_else(|| search.infer(one, next));
        let goes_on = match inferred {
            Some((chains, guesses)) => search.settle(chains, Some(guesses))?,
            None if was_deferred => search.settle((one, next), None)?,
            None => {
                lines.deferred.extend(lines.waiting.pop_first());
                (search.may_go_on)(search.graph.steps)
            }
        };
        if !goes_on {
            return Ok(Serialization::Open { keys: search.graph.open.len() });
        }
        for node in std::mem::take(&mut search.graph.moved) {
            bounded[node].iter().for_each(|chain| lines.shift(*chain, &search.graph));
        }
    }
    Ok(Serialization::Holds { order: search.graph.commits() })
}

impl<N: Debug> Search<'_, '_, N> {
    /// Infers that `one` precedes `other` if the opposite order closes a cycle. Also returns the
    /// guesses that the inference depends on.
    fn infer(&mut self, one: Chain, other: Chain) -> Option<((Chain, Chain), Guesses)> {
        let mut edges = self.graph.between(other, one).into_iter().flatten();
        let path = edges.find_map(|edge| self.graph.closed_by(edge))?;
        Some(((one, other), self.guesses_under(&path)))
    }

    fn guesses_under(&mut self, edges: &[Edge]) -> Guesses {
        let mut guesses = Guesses::new();
        for choice in edges.iter().filter_map(|edge| edge.choice) {
            guesses.extend(&self.choices[choice].rests_on);
            self.graph.steps += self.choices[choice].rests_on.len() as u64;
        }
        guesses
    }

    /// Makes a choice, which is inferred from `rests_on` or else is a guess, and reverses guesses
    /// until there is no cycle. Returns `false` if it was stopped.
    fn settle(
        &mut self,
        chains: (Chain, Chain),
        rests_on: Option<Guesses>,
    ) -> Result<bool, Anomaly> {
        let mut due = vec![(chains, rests_on)];
        while let Some((chains, rests_on)) = due.pop() {
            if !(self.may_go_on)(self.graph.steps) {
                return Ok(false);
            }
            if rests_on.iter().flatten().any(|guess| self.choices[*guess].dependents.is_empty()) {
                continue;
            }
            let Err(cycle) = self.choose(chains, rests_on.clone()) else { continue };
            let mut guesses = self.guesses_under(&cycle);
            let Some(latest) = guesses.pop_last() else { return Err(self.graph.anomaly(&cycle)) };
            for choice in std::mem::take(&mut self.choices[latest].dependents) {
                self.take_back(choice);
            }
            // Keep the inference, or the search might not terminate.
            if rests_on.is_some() {
                due.push((chains, rests_on));
            }
            let (first, second) = self.choices[latest].chains;
            due.push(((second, first), Some(guesses)));
        }
        Ok(true)
    }

    /// Adds all edges of a choice, or adds none and returns the cycle that they would close.
    fn choose(
        &mut self,
        chains: (Chain, Chain),
        rests_on: Option<Guesses>,
    ) -> Result<(), Vec<Edge>> {
        let choice = self.choices.len();
        let rests_on = rests_on.unwrap_or_else(|| BTreeSet::from([choice]));
        self.choices.push(Choice { chains, rests_on, dependents: Vec::new(), edges: Vec::new() });
        for mut edge in self.graph.between(chains.0, chains.1).into_iter().flatten() {
            edge.choice = Some(choice);
            let added = self.graph.add(edge).inspect_err(|_| self.take_back(choice))?;
            self.choices[choice].edges.push(added);
        }
        for guess in self.choices[choice].rests_on.clone() {
            self.choices[guess].dependents.push(choice);
        }
        Ok(())
    }

    fn take_back(&mut self, choice: usize) {
        for edge in std::mem::take(&mut self.choices[choice].edges) {
            self.graph.remove(edge);
        }
    }
}
