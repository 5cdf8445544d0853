//! A restarted node agent lists its pods from a lagging cache, and starts a deleted pod again.
//! After <https://github.com/kubernetes/kubernetes/issues/59848>. The repair lists from the store.

use std::collections::BTreeSet;

use splitbrain::connections::WithConnections;
use splitbrain::settings::TimerBound::Times;
use splitbrain::*;

const STORE: NodeId = NodeId(0);
const APIS: [NodeId; 2] = [NodeId(1), NodeId(2)];
const CONTROLLER: NodeId = NodeId(3);
const AGENTS: [NodeId; 2] = [NodeId(4), NodeId(5)];

#[data(Saved)]
pub struct Pods {
    pub bug: bool,
}

#[data(Saved, Copy)]
pub struct Pod {
    uid: u8,
    host: NodeId,
    terminating: bool,
}

#[data(Saved, Copy, Default)]
pub struct Snapshot {
    revision: u8,
    pod: Option<Pod>,
}

#[data]
pub enum State {
    Store(Snapshot),
    Api { cache: Snapshot, watchers: BTreeSet<NodeId> },
    Client(Client),
}

#[data]
pub struct Client {
    api: NodeId,
    view: Option<Snapshot>,
    wanted_host: NodeId,
    running: Option<u8>,
}

#[data(Saved)]
pub enum Message {
    List,
    Read { client: Connection },
    ReadOk { client: Connection, snapshot: Snapshot },
    Listed(Snapshot),
    Changed(Snapshot),
    Write { expected: u8, pod: Option<Pod> },
}

#[data(Saved)]
pub enum Timer {
    Relist,
    Requeue,
}

fn connect(out: &mut Outbox<Pods>) -> NodeId {
    let api = out.pick(&APIS);
    out.send(api, Message::List);
    out.set_timer(Timer::Relist, 2.s());
    api
}

fn boot(out: &mut Outbox<Pods>) -> State {
    let api = connect(out);
    State::Client(Client { api, view: None, wanted_host: AGENTS[0], running: None })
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
            _ => boot(out),
        }
    }

    fn on_input(&self, state: &mut State, host: NodeId, out: &mut Outbox<Self>) {
        let State::Client(client) = state else { unreachable!() };
        client.wanted_host = host;
        reconcile(client, out);
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        let State::Client(client) = state else { unreachable!() };
        match timer {
            Timer::Relist => client.api = connect(out),
            Timer::Requeue => reconcile(client, out),
        }
    }

    fn on_disconnect(&self, state: &mut State, peer: NodeId, _: &mut Outbox<Self>) {
        if let State::Api { watchers, .. } = state {
            watchers.remove(&peer);
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match (state, msg) {
            (State::Store(data), Message::Write { expected, pod }) if expected == data.revision => {
                *data = Snapshot { revision: expected + 1, pod };
                APIS.iter().for_each(|&api| out.send(api, Message::Changed(*data)));
            }
            (State::Store(data), Message::Read { client }) => {
                out.send(from, Message::ReadOk { client, snapshot: *data })
            }
            (State::Api { cache, watchers }, Message::List) if self.bug => {
                watchers.insert(from);
                out.send(from, Message::Listed(*cache));
            }
            (State::Api { .. }, Message::List) => {
                let client = out.connection(from);
                out.send(STORE, Message::Read { client })
            }
            (State::Api { watchers, .. }, Message::ReadOk { client, snapshot }) => {
                watchers.extend(out.is_open(client).then_some(client.peer()));
                out.send_on(client, Message::Listed(snapshot));
            }
            (State::Api { cache, watchers }, Message::Changed(snapshot)) => {
                *cache = snapshot;
                watchers.iter().for_each(|&to| out.send(to, Message::Changed(snapshot)));
            }
            (State::Api { .. }, write @ Message::Write { .. }) => out.send(STORE, write),
            (State::Client(client), Message::Listed(snapshot))
                if from == client.api && client.view.is_none() =>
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

pub fn scenario(bug: bool) -> Scenario<WithConnections<Pods>> {
    Scenario::new("stale-list", Pods { bug }, 6)
        .names(&["store", "api1", "api2", "ctl", "host1", "host2"])
        .client([(To::Node(CONTROLLER), AGENTS[1])])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash(AGENTS)
        .invariant(Invariant::nodes("one-pod", "The pod runs on at most one host.", |_, nodes| {
            if runs(&nodes[4]) && runs(&nodes[5]) { violated("both hosts run it") } else { Ok(()) }
        }))
        .goal(Goal::nodes("moved", "The second host runs the pod.", |_, nodes| runs(&nodes[5])))
        .timer("timeouts", |_| true, Times(0))
        .with_connections(0)
}
