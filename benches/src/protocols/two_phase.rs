//! Two-phase commit, following `TwoPhase.tla`.
//!
//! The specification accompanies Gray and Lamport, *Consensus on Transaction Commit* (2006).
//! Resource managers prepare or abort spontaneously. The transaction manager commits when it knows
//! that all are prepared, and may abort at any time before. Messages form a set that only grows, so
//! receiving a message again is also a step.
//!
//! The states and transitions correspond one to one with those of the specification:
//!
//! | `TwoPhase.tla` | here |
//! |---|---|
//! | `RMPrepare(r)`, `RMChooseToAbort(r)` | timers of r, set while it is working |
//! | `TMCommit`, `TMAbort` | timers of the manager, set while each is enabled |
//! | `RMRcvCommitMsg(r)`, `RMRcvAbortMsg(r)` | repeatable deliveries on set links |
//! | `TMRcvPrepared(r)`, the first time | a client input, enabled once r has prepared |
//! | `TMRcvPrepared(r)`, later | a timer of the manager, set until it decides |
//!
//! `TMRcvPrepared` is not a delivery, because the specification disables it after the decision,
//! whereas a message on set links can always be delivered. Instead, each resource manager records
//! that it has prepared, and the input's guard reads that flag.
//!
//! 3 resource managers give 288 states and 1,145 transitions (TLC reports 1,146, including the
//! initial state). 8 give 1,745,408 and 18,507,777, and 9 give 10,340,352 and 123,558,401.
//!
//! Not modelled: crashes. Loss is covered by messages that are never received.

use std::collections::BTreeSet;

use splitbrain::invariants::Agreement;
use splitbrain::{
    Goal, Invariant, Links, Node, NodeId, Observed, Outbox, Protocol, Scenario, Span, To,
};

/// Two-phase commit. Node n0 is the transaction manager, the others are resource managers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TwoPhase;

/// The transaction manager.
pub const MANAGER: NodeId = NodeId(0);

/// The state of the transaction manager.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Manager {
    /// The decision, once it is made.
    decided: Option<Decision>,
    /// The resource managers it knows to be prepared.
    prepared: BTreeSet<NodeId>,
}

/// The state of a resource manager.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Resource {
    phase: Phase,
    /// Whether it has announced that it is prepared.
    announced: bool,
}

/// The phase of a resource manager.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Phase {
    /// It can still prepare or abort.
    Working,
    /// It has promised to follow the decision.
    Prepared,
    /// It has committed.
    Committed,
    /// It has aborted.
    Aborted,
}

/// The state of a node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum State {
    /// The transaction manager.
    Manager(Manager),
    /// A resource manager.
    Resource(Resource),
}

/// The decision that the transaction manager broadcasts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Decision {
    /// All commit.
    Commit,
    /// All abort.
    Abort,
}

/// A spontaneous action. Its timer is set exactly while the action is enabled.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// A resource manager prepares.
    Prepare,
    /// A resource manager aborts.
    ChooseToAbort,
    /// The transaction manager decides.
    Decide(Decision),
    /// The transaction manager receives a resource manager's announcement again.
    ReceiveAgain(NodeId),
}

/// The input by which the transaction manager learns that a resource manager is prepared.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Prepared(NodeId);

/// An arbitrary delay. Exploration depends only on which timers are set.
const DELAY: Span = Span::millis(1);

