//! Exploring or simulating a scenario in a test, and asserting on the result.

use std::io::Write;
use std::sync::OnceLock;
use std::time::Duration;

use crate::counterexample::Counterexample;
use crate::counterexample::findings::{finish_search, finish_simulation};
use crate::counterexample::finish::Given;
use crate::explain::{CompactDiagram, RenderedTrace};
use crate::explore::coverage::Coverage;
use crate::explore::{Exploration, ExploreOptions};
use crate::protocol::{Protocol, Saved};
use crate::report::limitations::{
    blocked_timers, drift_note, explored_facts, guard_note, simulated_facts, stall_note,
};
use crate::report::{explored_verdict, simulated_verdict};
use crate::scenario::Scenario;
use crate::scenario::facts::{Facts, Note};
use crate::scenario::verdict::Verdict;
use crate::shrink::{EarlyStop, Effort};
use crate::simulate::campaign::{Extras, simulate};
use crate::simulate::{Campaign, Plans, RunId, Sampler, Simulation};
use crate::system::CheckedBy;
use crate::system::refinement::is_safety_only;
use crate::system::untyped::{AnyProtocol, AnyScenario};
use crate::testing::coverage::describe_coverage;
use crate::testing::failure::{failure_message, list_bounds};
use crate::testing::memory::cores;
use crate::testing::pass::PassReport;
use crate::testing::progress::TestObserver;
use crate::testing::{CheckSize, LimitReached, SimulationOptions};

/// The time limit for shrinking if steps are costly. The default budget ends long before it.
const COSTLY_SHRINK_LIMIT: Duration = Duration::from_secs(600);

/// The result of [`Scenario::check`], [`Scenario::explore`] or [`Scenario::simulate`]. Call
/// [`assert_holds`](Checked::assert_holds), [`assert_no_violation`](Checked::assert_no_violation) or
/// [`assert_violates`](Checked::assert_violates) on it, or read its statistics:
///
/// ```
/// # use splitbrain::{InvariantResult, Invariant, Nothing, NodeId, Outbox, Protocol, Scenario, Units};
/// # use splitbrain::serde::{Deserialize, Serialize};
/// # #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
/// # #[serde(crate = "splitbrain::serde")]
/// # struct Bell;
/// # impl Protocol for Bell {
/// #     type State = bool; type Message = Nothing; type Timer = ();
/// #     type Input = Nothing; type Event = Nothing;
/// #     fn start(&self, out: &mut Outbox<Self>) -> bool { out.set_timer((), 1.s()); false }
/// #     fn on_message(&self, _: &mut bool, _: NodeId, m: Nothing, _: &mut Outbox<Self>) { match m {} }
/// #     fn on_timeout(&self, rung: &mut bool, (): (), _: &mut Outbox<Self>) { *rung = true }
/// # }
/// # let any = |_: &Bell, _, _: &splitbrain::Node<Bell>| -> InvariantResult { Ok(()) };
/// # let scenario = Scenario::new("bells", Bell, 2).invariant(Invariant::node("any", "Any.", any));
/// // Two nodes, each with a bell that rings once.
/// let explored = scenario.explore().covered;
/// assert_eq!((explored.states, explored.transitions, explored.depth), (4, 4, 2));
/// let simulated = scenario.simulate(10, 1).covered;
/// assert_eq!((simulated.runs, simulated.paced_runs, simulated.steps), (10, 10, 40));
/// ```
#[derive(Clone, Debug)]
#[must_use = "a check has no effect unless you assert on its result"]
pub struct Checked<P: Protocol = AnyProtocol> {
    /// The verdict.
    pub verdict: Verdict,
    /// How much the check covered.
    pub covered: CheckSize,
    /// The first violation after shrinking, and the scenario in which it replays. That scenario may
    /// have fewer nodes.
    pub counterexample: Option<(Scenario<P>, Counterexample<P>)>,
    verdict_except_known: Verdict,
    /// Whether a check is inconclusive only because no search of the whole scenario has ended.
    pub(super) lacks_only_proof: bool,
    /// What a default check prints if it passes.
    pub(super) pass: Option<PassReport>,
    scenario: Scenario<P>,
    system: String,
    pub(super) facts: Facts,
    coverage: Option<Coverage>,
    /// What a pass does not show of the properties that were asked for.
    pub(super) caveats: Vec<String>,
    /// If an added run ended the simulation, the arguments that repeat it without such runs.
    pub(super) preempted: Option<SimulationOptions>,
    /// The result of that simulation, once it is needed.
    timed: OnceLock<Option<Box<Checked<P>>>>,
}

