//! A fix is judged by the rules of the default check.

use std::panic::{AssertUnwindSafe, catch_unwind};

use splitbrain::catalog::{AnyModel, Scenarios};
use splitbrain::counterexample::FoundBy;
use splitbrain::engine::NoObserver;
use splitbrain::internal::FixEffort;
use splitbrain::report::ReplayReport;
use splitbrain::settings::TimerBound;
use splitbrain::shrink::FixStatus;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{CheckOptions, assert_fixed, assert_fixed_with, assert_reproduces};
use splitbrain::{
    Enabled, Goal, Invariant, InvariantResult, Links, NodeId, Nodes, Nothing, Outbox, Protocol,
    RecoveryConfig, Saved, Scenario, To, Transitions, Units, Verdict, data,
};
use test_support::engine::require;
use test_support::golden::{line_with, panic_message, pin};

use super::protocols::{A, B, CRASH, Poll};
use super::{DROP, budget, folder_with, saved};

/// A sends a job until B acknowledges it.
#[data(Saved, Copy)]
enum Worker {
    Correct,
    RunsEveryCopy,
    RunsNothing,
    NeverRetries,
    MayChooseToRunTwice,
}

impl Protocol for Worker {
    /// The acknowledgements of A, at most one, and the executions of B.
    type State = u8;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        if out.me() == A {
            self.on_timeout(&mut 0, (), out);
        }
        0
    }

    fn on_timeout(&self, _: &mut u8, (): (), out: &mut Outbox<Self>) {
        out.send(B, ());
        if *self != Worker::NeverRetries {
            out.set_timer((), 1.s());
        }
    }

    fn on_message(&self, count: &mut u8, _: NodeId, (): (), out: &mut Outbox<Self>) {
        if out.me() == A {
            *count = 1;
            out.cancel_timer(());
        } else if *self != Worker::RunsNothing {
            *count = match self {
                Worker::RunsEveryCopy => *count + 1,
                Worker::MayChooseToRunTwice => 1 + out.choose(2) as u8,
                _ => 1,
            };
            out.send(A, ());
        }
    }
}

impl Worker {
    fn once(self) -> Scenario<Self> {
        let once = Invariant::<Self>::nodes("once", "The job runs at most once.", |_, nodes| {
            require(nodes[B].state < 2, "it ran twice")
        });
        let ran = Goal::<Self>::nodes("ran", "The job runs.", |_, nodes| nodes[B].state == 1);
        Scenario::new("worker", self, 2).invariant(once).goal(ran)
    }

    fn is_acked(&self, nodes: &Nodes<Self>) -> InvariantResult {
        require(nodes[A].state == 1, "it is pending")
    }

    fn recovers(self) -> Scenario<Self> {
        let config = RecoveryConfig::default();
        let acked = Invariant::recovers("acked", "It is acked.", config, Worker::is_acked);
        Scenario::new("worker", self, 2).invariant(acked)
    }

    fn converges(self) -> Scenario<Self> {
        let acked = Invariant::converges("acked", "It is acked.", 9.s(), Worker::is_acked);
        Scenario::new("worker", self, 2).invariant(acked)
    }
}

/// Counts its timeouts forever. It may be unlucky when it starts.
#[data(Saved)]
struct Ticker {
    forbidden: Option<u32>,
    /// The odds against starting at the forbidden count.
    odds: u32,
}

impl Protocol for Ticker {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 5.s());
        let is_unlucky = self.odds > 0 && out.sample(self.odds as _) == 1;
        self.forbidden.filter(|_| is_unlucky).unwrap_or(0)
    }
    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_timeout(&self, count: &mut u32, (): (), out: &mut Outbox<Self>) {
        out.set_timer((), 5.s());
        *count += 1;
    }
}

fn ticker(forbidden: Option<u32>, odds: u32) -> Scenario<Ticker> {
    let count = Invariant::<Ticker>::node("count", "Avoids a count.", |ticker, _, node| {
        require(Some(node.state) != ticker.forbidden, "it has that count")
    });
    Scenario::new("ticker", Ticker { forbidden, odds }, 1).invariant(count)
}

