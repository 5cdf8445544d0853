//! The scenarios for Raft's extensions.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{model, parameters, scenarios};
use splitbrain::settings::Clocks;
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{Act, ClientId, Goal, NodeId, Scenario, Step, To, Units};

use super::invariants;
use super::invariants::{
    leader_stepped_down, lease_expired, pre_vote_refused, read_answered, read_at_once,
    read_confirmed, read_delayed, snapshot_installed, suffix_kept, transfer_completed,
};
use super::reads::{Reads, Round};
use crate::bugs::EXTENSIONS as BUGS;
use crate::invariants::{
    command_committed, leader_after_recovery, leader_elected, retry_answered, second_leader,
    stable_leader, stable_leader_despite_cut,
};
use crate::log::{Entry, Index, Payload};
use crate::parts::machine::{Add, Request, Serial, Total};
use crate::scenarios::{
    PARAMETERS as RAFT, cluster, command_step, election_steps, first_request, nodes_named, scripts,
};
use crate::state::{Event, Input, Message, Term};
use crate::{Bug, Options, Raft};

model! {
    /// Raft with PreVote, leadership transfer, reads that bypass the log and snapshots, replicating
    /// a counter.
    pub struct RaftExtensionsModel for Raft<Total>, with LISTS;

    name: "raft_extensions",
    about: "Raft with common extensions: ReadIndex and lease reads, snapshots, PreVote, leadership \
            transfer and CheckQuorum.",
    source: "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (Extended \
             Version), 2014, §7 and §8; Ongaro, Consensus: Bridging Theory and Practice, 2014, \
             §3.10, §5, §6.2, §6.4, §9.6",
    prose: include_str!("mod.rs"),
    picture: Some(("no-op", "read-delayed")),
    only_explored: ONLY_EXPLORED,
}

parameters! {
    nodes from RAFT,
    elections from RAFT,
    turns from RAFT,
    heartbeats from RAFT,
    commands from RAFT,
    at from RAFT,
    retries from RAFT,
    /// The servers that clients read from, one digit per client: 1 is n0.
    reads = [] in []..=[9; 6],
    /// How reads are answered. 0: through the log; 1: ReadIndex; 2: by lease.
    by = 1 in 0..=2,
    /// The length of a lease, in ticks.
    lease = 2 in 1..=100,
    /// The maximum clock drift during a lease that servers assume, in ticks.
    skew = 1 in 1..=50,
    /// The actual maximum difference between clocks, in ticks. 0: the same as `skew`.
    apart = 0 in 0..=50,
    /// The number of ticks that clocks advance.
    ticks = 0 in 0..=20,
    /// 1: a new leader commits an empty entry.
    noop = 1 in 0..=1,
    /// 1: a server runs PreVote before it increments its term.
    pre-vote = 0 in 0..=1,
    check-quorum from RAFT,
    /// The target of a leadership transfer: 1 is n0, 0 is none. In simulation, 1 transfers to any
    /// server from time to time.
    transfer = [] in []..=[9],
    /// The number of applied entries that triggers a snapshot. 0: no snapshots.
    compact = 0 in 0..=20,
    crashes from RAFT,
    drops from RAFT,
    set-links from RAFT,
}

const LISTS: &[ListParameter] = &[
    ListParameter::new(
        "turns",
        "The servers whose election timers fire, in order. If none, any may.",
    ),
    ListParameter::new("at", "The server that receives each command. If none, any leader does."),
    ListParameter::new("reads", "The server that each client reads from."),
    ListParameter::new(
        "transfer",
        "The target of a leadership transfer. A simulation uses every server, unless this is none.",
    ),
];

