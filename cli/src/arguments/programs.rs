//! The flags that name the user's own programs.

use std::path::PathBuf;

use clap::Args;

/// The programs in which a counterexample is replayed. The file itself never chooses them.
#[derive(Args, Debug)]
pub(crate) struct ProgramFlags {
    /// The cluster file, for a counterexample of `run`
    #[arg(long, value_name = "FILE", hide = cfg!(not(feature = "programs")))]
    pub(crate) cluster: Option<PathBuf>,
}

#[cfg(feature = "programs")]
#[derive(Args, Debug)]
#[command(mut_arg("runs", |runs| runs.default_value("100").default_value_if("logs", "true", "1").default_value_if("retry", clap::builder::ArgPredicate::IsPresent, "20")))]
#[command(mut_arg("check_determinism", |flag| {
    flag.help("Execute every run twice; the verdict is inconclusive if the two executions differ")
}))]
pub(crate) struct Run {
    /// The cluster file, which names the nodes, the clients, the faults and the checks
    pub(crate) file: PathBuf,
    /// Try the faults of this saved failure on the current programs, as after a fix
    #[arg(long, value_name = "FILE")]
    #[arg(conflicts_with_all = ["plan", "seed", "first_run", "sampler", "campaign", "merge"])]
    pub(crate) retry: Option<PathBuf>,
    /// Run the cluster once, and print each host's log; only --plan and --retry add faults
    #[arg(long, conflicts_with_all = ["sampler", "campaign", "merge", "for_time", "json"])]
    pub(crate) logs: bool,
    #[command(flatten)]
    pub(crate) flags: super::SimulationFlags,
}
