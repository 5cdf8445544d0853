//! Counterexamples as files: JSON that a person can read, `git diff` can show and `cargo test` can
//! replay.

mod files;
mod format;
pub(crate) mod minimize;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::exact;
use crate::explain::liveness::Unrecovered;
use crate::explain::{RenderedTrace, render, render_run, run_to_itf, to_itf, unrecovered_to_itf};
use crate::protocol::{Act, ClientId, Embeds, Links, NodeId, Protocol, Saved, Step};
use crate::reason_format::matches_recorded;
use crate::scenario::{DETERMINISTIC, Invariant, InvariantKind, Scenario, Scope, Violation};
use crate::shape::simplified_debug;
use crate::shrink::Minimality;
use crate::simulate::{Rerun, RunId};
use crate::system::Replay;
use crate::system::replay::{replay, replay_all};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyProtocol, TypedCodec, typed_steps, untyped_steps};
use crate::words::pluralize;

pub use crate::reason_format::ViolationKind;
pub use files::{decoded, read, try_to_write, write_atomically, write_to_first_free, write_whole};
pub(crate) use format::parse;

/// The value of the `format` field in every counterexample.
pub const FORMAT: &str = "splitbrain-counterexample";

/// The version of the format written, and the only one read.
pub const VERSION: u32 = 1;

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
    /// Why the invariant does not hold.
    pub reason: String,
    /// The engine that found it.
    pub found_by: FoundBy,
    /// How short it is known to be.
    pub minimality: Minimality,
    /// The simulated run, if the failure is a lack of progress. Steps do not record time, so such a
    /// failure is replayed by repeating the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run: Option<Rerun>,
    /// The steps. Empty if `run` is set.
    pub steps: Vec<Step<P>>,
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

/// An error in reading or writing a counterexample file.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// The file cannot be read.
    #[error("cannot read {}: {source}{}", path.display(), files::hint(source))]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The file cannot be written.
    #[error("cannot write {}: {source}; nothing was written", path.display())]
    Unwritable {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The file is not JSON, or a field is missing or has the wrong type.
    #[error(
        "{place}, line {line}, column {column}: {what}; expected a counterexample as described \
         by docs/counterexample.schema.json: fix the file, or save the counterexample again"
    )]
    Malformed {
        /// The file.
        place: String,
        /// The line, from 1.
        line: usize,
        /// The column, from 1.
        column: usize,
        /// What is wrong there.
        what: String,
    },
    /// The file is JSON in another format.
    #[error(
        "{place} is not a counterexample: its field `format` says `{found}`, expected \
         `{FORMAT}`; name a file saved by splitbrain"
    )]
    OtherFormat {
        /// The file.
        place: String,
        /// The value of `format`.
        found: String,
    },
    /// The file has another version of the format.
    #[error(
        "{place} is of version {found} of the format, and this splitbrain reads version \
         {VERSION}; find the counterexample again, or use the splitbrain that wrote the file"
    )]
    OtherVersion {
        /// The file.
        place: String,
        /// The value of `version`.
        found: u64,
    },
    /// A step is impossible regardless of the protocol's behaviour.
    #[error("{place}, step {step} ({text}) is impossible: {why}; fix or remove that step")]
    ImpossibleStep {
        /// The file.
        place: String,
        /// The step, from 1.
        step: usize,
        /// A description of the step.
        text: String,
        /// Why it is impossible.
        why: String,
    },
    /// Any other error, such as an unknown name.
    #[error("{place}: {why}")]
    Unknown {
        /// The file.
        place: String,
        /// The error message.
        why: String,
    },
}

/// The fields of a counterexample that can be read without knowing its protocol.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
pub struct Header {
    /// The model, by name.
    pub model: String,
    /// The scenario, by name.
    pub scenario: String,
    /// The bug, by name.
    #[serde(default)]
    pub bug: Option<String>,
    /// The scenario's parameters.
    #[serde(default)]
    pub parameters: BTreeMap<String, u64>,
}

impl Header {
    /// Parses the header. `file_name` names the file in errors.
    ///
    /// # Errors
    ///
    /// The text is not a counterexample, or has another version.
    #[inline]
    pub fn parse(text: &str, file_name: &str) -> Result<Header, FileError> {
        #[derive(Deserialize)]
        struct Kind {
            format: String,
            version: u64,
        }
        let kind: Kind = parse_at(text, file_name)?;
        if kind.format != FORMAT {
            return Err(FileError::OtherFormat {
                place: file_name.to_string(),
                found: kind.format,
            });
        }
        if kind.version != u64::from(VERSION) {
            return Err(FileError::OtherVersion {
                place: file_name.to_string(),
                found: kind.version,
            });
        }
        parse_at(text, file_name)
    }
}