/// # Running one engine
// With the bound on each method, the compiler's error says what to write.
impl<P: Protocol> Scenario<P> {
    /// Explores every reachable state within the scenario's bounds, breadth first, and stops at the
    /// first violation.
    ///
    /// A large search uses all cores, through one thread pool that all tests of a process share.
    ///
    /// # Panics
    /// If the scenario is [invalid](Scenario::validate).
    #[doc(alias("model check", "spawn_bfs", "checker"))]
    #[track_caller]
    pub fn explore(&self) -> Checked<P>
    where
        P: Saved,
    {
        self.explore_within(Duration::MAX)
    }

    /// Like [`explore`](Scenario::explore), but stops after `time` on the wall clock. The verdict
    /// is then inconclusive, so [`assert_holds`](Checked::assert_holds) fails and says how far the
    /// search got.
    ///
    /// # Panics
    /// When the scenario is invalid.
    #[track_caller]
    pub fn explore_within(&self, time: Duration) -> Checked<P>
    where
        P: Saved,
    {
        self.explore_using(&ExploreOptions::new().reduce(false).time(time))
    }

    /// Like [`explore`](Scenario::explore), with options. By default they reduce the search, which
    /// gives the same verdict from fewer states.
    ///
    /// # Panics
    /// If the scenario is invalid, or does not match the options.
    #[track_caller]
    pub fn explore_using(&self, options: &ExploreOptions) -> Checked<P>
    where
        P: Saved,
    {
        run_exploration(&self.erased_saved(), options.clone())
            .unwrap_or_else(|why| panic!("{why}"))
            .typed(self)
    }

    /// Simulates `runs` random runs on all cores, stops at the first failure, and shrinks it. The
    /// same `seed` gives the same runs. Each is followed by short runs with frequent faults, which
    /// take about as many steps, and some by runs with long delays; see [`Sampler`].
    ///
    /// Unlike exploration, simulation cannot prove that a bug is absent. Clients repeat their
    /// inputs; see [`Scenario::client`].
    ///
    /// # Panics
    /// If the scenario is [invalid](Scenario::validate).
    #[doc(alias("spawn_simulation", "fuzz"))]
    #[track_caller]
    pub fn simulate(&self, runs: u64, seed: u64) -> Checked<P>
    where
        P: Saved,
    {
        self.simulate_within(runs, seed, Duration::MAX)
    }

    /// Like [`simulate`](Scenario::simulate), but stops after `time` on the wall clock, even in the
    /// middle of a run. The verdict is then inconclusive, unless a run has failed; its
    /// counterexample is shrunk only for the time that remains.
    ///
    /// # Panics
    /// When the scenario is invalid.
    #[track_caller]
    pub fn simulate_within(&self, runs: u64, seed: u64, time: Duration) -> Checked<P>
    where
        P: Saved,
    {
        self.simulate_using(&SimulationOptions::new(runs, seed).time_limit(time))
    }

    /// Like [`simulate`](Scenario::simulate), with settings such as the budget for shrinking and
    /// the violations to continue past.
    ///
    /// # Panics
    /// If the scenario is invalid, does not allow the plan, or lacks the invariant of a known
    /// violation.
    #[track_caller]
    pub fn simulate_using(&self, options: &SimulationOptions) -> Checked<P>
    where
        P: Saved,
    {
        let result = run_simulation(&self.erased_saved(), options);
        result.unwrap_or_else(|why| panic!("{why}")).typed(self)
    }
}

