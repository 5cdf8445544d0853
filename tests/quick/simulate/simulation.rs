//! The effect of each kind of fault, forced by a plan and observed in what beacons receive.

use std::sync::atomic::{AtomicU32, Ordering};

use splitbrain::InvariantKind;
use splitbrain::engine::{Replay, Shared, World, replay, replay_all};
use splitbrain::settings::DETERMINISTIC;
use splitbrain::simulate::{
    Campaign, ClockError, Fault, FaultKinds, Latency, Plan, Tally, record, run,
};
use splitbrain::{
    Act, Invariant, Links, Node, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, Span,
    Units, Verdict, data, violated,
};
use test_support::engine::{require, run_campaign, simulate_runs, without_faults};
use test_support::golden::{first_clause, pin, pin_masked};
use test_support::protocols::beacon::{BEAT, Beacon, Heard, beacons, fault_free};
use test_support::protocols::executed::{executed, receives_goal, with_clocks, with_faults};

const A: NodeId = NodeId(0);
const B: NodeId = NodeId(1);
const C: NodeId = NodeId(2);

#[test]
fn nothing_goes_wrong_without_faults() {
    let executed = executed(&beacons(3), &fault_free(), 1);
    let all: Vec<u32> = (1..=100).collect();
    for (from, to) in [(A, B), (B, C), (C, A)] {
        assert_eq!(executed.received(to, from), all);
    }
    assert_eq!(executed.outcome.tally, Tally { steps: 900, delivered: 600, ..Tally::default() });
    assert_eq!((executed.outcome.lasted, executed.outcome.violation), (2.s(), None));
}

#[test]
fn loss_leaves_gaps_and_duplication_repeats() {
    let lossy = executed(&beacons(2), &Plan { loss: 200_000, ..fault_free() }, 1);
    let lost = (100 - lossy.memory(A).heard.len()) + (100 - lossy.memory(B).heard.len());
    assert_eq!(lossy.outcome.tally.lost, lost as u64);
    assert!((20..60).contains(&lost), "a fifth of 200 on average, not {lost}");
    let duplicated = executed(&beacons(2), &Plan { duplication: 200_000, ..fault_free() }, 1);
    let twice = (duplicated.memory(A).heard.len() - 100) + (duplicated.memory(B).heard.len() - 100);
    assert_eq!(duplicated.outcome.tally.duplicated, twice as u64);
    assert!((20..60).contains(&twice), "a fifth of 200 on average, not {twice}");
    assert_eq!(duplicated.missing(A, B), [], "what arrives twice arrives");
}

/// Beats are 10 ms apart, so a cut from 95 to 305 ms drops beats 10 to 30.
#[test]
fn each_partition_cuts_its_links_while_it_lasts_and_no_others() {
    let all = [(A, B), (A, C), (B, A), (B, C), (C, A), (C, B)];
    for (fault, cut) in [
        (Fault::Isolate(B), vec![(A, B), (B, A), (B, C), (C, B)]),
        (Fault::Split(vec![A, B]), vec![(A, C), (B, C), (C, A), (C, B)]),
        (Fault::Bridge { side: vec![A], bridge: B }, vec![(A, C), (C, A)]),
        (Fault::OneWay { from: C, to: A }, vec![(C, A)]),
    ] {
        let executed = executed(&beacons(3), &with_faults(&[(95, 210, fault.clone())]), 1);
        for (from, to) in all {
            let expected = if cut.contains(&(from, to)) { vec![(10, 30)] } else { vec![] };
            assert_eq!(executed.missing(from, to), expected, "{fault}: {from} to {to}");
        }
        let tally = executed.outcome.tally;
        assert_eq!((tally.partitions, tally.cut, tally.lost), (1, 21 * cut.len() as u64, 0));
    }
}

