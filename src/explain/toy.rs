//! A naive leader election for the tests of this module.
//!
//! A node whose timer fires requests votes, and becomes leader with a majority. Votes are kept only
//! in memory, so a restarted node can vote twice in one term.

use crate::explain::change::NodeChange;
use crate::explain::label::StepLabel;
use crate::explain::{RenderedStep, StepKind};
use crate::invariants::{Agreement, InvariantResult};
use crate::protocol::{NodeId, Protocol, Units};
use crate::scenario::invariant::Observed;
use crate::scenario::{Clocks, Faults, TimerBound, To};
use crate::util::changes::{ParsedDebug, TRACE_WIDTH};
use crate::{Act, Invariant, Outbox, Scenario, Step};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Naive;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct State {
    term: u64,
    voted_for: Option<NodeId>,
    role: Role,
    log: Vec<(u64, Command)>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Role {
    Follower,
    Candidate { votes: Vec<NodeId> },
    Leader,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Command(pub(crate) String);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Message {
    RequestVote { term: u64 },
    Vote { term: u64 },
    Append { term: u64, index: usize, command: Command },
    Ping,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Timer {
    Election,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Input {
    Put(Command),
    Panic,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Event {
    Elected { term: u64 },
}

impl Protocol for Naive {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        out.set_timer(Timer::Election, 150.ms()..300.ms());
        if out.me() == NodeId(2) {
            out.send(NodeId(0), Message::Ping);
        }
        State { term: 0, voted_for: None, role: Role::Follower, log: Vec::new() }
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match (&mut state.role, message) {
            (_, Message::RequestVote { term }) => {
                if term > state.term {
                    state.term = term;
                    state.voted_for = None;
                    state.role = Role::Follower;
                }
                if term == state.term && state.voted_for.is_none_or(|node| node == from) {
                    state.voted_for = Some(from);
                    out.cancel_timer(Timer::Election);
                    out.send(from, Message::Vote { term });
                }
            }
            (Role::Candidate { votes }, Message::Vote { term }) if term == state.term => {
                if !votes.contains(&from) {
                    votes.push(from);
                }
                if votes.len() * 2 > out.cluster() {
                    state.role = Role::Leader;
                    out.emit(Event::Elected { term });
                }
            }
            (_, Message::Append { term, command, .. }) => state.log.push((term, command)),
            // Late votes and pings need no action.
            (_, Message::Vote { .. } | Message::Ping) => {}
        }
    }

    fn on_timeout(&self, state: &mut State, _: Timer, out: &mut Outbox<Self>) {
        state.term += 1;
        state.voted_for = Some(out.me());
        state.role = Role::Candidate { votes: vec![out.me()] };
        out.broadcast(Message::RequestVote { term: state.term });
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        match input {
            Input::Put(command) => {
                let term = state.term;
                let index = state.log.len();
                state.log.push((term, command.clone()));
                out.broadcast(Message::Append { term, index, command });
            }
            Input::Panic => panic!("asked to"),
        }
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        out.set_timer(Timer::Election, 150.ms()..300.ms());
        State { term: crashed.term, role: Role::Follower, voted_for: None, log: Vec::new() }
    }
}

fn one_leader(
    leaders: &mut Agreement<u64, NodeId>,
    observed: &Observed<'_, Naive>,
) -> InvariantResult {
    match observed {
        Observed::Event { node, event: Event::Elected { term }, .. } => {
            leaders.agree_named("term", "leader", *term, *node)
        }
        Observed::Input { .. } | Observed::Crash { .. } | Observed::Restart { .. } => Ok(()),
    }
}

/// Returns a cluster in which one node may crash and restart.
pub(crate) fn scenario(nodes: usize) -> Scenario<Naive> {
    Scenario::new("naive-election", Naive, nodes)
        .timer("elections", |_| true, TimerBound::Times(2))
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, duplicates: 1, ..Faults::NONE })
        .clocks(Clocks { of: vec![NodeId(0)], until: 3, apart: 5, tick: 1.s() })
        .client([(To::Any, Input::Put(Command("x".to_string())))])
        .invariant(Invariant::history(
            "election-safety",
            "At most one leader is elected in a term.",
            Agreement::new(),
            one_leader,
        ))
}

pub(crate) fn deliver(to: u8, from: u8, message: Message) -> Step<Naive> {
    Step::new(NodeId(to), Act::Deliver { from: NodeId(from), message })
}

pub(crate) fn step(node: u8, act: Act<Naive>) -> Step<Naive> {
    Step::new(NodeId(node), act)
}

/// Returns a trace that elects two leaders in term 1 and has a step of every kind.
pub(crate) fn two_leaders() -> Vec<Step<Naive>> {
    let request = || Message::RequestVote { term: 1 };
    let vote = || Message::Vote { term: 1 };
    let put = Input::Put(Command("a somewhat longer command".to_string()));
    let client = crate::ClientId(0);
    vec![
        step(0, Act::Timeout(Timer::Election)),
        deliver(0, 2, Message::Ping),
        step(1, Act::Duplicate { from: NodeId(0), message: request() }),
        deliver(1, 0, request()),
        step(0, Act::Tick),
        step(2, Act::Drop { from: NodeId(0), message: request() }),
        deliver(0, 1, vote()),
        step(0, Act::Input { client, input: put.clone() }),
        deliver(
            2,
            0,
            Message::Append {
                term: 1,
                index: 0,
                command: Command("a somewhat longer command".to_string()),
            },
        ),
        step(1, Act::Crash),
        step(2, Act::Timeout(Timer::Election)),
        step(1, Act::Restart),
        deliver(1, 2, request()),
        deliver(2, 1, vote()),
    ]
}

/// Compares `actual` with a file under `goldens/`.
#[track_caller]
pub(crate) fn golden(name: &str, actual: &str) {
    test_support::golden::golden(&format!("src/explain/goldens/{name}"), actual);
}

/// Returns a delivery of `subject` that changes the printed state from `old` to `new`.
pub(crate) fn rendered_step(subject: &str, old: &str, new: &str) -> RenderedStep {
    let [old, new] = [old, new].map(|state| ParsedDebug::new(&format_args!("{state}")));
    let changes = old.changes_within(&new, TRACE_WIDTH).into_iter();
    let label = StepLabel { verb: "deliver".to_string(), ..StepLabel::default() };
    RenderedStep {
        diffs: changes.map(|change| NodeChange::of_state(change, false)).collect(),
        ..RenderedStep::new(1, 0, StepKind::Deliver, subject.to_string(), label)
    }
}