fn run_exploration(scenario: &AnyScenario, mut options: ExploreOptions) -> Result<Checked, String> {
    let mut observer = TestObserver::with_time_limit(&scenario.name, options.time);
    use_this_machine(&mut options.limits.threads, &mut options.limits.bytes);
    observer.limits.limit_states(options.limits.bytes);
    let explored =
        options.explore(scenario, &mut observer).map_err(|why| scenario.invalid(&why))?;
    let only = options.limits.only.as_deref();
    Ok(from_exploration(scenario, explored, Given::new(scenario), only, &mut observer))
}

/// Gives a search all cores and the available memory, unless it has its own limits.
pub(super) fn use_this_machine(threads: &mut usize, memory: &mut Option<usize>) {
    *memory = memory.or(TestObserver::memory_limit().map(|bytes| bytes as usize));
    if *threads == 0 {
        *threads = cores();
    }
}

/// `scenario` is the one that was searched.
pub(super) fn from_exploration(
    scenario: &AnyScenario,
    mut explored: Exploration,
    given: Given<'_>,
    only: Option<&str>,
    observer: &mut TestObserver,
) -> Checked {
    if let Some(index) = explored.found.iter().position(|it| Some(it.invariant.as_str()) == only) {
        explored.found.swap(0, index);
    }
    let finished = finish_search(&mut explored, scenario, given, 1, observer).pop();
    let counterexample = finished.map(|finished| (finished.scenario, finished.file));

    let covered = CheckSize {
        states: explored.states,
        transitions: explored.transitions,
        depth: explored.depth(),
        ..CheckSize::default()
    };
    let mut caveats = safety_only(scenario, CheckedBy::Exploration);
    caveats.extend(blocked_timers(scenario));
    if explored.cuts_behaviours() {
        let bounded = |name| format!("`{name}` holds only for the behaviours within the bounds");
        caveats.extend(scenario.temporal_names(only).into_iter().map(bounded));
    }
    let verdict = explored_verdict(scenario, &explored);
    let facts = explored_facts(scenario, &explored);
    Checked {
        verdict_except_known: verdict.clone(),
        lacks_only_proof: false,
        pass: None,
        verdict,
        covered,
        counterexample,
        scenario: scenario.clone(),
        system: scenario.headline(),
        facts,
        coverage: explored.coverage.clone(),
        caveats,
        preempted: None,
        timed: OnceLock::new(),
    }
}

fn run_simulation(scenario: &AnyScenario, options: &SimulationOptions) -> Result<Checked, String> {
    let SimulationOptions { runs, seed, sampler, time_limit, shrink_tries, ref known, .. } =
        *options;
    known.iter().try_for_each(|known| scenario.require_property(&known.invariant))?;
    if let Plans::Given(plan) = &options.plans {
        let name = &scenario.name;
        plan.validate_for(scenario)
            .map_err(|why| format!("the plan does not suit `{name}`: {why}"))?;
    }
    let campaign =
        Campaign { threads: cores(), plans: options.plans.clone(), ..Campaign::new(runs, seed) };
    let mut observer = TestObserver::with_time_limit(&scenario.name, time_limit);
    if shrink_tries.is_some() {
        observer.shrink_limit = Duration::MAX;
    } else if scenario.runs_programs() {
        observer.shrink_limit = COSTLY_SHRINK_LIMIT;
    }
    let extras = Extras { known, ..Extras::default() };
    let simulated = simulate(scenario, &campaign, sampler, extras, &mut observer)
        .map_err(|why| scenario.invalid(&why))?;
    let given = Given { known, ..Given::new(scenario) };
    Ok(from_simulation(given, options, &campaign, simulated, &mut observer))
}

