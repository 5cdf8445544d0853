//! Removes groups of related steps. A group that is needed is halved, and the largest group is
//! always tried next, so the first attempts gain the most.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::Arc;

use crate::protocol::{NodeId, Protocol};
use crate::shrink::costly::baseline::{Baseline, Edit, Record, StepId};
use crate::shrink::costly::delays;
use crate::shrink::{TraceShrinker, steps};
use crate::system::untyped::{AnyAct, AnyScenario, Value};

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
    Single(StepId),
}

/// Groups of steps to edit.
struct Pass {
    edit: Edit,
    split: Split,
    groups: fn(&Place<'_>) -> Vec<Group>,
}

/// What is tried after a group has turned out to be needed.
#[derive(Clone, Copy)]
enum Split {
    /// Both halves, down to this depth.
    Halves(u32),
    /// Both halves or, if it is small, its single steps.
    Coarse,
    /// Its later half.
    Tail,
}

/// The largest group that [`Split::Coarse`] does not halve.
const SMALL_GROUP: usize = 6;
/// The percentage of the budget for exchanges. The rest ensures that stalls and delays are tried.
const EXCHANGE_PERCENT: u64 = 85;

const FULLY: Split = Split::Halves(u32::MAX);

/// A step in its trace.
struct Place<'a> {
    scenario: &'a AnyScenario,
    baseline: &'a Baseline,
    position: usize,
}

impl Deref for Place<'_> {
    type Target = Record;

    fn deref(&self) -> &Record {
        &self.baseline.records[self.position]
    }
}

