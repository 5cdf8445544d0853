//! The shared state of a search: the model, the log, and what was left untried.

use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::rc::Rc;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use super::channel::{Channel, LinkFaults, Payload};
use super::cuts::{SearchCut, SearchCuts};
use super::explanation::{Basis, Explanation, Move, NodeCursor, NodePhase};
use super::line::{LogLine, Verb};
use super::log::NodeLines;
use super::mismatch::{NearMiss, describe_step};
use super::torn_writes::TornStep;
use super::views::{ValueView, Views, relevant_events};
use crate::conformance::ProgressCallback;
use crate::protocol::{Act, Chooser, Node, NodeId, Occurrence, Panic, Step};
use crate::scenario::Reason;
use crate::system::untyped::{AnyAct, AnyNode, AnyOutbox, AnyScenario, AnyStep, Value};

/// Describes the panic of a handler with its site. Such a reason must not be saved.
fn located_reason(node: NodeId, panic: Panic) -> String {
    let at = panic.site.as_ref().map(|site| format!(" (at {site})")).unwrap_or_default();
    format!("{}{at}", Reason::of_step_panic(node, panic))
}

/// What a step adds to the cost of its run.
pub(super) mod cost {
    /// A message is reordered or duplicated.
    pub(in super::super) const LATE: u64 = 1;
    /// A client retries, or a line is explained before an earlier one.
    pub(in super::super) const UNUSUAL: u64 = 2;
    /// A step leaves no line.
    pub(in super::super) const UNLOGGED: u64 = 4;
    /// A crash undoes a step or loses its lines.
    pub(in super::super) const CRASH: u64 = 8;
}

pub(super) struct LogChecker<'a> {
    pub(super) scenario: &'a AnyScenario,
    pub(super) lines: NodeLines<'a>,
    pub(super) faults: LinkFaults,
    pub(super) views: Views,
    pub(super) out: AnyOutbox,
    /// What has been sent in any run, by link and key.
    pub(super) sent: IndexMap<u64, SentGroup, FxBuildHasher>,
    /// How many handlers were called.
    calls: u64,
    /// The progress callback, the number of lines explained, and the reason if it has stopped the
    /// search.
    pub(super) progress: ProgressCallback<'a>,
    pub(super) explained: usize,
    pub(super) stopped: Option<String>,
    /// Whether to obey a stop. It is cleared to describe the mismatch afterwards.
    pub(super) obeys_stop: bool,
    /// How often a timer may fire again at once, as a part of the same unlogged step.
    pub(super) repeats: usize,
    /// The limits of the search, and what they have discarded.
    pub(super) cuts: SearchCuts,
    /// The steps of which a crash may have persisted only a part.
    pub(super) torn: Vec<TornStep>,
    /// Whether a client may send unlogged requests to one node and then another. Nodes then
    /// interact without messages, and the search does not try every order of that.
    pub(super) clients_couple_nodes: bool,
    /// The number of guesses, keyed by what the log would need in order to avoid them.
    pub(super) guesses: BTreeMap<(bool, String), u64>,
    /// Why steps fail to explain lines. Collected only while a mismatch is being described.
    pub(super) misses: Option<Vec<NearMiss>>,
}

/// The messages on one link that have one key.
pub(super) struct SentGroup {
    /// A lower bound on their stamps.
    pub(super) earliest: u32,
    first: Rc<Payload>,
    /// Whether they are not all equal.
    pub(super) mixed: bool,
    /// Whether a partial line was matched against them.
    pub(super) guessed: bool,
}

/// A stimulus that may cause a step.
#[derive(Clone)]
pub(super) struct StepCause {
    pub(super) act: AnyAct,
    /// For a delivery, the message's queue and stamp.
    pub(super) slot: (usize, u32),
    /// The scenario's client whose next request it is.
    pub(super) client_index: Option<usize>,
    pub(super) cost: u64,
}

impl StepCause {
    pub(super) fn new(act: AnyAct) -> StepCause {
        StepCause { act, slot: (0, 0), client_index: None, cost: 0 }
    }
}

/// The result of calling a handler.
pub(super) struct Reaction {
    pub(super) cause: StepCause,
    pub(super) step: AnyStep,
    pub(super) node: AnyNode,
    /// Its messages with their receivers, and then its events.
    pub(super) effects: Vec<(Option<NodeId>, Rc<ValueView>)>,
}

