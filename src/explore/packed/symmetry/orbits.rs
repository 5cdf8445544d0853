//! The images of ids under renamings.

use crate::explore::packed::symmetry::group::Group;
use crate::explore::packed::tables::UNKNOWN;

/// The images of ids under renamings. Each id belongs to an orbit, and is the image of the orbit's
/// root under some renaming.
#[derive(Debug)]
pub(crate) struct Orbits {
    /// By node and id: the orbit, and the renaming that takes the root to this id. Ids that belong
    /// to no node are stored under node 0.
    entries: Vec<Vec<(u32, u16)>>,
    /// By orbit and renaming: the image of the root.
    images: Vec<u32>,
    /// Whether ids belong to nodes.
    by_node: bool,
}

impl Orbits {
    /// Creates it for ids that each belong to one of `nodes` nodes.
    pub(crate) fn per_node(nodes: usize) -> Orbits {
        Orbits { entries: vec![Vec::new(); nodes], images: Vec::new(), by_node: true }
    }

    /// Creates it for ids that belong to no node.
    pub(crate) fn global() -> Orbits {
        Orbits { by_node: false, ..Orbits::per_node(1) }
    }

    /// Returns whether the images of an id are known.
    #[inline]
    pub(crate) fn contains(&self, node: usize, id: u32) -> bool {
        self.entries[node].get(id as usize).is_some_and(|(orbit, _)| *orbit != UNKNOWN)
    }

    /// Returns the orbit of an id whose images are known.
    pub(crate) fn orbit(&self, node: usize, id: u32) -> u32 {
        self.entries[node][id as usize].0
    }

    /// Returns the image of an id under a renaming.
    #[inline]
    pub(crate) fn image(&self, group: &Group, node: usize, id: u32, renaming: u16) -> u32 {
        let (orbit, from_root) = self.entries[node][id as usize];
        self.images[orbit as usize * group.len() + usize::from(group.product(renaming, from_root))]
    }

    /// Records the image of an id under each renaming, or checks the images if they are known.
    ///
    /// # Errors
    /// Returns a renaming under which the image contradicts what is known.
    pub(crate) fn learn(&mut self, group: &Group, node: usize, images: &[u32]) -> Result<(), u16> {
        let all = 0..group.len() as u16;
        if self.contains(node, images[0]) {
            let differs = |renaming: &u16| {
                self.image(group, node, images[0], *renaming) != images[usize::from(*renaming)]
            };
            return all.into_iter().find(differs).map_or(Ok(()), Err);
        }
        let orbit = (self.images.len() / group.len()) as u32;
        self.images.extend_from_slice(images);
        for renaming in all.clone() {
            let target = if self.by_node { group.node(renaming, node) } else { 0 };
            let known = &mut self.entries[target];
            let id = images[usize::from(renaming)] as usize;
            if known.len() <= id {
                known.resize(id + 1, (UNKNOWN, 0));
            }
            match known[id] {
                (UNKNOWN, _) => known[id] = (orbit, renaming),
                // Two renamings give the same image, so they must agree after every further
                // renaming.
                (same, first) if same == orbit => {
                    let then = |then: u16, renaming: u16| {
                        images[usize::from(group.product(then, renaming))]
                    };
                    if all.clone().any(|next| then(next, renaming) != then(next, first)) {
                        return Err(renaming);
                    }
                }
                _ => return Err(renaming),
            }
        }
        Ok(())
    }

    pub(crate) fn bytes(&self) -> usize {
        self.images.capacity() * 4
            + self.entries.iter().map(|entries| entries.capacity() * 8).sum::<usize>()
    }
}
