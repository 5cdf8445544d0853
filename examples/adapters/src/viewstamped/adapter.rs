//! The protocol and its scenario.

use splitbrain::adapters::Keyed;
use splitbrain::{
    Faults, Goal, Invariant, InvariantResult, NodeId, Nodes, Nothing, Outbox, Protocol,
    RandomInputs, Scenario, To, Units, data, violated,
};
use splitbrain_process::sealed::{Machine, Sealed};

use super::server::{Payload, REPLICAS, Server};

#[data]
pub enum Trigger {
    Recover,
    Request(u32),
    Message(Keyed<Payload>),
    Idle,
}

#[data]
pub struct View {
    primary: bool,
    applied: Vec<u32>,
}

impl Machine for Server {
    type Start = NodeId;
    type Event = Trigger;
    type Answer = Vec<(usize, Payload)>;
    type View = View;

    fn start(me: &NodeId) -> Server {
        Server::new(me.index())
    }
    fn step(&mut self, event: &Trigger) -> Self::Answer {
        match event {
            Trigger::Recover => self.recover(),
            Trigger::Request(value) => self.request(*value),
            Trigger::Message(message) => self.receive(message),
            Trigger::Idle => self.idle(),
        }
        self.take_messages()
    }
    fn view(&self) -> View {
        View { primary: self.is_primary(), applied: self.applied() }
    }
}

#[data(Copy, Saved)]
pub struct Viewstamped;

#[data(Copy, Saved)]
pub struct Idle;

impl Protocol for Viewstamped {
    type State = Sealed<Server>;
    type Message = Keyed<Payload>;
    type Timer = Idle;
    type Input = u32;
    type Event = Nothing;

    fn random_inputs(&self) -> Option<RandomInputs<u32>> {
        Some(RandomInputs::new(1..1000_u32))
    }
    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        let server = Sealed::new(out.me(), out);
        set_timer(&server, out);
        server
    }
    fn on_input(&self, server: &mut Self::State, value: u32, out: &mut Outbox<Self>) {
        call(server, Trigger::Request(value), out);
    }
    fn on_message(
        &self,
        server: &mut Self::State,
        _: NodeId,
        message: Self::Message,
        out: &mut Outbox<Self>,
    ) {
        call(server, Trigger::Message(message), out);
    }
    fn on_timeout(&self, server: &mut Self::State, _: Idle, out: &mut Outbox<Self>) {
        call(server, Trigger::Idle, out);
    }
    fn restart(&self, _: &Self::State, out: &mut Outbox<Self>) -> Self::State {
        let mut server = Sealed::new(out.me(), out);
        call(&mut server, Trigger::Recover, out);
        server
    }
}

fn call(server: &mut Sealed<Server>, event: Trigger, out: &mut Outbox<Viewstamped>) {
    for (to, message) in server.step(event) {
        out.send(NodeId::at(to), Keyed::new(message));
    }
    set_timer(server, out);
}

fn set_timer(server: &Sealed<Server>, out: &mut Outbox<Viewstamped>) {
    out.set_timer(Idle, if server.view().primary { 50.ms() } else { 500.ms() });
}

fn agreement(_: &Viewstamped, nodes: &Nodes<Viewstamped>) -> InvariantResult {
    for pair @ [a, b] in [[0, 1], [0, 2], [1, 2]] {
        let [one, other] = pair.map(|index: usize| &nodes[index].state.view().applied);
        if !one.starts_with(other) && !other.starts_with(one) {
            return violated(format!("n{a} has applied {one:?}, and n{b} {other:?}"));
        }
    }
    Ok(())
}

pub fn scenario() -> Scenario<Viewstamped> {
    Scenario::new("viewstamped", Viewstamped, REPLICAS)
        .client([(To::Any, 1), (To::Any, 2), (To::Any, 3)])
        .faults(Faults { drops: 1, crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash([NodeId(0)]) // The protocol tolerates one failure.
        .invariant(Invariant::nodes("agreement", "Replicas apply the same requests.", agreement))
        .goal(Goal::<Viewstamped>::node("applied", "A request is applied.", |node| {
            !node.state.view().applied.is_empty()
        }))
}
