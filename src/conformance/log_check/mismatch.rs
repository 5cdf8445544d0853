//! Explains why the furthest runs are stuck: the offending line, and what the model could do
//! instead.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::Value as Json;

use super::beam::Beam;
use super::checker::{LogChecker, Reaction};
use super::explanation::{Basis, Explanation, NodePhase};
use super::line::{LogLine, Verb};
use super::report::{Alternative, Mismatch};
use super::views::{StateView, ValueView};
use crate::conformance::fields::{self, Difference, normalize};
use crate::conformance::pairing::Pairing;
use crate::protocol::{Act, NodeId};
use crate::system::untyped::AnyStep;
use crate::util::columns::folded;
use crate::util::lists::SharedSort;
use crate::util::names::suggestion;
use crate::util::shape::Shape;

/// The maximum number of alternatives reported.
const MAX_ALTERNATIVES: usize = 4;

/// The most messages of one queue that are compared with a line.
const MAX_MESSAGES: usize = 32;

/// The most stuck runs that are retried to collect their misses, and the limits of that retry.
const MAX_RUNS: usize = 16;
const RETRY_WINDOW: usize = 16;
const RETRY_WORK: u64 = 20_000;

/// The most runs whose states are compared to suggest a field to log.
const ADVICE_RUNS: usize = 256;

/// The column limit for a value or step.
const MAX_WIDTH: usize = 200;

/// Why something does not explain a line.
pub(super) struct NearMiss {
    node: NodeId,
    /// The node's line.
    at: usize,
    /// Whether the alternative is of another kind than the line.
    other_kind: bool,
    /// The cost of its run, then the newer message first.
    cost: (u64, Reverse<u32>),
    alternative: Alternative,
}

impl NearMiss {
    /// Creates a miss of line `at` of `node`, after the step of `reaction` if there is one.
    fn new(
        run: &Explanation,
        node: NodeId,
        at: usize,
        reaction: Option<&Reaction>,
        why: String,
    ) -> NearMiss {
        let (extra, seq) = reaction.map_or((0, 0), |step| (step.cause.cost, step.cause.slot.1));
        let alternative = Alternative::new(reaction.map(|reaction| &reaction.step), why);
        NearMiss {
            node,
            at,
            other_kind: false,
            cost: (run.cost + extra, Reverse(seq)),
            alternative,
        }
    }

    /// Adds a printed value of the model, and its differences from the line.
    fn comparing(self, compared: String, differences: Vec<Difference>) -> NearMiss {
        NearMiss { alternative: Alternative { compared, differences, ..self.alternative }, ..self }
    }
}

impl Alternative {
    fn new(step: Option<&AnyStep>, why: String) -> Alternative {
        let stimulus = step.map(printed_stimulus).unwrap_or_default();
        let step = step.map(describe_step);
        Alternative { step, why, differences: Vec::new(), stimulus, compared: String::new() }
    }
}

/// Describes a step in one line.
pub(super) fn describe_step(step: &AnyStep) -> String {
    let stimulus = printed_stimulus(step);
    let action = match &step.act {
        Act::Deliver { from, .. } => format!("receives {stimulus} from {from}"),
        Act::Timeout(_) => format!("has the timeout {stimulus}"),
        Act::Input { .. } => format!("has the input {stimulus}"),
        Act::Wiped => "starts".to_string(),
        other => format!("has a {other}"),
    };
    format!("{} {action}", step.node)
}

fn printed_stimulus(step: &AnyStep) -> String {
    match &step.act {
        Act::Deliver { message, .. } => abbreviate_debug(message),
        Act::Timeout(value) | Act::Input { input: value, .. } => abbreviate_debug(value),
        _ => String::new(),
    }
}

fn abbreviate_debug(value: &impl std::fmt::Debug) -> String {
    Shape::parse_simplified(&format!("{value:?}")).folded(MAX_WIDTH).to_string()
}

fn describe_effect((to, effect): &(Option<NodeId>, Rc<ValueView>)) -> String {
    match to {
        Some(to) => format!("sends {} to {to}", abbreviate_debug(&effect.payload.message)),
        None => format!("emits {}", abbreviate_debug(&effect.payload.message)),
    }
}

