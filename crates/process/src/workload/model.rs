//! What the workload needs to know about a kind of object.

use std::fmt;

use serde::Serialize;
use serde::de::DeserializeOwned;
use splitbrain::engine::Data;
use splitbrain::invariants::InvariantResult;

use super::{CLIENT_NAMES, Outcome};

/// The index of a client. It prints as the host name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientId(pub usize);

impl fmt::Debug for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(CLIENT_NAMES[self.0])
    }
}

/// Generates and checks operations. A client completes each one before it invokes the next.
pub trait Model: Data + Copy + Serialize + DeserializeOwned {
    /// The default is the reply of an empty object.
    type Reply: Data + Default + Serialize + DeserializeOwned;
    type Monitor: Data + Default;

    /// The description of the invariant.
    const GUARANTEE: &'static str;
    /// Whether reads remove values, so that the final reads continue until none is left.
    const DRAINS: bool = false;

    fn read(key: u32) -> Self;
    fn write(key: u32, value: u64) -> Self;
    fn is_write(self) -> bool;
    fn invoke(self, client: ClientId, monitor: &mut Self::Monitor);
    fn complete(
        self,
        client: ClientId,
        outcome: &Outcome<Self::Reply>,
        monitor: &mut Self::Monitor,
    ) -> InvariantResult;
}
