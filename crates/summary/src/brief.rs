//! Bounds in a few words, so that a check takes one line.

use splitbrain::catalog::Engine;
use splitbrain::report::{Assumption, SystemReport};
use splitbrain::settings::TimerBound;

use crate::{applicable, quantity};

/// What is limited, and the description of its limit.
type Bound = (String, String);

/// The bounds of most checks by one engine. A check states only those in which it differs.
pub(crate) struct UsualBounds(Vec<Bound>);

impl UsualBounds {
    pub(crate) fn new(checks: &[(SystemReport, Engine, Vec<Assumption>)], simulated: bool) -> Self {
        let checks = checks.iter().filter(|check| (check.1 == Engine::Simulate) == simulated);
        let all = Vec::from_iter(checks.map(|(.., bounds)| abbreviate(bounds)));

        let mut usual = Vec::new();
        for bound in all.iter().flatten() {
            let users = all.iter().filter(|own| own.contains(bound)).count();
            // A check without a limit of this kind could not state that it differs.
            let is_limited = all.iter().all(|own| own.iter().any(|(kind, _)| *kind == bound.0));
            if 2 * users > all.len() && is_limited && !usual.contains(bound) {
                usual.push(bound.clone());
            }
        }
        UsualBounds(usual)
    }

    pub(crate) fn describe(&self) -> Vec<String> {
        self.0.iter().map(|(_, text)| text.clone()).collect()
    }

    /// Describes the bounds of a check that are not the usual ones.
    pub(crate) fn differences(&self, bounds: &[Assumption]) -> Vec<String> {
        let own = abbreviate(bounds).into_iter().filter(|bound| !self.0.contains(bound));
        own.map(|(_, text)| text).collect()
    }
}

fn abbreviate(bounds: &[Assumption]) -> Vec<Bound> {
    let may_crash = applicable(bounds).find_map(|bound| match bound {
        Assumption::MayCrash(nodes) => Some(nodes),
        _ => None,
    });

    let mut all = Vec::new();
    let mut add = |kind: &str, text: String| all.push((kind.to_string(), text));
    for bound in applicable(bounds) {
        let long = format!("{bound:#}");
        match bound {
            Assumption::Cluster { nodes, .. }
            | Assumption::Connections { nodes, .. }
            | Assumption::Tcp { nodes, .. } => {
                add("nodes", quantity(*nodes as u64, "node"));
                add("links", bound.describe_links().unwrap_or_default().to_string());
            }
            Assumption::Inputs { inputs: 0, .. } => add("inputs", long),
            Assumption::Inputs { inputs, .. } => add("inputs", quantity(*inputs as u64, "input")),
            Assumption::Timer { name, bound, turns } => {
                let timers = format!("`{name}` timeouts");
                let text = match bound {
                    TimerBound::Times(0) => format!("no {timers}"),
                    TimerBound::Times(max) => format!("{timers} ≤ {max}"),
                    _ if turns.len() == 1 => format!("one `{name}` timeout at {}", turns[0]),
                    _ if turns.is_empty() => long,
                    _ => format!("{timers} at {}", turns.join(", then ")),
                };
                add(&timers, text);
            }
            Assumption::Clocks { nodes, ticks, skew } => {
                add("ticks", quantity(*ticks, "clock tick"));
                if nodes.len() > 1 {
                    add("skew", format!("skew ≤ {skew}"));
                }
            }
            Assumption::Prefix { steps, .. } => {
                add("prefix", format!("after {}", quantity(*steps as u64, "scripted step")));
            }
            Assumption::Faults { budget, .. } => {
                let only_crashes = budget.drops == 0 && budget.duplicates == 0;
                let text = match may_crash {
                    None => long,
                    Some(nodes) if only_crashes => format!("{long} at {}", nodes.join("/")),
                    Some(nodes) => format!("{long} (crashes at {})", nodes.join("/")),
                };
                add("faults", text);
            }
            // The faults name these nodes.
            Assumption::MayCrash(_) => {}
            Assumption::SampledInputs { .. } => add("inputs", long),
            Assumption::Clients(_) | Assumption::RandomInputs { .. } => add("clients", long),
            _ => add(&long, long.clone()),
        }
    }
    all
}
