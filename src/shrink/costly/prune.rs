//! Removes groups of related steps. A group that is needed is halved, and the largest group is
//! always tried next, so the first attempts gain the most.

use std::collections::{BTreeMap, BTreeSet};

use crate::protocol::NodeId;
use crate::shrink::costly::baseline::{Baseline, Edit, Record, StepId};
use crate::shrink::{TraceShrinker, steps};
use crate::system::untyped::{AnyAct, Value};

/// The groups that a step can belong to.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    All,
    Node(NodeId),
    /// The messages from one node to another. Removing the first of a connection removes it all.
    Link(NodeId, NodeId),
    /// The timeouts of a timer at all nodes. One such group has all ACKs and retransmissions.
    Timer(Value),
    /// The timeouts of a timer at one node that have output, such as requests and heartbeats.
    Activity(NodeId, Value),
    SilentTimeouts(Value),
    SilentDeliveries,
    LossAndDuplication,
    Crashes,
    Inputs,
}

/// Groups of steps to edit. Each is halved at most `depth` times.
struct Pass {
    edit: Edit,
    depth: u32,
    groups: fn(&Record) -> Vec<Group>,
}

const PASSES: [Pass; 5] = [
    // Stalls go first, because any step, even an ACK, may be the one that ends a stall.
    Pass { edit: Edit::Simplify, depth: 5, groups: postponed },
    Pass { edit: Edit::Remove, depth: 1, groups: network_faults },
    Pass { edit: Edit::Remove, depth: 1, groups: classes },
    Pass { edit: Edit::Remove, depth: u32::MAX, groups: exchanges },
    Pass { edit: Edit::Remove, depth: u32::MAX, groups: chunks },
];

fn postponed(record: &Record) -> Vec<Group> {
    Vec::from_iter(record.essential_choices.map(|_| Group::All))
}

fn network_faults(record: &Record) -> Vec<Group> {
    let is_fault = matches!(record.step.act, AnyAct::Drop { .. } | AnyAct::Duplicate { .. });
    Vec::from_iter(is_fault.then_some(Group::LossAndDuplication))
}

fn classes(record: &Record) -> Vec<Group> {
    let node = Group::Node(record.step.node);
    match &record.step.act {
        AnyAct::Timeout(timer) => vec![node, Group::Timer(timer.clone())],
        _ => vec![node],
    }
}

fn exchanges(record: &Record) -> Vec<Group> {
    let node = record.step.node;
    match &record.step.act {
        AnyAct::Timeout(timer) if record.is_silent => vec![Group::SilentTimeouts(timer.clone())],
        AnyAct::Timeout(timer) => vec![Group::Activity(node, timer.clone())],
        AnyAct::Deliver { from, .. } if record.is_silent => {
            vec![Group::Link(*from, node), Group::SilentDeliveries]
        }
        AnyAct::Deliver { from, .. } => vec![Group::Link(*from, node)],
        AnyAct::Drop { .. } | AnyAct::Duplicate { .. } => vec![Group::LossAndDuplication],
        AnyAct::Crash => vec![Group::Crashes],
        AnyAct::Input { .. } => vec![Group::Inputs],
        AnyAct::Tick | AnyAct::Restart | AnyAct::Wiped => Vec::new(),
    }
}

fn chunks(record: &Record) -> Vec<Group> {
    vec![Group::All, Group::Node(record.step.node)]
}

pub(super) fn shrink(shrinker: &mut TraceShrinker<'_>) {
    if shrinker.is_exhausted() {
        return;
    }
    steps::keep_causal_past(shrinker);
    let mut baseline = Baseline::new(&shrinker.scenario, &shrinker.failing);
    loop {
        let before = shrinker.failing.len();
        let mut tried = BTreeSet::new();
        for pass in &PASSES {
            pass.run(shrinker, &mut baseline, &mut tried);
        }
        if shrinker.failing.len() >= before {
            return;
        }
    }
}

impl Pass {
    fn run(
        &self,
        shrinker: &mut TraceShrinker<'_>,
        baseline: &mut Baseline,
        tried: &mut BTreeSet<(Edit, Vec<StepId>)>,
    ) {
        let mut groups: BTreeMap<Group, Vec<StepId>> = BTreeMap::new();
        for record in &baseline.records {
            for group in (self.groups)(record) {
                groups.entry(group).or_default().push(record.id);
            }
        }
        // Of equally large groups the latest goes first: it is cheapest, and frees earlier steps.
        let mut queue = BTreeSet::from_iter(groups.into_values().map(|ids| (ids.len(), ids, 0)));
        while let Some((size @ 1.., mut ids, depth)) = queue.pop_last()
            && !shrinker.is_exhausted()
        {
            ids.retain(|id| baseline.position(*id).is_some());
            if ids.len() < size {
                queue.insert((ids.len(), ids, depth));
                continue;
            }
            if tried.insert((self.edit, ids.clone())) {
                let (steps, violation) =
                    baseline.attempt(&shrinker.scenario, self.edit, &ids, &shrinker.violation);
                shrinker.count_attempt(steps as u64);
                if let Some(violation) = violation {
                    shrinker.accept(baseline.trace(), violation);
                    continue;
                }
            }
            if size > 1 && depth < self.depth {
                let halves = ids.chunks(size.div_ceil(2));
                queue.extend(halves.map(|half| (half.len(), half.to_vec(), depth + 1)));
            }
        }
    }
}
