//! Network topologies and link properties.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::protocol::{NodeId, Span};
use crate::simulate::plan::latency::Latency;
use crate::simulate::plan::spans;
use crate::util::graph::BreadthFirst;
use crate::util::words::pluralize;

/// A network: a topology and the properties of its links.
///
/// Messages between nodes without a direct link are relayed along a shortest path. Each hop adds
/// latency, and may lose or duplicate the message or be cut. A partition between the endpoints also
/// cuts it. The network does the relaying, so a crashed or paused node does not block traffic that
/// passes through it, but a partitioned one does. Corruption is modelled as loss, as with
/// checksums.
///
/// Loss and duplication end with the fault phase. Latency and bandwidth limits remain.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Network {
    /// Which nodes are linked.
    pub topology: Topology,
    /// The default link, unless the topology or `special` overrides it.
    pub link: Link,
    /// Overrides for individual links, each in one direction.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub special: Vec<SpecialLink>,
}

/// Which nodes are linked. Links are bidirectional.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Topology {
    /// Every pair of nodes.
    Mesh,
    /// Each node and the next, and the last and the first.
    Ring,
    /// One central node and every other.
    Star(NodeId),
    /// A tree with this many children per node, at least 1. `n0` is the root, and levels are filled
    /// in order.
    Tree(u8),
    /// A full mesh of nodes that are grouped, in order, into racks and datacentres. Links within a
    /// rack use [`Network::link`](field@Network::link).
    Racks {
        /// Nodes per rack, at least 1.
        nodes: u8,
        /// Racks per datacentre, at least 1.
        racks: u8,
        /// The links between the racks of a datacentre.
        #[serde(alias = "datacenter")]
        datacentre: Box<Link>,
        /// The links between datacentres.
        between: Box<Link>,
    },
    /// A full mesh with extra latency between regions, indexed by the sender's region and then the
    /// receiver's. Node `n` is in region `n` modulo the number of regions.
    Regions(#[serde(with = "spans::rows")] Vec<Vec<Span>>),
}

/// The properties of a link in one direction.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The latency, excluding time in the queue.
    pub latency: Latency,
    /// How messages are lost in the fault phase.
    #[serde(default, skip_serializing_if = "crate::util::is_default")]
    pub loss: Loss,
    /// How many messages in a million are duplicated in the fault phase. FIFO links duplicate none.
    #[serde(default, skip_serializing_if = "crate::util::is_default")]
    #[serde(deserialize_with = "super::script::millionths")]
    pub duplication: u32,
    /// The bandwidth in messages per second, or 0 for no limit. Excess messages queue. A message
    /// reserves its place in every queue on its route when it is sent.
    #[serde(default, skip_serializing_if = "crate::util::is_default")]
    pub per_second: u32,
    /// Whether messages arrive in order.
    #[serde(default, skip_serializing_if = "crate::util::is_default")]
    pub fifo: bool,
}

/// How a link loses messages. Probabilities are in parts per million.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Loss {
    /// Each message is lost independently with this probability.
    Independent(#[serde(deserialize_with = "super::script::millionths")] u32),
    /// Burst loss (Gilbert 1960, Elliott 1963): with each message, the link may switch between a
    /// good and a bad state, and each state has its own loss rate.
    Bursty {
        /// The probability that a burst begins.
        #[serde(deserialize_with = "super::script::millionths")]
        begins: u32,
        /// The probability that a burst ends.
        #[serde(deserialize_with = "super::script::millionths")]
        ends: u32,
        /// The loss rate during a burst.
        #[serde(deserialize_with = "super::script::millionths")]
        within: u32,
        /// The loss rate between bursts.
        #[serde(deserialize_with = "super::script::millionths")]
        between: u32,
    },
}

impl Default for Loss {
    fn default() -> Loss {
        Loss::Independent(0)
    }
}

/// An override for one direction of a link.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SpecialLink {
    /// The sender.
    pub from: NodeId,
    /// The receiver, which must be a neighbour.
    pub to: NodeId,
    /// The link's properties.
    pub link: Link,
}

impl Link {
    /// Returns a link with this latency, no loss and unlimited bandwidth.
    pub fn with_latency(latency: Latency) -> Link {
        Link { latency, loss: Loss::default(), duplication: 0, per_second: 0, fifo: false }
    }