/// Returns the message of a JSON error without its position.
pub fn what_is_wrong(error: &serde_json::Error) -> String {
    let message = error.to_string();
    let message = message.split(" at line ").next().unwrap_or_default();
    if error.is_eof() { format!("{message}; is the file cut off?") } else { message.to_string() }
}

/// Like [`what_is_wrong`], for a saved value of one of the protocol's own types. If the error
/// suggests that the type has changed, the message names the serde attribute that keeps old files
/// loading.
pub fn what_has_changed(error: &serde_json::Error) -> String {
    const RENAMED: &str = "if it was renamed, add `#[serde(alias = \"OLD_NAME\")]` to it";
    const ADDED: &str = "if a field was added, mark it `#[serde(default)]`";
    let message = what_is_wrong(error);
    let starts = |prefix: &str| message.starts_with(prefix);
    if starts("missing field") {
        format!("{message} ({ADDED}; {RENAMED})")
    } else if starts("unknown field") || starts("unknown variant") {
        let old = message.split('`').nth(1).unwrap_or("OLD_NAME");
        format!("{message} ({})", RENAMED.replace("OLD_NAME", old))
    } else if starts("invalid length")
        && (message.contains("struct ") || message.contains(" variant "))
    {
        format!("{message} ({ADDED})")
    } else {
        message
    }
}