/// Finishes the failure of a simulation, if it has one.
pub(super) fn from_simulation(
    given: Given<'_>,
    options: &SimulationOptions,
    campaign: &Campaign,
    mut simulated: Simulation,
    observer: &mut TestObserver,
) -> Checked {
    let SimulationOptions { sampler, shrink_tries, ref known, .. } = *options;
    let scenario = &given.simulation.applied_to(given.scenario);
    let states = scenario.profile().search_states.unwrap_or(Effort::default().states);
    let tries = shrink_tries.unwrap_or(Effort::default().tries);
    let effort = (tries > 0).then_some(Effort { tries, states, ..Effort::default() });
    let found = finish_simulation(&mut simulated, &campaign.plans, given, effort, observer);
    let stop = found.as_ref().and_then(|found| EarlyStop::of(&found.shrinking.stages));
    let counterexample = found.map(|found| (found.scenario, found.file));
    let preempted = match simulated.failure.as_ref().map(|failure| RunId::of(failure.run)) {
        Some(RunId::Tail(..)) if sampler == Sampler::Both => Some(Sampler::NoTail),
        Some(RunId::Paced(..)) if sampler.adds_paced() => Some(Sampler::Timed),
        _ => None,
    };
    let preempted = preempted.map(|sampler| options.clone().sampler(sampler));
    let mut covered = CheckSize::default();
    covered.add_runs(&simulated);
    let verdict_except_known = simulated_verdict(scenario, &simulated);
    if let Some(first) = simulated.known.first() {
        simulated.evidence.violation.get_or_insert_with(|| first.violation.clone());
    }
    let verdict = simulated_verdict(scenario, &simulated);
    let mut facts = simulated_facts(scenario, campaign, &simulated);
    if let Some((shrunk, file)) = &counterexample {
        // What the runs did not exercise is irrelevant next to a counterexample.
        facts.notes = Vec::from_iter(stall_note(scenario, &simulated).map(Note::Other));
        facts.notes.extend(guard_note(scenario, &verdict).map(Note::Other));
        let shrunk = &file.facts(shrunk).with_cuts(shrunk);
        facts.notes.extend(drift_note(shrunk, &file.invariant, &file.steps));
    }
    let mut system = scenario.describe_simulation(&campaign.plans, &simulated);
    let is_out_of_time = matches!(observer.limits.reached(), Some(LimitReached::Time(_)));
    if observer.shrink_timed_out || is_out_of_time && effort.is_some() && counterexample.is_some() {
        system.push_str(
            "; shrinking reached its time limit, so the counterexample may not be minimal",
        );
    } else if stop == Some(EarlyStop::OutOfBudget) {
        system.push_str("; shrinking ran out of budget, so the counterexample may not be minimal");
    }
    let mut caveats = safety_only(scenario, CheckedBy::Simulation);
    for known in known {
        let name = known.name();
        let runs = Vec::from_iter(simulated.known.iter().filter(|run| run.name == name));
        let text = known.describe(runs.len() as u64, runs.first().map(|run| run.id.to_string()));
        facts.notes.push(Note::Other(text.clone()));
        caveats.push(text);
    }
    let scenario = scenario.clone();
    Checked {
        verdict,
        verdict_except_known,
        lacks_only_proof: false,
        pass: None,
        covered,
        counterexample,
        scenario,
        system,
        facts,
        coverage: None,
        caveats,
        preempted,
        timed: OnceLock::new(),
    }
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
        let extension =
            if fitted.recovery_phase.is_some() { ", or more with slow timers," } else { "" };
        let healed = match &self.storm.progress {
            Some(goal) => {
                format!(", then up to {}{extension} for `{}`", self.storm.healed, goal.name)
            }
            None => String::new(),
        };
        let name = &self.name;
        let fault_phase = match plans {
            Plans::Given(plan) => format!("a written plan of {}", plan.stormy),
            Plans::Drawn | Plans::Preset(_) => {
                format!("faults for up to {}", fitted.fault_phase.unwrap_or(self.storm.stormy))
            }
        };
        let mut items = self.runs_in_words();
        let kinds = tally.occurred().describe();
        items.push(format!("{fault_phase}: {kinds}{healed}"));
        format!("{name}, simulated: {}", list_bounds(self, &items))
    }

    fn headline(&self) -> String {
        format!("{}: {}", self.name, list_bounds(self, &self.in_words()))
    }

    pub(super) fn invalid(&self, why: &str) -> String {
        format!("the scenario `{}` is invalid: {why}", self.name)
    }
}

