//! [`Scenario::explore`] and [`Scenario::simulate`]: converts their options to presets of the check.

use std::time::Duration;

use crate::check::report::Finding;
use crate::check::{CheckReport, CheckRequest};
use crate::explore::ExploreOptions;
use crate::protocol::{Protocol, Saved};
use crate::scenario::Scenario;
use crate::shrink::Effort;
use crate::simulate::campaign::Extras;
use crate::simulate::{Campaign, Plans, RunId, Sampler};
use crate::system::untyped::AnyScenario;
use crate::testing::environment::Environment;
use crate::testing::error::TestError;
use crate::testing::memory::cores;
use crate::testing::progress::TestObserver;
use crate::testing::settings::{Settings, default_effort, run_request, use_this_machine};
use crate::testing::{Checked, SimulationOptions};

/// The time limit for shrinking if steps are costly. The default budget ends long before it.
const COSTLY_SHRINK_LIMIT: Duration = Duration::from_secs(600);

/// # Running one engine
// With the bound on each method, the compiler's error says what to write.
impl<P: Protocol> Scenario<P> {
    /// Explores every reachable state within the scenario's bounds, breadth first, and stops at the
    /// first violation. Unlike [`explore_using`](Scenario::explore_using), it does not
    /// [reduce](ExploreOptions::reduce) the search.
    ///
    /// A large search uses all cores, through one thread pool that all tests of a process share.
    ///
    /// For an example, see [`Checked`](crate::testing::Checked#example).
    ///
    /// # Panics
    /// If the scenario is [invalid](Scenario::validate).
    #[doc(alias("model check", "spawn_bfs", "checker"))]
    #[track_caller]
    pub fn explore(&self) -> Checked<P>
    where
        P: Saved,
    {
        self.explore_using(&ExploreOptions::new().reduce(false))
    }

    /// Like [`explore`](Scenario::explore), with options. By default they reduce the search, which
    /// gives the same verdict from fewer states.
    ///
    /// For an example, see [`ExploreOptions`].
    ///
    /// # Panics
    /// If the scenario is invalid, or does not match the options.
    #[track_caller]
    pub fn explore_using(&self, options: &ExploreOptions) -> Checked<P>
    where
        P: Saved,
    {
        let outcome = run_exploration(&self.erased_saved(), options.clone());
        Checked::new(self, outcome.unwrap_or_else(|why| panic!("{why}")))
    }

    /// Simulates `runs` random runs on all cores, stops at the first failure, and shrinks it. The
    /// same `seed` gives the same runs. Each is followed by short runs with frequent faults, which
    /// take about as many steps, and some by runs with long delays; see [`Sampler`].
    ///
    /// `SPLITBRAIN_BUDGET` [multiplies](crate::testing#more-work-and-other-seeds) `runs`, and
    /// `SPLITBRAIN_SEED` changes `seed`.
    ///
    /// Unlike exploration, simulation cannot prove that a bug is absent. If clients send their scripts
    /// once, a pass is followed by a short check in which they repeat them; see [`Checked::warnings`].
    ///
    /// For an example, see [`Checked`](crate::testing::Checked#example).
    ///
    /// # Panics
    /// If the scenario is [invalid](Scenario::validate), or the value of one of these variables is.
    #[doc(alias("spawn_simulation", "fuzz"))]
    #[track_caller]
    pub fn simulate(&self, runs: u64, seed: u64) -> Checked<P>
    where
        P: Saved,
    {
        self.simulate_using(&SimulationOptions::new(runs, seed))
    }

    /// Like [`simulate`](Scenario::simulate), with settings such as the budget for shrinking and
    /// the violations to continue past.
    ///
    /// For an example, see [`SimulationOptions`].
    ///
    /// # Panics
    /// If the scenario is invalid, does not allow the plan, or lacks the invariant of a known
    /// violation.
    #[track_caller]
    pub fn simulate_using(&self, options: &SimulationOptions) -> Checked<P>
    where
        P: Saved,
    {
        let outcome = run_simulation(&self.erased_saved(), options);
        Checked::new(self, outcome.unwrap_or_else(|why| panic!("{why}")))
    }
}

fn run_exploration(
    scenario: &AnyScenario,
    mut options: ExploreOptions,
) -> Result<(CheckReport, Settings), TestError> {
    let mut observer = TestObserver::with_time_limit(&scenario.name, options.time);
    use_this_machine(&mut options.limits.threads, &mut options.limits.bytes);
    observer.limits.limit_states(options.limits.bytes);
    observer.threads = options.limits.threads;
    run_request(scenario, "", &CheckRequest::search(options), &mut observer)
}

pub(super) fn run_simulation(
    scenario: &AnyScenario,
    options: &SimulationOptions,
) -> Result<(CheckReport, Settings), TestError> {
    let SimulationOptions { runs, seed, sampler, time_limit, shrink_tries, ref known, .. } =
        *options;
    let environment = Environment::read()?;
    let (runs, seed) = (environment.runs(runs), environment.seed(seed));

    for known in known {
        scenario.require_property(&known.invariant).map_err(TestError::UnknownProperty)?;
    }
    if let Plans::Given(plan) = &options.plans
        && let Err(reason) = plan.validate_for(scenario)
    {
        return Err(TestError::UnsuitablePlan { scenario: scenario.name.clone(), reason });
    }

    let threads = if options.threads == 0 { cores() } else { options.threads };
    let campaign = Campaign { threads, plans: options.plans.clone(), ..Campaign::new(runs, seed) };
    let mut request = CheckRequest::simulation(campaign, sampler, Extras::default());
    request.known.clone_from(known);
    request.warnings.short_checks = true;
    request.shrinking = match shrink_tries {
        None => Some(default_effort(scenario)),
        Some(0) => None,
        Some(tries) => Some(Effort { tries, ..default_effort(scenario) }),
    };

    let mut observer = TestObserver::with_time_limit(&scenario.name, environment.time(time_limit));
    observer.threads = threads;
    if shrink_tries.is_some() {
        observer.shrink_limit = Duration::MAX;
    } else if scenario.runtime_kind().is_programs() {
        observer.shrink_limit = COSTLY_SHRINK_LIMIT;
    }

    let (mut report, settings) = run_request(scenario, "", &request, &mut observer)?;
    environment.add_note(&mut report);
    let preempted = without_added_runs(options, &report);
    Ok((report, Settings { preempted, ..settings }))
}

/// If an added run has ended a simulation, returns the options that leave out its kind of run.
fn without_added_runs(
    options: &SimulationOptions,
    report: &CheckReport,
) -> Option<SimulationOptions> {
    let Finding::Simulated(_, simulated) = &report.finding else { return None };
    let sampler = match RunId::of(simulated.failure.as_ref()?.run) {
        RunId::Tail(..) if options.sampler == Sampler::Both => Sampler::NoTail,
        RunId::Paced(..) if options.sampler.adds_paced() => Sampler::Timed,
        _ => return None,
    };
    Some(options.clone().sampler(sampler))
}
