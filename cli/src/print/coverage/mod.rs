//! The coverage report of an exploration: handler calls, states by depth, and what makes the state
//! space large.

mod happened;
mod large;

use splitbrain::NodeId;
use splitbrain::report::ExploreReport;

use super::{INDENT, LABEL, Mood, Page, WIDTH, count, of};

/// The maximum number of depths whose counts are listed.
const DEPTHS: usize = 40;

/// Prints the coverage, or why it is not available.
pub(crate) fn covered(page: &mut Page, report: &ExploreReport) {
    page.gap();
    let Some(coverage) = &report.coverage else {
        page.row("coverage", "not available: only the packed search collects it");
        return;
    };
    page.headline(Mood::Plain, "handler calls, by node state");
    happened::happened(page, report, coverage);
    page.gap();
    page.headline(Mood::Plain, "states by depth");
    depths(page, &report.levels);
    page.gap();
    page.headline(Mood::Plain, "why the state space is large");
    large::large(page, report, coverage);
}

/// Prints a sparkline of the states per depth, and the counts if there are few.
fn depths(page: &mut Page, levels: &[usize]) {
    let (picture, each) = picture(levels, WIDTH - INDENT - LABEL);
    page.row(&format!("0 to {}", levels.len().saturating_sub(1)), &picture);
    let most = levels.iter().copied().max().unwrap_or(0);
    let at = levels.iter().position(|&states| states == most).unwrap_or(0);
    let each = match each {
        1 => String::new(),
        _ => format!("; {each} depths per column"),
    };
    page.row("most", &format!("{} at depth {at}{each}", of(most as u64, "state")));
    if levels.len() <= DEPTHS {
        let shown: Vec<String> = levels.iter().map(|states| count(*states as u64)).collect();
        page.list("each", &shown, " · ");
    }
}

/// Returns a sparkline of at most `room` columns, and the number of depths per column.
fn picture(levels: &[usize], room: usize) -> (String, usize) {
    const MARKS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let each = levels.len().div_ceil(room).max(1);
    let sums: Vec<usize> = levels.chunks(each).map(|levels| levels.iter().sum()).collect();
    let most = sums.iter().copied().max().unwrap_or(0).max(1);
    let height = |states: &usize| (states * MARKS.len()).div_ceil(most).max(1) - 1;
    (sums.iter().map(|states| MARKS[height(states)]).collect(), each)
}

/// Formats nodes with ranges collapsed: `n0–n2 n4`.
fn nodes(nodes: &[NodeId]) -> String {
    let mut runs: Vec<(u8, u8)> = Vec::new();
    for node in nodes {
        match runs.last_mut() {
            Some((_, last)) if *last + 1 == node.0 => *last = node.0,
            Some(_) | None => runs.push((node.0, node.0)),
        }
    }
    let shown = runs.iter().map(|(first, last)| match last - first {
        0 => format!("n{first}"),
        1 => format!("n{first} n{last}"),
        _ => format!("n{first}–n{last}"),
    });
    shown.collect::<Vec<_>>().join(" ")
}

fn many(number: usize, one: &str, several: &str) -> String {
    format!("{} {}", count(number as u64), if number == 1 { one } else { several })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    use splitbrain::Verdict;
    use splitbrain::explore::Searched;
    use splitbrain::explore::coverage::Coverage;
    use splitbrain::report::SystemReport;

    fn printed(coverage: Option<Coverage>) -> String {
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
            searched: Searched::default(),
            coverage,
            counterexamples: Vec::new(),
        };
        let mut page = Page::new(false);
        covered(&mut page, &report);
        page.done()
    }

    #[test]
    fn the_reference_search_has_no_coverage() {
        let page = printed(None);
        assert!(page.contains("not available: only the packed search"), "{page}");
        assert!(!page.contains("handler calls"), "{page}");
    }

    #[test]
    fn where_nothing_happened_it_says_so() {
        let page = printed(Some(Coverage::default()));
        for words in ["none: nothing happened", "nothing: every part is small", "0 to 0        █"]
        {
            assert!(page.contains(words), "no `{words}` in {page}");
        }
    }

    #[test]
    fn levels_are_drawn_in_eight_heights() {
        for (levels, room, expected) in [
            (vec![1, 2, 4, 8], 10, ("▁▂▄█".to_string(), 1)),
            (vec![1, 1_000], 10, ("▁█".to_string(), 1)),
            (vec![7], 10, ("█".to_string(), 1)),
            (vec![1, 1, 2, 2, 4], 3, ("▄██".to_string(), 2)),
            (vec![0, 0], 10, ("▁▁".to_string(), 1)),
            (vec![], 10, (String::new(), 1)),
        ] {
            assert_eq!(picture(&levels, room), expected, "{levels:?}");
        }
    }

    #[test]
    fn runs_of_nodes_are_shortened() {
        for (given, expected) in [
            (vec![0], "n0"),
            (vec![0, 1], "n0 n1"),
            (vec![0, 1, 2, 4], "n0–n2 n4"),
            (vec![254, 255], "n254 n255"),
            (vec![], ""),
        ] {
            let given: Vec<NodeId> = given.into_iter().map(NodeId).collect();
            assert_eq!(nodes(&given), expected);
        }
    }
}
