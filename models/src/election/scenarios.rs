//! The scenarios in which elections are checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{Faults, Goal, Links, Node, NodeId, Scenario, To, Units, World};

use super::bugs::BUGS;
use super::bully::Timer;
use super::randomized::Stance;
use super::{Algorithm, Bug, Election, Event, Input, Message, State, bully, invariants};
use crate::parts::detector::Suspect;
use crate::parts::named::nodes_named;

model! {
    /// Leader election in the catalog.
    pub struct ElectionModel for Election, with LISTS;
    [play "bully-return" { mortal: 9, callers: 1, reports: 100 }]

    name: "election",
    about: "Leader election with one interface: the bully algorithm, a ring with unique ids, and \
            an anonymous ring with random ids.",
    source: "Garcia-Molina, Elections in a Distributed Computing System (1982); Chang & Roberts, \
             An Improved Algorithm for Decentralized Extrema-Finding (1979); Itai & Rodeh, \
             Symmetry Breaking in Distributed Networks (1990), and Fokkink & Pang (2006)",
    prose: include_str!("mod.rs"),
    picture: Some(("bully", "leader-replaced")),
    highlights: Highlights { roles: &["stance"], ..Highlights::USUAL },
}

parameters! {
    /// Nodes.
    nodes = 3 in 2..=9,
    /// Nodes that call an election, starting from n0.
    callers = 0 in 0..=9,
    /// Elections per caller.
    calls = 1 in 1..=10_000,
    /// Crashes.
    crashes = 0 in 0..=9,
    /// Restarts.
    restarts = 0 in 0..=9,
    /// Nodes that may crash, from the highest down.
    mortal = 9 in 0..=9,
    /// Crash reports that a node can receive.
    reports = 1 in 0..=1_000,
    /// Timeouts while waiting for a coordinator (bully).
    retries = 0 in 0..=9,
    /// 1: a timeout implies a crash, as the bully algorithm assumes; 0: the node may just be slow.
    synchrony = 1 in 0..=1,
    /// The order of the ring, one digit per node: 321 is n2, n1, n0. 0: ascending ids.
    order = [] in []..=[9, 8, 7, 6, 5, 4, 3, 2, 1],
    /// The number of random ids on the anonymous ring.
    ids = 2 in 1..=9,
    /// The maximum number of rounds explored on the anonymous ring.
    rounds = 2 in 1..=100,
}

const LISTS: &[ListParameter] =
    &[ListParameter::new("order", "The order of the ring. If none, ids ascend.")];

scenarios! {
    struct Setup {
        /// The algorithm.
        family: Family = Family::Bully,
        /// Whether to check that a leader lasts after faults stop.
        stability: bool = false,
        /// Whether to check which bully node leads, instead of the costlier check that one does.
        rank: bool = false,
        /// Whether to check that the elections of a ring end.
        termination: bool = false,
    }

    /// The leader crashes, and the next lower node takes over.
    explore "bully" { crashes: 1, mortal: 1 },
    /// Two nodes call elections although the leader is alive, and it stays leader.
    explore "bully-calls" { callers: 2 },
    /// The leader crashes, restarts, and takes over from the current leader.
    explore "bully-return" { crashes: 1, restarts: 1, mortal: 1 },
    /// The leader crashes, and so does its successor.
    explore "bully-crashes" { crashes: 2, retries: 1, mortal: 2 },
    /// The leader crashes and restarts. After that, all nodes keep one leader.
    explore "bully-stable" { crashes: 1, restarts: 1, mortal: 1 } => { stability: true },
    /// The leader crashes during an election that is then repeated. Only the highest live node leads.
    explore "wide-bully" { callers: 1, crashes: 1, mortal: 1, retries: 1 } => { rank: true },
    /// All nodes call an election at once, and one id completes the ring.
    explore "ring" { callers: 3 } => { family: Family::Ring },
    /// Ids descend along the ring: they are forwarded until they meet a higher one, and are
    /// discarded.
    explore "ring-falling" { callers: 3, order: [3, 2, 1] } => { family: Family::Ring },
    /// A node crashes during an election, perhaps the one that called it.
    explore "ring-crash" { callers: 3, crashes: 1 } => { family: Family::Ring },
    /// A node crashes and restarts, so the ring changes twice.
    explore "ring-return" { callers: 1, crashes: 1, restarts: 1 } => { family: Family::Ring },
    /// A node of a descending ring crashes during an election. After that, the others keep one
    /// leader.
    explore "ring-stable" { callers: 3, crashes: 1, order: [3, 2, 1] }
        => { family: Family::Ring, stability: true },
    /// Two nodes of a ring call two elections each, and no other election is held.
    explore "wide-ring" { callers: 2, calls: 2 } => { family: Family::Ring, termination: true },
    /// All nodes call an election and choose one of two random ids.
    explore "randomized" { callers: 3 } => { family: Family::Randomized },
    /// Two nodes call two elections each, and choose one of three random ids.
    explore "randomized-twice" { callers: 2, calls: 2, ids: 3 } => { family: Family::Randomized },
    /// Two crashes and two restarts of any nodes.
    deep "bully-deep" { crashes: 2, restarts: 2, retries: 1 },
    /// Four nodes, one of which crashes and restarts.
    deep "ring-deep" { nodes: 4, callers: 1, crashes: 1, restarts: 1 } => { family: Family::Ring },
    /// Two of three nodes crash.
    deep "ring-crashes" { callers: 1, crashes: 2 } => { family: Family::Ring },
    /// Two nodes crash, and one restarts, possibly with no other node up.
    deep "ring-returns" { callers: 1, crashes: 2, restarts: 1, mortal: 2 }
        => { family: Family::Ring },
    /// Four nodes all call an election and choose one of three random ids.
    deep "randomized-deep" { nodes: 4, callers: 4, ids: 3, rounds: 3 }
        => { family: Family::Randomized },
    /// Four nodes crash, restart and pause; a timeout implies a crash, however long it takes.
    simulate "storm-bully" { nodes: 4, callers: 4, calls: 6_000, reports: 100 },
    /// Four nodes crash, restart and pause, on a slow ring.
    simulate "storm-ring" { nodes: 4, callers: 4, calls: 6_000, reports: 100 }
        => { family: Family::Ring },
    /// Four anonymous nodes pause, on a slow ring.
    simulate "storm-randomized" { nodes: 4, callers: 4, calls: 6_000, ids: 4 }
        => { family: Family::Randomized },
}

