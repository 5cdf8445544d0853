//! Fills in missing table entries.
//!
//! Most entries belong to a slot, and need only the data of its node, so the nodes are filled in
//! parallel. A node that lacks a [template](super::templates) asks for it, and tries again once it
//! exists. Every table is filled in the order of the misses, so ids do not depend on the number of
//! threads.

use crate::explore::packed::interned::Interned;
use crate::explore::packed::large::miss_log::log_misses;
use crate::explore::packed::misses::{Miss, Misses};
use crate::explore::packed::node_values::NodeValues;
use crate::explore::packed::rows::Slim;
use crate::explore::packed::tables::{
    Action, Extra, LOOP, PlaceTable, SlotHead, Tables, UNKNOWN, VOID,
};
use crate::explore::packed::templates::{ActionKind, Need, Template, WantsOutcomes, id};
use crate::explore::packed::values::{Calls, Values};
use crate::explore::threads::Threads;
use crate::parallel;
use crate::system::search_state::message_actions;
use crate::system::untyped::AnyScenario;

/// The smallest number of misses that is worth several threads.
const PARALLEL_FROM: usize = 64;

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
    ) -> Result<(), String> {
        if let Some(miss_log) = &mut self.miss_log {
            log_misses(lists, self.places.len(), miss_log);
        }
        self.fill_shared(tables, lists, threads)?;
        let (mut blocked, mut needs) = self.fill_nodes(tables, lists, threads);
        while !needs.is_empty() {
            self.make_templates(tables, &needs, threads)?;
            (blocked, needs) = self.fill_nodes(tables, &Vec::from_iter(&blocked), threads);
        }
        self.fill_images(tables, lists, threads)
    }

    /// Fills the tables that all nodes share.
    fn fill_shared(
        &mut self,
        tables: &mut Tables,
        lists: &[&Misses],
        threads: Threads,
    ) -> Result<(), String> {
        let mut observations = Vec::new();
        for list in lists {
            for &miss in &list.shared {
                match miss {
                    Miss::Observed { watches, observed } => observations.push((watches, observed)),
                    Miss::Cost { ledger, cost } if tables.costs.get(ledger, cost).is_none() => {
                        let after = self.charged(tables, ledger, cost);
                        tables.costs.put(ledger, cost, after);
                    }
                    Miss::Offer { node, input, slots } => {
                        let slots = &list.slots[slots as usize..][..self.places.len()];
                        self.find_offer(tables, node.into(), input, slots)?;
                    }
                    Miss::Ledger { ledger } => self.find_ledgers(tables, ledger)?,
                    Miss::Order { pattern } => {
                        let forms = tables.forms.as_mut().expect("symmetry reduction is in use");
                        forms.find_order(pattern);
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
    ) -> (Vec<Misses>, Vec<(usize, Need)>) {
        let nodes = self.places.len();
        let Tables { places, extras, costs, asked, open, offers, .. } = tables;
        let shared = SharedTables { extras, costs, asked, open, guards_inputs: offers.is_some() };
        let mut fillers = Vec::new();
        let mut count = 0;
        for (at, (place, table)) in self.places.iter_mut().zip(places).enumerate() {
            let misses = lists.iter().map(|list| list.of_node(at).len()).sum::<usize>();
            if misses > 0 {
                count += misses;
                fillers.push(NodeFiller {
                    scenario: self.scenario,
                    shared: &shared,
                    at,
                    nodes,
                    place,
                    table,
                    calls: &self.calls[at],
                    blocked: vec![Vec::new(); lists.len()],
                    needs: Interned::default(),
                    letters: Vec::new(),
                    listed: Vec::new(),
                });
            }
        }
        let threads = threads.for_items(count, PARALLEL_FROM);
        parallel::round_robin("slots", threads, &mut fillers, lists.len(), &|list, filler| {
            for &miss in lists[list].of_node(filler.at) {
                if filler.fill(miss).is_none() {
                    filler.blocked[list].push(miss);
                }
            }
        });
        let (mut blocked, mut needs) = (Vec::new(), Vec::new());
        for filler in fillers {
            blocked.resize_with(lists.len(), Misses::default);
            for (list, misses) in blocked.iter_mut().zip(filler.blocked) {
                list.set_node(filler.at, misses);
            }
            needs.extend(filler.needs.iter().map(|&need| (filler.at, need)));
        }
        (blocked, needs)
    }
}

/// The shared tables that a [`NodeFiller`] reads. See [`Tables`] for the fields.
struct SharedTables<'a> {
    extras: &'a [Extra],
    costs: &'a Slim,
    asked: &'a [(u32, u32)],
    open: &'a [u32],
    /// Whether a function decides which inputs are offered.
    guards_inputs: bool,
}

/// Fills the tables of one node. A method that returns `None` has asked for a template, and has
/// changed no table.
#[repr(align(128))]
struct NodeFiller<'a> {
    scenario: &'a AnyScenario,
    shared: &'a SharedTables<'a>,
    at: usize,
    nodes: usize,
    place: &'a mut NodeValues,
    table: &'a mut PlaceTable,
    calls: &'a Calls,
    /// By list: the misses that wait for templates.
    blocked: Vec<Vec<Miss>>,
    needs: Interned<Need>,
    /// Scratch space for the messages and the actions of a slot.
    letters: Vec<u32>,
    listed: Vec<Action>,
}

impl NodeFiller<'_> {
    #[inline]
    fn fill(&mut self, miss: Miss) -> Option<()> {
        match miss {
            Miss::Target { slot, action, nth, .. } => self.find_target(slot, action, nth),
            Miss::Arrival { slot, batch, .. } => self.find_arrival(slot, batch),
            Miss::Actions { slot, ledger, .. } => self.list_actions(slot, ledger)?,
            Miss::Input { slot, input, .. } => {
                let head = &self.table.heads[slot as usize];
                if self.table.inputs.get(head.inputs, input).is_none() {
                    let code = ActionKind::Input(input).code();
                    let action = self.action(head.local, code, WantsOutcomes::No)?;
                    self.add_input(slot, input, action);
                }
            }
            Miss::Outcomes { slot, action, .. } => {
                let Action { what, count, .. } = self.table.actions[action as usize];
                if count == 0 {
                    let local = self.table.heads[slot as usize].local;
                    let complete = self.action(local, what, WantsOutcomes::Yes)?;
                    self.table.actions[action as usize] = self.copied(complete?);
                }
            }
            _ => {}
        }
        Some(())
    }

    /// Returns an action from its template, or `Some(None)` if the node does not accept it.
    #[inline]
    fn action(&mut self, local: u32, code: u32, outcomes: WantsOutcomes) -> Option<Option<Action>> {
        if let Some(&Template { enabled, conditions, action, .. }) =
            self.calls.templates.get(local, code)
        {
            // Coverage counts the drops and duplications that have outcomes as taken.
            if !enabled || action.count > 0 && !ActionKind::of(code).is_link_fault() {
                return Some(enabled.then_some(action));
            }
            if !outcomes.of(&self.shared.extras[conditions as usize], self.shared.costs) {
                return Some(Some(Action::without_outcomes(code, conditions)));
            }
            if action.count > 0 {
                return Some(Some(action));
            }
        }
        self.needs.add(Need { local, code: Some(code), outcomes });
        None
    }

    /// Gives an action from a template its own copy of the outcomes.
    #[inline]
    fn copied(&mut self, mut action: Action) -> Action {
        if action.count > 1 {
            let first = std::mem::replace(&mut action.only.to, id(self.table.outcomes.len()));
            let outcomes = &self.calls.templates.outcomes[first as usize..];
            self.table.outcomes.extend_from_slice(&outcomes[..action.count as usize]);
        }
        action
    }

    /// Lists the actions of a slot, sorted by content, and those of the inputs that are next in
    /// `ledger`.
    fn list_actions(&mut self, slot: u32, ledger: u32) -> Option<()> {
        let (local, mail) = self.place.parts(slot);
        let SlotHead { actions: UNKNOWN, up, .. } = self.table.heads[slot as usize] else {
            return Some(());
        };
        let (outcomes, inputs) = match ledger {
            UNKNOWN => (WantsOutcomes::No, &[][..]),
            _ => {
                let (first, count) = self.shared.asked[ledger as usize * self.nodes + self.at];
                let inputs = &self.shared.open[first as usize..][..count as usize];
                (WantsOutcomes::IfAllowed(ledger), if up { inputs } else { &[] })
            }
        };
        // Go on after a missing template, to ask for all of them at once.
        let mut complete = true;
        let mut list = |filler: &mut Self, code: u32| match filler.action(local, code, outcomes) {
            Some(action) => filler.listed.extend(action),
            None => complete = false,
        };
        self.listed.clear();
        self.place.deliverable(self.scenario.links, mail, &mut self.letters);
        for fate in message_actions(self.scenario, up) {
            for nth in 0..self.letters.len() {
                list(self, ActionKind::Letter(fate, self.letters[nth]).code());
            }
        }
        let own = self.calls.templates.own(local);
        match own {
            Some(own) => own.codes.iter().for_each(|&code| list(self, code)),
            None => drop(self.needs.add(Need { local, code: None, outcomes })),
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

    /// Adds the listed actions to a slot. The last `late` of them come after its inputs.
    fn add_listed(&mut self, slot: u32, late: usize) {
        let mut head = self.table.heads[slot as usize];
        let early = self.listed.len() - late;
        head.actions = id(self.table.actions.len());
        head.count = (id(early), id(late));
        head.specials = id(self.table.specials.len());
        for nth in 0..self.listed.len() {
            let action = self.copied(self.listed[nth]);
            // An action without outcomes has a nonzero extra, because its class is not known.
            let is_plain = match action.only.extra {
                0 => self.table.outcomes_of(&action).iter().all(|outcome| outcome.extra == 0),
                extra => extra == LOOP,
            };
            if is_plain {
                head.plain += action.count;
            } else if action.only.extra == VOID {
                head.voids = true;
            } else {
                self.table.specials.push(id(self.table.actions.len()));
                *if nth < early { &mut head.special.0 } else { &mut head.special.1 } += 1;
            }
            self.table.actions.push(action);
        }
        self.table.heads[slot as usize] = head;
    }

    /// Adds the action of an input to a slot, or records that the node does not accept it.
    fn add_input(&mut self, slot: u32, input: u32, action: Option<Action>) {
        let entry = action.map_or(0, |action| {
            let action = self.copied(action);
            self.table.actions.push(action);
            id(self.table.actions.len())
        });
        self.table.inputs.put(&mut self.table.heads[slot as usize].inputs, input, entry);
    }

    /// Finds the slot that the outcome `nth` of an action leads to.
    fn find_target(&mut self, slot: u32, number: u32, nth: u32) {
        let action = self.table.actions[number as usize];
        if self.table.outcomes_of(&action)[nth as usize].to != UNKNOWN {
            return;
        }
        let (mut local, mut mail) = self.place.parts(slot);
        let kind = ActionKind::of(action.what);
        if let ActionKind::Letter(fate, letter) = kind {
            mail = self.place.after(self.scenario, mail, letter, fate);
        }
        if !kind.is_link_fault() {
            let template = self.calls.templates.get(local, action.what).expect("it has outcomes");
            let answer = &self.calls.answers[(template.answers + nth) as usize];
            local = answer.local;
            if answer.own != 0 {
                mail = self.place.filled(self.scenario, mail, answer.own - 1);
            }
        }
        let to = self.place.slot_of(self.scenario, self.table, local, mail);
        match action.count {
            1 => self.table.actions[number as usize].only.to = to,
            _ => self.table.outcomes[(action.only.to + nth) as usize].to = to,
        }
    }

    /// Finds the slot after a batch of messages arrives.
    fn find_arrival(&mut self, slot: u32, batch: u32) {
        if self.table.arrivals.get(self.table.heads[slot as usize].arrivals, batch).is_none() {
            let (local, mail) = self.place.parts(slot);
            let mail = self.place.filled(self.scenario, mail, batch);
            let after = self.place.slot_of(self.scenario, self.table, local, mail);
            self.table.arrivals.put(&mut self.table.heads[slot as usize].arrivals, batch, after);
        }
    }
}
