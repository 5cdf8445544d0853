//! Looks for evidence that two nodes behave differently, after a proof of their symmetry has
//! failed.
//!
//! A failed proof shows little: it guesses which states, messages, timers and choices correspond,
//! and it also compares invariants, goals and bounds. The evidence here needs no such guess. It
//! uses only what is visible without looking into a value: the node and kind of a step, the sender
//! of the message that it handles, the receivers of those that it sends, the number of its events,
//! and whether it panics.
//!
//! If two nodes are symmetric, then every run has a mirror image: a run that looks the same with
//! the two exchanged. This module generates random runs, and tracks *all* mirror images of each. A
//! step that leaves none is the evidence.

use std::collections::BTreeSet;
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use splitbrain_invariants::interrupt::poll;

use crate::explore::packed::symmetry::group::Renaming;
use crate::explore::packed::symmetry::matching::renamed_text;
use crate::protocol::{Chooser, ClientId, Node, NodeId};
use crate::system::starts::has_at_most_starts;
use crate::system::untyped::{AnyAct, AnyOutbox, AnyScenario, AnyStep, AnyWorld};
use crate::system::{SearchState, Start};
use crate::util::lists::{SharedSort, collect_by_insert};
use crate::util::random::{Purpose, below, stream};
use crate::util::words::pluralize;

/// The most handler calls of the whole search.
const MAX_CALLS: u32 = 100_000;

/// The most calls spent on shorter evidence once some is found.
const CALLS_TO_SHORTEN: u32 = 5_000;

/// The most steps of one run.
const MAX_STEPS: usize = 100;

/// The most mirror images of one run. A run that has more is given up.
const MAX_MIRRORS: usize = 256;

/// Returns evidence that two nodes behave differently: a run that has no mirror image under one of
/// `swaps`.
pub(super) fn find_difference(scenario: &AnyScenario, swaps: &[Renaming]) -> Option<String> {
    let mut search = MirrorSearch {
        scenario,
        out: scenario.outbox(),
        rng: stream(0, 0, Purpose::Run),
        calls_left: MAX_CALLS,
    };
    let starts = search.starts()?;

    let mut found = None;
    let mut max_steps = MAX_STEPS;
    for swap in swaps.iter().cycle() {
        if search.consume_call().is_none() {
            break;
        }
        if let Some((steps, evidence)) = search.random_run(&starts, &swap.nodes, max_steps) {
            found = Some(evidence);
            max_steps = steps - 1;
            search.calls_left = search.calls_left.min(CALLS_TO_SHORTEN);
        }
    }
    found
}

/// What a step does, as far as that is visible without looking into values.
#[derive(PartialEq, Eq)]
enum VisibleEffect {
    Panics,
    Returns { receivers: Vec<NodeId>, events: usize },
}

impl VisibleEffect {
    fn renamed(&self, permutation: &[u8]) -> VisibleEffect {
        let VisibleEffect::Returns { receivers, events } = self else {
            return VisibleEffect::Panics;
        };
        let mut receivers: Vec<_> =
            receivers.iter().map(|to| NodeId(permutation[to.index()])).collect();
        receivers.shared_sort();
        VisibleEffect::Returns { receivers, events: *events }
    }

    fn describe(&self) -> String {
        let VisibleEffect::Returns { receivers, events } = self else {
            return "panics".to_string();
        };
        let receivers: Vec<String> = receivers.iter().map(NodeId::to_string).collect();
        let sends = if receivers.is_empty() {
            "nothing".to_string()
        } else {
            format!("to {}", receivers.join(", "))
        };
        format!("sends {sends} and emits {}", pluralize(*events, "event"))
    }
}

/// A step with its choices, what it does, and the global state after it.
type VisibleStep = (AnyStep, VisibleEffect, AnyWorld);

struct MirrorSearch<'a> {
    scenario: &'a AnyScenario,
    out: AnyOutbox,
    rng: ChaCha8Rng,
    calls_left: u32,
}

