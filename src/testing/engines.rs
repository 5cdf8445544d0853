//! Exploring or simulating a scenario in a test, and converting the result to an [`Outcome`].

use std::time::Duration;

use crate::check::Warnings;
use crate::counterexample::findings::{finish_search, finish_simulation};
use crate::counterexample::finish::Given;
use crate::explore::{Exploration, ExploreOptions};
use crate::protocol::{Protocol, Saved};
use crate::report::early_timeout::early_timeout_note;
use crate::report::limitations::{
    drift_note, explored_facts, guard_note, pause_note, simulated_facts,
};
use crate::report::{explored_verdict, simulated_verdict};
use crate::scenario::Scenario;
use crate::scenario::facts::Note;
use crate::shrink::{EarlyStop, Effort};
use crate::simulate::campaign::{Extras, simulate};
use crate::simulate::{Campaign, Plans, RunId, Sampler, Simulation};
use crate::system::CheckedBy;
use crate::system::refinement::is_safety_only;
use crate::system::untested::key_caveats;
use crate::system::untyped::AnyScenario;
use crate::testing::error::TestError;
use crate::testing::memory::cores;
use crate::testing::outcome::{Details, FinishedFinding, Outcome, Source};
use crate::testing::progress::TestObserver;
use crate::testing::{CheckSize, Checked, LimitReached, SimulationOptions};
use crate::util::words::to_strings;

/// The time limit for shrinking if steps are costly. The default budget ends long before it.
const COSTLY_SHRINK_LIMIT: Duration = Duration::from_secs(600);

/// The width up to which the bounds of real programs share a line.
const LIST_WIDTH: usize = 140;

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
    /// Unlike exploration, simulation cannot prove that a bug is absent. If clients send their scripts
    /// once, a pass is followed by a short check in which they repeat them; see [`Checked::warnings`].
    ///
    /// For an example, see [`Checked`](crate::testing::Checked#example).
    ///
    /// # Panics
    /// If the scenario is [invalid](Scenario::validate).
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
) -> Result<Outcome, TestError> {
    let mut observer = TestObserver::with_time_limit(&scenario.name, options.time);
    use_this_machine(&mut options.limits.threads, &mut options.limits.bytes);
    observer.limits.limit_states(options.limits.bytes);
    observer.threads = options.limits.threads;
    let mut explored = options
        .explore(scenario, &mut observer)
        .map_err(|reason| TestError::invalid(&scenario.name, reason))?;

    let only = options.limits.only.as_deref();
    let given = Given::new(scenario);
    let mut finding = from_exploration(scenario, &mut explored, given, only, &mut observer);
    if options.limits.all_invariants && !explored.found.is_empty() {
        explored.found.remove(0);
        let others = finish_search(&mut explored, scenario, given, usize::MAX, &mut observer);
        finding.others = others.into_iter().map(|it| (it.scenario, it.file)).collect();
    }
    Ok(Outcome {
        finding,
        covered: CheckSize::default().with_search(&explored),
        source: Source::Exploration { coverage: explored.coverage },
    })
}

/// Gives a search all cores and the available memory, unless it has its own limits.
pub(super) fn use_this_machine(threads: &mut usize, memory: &mut Option<usize>) {
    *memory = memory.or(TestObserver::memory_limit().map(|bytes| bytes as usize));
    if *threads == 0 {
        *threads = cores();
    }
}

/// Finishes the violation of a search, if it has one. `scenario` is the one that was searched.
/// This updates the violations and the evidence of `explored`, but not its counts.
pub(super) fn from_exploration(
    scenario: &AnyScenario,
    explored: &mut Exploration,
    given: Given<'_>,
    only: Option<&str>,
    observer: &mut TestObserver,
) -> FinishedFinding {
    if let Some(index) = explored.found.iter().position(|it| Some(it.invariant.as_str()) == only) {
        explored.found.swap(0, index);
    }
    let finished = finish_search(explored, scenario, given, 1, observer).pop();
    if let Some(finished) = &finished {
        explored.evidence.violation = Some(finished.violation());
        explored.verdict = explored.evidence.verdict();
    }
    let counterexample = finished.map(|finished| (finished.scenario, finished.file));

    let mut caveats = safety_only(scenario, CheckedBy::Exploration);
    caveats.extend(key_caveats(scenario).iter().map(|note| note.to_string()));
    if explored.cuts_behaviours() {
        let bounded = |name| format!("`{name}` holds only for the behaviours within the bounds");
        caveats.extend(scenario.temporal_names(only).into_iter().map(bounded));
    }

    let verdict = explored_verdict(scenario, explored);
    let facts = explored_facts(scenario, explored);
    let headline = scenario.headline();
    let time_limit = observer.time_limit;
    let details =
        Details { verdict_except_known: verdict.clone(), headline, facts, caveats, time_limit };
    FinishedFinding { verdict, counterexample, others: Vec::new(), details }
}

