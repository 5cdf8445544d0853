//! Assertions, the final check and known violations.

use std::fs;

use serde_json::json;
use test_support::golden::pin;

use super::{FEW_RUNS, Project, exit};

const UNCHECKED: (&str, &str) = ("linearizable = \"register\"\ninitial = \"0\"", "");
const FORGET: (&str, &str) = ("SERVER_BUG", "FORGET");
/// Defines `check TYPE MESSAGE CONDITION`.
pub(super) const CHECK: &str = r#"check() {
    printf '{"antithesis_assert": {"assert_type": "%s", "message": "%s", "condition": %s, ' "$@"
    echo '"details": {"n": 1}, "location": {"file": "/app/start", "begin_line": 7}}}'
} >> "$ANTITHESIS_SDK_LOCAL_OUTPUT""#;
/// Checks that every operation has ended, and that an acknowledged write has left a value.
const FINAL: &str = r#"open=0 least=0
while read -r line; do
    case $line in *invoke*) open=1 ;; *ok*write*) open=0 least=1 ;; *) open=0 ;; esac
done < /history.jsonl
[ $open = 0 ] || exit 2
value=$(./register call n1 0) || exit 3
[ "$value" -ge $least ] || { echo a write is lost; exit 1; }"#;

/// Returns a project whose client prints nothing, and whose server first runs `script`.
fn asserting(script: &str, checks: &str) -> Project {
    let project = Project::new(&[
        (UNCHECKED.0, checks),
        ("CLIENT_BUG", "NO_HISTORY"),
        ("./register serve {address}", "sh start"),
    ]);
    let script = format!("{CHECK}\n{script}\nexec ./register serve n1");
    fs::write(project.path("start"), script).unwrap();
    project
}

fn with_final(script: &str, edits: &[(&str, &str)]) -> Project {
    let own = [UNCHECKED, ("200ms", "1s"), ("[faults]", "[final]\ncommand = 'sh final'\n[faults]")];
    let project = Project::new(&[&own, edits].concat());
    fs::write(project.path("final"), script).unwrap();
    project
}

#[test]
fn assertions_are_invariants_and_goals() {
    let after_write = "test -s /value && seen=true || seen=false; check sometimes recovers $seen";
    asserting(after_write, "required_assertions = ['recovers']").expect(exit::HOLDS, FEW_RUNS);
    let never = asserting("check sometimes rare false", "required_assertions = ['absent']");
    assert_eq!(
        never.run(exit::VACUOUS)["missing"],
        json!(["assertion `absent`", "assertion `rare`"])
    );
    pin(&asserting("test -s /value && check always empty false", "").run(exit::VIOLATED)["reason"]);
    pin(&asserting("check always typo maybe", "").run(exit::INCONCLUSIVE)["why"]);
}

#[test]
fn a_client_without_a_history_needs_an_assertion_and_answers() {
    asserting("", "").run(exit::VACUOUS);
    let report = asserting("check always fine true; export NO_REJOIN=1", "").run(exit::VIOLATED);
    assert_eq!(report["invariant"], "progress");
}

#[test]
fn a_campaign_continues_past_a_known_violation() {
    let known = "known_violations = [{ invariant = 'assertions', text = '`old`' }]";
    let script = "check always fine true; test -s /value && check always old false";
    let project = asserting(script, known);
    let run = "run cluster.toml --runs 6 --campaign found/campaign.json";
    fs::create_dir(project.path("found")).unwrap();
    assert!(project.expect(exit::HOLDS, run)["untested"].to_string().contains("ended"));
    project.edit("cluster.toml", "`old`", "`other`");
    project.expect(exit::INCONCLUSIVE, run);
    project.run(exit::VIOLATED);
    asserting("check always old false", known).run(exit::INCONCLUSIVE);
    asserting(&format!("{script} && check always new false"), known).run(exit::VIOLATED);
    asserting("", &known.replace("'assertions'", "'typo'")).run(exit::ERROR);
}

