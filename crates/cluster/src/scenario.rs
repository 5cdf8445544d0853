//! Builds the scenario of a cluster: its faults, invariants and goals.
//!
//! No closure here captures a value, because a campaign could then be neither resumed nor merged.

use std::collections::BTreeMap;

use splitbrain::internal::{FailurePolicy, KnownViolation, Required, escape_controls};
use splitbrain::invariants::InvariantResult;
use splitbrain::invariants::interrupt::abandon;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Faults, Goal, Invariant, NodeId, Observed, Scenario, violated};
use splitbrain_process::{Machine, Output, Process};

use crate::assertion::{Assertion, Outcome};
use crate::audit;
use crate::compose::Condition;
use crate::failure::{
    Crashes, FinalExit, check_assertion, check_clean_exit, check_log, check_server,
};
use crate::file::{Checks, ClusterFile, Duration, FaultKind, Known, Progress};
use crate::history::History;
use crate::nodes::{Event, Node, Nodes, Role};
use crate::operation::{Access, Operation, Type};

pub(crate) type Cluster = Process<Nodes>;

pub(crate) const PROGRESS: &str = "progress";
pub(crate) const CLIENTS_RUN: &str = "clients-run";
pub(crate) const SUCCESSFUL_OPERATION: &str = "successful-operation";
const NO_CRASH: &str = "no-crash";
const ASSERTIONS: &str = "assertions";
const OTHER_ASSERTIONS: &str = "other-assertions";

/// How often each wall clock may jump in a run.
const CLOCK_JUMPS: u8 = 2;

pub(crate) fn build(name: &str, mut nodes: Nodes, file: &ClusterFile) -> Scenario<Cluster> {
    let simulation = &file.simulation;
    let known = std::mem::take(&mut nodes.checks.known_violations);
    let policy = failure_policy(&nodes, known);
    let checks = nodes.checks.clone();
    let longest_fault = nodes.faults.longest_fault.take().map(|Duration(length)| length);
    // A scenario's names are static.
    let hosts: Vec<&'static str> =
        nodes.nodes.iter().map(|node| &*node.name.clone().leak()).collect();
    let mut scenario = Process::scenario(name, nodes, &hosts);
    scenario.protocol.snapshots(simulation.snapshots).longest_fault(longest_fault);
    if let Some(date) = simulation.start_date {
        scenario.protocol.start_date(date.0);
    }
    if let Some(seconds) = simulation.cpu_seconds {
        scenario.protocol.cpu_seconds(seconds.get());
    }
    supervise(&mut scenario.protocol, file);
    let scenario = with_assertions(scenario, &policy.known);
    let knows_crashes = policy.known.iter().any(|known| known.invariant == NO_CRASH);
    let mut scenario =
        with_checks(with_fault_goals(with_faults(scenario, policy)), checks, knows_crashes);
    if longest_fault.is_some() && !file.faults.kinds.is_empty() {
        let mut goal = scenario.goals[0].clone().with_note(|_| {
            Some("each run adds twice its longest fault to the time for progress".into())
        });
        let FaultKinds { partitions, pauses, crashes, power, .. } = scenario.simulated_faults();
        if !(partitions || pauses || crashes || power) {
            goal = goal.with_note(|_| {
                Some(
                    "no failover runs: they need `partition`, `pause`, `kill` or `power-failure`"
                        .into(),
                )
            });
        }
        scenario.goals[0] = goal;
    }
    scenario
}

fn supervise(cluster: &mut Cluster, file: &ClusterFile) {
    let Some(supervision) = cluster.program.supervision(file.simulation.setup_timeout.0) else {
        return;
    };
    cluster.supervise(supervision).await_jobs(&file.jobs()).suggest_jobs(&file.unawaited_jobs());
    for group in file.nodes.iter().chain(&file.clients) {
        for host in &group.names {
            if let Some(Duration(timeout)) = group.healthcheck.as_ref().and_then(|it| it.timeout) {
                cluster.healthcheck_timeout(host, timeout);
            }
            for (other, condition) in &group.depends_on {
                if *condition == Some(Condition::Started) && file.has_healthcheck(other) {
                    cluster.await_only_start(host, other);
                }
            }
        }
    }
}

fn failure_policy(cluster: &Nodes, known: Vec<Known>) -> FailurePolicy {
    let known =
        known.into_iter().map(|Known { invariant, text }| KnownViolation { invariant, text });
    // Unless faults can delay anything, an assertion may rely on timely answers.
    let has = |kind| cluster.faults.kinds.contains(&kind);
    let has_delays = has(FaultKind::Partition) && has(FaultKind::Pause);
    FailurePolicy {
        known: known.collect(),
        timing_dependent: if has_delays { Vec::new() } else { vec![ASSERTIONS, OTHER_ASSERTIONS] },
    }
}

