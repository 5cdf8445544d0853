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

use super::versions::{Versions, Visible};
use super::{Anomaly, Dependency, Fate, Halt, Isolation, Phenomenon, Poll, Timing, poll};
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
    visible: Vec<Visible>,
    edges: Vec<Edge>,
    /// The outgoing and incoming edges of each node.
    leaving: Vec<Vec<usize>>,
    coming: Vec<Vec<usize>>,
    /// The topological order, and each node's position in it.
    order: Vec<usize>,
    place: Vec<usize>,
    /// The edge through which the current walk reached each node.
    reached: Vec<Option<usize>>,
    /// The chains whose order is undetermined: for each key with more than two, all but the first.
    pub(super) open: Vec<Vec<Chain>>,
    /// The nodes that have moved in the order since this list was last taken.
    pub(super) moved: Vec<usize>,
    /// The number of edges that walks have visited.
    pub(super) steps: u64,
}

impl<'a, N: Debug> Graph<'a, N> {
    /// Builds the graph of the dependencies that the reads show, or returns a short cycle in it.
    pub(super) fn of(
        versions: &'a Versions<'a, N>,
        level: Isolation,
        timings: &[Timing],
        may_go_on: Poll<'_>,
    ) -> Result<Self, Halt> {
        let width = if level.has_snapshots() { 2 } else { 1 };
        let nodes = width * versions.committed.len();
        let mut graph = Graph {
            versions,
            width,
            visible: Vec::new(),
            edges: Vec::new(),
            leaving: vec![Vec::new(); nodes],
            coming: vec![Vec::new(); nodes],
            order: Vec::new(),
            place: Vec::new(),
            reached: Vec::new(),
            open: Vec::new(),
            moved: Vec::new(),
            steps: 0,
        };
        for snapshot in (0..nodes).step_by(2).filter(|_| width == 2) {
            graph.link(snapshot, snapshot + 1, Cause::None);
        }
        let anti = level.has_anti_dependencies();
        for heads in versions.heads() {
            poll(may_go_on)?;
            let ends = anti && heads.len() > 1;
            let mut chains: Vec<Chain> =
                heads.iter().map(|head| graph.chain(*head, anti, ends)).collect();
            let first = chains.remove(0);
            for chain in &chains {
                for edge in graph.between(first, *chain).into_iter().flatten() {
                    graph.insert(edge);
                }
            }
            if chains.len() > 1 {
                graph.open.push(chains);
            }
        }
        if level == Isolation::ReadAtomic {
            graph.link_visible(versions.visible(may_go_on)?);
        }
        if level.orders_sessions() {
            graph.link_sessions(timings);
        }
        if level.orders_real_time() {
            graph.link_real_time(timings);
        }
        poll(may_go_on)?;
        graph.reached = vec![None; graph.leaving.len()];
        match graph.arrange().as_slice() {
            [] => Ok(graph),
            closing => {
                let cycle = graph.short_cycle(closing);
                Err(graph.anomaly(&cycle).into())
            }
        }
    }

    fn link_visible(&mut self, orders: Vec<Visible>) {
        let versions = self.versions;
        let writer = |version| versions.writer(version).expect("it is not the empty one");
        for (at, order) in orders.iter().enumerate() {
            self.link(writer(order.older), writer(order.newer), Cause::Visible(at));
        }
        self.visible = orders;
    }

    /// Puts each committed transaction after the last acknowledged one of its session.
    fn link_sessions(&mut self, timings: &[Timing]) {
        let committed = (0..timings.len()).filter(|at| self.versions.committed[*at]);
        let mut ordered: Vec<_> =
            committed.filter_map(|at| Some((timings[at].session?, at))).collect();
        sort(&mut ordered);
        let mut last = None;
        for ((session, _), at) in ordered {
            if let Some((_, before)) = last.filter(|(other, _)| *other == session) {
                self.link(self.commit(before), self.snapshot(at), Cause::Session);
            }
            if self.versions.fate(at) == Fate::Committed {
                last = Some((session, at));
            }
        }
    }

