//! The invariants and goals of the lock.

use splitbrain::invariants::{Agreement, Monotonic};
use splitbrain::{Broken, Goal, Invariant, NodeId, Nodes, Observed, Units, broken};

use super::uses::{Asked, Use, UsesStore};
use super::{Client, Event, Fence, FencedOutput, Lock, Stance, State, Token};

/// A token is issued to one client only.
pub(super) fn one_holder_per_token() -> Invariant<Lock> {
    Invariant::history(
        "one-holder-per-token",
        "A token is issued to at most one client, ever.",
        Agreement::<Token, NodeId>::new(),
        |holders, observed| match observed {
            Observed::Event { event: Event::Issued { token, holder, .. }, .. } => {
                holders.agree_named("token", "holder", *token, *holder)
            }
            _ => Ok(()),
        },
    )
}

/// The store never goes back.
pub(super) fn tokens_never_decrease() -> Invariant<Lock> {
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
pub(super) fn mutual_exclusion() -> Invariant<Lock> {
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
pub(super) fn served_in_the_end() -> Invariant<Lock> {
    Invariant::converges(
        "served-in-the-end",
        "Without further faults no client waits for the lock forever.",
        60.s(),
        |_, nodes| {
            let waits = |state: &State| {
                matches!(state, State::Client(Client { stance: Stance::Waiting, .. }))
            };
            match nodes.iter().position(|node| node.up && waits(&node.state)) {
                Some(at) => broken(format!("{} waits for the lock", NodeId::at(at))),
                None => Ok(()),
            }
        },
    )
}

/// Returns the clients that believe that they hold the lock, at their own clocks.
fn believers(nodes: &Nodes<Lock>) -> impl Iterator<Item = (NodeId, &Client)> {
    nodes.iter().enumerate().filter_map(|(at, node)| match (&node.state, node.clock) {
        (State::Client(client), Some(now)) if node.up && client.believes(now) => {
            Some((NodeId::at(at), client))
        }
        _ => None,
    })
}

impl UsesStore for Lock {
    fn used(observed: &Observed<'_, Lock>) -> Option<(NodeId, Use)> {
        let (node, event, state) = match observed {
            Observed::Event { node, event, state } => (*node, event, state),
            Observed::Crash { node, .. } => return Some((*node, Use::Leaves)),
            Observed::Input { .. } | Observed::Restart { .. } => return None,
        };
        let used = match (event, state) {
            (Event::Reads, _) => Use::Asks(Asked::Read),
            (Event::Writes(fence), State::Client(client)) => {
                Use::Asks(Asked::Write { fence: *fence, over: client.value() })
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
pub(super) fn acquired() -> Goal<Lock> {
    // The description is part of saved violation reasons, so it must not change.
    Goal::event("acquired", "A client takes up the lock.", |event| {
        matches!(event, Event::Acquired(_))
    })
}

/// A lease expires while the lock is wanted.
pub(super) fn lease_expired() -> Goal<Lock> {
    Goal::event("lease-expired", "A lease expires, and the lock is passed on.", |event| {
        matches!(event, Event::Expired(_))
    })
}

/// A client that had to wait gets its turn.
pub(super) fn waiter_served() -> Goal<Lock> {
    Goal::event("waiter-served", "A client that had to wait is granted the lock.", |event| {
        matches!(event, Event::Issued { waited: true, .. })
    })
}

/// A late write is turned away.
pub(super) fn write_fenced() -> Goal<Lock> {
    Goal::event("write-fenced", "The store rejects a late write.", |event| {
        matches!(event, Event::Fenced(_))
    })
}

/// The lock outlives its holder.
pub(super) fn passed_on_after_crash() -> Goal<Lock> {
    Goal::nodes(
        "lock-passed-on-after-crash",
        "A holder crashes, and another client acquires the lock.",
        |_, nodes| {
            let crashed_holder = |taken_by: &Client| {
                nodes.iter().any(|node| match &node.state {
                    State::Client(client) => {
                        let held = matches!(client.stance, Stance::Holding { .. });
                        !node.up && held && client.token < taken_by.token
                    }
                    State::Service(_) | State::Store(_) => false,
                })
            };
            believers(nodes).any(|(_, client)| crashed_holder(client))
        },
    )
}

/// The service restarts with what it had promised.
pub(super) fn lease_survives_restart() -> Goal<Lock> {
    Goal::seen(
        "lease-survives-restart",
        "The service restarts while the lock is held.",
        |_, observed| {
            matches!(
                observed,
                Observed::Restart { state: State::Service(service), .. } if service.lease.is_some()
            )
        },
    )
}

/// A renewal moves the end of a lease.
pub(super) fn renewed() -> Goal<Lock> {
    Goal::event("lease-renewed", "A client learns that its lease was renewed.", |event| {
        matches!(event, Event::Prolonged(_))
    })
}

/// A read sees a write of an earlier holder.
pub(super) fn handed_over() -> Goal<Lock> {
    Goal::seen("value-handed-over", "A client reads what another holder wrote.", |_, observed| {
        matches!(
            observed,
            Observed::Event { event: Event::Found(fence), state: State::Client(client), .. }
                if Token::default() < fence.token && fence.token < client.token
        )
    })
}
