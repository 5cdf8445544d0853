//! How much the tests try.

/// Whether everything is tried: `DEEP=1 cargo test --release`. Else what takes long is left out.
pub fn deep() -> bool {
    std::env::var_os("DEEP").is_some()
}

/// Whether large searches, long runs and more random cases are tried: `THOROUGH=1 cargo test`.
/// `.ci/run` runs that.
pub fn thorough() -> bool {
    deep() || std::env::var_os("THOROUGH").is_some()
}

/// The most states that the slow searches are asked to go through. Scenarios that have more, with
/// all their mail, are compared where everything is tried.
pub fn most_states() -> usize {
    match (deep(), thorough()) {
        (true, _) => 5_000_000,
        (false, true) => 11_000,
        (false, false) => 3_600,
    }
}
