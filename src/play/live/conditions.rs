//! What affects a running cluster without being a step: partitions, pauses and automatic clients.

use crate::protocol::{NodeId, Span};
use crate::simulate::Fault;
use crate::system::untyped::AnyScenario;

#[derive(Clone, PartialEq, Default)]
pub(super) struct Conditions {
    /// The faults in effect, apart from crashes.
    pub(super) faults: Vec<Fault>,
    /// Whether clients send requests by themselves.
    pub(super) has_clients: bool,
}

/// The conditions from a position on.
#[derive(Clone)]
pub(super) struct Change {
    pub(super) after: usize,
    pub(super) time: Span,
    pub(super) text: String,
    pub(super) conditions: Conditions,
}

impl Conditions {
    /// Returns the nodes that a split has cut off from the others.
    pub(super) fn side(&self) -> Vec<NodeId> {
        self.faults.iter().find(|fault| is_split(fault)).map_or(Vec::new(), Fault::nodes)
    }

    pub(super) fn is_paused(&self, node: NodeId) -> bool {
        self.faults.contains(&Fault::Pause(node))
    }

    /// Replaces the split by one that cuts off `side`.
    pub(super) fn with_side(&self, side: Vec<NodeId>) -> Conditions {
        let rest = self.without(is_split);
        if side.is_empty() { rest } else { rest.with(Fault::Split(side)) }
    }

    pub(super) fn with(&self, fault: Fault) -> Conditions {
        Conditions { faults: [&self.faults[..], &[fault]].concat(), ..*self }
    }

    pub(super) fn without(&self, ends: impl Fn(&Fault) -> bool) -> Conditions {
        Conditions { faults: self.faults.iter().filter(|it| !ends(it)).cloned().collect(), ..*self }
    }

    /// Ends the faults of a plan that the page has no control for.
    pub(super) fn keep_lasting_faults(&mut self) {
        self.faults.retain(|fault| fault.is_partition() || matches!(fault, Fault::Pause(_)));
    }
}

fn is_split(fault: &Fault) -> bool {
    matches!(fault, Fault::Isolate(_) | Fault::Split(_))
}

pub(super) fn describe(scenario: &AnyScenario, fault: &Fault) -> String {
    if !is_split(fault) {
        return scenario.with_node_names(&fault.to_string());
    }
    let [inside, outside] = [true, false].map(|is_inside| {
        let side = scenario.node_ids().filter(|node| fault.nodes().contains(node) == is_inside);
        Vec::from_iter(side.map(|node| scenario.node_name(node))).join(", ")
    });
    // The stage has the nodes that are cut off on its right.
    format!("split: {outside} | {inside}")
}

impl Change {
    pub(super) fn new(
        scenario: &AnyScenario,
        after: usize,
        time: Span,
        before: &Conditions,
        conditions: Conditions,
    ) -> Change {
        let begun = conditions.without(|fault| before.faults.contains(fault));
        let mut parts = Vec::new();
        for fault in &before.without(|fault| conditions.faults.contains(fault)).faults {
            parts.push(match fault {
                Fault::Pause(node) => format!("{} resumes", scenario.node_name(*node)),
                _ if is_split(fault) && !begun.side().is_empty() => continue,
                _ if is_split(fault) && conditions.side().is_empty() => "the split heals".into(),
                _ => format!("ended: {}", describe(scenario, fault)),
            });
        }
        parts.extend(begun.faults.iter().map(|fault| describe(scenario, fault)));
        match (before.has_clients, conditions.has_clients) {
            (false, true) => parts.push("clients send requests by themselves".to_string()),
            (true, false) => parts.push("clients stop".to_string()),
            _ => {}
        }
        Change { after, time, text: parts.join("; "), conditions }
    }
}
