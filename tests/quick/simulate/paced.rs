//! Paced runs, tested on a node whose bug needs several crashes in narrow windows.

use splitbrain::engine::NoObserver;
use splitbrain::settings::Clocks;
use splitbrain::simulate::{
    Campaign, FaultKinds, MinAvailable, Plan, Plans, Preset, RunId, Sampler, Simulation,
    SimulationConfig, plan_of, plan_under, record, simulate_with,
};
use splitbrain::testing::SimulationOptions;
use splitbrain::{
    Faults, Goal, Invariant, Links, NodeId, Nothing, Outbox, Protocol, RecoveryConfig, Scenario,
    Span, Units, Verdict, data, testing,
};
use test_support::engine::{Saver, require};
use test_support::protocols::beacon::{Beacon, beacons};

/// A node that rewrites a record ten times a second. A crash in the 20 µs of a write damages one
/// copy of it. The node stops when all copies are damaged.
#[data(Saved)]
struct Writer;

const COPIES: u8 = 3;

#[data(Saved)]
enum Timer {
    Begin,
    Finish,
}

#[data]
struct Record {
    is_writing: bool,
    damaged: u8,
    writes: u32,
}

impl Protocol for Writer {
    type State = Record;
    type Message = Nothing;
    type Timer = Timer;
    type Input = Nothing;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> Record {
        out.set_timer(Timer::Begin, 90.ms()..110.ms());
        Record { is_writing: false, damaged: 0, writes: 0 }
    }

    fn on_message(&self, _: &mut Record, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, record: &mut Record, timer: Timer, out: &mut Outbox<Self>) {
        record.is_writing = timer == Timer::Begin;
        match timer {
            Timer::Begin => out.set_timer(Timer::Finish, Span::micros(20)),
            Timer::Finish => {
                record.writes += 1;
                out.emit(());
                out.set_timer(Timer::Begin, 90.ms()..110.ms());
            }
        }
    }

    fn restart(&self, crashed: &Record, out: &mut Outbox<Self>) -> Record {
        let damaged = crashed.damaged + u8::from(crashed.is_writing);
        if damaged < COPIES {
            out.set_timer(Timer::Begin, 90.ms()..110.ms());
        }
        Record { is_writing: false, damaged, writes: crashed.writes }
    }
}

fn writer() -> Scenario<Writer> {
    Scenario::new("writer", Writer, 1).faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
}

fn has_a_copy() -> Invariant<Writer> {
    Invariant::<Writer>::node("has-a-copy", "A copy is intact.", |_, _, node| {
        require(node.state.damaged < COPIES, "all are damaged")
    })
}

fn simulated<P: Protocol>(
    scenario: &Scenario<P>,
    campaign: &Campaign,
    sampler: Sampler,
) -> Simulation<P> {
    simulate_with(scenario, campaign, sampler, &mut NoObserver).expect("a valid scenario")
}

#[test]
fn a_default_simulation_finds_a_bug_that_timed_runs_miss() {
    let scenario = writer().invariant(has_a_copy());
    scenario.simulate_using(&SimulationOptions::new(300, 1).sampler(Sampler::Timed)).assert_holds();
    for checked in [
        scenario.simulate(10, 1),
        scenario.simulate_using(&SimulationOptions::new(10, 1).sampler(Sampler::Paced)),
    ] {
        // A write begins, the node crashes, and it restarts.
        assert_eq!(checked.assert_violates("has-a-copy").steps.len(), 3 * usize::from(COPIES));
    }
}

#[test]
fn a_paced_run_checks_recovery() {
    let recovers = Invariant::<Writer>::recovers(
        "writes",
        "It writes.",
        RecoveryConfig::default(),
        |_, nodes| require(nodes[0].state.is_writing, "it is idle"),
    );
    let scenario = writer().invariant(recovers);
    scenario.simulate_using(&SimulationOptions::new(50, 1).sampler(Sampler::Timed)).assert_holds();
    scenario.simulate(10, 1).assert_violates("writes");
}

