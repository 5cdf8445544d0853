//! Clusters that run by themselves in `play`, and simulated runs that it opens.

#[path = "../../../tests/guard/curator.rs"]
mod curator;

use serde_json::{Value, json};
use splitbrain::catalog::{AnyModel, Engine, Request, Scenarios};
use splitbrain::engine::{Replay, replay};
use splitbrain::internal::{Action, LiveRun};
use splitbrain::play::{Play, save_simulation};
use splitbrain::simulate::{Fault, Plan, SimulationConfig, plan_of, record};
use splitbrain::{
    Faults, Goal, Invariant, Links, NodeId, Nothing, Outbox, Protocol, Scenario, Units, data,
};
use splitbrain_cli::inside::catalog;
use test_support::effort;
use test_support::engine::require;
use test_support::files::read_text;
use test_support::golden::pin;
use test_support::live::disturb;
use test_support::random::Rng;

use super::{REPOSITORY, parse_json, splitbrain};

fn live(model: &str, scenario: &str) -> LiveRun {
    let request = Request { scenario: scenario.to_string(), ..Request::default() };
    let play = catalog().model(model).expect("a model").play(&request).expect("a scenario");
    play.live("").expect("a model")
}

fn frames(run: &mut LiveRun, from: usize, to: usize) -> Value {
    parse_json(&run.frames(from, to).expect("steps"))
}

/// Returns the steps of one kind between two positions.
fn steps(run: &mut LiveRun, (from, to): (usize, usize), kind: &str) -> Vec<Value> {
    let frames = frames(run, from, to);
    frames["steps"]
        .as_array()
        .expect("steps")
        .iter()
        .filter(|it| it["kind"] == kind)
        .cloned()
        .collect()
}

/// n0 sends n1 the next number every second.
#[data(Saved)]
struct Counter;

impl Protocol for Counter {
    type State = u32;
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        if out.me() == NodeId(0) {
            out.set_timer((), 1.s());
        }
        0
    }

    fn on_timeout(&self, count: &mut u32, (): (), out: &mut Outbox<Self>) {
        *count += 1;
        out.send(NodeId(1), *count);
        out.set_timer((), 1.s());
    }

    fn on_message(&self, last: &mut u32, _: NodeId, number: u32, _: &mut Outbox<Self>) {
        *last = number;
    }
}

fn counter(faults: Faults) -> Scenario<Counter> {
    Scenario::new("counter", Counter, 2).links(Links::Fifo).faults(faults)
}

fn start<P: Protocol>(scenario: &Scenario<P>) -> LiveRun {
    Play::new(scenario, &[]).live("").expect("a model")
}

