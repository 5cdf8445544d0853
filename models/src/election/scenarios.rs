//! The scenarios in which elections are checked.

use splitbrain::catalog::Ask;
use splitbrain::settings::Firing;
use splitbrain::simulate::{FaultKinds, Storm};
use splitbrain::{Faults, Goal, Links, NodeId, Scenario, To, Units};

use super::bully::{self, Timer};
use super::randomized::Stance;
use super::{Algorithm, Bug, Election, Event, Input, Message, State, invariants};
use crate::parts::detector::Suspect;
use crate::parts::named::nodes_named;

/// Builds the requested scenario.
pub(super) fn build(ask: &Ask<'_>) -> Result<Scenario<Election>, String> {
    let nodes = ask.get("nodes");
    let callers = ask.get("callers");
    if callers > nodes {
        return Err(format!(
            "{callers} of {nodes} nodes cannot call elections: set `callers` to {nodes} at most"
        ));
    }
    let algorithm = algorithm(ask)?;
    let protocol = Election { algorithm, bug: ask.bug.and_then(Bug::named) };
    let mut scenario = Scenario::new(ask.scenario, protocol, nodes as usize)
        .faults(faults(ask, algorithm))
        .input_guard_about(about, |input, node| match input {
            Input::Elect => true,
            Input::Report(_) => !node.up,
        })
        .storm(storm(algorithm))
        .invariant(invariants::one_leader())
        .invariant(invariants::leaders_agree())
        .invariant(invariants::leader_known());
    for lane in lanes(ask, algorithm) {
        scenario = scenario.client(lane);
    }
    scenario = match algorithm {
        Algorithm::Bully => bully(scenario, ask).invariant(invariants::leader_in_the_end()),
        Algorithm::Ring | Algorithm::RingInOrder { .. } => {
            scenario.invariant(invariants::passes_once()).may_crash(mortal(ask))
        }
        Algorithm::Randomized { .. } => randomized(scenario, ask)?,
    };
    Ok(goals(ask, algorithm).into_iter().fold(scenario, Scenario::goal))
}

/// Returns the algorithm that a scenario's name selects.
fn algorithm(ask: &Ask<'_>) -> Result<Algorithm, String> {
    let is_of = |name: &str| ask.scenario.trim_start_matches("storm-").starts_with(name);
    if is_of("bully") {
        Ok(Algorithm::Bully)
    } else if is_of("ring") {
        ring(ask)
    } else {
        Ok(Algorithm::Randomized { ids: ask.get("ids") as u8 })
    }
}

/// Returns the ring with its nodes in the requested order.
fn ring(ask: &Ask<'_>) -> Result<Algorithm, String> {
    let nodes = ask.get("nodes") as u8;
    let order = nodes_named(ask, "order", 0..nodes, "set `nodes` higher")?;
    if order.is_empty() {
        return Ok(Algorithm::Ring);
    }
    let each_is_there = (0..nodes).all(|node| order.contains(&NodeId(node)));
    if !each_is_there || order.len() != usize::from(nodes) {
        return Err(format!(
            "each of {nodes} nodes must be on the ring once: name them all in `order`, or set it \
             to 0"
        ));
    }
    let rises = order.windows(2).all(|pair| pair[1].0 == (pair[0].0 + 1) % nodes);
    if rises {
        return Ok(Algorithm::Ring);
    }
    Ok(Algorithm::RingInOrder { order: ask.get("order") as u32 })
}

/// Returns the node that an input concerns. The result is ignored for `Elect`.
fn about(input: &Input) -> NodeId {
    match input {
        Input::Elect => NodeId(0),
        Input::Report(Suspect(node)) => *node,
    }
}

/// Returns the nodes that may crash.
fn mortal(ask: &Ask<'_>) -> Vec<NodeId> {
    let (nodes, mortal) = (ask.get("nodes"), ask.get("mortal"));
    (nodes.saturating_sub(mortal)..nodes).map(|node| NodeId(node as u8)).collect()
}

/// Returns the fault budget. Only the bully algorithm needs messages to crashed nodes to be
/// dropped.
fn faults(ask: &Ask<'_>, algorithm: Algorithm) -> Faults {
    let crashes = ask.count("crashes");
    let drops = match algorithm {
        Algorithm::Bully if crashes > 0 || ask.scenario.starts_with("storm-") => Faults::ANY,
        Algorithm::Bully
        | Algorithm::Ring
        | Algorithm::RingInOrder { .. }
        | Algorithm::Randomized { .. } => 0,
    };
    Faults { crashes, restarts: ask.count("restarts"), drops, ..Faults::NONE }
}

