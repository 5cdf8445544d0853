//! `Scenario::with_tcp`.

use std::collections::BTreeSet;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::{Arc, Mutex};

use splitbrain::connections::{ConnectedState, ConnectionTimer, WithConnections};
use splitbrain::engine::Replay;
use splitbrain::explore::Limits;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{Fault, Plan, SimulationConfig, TimedFault};
use splitbrain::testing::{CheckOptions, SimulationOptions, assert_fixed, assert_reproduces};
use splitbrain::*;
use test_support::effort;
use test_support::engine::with_scripts;
use test_support::engine::{explore_both, require};
use test_support::golden::{panic_message, pin, pin_lines};

use super::caller::{CLIENT, Caller, PRIMARY, Reaction, Server, answered, durable};
use super::script::Command::{Close, Keep, Send, SendOnKept};
use super::script::{A, B, NEVER_FIRST, Scripted, plain};
use super::sessions::Sessions;
use super::{Connected, kafka_txn, outcome, outcomes};

pub(super) const CRASH: Faults = Faults { crashes: 1, ..Faults::NONE };
pub(super) const REBOOT: Faults = Faults { restarts: 1, ..CRASH };

fn caller(at_timeout: Reaction, at_error: Reaction) -> Caller {
    Caller { at_timeout, at_error, server: Server::Plain }
}

fn has_outcome(scenario: &Connected, wanted: &str) -> bool {
    outcomes(scenario).split(' ').any(|outcome| outcome == wanted)
}

/// Asserts that both searches and the simulation pass.
#[track_caller]
pub(super) fn holds<P: Saved>(scenario: &Scenario<P>) {
    scenario.explore().assert_holds();
    let (reference, fast) = explore_both(scenario, &Limits::default());
    assert_eq!(reference.states, fast.states);
    scenario.simulate(effort::by_size(20, 20, 100), 1).assert_holds();
}

/// Asserts that both searches find a violation that replays, and returns its diagram.
#[track_caller]
pub(super) fn violates<P: Saved>(scenario: &Scenario<P>, invariant: &str) -> String {
    explore_both(scenario, &Limits::default());
    let checked = scenario.explore();
    assert!(matches!(checked.assert_violates(invariant).replay(scenario), Replay::Breaks { .. }));
    checked.diagram().unwrap().to_text()
}

#[test]
fn an_old_connection_interleaves_with_the_next_in_every_order() {
    let scenario = plain(&[(A, &[Send(1), Close, Send(2), Send(3)])]).with_tcp(0);
    assert_eq!(outcomes(&scenario), "|1-23 |12-3 |123- |21-3 |213- |231-");
}

#[test]
fn a_late_write_replaces_a_newer_one_unless_the_server_fences_it() {
    let writer = caller(Reaction::Reconnect, Reaction::Nothing);
    writer.scenario(2, durable()).with_connections(2).explore().assert_holds();
    pin(&violates(&writer.scenario(2, durable()).with_tcp(0), "durable"));
    writer.scenario(2, durable()).with_tcp(0).simulate(5_000, 1).assert_violates("durable");
    holds(&Caller { server: Server::Fenced, ..writer }.scenario(2, durable()).with_tcp(1));
}

#[test]
fn an_old_connection_removes_the_new_session_unless_handles_are_compared() {
    for bug in [Sessions::RemovesAny, Sessions::ReplacesAny] {
        bug.reconnecting().with_connections(0).explore().assert_holds();
        pin(&violates(&bug.reconnecting().with_tcp(0), "present"));
        bug.reconnecting().with_tcp(0).simulate(1_000, 1).assert_violates("present");
    }
    holds(&Sessions::Correct.reconnecting().with_tcp(0));
}

