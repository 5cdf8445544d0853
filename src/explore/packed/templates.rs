//! What an action does in a local state, whatever else is in the mailbox.
//!
//! There are far fewer local states than slots. So the work that needs the tables that all nodes
//! share, such as calling a handler and interning its messages, is done once per local state and
//! kept as a **template**. The actions of a slot are copied from templates, which each node can do
//! on its own thread.

use crate::explore::error::Asymmetry;
use crate::explore::packed::node_values::{peer_bit, timer_bit};
use crate::explore::packed::reduced::Rules;
use crate::explore::packed::rows::{DenseRows, Rows};
use crate::explore::packed::sleep::bits;
use crate::explore::packed::tables::{
    Action, ActionOutcome, Class, Extra, FORBIDDEN, LOOP, OUTSIDE, TICK_GUARD, Tables, UNCHECKED,
    UNKNOWN,
};
use crate::explore::packed::values::{Cause, Cost, HandlerResult, Values};
use crate::explore::threads::Threads;
use crate::protocol::node::try_user_code;
use crate::protocol::{Links, NodeId};
use crate::scenario::Scope;
use crate::system::MessageAction;
use crate::system::search_state::other_acts;
use crate::system::untyped::{AnyAct, AnyStep, Value};
use crate::system::waiting::RequestEffect;

/// Identifies an action across the slots of one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ActionKind {
    /// The message with this id is delivered, dropped or duplicated.
    Message(MessageAction, u32),
    /// The input with this id is delivered.
    Input(u32),
    /// A handler is called for the cause with this id: a timer, a tick, a crash or a restart.
    Call(u32),
}

impl ActionKind {
    /// Encodes it as [`Action::code`].
    #[inline]
    pub(super) fn code(self) -> u32 {
        let (id, kind) = match self {
            ActionKind::Message(MessageAction::Deliver, message) => (message, 0),
            ActionKind::Message(MessageAction::Drop, message) => (message, 1),
            ActionKind::Message(MessageAction::Duplicate, message) => (message, 2),
            ActionKind::Input(input) => (input, 3),
            ActionKind::Call(cause) => (cause, 4),
        };
        assert!(id < 1 << 28, "fewer than 2^28 messages and timers");
        id << 3 | kind
    }

    /// Decodes an [`Action::code`].
    #[inline]
    pub(super) fn from_code(code: u32) -> ActionKind {
        match (code >> 3, code & 7) {
            (message, 0) => ActionKind::Message(MessageAction::Deliver, message),
            (message, 1) => ActionKind::Message(MessageAction::Drop, message),
            (message, 2) => ActionKind::Message(MessageAction::Duplicate, message),
            (input, 3) => ActionKind::Input(input),
            (cause, _) => ActionKind::Call(cause),
        }
    }

    /// Returns whether it drops or duplicates a message, which calls no handler.
    #[inline]
    pub(super) fn is_link_fault(self) -> bool {
        matches!(self, ActionKind::Message(MessageAction::Drop | MessageAction::Duplicate, _))
    }
}

/// The templates of one node.
#[derive(Default)]
pub(super) struct Templates {
    /// `(local state, action) → index in all`.
    index: Rows,
    all: Vec<Template>,
    /// The outcomes of the templates that have several, contiguous for each.
    pub(super) outcomes: Vec<ActionOutcome>,
    /// By local state: its actions that need no message or input, once they are listed.
    own: Vec<Option<OwnActions>>,
}

/// The actions of a local state that need no message or input.
#[derive(Clone)]
pub(super) struct OwnActions {
    /// The timers, and then the ticks, crashes and restarts.
    pub(super) codes: Box<[u32]>,
    pub(super) timers: usize,
}

/// An action in a local state.
#[derive(Clone, Copy)]
pub(super) struct Template {
    /// Whether the node accepts the message or the input.
    pub(super) enabled: bool,
    /// Whether it has neither a cost nor a guard.
    pub(super) is_free: bool,
    /// Whether each outcome is a [reply](super::reduced::eager).
    pub(super) is_reply: bool,
    /// The id of the extra that has only its cost and its guard.
    pub(super) conditions: u32,
    /// The action, without target slots. Several outcomes are in [`Templates::outcomes`].
    pub(super) action: Action,
    /// The index of the handler's first result.
    pub(super) first_result: u32,
}

