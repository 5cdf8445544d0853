//! The usual slips of a newcomer. Each ends soon, with a message that names the cause.

#![expect(clippy::disallowed_types, reason = "one of the slips")]

use std::collections::HashMap;
use std::process::Command;
use std::time::Duration;

use splitbrain::testing::{CheckOptions, SimulationOptions};
use splitbrain::{
    Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Units, Verdict, data, violated,
};
use test_support::child::in_child;
use test_support::deadline::TimedCommand;
use test_support::golden::{line_with, panic_message, pin_masked};

#[data(Saved, Copy)]
enum Slip {
    EndlessLoop,
    HashOrder,
    MissingNode,
    HugeState,
    DoublingState,
    EndlessTimeout,
    UnexpectedTimeout,
    WallClock,
}

#[data(Saved)]
enum Timer {
    Retry,
}

fn hang() -> ! {
    loop {
        std::thread::sleep(Duration::from_millis(100));
    }
}

impl Protocol for Slip {
    type State = Vec<u64>;
    type Message = u64;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Vec<u64> {
        out.broadcast(0);
        vec![0; if *self == Slip::HugeState { 16_384 } else { 1 }]
    }

    fn on_message(&self, state: &mut Vec<u64>, from: NodeId, n: u64, out: &mut Outbox<Self>) {
        match self {
            Slip::EndlessLoop => hang(),
            Slip::HashOrder => {
                let peers: HashMap<NodeId, u64> = out.peers().zip(1..).collect();
                state[0] = *peers.values().next().unwrap();
            }
            Slip::MissingNode => out.send(NodeId(3), n),
            Slip::HugeState => {
                state[n as usize % 16_384] = from.index() as u64;
                out.send(from, n + 1);
            }
            Slip::DoublingState => {
                state.extend(state.clone()); // A merge that forgets to remove duplicates.
                out.send(from, n);
            }
            Slip::UnexpectedTimeout | Slip::EndlessTimeout => out.set_timer(Timer::Retry, 1.s()),
            Slip::WallClock => {
                state[0] = std::time::UNIX_EPOCH.elapsed().unwrap().as_nanos() as u64
            }
        }
    }

    fn on_timeout(&self, _: &mut Vec<u64>, _: Timer, _: &mut Outbox<Self>) {
        assert!(*self == Slip::EndlessTimeout, "no timer is expected");
        hang();
    }
}

fn scenario(slip: Slip) -> Scenario<Slip> {
    Scenario::new("slips", slip, 3).goal(Goal::node("started", "A node is up.", |node| node.up))
}

fn briefly(slip: Slip) -> Verdict {
    let options = CheckOptions::new().time(Duration::from_secs(5)).memory(500 << 20);
    scenario(slip).check_using(&options).verdict
}

#[test]
fn common_slips_are_named() {
    scenario(Slip::HashOrder).check().assert_violates("deterministic");
    scenario(Slip::WallClock).check().assert_violates("deterministic");
    scenario(Slip::MissingNode).check().assert_violates("no-panic");
    scenario(Slip::UnexpectedTimeout).check().assert_violates("no-panic");
}

#[test]
fn a_huge_state_obeys_the_limits() {
    assert!(matches!(
        briefly(Slip::HugeState),
        Verdict::Violated { .. } | Verdict::Inconclusive { .. }
    ));
}

#[test]
fn a_message_to_a_missing_node_names_the_line_that_sends_it() {
    line_with(&panic_message(|| scenario(Slip::MissingNode).check().assert_holds()), "slips.rs:");
}

const ONE_SECOND: [(&str, &str); 1] = [("SPLITBRAIN_POLL_SECONDS", "1")];

#[test]
fn an_endless_loop_is_named_and_ends_the_process_after_the_time_limit() {
    let Some((code, printed)) = in_child(&ONE_SECOND, || drop(briefly(Slip::EndlessLoop))) else {
        return;
    };
    assert_eq!(code, Some(3), "{printed}");
    line_with(line_with(&printed, "warning:"), "'s handler for the message of type `u64` from n");
    line_with(&printed, "inconclusive: out of time: the limit is 5s");
}

#[test]
fn an_endless_timeout_is_named_in_a_simulation() {
    let work = || {
        drop(
            scenario(Slip::EndlessTimeout)
                .simulate_using(&SimulationOptions::new(1, 1).time(Duration::from_secs(1))),
        )
    };
    let Some((code, printed)) = in_child(&ONE_SECOND, work) else { return };
    assert_eq!(code, Some(3), "{printed}");
    pin_masked(line_with(&printed, "warning:"));
    pin_masked(line_with(&printed, "inconclusive:"));
}

