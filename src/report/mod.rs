//! What the engines found, as plain data: printed by command lines, written as JSON.

pub(crate) mod found;
pub(crate) mod recheck;
mod replayed_file;

pub use recheck::Recheck;
pub use replayed_file::{ReplayOutcome, ReplayReport};

use std::collections::BTreeMap;

use serde::Serialize;

use crate::counterexample::{Counterexample, FoundBy};
use crate::explain::{Ending, Story};
use crate::explore::coverage::Coverage;
use crate::explore::{Exploration, Found, Searched};
use crate::observer::{GRACE, Observer, Undisturbed};
use crate::protocol::{Protocol, Saved};
use crate::report::found::{of_failure, of_found};
use crate::scenario::Scenario;
use crate::shrink::{Effort, Minimality, Stage};
use crate::simulate::{Campaign, Failure, Guided, Kept, Later, Measured, Simulation, Tally};
use crate::system::untyped::{AnyScenario, untyped_steps};
use crate::verdict::{Evidence, Verdict};

/// Returns the verdict of an exploration as users get it: vacuous if there was nothing to check.
pub(crate) fn explored_verdict(scenario: &AnyScenario, explored: &Exploration) -> Verdict {
    verdict_of(scenario, &explored.evidence, false)
}

/// The same for a simulation, which also checks the progress goal.
pub(crate) fn simulated_verdict(scenario: &AnyScenario, simulated: &Simulation) -> Verdict {
    verdict_of(scenario, &simulated.evidence, scenario.storm.progress.is_some())
}

fn verdict_of(scenario: &AnyScenario, evidence: &Evidence, checks_progress: bool) -> Verdict {
    let mut evidence = evidence.clone();
    let has_checks = checks_progress || scenario.invariants.len() + scenario.goals.len() > 0;
    if !has_checks && evidence.unreached.is_empty() {
        let nothing = "anything to check, for it has no invariant and no goal";
        evidence.unreached.push(nothing.to_string());
    }
    evidence.verdict().in_names(scenario)
}

/// The system that was checked, in words.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct SystemReport {
    /// The model.
    pub model: String,
    /// The scenario.
    pub scenario: String,
    /// The deliberate mistake, if any.
    pub bug: Option<String>,
    /// The numbers it was built from.
    pub parameters: BTreeMap<String, u64>,
    /// What bounds or weakens a verdict on it.
    pub bounds: Vec<String>,
    /// What bounds or weakens a verdict on its simulated runs.
    pub assumptions: Vec<String>,
    /// The only invariant that was looked at, if one was named.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only: Option<String>,
    /// Its invariants: name, sentence, and what each looks at.
    pub invariants: Vec<(String, String, String)>,
    /// Its goals: name and sentence.
    pub goals: Vec<(String, String)>,
    /// What each simulated run must come to in the time that it has behind its storm: name,
    /// sentence, and that time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress: Option<(String, String, String)>,
}

impl SystemReport {
    /// The words of a scenario.
    pub fn of<P: Protocol>(scenario: &Scenario<P>) -> SystemReport {
        let invariant = |held: &crate::scenario::invariant::Invariant<P>| {
            (held.name.to_string(), held.sentence.to_string(), held.looks_at().to_string())
        };
        SystemReport {
            model: scenario.model.clone(),
            scenario: scenario.name.clone(),
            bug: scenario.bug.clone(),
            parameters: scenario.parameters.clone(),
            bounds: scenario.in_words(),
            assumptions: scenario.runs_in_words(),
            only: None,
            invariants: scenario.invariants.iter().map(invariant).collect(),
            goals: scenario
                .goals
                .iter()
                .map(|goal| (goal.name.to_string(), goal.sentence.to_string()))
                .collect(),
            progress: scenario.storm.progress.as_ref().map(|goal| {
                let within = scenario.storm.healed.to_string();
                (goal.name.to_string(), goal.sentence.to_string(), within)
            }),
        }
    }

    /// With that invariant alone, if one is named: the others were not looked at.
    pub(crate) fn only(mut self, only: Option<&str>) -> SystemReport {
        if let Some(only) = only {
            self.only = Some(only.to_string());
            self.invariants.retain(|(name, ..)| name == only);
            self.progress = self.progress.filter(|(name, ..)| name == only);
        }
        self
    }
}

