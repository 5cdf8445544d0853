//! Counterexamples as files: JSON that a person can read, `git diff` can show and `cargo test` can
//! replay.

// `findings` passes the failures of the engines to `finish`, which calls `confirm` and the shrinker.
// `undecided` does the same for a run that is no failure. `continuation` adds the run after faults stop,
// and `requests` those of a stall. The other files read, write and replay the result.

pub(crate) mod confirm;
mod continuation;
pub(crate) mod error;
mod faults;
pub(crate) mod files;
pub(crate) mod findings;
pub(crate) mod finish;
pub(crate) mod format;
mod hints;
pub(crate) mod listing;
mod recorded;
mod replay;
mod requests;
pub(crate) mod undecided;
mod validate;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::protocol::{Act, Embeds, Links, Protocol, Saved, Step};
use crate::scenario::failure::needs::{FindingCheck, Needs, SimulationSetting};
use crate::scenario::{Scenario, Violation};
use crate::shrink::Minimality;
use crate::simulate::{Rerun, RunId};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyProtocol, ConvertSteps, TypedCodec, typed_steps, untyped_steps};
use crate::util::exact;
use crate::util::input::FileKind;

pub use crate::recovery::stored::Continuation;
pub use crate::scenario::failure::ViolationKind;
pub use error::FileError;
pub(crate) use error::what_has_changed;
pub(crate) use files::{read, write_to_first_free, write_whole};
pub use format::Header;
pub(crate) use format::{parse, parse_for};
pub use recorded::Recorded;
pub use requests::SavedRequest;

/// The value of the `format` field in every counterexample.
pub const FORMAT: &str = "splitbrain-counterexample";

/// The version of the format that is written. All earlier ones are read too.
pub const VERSION: u32 = 2;

/// The JSON Schema of the format.
pub const SCHEMA: &str = include_str!("../../docs/counterexample.schema.json");

/// A trace, its scenario, and the invariant that it violates.
#[derive(Clone, PartialEq, Debug, Serialize)]
#[serde(bound = "P: Saved")]
pub struct Counterexample<P: Protocol = AnyProtocol> {
    /// Always [`FORMAT`].
    pub format: String,
    /// Always [`VERSION`].
    pub version: u32,
    /// The model, by name.
    pub model: String,
    /// The scenario, by name.
    pub scenario: String,
    /// The injected bug, if any.
    pub bug: Option<String>,
    /// The scenario's parameters.
    pub parameters: BTreeMap<String, u64>,
    /// How many nodes there are: 1 to 255.
    pub nodes: usize,
    /// The delivery guarantees of the links.
    pub links: Links,
    /// The protocol's configuration.
    pub protocol: P,
    /// The invariant violated at the last step or, for a run, the progress goal that it misses.
    /// Empty if there is no violation.
    pub invariant: String,
    /// Why the invariant does not hold, for readers.
    pub reason: String,
    /// What replaying it, and checking a fix, must know of the violation.
    #[serde(flatten)]
    pub recorded: Recorded,
    /// The engine that found it.
    pub found_by: FoundBy,
    /// How short it is known to be.
    pub minimality: Minimality,
    /// The simulated run, if the failure is a lack of progress. Steps do not record time, so such a
    /// failure is replayed by repeating the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run: Option<Rerun>,
    /// The requests of that run. A file of 0.2.0 has none, and neither has one of programs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub requests: Option<Vec<SavedRequest<P::Input>>>,
    /// The steps. Empty if `run` is set.
    pub steps: Vec<Step<P>>,
    /// For `recovers`, `responds` and `stabilizes`, the run after those steps. If it is missing or no
    /// longer applies, a replay searches for one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub continuation: Option<Continuation<Step<P>>>,
}

