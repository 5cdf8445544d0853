//! Processes, signals, timers and the arguments of calls.

use crate::compare;

#[test]
fn bad_and_overlapping_pointers_behave_as_on_linux() {
    compare("pointers");
}
