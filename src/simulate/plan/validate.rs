//! Validates a plan, on its own and against a scenario.

use std::fmt;

use crate::protocol::{NodeId, Protocol, Span};
use crate::scenario::{FaultKinds, Scenario};
use crate::simulate::plan::latency::Latency;
use crate::simulate::plan::{ClockError, Fault, Plan, TimedFault};
use crate::util::words::pluralize;

/// An error in a plan.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub struct PlanError {
    /// The line number, from 1, if the plan was parsed from text.
    pub line: Option<usize>,
    /// The error message.
    pub why: String,
}

impl fmt::Display for PlanError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "line {line} of the plan: {}", self.why),
            None => write!(f, "the plan: {}", self.why),
        }
    }
}

/// A part of a plan.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::simulate) enum PlanPart {
    Whole,
    Latency,
    Network,
    Workload,
    Clock(usize),
    Fault(usize),
}

impl Plan {
    /// Checks that the plan is valid for `scenario`.
    ///
    /// # Errors
    ///
    /// Returns an error if the plan is invalid in itself, or if it:
    ///
    /// - names an unknown node, or crashes one that may not crash;
    /// - has more clients than the scenario;
    /// - violates the scenario's assumptions about the network or clocks;
    /// - has a kind of fault that the scenario does not allow; or
    /// - leaves fewer nodes alive than the scenario requires.
    pub fn validate_for<P: Protocol>(&self, scenario: &Scenario<P>) -> Result<(), PlanError> {
        match self.error().or_else(|| self.conflict(scenario)) {
            Some((_, why)) => Err(PlanError { line: None, why }),
            None => Ok(()),
        }
    }

    /// Returns the first error that does not depend on a scenario.
    pub(in crate::simulate) fn error(&self) -> Option<(PlanPart, String)> {
        let shares = [self.loss, self.duplication].into_iter().find(|share| *share > 1_000_000);
        let share = shares.map(|share| {
            (PlanPart::Whole, format!("{share} in a million is too many; write at most 1000000"))
        });
        let too_long = (self.stormy > MAX_FAULT_PHASE).then(|| {
            let fault_phase = self.stormy;
            let max = MAX_FAULT_PHASE;
            (
                PlanPart::Whole,
                format!("a fault phase of {fault_phase} is too long; write at most {max}"),
            )
        });
        let share = share.or(too_long);
        let latency = || self.latency.error().map(|why| (PlanPart::Latency, why));
        let network = || Some((PlanPart::Network, self.network.as_ref()?.error()?));
        let workload = || self.workload.error().map(|why| (PlanPart::Workload, why));
        let fault = || {
            let mut faults = self.faults.iter().enumerate();
            faults.find_map(|(index, timed)| {
                let why = timed.fault.error().or_else(|| timed.has_no_effect(self.stormy))?;
                Some((PlanPart::Fault(index), why))
            })
        };
        let clock = || {
            let mut clocks = self.clocks.iter().enumerate();
            clocks.find_map(|(index, clock)| Some((PlanPart::Clock(index), clock.error()?)))
        };
        let network = || network().or_else(workload);
        share.or_else(latency).or_else(network).or_else(clock).or_else(fault)
    }

