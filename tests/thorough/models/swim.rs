//! SWIM, whose accuracy depends on timing assumptions.

use std::sync::atomic::{AtomicU64, Ordering};

use splitbrain::simulate::{Plan, Workload, run};
use splitbrain::{Act, Invariant, NodeId, Observed, Scenario, Step, Units};
use splitbrain_models::parts::membership::Status;
use splitbrain_models::swim::{Bug, Event, Purpose, Swim, SwimModel, Timer};
use test_support::catalog::typed::{self, Settings};
use test_support::engine::run_search;
use test_support::golden::{pin, pin_lines};

fn scenario(name: &str, settings: Settings<'_>) -> Scenario<Swim> {
    typed::scenario(&SwimModel, name, None, settings)
}

/// Accuracy is not a safety property: without timing assumptions, a slow member is declared dead.
/// Every verdict states the assumption.
#[test]
fn without_timing_assumptions_a_healthy_member_is_declared_dead() {
    pin_lines(&scenario("patient", &[]).exploration_bounds());
    let mut untimed = scenario("patient", &[("suspicion", 0)]);
    untimed = untimed.without_timing_assumptions();
    pin_lines(&untimed.exploration_bounds());
    let report = run_search(&untimed, &typed::only("no-false-death", 100_000));
    pin(&report.found[0].reason);
    let three_timeouts = vec![Step::new(NodeId(0), Act::Timeout(Timer::Probe)); 3];
    assert_eq!(report.found[0].trace, three_timeouts, "no ack, none through n2, dead");
}

/// A probe fails only if two messages are lost: the ping, and the request for an indirect ping. A
/// suspicion that outlasts two losses can still expire after four.
#[test]
fn accuracy_fails_if_losses_outnumber_the_probes_of_a_suspicion() {
    let limits = typed::only("no-false-death", 100_000);
    let table = [(2, 1, true), (2, 2, false), (3, 2, false), (4, 2, true), (4, 4, false)];
    for (drops, suspicion, violated) in table {
        let settings: Settings<'_> =
            &[("drops", drops), ("suspicion", suspicion), ("turns", 1_111_111_111)];
        let report = run_search(&scenario("patient", settings), &limits);
        assert_eq!(!report.found.is_empty(), violated, "{drops} lost, suspected for {suspicion}");
    }
}

/// A member learns of a suspicion in mid-period, when its ping is already in flight without it. It
/// needs one more period to ping again and get the answer.
#[test]
fn a_relayed_suspicion_must_last_one_period_longer() {
    let limits = typed::only("no-false-death", 100_000);
    for (suspicion, violated) in [(2, true), (3, false)] {
        let report = run_search(&scenario("patient-all", &[("suspicion", suspicion)]), &limits);
        assert_eq!(!report.found.is_empty(), violated, "suspected for {suspicion}");
        assert_eq!(report.exhausted, !violated);
    }
}

/// The three deliveries, all at one node, by which an old record revives a dead member. A fourth
/// before them, saying that the member is alive, changes nothing here.
#[test]
fn the_incarnation_hole_needs_deliveries_at_only_one_node() {
    let bug = Bug::DeadIncarnationHole.name();
    let scenario = typed::scenario(&SwimModel, "buried", Some(bug), &[]);
    let report = run_search(&scenario, &typed::only("death-undone-by-next", 100_000));
    let found = &report.found[0];
    pin(&found.reason);
    let at_n2 = found.trace.iter().filter(|step| step.node == NodeId(2));
    let received: Vec<String> = at_n2
        .map(|step| match &step.act {
            Act::Deliver { message, .. } => {
                assert_eq!(message.purpose, Purpose::Ping { asker: NodeId(0) });
                message.rumors.iter().map(|rumor| format!("{rumor:?} ")).collect()
            }
            act => panic!("only deliveries: {act:?}"),
        })
        .collect();
    let expected = ["n1 dead@1", "n1 dead@2", "n1 alive@2"];
    assert_eq!(received.len(), expected.len(), "{received:?}");
    assert!(
        received.iter().zip(expected).all(|(received, expected)| received.contains(expected)),
        "{received:?}"
    );
}

/// Counts how often a live member is declared dead, in `runs` four-minute runs with 10% message
/// loss.
fn false_deaths(suspicion: u64, runs: u64) -> u64 {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let counter = Invariant::history("counted", "Every death is counted.", (), |(), observed| {
        if let Observed::Event { event: Event::News(_, record), .. } = observed
            && record.status == Status::Dead
        {
            COUNT.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    });
    let mut scenario = scenario("storm-lossy", &[("suspicion", suspicion)]).invariant(counter);
    scenario.invariants.retain(|invariant| invariant.name != "no-false-death");
    let workload = Workload { clients: 0, think: 1.s(), gives_up: 0, ..Workload::default() };
    let plan = Plan { loss: 100_000, workload, ..Plan::fault_free(240.s()) };
    COUNT.store(0, Ordering::Relaxed);
    for seed in 0..runs {
        assert_eq!(run(&scenario, &plan, seed).violation, None, "seed {seed}");
    }
    COUNT.load(Ordering::Relaxed)
}

/// With 10% loss, a probe in a group of three fails with probability (1 − 0.9²)(1 − 0.9⁴) = 0.065.
/// These runs have about 29,000 probes. Without suspicion, each failed probe is a false verdict,
/// which also reaches the third member: 3,800 in all. Two periods of suspicion add another probe of
/// the same member, which leaves about one in fifteen.
#[test]
fn longer_suspicion_gives_fewer_false_verdicts_at_a_given_loss_rate() {
    // The periods that a suspicion lasts, and the bounds on false verdicts in 20 runs.
    let table = [(0, 3_300..=4_300), (2, 150..=450), (4, 0..=30)];
    for (suspicion, expected) in table {
        let count = false_deaths(suspicion, 20);
        assert!(expected.contains(&count), "{suspicion} periods: {count} of {expected:?}");
    }
}