pub(super) fn run_simulation(
    scenario: &AnyScenario,
    options: &SimulationOptions,
) -> Result<Outcome, TestError> {
    let SimulationOptions { runs, seed, sampler, time_limit, shrink_tries, ref known, .. } =
        *options;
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
    let mut observer = TestObserver::with_time_limit(&scenario.name, time_limit);
    observer.threads = threads;
    if shrink_tries.is_some() {
        observer.shrink_limit = Duration::MAX;
    } else if scenario.runtime_kind().is_programs() {
        observer.shrink_limit = COSTLY_SHRINK_LIMIT;
    }

    let extras = Extras { known, ..Extras::default() };
    let mut simulated = simulate(scenario, &campaign, sampler, extras, &mut observer)
        .map_err(|reason| TestError::invalid(&scenario.name, reason))?;
    let given = Given { known, ..Given::new(scenario) };
    let mut finding = from_simulation(given, options, &campaign, &mut simulated, &mut observer);
    let mut warnings = Warnings::default();
    if finding.details.verdict_except_known.holds() {
        let protocol = scenario.protocol.setting_aside(known);
        let scenario = AnyScenario { protocol, ..scenario.clone() };
        warnings = Warnings::of_simulation(&scenario, &campaign, &mut observer);
    }
    finding.take_violation(&warnings);

    let mut covered = CheckSize::default();
    covered.add_runs(&simulated);
    let source =
        Source::Simulation { preempted: without_added_runs(options, &simulated), warnings };
    Ok(Outcome { finding, covered, source })
}

/// Finishes the failure of a simulation, if it has one. This updates the evidence of `simulated`,
/// in which a known violation then counts too.
pub(super) fn from_simulation(
    given: Given<'_>,
    options: &SimulationOptions,
    campaign: &Campaign,
    simulated: &mut Simulation,
    observer: &mut TestObserver,
) -> FinishedFinding {
    let SimulationOptions { shrink_tries, ref known, .. } = *options;
    let scenario = &given.simulation.applied_to(given.scenario);
    let states = scenario.profile().search_states.unwrap_or(Effort::default().states);
    let tries = shrink_tries.unwrap_or(Effort::default().tries);
    let effort = (tries > 0).then_some(Effort { tries, states, ..Effort::default() });
    let found = finish_simulation(simulated, &campaign.plans, given, effort, observer);
    let stop = found.as_ref().and_then(|found| EarlyStop::of(&found.shrinking.stages));
    if let Some(found) = &found {
        simulated.evidence.violation = Some(found.violation());
    }
    let counterexample = found.map(|found| (found.scenario, found.file));

    // A known violation still fails `assert_holds`.
    let verdict_except_known = simulated_verdict(scenario, simulated);
    if let Some(first) = simulated.known.first() {
        simulated.evidence.violation.get_or_insert_with(|| first.violation.clone());
    }
    let verdict = simulated_verdict(scenario, simulated);

    let mut facts = simulated_facts(scenario, campaign, simulated);
    if let Some((shrunk, file)) = &counterexample {
        // What the runs did not exercise is irrelevant next to a counterexample.
        facts.notes = Vec::from_iter(pause_note(scenario, campaign, simulated).map(Note::Other));
        facts.notes.extend(guard_note(scenario, &verdict).map(Note::Other));
        let shrunk = &file.failure(shrunk).with_cuts(shrunk);
        facts.notes.extend(drift_note(shrunk, &file.invariant, &file.steps));
        if simulated.failure.as_ref().is_some_and(|original| original.trace != file.steps) {
            facts.notes.extend(early_timeout_note(shrunk, &file.steps));
        }
    }

    let mut headline = scenario.describe_simulation(&campaign.plans, simulated);
    let is_out_of_time = matches!(observer.limits.reached(), Some(LimitReached::Time(_)));
    if observer.shrink_timed_out || is_out_of_time && effort.is_some() && counterexample.is_some() {
        headline.push_str(
            "; shrinking reached its time limit, so the counterexample may not be minimal",
        );
    } else if stop == Some(EarlyStop::OutOfBudget) {
        headline
            .push_str("; shrinking ran out of budget, so the counterexample may not be minimal");
    }

    let mut caveats = safety_only(scenario, CheckedBy::Simulation);
    let clamped = facts.notes.iter().filter(|note| matches!(note, Note::ClampedClock(_)));
    caveats.extend(clamped.map(ToString::to_string));
    for known in known {
        let name = known.name();
        let runs = Vec::from_iter(simulated.known.iter().filter(|run| run.name == name));
        let text = known.describe(runs.len() as u64, runs.first().map(|run| run.id.to_string()));
        facts.notes.push(Note::Other(text.clone()));
        caveats.push(text);
    }

    let time_limit = observer.time_limit;
    let details = Details { verdict_except_known, headline, facts, caveats, time_limit };
    FinishedFinding { verdict, counterexample, others: Vec::new(), details }
}