impl Templates {
    /// Returns the template of an action in a local state, if it is known.
    #[inline]
    pub(super) fn get(&self, local: u32, code: u32) -> Option<&Template> {
        Some(&self.all[self.index.get(local, code)? as usize])
    }

    /// Returns the actions of a local state that need no message or input, if they are known.
    pub(super) fn own(&self, local: u32) -> Option<&OwnActions> {
        self.own.get(local as usize)?.as_ref()
    }

    /// Returns the outcomes of a template, or none if they are not known yet.
    pub(super) fn outcomes_of<'a>(&'a self, template: &'a Template) -> &'a [ActionOutcome] {
        template.action.outcomes(&self.outcomes)
    }

    /// Returns the approximate size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.index.bytes()
            + self.all.capacity() * size_of::<Template>()
            + self.outcomes.capacity() * size_of::<ActionOutcome>()
            + self.own.capacity() * (size_of::<OwnActions>() + 32)
    }
}

/// A request for the templates of a local state.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct TemplateRequest {
    pub(super) local: u32,
    /// The action, or `None` for those that need no message or input.
    pub(super) code: Option<u32>,
    pub(super) outcomes: WantsOutcomes,
}

/// Whether the outcomes of an action are needed. A handler is called only for a step that the
/// search takes, because coverage and the proofs of the reductions read the calls.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum WantsOutcomes {
    No,
    Yes,
    /// If it has neither a cost nor a guard.
    IfFree,
    /// If it has no guard, and this budget usage is known to allow its cost.
    IfAllowed(u32),
}

impl WantsOutcomes {
    /// Decides it for an action with these conditions.
    #[inline]
    pub(super) fn applies(self, conditions: &Extra, costs: &DenseRows) -> bool {
        let Extra { guard, cost, .. } = *conditions;
        match self {
            WantsOutcomes::No => false,
            WantsOutcomes::Yes => true,
            WantsOutcomes::IfFree => guard == 0 && cost == 0,
            WantsOutcomes::IfAllowed(usage) => {
                guard == 0
                    && (cost == 0 || costs.get(usage, cost).is_some_and(|next| next < FORBIDDEN))
            }
        }
    }
}

