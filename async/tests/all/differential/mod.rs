//! The same programs on tokio and in a check.
//!
//! Each program lists all outcomes that tokio allows. Runs on tokio must stay within the list, and
//! a search must reach exactly the list. A program whose list depends on timing runs on a paused
//! clock, so no test depends on the speed of the machine.

#![expect(clippy::duplicate_mod, reason = "the programs are compiled once for each `tokio`")]

mod generated;

#[path = "."]
mod real {
    use ::tokio;
    use ::tokio::sync as locks;

    pub mod interpreter;
    pub mod programs;

    /// Blocks like an `fsync`.
    fn block() {
        std::thread::sleep(std::time::Duration::from_millis(15));
    }
}

#[path = "."]
mod ours {
    use splitbrain_async::{sync as locks, tokio};

    pub mod interpreter;
    pub mod programs;

    fn block() {}
}

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Invariant, NodeId, Nothing, Observed, Scenario, data};
use splitbrain_async::{Async, Net, Service};
use tokio::runtime::Builder;
use tokio::sync::Semaphore;

type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Where a program receives messages.
#[derive(Clone)]
pub enum Inbox {
    Net(Net<Program>),
    Permits(Arc<Semaphore>),
}

impl Inbox {
    async fn recv(&self) {
        match self {
            Inbox::Net(net) => drop(net.recv().await),
            Inbox::Permits(permits) => permits.acquire().await.unwrap().forget(),
        }
    }
}

#[data(Saved)]
pub enum Program {
    /// n0 runs the program of this name, and n1 sends it this many messages after [`IDLE`].
    Named(String, usize),
    /// The program of this seed, and the outcome to look for.
    Generated(u64, Option<generated::Outcome>),
}

const IDLE: Duration = Duration::from_millis(250);

impl Service for Program {
    type Message = ();
    type Input = Nothing;
    /// The name of the program and its outcome.
    type Event = (String, String);
    type Memory = ();

    async fn run(self, net: Net<Program>, (): ()) {
        match self {
            Program::Named(_, messages) if net.me() == NodeId(1) => {
                splitbrain_async::tokio::time::sleep(IDLE).await;
                (0..messages).for_each(|_| net.send(NodeId(0), ()));
            }
            Program::Named(name, _) => {
                let outcome = ours::programs::by_name(&name, Inbox::Net(net.clone())).await;
                net.emit((name, outcome));
            }
            Program::Generated(seed, target) => {
                let log = generated::Log::with_target(target);
                let run = ours::interpreter::run(generated::program(seed), log.clone());
                tokio::select! {
                    biased;
                    () = log.diverged.notified() => {}
                    () = run => net.emit(Default::default()),
                }
            }
        }
    }
}

/// The outcomes that checks have seen, by program.
static SEEN: Mutex<BTreeMap<String, BTreeSet<String>>> = Mutex::new(BTreeMap::new());

fn scenario(name: &str, messages: usize) -> Scenario<Async<Program>> {
    let record = |(): &mut (), observed: &Observed<'_, Async<Program>>| {
        if let Observed::Event { event: (name, outcome), .. } = observed {
            SEEN.lock().unwrap().entry(name.clone()).or_default().insert(outcome.clone());
        }
        Ok(())
    };
    Async::scenario(name, Program::Named(name.to_string(), messages), 1 + messages.min(1))
        .invariant(Invariant::history("note", "Notes each outcome.", (), record))
        .simulation(SimulationConfig::default().fault_kinds(FaultKinds::NONE).repeats(false))
}

#[derive(Clone, Copy, PartialEq)]
enum Clock {
    Paused,
    Real,
}

/// Runs a program outside a check: on the current-thread runtime if `workers` is 0.
fn run(program: impl FnOnce(Inbox) -> BoxFuture<String>, case: &Case, workers: usize) -> String {
    let mut builder = match workers {
        0 => Builder::new_current_thread(),
        _ => Builder::new_multi_thread(),
    };
    builder.worker_threads(workers.max(1)).enable_time().start_paused(case.clock == Clock::Paused);
    builder.build().unwrap().block_on(async {
        let permits = Arc::new(Semaphore::new(0));
        let task = tokio::spawn(program(Inbox::Permits(permits.clone())));
        tokio::time::sleep(if case.clock == Clock::Paused { IDLE } else { IDLE / 100 }).await;
        permits.add_permits(case.messages);
        task.await.unwrap()
    })
}

struct Case {
    name: &'static str,
    clock: Clock,
    messages: usize,
    orders: u32,
    delays: u32,
    preemptions: u32,
    runs: u64,
}

fn case(name: &'static str, clock: Clock, messages: usize) -> Case {
    Case { name, clock, messages, orders: 0, delays: 2, preemptions: 0, runs: 200 }
}

impl Case {
    /// Asserts that the program has exactly these outcomes.
    #[track_caller]
    fn assert_outcomes(&self, outcomes: &[&str]) {
        self.assert_outcomes_with_rare(outcomes, &[]);
    }