/// RFC 9293, section 3.5.1: one end can abort or reboot without the other knowing, and an attempt to
/// send then resets the connection.
#[test]
fn a_half_open_end_may_learn_nothing_until_it_sends() {
    let idle = || plain(&[(A, &[Send(1)])]);
    assert_eq!(outcomes(&idle().with_tcp(1)), "-| -|1 -|1- |1 |1-");
    assert!(!has_outcome(&idle().with_connections(1), "-|1"));
    assert_eq!(outcomes(&idle().faults(REBOOT).may_crash([A]).with_tcp(0)), "| |1 |1-");

    // A sends again only after B has been told, and nothing is in flight.
    let probing = plain(&[(A, &[Keep, Send(1)]), (A, &[SendOnKept(2)])]).with_tcp(1);
    let probing = probing.global_input_guard(|world, _, commands| {
        commands[0] == Keep || world.is_quiescent() && world.nodes[B].state.received.contains(&None)
    });
    assert_eq!(outcomes(&probing), "-|1-");
}

#[test]
fn a_watcher_needs_a_heartbeat() {
    holds(&Sessions::NoHeartbeat.watching(0));
    violates(&Sessions::NoHeartbeat.watching(1), "current");
    holds(&Sessions::Correct.watching(1));
}

#[test]
fn a_send_to_a_node_that_stays_down_or_cut_off_fails() {
    let dead = |caller: Caller| caller.scenario(1, answered()).faults(CRASH);
    let cut = |caller: Caller| caller.scenario(1, answered().despite_cuts(1));
    for outage in [dead, cut] {
        let fails_over = caller(Reaction::Resend, Reaction::FailOver);
        violates(&outage(fails_over).with_connections(1), "answered");
        holds(&outage(fails_over).with_tcp(0));
        holds(&outage(fails_over).with_tcp(1));

        pin(&violates(&outage(caller(Reaction::Resend, Reaction::Resend)).with_tcp(0), "answered"));
        // The request may have been acknowledged, and a timeout may always come before the error.
        for at_timeout in [Reaction::Nothing, Reaction::Reconnect] {
            violates(&outage(caller(at_timeout, Reaction::FailOver)).with_tcp(0), "answered");
        }
    }
}

#[test]
fn a_permanent_fault_of_a_plan_fails_a_send() {
    let answer = Goal::<Caller>::nodes("answer", "It comes.", |_, it| it[CLIENT].state.value > 0);
    let config = SimulationConfig::default().repeats(false).progress(answer);
    for fault in [Fault::Crash(PRIMARY), Fault::Isolate(PRIMARY)] {
        let plan = Plan::fault_free(5.s()).fault(Span::ZERO, TimedFault::FOREVER, fault);
        let run = |at_error| {
            let mut scenario = caller(Reaction::Resend, at_error).scenario(1, durable());
            scenario.invariants.clear();
            let options = SimulationOptions::new(5, 1).plan(plan.clone()).shrink_tries(0);
            scenario.simulation(config.clone()).with_tcp(0).simulate_using(&options)
        };
        run(Reaction::FailOver).assert_holds();
        run(Reaction::Resend).assert_violates("answer");
    }
}

#[test]
fn a_send_fails_while_the_system_converges() {
    let idle = Invariant::<Caller>::converges("idle", "It ends.", 10.s(), |_, nodes| {
        require(nodes[CLIENT].timers.is_empty(), "the client waits")
    });
    let dead =
        |at_error| caller(Reaction::Resend, at_error).scenario(1, idle.clone()).faults(CRASH);
    dead(Reaction::FailOver).with_tcp(0).explore().assert_holds();
    dead(Reaction::Resend).with_tcp(0).explore().assert_violates("idle");
}

