//! Dependencies, readiness, the setup command and restart policies.

use std::collections::BTreeSet;
use std::process::Command;

use test_support::deadline::TimedCommand;
use test_support::golden::pin_case;

use super::{FEW_RUNS, Project, exit};

const SLOW: (&str, &str) = ("SERVER_BUG", "SLOW_START");
const PROBED: (&str, &str) =
    ("[[nodes]]", "[[nodes]]\nhealthcheck = './register call localhost 0'");
const SETUP: (&str, &str) = ("[faults]", "[setup]\ncommand = './register call n1 77'\n[faults]");
const INITIAL: (&str, &str) = (r#""0""#, "'77'");

#[test]
fn setup_waits_for_readiness_and_its_writes_are_durable() {
    let check = r#"[final]
        command = ["sh", "-c", "test $(./register call n1 0) = 77"]
        [checks]
        settle = "2s""#;
    let edits = [
        SLOW,
        SETUP,
        ("kill", "power-failure"),
        ("CLIENT_BUG", "ONLY_READ"),
        ("[checks]\nlinearizable = \"register\"\ninitial = \"0\"\nsettle = \"200ms\"", check),
    ];
    let project = Project::new(&edits);
    project.run(exit::INCONCLUSIVE);
    project.edit("cluster.toml", PROBED.0, PROBED.1);
    project.expect(exit::HOLDS, FEW_RUNS);
    project.edit("cluster.toml", "power-failure", "wipe");
    project.run(exit::VIOLATED);
}

#[test]
fn a_node_prepares_its_disk_once_after_its_dependencies() {
    let node = r#"[[nodes]]
        names = ["copy"]
        prepare = "sh -c './register call n1 0 >> /copy'"
        command = ["sh", "-c", 'test "$(cat /copy)" = 0 && exec sleep 100']
        depends_on = ["n1"]
        [[clients]]"#;
    let stable = ("[[nodes]]", "[[nodes]]\nmay_crash = false");
    let unchecked = ("linearizable = \"register\"\ninitial = \"0\"", "");
    let faults = (r#""kill""#, "'wipe', 'power-failure'");
    let project = Project::new(&[SLOW, PROBED, stable, unchecked, faults, ("[[clients]]", node)]);
    project.expect(exit::HOLDS, FEW_RUNS);
    project.edit("cluster.toml", "depends_on", "#");
    project.run(exit::INCONCLUSIVE);
}

#[test]
fn nodes_start_at_different_times_in_setup() {
    let nodes = r#"[[nodes]]
        names = ["a", "b"]
        command = "sh -c 'date +started:%s.%N; exec sleep 100'"
        [[clients]]"#;
    let project = Project::new(&[PROBED, ("[[clients]]", nodes)]);
    let output = project.command("run cluster.toml --logs").output_in_time().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let starts = text.split_whitespace().filter(|word| word.starts_with("started:"));
    assert_eq!(BTreeSet::from_iter(starts).len(), 2, "{text}");
}

#[test]
fn nodes_that_read_different_files_can_have_equal_healthchecks() {
    let folder = tempfile::tempdir().unwrap();
    let node = format!(
        "{}\nnames = ['other']\ncommand = './register serve other'\nreadable = ['{}']\n[[clients]]",
        PROBED.1,
        folder.path().display()
    );
    let project = Project::new(&[PROBED, ("[[clients]]", &node), (r#""kill""#, "")]);
    project.expect(exit::HOLDS, "run cluster.toml --runs 1");
}

#[test]
fn a_failure_after_setup_shrinks_and_replays_without_its_steps() {
    let project = Project::new(&[PROBED, SETUP, INITIAL, ("kill", "sigterm")]);
    project.expect(exit::HOLDS, "run cluster.toml --runs 6 --check-determinism");
    project.edit("cluster.toml", "SERVER_BUG", "FORGET");
    let report = project.expect(exit::VIOLATED, "run cluster.toml");
    let file = format!("{} --cluster cluster.toml", report["saved"].as_str().unwrap());
    project.expect(exit::VIOLATED, &format!("replay {file}"));
    let text = project.expect(exit::HOLDS, &format!("explain {file}"))["told"].to_string();
    assert!(text.contains("SIGTERM") && !text.contains("log: 77"), "{text}");
}

#[test]
fn a_restart_policy_excuses_an_exit_and_not_a_crash() {
    for (policy, end, code) in [
        ("no", "exit 1", exit::VIOLATED),
        ("on-failure", "exit 1", exit::HOLDS),
        ("on-failure", "exit 0", exit::VIOLATED),
        ("always", "exit 0", exit::HOLDS),
        ("always", "kill -TERM $$", exit::HOLDS),
        ("no", "kill -TERM $$", exit::VIOLATED),
        ("always", "kill -SEGV $$", exit::VIOLATED),
    ] {
        let command =
            format!("sh -c 'test -e /ran || {{ : > /ran; {end}; }}; exec ./register serve n1'");
        let restart = format!("[[nodes]]\nrestart = '{policy}'");
        let edits =
            [("./register serve {address}", &*command), ("[[nodes]]", &restart), (r#""kill""#, "")];
        Project::new(&edits).run(code);
    }
}

#[test]
fn a_failed_setup_names_the_host_and_the_cause() {
    for (keys, code) in [
        (
            "depends_on = ['n2']\n[[nodes]]\nnames = ['n2']\ncommand = 'true'\ndepends_on = ['n1']",
            exit::ERROR,
        ),
        ("depends_on = ['c1']", exit::ERROR),
        ("prepare = ['sh', '-c', 'echo no space; exit 3']", exit::INCONCLUSIVE),
        ("healthcheck = './register call c1 0'", exit::INCONCLUSIVE),
        ("healthcheck = 'sleep 100'", exit::INCONCLUSIVE),
        ("[setup]\ncommand = './register call c1 0'", exit::INCONCLUSIVE),
        ("[setup]\ncommand = 'sleep 100'", exit::INCONCLUSIVE),
    ] {
        let report = Project::new(&[("[[clients]]", &format!("{keys}\n[[clients]]"))]).run(code);
        pin_case(keys, report.get("why").unwrap_or(&report["error"]).as_str().unwrap());
    }
}

#[test]
fn logs_are_shown_even_if_setup_fails() {
    for (server, code, line) in [
        (("SERVER_BUG", "FORGET"), exit::HOLDS, "● ok read → 1"),
        (SLOW, exit::INCONCLUSIVE, "── the setup command\n    setup  no answer"),
    ] {
        let project = Project::new(&[SETUP, INITIAL, server]);
        let output = project.command("run cluster.toml --logs").output_in_time().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(output.status.code() == Some(code.into()) && text.contains(line), "{text}");
    }
}

#[test]
fn a_program_does_the_same_in_setup_as_in_a_run() {
    let project = Project::new(&[
        ("./register serve {address}", "./echo"),
        ("./register request n1", "./echo client"),
        ("[[nodes]]", "[[nodes]]\nrestart = 'on-failure'"),
        (r#""2s""#, "'5s'"),
    ]);
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clusters/echo.c");
    assert!(
        Command::new("cc")
            .args([source, "-o"])
            .arg(project.path("echo"))
            .status_in_time()
            .unwrap()
            .success()
    );
    let log = |prefix: &str| {
        let output = project.command("run cluster.toml --logs").output_in_time().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        BTreeSet::from_iter(
            text.lines().filter_map(|line| Some(line.split_once(prefix)?.1.to_string())),
        )
    };
    let in_run = log("s  echo: ");
    project.edit("cluster.toml", "[faults]", "[setup]\ncommand = './echo client'\n[faults]");
    assert_eq!(in_run.len(), 6, "{in_run:?}");
    assert_eq!(log("setup  echo: "), in_run);
}

#[test]
fn a_crash_loop_is_no_progress() {
    let worker =
        "[[nodes]]\nnames = ['worker']\ncommand = 'false'\nrestart = 'always'\n[[clients]]";
    let report = Project::new(&[
        ("[[clients]]", worker),
        (r#""kill""#, ""),
        ("1s", "1ms"),
        ("200ms", "1ms"),
    ])
    .run(exit::VIOLATED);
    assert!(report["reason"].as_str().unwrap().starts_with("worker is in a crash loop"));
}

#[test]
fn a_healthcheck_runs_in_its_node_and_again_after_the_faults() {
    let admin = r#"[[nodes]]
        names = ["admin"]
        command = "./register serve 127.0.0.1"
        healthcheck = "test $(uname -n) = admin && ./register call 127.0.0.1 1"
        env.ADMIN_BUG = "1"
        [[clients]]"#;
    let project = Project::new(&[("[[clients]]", admin)]);
    project.expect(exit::HOLDS, "run cluster.toml --runs 2 --check-determinism");
    project.edit("cluster.toml", "ADMIN_BUG", "NO_REJOIN");
    let report = project.run(exit::VIOLATED);
    assert!(report["reason"].as_str().unwrap().starts_with("admin does not become healthy"));
    let saved = report["saved"].as_str().unwrap();
    project.expect(exit::VIOLATED, &format!("replay {saved} --cluster cluster.toml"));
}

#[test]
fn a_host_can_wait_for_a_job_to_complete() {
    let completed = "depends_on.job.condition = 'service_completed_successfully'";
    for (keys, dependency, code) in [
        ("", completed, exit::HOLDS),
        ("may_exit = true\nmay_crash = false", "depends_on = ['job']", exit::HOLDS),
        ("may_exit = true\nhealthcheck = 'test -s /done'", "depends_on = ['job']", exit::HOLDS),
        ("may_exit = true", "depends_on.job.condition = 'service_started'", exit::INCONCLUSIVE),
    ] {
        let hosts = format!(
            "[[nodes]]\nnames = ['job']\n{keys}
            command = ['sh', '-c', 'sleep 2; ./register call n1 77 > /done']
            [[clients]]\n{dependency}
            prepare = ['sh', '-c', 'test $(./register call n1 0) = 77']"
        );
        Project::new(&[("[[clients]]", &hosts), INITIAL, (r#""kill""#, "")]).run(code);
    }
}

#[test]
fn a_node_that_keeps_failing_is_restarted_less_and_less_often() {
    let restart = ("[[nodes]]", "[[nodes]]\nrestart = 'on-failure'");
    let failing = ("./register serve {address}", "sh -c 'echo broken >&2; exit 1'");
    let text = Project::new(&[PROBED, restart, failing]).printed("run cluster.toml --logs");
    // At a constant rate, it would start 120 times before setup times out.
    assert!((20..40).contains(&text.matches("setup  broken").count()), "{text}");
    assert_eq!(text.matches("`broken`").count(), 1, "{text}");
}
