//! The values that ids refer to.
//!
//! A handler's result is cached by local state and cause, because it does not depend on the
//! mailbox, the budgets, the monitors or other nodes. Handlers are called through [`Node::try_handle`],
//! and their effects are applied by the same [`Mailbox`], [`BudgetUsage`] and `Audience` as in `World` and
//! `SearchState`.

use std::sync::Arc;

use crate::explore::packed::interned::{Interned, Lookup};
use crate::explore::packed::node_values::{NodeValues, held_words};
use crate::explore::packed::rows::Rows;
use crate::explore::packed::symmetry::proof::{ValueImages, input_renamed};
use crate::explore::packed::tables::{
    Class, Extra, FORBIDDEN, IMPURE, OUTSIDE, Offers, PlaceTable, Tables, UNKNOWN, UNSEEN,
};
use crate::explore::packed::templates::{ActionKind, Templates};
use crate::explore::packed::trace::{StepNumbers, UNCHOSEN};
use crate::protocol::node::Panicked;
use crate::protocol::{ClientId, NodeId};
use crate::scenario::budget::{Bound, BudgetUsage, Charge};
use crate::scenario::{InputGuard, To};
use crate::system::monitors::Observations;
use crate::system::search_state::{MessageAction, SearchState};
use crate::system::untyped::{AnyAct, AnyNode, AnyScenario, AnyStep, AnyWatch, AnyWorld, Value};

/// The interned values of one search.
pub(super) struct Values<'a> {
    pub(super) scenario: &'a AnyScenario,
    /// Whether an invariant that is checked in each state depends on messages in flight.
    pub(super) judges_mail: bool,
    pub(super) places: Vec<NodeValues>,
    pub(super) calls: Vec<Calls>,
    /// Budget usage, each with the panic that ended the run, if any.
    pub(super) ledgers: Interned<BudgetOrPanic>,
    pub(super) watches: Interned<Arc<Vec<AnyWatch>>>,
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
    /// The nondeterministic handler calls: the local state, the step, and the difference.
    pub(super) impure: Vec<(u32, AnyStep, String)>,
    /// The images of values under renamings, if symmetry reduction is in use.
    pub(super) names: Option<ValueImages>,
    /// The table misses since the last checkpoint, if the search writes checkpoints.
    pub(super) miss_log: Option<Vec<u8>>,
}

/// Budget usage, and the panic that ended the run, if any.
type BudgetOrPanic = (Arc<BudgetUsage>, Option<(NodeId, Panicked)>);

/// The cached handler calls of one node.
pub(super) struct Calls {
    /// The distinct causes of calls.
    pub(super) causes: Interned<Cause>,
    /// `(local state, cause) → index in ranges`.
    pub(super) known: Rows,
    /// By call: the start and length of its range in `answers`.
    pub(super) ranges: Vec<(u32, u32)>,
    pub(super) answers: Vec<HandlerAnswer>,
    pub(super) templates: Templates,
}

/// The cause of a handler call.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Cause {
    /// The message with this id is delivered.
    Letter(u32),
    /// A timer fires.
    Timer(Value),
    /// The input with this id is delivered.
    Input(u32),
    /// A tick, a crash or a restart.
    Other(AnyAct),
}

/// The result of a handler call for one combination of choices.
#[derive(Clone, Debug)]
pub(super) struct HandlerAnswer {
    /// The alternatives that the handler took.
    pub(super) choices: Box<[u32]>,
    pub(super) local: u32,
    /// The messages that the node sent to itself: a batch id plus 1, or 0.
    pub(super) own: u32,
    pub(super) post: u32,
    pub(super) observed: u32,
    pub(super) note: u32,
    pub(super) odd: u32,
    /// The receiver and id of each message sent, in order. Recorded only with symmetry reduction.
    pub(super) sent: Box<[(u32, u32)]>,
}