    /// Puts each committed transaction after all that were acknowledged before it began.
    fn link_real_time(&mut self, timings: &[Timing]) {
        let versions = self.versions;
        let acknowledged = (0..timings.len()).filter(|at| versions.fate(*at) == Fate::Committed);
        let mut ends: Vec<_> =
            acknowledged.filter_map(|at| Some((timings[at].ended?, at))).collect();
        sort(&mut ends);
        let first = self.nodes();
        for &(_, at) in &ends {
            let completion = self.add_node();
            self.link(self.commit(at), completion, Cause::None);
            if completion > first {
                self.link(completion - 1, completion, Cause::None);
            }
        }
        for (at, timing) in timings.iter().enumerate().filter(|(at, _)| versions.committed[*at]) {
            let before = ends.partition_point(|(ended, _)| Some(*ended) < timing.begun);
            if before > 0 {
                self.link(first + before - 1, self.snapshot(at), Cause::RealTime);
            }
        }
    }

    fn add_node(&mut self) -> usize {
        self.leaving.push(Vec::new());
        self.coming.push(Vec::new());
        self.nodes() - 1
    }

    /// Adds the dependencies within the chain that starts at `first`.
    fn chain(&mut self, first: usize, anti: bool, ends: bool) -> Chain {
        let versions = self.versions;
        let mut version = first;
        loop {
            let (writer, readers) = (versions.writer(version), &versions.readers[version]);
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
        self.leaving[edge.from].push(self.edges.len());
        self.coming[edge.to].push(self.edges.len());
        self.edges.push(edge);
        self.edges.len() - 1
    }

    /// Returns the edges that order chain `one` before chain `other`.
    pub(super) fn between(&self, one: Chain, other: Chain) -> [Option<Edge>; 2] {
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
    pub(super) fn has_before(&self, one: Chain, other: Chain) -> bool {
        let mut edges = self.between(one, other).into_iter().flatten();
        edges.all(|edge| self.place[edge.from] < self.place[edge.to])
    }

    /// Returns the nodes that determine the position of `chain`, which must not be the first of its
    /// key: the snapshot and commit of its first writer, the commit of its last, and its end.
    pub(super) fn bounds(&self, chain: Chain) -> [usize; 4] {
        let writer = |version| self.versions.writer(version).expect("it is not the empty one");
        let (first, last) = (writer(chain.first), self.commit(writer(chain.last)));
        [self.snapshot(first), self.commit(first), last, chain.end.unwrap_or(last)]
    }

    /// Returns twice the midpoint of the range that `chain` occupies in the order.
    pub(super) fn middle(&self, chain: Chain) -> usize {
        let [_, first, last, end] = self.bounds(chain).map(|node| self.place[node]);
        first + last.max(end)
    }

    pub(super) fn nodes(&self) -> usize {
        self.leaving.len()
    }

    /// Sorts the nodes topologically, staying close to history order. Returns the back edges; every
    /// cycle contains one.
    fn arrange(&mut self) -> Vec<usize> {
        let (mut begun, mut place) = (vec![false; self.nodes()], vec![None; self.nodes()]);
        let (mut closing, mut path, mut placed) = (Vec::new(), Vec::new(), 0);
        for root in 0..self.nodes() {
            if !std::mem::replace(&mut begun[root], true) {
                path.push((root, 0));
            }
            while let Some((node, looked_at)) = path.pop() {
                let Some(&edge) = self.coming[node].get(looked_at) else {
                    place[node] = Some(placed);
                    placed += 1;
                    continue;
                };
                path.push((node, looked_at + 1));
                let from = self.edges[edge].from;
                if !std::mem::replace(&mut begun[from], true) {
                    path.push((from, 0));
                } else if place[from].is_none() {
                    closing.push(edge);
                }
            }
        }
        // An auxiliary node comes right after its last predecessor.
        for end in self.width * self.versions.committed.len()..self.nodes() {
            let readers = self.coming[end].iter().map(|edge| place[self.edges[*edge].from]);
            place[end] = readers.max().flatten();
        }
        let mut places: Vec<(usize, usize)> = place.into_iter().flatten().zip(0..).collect();
        sort(&mut places);
        self.order = places.iter().map(|(_, node)| *node).collect();
        self.place = vec![0; self.nodes()];
        for (place, node) in self.order.iter().enumerate() {
            self.place[*node] = place;
        }
        closing
    }

    /// Returns the shortest cycle through one of the `closing` edges that a few passes over the
    /// graph can find.
    fn short_cycle(&mut self, closing: &[usize]) -> Vec<Edge> {
        let enough = 10 * self.edges.len() as u64 + 10_000;
        let mut best: Vec<Edge> = Vec::new();
        for &edge in closing {
            let edge = self.edges[edge];
            let most = best.len().checked_sub(2).unwrap_or(usize::MAX);
            if let Err(mut path) = self.walk(edge, true, most, false) {
                path.push(edge);
                best = path;
            }
            if self.steps > enough {
                break;
            }
        }
        best
    }

    /// Searches breadth first to a depth of `most` edges, forward from the target of `closing` or
    /// backward from its source. With `within`, visits only nodes between the two in the order.
    /// Returns the nodes reached, or the path that forms a cycle with `closing`.
    fn walk(
        &mut self,
        closing: Edge,
        forward: bool,
        most: usize,
        within: bool,
    ) -> Result<Vec<usize>, Vec<Edge>> {
        let start = if forward { closing.to } else { closing.from };
        let between = self.place[closing.to]..=self.place[closing.from];
        let (mut nodes, mut done, mut far) = (vec![start], 0, 0);
        while done < nodes.len() && far < most && self.reached[closing.from].is_none() {
            for at in std::mem::replace(&mut done, nodes.len())..done {
                let edges = if forward { &self.leaving } else { &self.coming };
                self.steps += 1 + edges[nodes[at]].len() as u64;
                for &edge in &edges[nodes[at]] {
                    let node = if forward { self.edges[edge].to } else { self.edges[edge].from };
                    let is_new = node != start && self.reached[node].is_none();
                    if is_new && (!within || between.contains(&self.place[node])) {
                        self.reached[node] = Some(edge);
                        nodes.push(node);
                    }
                }
            }
            far += 1;
        }
        let (mut path, mut node) = (Vec::new(), closing.from);
        while let Some(edge) = self.reached[node] {
            path.push(self.edges[edge]);
            node = self.edges[edge].from;
        }
        path.reverse();
        for node in &nodes {
            self.reached[*node] = None;
        }
        if path.is_empty() { Ok(nodes) } else { Err(path) }
    }

    /// Returns a path that would form a cycle with `edge`, if there is one.
    pub(super) fn closed_by(&mut self, edge: Edge) -> Option<Vec<Edge>> {
        self.walk(edge, true, usize::MAX, true).err()
    }

    /// Adds an edge and repairs the order, or returns the cycle that the edge would close. Only
    /// nodes between its endpoints move.
    pub(super) fn add(&mut self, edge: Edge) -> Result<usize, Vec<Edge>> {
        if self.place[edge.from] > self.place[edge.to] {
            let closed = |mut path: Vec<Edge>| {
                path.push(edge);
                path
            };
            let later = self.walk(edge, true, usize::MAX, true).map_err(closed)?;
            let earlier = self.walk(edge, false, usize::MAX, true).map_err(closed)?;
            let (mut places, mut nodes) = (Vec::new(), Vec::new());
            for part in [earlier, later] {
                let mut part: Vec<usize> = part.iter().map(|node| self.place[*node]).collect();
                sort(&mut part);
                nodes.extend(part.iter().map(|place| self.order[*place]));
                places.append(&mut part);
            }
            sort(&mut places);
            for (place, node) in places.into_iter().zip(nodes) {
                (self.order[place], self.place[node]) = (node, place);
                self.moved.push(node);
            }
        }
        Ok(self.insert(edge))
    }

    /// Removes an edge. The order remains valid.
    pub(super) fn remove(&mut self, edge: usize) {
        self.leaving[self.edges[edge].from].retain(|other| *other != edge);
        self.coming[self.edges[edge].to].retain(|other| *other != edge);
    }

    /// Returns the committed transactions in commit order.
    pub(super) fn commits(&self) -> Vec<usize> {
        let commits = self.order.iter().filter(|node| (*node + 1) % self.width == 0);
        let transactions = commits.map(|node| node / self.width);
        transactions.filter(|at| self.versions.committed.get(*at) == Some(&true)).collect()
    }

    /// Describes a cycle, starting from its earliest transaction.
    pub(super) fn anomaly(&self, cycle: &[Edge]) -> Anomaly {
        let versions = self.versions;
        let mut edges: Vec<&Edge> =
            cycle.iter().filter(|edge| !matches!(edge.cause, Cause::None)).collect();
        // Session order and real-time order are transitive, so a run of either is one dependency.
        let is_run = |at: usize| {
            let causes = (edges[at].cause, edges[(at + 1) % edges.len()].cause);
            matches!(causes, (Cause::Session, Cause::Session) | (Cause::RealTime, Cause::RealTime))
        };
        let ends: Vec<&Edge> =
            (0..edges.len()).filter(|at| !is_run(*at)).map(|at| edges[at]).collect();
        if !ends.is_empty() {
            edges = ends;
        }
        let first = (0..edges.len()).min_by_key(|at| edges[*at].to).expect("a cycle has edges");
        edges.rotate_left(first + 1);
        let mut from = edges[edges.len() - 1].to / self.width;
        // Without an `rw` edge, nothing in the cycle shows why an update precedes the other writes.
        let is_forced =
            edges.iter().all(|it| it.choice.is_none() && !matches!(it.cause, Cause::Missed(..)));
        let mut readers = Vec::new();
        let mut dependencies = Vec::new();
        for edge in edges {
            let to = edge.to / self.width;
            let read = |reader, version| {
                let (name, key) = (versions.name(reader), versions.key(version));
                format!("{name} read {key} {}", versions.state(version))
            };
            let (kind, mut reason) = match edge.cause {
                Cause::Overwritten(one, later) => {
                    let (key, one) = (versions.key(one), versions.making(one));
                    ("ww", format!("{one} to {key}, before {}", versions.making(later)))
                }
                Cause::Read(one) => {
                    ("wr", format!("{}, and {}", versions.making(one), read(to, one)))
                }
                Cause::Missed(one, later) => {
                    ("rw", format!("{}, before {}", read(from, one), versions.making(later)))
                }
                Cause::Visible(at) => {
                    readers.push(self.visible[at].reader);
                    ("ww", versions.describe(self.visible[at]))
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
                |one: usize| versions.next[one].is_none() && versions.is_update[one];
            let leaps = matches!(edge.cause, Cause::Overwritten(one, _) if is_last_update(one));
            let inferred = edge.choice.is_some() || is_forced && leaps;
            if inferred {
                reason += " (the other order of these writes leads to a cycle, too)";
            }
            dependencies.push(Dependency { from, to, kind, inferred, reason });
            from = to;
        }
        let mut anomaly = Anomaly::round(dependencies, &|transaction| versions.name(transaction));
        for reader in readers {
            anomaly.phenomenon = Phenomenon::FracturedRead;
            if !anomaly.transactions.contains(&reader) {
                anomaly.transactions.push(reader);
            }
        }
        anomaly
    }
}
