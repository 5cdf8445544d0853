//! SWIM: a group whose members watch each other and gossip about who is in it.
//!
//! Example program: `models/examples/membership.rs`
//!
//! A. Das, I. Gupta, A. Motivala, *SWIM: Scalable Weakly-consistent Infection-style Process Group
//! Membership Protocol* (DSN 2002). Heartbeats from all to all cost n² messages. In SWIM each
//! member probes one other per *protocol period*, whatever the size of the group, and membership
//! updates are piggybacked on those messages.
//!
//! **Failure detection** (§3.1). A member pings another. If no ack arrives in time, it sends a
//! *ping-req* that asks others to ping the target and relay the ack. So one bad link or lost
//! message is not enough to cause suspicion. Targets are probed in round-robin order (§4.3), so
//! that none is skipped for long.
//!
//! **Suspicion** (§4.2). A target that answers neither directly nor indirectly is first
//! *suspected*, for a fixed number of the suspecting member's periods. When it learns of this, it
//! refutes the suspicion: it increments its *incarnation* and announces that it is alive, which
//! overrides all updates about lower incarnations. If it stays suspected, it is declared dead (the
//! paper's *Confirm*). [`crate::parts::membership`] defines the order of these records.
//!
//! **Dissemination** (§4.1). Updates are piggybacked on pings, acks and ping-reqs, each a bounded
//! number of times (§5: λ log n). Only joining and leaving send messages of their own.
//!
//! # Beyond the paper
//!
//! In the paper, dead members never return and a partitioned group stays split. Five additions,
//! mostly from later implementations, let it heal:
//!
//! - A death applies to one incarnation, and the next incarnation overrides it.
//! - A member that is suspected or thought dead is notified in every message to it (the *buddy
//!   system* of Dadgar, Phillips & Currey, *Lifeguard: Local Health Awareness for More Accurate
//!   Failure Detection* (2018), there for pings): bounded gossip may have missed it. A member that
//!   receives an already refuted accusation repeats its refutation.
//! - Dead members stay on the list and are pinged in their turn (Serf's *reconnect*). Otherwise,
//!   after a partition, each side would consider the other dead forever.
//! - A ping carries its sender's incarnation. Otherwise some members might never learn of a member
//!   that bounded gossip failed to announce.
//! - A restarted node remembers its last incarnation and joins with the next. A joining node
//!   announces itself to all, repeatedly, until a member welcomes it.
//!
//! # What is claimed
//!
//! **Safety, on every schedule.** A known death is overridden only by a higher incarnation, a
//! record is never replaced by an older one, and only a member itself increments its incarnation.
//!
//! **Accuracy** is not a safety property: if timers may fire at any time, a slow ack looks like a
//! missing one, and a live member is soon declared dead. It needs a timing assumption, which every
//! verdict prints: no probe times out while its messages are in flight. Then neither a broken link
//! nor two lost messages get a live member declared dead, provided that suspicion lasts long
//! enough. Suspicion is measured in the suspecting member's own periods, its only clock. The
//! accuser waits one round of probes, in which it pings the suspect again. Other members wait one
//! period more, because they may be in mid-period, with a ping in flight that does not mention the
//! suspicion. With more loss, accuracy is probabilistic, and is measured at a stated loss rate.
//!
//! **Completeness and convergence**: from every reachable state, if faults stop, each member
//! eventually considers exactly the live members alive. This holds on every schedule in which no
//! probe times out while its ack is in flight. After a simulation's faults, a single run with a
//! deadline is checked, because recovery may take more timeouts than the exhaustive check allows.
//!
//! **A permanently broken link** is tolerated only while indirect probes across it succeed. If one
//! fails and the gossip about the refutation is lost, a live member stays dead to the other end,
//! because dead members are pinged only directly. In the paper a death is final anyway. memberlist
//! does not probe the dead either, but it has a periodic full-state exchange.
//!
//! Not modelled:
//! - Protocol periods of one fixed length: a probe that is answered directly takes one wait, and
//!   one that is not takes two.
//! - Random choice of relays and targets: all relays are used, and targets have a fixed order. So
//!   the model does not bound the detection time, as the paper does with a round-robin order that
//!   is shuffled after each round (§4.3).
//! - Probe sequence numbers, so a late ack counts for the next probe of its target.
//! - A limit on piggybacked updates per message, which small groups do not reach.
//! - Discovery: the addresses of all potential members are known.
//! - A crash of all members at once, after which no member could welcome another.
//! - Periodic full-state exchange (memberlist's push-pull): without it, two nodes that join at the
//!   same time may never learn of each other if all gossip about one is lost.
//! - Removing the dead from the list after a while.

