//! Bugs of a program are violations, and limits of the harness are inconclusive.

use std::fs::File;
use std::io::{Read, Write};

use rustix::fs::FallocateFlags;
use splitbrain::engine::{Interrupt, NoObserver, Replay, replay};
use splitbrain::explore::{Limits, explore};
use splitbrain::shrink::{Effort, Minimality, shrink};
use splitbrain::{Act, ClientId, NodeId, Scenario, Step, To, Verdict, data};
use splitbrain_process::{Host, Process, Program};
use test_support::golden::{first_clause, pin};

#[data(Copy, Saved)]
enum Action {
    Nothing,
    Prepare,
    /// Reports an error if `Prepare` came first, and otherwise makes an unsupported call.
    FailIfPrepared,
    Chroot,
    Spawn,
    CollapseRange,
    LimitFiles(u64),
    ResetSigpipe,
    LogForever,
    WriteForever,
    Timestamp,
    Panic,
    PanicInTask,
    Exit,
    Abort,
    Overflow,
    Spin,
    ReadAtEndForever,
}

#[data(Saved)]
struct Obedient;

#[inline(never)]
fn change_root() {
    let _ = std::hint::black_box(std::os::unix::fs::chroot("/a"));
}

fn recurse(depth: u64) -> u64 {
    if std::hint::black_box(true) {
        recurse(std::hint::black_box([depth; 64])[7] + 1) + 1
    } else {
        0
    }
}

impl Program for Obedient {
    type Input = Action;
    type Event = Result<String, String>;

    #[tokio::main(flavor = "current_thread")]
    async fn run(self, host: Host<Self>) {
        let mut is_prepared = false;
        let file = || File::create("/file").unwrap();
        loop {
            match host.input().await {
                Action::Nothing => {}
                Action::Prepare => is_prepared = true,
                Action::FailIfPrepared if is_prepared => host.emit(Err("prepared".into())),
                Action::FailIfPrepared | Action::Chroot => change_root(),
                Action::Spawn => drop(std::process::Command::new("/absent").status()),
                Action::CollapseRange => {
                    let mode = FallocateFlags::COLLAPSE_RANGE;
                    rustix::fs::fallocate(file(), mode, 0, 1).unwrap();
                }
                Action::LimitFiles(limit) => crate::ffi::limit_open_files(limit),
                Action::ResetSigpipe => {
                    crate::ffi::reset_sigpipe();
                    let (_, writer) = std::io::pipe().unwrap();
                    let _ = rustix::io::write(writer, b"x");
                }
                Action::LogForever => loop {
                    println!("retrying");
                },
                Action::WriteForever => loop {
                    file().write_all(&vec![0; 1 << 20]).unwrap();
                },
                Action::ReadAtEndForever => while std::io::stdin().read(&mut [0]).is_ok() {},
                Action::Timestamp => host.emit(Ok(crate::ffi::rdtsc().to_string())),
                Action::Panic => {
                    eprintln!("last words");
                    panic!("as asked")
                }
                Action::PanicInTask => drop(tokio::spawn(async { panic!("in a task") })),
                Action::Exit => std::process::exit(3),
                Action::Abort => std::process::abort(),
                Action::Overflow => drop(std::thread::spawn(|| recurse(0)).join()),
                Action::Spin => loop {
                    std::hint::spin_loop();
                },
            }
            host.emit(Ok("done".into()));
        }
    }
}

fn with_inputs(inputs: &[Action]) -> Scenario<Process<Obedient>> {
    crate::scenario(Obedient, &["a"]).client(inputs.iter().map(|it| (To::Any, *it)))
}

fn steps(inputs: &[Action]) -> Vec<Step<Process<Obedient>>> {
    let step =
        |input: &Action| Step::new(NodeId(0), Act::Input { client: ClientId(0), input: *input });
    inputs.iter().map(step).collect()
}

fn inconclusive_reason(verdict: Verdict) -> String {
    let Verdict::Inconclusive { why: reason, .. } = verdict else { panic!("{verdict}") };
    reason
}

#[test]
fn an_unsupported_call_is_inconclusive_in_both_engines_and_names_its_caller() {
    with_inputs(&[Action::Nothing]).explore().assert_holds();
    let scenario = with_inputs(&[Action::Nothing, Action::Chroot]);
    for checked in [scenario.explore(), scenario.simulate(4, 1)] {
        assert!(checked.counterexample.is_none());
        let reason = inconclusive_reason(checked.verdict);
        // The outer callers depend on inlining.
        let (start, _) = reason.split_once("`all::failures::change_root`").expect(&reason);
        pin(start.trim_end());
    }
    let reason = inconclusive_reason(with_inputs(&[Action::Spawn]).explore().verdict);
    assert!(reason.contains("a needs a child process"), "{reason}");
}

