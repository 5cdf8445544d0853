//! The kinds of run, and how they are numbered and counted.

use std::fmt;
use std::str::FromStr;

use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use crate::util::errors::ParseError;
use crate::util::random::{Purpose, stream};
use crate::util::words::pluralize;

/// Selects the kinds of run that a simulation makes.
///
/// A *timed* run is long, and its faults begin at times that are sampled in advance. A *paced* run
/// is short and has few requests, and each step is followed by a fault with a fixed probability.
/// A *tail* run is a timed run in which some messages take hundreds of times as long as others, and
/// clients send their scripts once. Only models have tail runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Sampler {
    /// All three kinds. The requested runs are timed. Each is followed by paced runs with about as
    /// many steps, and some by tail runs.
    #[default]
    Both,
    /// The requested runs are timed, and there are no others.
    Timed,
    /// The requested runs are paced, and there are no others.
    Paced,
    /// The requested runs are tail runs, and there are no others.
    Tail,
    /// Like the default, but without tail runs.
    NoTail,
}

impl Sampler {
    /// Returns whether paced runs follow the requested runs.
    pub(crate) fn adds_paced(self) -> bool {
        matches!(self, Sampler::Both | Sampler::NoTail)
    }

    /// Returns the number of the run that this sampler makes when `run` is requested.
    pub fn run_number(self, run: u64) -> u64 {
        match (self, RunId::of(run)) {
            (Sampler::Paced, RunId::Timed(run)) => RunId::Paced(run, 0).number(),
            (Sampler::Tail, RunId::Timed(run)) => RunId::Tail(run, 0).number(),
            (_, _) => run,
        }
    }
}

/// Parses `timed`, `paced`, `tail` or `no-tail`.
impl FromStr for Sampler {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Sampler, ParseError> {
        match text {
            "timed" => Ok(Sampler::Timed),
            "paced" => Ok(Sampler::Paced),
            "tail" => Ok(Sampler::Tail),
            "no-tail" => Ok(Sampler::NoTail),
            _ => Err(ParseError(
                "choose `timed`, `paced`, `tail` or `no-tail`, or leave it out".to_string(),
            )),
        }
    }
}

/// The number of paced run 0.0. JSON tools read the numbers of paced runs without rounding.
const FIRST_PACED: u64 = 1_000_000_000_000_000;

/// The maximum number of paced runs that follow one timed run.
pub(crate) const PACED_PER_TIMED: u64 = 1_000;

/// The difference between the numbers of two paced runs that follow the same timed run.
const STRIDE: u64 = FIRST_PACED / PACED_PER_TIMED;

/// The meaning of a run number.
///
/// Timed run 17 is followed by the paced runs 17.0, 17.1, and so on. Files and functions identify a
/// run by a single number, which for paced run `n.k` is `10^15 + k * 10^12 + n`. Tail runs are written
/// `n.tk`, such as 19.t2, and their numbers are greater by `10^15`.
/// [`plan_of`](crate::simulate::plan_of) and [`Campaign::first`](crate::simulate::Campaign::first)
/// accept it like any other.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RunId {
    /// Timed run `n`.
    Timed(u64),
    /// Paced run `n.k`.
    Paced(u64, u64),
    /// Tail run `n.tk`.
    Tail(u64, u64),
}

impl RunId {
    /// Returns the run with this number.
    pub fn of(number: u64) -> RunId {
        match number / FIRST_PACED {
            1 => RunId::Paced(number % STRIDE, number % FIRST_PACED / STRIDE),
            2 => RunId::Tail(number % STRIDE, number % FIRST_PACED / STRIDE),
            _ => RunId::Timed(number),
        }
    }

    /// Returns the run's number.
    pub fn number(self) -> u64 {
        match self {
            RunId::Timed(run) => run,
            RunId::Paced(run, index) => {
                FIRST_PACED + index % PACED_PER_TIMED * STRIDE + run % STRIDE
            }
            RunId::Tail(run, index) => FIRST_PACED + RunId::Paced(run, index).number(),
        }
    }

