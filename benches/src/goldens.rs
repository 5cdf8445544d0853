//! The `goldens` command, which regenerates the golden files and generated pages in the repository.

use std::path::Path;
use std::process::{Command, Stdio};

use clap::builder::PossibleValuesParser;
use splitbrain_cli::inside::{CliError, Session, exit};

/// A group of files that are generated together.
struct Golden {
    name: &'static str,
    files: &'static str,
    /// The splitbrain or cargo commands that generate the files.
    commands: &'static [&'static str],
}

/// All groups. Counterexamples come first, because pictures and console blocks depend on them.
const GOLDENS: &[Golden] = &[
    Golden {
        name: "bugs",
        files: "tests/tables/bugs.md, counterexamples/",
        commands: &["splitbrain bugs --markdown tests/tables/bugs.md --save counterexamples"],
    },
    Golden {
        name: "pictures",
        files: "docs/forgot-vote.svg, docs/figure-8.svg",
        commands: &[
            "splitbrain explain counterexamples/raft-forgot-vote.json --format svg --out \
             docs/forgot-vote.svg",
            "splitbrain explain counterexamples/raft-commit-old-term.json --format svg --out \
             docs/figure-8.svg",
        ],
    },
    Golden {
        name: "models",
        files: "docs/models.md, docs/models/",
        commands: &["cargo run --features databases -- list --markdown docs/models.md"],
    },
    Golden {
        name: "databases",
        files: "tests/tables/database-bugs.md, counterexamples/databases/",
        commands: &["cargo run --release -p splitbrain-workshop --example databases"],
    },
    Golden {
        name: "faults",
        files: "tests/tables/faults.md",
        commands: &["cargo test --features thorough --test thorough exposed"],
    },
    Golden {
        name: "charts",
        files: "docs/charts/",
        commands: &["cargo test --test units plan::figures", "cargo test --test all charts"],
    },
    Golden {
        name: "diagrams",
        files: "src/explain/goldens/",
        commands: &["cargo test --test units explain"],
    },
    Golden {
        name: "examples",
        files: "models/examples/*.txt",
        commands: &["cargo build --examples", "cargo test --test quick examples::model_examples"],
    },
    Golden {
        name: "printed",
        files: "cli/tests/goldens/, benches/tests/goldens/",
        commands: &[
            "cargo test --test all --test quick -- golden what_it_assumes --skip examples::",
            "cargo test -p splitbrain-workshop --test bench golden",
        ],
    },
    Golden {
        name: "messages",
        files: "tests/messages/, and tests/skipped/ for the thorough size",
        commands: &[
            "cargo test --features thorough",
            "cargo test --features thorough --test thorough -- --ignored",
            "cargo test --test all --test quick -- --ignored --skip a_million_operations \
             --skip save_the_counterexample --skip find_and_save",
            "cargo test -p splitbrain-async -p splitbrain-process",
            "cargo test -p splitbrain-hosts -p splitbrain-workshop",
            "cargo test --features databases --test databases",
            "cargo test --features hosts --test all large::hosts",
            "cargo test -p splitbrain-cli -p splitbrain-cluster -p splitbrain-maelstrom -p \
             maelstrom-node --no-default-features --features splitbrain-cli/programs --tests",
        ],
    },
    Golden {
        name: "console",
        files: "the console blocks in README.md and docs/",
        commands: &["cargo test --test all docs::console_blocks"],
    },
];

/// Returns the parser for group names.
pub(crate) fn names() -> PossibleValuesParser {
    PossibleValuesParser::new(GOLDENS.iter().map(|golden| golden.name))
}

/// Regenerates the named groups, or all of them. Stops at the first failure.
pub(crate) fn write(session: &mut Session<'_>, names: &[String]) -> Result<u8, CliError> {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    std::env::set_current_dir(&repository)
        .map_err(|error| CliError(format!("cannot enter {}: {error}", repository.display())))?;
    let is_selected =
        |golden: &&Golden| names.is_empty() || names.iter().any(|name| name == golden.name);
    for golden in GOLDENS.iter().filter(is_selected) {
        for command in golden.commands {
            session.eprintln(command);
            run_command(session, command)
                .map_err(|why| CliError(format!("`{command}` failed: {why}")))?;
        }
        session.print(&format!("{}: wrote {}\n", golden.name, golden.files))?;
    }
    Ok(exit::HOLDS)
}

fn run_command(session: &Session<'_>, command: &str) -> Result<(), String> {
    let args = command.split(' ');
    if command.starts_with("splitbrain ") {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let Session { version, catalog, .. } = session;
        let code =
            splitbrain_cli::run_with_args("splitbrain", version, catalog, args, &mut out, &mut err);
        return match code {
            exit::HOLDS => Ok(()),
            _ => Err(String::from_utf8_lossy(&[out, err].concat()).into_owned()),
        };
    }
    let output = Command::new(splitbrain_cli::benchmarks::cargo())
        .args(args.skip(1))
        .env("GOLDENS", "write")
        .env("TEST_SIZE", "thorough")
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("cannot start cargo: {error}"))?;
    if output.status.success() {
        Ok(())
    } else {
        Err(String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned())
    }
}
