//! A Kafka partition under a KRaft controller. A fetch returns the whole log.
//!
//! Bug: a late `AlterPartition` admits a broker that has since lost its disk (KAFKA-14139).

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::*;

const CONTROLLER: NodeId = NodeId(0);
const BROKERS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

#[data(Saved)]
struct Kafka {
    bug: bool,
}

#[data(Default, Saved)]
struct Partition {
    version: u32,
    epoch: u32,
    leader: Option<NodeId>,
    isr: BTreeSet<NodeId>,
}

#[data(Copy, Default, Saved)]
struct Life {
    boot: u32,
    disk: u32,
}

#[data(Copy, Saved)]
enum Change {
    Add(NodeId, Life),
    Remove(NodeId),
}

#[data(Default)]
struct Broker {
    life: Life,
    log: Vec<u8>,
    log_epoch: u32,
    view: Partition,
    fetched: BTreeMap<NodeId, (Life, usize)>,
    pending: Option<Change>,
    high: usize,
}

#[data]
struct Controller {
    partition: Partition,
    lives: BTreeMap<NodeId, Life>,
    fenced: BTreeSet<NodeId>,
}

#[data]
enum State {
    Controller(Controller),
    Broker(Broker),
}

#[data(Saved)]
enum Message {
    Heartbeat(Life),
    Metadata(Life, Partition),
    Alter { version: u32, change: Change },
    Fetch { epoch: u32, life: Life, end: Option<usize> },
    Records { epoch: u32, log: Vec<u8> },
}

#[data(Saved)]
enum Timer {
    Heartbeat,
    Session(NodeId),
    Fetch,
    Lag(NodeId),
    Alter,
}

#[data]
enum Event {
    Acked { epoch: u32, record: u8 },
    Leads { epoch: u32, log: Vec<u8> },
}

impl Controller {
    fn publish(&mut self, out: &mut Outbox<Kafka>) {
        let partition = &mut self.partition;
        if partition.leader.is_none_or(|leader| self.fenced.contains(&leader)) {
            partition.leader =
                partition.isr.iter().copied().find(|broker| !self.fenced.contains(broker));
            partition.epoch += 1;
        }
        partition.version += 1;
        for (broker, life) in &self.lives {
            out.send(*broker, Message::Metadata(*life, partition.clone()));
        }
    }
}

impl Broker {
    fn alter(&mut self, change: Change, out: &mut Outbox<Kafka>) {
        self.pending = Some(change);
        out.send(CONTROLLER, Message::Alter { version: self.view.version, change });
        out.set_timer(Timer::Alter, 30.s());
    }

    fn adopt(&mut self, partition: Partition, out: &mut Outbox<Kafka>) {
        let (new, leads) = (partition.epoch > self.view.epoch, partition.leader == Some(out.me()));
        self.view = partition;
        self.pending = None;
        out.cancel_timer(Timer::Alter);
        if !new {
            return;
        }
        self.fetched.clear();
        self.high = 0;
        for broker in BROKERS {
            if leads && broker != out.me() {
                out.set_timer(Timer::Lag(broker), 30.s())
            } else {
                out.cancel_timer(Timer::Lag(broker))
            }
        }
        if leads {
            out.cancel_timer(Timer::Fetch);
            out.emit(Event::Leads { epoch: self.view.epoch, log: self.log.clone() });
        } else {
            out.set_timer(Timer::Fetch, 500.ms());
        }
    }
}

