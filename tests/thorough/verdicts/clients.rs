//! Simulated clients send what the scenario says.

use super::*;

/// The client gives a request up when it sees the worker crash.
fn answered_unless_crashed() -> Invariant<Worker> {
    Invariant::responds("answered", "", config(), |open: &mut Obligations<u32>, observed| {
        match *observed {
            Observed::Input { input, .. } => open.open(*input),
            Observed::Event { event, .. } => open.close(event),
            Observed::Crash { node: NodeId(0), .. } => open.close_if(|_| true),
            _ => {}
        }
    })
}

#[test]
fn a_crash_of_an_idle_node_does_not_end_the_wait() {
    assert_not_accused(sample(
        &worker(8000, 10).faults(CRASH).may_crash([NodeId(1)]).simulation(progress(any_event())),
        100,
    ))
}

#[test]
fn a_server_that_nobody_asks_again_is_not_stuck() {
    assert_not_accused(sample(
        &worker(1000, 1).faults(CRASH).simulation(progress(any_event())),
        100,
    ))
}

#[test]
fn a_server_that_has_answered_a_write_and_a_read_is_not_stuck() {
    let written = Goal::event("written", "A write is acknowledged.", |request| *request == 0);
    assert_not_accused(sample(&worker(100, 2).simulation(progress(written)), 100))
}

#[test]
fn responds_judges_a2_to_a4_rightly() {
    for scenario in [
        worker(8000, 10).faults(CRASH).may_crash([NodeId(1)]),
        worker(1000, 1).faults(CRASH),
        worker(100, 2),
    ] {
        sample(&scenario.invariant(answered_unless_crashed()), 100).assert_holds();
    }
}

/// Publishes each row once.
#[data(Saved)]
struct Publisher;

impl Protocol for Publisher {
    type State = BTreeSet<u32>;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> Self::State {
        BTreeSet::new()
    }
    fn on_message(&self, _: &mut Self::State, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, rows: &mut Self::State, row: u32, out: &mut Outbox<Self>) {
        if rows.insert(row) {
            out.emit(row)
        }
    }
}

fn publisher() -> Scenario<Publisher> {
    Scenario::new("outbox", Publisher, 1).client([(at(0), 1), (at(0), 2)]).goal(any_event())
}

#[test]
fn a_script_is_sent_once() {
    check(&publisher().invariant(answered())).assert_holds();
    assert_not_accused(sample(&publisher().invariant(answered()), 100))
}

#[test]
fn a_script_is_sent_once_with_a_progress_goal() {
    assert_not_accused(check(&publisher().simulation(progress(any_event()))))
}

/// The backup takes over when a perfect failure detector reports the primary.
#[data(Saved)]
struct Pair {
    has_strategy: bool,
}

#[data(Saved)]
enum Input {
    Write(u8),
    PrimaryIsDown,
}

impl Protocol for Pair {
    type State = bool;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = Input;
    type Event = ();
    fn start(&self, out: &mut Outbox<Self>) -> bool {
        out.me() == NodeId(0)
    }
    fn random_inputs(&self) -> Option<RandomInputs<Input>> {
        self.has_strategy.then(|| RandomInputs::new((0..9_u8).prop_map(Input::Write)))
    }
    fn accepts(&self, _: NodeId, leads: &bool, input: &Input) -> bool {
        *leads || *input == Input::PrimaryIsDown
    }
    fn on_input(&self, leads: &mut bool, input: Input, out: &mut Outbox<Self>) {
        if input == Input::PrimaryIsDown { *leads = true } else { out.emit(()) }
    }
    fn on_message(&self, _: &mut bool, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

fn pair(has_strategy: bool) -> Scenario<Pair> {
    Scenario::new("pair", Pair { has_strategy }, 2)
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .may_crash([NodeId(0)])
        .client([(To::Any, Input::Write(1))])
        .client([(at(1), Input::PrimaryIsDown)])
        .input_guard_about(
            |_| NodeId(0),
            |input, primary| *input != Input::PrimaryIsDown || !primary.up,
        )
        .simulation(progress(any_event()))
}

#[test]
fn a_strategy_does_not_silence_the_failure_detector() {
    assert_not_accused(sample(&pair(true), 100))
}

#[test]
fn without_a_strategy_it_fails_over() {
    sample(&pair(false), 100).assert_holds()
}

#[test]
fn a_strategy_does_not_remove_a_script() {
    assert_no_pass(sample(&parser(5000..5001).client([(at(0), 5000)]), 100))
}
