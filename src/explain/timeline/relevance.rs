//! Selects the rows that best explain a violation.
//!
//! This is a heuristic on which no verdict depends. Rows are taken in the order of a score, and each
//! lowers the scores of those like it. Reasons, messages and log lines are the user's free text, so
//! they are compared by their words.

use std::collections::{BTreeMap, BTreeSet};

use super::requests::{Role, roles};
use super::words::{is_value, values, words};
use super::{Row, RowKind};
use crate::util::columns::{self, folded, width};

/// The bonus for the last rows on the causal chain to the violation, and their number.
const CAUSE: i32 = 100;
const CAUSES: usize = 4;
/// The bonus for a value that the reason names.
const CLUE: i32 = 50;
/// A value is no clue to a kind of row if more than this many have it, and more than a quarter.
const MAX_MENTIONS: usize = 6;
const MAX_SHARE: usize = 4;
/// The bonus for a late or duplicated message, if there are only a few, as in a shrunk trace.
const LATE: i32 = 50;
const MAX_LATE: usize = 4;
/// The bonus for a rare notice after a fault, the number of rows that get it, and what counts as rare.
const REACTION: i32 = 70;
const REACTIONS: usize = 3;
const MAX_RARE: usize = 2;
/// The bonus of the last row. It falls to 0 at the first.
const RECENCY: usize = 20;
/// The penalty for each doubling of the rows with the same pattern, or of the log lines in a step.
const FREQUENCY: i32 = 3;
/// The penalties for each selected row with the same pattern, and for each of the same kind.
const SAME_PATTERN: i32 = 10;
const SAME_KIND: i32 = 2;
/// The same for a fault within a node, such as a stall, if those alone would fill the summary.
const ROUTINE_FAULT: i32 = 20;
/// The score that an exact repeat of a selected row needs to be shown, and not only counted.
const MIN_REPEAT_SCORE: i32 = 50;
/// The score that a handshake needs, which it has only as a clue or a cause.
const MIN_HANDSHAKE_SCORE: i32 = 70;
const LAST_WORDS: usize = 2;
const DETAILS_BEFORE_CRASH: usize = 4;
/// The number of characters that are kept of a text, and of the context before a distant clue.
const WIDTH: usize = 120;
const CONTEXT: usize = 30;
/// The number of characters that are kept of each end of a fault, which may list many files.
const FAULT_END: usize = 200;

fn base_score(kind: RowKind) -> i32 {
    match kind {
        RowKind::Crash | RowKind::Restart | RowKind::Fault => 90,
        RowKind::Silence => 60,
        RowKind::Event | RowKind::Notice => 45,
        RowKind::Message | RowKind::Undelivered => 40,
        RowKind::Log | RowKind::Detail => 25,
    }
}

/// Returns the least bonus of a row with this role.
fn role_bonus(role: Role) -> Option<i32> {
    match role {
        Role::Handshake | Role::Unrelated => None,
        Role::Exchange => Some(30),
        Role::Request => Some(65),
        Role::Copy => Some(100),
    }
}

