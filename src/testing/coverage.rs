//! The coverage of a search, as a test prints it.

use crate::explore::coverage::{Category, Coverage, KindCount, Unreached};
use crate::protocol::Protocol;
use crate::system::untyped::AnyScenario;
use crate::util::columns;
use crate::util::words::pluralize;

/// Describes what happened, what never did, and what makes the state space large.
pub(super) fn describe_coverage(scenario: &AnyScenario, coverage: &Coverage) -> String {
    let mut text = "coverage, in distinct handler calls:".to_string();
    let width = coverage.kinds.iter().map(|kind| columns::width(&kind.name)).max().unwrap_or(0);
    for KindCount { sort, name, calls, idle, nodes, .. } in &coverage.kinds {
        let nodes = Vec::from_iter(nodes.iter().map(|node| scenario.node_name(*node))).join(", ");
        let name = columns::left_aligned(name, width);
        text += &format!("\n  {:7}  {name}  {calls:7} at {nodes}", noun(*sort));
        if *idle > 0 {
            text += &format!("; {idle} without an effect");
        }
    }
    for Unreached { sort, name, why } in &coverage.never {
        text += &format!("\n  never: {} {name} ({why})", noun(*sort));
    }
    for node in &coverage.nodes {
        text += &format!(
            "\n  {} has {}, and up to {} in flight to it",
            scenario.node_name(node.node),
            pluralize(node.locals.count, "local state"),
            pluralize(node.most_envelopes, "message"),
        );
    }
    let is_system = scenario.protocol.as_transitions().is_some();
    text.extend(coverage.growth_hint(true, is_system).map(|hint| format!("\n  {hint}")));
    text
}

fn noun(category: Category) -> &'static str {
    match category {
        Category::Message => "message",
        Category::Timer => "timer",
        Category::Input => "input",
        Category::Fault => "fault",
        Category::Event => "event",
        Category::Goal => "goal",
    }
}