/// A counts its inputs and forwards each, with this tag. B counts those that arrive.
#[data(Saved)]
struct Mirror(u8);

impl Protocol for Mirror {
    type State = u8;
    type Message = u8;
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }
    fn on_input(&self, count: &mut u8, (): (), out: &mut Outbox<Self>) {
        *count += 1;
        out.send(B, self.0);
    }
    fn on_message(&self, count: &mut u8, _: NodeId, _: u8, _: &mut Outbox<Self>) {
        *count += 1;
    }
}

fn mirror(tag: u8, inputs: usize) -> Scenario<Mirror> {
    Scenario::new("mirror", Mirror(tag), 2).client(vec![(To::Node(A), ()); inputs])
}

fn small() -> CheckOptions {
    CheckOptions::new().budget(0.01).states(200)
}

fn replay<P: Saved>(file: &str, fixed: Scenario<P>, effort: CheckOptions) -> ReplayReport {
    let name = String::leak(fixed.name.clone());
    let model: &dyn AnyModel = &Scenarios::new(name).check(fixed);
    model.recheck(file, "bug.json", true, &effort, &mut NoObserver).unwrap()
}

#[test]
fn a_fix_that_serves_nothing_is_rejected() {
    let folder = saved(&Worker::RunsEveryCopy.once().explore(), "once");
    for effort in [small(), small().accept_sample(), small().states(1).accept_sample()] {
        let assertion = || assert_fixed_with(&folder, &[Worker::RunsNothing.once()], effort);
        line_with(&panic_message(assertion), "vacuous: never reached ran");
    }
}

#[test]
fn the_first_answer_for_a_draft_names_a_missed_goal() {
    let never = Goal::<Ticker>::nodes("never", "It never happens.", |_, _| false);
    for checked in [ticker(Some(1), 0).explore(), ticker(Some(1), 0).simulate(5, 1)] {
        let dead = [ticker(None, 0).goal(never.clone())];
        let assertion = || assert_fixed_with(saved(&checked, "count"), &dead, small());
        line_with(&panic_message(assertion), "never reached never");
    }
}

#[test]
fn a_small_sample_continues_until_it_reaches_a_rare_goal() {
    let lucky = Goal::<Ticker>::nodes("rare", "It is rare.", |_, nodes| nodes[A].state == 1 << 30);
    let mut rare = ticker(Some(1 << 30), 5_000).goal(lucky);
    rare.invariants[0] = Invariant::node("count", "It is fixed.", |_, _, _| Ok(()));
    line_with(&panic_message(|| rare.check_using(&budget(0.001)).assert_no_violation()), "`rare`");

    let folder = saved(&ticker(Some(1), 0).explore(), "count");
    assert_fixed_with(folder, &[rare], small().accept_sample());
}

#[test]
fn a_fix_that_the_default_check_proves_is_proved_despite_other_properties() {
    let folder = saved(&Worker::RunsEveryCopy.once().explore(), "once");
    let mut fixed = Worker::Correct.once();
    fixed.invariants.extend(Worker::Correct.recovers().invariants);
    *fixed.simulation_config_mut() = fixed.simulation_config().clone().progress(Goal::nodes(
        "never",
        "It never happens.",
        |_, _| false,
    ));
    assert_fixed_with(folder, &[fixed], small());
}

