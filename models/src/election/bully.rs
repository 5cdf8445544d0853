//! The bully algorithm: the highest live node becomes leader and announces it to the others.
//!
//! Garcia-Molina, *Elections in a Distributed Computing System* (1982), "The Bully Election
//! Algorithm". Nodes have ids, and a higher id outranks a lower one.
//!
//! **An election.** A node that detects the leader's crash, or has just restarted, sends `Election`
//! to all nodes. Lower nodes *halt*: they abandon their leader and their own elections and wait for
//! the sender. Higher nodes send `Answer`, which makes the sender stand back, and hold their own
//! election. A node that receives no `Answer` knows that all higher nodes are down and all lower
//! ones have halted. It becomes leader and sends `Coordinator` to all. A waiting node accepts that
//! from the highest node that halted it, or from a higher one.
//!
//! **Why it is safe.** Before a node leads, its `Election` has reached every live node. Lower ones
//! have stopped leading, and a higher one would have answered. No epochs or majorities are needed,
//! but the system must be *synchronous*: the paper assumes that a node never pauses and always
//! responds, and that the network delivers each message in order within a fixed time. A long enough
//! timeout then implies a crash. Without that assumption, a node mistakes a slow leader for a
//! crashed one and leads alongside it.
//!
//! **How the assumption is modelled.** Exploration normally lets timers fire at any time. The
//! scenario declares the weakest timing assumption under which a timeout implies a crash: the
//! `Answer` timer never fires at a node while an `Election` from it, or an `Answer` to it, is in
//! flight. No timer waits for a node that is down, so a state constraint rules out that one gets the
//! `Election` later, after a restart. Every verdict prints this. Links are FIFO, and only messages
//! to crashed nodes are lost.
//! The `Coordinator` timer needs no assumption, because firing early only causes an extra election.
//! Simulation follows the same rule, and omits message loss and partitions, which contradict
//! bounded delay. Paused nodes may delay everyone but do not affect safety.
//!
//! **Differences from the paper.** The paper has two phases: it asks higher nodes whether they are
//! up, then halts lower ones with calls that return. Here one broadcast does both, and the timeout
//! replaces the returns. In the paper only the last node to halt a node may lead it, and a call
//! that does not return restarts the election. Without returns, rank must decide between messages
//! that cross: a node that waits for a higher one is not halted by a lower one, and a node that
//! follows a lower one accepts a higher one. (Exploration finds counterexamples of 13 and 18 steps
//! without these rules.) The message names are the textbook ones. The paper's third phase
//! (`Ready`), which distributes the task, is omitted, as is the coordinator's periodic check of the
//! nodes: a failure detector ([`crate::parts::detector`]) reports a leader's crash, and a restarted
//! node calls an election itself.

use splitbrain::{NodeId, Outbox, Units, data};

use super::{Bug, Election, Epoch, Event, Standing};

/// The bully algorithm does not number its elections, so there is only one epoch.
const ONLY_EPOCH: Epoch = Epoch(0);

/// The state of a node. None of it survives a crash.
#[data(Copy)]
pub enum Member {
    /// The node has a leader, possibly itself (the paper's state *Normal*).
    Normal {
        /// The leader.
        coordinator: NodeId,
    },
    /// The node holds an election, and no higher node has answered (the paper's state *Election*).
    Electing,
    /// The node was answered or halted, and waits for a leader.
    Waiting {
        /// The highest node that halted it (the paper's *h*). It accepts no lower leader.
        stopped_by: Option<NodeId>,
    },
}

/// The messages between nodes.
#[data(Copy, Saved)]
pub enum Message {
    /// The sender holds an election. Lower nodes halt, and higher nodes answer.
    Election,
    /// The sender is higher and running, so the receiver must withdraw.
    Answer,
    /// The sender is the leader.
    Coordinator,
}

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// Every live node has had time to answer or halt.
    Answer,
    /// The expected leader has had time to announce itself.
    Coordinator,
    /// The bug's replacement for `Answer`: a timeout that is treated as a crash although delays are
    /// unbounded.
    Guess,
}

type Out = Outbox<Election>;

impl Member {
    /// Returns the initial state, in which the highest node is already the leader.
    pub(super) fn start(out: &Out) -> Member {
        Member::Normal { coordinator: NodeId::at(out.cluster() - 1) }
    }

    /// Returns the state after a restart. The node remembers nothing, and calls an election.
    pub(super) fn restart(protocol: &Election, out: &mut Out) -> Member {
        let mut member = Member::Electing;
        member.elect(protocol, out);
        member
    }

    /// Holds an election.
    pub(super) fn elect(&mut self, protocol: &Election, out: &mut Out) {
        *self = Member::Electing;
        out.broadcast(Message::Election.into());
        out.cancel_timer(Timer::Coordinator);
        if protocol.bug == Some(Bug::BullyFalseTimeout) {
            out.set_timer(Timer::Guess, 10.ms()..20.ms());
        } else {
            out.set_timer(Timer::Answer, 500.ms()..600.ms());
        }
    }