fn parse_at<'a, T: Deserialize<'a>>(text: &'a str, file_name: &str) -> Result<T, FileError> {
    serde_json::from_str(text).map_err(|error| {
        let (line, column) = (error.line(), error.column());
        FileError::Malformed {
            place: file_name.to_string(),
            line,
            column,
            what: what_is_wrong(&error),
        }
    })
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
        Counterexample {
            format: FORMAT.to_string(),
            version: VERSION,
            model: scenario.model.clone(),
            scenario: scenario.name.clone(),
            bug: scenario.bug.clone(),
            parameters: scenario.parameters.clone(),
            nodes: scenario.nodes,
            links: scenario.links,
            protocol: scenario.protocol.clone(),
            invariant: violation.invariant,
            reason: violation.reason,
            found_by,
            minimality,
            run: None,
            steps,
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

    /// Checks that the scenario permits every step or, for a run, its plan.
    ///
    /// # Errors
    ///
    /// A node without a clock ticks, a node crashes that may not, or the plan is invalid.
    pub(crate) fn validate(
        &self,
        scenario: &Scenario<P>,
        file_name: &str,
    ) -> Result<(), FileError> {
        let invalid = |why: String| FileError::Unknown { place: file_name.to_string(), why };
        let is_progress = scenario.progress_named(&self.invariant).is_some();
        if let Some(run) = &self.run {
            let Counterexample { invariant, scenario: name, .. } = self;
            if !is_progress {
                return Err(invalid(format!(
                    "it has a `run`, but `{invariant}` is not the progress goal of `{name}`; \
                     expected steps: save the counterexample again"
                )));
            }
            return run.plan.validate_for(scenario).map_err(|error| {
                invalid(format!("its plan does not match the scenario: {error}"))
            });
        }
        if is_progress {
            return Err(invalid(format!(
                "`{}` is a progress goal, which steps alone cannot violate; expected a field \
                 `run`: save the counterexample again",
                self.invariant
            )));
        }
        self.check_steps(file_name, |step| match step.act {
            Act::Tick if scenario.initial_clock(step.node).is_none() => {
                Err(format!("the scenario gives {} no clock", step.node))
            }
            Act::Crash if !scenario.can_crash(step.node) => {
                Err(format!("{} may not crash in this scenario", step.node))
            }
            _ => Ok(()),
        })
    }

    fn check_steps(
        &self,
        file_name: &str,
        check: impl Fn(&Step<P>) -> Result<(), String>,
    ) -> Result<(), FileError> {
        for (index, step) in self.steps.iter().enumerate() {
            check(step).map_err(|why| FileError::ImpossibleStep {
                place: file_name.to_string(),
                step: index + 1,
                text: step.to_string(),
                why,
            })?;
        }
        Ok(())
    }

    fn check_step(&self, step: &Step<P>) -> Result<(), String> {
        let exists = |node: NodeId| {
            if node.index() < self.nodes {
                Ok(())
            } else {
                Err(format!("the cluster has no {node}: it has {}", pluralize(self.nodes, "node")))
            }
        };
        exists(step.node)?;
        match &step.act {
            Act::Deliver { from, .. } => exists(*from),
            Act::Drop { from, .. } | Act::Duplicate { from, .. } => match self.links {
                Links::Unordered | Links::Fifo => exists(*from),
                Links::Set => Err("on set links nothing is dropped or duplicated".to_string()),
            },
            Act::Timeout(_)
            | Act::Input { .. }
            | Act::Tick
            | Act::Crash
            | Act::Restart
            | Act::Wiped => Ok(()),
        }
    }

    /// Returns `scenario` with the file's configuration, cluster size and links.
    pub fn restore(&self, scenario: Scenario<P>) -> Scenario<P> {
        let smaller = scenario.with_nodes(self.nodes);
        let mut restored = smaller.configured(&self.protocol);
        restored.links = self.links;
        restored.bug.clone_from(&self.bug);
        restored.parameters.clone_from(&self.parameters);
        self.with_recorded_loss(&restored).into_owned()
    }

    /// Returns the scenario with the message loss that a recovery counterexample was found under.
    ///
    /// Like a `Drop` step, that loss replays whatever the scenario allows. Files of no kind were
    /// written by releases that always assumed it.
    fn with_recorded_loss<'s>(&self, scenario: &'s Scenario<P>) -> Cow<'s, Scenario<P>> {
        let mut scenario = Cow::Borrowed(scenario);
        let is_own = |invariant: &Invariant<P>| {
            invariant.name == self.invariant && invariant.kind() == InvariantKind::Recovers
        };
        if self.kind() != Some(ViolationKind::Recovery { loss: false })
            && let Some(index) = scenario.invariants.iter().position(is_own)
            && let Scope::Recovers(rules, _) = &mut scenario.to_mut().invariants[index].scope
        {
            rules.despite_loss = true;
        }
        scenario
    }

    /// Replays the steps exactly until the invariant is violated, or repeats the run.
    pub fn replay(&self, scenario: &Scenario<P>) -> Replay<P> {
        match &self.run {
            Some(run) => run.replay(&scenario.erased(), &self.invariant).typed(),
            None => replay(&self.with_recorded_loss(scenario), &self.steps, self.target()),
        }
    }

    /// Returns whether this is a saved trace without a violation.
    pub fn breaks_nothing(&self) -> bool {
        self.invariant.is_empty()
    }

    /// Returns the kind of the violation, if it concerns recovery or the fairness of a specification.
    pub fn kind(&self) -> Option<ViolationKind> {
        ViolationKind::from_reason(&self.reason)
    }

    /// Returns the invariant to check, or `None` to check all.
    fn target(&self) -> Option<&str> {
        (!self.breaks_nothing()).then_some(&self.invariant)
    }

    /// Returns the number of steps.
    pub fn length(&self) -> usize {
        self.run.as_ref().map_or(self.steps.len(), |run| run.steps as usize)
    }

    /// Returns the continuation in which the system fails to recover after these steps, if any.
    pub(crate) fn unrecovered(&self, scenario: &Scenario<P>) -> Option<Unrecovered> {
        let scenario = self.with_recorded_loss(scenario);
        let system = scenario.erased();
        let steps = untyped_steps(&self.steps);
        let state = replay_all(&system, &steps).ok()?;
        Unrecovered::after(&system, &steps, &state, self.target())
    }

    /// Returns the number of steps, excluding those that only record choices at startup.
    pub(crate) fn steps_taken(&self) -> usize {
        self.length() - initial_step_count(&self.steps)
    }

    /// Returns a hint if the scenario, and not the protocol, may be the cause.
    pub(crate) fn hint(&self, scenario: &Scenario<P>) -> Option<String> {
        let hint = self.repeats_inputs(scenario).or_else(|| self.waits_for_timers(scenario));
        hint.or_else(|| self.discards_messages(scenario))
    }

    /// Returns a note if the timed run of `converges` starts by losing messages, which no step
    /// shows.
    fn discards_messages(&self, scenario: &Scenario<P>) -> Option<String> {
        let invariant = scenario.find_invariant(&self.invariant)?;
        if invariant.kind() != InvariantKind::Converges || !scenario.allows_implicit_loss() {
            return None;
        }
        let state = replay_all(scenario, &self.steps).ok()?;
        (!state.world.is_quiescent()).then(|| {
            format!(
                "`{}` assumes that the messages in flight after the last step are lost; \
                 Invariant::recovers delivers them",
                self.invariant
            )
        })
    }

    /// Returns a hint if a state counts as quiescent although timers are set.
    fn waits_for_timers(&self, scenario: &Scenario<P>) -> Option<String> {
        let invariant = scenario.find_invariant(&self.invariant)?;
        if invariant.kind() != InvariantKind::Quiescent
            || scenario.protocol.as_transitions().is_some()
        {
            return None;
        }
        let state = replay_all(scenario, &self.steps).ok()?;
        let mut up = scenario.node_ids().zip(&state.world.nodes).filter(|(_, node)| node.up);
        let (id, timer) =
            up.find_map(|(id, node)| Some((id, scenario.own_timers(node).next()?)))?;
        Some(format!(
            "`{}` waits for messages in flight, but not for timers: {} has set {}, and may \
             continue when it fires; exempt such a node (Node::has_set), or use \
             Invariant::recovers",
            self.invariant,
            scenario.node_name(id),
            simplified_debug(timer)
        ))
    }

    /// Returns a hint if a client repeats its script, as it does in simulation.
    fn repeats_inputs(&self, scenario: &Scenario<P>) -> Option<String> {
        let sent = |client: ClientId| {
            let is_input =
                |act: &Act<P>| matches!(act, Act::Input { client: one, .. } if *one == client);
            self.steps.iter().filter(|step| is_input(&step.act)).count()
        };
        let clients =
            scenario.lanes.iter().zip(0..).map(|(script, client)| (script, ClientId(client)));
        let mut repeating = clients.filter(|(script, client)| sent(*client) > script.inputs.len());
        let (_, client) = repeating.next().filter(|_| scenario.repeats())?;
        Some(format!(
            "{client} repeats its inputs, as clients do in simulation; if each input may be sent \
             only once, turn that off (SimulationConfig::repeats)"
        ))
    }

    /// Returns whether a violation after `steps` steps matches the recorded length and reason.
    pub fn is_as_recorded(&self, steps: usize, violation: &Violation) -> bool {
        // A nondeterministic handler gives a different reason each time.
        let is_impure = |invariant: &str| invariant == DETERMINISTIC;
        steps == self.length()
            && (matches_recorded(&violation.reason, &self.reason)
                || is_impure(&self.invariant) && is_impure(&violation.invariant))
    }

    /// Renders the trace. For a run, only the end is shown in full.
    #[doc(alias("story"))]
    pub fn render(&self, scenario: &Scenario<P>) -> RenderedTrace {
        match &self.run {
            Some(run) => render_run(scenario, run, &self.invariant),
            None => render(&self.with_recorded_loss(scenario), &self.steps, self.target()),
        }
    }

    /// Returns its states as [`to_itf`] writes them; of a run, only the last ones. If the system
    /// loops instead of recovering, `loop` is the index of the first state of the loop.
    pub fn to_itf(&self, scenario: &Scenario<P>) -> String {
        match &self.run {
            Some(run) => run_to_itf(scenario, run, &self.invariant),
            None => match self.unrecovered(scenario) {
                Some(lasso) => unrecovered_to_itf(&scenario.erased(), &lasso),
                None => to_itf(scenario, &self.steps),
            },
        }
    }
}

