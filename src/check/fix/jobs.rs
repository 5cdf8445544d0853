//! Derives from saved counterexamples what the check of their fix must cover.

use std::borrow::Cow;

use crate::catalog::Engine;
use crate::check::CheckRequest;
use crate::check::fix::{Engines, FixRequest, KeptFile};
use crate::counterexample::confirm::leaves_a_node_down;
use crate::counterexample::{Counterexample, FoundBy};
use crate::protocol::Protocol;
use crate::scenario::failure::needs::{FindingCheck, SimulationSetting};
use crate::scenario::{InvariantKind, NO_PANIC, Scenario};
use crate::shrink::fix_status::{
    bounded_by, contains, may_depend_on_samples, seems_within_constraint, stays_within_constraint,
};
use crate::simulate::Rerun;
use crate::system::LivenessViolation;
use crate::system::untyped::AnyScenario;
use crate::util::lists::distinct;

/// The default state limit for [`Scope::WiderScheduler`].
const WIDER_STATES: usize = 20_000;
/// The most walks near a trace, if a simulation follows.
const MAX_WALKS: u64 = 1_000;
/// The budget of a default check that only warns.
const WARNING_BUDGET: f64 = 0.1;

/// How a scenario that is checked relates to the declared one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// Only this one must reach the goals.
    Declared,
    /// It has the cluster, cuts, losses or restarts that the file needs.
    FileFaults,
    /// It has the requests, timeouts and faults that the trace spent.
    TraceBudget,
    /// It lacks the bounds that could hide a lasso.
    Unbounded,
    /// A service has one reordering and one preemption. As in any check, that search need not end.
    WiderScheduler,
}

impl Scope {
    pub(super) fn describe(self, declared: &AnyScenario, file: &Counterexample) -> &'static str {
        let lacks_inputs = declared.lacks_scripts() && file.found_by != FoundBy::Explore;
        match self {
            Scope::Declared if lacks_inputs => "the scenario with no inputs",
            Scope::Declared => "the whole scenario",
            Scope::FileFaults => "the scenario with the file's faults",
            Scope::TraceBudget => "the trace's own budget",
            Scope::Unbounded => "all behaviours beyond the scenario's bounds",
            Scope::WiderScheduler => "the default check's bounds on scheduling",
        }
    }
}

/// The schedules near a saved trace.
#[derive(Clone)]
pub(super) struct Near {
    /// The scenario of [`Scope::TraceBudget`].
    pub(super) bounded: AnyScenario,
    /// Where a failure must be confirmed. Within another budget, other things may happen after
    /// faults stop.
    pub(super) restored: AnyScenario,
}

