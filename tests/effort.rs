//! The three sizes of the test suite.
//!
//! - `cargo test` runs the quick suite: every feature and every model once, in small sizes.
//! - `THOROUGH=1 cargo test` compiles and runs all tests. `.ci/run` does this.
//! - `DEEP=1 cargo test --release` also raises the size limits and the numbers of random cases, and
//!   replaces samples with whole lists. `.ci/programs deep-sizes` does this.

/// Returns whether `DEEP` is set.
pub fn deep() -> bool {
    std::env::var_os("DEEP").is_some_and(|value| value != "0")
}

/// Returns whether `THOROUGH` or `DEEP` was set for the build. See `cli/build.rs`.
pub fn thorough() -> bool {
    cfg!(thorough)
}

/// Returns every fourth item, starting with the first, or all items with `DEEP`.
pub fn sample<T>(items: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    items.into_iter().step_by(if deep() { 1 } else { 4 })
}

/// Returns the state limit for the slow searches. Scenarios with more states, counting obsolete
/// messages, are not compared.
pub fn max_states() -> usize {
    match (deep(), thorough()) {
        (true, _) => 5_000_000,
        (false, true) => 11_000,
        (false, false) => 1_000,
    }
}