#[test]
#[ignore = "slow"]
fn every_correct_model_survives_2000_steps_with_random_actions() {
    let mut failures = Vec::new();
    for model in catalog().models() {
        for engine in [Engine::Explore, Engine::Simulate] {
            let scenario = model.first_for(engine).expect("a scenario").name;
            // A protocol that terminates needs several runs.
            let (mut steps, mut runs) = (0, 0);
            while steps < effort::by_size(2_000, 2_000, 20_000) {
                let mut run = live(model.name(), scenario);
                let (at, _) = disturb(&mut run, 2_000, &mut Rng::split_mix(runs));
                assert!(at > 0, "{} {scenario}", model.name());
                let last = frames(&mut run, at - 1, at);
                let broken = &last["steps"][0]["violations"];
                if run.violation(at).is_some() || *broken != json!([]) {
                    failures.push(format!(
                        "{} {scenario} {runs}: {broken} {}",
                        model.name(),
                        last["end"]
                    ));
                }
                (steps, runs) = (steps + at, runs + 1);
            }
            println!("{} {scenario}: {steps} steps in {runs} runs", model.name());
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn scenarios_do_not_fail_for_settings_that_do_not_fit_them() {
    for (model, scenario) in [
        ("raft_membership", "add"),
        ("replicated_lock", "release"),
        ("swim", "wide"),
        ("swim", "patient"),
        ("swim", "storm-lossy"),
        ("crdt", "sequence"),
        ("clocks", "hybrid"),
    ] {
        let mut run = live(model, scenario);
        for (at, action) in [(0, Action::Clients(true)), (60, Action::Move(0)), (200, Action::Heal)]
        {
            let at = run.advance(at);
            if run.actions(at).expect("a position").contains(&action) {
                run.act(at, &action).expect("it was offered");
            }
        }
        let end = run.advance(400);
        assert_eq!((end > 60, run.violation(end)), (true, None), "{model} {scenario}");
    }
}

#[test]
fn a_scenario_whose_invariant_needs_every_node_refuses_a_crash() {
    for (model, scenario, node) in [
        ("paxos", "wide-reliable", 0),
        ("primary_backup", "wide-two", 2),
        ("election", "wide-ring", 0),
        ("swim", "patient", 1),
    ] {
        assert!(live(model, scenario).act(0, &Action::Crash(node)).is_err(), "{model}");
    }
}

#[test]
fn a_saved_run_claims_no_violation_that_the_page_has_not_shown() {
    let sends = Invariant::<Counter>::recovers(
        "sends",
        "n1 gets a number.",
        Default::default(),
        |_, nodes| require(nodes[1].state > 0, "it has none"),
    );
    let scenario = counter(Faults { crashes: 1, ..Faults::NONE }).invariant(sends);
    let model: &dyn AnyModel = &Scenarios::new("counter").check(scenario);
    let request = Request { scenario: "counter".to_string(), ..Request::default() };
    let mut run = model.play(&request).expect("a scenario").live("").expect("a model");
    let at = run.act(0, &Action::Crash(0)).expect("a crash");
    assert_ne!(parse_json(&run.save(at).expect("a file"))["invariant"], "sends");
}

#[test]
fn a_draft_without_code_for_the_page_survives_random_actions() {
    let scenario = curator::scenario(false);
    let mut run = start(&scenario);
    let (at, _) = disturb(&mut run, 2_000, &mut Rng::split_mix(0));
    assert!(at >= 2_000, "{at} steps: {:?}", run.violation(at));
    assert_eq!(replay(&scenario, &run.trace(at), None), Replay::RanToEnd);
}

#[test]
fn a_healthy_raft_keeps_its_leader_and_commits_commands() {
    let mut run = live("raft", "election");
    let actions = run.actions(50).expect("steps");
    let request = actions.iter().find(|it| matches!(it, Action::Request(..))).expect("a leader");
    run.act(50, request).expect("it was offered");
    let timeouts = steps(&mut run, (50, 400), "timeout");
    assert!(timeouts.len() > 50 && timeouts.iter().all(|it| it["subject"]["text"] == "Heartbeat"));
    for node in run.menu(400).expect("steps")["nodes_in_full"].as_array().expect("nodes") {
        let commit = node["fields"].as_array().expect("fields").iter().find(|it| it[0] == "commit");
        assert_eq!(commit.expect("a field")[1]["fields"][0][1]["text"], "1", "{node}");
    }
}

#[test]
fn a_split_holds_messages_unless_the_scenario_allows_loss() {
    for (drops, lost, first_after) in [(0, 0, "1"), (1, 5, "6")] {
        let mut run = start(&counter(Faults { drops, ..Faults::NONE }));
        run.act(0, &Action::Move(1)).expect("a split");
        assert_eq!(steps(&mut run, (0, 10), "deliver").len(), 0);
        assert_eq!(steps(&mut run, (0, 10), "drop").len(), lost);
        run.act(10, &Action::Heal).expect("a split");
        assert_eq!(steps(&mut run, (10, 20), "deliver")[0]["subject"]["text"], first_after);
    }
}

#[test]
fn a_pause_holds_the_timers_of_a_node_and_what_it_has_just_sent() {
    let mut run = start(&counter(Faults::NONE));
    run.act(1, &Action::Pause(0)).expect("a pause");
    assert_eq!(run.advance(10), 1);
    assert_eq!(frames(&mut run, 1, 10)["end"]["is_idle"], true);
    run.act(1, &Action::Resume(0)).expect("a pause");
    assert_eq!(steps(&mut run, (1, 2), "deliver")[0]["sent_at"], 1);
}

#[test]
fn an_action_that_the_scenario_rules_out_says_why() {
    let crash_stop = || start(&counter(Faults { crashes: 1, ..Faults::NONE }));
    for (mut run, allowed, refused) in [
        (start(&counter(Faults::NONE)), Action::Pause(1), Action::Crash(0)),
        (crash_stop(), Action::Crash(0), Action::Restart(0)),
        (crash_stop(), Action::Crash(0), Action::Crash(1)),
        (crash_stop(), Action::Move(0), Action::Move(1)),
        (crash_stop(), Action::Move(0), Action::Pause(9)),
        (live("chain", "crash"), Action::Crash(1), Action::Crash(0)),
        (live("raft", "storm-busy"), Action::Crash(0), Action::Move(1)),
    ] {
        let at = run.act(0, &allowed).expect("it is allowed");
        let before = frames(&mut run, 0, 5);
        pin(&run.act(at, &refused).expect_err("it is ruled out"));
        assert_eq!(frames(&mut run, 0, 5), before);
    }
}

#[test]
fn a_run_passes_the_state_constraint_and_ends_at_the_stated_limit() {
    let scenario = counter(Faults::NONE).node_constraint("up to 3", |_, _, node| node.state <= 3);
    let (mut run, max) = (start(&scenario), LiveRun::MAX_STEPS);
    assert_eq!(run.advance(usize::MAX), max);
    let last = frames(&mut run, max - 1, max + 1);
    assert_eq!(last["steps"][0]["is_outside_constraint"], true);
    pin(&last["end"]["text"]);
    pin(&run.act(max, &Action::Pause(0)).expect_err("the limit"));
}

#[test]
fn a_watched_run_is_the_simulated_one() {
    for links in [Links::Fifo, Links::Set] {
        let scenario = counter(Faults { drops: 1, ..Faults::NONE }).links(links);
        for number in 0..5 {
            let plan = plan_of(&scenario, 7, number);
            let mut run =
                Play::new(&scenario, &[]).simulating(&plan, (7, number)).live("").expect("a run");
            assert_eq!(run.trace(usize::MAX), record(&scenario, &plan, (7, number), None).1);
        }
    }
}

#[test]
fn one_call_saves_the_page_of_a_run_that_passes_or_stalls() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join("run.html");
    let passes = counter(Faults { drops: 1, ..Faults::NONE });
    let never = Goal::nodes("never", "It is never reached.", |_, _| false);
    let stalls =
        passes.clone().simulation(SimulationConfig::default().progress(never.within(2.s())));
    let isolate =
        |node| Plan::fault_free(5.s()).fault(1_500.ms(), 2.s(), Fault::Isolate(NodeId(node)));
    for (scenario, is_stall) in [(&passes, false), (&stalls, true)] {
        save_simulation(scenario, &isolate(1), (1, 0), &path).expect("a page");
        let page = read_text(&path);
        let (_, data) = page.split_once("id=\"recording\">").expect("a recording");
        let live = &parse_json(data.split_once("</script>").expect("its end").0)["live"];
        assert_eq!(live["end"]["is_stall"], is_stall);
        let changes =
            [0, 1].map(|at| ["after", "time", "cut_off"].map(|key| &live["changes"][at][key]));
        assert_eq!(
            json!(changes),
            json!([[2, 1_500_000, [false, true]], [6, 3_500_000, [false, false]]])
        );
        assert_eq!(
            json!([live["steps"][5]["kind"], live["steps"][5]["time"]]),
            json!(["drop", 3_001_000])
        );
    }
    pin(&save_simulation(&passes, &isolate(2), (1, 0), &path).expect_err("no such node"));
}

#[test]
fn the_correct_protocol_departs_from_the_trace_of_a_bug() {
    let text = read_text(format!("{REPOSITORY}/counterexamples/raft-forgot-vote.json"));
    let play = catalog().model("raft").expect("a model").play_without_bug(&text, "the file");
    let play = play.expect("a bug");
    let window = play.window(&play.look("").recorded.join("."));
    assert!(window.view.steps.len() < 8 && window.view.steps.iter().all(|it| it.broken.is_empty()));
    assert_eq!(window.view.mistake.as_ref().map(|it| it.step), Some(5));
    pin(&json!(window)["departure"]);
}

#[test]
fn flags_that_do_not_fit_the_subject_are_refused() {
    for flags in [
        "raft --without-bug",
        "counterexamples/raft-forgot-vote.json --seed 1",
        "raft --plan LICENSE-MIT",
    ] {
        let (code, _, error) = splitbrain(&format!("play {flags} --no-open"));
        assert_eq!(code, 2, "{flags}");
        pin(&error);
    }
}

#[test]
fn an_abridged_step_shows_the_changes_of_a_long_log() {
    let mut run = live("raft", "election");
    run.act(0, &Action::Clients(true)).expect("clients");
    let file = run.save(400).expect("a file");
    let play =
        catalog().model("raft").expect("a model").play_file(&file, "the run").expect("steps");
    let whole = json!(play.window(&play.look("").recorded.join(".")));
    let abridged = frames(&mut run, 380, 400);
    let mut long_logs = 0;
    for (index, step) in abridged["steps"].as_array().expect("steps").iter().enumerate() {
        assert_eq!(step["changes"], whole["steps"][index]["changes"]);
        if step["after"]["card"]["fields"] == json!([]) {
            for part in ["role", "fields", "logs"] {
                assert_eq!(step["after"][part], whole["steps"][index]["after"][part]);
            }
            long_logs += 1;
        }
    }
    assert!(long_logs > 0);
}

#[test]
fn a_saved_run_has_no_violation_that_the_page_has_not_shown() {
    // Within this scenario's budget, a crashed server would stay down.
    let mut run = live("chain", "joins");
    run.act(4, &Action::Crash(2)).expect("a crash");
    run.act(5, &Action::Restart(2)).expect("a restart");
    let file = parse_json(&run.save(60).expect("a file"));
    assert_eq!(file["invariant"], "");
    assert!(file["steps"].as_array().expect("steps").len() > 50);
}
