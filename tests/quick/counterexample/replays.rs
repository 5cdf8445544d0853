//! Replaying saved counterexamples, and refusing invalid files.

use std::path::Path;

use splitbrain::counterexample::{Counterexample, FileError, FoundBy};
use splitbrain::engine::{Replay, replay};
use splitbrain::internal::write_whole;
use splitbrain::report::{ReplayOutcome, ReplayReport};
use splitbrain::shrink::Minimality;
use splitbrain::{Act, ClientId, Faults, Invariant, Links, NodeId, Scenario, Step, To};
use test_support::engine::edited;
use test_support::engine::require;
use test_support::files::file_names;
use test_support::golden::{pin, pin_case};
use test_support::protocols::puppet::{AGAIN, Order, Puppet};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);

/// One puppet sends three numbers to another, which should never hear two of them.
fn scenario() -> Scenario<Puppet> {
    let orders = [1, 2, 3].map(|number| (To::Node(A), Order::Send(B, number)));
    let faults = Faults { drops: 1, duplicates: 1, ..Faults::NONE };
    Scenario::new("puppets", Puppet, 2)
        .client(orders)
        .client([(To::Node(A), Order::Set(AGAIN)), (To::Node(A), Order::Choose(2))])
        .faults(faults)
        .invariant(Invariant::node("deaf", "None hears two numbers.", |_, me, node| {
            let count = node.state.notes.len();
            require(count < 2, format_args!("{me} noted {count} things"))
        }))
}

fn input_step(client: u8, input: Order) -> Step<Puppet> {
    Step::new(A, Act::Input { client: ClientId(client), input })
}

fn deliver(message: u8) -> Step<Puppet> {
    Step::new(B, Act::Deliver { from: A, message })
}

/// Two numbers are sent and received, with one duplicated, one lost and one irrelevant message.
fn trace() -> Vec<Step<Puppet>> {
    vec![
        input_step(0, Order::Send(B, 1)),
        input_step(0, Order::Send(B, 2)),
        Step::new(B, Act::Duplicate { from: A, message: 2 }),
        Step::new(B, Act::Drop { from: A, message: 2 }),
        deliver(2),
        deliver(1),
    ]
}

fn file(scenario: &Scenario<Puppet>, steps: Vec<Step<Puppet>>) -> Counterexample<Puppet> {
    let Replay::Breaks { violation, .. } = replay(scenario, &steps, Some("deaf")) else {
        panic!("the trace breaks `deaf`")
    };
    Counterexample::new(scenario, steps, violation, FoundBy::Hand, Minimality::AsFound)
}

#[test]
fn a_file_survives_being_written_and_read() {
    let file = file(&scenario(), trace());
    let text = file.to_json();
    let read = Counterexample::<Puppet>::parse(&text, "f").expect("what was written is sound");
    assert_eq!((&read, read.to_json()), (&file, text));
}

#[test]
fn a_replay_reports_whether_the_violation_is_as_recorded() {
    let original = scenario();
    let good = file(&scenario(), trace());
    let reason = || "n1 noted 2 things".to_string();
    let mut longer = good.clone();
    longer.steps.push(input_step(0, Order::Send(B, 3)));
    let mut reworded = good.clone();
    reworded.reason = "n1 noted 3 things".to_string();
    for (file, as_recorded) in [(good, true), (longer, false), (reworded, false)] {
        let outcome = ReplayReport::of(&file, &original).outcome;
        assert_eq!(outcome, ReplayOutcome::Breaks { after: 6, reason: reason(), as_recorded });
    }
}

#[test]
fn a_replay_without_a_violation_runs_to_its_end() {
    let mut file = file(&scenario(), trace());
    file.steps.pop();
    assert_eq!(file.replay(&scenario()), Replay::RanToEnd);
    let mut other = file.clone();
    other.steps = trace();
    other.invariant = "another".to_string();
    assert_eq!(other.replay(&scenario()), Replay::RanToEnd, "only the invariant named counts");
}