/// What an exploration found and covered.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct ExploreReport {
    /// What was explored.
    pub system: SystemReport,
    /// What the exploration says.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// Different states.
    pub states: usize,
    /// Steps from them.
    pub transitions: u64,
    /// The greatest depth.
    pub depth: u32,
    /// States at each depth.
    pub levels: Vec<usize>,
    /// Whether every reachable state within the bounds was expanded.
    pub exhausted: bool,
    /// Where it was ended early: the depth up to which every schedule was checked.
    pub completed: Option<u32>,
    /// Bounds that forbade something possible, in words.
    pub cut: Vec<String>,
    /// Each goal, with the least depth at which it was reached.
    pub goals: Vec<(String, Option<u32>)>,
    /// How often each marked line ran, also in the continuation that does not settle.
    pub marks: BTreeMap<String, u64>,
    /// Worlds in which nothing was on its way to a live node.
    pub quiet: u64,
    /// The invariants by which it recovers, each with the most timeouts that it takes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub recovers: Vec<(String, u32)>,
    /// What was shown of each `recovers` and `settles` invariant that holds, with the cases covered.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub recovery: Vec<String>,
    /// What may not have been put to the test, in words.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub untested: Vec<String>,
    /// The waypoints gone by, with the length of the way to each.
    pub waypoints: Vec<(String, usize)>,
    /// How it was searched.
    pub searched: Searched,
    /// What was covered, if it was asked for and the search knows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub coverage: Option<Coverage>,
    /// The violations found, each by its shortest trace.
    pub counterexamples: Vec<CounterexampleReport>,
}

impl ExploreReport {
    /// The report of an exploration.
    pub fn of<P: Saved>(
        scenario: &Scenario<P>,
        explored: &Exploration<P>,
        observer: &mut dyn Observer,
    ) -> ExploreReport {
        ExploreReport::new(
            &scenario.saved_system(),
            &explored.clone().map_steps(untyped_steps),
            observer,
        )
    }

    pub(crate) fn new(
        scenario: &AnyScenario,
        explored: &Exploration,
        observer: &mut dyn Observer,
    ) -> ExploreReport {
        let owned = |name: &&'static str| (*name).to_string();
        let mut counterexample = |found: &Found| {
            let (restored, file) = of_found(scenario, explored, found, observer);
            CounterexampleReport::new(&restored, &file, observer)
        };
        ExploreReport {
            system: SystemReport::of(scenario),
            verdict: explored_verdict(scenario, explored),
            states: explored.states,
            transitions: explored.transitions,
            depth: explored.depth(),
            levels: explored.levels.clone(),
            exhausted: explored.exhausted,
            completed: explored.completed,
            cut: explored.cut.iter().map(|bound| scenario.bound_in_words(*bound)).collect(),
            goals: explored.goals.iter().map(|(name, depth)| (owned(name), *depth)).collect(),
            marks: explored.marks.iter().map(|(mark, times)| (owned(mark), *times)).collect(),
            quiet: explored.quiet,
            recovers: explored.recovers.iter().map(|(name, most)| (owned(name), *most)).collect(),
            recovery: explored.recovery.clone(),
            untested: explored.untested.clone(),
            waypoints: explored.waypoints.iter().map(|(name, leg)| (owned(name), *leg)).collect(),
            searched: explored.searched.clone(),
            coverage: explored.coverage.clone(),
            counterexamples: explored.found.iter().map(&mut counterexample).collect(),
        }
    }
}