/// Returns up to `budget` of the rows, shortened and with their indices, and the kinds of the others.
/// With a checker's `bonuses` for the rows, values matter, so only equal rows count as similar.
pub(super) fn select(
    rows: &[Row],
    reason: &str,
    names: &[String],
    budget: usize,
    bonuses: Option<&[i32]>,
) -> (Vec<(usize, Row)>, Vec<RowKind>) {
    let patterns = patterns(rows);
    let clues = clues(rows, reason, names);
    let similarity = |index: usize| {
        let Row { node, sender, text, .. } = &rows[index];
        (patterns[index], *node, sender.map(|(node, _)| node), bonuses.map(|_| text))
    };
    let mut is_kept = vec![rows.len() <= budget; rows.len()];
    let roles = match bonuses {
        Some(_) => vec![Role::Unrelated; rows.len()],
        None => roles(rows, &patterns, reason, names),
    };
    let mut scores = scores(rows, &patterns, &clues, &roles, bonuses.unwrap_or_default());
    let mut candidates = candidates(rows);
    let has_room = candidates.len() <= budget;
    candidates.retain(|&index| {
        has_room || roles[index] != Role::Handshake || scores[index] >= MIN_HANDSHAKE_SCORE
    });
    let is_local_fault = |row: &Row| row.kind == RowKind::Fault && row.node.is_some();
    let has_routine_faults = rows.iter().filter(|row| is_local_fault(row)).count() > budget;
    for _ in 0..budget {
        let Some(&best) = candidates.iter().max_by_key(|&&index| scores[index]) else { break };
        is_kept[best] = true;
        candidates.retain(|&index| {
            let is_detail = rows[index].kind == RowKind::Detail;
            scores[index] -= SAME_PATTERN
                * i32::from(!is_detail && patterns[index] == patterns[best])
                + SAME_KIND * i32::from(rows[index].kind == rows[best].kind);
            if has_routine_faults && is_local_fault(&rows[best]) && is_local_fault(&rows[index]) {
                scores[index] -= ROUTINE_FAULT;
            }
            let is_repeat =
                similarity(index) == similarity(best) && rows[index].text == rows[best].text;
            index != best
                && (has_room || is_detail || !is_repeat || scores[index] >= MIN_REPEAT_SCORE)
        });
    }
    let (kept, omitted): (Vec<_>, Vec<_>) = (0..rows.len()).partition(|&index| is_kept[index]);
    let mut repeats = count(omitted.iter().map(|&index| similarity(index)));
    let shown = kept.into_iter().map(|index| {
        let row = &rows[index];
        let repeats = row.repeats + repeats.remove(&similarity(index)).unwrap_or(0);
        (index, Row { text: shorten(row, clues[index]), repeats, ..row.clone() })
    });
    (shown.collect(), omitted.into_iter().map(|index| rows[index].kind).collect())
}

/// Returns the indices of the rows that may be selected. A write without the sync after it would
/// mislead, so the only details are a node's last ones before a crash, and those of the last step.
fn candidates(rows: &[Row]) -> Vec<usize> {
    let last_step = rows.last().map(|row| row.step);
    let mut details_left = BTreeMap::new();
    let mut candidates = Vec::new();
    for (index, row) in rows.iter().enumerate().rev() {
        let left = details_left.entry(row.node).or_insert(0);
        match row.kind {
            RowKind::Crash => *left = DETAILS_BEFORE_CRASH,
            RowKind::Detail if *left > 0 => *left -= 1,
            RowKind::Detail if Some(row.step) != last_step => continue,
            // The frames of a stack trace would crowd out the rest, unless it is the violation.
            RowKind::Log if row.text.starts_with("  ") && Some(row.step) != last_step => continue,
            _ => {}
        }
        candidates.push(index);
    }
    candidates.reverse();
    candidates
}

