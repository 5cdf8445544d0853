//! The order of the events, and what their times and the nemesis reveal.

use std::collections::BTreeMap;

use super::{Process, Record, Records, Slot, Type};
use crate::ParseError;
use crate::time::format_ticks;

/// The number of unsuccessful operations between two nemesis events that needs no note. Each
/// nemesis action has two events, often milliseconds apart.
const MAX_UNANSWERED: usize = 10;

impl Records {
    /// Sorts the events by index if each has its own, and otherwise by time.
    pub fn sort(&mut self) -> Result<(), ParseError> {
        let first_without = |has: fn(&Record) -> bool| {
            self.records.iter().find(|record| !has(record)).map(|record| record.position)
        };
        match (
            first_without(|record| record.index.is_some()),
            first_without(|record| record.time.is_some()),
        ) {
            (None, None) if self.repeats_indices() => self.sort_by_time(),
            (None, Some(_)) if self.repeats_indices() => self.check_index_order()?,
            (None, _) => {
                self.records.sort_by_key(|record| record.index);
                for fault in &mut self.faults {
                    fault.offset =
                        self.records.partition_point(|record| record.index < fault.index);
                }
            }
            (_, None) => self.sort_by_time(),
            (Some(position), Some(_)) => {
                let message = "this event has no `index` or no `time` to sort it by; give it one";
                return Err(ParseError::at(position, message));
            }
        }
        Ok(())
    }

    /// Returns whether two events have one index. Indices then number operations, or the events of
    /// each client, and do not order the history.
    fn repeats_indices(&self) -> bool {
        let mut indices: Vec<i64> = self.records.iter().filter_map(|record| record.index).collect();
        indices.sort_unstable();
        indices.windows(2).any(|pair| pair[0] == pair[1])
    }

    /// Returns whether each event has its own index. The indices then order the history.
    fn is_indexed(&self) -> bool {
        self.records.iter().all(|record| record.index.is_some()) && !self.repeats_indices()
    }

    /// Returns a note if times contradict the indices, which overrule them.
    pub(super) fn overruled_times(&self) -> Option<String> {
        let (first, second) = largest_decrease(&self.records, |record| record.time)?;
        let delta = first.time?.saturating_sub(second.time?);
        let is_sorted = self.records.is_sorted_by_key(|record| record.index);
        (is_sorted && self.is_indexed()).then(|| {
            format!(
                "times go back by up to {} (line {}); the order is that of `index`, so remove \
                 that field if the events were numbered after their logs had been concatenated",
                format_ticks(delta),
                second.position.line
            )
        })
    }

    /// Refuses indices that go back, unless they repeat and times order the events instead.
    fn check_index_order(&self) -> Result<(), ParseError> {
        let Some((first, second)) =
            largest_decrease(&self.records, |record| record.index.map(i128::from))
        else {
            return Ok(());
        };
        if !self.repeats_indices() {
            return Err(order_error(first, second, "index"));
        }
        if self.records.iter().all(|record| record.time.is_some()) {
            return Ok(());
        }
        let message = "the `index` goes back here, and indices repeat, so they do not order the events; give \
                    each event a `time`, or remove `index` if the file is in the order of real time";
        Err(ParseError::at(second.position, message))
    }

    /// Sorts the events by time. Operations that touch are concurrent: at one time, starts come
    /// first.
    ///
    /// The events of one process are also ordered by the file. A single sequence can keep that
    /// order for one process without ordering any others, so it is kept if only one process needs
    /// it.
    pub(super) fn sort_by_time(&mut self) {
        self.records.sort_by_key(|record| record.time);
        let mut slots: BTreeMap<Process, usize> = BTreeMap::new();
        for instant in self.records.chunk_by_mut(|record, other| record.time == other.time) {
            // By process: whether an operation has ended, and how many have started after that.
            let mut restarts: BTreeMap<Process, usize> = BTreeMap::new();
            for record in instant.iter_mut().filter(|record| matches!(record.slot, Slot::Shared(_)))
            {
                let slot = slots.entry(record.process.clone()).or_default();
                record.slot = Slot::Shared(*slot);
                if record.kind != Type::Invoke {
                    *slot += 1;
                    restarts.entry(record.process.clone()).or_default();
                } else if let Some(count) = restarts.get_mut(&record.process) {
                    *count += 1;
                }
            }
            restarts.retain(|_, count| *count > 0);
            if restarts.len() > 1 {
                self.touching += restarts.into_values().sum::<usize>();
                restarts = BTreeMap::new();
            }
            instant.sort_by_key(|record| match (record.kind, record.slot) {
                (_, Slot::Shared(_)) if restarts.contains_key(&record.process) => 1,
                (Type::Invoke, _) => 0,
                _ => 2,
            });
        }
        for fault in &mut self.faults {
            fault.offset = self.records.partition_point(|record| record.time < fault.time);
        }
    }

    /// Returns whether [`sort`](Records::sort) could make operations overlap or change their order.
    pub(crate) fn depends_on_sorting(&self) -> bool {
        let is_ambiguous = |pair: &[Record]| {
            pair[0].time > pair[1].time
                || pair[0].time == pair[1].time
                    && pair[0].kind != Type::Invoke
                    && pair[1].kind == Type::Invoke
        };
        self.records.iter().all(|record| record.time.is_some())
            && self.records.windows(2).any(is_ambiguous)
            && (self.records.iter().any(|record| record.index.is_none()) || self.repeats_indices())
    }