#[test]
fn a_message_that_can_still_arrive_is_not_refused() {
    let scenario = plain(&[]).faults(REBOOT).with_tcp(0);
    let [crash, restart] = [Act::Crash, Act::Restart].map(|act| Step::new(B, act));
    let send = Step::new(A, Act::Input { client: ClientId(0), input: vec![Send(1)] });
    let [down, refused] = [ConnectionTimer::PeerDown(B), ConnectionTimer::Refused(B)]
        .map(|timer| Step::new(A, Act::Timeout(timer)));
    let replay = |steps: &[&Step<_>]| {
        engine::replay_all(&scenario, &Vec::from_iter(steps.iter().copied().cloned()))
    };
    assert!(replay(&[&crash, &down, &send, &refused]).unwrap().world.mail[1].is_empty());
    assert!(replay(&[&crash, &send, &refused]).is_err());
    assert!(replay(&[&crash, &down, &send, &restart, &refused]).is_err());
}

#[test]
fn chosen_bounds_with_a_reset_do_not_say_no_faults() {
    let mut scenario = kafka_txn::scenario(false).with_tcp(1);
    scenario = with_scripts(scenario, |scripts| scripts[0].truncate(1));
    scenario.goals.clear();
    let checked = scenario.check_using(&CheckOptions::new().budget(0.02).threads(1));
    let notes = Vec::from_iter(checked.facts().notes.iter().map(ToString::to_string)).join("\n");
    assert!(notes.contains("no crashes") && !notes.contains("no faults"), "{notes}");
}

#[test]
fn one_outage_can_use_up_three_attempts() {
    let scenario = || caller(Reaction::Resend, Reaction::TryThrice).scenario(1, answered());
    scenario().faults(REBOOT).with_connections(0).explore().assert_holds();
    holds(&scenario().with_tcp(0));
    pin(&violates(&scenario().faults(REBOOT).with_tcp(0), "answered"));
    scenario().faults(REBOOT).with_tcp(0).simulate(1_000, 1).assert_violates("answered");
}

#[test]
fn reconnecting_at_once_starves_neither_a_timer_nor_the_restart() {
    let scenario = |at_timeout| caller(at_timeout, Reaction::Resend).scenario(1, answered());
    holds(&scenario(Reaction::FailOver).faults(CRASH).with_tcp(0));
    holds(&scenario(Reaction::Resend).faults(REBOOT).with_tcp(0));
}

#[test]
fn only_a_rule_that_names_refusals_bounds_them() {
    let rebooting = |at_error| {
        caller(Reaction::Resend, at_error).scenario(1, answered()).faults(REBOOT).with_tcp(0)
    };
    let is_refusal = |timer: &_| matches!(timer, ConnectionTimer::Refused(_));
    holds(&rebooting(Reaction::Count).timer("refusals", is_refusal, TimerBound::Times(2)));
    let without_timeouts =
        rebooting(Reaction::TryThrice).timer("all", |_| true, TimerBound::Times(0));
    violates(&without_timeouts, "answered");
}

#[test]
fn a_close_loses_data_only_by_a_fault_or_by_unread_data() {
    let closing = || plain(&[(A, &[Send(1), Send(2), Close])]);
    assert_eq!(outcomes(&closing().with_tcp(0)), "|12-");
    assert_eq!(outcomes(&closing().with_tcp(1)), "| |1 |1- |12 |12-");
    assert_eq!(outcomes(&closing().faults(REBOOT).may_crash([A]).with_tcp(0)), "| |1 |1- |12 |12-");
    let unread = plain(&[(B, &[Send(3)]), (A, &[Send(1), Close])]).with_tcp(0);
    assert_eq!(outcomes(&unread), "3|1- |- |1-");

    let once = Caller { server: Server::ClosesAfterReply, ..Caller::default() };
    violates(&once.scenario(1, answered()).with_connections(0), "answered");
    holds(&once.scenario(1, answered()).with_tcp(0));
}

#[test]
fn a_deferred_message_does_not_block_the_next_connection() {
    let config = RecoveryConfig::default();
    let read = Invariant::<Scripted>::recovers("read", "B reads all.", config, |_, nodes| {
        require(nodes[A].state.kept.is_none() || nodes[B].state.received.len() == 3, "it waits")
    });
    let all = Goal::<Scripted>::node("all", "B reads all.", |node| node.state.received.len() == 3);
    let scenario = plain(&[(A, &[Keep, Send(NEVER_FIRST), Close, Send(1)])])
        .invariant(read)
        .simulation(SimulationConfig::default().repeats(false).progress(all));
    violates(&scenario.clone().with_connections(0), "read");
    holds(&scenario.with_tcp(0));
}