impl Checked {
    pub(super) fn typed<P: Protocol>(self, original: &Scenario<P>) -> Checked<P> {
        let typed = |(scenario, file): (AnyScenario, Counterexample)| {
            let (mut scenario, file) = (original.with_nodes(scenario.nodes), file.typed::<P>());
            // A check may have widened the bounds of the scheduler.
            if let Some((wider, _)) = scenario.protocol.runtime().widened()
                && wider == file.protocol
            {
                scenario.protocol = wider;
            }
            (scenario, file)
        };
        let counterexample = self.counterexample.map(typed);
        let Checked { verdict, covered, system, facts, caveats, preempted, .. } = self;
        let scenario = original.clone();
        Checked {
            verdict,
            coverage: self.coverage,
            verdict_except_known: self.verdict_except_known,
            lacks_only_proof: self.lacks_only_proof,
            pass: self.pass,
            covered,
            counterexample,
            scenario,
            system,
            facts,
            caveats,
            preempted,
            timed: OnceLock::new(),
        }
    }
}

impl<P: Saved> Checked<P> {
    /// Asserts that the check finished, no invariant was violated, and every goal was reached.
    /// The bounds, the assumptions and notes on what may not have been exercised are printed, for
    /// `--nocapture`.
    ///
    /// If a bound cut behaviours off from a temporal property, a refinement was checked for safety
    /// only, a timer may wait forever for a crashed node, or a check has too few simulated runs, one
    /// line says so even without `--nocapture`.
    ///
    /// # Panics
    /// If the verdict is violated, inconclusive or vacuous. For a violation, the message shows the
    /// invariant, the reason and the trace. The counterexample and a diagram are saved in
    /// `target/splitbrain`, or in the folder that `SPLITBRAIN_FOUND` names.
    #[doc(alias = "assert_properties")]
    #[track_caller]
    pub fn assert_holds(&self) {
        self.assert_pass(&self.verdict);
    }

    /// Like [`assert_holds`](Checked::assert_holds), but also accepts a [`check`](Scenario::check)
    /// whose search was too large to finish. This is the test for a draft without bounds.
    ///
    /// Every property must have been sampled, or proved within bounds that the check chose. Every
    /// goal must have been reached, every requested fault must be possible, and no run may be
    /// undecided. The verdict stays inconclusive, and what was proved and what was sampled is
    /// printed even without `--nocapture`.
    ///
    /// # Panics
    /// If one of those conditions fails, a limit on time or memory has ended the required work, or
    /// there is a violation. The result of `explore` or `simulate` must hold.
    #[track_caller]
    pub fn assert_no_violation(&self) {
        if self.verdict.holds() || !self.lacks_only_proof {
            return self.assert_holds();
        }
        let _ = std::io::stderr().write_all(self.pass_text(&self.verdict).as_bytes());
    }

    fn pass_text(&self, verdict: &Verdict) -> String {
        let Some(pass) = &self.pass else {
            return format!("{verdict}{}\nscenario {}\n", self.notes(), self.system);
        };
        pass.render(&self.scenario.name, verdict.holds(), &self.facts.notes)
    }

    /// Like [`assert_holds`](Checked::assert_holds), but accepts the
    /// [known violations](SimulationOptions::known_violation). It prints how many runs each has
    /// ended, even without `--nocapture`.
    ///
    /// # Panics
    /// As `assert_holds` for the other runs, or if there are none.
    #[track_caller]
    pub fn assert_holds_except_known(&self) {
        self.assert_pass(&self.verdict_except_known);
    }

