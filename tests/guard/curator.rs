//! Leader election with ephemeral nodes, whose creation is retried after a lost connection.
//!
//! Bug: the retry adopts a node that belongs to the client's previous session (CURATOR-498).

use std::collections::BTreeMap;

use splitbrain::*;

const ZK: NodeId = NodeId(0);

#[data(Saved)]
struct Curator {
    bug: bool,
}

#[data]
enum State {
    Server(Server),
    Latch(Latch),
}

#[data(Saved, Copy)]
struct Znode {
    seq: u32,
    guid: (NodeId, u32),
    owner: u32,
}

#[data(Default)]
struct Server {
    last_session: u32,
    last_seq: u32,
    sessions: BTreeMap<u32, Connection>,
    znodes: Vec<Znode>,
    watches: Vec<(u32, Connection)>,
}

#[data(Default)]
struct Latch {
    counter: u32,
    session: Option<u32>,
    connected: bool,
    creating: bool,
    mine: Option<u32>,
    leader: bool,
}

#[data(Saved)]
enum Message {
    Connect(Option<u32>),
    Connected(u32),
    Expired,
    Ping,
    Pong,
    Create((NodeId, u32)),
    Created(u32),
    Delete(u32),
    List,
    Children(Vec<Znode>),
    Watch(u32),
    Deleted,
}

#[data(Saved)]
enum Timer {
    Expire(u32),
    Ping,
    Silence,
    Reconnect,
    GiveUp,
}

impl Server {
    fn notify(&mut self, out: &mut Outbox<Curator>) {
        for (_, connection) in
            self.watches.extract_if(.., |(seq, _)| self.znodes.iter().all(|it| it.seq != *seq))
        {
            out.send_on(connection, Message::Deleted);
        }
    }

    fn handle(&mut self, from: NodeId, msg: Message, out: &mut Outbox<Curator>) {
        let connection = out.connection(from);
        if let Message::Connect(session) = msg {
            if session.is_some_and(|id| !self.sessions.contains_key(&id)) {
                return out.send(from, Message::Expired);
            }
            self.last_session += u32::from(session.is_none());
            let id = session.unwrap_or(self.last_session);
            if let Some(old) = self.sessions.insert(id, connection) {
                out.close_connection(old);
            }
        }
        let Some((&id, _)) = self.sessions.iter().find(|(_, it)| **it == connection) else {
            return;
        };
        out.set_timer(Timer::Expire(id), 30.s()..32.s());
        match msg {
            Message::Connect(_) => out.send(from, Message::Connected(id)),
            Message::Ping => out.send(from, Message::Pong),
            Message::Create(guid) => {
                self.last_seq += 1;
                self.znodes.push(Znode { seq: self.last_seq, guid, owner: id });
                out.send(from, Message::Created(self.last_seq));
            }
            Message::Delete(seq) => self.znodes.retain(|it| it.seq != seq),
            Message::List => out.send(from, Message::Children(self.znodes.clone())),
            Message::Watch(seq) => self.watches.push((seq, connection)),
            _ => unreachable!(),
        }
        self.notify(out);
    }
}

impl Latch {
    fn connect(&mut self, out: &mut Outbox<Curator>) {
        out.send(ZK, Message::Connect(self.session));
        out.set_timer(Timer::Silence, 20.s());
    }

    fn suspend(&mut self, out: &mut Outbox<Curator>) {
        if self.connected {
            out.set_timer(Timer::GiveUp, 30.s());
        }
        (self.connected, self.leader) = (false, false);
        out.cancel_timer(Timer::Ping);
        out.cancel_timer(Timer::Silence);
        out.set_timer(Timer::Reconnect, 100.ms()..1.s());
    }

    fn reset(&mut self, out: &mut Outbox<Curator>) {
        if let Some(seq) = self.mine.take() {
            out.send(ZK, Message::Delete(seq));
        }
        self.counter += 1;
        (self.creating, self.leader) = (true, false);
        out.send(ZK, Message::Create((out.me(), self.counter)));
    }

    fn handle(&mut self, config: &Curator, msg: Message, out: &mut Outbox<Curator>) {
        out.set_timer(Timer::Silence, 20.s());
        match msg {
            Message::Connected(id) => {
                (self.session, self.connected) = (Some(id), true);
                out.cancel_timer(Timer::GiveUp);
                out.set_timer(Timer::Ping, 10.s());
                if self.creating { out.send(ZK, Message::List) } else { self.reset(out) }
            }
            Message::Expired => {
                self.session = None;
                out.close(ZK);
                self.suspend(out);
            }
            Message::Created(seq) => {
                (self.mine, self.creating) = (Some(seq), false);
                out.send(ZK, Message::List);
            }
            Message::Children(znodes) if self.creating => {
                let guid = (out.me(), self.counter);
                match znodes
                    .iter()
                    .find(|it| it.guid == guid && (config.bug || Some(it.owner) == self.session))
                {
                    Some(found) => self.handle(config, Message::Created(found.seq), out),
                    None => out.send(ZK, Message::Create(guid)),
                }
            }
            Message::Children(znodes) => {
                match znodes.iter().position(|it| Some(it.seq) == self.mine) {
                    None => self.reset(out),
                    Some(0) => self.leader = true,
                    Some(place) => out.send(ZK, Message::Watch(znodes[place - 1].seq)),
                }
            }
            Message::Deleted => out.send(ZK, Message::List),
            Message::Pong => {}
            _ => unreachable!(),
        }
    }
}

impl Protocol for Curator {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == ZK {
            return State::Server(Server::default());
        }
        let mut latch = Latch::default();
        latch.connect(out);
        State::Latch(latch)
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match state {
            State::Server(server) => server.handle(from, msg, out),
            State::Latch(latch) => latch.handle(self, msg, out),
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match (state, timer) {
            (State::Server(server), Timer::Expire(id)) => {
                out.close_connection(server.sessions.remove(&id).unwrap());
                server.znodes.retain(|it| it.owner != id);
                server.notify(out);
            }
            (State::Latch(_), Timer::Ping) => {
                out.send(ZK, Message::Ping);
                out.set_timer(Timer::Ping, 10.s());
            }
            (State::Latch(latch), Timer::Silence) => {
                out.close(ZK);
                latch.suspend(out);
            }
            (State::Latch(latch), Timer::GiveUp) => latch.handle(self, Message::Expired, out),
            (State::Latch(latch), Timer::Reconnect) => latch.connect(out),
            _ => unreachable!(),
        }
    }

    fn on_disconnect(&self, state: &mut State, _: NodeId, out: &mut Outbox<Self>) {
        let State::Latch(latch) = state else { return };
        latch.suspend(out);
    }
}

fn one_leader(_: &Curator, nodes: &Nodes<Curator>) -> InvariantResult {
    let State::Server(server) = &nodes[0].state else { unreachable!() };
    let leads = |node: &Node<Curator>| {
        let State::Latch(latch) = &node.state else { return false };
        latch.leader && latch.session.is_some_and(|id| server.sessions.contains_key(&id))
    };
    if nodes.iter().filter(|it| leads(it)).count() > 1 { violated("both lead") } else { Ok(()) }
}

pub fn scenario(bug: bool) -> Scenario<impl Saved> {
    Scenario::new("curator", Curator { bug }, 3)
        .names(&["zk", "a", "b"])
        .invariant(Invariant::nodes(
            "one-leader",
            "At most one client with a live session leads.",
            one_leader,
        ))
        .goal(Goal::node(
            "leads",
            "A client leads.",
            |node| matches!(&node.state, State::Latch(it) if it.leader),
        ))
        .with_tcp(2)
}
