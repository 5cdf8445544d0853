//! Exhaustive exploration: every schedule of a small cluster, breadth first.
//!
//! - `packed` is the fast search, which [`explore`] is: worlds as bit-packed integers of interned
//!   parts, handlers called once for each state and message.
//! - [`reference`](mod@reference) is the plain search over [`World`](crate::World): readable, and
//!   what the other is held to.
//! - `recovery` is the search behind these: whether the system recovers from all that they reached.
//! - `transition_search` is the search of plain transition systems, over states alone.
//! - `interrupted` ends a search that is stuck in slow handlers or monitors.
//! - `ways` goes on behind a violation, to others of the same invariant.
//! - `order` puts the steps of what was found into the order that is easiest to follow.
//! - [`coverage`] is what an exploration covered: by kind of message, timer, input and fault; and what
//!   makes the space large.
//! - `oracle` makes any scenario a `stateright::Model` (feature `stateright`).

pub mod coverage;
mod estimate;
mod findings;
mod interrupted;
#[cfg(feature = "stateright")]
pub mod oracle;
pub(crate) mod order;
mod packed;
mod peers;
mod reach;
mod recovery;
pub mod reference;
mod transition_search;
mod ways;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use serde::Serialize;

use crate::explore::coverage::Coverage;
use crate::explore::findings::by_waypoints;
use crate::explore::transition_search::TransitionStates;
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::protocol::step::Step;
use crate::scenario::Scenario;
use crate::scenario::budget::Bound;
use crate::system::untyped::{AnyProtocol, AnyScenario, ConvertSteps, typed_steps};
use crate::verdict::{Evidence, Omission, Verdict};

pub(crate) use ways::add_ways;

pub use estimate::estimate;
pub use packed::large::identity::has_checkpoint;
pub use peers::Peers;

/// Explores a scenario: every order of everything that can happen within its bounds.
///
/// The traces it finds are the shortest there are, for each invariant. It is exact: two states are
/// the same only if their keys are equal. It sees what
/// [`reference::explore`] sees, much faster. Only where
/// [`Limits::fingerprint`] asks for it by name, and keys are wider than that, are states told apart
/// by fingerprints; then the verdict says what the odds are.
///
/// # Errors
/// A sentence when the scenario makes no sense, its prefix cannot happen, it has no invariant of the
/// name that is asked for, the plain search is asked for fingerprints, or a checkpoint or another worker
/// belongs to another search.
pub fn explore<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration<P>, String> {
    limits.only.as_deref().map_or(Ok(()), |only| scenario.promised(only))?;
    scenario.nodes_called(&limits.alike)?;
    let system = scenario.system();
    let search = |observer: &mut dyn Observer| by_best_search(&system, limits, observer);
    // A checkpoint, or another worker, needs the search to end between two batches.
    let explored = match limits.needs_keys() {
        true => search(observer),
        false => interrupted::or_interrupted(observer, search),
    };
    Ok(explored?.map_steps(typed_steps))
}

/// Runs the fastest search that suits the scenario and the limits.
fn by_best_search(
    system: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    if !limits.plain
        && !limits.needs_keys()
        && limits.alike.is_empty()
        && transition_search::suits(system, limits)
        && let Ok(explored) = by_waypoints::<TransitionStates<'_>>(system, limits, observer)
    {
        return Ok(explored);
    }
    let search = if limits.needs_keys() { packed::large::explore } else { by_numbers };
    search(system, limits, observer)
}

/// The packed search, which says so if it could not ask whether nodes are alike.
fn by_numbers(
    system: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    let mut explored = packed::explore(system, limits, observer)?;
    if !limits.alike.is_empty()
        && explored.verdict.holds()
        && !matches!(explored.searched.symmetry, Symmetry::Found { .. })
    {
        let why = match &explored.searched.symmetry {
            Symmetry::None { why } => why,
            Symmetry::Unsought | Symmetry::Found { .. } => "this search tells all states apart",
        };
        let omission = Omission::Symmetry(why.to_string());
        explored.amend(|evidence| evidence.omitted.push(omission));
    }
    Ok(explored)
}