#[test]
fn equal_overlapping_partitions_heal_independently() {
    let isolate = || Fault::Isolate(B);
    for (faults, gaps) in [
        (vec![(95, 210, isolate()), (195, 210, isolate())], vec![(10, 40)]),
        (vec![(95, 310, isolate()), (195, 10, isolate())], vec![(10, 40)]),
        (vec![(95, 10, isolate()), (195, 10, isolate())], vec![(10, 10), (20, 20)]),
    ] {
        let executed = executed(&beacons(2), &with_faults(&faults), 1);
        assert_eq!(executed.missing(A, B), gaps, "{faults:?}");
        assert_eq!(executed.outcome.tally.partitions, 2);
    }
}

#[test]
fn a_paused_node_stands_still_and_then_handles_old_messages() {
    let executed = executed(&beacons(2), &with_faults(&[(95, 210, Fault::Pause(B))]), 1);
    assert_eq!(executed.outcome.tally.pauses, 1);
    assert_eq!(
        (executed.missing(A, B), executed.missing(B, A)),
        (vec![], vec![]),
        "nothing is lost"
    );
    let beat_of_a = |number: usize| {
        let beats = executed.steps.iter().enumerate();
        let mut beats =
            beats.filter(|(_, step)| step.node == A && matches!(step.act, Act::Timeout(_)));
        beats.nth(number - 1).expect("a hundred beats").0
    };
    let meanwhile = &executed.steps[beat_of_a(11)..beat_of_a(30)];
    assert!(meanwhile.iter().all(|step| step.node == A), "nothing happens at n1");
    let late = &executed.steps[beat_of_a(30)..beat_of_a(31)];
    assert!(late.iter().filter(|step| step.node == B).count() >= 21, "all of it at the end");
}

/// Returns two beacons that lose the messages which arrive while they are down.
fn lossy_beacons() -> Scenario<Beacon> {
    beacons(2).faults(splitbrain::Faults { drops: 1, ..splitbrain::Faults::NONE })
}

#[test]
fn a_crash_loses_volatile_state_and_a_wipe_loses_everything() {
    for (fault, lives) in [(Fault::Crash(B), 1), (Fault::Wipe(B), 0)] {
        let executed = executed(&lossy_beacons(), &with_faults(&[(95, 210, fault.clone())]), 1);
        let (tally, memory) = (executed.outcome.tally, executed.memory(B));
        let back = (tally.crashes, tally.restarts, tally.wipes);
        assert_eq!(back, (1, u64::from(lives), 1 - u64::from(lives)), "{fault}");
        assert_eq!(memory.lives, lives, "{fault}");
        assert_eq!(executed.received(B, A).first(), Some(&31), "{fault}: it heard nothing before");
        assert_eq!(tally.cut, 21, "{fault}: what comes to a node that is down is lost");
    }
}

#[test]
fn a_node_that_crashes_twice_at_once_comes_back_at_the_later_end() {
    let twice = [(95, 210, Fault::Crash(B)), (195, 210, Fault::Crash(B))];
    let executed = executed(&lossy_beacons(), &with_faults(&twice), 1);
    assert_eq!((executed.outcome.tally.crashes, executed.outcome.tally.restarts), (1, 1));
    assert_eq!(executed.received(B, A).first(), Some(&41));
}

/// Compares n0's clock at its first, tenth and last beat. An exact clock reads 10, 100 and 1000.
#[test]
fn clocks_skew_drift_and_jump_as_planned_and_within_the_assumed_bound() {
    let off = |offset, drift| Plan {
        clocks: vec![ClockError { node: A, offset, drift }],
        ..fault_free()
    };
    let jump = |by| with_faults(&[(95, 210, Fault::Jump { node: A, by })]);
    for (plan, skew, expected) in [
        (fault_free(), 10, [10, 100, 1_000]),
        (off(3_000, 0), 10, [13, 103, 1_003]),
        (off(-3_000, 0), 10, [7, 97, 997]),
        (off(90_000, 0), 10, [15, 105, 1_005]),
        (off(-90_000, 0), 10, [5, 95, 995]),
        (jump(4_000), 10, [10, 104, 1_000]),
        (jump(-4_000), 10, [10, 96, 1_000]),
        (jump(90_000), 10, [10, 105, 1_000]),
    ] {
        let executed = executed(&with_clocks(skew), &plan, 1);
        let readings = &executed.memory(A).readings;
        assert_eq!([readings[0], readings[9], readings[99]], expected, "{plan}");
        assert!(readings.is_sorted(), "{plan}: no clock ever goes back");
        let exact: Vec<u64> = (1..=100).map(|beat| beat * u64::from(BEAT)).collect();
        assert_eq!(executed.memory(B).readings, exact, "{plan}: the other clock is left alone");
    }
}

