//! Compares each ready-made property with a direct transcription of its source, on random runs. A
//! transcription has no monitor: it quantifies over all states and events of the run.

use std::collections::BTreeSet;

use splitbrain::engine::{Replay, replay};
use splitbrain::explore::Limits;
use splitbrain::properties::chain::{self, ChainReplication};
use splitbrain::properties::convergence::{self, Convergence};
use splitbrain::properties::fencing::{self, Fence, Fencing, FencingEvent, Token};
use splitbrain::properties::replicated_log::{self, ReplicatedLog};
use splitbrain::simulate::{self, Plan};
use splitbrain::{
    Act, ClientId, Invariant, Node, NodeId, Nodes, Nothing, Outbox, Protocol, Scenario, Step, To,
    Units, data,
};
use test_support::engine::run_search;
use test_support::random::Rng;

const NODES: usize = 3;
const RUNS: u64 = 400;
const STEPS: usize = 14;

/// Each input dictates the next state of its node, and an event. A restart loses everything.
#[data]
struct Dictated;

#[data(Default)]
struct Server {
    leads: Option<u64>,
    log: Vec<(u64, u8)>,
    commit: usize,
    /// Whether it would answer a read.
    answers: bool,

    held: Option<Token>,

    value: u8,
    updates: BTreeSet<u8>,

    history: Vec<u8>,
    clean: usize,
    /// The server that n0 has removed from the chain.
    removed: Option<usize>,
}

#[data(Copy)]
enum Event {
    Fencing(FencingEvent),
    Acknowledged(u8),
}

impl Protocol for Dictated {
    type State = Server;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = (Server, Option<Event>);
    type Event = Event;

