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
