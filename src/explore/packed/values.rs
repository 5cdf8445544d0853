//! The values that ids refer to.
//!
//! A handler's result is cached by local state and cause, because it does not depend on the
//! mailbox, the budgets, the monitors or other nodes. Handlers are called through [`Node::try_handle`],
//! and their effects are applied by the same `Mailbox`, [`BudgetUsage`] and `Dispatcher` as in `World` and
//! `SearchState`.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::explore::error::Asymmetry;
use crate::explore::packed::interned::{Interned, Lookup};
use crate::explore::packed::node_values::{NodeValues, timer_words};
use crate::explore::packed::rows::Rows;
use crate::explore::packed::symmetry::proof::{ValueImages, renamed_input};
use crate::explore::packed::tables::{
    Class, Extra, FORBIDDEN, IMPURE, InputGuardCache, NodeTable, OUTSIDE, Tables, UNCHECKED,
    UNKNOWN,
};
use crate::explore::packed::templates::{ActionKind, Template, Templates};
use crate::explore::packed::trace::{NO_OUTCOME, PackedStep};
use crate::protocol::{ClientId, NodeId, Panic};
use crate::scenario::budget::Charge;
use crate::scenario::{Bound, BudgetUsage, To};
use crate::system::search_state::monitors_with;
use crate::system::untyped::{
    AnyAct, AnyInvariant, AnyNode, AnyScenario, AnyStep, AnyWatch, AnyWorld, Value,
};
use crate::system::waiting::{RequestEffect, WaitingClients};
use crate::system::{MessageAction, Observations, SearchState};

/// The interned values of one search.
pub(super) struct Values<'a> {
    pub(super) scenario: &'a AnyScenario,
    /// Whether an invariant that is checked in each state depends on messages in flight.
    pub(super) reads_messages: bool,
    pub(super) nodes: Vec<NodeValues>,
    pub(super) calls: Vec<Calls>,
    pub(super) usages: Interned<Usage>,
    pub(super) monitors: Interned<Arc<Vec<AnyWatch>>>,
    /// The indices of the monitors that have a predicate, and the states that those have had together.
    with_predicates: Vec<usize>,
    predicate_monitors: Interned<Vec<AnyWatch>>,
    /// The indices of the monitors that have observed a visible action.
    pub(super) with_actions: Vec<usize>,
    pub(super) costs: Interned<Cost>,
    /// By cost: the step that is charged, if any.
    charged_for: Vec<Option<AnyStep>>,
    pub(super) observations: Interned<Observation>,
    pub(super) notes: Interned<(Vec<usize>, Vec<&'static str>)>,
    pub(super) posts: Interned<Vec<(u32, u32)>>,
    pub(super) guards: Interned<Vec<u64>>,
    pub(super) extras: Interned<Extra>,
    /// The inputs of all client scripts, in order.
    pub(super) inputs: Vec<(ClientId, To, Value)>,
    /// The number of cached handler calls. Each was made twice to check for determinism.
    pub(super) handler_calls: u64,
    /// Whether any of them has called [`Outbox::sample`](crate::Outbox::sample).
    pub(super) has_sampled: bool,
    /// The requests that any handler has answered.
    pub(super) answers: BTreeSet<(ClientId, u32)>,
    /// The nondeterministic handler calls: the local state, the step, and the difference.
    pub(super) impure: Vec<(u32, AnyStep, String)>,
    /// The images of values under renamings, if symmetry reduction is in use.
    pub(super) images: Option<ValueImages>,
    /// The table misses since the last checkpoint, if the search writes checkpoints.
    pub(super) miss_log: Option<Vec<u8>>,
}

/// The part of a state that costs change.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Usage {
    pub(super) budget: Arc<BudgetUsage>,
    pub(super) waiting: WaitingClients,
    /// The panic that ended the run.
    pub(super) panicked: Option<(NodeId, Panic)>,
}

