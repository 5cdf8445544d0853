//! omnipaxos 0.2.4.

// The shared adapter has conversions that only 0.2.2 needs.
#![allow(clippy::unnecessary_cast, clippy::unit_arg)]

type Slot = usize;
type Appended = ();

fn appended(_: usize) -> Appended {}

macro_rules! atomically {
    () => {
        fn write_atomically(
            &mut self,
            writes: Vec<omnipaxos::storage::StorageOp<Command>>,
        ) -> StorageResult<()> {
            use omnipaxos::storage::StorageOp::*;
            writes.into_iter().try_for_each(|write| match write {
                AppendEntry(entry) => self.append_entry(entry),
                AppendEntries(entries) => self.append_entries(entries),
                AppendOnPrefix(place, entries) => self.append_on_prefix(place, entries),
                SetPromise(ballot) => self.set_promise(ballot),
                SetDecidedIndex(place) => self.set_decided_idx(place),
                SetAcceptedRound(ballot) => self.set_accepted_round(ballot),
                SetCompactedIdx(place) => self.set_compacted_idx(place),
                Trim(place) => self.trim(place),
                SetStopsign(sign) => self.set_stopsign(sign),
                SetSnapshot(snapshot) => self.set_snapshot(snapshot),
            })
        }
    };
}

#[path = "../../src/omnipaxos/adapter.rs"]
pub mod adapter;

fn outgoing(node: &mut adapter::Node) -> Vec<adapter::Message> {
    let mut messages = Vec::new();
    node.take_outgoing_messages(&mut messages);
    messages
}

#[path = "../../src/figures.rs"]
pub mod figures;

/// Simulates this version, and prints its row of the results table.
pub fn write_rows(version: &str) {
    figures::simulate(version, &adapter::simulated(), 20_000);
}

#[cfg(test)]
mod tests {
    use splitbrain::engine::NoObserver;
    use splitbrain::simulate::{Campaign, FaultKinds, Sampler, simulate};
    use splitbrain::testing::{CheckOptions, SimulationOptions, assert_fixed_with};

    use super::adapter;

    #[test]
    fn it_holds_where_0_2_2_fails() {
        let mut scenario = adapter::simulated();
        scenario
            .simulate_using(&SimulationOptions::new(200, 1).sampler(Sampler::Timed))
            .assert_holds();
        // Paced crashes reach the assertion of the next test, which would end the check.
        let kinds = FaultKinds { crashes: false, power: false, ..scenario.simulated_faults() };
        let config = scenario.simulation_config().clone().fault_kinds(kinds);
        scenario = scenario.simulation(config);
        let effort = CheckOptions::new().states(20_000).accept_sample();
        assert_fixed_with("../counterexamples/omnipaxos-0.2.2", &[scenario], effort);
    }

    #[test]
    fn a_stale_log_sync_fails_a_debug_assertion() {
        let simulated = simulate(&adapter::simulated(), &Campaign::new(100, 1), &mut NoObserver);
        let failure = simulated.expect("a valid scenario").failure.expect("a panic");
        assert!(failure.replays);
        assert!(failure.violation.reason.contains("would overwrite decided entries"));
    }
}
