//! Finds the operations that have most likely caused a violation, and the messages that carry them.
//!
//! The reason often names only a wrong result, such as a sum. The update behind it is then recognized
//! by the size of the error, by a repeated request, or by a race with another update. No rule depends
//! on a protocol.

use std::collections::{BTreeMap, BTreeSet};

use super::words::values;
use super::{Row, RowKind};
use crate::protocol::NodeId;
use crate::util::lists::SharedSort;

/// The number of operations that are followed. A race takes two.
const SUSPECTS: usize = 2;
/// The most messages that a handshake takes in each direction.
const HANDSHAKE_LENGTH: usize = 3;

/// What a row has to do with the suspected operations, in the order of importance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// It only sets up a connection.
    Handshake,
    Unrelated,
    /// Any other message from or to the client during the operation.
    Exchange,
    /// The operation's start or end, or a message that takes its argument toward a server.
    Request,
    /// One of the copies of a request that was sent more often than others.
    Copy,
}

/// An event with a new value, its *argument*, which the node then sends or reports again. All numbers
/// are indices of rows.
struct Operation<'a> {
    client: NodeId,
    arguments: Vec<&'a str>,
    start: usize,
    end: Option<usize>,
    requests: Vec<usize>,
    /// The largest group of delivered requests that have one sender and one text.
    copies: Vec<usize>,
}

/// The rows that have each value.
type Mentions<'a> = BTreeMap<&'a str, Vec<usize>>;

/// Returns the role of each row. Rows that differ only in their values have equal `patterns`.
pub(super) fn roles(rows: &[Row], patterns: &[usize], reason: &str, names: &[String]) -> Vec<Role> {
    let mut roles = handshakes(rows, patterns);
    let operations = operations(rows, names);
    // A broadcast has several copies too, but so has every other.
    let mut copies = Vec::from_iter(operations.iter().map(|operation| operation.copies.len()));
    copies.shared_sort();
    let usual = copies.get(copies.len().saturating_sub(1) / 2).map_or(1, |median| 1.max(*median));
    let is_retried = |operation: &Operation<'_>| operation.copies.len() > usual;
    for suspect in suspects(&operations, &named_values(rows, reason, names), &is_retried) {
        let client = Some(suspect.client);
        for index in suspect.start..suspect.end.unwrap_or(suspect.start) {
            let Row { node, sender: Some((sender, _)), .. } = rows[index] else { continue };
            if roles[index] == Role::Unrelated && [node, Some(sender)].contains(&client) {
                roles[index] = Role::Exchange;
            }
        }
        for &index in suspect.requests.iter().chain([&suspect.start]).chain(&suspect.end) {
            let is_copy = is_retried(suspect) && suspect.copies.contains(&index);
            roles[index] = roles[index].max(if is_copy { Role::Copy } else { Role::Request });
        }
    }
    roles
}

/// Marks the kinds of message that occur only at the start of longer conversations.
fn handshakes(rows: &[Row], patterns: &[usize]) -> Vec<Role> {
    let link = |row: &Row| (row.sender.map(|(node, _)| node), row.node);
    let mut longest = BTreeMap::new();
    for row in rows {
        let length = longest.entry(link(row)).or_insert(0);
        *length = row.position.map_or(0, |position| position + 1).max(*length);
    }
    let mut roles = vec![Role::Handshake; rows.len()];
    for (row, &pattern) in rows.iter().zip(patterns) {
        let opening = HANDSHAKE_LENGTH.min(longest[&link(row)].saturating_sub(1) / 2);
        if row.position.is_none_or(|position| position >= opening) {
            roles[pattern] = Role::Unrelated;
        }
    }
    patterns.iter().map(|&pattern| roles[pattern]).collect()
}

/// Returns the values of the reason, and by how much its first number differs from the others. If the
/// last event lists several of them, as the read of a set does, what matters is the rest.
fn named_values(rows: &[Row], reason: &str, names: &[String]) -> BTreeSet<String> {
    let words = |text| Vec::from_iter(values(text, names).map(|(_, word)| word));
    let named = words(reason);
    let last = rows.iter().rfind(|row| row.kind == RowKind::Event);
    let result = words(last.map_or("", |row| &row.text));
    let (listed, rest): (Vec<&str>, Vec<&str>) = named.iter().partition(|it| result.contains(it));
    if listed.len() > SUSPECTS && !rest.is_empty() {
        return rest.into_iter().map(String::from).collect();
    }
    let numbers = Vec::from_iter(named.iter().filter_map(|word| word.parse::<u64>().ok()));
    let errors = numbers.iter().map(|number| number.abs_diff(numbers[0]).to_string());
    named.into_iter().map(String::from).chain(errors).collect()
}

