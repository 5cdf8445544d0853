//! `goldens`: what programs write and the repository keeps, and how it is written anew.

use std::path::Path;
use std::process::{Command, Stdio};

use clap::builder::PossibleValuesParser;
use splitbrain_cli::inside::{Problem, Session, exit};

/// Files that are written together.
struct Golden {
    name: &'static str,
    files: &'static str,
    /// The command lines that write them, of splitbrain or cargo. Tests are those of the whole
    /// workspace, so that all are compiled once.
    commands: &'static [&'static str],
}

/// All of them. Pictures are drawn of counterexamples, which come first.
const GOLDENS: &[Golden] = &[
    Golden {
        name: "bugs",
        files: "docs/bugs.md, counterexamples/",
        commands: &["splitbrain bugs --markdown docs/bugs.md --save counterexamples"],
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
        commands: &["splitbrain list --markdown docs/models.md --deep"],
    },
    Golden {
        name: "databases",
        files: "docs/databases/, counterexamples/databases/",
        commands: &["cargo run --release -p splitbrain-workshop --example databases"],
    },
    Golden {
        name: "hits",
        files: "docs/hits.md",
        commands: &["splitbrain bugs --hits docs/hits.md --runs 3000 --seed 1"],
    },
    Golden {
        name: "faults",
        files: "docs/faults.md",
        commands: &["cargo test --workspace --test all exposed"],
    },
    Golden {
        name: "charts",
        files: "docs/charts/",
        commands: &[
            "cargo test --workspace --test units drawn",
            "cargo test --workspace --test all charts",
        ],
    },
    Golden {
        name: "diagrams",
        files: "src/explain/goldens/",
        commands: &["cargo test --workspace --test units explain"],
    },
    Golden {
        name: "examples",
        files: "models/examples/*.txt",
        commands: &[
            "cargo build --workspace --examples",
            "cargo test --workspace --test all examples",
        ],
    },
    Golden {
        name: "printed",
        files: "cli/tests/goldens/, benches/tests/goldens/",
        commands: &["cargo test --workspace --test all --test bench golden"],
    },
];

/// The names that may be given.
pub(crate) fn names() -> PossibleValuesParser {
    PossibleValuesParser::new(GOLDENS.iter().map(|golden| golden.name))
}

/// Writes those named anew, or all of them, and stops at the first that fails.
pub(crate) fn write(session: &mut Session<'_>, names: &[String]) -> Result<u8, Problem> {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    std::env::set_current_dir(&repository)
        .map_err(|error| Problem(format!("{} is gone: {error}", repository.display())))?;
    let named = |golden: &&Golden| names.is_empty() || names.iter().any(|name| name == golden.name);
    for golden in GOLDENS.iter().filter(named) {
        for command in golden.commands {
            session.remark(command);
            perform(session, command)
                .map_err(|why| Problem(format!("`{command}` fails, and ends this: {why}")))?;
        }
        session.say(&format!("{}: wrote {}\n", golden.name, golden.files))?;
    }
    Ok(exit::HOLDS)
}

fn perform(session: &Session<'_>, command: &str) -> Result<(), String> {
    let words = command.split(' ');
    if command.starts_with("splitbrain ") {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let (version, catalog) = (session.version, session.catalog);
        let code =
            splitbrain_cli::answer("splitbrain", version, catalog, words, &mut out, &mut err);
        return match code {
            exit::HOLDS => Ok(()),
            _ => Err(String::from_utf8_lossy(&[out, err].concat()).into_owned()),
        };
    }
    let ran = Command::new(splitbrain_cli::workshop::cargo())
        .args(words.skip(1))
        .env("GOLDENS", "write")
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("cargo cannot be started: {error}"))?;
    match ran.status.success() {
        true => Ok(()),
        false => Err(String::from_utf8_lossy(&[ran.stderr, ran.stdout].concat()).into_owned()),
    }
}
