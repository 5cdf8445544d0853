//! Former names, which released code may still use.

use splitbrain::NodeId;

use crate::multi_leader::{Accounts, Shown};
use crate::multi_paxos::Message;
use crate::parts::ballot::Ballot;
use crate::parts::crdt::{AnyCrdt, DeltaBuffer};
use crate::parts::dots::{Dot, ReplicaId};
use crate::parts::membership::{Record, Status};

#[doc(hidden)]
impl Accounts {
    pub fn shows(&mut self, user: (NodeId, u8), shown: Shown) {
        self.record_open(user, shown)
    }

    pub fn tells(&mut self, dot: Dot) {
        self.record_loss(dot)
    }
}

#[doc(hidden)]
impl<C> Message<C> {
    pub fn asks_under(&self) -> Option<Ballot> {
        self.request_ballot()
    }
}

#[doc(hidden)]
impl AnyCrdt {
    pub fn knows_as_much_as(&self, other: &AnyCrdt) -> bool {
        self.includes(other)
    }
}

#[doc(hidden)]
impl<D> DeltaBuffer<D> {
    pub fn has_told(&self, to: NodeId) -> bool {
        self.is_acknowledged_by(to)
    }
}

#[doc(hidden)]
impl ReplicaId {
    pub const fn in_life(node: NodeId, life: u8) -> ReplicaId {
        Self::with_incarnation(node, life)
    }
}

#[doc(hidden)]
impl Record {
    pub fn but(self, status: Status) -> Record {
        self.with_status(status)
    }
}