/// If an added run has ended a simulation, returns the options that leave out its kind of run.
fn without_added_runs(
    options: &SimulationOptions,
    simulated: &Simulation,
) -> Option<SimulationOptions> {
    let sampler = match RunId::of(simulated.failure.as_ref()?.run) {
        RunId::Tail(..) if options.sampler == Sampler::Both => Sampler::NoTail,
        RunId::Paced(..) if options.sampler.adds_paced() => Sampler::Timed,
        _ => return None,
    };
    Some(options.clone().sampler(sampler))
}

/// Returns a caveat for each refinement of which the check shows only safety.
fn safety_only(scenario: &AnyScenario, by: CheckedBy) -> Vec<String> {
    let refinements =
        scenario.invariants.iter().filter(|invariant| is_safety_only(scenario, invariant, by));
    refinements.map(|invariant| format!("`{}` holds for safety only", invariant.name)).collect()
}

impl AnyScenario {
    fn describe_simulation(&self, plans: &Plans, simulated: &Simulation) -> String {
        let Simulation { tally, fitted, .. } = simulated;
        let extension = if fitted.is_extended { ", or more in a slow run," } else { "" };
        let recovery_phase = match &self.simulation.progress {
            Some(goal) => {
                format!(
                    ", then up to {}{extension} for `{}`",
                    self.simulation.progress_timeout(),
                    goal.name
                )
            }
            None => String::new(),
        };
        let name = &self.name;
        let fault_phase = match plans {
            Plans::Given(plan) => format!("a written plan of {}", plan.stormy),
            Plans::Drawn | Plans::Preset(_) => {
                format!(
                    "faults for up to {}",
                    fitted.fault_phase.unwrap_or(self.simulation.max_fault_phase())
                )
            }
        };

        let mut items = to_strings(&self.simulation_bounds());
        let kinds = tally.occurred().describe();
        items.push(format!("{fault_phase}: {kinds}{recovery_phase}"));
        format!("{name}, simulated: {}", list_bounds(self, &items))
    }

    fn headline(&self) -> String {
        format!("{}: {}", self.name, list_bounds(self, &to_strings(&self.exploration_bounds())))
    }
}

/// Joins bounds and assumptions. Real programs have too many for one line.
fn list_bounds(scenario: &AnyScenario, items: &[String]) -> String {
    let wraps = scenario.runtime_kind().is_programs();
    let mut lines: Vec<String> = Vec::new();
    for item in items {
        match lines.last_mut() {
            Some(line) if !wraps || line.len() + item.len() < LIST_WIDTH => {
                *line += &format!("; {item}");
            }
            _ => lines.push(item.clone()),
        }
    }
    lines.join("\n  ")
}
