//! The dependency graph of a history, with a topological order of its nodes. The graph is built so
//! that its cycles are exactly those that the level forbids.
//!
//! - Levels up to read atomic have no `rw` edges. Read atomic adds the `ww` edges that atomic
//!   visibility requires.
//! - Under snapshot isolation a transaction is two nodes, its snapshot and its commit. `ww` and
//!   `wr` lead from a commit to a snapshot, and `rw` from a snapshot to a commit. So no path has
//!   two `rw` in a row.
//! - Where transactions are serializable, the two are one.
//! - Session order and real-time order lead from a commit to a snapshot. Real time passes through a
//!   chain of nodes, one for each completion, which keeps the number of edges linear.

use std::fmt::Debug;

use super::versions::{Versions, VisibilityOrder};
use super::{
    Anomaly, Dependency, Halt, Isolation, Phenomenon, Poll, Timing, TransactionOutcome, poll,
};
use crate::sorted::sort;

/// The reason for an edge. The numbers identify versions.
#[derive(Clone, Copy)]
enum Cause {
    /// An auxiliary edge: from a snapshot to its commit, or to a chain's end or a completion node.
    None,
    Overwritten(usize, usize),
    Read(usize),
    /// The first version was read, and the second is a later one.
    Missed(usize, usize),
    /// An index into `Graph::visible`.
    Visible(usize),
    Session,
    RealTime,
}

#[derive(Clone, Copy)]
pub(super) struct Edge {
    from: usize,
    to: usize,
    cause: Cause,
    /// The choice of the search that added this edge.
    pub(super) choice: Option<usize>,
}

/// A run of versions of one key, each known to directly follow the previous one.
#[derive(Clone, Copy)]
pub(super) struct Chain {
    first: usize,
    last: usize,
    /// A node after all readers of the last version, so that a single edge orders them all before
    /// another chain.
    end: Option<usize>,
}

pub(super) struct Graph<'a, N> {
    versions: &'a Versions<'a, N>,
    /// The number of nodes per transaction. Chain ends and completions are numbered after these.
    width: usize,
    visible: Vec<VisibilityOrder>,
    edges: Vec<Edge>,
    /// The outgoing and incoming edges of each node.
    outgoing: Vec<Vec<usize>>,
    incoming: Vec<Vec<usize>>,
    /// The topological order, and each node's position in it.
    order: Vec<usize>,
    position: Vec<usize>,
    /// The edge through which the current walk reached each node.
    parent_edge: Vec<Option<usize>>,
    /// The chains whose order is undetermined: for each key with more than two, all but the first.
    pub(super) unordered: Vec<Vec<Chain>>,
    /// The nodes that have moved in the order since this list was last taken.
    pub(super) moved: Vec<usize>,
    /// The number of edges that walks have visited.
    pub(super) steps: u64,
}

impl<'a, N: Debug> Graph<'a, N> {
    /// Builds the graph of the dependencies that the reads show, or returns a short cycle in it.
    pub(super) fn build(
        versions: &'a Versions<'a, N>,
        level: Isolation,
        timings: &[Timing],
        should_continue: Poll<'_>,
    ) -> Result<Self, Halt> {
        let width = if level.has_snapshots() { 2 } else { 1 };
        let nodes = width * versions.committed.len();
        let mut graph = Graph {
            versions,
            width,
            visible: Vec::new(),
            edges: Vec::new(),
            outgoing: vec![Vec::new(); nodes],
            incoming: vec![Vec::new(); nodes],
            order: Vec::new(),
            position: Vec::new(),
            parent_edge: Vec::new(),
            unordered: Vec::new(),
            moved: Vec::new(),
            steps: 0,
        };
        for snapshot in (0..nodes).step_by(2).filter(|_| width == 2) {
            graph.link(snapshot, snapshot + 1, Cause::None);
        }
        let anti = level.has_anti_dependencies();
        for heads in versions.heads() {
            poll(should_continue)?;
            let ends = anti && heads.len() > 1;
            let mut chains: Vec<Chain> =
                heads.iter().map(|head| graph.chain(*head, anti, ends)).collect();
            let first = chains.remove(0);
            for chain in &chains {
                for edge in graph.ordering_edges(first, *chain).into_iter().flatten() {
                    graph.insert(edge);
                }
            }
            if chains.len() > 1 {
                graph.unordered.push(chains);
            }
        }
        if level == Isolation::ReadAtomic {
            graph.link_visible(versions.visible(should_continue)?);
        }
        if level.orders_sessions() {
            graph.link_sessions(timings);
        }
        if level.orders_real_time() {
            graph.link_real_time(timings);
        }
        poll(should_continue)?;
        graph.parent_edge = vec![None; graph.outgoing.len()];
        match graph.topological_sort().as_slice() {
            [] => Ok(graph),
            back_edges => {
                let cycle = graph.short_cycle(back_edges);
                Err(graph.anomaly(&cycle).into())
            }
        }
    }

