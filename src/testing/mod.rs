//! Checking a scenario in `cargo test`: explore it or simulate it, then assert what it shows; and
//! replay a folder of saved counterexamples.
//!
//! A check that takes long says so, on the terminal or in a sentence now and then, and it ends as
//! inconclusive before the machine's memory is full.

mod keys;
#[doc(hidden)]
pub mod memory;
mod watch;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use crate::conformance::{Covering, Followed, Log, covering, followed};
use crate::counterexample::{Counterexample, parse, read, write_whole};
use crate::explain::Story;
use crate::explore::{Limits, explore};
use crate::play::Play;
use crate::protocol::{Protocol, Saved};
use crate::report::found::{of_failure, of_found};
use crate::scenario::Scenario;
use crate::shell;
use crate::shrink::{Effort, Standing};
use crate::simulate::{Campaign, Tally, simulate};
use crate::system::replay::Replay;
use crate::system::untyped::{AnyProtocol, AnyScenario, Files, Of};
use crate::testing::watch::CheckWatch;
use crate::verdict::Verdict;
use crate::words::many;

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
        explored(&self.saved_system()).unwrap_or_else(|why| panic!("{why}")).typed(self)
    }

    /// Simulates that many runs of it on all cores, to the first failure, and shrinks that. Its clients
    /// ask their inputs again and again: see [`Scenario::client`].
    ///
    /// # Panics
    /// When the scenario makes no sense.
    #[track_caller]
    pub fn simulate(&self, runs: u64, seed: u64) -> Checked<P> {
        let simulated = simulated(&self.saved_system(), runs, seed);
        simulated.unwrap_or_else(|why| panic!("{why}")).typed(self)
    }
}

impl<P: Saved> Scenario<P> {
    /// Looks for a run of it that explains a log of a real system:
    /// `scenario.follow(&log).assert_fits()`.
    ///
    /// # Panics
    /// When the log cannot be read.
    #[track_caller]
    pub fn follow(&self, log: &Log) -> Followed {
        let mut watch = CheckWatch::over(&self.name);
        match followed(&self.saved_system(), log, &mut |done, all| watch.counts(done, all, "line"))
        {
            Ok(followed) => followed,
            Err(why) => panic!("{why}"),
        }
    }

    /// Makes tests for a real system from it: `scenario.cover().suite.assert_passes(…)`.
    ///
    /// # Panics
    /// When the scenario makes no sense, or memory runs out.
    #[track_caller]
    pub fn cover(&self) -> Covering {
        let (system, mut watch) =
            ([self.saved_system().into_owned()], CheckWatch::over(&self.name));
        match covering(&system, Covering::STATES, &mut |done, all| watch.counts(done, all, "state"))
        {
            Ok(Covering { stopped: Some(why), .. }) | Err(why) => panic!("{}: {why}", self.name),
            Ok(covering) => covering,
        }
    }
}

fn explored(scenario: &AnyScenario) -> Result<Checked, String> {
    let mut watch = CheckWatch::over(&scenario.name);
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
    let (verdict, untested) = (of_something(scenario, explored.verdict), explored.untested);
    let (system, scenario) = (scenario.headline(), scenario.clone());
    Ok(Checked { verdict, covered, counterexample, scenario, system, untested })
}

fn simulated(scenario: &AnyScenario, runs: u64, seed: u64) -> Result<Checked, String> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let campaign = Campaign { threads, ..Campaign::new(runs, seed) };
    let mut watch = CheckWatch::over(&scenario.name);
    let simulated =
        simulate(scenario, &campaign, &mut watch).map_err(|why| scenario.senseless(&why))?;
    let effort = Some(Effort { states: 50_000, ..Effort::default() });
    let failure = simulated.failure.as_ref();
    let found = failure.and_then(|failure| of_failure(scenario, failure, effort, &mut watch));
    let counterexample = found.map(|found| (found.scenario, found.file));
    let Tally { steps, requests, .. } = simulated.tally;
    let covered = Covered { runs: simulated.runs, steps, requests, ..Covered::default() };
    let (verdict, untested) = (of_something(scenario, simulated.verdict), simulated.untested);
    let mut system = scenario.storm_in_words();
    if watch.gave_up {
        system.push_str(
            "; to make the counterexample shorter took too long, and it is as it was by then",
        );
    }
    let scenario = scenario.clone();
    Ok(Checked { verdict, covered, counterexample, scenario, system, untested })
}