fn with_faults(mut scenario: Scenario<Cluster>, policy: FailurePolicy) -> Scenario<Cluster> {
    let Nodes { nodes, faults, checks, .. } = scenario.protocol.program.clone();
    let has = |kind| faults.kinds.contains(&kind);
    let (crashing, crashing_hosts): (Vec<NodeId>, Vec<&str>) = nodes
        .iter()
        .zip(0..)
        .filter(|(node, _)| node.role == Role::Server { may_crash: true })
        .map(|(node, id)| (NodeId(id), node.name.as_str()))
        .unzip();
    let kinds = FaultKinds {
        partitions: has(FaultKind::Partition),
        pauses: has(FaultKind::Pause),
        crashes: has(FaultKind::Kill),
        power: has(FaultKind::PowerFailure),
        wipes: has(FaultKind::Wipe),
        loss: has(FaultKind::Loss),
        duplication: has(FaultKind::Duplicate),
        slow: has(FaultKind::Slow),
        ..FaultKinds::NONE
    };
    let crashes = u16::from(faults.has_crashes());
    let process = &mut scenario.protocol;
    process.network_latency(faults.network_latency.0).disk_latency(faults.disk_latency.0);
    process.disk_errors(faults.disk_errors).clock_drift(faults.clock_drift_ppm);
    if faults.disk_errors > 0 {
        let names = |has: fn(&Node) -> bool| {
            Vec::from_iter(nodes.iter().filter(|node| has(node)).map(|node| &*node.name))
        };
        // Clients record the history.
        process.reliable_disks(&names(|node| node.role == Role::Client));
        process.restart_after_disk_errors(&names(|node| node.may_exit));
    }
    process.file_system(faults.file_system);
    if let Some(Duration(offset)) = faults.clock_offset {
        process.clock_offset(offset);
    }
    if let Some(Duration(distance)) = faults.clock_jump {
        process.clock_jumps(CLOCK_JUMPS, distance);
    }
    if has(FaultKind::Sigterm) {
        process.sigterm(&crashing_hosts, faults.duration.0, faults.grace_period.0);
    }
    if crashes == 0 {
        process.crash_points(0);
    }
    // Faults may stop early, which clients do not see.
    let simulation = SimulationConfig::default()
        .lasts(faults.duration.0, process.program.settled() + checks.recovery.0)
        .fault_kinds(kinds)
        .progress(progress(checks.progress).with_audit(audit::start, policy))
        .counts("successful operations", |event| successful(event).is_some())
        .counts("attempted operations", |event| {
            operation(event).is_some_and(|operation| operation.kind == Type::Invoke)
        })
        .counts("assertions", |event| {
            assertion(event).is_some_and(|it| it.outcome == Outcome::Holds)
        })
        .counts("failed processes", |event| matches!(event, Output::Event(Event::Failed(_))));
    let budget = Faults {
        crashes,
        restarts: crashes,
        wipes: kinds.wipes.into(),
        // A packet to a node that is down is lost.
        drops: (kinds.partitions || kinds.loss || crashes > 0).into(),
        duplicates: kinds.duplication.into(),
    };
    scenario.faults(budget).may_crash(crashing).simulation(simulation)
}

/// Makes the verdict vacuous if no client is there to notice a requested fault.
fn with_fault_goals(mut scenario: Scenario<Cluster>) -> Scenario<Cluster> {
    fn is_noticed(
        cluster: &Cluster,
        nodes: &splitbrain::Nodes<Cluster>,
        has_fault: fn(&Machine) -> bool,
    ) -> bool {
        !clients_have_exited(cluster, nodes) && nodes.iter().any(|node| has_fault(&node.state))
    }
    let Nodes { faults, checks, .. } = scenario.protocol.program.clone();
    let has = |kind| faults.kinds.contains(&kind);
    if has(FaultKind::Sigterm) {
        scenario = scenario.goal(Goal::nodes(
            "sigterm",
            "A node gets SIGTERM while a client runs.",
            |cluster, nodes| is_noticed(cluster, nodes, Machine::was_terminated),
        ));
    }
    if faults.disk_errors > 0 {
        scenario = scenario.goal(Goal::nodes(
            "disk-error",
            "A disk fails while a client runs.",
            |cluster, nodes| is_noticed(cluster, nodes, |node| node.disk_errors() > 0),
        ));
    }
    if checks.progress == Some(Progress::Exit)
        && (has(FaultKind::Kill) || has(FaultKind::PowerFailure))
    {
        scenario = scenario.goal(Goal::nodes(
            "restart",
            "A node restarts while a client runs.",
            |cluster, nodes| {
                is_noticed(cluster, nodes, |node| node.restarts() > 0 && node.is_running())
            },
        ));
    }
    scenario
}