mod bugs;
mod gossip;
mod invariants;
mod scenarios;
mod state;
mod view;

use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Span, Units, data};

use crate::parts::membership::{Incarnation, Record, Status};

pub use bugs::Bug;
pub use invariants::all as invariants_of;
pub use scenarios::SwimModel;
pub use state::{
    Event, Input, Member, Message, Phase, Probe, Purpose, Rumor, Standing, State, Timer,
};

/// The timeout for a direct or indirect ack. A protocol period takes one or two timeouts. It must
/// exceed the usual round trip, or all members suspect each other (§3.1).
const ACK_TIMEOUT: Span = Span::millis(400);

/// The protocol that each node runs.
#[data(Saved)]
pub struct Swim {
    /// How often a member piggybacks each update (λ log n).
    pub tells: u8,
    /// The number of a member's own periods for which it suspects another before declaring it dead.
    /// 0 is SWIM without suspicion (§3).
    pub suspicion: u8,
    /// The number of nodes, the last ones, that are initially outside the group.
    pub outside: u8,
    /// Whether the link between n0 and n1 is permanently broken in both directions.
    pub cut: bool,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

type Out = Outbox<Swim>;

impl Protocol for Swim {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Out) -> State {
        let me = out.me();
        let inside = out.cluster() - usize::from(self.outside);
        if me.index() >= inside {
            return State::new(Standing::Outside, vec![None; out.cluster()], me);
        }
        let first = State::new(Standing::Inside, Vec::new(), me).own();
        let known = Member { record: first, suspicion: 0, tells: 0 };
        let is_known = |node: NodeId| node != me && node.index() < inside;
        let members = out.nodes().map(|node| is_known(node).then_some(known)).collect();
        set_timer(out);
        State::new(Standing::Inside, members, me)
    }

    fn on_message(&self, state: &mut State, from: NodeId, message: Message, out: &mut Out) {
        if !state.is_member() {
            // A node that has left or not yet joined ignores all messages.
            return;
        }
        for rumor in message.rumors {
            self.on_rumor(state, rumor, out);
        }
        let me = out.me();
        match message.purpose {
            Purpose::Ping { asker } => {
                self.send(state, from, Purpose::Ack { target: me, asker }, out);
            }
            Purpose::Ack { target, asker } if asker == me => {
                if state.probe.target == target {
                    state.probe.phase = Phase::Over;
                }
            }
            Purpose::Ack { asker, .. } => self.send(state, asker, message.purpose, out),
            Purpose::PingRequest { .. } if self.bug == Some(Bug::RelayMissing) => {
                out.mark(Bug::RelayMissing.name());
            }
            Purpose::PingRequest { target } => {
                self.send(state, target, Purpose::Ping { asker: from }, out);
            }
            Purpose::Join if state.standing == Standing::Inside => self.welcome(state, from, out),
            // Two joining nodes cannot welcome each other, but have now learned of each other.
            Purpose::Join => {}
            Purpose::Welcome => state.standing = Standing::Inside,
            Purpose::Tell => {}
        }
    }

    /// Handles the ack timeout.
    fn on_timeout(&self, state: &mut State, Timer::Probe: Timer, out: &mut Out) {
        let Probe { target, phase } = state.probe;
        let record = state.knows(target).filter(|record| !record.is_gone());
        match (phase, record) {
            (Phase::Direct, Some(_)) if self.bug != Some(Bug::NoIndirect) => {
                self.probe_indirectly(state, target, out);
                return set_timer(out);
            }
            (Phase::Direct | Phase::Indirect, Some(record)) => {
                self.tick_suspicions(state, out);
                self.suspect(state, target, record, out);
            }
            // A dead member is pinged only directly, and its silence changes nothing.
            (Phase::Direct | Phase::Indirect, None) | (Phase::Over, _) => {
                self.tick_suspicions(state, out);
            }
        }
        self.probe_next(state, out);
        set_timer(out);
    }

    fn accepts(&self, _: NodeId, state: &State, input: &Input) -> bool {
        match input {
            Input::Join => !state.is_member(),
            Input::Leave => state.is_member(),
        }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Out) {
        match input {
            Input::Join => {
                // It may have been a member before, and others may remember that it left.
                state.incarnation = state.incarnation.next();
                self.join(state, out);
            }
            Input::Leave => {
                state.standing = Standing::Outside;
                let left = Rumor(out.me(), state.own());
                for other in state.others(|record| !record.is_gone()) {
                    self.transmit(
                        other,
                        Message { purpose: Purpose::Tell, rumors: vec![left] },
                        out,
                    );
                }
                let me = out.me();
                let cluster = out.cluster();
                let incarnation = state.incarnation;
                *state = State::new(Standing::Outside, vec![None; cluster], me);
                state.incarnation = incarnation;
                out.cancel_timer(Timer::Probe);
            }
        }
    }