    #[track_caller]
    fn assert_pass(&self, verdict: &Verdict) {
        if verdict.holds() {
            let name = &self.scenario.name;
            eprint!("{}", self.pass_text(verdict));
            if !self.caveats.is_empty() {
                // `cargo test` captures `eprint!`, but not direct writes to stderr.
                let line = format!("{name}: {}\n", self.caveats.join("; "));
                let _ = std::io::stderr().write_all(line.as_bytes());
            }
            return;
        }
        match &self.counterexample {
            Some(_) => {
                panic!("{}{}\nscenario {}", self.failure_message(), self.notes(), self.system)
            }
            None if self.lacks_only_proof => panic!(
                "{verdict}{}\nnote: only the proof is missing, so `assert_no_violation` accepts this \
                 result\nscenario {}",
                self.notes(),
                self.system
            ),
            None => panic!("{verdict}{}\nscenario {}", self.notes(), self.system),
        }
    }

    /// Asserts that the invariant called `invariant` is violated, and returns the counterexample.
    ///
    /// If a tail run or a paced run ended a simulation by violating another invariant, the
    /// simulation is repeated without that kind of run.
    ///
    /// # Panics
    /// If nothing or a different invariant is violated, or if the scenario has no such invariant.
    #[doc(alias = "assert_any_discovery")]
    #[track_caller]
    pub fn assert_violates(&self, invariant: &str) -> &Counterexample<P> {
        self.scenario.require_property(invariant).unwrap_or_else(|why| panic!("{why}"));
        match &self.counterexample {
            Some((_, file)) if file.invariant == invariant => file,
            Some(_) => {
                if let Some(file) = self.preempted_counterexample(invariant) {
                    return file;
                }
                panic!(
                    "`{invariant}` should be violated, but another invariant is\n{}",
                    self.failure_message()
                );
            }
            None => {
                panic!(
                    "`{invariant}` should be violated\n{}\n{}",
                    self.system,
                    self.verdict_with_notes()
                )
            }
        }
    }

    /// Returns the bounds, notes and omissions that qualify the verdict.
    pub fn facts(&self) -> &Facts {
        &self.facts
    }

    /// Returns the coverage of the search, if [`ExploreOptions::coverage`] has asked for it.
    /// Assertions print it, for `--nocapture`.
    pub fn coverage(&self) -> Option<&Coverage> {
        self.coverage.as_ref()
    }

    /// Returns the counterexample as a trace that can be rendered as text or as a diagram.
    #[doc(alias = "trace")]
    pub fn render(&self) -> Option<RenderedTrace> {
        let (scenario, file) = self.counterexample.as_ref()?;
        Some(file.render(scenario))
    }

    /// Returns the compact diagram of the counterexample, which a failed assertion prints.
    pub fn diagram(&self) -> Option<CompactDiagram> {
        let (scenario, file) = self.counterexample.as_ref()?;
        Some(file.diagram(scenario))
    }

    /// Returns the violation of `invariant` that the simulation finds with fewer kinds of run.
    fn preempted_counterexample(&self, invariant: &str) -> Option<&Counterexample<P>> {
        let options = self.preempted.as_ref()?;
        let simulate = || {
            let repeated = run_simulation(&self.scenario.erased_saved(), options).ok()?;
            Some(Box::new(repeated.typed(&self.scenario)))
        };
        let repeated = self.timed.get_or_init(simulate).as_ref()?;
        let (_, file) = repeated.counterexample.as_ref()?;
        if file.invariant == invariant {
            Some(file)
        } else {
            repeated.preempted_counterexample(invariant)
        }
    }

    fn verdict_with_notes(&self) -> String {
        format!("{}{}", self.verdict, self.notes())
    }

    fn notes(&self) -> String {
        let runs = self.facts.undecided_runs.iter().map(|run| format!("\n\n{}", run.diagram));
        let notes = self.facts.notes.iter().map(|note| format!("\nnote: {note}"));
        let coverage = self
            .coverage
            .iter()
            .map(|coverage| describe_coverage(&self.scenario.erased(), coverage));
        runs.chain(notes).chain(coverage).collect()
    }

    /// Returns the failure message for the violation, and saves the counterexample.
    fn failure_message(&self) -> String {
        let Some((scenario, file)) = &self.counterexample else { return String::new() };
        failure_message(&scenario.erased_saved(), &file.untyped())
    }
}