/// The verdict, where there is anything that could fail.
fn of_something(scenario: &AnyScenario, verdict: Verdict) -> Verdict {
    let verdict = verdict.in_names(scenario);
    let checks = scenario.invariants.len() + scenario.goals.len();
    if verdict.holds() && checks == 0 && scenario.storm.progress.is_none() {
        let missing = vec!["anything to check, for it has no invariant and no goal".to_string()];
        return Verdict::Vacuous { missing };
    }
    verdict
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
            None => panic!("{}\n{}", self.system, self.verdict),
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
            None => panic!("`{invariant}` should break\n{}\n{}", self.system, self.verdict),
        }
    }

    /// What happens in the counterexample, if there is one: as text, as a picture.
    pub fn story(&self) -> Option<Story> {
        let (scenario, file) = self.counterexample.as_ref()?;
        Some(file.story(scenario))
    }

    /// The violation, told for the reader of a failed test. Leaves its file on disk.
    fn failure_in_words(&self) -> String {
        let Some((scenario, file)) = &self.counterexample else { return String::new() };
        failure_in_words(&scenario.saved_system(), &file.untyped())
    }
}

/// A violation, told for the reader of a failed test. Leaves its file on disk.
fn failure_in_words(scenario: &AnyScenario, file: &Counterexample) -> String {
    let story = file.story(scenario);
    let mut text = String::new();
    let sentence = scenario.sentence_of(&file.invariant).unwrap_or("");
    let steps = many(file.steps_taken(), "step");
    let minimality = file.minimality.in_words();
    let reason = scenario.in_names(&file.reason);
    let _ = writeln!(text, "`{}` is violated: {reason}", file.invariant);
    let _ = writeln!(text, "  {sentence}");
    let _ = match &file.run {
        None => writeln!(text, "  found by {}, {steps} ({minimality})\n", file.found_by),
        Some(run) => writeln!(
            text,
            "  found by {}; told is what its plan was made, with the draws of run {}: {steps}\n",
            file.found_by, run.run
        ),
    };
    if let Some(hint) = file.hint(scenario) {
        let _ = writeln!(text, "  note: {hint}\n");
    }
    // How a run stalls is told beside its last steps; a step that breaks something speaks for itself.
    let told = match file.run {
        None => story.steps_in_words().join("\n"),
        Some(_) => story.to_text(),
    };
    let _ = writeln!(text, "{told}\n");
    let path = folder_for_found().join(format!("{}-{}.json", file.scenario, file.invariant));
    let (picture, page) = (path.with_extension("svg"), path.with_extension("html"));
    let mut files = vec![(&path, file.text()), (&picture, story.to_svg())];
    files.extend(played(scenario, file).map(|played| (&page, played)));
    let play_it = match files.len() {
        2 => String::new(),
        _ => format!("play it:   {}, in a browser\n", page.display()),
    };
    let saved = files.iter().try_for_each(|(path, text)| write_whole(path, text));
    let _ = match saved {
        Ok(()) => writeln!(
            text,
            "saved as {}\ndrawn as {}\n{play_it}keep it:   mkdir -p counterexamples && cp {path} {keep}\nreplay it: \
                 splitbrain::testing::assert_reproduces(\"counterexamples\", &[scenario]), or \
                 `splitbrain replay {path}` for a model in a catalog",
            path.display(),
            picture.display(),
            path = shell::path(&path.display().to_string()),
            keep = shell::path(&place_to_keep(&path, Path::new("counterexamples")))
        ),
        Err(error) => writeln!(text, "not saved: {error}"),
    };
    text
}

/// The longest trace that gets a page: all that could have happened at each step is in it.
const PLAYED_UP_TO: usize = 100;

/// A page that steps through a counterexample, if it has steps, and not too many.
fn played(scenario: &AnyScenario, file: &Counterexample) -> Option<String> {
    if file.run.is_some() || file.steps.len() > PLAYED_UP_TO {
        return None;
    }
    let play = Play::new(scenario, &file.steps).going_on(file.unrecovered(scenario));
    Some(play.page(&play.look("").recorded.join(".")))
}

