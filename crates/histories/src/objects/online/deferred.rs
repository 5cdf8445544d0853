//! A search that defers the updates of unknown outcome until an answer needs them.
//!
//! The general search tries their subsets blindly. Here the object derives from a mismatched answer
//! which *batch* of them must take effect just before it. A first, *relaxed* pass lets batches
//! overlap. It need not remember them, so it refutes most wrong answers quickly.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::rc::Rc;

use splitbrain_invariants::interrupt::poll;
use splitbrain_invariants::{History, Recorded, Specification};

use super::NoOrder;

/// The number of responses over which the search backtracks before it accepts another batch.
const BATCH_PENALTY: isize = 4;
/// The cost of a configuration, relative to a step in the choice of a batch.
const NODE_COST: u64 = 16;

/// Updates of unknown outcome that take effect together.
#[derive(Clone)]
pub(super) struct Batch {
    /// Indices into [`Mismatch::unknown`], in order of effect.
    pub(super) members: Vec<usize>,
    /// If present, any other members that meet the goal may replace them.
    pub(super) goal: Option<Goal>,
}

/// A sum of some of the first `available` updates of unknown outcome.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Goal {
    pub(super) sum: i64,
    pub(super) available: usize,
}

/// What a batch denies to later ones.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    Update(usize),
    Goal(Goal),
}

/// An answer that differs from the operation's output in `state`.
pub(super) struct Mismatch<'a, S: Specification> {
    pub(super) state: &'a S,
    pub(super) operation: &'a S::Operation,
    pub(super) answer: &'a S::Output,
    /// The updates of unknown outcome that have been invoked, in that order.
    pub(super) unknown: &'a [&'a S::Operation],
    pub(super) batches: &'a [Rc<Batch>],
    pub(super) is_relaxed: bool,
}

pub(super) type Batches = Vec<Rc<Batch>>;

impl<S: Specification> Mismatch<'_, S> {
    /// Returns, for each update of unknown outcome, whether a new batch may have it.
    pub(super) fn free(&self) -> Vec<bool> {
        let mut free = vec![true; self.unknown.len()];
        for batch in self.batches.iter().filter(|_| !self.is_relaxed) {
            batch.members.iter().for_each(|member| free[*member] = false);
        }
        free
    }

    /// Returns the batches, followed by a new one.
    pub(super) fn extended(&self, members: Vec<usize>, goal: Option<Goal>) -> Batches {
        [self.batches, &[Rc::new(Batch { members, goal })]].concat()
    }
}

/// The state that all choices of batches in a search share.
pub(super) struct Context {
    budget: u64,
    /// For each goal that was tried, members that meet it if no other batch competes.
    pub(super) subsets: BTreeMap<Goal, Option<Vec<usize>>>,
}

impl Context {
    pub(super) fn spend(&mut self, steps: u64) -> Result<(), NoOrder> {
        poll();
        self.budget = self.budget.checked_sub(steps).ok_or(NoOrder::GaveUp)?;
        Ok(())
    }
}

/// Returns each minimal way to resolve a mismatch with one more batch.
pub(super) type Explain<S> = fn(&Mismatch<'_, S>, &mut Context) -> Result<Vec<Batches>, NoOrder>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Configuration<S> {
    /// The number of responses that are explained.
    response: usize,
    /// The operations that have taken effect and respond later, sorted.
    early: Vec<usize>,
    state: Rc<S>,
}

struct Node<S> {
    configuration: Configuration<S>,
    batches: Rc<Batches>,
    parent: Option<usize>,
    /// The completed operations since the parent. They follow the new batch, if there is one.
    placed: Vec<usize>,
}

/// What can take effect just before a response.
struct Response {
    /// The completed operations that are open. The responding one is first.
    open: Vec<usize>,
    /// The number of updates of unknown outcome that have been invoked.
    available: usize,
}

struct Search<'a, S: Specification> {
    operations: &'a [Recorded<S::Operation, S::Output>],
    responses: &'a [Response],
    unknown: &'a [usize],
    is_relaxed: bool,
    nodes: Vec<Node<S>>,
    /// The nodes to expand, by progress and then by the number of early operations. The flag says
    /// whether to add the children that need a batch.
    frontier: BinaryHeap<(isize, Reverse<usize>, Reverse<usize>, bool)>,
    visited: BTreeMap<Configuration<S>, Vec<Vec<Claim>>>,
}

/// Returns a linearization of `history`. Gives up after about `limit` configurations.
pub(super) fn search<S: Specification>(
    initial: &S,
    history: &History<S::Operation, S::Output>,
    explain: Explain<S>,
    limit: u64,
) -> Result<Vec<usize>, NoOrder> {
    let operations = history.operations();
    let (mut responses, mut unknown, mut open) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (number, op) in operations.iter().enumerate() {
        match op.ended() {
            Some(end) => open.extend([(end, number)]),
            None => unknown.extend((!S::reads_only(&op.operation)).then_some(number)),
        }
        let next = operations.get(number + 1).map_or(usize::MAX, |next| next.invoked);
        while open.first().is_some_and(|(end, _)| *end < next) {
            let numbers = open.iter().map(|(_, number)| *number).collect();
            responses.push(Response { open: numbers, available: unknown.len() });
            open.pop_first();
        }
    }
    let (responses, unknown) = (&responses[..], &unknown[..]);
    let mut context = Context { budget: NODE_COST * limit, subsets: BTreeMap::new() };
    let mut run = |is_relaxed| {
        let (nodes, frontier, visited) = Default::default();
        Search { operations, responses, unknown, is_relaxed, nodes, frontier, visited }.run(
            initial,
            explain,
            &mut context,
        )
    };
    let order = run(true)?;
    let has_overlap = BTreeSet::from_iter(&order).len() < order.len();
    if has_overlap { run(false) } else { Ok(order) }
}