/// A piece of the work for one file.
pub(super) enum Job {
    Search(Scope, AnyScenario, CheckRequest),
    Simulate(Scope, AnyScenario, CheckRequest),
    /// Searches the trace's own budget. That `is_optional` after a proof that contains the trace.
    SearchNear {
        near: Near,
        is_optional: bool,
    },
    /// Samples walks near the trace. That `is_optional` after a proof, unless the constraint may exclude it.
    WalkNear {
        near: Near,
        walks: u64,
        is_optional: bool,
    },
    /// Repeats the plan of a stalled run. Any change to the protocol may have shifted the random
    /// numbers that the stall depended on.
    RepeatPlan(AnyScenario, Rerun),
    /// Records why no search can give a proof.
    RuleOutProof(&'static str),
    /// Rules out a sample, if the searches so far are no proof.
    RequireProof,
    /// Records why the file cannot pass.
    Refuse(&'static str),
}

/// What the default check means for a file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// The fix must pass it.
    Judges,
    /// Its violation is a warning, because the scenario may be valid only within its bounds.
    Warns,
}

/// A default check of the fixed scenario.
pub(super) struct DefaultCheck {
    pub(super) role: Role,
    pub(super) scope: Scope,
    pub(super) scenario: AnyScenario,
    pub(super) request: CheckRequest,
    /// The indices of the files whose properties it checks.
    pub(super) files: Vec<usize>,
}

impl FixRequest<'_> {
    /// Returns the jobs for a file whose replay in `restored` violates nothing.
    #[inline]
    pub(super) fn jobs(&self, file: &Counterexample, restored: &AnyScenario) -> Vec<Job> {
        let mut own = file.with_own_faults(restored.clone(), self.declared);
        let facts = file.failure(&own);
        let mut declared = facts.with_rebuilds(Cow::Borrowed(self.declared)).into_owned();
        own = facts.for_replay(&own).into_owned();
        own = facts.with_missing_faults(&own).unwrap_or(own);
        for scenario in [&mut declared, &mut own] {
            scenario.retain_invariants(|invariant| invariant.name == file.invariant);
        }

        let mut jobs = if let Some(stall) = &file.run {
            let why = "a search cannot check progress within a time";
            vec![Job::RuleOutProof(why), Job::RepeatPlan(own.clone(), stall.clone())]
        } else if is_lasso(file, &own) {
            return self.after_lasso(file, declared);
        } else {
            self.after_trace(file, &declared, &own)
        };
        jobs.extend(self.simulations(file, &declared, &own));

        let has_crashes = declared.faults.crashes > 0 || declared.simulated_faults().crashes;
        if !has_crashes
            && own.faults.restarts == 0
            && leaves_a_node_down(&own, &file.invariant, &file.steps)
        {
            jobs.push(Job::Refuse(
                "the file ends with a node down, and does not say whether it restarts: keep the \
                 scenario's crashes and restarts, or remove the file",
            ));
        }
        jobs
    }

    /// Returns the request to search for the file's invariant, up to the limit on states.
    #[inline]
    pub(super) fn search(&self, file: &Counterexample) -> CheckRequest {
        CheckRequest {
            engine: Some(Engine::Explore),
            only: Some(file.invariant.clone()),
            states: Some(self.effort.max_states(self.declared)),
            budget: self.effort.budget(self.declared),
            simulates: false,
            ..CheckRequest::default()
        }
    }

    #[inline]
    fn after_lasso(&self, file: &Counterexample, declared: AnyScenario) -> Vec<Job> {
        let mut unbounded = Scenario { depth: None, constraints: Vec::new(), ..declared.clone() };
        let other_prefix = unbounded.prefix.take_if(|(_, steps)| !file.steps.starts_with(steps));
        let has_bounds =
            declared.depth.is_some() || declared.has_constraint() || other_prefix.is_some();

        let mut jobs =
            vec![Job::Search(Scope::Declared, declared, self.search(file)), Job::RequireProof];
        if has_bounds {
            jobs.push(Job::Search(Scope::Unbounded, unbounded, self.search(file)));
        }
        jobs
    }

