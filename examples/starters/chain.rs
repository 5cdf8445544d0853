//! Chain replication of a register, as in §3 of *Chain Replication for Supporting High Throughput
//! and Availability* (van Renesse and Schneider, 2004). Updates enter at the head, and the tail
//! replies to them and to queries. A master removes servers that have failed.
//!
//! Copy this file to `tests/`, run `cargo test`, and change the protocol.
//!
//! As in the paper, servers are fail-stop, failures are detected perfectly, and the master does not
//! fail. But links may lose, duplicate and reorder messages.
//! Not modelled: adding a server, and clients that retry.

use splitbrain::invariants::{Linearizable, Register, RegisterOperation, RegisterOutput};
use splitbrain::play::StateView;
use splitbrain::properties::Tracker;
use splitbrain::properties::chain::{self, ChainReplication};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::CheckOptions;
use splitbrain::*;

const MASTER: NodeId = NodeId(0);

#[data(Saved)]
struct Chain;

/// The servers from the head to the tail. The master numbers each chain with an epoch.
#[data(Saved)]
struct Config {
    epoch: u32,
    servers: Vec<NodeId>,
}

/// The master uses only `config`.
#[data]
struct State {
    config: Config,
    history: Vec<u32>, // The paper's `Hist`.
    clean: usize,      // The tail has this many updates. The later ones are the paper's `Sent`.
}

#[data(Saved)]
enum Message {
    Configure(Config),
    Forward { epoch: u32, position: usize, update: u32 },
    Ack { epoch: u32, clean: usize },
}

#[data(Saved)]
struct Resend;

/// Each request has a unique number. An update stores its number in the register.
#[data(Copy, Saved)]
enum Input {
    Update(u32),
    Query(u32),
    Failed(NodeId), // From the failure detector, which repeats its report.
}

#[data]
enum Event {
    Replied(Input, u32), // With the value of the register.
}

type Out = Outbox<Chain>;

impl Protocol for Chain {
    type State = State;
    type Message = Message;
    type Timer = Resend;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Out) -> State {
        let servers = out.nodes().filter(|id| *id != MASTER).collect();
        State { config: Config { epoch: 0, servers }, history: Vec::new(), clean: 0 }
    }

    fn restart(&self, _: &State, _: &mut Out) -> State {
        unreachable!("servers are fail-stop, and the master does not fail")
    }

    fn accepts(&self, me: NodeId, state: &State, input: &Input) -> bool {
        match input {
            Input::Update(_) => state.config.servers.first() == Some(&me),
            Input::Query(_) => state.config.servers.last() == Some(&me),
            Input::Failed(_) => me == MASTER,
        }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Out) {
        match input {
            Input::Update(update) => state.apply(update, out),
            Input::Query(_) => {
                out.emit(Event::Replied(input, state.history.last().copied().unwrap_or(0)));
            }
            Input::Failed(server) => {
                if state.config.servers.contains(&server) {
                    state.config.servers.retain(|id| *id != server);
                    state.config.epoch += 1;
                }
                // The detector repeats its report. Any other change needs a timer to send this again.
                for &server in &state.config.servers {
                    out.send(server, Message::Configure(state.config.clone()));
                }
            }
        }
    }

    fn on_timeout(&self, state: &mut State, Resend: Resend, out: &mut Out) {
        state.propagate(state.clean, out);
    }

    fn on_message(&self, state: &mut State, _: NodeId, message: Message, out: &mut Out) {
        match message {
            Message::Configure(config) if config.epoch > state.config.epoch => {
                state.config = config;
                // A new successor may lack any update of `Sent`, and a new tail completes them.
                state.propagate(state.clean, out);
            }
            Message::Forward { epoch, position, update } if epoch == state.config.epoch => {
                if position == state.history.len() {
                    state.apply(update, out);
                } else if position < state.clean {
                    state.acknowledge(state.clean, out); // The earlier `Ack` may be lost.
                }
            }
            Message::Ack { epoch, clean } if epoch == state.config.epoch && clean > state.clean => {
                state.acknowledge(clean, out);
            }
            // It is a duplicate, or of another epoch. What is still needed will be sent again.
            Message::Configure(_) | Message::Forward { .. } | Message::Ack { .. } => {}
        }
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        match state.config.servers[..] {
            _ if view.me() == MASTER => view.role("master"),
            [head, ..] if head == view.me() => view.leading_role("head"),
            [.., tail] if tail == view.me() => view.role("tail"),
            _ => view.role("server"),
        }
        view.field("epoch", state.config.epoch);
        view.field("chain", &state.config.servers);
        view.optional("history", &state.history);
        view.optional("sent", state.history.get(state.clean..).unwrap_or_default());
    }
}

