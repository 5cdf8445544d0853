//! Behaviour that needs a real process: exit codes, closed pipes, signals and limits.

use std::io::{BufRead, BufReader, Read, Write};
#[cfg(unix)]
use std::process::Command;
use std::process::Stdio;
use std::time::Duration;

use test_support::deadline::{TimedChild, TimedCommand, TimedReader, wait_until};
use test_support::files::{read_text, with_slashes};
#[cfg(unix)]
use test_support::golden::pin_lines;
#[cfg(target_os = "linux")]
use test_support::golden::pin_masked;
use test_support::golden::{line_with, pin, pin_case};

use super::{binary, decode, parse_json, splitbrain, splitbrain_in, suggested};

/// Sends a signal to a process, and waits for it to exit.
#[cfg(unix)]
fn stop(child: std::process::Child, signal: &str) -> super::CommandOutput {
    let sent = Command::new("kill").args([signal, &child.id().to_string()]).status_in_time();
    assert!(sent.expect("kill runs").success());
    decode(child.output_in_time())
}

#[test]
fn exit_code_reflects_the_verdict() {
    for (arguments, code) in [
        ("list", 0),
        ("explore raft --elections 1 --depth 2", 4),
        ("explore raft --states 10", 3),
        ("explore nothing", 2),
        ("explore raft --bogus 1", 2),
    ] {
        assert_eq!(splitbrain(arguments).0, code, "{arguments}");
    }
}

#[test]
fn closed_stdout_is_not_an_error() {
    let mut child = binary("show raft --json").spawn().expect("it runs");
    drop(child.stdout.take());
    assert_eq!(child.wait_in_time().expect("it ends").code(), Some(0));
}

#[test]
#[ignore = "slow"]
fn no_check_starts_after_the_pipe_is_closed() {
    let mut child = binary("check lock --runs 20 --threads 1").spawn().expect("it runs");
    let mut first = [0; 1];
    let mut pipe = TimedReader::new(child.stdout.take().expect("a pipe"));
    pipe.read_exact(&mut first).expect("the first check is printed");
    drop(pipe);
    assert_eq!(
        child.wait_in_time().expect("it ends").code(),
        Some(3),
        "the others were not started"
    );
}