    fn start(&self, _: &mut Outbox<Self>) -> Server {
        Server::default()
    }
    fn restart(&self, _: &Server, _: &mut Outbox<Self>) -> Server {
        Server::default()
    }
    fn on_input(&self, server: &mut Server, (next, event): Self::Input, out: &mut Outbox<Self>) {
        *server = next;
        event.into_iter().for_each(|event| out.emit(event));
    }
    fn on_message(&self, _: &mut Server, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

/// A state of a run, with the step that has led to it.
#[derive(Clone, Debug)]
struct Moment {
    servers: [Server; NODES],
    up: [bool; NODES],
    node: usize,
    act: Act<Dictated>,
    event: Option<Event>,
}

impl Moment {
    fn running(&self) -> impl Iterator<Item = &Server> {
        self.servers.iter().zip(self.up).filter(|(_, up)| *up).map(|(server, _)| server)
    }
}

/// The states of a run, starting with the initial one.
type Run = [Moment];
/// Changes a copy of a node's state, given the run so far, and returns an event.
type Mutation = fn(&Run, usize, &mut Server, &mut Rng) -> Option<Event>;

fn now(run: &Run) -> &Moment {
    run.last().unwrap()
}

fn random_run(seed: u64, mutate: Mutation) -> Vec<Moment> {
    let random = &mut Rng::split_mix(seed);
    let (servers, up) = (Default::default(), [true; NODES]);
    let mut run = vec![Moment { servers, up, node: 0, act: Act::Tick, event: None }];
    for _ in 0..STEPS {
        let node = random.below(NODES);
        let mut next = Moment { node, event: None, ..now(&run).clone() };
        if !next.up[node] {
            (next.act, next.up[node], next.servers[node]) = (Act::Restart, true, Server::default());
        } else if seed.is_multiple_of(2) && random.one_in(8) {
            (next.act, next.up[node]) = (Act::Crash, false);
        } else {
            next.event = mutate(&run, node, &mut next.servers[node], random);
            let input = (next.servers[node].clone(), next.event);
            next.act = Act::Input { client: ClientId(0), input };
        }
        run.push(next);
    }
    run
}

/// Asserts that `invariant` first fails at the same step as `holds`, in a replay, a search and a simulation.
/// A run ends before a state in which `applies` is false.
fn compare_where(
    invariant: Invariant<Dictated>,
    mutate: Mutation,
    applies: fn(&Run) -> bool,
    holds: fn(&Run) -> bool,
) {
    let name = invariant.name;
    let scenario = Scenario::new("dictated", Dictated, NODES).invariant(invariant);
    let mut violations = 0;
    for seed in 0..RUNS {
        let mut run = random_run(seed, mutate);
        run.truncate((1..=STEPS).find(|last| !applies(&run[..=*last])).unwrap_or(STEPS + 1));
        let expected = (1..run.len()).find(|last| !holds(&run[..=*last]));
        violations += u64::from(expected.is_some());

        let steps = run[1..].iter().map(|it| Step::new(NodeId::at(it.node), it.act.clone()));
        let steps = Vec::from_iter(steps);
        let found = match replay(&scenario, &steps, Some(name)) {
            Replay::Breaks { steps, .. } => Some(steps),
            Replay::RanToEnd => None,
            diverged => panic!("{diverged:?}"),
        };
        assert_eq!(found, expected, "`{name}`, seed {seed}: {steps:#?}");

        // A script has no crashes.
        if seed % 8 == 1 && !steps.is_empty() {
            let scripted = scenario.clone().client(steps.iter().map(|step| match &step.act {
                Act::Input { input, .. } => (To::Node(step.node), input.clone()),
                _ => unreachable!(),
            }));
            let searched = run_search(&scripted, &Limits::default()).found;
            assert_eq!(
                searched.first().map(|it| it.trace.len()),
                expected,
                "`{name}`, seed {seed}"
            );
            let simulated = simulate::run(&scripted, &Plan::fault_free(60.s()), 1).violation;
            assert_eq!(simulated.is_some(), expected.is_some(), "`{name}`, seed {seed}");
        }
    }
    assert!((10..RUNS - 10).contains(&violations), "{violations} runs violate `{name}`");
}

fn compare(invariant: Invariant<Dictated>, mutate: Mutation, holds: fn(&Run) -> bool) {
    compare_where(invariant, mutate, |_| true, holds);
}

/// Returns each item with each later one.
fn pairs<T: Copy>(items: impl IntoIterator<Item = T>) -> Vec<(T, T)> {
    let all = Vec::from_iter(items);
    let before = |at: usize| Vec::from_iter(all[..at].iter().map(|one| (*one, all[at])));
    (0..all.len()).flat_map(before).collect()
}

// Figure 3 of the Raft paper.

impl ReplicatedLog for Dictated {
    type Entry = (u64, u8);

    fn leads(server: &Server) -> Option<u64> {
        server.leads
    }
    fn log(server: &Server) -> Vec<(u64, &(u64, u8))> {
        server.log.iter().map(|entry| (entry.0, entry)).collect()
    }
    fn commit_index(server: &Server) -> usize {
        server.commit
    }
}

fn mutate_log(run: &Run, _: usize, server: &mut Server, random: &mut Rng) -> Option<Event> {
    let other = &now(run).servers[random.below(NODES)];
    match (server.leads, random.below(8)) {
        (None, 0..=4) | (Some(_), 0) => server.leads = Some(1 + random.below_u64(5)),
        (None, _) => (server.log, server.commit) = (other.log.clone(), other.commit),
        (Some(term), 1..=3) => server.log.push((term.div_ceil(2), random.below(2) as u8)),
        (Some(_), 4 | 5) => server.commit = server.log.len(),
        (Some(_), 6) => drop(server.log.pop()),
        (Some(_), _) => server.leads = None,
    }
    server.commit = server.commit.min(server.log.len());
    server.answers = random.one_in(6);
    None
}

/// Returns every state that any server has had, with its index.
fn ever(run: &Run) -> impl Iterator<Item = (usize, &Server)> {
    run.iter().flat_map(|moment| moment.servers.iter().enumerate())
}

fn commits_agree(run: &Run) -> bool {
    let committed = ever(run).map(|(_, server)| &server.log[..server.commit]);
    pairs(committed).iter().all(|(one, other)| one.iter().zip(*other).all(|(a, b)| a == b))
}

#[test]
fn a_replicated_log() {
    let [election, matching, completeness, machine, append] = replicated_log::invariants();

    compare(election, mutate_log, |run| {
        let leaders = ever(run).filter(|(_, server)| server.leads.is_some());
        pairs(leaders).iter().all(|(one, other)| one.0 == other.0 || one.1.leads != other.1.leads)
    });
    compare(append, mutate_log, |run| {
        let [.., before, after] = run else { unreachable!() };
        before.servers.iter().zip(&after.servers).all(|(old, new)| {
            old.leads.is_none() || old.leads != new.leads || new.log.starts_with(&old.log)
        })
    });
    compare(matching, mutate_log, |run| {
        pairs(&now(run).servers).iter().all(|(one, other)| {
            let (one, other) = (&one.log, &other.log);
            (0..one.len().min(other.len()))
                .all(|at| one[at].0 != other[at].0 || one[..=at] == other[..=at])
        })
    });
    compare(machine, mutate_log, commits_agree);

    // Of two entries that are committed at one index, the rule follows only the first.
    compare_where(completeness, mutate_log, commits_agree, |run| {
        ever(run).all(|(_, old)| {
            now(run).running().all(|new| {
                let is_later = old.leads.is_some() && old.leads < new.leads;
                !is_later || new.log.starts_with(&old.log[..old.commit])
            })
        })
    });

    compare(
        replicated_log::exclusive_lease::<Dictated>(|node| node.state.answers),
        mutate_log,
        |run| {
            let mut readers = now(run).running().filter(|it| it.leads.is_some() && it.answers);
            readers.all(|reader| ever(run).all(|(_, server)| server.leads <= reader.leads))
        },
    );
}

// Fencing.

impl Fencing for Dictated {
    type Holder = NodeId;

    fn fencing_event(event: &Event, _: &Server) -> Option<FencingEvent> {
        if let Event::Fencing(event) = *event { Some(event) } else { None }
    }
    fn held_token(node: &Node<Self>) -> Option<Token> {
        node.state.held
    }
}

fn mutate_lock(run: &Run, node: usize, server: &mut Server, random: &mut Rng) -> Option<Event> {
    let last = grants(run).last().map_or(1, |(token, _)| token.0);
    let token = Token(if random.one_in(4) { 1 + random.below(6) as u32 } else { last + 1 });
    if server.held.take().is_some() || random.one_in(2) {
        return None;
    }
    server.held = random.one_in(4).then_some(token);
    Some(Event::Fencing(FencingEvent::Granted { token, holder: NodeId::at(node) }))
}

/// n0 is the store, and the others are its clients. Most answers are the newest value.
fn mutate_store(run: &Run, node: usize, _: &mut Server, random: &mut Rng) -> Option<Event> {
    let written = fencing_events(run).filter_map(|(.., event)| match event {
        FencingEvent::Writes { fence, .. } => Some(fence),
        _ => None,
    });
    let written = Vec::from_iter([Fence::default()].into_iter().chain(written));
    let some = if random.one_in(4) { random.pick(&written) } else { *written.last().unwrap() };

    let last = run.iter().rfind(|moment| moment.node == node).and_then(|moment| moment.event);
    Some(Event::Fencing(match last {
        _ if node == 0 => FencingEvent::Stored(some),
        Some(_) if random.one_in(8) => FencingEvent::Abandons,
        Some(Event::Fencing(FencingEvent::Reads)) => FencingEvent::Found(some),
        Some(Event::Fencing(FencingEvent::Writes { .. })) => FencingEvent::Wrote,
        _ if random.one_in(2) => FencingEvent::Reads,
        _ => {
            let token = Token(written.len() as u32 + 2 * random.below(2) as u32);
            let fence = Fence { token, number: written.len() as u8 };
            FencingEvent::Writes { fence, over: random.one_in(2).then_some(some) }
        }
    }))
}

/// Returns each event with its time and its node.
fn fencing_events(run: &Run) -> impl Iterator<Item = (usize, usize, FencingEvent)> {
    run.iter().enumerate().filter_map(|(time, moment)| match moment.event? {
        Event::Fencing(event) => Some((time, moment.node, event)),
        Event::Acknowledged(_) => None,
    })
}

fn grants(run: &Run) -> impl Iterator<Item = (Token, NodeId)> {
    fencing_events(run).filter_map(|(.., event)| match event {
        FencingEvent::Granted { token, holder } => Some((token, holder)),
        _ => None,
    })
}

/// A request with the times of its invocation and of its response, which is never if it has none.
#[derive(Clone, Copy)]
struct Operation {
    times: (usize, usize),
    request: FencingEvent,
    response: Option<FencingEvent>,
}

fn operations(run: &Run) -> Vec<Operation> {
    let operation = |(time, node, request): (usize, usize, FencingEvent)| {
        let next = (time + 1..run.len()).find(|later| run[*later].node == node);
        let response = next.and_then(|next| fencing_events(run).find(|it| it.0 == next));
        let response = response.filter(|it| it.2 != FencingEvent::Abandons);
        let times = (time, response.map_or(usize::MAX, |it| it.0));
        match request {
            FencingEvent::Reads | FencingEvent::Writes { .. } => {
                Some(Operation { times, request, response: response.map(|it| it.2) })
            }
            _ => None,
        }
    };
    fencing_events(run).filter_map(operation).collect()
}

/// Tries every order of the operations that respects real time. `accepts` is whether a write takes effect.
fn is_linearizable(
    open: &[Operation],
    value: Fence,
    accepts: fn(Fence, Fence, Option<Fence>) -> bool,
) -> bool {
    let can_be_first = |at: usize| {
        let mut rest = open.to_vec();
        let Operation { times, request, response } = rest.remove(at);
        let next = match (request, response) {
            (FencingEvent::Writes { fence, over }, _) if accepts(value, fence, over) => fence,
            (_, Some(FencingEvent::Found(found))) if found == value => value,
            _ => return false,
        };
        rest.iter().all(|other| other.times.1 > times.0) && is_linearizable(&rest, next, accepts)
    };
    open.iter().all(|it| it.response.is_none()) || (0..open.len()).any(can_be_first)
}

#[test]
fn fencing() {
    let [one_holder, never_decrease, exclusion, linearizable, add_up] = fencing::invariants();

    compare(one_holder, mutate_lock, |run| {
        pairs(grants(run)).iter().all(|(one, other)| one.0 != other.0 || one.1 == other.1)
    });
    compare(fencing::grants_increase(), mutate_lock, |run| {
        let tokens = Vec::from_iter(grants(run).map(|(token, _)| token));
        (0..tokens.len()).all(|at| {
            tokens[..at].contains(&tokens[at]) || tokens[..at].iter().all(|old| *old < tokens[at])
        })
    });
    compare(exclusion, mutate_lock, |run| {
        let held = Vec::from_iter(now(run).running().filter_map(|server| server.held));
        let holder = |token| grants(run).find(|grant| grant.0 == token).map(|grant| grant.1);
        let is_current =
            |held| grants(run).all(|(token, _)| token <= held || holder(token) == holder(held));
        held.len() < 2 && held.into_iter().all(is_current)
    });

    compare(never_decrease, mutate_store, |run| {
        let stored = fencing_events(run).filter_map(|(.., event)| match event {
            FencingEvent::Stored(fence) => Some(fence),
            _ => None,
        });
        stored.is_sorted()
    });
    compare(linearizable, mutate_store, |run| {
        is_linearizable(&operations(run), Fence::default(), |newest, fence, _| fence >= newest)
    });
    compare(add_up, mutate_store, |run| {
        let mut all = operations(run);
        for (time, _, event) in fencing_events(run) {
            if let FencingEvent::Stored(fence) = event {
                let response = Some(FencingEvent::Found(fence));
                all.push(Operation { times: (time, time), request: FencingEvent::Reads, response });
            }
        }
        is_linearizable(&all, Fence::default(), |value, _, over| over.is_none_or(|it| it == value))
    });
}

// Strong eventual consistency, of a register that keeps its greatest value.

impl Convergence for Dictated {
    type Key = ();
    /// The reading, and metadata.
    type Value = u8;
    type Updates = BTreeSet<u8>;
    type Reading = u8;

    fn objects(server: &Server) -> impl Iterator<Item = ((), &u8, &BTreeSet<u8>)> {
        [((), &server.value, &server.updates)].into_iter()
    }
    fn read(value: &u8) -> u8 {
        value / 2
    }
    fn specification(&self, (): &(), updates: &BTreeSet<u8>) -> u8 {
        updates.last().copied().unwrap_or(0)
    }
}

fn mutate_replica(run: &Run, _: usize, server: &mut Server, random: &mut Rng) -> Option<Event> {
    let other = &now(run).servers[random.below(NODES)].updates;
    match random.below(12) {
        0 => server.updates.clone_from(other),
        1..=4 => drop(server.updates.insert(1 + random.below(4) as u8)),
        _ => server.updates.extend(other),
    }
    let reading = server.updates.last().map_or(0, |last| last + u8::from(random.one_in(12)));
    server.value = 2 * reading + random.below(2) as u8;
    None
}

/// Returns whether the last step has kept the updates of its node.
fn keeps_updates(run: &Run) -> bool {
    let [.., before, after] = run else { unreachable!() };
    after.servers[after.node].updates.is_superset(&before.servers[after.node].updates)
}

#[test]
fn convergence() {
    let [explained, converged, _, no_update_lost] = convergence::invariants();

    compare(explained, mutate_replica, |run| {
        now(run).servers.iter().all(|it| it.value / 2 == it.updates.last().copied().unwrap_or(0))
    });
    compare(converged, mutate_replica, |run| {
        let same =
            |(a, b): &(&Server, &Server)| a.updates != b.updates || a.value / 2 == b.value / 2;
        pairs(&now(run).servers).iter().all(same)
    });
    let remembers = convergence::remembers(|server: &Server| server.updates.clone());
    compare(remembers, mutate_replica, keeps_updates);

    // A replay also ends where an input recreates an update. Only a restart can have erased it.
    compare(no_update_lost, mutate_replica, |run| {
        let [earlier @ .., before, after] = run else { unreachable!() };
        let of = |moment: &Moment| moment.servers[after.node].updates.clone();
        let is_new = |update: &u8| earlier.iter().all(|moment| !of(moment).contains(update));
        after.act == Act::Restart
            || keeps_updates(run) && of(after).difference(&of(before)).all(is_new)
    });

    // This is the predicate of `heals`.
    let mut outcomes = BTreeSet::new();
    for moment in (0..RUNS).flat_map(|seed| random_run(seed, mutate_replica)) {
        let [one, other, _] = &moment.servers;
        let is_in_sync = Dictated::check_in_sync([(NodeId(0), one), (NodeId(1), other)]).is_ok();
        assert_eq!(is_in_sync, (&one.updates, one.value / 2) == (&other.updates, other.value / 2));
        outcomes.insert(is_in_sync);
    }
    assert_eq!(outcomes.len(), 2);
}

// Chain replication.

impl ChainReplication for Dictated {
    type Update = u8;

    fn members(nodes: &Nodes<Dictated>) -> Vec<NodeId> {
        (0..NODES).filter(|at| nodes[0].state.removed != Some(*at)).map(NodeId::at).collect()
    }
    fn history(server: &Server) -> &[u8] {
        &server.history
    }
    fn clean(server: &Server) -> usize {
        server.clean
    }
    fn acknowledged(event: &Event) -> Option<u8> {
        if let Event::Acknowledged(update) = *event { Some(update) } else { None }
    }
}

fn mutate_chain(run: &Run, node: usize, server: &mut Server, random: &mut Rng) -> Option<Event> {
    server.answers = node == NODES - 1 || random.one_in(4);
    match random.below(20) {
        0 => server.history.reverse(),
        1 => server.clean = server.history.len(),
        2 => drop(server.history.pop()),
        3 | 4 => server.removed = Some(random.below(NODES)),
        5..=9 if node > 0 => return server.history.last().copied().map(Event::Acknowledged),
        _ if node == 0 => server.history.push(random.below(50) as u8),
        _ => server.history.clone_from(&now(run).servers[node - 1].history),
    }
    None
}

/// Returns the running members, from the head to the tail.
fn members(run: &Run) -> Vec<&Server> {
    let Moment { servers, up, .. } = now(run);
    (0..NODES)
        .filter(|at| up[*at] && servers[0].removed != Some(*at))
        .map(|at| &servers[at])
        .collect()
}

fn has_acknowledged(run: &Run, server: &Server) -> bool {
    run.iter().all(|moment| match moment.event {
        Some(Event::Acknowledged(update)) => server.history.contains(&update),
        _ => true,
    })
}

#[test]
fn a_chain() {
    let [propagation, clean, durability] = chain::invariants();

    compare(propagation, mutate_chain, |run| {
        pairs(members(run))
            .iter()
            .all(|(earlier, later)| earlier.history.starts_with(&later.history))
    });
    compare(clean, mutate_chain, |run| {
        members(run).iter().all(|one| members(run).iter().all(|it| one.clean <= it.history.len()))
    });
    compare(durability, mutate_chain, |run| {
        members(run).iter().all(|server| has_acknowledged(run, server))
    });
    compare(chain::local_reads::<Dictated>(|_, node| node.state.answers), mutate_chain, |run| {
        now(run).running().all(|server| !server.answers || has_acknowledged(run, server))
    });
}