#[test]
fn a_diverging_replay_reports_where_why_and_what_was_enabled() {
    let set = || input_step(1, Order::Set(AGAIN));
    let choose =
        |choices: &[u32]| Step { choices: choices.to_vec(), ..input_step(1, Order::Choose(2)) };
    let beyond = Step::new(NodeId(5), Act::Crash);
    for (steps, at) in [
        (vec![deliver(1)], 1),
        (vec![set(), Step::new(B, Act::Timeout(AGAIN))], 2),
        (vec![Step::new(A, Act::Restart)], 1),
        (vec![Step::new(A, Act::Wiped)], 1),
        (vec![Step::new(A, Act::Crash), Step::new(A, Act::Crash)], 2),
        (vec![Step::new(A, Act::Crash), set()], 2),
        (vec![Step::new(A, Act::Tick)], 1),
        (vec![beyond], 1),
        (vec![choose(&[])], 1),
        (vec![choose(&[2])], 1),
        (vec![set(), choose(&[1, 0])], 2),
    ] {
        let mut file = file(&scenario(), trace());
        file.steps = steps;
        let ReplayOutcome::WentAnotherWay { at: found, why: actual, enabled, step } =
            ReplayReport::of(&file, &scenario()).outcome
        else {
            panic!("{:?} goes another way", file.steps)
        };
        assert_eq!(found, at, "{step}");
        pin_case(&step, &actual);
        let has_input = enabled.iter().any(|one| one == "n0: input Send(n1, 1) of c0");
        assert_eq!(has_input, file.steps[0] != Step::new(A, Act::Crash), "{step}: {enabled:?}");
    }
}

#[test]
fn an_impossible_step_is_refused_with_its_position() {
    let text = file(&scenario(), trace()).to_json();
    for (old, new, step) in [
        (r#"{"node":"n1","act":{"duplicate""#, r#"{"node":"n7","act":{"duplicate""#, 3),
        (r#"{"drop":{"from":"n0""#, r#"{"drop":{"from":"n2""#, 4),
        (r#"{"deliver":{"from":"n0""#, r#"{"deliver":{"from":"n3""#, 5),
        (r#""links": "unordered""#, r#""links": "set""#, 3),
    ] {
        let edited = text.replacen(old, new, 1);
        assert_ne!(edited, text, "{old} is in the file");
        let error = Counterexample::<Puppet>::parse(&edited, "the file").expect_err(new);
        let FileError::ImpossibleStep { place: source, step: found, why: actual, .. } = &error
        else {
            panic!("{error}")
        };
        assert_eq!((&source[..], *found), ("the file", step), "{error}");
        pin(&actual);
    }
}

#[test]
fn a_file_that_is_no_counterexample_is_refused_and_nothing_panics() {
    let text = file(&scenario(), trace()).to_json();
    for (old, new) in [
        (r#""nodes": 2"#, r#""nodes": 0"#),
        (r#""nodes": 2"#, r#""nodes": 300"#),
        (r#""nodes": 2"#, r#""nodes": -1"#),
        (r#""version": 2"#, r#""version": 3"#),
        ("splitbrain-counterexample", "another-format"),
        (r#""links": "unordered""#, r#""links": "wires""#),
        (r#""drop""#, r#""dorp""#),
        (r#"  "reason""#, r#"  "raeson""#),
    ] {
        let edited = text.replacen(old, new, 1);
        assert_ne!(edited, text, "{old} is in the file");
        let error = Counterexample::<Puppet>::parse(&edited, "the file").expect_err(new);
        pin(&error);
    }
    for end in (0..text.len() - 2).step_by(7) {
        let error = Counterexample::<Puppet>::parse(&text[..end], "f").map(|_| ());
        assert!(error.is_err(), "truncated after {end} bytes");
    }
}

#[test]
fn a_file_is_saved_atomically() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = file(&scenario(), trace());
    let read = |path: &Path| std::fs::read_to_string(path);
    let path = folder.path().join("new").join("one.json");
    file.save(&path).expect("missing folders are made");
    assert_eq!(read(&path).expect("it is there"), file.to_json());
    write_whole(&path, "another").expect("it is replaced");
    assert_eq!(read(&path).expect("it is there"), "another");
    assert_eq!(file_names(folder.path().join("new")), ["one.json"], "nothing else is left behind");
    // A file where a folder should be, and a folder where the file should be.
    let below = path.join("two.json");
    let taken = folder.path().join("new");
    for refused in [below.as_path(), taken.as_path()] {
        let error = file.save(refused).expect_err("it cannot be written");
        assert!(matches!(error, FileError::Unwritable { .. }), "{error}");
        // What precedes it depends on the operating system.
        pin(error.to_string().rsplit("; ").next().expect("a message"));
    }
    assert_eq!(read(&path).expect("it is there"), "another", "what was there is as it was");
    assert_eq!(
        (file_names(folder.path()), file_names(&taken)),
        (vec!["new".into()], vec!["one.json".into()])
    );
}

#[test]
fn a_file_restores_the_links_and_the_cluster_it_was_saved_with() {
    let fifo = edited(scenario().links(Links::Fifo), |it| it.nodes = 3);
    let steps = vec![
        input_step(0, Order::Send(B, 1)),
        input_step(0, Order::Send(B, 2)),
        deliver(1),
        deliver(2),
    ];
    let restored = file(&fifo, steps).restore(scenario());
    assert_eq!((restored.nodes, restored.links), (3, Links::Fifo));
}
