//! Runs with shifting partitions and late messages.

use std::collections::BTreeSet;

use splitbrain::simulate::{
    Fault, FaultKinds, Latency, MinAvailable, Plan, SimulationConfig, plan_of,
};
use splitbrain::{NodeId, Scenario, Span, Units};

use super::election::Election;

const PARTITIONS: FaultKinds = FaultKinds { partitions: true, ..FaultKinds::NONE };

fn scenario(tick: Span, kinds: FaultKinds, keeps: MinAvailable) -> Scenario<Election> {
    let config =
        SimulationConfig::default().lasts(tick * 40, 1.s()).fault_kinds(kinds).keeps(keeps);
    Election { tick, timeout: 1, bug: None }.scenario(5).simulation(config)
}

/// Returns the plans of the runs that have shifting partitions, if the scenario allows them.
fn plans(scenario: &Scenario<Election>) -> Vec<Plan> {
    (2..80).step_by(4).map(|run| plan_of(scenario, 1, run)).collect()
}

#[test]
fn partitions_have_every_shape_and_change_at_about_each_timeout() {
    let mut sides = BTreeSet::<Vec<NodeId>>::new();
    for plan in plans(&scenario(1.s(), PARTITIONS, MinAvailable::Nothing)) {
        let interval = plan.stormy / plan.faults.len().max(1) as u64;
        assert!(300.ms() < interval && interval < 2.s(), "{plan}");
        for timed in plan.faults {
            let Fault::Split(side) = timed.fault else { panic!("{}", timed.fault) };
            sides.insert(side);
        }
    }
    assert_eq!(sides.len(), 30);
}

#[test]
fn messages_are_several_timeouts_late_and_arrive_before_faults_stop() {
    let kinds = FaultKinds { slow: true, ..PARTITIONS };
    for plan in plans(&scenario(1.s(), kinds, MinAvailable::Nothing)) {
        let Latency::Uniform { most, .. } = plan.latency else { panic!("{plan}") };
        let mut longest = Span::ZERO;
        for timed in &plan.faults {
            let Fault::SlowLink { times, .. } = timed.fault else { continue };
            longest = longest.max(most * u64::from(times));
            assert!(timed.at + timed.lasts + longest <= plan.stormy, "{plan}");
        }
        assert!(longest > 2.s(), "{plan}");
    }
}

#[test]
fn the_plans_obey_the_scenario() {
    let no_partitions = FaultKinds { partitions: false, ..FaultKinds::ALL };
    for kinds in
        [PARTITIONS, no_partitions, FaultKinds::ALL, FaultKinds { slow: true, ..FaultKinds::ALL }]
    {
        for tick in [1.ms(), 1.s(), 60.s()] {
            let scenario = scenario(tick, kinds, MinAvailable::AtLeast(4));
            for plan in plans(&scenario) {
                assert_eq!(plan.validate_for(&scenario), Ok(()), "{plan}");
                let is_allowed = |fault: &Fault| match fault {
                    Fault::Split(_) => kinds.partitions,
                    Fault::SlowLink { .. } => kinds.slow,
                    Fault::Pause(_) => kinds.pauses,
                    _ => true,
                };
                assert!(plan.faults.iter().all(|timed| is_allowed(&timed.fault)), "{plan}");
            }
        }
    }
}
