//! Exhaustive model checking: a breadth-first search of every schedule of a small cluster.
//!
//! - [`explore`] checks a scenario with the fastest search that suits it, within [`Limits`].
//!   [`ExploreOptions`] does so with the reductions of `--reduce`.
//! - [`reach`](fn@reach) finds a shortest run to a goal, and [`path_to`] one through waypoints.
//! - [`distinct_counterexamples`] finds distinct counterexamples to one invariant.
//! - [`reference`](mod@reference) is the simple search over [`World`](crate::World), with which
//!   tests compare the others.
//! - [`coverage`] reports which messages, timers, inputs and faults occurred, and what makes the
//!   state space large.
//! - `oracle` turns any scenario into a `stateright::Model` (feature `stateright`).
//!
#![doc = include_str!("details.md")]

pub mod coverage;
mod distinct;
mod estimate;
mod findings;
mod interrupted;
mod liveness;
mod mapped_steps;
mod options;
#[cfg(feature = "stateright")]
pub mod oracle;
pub(crate) mod order;
mod packed;
pub(crate) mod paused;
mod peers;
mod reach;
mod recovery;
mod reduction;
pub mod reference;
mod threads;
mod transition_batch;
mod transition_search;
mod transition_worker;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use serde::Serialize;

use crate::explore::coverage::Coverage;
use crate::explore::findings::explore_via_waypoints;
use crate::explore::liveness::separate_search::add_liveness;
use crate::explore::transition_search::TransitionSearch;
use crate::observer::Observer;
use crate::protocol::{Protocol, Step};
use crate::scenario::facts::{Facts, Note, Reduction, StopReason};
use crate::scenario::verdict::{Evidence, Omission, Verdict};
use crate::scenario::{Bound, DETERMINISTIC, InvariantKind, Scenario, Violation};
use crate::system::replay::{Replay, is_within_bounds, prefix, replay};
use crate::system::untyped::{AnyProtocol, AnyScenario, ConvertSteps, typed_steps};

pub(crate) use distinct::add_counterexamples;
pub(crate) use reduction::reducible_part;

#[doc(hidden, no_inline)]
pub use crate::compat::explore::*;
pub use estimate::estimate;
pub use options::ExploreOptions;
pub use packed::large::identity::has_checkpoint;
pub use peers::Peers;

/// Checks a scenario on every schedule within its bounds.
///
/// The counterexample for each invariant is a shortest one. The search covers the same behaviour as
/// [`reference::explore`], much faster.
///
/// States are compared exactly, unless [`Limits::fingerprint`] is set and states are wider than a
/// fingerprint. The verdict then gives the probability that a state was missed.
///
/// # Errors
/// Returns an error message if:
///
/// - the scenario is invalid, or its prefix cannot happen;
/// - [`Limits::only`] names an invariant that the scenario does not have;
/// - [`Limits::plain`] is combined with fingerprints;
/// - a checkpoint or another worker belongs to a different search.
#[doc(alias = "model_check", alias = "bfs")]
pub fn explore<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration<P>, String> {
    ExploreOptions::from(limits.clone()).explore(scenario, observer)
}

fn explore_erased(
    system: &AnyScenario,
    limits: &Limits,
    reduce: bool,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    limits.only.as_deref().map_or(Ok(()), |only| system.require_property(only))?;
    system.nodes_named(&limits.alike)?;
    let limits = &limits.for_protocol(&system.protocol);
    if !reduce && reduction::qualify(system, limits).is_ok() {
        observer.could_reduce();
    }
    let search = |observer: &mut dyn Observer| run_best_search(system, limits, reduce, observer);
    // A checkpoint, or another worker, needs the search to end between two batches.
    if limits.needs_packed_search() {
        search(observer)
    } else {
        interrupted::or_interrupted(observer, search)
    }
}

