//! Tail runs, tested on a bug that needs a message to be overtaken by forty round trips.

use splitbrain::engine::NoObserver;
use splitbrain::simulate::{
    Campaign, FaultKinds, Plan, Plans, Preset, RunId, Sampler, Simulation, SimulationConfig,
    plan_of, simulate_with,
};
use splitbrain::testing::SimulationOptions;
use splitbrain::{
    Goal, Invariant, Links, NodeId, Outbox, Protocol, Scenario, To, Units, Verdict, data,
};
use test_support::engine::{Saver, require};

/// Two nodes greet each other and then pass a ball. They assume that no greeting outlasts the rally,
/// or a timer of one second.
#[data(Saved)]
struct Rally;

const HITS: u8 = 80;
const GREETINGS: u8 = 10;

#[data(Saved)]
enum Message {
    Greeting,
    Ball(u8),
}

#[data(Default)]
struct Player {
    greetings: u8,
    hits: u8,
    inputs: u32,
    has_timed_out: bool,
}

impl Protocol for Rally {
    type State = Player;
    type Message = Message;
    type Timer = ();
    type Input = ();
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> Player {
        (0..GREETINGS).for_each(|_| out.broadcast(Message::Greeting));
        if out.me() == NodeId(0) {
            out.broadcast(Message::Ball(0));
        }
        out.set_timer((), 1.s());
        Player::default()
    }

    fn on_message(
        &self,
        player: &mut Player,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match message {
            Message::Greeting => player.greetings += 1,
            Message::Ball(hits) => {
                player.hits = hits;
                if hits <= HITS {
                    out.send(from, Message::Ball(hits + 1));
                }
            }
        }
    }

    fn on_timeout(&self, player: &mut Player, (): (), _: &mut Outbox<Self>) {
        player.has_timed_out = true;
    }

    fn on_input(&self, player: &mut Player, (): (), out: &mut Outbox<Self>) {
        player.inputs += 1;
        out.emit(());
    }
}

fn pauses() -> SimulationConfig<Rally> {
    SimulationConfig::default().fault_kinds(FaultKinds { pauses: true, ..FaultKinds::NONE })
}

fn rally() -> Scenario<Rally> {
    Scenario::new("rally", Rally, 2).simulation(pauses())
}

fn buggy() -> Scenario<Rally> {
    rally().invariant(Invariant::<Rally>::node("greeted", "Greetings come first.", |_, _, node| {
        require(node.state.hits < HITS || node.state.greetings == GREETINGS, "one is missing")
    }))
}

fn simulated(
    scenario: &Scenario<Rally>,
    campaign: &Campaign,
    sampler: Sampler,
) -> Simulation<Rally> {
    simulate_with(scenario, campaign, sampler, &mut NoObserver).expect("a valid scenario")
}

#[test]
fn a_default_simulation_finds_a_bug_that_needs_a_long_delay() {
    let campaign = Campaign::new(100, 1);
    assert!(simulated(&buggy(), &campaign, Sampler::NoTail).verdict.holds());
    let found = simulated(&buggy(), &campaign, Sampler::Both).failure.expect("a bug");
    assert!(found.replays && RunId::of(found.run).is_tail());
    assert_eq!(plan_of(&buggy(), 1, found.run), found.plan);
    let written = Plan::from_toml_for(&found.plan.to_toml(), &buggy()).expect("a valid plan");
    for plans in [Plans::Drawn, Plans::Given(Box::new(written))] {
        let single = Campaign { first: found.run, plans, ..Campaign::new(1, 1) };
        let again = simulated(&buggy(), &single, Sampler::Both).failure.expect("the same bug");
        assert_eq!(again.trace, found.trace);
    }
}

#[test]
fn tail_runs_are_counted_separately_on_any_number_of_threads() {
    for (first, steps) in [(0, 8_000..16_000), (100, 1..400)] {
        let campaign = Campaign { first, ..Campaign::new(8, 1) };
        let with = simulated(&rally(), &campaign, Sampler::Both);
        let without = simulated(&rally(), &campaign, Sampler::NoTail);
        assert_eq!(
            (with.digest, with.tally, 0),
            (without.digest, without.tally, without.tail.runs)
        );
        assert!(steps.contains(&with.tail.steps), "{:?}", with.tail);
        let parallel = simulated(&rally(), &Campaign { threads: 3, ..campaign }, Sampler::Both);
        assert_eq!(parallel.tail, with.tail);
    }
}