scenarios! {
    struct Setup {
        /// Whether to check recovery after faults stop.
        recovery: bool = false,
        /// Whether to check that a leader lasts after faults stop.
        stability: bool = false,
        /// Whether that leader must also last if one link stays cut.
        cut: bool = false,
        /// Whether the cluster grows to include every server that a parameter names.
        grows: bool = false,
        /// Whether one more client reads from any server.
        reads_anywhere: bool = false,
        /// Whether it is a goal that a later leader answers a retry.
        late_retry: bool = false,
        /// The steps that precede the scenario.
        prefix: Option<Prefix> = None,
        /// The goals. If there are none, they depend on how reads are served.
        goals: &'static [fn() -> Goal<Counter>] = &[],
    }

    /// n0 leads, then n1, which accepts a command; a client reads at n0.
    explore "read-index" { turns: [1, 2], commands: 1, at: [2], reads: [1] } => {
        prefix: Some(Prefix::Leader),
        goals: &[second_leader, command_committed, read_answered, read_confirmed],
    },
    /// n0 has committed a command with n1's help; n1 leads next, and a client reads there.
    explore "no-op" { turns: [1, 2], commands: 1, at: [1], reads: [2] }
        => { prefix: Some(Prefix::Command), goals: &[read_confirmed, read_delayed] },
    /// n0 leads with a lease. It expires, and n1 leads and accepts a command; a client reads twice
    /// at n0.
    explore "lease" { turns: [1, 2], commands: 1, at: [2], reads: [1, 1], by: 2, ticks: 3 } => {
        prefix: Some(Prefix::Lease),
        goals: &[second_leader, command_committed, read_at_once, read_confirmed, lease_expired],
    },
    /// Three servers with PreVote; two may become candidates in one term, and one vote decides.
    explore "pre-vote" { pre-vote: 1, turns: [1, 2], noop: 0 }
        => { recovery: true, goals: &[leader_elected, pre_vote_refused] },
    /// One of two servers starts an election. The other misses it, requests pre-votes in the
    /// previous term, and learns the later one. One message is lost.
    explore "pre-vote-terms" {
        nodes: 2, pre-vote: 1, turns: [1, 2], noop: 0, set-links: 0, drops: 1,
    } => { recovery: true, goals: &[leader_elected] },
    /// n0 leads and steps down if no majority responds; its client retries, possibly at n1, which
    /// may lead next.
    explore "check-quorum" { check-quorum: 1, turns: [1, 1, 2], noop: 0, commands: 1, retries: 1 }
        => { recovery: true, goals: &[second_leader, command_committed, leader_stepped_down] },
    /// n0 starts a leadership transfer to n1, which may fail, and accepts a command.
    explore "transfer" { turns: [1], commands: 1, at: [1], transfer: [2], noop: 0 }
        => { recovery: true, goals: &[transfer_completed, command_committed] },
    /// n0 leads, accepts two commands and compacts its log; snapshots arrive late and duplicated.
    explore "snapshot" { turns: [1], commands: 2, at: [1, 1], compact: 1, noop: 0, heartbeats: 1 }
        => { goals: &[command_committed, snapshot_installed, suffix_kept] },
    /// Three timeouts at any servers, with PreVote, and a command at any leader.
    wide "wide" { pre-vote: 1, elections: 3, noop: 0, commands: 1 }
        => { goals: &[second_leader, command_committed, pre_vote_refused] },
    /// Two servers with PreVote recover after three timeouts, a command and a crash, at either.
    explore "wide-recovery" {
        nodes: 2, pre-vote: 1, elections: 3, noop: 0, commands: 1, crashes: 1,
    } => { recovery: true, goals: &[leader_elected, command_committed] },
    /// With PreVote and CheckQuorum, one of three servers stays leader after faults stop.
    explore "wide-stable" { pre-vote: 1, check-quorum: 1, elections: 1, noop: 0 }
        => { stability: true, goals: &[leader_elected] },
    /// The same although one link stays cut. With `--pre-vote 0`, its two ends depose each other
    /// forever.
    deep "deep-cut" { pre-vote: 1, check-quorum: 1, elections: 1, noop: 0 }
        => { stability: true, cut: true, goals: &[leader_elected] },
    /// A single server is a majority: it commits, confirms reads and passes CheckQuorum alone.
    explore "wide-alone" { nodes: 1, check-quorum: 1, commands: 1, reads: [1] }
        => { grows: true, stability: true, goals: &[command_committed, read_answered] },
    /// Two reads overlap with a command, and a heartbeat repeats their round.
    explore "wide-reads" { nodes: 2, turns: [1], commands: 1, reads: [1, 1], heartbeats: 1 }
        => { goals: &[command_committed, read_answered] },
    /// A heartbeat renews a lease, and a transfer ends it, so that a read goes through the log.
    explore "wide-lease" {
        nodes: 2, turns: [1], reads: [1], by: 2, ticks: 1, transfer: [2], heartbeats: 1,
    } => { goals: &[read_answered, command_committed] },
    /// A client retries at a new leader, whose session may be in a snapshot that survived a crash.
    explore "wide-retry" {
        nodes: 2, noop: 0, commands: 1, retries: 1, compact: 1, crashes: 1,
    } => { late_retry: true, goals: &[command_committed] },
    /// Like `lease`, with a crash.
    deep "deep-lease" {
        turns: [1, 2], commands: 1, at: [2], reads: [1, 1], by: 2, ticks: 3, crashes: 1,
    } => {
        prefix: Some(Prefix::Lease),
        goals: &[second_leader, command_committed, read_at_once, read_confirmed, lease_expired],
    },
    /// Like `lease`, and n0 may transfer its leadership to n1.
    deep "deep-transfer" {
        turns: [1, 2], commands: 1, at: [2], reads: [1, 1], by: 2, ticks: 3, transfer: [2],
    } => {
        prefix: Some(Prefix::Lease),
        goals: &[second_leader, command_committed, read_at_once, read_confirmed, lease_expired],
    },
    /// n0 leads, then n1; each accepts a command and compacts its log.
    deep "deep-snapshot" {
        turns: [1, 2], commands: 2, at: [1, 2], compact: 1, noop: 0, heartbeats: 1,
    } => { goals: &[second_leader, snapshot_installed] },
    /// PreVote, ReadIndex and snapshots at once: n0 leads, then n1; a command, and a read at n0.
    deep "deep-all" { turns: [1, 2], commands: 1, reads: [1], pre-vote: 1, compact: 1 }
        => { goals: &[read_confirmed, pre_vote_refused, snapshot_installed] },
    /// Two elections at any servers. One client writes and one reads, at any leaders.
    deep "any-read" { elections: 2, commands: 1 } => {
        reads_anywhere: true,
        goals: &[second_leader, command_committed, read_answered, read_confirmed],
    },
    /// Three timeouts at any servers, which ask for pre-votes.
    deep "any-pre-vote" { pre-vote: 1, elections: 3, noop: 0 }
        => { goals: &[leader_elected, pre_vote_refused] },
    /// Three timeouts at any servers; a leader steps down if no majority responds.
    deep "any-check-quorum" { check-quorum: 1, elections: 3, noop: 0 }
        => { goals: &[second_leader, leader_stepped_down] },
    /// Like `snapshot`, with any server as the leader.
    deep "any-snapshot" { elections: 1, commands: 2, compact: 1, noop: 0, heartbeats: 1 }
        => { goals: &[command_committed, snapshot_installed, suffix_kept] },
    /// Three servers with PreVote, ReadIndex and snapshots under every kind of fault. Up to three
    /// clients write and read, and an operator transfers leadership.
    simulate "storm" { pre-vote: 1, compact: 2, transfer: [1] } => { recovery: true },
    /// Three servers with leases, whose clocks are skewed, drift and jump; up to three clients
    /// write and read.
    simulate "storm-lease" { by: 2, lease: 8, skew: 4 },
    /// Three servers with PreVote alone, under every kind of fault.
    simulate "storm-pre-vote" { pre-vote: 1, noop: 0, by: 0 }
        => { recovery: true, goals: &[command_committed, pre_vote_refused] },
    /// Three servers with PreVote and CheckQuorum, under every kind of fault.
    simulate "storm-check-quorum" { check-quorum: 1, pre-vote: 1, noop: 0, by: 0 }
        => { recovery: true, goals: &[command_committed, leader_stepped_down] },
}