    /// Returns the first conflict with `scenario`.
    pub(in crate::simulate) fn conflict<P: Protocol>(
        &self,
        scenario: &Scenario<P>,
    ) -> Option<(PlanPart, String)> {
        let clients = self.workload.clients;
        let kinds = kinds_of(scenario);
        if let Some(max) = max_clients(scenario).filter(|max| clients > *max) {
            let why = format!(
                "the workload has {}, but the scenario allows {max}; use fewer",
                pluralize(clients, "client")
            );
            return Some((PlanPart::Workload, why));
        }
        if let Some(why) = self.workload.conflict(scenario) {
            return Some((PlanPart::Workload, why));
        }
        if scenario.has_connections() && self.has_duplication() {
            let why = "a connection duplicates no messages; leave out the duplication";
            return Some((PlanPart::Whole, why.to_string()));
        }
        if let Some(network) = &self.network {
            let unknown =
                network.named_nodes().into_iter().find_map(|node| unknown_node(scenario, node));
            let why = unknown.or_else(|| network.misplaced_special_link(scenario.nodes));
            let why = why.or_else(|| forbidden_loss(scenario, network.loses()));
            let why = why.or_else(|| not_simulated(network.loses() && !kinds.loss, "message loss"));
            let why = why.or_else(|| {
                not_simulated(network.duplicates() && !kinds.duplication, "duplication")
            });
            if let Some(why) = why {
                return Some((PlanPart::Network, why));
            }
        }
        let why = forbidden_loss(scenario, self.loss > 0)
            .or_else(|| not_simulated(self.loss > 0 && !kinds.loss, "message loss"))
            .or_else(|| not_simulated(self.duplication > 0 && !kinds.duplication, "duplication"));
        if let Some(why) = why {
            return Some((PlanPart::Whole, why));
        }
        for (index, clock) in self.clocks.iter().enumerate() {
            let why = unknown_node(scenario, clock.node)
                .or_else(|| missing_clock(scenario, clock.node))
                .or_else(|| not_simulated(!kinds.clocks, "clock faults"));
            if let Some(why) = why {
                return Some((PlanPart::Clock(index), why));
            }
        }
        for (index, timed) in self.faults.iter().enumerate() {
            let never_heals = timed.is_permanent() && timed.fault.is_partition();
            let is_refused = never_heals && scenario.profile().servers.is_some();
            let refusal = || is_refused.then(|| "a partition of programs must heal".to_string());
            if let Some(why) = timed.fault.conflict(scenario).or_else(refusal) {
                return Some((PlanPart::Fault(index), format!("{}: {why}", timed.fault)));
            }
        }
        let too_many = self.first_excess_fault(scenario.simulation.keeps, scenario.nodes as u8);
        too_many.map(|(index, why)| (PlanPart::Fault(index), why))
    }
}

/// The longest fault phase: 1,000 days.
pub(in crate::simulate) const MAX_FAULT_PHASE: Span = Span::seconds(1_000 * 24 * 3_600);

/// The maximum drift in parts per million. Much more would stop a slow clock.
const MAX_DRIFT: u64 = 900_000;

impl ClockError {
    fn error(&self) -> Option<String> {
        let drift = self.drift;
        let drifts = (drift.unsigned_abs() > MAX_DRIFT)
            .then(|| format!("a drift of {drift} is too much; write at most {MAX_DRIFT}"));
        drifts.or_else(|| offset_error(self.offset))
    }
}

/// Returns an error if a clock offset of `by` microseconds is too large.
fn offset_error(by: i64) -> Option<String> {
    let offset = Span::micros(by.unsigned_abs());
    (offset > Latency::MOST)
        .then(|| format!("{offset} is too far; write at most {}", Latency::MOST))
}

impl TimedFault {
    /// Returns an error if the fault would have no effect.
    fn has_no_effect(&self, fault_phase: Span) -> Option<String> {
        let TimedFault { at, lasts: duration, fault } = self;
        let is_instant = *duration == Span::ZERO && !matches!(fault, Fault::Smear { .. });
        if *at >= fault_phase {
            return Some(format!(
                "{fault}, from {at} on, but the fault phase is over at {fault_phase}; begin earlier, \
                 or make the fault phase longer"
            ));
        }
        if *duration == TimedFault::FOREVER && !self.is_permanent() {
            return Some(format!(
                "{fault}, forever, but only a crash or a partition can outlast the fault phase"
            ));
        }
        is_instant.then(|| format!("{fault}, for no time at all; say how long it lasts"))
    }
}

impl Fault {
    fn error(&self) -> Option<String> {
        match self.widened().as_ref().unwrap_or(self) {
            Fault::OneWay { from, to } | Fault::SlowLink { from, to, .. } if from == to => {
                Some(format!("there is no link from {from} to itself; name two nodes"))
            }
            Fault::SlowNode { times: 0, .. } | Fault::SlowLink { times: 0, .. } => {
                Some("messages cannot take 0 times as long; write 2 or more".to_string())
            }
            Fault::Jump { by, .. } | Fault::Smear { by, .. } => offset_error(*by),
            _ => None,
        }
    }

