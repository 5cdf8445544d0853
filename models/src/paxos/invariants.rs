//! The invariants and goals of Paxos (the three requirements of §2.1, and what they rest on).

use splitbrain::invariants::{Agreement, Validity};
use splitbrain::play::remark;
use splitbrain::{
    Goal, Invariant, InvariantError, NodeId, Observed, RecoveryConfig, data, violated,
};

use super::{Event, Paxos, Phase, Propose, Proposer, State, Value, Vote};
use crate::parts::ballot::Ballot;
use crate::parts::quorum::{Phases, QuorumSystem};

/// Returns all safety invariants for these quorums.
pub(super) fn all(phases: &Phases) -> Vec<Invariant<Paxos>> {
    let votes = Votes::new(phases.accept.clone());
    vec![
        validity(),
        agreement(votes.clone()),
        learned_is_chosen(votes),
        learners_agree(),
        one_value_per_ballot(),
    ]
}

/// The monitor's record of votes and of what they have chosen, which no single node knows.
///
/// Votes for an already chosen value are not kept, because they cannot change anything.
#[data]
pub struct Votes {
    quorums: QuorumSystem,
    /// The proposals that may still be chosen, sorted, each with its sorted voters.
    open: Vec<(Vote, Vec<NodeId>)>,
    /// The chosen values, in the order in which they were chosen.
    chosen: Vec<Value>,
}

impl Votes {
    /// Creates an empty record, in which one of `quorums` chooses a proposal.
    pub fn new(quorums: QuorumSystem) -> Votes {
        Votes { quorums, open: Vec::new(), chosen: Vec::new() }
    }

    /// Records an acceptor's vote. Votes of different ballots do not add up, even for the same
    /// value.
    pub fn cast(&mut self, voter: NodeId, vote: Vote) {
        self.count(voter, vote);
    }

    /// Records a vote, and returns the voters if it chooses a new value.
    fn count(&mut self, voter: NodeId, vote: Vote) -> Option<Vec<NodeId>> {
        if self.chosen.contains(&vote.value) {
            return None;
        }
        let index = match self.open.binary_search_by_key(&vote, |(open, _)| *open) {
            Ok(index) => index,
            Err(index) => {
                self.open.insert(index, (vote, Vec::new()));
                index
            }
        };
        let voters = &mut self.open[index].1;
        if let Err(index) = voters.binary_search(&voter) {
            voters.insert(index, voter);
        }
        if !self.quorums.is_quorum(voters) {
            return None;
        }

        let voters = std::mem::take(voters);
        self.chosen.push(vote.value);
        self.open.retain(|(open, _)| open.value != vote.value);
        Some(voters)
    }

    /// Returns the values chosen so far. More than one violates agreement, which is checked
    /// elsewhere.
    pub fn chosen(&self) -> &[Value] {
        &self.chosen
    }
}

/// "Only a value that has been proposed may be chosen" (§2.1). It is checked on acceptance, because
/// nothing prevents an accepted value from being chosen.
fn validity() -> Invariant<Paxos> {
    Invariant::history(
        "validity",
        "Only a value that a client submitted is accepted, and so only such a value can be chosen.",
        Validity::<Value>::new(),
        |proposed, observed| match observed {
            Observed::Input { input: Propose(value), .. } => {
                proposed.propose(*value);
                Ok(())
            }
            Observed::Event { node, event: Event::Accepted(vote), .. } => {
                proposed.decide(&vote.value).map_err(|_| {
                    InvariantError::new(format!(
                        "{node} accepts {} in ballot {}, which no client has asked for",
                        vote.value, vote.ballot
                    ))
                })
            }
            _ => Ok(()),
        },
    )
}

/// "Only a single value is chosen" (§2.1), by the votes, whether or not anybody has learned of it.
fn agreement(votes: Votes) -> Invariant<Paxos> {
    Invariant::history(
        "agreement",
        "At most one value is ever chosen: accepted by a quorum in one ballot.",
        votes,
        |votes, observed| {
            let Observed::Event { node, event: Event::Accepted(vote), .. } = observed else {
                return Ok(());
            };
            if let Some(voters) = votes.count(*node, *vote) {
                let Vote { ballot, value } = vote;
                remark(|| {
                    format!("{value} is chosen: {voters:?} have accepted it in ballot {ballot}")
                });
            }
            match votes.chosen() {
                [first, .., second] => violated(format!(
                    "{second} is chosen in ballot {} by the vote of {node}, but {first} was chosen \
                     before",
                    vote.ballot
                )),
                [_] | [] => Ok(()),
            }
        },
    )
}

/// "A process never learns that a value has been chosen unless it actually has been" (§2.1).
fn learned_is_chosen(votes: Votes) -> Invariant<Paxos> {
    Invariant::history(
        "learned-is-chosen",
        "A proposer learns only what is chosen.",
        votes,
        |votes, observed| match observed {
            Observed::Event { node, event: Event::Accepted(vote), .. } => {
                votes.cast(*node, *vote);
                Ok(())
            }
            Observed::Event { node, event: Event::Learned(value), .. }
                if !votes.chosen().contains(value) =>
            {
                violated(format!(
                    "{node} learns {value}, which no quorum has accepted in one ballot"
                ))
            }
            _ => Ok(()),
        },
    )
}

/// No two learners learn different values, nor does one of them at different times.
fn learners_agree() -> Invariant<Paxos> {
    Invariant::history(
        "learners-agree",
        "All learners learn the same value.",
        Agreement::<(), Value>::new(),
        |learned, observed| match observed {
            Observed::Event { node, event: Event::Learned(value), .. } => {
                learned.agree_or((), *value, |(), first, second| {
                    format!("{node} learns {second}, but {first} was learned before")
                })
            }
            _ => Ok(()),
        },
    )
}

