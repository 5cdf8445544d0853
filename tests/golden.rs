//! Golden files. `GOLDENS=write cargo test` rewrites them.

use std::path::Path;

/// Asserts that a file in the repository contains `found`. With `GOLDENS=write`, writes it first.
#[track_caller]
pub fn golden(file: &str, found: &str) {
    // Packages at several depths include this file.
    let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    let root = folders.find(|it| it.join("tests/golden.rs").exists()).expect("the repository");
    let path = root.join(file);
    if std::env::var("GOLDENS").is_ok_and(|mode| mode == "write") {
        std::fs::write(&path, found).expect("the golden is written");
    }
    let expected = std::fs::read_to_string(&path).unwrap_or_default();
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
        "{file} differs from line {} on; if that is intended, rerun with GOLDENS=write to \
         update it:\n  expected: {}\n  found:    {}",
        same + 1,
        line(&expected),
        line(found)
    );
}