    fn conflict<P: Protocol>(&self, scenario: &Scenario<P>) -> Option<String> {
        if let Some(widened) = self.widened() {
            return match scenario.profile().servers {
                Some(_) => widened.conflict(scenario),
                None => Some("only unmodified programs have holds and stalls".to_string()),
            };
        }
        let nodes = self.nodes();
        if let Some(why) = nodes.iter().find_map(|node| unknown_node(scenario, *node)) {
            return Some(why);
        }
        let kinds = kinds_of(scenario);
        let why = match self {
            Fault::Crash(node) | Fault::Wipe(node) | Fault::PowerCut(node)
                if !scenario.can_crash(*node) =>
            {
                let eligible = scenario.node_ids().filter(|node| scenario.can_crash(*node));
                let eligible: Vec<String> = eligible.map(|node| node.to_string()).collect();
                let eligible =
                    if eligible.is_empty() { "none may".to_string() } else { eligible.join(", ") };
                Some(format!("the scenario does not let {node} crash; choose one of: {eligible}"))
            }
            Fault::Jump { node, .. } | Fault::Stuck(node) | Fault::Smear { node, .. } => {
                missing_clock(scenario, *node)
            }
            _ => forbidden_loss(scenario, self.is_partition()),
        };
        why.or_else(|| match self {
            Fault::Crash(_) => not_simulated(!kinds.crashes, "crashes"),
            Fault::PowerCut(_) => not_simulated(!kinds.power, "power failures"),
            Fault::Wipe(_) => not_simulated(!kinds.wipes, "disk wipes"),
            Fault::Jump { .. } | Fault::Stuck(_) | Fault::Smear { .. } => {
                not_simulated(!kinds.clocks && !kinds.corrections, "clock faults")
            }
            Fault::Pause(_) => not_simulated(!kinds.pauses, "pauses"),
            Fault::SlowNode { .. } | Fault::SlowLink { .. } => {
                not_simulated(!kinds.slow && !kinds.pauses, "slow nodes or links")
            }
            partition => not_simulated(
                partition.is_partition() && !kinds.partitions && !kinds.patterns,
                "partitions",
            ),
        })
    }
}

/// Returns the scenario's maximum number of clients, if it has one.
pub(in crate::simulate) fn max_clients<P: Protocol>(scenario: &Scenario<P>) -> Option<u8> {
    scenario.generates_requests().then(|| scenario.simulated_clients())
}

/// Returns the kinds of fault that a plan may have: those that the scenario names or samples.
fn kinds_of<P: Protocol>(scenario: &Scenario<P>) -> FaultKinds {
    let named = scenario.simulation.kinds.unwrap_or(FaultKinds::ALL);
    let sampled = scenario.simulated_faults();
    FaultKinds { wipes: named.wipes || sampled.wipes, power: named.power || sampled.power, ..named }
}

fn unknown_node<P: Protocol>(scenario: &Scenario<P>, node: NodeId) -> Option<String> {
    let last = scenario.nodes - 1;
    (node.index() > last)
        .then(|| format!("there is no node {node}: the scenario's nodes are n0 to n{last}"))
}

fn missing_clock<P: Protocol>(scenario: &Scenario<P>, node: NodeId) -> Option<String> {
    let names: Vec<String> = scenario.clocks.of.iter().map(NodeId::to_string).collect();
    let hint = if names.is_empty() {
        "no node has one; leave it out".to_string()
    } else {
        format!("choose one of: {}", names.join(", "))
    };
    (!scenario.clocks.of.contains(&node)).then(|| format!("{node} has no clock; {hint}"))
}

/// Rejects a fault that the scenario never simulates, since its invariants may depend on that.
fn not_simulated(is_disallowed: bool, faults: &str) -> Option<String> {
    is_disallowed.then(|| {
        format!(
            "the scenario does not simulate {faults}, and its invariants may depend on that; \
             leave it out"
        )
    })
}

fn forbidden_loss<P: Protocol>(scenario: &Scenario<P>, loses: bool) -> Option<String> {
    (loses && scenario.lost_only_when_down).then(|| {
        "the scenario assumes that messages are lost only at nodes that are down; leave out loss \
         and partitions"
            .to_string()
    })
}
