//! What the steps and states of a scenario cost, and so which jobs are worth doing. Only this file
//! asks what kind of thing is checked.
//!
//! The searches weigh their own work, such as the call of a sealed machine in `explore/packed/work.rs`.

use crate::protocol::Protocol;
use crate::protocol::adapters::usage::AdapterUse;
use crate::protocol::runtime::RuntimeKind;
use crate::simulate::Sampler;
use crate::system::untyped::AnyScenario;

/// Returns the number of states up to which the search for the proof of a fix continues by default.
pub(super) fn default_proof_states(scenario: &AnyScenario) -> usize {
    scenario.profile().search_states.unwrap_or(1_000_000)
}

/// The costs of one scenario. Those of adapters are known only once their handlers have run.
#[derive(Clone, Copy)]
pub(super) struct Costs {
    /// How much more every step costs than that of a model. It divides the budget.
    pub(super) step: u64,
    /// How much more the machines of an adapter make a step cost. Without this, the check of a real
    /// crate would last until its time limit.
    pub(super) machines: u64,
    /// Whether the work of a run is its number of steps, and no run is cut short for its work. The
    /// polls of a program depend on its speed.
    pub(super) counts_steps: bool,
    /// Whether states are cheap enough to find what grows, to search within narrower bounds, and to
    /// draw a diagram.
    pub(super) has_cheap_states: bool,
    /// Which steps lead to a new state because the state remembers them.
    pub(super) history: History,
    /// How many runs a proof leaves to the simulation.
    pub(super) after_proof: RunsAfterProof,
    /// Whether a proof with 0 for each random sample leaves the whole budget of runs to the simulation.
    pub(super) runs_for_samples: bool,
    /// The simulation without a proof gets one more budget for each of these.
    pub(super) added_runs: &'static [Sampler],
    /// Whether other work may happen during a search. What the search of a service learns may depend on the
    /// order of all calls.
    pub(super) runs_ahead: bool,
    /// Whether the simulation gets a lead. With Byzantine nodes, a reduced search takes seconds to start.
    pub(super) search_starts_slowly: bool,
    /// Whether the simulation adds longer runs. Virtual time means nothing to a transition system, and
    /// the default length allows it only a few hundred steps.
    pub(super) needs_long_runs: bool,
    /// Whether the sampled runs send scripts once, although a simulation of this kind repeats them.
    pub(super) limits_repeats: bool,
}

/// What a state remembers of the steps that led to it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum History {
    /// Only what its fields show.
    None,
    /// Machines without keys have all their events.
    OfMachines,
    /// Every step extends the state of a service, although no field shows that.
    OfAllSteps,
}

/// The minimum of runs that follows a proof.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RunsAfterProof {
    /// Runs of any kind, on one thread. The proof of a model leaves little to simulation.
    Any,
    /// Timed runs, on one thread.
    Timed,
    /// As many as without a proof. A search of programs splits no reads, so it replaces no run.
    All,
}

/// Most rare bugs of drafts are found by paced runs and tail runs.
const ADDED_RUNS: &[Sampler] =
    &[Sampler::Paced, Sampler::Tail, Sampler::Paced, Sampler::Tail, Sampler::Both];

impl Costs {
    const MODEL: Costs = Costs {
        step: 1,
        machines: 1,
        counts_steps: false,
        has_cheap_states: true,
        history: History::None,
        after_proof: RunsAfterProof::Any,
        runs_for_samples: true,
        added_runs: ADDED_RUNS,
        runs_ahead: true,
        search_starts_slowly: false,
        needs_long_runs: false,
        limits_repeats: false,
    };

    /// A step polls tasks, which costs too much for five more budgets.
    const SERVICE: Costs = Costs {
        after_proof: RunsAfterProof::Timed,
        runs_for_samples: false,
        added_runs: &[Sampler::Both],
        runs_ahead: false,
        ..Costs::MODEL
    };

    /// A step switches to a process, and a state is reached by repeating all steps before it.
    const PROGRAMS: Costs = Costs {
        step: 100,
        counts_steps: true,
        limits_repeats: true,
        has_cheap_states: false,
        after_proof: RunsAfterProof::All,
        ..Costs::SERVICE
    };

    /// A copy of a machine replays its events.
    const REPLAYED: Costs = Costs { machines: 4, ..Costs::MODEL };

    /// A copy of a sealed machine also starts a thread.
    const SEALED: Costs = Costs { machines: 16, ..Costs::MODEL };

    /// Returns the costs of `scenario`, with the wrappers that its handlers have used so far.
    pub(super) fn of(scenario: &AnyScenario) -> Costs {
        let (protocol, usage) = (&scenario.protocol, scenario.protocol.usage());
        let nodes = match scenario.runtime_kind() {
            #[cfg(feature = "programs")]
            RuntimeKind::Programs => Costs::PROGRAMS,
            RuntimeKind::Service => Costs::SERVICE,
            RuntimeKind::Model if usage.has(AdapterUse::Sealed) => Costs::SEALED,
            RuntimeKind::Model if usage.has_machine() => Costs::REPLAYED,
            RuntimeKind::Model => Costs::MODEL,
        };

        let history = if scenario.profile().keeps_history {
            History::OfAllSteps
        } else if usage.has(AdapterUse::History) {
            History::OfMachines
        } else {
            History::None
        };
        Costs {
            history,
            search_starts_slowly: protocol.byzantine_nodes().is_some(),
            needs_long_runs: protocol.as_transitions().is_some(),
            ..nodes
        }
    }

    /// Returns whether the nodes may be too slow to use their budget in time.
    pub(super) fn has_slow_machines(self) -> bool {
        self.machines > 1
    }
}
