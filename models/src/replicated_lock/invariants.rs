//! The invariants and goals of the replicated lock and of Raft inside it.

use splitbrain::invariants::{Agreement, Monotonic};
use splitbrain::{Broken, ClientId, Goal, Invariant, NodeId, Nodes, Observed, Units, broken};

use super::machine::{Answer, Command, LockMachine};
use super::state::{Client, Event, State};
use super::{ReplicatedLock, SERVICE};
use crate::lock::uses::{Asked, Use, UsesStore};
use crate::lock::{Fence, FencedOutput, Token};
use crate::parts::machine::Replies;
use crate::parts::segments::Segments;
use crate::raft;

type Held = Invariant<ReplicatedLock>;

/// Raft's invariants, of the Raft inside, but durability. Its linearizability is that of the lock.
pub(super) fn of_raft() -> Vec<Held> {
    vec![
        raft::election_safety::<LockMachine>().seen_through(),
        raft::leader_append_only::<LockMachine>().seen_through(),
        raft::log_matching::<LockMachine>().seen_through(),
        raft::leader_completeness::<LockMachine>().seen_through(),
        raft::state_machine_safety::<LockMachine>().seen_through(),
    ]
}

/// A token is granted to one client only.
pub(super) fn one_holder_per_token() -> Held {
    Invariant::history(
        "one-holder-per-token",
        "A token is granted to at most one client, ever.",
        Agreement::<Token, ClientId>::new(),
        |holders, observed| match observed {
            Observed::Event { event: Event::Answered { client, answer, .. }, .. } => match answer {
                Answer::Granted(token) => holders.agree_named("token", "holder", *token, *client),
                Answer::Busy | Answer::Done | Answer::Gone => Ok(()),
            },
            _ => Ok(()),
        },
    )
}

/// The store never goes back.
pub(super) fn tokens_never_decrease() -> Held {
    Invariant::history(
        "tokens-never-decrease",
        "The store accepts no write older than one that it has accepted: tokens never decrease, \
         nor do one holder's sequence numbers.",
        Monotonic::<(), Fence>::new(),
        |writes, observed| match observed {
            Observed::Event { event: Event::Stored(fence), .. } => {
                let newest = writes.last(&()).copied().unwrap_or_default();
                writes.observe((), *fence).map_err(|_| {
                    Broken::new(format!("the store takes {fence} after it took {newest}"))
                })
            }
            _ => Ok(()),
        },
    )
}

/// At most one client at a time believes that it holds the lock, each by its own clock.
pub(super) fn mutual_exclusion() -> Held {
    Invariant::nodes(
        "mutual-exclusion",
        "At any moment at most one client believes, by its own clock, that it holds the lock.",
        |_, nodes| {
            let mut believers = believers(nodes);
            match (believers.next(), believers.next()) {
                (Some((one, first)), Some((other, second))) => broken(format!(
                    "{one} (token {}) and {other} (token {}) both believe to hold the lock",
                    first.token, second.token
                )),
                _ => Ok(()),
            }
        },
    )
}

/// Nobody waits forever.
pub(super) fn answered_in_the_end() -> Held {
    Invariant::converges(
        "answered-in-the-end",
        "Without further faults no client waits for an answer of the service forever.",
        60.s(),
        |_, nodes| {
            let waits =
                |state: &State| matches!(state, State::Client(Client { asked: Some(_), .. }));
            match nodes.iter().position(|node| node.up && waits(&node.state)) {
                Some(at) => broken(format!("{} waits for an answer", NodeId::at(at))),
                None => Ok(()),
            }
        },
    )
}

/// Returns the clients that believe that they hold the lock, at their own clocks.
fn believers(nodes: &Nodes<ReplicatedLock>) -> impl Iterator<Item = (NodeId, &Client)> {
    nodes.iter().enumerate().filter_map(|(at, node)| match (&node.state, node.clock) {
        (State::Client(client), Some(now)) if node.up && client.believes(now) => {
            Some((NodeId::at(at), client))
        }
        _ => None,
    })
}

/// The service is linearizable: a lock on one machine would answer the same. Expiries are commands
/// of the service itself; whether they come in time is what mutual exclusion is about.
pub(super) fn linearizability() -> Held {
    Invariant::history(
        "linearizability",
        "Every request to the service appears to take effect once, between its first attempt and \
         its response.",
        Replies::new(LockMachine::default()),
        |replies, observed| match observed {
            Observed::Event { event: Event::Asks(request), .. } => {
                replies.ask(request.client, request.serial, request.command);
                Ok(())
            }
            Observed::Event { event: Event::Answered { client, serial, answer }, .. } => {
                replies.answer(*client, *serial, *answer)
            }
            // The service hears its own answers where they are given.
            Observed::Event {
                event: Event::Raft(raft::Event::Replied { client: SERVICE, serial, output }),
                ..
            } => replies.answer(SERVICE, *serial, *output),
            _ => Ok(()),
        },
    )
}

