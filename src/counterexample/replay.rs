//! Replays and renders a counterexample in its scenario.

use std::borrow::Cow;

use super::{Counterexample, Recorded};
#[cfg(feature = "programs")]
use crate::explain::Timeline;
use crate::explain::described::Wording;
use crate::explain::liveness::Unrecovered;
use crate::explain::renderer::render;
use crate::explain::{
    CompactDiagram, Highlights, RenderedTrace, render_run, run_to_itf, run_to_svg, to_itf,
    trace_to_svg, unrecovered_to_itf,
};
use crate::protocol::{Act, Links, NodeId, Protocol, Step};
use crate::scenario::failure::needs::SimulationSetting;
use crate::scenario::{DETERMINISTIC, Invariant, InvariantKind, Scenario, Violation};
use crate::simulate::Rerun;
use crate::system::Replay;
use crate::system::replay::{ReplayDivergence, replay_all};
use crate::system::untyped::{AnyProtocol, AnyScenario, untyped_steps};

impl<P: Protocol> Counterexample<P> {
    /// Returns `scenario` with the file's configuration, cluster size and links.
    pub fn restore(&self, scenario: Scenario<P>) -> Scenario<P> {
        let smaller = scenario.with_nodes(self.nodes);
        let mut restored = smaller.configured(&self.protocol);
        restored.links = self.links;
        restored.add_acceptance_named(&self.invariant);
        restored.bug.clone_from(&self.bug);
        restored.parameters.clone_from(&self.parameters);
        self.with_recorded_faults(&restored).into_owned()
    }

