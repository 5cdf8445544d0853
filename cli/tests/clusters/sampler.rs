//! The faults and the runs that only programs have.

use std::collections::BTreeSet;
use std::fs;

use test_support::deadline::TimedCommand;

use super::{Project, exit};

const KILLS: &str = r#"["kill"]"#;
pub(super) const ALL_KINDS: (&str, &str) = (KILLS, r#"["partition", "pause", "kill"]"#);
pub(super) const HOLD: &str = "hold = { from = 'c1', to = 'n1' }";
const STALL: &str = "stall = { node = 'n1', call = 1 }";
const RUN_PLAN: &str = "run cluster.toml --plan plan.toml --runs 1";

impl Project {
    /// Writes a plan whose faults last for 200 ms from these times. The client writes at 100 ms and
    /// just after 500 ms.
    pub(super) fn write_plan(&self, faults: &[(u32, &str)]) {
        let faults = faults.iter().map(|(at, fault)| {
            format!("[[faults]]\nat = '{at}ms'\nlasts = '200ms'\nfault = {{ {fault} }}\n")
        });
        let plan = format!("duration = '1s'\n{}", String::from_iter(faults));
        fs::write(self.path("plan.toml"), plan).unwrap();
    }

    pub(super) fn printed(&self, line: &str) -> String {
        String::from_utf8(self.command(line).output_in_time().unwrap().stdout).unwrap()
    }
}

#[test]
fn a_hold_or_a_stall_lets_a_write_take_effect_after_its_timeout() {
    let correct = Project::new(&[ALL_KINDS]);
    let wrong = Project::new(&[ALL_KINDS, ("CLIENT_BUG", "FAIL_ON_TIMEOUT")]);
    for (fault, count) in [(HOLD, "holds"), (STALL, "stalls")] {
        wrong.write_plan(&[(480, fault)]);
        let found = wrong.expect(exit::VIOLATED, RUN_PLAN);
        let replay = format!("replay {} --cluster cluster.toml", found["saved"].as_str().unwrap());
        assert_eq!(wrong.expect(exit::VIOLATED, &replay)["replays"][0]["as_recorded"], true);
        correct.write_plan(&[(150, fault)]);
        assert_eq!(correct.expect(exit::HOLDS, RUN_PLAN)["programs"][count], 1);
    }
    wrong.write_plan(&[(480, "one_way = { from = 'c1', to = 'n1' }")]);
    wrong.expect(exit::HOLDS, RUN_PLAN);
}

#[test]
fn shrinking_removes_a_needless_stall() {
    let project = Project::new(&[ALL_KINDS, ("SERVER_BUG", "FORGET")]);
    project.write_plan(&[(50, STALL), (620, "kill = 'n1'")]);
    let run = "run cluster.toml --plan plan.toml --runs 20 --details";
    let stall = "a stall of one thread before `write`";
    assert!(project.printed(&format!("{run} --no-shrink")).contains(stall));
    let shrunk = project.printed(run);
    assert!(shrunk.contains("violated") && !shrunk.contains(stall), "{shrunk}");
    assert!(!shrunk.contains("30.000s"), "a choice of the kill has become its time: {shrunk}");
}

#[test]
fn holds_come_only_with_partitions_and_stalls_only_with_pauses() {
    for kind in ["partition", "pause", "kill"] {
        let project = Project::new(&[(KILLS, &format!("['{kind}']"))]);
        let counts = &project.run(exit::HOLDS)["programs"];
        for (fault, count, needs) in [(HOLD, "holds", "partition"), (STALL, "stalls", "pause")] {
            assert_eq!(counts[count] != 0, kind == needs, "{kind}: {counts}");
            project.write_plan(&[(150, fault)]);
            project.expect(if kind == needs { exit::HOLDS } else { exit::ERROR }, RUN_PLAN);
        }
    }
}

#[test]
fn a_written_fault_that_never_takes_effect_is_inconclusive() {
    let project = Project::new(&[ALL_KINDS]);
    for fault in [(999, HOLD), (150, "stall = { node = 'n1', call = 200 }")] {
        project.write_plan(&[fault]);
        project.expect(exit::INCONCLUSIVE, RUN_PLAN);
    }
}

#[test]
#[ignore = "slow"]
fn a_paced_run_equals_the_run_of_its_printed_plan() {
    let hosts = [(r#"["n1"]"#, "['n1', 'n2']"), (r#"["c1"]"#, "['c1', 'c2', 'c3']")];
    let project = Project::new(&[ALL_KINDS, hosts[0], hosts[1], (r#""1s""#, "'2s'")]);
    let mut plans = String::new();
    for index in 0..13 {
        let run = format!("run cluster.toml --first-run 0.{index} --runs 1 --only no-crash");
        let plan = project.printed(&format!("{run} --print-plan"));
        fs::write(project.path("plan.toml"), &plan).unwrap();
        let [paced, planned] = ["", " --plan plan.toml"].map(|flag| {
            let report = project.printed(&format!("{run}{flag} --json"));
            serde_json::from_str::<serde_json::Value>(&report).unwrap()["digest"].take()
        });
        assert!(paced.is_string() && paced == planned, "{plan}");
        plans += &plan;
    }
    for fault in ["hold", "stall", "circle", "pause", "crash"] {
        assert!(plans.contains(fault), "no plan has a {fault}");
    }
}

#[test]
fn only_added_paced_runs_end_before_the_nodes_have_settled() {
    let project = Project::new(&[("200ms", "2s")]);
    let report = project.run(exit::HOLDS);
    let [full, short] =
        ["full_runs", "shortened_runs"].map(|it| report["programs"][it].as_u64().unwrap());
    assert!(full >= 4 && short > 0, "{full} and {short}");
    assert_eq!(report["paced"]["runs"], full + short - 2);
    let requested = project.expect(exit::HOLDS, "run cluster.toml --first-run 0.1 --runs 6");
    assert_eq!(requested["programs"]["full_runs"], 6);
    // A short plan does not shorten the run either.
    fs::write(project.path("plan.toml"), "duration = '1ms'").unwrap();
    assert!(project.expect(exit::HOLDS, RUN_PLAN)["virtual_micros"].as_u64() > Some(3_000_000));
}

#[test]
fn a_hold_that_delays_nothing_is_no_evidence() {
    let project = Project::new(&[
        (KILLS, "['partition']"),
        ("CLIENT_BUG", "FINITE = '1'\nenv.WRITE_ONCE"),
        ("[checks]", "[checks]\nprogress = 'exit'"),
    ]);
    let before_the_write = format!("{{ at = '90ms', lasts = '50ms', fault = {{ {HOLD} }} }}");
    for (lasts, code) in [("1us", exit::VACUOUS), ("150ms", exit::HOLDS)] {
        let later = format!("{{ at = '300ms', lasts = '{lasts}', fault = {{ {HOLD} }} }}");
        let plan = format!("duration = '1s'\nfaults = [{before_the_write}, {later}]");
        fs::write(project.path("plan.toml"), plan).unwrap();
        project.expect(code, RUN_PLAN);
    }
}

#[test]
fn the_start_of_a_client_depends_on_the_seed_and_changes_between_runs() {
    let one_snapshot = ("[checks]", "[simulation]\nsnapshots = 1\n[checks]");
    let project = Project::new(&[("CLIENT_BUG", "LOG_SEED"), one_snapshot]);
    let [first, next, later, other] = [(1, 0), (1, 1), (1, 20), (2, 0)].map(|(seed, run)| {
        let logs =
            project.printed(&format!("run cluster.toml --logs --seed {seed} --first-run {run}"));
        logs.split_whitespace().find(|word| word.starts_with("seed=")).expect(&logs).to_string()
    });
    assert_eq!(first, next);
    assert_eq!(BTreeSet::from([first, later, other]).len(), 3);
}

#[test]
fn hosts_that_start_together_read_different_times() {
    let date = ("./register serve {address}", "sh -c 'date +time=%s.%N; exec sleep 100'");
    let project = Project::new(&[(r#"["n1"]"#, "['n1', 'n2', 'n3']"), date]);
    let logs = project.printed("run cluster.toml --logs");
    let times = logs.split_whitespace().filter(|word| word.starts_with("time=1"));
    assert_eq!(BTreeSet::from_iter(times).len(), 3, "{logs}");
}

#[test]
fn a_kill_is_aimed_between_a_commit_and_its_reply() {
    // The run ends at the first restart after a write, so its timeline shows that crash.
    let project = Project::new(&[ALL_KINDS, ("SERVER_BUG", "EXIT"), (r#""1s""#, "'3s'")]);
    let hits = (1..=5).filter(|seed| {
        let run = format!("run cluster.toml --seed {seed} --first-run 0.1 --runs 1 --no-shrink");
        project.printed(&run).contains("crash between two system calls")
    });
    assert!(hits.count() >= 3);
}