#[test]
fn assuming_that_no_message_is_lost_is_no_fix() {
    let waits = |it: Scenario<Worker>| it.timers_wait_for("nothing", |_| false, |_, _| false);
    let edits: [fn(_) -> _; 2] = [waits, Scenario::lost_only_when_down];
    let scenarios: [fn(Worker) -> _; 3] = [
        |worker| worker.recovers().links(Links::Set),
        |worker| worker.recovers().faults(DROP),
        |worker| worker.converges().faults(DROP),
    ];
    // On set links, timers cannot wait for messages.
    let cases = scenarios.into_iter().flat_map(|it| edits.map(|edit| (it, edit))).skip(1);
    for (scenario, edit) in cases {
        let folder = saved(&scenario(Worker::NeverRetries).explore(), "acked");
        assert_reproduces(&folder, &[scenario(Worker::NeverRetries)]);
        let unchanged = || assert_fixed(&folder, &[edit(scenario(Worker::NeverRetries))]);
        line_with(&panic_message(unchanged), "still violates");

        let repaired = scenario(Worker::Correct).timer("retries", |()| true, TimerBound::Times(2));
        assert_fixed(&folder, &[edit(repaired)]);
    }
}

#[test]
fn ruling_out_both_a_loss_and_a_request_is_no_fix() {
    let close = Invariant::<Mirror>::converges("close", "B keeps up.", 9.s(), |_, nodes| {
        require(nodes[A].state < nodes[B].state + 2, "it lacks two")
    });
    let folder = saved(&mirror(0, 2).invariant(close.clone().despite_loss()).explore(), "close");
    let narrower = [mirror(0, 1).invariant(close).lost_only_when_down()];
    line_with(&panic_message(|| assert_fixed(&folder, &narrower)), "still violates");
}

#[test]
fn a_constraint_that_excludes_a_renumbered_trace_is_no_fix() {
    let few = Invariant::<Mirror>::nodes("few", "B gets at most one.", |_, nodes| {
        require(nodes[B].state < 2, "it has two")
    });
    let folder = saved(&mirror(0, 2).invariant(few.clone()).explore(), "few");
    let renumbered = mirror(1, 2).invariant(few);
    let narrower =
        [renumbered.node_constraint("B is idle", |_, me, node| me == A || node.state == 0)];
    line_with(&panic_message(|| assert_fixed(&folder, &narrower)), "still violates");

    // If the code has changed, and not the configuration, the original trace cannot be replayed.
    let path = std::fs::read_dir(&folder).unwrap().next().unwrap().unwrap().path();
    let mut file: serde_json::Value =
        serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    assert_eq!(std::mem::replace(&mut file["protocol"], 1.into()), 0);
    std::fs::write(path, file.to_string()).unwrap();
    line_with(&panic_message(|| assert_fixed(&folder, &narrower)), "still violates");
}

#[test]
fn a_goal_may_depend_on_generated_requests() {
    let with_goal = |least| {
        let goal = Goal::<Mirror>::nodes_capturing("arrives", "B gets enough.", move |_, nodes| {
            nodes[B].state >= least
        });
        Scenario::new("mirror", Mirror(0), 2)
            .simulation(
                SimulationConfig::default()
                    .clients(1, |_, _, nth| (nth < 2).then_some((To::Node(A), ()))),
            )
            .goal(goal)
            .check_using(&budget(0.05))
    };
    with_goal(2).assert_no_violation();
    line_with(&panic_message(|| with_goal(200).assert_no_violation()), "arrives");
}

#[test]
fn a_repair_that_removes_the_first_choice_does_not_make_the_file_stale() {
    let folder = saved(&Worker::MayChooseToRunTwice.once().explore(), "once");
    assert_fixed_with(folder, &[Worker::Correct.once()], small().states(1).accept_sample());
}

#[test]
fn a_failure_that_is_not_confirmed_rules_out_a_pass() {
    thread_local!(static IS_TEST: std::cell::Cell<bool> = const { std::cell::Cell::new(false) });
    IS_TEST.set(true);
    let folder = saved(&ticker(Some(1), 0).check_using(&budget(0.01).no_simulation()), "count");

    // Only the thread of a long search sees the violation.
    let mut fickle = ticker(None, 0);
    fickle.invariants[0] = Invariant::node("count", "It depends on the thread.", |_, _, node| {
        require(node.state != 20 || IS_TEST.get(), "it has that count")
    });
    for states in [5, 100] {
        let effort = CheckOptions::new().states(states).accept_sample();
        let assertion = || assert_fixed_with(&folder, std::slice::from_ref(&fickle), effort);
        line_with(&panic_message(assertion), "does not confirm it");
    }
}

