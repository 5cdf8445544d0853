//! Exploring or simulating a scenario in a test, and asserting on the result.

use std::time::Duration;

use crate::counterexample::Counterexample;
use crate::explain::Story;
use crate::explore::{Limits, explore};
use crate::protocol::{Protocol, Saved};
use crate::report::found::{of_failure, of_found};
use crate::report::{explored_verdict, simulated_verdict};
use crate::scenario::Scenario;
use crate::shrink::Effort;
use crate::simulate::{Campaign, Tally, simulate};
use crate::system::untyped::{AnyProtocol, AnyScenario};
use crate::testing::failure::failure_in_words;
use crate::testing::watch::CheckWatch;
use crate::verdict::Verdict;

/// How much of a scenario an engine covered.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Covered {
    /// Different states; 0 of a simulation.
    pub states: usize,
    /// Steps from them; 0 of a simulation.
    pub transitions: u64,
    /// The greatest depth; 0 of a simulation.
    pub depth: u32,
    /// Runs; 0 of an exploration.
    pub runs: u64,
    /// Steps of all runs; 0 of an exploration.
    pub steps: u64,
    /// Requests that nodes took in all runs; 0 of an exploration.
    pub requests: u64,
}

/// What an engine showed of a scenario; ask it with the assertions, or for its numbers:
///
/// ```
/// # use splitbrain::{Held, Invariant, Nothing, NodeId, Outbox, Protocol, Scenario, Units};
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
/// # let any = |_: &Bell, _, _: &splitbrain::Node<Bell>| -> Held { Ok(()) };
/// # let scenario = Scenario::new("bells", Bell, 2).invariant(Invariant::node("any", "Any.", any));
/// // Two nodes, each with a bell that rings once.
/// let explored = scenario.explore().covered;
/// assert_eq!((explored.states, explored.transitions, explored.depth), (4, 4, 2));
/// let simulated = scenario.simulate(10, 1).covered;
/// assert_eq!((simulated.runs, simulated.steps), (10, 20));
/// ```
#[derive(Clone, Debug)]
#[must_use = "a check that is not asserted shows nothing"]
pub struct Checked<P: Protocol = AnyProtocol> {
    /// What the engine says.
    pub verdict: Verdict,
    /// How much it covered.
    pub covered: Covered,
    /// The first violation, shrunk, and the scenario it runs in.
    pub counterexample: Option<(Scenario<P>, Counterexample<P>)>,
    scenario: Scenario<P>,
    system: String,
    untested: Vec<String>,
}

impl<P: Saved> Scenario<P> {
    /// Explores it exhaustively, to the first violation.
    ///
    /// # Panics
    /// When the scenario makes no sense.
    #[track_caller]
    pub fn explore(&self) -> Checked<P> {
        self.explore_within(Duration::MAX)
    }

    /// Like [`explore`](Scenario::explore), but stops after `time` on the wall clock. The verdict is then
    /// inconclusive, so [`assert_holds`](Checked::assert_holds) fails and says how far the search got.
    ///
    /// # Panics
    /// When the scenario is invalid.
    #[track_caller]
    pub fn explore_within(&self, time: Duration) -> Checked<P> {
        explored(&self.saved_system(), time).unwrap_or_else(|why| panic!("{why}")).typed(self)
    }

    /// Simulates that many runs of it on all cores, to the first failure, and shrinks that. Its clients
    /// ask their inputs again and again: see [`Scenario::client`].
    ///
    /// # Panics
    /// When the scenario makes no sense.
    #[track_caller]
    pub fn simulate(&self, runs: u64, seed: u64) -> Checked<P> {
        self.simulate_within(runs, seed, Duration::MAX)
    }

    /// Like [`simulate`](Scenario::simulate), but stops after `time` on the wall clock, even in the middle
    /// of a run. The verdict is then inconclusive, unless a run has failed; its counterexample is shrunk
    /// only for the time that remains.
    ///
    /// # Panics
    /// When the scenario is invalid.
    #[track_caller]
    pub fn simulate_within(&self, runs: u64, seed: u64, time: Duration) -> Checked<P> {
        let simulated = simulated(&self.saved_system(), (runs, seed), time);
        simulated.unwrap_or_else(|why| panic!("{why}")).typed(self)
    }
}

fn explored(scenario: &AnyScenario, time: Duration) -> Result<Checked, String> {
    let mut watch = CheckWatch::within(&scenario.name, time);
    let bytes = CheckWatch::allowed().map(|bytes| bytes as usize);
    let limits = Limits { bytes, ..Limits::default() };
    let explored =
        explore(scenario, &limits, &mut watch).map_err(|why| scenario.senseless(&why))?;
    let found = explored.found.first();
    let counterexample = found.map(|found| of_found(scenario, &explored, found, &mut watch));
    let covered = Covered {
        states: explored.states,
        transitions: explored.transitions,
        depth: explored.depth(),
        ..Covered::default()
    };
    let (verdict, untested) = (explored_verdict(scenario, &explored), explored.untested);
    let (system, scenario) = (scenario.headline(), scenario.clone());
    Ok(Checked { verdict, covered, counterexample, scenario, system, untested })
}

