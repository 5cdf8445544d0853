//! Simulated clients send what the scenario says.

use splitbrain::simulate::{FaultKinds, Sampler};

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
fn a_simulation_warns_of_repeated_inputs() {
    let once = sample(&publisher().invariant(answered()), 100);
    once.assert_holds();
    let kinds = Vec::from_iter(once.warnings().iter().map(|warning| warning.kind().name()));
    assert_eq!(kinds, ["repeated-inputs"]);

    let with_repeats = |repeats| {
        let config = SimulationConfig::default().repeats(repeats);
        sample(&publisher().invariant(answered()).simulation(config), 100)
    };
    with_repeats(true).assert_violates("answered");
    assert!(with_repeats(false).warnings().is_empty());
}

#[test]
fn a_progress_goal_keeps_asking() {
    check(&publisher().simulation(progress(any_event()))).assert_violates("served");
}

#[test]
fn a_missed_event_without_a_request_left_is_undecided() {
    for goal in [any_event(), any_event().within(5.s())] {
        let scenario = publisher().simulation(progress(goal).repeats(false));
        assert_undecided(sample(&scenario, 20), "Invariant::responds");
        assert_undecided(scenario.check_using(&options().budget(0.01)), "Invariant::responds");
    }
}

#[test]
fn a_client_that_still_waits_has_a_request_left() {
    let within = progress(any_event().within(5.s()));
    sample(&worker(60_000, 1).simulation(within), 20).assert_violates("served");
}

#[test]
fn waiting_clients_repeat_only_on_request() {
    let requests = |config| sample(&worker(100, 2).simulation(config), 1).covered;
    let once = requests(SimulationConfig::default());
    assert!(once.requests <= 2 * (once.runs + once.paced_runs), "{once:?}");
    let often = requests(SimulationConfig::default().repeats(true));
    assert!(often.requests > 2 * (often.runs + often.paced_runs), "{often:?}");
}

/// Counts its inputs.
#[data(Saved)]
struct Tally;

impl Protocol for Tally {
    type State = u32;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;
    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }
    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, count: &mut u32, (): (), _: &mut Outbox<Self>) {
        *count += 1;
    }
}

#[test]
fn every_kind_of_run_repeats_on_request() {
    let few = Invariant::<Tally>::node("few", "", |_, _, node| {
        require(node.state < 3, "there are three")
    });
    let pauses = FaultKinds { pauses: true, ..FaultKinds::NONE };
    for config in [SimulationConfig::default(), SimulationConfig::default().fault_kinds(pauses)] {
        let scenario = Scenario::new("tally", Tally, 2)
            .client([(To::Any, ())])
            .invariant(few.clone())
            .simulation(config.repeats(true));
        scenario.check_using(&options().budget(0.01)).assert_violates("few");
        for sampler in [Sampler::Timed, Sampler::Paced, Sampler::Tail] {
            let options = SimulationOptions::new(20, 1).sampler(sampler);
            scenario.simulate_using(&options).assert_violates("few");
        }
    }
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

#[test]
fn the_clients_of_a_strategy_follow_those_of_the_scripts() {
    let own = Invariant::history("own", "", (), |(), observed: &Observed<'_, Parser>| {
        let Observed::Input { client, input, .. } = *observed else { return Ok(()) };
        require((client.0 < 2) == (*input >= 5000), "a client has another's input")
    });
    let last = Goal::seen("last", "", |_, observed: &Observed<'_, Parser>| {
        matches!(observed, Observed::Input { client: ClientId(4), .. })
    });
    let scenario = parser(0..0).client([(at(0), 5000)]).client([(at(0), 5001)]);
    sample(&scenario.invariant(own).goal(last), 50).assert_holds();
}

#[test]
fn a_random_input_beside_a_script_is_simplified() {
    let failed = sample(&parser(100..1000).client([(at(0), 5000)]), 20);
    let inputs =
        failed.assert_violates("no-panic").steps.iter().filter_map(|step| match step.act {
            Act::Input { client, input } => Some((client.0 > 0, input)),
            _ => None,
        });
    assert_eq!(Vec::from_iter(inputs), [(true, 100)]);
}
