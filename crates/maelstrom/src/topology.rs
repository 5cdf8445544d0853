//! The neighbours that the broadcast workload suggests to nodes.

use clap::ValueEnum;
use splitbrain::data;

#[data(Copy, Saved, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Topology {
    Grid,
    Line,
    Total,
    #[value(alias = "tree")]
    Tree2,
    Tree3,
    Tree4,
}

impl Topology {
    /// Returns the neighbours of `node` among `count` nodes, in Maelstrom's order.
    pub fn neighbours(self, node: usize, count: usize) -> Vec<usize> {
        let tree = |degree: usize| {
            let parent = node.checked_sub(1).map(|previous| previous / degree);
            parent.into_iter().chain((1..=degree).map(|child| node * degree + child)).collect()
        };
        let mut neighbours: Vec<usize> = match self {
            Topology::Grid => {
                let side = (count - 1).isqrt() + 1;
                let column = node % side;
                let right = (column + 1 < side).then_some(node + 1);
                let left = (column > 0).then(|| node - 1);
                let around = [Some(node + side), node.checked_sub(side), right, left];
                around.into_iter().flatten().collect()
            }
            Topology::Line => tree(1),
            Topology::Total => (0..count).collect(),
            Topology::Tree2 => tree(2),
            Topology::Tree3 => tree(3),
            Topology::Tree4 => tree(4),
        };
        neighbours.retain(|other| *other < count && *other != node);
        neighbours
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_nodes_have_the_expected_neighbours() {
        let expected: [(_, [&[usize]; 5]); 4] = [
            (Topology::Grid, [&[3, 1], &[4, 2, 0], &[1], &[0, 4], &[1, 3]]),
            (Topology::Line, [&[1], &[0, 2], &[1, 3], &[2, 4], &[3]]),
            (Topology::Tree2, [&[1, 2], &[0, 3, 4], &[0], &[1], &[1]]),
            (Topology::Tree3, [&[1, 2, 3], &[0, 4], &[0], &[0], &[1]]),
        ];
        for (topology, lists) in expected {
            assert_eq!(Vec::from_iter((0..5).map(|node| topology.neighbours(node, 5))), lists);
        }
        assert_eq!(Topology::Total.neighbours(1, 3), [0, 2]);
        assert_eq!(Topology::Grid.neighbours(4, 25), [9, 3]);
    }
}
