//! A simulation injects every kind of fault that the scenario allows and none that it forbids, and
//! a state constraint hides no liveness failure.

use splitbrain::data;
use splitbrain::engine::{NoObserver, Replay};
use splitbrain::shrink::Minimality;
use splitbrain::simulate::{
    Campaign, CampaignState, Fault, FaultKinds, MinAvailable, Plan, Plans, Preset, Rerun,
    Simulation, SimulationConfig, StallKind, TimedFault, record, run, simulate,
};
use splitbrain::testing::assert_fixed;
use splitbrain::*;
use test_support::engine::{Saver, require, run_campaign};
use test_support::golden::pin;

const RUNS: u64 = 100;

fn campaign<P: Protocol>(scenario: &Scenario<P>, plans: Plans) -> Simulation<P> {
    let campaign = Campaign { plans, ..Campaign::new(RUNS, 1) };
    run_campaign(scenario, &campaign)
}

const RESTART: Faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };

/// After a second, n0 sends n1 one message. n1 counts its copies, on disk if `durable`.
#[data(Saved)]
struct Once {
    durable: bool,
}

impl Protocol for Once {
    type State = u8;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        if out.me() == NodeId(0) {
            out.set_timer((), 1.s());
        }
        0
    }
    fn on_timeout(&self, _: &mut u8, (): (), out: &mut Outbox<Self>) {
        out.send(NodeId(1), ());
    }
    fn on_message(&self, copies: &mut u8, _: NodeId, (): (), _: &mut Outbox<Self>) {
        *copies += 1;
    }
    fn restart(&self, copies: &u8, _: &mut Outbox<Self>) -> u8 {
        if self.durable { *copies } else { 0 }
    }
}

fn once(durable: bool, faults: Faults) -> Scenario<Once> {
    Scenario::new("once", Once { durable }, 2).faults(faults).may_crash([NodeId(1)])
}

fn arrives() -> Invariant<Once> {
    Invariant::recovers("arrives", "The message arrives.", RecoveryConfig::default(), |_, nodes| {
        require(nodes[1].state > 0, "n1 has nothing")
    })
}

#[test]
fn simulation_loses_no_message_without_drops() {
    let scenario = once(true, RESTART).invariant(arrives());
    scenario.explore().assert_holds();
    scenario.simulate(200, 1).assert_holds();
}

#[test]
fn a_real_fix_of_a_simulated_recovery_bug_is_accepted() {
    let folder = tempfile::tempdir().expect("a folder");
    let scenario = |durable| once(durable, RESTART).invariant(arrives());
    let by_amnesia = |seed| {
        let (_, file) = scenario(false).simulate(50, seed).counterexample?;
        file.steps.iter().all(|step| !matches!(step.act, Act::Drop { .. })).then_some(file)
    };
    (1..20).find_map(by_amnesia).unwrap().save(&folder.path().join("a.json")).unwrap();
    scenario(true).explore().assert_holds();
    assert_fixed(folder.path(), &[scenario(true)]);
}

#[test]
fn progress_is_not_missed_because_of_a_forbidden_loss() {
    let arrived =
        Goal::<Once>::nodes("arrived", "The message arrives.", |_, nodes| nodes[1].state > 0);
    let verdict = once(true, RESTART)
        .simulation(SimulationConfig::default().progress(arrived))
        .simulate(200, 1)
        .verdict;
    assert!(verdict.holds(), "{verdict}");
}

/// The lock of the README, whose server forgets its grant in a crash.
#[data(Saved)]
struct Lock;

impl Protocol for Lock {
    type State = bool;
    type Message = bool; // A grant, or else a request.
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() != NodeId(0) {
            out.set_timer((), 1.s()..8.s());
        }
        false
    }
    fn on_timeout(&self, _: &mut bool, (): (), out: &mut Outbox<Self>) {
        out.send(NodeId(0), false);
    }
    fn on_message(&self, locked: &mut bool, from: NodeId, is_grant: bool, out: &mut Outbox<Self>) {
        if !is_grant && !*locked {
            out.send(from, true);
        }
        *locked = true;
    }
}

fn lock() -> Scenario<Lock> {
    let scenario = Scenario::new("lock", Lock, 3).faults(RESTART).may_crash([NodeId(0)]);
    let scenario = scenario.invariant(Invariant::nodes("mutex", "One holder.", |_, nodes| {
        if nodes[1].state && nodes[2].state { violated("both hold it") } else { Ok(()) }
    }));
    scenario.goal(Goal::nodes("granted", "A client holds it.", |_, nodes| nodes[1].state))
}