    fn link_visible(&mut self, orders: Vec<VisibilityOrder>) {
        let versions = self.versions;
        let writer = |version| versions.writer(version).expect("it is not the empty one");
        for (index, order) in orders.iter().enumerate() {
            self.link(writer(order.older), writer(order.newer), Cause::Visible(index));
        }
        self.visible = orders;
    }

    /// Puts each committed transaction after the last acknowledged one of its session.
    fn link_sessions(&mut self, timings: &[Timing]) {
        let committed = (0..timings.len()).filter(|index| self.versions.committed[*index]);
        let mut ordered: Vec<_> =
            committed.filter_map(|index| Some((timings[index].session?, index))).collect();
        sort(&mut ordered);
        let mut last = None;
        for ((session, _), index) in ordered {
            if let Some((_, before)) = last.filter(|(other, _)| *other == session) {
                self.link(self.commit(before), self.snapshot(index), Cause::Session);
            }
            if self.versions.fate(index) == TransactionOutcome::Committed {
                last = Some((session, index));
            }
        }
    }

    /// Puts each committed transaction after all that were acknowledged before it began.
    fn link_real_time(&mut self, timings: &[Timing]) {
        let versions = self.versions;
        let acknowledged = (0..timings.len())
            .filter(|index| versions.fate(*index) == TransactionOutcome::Committed);
        let mut ends: Vec<_> =
            acknowledged.filter_map(|index| Some((timings[index].ended?, index))).collect();
        sort(&mut ends);
        let first = self.node_count();
        for &(_, index) in &ends {
            let completion = self.add_node();
            self.link(self.commit(index), completion, Cause::None);
            if completion > first {
                self.link(completion - 1, completion, Cause::None);
            }
        }
        for (index, timing) in
            timings.iter().enumerate().filter(|(index, _)| versions.committed[*index])
        {
            let before = ends.partition_point(|(ended, _)| Some(*ended) < timing.begun);
            if before > 0 {
                self.link(first + before - 1, self.snapshot(index), Cause::RealTime);
            }
        }
    }

    fn add_node(&mut self) -> usize {
        self.outgoing.push(Vec::new());
        self.incoming.push(Vec::new());
        self.node_count() - 1
    }

    /// Adds the dependencies within the chain that starts at `first`.
    fn chain(&mut self, first: usize, anti: bool, ends: bool) -> Chain {
        let versions = self.versions;
        let mut version = first;
        loop {
            let writer = versions.writer(version);
            let readers = &versions.readers[version];
            if let Some(writer) = writer {
                for &reader in readers {
                    self.link(self.commit(writer), self.snapshot(reader), Cause::Read(version));
                }
            }
            let Some(next) = versions.next[version] else { break };
            let later = versions.writer(next).expect("the empty version follows none");
            if let Some(writer) = writer {
                let cause = Cause::Overwritten(version, next);
                self.link(self.commit(writer), self.snapshot(later), cause);
            }
            for &reader in readers.iter().filter(|reader| anti && **reader != later) {
                self.link(self.snapshot(reader), self.commit(later), Cause::Missed(version, next));
            }
            version = next;
        }
        let readers = &versions.readers[version];
        let end = (ends && !readers.is_empty()).then(|| self.add_node());
        if let Some(end) = end {
            for &reader in readers {
                self.link(self.snapshot(reader), end, Cause::None);
            }
        }
        Chain { first, last: version, end }
    }