/// A scripted start of a scenario. [`prefix`] has the steps.
#[derive(Clone, Copy, PartialEq)]
enum Prefix {
    Leader,
    Lease,
    Command,
}

const ONLY_EXPLORED: &[(&str, &str)] = &[(
    Bug::PreVoteMutualBlock.name(),
    "two servers stay stuck only if all others are unreachable forever, but a simulation heals \
     every fault. Before that, messages are lost, so a quiescent state proves nothing.",
)];

/// The last client of a simulation, which requests leadership transfers.
const OPERATOR: ClientId = ClientId(3);

type Counter = Raft<Total>;

/// Returns whether `no-mutual-block` applies. It takes an empty network as final, which is wrong if
/// one fault can hide a term from a server and another its request for pre-votes. The server would
/// ask again, and `leader-in-the-end` checks that.
fn silence_means_block(request: &ScenarioRequest<'_>) -> bool {
    let has_few_faults = request.get("nodes") == 2
        && matches!(request.list("turns").len(), 1 | 2)
        && request.get("drops") <= 1
        && request.get("crashes") <= 1
        && request.get("transfer") == 0
        && !is_simulation(request);
    // The counterexamples of the bug name this invariant, whatever their parameters.
    let is_sought = request.bug == Some(Bug::PreVoteMutualBlock.name());
    request.get("pre-vote") == 1 && request.get("set-links") == 0 && (has_few_faults || is_sought)
}