/// The cached handler calls of one node.
#[derive(Default)]
pub(super) struct Calls {
    /// The distinct causes of calls.
    pub(super) causes: Interned<Cause>,
    /// `(local state, cause) → index in ranges`.
    pub(super) cache: Rows,
    /// By call: the start and length of its range in `results`.
    pub(super) ranges: Vec<(u32, u32)>,
    pub(super) results: Vec<HandlerResult>,
    pub(super) templates: Templates,
    /// By local state, with lazy steps: whether it satisfies the invariants of single nodes.
    pub(super) is_safe: Vec<bool>,
}

/// The cause of a handler call.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Cause {
    /// The message with this id is delivered.
    Message(u32),
    /// A timer fires.
    Timer(Value),
    /// The input with this id is delivered.
    Input(u32),
    /// A tick, a crash or a restart.
    Other(AnyAct),
}

/// The result of a handler call for one combination of choices.
#[derive(Clone, Debug)]
pub(super) struct HandlerResult {
    /// The alternatives that the handler took.
    pub(super) choices: Box<[u32]>,
    pub(super) local: u32,
    /// The messages that the node sent to itself: a batch id plus 1, or 0.
    pub(super) self_batch: u32,
    pub(super) post: u32,
    pub(super) observed: u32,
    pub(super) note: u32,
    /// See [`Extra::requests`].
    pub(super) requests: u32,
    pub(super) flags: u32,
    /// The receiver and id of each message sent, in order. Recorded only with symmetry reduction.
    pub(super) sent: Box<[(u32, u32)]>,
}

impl HandlerResult {
    /// Returns whether the handler panicked.
    pub(super) fn panicked(&self) -> bool {
        self.flags & !IMPURE != 0
    }
}

/// What a step is charged for.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Cost {
    Nothing,
    Drop,
    Duplicate,
    /// A timer at a node, an input, a crash or a restart.
    Act(NodeId, AnyAct),
    /// The clock has reached its limit.
    ClockLimit,
    Panicked(NodeId, Panic),
    /// What an outcome does to the clients that wait. No bound forbids it.
    Requests(RequestEffect),
}

/// What monitors observe of a step.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Observation {
    pub(super) node: NodeId,
    /// The action, if monitors observe it in addition to its events.
    pub(super) act: Option<AnyAct>,
    pub(super) events: Vec<Value>,
    /// The node's local state before the step, if a tracker sees a change.
    pub(super) before: Option<u32>,
    /// The node's local state after the step.
    pub(super) local: u32,
}

impl<'a> Values<'a> {
    /// Creates empty values and tables. `discards` is whether to discard obsolete messages.
    pub(super) fn new(scenario: &'a AnyScenario, discards: bool) -> (Self, Tables) {
        let scripts = scenario.scripts.iter().enumerate();
        let inputs = scripts.flat_map(|(client, script)| {
            let client_id = ClientId(client as u8);
            script.inputs.iter().map(move |(to, input)| (client_id, *to, input.clone()))
        });
        let mut values = Values {
            scenario,
            reads_messages: scenario.checks_messages(),
            nodes: scenario.node_ids().map(|me| NodeValues::new(me, discards)).collect(),
            calls: scenario.node_ids().map(|_| Calls::default()).collect(),
            usages: Interned::default(),
            monitors: Interned::default(),
            with_predicates: monitors_with(scenario, AnyInvariant::checks_monitor),
            predicate_monitors: Interned::default(),
            with_actions: Vec::new(),
            costs: Interned::default(),
            charged_for: Vec::new(),
            observations: Interned::default(),
            notes: Interned::default(),
            posts: Interned::default(),
            guards: Interned::default(),
            extras: Interned::default(),
            inputs: inputs.collect(),
            handler_calls: 0,
            has_sampled: false,
            answers: BTreeSet::new(),
            impure: Vec::new(),
            images: None,
            miss_log: None,
        };
        let words = timer_words(scenario);
        let mut tables = Tables {
            nodes: scenario.node_ids().map(|_| NodeTable::default()).collect(),
            timer_words: words,
            max_skew: (!scenario.clocks.of.is_empty()).then_some(scenario.clocks.apart),
            input_guard: (!scenario.input_guards.is_empty()).then(|| InputGuardCache {
                reads_messages: scenario.guard_reads_messages(),
                inputs: values.inputs.len() as u32,
                subjects: if scenario.guards_read_one_node() {
                    let inputs = values.inputs.iter();
                    let subjects = inputs.filter_map(|(.., input)| scenario.input_subject(input));
                    subjects.map(|node| u32::from(node.0)).collect()
                } else {
                    Vec::new()
                },
                ..InputGuardCache::default()
            }),
            ..Tables::default()
        };
        // In each of these tables, id 0 means "none".
        values.intern_cost(Cost::Nothing, None);
        values.observations.add(Observation {
            node: NodeId(0),
            act: None,
            events: Vec::new(),
            before: None,
            local: UNKNOWN,
        });
        values.intern_note(&Observations::default());
        values.intern_post(&mut tables, Vec::new());
        values.intern_guard(&mut tables, vec![0; words]);
        let void =
            Extra { flags: OUTSIDE | UNCHECKED, class: Class::Exclusive, ..Extra::default() };
        let noop = Extra { is_noop: true, ..Extra::default() };
        for extra in [Extra::default(), void, noop] {
            values.extras.add(extra);
            tables.extras.push(extra);
        }
        (values, tables)
    }

