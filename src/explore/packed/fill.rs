//! Fills in missing table entries.
//!
//! Most entries belong to a slot, and need only the data of its node, so the nodes are filled in
//! parallel. A node that lacks a [template](super::templates) asks for it, and tries again once it
//! exists. Every table is filled in the order of the misses, so ids do not depend on the number of
//! threads.

use crate::explore::error::{Asymmetry, Fallback};
use crate::explore::packed::interned::Interned;
use crate::explore::packed::large::miss_log::log_misses;
use crate::explore::packed::misses::{Miss, Misses};
use crate::explore::packed::node_values::NodeValues;
use crate::explore::packed::reduced::lazy::ClosureCache;
use crate::explore::packed::rows::DenseRows;
use crate::explore::packed::tables::{
    Action, Extra, LOOP, NodeTable, SlotHead, Tables, UNKNOWN, VOID,
};
use crate::explore::packed::templates::{ActionKind, Template, TemplateRequest, WantsOutcomes, id};
use crate::explore::packed::values::{Calls, Values};
use crate::explore::threads::Threads;
use crate::protocol::NodeId;
use crate::scenario::OrderUse;
use crate::system::MessageAction;
use crate::system::search_state::message_actions;
use crate::system::untyped::AnyScenario;
use crate::util::parallel;

/// The smallest number of misses that is worth several threads.
const PARALLEL_THRESHOLD: usize = 64;

impl Values<'_> {
    /// Fills in the entries of all lists.
    ///
    /// # Errors
    /// Fails if the assumed symmetry does not hold.
    pub(super) fn fill(
        &mut self,
        tables: &mut Tables,
        lists: &[&Misses],
        threads: Threads,
    ) -> Result<(), Fallback> {
        if let Some(miss_log) = &mut self.miss_log {
            log_misses(lists, self.nodes.len(), miss_log);
        }
        self.fill_shared(tables, lists, threads)?;
        let (mut blocked, mut needs) = self.fill_nodes(tables, lists, threads);
        while !needs.is_empty() {
            self.make_templates(tables, &needs, threads)?;
            (blocked, needs) = self.fill_nodes(tables, &Vec::from_iter(&blocked), threads);
        }
        self.join_replies(tables)?;
        Ok(self.fill_images(tables, lists, threads)?)
    }

    /// Fills the tables that all nodes share.
    fn fill_shared(
        &mut self,
        tables: &mut Tables,
        lists: &[&Misses],
        threads: Threads,
    ) -> Result<(), Asymmetry> {
        let mut observations = Vec::new();
        for list in lists {
            for &miss in &list.shared {
                match miss {
                    Miss::Observed { monitors, observed } => {
                        observations.push((monitors, observed))
                    }
                    Miss::Cost { usage, cost } if tables.costs.get(usage, cost).is_none() => {
                        let after = self.charge(tables, usage, cost);
                        tables.costs.put(usage, cost, after);
                    }
                    Miss::InputGuard { node, input, slots } => {
                        let slots = &list.slots[slots as usize..][..self.nodes.len()];
                        self.fill_input_guard(tables, node.into(), input, slots)?;
                    }
                    Miss::Usage { usage } => self.fill_usage_images(tables, usage)?,
                    Miss::Order { pattern } => {
                        let symmetry =
                            tables.symmetry.as_mut().expect("symmetry reduction is in use");
                        symmetry.find_order(pattern);
                    }
                    _ => {}
                }
            }
        }
        self.call_monitors(tables, &observations, threads)
    }

    /// Fills the tables of the nodes, as far as there are templates. Returns the other misses, and
    /// the templates that they need.
    fn fill_nodes(
        &mut self,
        tables: &mut Tables,
        lists: &[&Misses],
        threads: Threads,
    ) -> (Vec<Misses>, Vec<(usize, TemplateRequest)>) {
        let nodes = self.nodes.len();
        let Tables {
            nodes: per_node,
            extras,
            costs,
            input_ranges,
            next_inputs,
            input_guard: offers,
            rules,
            ..
        } = tables;
        let shared = SharedTables {
            extras,
            costs,
            input_ranges,
            next_inputs,
            guards_inputs: offers.is_some(),
            is_reduced: rules.any(),
            has_connections: self.scenario.has_connections(),
        };
        let mut fillers = Vec::new();
        let mut count = 0;
        for (node, (values, table)) in self.nodes.iter_mut().zip(per_node).enumerate() {
            let misses = lists.iter().map(|list| list.of_node(node).len()).sum::<usize>();
            if misses > 0 {
                count += misses;
                fillers.push(NodeFiller {
                    scenario: self.scenario,
                    shared: &shared,
                    node,
                    nodes,
                    values,
                    table,
                    calls: &self.calls[node],
                    blocked: vec![Vec::new(); lists.len()],
                    needs: Interned::default(),
                    closures: ClosureCache::default(),
                    envelopes: Vec::new(),
                    listed: Vec::new(),
                });
            }
        }
        let threads = threads.for_items(count, PARALLEL_THRESHOLD);
        parallel::round_robin("slots", threads, &mut fillers, lists.len(), &|list, filler| {
            for &miss in lists[list].of_node(filler.node) {
                if filler.fill(miss).is_none() {
                    filler.blocked[list].push(miss);
                }
            }
        });
        let mut blocked = Vec::new();
        let mut needs = Vec::new();
        for filler in fillers {
            blocked.resize_with(lists.len(), Misses::default);
            for (list, misses) in blocked.iter_mut().zip(filler.blocked) {
                list.set_node(filler.node, misses);
            }
            needs.extend(filler.needs.iter().map(|&need| (filler.node, need)));
        }
        (blocked, needs)
    }
}

