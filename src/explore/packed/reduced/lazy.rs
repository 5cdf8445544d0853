//! Lazy steps.
//!
//! A step is **silent** if it uses no budget, sends nothing new, and nothing observes it. It
//! commutes with all later steps of other nodes, so it can wait for its node's next other step. A
//! slot then stands for its **closure**: the local states that silent steps reach. Its actions have
//! the outcomes of all of them, which are called **moves**.
//!
//! Combinations of those local states are never built, so nothing may read several nodes at once.
//!
//! Any slot may take its silent steps like all others instead. One with too large a closure does,
//! and so do all further slots of a node whose closures have not paid.

use crate::explore::packed::fill::NodeFiller;
use crate::explore::packed::interned::Interned;
use crate::explore::packed::node_values::NodeValues;
use crate::explore::packed::reduced::eager::Reply;
use crate::explore::packed::tables::{Action, ActionOutcome, IMPURE};
use crate::explore::packed::templates::{ActionKind, Template, TemplateRequest, WantsOutcomes, id};
use crate::explore::packed::trace::{NO_OUTCOME, PackedStep};
use crate::explore::packed::values::{Calls, Values};
use crate::system::MessageAction;

/// The most members of a closure, which could be infinite.
const MAX_MEMBERS: usize = 256;

/// The number of members that a node may waste beyond those that it has saved.
const WASTE_ALLOWANCE: usize = 4 * MAX_MEMBERS;

/// Which slots of a node have lazy steps, and whether that pays.
#[derive(Default)]
pub(crate) struct LazySlots {
    /// Whether the scenario allows lazy steps.
    pub(crate) is_enabled: bool,
    /// By slot: whether it has lazy steps, once that is decided.
    decided: Vec<Option<bool>>,
    /// The members of closures that were listed only there.
    saved: usize,
    /// The members that are slots too, or belong to a closure that was too large.
    wasted: usize,
    /// The number of actions of all members.
    pub(crate) steps: usize,
}

impl LazySlots {
    /// Returns whether a slot whose actions are listed has lazy steps.
    #[inline]
    pub(crate) fn contains(&self, slot: u32) -> bool {
        self.decision(slot) == Some(true)
    }

    #[inline]
    fn decision(&self, slot: u32) -> Option<bool> {
        self.decided.get(slot as usize).copied().flatten()
    }

    fn decide(&mut self, slot: u32, is_lazy: bool) {
        self.decided.resize(self.decided.len().max(slot as usize + 1), None);
        self.decided[slot as usize] = Some(is_lazy);
    }

    pub(crate) fn is_given_up(&self) -> bool {
        self.wasted > self.saved + WASTE_ALLOWANCE
    }
}

/// What one pass over a node's misses remembers, because many of them are about the same slot.
#[derive(Default)]
pub(crate) struct ClosureCache {
    /// The slots whose closures wait for templates.
    blocked: Interned<u32>,
    last: Option<(u32, Closure)>,
}

/// The steps of one slot. A method that returns `None` has added to `needs`.
pub(crate) struct SlotSteps<'a> {
    values: &'a NodeValues,
    calls: &'a Calls,
    slot: u32,
    needs: &'a mut Interned<TemplateRequest>,
}

struct Closure {
    /// The local states, starting with the slot's own.
    members: Interned<u32>,
    /// For each member: the last silent step to it.
    origins: Vec<Option<LocalStep>>,
    replies: Vec<Reply>,
    /// The actions that some member has, except for inputs.
    codes: Interned<u32>,
}

/// One outcome of an action of a closure's member.
#[derive(Clone, Copy)]
struct LocalStep {
    member: u32,
    code: u32,
    nth: u32,
    /// The index of the handler's result.
    result: u32,
    outcome: ActionOutcome,
}

