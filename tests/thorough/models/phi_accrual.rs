//! The φ accrual failure detector.

use std::sync::atomic::{AtomicU64, Ordering};

use splitbrain::simulate::{Plan, Workload, run};
use splitbrain::{Invariant, Observed, Units};
use splitbrain_models::phi_accrual::{Event, PhiAccrualModel};
use test_support::catalog::typed::{self, Settings};

/// Counts the false suspicions in `runs` ten-minute runs, on a network with the given loss rate and
/// no other fault.
fn false_suspicions(loss: u32, pause: u64, runs: u64) -> u64 {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let counter =
        Invariant::history("counted", "Every suspicion is counted.", (), |(), observed| {
            if matches!(observed, Observed::Event { event: Event::Suspects(_), .. }) {
                COUNT.fetch_add(1, Ordering::Relaxed);
            }
            Ok(())
        });
    let settings: Settings<'_> = &[("nodes", 2), ("pause", pause)];
    let scenario = typed::scenario(&PhiAccrualModel, "storm", None, settings).invariant(counter);
    let workload = Workload { clients: 0, think: 1.s(), gives_up: 0, ..Workload::default() };
    let plan = Plan { loss, workload, ..Plan::fault_free(600.s()) };
    COUNT.store(0, Ordering::Relaxed);
    for seed in 0..runs {
        let outcome = run(&scenario, &plan, seed);
        assert_eq!(outcome.violation, None, "seed {seed}");
    }
    COUNT.load(Ordering::Relaxed)
}

/// Accuracy is probabilistic. With heartbeats 10 ticks apart, an accepted pause of 5 and a
/// deviation of 4, the detector tolerates one lost heartbeat but not two in a row; with a pause of
/// 15 it tolerates two. So about n p² (1 − p) of n heartbeats start a false suspicion, or n p³ (1 −
/// p). Losses in the window make the detector more tolerant, so it is wrong less often at high loss
/// rates.
#[test]
fn false_suspicions_match_the_loss_rate() {
    // Loss in millionths, pause, runs of 600 heartbeats each, and the bounds on false suspicions.
    let table = [
        (0, 5, 10, 0..=0),
        (10_000, 5, 100, 3..=12),  // 60,000 · 0.0001 · 0.99 = 5.9
        (50_000, 5, 30, 25..=60),  // 18,000 · 0.0025 · 0.95 = 43
        (50_000, 15, 100, 2..=14), // 60,000 · 0.000125 · 0.95 = 7.1
    ];
    for (loss, pause, runs, expected) in table {
        let count = false_suspicions(loss, pause, runs);
        assert!(expected.contains(&count), "loss {loss}, pause {pause}: {count} of {expected:?}");
    }
}
