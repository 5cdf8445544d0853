//! Kafka's replication of one partition, with in-sync replicas.
//!
//! A **controller** decides which broker leads, and which brokers are the *in-sync replicas*, the
//! ISR. It elects leaders only from the ISR, and gives each election a new *leader epoch*. Its
//! announcements may be delayed, reordered or lost, so several brokers may act as leader at once.
//!
//! **Fetching.** The leader appends records to its log, and stamps each with its epoch. Followers
//! *fetch* from the end of their own logs, which acknowledges what they have. The leader advances
//! its *high watermark* to the offset that the whole ISR has reached. The records below it are
//! committed: producers are acknowledged, and consumers can read them. A follower learns the high
//! watermark from the next response, so its own copy lags.
//!
//! **The ISR changes.** The leader asks the controller to drop followers that hold the high
//! watermark back. It asks to add a follower that has reached both the high watermark and the start
//! of the leader's epoch. The controller agrees only if nothing has changed meanwhile. Until the
//! leader gets the confirmation, it waits for both the old and the new members.
//!
//! Together these rules maintain `strong-isr`: if a broker believes that it leads, every broker
//! that the controller may elect has the records that it has committed.
//!
//! **Truncation.** In a new epoch a follower may have records that the leader lacks, and must
//! truncate them before it fetches. Kafka took several steps to get that right, and each earlier
//! rule is a bug here.
//!
//! - Originally the follower truncated to its own high watermark. That lags, so it dropped
//!   committed records, which were lost if it was elected next: `truncates-to-high-watermark`.
//! - Since KIP-101 it asks the leader where the epoch of its last record ends. After several quick
//!   elections the leader may have no record of that epoch, and other records at the same offsets:
//!   `end-offset-alone`.
//! - Since KIP-279 the leader also returns the epoch that it found. The follower truncates to the
//!   end of that epoch in its own log or the leader's, whichever comes first, and repeats the
//!   request until its last record has that epoch. But the responding broker may not know of its
//!   election yet, and its log can change afterwards: `unfenced-truncation`.
//! - The first attempt at KIP-320 dropped that request. Each fetch named the epoch of the
//!   follower's last record, and the leader checked it against its log. The leader therefore
//!   counted followers that were in another epoch, and committed records that they later truncated
//!   for the leader of an intermediate epoch: `unfenced-fetch`.
//! - Since KIP-320 each request names the follower's current epoch, and a leader serves only its
//!   own epoch. That is the protocol modelled here.
//!
//! **Beside the specification.** Gustafson has a TLA+ module for each of these rules, and publishes
//! no traces. With three epochs, TLC breaks `StrongIsr` under the four faulty rules after 9, 11, 10
//! and 12 steps: the first two on two replicas with two records, the others on three with one. Here
//! `strong-isr` breaks after 5, 10, 9 and 13. The lengths differ because the first leader is in
//! place here from the start, and moves its high watermark as a fetch arrives, while each request
//! and each answer takes a step of its own. In the specification a follower reads the leader's log
//! directly.
//!
//! **Recovery.** After faults stop, every running broker eventually joins the ISR, has the leader's
//! log, and knows that all of it is committed. The partition lacks a leader only if the last member
//! of the ISR stays down.
//!
//! Not modelled:
//! - Record contents and producer retries: each record is new.
//! - Controller failure: ZooKeeper or a Raft quorum replicates it.
//! - Heartbeats: an input reports a crashed broker to the controller. The controller may also elect
//!   any member of the ISR at any time, which covers a false suspicion of the leader.
//! - Logs that lose their tail in a crash: a record is on disk when it is appended.
//! - Unclean elections and `min.insync.replicas`: leaders come from the ISR, which may shrink to
//!   one.
//! - Retention and compaction: a log begins at offset 0.
//!
//! Sources: J. Gustafson, the TLA+ specifications in hachikuji/kafka-specification, 2018.
//! apache/kafka#4882, which implements KIP-279.

mod bugs;
mod follower;
mod invariants;
mod leader;
mod scenarios;
mod state;

use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Units, data};
use splitbrain_models::parts::detector::Suspect;

pub use bugs::Bug;
pub use scenarios::KafkaModel;
pub use state::{
    Broker, Epoch, Event, Input, Log, Message, Partition, Role, State, Timer, Version,
};

