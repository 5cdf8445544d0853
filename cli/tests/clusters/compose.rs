//! Spellings of Docker Compose mean the same, or else get an error or a warning.

use std::fs;

use test_support::deadline::TimedCommand;
use test_support::golden::pin;

use super::applications::CHECK;
use super::{Project, exit};

/// Returns a project without faults, in which `keys` follow those of the server.
fn project(keys: &str) -> Project {
    Project::new(&[("[[clients]]", &format!("{keys}\n[[clients]]")), (r#""kill""#, "")])
}

const REPLICA: &str = "[[nodes]]\nnames = ['the_replica']\ncommand = './register serve {name}'";

#[test]
fn an_escaped_dollar_is_refused_everywhere() {
    for key in [
        "prepare",
        "healthcheck",
        "env.A",
        "[setup]\ncommand",
        "[final]\ncommand",
        "[[nodes]]\nnames = ['a']\ncommand",
    ] {
        for variable in ["$$result", "$${result}", "$$?"] {
            project(&format!("{key} = \"sh -c 'test {variable} != 1'\"")).run(exit::ERROR);
        }
    }
    project("prepare = ['sh', '-c', 'echo $$ > $$.pid']").run(exit::HOLDS);
}

#[test]
fn a_spelling_that_means_something_else_gets_a_warning() {
    let dependent = format!("healthcheck = 'true'\n{REPLICA}\ndepends_on");
    for (keys, warns) in [
        ("healthcheck = 'ls *.pid'", true),
        ("healthcheck = 'false; true'", true),
        ("healthcheck = ['CMD-SHELL', 'ls *.pid; true']", false),
        (r#"healthcheck = "echo '*' http://n1/?a""#, false),
        ("env.MODE = '${MODE:-test}'", true),
        ("env.MODE = '{name}'", false),
        (&format!("{dependent} = ['n1']"), true),
        (&format!("{dependent}.n1.condition = 'service_healthy'"), false),
    ] {
        let output =
            project(keys).command("run cluster.toml --print-plan").output_in_time().unwrap();
        assert!(output.status.success() && output.stderr.is_empty() != warns, "{keys}: {output:?}");
    }
}

#[test]
fn a_node_can_start_before_its_dependency_is_healthy() {
    for (condition, code) in [("started", exit::HOLDS), ("healthy", exit::INCONCLUSIVE)] {
        let dependency = format!("depends_on.n1.condition = 'service_{condition}'");
        let probe = "healthcheck = './register call the_replica 0'";
        project(&format!("{probe}\n{REPLICA}\n{dependency}")).run(code);
    }
}

#[test]
fn a_slow_healthcheck_can_get_more_time() {
    let project = project("healthcheck = { test = 'sleep 12', timeout = '30s' }");
    project.edit("cluster.toml", r#""2s""#, "'20s'");
    project.run(exit::HOLDS);
    project.edit("cluster.toml", "30s", "11s");
    project.run(exit::INCONCLUSIVE);
}

#[test]
fn a_healthcheck_that_fails_keeps_its_assertions() {
    let job = "[[nodes]]\nnames = ['job']\ncommand = 'true'\nmay_exit = true";
    let in_setup = "[ $(date +%S) = 00 ]";
    let after_faults = "[ -s /value ] && mkdir /once";
    for (host, when) in [("", after_faults), ("", in_setup), (job, in_setup)] {
        for (condition, code) in [(false, exit::VIOLATED), (true, exit::HOLDS)] {
            let project = project(&format!("{host}\nhealthcheck = 'sh probe'"));
            let script = format!("{CHECK}\nif {when}; then check always a {condition}; exit 1; fi");
            fs::write(project.path("probe"), script).unwrap();
            project.expect(code, "run cluster.toml --runs 1 --sampler timed --no-shrink");
        }
    }
}

#[test]
fn a_host_that_fails_before_its_job_has_finished_is_advised_to_wait() {
    let job =
        "depends_on = ['job']\n[[nodes]]\nnames = ['job']\ncommand = 'sleep 9'\nmay_exit = true";
    pin(&project(&format!("prepare = 'false'\n{job}")).run(exit::INCONCLUSIVE)["why"]);
    let late = "[[nodes]]\nnames = ['late']\ncommand = ['sh', '-c', 'sleep 1.5; exit 1']";
    pin(&project(&format!("{late}\n{job}")).run(exit::VIOLATED)["reason"]);
    // The job finishes during setup, or after it.
    for (seconds, setup) in [("0.1", "[setup]\ncommand = 'sleep 0.5'"), ("0.5", "")] {
        let keys = format!("{late}\n{}\n{setup}", job.replace('9', seconds));
        assert_eq!(project(&keys).run(exit::VIOLATED)["reason"], "late exited with code 1");
    }
}
