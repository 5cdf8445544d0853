//! Golden files. `GOLDENS=write cargo test` rewrites those of the tests that it runs.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, Seek, Write};
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::path::{MAIN_SEPARATOR, Path};

use crate::files::{repository, target_folder};
use crate::unproduced;

thread_local! {
    /// The messages that the current test has pinned, in the format of the golden file.
    static PINNED: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Asserts that a file in the repository contains `found`. With `GOLDENS=write`, writes it first.
#[track_caller]
pub fn golden(file: &str, found: &str) {
    let path = repository().join(file);
    if is_writing() {
        fs::write(&path, found).expect("the golden is written");
    }
    assert_same(file, &fs::read_to_string(&path).unwrap_or_default(), found);
}

/// Asserts that `message` equals the next message of the current test in its golden file, which for
/// `a/b.rs` is `tests/messages/a/b.txt`. With `GOLDENS=write`, records it instead.
///
/// A test must pin the same messages in the same order in every suite, on its own thread. If it
/// stops before its last recorded message, the program fails after all tests have run.
#[track_caller]
pub fn pin(message: &(impl Display + ?Sized)) {
    let source = repository().join(Location::caller().file()).canonicalize().expect("the caller");
    let relative = source.strip_prefix(repository()).expect("a file of the repository");
    let path = repository().join("tests/messages").join(relative).with_extension("txt");
    let thread = std::thread::current();
    let test = thread.name().and_then(|name| name.rsplit("::").next()).expect("a test's thread");

    let found = scrub(&message.to_string()).replace('\n', "\n|");
    let index = PINNED.with_borrow(Vec::len);
    PINNED.with_borrow_mut(|pinned| pinned.push(format!("\n>{found}")));
    if is_writing() {
        return record(&path, &source, test).expect("the golden is written");
    }
    let text = fs::read_to_string(&path).unwrap_or_default();
    let section = sections(&text).remove(test).unwrap_or_default();
    let recorded = Vec::from_iter(section.split("\n>").skip(1));
    unproduced::set(&path, recorded.len().saturating_sub(index + 1));
    let expected = recorded.get(index).copied().unwrap_or("(not recorded)");
    // The command line wraps its output before a test replaces a path of any length with `DIR`.
    if found.contains("DIR") && words(expected) == words(&found) {
        return;
    }
    if !cfg!(target_os = "linux") && portable(expected) == portable(&found) {
        return;
    }
    let name = format!("message {} of `{test}` in {}", index + 1, path.display());
    assert_same(&name, expected, &found);
}

/// Pins a message below a label, such as the input that caused it.
#[track_caller]
pub fn pin_case(label: &(impl Display + ?Sized), message: &(impl Display + ?Sized)) {
    pin(&format!("[{label}]\n{message}"));
}

/// Pins a list as one message, so that its length is checked too.
#[track_caller]
pub fn pin_lines(lines: &[impl Display]) {
    pin(&lines.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"));
}

/// Pins a message whose numbers vary between runs. Each becomes `N`, together with its unit.
#[track_caller]
pub fn pin_masked(message: &(impl Display + ?Sized)) {
    pin(&mask_numbers(&scrub(&message.to_string())));
}

/// Returns the first line of `text` that contains `part`, such as a flag or a name.
#[track_caller]
pub fn line_with<'a>(text: &'a str, part: &str) -> &'a str {
    let Some(line) = text.lines().find(|line| line.contains(part)) else {
        panic!("`{part}` is not in: {text}");
    };
    line
}

/// Returns `message` up to its first semicolon, for a message whose details vary between runs.
pub fn first_clause(message: &(impl Display + ?Sized)) -> String {
    message.to_string().chars().take_while(|c| *c != ';').collect()
}

/// Asserts that `action` panics, and returns the panic's message.
#[track_caller]
pub fn panic_message<T>(action: impl FnOnce() -> T) -> String {
    let panic = catch_unwind(AssertUnwindSafe(|| drop(action()))).expect_err("it should panic");
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    formatted.or(panic.downcast_ref::<&str>().copied()).expect("a message").to_string()
}

/// Asserts that `action` panics, and pins the panic's message.
#[track_caller]
pub fn pin_panic<T>(action: impl FnOnce() -> T) {
    pin(&panic_message(action));
}

pub(crate) fn is_writing() -> bool {
    std::env::var("GOLDENS").is_ok_and(|mode| mode == "write")
}