impl UsesStore for ReplicatedLock {
    fn used(observed: &Observed<'_, ReplicatedLock>) -> Option<(NodeId, Use)> {
        let (node, event, state) = match observed {
            Observed::Event { node, event, state } => (*node, event, state),
            Observed::Crash { node, .. } => return Some((*node, Use::Leaves)),
            Observed::Input { .. } | Observed::Restart { .. } => return None,
        };
        let used = match (event, state) {
            (Event::Reads, _) => Use::Asks(Asked::Read),
            (Event::Writes(fence), State::Client(client)) => {
                let over = client.holding.and_then(|holding| holding.value);
                Use::Asks(Asked::Write { fence: *fence, over })
            }
            (Event::Found(newest), _) => Use::Learns(FencedOutput::Holds(*newest)),
            (Event::Wrote, _) => Use::Learns(FencedOutput::Written),
            (Event::Abandons, _) => Use::Leaves,
            (Event::Stored(fence), _) => Use::Takes(*fence),
            _ => return None,
        };
        Some((node, used))
    }
}

/// A client acquires the lock.
pub(super) fn acquired() -> Goal<ReplicatedLock> {
    // The description is part of saved violation reasons, so it must not change.
    Goal::event("acquired", "A client takes up the lock.", |event| {
        matches!(event, Event::Acquired(_))
    })
}

/// The service ends a lease that has expired.
pub(super) fn lease_expired() -> Goal<ReplicatedLock> {
    Goal::seen(
        "lease-expired",
        "A lease has expired by the leader's clock, and the servers agree that it is over.",
        |_, observed| {
            let Observed::Event { event: Event::Raft(event), .. } = observed else { return false };
            matches!(event, raft::Event::Replied { client: SERVICE, output: Answer::Done, .. })
        },
    )
}

/// The lock is passed on, from one holder to the next.
pub(super) fn passed_on() -> Goal<ReplicatedLock> {
    Goal::event(
        "lock-passed-on",
        "A client acquires the lock that another one had.",
        |event| matches!(event, Event::Acquired(token) if *token > Token(1)),
    )
}

/// The lock outlives its leader.
pub(super) fn passed_on_after_failover() -> Goal<ReplicatedLock> {
    Goal::nodes(
        "lock-passed-on-after-failover",
        "One leader granted the lock, another one grants it next, and a client takes it up.",
        |_, nodes| {
            let terms = nodes.iter().filter_map(|node| match &node.state {
                State::Server(server) => Some(server.raft.log.entries()),
                State::Client(_) | State::Store(_) => None,
            });
            let several = |entries: &Segments<raft::Entry<Command>>| {
                entries.get(0).map(|entry| entry.term) < entries.last().map(|entry| entry.term)
            };
            terms.into_iter().any(several)
                && believers(nodes).any(|(_, client)| client.token > Token(1))
        },
    )
}

/// A late write is turned away.
pub(super) fn write_fenced() -> Goal<ReplicatedLock> {
    Goal::event("write-fenced", "The store rejects a late write.", |event| {
        matches!(event, Event::Fenced(_))
    })
}

/// A renewal moves the end of a lease.
pub(super) fn renewed() -> Goal<ReplicatedLock> {
    Goal::event("lease-renewed", "A client learns that its lease was renewed.", |event| {
        matches!(event, Event::Prolonged(_))
    })
}

/// An expiry comes too late for a stretch that was renewed.
pub(super) fn renewed_in_time() -> Goal<ReplicatedLock> {
    Goal::seen(
        "renewed-in-time",
        "A leader proposes a lease's expiry, and a renewal is committed before it.",
        |_, observed| {
            let Observed::Event { event: Event::Raft(event), .. } = observed else { return false };
            matches!(event, raft::Event::Replied { client: SERVICE, output: Answer::Gone, .. })
        },
    )
}

/// A client retries at another server and receives the original result.
pub(super) fn answered_again() -> Goal<ReplicatedLock> {
    Goal::node(
        "answered-again",
        "A request is in the log twice, and done once.",
        |node| match &node.state {
            State::Server(server) => {
                let mut asked: Vec<_> =
                    server.raft.committed().filter_map(|entry| entry.payload.request()).collect();
                asked.sort_unstable();
                asked.windows(2).any(|pair| pair[0] == pair[1])
            }
            State::Client(_) | State::Store(_) => false,
        },
    )
}

/// A server restarts with what it had stored.
pub(super) fn grant_survives_restart() -> Goal<ReplicatedLock> {
    Goal::seen(
        "grant-survives-restart",
        "A server restarts, and its log says who was granted the lock.",
        |_, observed| match observed {
            Observed::Restart { state: State::Server(server), .. } => {
                server.raft.log.last() > raft::Index(0)
            }
            _ => false,
        },
    )
}

/// A read sees a write of an earlier holder.
pub(super) fn handed_over() -> Goal<ReplicatedLock> {
    Goal::seen("value-handed-over", "A client reads what another holder wrote.", |_, observed| {
        matches!(
            observed,
            Observed::Event { event: Event::Found(fence), state: State::Client(client), .. }
                if Token::default() < fence.token && fence.token < client.token
        )
    })
}
