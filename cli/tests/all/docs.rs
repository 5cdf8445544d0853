//! Runs the commands in the README and the docs, and compares their output with what is shown.
//!
//! In a `console` block, a line that starts with `$ splitbrain ` or `$ cargo run -- ` is a command,
//! and the lines below it are its output. A line with only `…` stands for omitted lines.
//! Indentation and blank lines are ignored. Outside the lessons, a block without any output is not
//! run. `GOLDENS=write cargo test --test all docs::` updates the blocks and the pictures.

use std::fs;
use std::path::{Path, PathBuf};

use test_support::effort::thorough;
use test_support::files::{entries, read_text};
use test_support::golden::golden;

use super::splitbrain;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
const README: &str = include_str!("../../../README.md");
const COMMANDS: &str = include_str!("../../../docs/commands.md");

/// The line that stands for omitted lines.
const ELLIPSIS: &str = "…";

/// Returns the arguments of a command, if it runs our program.
fn program_args(command: &str) -> Option<&str> {
    let command = command.split(" #").next()?.trim_end();
    ["cargo run -- ", "splitbrain "].iter().find_map(|name| command.strip_prefix(name))
}

/// Runs a command, with the directory `save_dir` in place of `found/`.
fn run(save_dir: &Path, arguments: &str) -> (u8, String) {
    // `play` serves until it is stopped, so only check that its subject can be opened.
    if let Some(subject) = arguments.strip_prefix("play ").filter(|line| !line.contains("--help")) {
        let (code, output) = if subject.ends_with(".json") {
            run(save_dir, &format!("replay {subject}"))
        } else {
            run(save_dir, &format!("explore {subject} --states 1"))
        };
        return if code == 2 { (code, output) } else { (0, String::new()) };
    }
    let dir = test_support::files::with_slashes(save_dir) + "/";
    let command = arguments.split(' ').next().unwrap_or_default();
    let saves = ["check", "explore", "simulate", "check-log"].contains(&command);
    let save = if saves && !arguments.contains("-save") { " --save found/" } else { "" };
    let line = format!("{arguments}{save} --no-progress").replace("found/", &dir);
    let (code, out, err) = splitbrain(&line);
    (code, (out + &err).replace(&dir, "found/"))
}

/// Returns the exit code that the verdicts in these lines imply.
fn implied_code(lines: &[&str]) -> Option<u8> {
    let signs = [("error", 2), ("✗ ", 1), ("? ", 3), ("∅ ", 4), ("✓ ", 0)];
    let matched = signs.iter().find(|(sign, _)| lines.iter().any(|line| line.starts_with(sign)));
    matched.map(|(_, code)| *code)
}

fn trimmed<'a>(lines: &[&'a str]) -> Vec<&'a str> {
    lines.iter().map(|line| line.trim()).filter(|line| !line.is_empty()).collect()
}

/// Returns whether `documented` equals `actual`, where [`ELLIPSIS`] matches any number of lines.
fn is_excerpt(documented: &[&str], actual: &[&str]) -> bool {
    match documented {
        [] => actual.is_empty(),
        [ELLIPSIS, rest @ ..] => (0..=actual.len()).any(|skip| is_excerpt(rest, &actual[skip..])),
        [line, rest @ ..] => actual.first() == Some(line) && is_excerpt(rest, &actual[1..]),
    }
}

/// Returns the part of `actual` that corresponds to the outdated excerpt `documented`.
fn updated<'a>(documented: &[&str], actual: &[&'a str]) -> Vec<&'a str> {
    if !documented.contains(&ELLIPSIS) && trimmed(actual).len() <= 2 * documented.len() {
        return actual.to_vec();
    }
    let mut keep = vec![false; actual.len()];
    for line in documented.iter().filter(|line| **line != ELLIPSIS) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let score = |index: &usize| {
            let other: Vec<&str> = actual[*index].split_whitespace().collect();
            (words.iter().filter(|word| other.contains(word)).count(), other == words)
        };
        let best = (0..actual.len()).rev().filter(|index| !keep[*index]).max_by_key(score);
        if let Some(best) = best.filter(|best| 2 * score(best).0 >= words.len()) {
            keep[best] = true;
        }
    }
    let mut lines = Vec::new();
    for (line, keep) in actual.iter().zip(keep) {
        if keep {
            lines.push(*line);
        } else if !line.is_empty() && lines.last() != Some(&"  …") {
            lines.push("  …");
        }
    }
    lines
}

