//! The shared state of a search: the model, the log, and what was left untried.

use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::rc::Rc;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use super::channel::{Channel, LinkFaults, Parcel};
use super::cuts::{SearchCut, SearchCuts};
use super::explanation::{Basis, Explanation, Move, NodePhase, NodeSoFar};
use super::line::{LogLine, Verb};
use super::log::NodeLines;
use super::mismatch::{NearMiss, step_in_words};
use super::torn_writes::TornStep;
use super::views::{Viewed, Views, worth_viewing};
use crate::conformance::Oversight;
use crate::protocol::NodeId;
use crate::protocol::choices::Chooser;
use crate::protocol::node::{Node, Occurrence};
use crate::protocol::step::{Act, Step};
use crate::system::untyped::{AnyAct, AnyNode, AnyOutbox, AnyScenario, AnyStep, Value};

/// What a step adds to the cost of its run.
pub(super) mod cost {
    /// A message is reordered or duplicated.
    pub(in super::super) const LATE: u64 = 1;
    /// A client retries, or a line is explained before an earlier one.
    pub(in super::super) const UNUSUAL: u64 = 2;
    /// A step leaves no line.
    pub(in super::super) const UNLOGGED: u64 = 4;
    /// A crash undoes a step or loses its lines.
    pub(in super::super) const DYING: u64 = 8;
}

pub(super) struct Follower<'a> {
    pub(super) scenario: &'a AnyScenario,
    pub(super) lines: NodeLines<'a>,
    pub(super) faults: LinkFaults,
    pub(super) views: Views,
    pub(super) out: AnyOutbox,
    /// What has been sent in any run, by link and key.
    pub(super) sent: IndexMap<u64, SentAlike, FxBuildHasher>,
    /// How many handlers were called.
    tries: u64,
    /// The progress callback, the number of lines explained, and the reason if it has stopped the
    /// search.
    pub(super) watch: Oversight<'a>,
    pub(super) explained: usize,
    pub(super) stopped: Option<String>,
    /// Whether to obey a stop. It is cleared to describe the mismatch afterwards.
    pub(super) heeds_watch: bool,
    /// How often a timer may fire again at once, as a part of the same unlogged step.
    pub(super) repeats: usize,
    /// The limits of the search, and what they have discarded.
    pub(super) cuts: SearchCuts,
    /// The steps of which a crash may have persisted only a part.
    pub(super) torn: Vec<TornStep>,
    /// Whether a client may send unlogged requests to one node and then another. Nodes then
    /// interact without messages, and the search does not try every order of that.
    pub(super) clients_tie_nodes: bool,
    /// The number of guesses, keyed by what the log would need in order to avoid them.
    pub(super) guesses: BTreeMap<(bool, String), u64>,
    /// Why steps fail to explain lines. Collected only while a mismatch is being described.
    pub(super) misses: Option<Vec<NearMiss>>,
}

/// The messages on one link that have one key.
pub(super) struct SentAlike {
    /// A lower bound on their stamps.
    pub(super) earliest: u32,
    first: Rc<Parcel>,
    /// Whether they are not all equal.
    pub(super) mixed: bool,
    /// Whether a partial line was matched against them.
    pub(super) guessed: bool,
}

/// A stimulus that may cause a step.
#[derive(Clone)]
pub(super) struct StepCause {
    pub(super) act: AnyAct,
    /// For a delivery, the message's lane and stamp.
    pub(super) posted: (usize, u32),
    /// The scenario's client whose next request it is.
    pub(super) asker: Option<usize>,
    pub(super) cost: u64,
}

impl StepCause {
    pub(super) fn of(act: AnyAct) -> StepCause {
        StepCause { act, posted: (0, 0), asker: None, cost: 0 }
    }
}

/// The result of calling a handler.
pub(super) struct Reaction {
    pub(super) cause: StepCause,
    pub(super) step: AnyStep,
    pub(super) node: AnyNode,
    /// Its messages with their receivers, and then its events.
    pub(super) effects: Vec<(Option<NodeId>, Rc<Viewed>)>,
}

