//! Fills the tables with the actions of a slot and their outcomes.
//!
//! A handler's results are cached by local state and cause, so it runs only when such a pair is
//! new.

use crate::explore::packed::place::held_bit;
use crate::explore::packed::sleep::bits;
use crate::explore::packed::tables::{
    Action, ActionOutcome, Class, Extra, IMPURE, LOOP, OUTSIDE, TICKS, Tables, UNKNOWN, UNSEEN,
    VOID,
};
use crate::explore::packed::values::{ActionKind, Cause, Cost, HandlerAnswer, Observation, Values};
use crate::protocol::NodeId;
use crate::protocol::choices::Chooser;
use crate::protocol::mail::Letter;
use crate::protocol::node::{Panicked, asked};
use crate::scenario::Offered;
use crate::scenario::invariant::Scope;
use crate::system::answer as said;
use crate::system::monitors::{Audience, Shown};
use crate::system::situation::{MailFate, fates, is_sighted, other_acts};
use crate::system::untyped::{AnyAct, AnyNode, AnyOccurrence, AnyStep, Value};

impl Values<'_> {
    /// Lists the actions of a slot, sorted by content.
    pub(super) fn find_actions(
        &mut self,
        tables: &mut Tables,
        at: usize,
        slot: u32,
    ) -> Result<(), String> {
        let me = NodeId::at(at);
        let (local, mail) = self.places[at].parts(slot);
        let node = self.places[at].local(local).clone();
        let letters = self.places[at].deliverable(self.scenario.links, mail);
        let first = tables.places[at].actions.len();
        for fate in fates(self.scenario, node.up) {
            for &letter in &letters {
                if fate == MailFate::Deliver {
                    let takes = self.places[at].takes(self.scenario, &node, letter);
                    self.check_defers_symmetric(at, local, letter, takes)?;
                    if !takes {
                        continue;
                    }
                }
                let cost = match fate {
                    MailFate::Deliver => 0,
                    MailFate::Drop => self.letter_cost(at, Cost::Drop, fate, letter),
                    MailFate::Duplicate => self.letter_cost(at, Cost::Duplicate, fate, letter),
                };
                self.action(tables, at, ActionKind::Letter(fate, letter), cost, 0);
            }
        }
        for (timer, _) in node.timers.iter().filter(|_| node.up) {
            let guard = self.timer_guard(tables, me, timer);
            let cost = self.act_cost(me, AnyAct::Timeout(timer.clone()));
            let what = self.calls[at].causes.number_of(Cause::Timer(timer.clone()));
            self.action(tables, at, ActionKind::Call(what), cost, guard);
        }
        let early = tables.places[at].actions.len() - first;
        for act in other_acts(self.scenario, me, &node) {
            let (cost, guard) = match act {
                AnyAct::Tick if node.clock.unwrap_or(0) >= self.scenario.clocks.until => {
                    (self.cost(Cost::ClockEnds, None), TICKS)
                }
                AnyAct::Tick => (0, TICKS),
                _ => (self.act_cost(me, act.clone()), 0),
            };
            let what = self.calls[at].causes.number_of(Cause::Other(act));
            self.action(tables, at, ActionKind::Call(what), cost, guard);
        }
        let table = &mut tables.places[at];
        let late = table.actions.len() - first - early;
        let head = &mut table.heads[slot as usize];
        head.actions = id(first);
        head.count = (id(early), id(late));
        Ok(())
    }

    /// Returns the number of an input's action at a slot plus 1, or 0 if the node does not accept
    /// it.
    pub(super) fn input_action(
        &mut self,
        tables: &mut Tables,
        at: usize,
        slot: u32,
        input: u32,
    ) -> Result<u32, String> {
        let me = NodeId::at(at);
        let (client, _, asked) = self.inputs[input as usize].clone();
        let (local, _) = self.places[at].parts(slot);
        let node = self.places[at].local(local);
        let accepts = node.accepts(&self.scenario.protocol, me, &asked);
        self.check_accepts_symmetric(at, local, input, accepts)?;
        if !accepts {
            return Ok(0);
        }
        let cost = self.act_cost(me, AnyAct::Input { client, input: asked });
        let what = self.calls[at].causes.number_of(Cause::Input(input));
        self.action(tables, at, ActionKind::Call(what), cost, 0);
        Ok(id(tables.places[at].actions.len()))
    }

    /// Adds an action whose outcomes are not known yet.
    fn action(&mut self, tables: &mut Tables, at: usize, kind: ActionKind, cost: u32, guard: u32) {
        let extra = Extra { cost, guard, class: Class::Alone, ..Extra::default() };
        let extra = self.extra(tables, extra);
        let only = ActionOutcome { to: UNKNOWN, post: 0, extra };
        let what = match kind {
            ActionKind::Letter(fate, letter) => letter << 2 | fate as u32,
            ActionKind::Call(what) => what << 2 | 3,
        };
        tables.places[at].actions.push(Action { what, count: 0, only });
        self.calls[at].actions.push(kind);
    }

    /// Computes the outcomes of an action.
    pub(super) fn find_outcomes(
        &mut self,
        tables: &mut Tables,
        at: usize,
        slot: u32,
        action: u32,
    ) -> Result<(), String> {
        let (local, mail) = self.places[at].parts(slot);
        let (what, mail) = match self.calls[at].actions[action as usize] {
            ActionKind::Letter(fate, letter) => {
                let mail = self.places[at].after(self.scenario, mail, letter, fate);
                let arrives = fate == MailFate::Deliver;
                let causes = &mut self.calls[at].causes;
                (arrives.then(|| causes.number_of(Cause::Letter(letter))), mail)
            }
            ActionKind::Call(what) => (Some(what), mail),
        };
        let before = tables.extras[tables.places[at].actions[action as usize].only.extra as usize];
        let class = self.class_of(at, what, &before);
        let before = Extra { class, in_turn: self.is_in_turn(before.cost), ..before };
        let mut outcomes = Vec::new();
        let Some(what) = what else {
            let table = &mut tables.places[at];
            let to = self.places[at].slot_of(self.scenario, table, local, mail);
            let only = ActionOutcome { to, post: 0, extra: self.extra(tables, before) };
            tables.places[at].actions[action as usize].leads_to(1, only);
            return Ok(());
        };
        let (first, count) = self.answers(tables, at, local, what)?;
        for number in first..first + count {
            let (moved, mut extra) = self.move_of(tables, at, mail, number, before);
            let after = self.calls[at].answers[number as usize].local;
            extra.wakes = self.wakes(at, what, local, after);
            outcomes.push((moved, extra));
        }
        let table = &mut tables.places[at];
        let only = match outcomes[..] {
            [(only, extra)] if only.to == slot && only.post == 0 && extra == Extra::default() => {
                (only, Extra { still: true, ..extra })
            }
            [only] => only,
            _ => {
                // All outcomes of an action get the same class.
                let classes = outcomes.iter().map(|(_, extra)| extra.class);
                let class = classes.fold(Class::Free, Class::and);
                let to = id(table.outcomes.len());
                for (of_it, extra) in &outcomes {
                    let extra = self.extras.number_of(Extra { class, ..*extra });
                    table.outcomes.push(ActionOutcome { extra, ..*of_it });
                }
                (ActionOutcome { to, post: 0, extra: 0 }, Extra { class, ..before })
            }
        };
        let extra = self.extra(tables, only.1);
        let only = ActionOutcome { extra, ..only.0 };
        tables.places[at].actions[action as usize].leads_to(count, only);
        Ok(())
    }

    /// Returns the class of an action, as far as it is known before the action is taken.
    fn class_of(&self, at: usize, what: Option<u32>, extra: &Extra) -> Class {
        let what = what.map(|what| &self.calls[at].causes[what]);
        let is_input = matches!(what, Some(Cause::Input(_)));
        match (&self.scenario.offered, extra.guard) {
            (Some(Offered::Nodes(_) | Offered::World(_)), _) if is_input => Class::Alone,
            (_, TICKS) => Class::Tick,
            (_, 0) if self.is_in_turn(extra.cost) => Class::Seen,
            (_, 0) => Class::Free,
            _ => Class::Alone,
        }
    }

    /// Returns the sleep bits that an outcome clears in addition to those of its class. This
    /// matters if an input is offered depending on the node that it is about.
    fn wakes(&self, at: usize, what: u32, before: u32, after: u32) -> u64 {
        let Some(Offered::About(..)) = &self.scenario.offered else {
            return 0;
        };
        let whom = |input| self.scenario.about(input).expect("every input is about a node");
        let mut wakes = 0;
        if let Cause::Input(input) = self.calls[at].causes[what] {
            // A step of the node that the input is about might have withdrawn it.
            wakes |= bits(whom(&self.inputs[input as usize].2).index(), Class::Alone);
        }
        let (before, after) = (self.places[at].local(before), self.places[at].local(after));
        for (_, to, input) in &self.inputs {
            // An input that has just become available was not explored earlier.
            if whom(input).index() == at
                && self.scenario.offers_about(input, after)
                && !self.scenario.offers_about(input, before)
            {
                let to = self.scenario.node_ids().filter(|node| to.admits(*node));
                wakes |=
                    to.map(|node| bits(node.index(), Class::Seen)).fold(0, |all, one| all | one);
            }
        }
        wakes
    }

    /// Builds an outcome from the handler result with this `number`. `mail` is the node's remaining
    /// mailbox.
    fn move_of(
        &mut self,
        tables: &mut Tables,
        at: usize,
        mail: u32,
        number: u32,
        before: Extra,
    ) -> (ActionOutcome, Extra) {
        let HandlerAnswer { local, own, post, observed, note, odd, .. } =
            self.calls[at].answers[number as usize];
        let panicked = self.calls[at].answers[number as usize].panicked();
        let place = &mut self.places[at];
        let mail = match own {
            0 => mail,
            batch => place.filled(self.scenario, mail, batch - 1),
        };
        let table = &mut tables.places[at];
        let to = place.slot_of(self.scenario, table, local, mail);
        let mut extra = Extra { observed, note, odd, ..before };
        if table.heads[to as usize].outside && !panicked {
            extra.odd |= OUTSIDE;
            if observed == 0 && self.needs_no_look(at, local) {
                extra.odd |= UNSEEN;
            }
        }
        let class = match (extra.odd, observed) {
            (0, 0) => Class::Free,
            (0, _) => Class::Seen,
            _ => Class::Alone,
        };
        extra.class = extra.class.and(class);
        (ActionOutcome { to, post, extra: 0 }, extra)
    }

    /// Counts a slot's plain actions, and lists its special ones.
    pub(super) fn find_plain(&mut self, tables: &mut Tables, at: usize, slot: u32) {
        let table = &mut tables.places[at];
        let head = &mut table.heads[slot as usize];
        let (early, late) = head.count;
        let (mut plain, mut special) = (0, (0, 0));
        head.specials = id(table.specials.len());
        for action in 0..early + late {
            let number = head.actions + action;
            let Action { count, only, .. } = table.actions[number as usize];
            let outcomes = match count {
                0 | 1 => &[],
                count => &table.outcomes[only.to as usize..][..count as usize],
            };
            if only.extra == VOID {
                head.voids = true;
                continue;
            }
            // An action that was not taken yet has a nonzero extra, because its class is not known.
            if (only.extra == 0 || only.extra == LOOP)
                && outcomes.iter().all(|of_it| of_it.extra == 0)
            {
                plain += count;
                continue;
            }
            table.specials.push(number);
            if action < early {
                special.0 += 1;
            } else {
                special.1 += 1;
            }
        }
        head.plain = plain;
        head.special = special;
    }

    /// Interns an extra.
    fn extra(&mut self, tables: &mut Tables, extra: Extra) -> u32 {
        let number = self.extras.number_of(extra);
        tables.extras.extend(self.extras.iter().skip(tables.extras.len()));
        number
    }

    /// Returns whether a step into this local state cannot violate an invariant, provided that no
    /// monitor observes it.
    fn needs_no_look(&self, at: usize, local: u32) -> bool {
        let node = self.places[at].local(local);
        self.scenario.invariants.iter().all(|invariant| match &invariant.scope {
            Scope::Node(check) => {
                let said = asked(|| check(&self.scenario.protocol, NodeId::at(at), node));
                said.is_ok_and(|result| result.is_ok())
            }
            Scope::History(monitor) => !monitor.maps_states(),
            Scope::Recovers(..) | Scope::Temporal(_) => true,
            Scope::Nodes(_) | Scope::World(_) | Scope::Quiet(_) | Scope::Settles(..) => false,
        })
    }

    /// Returns the start and the length of the results of a handler call. With symmetry reduction,
    /// also makes the call under every renaming.
    fn answers(
        &mut self,
        tables: &mut Tables,
        at: usize,
        local: u32,
        what: u32,
    ) -> Result<(u32, u32), String> {
        if self.names.is_some() && self.calls[at].known.get(local, what).is_none() {
            self.call_under_renamings(tables, at, local, what)?;
        }
        Ok(self.answers_of(tables, at, local, what))
    }

    /// Like [`answers`](Self::answers), but calls only this node's handler.
    pub(super) fn answers_of(
        &mut self,
        tables: &mut Tables,
        at: usize,
        local: u32,
        what: u32,
    ) -> (u32, u32) {
        if let Some(known) = self.calls[at].known.get(local, what) {
            return self.calls[at].ranges[known as usize];
        }
        let me = NodeId::at(at);
        let first = self.calls[at].answers.len() as u32;
        let step = self.seen_step(me, what);
        let occurrence = step.act.occurrence().expect("an action happens to its node");
        self.handler_calls += u64::from(step.act.is_handled());
        let mut script = Some(Vec::new());
        let mut impure = false;
        while let Some(answers) = script {
            let (node, panicked) = self.call(at, local, &occurrence, &answers);
            let first = said::Answer::of(&node, panicked.as_ref(), &self.out);
            let (again, otherwise) = self.call(at, local, &occurrence, &answers);
            let second = said::Answer::of(&again, otherwise.as_ref(), &self.out);
            if first != second {
                impure = true;
                self.impure.push((local, step.clone(), first.beside(&second)));
            }
            script = self.out.choices.next_script();
            let answer = self.answer(tables, &step, node, panicked);
            self.calls[at].answers.push(answer);
        }
        let calls = &mut self.calls[at];
        if impure {
            calls.answers[first as usize..].iter_mut().for_each(|answer| answer.odd |= IMPURE);
        }
        let range = (first, calls.answers.len() as u32 - first);
        calls.known.put(local, what, calls.ranges.len() as u32);
        calls.ranges.push(range);
        range
    }

    /// Calls the handler, and leaves its output in the outbox.
    fn call(
        &mut self,
        at: usize,
        local: u32,
        occurrence: &AnyOccurrence,
        script: &[u32],
    ) -> (AnyNode, Option<Panicked>) {
        self.out.choices.chooser = Chooser::Script(script.to_vec());
        let mut node = AnyNode::clone(self.places[at].local(local));
        let (protocol, me) = (&self.scenario.protocol, NodeId::at(at));
        let panicked = node.happen(protocol, me, occurrence.clone(), &mut self.out).err();
        (node, panicked)
    }

    /// Interns the result of the last handler call.
    fn answer(
        &mut self,
        tables: &mut Tables,
        step: &AnyStep,
        node: AnyNode,
        panicked: Option<Panicked>,
    ) -> HandlerAnswer {
        let (me, at) = (step.node, step.node.index());
        let choices = self.out.choices.taken().into();
        let local = self.places[at].local_of(self.scenario, node);
        let mut shown = Shown::default();
        let mut observed = 0;
        if panicked.is_none() && is_sighted(step, &self.out) {
            let protocol = &self.scenario.protocol;
            let node = self.places[at].local(local);
            Audience::new(protocol, &self.scenario.goals, &mut [], &mut shown)
                .attend(step, node, &self.out);
            let by_itself =
                !matches!(step.act, AnyAct::Deliver { .. } | AnyAct::Timeout(_) | AnyAct::Tick);
            let act = by_itself.then(|| step.act.clone());
            let events = self.out.events.clone();
            observed = self.observations.number_of(Observation { node: me, act, events, local });
        }
        if let Some(panicked) = panicked.or(shown.panicked.take()) {
            let odd = self.cost(Cost::Panicked(me, panicked), None);
            let (own, post, observed, note, sent) = (0, 0, 0, 0, Box::default());
            return HandlerAnswer { choices, local, own, post, observed, note, odd, sent };
        }
        let sends = std::mem::take(&mut self.out.sends);
        let mut sent = Vec::new();
        if self.names.is_some() {
            for (to, message) in &sends {
                let letter = Letter { from: me, message: message.clone() };
                let number = self.places[to.index()].letters.number_of(letter);
                sent.push((u32::from(to.0), number));
            }
        }
        let mut sent_to = |to: NodeId| {
            let to_it = sends.iter().filter(|(node, _)| *node == to);
            let mut messages = to_it.map(|(_, message)| message.clone()).peekable();
            messages.peek()?;
            Some(self.places[to.index()].batch_of(self.scenario.links, me, messages))
        };
        let own = sent_to(me).map_or(0, |batch| batch + 1);
        let others = self.scenario.node_ids().filter(|to| *to != me);
        let batches = others.filter_map(|to| Some((to.index() as u32, sent_to(to)?))).collect();
        let post = self.post(tables, batches);
        shown.marks.extend_from_slice(&self.out.marks);
        let note = self.note(&shown);
        HandlerAnswer { choices, local, own, post, observed, note, odd: 0, sent: sent.into() }
    }

    /// Returns the guard of a timer: the timing assumptions that may keep it from firing.
    pub(super) fn timer_guard(&mut self, tables: &mut Tables, me: NodeId, timer: &Value) -> u32 {
        let mut guard = vec![0; tables.held_words];
        for rule in 0..self.scenario.patience.len() {
            if self.scenario.is_held_back(rule, timer) {
                let (word, bit) = held_bit(rule, me, self.scenario.nodes);
                guard[word] |= bit;
            }
        }
        self.guard(tables, guard)
    }
}

/// Converts an index to an id.
fn id(number: usize) -> u32 {
    u32::try_from(number).expect("fewer than 2^32 of a kind")
}
