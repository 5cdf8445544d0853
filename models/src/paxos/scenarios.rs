//! The scenarios: acceptors, proposers, quorums, retries and crashes under which Paxos is checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{Act, ClientId, Goal, Links, NodeId, Scenario, Step, To, Units};

use super::bugs::BUGS;
use super::{Bug, Event, Message, Paxos, Propose, Timer, Value, invariants};
use crate::parts::ballot::Ballot;
use crate::parts::named::nodes_named;
use crate::parts::quorum::{Phases, QuorumSystem};

model! {
    /// Single-decree Paxos in the catalog.
    pub struct PaxosModel for Paxos, with LISTS;
    [play "preempt" { turns: [], retries: 1 }]

    name: "paxos",
    about: "Single-decree Paxos: competing proposers and a set of acceptors choose one value.",
    source: "Lamport, Paxos Made Simple (2001); The Part-Time Parliament (1998)",
    prose: include_str!("mod.rs"),
    picture: Some(("race", "value-adopted")),
    highlights: Highlights { epochs: &["promised", "ballot"], ..Highlights::USUAL },
}

parameters! {
    /// Acceptors.
    acceptors = 3 in 1..=7,
    /// Proposers, each with its own values.
    proposers = 2 in 1..=4,
    /// Requests per proposer, each with a new value.
    asks = 1 in 1..=9,
    /// The size of a phase 1 quorum; 0 is a majority.
    prepare = 0 in 0..=7,
    /// The size of a phase 2 quorum; 0 is a majority.
    accept = 0 in 0..=7,
    /// 1: acceptors send a nack when they refuse; 0: they stay silent.
    nacks = 0 in 0..=1,
    /// Retries with a new ballot, by any proposer; `turns` overrides it.
    retries = 0 in 0..=9,
    /// The proposers that retry, in order, one digit each: 12 is the first proposer, then the
    /// second. 0 is any.
    turns = [] in []..=[9; 6],
    /// Crashes of one node, the first acceptor unless the scenario says otherwise, and as many
    /// restarts.
    crashes = 0 in 0..=5,
    /// 1: sent messages stay in the network, which models any loss and any duplication; 0: each
    /// message arrives at most once.
    set-links = 1 in 0..=1,
}

const LISTS: &[ListParameter] =
    &[ListParameter::new("turns", "The proposers that retry, in order. If none, any may.")
        .starting_at("p", 1)];

scenarios! {
    struct Setup {
        /// Whether to check recovery after faults stop.
        recovery: bool = false,
        /// Whether to check quiescent states, if no message is lost.
        quiescence: bool = false,
        /// The nodes that may crash.
        may_crash: MayCrash = MayCrash::Acceptor,
        /// Whether the scenario starts with two competing proposals.
        rivals: bool = false,
        /// Whether a duel of two proposers is a goal.
        duel: bool = false,
    }

    /// Two proposers run one ballot each; at most one of their values is chosen.
    explore "race" => { recovery: true },
    /// Two values are proposed, and the first proposer retries with a third, higher ballot.
    explore "rivals" { turns: [1] } => { rivals: true },
    /// A proposer is rejected, and retries above the ballot that preempted it.
    explore "nacks" { acceptors: 2, nacks: 1, turns: [1], set-links: 0 } => { recovery: true },
    /// An acceptor crashes and restarts with its promise and its vote.
    explore "restart" { crashes: 1 } => { recovery: true },
    /// All three must promise, so one is enough to accept.
    explore "flexible" { prepare: 3, accept: 1 },
    /// A proposer crashes, restarts, and receives a different value.
    explore "reborn" { proposers: 1, asks: 2, crashes: 1 } => { may_crash: MayCrash::Proposer },
    /// Two of four acceptors must promise and three accept. They send nacks, and any node crashes
    /// and restarts.
    wide "wide" { acceptors: 4, prepare: 2, accept: 3, nacks: 1, crashes: 1 }
        => { may_crash: MayCrash::Any },
    /// Two proposers compete on reliable links, and the higher ballot succeeds.
    explore "wide-reliable" { acceptors: 2, nacks: 1, set-links: 0 } => { quiescence: true },
    /// Two proposers preempt each other in turn. In a simulation, any node may crash.
    wide "preempt" { nacks: 1, turns: [1], set-links: 0 }
        => { may_crash: MayCrash::Any, duel: true },
    /// Three ballots: the first proposer retries, with or without overtaking the second.
    deep "retry" { turns: [1] },
    /// Three of four must promise, so two are enough to accept.
    deep "two-of-four" { acceptors: 4, prepare: 3, accept: 2 },
    /// Four ballots and a crash: the proposers retry in any order.
    deep "duel" { retries: 2, crashes: 1 },
    /// Three ballots, and acceptors that send nacks.
    deep "refused" { nacks: 1, retries: 1 },
    /// Three proposers and four ballots.
    deep "three" { proposers: 3, turns: [1] },
    /// Five acceptors and two proposers, with one ballot each.
    deep "five" { acceptors: 5 },
    /// Five acceptors and two proposers. Any of them crashes and restarts.
    deep "five-crash" { acceptors: 5, crashes: 1 } => { may_crash: MayCrash::Any },
    /// Three proposers with repeated requests, under every kind of fault.
    simulate "storm" { proposers: 3, nacks: 1 } => { recovery: true, may_crash: MayCrash::Any },
}

