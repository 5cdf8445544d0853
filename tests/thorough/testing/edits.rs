//! Regression files after the usual edits of a model, and what a failing test prints.

use std::path::Path;

use splitbrain::counterexample::Counterexample;
use splitbrain::testing::{assert_fixed, assert_reproduces};
use splitbrain::{
    Faults, Goal, Invariant, Links, NodeId, Nothing, Outbox, Protocol, RecoveryConfig, Scenario,
    data, violated,
};
use tempfile::TempDir;
use test_support::child::in_child;
use test_support::deadline::TimedCommand;
use test_support::golden::{line_with, panic_message, pin_panic};

/// n0 sends the versions 1 and 2 to n1, which must apply them in order.
#[data(Saved)]
struct Updates {
    code: Code,
}

#[data(Copy, Saved)]
enum Code {
    AppliesAll,
    SkipsStale,
    /// As `SkipsStale`, and forwards each version to n2.
    WithBackup,
    Panics,
}

const PANIC_LINE: u32 = line!() + 2;
fn newest(applied: &[u8]) -> u8 {
    *applied.last().unwrap()
}

impl Protocol for Updates {
    type State = Vec<u8>;
    type Message = u8;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Vec<u8> {
        if out.me() == NodeId(0) {
            out.send(NodeId(1), 1);
            out.send(NodeId(1), 2);
        }
        Vec::new()
    }

    fn on_message(&self, applied: &mut Vec<u8>, _: NodeId, version: u8, out: &mut Outbox<Self>) {
        let applies = match self.code {
            Code::AppliesAll => true,
            Code::SkipsStale | Code::WithBackup => applied.last() < Some(&version),
            Code::Panics => newest(applied) < version,
        };
        if applies {
            applied.push(version);
        }
        if self.code == Code::WithBackup && out.me() == NodeId(1) {
            out.send(NodeId(2), version);
        }
    }
}

fn scenario(name: &str, code: Code, nodes: usize) -> Scenario<Updates> {
    Scenario::new(name, Updates { code }, nodes)
        .invariant(Invariant::<Updates>::node("ordered", "Versions rise.", |_, _, node| {
            if node.state.is_sorted() { Ok(()) } else { violated("a stale version is applied") }
        }))
        .goal(Goal::<Updates>::node("both", "Both are applied.", |node| node.state.len() == 2))
}

fn updates(code: Code, nodes: usize) -> Scenario<Updates> {
    scenario("updates", code, nodes)
}

/// Saves the violation of `invariant` as `bug.json` in a folder of its own.
fn saved(scenario: &Scenario<Updates>, invariant: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    scenario.explore().assert_violates(invariant).save(&folder.path().join("bug.json")).unwrap();
    folder
}

fn reordered() -> TempDir {
    saved(&updates(Code::AppliesAll, 2), "ordered")
}

fn edit(folder: &TempDir, old: &str, new: &str) {
    let file = folder.path().join("bug.json");
    let text = std::fs::read_to_string(&file).unwrap();
    assert!(text.contains(old), "{text}");
    std::fs::write(file, text.replace(old, new)).unwrap();
}

#[test]
fn a_panic_in_a_handler_names_its_line_in_every_engine() {
    let scenario = updates(Code::Panics, 2);
    let site = format!("edits.rs:{PANIC_LINE}");
    for checked in [scenario.check(), scenario.explore(), scenario.simulate(10, 1)] {
        line_with(&panic_message(|| checked.assert_holds()), &site);
        assert!(!checked.assert_violates("no-panic").to_json().contains("edits.rs"));
    }
    let folder = saved(&scenario, "no-panic");
    line_with(&panic_message(|| assert_fixed(&folder, &[scenario])), &site);
}

#[test]
fn a_panic_in_an_invariant_names_its_line() {
    let invariant = Invariant::<Updates>::node("newest", "It is known.", |_, _, node| {
        if newest(&node.state) > 2 { violated("it is unknown") } else { Ok(()) }
    });
    let scenario = updates(Code::SkipsStale, 2).invariant(invariant);
    for checked in [scenario.explore(), scenario.simulate(10, 1)] {
        line_with(&panic_message(|| checked.assert_holds()), &format!("edits.rs:{PANIC_LINE}"));
    }
}