/// The shared tables that a [`NodeFiller`] reads. See [`Tables`] for the fields.
struct SharedTables<'a> {
    extras: &'a [Extra],
    costs: &'a DenseRows,
    input_ranges: &'a [(u32, u32)],
    next_inputs: &'a [u32],
    /// Whether a function decides which inputs are allowed.
    guards_inputs: bool,
    is_reduced: bool,
    has_connections: bool,
}

/// Fills the tables of one node. A method that returns `None` has asked for a template, and has
/// changed no table.
#[repr(align(128))]
pub(super) struct NodeFiller<'a> {
    scenario: &'a AnyScenario,
    shared: &'a SharedTables<'a>,
    node: usize,
    nodes: usize,
    pub(super) values: &'a mut NodeValues,
    pub(super) table: &'a mut NodeTable,
    pub(super) calls: &'a Calls,
    /// By list: the misses that wait for templates.
    blocked: Vec<Vec<Miss>>,
    pub(super) needs: Interned<TemplateRequest>,
    pub(super) closures: ClosureCache,
    /// Scratch space for the messages and the actions of a slot.
    envelopes: Vec<u32>,
    listed: Vec<Action>,
}

impl NodeFiller<'_> {
    #[inline]
    fn fill(&mut self, miss: Miss) -> Option<()> {
        match miss {
            Miss::Target { slot, action, nth, .. } => self.find_target(slot, action, nth),
            Miss::Arrival { slot, batch, .. } => self.find_arrival(slot, batch),
            Miss::Replies { slot, .. } => self.find_replies(slot)?,
            Miss::Actions { slot, usage, .. } => {
                if self.shared.is_reduced {
                    // Successors need not send these again.
                    self.find_replies(slot)?;
                    self.list_lazy_actions(slot)?;
                }
                self.list_actions(slot, usage)?
            }
            Miss::Input { slot, input, .. } => {
                let head = &self.table.heads[slot as usize];
                if self.table.inputs.get(head.inputs, input).is_none() {
                    let code = ActionKind::Input(input).code();
                    let action = if self.values.lazy.contains(slot) {
                        self.lazy_action(slot, code, WantsOutcomes::No)?
                    } else {
                        self.action(head.local, code, WantsOutcomes::No)?
                    };
                    self.add_input(slot, input, action);
                }
            }
            Miss::Outcomes { slot, action, .. } => {
                let Action { code: what, count, .. } = self.table.actions[action as usize];
                if count == 0 && self.values.lazy.contains(slot) {
                    self.table.actions[action as usize] =
                        self.lazy_action(slot, what, WantsOutcomes::Yes)??;
                } else if count == 0 {
                    let local = self.caller(slot, self.table.heads[slot as usize].local, what);
                    let complete = self.action(local, what, WantsOutcomes::Yes)?;
                    self.table.actions[action as usize] = self.copy_outcomes(complete?);
                }
            }
            _ => {}
        }
        Some(())
    }

    /// Returns the local state whose template an action of a slot copies. Mostly it is the slot's, `local`.
    #[inline]
    fn caller(&mut self, slot: u32, local: u32, code: u32) -> u32 {
        if !self.shared.has_connections || !self.calls.reads_backlog(self.scenario, code) {
            return local;
        }
        self.values.intern_local(self.scenario, self.values.with_backlog(self.scenario, slot))
    }

    /// Returns an action from its template, or `Some(None)` if the node does not accept it.
    #[inline]
    fn action(&mut self, local: u32, code: u32, outcomes: WantsOutcomes) -> Option<Option<Action>> {
        if let Some(&Template { enabled, conditions, action, .. }) =
            self.calls.templates.get(local, code)
        {
            // Coverage counts the drops and duplications that have outcomes as taken.
            if !enabled || action.count > 0 && !ActionKind::from_code(code).is_link_fault() {
                return Some(enabled.then_some(action));
            }
            if !outcomes.applies(&self.shared.extras[conditions as usize], self.shared.costs) {
                return Some(Some(Action::without_outcomes(code, conditions)));
            }
            if action.count > 0 {
                return Some(Some(action));
            }
        }
        self.needs.add(TemplateRequest { local, code: Some(code), outcomes });
        None
    }

    /// Gives an action from a template its own copy of the outcomes.
    #[inline]
    fn copy_outcomes(&mut self, mut action: Action) -> Action {
        if action.count > 1 {
            let first = std::mem::replace(&mut action.outcome.to, id(self.table.outcomes.len()));
            let outcomes = &self.calls.templates.outcomes[first as usize..];
            self.table.outcomes.extend_from_slice(&outcomes[..action.count as usize]);
        }
        action
    }

    /// Lists the actions of a slot, sorted by content, and those of the inputs that are next in
    /// `usage`, unless they are listed already.
    fn list_actions(&mut self, slot: u32, usage: u32) -> Option<()> {
        let (local, mailbox) = self.values.parts(slot);
        let SlotHead { actions: UNKNOWN, up, .. } = self.table.heads[slot as usize] else {
            return Some(());
        };
        let (outcomes, inputs) = match usage {
            UNKNOWN => (WantsOutcomes::No, &[][..]),
            _ => {
                let (first, count) =
                    self.shared.input_ranges[usage as usize * self.nodes + self.node];
                let inputs = &self.shared.next_inputs[first as usize..][..count as usize];
                (WantsOutcomes::IfAllowed(usage), if up { inputs } else { &[] })
            }
        };
        // Go on after a missing template, to ask for all of them at once.
        let mut complete = true;
        let mut list = |filler: &mut Self, code: u32| {
            let local = filler.caller(slot, local, code);
            match filler.action(local, code, outcomes) {
                Some(action) => filler.listed.extend(action),
                None => complete = false,
            }
        };
        self.listed.clear();
        if self.shared.is_reduced && slot >= self.table.initial_slots {
            self.list_non_replies(local, mailbox);
        } else {
            self.values.deliverable(self.scenario.links, mailbox, &mut self.envelopes);
        }
        for fate in message_actions(self.scenario, up) {
            for nth in 0..self.envelopes.len() {
                list(self, ActionKind::Message(fate, self.envelopes[nth]).code());
            }
        }
        let own = self.calls.templates.own(local);
        match own {
            Some(own) => {
                let offers_all = !self.shared.has_connections
                    && self.scenario.variant.timer_order != OrderUse::Enforced;
                for (nth, &code) in own.codes.iter().enumerate() {
                    if offers_all || nth >= own.timers || self.offers_timer(slot, nth) {
                        list(self, code);
                    }
                }
            }
            None => drop(self.needs.add(TemplateRequest { local, code: None, outcomes })),
        }
        let outcomes = if self.shared.guards_inputs { WantsOutcomes::No } else { outcomes };
        for &input in inputs {
            complete &= self.action(local, ActionKind::Input(input).code(), outcomes).is_some();
        }
        let own = own.filter(|_| complete)?;
        self.add_listed(slot, own.codes.len() - own.timers);
        for &input in inputs {
            let action = self.action(local, ActionKind::Input(input).code(), outcomes);
            self.add_input(slot, input, action.expect("its template was just found"));
        }
        Some(())
    }

    /// Returns whether a slot lets the timer with this index fire.
    fn offers_timer(&self, slot: u32, index: usize) -> bool {
        let (local, mailbox) = self.values.parts(slot);
        let node = self.values.local(local);
        let messages = self.values.mailbox(mailbox).messages();
        let messages = messages.map(|(from, id)| (from, &self.values.envelope(*id).message));
        let me = NodeId::at(self.node);
        self.scenario.offers_timer((me, &node.state), &node.timers[index].0, messages)
    }

    /// Writes the messages of a mailbox whose delivery is not a reply to `self.envelopes`.
    fn list_non_replies(&mut self, local: u32, mailbox: u32) {
        self.envelopes.clear();
        for envelope in self.values.mailbox(mailbox).envelopes() {
            let code = ActionKind::Message(MessageAction::Deliver, envelope.message).code();
            if self.calls.templates.get(local, code).is_none_or(|template| !template.is_reply) {
                self.envelopes.push(envelope.message);
            }
        }
    }

    /// Adds the listed actions to a slot. The last `late` of them come after its inputs.
    fn add_listed(&mut self, slot: u32, late: usize) {
        let mut head = self.table.heads[slot as usize];
        let early = self.listed.len() - late;
        head.actions = id(self.table.actions.len());
        head.count = (id(early), id(late));
        head.specials = id(self.table.specials.len());
        for nth in 0..self.listed.len() {
            let action = self.copy_outcomes(self.listed[nth]);
            // An action without outcomes has a nonzero extra, because its class is not known.
            let is_plain = match action.outcome.extra {
                0 => self.table.outcomes_of(&action).iter().all(|outcome| outcome.extra == 0),
                extra => extra == LOOP,
            };
            if is_plain {
                head.plain += action.count;
            } else if action.outcome.extra == VOID {
                head.has_void = true;
            } else {
                self.table.specials.push(id(self.table.actions.len()));
                *if nth < early { &mut head.special_count.0 } else { &mut head.special_count.1 } +=
                    1;
            }
            self.table.actions.push(action);
        }
        self.table.heads[slot as usize] = head;
    }

    /// Adds the action of an input to a slot, or records that the node does not accept it.
    fn add_input(&mut self, slot: u32, input: u32, action: Option<Action>) {
        let entry = action.map_or(0, |action| {
            let action = self.copy_outcomes(action);
            self.table.actions.push(action);
            id(self.table.actions.len())
        });
        self.table.inputs.put(&mut self.table.heads[slot as usize].inputs, input, entry);
    }

    /// Finds the slot that the outcome `nth` of an action leads to.
    fn find_target(&mut self, slot: u32, id: u32, nth: u32) {
        let action = self.table.actions[id as usize];
        if self.table.outcomes_of(&action)[nth as usize].to != UNKNOWN {
            return;
        }
        let (local, mut mailbox) = self.values.parts(slot);
        let kind = ActionKind::from_code(action.code);
        if let ActionKind::Message(fate, envelope) = kind {
            mailbox = self.values.apply_fate(self.scenario, mailbox, envelope, fate);
        }
        let to = if kind.is_link_fault() {
            self.values.intern_slot(self.scenario, self.table, local, mailbox)
        } else {
            let local = self.caller(slot, local, action.code);
            let template = self.calls.templates.get(local, action.code).expect("it has outcomes");
            self.slot_after(mailbox, template.first_result + nth)
        };
        match action.count {
            1 => self.table.actions[id as usize].outcome.to = to,
            _ => self.table.outcomes[(action.outcome.to + nth) as usize].to = to,
        }
    }

    /// Returns the slot of a handler's result and a mailbox, with the messages to the node itself.
    pub(super) fn slot_after(&mut self, mut mailbox: u32, result: u32) -> u32 {
        let result = &self.calls.results[result as usize];
        if result.self_batch != 0 {
            mailbox = self.values.with_batch(self.scenario, mailbox, result.self_batch - 1);
        }
        self.values.intern_slot(self.scenario, self.table, result.local, mailbox)
    }

    /// Finds the slot after a batch of messages arrives.
    fn find_arrival(&mut self, slot: u32, batch: u32) {
        if self.table.arrivals.get(self.table.heads[slot as usize].arrivals, batch).is_none() {
            let (local, mailbox) = self.values.parts(slot);
            let mailbox = self.values.with_batch(self.scenario, mailbox, batch);
            let after = self.values.intern_slot(self.scenario, self.table, local, mailbox);
            self.table.arrivals.put(&mut self.table.heads[slot as usize].arrivals, batch, after);
        }
    }
}
