//! A timer that waits for messages fires as if it were polled, at the cost of a few checks.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use splitbrain::simulate::{Fault, Latency, Plan, RunId, SimulationConfig, record, run};
use splitbrain::{Faults, Links, NodeId, Scenario, To, Units};
use test_support::protocols::table::{Table, tables};

use super::election::Election;

#[test]
fn a_long_wait_costs_no_more_than_a_short_one() {
    static CHECKS: AtomicU64 = AtomicU64::new(0);
    let scenario = Election { tick: 1.s(), timeout: 3, bug: None }.scenario(3).timers_wait_for(
        "messages are faster",
        |()| true,
        |_, _| CHECKS.fetch_add(1, Relaxed) < u64::MAX,
    );
    let plan = Plan { latency: Latency::Constant(20.s()), ..Plan::fault_free(200.s()) };
    let steps = run(&scenario, &plan, 1).tally.steps;
    assert!(steps > 20 && CHECKS.load(Relaxed) < 5 * steps, "{CHECKS:?} checks in {steps} steps");
}

/// Stalls of format 1 depend on these times. The fingerprint is that of be6c65e9, which polled.
#[test]
fn waiting_timers_keep_their_times_and_their_order() {
    let mut runner = TestRunner::deterministic();
    let (mut fingerprint, mut steps) = (0_u64, 0);
    for case in 0..600_u64 {
        let mut table = tables(false).new_tree(&mut runner).expect("a table").current();
        let rules = [&mut table.messages, &mut table.timers, &mut table.inputs];
        rules
            .into_iter()
            .flatten()
            .flat_map(|rule| &mut rule.effects)
            .for_each(|it| it.panics = false);
        // With whole milliseconds, polls often coincide with each other and with other events.
        let delay = (case % 7).ms();
        let table = Table {
            delays: (delay, delay + (case % 2).us()),
            set_at_start: vec![0, 1, 2],
            ..table
        };
        let mut scenario = Scenario::new("waiting", table, 3)
            .links([Links::Unordered, Links::Fifo, Links::Set][case as usize % 3])
            .faults(Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE })
            .client([(To::Any, 0), (To::Any, 1)])
            .timers_wait_for("0 waits", |timer| *timer == 0, |me, message| message.to == me)
            .timers_wait_for("1 waits", |timer| *timer == 1, |_, message| message.to == NodeId(0));
        *scenario.simulation_config_mut() =
            SimulationConfig { steps: 300, ..SimulationConfig::default() };
        let mut plan = Plan::fault_free(400.ms())
            .fault(20.ms(), 15.ms(), Fault::Pause(NodeId(0)))
            .fault(30.ms(), 12.ms(), Fault::Crash(NodeId(1)));
        (plan.loss, plan.workload.think, plan.workload.repeats) = (300_000, 20.ms(), true);
        plan.rules = serde_json::from_str(r#"{"polls_in_any_order": true}"#).unwrap();
        plan.latency = match case % 5 {
            0 => Latency::LogNormal { median: 10.ms(), spread: 2_000 },
            other => Latency::Constant((other * 3).ms()),
        };
        let (outcome, _) = record(&scenario, &plan, (case, RunId::Tail(0, 0).number()), None);
        fingerprint = fingerprint.rotate_left(1) ^ outcome.digest;
        steps += outcome.tally.steps;
    }
    assert_eq!((fingerprint, steps), (10_269_433_687_967_530_268, 77_816));
}
