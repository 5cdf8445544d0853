//! The result of an exploration, and its statistics.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::explore::coverage::Coverage;
use crate::protocol::{Protocol, Step};
use crate::scenario::facts::{Facts, Note, Reduction};
use crate::scenario::failure::Details;
use crate::scenario::missed::Missed;
use crate::scenario::verdict::{Evidence, Verdict};
use crate::scenario::{Bound, DETERMINISTIC, InvariantKind, Violation};
use crate::system::replay::{Replay, is_within_bounds, replay};
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep, ConvertSteps};
use crate::util::words::to_strings;

/// A violation, with a shortest trace that leads to it.
#[doc(alias = "counterexample")]
#[derive(Clone)]
pub struct Found<P: Protocol = AnyProtocol> {
    /// The name of the violated invariant.
    pub invariant: String,
    /// Why the invariant does not hold.
    pub reason: String,
    /// The steps from the initial state to the violation.
    pub trace: Vec<Step<P>>,
    details: Details,
}

/// Leaves out the line of a panic, which only some searches know.
impl<P: Protocol> std::fmt::Debug for Found<P> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut found = f.debug_struct("Found");
        found.field("invariant", &self.invariant).field("reason", &self.reason);
        found.field("trace", &self.trace).finish()
    }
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
    /// The number of steps from the initial state, through the prefix, to the start of the search.
    pub begun_at: usize,
    /// Statistics about the search.
    pub searched: SearchStats,
    /// The coverage report, if [`Limits::coverage`](super::Limits::coverage) is set. The reference
    /// search produces none.
    pub coverage: Option<Coverage>,
    /// The values from which the texts above are derived.
    #[doc(hidden)]
    pub facts: Facts,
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
    #[serde(rename = "dead_mail")]
    pub obsolete_messages: ObsoleteMessages,
    /// Whether symmetry reduction was applied.
    pub symmetry: Symmetry,
    /// Whether the states spilled to disk.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub on_disk: bool,
    /// Why a checkpoint was refused. [`explore`](super::explore) returns this as an error.
    #[doc(hidden)]
    #[serde(skip)]
    pub refused: Option<String>,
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
    pub(super) fn describe(&self) -> String {
        let Symmetry::Found { interchangeable, states } = self else { return String::new() };
        let names: Vec<String> = interchangeable.iter().map(|group| group.join(", ")).collect();
        format!(" ({states} up to symmetry of {})", names.join(" and of "))
    }
}

/// How a search handled obsolete messages: those that [`Protocol::ignores`] declares to have no
/// further effect.
#[doc(alias = "obsolete_messages")]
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

impl<P: Protocol> Found<P> {
    pub(super) fn map_steps<Q: Protocol>(self, convert: ConvertSteps<P, Q>) -> Found<Q> {
        let Found { invariant, reason, trace, details } = self;
        Found { invariant, reason, trace: convert(&trace), details }
    }

    /// Returns the violation, for [`Counterexample::new`](crate::counterexample::Counterexample::new).
    pub fn violation(&self) -> Violation {
        Violation::from_parts(&self.invariant, &self.reason, &self.details)
    }
}

impl Found {
    pub(super) fn of(violation: &Violation, trace: Vec<AnyStep>) -> Found {
        let (invariant, reason) = (violation.invariant.clone(), violation.reason.clone());
        Found { invariant, reason, trace, details: violation.details().clone() }
    }

    /// Returns whether the trace is a run within the scenario's bounds that violates the invariant.
    pub(super) fn is_confirmed(&self, scenario: &AnyScenario) -> bool {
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
    /// Changes the evidence, and derives the verdict and the texts again.
    pub(super) fn amend(&mut self, change: impl FnOnce(&mut Evidence)) {
        change(&mut self.evidence);
        self.derive();
    }

    /// Derives the verdict from the evidence, and the texts from the facts.
    pub(super) fn derive(&mut self) {
        let Exploration { facts, evidence, .. } = self;
        evidence.covered = facts.describe_search();
        self.verdict = evidence.verdict();
        self.recovery = facts.describe_recovery();

        // These depend on the kind of search.
        let is_general =
            |note: &&Note| !matches!(note, Note::WholeStates | Note::EqualHashes { .. });
        self.untested = facts.notes.iter().filter(is_general).map(Note::to_string).collect();
        self.untested.extend(facts.summary.unexercised.iter().map(Missed::to_warning));
    }

    /// Records something that a pass needs, and that the search has not reached.
    pub(super) fn miss(&mut self, miss: Missed) {
        self.evidence.unreached.insert(0, miss.to_string());
        self.facts.missed.insert(0, miss);
        self.derive();
    }

    /// Returns the number of things that the search has missed, and that a pass needs within any bounds.
    pub(crate) fn missed_goals(&self) -> usize {
        let needed = self.facts.missed.iter().filter(|miss| miss.is_needed_by_copies());
        if self.facts.is_exhaustive() { needed.count() } else { 0 }
    }

    /// Records what became of the requested reductions.
    pub(super) fn set_reduction(&mut self, reduction: Reduction) {
        self.facts.reduction = Some(reduction);
        self.derive();
    }

    /// Returns what became of the reductions of
    /// [`ExploreOptions::reduce`](super::ExploreOptions::reduce), if they were requested.
    pub fn reduction(&self) -> Option<&Reduction> {
        self.facts.reduction.as_ref()
    }

    pub(super) fn add_note(&mut self, note: String) {
        self.facts.notes.push(Note::Other(note));
        self.derive();
    }

    /// Returns a result without counts or traces.
    pub(super) fn from_evidence(evidence: Evidence) -> Exploration<P> {
        let facts = Facts { extent: evidence.covered.clone(), ..Facts::default() };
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
            facts,
        }
    }

    /// Returns whether the depth limit or the state constraint excluded a step or an initial state.
    pub(crate) fn cuts_behaviours(&self) -> bool {
        self.cut.contains(&Bound::Depth) || self.cut.contains(&Bound::Constraint)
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
            facts: self.facts,
        }
    }
}

impl Facts {
    /// Describes each invariant that holds after faults stop.
    fn describe_recovery(&self) -> Vec<String> {
        self.recovery.iter().map(|(name, bound)| format!("`{name}` {bound}")).collect()
    }

    /// Describes what a search has covered, for its verdict.
    pub(crate) fn describe_search(&self) -> String {
        let mut parts = vec![self.extent.clone()];
        parts.extend(to_strings(&self.caveats));
        if !self.recovery.is_empty() {
            parts.push(format!("after faults stop: {}", self.describe_recovery().join("; ")));
        }
        parts.extend(self.reduction.as_ref().map(Reduction::to_string));
        parts.join("; ")
    }
}
