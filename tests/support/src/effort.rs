//! The size of the tests, which the environment variable `TEST_SIZE` chooses when they run.
//!
//! - `quick`, the default, checks every feature and every model once, in small sizes.
//! - `thorough` tries more cases. The test program `thorough` uses it.
//! - `deep` also raises the size limits, and replaces samples with whole lists.
//!   `.ci/slow nightly` uses it.

use std::path::PathBuf;

/// Returns whether this is the test program `thorough`, whose file Cargo names `thorough-HASH`.
fn is_thorough_program() -> bool {
    let program = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    program.file_name().is_some_and(|name| name.to_string_lossy().starts_with("thorough-"))
}

/// Returns the value for the chosen size.
pub fn by_size<T>(quick: T, thorough: T, deep: T) -> T {
    match std::env::var("TEST_SIZE").unwrap_or_default().as_str() {
        // The tests of that program have no quick size.
        "" | "quick" if is_thorough_program() => thorough,
        "" | "quick" => quick,
        "thorough" => thorough,
        "deep" => deep,
        other => panic!("TEST_SIZE is `{other}`, but must be `quick`, `thorough` or `deep`"),
    }
}

/// Returns whether the size is `thorough` or `deep`.
pub fn thorough() -> bool {
    by_size(false, true, true)
}

/// Returns whether the size is `deep`.
pub fn deep() -> bool {
    by_size(false, false, true)
}

/// Returns every fourth item, starting with the first, or all items if the size is `deep`.
pub fn sample<T>(items: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    items.into_iter().step_by(by_size(4, 4, 1))
}

/// Returns the first `quick` rows of a table of cases, or all rows if the size is not `quick`.
pub fn first<T>(quick: usize, rows: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    rows.into_iter().take(by_size(quick, usize::MAX, usize::MAX))
}

/// Returns the state limit for the slow searches. Scenarios with more states, counting obsolete
/// messages, are not compared.
pub fn max_states() -> usize {
    by_size(1_000, 11_000, 50_000)
}

/// Returns the number of random cases to try: `PROPTEST_CASES` if it is set, or else `default`. The
/// cases are the same in every run, and a larger number starts with the same ones.
pub fn cases(default: u32) -> u32 {
    std::env::var("PROPTEST_CASES").ok().and_then(|cases| cases.parse().ok()).unwrap_or(default)
}
