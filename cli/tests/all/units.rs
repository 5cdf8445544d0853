//! Durations, probabilities and seeds as people write them.

use test_support::golden::pin;

use super::{splitbrain_in, toy};

fn printed_plan(plan: &str) -> (u8, String) {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::write(dir.path().join("plan.toml"), plan).expect("written");
    let line = "simulate raft --plan DIR/plan.toml --print-plan";
    let (code, out, err) = splitbrain_in(dir.path(), line);
    (code, out + &err)
}

#[test]
fn a_plan_may_last_minutes_hours_or_days() {
    for (written, seconds) in [("1h", 3_600), ("1.5m", 90), ("0.25d", 21_600)] {
        let (code, output) = printed_plan(&format!("stormy = \"{written}\""));
        assert!(code == 0 && output.contains(&format!("stormy = \"{seconds}s\"")), "{output}");
    }
}

#[test]
fn the_error_for_a_fraction_gives_a_value_that_works() {
    let link = |rest: &str| {
        format!(
            r#"network = {{ topology = "mesh", link = {{ latency = {{ constant = "1ms" }}, {rest} }} }}"#
        )
    };
    for line in [
        "loss = P".to_string(),
        "duplication = P".to_string(),
        link("duplication = P"),
        link("loss = { independent = P }"),
        link("loss = { bursty = { begins = 1, ends = 1, within = P, between = 1 } }"),
    ] {
        let plan_with =
            |value| printed_plan(&format!("stormy = \"5s\"\n{}", line.replace('P', value)));
        for value in ["0.08", "\"8%\""] {
            let (code, error) = plan_with(value);
            assert_eq!(code, 2, "{error}");
            pin(&error);
        }
        let (code, output) = plan_with("80000");
        assert!(code == 0 && output.contains("= 80000"), "{output}");
    }
}

#[test]
fn every_seed_may_be_hexadecimal() {
    let plan = |seed: &str| toy(&format!("simulate toy --print-plan --seed {seed}"));
    assert_eq!(plan("0xDEADBEEF"), plan("3735928559"));
    assert_eq!(plan("0xdead_beef"), plan("3_735_928_559"));
    assert_ne!(plan("0xDEADBEEF"), plan("1"));
    for command in ["simulate toy", "check toy", "bugs"] {
        let (code, _, err) = toy(&format!("{command} --seed 0xG"));
        assert_eq!(code, 2, "{err}");
        pin(&err);
    }
}