impl LogChecker<'_> {
    fn record_miss(&mut self, miss: NearMiss) {
        if let Some(misses) = &mut self.misses {
            misses.push(miss);
        }
    }

    /// Records why the node's next line is impossible.
    pub(super) fn record_rejection(
        &mut self,
        run: &Explanation,
        me: NodeId,
        reason: impl FnOnce() -> String,
    ) {
        if self.misses.is_some() {
            self.record_miss(NearMiss::new(run, me, run.cursor(me).next_line, None, reason()));
        }
    }

    /// Records that the state differs from a line's.
    pub(super) fn record_state_miss(
        &mut self,
        run: &Explanation,
        me: NodeId,
        at: usize,
        step: Option<&Reaction>,
        state: &StateView<'_>,
    ) {
        let Some(line) = self.misses.is_some().then(|| self.lines.line(me, at)).flatten() else {
            return;
        };
        let differences = state.differences(&self.lines.reader.names, &line);
        let reason = match step {
            Some(_) => "then its state differs".to_string(),
            None => format!("{me} is in a different state"),
        };
        let miss = NearMiss::new(run, me, at, step, reason);
        self.record_miss(miss.comparing(String::new(), differences));
    }

    /// Records that no message on a link matches a line, and which come close.
    pub(super) fn record_message_miss(
        &mut self,
        run: &Explanation,
        (from, me): (NodeId, NodeId),
        line: &LogLine,
    ) {
        if self.misses.is_none() {
            return;
        }
        let miss = |reason| NearMiss::new(run, me, run.cursor(me).next_line, None, reason);
        let reason = format!("{from} has sent {me} nothing of that kind that can arrive");
        self.record_miss(NearMiss { other_kind: true, ..miss(reason) });
        for entry in
            run.link(from, me).queues.iter().flat_map(|queue| queue.iter().take(MAX_MESSAGES))
        {
            let view = self.view(Verb::Receive, &entry.payload.message);
            if is_of_kind(line, view.kind()) {
                let differences = view.differences(&self.lines.reader.names, line);
                let later = if differences.is_empty() { ", but others come before it" } else { "" };
                let message = abbreviate_debug(&entry.payload.message);
                let reason = format!("{from} has sent {message}{later}");
                self.record_miss(miss(reason).comparing(message, differences));
            }
        }
    }

    /// Records that a line matches none of a step's effects, or that a required line is missing.
    pub(super) fn record_effect_miss(
        &mut self,
        run: &Explanation,
        at: usize,
        reaction: &Reaction,
        state: &StateView<'_>,
        pairing: &Pairing,
    ) {
        let me = reaction.step.node;
        let Some(line) = self.misses.is_some().then(|| self.lines.line(me, at)).flatten() else {
            return;
        };
        if line.verb.is_none() {
            return self.record_state_miss(run, me, at, Some(reaction), state);
        }
        let unmatched =
            reaction.effects.iter().zip(&pairing.line_of).filter(|(_, actual)| actual.is_none());
        let unmatched: Vec<_> = unmatched.map(|(effect, _)| effect).collect();
        let verb_of =
            |to: &Option<NodeId>| Some(if to.is_some() { Verb::Send } else { Verb::Event });
        let near = unmatched
            .iter()
            .filter(|(to, view)| verb_of(to) == line.verb && is_of_kind(&line, view.kind()));
        let miss = |effect| NearMiss::new(run, me, at, Some(reaction), format!("then it {effect}"));
        let near = near.map(|effect @ (to, view)| {
            let mut differences = view.differences(&self.lines.reader.names, &line);
            if let Some((actual, to)) = line.peer.zip(*to).filter(|(actual, to)| actual != to) {
                let [system, model] =
                    [actual, to].map(|node| self.lines.log.with_node_names(&node.to_string()));
                differences.push(Difference::new("to", system, Some(model)));
            }
            let compared = abbreviate_debug(&view.payload.message);
            miss(describe_effect(effect)).comparing(compared, differences)
        });
        let nearest = near.min_by_key(|miss| miss.alternative.differences.len());
        let required = unmatched
            .iter()
            .find(|(_, effect)| effect.logged)
            .map(|effect| describe_effect(effect));
        let missing = match (required, line.verb.is_some_and(Verb::is_cause)) {
            (Some(required), true) => {
                format!("{required}, and the log lacks that before this line")
            }
            (Some(required), false) => format!("{required}, and nothing of this line's kind"),
            (None, _) => "sends and emits nothing of this line's kind".to_string(),
        };
        self.record_miss(nearest.unwrap_or_else(|| NearMiss { other_kind: true, ..miss(missing) }));
    }

    /// Returns the line at which these runs end and why, and the index of that line among its
    /// node's.
    pub(super) fn mismatch(
        &mut self,
        runs: &[Explanation],
        bound: Option<u32>,
    ) -> Option<(Mismatch, usize)> {
        let first = runs.first()?;
        self.obeys_stop = false;
        let mut stuck = Vec::new();
        for me in Beam::pending_nodes(self, first) {
            let at = first.cursor(me).next_line;
            let similar = runs.iter().filter(|run| run.cursor(me).next_line == at).take(MAX_RUNS);
            stuck.extend(self.misses_of(similar.collect(), me, bound).map(|misses| (me, misses)));
        }
        // A line may wait for another node's, unless its step has begun or needs no message.
        let mut waits = |(me, misses): &(NodeId, Vec<NearMiss>)| {
            let started = misses.first().is_some_and(|miss| miss.at > first.cursor(*me).next_line);
            let has_step = misses.first().is_some_and(|miss| miss.alternative.step.is_some());
            match self.next_line(first, *me).and_then(|line| line.verb) {
                Some(Verb::Receive) => !has_step,
                Some(verb) if verb.is_cause() => self.cuts.order_matters() && !has_step,
                _ => !started && self.cuts.order_matters(),
            }
        };
        let culprit = stuck.iter().position(|node| !waits(node)).unwrap_or(0);
        let (node, misses) = (culprit < stuck.len()).then(|| stuck.remove(culprit))?;
        let at = misses.first().map_or(first.cursor(node).next_line, |miss| miss.at);
        let mut alternatives: Vec<Alternative> = Vec::new();
        let is_near = misses.first().is_some_and(|miss| !miss.other_kind);
        for miss in misses.into_iter().filter(|miss| miss.at == at && !(miss.other_kind && is_near))
        {
            let Alternative { why: reason, differences, .. } = &miss.alternative;
            if alternatives.len() < MAX_ALTERNATIVES
                && alternatives
                    .iter()
                    .all(|known| (&known.why, &known.differences) != (reason, differences))
            {
                alternatives.push(miss.alternative);
            }
        }
        let line = self.lines.line(node, at)?;
        if alternatives.is_empty() || !is_near && at == first.cursor(node).next_line {
            alternatives.splice(..0, unproduced_effect(first, &line, alternatives.is_empty()));
        }
        // If a line is missing, the line after it is not at fault.
        let is_late = at > first.cursor(node).next_line && line.verb.is_some_and(Verb::is_cause);
        let has_no_step = alternatives.iter().all(|alternative| alternative.step.is_none());
        let mut hints = if is_late { Vec::new() } else { self.hints(first, &line, has_no_step) };
        if alternatives.first().is_some_and(|nearest| {
            nearest.differences.iter().any(|difference| difference.model.is_none())
        }) {
            hints.push("rename that field, or leave it out (--ignore); `from` and `to` name the other node".to_string());
        }
        let described = alternatives
            .iter_mut()
            .flat_map(|alternative| alternative.step.iter_mut().chain([&mut alternative.why]));
        described.chain(&mut hints).for_each(|text| *text = self.lines.log.with_node_names(text));
        let (file, number, text) = self.lines.location(node, at)?;
        let others = stuck.iter().filter_map(|(me, _)| {
            let (other, number, _) = self.lines.location(*me, first.cursor(*me).next_line)?;
            Some(if other == file {
                format!("line {number}")
            } else {
                format!("{other}, line {number}")
            })
        });
        let mismatch = Mismatch {
            file: file.to_string(),
            line: number,
            text: folded(&text.lines().map(str::trim).collect::<String>(), 2 * MAX_WIDTH),
            node,
            could: alternatives,
            hints,
            others: others.collect(),
        };
        Some((mismatch, at))
    }

    /// Returns why the node cannot explain its next line in these runs, closest first, or `None` if
    /// it can.
    fn misses_of(
        &mut self,
        runs: Vec<&Explanation>,
        me: NodeId,
        bound: Option<u32>,
    ) -> Option<Vec<NearMiss>> {
        self.misses = Some(Vec::new());
        self.cuts.set_window(RETRY_WINDOW);
        self.cuts.set_deadline(self.work() + RETRY_WORK);
        let advances = (0..=bound.unwrap_or(u32::MAX).min(2))
            .any(|limit| runs.iter().any(|run| !self.advance(run, me, limit).is_empty()));
        let mut misses = self.misses.take().filter(|_| !advances)?;
        misses.retain(|miss| miss.node == me);
        misses.shared_sort_by_key(|miss| {
            (Reverse(miss.at), miss.other_kind, miss.alternative.differences.len(), miss.cost)
        });
        Some(misses)
    }

    /// Returns possible causes other than a bug in the system.
    fn hints(&self, run: &Explanation, line: &LogLine, has_no_step: bool) -> Vec<String> {
        let mut hints = Vec::new();
        if let Some(verb) =
            line.verb.filter(|verb| *verb != Verb::Lifecycle && !line.kind.is_empty())
            && !self.views.kinds.contains_key(&(verb, normalize(&line.kind)))
        {
            let seen =
                self.views.kinds.iter().filter(|((of, _), kind)| *of == verb && !kind.is_empty());
            let seen: Vec<&str> = seen.map(|(_, kind)| kind.as_str()).collect();
            let verb = verb.name();
            let kind = &line.kind;
            let hint = format!("{}it has done: {}", suggestion(&seen, kind), seen.join(", "));
            let hint = if seen.is_empty() { String::new() } else { format!("; {hint}") };
            hints.push(format!("up to there, the model has done no `{verb} {kind}`{hint}"));
        }
        if line.is_lifecycle() && run.cursor(line.node).phase == NodePhase::Crashing {
            hints.push(format!(
                "{} crashed during its last step, and the model persists all of a step or none; \
                 does your node use several writes for one step?",
                line.node
            ));
        }
        let sender = line.peer.filter(|_| has_no_step && line.verb == Some(Verb::Receive));
        if let Some(from) = sender.filter(|from| {
            self.has_lines(*from) && self.lines.rank(*from, run.cursor(*from).next_line).is_none()
        }) {
            hints.push(format!("{from} has no more lines; does its log end too early?"));
        }
        hints
    }

    /// Returns what to add to the log: what was guessed most often, and the state field that best
    /// distinguishes these runs.
    pub(super) fn advice(&self, runs: &[Explanation]) -> Vec<String> {
        let mut guesses: Vec<_> = self.guesses.iter().collect();
        guesses.shared_sort_by_key(|(_, times)| Reverse(**times));
        let top = |spontaneous: bool, count: usize| {
            let matching = guesses
                .iter()
                .filter(move |((is_spontaneous, _), _)| *is_spontaneous == spontaneous);
            matching.take(count).map(|((_, advice_text), _)| advice_text.clone())
        };
        // Spontaneous events come first, since everything else follows from them.
        let mut advice: Vec<String> = top(true, 2).chain(top(false, 1)).collect();
        let mut values: BTreeMap<(String, NodeId), Vec<Json>> = BTreeMap::new();
        for (run, me) in runs
            .iter()
            .take(ADVICE_RUNS)
            .flat_map(|run| self.scenario.node_ids().map(move |me| (run, me)))
        {
            let state = fields::state(&self.scenario.protocol, &run.cursor(me).node.state);
            for (field, value) in fields::innermost(&state).as_object().into_iter().flatten() {
                let known = values.entry((field.clone(), me)).or_default();
                if !known.contains(value) {
                    known.push(value.clone());
                }
            }
        }
        let best =
            values.iter().filter(|(_, known)| known.len() > 1).max_by_key(|(_, known)| known.len());
        advice.extend(best.map(|((field, _), _)| format!("the field state.{field}")));
        advice
    }
}

/// Describes a logged message or event that the preceding step does not produce.
fn unproduced_effect(run: &Explanation, line: &LogLine, is_only: bool) -> Option<Alternative> {
    let last = run.moves.iter().find(|last| last.step.node == line.node);
    let last = last.filter(|last| last.basis != Basis::Undone);
    let is_effect = line.verb.is_some_and(|verb| !verb.is_cause());
    let reason = match (is_only, last.is_some_and(|last| last.basis == Basis::Cause) && is_effect) {
        (true, _) => "that step sends and emits nothing more, and no unlogged step is possible",
        (false, true) => "that step sends and emits nothing more",
        (false, false) => return None,
    };
    Some(Alternative::new(last.map(|last| &last.step), reason.to_string()))
}

fn is_of_kind(line: &LogLine, kind: &str) -> bool {
    line.kind.is_empty() || kind.is_empty() || normalize(&line.kind) == normalize(kind)
}