impl<P: Saved> Counterexample<P> {
    /// Loads a counterexample from a file.
    ///
    /// # Errors
    ///
    /// The file cannot be read, or is not a valid counterexample of this protocol.
    pub fn load(path: &Path) -> Result<Counterexample<P>, FileError> {
        Self::parse(&read(path)?, &path.display().to_string())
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

    /// Saves the counterexample with [`write_whole`], creating missing folders.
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
        let steps = typed_steps(&self.steps);
        with_protocol(self, protocol, steps)
    }
}

impl<P: Saved> Counterexample<P> {
    pub(crate) fn untyped(&self) -> Counterexample {
        with_protocol(
            self.clone(),
            AnyProtocol::standalone(self.protocol.clone()),
            untyped_steps(&self.steps),
        )
    }
}

/// Returns the counterexample with its protocol and steps replaced by those of another type.
fn with_protocol<P: Protocol, Q: Protocol>(
    file: Counterexample<P>,
    protocol: Q,
    steps: Vec<Step<Q>>,
) -> Counterexample<Q> {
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
        found_by: file.found_by,
        minimality: file.minimality,
        run: file.run,
        steps,
    }
}

// Former names.
#[doc(hidden)]
impl<P: Protocol> Counterexample<P> {
    pub fn story(&self, scenario: &Scenario<P>) -> RenderedTrace {
        self.render(scenario)
    }
}