fn simulated(
    scenario: &AnyScenario,
    (runs, seed): (u64, u64),
    time: Duration,
) -> Result<Checked, String> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let campaign = Campaign { threads, ..Campaign::new(runs, seed) };
    let mut watch = CheckWatch::within(&scenario.name, time);
    let simulated =
        simulate(scenario, &campaign, &mut watch).map_err(|why| scenario.senseless(&why))?;
    let effort = Some(Effort { states: 50_000, ..Effort::default() });
    let failure = simulated.failure.as_ref();
    let found = failure.and_then(|failure| of_failure(scenario, failure, effort, &mut watch));
    let counterexample = found.map(|found| (found.scenario, found.file));
    let Tally { steps, requests, .. } = simulated.tally;
    let covered = Covered { runs: simulated.runs, steps, requests, ..Covered::default() };
    let (verdict, untested) = (simulated_verdict(scenario, &simulated), simulated.untested);
    let mut system = scenario.storm_in_words();
    if watch.gave_up {
        system.push_str(
            "; to make the counterexample shorter took too long, and it is as it was by then",
        );
    }
    let scenario = scenario.clone();
    Ok(Checked { verdict, covered, counterexample, scenario, system, untested })
}

impl AnyScenario {
    fn storm_in_words(&self) -> String {
        let healed = match &self.storm.progress {
            Some(goal) => format!(", then up to {} for `{}`", self.storm.healed, goal.name),
            None => String::new(),
        };
        let (name, stormy) = (&self.name, self.storm.stormy);
        let words = self.runs_in_words().join("; ");
        let kinds = self.storm_kinds().in_words();
        format!("{name}, simulated: {words}; storms of up to {stormy} with {kinds}{healed}")
    }

    fn headline(&self) -> String {
        format!("{}: {}", self.name, self.in_words().join("; "))
    }

    fn senseless(&self, why: &str) -> String {
        format!("the scenario `{}` makes no sense: {why}", self.name)
    }
}

impl Checked {
    fn typed<P: Protocol>(self, given: &Scenario<P>) -> Checked<P> {
        let typed = |(scenario, file): (AnyScenario, Counterexample)| {
            (given.with_nodes(scenario.nodes), file.typed())
        };
        let counterexample = self.counterexample.map(typed);
        let Checked { verdict, covered, system, untested, .. } = self;
        Checked { verdict, covered, counterexample, scenario: given.clone(), system, untested }
    }
}

impl<P: Saved> Checked<P> {
    /// Asserts that every invariant holds in what was covered, and that no goal was missed.
    ///
    /// # Panics
    /// When it does not hold, was not covered whole, or is vacuous. What may not have been put to
    /// the test is printed, and fails nothing. A violation is told with its
    /// invariant, the reason and the steps in words, and is left on disk as a counterexample file and
    /// as a picture.
    #[track_caller]
    pub fn assert_holds(&self) {
        if self.verdict.holds() {
            for what in &self.untested {
                eprintln!("{}; note: {what}", self.system);
            }
            return;
        }
        match &self.counterexample {
            Some(_) => panic!("{}\n{}", self.system, self.failure_in_words()),
            None => panic!("{}\n{}", self.system, self.verdict_with_notes()),
        }
    }

    /// Asserts that the invariant of that name breaks.
    ///
    /// # Panics
    /// When it does not, or another one does, or there is none of that name.
    #[track_caller]
    pub fn assert_violates(&self, invariant: &str) -> &Counterexample<P> {
        self.scenario.promised(invariant).unwrap_or_else(|why| panic!("{why}"));
        match &self.counterexample {
            Some((_, file)) if file.invariant == invariant => file,
            Some(_) => {
                panic!("`{invariant}` should break, another one does\n{}", self.failure_in_words());
            }
            None => {
                panic!("`{invariant}` should break\n{}\n{}", self.system, self.verdict_with_notes())
            }
        }
    }

    /// What happens in the counterexample, if there is one: as text, as a picture.
    pub fn story(&self) -> Option<Story> {
        let (scenario, file) = self.counterexample.as_ref()?;
        Some(file.story(scenario))
    }

    fn verdict_with_notes(&self) -> String {
        let notes = self.untested.iter().map(|note| format!("\nnote: {note}"));
        std::iter::once(self.verdict.to_string()).chain(notes).collect()
    }

    /// The violation, told for the reader of a failed test. Leaves its file on disk.
    fn failure_in_words(&self) -> String {
        let Some((scenario, file)) = &self.counterexample else { return String::new() };
        failure_in_words(&scenario.saved_system(), &file.untyped())
    }
}
