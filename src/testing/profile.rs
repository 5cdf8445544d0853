//! The advice that a slow check gives in an unoptimised build.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// A check is slow after this time.
const SLOW: Duration = Duration::from_secs(5);

/// Whether the crates that do the work of a check are optimised.
const IS_OPTIMISED: bool =
    option_env!("SPLITBRAIN_UNOPTIMISED").is_none() && splitbrain_invariants::IS_OPTIMISED;

/// The profile of the guide's first chapter.
const PROFILE: &str = "\
[profile.dev]
lto = \"off\"

[profile.dev.package]
splitbrain = { opt-level = 2, debug = false, debug-assertions = false, incremental = false }
splitbrain-invariants = { opt-level = 2, debug = false, debug-assertions = false, incremental = false }
";

/// Returns the Cargo profile that would speed up a check that has run for `elapsed`. Only the first
/// slow check of a process gets it.
pub fn profile_advice(elapsed: Duration) -> Option<String> {
    static IS_GIVEN: AtomicBool = AtomicBool::new(false);
    (elapsed >= SLOW && !IS_OPTIMISED && !IS_GIVEN.swap(true, Ordering::Relaxed)).then(advice)
}

fn advice() -> String {
    let note = "note: the checker is not optimised. For faster checks, add this to your \
                workspace's Cargo.toml:";
    format!("{note}\n\n{PROFILE}")
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;

    #[test]
    fn the_advice_is_the_profile_of_the_guide() {
        let guide = include_str!("../../docs/guide/1-first-model.md");
        assert!(guide.contains(&format!("```toml\n{PROFILE}```")));
        pin(advice().trim_end());
    }
}