impl<'a> SlotSteps<'a> {
    /// Returns the actions of a local state with this slot's messages, except for inputs.
    fn codes(&mut self, local: u32) -> Option<impl Iterator<Item = u32> + use<'a>> {
        let Some(own) = self.calls.templates.own(local) else {
            self.needs.add(TemplateRequest { local, code: None, outcomes: WantsOutcomes::IfFree });
            return None;
        };
        let messages = self.values.mailbox(self.values.parts(self.slot).1).envelopes().iter();
        let deliveries =
            messages.map(|envelope| ActionKind::Message(MessageAction::Deliver, envelope.message));
        Some(deliveries.map(ActionKind::code).chain(own.codes.iter().copied()))
    }

    #[inline]
    fn template(&mut self, local: u32, code: u32, outcomes: WantsOutcomes) -> Option<&'a Template> {
        let template = self.calls.templates.get(local, code).filter(|template| {
            let wanted = template.enabled && (template.is_free || outcomes == WantsOutcomes::Yes);
            template.action.count > 0 || !wanted
        });
        if template.is_none() {
            self.needs.add(TemplateRequest { local, code: Some(code), outcomes });
        }
        template
    }

    /// Returns what the slot's replies send.
    pub(super) fn replies(&mut self) -> Option<Vec<Reply>> {
        let local = self.values.parts(self.slot).0;
        let mut replies = Vec::new();
        let mut complete = true;
        for code in self.codes(local)? {
            match self.template(local, code, WantsOutcomes::IfFree) {
                Some(template) if template.is_reply => {
                    let results = self.calls.results_of(template).iter();
                    let sent = results.map(|result| (result.post, result.self_batch));
                    replies.extend(sent.filter(|sent| *sent != (0, 0)));
                }
                found => complete &= found.is_some(),
            }
        }
        complete.then_some(replies)
    }

    fn steps(&self, member: u32, of: &'a Template) -> impl Iterator<Item = LocalStep> + use<'a> {
        (0..).zip(self.calls.templates.outcomes_of(of)).map(move |(nth, &outcome)| LocalStep {
            member,
            code: of.action.code,
            nth,
            result: of.first_result + nth,
            outcome,
        })
    }

    /// Returns the local state after a step, if the step is silent.
    fn silent_target(&self, closure: &Closure, step: LocalStep) -> Option<u32> {
        let result = &self.calls.results[step.result as usize];
        let sent = (result.post, result.self_batch);
        let is_silent = step.outcome.is_plain()
            && (sent == (0, 0) || closure.replies.contains(&sent))
            && self.calls.is_safe[result.local as usize];
        is_silent.then_some(result.local)
    }

    /// Returns the slot's closure, or a part of it with more than [`MAX_MEMBERS`].
    fn closure(&mut self) -> Option<Closure> {
        let mut closure = Closure {
            members: Interned::default(),
            origins: vec![None],
            replies: self.replies()?,
            codes: Interned::default(),
        };
        closure.members.add(self.values.parts(self.slot).0);
        let mut complete = true;
        let mut member = 0;
        while (member as usize) < closure.members.len() {
            if closure.members.len() > MAX_MEMBERS {
                return Some(closure);
            }
            let local = closure.members[member];
            let codes = self.codes(local);
            complete &= codes.is_some();
            for code in codes.into_iter().flatten() {
                let Some(template) = self.template(local, code, WantsOutcomes::IfFree) else {
                    complete = false;
                    continue;
                };
                closure.codes.add(code);
                for step in self.steps(member, template) {
                    if let Some(target) = self.silent_target(&closure, step)
                        && closure.members.add(target).1
                    {
                        closure.origins.push(Some(step));
                    }
                }
            }
            member += 1;
        }
        complete.then_some(closure)
    }

    /// Returns the members in which an action is enabled, each with its template.
    fn enabled(
        &mut self,
        closure: &Closure,
        code: u32,
        outcomes: WantsOutcomes,
    ) -> Option<Vec<(u32, &'a Template)>> {
        let is_own = matches!(ActionKind::from_code(code), ActionKind::Call(_));
        let mut enabled = Vec::new();
        let mut complete = true;
        for (member, &local) in (0..).zip(closure.members.iter()) {
            if !is_own || self.calls.templates.own(local)?.codes.contains(&code) {
                match self.template(local, code, outcomes) {
                    Some(template) if template.enabled => enabled.push((member, template)),
                    found => complete &= found.is_some(),
                }
            }
        }
        complete.then_some(enabled)
    }

    /// Returns the distinct moves of an action.
    fn moves(&self, closure: &Closure, enabled: &[(u32, &'a Template)]) -> Vec<LocalStep> {
        let mut known = Interned::default();
        let mut moves = Vec::new();
        for &(member, template) in enabled {
            for step in self.steps(member, template) {
                let result = &self.calls.results[step.result as usize];
                if self.silent_target(closure, step).is_none()
                    && known
                        .add([result.local, result.self_batch, result.post, step.outcome.extra])
                        .1
                {
                    moves.push(step);
                }
            }
        }
        moves
    }
}

impl NodeFiller<'_> {
    pub(super) fn steps_of(&mut self, slot: u32) -> SlotSteps<'_> {
        SlotSteps { values: self.values, calls: self.calls, slot, needs: &mut self.needs }
    }

    /// Decides whether a slot has lazy steps. If so, lists the actions of its closure, with the
    /// outcomes of those that are free.
    pub(crate) fn list_lazy_actions(&mut self, slot: u32) -> Option<()> {
        let lazy = &self.values.lazy;
        if self.closures.blocked.find(&slot).is_some() {
            return None;
        }
        if !lazy.is_enabled
            || lazy.is_given_up()
            || slot < self.table.initial_slots
            || lazy.decision(slot).is_some()
        {
            return Some(());
        }
        let Some(closure) = self.steps_of(slot).closure() else {
            self.closures.blocked.add(slot);
            return None;
        };
        let members = closure.members.len();
        let is_lazy = members <= MAX_MEMBERS;
        let mailbox = self.values.parts(slot).1;
        let is_slot = |local: &&u32| self.values.find_slot(**local, mailbox).is_some();
        let wasted =
            if is_lazy { closure.members.iter().skip(1).filter(is_slot).count() } else { members };
        let lazy = &mut self.values.lazy;
        lazy.wasted += wasted;
        lazy.saved += members - wasted;
        lazy.steps += members * closure.codes.len();
        lazy.decide(slot, is_lazy);
        if !is_lazy {
            return Some(());
        }
        let first = self.table.actions.len();
        for &code in closure.codes.iter() {
            let action = self.action_in(slot, &closure, code, WantsOutcomes::IfFree);
            self.table.actions.extend(action.expect("the closure has found these templates"));
        }
        let head = &mut self.table.heads[slot as usize];
        head.actions = id(first);
        head.count = (id(self.table.actions.len() - first), 0);
        Some(())
    }

    /// Returns one action of a slot's closure, or `Some(None)` if it has no move.
    pub(crate) fn lazy_action(
        &mut self,
        slot: u32,
        code: u32,
        outcomes: WantsOutcomes,
    ) -> Option<Option<Action>> {
        let closure = match self.closures.last.take() {
            Some((last, closure)) if last == slot => closure,
            _ => self.steps_of(slot).closure()?,
        };
        let action = self.action_in(slot, &closure, code, outcomes);
        self.closures.last = Some((slot, closure));
        action
    }

    fn action_in(
        &mut self,
        slot: u32,
        closure: &Closure,
        code: u32,
        outcomes: WantsOutcomes,
    ) -> Option<Option<Action>> {
        let mut steps = self.steps_of(slot);
        let enabled = steps.enabled(closure, code, outcomes)?;
        // The cost and the guard are the same in all members, because no tick is silent.
        let Some(&(_, &Template { conditions, is_free, .. })) = enabled.first() else {
            return Some(None);
        };
        let mut action = Action::without_outcomes(code, conditions);
        if !is_free && outcomes != WantsOutcomes::Yes {
            return Some(Some(action));
        }
        let moves = steps.moves(closure, &enabled);
        action.count = id(moves.len());
        action.outcome.to = id(self.table.outcomes.len());
        for step in moves {
            let to = self.slot_after(self.values.parts(slot).1, step.result);
            match action.count {
                1 => action.outcome = ActionOutcome { to, ..step.outcome },
                _ => self.table.outcomes.push(ActionOutcome { to, ..step.outcome }),
            }
        }
        Some((action.count > 0).then_some(action))
    }
}