#[test]
fn fifo_links_do_not_turn_off_crashes() {
    lock().simulate(500, 1).assert_violates("mutex");
    let scenario = lock().links(Links::Fifo);
    scenario.explore().assert_violates("mutex");
    scenario.simulate(500, 1).assert_violates("mutex");
}

/// At most one client holds the lock, and keeps it.
#[data]
struct Holders;

impl Transitions for Holders {
    type State = u8;
    type Action = ();
    fn first(&self) -> Vec<u8> {
        vec![0]
    }
    fn next(&self, _: &u8, enabled: &mut Enabled<'_, Self>) {
        enabled.add((), |holders| *holders = 1);
    }
}

#[test]
fn adding_a_mapping_of_messages_does_not_hide_a_bug() {
    let holders = Mapping::<Lock, _>::world(|_, global| {
        u8::from(global.nodes[1].state) + u8::from(global.nodes[2].state)
    });
    let scenario = lock().refines(Holders, holders);
    assert_eq!(scenario.explore().verdict.exit_code(), 1);
    assert_eq!(scenario.simulate(500, 1).verdict.exit_code(), 1);
}

#[test]
fn crashes_without_restarts_are_simulated() {
    let scenario = once(true, Faults { crashes: 1, ..Faults::NONE }).invariant(arrives());
    scenario.explore().assert_violates("arrives");
    scenario.simulate(500, 1).assert_violates("arrives");
}

#[test]
fn duplicates_on_fifo_links_are_simulated() {
    let scenario = once(true, Faults { duplicates: 1, ..Faults::NONE }).invariant(
        Invariant::nodes("once", "At most one copy arrives.", |_, nodes| {
            require(nodes[1].state <= 1, "two copies")
        }),
    );
    scenario.simulate(500, 1).assert_violates("once");
    let scenario = scenario.links(Links::Fifo);
    scenario.explore().assert_violates("once");
    scenario.simulate(500, 1).assert_violates("once");
}

/// A candidate starts a new term after each timeout. The voter never answers if it `is_deaf`,
/// which each run chooses at its start.
#[data(Saved)]
struct Election;

#[data(Default)]
struct Voter {
    term: u8,
    leads: bool,
    is_deaf: bool,
}

impl Protocol for Election {
    type State = Voter;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> Voter {
        if out.me() == NodeId(0) {
            out.set_timer((), 100.ms());
        }
        Voter { is_deaf: out.me() == NodeId(1) && out.choose(2) == 1, ..Voter::default() }
    }
    fn on_timeout(&self, state: &mut Voter, (): (), out: &mut Outbox<Self>) {
        state.term = (state.term + 1).min(9);
        out.send(NodeId(1), ());
        out.set_timer((), 100.ms());
    }
    fn on_message(&self, state: &mut Voter, from: NodeId, (): (), out: &mut Outbox<Self>) {
        if out.me() == NodeId(0) {
            state.leads = true;
            out.cancel_timer(());
        } else if !state.is_deaf {
            out.send(from, ());
        }
    }
}

fn few_terms(scenario: Scenario<Election>) -> Scenario<Election> {
    scenario.node_constraint("at most 3 terms", |_, _, node| node.state.term <= 3)
}

#[test]
fn a_state_constraint_does_not_hide_a_missed_progress_goal() {
    let never = Goal::<Election>::nodes("impossible", "This is never true.", |_, _| false);
    let mut scenario = Scenario::new("election", Election, 2)
        .simulation(SimulationConfig::default().progress(never));
    scenario.simulate(5, 1).assert_violates("impossible");
    scenario = scenario.node_constraint("no election", |_, _, node| node.state.term == 0);
    let omitted = campaign(&scenario, Plans::Drawn).evidence.omitted;
    assert_eq!(omitted, [Omission::ConstrainedRuns { runs: RUNS, goal: "impossible".into() }]);
}

#[test]
fn a_state_constraint_does_not_hide_a_failure_to_recover() {
    let leads = Invariant::<Election>::recovers(
        "leads",
        "n0 leads.",
        RecoveryConfig::default(),
        |_, nodes| require(nodes[0].state.leads, "no leader"),
    );
    // A long pause of n0 can keep a run within the constraint, which then finds the bug by luck.
    let config = SimulationConfig::default().fault_kinds(FaultKinds::NONE);
    let scenario = Scenario::new("election", Election, 2).invariant(leads).simulation(config);
    scenario.simulate(5, 1).assert_violates("leads");
    few_terms(scenario.clone()).explore().assert_violates("leads");
    let simulated = campaign(&few_terms(scenario), Plans::Drawn);
    assert!(
        simulated
            .failure
            .is_some_and(|failure| failure.replays && failure.violation.invariant == "leads")
    );
}

