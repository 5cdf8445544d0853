//! The symmetry group: the permutations of nodes and clients, called **renamings**.

use crate::explore::packed::interned::Interned;
use crate::explore::packed::symmetry::MOST_RENAMINGS;
use crate::lists::distinct;
use crate::protocol::NodeId;
use crate::scenario::To;
use crate::scenario::budget::TimerBound;
use crate::system::untyped::{AnyScenario, Value};

/// A permutation of the nodes, and of the clients that go with them.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Renaming {
    /// By node: its new name.
    pub(crate) nodes: Vec<u8>,
    /// By client: its new index.
    pub(crate) lanes: Vec<u8>,
}

impl Renaming {
    /// Returns the composition that applies `other` first, and then this one.
    fn after(&self, other: &Renaming) -> Renaming {
        let through = |by: &[u8], first: &[u8]| first.iter().map(|&at| by[at as usize]).collect();
        Renaming {
            nodes: through(&self.nodes, &other.nodes),
            lanes: through(&self.lanes, &other.lanes),
        }
    }
}

/// The numbered renamings of a search, closed under composition. Number 0 is the identity.
#[derive(Debug)]
pub(crate) struct Group {
    renamings: Interned<Renaming>,
    /// The composition table.
    products: Vec<u16>,
    inverses: Vec<u16>,
}

impl Group {
    /// Returns the group that `exchanges` generate, or `None` if it exceeds [`MOST_RENAMINGS`].
    pub(crate) fn of(exchanges: &[Renaming], scenario: &AnyScenario) -> Option<Group> {
        let (nodes, lanes) = (scenario.nodes as u8, scenario.lanes.len() as u8);
        let mut renamings = Interned::default();
        renamings.add(Renaming { nodes: (0..nodes).collect(), lanes: (0..lanes).collect() });
        let mut next = 0;
        while next < renamings.len() as u32 {
            for exchange in exchanges {
                let renaming = exchange.after(&renamings[next]);
                renamings.add(renaming);
            }
            next += 1;
            if renamings.len() > MOST_RENAMINGS {
                return None;
            }
        }
        let place = |it: &Renaming| renamings.find(it).expect("it is one of them") as u16;
        let pairs =
            renamings.iter().flat_map(|one| renamings.iter().map(move |other| (one, other)));
        let products: Vec<u16> = pairs.map(|(one, other)| place(&one.after(other))).collect();
        let rows = products.chunks(renamings.len());
        let inverse = |row: &[u16]| row.iter().position(|&product| product == 0);
        let inverses =
            rows.map(|row| inverse(row).expect("every renaming has an inverse") as u16).collect();
        Some(Group { renamings, products, inverses })
    }

    /// Returns whether the group contains a renaming.
    pub(crate) fn has(&self, renaming: &Renaming) -> bool {
        self.renamings.find(renaming).is_some()
    }

    pub(crate) fn len(&self) -> usize {
        self.renamings.len()
    }

    pub(crate) fn renaming(&self, number: u16) -> &Renaming {
        &self.renamings[u32::from(number)]
    }

    pub(crate) fn renamings(&self) -> impl ExactSizeIterator<Item = &Renaming> + Clone {
        self.renamings.iter()
    }

    /// Returns the sets of symmetric nodes.
    pub(crate) fn interchangeable_nodes(&self) -> Vec<Vec<usize>> {
        together(self.renamings().map(|it| &it.nodes[..]))
    }

    /// Returns the sets of clients that are symmetric even if no node is renamed.
    pub(crate) fn interchangeable_clients(&self) -> Vec<Vec<usize>> {
        let own = &self.renaming(0).nodes;
        together(self.renamings().filter(|it| it.nodes == *own).map(|it| &it.lanes[..]))
    }

    /// Returns the new name of a node under a renaming.
    #[inline]
    pub(crate) fn node(&self, number: u16, node: usize) -> usize {
        self.renaming(number).nodes[node].into()
    }

    /// Returns the composition that applies `first`, and then `then`.
    #[inline]
    pub(crate) fn product(&self, then: u16, first: u16) -> u16 {
        self.products[usize::from(then) * self.len() + usize::from(first)]
    }

    pub(crate) fn inverse(&self, of: u16) -> u16 {
        self.inverses[usize::from(of)]
    }
}