#[test]
fn explicit_plans_and_kinds_of_fault_are_obeyed() {
    for (scenario, plans) in [
        (rally(), Plans::Given(Box::new(Plan::fault_free(1.s())))),
        (rally(), Plans::Preset(Preset::Calm)),
        (rally().simulation(pauses().fault_kinds(FaultKinds::NONE)), Plans::Drawn),
    ] {
        let campaign = Campaign { plans, ..Campaign::new(4, 1) };
        assert_eq!(simulated(&scenario, &campaign, Sampler::Both).tail.runs, 0);
        assert!(simulate_with(&scenario, &campaign, Sampler::Tail, &mut NoObserver).is_err());
    }
}

#[test]
fn timing_assumptions_and_fifo_links_are_obeyed() {
    let timely = Invariant::<Rally>::node("timely", "Greetings are timely.", |_, _, node| {
        require(!node.state.has_timed_out || node.state.greetings == GREETINGS, "one is late")
    });
    let scenario = rally().invariant(timely);
    scenario
        .simulate_using(&SimulationOptions::new(50, 1).sampler(Sampler::Tail))
        .assert_violates("timely");
    let assumed = scenario.timers_wait_for("messages beat the timer", |_| true, |_, _| true);
    assumed.simulate_using(&SimulationOptions::new(50, 1).sampler(Sampler::Tail)).assert_holds();
    buggy().links(Links::Fifo).simulate(100, 1).assert_holds();
}

#[test]
fn the_tail_ends_when_faults_stop() {
    let over = Goal::<Rally>::nodes("over", "The rally is over.", |_, nodes| {
        nodes[NodeId(1)].state.hits == HITS
    });
    let config = pauses().lasts(1.s(), 1.s()).recovery_latency(splitbrain::simulate::Latency::MOST);
    let scenario = rally().simulation(config.progress(over));
    scenario.simulate_using(&SimulationOptions::new(100, 1).sampler(Sampler::Tail)).assert_holds();
    // The same latency in a timed run does not end.
    let plans = Plans::Given(Box::new(plan_of(&scenario, 1, RunId::Tail(0, 0).number())));
    let timed = simulated(&scenario, &Campaign { plans, ..Campaign::new(5, 1) }, Sampler::Both);
    assert!(timed.failure.is_some_and(|failure| failure.stalls));
}

#[test]
fn scripts_are_sent_once_unless_a_progress_goal_needs_requests() {
    let scenario = rally().client([(To::Any, ())]);
    assert!(
        scenario
            .simulate_using(&SimulationOptions::new(20, 1).sampler(Sampler::Tail))
            .covered
            .requests
            <= 20
    );
    let served = pauses().progress(Goal::event("served", "A client is served.", |()| true));
    scenario
        .simulation(served)
        .simulate_using(&SimulationOptions::new(20, 1).sampler(Sampler::Tail))
        .assert_holds();
}

#[test]
fn a_tail_failure_does_not_hide_the_bug_that_a_test_expects() {
    let few = Invariant::<Rally>::node("few", "There are few inputs.", |_, _, node| {
        require(node.state.inputs < 1_750, "there are many")
    });
    let scenario = buggy().client([(To::Node(NodeId(0)), ())]).invariant(few);
    let config = scenario.simulation_config().clone().repeats(true);
    let scenario = scenario.simulation(config);
    let checked = scenario
        .simulate_using(&splitbrain::testing::SimulationOptions::new(5_000, 1).shrink_tries(0));
    assert!(
        matches!(&checked.verdict, Verdict::Violated { invariant, .. } if invariant == "greeted")
    );
    checked.assert_violates("few");
}

#[test]
fn a_campaign_continues_with_tail_runs_only_if_it_began_with_them() {
    let whole = Campaign { keep_going: true, ..Campaign::new(60, 1) };
    for sampler in [Sampler::NoTail, Sampler::Both] {
        let mut saver = Saver::default();
        let half = Campaign { runs: 50, ..whole.clone() };
        simulate_with(&buggy(), &half, sampler, &mut saver).expect("a valid scenario");
        assert_eq!(saver.state().failures > 0, sampler == Sampler::Both);
        let rest = Campaign { from: Some(Box::new(saver.state())), ..whole.clone() };
        let summary = |result: Simulation<Rally>| {
            (result.tail, result.failures, result.failure.map(|failure| failure.trace))
        };
        assert_eq!(
            summary(simulated(&buggy(), &rest, sampler)),
            summary(simulated(&buggy(), &whole, sampler))
        );
        let with_all = simulate_with(&buggy(), &rest, Sampler::Both, &mut Saver::default());
        assert_eq!(with_all.is_ok(), sampler == Sampler::Both);
    }
}