impl HandlerAnswer {
    /// Returns whether the handler panicked.
    pub(super) fn panicked(&self) -> bool {
        self.odd & !IMPURE != 0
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
    ClockEnds,
    Panicked(NodeId, Panicked),
}

/// What monitors observe of a step.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Observation {
    pub(super) node: NodeId,
    /// The action, if monitors observe it in addition to its events.
    pub(super) act: Option<AnyAct>,
    pub(super) events: Vec<Value>,
    /// The node's local state after the step.
    pub(super) local: u32,
}

impl<'a> Values<'a> {
    /// Creates empty values and tables. `forgets` is whether to discard obsolete messages.
    pub(super) fn new(scenario: &'a AnyScenario, discards: bool) -> (Self, Tables) {
        let lanes = scenario.lanes.iter().enumerate();
        let inputs = lanes.flat_map(|(client, lane)| {
            let whose = ClientId(client as u8);
            lane.inputs.iter().map(move |(to, input)| (whose, *to, input.clone()))
        });
        let mut values = Values {
            scenario,
            judges_mail: scenario.checks_messages(),
            places: scenario.node_ids().map(|me| NodeValues::new(me, discards)).collect(),
            calls: scenario.node_ids().map(|_| Calls::new()).collect(),
            ledgers: Interned::default(),
            watches: Interned::default(),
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
            impure: Vec::new(),
            names: None,
            miss_log: None,
        };
        let words = held_words(scenario);
        let mut tables = Tables {
            places: scenario.node_ids().map(|_| PlaceTable::default()).collect(),
            held_words: words,
            apart: (!scenario.clocks.of.is_empty()).then_some(scenario.clocks.apart),
            offers: scenario.offered.as_ref().map(|offered| Offers {
                by_mail: scenario.guard_reads_messages(),
                inputs: values.inputs.len() as u32,
                about: match offered {
                    InputGuard::Nodes(_) | InputGuard::World(_) => Vec::new(),
                    InputGuard::About(..) => {
                        let about =
                            values.inputs.iter().filter_map(|(.., it)| scenario.input_subject(it));
                        about.map(|node| u32::from(node.0)).collect()
                    }
                },
                ..Offers::default()
            }),
            ..Tables::default()
        };
        // In each of these tables, id 0 means "none".
        values.cost(Cost::Nothing, None);
        values.observations.add(Observation {
            node: NodeId(0),
            act: None,
            events: Vec::new(),
            local: UNKNOWN,
        });
        values.note(&Observations::default());
        values.post(&mut tables, Vec::new());
        values.guard(&mut tables, vec![0; words]);
        let void = Extra { odd: OUTSIDE | UNSEEN, class: Class::Alone, ..Extra::default() };
        let still = Extra { still: true, ..Extra::default() };
        for extra in [Extra::default(), void, still] {
            values.extras.add(extra);
            tables.extras.push(extra);
        }
        (values, tables)
    }

    /// Interns a state, and returns its ids: a slot for each node, the budget usage and the
    /// monitors.
    pub(super) fn ids_of(&mut self, tables: &mut Tables, situation: &SearchState) -> Vec<u32> {
        let SearchState { world, ledger, watches, panicked } = situation;
        let mut ids = Vec::new();
        for (at, (node, mail)) in world.nodes.iter().zip(&world.mail).enumerate() {
            let place = &mut self.places[at];
            let local = place.local_of(self.scenario, AnyNode::clone(node));
            let mail = place.mail_of(self.scenario, mail);
            ids.push(place.slot_of(self.scenario, &mut tables.places[at], local, mail));
        }
        ids.push(self.ledger(tables, Arc::clone(ledger), panicked.clone()));
        ids.push(self.watch(tables, self.watches.look_up(Arc::clone(watches))));
        ids
    }

