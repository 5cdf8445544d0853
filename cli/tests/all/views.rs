//! What diagrams show of the bundled models.

use test_support::golden::pin;

use super::splitbrain;

fn explain(bug: &str, format: &str) -> String {
    let (code, out, err) =
        splitbrain(&format!("explain counterexamples/{bug}.json --format {format}"));
    assert_eq!(code, 0, "{err}");
    out
}

#[test]
fn each_model_is_shown_in_its_own_terms_and_the_text_format_has_the_rest() {
    for (bug, shown, left_out) in [
        ("raft-forgot-vote", "Leader", "Elected"),
        ("lock-no-fencing", "Expired", "stance"),
        ("replicated_lock-async-failover", "Holding", "Asks"),
        ("crdt-union-merge", "value {1}", "kernel"),
        ("crdt_store-whole-map-lww", "digest", "past"),
        ("chain-no-resend", "Tail", "c4"),
        ("primary_backup-transfer-race", "Primary", "taken"),
        ("multi_leader-lww-tie", "key0", "items"),
        ("phi_accrual-outage-in-window", "1.17", "peers"),
    ] {
        let compact = explain(bug, "compact");
        pin(&compact);
        for diagram in [compact, explain(bug, "svg")] {
            assert!(diagram.contains(shown), "{diagram}");
            let mut words = diagram.split(|ch: char| !ch.is_alphanumeric());
            assert!(words.all(|word| word != left_out), "{diagram}");
        }
        assert!(explain(bug, "text").contains(left_out), "{bug}");
    }
}

#[test]
fn the_late_write_fits_in_17_lines() {
    let (_, out, _) = splitbrain("explore lock --bug no-fencing --no-save");
    let diagram = out.split("\n\n").nth(1).expect(&out);
    assert!((14..=17).contains(&diagram.lines().count()), "{diagram}");
    assert!(diagram.contains("token 2") && diagram.contains("clock"), "{diagram}");
}

/// Returns the trace of a bug, without line breaks.
fn explored(model: &str, bug: &str) -> String {
    let (code, out, err) =
        splitbrain(&format!("explore {model} --bug {bug} --no-save --no-progress"));
    assert_eq!(code, 1, "{out}{err}");
    Vec::from_iter(out.split_whitespace()).join(" ")
}

#[test]
fn traces_have_the_values_that_matter_and_no_bookkeeping() {
    let cases = [
        ("paxos", "ignore-accepted", "v1 in 1.p1", ["0.a1", "Vote("]),
        ("multi_paxos", "append-at-last", "{1: c1#0 Add(2) in 1.n0}", ["accepted[0].1", "Slots("]),
        ("swim", "no-suspicion", "n1 alive@1→dead@1", ["members[", "Ping for"]),
        ("clocks", "no-merge", "at [n1:1]", ["VectorClock", "Happens"]),
    ];
    for (model, bug, shown, hidden) in cases {
        let trace = explored(model, bug);
        assert!(trace.contains(shown), "{trace}");
        assert!(!hidden.iter().any(|it| trace.contains(it)), "{trace}");
    }
}