fn scores(
    rows: &[Row],
    patterns: &[usize],
    clues: &[Option<usize>],
    roles: &[Role],
    bonuses: &[i32],
) -> Vec<i32> {
    let frequencies = count(patterns.iter().copied());
    let bursts = count(rows.iter().filter(|row| is_log(row)).map(|row| row.step));
    let late = rows.iter().filter(|row| row.is_late).count();
    let mut scores = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        let burst = if is_log(row) { bursts[&row.step] } else { 1 };
        let penalty = FREQUENCY * (frequencies[&patterns[index]] * burst).ilog2() as i32;
        let bonus = match (row.kind, clues[index]) {
            // Only recency orders details, so a sync is selected before the writes that it covers.
            (RowKind::Detail, _) => 0,
            (_, Some(_)) => CLUE,
            (_, None) => -penalty,
        };
        let bonus = role_bonus(roles[index]).map_or(bonus, |least| least.max(bonus));
        let bonus = bonus + if row.is_late && late <= MAX_LATE { LATE } else { 0 };
        scores.push(base_score(row.kind) + (RECENCY * index / rows.len()) as i32 + bonus);
        // The reply before an event shows which server has answered.
        if row.kind == RowKind::Event
            && clues[index].is_some()
            && let Some(reply) = cause(rows, index)
            && rows[reply].kind == RowKind::Message
            && clues[reply].is_none()
        {
            scores[reply] += CLUE;
        }
    }
    last_words(rows).into_iter().for_each(|index| scores[index] += CLUE);
    reactions(rows, patterns).into_iter().for_each(|index| scores[index] += REACTION);
    scores.iter_mut().zip(bonuses).for_each(|(score, bonus)| *score += bonus);
    let focus = (0..bonuses.len()).max_by_key(|&index| bonuses[index]);
    let Some(last) = focus.or_else(|| last_effect(rows)) else { return scores };
    scores[last] += CAUSE;
    for index in std::iter::successors(Some(last), |&index| cause(rows, index)).take(CAUSES) {
        scores[index] += CAUSE;
    }
    // A process that fails says why in its last lines.
    let last_lines = (0..rows.len()).rev().take_while(|&index| rows[index].step == rows[last].step);
    for index in last_lines.filter(|&index| is_log(&rows[index])).take(CAUSES) {
        scores[index] += CLUE;
    }
    scores
}

fn is_log(row: &Row) -> bool {
    matches!(row.kind, RowKind::Log | RowKind::Notice)
}

/// Returns the last rare notices that nodes have logged after a fault elsewhere, such as a promotion.
fn reactions(rows: &[Row], patterns: &[usize]) -> Vec<usize> {
    let frequencies = count(patterns.iter().copied());
    let (mut has_fault, mut starting, mut found) = (false, BTreeSet::new(), Vec::new());
    for (index, row) in rows.iter().enumerate() {
        match row.kind {
            RowKind::Crash => (has_fault, starting) = (true, BTreeSet::new()),
            RowKind::Fault | RowKind::Silence => has_fault = true,
            // All that a node logs at its start is rare.
            RowKind::Restart => starting.extend([row.node]),
            RowKind::Notice if has_fault && !starting.contains(&row.node) => found.push(index),
            _ => {}
        }
    }
    let mut seen = BTreeSet::new();
    found
        .retain(|&index| frequencies[&patterns[index]] <= MAX_RARE && seen.insert(patterns[index]));
    found.into_iter().rev().take(REACTIONS).collect()
}

/// Returns the last log lines of the nodes that have sent nothing since their restart.
fn last_words(rows: &[Row]) -> Vec<usize> {
    let mut silent: BTreeMap<_, (usize, Vec<usize>)> = BTreeMap::new();
    for (index, row) in rows.iter().enumerate() {
        if row.kind == RowKind::Restart {
            silent.insert(row.node, (row.step, Vec::new()));
        } else if let Some((sender, sent)) = row.sender {
            silent.retain(|node, (restart, _)| *node != Some(sender) || sent < *restart);
        } else if let Some((_, lines)) = silent.get_mut(&row.node).filter(|_| is_log(row)) {
            lines.push(index);
        }
    }
    silent.into_values().flat_map(|(_, lines)| lines.into_iter().rev().take(LAST_WORDS)).collect()
}

/// Returns the row that is closest to the violation: an event of the last step, or the last row.
fn last_effect(rows: &[Row]) -> Option<usize> {
    let step = rows.last()?.step;
    let event = rows.iter().rposition(|row| row.step == step && row.kind == RowKind::Event);
    event.or(Some(rows.len() - 1))
}

/// Returns the last message or event before a row at its node, or at the sender of its message.
fn cause(rows: &[Row], index: usize) -> Option<usize> {
    let effect = &rows[index];
    let (node, step) = effect.sender.unwrap_or((effect.node?, effect.step));
    rows[..index].iter().rposition(|row| {
        let is_cause = matches!(row.kind, RowKind::Message | RowKind::Event);
        is_cause && row.node == Some(node) && row.step <= step
    })
}

