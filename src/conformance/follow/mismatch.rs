//! Explains why the furthest runs are stuck: the offending line, and what the model could do
//! instead.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::Value as Json;

use super::beam::Beam;
use super::explanation::{Basis, Explanation, NodePhase};
use super::followed::{Alternative, Mismatch};
use super::follower::{Follower, Reaction};
use super::line::{LogLine, Verb};
use super::views::{StateView, Viewed};
use crate::conformance::fields::{self, Difference, plain};
use crate::conformance::pairing::Pairing;
use crate::lists::SharedSort;
use crate::names::choose_among;
use crate::protocol::NodeId;
use crate::protocol::step::Act;
use crate::shape::{Shape, folded};
use crate::system::untyped::AnyStep;

/// The maximum number of alternatives reported.
const MAX_ALTERNATIVES: usize = 4;

/// The column limit for a value or step.
const WIDEST: usize = 200;

/// Why something does not explain a line.
pub(super) struct NearMiss {
    node: NodeId,
    /// The node's line.
    at: usize,
    /// Whether the alternative is of another kind than the line.
    far: bool,
    /// The cost of its run, then the newer message first.
    cost: (u64, Reverse<u32>),
    alternative: Alternative,
}

/// Describes a step in one line.
pub(super) fn step_in_words(step: &AnyStep) -> String {
    let what = match &step.act {
        Act::Deliver { from, message } => format!("receives {} from {from}", short(message)),
        Act::Timeout(timer) => format!("has the timeout {}", short(timer)),
        Act::Input { input, .. } => format!("has the input {}", short(input)),
        Act::Wiped => "starts".to_string(),
        other => format!("has a {other}"),
    };
    format!("{} {what}", step.node)
}

fn short(value: &impl std::fmt::Debug) -> String {
    Shape::clear(&format!("{value:?}")).folded(WIDEST)
}

fn effect_in_words((to, effect): &(Option<NodeId>, Rc<Viewed>)) -> String {
    match to {
        Some(to) => format!("sends {} to {to}", short(&effect.parcel.message)),
        None => format!("emits {}", short(&effect.parcel.message)),
    }
}

