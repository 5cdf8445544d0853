//! Builders for hand-written plans and compound faults.

use crate::protocol::{NodeId, Span, Units};
use crate::simulate::plan::latency::Latency;
use crate::simulate::plan::rules::PlanRules;
use crate::simulate::plan::workload::Workload;
use crate::simulate::plan::{Fault, Plan, TimedFault};
use crate::util::lists::SharedSort;

impl Fault {
    /// Returns a partition that cuts off a largest minority of `nodes` nodes, starting at `first`
    /// and wrapping around.
    pub fn minority(nodes: u8, first: NodeId) -> Fault {
        let side = |next: u8| {
            NodeId(((u16::from(first.0) + u16::from(next)) % u16::from(nodes.max(1))) as u8)
        };
        Fault::Split((0..nodes.saturating_sub(1) / 2).map(side).collect())
    }

    /// Returns a partition in which the nodes form a ring, and each reaches just enough neighbours
    /// to see a majority. No two see the same one. With fewer than 4 nodes, no link is cut.
    pub fn ring_of_majorities(circle: Vec<NodeId>) -> Fault {
        let reach = (circle.len() / 2).div_ceil(2) as u8;
        Fault::Circle { nodes: circle, reach }
    }
}

impl Plan {
    /// Returns a plan without faults. Messages take a millisecond, and three clients send a request
    /// every 200 milliseconds on average and never give up.
    pub fn fault_free(fault_phase: Span) -> Plan {
        Plan {
            stormy: fault_phase,
            latency: Latency::Constant(1.ms()),
            loss: 0,
            duplication: 0,
            network: None,
            workload: Workload::default(),
            clocks: Vec::new(),
            faults: Vec::new(),
            rules: PlanRules::default(),
        }
    }

    /// Adds faults, keeping them sorted by start time.
    pub fn with(mut self, faults: impl IntoIterator<Item = TimedFault>) -> Plan {
        self.faults.extend(faults);
        self.faults.shared_sort_by_key(|timed| timed.at);
        self
    }

    /// Adds a fault that begins at `at` and lasts for `duration`.
    pub fn fault(self, at: Span, duration: Span, fault: Fault) -> Plan {
        self.with([TimedFault { at, lasts: duration, fault }])
    }

    /// Returns the plan restricted to the first `nodes` nodes.
    pub(crate) fn restricted_to(&self, nodes: usize) -> Plan {
        let exist = |named: &[NodeId]| named.iter().all(|node| node.index() < nodes);
        let mut plan = self.clone();
        plan.faults.retain(|timed| exist(&timed.fault.nodes()));
        plan.clocks.retain(|clock| exist(&[clock.node]));
        plan.network = plan.network.filter(|network| exist(&network.named_nodes()));
        plan
    }

    /// Returns the plan with all faults moved earlier by `by`, but not before time zero.
    pub(crate) fn earlier(&self, by: Span) -> Plan {
        let mut plan = self.clone();
        for timed in &mut plan.faults {
            timed.at = timed.at.saturating_sub(by);
        }
        plan
    }

    /// Returns the plan without a period of time. Faults in it vanish or get shorter, and later
    /// ones move earlier.
    pub(crate) fn without_period(&self, from: Span, to: Span) -> Plan {
        let moved =
            |time: Span| time.as_micros() - (time.clamp(from, to).as_micros() - from.as_micros());
        let mut plan = Plan { stormy: Span::micros(moved(self.stormy)), ..self.clone() };
        plan.faults.retain_mut(|timed| {
            let is_outside = !(from..to).contains(&timed.at);
            if !timed.is_permanent() {
                timed.lasts = Span::micros(moved(timed.at + timed.lasts) - moved(timed.at));
            }
            timed.at = Span::micros(moved(timed.at));
            timed.at < plan.stormy && (is_outside || timed.lasts > Span::ZERO)
        });
        plan
    }

    /// Adds a flapping partition: starting at `at`, it lasts for `down` and heals for `up`, `times`
    /// times.
    pub fn flapping(self, at: Span, partition: Fault, [down, up]: [Span; 2], times: u32) -> Plan {
        let first = TimedFault { at, lasts: down, fault: partition };
        self.with(first.again(times, down + up))
    }

    /// Adds a crash loop: starting at `at`, the node is down for `down` and up for `up`, `times`
    /// times.
    pub fn crash_loop(self, at: Span, node: NodeId, [down, up]: [Span; 2], times: u32) -> Plan {
        let first = TimedFault { at, lasts: down, fault: Fault::Crash(node) };
        self.with(first.again(times, down + up))
    }

