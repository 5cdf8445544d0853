//! Long logs in `check-log`, and their runs in `play` and `explain`.

use serde_json::{Value, json};
use splitbrain::catalog::{Error, Request};
use splitbrain::conformance::{Log, LogReport, ProgressCallback};
use splitbrain::play::{Play, PossibleStep};
use splitbrain_cli::inside::catalog;
use test_support::golden::pin;

/// Returns the log of a Raft leader that commits `commands` commands, in four steps each.
fn leader_log(commands: usize) -> String {
    let mut log = r#"{"node":"n0","life":"start"}
{"node":"n1","life":"start"}
{"node":"n2","life":"start"}
{"node":"n0","timeout":"election"}
{"node":"n1","receive":"request_vote","term":1,"from":"n0"}
{"node":"n0","receive":"vote","term":1,"granted":true,"from":"n1"}
"#
    .to_string();
    for index in 0..commands {
        let part = format!(r#""prev_index":{index},"entries":1,"commit":{index}"#);
        let matched = index + 1;
        log += &format!(
            r#"{{"node":"n0","input":{{"command":"c{index}"}}}}
{{"node":"n0","input":"replicate",{part}}}
{{"node":"n1","receive":"append",{part},"from":"n0"}}
{{"node":"n0","receive":"appended","matched":{matched},"from":"n1"}}
"#
        );
    }
    log
}

fn check(log: &Log, on_progress: ProgressCallback<'_>) -> Result<LogReport, Error> {
    let request = Request { scenario: "storm".to_string(), ..Request::default() };
    catalog().model("raft_textbook").expect("a model").check_log(&request, log, on_progress)
}

/// Returns the player of the run of `leader_log(commands)`, and the codes of its steps.
pub(super) fn player(commands: usize) -> (Play, Vec<String>) {
    let run = check(&Log::new("log", leader_log(commands)), &mut |_, _| None).expect("a log").run;
    let play = catalog().model("raft_textbook").expect("a model").play_file(&run, "the run");
    let play = play.expect("a run");
    let codes = play.look("").recorded;
    assert_eq!(codes.len(), 3 + 4 * commands);
    (play, codes)
}

#[cfg(target_os = "linux")]
#[test]
fn running_out_of_memory_is_inconclusive_and_does_not_blame_the_file() {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::write(dir.path().join("log"), leader_log(100_000)).expect("written");
    let huge = std::fs::File::create(dir.path().join("huge")).expect("created");
    huge.set_len(200 << 20).expect("a sparse file");
    let limited = |arguments: &str, expected: u8| {
        let script = format!(r#"ulimit -v 100000; exec "$0" {arguments} --no-progress 2>&1"#);
        let (code, out, _) = super::run_script(dir.path(), &script);
        assert_eq!(code, expected, "{arguments}: {out}");
        out
    };
    for source in ["", "- <"] {
        pin(&limited(&format!("explain {source} huge"), 2));
        let check = |file, code| {
            limited(&format!("check-log raft_textbook --no-save {source} {file}"), code)
        };
        // Its only line is beyond the limit on a record. Standard input is first read whole.
        pin(&check("huge", if source.is_empty() { 2 } else { 3 }));
        // Either an allocation fails, or the memory limit is reached first.
        let log = check("log", 3);
        assert!(log.contains("out of memory") || log.contains("--memory"), "{log}");
    }
}

#[test]
fn a_streamed_file_has_the_result_of_its_text_unless_it_changes() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join("log");
    // Spaces make the file large enough to be streamed.
    let good = format!("\u{feff}{}", leader_log(30).replace('\n', &format!("{:10000}\r\n", "")));
    let bad = good.replace(r#""matched":30"#, r#""matched":31"#);
    for (text, code) in [(&bad, 1), (&format!("{good}{{\"node\":"), 0), (&good, 0)] {
        std::fs::write(&path, text).expect("written");
        let logs = [Log::read([&path]).expect("a file"), Log::new(&path.to_string_lossy(), text)];
        let [streamed, whole] = logs.map(|log| {
            check(&log.always("receive,timeout,input"), &mut |_, _| None).expect("a log")
        });
        assert_eq!(streamed.verdict.exit_code(), code, "{streamed}");
        assert_eq!(json!(streamed), json!(whole));
    }
    let mut overwrite = |_, _| std::fs::write(&path, &bad).err().map(|error| error.to_string());
    pin(&check(&Log::read([&path]).expect("a file"), &mut overwrite).expect_err("an error"));
}

#[test]
#[ignore = "slow"]
fn a_window_agrees_with_the_end_of_the_whole_view() {
    let (play, codes) = player(35);
    let effects = |step: &PossibleStep| (step.code.clone(), step.effect.moment.changes.clone());
    for taken in [100, 101, 143, 119, 120] {
        let path = codes[..taken].join(".");
        let (window, whole) = (play.window(&path), play.look(&path));
        assert_eq!(window.skipped + window.view.steps.len(), taken);
        assert_eq!(window.skipped > 0, taken > 100);
        for (shown, step) in window.view.steps.iter().zip(&whole.steps[window.skipped..]) {
            assert_eq!(shown.moment.label, step.moment.label);
            assert_eq!(
                (&shown.moment.changes, &shown.reached),
                (&step.moment.changes, &step.reached)
            );
        }
        let all: Vec<_> = whole.menu.next.iter().map(effects).collect();
        assert!(window.view.menu.next.iter().all(|step| all.contains(&effects(step))));
        assert_eq!(window.view.menu.next.len() + window.not_offered, all.len());
        assert!(codes.get(taken).is_none_or(|next| all.iter().any(|(code, _)| code == next)));
        for option in &window.view.menu.next {
            let after = play.window(&format!("{path}.{}", option.code)).view;
            assert_eq!(after.way.len(), taken + 1);
            assert_eq!(after.steps.last().expect("steps").moment.label, option.effect.moment.label);
        }
    }
}

#[test]
fn a_page_grows_with_the_run_and_a_window_does_not() {
    let [short, long] = [50, 200].map(|commands| {
        let (play, codes) = player(commands);
        let path = codes.join(".");
        let mut window = json!(play.window(&codes.join(".")));
        for whole in ["way", "recorded", "nodes_in_full"] {
            window[whole] = Value::Null;
        }
        (play.page(&path).len(), window.to_string().len())
    });
    assert!(long.0 < 5 * short.0 && long.1 < short.1 * 5 / 4, "{short:?} {long:?}");
}