impl Protocol for Kafka {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = u8;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        let partition =
            Partition { version: 1, epoch: 1, leader: Some(BROKERS[0]), isr: BROKERS.into() };
        if out.me() == CONTROLLER {
            for broker in BROKERS {
                out.set_timer(Timer::Session(broker), 9.s());
            }
            return State::Controller(Controller {
                partition,
                lives: BROKERS.map(|broker| (broker, Life::default())).into(),
                fenced: BTreeSet::new(),
            });
        }
        let mut broker = Broker { log_epoch: 1, ..Broker::default() };
        broker.adopt(partition, out);
        out.set_timer(Timer::Heartbeat, 2.s());
        State::Broker(broker)
    }

    // `Faults::wipes` would leave the broker no way to make a new id, so the lost disk is a choice.
    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let State::Broker(old) = crashed else { unreachable!() };
        let mut broker =
            Broker { life: Life { boot: old.life.boot + 1, ..old.life }, ..Broker::default() };
        if out.choose(2) == 0 {
            broker.log = old.log.clone();
            broker.log_epoch = old.log_epoch
        } else {
            broker.life.disk += 1
        }
        out.set_timer(Timer::Heartbeat, 2.s());
        State::Broker(broker)
    }

    fn accepts(&self, me: NodeId, state: &State, _: &u8) -> bool {
        matches!(state, State::Broker(broker) if broker.view.leader == Some(me))
    }

    fn on_input(&self, state: &mut State, record: u8, _: &mut Outbox<Self>) {
        if let State::Broker(broker) = state {
            broker.log.push(record)
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match (state, timer) {
            (State::Controller(controller), Timer::Session(broker)) => {
                controller.fenced.insert(broker);
                if controller.partition.isr.contains(&broker) {
                    if controller.partition.isr.len() > 1 {
                        controller.partition.isr.remove(&broker);
                    }
                    controller.publish(out);
                }
            }
            (State::Broker(broker), Timer::Heartbeat) => {
                out.send(CONTROLLER, Message::Heartbeat(broker.life));
                out.set_timer(Timer::Heartbeat, 2.s())
            }
            (State::Broker(broker), Timer::Fetch) => {
                if let Some(leader) = broker.view.leader {
                    out.send(
                        leader,
                        Message::Fetch {
                            epoch: broker.view.epoch,
                            life: broker.life,
                            end: (broker.log_epoch == broker.view.epoch)
                                .then_some(broker.log.len()),
                        },
                    );
                    out.set_timer(Timer::Fetch, 500.ms());
                }
            }
            (State::Broker(broker), Timer::Lag(follower))
                if broker.view.isr.contains(&follower) =>
            {
                if broker.pending.is_none() {
                    broker.alter(Change::Remove(follower), out)
                }
                out.set_timer(Timer::Lag(follower), 30.s());
            }
            (State::Broker(broker), Timer::Alter) => broker.alter(broker.pending.unwrap(), out),
            _ => {}
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match (state, msg) {
            (State::Controller(controller), Message::Heartbeat(life)) => {
                let known = controller.lives[&from];
                if life < known || life > known && !controller.fenced.contains(&from) {
                    return;
                }
                controller.lives.insert(from, life);
                out.set_timer(Timer::Session(from), 9.s());
                if controller.fenced.remove(&from) && controller.partition.isr.contains(&from) {
                    if life.disk != known.disk {
                        controller.partition.isr.remove(&from);
                    } // Offline, rather than lose data.
                    controller.publish(out);
                } else {
                    out.send(from, Message::Metadata(life, controller.partition.clone()));
                }
            }
            (State::Controller(controller), Message::Alter { version, change })
                if version == controller.partition.version =>
            {
                match change {
                    Change::Add(broker, life) => {
                        if !controller.fenced.contains(&broker)
                            && (self.bug || life == controller.lives[&broker])
                        {
                            controller.partition.isr.insert(broker);
                        }
                    }
                    Change::Remove(broker) => {
                        controller.partition.isr.remove(&broker);
                    }
                }
                controller.publish(out);
            }
            (State::Broker(broker), Message::Metadata(life, partition))
                if life == broker.life && partition.version > broker.view.version =>
            {
                broker.adopt(partition, out)
            }
            (State::Broker(broker), Message::Fetch { epoch, life, end })
                if epoch == broker.view.epoch =>
            {
                if end != Some(broker.log.len()) {
                    out.send(from, Message::Records { epoch, log: broker.log.clone() });
                }
                let Some(end) = end else { return };
                let known = broker.fetched.entry(from).or_default();
                *known = (life, end).max(*known);
                if end == broker.log.len() {
                    out.set_timer(Timer::Lag(from), 30.s());
                    if !broker.view.isr.contains(&from) && broker.pending.is_none() {
                        broker.alter(Change::Add(from, life), out);
                    }
                }
                let mut others = broker.view.isr.clone();
                if let Some(Change::Add(follower, _)) = broker.pending {
                    others.insert(follower);
                }
                others.remove(&out.me());
                while broker.view.isr.len() >= 2
                    && others.iter().all(|follower| {
                        broker.fetched.get(follower).is_some_and(|it| it.1 > broker.high)
                    })
                {
                    out.emit(Event::Acked { epoch, record: broker.log[broker.high] });
                    broker.high += 1;
                }
            }
            (State::Broker(broker), Message::Records { epoch, log })
                if epoch == broker.view.epoch
                    && (epoch, log.len()) > (broker.log_epoch, broker.log.len()) =>
            {
                broker.log = log;
                broker.log_epoch = epoch;
            }
            _ => {}
        }
    }
}

fn no_loss(acked: &mut BTreeMap<u8, u32>, observed: &Observed<'_, Kafka>) -> InvariantResult {
    match observed {
        Observed::Event { event: Event::Acked { epoch, record }, .. } => {
            acked.entry(*record).or_insert(*epoch);
        }
        Observed::Event { node, event: Event::Leads { epoch, log }, .. } => {
            if let Some((record, _)) =
                acked.iter().find(|(record, since)| *since < epoch && !log.contains(record))
            {
                return violated(format!("{node} leads epoch {epoch} without record {record}"));
            }
        }
        _ => {}
    }
    Ok(())
}

pub fn scenario(bug: bool) -> Scenario<impl Saved> {
    Scenario::new("kafka_isr", Kafka { bug }, 4)
        .names(&["ctl", "a", "b", "c"])
        .client([(To::Any, 1), (To::Any, 2)])
        .faults(Faults { crashes: 2, restarts: 2, drops: 1, ..Faults::NONE })
        .may_crash(BROKERS)
        .invariant(Invariant::history(
            "no-loss",
            "A new leader has every acknowledged record.",
            BTreeMap::new(),
            no_loss,
        ))
        .goal(Goal::event("failover", "A later leader acknowledges a record.", |event| {
            matches!(event, Event::Acked { epoch: 2.., .. })
        }))
}