/// Returns the result of a valid scenario whose prefix violates an invariant or cannot happen.
fn broken_prefix(scenario: &AnyScenario) -> Option<Exploration> {
    let (_, steps) = scenario.prefix.as_ref()?;
    scenario.validate().ok()?;
    let reason = prefix(scenario).err()?;
    let omission = Omission::Unchecked(format!("the handlers do not follow the script: {reason}"));
    let covered = "nothing after the prefix".to_string();
    let mut explored = Exploration::from_evidence(Evidence {
        omitted: vec![omission],
        covered,
        ..Evidence::default()
    });
    if let Replay::Breaks { steps: length, violation } = replay(scenario, steps, None) {
        explored.amend(|evidence| evidence.violation = Some(violation.clone()));
        let trace = steps[..length].to_vec();
        explored.found.push(Found {
            invariant: violation.invariant,
            reason: violation.reason,
            trace,
        });
        explored.begun_at = length;
    }
    Some(explored)
}

/// Runs the fastest search that suits the scenario and the limits.
fn run_best_search(
    system: &AnyScenario,
    limits: &Limits,
    reduce: bool,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    if transition_search::is_used(system, limits)
        && let Ok(mut explored) =
            explore_via_waypoints::<TransitionSearch<'_>>(system, limits, observer)
    {
        if reduce && let Err(reason) = reduction::qualify(system, limits) {
            explored.set_reduction(Reduction::NotApplied(reason));
        }
        return Ok(explored);
    }
    let search = if limits.needs_packed_search() { packed::large::explore } else { packed_search };
    let mut explored = search(system, limits, reduce, observer)?;
    add_liveness(system, limits, &mut explored, observer);
    Ok(explored)
}

/// Runs the fast search, and records an omission if the declared symmetry was not proved.
fn packed_search(
    system: &AnyScenario,
    limits: &Limits,
    reduce: bool,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    let search = if reduce { reduction::explore } else { packed::explore };
    let mut explored = search(system, limits, observer)?;
    if !limits.alike.is_empty()
        && explored.verdict.holds()
        && !matches!(explored.searched.symmetry, Symmetry::Found { .. })
    {
        let reason = match &explored.searched.symmetry {
            Symmetry::None { why: reason } => reason,
            Symmetry::Unsought | Symmetry::Found { .. } => {
                "this search does not use symmetry reduction"
            }
        };
        let omission = Omission::Symmetry(reason.to_string());
        explored.amend(|evidence| evidence.omitted.push(omission));
    }
    Ok(explored)
}

/// Returns a run through a scenario's waypoints, including its prefix. Use it to construct an
/// example for [`explain::render`](crate::explain::render) to render.
///
/// The path from each waypoint to the next is a shortest one, but the whole run need not be.
///
/// # Errors
/// Returns an error message if the scenario is invalid or a waypoint is not reached.
#[doc(alias = "path")]
pub fn path_to<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<Step<P>>, String> {
    let limits = &limits.for_protocol(&scenario.protocol);
    Ok(typed_steps(&packed::path(&scenario.erased(), limits, observer)?))
}

