//! Tests of the helpers, and of the files that they keep.

mod messages;

use std::io::read_to_string;
use std::thread::sleep;
use std::time::Duration;

use test_support::child::in_child;
use test_support::deadline::{TimedReader, exit_if_blocked};
use test_support::files::{read_text, repository};
use test_support::skipped::Skipped;

#[test]
fn a_timed_reader_returns_all_bytes() {
    let text = "a line\n".repeat(100);
    let reader = TimedReader::new(std::io::Cursor::new(text.clone()));
    assert_eq!(read_to_string(reader).unwrap(), text);
}

#[test]
fn a_blocked_test_fails_its_program() {
    let block = || exit_if_blocked(Duration::ZERO, || sleep(Duration::from_secs(60)));
    let Some((code, printed)) = in_child(&[], block) else { return };
    assert_eq!(code, Some(1), "{printed}");
}

#[test]
fn a_skipped_case_must_be_listed() {
    let skip = || {
        let skipped = Skipped::default();
        skipped.add("a new case".to_string());
        skipped.assert_listed("absent", 1);
    };
    let Some((code, printed)) = in_child(&[("GOLDENS", "")], skip) else { return };
    assert!(code == Some(101) && printed.contains("a new case"), "{printed}");
}

#[test]
fn the_macro_defines_every_test_of_a_catalog() {
    let read = |name| read_text(repository().join(format!("tests/support/src/catalog/{name}.rs")));
    let definition = read("mod");
    for code in ["bugs", "counterexamples", "expected", "models"].map(read) {
        for rest in code.split("\npub fn ").skip(1) {
            let (test, _) = rest.split_once('(').expect("a function");
            assert!(definition.contains(test), "`catalog_tests!` lacks `{test}`");
        }
    }
}