/// Which engine found a counterexample.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "engine", rename_all = "snake_case", deny_unknown_fields)]
pub enum FoundBy {
    /// Exhaustive exploration.
    Explore,
    /// Simulation.
    Simulate {
        /// The campaign's seed.
        #[serde(deserialize_with = "exact::deserialize")]
        seed: u64,
        /// The run's number in it.
        #[serde(deserialize_with = "exact::deserialize")]
        run: u64,
    },
    /// It was written or edited by hand.
    Hand,
}

impl fmt::Display for FoundBy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FoundBy::Explore => write!(f, "exploration"),
            FoundBy::Simulate { seed, run } => {
                write!(f, "simulation, seed {seed}, {}", RunId::of(*run))
            }
            FoundBy::Hand => write!(f, "hand"),
        }
    }
}

impl<P: Protocol> Counterexample<P> {
    /// Creates a counterexample from a trace that violates an invariant.
    pub fn new(
        scenario: &Scenario<P>,
        steps: Vec<Step<P>>,
        violation: Violation,
        found_by: FoundBy,
        minimality: Minimality,
    ) -> Counterexample<P> {
        let saved = scenario.protocol.runtime().for_saving();
        Counterexample {
            format: FORMAT.to_string(),
            version: VERSION,
            model: scenario.model.clone(),
            scenario: scenario.name.clone(),
            bug: scenario.bug.clone(),
            parameters: scenario.parameters.clone(),
            nodes: scenario.nodes,
            links: scenario.links,
            protocol: saved.unwrap_or_else(|| scenario.protocol.clone()),
            recorded: Recorded::of(&violation),
            invariant: violation.invariant,
            reason: violation.reason,
            found_by,
            minimality,
            run: None,
            requests: None,
            steps,
            continuation: None,
        }
    }

    /// Creates a counterexample from a run that fails to make progress.
    pub fn of_run(
        scenario: &Scenario<P>,
        run: Rerun,
        violation: Violation,
        found_by: FoundBy,
        minimality: Minimality,
    ) -> Counterexample<P> {
        let file = Counterexample::new(scenario, Vec::new(), violation, found_by, minimality);
        Counterexample { run: Some(run), ..file }
    }

    /// Returns whether this is a saved trace that names no invariant, such as a run to a goal.
    pub fn breaks_nothing(&self) -> bool {
        self.invariant.is_empty()
    }

    /// Returns the kind of the violation, if it concerns recovery or the fairness of a specification.
    pub fn kind(&self) -> Option<ViolationKind> {
        self.violation().kind()
    }

    /// Returns the check that has found it.
    pub(crate) fn check(&self) -> FindingCheck {
        self.recorded.check
    }

    /// Returns the number of simulated runs that it took to find its bug, or 0 if it took none.
    pub(crate) fn runs_to_find(&self) -> u64 {
        let own = match self.found_by {
            FoundBy::Simulate { run, .. } => RunId::of(run).timed().saturating_add(1),
            FoundBy::Explore | FoundBy::Hand => 0,
        };
        own.max(self.check().effort_to_find.unwrap_or(0))
    }

    /// Returns how to simulate `scenario` so that its clients send what those of the file have sent.
    pub(crate) fn simulation_in(&self, scenario: &Scenario<P>) -> SimulationSetting {
        let sent = |id: u8| {
            let is_input =
                |act: &Act<P>| matches!(act, Act::Input { client, .. } if client.0 == id);
            self.steps.iter().filter(|step| is_input(&step.act)).count()
        };
        let mut scripts = (0..scenario.scripted_clients()).zip(&scenario.scripts);
        // Simulations of earlier releases repeated scripts without a setting.
        let has_repeats = matches!(self.found_by, FoundBy::Simulate { .. })
            && scenario.simulation.repeats.is_none()
            && !scenario.retries()
            && scripts.any(|(id, script)| sent(id) > script.inputs.len());
        match self.check().simulation {
            SimulationSetting::AsDeclared if has_repeats => SimulationSetting::InputsRepeat,
            recorded => recorded,
        }
    }

    pub(crate) fn needs(&self) -> Needs {
        self.recorded.details.needs
    }