    /// Interns a state, and returns its ids: a slot for each node, the budget usage and the
    /// monitors.
    pub(super) fn ids_of(&mut self, tables: &mut Tables, state: &SearchState) -> Vec<u32> {
        let SearchState { world, budget_usage, waiting, watches: monitors, .. } = state;
        let mut ids = Vec::new();
        for (node_index, (node, mailbox)) in world.nodes.iter().zip(&world.mail).enumerate() {
            let node_data = &mut self.nodes[node_index];
            let local = node_data.intern_local(self.scenario, AnyNode::clone(node));
            let mailbox = node_data.intern_messages(self.scenario, mailbox);
            ids.push(node_data.intern_slot(
                self.scenario,
                &mut tables.nodes[node_index],
                local,
                mailbox,
            ));
        }
        let (budget, waiting) = (Arc::clone(budget_usage), waiting.clone());
        ids.push(self.intern_usage(tables, Usage { budget, waiting, panicked: state.panic() }));
        ids.push(self.intern_monitors(tables, self.monitors.look_up(Arc::clone(monitors))));
        ids
    }

    /// Unpacks the state with these ids. It has messages in flight only if `with_messages` is set,
    /// and never has discarded ones.
    pub(super) fn unpack(&self, ids: &[u32], with_messages: bool) -> SearchState {
        let [slots @ .., usage, monitors] = ids else {
            unreachable!("a state has budget usage and monitors");
        };
        let Usage { budget, waiting, panicked } = &self.usages[*usage];
        let monitors = &self.monitors[*monitors];
        let world = self.world(slots, with_messages);
        let mut state = SearchState::of(world, Arc::clone(budget), Arc::clone(monitors));
        state.waiting = waiting.clone();
        state.set_panic(panicked.as_ref().map(|(node, panic)| (*node, panic)));
        state
    }

    /// Returns the panic that has ended the run in the state with these ids.
    pub(super) fn panic_in(&self, ids: &[u32]) -> Option<&Panic> {
        let Usage { panicked, .. } = &self.usages[ids[self.nodes.len()]];
        panicked.as_ref().map(|(_, panic)| panic)
    }

    /// Unpacks the nodes in these slots, and their messages in flight if `with_messages` is set.
    fn world(&self, slots: &[u32], with_messages: bool) -> AnyWorld {
        let mut nodes = Vec::with_capacity(slots.len());
        let mut mailboxes = Vec::with_capacity(if with_messages { slots.len() } else { 0 });
        for (slot, node_data) in slots.iter().zip(&self.nodes) {
            let (local, mailbox_id) = node_data.parts(*slot);
            nodes.push(node_data.local(local).clone());
            if with_messages {
                mailboxes.push(node_data.resolved(self.scenario.links, mailbox_id));
            }
        }
        AnyWorld { nodes, mail: mailboxes }
    }

    /// Returns the step for a cause at a node, without choices.
    pub(super) fn step_for(&self, me: NodeId, cause: u32) -> AnyStep {
        AnyStep::new(me, self.act_of(me, &self.calls[me.index()].causes[cause]))
    }

