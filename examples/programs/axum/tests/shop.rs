//! axum and reqwest, as published. `docs/unmodified-programs.md` shows the start of this file.

use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Faults, Goal, Invariant, Nothing, Observed, Scenario, Units, data, violated};
use splitbrain_process::{Host, Output, Process, Program};

#[data(Copy, Saved)]
struct Shop {
    deduplicates: bool,
    http2: bool,
    orders: u32,
}

#[data(Saved)]
struct Bought {
    order: u32,
    sold: u32,
}

impl Program for Shop {
    type Input = Nothing;
    type Event = Bought;

    #[tokio::main]
    async fn run(self, host: Host<Self>) {
        if host.name() == "shop" {
            return axum_shop::serve("0.0.0.0:80", self.deduplicates).await.unwrap();
        }
        let client = reqwest::Client::builder();
        let client = if self.http2 { client.http2_prior_knowledge() } else { client };
        let client = client.build().unwrap();
        for order in 1..=self.orders {
            let sold = axum_shop::buy(&client, "http://shop/buy", order).await;
            host.emit(Bought { order, sold });
        }
    }
}

fn scenario(shop: Shop) -> Scenario<Process<Shop>> {
    Process::scenario("shop", shop, &["shop", "customer"])
        .faults(Faults { drops: 1, ..Faults::NONE })
        .timer("timeouts", |_| true, TimerBound::Times(1))
        .simulation(SimulationConfig::default().lasts(5.s(), 5.s()))
        .invariant(Invariant::history("sold-once", "An order buys one ticket.", (), |(), seen| {
            match seen {
                Observed::Event { event: Output::Event(Bought { order, sold }), .. }
                    if sold > order =>
                {
                    violated(format!("{sold} tickets are sold after order {order}"))
                }
                _ => Ok(()),
            }
        }))
        .goal(Goal::event("bought", "A ticket is bought.", |it| matches!(it, Output::Event(_))))
}

#[test]
fn retries_are_safe() {
    scenario(Shop { deduplicates: true, http2: false, orders: 5 }).simulate(100, 1).assert_holds();
}

#[test]
fn retries_are_safe_over_both_versions_despite_crashes() {
    for http2 in [false, true] {
        let scenario = scenario(Shop { deduplicates: true, http2, orders: 5 })
            .faults(Faults { crashes: 1, restarts: 1, drops: 1, duplicates: 1, ..Faults::NONE })
            .may_crash([splitbrain::NodeId(0)]);
        campaign::simulate(&scenario, 50).assert_holds();
    }
}

/// A scenario that is small enough to search.
fn small(shop: Shop) -> Scenario<Process<Shop>> {
    let mut scenario = scenario(Shop { orders: 1, ..shop }).faults(Faults::NONE);
    scenario.protocol.late_deliveries(0);
    scenario
}

#[test]
fn every_schedule_of_one_order_is_safe() {
    for http2 in [false, true] {
        let checked = small(Shop { deduplicates: true, http2, orders: 1 }).explore();
        println!("{:?}", checked.covered);
        checked.assert_holds();
    }
}

#[test]
fn both_engines_find_the_retry_bug_and_a_fresh_process_replays_it() {
    let folder = tempfile::tempdir().unwrap();
    for http2 in [false, true] {
        let shop = Shop { deduplicates: false, http2, orders: 5 };
        let checks = [("search", small(shop).explore()), ("run", scenario(shop).simulate(100, 1))];
        for (engine, checked) in checks {
            let file = checked.assert_violates("sold-once");
            let text = checked.render().unwrap().to_text();
            println!("{text}");
            assert!(file.length() <= 12, "{text}");
            for shown in ["POST /buy", "200", r#"log "sold a ticket for order 1""#] {
                assert!(text.contains(shown), "{text}");
            }
            file.save(&folder.path().join(format!("{engine}-{http2}.json"))).unwrap();
        }
    }
    use test_support::deadline::TimedCommand;
    let mut replay = std::process::Command::new(std::env::current_exe().unwrap());
    let output = replay.args(["replays", "--exact", "--ignored"]).env("FOLDER", folder.path());
    let output = output.output_in_time().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("1 passed"), "{output:?}");
}

#[test]
#[ignore = "run by `both_engines_find_the_retry_bug_and_a_fresh_process_replays_it`"]
fn replays() {
    let shop = scenario(Shop { deduplicates: true, http2: false, orders: 1 });
    splitbrain::testing::assert_reproduces(std::env::var_os("FOLDER").unwrap(), &[shop]);
}
