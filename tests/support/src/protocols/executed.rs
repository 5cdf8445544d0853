//! Runs of beacons under a given plan.

use splitbrain::engine::{Shared, replay_all};
use splitbrain::settings::Clocks;
use splitbrain::simulate::{Fault, Outcome, Plan, TimedFault, record};
use splitbrain::{Act, Goal, Node, NodeId, Observed, Scenario, Step, Units};

use super::beacon::{Beacon, Memory, beacons, fault_free};

/// The result of a run: its outcome, its steps, and the nodes after replaying them on `World`.
pub struct Executed {
    pub outcome: Outcome,
    pub steps: Vec<Step<Beacon>>,
    nodes: Vec<Shared<Node<Beacon>>>,
}

impl Executed {
    pub fn memory(&self, node: NodeId) -> &Memory {
        &self.nodes[node.index()].state
    }

    /// Returns the numbers that `node` received from `from`, in order.
    pub fn received(&self, node: NodeId, from: NodeId) -> Vec<u32> {
        let received = self.memory(node).heard.iter();
        received.filter(|(source, _)| *source == from).map(|(_, number)| *number).collect()
    }

    /// Returns the ranges of numbers that `from` sent and `to` never received.
    pub fn missing(&self, from: NodeId, to: NodeId) -> Vec<(u32, u32)> {
        let received = self.received(to, from);
        let mut gaps: Vec<(u32, u32)> = Vec::new();
        for number in (1..=self.memory(from).beats).filter(|number| !received.contains(number)) {
            match gaps.last_mut() {
                Some((_, last)) if *last + 1 == number => *last = number,
                Some(_) | None => gaps.push((number, number)),
            }
        }
        gaps
    }

    /// Returns, in order of arrival, how many beats the receiver counted between the sending and
    /// the arrival of each number. If all nodes beat together, this is the latency.
    pub fn beats_late(&self, from: NodeId, to: NodeId) -> Vec<(u32, u32)> {
        let mut beats = 0;
        let mut late = Vec::new();
        for step in self.steps.iter().filter(|step| step.node == to) {
            match &step.act {
                Act::Timeout(_) => beats += 1,
                Act::Deliver { from: source, message } if *source == from => {
                    late.push((*message, beats - message));
                }
                _ => {}
            }
        }
        late
    }
}

/// Simulates a run and replays it on `World`, which must accept every step.
pub fn executed(scenario: &Scenario<Beacon>, plan: &Plan, seed: u64) -> Executed {
    let (outcome, steps) = record(scenario, plan, (seed, 0), None);
    let state = replay_all(scenario, &steps).expect("every recorded step happens on World");
    Executed { outcome, steps, nodes: state.world.nodes }
}

pub fn with_faults(faults: &[(u64, u64, Fault)]) -> Plan {
    let timed = |(at, lasts, fault): &(u64, u64, Fault)| TimedFault {
        at: at.ms(),
        lasts: lasts.ms(),
        fault: fault.clone(),
    };
    Plan { faults: faults.iter().map(timed).collect(), ..fault_free() }
}

pub fn with_clocks(skew: u64) -> Scenario<Beacon> {
    let mut scenario = beacons(2).clocks(Clocks {
        of: vec![NodeId(0), NodeId(1)],
        until: 0,
        apart: skew,
        tick: 1.ms(),
    });
    scenario.protocol.reads_clock = true;
    scenario
}

pub fn receives_goal() -> Goal<Beacon> {
    Goal::seen("hears-on", "A number is heard.", |_, observed| {
        matches!(observed, Observed::Event { .. })
    })
}