/// A controller, n0, and brokers. At first n1 leads, and all are in sync.
#[data(Saved)]
pub struct Kafka {
    /// The deliberate bug, if any.
    pub bug: Option<Bug>,
}

/// The node that decides the leader and the ISR.
pub const CONTROLLER: NodeId = NodeId(0);

type Out = Outbox<Kafka>;

impl Protocol for Kafka {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Out) -> State {
        schedule_retransmit(out);
        let leader = NodeId(1);
        let isr = out.nodes().skip(1).collect();
        let partition = Partition { epoch: Epoch(1), leader, isr, version: Version(1) };
        let role = match out.me() {
            CONTROLLER => return State::Controller(partition),
            // The first fetch of each follower already waits at the leader.
            me if me == leader => {
                let fetched = out.nodes().skip(2).map(|follower| (follower, 0)).collect();
                Role::Leader { fetched, proposed: None }
            }
            _ => Role::Follower,
        };
        State::Broker(Broker { partition, role, log: Log::default(), high_watermark: 0 })
    }

    fn on_message(&self, state: &mut State, from: NodeId, message: Message, out: &mut Out) {
        if self.ignores(out.me(), state, from, &message) {
            return;
        }
        match (state, message) {
            (State::Controller(partition), Message::AlterIsr { isr, .. }) => {
                partition.isr = isr;
                partition.version.0 += 1;
                out.send(from, Message::LeaderAndIsr(partition.clone()));
            }
            (State::Controller(partition), Message::Register { .. }) => {
                partition.elect(partition.leader, out);
            }
            (State::Broker(broker), Message::LeaderAndIsr(partition)) => {
                self.on_leader_and_isr(broker, partition, out);
            }
            (State::Broker(broker), request @ Message::OffsetForEpoch { epoch, last }) => {
                if self.should_serve(broker, &request, out) {
                    out.send(from, broker.epoch_end(epoch, last));
                }
            }
            (State::Broker(broker), Message::EpochEnd { epoch, last, found, end }) => {
                if epoch == broker.partition.epoch && last == broker.log.last_epoch() {
                    self.truncate(broker, found, end, out);
                }
            }
            (State::Broker(broker), request @ Message::Fetch { epoch, offset, last }) => {
                if !self.should_serve(broker, &request, out) {
                    return;
                }
                if self.bug == Some(Bug::UnfencedFetch) && broker.log.epoch_before(offset) != last {
                    return out.send(from, broker.epoch_end(epoch, last));
                }
                self.serve_fetch(broker, from, epoch, offset, out);
            }
            (
                State::Broker(broker),
                Message::Records { epoch, offset, records, high_watermark },
            ) => {
                if epoch == broker.partition.epoch && offset == broker.log.end() {
                    broker.append(records, high_watermark, out);
                }
            }
            (state, message) => unreachable!("nobody sends {message:?} to {state:?}"),
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Out) {
        match (state, timer) {
            (State::Controller(partition), Timer::Repeat) => {
                out.broadcast(Message::LeaderAndIsr(partition.clone()));
            }
            (State::Broker(broker), Timer::Repeat)
                if broker.leads() && self.bug == Some(Bug::AltersIsrOnce) =>
            {
                out.mark(Bug::AltersIsrOnce.name());
            }
            (State::Broker(broker), Timer::Repeat) => broker.send_request(out),
            (State::Broker(broker), Timer::Lag) => return broker.shrink_isr(out),
            (State::Controller(_), Timer::Lag) => unreachable!("the controller has no log"),
        }
        schedule_retransmit(out);
    }

    fn accepts(&self, _me: NodeId, state: &State, input: &Input) -> bool {
        match (state, input) {
            (State::Broker(broker), Input::Produce) => broker.leads(),
            (State::Controller(partition), Input::Elect(broker)) => partition.isr.contains(broker),
            // The last member stays, because no other broker is sure to have all committed records.
            (State::Controller(partition), Input::Report(Suspect(broker))) => {
                partition.isr.contains(broker) && partition.isr.len() > 1
            }
            (State::Controller(_), Input::Produce)
            | (State::Broker(_), Input::Elect(_) | Input::Report(_)) => false,
        }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Out) {
        match (state, input) {
            (State::Broker(broker), Input::Produce) => broker.produce(out),
            (State::Controller(partition), Input::Elect(broker)) => partition.elect(broker, out),
            (State::Controller(partition), Input::Report(Suspect(broker))) => {
                partition.isr.remove(&broker);
                let next = partition.isr.get(&partition.leader).or(partition.isr.first());
                partition.elect(*next.expect("the last member stays"), out);
            }
            (state, input) => unreachable!("{state:?} takes no {input:?}"),
        }
    }

    /// Epochs and versions only grow, and a node acts on the newest that it has seen.
    fn ignores(&self, _me: NodeId, state: &State, _from: NodeId, message: &Message) -> bool {
        let (State::Controller(known) | State::Broker(Broker { partition: known, .. })) = state;
        match message {
            Message::LeaderAndIsr(partition) => partition.version <= known.version,
            Message::AlterIsr { version, .. } => *version < known.version,
            Message::OffsetForEpoch { .. } if self.bug == Some(Bug::UnfencedTruncation) => false,
            Message::Fetch { .. } if self.bug == Some(Bug::UnfencedFetch) => false,
            Message::Register { epoch }
            | Message::OffsetForEpoch { epoch, .. }
            | Message::EpochEnd { epoch, .. }
            | Message::Fetch { epoch, .. }
            | Message::Records { epoch, .. } => *epoch < known.epoch,
        }
    }

    /// A broker keeps its log and its epoch, but takes no further part in that epoch. The high
    /// watermark is only checkpointed periodically, so it may fall back to 0.
    fn restart(&self, crashed: &State, out: &mut Out) -> State {
        let State::Broker(crashed) = crashed else { unreachable!("the controller is replicated") };
        let broker = Broker { role: Role::Restarted, high_watermark: 0, ..crashed.clone() };
        broker.send_request(out);
        schedule_retransmit(out);
        State::Broker(broker)
    }

    fn visualize(&self, state: &State, view: &mut StateView) {
        let State::Broker(broker) = state else { return };
        view.field("isr", &broker.partition.isr);
        let log = view.log("log");
        if let Some(last) = broker.high_watermark.checked_sub(1) {
            log.commit(last as u64);
        }
        for (offset, epoch) in (0..).zip(&broker.log.0) {
            log.entry(offset, epoch, epoch);
        }
    }

    fn describe_input(&self, input: &Input) -> Option<Label> {
        if let Input::Report(suspect) = input { Some(suspect.label()) } else { None }
    }
}