#[test]
fn a_clock_that_drifts_gains_on_the_others_and_its_timers_run_fast() {
    let clocks = vec![ClockError { node: A, offset: 0, drift: 200_000 }];
    let executed =
        executed(&with_clocks(100), &Plan { clocks, stormy: 500.ms(), ..fault_free() }, 1);
    let (fast, exact) = (executed.memory(A), executed.memory(B));
    assert_eq!((fast.beats, exact.beats), (60, 50));
    assert!(fast.readings.windows(2).all(|pair| (8..=10).contains(&(pair[1] - pair[0]))));
    let last = *fast.readings.last().expect("sixty beats");
    assert!((540..=550).contains(&last), "clamped to 50 ticks ahead of 500, not {last}");
}

#[test]
fn clocks_that_are_clamped_are_never_further_apart_than_assumed() {
    let error = |node, offset| ClockError { node, offset, drift: 0 };
    let clocks = vec![error(A, 500_000), error(B, -500_000)];
    for skew in [1, 7, 10] {
        let scenario = with_clocks(skew);
        let executed = executed(&scenario, &Plan { clocks: clocks.clone(), ..fault_free() }, 1);
        let last = |node| *executed.memory(node).readings.last().expect("a hundred beats");
        assert_eq!(last(A) - last(B), skew, "as far as they may");
        // `World` accepted every step, and it refuses a tick beyond the assumed skew.
        assert!(executed.steps.iter().any(|step| step.act == Act::Tick));
    }
}

const LATENCIES: [Latency; 4] = [
    Latency::Constant(Span::millis(30)),
    Latency::Uniform { least: Span::ZERO, most: Span::millis(60) },
    Latency::Exponential { least: Span::millis(5), rest: Span::millis(30) },
    Latency::Spiky { usual: Span::millis(2), slow: Span::millis(200) },
];

#[test]
fn messages_overtake_each_other_unless_latency_is_constant_or_links_are_fifo() {
    for latency in LATENCIES {
        for (links, duplication) in
            [(Links::Unordered, 0), (Links::Fifo, 0), (Links::Set, 0), (Links::Fifo, 200_000)]
        {
            let plan = Plan { latency: latency.clone(), duplication, ..fault_free() };
            let executed = executed(&beacons(2).links(links), &plan, 3);
            let received = executed.received(B, A);
            let in_order = links == Links::Fifo || matches!(latency, Latency::Constant(_));
            assert_eq!(received.is_sorted(), in_order, "{links:?}, {latency}: {received:?}");
        }
    }
}

#[test]
fn fifo_links_keep_their_order_through_loss_pauses_cuts_and_crashes() {
    let faults = [
        (45, 100, Fault::Pause(B)),
        (95, 210, Fault::Pause(B)),
        (395, 50, Fault::Isolate(A)),
        (595, 50, Fault::Crash(B)),
        (630, 50, Fault::Pause(B)),
    ];
    for latency in LATENCIES {
        for seed in 0..5 {
            let plan = Plan { latency: latency.clone(), loss: 200_000, ..with_faults(&faults) };
            let executed = executed(&beacons(3).links(Links::Fifo), &plan, seed);
            for (from, to) in [(A, B), (B, A), (A, C), (C, B)] {
                let received = executed.received(to, from);
                assert!(received.is_sorted(), "{latency}, {from} to {to}: {received:?}");
            }
            assert!(executed.outcome.tally.lost > 0 && executed.outcome.tally.pauses == 3);
        }
    }
}