    fn violation(&self) -> Violation {
        Violation::from_parts(&self.invariant, &self.reason, &self.recorded.details)
    }

    /// Returns its violation, with the facts that `scenario` does not rule out.
    pub(crate) fn failure(&self, scenario: &Scenario<P>) -> Violation {
        Violation::from_parts_in(scenario, &self.invariant, &self.reason, &self.recorded.details)
    }

    /// Returns the reason as reports show it.
    pub(crate) fn describe(&self, scenario: &Scenario<P>) -> String {
        self.failure(scenario).describe(scenario)
    }

    /// Returns the number of steps.
    pub fn length(&self) -> usize {
        self.run.as_ref().map_or(self.steps.len(), |run| run.steps as usize)
    }

    /// Returns the number of steps, excluding those that only record choices at startup.
    pub(crate) fn steps_taken(&self) -> usize {
        self.step_number(self.length())
    }

    /// Returns the number that reports give to the last of the first `steps` steps. The starts of
    /// nodes are all step 0.
    pub(crate) fn step_number(&self, steps: usize) -> usize {
        steps.saturating_sub(initial_step_count(&self.steps))
    }
}

impl<P: Saved> Counterexample<P> {
    /// Loads a counterexample from a file.
    ///
    /// # Errors
    ///
    /// The file cannot be read, or is not a valid counterexample of this protocol.
    pub fn load(path: &Path) -> Result<Counterexample<P>, FileError> {
        Self::parse(&read(path, FileKind::Run)?, &path.display().to_string())
    }

    /// Parses a counterexample. `file_name` names the file in errors.
    ///
    /// # Errors
    ///
    /// The text is not a valid counterexample of this protocol.
    pub fn parse(text: &str, file_name: &str) -> Result<Counterexample<P>, FileError> {
        Ok(parse(text, file_name, &TypedCodec::<P>::new())?.typed())
    }

    /// Returns the JSON text, with one line per field and per step.
    ///
    /// # Panics
    ///
    /// Panics if a value would not be read back, such as a message with a field that serde skips.
    pub fn to_json(&self) -> String {
        self.untyped().text().unwrap_or_else(|error| panic!("{error}"))
    }

    /// Saves the counterexample as a whole or not at all, and creates missing folders.
    ///
    /// # Errors
    ///
    /// The file cannot be written, or one of its values would not be read back.
    pub fn save(&self, path: &Path) -> Result<(), FileError> {
        write_whole(path, &self.untyped().text()?)
    }
}

impl Counterexample {
    pub(crate) fn typed<P: Protocol>(self) -> Counterexample<P> {
        let protocol = Embeds::<P>::inner(&self.protocol).clone();
        with_protocol(self, protocol, typed_steps)
    }
}

impl<P: Saved> Counterexample<P> {
    pub(crate) fn untyped(&self) -> Counterexample {
        with_protocol(self.clone(), AnyProtocol::standalone(self.protocol.clone()), untyped_steps)
    }
}

/// Returns the counterexample with its protocol and steps replaced by those of another type.
fn with_protocol<P: Protocol, Q: Protocol>(
    file: Counterexample<P>,
    protocol: Q,
    convert: ConvertSteps<P, Q>,
) -> Counterexample<Q> {
    let request = |request| requests::convert_request(request, convert);
    Counterexample {
        format: file.format,
        version: file.version,
        model: file.model,
        scenario: file.scenario,
        bug: file.bug,
        parameters: file.parameters,
        nodes: file.nodes,
        links: file.links,
        protocol,
        invariant: file.invariant,
        reason: file.reason,
        recorded: file.recorded,
        found_by: file.found_by,
        minimality: file.minimality,
        run: file.run,
        requests: file.requests.map(|all| all.into_iter().map(request).collect()),
        steps: convert(&file.steps),
        continuation: file.continuation.map(|run| run.with_steps(convert(&run.steps))),
    }
}