/// Adds the bully algorithm's assumptions about the network.
fn bully(scenario: Scenario<Election>, ask: &Ask<'_>) -> Scenario<Election> {
    let scenario = scenario.links(Links::Fifo).may_crash(mortal(ask)).lost_only_when_down().timer(
        "retries",
        |timer| *timer == Timer::Coordinator,
        Firing::Times(ask.count("retries")),
    );
    if ask.get("synchrony") == 0 {
        return scenario;
    }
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

/// Adds FIFO links and a bound on rounds. Each bound has its own function, because a constraint
/// cannot capture a value. Simulations need no bound.
fn randomized(scenario: Scenario<Election>, ask: &Ask<'_>) -> Result<Scenario<Election>, String> {
    if ask.get("crashes") > 0 {
        return Err("an anonymous ring survives no crash: set `crashes` to 0".to_string());
    }
    let scenario = scenario.links(Links::Fifo).may_crash([]);
    Ok(match ask.get("rounds") {
        _ if ask.scenario.starts_with("storm-") => scenario,
        1 => scenario.node_constraint("rounds ≤ 1", |_, _, node| round(&node.state) <= 1),
        2 => scenario.node_constraint("rounds ≤ 2", |_, _, node| round(&node.state) <= 2),
        3 => scenario.node_constraint("rounds ≤ 3", |_, _, node| round(&node.state) <= 3),
        more => {
            return Err(format!("{more} rounds make too many states: set `rounds` to 3 at most"));
        }
    })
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
fn lanes(ask: &Ask<'_>, algorithm: Algorithm) -> Vec<Vec<(To, Input)>> {
    let storm = ask.scenario.starts_with("storm-");
    let times = |parameter: &str, to: NodeId, input: Input| {
        vec![(To::Node(to), input); usize::from(ask.count(parameter))]
    };
    let callers = (0..ask.get("callers") as u8).map(NodeId);
    let mut lanes: Vec<_> = callers.map(|caller| times("calls", caller, Input::Elect)).collect();
    let detects = match algorithm {
        Algorithm::Bully | Algorithm::Ring | Algorithm::RingInOrder { .. } => {
            storm || ask.get("crashes") > 0
        }
        Algorithm::Randomized { .. } => false,
    };
    let nodes = (0..ask.get("nodes") as u8).map(NodeId).filter(|_| detects);
    for told in nodes {
        for of in mortal(ask).into_iter().filter(|of| *of != told) {
            lanes.push(times("reports", told, Input::Report(Suspect(of))));
        }
    }
    lanes
}

/// The simulation settings, with the faults that the algorithm tolerates.
///
/// - The bully: pauses and crashes. Loss and partitions would cause timeouts without a crash. The
///   simulator respects the scenario's timing assumption, so delays may be arbitrary.
/// - The ring: pauses and crashes. Forwarded messages are not acknowledged, so none may be lost.
/// - The anonymous ring: pauses.
///
/// No algorithm tolerates duplicates.
fn storm(algorithm: Algorithm) -> Storm<Election> {
    let crashes = match algorithm {
        Algorithm::Bully | Algorithm::Ring | Algorithm::RingInOrder { .. } => true,
        Algorithm::Randomized { .. } => false,
    };
    Storm::default()
        .lasts(60.s(), 60.s())
        .fault_kinds(FaultKinds { pauses: true, crashes, ..FaultKinds::NONE })
        .repeats(false)
        .counts("elections", |event| matches!(event, Event::Leads(_)))
        .progress(invariants::elected())
}

/// Returns the goals of each scenario.
fn goals(ask: &Ask<'_>, algorithm: Algorithm) -> Vec<Goal<Election>> {
    let some = |parameter| ask.get(parameter) > 0;
    let storm = ask.scenario.starts_with("storm-");
    let reachable = match algorithm {
        Algorithm::Bully => [
            (some("crashes") || storm, invariants::replaced()),
            (some("restarts") || storm, invariants::reinstated()),
        ],
        Algorithm::Ring | Algorithm::RingInOrder { .. } => [
            (some("crashes") || storm, invariants::replaced()),
            (some("crashes") || storm, invariants::elected_again()),
        ],
        Algorithm::Randomized { .. } => [
            (ask.get("calls") > 1 || storm, invariants::elected_again()),
            (ask.get("rounds") > 1 || storm, invariants::draws_again()),
        ],
    };
    let reachable = reachable.into_iter().filter_map(|(is, goal)| is.then_some(goal));
    // If only some nodes call, their ids may all be discarded by the next node.
    let all_call = ask.get("callers") == ask.get("nodes");
    let names_meet = matches!(algorithm, Algorithm::RingInOrder { .. }) && all_call;
    let swallowed = names_meet.then(invariants::swallowed);
    [invariants::elected()].into_iter().chain(reachable).chain(swallowed).collect()
}
