//! A protocol whose inputs say what a node does with its connections.

use splitbrain::connections::WithConnections;
use splitbrain::*;

pub const A: NodeId = NodeId(0);
pub const B: NodeId = NodeId(1);
/// A message that a node defers until it has received something else.
pub const NEVER_FIRST: u8 = 9;

#[data(Saved)]
pub struct Scripted;

#[data(Saved, Copy)]
pub enum Command {
    Send(u8),
    /// Keeps a handle of the connection.
    Keep,
    SendOnKept(u8),
    Close,
}

/// What a node has received: a message, or `None` for the end of a connection.
pub type Received = Vec<Option<u8>>;

#[data(Default)]
pub struct State {
    pub received: Received,
    pub kept: Option<Connection>,
}

fn peer(out: &Outbox<Scripted>) -> NodeId {
    if out.me() == A { B } else { A }
}

impl Protocol for Scripted {
    type State = State;
    type Message = u8;
    type Timer = Nothing;
    type Input = Vec<Command>;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> State {
        State::default()
    }

    fn restart(&self, crashed: &State, _: &mut Outbox<Self>) -> State {
        crashed.clone()
    }

    fn on_input(&self, state: &mut State, commands: Vec<Command>, out: &mut Outbox<Self>) {
        let peer = peer(out);
        for command in commands {
            match command {
                Command::Send(message) => out.send(peer, message),
                Command::Keep => state.kept = Some(out.connection(peer)),
                Command::SendOnKept(message) => out.send_on(state.kept.unwrap(), message),
                Command::Close => out.close(peer),
            }
        }
    }

    fn defers(&self, _: NodeId, state: &State, _: NodeId, message: &u8) -> bool {
        *message == NEVER_FIRST && state.received.is_empty()
    }

    fn on_message(&self, state: &mut State, _: NodeId, message: u8, _: &mut Outbox<Self>) {
        state.received.push(Some(message));
    }

    fn on_disconnect(&self, state: &mut State, _: NodeId, _: &mut Outbox<Self>) {
        state.received.push(None);
    }
}

/// Returns a scenario in which one client gives these inputs in order.
pub fn plain(inputs: &[(NodeId, &[Command])]) -> Scenario<Scripted> {
    let inputs = inputs.iter().map(|(node, commands)| (To::Node(*node), commands.to_vec()));
    Scenario::new("scripted", Scripted, 2).client(inputs)
}

pub fn with_crash(
    node: NodeId,
    inputs: &[(NodeId, &[Command])],
) -> Scenario<WithConnections<Scripted>> {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    plain(inputs).faults(faults).may_crash([node]).with_connections(0)
}