    #[inline]
    fn after_trace(
        &self,
        file: &Counterexample,
        declared: &AnyScenario,
        restored: &AnyScenario,
    ) -> Vec<Job> {
        let (trace, search) = (&file.steps, self.search(file));
        let suggests_bounds = !self.effort.accepts_sample;
        let first = CheckRequest { suggests_bounds, ..search.clone() };
        let mut jobs = vec![Job::Search(Scope::Declared, declared.clone(), first)];
        if let Some(wider) = file.with_missing_faults(declared) {
            jobs.push(Job::Search(Scope::FileFaults, wider, search.clone()));
        }

        // A fix can derail the trace, so the file's own configuration is asked too.
        let original = &restored.clone().configured(&file.protocol);
        if file.found_by != FoundBy::Explore
            && may_depend_on_samples(restored, trace)
            && may_depend_on_samples(original, trace)
        {
            let why = "the trace may depend on random choices that no search makes";
            jobs.push(Job::RuleOutProof(why));
        }

        let mut bounded = bounded_by(restored, trace);
        if file.invariant != NO_PANIC {
            bounded.goals.clear();
        }
        let is_within = stays_within_constraint(original, trace);
        if !is_within {
            bounded.constraints.clear();
        }
        let is_optional = is_within
            && (declared.nodes, declared.links) == (restored.nodes, restored.links)
            && with_scheduler_of(file, declared).is_none()
            && contains(declared, trace);
        if !is_optional && !contains(&bounded, trace) {
            jobs.push(Job::RuleOutProof("no search could contain the trace"));
        }
        let walks = match file.found_by {
            FoundBy::Simulate { .. } => self.effort.sample(file).min(MAX_WALKS),
            FoundBy::Explore | FoundBy::Hand => self.effort.sample(file),
        };
        let mut near = Near { bounded, restored: restored.clone() };
        jobs.push(Job::SearchNear { near: near.clone(), is_optional });
        let may_be_excluded = is_within && !seems_within_constraint(original, trace);
        if may_be_excluded {
            near.bounded.constraints.clear();
        }
        jobs.push(Job::WalkNear { near, walks, is_optional: !may_be_excluded });

        // This is needless if a search within narrower bounds on scheduling has found the file.
        let was_wide = file.protocol.runtime().widened().is_some_and(|it| it.0 == file.protocol);
        if let Some((protocol, _)) = declared.protocol.runtime().widened()
            && protocol != declared.protocol
            && (file.found_by != FoundBy::Explore || was_wide)
        {
            let wider = Scenario { protocol, ..declared.clone() };
            let states = self.effort.states.or(Some(WIDER_STATES));
            jobs.push(Job::Search(Scope::WiderScheduler, wider, CheckRequest { states, ..search }));
        }
        jobs
    }

    /// Returns the simulations with the seed of the file. The scenario of a file from a search may
    /// not be made for simulation, which ignores its budgets.
    #[inline]
    fn simulations(
        &self,
        file: &Counterexample,
        declared: &AnyScenario,
        restored: &AnyScenario,
    ) -> Vec<Job> {
        let seed = match (&file.found_by, &file.run) {
            (FoundBy::Simulate { seed, .. }, _) => *seed,
            (_, Some(stall)) => stall.seed,
            // The fix may handle only the inputs of the file and of the search.
            (_, None) if declared.has_random_inputs() => 1,
            (_, None) => return Vec::new(),
        };
        let request = CheckRequest {
            engine: Some(Engine::Simulate),
            only: Some(file.invariant.clone()),
            seed,
            runs: Some(self.effort.sample(file)),
            repeats: file.simulation_in(declared).repeats(),
            ..CheckRequest::default()
        };

        let differs = restored.nodes > declared.nodes || restored.links != declared.links;
        let mut jobs = vec![Job::Simulate(Scope::Declared, declared.clone(), request.clone())];
        for other in [differs.then(|| restored.clone()), file.with_missing_faults(declared)] {
            jobs.extend(other.map(|it| Job::Simulate(Scope::FileFaults, it, request.clone())));
        }
        jobs
    }

    /// Returns `None` if a default check would add nothing to the file's own jobs.
    pub(super) fn role_of_default_check(&self, file: &Counterexample) -> Option<Role> {
        let FindingCheck { simulation, default_check, .. } = file.check();
        // A scenario that is only simulated has had its runs.
        if file.breaks_nothing() || self.engines == Engines::Simulation {
            return None;
        }
        if default_check.is_some() || self.effort.accepts_sample {
            return Some(Role::Judges);
        }
        let simulates = self.engines == Engines::Both && simulation != SimulationSetting::Off;
        let has_runs =
            matches!(file.found_by, FoundBy::Simulate { .. }) || self.declared.has_random_inputs();
        (simulates && !has_runs).then_some(Role::Warns)
    }

    /// Returns the budget of the default check for a file.
    fn budget_for(&self, file: &Counterexample) -> f64 {
        let budget = self.effort.budget(self.declared);
        match file.check().default_check {
            _ if self.effort.accepts_sample => budget,
            Some(recorded) => budget.min(recorded.factor()),
            None => budget.min(WARNING_BUDGET),
        }
    }