    pub(super) fn act_of(&self, me: NodeId, cause: &Cause) -> AnyAct {
        match cause {
            Cause::Message(envelope) => {
                let envelope = self.nodes[me.index()].envelope(*envelope);
                MessageAction::Deliver.to_act(envelope.from, envelope.message.clone())
            }
            Cause::Timer(timer) => AnyAct::Timeout(timer.clone()),
            Cause::Input(input) => {
                let (client, _, input) = self.inputs[*input as usize].clone();
                AnyAct::Input { client, input }
            }
            Cause::Other(act) => act.clone(),
        }
    }

    /// Returns the difference between the two calls of a step's nondeterministic handler.
    pub(super) fn mismatch(&self, local: u32, step: PackedStep) -> &str {
        let target = self.step(local, PackedStep { nth: NO_OUTCOME, ..step });
        let local = self.caller(local, step);
        let known = self.impure.iter().find(|(from, call, _)| (*from, call) == (local, &target));
        known.map_or("", |(_, _, mismatch)| mismatch)
    }

    /// Returns the local state in which a step from `local` has called its handler.
    fn caller(&self, local: u32, PackedStep { node, slot, action, .. }: PackedStep) -> u32 {
        if !self.calls[node].reads_backlog(self.scenario, action) {
            return local;
        }
        let values = &self.nodes[node];
        values.locals.find(&values.with_backlog(self.scenario, slot)).expect("the step was taken")
    }

    /// Converts a step in a local state from ids to values.
    pub(super) fn step(&self, local: u32, step: PackedStep) -> AnyStep {
        let PackedStep { node, action, nth, .. } = step;
        let me = NodeId::at(node);
        let calls = &self.calls[node];
        let kind = ActionKind::from_code(action);
        if let ActionKind::Message(fate, envelope) = kind
            && kind.is_link_fault()
        {
            let envelope = self.nodes[node].envelope(envelope);
            return AnyStep::new(me, fate.to_act(envelope.from, envelope.message.clone()));
        }
        let code = self.cause_of(node, kind).and_then(|cause| calls.causes.find(&cause));
        let code = code.expect("an action that was taken");
        if nth == NO_OUTCOME {
            return self.step_for(me, code);
        }
        let (first, _) = calls.result_range(self.caller(local, step), code);
        let choices = calls.results[(first + nth) as usize].choices.to_vec();
        AnyStep { choices, ..self.step_for(me, code) }
    }

    pub(super) fn message_cost(
        &mut self,
        node: usize,
        cost: Cost,
        fate: MessageAction,
        envelope: u32,
    ) -> u32 {
        let envelope = self.nodes[node].envelope(envelope);
        let act = fate.to_act(envelope.from, envelope.message.clone());
        self.cost_of(cost, AnyStep::new(NodeId::at(node), act))
    }

    pub(super) fn act_cost(&mut self, me: NodeId, act: AnyAct) -> u32 {
        let step = AnyStep::new(me, act.clone());
        self.cost_of(Cost::Act(me, act), step)
    }

    /// Returns the id of a step's cost, or 0 if the step is always free.
    fn cost_of(&mut self, cost: Cost, step: AnyStep) -> u32 {
        match BudgetUsage::charge(self.scenario, &step) {
            Charge::Free => 0,
            Charge::Counted | Charge::Ordered => self.intern_cost(cost, Some(step)),
        }
    }

    /// Returns the id of what a step does to the clients that wait, or 0.
    pub(super) fn requests_cost(&mut self, effect: Option<RequestEffect>) -> u32 {
        effect.map_or(0, |effect| self.intern_cost(Cost::Requests(effect), None))
    }

    /// Returns whether a cost depends on the order of steps.
    pub(super) fn is_order_dependent(&self, cost: u32) -> bool {
        let step = &self.charged_for[cost as usize];
        step.as_ref()
            .is_some_and(|step| BudgetUsage::charge(self.scenario, step) == Charge::Ordered)
    }