const fn remove(groups: fn(&Place<'_>) -> Vec<Group>, split: Split) -> Pass {
    Pass { edit: Edit::Remove, split, groups }
}

/// This goes first, because any step, even an ACK, may be the one that applies postponed effects.
const POSTPONED: Pass = Pass { edit: Edit::Simplify, split: Split::Halves(5), groups: postponed };
const STALLS: Pass = Pass { edit: Edit::OmitFault, split: FULLY, groups: imposed_faults };
const DELAYS: Pass = Pass { edit: Edit::Hasten, split: FULLY, groups: late_deliveries };

/// The passes that prepare a trace for the stages of plain state machines.
const PASSES: &[Pass] = &[
    POSTPONED,
    remove(network_faults, Split::Halves(1)),
    remove(classes, Split::Halves(1)),
    STALLS,
    remove(exchanges, FULLY),
    remove(chunks, FULLY),
];

/// The passes of timed shrinking, whose attempts cost more. The first stage hardly changes what the
/// programs see, so their steps are cached. The second removes only whole exchanges.
const TRANSPORT: &[Pass] = &[
    POSTPONED,
    remove(network_faults, Split::Halves(1)),
    remove(timers, Split::Halves(0)),
    remove(idle_packets, Split::Halves(3)),
];
const EXCHANGES: &[Pass] = &[
    remove(nodes, Split::Tail),
    remove(crashes, Split::Coarse),
    remove(silent_timeouts, Split::Halves(1)),
    STALLS,
    remove(openings, Split::Coarse),
];
const DETAILS: &[Pass] = &[POSTPONED, STALLS, DELAYS, remove(singles, FULLY)];

fn imposed_faults(record: &Place<'_>) -> Vec<Group> {
    Vec::from_iter(record.fault_choices.as_ref().map(|_| Group::All))
}

fn late_deliveries(place: &Place<'_>) -> Vec<Group> {
    Vec::from_iter(
        delays::delay(place.scenario, place.baseline, place.position).map(|_| Group::All),
    )
}

fn timers(record: &Place<'_>) -> Vec<Group> {
    let AnyAct::Timeout(timer) = &record.step.act else { return Vec::new() };
    vec![Group::Timer(timer.clone())]
}

fn nodes(record: &Place<'_>) -> Vec<Group> {
    vec![Group::Node(record.step.node)]
}

fn crashes(record: &Place<'_>) -> Vec<Group> {
    Vec::from_iter((record.step.act == AnyAct::Crash).then_some(Group::Crashes))
}

fn silent_timeouts(record: &Place<'_>) -> Vec<Group> {
    if record.is_silent { timers(record) } else { Vec::new() }
}

/// Groups the deliveries that have neither data nor output. Most of them close a connection.
fn idle_packets(record: &Place<'_>) -> Vec<Group> {
    let AnyAct::Deliver { message, .. } = &record.step.act else { return Vec::new() };
    let flow = record.scenario.protocol.runtime().flow(message);
    Vec::from_iter(flow.filter(|flow| record.is_silent && !flow.has_data).map(|_| Group::All))
}

/// Leaves out immediate replies, which disappear with the step that opens their exchange.
fn openings(record: &Place<'_>) -> Vec<Group> {
    let sender = record.baseline.sender(record.position);
    match sender.map(|sender| &record.baseline.records[sender].step.act) {
        Some(AnyAct::Deliver { from, .. }) if *from == record.step.node => Vec::new(),
        _ => exchanges(record).into_iter().take(1).collect(),
    }
}

fn singles(record: &Place<'_>) -> Vec<Group> {
    vec![Group::Single(record.id)]
}

fn postponed(record: &Place<'_>) -> Vec<Group> {
    Vec::from_iter(record.essential_choices.map(|_| Group::All))
}

fn network_faults(record: &Place<'_>) -> Vec<Group> {
    let is_fault = matches!(record.step.act, AnyAct::Drop { .. } | AnyAct::Duplicate { .. });
    Vec::from_iter(is_fault.then_some(Group::LossAndDuplication))
}

fn classes(record: &Place<'_>) -> Vec<Group> {
    nodes(record).into_iter().chain(timers(record)).collect()
}

fn exchanges(record: &Place<'_>) -> Vec<Group> {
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

fn chunks(record: &Place<'_>) -> Vec<Group> {
    vec![Group::All, Group::Node(record.step.node)]
}

pub(super) fn shrink(shrinker: &mut TraceShrinker<'_>) {
    if shrinker.is_exhausted() {
        return;
    }
    steps::keep_causal_past(shrinker);
    Pruner::new(shrinker).repeat(PASSES);
}

pub(super) fn shrink_timed(shrinker: &mut TraceShrinker<'_>) {
    if shrinker.is_exhausted() {
        return;
    }
    Pruner::new(shrinker).run_all(TRANSPORT);
    // Without acknowledgements, far fewer steps precede the failure causally.
    if !shrinker.is_exhausted() {
        steps::keep_causal_past(shrinker);
    }
    shrinker.with_optional_share(EXCHANGE_PERCENT, remove_exchanges);
    Pruner::new(shrinker).repeat(DETAILS);
}

fn remove_exchanges(shrinker: &mut TraceShrinker<'_>) {
    let mut pruner = Pruner::new(shrinker);
    loop {
        let before = pruner.baseline.records.len();
        pruner.run_all(EXCHANGES);
        // Another round is worth its cost only after one that has removed a third.
        if 3 * pruner.baseline.records.len() >= 2 * before {
            break;
        }
    }
}

struct Pruner<'a, 'b> {
    shrinker: &'a mut TraceShrinker<'b>,
    baseline: Arc<Baseline>,
    /// For each edit so far, the number of edits that had succeeded before it.
    tried: Tried,
    successes: usize,
}

type Tried = BTreeMap<(Edit, Arc<[StepId]>), usize>;

/// The state of a pass.
#[derive(Clone)]
struct Cursor {
    /// The size, steps and depth of each group. Of equally large groups the latest goes first: it is
    /// cheapest, and frees earlier steps.
    queue: BTreeSet<(usize, Arc<[StepId]>, u32)>,
    /// The group of the last attempt. It is split unless that has succeeded.
    last: Option<(Arc<[StepId]>, u32)>,
    /// The groups that were tried on the current baseline.
    tried: Vec<Arc<[StepId]>>,
}

impl Cursor {
    fn next(&mut self, pass: &Pass, baseline: &Baseline, tried: &Tried) -> Option<Arc<[StepId]>> {
        loop {
            if let Some((ids, depth)) = self.last.take().filter(|(ids, _)| ids.len() > 1) {
                let half = ids.len().div_ceil(2);
                let (size, count) = match pass.split {
                    Split::Halves(max) if depth >= max => (half, 0),
                    Split::Coarse if ids.len() <= SMALL_GROUP => (1, ids.len()),
                    Split::Halves(_) | Split::Coarse => (half, 2),
                    Split::Tail => (half, 1),
                };
                let parts = ids.chunks(size).rev().take(count);
                self.queue.extend(parts.map(|part| (part.len(), part.into(), depth + 1)));
            }
            let (size, ids, depth) = self.queue.pop_last().filter(|(size, ..)| *size > 0)?;
            let ids: Arc<[StepId]> =
                ids.iter().copied().filter(|id| baseline.position(*id).is_some()).collect();
            if ids.len() < size {
                self.queue.insert((ids.len(), ids, depth));
                continue;
            }
            self.last = Some((ids.clone(), depth));
            if !tried.contains_key(&(pass.edit, ids.clone())) && !self.tried.contains(&ids) {
                self.tried.push(ids.clone());
                return Some(ids);
            }
        }
    }
}

impl<'a, 'b> Pruner<'a, 'b> {
    fn new(shrinker: &'a mut TraceShrinker<'b>) -> Self {
        let baseline = Arc::new(Baseline::new(&shrinker.scenario, &shrinker.failing));
        Pruner { shrinker, baseline, tried: Tried::new(), successes: 0 }
    }

    /// Runs `passes` until they remove neither a step nor a fault.
    fn repeat(&mut self, passes: &[Pass]) {
        loop {
            let before = self.size();
            self.run_all(passes);
            if self.size() >= before {
                return;
            }
        }
    }

    fn size(&self) -> [usize; 3] {
        let records = &self.baseline.records;
        let stalls = records.iter().filter(|record| record.fault_choices.is_some()).count();
        [records.len(), stalls, delays::count(&self.shrinker.scenario, &self.baseline)]
    }

    /// Runs each pass once. No edit is tried twice in this round, or twice on the same trace.
    fn run_all(&mut self, passes: &[Pass]) {
        self.tried.retain(|_, successes| *successes == self.successes);
        for pass in passes {
            self.run(pass);
        }
    }

    fn run(&mut self, pass: &Pass) {
        let Pruner { shrinker, baseline, tried, successes } = self;
        let scenario = Arc::new(shrinker.scenario.clone());
        let mut groups: BTreeMap<Group, BTreeSet<StepId>> = BTreeMap::new();
        for position in 0..baseline.records.len() {
            let place = Place { scenario: &scenario, baseline, position };
            for group in (pass.groups)(&place) {
                groups.entry(group).or_default().insert(place.id);
            }
        }
        let queue = groups.into_values().map(|ids| (ids.len(), Arc::from_iter(ids), 0)).collect();
        let mut cursor = Cursor { queue, last: None, tried: Vec::new() };
        let edit = pass.edit;
        loop {
            let target = shrinker.kind.clone();
            let found = shrinker.first_success(&mut cursor, |cursor| {
                let ids = cursor.next(pass, baseline, tried)?;
                let (scenario, baseline, target) =
                    (scenario.clone(), baseline.clone(), target.clone());
                Some(Box::new(move || baseline.attempt(&scenario, edit, &ids, &target)))
            });
            tried.extend(cursor.tried.drain(..).map(|ids| ((edit, ids), *successes)));
            let Some((shrunk, violation)) = found else { return };
            shrinker.accept(shrunk.trace(), violation);
            *baseline = Arc::new(shrunk);
            *successes += 1;
            cursor.last = None;
        }
    }
}
