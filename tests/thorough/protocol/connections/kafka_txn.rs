//! Kafka transactions, after KAFKA-17754. At a timeout, a client reconnects and retries. With the bug,
//! all transactions of a producer share an epoch, so a late request ends the next one. The repair has
//! an epoch for each transaction.

use splitbrain::*;

const PRODUCER: NodeId = NodeId(0);
const COORDINATOR: NodeId = NodeId(1);
const PARTITION: NodeId = NodeId(2);

#[data(Saved)]
pub struct Txns {
    bug: bool,
}

#[data(Copy, Saved)]
pub enum Outcome {
    Commit,
    Abort,
}

#[data(Copy, Saved)]
pub enum Call {
    AddPartition,
    Produce(usize),
    EndTxn(Outcome),
    Marker(Outcome),
}

#[data(Copy, Saved)]
pub enum Msg {
    Request { id: u32, epoch: u32, call: Call },
    Done(u32),
    Busy(u32),
}

#[data(Default)]
pub struct State {
    epoch: u32,
    id: u32,
    call: Option<(NodeId, Call)>,
    wanted: Vec<Outcome>,          // The producer.
    ongoing: bool,                 // The coordinator.
    records: Vec<Option<Outcome>>, // The partition.
}

#[data(Saved)]
pub enum Timer {
    Request,
    Backoff,
}

fn call(state: &mut State, to: NodeId, call: Call, out: &mut Outbox<Txns>) {
    state.id += 1;
    state.call = Some((to, call));
    resend(state, out);
}

fn resend(state: &State, out: &mut Outbox<Txns>) {
    let Some((to, call)) = state.call else { return };
    out.send(to, Msg::Request { id: state.id, epoch: state.epoch, call });
    out.set_timer(Timer::Request, 30.s());
}

fn back_off(out: &mut Outbox<Txns>) {
    out.cancel_timer(Timer::Request);
    out.set_timer(Timer::Backoff, 100.ms());
}

impl Protocol for Txns {
    type State = State;
    type Message = Msg;
    type Timer = Timer;
    type Input = Outcome;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> State {
        State::default()
    }

    fn restart(&self, state: &State, out: &mut Outbox<Self>) -> State {
        resend(state, out);
        state.clone()
    }

    fn accepts(&self, _: NodeId, state: &State, _: &Outcome) -> bool {
        state.call.is_none()
    }

    fn on_input(&self, state: &mut State, outcome: Outcome, out: &mut Outbox<Self>) {
        state.wanted.push(outcome);
        call(state, COORDINATOR, Call::AddPartition, out);
    }

    fn on_disconnect(&self, state: &mut State, peer: NodeId, out: &mut Outbox<Self>) {
        if state.call.is_some_and(|(to, _)| to == peer) {
            back_off(out)
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        if timer == Timer::Request {
            out.close(state.call.unwrap().0);
        }
        resend(state, out);
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Msg, out: &mut Outbox<Self>) {
        let bump = u32::from(!self.bug);
        match msg {
            Msg::Request { id, .. } if state.call.is_some() => out.send(from, Msg::Busy(id)),
            Msg::Request { id, epoch, call: request } => {
                match request {
                    _ if epoch < state.epoch => {}
                    Call::AddPartition => state.ongoing = true,
                    Call::EndTxn(outcome) => {
                        if state.ongoing {
                            state.ongoing = false;
                            call(state, PARTITION, Call::Marker(outcome), out)
                        }
                    }
                    Call::Produce(sequence) => {
                        if sequence == state.records.len() {
                            state.records.push(None)
                        }
                    }
                    Call::Marker(outcome) => {
                        for record in &mut state.records {
                            record.get_or_insert(outcome);
                        }
                        state.epoch += bump
                    }
                }
                out.send(from, Msg::Done(id));
            }
            Msg::Done(id) | Msg::Busy(id) if id != state.id || state.call.is_none() => {}
            Msg::Busy(_) => back_off(out),
            Msg::Done(_) => {
                out.cancel_timer(Timer::Request);
                out.cancel_timer(Timer::Backoff);
                match state.call.take().unwrap().1 {
                    Call::AddPartition => {
                        call(state, PARTITION, Call::Produce(state.wanted.len() - 1), out)
                    }
                    Call::Produce(n) => {
                        call(state, COORDINATOR, Call::EndTxn(state.wanted[n]), out)
                    }
                    Call::EndTxn(_) | Call::Marker(_) => state.epoch += bump,
                }
            }
        }
    }
}

fn as_asked(_: &Txns, nodes: &Nodes<Txns>) -> InvariantResult {
    for (n, (wanted, got)) in nodes[0].state.wanted.iter().zip(&nodes[2].state.records).enumerate()
    {
        if got.is_some_and(|got| got != *wanted) {
            return violated(format!("transaction {n} should {wanted:?}, but got {got:?}"));
        }
    }
    Ok(())
}

pub fn scenario(bug: bool) -> Scenario<Txns> {
    Scenario::new("kafka_txn", Txns { bug }, 3)
        .names(&["producer", "coordinator", "partition"])
        .client([Outcome::Commit, Outcome::Abort, Outcome::Commit].map(|o| (To::Node(PRODUCER), o)))
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash([COORDINATOR, PARTITION])
        .invariant(Invariant::nodes(
            "as-asked",
            "A transaction ends as its producer asks.",
            as_asked,
        ))
        .goal(Goal::<Txns>::nodes("ended", "All three end.", |_, nodes| {
            nodes[2].state.records.iter().flatten().count() == 3
        }))
}