fn progress(progress: Option<Progress>) -> Goal<Cluster> {
    match progress {
        // Only the audit can start it.
        Some(Progress::Final) => Goal::event(PROGRESS, "The final check finishes.", |_| false),
        Some(Progress::Operations) | None => {
            let description = "Reads and updates succeed, no client hangs, and each server that is asked answers.";
            Goal::event(PROGRESS, description, |event| successful(event).is_some())
        }
        Some(Progress::Exit) => Goal::nodes(PROGRESS, "All clients exit.", clients_have_exited),
    }
}

/// Returns the most basic goal, with the notes on what a pass leaves out.
fn successful_operation(cluster: &Nodes) -> Goal<Cluster> {
    let checks = &cluster.checks;
    let description = "An operation succeeds or, with assertions or a final check, a client that prints none gets an answer.";
    let mut goal =
        Goal::event(SUCCESSFUL_OPERATION, description, |event| successful(event).is_some());
    if !checks.checks_answers() {
        goal = goal.audited(Required::Always);
    }
    if !checks.checks_answers() && cluster.final_host().is_none() {
        goal = goal.with_note(|counts| {
            let [_, _, 0, _] = *counts else { return None };
            Some("answers were not checked; set `linearizable` or `isolation` in [checks], or add assertions or [final]".into())
        });
    }
    goal = goal.with_note(|counts| {
        let [.., failures @ 1..=u64::MAX] = *counts else { return None };
        Some(format!("processes that exited with an error: {failures}"))
    });
    if cluster.final_host().is_some() {
        goal = goal.with_note(|counts| {
            let [_, 0, ..] = *counts else { return None };
            Some("no client printed and flushed an operation, so /history.jsonl was empty".into())
        });
    }
    // A follower's refusals look like those of a broken server.
    let servers = Vec::from_iter(
        cluster.nodes.iter().filter(|node| matches!(node.role, Role::Server { .. })),
    );
    let is_unchecked = |node: &&Node| node.lifecycle.healthcheck.is_none() && !node.must_serve;
    if servers.len() > 1 && servers.iter().any(is_unchecked) {
        goal = goal.with_note(|counts| {
            let [successful, attempted, ..] = *counts else { return None };
            let note = "a server without `must_serve` or a `healthcheck` counts as recovered even \
                if it only refuses requests";
            (successful < attempted).then(|| note.into())
        });
    }
    goal = goal.with_note(|counts| {
        let [_, _, 1..=u64::MAX, _] = *counts else { return None };
        Some("assertions that a program does not flush are not checked".into())
    });
    if !checks.may_fail.is_empty() {
        goal = goal.with_note(|_| {
            Some("the operations in `may_fail` need not succeed after the faults".into())
        });
    }
    if checks.is_queue() {
        goal = goal.with_note(|_| {
            Some("elements that are still queued when a run's time is up are not checked".into())
        });
    }
    if !checks.forbidden_logs.is_empty() {
        goal = goal
            .with_note(|_| Some("log lines that a program does not flush are not checked".into()));
    }
    goal.with_note(|counts| {
        let [successful, attempted, ..] = *counts else { return None };
        (2 * successful < attempted)
            .then(|| format!("only {successful} of {attempted} operations succeeded"))
    })
}

fn with_assertions(mut scenario: Scenario<Cluster>, known: &[KnownViolation]) -> Scenario<Cluster> {
    let invariant = |name, description, ignored: Vec<String>| {
        Invariant::history(name, description, ignored, |ignored, seen| {
            check_assertion(ignored, seen)
        })
    };
    let description = "No `always` is false, and no `unreachable` is reached.";
    scenario = scenario.invariant(invariant(ASSERTIONS, description, Vec::new()));
    // A monitor reports only its first violation, and a final check may have several in one step.
    let known = known.iter().filter(|known| known.invariant == ASSERTIONS);
    let texts = Vec::from_iter(known.map(|known| known.text.clone()));
    let description = "No other assertion fails in the same step as a known one.";
    scenario
        .invariants
        .extend((!texts.is_empty()).then(|| invariant(OTHER_ASSERTIONS, description, texts)));
    scenario
}

