//! Draws operations as bars, with one row per process and time from left to right. Only the order
//! of invocations and responses is to scale.

use std::collections::BTreeMap;

use splitbrain::internal::columns::{left_aligned, width};
use splitbrain_histories::record::Process;

/// An operation to be drawn.
pub(crate) struct Bar {
    pub(crate) process: Process,
    /// The indices of its first and last event. `to` is `None` if it extends beyond the picture.
    pub(crate) from: usize,
    pub(crate) to: Option<usize>,
    /// Whether its outcome is unknown.
    pub(crate) unknown: bool,
    pub(crate) text: String,
}

impl Bar {
    fn width(&self) -> usize {
        width(&self.text) + 2
    }
}

/// Draws the bars.
pub(crate) fn render(bars: &[Bar]) -> String {
    let (columns, last) = columns(bars);
    let mut bars: Vec<&Bar> = bars.iter().collect();
    bars.sort_by_key(|bar| bar.from);
    let mut rows: BTreeMap<(&Process, usize), Vec<&Bar>> = BTreeMap::new();
    for bar in bars {
        // A drain is several concurrent operations, so each needs its own row.
        let is_free =
            |row: &usize| match rows.get(&(&bar.process, *row)).and_then(|bars| bars.last()) {
                Some(before) => before.to.is_none_or(|to| to < bar.from),
                None => true,
            };
        let row = (0..).find(is_free).expect("there are always more");
        rows.entry((&bar.process, row)).or_default().push(bar);
    }
    let name = |(process, row): &(&Process, usize)| match row {
        0 => format!("process {process}"),
        _ => String::new(),
    };
    let names: Vec<String> = rows.keys().map(name).collect();
    let max_width = names.iter().map(|name| width(name)).max().unwrap_or(0);
    let mut output = String::new();
    for (name, bars) in names.iter().zip(rows.values()) {
        let mut line = String::new();
        for (index, bar) in bars.iter().enumerate() {
            let from = columns[&bar.from];
            // An operation without a response ends before the next operation of its process.
            let open_end = bars.get(index + 1).map_or(last + 2, |next| columns[&next.from] - 2);
            let to = bar.to.map_or(open_end, |to| columns[&to]);
            line = left_aligned(&line, from);
            line.push('├');
            let inner_width = to - from - 1;
            let before = (inner_width - bar.width()) / 2;
            line.extend(std::iter::repeat_n('─', before));
            line.push(' ');
            line += &bar.text;
            line.push(' ');
            line.extend(std::iter::repeat_n('─', inner_width - before - bar.width()));
            line += end_cap(bar);
        }
        output.push_str(&format!("  {}  {line}\n", left_aligned(name, max_width)));
    }
    output
}

fn end_cap(bar: &Bar) -> &'static str {
    match (bar.to, bar.unknown) {
        (Some(_), _) => "┤",
        (None, false) => "┄",
        (None, true) => "┄?",
    }
}

/// Assigns each event a column so that every text fits into its bar. Also returns the last column.
fn columns(bars: &[Bar]) -> (BTreeMap<usize, usize>, usize) {
    let ends = bars.iter().flat_map(|bar| [Some(bar.from), bar.to]);
    let mut events: Vec<usize> = ends.flatten().collect();
    events.sort_unstable();
    let mut columns: BTreeMap<usize, usize> = BTreeMap::new();
    let mut next = 0;
    for event in events {
        let mut column = next;
        for bar in bars.iter().filter(|bar| bar.from < event) {
            let min_end = columns[&bar.from] + bar.width() + 1;
            let starts_here = |other: &Bar| other.process == bar.process && other.from == event;
            if bar.to == Some(event) {
                column = column.max(min_end);
            } else if bar.to.is_none() && bars.iter().any(starts_here) {
                column = column.max(min_end + 2);
            }
        }
        columns.insert(event, column);
        next = column + 2;
    }
    let unfinished = bars.iter().filter(|bar| bar.to.is_none());
    let needed = unfinished.map(|bar| (columns[&bar.from] + bar.width()).saturating_sub(1));
    let last = needed.fold(next.saturating_sub(2), usize::max);
    (columns, last)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bar(process: u64, from: usize, to: Option<usize>, text: &str) -> Bar {
        Bar {
            process: Process::Number(process),
            from,
            to,
            unknown: to.is_none(),
            text: text.to_string(),
        }
    }

    fn check(bars: &[Bar], expected: &[&str]) {
        let output = render(bars);
        assert_eq!(output.lines().collect::<Vec<_>>(), expected, "\n{output}");
    }

    #[test]
    fn bars_overlap_as_the_operations_do() {
        check(
            &[
                bar(0, 0, Some(3), "[1] write 1"),
                bar(1, 2, Some(5), "[2] read → 1"),
                bar(0, 6, None, "write 2"),
                bar(12, 4, Some(9), "✗ read → 0"),
            ],
            &[
                "  process 0   ├ [1] write 1 ┤     ├ write 2 ─┄?",
                "  process 1     ├ [2] read → 1 ─┤",
                "  process 12                  ├ ✗ read → 0 ┤",
            ],
        );
    }

    #[test]
    fn operations_of_one_process_at_the_same_time_have_lines_of_their_own() {
        check(
            &[bar(0, 0, Some(2), "a"), bar(0, 1, Some(3), "b"), bar(0, 4, Some(5), "c")],
            &["  process 0  ├ a ┤   ├ c ┤", "               ├ b ┤"],
        );
    }

    #[test]
    fn a_row_continues_after_an_unfinished_operation() {
        check(
            &[
                bar(0, 0, None, "a long operation"),
                bar(1, 1, Some(5), "b"),
                bar(0, 3, Some(4), "c"),
                Bar { unknown: false, ..bar(2, 2, None, "it ends later") },
            ],
            &[
                "  process 0  ├ a long operation ┄?├ c ┤",
                "  process 1    ├────────── b ───────────┤",
                "  process 2      ├──── it ends later ─────┄",
            ],
        );
    }
}
