//! Verdicts, failure reports and bad input, on systems that are small enough to follow by hand.

use splitbrain::conformance::Log;
use splitbrain::engine::{NoObserver, Replay};
use splitbrain::explore::{Limits, ObsoleteMessages, Symmetry, explore};
use splitbrain::{
    Enabled, Faults, Mapping, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, Transitions,
    Units, Verdict, data,
};
use test_support::compare::refinement::{NAME, explored};
use test_support::golden::{pin, pin_lines, pin_panic};

/// Counts from 0 to `limit`, by any of `steps` at a time.
#[data(Saved)]
struct Counter {
    steps: Vec<u32>,
    limit: u32,
}

impl Transitions for Counter {
    type State = u32;
    type Action = u32;

    fn first(&self) -> Vec<u32> {
        vec![0]
    }

    fn next(&self, count: &u32, enabled: &mut Enabled<'_, Self>) {
        for &step in self.steps.iter().filter(|step| count + **step <= self.limit) {
            enabled.add(step, |count| *count += step);
        }
    }

    fn in_words(&self, step: &u32) -> String {
        format!("Add({step})")
    }
}

fn counter(steps: &[u32], limit: u32) -> Counter {
    Counter { steps: steps.to_vec(), limit }
}

/// Each node greets the others once, and counts the greetings that it receives.
#[data(Saved)]
struct Greeters;

#[data(Saved)]
enum Signal {
    Hello,
}

impl Protocol for Greeters {
    type State = u32;
    type Message = Signal;
    type Timer = Signal;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer(Signal::Hello, 1.ms()..9.ms());
        0
    }

    fn on_timeout(&self, _: &mut u32, hello: Signal, out: &mut Outbox<Self>) {
        out.broadcast(hello);
    }

    fn on_message(&self, count: &mut u32, _: NodeId, _: Signal, _: &mut Outbox<Self>) {
        *count += 1;
    }

    fn restart(&self, _: &u32, _: &mut Outbox<Self>) -> u32 {
        0
    }
}

fn greeters() -> Scenario<Greeters> {
    Scenario::new("greeters", Greeters, 3)
}

fn total() -> Mapping<Greeters, Counter> {
    Mapping::<Greeters, _>::nodes(|_, nodes| nodes.iter().map(|node| node.state).sum())
}

fn reason<P: Protocol>(scenario: &Scenario<P>) -> String {
    let explored = explored(scenario, &Limits::default());
    let Verdict::Violated { reason, .. } = explored.verdict else { panic!("{}", explored.verdict) };
    reason
}

#[test]
fn a_pass_says_what_it_covers_and_which_reductions_are_off() {
    let scenario = greeters().refines(counter(&[1], 6), total());
    let limits = Limits { symmetry_from: Some(0), ..Limits::default() };
    let explored = explored(&scenario, &limits);
    assert!(explored.verdict.holds(), "{}", explored.verdict);
    pin(&explored.verdict);
    assert!(matches!(explored.searched.symmetry, Symmetry::None { .. }));
    assert_eq!((explored.states, &explored.untested[..]), (125, &[][..]));
    let verdict = scenario.simulate(5, 1).verdict;
    assert!(verdict.holds(), "{verdict}");
    pin(&verdict);
}

#[test]
fn a_mapping_of_messages_keeps_obsolete_ones() {
    let sent = Mapping::<Greeters, _>::world(|_, world| {
        let in_flight = world.mail.iter().map(|mailbox| mailbox.envelopes().len() as u32);
        in_flight.chain(world.nodes.iter().map(|node| node.state)).sum()
    });
    let explored = explored(&greeters().refines(counter(&[2], 6), sent), &Limits::default());
    assert!(explored.verdict.holds(), "{}", explored.verdict);
    assert!(matches!(explored.searched.obsolete_messages, ObsoleteMessages::Kept { .. }));
}

#[test]
fn a_constant_mapping_is_vacuous() {
    for mapping in [Mapping::nodes(|_, _| 0), Mapping::events(|_| None, |_| true)] {
        let scenario = greeters().refines(counter(&[1], 6), mapping);
        for verdict in [scenario.explore().verdict, scenario.simulate(5, 1).verdict] {
            let Verdict::Vacuous { missing } = verdict else { panic!("{verdict}") };
            pin_lines(&missing);
        }
    }
}

