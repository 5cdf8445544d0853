//! Summarises the distinct local states, mailboxes, budget usage and monitors, and the parts in
//! which they differ.

use crate::explore::coverage::parts::Table;
use crate::explore::coverage::{MOST, NodeStates, Part, ValueSummary, debug_fields};
use crate::explore::packed::coverage::PartsByNode;
use crate::explore::packed::coverage::snapshot::{LocalSnapshot, NodeSnapshot, TableSnapshot};
use crate::protocol::NodeId;
use crate::util::lists::{SharedSort, distinct};
use crate::util::shape::Shape;

/// Summarises the local states and mailboxes of each node.
pub(super) fn of_nodes(snapshot: &TableSnapshot, parts: PartsByNode) -> Vec<NodeStates> {
    let nodes = snapshot.nodes.iter().zip(parts).enumerate();
    nodes
        .map(|(index, (node, parts))| {
            let (mailboxes, most_envelopes) = of_mailboxes(node);
            NodeStates {
                node: NodeId::at(index),
                slots: node.slots,
                locals: of_locals(node, parts),
                mails: mailboxes,
                most_envelopes,
            }
        })
        .collect()
}

fn of_locals(node: &NodeSnapshot, parts: Vec<Vec<(String, String)>>) -> ValueSummary {
    let mut table = Table::default();
    for (local, mut parts) in node.locals.iter().zip(parts) {
        let LocalSnapshot { state: _, timers, up, clock } = local;
        // These names contain spaces, so no field has them.
        parts.push(("its timers".to_string(), timers.clone()));
        parts.push(("up or down".to_string(), if *up { "up" } else { "down" }.to_string()));
        parts.extend(clock.map(|clock| ("its clock".to_string(), clock.to_string())));
        table.add(parts);
    }
    summary(node.local_count, &table)
}

/// Summarises the budget usage.
pub(super) fn of_usages(snapshot: &TableSnapshot) -> ValueSummary {
    let mut table = Table::default();
    for (usage, panicked) in &snapshot.usages {
        let faults = usage.faults;
        let spent = [
            ("crashes", faults.crashes),
            ("restarts", faults.restarts),
            ("wiped disks", faults.wipes),
            ("drops", faults.drops),
            ("duplicates", faults.duplicates),
        ];
        let mut parts: Vec<(String, String)> =
            spent.iter().map(|(name, spent)| ((*name).to_string(), spent.to_string())).collect();
        for ((rule, _), fired) in snapshot.rules.iter().zip(&usage.timers) {
            parts.push((rule.clone(), fired.to_string()));
        }
        for (client, sent) in usage.scripts.iter().enumerate() {
            parts.push((format!("inputs of c{client}"), sent.to_string()));
        }
        parts.extend(panicked.as_ref().map(|panicked| ("panic".into(), panicked.clone())));
        table.add(parts);
    }
    summary(snapshot.usage_count, &table)
}

/// Summarises the monitors, with a part for each invariant.
pub(super) fn of_monitors(snapshot: &TableSnapshot) -> ValueSummary {
    let mut table = Table::default();
    snapshot.monitors.iter().for_each(|monitors| table.add(monitors.iter().cloned()));
    summary(snapshot.monitor_count, &table)
}

fn summary(count: usize, table: &Table) -> ValueSummary {
    ValueSummary {
        count,
        looked_at: count.min(MOST),
        different: table.distinct_rows(),
        parts: table.parts(),
    }
}

/// Summarises a node's mailboxes by kind of message. Also returns the size of the largest.
fn of_mailboxes(node: &NodeSnapshot) -> (ValueSummary, usize) {
    let kinds: Vec<String> =
        node.envelopes.iter().map(|(_, text)| debug_fields::kind(text)).collect();
    let mailboxes = &node.mailboxes;
    let count = node.mailbox_count;
    let different = distinct(mailboxes).len();
    let max = mailboxes.iter().map(Vec::len).max().unwrap_or(0);
    let seen = distinct(mailboxes.iter().flatten().copied());
    let names = distinct(seen.iter().map(|envelope| &kinds[*envelope as usize]));
    let mut parts: Vec<Part> = names
        .into_iter()
        .map(|name| {
            let is_other = |envelope: &&u32| kinds[**envelope as usize] != *name;
            let rest =
                mailboxes.iter().map(|mailbox| mailbox.iter().filter(is_other).collect::<Vec<_>>());
            let without = distinct(rest).len();
            let of_kind =
                |mailbox: &Vec<u32>| mailbox.len() - mailbox.iter().filter(is_other).count();
            let max_in_flight = mailboxes.iter().map(of_kind).max().unwrap_or(0);
            let values = seen.iter().filter(|envelope| kinds[**envelope as usize] == *name).count();
            let says = Some(match varying_parts(&node.envelopes, name) {
                fields if fields.is_empty() => format!("up to {max_in_flight} at once"),
                fields => format!("up to {max_in_flight} at once, by {}", fields.join(", ")),
            });
            Part { name: name.clone(), values, without, says }
        })
        .collect();
    parts.shared_sort_by(|one, other| (one.without, &one.name).cmp(&(other.without, &other.name)));
    (ValueSummary { count, looked_at: count.min(MOST), different, parts }, max)
}

/// Returns the parts in which the messages of one kind differ: the sender, or fields.
fn varying_parts(envelopes: &[(NodeId, String)], kind: &str) -> Vec<String> {
    let mut table = Table::default();
    for (from, text) in envelopes.iter().filter(|(_, text)| debug_fields::kind(text) == kind) {
        let sender = ("its sender".to_string(), from.to_string());
        // Nested fields count with their parent.
        let parts = debug_fields::parts(&Shape::parse_simplified(text)).into_iter();
        let parts = parts.filter(|(name, _)| !name.contains('.'));
        table.add(parts.chain([sender]));
    }
    table.parts().into_iter().map(|part| part.name).collect()
}
