//! The tickets example, and the excerpts of it in `docs/async.md`.

#[path = "../../examples/tickets.rs"]
#[expect(dead_code, reason = "only the example calls its `main`")]
pub mod shop;

use shop::{Tickets, scenario};
use test_support::golden::panic_message;

const PAGE: &str = include_str!("../../../docs/async.md");

#[test]
fn every_schedule_of_a_careful_shop_holds_and_a_careless_one_sells_twice_in_five_steps() {
    scenario(Tickets { orders: 1, careful: true }).explore().assert_holds();
    let careless = scenario(Tickets { orders: 1, careful: false }).explore();
    assert_eq!(careless.assert_violates("sold-once").length(), 5);
}

#[test]
fn a_simulation_finds_the_bug_only_in_the_careless_shop() {
    let runs = test_support::effort::by_size(40, 200, 200);
    scenario(Tickets { orders: 100, careful: true }).simulate(runs, 1).assert_holds();
    scenario(Tickets { orders: 100, careful: false }).simulate(200, 1).assert_violates("sold-once");
}

#[test]
fn a_service_cannot_have_connections() {
    let shop = || scenario(Tickets { orders: 1, careful: true });
    assert!(panic_message(|| drop(shop().with_tcp(1))).contains("Links::Unordered"));
    assert!(panic_message(|| drop(shop().with_connections(1))).contains("Links::Unordered"));
}

#[test]
fn the_page_shows_what_a_failing_check_prints() {
    let fails = || scenario(Tickets { orders: 1, careful: false }).explore().assert_holds();
    let report = panic_message(fails);
    // The page omits the paragraph with the saved files, and what follows it.
    let (before_path, _) = report.split_once(".json").expect("where it is saved");
    let (excerpt, _) = before_path.rsplit_once("\n\n").expect("an earlier paragraph");
    let excerpt = format!("```text\n{excerpt}\n```");
    assert!(PAGE.contains(&excerpt), "the page does not show\n{excerpt}");
}
