//! The coverage report of an exploration: handler calls, states by depth, and what makes the state
//! space large.

mod calls;
mod size;

use splitbrain::NodeId;
use splitbrain::report::ExploreReport;

use super::{INDENT, LABEL_WIDTH, Page, Tone, WIDTH, count, quantity};

/// The maximum number of depths whose counts are listed.
const MAX_DEPTHS: usize = 40;

/// Prints the coverage, or why it is not available.
pub(crate) fn print(page: &mut Page, report: &ExploreReport, names: &[&str]) {
    page.gap();
    let Some(coverage) = &report.coverage else {
        page.row("coverage", "not available: only the fast search collects it");
        return;
    };
    page.headline(Tone::Plain, "handler calls, by node state");
    calls::print(page, report, coverage, names);
    page.gap();
    page.headline(Tone::Plain, "states by depth");
    depths(page, &report.levels);
    page.gap();
    page.headline(Tone::Plain, "why the state space is large");
    size::print(page, report, coverage, names);
}

/// Prints a sparkline of the states per depth, and the counts if there are few.
fn depths(page: &mut Page, levels: &[usize]) {
    let (picture, per_column) = sparkline(levels, WIDTH - INDENT - LABEL_WIDTH);
    page.row(&format!("0 to {}", levels.len().saturating_sub(1)), &picture);
    let max = levels.iter().copied().max().unwrap_or(0);
    let depth = levels.iter().position(|&states| states == max).unwrap_or(0);
    let per_column = match per_column {
        1 => String::new(),
        _ => format!("; {per_column} depths per column"),
    };
    page.row("most", &format!("{} at depth {depth}{per_column}", quantity(max as u64, "state")));
    if levels.len() <= MAX_DEPTHS {
        let shown: Vec<String> = levels.iter().map(|states| count(*states as u64)).collect();
        page.list("each", &shown, " · ");
    }
}

/// Returns a sparkline of at most `max_width` columns, and the number of depths per column.
fn sparkline(levels: &[usize], max_width: usize) -> (String, usize) {
    const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let per_column = levels.len().div_ceil(max_width).max(1);
    let sums: Vec<usize> = levels.chunks(per_column).map(|levels| levels.iter().sum()).collect();
    let max = sums.iter().copied().max().unwrap_or(0).max(1);
    let height = |states: &usize| (states * BARS.len()).div_ceil(max).max(1) - 1;
    (sums.iter().map(|states| BARS[height(states)]).collect(), per_column)
}

/// Formats nodes by their `names`, with ranges collapsed: `n0–n2 n4`.
fn nodes(nodes: &[NodeId], names: &[&str]) -> String {
    let mut runs: Vec<(u8, u8)> = Vec::new();
    for node in nodes {
        match runs.last_mut() {
            Some((_, last)) if *last + 1 == node.0 => *last = node.0,
            Some(_) | None => runs.push((node.0, node.0)),
        }
    }
    let name = |node: &u8| {
        names.get(usize::from(*node)).map_or(NodeId(*node).to_string(), ToString::to_string)
    };
    let shown = runs.iter().map(|(first, last)| match last - first {
        0 => name(first),
        1 => format!("{} {}", name(first), name(last)),
        _ => format!("{}–{}", name(first), name(last)),
    });
    shown.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;
    use std::collections::BTreeMap;

    use splitbrain::Verdict;
    use splitbrain::explore::SearchStats;
    use splitbrain::explore::coverage::Coverage;
    use splitbrain::report::SystemReport;

    fn render(coverage: Option<Coverage>) -> String {
        let system = SystemReport {
            model: "toy".to_string(),
            scenario: "small".to_string(),
            bug: None,
            parameters: BTreeMap::new(),
            bounds: Vec::new(),
            assumptions: Vec::new(),
            only: None,
            invariants: Vec::new(),
            goals: Vec::new(),
            progress: None,
        };
        let report = ExploreReport {
            system,
            verdict: Verdict::Holds { covered: String::new() },
            rows: Vec::new(),
            states: 1,
            transitions: 0,
            depth: 0,
            levels: vec![1],
            exhausted: true,
            completed: None,
            cut: Vec::new(),
            goals: Vec::new(),
            marks: BTreeMap::new(),
            quiet: 1,
            recovers: Vec::new(),
            recovery: Vec::new(),
            untested: Vec::new(),
            waypoints: Vec::new(),
            searched: SearchStats::default(),
            coverage,
            counterexamples: Vec::new(),
            facts: Default::default(),
        };
        let mut page = Page::new(false);
        print(&mut page, &report, &[]);
        page.finish()
    }

    #[test]
    fn the_reference_search_has_no_coverage() {
        pin(&render(None));
    }

    #[test]
    fn empty_coverage_is_reported() {
        pin(&render(Some(Coverage::default())));
    }

    #[test]
    fn levels_are_drawn_in_eight_heights() {
        for (levels, max_width, expected) in [
            (vec![1, 2, 4, 8], 10, ("▁▂▄█".to_string(), 1)),
            (vec![1, 1_000], 10, ("▁█".to_string(), 1)),
            (vec![7], 10, ("█".to_string(), 1)),
            (vec![1, 1, 2, 2, 4], 3, ("▄██".to_string(), 2)),
            (vec![0, 0], 10, ("▁▁".to_string(), 1)),
            (vec![], 10, (String::new(), 1)),
        ] {
            assert_eq!(sparkline(&levels, max_width), expected, "{levels:?}");
        }
    }

    #[test]
    fn runs_of_nodes_are_shortened() {
        for (ids, expected) in [
            (vec![0], "n0"),
            (vec![0, 1], "n0 n1"),
            (vec![0, 1, 2, 4], "n0–n2 n4"),
            (vec![254, 255], "n254 n255"),
            (vec![], ""),
        ] {
            let ids: Vec<NodeId> = ids.into_iter().map(NodeId).collect();
            assert_eq!(nodes(&ids, &[]), expected);
        }
        assert_eq!(nodes(&[NodeId(0), NodeId(2)], &["writer"]), "writer n2");
    }
}