    /// Unpacks the state with these ids. It has messages in flight only if `with_messages` is set,
    /// and never has discarded ones.
    pub(super) fn situation(&self, ids: &[u32], with_messages: bool) -> SearchState {
        let [slots @ .., ledger, watches] = ids else {
            unreachable!("a state has budget usage and monitors");
        };
        let (ledger, panicked) = &self.ledgers[*ledger];
        let watches = &self.watches[*watches];
        SearchState {
            world: self.world(slots, with_messages),
            ledger: Arc::clone(ledger),
            watches: Arc::clone(watches),
            panicked: panicked.clone(),
        }
    }

    /// Unpacks the nodes in these slots, and their messages in flight if `with_messages` is set.
    fn world(&self, slots: &[u32], with_messages: bool) -> AnyWorld {
        let mut nodes = Vec::with_capacity(slots.len());
        let mut mail = Vec::with_capacity(if with_messages { slots.len() } else { 0 });
        for (slot, place) in slots.iter().zip(&self.places) {
            let (local, letters) = place.parts(*slot);
            nodes.push(place.local(local).clone());
            if with_messages {
                mail.push(place.written_out(self.scenario.links, letters));
            }
        }
        AnyWorld { nodes, mail }
    }

    /// Returns the step for a cause at a node, without choices.
    pub(super) fn seen_step(&self, me: NodeId, what: u32) -> AnyStep {
        AnyStep::new(me, self.act_of(me, &self.calls[me.index()].causes[what]))
    }

