//! The scenarios: clusters, workloads, faults and bounds under which the replicated lock is
//! checked.

use std::collections::BTreeSet;

use splitbrain::catalog::ScenarioRequest;
use splitbrain::engine::NoObserver;
use splitbrain::explore::{Limits, path_to};
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::properties::fencing;
use splitbrain::settings::{Clocks, TimerBound};
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{ClientId, Goal, Invariant, Links, NodeId, Nodes, Scenario, Step, To, Units};

use super::bugs::BUGS;
use super::state::{Event, State, Timer};
use super::{Bug, Client, ReplicatedLock, Server, invariants};
use crate::lock::scenarios::workload;
use crate::lock::{Input, store_invariants};
use crate::parts::named::nodes_named;
use crate::raft;

model! {
    /// The replicated lock in the catalog.
    pub struct ReplicatedLockModel for ReplicatedLock, with LISTS;
    [play "storm" { clients: 2, crashes: 1, restarts: 1 }]

    name: "replicated_lock",
    about: "A lock service with leases and fencing tokens, replicated by Raft so that it survives \
            a leader's crash.",
    source: "Gray & Cheriton, Leases (SOSP 1989); Burrows, The Chubby Lock Service (OSDI 2006); \
             Ongaro, Consensus: Bridging Theory and Practice (2014), §6.3",
    prose: include_str!("mod.rs"),
    picture: Some(("failover", "lock-passed-on-after-failover")),
}

parameters! {
    /// Servers of the lock service.
    servers = 3 in 1..=9,
    /// Clients of the lock.
    clients = 2 in 1..=4,
    /// The length of a lease, in ticks.
    lease = 3 in 1..=1_000,
    /// The maximum clock skew, in ticks. The clients' safety margin is twice that.
    skew = 1 in 1..=100,
    /// The number of ticks that clocks advance in exploration.
    ticks = 0 in 0..=100,
    /// Where exploration starts. 1: n0 leads; 2: alice has the lock; 3: n1 knows it; 4: n1 also
    /// leads; 5: n0 is down.
    from = 1 in 0..=5,
    /// The servers whose election timers fire, one digit each: 12 is n0, n1. These servers have
    /// clocks.
    turns = [1, 2] in [1]..=[9; 9],
    /// Heartbeat timeouts.
    heartbeats = 0 in 0..=10,
    /// Lock requests per client.
    acquires = 1 in 1..=10,
    /// Renewals by alice.
    renews = 0 in 0..=10,
    /// Writes per holder.
    writes = 0 in 0..=10,
    /// Reads per holder before its writes, and again after them.
    reads = 0 in 0..=10,
    /// 1: holders release the lock.
    releases = 0 in 0..=1,
    /// Client retries.
    retries = 0 in 0..=10,
    /// Crashes.
    crashes = 0 in 0..=5,
    /// Restarts.
    restarts = 0 in 0..=5,
}

const LISTS: &[ListParameter] = &[ListParameter::new(
    "turns",
    "The servers whose election timers fire, in order. They have clocks.",
)];