    /// The same, where a simulation need not reach the outcomes in `rare`.
    #[track_caller]
    fn assert_outcomes_with_rare(&self, common: &[&str], rare: &[&str]) {
        let name = self.name;
        let set = |outcomes: &[&str]| outcomes.iter().map(|outcome| outcome.to_string()).collect();
        let (common, rare): (BTreeSet<_>, BTreeSet<_>) = (set(common), set(rare));
        let allowed = &common | &rare;
        for workers in if self.clock == Clock::Paused { [0; 3] } else { [0, 1, 2] } {
            for named in [real::programs::by_name, ours::programs::by_name] {
                let outcome = run(|inbox| named(name, inbox), self, workers);
                assert!(common.contains(&outcome), "{name} on {workers} workers: {outcome}");
            }
        }
        let observed = || SEEN.lock().unwrap().remove(name).unwrap_or_default();
        let mut scenario = scenario(name, self.messages);
        scenario.simulate(self.runs, 1).assert_holds();
        let simulated = observed();
        assert!(common.is_subset(&simulated), "{name}, simulated: {simulated:?}");
        assert!(simulated.is_subset(&allowed), "{name}, simulated: {simulated:?}");
        scenario.protocol.orders = self.orders;
        scenario.protocol.delays = self.delays;
        scenario.protocol.preemptions = self.preemptions;
        scenario.explore().assert_holds();
        assert_eq!(observed(), allowed, "{name}, explored");
    }
}

use Clock::{Paused, Real};

#[test]
fn a_task_that_only_peeks_receives_messages() {
    case("peeks", Paused, 1).assert_outcomes_with_rare(&["received"], &["nothing"]);
}

#[test]
fn timers_are_as_coarse_as_on_tokio() {
    case("chain_of_sleeps", Paused, 0).assert_outcomes(&["in time", "elapsed"]);
    case("deadline_just_passed", Paused, 0).assert_outcomes(&["ready", "pending"]);
    case("unpolled_sleep", Paused, 0).assert_outcomes(&["false true"]);
}

#[test]
fn sleeps_end_in_the_order_of_their_deadlines() {
    case("short_sleep_after_idling", Paused, 1).assert_outcomes(&["in time"]);
    // In the rare orders a timer fires late, or the message is very fast or slow.
    case("timer_order", Paused, 1).assert_outcomes_with_rare(
        &["message tick short long", "tick short message long"],
        &["message long tick short", "message tick long short", "tick message short long"],
    );
}

#[test]
fn equal_and_endless_deadlines_behave_as_on_tokio() {
    case("same_deadline", Real, 0).assert_outcomes(&["in time", "elapsed"]);
    case("same_deadline_sleep_first", Paused, 0).assert_outcomes(&["in time"]);
    case("endless_timeouts", Paused, 1).assert_outcomes(&["in time"]);
    case("endless_interval", Paused, 1).assert_outcomes(&["message"]);
}

#[test]
fn events_arrive_during_blocking_work_yields_and_empty_sleeps() {
    for name in ["blocking_race", "yield_race", "empty_sleep_race"] {
        case(name, Real, 2).assert_outcomes(&["sold 1", "sold 2"]);
    }
    case("blocking_timeout", Real, 0).assert_outcomes(&["in time", "elapsed"]);
}

#[test]
fn a_blocking_function_can_wait_for_a_task() {
    case("blocking_send", Real, 0).assert_outcomes(&["(Some(0), Some(1))"]);
    Case { orders: 1, ..case("blocking_worker", Real, 1) }.assert_outcomes(&["sum 13"]);
}

#[test]
fn a_preemption_does_not_make_a_sleep_pending_that_is_polled_once() {
    Case { preemptions: 1, ..case("polled_once", Paused, 1) }.assert_outcomes(&["ready"]);
}

#[test]
fn a_loop_that_never_waits_does_not_starve_timers() {
    Case { delays: 1, ..case("yield_spin", Real, 0) }.assert_outcomes(&["done"]);
    Case { delays: 1, ..case("empty_sleep_spin", Real, 0) }.assert_outcomes(&["done"]);
    Case { delays: 1, ..case("busy_timeout", Real, 0) }.assert_outcomes(&["elapsed"]);
}

#[test]
fn a_task_can_lose_its_turn_at_a_ready_await() {
    Case { preemptions: 1, ..case("lock_race", Real, 0) }.assert_outcomes(&["none lost", "lost"]);
    // Here tokio's own budget runs out, so the default bounds are enough.
    let long = scenario("long_lock_race", 0);
    for check in [Scenario::explore, |scenario: &Scenario<_>| scenario.simulate(10, 1)] {
        check(&long).assert_holds();
        assert!(SEEN.lock().unwrap().remove("long_lock_race").unwrap().contains("lost"));
    }
}

#[test]
fn another_task_can_take_a_free_lock_first() {
    for name in ["free_mutex", "free_rw_lock", "free_semaphore"] {
        Case { preemptions: 1, ..case(name, Real, 0) }.assert_outcomes(&["first", "overtaken"]);
    }
}

#[test]
fn messages_can_queue_up_before_a_task_runs() {
    Case { preemptions: 1, runs: 1_000, ..case("batch", Real, 2) }
        .assert_outcomes(&["batch of 1", "batch of 2"]);
    Case { preemptions: 1, ..case("queued_message", Paused, 1) }.assert_outcomes(&["one", "none"]);
}

#[test]
fn a_woken_task_can_overtake_a_runnable_one() {
    Case { orders: 1, ..case("overtaking", Real, 1) }.assert_outcomes(&["A B C", "A C B", "B A C"]);
}

#[test]
fn select_evaluates_its_branches_in_order_and_is_fair() {
    Case { orders: 1, ..case("select_evaluates_in_order", Real, 1) }
        .assert_outcomes(&["if-a if-b a b A", "if-a if-b a b B"]);
    case("select_is_fair", Real, 1).assert_outcomes(&["stopped"]);
}

#[test]
fn handles_and_timers_have_tokios_methods() {
    case("abort_blocking", Real, 0).assert_outcomes(&["Ok(())"]);
    case("deadline", Paused, 1).assert_outcomes(&["true"]);
    case("other_methods", Paused, 0).assert_outcomes(&["40ms true true 7 8 0"]);
}
