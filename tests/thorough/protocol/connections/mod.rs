//! `Scenario::with_connections`. The modules `tcp`, `dead_peers` and `linux` test `with_tcp`.

mod caller;
mod dead_peers;
mod kafka_txn;
#[cfg(target_os = "linux")]
mod linux;
mod script;
mod sessions;
mod stale_list;
mod tcp;
mod watch;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use script::Command::{Close, Keep, Send, SendOnKept};
use script::{A, B, Scripted, plain, with_crash};
use splitbrain::connections::WithConnections;
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::{Replay, SearchState};
use splitbrain::explore::Limits;
use splitbrain::internal::client_scripts;
use splitbrain::simulate::{Fault, Plan, Sampler, SimulationConfig};
use splitbrain::testing::{SimulationOptions, assert_fixed};
use splitbrain::*;
use test_support::effort;
use test_support::engine::{explore_both, require};
use test_support::golden::{panic_message, pin, pin_lines};

type Connected = Scenario<WithConnections<Scripted>>;

/// Writes what each node has received, with `-` for the end of a connection: `12-|-`.
fn outcome(nodes: &Nodes<WithConnections<Scripted>>) -> String {
    let symbol = |item: &Option<u8>| item.map_or('-', |message| char::from(b'0' + message));
    let text = |node: NodeId| String::from_iter(nodes[node].state.received.iter().map(symbol));
    format!("{}|{}", text(A), text(B))
}

/// Returns the outcomes of all runs in which only faults remain to happen, in the order of their text.
fn outcomes(scenario: &Connected) -> String {
    explore_both(scenario, &Limits::default());
    let inputs = client_scripts(scenario)[0].len();
    let mut seen = BTreeSet::from([Vec::new()]);
    let mut states = BTreeSet::from([SearchState::first(scenario)]);
    let mut outcomes = BTreeSet::new();
    while let Some(trace) = seen.pop_first() {
        let state = engine::replay_all(scenario, &trace).unwrap();
        let steps = state.acts(scenario, &mut BTreeSet::new());
        let is_pending = |step: &Step<_>| match &step.act {
            Act::Timeout(timer) => scenario.protocol.is_work(timer),
            Act::Crash => false,
            _ => true,
        };
        if !steps.iter().any(is_pending) && usize::from(state.budget_usage.scripts[0]) == inputs {
            outcomes.insert(outcome(&state.world.nodes));
        }
        for step in steps {
            for choices in [vec![], vec![0], vec![1]] {
                let longer = [&trace[..], &[Step { choices, ..step.clone() }]].concat();
                if engine::replay_all(scenario, &longer).is_ok_and(|next| states.insert(next)) {
                    seen.insert(longer);
                }
            }
        }
    }
    Vec::from_iter(outcomes).join(" ")
}

#[test]
fn a_reset_loses_a_suffix_and_tells_each_end_that_has_used_the_connection() {
    let inputs: &[(NodeId, &[_])] = &[(A, &[Send(1), Send(2)])];
    assert_eq!(outcomes(&plain(inputs).with_connections(0)), "|12");
    assert_eq!(outcomes(&plain(inputs).with_connections(1)), "-| -|1- -|12- |12");
}

#[test]
fn one_reset_can_lose_messages_in_both_directions() {
    let scenario = plain(&[(A, &[Send(1)]), (B, &[Send(2)])]).with_connections(1);
    assert!(outcomes(&scenario).split(' ').any(|outcome| outcome == "-|-"));
}

#[test]
fn a_later_send_opens_a_new_connection_and_a_handle_does_not() {
    let second = |command| plain(&[(A, &[Keep, Send(1)]), (A, &[command])]).with_connections(1);
    assert_eq!(outcomes(&second(Send(2))), "-| -|1- -|1-2 -|12- -|2 |12");
    assert_eq!(outcomes(&second(SendOnKept(2))), "-| -|1- -|12- |12");
}

#[test]
fn close_takes_effect_between_the_sends_of_a_handler() {
    let commands = [Keep, Send(1), Close, SendOnKept(2), Send(3)];
    assert_eq!(outcomes(&plain(&[(A, &commands)]).with_connections(0)), "|1-3 |3");
}

#[test]
fn a_peer_may_miss_a_crash_and_lose_the_last_messages() {
    assert_eq!(outcomes(&with_crash(A, &[(A, &[Send(1), Send(2)])])), "| |1 |1- |12 |12-");
}

#[test]
fn a_crash_can_lose_a_first_message_with_or_without_notice() {
    assert_eq!(outcomes(&with_crash(B, &[(A, &[Send(1)])])), "-| -|1 | |1");
}

#[test]
fn a_restarted_node_gets_no_answer_to_its_predecessor_even_without_its_disk() {
    let faults = Faults { crashes: 1, restarts: 1, wipes: 1, ..Faults::NONE };
    let scenario = plain(&[(A, &[Send(1)]), (B, &[Send(2)])])
        .faults(faults)
        .may_crash([A])
        .with_connections(0);
    for restart in [Act::Restart, Act::Wiped] {
        let mut trace = Vec::new();
        let mut take = |node, is_wanted: &dyn Fn(&Act<_>) -> bool| {
            let state = engine::replay_all(&scenario, &trace).unwrap();
            let mut steps = state.acts(&scenario, &mut BTreeSet::new()).into_iter();
            trace.push(steps.find(|step| step.node == node && is_wanted(&step.act)).unwrap());
        };
        take(A, &|act| matches!(act, Act::Input { .. }));
        take(B, &|act| matches!(act, Act::Deliver { .. }));
        take(A, &|act| *act == Act::Crash);
        take(A, &|act| *act == restart);
        take(B, &|act| matches!(act, Act::Input { .. }));
        take(A, &|act| matches!(act, Act::Deliver { .. }));
        assert_eq!(outcome(&engine::replay_all(&scenario, &trace).unwrap().world.nodes), "|1");
    }
}