#[test]
fn a_message_in_a_buffer_is_still_in_flight() {
    let kept = Invariant::<Scripted>::world("kept", "No message vanishes.", |_, world| {
        let received = world.nodes[B].state.received.iter().flatten().count();
        require([0, 2].contains(&(received + world.mail[1].envelopes().len())), "one has")
    });
    let scenario = plain(&[(A, &[Send(1), Close, Send(2)])]).invariant(kept);
    holds(&scenario.simulation(SimulationConfig::default().repeats(false)).with_tcp(0));

    let waiting = Sessions::Correct.reconnecting().with_tcp(0);
    holds(&waiting.timers_wait_for("messages are fast", |_| true, |_, _| true));
}

#[test]
fn a_simulation_finds_no_outcome_that_a_search_does_not() {
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let record = Arc::clone(&seen);
    let scenario = plain(&[(A, &[Send(1), Close, Send(2)]), (B, &[Send(3)])])
        .faults(CRASH)
        .simulation(SimulationConfig::default().repeats(false).lasts(200.ms(), 1.s()))
        .with_tcp(3)
        .invariant(Invariant::nodes_capturing("seen", "It is.", move |_, nodes| {
            record.lock().unwrap().insert(outcome(nodes));
            Ok(())
        }));
    scenario.simulate(2_000, 1).assert_holds();
    let simulated = std::mem::take(&mut *seen.lock().unwrap());
    scenario.explore().assert_holds();
    let explored = seen.lock().unwrap();
    assert_eq!(simulated.difference(&explored).next(), None);
    assert!(simulated.contains("3|21-"), "{simulated:?}");
}

#[test]
fn a_late_request_ends_the_next_kafka_transaction() {
    let bounded = |bug| {
        let is_request = |timer: &_| *timer == kafka_txn::Timer::Request;
        let scenario = kafka_txn::scenario(bug).faults(Faults::NONE);
        scenario.timer("timeouts", is_request, TimerBound::Times(1))
    };
    bounded(true).with_connections(0).explore().assert_holds();
    violates(&bounded(true).with_tcp(0), "as-asked");
    bounded(false).with_tcp(0).explore().assert_holds();
    if effort::deep() {
        kafka_txn::scenario(true).with_tcp(1).check().assert_violates("as-asked");
        kafka_txn::scenario(false).with_tcp(1).check().assert_no_violation();
    }
    pin_lines(&kafka_txn::scenario(false).with_tcp(1).exploration_bounds());
}

#[test]
fn a_file_survives_the_change_from_the_older_rules() {
    let gives_up = (caller(Reaction::Resend, Reaction::TryThrice), Faults::NONE, 3);
    let waits = (caller(Reaction::Nothing, Reaction::Resend), REBOOT, 0);
    for (buggy, faults, resets) in [gives_up, waits] {
        let scenario = |bug| {
            let caller = if bug { buggy } else { caller(Reaction::Resend, Reaction::Resend) };
            let scenario = caller.scenario(1, answered()).faults(faults);
            scenario.timer("early timeouts", |_| true, TimerBound::Times(0))
        };
        let folder = tempfile::tempdir().unwrap();
        let checked = scenario(true).with_connections(resets).explore();
        checked.assert_violates("answered").save(&folder.path().join("bug.json")).unwrap();

        let on_tcp = |bug| [scenario(bug).with_tcp(resets)];
        assert_reproduces(folder.path(), &on_tcp(true));
        assert!(panic_message(|| assert_fixed(folder.path(), &on_tcp(true))).contains("violates"));
        assert_fixed(folder.path(), &on_tcp(false));
    }
}

