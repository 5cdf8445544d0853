//! A shrunk counterexample is a run that its search or its simulation allows.

use splitbrain::settings::TimerBound;
use splitbrain::simulate::{MinAvailable, SimulationConfig};
use splitbrain::*;
use test_support::compare::reductions::{full, reduced};
use test_support::engine::require;

/// The input `true` opens a file, and `false` writes to it. The bug: the 25th timeout closes it.
#[data(Saved)]
struct File;

impl Protocol for File {
    type State = (bool, u8);
    type Message = ();
    type Timer = ();
    type Input = bool;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> (bool, u8) {
        out.set_timer((), 1.s());
        (false, 0)
    }
    fn on_message(&self, _: &mut (bool, u8), _: NodeId, (): (), _: &mut Outbox<Self>) {}
    fn on_timeout(&self, (is_open, age): &mut (bool, u8), (): (), out: &mut Outbox<Self>) {
        *age += 1;
        *is_open &= *age != 25;
        out.set_timer((), 1.s());
    }
    fn on_input(&self, (is_open, _): &mut (bool, u8), opens: bool, _: &mut Outbox<Self>) {
        *is_open |= opens;
        assert!(*is_open, "the file is closed");
    }
}

#[test]
fn a_reduced_counterexample_follows_the_client_script() {
    let scenario = Scenario::new("file", File, 3)
        .links(Links::Set)
        .timer("timeouts", |_| true, TimerBound::Times(25))
        .client([true, false].map(|input| (To::Node(NodeId(0)), input)));
    for options in [full(), reduced()] {
        let checked = scenario.explore_using(&options);
        let length = checked.assert_violates("no-panic").length();
        assert_eq!(length, 27, "\n{}", checked.diagram().unwrap().to_text());
    }
}

fn one_file(config: SimulationConfig<File>) -> Scenario<File> {
    Scenario::new("file", File, 1).simulation(config.lasts(200.s(), 1.s()))
}

#[test]
fn a_simulated_client_skips_no_request() {
    let config = SimulationConfig::default;
    let script = [true, false].map(|input| (To::Any, input));
    let scripted = one_file(config().repeats(true)).client(script);
    let generated = one_file(config().clients(1, |_, _, number| Some((To::Any, number == 0))));
    for scenario in [scripted, generated] {
        assert_eq!(scenario.simulate(50, 1).assert_violates("no-panic").length(), 27);
    }
}

#[test]
fn a_simulated_counterexample_stays_within_the_constraint() {
    let scenario = one_file(SimulationConfig::default())
        .client([(To::Any, true)])
        .node_constraint("opened at once", |_, _, node| node.state.0 || node.state.1 == 0)
        .invariant(Invariant::<File>::node("young", "Below 3.", |_, _, node| {
            require(node.state.1 < 3, "it is old")
        }));
    assert_eq!(scenario.simulate(50, 1).assert_violates("young").length(), 4);
}

#[test]
fn a_simulated_counterexample_keeps_its_nodes_available() {
    let scenario = Scenario::new("file", File, 3)
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .simulation(SimulationConfig::default().keeps(MinAvailable::Majority))
        .invariant(Invariant::history("one", "One node crashes.", None, |first, observed| {
            let Observed::Crash { node, .. } = observed else { return Ok(()) };
            require(first.get_or_insert(*node) == node, "another does")
        }));
    assert_eq!(scenario.simulate(50, 1).assert_violates("one").length(), 3);
}

#[test]
fn a_broken_prefix_can_be_a_verdict() {
    let after = |act| {
        Scenario::new("file", File, 1)
            .client([(To::Any, false)])
            .after("one step", vec![Step::new(NodeId(0), act)])
            .explore_using(&full().report_broken_prefix())
    };
    assert!(matches!(after(Act::Restart).verdict, Verdict::Inconclusive { .. }));
    let write = Act::Input { client: ClientId(0), input: false };
    assert_eq!(after(write).assert_violates("no-panic").length(), 1);
}