    fn error(&self) -> Option<String> {
        let shares = match self.loss {
            Loss::Independent(share) => vec![share],
            Loss::Bursty { begins, ends, within, between } => vec![begins, ends, within, between],
        };
        let share = shares.into_iter().chain([self.duplication]).find(|share| *share > 1_000_000);
        let share = share.map(|share| format!("{share} in a million is too many"));
        share.or_else(|| self.latency.error())
    }
}

impl Network {
    /// Returns the link between two nodes and the topology's extra latency, or `None` if they are
    /// not neighbours.
    pub(in crate::simulate) fn link(
        &self,
        nodes: usize,
        from: NodeId,
        to: NodeId,
    ) -> Option<(&Link, Span)> {
        let (low, high) = (from.index().min(to.index()), from.index().max(to.index()));
        if low == high {
            return None;
        }
        let usual = |linked: bool| linked.then_some((&self.link, Span::ZERO));
        let (link, extra) = match &self.topology {
            Topology::Mesh => usual(true),
            Topology::Ring => usual(low + 1 == high || (low == 0 && high + 1 == nodes)),
            Topology::Star(centre) => usual(from == *centre || to == *centre),
            Topology::Tree(children) => usual((high - 1) / usize::from((*children).max(1)) == low),
            Topology::Racks { nodes, racks, datacentre, between } => {
                let nodes = usize::from(*nodes).max(1);
                let racks = usize::from(*racks).max(1);
                let (low, high) = (low / nodes, high / nodes);
                let link = match (low == high, low / racks == high / racks) {
                    (true, _) => &self.link,
                    (false, true) => datacentre,
                    (false, false) => between,
                };
                Some((link, Span::ZERO))
            }
            Topology::Regions(spans) => {
                let region = |node: NodeId| node.index() % spans.len().max(1);
                let row = spans.get(region(from));
                let span = row.and_then(|row| row.get(region(to))).copied();
                Some((&self.link, span.unwrap_or(Span::ZERO)))
            }
        }?;
        let special = self.special.iter().find(|special| (special.from, special.to) == (from, to));
        Some((special.map_or(link, |special| &special.link), extra))
    }

    /// Returns the next hop, indexed by current node and destination.
    pub(in crate::simulate) fn next_hops(&self, nodes: usize) -> Vec<Vec<NodeId>> {
        let all = || (0..nodes).map(NodeId::at);
        let direct = match self.topology {
            Topology::Mesh | Topology::Racks { .. } | Topology::Regions(_) => true,
            Topology::Ring | Topology::Star(_) | Topology::Tree(_) => false,
        };
        let mut hops: Vec<Vec<NodeId>> = vec![all().collect(); nodes];
        if direct {
            return hops;
        }
        let neighbours: Vec<Vec<NodeId>> = all()
            .map(|from| all().filter(|to| self.link(nodes, from, *to).is_some()).collect())
            .collect();
        for target in all().map(NodeId::index) {
            let mut search = BreadthFirst::from_roots([target]);
            let mut next = 0;
            while next < search.len() {
                let node = search.vertex(next);
                for neighbour in &neighbours[node] {
                    if search.add(next, neighbour.index()) {
                        hops[neighbour.index()][target] = NodeId::at(node);
                    }
                }
                next += 1;
            }
        }
        hops
    }

    /// Returns the nodes that the network names.
    pub(in crate::simulate) fn named_nodes(&self) -> Vec<NodeId> {
        let centre = match self.topology {
            Topology::Star(centre) => Some(centre),
            Topology::Mesh
            | Topology::Ring
            | Topology::Tree(_)
            | Topology::Racks { .. }
            | Topology::Regions(_) => None,
        };
        let special = self.special.iter().flat_map(|special| [special.from, special.to]);
        centre.into_iter().chain(special).collect()
    }

    /// Returns an error message if a special link joins nodes that are not neighbours.
    pub(in crate::simulate) fn misplaced_special_link(&self, nodes: usize) -> Option<String> {
        let is_missing =
            |special: &&SpecialLink| self.link(nodes, special.from, special.to).is_none();
        self.special.iter().find(is_missing).map(|SpecialLink { from, to, .. }| {
            format!("{} has no link from {from} to {to}; name two neighbours", self.topology)
        })
    }