#[test]
fn a_failure_shows_both_states_and_the_closest_steps() {
    let scenario = Scenario::of("seven", counter(&[7], 7));
    pin(&reason(&scenario.clone().refines(counter(&[1, 2], 9), Mapping::state(|_, count| *count))));
    pin(&reason(&scenario.clone().refines(counter(&[1], 9), Mapping::state(|_, count| count + 1))));
    pin(&reason(
        &scenario
            .refines(counter(&[1, 2, 3, 4], 9), Mapping::actions(|step| Some(*step), |_| true)),
    ));
}

#[test]
fn trace_inclusion_sees_the_actions_of_a_transition_system() {
    let scenario = |limit| {
        let twos =
            Mapping::<Counter, _>::actions(|step| (*step == 2).then_some(2), |step| *step == 2);
        Scenario::of("counter", counter(&[1, 2], 6)).refines(counter(&[1, 2], limit), twos)
    };
    scenario(6).explore().assert_holds();
    scenario(6).simulate(20, 1).assert_holds();
    assert_eq!(scenario(5).explore().assert_violates(NAME).steps.len(), 3);
    assert_eq!(scenario(5).simulate(200, 1).assert_violates(NAME).steps.len(), 3);
}

#[test]
fn a_step_into_a_known_state_is_found_shrunk_and_replayed() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    // Restarted nodes greet again, so a lower limit could be violated first.
    let scenario = greeters().faults(faults).refines(counter(&[1], 99), total());
    for checked in [scenario.explore(), scenario.simulate(200, 1)] {
        let found = checked.assert_violates(NAME);
        // A greeting is sent and received, and its receiver crashes and restarts.
        assert_eq!(found.steps.len(), 4);
        pin(&found.reason);
        assert!(matches!(found.replay(&scenario), Replay::Breaks { steps: 4, .. }));
    }
}

#[test]
fn shrinking_keeps_the_nodes_that_the_specification_describes() {
    let scenario = greeters().shrinks_to(2).refines(counter(&[1], 1), total());
    assert_eq!(scenario.simulate(5, 1).assert_violates(NAME).nodes, 3);
}

#[test]
fn two_refinements_are_checked_separately() {
    let second = || total().named("at-most-five", "At most five greetings arrive.");
    let scenario = |limit| {
        greeters().refines(counter(&[1], 6), total()).refines(counter(&[1], limit), second())
    };
    scenario(6).explore().assert_holds();
    scenario(5).explore().assert_violates("at-most-five");
    scenario(5).simulate(5, 1).assert_violates("at-most-five");
    let same_name =
        greeters().refines(counter(&[1], 6), total()).refines(counter(&[1], 6), total());
    pin(&same_name.validate().unwrap_err());
}

#[test]
fn a_panic_in_the_mapping_is_a_violation() {
    let mapping = Mapping::<Greeters, _>::nodes(|_, nodes| [0, 1][nodes[0].state as usize]);
    let scenario = greeters().refines(counter(&[1], 6), mapping);
    for checked in [scenario.explore(), scenario.simulate(5, 1)] {
        pin(&checked.assert_violates(NAME).reason);
    }
}

#[test]
fn a_log_that_violates_a_mapping_does_not_pass() {
    let text = r#"{"node":"n0","timeout":"hello"}
{"node":"n1","receive":"hello","from":"n0"}"#;
    let verdict =
        |spec, mapping| greeters().refines(spec, mapping).check_log(&Log::new("log", text)).verdict;
    assert!(verdict(counter(&[1], 6), total()).holds());
    assert!(!verdict(counter(&[2], 6), total()).holds());
    assert!(!verdict(counter(&[1], 6), Mapping::nodes(|_, _| 1)).holds());
}

#[test]
fn a_checkpoint_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let limits = Limits { checkpoint: Some(folder.path().to_path_buf()), ..Limits::default() };
    let refused = explore(&greeters().refines(counter(&[1], 6), total()), &limits, &mut NoObserver);
    pin(&refused.unwrap_err());
}

#[test]
fn unbounded_hidden_actions_are_an_error() {
    pin_panic(|| greeters().refines(counter(&[1], u32::MAX), Mapping::events(|_| None, |_| false)));
}

#[test]
fn an_event_for_a_hidden_action_is_an_error() {
    let crash =
        |observed: &Observed<'_, Greeters>| matches!(observed, Observed::Crash { .. }).then_some(1);
    let scenario = greeters().faults(Faults { crashes: 1, ..Faults::NONE });
    pin_panic(|| scenario.refines(counter(&[1], 6), Mapping::events(crash, |_| false)).explore());
}
