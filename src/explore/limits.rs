//! The options and resource limits of an exploration.

use std::path::PathBuf;
use std::sync::Arc;

use crate::explore::Peers;
use crate::explore::error::InvalidOptions;
use crate::protocol::Protocol;
use crate::scenario::facts::StopReason;

/// The options and resource limits of an exploration, in addition to the scenario's own bounds.
/// Build them with [`ExploreOptions`](super::ExploreOptions), which has more settings, and call its
/// method [`limits`](super::ExploreOptions::limits).
#[derive(Clone, Debug, Default)]
pub struct Limits {
    /// The maximum number of states to store. `None` means no limit.
    pub states: Option<usize>,
    /// Whether to continue after the first violation, until the state space is exhausted.
    pub all_invariants: bool,
    /// Stops only at a violation of this invariant. Other violations are recorded, and the search
    /// continues.
    pub only: Option<String>,
    /// The maximum number of [distinct counterexamples](super::distinct_counterexamples) in a
    /// report for each violated invariant. The default, 0, gives one.
    #[doc(hidden)]
    pub distinct: usize,
    /// Whether to use the [`reference`](mod@super::reference) search, which stores whole states.
    #[doc(hidden)]
    pub reference: bool,
    /// Whether to keep the messages that [`Protocol::ignores`] declares obsolete, and search the
    /// unreduced state space.
    #[doc(hidden)]
    pub keep_obsolete: bool,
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
    /// decides [when](crate::observer::Observer::wants_checkpoint) to write one, and a last one is
    /// written when the search ends.
    pub checkpoint: Option<PathBuf>,
    /// The other workers of a distributed search. Each must run the same program on the same
    /// scenario. Worker 0 keeps the checkpoints and gets the full result; the others get only the
    /// verdict.
    pub peers: Option<Arc<dyn Peers>>,
    /// Whether to fill in [`Exploration::coverage`](super::Exploration::coverage).
    pub coverage: bool,
    /// Stores fingerprints instead of states once states are wider than a fingerprint. This saves
    /// memory but may miss states, and the verdict gives the probability of that. `None` compares
    /// states exactly.
    pub fingerprint: Option<Fingerprint>,
    /// The number of states at which [symmetry reduction](super::Symmetry) starts. `None` selects a
    /// default, and `usize::MAX` disables the reduction.
    #[doc(hidden)]
    pub symmetry_from: Option<usize>,
    /// The names of nodes that must be [symmetric](super::Symmetry). A run in which two of them
    /// behave differently is a violation. If there is neither such a run nor a proof, the result is
    /// inconclusive.
    #[doc(hidden)]
    pub symmetric: Vec<String>,
    /// The permutations of nodes and clients that generate the symmetry group. If empty, they are
    /// detected.
    #[doc(hidden)]
    pub symmetries: Vec<[Vec<u8>; 2]>,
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
    pub(super) fn for_protocol(&self, protocol: &impl Protocol) -> Limits {
        let threads = match self.threads {
            _ if protocol.runtime().kind().needs_one_thread() => 1,
            many @ 3.. if !self.force_parallel => many.min(crate::util::parallel::max_threads()),
            threads => threads,
        };
        Limits { threads, ..self.clone() }
    }

    /// Returns the reason to stop a search that takes `bytes`, if that exceeds the memory limit.
    pub(super) fn out_of_memory(&self, bytes: usize) -> Option<StopReason> {
        self.bytes.filter(|max| bytes > *max).map(StopReason::MemoryLimit)
    }

    /// Returns the reason to stop a search, if `states` has reached the state limit.
    pub(super) fn out_of_states(&self, states: usize) -> Option<StopReason> {
        self.states.filter(|max| states >= *max).map(StopReason::StateLimit)
    }

    /// Returns whether these options need the fast search.
    pub(super) fn needs_packed_search(&self) -> bool {
        self.checkpoint.is_some() || self.peers.is_some()
    }

    /// Returns these options without checkpoints and peers, which belong to the main search.
    pub(crate) fn for_auxiliary_search(&self) -> Limits {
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
    /// Returns an error unless `bits` is 64 or 128.
    pub fn of(bits: u32) -> Result<Fingerprint, InvalidOptions> {
        match bits {
            64 => Ok(Fingerprint::BITS_64),
            128 => Ok(Fingerprint::BITS_128),
            other => Err(InvalidOptions(format!("fingerprints have 64 bits or 128, not {other}"))),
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