    /// Returns a rank for each event that increases with real time, and the field that gave it. The
    /// order is that of `index`, or else that of the file unless `time` contradicts it. Returns
    /// `None` if a contradiction cannot be resolved.
    pub(crate) fn ranks(&self) -> Option<(Vec<usize>, Option<&'static str>)> {
        let index: fn(&Record) -> Option<i128> = |record| record.index.map(i128::from);
        let time: fn(&Record) -> Option<i128> = |record| record.time;
        let all = |key: fn(&Record) -> Option<i128>| {
            self.records.iter().map(key).collect::<Option<Vec<_>>>()
        };
        let agrees = |key| largest_decrease(&self.records, key).is_none();
        let distinct = |values: &[i128]| {
            let mut sorted = values.to_vec();
            sorted.sort_unstable();
            sorted.dedup();
            sorted
        };
        // Indices that repeat count the events of each client.
        let indices = all(index).filter(|indices| distinct(indices).len() == indices.len());
        let (values, name) = match (indices, all(time)) {
            (Some(indices), _) if !agrees(index) => (indices, "index"),
            (None, Some(times)) if !agrees(time) => (times, "time"),
            (None, None) if !agrees(index) || !agrees(time) => return None,
            _ => return Some(((0..self.records.len()).collect(), None)),
        };
        let sorted = distinct(&values);
        let ranks = values.iter().map(|value| sorted.partition_point(|other| other < value));
        Some((ranks.collect(), Some(name)))
    }

    /// Returns a note if more than ten operations completed between two nemesis events and none
    /// succeeded. The history then cannot show a wrong response during those faults.
    pub fn unanswered(&self) -> Option<String> {
        let gaps = self.faults.windows(2).filter_map(|pair| {
            let between = self.records.get(pair[0].offset..pair[1].offset)?;
            let ended = between.iter().filter(|record| record.kind != Type::Invoke).count();
            let answered =
                between.iter().any(|record| matches!(record.kind, Type::Ok | Type::Negative));
            (ended > MAX_UNANSWERED && !answered).then_some((
                ended,
                pair[0].position.line,
                pair[1].position.line,
            ))
        });
        let gaps: Vec<(usize, usize, usize)> = gaps.collect();
        let (ended, from, to) = gaps.iter().max_by_key(|gap| gap.0)?;
        let more = match gaps.len() - 1 {
            0 => String::new(),
            1 => ", nor in 1 other such time".to_string(),
            more => format!(", nor in {more} other such times"),
        };
        Some(format!(
            "between the nemesis's events of lines {from} and {to} no operation was ok ({ended} \
             ended){more}: the effect of those faults is not tested"
        ))
    }

    /// Returns the median latency of the operations.
    fn median_latency(&self) -> i128 {
        let mut starts: BTreeMap<&Process, i128> = BTreeMap::new();
        let mut latencies: Vec<i128> = Vec::new();
        for record in &self.records {
            match (record.kind, record.time) {
                (Type::Invoke, Some(time)) => drop(starts.insert(&record.process, time)),
                (_, Some(time)) => {
                    let from = starts.remove(&record.process);
                    latencies.extend(from.map(|from| time.saturating_sub(from)));
                }
                (_, None) => {}
            }
        }
        latencies.sort_unstable();
        latencies.get(latencies.len() / 2).copied().unwrap_or(0)
    }

    /// Checks that `index`, or else `time`, agrees with the order of the file. Returns a note if
    /// times order the events, and go backward by an amount small enough to be clock skew.
    pub fn in_order(&self) -> Result<Option<String>, ParseError> {
        self.check_index_order()?;
        let times = || self.records.iter().filter_map(|record| record.time);
        let span = times().max().unwrap_or(0).saturating_sub(times().min().unwrap_or(0));
        let Some((first, second)) = largest_decrease(&self.records, |record| record.time) else {
            return Ok(None);
        };
        if self.is_indexed() {
            return Ok(None);
        }
        let delta = first.time.unwrap_or(0).saturating_sub(second.time.unwrap_or(0));
        // A backward jump counts as clock skew if it is at most the median latency and 1% of the
        // history's duration.
        if delta > span / 100 || delta > self.median_latency() {
            return Err(order_error(first, second, "time"));
        }
        Ok(Some(format!(
            "times go back by up to {} (line {}); the order is that of the file, and --sort goes by time",
            format_ticks(delta),
            second.position.line
        )))
    }
}

/// Returns the two events between which `key` decreases the most.
fn largest_decrease(
    records: &[Record],
    key: fn(&Record) -> Option<i128>,
) -> Option<(&Record, &Record)> {
    let mut highest: Option<(i128, &Record)> = None;
    let mut worst: Option<(i128, &Record, &Record)> = None;
    for record in records {
        let Some(number) = key(record) else { continue };
        match highest {
            Some((max, before)) if number < max => {
                let delta = max.saturating_sub(number);
                if worst.is_none_or(|(worst, ..)| delta > worst) {
                    worst = Some((delta, before, record));
                }
            }
            _ => highest = Some((number, record)),
        }
    }
    worst.map(|(_, before, record)| (before, record))
}

fn order_error(first: &Record, second: &Record, field: &str) -> ParseError {
    ParseError::at(
        second.position,
        format!(
            "by its `{field}` this event precedes that of line {}, but follows it in the file; sort \
             the history with --sort",
            first.position.line
        ),
    )
}