/// Returns whether a leader must be able to restart from a snapshot, lead again and get a retry.
fn expects_late_retry(request: &ScenarioRequest<'_>) -> bool {
    Setup::new(request).late_retry
        && ["commands", "retries", "crashes"].iter().all(|name| request.get(name) > 0)
        && ["nodes", "elections"].iter().all(|name| request.get(name) > 1)
        && request.get("compact") == 1
        && request.list("turns").is_empty()
        && !has_leases(request)
}

/// Returns the request with enough servers. `check` gives its parameters to every scenario, and a
/// single server must not make it refuse `--turns 12`.
fn with_named_servers<'a>(request: &ScenarioRequest<'a>) -> ScenarioRequest<'a> {
    let mut grown = request.clone();
    if Setup::new(request).grows {
        let named = ["turns", "at", "reads", "transfer"].map(|name| request.list(name)).concat();
        let nodes = named.into_iter().map(u64::from).fold(request.get("nodes"), u64::max);
        grown.settings.insert("nodes".to_string(), nodes);
    }
    grown
}

/// Builds the requested scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Counter>, String> {
    let request = &with_named_servers(request);
    let nodes = request.get("nodes") as usize;
    // The check of stability does not advance clocks, and replication makes it slow.
    let stability = Setup::new(request).stability
        && !has_leases(request)
        && (nodes == 1 || request.get("commands") == 0);
    // `check` gives its parameters to every scenario, and no cut leaves a majority of two servers.
    let is_cut = Setup::new(request).cut && nodes > 2;
    let scenario = cluster(request, options(request)?)?
        .clocks(clocks(request, nodes))
        .shrinks_to(nodes.min(3))
        .simulation(simulation(request))
        .with_clients(scripts(request)?)
        .with_invariants(invariants::all(Total(0)))
        .invariant_if(silence_means_block(request), invariants::mutual_block())
        .invariant_if(request.get("check-quorum") == 1, invariants::no_unheard_leader())
        .invariant_if(Setup::new(request).recovery, leader_after_recovery())
        .invariant_if(stability && !is_cut, stable_leader())
        .invariant_if(stability && is_cut, stable_leader_despite_cut())
        .with_prefix(Setup::new(request).prefix.map(|kind| prefix(kind, request)))
        .with_goals(expects_late_retry(request).then(retry_answered))
        .with_goals(goals(request));
    with_readers_and_operator(scenario, request)
}

fn with_readers_and_operator(
    mut scenario: Scenario<Counter>,
    request: &ScenarioRequest<'_>,
) -> Result<Scenario<Counter>, String> {
    let anywhere = Setup::new(request).reads_anywhere.then_some(To::Any);
    let named = nodes_named(request, "reads")?.into_iter().map(To::Node);
    for (index, to) in named.chain(anywhere).enumerate() {
        let reader = ClientId(request.get("commands") as u8 + index as u8);
        scenario = scenario.client([(to, read(reader, 0))]);
    }
    if !is_simulation(request) {
        for to in nodes_named(request, "transfer")? {
            scenario = scenario.client([(To::Any, Input::Transfer(to))]);
        }
    }
    Ok(scenario)
}

fn read_mode(request: &ScenarioRequest<'_>) -> Reads {
    match request.get("by") {
        0 => Reads::Log,
        1 => Reads::Index,
        _ => Reads::Lease { lease: request.get("lease"), skew: request.get("skew") },
    }
}

fn has_leases(request: &ScenarioRequest<'_>) -> bool {
    matches!(read_mode(request), Reads::Lease { .. })
}

/// Returns the extensions that the parameters enable.
fn options(request: &ScenarioRequest<'_>) -> Result<Options, String> {
    let reads = read_mode(request);
    if let Reads::Lease { lease, skew } = reads
        && lease <= skew
    {
        return Err(format!(
            "a lease of {lease} ticks expires at once if clocks may drift by {skew}: make `lease` \
             greater than `skew`"
        ));
    }
    Ok(Options {
        noop: request.get("noop") == 1,
        pre_vote: request.get("pre-vote") == 1,
        check_quorum: request.get("check-quorum") == 1,
        reads,
        compact: Some(request.get("compact") as u32).filter(|threshold| *threshold > 0),
        ..Options::default()
    })
}

