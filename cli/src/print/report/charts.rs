//! The report's SVG charts. Floating-point numbers affect only their geometry.

use std::fmt::Write;

use splitbrain::simulate::{Availability, Percentiles, Slice};

use super::put;
use crate::print::count;
use crate::print::metrics::format_micros;

/// The size of a chart, and the edges of its plot area.
const WIDTH: f64 = 840.0;
const HEIGHT: f64 = 270.0;
const LEFT: f64 = 52.0;
const RIGHT: f64 = WIDTH - 14.0;
const TOP: f64 = 38.0;
const BOTTOM: f64 = HEIGHT - 46.0;

/// The number of columns in the latency chart.
const COLUMNS: usize = 72;
/// The maximum number of columns in the availability chart.
const MAX_COLUMNS: usize = 140;

/// Returns the latency histogram on a logarithmic scale, with the percentiles marked.
pub(super) fn latency(latency: &Percentiles) -> String {
    let min = latency.buckets.first().map_or(1, |bucket| bucket.from.max(1)) as f64;
    let max = (latency.max as f64).max(min * 1.5);
    let (low, high) = (min.log10() - 0.02, max.log10() + 0.02);
    let x = |micros: f64| LEFT + (micros.max(1.0).log10() - low) / (high - low) * (RIGHT - LEFT);
    let width = (RIGHT - LEFT) / COLUMNS as f64;
    let mut columns = [0.0_f64; COLUMNS];
    for bucket in &latency.buckets {
        // Spread each bucket over the columns that it overlaps.
        let (from, to) = (x(bucket.from as f64), x(bucket.to as f64 + 1.0));
        for (index, column) in columns.iter_mut().enumerate() {
            let start = LEFT + index as f64 * width;
            let overlap = (to.min(start + width) - from.max(start)).max(0.0);
            *column += bucket.count as f64 * overlap / (to - from).max(f64::MIN_POSITIVE);
        }
    }
    let highest = columns.iter().copied().fold(0.0, f64::max).max(f64::MIN_POSITIVE);
    let y = |value: f64| BOTTOM - value / highest * (BOTTOM - TOP);

    let mut svg = open_svg(&format!(
        "Histogram of {} latencies: median {}, longest {}",
        count(latency.count),
        format_micros(latency.p50),
        format_micros(latency.max)
    ));
    let step = round_step(highest);
    for value in (1..=4).map(|index| step * f64::from(index)).filter(|value| *value <= highest) {
        line(&mut svg, "grid", (LEFT, y(value)), (RIGHT, y(value)));
        text(&mut svg, "tick end", (LEFT - 8.0, y(value) + 4.0), &count(value as u64));
    }
    for (index, value) in columns.iter().enumerate().filter(|(_, value)| **value > 0.0) {
        let (left, top) = (LEFT + index as f64 * width, y(*value).min(BOTTOM - 1.0));
        rectangle(&mut svg, "column", (left + 0.5, top), (width - 1.0, BOTTOM - top), 1.0);
    }
    axis(&mut svg);
    for (micros, label) in ticks(low, high) {
        line(&mut svg, "axis", (x(micros), BOTTOM), (x(micros), BOTTOM + 4.0));
        text(&mut svg, "tick middle", (x(micros), BOTTOM + 18.0), &label);
    }
    let marks = [
        ("p50", latency.p50),
        ("p90", latency.p90),
        ("p99", latency.p99),
        ("p99.9", latency.p99_9),
    ];
    let mut next_x = LEFT;
    for (name, micros) in marks {
        let pos = x(micros as f64);
        line(&mut svg, "mark", (pos, TOP - 8.0), (pos, BOTTOM));
        // Skip a label that would overlap the previous one. The table lists them all.
        let half = name.len() as f64 * 3.6;
        if pos - half >= next_x {
            text(&mut svg, "marked middle", (pos, TOP - 13.0), name);
            next_x = pos + half + 6.0;
        }
    }
    titles(&mut svg, "requests", "how long their clients waited");
    close_svg(svg)
}

/// Returns the ticks of a logarithmic scale: powers of ten, and steps between them if there are
/// few.
fn ticks(low: f64, high: f64) -> Vec<(f64, String)> {
    let parts: &[f64] = match high - low {
        width if width > 3.0 => &[1.0],
        width if width > 1.2 => &[1.0, 3.0],
        _ => &[1.0, 1.5, 2.0, 3.0, 5.0, 7.0],
    };
    let powers = low.floor() as i32..=high.ceil() as i32;
    let all = powers.flat_map(|power| parts.iter().map(move |part| part * 10_f64.powi(power)));
    let inside = all.filter(|micros| (low..=high).contains(&micros.log10()));
    inside.map(|micros| (micros, format_duration(micros))).collect()
}