    /// Returns whether any link loses messages.
    pub(in crate::simulate) fn loses(&self) -> bool {
        self.links().into_iter().any(|link| match link.loss {
            Loss::Independent(share) => share > 0,
            Loss::Bursty { begins, within, between, .. } => between > 0 || begins.min(within) > 0,
        })
    }

    /// Returns whether a link has a rate of duplication although it is FIFO, and so duplicates none.
    pub(in crate::simulate) fn ignores_duplication(&self) -> bool {
        self.links().into_iter().any(|link| link.fifo && link.duplication > 0)
    }

    /// Returns whether any link duplicates messages.
    pub(in crate::simulate) fn duplicates(&self) -> bool {
        self.links().into_iter().any(|link| link.duplication > 0)
    }

    /// Returns all link definitions.
    fn links(&self) -> Vec<&Link> {
        let mut links = vec![&self.link];
        links.extend(self.special.iter().map(|special| &special.link));
        if let Topology::Racks { datacentre, between, .. } = &self.topology {
            links.extend([&**datacentre, &**between]);
        }
        links
    }

    /// Returns an error message if the network is invalid.
    pub(in crate::simulate) fn error(&self) -> Option<String> {
        let shape = match &self.topology {
            Topology::Tree(0) => Some("a tree has at least 1 child per node".to_string()),
            Topology::Racks { nodes: 0, .. } | Topology::Racks { racks: 0, .. } => {
                Some("a rack has at least 1 node, a datacentre at least 1 rack".to_string())
            }
            Topology::Regions(rows) => regions_error(rows),
            Topology::Mesh
            | Topology::Ring
            | Topology::Star(_)
            | Topology::Tree(_)
            | Topology::Racks { .. } => None,
        };
        shape.or_else(|| self.links().into_iter().find_map(Link::error))
    }
}

fn regions_error(rows: &[Vec<Span>]) -> Option<String> {
    let regions = rows.len();
    let ragged = rows.iter().find(|row| row.len() != regions);
    let long = rows.iter().flatten().find(|span| **span > Latency::MOST);
    match (regions, ragged, long) {
        (0, ..) => Some("there is no region; write a row and a column for each".to_string()),
        (_, Some(row), _) => Some(format!(
            "a row of {} durations for {regions} regions; write a row and a column for each",
            row.len()
        )),
        (_, None, Some(span)) => {
            Some(format!("{span} is too long; write at most {}", Latency::MOST))
        }
        (_, None, None) => None,
    }
}

impl fmt::Display for Topology {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Topology::Mesh => f.write_str("a full mesh"),
            Topology::Ring => f.write_str("a ring"),
            Topology::Star(centre) => write!(f, "a star around {centre}"),
            Topology::Tree(children) => write!(f, "a tree, {children} children per node"),
            Topology::Racks { nodes, racks, datacentre, between } => write!(
                f,
                "racks of {nodes} (between them {}), datacentres of {racks} racks (between them {})",
                datacentre.latency, between.latency
            ),
            Topology::Regions(rows) => write!(f, "{} regions", rows.len()),
        }
    }
}