    pub(super) fn intern_cost(&mut self, cost: Cost, step: Option<AnyStep>) -> u32 {
        let (id, new) = self.costs.add(cost);
        if new {
            self.charged_for.push(step);
        }
        id
    }

    /// Returns the budget usage after a cost, or the bound that forbids it.
    pub(super) fn charge(&mut self, tables: &mut Tables, usage: u32, cost: u32) -> u32 {
        let mut next = self.usages[usage].clone();
        match (&self.costs[cost], &self.charged_for[cost as usize]) {
            (Cost::Panicked(node, panic), _) => next.panicked = Some((*node, panic.clone())),
            (Cost::Requests(effect), _) => {
                next.waiting = next.waiting.after(self.scenario, &next.budget, effect);
            }
            (_, Some(step)) => match next.budget.after(self.scenario, step) {
                Ok(None) => return usage,
                Ok(Some(after)) => next.budget = Arc::new(after),
                Err(bound) => return FORBIDDEN + bound_id(bound),
            },
            (_, None) => return FORBIDDEN + bound_id(Bound::Clocks),
        }
        self.intern_usage(tables, next)
    }

    pub(super) fn intern_usage(&mut self, tables: &mut Tables, usage: Usage) -> u32 {
        let (id, new) = self.usages.add(usage);
        if new {
            let Usage { budget, waiting, panicked } = &self.usages[id];
            tables.panicked.push(panicked.is_some());
            tables.any_violation |= panicked.is_some();
            let mut input_nodes = 0;
            for me in self.scenario.node_ids() {
                let open = tables.next_inputs.len();
                let mut script_first = 0;
                for (script, sent) in self.scenario.scripts.iter().zip(&budget.scripts) {
                    let next = script_first + usize::from(*sent);
                    script_first += script.inputs.len();
                    if next < script_first
                        && let (client, to, _) = &self.inputs[next]
                        && to.admits(me)
                        && !waiting.contains(*client)
                    {
                        tables.next_inputs.push(next as u32);
                    }
                }
                let count = tables.next_inputs.len() - open;
                tables.input_ranges.push((open as u32, count as u32));
                if count > 0 {
                    input_nodes |= 1_u64.checked_shl(u32::from(me.0)).unwrap_or(u64::MAX);
                }
            }
            tables.input_nodes.push(input_nodes);
        }
        id
    }

    /// Interns the states of the monitors.
    pub(super) fn intern_monitors(
        &mut self,
        tables: &mut Tables,
        monitors: Lookup<Arc<Vec<AnyWatch>>>,
    ) -> u32 {
        let (id, new) = self.monitors.resolve(monitors);
        if new {
            let violated = self.monitors[id].iter().any(|monitor| monitor.violation.is_some());
            tables.violated.push(violated);
            tables.any_violation |= violated;

            let read = self.with_predicates.iter().map(|index| self.monitors[id][*index].clone());
            tables.predicate_monitors.push(self.predicate_monitors.intern(read.collect()));
        }
        id
    }

    pub(super) fn intern_note(&mut self, shown: &Observations) -> u32 {
        self.notes.intern((shown.goals.clone(), shown.marks.clone()))
    }

    pub(super) fn intern_post(&mut self, tables: &mut Tables, batches: Vec<(u32, u32)>) -> u32 {
        let (id, new) = self.posts.add(batches);
        if new {
            let batches = &self.posts[id];
            tables.posts.push((tables.batches.len() as u32, batches.len() as u32));
            tables.batches.extend(batches);
        }
        id
    }

    pub(super) fn intern_guard(&mut self, tables: &mut Tables, guard: Vec<u64>) -> u32 {
        let (id, new) = self.guards.add(guard);
        if new {
            tables.guards.extend(&self.guards[id]);
        }
        id
    }