/// An [`Algorithm`] without its parameters.
#[derive(Clone, Copy, PartialEq)]
enum Family {
    Bully,
    Ring,
    Randomized,
}

/// Builds the requested scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Election>, String> {
    let nodes = request.get("nodes");
    let callers = request.get("callers");
    if callers > nodes {
        return Err(format!(
            "{callers} of {nodes} nodes cannot call elections: set `callers` to {nodes} at most"
        ));
    }
    let algorithm = algorithm(request)?;
    let protocol = Election { algorithm, bug: request.bug.and_then(Bug::named) };
    let mut scenario = Scenario::new(request.scenario, protocol, nodes as usize)
        .faults(faults(request, algorithm))
        .input_guard_about(subject, |input, node| match input {
            Input::Elect => true,
            Input::Report(_) => !node.up,
        })
        .simulation(simulation(request, algorithm))
        .invariant(invariants::one_leader())
        .invariant(invariants::leaders_agree())
        .invariant(invariants::leader_known())
        .with_clients(scripts(request, algorithm));
    scenario = match algorithm {
        Algorithm::Bully if Setup::new(request).rank => bully(scenario, request)
            .invariant_if(request.get("restarts") == 0, invariants::highest_leads()),
        Algorithm::Bully => bully(scenario, request).invariant(invariants::eventual_leader()),
        Algorithm::Ring | Algorithm::RingInOrder { .. } => {
            scenario.invariant(invariants::passes_once()).may_crash(crashable(request))
        }
        Algorithm::Randomized { .. } => randomized(scenario, request)?,
    };
    if Setup::new(request).termination && request.get("crashes") == 0 {
        scenario = scenario
            .invariant(invariants::only_called_elections(callers * request.get("calls")))
            .invariant(invariants::can_call_again());
    }
    Ok(scenario
        .invariant_if(Setup::new(request).stability, invariants::stable_leader())
        .assuming(
            algorithm != Algorithm::Bully || request.get("synchrony") == 1,
            &[
                "one-leader-per-epoch",
                "leaders-agree",
                "highest-leads",
                "leader-in-the-end",
                "stable-leader",
            ],
            "a timeout implies a crash",
        )
        .assuming(
            request.get("reports") > 0,
            &["leader-in-the-end", "stable-leader"],
            "every crash is reported",
        )
        .with_goals(goals(request, algorithm)))
}

/// Returns the algorithm of the requested scenario.
fn algorithm(request: &ScenarioRequest<'_>) -> Result<Algorithm, String> {
    match Setup::new(request).family {
        Family::Bully => Ok(Algorithm::Bully),
        Family::Ring => ring(request),
        Family::Randomized => Ok(Algorithm::Randomized { ids: request.get("ids") as u8 }),
    }
}