/// Numbers the rows, so that those of one kind that differ only in their values get one number.
fn patterns(rows: &[Row]) -> Vec<usize> {
    let mut numbers = BTreeMap::new();
    let number = |row| {
        let &Row { kind, ref text, .. } = row;
        let fixed = words(text).map(|(_, word)| word).filter(|word| !is_value(word));
        let next = numbers.len();
        *numbers.entry((kind, BTreeSet::from_iter(fixed))).or_insert(next)
    };
    rows.iter().map(number).collect()
}

/// Returns, for each row, the offset of the rarest value that it shares with the reason.
fn clues(rows: &[Row], reason: &str, names: &[String]) -> Vec<Option<usize>> {
    let mut clues = vec![None; rows.len()];
    let mut rarest = vec![usize::MAX; rows.len()];
    let named = BTreeSet::from_iter(values(reason, names).map(|(_, word)| word));
    let mut mentions: BTreeMap<_, BTreeMap<usize, usize>> = BTreeMap::new();
    for (index, row) in rows.iter().enumerate() {
        // The numbers in other rows are sizes and times.
        let is_users = !matches!(row.kind, RowKind::Detail | RowKind::Silence);
        for (offset, word) in
            values(&row.text, names).filter(|(_, word)| is_users && named.contains(word))
        {
            mentions.entry((row.kind, word)).or_default().insert(index, offset);
        }
    }
    let totals = count(rows.iter().map(|row| row.kind));
    for ((kind, word), places) in mentions {
        // A single digit has too many other meanings.
        let share = if word.len() > 1 { totals[&kind] / MAX_SHARE } else { 0 };
        for (&index, &offset) in &places {
            if places.len() <= MAX_MENTIONS.max(share).min(rarest[index]) {
                rarest[index] = places.len();
                clues[index] = Some(offset);
            }
        }
    }
    clues
}

fn count<K: Ord>(keys: impl Iterator<Item = K>) -> BTreeMap<K, usize> {
    let mut counts = BTreeMap::new();
    keys.for_each(|key| *counts.entry(key).or_default() += 1);
    counts
}

/// Shortens the text of a row to its start and the part around its clue. Faults keep both ends.
fn shorten(Row { kind, text, .. }: &Row, clue: Option<usize>) -> String {
    let is_fault = matches!(kind, RowKind::Crash | RowKind::Restart | RowKind::Fault);
    let length = width(text);
    if is_fault && length > 2 * FAULT_END {
        return folded(text, FAULT_END) + columns::split_at(text, length - FAULT_END).1;
    }
    if is_fault || length <= WIDTH {
        return text.clone();
    }
    match clue.map(|offset| width(&text[..offset])) {
        Some(position) if position + CONTEXT > WIDTH => {
            let (_, around) = columns::split_at(text, position - CONTEXT);
            folded(text, WIDTH - 2 * CONTEXT) + &folded(around, 2 * CONTEXT)
        }
        _ => folded(text, WIDTH),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::NodeId;

    #[test]
    fn dozens_of_stalls_leave_room_for_the_events() {
        let row = |step, kind, text| Row {
            step,
            time: None,
            node: Some(NodeId(0)),
            sender: None,
            kind,
            text,
            repeats: 0,
            remark: None,
            is_late: false,
            position: None,
        };
        let rows = Vec::from_iter(('a'..='z').enumerate().flat_map(|(step, name)| {
            [
                row(step, RowKind::Fault, format!("a stall before {name}")),
                row(step, RowKind::Event, name.to_string()),
            ]
        }));
        let (shown, _) = select(&rows, "", &[], 20, None);
        let stalls = shown.iter().filter(|(_, row)| row.kind == RowKind::Fault).count();
        assert!((1..=5).contains(&stalls), "{stalls}");
    }
}
