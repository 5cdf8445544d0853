//! Searches that are killed, exceed their memory, or are distributed over several processes.

use std::path::Path;
use std::process::Child;

use test_support::deadline::wait_until;
#[cfg(target_os = "linux")]
use test_support::files::contents;
use test_support::golden::{pin, pin_case};

#[cfg(unix)]
use super::run_script;
use super::{CommandOutput, binary, pin_resumed, splitbrain};

const SEARCH: &str = "explore raft --scenario deep --keep-obsolete --no-save";

/// Asserts that a report is a pass with the states, transitions and depth of all of `SEARCH`.
#[track_caller]
fn assert_complete(output: &CommandOutput) {
    let has_totals = ["344,530", "6,195,189", " 23"].iter().all(|total| output.1.contains(total));
    assert!(output.0 == 0 && has_totals, "{output:?}");
}

fn start(arguments: &str) -> Child {
    binary(arguments).spawn().expect("it runs")
}

/// Waits until the files in `dir` total `bytes`, or the process has ended.
fn wait_for_bytes(process: &mut Child, dir: &Path, bytes: u64) {
    let size = || -> u64 {
        let files = std::fs::read_dir(dir).into_iter().flatten().flatten();
        files.filter_map(|file| Some(file.metadata().ok()?.len())).sum()
    };
    wait_until("the files have grown", || {
        size() >= bytes || process.try_wait().expect("a child").is_some()
    });
}

#[test]
#[ignore = "slow"]
fn a_search_that_is_killed_ten_times_has_the_same_totals() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().display();
    let search = format!("{SEARCH} --no-symmetry");
    let (code, _, stderr) = splitbrain(&format!("{search} --resume {path}"));
    assert_eq!(code, 2, "{stderr}");
    pin(&stderr);
    for kill in 1..=10 {
        let flags =
            format!("--checkpoint {path} --checkpoint-every 1ms --threads {}", 1 + kill % 2);
        let mut process = start(&format!("{search} {flags}"));
        wait_for_bytes(&mut process, dir.path(), kill * 400_000);
        process.kill().and_then(|()| process.wait()).expect("it ends");
    }
    let resumed = splitbrain(&format!("{search} --resume {path}"));
    assert_complete(&resumed);
    pin_resumed(&resumed.2);
    let (code, _, stderr) = splitbrain(&format!("{search} --resume {path} --commands 2"));
    assert_eq!(code, 2, "{stderr}");
    pin(&stderr);
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn a_search_resumes_after_its_disk_was_full() {
    let dir = tempfile::tempdir().expect("a folder");
    let search = format!("{SEARCH} --checkpoint {} --checkpoint-every 1ms", dir.path().display());
    let limited = format!("trap '' XFSZ; ulimit -f 400; exec \"$0\" {search}");
    let (code, out, _) = run_script(dir.path(), &limited);
    assert!(code == 2 && out.contains(&dir.path().display().to_string()), "{out}");
    assert_complete(&splitbrain(&search));
}

#[test]
fn a_parameter_keeps_its_name_beside_a_flag() {
    let dir = tempfile::tempdir().expect("a folder");
    let flags = format!("--checkpoint 2 --explore-checkpoint {}", dir.path().display());
    let (_, out, err) = splitbrain(&format!("explore write_ahead_log --depth 3 {flags}"));
    let settings = std::fs::read_to_string(dir.path().join("search.txt")).unwrap_or_default();
    assert!(settings.contains("--checkpoint: 2"), "{out}{err}");
}

#[cfg(not(feature = "hosts"))]
#[test]
fn a_build_without_hosts_says_how_to_get_them() {
    let (code, _, stderr) = splitbrain("explore raft --hosts hosts.txt --process 0");
    assert!(code == 2 && stderr.contains("--features hosts"), "{stderr}");
}

#[cfg(feature = "hosts")]
mod hosts {
    use std::io::{Read, Write};
    use std::net::{TcpListener, TcpStream};
    use std::thread::sleep;
    use std::time::Duration;

    use test_support::deadline::{DEADLINE, TimedChild, exit_if_blocked};

    use super::*;

    /// Writes a hosts file with free ports, and returns its flag and the first address.
    fn write_hosts(dir: &Path, hosts: &[&str]) -> (String, String) {
        let free: Vec<_> =
            hosts.iter().map(|host| TcpListener::bind((*host, 0)).expect("a port")).collect();
        let lines: Vec<_> =
            free.iter().map(|listener| listener.local_addr().expect("bound").to_string()).collect();
        let file = dir.join("hosts.txt");
        std::fs::write(&file, lines.join("\n")).expect("written");
        (format!("--hosts {}", file.display()), lines[0].clone())
    }

    fn start_all<const N: usize>(dir: &Path, search: &str) -> [Child; N] {
        let (hosts, _) = write_hosts(dir, &["127.0.0.1"; N]);
        std::array::from_fn(|process| start(&format!("{search} {hosts} --process {process}")))
    }

    fn wait(process: Child) -> CommandOutput {
        crate::decode(process.output_in_time())
    }