/// Returns the ring with its nodes in the requested order.
fn ring(request: &ScenarioRequest<'_>) -> Result<Algorithm, String> {
    let nodes = request.get("nodes") as u8;
    let order = nodes_named(request, "order", 0..nodes, "set `nodes` higher")?;
    if order.is_empty() {
        return Ok(Algorithm::Ring);
    }
    let has_all_nodes = (0..nodes).all(|node| order.contains(&NodeId(node)));
    if !has_all_nodes || order.len() != usize::from(nodes) {
        return Err(format!(
            "each of {nodes} nodes must be on the ring once: name them all in `order`, or set it \
             to 0"
        ));
    }
    let ascending = order.windows(2).all(|pair| pair[1].0 == (pair[0].0 + 1) % nodes);
    if ascending {
        return Ok(Algorithm::Ring);
    }
    Ok(Algorithm::RingInOrder { order: request.get("order") as u32 })
}

/// Returns the node that an input concerns. The result is ignored for `Elect`.
fn subject(input: &Input) -> NodeId {
    match input {
        Input::Elect => NodeId(0),
        Input::Report(Suspect(node)) => *node,
    }
}

/// Returns the nodes that may crash.
fn crashable(request: &ScenarioRequest<'_>) -> Vec<NodeId> {
    let nodes = request.get("nodes");
    let crashable = request.get("mortal");
    (nodes.saturating_sub(crashable)..nodes).map(|node| NodeId(node as u8)).collect()
}

/// Returns the fault budget. Only the bully algorithm needs messages to crashed nodes to be
/// dropped.
fn faults(request: &ScenarioRequest<'_>, algorithm: Algorithm) -> Faults {
    let crashes = request.get("crashes") > 0 || is_simulation(request);
    let drops = if algorithm == Algorithm::Bully && crashes { Faults::ANY } else { 0 };
    Faults { drops, ..request.faults() }
}

/// Adds the bully algorithm's assumptions about the network.
fn bully(scenario: Scenario<Election>, request: &ScenarioRequest<'_>) -> Scenario<Election> {
    let scenario = scenario
        .links(Links::Fifo)
        .may_crash(crashable(request))
        .lost_only_when_down()
        .timer("retries", |timer| *timer == Timer::Coordinator, request.times("retries"));
    if request.get("synchrony") == 0 {
        return scenario;
    }

    // No timer waits for a node that is down, so a late restart could still receive its `Election`.
    let may_be_late = request.get("restarts") > 0
        && !is_simulation(request)
        && scenario.protocol.bug != Some(Bug::BullyFalseTimeout);
    let scenario = match may_be_late {
        true => scenario.constraint("no `Election` is on its way when its sender wins", is_timely),
        false => scenario,
    };
    scenario.timers_wait_for(
        "`Answer` never fires at a node while an `Election` it sent or an `Answer` to it is on its \
         way",
        |timer| *timer == Timer::Answer,
        |me, flight| match flight.message {
            Message::Bully(bully::Message::Election) => flight.from == me,
            Message::Bully(bully::Message::Answer) => flight.to == me,
            Message::Bully(bully::Message::Coordinator)
            | Message::Ring(_)
            | Message::Randomized(_) => false,
        },
    )
}

/// Returns whether no link has an `Election` in front of a `Coordinator`.
fn is_timely(_: &Election, world: &World<Election>) -> bool {
    world.mail.iter().all(|mailbox| {
        let envelopes = mailbox.envelopes();
        envelopes.iter().enumerate().all(|(index, last)| {
            let mut earlier = envelopes[..index].iter().filter(|it| it.from == last.from);
            last.message != bully::Message::Coordinator.into()
                || earlier.all(|it| it.message != bully::Message::Election.into())
        })
    })
}

/// Adds FIFO links and a bound on rounds. Simulations need no bound.
fn randomized(
    scenario: Scenario<Election>,
    request: &ScenarioRequest<'_>,
) -> Result<Scenario<Election>, String> {
    if request.get("crashes") > 0 {
        return Err("an anonymous ring survives no crash: set `crashes` to 0".to_string());
    }
    let scenario = scenario.links(Links::Fifo).may_crash([]);
    if is_simulation(request) {
        return Ok(scenario);
    }
    let rounds = request.get("rounds");
    // A constraint cannot capture its bound, and the saved protocol has no field for it.
    let bounds = [within_rounds::<1>, within_rounds::<2>, within_rounds::<3>];
    let Some(&within) = bounds.get(rounds as usize - 1) else {
        let max = bounds.len();
        return Err(format!("{rounds} rounds make too many states: set `rounds` to {max} at most"));
    };
    Ok(scenario.node_constraint(&format!("rounds ≤ {rounds}"), within))
}

