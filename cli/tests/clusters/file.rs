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
fn a_child_program_that_is_only_in_the_users_path_gets_advice() {
    const LINE: &str = r#"env.PATH = "{env.PATH}""#;
    // Unlike `sh` and `env`, `find` is not known to run its arguments.
    let command = "find . -maxdepth 0 -exec own-client request n1 ';'";
    let project = Project::new(&[("./register request n1", command)]);
    let tools = tempfile::tempdir().unwrap();
    let run = || {
        let mut command = project.command("run cluster.toml --runs 1 --no-shrink --json");
        command.env("PATH", format!("{}:/usr/bin:/bin", tools.path().display()));
        let output = command.output_in_time().unwrap();
        serde_json::from_slice::<serde_json::Value>(&output.stdout).unwrap()
    };
    assert!(run()["warnings"].is_null());
    std::fs::copy(project.path("register"), tools.path().join("own-client")).unwrap();
    let report = run();
    assert!(report["warnings"][0].as_str().is_some_and(|it| it.contains(LINE)), "{report}");
    project.edit("cluster.toml", "[[clients]]", &format!("[[clients]]\n{LINE}"));
    assert_eq!(run()["exit_code"], exit::HOLDS);
}

#[test]
fn a_syntax_error_names_an_invisible_character() {
    for line in ["a\u{a0}= 1", "a =\u{a0}1", "\u{a0}a = 1", "a = '1'\u{a0}", "a =\u{a0}'1'"] {
        let project = Project::new(&[]);
        std::fs::write(project.path("bad.toml"), line).unwrap();
        for run in ["run bad.toml", "run cluster.toml --plan bad.toml"] {
            let report = project.expect(exit::ERROR, run).to_string();
            assert!(report.contains("U+00A0"), "{report}");
        }
    }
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