/// Returns a round step that gives two to four grid lines below `highest`.
fn round_step(highest: f64) -> f64 {
    let power = 10_f64.powf(highest.log10().floor());
    let steps = [0.2, 0.5, 1.0, 2.0].map(|part| (part * power).max(1.0).floor());
    steps.into_iter().find(|step| highest / step < 5.0).unwrap_or(5.0 * power)
}

/// Formats a round duration: `30 ms`.
fn format_duration(micros: f64) -> String {
    match micros {
        second if second >= 1e6 => format!("{} s", second / 1e6),
        milli if milli >= 1e3 => format!("{} ms", milli / 1e3),
        micro => format!("{micro} µs"),
    }
}

/// Returns the chart of availability per second, during and after faults.
pub(super) fn availability(availability: &Availability) -> String {
    let seconds = |slices: usize| slices as u64 * availability.slice_micros / 1_000_000;
    let phases = [("stormy", &availability.stormy), ("healed", &availability.healed)];
    let slices: usize = phases.iter().map(|(_, slices)| slices.len()).sum();
    let group = slices.div_ceil(MAX_COLUMNS).max(1);
    let columns =
        |slices: &[Slice]| -> Vec<Slice> { slices.chunks(group).map(Slice::sum).collect() };
    let total: usize = phases.iter().map(|(_, slices)| columns(slices).len()).sum();
    let gap = 44.0;
    let width = ((RIGHT - LEFT - gap) / total.max(1) as f64).min(28.0);

    let sums = phases.map(|(_, slices)| Slice::sum(slices));
    let format_share =
        |sum: Slice| super::percentage(sum.served, sum.wanted).unwrap_or("nothing".to_string());
    let mut svg = open_svg(&format!(
        "Share of runs served, by second: {} during faults, {} afterwards",
        format_share(sums[0]),
        format_share(sums[1])
    ));
    let y = |share: f64| BOTTOM - share * (BOTTOM - TOP);
    for (share, label) in [(0.0, "0 %"), (0.5, "50 %"), (1.0, "100 %")] {
        line(&mut svg, "grid", (LEFT, y(share)), (RIGHT, y(share)));
        text(&mut svg, "tick end", (LEFT - 8.0, y(share) + 4.0), label);
    }
    let (mut left, mut next_x) = (LEFT, LEFT);
    for ((phase, slices), sum) in phases.into_iter().zip(sums) {
        let columns = columns(slices);
        if columns.is_empty() {
            continue;
        }
        let max = columns.iter().map(|column| column.wanted).max().unwrap_or(0).max(1);
        let label = match phase {
            "stormy" => format!("during faults, {}", format_share(sum)),
            _ => format!("after faults, {}", format_share(sum)),
        };
        // Keep the label of a narrow phase inside the chart and clear of the previous label.
        let start = left.max(next_x);
        let (pos, side) =
            if start + label.len() as f64 * 8.0 > RIGHT { (RIGHT, " end") } else { (start, "") };
        next_x = start + label.len() as f64 * 8.0 + 8.0;
        text(&mut svg, &format!("phase {phase}{side}"), (pos, TOP - 13.0), &label);
        for (index, column) in columns.iter().enumerate().filter(|(_, column)| column.wanted > 0) {
            let share = column.served as f64 / column.wanted as f64;
            let opacity = 0.25 + 0.75 * column.wanted as f64 / max as f64;
            let pos = left + index as f64 * width;
            let size = ((width - 1.0).max(0.8), y(0.0) - y(share));
            rectangle(&mut svg, &format!("served {phase}"), (pos, y(share)), size, opacity);
            let missing = (size.0, y(share) - y(1.0));
            rectangle(&mut svg, "missing", (pos, y(1.0)), missing, opacity);
        }
        let interval = [1, 2, 5, 10, 20, 60, 120, 300, 600].into_iter().find(|interval| {
            let spacing = *interval as f64 / seconds(group).max(1) as f64 * width;
            spacing >= 44.0
        });
        let interval = interval.unwrap_or(1_000);
        let end = seconds(slices.len());
        for second in (0..=end).step_by(interval) {
            let pos = left + second as f64 / seconds(group).max(1) as f64 * width;
            if pos <= RIGHT {
                line(&mut svg, "axis", (pos, BOTTOM), (pos, BOTTOM + 4.0));
                text(&mut svg, "tick middle", (pos, BOTTOM + 18.0), &format!("{second} s"));
            }
        }
        left += columns.len() as f64 * width + gap;
    }
    axis(&mut svg);
    titles(&mut svg, "runs served", "virtual time since the phase began");
    close_svg(svg)
}