/// Formats the latency and every property that is not the default.
impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = |share: u32| f64::from(share) / 10_000.0;
        write!(f, "{}", self.latency)?;
        match self.loss {
            Loss::Independent(0) => {}
            Loss::Independent(share) => write!(f, ", loss {} %", percent(share))?,
            Loss::Bursty { begins, ends, within, between } => write!(
                f,
                ", loss {} %, in bursts {} % (bursts begin with {} %, end with {} % of messages)",
                percent(between),
                percent(within),
                percent(begins),
                percent(ends)
            )?,
        }
        if self.duplication > 0 {
            write!(f, ", duplication {} %", percent(self.duplication))?;
        }
        if self.per_second > 0 {
            write!(f, ", {} a second", pluralize(self.per_second, "message"))?;
        }
        f.write_str(if self.fifo { ", in order" } else { "" })
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; a link takes {}", self.topology, self.link)?;
        for SpecialLink { from, to, link } in &self.special {
            write!(f, "; {from} to {to} {link}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;
    use crate::protocol::time::Units;

    fn with(topology: Topology) -> Network {
        Network {
            topology,
            link: Link::with_latency(Latency::Constant(1.ms())),
            special: Vec::new(),
        }
    }

    /// Returns the route between two nodes, including both.
    fn route(network: &Network, nodes: usize, from: u8, to: u8) -> Vec<u8> {
        let next_hops = network.next_hops(nodes);
        let mut route = vec![from];
        while *route.last().expect("the first") != to {
            let current = usize::from(*route.last().expect("the first"));
            route.push(next_hops[current][usize::from(to)].0);
            assert!(route.len() <= nodes, "{route:?} does not end");
        }
        route
    }

    #[test]
    fn messages_go_along_a_shortest_path_of_links() {
        for (topology, nodes, from, to, expected) in [
            (Topology::Mesh, 5, 1, 4, vec![1, 4]),
            (Topology::Ring, 5, 0, 2, vec![0, 1, 2]),
            (Topology::Ring, 5, 0, 3, vec![0, 4, 3]),
            (Topology::Ring, 1, 0, 0, vec![0]),
            (Topology::Ring, 2, 1, 0, vec![1, 0]),
            (Topology::Star(NodeId(2)), 5, 0, 4, vec![0, 2, 4]),
            (Topology::Star(NodeId(2)), 5, 2, 4, vec![2, 4]),
            (Topology::Tree(2), 7, 3, 4, vec![3, 1, 4]),
            (Topology::Tree(2), 7, 3, 6, vec![3, 1, 0, 2, 6]),
            (Topology::Tree(1), 4, 3, 0, vec![3, 2, 1, 0]),
        ] {
            let network = with(topology);
            assert_eq!(route(&network, nodes, from, to), expected, "{network}");
        }
    }

    #[test]
    fn every_node_reaches_every_other_in_each_topology() {
        let topologies = [Topology::Ring, Topology::Star(NodeId(0)), Topology::Tree(3)];
        for network in topologies.map(with) {
            for nodes in 1..9_u8 {
                for (from, to) in (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to))) {
                    let path = route(&network, usize::from(nodes), from, to);
                    let linked = |pair: &[u8]| {
                        let [from, to] = [NodeId(pair[0]), NodeId(pair[1])];
                        network.link(usize::from(nodes), from, to).is_some()
                    };
                    assert!(path.windows(2).all(linked), "{network}: {path:?}");
                }
            }
        }
    }

    #[test]
    fn racks_and_regions_select_their_links() {
        let link_with = |span| Box::new(Link::with_latency(Latency::Constant(span)));
        let datacentre = link_with(5.ms());
        let between = link_with(90.ms());
        let racks = with(Topology::Racks { nodes: 2, racks: 2, datacentre, between });
        let latency = |network: &Network, from, to| {
            let (link, extra) = network.link(8, NodeId(from), NodeId(to)).expect("a link");
            let Latency::Constant(span) = link.latency else { unreachable!("all are constant") };
            span + extra
        };
        for (from, to, expected) in
            [(0, 1, 1.ms()), (1, 2, 5.ms()), (0, 3, 5.ms()), (3, 4, 90.ms()), (7, 0, 90.ms())]
        {
            assert_eq!(latency(&racks, from, to), expected, "{from} to {to}");
        }
        let mut regions = with(Topology::Regions(vec![vec![0.ms(), 7.ms()], vec![9.ms(), 0.ms()]]));
        for (from, to, expected) in
            [(0, 1, 8.ms()), (1, 0, 10.ms()), (0, 2, 1.ms()), (2, 3, 8.ms())]
        {
            assert_eq!(latency(&regions, from, to), expected, "{from} to {to}");
        }
        let link = *link_with(3.ms());
        regions.special.push(SpecialLink { from: NodeId(0), to: NodeId(1), link });
        assert_eq!(latency(&regions, 0, 1), 10.ms(), "the region's span comes on top");
        assert_eq!(latency(&regions, 1, 0), 10.ms(), "the other direction is as it was");
    }

    #[test]
    fn invalid_networks_are_reported() {
        let ragged = Topology::Regions(vec![vec![0.ms()], vec![0.ms(), 1.ms()]]);
        let link = Link { duplication: 1_000_001, ..Link::with_latency(Latency::Constant(1.ms())) };
        for network in [
            with(Topology::Tree(0)),
            with(Topology::Regions(vec![])),
            with(ragged),
            with(Topology::Regions(vec![vec![3_601.s()]])),
            Network { link, ..with(Topology::Mesh) },
        ] {
            pin(&network.error().expect("it is wrong"));
        }
    }
}