// No scenario has a budget for loss or duplication: links are set links, which cover both.
scenarios! {
    struct Setup {
        /// The only node that may crash, or `None` if any may.
        may_crash: Option<NodeId> = None,
        /// Whether a timely renewal is a goal.
        renews_in_time: bool = false,
        /// Whether any server may take each turn. Progress is then not checked, which saves time.
        any_leader: bool = false,
    }

    /// Two clients take turns with the lock, and write under it. Two servers are enough.
    explore "release" { servers: 2, turns: [1], writes: 1, releases: 1 },
    /// A lease expires under clock skew, and the servers commit its expiry.
    explore "expiry" { servers: 2, turns: [1], from: 2, writes: 1, ticks: 3 },
    /// Holders read and overwrite each other's values, and no update is lost.
    explore "reads" { servers: 2, turns: [1], from: 2, reads: 1, writes: 1, ticks: 3 },
    /// A holder renews its lease, while the leader may find that it has expired.
    explore "renewal" { servers: 2, turns: [1], from: 2, lease: 4, renews: 1, ticks: 4 }
        => { renews_in_time: true },
    /// n0 leads, then n1; a request sent to both is applied once.
    explore "retry" { servers: 2, retries: 1 },
    /// n0 grants the lock and crashes; n1 frees it and grants it to another client.
    explore "failover" { from: 5, crashes: 1, heartbeats: 1, retries: 2, releases: 1 }
        => { may_crash: Some(LEADER) },
    /// n1 crashes and restarts with its persistent state.
    explore "restart" { clients: 1, from: 2, crashes: 1, restarts: 1 }
        => { may_crash: Some(FOLLOWER) },
    /// Two elections at any of three servers, while two clients ask for the lock and one retries.
    /// Only the length of `turns` matters.
    wide "wide" { from: 0, retries: 1 } => { any_leader: true },
    /// Two servers hold an election, and a lease is granted, renewed and expires at any time. Only
    /// the length of `turns` matters.
    wide "wide-lease" { servers: 2, turns: [1], from: 0, lease: 5, renews: 1, ticks: 5 }
        => { any_leader: true, renews_in_time: true },
    /// A holder reads, writes and retries at the store, while its lease expires.
    explore "wide-store" {
        servers: 2, clients: 1, turns: [1], from: 2, reads: 1, writes: 1, retries: 1, ticks: 3,
    },
    /// n0 grants the lock and crashes; n1 restarts the lease's full duration, lets it expire, and
    /// grants the lock to another client.
    deep "takeover" { from: 5, crashes: 1, heartbeats: 1, retries: 1, writes: 1, ticks: 3 }
        => { may_crash: Some(LEADER) },
    /// n0 grants the lock, unaware that n1 leads; the lock has one holder, whichever server a
    /// client asks.
    deep "rivals" { from: 4, heartbeats: 1, retries: 2, releases: 1 },
    /// n0 leads, and n1 may lead at any time.
    deep "elections" { retries: 1 },
    /// Three servers and three clients under loss, duplication, pauses, crashes and clock skew.
    simulate "storm" {
        clients: 3, lease: 16, skew: 2, turns: [1, 2, 3], from: 0, reads: 1, writes: 1, renews: 1,
        releases: 1,
    },
}

/// The first leader.
const LEADER: NodeId = NodeId(0);
/// One of its followers.
const FOLLOWER: NodeId = NodeId(1);

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<ReplicatedLock>, String> {
    let lease = request.get("lease");
    let skew = request.get("skew");
    if lease <= 2 * skew {
        return Err(format!(
            "a lease of {lease} ticks expires at once if clocks may be {skew} apart: make `lease` \
             greater than twice `skew`"
        ));
    }
    let servers = request.get("servers") as u8;
    let clients = request.get("clients") as u8;
    let bug = request.bug.and_then(Bug::named);
    let protocol = ReplicatedLock { bug, ..ReplicatedLock::new(servers, lease, skew) };
    let nodes = usize::from(servers + clients) + 1;
    let turns = nodes_named(request, "turns", 0..servers, "set `servers` higher")?;
    let any_leader = Setup::new(request).any_leader;
    let elections = if any_leader {
        TimerBound::Times(turns.len() as u16)
    } else {
        TimerBound::Turns(turns.clone())
    };
    // A simulation fires the election timers of all servers.
    let candidates = if any_leader || is_simulation(request) {
        (0..servers).map(NodeId).collect()
    } else {
        turns
    };
    let mut scenario = Scenario::new("replicated_lock", protocol, nodes)
        .names(&names(usize::from(servers), usize::from(clients)))
        .links(Links::Set)
        .clocks(clocks(request, &candidates, nodes))
        .faults(request.faults())
        .timer("elections", |timer| *timer == Timer::Raft(raft::Timer::Election), elections)
        .timer(
            "heartbeats",
            |timer| *timer == Timer::Raft(raft::Timer::Heartbeat),
            request.times("heartbeats"),
        )
        .timer("retries", |timer| *timer == Timer::Retry, request.times("retries"))
        .simulation(simulation(request, clients));
    for client in servers..servers + clients {
        let to = To::Node(NodeId(client));
        // Only the first client renews, which saves states.
        let first = client == servers;
        scenario = scenario.client(workload(request, first).into_iter().map(|input| (to, input)));
    }
    scenario.may_crash = Setup::new(request).may_crash.map(|node| vec![node]);
    if let Some((name, _)) = WAYPOINTS[..usize::from(request.count("from"))].last() {
        let from = usize::from(request.count("from"));
        let allows_start = candidates.contains(&LEADER)
            && (from < 4 || candidates.contains(&NodeId(1)))
            && (from < 5 || request.get("crashes") > 0);
        // A search for an impossible start would visit every state.
        if !allows_start {
            return Err(format!(
                "`turns` or `crashes` rules out the starting state ({name}): set `from` lower"
            ));
        }
        scenario = match path_to_waypoint(&scenario, from) {
            Ok(steps) => scenario.after(name, steps),
            // The handlers may be at fault. The search reports what it misses, and other checks run.
            Err(_) => with_waypoints(scenario, from),
        };
    }
    scenario = scenario.with_invariants(invariants_of(request));
    // Progress needs a running majority, and a clock at every server, because any of them may lead
    // after faults stop.
    let have_clocks = (0..servers).all(|server| scenario.clocks.of.contains(&NodeId(server)));
    Ok(scenario
        .invariant_if(
            have_clocks && !any_leader && request.crashed_nodes_restart(),
            invariants::eventually_answered(),
        )
        .with_goals(goals(request)))
}

