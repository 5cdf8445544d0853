//! Compares the simulation of sealed machines with a handwritten random loop over the same crate.

use std::panic::{AssertUnwindSafe, catch_unwind};

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::SimulationOptions;
use splitbrain_adapters::viewstamped::adapter::scenario;
use splitbrain_adapters::viewstamped::plain::Cluster;
use splitbrain_adapters::viewstamped::server::{REPLICAS, Server};

const REPEATS: usize = 5;

fn main() {
    // Many runs end at a bug of the crate.
    std::panic::set_hook(Box::new(|_| ()));
    let mut rates = [(); REPEATS].map(|()| [simulate, run_by_hand].map(steps_per_second));
    rates.sort_by(|one, other| (one[0] / one[1]).total_cmp(&(other[0] / other[1])));
    let [sealed, by_hand] = rates[REPEATS / 2];
    println!("steps/s: {sealed:.0} sealed, {by_hand:.0} by hand; ratio {:.2}", sealed / by_hand);
}

#[allow(clippy::disallowed_types, reason = "a benchmark reads the clock")]
fn steps_per_second(work: fn() -> u64) -> f64 {
    let start = std::time::Instant::now();
    work() as f64 / start.elapsed().as_secs_f64()
}

fn simulate() -> u64 {
    let options = SimulationOptions::new(30, 1).threads(1);
    let options = options.known_violation("no-panic", "").known_violation("agreement", "");
    let scenario = scenario().simulation(SimulationConfig::default().repeats(false));
    let covered = scenario.simulate_using(&options).covered;
    covered.steps + covered.tail_steps
}

fn run_by_hand() -> u64 {
    let mut steps = 0;
    for seed in 0..1_000 {
        let (mut random, mut cluster) = (SmallRng::seed_from_u64(seed), Cluster::default());
        let _ = catch_unwind(AssertUnwindSafe(|| {
            for value in 0..200 {
                steps += 1;
                take_step(&mut cluster, &mut random, value);
                let applied = cluster.servers.each_ref().map(Server::applied);
                let longest = applied.iter().max_by_key(|it| it.len()).expect("a replica");
                assert!(applied.iter().all(|it| longest.starts_with(it)));
            }
        }));
    }
    steps
}

fn take_step(cluster: &mut Cluster, random: &mut SmallRng, value: u32) {
    let me = random.random_range(0..REPLICAS);
    match (random.random_range(0..100), cluster.in_flight.len()) {
        (0..8, _) => cluster.call(me, |server| server.request(value)),
        (8..15, _) | (_, 0) => cluster.call(me, Server::idle),
        (15..22, count) => drop(cluster.in_flight.remove(random.random_range(0..count))),
        (_, count) => cluster.deliver(random.random_range(0..count)),
    }
}