/// Combines a message's key with its link.
pub(super) fn link_key(key: u64, from: NodeId, to: NodeId) -> u64 {
    FxBuildHasher.hash_one((key, from, to))
}

impl<'a> LogChecker<'a> {
    pub(super) fn new(
        scenario: &'a AnyScenario,
        lines: NodeLines<'a>,
        progress: ProgressCallback<'a>,
    ) -> LogChecker<'a> {
        let mut out = scenario.outbox();
        out.keeps_delays = false;
        LogChecker {
            scenario,
            lines,
            faults: LinkFaults::new(scenario),
            views: Views::default(),
            out,
            sent: IndexMap::default(),
            calls: 0,
            progress,
            explained: 0,
            stopped: None,
            obeys_stop: true,
            repeats: 0,
            cuts: SearchCuts::default(),
            torn: Vec::new(),
            clients_couple_nodes: false,
            guesses: BTreeMap::new(),
            misses: None,
        }
    }

    /// Returns the run in which no node has started.
    pub(super) fn initial_run(&mut self) -> Result<Explanation, String> {
        let scenario = self.scenario;
        self.clients_couple_nodes = self.has_unlogged_series();
        let unstarted = |me: NodeId| {
            let node =
                Node::try_init(&scenario.protocol, me, scenario.initial_clock(me), &mut self.out);
            Ok(NodeCursor::new(
                node.map_err(|panicked| located_reason(me, panicked))?,
                0,
                NodePhase::Unstarted,
            ))
        };
        let clients = scenario.scripts.len().max(usize::from(scenario.simulation.clients));
        let inbox = Rc::new(vec![Channel::default(); scenario.nodes]);
        Ok(Explanation {
            nodes: scenario.node_ids().map(unstarted).collect::<Result<_, String>>()?,
            links: vec![inbox; scenario.nodes],
            request_counts: Rc::new(vec![0; clients]),
            moves: Default::default(),
            cost: 0,
            lag: 0,
        })
    }

    pub(super) fn next_line(&mut self, run: &Explanation, me: NodeId) -> Option<Rc<LogLine>> {
        self.lines.line(me, run.cursor(me).next_line)
    }

    pub(super) fn view(&mut self, verb: Verb, value: &Value) -> Rc<ValueView> {
        self.views.get_or_insert(&self.scenario.protocol, &self.lines, verb, value)
    }

    /// Returns whether the node has any lines. A node without lines may take any step unlogged.
    pub(super) fn has_lines(&self, node: NodeId) -> bool {
        self.lines.count(node.index()) > 0
    }

    /// Returns whether no more handlers may be called in this round, and records that as a cut.
    pub(super) fn is_exhausted(&mut self) -> bool {
        let is_stopped = self.obeys_stop && self.stopped.is_some();
        self.cuts.cut_if(is_stopped, SearchCut::Effort) || self.cuts.stops_at(self.work())
    }

    /// Returns the work done, measured in handler calls.
    pub(super) fn work(&self) -> u64 {
        self.calls + self.views.work
    }

    /// Records a guess. `spontaneous` marks spontaneous events, such as timeouts and inputs.
    pub(super) fn record_guess(&mut self, spontaneous: bool, advice: String) {
        *self.guesses.entry((spontaneous, advice)).or_default() += 1;
    }

    /// Calls the handler for `cause`, once for each combination of its choices.
    pub(super) fn react(
        &mut self,
        run: &Explanation,
        me: NodeId,
        cause: &StepCause,
        clock: Option<u64>,
    ) -> Vec<Reaction> {
        let protocol = &self.scenario.protocol;
        let mut reactions = Vec::new();
        let mut script = Some(Vec::new());
        while let Some(choices) = script {
            if self.calls.is_multiple_of(64) && self.stopped.is_none() {
                self.stopped = (self.progress)(self.explained, self.lines.total());
            }
            if self.is_exhausted() {
                break;
            }
            self.calls += 1;
            let mut node = run.cursor(me).node.clone();
            node.clock = node.clock.map(|now| now.max(clock.unwrap_or(0)));
            let stops = node.up && matches!(cause.act, Act::Restart | Act::Wiped);
            let occurrences =
                stops.then_some(Occurrence::Crash).into_iter().chain(cause.act.occurrence());
            self.out.choices.chooser = Chooser::Script(choices);
            let result = { occurrences }.try_for_each(|occurrence| {
                node.try_handle(protocol, me, occurrence, &mut self.out)
            });
            script = self.out.choices.next_script();
            let samples = self.out.choices.recorded.iter().any(|choice| choice.of == 0);
            self.cuts.cut_if(samples, SearchCut::SampledChoice);
            let step = Step { node: me, act: cause.act.clone(), choices: self.out.choices.taken() };
            if let Err(panicked) = result {
                self.record_rejection(run, me, || {
                    format!("{}; {}", describe_step(&step), located_reason(me, panicked))
                });
                continue;
            }
            let sends = self.out.sends.iter().map(|(to, message)| (Some(*to), Verb::Send, message));
            let events = relevant_events(&self.out.events, &self.lines.kinds);
            let events = events.map(|event| (None, Verb::Event, event));
            let view = |(to, verb, value)| {
                (to, self.views.get_or_insert(protocol, &self.lines, verb, value))
            };
            let effects = sends.chain(events).map(view).collect();
            reactions.push(Reaction { cause: cause.clone(), step, node, effects });
        }
        reactions
    }

    /// Returns the run after a step that explains its node's lines before `at`. `line_of` holds the
    /// line of each effect that has one.
    pub(super) fn apply(
        &mut self,
        run: &Explanation,
        reaction: &Reaction,
        at: usize,
        phase: NodePhase,
        basis: Basis,
        line_of: &[Option<usize>],
    ) -> Explanation {
        let Reaction { cause, step, node, effects } = reaction;
        let me = step.node;
        let (queue, seq) = cause.slot;
        let mut next = run.clone();
        let crashes = phase == NodePhase::Crashing;
        let clock = node.clock;
        let before = run.cursor(me).next_line as u32;
        next.moves.push(Move { step: step.clone(), seq, clock, basis, line: before, crashes });
        next.cost += cause.cost + if crashes { cost::CRASH } else { 0 };
        if basis == Basis::Undone {
            next.nodes[me.index()] = NodeCursor::new(run.cursor(me).node.clone(), at, phase);
            return next;
        }
        next.nodes[me.index()] = NodeCursor::new(node.clone(), at, phase);
        if let Act::Deliver { from, .. } = step.act {
            next.link_mut(from, me).deliver(self.faults, queue, seq);
        }
        if let Some(client) = cause.client_index {
            Rc::make_mut(&mut next.request_counts)[client] += 1;
            self.cuts.cut_if(self.clients_couple_nodes, SearchCut::ClientOrder);
        }
        for (effect, (to, view)) in effects.iter().enumerate() {
            // A node logs a message before it leaves.
            let was_sent =
                !(crashes && view.logged) || line_of.get(effect).is_some_and(Option::is_some);
            match to {
                Some(to) if was_sent => self.send(&mut next, (me, *to), &view.payload),
                Some(to) => next.link_mut(me, *to).sent += 1,
                None => {}
            }
        }
        next
    }

    fn send(&mut self, run: &mut Explanation, (from, to): (NodeId, NodeId), payload: &Rc<Payload>) {
        let seq = run.link(from, to).sent + 1;
        let mut earliest = seq;
        for key in payload.keys.iter().chain([&payload.digest]) {
            let new = || SentGroup {
                earliest: seq,
                first: payload.clone(),
                mixed: false,
                guessed: false,
            };
            let group = self.sent.entry(link_key(*key, from, to)).or_insert_with(new);
            group.earliest = group.earliest.min(seq);
            group.mixed |= !group.first.same_message(payload);
            // A line that was matched with another message may have meant this one.
            self.cuts.order_matters_if(group.mixed && group.guessed);
            earliest = group.earliest;
        }
        let logged = payload.delivery_logged && self.has_lines(to);
        self.cuts.order_matters_if(!logged);
        let queue = usize::from(logged && !self.faults.in_order);
        run.link_mut(from, to).send(self.faults, Rc::clone(payload), queue, earliest);
    }
}
