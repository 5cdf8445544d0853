//! Disks: what is written, what is synced, and what a crash leaves.

use splitbrain::engine::{Written, replay_all};
use splitbrain::explore::{Exploration, Limits};
use splitbrain::simulate::{
    Campaign, Fault, FaultKinds, Plan, Plans, Simulation, SimulationConfig, record,
};
use splitbrain::{
    Act, ClientId, Disk, Faults, Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario,
    Step, To, Units, Verdict, data, violated,
};
use test_support::engine::{explore_both, run_campaign, simulate_runs};

const A: NodeId = NodeId(0);

/// The bugs that a journal can have.
#[data(Copy)]
enum Bug {
    /// It answers before it has synced.
    AnswersFirst,
    /// A sync also acknowledges records that were written after it began.
    AnswersAll,
    /// A torn record is left in place, and new records are written after it.
    WritesBehindTorn,
}

/// One node appends numbers to a journal, syncs it periodically, and acknowledges what is synced.
#[data]
struct Journal {
    bug: Option<Bug>,
}

#[data(Default)]
struct Page {
    disk: Disk<u8>,
    /// The acknowledged numbers. This is ghost state, which a crash does not affect.
    answered: Vec<u8>,
    /// The end of the sync in progress.
    syncing: Option<usize>,
    crashes: u8,
}

impl Journal {
    fn answer(page: &mut Page, upto: usize) {
        let written = page.disk.records().iter().take(upto);
        let whole = |written: &Written<u8>| match written {
            Written::Whole(number) => Some(*number),
            Written::Torn => None,
        };
        page.answered = written.filter_map(whole).collect();
    }
}

impl Protocol for Journal {
    type State = Page;
    type Message = Nothing;
    type Timer = ();
    type Input = u8;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Page {
        Page::default()
    }
    fn on_message(&self, _: &mut Page, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, page: &mut Page, number: u8, out: &mut Outbox<Self>) {
        out.persist(&mut page.disk, number);
        if self.bug == Some(Bug::AnswersFirst) {
            let all = page.disk.len();
            Journal::answer(page, all);
        }
        if page.syncing.is_none() {
            page.syncing = Some(page.disk.len());
            out.set_timer((), 10.ms()..30.ms());
        }
    }
    fn on_timeout(&self, page: &mut Page, (): (), out: &mut Outbox<Self>) {
        let upto = page.syncing.take().expect("a sync is under way");
        out.sync_to(&mut page.disk, upto);
        let answers = match self.bug {
            Some(Bug::AnswersAll) => page.disk.len(),
            _ => page.disk.synced(),
        };
        Journal::answer(page, answers);
        if page.disk.synced() < page.disk.len() {
            page.syncing = Some(page.disk.len());
            out.set_timer((), 10.ms()..30.ms());
        }
    }
    fn restart(&self, crashed: &Page, out: &mut Outbox<Self>) -> Page {
        let mut disk = out.recover(&crashed.disk);
        if let Some(torn) = disk.torn()
            && self.bug != Some(Bug::WritesBehindTorn)
        {
            disk.truncate(torn);
        }
        let crashes = crashed.crashes + 1;
        Page { disk, answered: crashed.answered.clone(), syncing: None, crashes }
    }
}

fn scenario(bug: Option<Bug>) -> Scenario<Journal> {
    let config = SimulationConfig::default()
        .fault_kinds(FaultKinds { power: true, crashes: true, ..FaultKinds::NONE })
        .clients(3, |_, ClientId(client), serial| {
            (serial < 80).then(|| (To::Node(A), 3 * serial as u8 + client))
        })
        .lasts(5.s(), 1.s());
    Scenario::new("journal", Journal { bug }, 1)
        .client([(To::Node(A), 1), (To::Node(A), 2), (To::Node(A), 3)])
        .faults(Faults { crashes: 2, restarts: 2, ..Faults::NONE })
        .simulation(config)
        .invariant(Invariant::node("durable", "What was answered is on the disk.", |_, _, node| {
            let page = &node.state;
            let lost = page.answered.iter().find(|one| !page.disk.readable().any(|on| on == *one));
            match lost {
                Some(lost) if node.up => violated(format!("{lost} was answered and is lost")),
                _ => Ok(()),
            }
        }))
        .goal(Goal::nodes("answers", "Something is answered.", |_, nodes| {
            !nodes[0].state.answered.is_empty()
        }))
}

/// Explores with both searches, which must agree.
fn explored(bug: Option<Bug>) -> Exploration<Journal> {
    let (plain, packed) = explore_both(&scenario(bug), &Limits::default());
    assert_eq!((packed.states, packed.transitions), (plain.states, plain.transitions));
    packed
}

fn simulated(bug: Option<Bug>, plans: Plans) -> Simulation<Journal> {
    let campaign = Campaign { plans, ..Campaign::new(300, 1) };
    run_campaign(&scenario(bug), &campaign)
}

