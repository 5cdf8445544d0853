//! Pages of the manual keep their word: their commands print the lines they show.

use super::splitbrain;

#[test]
fn the_lines_shown_of_linearize_are_what_the_commands_print() {
    holds(include_str!("../../../docs/linearize.md"), 5);
}

#[test]
fn the_lines_shown_of_serialize_are_what_the_commands_print() {
    holds(include_str!("../../../docs/serialize.md"), 3);
}

#[test]
fn the_lines_shown_of_simulation_are_what_the_commands_print() {
    holds(include_str!("../../../docs/simulation.md"), 3);
}

#[test]
fn the_lines_shown_of_long_runs_are_what_the_commands_print() {
    holds(include_str!("../../../docs/long-runs.md"), 2);
}

#[test]
fn the_lines_shown_of_logs_are_what_the_commands_print() {
    let page = include_str!("../../../docs/logs.md");
    holds(page, 4);
    assert!(page.contains(include_str!("../../../docs/logs/election.jsonl")));
}

/// The commands of a page, at least so many, print the lines it shows.
fn holds(page: &str, least: usize) {
    let blocks = page.split("```console\n$ ").skip(1);
    let mut shown = 0;
    for block in blocks {
        let block = block.split("```").next().expect("the block's end");
        let (command, lines) = block.split_once('\n').expect("a line of its own");
        let arguments = command.strip_prefix("splitbrain ").expect("a command of ours");
        let (code, out, err) = splitbrain(arguments);
        let printed = out + &err;
        // `…` stands for lines that are left out.
        let mut rest = printed.as_str();
        for (at, part) in lines.split("  …\n").enumerate() {
            let found = rest.find(part).filter(|&found| at > 0 || found == 0);
            let found = found.unwrap_or_else(|| panic!("{command} prints, instead:\n{printed}"));
            rest = &rest[found + part.len()..];
        }
        assert!(lines.ends_with("  …\n") || rest.is_empty(), "{command} prints more:\n{printed}");
        let signs = ["✓", "✗", "error", "?"];
        let expected = signs.iter().position(|sign| lines.starts_with(sign)).unwrap_or(0);
        assert_eq!(expected, usize::from(code), "{command}");
        shown += 1;
    }
    assert!(shown >= least, "the page shows commands, {shown} of them");
}