    fn snapshot(&self, transaction: usize) -> usize {
        self.width * transaction
    }

    fn commit(&self, transaction: usize) -> usize {
        self.width * (transaction + 1) - 1
    }

    fn link(&mut self, from: usize, to: usize, cause: Cause) {
        self.insert(Edge { from, to, cause, choice: None });
    }

    fn insert(&mut self, edge: Edge) -> usize {
        self.outgoing[edge.from].push(self.edges.len());
        self.incoming[edge.to].push(self.edges.len());
        self.edges.push(edge);
        self.edges.len() - 1
    }

    /// Returns the edges that order chain `one` before chain `other`.
    pub(super) fn ordering_edges(&self, one: Chain, other: Chain) -> [Option<Edge>; 2] {
        let later = self.versions.writer(other.first).expect("the empty version follows none");
        let edge = |from, to, cause| Edge { from, to, cause, choice: None };
        let overwritten = self.versions.writer(one.last).map(|writer| {
            let cause = Cause::Overwritten(one.last, other.first);
            edge(self.commit(writer), self.snapshot(later), cause)
        });
        let missed = |end| edge(end, self.commit(later), Cause::Missed(one.last, other.first));
        [overwritten, one.end.map(missed)]
    }

    /// Returns whether the current order has `one` before `other`.
    pub(super) fn precedes(&self, one: Chain, other: Chain) -> bool {
        let mut edges = self.ordering_edges(one, other).into_iter().flatten();
        edges.all(|edge| self.position[edge.from] < self.position[edge.to])
    }

    /// Returns the nodes that determine the position of `chain`, which must not be the first of its
    /// key: the snapshot and commit of its first writer, the commit of its last, and its end.
    pub(super) fn bounds(&self, chain: Chain) -> [usize; 4] {
        let writer = |version| self.versions.writer(version).expect("it is not the empty one");
        let (first, last) = (writer(chain.first), self.commit(writer(chain.last)));
        [self.snapshot(first), self.commit(first), last, chain.end.unwrap_or(last)]
    }

    /// Returns twice the midpoint of the range that `chain` occupies in the order.
    pub(super) fn midpoint(&self, chain: Chain) -> usize {
        let [_, first, last, end] = self.bounds(chain).map(|node| self.position[node]);
        first + last.max(end)
    }

    pub(super) fn node_count(&self) -> usize {
        self.outgoing.len()
    }

    /// Sorts the nodes topologically, staying close to history order. Returns the back edges; every
    /// cycle contains one.
    fn topological_sort(&mut self) -> Vec<usize> {
        let mut visited = vec![false; self.node_count()];
        let mut position = vec![None; self.node_count()];
        let mut back_edges = Vec::new();
        let mut path = Vec::new();
        let mut count = 0;
        for root in 0..self.node_count() {
            if !std::mem::replace(&mut visited[root], true) {
                path.push((root, 0));
            }
            while let Some((node, next_edge)) = path.pop() {
                let Some(&edge) = self.incoming[node].get(next_edge) else {
                    position[node] = Some(count);
                    count += 1;
                    continue;
                };
                path.push((node, next_edge + 1));
                let from = self.edges[edge].from;
                if !std::mem::replace(&mut visited[from], true) {
                    path.push((from, 0));
                } else if position[from].is_none() {
                    back_edges.push(edge);
                }
            }
        }
        // An auxiliary node comes right after its last predecessor.
        for end in self.width * self.versions.committed.len()..self.node_count() {
            let readers = self.incoming[end].iter().map(|edge| position[self.edges[*edge].from]);
            position[end] = readers.max().flatten();
        }
        let mut positions: Vec<(usize, usize)> = position.into_iter().flatten().zip(0..).collect();
        sort(&mut positions);
        self.order = positions.iter().map(|(_, node)| *node).collect();
        self.position = vec![0; self.node_count()];
        for (position, node) in self.order.iter().enumerate() {
            self.position[*node] = position;
        }
        back_edges
    }

