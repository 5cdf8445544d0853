//! The bounds and assumptions of a scenario, as reports state them.

use crate::protocol::Protocol;
use crate::scenario::budget::Bound;
use crate::scenario::{Scenario, TimerRule};
use crate::words::pluralize;

impl<P: Protocol> Scenario<P> {
    /// Describes `bound` for a report.
    pub fn bound_in_words(&self, bound: Bound) -> String {
        match bound {
            Bound::Timer(rule) => self.timers[rule].in_words(),
            Bound::Crashes => format!("crashes ≤ {}", self.faults.crashes),
            Bound::Restarts => format!("restarts ≤ {}", self.faults.restarts),
            Bound::Wipes => format!("wiped disks ≤ {}", self.faults.wipes),
            Bound::Drops => format!("drops ≤ {}", self.faults.drops),
            Bound::Duplicates => format!("duplicates ≤ {}", self.faults.duplicates),
            Bound::Clocks => format!("clocks ≤ {}", self.clocks.until),
            Bound::Boundary => {
                self.boundary.as_ref().map_or("", |constraint| constraint.sentence).to_string()
            }
            Bound::Depth => format!("depth ≤ {}", self.depth.unwrap_or(u32::MAX)),
        }
    }

    /// Describes the bounds and assumptions of a simulation, one per line: the cluster, links,
    /// Byzantine nodes, timing assumptions, state constraint and number of clients.
    ///
    /// Budgets are omitted because they apply only to exploration. Duplication is reported with the
    /// faults.
    pub fn runs_in_words(&self) -> Vec<String> {
        let bounds = self.in_words().into_iter().enumerate();
        let is_constraint =
            |bound: &String| self.boundary.as_ref().is_some_and(|it| it.sentence == bound);
        let byzantine = self.describe_byzantine();
        let relevant = bounds.filter(|(index, bound)| {
            *index == 0
                || byzantine.contains(bound)
                || bound.starts_with("assuming")
                || is_constraint(bound)
        });
        let lines = relevant.map(|(_, bound)| bound.replace(", each message at most once", ""));
        let clients = || format!("up to {}", pluralize(self.storm.clients, "client"));
        lines.chain(self.storm.generates_requests().then(clients)).collect()
    }

    /// Describes the bounds and assumptions of an exploration, one per line.
    pub fn in_words(&self) -> Vec<String> {
        // A transition system has no nodes and no clients.
        let is_system = self.protocol.as_transitions().is_some();
        let mut lines = match is_system {
            true => vec!["a transition system".to_string()],
            false => vec![
                format!("{}; {}", pluralize(self.nodes, "node"), self.links.in_words()),
                self.describe_inputs(),
            ],
        };
        lines.extend(self.describe_byzantine());
        lines.extend(self.protocol.leaves_out());
        lines.extend(self.protocol.assumes().map(|assumed| format!("assuming {assumed}")));
        lines.extend(self.timers.iter().map(TimerRule::in_words));
        lines.extend(self.patience.iter().map(|rule| format!("assuming {}", rule.sentence)));
        lines.extend((!is_system).then(|| self.faults.to_string()));
        if self.lost_only_when_down {
            lines.push("assuming messages are lost only at nodes that are down".to_string());
        }
        if let Some(nodes) = &self.may_crash {
            let nodes: Vec<String> = nodes.iter().map(|&node| self.node_name(node)).collect();
            lines.push(format!("only {} may crash", nodes.join(", ")));
        }
        if !self.clocks.of.is_empty() {
            let nodes: Vec<String> =
                self.clocks.of.iter().map(|&node| self.node_name(node)).collect();
            let (nodes, apart) = (nodes.join(", "), self.clocks.apart);
            lines.push(format!(
                "clocks at {nodes}, up to {}, assumed at most {apart} apart",
                pluralize(self.clocks.until, "tick")
            ));
        }
        lines.extend(self.depth.map(|depth| format!("depth ≤ {depth}")));
        lines.extend(self.boundary.as_ref().map(|constraint| constraint.sentence.to_string()));
        lines.extend(
            self.prefix
                .as_ref()
                .map(|(name, steps)| format!("after {}: {name}", pluralize(steps.len(), "step"))),
        );
        lines.extend(
            self.waypoints.iter().map(|waypoint| format!("by way of: {}", waypoint.sentence)),
        );
        lines
    }

    fn describe_inputs(&self) -> String {
        let inputs: usize = self.lanes.iter().map(|script| script.inputs.len()).sum();
        match inputs {
            0 => "no inputs".to_string(),
            _ => format!(
                "{} with {} in all",
                pluralize(self.lanes.len(), "client"),
                pluralize(inputs, "input")
            ),
        }
    }
}
