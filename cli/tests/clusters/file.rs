//! What a cluster file can say, and its errors.

use test_support::deadline::TimedCommand;
use test_support::golden::pin_case;

use super::{Project, exit};

#[test]
fn a_node_gets_its_files_and_environment() {
    let settings = r#"command = "sh start.sh"
        env.WHO = "{name}-{number}-{env.CARGO_PKG_NAME}"
        files."start.sh" = 'name=${WHO}; test "${name}" = n1-1-splitbrain-cli && exec ./register serve {address.n1}'"#;
    let project = Project::new(&[(r#"command = "./register serve {address}""#, settings)]);
    project.run(exit::HOLDS);
    project.edit("cluster.toml", "{number}", "2");
    project.run(exit::VIOLATED);
}

#[test]
fn an_invalid_file_is_an_error() {
    for edit in [
        ("[faults]", "[fault]"),
        ("command", "cmd"),
        ("kinds", "kind"),
        ("linearizable", "linearisable"),
        ("kill", "crush"),
        (r#""1s""#, "1"),
        ("1s", "0s"),
        (r#""register""#, "'map'"),
        ("[checks]", "[checks]\nisolation = 'serializable'"),
        ("[checks]", "[checks]\nforbidden_logs = ['(']"),
        ("[faults]", "[faults]\nclock_drift_ppm = 500001"),
        ("[[clients]]", "[[nodes]]"),
        ("[[clients]]", "[[clients]]\nmay_crash = true"),
        ("[[nodes]]", "[[nodes]]\nmay_crash = false"),
        ("[[nodes]]", "[[nodes]]\nfiles.'../a' = ''"),
        ("[[nodes]]", "[[nodes]]\nfiles = { a = '', 'a/b' = '' }"),
        ("c1", "n1"),
        ("c1", "Client_1"),
        ("./register request n1", ""),
        ("./register", "no-such-program"),
        ("request n1", "request 'n1"),
        ("request n1", "request n1 > log"),
        ("{address}", "{address.n2}"),
        ("{address}", "{env.NO_SUCH_VARIABLE}"),
    ] {
        let report = Project::new(&[edit]).run(exit::ERROR);
        pin_case(&format!("{edit:?}"), report["error"].as_str().unwrap());
    }
}

#[test]
fn a_duration_in_months_gets_a_warning() {
    let project = Project::new(&[]);
    for (duration, flags, warnings) in [("1m", "--memory 900M", 0), ("1M", "--time 1M", 2)] {
        std::fs::write(project.path("plan.toml"), format!("duration = '{duration}'")).unwrap();
        let line = format!("run cluster.toml --plan plan.toml --print-plan {flags}");
        let stderr =
            String::from_utf8(project.command(&line).output_in_time().unwrap().stderr).unwrap();
        assert_eq!(stderr.matches("means months").count(), warnings, "{stderr}");
    }
}