    pub(super) fn act_of(&self, me: NodeId, what: &Cause) -> AnyAct {
        match what {
            Cause::Letter(letter) => {
                let letter = self.places[me.index()].letter(*letter);
                MessageAction::Deliver.to_act(letter.from, letter.message.clone())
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
    pub(super) fn differs(&self, step: StepNumbers) -> &str {
        let (local, _) = self.places[step.node].parts(step.slot);
        let what = self.step(StepNumbers { nth: UNCHOSEN, ..step });
        let known = self.impure.iter().find(|(at, of, _)| (*at, of) == (local, &what));
        known.map_or("", |(_, _, differs)| differs)
    }

    /// Converts a step from ids to values.
    pub(super) fn step(&self, step: StepNumbers) -> AnyStep {
        let StepNumbers { node: at, slot, action, nth, .. } = step;
        let me = NodeId::at(at);
        let calls = &self.calls[at];
        let kind = ActionKind::of(action);
        if let ActionKind::Letter(fate, letter) = kind
            && kind.is_link_fault()
        {
            let letter = self.places[at].letter(letter);
            return AnyStep::new(me, fate.to_act(letter.from, letter.message.clone()));
        }
        let what = self.cause_of(at, kind).and_then(|cause| calls.causes.find(&cause));
        let what = what.expect("an action that was taken");
        if nth == UNCHOSEN {
            return self.seen_step(me, what);
        }
        let (local, _) = self.places[at].parts(slot);
        let (first, _) = calls.results(local, what);
        let choices = calls.answers[(first + nth) as usize].choices.to_vec();
        AnyStep { choices, ..self.seen_step(me, what) }
    }

    pub(super) fn letter_cost(
        &mut self,
        at: usize,
        cost: Cost,
        fate: MessageAction,
        letter: u32,
    ) -> u32 {
        let letter = self.places[at].letter(letter);
        let act = fate.to_act(letter.from, letter.message.clone());
        self.cost_of(cost, AnyStep::new(NodeId::at(at), act))
    }

    pub(super) fn act_cost(&mut self, me: NodeId, act: AnyAct) -> u32 {
        let step = AnyStep::new(me, act.clone());
        self.cost_of(Cost::Act(me, act), step)
    }

    /// Returns the id of a step's cost, or 0 if the step is always free.
    fn cost_of(&mut self, cost: Cost, step: AnyStep) -> u32 {
        match BudgetUsage::charge(self.scenario, &step) {
            Charge::Free => 0,
            Charge::Counted | Charge::Ordered => self.cost(cost, Some(step)),
        }
    }

    /// Returns whether a cost depends on the order of steps.
    pub(super) fn is_in_turn(&self, cost: u32) -> bool {
        let step = &self.charged_for[cost as usize];
        step.as_ref()
            .is_some_and(|step| BudgetUsage::charge(self.scenario, step) == Charge::Ordered)
    }

    pub(super) fn cost(&mut self, cost: Cost, step: Option<AnyStep>) -> u32 {
        let (number, new) = self.costs.add(cost);
        if new {
            self.charged_for.push(step);
        }
        number
    }

    /// Returns the budget usage after a cost, or the bound that forbids it.
    pub(super) fn charged(&mut self, tables: &mut Tables, ledger: u32, cost: u32) -> u32 {
        let (spent, _) = self.ledgers[ledger].clone();
        let (cost, step) = (&self.costs[cost], &self.charged_for[cost as usize]);
        if let Cost::Panicked(node, panicked) = cost {
            let panicked = Some((*node, panicked.clone()));
            return self.ledger(tables, spent, panicked);
        }
        let after = match step {
            Some(step) => spent.after(self.scenario, step),
            None => Err(Bound::Clocks),
        };
        match after {
            Ok(None) => ledger,
            Ok(Some(after)) => self.ledger(tables, Arc::new(after), None),
            Err(bound) => FORBIDDEN + number_of(bound),
        }
    }

    pub(super) fn ledger(
        &mut self,
        tables: &mut Tables,
        ledger: Arc<BudgetUsage>,
        panicked: Option<(NodeId, Panicked)>,
    ) -> u32 {
        let (number, new) = self.ledgers.add((ledger, panicked));
        if new {
            let (ledger, panicked) = &self.ledgers[number];
            tables.panicked.push(panicked.is_some());
            tables.alarmed |= panicked.is_some();
            let mut asking = 0;
            for me in self.scenario.node_ids() {
                let open = tables.open.len();
                let mut lane_first = 0;
                for (lane, given) in self.scenario.lanes.iter().zip(&ledger.lanes) {
                    let next = lane_first + usize::from(*given);
                    lane_first += lane.inputs.len();
                    if next < lane_first && self.inputs[next].1.admits(me) {
                        tables.open.push(next as u32);
                    }
                }
                let count = tables.open.len() - open;
                tables.asked.push((open as u32, count as u32));
                if count > 0 {
                    asking |= 1_u64.checked_shl(u32::from(me.0)).unwrap_or(u64::MAX);
                }
            }
            tables.asking.push(asking);
        }
        number
    }

    /// Interns the states of the monitors.
    pub(super) fn watch(
        &mut self,
        tables: &mut Tables,
        watches: Lookup<Arc<Vec<AnyWatch>>>,
    ) -> u32 {
        let (number, new) = self.watches.resolve(watches);
        if new {
            let broken = self.watches[number].iter().any(|watch| watch.violation.is_some());
            tables.broken.push(broken);
            tables.alarmed |= broken;
        }
        number
    }

    pub(super) fn note(&mut self, shown: &Observations) -> u32 {
        self.notes.number_of((shown.goals.clone(), shown.marks.clone()))
    }

    pub(super) fn post(&mut self, tables: &mut Tables, batches: Vec<(u32, u32)>) -> u32 {
        let (number, new) = self.posts.add(batches);
        if new {
            let batches = &self.posts[number];
            tables.posts.push((tables.batches.len() as u32, batches.len() as u32));
            tables.batches.extend(batches);
        }
        number
    }

    pub(super) fn guard(&mut self, tables: &mut Tables, guard: Vec<u64>) -> u32 {
        let (number, new) = self.guards.add(guard);
        if new {
            tables.guards.extend(&self.guards[number]);
        }
        number
    }

    /// Caches whether an input is offered at a node when the nodes are in these slots.
    pub(super) fn find_offer(
        &mut self,
        tables: &mut Tables,
        at: usize,
        input: u32,
        slots: &[u32],
    ) -> Result<(), String> {
        let mut offers = tables.offers.take().expect("inputs are offered by a function");
        let locals: Vec<u32> = super::expand::locals(tables, slots).collect();
        let (row, column) = match offers.about.get(input as usize) {
            Some(&about) => (locals[about as usize], input),
            None => {
                let seen = if offers.by_mail { slots } else { &locals };
                let (tuple, _) = offers.tuples.intern(seen.iter().copied());
                (tuple, at as u32 * offers.inputs + input)
            }
        };
        if offers.said.get(row, column).is_none() {
            let world = self.world(slots, offers.by_mail);
            let clients = "the condition for client requests";
            let offered = self.evaluate_under_renamings(
                clients,
                &world,
                slots,
                offers.by_mail,
                |renaming, world| {
                    let (to, input) = renaming.map_or((at, input), |renaming| {
                        let input = input_renamed(self.scenario, renaming, input);
                        (renaming.nodes[at].into(), input)
                    });
                    let (_, _, asked) = &self.inputs[input as usize];
                    self.scenario.guard_allows(world, NodeId::at(to), asked)
                },
            )?;
            offers.said.put(row, column, 1 + u32::from(offered));
        }
        tables.offers = Some(offers);
        Ok(())
    }

    /// Returns the number of ids for each field of a key.
    pub(super) fn counts(&self) -> impl Iterator<Item = usize> {
        let slots = self.places.iter().map(|place| place.slots.len());
        slots.chain([self.ledgers.len(), self.watches.len()])
    }

    /// Returns the approximate size in bytes.
    pub(super) fn bytes(&self) -> usize {
        let sizes = self.scenario.protocol.sizes();
        let places = self.places.iter().map(|place| place.bytes(sizes)).sum::<usize>();
        let calls = self.calls.iter().map(|calls| {
            calls.answers.capacity() * size_of::<HandlerAnswer>()
                + calls.templates.bytes()
                + calls.known.bytes()
                + calls.ranges.capacity() * 8
        });
        let names = self.names.as_ref().map_or(0, ValueImages::bytes);
        let monitors = (self.watches.len() + self.observations.len()) * 256;
        let miss_log = self.miss_log.as_ref().map_or(0, Vec::capacity);
        names + places + calls.sum::<usize>() + monitors + miss_log
    }
}

impl Calls {
    fn new() -> Calls {
        Calls {
            causes: Interned::default(),
            known: Rows::default(),
            ranges: Vec::new(),
            answers: Vec::new(),
            templates: Templates::default(),
        }
    }

    /// Returns the start and the length of the range in `answers` of a call that was made.
    pub(super) fn results(&self, local: u32, cause: u32) -> (u32, u32) {
        self.ranges[self.known.get(local, cause).expect("the handler was called") as usize]
    }
}

/// Returns the number of a bound, as stored in the table of costs.
pub(super) const fn number_of(bound: Bound) -> u32 {
    match bound {
        Bound::Crashes => 0,
        Bound::Restarts => 1,
        Bound::Wipes => 2,
        Bound::Drops => 3,
        Bound::Duplicates => 4,
        Bound::Clocks => 5,
        Bound::Boundary => 6,
        Bound::Depth => 7,
        Bound::Timer(rule) => 8 + rule as u32,
    }
}

/// Returns the bound with this number.
pub(super) fn bound_of(number: usize) -> Bound {
    let single = [
        Bound::Crashes,
        Bound::Restarts,
        Bound::Wipes,
        Bound::Drops,
        Bound::Duplicates,
        Bound::Clocks,
        Bound::Boundary,
        Bound::Depth,
    ];
    let rule = |number: usize| Bound::Timer(number - single.len());
    let found = single.iter().find(|bound| number_of(**bound) as usize == number);
    found.copied().unwrap_or_else(|| rule(number))
}