    /// Returns whether this is a paced run.
    pub fn is_paced(self) -> bool {
        matches!(self, RunId::Paced(..))
    }

    /// Returns whether this is a tail run.
    pub fn is_tail(self) -> bool {
        matches!(self, RunId::Tail(..))
    }

    /// Returns the run of the same kind that belongs to another timed run. A plan means the same in
    /// both, but their random streams differ.
    pub(crate) fn with_timed(self, run: u64) -> RunId {
        match self {
            RunId::Timed(_) => RunId::Timed(run),
            RunId::Paced(_, index) => RunId::Paced(run, index),
            RunId::Tail(_, index) => RunId::Tail(run, index),
        }
    }

    /// Returns the number of this timed run, or of the one that this run follows.
    pub(crate) fn timed(self) -> u64 {
        match self {
            RunId::Timed(run) | RunId::Paced(run, _) | RunId::Tail(run, _) => run,
        }
    }
}

/// The identity of a run inside the engine: its seed, its kind and its place in a campaign.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct RunKey {
    pub(crate) seed: u64,
    pub(crate) id: RunId,
}

impl RunKey {
    /// Decodes the run number of a file or of a public type.
    pub(crate) fn decode(seed: u64, number: u64) -> RunKey {
        RunKey { seed, id: RunId::of(number) }
    }

    /// Returns the paced or the tail run `index` that follows this timed run.
    pub(crate) fn followed_by(self, kind: fn(u64, u64) -> RunId, index: u64) -> RunKey {
        RunKey { id: kind(self.id.timed() % STRIDE, index), ..self }
    }

    /// Returns the seed and the run number, which select the run's random streams.
    pub(crate) fn streams(self) -> (u64, u64) {
        (self.seed, self.id.number())
    }

    pub(crate) fn stream(self, purpose: Purpose) -> ChaCha8Rng {
        stream(self.seed, self.id.number(), purpose)
    }
}

/// Formats the run as `run 17`, `paced run 17.2` or `tail run 19.t2`.
impl fmt::Display for RunId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RunId::Timed(run) => write!(f, "run {run}"),
            RunId::Paced(run, index) => write!(f, "paced run {run}.{index}"),
            RunId::Tail(run, index) => write!(f, "tail run {run}.t{index}"),
        }
    }
}

/// Parses `17`, `17.2` or `19.t2`.
impl FromStr for RunId {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<RunId, ParseError> {
        let parse = || match text.split_once('.') {
            None => Some(RunId::of(text.parse().ok()?)),
            Some((run, index)) => {
                let run = run.parse().ok()?;
                let tail = index.strip_prefix('t');
                let kind = if tail.is_some() { RunId::Tail } else { RunId::Paced };
                let index = tail.unwrap_or(index).parse().ok()?;
                (run < STRIDE && index < PACED_PER_TIMED).then_some(kind(run, index))
            }
        };
        parse().ok_or_else(|| {
            ParseError("write a run such as 17, 17.2 (paced) or 19.t2 (tail)".to_string())
        })
    }
}

/// The work that a simulation did in paced runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PacedRuns {
    /// The number of paced runs.
    pub runs: u64,
    /// The number of their steps.
    pub steps: u64,
}

impl PacedRuns {
    /// Describes the `runs` requested runs from number `first` on, and the paced runs among or after
    /// them: `100 runs and 412 paced runs`.
    pub(crate) fn describe_with(self, first: u64, runs: u64) -> String {
        let timed = pluralize(runs, "run");
        let paced = pluralize(self.runs, "paced run");
        match RunId::of(first) {
            _ if self.runs == 0 => timed,
            RunId::Timed(_) | RunId::Tail(..) => format!("{timed} and {paced}"),
            RunId::Paced(..) => paced,
        }
    }
}
