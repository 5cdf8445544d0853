//! The README, the page of commands and the lessons keep their word: every command they name is answered,
//! with the exit code they claim and the lines they show.

use std::path::Path;

use super::splitbrain;

const README: &str = include_str!("../../../README.md");
const COMMANDS: &str = include_str!("../../../docs/commands.md");

/// What the README calls the command line, in a clone and installed.
const NAMES: [&str; 2] = ["cargo run -- ", "splitbrain "];

/// Commands that are no command lines of ours: the suite itself, an example that the tests of `async/` look at, and the
/// installation.
const OTHERS: [&str; 3] =
    ["cargo test", "cargo run -p splitbrain-async --example tickets", "cargo install --path cli"];

fn ours(command: &str) -> Option<&str> {
    NAMES.iter().find_map(|name| command.strip_prefix(name))
}

/// Answers a command line; what it saves as `found/…` goes to that folder.
fn answer(found: &Path, arguments: &str) -> (u8, String) {
    let folder = found.display().to_string();
    let saves = ["check", "explore", "simulate"].iter().any(|name| arguments.starts_with(name));
    let save = if saves { " --save found/" } else { "" };
    let line = format!("{arguments}{save} --no-progress").replace("found/", &format!("{folder}/"));
    let (code, out, err) = splitbrain(&line);
    (code, (out + &err).replace(&format!("{folder}/"), "found/"))
}

/// The blocks of console lines: a command, and the lines shown of what it prints.
fn shown(page: &str) -> Vec<(&str, Vec<&str>)> {
    let blocks = page.split("```console\n").skip(1);
    let blocks = blocks.map(|block| block.split("```").next().expect("the block's end"));
    blocks
        .flat_map(|block| block.split("$ ").skip(1))
        .map(|one| {
            let (command, lines) = one.split_once('\n').expect("a line of its own");
            let lines = lines.lines().map(str::trim).filter(|line| !["", "…"].contains(line));
            (command, lines.collect())
        })
        .collect()
}

/// Every command between backticks.
fn named() -> Vec<&'static str> {
    let code = |page: &'static str| page.split('`').skip(1).step_by(2);
    code(README).chain(code(COMMANDS)).filter(|code| ours(code).is_some()).collect()
}

/// What a command printed has the lines shown, in their order, and its exit code is what they claim.
fn prints(command: &str, lines: &[&str], (code, printed): (u8, String)) {
    let signs = [("✓", 0), ("✗", 1), ("?", 3), ("∅", 4)];
    let sign = signs.iter().find(|(sign, _)| lines.iter().any(|line| line.starts_with(sign)));
    assert_eq!(code, sign.map_or(0, |(_, code)| *code), "{command}:\n{printed}");
    let mut rest = printed.lines().map(str::trim);
    for line in lines {
        let there = rest.any(|printed| printed == *line);
        assert!(there, "`{line}` is not, in this order, what {command} prints:\n{printed}");
    }
}

#[test]
fn the_lines_shown_are_what_the_commands_print() {
    let found = tempfile::tempdir().expect("a folder");
    let shown = shown(README);
    assert_eq!(shown.len(), 4, "the README shows four commands");
    for (command, lines) in shown {
        let Some(arguments) = ours(command) else {
            assert!(OTHERS.contains(&command), "`{command}` is known");
            continue;
        };
        prints(command, &lines, answer(found.path(), arguments));
    }
}

#[test]
fn the_lessons_show_what_the_commands_print() {
    let found = tempfile::tempdir().expect("a folder");
    let mut lessons = 0;
    for entry in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/lessons"))
        .expect("the lessons")
    {
        let path = entry.expect("a file").path();
        let page = std::fs::read_to_string(&path).expect("text");
        for (command, lines) in shown(&page) {
            let arguments = ours(command).unwrap_or_else(|| panic!("`{command}` is no command"));
            match arguments.strip_prefix("play ") {
                Some(subject) => can_be_played(found.path(), subject),
                None => prints(command, &lines, answer(found.path(), arguments)),
            }
        }
        lessons += usize::from(page.contains("**Predict.**"));
    }
    assert_eq!(lessons, 8, "each has something to predict");
}

/// A page never ends: what it would open is asked for by a command that does.
fn can_be_played(found: &Path, subject: &str) {
    let (code, printed) = match subject.ends_with(".json") {
        true => answer(found, &format!("replay {subject}")),
        false => answer(found, &format!("explore {subject} --states 1")),
    };
    assert_ne!(code, 2, "play {subject}:\n{printed}");
}

#[test]
fn the_commands_named_are_answered() {
    let found = tempfile::tempdir().expect("a folder");
    let mut answered = 0;
    for command in named() {
        // A line that stands for many, one that is shown in full, the costly ones, and what the workshop's
        // tests look at.
        let elsewhere = ["check raft", "explore raft --bug commit-old-term", "bench --list"];
        let arguments = ours(command).expect("a command of ours");
        let general = command.contains("FILE") || command.contains("MODEL");
        if general || elsewhere.contains(&arguments.trim()) {
            continue;
        }
        if let Some(subject) = arguments.strip_prefix("play ") {
            can_be_played(found.path(), subject);
            continue;
        }
        // Two hundred runs of each scenario, or ten steps of five servers, say as well that the line is understood.
        let fewer = match arguments {
            _ if arguments.starts_with("check") => " --runs 200",
            _ if arguments.ends_with("--nodes 5") => " --depth 10",
            _ => "",
        };
        let (code, printed) = answer(found.path(), &format!("{arguments}{fewer}"));
        let row = COMMANDS.lines().find(|line| line.contains(&format!("`{command}`")));
        let claims = COMMANDS.lines().find_map(|line| {
            let (code, rest) = line.strip_prefix("| ")?.split_once(" | ")?;
            rest.contains(&format!("`{command}`")).then(|| code.parse::<u8>().ok())?
        });
        let expected = match claims {
            Some(code) => code,
            None if printed.starts_with('✗') => 1,
            None => 0,
        };
        assert_eq!(code, expected, "{command}, in {row:?}:\n{printed}");
        answered += 1;
    }
    assert!(answered >= 15, "they name commands, {answered} of them");
}

#[test]
fn the_pictures_are_of_the_counterexamples() {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    for (picture, file) in [("forgot-vote", "forgot-vote"), ("figure-8", "commit-old-term")] {
        let file = repository.join(format!("counterexamples/raft-{file}.json"));
        let picture = repository.join(format!("docs/{picture}.svg"));
        let command = format!("explain {} --format svg", file.display());
        let (code, drawn) = answer(&repository, &command);
        let kept = std::fs::read_to_string(&picture).expect("a picture");
        assert_eq!(code, 0, "{drawn}");
        assert!(kept == drawn, "`splitbrain {command} --out {}` draws it anew", picture.display());
    }
}

#[test]
fn the_commands_of_the_table_are_all_there_are() {
    let found = tempfile::tempdir().expect("a folder");
    let (_, help) = answer(found.path(), "--help");
    let commands = help.split("Commands:\n").nth(1).expect("commands");
    let commands = commands.split("\n\n").next().expect("the end of the commands");
    for command in commands.lines().filter_map(|line| line.split_whitespace().next()) {
        let row = format!("| `splitbrain {command} ");
        let there = COMMANDS.contains(&row) || COMMANDS.contains(&format!("{}`", row.trim_end()));
        assert!(there || command == "help", "the table has no `{command}`");
    }
}