/// A description of a global state, and a predicate that recognizes it.
type Waypoint = (&'static str, fn(&ReplicatedLock, &Nodes<ReplicatedLock>) -> bool);

/// The states where exploration may begin, each reached from the previous one.
const WAYPOINTS: [Waypoint; 5] = [
    ("n0 leads", |_, nodes| server(nodes, 0).leads()),
    ("n0 leads, and alice has the lock", |protocol, nodes| {
        client(nodes, protocol.servers()).holding.is_some()
    }),
    ("n0 leads, alice has the lock, and n1 knows", |_, nodes| {
        server(nodes, 1).lock().lease.is_some()
    }),
    ("n0 leads, alice has the lock, and n1 leads, too", |_, nodes| {
        server(nodes, 0).leads() && server(nodes, 1).leads()
    }),
    ("alice has the lock, n0 is down, and n1 leads", |_, nodes| !nodes[0].up),
];

/// Returns a shortest path to a waypoint through the earlier ones, without ticks, retries or
/// faults. The search is quick, and adapts when Raft changes.
fn path_to_waypoint(
    scenario: &Scenario<ReplicatedLock>,
    waypoints: usize,
) -> Result<Vec<Step<ReplicatedLock>>, String> {
    let mut search = scenario.clone();
    search.protocol.bug = None;
    search.clocks.until = 0;
    search.invariants.clear();
    search.goals.clear();
    search.timers.iter_mut().filter(|rule| rule.name == "retries").for_each(|rule| {
        rule.firing = TimerBound::Times(0);
    });
    Ok(path_to(&with_waypoints(search, waypoints), &Limits::default(), &mut NoObserver)?)
}

fn with_waypoints(scenario: Scenario<ReplicatedLock>, count: usize) -> Scenario<ReplicatedLock> {
    WAYPOINTS[..count]
        .iter()
        .fold(scenario, |scenario, (name, reached)| scenario.waypoint(name, *reached))
}

fn server(nodes: &Nodes<ReplicatedLock>, index: usize) -> &Server {
    match &nodes[index].state {
        State::Server(server) => server,
        state => unreachable!("the first nodes are servers, not {state:?}"),
    }
}

fn client(nodes: &Nodes<ReplicatedLock>, index: usize) -> &Client {
    match &nodes[index].state {
        State::Client(client) => client,
        state => unreachable!("the nodes after the servers are clients, not {state:?}"),
    }
}

/// Returns the nodes' names. The servers keep their ids.
fn names(servers: usize, clients: usize) -> Vec<&'static str> {
    let servers = ["n0", "n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"].into_iter().take(servers);
    let clients = crate::lock::CLIENTS.into_iter().take(clients);
    servers.chain(clients).chain(["store"]).collect()
}

