//! Finds late deliveries, which are all that a trace keeps of holds and partitions, and moves them
//! to the time at which their messages were sent.
//!
//! This assumes that every step but a crash first reads its time.

use crate::protocol::{Protocol, Span};
use crate::shrink::costly::baseline::{Baseline, Record};
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};
use crate::util::lists::SharedSort;

/// The number of choices that hold a time.
const TIME_CHOICES: usize = 2;

/// Returns the time of a step in microseconds.
pub(super) fn time(step: &AnyStep) -> Option<u64> {
    let choice = |index: usize| u64::from(step.choices.get(index).copied().unwrap_or(0));
    let has_time = !matches!(step.act, AnyAct::Crash | AnyAct::Wiped) && !step.choices.is_empty();
    has_time.then(|| choice(0) | choice(1) << u32::BITS)
}

pub(super) fn set_time(step: &mut AnyStep, micros: u64) {
    let old = ..TIME_CHOICES.min(step.choices.len());
    step.choices.splice(old, [micros as u32, (micros >> u32::BITS) as u32]);
}

fn max_latency(scenario: &AnyScenario) -> u64 {
    scenario.protocol.runtime().max_latency().map_or(u64::MAX, Span::as_micros)
}

/// Returns the delay of the delivery at `position`, if only a fault explains it.
pub(super) fn delay(scenario: &AnyScenario, baseline: &Baseline, position: usize) -> Option<u64> {
    let sent = time(&baseline.records[baseline.sender(position)?].step)?;
    let delay = time(&baseline.records[position].step)?.checked_sub(sent)?;
    (delay / 2 > max_latency(scenario)).then_some(delay)
}

/// Returns the number of late deliveries.
pub(super) fn count(scenario: &AnyScenario, baseline: &Baseline) -> usize {
    (0..baseline.records.len()).filter_map(|position| delay(scenario, baseline, position)).count()
}

/// Returns the positions of all steps in a new order, with the new times of those that move: the
/// selected deliveries, and the messages and short timers that follow from them.
pub(super) fn hasten(
    scenario: &AnyScenario,
    baseline: &Baseline,
    is_selected: impl Fn(&Record) -> bool,
) -> Vec<(usize, Option<u64>)> {
    let mut shifts: Vec<u64> = Vec::new();
    let mut times: Vec<u64> = Vec::new();
    let mut last_at_node = vec![None; scenario.nodes];
    for (position, record) in baseline.records.iter().enumerate() {
        let now = time(&record.step).max(times.last().copied()).unwrap_or(0);
        let previous = last_at_node[record.step.node.index()].replace(position);
        let cause = match record.step.act {
            AnyAct::Timeout(_) => previous.filter(|it| now - times[*it] <= max_latency(scenario)),
            _ => baseline.sender(position),
        };
        let inherited = cause.map_or(0, |cause| shifts[cause]);
        shifts.push(match delay(scenario, baseline, position) {
            Some(delay) if is_selected(record) => inherited + delay - 1,
            Some(_) => 0,
            None => inherited,
        });
        times.push(now);
    }
    let new_time = |position: usize| times[position].saturating_sub(shifts[position]);
    let mut order = Vec::from_iter(0..times.len());
    order.shared_sort_by_key(|position| (new_time(*position), *position));
    order.into_iter().map(|it| (it, (shifts[it] > 0).then(|| new_time(it)))).collect()
}
