//! Builds the scenario of a cluster: its faults, invariants and goals.
//!
//! No closure here captures a value, because a campaign could then be neither resumed nor merged.

use std::cell::RefCell;
use std::collections::BTreeMap;

use regex_lite::Regex;
use splitbrain::invariants::InvariantResult;
use splitbrain::invariants::interrupt::abandon;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Faults, Goal, Invariant, NodeId, Observed, Scenario, Span, violated};
use splitbrain_process::{Machine, Output, Process, Timer};

use crate::file::{Checks, Duration, FaultKind, Progress, Simulation};
use crate::history::History;
use crate::nodes::{Event, Nodes, Role};
use crate::operation::{Access, Operation, Type};

type Cluster = Process<Nodes>;

/// How often each wall clock may jump in a run.
const CLOCK_JUMPS: u8 = 2;
/// How Go and Java begin a stack trace. Python ends it with the error.
const STACK_TRACE_HEADINGS: [&str; 3] = ["panic: ", "fatal error: ", "Exception in thread "];
/// How long before a failure a log line may explain it.
const STACK_TRACE_TIME: Span = Span::millis(1_000);

pub(crate) fn build(name: &str, nodes: Nodes, simulation: &Simulation) -> Scenario<Cluster> {
    let checks = nodes.checks.clone();
    // A scenario's names are static.
    let hosts: Vec<&'static str> =
        nodes.nodes.iter().map(|node| &*node.name.clone().leak()).collect();
    let mut scenario = Process::scenario(name, nodes, &hosts);
    scenario.protocol.snapshots(simulation.snapshots);
    if let Some(seconds) = simulation.cpu_seconds {
        scenario.protocol.cpu_seconds(seconds.get());
    }
    with_checks(with_fault_goals(with_faults(scenario)), checks)
}