#[test]
fn a_stalled_paced_run_is_shrunk_saved_and_replayed() {
    let scenario = writer().simulation(SimulationConfig::default().progress(Goal::event(
        "writes",
        "It writes.",
        |()| true,
    )));
    let found =
        simulated(&scenario, &Campaign::new(10, 1), Sampler::Both).failure.expect("a stall");
    assert!(found.stalls && RunId::of(found.run).is_paced());
    let checked = scenario.simulate(10, 1);
    let file = checked.assert_violates("writes");
    let shrunk = &file.run.as_ref().expect("a run").plan;
    assert!(shrunk.faults.len() < found.plan.faults.len(), "{shrunk}");
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("stall.json");
    file.save(&path).expect("it is saved");
    testing::assert_reproduces(folder.path(), &[scenario]);
}

#[test]
fn a_failure_is_repeated_from_its_number_or_its_plan() {
    let scenario = writer().invariant(has_a_copy());
    let found = simulated(&scenario, &Campaign::new(10, 7), Sampler::Both).failure.expect("a bug");
    let written = Plan::from_toml_for(&found.plan.to_toml(), &scenario).expect("a valid plan");
    let given =
        [written, plan_of(&scenario, 7, found.run)].map(|plan| Plans::Given(Box::new(plan)));
    for plans in given.into_iter().chain([Plans::Drawn]) {
        let campaign = Campaign { first: found.run, plans, ..Campaign::new(1, 7) };
        let again = simulated(&scenario, &campaign, Sampler::Both).failure.expect("the same bug");
        assert_eq!((again.run, &again.trace), (found.run, &found.trace));
    }
}

#[test]
fn the_recorded_plan_is_valid_and_gives_the_same_run() {
    let clocks = Clocks { of: vec![NodeId(0), NodeId(1)], until: 0, apart: 10, tick: 1.ms() };
    let kinds = FaultKinds { power: true, wipes: true, ..FaultKinds::ALL };
    for (links, keeps) in
        [(Links::Unordered, MinAvailable::Nothing), (Links::Fifo, MinAvailable::Majority)]
    {
        let config =
            SimulationConfig::default().lasts(2.s(), 0.s()).fault_kinds(kinds).keeps(keeps);
        let scenario = beacons(4)
            .links(links)
            .clocks(clocks.clone())
            .may_crash([NodeId(0), NodeId(3)])
            .simulation(config);
        for plans in [Plans::Drawn, Plans::Preset(Preset::Storm)] {
            for run in (0..20).map(|run| Sampler::Paced.run_number(run)) {
                let campaign = Campaign { first: run, plans: plans.clone(), ..Campaign::new(1, 1) };
                let paced = simulated(&scenario, &campaign, Sampler::Both);
                let plan = plan_under(&scenario, &plans, 1, run).expect("a plan");
                let given = Campaign { plans: Plans::Given(Box::new(plan)), ..campaign };
                let given = simulated(&scenario, &given, Sampler::Both);
                assert_eq!((paced.digest, paced.tally), (given.digest, given.tally), "run {run}");
                assert_eq!((paced.paced.runs, given.paced.runs), (1, 0));
            }
        }
    }
}

#[test]
fn paced_runs_add_about_as_many_steps_on_any_number_of_threads() {
    for nodes in [2, 6] {
        let scenario = beacons(nodes);
        let campaign = Campaign::new(40, 1);
        let timed = simulated(&scenario, &campaign, Sampler::Timed);
        let both = simulated(&scenario, &campaign, Sampler::Both);
        assert_eq!((timed.runs, timed.paced.runs, both.runs), (40, 0, 40));
        assert_eq!(both.tally.steps - both.paced.steps, timed.tally.steps);
        let percent = 100 * both.paced.steps / timed.tally.steps;
        assert!((70..140).contains(&percent), "{nodes} nodes: {percent} %");
        let parallel = simulated(&scenario, &Campaign { threads: 3, ..campaign }, Sampler::Both);
        assert_eq!((parallel.digest, parallel.paced), (both.digest, both.paced));
    }
}

