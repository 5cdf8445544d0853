//! Panics on two lines are two failures, even if their messages are equal.

use splitbrain::catalog::{AnyModel, Scenarios};
use splitbrain::engine::{NoObserver, Replay};
use splitbrain::explore::{Limits, distinct_counterexamples};
use splitbrain::shrink::{Effort, shrink};
use splitbrain::simulate::{Campaign, SimulationConfig};
use splitbrain::testing::{CheckOptions, Checked, SimulationOptions, assert_reproduces};
use splitbrain::*;
use test_support::engine::with_scripts;
use test_support::engine::{request, require, run_campaign};
use test_support::golden::panic_message;

/// Reads and writes a value that is never there. It does so at once, or after a delay.
#[data(Saved)]
struct TwoBugs {
    waits: bool,
}

#[data(Saved, Copy)]
enum Request {
    Read,
    Write,
    Idle,
}

const READ: u32 = line!() + 4;
const WRITE: u32 = READ + 1;
fn serve(value: Option<u8>, request: Request) -> u8 {
    match request {
        Request::Read => value.unwrap(),
        Request::Write => value.unwrap() + 1,
        Request::Idle => 0,
    }
}

impl Protocol for TwoBugs {
    type State = Option<u8>;
    type Message = Nothing;
    type Timer = Request;
    type Input = Request;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Option<u8> {
        None
    }
    fn on_message(&self, _: &mut Option<u8>, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, value: &mut Option<u8>, request: Request, out: &mut Outbox<Self>) {
        if self.waits { out.set_timer(request, 1.ms()) } else { _ = serve(*value, request) }
    }
    fn on_timeout(&self, value: &mut Option<u8>, request: Request, _: &mut Outbox<Self>) {
        serve(*value, request);
    }
}

fn scenario(waits: bool) -> Scenario<TwoBugs> {
    Scenario::new("two", TwoBugs { waits }, 1)
        .client([(To::Any, Request::Read)])
        .client([(To::Any, Request::Write)])
        .goal(Goal::node("up", "It runs.", |node| node.up))
        .simulation(SimulationConfig::default().lasts(2.s(), 1.s()))
}

fn site(line: u32) -> String {
    format!("panic_lines.rs:{line}")
}

/// Asserts that a check reports the panic of a line besides those that are known.
fn assert_reports<P: Saved>(checked: &Checked<P>, line: u32) {
    let message = panic_message(|| checked.assert_no_violation_except_known());
    // What follows the line depends on `RUST_BACKTRACE`.
    let sites = [";", "\n"].map(|end| site(line) + end);
    assert!(sites.iter().any(|site| message.contains(site)), "{message}");
}

fn check<P: Saved>(scenario: &Scenario<P>, invariant: &str, known: &[String]) -> Checked<P> {
    let options = CheckOptions::new().budget(0.01).no_warnings();
    scenario.check_using(&known.iter().fold(options, |it, at| it.known_violation(invariant, at)))
}

#[test]
fn either_line_can_be_set_aside_without_the_other() {
    let scenario = scenario(false);
    for (known, other) in [(READ, WRITE), (WRITE, READ)] {
        let at = site(known);
        let searched = CheckOptions::new().no_simulation().known_violation("no-panic", &at);
        assert_reports(&scenario.check_using(&searched), other);
        let simulated = SimulationOptions::new(50, 1).known_violation("no-panic", &at);
        assert_reports(&scenario.simulate_using(&simulated), other);
    }
    check(&scenario, "no-panic", &[READ, WRITE].map(site)).assert_no_violation_except_known();
}

#[test]
fn a_line_is_named_as_the_report_prints_it_and_not_by_a_part() {
    let only_reads = with_scripts(scenario(false), |scripts| scripts.truncate(1));
    let message = panic_message(|| only_reads.explore().assert_holds());
    let printed = message.split_whitespace().find(|word| word.contains("panic_lines.rs:")).unwrap();
    for text in [printed.to_string(), format!("panicked at {printed}")] {
        check(&only_reads, "no-panic", &[text]).assert_no_violation_except_known();
    }
    for part in [site(READ / 10), site(READ * 10), format!("lines.rs:{READ}"), READ.to_string()] {
        assert_reports(&check(&only_reads, "no-panic", &[part]), READ);
    }
}

#[test]
fn the_lines_of_a_predicate_differ_too() {
    let mut scenario = scenario(true).invariant(Invariant::node("ready", "", |_, _, node| {
        node.timers.iter().for_each(|(request, _)| _ = serve(node.state, *request));
        Ok(())
    }));
    assert_reports(&check(&scenario, "ready", &[site(READ)]), WRITE);

    scenario.invariants = vec![Invariant::history("ready", "", (), |(), seen| {
        if let Observed::Input { input, state, .. } = seen {
            serve(**state, **input);
        }
        Ok(())
    })];
    assert_reports(&check(&scenario, "ready", &[site(READ)]), WRITE);
}

#[test]
fn the_line_of_a_handler_is_set_aside_under_the_property_that_has_reported_it() {
    let idle = Invariant::<TwoBugs>::converges("idle", "", 1.s(), |_, nodes| {
        require(nodes[0].timers.is_empty(), "it waits")
    });
    let scenario = scenario(true).invariant(idle);
    scenario.explore().assert_violates("idle");
    assert_reports(&check(&scenario, "idle", &[site(READ)]), WRITE);
    check(&scenario, "idle", &[READ, WRITE].map(site)).assert_no_violation_except_known();
}