/// Replaces temporary paths, ports and line numbers of source files with placeholders, and removes
/// the locations of panics.
fn scrub(message: &str) -> String {
    let mut text = message.to_string();
    let target = target_folder().display().to_string();
    text = text.replace(&format!("{target}/tmp"), "TMP");
    // The name of a saved counterexample depends on the files that earlier runs have left.
    let found = std::env::var("SPLITBRAIN_FOUND");
    let found = found.unwrap_or(format!("{target}{MAIN_SEPARATOR}splitbrain{MAIN_SEPARATOR}"));
    // Cargo sets this to the package under test when it runs the program.
    let kept = std::env::var("CARGO_MANIFEST_DIR").unwrap_or_default() + "/counterexamples";
    for word in message.split([' ', '\n', ',', '`']) {
        if word.contains(&found) {
            text = text.replacen(word, "FOUND", 1);
        } else if word == kept || word.starts_with(&kept) && message.contains("keep it:") {
            text = text.replacen(word, "KEPT", 1);
        }
    }
    // The note on a panic's location depends on `RUST_BACKTRACE`.
    while let Some((before, note)) = text.split_once("  note: panicked at ") {
        text = before.to_string() + note.split_once("\n\n").map_or("", |(_, after)| after);
    }
    let temporary = std::env::temp_dir().join(".tmp").display().to_string();
    for (prefix, placeholder) in
        [(temporary.as_str(), "TMP"), ("127.0.0.1:", "127.0.0.1:PORT"), (".rs:", ".rs:LINE")]
    {
        let mut parts: Vec<&str> = text.split(prefix).collect();
        for part in &mut parts[1..] {
            *part = part.trim_start_matches(char::is_alphanumeric);
        }
        text = parts.join(placeholder);
    }
    text
}

/// Returns a recorded message on one line.
fn words(message: &str) -> String {
    Vec::from_iter(message.replace("\n|", " ").split_whitespace()).join(" ")
}

/// Removes what other systems write differently from Linux, where the goldens are recorded: the command
/// that keeps a file, the separators and quotes of paths, and the texts of system errors.
fn portable(message: &str) -> String {
    let lines = message.lines().map(|line| line.split("keep it:").next().unwrap_or(line));
    let text = words(&Vec::from_iter(lines).join("\n"));
    let mut rest = text.as_str();
    let mut kept = String::new();
    while let Some((before, after)) = rest.split_once(" (os error ") {
        kept += before.rsplit_once(": ").map_or(before, |(context, _)| context);
        rest = after.split_once(')').map_or("", |(_, after)| after);
    }
    (kept + rest).replace('\\', "/").replace('"', "'")
}

/// Replaces `1,024`, `0.5s` or `8 MiB` with `N`, but keeps names such as `n0`.
pub fn mask_numbers(text: &str) -> String {
    const UNITS: [&str; 10] = ["ns", "µs", "ms", "s", "min", "h", "B", "KiB", "MiB", "GiB"];
    let mut masked = String::new();
    let mut after_number = "";
    for token in text.split_inclusive(|c: char| !c.is_alphanumeric()) {
        let separator = token.trim_start_matches(char::is_alphanumeric);
        let word = &token[..token.len() - separator.len()];
        let is_number = word.starts_with(|c: char| c.is_ascii_digit());
        let is_unit = after_number == " " && UNITS.contains(&word);
        if is_unit || (is_number && matches!(after_number, "," | ".")) {
            masked.pop();
        } else {
            masked.push_str(if is_number { "N" } else { word });
        }
        masked.push_str(separator);
        after_number = if is_number { separator } else { "" };
    }
    masked
}

/// Splits a golden file into the messages of each test.
pub fn sections(text: &str) -> BTreeMap<&str, &str> {
    let sections = text.trim_start_matches("# ").trim_end_matches('\n').split("\n\n# ");
    sections.filter_map(|section| Some(section.split_at(section.find('\n')?))).collect()
}

/// Replaces the messages of `test`, and removes those of tests that `source` no longer has.
fn record(path: &Path, source: &Path, test: &str) -> io::Result<()> {
    let code = fs::read_to_string(source)?;
    let is_defined = |test: &str| code.contains(&format!("fn {test}("));
    assert!(is_defined(test), "a helper in another file than `{test}` needs #[track_caller]");

    fs::create_dir_all(path.parent().expect("a folder"))?;
    let mut file =
        File::options().read(true).write(true).create(true).truncate(false).open(path)?;
    file.lock()?;
    let old = io::read_to_string(&file)?;
    let pinned = PINNED.with_borrow(|pinned| pinned.concat());
    let mut sections = sections(&old);
    sections.insert(test, &pinned);
    sections.retain(|test, _| is_defined(test));
    let new: Vec<_> = sections.iter().map(|(test, text)| format!("# {test}{text}\n")).collect();
    file.set_len(0)?;
    file.rewind()?;
    file.write_all(new.join("\n").as_bytes())?;
    // A child process that another test has forked would keep the lock after the file is closed.
    file.unlock()
}

#[track_caller]
fn assert_same(name: &str, expected: &str, found: &str) {
    if expected == found {
        return;
    }
    let same = expected
        .lines()
        .zip(found.lines())
        .take_while(|(expected, found)| expected == found)
        .count();
    let line = |text: &str| text.lines().nth(same).unwrap_or("(the end)").to_string();
    panic!(
        "{name} differs from line {} on; if that is intended, rerun with GOLDENS=write to \
         update it:\n  expected: {}\n  found:    {}",
        same + 1,
        line(expected),
        line(found)
    );
}
