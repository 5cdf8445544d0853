//! Explains the size of the state space: how many values each part of a state takes, and what to
//! bound first.

use splitbrain::NodeId;
use splitbrain::explore::DeadMail;
use splitbrain::explore::coverage::{Coverage, Forms, Lever, LeverOf, NodeForms, Part, Sort};
use splitbrain::report::ExploreReport;

use super::{many, nodes};
use crate::print::{LABEL, Page, count, of};

/// The maximum number of parts that are listed for each component.
const LISTED: usize = 6;

/// The maximum number of suggestions for what to bound.
const SUGGESTIONS: usize = 4;

const LEGEND: &str = "A global state consists of one slot per node (a local state and a mailbox), the used \
    budgets, and the monitors' states. \"4 without log\" means that only 4 distinct values would remain without the field log.";

const CAVEAT: &str = "These counts are per part. The effect on the number of states depends on how the \
    parts combine.";

/// Prints how many values each part of a state takes, and what to bound first.
pub(super) fn large(page: &mut Page, report: &ExploreReport, coverage: &Coverage) {
    page.row_of(0, "", LEGEND);
    for alike in alike(&coverage.nodes) {
        page.gap();
        of_nodes(page, &alike);
    }
    page.gap();
    parts(page, "budgets", &coverage.budgets, ("combination", "combinations"));
    parts(page, "monitors", &coverage.monitors, ("monitor state", "monitor states"));
    page.gap();
    let suggestions = coverage.levers();
    let mut label = "bound first";
    for lever in suggestions.iter().take(SUGGESTIONS) {
        page.row(label, &advice(lever));
        label = "";
    }
    page.row(label, if suggestions.is_empty() { "nothing: every part is small" } else { CAVEAT });
    page.row("idle messages", &idle_messages(report, coverage));
}

/// Groups the nodes that have the same counts.
fn alike(all: &[NodeForms]) -> Vec<Vec<&NodeForms>> {
    let mut groups: Vec<Vec<&NodeForms>> = Vec::new();
    for node in all {
        let like = |group: &&mut Vec<&NodeForms>| {
            NodeForms { node: node.node, ..group[0].clone() } == *node
        };
        match groups.iter_mut().find(like) {
            Some(group) => group.push(node),
            None => groups.push(vec![node]),
        }
    }
    groups
}

fn of_nodes(page: &mut Page, alike: &[&NodeForms]) {
    let all: Vec<NodeId> = alike.iter().map(|node| node.node).collect();
    let NodeForms { slots, locals, mails, most_letters, .. } = alike[0];
    let slots = format!(
        "{}: {} and {} of up to {}",
        many(*slots, "slot", "slots"),
        many(locals.count, "local state", "local states"),
        many(mails.count, "mailbox", "mailboxes"),
        of(*most_letters as u64, "message")
    );
    let each = if all.len() > 1 { ", each" } else { "" };
    page.row(&format!("{}{each}", nodes(&all)), &slots);
    parts(page, "  state", locals, ("local state", "local states"));
    parts(page, "  mail", mails, ("mailbox", "mailboxes"));
}

/// Prints the number of distinct values, and how many would remain without each part.
fn parts(page: &mut Page, label: &str, forms: &Forms, (one, several): (&str, &str)) {
    let mut total = many(forms.count, one, several);
    if forms.looked_at < forms.count {
        total =
            format!("{total}, of which the first {} were inspected", count(forms.looked_at as u64));
    }
    if forms.look_alike() {
        total = format!("{total}, which look like {}", count(forms.different as u64));
    }
    page.row(label, &total);
    let saving: Vec<&Part> =
        forms.parts.iter().filter(|part| part.without < forms.different).collect();
    let printed = &saving[..saving.len().min(LISTED)];
    let digits = count(forms.different as u64).len();
    let name = |part: &Part| if part.name.is_empty() { "messages" } else { &part.name }.to_string();
    let widest = printed.iter().map(|part| name(part).chars().count()).max().unwrap_or(0);
    for part in printed {
        let without = count(part.without as u64);
        let name = name(part);
        let says = part.says.iter().map(|says| format!(": {says}")).collect::<String>();
        let values = many(part.values, "value", "values");
        let label = format!("{:LABEL$}{without:>digits$} without {name:<widest$}  ", "");
        page.row_of(label.chars().count(), &label, &format!("{values}{says}"));
    }
    let mut rest: Vec<String> = Vec::new();
    if saving.len() > LISTED {
        rest.push(format!("fewer without any of {} more", saving.len() - LISTED));
    }
    let others: Vec<&str> = forms
        .parts
        .iter()
        .filter(|part| part.without >= forms.different)
        .map(|part| part.name.as_str())
        .collect();
    if !others.is_empty() {
        rest.push(format!("no fewer without {}", others.join(", ")));
    }
    let label = " ".repeat(LABEL + digits + 1);
    page.row_of(label.len(), &label, &rest.join("; "));
}

fn advice(lever: &Lever) -> String {
    let name = &lever.name;
    let what = match lever.of {
        // `its clock` is not a field of the state.
        LeverOf::Field if name.contains(' ') => format!("{name}: local states"),
        LeverOf::Field => format!("field {name}: local states"),
        LeverOf::Messages => format!("message {name}: mailboxes"),
        LeverOf::Budget => format!("budget {name}: combinations"),
        LeverOf::Monitor => format!("monitor {name}: memories"),
    };
    let mut alike: Vec<(usize, usize, Vec<NodeId>)> = Vec::new();
    for (node, with, without) in &lever.gains {
        match alike.iter_mut().find(|(one, other, _)| (one, other) == (with, without)) {
            Some((.., all)) => all.extend(node),
            None => alike.push((*with, *without, node.iter().copied().collect())),
        }
    }
    let gains = alike.iter().map(|(with, without, all)| {
        let at = if all.is_empty() { String::new() } else { format!(" at {}", nodes(all)) };
        format!("{} → {}{at}", count(*with as u64), count(*without as u64))
    });
    let more = alike.len().saturating_sub(LISTED);
    let gains: Vec<String> = gains.take(LISTED).collect();
    let more = if more > 0 { format!(", and {more} more") } else { String::new() };
    format!("{what} {}{more}", gains.join(", "))
}

/// Lists the messages that mostly have no effect but are not declared obsolete.
fn idle_messages(report: &ExploreReport, coverage: &Coverage) -> String {
    let messages = coverage.kinds.iter().filter(|kind| kind.sort == Sort::Message);
    let idle: Vec<String> = messages
        .filter(|kind| kind.idle * 2 > kind.calls)
        .map(|kind| {
            let (idle, calls) = (count(kind.idle), count(kind.calls));
            format!("{} in {idle} of {calls} calls", kind.name)
        })
        .collect();
    if idle.is_empty() {
        return String::new();
    }
    let idle = format!("{} mostly has no effect", idle.join(", "));
    match &report.searched.dead_mail {
        DeadMail::None => {
            format!("{idle}; if that is permanent, Protocol::ignores lets the search discard them")
        }
        DeadMail::Kept { why } => format!("{idle}; obsolete messages are kept ({why})"),
        DeadMail::Forgotten { .. } | DeadMail::Refuted { .. } => String::new(),
    }
}
