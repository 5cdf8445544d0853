//! Merges histories after which a node behaves the same.
//!
//! A search cannot inspect a future, but it can probe one: replay the node, apply some steps, and
//! record the responses. Nodes with the same signature and the same responses to all probes form a
//! class. Every step that one member takes is also applied to the others. If the results differ,
//! the step becomes a new probe and the search restarts.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash, Hasher};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};

use splitbrain::engine::Choices;

use crate::process::{Process, Signature};
use crate::running::{Effects, Stimulus};
use crate::service::Service;
use crate::tasks::locked;

/// A stimulus, and the choices that the node makes when it handles it.
pub(crate) type Step<S> = (Stimulus<S>, Vec<u32>);
/// The effects of a step and the signature after it, or `None` if a task panicked.
type Response<S> = Option<(Effects<S>, Signature<S>)>;
/// The effects of a step and the class after it.
type Outcome<S> = (Effects<S>, Arc<ClassKey<S>>);
/// A process, a step to apply to it, and the outcome of that step for another member of its class.
type Trial<S> = (Process<S>, Step<S>, Outcome<S>);

/// Identifies a class: a signature, and the responses to its probes.
#[derive(Debug)]
pub(crate) struct ClassKey<S: Service> {
    signature: Signature<S>,
    responses: Vec<Vec<Response<S>>>,
    hash: u64,
}

impl<S: Service> ClassKey<S> {
    fn new(signature: Signature<S>, responses: Vec<Vec<Response<S>>>) -> ClassKey<S> {
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        let hash = hasher.hash_one((&signature, &responses));
        ClassKey { signature, responses, hash }
    }
}

impl<S: Service> PartialEq for ClassKey<S> {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash
            && (&self.signature, &self.responses) == (&other.signature, &other.responses)
    }
}

impl<S: Service> Eq for ClassKey<S> {}

impl<S: Service> PartialOrd for ClassKey<S> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<S: Service> Ord for ClassKey<S> {
    fn cmp(&self, other: &Self) -> Ordering {
        (&self.signature, &self.responses).cmp(&(&other.signature, &other.responses))
    }
}

impl<S: Service> Hash for ClassKey<S> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash);
    }
}

/// Processes that count as one state.
struct Class<S: Service> {
    /// Some of them, with different histories.
    members: Vec<Process<S>>,
    /// The steps that members have taken.
    steps: BTreeMap<Step<S>, Outcome<S>>,
}

/// A history that only a trial has reached joins its class while that has fewer members than this.
const MAX_MEMBERS: usize = 8;

/// The probes, and the classes that they define.
struct Table<S: Service> {
    /// The sequences of steps to apply to a process with this signature.
    probes: BTreeMap<Signature<S>, Vec<Vec<Step<S>>>>,
    /// The probes to add when the search restarts.
    learned: BTreeSet<(Signature<S>, Vec<Step<S>>)>,
    classes: BTreeMap<Arc<ClassKey<S>>, Class<S>>,
}

/// The histories that a search merges. There are none unless
/// [`Async::merge`](crate::Async::merge) was called.
pub struct MergeTable<S: Service>(Option<Arc<Mutex<Table<S>>>>);

impl<S: Service> MergeTable<S> {
    pub(crate) fn enabled() -> MergeTable<S> {
        let probes = BTreeMap::new();
        let learned = BTreeSet::new();
        let classes = BTreeMap::new();
        MergeTable(Some(Arc::new(Mutex::new(Table { probes, learned, classes }))))
    }

    /// Returns the number of probes, if merging is on.
    pub(crate) fn probe_count(&self) -> Option<usize> {
        let table = locked(self.0.as_ref()?);
        Some(table.probes.values().map(Vec::len).sum())
    }

    /// Adds the learned probes. Returns whether any was new, if merging is on.
    pub(crate) fn refine(&self) -> Option<bool> {
        let table = &mut *locked(self.0.as_ref()?);
        let mut is_new = false;
        for (signature, probe) in std::mem::take(&mut table.learned) {
            let probes = table.probes.entry(signature).or_default();
            if !probes.contains(&probe) {
                probes.push(probe);
                is_new = true;
            }
        }
        if is_new {
            table.classes.clear();
        }
        Some(is_new)
    }

    /// Returns the class of a process, if merging is on.
    pub(crate) fn class_of(&self, process: &Process<S>) -> Option<Arc<ClassKey<S>>> {
        let signature = process.signature();
        let probes = locked(self.0.as_ref()?).probes.get(&signature).cloned().unwrap_or_default();
        let responses = probes.iter().map(|probe| responses(process, probe)).collect();
        Some(Arc::new(ClassKey::new(signature, responses)))
    }

