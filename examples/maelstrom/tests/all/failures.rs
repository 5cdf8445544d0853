//! A failure is neither lost nor replaced, and its report shows its cause.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use splitbrain::Verdict;
use splitbrain::engine::{Interrupt, NoObserver, Observer, Progress};
use splitbrain_maelstrom::Property::*;
use splitbrain_maelstrom::{COUNTEREXAMPLE, NodeOptions, Options, Report, RunProgress, replay};
use tempfile::tempdir;
use test_support::golden::pin;

use crate::{NODE, ONE_ECHO, assert_holds, assert_violates, shell_node, test, test_node, write};

fn test_hook(hook: &str, flags: &str) -> Report {
    test(&write(&tempdir().unwrap(), "node", &shell_node(hook)), &format!("{ONE_ECHO} {flags}"))
}

fn replay_with(report: &Report, node: &NodeOptions) -> Report {
    let store = tempdir().unwrap();
    replay(&report.save(store.path()).unwrap().join(COUNTEREXAMPLE), node, &mut NoObserver).unwrap()
}

fn wrong_broadcast(flags: &str) -> Options {
    let flags =
        format!("-w broadcast --node-count 2 --time-limit 2 --rate 50 broadcast invents {flags}");
    Options::parse(&Vec::from_iter(["--bin", NODE].into_iter().chain(flags.split_whitespace())))
        .unwrap()
}

#[test]
fn shrinking_distinguishes_crashes_with_the_same_last_line() {
    // The second crash needs a test without the first request, which shrinking tries.
    let hook = r#"crash() { printf 'TypeError: %s\n    at f (a.js:1:1)\nNode.js v20\n' $1 >&2; exit 1; }
        case $type$id$value in echo3*) crash real;; echo1*76) ;; echo1*) crash other;; esac"#;
    let report = test_hook(hook, "--time-limit 2 --shrink-tries 30");
    assert_eq!(assert_violates(&report, NoCrash).requests, 3);
    pin(&report.result);
}

#[test]
fn a_fix_passes_the_replay_although_the_node_needs_its_hub() {
    let root = tempdir().unwrap();
    let hook = r#"case $line in *node_ids*n2*) hub=n2;; esac
        [ $type = init ] || [ "$hub $1" = 'n2 fixed' ] || fields=',"echo":0'"#;
    let bin = write(&root, "node", &shell_node(hook));
    let report = test(&bin, &format!("{ONE_ECHO} --node-count 3 --shrink-tries 30"));
    assert_violates(&report, Echo);
    let fixed = replay_with(&report, &NodeOptions::parse(&["--bin", &bin, "fixed"]).unwrap());
    assert_holds(&fixed);
    pin(&fixed.notes.concat());
}

/// Stops a test some tries after its failure, on a machine too slow for any grace period.
struct StopAfter(u64, Arc<AtomicBool>);

impl Observer for StopAfter {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        if let Progress::Shrinking { tries, .. } = progress {
            self.1.store(*tries >= self.0, Ordering::Relaxed);
        }
        None
    }

    fn found(&mut self, _: &str) {
        self.1.store(self.0 == 0, Ordering::Relaxed);
    }

    fn interrupt(&self, _: Duration) -> Interrupt {
        let is_stopped = Arc::clone(&self.1);
        Interrupt::when(move || is_stopped.load(Ordering::Relaxed).then(|| "stopped".into()))
    }
}

#[test]
fn an_interrupt_keeps_the_best_case() {
    let sizes = [("--shrink-tries 0", 0), ("", 1)].map(|(flags, tries)| {
        let options = wrong_broadcast(flags);
        let mut observer = StopAfter(tries, Arc::default());
        let report = splitbrain_maelstrom::test(&options, &mut observer).unwrap();
        let found = assert_violates(&report, NoInventedValues);
        pin(&format!("{}\n{}", found.trace, report.notes.join("\n")));
        assert_eq!(replay_with(&report, options.node()).result, report.result);
        found.requests
    });
    assert!(sizes[1] < sizes[0]);
}

#[test]
fn an_interrupt_sees_the_progress_of_a_run() {
    struct Midway(RunProgress);
    impl Observer for Midway {
        fn look(&mut self, _: &Progress<'_>) -> Option<String> {
            None
        }

        fn interrupt(&self, _: Duration) -> Interrupt {
            let progress = self.0.clone();
            Interrupt::when(move || {
                let [done, total] = progress.requests();
                (1..total).contains(&done).then(|| "midway".into())
            })
        }
    }
    let options = wrong_broadcast("");
    let report = splitbrain_maelstrom::test(&options, &mut Midway(options.node().progress()));
    assert!(matches!(report.unwrap().result, Verdict::Inconclusive { why, .. } if why == "midway"));
}

#[test]
fn a_trace_has_the_stale_reply_among_many_others() {
    for workload in ["g-counter", "lin-kv"] {
        let report = test_node(
            workload,
            "stale-read --node-count 7 --time-limit 0.5 --runs 10 --shrink-tries 0",
        );
        let found = report.counterexample.unwrap();
        let (operation, _) = found.original_reason.split_once(", but").unwrap();
        let node = &operation.split_once(" at ").unwrap().1[..2];
        let (before, _) = found.trace.split_once(operation).unwrap();
        let mut last = before.lines().rev().take(5);
        assert!(last.any(|row| row.contains(&format!("seq-kv → {node}"))));
        assert!(
            !found
                .trace
                .lines()
                .any(|row| row.contains("delta") && row.contains('→') && row.contains("similar"))
        );
    }
}

#[test]
fn a_failure_before_the_first_operation_has_the_end_of_the_log() {
    for (end, property) in [("exit 2", NoCrash), ("continue", Initialized)] {
        let report = test_hook(&format!("echo no settings >&2; {end}"), "");
        assert_violates(&report, property);
        pin(&report.result);
    }
}

#[test]
fn output_is_shown_as_written_but_escaped() {
    for output in [">&2 && exit 1", ""] {
        let hook = format!(r"[ $type = echo ] && printf 'peer n1 \033[2J\n' {output}");
        let report = test_hook(&hook, "--log-stderr");
        let store = tempdir().unwrap();
        let svg = report.save(store.path()).unwrap().join("counterexample.svg");
        for text in [format!("{report}{}", report.log), std::fs::read_to_string(svg).unwrap()] {
            assert!(text.contains(r"peer n1 \u{1b}[2J") && !text.contains('\x1b'), "{text}");
            assert_eq!(text.matches("peer ").count(), text.matches("peer n1").count());
        }
    }
}

#[test]
fn kills_before_the_first_update_prove_nothing() {
    // It forgets its ids at a kill, but generates none until the last kill is over.
    let hook = r#"[ $type = init ] || fields=",\"id\":$((count += 1))"
        [ $type = init ] || [ $id -gt 3 ] || {
          echo "{\"src\":\"$me\",\"dest\":\"$src\",\"body\":{\"type\":\"error\",\"code\":11,\"in_reply_to\":$id}}"; continue; }"#;
    let report = test_hook(hook, "-w unique-ids --time-limit 2 --rate 10 --nemesis kill");
    assert!(matches!(report.result, Verdict::Vacuous { .. }));
    pin(&report.result);
}

#[test]
fn a_pass_lists_few_assumptions() {
    pin(&test_hook("", ""));
}
