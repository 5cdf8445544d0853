//! A Kubernetes-style controller. It keeps a cloud bucket in line with one object of the API server,
//! which it reads through a stale cache and updates with optimistic concurrency. A finalizer keeps
//! the object until its bucket is gone.

use std::collections::BTreeMap;

use splitbrain::*;

const API: NodeId = NodeId(0);
const CONTROLLER: NodeId = NodeId(1);
const CLOUD: NodeId = NodeId(2);

#[data(Saved)]
pub(super) struct Operator;

#[data(Saved, Copy)]
pub(super) struct Object {
    uid: u8,
    generation: u8,
    size: u8,
    deleting: bool,
    finalizer: bool,
    observed_generation: u8,
}

/// The object, if there is one, at a resource version.
#[data(Saved, Copy, Default)]
pub(super) struct Snapshot {
    version: u8,
    object: Option<Object>,
}

#[data(Saved, Copy)]
pub(super) enum Kubectl {
    Apply { size: u8 },
    Delete,
}

#[data(Saved, Copy)]
pub(super) enum Request {
    Update { version: u8, object: Object },
    PutBucket { uid: u8, generation: u8, size: u8 },
    DeleteBucket { uid: u8 },
}

#[data(Saved)]
pub(super) enum Message {
    List,
    Watch(Snapshot),
    Request { id: u32, request: Request },
    Reply { id: u32, ok: bool },
}

#[data(Saved)]
pub(super) enum Timer {
    Resync,
    Deadline,
}

#[data(Default)]
pub(super) struct Api {
    stored: Snapshot,
    last_uid: u8,
}

#[data(Default)]
pub(super) struct Controller {
    cache: Snapshot,
    last_id: u32,
    /// The call in flight, and the snapshot on which this reconciliation works.
    pending: Option<(Request, Snapshot)>,
}

#[data(Copy)]
pub(super) enum Bucket {
    Live { generation: u8, size: u8 },
    Deleted,
}

#[data(Default)]
pub(super) struct Cloud {
    buckets: BTreeMap<u8, Bucket>,
}

#[data]
pub(super) enum State {
    Api(Api),
    Controller(Controller),
    Cloud(Cloud),
}

impl Api {
    fn store(&mut self, object: Object, out: &mut Outbox<Operator>) {
        let gone = object.deleting && !object.finalizer;
        self.stored =
            Snapshot { version: self.stored.version + 1, object: (!gone).then_some(object) };
        out.send(CONTROLLER, Message::Watch(self.stored));
    }

    fn kubectl(&mut self, command: Kubectl, out: &mut Outbox<Operator>) {
        match (command, self.stored.object) {
            (Kubectl::Apply { size }, None) => {
                self.last_uid += 1;
                let uid = self.last_uid;
                self.store(
                    Object {
                        uid,
                        generation: 1,
                        size,
                        deleting: false,
                        finalizer: false,
                        observed_generation: 0,
                    },
                    out,
                );
            }
            (Kubectl::Apply { size }, Some(object)) if !object.deleting => {
                self.store(Object { size, generation: object.generation + 1, ..object }, out);
            }
            (Kubectl::Delete, Some(object)) if !object.deleting => {
                self.store(Object { deleting: true, ..object }, out)
            }
            _ => {}
        }
    }

    fn update(&mut self, version: u8, object: Object, out: &mut Outbox<Operator>) -> bool {
        let ok = version == self.stored.version;
        if ok {
            self.store(object, out);
        }
        ok
    }
}

impl Cloud {
    fn put(&mut self, uid: u8, generation: u8, size: u8) -> bool {
        match self.buckets.get(&uid) {
            Some(Bucket::Deleted) => return false,
            Some(Bucket::Live { generation: current, .. }) if *current > generation => {
                return false;
            }
            _ => {}
        }
        self.buckets.insert(uid, Bucket::Live { generation, size });
        true
    }
}

impl Controller {
    fn resync(&self, out: &mut Outbox<Operator>) {
        out.send(API, Message::List);
        out.set_timer(Timer::Resync, 10.s());
    }

    fn call(&mut self, to: NodeId, request: Request, basis: Snapshot, out: &mut Outbox<Operator>) {
        self.last_id += 1;
        self.pending = Some((request, basis));
        out.send(to, Message::Request { id: self.last_id, request });
        out.set_timer(Timer::Deadline, 1.s());
    }

    fn update(&mut self, basis: Snapshot, object: Object, out: &mut Outbox<Operator>) {
        self.call(API, Request::Update { version: basis.version, object }, basis, out);
    }

    fn reconcile(&mut self, out: &mut Outbox<Operator>) {
        let basis = self.cache;
        let Some(object) = basis.object else { return };
        if self.pending.is_some() {
            return;
        }
        if object.deleting {
            self.call(CLOUD, Request::DeleteBucket { uid: object.uid }, basis, out);
        } else if !object.finalizer {
            self.update(basis, Object { finalizer: true, ..object }, out);
        } else if object.observed_generation != object.generation {
            let Object { uid, generation, size, .. } = object;
            self.call(CLOUD, Request::PutBucket { uid, generation, size }, basis, out);
        }
    }

    fn on_watch(&mut self, snapshot: Snapshot, out: &mut Outbox<Operator>) {
        if snapshot.version >= self.cache.version {
            self.cache = snapshot;
            self.reconcile(out);
        }
    }