/// Runs the console blocks of a page. Returns the page with current output and the number of
/// commands that were run, and adds each difference to `problems`.
fn check_page(path: &Path, save_dir: &Path, problems: &mut Vec<String>) -> (String, usize) {
    let page = read_text(path);
    let is_lesson = path.parent().is_some_and(|dir| dir.ends_with("lessons"));
    let mut parts = page.split("```console\n");
    let mut current = parts.next().unwrap_or_default().to_string();
    let mut commands = 0;
    for part in parts {
        let (block, rest) = part.split_once("```").expect("the end of the block");
        let lines: Vec<&str> = block.lines().collect();
        let runs = is_lesson || lines.iter().any(|line| !line.is_empty() && !line.starts_with('$'));
        current.push_str("```console\n");
        for entry in lines.chunk_by(|_, next| !next.starts_with("$ ")) {
            let mut text = entry.join("\n");
            let arguments = entry[0].strip_prefix("$ ").and_then(program_args);
            // Checking a whole model takes half a minute.
            let is_slow = |line: &str| line.starts_with("check ") && !line.contains("--bug");
            if let Some(arguments) =
                arguments.filter(|line| runs && (all_pages() || !is_slow(line)))
            {
                let (code, output) = run(save_dir, arguments);
                let mut documented = entry[1..].to_vec();
                let actual = Vec::from_iter(output.lines());
                let location = format!("{}: `{arguments}`", path.display());
                let is_current = trimmed(&documented).is_empty()
                    || arguments.starts_with("play ")
                    || is_excerpt(&trimmed(&documented), &trimmed(&actual));
                // A changed verdict is never written into the page.
                let expected =
                    implied_code(&documented).or(implied_code(&actual).filter(|code| *code != 2));
                if code != expected.unwrap_or(0) {
                    problems.push(format!("{location} exits with {code}:\n{output}"));
                } else if !is_current && !updates_goldens() {
                    problems.push(format!("{location} now prints:\n{output}"));
                } else if !is_current {
                    documented = updated(&trimmed(&documented), &actual);
                    text = format!("{}\n{}", entry[0], documented.join("\n"));
                }
                commands += 1;
            }
            current.extend([&text, "\n"]);
        }
        current.extend(["```", rest]);
    }
    (current, commands)
}

fn updates_goldens() -> bool {
    std::env::var("GOLDENS").is_ok_and(|value| value == "write")
}

fn all_pages() -> bool {
    thorough() || updates_goldens()
}

/// Returns the pages below `dir`, except for benchmarks and those that need another feature.
fn pages(dir: &Path) -> Vec<PathBuf> {
    let mut paths = entries(dir);
    paths.retain(|path| !path.ends_with("performance.md") && !path.ends_with("databases"));
    let paths =
        paths.into_iter().flat_map(|path| if path.is_dir() { pages(&path) } else { vec![path] });
    paths.filter(|path| path.extension().is_some_and(|kind| kind == "md")).collect()
}

#[test]
fn console_blocks_show_what_their_commands_print() {
    let repository = Path::new(REPOSITORY);
    let save_dir = tempfile::tempdir().expect("a folder");
    let mut paths = vec![repository.join("README.md")];
    if all_pages() {
        paths.extend(pages(&repository.join("docs")))
    } else {
        paths.extend(["docs/commands.md", "docs/histories.md"].map(|page| repository.join(page)))
    }
    let mut problems = Vec::new();
    let mut commands = 0;
    for path in paths {
        let (current, count) = check_page(&path, save_dir.path(), &mut problems);
        if updates_goldens() && count > 0 {
            fs::write(&path, current).expect("the page is writable");
        }
        commands += count;
    }
    let advice = "`GOLDENS=write cargo test --test all docs::` updates changed output";
    assert!(problems.is_empty(), "{}\n{advice}", problems.join("\n"));
    assert!(commands >= if all_pages() { 40 } else { 3 }, "only {commands} commands were run");
}