#[test]
fn a_simulation_finds_the_outcomes_of_a_search_and_no_others() {
    let inputs: &[(NodeId, &[_])] = &[(A, &[Send(1), Send(2)]), (B, &[Send(3)])];
    let faults = Faults { crashes: 1, ..Faults::NONE };
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let record = Arc::clone(&seen);
    let scenario = plain(inputs)
        .faults(faults)
        .may_crash([A])
        .simulation(SimulationConfig::default().repeats(false).lasts(200.ms(), 1.s()))
        .with_connections(3)
        .invariant(Invariant::nodes_capturing("seen", "It is.", move |_, nodes| {
            record.lock().unwrap().insert(outcome(nodes));
            Ok(())
        }));
    scenario.simulate(2_000, 1).assert_holds();
    let simulated = std::mem::take(&mut *seen.lock().unwrap());
    scenario.explore().assert_holds();
    let explored = seen.lock().unwrap();
    assert!(simulated.is_subset(&explored), "{:?}", simulated.difference(&explored));
    for needed in ["3|12", "-|1-", "3-|1-", "-|-"] {
        assert!(simulated.contains(needed), "{needed} is not among {simulated:?}");
    }
}

#[test]
fn a_partition_holds_messages_back() {
    let delivered = Goal::<Scripted>::node("delivered", "B receives it.", |node| {
        node.state.received == [Some(1)]
    });
    let scenario = plain(&[(A, &[Send(1)])])
        .simulation(SimulationConfig::default().repeats(false).progress(delivered))
        .with_connections(0);
    let run = |lasts| {
        let plan = Plan::fault_free(5.s()).fault(Span::ZERO, lasts, Fault::Isolate(B));
        scenario.simulate_using(&SimulationOptions::new(5, 1).plan(plan))
    };
    run(4.s()).assert_holds();
    run(simulate::TimedFault::FOREVER).assert_violates("delivered");
}

#[test]
fn a_client_that_waits_without_a_timeout_is_caught_only_by_a_crash() {
    let is_told = Invariant::<Scripted>::recovers(
        "told",
        "It arrives, or A is told.",
        RecoveryConfig::default(),
        |_, nodes| {
            let has_news = nodes.iter().any(|node| !node.state.received.is_empty());
            require(has_news || nodes[A].state.kept.is_none(), "A waits")
        },
    );
    let scenario = plain(&[(A, &[Keep, Send(1)])]).invariant(is_told);
    scenario.clone().with_connections(2).explore().assert_holds();
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let checked = scenario.faults(faults).may_crash([B]).with_connections(0).explore();
    pin(&panic_message(|| checked.assert_holds()));
}

#[test]
fn the_watch_misses_a_revision_after_a_reset_or_a_crash() {
    pin(&panic_message(|| watch::scenario(true, 0, 1).explore().assert_holds()));
    pin(&panic_message(|| watch::scenario(true, 1, 0).explore().assert_holds()));
    watch::scenario(true, 0, 0).check().assert_holds();
    let repaired = watch::scenario(false, 1, 1);
    repaired.check().assert_holds();
    pin_lines(&repaired.exploration_bounds());
    explore_both(&repaired, &Limits::default());
}

#[test]
fn each_sampler_finds_the_bug_of_the_watch_and_its_file_lasts() {
    let scenario = watch::scenario(true, 0, 1);
    for sampler in [Sampler::Timed, Sampler::Paced] {
        let checked = scenario.simulate_using(&SimulationOptions::new(2_000, 1).sampler(sampler));
        let file = checked.assert_violates("no-gap");
        assert!(file.length() <= 10, "{sampler:?}: {} steps", file.length());
        let file = Counterexample::parse(&file.to_json(), "a file").unwrap();
        assert!(matches!(file.replay(&scenario), Replay::Breaks { .. }));
        let folder = tempfile::tempdir().unwrap();
        file.save(&folder.path().join("gap.json")).unwrap();
        assert_fixed(folder.path(), &[watch::scenario(false, 0, 1)]);
        let without_resets = || assert_fixed(folder.path(), &[watch::scenario(true, 0, 0)]);
        assert!(panic_message(without_resets).contains("still violates"));
    }
    watch::scenario(false, 1, 1).simulate(300, 1).assert_holds();
}

#[test]
fn the_stale_list_needs_no_incarnation_numbers() {
    stale_list::scenario(true).explore().assert_violates("one-pod");
    if effort::deep() {
        stale_list::scenario(false).explore().assert_holds();
    }
}

#[test]
fn settings_that_contradict_connections_are_refused() {
    let connected = || plain(&[(A, &[Send(1)])]).with_connections(1);
    for scenario in [
        connected().links(Links::Set),
        connected().faults(Faults { drops: 1, ..Faults::NONE }),
        connected().faults(Faults { duplicates: 1, ..Faults::NONE }),
        connected().lost_only_when_down(),
    ] {
        pin(&scenario.validate().unwrap_err());
    }
    let plan = Plan { duplication: 1, ..Plan::fault_free(1.s()) };
    pin(&plan.validate_for(&connected()).unwrap_err().to_string());
    pin(&conformance::log_of(&connected(), &[]).unwrap_err());
    pin(&panic_message(|| drop(connected().with_connections(1))));
    pin(&panic_message(|| drop(connected().with_byzantine([(A, vec![])]))));
    pin(&panic_message(|| drop(plain(&[]).with_byzantine([(A, vec![])]).with_connections(1))));
    pin(&plain(&[(A, &[Close])]).explore().verdict.to_string());
}
