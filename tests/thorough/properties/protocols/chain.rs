//! A chain whose master removes servers that may only be slow.

use splitbrain::properties::chain::{self, ChainReplication};
use splitbrain::*;

use super::*;

/// n0 is the master. It may remove a server that is only slow, because epochs fence that one.
#[data(Saved)]
struct Chain {
    head_acknowledges: bool,
}

#[data]
struct Server {
    epoch: u8,
    servers: Vec<NodeId>,
    history: Vec<u8>,
}

#[data(Saved)]
enum Message {
    Configure(u8, Vec<NodeId>),
    Forward(u8, Vec<u8>),
}

#[data(Saved)]
enum Input {
    Update(u8),
    Remove(NodeId),
}

#[data]
enum Event {
    Acknowledged(u8),
}

fn forward(server: &Server, out: &mut Outbox<Chain>) {
    match server.servers.iter().skip_while(|id| **id != out.me()).nth(1) {
        Some(next) => out.send(*next, Message::Forward(server.epoch, server.history.clone())),
        None => server.history.iter().for_each(|it| out.emit(Event::Acknowledged(*it))),
    }
}

impl Protocol for Chain {
    type State = Server;
    type Message = Message;
    type Timer = Nothing;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> Server {
        Server { epoch: 0, servers: out.nodes().skip(1).collect(), history: Vec::new() }
    }

    fn accepts(&self, me: NodeId, server: &Server, input: &Input) -> bool {
        me == if let Input::Update(_) = input { server.servers[0] } else { N0 }
    }

    fn on_input(&self, server: &mut Server, input: Input, out: &mut Outbox<Self>) {
        match input {
            Input::Update(update) => {
                server.history.push(update);
                if self.head_acknowledges {
                    out.emit(Event::Acknowledged(update));
                }
                forward(server, out);
            }
            Input::Remove(id) => {
                server.servers.retain(|it| *it != id);
                server.epoch += 1;
                for &to in &server.servers {
                    out.send(to, Message::Configure(server.epoch, server.servers.clone()));
                }
            }
        }
    }

    fn on_message(&self, server: &mut Server, _: NodeId, message: Message, out: &mut Outbox<Self>) {
        match message {
            Message::Configure(epoch, servers) if epoch > server.epoch => {
                (server.epoch, server.servers) = (epoch, servers);
                forward(server, out);
            }
            Message::Forward(epoch, history)
                if epoch == server.epoch && history.len() > server.history.len() =>
            {
                server.history = history;
                forward(server, out);
            }
            _ => {}
        }
    }
}

impl ChainReplication for Chain {
    type Update = u8;
    fn members(nodes: &Nodes<Chain>) -> Vec<NodeId> {
        nodes[N0].state.servers.clone()
    }
    fn history(server: &Server) -> &[u8] {
        &server.history
    }
    fn acknowledged(event: &Event) -> Option<u8> {
        let Event::Acknowledged(update) = *event;
        Some(update)
    }
}

fn chain(head_acknowledges: bool, removed: &[NodeId]) -> Scenario<Chain> {
    let scenario = Scenario::new("chain", Chain { head_acknowledges }, 4)
        .with_invariants(chain::invariants())
        .client([(To::Any, Input::Update(7))]);
    match removed {
        [] => scenario,
        _ => scenario.client(removed.iter().map(|id| (To::Node(N0), Input::Remove(*id)))),
    }
}

#[test]
fn an_early_acknowledgement_is_found_at_a_reconfiguration() {
    chain(true, &[N1]).check().assert_violates("durability");
}

/// The head acknowledges and crashes for good, and no other server has the update.
#[test]
fn an_early_acknowledgement_is_found_without_one() {
    let crash = Faults { crashes: 1, ..Faults::NONE };
    chain(true, &[]).faults(crash).may_crash([N1]).check().assert_violates("durability");
}

#[test]
fn one_removal_holds() {
    chain(false, &[N1]).check().assert_holds();
}

/// n3 is no member, and learns late of an old chain. It can do nothing there.
#[test]
fn two_removals_hold() {
    chain(false, &[N1, N3]).check().assert_holds();
}

/// A removed tail answers queries until it learns of its removal, which it never does here.
#[test]
fn a_removed_tail_would_answer_without_an_update() {
    let reads = chain::local_reads::<Chain>(|id, node| node.state.servers.last() == Some(&id));
    chain(false, &[N1]).invariant(reads.clone()).explore().assert_holds();

    let checked = chain(false, &[N3]).invariant(reads).explore();
    let reason = "n3 would answer a query, but lacks 7, which was acknowledged";
    assert_eq!(checked.assert_violates("local-reads").reason, reason);
}
