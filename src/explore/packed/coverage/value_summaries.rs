//! Summarises the distinct local states, mailboxes, budget usage and monitors, and the parts in
//! which they differ.

use crate::explore::coverage::parts::Table;
use crate::explore::coverage::{MOST, NodeStates, Part, ValueSummary, reading};
use crate::explore::packed::coverage::PartsByNode;
use crate::explore::packed::coverage::snapshot::{LocalSnapshot, NodeCoverageData, TableSnapshot};
use crate::lists::{SharedSort, distinct};
use crate::protocol::NodeId;
use crate::shape::Shape;

/// Summarises the local states and mailboxes of each node.
pub(super) fn of_nodes(snapshot: &TableSnapshot, parts: PartsByNode) -> Vec<NodeStates> {
    let places = snapshot.places.iter().zip(parts).enumerate();
    places
        .map(|(at, (place, parts))| {
            let (mails, most_letters) = of_mails(place);
            NodeStates {
                node: NodeId::at(at),
                slots: place.slots,
                locals: of_locals(place, parts),
                mails,
                most_letters,
            }
        })
        .collect()
}

fn of_locals(place: &NodeCoverageData, parts: Vec<Vec<(String, String)>>) -> ValueSummary {
    let mut table = Table::default();
    for (local, mut parts) in place.locals.iter().zip(parts) {
        let LocalSnapshot { state: _, timers, up, clock } = local;
        // These names contain spaces, so no field has them.
        parts.push(("its timers".to_string(), timers.clone()));
        parts.push(("up or down".to_string(), if *up { "up" } else { "down" }.to_string()));
        parts.extend(clock.map(|clock| ("its clock".to_string(), clock.to_string())));
        table.add(parts);
    }
    forms(place.local_count, &table)
}

/// Summarises the budget usage.
pub(super) fn of_ledgers(snapshot: &TableSnapshot) -> ValueSummary {
    let mut table = Table::default();
    for (ledger, panicked) in &snapshot.ledgers {
        let faults = ledger.faults;
        let spent = [
            ("crashes", faults.crashes),
            ("restarts", faults.restarts),
            ("wiped disks", faults.wipes),
            ("drops", faults.drops),
            ("duplicates", faults.duplicates),
        ];
        let mut parts: Vec<(String, String)> =
            spent.iter().map(|(name, spent)| ((*name).to_string(), spent.to_string())).collect();
        for ((rule, _), fired) in snapshot.rules.iter().zip(&ledger.timers) {
            parts.push((rule.clone(), fired.to_string()));
        }
        for (client, given) in ledger.lanes.iter().enumerate() {
            parts.push((format!("inputs of c{client}"), given.to_string()));
        }
        parts.extend(panicked.as_ref().map(|panicked| ("panic".into(), panicked.clone())));
        table.add(parts);
    }
    forms(snapshot.ledger_count, &table)
}

/// Summarises the monitors, with a part for each invariant.
pub(super) fn of_monitors(snapshot: &TableSnapshot) -> ValueSummary {
    let mut table = Table::default();
    snapshot.monitors.iter().for_each(|watches| table.add(watches.iter().cloned()));
    forms(snapshot.monitor_count, &table)
}

fn forms(count: usize, table: &Table) -> ValueSummary {
    ValueSummary {
        count,
        looked_at: count.min(MOST),
        different: table.different(),
        parts: table.parts(),
    }
}

/// Summarises a node's mailboxes by kind of message. Also returns the size of the largest.
fn of_mails(place: &NodeCoverageData) -> (ValueSummary, usize) {
    let kinds: Vec<String> = place.letters.iter().map(|(_, text)| reading::kind(text)).collect();
    let mails = &place.mails;
    let (count, different) = (place.mailbox_count, distinct(mails).len());
    let most = mails.iter().map(Vec::len).max().unwrap_or(0);
    let met = distinct(mails.iter().flatten().copied());
    let names = distinct(met.iter().map(|letter| &kinds[*letter as usize]));
    let mut parts: Vec<Part> = names
        .into_iter()
        .map(|name| {
            let is_other = |letter: &&u32| kinds[**letter as usize] != *name;
            let rest = mails.iter().map(|mail| mail.iter().filter(is_other).collect::<Vec<_>>());
            let without = distinct(rest).len();
            let of_kind = |mail: &Vec<u32>| mail.len() - mail.iter().filter(is_other).count();
            let at_once = mails.iter().map(of_kind).max().unwrap_or(0);
            let values = met.iter().filter(|letter| kinds[**letter as usize] == *name).count();
            let says = Some(match differ_by(&place.letters, name) {
                by if by.is_empty() => format!("up to {at_once} at once"),
                by => format!("up to {at_once} at once, by {}", by.join(", ")),
            });
            Part { name: name.clone(), values, without, says }
        })
        .collect();
    parts.shared_sort_by(|one, other| (one.without, &one.name).cmp(&(other.without, &other.name)));
    (ValueSummary { count, looked_at: count.min(MOST), different, parts }, most)
}

/// Returns the parts in which the messages of one kind differ: the sender, or fields.
fn differ_by(letters: &[(NodeId, String)], kind: &str) -> Vec<String> {
    let mut table = Table::default();
    for (from, text) in letters.iter().filter(|(_, text)| reading::kind(text) == kind) {
        let sender = ("its sender".to_string(), from.to_string());
        // Nested fields count with their parent.
        let parts = reading::parts(&Shape::parse_simplified(text)).into_iter();
        let parts = parts.filter(|(name, _)| !name.contains('.'));
        table.add(parts.chain([sender]));
    }
    table.parts().into_iter().map(|part| part.name).collect()
}