#[test]
fn a_stuck_handler_does_not_end_the_process_before_the_time_limit() {
    let work = || {
        std::thread::spawn(|| drop(scenario(Slip::EndlessLoop).check()));
        std::thread::sleep(Duration::from_secs(5));
    };
    let Some((code, printed)) = in_child(&ONE_SECOND, work) else { return };
    assert!(code == Some(0) && printed.contains("has not returned"), "{printed}");
}

#[test]
fn a_doubling_state_is_named_at_the_memory_limit() {
    let work = || {
        let scenario = scenario(Slip::DoublingState);
        let options = CheckOptions::new().memory(100 << 20);
        let searched = scenario.check_using(&options.clone().no_simulation());
        for checked in [scenario.check_using(&options), searched, scenario.simulate(1, 1)] {
            assert!(matches!(checked.verdict, Verdict::Inconclusive { .. }), "{}", checked.verdict);
            line_with(line_with(&checked.verdict.to_string(), "out of memory"), "the state of n");
        }
    };
    let Some((code, printed)) = in_child(&[], work) else { return };
    assert_eq!(code, Some(0), "{printed}");
}

/// Returns the errors of compiling `code` with the newest build of the engine.
fn compile_errors(code: &str) -> String {
    let program = std::env::current_exe().unwrap();
    let libraries = program.parent().unwrap();
    let files = std::fs::read_dir(libraries).unwrap().map(|entry| entry.unwrap().path());
    let engines = files.filter(|path| {
        let name = path.file_name().unwrap().to_string_lossy();
        name.starts_with("libsplitbrain-") && name.ends_with(".rlib")
    });
    let engine = engines.max_by_key(|path| path.metadata().unwrap().modified().unwrap()).unwrap();
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("slip.rs"), code).unwrap();
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition=2024", "--crate-type=lib", "--emit=metadata", "slip.rs", "-L"]);
    rustc.arg(libraries).arg("--extern").arg(format!("splitbrain={}", engine.display()));
    String::from_utf8(rustc.current_dir(&folder).output_in_time().unwrap().stderr).unwrap()
}

#[test]
fn a_missing_saved_says_what_to_write() {
    for (protocol, message) in [("", "Saved"), ("Saved", "")] {
        let errors = compile_errors(&format!(
            "use splitbrain::*;
            #[data({protocol})] pub struct P;
            #[data({message})] pub struct M;
            impl Protocol for P {{
                type State = (); type Message = M; type Timer = (); type Input = (); type Event = ();
                fn start(&self, _: &mut Outbox<P>) {{}}
                fn on_message(&self, _: &mut (), _: NodeId, _: M, _: &mut Outbox<P>) {{}}
            }}
            pub fn test() {{ Scenario::new(\"p\", P, 1).check().assert_holds(); }}"
        ));
        line_with(&errors, "write `#[data(Saved)]` above `P`");
    }
}

#[test]
fn a_hash_table_says_what_to_write() {
    let items = [
        "pub struct S { pub votes: HashMap<u8, u8> }",
        "pub struct S(pub(crate) Vec<HashSet<u8>>);",
        "pub enum S { Idle, Leading { votes: HashSet<u8> } }",
    ];
    for item in items {
        let code = |names| format!("pub use std::collections::{names}; #[splitbrain::data] {item}");
        line_with(&compile_errors(&code("*")), "write `BTreeMap` for `HashMap`");
        assert_eq!(compile_errors(&code("{BTreeMap as HashMap, BTreeSet as HashSet}")), "");
    }
}

#[test]
fn a_strategy_for_strings_says_what_to_add() {
    let errors = |strategy: &str| {
        compile_errors(&format!(
            "use splitbrain::{{strategies::*, *}};
            pub fn inputs() -> RandomInputs<String> {{ RandomInputs::{strategy} }}
            pub fn numbers() -> impl Strategy<Value = u8> {{ any::<u8>() }}"
        ))
    };
    for strategy in [
        "new(any::<String>())",
        "new(any::<(u8, String)>().prop_map(|pair| pair.1))",
        r#"new("[a-z]{1,3}")"#,
        r#"numbered(|_, _| "[a-z]{1,3}")"#,
    ] {
        line_with(&errors(strategy), r#"add `proptest = "1"`"#);
    }
    assert_eq!(errors("new(any::<char>().prop_map(String::from))"), "");
}

#[test]
fn a_long_trace_prints_its_end() {
    let few = Invariant::<Slip>::node("few", "Few messages are sent.", |_, _, node| {
        if node.state[60] == 0 { Ok(()) } else { violated("there are many") }
    });
    let options = SimulationOptions::new(100, 1).shrink_tries(0);
    let checked = scenario(Slip::HugeState).invariant(few).simulate_using(&options);
    let message = panic_message(|| checked.assert_holds());
    assert!(message.lines().count() < 200, "{message}");
    line_with(line_with(&message, "earlier steps not shown"), "in full");
    line_with(&message, "✗");
}
