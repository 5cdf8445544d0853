//! Paxos as Lamport specified it in TLA+, compared with the published number of states.
//!
//! The source is `PaxosHowToWinATuringAward/Paxos.tla` in tlaplus/Examples, with the model
//! `MCPaxosTiny`: ballots 0 and 1, three acceptors of which any two are a quorum, and two values.
//! That repository's `manifest.json` gives TLC's result: 3,921 distinct states and depth 17, which
//! counts the initial state.
//!
//! The specification differs from the model `paxos`. Each ballot has a leader that immediately
//! knows every message sent to it, and messages form one set from which nothing is removed. So
//! receiving a promise is not a step, and `Phase2a` reads the set. Its actions map as follows:
//!
//! | `Paxos.tla` | here |
//! |---|---|
//! | `Phase1a(b)`, repeatedly | a timer of the leader of b, always set |
//! | `Phase1b(a)`, `Phase2b(a)` | deliveries on set links |
//! | `Phase2a(b, v)` | an input of the leader of b, offered if promises show v to be safe |
//!
//! The promises and votes in the set are stored at the acceptor that sent them, where the input
//! guard can read them. TLC reports 23,563 states generated. These are our 22,994 transitions
//! without obsolete messages (which are not enabled there), the initial state, and 568 more because
//! TLC counts `Phase2a` once for each quorum, and each promise in it, that shows v to be safe.

use std::collections::BTreeSet;

use splitbrain::explore::Limits;
use splitbrain::invariants::Agreement;
use splitbrain::{
    Goal, Invariant, Links, NodeId, Nodes, Observed, Outbox, Protocol, Scenario, Span, To, data,
};
use test_support::engine::run_search;

const ACCEPTORS: usize = 3;

type Ballot = u8;
type Value = u8;

#[data]
struct Specification;

#[data]
enum State {
    Acceptor(Acceptor),
    Leader(Leader),
}

#[data(Default)]
struct Acceptor {
    /// `maxBal`.
    highest: Option<Ballot>,
    /// `maxVBal` and `maxVal`.
    voted: Option<(Ballot, Value)>,
    /// Its "1b" messages: each ballot, and the vote that it reported.
    promises: BTreeSet<(Ballot, Option<(Ballot, Value)>)>,
    /// Its "2b" messages.
    votes: BTreeSet<(Ballot, Value)>,
}

#[data(Default)]
struct Leader {
    /// Whether it has sent its "1a" message.
    began: bool,
    /// Its "2a" message.
    proposed: Option<Value>,
}

#[data]
enum Message {
    Phase1a(Ballot),
    Phase2a(Ballot, Value),
}

#[data]
struct Phase1a;

#[data]
struct Phase2a(Value);

#[data]
struct Voted(Ballot, Value);

fn ballot_of(leader: NodeId) -> Ballot {
    leader.0 - ACCEPTORS as u8
}

fn acceptors() -> impl Iterator<Item = NodeId> {
    (0..ACCEPTORS).map(NodeId::at)
}

impl Protocol for Specification {
    type State = State;
    type Message = Message;
    type Timer = Phase1a;
    type Input = Phase2a;
    type Event = Voted;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me().index() < ACCEPTORS {
            return State::Acceptor(Acceptor::default());
        }
        out.set_timer(Phase1a, Span::millis(1));
        State::Leader(Leader::default())
    }

    fn on_message(&self, state: &mut State, _: NodeId, message: Message, out: &mut Outbox<Self>) {
        let State::Acceptor(acceptor) = state else { unreachable!("leaders are sent nothing") };
        match message {
            Message::Phase1a(ballot) if Some(ballot) > acceptor.highest => {
                acceptor.highest = Some(ballot);
                acceptor.promises.insert((ballot, acceptor.voted));
            }
            Message::Phase2a(ballot, value) if Some(ballot) >= acceptor.highest => {
                acceptor.highest = Some(ballot);
                acceptor.voted = Some((ballot, value));
                if acceptor.votes.insert((ballot, value)) {
                    out.emit(Voted(ballot, value));
                }
            }
            // Not enabled.
            Message::Phase1a(_) | Message::Phase2a(..) => {}
        }
    }

    fn on_timeout(&self, state: &mut State, Phase1a: Phase1a, out: &mut Outbox<Self>) {
        let State::Leader(leader) = state else { unreachable!("acceptors have no timer") };
        leader.began = true;
        out.set_timer(Phase1a, Span::millis(1));
        let ballot = ballot_of(out.me());
        acceptors().for_each(|acceptor| out.send(acceptor, Message::Phase1a(ballot)));
    }

    fn accepts(&self, _: NodeId, state: &State, _: &Phase2a) -> bool {
        matches!(state, State::Leader(Leader { proposed: None, .. }))
    }

    fn on_input(&self, state: &mut State, Phase2a(value): Phase2a, out: &mut Outbox<Self>) {
        let State::Leader(leader) = state else { unreachable!("acceptors do not accept it") };
        leader.proposed = Some(value);
        let ballot = ballot_of(out.me());
        acceptors().for_each(|acceptor| out.send(acceptor, Message::Phase2a(ballot, value)));
    }

    fn ignores(&self, _: NodeId, state: &State, _: NodeId, message: &Message) -> bool {
        match (state, message) {
            (State::Acceptor(acceptor), Message::Phase1a(ballot)) => {
                Some(*ballot) <= acceptor.highest
            }
            (State::Acceptor(acceptor), Message::Phase2a(ballot, _)) => {
                Some(*ballot) < acceptor.highest
            }
            (State::Leader(_), _) => false,
        }
    }
}