#[test]
fn a_panic_has_a_backtrace_on_request() {
    let work = || updates(Code::Panics, 2).check().assert_holds();
    let Some((_, printed)) = in_child(&[("RUST_BACKTRACE", "1")], work) else { return };
    line_with(&printed, "edits::newest");
}

#[test]
fn a_saved_file_replays_alone() {
    let (folder, scenario) = (reordered(), updates(Code::SkipsStale, 2));
    let path = folder.path().join("bug.json");
    let file = splitbrain::counterexample::Counterexample::load(path.as_ref()).unwrap();
    file.replay(&file.restore(scenario));
}

#[test]
fn a_fix_stays_fixed_after_a_node_is_added() {
    let folder = reordered();
    assert_fixed(&folder, &[updates(Code::SkipsStale, 2)]);
    assert_fixed(&folder, &[updates(Code::WithBackup, 3)]);
    panic_message(|| assert_fixed(&folder, &[updates(Code::AppliesAll, 3)]));
}

#[test]
fn fewer_nodes_are_no_fix() {
    let folder = saved(&updates(Code::AppliesAll, 3), "ordered");
    let message = panic_message(|| assert_fixed(&folder, &[updates(Code::AppliesAll, 1)]));
    line_with(&message, "the file has 3 nodes");
}

#[test]
fn ordered_links_fix_a_reordering() {
    let folder = reordered();
    assert_fixed(&folder, &[updates(Code::AppliesAll, 2).links(Links::Fifo)]);
    panic_message(|| assert_fixed(&folder, &[updates(Code::AppliesAll, 2).links(Links::Set)]));
}

#[test]
fn links_without_duplicates_are_no_fix() {
    let once = |code, links| {
        let invariant = Invariant::<Updates>::node("once", "None is repeated.", |_, _, node| {
            if node.state.starts_with(&[1, 1]) { violated("1 is applied twice") } else { Ok(()) }
        });
        Scenario::new("updates", Updates { code }, 2).links(links).invariant(invariant)
    };
    let duplicates = Faults { duplicates: 1, ..Faults::NONE };
    let explicit = once(Code::AppliesAll, Links::Unordered).faults(duplicates);
    for folder in [saved(&once(Code::AppliesAll, Links::Set), "once"), saved(&explicit, "once")] {
        for links in [Links::Unordered, Links::Fifo, Links::Set] {
            let message = panic_message(|| assert_fixed(&folder, &[once(Code::AppliesAll, links)]));
            line_with(&message, "still violates");
            assert_fixed(&folder, &[once(Code::SkipsStale, links)]);
        }
    }
}

#[test]
fn links_without_loss_are_no_fix() {
    let lossy = |links| {
        let applied = Invariant::<Updates>::recovers(
            "applied",
            "One is.",
            RecoveryConfig::default(),
            |_, nodes| {
                if nodes[1].state.is_empty() { violated("none is applied") } else { Ok(()) }
            },
        );
        Scenario::new("updates", Updates { code: Code::SkipsStale }, 2)
            .links(links)
            .invariant(applied)
    };
    let folder = saved(&lossy(Links::Set), "applied");
    let message = panic_message(|| assert_fixed(&folder, &[lossy(Links::Fifo)]));
    line_with(&message, "keeps its own links");
}

