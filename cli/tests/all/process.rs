//! Behaviour that needs a real process: exit codes, closed pipes, signals and limits.

use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use super::golden::{line_with, pin, pin_masked};

fn splitbrain(arguments: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    command.args(arguments.split(' ')).env_remove("RUST_LOG");
    command
}

fn output(arguments: &str) -> Output {
    splitbrain(arguments).output().expect("the binary runs")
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
        assert_eq!(output(arguments).status.code(), Some(code), "{arguments}");
    }
}

#[test]
fn bench_forwards_its_arguments_to_cargo() {
    let bench = |cargo: &str| {
        let mut command = splitbrain("--json bench paxos --short");
        command.env("CARGO", cargo).output().expect("the binary runs")
    };
    let missing = bench("no/cargo");
    let reason = String::from_utf8_lossy(&missing.stderr);
    assert_eq!(missing.status.code(), Some(2), "{reason}");
    pin(&reason);
    if cfg!(unix) {
        let out = bench("echo").stdout;
        let out = String::from_utf8_lossy(&out);
        assert!(out.starts_with("run --release --manifest-path "), "{out}");
        assert!(out.ends_with(" --quiet -- --json bench paxos --short\n"), "{out}");
        assert_eq!(bench("false").status.code(), Some(1), "its exit code is ours");
    }
}

#[test]
fn closed_stdout_is_not_an_error() {
    let mut child = splitbrain("show raft --json").stdout(Stdio::piped()).spawn().expect("it runs");
    drop(child.stdout.take());
    assert_eq!(child.wait().expect("it ends").code(), Some(0));
}

#[test]
fn no_check_starts_after_the_pipe_is_closed() {
    let mut child =
        splitbrain("check lock --runs 20").stdout(Stdio::piped()).spawn().expect("it runs");
    let mut first = [0; 1];
    let mut pipe = child.stdout.take().expect("a pipe");
    pipe.read_exact(&mut first).expect("the first check is printed");
    drop(pipe);
    assert_eq!(child.wait().expect("it ends").code(), Some(3), "the others were not started");
}