#[test]
fn a_call_whose_effect_is_not_simulated_is_inconclusive() {
    for input in [Action::CollapseRange, Action::LimitFiles(32)] {
        pin(&first_clause(&inconclusive_reason(with_inputs(&[input]).explore().verdict)));
    }
    // Many servers raise the limit to its maximum.
    with_inputs(&[Action::LimitFiles(1 << 16)]).explore().assert_holds();
}

#[test]
fn the_default_action_of_sigpipe_kills_a_service() {
    let checked = with_inputs(&[Action::ResetSigpipe]).explore();
    assert!(checked.assert_violates("no-panic").reason.contains("SIGPIPE"));
}

#[test]
fn a_step_with_endless_output_is_inconclusive() {
    for input in [Action::LogForever, Action::WriteForever] {
        pin(&first_clause(&inconclusive_reason(with_inputs(&[input]).explore().verdict)));
    }
}

#[test]
fn an_unsupported_call_is_inconclusive_in_a_search_on_two_threads() {
    let inputs =
        [Action::Nothing, Action::Nothing, Action::Prepare, Action::Nothing, Action::Chroot];
    let scenario = crate::scenario(Obedient, &["a", "b"]).client(inputs.map(|it| (To::Any, it)));
    let limits = Limits { threads: 2, ..Limits::default() };
    let explored = explore(&scenario, &limits, &mut NoObserver).unwrap();
    assert!(inconclusive_reason(explored.evidence.verdict()).contains("`chroot`"));
}

#[test]
fn a_replay_that_meets_an_unsupported_call_has_no_result() {
    let replayed = || replay(&with_inputs(&[]), &steps(&[Action::Chroot]), None);
    assert!(Interrupt::default().run(replayed).unwrap_err().contains("`chroot`"));
    assert!(std::panic::catch_unwind(replayed).is_err(), "without an interrupt, it unwinds");
}

#[test]
fn shrinking_that_meets_an_unsupported_call_keeps_the_violation_and_claims_nothing() {
    let inputs = [Action::Prepare, Action::FailIfPrepared];
    let (scenario, trace) = (with_inputs(&inputs), steps(&inputs));
    let shrunk = shrink(&scenario, &trace, "correct", None, Effort::default(), &mut NoObserver);
    let shrunk = shrunk.unwrap();
    assert_eq!((&shrunk.trace, shrunk.minimality), (&trace, Minimality::AsFound));
    assert!(matches!(replay(&scenario, &shrunk.trace, None), Replay::Breaks { steps: 2, .. }));
}

#[test]
fn a_node_that_is_not_deterministic_is_inconclusive() {
    let reason = inconclusive_reason(with_inputs(&[Action::Timestamp]).explore().verdict);
    assert!(reason.contains("not deterministic"), "{reason}");
}

#[test]
fn a_node_that_dies_or_never_yields_violates_no_panic() {
    for input in [
        Action::Panic,
        Action::PanicInTask,
        Action::Exit,
        Action::Abort,
        Action::Overflow,
        Action::Spin,
        Action::ReadAtEndForever,
    ] {
        let logs = matches!(input, Action::Panic);
        let mut scenario = with_inputs(&[Action::Nothing, input]);
        scenario.protocol.cpu_seconds(1);
        let checked = scenario.explore();
        let reason = &checked.assert_violates("no-panic").reason;
        pin(&if logs { reason.clone() } else { first_clause(reason) });
    }
}

#[test]
fn bad_host_names_are_refused() {
    for hosts in [&[][..], &["a", "a"], &["localhost"], &["a b"], &["10.0.0.1"]] {
        assert!(std::panic::catch_unwind(|| Process::new(Obedient, hosts)).is_err(), "{hosts:?}");
    }
}

#[test]
fn a_panic_is_quoted_as_written() {
    #[data(Saved)]
    struct Panics;

    impl Program for Panics {
        type Input = ();
        type Event = ();

        fn run(self, _: Host<Self>) {
            panic!("peer n0 is unknown")
        }
    }

    let checked = Process::scenario("panics", Panics, &["alice"]).explore();
    let verdict = checked.verdict.to_string();
    assert!(verdict.contains("alice's handler panicked: peer n0 is"), "{verdict}");
    let trace = checked.render().unwrap();
    assert!(trace.remarks.iter().all(|(after, _)| *after <= trace.steps.len()));
}
