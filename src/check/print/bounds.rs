//! The bounds of a check, in full and in a few words.

use crate::protocol::Links;
use crate::scenario::bounds::Assumption;
use crate::scenario::{Faults, TimerBound};
use crate::util::words::quantity;

/// A bound in a few words.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct BriefBound {
    /// What is limited.
    pub kind: String,
    /// The description of the limit.
    pub text: String,
    /// Whether it goes without saying, unless another check differs.
    pub(super) is_default: bool,
}

/// Describes each bound that applies.
pub fn describe_bounds(bounds: &[Assumption]) -> Vec<String> {
    applicable(bounds).map(|bound| format!("{bound:#}")).collect()
}

/// Abbreviates each bound that applies.
pub fn abbreviate_bounds(bounds: &[Assumption]) -> Vec<BriefBound> {
    let may_crash = applicable(bounds).find_map(|bound| match bound {
        Assumption::MayCrash(nodes) => Some(&nodes[..]),
        _ => None,
    });
    let brief = |kind: &str, text| BriefBound { kind: kind.to_string(), text, is_default: false };

    let mut all = Vec::new();
    for bound in applicable(bounds) {
        let long = format!("{bound:#}");
        match bound {
            Assumption::Cluster { nodes, links: Links::Unordered, .. } => {
                all.push(brief("nodes", quantity(*nodes as u64, "node")));
                let links = brief("links", "unordered links".to_string());
                all.push(BriefBound { is_default: true, ..links });
            }
            Assumption::Cluster { nodes, .. }
            | Assumption::Connections { nodes }
            | Assumption::Tcp { nodes } => {
                all.push(brief("nodes", quantity(*nodes as u64, "node")));
                all.push(brief("links", bound.describe_links().unwrap_or_default().to_string()));
            }
            Assumption::Inputs { inputs: 0, .. } | Assumption::SampledInputs { .. } => {
                all.push(brief("inputs", long));
            }
            Assumption::Inputs { inputs, .. } => {
                all.push(brief("inputs", quantity(*inputs as u64, "input")));
            }
            Assumption::Timer { name, bound, turns } => {
                let text = abbreviate_timer(name, bound, turns).unwrap_or(long);
                all.push(brief(&format!("`{name}` timeouts"), text));
            }
            Assumption::Clocks { nodes, ticks, skew } => {
                all.push(brief("ticks", quantity(*ticks, "clock tick")));
                if nodes.len() > 1 {
                    all.push(brief("skew", format!("skew ≤ {skew}")));
                }
            }
            Assumption::Prefix { steps, .. } => {
                let steps = quantity(*steps as u64, "scripted step");
                all.push(brief("prefix", format!("after {steps}")));
            }
            Assumption::Faults { budget, .. } => {
                all.push(brief("faults", abbreviate_faults(long, *budget, may_crash)));
            }
            // The faults name these nodes.
            Assumption::MayCrash(_) => {}
            Assumption::Clients(_) | Assumption::RandomInputs { .. } => {
                all.push(brief("clients", long));
            }
            _ => all.push(brief(&long, long.clone())),
        }
    }
    all
}

fn abbreviate_timer(name: &str, bound: &TimerBound, turns: &[String]) -> Option<String> {
    // A name such as `repeats` does not say that it stands for timers.
    let noun = if name.contains("time") { "" } else { " timeouts" };
    Some(match (bound, turns) {
        (TimerBound::Times(0), _) => format!("no `{name}`{noun}"),
        (TimerBound::Times(max), _) => format!("`{name}`{noun} ≤ {max}"),
        (_, []) => return None,
        (_, [node]) if noun.is_empty() => format!("`{name}` once, at {node}"),
        (_, [node]) => format!("one `{name}` timeout at {node}"),
        (_, _) => format!("`{name}`{noun} at {}", turns.join(", then ")),
    })
}

/// Adds to the `text` of a fault budget which nodes may crash, or that none does.
fn abbreviate_faults(text: String, budget: Faults, may_crash: Option<&[String]>) -> String {
    let has_only_crashes = budget.drops == 0 && budget.duplicates == 0;
    match may_crash {
        None if budget.crashes == 0 && !has_only_crashes => format!("{text}, no crashes"),
        None => text,
        Some(nodes) if has_only_crashes => format!("{text} at {}", nodes.join("/")),
        Some(nodes) => format!("{text} (crashes at {})", nodes.join("/")),
    }
}

/// Leaves out which nodes may crash, if none does.
fn applicable(bounds: &[Assumption]) -> impl Iterator<Item = &Assumption> {
    let never_crashes = bounds
        .iter()
        .any(|bound| matches!(bound, Assumption::Faults { budget, .. } if budget.crashes == 0));
    bounds.iter().filter(move |bound| !(never_crashes && matches!(bound, Assumption::MayCrash(_))))
}
