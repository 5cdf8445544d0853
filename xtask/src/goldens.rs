//! The `goldens` command, which regenerates the golden files and generated pages in the repository.

use std::process::{Command, Stdio};

use clap::builder::PossibleValuesParser;

use crate::{Result, bugs, models, splitbrain};

/// A group of files that are generated together.
struct Golden {
    name: &'static str,
    files: &'static str,
    write: fn() -> Result,
}

/// All groups. Counterexamples come first, because pictures and console blocks depend on them.
const GOLDENS: &[Golden] = &[
    Golden {
        name: "bugs",
        files: "tests/tables/bugs.md, counterexamples/",
        write: || bugs::MAIN.write(),
    },
    Golden {
        name: "pictures",
        files: "docs/forgot-vote.svg, docs/figure-8.svg",
        write: || {
            run(&[
                "splitbrain explain counterexamples/raft-forgot-vote.json --format svg --out \
                 docs/forgot-vote.svg",
                "splitbrain explain counterexamples/raft-commit-old-term.json --format svg --out \
                 docs/figure-8.svg",
            ])
        },
    },
    Golden { name: "models", files: "docs/models.md, docs/models/", write: models::write },
    Golden {
        name: "databases",
        files: "tests/tables/database-bugs.md, counterexamples/databases/",
        write: || bugs::DATABASES.write(),
    },
    Golden {
        name: "faults",
        files: "tests/tables/faults.md",
        write: || run(&["cargo test --features thorough --test thorough exposed"]),
    },
    Golden {
        name: "charts",
        files: "docs/charts/",
        write: || {
            run(&[
                "cargo test --features thorough --test units plan::figures",
                "cargo test --test all charts",
            ])
        },
    },
    Golden {
        name: "diagrams",
        files: "src/explain/goldens/",
        write: || run(&["cargo test --features thorough --test units explain"]),
    },
    Golden {
        name: "examples",
        files: "models/examples/*.txt",
        write: || {
            run(&["cargo build --examples", "cargo test --test quick examples::model_examples"])
        },
    },
    Golden {
        name: "printed",
        files: "cli/tests/goldens/, benches/tests/goldens/",
        write: || {
            run(&[
                "cargo test --test all --test quick -- golden what_it_assumes --skip examples::",
                "cargo test -p splitbrain-workshop --test bench golden",
            ])
        },
    },
    Golden {
        name: "messages",
        files: "tests/messages/, and tests/skipped/ for the thorough size",
        write: || {
            run(&[
                "cargo test --features thorough",
                "cargo test --features thorough --test thorough -- --ignored",
                "cargo test --test all --test quick -- --ignored \
                 --skip a_million_operations --skip save_the_counterexample --skip find_and_save",
                "cargo test -p splitbrain-async -p splitbrain-process",
                "cargo test -p splitbrain-hosts -p splitbrain-workshop",
                "cargo test -p exercises --features lesson-answers --test answers lessons:: \
                 --config profile.dev.package.exercises.opt-level=0",
                "cargo test --features databases --test databases",
                "cargo test --features hosts --test all large::hosts",
                "cargo test -p splitbrain-cli -p splitbrain-cluster -p splitbrain-maelstrom -p \
                 maelstrom-node --no-default-features --features splitbrain-cli/programs --tests",
            ])
        },
    },
    Golden {
        name: "console",
        files: "the console blocks in README.md and docs/",
        write: || run(&["cargo test --test all docs::console_blocks"]),
    },
];

/// Returns the parser for group names.
pub(crate) fn names() -> PossibleValuesParser {
    PossibleValuesParser::new(GOLDENS.iter().map(|golden| golden.name))
}

/// Regenerates the named groups, or all of them. Stops at the first failure.
pub(crate) fn write(names: &[String]) -> Result {
    let is_selected =
        |golden: &&Golden| names.is_empty() || names.iter().any(|name| name == golden.name);
    for golden in GOLDENS.iter().filter(is_selected) {
        (golden.write)()?;
        println!("{}: wrote {}", golden.name, golden.files);
    }
    Ok(())
}

/// Runs `splitbrain` and `cargo` commands.
fn run(commands: &[&str]) -> Result {
    for command in commands {
        eprintln!("{command}");
        if command.starts_with("splitbrain ") {
            splitbrain(&splitbrain_cli::inside::catalog(), command)?;
        } else {
            cargo(command)?;
        }
    }
    Ok(())
}

fn cargo(command: &str) -> Result {
    let output = Command::new(env!("CARGO"))
        .args(command.split(' ').skip(1))
        .env("GOLDENS", "write")
        .env("TEST_SIZE", "thorough")
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("cannot start cargo: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let printed = [output.stderr, output.stdout].concat();
    Err(format!("`{command}` failed: {}", String::from_utf8_lossy(&printed)).into())
}
