//! A snapshot of a search's tables as text and numbers, from which the coverage report is built.
//!
//! Values contribute only their `Debug` output, so the analysis is compiled once for all protocols.

use std::fmt::Debug;
use std::sync::Arc;

use crate::explore::coverage::{Category, MOST, debug_fields};
use crate::explore::packed::node_values::NodeValues;
use crate::explore::packed::tables::{Tables, UNKNOWN};
use crate::explore::packed::templates::ActionKind;
use crate::explore::packed::values::{Cause, HandlerResult, Values};
use crate::protocol::{Links, NodeId};
use crate::scenario::invariant::GoalCondition;
use crate::scenario::{BudgetUsage, Faults};
use crate::system::MessageAction;
use crate::system::untyped::{AnyAct, Value};
use crate::util::shape::simplified_debug;

/// A snapshot of a search's tables.
pub(super) struct TableSnapshot {
    pub(super) nodes: Vec<NodeSnapshot>,
    /// The kinds of action, sorted by content.
    pub(super) acts: Vec<(Category, String)>,
    /// The kinds of event, sorted by content.
    pub(super) events: Vec<String>,
    /// By observation: the kinds of its events.
    pub(super) observations: Vec<Vec<String>>,
    /// By note: the indices of its goals.
    pub(super) notes: Vec<Vec<usize>>,
    /// The goals, each with whether an observation reaches it, as opposed to a state.
    pub(super) goals: Vec<(&'static str, bool)>,
    /// The analysed budget usage, each with the panic that ended the run, if any.
    pub(super) usages: Vec<(Arc<BudgetUsage>, Option<String>)>,
    pub(super) usage_count: usize,
    /// The analysed states of the monitors, by invariant.
    pub(super) monitors: Vec<Vec<(String, String)>>,
    pub(super) monitor_count: usize,
    /// The timer rules, each with whether a matching timer was ever set.
    pub(super) rules: Vec<(String, bool)>,
    /// The kinds of the timers that were ever set.
    pub(super) timers: Vec<String>,
    /// By client: the text of its inputs.
    pub(super) scripts: Vec<Vec<String>>,
    pub(super) faults: Faults,
    /// Whether links are sets. `clocks` is whether clocks may advance.
    pub(super) set_links: bool,
    pub(super) clocks: bool,
}

/// A snapshot of one node's tables.
pub(super) struct NodeSnapshot {
    pub(super) slots: usize,
    /// The analysed local states.
    pub(super) locals: Vec<LocalSnapshot>,
    pub(super) local_count: usize,
    /// The sender and the text of every message that was ever in a mailbox.
    pub(super) envelopes: Vec<(NodeId, String)>,
    /// The analysed mailboxes, as message ids.
    pub(super) mailboxes: Vec<Vec<u32>>,
    pub(super) mailbox_count: usize,
    /// The kind of each cause of a handler call.
    pub(super) causes: Vec<(Category, String)>,
    pub(super) calls: Vec<CallSnapshot>,
    /// The local states in which a message was lost or duplicated.
    pub(super) faults: Vec<(u32, Fault)>,
}

/// A local state as text.
pub(super) struct LocalSnapshot {
    pub(super) state: String,
    pub(super) timers: String,
    pub(super) up: bool,
    pub(super) clock: Option<u64>,
}

/// A call of a handler.
pub(super) struct CallSnapshot {
    pub(super) local: u32,
    pub(super) cause: u32,
    /// Whether it had no effect.
    pub(super) idle: bool,
    /// The observation and the note of each result.
    pub(super) results: Vec<(u32, u32)>,
    /// The id of the input that caused it, if any.
    pub(super) input: Option<u32>,
}

impl TableSnapshot {
    /// Takes the snapshot.
    pub(super) fn new(values: &Values<'_>, tables: &Tables) -> TableSnapshot {
        let scenario = values.scenario;
        let timers = timers_set(values);
        let kind = |event: &Value| kind_of(event);
        TableSnapshot {
            nodes: (0..values.nodes.len())
                .map(|index| node_snapshot(values, tables, index))
                .collect(),
            acts: acts(values),
            events: kind_names(sorted_kinds(
                values.observations.iter().flat_map(|observed| &observed.events),
            ))
            .collect(),
            observations: values
                .observations
                .iter()
                .map(|observed| observed.events.iter().map(kind).collect())
                .collect(),
            notes: values.notes.iter().map(|(goals, _)| goals.clone()).collect(),
            goals: scenario
                .goals
                .iter()
                .map(|goal| (goal.name, matches!(goal.condition, GoalCondition::Observed(_))))
                .collect(),
            usages: values
                .usages
                .iter()
                .take(MOST)
                .map(|usage| (Arc::clone(&usage.budget), usage.panicked.as_ref().map(debug)))
                .collect(),
            usage_count: values.usages.len(),
            monitors: monitors(values),
            monitor_count: values.monitors.len(),
            rules: scenario
                .timers
                .iter()
                .map(|rule| (rule.name.clone(), timers.iter().any(|timer| rule.of.include(timer))))
                .collect(),
            timers: timers.into_iter().map(kind_of).collect(),
            scripts: scenario
                .scripts
                .iter()
                .map(|script| {
                    script.inputs.iter().map(|(_, input)| simplified_debug(input)).collect()
                })
                .collect(),
            faults: scenario.faults,
            set_links: scenario.links == Links::Set,
            clocks: !scenario.clocks.of.is_empty() && scenario.clocks.until > 0,
        }
    }
}

/// Returns the `Debug` output of a value.
fn debug(value: &impl Debug) -> String {
    format!("{value:?}")
}

fn kind_of(value: &impl Debug) -> String {
    debug_fields::kind(&debug(value))
}

/// Returns the kinds of these values, sorted by the least value of each.
fn sorted_kinds<'a, T: Ord + Debug + 'a>(
    values: impl Iterator<Item = &'a T>,
) -> Vec<(String, &'a T)> {
    let mut kinds: Vec<(String, &T)> = Vec::new();
    for value in values {
        let name = kind_of(value);
        match kinds.iter().position(|(kind, _)| *kind == name) {
            Some(index) if kinds[index].1 <= value => continue,
            Some(index) => drop(kinds.remove(index)),
            None => {}
        }
        let position = kinds.partition_point(|(_, other)| *other < value);
        kinds.insert(position, (name, value));
    }
    kinds
}

fn kind_names<T>(kinds: Vec<(String, T)>) -> impl Iterator<Item = String> {
    kinds.into_iter().map(|(name, _)| name)
}

/// Returns the kinds of action that handlers were called for, sorted by category and content.
fn acts(values: &Values<'_>) -> Vec<(Category, String)> {
    let causes = || {
        values
            .calls
            .iter()
            .zip(&values.nodes)
            .flat_map(|(calls, node)| calls.causes.iter().map(move |cause| (node, cause)))
    };
    let messages = sorted_kinds(causes().filter_map(|(node, cause)| match cause {
        Cause::Message(envelope) => Some(&node.envelope(*envelope).message),
        Cause::Timer(_) | Cause::Input(_) | Cause::Other(_) => None,
    }));
    let timers = sorted_kinds(causes().filter_map(|(_, cause)| match cause {
        Cause::Timer(timer) => Some(timer),
        Cause::Message(_) | Cause::Input(_) | Cause::Other(_) => None,
    }));
    let inputs = sorted_kinds(causes().filter_map(|(_, cause)| match cause {
        Cause::Input(input) => Some(&values.inputs[*input as usize].2),
        Cause::Message(_) | Cause::Timer(_) | Cause::Other(_) => None,
    }));
    let messages = kind_names(messages).map(|name| (Category::Message, name));
    let timers = kind_names(timers).map(|name| (Category::Timer, name));
    let inputs = kind_names(inputs).map(|name| (Category::Input, name));
    let happened: Vec<Fault> = causes()
        .filter_map(|(_, cause)| match cause {
            Cause::Other(act) => Some(fault(act)),
            Cause::Message(_) | Cause::Timer(_) | Cause::Input(_) => None,
        })
        .collect();
    let faults = Fault::ALL.into_iter().filter(|fault| happened.contains(fault)).map(Fault::kind);
    messages.chain(timers).chain(inputs).chain(faults).collect()
}

/// An action of the environment.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    Tick,
    Crash,
    Restart,
    Wiped,
    Drop,
    Duplicate,
}