/// Returns a shortest run that reaches the named goal, as `splitbrain reach` does.
///
/// The run begins with the scenario's prefix, or with the part of it that reaches the goal.
/// Invariants are not checked.
///
/// # Errors
/// Returns an error message if the scenario is invalid, has no such goal, or does not reach it
/// within its bounds and `limits`.
#[doc(alias = "witness")]
pub fn reach<P: Protocol>(
    scenario: &Scenario<P>,
    goal: &str,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<Step<P>>, String> {
    let limits = limits.for_auxiliary_search();
    let mut search = |derived| explore_erased(&derived, &limits, false, observer);
    Ok(typed_steps(&reach::reach(&scenario.erased(), goal, &mut search)?))
}

/// Returns up to `max` distinct counterexamples to an invariant, each with a shortest trace.
///
/// Two counterexamples are distinct if their reasons differ in more than numbers and node names, or
/// if they contain different kinds of message, timer, action, input or fault. One is left out if a
/// shorter one has the same reason and a subset of its kinds of step.
///
/// The search stores whole states, like [`reference`](mod@reference), and stops at `limits`.
///
/// # Errors
/// Returns an error message if the scenario is invalid or has no such invariant.
#[doc(alias = "counterexamples")]
pub fn distinct_counterexamples<P: Protocol>(
    scenario: &Scenario<P>,
    invariant: &str,
    max: usize,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<Found<P>>, String> {
    let (found, _) = distinct::distinct_counterexamples(
        &scenario.erased(),
        invariant,
        None,
        max,
        limits,
        observer,
    )?;
    Ok(found.into_iter().map(|found| found.map_steps(typed_steps)).collect())
}

/// The options and resource limits of an exploration, in addition to the scenario's own bounds.
/// [`ExploreOptions`] builds them under the names of the command line's flags.
#[derive(Clone, Debug, Default)]
pub struct Limits {
    /// The maximum number of states to store. `None` means no limit.
    pub states: Option<usize>,
    /// Whether to continue after the first violation, until the state space is exhausted.
    pub all_invariants: bool,
    /// Stops only at a violation of this invariant. Other violations are recorded, and the search
    /// continues.
    pub only: Option<String>,
    /// The maximum number of [distinct counterexamples](distinct_counterexamples) in a report for each violated
    /// invariant. The default, 0, gives one.
    pub ways: usize,
    /// Whether to use the [`reference`](mod@reference) search, which stores whole states.
    #[doc(alias = "reference")]
    pub plain: bool,
    /// Whether to keep the messages that [`Protocol::ignores`] declares obsolete, and search the
    /// unreduced state space.
    pub full: bool,
    /// The number of threads; 0 means one. It affects only the running time. A small search stays
    /// on the calling thread, and a large one adds threads from a pool that all searches share.
    pub threads: usize,
    /// The memory limit for states and tables, in bytes. `None` means no limit. It does not count
    /// what the protocol's own values allocate.
    #[doc(alias = "memory")]
    pub bytes: Option<usize>,
    /// The directory to which states spill when they exceed [`bytes`](Limits::bytes). The search
    /// then continues more slowly, and leaves no files. Without a directory, it stops at the memory
    /// limit.
    pub spill: Option<PathBuf>,
    /// The directory for checkpoints. If it contains one, the search resumes from it. The observer
    /// decides [when](Observer::wants_checkpoint) to write one, and a last one is written when the
    /// search ends.
    pub checkpoint: Option<PathBuf>,
    /// The other workers of a distributed search. Each must run the same program on the same
    /// scenario. Worker 0 keeps the checkpoints and gets the full result; the others get only the
    /// verdict.
    pub peers: Option<Arc<dyn Peers>>,
    /// Whether to fill in [`Exploration::coverage`].
    pub coverage: bool,
    /// Stores fingerprints instead of states once states are wider than a fingerprint. This saves
    /// memory but may miss states, and the verdict gives the probability of that. `None` compares
    /// states exactly.
    pub fingerprint: Option<Fingerprint>,
    /// The number of states at which [symmetry reduction](Symmetry) starts. `None` selects a
    /// default, and `usize::MAX` disables the reduction.
    #[doc(alias = "no_symmetry")]
    pub by_name: Option<usize>,
    /// The names of nodes that must be [symmetric](Symmetry). A run in which two of them behave
    /// differently is a violation. If there is neither such a run nor a proof, the result is
    /// inconclusive.
    #[doc(alias = "symmetric")]
    pub alike: Vec<String>,
    /// The permutations of nodes and clients that generate the symmetry group. If empty, they are
    /// detected.
    #[doc(hidden)]
    pub interchangeable: Vec<[Vec<u8>; 2]>,
    /// The minimum width of a key, so that tests can exercise wide keys on small state spaces.
    #[doc(hidden)]
    pub at_least_bits: u32,
    /// The approximate number of states that fit in memory, so that tests can exercise spilling on
    /// small state spaces.
    #[doc(hidden)]
    pub in_memory: Option<usize>,
    /// Whether even the smallest batches of states are divided among the threads, so that tests can
    /// exercise parallel search on small state spaces.
    #[doc(hidden)]
    pub force_parallel: bool,
}

impl Limits {
    /// Returns these limits with only the threads that can run. Each one costs memory.
    fn for_protocol(&self, protocol: &impl Protocol) -> Limits {
        let threads = match self.threads {
            _ if protocol.runtime().needs_one_thread() => 1,
            many @ 3.. if !self.force_parallel => many.min(crate::util::parallel::max_threads()),
            threads => threads,
        };
        Limits { threads, ..self.clone() }
    }

    /// Returns the reason to stop a search that takes `bytes`, if that exceeds the memory limit.
    fn out_of_memory(&self, bytes: usize) -> Option<StopReason> {
        self.bytes.filter(|max| bytes > *max).map(StopReason::MemoryLimit)
    }

    /// Returns the reason to stop a search, if `states` has reached the state limit.
    fn out_of_states(&self, states: usize) -> Option<StopReason> {
        self.states.filter(|max| states >= *max).map(StopReason::StateLimit)
    }

    /// Returns whether these options need the fast search.
    fn needs_packed_search(&self) -> bool {
        self.checkpoint.is_some() || self.peers.is_some()
    }

    /// Returns these options without checkpoints and peers, which belong to the main search.
    fn for_auxiliary_search(&self) -> Limits {
        Limits { checkpoint: None, peers: None, ..self.clone() }
    }
}

/// The width of a state's fingerprint. See [`Limits::fingerprint`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fingerprint(u32);

impl Fingerprint {
    /// 64 bits. The probability of missing a state is about 1 in 370,000 with ten million states,
    /// and about 1 in 37 with a billion.
    pub const BITS_64: Fingerprint = Fingerprint(64);
    /// 128 bits. The probability of missing a state is about 1 in 10^20 with a billion states.
    pub const BITS_128: Fingerprint = Fingerprint(128);

    /// Returns the fingerprint with the given number of bits.
    ///
    /// # Errors
    /// Returns an error message unless `bits` is 64 or 128.
    pub fn of(bits: u32) -> Result<Fingerprint, String> {
        match bits {
            64 => Ok(Fingerprint::BITS_64),
            128 => Ok(Fingerprint::BITS_128),
            other => Err(format!("fingerprints have 64 bits or 128, not {other}")),
        }
    }

    /// Returns a fingerprint that may be narrow enough to miss states, for tests.
    ///
    /// # Panics
    /// Panics unless `bits` is between 1 and 128.
    #[doc(hidden)]
    pub fn narrow(bits: u32) -> Fingerprint {
        assert!((1..=128).contains(&bits), "1 to 128 bits");
        Fingerprint(bits)
    }

    /// Returns the number of bits.
    pub fn bits(self) -> u32 {
        self.0
    }
}

/// A violation, with a shortest trace that leads to it.
#[doc(alias = "counterexample")]
#[derive(Clone, Debug)]
pub struct Found<P: Protocol = AnyProtocol> {
    /// The name of the violated invariant.
    pub invariant: String,
    /// Why the invariant does not hold.
    pub reason: String,
    /// The steps from the initial state to the violation.
    pub trace: Vec<Step<P>>,
}

/// The result of an exploration.
#[derive(Clone, Debug)]
pub struct Exploration<P: Protocol = AnyProtocol> {
    /// The verdict that follows from [`evidence`](Self::evidence).
    pub verdict: Verdict,
    /// What the search found, covered and left out.
    pub evidence: Evidence,
    /// The violations in the order found, each with a shortest trace.
    pub found: Vec<Found<P>>,
    /// The number of distinct states.
    pub states: usize,
    /// The number of transitions, including those to known states.
    pub transitions: u64,
    /// The number of states at each depth, starting at 0.
    pub levels: Vec<usize>,
    /// Whether every reachable state within the bounds was expanded.
    pub exhausted: bool,
    /// If the search stopped early: the depth up to which every schedule was checked.
    pub completed: Option<u32>,
    /// The bounds that excluded at least one enabled step.
    pub cut: BTreeSet<Bound>,
    /// Each goal in the scenario's order, with the least depth at which it was reached, if it was.
    pub goals: Vec<(&'static str, Option<u32>)>,
    /// How often each mark was hit, in counted transitions and in the continuation of a `converges`
    /// or `recovers` violation.
    pub marks: BTreeMap<&'static str, u64>,
    /// The number of quiescent states: those in which no message can be delivered.
    #[doc(alias = "quiescent")]
    pub quiet: u64,
    /// Each [`recovers`](crate::Invariant::recovers) invariant that holds, with the largest number
    /// of timeouts that recovery takes.
    pub recovers: Vec<(&'static str, u32)>,
    /// What was shown of each `recovers` and `converges` invariant that holds, with the cases
    /// covered.
    pub recovery: Vec<String>,
    /// Warnings about what may not have been tested, such as invariants that may hold vacuously.
    pub untested: Vec<String>,
    /// The waypoints reached, each with the number of steps from the previous one.
    pub waypoints: Vec<(&'static str, usize)>,
    /// The number of steps from the initial state, through the prefix and the waypoints, to the
    /// start of the search.
    pub begun_at: usize,
    /// Statistics about the search.
    pub searched: SearchStats,
    /// The coverage report, if [`Limits::coverage`] is set. The reference search produces none.
    pub coverage: Option<Coverage>,
}

/// Statistics about an exploration: its engine, memory and reductions.
#[doc(alias = "statistics")]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct SearchStats {
    /// Whether the fast search was used, rather than the reference search or the search for
    /// transition systems.
    pub packed: bool,
    /// Why the reference search was used in place of the fast one, if it was.
    pub fallback: Option<String>,
    /// The size of a packed state in bits.
    pub key_bits: u32,
    /// The width of the fingerprints in bits, or `None` if states were compared exactly.
    pub fingerprint: Option<u32>,
    /// The number of distinct slots. A slot is a node's local state with the messages in flight to
    /// it.
    pub slots: usize,
    /// The number of cached handler calls. Each was made twice to check for determinism.
    pub handler_calls: u64,
    /// The final size of the states, their index and the tables, in bytes.
    pub bytes: usize,
    /// How obsolete messages were handled.
    pub dead_mail: ObsoleteMessages,
    /// Whether symmetry reduction was applied.
    pub symmetry: Symmetry,
    /// Whether the states spilled to disk.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub on_disk: bool,
    /// Why a checkpoint was refused. [`explore`] returns this as an error.
    #[doc(hidden)]
    #[serde(skip)]
    pub refused: Option<String>,
    /// Read through [`ExploreReport::facts`](crate::report::ExploreReport::facts).
    #[doc(hidden)]
    #[serde(skip)]
    pub facts: Facts,
}

/// The outcome of symmetry reduction, which stores only one of the states that differ just in the
/// names of nodes. Reported state counts still include all of them.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Symmetry {
    /// It was not tried, because the search was small or the reduction was disabled.
    #[default]
    Unsought,
    /// No nodes are symmetric, or the search cannot use symmetry.
    None {
        /// The reason.
        why: String,
    },
    /// It was applied, and the symmetry was proved for every step.
    Found {
        /// The sets of symmetric nodes, followed by the sets of symmetric clients.
        interchangeable: Vec<Vec<String>>,
        /// The number of states that were stored.
        states: usize,
    },
}

impl Symmetry {
    /// Returns the text that follows the state count, such as
    /// ` (57447 up to symmetry of n0, n1, n2)`. It is empty without a reduction.
    fn describe(&self) -> String {
        let Symmetry::Found { interchangeable, states } = self else { return String::new() };
        let names: Vec<String> = interchangeable.iter().map(|group| group.join(", ")).collect();
        format!(" ({states} up to symmetry of {})", names.join(" and of "))
    }
}

/// How a search handled obsolete messages: those that [`Protocol::ignores`] declares to have no
/// further effect.
#[doc(alias = "obsolete_messages", alias = "DeadMail")]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ObsoleteMessages {
    /// There were none.
    #[default]
    None,
    /// They were kept.
    Kept {
        /// The reason.
        why: String,
    },
    /// They were discarded, and proved to have no effect.
    Forgotten {
        /// The number of distinct messages discarded.
        letters: usize,
        /// The number of checks in the proof.
        checks: u64,
    },
    /// The protocol's claim that a message is obsolete is false, so the search was repeated with
    /// all messages.
    Refuted {
        /// A description of where the claim fails.
        why: String,
    },
}

impl SearchStats {
    /// Returns the statistics of the reference search.
    fn for_reference() -> SearchStats {
        SearchStats::default()
    }
}

impl<P: Protocol> Found<P> {
    fn map_steps<Q: Protocol>(self, convert: ConvertSteps<P, Q>) -> Found<Q> {
        Found { invariant: self.invariant, reason: self.reason, trace: convert(&self.trace) }
    }
}

impl Found {
    pub(crate) fn violation(&self) -> Violation {
        Violation { invariant: self.invariant.clone(), reason: self.reason.clone() }
    }

    /// Returns whether the trace is a run within the scenario's bounds that violates the invariant.
    fn is_confirmed(&self, scenario: &AnyScenario) -> bool {
        // A nondeterministic handler need not repeat, and the recovery search replays its own runs.
        let kind = scenario.find_invariant(&self.invariant).map(|invariant| invariant.kind());
        let replays = || {
            matches!(replay(scenario, &self.trace, Some(&self.invariant)), Replay::Breaks { .. })
        };
        self.invariant == DETERMINISTIC
            || is_within_bounds(scenario, &self.trace)
                && (kind == Some(InvariantKind::Recovers) || replays())
    }
}

impl<P: Protocol> Exploration<P> {
    /// Changes the evidence and derives the verdict again.
    fn amend(&mut self, change: impl FnOnce(&mut Evidence)) {
        change(&mut self.evidence);
        self.verdict = self.evidence.verdict();
    }

    /// Records what became of the requested reductions, also in the verdict's text.
    fn set_reduction(&mut self, reduction: Reduction) {
        self.amend(|evidence| evidence.covered += &format!("; {reduction}"));
        self.searched.facts.reduction = Some(reduction);
    }

    /// Returns what became of the reductions of [`ExploreOptions::reduce`], if they were requested.
    pub fn reduction(&self) -> Option<&Reduction> {
        self.searched.facts.reduction.as_ref()
    }

    fn add_note(&mut self, note: String) {
        self.untested.push(note.clone());
        self.searched.facts.notes.push(Note::Other(note));
    }

    /// Returns a result without counts or traces.
    fn from_evidence(evidence: Evidence) -> Exploration<P> {
        Exploration {
            verdict: evidence.verdict(),
            evidence,
            found: Vec::new(),
            states: 0,
            transitions: 0,
            levels: Vec::new(),
            exhausted: false,
            completed: None,
            cut: BTreeSet::new(),
            goals: Vec::new(),
            marks: BTreeMap::new(),
            quiet: 0,
            recovers: Vec::new(),
            recovery: Vec::new(),
            untested: Vec::new(),
            waypoints: Vec::new(),
            begun_at: 0,
            searched: SearchStats::default(),
            coverage: None,
        }
    }

    /// Returns whether the depth limit or the state constraint excluded a step or an initial state.
    pub(crate) fn cuts_behaviours(&self) -> bool {
        self.cut.contains(&Bound::Depth) || self.cut.contains(&Bound::Boundary)
    }

    /// Returns the greatest depth at which a state was found.
    pub fn depth(&self) -> u32 {
        (self.levels.len().max(1) - 1) as u32
    }

    /// Converts the steps to those of another protocol type.
    pub(crate) fn map_steps<Q: Protocol>(self, convert: ConvertSteps<P, Q>) -> Exploration<Q> {
        Exploration {
            verdict: self.verdict,
            evidence: self.evidence,
            found: self.found.into_iter().map(|found| found.map_steps(convert)).collect(),
            states: self.states,
            transitions: self.transitions,
            levels: self.levels,
            exhausted: self.exhausted,
            completed: self.completed,
            cut: self.cut,
            goals: self.goals,
            marks: self.marks,
            quiet: self.quiet,
            recovers: self.recovers,
            recovery: self.recovery,
            untested: self.untested,
            waypoints: self.waypoints,
            begun_at: self.begun_at,
            searched: self.searched,
            coverage: self.coverage,
        }
    }
}