#[test]
fn only_a_journal_that_acknowledges_synced_records_loses_nothing() {
    let result = explored(None);
    assert!(result.verdict.holds(), "{}", result.verdict);
    // A write, a crash and a restart without the record; the torn record takes a second crash.
    for (bug, steps) in [(Bug::AnswersFirst, 3), (Bug::AnswersAll, 5), (Bug::WritesBehindTorn, 5)] {
        let found = explored(Some(bug));
        let first = found.found.first().unwrap_or_else(|| panic!("{bug:?}: {}", found.verdict));
        assert_eq!(first.trace.len(), steps, "{bug:?}: {:?}", first.trace);
    }
}

#[test]
fn every_disk_state_after_a_crash_is_explored() {
    let scenario = scenario(None).faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE });
    let trace = |choice| {
        let input = |input| Act::Input { client: ClientId(0), input };
        vec![
            Step::new(A, input(1)),
            Step::new(A, input(2)),
            Step::new(A, Act::Crash),
            Step { node: A, act: Act::Restart, choices: vec![choice] },
        ]
    };
    let left = |choice| -> Vec<u8> {
        let state = replay_all(&scenario, &trace(choice)).expect("it can happen");
        state.world.nodes[0].state.disk.readable().copied().collect()
    };
    assert_eq!(
        (0..5).map(left).collect::<Vec<_>>(),
        [vec![1, 2], vec![1], vec![], vec![1], vec![]]
    );
    let none = replay_all(&scenario, &trace(5));
    assert!(none.is_err(), "there is no sixth way");
}

/// A crash that loses nothing may be a process crash: unsynced data stays unsynced, and a later
/// power failure can still lose it.
#[test]
fn data_left_unsynced_by_one_crash_can_be_lost_in_the_next() {
    let restart = |choices| Step { node: A, act: Act::Restart, choices };
    let input = Act::Input { client: ClientId(0), input: 1 };
    let twice = |first, then: Vec<u32>| -> Result<usize, String> {
        let steps = vec![
            Step::new(A, input.clone()),
            Step::new(A, Act::Crash),
            restart(vec![first]),
            Step::new(A, Act::Crash),
            restart(then),
        ];
        let state = replay_all(&scenario(None), &steps)?;
        Ok(state.world.nodes[0].state.disk.len())
    };
    assert_eq!(twice(0, vec![0]), Ok(1), "it is kept twice");
    assert_eq!(twice(0, vec![1]), Ok(0), "it is kept, and lost");
    assert_eq!(twice(1, vec![]), Ok(0), "it is lost, and there is nothing to choose");
}

/// With the same timing, unsynced data survives a process crash but not a power failure.
#[test]
fn a_power_cut_loses_unsynced_data_and_a_crash_does_not() {
    let plan = |fault: Fault| {
        (0..20).fold(Plan::fault_free(5.s()), |plan, time| {
            plan.fault(200.ms() + 200.ms() * time, 20.ms(), fault.clone())
        })
    };
    for (fault, loses) in [(Fault::Crash(A), false), (Fault::PowerCut(A), true)] {
        let result = simulated(None, Plans::Given(Box::new(plan(fault.clone()))));
        assert!(matches!(result.verdict, Verdict::Holds { .. }), "{fault}: {}", result.verdict);
        let (lost, torn) = (result.tally.unsynced, result.tally.torn);
        assert_eq!((lost > 0, torn > 0), (loses, loses), "{fault}: {lost} lost, {torn} torn");
        assert!(result.tally.restarts > 0, "{fault}");
    }
}

#[test]
fn simulation_finds_every_bug_with_power_cuts_and_none_without() {
    for bug in [Bug::AnswersFirst, Bug::AnswersAll, Bug::WritesBehindTorn] {
        let found = simulated(Some(bug), Plans::Drawn);
        assert!(
            matches!(&found.verdict, Verdict::Violated { invariant, .. } if invariant == "durable"),
            "{bug:?}: {}",
            found.verdict
        );
        let failure = found.failure.expect("a run that failed");
        assert!(failure.replays, "{bug:?}: {}", failure.violation.reason);
        let mut no_power_cuts = scenario(Some(bug));
        let kinds = FaultKinds { power: false, ..no_power_cuts.simulated_faults() };
        no_power_cuts.simulation_config_mut().kinds = Some(kinds);
        let result = simulate_runs(&no_power_cuts, 50);
        assert!(matches!(result.verdict, Verdict::Holds { .. }), "{bug:?}: {}", result.verdict);
    }
}

#[test]
fn the_disk_state_after_a_crash_is_recorded_and_replayed() {
    let plan = (0..20).fold(Plan::fault_free(5.s()), |plan, time| {
        plan.fault(200.ms() + 200.ms() * time, 20.ms(), Fault::PowerCut(A))
    });
    let scenario = scenario(None);
    let (outcome, steps) = record(&scenario, &plan, (1, 0), None);
    assert_eq!(outcome.violation, None);
    let torn = |written: &Written<u8>| matches!(written, Written::Torn);
    let unbound = scenario.faults(Faults { crashes: 99, restarts: 99, ..Faults::NONE });
    let state = replay_all(&unbound, &steps).expect("every step can happen");
    let page = &state.world.nodes[0].state;
    assert!(!page.disk.records().iter().any(torn), "torn ones are cut off");
    let chose = steps.iter().filter(|step| !step.choices.is_empty()).count() as u64;
    assert!(chose > 0 && chose <= outcome.tally.restarts, "{chose} restarts had a choice");
}