#[cfg(target_os = "linux")]
#[test]
fn a_failure_to_write_progress_is_ignored() {
    let full = || std::fs::File::create("/dev/full").expect("a full disk");
    let out = splitbrain("explore lock --verbose").stderr(full()).output().expect("it runs");
    assert_eq!(out.status.code(), Some(0), "{}", String::from_utf8_lossy(&out.stdout));
    if !super::thorough() {
        return;
    }
    // Progress lines are five seconds apart.
    let long = || {
        let mut long = splitbrain("simulate lock --for 6s --threads 1");
        long.stdout(Stdio::piped());
        long
    };
    let onto_full = long().stderr(full()).spawn().expect("it runs");
    let mut unread = long().stderr(Stdio::piped()).spawn().expect("it runs");
    drop(unread.stderr.take());
    for child in [onto_full, unread] {
        let result = child.wait_with_output().expect("it ends");
        let text = String::from_utf8_lossy(&result.stdout);
        assert_eq!(result.status.code(), Some(0), "{text}");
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
    let short = dir.path().join("short.json").display().to_string();
    for (arguments, file, code, expected) in [
        ("linearize -", &history, 1, "✗ standard input, as a register"),
        ("check-isolation -", &transactions, 1, "✗ standard input, serializable"),
        ("replay -", &counterexample, 1, "standard input"),
        ("replay - --json", &history, 2, r#""file": "standard input""#),
        ("replay - --without-bug", &counterexample, 0, "standard input"),
        ("explain -", &counterexample, 0, "Step by step"),
        (&format!("shrink - --out {short}"), &counterexample, 0, "short.json"),
        ("shrink - --out -", &counterexample, 0, "\"steps\": ["),
        ("shrink -", &counterexample, 2, "--out PATH"),
        ("simulate raft --runs 3 --plan -", &plan, 0, "3 runs with the given plan"),
        ("simulate lock --runs 3 --plan -", &history, 2, "error: standard input: "),
    ] {
        let input = std::fs::File::open(file).expect("a file");
        let result = splitbrain(arguments).stdin(input).output().expect("it runs");
        let text = [result.stdout, result.stderr].concat();
        let text = String::from_utf8_lossy(&text);
        assert_eq!(result.status.code(), Some(code), "{arguments}: {text}");
        assert!(text.contains(expected), "{arguments}: {text}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_path_that_is_not_utf8_is_printed_lossily() {
    use std::os::unix::ffi::OsStrExt as _;
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join(std::ffi::OsStr::from_bytes(b"b\xFFd.json"));
    let json = |arguments: &str| {
        let result = splitbrain(arguments).arg(&path).output().expect("it runs");
        let text = String::from_utf8(result.stdout).expect("text");
        (result.status.code(), serde_json::from_str::<serde_json::Value>(&text).expect("JSON"))
    };
    let name = path.display().to_string();
    let (code, replayed) = json("replay --json");
    assert_eq!((code, &replayed["replays"][0]["file"]), (Some(2), &name.as_str().into()));
    let repository = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let counterexample =
        repository.join("counterexamples/raft-forgot-vote.json").display().to_string();
    // This goal is also the progress goal of simulation.
    for arguments in
        [&format!("explain {counterexample} --json --out"), "reach lock acquired --json --out"]
    {
        let (code, json) = json(arguments);
        assert_eq!((code, &json["written"]), (Some(0), &name.as_str().into()), "{arguments}");
    }
}

#[test]
fn help_fits_on_a_screen_and_has_the_parameters_of_the_model_that_is_named() {
    let help = |arguments: &str| String::from_utf8(output(arguments).stdout).expect("text");
    let generic = help("explore --help");
    assert!(generic.lines().count() <= 66, "{} lines", generic.lines().count());
    pin(line_with(&generic, "splitbrain explore raft --help"));
    let raft_help = help("explore raft --help");
    for (flag, in_generic, in_raft) in
        [("--states", true, true), ("--elections", false, true), ("--acceptors", false, false)]
    {
        assert_eq!(
            (generic.contains(flag), raft_help.contains(flag)),
            (in_generic, in_raft),
            "{flag}"
        );
    }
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
    let text = output(&format!("{args} {}", plan.display()));
    let text = String::from_utf8(text.stdout).expect("text");
    let command = text.lines().find_map(|line| line.strip_prefix("  such a run    splitbrain "));
    let command = command.unwrap_or_else(|| panic!("{text}"));
    let single = String::from_utf8(output(command).stdout).expect("text");
    assert!(
        command.contains("--first-run 7 --runs 1") && single.contains("in 1 of 1 run"),
        "{single}"
    );
}

#[test]
fn limits_end_with_what_was_covered() {
    let limits = [
        ("explore raft --elections 4 --crashes 2 --time 300ms", "out of time (--time 300ms)"),
        (
            "explore raft --elections 4 --crashes 2 --memory 20M --no-spill",
            "out of memory (--memory 20M)",
        ),
        // Spilling does not help, because the tables stay in memory.
        ("explore raft --elections 4 --crashes 2 --memory 20M", "out of memory"),
    ];
    for (arguments, reason) in limits.into_iter().take(if super::thorough() { 3 } else { 2 }) {
        let result = output(arguments);
        let text = String::from_utf8_lossy(&result.stdout);
        assert_eq!(result.status.code(), Some(3), "{arguments}: {text}");
        assert!(text.contains(reason), "{arguments}: {text}");
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains("every schedule of up to"), "{arguments}: {text}");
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
    let mut outputs = vec![output(&limited), output(&limited)];
    let signalled = format!("{simulate} --campaign {}.2", campaign.display());
    let child = splitbrain(&signalled).stdout(Stdio::piped()).stderr(Stdio::null()).spawn();
    let child = child.expect("it runs");
    std::thread::sleep(Duration::from_millis(700));
    let sent = Command::new("kill").args(["-TERM", &child.id().to_string()]).status();
    assert!(sent.expect("kill runs").success());
    outputs.push(child.wait_with_output().expect("it ends"));
    for result in outputs {
        let report: serde_json::Value = serde_json::from_slice(&result.stdout).expect("JSON");
        assert_eq!((result.status.code(), &report["runs"]), (Some(3), &0.into()), "{report}");
    }
}

#[test]
fn distinct_counterexamples_are_printed_and_saved() {
    let dir = tempfile::tempdir().expect("a folder");
    let save_dir = dir.path().display();
    let out = output(&format!("explore chain --bug ack-not-tail --distinct 2 --save {save_dir}"));
    let text = String::from_utf8_lossy(&out.stdout);
    assert_eq!(out.status.code(), Some(1), "{text}");
    pin(line_with(&text, "linearizability (5"));
    for (name, minimality) in [("", "shortest"), ("-2", "as_found")] {
        let name = format!("chain-ack-not-tail-linearizability{name}.json");
        let file = std::fs::read_to_string(dir.path().join(&name)).expect("a counterexample");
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
    for signal in ["-INT", "-TERM"] {
        let mut child = splitbrain("explore raft --elections 6 --crashes 3")
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("it runs");
        wait_for_signal_handler(child.id());
        let sent = Command::new("kill").args([signal, &child.id().to_string()]).status();
        assert!(sent.expect("kill runs").success());
        let mut text = String::new();
        child.stdout.take().expect("a pipe").read_to_string(&mut text).expect("text");
        assert_eq!(child.wait().expect("it ends").code(), Some(3), "{signal}: {text}");
        assert!(text.contains("interrupted by Ctrl-C"), "{signal}: {text}");
        assert!(text.contains(" state"), "{signal}: {text}");
    }
}

#[test]
fn failures_of_several_kinds_are_each_kept_shrunk_and_saved() {
    let dir = tempfile::tempdir().expect("a folder");
    let found = dir.path().display();
    let report = dir.path().join("report.html");
    let args = "simulate raft --bug minority-quorum --runs 20 --keep-going";
    let command = format!("{args} --save {found} --report {}", report.display());
    let result = output(&command);
    let text = String::from_utf8_lossy(&result.stdout);
    assert_eq!(result.status.code(), Some(1), "{text}");
    assert!(text.contains("2 kinds of failure were kept. The one above is the first of"), "{text}");
    let page = std::fs::read_to_string(report).expect("a page");
    let first = dir.path().join("raft-minority-quorum-election-safety-simulated.json");
    let second = dir.path().join("raft-minority-quorum-leader-completeness-simulated-2.json");
    for file in [first, second] {
        assert!(text.contains(&format!("  replay        splitbrain replay {}", file.display())));
        let replayed = output(&format!("replay {}", file.display()));
        assert_eq!(replayed.status.code(), Some(1), "{} breaks", file.display());
        assert!(page.contains(&file.display().to_string()));
    }
    assert_eq!(page.matches("data:image/svg+xml,").count(), 2);
    let single = output(&format!("{args} --failures 1 --no-save --json"));
    let value: serde_json::Value = serde_json::from_slice(&single.stdout).expect("a document");
    assert!(value["other_failures"].is_null() && value["failure"]["run"].is_number());
}

/// Returns the body of the server's response.
fn fetch(address: &str, method: &str, path: &str) -> String {
    let mut stream = std::net::TcpStream::connect(address).expect("it listens");
    let request = format!("{method} {path} HTTP/1.0\r\nContent-Length: 0\r\n\r\n");
    stream.write_all(request.as_bytes()).expect("asked");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("an answer");
    response.split_once("\r\n\r\n").expect("a body").1.to_string()
}

#[test]
fn web_explorer_respects_depth_and_budgets() {
    let args = "explore lock --clients 1 --ticks 0 --depth 2 --web 127.0.0.1:0";
    let mut child = splitbrain(args).stderr(Stdio::piped()).spawn().expect("it runs");
    let mut line = String::new();
    let out = child.stderr.take().expect("a pipe");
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
        let steps = |path: &str| -> serde_json::Value {
            let response = fetch(&address, "GET", &format!("/.states{path}"));
            serde_json::from_str(&response).expect("a list of steps")
        };
        ["/0", "/0/0", "/0/0/0"].map(steps)
    });
    child.kill().expect("it was running");
    child.wait().expect("it ends");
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
    let binaries = std::path::Path::new(env!("CARGO_BIN_EXE_splitbrain")).with_file_name("");
    let path = std::env::var("PATH").unwrap_or_default();
    let in_shell = |line: &str| {
        let mut shell = Command::new("sh");
        shell.args(["-c", line]).current_dir(dir.path()).env_remove("RUST_LOG");
        shell.env("PATH", format!("{}:{path}", binaries.display())).output().expect("a shell")
    };
    let save_dirs = ["-f \"*\" `ls`;#", "it's $HOME"];
    for save_dir in save_dirs.into_iter().take(if super::thorough() { 2 } else { 1 }) {
        let args = "simulate raft --bug minority-quorum --runs 20 --guided --keep-going";
        let mut found = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
        found.args(args.split(' ')).arg(format!("--save={save_dir}")).current_dir(dir.path());
        let found = found.output().expect("it runs");
        let text = String::from_utf8_lossy(&found.stdout);
        assert_eq!(found.status.code(), Some(1), "{text}");
        let commands = text.lines().filter_map(|line| {
            let (label, command) = line.trim().split_once(' ')?;
            ["replay", "rerun"].contains(&label).then(|| command.trim())
        });
        let commands: Vec<&str> = commands.collect();
        assert!(commands.len() >= 3, "{text}");
        for command in commands {
            let rerun = in_shell(command);
            let message = String::from_utf8_lossy(&rerun.stderr);
            assert_eq!(rerun.status.code(), Some(1), "{command}: {message}");
        }
    }
}

#[test]
fn a_killed_campaign_resumes_with_the_same_result() {
    if !super::thorough() {
        return;
    }
    let dir = tempfile::tempdir().expect("a folder");
    let campaign_file = dir.path().join("campaign.json");
    let lock = "simulate lock --runs 2000 --threads 1 --json --no-progress";
    let campaign_args = format!("{lock} --campaign {}", campaign_file.display());
    let mut child = splitbrain(&campaign_args).stdout(Stdio::null()).spawn().expect("it runs");
    while !campaign_file.exists() {
        std::thread::sleep(Duration::from_millis(5));
    }
    child.kill().expect("it was running");
    child.wait().expect("it ends");
    let runs = || -> u64 {
        let text = std::fs::read_to_string(&campaign_file).expect("whole or not at all");
        let value: serde_json::Value = serde_json::from_str(&text).expect("JSON");
        value["books"]["runs"].as_u64().expect("a number")
    };
    let saved_runs = runs();
    assert!((1..2_000).contains(&saved_runs), "it was killed on its way: {saved_runs} runs");
    let (resumed, uninterrupted) = (output(&campaign_args), output(lock));
    assert_eq!(resumed.status.code(), Some(0));
    assert!(resumed.stdout == uninterrupted.stdout, "{}", String::from_utf8_lossy(&resumed.stdout));
    assert_eq!(runs(), 2_000);
}

#[cfg(unix)]
#[test]
fn ctrl_c_saves_the_campaign_file_and_the_report() {
    let dir = tempfile::tempdir().expect("a folder");
    let campaign_file = dir.path().join("campaign.json");
    let report = dir.path().join("report.html");
    let (campaign_path, report_path) = (campaign_file.display(), report.display());
    let mut child = splitbrain(&format!(
        "simulate raft --for 1h --details --campaign {campaign_path} --report {report_path}"
    ))
    .stdout(Stdio::piped())
    .stderr(Stdio::null())
    .spawn()
    .expect("it runs");
    while !campaign_file.exists() {
        std::thread::sleep(Duration::from_millis(5));
    }
    let sent = Command::new("kill").args(["-INT", &child.id().to_string()]).status();
    assert!(sent.expect("kill runs").success());
    let mut text = String::new();
    child.stdout.take().expect("a pipe").read_to_string(&mut text).expect("text");
    assert_eq!(child.wait().expect("it ends").code(), Some(3), "{text}");
    assert!(text.contains("interrupted by Ctrl-C"), "{text}");
    for row in ["  requests  ", "  latency  ", "  available  ", " elections\n"] {
        assert!(text.contains(row), "no {row} in {text}");
    }
    let page = std::fs::read_to_string(report).expect("a page");
    for part in ["How long clients waited", "When they were served", "elections", "inconclusive"] {
        assert!(page.contains(part), "no {part}");
    }
    let value: serde_json::Value =
        serde_json::from_str(&std::fs::read_to_string(campaign_file).expect("a campaign file"))
            .expect("JSON");
    assert!(text.contains(&format!(" {} elections", value["books"]["measures"]["counts"][0])));
}
