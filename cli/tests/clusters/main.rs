//! `splitbrain run`, as a process of its own, with nodes in C.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

mod applications;
mod checks;
mod compose;
mod evidence;
mod failover;
mod failures;
mod file;
mod histories;
mod kernel;
mod layout;
mod locks;
mod sampler;
mod saved;
mod setup;
mod shrinking;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use serde_json::Value;
use splitbrain_cli::inside::exit;
use tempfile::TempDir;
use test_support::deadline::TimedCommand;

const CLUSTER: &str = r#"
[[nodes]]
names = ["n1"]
command = "./register serve {address}"
env.SERVER_BUG = "1"

[[clients]]
names = ["c1"]
command = "./register request n1"
env.CLIENT_BUG = "1"

[faults]
kinds = ["kill"]
duration = "1s"

[checks]
linearizable = "register"
initial = "0"
settle = "200ms"
recovery = "2s"
"#;

const FEW_RUNS: &str = "run cluster.toml --runs 4 --threads 1 --no-shrink";

static REGISTER: LazyLock<PathBuf> = LazyLock::new(|| {
    let binary =
        Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("register-{}", std::process::id()));
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clusters/register.c");
    assert!(
        Command::new("cc").args([source, "-o"]).arg(&binary).status_in_time().unwrap().success()
    );
    binary
});

/// A folder with `cluster.toml` and its program.
struct Project(TempDir);

impl Project {
    /// Creates a project whose file is [`CLUSTER`] after the replacements `edits`.
    fn new(edits: &[(&str, &str)]) -> Project {
        let project = Project(TempDir::new().unwrap());
        fs::copy(&*REGISTER, project.path("register")).unwrap();
        fs::write(project.path("cluster.toml"), CLUSTER).unwrap();
        edits.iter().for_each(|(old, new)| project.edit("cluster.toml", old, new));
        project
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn edit(&self, name: &str, old: &str, new: &str) {
        let text = fs::read_to_string(self.path(name)).unwrap();
        assert!(text.contains(old), "{name} has no {old}");
        fs::write(self.path(name), text.replace(old, new)).unwrap();
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
        command.args(line.split(' ')).current_dir(&self.0);
        command
    }

    /// Runs a command in the folder, checks its exit code, and returns its JSON report.
    #[track_caller]
    fn expect(&self, code: u8, line: &str) -> Value {
        let output = self.command(line).arg("--json").output_in_time().unwrap();
        let report: Value =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
        let summary = report.get("why").or(report.get("reason")).unwrap_or(&report);
        assert_eq!(output.status.code(), Some(code.into()), "{line}: {summary}");
        report
    }

    /// Simulates the cluster, checks the exit code, and returns the report.
    #[track_caller]
    fn run(&self, code: u8) -> Value {
        let runs = if code == exit::VIOLATED { 100 } else { 2 };
        self.expect(code, &format!("run cluster.toml --runs {runs} --threads 1 --no-shrink"))
    }
}