fn with_timing_assumption() -> Scenario<Beacon> {
    beacons(2).timers_wait_for(
        "a beacon beats only after all its messages have arrived",
        |_| true,
        |me, flight| flight.to == me,
    )
}

#[test]
fn runs_respect_timing_assumptions() {
    let plan = Plan { latency: LATENCIES[2].clone(), ..fault_free() };
    let untimed = executed(&beacons(2), &plan, 1);
    pin(&replay_all(&with_timing_assumption(), &untimed.steps).expect_err("it beats too early"));
    let timed = executed(&with_timing_assumption(), &plan, 1);
    assert!(timed.memory(A).beats < untimed.memory(A).beats, "it takes its time");
    assert!(timed.memory(A).beats > 10, "and goes on");
}

#[test]
fn a_run_is_the_same_whether_it_is_recorded_or_not() {
    let faults =
        [(95, 210, Fault::Pause(B)), (395, 50, Fault::Isolate(A)), (595, 50, Fault::Crash(B))];
    for latency in LATENCIES {
        let plan = Plan { latency, loss: 100_000, duplication: 100_000, ..with_faults(&faults) };
        for scenario in [beacons(3), with_clocks(10), with_timing_assumption()] {
            let recorded = executed(&scenario, &plan, 5).outcome;
            assert_eq!(run(&scenario, &plan, 5), recorded);
            assert_ne!(run(&scenario, &plan, 6).digest, recorded.digest);
        }
    }
}

#[test]
fn each_kind_of_fault_is_sampled_only_where_it_is_allowed() {
    type Count = fn(&Tally) -> u64;
    let counts: [Count; 7] = [
        |tally| tally.lost,
        |tally| tally.duplicated,
        |tally| tally.partitions,
        |tally| tally.pauses,
        |tally| tally.restarts,
        |tally| tally.wipes,
        |tally| tally.jumps,
    ];
    let none = FaultKinds::NONE;
    let kinds = [
        FaultKinds { loss: true, ..none },
        FaultKinds { duplication: true, ..none },
        FaultKinds { partitions: true, ..none },
        FaultKinds { pauses: true, ..none },
        FaultKinds { crashes: true, ..none },
        FaultKinds { wipes: true, ..none },
        FaultKinds { clocks: true, ..none },
    ];
    for (allowed, kinds) in kinds.into_iter().enumerate() {
        let mut scenario = with_clocks(10);
        *scenario.simulation_config_mut() = scenario
            .simulation_config()
            .clone()
            .lasts(5.s(), 0.s())
            .fault_kinds(kinds)
            .repeats(false);
        scenario.protocol.beats = 500;
        let tally = simulate_runs(&scenario, 20).tally;
        for (kind, count) in counts.iter().enumerate() {
            assert_eq!(count(&tally) > 0, kind == allowed, "{kinds:?}: {tally:?}");
        }
    }
}

#[test]
fn a_run_without_progress_after_faults_stop_fails_with_the_name_of_the_goal() {
    let lasting = |beats| {
        let mut scenario = beacons(2);
        scenario.protocol.beats = beats;
        *scenario.simulation_config_mut() = scenario
            .simulation_config()
            .clone()
            .lasts(1.s(), 1.s())
            .fault_kinds(FaultKinds::NONE)
            .repeats(false)
            .progress(receives_goal());
        scenario
    };
    assert!(simulate_runs(&lasting(1_000), 5).verdict.holds());
    // The ten beats end long before the faults do, and progress during faults does not count.
    let silent = lasting(10);
    let failed = simulate_runs(&silent, 5);
    let Verdict::Violated { invariant, reason } = &failed.verdict else {
        panic!("{}", failed.verdict)
    };
    assert_eq!(invariant, "hears-on");
    pin(reason);
    let failure = failed.failure.expect("the run that failed");
    assert_eq!((failure.seed, failure.run), (1, 0));
    assert_eq!((failure.replays, failure.stalls), (false, true));
    let (again, _) = record(&silent, &failure.plan, (failure.seed, failure.run), None);
    let again = again.violation.expect("it can be run again");
    assert_eq!(again, failure.violation);
}