impl Follower<'_> {
    fn miss(
        &mut self,
        run: &Explanation,
        (node, at): (NodeId, usize),
        far: bool,
        (step, why, differences): (Option<&Reaction>, String, Vec<Difference>),
    ) {
        let (more, stamp) = step.map_or((0, 0), |it| (it.cause.cost, it.cause.posted.1));
        let step = step.map(|reaction| step_in_words(&reaction.step));
        let alternative = Alternative { step, why, differences };
        if let Some(misses) = &mut self.misses {
            misses.push(NearMiss {
                node,
                at,
                far,
                cost: (run.cost + more, Reverse(stamp)),
                alternative,
            });
        }
    }

    /// Records why the node's next line is impossible.
    pub(super) fn refuse(&mut self, run: &Explanation, me: NodeId, why: impl FnOnce() -> String) {
        if self.misses.is_some() {
            self.miss(run, (me, run.of(me).at), false, (None, why(), Vec::new()));
        }
    }

    /// Records that the state differs from a line's.
    pub(super) fn miss_state(
        &mut self,
        run: &Explanation,
        (me, at): (NodeId, usize),
        step: Option<&Reaction>,
        state: &StateView<'_>,
    ) {
        let Some(line) = self.misses.is_some().then(|| self.lines.line(me, at)).flatten() else {
            return;
        };
        let differences = state.differences(&self.lines.reader.names, &line);
        let why = match step {
            Some(_) => "then its state differs".to_string(),
            None => format!("{me} is in a different state"),
        };
        self.miss(run, (me, at), false, (step, why, differences));
    }

    /// Records that no message on a link matches a line, and which come close.
    pub(super) fn miss_message(
        &mut self,
        run: &Explanation,
        (from, me): (NodeId, NodeId),
        line: &LogLine,
    ) {
        if self.misses.is_none() {
            return;
        }
        let place = (me, run.of(me).at);
        let why = format!("{from} has sent {me} nothing of that kind that can arrive");
        self.miss(run, place, true, (None, why, Vec::new()));
        for posted in run.link(from, me).lanes.iter().flat_map(|lane| lane.iter().take(32)) {
            let viewed = self.view(Verb::Receive, &posted.parcel.message);
            if is_of_kind(line, viewed.kind()) {
                let differences = viewed.differences(&self.lines.reader.names, line);
                let later = if differences.is_empty() { ", but others come before it" } else { "" };
                let why = format!("{from} has sent {}{later}", short(&posted.parcel.message));
                self.miss(run, place, false, (None, why, differences));
            }
        }
    }

    /// Records that a line matches none of a step's effects, or that a required line is missing.
    pub(super) fn miss_effect(
        &mut self,
        run: &Explanation,
        at: usize,
        (reaction, state): (&Reaction, &StateView<'_>),
        pairing: &Pairing,
    ) {
        let me = reaction.step.node;
        let Some(line) = self.misses.is_some().then(|| self.lines.line(me, at)).flatten() else {
            return;
        };
        if line.verb.is_none() {
            return self.miss_state(run, (me, at), Some(reaction), state);
        }
        let left = reaction.effects.iter().zip(&pairing.said_of).filter(|(_, said)| said.is_none());
        let left: Vec<_> = left.map(|(effect, _)| effect).collect();
        let verb_of =
            |to: &Option<NodeId>| Some(if to.is_some() { Verb::Send } else { Verb::Event });
        let near =
            left.iter().filter(|(to, it)| verb_of(to) == line.verb && is_of_kind(&line, it.kind()));
        let near = near.map(|effect @ (to, viewed)| {
            let mut differences = viewed.differences(&self.lines.reader.names, &line);
            if let Some((said, to)) = line.peer.zip(*to).filter(|(said, to)| said != to) {
                let [system, model] =
                    [said, to].map(|node| self.lines.log.in_names(&node.to_string()));
                differences.push(Difference {
                    field: "to".into(),
                    system,
                    model: Some(model),
                    fields: Vec::new(),
                    mistyped: None,
                });
            }
            (format!("then it {}", effect_in_words(effect)), differences)
        });
        let nearest = near.min_by_key(|(_, differences)| differences.len());
        let owed =
            left.iter().find(|(_, effect)| effect.logged).map(|effect| effect_in_words(effect));
        let lacks = match (owed, line.verb.is_some_and(Verb::is_cause)) {
            (Some(owed), true) => format!("{owed}, and the log lacks that before this line"),
            (Some(owed), false) => format!("{owed}, and nothing of this line's kind"),
            (None, _) => "sends and emits nothing of this line's kind".to_string(),
        };
        let far = nearest.is_none();
        let (why, differences) =
            nearest.unwrap_or_else(|| (format!("then it {lacks}"), Vec::new()));
        self.miss(run, (me, at), far, (Some(reaction), why, differences));
    }

    /// Returns the line at which these runs end and why, and the index of that line among its
    /// node's.
    pub(super) fn mismatch(
        &mut self,
        runs: &[Explanation],
        bound: Option<u32>,
    ) -> Option<(Mismatch, usize)> {
        let first = runs.first()?;
        self.heeds_watch = false;
        let mut stuck = Vec::new();
        for me in Beam::in_order(self, first) {
            let at = first.of(me).at;
            let alike = runs.iter().filter(|run| run.of(me).at == at).take(16);
            stuck.extend(self.misses_of(alike.collect(), me, bound).map(|misses| (me, misses)));
        }
        // A line may wait for another node's, unless its step has begun or needs no message.
        let mut waits = |(me, misses): &(NodeId, Vec<NearMiss>)| {
            let begun = misses.first().is_some_and(|it| it.at > first.of(*me).at);
            let has_step = misses.first().is_some_and(|it| it.alternative.step.is_some());
            match self.next_line(first, *me).and_then(|line| line.verb) {
                Some(Verb::Receive) => !has_step,
                Some(verb) if verb.is_cause() => self.cuts.order_matters() && !has_step,
                _ => !begun && self.cuts.order_matters(),
            }
        };
        let culprit = stuck.iter().position(|it| !waits(it)).unwrap_or(0);
        let (node, misses) = (culprit < stuck.len()).then(|| stuck.remove(culprit))?;
        let at = misses.first().map_or(first.of(node).at, |miss| miss.at);
        let mut could: Vec<Alternative> = Vec::new();
        let is_near = misses.first().is_some_and(|miss| !miss.far);
        for miss in misses.into_iter().filter(|miss| miss.at == at && !(miss.far && is_near)) {
            let Alternative { why, differences, .. } = &miss.alternative;
            if could.len() < MAX_ALTERNATIVES
                && could.iter().all(|it| (&it.why, &it.differences) != (why, differences))
            {
                could.push(miss.alternative);
            }
        }
        let line = self.lines.line(node, at)?;
        if could.is_empty() || !is_near && at == first.of(node).at {
            could.splice(..0, without_a_step(first, &line, could.is_empty()));
        }
        // If a line is missing, the line after it is not at fault.
        let is_late = at > first.of(node).at && line.verb.is_some_and(Verb::is_cause);
        let lacks_a_step = could.iter().all(|it| it.step.is_none());
        let mut hints = if is_late { Vec::new() } else { self.hints(first, &line, lacks_a_step) };
        if could.first().is_some_and(|it| it.differences.iter().any(|it| it.model.is_none())) {
            hints.push("rename that field, or leave it out (--ignore); `from` and `to` name the other node".to_string());
        }
        let described = could.iter_mut().flat_map(|it| it.step.iter_mut().chain([&mut it.why]));
        described.chain(&mut hints).for_each(|text| *text = self.lines.log.in_names(text));
        let (file, number, text) = self.lines.place(node, at)?;
        let others = stuck.iter().filter_map(|(me, _)| {
            let (other, number, _) = self.lines.place(*me, first.of(*me).at)?;
            Some(if other == file {
                format!("line {number}")
            } else {
                format!("{other}, line {number}")
            })
        });
        let mismatch = Mismatch {
            file: file.to_string(),
            line: number,
            text: folded(&text.lines().map(str::trim).collect::<String>(), 2 * WIDEST),
            node,
            could,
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
        self.cuts.set_window(16);
        self.cuts.set_deadline(self.work() + 20_000);
        let advances = (0..=bound.unwrap_or(u32::MAX).min(2))
            .any(|most| runs.iter().any(|run| !self.advance(run, me, most).is_empty()));
        let mut misses = self.misses.take().filter(|_| !advances)?;
        misses.retain(|miss| miss.node == me);
        misses.shared_sort_by_key(|it| {
            (Reverse(it.at), it.far, it.alternative.differences.len(), it.cost)
        });
        Some(misses)
    }

    /// Returns possible causes other than a bug in the system.
    fn hints(&self, run: &Explanation, line: &LogLine, lacks_a_step: bool) -> Vec<String> {
        let mut hints = Vec::new();
        if let Some(verb) = line.verb.filter(|verb| *verb != Verb::Life && !line.kind.is_empty())
            && !self.views.kinds.contains_key(&(verb, plain(&line.kind)))
        {
            let shown =
                self.views.kinds.iter().filter(|((of, _), it)| *of == verb && !it.is_empty());
            let shown: Vec<&str> = shown.map(|(_, kind)| kind.as_str()).collect();
            let (verb, kind) = (verb.name(), &line.kind);
            let choose = choose_among(&shown, kind).replace("choose one of", "it has done");
            let choose = if shown.is_empty() { String::new() } else { format!("; {choose}") };
            hints.push(format!("up to there, the model has done no `{verb} {kind}`{choose}"));
        }
        if line.is_lifecycle() && run.of(line.node).phase == NodePhase::Dying {
            hints.push(format!(
                "{} crashed during its last step, and the model persists all of a step or none; \
                 does your node use several writes for one step?",
                line.node
            ));
        }
        let sender = line.peer.filter(|_| lacks_a_step && line.verb == Some(Verb::Receive));
        if let Some(from) = sender
            .filter(|it| self.has_lines(*it) && self.lines.rank(*it, run.of(*it).at).is_none())
        {
            hints.push(format!("{from} has no more lines; does its log end too early?"));
        }
        hints
    }

    /// Returns what to add to the log: what was guessed most often, and the state field that best
    /// distinguishes these runs.
    pub(super) fn advice(&self, runs: &[Explanation]) -> Vec<String> {
        let mut guesses: Vec<_> = self.guesses.iter().collect();
        guesses.shared_sort_by_key(|(_, times)| Reverse(**times));
        let most = |by_itself: bool, many: usize| {
            let own = guesses.iter().filter(move |((it, _), _)| *it == by_itself);
            own.take(many).map(|((_, what), _)| what.clone())
        };
        // Spontaneous events come first, since everything else follows from them.
        let mut advice: Vec<String> = most(true, 2).chain(most(false, 1)).collect();
        let mut values: BTreeMap<(String, NodeId), Vec<Json>> = BTreeMap::new();
        for (run, me) in
            runs.iter().take(256).flat_map(|run| self.scenario.node_ids().map(move |me| (run, me)))
        {
            let state = fields::state(&self.scenario.protocol, &run.of(me).node.state);
            for (field, value) in fields::innermost(&state).as_object().into_iter().flatten() {
                let known = values.entry((field.clone(), me)).or_default();
                if !known.contains(value) {
                    known.push(value.clone());
                }
            }
        }
        let best = values.iter().filter(|(_, it)| it.len() > 1).max_by_key(|(_, it)| it.len());
        advice.extend(best.map(|((field, _), _)| format!("the field state.{field}")));
        advice
    }
}

/// Describes a logged message or event that the preceding step does not produce.
fn without_a_step(run: &Explanation, line: &LogLine, is_all: bool) -> Option<Alternative> {
    let last = run.moves.iter().find(|last| last.step.node == line.node);
    let last = last.filter(|it| it.evidence != Basis::Undone);
    let is_effect = line.verb.is_some_and(|verb| !verb.is_cause());
    let why = match (is_all, last.is_some_and(|it| it.evidence == Basis::Cause) && is_effect) {
        (true, _) => "that step sends and emits nothing more, and no unlogged step is possible",
        (false, true) => "that step sends and emits nothing more",
        (false, false) => return None,
    };
    let step = last.map(|it| step_in_words(&it.step));
    Some(Alternative { step, why: why.to_string(), differences: Vec::new() })
}

fn is_of_kind(line: &LogLine, kind: &str) -> bool {
    line.kind.is_empty() || kind.is_empty() || plain(&line.kind) == plain(kind)
}