    /// Records a step of a process, and compares its outcome with those of the rest of its class.
    pub(crate) fn record(
        &self,
        before: &Process<S>,
        step: &Step<S>,
        effects: &Effects<S>,
        after: &Process<S>,
    ) {
        let (Some(table), Some(from), Some(to)) = (&self.0, &before.class, &after.class) else {
            return;
        };
        let outcome = (effects.clone(), to.clone());
        let mut trials = VecDeque::new();
        let known = {
            let table = &mut *locked(table);
            let class = table.class(from);
            let known = class.steps.get(step).cloned();
            if known.is_none() {
                class.steps.insert(step.clone(), outcome.clone());
                let others = class.members.iter().map(Process::snapshot);
                trials.extend(others.map(|other| (other, step.clone(), outcome.clone())));
            }
            known
        };
        known.inspect(|known| self.compare(from, step, known, &outcome));
        self.add_member(after, usize::MAX, &mut trials);
        while let Some((process, step, outcome)) = trials.pop_front() {
            let mut after = process.snapshot();
            let Some(response) = response(&mut after, &step) else { continue };
            let Some((effects, _)) = response else {
                // A task panics in this member only.
                locked(table).learned.insert((process.signature(), vec![step]));
                continue;
            };
            after.class = self.class_of(&after);
            if let (Some(from), Some(to)) = (&process.class, &after.class) {
                self.compare(from, &step, &outcome, &(effects, to.clone()));
            }
            self.add_member(&after, MAX_MEMBERS, &mut trials);
        }
    }

    /// Adds a process to its class if that has fewer than `limit` members, and queues a trial for
    /// each step that the other members have taken.
    fn add_member(&self, process: &Process<S>, limit: usize, trials: &mut VecDeque<Trial<S>>) {
        let (Some(table), Some(key)) = (&self.0, &process.class) else { return };
        let table = &mut *locked(table);
        let class = table.class(key);
        let is_known = |member: &Process<S>| member.history() == process.history();
        if class.members.len() < limit && !class.members.iter().any(is_known) {
            class.members.push(process.snapshot());
            for (step, outcome) in &class.steps {
                trials.push_back((process.snapshot(), step.clone(), outcome.clone()));
            }
        }
    }

    /// Learns a probe that splits the class `from`, if `step` had two different outcomes there.
    fn compare(&self, from: &ClassKey<S>, step: &Step<S>, left: &Outcome<S>, right: &Outcome<S>) {
        if left == right {
            return;
        }
        let Some(table) = &self.0 else { return };
        let table = &mut *locked(table);
        let mut probe = vec![step.clone()];
        if left.0 == right.0 && left.1.signature == right.1.signature {
            let mut pairs = left.1.responses.iter().zip(&right.1.responses);
            let mismatch = pairs.position(|(left, right)| left != right);
            let suffix = table.probes.get(&left.1.signature).zip(mismatch);
            probe.extend(suffix.map_or(Vec::new(), |(probes, index)| probes[index].clone()));
        }
        table.learned.insert((from.signature.clone(), probe));
    }
}

impl<S: Service> Table<S> {
    fn class(&mut self, key: &Arc<ClassKey<S>>) -> &mut Class<S> {
        let new = || Class { members: Vec::new(), steps: BTreeMap::new() };
        self.classes.entry(key.clone()).or_insert_with(new)
    }
}

/// Applies the steps of a probe to a copy of a process, up to the first that is not enabled.
fn responses<S: Service>(process: &Process<S>, probe: &[Step<S>]) -> Vec<Response<S>> {
    let mut process = process.snapshot();
    probe.iter().map_while(|step| response(&mut process, step)).collect()
}

/// Applies a step to a process. Returns `None` if the step is not enabled.
fn response<S: Service>(process: &mut Process<S>, step: &Step<S>) -> Option<Response<S>> {
    let (stimulus, recorded) = step;
    if !process.accepts(stimulus) {
        return None;
    }
    let mut choices = Choices::again(recorded.clone());
    let event = catch_unwind(AssertUnwindSafe(|| process.step(stimulus.clone(), &mut choices)));
    Some(event.ok().map(|event| (event.2.clone(), process.signature())))
}

impl<S: Service> Clone for MergeTable<S> {
    fn clone(&self) -> Self {
        MergeTable(self.0.clone())
    }
}

impl<S: Service> Default for MergeTable<S> {
    fn default() -> Self {
        MergeTable(None)
    }
}

impl<S: Service> fmt::Debug for MergeTable<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() { "merged" } else { "apart" })
    }
}

impl<S: Service> PartialEq for MergeTable<S> {
    fn eq(&self, other: &Self) -> bool {
        self.0.is_some() == other.0.is_some()
    }
}

impl<S: Service> Eq for MergeTable<S> {}

impl<S: Service> PartialOrd for MergeTable<S> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<S: Service> Ord for MergeTable<S> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.is_some().cmp(&other.0.is_some())
    }
}

impl<S: Service> Hash for MergeTable<S> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.0.is_some().hash(hasher);
    }
}