/// With leases, every server has a clock. A search has a lease of few ticks, so those are longer, and
/// it outlasts a round trip.
fn clocks(request: &ScenarioRequest<'_>, nodes: usize) -> Clocks {
    if !has_leases(request) {
        return Clocks::none();
    }
    Clocks {
        of: (0..nodes).map(NodeId::at).collect(),
        until: request.get("ticks"),
        apart: match request.get("apart") {
            0 => request.get("skew"),
            apart => apart,
        },
        tick: if is_simulation(request) { 250.ms() } else { 1.s() },
    }
}

/// Returns the steps that precede a scenario, with their description.
fn prefix(prefix: Prefix, request: &ScenarioRequest<'_>) -> (&'static str, Vec<Step<Counter>>) {
    let [n0, n1] = [0, 1].map(NodeId);
    let election = election_steps(n0, n1, Term(1), Index(0), Term(0));
    let noop = replicate_steps(n0, n1, Index(0), Payload::Noop, Index(0));
    let setup = [election, noop].concat();
    match prefix {
        Prefix::Leader => ("n0 leads term 1, and its empty entry is committed", setup),
        Prefix::Lease => {
            let term = Term(1);
            let round = Round(0);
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
            (name, [setup, lease_steps].concat())
        }
        Prefix::Command => {
            let Input::Command(command) = first_request(0) else {
                unreachable!("the first request is a command")
            };
            let replication =
                replicate_steps(n0, n1, Index(1), Payload::Command(command), Index(1));
            let steps = [setup, vec![command_step(0, n0)], replication].concat();
            ("n0 leads term 1, and answered a command that n1 stored", steps)
        }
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
    match Setup::new(request).goals {
        [] if has_leases(request) => {
            vec![command_committed(), read_at_once(), read_confirmed(), lease_expired()]
        }
        [] => vec![
            command_committed(),
            read_confirmed(),
            read_delayed(),
            pre_vote_refused(),
            transfer_completed(),
            snapshot_installed(),
            suffix_kept(),
        ],
        goals => goals.iter().map(|goal| goal()).collect(),
    }
}

/// Simulation settings: clients that add and read, retrying until answered, and optionally an
/// operator, under every fault except disk loss.
fn simulation(request: &ScenarioRequest<'_>) -> SimulationConfig<Counter> {
    let has_operator = request.get("transfer") > 0;
    // Without a no-op, a read waits for the first command of its term, so no client may wait for one.
    let only_adds = request.get("noop") == 0 && request.get("by") > 0 && !is_simulation(request);
    let by_size = if only_adds { requests_by_size::<false>() } else { requests_by_size::<true>() };
    // `no-mutual-block` tolerates only the few faults of a search.
    let kinds = match silence_means_block(request) && !is_simulation(request) {
        true => FaultKinds { pauses: true, ..FaultKinds::NONE },
        false => FaultKinds { clocks: has_leases(request), ..FaultKinds::ALL },
    };
    SimulationConfig::default()
        .fault_kinds(kinds)
        .clients(OPERATOR.0 + u8::from(has_operator), by_size[request.get("nodes") as usize - 1])
        .answered(Event::answers)
        .counts("elections", |event| matches!(event, Event::Elected { .. }))
        .lasts(30.s(), 20.s())
        .recovery_latency(Latency::MOST)
        .progress(Goal::event("client-answered", "A client is answered.", |event| {
            matches!(event, Event::Replied { .. } | Event::Read { .. })
        }))
}

type ClientRequest = fn(&Counter, ClientId, u32) -> Option<(To, Input<Add>)>;

/// A request function cannot capture the cluster size, so there is one for each size.
fn requests_by_size<const READS: bool>() -> [ClientRequest; 9] {
    [
        client_request::<1, READS>,
        client_request::<2, READS>,
        client_request::<3, READS>,
        client_request::<4, READS>,
        client_request::<5, READS>,
        client_request::<6, READS>,
        client_request::<7, READS>,
        client_request::<8, READS>,
        client_request::<9, READS>,
    ]
}

/// Returns a client's k-th request. With `READS`, every other one is a read.
fn client_request<const NODES: u8, const READS: bool>(
    _: &Counter,
    client: ClientId,
    serial: u32,
) -> Option<(To, Input<Add>)> {
    let input = match (client, (serial + u32::from(client.0)) % 2) {
        // The target rotates over all servers.
        (OPERATOR, _) => Input::Transfer(NodeId(serial as u8 % NODES)),
        (_, 1) if READS => read(client, serial),
        _ => Input::Command(Request { client, serial: Serial(serial), command: Add { add: 1 } }),
    };
    Some((To::Any, input))
}