fn with_faults(mut scenario: Scenario<Cluster>) -> Scenario<Cluster> {
    let Nodes { nodes, faults, checks } = scenario.protocol.program.clone();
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
    let crashes = u16::from(kinds.crashes || kinds.power || kinds.wipes);
    let process = &mut scenario.protocol;
    process.network_latency(faults.network_latency.0).disk_latency(faults.disk_latency.0);
    process.disk_errors(faults.disk_errors).clock_drift(faults.clock_drift_ppm);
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
        .progress(progress(checks.progress))
        .counts("successful operations", |event| successful(event).is_some());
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
    if checks.progress == Progress::Exit && (has(FaultKind::Kill) || has(FaultKind::PowerFailure)) {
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

fn progress(progress: Progress) -> Goal<Cluster> {
    match progress {
        Progress::Operations => {
            Goal::event("progress", "A client's reads and updates succeed.", |event| {
                successful(event).is_some_and(|operation| operation.shows_progress)
            })
        }
        Progress::Exit => Goal::nodes("progress", "All clients exit.", clients_have_exited),
    }
}

fn with_checks(mut scenario: Scenario<Cluster>, checks: Checks) -> Scenario<Cluster> {
    let hosts = scenario.names.clone();
    let description = "No process exits with an error or dies of a signal that was not injected.";
    scenario = scenario
        .invariant(Invariant::history(
            "no-crash",
            description,
            (hosts.clone(), BTreeMap::new()),
            |(hosts, causes), observed| check_exit(hosts, causes, observed),
        ))
        .goal(Goal::event("successful-operation", "An operation succeeds.", |event| {
            successful(event).is_some()
        }));
    scenario = scenario.invariant(Invariant::node("servers-run", "No server exits.", check_server));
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
    if checks.progress == Progress::Operations {
        let description = "A client is left to observe progress.";
        scenario =
            scenario.invariant(Invariant::nodes("clients-run", description, |cluster, nodes| {
                if clients_have_exited(cluster, nodes) {
                    let remedy = r#"let them loop forever, or set progress = "exit" in [checks]"#;
                    return violated(format!(
                        "all clients have exited, so none can observe progress; {remedy}"
                    ));
                }
                Ok(())
            }));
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
    scenario
        .invariant(Invariant::history(name, &description, monitor, check_history))
        .goal(Goal::event("successful-update", "An update succeeds.", |event| {
            successful(event)
                .is_some_and(|operation| operation.accesses().contains(&Access::Update))
        }))
        .goal(Goal::event(
            "checked-answer",
            "An operation returns an answer that could be wrong.",
            |event| successful(event).is_some_and(Operation::has_answer),
        ))
}

/// Returns the operation of an event. Every reader of operations calls this, so that a malformed
/// line ends the check whichever invariants are enabled.
fn operation(event: &Output<Event>) -> Option<&Operation> {
    match event {
        Output::Event(Event::Operation(operation)) => Some(operation),
        Output::Event(Event::Malformed(reason)) => abandon(reason.clone()),
        Output::Event(Event::Failed(_)) | Output::Log(_) => None,
    }
}

fn successful(event: &Output<Event>) -> Option<&Operation> {
    operation(event).filter(|operation| operation.kind == Type::Ok)
}

fn clients_have_exited(cluster: &Cluster, nodes: &splitbrain::Nodes<Cluster>) -> bool {
    let mut hosts = cluster.program.nodes.iter().zip(nodes.iter());
    hosts.all(|(host, node)| host.role != Role::Client || !node.state.is_running())
}

fn check_server(
    cluster: &Cluster,
    id: NodeId,
    node: &splitbrain::Node<Cluster>,
) -> InvariantResult {
    let will_start = !node.up || node.timers.iter().any(|(timer, _)| *timer == Timer::Boot);
    if node.state.is_running() || will_start || cluster.program.nodes[id.index()].may_exit {
        return Ok(());
    }
    violated(format!("{id} has exited; if that is intended, set may_exit = true"))
}

/// `causes` has the log line of each host that would best explain a failure, with its time: the
/// heading of a stack trace, or else the last line.
fn check_exit(
    hosts: &[&str],
    causes: &mut BTreeMap<NodeId, (Span, String)>,
    observed: &Observed<'_, Cluster>,
) -> InvariantResult {
    let Observed::Event { node, event, state } = *observed else { return Ok(()) };
    let cause = causes
        .get(&node)
        .filter(|(time, _)| state.clock() <= *time + STACK_TRACE_TIME)
        .map(|(_, line)| line);
    let is_heading =
        |line: &String| STACK_TRACE_HEADINGS.iter().any(|start| line.starts_with(start));
    match event {
        Output::Event(Event::Failed(failure)) => {
            let cause = cause.map(|line| format!(" ({line})")).unwrap_or_default();
            let failure = NodeId::escape_names(&format!("{failure}{cause}"), hosts);
            return violated(format!("{node} {failure}"));
        }
        Output::Log(line) if !line.is_empty() && !cause.is_some_and(is_heading) => {
            causes.insert(node, (state.clock(), line.clone()));
        }
        Output::Event(_) | Output::Log(_) => {}
    }
    Ok(())
}

fn check_log(
    hosts: &[&str],
    patterns: &[String],
    observed: &Observed<'_, Cluster>,
) -> InvariantResult {
    thread_local! {
        /// A monitor must be comparable, so it holds only the text of each pattern.
        static COMPILED: RefCell<BTreeMap<String, Regex>> = RefCell::default();
    }
    let Observed::Event { node, event: Output::Log(line), .. } = observed else { return Ok(()) };
    let matches = |pattern: &&String| {
        let compile = || Regex::new(pattern).expect("the file has valid patterns");
        COMPILED.with_borrow_mut(|compiled| {
            compiled.entry(pattern.to_string()).or_insert_with(compile).is_match(line)
        })
    };
    patterns.iter().find(matches).map_or(Ok(()), |pattern| {
        let found = NodeId::escape_names(&format!("`{pattern}` ({line})"), hosts);
        violated(format!("the log of {node} matches {found}"))
    })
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
            abandon(format!(
                "{process} printed `{operation:?}` together with its `invoke`; print and flush \
                 that before sending the request, or set local_operations = true in [checks] if \
                 operations can succeed without waiting"
            ));
        }
    }
    history.record(operation)
}