#[test]
fn a_correct_protocol_recovers_in_the_last_state_within_the_constraint() {
    let scenario = once(true, RESTART).invariant(arrives());
    let scenario = scenario.node_constraint("nothing arrives", |_, _, node| node.state == 0);
    let simulated = campaign(&scenario, Plans::Drawn);
    assert!(simulated.at_constraint > RUNS / 2);
    assert!(simulated.verdict.holds(), "{}", simulated.verdict);
}

#[test]
fn a_run_that_starts_outside_the_constraint_is_not_checked() {
    let scenario = once(true, RESTART).invariant(arrives());
    let omitted = campaign(&scenario.node_constraint("no state", |_, _, _| false), Plans::Drawn);
    assert!(matches!(omitted.evidence.omitted[..], [Omission::Recovery { .. }]));
}

fn arrival() -> SimulationConfig<Once> {
    SimulationConfig::default()
        .progress(Goal::nodes("arrived", "It arrives.", |_, nodes| nodes[1].state > 0))
}

#[test]
fn a_stall_after_a_permanent_crash_is_shrunk_saved_and_replayed() {
    let scenario = once(true, Faults { crashes: 1, ..Faults::NONE }).simulation(arrival());
    let checked = scenario.simulate(RUNS, 1);
    let text = checked.assert_violates("arrived").to_json();
    assert!(text.contains(r#""lasts": "forever""#), "{text}");
    let file = counterexample::Counterexample::<Once>::parse(&text, "stall").expect("it opens");
    assert!(matches!(file.replay(&scenario), Replay::Breaks { .. }));
    let plan = file.run.expect("a stalled run").plan;
    assert_eq!(plan.faults.len(), 1, "{plan}");
    assert_eq!(Plan::from_toml_for(&plan.to_toml(), &scenario), Ok(plan));
}

#[test]
fn only_a_crash_may_last_forever() {
    let plan = Plan::fault_free(5.s()).fault(1.s(), TimedFault::FOREVER, Fault::Pause(NodeId(1)));
    assert!(plan.validate_for(&once(true, RESTART)).is_err());
}

/// Returns a plan in which n1 is down when its message arrives.
fn down_at_arrival() -> Plan {
    Plan::fault_free(5.s()).fault(500.ms(), 1.s(), Fault::Crash(NodeId(1)))
}

#[test]
fn a_message_to_a_node_that_is_down_is_lost_only_if_loss_is_allowed() {
    for (drops, delivered, lost) in [(0, 1, 0), (1, 0, 1)] {
        let tally = run(&once(true, Faults { drops, ..RESTART }), &down_at_arrival(), 1).tally;
        assert_eq!((tally.delivered, tally.cut), (delivered, lost));
    }
}

#[test]
fn a_saved_stall_that_needed_a_forbidden_loss_says_so() {
    let lossy = once(true, Faults { drops: 1, ..RESTART }).simulation(arrival());
    let (outcome, steps) = record(&lossy, &down_at_arrival(), (1, 0), None);
    let plan = down_at_arrival();
    let steps = steps.len() as u64;
    let stall = Rerun { seed: 1, run: 0, plan, steps, later: StallKind::Stuck };
    let violation = outcome.violation.expect("it stalls");
    let by = counterexample::FoundBy::Hand;
    let file =
        counterexample::Counterexample::of_run(&lossy, stall, violation, by, Minimality::AsFound);
    let Replay::WentAnotherWay(detour) = file.replay(&once(true, RESTART).simulation(arrival()))
    else {
        panic!("the stall needs the loss")
    };
    pin(&detour.why);
}

#[test]
fn a_fault_that_cannot_be_injected_is_an_omission_or_an_error() {
    let named = |kinds| lock().simulation(SimulationConfig::default().fault_kinds(kinds));
    let split = |side| {
        Plans::Given(Box::new(Plan::fault_free(9.s()).fault(1.s(), 1.s(), Fault::Split(side))))
    };
    for (scenario, plans) in [
        (named(FaultKinds { clocks: true, ..FaultKinds::NONE }), Plans::Drawn),
        (named(FaultKinds { wipes: true, ..FaultKinds::ALL }).may_crash([]), Plans::Drawn),
        (
            lock().simulation(SimulationConfig::default().keeps(MinAvailable::AtLeast(3))),
            Plans::Drawn,
        ),
        (named(FaultKinds::ALL), Plans::Preset(Preset::Clocks)),
        (
            lock().simulation(SimulationConfig::default().keeps(MinAvailable::AtLeast(3))),
            Plans::Preset(Preset::Storm),
        ),
        (lock(), split(Vec::new())),
        (lock(), split(vec![NodeId(0), NodeId(1), NodeId(2)])),
    ] {
        let simulated = campaign(&scenario, plans);
        assert!(matches!(simulated.evidence.omitted[..], [Omission::FaultNotInjected(_)]));
        assert_eq!(simulated.tally.crashes + simulated.tally.jumps, 0);
    }
    assert_eq!(campaign(&lock(), split(Vec::new())).tally.partitions, 0);
    for (scenario, plans) in [
        (lock(), Plans::Preset(Preset::Partitions)),
        (lock().may_crash([]), Plans::Preset(Preset::Crashes)),
        (named(FaultKinds::ALL).lost_only_when_down(), Plans::Drawn),
    ] {
        let campaign = Campaign { plans, ..Campaign::new(1, 1) };
        assert!(simulate(&scenario, &campaign, &mut NoObserver).is_err(), "{:?}", campaign.plans);
    }
}

#[test]
fn a_campaign_of_another_revision_or_build_is_not_continued() {
    let scenario = once(true, RESTART);
    let mut saver = Saver::default();
    simulate(&scenario, &Campaign::new(1, 1), &mut saver).expect("a valid scenario");
    let resume = |saved: CampaignState| {
        let campaign = Campaign { from: Some(Box::new(saved)), ..Campaign::new(9, 1) };
        simulate(&scenario, &campaign, &mut NoObserver).map(|simulated| simulated.runs)
    };
    assert_eq!(resume(saver.state()), Ok(9));
    for revision in [CampaignState::REVISION - 1, CampaignState::REVISION + 1] {
        let other = CampaignState { revision, release: "7.8.9".to_string(), ..saver.state() };
        assert_eq!(resume(other.clone()).err().map(String::from), other.revision_conflict());
        pin(&resume(other).unwrap_err());
    }
    for build in [None, Some("0123456789abcdef".to_string())] {
        pin(&resume(CampaignState { build, ..saver.state() }).unwrap_err());
    }
}

#[test]
fn a_permanent_crash_is_an_omission_if_the_recovery_check_would_restart_the_node() {
    let plan =
        Plan::fault_free(5.s()).fault(500.ms(), TimedFault::FOREVER, Fault::Crash(NodeId(1)));
    let exit_code = |faults| {
        let scenario = once(true, faults).invariant(arrives());
        campaign(&scenario, Plans::Given(Box::new(plan.clone()))).verdict.exit_code()
    };
    assert_eq!((exit_code(Faults::NONE), exit_code(RESTART)), (1, 3));
}

/// Ends each run when n0 sends its message.
fn until_sent(scenario: Scenario<Once>) -> Scenario<Once> {
    scenario.node_constraint("n0 waits", |_, me, node| me != NodeId(0) || node.has_set(&()))
}

#[test]
fn a_permanently_crashed_node_is_not_restarted_at_the_constraint() {
    let plan =
        Plan::fault_free(5.s()).fault(500.ms(), TimedFault::FOREVER, Fault::Crash(NodeId(1)));
    let outcome = run(&until_sent(once(true, Faults::NONE).invariant(arrives())), &plan, 1);
    assert_eq!(outcome.tally.restarts, 0);
    assert!(outcome.violation.is_some_and(|violation| violation.invariant == "arrives"));
}

#[test]
fn convergence_is_not_checked_without_a_message_that_waits_for_a_restart() {
    let converges = Invariant::<Once>::converges("arrives", "It arrives.", 9.s(), |_, nodes| {
        require(nodes[1].state > 0, "n1 has nothing")
    });
    let scenario = once(true, RESTART).links(Links::Fifo).invariant(converges);
    let scenario = scenario.constraint("n1 is down while it has messages", |_, world| {
        !world.nodes[1].up || world.mail[1].is_empty()
    });
    let outcome = run(&scenario, &down_at_arrival(), 1);
    assert_eq!((outcome.violation, outcome.recovery_undecided), (None, true));
}
