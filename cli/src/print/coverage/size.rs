//! Explains the size of the state space: how many values each part of a state takes, and what to
//! bound first.

use splitbrain::NodeId;
use splitbrain::explore::ObsoleteMessages;
use splitbrain::explore::coverage::{
    BoundHint, BoundTarget, Category, Coverage, NodeStates, Part, ValueSummary,
};
use splitbrain::internal::columns::{left_aligned, width};
use splitbrain::report::ExploreReport;

use super::nodes;
use crate::print::{LABEL_WIDTH, Page, count, quantity};

/// The maximum number of parts that are listed for each component.
const MAX_PARTS: usize = 6;

/// The maximum number of suggestions for what to bound.
const MAX_SUGGESTIONS: usize = 4;

const LEGEND: &str = "A global state consists of one slot per node (a local state and a mailbox), the used \
    budgets, and the monitors' states. \"4 without log\" means that only 4 distinct values would remain without the field log.";

const CAVEAT: &str = "These counts are per part. The effect on the number of states depends on how the \
    parts combine.";

/// Prints how many values each part of a state takes, and what to bound first.
pub(super) fn print(page: &mut Page, report: &ExploreReport, coverage: &Coverage, names: &[&str]) {
    page.row_with_width(0, "", LEGEND);
    for group in group_nodes(&coverage.nodes) {
        page.gap();
        print_group(page, &group, names);
    }
    page.gap();
    parts(page, "budgets", &coverage.budgets, "combination");
    parts(page, "monitors", &coverage.monitors, "monitor state");
    page.gap();
    let suggestions = coverage.bound_hints();
    let mut label = "bound first";
    for suggestion in suggestions.iter().take(MAX_SUGGESTIONS) {
        page.row(label, &advice(suggestion, names));
        label = "";
    }
    page.row(label, if suggestions.is_empty() { "nothing: every part is small" } else { CAVEAT });
    page.row("idle messages", &idle_messages(report, coverage));
}

/// Groups the nodes that have the same counts.
fn group_nodes(all: &[NodeStates]) -> Vec<Vec<&NodeStates>> {
    let mut groups: Vec<Vec<&NodeStates>> = Vec::new();
    for node in all {
        let matches = |group: &&mut Vec<&NodeStates>| {
            NodeStates { node: node.node, ..group[0].clone() } == *node
        };
        match groups.iter_mut().find(matches) {
            Some(group) => group.push(node),
            None => groups.push(vec![node]),
        }
    }
    groups
}

fn print_group(page: &mut Page, group: &[&NodeStates], names: &[&str]) {
    let all: Vec<NodeId> = group.iter().map(|node| node.node).collect();
    let NodeStates { slots, locals, mails: mailboxes, most_envelopes: max_messages, .. } = group[0];
    let slots = format!(
        "{}: {} and {} of up to {}",
        quantity(*slots as u64, "slot"),
        quantity(locals.count as u64, "local state"),
        quantity(mailboxes.count as u64, "mailbox"),
        quantity(*max_messages as u64, "message")
    );
    let each = if all.len() > 1 { ", each" } else { "" };
    let label = format!("{}{each}", nodes(&all, names));
    page.row_with_width(LABEL_WIDTH.max(width(&label) + 1), &label, &slots);
    parts(page, "  state", locals, "local state");
    parts(page, "  messages", mailboxes, "mailbox");
}

