//! Defaults for scenarios that list no fault kinds: runs use the faults that the scenario allows,
//! and clients repeat their inputs.

use splitbrain::engine::NoObserver;
use splitbrain::settings::Clocks;
use splitbrain::simulate::{Campaign, FaultKinds, Plans, Preset, SimulationConfig, simulate};
use splitbrain::{
    Faults, Invariant, InvariantResult, Links, NodeId, Nothing, Observed, Outbox, Protocol,
    Scenario, To, Units, data, violated,
};
use test_support::engine::edited;
use test_support::engine::simulate_runs;
use test_support::golden::{pin, pin_panic};
use test_support::protocols::beacon::{Beacon, beacons};

const A: NodeId = NodeId(0);

#[test]
fn runs_have_the_kinds_of_fault_that_the_scenario_allows() {
    let slow = FaultKinds { pauses: true, slow: true, ..FaultKinds::NONE };
    let lossy = FaultKinds { loss: true, partitions: true, ..slow };
    let crashing = FaultKinds { crashes: true, power: true, ..slow };
    let stopping = FaultKinds { crashes: true, ..slow };
    let beacons = || beacons(3);
    let with = |faults| beacons().faults(faults);
    let restart = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let clocks = Clocks { of: vec![A], until: 9, apart: 2, tick: 1.s() };
    let quiescent = || Invariant::quiescent("calm", "All is well at rest.", |_, _| Ok(()));
    for (description, scenario, kinds) in [
        ("nothing", beacons(), slow),
        ("drops", with(Faults { drops: 1, ..Faults::NONE }), lossy),
        (
            "copies",
            with(Faults { duplicates: 1, ..Faults::NONE }),
            FaultKinds { duplication: true, ..slow },
        ),
        ("set links", beacons().links(Links::Set), FaultKinds { duplication: true, ..lossy }),
        ("clocks", beacons().clocks(clocks), FaultKinds { clocks: true, ..slow }),
        ("crashes", with(restart), crashing),
        ("crashes for good", with(Faults { restarts: 0, ..restart }), stopping),
        (
            "wiped disks",
            with(Faults { restarts: 0, wipes: 1, ..restart }),
            FaultKinds { wipes: true, ..stopping },
        ),
        ("crashes on FIFO links", with(restart).links(Links::Fifo), crashing),
        ("crashes that bring rest", with(restart).invariant(quiescent()), crashing),
        (
            "kinds that are named",
            beacons().simulation(
                SimulationConfig::default().fault_kinds(FaultKinds::ALL).repeats(false),
            ),
            { FaultKinds::ALL },
        ),
    ] {
        assert_eq!(scenario.simulated_faults(), kinds, "{description}");
    }
}

#[test]
fn without_faults_nothing_is_lost_and_nobody_crashes() {
    let tally = simulate_runs(&beacons(3), 40).tally;
    let lost = (tally.lost, tally.cut, tally.duplicated, tally.partitions, tally.crashes);
    assert_eq!(lost, (0, 0, 0, 0, 0));
    assert!(tally.pauses > 0 && tally.slowed > 0, "{tally:?}");
    let crashes = Campaign { plans: Plans::Preset(Preset::Crashes), ..Campaign::new(1, 1) };
    pin(&simulate(&beacons(3), &crashes, &mut NoObserver).expect_err("none may crash"));
}

/// A till that adds up the coins that it is given or notified of.
#[data(Saved)]
struct Till;

impl Protocol for Till {
    type State = ();
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u8;
    type Event = u8;

    fn start(&self, _: &mut Outbox<Self>) {}

    fn on_message(&self, (): &mut (), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, (): &mut (), coin: u8, out: &mut Outbox<Self>) {
        out.emit(coin);
    }
}

fn till() -> Scenario<Till> {
    let once = |seen: &mut Vec<u8>, observed: &Observed<'_, Till>| -> InvariantResult {
        let Observed::Event { node, event, .. } = observed else { return Ok(()) };
        if seen.contains(event) {
            return violated(format!("{node} takes coin {event} twice"));
        }
        seen.push(**event);
        Ok(())
    };
    Scenario::new("till", Till, 1)
        .names(&["the till"])
        .client([(To::Node(A), 1), (To::Any, 2)])
        .client([(To::Any, 3)])
        .invariant(Invariant::history("once", "No coin is taken twice.", Vec::new(), once))
}

fn repeating_till() -> Scenario<Till> {
    till().simulation(SimulationConfig::default().repeats(true))
}

#[test]
fn clients_repeat_their_scripts_only_on_request() {
    let free = edited(repeating_till(), |it| it.invariants = Vec::new());
    assert!(simulate_runs(&free, 10).tally.requests > 300, "{:?}", simulate_runs(&free, 10).tally);
    let named =
        till().simulation(SimulationConfig::default().fault_kinds(FaultKinds::NONE).repeats(false));
    for (scenario, case) in [(till(), "by default"), (named, "as it says")] {
        let covered = scenario.simulate(20, 1).covered;
        let requests = covered.requests;
        let max = 3 * (covered.runs + covered.paced_runs);
        // Some runs end before all requests are made.
        assert!((max - 10..=max).contains(&requests), "{case}: {requests}");
    }

    pin_panic(|| repeating_till().simulate(20, 1).assert_holds());
}

#[test]
fn a_plan_sets_whether_client_scripts_repeat() {
    let plan = splitbrain::simulate::plan_of(&repeating_till(), 1, 0);
    assert!(plan.workload.repeats && plan.to_toml().contains("repeats = true"), "{plan}");
    pin(&plan);
    assert_eq!(splitbrain::simulate::Plan::from_toml_for(&plan.to_toml(), &till()), Ok(plan));
    let other = "stormy = \"9s\"\nworkload = { repeats = true }";
    let unscripted: Scenario<Beacon> =
        beacons(2).simulation(SimulationConfig::default().clients(1, |_, _, _| None));
    let refused = splitbrain::simulate::Plan::from_toml_for(other, &unscripted);
    pin(&refused.expect_err("no lanes").why);
}