    pub(super) fn on_message(
        &mut self,
        protocol: &Election,
        from: NodeId,
        message: Message,
        out: &mut Out,
    ) {
        match (&*self, message) {
            // A higher node has already halted this one, and is expected to lead.
            (Member::Waiting { stopped_by: Some(halter) }, Message::Election)
                if out.me() < from && from < *halter => {}
            // Halt, even if this node is the leader.
            (_, Message::Election) if out.me() < from => self.wait(Some(from), out),
            (Member::Normal { coordinator }, Message::Election) => {
                let leads = *coordinator == out.me();
                out.send(from, Message::Answer.into());
                if leads && out.triggers(protocol.bug, Bug::BullyOnlyAnswers, Bug::name) {
                    return;
                }
                self.elect(protocol, out);
            }
            // This node or a higher one is already holding an election.
            (Member::Electing | Member::Waiting { .. }, Message::Election) => {
                out.send(from, Message::Answer.into());
            }
            (Member::Electing, Message::Answer) => {
                self.wait(None, out);
                if out.triggers(protocol.bug, Bug::BullyOkThenCrash, Bug::name) {
                    out.cancel_timer(Timer::Coordinator);
                }
            }
            // A second answer, or an answer to an abandoned election.
            (Member::Normal { .. } | Member::Waiting { .. }, Message::Answer) => {}
            (_, Message::Coordinator) if self.accepts_leader(from, out.me()) => {
                self.accept_leader(from, out)
            }
            // The message is outdated: a higher node has taken over, or is about to.
            (_, Message::Coordinator) => {
                if out.triggers(protocol.bug, Bug::BullyStaleCoordinator, Bug::name) {
                    self.accept_leader(from, out);
                }
            }
        }
    }

    pub(super) fn on_timeout(&mut self, protocol: &Election, timer: Timer, out: &mut Out) {
        match (&*self, timer) {
            // No answer means that all higher nodes are down and all lower ones have halted.
            (Member::Electing, Timer::Answer) => self.become_leader(out),
            (Member::Electing, Timer::Guess) => {
                out.mark(Bug::BullyFalseTimeout.name());
                self.become_leader(out);
            }
            // The expected leader has crashed or is slow.
            (Member::Waiting { .. }, Timer::Coordinator) => self.elect(protocol, out),
            (member, timer) => unreachable!("{timer:?} is not set at a node that is {member:?}"),
        }
    }

    fn become_leader(&mut self, out: &mut Out) {
        *self = Member::Normal { coordinator: out.me() };
        out.broadcast(Message::Coordinator.into());
        out.emit(Event::Leads(ONLY_EPOCH));
    }

    fn accept_leader(&mut self, coordinator: NodeId, out: &mut Out) {
        *self = Member::Normal { coordinator };
        cancel_timers(out);
    }

    /// Waits for the expected leader with a timeout, because it may crash first.
    fn wait(&mut self, stopped_by: Option<NodeId>, out: &mut Out) {
        *self = Member::Waiting { stopped_by };
        cancel_timers(out);
        out.set_timer(Timer::Coordinator, 2.s()..4.s());
    }

    /// Returns whether the node accepts `from` as leader: only if `from` is at least as high as its
    /// leader or the node that halted it. A node that holds an election accepts none.
    fn accepts_leader(&self, from: NodeId, me: NodeId) -> bool {
        match self {
            Member::Normal { coordinator } => *coordinator <= from,
            Member::Waiting { stopped_by: Some(halter) } => *halter <= from,
            Member::Waiting { stopped_by: None } => me < from,
            Member::Electing => false,
        }
    }

    /// Returns whether it has a leader.
    pub(super) fn is_normal(&self) -> bool {
        matches!(self, Member::Normal { .. })
    }

    /// Returns whether that node is its leader.
    pub(super) fn follows(&self, node: NodeId) -> bool {
        *self == Member::Normal { coordinator: node }
    }

    /// Returns the leadership status of node `me`.
    pub(super) fn status(&self, me: NodeId) -> Standing {
        match self {
            Member::Normal { coordinator } if *coordinator == me => Standing::Leads(ONLY_EPOCH),
            Member::Normal { coordinator } => Standing::Follows(ONLY_EPOCH, Some(*coordinator)),
            Member::Electing | Member::Waiting { .. } => Standing::Open,
        }
    }
}

/// Cancels all timers.
fn cancel_timers(out: &mut Out) {
    for timer in [Timer::Answer, Timer::Coordinator, Timer::Guess] {
        out.cancel_timer(timer);
    }
}

impl From<Message> for super::Message {
    fn from(message: Message) -> super::Message {
        super::Message::Bully(message)
    }
}
