//! Steps, nodes and violations, as the page gets them.

use serde::Serialize;

use super::Tree;
use crate::explain::change::{NodeChange, Part};
use crate::explain::{RenderedStep, Sent, StepKind, abbreviate};
use crate::play::logs::Fork;
use crate::play::view::Aftermath;
use crate::play::{BlockedMessage, BuggyStep, Card, Effect, Menu, Play, PossibleStep, StateView};
use crate::protocol::NodeId;
use crate::protocol::asides::Aside;
use crate::protocol::state_view::{LogEntry, LogView};
use crate::system::causality::named_nodes;
use crate::util::changes::Diff;
use crate::util::scan::{Id, with_names};
use crate::util::shape::Shape;

/// What a step is and does.
#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct StepData {
    number: usize,
    node: usize,
    kind: StepKind,
    /// The step in one line, which is only shown.
    label: String,
    subject: Tree,
    choices: Option<String>,
    client: Option<String>,
    from: Option<usize>,
    /// The step that has sent its message, and the place of that among the step's sends.
    sent_at: Option<usize>,
    sent_index: Option<usize>,
    sends: Vec<SendData>,
    events: Vec<Tree>,
    changes: Vec<ChangeData>,
    up: bool,
}

#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct SendData {
    to: usize,
    message: Tree,
    is_refusal: bool,
    ends: Vec<usize>,
}

/// A change has a `new` value, which may replace an `old` one, or else items of a collection.
#[derive(Clone, Debug, Serialize)]
struct ChangeData {
    part: &'static str,
    path: String,
    old: Option<Tree>,
    new: Option<Tree>,
    removed: Option<Tree>,
    added: Option<Tree>,
}

/// A step with what the properties say after it.
#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct JudgedStep {
    #[serde(flatten)]
    step: StepData,
    violations: Vec<ViolationData>,
    reached: Vec<String>,
}

/// A step of a run.
#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct TakenStep {
    #[serde(flatten)]
    step: JudgedStep,
    /// The step with every field, if the protocol describes it differently.
    in_full: Option<StepData>,
    remarks: Vec<String>,
    /// The messages that the handler has discarded instead of sending them.
    lost: Vec<SendData>,
    /// Its node after it. A running cluster leaves out one that is unchanged.
    pub(in crate::play) after: Option<NodeData>,
    replaced: Option<ForkData>,
    fork: Option<ForkData>,
}

#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct OptionData {
    #[serde(flatten)]
    step: JudgedStep,
    code: String,
    beyond: Option<String>,
    /// Whether its message has arrived before. Only a running cluster says so.
    pub(in crate::play) is_copy: bool,
}

#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct MenuData {
    pub(in crate::play) next: Vec<OptionData>,
    held: Vec<HeldData>,
}

#[derive(Clone, Debug, Serialize)]
struct HeldData {
    node: usize,
    from: usize,
    message: Tree,
    why: String,
}

#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct ViolationData {
    name: String,
    reason: String,
    /// The number of its step in the whole run, or 0.
    step: usize,
    /// The nodes that it concerns.
    nodes: Vec<usize>,
}

/// The first effect that only the buggy code has, and the first that only the correct code has.
#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct MistakeData {
    step: usize,
    does: Option<String>,
    should: Option<String>,
}

/// A node's whole state.
#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct CardData {
    name: String,
    fields: Vec<(String, Tree)>,
    timers: Vec<Tree>,
    clock: Option<u64>,
    up: bool,
}

/// A node, and what the protocol shows of it.
#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct NodeData {
    card: CardData,
    role: Option<String>,
    leads: bool,
    is_description: bool,
    fields: Vec<(String, Tree)>,
    logs: Vec<LogData>,
    legend: Vec<String>,
    hints: Vec<String>,
}

#[derive(Clone, Debug, Serialize)]
struct LogData {
    name: String,
    entries: Vec<EntryData>,
    omitted: usize,
    commit: Option<u64>,
    snapshot: u64,
    is_final: bool,
    shows_values: bool,
}