/// The nodes that may crash: all, or the first of one role.
#[derive(Clone, Copy, PartialEq)]
enum MayCrash {
    Any,
    Acceptor,
    Proposer,
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Paxos>, String> {
    let acceptors = request.get("acceptors") as u8;
    let proposers = request.get("proposers") as u8;
    let phases = phases(request)?;
    let bug = request.bug.and_then(Bug::named);
    let invariants = invariants::all(&phases);
    let protocol = Paxos { phases, nacks: request.get("nacks") == 1, bug };
    let links = if request.get("set-links") == 1 { Links::Set } else { Links::Unordered };
    let nodes = usize::from(acceptors + proposers);
    let mut scenario = Scenario::new(request.scenario, protocol, nodes)
        .names(&names(acceptors, proposers))
        .links(links)
        .timer("retries", |timer| *timer == Timer::Retry, retries(request)?)
        .faults(request.faults())
        .simulation(simulation(proposers));
    // Acceptors are symmetric, and so are proposers, so it does not matter which one crashes.
    scenario = match Setup::new(request).may_crash {
        MayCrash::Any => scenario,
        MayCrash::Proposer => scenario.may_crash([NodeId(acceptors)]),
        MayCrash::Acceptor => scenario.may_crash([NodeId(0)]),
    };
    for client in 0..proposers {
        let to = To::Node(NodeId(acceptors + client));
        let values = (0..request.get("asks") as u8).map(|k| Value(1 + client + k * proposers));
        scenario = scenario.client(values.map(|value| (to, Propose(value))));
    }
    if Setup::new(request).rivals {
        scenario = scenario.after(
            "p1 proposes v1 with the promises of a1 and a2, p2 v2 with those of a2 and a3",
            rivals(acceptors, proposers)?,
        );
    }
    if can_duel(request) && request.get("turns") > 0 {
        scenario = scenario.after("both complete phase 1, and p1 is refused", preemption()?);
    }
    let is_reliable = request.get("set-links") == 0 && request.get("crashes") == 0;
    let quiescence = Setup::new(request).quiescence && is_reliable;
    if quiescence {
        scenario.simulation_config_mut().kinds =
            Some(FaultKinds { pauses: true, ..FaultKinds::NONE });
    }
    Ok(scenario
        .with_invariants(invariants)
        .invariant_if(Setup::new(request).recovery, invariants::eventually_learned())
        .invariant_if(quiescence, invariants::highest_ballot_wins())
        .with_goals(goals(request)))
}

/// Returns whether a duel is a goal, and the parameters leave a minority and a retry for it.
fn can_duel(request: &ScenarioRequest<'_>) -> bool {
    let can_retry = match request.list("turns").first() {
        Some(proposer) => *proposer == 1,
        None => request.get("retries") > 0,
    };
    Setup::new(request).duel
        && request.get("proposers") > 1
        && request.get("acceptors") == 3
        && request.get("prepare") + request.get("accept") == 0
        && request.get("nacks") == 1
        && can_retry
}

/// Returns the steps after which p2 has preempted p1. A search would let p1 time out before that.
fn preemption() -> Result<Vec<Step<Paxos>>, String> {
    let [a2, p1, p2] = [1, 3, 4].map(NodeId);
    let ballot = Ballot::first_of(p1);
    let accept = Message::Accept { ballot, value: Value(1) };
    let nack = Message::Nack { ballot, promised: Ballot::first_of(p2) };
    let mut steps = rivals(3, 2)?;
    steps.push(Step::new(a2, Act::Deliver { from: p1, message: accept }));
    steps.push(Step::new(p1, Act::Deliver { from: a2, message: nack }));
    Ok(steps)
}

/// Returns the requested quorums.
fn phases(request: &ScenarioRequest<'_>) -> Result<Phases, String> {
    let of = request.get("acceptors") as u8;
    let quorums = |parameter| match request.get(parameter) {
        0 => QuorumSystem::majority(of),
        least => QuorumSystem::Count { of, least: least as u8 },
    };
    Phases::checked(quorums("prepare"), quorums("accept")).map_err(|error| {
        format!(
            "{error}. Set `prepare` and `accept` so that each is at most `acceptors`, and together \
             they are more"
        )
    })
}

/// Returns how retry timers fire: in the order of `turns` if set, otherwise a bounded number of
/// times at any proposer.
fn retries(request: &ScenarioRequest<'_>) -> Result<TimerBound, String> {
    let acceptors = request.get("acceptors") as u8;
    let proposers = request.get("proposers") as u8;
    let range = acceptors..acceptors + proposers;
    let turns = nodes_named(request, "turns", range, "set `proposers` higher")?;
    Ok(request.times_or_turns("retries", turns))
}

/// Returns the steps after which the first two proposers have each proposed their own value.
fn rivals(acceptors: u8, proposers: u8) -> Result<Vec<Step<Paxos>>, String> {
    if acceptors != 3 || proposers < 2 {
        return Err(format!(
            "`rivals` needs two proposers and three acceptors, not {proposers} and {acceptors}: \
             use `race`"
        ));
    }
    let (p1, p2) = (NodeId(acceptors), NodeId(acceptors + 1));
    let propose_steps = |client: u8, proposer: NodeId, quorum: [NodeId; 2]| {
        let input = Propose(Value(client + 1));
        let client = ClientId(client);
        let ballot = Ballot::first_of(proposer);
        let prepare = Message::Prepare { ballot };
        let promise = Message::Promise { ballot, accepted: None };
        let prepares =
            quorum.map(|to| Step::new(to, Act::Deliver { from: proposer, message: prepare }));
        let promises =
            quorum.map(|from| Step::new(proposer, Act::Deliver { from, message: promise }));
        [vec![Step::new(proposer, Act::Input { client, input })], prepares.into(), promises.into()]
            .concat()
    };
    let [a1, a2, a3] = [0, 1, 2].map(NodeId);
    Ok([propose_steps(0, p1, [a1, a2]), propose_steps(1, p2, [a2, a3])].concat())
}

/// Returns the nodes' names: acceptors, then proposers.
fn names(acceptors: u8, proposers: u8) -> Vec<&'static str> {
    let acceptors = ["a1", "a2", "a3", "a4", "a5", "a6", "a7"].into_iter().take(acceptors.into());
    acceptors.chain(["p1", "p2", "p3", "p4"].into_iter().take(proposers.into())).collect()
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Paxos>> {
    let nonzero = |parameter| request.get(parameter) > 0;
    let is_simulation = is_simulation(request);
    let retried = nonzero("retries") || nonzero("turns") || is_simulation;
    let contested = request.get("proposers") > 1 || request.get("asks") > 1;
    let crashes = nonzero("crashes");
    let at_proposer = Setup::new(request).may_crash == MayCrash::Proposer;
    applicable([
        (true, invariants::learned()),
        (contested, invariants::adopted()),
        (contested && nonzero("nacks") && retried, invariants::retried_after_nack()),
        (can_duel(request), invariants::duel()),
        (crashes && !at_proposer || is_simulation, invariants::vote_survives_restart()),
        (crashes && at_proposer || is_simulation, invariants::ballot_survives_restart()),
    ])
}

/// Simulation settings: each client keeps submitting new values at its own proposer, and every
/// ballot after the choice must find the chosen value. Bugs show around the choice, so runs are
/// short and many.
fn simulation(proposers: u8) -> SimulationConfig<Paxos> {
    SimulationConfig::default()
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(proposers, client_request)
        .lasts(3.s(), 20.s())
        .recovery_latency(Latency::MOST)
        .progress(Goal::event("learned-again", "A proposer learns what was chosen.", |event| {
            matches!(event, Event::Learned(_))
        }))
}

/// Returns a client's k-th request. Different clients use different values.
fn client_request(paxos: &Paxos, client: ClientId, k: u32) -> Option<(To, Propose)> {
    let value = Value(client.0 * 50 + 1 + (k % 50) as u8);
    Some((To::Node(NodeId(paxos.phases.accept.size() + client.0)), Propose(value)))
}