#[test]
fn a_failed_final_check_shrinks_and_replays() {
    with_final(FINAL, &[(r#""kill""#, "'kill', 'pause', 'partition', 'sigterm'")])
        .expect(exit::HOLDS, FEW_RUNS);
    let project = with_final(FINAL, &[FORGET]);
    let report = project.expect(exit::VIOLATED, "run cluster.toml");
    pin(&report["reason"]);
    let failure = &report["failure"];
    assert!(failure["counterexample"]["steps"].as_u64() < failure["steps"].as_u64());
    let saved = report["saved"].as_str().unwrap();
    project.expect(exit::VIOLATED, &format!("replay {saved} --cluster cluster.toml"));
}

#[test]
fn a_final_check_that_does_not_start_or_finish_is_no_pass() {
    with_final("no-such-program", &[]).run(exit::INCONCLUSIVE);
    pin(&with_final("sleep 1000", &[]).run(exit::VIOLATED)["reason"]);
}

#[test]
fn a_final_check_can_follow_progress() {
    let progress = ("[checks]", "[checks]\nprogress = 'operations'");
    with_final(FINAL, &[progress]).expect(exit::HOLDS, FEW_RUNS);
    assert_eq!(with_final("exit 1", &[progress]).run(exit::VIOLATED)["invariant"], "final-check");
    let read_only = with_final(FINAL, &[progress, ("SERVER_BUG", "READ_ONLY")]);
    assert_eq!(read_only.run(exit::VIOLATED)["invariant"], "progress");
}

#[test]
fn each_kind_of_operation_must_work_again() {
    let project = Project::new(&[UNCHECKED, ("CLIENT_BUG", "SHOP"), ("2s", "3s")]);
    project.expect(exit::HOLDS, FEW_RUNS);
    project.edit("cluster.toml", "SERVER_BUG", "READ_ONLY");
    assert!(project.run(exit::VIOLATED)["reason"].as_str().unwrap().starts_with("`order` fails"));
    project.edit("cluster.toml", "READ_ONLY", "SOLD_OUT");
    assert_eq!(project.run(exit::VACUOUS)["missing"], json!(["work-remains"]));
}

#[test]
fn only_an_explicit_choice_lets_a_final_check_replace_progress() {
    let project = with_final(FINAL, &[("SERVER_BUG", "READ_ONLY")]);
    assert_eq!(project.run(exit::VIOLATED)["invariant"], "progress");
    project.edit("cluster.toml", "[checks]", "[checks]\nprogress = 'final'");
    project.run(exit::HOLDS);
}

#[test]
fn a_buffered_assertion_arrives_or_is_missed() {
    let line =
        json!({"antithesis_assert": {"assert_type": "always", "message": "m", "condition": false}});
    let project = Project::new(&[("[[nodes]]", &format!("[[nodes]]\nenv.UNFLUSHED = '{line}'"))]);
    assert_eq!(project.run(exit::VIOLATED)["invariant"], "assertions");
    project.edit("cluster.toml", "SERVER_BUG", "OWN_BUFFER");
    assert_eq!(project.run(exit::VACUOUS)["missing"], json!(["flushed assertions of n1"]));
    // Only the first line of an SDK promises that later lines are flushed too.
    project.edit(
        "cluster.toml",
        "env.OWN_BUFFER",
        "env.HEADER = 'antithesis_setup'\nenv.OWN_BUFFER",
    );
    project.run(exit::VACUOUS);
    project.edit("cluster.toml", "antithesis_setup", "antithesis_sdk");
    project.edit("cluster.toml", &line.to_string(), "");
    project.run(exit::HOLDS);
}

#[test]
fn a_known_crash_violates_nothing_else() {
    let known = "known_violations = [{ invariant = 'no-crash', text = 'code 3' }]";
    let script = "check always fine true; echo x >> /starts; test $(wc -l < /starts) = 3 && exit 3";
    assert!(asserting(script, known).run(exit::HOLDS)["untested"].to_string().contains("ended"));
    let clean = asserting(&script.replace("exit 3", "exit 0"), known);
    assert_eq!(clean.run(exit::VIOLATED)["invariant"], "servers-run");
}

#[test]
fn a_final_check_that_fails_only_after_the_wait_for_backoff_is_inconclusive() {
    let run = "run cluster.toml --plan plan.toml --runs 1 --no-shrink";
    let plan = "duration = '6s'\nfaults = [{ at = '1s', lasts = '5s', fault.pause = 'n1' }]";
    let expires = "[ $(date +%S) -lt 14 ]";
    let asserts = format!("{CHECK}\n{expires} || check always fresh false");
    for (script, settle, code) in [
        (expires, "1s", exit::INCONCLUSIVE),
        (&asserts, "1s", exit::INCONCLUSIVE),
        (expires, "10s", exit::VIOLATED),
        ("false", "1s", exit::VIOLATED),
    ] {
        let settle = format!("settle = '{settle}'");
        let faults = (r#"["kill"]"#, "['pause']\nlongest_fault = '5s'");
        let project = with_final(script, &[faults, (r#"settle = "1s""#, &settle)]);
        fs::write(project.path("plan.toml"), plan).unwrap();
        let report = project.expect(code, run);
        if code == exit::INCONCLUSIVE {
            pin(&report["why"]);
        }
    }
}

#[test]
fn an_operation_that_may_fail_need_not_work_again() {
    let edits =
        [("CLIENT_BUG", "SHOP"), ("SERVER_BUG", "SOLD_OUT"), (UNCHECKED.0, "may_fail = ['order']")];
    let project = Project::new(&edits);
    project.run(exit::HOLDS);
    project.edit("cluster.toml", "SOLD_OUT", "NO_REJOIN");
    project.run(exit::VIOLATED);
}

#[test]
fn a_worker_that_keeps_exiting_must_declare_that() {
    let worker =
        "[[nodes]]\nnames = ['worker']\ncommand = './register call n1 0'\nrestart = 'always'";
    for (key, code) in [("", exit::INCONCLUSIVE), ("may_exit = true", exit::HOLDS)] {
        let hosts = format!("{worker}\n{key}\n[[clients]]");
        Project::new(&[("[[clients]]", &hosts), (r#""kill""#, "")]).run(code);
    }
}
