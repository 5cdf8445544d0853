//! The same service on three simulators: how many messages each delivers, and how soon each finds a
//! bug.

#![allow(clippy::duplicate_mod, reason = "the service is compiled for each simulator")]

#[cfg(not(madsim))]
compile_error!("begin in the folder `benches/async`: its `.cargo/config.toml` has madsim simulate");

mod message;
mod on_madsim;
mod on_splitbrain;
mod on_turmoil;
mod watcher;

use cpu_time::ProcessTime;

/// The number of orders in a long run, and the number of such runs.
const LONG: u16 = 10_000;
const ROUNDS: u64 = 5;
/// The number of seeds from which to look for the bug, and the orders per run to try. Each
/// simulator is reported with the number at which it is fastest.
const SEEDS: u64 = 100;
const ORDERS: [u16; 6] = [1, 3, 10, 20, 50, 100];
/// More runs than any of them needs to find the bug.
const ENOUGH: u64 = 10_000;

/// The configuration of the customer and the shop.
#[derive(Clone, Copy)]
struct Work {
    /// How many tickets the customer buys.
    orders: u16,
    /// Whether the shop checks again that the ticket is unsold after waiting for its backup.
    careful: bool,
}

/// The results of one or more runs.
struct Seen {
    delivered: u64,
    sold_twice: bool,
}

/// Simulates one run with a seed.
type Run = fn(Work, u64) -> Seen;
/// Looks for the bug, starting at a seed. Returns whether it was found.
type Find = fn(Work, u64) -> bool;

const RUNS: [(&str, Run); 3] =
    [("turmoil", on_turmoil::run), ("madsim", on_madsim::run), ("splitbrain", on_splitbrain::run)];

/// The first entries match those of `RUNS`.
const FINDS: [(&str, Find); 5] = [
    ("turmoil", |work, seed| one_fails(on_turmoil::run, work, seed)),
    ("madsim", |work, seed| one_fails(on_madsim::run, work, seed)),
    ("splitbrain", |work, seed| on_splitbrain::runs(work, seed, ENOUGH).sold_twice),
    ("splitbrain, simulate()", |work, seed| on_splitbrain::test(work, seed, ENOUGH)),
    ("splitbrain, explore()", |work, _| on_splitbrain::search(work)),
];

/// Simulates runs with consecutive seeds until one fails.
fn one_fails(run: Run, work: Work, seed: u64) -> bool {
    (seed..seed + ENOUGH).any(|seed| run(work, seed).sold_twice)
}

/// Measures the simulators in turn, so that other load affects them equally. Returns each median.
fn medians<T: Copy>(all: &[(&str, T)], rounds: u64, measure: impl Fn(T, u64) -> f64) -> Vec<f64> {
    let mut measured = vec![Vec::new(); all.len()];
    for round in 0..rounds {
        for ((_, one), measured) in all.iter().zip(&mut measured) {
            measured.push(measure(*one, round));
        }
    }
    let median = |mut of: Vec<f64>| {
        of.sort_by(f64::total_cmp);
        of[of.len() / 2]
    };
    measured.into_iter().map(median).collect()
}

fn main() {
    let delivered = medians(&RUNS, ROUNDS, |run, seed| {
        let began = ProcessTime::now();
        let seen = run(Work { orders: LONG, careful: true }, seed);
        assert!(!seen.sold_twice, "the careful shop sells no ticket twice");
        seen.delivered as f64 / began.elapsed().as_secs_f64()
    });
    let found = ORDERS.map(|orders| {
        medians(&FINDS, SEEDS, |find, round| {
            let began = ProcessTime::now();
            assert!(find(Work { orders, careful: false }, round * ENOUGH), "there is a mistake");
            began.elapsed().as_secs_f64() * 1_000.0
        })
    });
    println!(
        "{:24}{:>18}{:>20}{:>16}",
        "", "messages a second", "mistake found in", "orders a run"
    );
    for (at, (name, _)) in FINDS.iter().enumerate() {
        let delivered = delivered.get(at).map_or(String::new(), |many| format!("{many:.0}"));
        let times = found.iter().map(|found| found[at]).zip(ORDERS);
        let (time, orders) = times.min_by(|one, other| one.0.total_cmp(&other.0)).expect("some");
        println!("{name:24}{delivered:>18}{time:>17.2} ms{orders:>16}");
    }
}