    pub(super) fn with_recorded_faults<'s>(
        &self,
        scenario: &'s Scenario<P>,
    ) -> Cow<'s, Scenario<P>> {
        self.with_recorded_lives(self.failure(scenario).for_replay(scenario))
    }

    /// Returns the scenario that judges the steps.
    pub(super) fn judging<'s>(&self, scenario: &'s Scenario<P>) -> Cow<'s, Scenario<P>> {
        let scenario = self.with_recorded_faults(scenario);
        if self.breaks_nothing() { Cow::Owned(scenario.without_convergence()) } else { scenario }
    }

    /// Gives sealed machines the entropy and the clocks that they had when the file was saved.
    fn with_recorded_lives<'s>(&self, mut scenario: Cow<'s, Scenario<P>>) -> Cow<'s, Scenario<P>> {
        if scenario.variant.forgets_machines != self.recorded.is_migrated() {
            scenario.to_mut().variant.forgets_machines = self.recorded.is_migrated();
        }
        scenario
    }

    /// Replays the steps exactly until the invariant is violated, or repeats the run.
    pub fn replay(&self, scenario: &Scenario<P>) -> Replay<P> {
        self.replayed(scenario).typed()
    }

    /// Like [`replay`](Self::replay), with untyped steps.
    pub(crate) fn replayed(&self, scenario: &Scenario<P>) -> Replay {
        if let Some(run) = &self.run {
            return self
                .replay_run(run, &self.with_recorded_lives(Cow::Borrowed(scenario)).erased());
        }
        let scenario = self.judging(scenario);
        let scenario = &scenario.erased();
        if self.shows_no_failure(scenario) {
            return Replay::RanToEnd;
        }
        self.last_state(scenario)
            .map_or_else(|replay| replay, |state| self.judge_end(scenario, &state))
    }

    /// A stalled run has no steps, so its inputs are only the same while their strategy is.
    fn replay_run(&self, run: &Rerun, scenario: &AnyScenario) -> Replay {
        let replay = run.replay(scenario, &self.invariant);
        let is_same = matches!(&replay, Replay::Breaks { steps, violation } if self.is_as_recorded(*steps, violation));
        let recorded = self.needs().inputs;
        if is_same || recorded.is_none() || recorded == scenario.inputs_digest(run.key().streams())
        {
            return replay;
        }
        let why = "the strategy of `random_inputs` has changed, and a stalled run needs the one that it \
                   was saved with: find the stall again, or remove the file";
        let (step, why) = (Step::new(NodeId(0), Act::Tick), why.to_string());
        Replay::WentAnotherWay(Box::new(ReplayDivergence { at: 0, step, why, enabled: Vec::new() }))
    }

    /// If the file does not fail, returns how the rules of an earlier release may have caused its failure.
    pub(crate) fn former_cause(&self, scenario: &Scenario<P>) -> Option<String> {
        let name = &self.invariant;
        if self.is_undecided() {
            return None;
        }
        if self.run.is_some() {
            return (self.requests.is_none() && scenario.has_eager_requests()).then(|| {
                "if an earlier release saved the file, it may have stalled only because its clients \
                 were idle or had no request left; then remove it"
                    .to_string()
            });
        }
        self.replayed(&scenario.judging_drift(name)?).violation()?;
        Some(format!(
            "it violates `{name}` only if timers drift from their delays, which is no \
             violation by default; remove the file, or add Invariant::despite_drift"
        ))
    }

    /// Returns the invariant to check, or `None` to check all.
    pub(super) fn target(&self) -> Option<&str> {
        (!self.breaks_nothing()).then_some(&self.invariant)
    }

    /// Returns the continuation in which the system fails to recover after these steps, if any.
    pub(crate) fn unrecovered(&self, scenario: &Scenario<P>) -> Option<Unrecovered> {
        let scenario = self.with_recorded_faults(scenario);
        let system = scenario.erased();
        if self.shows_no_failure(&system) {
            return None;
        }
        let steps = untyped_steps(&self.steps);
        let state = replay_all(&system, &steps).ok()?;
        match self.run_to_draw(&scenario) {
            Some(run) => Unrecovered::of_run(&system, &steps, &state, &self.invariant, run),
            None => Unrecovered::after(&system, &steps, &state, self.target()),
        }
    }

    /// Returns whether a violation after `steps` steps matches the recorded length and reason. A stalled
    /// run may have any length. If the file has a [`Continuation`](super::Continuation), that must have
    /// shown the violation.
    pub fn is_as_recorded(&self, steps: usize, violation: &Violation) -> bool {
        // The steps of a stall depend on the simulator's clients, which differ between releases.
        if steps != self.length() && self.run.is_none() || violation.outdated_run().is_some() {
            return false;
        }

        let recorded = self.violation();
        // The reason of an old file may only look as if it had facts.
        let is_literal =
            violation.reads_as(&self.reason) && recorded.signature() == violation.signature();
        self.has_same_words(violation)
            || self
                .recorded
                .former_wording
                .is_some_and(|it| is_literal || it.may_become(&recorded, violation))
    }

    /// Returns whether this release would record `found` as the file has it.
    pub(crate) fn has_same_words(&self, found: &Violation) -> bool {
        let recorded = self.violation();
        let cause = |it: &Violation| (it.is_panic(), it.signature());
        // A nondeterministic handler gives a different reason each time, and each replay may find
        // another two of many views.
        recorded.invariant == DETERMINISTIC && found.invariant == DETERMINISTIC
            || recorded.has_two_views() && found.has_two_views()
            || cause(&recorded) == cause(found) && found.reads_as(&recorded.reason)
    }

    /// Renders the trace. For a run, only the end is shown in full.
    pub fn render(&self, scenario: &Scenario<P>) -> RenderedTrace {
        if let Some(undecided) = self.undecided_trace(scenario) {
            return undecided.render(&scenario.erased());
        }
        if let Some(run) = &self.run {
            return render_run(scenario, run, &self.invariant);
        }
        let (scenario, steps) = (self.judging(scenario), untyped_steps(&self.steps));
        let stored = self.run_to_draw(&scenario);
        render(&scenario.erased(), &steps, self.target(), stored, Wording::Debug)
    }

    /// Returns the compact diagram of the trace, or of the end of a run.
    pub fn diagram(&self, scenario: &Scenario<P>) -> CompactDiagram {
        if let Some(undecided) = self.undecided_trace(scenario) {
            return CompactDiagram::of_undecided(&scenario.erased(), &undecided);
        }
        if let Some(run) = &self.run {
            return CompactDiagram::of_run(&scenario.erased(), run, &self.invariant);
        }
        let scenario = self.judging(scenario);
        let stored = self.run_to_draw(&scenario);
        CompactDiagram::new(&scenario.erased(), &untyped_steps(&self.steps), self.target(), stored)
    }

    /// Returns the space-time diagram as a self-contained SVG document. It shows nodes and messages
    /// as the protocol [describes](Protocol::describe_state) them.
    pub fn to_svg(&self, scenario: &Scenario<P>, highlights: &Highlights) -> String {
        if let Some(undecided) = self.undecided_trace(scenario) {
            return undecided.render(&scenario.erased()).to_svg_highlighting(highlights);
        }
        if let Some(run) = &self.run {
            return run_to_svg(&scenario.erased(), run, &self.invariant, highlights);
        }
        let scenario = self.judging(scenario);
        let (steps, stored) = (untyped_steps(&self.steps), self.run_to_draw(&scenario));
        trace_to_svg(&scenario.erased(), &steps, self.target(), stored, highlights)
    }

    /// Returns the faults, events, messages and log lines of a counterexample of real programs.
    /// Returns `None` for a state machine or an endless run, which [`render`](Self::render) shows.
    #[cfg(feature = "programs")]
    pub fn timeline(&self, scenario: &Scenario<P>) -> Option<Timeline> {
        scenario.profile().rows.filter(|_| self.failure(scenario).kind().is_none())?;
        let scenario = &scenario.erased();
        Some(match &self.run {
            Some(run) => Timeline::from_stall(scenario, run, &self.invariant),
            None => Timeline::from_trace(scenario, &untyped_steps(&self.steps), self.target()),
        })
    }

    /// Returns its states as [`to_itf`] writes them; of a run, only the last ones. If the system
    /// loops instead of recovering, `loop` is the index of the first state of the loop.
    pub fn to_itf(&self, scenario: &Scenario<P>) -> String {
        if let Some(undecided) = self.undecided_trace(scenario) {
            return to_itf(&self.judging(scenario).erased(), &undecided.all_steps());
        }
        match &self.run {
            Some(run) => run_to_itf(scenario, run, &self.invariant),
            None => match self.unrecovered(scenario) {
                Some(lasso) => unrecovered_to_itf(&scenario.erased(), &lasso),
                None => to_itf(scenario, &self.steps),
            },
        }
    }
}

