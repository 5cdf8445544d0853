//! Keeps a shrunk trace from gaining a power failure that its scenario does not simulate. A search
//! tries both kinds of crash, and removing steps can pair the crash of a wipe with a later restart.

use crate::protocol::Protocol;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};

/// The index of the choice in which a crash records a loss of power.
const CRASH_CHOICE: usize = 0;
/// Likewise for a restart after a kill, which first reads the time.
const RESTART_CHOICE: usize = 2;

/// Returns whether `shrunk` has a power failure, although neither the scenario nor `original` does.
pub(super) fn adds_power_failure(
    scenario: &AnyScenario,
    original: &[AnyStep],
    shrunk: &[AnyStep],
) -> bool {
    scenario.protocol.runtime().handles_crashes()
        && !scenario.simulated_faults().power
        && loses_power(shrunk)
        && !loses_power(original)
}

fn loses_power(trace: &[AnyStep]) -> bool {
    trace.iter().enumerate().filter(|(_, step)| step.act == AnyAct::Crash).any(|(index, crash)| {
        let end = trace[index..].iter().find(|step| {
            step.node == crash.node && matches!(step.act, AnyAct::Restart | AnyAct::Wiped)
        });
        match end {
            Some(end) if end.act == AnyAct::Wiped => false,
            Some(end) if end.choices.get(RESTART_CHOICE) == Some(&1) => true,
            _ => crash.choices.get(CRASH_CHOICE) == Some(&1),
        }
    })
}
