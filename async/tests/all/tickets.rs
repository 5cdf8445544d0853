//! The tickets example, and the excerpts of it in `docs/async.md`.

#[path = "../../examples/tickets.rs"]
#[expect(dead_code, reason = "only the example calls its `main`")]
pub mod shop;

use shop::{Tickets, scenario};

use crate::golden::panic_message;

const PAGE: &str = include_str!("../../../docs/async.md");

#[test]
fn every_schedule_of_a_careful_shop_holds_and_a_careless_one_sells_twice_in_five_steps() {
    scenario(Tickets { orders: 1, careful: true }).explore().assert_holds();
    let careless = scenario(Tickets { orders: 1, careful: false }).explore();
    assert_eq!(careless.assert_violates("sold-once").length(), 5);
}

#[test]
fn a_simulation_finds_the_bug_only_in_the_careless_shop() {
    scenario(Tickets { orders: 100, careful: true }).simulate(200, 1).assert_holds();
    scenario(Tickets { orders: 100, careful: false }).simulate(200, 1).assert_violates("sold-once");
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

#[test]
fn the_code_of_the_page_is_compiled() {
    let sources = [
        include_str!("../../examples/tickets.rs"),
        include_str!("transport.rs"),
        include_str!("../../src/real.rs"),
    ];
    let code = |line: &'static str| line.trim().trim_start_matches("/// ");
    let blocks = PAGE.split("```rust\n").skip(1).map(|rest| rest.split("```").next().unwrap());
    for block in blocks {
        let is_excerpt_of = |source: &'static str| {
            let mut lines = source.lines().map(code);
            let mut excerpt = block.lines().map(code).filter(|line| !["", "// …"].contains(line));
            excerpt.all(|excerpt| lines.any(|line| line == excerpt))
        };
        assert!(sources.into_iter().any(is_excerpt_of), "it is nowhere compiled:\n{block}");
    }
}
