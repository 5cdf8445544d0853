//! `pin`, and the files in `tests/messages/`.

use std::collections::BTreeSet;
use std::fs;

use test_support::child::in_child;
use test_support::files::{files_below, read_text, repository};
use test_support::golden::{line_with, mask_numbers, pin, sections};

/// The functions that pin a message for a test of another file, apart from those named `pin_*`.
const PINNING: &[&str] = &["pin", "assert_case", "assert_verdict"];

#[test]
fn masking_hides_numbers_and_units_but_not_names() {
    let masked = mask_numbers("n0: 1,024 states, 8 MiB in 0.5s (3 ms), steps 1, 2.");
    assert_eq!(masked, "n0: N states, N in N (N), steps N, N.");
}

#[test]
fn stopping_before_the_last_message_fails_the_program() {
    const STOPS: &str = "STOPS_EARLY";
    pin("first");
    if std::env::var_os(STOPS).is_some() {
        return;
    }
    pin("second");

    let (code, printed) = in_child(&[("GOLDENS", ""), (STOPS, "1")], || ()).expect("the parent");
    assert!(code == Some(101) && printed.contains("1 passed"), "{printed}");
    assert!(line_with(&printed, "error: ").contains("stopping_before_the_last_message"));
}

/// Returns the code of the functions with this name, in a formatted file.
fn functions<'a>(code: &'a str, name: &str) -> Vec<&'a str> {
    let header = format!("fn {name}");
    let function = |(start, _)| {
        let (before, rest) = code.split_at(start);
        let rest = Some(&rest[header.len()..]).filter(|rest| rest.starts_with(['(', '<']))?;
        let line = before.rsplit('\n').next()?;
        let indent = &line[..line.len() - line.trim_start().len()];
        rest.split(&format!("\n{indent}}}\n")).next()
    };
    code.match_indices(&header).filter_map(function).collect()
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

fn pins(code: &str) -> bool {
    words(code).any(|word| word.starts_with("pin_") || PINNING.contains(&word))
}

/// Returns whether `test` mentions a function that pins, directly or through those of its file.
fn can_pin(code: &str, test: &str) -> bool {
    let mut seen = BTreeSet::new();
    let mut pending = functions(code, test);
    while let Some(body) = pending.pop() {
        if pins(body) {
            return true;
        }
        let new = words(body).filter(|word| seen.insert(*word));
        pending.extend(new.flat_map(|word| functions(code, word)));
    }
    false
}

/// Returns whether `test` can return before its first message, other than in a child process.
fn can_return_early(code: &str, test: &str) -> bool {
    functions(code, test).into_iter().any(|body| {
        let start = String::from_iter(body.split_inclusive('\n').take_while(|line| !pins(line)));
        let returns = ["return;", "return,", "return }"].map(|form| start.matches(form).count());
        let children = words(&start).filter(|word| ["in_child", "in_limited_child"].contains(word));
        returns.iter().sum::<usize>() > children.count()
    })
}

#[test]
fn only_a_test_that_reaches_a_pinning_function_can_pin() {
    let code = "fn a() {\n    b();\n}\nfn c() {\n    c();\n}\nfn b() {\n    pin(\"\");\n}\n";
    assert_eq!(["a", "c", "absent"].map(|test| can_pin(code, test)), [true, false, false]);
}

#[test]
fn only_a_child_process_may_return_before_the_first_message() {
    let child = "let Some(output) = in_child(&[], work) else { return };";
    let skip = "if slow { return; }";
    for (first, second, is_early) in [
        (skip, "pin(text);", true),
        ("pin(text);", skip, false),
        (child, "pin(text);", false),
        (child, skip, true),
    ] {
        let code = format!("fn a() {{\n    {first}\n    {second}\n    pin(last);\n}}\n");
        assert_eq!(can_return_early(&code, "a"), is_early, "{code}");
    }
}

/// `pin` itself cannot notice a test that never calls it.
#[test]
fn every_recorded_message_has_a_test_that_pins() {
    let folder = repository().join("tests/messages");
    let (mut orphans, mut early) = (Vec::new(), Vec::new());
    for file in files_below(&folder) {
        let source = file.strip_prefix(&folder).expect("a prefix").with_extension("rs");
        let code = fs::read_to_string(repository().join(&source)).unwrap_or_default();
        let text = read_text(&file);
        assert!(text.starts_with("# "), "{} has no messages", file.display());
        for test in sections(&text).into_keys() {
            let name = format!("{test} of {}", source.display());
            if !can_pin(&code, test) {
                orphans.push(name);
            } else if can_return_early(&code, test) {
                early.push(name);
            }
        }
    }
    assert!(orphans.is_empty(), "remove their messages, or extend `PINNING`: {orphans:#?}");
    assert!(early.is_empty(), "these can pass without comparing a message: {early:#?}");
}