/// The clients have clocks, and so do the servers that may lead.
fn clocks(request: &ScenarioRequest<'_>, candidates: &[NodeId], nodes: usize) -> Clocks {
    let leaders: BTreeSet<NodeId> = candidates.iter().copied().collect();
    let clients = (request.get("servers") as usize..nodes - 1).map(NodeId::at);
    Clocks {
        of: leaders.into_iter().chain(clients).collect(),
        until: request.get("ticks"),
        apart: request.get("skew"),
        // The few ticks of a search's lease must outlast a round of replication.
        tick: if is_simulation(request) { 250.ms() } else { 2.s() },
    }
}

/// The store's responses are checked only where clients read, as in [`lock`](crate::lock).
fn invariants_of(request: &ScenarioRequest<'_>) -> Vec<Invariant<ReplicatedLock>> {
    // It needs a second grant.
    let mut all = Vec::from_iter(can_pass_on(request).then(invariants::one_holder_per_token));
    all.extend([
        fencing::tokens_never_decrease(),
        fencing::mutual_exclusion(),
        invariants::linearizability(),
    ]);
    if request.get("reads") > 0 {
        all.extend([fencing::store_linearizable(), fencing::updates_add_up()]);
    }
    all.extend(invariants::raft_invariants());
    all
}

fn can_expire(request: &ScenarioRequest<'_>) -> bool {
    is_simulation(request) || request.get("ticks") >= request.get("lease")
}

/// Returns whether the lock can pass from one client to another.
fn can_pass_on(request: &ScenarioRequest<'_>) -> bool {
    request.get("clients") > 1 && (can_expire(request) || request.get("releases") > 0)
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<ReplicatedLock>> {
    let nonzero = |parameter| request.get(parameter) > 0;
    let (expires, passed_on) = (can_expire(request), can_pass_on(request));
    let failover = request.list("turns").len() > 1;
    applicable([
        (request.get("from") < 2, store_invariants::acquired()),
        (expires, invariants::lease_expired()),
        (passed_on, invariants::passed_on()),
        (passed_on && failover, invariants::passed_on_after_failover()),
        (passed_on && nonzero("writes"), store_invariants::write_fenced()),
        (nonzero("renews"), store_invariants::renewed()),
        (nonzero("renews") && Setup::new(request).renews_in_time, invariants::renewed_in_time()),
        (failover && nonzero("retries") && request.get("from") == 1, invariants::answered_again()),
        (
            nonzero("restarts") && Setup::new(request).may_crash == Some(FOLLOWER),
            invariants::grant_survives_restart(),
        ),
        (nonzero("reads") && nonzero("writes") && passed_on, store_invariants::handed_over()),
    ])
}

/// The simulation settings. In `storm`, a lease lasts four seconds.
fn simulation(request: &ScenarioRequest<'_>, clients: u8) -> SimulationConfig<ReplicatedLock> {
    // The short lease of a search may leave nothing to a client whose clock is ahead.
    let clocks = is_simulation(request) || request.get("lease") > 3 * request.get("skew");
    // With it, a client also needs many attempts to get an answer in time.
    let recovery = if is_simulation(request) { 60.s() } else { 600.s() };
    SimulationConfig::default()
        .lasts(60.s(), recovery)
        .fault_kinds(FaultKinds { clocks, ..FaultKinds::ALL })
        .clients(clients, client_request)
        .counts("elections", |event| matches!(event, Event::Raft(raft::Event::Elected { .. })))
        .recovery_latency(Latency::MOST)
        .progress(store_invariants::acquired())
}

/// Returns a simulated client's k-th request, from a repeating cycle.
fn client_request(protocol: &ReplicatedLock, client: ClientId, k: u32) -> Option<(To, Input)> {
    let round = [
        Input::Acquire,
        Input::Read,
        Input::Write,
        Input::Renew,
        Input::Renew,
        Input::Renew,
        Input::Write,
        Input::Release,
    ];
    let input = round[k as usize % round.len()];
    Some((To::Node(NodeId(protocol.servers + client.0)), input))
}