/// Where a counterexample can be kept: in the folder, under a name of its own if another has its name there.
fn place_to_keep(found: &Path, folder: &Path) -> String {
    let (stem, text) = (found.file_stem().unwrap_or_default().display(), std::fs::read(found).ok());
    let mut name = format!("{stem}.json");
    let is_another = |name: &str| {
        let there = std::fs::read(folder.join(name)).ok();
        there.is_some() && there != text
    };
    if !is_another(&name) {
        return format!("{}/", folder.display());
    }
    for number in 2.. {
        name = format!("{stem}-{number}.json");
        if !is_another(&name) {
            break;
        }
    }
    folder.join(name).display().to_string()
}

/// Where failing checks leave their counterexamples: `target/splitbrain` of the package's or the
/// workspace's target folder, or what `SPLITBRAIN_FOUND` names.
fn folder_for_found() -> PathBuf {
    if let Some(folder) = std::env::var_os("SPLITBRAIN_FOUND") {
        return PathBuf::from(folder);
    }
    let home = std::env::var_os("CARGO_MANIFEST_DIR").map_or(PathBuf::from("."), PathBuf::from);
    let target = home.ancestors().map(|folder| folder.join("target")).find(|path| path.is_dir());
    target.unwrap_or_else(|| home.join("target")).join("splitbrain")
}

/// Replays every counterexample in a folder, and asserts that each still breaks its invariant as
/// recorded. Each runs in the scenario of its name, with the configuration it was saved with.
///
/// # Panics
/// When one does not break as recorded, belongs to no scenario given, or is no sound file; or when
/// the folder holds none.
#[track_caller]
pub fn assert_reproduces<P: Saved>(folder: impl AsRef<Path>, scenarios: &[Scenario<P>]) {
    reproduces(folder.as_ref(), &systems(scenarios), &Of::<P>::new());
}

#[track_caller]
fn reproduces(folder: &Path, scenarios: &[AnyScenario], files: &dyn Files) {
    for_each_file(folder, scenarios, files, &|place, file, scenario| match file.replay(scenario) {
        Replay::Breaks { steps, violation } if file.is_as_recorded(steps, &violation) => {}
        Replay::Breaks { steps, violation } => panic!(
            "{place}: breaks `{}` behind step {steps}: {}\nrecorded: behind step {}: {}",
            violation.invariant,
            violation.reason,
            file.length(),
            file.reason
        ),
        Replay::RanToEnd if file.breaks_nothing() => {}
        Replay::RanToEnd if file.run.is_some() => panic!(
            "{place}: its run comes to `{}`: assert it fixed; or its draws come out otherwise \
                 than they did: simulate again",
            file.invariant
        ),
        Replay::RanToEnd => panic!(
            "{place}: `{}` no longer breaks: assert it fixed, or find it again",
            file.invariant
        ),
        Replay::WentAnotherWay(detour) if file.run.is_some() => {
            panic!("{place}: its run ends in another way: {}", detour.why)
        }
        Replay::WentAnotherWay(detour) => panic!(
            "{place}: step {} ({}) cannot happen any more: {}",
            detour.at + 1,
            detour.step,
            detour.why
        ),
    });
}

/// Replays every counterexample in a folder, and asserts that none breaks its invariant any more.
/// Each runs in the scenario of its name, with that scenario's own configuration. Where its steps no
/// longer fit, runs are searched that are no longer and spend no more ([`Standing`]). Of a run that
/// made no progress its plan is tried with a hundred draws.
///
/// # Panics
/// When one still breaks, says nothing any more, belongs to no scenario given, or is no sound file; or
/// when the folder holds none.
#[track_caller]
pub fn assert_fixed<P: Saved>(folder: impl AsRef<Path>, scenarios: &[Scenario<P>]) {
    are_fixed(folder.as_ref(), &systems(scenarios), &Of::<P>::new());
}

