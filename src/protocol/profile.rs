//! How the engines sample, shrink and show a runtime. The runtime's own crate chooses the values.

use crate::protocol::{NodeId, Span};

/// The settings of a runtime. They do not say what [kind](super::runtime::RuntimeKind) it is, and
/// are never saved.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RuntimeProfile {
    /// The number of states that a search covers in reasonable time, if steps cost much more than a
    /// function call. It limits searches whose size the user has not chosen.
    pub search_states: Option<usize>,
    /// The number of rows in which the timeline of a failure of programs is shown.
    pub rows: Option<usize>,
    /// Whether inputs are the requests of a workload. Otherwise they control the nodes, and neither
    /// timelines nor plans show them.
    pub has_workload: bool,
    /// The nodes that are not clients, if the handlers take part in `Pacing`. Only then can a run have
    /// holds and stalls.
    pub servers: Option<Vec<NodeId>>,
    /// The number of paced runs after each timed run. By default, they get as many steps as it took.
    pub paced_runs: Option<u64>,
    /// With `servers`, faults come every few steps after one in this many timed runs. It is not 0.
    pub dense_period: u64,
    /// Set if the nodes may have long timeouts. Faults then grow with the fault phase up to this
    /// length, a failover run follows some `paced_runs`, and long faults leave more time to recover.
    pub longest_fault: Option<Span>,
    /// Whether half of a campaign's failover runs count as odd. Otherwise none does, as in the runs
    /// that earlier releases have saved.
    pub alternates_failovers: bool,
    /// Enters the fingerprint of each run with `servers`. A campaign then cannot continue on another
    /// version of the runtime, even if the few runs that it repeats are the same on both.
    pub fingerprint_salt: u64,
    /// The node that runs a final check, which waits longer after long faults.
    pub final_node: Option<NodeId>,
    /// Set if the nodes depend on the times of steps and are slow to start.
    pub timed_shrinking: Option<TimedShrinking>,
    /// Whether the state of a node is its whole history, so that none repeats.
    pub keeps_history: bool,
    /// Whether simulated clients sometimes send bursts, and are sometimes idle for hours.
    pub has_uneven_load: bool,
}

/// The budget for shrinking a trace with only the passes that respect its times.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct TimedShrinking {
    /// The number of steps that all attempts may take.
    pub steps: u64,
    /// The length of a trace beyond which that number grows.
    pub length: usize,
    /// The percentage of the steps that is for simulating other plans.
    pub rerun_percent: u64,
    /// The number of steps that a restart counts as.
    pub steps_per_restart: u64,
    /// The shortest of this many variations of a plan is tried.
    pub samples: u64,
    /// Simulating ends after this many attempts in a row without a shorter run.
    pub patience: u64,
}

impl Default for RuntimeProfile {
    /// Returns the profile of a model.
    fn default() -> RuntimeProfile {
        RuntimeProfile {
            search_states: None,
            rows: None,
            has_workload: true,
            servers: None,
            paced_runs: None,
            dense_period: 2,
            longest_fault: None,
            alternates_failovers: false,
            fingerprint_salt: 0,
            final_node: None,
            timed_shrinking: None,
            keeps_history: false,
            has_uneven_load: false,
        }
    }
}
