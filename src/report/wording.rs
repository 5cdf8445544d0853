//! Spells out the engine's short descriptions of bounds and limits for a text report.
//!
//! The short forms are saved in counterexamples, campaign files and JSON reports, so they do not
//! change. Anything that is not recognised, such as a model's own sentence, is printed as it is.

const SET_LINKS: &str = "set links: any order, any loss, any number of copies";

/// Rewords the bounds of one check.
pub fn bounds(bounds: &[String]) -> Vec<String> {
    let lossy = bounds.first().is_some_and(|first| first.ends_with(SET_LINKS));
    let reword = |bound: &String| match bound.as_str() {
        // Set links lose and duplicate messages without a fault budget.
        "no faults" if lossy => "no crashes".to_string(),
        "all timers never fire" => "no timer fires".to_string(),
        other => {
            turns(other).or_else(|| prefix(other)).or_else(|| clocks(other)).unwrap_or_else(|| {
                other.replace(SET_LINKS, "links may reorder, lose or duplicate any message")
            })
        }
    };
    bounds.iter().map(reword).collect()
}

/// Returns whether a bound is a budget of faults, timeouts or inputs that does not limit a
/// simulation with these `assumptions`.
pub fn is_exploration_budget(bound: &str, assumptions: &[String]) -> bool {
    let is_fault = |part: &str| {
        let kind = part.trim_start_matches(|it: char| it.is_ascii_digit());
        let kinds = [" crash", " restart", " wiped disk", " drop", " duplicate"];
        kinds.iter().any(|it| matches!(kind.strip_prefix(it), Some("" | "s" | "es")))
    };
    let timeouts = [" fire at most ", " fire in turns at ", " never fire"];
    // A simulation without clients of its own sends the inputs of the exploration.
    let has_clients = assumptions.last().is_some_and(|last| last.starts_with("up to "));
    bound.split(", ").all(is_fault)
        || timeouts.iter().any(|phrase| bound.contains(phrase))
        || (has_clients && bound.ends_with(" in all"))
}

fn turns(bound: &str) -> Option<String> {
    let (timers, nodes) = bound.split_once(" in turns at ")?;
    Some(match nodes.split(", ").count() {
        1 => format!("{timers} only once, at {nodes}"),
        _ => format!("{timers} only at {}", nodes.replace(", ", ", then at ")),
    })
}

fn prefix(bound: &str) -> Option<String> {
    let (length, state) = bound.strip_prefix("after ")?.split_once(": ")?;
    let (number, steps) =
        length.split_once(' ').filter(|(_, it)| matches!(*it, "step" | "steps"))?;
    Some(format!("starts after {number} scripted {steps}: {state}"))
}

fn clocks(bound: &str) -> Option<String> {
    let (nodes, rest) = bound.strip_prefix("clocks at ")?.split_once(", up to ")?;
    let (ticks, skew) = rest.strip_suffix(" apart")?.split_once(", assumed at most ")?;
    Some(match ticks {
        "0 ticks" => "clocks do not advance".to_string(),
        _ => format!(
            "the clocks of {nodes} advance by up to {ticks}, and are assumed to differ by at most \
             {skew}"
        ),
    })
}

/// Rewords the notes on invariants that may not have been tested.
pub fn notes(notes: &[String]) -> Vec<String> {
    let untested = |note: &str| {
        let names = note.strip_prefix("perhaps not tested: ")?;
        if let Some(name) = names.strip_suffix(" (its monitor recorded nothing)") {
            return Some(format!("{name} saw no relevant event and may hold trivially"));
        }
        let names = names.strip_suffix(" (their monitors recorded nothing)")?;
        Some(format!("these invariants saw no relevant event and may hold trivially: {names}"))
    };
    notes.iter().map(|note| untested(note).unwrap_or_else(|| note.clone())).collect()
}

/// Rewords the results of the checks of recovery after faults stop.
pub fn recovery(results: &[String]) -> Vec<String> {
    let reword = |result: &String| {
        result
            .replacen("` within at most ", "` always becomes true, in the worst case after ", 1)
            .replace(
                ", with the messages in flight delivered or all lost",
                ", even if all messages still in flight are lost",
            )
    };
    results.iter().map(reword).collect()
}

/// Rewords the reason for an inconclusive verdict.
pub fn why(why: &str) -> String {
    why.replacen(" states allowed", " states allowed (a search may overshoot slightly)", 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::TimerBound;
    use crate::{Faults, Links, NodeId};

    #[test]
    fn the_engines_own_descriptions_are_recognised() {
        let turns = |nodes: &[usize]| {
            let nodes = nodes.iter().map(|&node| NodeId::at(node)).collect();
            format!("elections fire {}", TimerBound::Turns(nodes))
        };
        let links = format!("3 nodes; {}", Links::Set.in_words());
        assert_eq!(
            bounds(&[links, turns(&[0]), turns(&[0, 1]), Faults::NONE.to_string()]),
            [
                "3 nodes; links may reorder, lose or duplicate any message",
                "elections fire only once, at n0",
                "elections fire only at n0, then at n1",
                "no crashes",
            ]
        );
    }

    #[test]
    fn unknown_bounds_are_unchanged() {
        let own = ["after a crash: no writes", "clocks at rest", "no faults"].map(String::from);
        assert_eq!(bounds(&own), own);
    }
}