/// Returns a small bar that shows `part` of `whole`.
pub(super) fn bar(part: u64, whole: u64) -> String {
    let share = if whole == 0 { 0.0 } else { part as f64 / whole as f64 };
    format!(
        "<svg viewBox=\"0 0 100 8\" preserveAspectRatio=\"none\" aria-hidden=\"true\"><rect \
         class=\"rest\" width=\"100\" height=\"8\"/><rect class=\"part\" width=\"{:.1}\" \
         height=\"8\"/></svg>",
        share * 100.0
    )
}

fn open_svg(description: &str) -> String {
    let description = super::escape(description);
    format!(
        "<svg class=\"chart\" viewBox=\"0 0 {WIDTH} {HEIGHT}\" role=\"img\" \
         aria-label=\"{description}\">\n"
    )
}

fn close_svg(mut svg: String) -> String {
    svg.push_str("</svg>\n");
    svg
}

/// Draws the axis titles.
fn titles(svg: &mut String, y_title: &str, x_title: &str) {
    text(svg, "tick", (4.0, 12.0), y_title);
    text(svg, "tick end", (RIGHT, HEIGHT - 8.0), x_title);
}

fn axis(svg: &mut String) {
    line(svg, "axis", (LEFT, BOTTOM), (RIGHT, BOTTOM));
}

fn line(svg: &mut String, class: &str, (x1, y1): (f64, f64), (x2, y2): (f64, f64)) {
    put!(
        svg,
        "<line class=\"{class}\" x1=\"{x1:.1}\" y1=\"{y1:.1}\" x2=\"{x2:.1}\" y2=\"{y2:.1}\"/>"
    );
}

fn rectangle(
    svg: &mut String,
    class: &str,
    (x, y): (f64, f64),
    (width, height): (f64, f64),
    opacity: f64,
) {
    put!(
        svg,
        "<rect class=\"{class}\" x=\"{x:.1}\" y=\"{y:.1}\" width=\"{width:.1}\" \
         height=\"{height:.1}\" fill-opacity=\"{opacity:.2}\"/>"
    );
}

fn text(svg: &mut String, class: &str, (x, y): (f64, f64), text: &str) {
    let text = super::escape(text);
    put!(svg, "<text class=\"{class}\" x=\"{x:.1}\" y=\"{y:.1}\">{text}</text>");
}

#[cfg(test)]
mod tests {
    use splitbrain::simulate::Bucket;

    use super::*;

    #[test]
    fn the_scale_is_marked_at_round_spans() {
        let labels = |low: f64, high: f64| -> Vec<String> {
            ticks(low, high).into_iter().map(|(_, label)| label).collect()
        };
        assert_eq!(labels(3.9, 8.1), ["10 ms", "100 ms", "1 s", "10 s", "100 s"]);
        assert_eq!(labels(4.9, 6.6), ["100 ms", "300 ms", "1 s", "3 s"]);
    }

    #[test]
    fn grid_steps_are_round() {
        for (highest, step) in
            [(23_227.0, 5_000.0), (9.0, 2.0), (1.0, 1.0), (480.0, 100.0), (120.0, 50.0)]
        {
            assert_eq!(round_step(highest), step, "{highest}");
        }
    }

    #[test]
    fn charts_of_one_value_or_none_stay_within_their_bounds() {
        let one = Bucket { from: 0, to: 0, count: 1 };
        let single =
            Percentiles { count: 1, p50: 0, p90: 0, p99: 0, p99_9: 0, max: 0, buckets: vec![one] };
        let empty =
            Availability { slice_micros: 1_000_000, stormy: Vec::new(), healed: Vec::new() };
        let long = vec![Slice { wanted: 3, served: 2 }; 1_000];
        let long = Availability { slice_micros: 1_000_000, stormy: long, healed: Vec::new() };
        for svg in [latency(&single), availability(&empty), availability(&long)] {
            assert!(!svg.contains("NaN") && !svg.contains("inf"), "{svg}");
            for part in svg.split(" x=\"").skip(1) {
                let x: f64 = part.split('"').next().unwrap_or("").parse().expect("a number");
                assert!((0.0..=WIDTH).contains(&x), "{x} in {svg}");
            }
        }
    }
}
