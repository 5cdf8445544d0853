//! Searches that are killed, exceed their memory, or are distributed over several processes.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use super::golden::{pin, pin_case};
use super::splitbrain;

const SEARCH: &str = "explore raft --scenario deep --keep-obsolete --no-save";
const COVERED: &str = "344,530 states, 6,195,189 transitions, depth 23: every schedule";

fn start(arguments: &str) -> Child {
    let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    command.args(arguments.split_whitespace()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command.spawn().expect("it runs")
}

/// Waits until the files in `dir` total `bytes`, or the process has ended.
fn wait_for_bytes(process: &mut Child, dir: &Path, bytes: u64) {
    let size = || -> u64 {
        let files = std::fs::read_dir(dir).into_iter().flatten().flatten();
        files.filter_map(|file| Some(file.metadata().ok()?.len())).sum()
    };
    while size() < bytes && process.try_wait().expect("a child").is_none() {
        sleep(Duration::from_millis(1));
    }
}

#[test]
fn a_search_that_is_killed_ten_times_has_the_same_totals() {
    if !super::thorough() {
        return;
    }
    let dir = tempfile::tempdir().expect("a folder");
    let (path, search) = (dir.path().display(), format!("{SEARCH} --no-symmetry"));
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
    let (code, out, err) = splitbrain(&format!("{search} --resume {path}"));
    assert!(code == 0 && out.contains(COVERED), "{out}{err}");
    assert!(err.contains("resuming from a checkpoint with "), "{err}");
    let (code, _, stderr) = splitbrain(&format!("{search} --resume {path} --commands 2"));
    assert_eq!(code, 2, "{stderr}");
    pin(&stderr);
}

#[cfg(unix)]
#[test]
fn a_search_resumes_after_its_disk_was_full() {
    if !super::thorough() {
        return;
    }
    let dir = tempfile::tempdir().expect("a folder");
    let search = format!("{SEARCH} --checkpoint {} --checkpoint-every 1ms", dir.path().display());
    let limited = format!("trap '' XFSZ; ulimit -f 400; exec \"$0\" {search}");
    let output =
        Command::new("sh").args(["-c", &limited, env!("CARGO_BIN_EXE_splitbrain")]).output();
    let out = String::from_utf8(output.expect("it runs").stdout).expect("text");
    assert!(out.contains("inconclusive") && out.contains("cannot write to"), "{out}");
    let (code, out, err) = splitbrain(&search);
    assert!(code == 0 && out.contains(COVERED), "{out}{err}");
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

    use super::*;

    /// Writes a hosts file with free ports, and returns its flag and the first address.
    fn write_hosts(dir: &Path, hosts: &[&str]) -> (String, String) {
        let free: Vec<_> =
            hosts.iter().map(|host| TcpListener::bind((*host, 0)).expect("a port")).collect();
        let lines: Vec<_> =
            free.iter().map(|it| it.local_addr().expect("bound").to_string()).collect();
        let file = dir.join("hosts.txt");
        std::fs::write(&file, lines.join("\n")).expect("written");
        (format!("--hosts {}", file.display()), lines[0].clone())
    }

    fn start_all<const N: usize>(dir: &Path, search: &str) -> [Child; N] {
        let (hosts, _) = write_hosts(dir, &["127.0.0.1"; N]);
        std::array::from_fn(|process| start(&format!("{search} {hosts} --process {process}")))
    }

    /// Returns the exit code and the report, or all output if there is no full report.
    fn wait(process: Child) -> (Option<i32>, String) {
        let output = process.wait_with_output().expect("it ends");
        let out = String::from_utf8_lossy(&output.stdout);
        let out = if out.contains("  invariants") {
            out.into_owned()
        } else {
            format!("{out}{}", String::from_utf8_lossy(&output.stderr))
        };
        (output.status.code(), out)
    }

    #[test]
    fn two_processes_report_the_same_as_one() {
        let dir = tempfile::tempdir().expect("a folder");
        let mut searches = vec![SEARCH.to_string(), format!("{SEARCH} --no-symmetry")];
        for model in splitbrain_models::catalog().models() {
            let search = format!("explore {} --no-save", model.name());
            searches.extend([format!("{search} --bug {}", model.bugs()[0].name), search]);
        }
        for search in searches {
            let [leader, other] = start_all(dir.path(), &search).map(wait);
            assert_eq!(leader, wait(start(&search)), "{search}");
            assert_eq!(other.0, leader.0, "{search}: {}", other.1);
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
            assert!(Command::new("sh").args(["-c", &kill]).status().expect("it runs").success());
            let results = [leader, other].map(wait);
            lost.kill().and_then(|()| lost.wait()).expect("it ends");
            assert!(results.iter().all(|(code, _)| *code == Some(3)), "{results:?}");
            assert!(
                results.iter().any(|(_, out)| out.contains("process 2 (127.0.0.1:")),
                "{results:?}"
            );
            let [(code, out), _] = start_all(dir.path(), &search).map(wait);
            assert!(code == Some(0) && out.contains(COVERED), "{out}");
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
        let received =
            socket.write_all(handshake.as_flattened()).and_then(|()| socket.read(&mut [0]));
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
    let contents = || {
        let files = std::fs::read_dir(dir.path()).expect("a folder").flatten();
        let mut files: Vec<_> =
            files.map(|it| (it.path(), std::fs::read(it.path()).ok())).collect();
        files.sort();
        files
    };
    let before = contents();
    // The shell makes the copy: a file that this process has open for writing cannot be executed.
    let other = format!(r#"cp "$0" other && echo >> other && exec ./other {search}"#);
    let mut command = Command::new("sh");
    command.args(["-c", &other, env!("CARGO_BIN_EXE_splitbrain")]).current_dir(programs.path());
    let output = command.output().expect("it runs");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.code() == Some(2) && stderr.contains("it has `build of the program"),
        "{stderr}"
    );
    assert!(contents() == before);
    let (second_code, _, err) = splitbrain(&search);
    assert!(second_code == code && err.contains("resuming from a checkpoint"), "{err}");
}

#[cfg(target_os = "linux")]
#[test]
fn a_search_ends_with_a_verdict_and_advice_under_a_resource_limit() {
    if !super::thorough() {
        return;
    }
    for limit in ["-v 150000", "-d 40000"] {
        let limited =
            format!(r#"ulimit {limit}; exec "$0" explore raft --elections 4 --crashes 2"#);
        let output =
            Command::new("sh").args(["-c", &limited, env!("CARGO_BIN_EXE_splitbrain")]).output();
        let output = output.expect("it runs");
        let out = String::from_utf8_lossy(&output.stdout);
        let out = out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(output.status.code(), Some(3), "{limit}: {out}");
        assert!(out.contains("give it more memory (--memory)") && !out.contains("::"), "{out}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_resumed_search_stops_before_its_tables_outgrow_the_memory_limit() {
    if !super::thorough() {
        return;
    }
    let dir = tempfile::tempdir().expect("a folder");
    let search = format!("{SEARCH} --no-symmetry --checkpoint {}", dir.path().display());
    assert_eq!(splitbrain(&search).0, 0);
    // The whole checkpoint needs more than this limit, and the process would abort.
    let limited = format!(r#"ulimit -d 35000; exec "$0" {search} --no-spill --memory 8M"#);
    let output =
        Command::new("sh").args(["-c", &limited, env!("CARGO_BIN_EXE_splitbrain")]).output();
    let output = output.expect("it runs");
    let out = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.code() == Some(3) && out.contains("out of memory"), "{out}");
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