impl Counterexample {
    /// Returns the file of a replay that has a violation after this many `steps`.
    #[inline]
    pub(crate) fn ending_at(&self, steps: usize, failure: &Violation) -> Counterexample {
        let mut file = self.with_failure(failure);
        file.steps.truncate(steps);
        file
    }

    /// Returns a copy that records another failure, and nothing else of this one.
    #[inline]
    pub(crate) fn with_failure(&self, failure: &Violation) -> Counterexample {
        let (invariant, reason) = (failure.invariant.clone(), failure.reason.clone());
        let recorded = Recorded::of(failure);
        Counterexample { invariant, reason, recorded, continuation: None, ..self.clone() }
    }

    /// Returns a copy with today's account of the same failure.
    #[inline]
    pub(crate) fn reworded(&self, failure: &Violation, scenario: &AnyScenario) -> Counterexample {
        let mut file = self.with_failure(&failure.clone().needing(self.needs()));
        file.recorded.check = self.check();
        file.recorded.input_seeds.clone_from(&self.recorded.input_seeds);
        file.continuation.clone_from(&self.continuation);
        file.with_continuation(scenario)
    }

    /// Returns a file that reproduces as this release would have saved it.
    #[inline]
    pub(crate) fn without_former_wording(&self) -> Counterexample {
        let mut file = self.clone();
        file.recorded.former_wording = None;
        file
    }

    /// Makes the check of its fix as long as that of `old`, and with as many inputs.
    #[inline]
    pub(crate) fn take_effort_of(&mut self, old: &Counterexample, scenario: &AnyScenario) {
        let (runs_to_find, own_runs) = (old.runs_to_find(), self.runs_to_find());
        let check = &mut self.recorded.check;
        check.budget = check.budget.max(old.check().budget);
        check.runs = check.runs.max(old.check().runs);
        if runs_to_find > own_runs {
            check.effort_to_find = Some(runs_to_find);
        }
        if old.simulation_in(scenario).repeats() == Some(true) {
            check.simulation = SimulationSetting::InputsRepeat;
        }
    }

    /// Returns the file for the links of `scenario`, and for the nodes that it has gained.
    ///
    /// The file keeps all that it needs: more nodes than the scenario has, and its faults. It also
    /// keeps a smaller cluster that the scenario allows, since shrinking may have produced that.
    #[inline]
    pub(crate) fn moved_to(&self, scenario: &Scenario<AnyProtocol>) -> Counterexample {
        // Set links and `converges` lose messages without a step, so other links could hide the loss.
        let kind = scenario.find_invariant(&self.invariant).map(Invariant::kind);
        let keeps_links = self.links == Links::Set || kind == Some(InvariantKind::Converges);
        let links = if keeps_links { self.links } else { scenario.links };
        let mut steps = self.steps.clone();
        if links == Links::Set {
            steps.retain(|step| !matches!(step.act, Act::Drop { .. } | Act::Duplicate { .. }));
        }
        let nodes = self.nodes.max(scenario.min_nodes.min(scenario.nodes));
        Counterexample { nodes, links, steps, ..self.clone() }
    }
}
