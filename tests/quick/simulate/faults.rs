//! The less common faults: ring partitions, flapping links, slow nodes, crash patterns, and stuck
//! or corrected clocks. Each must take effect and end on time.

use splitbrain::simulate::{Fault, Latency, Plan};
use splitbrain::{Act, NodeId, Span, Units};
use test_support::protocols::beacon::{beacons, fault_free};
use test_support::protocols::executed::{Executed, executed, with_clocks, with_faults};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);
const C: NodeId = NodeId(2);

fn circle(nodes: u8) -> Fault {
    Fault::ring_of_majorities((0..nodes).map(NodeId).collect())
}

/// Beats are 10 ms apart, so a cut from 95 to 305 ms drops beats 10 to 30.
#[test]
fn a_minority_and_a_ring_of_majorities_cut_their_links_and_no_others() {
    let far = [(0, 2), (0, 3), (1, 3), (1, 4), (2, 4)];
    let minority = [(4, 1), (4, 2), (4, 3), (0, 1), (0, 2), (0, 3)];
    for (fault, cut) in [(circle(5), &far[..]), (Fault::minority(5, NodeId(4)), &minority[..])] {
        let executed = executed(&beacons(5), &with_faults(&[(95, 210, fault.clone())]), 1);
        for (from, to) in (0..5).flat_map(|from| (0..5).map(move |to| (from, to))) {
            let is_cut = cut.contains(&(from, to)) || cut.contains(&(to, from));
            let expected = if is_cut { vec![(10, 30)] } else { vec![] };
            let missing = executed.missing(NodeId(from), NodeId(to));
            assert!(from == to || missing == expected, "{fault}: {from} to {to}: {missing:?}");
        }
        let tally = executed.outcome.tally;
        assert_eq!((tally.partitions, tally.cut), (1, 2 * 21 * cut.len() as u64));
    }
}

#[test]
fn a_flapping_link_is_cut_repeatedly_and_overlaps_with_other_cuts() {
    let flapping = || fault_free().flapping(95.ms(), Fault::Isolate(B), [50.ms(), 50.ms()], 3);
    let flaps = [(10, 14), (20, 24), (30, 34)];
    for (plan, gaps) in [
        (flapping(), flaps.to_vec()),
        (flapping().fault(125.ms(), 100.ms(), Fault::Isolate(A)), vec![(10, 24), (30, 34)]),
        (flapping().fault(325.ms(), 100.ms(), circle(4)), flaps.to_vec()),
    ] {
        let executed = executed(&beacons(4), &plan, 1);
        assert_eq!(executed.missing(A, B), gaps, "{plan}");
        assert_eq!(executed.outcome.tally.partitions, plan.faults.len() as u64);
    }
    let executed = executed(&beacons(4), &flapping().fault(325.ms(), 100.ms(), circle(4)), 1);
    assert_eq!(executed.missing(B, NodeId(3)), [flaps[0], flaps[1], (30, 42)], "across the circle");
}

fn late(executed: &Executed, from: NodeId, to: NodeId, numbers: [u32; 2]) -> Vec<u32> {
    let among = |(number, _): &(u32, u32)| (numbers[0]..=numbers[1]).contains(number);
    let mut late: Vec<u32> =
        executed.beats_late(from, to).into_iter().filter(among).map(|(_, late)| late).collect();
    late.dedup();
    late
}

#[test]
fn slow_nodes_and_links_delay_messages_and_their_factors_multiply() {
    let plan = with_faults(&[
        (95, 210, Fault::SlowNode { node: B, times: 15 }),
        (195, 210, Fault::SlowLink { from: A, to: B, times: 3 }),
    ]);
    let executed = executed(&beacons(3), &plan, 1);
    // 15 times a millisecond is a beat and a half; three times that, four and a half.
    for (numbers, beats) in [([1, 9], 0), ([10, 19], 1), ([20, 30], 4), ([31, 90], 0)] {
        assert_eq!(late(&executed, A, B, numbers), [beats], "{numbers:?} from n0 to n1");
        let back = u32::from(beats > 0);
        assert_eq!(late(&executed, B, A, numbers), [back], "{numbers:?} from n1 to n0");
        assert_eq!(late(&executed, A, C, numbers), [0], "{numbers:?} from n0 to n2");
    }
    assert_eq!((executed.outcome.tally.slowed, executed.missing(A, B)), (2, vec![]));
}

#[test]
fn a_slowdown_delays_a_message_to_at_most_five_seconds_or_its_normal_latency() {
    let slow = Fault::SlowLink { from: A, to: B, times: 1_000_000 };
    for (latency, seconds) in [(1.ms(), 5), (7.s(), 7)] {
        let mut scenario = beacons(2);
        scenario.protocol.beats = 1_000;
        let latency = Latency::Constant(latency);
        let plan = Plan { latency, stormy: 10.s(), ..with_faults(&[(0, 10_000, slow.clone())]) };
        let executed = executed(&scenario, &plan, 1);
        // It arrives at the same time as a beat, and is handled first.
        assert_eq!(late(&executed, A, B, [1, 200]), [seconds * 100 - 1], "{plan}");
    }
}

/// Returns the largest number of nodes that were down at once, and the number down at the end.
fn down(executed: &Executed) -> (usize, usize) {
    let (mut down, mut max) = (0, 0);
    for step in &executed.steps {
        match step.act {
            Act::Crash => down += 1,
            Act::Restart | Act::Wiped => down -= 1,
            _ => {}
        }
        max = max.max(down);
    }
    (max, down)
}