#[test]
fn a_file_from_other_links_is_refused_with_advice() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("late.json");
    let writer = |at_timeout| caller(at_timeout, Reaction::Nothing).scenario(2, durable());
    let (unordered, tcp) = (writer(Reaction::Resend), writer(Reaction::Reconnect).with_tcp(0));

    unordered.explore().assert_violates("durable").save(&path).unwrap();
    pin(&panic_message(|| assert_fixed(folder.path(), std::slice::from_ref(&tcp))));
    tcp.explore().assert_violates("durable").save(&path).unwrap();
    pin(&panic_message(|| assert_fixed(folder.path(), &[unordered])));
}

#[test]
fn the_wrappers_keep_their_auto_traits() {
    fn has_all<T: std::marker::Send + Sync + Unpin + UnwindSafe + RefUnwindSafe>() {}
    has_all::<(ConnectedState<u8>, WithConnections<u8>, byzantine::ByzantineState<u8>)>();
}

#[test]
fn a_run_that_reconnects_forever_is_explained_by_its_handles() {
    let limits = Limits { states: Some(50_000), ..Limits::default() };
    let scenario = Sessions::RejectsNew.watching(1).depth(6);
    let checked = scenario.explore_using(&limits.into());
    test_support::engine::assert_verdict(&checked.verdict, "inconclusive");
    let notes = format!("{:?}", checked.facts().notes);
    assert!(notes.contains("server keeps taking handles"), "{notes}");
}

#[test]
fn a_system_is_not_quiescent_while_any_connection_can_be_read() {
    let read = Invariant::<Scripted>::quiescent("read", "B reads all.", |_, nodes| {
        let has_read = [1, NEVER_FIRST].map(|it| nodes[B].state.received.contains(&Some(it)));
        require(nodes[A].state.kept.is_none() || has_read == [true; 2], "it waits")
    });
    for script in [
        &[Keep, Send(1), Close, Send(2), Send(NEVER_FIRST)][..],
        &[Keep, Send(NEVER_FIRST), Close, Send(1)],
        &[Keep, Send(NEVER_FIRST), Close, Send(NEVER_FIRST), Close, Send(1)],
    ] {
        let once = SimulationConfig::default().repeats(false);
        holds(&plain(&[(A, script)]).invariant(read.clone()).simulation(once).with_tcp(0));
    }
}

#[test]
fn a_timer_that_waits_for_messages_can_fire_between_two_refusals() {
    let primary = Invariant::<Caller>::nodes("primary", "It is used.", |_, nodes| {
        require(nodes[1].state.value == 0, "the client has failed over")
    });
    let scenario = caller(Reaction::FailOver, Reaction::Resend).scenario(1, primary).faults(CRASH);
    let crash = vec![Step::new(PRIMARY, Act::Crash)];
    let scenario = scenario.after("a crash", crash).with_tcp(0);
    violates(&scenario.timers_wait_for("messages are fast", |_| true, |_, _| true), "primary");
}

#[test]
fn a_connection_fails_if_its_acknowledgements_are_cut_off_forever() {
    let ended = Goal::<Scripted>::nodes("ended", "It is.", |_, it| it[A].state.received == [None]);
    let config = SimulationConfig::default().repeats(false).progress(ended);
    let cut = Fault::OneWay { from: B, to: A };
    let plan = Plan::fault_free(5.s()).fault(Span::ZERO, TimedFault::FOREVER, cut);
    let options = SimulationOptions::new(5, 1).plan(plan);
    let lasts = Invariant::<Scripted>::nodes("lasts", "It does.", |_, nodes| {
        require(nodes[A].state.received.is_empty(), "the connection has ended")
    });
    for command in [Send(1), Keep] {
        let scenario = plain(&[(A, &[command])]).simulation(config.clone());
        scenario.clone().with_tcp(0).simulate_using(&options).assert_holds();
        scenario
            .invariant(lasts.clone())
            .with_tcp(0)
            .simulate_using(&options)
            .assert_violates("lasts");
    }
}