impl Protocol for TwoPhase {
    type State = State;
    type Message = Decision;
    type Timer = Timer;
    type Input = Prepared;
    type Event = Decision;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == MANAGER {
            out.set_timer(Timer::Decide(Decision::Abort), DELAY);
            return State::Manager(Manager { decided: None, prepared: BTreeSet::new() });
        }
        out.set_timer(Timer::Prepare, DELAY);
        out.set_timer(Timer::ChooseToAbort, DELAY);
        State::Resource(Resource { phase: Phase::Working, announced: false })
    }

    /// A resource manager follows the decision, whatever its current phase.
    fn on_message(
        &self,
        state: &mut State,
        _from: NodeId,
        decision: Decision,
        out: &mut Outbox<Self>,
    ) {
        let State::Resource(resource) = state else {
            unreachable!("nobody sends {decision:?} to the manager")
        };
        let phase = match decision {
            Decision::Commit => Phase::Committed,
            Decision::Abort => Phase::Aborted,
        };
        resource.enter(phase, out);
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match (&mut *state, timer) {
            (State::Resource(resource), Timer::Prepare) => {
                resource.enter(Phase::Prepared, out);
                resource.announced = true;
            }
            (State::Resource(resource), Timer::ChooseToAbort) => {
                resource.enter(Phase::Aborted, out);
            }
            (State::Manager(manager), Timer::Decide(decision)) => manager.decide(decision, out),
            (State::Manager(_), Timer::ReceiveAgain(_)) => out.set_timer(timer, DELAY),
            (state, timer) => unreachable!("nobody sets {timer:?} at {state:?}"),
        }
    }

    fn on_input(&self, state: &mut State, Prepared(from): Prepared, out: &mut Outbox<Self>) {
        let State::Manager(manager) = state else {
            unreachable!("only the manager receives inputs")
        };
        manager.prepared.insert(from);
        out.set_timer(Timer::ReceiveAgain(from), DELAY);
        if manager.prepared.len() == out.cluster() - 1 {
            out.set_timer(Timer::Decide(Decision::Commit), DELAY);
        }
    }

    fn accepts(&self, _me: NodeId, state: &State, _input: &Prepared) -> bool {
        matches!(state, State::Manager(Manager { decided: None, .. }))
    }
}

impl Resource {
    /// Enters a phase and cancels the timers, since only a working resource manager acts alone.
    fn enter(&mut self, phase: Phase, out: &mut Outbox<TwoPhase>) {
        match phase {
            _ if self.phase == phase => {}
            Phase::Working | Phase::Prepared => {}
            Phase::Committed => out.emit(Decision::Commit),
            Phase::Aborted => out.emit(Decision::Abort),
        }
        self.phase = phase;
        out.cancel_timer(Timer::Prepare);
        out.cancel_timer(Timer::ChooseToAbort);
    }
}

impl Manager {
    fn decide(&mut self, decision: Decision, out: &mut Outbox<TwoPhase>) {
        self.decided = Some(decision);
        out.broadcast(decision);
        out.cancel_timer(Timer::Decide(Decision::Commit));
        out.cancel_timer(Timer::Decide(Decision::Abort));
        for resource in &self.prepared {
            out.cancel_timer(Timer::ReceiveAgain(*resource));
        }
    }
}

/// Returns the scenario with `resources` resource managers and a transaction manager.
pub fn scenario(resources: u8) -> Scenario<TwoPhase> {
    let mut scenario = Scenario::new("two-phase", TwoPhase, usize::from(resources) + 1)
        .links(Links::Set)
        .input_guard_about(|Prepared(from)| *from, has_announced)
        .invariant(Invariant::history(
            "consistent",
            "No resource manager aborts while another commits.",
            Agreement::<(), Decision>::new(),
            |decided, observed| match observed {
                Observed::Event { event, .. } => decided.agree((), **event),
                _ => Ok(()),
            },
        ))
        .goal(Goal::event("committed", "A resource manager commits.", |event| {
            matches!(event, Decision::Commit)
        }))
        .goal(Goal::event("aborted", "A resource manager aborts.", |event| {
            matches!(event, Decision::Abort)
        }));
    for resource in (1..=resources).map(NodeId) {
        scenario = scenario.client([(To::Node(MANAGER), Prepared(resource))]);
    }
    scenario
}

/// Returns whether the resource manager has announced that it is prepared.
fn has_announced(_: &Prepared, resource: &Node<TwoPhase>) -> bool {
    matches!(resource.state, State::Resource(Resource { announced: true, .. }))
}