    /// Returns the shortest cycle through one of the `back_edges` edges that a few passes over the
    /// graph can find.
    fn short_cycle(&mut self, back_edges: &[usize]) -> Vec<Edge> {
        let max_steps = 10 * self.edges.len() as u64 + 10_000;
        let mut best: Vec<Edge> = Vec::new();
        for &edge in back_edges {
            let edge = self.edges[edge];
            let max_depth = best.len().checked_sub(2).unwrap_or(usize::MAX);
            if let Err(mut path) = self.bfs(edge, true, max_depth, false) {
                path.push(edge);
                best = path;
            }
            if self.steps > max_steps {
                break;
            }
        }
        best
    }

    /// Searches breadth first to a depth of `max_depth` edges, forward from the target of `closing` or
    /// backward from its source. With `bounded`, visits only nodes between the two in the order.
    /// Returns the nodes reached, or the path that forms a cycle with `closing`.
    fn bfs(
        &mut self,
        closing: Edge,
        forward: bool,
        max_depth: usize,
        bounded: bool,
    ) -> Result<Vec<usize>, Vec<Edge>> {
        let start = if forward { closing.to } else { closing.from };
        let range = self.position[closing.to]..=self.position[closing.from];
        let mut nodes = vec![start];
        let mut done = 0;
        let mut depth = 0;
        while done < nodes.len() && depth < max_depth && self.parent_edge[closing.from].is_none() {
            for index in std::mem::replace(&mut done, nodes.len())..done {
                let edges = if forward { &self.outgoing } else { &self.incoming };
                self.steps += 1 + edges[nodes[index]].len() as u64;
                for &edge in &edges[nodes[index]] {
                    let node = if forward { self.edges[edge].to } else { self.edges[edge].from };
                    let is_new = node != start && self.parent_edge[node].is_none();
                    if is_new && (!bounded || range.contains(&self.position[node])) {
                        self.parent_edge[node] = Some(edge);
                        nodes.push(node);
                    }
                }
            }
            depth += 1;
        }
        let mut path = Vec::new();
        let mut node = closing.from;
        while let Some(edge) = self.parent_edge[node] {
            path.push(self.edges[edge]);
            node = self.edges[edge].from;
        }
        path.reverse();
        for node in &nodes {
            self.parent_edge[*node] = None;
        }
        if path.is_empty() { Ok(nodes) } else { Err(path) }
    }

    /// Returns a path that would form a cycle with `edge`, if there is one.
    pub(super) fn cycle_path(&mut self, edge: Edge) -> Option<Vec<Edge>> {
        self.bfs(edge, true, usize::MAX, true).err()
    }

    /// Adds an edge and repairs the order, or returns the cycle that the edge would close. Only
    /// nodes between its endpoints move.
    pub(super) fn add(&mut self, edge: Edge) -> Result<usize, Vec<Edge>> {
        if self.position[edge.from] > self.position[edge.to] {
            let closed = |mut path: Vec<Edge>| {
                path.push(edge);
                path
            };
            let later = self.bfs(edge, true, usize::MAX, true).map_err(closed)?;
            let earlier = self.bfs(edge, false, usize::MAX, true).map_err(closed)?;
            let mut positions = Vec::new();
            let mut nodes = Vec::new();
            for part in [earlier, later] {
                let mut part: Vec<usize> = part.iter().map(|node| self.position[*node]).collect();
                sort(&mut part);
                nodes.extend(part.iter().map(|position| self.order[*position]));
                positions.append(&mut part);
            }
            sort(&mut positions);
            for (position, node) in positions.into_iter().zip(nodes) {
                self.order[position] = node;
                self.position[node] = position;
                self.moved.push(node);
            }
        }
        Ok(self.insert(edge))
    }

