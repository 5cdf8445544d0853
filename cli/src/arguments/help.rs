//! The parts of `--help` that clap does not derive: the commands by task, and examples.

use std::fmt::Write as _;

use splitbrain::catalog::Catalog;

/// The commands by task.
const GROUPS: [(&str, &[&str]); 5] = [
    ("Check a model", &["check", "explore", "simulate"]),
    ("Work with counterexamples", &["replay", "explain", "shrink"]),
    ("Learn about a model", &["list", "show", "play", "reach", "bugs"]),
    (
        "Check a real system",
        &["run", "maelstrom", "linearize", "check-isolation", "check-log", "gen-tests"],
    ),
    ("Other", &["completions"]),
];

/// The commands that are of no use without a model.
const MODEL_COMMANDS: [&str; 9] =
    ["check", "explore", "simulate", "list", "show", "reach", "bugs", "check-log", "gen-tests"];

const OWN_MODEL: &str = "A model of your own is Rust code, and this program does not load it. Call \
    `scenario.check().assert_holds()` in a test, and run `cargo test` (see README.md). \
    `splitbrain_cli::run_scenarios` gives it these commands (see docs/commands.md).";

/// Adds the grouped list of commands, the exit codes and the examples.
pub(super) fn with_help(mut command: clap::Command, catalog: &Catalog) -> clap::Command {
    let name = command.get_name().to_string();
    let mut start = ["list", "show MODEL", "check MODEL"].as_slice();
    if cfg!(feature = "programs") && catalog.models().next().is_none() {
        start = &["run cluster.toml", "maelstrom test --help"];
        for subcommand in MODEL_COMMANDS {
            command = command.mut_subcommand(subcommand, |sub| sub.hide(true));
        }
    }
    let start: String = start.iter().map(|line| format!("  {name} {line}\n")).collect();
    let groups = groups(&command);
    command = command
        .help_template(format!(
            "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{groups}Options:\n{{options}}{{after-help}}"
        ))
        .after_help(format!(
            "Start here:\n{start}\n{OWN_MODEL}\n\nExit codes: \
             0 holds, 1 violated, 2 invalid input, 3 inconclusive, 4 vacuous (a goal was never reached)"
        ));
    let first = catalog.models().next();
    let model = first.map_or("MODEL", |model| model.name());
    let bug = first.and_then(|model| model.bugs().first()).map_or("BUG", |bug| bug.name);
    for (subcommand, examples) in examples(&name, model, bug) {
        let note = format!("Examples:\n  {}", examples.join("\n  "));
        command = command.mut_subcommand(subcommand, |sub| sub.after_help(note));
    }
    command
}

/// Lists the visible commands under their headings.
fn groups(command: &clap::Command) -> String {
    let mut text = String::new();
    for (heading, names) in GROUPS {
        let commands = names.iter().filter_map(|name| command.find_subcommand(name));
        let mut rows = String::new();
        for sub in commands.filter(|sub| !sub.is_hide_set()) {
            let about = sub.get_about().map(ToString::to_string).unwrap_or_default();
            let _ = writeln!(rows, "  {:<17}{about}", sub.get_name());
        }
        if !rows.is_empty() {
            let _ = writeln!(text, "{heading}:\n{rows}");
        }
    }
    text
}

fn examples(name: &str, model: &str, bug: &str) -> Vec<(&'static str, Vec<String>)> {
    let line = |text: &str| format!("{name} {text}");
    vec![
        ("show", vec![line(&format!("show {model}")), line(&format!("show {model} --bug {bug}"))]),
        (
            "check",
            vec![
                line(&format!("check {model}")),
                line(&format!("check {model} --bug {bug}")),
                line("check --all --deep"),
            ],
        ),
        (
            "explore",
            vec![
                line(&format!("explore {model} --depth 12 --time 60s")),
                line(&format!("explore {model} --bug {bug}")),
                line(&format!("explore {model} --coverage")),
                line(&format!("explore {model} --web 127.0.0.1:3000")),
            ],
        ),
        (
            "simulate",
            vec![
                line(&format!("simulate {model} --runs 100000")),
                line(&format!("simulate {model} --bug {bug} --seed 7")),
                line(&format!("simulate {model} --seed 7 --first-run 42 --runs 1")),
                line(&format!("simulate {model} --print-plan --preset partitions > plan.toml")),
                line(&format!("simulate {model} --plan plan.toml")),
            ],
        ),
        (
            "run",
            vec![
                line("run cluster.toml"),
                line("run cluster.toml --for 1h --campaign night.json"),
                line("replay found/one.json --cluster cluster.toml"),
            ],
        ),
        ("bugs", vec![line(&format!("bugs {model}")), line("bugs --save counterexamples")]),
        ("shrink", vec![line("shrink found/one.json"), line("shrink one.json --out one.json")]),
        ("replay", vec![line("replay found/*.json"), line("replay found/one.json --without-bug")]),
        (
            "explain",
            vec![
                line("explain found/one.json"),
                line("explain found/one.json --format svg --out one.svg"),
            ],
        ),
        (
            "reach",
            vec![
                line(&format!("reach {model} GOAL")),
                line(&format!("reach {model} GOAL --format svg --out run.svg")),
            ],
        ),
        (
            "play",
            vec![
                line(&format!("play {model}")),
                line(&format!("play {model} --bug {bug}")),
                line(&format!("play {model} --seed 1 --first-run 17")),
                line("play found/one.json"),
            ],
        ),
        (
            "check-log",
            vec![
                line(&format!("check-log {model} n0.jsonl n1.jsonl n2.jsonl")),
                line(&format!("check-log {model} all.jsonl --names a,b,c --always-logged all")),
            ],
        ),
        ("gen-tests", vec![line(&format!("gen-tests {model} --out conformance"))]),
        (
            "linearize",
            vec![
                line("linearize history.jsonl"),
                line("linearize store/latest/history.edn --as register --initial 0"),
            ],
        ),
        (
            "check-isolation",
            vec![
                line("check-isolation history.jsonl"),
                line("check-isolation store/latest --as snapshot-isolation"),
            ],
        ),
        ("list", vec![line("list"), line(&format!("list {model}"))]),
        ("completions", vec![line(&format!("completions bash > {name}.bash"))]),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_visible_command_is_in_one_group() {
        let command = crate::arguments::command("toy", "1", &Catalog::new());
        for sub in command.get_subcommands().filter(|sub| !sub.is_hide_set()) {
            let groups = GROUPS.iter().filter(|(_, names)| names.contains(&sub.get_name()));
            assert_eq!(groups.count(), 1, "{}", sub.get_name());
        }
    }
}