impl Fault {
    /// All faults, in the order of the report.
    pub(super) const ALL: [Fault; 6] =
        [Fault::Tick, Fault::Crash, Fault::Restart, Fault::Wiped, Fault::Drop, Fault::Duplicate];

    pub(super) fn name(self) -> &'static str {
        match self {
            Fault::Tick => "tick",
            Fault::Crash => "crash",
            Fault::Restart => "restart",
            Fault::Wiped => "wiped",
            Fault::Drop => "drop",
            Fault::Duplicate => "duplicate",
        }
    }

    pub(super) fn kind(self) -> (Category, String) {
        (Category::Fault, self.name().to_string())
    }
}

fn fault(act: &AnyAct) -> Fault {
    match act {
        AnyAct::Tick => Fault::Tick,
        AnyAct::Crash => Fault::Crash,
        AnyAct::Restart => Fault::Restart,
        AnyAct::Wiped => Fault::Wiped,
        AnyAct::Deliver { .. } | AnyAct::Timeout(_) | AnyAct::Input { .. } => {
            unreachable!("messages, timers and inputs have their own causes")
        }
        AnyAct::Drop { .. } | AnyAct::Duplicate { .. } => {
            unreachable!("no handler is called for them")
        }
    }
}

/// Returns the distinct timers that were ever set, sorted.
fn timers_set<'m>(values: &'m Values<'_>) -> Vec<&'m Value> {
    let mut set: Vec<&Value> = Vec::new();
    let nodes = values.nodes.iter().flat_map(|position| position.locals.iter());
    for timer in nodes.flat_map(|node| node.timers.iter().map(|(timer, _)| timer)) {
        let position = set.partition_point(|other| *other < timer);
        if set.get(position) != Some(&timer) {
            set.insert(position, timer);
        }
    }
    set
}