#[derive(Clone, Debug, Serialize)]
struct EntryData {
    index: u64,
    term: Tree,
    content: Tree,
}

#[derive(Clone, Debug, Serialize)]
pub(in crate::play) struct ForkData {
    log: String,
    index: u64,
    entries: Vec<Vec<EntryData>>,
}

impl Play {
    /// Replaces the ids of nodes with their names. The text of real programs has no ids.
    fn named(&self, text: &str) -> String {
        if self.scenario.runtime_kind().is_programs() {
            return text.to_string();
        }
        with_names(text, &|id| match id {
            Id::Node(node) if node < self.scenario.nodes => {
                Some(self.scenario.node_name(NodeId::at(node)))
            }
            Id::Node(_) | Id::Client(_) => None,
        })
    }

    pub(in crate::play) fn tree(&self, printed: &str) -> Tree {
        self.tree_of(&Shape::parse(printed))
    }

    fn tree_of(&self, shape: &Shape) -> Tree {
        Tree::new(shape, &|text| self.named(text))
    }

    fn trees(&self, printed: &[String]) -> Vec<Tree> {
        printed.iter().map(|value| self.tree(value)).collect()
    }

    fn field_trees(&self, fields: &[(String, String)]) -> Vec<(String, Tree)> {
        fields.iter().map(|(key, value)| (key.clone(), self.tree(value))).collect()
    }

    fn step_data(&self, step: &RenderedStep) -> StepData {
        StepData {
            number: step.number,
            node: step.node,
            kind: step.kind,
            label: step.label_parts.around(&self.named(&step.subject)),
            subject: self.tree(&step.subject),
            choices: step.label_parts.choices.text().map(|text| self.named(text)),
            client: step.client.clone(),
            from: step.from,
            sent_at: step.sent_at,
            sent_index: step.sent_index,
            sends: self.send_data(&step.sends),
            events: self.trees(&step.events),
            changes: step.diffs.iter().map(|change| self.change_data(change)).collect(),
            up: step.up,
        }
    }

    pub(super) fn send_data(&self, sends: &[Sent]) -> Vec<SendData> {
        let data = sends.iter().map(|Sent { to, message, ends }| {
            let message = self.tree(message);
            SendData { to: *to, is_refusal: message.is_refusal(), message, ends: ends.clone() }
        });
        data.collect()
    }

    fn change_data(&self, change: &NodeChange) -> ChangeData {
        let part = match change.part {
            Part::State => "state",
            Part::Role => "role",
            Part::Field | Part::TimersField | Part::ClockField => "field",
            Part::Timers => "timers",
            Part::Clock => "clock",
        };
        let values = match &change.diff {
            Diff::Replaced { old, new } => [Some(old), Some(new), None, None],
            Diff::Set(new) => [None, Some(new), None, None],
            Diff::Edited { removed, added } => [None, None, removed.as_ref(), added.as_ref()],
        };
        let [old, new, removed, added] = values.map(|value| value.map(|it| self.tree_of(it)));
        ChangeData { part, path: self.named(&change.path), old, new, removed, added }
    }

    /// `skipped` steps precede those that `effect` counts.
    fn judged_step(&self, effect: &Effect, skipped: usize) -> JudgedStep {
        let Effect { moment, broken, reached, .. } = effect;
        let violation = |it| self.violation_data(it, skipped + moment.number, Some(moment.node));
        JudgedStep {
            step: self.step_data(moment),
            violations: broken.iter().map(violation).collect(),
            reached: reached.clone(),
        }
    }

    /// A violation concerns the nodes that its reason names, or else the `node` of its step. No
    /// single step violates liveness.
    pub(in crate::play) fn violation_data(
        &self,
        (name, reason): &(String, String),
        step: usize,
        node: Option<usize>,
    ) -> ViolationData {
        let mut nodes = named_nodes(&self.node_names(), reason);
        let is_liveness =
            self.scenario.find_invariant(name).is_some_and(|it| self.needs_search(it));
        if nodes.is_empty() && !is_liveness {
            nodes.extend(node);
        }
        ViolationData { name: name.clone(), reason: reason.clone(), step, nodes }
    }