    /// Returns one check for the properties of all files, unless they are from checks with different
    /// settings, or need faults that the scenario lacks.
    #[inline]
    pub(super) fn default_checks(&self, files: &[KeptFile]) -> Vec<DefaultCheck> {
        let declared = self.declared;
        let file = |index: usize| &files[index].file;
        let repeats = CheckRequest::default().repeats_in(declared).unwrap_or(declared.repeats());
        let setting_of = |index: usize| match file(index).simulation_in(declared) {
            SimulationSetting::AsDeclared if repeats => SimulationSetting::InputsRepeat,
            SimulationSetting::AsDeclared => SimulationSetting::InputsOnce,
            recorded => recorded,
        };
        let with_properties_of = |files: &[usize]| {
            let has_failed = |name| files.iter().any(|index| file(*index).invariant == name);
            // The first search has followed the waypoints. No check with them can pass.
            let mut scenario = Scenario { waypoints: Vec::new(), ..declared.clone() };
            scenario.retain_invariants(|invariant| has_failed(invariant.name));
            scenario.simulation.progress.take_if(|goal| !has_failed(goal.name));
            if self.engines == Engines::Search && scenario.lacks_scripts() {
                // The generated requests are those of the model's other scenarios.
                scenario.keep_only_progress_goal();
            }
            scenario
        };

        let mut checks = Vec::new();
        let kind_of = |index| Some((self.role_of_default_check(file(index))?, setting_of(index)));
        for (role, setting) in distinct((0..files.len()).filter_map(kind_of)) {
            let files =
                Vec::from_iter((0..files.len()).filter(|it| kind_of(*it) == Some((role, setting))));
            let request = CheckRequest {
                budget: files.iter().map(|it| self.budget_for(file(*it))).fold(0.0, f64::max),
                simulates: self.engines == Engines::Both && setting != SimulationSetting::Off,
                repeats: setting.repeats(),
                ..CheckRequest::default()
            };
            let mut add = |scope, scenario, files| {
                checks.push(DefaultCheck {
                    role,
                    scope,
                    scenario,
                    request: request.clone(),
                    files,
                });
            };

            add(Scope::Declared, with_properties_of(&files), files.clone());
            for index in files {
                let alone = Scenario { goals: Vec::new(), ..with_properties_of(&[index]) };
                if let Some(wider) = file(index).with_missing_faults(&alone) {
                    add(Scope::FileFaults, wider, vec![index]);
                }
            }
        }
        checks
    }
}

/// Returns the scenario with the scheduler and the search bounds of the file, if those differ.
#[inline]
pub(super) fn with_scheduler_of(
    file: &Counterexample,
    scenario: &AnyScenario,
) -> Option<AnyScenario> {
    let protocol = scenario.protocol.runtime().scheduled_like(&file.protocol)?;
    (protocol != scenario.protocol).then(|| Scenario { protocol, ..scenario.clone() })
}

/// Returns whether the file violates a temporal property, or the fairness of a specification.
#[inline]
fn is_lasso(file: &Counterexample, restored: &AnyScenario) -> bool {
    let Some(invariant) = restored.find_invariant(&file.invariant) else { return false };
    if invariant.refinement().is_none() {
        return invariant.kind() == InvariantKind::Temporal;
    }
    // An old file has no `violation`, and its reason may have been edited.
    file.failure(restored).kind().is_some()
        || has_loop(file, &restored.clone().configured(&file.protocol))
}

/// Returns whether the steps of a file end in a loop that violates its invariant.
#[inline]
pub(super) fn has_loop(file: &Counterexample, scenario: &AnyScenario) -> bool {
    LivenessViolation::find(scenario, &file.steps, Some(&file.invariant))
        .is_some_and(|lasso| lasso.prefix.is_some())
}
