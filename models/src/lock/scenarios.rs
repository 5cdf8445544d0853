//! The scenarios: clusters, workloads, faults and bounds under which the lock is checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::properties::fencing;
use splitbrain::settings::Clocks;
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{ClientId, Goal, Invariant, NodeId, Scenario, To, Units};

use super::bugs::BUGS;
use super::state::Event;
use super::{Bug, Input, Lock, SERVICE, Timer, invariants, store_invariants};

model! {
    /// The lock service in the catalog.
    pub struct LockModel for Lock;
    [play "small" { crashes: 1, restarts: 1 }]

    name: "lock",
    about: "A lock service that hands out leases, and a store that checks their fencing tokens.",
    source: "Gray & Cheriton, Leases (SOSP 1989); Burrows, The Chubby Lock Service (OSDI 2006), \
             §2.4; Kleppmann, How to do distributed locking (2016-02-08)",
    prose: include_str!("mod.rs"),
    picture: Some(("small", "write-fenced")),
    highlights: Highlights {
        epochs: &["token", "issued"],
        roles: &["stance"],
        leading: &[],
    },
}

parameters! {
    /// Clients of the lock.
    clients = 2 in 1..=4,
    /// The length of a lease, in ticks.
    lease = 2 in 1..=1_000,
    /// The maximum clock skew, and the clients' safety margin, in ticks.
    skew = 1 in 1..=1_000,
    /// The ticks by which clocks may differ beyond `skew`, which breaks the lease's assumption.
    excess-skew = 0 in 0..=1_000_000,
    /// The number of ticks that clocks advance in exploration.
    ticks = 2 in 0..=100,
    /// Lock requests per client.
    acquires = 1 in 1..=10,
    /// Renewals per holder.
    renews = 0 in 0..=10,
    /// Writes per holder.
    writes = 1 in 0..=10,
    /// Reads per holder before its writes, and again after them.
    reads = 0 in 0..=10,
    /// 1: holders release the lock.
    releases = 0 in 0..=1,
    /// Client retries.
    retries = 0 in 0..=10,
    /// Crashes.
    crashes = 0 in 0..=10,
    /// Restarts.
    restarts = 0 in 0..=10,
    /// Duplicated messages.
    duplicates = 0 in 0..=10,
}

// No scenario has a loss budget: on unordered links a message may stay in flight forever, which is
// equivalent to loss.
scenarios! {
    struct Setup {
        /// The nodes that may crash.
        may_crash: MayCrash = MayCrash::Any,
        /// Whether to check quiescent states.
        quiescence: bool = false,
    }

    /// Two clients with skewed clocks write under leases that expire.
    explore "small",
    /// A holder crashes, and the lock passes on when its lease has expired.
    explore "crash" { crashes: 1, restarts: 1, acquires: 2, ticks: 3 }
        => { may_crash: MayCrash::Clients },
    /// The service crashes and restarts with its token and lease.
    explore "restart" { crashes: 1, restarts: 1, releases: 1, retries: 1 }
        => { may_crash: MayCrash::Service },
    /// Two clients take turns, and may release an expired lease.
    explore "release" { acquires: 2, writes: 0, releases: 1 },
    /// Holders renew their leases, some of them too late.
    explore "renewal" { renews: 1, writes: 0, ticks: 3 },
    /// A message arrives twice.
    explore "copies" { duplicates: 1, releases: 1 },
    /// Holders read and overwrite each other's values, and no update is lost.
    explore "reads" { reads: 1 },
    /// Three clients compete for the lock, with clocks that may be two ticks apart.
    explore "three" { clients: 3, lease: 3, skew: 2, ticks: 3 },
    /// Holders renew, write twice and release, while leases expire and a message arrives twice.
    explore "wide" { renews: 1, writes: 2, releases: 1, duplicates: 1 },
    /// Holders release the lock and ask again, while a message arrives twice and any node restarts.
    explore "wide-rounds" {
        acquires: 2, writes: 0, releases: 1, duplicates: 1, ticks: 0, crashes: 1, restarts: 1,
    },
    /// Holders read and write under leases that expire, while any node restarts, even the store.
    explore "wide-crash" { reads: 1, crashes: 1, restarts: 1 },
    /// Holders renew, read and write under leases that expire, and a request is retried.
    explore "wide-retry" { renews: 1, reads: 1, retries: 1 } => { quiescence: true },
    /// Holders write, release and ask again, under leases that may expire.
    deep "rounds" { acquires: 2, releases: 1, ticks: 3 },
    /// Holders renew, write and release while a message arrives twice.
    deep "deep" { renews: 1, releases: 1, duplicates: 1, ticks: 3 },
    /// Three clients under loss, duplication, pauses, crashes and clock skew.
    simulate "storm" { clients: 3, lease: 8, skew: 2, reads: 1, renews: 1, releases: 1 },
}

