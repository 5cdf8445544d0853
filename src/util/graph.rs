//! Algorithms on directed graphs whose vertices are numbered from 0.
//!
//! Edges are followed in the order in which the caller lists them. That order breaks ties, so it
//! decides which counterexample is reported.

/// The low link of a vertex that has not been visited.
const UNVISITED: u32 = 0;
/// The low link of a vertex that is excluded, or whose component is complete.
const CLOSED: u32 = u32::MAX;

/// Finds strongly connected components (Tarjan, "Depth-first search and linear graph algorithms",
/// 1972).
pub(crate) struct Tarjan {
    /// The low link of each vertex, as a position on the stack from 1.
    low: Vec<u32>,
    stack: Vec<u32>,
    path: Vec<PathEntry>,
}

/// A vertex on the path of the depth-first search.
struct PathEntry {
    vertex: u32,
    /// Its position on the stack, from 1.
    position: u32,
    edges_taken: usize,
}

impl Tarjan {
    /// Prepares to search the subgraph of those of the first `count` vertices that are included.
    pub(crate) fn new(count: usize, is_included: impl Fn(usize) -> bool) -> Tarjan {
        let low = (0..count).map(|vertex| if is_included(vertex) { UNVISITED } else { CLOSED });
        Tarjan { low: low.collect(), stack: Vec::new(), path: Vec::new() }
    }

    /// Lets later searches visit these vertices again.
    pub(crate) fn reopen(&mut self, vertices: &[u32]) {
        vertices.iter().for_each(|&vertex| self.low[vertex as usize] = UNVISITED);
    }

    /// Passes each new component that `root` reaches to `on_component`, after all that it leads to.
    /// `targets(vertex, n)` lists the targets of all but the first `n` edges of a vertex, with
    /// `None` for an edge to ignore.
    ///
    /// # Errors
    /// The first error of `poll`, which is called for each vertex.
    pub(crate) fn search<I: Iterator<Item = Option<u32>>, E>(
        &mut self,
        root: u32,
        targets: impl Fn(u32, usize) -> I,
        mut poll: impl FnMut() -> Result<(), E>,
        mut on_component: impl FnMut(&[u32]),
    ) -> Result<(), E> {
        let mut unvisited = (self.low[root as usize] == UNVISITED).then_some(root);
        loop {
            if let Some(vertex) = unvisited.take() {
                poll()?;
                self.stack.push(vertex);
                let position = self.stack.len() as u32;
                self.low[vertex as usize] = position;
                self.path.push(PathEntry { vertex, position, edges_taken: 0 });
            }
            let Some(entry) = self.path.last_mut() else { return Ok(()) };
            let mut low = self.low[entry.vertex as usize];
            for target in targets(entry.vertex, entry.edges_taken) {
                match target.and_then(|target| self.low.get(target as usize)) {
                    // This edge is examined again after its target has been visited.
                    Some(&UNVISITED) => {
                        unvisited = target;
                        break;
                    }
                    Some(&other) => low = low.min(other),
                    None => {}
                }
                entry.edges_taken += 1;
            }
            self.low[entry.vertex as usize] = low;
            if unvisited.is_none() && self.path.pop().is_some_and(|entry| entry.position == low) {
                let first = low as usize - 1;
                on_component(&self.stack[first..]);
                self.stack.drain(first..).for_each(|vertex| self.low[vertex as usize] = CLOSED);
            }
        }
    }
}

/// The tree of a breadth-first search. The caller expands its entries in order.
#[derive(Default)]
pub(crate) struct BreadthFirst {
    /// One bit for each vertex.
    visited: Vec<u64>,
    /// The vertices in order of discovery, each with the index of its parent. A root has its own.
    entries: Vec<(usize, usize)>,
}

impl BreadthFirst {
    pub(crate) fn from_roots(roots: impl IntoIterator<Item = usize>) -> BreadthFirst {
        let mut search = BreadthFirst::default();
        for root in roots {
            search.add(search.len(), root);
        }
        search
    }

    /// Adds a successor of the entry `parent`, and returns whether it is new.
    #[inline]
    pub(crate) fn add(&mut self, parent: usize, vertex: usize) -> bool {
        if vertex / 64 >= self.visited.len() {
            self.visited.resize(vertex / 64 + 1, 0);
        }
        let bit = 1 << (vertex % 64);
        let is_new = self.visited[vertex / 64] & bit == 0;
        if is_new {
            self.visited[vertex / 64] |= bit;
            self.entries.push((vertex, parent));
        }
        is_new
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn vertex(&self, entry: usize) -> usize {
        self.entries[entry].0
    }

    /// Returns the root of an entry and the path from there. `edges` lists the edges of a vertex,
    /// each with its target.
    pub(crate) fn path_to<E, I: Iterator<Item = (E, usize)>>(
        &self,
        mut entry: usize,
        edges: impl Fn(usize) -> I,
    ) -> (usize, Vec<E>) {
        let mut path = Vec::new();
        while let (vertex, parent) = self.entries[entry]
            && parent != entry
        {
            let edge = edges(self.vertex(parent)).find(|(_, target)| *target == vertex);
            path.push(edge.expect("a parent has an edge to its child").0);
            entry = parent;
        }
        path.reverse();
        (self.vertex(entry), path)
    }
}

/// Returns the first of the shortest paths from `start` whose last edge `is_wanted`. `edges` lists
/// the edges of a vertex, each with its target.
pub(crate) fn shortest_path<E, I: Iterator<Item = (E, usize)>>(
    start: usize,
    edges: impl Fn(usize) -> I,
    is_wanted: impl Fn(&E, usize) -> bool,
) -> Option<Vec<E>> {
    let mut search = BreadthFirst::from_roots([start]);
    let mut next = 0;
    while next < search.len() {
        for (edge, target) in edges(search.vertex(next)) {
            if is_wanted(&edge, target) {
                let (_, mut path) = search.path_to(next, &edges);
                path.push(edge);
                return Some(path);
            }
            search.add(next, target);
        }
        next += 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const EDGES: [&[u32]; 5] = [&[2, 1], &[3], &[3], &[0, 4, 1], &[]];

    #[test]
    fn components_come_after_their_successors_and_can_be_split() {
        let components = |tarjan: &mut Tarjan, root| {
            let targets = |vertex, n| EDGES[vertex as usize][n..].iter().copied().map(Some);
            let mut found = Vec::new();
            tarjan
                .search(
                    root,
                    targets,
                    || Ok::<_, ()>(()),
                    |component| found.push(component.to_vec()),
                )
                .map(|()| found)
        };
        let mut tarjan = Tarjan::new(5, |_| true);
        assert_eq!(components(&mut tarjan, 0), Ok(vec![vec![4], vec![0, 2, 3, 1]]));
        tarjan.reopen(&[1, 2, 3]);
        assert_eq!(components(&mut tarjan, 2), Ok(vec![vec![3, 1], vec![2]]));
    }

    #[test]
    fn the_order_of_edges_breaks_ties_between_paths() {
        let edges = |vertex: usize| EDGES[vertex].iter().map(|&to| (to, to as usize));
        assert_eq!(shortest_path(0, edges, |_, to| to == 0), Some(vec![2, 3, 0]));
        assert_eq!(shortest_path(4, edges, |_, _| true), None);
    }
}