impl State {
    fn apply(&mut self, update: u32, out: &mut Out) {
        self.history.push(update);
        self.propagate(self.history.len() - 1, out);
    }

    /// Forwards the updates from position `first` on. The tail replies to them instead.
    fn propagate(&mut self, first: usize, out: &mut Out) {
        let link = self.config.servers.windows(2).find(|link| link[0] == out.me());
        let successor = link.map(|link| link[1]);
        for position in first..self.history.len() {
            let (epoch, update) = (self.config.epoch, self.history[position]);
            if let Some(successor) = successor {
                out.send(successor, Message::Forward { epoch, position, update });
                out.set_timer(Resend, 100.ms());
            } else {
                out.emit(Event::Replied(Input::Update(update), update));
                self.acknowledge(position + 1, out);
            }
        }
    }

    /// Records that the tail has `clean` updates, and reports that to the predecessor.
    fn acknowledge(&mut self, clean: usize, out: &mut Out) {
        self.clean = clean;
        if clean == self.history.len() {
            out.cancel_timer(Resend);
        }
        if let Some(link) = self.config.servers.windows(2).find(|link| link[1] == out.me()) {
            out.send(link[0], Message::Ack { epoch: self.config.epoch, clean });
        }
    }
}

// Properties.

/// Where the ready-made invariants of a chain find what they need.
impl ChainReplication for Chain {
    type Update = u32;

    fn members(nodes: &Nodes<Chain>) -> Vec<NodeId> {
        nodes[MASTER].state.config.servers.clone()
    }
    fn history(state: &State) -> &[u32] {
        &state.history
    }
    fn clean(state: &State) -> usize {
        state.clean
    }
    fn acknowledged(event: &Event) -> Option<u32> {
        if let Event::Replied(Input::Update(update), _) = *event { Some(update) } else { None }
    }
}

fn epochs() -> Tracker<Chain, ()> {
    Tracker::<Chain, _>::new(()).on_change(
        |state| state.config.epoch,
        |(), change| match change.before {
            Some(old) if change.after < old => {
                violated(format!("{} returns from epoch {old} to {}", change.node, change.after))
            }
            _ => Ok(()),
        },
    )
}

/// Epochs that grow without a change would keep a check of liveness from finding a loop.
fn changes(_: &Chain, nodes: &Nodes<Chain>) -> InvariantResult {
    let current = &nodes[MASTER].state.config;
    let is_same = |old: &Config| old.epoch + 1 == current.epoch && old.servers == current.servers;
    let repeats = nodes.iter().any(|node| is_same(&node.state.config));
    if repeats { violated(format!("epoch {} changes nothing", current.epoch)) } else { Ok(()) }
}

type History = Linearizable<Register<u32>, Input>;

fn linearizable(history: &mut History, observed: &Observed<'_, Chain>) -> InvariantResult {
    match *observed {
        Observed::Input { input: &input, .. } => match input {
            Input::Update(value) => history.invoke(input, RegisterOperation::Write(value)),
            Input::Query(_) => history.invoke(input, RegisterOperation::Read),
            Input::Failed(_) => {}
        },
        Observed::Event { event: &Event::Replied(input, value), .. } => match input {
            Input::Query(_) => history.respond(input, RegisterOutput::Holds(value))?,
            _ => history.respond(input, RegisterOutput::Written)?,
        },
        _ => {} // Clients see nothing else.
    }
    Ok(())
}