/// The nodes that may crash.
#[derive(Clone, Copy, PartialEq)]
enum MayCrash {
    Any,
    Service,
    Clients,
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Lock>, String> {
    let lease = request.get("lease");
    let skew = request.get("skew");
    if lease <= skew {
        return Err(format!(
            "a lease of {lease} ticks expires at once if clocks may be {skew} apart: make `lease` \
             greater than `skew`"
        ));
    }
    let bug = request.bug.and_then(Bug::named);
    let clients = request.get("clients") as u8;
    let nodes = usize::from(clients) + 2;
    let mut scenario = Scenario::new("lock", Lock { lease, skew, bug }, nodes)
        .names(&names(usize::from(clients)))
        .clocks(clocks(request, nodes))
        .faults(request.faults())
        .timer("retries", |timer| *timer == Timer::Retry, request.times("retries"))
        .simulation(simulation(request, clients).progress(progress(request)));
    for client in 1..=clients {
        let to = To::Node(NodeId(client));
        scenario = scenario.client(workload(request, true).into_iter().map(|input| (to, input)));
    }
    scenario = match Setup::new(request).may_crash {
        MayCrash::Service => scenario.may_crash([SERVICE]),
        MayCrash::Clients => scenario.may_crash((1..=clients).map(NodeId)),
        MayCrash::Any => scenario,
    };
    Ok(scenario
        .with_invariants(invariants_of(request))
        .assuming(
            request.get("excess-skew") == 0,
            &["mutual-exclusion", "served-in-the-end"],
            "clocks differ by no more than the clients' margin",
        )
        .with_goals(goals(request)))
}

/// Returns the nodes' names: the service, the clients, the store.
fn names(clients: usize) -> Vec<&'static str> {
    let mut names = vec!["service"];
    names.extend(super::CLIENTS.iter().take(clients));
    names.push("store");
    names
}

/// Every node except the store has a clock.
fn clocks(request: &ScenarioRequest<'_>, nodes: usize) -> Clocks {
    Clocks {
        of: (0..nodes - 1).map(NodeId::at).collect(),
        until: request.get("ticks"),
        apart: request.get("skew") + request.get("excess-skew"),
        tick: 250.ms(),
    }
}

/// Returns one client's inputs, in order. It skips the renewals unless it `renews`.
pub(crate) fn workload(request: &ScenarioRequest<'_>, renews: bool) -> Vec<Input> {
    let times = |parameter: &str, input| vec![input; usize::from(request.count(parameter))];
    let round = [
        vec![Input::Acquire],
        if renews { times("renews", Input::Renew) } else { Vec::new() },
        times("reads", Input::Read),
        times("writes", Input::Write),
        times("reads", Input::Read),
        times("releases", Input::Release),
    ]
    .concat();
    round.repeat(usize::from(request.count("acquires")))
}

