//! The files of an executable behave as on Linux, whether they are real or simulated.

use splitbrain::{NodeId, Nothing, RawNode, data};
use splitbrain_process::{Executable, Host, Output, Process, Program};
use tempfile::tempdir;

use super::{on_linux, python, run, shell, stdout};

#[test]
fn modes_times_pipes_and_limits_behave_as_on_linux() {
    let folder = tempdir().unwrap();
    let setup = r#"cc "$NODES/files.c"; echo old | tee seeded written private
        chmod 666 seeded written; chmod 600 private; chmod 777 ."#;
    on_linux(folder.path(), setup);
    // As a child, it does not have the node's first pid.
    let simulated = stdout(shell("./a.out && :").folder(folder.path()));
    let real = on_linux(folder.path(), "./a.out");
    simulated.iter().zip(&real).for_each(|(simulated, real)| assert_eq!(simulated, real));
    assert_eq!(simulated.len(), real.len());
}

#[test]
fn a_directory_counts_its_links_as_on_ext4() {
    assert_eq!(stdout(shell("mkdir -p /a/b; : >/a/c; stat -c %h /a /a/b")), ["3", "2"]);
}

#[test]
fn the_mode_of_a_real_program_decides_whether_it_runs() {
    let folder = tempdir().unwrap();
    on_linux(folder.path(), "cat /bin/echo >echo");
    let script = "./echo 1; chmod +x echo; ./echo 2; chmod -x echo; ./echo 3; :";
    assert_eq!(stdout(shell(script).folder(folder.path())), ["2"]);
}

#[test]
fn a_write_that_an_older_mapping_would_miss_is_inconclusive() {
    let folder = tempdir().unwrap();
    on_linux(folder.path(), "echo old >file");
    let script =
        "import mmap, os; view = mmap.mmap(os.open('file', 0), 0, prot=1); open('file', 'a')";
    let reason = run(python(script).folder(folder.path()), &[]).unwrap_err();
    assert!(reason.contains("file after a shared `mmap`"), "{reason}");
}

#[data(Saved)]
struct WithCpuInfo(Executable);

impl Program for WithCpuInfo {
    type Input = Nothing;
    type Event = Nothing;

    fn files(&self, _: &str) -> Vec<(String, Vec<u8>)> {
        vec![("/proc/cpuinfo".into(), "processor: 0\n".into())]
    }

    fn run(self, host: Host<Self>) {
        std::thread::sleep(std::time::Duration::from_millis(1));
        host.exec(&self.0)
    }
}

#[test]
fn an_input_file_can_lie_in_proc() {
    let program = WithCpuInfo(shell("cat /proc/cpuinfo").resolve().unwrap());
    let mut node = RawNode::new(Process::new(program, &["a"]), NodeId(0), 1);
    assert_eq!(
        node.on_timeout(splitbrain_process::Timer::Wake).events,
        [Output::Log("processor: 0".into())]
    );
}
