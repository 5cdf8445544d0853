//! Faults that outlast the timeouts of a service, and how their failures are debugged.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use serde_json::Value;
use splitbrain::engine::NoObserver;
use splitbrain::simulate::{Campaign, Plans, Preset, RunId, plan_under, simulate};
use splitbrain::{Units, Verdict};
use splitbrain_cluster::Cluster;
use test_support::deadline::{TimedChild, TimedCommand, TimedReader};

use super::{Project, exit};

const CLUSTER: &str = "
nodes = [
    { names = ['primary'], command = './standby primary', env.SERVER_MODE = '1' },
    { names = ['standby'], command = './standby standby', may_crash = false },
]
clients = [{ names = ['c1'], command = './standby', env.CLIENT_MODE = '1' }]
checks = { linearizable = 'register', initial = '0' }
[faults]
";
const ASYNC: (&str, &str) = ("SERVER_MODE", "ASYNC");
const RUN: &str = "run cluster.toml --runs 1 --threads 1 --no-shrink";

fn project(faults: &str, edits: &[(&str, &str)]) -> Project {
    let project = Project::new(&[]);
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clusters/standby.c");
    let compiled =
        Command::new("cc").args([source, "-o"]).arg(project.path("standby")).status_in_time();
    assert!(compiled.unwrap().success());
    fs::write(project.path("cluster.toml"), format!("{CLUSTER}{faults}")).unwrap();
    edits.iter().for_each(|(old, new)| project.edit("cluster.toml", old, new));
    project
}

fn longest_seconds(report: &Value) -> u64 {
    let micros = |key| report["programs"][key].as_u64().unwrap();
    micros("longest_outage_micros").max(micros("longest_partition_micros")) / 1_000_000
}

#[test]
#[ignore = "slow"]
fn a_slow_failover_is_tested_unless_the_file_asks_for_short_faults() {
    for faults in ["", "duration = '2s'\nlongest_fault = '45s'"] {
        project(faults, &[ASYNC]).expect(exit::VIOLATED, RUN);
    }
    let correct = project("", &[]).expect(exit::HOLDS, RUN);
    assert_eq!(longest_seconds(&correct), 60);
    assert!(correct["untested"].to_string().contains("twice its longest fault"), "{correct}");
    for (faults, limit) in [("duration = '10s'", 10), ("longest_fault = '2s'", 2)] {
        let longest = longest_seconds(&project(faults, &[ASYNC]).expect(exit::HOLDS, RUN));
        assert!((1..=limit).contains(&longest), "{faults}: {longest}");
    }
}

#[test]
fn a_pass_says_if_its_faults_allow_no_failover_runs() {
    let report = project("kinds = ['slow']", &[]).expect(exit::HOLDS, RUN);
    assert!(report["untested"].to_string().contains("no failover runs"), "{report}");
}

#[test]
fn a_long_duration_stretches_faults_up_to_a_third_of_it() {
    let cluster = Cluster::load(&project("duration = '5m'", &[]).path("cluster.toml")).unwrap();
    for plans in [Plans::Drawn, Plans::Preset(Preset::Jepsen)] {
        let faults =
            (0..30).flat_map(|run| plan_under(cluster.scenario(), &plans, 1, run).unwrap().faults);
        let lengths = Vec::from_iter(faults.map(|timed| timed.lasts));
        assert!(lengths.iter().all(|length| *length <= 100.s()));
        assert!(lengths.iter().filter(|length| **length >= 20.s()).count() >= 10, "{plans:?}");
    }
}

#[test]
fn a_failover_run_equals_the_run_of_its_printed_plan() {
    let project = project("", &[]);
    for timed in [0, 2, 4] {
        let run = format!("run cluster.toml --first-run {timed}.6 --runs 1");
        let plan = project.printed(&format!("{run} --print-plan"));
        fs::write(project.path("plan.toml"), &plan).unwrap();
        let [paced, planned] = ["", " --plan plan.toml"].map(|flag| {
            let report = project.printed(&format!("{run}{flag} --json"));
            serde_json::from_str::<Value>(&report).unwrap()["digest"].take()
        });
        assert!(paced.is_string() && paced == planned && plan.contains("lasts"), "{plan}");
    }
}

