//! Requests for missing table entries.

/// A table entry that expansion needs, and that is not filled in yet.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Miss {
    /// The actions of a slot, with the outcomes of those that `usage` certainly allows. If it is
    /// [`UNKNOWN`](super::tables::UNKNOWN), no handler is called.
    Actions { node: u8, slot: u32, usage: u32 },
    /// The action of an input at a slot.
    Input { node: u8, slot: u32, input: u32 },
    /// The outcomes of an action.
    Outcomes { node: u8, slot: u32, action: u32 },
    /// The node's slot after the outcome `nth` of an action.
    Target { node: u8, slot: u32, action: u32, nth: u32 },
    /// The slot after a batch of messages arrives.
    Arrival { node: u8, slot: u32, batch: u32 },
    /// The replies of a slot.
    Replies { node: u8, slot: u32 },
    /// The image of a slot under a renaming.
    Renamed { node: u8, slot: u32, renaming: u16 },
    /// The budget usage after a cost.
    Cost { usage: u32, cost: u32 },
    /// The monitors after an observation.
    Observed { monitors: u32, observed: u32 },
    /// Whether an input is allowed at a node. The state's slots start at `slots` in
    /// [`Misses::slots`].
    InputGuard { node: u8, input: u32, slots: u32 },
    /// The images of a budget usage under all renamings.
    Usage { usage: u32 },
    /// The renamings that sort nodes whose kinds compare as in `pattern`.
    Order { pattern: u32 },
}

/// A list of misses, grouped by the tables that they belong to. It may have duplicates.
#[derive(Default, Debug)]
pub(super) struct Misses {
    /// By node: the misses in its tables.
    by_node: Vec<Vec<Miss>>,
    /// The misses in the tables that all nodes share.
    pub(super) shared: Vec<Miss>,
    /// The slots of the states that have a [`Miss::InputGuard`].
    pub(super) slots: Vec<u32>,
}

impl Misses {
    pub(super) fn push(&mut self, miss: Miss) {
        match miss {
            Miss::Actions { node, .. }
            | Miss::Input { node, .. }
            | Miss::Outcomes { node, .. }
            | Miss::Target { node, .. }
            | Miss::Arrival { node, .. }
            | Miss::Replies { node, .. }
            | Miss::Renamed { node, .. } => self.of_node_mut(node.into()).push(miss),
            Miss::Cost { .. }
            | Miss::Observed { .. }
            | Miss::InputGuard { .. }
            | Miss::Usage { .. }
            | Miss::Order { .. } => self.shared.push(miss),
        }
    }

    /// Adds a [`Miss::InputGuard`] in the state with these slots.
    pub(super) fn push_input_guard(&mut self, node: u8, input: u32, slots: &[u32]) {
        if !self.slots.ends_with(slots) {
            self.slots.extend_from_slice(slots);
        }
        let slots = (self.slots.len() - slots.len()) as u32;
        self.push(Miss::InputGuard { node, input, slots });
    }

    /// Replaces the misses in the tables of a node.
    pub(super) fn set_node(&mut self, node: usize, misses: Vec<Miss>) {
        *self.of_node_mut(node) = misses;
    }

    #[inline]
    fn of_node_mut(&mut self, node: usize) -> &mut Vec<Miss> {
        if self.by_node.len() <= node {
            self.by_node.resize(node + 1, Vec::new());
        }
        &mut self.by_node[node]
    }

    /// Returns the misses in the tables of a node.
    pub(super) fn of_node(&self, node: usize) -> &[Miss] {
        self.by_node.get(node).map_or(&[], |misses| misses)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Miss> {
        self.by_node.iter().flatten().chain(&self.shared)
    }

    pub(super) fn len(&self) -> usize {
        self.by_node.iter().map(Vec::len).sum::<usize>() + self.shared.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(super) fn clear(&mut self) {
        self.by_node.iter_mut().for_each(Vec::clear);
        self.shared.clear();
        self.slots.clear();
    }
}
