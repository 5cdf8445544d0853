//! `check` reports a violation promptly, whatever the other scenarios would cost.

use splitbrain::catalog::{Catalog, Scenarios};
use splitbrain::*;
use test_support::golden::pin;

use super::run_cli;

/// Two nodes return a ball to each other, and count the strokes.
#[data(Saved)]
struct Rally {
    ends_at: u32,
    fails_at: u32,
}

const NEVER: u32 = u32::MAX;
/// More strokes than a first look covers.
const MANY: u32 = 25_000;

impl Protocol for Rally {
    type State = u32;
    type Message = u32;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        if out.me() == NodeId(0) {
            out.send(NodeId(1), 1);
        }
        0
    }

    fn on_message(&self, last: &mut u32, from: NodeId, stroke: u32, out: &mut Outbox<Self>) {
        *last = stroke;
        if stroke < self.ends_at {
            out.send(from, stroke + 1);
        }
    }
}

fn rally(name: &str, ends_at: u32, fails_at: u32) -> Scenario<Rally> {
    let short = Invariant::<Rally>::node("short", "The rally is short.", |rally, _, node| {
        if node.state < rally.fails_at { Ok(()) } else { violated("it is long") }
    });
    Scenario::new(name, Rally { ends_at, fails_at }, 2).invariant(short)
}

fn check(first: Scenario<Rally>, second: Scenario<Rally>, flags: &str) -> (u8, String) {
    let catalog = Catalog::new().with(Scenarios::new("rally").explore(first).explore(second));
    let (code, out, _) = run_cli("rally", &catalog, &format!("check rally --no-save {flags}"));
    (code, out)
}

#[test]
fn an_infinite_scenario_does_not_hide_a_later_violation() {
    let (code, out) = check(rally("endless", NEVER, NEVER), rally("faulty", 5, 3), "");
    assert_eq!(code, 1, "{out}");
    assert!(out.contains("2 checks: 1 violated, 1 skipped"), "{out}");
}

#[test]
fn the_control_characters_of_a_name_are_escaped() {
    let (code, out) = check(rally("bell\x07", 5, NEVER), rally("faulty\x07", 5, 3), "");
    assert!(code == 1 && out.contains(r"faulty\u{7}") && !out.contains('\x07'), "{out}");
}

#[test]
fn a_long_scenario_is_finished_and_keeps_its_place() {
    let (code, out) = check(rally("long", MANY, NEVER), rally("small", 5, NEVER), "");
    assert_eq!(code, 0, "{out}");
    let first = out.lines().find(|line| line.contains(" states"));
    assert!(first.is_some_and(|line| line.contains("25,001 states")), "{out}");
}

#[test]
fn json_has_every_check_in_order_despite_a_violation() {
    let run = |flags| check(rally("long", MANY, NEVER), rally("faulty", 5, 3), flags).1;
    assert!(run("").contains("1 skipped"));
    let report: serde_json::Value = serde_json::from_str(&run("--json")).expect("JSON");
    assert_eq!([0, 1].map(|at| report["checks"][at]["exit_code"].as_u64()), [Some(0), Some(1)]);
}

/// Counts up to a limit that is beyond the budget. Most of its actions only add work.
#[data(Saved)]
struct Counter;

impl Transitions for Counter {
    type State = [u16; 2];
    type Action = usize;

    fn first(&self) -> Vec<[u16; 2]> {
        vec![[0, 0]]
    }

    fn next(&self, state: &[u16; 2], enabled: &mut Enabled<'_, Self>) {
        for action in (0..112).filter(|action| state[action % 2] < 500) {
            enabled.add(action, |state| state[action % 2] += 1);
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_search_beyond_the_budget_gets_advice_and_continues() {
    let scenario = Scenario::of("large", Counter)
        .always("in-range", "It is in range.", |_, state| state[0] <= 500)
        .sometimes("moves", "It moves.", |_, state| state[0] > 0);
    let catalog = Catalog::new().with(Scenarios::new("counter").check(scenario));
    let (code, out, _) = run_cli("counter", &catalog, "check counter --runs 2 --no-progress");
    assert_eq!(code, 0, "{out}");
    let (advice, result) = (out.find(".depth("), out.find("251,001 states"));
    assert!(advice.is_some() && advice < result, "{out}");
    pin(&out);
}