fn below_five(number: u32) -> Result<(), splitbrain::InvariantError> {
    require(number < 5, format_args!("{number} numbers"))
}

/// Returns one invariant of each kind, all of which a run violates.
fn failing_invariants() -> Vec<Invariant<Beacon>> {
    vec![
        Invariant::node("node", "It beats less than 5 times.", |_, _, node| {
            below_five(node.state.beats)
        }),
        Invariant::nodes("nodes", "They beat less than 5 times together.", |_, nodes| {
            below_five(nodes.iter().map(|node| node.state.beats).sum())
        }),
        Invariant::world("world", "Fewer than 5 numbers are in flight.", |_, world: &World<_>| {
            below_five(world.mail.iter().map(|mailbox| mailbox.envelopes().len() as u32).sum())
        }),
        Invariant::quiescent("quiet", "Where all is quiet, no beat was the fifth.", |_, nodes| {
            below_five(nodes[0].state.beats)
        }),
        Invariant::history("history", "Less than 5 numbers are heard.", 0, |count, observed| {
            *count += u32::from(matches!(observed, Observed::Event { event: Heard(_), .. }));
            below_five(*count)
        }),
    ]
}

#[test]
fn invariants_of_every_scope_are_checked_in_runs_and_their_records_replay() {
    for invariant in failing_invariants() {
        let name = invariant.name;
        let is_quiescent = invariant.kind() == InvariantKind::Quiescent;
        // On a slow network, numbers pile up and are never all received.
        let latency = if is_quiescent { Latency::Constant(1.ms()) } else { LATENCIES[0].clone() };
        let mut scenario = beacons(3).invariant(invariant);
        let executed = executed(&scenario, &Plan { latency, ..with_faults(&[]) }, 1);
        let violation = executed.outcome.violation.expect(name);
        assert_eq!((&violation.invariant[..], &violation.reason[1..]), (name, " numbers"));
        let steps = executed.steps.len();
        let replayed = replay(&scenario, &executed.steps, Some(name));
        assert_eq!(replayed, Replay::Breaks { steps, violation }, "at its last step");
        let config = scenario.simulation_config().clone().lasts(5.s(), 0.s());
        scenario = scenario.simulation(config);
        let failure = simulate_runs(&scenario, 40).failure.expect(name);
        assert!(failure.replays, "{name}: {:?}", failure.violation);
    }
}

#[test]
fn a_quiescent_invariant_is_not_checked_while_messages_are_in_flight() {
    let received = || {
        Invariant::quiescent("all-heard", "Where all is quiet, all was heard.", |_, nodes| {
            let sent: u32 = nodes.iter().map(|node: &Shared<Node<Beacon>>| node.state.beats).sum();
            let received: usize = nodes.iter().map(|node| node.state.heard.len()).sum();
            require(sent as usize == received, format_args!("{received} of {sent}"))
        })
    };
    for (loss, holds) in [(0, true), (100_000, false)] {
        let executed =
            executed(&beacons(2).invariant(received()), &Plan { loss, ..fault_free() }, 1);
        assert_eq!(executed.outcome.violation.is_none(), holds, "loss {loss}");
    }
}

#[test]
fn a_simulation_that_reaches_no_goal_is_vacuous() {
    for (beats, nodes, holds) in [(5, 2, true), (5, 1, false)] {
        let mut scenario = beacons(nodes).goal(receives_goal());
        scenario.protocol.beats = beats;
        let verdict = simulate_runs(&scenario, 40).verdict;
        let missing = vec!["hears-on".to_string()];
        assert_eq!(verdict.holds(), holds, "{verdict}");
        assert!(holds || verdict == Verdict::Vacuous { missing }, "{verdict}");
    }
}

