//! What the other crates of this project share with the engine, and what its macros expand to.
//!
//! None of it is part of the API, and any release may change it.

use crate::{Protocol, Scenario, To, World};

// For the runtimes of services and programs.
pub use crate::protocol::activity::{Activity, Transfer};
pub use crate::protocol::adapters::{incarnation::Incarnation, usage::AdapterUse};
pub use crate::protocol::node::delegate;
pub use crate::protocol::pacing::{Flow, Pacing, Shape, StepSummary, ThreadStall};
pub use crate::protocol::panic_site::resume_panic;
pub use crate::protocol::profile::{RuntimeProfile, TimedShrinking};
pub use crate::protocol::runtime::{RuntimeFault, RuntimeHooks, RuntimeKind};
pub use crate::protocol::watchdog::{LIMIT_ENV_VAR, begin_poll, idle};
pub use crate::scenario::audit::{
    AuditedStep, FailurePolicy, KnownViolation, Required, RunAudit, RunStatus,
};
pub use crate::scenario::document::{DocumentHost, DocumentReplica, hosted_documents};
pub use crate::scenario::failure::signed_error;
pub use crate::util::random::{GOLDEN_GAMMA, splitmix_finalizer};
pub use crate::util::words::pluralize;

// For the command line, `check-raft` and the grader.
#[cfg(feature = "catalog")]
pub use crate::catalog::list_parameter::ListParameter;
pub use crate::check::fix::effort::FixEffort;
pub use crate::counterexample::error::{what_has_changed, what_is_wrong, what_is_wrong_in};
pub use crate::counterexample::files::{
    FileLock, fitting_name, read, try_to_write, write_to_first_free, write_whole,
};
pub use crate::counterexample::listing::FolderListing;
pub use crate::explain::notation::abbreviate;
pub use crate::explore::packed::large::identity::has_checkpoint;
pub use crate::observer::LimitReached;
pub use crate::report::replayed_file::{ProofAdvice, ReplayDetails};
pub use crate::simulate::ignored::IgnoredBound;
pub use crate::system::explicit;
pub use crate::testing::profile::profile_advice;
pub use crate::testing::watch::LimitWatcher;
pub use crate::util::markup::escape_markup;
pub use crate::util::names::choose_among;
pub use crate::util::words::{count, escape_controls, printable, quantity, toml_advice};
pub use crate::util::{columns, exact, input, shell};
pub use splitbrain_text as text;

// For the `play` page.
#[cfg(feature = "live")]
pub use crate::play::live::{Action, LiveRun};
pub use crate::play::long_run::RunWindow;
pub use crate::play::page::PAGE;

/// The request of a check, and the printer of its result.
pub mod check {
    #[cfg(feature = "catalog")]
    pub use crate::catalog::check::{ModelCheck, ModelReport};
    #[cfg(feature = "catalog")]
    pub use crate::catalog::overview::{Overview, Summary};
    pub use crate::check::*;
}

/// The memory of this process and machine.
pub mod memory {
    pub use crate::testing::memory::*;
}

/// Parameters that are lists of digits.
#[cfg(feature = "catalog")]
pub mod digits {
    pub use crate::catalog::digits::*;
}

/// What the tables of scenarios and bugs expand to.
#[cfg(feature = "catalog")]
pub mod tables {
    pub use crate::catalog::tables::*;
}

/// What `#[data(Compact)]` expands to.
pub mod compact {
    pub use crate::protocol::transitions::compact::{BitReader, BitWriter, Compact};
    pub use splitbrain_macros::Compact;
}

/// Returns the inputs of each scripted client, for tests that are an oracle.
pub fn client_scripts<P: Protocol>(scenario: &Scenario<P>) -> Vec<Vec<(To, P::Input)>> {
    scenario.scripts.iter().map(|script| script.inputs.clone()).collect()
}

/// Returns whether `world` satisfies the scenario's state constraints, for the same tests.
pub fn is_within_constraints<P: Protocol>(scenario: &Scenario<P>, world: &World<P>) -> bool {
    scenario.includes(world)
}
