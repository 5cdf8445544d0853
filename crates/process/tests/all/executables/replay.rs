//! A saved counterexample replays from another folder, names a changed file, and runs nothing else.

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::Replay;
use splitbrain::invariants::interrupt::Interrupt;
use splitbrain::{Faults, Goal, Nothing, data};
use splitbrain_process::executable::{Command, Difference};
use splitbrain_process::{Executable, Host, Process, Program};
use tempfile::tempdir;
use test_support::golden::pin;

use super::on_linux;

#[data(Saved)]
struct Plain(Executable);

impl Program for Plain {
    type Input = Nothing;
    type Event = Nothing;

    fn run(self, host: Host<Self>) {
        host.exec(&self.0)
    }
}

#[test]
fn a_replay_checks_the_command_and_its_files() {
    let root = tempdir().unwrap();
    let library = |code| format!("echo 'int code = {code};' | cc -shared -xc - -o libcode.so");
    let program = "echo 'extern int code; int main() { return code; }' |
        cc -xc - -L. -lcode '-Wl,-rpath,$ORIGIN' -o failing";
    on_linux(root.path(), &format!("mkdir first; cd first; {}; {program}", library(3)));
    let scenario = |folder| {
        let command = Command::new("./failing").folder(root.path().join(folder));
        Process::scenario("replay", Plain(command.resolve().unwrap()), &["a"])
    };
    let checked = scenario("first").explore();
    let saved = serde_json::to_string(checked.assert_violates("no-panic")).unwrap();
    let parse = |text: &str| serde_json::from_str::<Counterexample<Process<Plain>>>(text).unwrap();
    let replay = |text: &str| {
        let file = parse(text);
        Interrupt::when(|| None).run(|| file.replay(&file.restore(scenario("second"))))
    };
    let changes = |text: &str| scenario("second").protocol.changes_since(&parse(text).protocol);

    on_linux(root.path(), "cp -r first second; mv first moved");
    assert!(matches!(replay(&saved), Ok(Replay::Breaks { .. })));
    assert_eq!(changes(&saved), []);
    pin(&replay(&saved.replace("./failing", "/bin/false")).unwrap_err());
    let outside = "/app/../moved/libcode.so";
    let edited = saved.replace("/app/libcode.so", outside);
    assert_eq!(changes(&edited), [Difference::Missing(outside.into())]);

    on_linux(&root.path().join("second"), &library(0));
    assert_eq!(changes(&saved), [Difference::Changed("/app/libcode.so".into())]);
    pin(&replay(&saved).unwrap_err());
    assert!(matches!(parse(&saved).replay(&scenario("second")), Replay::RanToEnd));
}

#[test]
fn a_synced_write_to_a_real_path_survives_a_power_failure() {
    let folder = tempdir().unwrap();
    on_linux(folder.path(), "echo old >state");
    for sync in ["sync state", ":"] {
        let script = format!(
            ": >>/done; test -s /done && exec grep new state; echo new >>state; {sync}; echo >/done"
        );
        let command = super::shell(&script).folder(folder.path());
        let checked = Process::scenario("durable", Plain(command.resolve().unwrap()), &["a"])
            .goal(Goal::event("read", "The data is read after a restart.", |_| true))
            .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
            .explore();
        if sync == ":" {
            checked.assert_violates("no-panic");
        } else {
            checked.assert_holds();
        }
    }
}