/// A crash that may be known must not violate other invariants too.
fn with_checks(
    mut scenario: Scenario<Cluster>,
    checks: Checks,
    knows_crashes: bool,
) -> Scenario<Cluster> {
    let hosts = scenario.names.clone();
    let description = "No process exits with an error or dies of a signal that was not injected.";
    let cluster = scenario.protocol.program.clone();
    let crashes = Crashes::new(&hosts, &scenario.protocol);
    scenario = scenario
        .invariant(Invariant::history(NO_CRASH, description, crashes, Crashes::observe))
        .goal(successful_operation(&cluster));
    scenario.goals.extend(audit::goals(&cluster));
    if let Some(host) = cluster.final_host() {
        let (description, monitor) =
            ("The final check exits with 0.", FinalExit::new(&hosts, host));
        scenario = scenario.invariant(Invariant::history(
            "final-check",
            description,
            monitor,
            FinalExit::observe,
        ));
    }
    let (name, description) = ("servers-run", "No server exits.");
    scenario = scenario.invariant(if knows_crashes {
        Invariant::node(name, description, check_clean_exit)
    } else {
        Invariant::node(name, description, check_server)
    });
    if !checks.forbidden_logs.is_empty() {
        let description = "No log line matches a pattern of `forbidden_logs`.";
        let patterns = checks.forbidden_logs.clone();
        scenario = scenario.invariant(Invariant::history(
            "logs",
            description,
            (hosts, patterns),
            |(hosts, patterns), observed| check_log(hosts, patterns, observed),
        ));
    }
    if checks.progress == Some(Progress::Operations) {
        let description = "A client is left to observe progress.";
        scenario = scenario.invariant(if knows_crashes {
            Invariant::nodes(CLIENTS_RUN, description, |cluster, nodes| {
                check_clients(cluster, nodes, true)
            })
        } else {
            Invariant::nodes(CLIENTS_RUN, description, |cluster, nodes| {
                check_clients(cluster, nodes, false)
            })
        });
    }
    let (name, description) = match (&checks.linearizable, &checks.isolation) {
        (Some(object), _) => {
            ("linearizable", format!("The history is linearizable as a {object}."))
        }
        (None, Some(level)) => {
            ("isolation", format!("The transactions satisfy the level {level}."))
        }
        (None, None) => return scenario,
    };
    let invocations = (!checks.local_operations).then(BTreeMap::new);
    let monitor = (History::new(checks), invocations);
    scenario.invariant(Invariant::history(name, &description, monitor, check_history)).goal(
        Goal::event("successful-update", "An update succeeds.", |event| {
            successful(event)
                .is_some_and(|operation| operation.accesses().contains(&Access::Update))
        }),
    )
}

/// Returns the operation of an event. Every reader of operations calls this, so that a malformed
/// line ends the check whichever invariants are enabled.
pub(crate) fn operation(event: &Output<Event>) -> Option<&Operation> {
    match event {
        Output::Event(Event::Operation(operation)) => Some(operation),
        Output::Event(Event::Malformed(reason)) => abandon(escape_controls(reason)),
        Output::Event(Event::Failed(_) | Event::Assertion(_) | Event::Finished)
        | Output::Log(_) => None,
    }
}

pub(crate) fn assertion(event: &Output<Event>) -> Option<&Assertion> {
    if let Output::Event(Event::Assertion(assertion)) = event { Some(assertion) } else { None }
}

pub(crate) fn successful(event: &Output<Event>) -> Option<&Operation> {
    operation(event).filter(|operation| operation.kind == Type::Ok)
}

fn check_clients(
    cluster: &Cluster,
    nodes: &splitbrain::Nodes<Cluster>,
    knows_crashes: bool,
) -> InvariantResult {
    let mut hosts = cluster.program.nodes.iter().zip(nodes.iter());
    let is_excused = |it: &Machine| it.is_stopped() || knows_crashes && it.failure().is_some();
    if !clients_have_exited(cluster, nodes)
        || hosts.any(|(host, node)| host.role == Role::Client && is_excused(&node.state))
    {
        return Ok(());
    }
    let remedy = r#"let them loop forever, or set progress = "exit" in [checks]"#;
    violated(format!("all clients have exited, so none can observe progress; {remedy}"))
}

fn clients_have_exited(cluster: &Cluster, nodes: &splitbrain::Nodes<Cluster>) -> bool {
    let mut hosts = cluster.program.nodes.iter().zip(nodes.iter());
    hosts.all(|(host, node)| host.role != Role::Client || !node.state.is_running())
}

/// `invocations` has the state of each client after the step that began its operation. A client
/// that prints late would make concurrent operations look sequential, and a correct server wrong.
fn check_history(
    (history, invocations): &mut (History, Option<BTreeMap<String, Machine>>),
    observed: &Observed<'_, Cluster>,
) -> InvariantResult {
    let Observed::Event { event, state, .. } = *observed else { return Ok(()) };
    let Some(operation) = operation(event) else { return Ok(()) };
    if let Some(invocations) = invocations {
        let process = &operation.process;
        if operation.kind == Type::Invoke {
            invocations.insert(process.clone(), state.clone());
        } else if invocations.remove(process).as_ref() == Some(state) && operation.kind == Type::Ok
        {
            abandon(escape_controls(&format!(
                "{process} printed `{operation:?}` together with its `invoke`; print and flush \
                 that before sending the request, or set local_operations = true in [checks] if \
                 operations can succeed without waiting"
            )));
        }
    }
    history.record(operation)
}