impl Values<'_> {
    /// Creates the templates that each node needs, and calls the handlers for them in parallel.
    ///
    /// # Errors
    /// Fails if the assumed symmetry does not hold.
    pub(super) fn make_templates(
        &mut self,
        tables: &mut Tables,
        needs: &[(usize, TemplateRequest)],
        threads: Threads,
    ) -> Result<(), Asymmetry> {
        let mut incomplete = Vec::new();
        let mut calls = Vec::new();
        for &(node, TemplateRequest { local, code, outcomes }) in needs {
            let own = code.is_none().then(|| self.list_own_actions(node, local));
            for &code in own.as_deref().unwrap_or(code.as_slice()) {
                let index = self.template(tables, node, local, code)?;
                let template = self.calls[node].templates.all[index];
                let conditions = &tables.extras[template.conditions as usize];
                if template.enabled
                    && template.action.count == 0
                    && outcomes.applies(conditions, &tables.costs)
                {
                    let cause = self.cause_of(node, ActionKind::from_code(code));
                    let cause = cause.map(|cause| self.calls[node].causes.intern(cause));
                    calls.extend(cause.map(|cause| (node, local, cause)));
                    incomplete.push((node, local, index, cause));
                }
            }
        }
        self.call_handlers(tables, &calls, threads)?;
        for (node, local, index, cause) in incomplete {
            if self.calls[node].templates.all[index].action.count == 0 {
                self.add_outcomes(tables, node, local, index, cause);
            }
        }
        if tables.rules == Rules::EagerAndLazy {
            self.check_new_locals();
        }
        Ok(())
    }

    /// Returns the cause of the handler call that an action makes, if it makes one.
    pub(super) fn cause_of(&self, node: usize, kind: ActionKind) -> Option<Cause> {
        match kind {
            ActionKind::Message(MessageAction::Deliver, message) => Some(Cause::Message(message)),
            ActionKind::Message(MessageAction::Drop | MessageAction::Duplicate, _) => None,
            ActionKind::Input(input) => Some(Cause::Input(input)),
            ActionKind::Call(cause) => Some(self.calls[node].causes[cause].clone()),
        }
    }

    /// Returns the actions of a local state that need no message or input, sorted by content.
    fn list_own_actions(&mut self, node_index: usize, local: u32) -> Box<[u32]> {
        let calls = &mut self.calls[node_index];
        if let Some(known) = calls.templates.own(local) {
            return known.codes.clone();
        }
        let node = self.nodes[node_index].local(local);
        let mut codes = Vec::new();
        let mut code = |cause| ActionKind::Call(calls.causes.intern(cause)).code();
        for (timer, _) in node.timers.iter().filter(|_| node.up) {
            codes.push(code(Cause::Timer(timer.clone())));
        }
        let timers = codes.len();
        for act in other_acts(self.scenario, NodeId::at(node_index), node) {
            codes.push(code(Cause::Other(act)));
        }
        let own = &mut calls.templates.own;
        if own.len() <= local as usize {
            own.resize(local as usize + 1, None);
        }
        own[local as usize].insert(OwnActions { codes: codes.into(), timers }).codes.clone()
    }

    /// Returns the index of a template. A new one has no outcomes yet.
    fn template(
        &mut self,
        tables: &mut Tables,
        node_index: usize,
        local: u32,
        code: u32,
    ) -> Result<usize, Asymmetry> {
        if let Some(known) = self.calls[node_index].templates.index.get(local, code) {
            return Ok(known as usize);
        }
        let me = NodeId::at(node_index);
        let node = self.nodes[node_index].local(local);
        let (enabled, cost, guard) = match ActionKind::from_code(code) {
            ActionKind::Message(MessageAction::Deliver, message) => {
                let accepted = self.nodes[node_index].takes(self.scenario, node, message);
                self.check_defers_symmetric(node_index, local, message, accepted)?;
                (accepted, 0, 0)
            }
            ActionKind::Message(fate @ MessageAction::Drop, message) => {
                (true, self.message_cost(node_index, Cost::Drop, fate, message), 0)
            }
            ActionKind::Message(fate @ MessageAction::Duplicate, message) => {
                (true, self.message_cost(node_index, Cost::Duplicate, fate, message), 0)
            }
            ActionKind::Input(index) => {
                let (client, _, input) = self.inputs[index as usize].clone();
                let accepts = node.accepts(&self.scenario.protocol, me, &input);
                self.check_accepts_symmetric(node_index, local, index, accepts)?;
                let cost = accepts.then(|| self.act_cost(me, AnyAct::Input { client, input }));
                (accepts, cost.unwrap_or(0), 0)
            }
            ActionKind::Call(cause) => match self.act_of(me, &self.calls[node_index].causes[cause])
            {
                AnyAct::Tick if node.clock.unwrap_or(0) >= self.scenario.clocks.until => {
                    (true, self.intern_cost(Cost::ClockLimit, None), TICK_GUARD)
                }
                AnyAct::Tick => (true, 0, TICK_GUARD),
                AnyAct::Timeout(timer) => {
                    let guard = self.timer_guard(tables, me, &timer);
                    (true, self.act_cost(me, AnyAct::Timeout(timer)), guard)
                }
                act => (true, self.act_cost(me, act), 0),
            },
        };
        let conditions = Extra { cost, guard, class: Class::Exclusive, ..Extra::default() };
        let conditions = self.extra(tables, conditions);
        let action = Action::without_outcomes(code, conditions);
        let templates = &mut self.calls[node_index].templates;
        templates.index.put(local, code, id(templates.all.len()));
        templates.all.push(Template {
            enabled,
            is_free: cost == 0 && guard == 0,
            is_reply: false,
            conditions,
            action,
            first_result: UNKNOWN,
        });
        Ok(templates.all.len() - 1)
    }

    /// Completes a template with the results of the handler call for `cause`, if there is one.
    fn add_outcomes(
        &mut self,
        tables: &mut Tables,
        node: usize,
        local: u32,
        index: usize,
        cause: Option<u32>,
    ) {
        let mut template = self.calls[node].templates.all[index];
        let before = tables.extras[template.conditions as usize];
        let class = self.class_of(node, cause, &before);
        let before =
            Extra { class, order_dependent: self.is_order_dependent(before.cost), ..before };
        let outcome = |post, extra| ActionOutcome { to: UNKNOWN, post, extra };
        let (count, only) =
            match cause.map(|cause| (cause, self.calls[node].result_range(local, cause))) {
                None => {
                    let extra = self.extra_of_link_fault(node, template.action.code, before);
                    (1, outcome(0, self.extra(tables, extra)))
                }
                Some((cause, (first, 1))) => {
                    template.first_result = first;
                    let result = &self.calls[node].results[first as usize];
                    let post = result.post;
                    let extra = self.extra_of(node, local, cause, result, before);
                    let takes_message = matches!(self.calls[node].causes[cause], Cause::Message(_))
                        && self.scenario.links != Links::Set;
                    let stays =
                        (result.local, result.self_batch, post) == (local, 0, 0) && !takes_message;
                    let is_loop = stays && extra == Extra::default();
                    (1, outcome(post, if is_loop { LOOP } else { self.extra(tables, extra) }))
                }
                Some((cause, (first, count))) => {
                    template.first_result = first;
                    let mut outcomes = Vec::new();
                    let mut class = Class::Free;
                    let mut order_dependent = false;
                    for result in &self.calls[node].results[first as usize..][..count as usize] {
                        let extra = self.extra_of(node, local, cause, result, before);
                        class = class.and(extra.class);
                        order_dependent |= extra.order_dependent;
                        outcomes.push((result.post, extra));
                    }
                    // All outcomes of an action get the same class.
                    let to = id(self.calls[node].templates.outcomes.len());
                    for (post, extra) in outcomes {
                        let extra = self.extra(tables, Extra { class, order_dependent, ..extra });
                        self.calls[node].templates.outcomes.push(outcome(post, extra));
                    }
                    let extra = self.extra(tables, Extra { class, order_dependent, ..before });
                    (count, ActionOutcome { to, post: 0, extra })
                }
            };
        template.action = Action { count, outcome: only, ..template.action };
        let calls = &mut self.calls[node];
        template.is_reply = tables.rules.any()
            && calls.templates.outcomes_of(&template).iter().all(|outcome| outcome.is_plain())
            && calls.results_of(&template).iter().all(|result| result.local == local);
        calls.templates.all[index] = template;
    }

    /// Returns the extra of a drop or a duplication. `before` is that of the action.
    fn extra_of_link_fault(&mut self, node: usize, code: u32, before: Extra) -> Extra {
        let ActionKind::Message(fate, message) = ActionKind::from_code(code) else {
            unreachable!("any other action calls a handler");
        };
        if !self.scenario.has_waiting_scripts() {
            return before;
        }

        let envelope = self.nodes[node].envelope(message);
        let act = fate.to_act(envelope.from, envelope.message.clone());
        let step = AnyStep::new(NodeId::at(node), act);
        let effect = RequestEffect::in_search(self.scenario, &step, &self.scenario.outbox());
        before.with_requests(self.requests_cost(effect))
    }

    /// Returns the extra of one result of a handler call. `before` is that of the action.
    fn extra_of(
        &self,
        node: usize,
        local: u32,
        cause: u32,
        result: &HandlerResult,
        before: Extra,
    ) -> Extra {
        let HandlerResult { observed, note, requests, mut flags, .. } = *result;
        let after = self.nodes[node].local(result.local);
        if !result.panicked() && !self.scenario.includes_node(NodeId::at(node), after) {
            flags |= OUTSIDE;
            if observed == 0 && self.can_skip_check_of_images(node, result.local) {
                flags |= UNCHECKED;
            }
        }
        let class = match (flags, observed) {
            (0, 0) => Class::Free,
            (0, _) => Class::Observed,
            _ => Class::Exclusive,
        };
        let wakes = self.wakes(node, cause, local, result.local);
        Extra { observed, note, flags, class: before.class.and(class), wakes, ..before }
            .with_requests(requests)
    }

    /// Returns the class of an action, as far as it is known before the action is taken.
    fn class_of(&self, node: usize, cause: Option<u32>, extra: &Extra) -> Class {
        let cause = cause.map(|cause| &self.calls[node].causes[cause]);
        // Such a step does not commute with a send to its node.
        if matches!(cause, Some(Cause::Other(act)) if self.scenario.reads_backlog(act)) {
            return Class::Exclusive;
        }
        let is_input = matches!(cause, Some(Cause::Input(_)));
        let has_guards = !self.scenario.input_guards.is_empty();
        match extra.guard {
            _ if is_input && has_guards && !self.scenario.guards_read_one_node() => {
                Class::Exclusive
            }
            TICK_GUARD => Class::Tick,
            0 if self.is_order_dependent(extra.cost) => Class::Observed,
            0 => Class::Free,
            _ => Class::Exclusive,
        }
    }

    /// Returns the sleep bits that an outcome clears in addition to those of its class. This
    /// matters if an input is allowed depending on the node that it is about.
    fn wakes(&self, node_index: usize, cause: u32, before: u32, after: u32) -> u64 {
        if !self.scenario.guards_read_one_node() {
            return 0;
        }
        let subject =
            |input| self.scenario.input_subject(input).expect("every input is about a node");
        let mut wakes = 0;
        if let Cause::Input(input) = self.calls[node_index].causes[cause] {
            // A step of the node that the input is about might have withdrawn it.
            wakes |= bits(subject(&self.inputs[input as usize].2).index(), Class::Exclusive);
        }
        let before = self.nodes[node_index].local(before);
        let after = self.nodes[node_index].local(after);
        for (_, to, input) in &self.inputs {
            // An input that has just become available was not explored earlier.
            if subject(input).index() == node_index
                && self.scenario.guards_about_allow(input, subject(input), after)
                && !self.scenario.guards_about_allow(input, subject(input), before)
            {
                let to = self.scenario.node_ids().filter(|node| to.admits(*node));
                wakes |= to
                    .map(|node| bits(node.index(), Class::Observed))
                    .fold(0, |all, one| all | one);
            }
        }
        wakes
    }

    /// Interns an extra.
    fn extra(&mut self, tables: &mut Tables, extra: Extra) -> u32 {
        let (index, new) = self.extras.add(extra);
        if new {
            tables.extras.push(extra);
        }
        index
    }

    /// Returns whether a step into this local state cannot violate an invariant, provided that no
    /// monitor observes it.
    pub(super) fn can_skip_check(&self, node_index: usize, local: u32) -> bool {
        let node = self.nodes[node_index].local(local);
        self.scenario.invariants.iter().all(|invariant| match &invariant.scope {
            Scope::Node(check) => {
                let outcome =
                    try_user_code(|| check(&self.scenario.protocol, NodeId::at(node_index), node));
                outcome.is_ok_and(|result| result.is_ok())
            }
            Scope::History(monitor) => !monitor.maps_states() && !monitor.has_predicate(),
            Scope::Recovers(..) | Scope::Temporal(_) => true,
            Scope::Nodes(_) | Scope::World(_) | Scope::Quiescent(_) | Scope::Converges(..) => false,
        })
    }

    /// Returns the guard of a timer: the timing assumptions that may keep it from firing.
    pub(super) fn timer_guard(&mut self, tables: &mut Tables, me: NodeId, timer: &Value) -> u32 {
        let mut guard = vec![0; tables.timer_words];
        for rule in 0..self.scenario.timing_assumptions.len() {
            if self.scenario.is_held_back(rule, timer) {
                let (word, bit) = timer_bit(rule, me, self.scenario.nodes);
                guard[word] |= bit;
            }
        }
        if let Some((peer, is_up)) = self.scenario.required_peer(timer) {
            let (word, bit) = peer_bit(self.scenario, peer, is_up);
            guard[word] |= bit;
        }
        self.intern_guard(tables, guard)
    }
}

/// Converts an index to an id.
pub(super) fn id(index: usize) -> u32 {
    u32::try_from(index).expect("fewer than 2^32 of a kind")
}
