//! The same service on four simulators: how many messages each delivers, and how soon each finds a
//! bug. `--short` takes each measurement once.

#![allow(clippy::duplicate_mod, reason = "the service is compiled for each simulator")]

#[cfg(not(madsim))]
compile_error!("begin in the folder `benches/async`: its `.cargo/config.toml` has madsim simulate");

mod message;
mod on_madsim;
mod on_process;
mod on_splitbrain;
mod on_turmoil;
mod watcher;
mod workload;

use std::ops::RangeInclusive;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;

use crate::workload::{FOLLOWERS, HEARTBEATS, PINGS};

/// A long run of the shop.
const LONG: ShopConfig = ShopConfig { orders: 10_000, rechecks: true };
/// The number of runs whose speed is measured.
const ROUNDS: u64 = 3;
/// The number of seeds from which to look for the bug, and the orders per run to try. Each
/// simulator is reported with the number at which it is fastest.
const SEEDS: u64 = 100;
const ORDERS: [u16; 6] = [1, 3, 10, 20, 50, 100];
/// More runs than any of them needs to find the bug.
const MAX_RUNS: u64 = 10_000;

/// The configuration of the customer and the shop.
#[derive(Clone, Copy)]
struct ShopConfig {
    /// How many tickets the customer buys.
    orders: u16,
    /// Whether the shop checks again that the ticket is unsold after waiting for its backup.
    rechecks: bool,
}

/// The results of one or more runs.
struct RunResult {
    delivered: u64,
    sold_twice: bool,
}

/// Simulates one run with a seed.
type Run = fn(ShopConfig, u64) -> RunResult;
/// Simulates one run of a fixed workload with a seed.
type FixedRun = fn(u64) -> RunResult;
/// Looks for the bug, starting at a seed. Returns whether it was found.
type Find = fn(ShopConfig, u64) -> bool;

const SHOP: [(&str, FixedRun); 4] = [
    ("turmoil", |seed| on_turmoil::run(LONG, seed)),
    ("madsim", |seed| on_madsim::run(LONG, seed)),
    ("splitbrain-process", |seed| on_process::runs(LONG, seed, 1)),
    ("splitbrain-async", |seed| on_splitbrain::run(LONG, seed)),
];

const PING_PONG: [(&str, FixedRun); 2] =
    [("turmoil", on_turmoil::ping_pong), ("splitbrain-process", on_process::ping_pong)];

const HEARTBEAT: [(&str, FixedRun); 2] =
    [("turmoil", on_turmoil::heartbeats), ("splitbrain-process", on_process::heartbeats)];

const FINDS: [(&str, Find); 6] = [
    ("turmoil", |config, seed| one_fails(on_turmoil::run, config, seed)),
    ("madsim", |config, seed| one_fails(on_madsim::run, config, seed)),
    ("splitbrain-process", |config, seed| on_process::runs(config, seed, MAX_RUNS).sold_twice),
    ("splitbrain-async", |config, seed| on_splitbrain::runs(config, seed, MAX_RUNS).sold_twice),
    ("splitbrain-async, simulate()", |config, seed| on_splitbrain::test(config, seed, MAX_RUNS)),
    ("splitbrain-async, explore()", |config, _| on_splitbrain::search(config)),
];

/// Simulates runs with consecutive seeds until one fails.
fn one_fails(run: Run, config: ShopConfig, seed: u64) -> bool {
    (seed..seed + MAX_RUNS).any(|seed| run(config, seed).sold_twice)
}

/// Measures the simulators in turn, so that other load affects them equally. Returns each median.
fn medians<T: Copy, M: Copy + PartialOrd>(
    simulators: &[(&str, T)],
    rounds: u64,
    measure: impl Fn(T, u64) -> M,
) -> Vec<M> {
    let rounds = if std::env::args().any(|flag| flag == "--short") { 1 } else { rounds };
    let mut measured = vec![Vec::new(); simulators.len()];
    for round in 0..rounds {
        for ((_, one), measured) in simulators.iter().zip(&mut measured) {
            measured.push(measure(*one, round));
        }
    }
    let median = |mut samples: Vec<M>| {
        samples.sort_by(|one, other| one.partial_cmp(other).expect("no measurement is NaN"));
        samples[samples.len() / 2]
    };
    measured.into_iter().map(median).collect()
}

/// Returns the CPU seconds of this process and of all its descendants that have ended, in user
/// space and in the kernel.
fn cpu_seconds() -> f64 {
    let micros = [UsageWho::RUSAGE_SELF, UsageWho::RUSAGE_CHILDREN].map(|who| {
        let usage = getrusage(who).expect("the arguments are valid");
        (usage.user_time() + usage.system_time()).num_microseconds()
    });
    micros.iter().sum::<i64>() as f64 / 1e6
}

/// Prints how many messages each simulator delivers in a run, and per CPU second.
fn print_speeds(title: &str, simulators: &[(&str, FixedRun)], expected: RangeInclusive<u64>) {
    let measured = medians(simulators, ROUNDS, |run, seed| {
        let start = cpu_seconds();
        let RunResult { delivered, sold_twice } = run(seed);
        let seconds = cpu_seconds() - start;
        assert!(!sold_twice, "the careful shop sells no ticket twice");
        assert!(expected.contains(&delivered), "{delivered} messages are not {expected:?}");
        (delivered as f64 / seconds, delivered)
    });
    println!("{title:32}{:>18}{:>18}", "per CPU second", "messages");
    for ((name, _), (speed, delivered)) in simulators.iter().zip(measured) {
        println!("  {name:30}{speed:>18.0}{delivered:>18}");
    }
}

fn main() {
    on_process::build();
    // An order takes four messages, and more if one is lost or late.
    print_speeds("ticket shop", &SHOP, 4 * u64::from(LONG.orders)..=16 * u64::from(LONG.orders));
    print_speeds("ping-pong", &PING_PONG, 2 * PINGS..=2 * PINGS);
    let messages = 2 * HEARTBEATS * FOLLOWERS.len() as u64;
    print_speeds("heartbeats", &HEARTBEAT, messages..=messages);

    let found = ORDERS.map(|orders| {
        medians(&FINDS, SEEDS, |find, round| {
            let start = cpu_seconds();
            assert!(
                find(ShopConfig { orders, rechecks: false }, round * MAX_RUNS),
                "there is a bug"
            );
            (cpu_seconds() - start) * 1_000.0
        })
    });
    println!("{:32}{:>18}{:>18}", "known bug", "CPU ms to find", "orders per run");
    for (index, (name, _)) in FINDS.iter().enumerate() {
        let times = found.iter().map(|found| found[index]).zip(ORDERS);
        let (time, orders) = times.min_by(|one, other| one.0.total_cmp(&other.0)).expect("some");
        println!("  {name:30}{time:>18.2}{orders:>18}");
    }
}