/// Combines a message's key with its link.
pub(super) fn on_link(key: u64, from: NodeId, to: NodeId) -> u64 {
    FxBuildHasher.hash_one((key, from, to))
}

impl<'a> Follower<'a> {
    pub(super) fn new(
        scenario: &'a AnyScenario,
        lines: NodeLines<'a>,
        watch: Oversight<'a>,
    ) -> Follower<'a> {
        let mut out = scenario.outbox();
        out.keeps_lengths = false;
        Follower {
            scenario,
            lines,
            faults: LinkFaults::of(scenario),
            views: Views::default(),
            out,
            sent: IndexMap::default(),
            tries: 0,
            watch,
            explained: 0,
            stopped: None,
            heeds_watch: true,
            repeats: 0,
            cuts: SearchCuts::default(),
            torn: Vec::new(),
            clients_tie_nodes: false,
            guesses: BTreeMap::new(),
            misses: None,
        }
    }

    /// Returns the run in which no node has started.
    pub(super) fn beginning(&mut self) -> Result<Explanation, String> {
        let scenario = self.scenario;
        self.clients_tie_nodes = self.has_unlogged_series();
        let unstarted = |me: NodeId| {
            let node = Node::start(&scenario.protocol, me, scenario.first_clock(me), &mut self.out);
            Ok(NodeSoFar::new(node.map_err(|it| it.reason(me))?, 0, NodePhase::Unstarted))
        };
        let clients = scenario.lanes.len().max(usize::from(scenario.storm.clients));
        let inbox = Rc::new(vec![Channel::default(); scenario.nodes]);
        Ok(Explanation {
            nodes: scenario.node_ids().map(unstarted).collect::<Result<_, String>>()?,
            links: vec![inbox; scenario.nodes],
            asked: Rc::new(vec![0; clients]),
            moves: Default::default(),
            cost: 0,
            lag: 0,
        })
    }

    pub(super) fn next_line(&mut self, run: &Explanation, me: NodeId) -> Option<Rc<LogLine>> {
        self.lines.line(me, run.of(me).at)
    }

    pub(super) fn view(&mut self, verb: Verb, value: &Value) -> Rc<Viewed> {
        self.views.of((&self.scenario.protocol, &self.lines), verb, value)
    }

    /// Returns whether the node has any lines. A node without lines may take any step unlogged.
    pub(super) fn has_lines(&self, node: NodeId) -> bool {
        self.lines.count(node.index()) > 0
    }

    /// Returns whether no more handlers may be called in this round, and records that as a cut.
    pub(super) fn is_spent(&mut self) -> bool {
        let is_stopped = self.heeds_watch && self.stopped.is_some();
        self.cuts.cut_if(is_stopped, SearchCut::Effort) || self.cuts.stops_at(self.work())
    }

    /// Returns the work done, measured in handler calls.
    pub(super) fn work(&self) -> u64 {
        self.tries + self.views.work
    }

    /// Records a guess. `by_itself` marks spontaneous events, such as timeouts and inputs.
    pub(super) fn guess(&mut self, by_itself: bool, what: String) {
        *self.guesses.entry((by_itself, what)).or_default() += 1;
    }

    /// Calls the handler for `cause`, once for each combination of its choices.
    pub(super) fn react(
        &mut self,
        run: &Explanation,
        me: NodeId,
        cause: &StepCause,
        clock: Option<u64>,
    ) -> Vec<Reaction> {
        let (protocol, mut reactions) = (&self.scenario.protocol, Vec::new());
        let mut script = Some(Vec::new());
        while let Some(taken) = script {
            if self.tries.is_multiple_of(64) && self.stopped.is_none() {
                self.stopped = (self.watch)(self.explained, self.lines.total());
            }
            if self.is_spent() {
                break;
            }
            self.tries += 1;
            let mut node = run.of(me).node.clone();
            node.clock = node.clock.map(|now| now.max(clock.unwrap_or(0)));
            let stops = node.up && matches!(cause.act, Act::Restart | Act::Wiped);
            let happens =
                stops.then_some(Occurrence::Crash).into_iter().chain(cause.act.occurrence());
            self.out.choices.chooser = Chooser::Script(taken);
            let happened =
                { happens }.try_for_each(|it| node.happen(protocol, me, it, &mut self.out));
            script = self.out.choices.next_script();
            let samples = self.out.choices.made.iter().any(|choice| choice.of == 0);
            self.cuts.cut_if(samples, SearchCut::SampledChoice);
            let step = Step { node: me, act: cause.act.clone(), choices: self.out.choices.taken() };
            if let Err(panicked) = happened {
                self.refuse(run, me, || {
                    format!("{}; {}", step_in_words(&step), panicked.reason(me))
                });
                continue;
            }
            let sends = self.out.sends.iter().map(|(to, it)| (Some(*to), Verb::Send, it));
            let events = worth_viewing(&self.out.events, &self.lines.kinds);
            let events = events.map(|it| (None, Verb::Event, it));
            let view = |(to, verb, it)| (to, self.views.of((protocol, &self.lines), verb, it));
            let effects = sends.chain(events).map(view).collect();
            reactions.push(Reaction { cause: cause.clone(), step, node, effects });
        }
        reactions
    }

    /// Returns the run after a step that explains its node's lines before `at`. `said_of` holds the
    /// line of each effect that has one.
    pub(super) fn after(
        &mut self,
        run: &Explanation,
        reaction: &Reaction,
        (at, phase): (usize, NodePhase),
        (evidence, said_of): (Basis, &[Option<usize>]),
    ) -> Explanation {
        let Reaction { cause, step, node, effects } = reaction;
        let (me, (lane, stamp), mut next) = (step.node, cause.posted, run.clone());
        let dies = phase == NodePhase::Dying;
        let (clock, before) = (node.clock, run.of(me).at as u32);
        next.moves.push(Move { step: step.clone(), stamp, clock, evidence, at: before, dies });
        next.cost += cause.cost + if dies { cost::DYING } else { 0 };
        if evidence == Basis::Undone {
            next.nodes[me.index()] = NodeSoFar::new(run.of(me).node.clone(), at, phase);
            return next;
        }
        next.nodes[me.index()] = NodeSoFar::new(node.clone(), at, phase);
        if let Act::Deliver { from, .. } = step.act {
            next.link_mut(from, me).take(self.faults, lane, stamp);
        }
        if let Some(client) = cause.asker {
            Rc::make_mut(&mut next.asked)[client] += 1;
            self.cuts.cut_if(self.clients_tie_nodes, SearchCut::ClientOrder);
        }
        for (effect, (to, viewed)) in effects.iter().enumerate() {
            // A node logs a message before it leaves.
            let has_left =
                !(dies && viewed.logged) || said_of.get(effect).is_some_and(Option::is_some);
            match to {
                Some(to) if has_left => self.post(&mut next, (me, *to), &viewed.parcel),
                Some(to) => next.link_mut(me, *to).sent += 1,
                None => {}
            }
        }
        next
    }

    fn post(&mut self, run: &mut Explanation, (from, to): (NodeId, NodeId), parcel: &Rc<Parcel>) {
        let stamp = run.link(from, to).sent + 1;
        let mut earliest = stamp;
        for key in parcel.keys.iter().chain([&parcel.digest]) {
            let new = || SentAlike {
                earliest: stamp,
                first: parcel.clone(),
                mixed: false,
                guessed: false,
            };
            let alike = self.sent.entry(on_link(*key, from, to)).or_insert_with(new);
            alike.earliest = alike.earliest.min(stamp);
            alike.mixed |= !alike.first.is(parcel);
            // A line that was matched with another message may have meant this one.
            self.cuts.order_matters_if(alike.mixed && alike.guessed);
            earliest = alike.earliest;
        }
        let logged = parcel.logged && self.has_lines(to);
        self.cuts.order_matters_if(!logged);
        let lane = usize::from(logged && !self.faults.in_order);
        run.link_mut(from, to).put(self.faults, Rc::clone(parcel), lane, earliest);
    }
}