    /// Removes an edge. The order remains valid.
    pub(super) fn remove(&mut self, edge: usize) {
        self.outgoing[self.edges[edge].from].retain(|other| *other != edge);
        self.incoming[self.edges[edge].to].retain(|other| *other != edge);
    }

    /// Returns the committed transactions in commit order.
    pub(super) fn commits(&self) -> Vec<usize> {
        let commits = self.order.iter().filter(|node| (*node + 1) % self.width == 0);
        let transactions = commits.map(|node| node / self.width);
        transactions.filter(|index| self.versions.committed.get(*index) == Some(&true)).collect()
    }

    /// Describes a cycle, starting from its earliest transaction.
    pub(super) fn anomaly(&self, cycle: &[Edge]) -> Anomaly {
        let versions = self.versions;
        let mut edges: Vec<&Edge> =
            cycle.iter().filter(|edge| !matches!(edge.cause, Cause::None)).collect();
        // Session order and real-time order are transitive, so a run of either is one dependency.
        let is_run = |index: usize| {
            let causes = (edges[index].cause, edges[(index + 1) % edges.len()].cause);
            matches!(causes, (Cause::Session, Cause::Session) | (Cause::RealTime, Cause::RealTime))
        };
        let ends: Vec<&Edge> =
            (0..edges.len()).filter(|index| !is_run(*index)).map(|index| edges[index]).collect();
        if !ends.is_empty() {
            edges = ends;
        }
        let first =
            (0..edges.len()).min_by_key(|index| edges[*index].to).expect("a cycle has edges");
        edges.rotate_left(first + 1);
        let mut from = edges[edges.len() - 1].to / self.width;
        // Without an `rw` edge, nothing in the cycle shows why an update precedes the other writes.
        let is_forced = edges
            .iter()
            .all(|edge| edge.choice.is_none() && !matches!(edge.cause, Cause::Missed(..)));
        let mut readers = Vec::new();
        let mut dependencies = Vec::new();
        for edge in edges {
            let to = edge.to / self.width;
            let read = |reader, version| {
                let name = versions.name(reader);
                let key = versions.key(version);
                format!("{name} read {key} {}", versions.describe_state(version))
            };
            let (kind, mut reason) = match edge.cause {
                Cause::Overwritten(earlier, later) => {
                    let key = versions.key(earlier);
                    let earlier = versions.describe_write(earlier);
                    ("ww", format!("{earlier} to {key}, before {}", versions.describe_write(later)))
                }
                Cause::Read(earlier) => (
                    "wr",
                    format!("{}, and {}", versions.describe_write(earlier), read(to, earlier)),
                ),
                Cause::Missed(earlier, later) => (
                    "rw",
                    format!("{}, before {}", read(from, earlier), versions.describe_write(later)),
                ),
                Cause::Visible(index) => {
                    readers.push(self.visible[index].reader);
                    ("ww", versions.describe(self.visible[index]))
                }
                Cause::Session => {
                    let (from, to) = (versions.name(from), versions.name(to));
                    ("process", format!("{from} committed before the same process began {to}"))
                }
                Cause::RealTime => {
                    let (from, to) = (versions.name(from), versions.name(to));
                    ("realtime", format!("{from} committed before {to} began"))
                }
                Cause::None => unreachable!("these are left out"),
            };
            let is_last_update =
                |earlier: usize| versions.next[earlier].is_none() && versions.is_update[earlier];
            let crosses_chains =
                matches!(edge.cause, Cause::Overwritten(earlier, _) if is_last_update(earlier));
            let inferred = edge.choice.is_some() || is_forced && crosses_chains;
            if inferred {
                reason += " (the other order of these writes leads to a cycle, too)";
            }
            dependencies.push(Dependency { from, to, kind, inferred, reason });
            from = to;
        }
        let mut anomaly =
            Anomaly::from_cycle(dependencies, &|transaction| versions.name(transaction));
        for reader in readers {
            anomaly.phenomenon = Phenomenon::FracturedRead;
            if !anomaly.transactions.contains(&reader) {
                anomaly.transactions.push(reader);
            }
        }
        anomaly
    }
}
