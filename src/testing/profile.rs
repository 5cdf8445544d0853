//! The advice that a slow check gives in an unoptimised build.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// A check is slow after this time.
const SLOW: Duration = Duration::from_secs(5);

/// The crates that do the work of a check, and whether each is optimised.
const CRATES: [(&str, bool); 2] = [
    ("splitbrain", option_env!("SPLITBRAIN_UNOPTIMISED").is_none()),
    ("splitbrain-invariants", splitbrain_invariants::IS_OPTIMISED),
];

/// Returns the Cargo profile that would speed up a check that has run for `elapsed`. Only the first
/// slow check of a process gets it.
pub fn profile_advice(elapsed: Duration) -> Option<String> {
    static IS_GIVEN: AtomicBool = AtomicBool::new(false);
    if elapsed < SLOW || IS_GIVEN.swap(true, Ordering::Relaxed) { None } else { advice(&CRATES) }
}

fn advice(crates: &[(&str, bool)]) -> Option<String> {
    let mut profile = String::new();
    for (name, _) in crates.iter().filter(|(_, is_optimised)| !is_optimised) {
        profile += &format!("\n    [profile.dev.package.{name}]\n    opt-level = 2");
    }
    let note = "note: the checker is not optimised. For faster checks, add this to your \
                workspace's Cargo.toml:";
    (!profile.is_empty()).then(|| format!("{note}{profile}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::golden::pin;

    #[test]
    fn the_advice_names_only_unoptimised_crates() {
        assert_eq!(advice(&[("a", true), ("b", true)]), None);
        pin(&advice(&[("a", true), ("b", false)]).expect("advice"));
        pin(&advice(&[("a", false), ("b", false)]).expect("advice"));
    }
}