#[track_caller]
fn are_fixed(folder: &Path, scenarios: &[AnyScenario], files: &dyn Files) {
    for_each_file(folder, scenarios, files, &|place, file, scenario| {
        let own = scenarios.iter().find(|own| own.name == scenario.name).unwrap_or(scenario);
        // The file's cluster and links, and the protocol as it is now.
        let fixed = &Scenario { protocol: own.protocol.clone(), ..scenario.clone() };
        match file.replay(fixed) {
            Replay::Breaks { steps, violation } => {
                let (invariant, reason) = (violation.invariant, violation.reason);
                panic!("{place}: still breaks `{invariant}` behind step {steps}: {reason}");
            }
            // Steps may go another way; a run that does has not come to what it must.
            Replay::WentAnotherWay(detour) if file.run.is_some() => {
                panic!("{place}: does not come to `{}`: {}", file.invariant, detour.why)
            }
            Replay::WentAnotherWay(detour) if file.breaks_nothing() => panic!(
                "{place}: step {} ({}) cannot happen any more: {}",
                detour.at + 1,
                detour.step,
                detour.why
            ),
            Replay::WentAnotherWay(detour) => match file.standing(fixed, &detour) {
                Some(Standing::StillBreaks { steps, reason }) => panic!(
                    "{place}: goes another way, and another run of {} still breaks `{}`: {reason}",
                    many(steps, "step"),
                    file.invariant
                ),
                Some(Standing::Stale) => panic!(
                    "{place}: says nothing any more: step {} ({}) cannot happen, and nothing before \
                     leads to it; find the violation again, or remove the file",
                    detour.at + 1,
                    detour.step
                ),
                Some(Standing::Fixed { .. } | Standing::FixedAsDrawn { .. }) | None => {}
            },
            Replay::RanToEnd => {}
        }
        // What else was changed may have moved its draws, and with them what it hung on.
        let failing = file.run.as_ref().and_then(|run| run.still_failing(fixed, &file.invariant));
        if let Some((run, violation)) = failing {
            let (goal, number, reason) = (&file.invariant, run.run, violation.reason);
            panic!(
                "{place}: its plan still fails `{goal}` with the draws of run {number}: {reason}"
            );
        }
    });
}

fn systems<P: Saved>(scenarios: &[Scenario<P>]) -> Vec<AnyScenario> {
    scenarios.iter().map(|scenario| scenario.saved_system().into_owned()).collect()
}

#[track_caller]
fn for_each_file(
    folder: &Path,
    scenarios: &[AnyScenario],
    files: &dyn Files,
    check: &dyn Fn(&str, &Counterexample, &AnyScenario),
) {
    let entries = std::fs::read_dir(folder)
        .unwrap_or_else(|error| panic!("cannot read the folder {}: {error}", folder.display()));
    let mut paths: Vec<PathBuf> = entries
        .filter_map(|entry| entry.ok().map(|entry| entry.path()))
        .filter(|path| path.extension().is_some_and(|extension| extension == "json"))
        .collect();
    paths.sort();
    assert!(!paths.is_empty(), "no counterexamples (*.json) in {}", folder.display());
    for path in paths {
        let place = path.display().to_string();
        let file = read(&path)
            .and_then(|text| parse(&text, &place, files))
            .unwrap_or_else(|error| panic!("{error}"));
        let scenario = scenarios.iter().find(|scenario| scenario.name == file.scenario);
        let scenario = scenario.unwrap_or_else(|| {
            let names: Vec<&str> = scenarios.iter().map(|one| one.name.as_str()).collect();
            panic!("{place}: no scenario `{}` among: {}", file.scenario, names.join(", "))
        });
        if !file.breaks_nothing() {
            scenario.promised(&file.invariant).unwrap_or_else(|why| panic!("{place}: {why}"));
        }
        let scenario = file.restore(scenario.clone());
        file.can_be_in(&scenario, &place).unwrap_or_else(|error| panic!("{error}"));
        check(&place, &file, &scenario);
    }
}

#[cfg(test)]
mod tests {
    use super::place_to_keep;

    #[test]
    fn a_counterexample_is_not_kept_in_place_of_another() {
        let folder = tempfile::tempdir().expect("a folder");
        let found = folder.path().join("found.json");
        let kept = folder.path().join("kept");
        std::fs::create_dir(&kept).expect("a folder");
        let place = |text: &str| {
            std::fs::write(&found, text).expect("a file");
            place_to_keep(&found, &kept)
        };
        assert_eq!(place("one"), format!("{}/", kept.display()));
        std::fs::write(kept.join("found.json"), "one").expect("a file");
        assert_eq!(place("one"), format!("{}/", kept.display()));
        assert_eq!(place("two"), kept.join("found-2.json").display().to_string());
    }
}
