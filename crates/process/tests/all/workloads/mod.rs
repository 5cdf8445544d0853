//! Each client workload, with a correct service and with broken ones.

mod example;
mod store;

use std::net::TcpStream;
use std::time::Duration;

use splitbrain::simulate::{Latency, Plan, SimulationConfig, plan_of, record, run};
use splitbrain::testing::assert_reproduces;
use splitbrain::{Faults, Scenario, Units, Verdict, data};
use splitbrain_process::workload::{KeyValue, Outcome, Queue, Register, Service, Set, Workload};
use splitbrain_process::{Host, Process};
use store::Request;

#[data(Copy, Saved)]
enum Bug {
    ForgetsAtRestart,
    ReportsWritesAsFailed,
    RefusesWrites,
    ReadsHang,
}

fn call<R>(
    bug: Option<Bug>,
    server: &str,
    request: Request,
    reply: fn(Vec<u64>) -> R,
) -> Outcome<R> {
    let is_write = matches!(request, Request::Push(..));
    match bug {
        Some(Bug::RefusesWrites) if is_write => return Outcome::Failed,
        Some(Bug::ReadsHang) if !is_write => loop {
            std::thread::park();
        },
        _ => {}
    }
    let Ok(stream) = TcpStream::connect((server, 7000)) else { return Outcome::Failed };
    match store::blocking_call(stream, request) {
        Ok(_) if is_write && bug == Some(Bug::ReportsWritesAsFailed) => Outcome::Failed,
        Ok(list) => Outcome::Ok(reply(list)),
        Err(_) => Outcome::Unknown,
    }
}

macro_rules! service {
    ($name:ident, $operation:ty, $reply:expr, $($pattern:pat => $request:expr),+) => {
        #[data(Saved)]
        struct $name(Option<Bug>);

        impl Service for $name {
            type Operation = $operation;

            fn serve(self, _: Host<Workload<Self>>) {
                if self.0 == Some(Bug::ForgetsAtRestart) {
                    let _ = std::fs::remove_file("/tmp/lists");
                }
                store::serve();
            }

            fn perform(
                &self,
                server: &str,
                operation: $operation,
            ) -> Outcome<splitbrain_process::workload::Reply<$operation>> {
                call(self.0, server, match operation { $($pattern => $request),+ }, $reply)
            }
        }
    };
}

service!(RegisterService, Register, |list| list.last().copied(),
    Register::Read => Request::List(0), Register::Write(value) => Request::Push(0, value));
service!(KeyValueService, KeyValue, |list| list.last().copied(),
    KeyValue::Get(key) => Request::List(key), KeyValue::Put(key, value) => Request::Push(key, value));
service!(SetService, Set, |list| list,
    Set::Read => Request::List(0), Set::Add(value) => Request::Push(0, value));
service!(QueueService, Queue, |list| list.first().copied(),
    Queue::Dequeue => Request::Pop(0), Queue::Enqueue(value) => Request::Push(0, value));

fn scenario<S: Service>(service: S, servers: &[&'static str]) -> Scenario<Process<Workload<S>>> {
    Workload::new(service).duration(Duration::from_secs(3)).scenario("workload", servers)
}

/// Returns the first property that a run violates, without the cost of shrinking.
fn violated<S: Service>(service: S, servers: &[&'static str]) -> String {
    let scenario = scenario(service, servers);
    let run = |run| record(&scenario, &plan_of(&scenario, 1, run), (1, run), None).0.violation;
    (0..200).find_map(run).expect("a run fails").invariant
}

fn check<S: Service>(service: fn(Option<Bug>) -> S) {
    scenario(service(None), &["s1"]).simulate(crate::effort(4, 12), 1).assert_holds();
    // The servers do not replicate.
    assert_eq!(violated(service(None), &["s1", "s2"]), "consistent");
    assert_eq!(violated(service(Some(Bug::ForgetsAtRestart)), &["s1"]), "consistent");
    assert_eq!(violated(service(Some(Bug::ReportsWritesAsFailed)), &["s1"]), "consistent");
    assert_eq!(violated(service(Some(Bug::ReadsHang)), &["s1"]), "final-reads");
}

#[test]
fn register() {
    check(RegisterService);
}

#[test]
fn key_value() {
    check(KeyValueService);
}

#[test]
fn set() {
    check(SetService);
}

#[test]
fn queue() {
    check(QueueService);
}

#[test]
fn a_check_without_successful_writes_is_vacuous() {
    let verdict = scenario(SetService(Some(Bug::RefusesWrites)), &["s1"])
        .faults(Faults::NONE)
        .simulate(2, 1)
        .verdict;
    assert!(matches!(verdict, Verdict::Vacuous { .. }), "{verdict:?}");
}

#[test]
fn a_check_that_ends_before_the_final_reads_is_vacuous() {
    let short = SimulationConfig::default().lasts(3.s(), 1.s());
    let verdict = scenario(SetService(None), &["s1"])
        .faults(Faults::NONE)
        .simulation(short)
        .simulate(2, 1)
        .verdict;
    assert!(matches!(verdict, Verdict::Vacuous { .. }), "{verdict:?}");
}

#[test]
fn a_counterexample_is_saved_and_replayed() {
    let workload = Workload::new(RegisterService(Some(Bug::ReportsWritesAsFailed))).clients(1);
    let scenario = workload.scenario("workload", &["s1"]).faults(Faults::NONE);
    let folder = tempfile::tempdir().unwrap();
    let checked = scenario.simulate(5, 1);
    checked.assert_violates("consistent").save(&folder.path().join("failed.json")).unwrap();
    assert_reproduces(folder.path(), &[scenario]);
}

#[test]
fn a_crash_of_a_client_is_inconclusive() {
    let scenario = scenario(SetService(None), &["s1"]).may_crash([splitbrain::NodeId(1)]);
    let verdict = scenario.simulate(50, 1).verdict;
    assert!(matches!(verdict, Verdict::Inconclusive { .. }), "{verdict:?}");
}

#[test]
fn sigterm_for_a_client_is_inconclusive() {
    let mut scenario = scenario(SetService(None), &["s1"]);
    scenario.protocol.sigterm(&["c1"], 1.s(), 10.ms());
    let verdict = scenario.simulate(50, 1).verdict;
    assert!(matches!(verdict, Verdict::Inconclusive { .. }), "{verdict:?}");
}

#[test]
fn final_reads_succeed_on_a_slow_network() {
    let plan = Plan { latency: Latency::Constant(150.ms()), ..Plan::fault_free(1.s()) };
    let workload = Workload::new(KeyValueService(None));
    for workload in [workload.clone().keys(150), workload.timeout(Duration::from_millis(200))] {
        assert_eq!(run(&workload.scenario("slow", &["s1"]), &plan, 1).violation, None);
    }
}

#[test]
#[ignore = "slow"]
fn correct_services_hold_in_many_runs() {
    fn holds<S: Service>(service: S) {
        Workload::new(service).clients(3).scenario("many", &["s1"]).simulate(60, 2).assert_holds();
    }
    holds(QueueService(None));
    holds(SetService(None));
    holds(KeyValueService(None));
    holds(RegisterService(None));
}