/// Whether promises of a quorum show that a value is safe in a leader's ballot: the second conjunct
/// of `Phase2a`.
fn is_safe(nodes: &Nodes<Specification>, leader: NodeId, Phase2a(value): &Phase2a) -> bool {
    let promise = |acceptor: NodeId| match &nodes[acceptor.index()].state {
        State::Acceptor(acceptor) => {
            let mut sent = acceptor.promises.iter();
            sent.find(|(ballot, _)| *ballot == ballot_of(leader)).map(|(_, voted)| *voted)
        }
        State::Leader(_) => unreachable!("acceptors come first"),
    };
    let promises: Vec<Option<(Ballot, Value)>> = acceptors().filter_map(promise).collect();
    let pairs = (0..promises.len()).flat_map(|one| (0..one).map(move |other| (one, other)));
    pairs.map(|(one, other)| promises[one].max(promises[other])).any(|highest| match highest {
        Some((_, voted)) => voted == *value,
        None => true,
    })
}

/// The ballot, value and voter of each vote.
type Votes = BTreeSet<(Ballot, Value, NodeId)>;

/// Returns the scenario with `ballots` ballots, numbered from 0.
fn scenario(ballots: u8) -> Scenario<Specification> {
    let nodes = ACCEPTORS + usize::from(ballots);
    let mut scenario = Scenario::new("paxos-tla", Specification, nodes)
        .links(Links::Set)
        .input_guard(is_safe)
        .invariant(Invariant::nodes("agreement", "At most one value is chosen.", |_, nodes| {
            let votes: Votes = acceptors()
                .flat_map(|acceptor| match &nodes[acceptor.index()].state {
                    State::Acceptor(voter) => {
                        let votes = voter.votes.iter();
                        votes.map(|vote| (vote.0, vote.1, acceptor)).collect::<Vec<_>>()
                    }
                    State::Leader(_) => Vec::new(),
                })
                .collect();
            let mut chosen = Agreement::<(), Value>::new();
            votes.iter().try_for_each(|(ballot, value, _)| {
                let matching = votes.iter().filter(|vote| (vote.0, vote.1) == (*ballot, *value));
                match matching.count() {
                    0 | 1 => Ok(()),
                    _ => chosen.agree((), *value),
                }
            })
        }))
        .goal(Goal::seen(
            "voted-in-the-last-ballot",
            "An acceptor votes in ballot 1.",
            |_, observed| matches!(observed, Observed::Event { event: Voted(1, _), .. }),
        ));
    for leader in (ACCEPTORS..nodes).map(NodeId::at) {
        for value in 1..=2 {
            scenario = scenario.client([(To::Node(leader), Phase2a(value))]);
        }
    }
    scenario
}

#[test]
fn the_state_count_is_the_published_one() {
    for (full, transitions) in [(true, 51_506), (false, 22_994)] {
        let limits = Limits { keep_obsolete: full, ..Limits::default() };
        let report = run_search(&scenario(2), &limits);
        assert!(report.verdict.holds(), "{}", report.verdict);
        let counts = (report.states, report.transitions, report.depth());
        assert_eq!(counts, (3_921, transitions, 16), "in full: {full}");
    }
}