/// Returns the states of the monitors, by invariant.
fn monitors(values: &Values<'_>) -> Vec<Vec<(String, String)>> {
    let invariants = values.scenario.invariants.iter();
    let names: Vec<&str> = invariants
        .filter(|invariant| invariant.has_monitor())
        .map(|invariant| invariant.name)
        .collect();
    let monitors = values.monitors.iter().take(MOST);
    monitors
        .map(|monitors| {
            let monitors = names.iter().zip(monitors.iter());
            monitors.map(|(name, monitor)| ((*name).to_string(), debug(monitor))).collect()
        })
        .collect()
}

/// Takes the snapshot of one node.
fn node_snapshot(values: &Values<'_>, tables: &Tables, index: usize) -> NodeSnapshot {
    let node_data = &values.nodes[index];
    let calls = &values.calls[index];
    let locals = node_data.locals.iter().take(MOST).map(|node| LocalSnapshot {
        state: debug(&node.state),
        timers: debug(&node.timers),
        up: node.up,
        clock: node.clock,
    });
    let mailboxes = node_data.mailboxes.iter().take(MOST);
    let causes = calls.causes.iter().map(|cause| match cause {
        Cause::Message(envelope) => {
            (Category::Message, kind_of(&node_data.envelope(*envelope).message))
        }
        Cause::Timer(timer) => (Category::Timer, kind_of(timer)),
        Cause::Input(input) => (Category::Input, kind_of(&values.inputs[*input as usize].2)),
        Cause::Other(act) => fault(act).kind(),
    });
    NodeSnapshot {
        slots: node_data.slots.len(),
        locals: locals.collect(),
        local_count: node_data.locals.len(),
        envelopes: node_data
            .envelopes
            .iter()
            .map(|envelope| (envelope.from, debug(&envelope.message)))
            .collect(),
        mailboxes: mailboxes
            .map(|mailbox| mailbox.envelopes().iter().map(|envelope| envelope.message).collect())
            .collect(),
        mailbox_count: node_data.mailboxes.len(),
        causes: causes.collect(),
        calls: call_snapshots(values, index),
        faults: fault_snapshots(tables, index),
    }
}

/// Returns the calls of one node's handlers.
fn call_snapshots(values: &Values<'_>, index: usize) -> Vec<CallSnapshot> {
    let calls = &values.calls[index];
    let mut snapshot = Vec::new();
    for local in 0..values.nodes[index].locals.len() as u32 {
        for (id, range) in calls.cache.row(local) {
            let (first, count) = calls.ranges[range as usize];
            let results = &calls.results[first as usize..][..count as usize];
            let cause = &calls.causes[id];
            snapshot.push(CallSnapshot {
                local,
                cause: id,
                idle: results.iter().all(|result| is_idle(values, index, local, cause, result)),
                results: results.iter().map(|result| (result.observed, result.note)).collect(),
                input: match cause {
                    Cause::Input(input) => Some(*input),
                    Cause::Message(_) | Cause::Timer(_) | Cause::Other(_) => None,
                },
            });
        }
    }
    snapshot
}

/// Returns the losses and duplications of messages at one node.
fn fault_snapshots(tables: &Tables, index: usize) -> Vec<(u32, Fault)> {
    let table = &tables.nodes[index];
    let mut snapshot = Vec::new();
    for head in table.heads.iter().filter(|head| head.actions != UNKNOWN) {
        let actions = head.actions..head.actions + head.count.0;
        for action in actions.filter(|action| table.actions[*action as usize].count > 0) {
            match ActionKind::from_code(table.actions[action as usize].code) {
                ActionKind::Message(MessageAction::Drop, _) => {
                    snapshot.push((head.local, Fault::Drop))
                }
                ActionKind::Message(MessageAction::Duplicate, _) => {
                    snapshot.push((head.local, Fault::Duplicate))
                }
                ActionKind::Message(MessageAction::Deliver, _)
                | ActionKind::Input(_)
                | ActionKind::Call(_) => {}
            }
        }
    }
    snapshot
}

/// Returns whether a call had no effect. The expiry of the timer that fired does not count.
fn is_idle(
    values: &Values<'_>,
    index: usize,
    local: u32,
    cause: &Cause,
    result: &HandlerResult,
) -> bool {
    let has_events = |observed: u32| !values.observations[observed].events.is_empty();
    let silent = result.post == 0 && result.self_batch == 0 && !has_events(result.observed);
    if matches!(cause, Cause::Other(_)) || !silent || result.panicked() {
        return false;
    }
    let node: &NodeValues = &values.nodes[index];
    let (before, after) = (node.local(local), node.local(result.local));
    match cause {
        Cause::Timer(fired) if before.state == after.state => {
            let set_before = before.timers.iter().filter(|(timer, _)| timer != fired);
            let set_after = after.timers.iter().filter(|(timer, _)| timer != fired);
            set_before.eq(set_after)
        }
        _ => result.local == local,
    }
}