    /// Only the incarnation and the membership status survive a crash. The next incarnation
    /// overrides all updates about earlier ones.
    fn restart(&self, crashed: &State, out: &mut Out) -> State {
        let mut state = State::new(crashed.standing, vec![None; out.cluster()], out.me());
        state.incarnation = crashed.incarnation;
        if state.is_member() {
            state.incarnation = state.incarnation.next();
            if out.triggers(self.bug, Bug::RestartIncarnationZero, Bug::name) {
                state.incarnation = Incarnation(0);
            }
            self.join(&mut state, out);
        }
        state
    }

    fn assumes(&self) -> Option<String> {
        self.cut.then(|| "the link between n0 and n1 is broken".to_string())
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        view::state(state, view);
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        Some(view::message(message))
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        view::event(event)
    }
}

impl Swim {
    /// Starts a period by probing the next member.
    fn probe_next(&self, state: &mut State, out: &mut Out) {
        if state.standing == Standing::Joining {
            return self.join(state, out);
        }
        if let Some(target) = self.next_target(state, out) {
            state.probe = Probe { target, phase: Phase::Direct };
            self.send(state, target, Purpose::Ping { asker: out.me() }, out);
        }
    }

    /// Returns the next target in round-robin order. That includes dead members, but not those that
    /// have left.
    fn next_target(&self, state: &State, out: &mut Out) -> Option<NodeId> {
        let forgotten = self.bug == Some(Bug::DeadForgotten);
        let is_eligible = |record: Record| match record.status {
            Status::Alive | Status::Suspect => true,
            Status::Dead => !forgotten,
            Status::Left => false,
        };
        if forgotten && !state.others(|record| record.status == Status::Dead).is_empty() {
            out.mark(Bug::DeadForgotten.name());
        }
        let others = state.others(is_eligible);
        let after = others.iter().find(|other| **other > state.probe.target);
        after.or(others.first()).copied()
    }

    /// Starts an indirect probe of `target`.
    fn probe_indirectly(&self, state: &mut State, target: NodeId, out: &mut Out) {
        state.probe.phase = Phase::Indirect;
        for other in state.others(|record| !record.is_gone()) {
            if other != target {
                self.send(state, other, Purpose::PingRequest { target }, out);
            }
        }
    }

    /// Suspects a target that has answered neither directly nor indirectly.
    fn suspect(&self, state: &mut State, target: NodeId, record: Record, out: &mut Out) {
        if self.bug == Some(Bug::NoIndirect) {
            out.mark(Bug::NoIndirect.name());
        }
        if self.bug == Some(Bug::NoSuspicion) {
            out.mark(Bug::NoSuspicion.name());
        }
        let suspected = self.suspicion > 0 && self.bug != Some(Bug::NoSuspicion);
        let status = if suspected { Status::Suspect } else { Status::Dead };
        self.apply_update(state, target, record.with_status(status), out);
    }

    /// Counts down suspicions at the end of a period, and declares a member dead when its count
    /// runs out.
    fn tick_suspicions(&self, state: &mut State, out: &mut Out) {
        for other in state.others(|_| true) {
            let Some(member) = &mut state.members[other.index()] else { continue };
            if member.suspicion > 0 {
                member.suspicion -= 1;
                if member.suspicion == 0 {
                    let dead = member.record.with_status(Status::Dead);
                    self.apply_update(state, other, dead, out);
                }
            }
        }
    }

    /// Announces this node to all others. This is repeated until a member welcomes it.
    fn join(&self, state: &mut State, out: &mut Out) {
        state.standing = Standing::Joining;
        let rumors = vec![Rumor(out.me(), state.own())];
        for other in out.peers() {
            self.transmit(other, Message { purpose: Purpose::Join, rumors: rumors.clone() }, out);
        }
        set_timer(out);
    }

    /// Sends a new member the membership list.
    fn welcome(&self, state: &State, newcomer: NodeId, out: &mut Out) {
        let known = out.nodes().filter_map(|node| Some(Rumor(node, state.knows(node)?)));
        let others = known.filter(|Rumor(node, _)| *node != newcomer);
        let rumors = others.chain([Rumor(out.me(), state.own())]).collect();
        self.transmit(newcomer, Message { purpose: Purpose::Welcome, rumors }, out);
    }
}

/// Sets the ack timeout.
fn set_timer(out: &mut Out) {
    out.set_timer(Timer::Probe, ACK_TIMEOUT..500.ms());
}