impl MirrorSearch<'_> {
    fn consume_call(&mut self) -> Option<()> {
        poll();
        self.calls_left = self.calls_left.checked_sub(1)?;
        Some(())
    }

    fn choose<T>(&mut self, mut all: Vec<T>) -> Option<T> {
        let count = Some(all.len() as u64).filter(|count| *count > 0)?;
        Some(all.swap_remove(below(&mut self.rng, count) as usize))
    }

    /// Calls a handler with every combination of choices. Returns `None` if that is not possible:
    /// the budget is spent, or the handler samples, so that its alternatives are unknown.
    fn with_all_choices<T>(&mut self, mut call: impl FnMut(&mut AnyOutbox) -> T) -> Option<Vec<T>> {
        let mut results = Vec::new();
        let mut next = Some(Vec::new());
        while let Some(script) = next {
            self.consume_call()?;
            self.out.choices.chooser = Chooser::Script(script);
            results.push(call(&mut self.out));
            if self.out.choices.recorded.iter().any(|choice| choice.of == 0) {
                return None;
            }
            next = self.out.choices.next_script();
        }
        Some(results)
    }

    /// Returns all initial states, or `None` if they cannot be listed.
    fn starts(&mut self) -> Option<Vec<SearchState>> {
        let scenario = self.scenario;
        has_at_most_starts(scenario, MAX_MIRRORS).then_some(())?;
        for me in scenario.node_ids() {
            let clock = scenario.initial_clock(me);
            self.with_all_choices(|out| Node::try_init(&scenario.protocol, me, clock, out))?;
        }
        let starts = Start::all(scenario).into_iter();
        starts.map(|start| start.state.panicked.is_none().then_some(start.state)).collect()
    }

    fn results(&mut self, world: &AnyWorld, step: &AnyStep) -> Option<Vec<VisibleStep>> {
        let scenario = self.scenario;
        self.with_all_choices(|out| {
            let mut next = world.clone();
            let effect = match next.apply(scenario, step, out) {
                Err(_) => VisibleEffect::Panics,
                Ok(()) => {
                    let mut receivers: Vec<NodeId> = out.sends.iter().map(|(to, _)| *to).collect();
                    receivers.shared_sort();
                    VisibleEffect::Returns { receivers, events: out.events.len() }
                }
            };
            (AnyStep { choices: out.choices.taken(), ..step.clone() }, effect, next)
        })
    }

    /// Generates one random run within the scenario's bounds. If it loses all mirror images,
    /// returns its length and its description.
    fn random_run(
        &mut self,
        starts: &[SearchState],
        permutation: &[u8],
        max_steps: usize,
    ) -> Option<(usize, String)> {
        let scenario = self.scenario;
        let mut state = self.choose(starts.iter().collect())?.clone();
        let mut mirrors: BTreeSet<AnyWorld> =
            collect_by_insert(starts.iter().map(|start| start.world.clone()));
        let mut run = Vec::new();
        while run.len() < max_steps && mirrors.len() <= MAX_MIRRORS {
            let mut steps = state.acts(scenario, &mut BTreeSet::new());
            steps.retain(|step| can_be_mirrored(scenario, step, permutation));
            let step = self.choose(steps)?;
            let results = self.results(&state.world, &step)?;
            let (step, effect, world) = self.choose(results)?;
            let expected = effect.renamed(permutation);
            for mirror in std::mem::take(&mut mirrors) {
                for image in images(scenario, &mirror, &step, permutation) {
                    let results = self.results(&mirror, &image)?.into_iter();
                    mirrors.extend(
                        results.filter(|result| result.1 == expected).map(|(.., world)| world),
                    );
                }
            }
            if let Ok(Some(usage)) = state.budget_usage.after(scenario, &step) {
                state.budget_usage = Arc::new(usage);
            }
            run.push(step);
            if mirrors.is_empty() {
                return Some((run.len(), evidence(&run, &effect, permutation)));
            }
            if effect == VisibleEffect::Panics || !scenario.includes(&world) {
                break;
            }
            state.world = world;
        }
        None
    }
}

/// Returns whether a missing mirror image of the step would be due to the nodes. An input that
/// names a node needs a counterpart in the workload. Lost and duplicated messages say nothing about
/// nodes.
fn can_be_mirrored(scenario: &AnyScenario, step: &AnyStep, permutation: &[u8]) -> bool {
    match &step.act {
        AnyAct::Drop { .. } | AnyAct::Duplicate { .. } => false,
        AnyAct::Input { input, .. } => {
            let renamed = renamed_text(input, permutation);
            let mut inputs = scenario.scripts.iter().flat_map(|script| &script.inputs);
            inputs.any(|(_, other)| renamed_text(other, &[]) == renamed)
        }
        _ => true,
    }
}

/// Returns every step in `mirror` that may correspond to `step`: any message from the renamed
/// sender, any timer, or any input. Bounds and timing assumptions belong to the scenario, so they
/// are ignored.
fn images(
    scenario: &AnyScenario,
    mirror: &AnyWorld,
    step: &AnyStep,
    permutation: &[u8],
) -> Vec<AnyStep> {
    let me = NodeId(permutation[step.node.index()]);
    let node = &mirror.nodes[me.index()];
    let acts: Vec<AnyAct> = match &step.act {
        AnyAct::Deliver { from, .. } => {
            let from = NodeId(permutation[from.index()]);
            let mailbox = mirror.mail[me.index()].deliverable(scenario.links);
            mailbox
                .filter(|envelope| {
                    envelope.from == from
                        && node.can_receive(&scenario.protocol, me, from, &envelope.message)
                })
                .map(|envelope| AnyAct::Deliver { from, message: envelope.message.clone() })
                .collect()
        }
        AnyAct::Timeout(_) => {
            node.timers.iter().map(|(timer, _)| AnyAct::Timeout(timer.clone())).collect()
        }
        AnyAct::Input { .. } => {
            let inputs = scenario.scripts.iter().flat_map(|script| &script.inputs);
            inputs
                .filter(|(_, input)| node.accepts(&scenario.protocol, me, input))
                .map(|(_, input)| AnyAct::Input { client: ClientId(0), input: input.clone() })
                .collect()
        }
        same => vec![same.clone()],
    };
    acts.into_iter().map(|act| AnyStep::new(me, act)).collect()
}

fn evidence(run: &[AnyStep], last: &VisibleEffect, permutation: &[u8]) -> String {
    let exchanged = (0..).zip(permutation).filter(|(node, name)| node != *name);
    let exchanged: Vec<String> = exchanged.map(|(node, _)| NodeId(node).to_string()).collect();
    let steps: Vec<String> = run.iter().map(|step| format!("`{step}`")).collect();
    format!(
        "{} behave differently: the run {} is possible and its last step {}, but no run does the \
         same with the two exchanged",
        exchanged.join(" and "),
        steps.join(", "),
        last.describe()
    )
}