/// A shortest way by a scenario's waypoints, its prefix included: a run that shows what one wants to
/// show, to be told by [`explain::tell`](crate::explain::tell). Each leg is a shortest path from the
/// waypoint before; the whole need not be.
///
/// # Errors
/// A sentence when the scenario makes no sense, or why the next waypoint was not reached.
pub fn way<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<Step<P>>, String> {
    Ok(typed_steps(&packed::way(&scenario.system(), limits, observer)?))
}

/// A shortest run of a scenario that reaches a goal of it: what `splitbrain reach` shows. It begins
/// with the scenario's prefix, or with as much of it as reaches the goal. Invariants are not looked
/// at.
///
/// # Errors
/// A sentence when the scenario makes no sense, has no such goal, or does not reach it within its
/// bounds and these limits.
pub fn reach<P: Protocol>(
    scenario: &Scenario<P>,
    goal: &str,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<Step<P>>, String> {
    Ok(typed_steps(&reach::reach(&scenario.system(), goal, &limits.for_a_side_search(), observer)?))
}

/// Different ways to break an invariant, up to so many, each by a shortest trace. Two differ where the reasons
/// differ in more than numbers and names of nodes, or where something else happens: another kind of message,
/// timer, action, input or fault. A way is left out if a shorter one breaks the invariant for the same reason by some of
/// the same kinds of step.
///
/// It searches plainly, over whole worlds ([`reference`](mod@reference)), and ends where its limits do.
///
/// # Errors
/// A sentence when the scenario makes no sense, or has no such invariant.
pub fn ways<P: Protocol>(
    scenario: &Scenario<P>,
    invariant: &str,
    most: usize,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<Found<P>>, String> {
    let (found, _) = ways::ways(&scenario.system(), (invariant, None), most, limits, observer)?;
    Ok(found.into_iter().map(|found| found.map_steps(typed_steps)).collect())
}

/// How far an exploration goes, beyond the scenario's own bounds.
#[derive(Clone, Debug, Default)]
pub struct Limits {
    /// The most states it may store; no limit if `None`.
    pub states: Option<usize>,
    /// Go on after the first violation, until every invariant that can break has broken or the
    /// space is exhausted.
    pub all_invariants: bool,
    /// Ends at a violation of this invariant only; others are noted and passed.
    pub only: Option<String>,
    /// In reports, up to so many different [`ways`] to break each invariant that breaks; one by default.
    pub ways: usize,
    /// Searches plainly, over whole worlds: [`reference`](mod@reference).
    pub plain: bool,
    /// Keeps mail that a model says is dead, and searches the full space.
    pub full: bool,
    /// How many threads search; one if 0. They change nothing but the time.
    pub threads: usize,
    /// The most bytes that the search itself may take for states and tables; no limit if `None`. The plain
    /// search does not count them.
    pub bytes: Option<usize>,
    /// The folder to which states go when they outgrow [`bytes`](Limits::bytes). The search goes on more
    /// slowly then, and leaves no file behind. Without a folder it ends there.
    pub spill: Option<PathBuf>,
    /// The folder for checkpoints. If it holds one, the search goes on from there. The observer says
    /// [when](Observer::wants_checkpoint) one is written; a last one is written when the search ends.
    pub checkpoint: Option<PathBuf>,
    /// The other workers of this search. Each runs the same program, and explores the same scenario.
    /// Worker 0 keeps the checkpoints and gets the whole result; the others get only the verdict.
    pub peers: Option<Arc<dyn Peers>>,
    /// Tells what was covered when it ends: [`Exploration::coverage`].
    pub coverage: bool,
    /// Tells states apart by fingerprints of that width once their exact keys are wider, which takes
    /// less memory; the verdict then says what the odds are that a state was missed. Exact if
    /// `None`.
    pub fingerprint: Option<Fingerprint>,
    /// States that differ only in the names of nodes are told apart in a search of up to so many; a larger one
    /// looks for nodes that are [interchangeable](Symmetry), and stores such states once. `None` is some
    /// number that serves well, `usize::MAX` always tells them apart.
    pub by_name: Option<usize>,
    /// The names of nodes that must be [symmetric](Symmetry). A run in which two of them behave differently
    /// is a violation. If there is neither such a run nor a proof, the result is inconclusive.
    pub alike: Vec<String>,
    /// The nodes and the clients that take each other's places and change nothing by it; found out if there are
    /// none.
    #[doc(hidden)]
    pub interchangeable: Vec<[Vec<u8>; 2]>,
    /// Keys are at least as wide as that, so that tests of small spaces see wide ones.
    #[doc(hidden)]
    pub at_least_bits: u32,
    /// About so many states fit in memory, so that tests of small spaces see the disk.
    #[doc(hidden)]
    pub in_memory: Option<usize>,
}

impl Limits {
    /// Whether only the packed search can do what they ask.
    fn needs_keys(&self) -> bool {
        self.checkpoint.is_some() || self.peers.is_some()
    }

    /// The same without checkpoints and other workers: those belong to the main search.
    fn for_a_side_search(&self) -> Limits {
        Limits { checkpoint: None, peers: None, ..self.clone() }
    }
}

/// How wide the fingerprint of a state is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fingerprint(u32);

impl Fingerprint {
    /// 64 bits: with ten million states, the odds that one is missed are about 1 in 370,000; with a
    /// billion about 1 in 37.
    pub const BITS_64: Fingerprint = Fingerprint(64);
    /// 128 bits: with a billion states, the odds are about 1 in 10^20.
    pub const BITS_128: Fingerprint = Fingerprint(128);

    /// A fingerprint of so many bits.
    ///
    /// # Errors
    /// A sentence when there is none of that width.
    pub fn of(bits: u32) -> Result<Fingerprint, String> {
        match bits {
            64 => Ok(Fingerprint::BITS_64),
            128 => Ok(Fingerprint::BITS_128),
            other => Err(format!("fingerprints have 64 bits or 128, not {other}")),
        }
    }

    /// A fingerprint so narrow that it misses states, to see what becomes of that.
    ///
    /// # Panics
    /// When it is not 1 to 128 bits wide.
    #[doc(hidden)]
    pub fn narrow(bits: u32) -> Fingerprint {
        assert!((1..=128).contains(&bits), "1 to 128 bits");
        Fingerprint(bits)
    }

    /// How many bits it has.
    pub fn bits(self) -> u32 {
        self.0
    }
}

/// A violation that was found, by a shortest trace to it.
#[derive(Clone, Debug)]
pub struct Found<P: Protocol = AnyProtocol> {
    /// The invariant.
    pub invariant: String,
    /// Why it does not hold.
    pub reason: String,
    /// The steps that lead there, from the first world on.
    pub trace: Vec<Step<P>>,
}

/// What an exploration found and covered.
#[derive(Clone, Debug)]
pub struct Exploration<P: Protocol = AnyProtocol> {
    /// The verdict that follows from [`evidence`](Self::evidence).
    pub verdict: Verdict,
    /// What the search found, covered and left out.
    pub evidence: Evidence,
    /// The violations, each by a shortest trace, in the order found.
    pub found: Vec<Found<P>>,
    /// Different states.
    pub states: usize,
    /// Steps taken from them, to new states and known ones.
    pub transitions: u64,
    /// States at each depth, from 0.
    pub levels: Vec<usize>,
    /// Whether every reachable state within the bounds was expanded.
    pub exhausted: bool,
    /// Where it was ended early: the depth up to which every schedule was checked.
    pub completed: Option<u32>,
    /// Bounds that forbade something possible.
    pub cut: BTreeSet<Bound>,
    /// Each goal in the scenario's order, with the least depth at which it was reached.
    pub goals: Vec<(&'static str, Option<u32>)>,
    /// How often each marked line ran: in steps that count, and in the continuation that does not settle.
    pub marks: BTreeMap<&'static str, u64>,
    /// Worlds in which no live node had mail waiting, but for what it deferred.
    pub quiet: u64,
    /// Each invariant that asks whether the system [recovers](crate::Invariant::recovers), and holds, with the
    /// most timeouts until all is well.
    pub recovers: Vec<(&'static str, u32)>,
    /// What was shown of each `recovers` and `settles` invariant that holds, with the cases covered.
    pub recovery: Vec<String>,
    /// What may not have been put to the test, in words: invariants that seem to have had nothing to
    /// look at.
    pub untested: Vec<String>,
    /// The waypoints gone by, with the length of the way to each from the one before.
    pub waypoints: Vec<(&'static str, usize)>,
    /// Steps between the first world and where the search began: prefix and waypoints.
    pub begun_at: usize,
    /// How it was searched.
    pub searched: Searched,
    /// What was covered, if it was asked for ([`Limits::coverage`]). The plain search keeps no books
    /// of that, and says nothing.
    pub coverage: Option<Coverage>,
}

/// How an exploration searched: by which engine, and what it took.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Searched {
    /// Whether it was the packed search; else the plain one, or the one of transition systems.
    pub packed: bool,
    /// Why the plain search stood in for the packed one.
    pub fallback: Option<String>,
    /// Bits of a packed state.
    pub key_bits: u32,
    /// How many bits the fingerprints have by which states were told apart; exactly if `None`.
    pub fingerprint: Option<u32>,
    /// Different slots: one node with its mail.
    pub slots: usize,
    /// Calls of handlers that were remembered; each was made twice and compared.
    pub handler_calls: u64,
    /// Bytes that the states, the index over them and the tables took at the end.
    pub bytes: usize,
    /// What became of mail that the model says is dead.
    pub dead_mail: DeadMail,
    /// Whether states that differ only in the names of nodes were stored once.
    pub symmetry: Symmetry,
    /// Whether the states outgrew memory, and went to disk.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub on_disk: bool,
    /// Why a checkpoint was refused; [`explore`] makes an error of it.
    #[doc(hidden)]
    #[serde(skip)]
    pub refused: Option<String>,
}

/// Whether states that differ in nothing but the names of nodes were stored once. They are counted all the same.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Symmetry {
    /// The search was small, or was to tell them apart.
    #[default]
    Unsought,
    /// Nothing is interchangeable, or the search needs all names.
    None {
        /// Why.
        why: String,
    },
    /// They were, and it was proved in each step that the names make no difference.
    Found {
        /// The nodes that are interchangeable, together; and so the clients.
        interchangeable: Vec<Vec<String>>,
        /// How many states were stored.
        states: usize,
    },
}

impl Symmetry {
    /// ` (57447 but for the names of n0, n1, n2)`, behind all states; or nothing.
    fn in_words(&self) -> String {
        let Symmetry::Found { interchangeable, states } = self else { return String::new() };
        let names: Vec<String> = interchangeable.iter().map(|these| these.join(", ")).collect();
        format!(" ({states} but for the names of {})", names.join(" and of "))
    }
}

/// What became of mail that changes nothing any more ([`Protocol::ignores`]).
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DeadMail {
    /// There was none.
    #[default]
    None,
    /// It was kept, for this reason.
    Kept {
        /// Why.
        why: String,
    },
    /// It was forgotten, and it was proved that it was dead.
    Forgotten {
        /// How many different letters were.
        letters: usize,
        /// How many facts the proof looked at.
        checks: u64,
    },
    /// The claim is false; what was searched, was searched in full.
    Refuted {
        /// Where it is false.
        why: String,
    },
}

impl Searched {
    /// By the plain search.
    fn plainly() -> Searched {
        Searched::default()
    }
}

impl<P: Protocol> Found<P> {
    fn map_steps<Q: Protocol>(self, convert: ConvertSteps<P, Q>) -> Found<Q> {
        Found { invariant: self.invariant, reason: self.reason, trace: convert(&self.trace) }
    }
}

impl<P: Protocol> Exploration<P> {
    /// Changes the evidence and derives the verdict again.
    fn amend(&mut self, change: impl FnOnce(&mut Evidence)) {
        change(&mut self.evidence);
        self.verdict = self.evidence.verdict();
    }

    /// Returns a result without counts or traces.
    fn of_evidence(evidence: Evidence) -> Exploration<P> {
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
            searched: Searched::default(),
            coverage: None,
        }
    }

    /// The greatest depth that has states.
    pub fn depth(&self) -> u32 {
        (self.levels.len().max(1) - 1) as u32
    }

    /// The same, with its steps in the words of another protocol.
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