#[test]
fn nodes_crash_together_in_turn_and_repeatedly() {
    let all = [A, B, C];
    let loops = || fault_free().crash_loop(95.ms(), B, [50.ms(), 50.ms()], 3);
    for (plan, most_down, lives) in [
        (fault_free().crash_of_all(95.ms(), &all, 100.ms()), 3, [1, 1, 1]),
        (fault_free().rolling_restart(95.ms(), &all, 90.ms(), 100.ms()), 1, [1, 1, 1]),
        (fault_free().rolling_restart(95.ms(), &all, 150.ms(), 100.ms()), 2, [1, 1, 1]),
        (loops(), 1, [0, 3, 0]),
        // Down from 95 to 145, and from 195 to the end of the longer crash at 320.
        (loops().fault(200.ms(), 120.ms(), Fault::Crash(B)), 1, [0, 2, 0]),
        (loops().rolling_restart(295.ms(), &[A, C], 30.ms(), 40.ms()), 2, [1, 3, 1]),
    ] {
        let executed = executed(&beacons(3), &plan, 1);
        assert_eq!(down(&executed), (most_down, 0), "{plan}");
        assert_eq!(all.map(|node| executed.memory(node).lives), lives, "{plan}");
        let restarts: u32 = lives.iter().sum();
        let tally = executed.outcome.tally;
        assert_eq!((tally.crashes, tally.restarts), (restarts.into(), restarts.into()), "{plan}");
    }
}

/// Returns n0's clock reading at each beat.
fn readings(skew: u64, plan: &Plan) -> Vec<u64> {
    let executed = executed(&with_clocks(skew), plan, 1);
    assert_eq!(executed.outcome.tally.jumps, plan.faults.len() as u64, "{plan}");
    let exact: Vec<u64> = (1..=100).map(|beat| beat * 10).collect();
    assert_eq!(executed.memory(B).readings, exact, "{plan}: the other clock is left alone");
    let readings = executed.memory(A).readings.clone();
    assert!(readings.is_sorted(), "{plan}: no clock ever goes back");
    readings
}

#[test]
fn a_stuck_clock_stands_still_while_its_timers_keep_running() {
    let stuck = Fault::Stuck(A);
    for (faults, skew, expected) in [
        (vec![(95, 210, stuck.clone())], 1_000, [90, 95, 95, 310, 420]),
        (vec![(95, 210, stuck.clone())], 10, [90, 95, 295, 310, 420]),
        (vec![(95, 210, stuck.clone()), (195, 210, stuck.clone())], 1_000, [90, 95, 95, 95, 420]),
        (vec![(95, 310, stuck.clone()), (195, 10, stuck.clone())], 1_000, [90, 95, 95, 95, 420]),
        // A jump while the clock is stuck takes effect if it outlasts that fault.
        (
            vec![(95, 210, stuck), (200, 210, Fault::Jump { node: A, by: 7_000 })],
            1_000,
            [90, 95, 95, 317, 420],
        ),
    ] {
        let plan = with_faults(&faults);
        let readings = readings(skew, &plan);
        assert_eq!([9, 10, 30, 31, 42].map(|beat| readings[beat - 1]), expected, "{plan}");
        assert_eq!(readings.len(), 100, "its timers ran on");
    }
}

#[test]
fn a_step_sets_a_clock_permanently_and_composes_with_jumps() {
    let step = |by| fault_free().clock_step(95.ms(), A, by);
    let jump = Fault::Jump { node: A, by: 4_000 };
    for (plan, expected) in [
        (step(40_000), [90, 140, 350, 1_040]),
        // The clock has ticked until the step, and never goes back.
        (step(-40_000), [90, 95, 270, 960]),
        (step(3_000).fault(95.ms(), 210.ms(), jump), [90, 107, 313, 1_003]),
        (step(3_000).clock_step(200.ms(), A, -1_000), [90, 103, 312, 1_002]),
    ] {
        let readings = readings(1_000, &plan);
        assert_eq!([9, 10, 31, 100].map(|beat| readings[beat - 1]), expected, "{plan}");
    }
}

#[test]
fn a_smeared_correction_makes_a_clock_and_its_timers_faster_while_it_lasts() {
    let smear =
        |by| Plan { stormy: 500.ms(), ..with_faults(&[(95, 200, Fault::Smear { node: A, by })]) };
    for (by, beats) in [(40_000, 54), (-40_000, 46)] {
        let executed = executed(&with_clocks(1_000), &smear(by), 1);
        let (own, exact) = (executed.memory(A), executed.memory(B));
        assert_eq!((own.beats, exact.beats), (beats, 50), "{by}");
        let steps: Vec<u64> = own.readings.windows(2).map(|pair| pair[1] - pair[0]).collect();
        assert!(steps.iter().all(|step| (8..=12).contains(step)), "{by}: {steps:?}");
        let last = *own.readings.last().expect("some beats");
        let expected = 500_i64 + by / 1_000;
        assert!((expected - last as i64).abs() <= 10, "it stays {by} off: {last}");
    }
    // Two corrections add up, and one that the end of the fault phase cuts short is complete by
    // then.
    let both =
        smear(20_000).fault(395.ms(), Span::seconds(9), Fault::Smear { node: A, by: 21_000 });
    let executed = executed(&with_clocks(1_000), &both, 1);
    let last = *executed.memory(A).readings.last().expect("some beats");
    assert!((531..=541).contains(&last), "{last}");
}
