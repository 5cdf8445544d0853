//! A thread that spins without system calls gives way to the others.

use std::collections::VecDeque;
use std::hint::{black_box, spin_loop};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::thread::{Builder, sleep, spawn};
use std::time::Duration;

use splitbrain::simulate::SimulationConfig;
use splitbrain::{Nothing, Scenario, Units, Verdict, data};
use splitbrain_process::{Host, Process, Program};
use test_support::golden::pin;

static TURN: AtomicU32 = AtomicU32::new(0);

#[data(Copy, Saved)]
enum Case {
    /// A thread waits for one that sleeps and syncs.
    SlowHolder,
    PingPong,
    /// A worker puts a job back, with a lock and an allocation, until another takes it.
    Requeue,
    /// The loop counts its rounds, so its result depends on when it is interrupted.
    Counting,
    /// The other thread ends without releasing the spinning one.
    Abandoned,
}

fn await_turn(turn: u32) {
    while TURN.load(SeqCst) != turn {
        spin_loop();
    }
}

fn play(turns: [u32; 2]) {
    for turn in turns {
        await_turn(turn);
        TURN.fetch_add(1, SeqCst);
    }
}

fn requeue() {
    static JOBS: Mutex<VecDeque<String>> = Mutex::new(VecDeque::new());
    #[inline(never)]
    fn pass_on() -> bool {
        let job = JOBS.lock().unwrap().pop_front();
        job.map(|job| JOBS.lock().unwrap().push_back(job.to_ascii_lowercase())).is_some()
    }
    JOBS.lock().unwrap().push_back("job".into());
    spawn(|| JOBS.lock().unwrap().clear());
    while pass_on() {}
}

#[inline(never)]
fn count_rounds() {
    spawn(|| TURN.store(1, SeqCst));
    let mut rounds = 0u64;
    while TURN.load(SeqCst) == 0 {
        rounds = black_box(rounds + 1);
    }
}

impl Program for Case {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        match self {
            Case::SlowHolder => {
                spawn(|| {
                    sleep(Duration::from_secs(2));
                    std::fs::File::open("/").unwrap().sync_all().unwrap();
                    TURN.store(1, SeqCst);
                });
                await_turn(1);
            }
            Case::PingPong => {
                spawn(|| play([0, 2]));
                play([1, 3]);
            }
            Case::Requeue => requeue(),
            Case::Counting => {
                Builder::new().name("counter".into()).spawn(count_rounds).unwrap().join().unwrap();
            }
            Case::Abandoned => {
                spawn(|| {});
                await_turn(1);
            }
        }
        host.emit(Ok("done".into()));
    }
}

fn case(case: Case, cpu_seconds: u32) -> Scenario<Process<Case>> {
    let config = SimulationConfig::default().lasts(4.s(), 1.s());
    let mut scenario = crate::scenario(case, &["a"]).simulation(config);
    scenario.protocol.cpu_seconds(cpu_seconds);
    scenario
}

#[test]
fn a_spinning_thread_lets_the_others_run() {
    for spinner in [Case::SlowHolder, Case::PingPong, Case::Requeue] {
        case(spinner, 10).explore().assert_holds();
        case(spinner, 10).simulate(crate::effort(1, 8), 1).assert_holds();
    }
}

#[test]
fn a_loop_that_cannot_be_interrupted_repeatably_is_inconclusive() {
    let verdict = case(Case::Counting, 1).explore().verdict;
    let Verdict::Inconclusive { why, .. } = verdict else { panic!("{verdict}") };
    // The outer callers depend on inlining.
    pin(why.split_once("`all::spinning::count_rounds`").expect(&why).0.trim_end());
}

#[test]
fn a_spin_that_no_thread_can_end_violates_no_panic() {
    case(Case::Abandoned, 1).explore().assert_violates("no-panic");
}