#[test]
fn the_sample_for_a_late_find_is_large_enough_to_repeat_it() {
    let checked = ticker(Some(1 << 30), 2_000).check_using(&budget(1.0));
    let file = checked.assert_violates("count");
    // A check takes the next seed after 100 rounds.
    let FoundBy::Simulate { seed: seed @ 3.., .. } = file.found_by else { panic!("an early find") };

    let report = replay(&file.to_json(), ticker(None, 2_000), CheckOptions::new().states(5));
    let Some(FixStatus::FixedAsDrawn { runs }) = report.standing else { panic!("{report:?}") };
    assert!(runs >= 20 * 100 * (seed - 1), "{runs} runs for seed {seed}");

    let folder = folder_with(&file.to_json());
    assert_reproduces(&folder, &[ticker(None, 0)]);
    let model: &dyn AnyModel = &Scenarios::new("ticker").check(ticker(None, 2_000));
    let flags = FixEffort::new(Some(200), Some(20), false);
    let (_, details) = model
        .recheck_in_detail(&file.to_json(), "bug.json", true, &flags, &mut NoObserver)
        .unwrap();
    line_with(&details.notes.join("\n"), "so 20 runs may miss it");
}

#[test]
fn a_system_that_grows_forever_gets_bounds_that_give_a_proof() {
    let folder = saved(&ticker(Some(1), 0).explore(), "count");
    let advice = panic_message(|| assert_fixed_with(&folder, &[ticker(None, 0)], small()));
    pin(&advice);
    assert!(!advice.contains("CheckOptions::states") && advice.contains("Times(128)"), "{advice}");
    let bounded = [ticker(None, 0).timer("timeouts", |()| true, TimerBound::Times(128))];
    assert_fixed_with(&folder, &bounded, small());
}

#[test]
fn a_replay_adapts_a_file_as_an_assertion_does() {
    let poll = |nodes| {
        Scenario::new("poll", Poll { quorum: 1 }, nodes).may_crash([B]).invariant(Poll::decided())
    };
    let crashing = |nodes| poll(nodes).faults(CRASH);
    let file = crashing(2).explore().assert_violates("decided").to_json();

    // A third node is a fix, and ruling out crashes is none.
    for (scenario, is_fixed) in [(crashing(3), true), (poll(3), true), (poll(2), false)] {
        let assertion = || assert_fixed(folder_with(&file), std::slice::from_ref(&scenario));
        assert_eq!(catch_unwind(AssertUnwindSafe(assertion)).is_ok(), is_fixed);
        assert_eq!(
            replay(&file, scenario, CheckOptions::new().budget(0.02).states(20_000)).result.holds(),
            is_fixed
        );
    }
}

#[test]
fn the_search_near_the_trace_of_a_transition_system_does_not_count_its_actions() {
    /// Eight switches, and one that turns them off. The bug shows when all are on.
    #[data(Saved)]
    struct Switches {
        is_buggy: bool,
    }

    impl Transitions for Switches {
        type State = u8;
        type Action = u8;

        fn first(&self) -> Vec<u8> {
            vec![0]
        }
        fn next(&self, _: &u8, enabled: &mut Enabled<'_, Self>) {
            (0..8).for_each(|bit| enabled.add(bit, |next| *next ^= 1 << bit));
            enabled.add(8, |next| *next = 0);
        }
    }

    let scenario = |is_buggy| {
        Scenario::of("switches", Switches { is_buggy })
            .always("off", "One is off.", |it, state| !it.is_buggy || *state != u8::MAX)
    };
    let file = scenario(true).explore().assert_violates("off").to_json();
    let report = replay(&file, scenario(false).depth(1), CheckOptions::new());
    assert!(matches!(report.result, Verdict::Holds { .. }), "{report:?}");
    assert_eq!(report.standing, Some(FixStatus::Fixed { states: 9 + 256 }));
}