fn within_rounds<const MAX: u8>(_: &Election, _: NodeId, node: &Node<Election>) -> bool {
    round(&node.state) <= MAX
}

/// Returns a node's round on the anonymous ring.
fn round(state: &State) -> u8 {
    match state {
        State::Randomized(member) => match member.stance {
            Stance::Active { lot } => lot.round,
            Stance::Asleep | Stance::Passive | Stance::Leader | Stance::Follower => 0,
        },
        State::Bully(_) | State::Ring(_) => 0,
    }
}

/// Returns the callers, and for the detector one client per pair of reporting and reported node.
fn scripts(request: &ScenarioRequest<'_>, algorithm: Algorithm) -> Vec<Vec<(To, Input)>> {
    let simulated = is_simulation(request);
    let times = |parameter: &str, to: NodeId, input: Input| {
        vec![(To::Node(to), input); usize::from(request.count(parameter))]
    };
    let callers = (0..request.get("callers") as u8).map(NodeId);
    let mut scripts: Vec<_> = callers.map(|caller| times("calls", caller, Input::Elect)).collect();
    let is_anonymous = matches!(algorithm, Algorithm::Randomized { .. });
    let detects = !is_anonymous && (simulated || request.get("crashes") > 0);
    let nodes = (0..request.get("nodes") as u8).map(NodeId).filter(|_| detects);
    // A bully reports only its leader, and one that has never been down follows no lower node.
    let only_higher = algorithm == Algorithm::Bully && !simulated && request.get("restarts") == 0;
    for observer in nodes {
        let is_reported = |it: &NodeId| if only_higher { *it > observer } else { *it != observer };
        for suspect in crashable(request).into_iter().filter(is_reported) {
            scripts.push(times("reports", observer, Input::Report(Suspect(suspect))));
        }
    }
    scripts
}

/// The simulation settings, with the faults that the algorithm tolerates.
///
/// - The bully: pauses and crashes. Loss and partitions would cause timeouts without a crash. The
///   simulator respects the scenario's timing assumption, so delays may be arbitrary.
/// - The ring: pauses and crashes. Forwarded messages are not acknowledged, so none may be lost.
/// - The anonymous ring: pauses.
///
/// No algorithm tolerates duplicates.
///
/// A scenario for a search has only a few calls and reports. So its crashes are those of its budget,
/// and a leader that is already elected counts as progress.
fn simulation(request: &ScenarioRequest<'_>, algorithm: Algorithm) -> SimulationConfig<Election> {
    let config = SimulationConfig::default()
        .lasts(60.s(), 60.s())
        .recovery_latency(Latency::MOST)
        .counts("elections", |event| matches!(event, Event::Leads(_)));
    let crashes = !matches!(algorithm, Algorithm::Randomized { .. });
    let transient = FaultKinds { pauses: true, crashes, ..FaultKinds::NONE };
    if is_simulation(request) {
        return config.fault_kinds(transient).repeats(false).progress(invariants::elected());
    }

    let config = config.repeats(false).progress(invariants::has_leader());
    // The crashes that end would use up the reports, and leave none for a node that stays down.
    let has_both = (1..request.get("crashes")).contains(&request.get("restarts"));
    if has_both { config.fault_kinds(transient) } else { config }
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>, algorithm: Algorithm) -> Vec<Goal<Election>> {
    let nonzero = |parameter| request.get(parameter) > 0;
    let simulated = is_simulation(request);
    let reachable = match algorithm {
        Algorithm::Bully => [
            (nonzero("crashes") || simulated, invariants::replaced()),
            (nonzero("restarts") || simulated, invariants::reinstated()),
        ],
        Algorithm::Ring | Algorithm::RingInOrder { .. } => [
            (nonzero("crashes") || simulated, invariants::replaced()),
            (nonzero("crashes") || simulated, invariants::elected_again()),
        ],
        Algorithm::Randomized { .. } => [
            (request.get("calls") > 1 || simulated, invariants::elected_again()),
            (request.get("rounds") > 1 || simulated, invariants::ids_tie()),
        ],
    };
    // If only some nodes call, their ids may all be discarded by the next node.
    let all_call = request.get("callers") == request.get("nodes");
    let ids_meet = matches!(algorithm, Algorithm::RingInOrder { .. }) && all_call;
    let discarded = ids_meet.then(invariants::id_discarded);
    [invariants::elected()].into_iter().chain(applicable(reachable)).chain(discarded).collect()
}