#[test]
fn a_failover_run_that_is_cut_off_at_any_point_is_inconclusive() {
    let project = project("duration = '1s'\nlongest_fault = '20s'", &[]);
    let cluster = Cluster::load(&project.path("cluster.toml")).unwrap();
    for timed in [0, 2, 4] {
        let campaign = Campaign { first: RunId::Paced(timed, 6).number(), ..Campaign::new(1, 1) };
        let mut scenario = cluster.scenario().clone();
        let whole = simulate(&scenario, &campaign, &mut NoObserver).unwrap();
        // Faults may use a quarter of the limit.
        for eighths in 1..8 {
            scenario.simulation_config_mut().steps = 4 * whole.tally.steps * eighths / 8;
            let part = simulate(&scenario, &campaign, &mut NoObserver).unwrap();
            let is_inconclusive = matches!(part.verdict, Verdict::Inconclusive { .. });
            assert_eq!(is_inconclusive, part.digest != whole.digest, "{timed}, {eighths}");
        }
    }
}

#[test]
fn exponential_backoff_after_a_long_fault_is_no_violation() {
    let plan = "duration = '75s'\nfaults = [{ at = '2s', lasts = '73s', fault.isolate = 'c1' }]";
    for (faults, code) in [("", exit::HOLDS), ("duration = '10s'", exit::VIOLATED)] {
        let project = project(faults, &[("CLIENT_MODE", "BACKOFF")]);
        fs::write(project.path("plan.toml"), plan).unwrap();
        project.expect(code, &format!("{RUN} --plan plan.toml"));
    }
}

#[test]
fn the_timeline_and_the_logs_of_a_failure_show_the_promotion() {
    let project = project("", &[ASYNC]);
    let text = project.printed(RUN);
    assert!(text.contains("log: promoted"), "{text}");
    let time = |line: &str| line.split_whitespace().nth(1)?.strip_suffix('s')?.parse::<f64>().ok();
    let times = Vec::from_iter(text.lines().filter_map(time));
    assert!(times.len() > 10 && times.is_sorted(), "{text}");
    let saved = "found/run-cluster.toml-linearizable-simulated";
    for flag in [format!("--retry {saved}.json"), format!("--plan {saved}.plan.toml")] {
        let logs = project.printed(&format!("run cluster.toml --logs {flag}"));
        assert!(logs.contains("s  promoted\n"), "{logs}");
    }
    assert_eq!(fs::read_dir(project.path("found")).unwrap().count(), 2);
}

#[test]
fn an_announced_failure_can_be_repeated_after_a_kill() {
    let project = project("", &[ASYNC]);
    let mut run = project.command("run cluster.toml --keep-going --for 1h --threads 1");
    let mut child = run.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines =
        BufReader::new(TimedReader::new(child.stderr.take().unwrap())).lines().map(Result::unwrap);
    let line = lines.find(|line| line.contains("to be confirmed")).and_then(|_| lines.next());
    child.kill().unwrap();
    child.wait_in_time().unwrap();
    let command = line.as_ref().and_then(|line| line.split('`').nth(1)?.split_once(' ')).unwrap().1;
    project.expect(exit::VIOLATED, &format!("{command} --no-shrink"));
}

#[test]
fn half_of_the_failover_runs_go_straight_to_the_final_check() {
    let project = project("longest_fault = '3s'\n[final]\ncommand = 'true'", &[]);
    let shortened = [0, 2, 4, 6].map(|timed| {
        let report = project.printed(&format!("{RUN} --first-run {timed}.6 --json"));
        serde_json::from_str::<Value>(&report).unwrap()["programs"]["shortened_runs"].take()
    });
    assert_eq!(shortened, [0, 1, 1, 0]);
}

#[test]
fn a_timeline_does_not_wait_for_the_end_of_the_campaign() {
    let project = project("", &[ASYNC]);
    let mut run = project.command("run cluster.toml --keep-going --runs 1000000 --time 5m");
    let mut child = run.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines =
        BufReader::new(TimedReader::new(child.stderr.take().unwrap())).lines().map(Result::unwrap);
    let header = lines.find(|line| line.split_whitespace().eq(["step", "time", "node"]));
    child.kill().unwrap();
    child.wait_in_time().unwrap();
    assert!(header.is_some());
}

#[test]
fn a_confirmed_failure_is_shown_before_it_is_shrunk() {
    let stalls = Project::new(&[("SERVER_BUG", "NO_REJOIN")]);
    for (project, row) in [(project("", &[ASYNC]), "log: promoted"), (stalls, "↻ restart")] {
        let output =
            project.command("run cluster.toml --threads 1 --shrink-tries 1").output_in_time();
        let stderr = String::from_utf8(output.unwrap().stderr).unwrap();
        assert!(stderr.contains(row), "{stderr}");
    }
}