/// The store's responses are checked only where clients read. Responses to writes add nothing to
/// the order of writes, and a client that reads nothing cannot lose an update.
fn invariants_of(request: &ScenarioRequest<'_>) -> Vec<Invariant<Lock>> {
    // It needs a second grant.
    let mut all = Vec::from_iter(can_pass_on(request).then(fencing::one_holder_per_token));
    all.extend([fencing::tokens_never_decrease(), fencing::mutual_exclusion()]);
    // A service that stays down serves nobody.
    if request.crashed_nodes_restart() || Setup::new(request).may_crash == MayCrash::Clients {
        all.push(invariants::eventually_served());
    }
    if request.get("reads") > 0 {
        all.extend([fencing::store_linearizable(), fencing::updates_add_up()]);
    }
    all.extend(Setup::new(request).quiescence.then(invariants::leases_agree));
    all
}

/// Returns whether a lease can expire. In simulation, clocks advance for the whole run.
fn can_expire(request: &ScenarioRequest<'_>) -> bool {
    is_simulation(request) || request.get("ticks") >= request.get("lease")
}

/// Returns whether the lock can pass from one client to another.
fn can_pass_on(request: &ScenarioRequest<'_>) -> bool {
    request.get("clients") > 1 && (can_expire(request) || request.get("releases") > 0)
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Lock>> {
    let nonzero = |parameter| request.get(parameter) > 0;
    let contested = request.get("clients") > 1;
    let (expires, passed_on) = (can_expire(request), can_pass_on(request));
    let duplicated = nonzero("duplicates") && request.get("writes") > 1;
    let crashes = |nodes| Setup::new(request).may_crash == nodes && nonzero("crashes");
    applicable([
        (true, store_invariants::acquired()),
        (contested && expires, invariants::lease_expired()),
        (passed_on, invariants::waiter_served()),
        (nonzero("writes") && passed_on || duplicated, store_invariants::write_fenced()),
        (duplicated, store_invariants::write_acknowledged()),
        (nonzero("renews") && (expires || nonzero("ticks")), store_invariants::renewed()),
        (nonzero("reads") && nonzero("writes") && passed_on, store_invariants::handed_over()),
        (crashes(MayCrash::Clients) && contested && expires, invariants::passed_on_after_crash()),
        (crashes(MayCrash::Service) && nonzero("restarts"), invariants::lease_survives_restart()),
    ])
}

/// The simulation settings. A tick is a quarter of a second, so a lease lasts two seconds.
fn simulation(request: &ScenarioRequest<'_>, clients: u8) -> SimulationConfig<Lock> {
    // The short lease of a search may leave nothing to a client whose clock is ahead.
    let clocks = is_simulation(request)
        || request.get("lease") > 2 * request.get("skew")
        || request.get("excess-skew") > 0;
    SimulationConfig::default()
        .lasts(60.s(), 60.s())
        .recovery_latency(Latency::MOST)
        .fault_kinds(FaultKinds { clocks, ..FaultKinds::ALL })
        .clients(clients, client_request)
        .counts("tokens issued", |event| matches!(event, Event::Issued { .. }))
        .counts("leases run out", |event| matches!(event, Event::Expired(_)))
}

/// Returns the progress goal. A client loses `skew` to its margin, and as much if its clock is ahead.
fn progress(request: &ScenarioRequest<'_>) -> Goal<Lock> {
    let mut goal = store_invariants::acquired();
    if request.get("excess-skew") > 0 {
        goal.sentence = "A client takes up the lock. These parameters break the assumption that \
                         clocks differ by no more than the clients' margin.";
    } else if is_simulation(request) && request.get("lease") <= 2 * request.get("skew") {
        goal.sentence = "A client takes up the lock. These parameters break the assumption that a \
                         lease is longer than twice the skew.";
    }
    goal
}

/// Returns a simulated client's k-th request, from a repeating cycle.
fn client_request(_: &Lock, client: ClientId, k: u32) -> Option<(To, Input)> {
    let round =
        [Input::Acquire, Input::Read, Input::Write, Input::Renew, Input::Write, Input::Release];
    let input = round[k as usize % round.len()];
    Some((To::Node(NodeId(client.0 + 1)), input))
}