#[test]
fn a_file_does_not_need_its_old_configuration() {
    // A bug switch has been deleted, and a field has been added.
    for old in [r#""code":"DeletedBug""#, ""] {
        let folder = reordered();
        edit(&folder, r#""code":"AppliesAll""#, old);
        assert_fixed(&folder, &[updates(Code::SkipsStale, 2)]);
        panic_message(|| assert_fixed(&folder, &[updates(Code::AppliesAll, 2)]));
        assert_reproduces(&folder, &[updates(Code::AppliesAll, 2)]);
        panic_message(|| assert_reproduces(&folder, &[updates(Code::SkipsStale, 2)]));
    }
}

#[test]
fn a_failing_regression_test_shows_its_trace() {
    pin_panic(|| assert_fixed(reordered(), &[updates(Code::AppliesAll, 2)]));
}

#[test]
fn a_failing_regression_test_has_the_location_of_its_caller() {
    let work = || assert_fixed(reordered(), &[updates(Code::AppliesAll, 2)]);
    let Some((_, printed)) = in_child(&[], work) else { return };
    assert!(line_with(&printed, "panicked at").contains("edits.rs"), "{printed}");
}

#[test]
fn a_reworded_reason_is_refreshed_on_request() {
    let refresh = || {
        let folder = reordered();
        edit(&folder, "a stale version is applied", "an old wording");
        assert_reproduces(&folder, &[updates(Code::AppliesAll, 2)]);
        let file = Counterexample::<Updates>::load(&folder.path().join("bug.json")).unwrap();
        assert_eq!(file.reason, "a stale version is applied");
    };
    let Some((code, printed)) = in_child(&[("SPLITBRAIN_REFRESH", "1")], refresh) else { return };
    assert_eq!(code, Some(0), "{printed}");
    line_with(&panic_message(refresh), "SPLITBRAIN_REFRESH=1");
}

#[test]
fn a_panic_and_a_violation_are_not_refreshed_into_each_other() {
    let refresh = || {
        let folder = reordered();
        let panic = r#""failure": {"text":"overflow","cause":{"panic":"check"}}, "found_by""#;
        edit(&folder, r#""found_by""#, panic);
        let text = || std::fs::read_to_string(folder.path().join("bug.json")).unwrap();
        let before = text();
        assert_reproduces(&folder, &[updates(Code::AppliesAll, 2)]);
        assert_eq!(text(), before);
    };
    let Some((code, printed)) = in_child(&[("SPLITBRAIN_REFRESH", "1")], refresh) else { return };
    assert_eq!(code, Some(0), "{printed}");
    line_with(&printed, "they may be two bugs");
    line_with(&printed, "its check panicked: overflow");
}

#[test]
fn a_failure_is_kept_beside_the_earlier_ones_of_its_scenario() {
    let package = tempfile::tempdir().unwrap();
    let kept = package.path().join("counterexamples/fixed");
    std::fs::create_dir_all(&kept).unwrap();
    std::fs::copy(reordered().path().join("bug.json"), kept.join("bug.json")).unwrap();
    let work = || updates(Code::AppliesAll, 2).check().assert_holds();
    let found = package.path().join("found");
    let variables = [
        ("CARGO_MANIFEST_DIR", package.path().to_str().unwrap()),
        ("SPLITBRAIN_FOUND", found.to_str().unwrap()),
    ];
    let Some((_, printed)) = in_child(&variables, work) else { return };
    assert!(line_with(&printed, "keep it:").contains("counterexamples/fixed"), "{printed}");
    line_with(&printed, r#"assert_reproduces("counterexamples/fixed""#);
}

#[test]
fn a_failure_is_not_kept_among_the_files_of_another_protocol() {
    let text = std::fs::read_to_string(reordered().path().join("bug.json")).unwrap();
    let mut same_protocol: serde_json::Value = serde_json::from_str(&text).unwrap();
    same_protocol["scenario"] = "other".into();
    let mut other_protocol = same_protocol.clone();
    other_protocol["protocol"] = 7.into();

    let scenario = updates(Code::AppliesAll, 2);
    for (file, needs_subfolder) in [(same_protocol, false), (other_protocol, true)] {
        let package = tempfile::tempdir().unwrap();
        let [kept, found] = ["counterexamples", "found"].map(|name| package.path().join(name));
        std::fs::create_dir(&kept).unwrap();
        std::fs::write(kept.join("other.json"), file.to_string()).unwrap();

        let variables = [
            ("CARGO_MANIFEST_DIR", package.path().to_str().unwrap()),
            ("SPLITBRAIN_FOUND", found.to_str().unwrap()),
        ];
        let work = || scenario.check().assert_holds();
        let Some((_, printed)) = in_child(&variables, work) else { return };
        let subfolder = format!("counterexamples/{}", scenario.name);
        let command = line_with(&printed, "keep it:");
        assert_eq!(command.contains(&format!("{subfolder}/")), needs_subfolder, "{printed}");
        assert_eq!(printed.contains(&format!("assert_fixed({subfolder:?}")), needs_subfolder);
    }
}

#[cfg(unix)]
#[test]
fn keeping_a_failure_never_replaces_another() {
    let (package, elsewhere) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let keep = || {
        let elsewhere = std::env::var("ELSEWHERE").unwrap();
        let commands = [2, 3].map(|nodes| {
            // In a fresh clone, both failures are saved under the same name.
            let _ = std::fs::remove_dir_all(Path::new(&elsewhere).join("found"));
            let message = panic_message(|| updates(Code::AppliesAll, nodes).check().assert_holds());
            let command = line_with(&message, "keep it:").strip_prefix("keep it:").unwrap();
            let mut shell = std::process::Command::new("sh");
            shell.args(["-c", command]).current_dir(&elsewhere).status_in_time().unwrap()
        });
        assert!(commands.iter().all(|status| status.success()));
    };
    let found = elsewhere.path().join("found");
    let variables = [
        ("CARGO_MANIFEST_DIR", package.path().to_str().unwrap()),
        ("ELSEWHERE", elsewhere.path().to_str().unwrap()),
        ("SPLITBRAIN_FOUND", found.to_str().unwrap()),
    ];
    let Some((code, printed)) = in_child(&variables, keep) else { return };
    assert_eq!(code, Some(0), "{printed}");
    let kept = package.path().join("counterexamples");
    assert_eq!(std::fs::read_dir(&kept).unwrap().count(), 2);
    assert_reproduces(kept, &[updates(Code::AppliesAll, 3)]);
}

#[test]
fn failures_are_saved_in_the_target_folder_of_the_build() {
    let package = tempfile::tempdir().unwrap();
    let work = || updates(Code::AppliesAll, 2).check().assert_holds();
    let variables = [("CARGO_MANIFEST_DIR", package.path().to_str().unwrap())];
    let Some((_, printed)) = in_child(&variables, work) else { return };
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("splitbrain");
    line_with(&printed, &format!("saved as {}", folder.display()));
}

/// n0 sends a request once. A restart of n1 may forget it.
#[data(Saved)]
struct Forgetful {
    is_durable: bool,
}

impl Protocol for Forgetful {
    /// Whether the request has arrived.
    type State = bool;
    type Message = ();
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() == NodeId(0) {
            out.send(NodeId(1), ());
        }
        false
    }

    fn restart(&self, has_arrived: &bool, _: &mut Outbox<Self>) -> bool {
        *has_arrived && self.is_durable
    }

    fn on_message(&self, has_arrived: &mut bool, _: NodeId, (): (), _: &mut Outbox<Self>) {
        *has_arrived = true;
    }
}

#[test]
fn a_file_keeps_the_faults_that_it_needs_after_its_last_step() {
    let scenario = |is_durable, faults| {
        let config = RecoveryConfig::default();
        let known = Invariant::<Forgetful>::recovers("known", "It is.", config, |_, nodes| {
            if nodes[1].up && nodes[1].state { Ok(()) } else { violated("n1 lacks it") }
        });
        Scenario::new("forgetful", Forgetful { is_durable }, 2)
            .faults(faults)
            .may_crash([NodeId(1)])
            .invariant(known)
    };
    let restarts = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let save = |scenario: Scenario<Forgetful>| {
        let folder = tempfile::tempdir().unwrap();
        scenario.explore().assert_violates("known").save(&folder.path().join("bug.json")).unwrap();
        folder
    };
    let still_violates = |folder: &TempDir, scenario| {
        line_with(&panic_message(|| assert_fixed(folder, &[scenario])), "still violates");
    };

    let forgotten = save(scenario(false, restarts));
    assert_reproduces(&forgotten, &[scenario(false, Faults::NONE)]);
    still_violates(&forgotten, scenario(false, Faults::NONE));
    assert_fixed(&forgotten, &[scenario(true, Faults::NONE)]);
    edit(&forgotten, r#""needs": {"restarts":true},"#, "");
    assert_reproduces(&forgotten, &[scenario(false, restarts)]);

    let lossy = scenario(true, Faults { drops: 1, ..restarts });
    let crash = splitbrain::Step::new(NodeId(1), splitbrain::Act::Crash);
    let lost = save(lossy.after("n1 crashes", vec![crash]).lost_only_when_down());
    still_violates(&lost, scenario(true, restarts));
}