    #[test]
    fn two_processes_report_the_same_as_one() {
        let dir = tempfile::tempdir().expect("a folder");
        let mut searches = vec![SEARCH.to_string(), format!("{SEARCH} --no-symmetry")];
        for model in splitbrain_cli::inside::catalog().models() {
            let search = format!("explore {} --no-save", model.name());
            searches.extend([format!("{search} --bug {}", model.bugs()[0].name), search]);
        }
        for search in searches {
            let [leader, other] = start_all(dir.path(), &search).map(wait);
            let alone = splitbrain(&search);
            assert_eq!((leader.0, leader.1), (alone.0, alone.1), "{search}: {}", leader.2);
            assert_eq!(other.0, leader.0, "{search}: {other:?}");
        }
    }

    #[cfg(unix)]
    #[test]
    fn a_lost_process_stops_the_others_and_fewer_can_resume() {
        for signal in ["KILL", "STOP"] {
            let dir = tempfile::tempdir().expect("a folder");
            let path = dir.path().display();
            let search =
                format!("{SEARCH} --no-symmetry --checkpoint {path} --checkpoint-every 1ms");
            let [mut leader, other, mut lost] = start_all(dir.path(), &search);
            wait_for_bytes(&mut leader, dir.path(), 50_000);
            let kill = format!("kill -{signal} {}", lost.id());
            assert_eq!(run_script(dir.path(), &kill).0, 0);
            let results = [leader, other].map(wait);
            lost.kill().and_then(|()| lost.wait()).expect("it ends");
            assert!(results.iter().all(|(code, ..)| *code == 3), "{results:?}");
            let hosts = std::fs::read_to_string(dir.path().join("hosts.txt")).expect("text");
            let lost_address = hosts.lines().last().expect("three hosts");
            assert!(format!("{results:?}").contains(lost_address), "{results:?}");
            let [resumed, _] = start_all(dir.path(), &search).map(wait);
            assert_complete(&resumed);
        }
    }

    /// There, a call to 127.0.0.2 comes from 127.0.0.1.
    #[cfg(target_os = "linux")]
    #[test]
    fn a_host_that_is_not_listed_gets_no_answer() {
        let dir = tempfile::tempdir().expect("a folder");
        let (hosts, address) = write_hosts(dir.path(), &["127.0.0.2"; 2]);
        let mut leader = start(&format!("{SEARCH} {hosts} --process 0"));
        let connect =
            |_| TcpStream::connect(&address).inspect_err(|_| sleep(Duration::from_millis(50))).ok();
        let mut socket = (0..600).find_map(connect).expect("it listens");
        let handshake = [*b"splitbr1", 1_u64.to_le_bytes(), 2_u64.to_le_bytes()];
        let sent = socket.write_all(handshake.as_flattened());
        let received = sent.and_then(|()| exit_if_blocked(DEADLINE, || socket.read(&mut [0])));
        let is_running = leader.try_wait().expect("a child").is_none();
        leader.kill().and_then(|()| leader.wait()).expect("it ends");
        assert_eq!((received.unwrap_or(0), is_running), (0, true));
    }
}

#[cfg(target_os = "linux")]
#[test]
fn another_build_refuses_a_checkpoint_and_leaves_it_intact() {
    let [dir, programs] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let search = format!("explore raft --depth 4 --checkpoint {}", dir.path().display());
    let (code, ..) = splitbrain(&search);
    let before = contents(dir.path());
    // The shell makes the copy: a file that this process has open for writing cannot be executed.
    let other = format!(r#"cp "$0" other && echo >> other && exec ./other {search}"#);
    let (other_code, _, err) = run_script(programs.path(), &other);
    // The error quotes this key of `search.txt`.
    assert!(other_code == 2 && err.contains("build of the program"), "{err}");
    assert!(contents(dir.path()) == before);
    let (second_code, _, err) = splitbrain(&search);
    assert_eq!(second_code, code, "{err}");
    pin_resumed(&err);
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn a_search_ends_with_a_verdict_and_advice_under_a_resource_limit() {
    for limit in ["-v 150000", "-d 40000"] {
        let limited =
            format!(r#"ulimit {limit}; exec "$0" explore raft --elections 4 --crashes 2"#);
        let (code, out, _) = run_script(Path::new("."), &limited);
        assert!(code == 3 && out.contains("(--memory)") && !out.contains("::"), "{limit}: {out}");
    }
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn a_resumed_search_stops_before_its_tables_outgrow_the_memory_limit() {
    let dir = tempfile::tempdir().expect("a folder");
    let search = format!("{SEARCH} --no-symmetry --checkpoint {}", dir.path().display());
    assert_eq!(splitbrain(&search).0, 0);
    // The whole checkpoint needs more than this limit, and the process would abort.
    let limited = format!(r#"ulimit -d 35000; exec "$0" {search} --no-spill --memory 8M"#);
    let (code, out, _) = run_script(dir.path(), &limited);
    assert!(code == 3 && out.contains("--memory"), "{out}");
}

#[test]
fn a_resumed_search_says_what_it_assumes() {
    let dir = tempfile::tempdir().expect("a folder");
    let search = "explore toy --checkpoint DIR/saved --checkpoint-every 1ms --no-progress";
    let [fresh, resumed] = [(); 2].map(|()| super::toy_in(dir.path(), search).2);
    assert_ne!(fresh, resumed);
    pin_case("fresh", &fresh);
    pin_case("resumed", &resumed);
}