    /// Caches whether an input is allowed at a node when the nodes are in these slots.
    pub(super) fn fill_input_guard(
        &mut self,
        tables: &mut Tables,
        node: usize,
        input: u32,
        slots: &[u32],
    ) -> Result<(), Asymmetry> {
        let mut cache = tables.input_guard.take().expect("inputs are allowed by a function");
        let locals: Vec<u32> = super::expand::locals(tables, slots).collect();
        let (row, column) = match cache.subjects.get(input as usize) {
            Some(&subject) => (locals[subject as usize], input),
            None => {
                let seen = if cache.reads_messages { slots } else { &locals };
                let (tuple, _) = cache.tuples.intern(seen.iter().copied());
                (tuple, node as u32 * cache.inputs + input)
            }
        };
        if cache.results.get(row, column).is_none() {
            let world = self.world(slots, cache.reads_messages);
            let name = "the condition for client requests";
            let is_allowed = self.evaluate_under_renamings(
                name,
                &world,
                slots,
                cache.reads_messages,
                |renaming, world| {
                    let (to, input) = renaming.map_or((node, input), |renaming| {
                        let input = renamed_input(self.scenario, renaming, input);
                        (renaming.nodes[node].into(), input)
                    });
                    let (_, _, value) = &self.inputs[input as usize];
                    self.scenario.guards_allow(world, NodeId::at(to), value)
                },
            )?;
            cache.results.put(row, column, 1 + u32::from(is_allowed));
        }
        tables.input_guard = Some(cache);
        Ok(())
    }

    /// Returns the number of ids for each field of a key.
    pub(super) fn counts(&self) -> impl Iterator<Item = usize> {
        let slots = self.nodes.iter().map(|node_data| node_data.slots.len());
        slots.chain([self.usages.len(), self.monitors.len()])
    }

    /// Returns the approximate size in bytes.
    pub(super) fn bytes(&self) -> usize {
        let (node, message) = self.scenario.protocol.sizes();
        let nodes =
            self.nodes.iter().map(|node_data| node_data.bytes(node, message)).sum::<usize>();
        let calls = self.calls.iter().map(|calls| {
            calls.results.capacity() * size_of::<HandlerResult>()
                + calls.templates.bytes()
                + calls.cache.bytes()
                + calls.ranges.capacity() * 8
        });
        let images = self.images.as_ref().map_or(0, ValueImages::bytes);
        let monitors = (self.monitors.len() + self.observations.len()) * 256;
        let miss_log = self.miss_log.as_ref().map_or(0, Vec::capacity);
        images + nodes + calls.sum::<usize>() + monitors + miss_log
    }
}

impl Calls {
    /// Whether the template of an action belongs to the local state [with its backlog](NodeValues::with_backlog).
    pub(super) fn reads_backlog(&self, scenario: &AnyScenario, code: u32) -> bool {
        let ActionKind::Call(cause) = ActionKind::from_code(code) else { return false };
        matches!(&self.causes[cause], Cause::Other(act) if scenario.reads_backlog(act))
    }

    /// Returns the handler's results for a template that has outcomes.
    pub(super) fn results_of(&self, template: &Template) -> &[HandlerResult] {
        &self.results[template.first_result as usize..][..template.action.count as usize]
    }

    /// Returns the start and the length of the range in `results` of a call that was made.
    pub(super) fn result_range(&self, local: u32, cause: u32) -> (u32, u32) {
        self.ranges[self.cache.get(local, cause).expect("the handler was called") as usize]
    }
}

/// Returns the number of a bound, as stored in the table of costs.
pub(super) const fn bound_id(bound: Bound) -> u32 {
    match bound {
        Bound::Crashes => 0,
        Bound::Restarts => 1,
        Bound::Wipes => 2,
        Bound::Drops => 3,
        Bound::Duplicates => 4,
        Bound::Clocks => 5,
        Bound::Constraint => 6,
        Bound::Depth => 7,
        Bound::Timer(rule) => 8 + rule as u32,
    }
}

/// Returns the bound with this number.
pub(super) fn bound_from_id(id: usize) -> Bound {
    let single = [
        Bound::Crashes,
        Bound::Restarts,
        Bound::Wipes,
        Bound::Drops,
        Bound::Duplicates,
        Bound::Clocks,
        Bound::Constraint,
        Bound::Depth,
    ];
    let rule = |id: usize| Bound::Timer(id - single.len());
    let found = single.iter().find(|bound| bound_id(**bound) as usize == id);
    found.copied().unwrap_or_else(|| rule(id))
}