#[test]
fn a_campaign_keeps_both_also_after_resuming_and_across_shards() {
    let scenario = scenario(false);
    let campaign = |runs| Campaign { keep_going: true, keeps: 5, ..Campaign::new(runs, 1) };
    let simulated = run_campaign(&scenario, &campaign(20));
    let failures = Vec::from_iter(simulated.failure.iter().chain(&simulated.others));
    assert_eq!(failures.len(), 2);
    assert_eq!(failures[0].violation, failures[1].violation);
    let expected = Vec::from_iter(failures.iter().map(|failure| (failure.run, failure.alike)));

    let model: &dyn AnyModel = &Scenarios::new("two").check(scenario);
    let request = request("two", None);
    let (mut resumed, mut merged) = (None, None);
    for run in 0..20 {
        let longer = Campaign { from: resumed, ..campaign(run + 1) };
        let (state, _) = model.run_shard(&request, &longer, &mut drop, &mut NoObserver).unwrap();
        resumed = Some(Box::new(state));

        let (one, mut digests) = (Campaign { first: run, ..campaign(1) }, Vec::new());
        let on_digest = &mut |digest| digests.push(digest);
        let (shard, _) = model.run_shard(&request, &one, on_digest, &mut NoObserver).unwrap();
        let all = Campaign { from: merged, ..campaign(20) };
        merged = Some(Box::new(model.append_shard(&request, &all, &shard, &digests).unwrap()));
    }
    for state in [resumed, merged] {
        let kept = state.unwrap().kept;
        assert_eq!(Vec::from_iter(kept.iter().map(|kept| (kept.run, kept.alike))), expected);
    }
}

#[test]
fn a_search_lists_both() {
    // The steps of a choice are of one kind.
    #[data(Saved)]
    struct Chooses;
    impl Transitions for Chooses {
        type State = u8;
        type Action = u8;

        fn first(&self) -> Vec<u8> {
            vec![0]
        }
        fn next(&self, _: &u8, enabled: &mut Enabled<'_, Self>) {
            enabled.add(0, |_| _ = serve(None, Request::Read));
            enabled.add(1, |_| _ = serve(None, Request::Write));
        }
    }
    let (scenario, limits) = (Scenario::of("two", Chooses), Limits::default());
    let found = distinct_counterexamples(&scenario, "no-panic", 5, &limits, &mut NoObserver);
    assert_eq!(found.unwrap().len(), 2);
    assert_reports(&check(&scenario, "no-panic", &[site(READ)]), WRITE);
}

#[test]
fn the_choices_of_a_start_keep_their_lines() {
    #[data(Saved)]
    struct Starts;
    impl Protocol for Starts {
        type State = u8;
        type Message = Nothing;
        type Timer = Nothing;
        type Input = Nothing;
        type Event = Nothing;

        fn start(&self, out: &mut Outbox<Self>) -> u8 {
            serve(None, [Request::Idle, Request::Read, Request::Write][out.choose(3) as usize])
        }
        fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    }
    let (scenario, limits) = (Scenario::new("starts", Starts, 2), Limits::default());
    for (known, other) in [(READ, WRITE), (WRITE, READ)] {
        let options = CheckOptions::new().no_simulation().known_violation("no-panic", &site(known));
        assert_reports(&scenario.check_using(&options), other);
    }
    let found = distinct_counterexamples(&scenario, "no-panic", 5, &limits, &mut NoObserver);
    assert_eq!(found.unwrap().len(), 2);
}

#[test]
fn neither_shrinks_into_the_other() {
    // A write needs three steps, and a read only one.
    #[data(Saved)]
    struct Late;
    impl Protocol for Late {
        type State = u8;
        type Message = Nothing;
        type Timer = Nothing;
        type Input = Request;
        type Event = Nothing;

        fn start(&self, _: &mut Outbox<Self>) -> u8 {
            0
        }
        fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
        fn on_input(&self, idle: &mut u8, request: Request, _: &mut Outbox<Self>) {
            match request {
                Request::Idle => *idle += 1,
                _ => _ = serve(None, if *idle < 2 { Request::Read } else { Request::Write }),
            }
        }
    }
    let scenario = Scenario::new("late", Late, 1)
        .client([(To::Any, Request::Idle); 6])
        .client([(To::Any, Request::Write)]);
    let step = |client, input| Step::new(NodeId(0), Act::Input { client: ClientId(client), input });
    let trace = [vec![step(0, Request::Idle); 6], vec![step(1, Request::Write)]].concat();

    let shrunk = shrink(&scenario, &trace, "no-panic", None, Effort::default(), &mut NoObserver);
    assert_eq!(shrunk.unwrap().trace, trace[4..]);
}

#[test]
fn a_file_survives_a_moved_line() {
    let checked = scenario(false).explore();
    let mut file = checked.assert_violates("no-panic").clone();
    assert!(!file.to_json().contains(".rs"));

    // The other line now stands for the same code in another place.
    let Act::Input { input, .. } = &mut file.steps[0].act else { panic!("{:?}", file.steps) };
    *input = if *input == Request::Read { Request::Write } else { Request::Read };
    assert!(matches!(file.replay(&scenario(false)), Replay::Breaks { .. }));
    let folder = tempfile::tempdir().unwrap();
    file.save(&folder.path().join("moved.json")).unwrap();
    assert_reproduces(&folder, &[scenario(false)]);
}
