//! Adapts the reason for an inconclusive result to the command line. The library words its advice for the
//! author of a test, who can change the scenario; the user of a command has flags.

use splitbrain::Verdict;

/// Starts the part of a reason that says how to make the state space smaller.
const GROWTH: &str = "; what varies most";

/// Rewrites the reason of an inconclusive verdict with [`for_command_line`].
pub(super) fn adapt(verdict: &mut Verdict) {
    if let Verdict::Inconclusive { why: reason, .. } = verdict {
        *reason = for_command_line(reason);
    }
}

/// Names the remedy for a lack of memory, and removes the names of Rust functions from the advice.
pub(super) fn for_command_line(reason: &str) -> String {
    let (cause, growth) = reason.split_at(reason.find(GROWTH).unwrap_or(reason.len()));
    let needs_remedy = cause.contains("out of memory") && !cause.contains("more memory");
    let remedy = if needs_remedy { "; give it more memory (--memory)" } else { "" };
    let mut parts = growth.split(" (");
    let mut advice = format!("{cause}{remedy}{}", parts.next().unwrap_or_default());
    for part in parts {
        match part.split_once(')') {
            Some((inside, rest)) if is_api_name(inside) => advice.push_str(rest),
            _ => advice.extend([" (", part]),
        }
    }
    advice
}

fn is_api_name(text: &str) -> bool {
    ["Scenario::", "Async::"].iter().any(|owner| text.starts_with(owner))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_names_flags_instead_of_functions() {
        for (reason, expected) in [
            ("out of time (--time 1s)", "out of time (--time 1s)"),
            ("out of memory", "out of memory; give it more memory (--memory)"),
            ("out of memory; give it more memory", "out of memory; give it more memory"),
            (
                "interrupted; what varies most is `term` (0 to 9): bound it (Scenario::timer), or x",
                "interrupted; what varies most is `term` (0 to 9): bound it, or x",
            ),
        ] {
            assert_eq!(for_command_line(reason), expected);
        }
    }
}
