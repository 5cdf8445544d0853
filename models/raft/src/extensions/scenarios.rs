//! The scenarios for Raft's extensions.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::settings::{Clocks, TimerBound};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Act, ClientId, Faults, Goal, Links, NodeId, Scenario, Step, To, Units};

use super::super::log::{Entry, Index, Payload};
use super::super::scenarios::{
    command_step, election_steps, elections, first_request, nodes_named, scripts,
};
use super::super::state::{Event, Input, Message, Term, Timer};
use super::super::{Bug, Options, Raft, invariants as core};
use super::invariants;
use super::reads::{Reads, Round};
use crate::parts::machine::{Add, Request, Serial, Total};

type Counter = Raft<Total>;

/// The scenarios that check recovery after faults stop.
const RECOVERY_SCENARIOS: [&str; 7] = [
    "pre-vote",
    "pre-vote-terms",
    "check-quorum",
    "transfer",
    "storm",
    "storm-pre-vote",
    "storm-check-quorum",
];

/// Builds the requested scenario.
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Counter>, String> {
    let protocol = Raft {
        bug: request.bug.and_then(Bug::named),
        options: options(request)?,
        ..Raft::new(Total(0))
    };
    let nodes = request.get("nodes") as usize;
    let mut scenario = Scenario::new(request.scenario, protocol, nodes)
        .timer("elections", |timer| *timer == Timer::Election, elections(request)?)
        .timer(
            "heartbeats",
            |timer| *timer == Timer::Heartbeat,
            TimerBound::Times(request.count("heartbeats")),
        )
        .faults(Faults {
            crashes: request.count("crashes"),
            restarts: request.count("crashes"),
            drops: request.count("drops"),
            ..Faults::NONE
        })
        .clocks(clocks(request, nodes))
        .shrinks_to(nodes.min(3))
        .simulation(simulation(request));
    if request.get("set-links") == 1 {
        scenario = scenario.links(Links::Set);
    }
    for script in scripts(request)? {
        scenario = scenario.client(script);
    }
    let anywhere = (request.scenario == "any-read").then_some(To::Any);
    let named = nodes_named(request, "reads")?.into_iter().map(To::Node);
    for (index, to) in named.chain(anywhere).enumerate() {
        let reader = ClientId(request.get("commands") as u8 + index as u8);
        scenario = scenario.client([(to, read(reader, 0))]);
    }
    if !request.scenario.starts_with("storm") {
        for to in nodes_named(request, "transfer")? {
            scenario = scenario.client([(To::Any, Input::Transfer(to))]);
        }
    }
    for invariant in invariants::all(Total(0)) {
        scenario = scenario.invariant(invariant);
    }
    if request.get("pre-vote") == 1 && request.get("set-links") == 0 {
        scenario = scenario.invariant(invariants::mutual_block());
    }
    if request.get("check-quorum") == 1 {
        scenario = scenario.invariant(invariants::no_unheard_leader());
    }
    if RECOVERY_SCENARIOS.contains(&request.scenario) {
        scenario = scenario.invariant(core::leader_after_recovery());
    }
    if let Some((name, steps)) = prefix(request) {
        scenario = scenario.after(name, steps);
    }
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

/// Returns the extensions that the parameters enable.
fn options(request: &ScenarioRequest<'_>) -> Result<Options, String> {
    let (lease, skew) = (request.get("lease"), request.get("skew"));
    if request.get("by") == 2 && lease <= skew {
        return Err(format!(
            "a lease of {lease} ticks expires at once if clocks may drift by {skew}: make `lease` \
             greater than `skew`"
        ));
    }
    Ok(Options {
        noop: request.get("noop") == 1,
        pre_vote: request.get("pre-vote") == 1,
        check_quorum: request.get("check-quorum") == 1,
        reads: match request.get("by") {
            0 => Reads::Log,
            1 => Reads::Index,
            _ => Reads::Lease { lease, skew },
        },
        compact: Some(request.get("compact") as u32).filter(|threshold| *threshold > 0),
        ..Options::default()
    })
}

/// With leases, every server has a clock. In simulation a tick is a quarter of a second.
fn clocks(request: &ScenarioRequest<'_>, nodes: usize) -> Clocks {
    if request.get("by") != 2 {
        return Clocks::none();
    }
    Clocks {
        of: (0..nodes).map(NodeId::at).collect(),
        until: request.get("ticks"),
        apart: match request.get("apart") {
            0 => request.get("skew"),
            apart => apart,
        },
        tick: 250.ms(),
    }
}

/// Returns the steps that precede a scenario, with their description.
fn prefix(request: &ScenarioRequest<'_>) -> Option<(&'static str, Vec<Step<Counter>>)> {
    let (n0, n1) = (NodeId(0), NodeId(1));
    let election = election_steps(n0, n1, Term(1), (Index(0), Term(0)));
    let noop = replicate_steps(n0, n1, Index(0), Payload::Noop, Index(0));
    let setup = [election, noop].concat();
    match request.scenario {
        "read-index" => Some(("n0 leads term 1, and its empty entry is committed", setup)),
        "lease" | "deep-lease" | "deep-transfer" => {
            let (term, round) = (Term(1), Round(0));
            let reader = ClientId(request.get("commands") as u8);
            let lease_steps = vec![
                Step::new(n0, Act::Input { client: reader, input: read(reader, 0) }),
                Step::new(n1, Act::Deliver { from: n0, message: Message::Confirm { term, round } }),
                Step::new(
                    n0,
                    Act::Deliver { from: n1, message: Message::Confirmed { term, round } },
                ),
            ];
            let name = "n0 leads term 1, and has a lease since a read, which n1 confirmed";
            Some((name, [setup, lease_steps].concat()))
        }
        "no-op" => {
            let command = match first_request(0) {
                Input::Command(client_request) => Payload::Command(client_request),
                Input::Change(_) | Input::Read(_) | Input::Transfer(_) => {
                    unreachable!("the first request is a command")
                }
            };
            let replication = replicate_steps(n0, n1, Index(1), command, Index(1));
            let steps = [setup, vec![command_step(0, n0)], replication].concat();
            Some(("n0 leads term 1, and answered a command that n1 stored", steps))
        }
        _ => None,
    }
}

/// Returns the steps by which a follower stores its leader's next entry of term 1, and the leader
/// learns of it.
fn replicate_steps(
    leader: NodeId,
    follower: NodeId,
    prev_index: Index,
    payload: Payload<Add>,
    commit: Index,
) -> Vec<Step<Counter>> {
    let term = Term(1);
    let prev_term = if prev_index == Index(0) { Term(0) } else { term };
    let entries = [Entry { term, payload }].into_iter().collect();
    let append = Message::Append { term, prev_index, prev_term, entries, commit };
    let appended = Message::Appended { term, matched: prev_index.next() };
    vec![
        Step::new(follower, Act::Deliver { from: leader, message: append }),
        Step::new(leader, Act::Deliver { from: follower, message: appended }),
    ]
}

/// Returns a read request, which adds zero.
fn read(client: ClientId, serial: u32) -> Input<Add> {
    Input::Read(Request { client, serial: Serial(serial), command: Add { add: 0 } })
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Counter>> {
    let read_mode = request.get("by");
    match request.scenario {
        "read-index" | "any-read" => vec![
            core::second_leader(),
            core::command_committed(),
            invariants::read_answered(),
            invariants::read_confirmed(),
        ],
        "no-op" => vec![invariants::read_confirmed(), invariants::read_delayed()],
        "lease" | "deep-lease" | "deep-transfer" => vec![
            core::second_leader(),
            core::command_committed(),
            invariants::read_at_once(),
            invariants::read_confirmed(),
            invariants::lease_expired(),
        ],
        "pre-vote" | "any-pre-vote" => vec![core::leader_elected(), invariants::pre_vote_refused()],
        "deep-all" => vec![
            invariants::read_confirmed(),
            invariants::pre_vote_refused(),
            invariants::snapshot_installed(),
        ],
        "pre-vote-terms" => vec![core::leader_elected()],
        "check-quorum" => vec![
            core::second_leader(),
            core::command_committed(),
            invariants::leader_stepped_down(),
        ],
        "any-check-quorum" => vec![core::second_leader(), invariants::leader_stepped_down()],
        "transfer" => vec![invariants::transfer_completed(), core::command_committed()],
        "snapshot" | "any-snapshot" => vec![
            core::command_committed(),
            invariants::snapshot_installed(),
            invariants::suffix_kept(),
        ],
        "deep-snapshot" => vec![core::second_leader(), invariants::snapshot_installed()],
        "storm-pre-vote" => vec![core::command_committed(), invariants::pre_vote_refused()],
        "storm-check-quorum" => vec![core::command_committed(), invariants::leader_stepped_down()],
        _ if read_mode == 2 => vec![
            core::command_committed(),
            invariants::read_at_once(),
            invariants::read_confirmed(),
            invariants::lease_expired(),
        ],
        _ => vec![
            core::command_committed(),
            invariants::read_confirmed(),
            invariants::read_delayed(),
            invariants::pre_vote_refused(),
            invariants::transfer_completed(),
            invariants::snapshot_installed(),
            invariants::suffix_kept(),
        ],
    }
}

/// Simulation settings: clients that add and read, retrying until answered, and optionally an
/// operator, under every fault except disk loss.
fn simulation(request: &ScenarioRequest<'_>) -> SimulationConfig<Counter> {
    let has_operator = request.get("transfer") > 0;
    SimulationConfig::default()
        .fault_kinds(FaultKinds { clocks: request.get("by") == 2, ..FaultKinds::ALL })
        .clients(if has_operator { 4 } else { 3 }, client_request)
        .answered(Event::answers)
        .counts("elections", |event| matches!(event, Event::Elected { .. }))
        .lasts(30.s(), 20.s())
        .progress(Goal::event("client-answered", "A client is answered.", |event| {
            matches!(event, Event::Replied { .. } | Event::Read { .. })
        }))
}

/// Returns a client's k-th request; every other one is a read. The fourth client is the operator.
fn client_request(_: &Counter, client: ClientId, serial: u32) -> Option<(To, Input<Add>)> {
    let input = match (client, (serial + u32::from(client.0)) % 2) {
        (ClientId(3), _) => Input::Transfer(NodeId(serial as u8 % 3)),
        (_, 0) => {
            Input::Command(Request { client, serial: Serial(serial), command: Add { add: 1 } })
        }
        _ => read(client, serial),
    };
    Some((To::Any, input))
}