impl<S: Specification> Search<'_, S> {
    fn run(
        mut self,
        initial: &S,
        explain: Explain<S>,
        context: &mut Context,
    ) -> Result<Vec<usize>, NoOrder> {
        let Search { operations, responses, is_relaxed, .. } = self;
        let updates = Vec::from_iter(self.unknown.iter().map(|at| &operations[*at].operation));
        let configuration =
            Configuration { response: 0, early: Vec::new(), state: Rc::new(initial.clone()) };
        self.add(
            Node { configuration, batches: Rc::default(), parent: None, placed: Vec::new() },
            context,
        )?;
        while let Some((progress, width, Reverse(index), adds_batch)) = self.frontier.pop() {
            let Configuration { response, early, state } = self.nodes[index].configuration.clone();
            let batches = self.nodes[index].batches.clone();
            let Some(Response { open, available }) = responses.get(response) else {
                return Ok(self.order(index));
            };
            if !adds_batch {
                self.frontier.push((progress - BATCH_PENALTY, width, Reverse(index), true));
            }
            for &number in open.iter().filter(|number| !early.contains(number)) {
                let Recorded { operation, outcome, .. } = &operations[number];
                let mut after = S::clone(&state);
                let output = after.apply(operation);
                let child = |state, batches| {
                    let early = [&early[..], &[number]].concat();
                    let configuration = Configuration { response, early, state: Rc::new(state) };
                    Node { configuration, batches, parent: Some(index), placed: vec![number] }
                };
                match (outcome.output().filter(|answer| **answer != output), adds_batch) {
                    (None, false) => self.add(child(after, batches.clone()), context)?,
                    (Some(answer), true) => {
                        let (state, unknown, batches) =
                            (&*state, &updates[..*available], &batches[..]);
                        context.spend(1 + *available as u64 / 4)?;
                        let mismatch =
                            Mismatch { state, operation, answer, unknown, batches, is_relaxed };
                        for batches in explain(&mismatch, context)? {
                            let mut after = state.clone();
                            for &member in &batches[batches.len() - 1].members {
                                after.apply(unknown[member]);
                            }
                            after.apply(operation);
                            self.add(child(after, Rc::new(batches)), context)?;
                        }
                    }
                    // The other expansion of this node adds these children.
                    (None, true) | (Some(_), false) => {}
                }
            }
        }
        Err(NoOrder::Impossible)
    }

    /// Places the operations that only observe the state, and passes the explained responses.
    fn advance(&self, node: &mut Node<S>) {
        let Configuration { response, early, state } = &mut node.configuration;
        while let Some(Response { open, .. }) = self.responses.get(*response) {
            for &number in open {
                let Recorded { operation, outcome, .. } = &self.operations[number];
                if S::reads_only(operation)
                    && !early.contains(&number)
                    && outcome
                        .output()
                        .is_none_or(|answer| *answer == S::clone(state).apply(operation))
                {
                    early.push(number);
                    node.placed.push(number);
                }
            }
            let Some(index) = early.iter().position(|number| *number == open[0]) else { break };
            early.swap_remove(index);
            *response += 1;
        }
        early.sort_unstable();
    }

    /// Adds a node, unless its configuration was visited with a subset of its claims.
    fn add(&mut self, mut node: Node<S>, context: &mut Context) -> Result<(), NoOrder> {
        self.advance(&mut node);
        let mut claims = Vec::new();
        for batch in node.batches.iter().filter(|_| !self.is_relaxed) {
            match batch.goal {
                Some(goal) => claims.push(Claim::Goal(goal)),
                None => claims.extend(batch.members.iter().copied().map(Claim::Update)),
            }
        }
        claims.sort_unstable();
        let visits = self.visited.entry(node.configuration.clone()).or_default();
        context.spend(NODE_COST + (visits.len() + claims.len()) as u64)?;
        let is_subset = |earlier: &Vec<Claim>| {
            let mut rest = claims.iter();
            earlier.iter().all(|claim| rest.find(|other| *other >= claim) == Some(claim))
        };
        if !visits.iter().any(is_subset) {
            visits.push(claims);
            let Configuration { response, early, .. } = &node.configuration;
            let progress = *response as isize - BATCH_PENALTY * node.batches.len() as isize;
            self.frontier.push((progress, Reverse(early.len()), Reverse(self.nodes.len()), false));
            self.nodes.push(node);
        }
        Ok(())
    }

    /// Returns the order that leads to node `last`, whose batches replace those of its ancestors.
    fn order(&self, last: usize) -> Vec<usize> {
        let path = Vec::from_iter(std::iter::successors(Some(last), |at| self.nodes[*at].parent));
        let (mut order, mut batches) = (Vec::new(), 0);
        for node in path.into_iter().rev().map(|index| &self.nodes[index]) {
            for batch in &self.nodes[last].batches[batches..node.batches.len()] {
                order.extend(batch.members.iter().map(|member| self.unknown[*member]));
            }
            batches = node.batches.len();
            order.extend(&node.placed);
        }
        order
    }
}