/// The number of calls to the handler of [`Impure::Moody`].
static CALLS: AtomicU32 = AtomicU32::new(0);
/// The number of tickets taken, by any node in any run.
static TICKETS: AtomicU32 = AtomicU32::new(0);

#[data(Saved)]
enum Impure {
    /// Two nodes answer each other, except on every thousandth call in the whole process.
    Moody,
    /// n0 takes tickets and sends them to n1, which keeps the last.
    Tickets,
}

impl Protocol for Impure {
    type State = u32;
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        match self {
            Impure::Moody => out.broadcast(0),
            Impure::Tickets if out.me() == NodeId(0) => out.set_timer((), 10.ms()),
            Impure::Tickets => {}
        }
        0
    }
    fn on_message(&self, last: &mut u32, from: NodeId, ticket: u32, out: &mut Outbox<Self>) {
        *last = ticket;
        if *self == Impure::Moody && CALLS.fetch_add(1, Ordering::Relaxed) % 1_000 != 999 {
            out.send(from, ticket);
        }
    }
    fn on_timeout(&self, _: &mut u32, (): (), out: &mut Outbox<Self>) {
        out.send(NodeId(1), TICKETS.fetch_add(1, Ordering::Relaxed));
        out.set_timer((), 10.ms());
    }
}

#[test]
fn a_violation_is_reported_together_with_the_nondeterministic_handler() {
    let tickets = Scenario::new("tickets", Impure::Tickets, 2).invariant(Invariant::node(
        "no-thirteen",
        "No ticket ends with 13.",
        |_, _, node| match node.state % 100 {
            13 => violated(format!("ticket {}", node.state)),
            _ => Ok(()),
        },
    ));
    let checked = tickets.simulate(20, 1);
    let found = checked.assert_violates(DETERMINISTIC);
    for part in ["`no-thirteen`", "ticket ", "`n0: timeout ()`", "sends[0]: (n1, "] {
        assert!(found.reason.contains(part), "{}", found.reason);
    }
    assert_eq!(found.steps.len(), 1, "the timeout is enough: {:?}", found.steps);
    let Replay::Breaks { steps: 1, violation } = found.replay(&tickets) else {
        panic!("it draws another ticket each time");
    };
    assert!(found.is_as_recorded(1, &violation), "{}", violation.reason);
}

#[test]
fn a_run_that_differs_the_second_time_is_reported() {
    let once = Campaign::new(20, 1);
    let twice = Campaign { twice: true, ..once.clone() };
    let config = without_faults(5.s(), 0.s());
    let impure = Scenario::new("moody", Impure::Moody, 2).simulation(config);
    let executed = |campaign| run_campaign(&impure, campaign);
    assert!(executed(&once).verdict.holds(), "whoever looks once sees nothing");
    let found = executed(&twice);
    let failure = found.failure.expect("a run that went otherwise");
    assert_eq!(failure.violation.invariant, DETERMINISTIC);
    // Fingerprints have 16 hexadecimal digits, and are omitted.
    let reason = first_clause(&failure.violation.reason);
    pin_masked(&Vec::from_iter(reason.split([' ', ',']).filter(|word| word.len() != 16)).join(" "));

    let tickets = run_campaign(&Scenario::new("tickets", Impure::Tickets, 2), &twice);
    let failure = tickets.failure.expect("other tickets each time");
    assert!(failure.violation.reason.contains("sends[0]"), "{failure:?}");
    pin_masked(&failure.violation.reason);

    let steady = Campaign { twice: true, ..Campaign::new(50, 1) };
    let beacons = run_campaign(&beacons(3), &steady);
    let Verdict::Holds { covered } = beacons.verdict else { panic!("{}", beacons.verdict) };
    pin(&covered);
}
