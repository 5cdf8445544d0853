//! The configuration of a chain of replicas in each epoch.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, data};

/// The number of a layout. The master increments it with each change.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Epoch(pub u32);

impl Epoch {
    /// Returns the next epoch.
    pub fn next(self) -> Epoch {
        Epoch(self.0 + 1)
    }
}

/// A server's incarnation, from 1. A fail-stop server never recovers, so a restarted server counts
/// as a new one, distinguished by this number.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Life(pub u16);

impl Life {
    /// Returns the next incarnation.
    pub fn next(self) -> Life {
        Life(self.0 + 1)
    }
}

/// A server in one incarnation. Written `n3` for the first and `n3_2` for the second.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Replica {
    /// The server.
    pub server: NodeId,
    /// The incarnation.
    pub life: Life,
}

impl Replica {
    /// Returns the first incarnation of `server`.
    pub fn first(server: NodeId) -> Replica {
        Replica { server, life: Life(1) }
    }
}

impl fmt::Debug for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.life {
            Life(1) => write!(f, "{}", self.server),
            Life(life) => write!(f, "{}_{life}", self.server),
        }
    }
}

/// A chain of replicas, and the server that is about to become its last.
///
/// ```
/// use splitbrain::NodeId;
/// use splitbrain_models::parts::layout::{Layout, Life, Replica};
///
/// let [a, b, c] = [NodeId(1), NodeId(2), NodeId(3)];
/// let layout = Layout::of([a, b, c]).without(a);
/// assert_eq!((layout.head(), layout.tail()), (Some(b), Some(c)));
/// let layout = layout.with_joining(Replica { server: a, life: Life(2) });
/// assert_eq!((layout.successor(c), layout.tail()), (Some(a), None));
/// assert_eq!(layout.joined().tail(), Some(a));
/// ```
#[data(Default, Saved)]
#[serde(deny_unknown_fields)]
pub struct Layout {
    /// The layout's number. A higher epoch supersedes a lower one.
    pub epoch: Epoch,
    /// The members, head first.
    pub chain: Vec<Replica>,
    /// The server that is copying the last member's state to become the tail.
    pub joining: Option<Replica>,
}

impl Layout {
    /// Returns the initial layout, with the first incarnation of each server.
    pub fn of(chain: impl IntoIterator<Item = NodeId>) -> Layout {
        let chain = chain.into_iter().map(Replica::first).collect();
        Layout { epoch: Epoch(1), chain, joining: None }
    }

    /// Returns the first member.
    pub fn head(&self) -> Option<NodeId> {
        self.chain.first().map(|member| member.server)
    }

    /// Returns the tail, or `None` while a server joins: the last member is then no longer the
    /// tail, and the joining server not yet.
    pub fn tail(&self) -> Option<NodeId> {
        match self.joining {
            Some(_) => None,
            None => self.last(),
        }
    }

    /// Returns the last member.
    pub fn last(&self) -> Option<NodeId> {
        self.chain.last().map(|member| member.server)
    }

    /// Returns whether any incarnation of `server` is a member.
    pub fn contains(&self, server: NodeId) -> bool {
        self.position(server).is_some()
    }

    /// Returns the server that `server` forwards updates to: the next member, or the joining
    /// server.
    pub fn successor(&self, server: NodeId) -> Option<NodeId> {
        let next = self.position(server)? + 1;
        self.chain.get(next).or(self.joining.as_ref()).map(|next| next.server)
    }

    /// Returns the server that forwards updates to `server`.
    pub fn predecessor(&self, server: NodeId) -> Option<NodeId> {
        if self.joins(server) {
            return self.last();
        }
        let before = self.position(server)?.checked_sub(1)?;
        Some(self.chain[before].server)
    }

    /// Returns whether any incarnation of `server` is joining.
    pub fn joins(&self, server: NodeId) -> bool {
        self.joining.is_some_and(|joining| joining.server == server)
    }

    /// Returns the next layout, without that server.
    pub fn without(&self, server: NodeId) -> Layout {
        let mut next = self.renewed();
        next.chain.retain(|member| member.server != server);
        next.joining = next.joining.filter(|joining| joining.server != server);
        next
    }

    /// Returns the next layout, in which that server joins.
    pub fn with_joining(&self, replica: Replica) -> Layout {
        Layout { joining: Some(replica), ..self.renewed() }
    }

    /// Returns the next layout, in which the joining server is the last member.
    pub fn joined(&self) -> Layout {
        let mut next = self.renewed();
        next.chain.extend(next.joining.take());
        next
    }

    /// Returns the same layout with the next epoch.
    pub fn renewed(&self) -> Layout {
        Layout { epoch: self.epoch.next(), ..self.clone() }
    }

    fn position(&self, server: NodeId) -> Option<usize> {
        self.chain.iter().position(|member| member.server == server)
    }
}