/// A request may be lost only if the server that has accepted it fails.
fn answered(open: &mut Obligations<(NodeId, Input)>, observed: &Observed<'_, Chain>) {
    match *observed {
        Observed::Input { node, input, .. } if node != MASTER => open.open((node, *input)),
        Observed::Event { event: Event::Replied(to, _), .. } => open.close_if(|it| it.1 == *to),
        Observed::Crash { node, .. } => open.close_if(|it| it.0 == node),
        _ => {} // Nothing else starts or ends a request.
    }
}

fn repaired(_: &Chain, nodes: &Nodes<Chain>) -> InvariantResult {
    let config = &nodes[MASTER].state.config;
    let Some(&head) = config.servers.first() else { return violated("the chain is empty") };
    for &id in &config.servers {
        let State { config: known, clean, .. } = &nodes[id].state;
        if !nodes[id].up || known != config {
            return violated(format!("{id} is down, or does not know the chain"));
        }
        if *clean != nodes[head].state.history.len() {
            return violated(format!("{id} has {clean} clean updates, but the head has more"));
        }
    }
    Ok(())
}

fn cluster(name: &str, servers: u8) -> Scenario<Chain> {
    let config = RecoveryConfig::default();
    let ids = (1..=servers).map(NodeId);
    let subject = |input: &Input| if let Input::Failed(id) = *input { id } else { MASTER };
    ids.clone()
        .fold(Scenario::new(name, Chain, 1 + usize::from(servers)), |scenario, id| {
            scenario.client([(To::Node(MASTER), Input::Failed(id))])
        })
        .input_guard_about(subject, |input, node| !matches!(input, Input::Failed(_)) || !node.up)
        .may_crash(ids)
        .with_invariants(chain::invariants())
        .invariant(Invariant::tracking("epochs", "Epochs only grow.", epochs()))
        .invariant(Invariant::nodes("changes", "Each epoch changes the chain.", changes))
        .invariant(Invariant::history(
            "linearizable",
            "Clients see one register.",
            History::default(),
            linearizable,
        ))
        .invariant(Invariant::responds("answered", "Requests are answered.", config, answered))
        .invariant(Invariant::recovers("repaired", "All updates become clean.", config, repaired))
        .goal(Goal::event("read", "A query sees an update.", |event| {
            matches!(event, Event::Replied(Input::Query(_), 1..))
        }))
        .goal(Goal::<Chain>::nodes("reconfigured", "A server learns of a removal.", |_, nodes| {
            nodes[1..].iter().any(|node| node.state.config.epoch > 0)
        }))
}

#[test]
fn three_servers_are_proved() {
    cluster("proved", 3)
        .client([(To::Any, Input::Update(1)), (To::Any, Input::Update(2))])
        .client([(To::Any, Input::Query(3))])
        .timer("resends", |_| true, TimerBound::Times(0))
        .faults(Faults { crashes: 1, drops: 1, ..Faults::NONE })
        .simulation(SimulationConfig::default().repeats(false))
        .check_using(&CheckOptions::new().runs(50).deny_warnings())
        .assert_holds();
}

/// A simulation exceeds the numbers of drops and duplicates, and adds partitions and pauses.
#[test]
fn four_servers_are_sampled() {
    cluster("sampled", 4)
        .client((1..=4).map(|n| (To::Any, Input::Update(n))))
        .client((5..=7).map(|n| (To::Any, Input::Query(n))))
        .faults(Faults { crashes: 3, drops: 1, duplicates: 1, ..Faults::NONE })
        .simulation(SimulationConfig::default().lasts(2.s(), 1.s()))
        .simulate(300, 1)
        .assert_holds();
}