#[cfg(target_os = "linux")]
#[test]
fn a_failure_to_write_the_log_is_ignored() {
    let full = std::fs::File::create("/dev/full").expect("a full disk");
    let out = binary("explore lock --verbose").stderr(full).output_in_time().expect("it runs");
    assert_eq!(out.status.code(), Some(0), "{}", String::from_utf8_lossy(&out.stdout));
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn a_failure_to_write_progress_is_ignored() {
    let full = std::fs::File::create("/dev/full").expect("a full disk");
    // Progress lines are five seconds apart.
    let long = || binary("simulate lock --for 6s --threads 1");
    let onto_full = long().stderr(full).spawn().expect("it runs");
    let mut unread = long().spawn().expect("it runs");
    drop(unread.stderr.take());
    for child in [onto_full, unread] {
        let (code, text, _) = decode(child.output_in_time());
        assert_eq!(code, 0, "{text}");
        pin_masked(text.lines().next().expect("a headline"));
    }
}

#[test]
fn file_arguments_accept_stdin() {
    let repository = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let dir = tempfile::tempdir().expect("a folder");
    let plan = dir.path().join("plan.toml");
    std::fs::write(&plan, "stormy = \"20s\"\n").expect("a plan");
    let history = repository.join("cli/tests/histories/stale-read.edn");
    let transactions = repository.join("cli/tests/histories/read-only.edn");
    let counterexample = repository.join("counterexamples/raft-forgot-vote.json");
    let short = dir.path().join("short.json");
    for (arguments, file, expected) in [
        ("linearize -", &history, 1),
        ("check-isolation -", &transactions, 1),
        ("replay -", &counterexample, 1),
        ("replay - --json", &history, 2),
        ("replay - --without-bug", &counterexample, 0),
        ("explain -", &counterexample, 0),
        ("shrink - --out short.json", &counterexample, 0),
        ("shrink - --out -", &counterexample, 0),
        ("shrink -", &counterexample, 2),
        ("simulate raft --runs 3 --plan -", &plan, 0),
        ("simulate lock --runs 3 --plan -", &history, 2),
    ] {
        let input = std::fs::File::open(file).expect("a file");
        let mut command = binary(&format!("{arguments} --no-progress"));
        let (code, out, err) = decode(command.current_dir(&dir).stdin(input).output_in_time());
        assert_eq!(code, expected, "{arguments}: {out}{err}");
        pin_case(arguments, &(out + &err));
    }
    assert!(short.exists());
}

#[cfg(target_os = "linux")]
#[test]
fn a_path_that_is_not_utf8_is_printed_lossily() {
    use std::os::unix::ffi::OsStrExt as _;
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join(std::ffi::OsStr::from_bytes(b"b\xFFd.json"));
    let json = |arguments: &str| {
        let (code, text, _) = decode(binary(arguments).arg(&path).output_in_time());
        (code, parse_json(&text))
    };
    let name = path.display().to_string();
    let (code, replayed) = json("replay --json");
    assert_eq!((code, &replayed["replays"][0]["file"]), (2, &name.as_str().into()));
    // This goal is also the progress goal of simulation.
    for command in ["explain counterexamples/raft-forgot-vote.json", "reach lock acquired"] {
        let (code, json) = json(&format!("{command} --json --out"));
        assert_eq!((code, &json["written"]), (0, &name.as_str().into()), "{command}");
    }
}

#[test]
fn help_fits_on_a_screen_and_has_the_parameters_of_the_model_that_is_named() {
    let help = |arguments: &str| splitbrain(arguments).1;
    let generic = help("explore --help");
    assert!(generic.lines().count() <= 67, "{} lines", generic.lines().count());
    pin(line_with(&generic, "splitbrain explore raft --help"));
    let lists =
        |help: &str| ["--states", "--elections", "--acceptors"].map(|flag| help.contains(flag));
    assert_eq!(lists(&generic), [true, false, false]);
    assert_eq!(lists(&help("explore raft --help")), [true, true, false]);
    assert!(!help("simulate raft -h").contains("--acceptors"));
}

/// Two of three nodes are isolated for most of the run, so clients wait but nothing is violated.
#[test]
fn a_note_about_runs_has_a_command_that_repeats_one() {
    let dir = tempfile::tempdir().expect("a folder");
    let plan = dir.path().join("bridge.toml");
    let isolate = |node: &str| {
        format!("[[faults]]\nat = \"1s\"\nlasts = \"100s\"\nfault = {{ isolate = \"{node}\" }}\n")
    };
    std::fs::write(&plan, format!("stormy = \"101s\"\n{}{}", isolate("n0"), isolate("n1")))
        .expect("a plan");
    let args = "simulate raft --runs 4 --first-run 7 --no-progress --plan";
    let (_, text, _) = splitbrain_in(dir.path(), &format!("{args} DIR/bridge.toml"));
    let command = suggested(&text, "splitbrain", "simulate")[0];
    assert!(command.contains("--first-run 7 --runs 1"), "{command}");
    pin(&splitbrain_in(dir.path(), command).1);
}

#[test]
fn limits_end_with_what_was_covered() {
    let (code, out, _) = splitbrain("explore raft --elections 4 --states 1000 --json");
    assert!(code == 3 && parse_json(&out)["completed"].is_number(), "{out}");

    let limits = [
        ("--time 2s --threads 1", "--time 2s"),
        ("--memory 40M --no-spill", "--memory 40M"),
        ("--time 2s", "--time 2s"),
        // Spilling does not help, because the tables stay in memory.
        ("--memory 40M", "--memory"),
    ];
    for (flags, limit) in test_support::effort::first(2, limits) {
        let (code, out, _) =
            splitbrain(&format!("explore raft --elections 4 --crashes 2 --json {flags}"));
        let report = parse_json(&out);
        // On a busy machine, the search may be abandoned before it reports a completed depth.
        assert!(code == 3 && report["states"].as_u64() > Some(0), "{flags}: {out}");
        assert!(report["why"].to_string().contains(limit), "{flags}: {out}");
    }
}

#[cfg(unix)]
#[test]
fn a_time_limit_or_a_signal_ends_a_simulation_inside_its_first_run() {
    let dir = tempfile::tempdir().expect("a folder");
    let plan = dir.path().join("plan.toml");
    let campaign = dir.path().join("campaign.json");
    std::fs::write(&plan, "stormy = \"100000s\"\n").expect("a plan");
    let simulate = format!("simulate raft --json --plan {}", plan.display());
    let limited = format!("{simulate} --time 100ms --campaign {}", campaign.display());
    // The second resumes a campaign without runs.
    let mut outputs = vec![splitbrain(&limited), splitbrain(&limited)];
    let signalled = format!("{simulate} --campaign {}.2", campaign.display());
    let child = binary(&signalled).spawn().expect("it runs");
    wait_for_signal_handler(child.id());
    outputs.push(stop(child, "-TERM"));
    for (code, out, _) in outputs {
        assert!(code == 3 && parse_json(&out)["runs"] == 0, "{out}");
    }
}

#[test]
fn distinct_counterexamples_are_printed_and_saved() {
    let dir = tempfile::tempdir().expect("a folder");
    let command = "explore chain --bug early-tail --distinct 2 --save DIR";
    let (code, text, _) = splitbrain_in(dir.path(), command);
    assert_eq!(code, 1, "{text}");
    pin(line_with(&text, "linearizability (6"));
    for (name, minimality) in [("", "shortest"), ("-2", "as_found")] {
        let name = format!("chain-early-tail-linearizability{name}.json");
        let file = read_text(dir.path().join(&name));
        assert!(file.contains(minimality), "{name}: {file}");
    }
}

/// Waits until a process catches SIGTERM. Without `/proc`, it can only wait for a fixed time.
#[cfg(unix)]
fn wait_for_signal_handler(id: u32) {
    const SIGTERM: u64 = 1 << 14;
    let caught = || {
        let status = std::fs::read_to_string(format!("/proc/{id}/status")).ok()?;
        let mask = status.lines().find_map(|line| line.strip_prefix("SigCgt:"))?;
        u64::from_str_radix(mask.trim(), 16).ok()
    };
    for _ in 0..6_000 {
        if caught().is_none_or(|mask| mask & SIGTERM != 0) {
            break;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    std::thread::sleep(Duration::from_millis(700));
}

#[cfg(unix)]
#[test]
fn an_interrupted_search_reports_what_it_covered() {
    for signal in test_support::effort::first(1, ["-INT", "-TERM"]) {
        let child =
            binary("explore raft --elections 6 --crashes 3 --json").spawn().expect("it runs");
        wait_for_signal_handler(child.id());
        let (code, out, _) = stop(child, signal);
        let report = parse_json(&out);
        assert!(code == 3 && report["states"].as_u64() > Some(0), "{signal}: {out}");
        assert!(report["why"].to_string().contains("Ctrl-C"), "{signal}: {out}");
    }
}

#[test]
fn failures_of_several_kinds_are_each_kept_shrunk_and_saved() {
    let dir = tempfile::tempdir().expect("a folder");
    let found = dir.path().display();
    let report = dir.path().join("report.html");
    let args = "simulate raft --bug minority-quorum --runs 20 --keep-going";
    let command = format!("{args} --save {found} --report {}", report.display());
    let (code, text, _) = splitbrain(&command);
    assert_eq!(code, 1, "{text}");
    pin(text.lines().find(|line| line.starts_with("2 ")).expect("the number of kinds"));
    let page = read_text(report);
    let first = dir.path().join("raft-minority-quorum-election-safety-simulated.json");
    let second = dir.path().join("raft-minority-quorum-leader-completeness-simulated-2.json");
    for file in [first, second] {
        let file = with_slashes(file);
        let replay = format!("replay {file}");
        assert!(suggested(&text, "splitbrain", "replay").contains(&&*replay), "{text}");
        assert_eq!(splitbrain(&replay).0, 1, "{replay}");
        assert!(page.contains(&file));
    }
    assert_eq!(page.matches("data:image/svg+xml,").count(), 2);
    let value = parse_json(&splitbrain(&format!("{args} --failures 1 --no-save --json")).1);
    assert!(value["other_failures"].is_null() && value["failure"]["run"].is_number());
}

/// Returns the body of the server's response.
fn fetch(address: &str, method: &str, path: &str) -> String {
    let mut stream = std::net::TcpStream::connect(address).expect("it listens");
    let request = format!("{method} {path} HTTP/1.0\r\nContent-Length: 0\r\n\r\n");
    stream.write_all(request.as_bytes()).expect("asked");
    let mut response = String::new();
    TimedReader::new(stream).read_to_string(&mut response).expect("an answer");
    response.split_once("\r\n\r\n").expect("a body").1.to_string()
}

#[test]
fn web_explorer_respects_depth_and_budgets() {
    let args = "explore lock --clients 1 --ticks 0 --depth 2 --web 127.0.0.1:0";
    let mut child = binary(args).spawn().expect("it runs");
    let mut line = String::new();
    let out = TimedReader::new(child.stderr.take().expect("a pipe"));
    BufReader::new(out).read_line(&mut line).expect("a line");
    let address = line.split(['/', ';']).nth(2).expect("an address").to_string();
    // A test that fails leaves no server behind.
    let responses = std::panic::catch_unwind(|| {
        // The server starts after printing that line.
        let listens = |_| {
            std::thread::sleep(Duration::from_millis(10));
            std::net::TcpStream::connect(&address).is_ok()
        };
        assert!((0..1_000).any(listens), "nobody listens at {address}");
        let steps = |path| parse_json(&fetch(&address, "GET", &format!("/.states{path}")));
        ["/0", "/0/0", "/0/0/0"].map(steps)
    });
    child.kill().expect("it was running");
    child.wait_in_time().expect("it ends");
    let [first, second, third] = responses.expect("it answers");
    // Without a tick, the client can ask and the service grant.
    assert_eq!(first.as_array().map(Vec::len), Some(1), "{first}");
    assert_eq!(second.as_array().map(Vec::len), Some(1), "{second}");
    assert_eq!(third.as_array().map(Vec::len), Some(0), "nothing is deeper: {third}");
}

#[cfg(unix)]
#[test]
fn commands_that_are_printed_can_be_pasted() {
    let dir = tempfile::tempdir().expect("a folder");
    let save_dirs = ["-f \"*\" `ls`;#", "it's $HOME"];
    for save_dir in test_support::effort::first(1, save_dirs) {
        let args = "simulate raft --bug minority-quorum --runs 20 --keep-going";
        let save = format!("--save={save_dir}");
        let (code, text, _) = decode(binary(args).arg(save).current_dir(&dir).output_in_time());
        assert_eq!(code, 1, "{text}");
        let commands =
            ["replay", "simulate"].map(|name| suggested(&text, "splitbrain", name)).concat();
        assert!(commands.len() >= 3, "{text}");
        for command in commands {
            let (code, _, err) = super::run_script(dir.path(), &format!(r#""$0" {command}"#));
            assert_eq!(code, 1, "{command}: {err}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_killed_campaign_resumes_with_the_same_result() {
    let dir = tempfile::tempdir().expect("a folder");
    let campaign_file = dir.path().join("campaign.json");
    let lock = "simulate lock --runs 2000 --threads 1 --json --no-progress";
    let campaign_args = format!("{lock} --campaign {}", campaign_file.display());
    let mut child = binary(&campaign_args).stdout(Stdio::null()).spawn().expect("it runs");
    wait_until("the campaign is saved", || campaign_file.exists());
    child.kill().expect("it was running");
    child.wait_in_time().expect("it ends");
    let runs = || -> u64 {
        let text = read_text(&campaign_file);
        parse_json(&text)["books"]["runs"].as_u64().expect("a number")
    };
    let saved_runs = runs();
    assert!((1..2_000).contains(&saved_runs), "it was killed on its way: {saved_runs} runs");
    let (code, resumed, _) = splitbrain(&campaign_args);
    assert_eq!((code, resumed), (0, splitbrain(lock).1));
    assert_eq!(runs(), 2_000);
}

#[cfg(unix)]
#[test]
fn ctrl_c_saves_the_campaign_file_and_the_report() {
    let dir = tempfile::tempdir().expect("a folder");
    let campaign_file = dir.path().join("campaign.json");
    let command = "simulate raft --for 1h --details --campaign campaign.json --report report.html";
    let child = binary(command).current_dir(&dir).spawn().expect("it runs");
    wait_until("the campaign is saved", || campaign_file.exists());
    let (code, text, _) = stop(child, "-INT");
    assert!(code == 3 && text.contains("Ctrl-C"), "{text}");
    let saved = parse_json(&read_text(campaign_file));
    let elections = format!(" {} elections", saved["books"]["measures"]["counts"][0]);
    let text = text.replace(',', "");
    // That row is the last of the four with measurements.
    let rows = text.split_once(&elections).expect(&text).0.rsplit("\n  ");
    let labels = rows.filter_map(|row| row.split("  ").next().filter(|label| !label.is_empty()));
    pin_lines(&Vec::from_iter(labels.take(4)));
    let page = read_text(dir.path().join("report.html"));
    assert!(page.contains("elections"));
    pin_lines(&Vec::from_iter(
        page.lines().filter(|line| line.contains("<h1>") || line.contains("<h2>")),
    ));
}