    pub(in crate::play) fn taken_step(
        &self,
        effect: &Effect,
        aftermath: &Aftermath,
        skipped: usize,
    ) -> TakenStep {
        let (mut remarks, mut lost) = (Vec::new(), Vec::new());
        for aside in &aftermath.asides {
            match aside {
                Aside::Remark(text) => remarks.push(self.named(text)),
                Aside::Lost { to, message } => {
                    lost.push(Sent { to: *to, message: message.clone(), ends: Vec::new() });
                }
            }
        }
        TakenStep {
            step: self.judged_step(effect, skipped),
            in_full: aftermath.in_full.as_ref().map(|step| self.step_data(step)),
            remarks,
            lost: self.send_data(&lost),
            after: Some(self.node_data(&effect.card, &aftermath.view)),
            replaced: aftermath.replaced.as_ref().map(|fork| self.fork_data(fork)),
            fork: aftermath.fork.as_ref().map(|fork| self.fork_data(fork)),
        }
    }

    pub(in crate::play) fn menu_data(&self, menu: &Menu, skipped: usize) -> MenuData {
        let option = |PossibleStep { code, beyond, effect }: &PossibleStep| OptionData {
            step: self.judged_step(effect, skipped),
            code: code.clone(),
            beyond: beyond.clone(),
            is_copy: false,
        };
        let held = |BlockedMessage { node, why, from, message }: &BlockedMessage| HeldData {
            node: *node,
            from: *from,
            message: self.tree(message),
            why: why.clone(),
        };
        MenuData {
            next: menu.next.iter().map(option).collect(),
            held: menu.held.iter().map(held).collect(),
        }
    }

    pub(in crate::play) fn mistake_data(&self, bug: &BuggyStep) -> MistakeData {
        let first = |lines: &[String]| lines.first().map(|line| self.named(&abbreviate(line)));
        MistakeData { step: bug.step, does: first(&bug.does), should: first(&bug.should) }
    }

    pub(in crate::play) fn card_data(&self, card: &Card) -> CardData {
        CardData {
            name: card.name.clone(),
            fields: self.field_trees(&card.fields),
            timers: self.trees(&card.timers),
            clock: card.clock,
            up: card.up,
        }
    }

    pub(super) fn node_data(&self, card: &Card, view: &StateView) -> NodeData {
        let named = |texts: &[String]| texts.iter().map(|text| self.named(text)).collect();
        NodeData {
            card: self.card_data(card),
            role: view.role_name().map(str::to_string),
            leads: view.leads(),
            is_description: view.is_description,
            fields: self.field_trees(&view.fields),
            logs: view.logs.iter().map(|log| self.log_data(log)).collect(),
            legend: named(view.explanations()),
            hints: named(&view.hints),
        }
    }

    fn log_data(&self, log: &LogView) -> LogData {
        LogData {
            name: log.name.clone(),
            entries: self.entry_data(&log.entries),
            omitted: log.omitted,
            commit: log.commit,
            snapshot: log.snapshot,
            is_final: log.is_final,
            shows_values: log.shows_values,
        }
    }

    fn entry_data(&self, entries: &[LogEntry]) -> Vec<EntryData> {
        let data = entries.iter().map(|LogEntry { index, term, content }| EntryData {
            index: *index,
            term: self.tree(term),
            content: self.tree_of(&Shape::parse_simplified(content)),
        });
        data.collect()
    }

    pub(super) fn fork_data(&self, Fork { log, index, entries }: &Fork) -> ForkData {
        let entries = entries.iter().map(|own| self.entry_data(own)).collect();
        ForkData { log: log.clone(), index: *index, entries }
    }
}