    fn on_reply(&mut self, id: u32, ok: bool, out: &mut Outbox<Operator>) {
        if id != self.last_id {
            return;
        }
        let Some((request, basis)) = self.pending.take() else { return };
        out.cancel_timer(Timer::Deadline);
        let object = basis.object.expect("a reconciliation has an object");
        match request {
            Request::PutBucket { generation, .. } if ok => {
                self.update(basis, Object { observed_generation: generation, ..object }, out);
            }
            Request::DeleteBucket { .. } if ok => {
                self.update(basis, Object { finalizer: false, ..object }, out)
            }
            // The object is queued again if it has changed meanwhile.
            _ if self.cache.version > basis.version => self.reconcile(out),
            _ => {}
        }
    }
}

impl Protocol for Operator {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Kubectl;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        match out.me() {
            API => State::Api(Api::default()),
            CLOUD => State::Cloud(Cloud::default()),
            _ => {
                out.set_timer(Timer::Resync, 10.s());
                State::Controller(Controller::default())
            }
        }
    }

    fn on_input(&self, state: &mut State, command: Kubectl, out: &mut Outbox<Self>) {
        let State::Api(api) = state else { unreachable!("kubectl talks to the API server") };
        api.kubectl(command, out);
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        let State::Controller(controller) = state else {
            unreachable!("only the controller has timers")
        };
        match timer {
            Timer::Resync => controller.resync(out),
            Timer::Deadline => {
                controller.pending = None;
                controller.reconcile(out);
            }
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match (state, msg) {
            (State::Api(api), Message::List) => out.send(from, Message::Watch(api.stored)),
            (
                State::Api(api),
                Message::Request { id, request: Request::Update { version, object } },
            ) => {
                let ok = api.update(version, object, out);
                out.send(from, Message::Reply { id, ok });
            }
            (
                State::Cloud(cloud),
                Message::Request { id, request: Request::PutBucket { uid, generation, size } },
            ) => {
                let ok = cloud.put(uid, generation, size);
                out.send(from, Message::Reply { id, ok });
            }
            (
                State::Cloud(cloud),
                Message::Request { id, request: Request::DeleteBucket { uid } },
            ) => {
                cloud.buckets.insert(uid, Bucket::Deleted);
                out.send(from, Message::Reply { id, ok: true });
            }
            (State::Controller(controller), Message::Watch(snapshot)) => {
                controller.on_watch(snapshot, out)
            }
            (State::Controller(controller), Message::Reply { id, ok }) => {
                controller.on_reply(id, ok, out)
            }
            (state, msg) => unreachable!("{msg:?} is never sent to {state:?}"),
        }
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let State::Controller(old) = crashed else { unreachable!("only the controller crashes") };
        let controller = Controller { last_id: old.last_id, ..Controller::default() };
        controller.resync(out);
        State::Controller(controller)
    }
}

fn world(nodes: &Nodes<Operator>) -> (Option<Object>, &BTreeMap<u8, Bucket>) {
    let (State::Api(api), State::Cloud(cloud)) =
        (&nodes[API.index()].state, &nodes[CLOUD.index()].state)
    else {
        unreachable!()
    };
    (api.stored.object, &cloud.buckets)
}

fn no_orphan(_: &Operator, nodes: &Nodes<Operator>) -> InvariantResult {
    let (object, buckets) = world(nodes);
    for (uid, bucket) in buckets {
        if *bucket != Bucket::Deleted && object.map(|object| object.uid) != Some(*uid) {
            return violated(format!("bucket {uid} has no object"));
        }
    }
    Ok(())
}

fn honest_status(_: &Operator, nodes: &Nodes<Operator>) -> InvariantResult {
    let (Some(object), buckets) = world(nodes) else { return Ok(()) };
    if object.deleting || object.observed_generation != object.generation {
        return Ok(());
    }
    match buckets.get(&object.uid) {
        Some(Bucket::Live { size, .. }) if *size == object.size => Ok(()),
        bucket => violated(format!(
            "the object is ready with size {}, but the bucket is {bucket:?}",
            object.size
        )),
    }
}

fn reconciled(_: &Operator, nodes: &Nodes<Operator>) -> InvariantResult {
    match world(nodes).0 {
        Some(object) if object.deleting => violated("the object is still terminating"),
        Some(object) if object.observed_generation != object.generation => {
            violated("the object is not ready")
        }
        _ => Ok(()),
    }
}

fn safety() -> Scenario<Operator> {
    let script = [
        Kubectl::Apply { size: 1 },
        Kubectl::Apply { size: 2 },
        Kubectl::Delete,
        Kubectl::Apply { size: 3 },
    ];
    Scenario::new("controller", Operator, 3)
        .names(&["api", "controller", "cloud"])
        .client(script.map(|command| (To::Node(API), command)))
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE })
        .may_crash([CONTROLLER])
        .invariant(Invariant::nodes("no-orphan", "Every bucket belongs to an object.", no_orphan))
        .invariant(Invariant::nodes(
            "honest-status",
            "A ready object has a bucket of its size.",
            honest_status,
        ))
        .goal(Goal::nodes("resized", "A bucket gets its second size.", |_, nodes| {
            world(nodes).1.get(&1) == Some(&Bucket::Live { generation: 2, size: 2 })
        }))
        .goal(Goal::nodes(
            "recreated",
            "A bucket is deleted, and another is created.",
            |_, nodes| world(nodes).1.len() == 2,
        ))
}

pub(super) fn scenario() -> Scenario<Operator> {
    safety().invariant(Invariant::recovers(
        "reconciled",
        "The object becomes ready, or goes away.",
        RecoveryConfig::default(),
        reconciled,
    ))
}