    /// Adds a simultaneous crash of `nodes`, which restart together after `down`.
    pub fn crash_of_all(self, at: Span, nodes: &[NodeId], down: Span) -> Plan {
        let crash = |node: &NodeId| TimedFault { at, lasts: down, fault: Fault::Crash(*node) };
        self.with(nodes.iter().map(crash))
    }

    /// Adds a rolling restart: the nodes crash in turn at intervals of `every`, each for `down`.
    pub fn rolling_restart(self, at: Span, nodes: &[NodeId], down: Span, every: Span) -> Plan {
        let crash = |(index, node): (u64, &NodeId)| TimedFault {
            at: at + every * index,
            lasts: down,
            fault: Fault::Crash(*node),
        };
        self.with((0..).zip(nodes).map(crash))
    }

    /// Adds a permanent clock step of `by` microseconds.
    pub fn clock_step(self, at: Span, node: NodeId, by: i64) -> Plan {
        self.fault(at, Span::ZERO, Fault::Smear { node, by })
    }
}

impl TimedFault {
    /// Returns `times` copies of the fault, starting at intervals of `every`.
    pub fn again(self, times: u32, every: Span) -> Vec<TimedFault> {
        let later =
            |index: u32| TimedFault { at: self.at + every * u64::from(index), ..self.clone() };
        (0..times).map(later).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timeline(plan: &Plan) -> Vec<(u64, u64, String)> {
        let line = |timed: &TimedFault| {
            let millis = |span: Span| span.as_micros() / 1_000;
            (millis(timed.at), millis(timed.lasts), timed.fault.to_string())
        };
        plan.faults.iter().map(line).collect()
    }

    #[test]
    fn compound_faults_expand_in_start_order() {
        let [a, b] = [NodeId(0), NodeId(1)];
        let base = || Plan::fault_free(9.s());
        let paused = base().fault(2.s(), 1.s(), Fault::Pause(a));
        for plan in [
            base().flapping(1.s(), Fault::Isolate(a), [100.ms(), 200.ms()], 2),
            base().crash_loop(1.s(), b, [100.ms(), 50.ms()], 2),
            base().crash_of_all(1.s(), &[a, b], 100.ms()),
            paused.rolling_restart(1.s(), &[b, a], 100.ms(), 3.s()),
            base().clock_step(1.s(), a, -5_000),
        ] {
            test_support::golden::pin(&format!("{:?}", timeline(&plan)));
        }
    }

    #[test]
    fn removing_a_period_shortens_and_moves_faults() {
        let plan = |length: u64, faults: &[(u64, u64)]| {
            let add = |plan: Plan, &(at, lasts): &(u64, u64)| {
                plan.fault(at.s(), lasts.s(), Fault::Pause(NodeId(0)))
            };
            faults.iter().fold(Plan::fault_free(length.s()), add)
        };
        let whole = plan(10, &[(0, 1), (1, 7), (3, 1), (4, 3), (8, 1)]);
        assert_eq!(whole.without_period(2.s(), 6.s()), plan(6, &[(0, 1), (1, 3), (2, 1), (4, 1)]));
    }

    #[test]
    fn a_minority_is_maximal() {
        let side = |nodes, first| match Fault::minority(nodes, NodeId(first)) {
            Fault::Split(side) => side.iter().map(|node| node.0).collect::<Vec<u8>>(),
            other => unreachable!("{other}"),
        };
        assert_eq!(side(3, 2), [2]);
        assert_eq!(side(4, 0), [0]);
        assert_eq!(side(5, 4), [4, 0]);
        assert_eq!([side(1, 0), side(2, 1)], [[0; 0]; 2]);
    }

    #[test]
    fn each_ring_node_sees_a_distinct_majority() {
        for nodes in 3..12_u8 {
            let all = || (0..nodes).map(NodeId);
            let fault = Fault::ring_of_majorities(all().collect());
            let seen = |node: NodeId| -> Vec<NodeId> {
                all().filter(|other| !fault.cuts(node, *other)).collect()
            };
            for node in all() {
                let majority = usize::from(nodes / 2) + 1;
                let sees = seen(node).len();
                assert!((majority..=majority + 1).contains(&sees), "{nodes}: {sees}");
                assert!(nodes < 4 || sees < usize::from(nodes), "{nodes}: someone is out of reach");
                let same = all().filter(|other| seen(*other) == seen(node)).count();
                assert!(nodes < 4 || same == 1, "{nodes}: {node} sees what another does");
            }
        }
    }
}
