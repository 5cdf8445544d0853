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
    assumptions: Guesses,
    /// For a guess, the choices that depend on it, including itself. Empty once it is retracted.
    dependents: Vec<usize>,
    edges: Vec<usize>,
}

struct Search<'a, 'b, N> {
    graph: Graph<'a, N>,
    choices: Vec<Choice>,
    should_continue: &'b mut dyn FnMut(u64) -> bool,
}

/// The unordered chains of each key, sorted by their current position in the graph's order.
#[derive(Default)]
struct ChainIndex {
    /// Each chain, with its key and its midpoint at the time of insertion.
    chains: Vec<(Chain, usize, usize)>,
    /// The key, midpoint and index of each chain. Sorting by midpoint moves the fewest nodes.
    by_key: BTreeSet<[usize; 3]>,
    /// The midpoint, key and index of each chain that may overlap its successor.
    waiting: BTreeSet<[usize; 3]>,
    /// Likewise for chains that do overlap, and that only a guess can order.
    deferred: BTreeSet<[usize; 3]>,
}

impl ChainIndex {
    fn insert(&mut self, id: usize) {
        let (_, key, midpoint) = self.chains[id];
        self.by_key.insert([key, midpoint, id]);
        self.waiting.insert([midpoint, key, id]);
        self.requeue_predecessor(id);
    }

    /// Updates a chain whose position may have changed.
    fn update(&mut self, id: usize, graph: &Graph<'_, impl Debug>) {
        let (chain, key, midpoint) = self.chains[id];
        self.requeue_predecessor(id);
        self.by_key.remove(&[key, midpoint, id]);
        self.waiting.remove(&[midpoint, key, id]);
        self.deferred.remove(&[midpoint, key, id]);
        self.chains[id].2 = graph.midpoint(chain);
        self.insert(id);
    }

    fn requeue_predecessor(&mut self, id: usize) {
        let (_, key, midpoint) = self.chains[id];
        let before = self.by_key.range([key, 0, 0]..[key, midpoint, id]).next_back();
        if let Some(&[key, midpoint, id]) = before {
            self.waiting.insert([midpoint, key, id]);
        }
    }

    /// Returns the earliest pair of overlapping neighbours, and whether it was deferred. Deferred
    /// pairs come last.
    fn next_overlap(&mut self, graph: &Graph<'_, impl Debug>) -> Option<(Chain, Chain, bool)> {
        for (queue, was_deferred) in [(&mut self.waiting, false), (&mut self.deferred, true)] {
            while let Some(&[midpoint, key, id]) = queue.first() {
                let one = self.chains[id].0;
                let next = self.by_key.range([key, midpoint, id + 1]..[key + 1, 0, 0]).next();
                let next = next.map(|[.., next]| self.chains[*next].0);
                if let Some(next) = next.filter(|next| !graph.precedes(one, *next)) {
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
    should_continue: &mut dyn FnMut(u64) -> bool,
) -> Result<Serialization, Anomaly> {
    let mut chain_index = ChainIndex::default();
    // For each node, the chains that move with it.
    let mut chains_by_node = vec![Vec::new(); graph.node_count()];
    for (key, chains) in graph.unordered.iter().enumerate() {
        for &chain in chains {
            let id = chain_index.chains.len();
            chain_index.chains.push((chain, key, graph.midpoint(chain)));
            chain_index.insert(id);
            for node in graph.bounds(chain) {
                if chains_by_node[node].last() != Some(&id) {
                    chains_by_node[node].push(id);
                }
            }
        }
    }
    let mut search = Search { graph, choices: Vec::new(), should_continue };
    while let Some((one, next, was_deferred)) = chain_index.next_overlap(&search.graph) {
        let inferred = search.infer(next, one).or_else(|| search.infer(one, next));
        let running = match inferred {
            Some((chains, guesses)) => search.decide(chains, Some(guesses))?,
            None if was_deferred => search.decide((one, next), None)?,
            None => {
                chain_index.deferred.extend(chain_index.waiting.pop_first());
                (search.should_continue)(search.graph.steps)
            }
        };
        if !running {
            return Ok(Serialization::Open { keys: search.graph.unordered.len() });
        }
        for node in std::mem::take(&mut search.graph.moved) {
            chains_by_node[node].iter().for_each(|chain| chain_index.update(*chain, &search.graph));
        }
    }
    Ok(Serialization::Holds { order: search.graph.commits() })
}

impl<N: Debug> Search<'_, '_, N> {
    /// Infers that `one` precedes `other` if the opposite order closes a cycle. Also returns the
    /// guesses that the inference depends on.
    fn infer(&mut self, one: Chain, other: Chain) -> Option<((Chain, Chain), Guesses)> {
        let mut edges = self.graph.ordering_edges(other, one).into_iter().flatten();
        let path = edges.find_map(|edge| self.graph.cycle_path(edge))?;
        Some(((one, other), self.supporting_guesses(&path)))
    }

    fn supporting_guesses(&mut self, edges: &[Edge]) -> Guesses {
        let mut guesses = Guesses::new();
        for choice in edges.iter().filter_map(|edge| edge.choice) {
            guesses.extend(&self.choices[choice].assumptions);
            self.graph.steps += self.choices[choice].assumptions.len() as u64;
        }
        guesses
    }

    /// Makes a choice, which is inferred from `assumptions` or else is a guess, and reverses guesses
    /// until there is no cycle. Returns `false` if it was stopped.
    fn decide(
        &mut self,
        chains: (Chain, Chain),
        assumptions: Option<Guesses>,
    ) -> Result<bool, Anomaly> {
        let mut pending = vec![(chains, assumptions)];
        while let Some((chains, assumptions)) = pending.pop() {
            if !(self.should_continue)(self.graph.steps) {
                return Ok(false);
            }
            if assumptions.iter().flatten().any(|guess| self.choices[*guess].dependents.is_empty())
            {
                continue;
            }
            let Err(cycle) = self.choose(chains, assumptions.clone()) else { continue };
            let mut guesses = self.supporting_guesses(&cycle);
            let Some(latest) = guesses.pop_last() else { return Err(self.graph.anomaly(&cycle)) };
            for choice in std::mem::take(&mut self.choices[latest].dependents) {
                self.retract(choice);
            }
            // Keep the inference, or the search might not terminate.
            if assumptions.is_some() {
                pending.push((chains, assumptions));
            }
            let (first, second) = self.choices[latest].chains;
            pending.push(((second, first), Some(guesses)));
        }
        Ok(true)
    }

    /// Adds all edges of a choice, or adds none and returns the cycle that they would close.
    fn choose(
        &mut self,
        chains: (Chain, Chain),
        assumptions: Option<Guesses>,
    ) -> Result<(), Vec<Edge>> {
        let choice = self.choices.len();
        let assumptions = assumptions.unwrap_or_else(|| BTreeSet::from([choice]));
        self.choices.push(Choice {
            chains,
            assumptions,
            dependents: Vec::new(),
            edges: Vec::new(),
        });
        for mut edge in self.graph.ordering_edges(chains.0, chains.1).into_iter().flatten() {
            edge.choice = Some(choice);
            let added = self.graph.add(edge).inspect_err(|_| self.retract(choice))?;
            self.choices[choice].edges.push(added);
        }
        for guess in self.choices[choice].assumptions.clone() {
            self.choices[guess].dependents.push(choice);
        }
        Ok(())
    }

    fn retract(&mut self, choice: usize) {
        for edge in std::mem::take(&mut self.choices[choice].edges) {
            self.graph.remove(edge);
        }
    }
}