/// What a simulation found and covered.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct SimulateReport {
    /// What was simulated.
    pub system: SystemReport,
    /// What the simulation says.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// The seed.
    pub seed: u64,
    /// Runs made.
    pub runs: u64,
    /// Where the runs' plans came from, if they were not drawn as the scenario says.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plans: Option<String>,
    /// Whether every run was made twice and compared.
    #[serde(skip_serializing_if = "is_false")]
    pub twice: bool,
    /// Runs that failed.
    pub failures: u64,
    /// Virtual time over all runs, in microseconds.
    pub virtual_micros: u64,
    /// How often each kind of thing happened.
    pub tally: Tally,
    /// Each goal, with the number of runs that reached it.
    pub goals: Vec<(String, u64)>,
    /// Each marked line: in how many runs it ran, and how often in all.
    pub marks: BTreeMap<String, (u64, u64)>,
    /// What may not have been put to the test, in words.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub untested: Vec<String>,
    /// The number of a run in which clients were hardly ever answered, where `untested` tells of such runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unserved: Option<u64>,
    /// A fingerprint of everything that happened, in hexadecimal.
    pub digest: String,
    /// What clients saw, where that was measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub measured: Option<Measured>,
    /// What guidance did, in a guided campaign.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub guided: Option<Guided>,
    /// The first failing run.
    pub failure: Option<FailureReport>,
    /// The first failing run of each other kind.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_failures: Vec<FailureReport>,
}

fn is_false(it: &bool) -> bool {
    !it
}

/// A run that failed.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct FailureReport {
    /// Its number.
    pub run: u64,
    /// The invariant that does not hold.
    pub invariant: String,
    /// Why.
    pub reason: String,
    /// How many failing runs are of its kind, itself among them.
    pub alike: u64,
    /// The seed it drew from: that of its campaign, or of the one that its entry was kept in.
    #[serde(skip)]
    pub seed: u64,
    /// What it drew, as a timeline.
    pub plan: String,
    /// Its plan in TOML, if the campaign was guided: then it cannot be drawn again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub toml: Option<String>,
    /// How many steps it took; 0 where that is not known any more.
    pub steps: usize,
    /// How many traces were replayed and runs made to shrink it.
    pub tries: u64,
    /// What each stage of shrinking left: its name, nodes and steps.
    pub stages: Vec<Stage>,
    /// Its counterexample; none if a handler is not deterministic, or if recording the run was interrupted.
    pub counterexample: Option<CounterexampleReport>,
}

impl SimulateReport {
    /// The report of a simulation; its failing run is shrunk with that effort, if any is given.
    pub fn of<P: Saved>(
        scenario: &Scenario<P>,
        campaign: &Campaign,
        simulated: &Simulation<P>,
        effort: Option<Effort>,
        observer: &mut dyn Observer,
    ) -> SimulateReport {
        let (system, simulated) =
            (scenario.saved_system(), simulated.clone().map_steps(untyped_steps));
        SimulateReport::new(&system, campaign, &simulated, effort, observer)
    }

    pub(crate) fn new(
        scenario: &AnyScenario,
        campaign: &Campaign,
        simulated: &Simulation,
        effort: Option<Effort>,
        observer: &mut dyn Observer,
    ) -> SimulateReport {
        let owned = |name: &&'static str| (*name).to_string();
        let mut failed = |failure: &Failure| FailureReport {
            toml: campaign.guided.as_ref().map(|_| failure.plan.to_toml()),
            ..failure_report(scenario, failure, effort, observer)
        };
        SimulateReport {
            system: SystemReport::of(scenario).only(campaign.only.as_deref()),
            verdict: simulated_verdict(scenario, simulated),
            seed: campaign.seed,
            runs: simulated.runs,
            plans: campaign.plans.in_words(),
            twice: campaign.twice,
            failures: simulated.failures,
            virtual_micros: simulated.lasted.as_micros(),
            tally: simulated.tally,
            goals: simulated.goals.iter().map(|(name, runs)| (owned(name), *runs)).collect(),
            marks: simulated.marks.clone(),
            untested: simulated.untested.clone(),
            // A guided run is not made again by its number.
            unserved: simulated
                .one_unserved
                .filter(|_| campaign.guided.is_none())
                .map(|before| campaign.first + before),
            digest: format!("{:016x}", simulated.digest),
            measured: Measured::of(&scenario.storm, &simulated.measures),
            guided: simulated.guided.clone(),
            failure: simulated.failure.as_ref().map(&mut failed),
            other_failures: simulated.others.iter().map(&mut failed).collect(),
        }
    }
}

