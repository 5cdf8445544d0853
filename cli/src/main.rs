//! The `splitbrain` binary: the command line with splitbrain's own models.

use std::process::ExitCode;

use splitbrain::catalog::Catalog;

#[cfg(not(feature = "models"))]
fn main() -> ExitCode {
    splitbrain_cli::run(Catalog::new())
}

#[cfg(feature = "models")]
fn main() -> ExitCode {
    splitbrain_cli::run(with_databases(splitbrain_cli::inside::catalog()))
}

#[cfg(feature = "databases")]
fn with_databases(catalog: Catalog) -> Catalog {
    splitbrain_databases::added_to(catalog)
}

#[cfg(all(feature = "models", not(feature = "databases")))]
fn with_databases(catalog: Catalog) -> Catalog {
    let names = [
        "viewstamped",
        "kafka",
        "percolator",
        "epaxos",
        "three_phase_commit",
        "paxos_commit",
        "byzantine_broadcast",
    ];
    catalog.without(&names, "cargo install --locked --path cli --features full")
}
