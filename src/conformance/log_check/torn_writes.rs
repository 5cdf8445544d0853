//! Crashes that may have persisted only part of a step.
//!
//! The model keeps all of a step or none of it. A real node may write its term, crash, and never
//! write its vote. That is safe as long as none of the step's messages has left, but the model has
//! no such state, and states are opaque to the search. A log that may contain such a crash is
//! therefore never refuted.

use std::ops::Range;
use std::rc::Rc;

use serde_json::{Map, Value as Json};

use super::checker::{LogChecker, Reaction};
use super::explanation::Explanation;
use super::line::{LogLine, Verb};
use super::views::{StateView, ValueView};
use crate::conformance::fields::{self, NodeNames, normalize, unwrapped};
use crate::protocol::{Act, Chooser, NodeId, Occurrence};
use crate::system::untyped::{AnyNode, AnyStep};
use crate::util::lists::collect_by_insert;

/// The last step before a crash, after which the logged state does not rule out a partial write.
pub(super) struct TornStep {
    step: AnyStep,
    /// Its lines, among those of its node.
    lines: Range<usize>,
    /// The messages that it sends, of the kinds that always have a line.
    sends: Vec<(NodeId, Rc<ValueView>)>,
}

impl LogChecker<'_> {
    /// Records a step that is followed by a crash at the node's line `end`, if it may be torn.
    pub(super) fn record_crash(&mut self, run: &Explanation, reaction: &Reaction, end: usize) {
        let step = &reaction.step;
        let me = reaction.step.node;
        let lines = run.cursor(me).next_line..end;
        let is_known =
            self.torn.iter().rev().take(16).any(|torn| (&torn.step, &torn.lines) == (step, &lines));
        if is_known || step.act == Act::Wiped {
            return;
        }
        let crash = self.lines.line(me, end).filter(|line| line.kind == "crash");
        let at = end + usize::from(crash.is_some());
        let Some(restart) =
            self.lines.line(me, at).filter(|line| line.is_restart() && line.kind != "wipe")
        else {
            return;
        };
        let next = self.lines.line(me, at + 1).filter(|line| line.verb.is_none());
        let states = [Some(&restart), next.as_ref()].into_iter().flatten();
        let states = states.filter_map(|line| fields::innermost(line.state.as_ref()?).as_object());
        let logged: Map<String, Json> =
            collect_by_insert(states.flatten().map(|(k, v)| (k.clone(), v.clone())));
        let [Some(old), Some(new)] =
            [&run.cursor(me).node, &reaction.node].map(|node| self.restarted(me, node))
        else {
            return;
        };
        if self.may_be_partial(&logged, [&old, &new]) {
            let sends = reaction.effects.iter().filter(|(_, effect)| effect.logged);
            let sends =
                sends.filter_map(|(to, effect)| Some(((*to)?, Rc::clone(effect)))).collect();
            self.torn.push(TornStep { step: step.clone(), lines, sends });
        }
    }

    /// Returns a node after a crash and a restart. Returns `None` if the restart chooses what
    /// survives: such a model describes partial writes itself.
    fn restarted(&mut self, me: NodeId, node: &AnyNode) -> Option<AnyNode> {
        let mut node = node.clone();
        self.out.choices.chooser = Chooser::Script(Vec::new());
        for occurrence in [Occurrence::Crash, Occurrence::Restart] {
            node.try_handle(&self.scenario.protocol, me, occurrence, &mut self.out).ok()?;
        }
        self.out.choices.recorded.is_empty().then_some(node)
    }

    /// Returns whether a node with the `logged` fields may hold some, but not all, of the changes
    /// between two states.
    fn may_be_partial(&self, logged: &Map<String, Json>, nodes: [&AnyNode; 2]) -> bool {
        let protocol = &self.scenario.protocol;
        let names = &self.lines.reader.names;
        let [old, new] = nodes.map(|node| fields::state(protocol, &node.state));
        let [old, new] = [&old, &new].map(fields::innermost);
        let old_fields = old.as_object().into_iter().flatten();
        let changed: Vec<(&String, &Json, &Json)> = old_fields
            .filter_map(|(name, old)| Some((name, old, new.get(name).filter(|new| *new != old)?)))
            .collect();
        let is_far =
            |old: &Json, new: &Json| match [old, new].map(|value| unwrapped(value).as_u64()) {
                [Some(old), Some(new)] => old.abs_diff(new) > 1,
                _ => is_compound(old) && is_compound(new),
            };
        if changed.len() < 2 && !changed.iter().any(|(_, old, new)| is_far(old, new)) {
            return false;
        }
        let views = nodes.map(|node| StateView::new(protocol, &node.state));
        let field = |side: usize, name, actual| views[side].field(names, name, actual);
        let matches = |side: usize, (name, actual)| {
            field(side, name, actual).is_some_and(|value| names.matches_nested(actual, value))
        };
        let pairs = || logged.iter().map(|(name, actual)| (name.as_str(), actual));
        let is_logged = |name: &str| logged.keys().any(|key| normalize(key) == normalize(name));
        if changed.iter().all(|(name, ..)| is_logged(name))
            && (0..2).any(|side| pairs().all(|pair| matches(side, pair)))
        {
            return false;
        }
        // A list may have been truncated before it was extended, so a length may be below both.
        let is_partial = |(name, actual)| match (field(0, name, actual), field(1, name, actual)) {
            (Some(old), Some(new)) if old != new => match unwrapped(actual).as_u64() {
                Some(number) if !is_compound(new) => {
                    Some(number) < unwrapped(old).as_u64().max(unwrapped(new).as_u64())
                }
                _ => is_compound(new),
            },
            _ => false,
        };
        pairs().all(|pair| matches(0, pair) || matches(1, pair) || is_partial(pair))
    }

    /// Returns the node and the first line of the latest step that may be torn.
    pub(super) fn torn_write(&mut self) -> Option<(NodeId, usize)> {
        let candidates = std::mem::take(&mut self.torn);
        let torn = candidates.iter().rev().find(|torn| !self.was_received(torn))?;
        Some((torn.step.node, torn.lines.start))
    }

    /// Returns whether the log shows that a message of the step has left its node. The step must
    /// then be durable.
    fn was_received(&mut self, torn: &TornStep) -> bool {
        let me = torn.step.node;
        torn.sends.iter().any(|(to, message)| {
            (0..self.lines.count(to.index())).any(|at| {
                let receipt = self.lines.line(*to, at).filter(|line| {
                    (line.verb, line.peer) == (Some(Verb::Receive), Some(me))
                        && message.matches(&self.lines.reader.names, line)
                });
                receipt.is_some_and(|receipt| {
                    let mut others =
                        (0..self.lines.count(me.index())).filter(|at| !torn.lines.contains(at));
                    !others.any(|at| {
                        let other = self.lines.line(me, at);
                        other.is_some_and(|other| {
                            may_cause(&self.lines.reader.names, &other, &receipt)
                        })
                    })
                })
            })
        })
    }
}

fn is_compound(value: &Json) -> bool {
    matches!(unwrapped(value), Json::Array(_) | Json::Object(_))
}

/// Returns whether `line` may send the message that `receipt` receives.
fn may_cause(names: &NodeNames, line: &LogLine, receipt: &LogLine) -> bool {
    let kinds = [line, receipt].map(|line| normalize(&line.kind));
    line.verb == Some(Verb::Send)
        && line.peer.is_none_or(|to| to == receipt.node)
        && (kinds[0] == kinds[1] || kinds.iter().any(String::is_empty))
        && !contradict(names, fields::innermost(&line.value), fields::innermost(&receipt.value))
}

/// Returns whether two partial values differ in a field that both have.
fn contradict(names: &NodeNames, one: &Json, other: &Json) -> bool {
    one.as_object().into_iter().flatten().any(|(name, value)| {
        let others = other.get(name).filter(|field| !is_compound(field) && !is_compound(value));
        others.is_some_and(|field| {
            !names.matches_nested(value, field) && !names.matches_nested(field, value)
        })
    })
}