/// Prints the number of distinct values, and how many would remain without each part.
fn parts(page: &mut Page, label: &str, counts: &ValueSummary, noun: &str) {
    let mut total = quantity(counts.count as u64, noun);
    if counts.looked_at < counts.count {
        total = format!(
            "{total}, of which the first {} were inspected",
            count(counts.looked_at as u64)
        );
    }
    if counts.look_alike() {
        total = format!("{total}, with {} distinct Debug outputs", count(counts.different as u64));
    }
    page.row(label, &total);
    let reducing: Vec<&Part> =
        counts.parts.iter().filter(|part| part.without < counts.different).collect();
    let listed = &reducing[..reducing.len().min(MAX_PARTS)];
    let digits = count(counts.different as u64).len();
    let name = |part: &Part| if part.name.is_empty() { "messages" } else { &part.name }.to_string();
    let max_width = listed.iter().map(|part| width(&name(part))).max().unwrap_or(0);
    for part in listed {
        let without = count(part.without as u64);
        let name = left_aligned(&name(part), max_width);
        let note = part.says.iter().map(|note| format!(": {note}")).collect::<String>();
        let values = quantity(part.values as u64, "value");
        let label = format!("{:LABEL_WIDTH$}{without:>digits$} without {name}  ", "");
        page.row_with_width(width(&label), &label, &format!("{values}{note}"));
    }
    let mut rest: Vec<String> = Vec::new();
    if reducing.len() > MAX_PARTS {
        rest.push(format!("{} more with less effect", reducing.len() - MAX_PARTS));
    }
    let others: Vec<&str> = counts
        .parts
        .iter()
        .filter(|part| part.without >= counts.different)
        .map(|part| part.name.as_str())
        .collect();
    if !others.is_empty() {
        rest.push(format!("unchanged without {}", others.join(", ")));
    }
    let label = " ".repeat(LABEL_WIDTH + digits + 1);
    page.row_with_width(label.len(), &label, &rest.join("; "));
}

fn advice(suggestion: &BoundHint, names: &[&str]) -> String {
    let name = &suggestion.name;
    let (subject, counted) = match suggestion.of {
        // `its clock` is not a field of the state.
        BoundTarget::Field if name.contains(' ') => (name.clone(), "local states"),
        BoundTarget::Field => (format!("field {name}"), "local states"),
        BoundTarget::Messages => (format!("message {name}"), "mailboxes"),
        BoundTarget::Budget => (format!("budget {name}"), "combinations"),
        BoundTarget::Monitor => (format!("monitor {name}"), "monitor states"),
    };
    let mut groups: Vec<(usize, usize, Vec<NodeId>)> = Vec::new();
    for (node, with, without) in &suggestion.gains {
        match groups.iter_mut().find(|(one, other, _)| (one, other) == (with, without)) {
            Some((.., all)) => all.extend(node),
            None => groups.push((*with, *without, node.iter().copied().collect())),
        }
    }
    let gains = groups.iter().map(|(with, without, all)| {
        let location =
            if all.is_empty() { String::new() } else { format!(" at {}", nodes(all, names)) };
        format!("from {} to {}{location}", count(*with as u64), count(*without as u64))
    });
    let more = groups.len().saturating_sub(MAX_PARTS);
    let gains: Vec<String> = gains.take(MAX_PARTS).collect();
    let more = if more > 0 { format!(", and {more} more") } else { String::new() };
    format!("{subject}: without it, {counted} fall {}{more}", gains.join(", "))
}

/// Lists the messages that mostly have no effect but are not declared obsolete.
fn idle_messages(report: &ExploreReport, coverage: &Coverage) -> String {
    let messages = coverage.kinds.iter().filter(|kind| kind.sort == Category::Message);
    let idle: Vec<String> = messages
        .filter(|kind| kind.idle * 2 > kind.calls)
        .map(|kind| {
            let idle = count(kind.idle);
            let calls = count(kind.calls);
            format!("{} has no effect in {idle} of {calls} calls", kind.name)
        })
        .collect();
    if idle.is_empty() {
        return String::new();
    }
    let idle = idle.join(", ");
    match &report.searched.obsolete_messages {
        ObsoleteMessages::None => {
            format!("{idle}; if that is permanent, Protocol::ignores lets the search discard them")
        }
        ObsoleteMessages::Kept { why: reason } => {
            format!("{idle}; obsolete messages are kept ({reason})")
        }
        ObsoleteMessages::Forgotten { .. } | ObsoleteMessages::Refuted { .. } => String::new(),
    }
}
