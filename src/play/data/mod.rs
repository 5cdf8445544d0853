//! The data that the page gets. Values are trees and facts are fields, so that no script parses text.
//!
//! `tree` has values, and `step` has steps, nodes and violations.

mod step;
mod tree;

use serde::Serialize;

use self::step::{ForkData, NodeData, SendData};
use super::view::Annotations;
use super::{Highlights, Play, View};
use crate::explain::folds::Fold;

#[cfg(feature = "live")]
pub(super) use self::step::MistakeData;
pub(super) use self::step::{CardData, MenuData, TakenStep, ViolationData};
pub(super) use self::tree::Tree;

/// What the page shows of a trace.
#[derive(Clone, Debug, Serialize)]
pub(super) struct PageView {
    model: String,
    scenario: String,
    bug: Option<String>,
    /// The model's description of the bug in which this scenario differs from the one beside it, and
    /// the invariant that it violates.
    bug_description: Option<&'static str>,
    bug_invariant: Option<&'static str>,
    highlights: Highlights,
    nodes: Vec<String>,
    byzantine: Vec<usize>,
    invariants: Vec<Property>,
    goals: Vec<Property>,

    is_saved: bool,
    runs_programs: bool,
    is_transition_system: bool,
    has_files: bool,
    /// Whether the cluster can run by itself.
    can_run: bool,
    /// Whether the page opens a run of a simulation.
    is_simulated: bool,

    /// The codes of the recorded run, of the scenario's prefix, and of the steps taken.
    recorded: Vec<String>,
    setup: Vec<String>,
    way: Vec<String>,
    setup_description: Option<&'static str>,
    /// Why the opened file does not replay as it was recorded.
    damage: Option<String>,
    /// What follows the recorded steps, if they are those of a bug that is not enabled.
    departure: Option<String>,
    file_with_bug: Option<String>,

    /// The number of steps that are not shown. The others are numbered from 1.
    skipped: usize,
    /// The violations and the goals up to the first step that is shown.
    violations: Vec<ViolationData>,
    pub(super) reached: Vec<String>,
    /// The nodes before that step, and the messages that they sent at startup.
    initial: Vec<NodeData>,
    fork: Option<ForkData>,
    greetings: Vec<Vec<SendData>>,
    steps: Vec<TakenStep>,
    remarks: Vec<(usize, String)>,
    causes: Vec<Vec<usize>>,
    proof: Vec<usize>,
    mistake: Option<step::MistakeData>,
    folds: Vec<Fold>,
    /// The number of the recorded step after which faults stop, if the run then fails.
    faults_stop: Option<usize>,
    /// The numbers of steps before and after the loop, if the run completes one.
    cycle: Option<(usize, usize)>,

    #[serde(flatten)]
    menu: MenuData,
    /// The number of delivered messages that the menu does not offer again.
    pub(super) not_offered: usize,
    /// The nodes after the last step, if those of the steps are abridged.
    pub(super) nodes_in_full: Vec<CardData>,
}

/// An invariant or a goal.
#[derive(Clone, Debug, Serialize)]
struct Property {
    name: &'static str,
    sentence: &'static str,
    /// Whether no single step violates it, so that only a search can check it.
    is_liveness: bool,
}

impl Play {
    /// Returns the data of a view that starts after `skipped` steps, which have the `earlier`
    /// violations.
    pub(super) fn page_view(
        &self,
        (view, annotations): &(View, Annotations),
        skipped: usize,
        mut earlier: Vec<ViolationData>,
    ) -> PageView {
        let scenario = &self.scenario;
        let invariants = scenario.invariants.iter().map(|it| Property {
            name: it.name,
            sentence: it.sentence,
            is_liveness: self.needs_search(it),
        });
        let goals = scenario.goals.iter();
        let goals =
            goals.map(|it| Property { name: it.name, sentence: it.sentence, is_liveness: false });
        let byzantine = scenario.node_ids().filter(|node| scenario.is_byzantine_node(*node));

        let initial = view.cards.iter().zip(&annotations.initial_views);
        let steps = view.steps.iter().zip(&annotations.aftermaths);
        earlier.extend(view.broken.iter().map(|it| self.violation_data(it, skipped, None)));
        PageView {
            model: view.model.clone(),
            scenario: view.scenario.clone(),
            bug: view.bug.clone(),
            bug_description: self.known_bug.map(|bug| bug.description),
            bug_invariant: self.known_bug.map(|bug| bug.invariant),
            highlights: view.highlights,
            nodes: view.nodes.clone(),
            byzantine: byzantine.map(|node| node.index()).collect(),
            invariants: invariants.collect(),
            goals: goals.collect(),

            is_saved: self.is_saved,
            runs_programs: scenario.runtime_kind().is_programs(),
            is_transition_system: view.nodes.iter().all(String::is_empty),
            has_files: scenario.protocol.has_codec(),
            can_run: self.can_run(),
            is_simulated: self.is_simulated(),

            recorded: view.recorded.clone(),
            setup: self.setup_codes().to_vec(),
            way: view.way.clone(),
            setup_description: scenario.prefix.as_ref().map(|(description, _)| *description),
            damage: self.damage.clone(),
            departure: self.departure.as_ref().map(|it| it.text.clone()),
            file_with_bug: self.departure.as_ref().map(|it| it.file.clone()),

            skipped,
            violations: earlier,
            reached: Vec::new(),
            initial: initial.map(|(card, view)| self.node_data(card, view)).collect(),
            fork: annotations.initial_fork.as_ref().map(|fork| self.fork_data(fork)),
            greetings: view.greetings.iter().map(|sends| self.send_data(sends)).collect(),
            steps: steps.map(|(effect, rest)| self.taken_step(effect, rest, skipped)).collect(),
            remarks: view.remarks.clone(),
            causes: view.causes.clone(),
            proof: view.proof.clone(),
            mistake: view.mistake.as_ref().map(|bug| self.mistake_data(bug)),
            folds: annotations.folds.clone(),
            faults_stop: self.unrecovered.as_ref().map(|it| it.trace_len - self.start_steps.len()),
            cycle: annotations.cycle,

            menu: self.menu_data(&view.menu, skipped),
            not_offered: 0,
            nodes_in_full: Vec::new(),
        }
    }
}