fn suspects<'a>(
    operations: &'a [Operation<'a>],
    named: &BTreeSet<String>,
    is_retried: &dyn Fn(&Operation<'_>) -> bool,
) -> Vec<&'a Operation<'a>> {
    let is_named =
        |operation: &Operation<'_>| operation.arguments.iter().any(|it| named.contains(*it));
    let races = |one: &Operation<'_>, other: &Operation<'_>| {
        one.client != other.client && Some(one.start.max(other.start)) < one.end.min(other.end)
    };
    let mut found =
        Vec::from_iter(operations.iter().rev().filter(|it| is_named(it) || is_retried(it)));
    found.shared_sort_by_key(|operation| (!is_named(operation), !is_retried(operation)));
    match found[..] {
        [] => {
            let race = operations.windows(2).rfind(|pair| races(&pair[0], &pair[1]));
            found.extend(race.unwrap_or_default());
        }
        [only] if !is_retried(only) => found.extend(operations.iter().filter(|it| races(it, only))),
        _ => {}
    }
    found.truncate(SUSPECTS);
    found
}

fn operations<'a>(rows: &'a [Row], names: &[String]) -> Vec<Operation<'a>> {
    let (mut events, mut messages) = (Mentions::new(), Mentions::new());
    for (index, row) in rows.iter().enumerate() {
        let mentions = match row.kind {
            RowKind::Event => &mut events,
            RowKind::Message | RowKind::Undelivered => &mut messages,
            _ => continue,
        };
        // A single digit has too many other meanings.
        for (_, value) in values(&row.text, names).filter(|(_, value)| value.len() > 1) {
            mentions.entry(value).or_default().push(index);
        }
    }
    let mut starts: BTreeMap<usize, Vec<&str>> = BTreeMap::new();
    events.iter().for_each(|(value, places)| starts.entry(places[0]).or_default().push(value));
    let operation = |(start, arguments): (usize, Vec<&'a str>)| {
        let client = rows[start].node?;
        let later = |mentions: &Mentions<'_>| {
            let places = arguments.iter().filter_map(|value| mentions.get(value)).flatten();
            BTreeSet::from_iter(places.copied().filter(|index| *index > start))
        };
        let is_own = |row: &Row| row.kind == RowKind::Event && row.node == Some(client);
        let next = (start + 1..rows.len()).find(|&index| is_own(&rows[index]));
        let end = next.filter(|next| later(&events).contains(next));
        let requests = follow(rows, client, later(&messages));
        // A result may be sent too, but only by a later operation.
        let sent = requests.first().and_then(|&first| rows[first].sender);
        let is_sent = sent.is_some_and(|(_, step)| next.is_none_or(|next| step < rows[next].step));
        let copies = copies(rows, &requests);
        (is_sent || end.is_some()).then_some(Operation {
            client,
            arguments,
            start,
            end,
            requests,
            copies,
        })
    };
    starts.into_iter().filter_map(operation).collect()
}

/// Returns those of the `messages` that lead away from the client, hop by hop.
fn follow(rows: &[Row], client: NodeId, messages: BTreeSet<usize>) -> Vec<usize> {
    let mut hops = BTreeMap::from([(client, 0_usize)]);
    let leads_away = |&index: &usize| {
        let Row { node: Some(to), sender: Some((from, _)), .. } = rows[index] else { return false };
        hops.get(&from).copied().is_some_and(|hop| *hops.entry(to).or_insert(hop + 1) > hop)
    };
    messages.into_iter().filter(leads_away).collect()
}

fn copies(rows: &[Row], requests: &[usize]) -> Vec<usize> {
    let mut groups: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for &index in requests {
        if let Row { kind: RowKind::Message, sender: Some((from, _)), text, .. } = &rows[index] {
            groups.entry((from, text)).or_default().push(index);
        }
    }
    groups.into_values().max_by_key(Vec::len).unwrap_or_default()
}