impl Values<'_> {
    /// Evaluates the invariants of single nodes in the new local states. A step into one that
    /// violates any, or whose image under a renaming does, is not silent.
    pub(crate) fn check_new_locals(&mut self) {
        let mut violating = Vec::new();
        for node in 0..self.nodes.len() {
            let count = self.nodes[node].locals.len();
            for local in id(self.calls[node].is_safe.len())..id(count) {
                if !self.can_skip_check(node, local) {
                    violating.push((node, local, 0));
                    if self.images.is_some() {
                        violating.extend(self.renamed(node, local));
                    }
                }
            }
            self.calls[node].is_safe.resize(count, true);
        }
        for (node, local, _) in violating {
            self.calls[node].is_safe[local as usize] = false;
        }
    }

    /// Returns the single steps of a move, each with the local state before it.
    pub(crate) fn unfold(&self, step: PackedStep) -> Vec<(u32, PackedStep)> {
        let values = &self.nodes[step.node];
        if !values.lazy.contains(step.slot) {
            return vec![(values.parts(step.slot).0, step)];
        }
        let calls = &self.calls[step.node];
        let needs = &mut Interned::default();
        let mut steps = SlotSteps { values, calls, slot: step.slot, needs };
        let closure = steps.closure().expect("the slot was expanded");
        let enabled = steps.enabled(&closure, step.action, WantsOutcomes::Yes);
        let mut moves = steps.moves(&closure, &enabled.expect("the move was taken")).into_iter();
        let mut last = match step.nth {
            NO_OUTCOME => moves
                .find(|one| calls.results[one.result as usize].flags & IMPURE != 0)
                .map(|impure| LocalStep { nth: NO_OUTCOME, ..impure }),
            nth => moves.nth(nth as usize),
        };
        let mut unfolded = Vec::new();
        while let Some(LocalStep { member, code, nth, .. }) = last {
            unfolded.insert(0, (closure.members[member], PackedStep { action: code, nth, ..step }));
            last = closure.origins[member as usize];
        }
        assert!(!unfolded.is_empty(), "the move was taken");
        unfolded
    }
}
