//! A controller moves a pod between two hosts, whose agents watch it through two caches.
//!
//! Bug: a restarted agent lists its pods from a lagging cache, and starts a deleted pod again
//! (Kubernetes issue 59848).

use std::collections::BTreeSet;

use splitbrain::*;

const STORE: NodeId = NodeId(0);
const APIS: [NodeId; 2] = [NodeId(1), NodeId(2)];
const CONTROLLER: NodeId = NodeId(3);
const AGENTS: [NodeId; 2] = [NodeId(4), NodeId(5)];

#[data(Saved)]
struct Pods {
    bug: bool,
}

#[data(Saved, Copy)]
struct Pod {
    uid: u8,
    host: NodeId,
    terminating: bool,
}

#[data(Saved, Copy, Default)]
struct Snapshot {
    revision: u8,
    pod: Option<Pod>,
}

#[data]
enum State {
    Store(Snapshot),
    Api { cache: Snapshot, watchers: BTreeSet<NodeId> },
    Client(Client),
}

#[data]
struct Client {
    /// Counts its restarts, so that it can ignore the answers to an earlier process.
    life: u32,
    api: NodeId,
    view: Option<Snapshot>,
    wanted_host: NodeId,
    running: Option<u8>,
}

#[data(Saved)]
enum Message {
    List { life: u32 },
    Read { client: NodeId, life: u32 },
    ReadOk { client: NodeId, life: u32, snapshot: Snapshot },
    Listed(u32, Snapshot),
    Changed(Snapshot),
    Write { expected: u8, pod: Option<Pod> },
}

#[data(Saved)]
enum Timer {
    Relist,
    Requeue,
}

fn connect(life: u32, out: &mut Outbox<Pods>) -> NodeId {
    let api = out.pick(&APIS);
    out.send(api, Message::List { life });
    out.set_timer(Timer::Relist, 2.s());
    api
}

fn boot(life: u32, out: &mut Outbox<Pods>) -> State {
    let api = connect(life, out);
    State::Client(Client { life, api, view: None, wanted_host: AGENTS[0], running: None })
}

fn reconcile(client: &mut Client, out: &mut Outbox<Pods>) {
    let Some(Snapshot { revision, pod }) = client.view else { return };
    let me = out.me();
    let wanted = if me == CONTROLLER {
        match pod {
            None => Some(Pod { uid: revision, host: client.wanted_host, terminating: false }),
            Some(pod) if pod.host != client.wanted_host => Some(Pod { terminating: true, ..pod }),
            same => same,
        }
    } else {
        client.running = pod.filter(|pod| pod.host == me && !pod.terminating).map(|pod| pod.uid);
        pod.filter(|pod| !(pod.host == me && pod.terminating))
    };
    if wanted == pod {
        out.cancel_timer(Timer::Requeue);
    } else {
        out.send(client.api, Message::Write { expected: revision, pod: wanted });
        out.set_timer(Timer::Requeue, 1.s());
    }
}

impl Protocol for Pods {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = NodeId; // Move the pod to this host.
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        match out.me() {
            STORE => State::Store(Snapshot::default()),
            me if APIS.contains(&me) => {
                State::Api { cache: Snapshot::default(), watchers: BTreeSet::new() }
            }
            _ => boot(0, out),
        }
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let State::Client(client) = crashed else { unreachable!() };
        boot(client.life + 1, out)
    }

    fn on_input(&self, state: &mut State, host: NodeId, out: &mut Outbox<Self>) {
        let State::Client(client) = state else { unreachable!() };
        client.wanted_host = host;
        reconcile(client, out);
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        let State::Client(client) = state else { unreachable!() };
        match timer {
            Timer::Relist => client.api = connect(client.life, out),
            Timer::Requeue => reconcile(client, out),
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match (state, msg) {
            (State::Store(data), Message::Write { expected, pod }) if expected == data.revision => {
                *data = Snapshot { revision: expected + 1, pod };
                APIS.iter().for_each(|&api| out.send(api, Message::Changed(*data)));
            }
            (State::Store(data), Message::Read { client, life }) => {
                out.send(from, Message::ReadOk { client, life, snapshot: *data })
            }
            (State::Api { cache, watchers }, Message::List { life }) if self.bug => {
                watchers.insert(from);
                out.send(from, Message::Listed(life, *cache));
            }
            (State::Api { .. }, Message::List { life }) => {
                out.send(STORE, Message::Read { client: from, life })
            }
            (State::Api { watchers, .. }, Message::ReadOk { client, life, snapshot }) => {
                watchers.insert(client);
                out.send(client, Message::Listed(life, snapshot));
            }
            (State::Api { cache, watchers }, Message::Changed(snapshot)) => {
                *cache = snapshot;
                watchers.iter().for_each(|&to| out.send(to, Message::Changed(snapshot)));
            }
            (State::Api { .. }, write @ Message::Write { .. }) => out.send(STORE, write),
            (State::Client(client), Message::Listed(life, snapshot))
                if from == client.api && life == client.life && client.view.is_none() =>
            {
                out.cancel_timer(Timer::Relist);
                client.view = Some(snapshot);
                reconcile(client, out);
            }
            (State::Client(client), Message::Changed(snapshot))
                if from == client.api
                    && client.view.is_some_and(|view| view.revision < snapshot.revision) =>
            {
                client.view = Some(snapshot);
                reconcile(client, out);
            }
            _ => {}
        }
    }
}

fn runs(node: &Node<Pods>) -> bool {
    node.up && matches!(node.state, State::Client(Client { running: Some(_), .. }))
}

pub fn scenario(bug: bool) -> Scenario<impl Saved> {
    Scenario::new("stale_list", Pods { bug }, 6)
        .names(&["store", "api1", "api2", "ctl", "host1", "host2"])
        .links(Links::Fifo)
        .client([(To::Node(CONTROLLER), AGENTS[1])])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash(AGENTS)
        .invariant(Invariant::nodes("one-pod", "The pod runs on at most one host.", |_, nodes| {
            if runs(&nodes[4]) && runs(&nodes[5]) { violated("both hosts run it") } else { Ok(()) }
        }))
        .goal(Goal::nodes("moved", "The second host runs the pod.", |_, nodes| runs(&nodes[5])))
}