#[test]
fn fixed_fault_schedules_are_not_paced() {
    let given = Plans::Given(Box::new(Plan::fault_free(1.s())));
    for plans in [given, Plans::Preset(Preset::Calm), Plans::Preset(Preset::Jepsen)] {
        let campaign = Campaign { plans, ..Campaign::new(3, 1) };
        assert_eq!(simulated(&writer(), &campaign, Sampler::Both).paced.runs, 0);
        assert!(simulate_with(&writer(), &campaign, Sampler::Paced, &mut NoObserver).is_err());
    }
}

#[test]
fn an_unchecked_paced_run_makes_the_verdict_inconclusive() {
    let scenario = writer()
        .node_constraint("a copy is intact", |_, _, node| node.state.damaged < COPIES)
        .simulation(SimulationConfig::default().progress(Goal::event(
            "writes",
            "It writes.",
            |()| true,
        )));
    scenario.simulate_using(&SimulationOptions::new(10, 1).sampler(Sampler::Timed)).assert_holds();
    assert!(matches!(scenario.simulate(10, 1).verdict, Verdict::Inconclusive { .. }));
}

#[test]
fn a_paced_failure_does_not_hide_the_bug_that_a_test_expects() {
    let few = Invariant::<Writer>::node("few", "It writes little.", |_, _, node| {
        require(node.state.writes < 201, "it writes on")
    });
    let checked = writer().invariant(has_a_copy()).invariant(few).simulate(1_000, 1);
    assert!(
        matches!(&checked.verdict, Verdict::Violated { invariant, .. } if invariant == "has-a-copy")
    );
    checked.assert_violates("few");
}

#[test]
fn a_short_fault_phase_leaves_time_to_warm_up() {
    let warm = Goal::<Beacon>::nodes("warm", "It has run for 3 s.", |_, nodes| {
        nodes[0].state.beats >= 300
    });
    let slow = FaultKinds { slow: true, ..FaultKinds::NONE };
    let config = SimulationConfig::default().lasts(30.s(), 1.s()).fault_kinds(slow).progress(warm);
    let checked = Scenario::new("warm", Beacon { beats: 300, reads_clock: false }, 5)
        .simulation(config)
        .simulate(2, 1);
    checked.assert_holds();
    assert!(checked.covered.paced_runs > 0);
}

#[test]
fn a_campaign_continues_only_with_the_kinds_of_run_that_it_began_with() {
    let scenario = writer().invariant(has_a_copy());
    let whole = Campaign { keep_going: true, ..Campaign::new(20, 1) };
    for sampler in [Sampler::Timed, Sampler::Both] {
        let mut saver = Saver::default();
        let half = Campaign { runs: 10, ..whole.clone() };
        simulate_with(&scenario, &half, sampler, &mut saver).expect("a valid scenario");
        let rest = Campaign { from: Some(Box::new(saver.state())), ..whole.clone() };
        let summary = |result: Simulation<Writer>| {
            (result.digest, result.paced, result.failure.map(|failure| failure.trace))
        };
        assert_eq!(
            summary(simulated(&scenario, &rest, sampler)),
            summary(simulated(&scenario, &whole, sampler))
        );
        let with_all = simulate_with(&scenario, &rest, Sampler::Both, &mut Saver::default());
        assert_eq!(with_all.is_ok(), sampler == Sampler::Both);
    }
}

#[test]
fn an_invariant_does_not_change_the_faults() {
    let (plain, checked) = (writer(), writer().invariant(has_a_copy()));
    let found = simulated(&checked, &Campaign::new(10, 1), Sampler::Paced).failure.expect("a bug");
    let (_, steps) = record(&plain, &plan_of(&plain, 1, found.run), (1, found.run), None);
    assert!(steps.starts_with(&found.trace));
}
