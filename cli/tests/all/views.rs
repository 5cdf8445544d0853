//! What diagrams show of the bundled models.

use splitbrain::catalog::Request;
use test_support::golden::pin;

use super::{parse_json, splitbrain};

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
fn the_steps_of_the_late_write_fit_in_16_lines() {
    let (_, out, _) = splitbrain("explore lock --bug no-fencing --no-save");
    let diagram = out.split("\n\n").nth(1).expect(&out);
    // The mark of the bug follows the last step, and then the legends.
    let steps = diagram.lines().take_while(|line| !line.contains('⚑'));
    assert!((14..=16).contains(&steps.count()), "{diagram}");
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
        ("multi_paxos", "append-at-last", "{1: (1.n0, c1#0 Add(2))}", ["accepted[0].1", "Slots("]),
        ("swim", "no-suspicion", "n1 alive@1→dead@1", ["members[", "Ping for"]),
        ("clocks", "no-merge", "at [n1:1]", ["VectorClock", "Happens"]),
        ("paxos", "ignore-accepted", "★ v1 is chosen", ["None→Vote", "Learned"]),
        ("flexible_paxos", "grid-row-row", "{n0, n2} or {n1, n3}", ["0.n0", "Request("]),
        ("swim", "no-indirect", "n0─×n1 │ lost: Ping", ["members[", "Inside"]),
        ("primary_backup", "old-primary-reads", "Read → 0", ["Add(0)", "Server("]),
        ("crdt_store", "gossips-once", "and n1 nothing", ["Entry(", "Learned"]),
        ("election", "ring-passes-lower", "Participant→Leader", ["Member(", "(…)"]),
        ("raft_membership", "joint-never-left", "JointConfig(old", ["Configuration", "Members("]),
        ("write_ahead_log", "torn-tail-kept", "{1: torn", ["Disk(", "Whole"]),
    ];
    for (model, bug, shown, hidden) in cases {
        let trace = explored(model, bug);
        assert!(trace.contains(shown), "{trace}");
        assert!(!hidden.iter().any(|it| trace.contains(it)), "{trace}");
    }
}

#[test]
fn a_known_bug_is_marked_at_its_first_effect() {
    let catalog = splitbrain_models::catalog();
    // The last two differ only in a timer, and after the steps of the file.
    for (model, bug, before) in [
        ("paxos", "ignore-accepted", "  12  "),
        ("raft", "forgot-vote", "restarts"),
        ("crdt_store", "gossips-once", "  1  "),
        ("phi_accrual", "never-trusts-again", "  10  "),
    ] {
        let diagram = explain(&format!("{model}-{bug}"), "compact");
        let lines = Vec::from_iter(diagram.lines());
        let mark = lines.iter().position(|line| line.contains('⚑')).expect(&diagram);
        assert!(lines[mark - 2..mark].concat().contains(before), "{diagram}");

        let about = catalog.model(model).unwrap().bug(bug).unwrap().about;
        assert!(lines[mark..].concat().contains(&about[..20]), "{diagram}");
    }
}

#[test]
fn a_bug_violates_its_own_invariant_unless_a_limit_ends_that_search() {
    let violated = |flags: &str| {
        let command = format!("explore paxos --bug quorum-too-small --no-save --json {flags}");
        let (code, out, err) = splitbrain(command.trim_end());
        assert_eq!(code, 1, "{out}{err}");
        let report = parse_json(&out);
        let all = report["counterexamples"].as_array().unwrap().iter().map(|it| &it["invariant"]);
        let all = Vec::from_iter(all.map(|name| name.as_str().unwrap().to_string()));
        (report["invariant"].as_str().unwrap().to_string(), all)
    };
    let (shown, all) = violated("");
    assert_eq!(shown, "agreement");
    assert!(all.contains(&"learned-is-chosen".to_string()), "{all:?}");
    let dir = tempfile::tempdir().unwrap();
    assert_eq!(violated(&format!("--checkpoint {}", dir.path().display())), (shown, all));
    // One proposer cannot violate agreement.
    for flags in ["--states 300", "--proposers 1", "--only learned-is-chosen"] {
        assert_eq!(violated(flags).0, "learned-is-chosen", "{flags}");
    }
}

#[test]
fn every_model_opens_with_a_view_and_lets_its_nodes_crash() {
    // These protocols assume that one node is reliable.
    let reliable = [("phi_accrual", 0), ("primary_backup", 0), ("chain", 0)];
    for model in splitbrain_models::catalog().models() {
        let request = model.request_to_play(Request::default()).unwrap();
        let play = model.play(&request).unwrap();
        let window = serde_json::to_value(play.window("")).unwrap();
        for view in window["initial"].as_array().unwrap() {
            assert_eq!(view["is_description"], true, "{}", model.name());
        }

        let frames = parse_json(&play.live("").unwrap().frames(0, 0).unwrap());
        let buttons = frames["buttons"].as_array().unwrap();
        for button in buttons.iter().filter(|it| it["label"] == "Crash") {
            let node = (model.name(), button["node"].as_u64().unwrap());
            assert_eq!(button["refusal"].is_string(), reliable.contains(&node), "{node:?}");
        }
        assert!(!frames["buttons"].to_string().contains("::"), "{}", model.name());
    }
}

#[test]
fn parameters_that_do_not_suit_the_played_scenario_select_the_first() {
    let catalog = splitbrain_models::catalog();
    let scenario = |servers| {
        let parameters = [("servers".to_string(), servers)].into();
        let request = Request { parameters, ..Request::default() };
        catalog.model("replicated_lock").unwrap().request_to_play(request).unwrap().scenario
    };
    assert_eq!([scenario(5), scenario(2)], ["storm", "release"]);
}

#[test]
fn proposers_duel_and_nothing_is_chosen() {
    let (code, out, err) = splitbrain("reach paxos proposers-duel --no-progress");
    assert_eq!(code, 0, "{err}");
    assert_eq!(out.matches("Proposing→Refused").count(), 2, "{out}");
    assert!(!out.contains("is chosen"), "{out}");
}