/// "Different proposals have different numbers" (§2.2).
fn one_value_per_ballot() -> Invariant<Paxos> {
    Invariant::history(
        "one-value-per-ballot",
        "At most one value is proposed in a ballot.",
        Agreement::<Ballot, Value>::new(),
        |proposed, observed| match observed {
            Observed::Event { event: Event::Proposed { proposal, .. }, .. } => {
                proposed.agree_named("ballot", "value", proposal.ballot, proposal.value)
            }
            _ => Ok(()),
        },
    )
}

/// No proposer retries forever.
pub(super) fn eventually_learned() -> Invariant<Paxos> {
    Invariant::recovers(
        "learned-in-the-end",
        "Without further faults, each proposer with a request eventually learns the chosen value, \
         unless it has crashed since.",
        RecoveryConfig::default(),
        |_, nodes| {
            for (index, node) in nodes.iter().enumerate().filter(|(_, node)| node.up) {
                let State::Proposer(proposer) = &node.state else { continue };
                if !matches!(proposer.phase, Phase::Idle | Phase::Learned(_)) {
                    let me = NodeId::at(index);
                    return violated(format!("{me} has not learned what is chosen"));
                }
            }
            Ok(())
        },
    )
    .despite_loss()
}

/// Only a higher ballot can make a ballot fail. A check of recovery cannot report endless retries as
/// a loop, because ballots grow.
pub(super) fn highest_ballot_wins() -> Invariant<Paxos> {
    Invariant::<Paxos>::quiescent(
        "highest-ballot-wins",
        "When each message has arrived exactly once and no node has crashed, the proposer with the \
         highest ballot has learned the chosen value.",
        |_, nodes| {
            let proposers = nodes.iter().filter_map(|node| match &node.state {
                State::Proposer(proposer) => Some(proposer),
                State::Acceptor(_) => None,
            });
            match proposers.max_by_key(|proposer| proposer.ballot) {
                Some(highest) if !matches!(highest.phase, Phase::Idle | Phase::Learned(_)) => {
                    violated(format!("ballot {} failed, although none is higher", highest.ballot))
                }
                _ => Ok(()),
            }
        },
    )
}

/// A value is learned, so it was chosen.
pub(super) fn learned() -> Goal<Paxos> {
    Goal::event("value-chosen", "A value is chosen, and a proposer learns it.", |event| {
        matches!(event, Event::Learned(_))
    })
}

/// A proposer adopts a reported value instead of its own.
pub(super) fn adopted() -> Goal<Paxos> {
    Goal::seen(
        "value-adopted",
        "A proposer adopts an acceptor's value instead of its own.",
        |_, observed| {
            matches!(
                observed,
                Observed::Event {
                    event: Event::Proposed { proposal, adopted: true },
                    state: State::Proposer(proposer),
                    ..
                } if proposal.value != proposer.own
            )
        },
    )
}

/// A rejected proposer tries a higher ballot.
pub(super) fn retried_after_nack() -> Goal<Paxos> {
    Goal::event(
        "nack-heeded",
        "A rejected proposer starts a ballot above the one that preempted it.",
        |event| matches!(event, Event::TriedHigher { .. }),
    )
}

/// The start of the duel of §2.4. Two accepted values show that both first ballots got to phase 2,
/// and that neither has chosen its value.
pub(super) fn duel() -> Goal<Paxos> {
    Goal::nodes(
        "proposers-duel",
        "Two proposers preempt each other in turn: each completes phase 1, and only a minority \
         accepts its proposal.",
        |paxos, nodes| {
            let (mut votes, mut proposers) = (Vec::new(), Vec::new());
            for (id, node) in (0..).map(NodeId).zip(nodes) {
                match &node.state {
                    State::Acceptor(acceptor) => votes.extend(acceptor.accepted.zip(Some(id))),
                    State::Proposer(proposer) => proposers.push(proposer),
                }
            }
            let is_open = |(vote, _): &(Vote, NodeId)| {
                let voters = votes.iter().filter(|(other, _)| other == vote).map(|(_, id)| *id);
                vote.ballot.round == 1 && !paxos.phases.accept.is_quorum(&Vec::from_iter(voters))
            };
            let has_preempted = |winner: &&Proposer| {
                matches!(winner.phase, Phase::Proposing { .. })
                    && winner.ballot.round > 1
                    && proposers.iter().any(|it| it.phase == Phase::Refused { by: winner.ballot })
            };
            votes.iter().any(|(vote, _)| vote.value != votes[0].0.value)
                && votes.iter().all(is_open)
                && proposers.iter().any(has_preempted)
        },
    )
}

/// An acceptor restarts with its accepted value.
pub(super) fn vote_survives_restart() -> Goal<Paxos> {
    Goal::seen(
        "vote-survives-restart",
        "An acceptor restarts and remembers the value that it accepted.",
        |_, observed| {
            matches!(
                observed,
                Observed::Restart { state: State::Acceptor(acceptor), .. }
                    if acceptor.accepted.is_some()
            )
        },
    )
}

/// A restarted proposer remembers its last ballot, which it must not reuse.
pub(super) fn ballot_survives_restart() -> Goal<Paxos> {
    Goal::seen(
        "ballot-survives-restart",
        "A proposer restarts and remembers its ballot.",
        |_, observed| {
            matches!(
                observed,
                Observed::Restart { state: State::Proposer(proposer), .. }
                    if proposer.ballot != Ballot::NONE
            )
        },
    )
}
