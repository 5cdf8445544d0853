//! A pass needs evidence: each case lacks some, and most have a twin that holds.

use serde_json::{Value, json};
use test_support::golden::pin;

use super::{Project, exit};

const NO_FAULTS: (&str, &str) = (r#""kill""#, "");

/// Returns a project with a second client, whose table ends with `rest`.
fn with_client(server: &str, rest: &str, edits: &[(&str, &str)]) -> Project {
    let client = format!(
        "[[clients]]\nnames = ['c2']\ncommand = './register request {server}'\n{rest}\n[faults]"
    );
    Project::new(&[&[("[faults]", &*client)], edits].concat())
}

/// Returns a project whose second client asks a server that refuses every request.
fn with_follower(rest: &str) -> Project {
    let node = "[[nodes]]\nnames = ['follower']\ncommand = './register serve follower'";
    with_client("follower", &format!("{node}\nenv.FOLLOWER = '1'\n{rest}"), &[])
}

#[track_caller]
fn stalls(project: &Project) {
    let report = project.run(exit::VIOLATED);
    assert_eq!(report["invariant"], "progress");
    pin(&report["reason"]);
}

#[track_caller]
fn missing(project: &Project) -> Value {
    project.run(exit::VACUOUS)["missing"].clone()
}

#[test]
fn a_fault_must_come_between_an_update_and_a_read() {
    let slow = ("env.SERVER_BUG", "env.SLOW_START = '1'\nenv.FORGET");
    let project = Project::new(&[slow]);
    assert_eq!(missing(&project), json!(["read-after-fault", "read-after-crash"]));
    Project::new(&[]).expect(exit::HOLDS, "run cluster.toml --runs 2 --preset calm");
    assert_eq!(missing(&Project::new(&[slow, ("kill", "pause")])), json!(["read-after-fault"]));
    // After each restart, it first applies the writes that have timed out, which hide the loss.
    let run = format!(
        "run cluster.toml --runs {}",
        if test_support::effort::thorough() { 30 } else { 4 }
    );
    Project::new(&[slow, (r#""1s""#, "'5s'")]).expect(exit::VACUOUS, &run);
}

#[test]
fn a_pass_without_a_history_check_says_so() {
    let unchecked = ("linearizable = \"register\"\ninitial = \"0\"", "");
    pin(&Project::new(&[unchecked, ("SERVER_BUG", "FORGET")]).run(exit::HOLDS)["untested"]);
}

#[test]
fn a_mistake_in_the_workload_is_vacuous() {
    for (bug, goal) in
        [("BUFFER", "c1-heard"), ("WRONG_PORT", "server-reached"), ("FINITE", "client-remains")]
    {
        assert_eq!(missing(&Project::new(&[("CLIENT_BUG", bug)])), json!([goal]));
    }
}

#[test]
fn every_client_must_be_heard() {
    let buffering = "env.BUFFER = '1'\nenv.ONLY_READ = '1'";
    assert_eq!(missing(&with_client("n1", buffering, &[])), json!(["c2-heard"]));
    with_client("n1", &format!("{buffering}\nmay_be_silent = true"), &[]).run(exit::HOLDS);
}

#[test]
fn no_client_may_hang() {
    let ignored = [NO_FAULTS, ("SERVER_BUG", "IGNORE_THIRD")];
    with_client("n1", "env.NO_TIMEOUT = '1'", &[NO_FAULTS]).run(exit::HOLDS);
    stalls(&with_client("n1", "env.NO_TIMEOUT = '1'", &ignored));
    stalls(&with_client("n1", "", &ignored));
    stalls(&with_client("n1", "env.FALL_SILENT = '1'", &[NO_FAULTS]));
}

#[test]
fn a_reader_and_a_writer_show_progress_together() {
    with_client("n1", "env.ONLY_READ = '1'", &[("CLIENT_BUG", "ONLY_WRITE")]).run(exit::HOLDS);
}

#[test]
fn a_permanent_follower_holds_and_a_cluster_without_a_leader_does_not() {
    with_follower("").run(exit::HOLDS);
    stalls(&Project::new(&[("SERVER_BUG", "FOLLOWER")]));
}

#[test]
fn a_host_that_must_serve_may_not_only_refuse() {
    let project = with_follower("");
    project.edit("cluster.toml", "['c2']", "['c2']\nmust_serve = true");
    stalls(&project);
    project.edit("cluster.toml", "request follower", "request n1");
    project.edit("cluster.toml", r#""kill""#, "");
    project.run(exit::HOLDS);
    project.edit("cluster.toml", "[checks]", "[checks]\nprogress = 'exit'");
    project.run(exit::ERROR);
    pin(&with_follower("must_serve = true").run(exit::INCONCLUSIVE)["why"]);
    with_follower("must_serve = true\nmay_be_silent = true").run(exit::ERROR);
}

#[test]
fn each_server_that_is_asked_must_answer() {
    stalls(&with_follower("env.NO_REJOIN = '1'"));
    with_follower("env.NO_REJOIN = '1'\nmay_be_silent = true").run(exit::HOLDS);
}

#[test]
fn disk_errors_spare_clients_and_a_server_may_stop_after_one() {
    let edits = [(r#"["kill"]"#, "[]\ndisk_errors = 1"), ("CLIENT_BUG", "USE_DISK")];
    let project = Project::new(&edits);
    pin(&project.run(exit::VIOLATED)["reason"]);
    project.edit("cluster.toml", "[[nodes]]", "[[nodes]]\nmay_exit = true");
    project.expect(exit::HOLDS, "run cluster.toml --runs 100");
    // The next process has had no disk error.
    project.edit("cluster.toml", "SERVER_BUG", "EXIT");
    project.run(exit::VIOLATED);
}