#[test]
fn an_outdated_excerpt_is_detected_and_updated() {
    let actual = ["✓ toy: holds", "  covered  9 states", "", "  bounds  none", "  a", "  b", "  c"];
    let is_current = |documented: &[&str]| is_excerpt(&trimmed(documented), &trimmed(&actual));
    assert!(is_current(&actual) && is_current(&["✓ toy: holds", ELLIPSIS, "a", ELLIPSIS]));
    assert!(
        !is_current(&["✓ toy: holds"]) && !is_current(&[ELLIPSIS, "b", ELLIPSIS, "a", ELLIPSIS])
    );
    let current = updated(&["covered  8 states", "a line that is gone", ELLIPSIS], &actual);
    assert_eq!(current, ["  …", "  covered  9 states", "  …"]);
    assert!(is_current(&current));
}

#[test]
fn inline_commands_work_and_have_their_documented_exit_codes() {
    let save_dir = tempfile::tempdir().expect("a folder");
    let inline = |page: &'static str| page.split('`').skip(1).step_by(2);
    let mut commands = 0;
    for command in inline(README).chain(inline(COMMANDS)) {
        let Some(arguments) = program_args(command) else { continue };
        let documented = COMMANDS.lines().find_map(|line| {
            let (code, rest) = line.strip_prefix("| ")?.split_once(" | ")?;
            rest.contains(&format!("`{command}`")).then(|| code.parse::<u8>().ok())?
        });
        let has_placeholder = command.contains("FILE") || command.contains("MODEL");
        if has_placeholder || documented.is_none() && !thorough() {
            continue;
        }
        let smaller = match arguments {
            _ if arguments.starts_with("check ") => " --runs 200",
            _ if arguments.ends_with("--nodes 5") => " --depth 10",
            _ => "",
        };
        let (code, output) = run(save_dir.path(), &format!("{arguments}{smaller}"));
        let expected = documented.unwrap_or(u8::from(output.starts_with('✗')));
        assert_eq!(code, expected, "{command}:\n{output}");
        commands += 1;
    }
    assert!(commands >= if thorough() { 15 } else { 5 }, "only {commands} commands were run");
}

#[test]
fn the_pictures_show_the_saved_counterexamples() {
    for (picture, bug) in [("forgot-vote", "forgot-vote"), ("figure-8", "commit-old-term")] {
        let (code, svg, err) =
            splitbrain(&format!("explain counterexamples/raft-{bug}.json --format svg"));
        assert_eq!(code, 0, "{err}");
        golden(&format!("docs/{picture}.svg"), &svg);
    }
}

#[test]
fn the_reference_lists_every_command() {
    let (_, help, _) = splitbrain("--help");
    let (commands, _) = help.split_once("Options:").expect("options after the commands");
    let commands = commands.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let commands: Vec<&str> = commands.collect();
    assert!(commands.len() > 10, "{help}");
    for command in commands {
        let has_row = |end| COMMANDS.contains(&format!("| `splitbrain {command}{end}"));
        assert!(has_row(' ') || has_row('`'), "docs/commands.md lacks `{command}`");
    }
}

#[test]
fn the_page_on_logs_shows_its_example_file() {
    let page = include_str!("../../../docs/conformance.md");
    assert!(page.contains(include_str!("../../../docs/logs/election.jsonl")));
}

#[test]
fn every_lesson_asks_for_a_prediction() {
    let lessons = pages(&Path::new(REPOSITORY).join("docs/lessons"));
    let pages = lessons.iter().map(read_text);
    assert_eq!(pages.filter(|page| page.contains("**Predict.**")).count(), 9);
}

#[test]
fn the_readme_counts_the_bundled_models() {
    // Unlike the catalog, the pages include the database models in every build.
    let models = pages(&Path::new(REPOSITORY).join("docs/models")).len();
    assert!(README.contains(&format!("{models} models")), "there are {models} models");
}
