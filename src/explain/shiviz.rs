//! Exports a trace as a log with vector clocks for ShiViz, a viewer of space-time diagrams.

use serde_json::{Map, json};

use crate::explain::rendered::{Ending, RenderedStep, RenderedTrace, StepKind};

/// The regular expression with which ShiViz parses a log: one line for the event, and one for its
/// host and vector clock. It is the first line of every exported log.
pub const SHIVIZ: &str = r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})";

/// The host at which messages are dropped and duplicated.
const NETWORK: &str = "(network)";

/// One event count per node, followed by that of the network.
type VectorClock = Vec<usize>;

impl RenderedTrace {
    /// Returns the steps as a log with vector clocks, from which
    /// [ShiViz](https://bestchai.bitbucket.io/shiviz/) draws the happens-before relation.
    ///
    /// Every node begins with a `start` event. Drops and duplications happen at a separate host.
    #[inline]
    pub fn to_shiviz(&self) -> String {
        let names =
            if self.has_nodes() { &self.nodes[..] } else { std::slice::from_ref(&self.model) };
        let hosts = hosts(names);
        let mut log = format!("{SHIVIZ}\n\n");
        let mut write = |event: &str, host: usize, clock: &VectorClock| {
            let known = hosts.iter().zip(clock).filter(|(_, count)| **count > 0);
            let known: Map<_, _> =
                known.map(|(name, count)| (name.clone(), json!(count))).collect();
            log.push_str(&format!("{}\n{} {}\n", one_line(event), hosts[host], json!(known)));
        };
        let mut clocks = vec![vec![0; hosts.len()]; hosts.len()];
        for (node, clock) in clocks.iter_mut().enumerate().take(self.nodes.len()) {
            clock[node] = 1;
            write("start", node, clock);
        }
        let initial = clocks.clone();
        let mut history: Vec<VectorClock> = Vec::with_capacity(self.steps.len());
        for rendered in &self.steps {
            let is_fault = matches!(rendered.kind, StepKind::Drop | StepKind::Duplicate);
            let host = if is_fault { self.nodes.len() } else { rendered.node };
            clocks[host][host] += 1;
            let sent = match (rendered.sent_at, rendered.from) {
                (Some(0), Some(from)) => initial.get(from),
                (Some(0) | None, _) => None,
                (Some(step), _) => history.get(step - 1),
            };
            for (count, known) in clocks[host].iter_mut().zip(sent.into_iter().flatten()) {
                *count = (*count).max(*known);
            }
            write(&self.event(rendered), host, &clocks[host]);
            history.push(clocks[host].clone());
        }
        log
    }

    /// Describes a step, its effects, and the violation that it causes, if any.
    fn event(&self, rendered: &RenderedStep) -> String {
        let text = self.describe_step(rendered);
        match &self.ending {
            Ending::Breaks { step, invariant, reason, .. } if *step == rendered.number => {
                format!("{text} ✗ {invariant}: {reason}")
            }
            _ => text,
        }
    }
}

/// Returns a unique host name for each node, followed by that of the network. ShiViz ends a name at
/// its first space and ignores case.
#[inline]
fn hosts(names: &[String]) -> Vec<String> {
    let mut hosts = vec![NETWORK.to_string()];
    for (node, name) in names.iter().enumerate() {
        let name = name.replace(char::is_whitespace, "_");
        let is_free = |host: &String| {
            let same = |other: &String| other.to_lowercase() == host.to_lowercase();
            !host.is_empty() && !hosts.iter().any(same)
        };
        let numbered = (node..).map(|number| format!("{name}_n{number}"));
        let host = std::iter::once(name.clone()).chain(numbered).find(is_free);
        hosts.push(host.expect("there are more numbers than hosts"));
    }
    hosts.rotate_left(1);
    hosts
}

fn one_line(text: &str) -> String {
    text.replace(['\n', '\r'], " ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::render;
    use crate::explain::toy::{scenario, two_leaders};

    #[test]
    fn vector_clocks_follow_happens_before() {
        let named = scenario(3).names(&["ann", "bob b", "cid"]);
        let log = render(&named, &two_leaders(), None).to_shiviz();
        let lines: Vec<&str> = log.lines().collect();
        assert_eq!(lines[..2], [SHIVIZ, ""]);
        for (at, expected) in [
            (0, ["start", r#"ann {"ann":1}"#]),
            (3, ["timeout Election", r#"ann {"ann":2}"#]),
            (4, ["deliver Ping from cid", r#"ann {"ann":3,"cid":1}"#]),
            (
                5,
                [
                    "duplicate RequestVote { term: 1 } from ann",
                    r#"(network) {"(network)":1,"ann":2}"#,
                ],
            ),
            (6, ["deliver RequestVote { term: 1 } from ann", r#"bob_b {"ann":2,"bob_b":2}"#]),
        ] {
            let text = &lines[2 + 2 * at..4 + 2 * at];
            assert!(text[0].starts_with(expected[0]) && text[1] == expected[1], "{at}: {text:?}");
        }
        assert_eq!(lines.len(), 2 + 2 * (3 + two_leaders().len()));
    }

    #[test]
    fn host_names_are_unique() {
        for (names, expected) in [
            (["ann", "bob", "cid"], ["ann", "bob", "cid"]),
            (["node a", "node_a", "Node\ta"], ["node_a", "node_a_n1", "Node_a_n2"]),
            (["a", "a_n2", "A"], ["a", "a_n2", "A_n3"]),
            (["", "(Network)", ""], ["_n0", "(Network)_n1", "_n2"]),
        ] {
            assert_eq!(hosts(&names.map(str::to_string)), [&expected[..], &[NETWORK]].concat());
        }
    }
}