/// Returns the orbits with more than one element, each once, ordered by their first elements.
fn together<'a>(renamings: impl Iterator<Item = &'a [u8]> + Clone) -> Vec<Vec<usize>> {
    let count = renamings.clone().next().map_or(0, <[u8]>::len);
    let taken = |one: usize| distinct(renamings.clone().map(|renaming| usize::from(renaming[one])));
    let all = (0..count).map(taken).enumerate();
    let orbits = all.filter(|(one, taken)| taken.len() > 1 && taken.first() == Some(one));
    orbits.map(|(_, taken)| taken).collect()
}

/// Returns a renaming for every pair of nodes, and every pair of clients, that the scenario treats
/// the same.
pub(crate) fn exchanges(scenario: &AnyScenario) -> Vec<Renaming> {
    let exchanged = |count: usize, one: usize, other: usize| {
        let mut places: Vec<u8> = (0..count as u8).collect();
        places.swap(one, other);
        places
    };
    let pairs = |count: usize| {
        (0..count).flat_map(move |one| (one + 1..count).map(move |other| (one, other)))
    };
    let nodes = pairs(scenario.nodes).filter_map(|(one, other)| {
        let nodes = exchanged(scenario.nodes, one, other);
        let lanes = lanes_renamed(scenario, &nodes).filter(|_| fits(scenario, &nodes))?;
        Some(Renaming { nodes, lanes })
    });
    let clients = pairs(scenario.lanes.len()).filter_map(|(one, other)| {
        let (nodes, lanes) = ((0..scenario.nodes as u8).collect(), &scenario.lanes);
        let asked = |lane: usize| lanes[lane].inputs.iter().map(|(to, _)| to);
        let lanes = exchanged(lanes.len(), one, other);
        asked(one).eq(asked(other)).then_some(Renaming { nodes, lanes })
    });
    nodes.chain(clients).collect()
}

/// Returns whether a renaming preserves which nodes may crash, which have clocks, and the turns of
/// timers.
fn fits(scenario: &AnyScenario, names: &[u8]) -> bool {
    let keeps =
        |nodes: &Vec<NodeId>| nodes.iter().all(|node| nodes.contains(&NodeId(names[node.index()])));
    let stay = |nodes: &[NodeId]| nodes.iter().all(|node| names[node.index()] == node.0);
    let may_crash = scenario.may_crash.as_ref().filter(|_| scenario.faults.crashes > 0);
    may_crash.is_none_or(keeps)
        && keeps(&scenario.clocks.of)
        && scenario.timers.iter().all(|rule| match &rule.firing {
            TimerBound::Turns(turns) => stay(turns),
            TimerBound::Any | TimerBound::Times(_) => true,
        })
}

/// Maps each client to one with the same renamed requests or, failing that, with the same renamed
/// receivers. Their requests are then assumed to correspond, and the search proves it.
fn lanes_renamed(scenario: &AnyScenario, names: &[u8]) -> Option<Vec<u8>> {
    let lanes = &scenario.lanes;
    let renamed = |node: NodeId| names.get(node.index()).map_or(node, |name| NodeId(*name));
    let asks_the_same = |one: usize, other: usize, input_too: bool| {
        let (one, other) = (&lanes[one].inputs, &lanes[other].inputs);
        let pairs = one.iter().zip(other);
        let alike = |((to, input), (other_to, other)): (&(To, Value), &(To, Value))| {
            let to = match to {
                To::Node(node) => To::Node(renamed(*node)),
                To::Any => To::Any,
            };
            let is_input = || match (scenario.input_subject(input), scenario.input_subject(other)) {
                (Some(one), Some(other)) => renamed(one) == other,
                _ => input == other,
            };
            to == *other_to && (!input_too || is_input())
        };
        one.len() == other.len() && pairs.into_iter().all(alike)
    };
    let mut taken: Vec<Option<usize>> = vec![None; lanes.len()];
    for input_too in [true, false] {
        for lane in 0..lanes.len() {
            let is_open = |other: &usize| taken[*other].is_none();
            let open = is_open(&lane).then(|| (lane..lanes.len()).filter(is_open));
            let other = open.and_then(|mut it| it.find(|it| asks_the_same(lane, *it, input_too)));
            if let Some(other) = other {
                (taken[lane], taken[other]) = (Some(other), Some(lane));
            }
        }
    }
    taken.into_iter().map(|lane| lane.map(|lane| lane as u8)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exchanged_indices_share_an_orbit() {
        let renamings: [&[u8]; 3] = [&[0, 1, 2, 3], &[2, 1, 0, 3], &[0, 3, 2, 1]];
        assert_eq!(together(renamings.into_iter()), [[0, 2], [1, 3]]);
    }
}