impl FailureReport {
    /// What the books of a campaign from that seed say of a failing run.
    pub(crate) fn noted(seed: u64, kept: Kept) -> FailureReport {
        let Kept { run, invariant, reason, alike } = kept;
        FailureReport {
            run,
            invariant,
            reason,
            alike,
            seed,
            plan: String::new(),
            toml: None,
            steps: 0,
            tries: 0,
            stages: Vec::new(),
            counterexample: None,
        }
    }
}

fn failure_report(
    scenario: &AnyScenario,
    failure: &Failure,
    effort: Option<Effort>,
    observer: &mut dyn Observer,
) -> FailureReport {
    let kept = Kept {
        run: failure.run,
        invariant: failure.violation.invariant.clone(),
        reason: scenario.in_names(&failure.violation.reason),
        alike: failure.alike,
    };
    let mut report = FailureReport {
        plan: failure.plan.to_string(),
        steps: failure.trace.len(),
        ..FailureReport::noted(failure.seed, kept)
    };
    if let Some(found) = of_failure(scenario, failure, effort, observer) {
        (report.tries, report.stages) = (found.tries, found.stages);
        report.counterexample =
            Some(CounterexampleReport::new(&found.scenario, &found.file, observer));
    }
    report
}

/// A counterexample, told.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct CounterexampleReport {
    /// The invariant.
    pub invariant: String,
    /// Why it does not hold.
    pub reason: String,
    /// How many steps it takes.
    pub steps: usize,
    /// How many nodes it needs.
    pub nodes: usize,
    /// How short it is known to be.
    pub minimality: Minimality,
    /// Who found it.
    pub found_by: FoundBy,
    /// What the run that it is has in store, as a timeline; nothing where it is a list of steps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<String>,
    /// What becomes of the run that it is, if it is waited for ten times as long.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub later: Option<Later>,
    /// What may be wrong with the scenario and not with the protocol.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
    /// The text of its file.
    pub file: String,
    /// What happens in it.
    pub story: Story,
}

impl CounterexampleReport {
    /// The report of a counterexample in the scenario it runs in.
    pub fn of<P: Saved>(scenario: &Scenario<P>, file: &Counterexample<P>) -> CounterexampleReport {
        CounterexampleReport::new(&scenario.saved_system(), &file.untyped(), &Undisturbed)
    }

    pub(crate) fn new(
        scenario: &AnyScenario,
        file: &Counterexample,
        observer: &dyn Observer,
    ) -> CounterexampleReport {
        let rendered =
            observer.interrupt(GRACE).run(|| (file.hint(scenario), file.story(scenario)));
        let (hint, story) = rendered.unwrap_or_else(|why| {
            let hint =
                format!("its steps are not shown ({why}); `explain` shows them from the file");
            (Some(hint), unrendered(scenario, file))
        });
        CounterexampleReport {
            invariant: file.invariant.clone(),
            reason: scenario.in_names(&file.reason),
            steps: file.steps_taken(),
            nodes: file.nodes,
            minimality: file.minimality.clone(),
            found_by: file.found_by.clone(),
            plan: file.run.as_ref().map(|run| run.plan.to_string()),
            later: file.run.as_ref().map(|run| run.later),
            hint,
            file: file.text(),
            story,
        }
    }
}

/// Returns a story that leaves out every step, without replaying the file.
fn unrendered(scenario: &AnyScenario, file: &Counterexample) -> Story {
    Story {
        model: scenario.model.clone(),
        scenario: scenario.name.clone(),
        bug: scenario.bug.clone(),
        nodes: scenario.node_ids().map(|node| scenario.node_name(node)).collect(),
        prefix: None,
        left_out: file.length(),
        down: Vec::new(),
        greetings: vec![Vec::new(); scenario.nodes],
        steps: Vec::new(),
        remarks: Vec::new(),
        ending: Ending::Breaks {
            step: 0,
            invariant: file.invariant.clone(),
            sentence: scenario.sentence_of(&file.invariant).unwrap_or_default().to_string(),
            reason: scenario.in_names(&file.reason),
        },
    }
}

/// What shrinking came to.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct ShrinkReport {
    /// How many steps there were.
    pub before: usize,
    /// How many traces were replayed and runs made.
    pub tries: u64,
    /// What each stage left: its name, nodes and steps.
    pub stages: Vec<Stage>,
    /// What is left.
    pub counterexample: CounterexampleReport,
}