impl Kafka {
    /// Handles a newer state of the partition.
    fn on_leader_and_isr(&self, broker: &mut Broker, partition: Partition, out: &mut Out) {
        let before = std::mem::replace(&mut broker.partition, partition);
        if broker.partition.epoch == before.epoch {
            broker.on_isr_change(&before.isr, out);
        } else if broker.partition.leader == out.me() {
            broker.become_leader(out);
        } else {
            self.become_follower(broker, out);
        }
    }
}

impl Partition {
    /// Starts a new epoch and announces it to every broker.
    fn elect(&mut self, leader: NodeId, out: &mut Out) {
        self.leader = leader;
        self.epoch.0 += 1;
        self.version.0 += 1;
        out.broadcast(Message::LeaderAndIsr(self.clone()));
    }
}

impl Broker {
    /// Returns whether the broker believes that it is the leader.
    pub fn leads(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// Sends the pending request of the broker's role.
    fn send_request(&self, out: &mut Out) {
        let Partition { epoch, leader, version, .. } = self.partition;
        let offset = self.log.end();
        let last = self.log.last_epoch();
        match &self.role {
            Role::Leader { proposed: Some(isr), .. } => {
                out.send(CONTROLLER, Message::AlterIsr { version, isr: isr.clone() });
            }
            // A leader has nothing to request.
            Role::Leader { proposed: None, .. } => {}
            Role::Truncating => out.send(leader, Message::OffsetForEpoch { epoch, last }),
            Role::Follower => out.send(leader, Message::Fetch { epoch, offset, last }),
            Role::Restarted => out.send(CONTROLLER, Message::Register { epoch }),
        }
    }
}

fn schedule_retransmit(out: &mut Out) {
    out.set_timer(Timer::Repeat, 200.ms()..300.ms());
}
