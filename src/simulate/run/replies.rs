//! Stalls servers between a commit and its reply, so that a kill can come there.
//!
//! Both are often in one step, and a fault can only follow a step.

use std::collections::BTreeSet;

use crate::protocol::pacing::{Pacing, ThreadStall};
use crate::protocol::{NodeId, Span};

/// The [`ThreadStall::call`] that stands for the first message after a change of a file. Such a
/// stall has no end of its own: it lasts as long as one at any other crash point.
pub const REPLY_CALL: u8 = 0;

/// The nodes whose next reply stalls.
#[derive(Default)]
pub(super) struct ReplyStalls(BTreeSet<NodeId>);

impl ReplyStalls {
    /// Requests a stall of the node's next reply. Returns whether its last step has had one.
    pub(super) fn renew(&mut self, node: NodeId, pacing: &mut Pacing) -> bool {
        let stall @ None = &mut pacing.stalls[node.index()] else { return false };
        *stall = Some(ThreadStall { call: REPLY_CALL, until: Span::ZERO });
        !self.0.insert(node)
    }

    /// Records that another stall has replaced the request.
    pub(super) fn cancel(&mut self, node: NodeId) {
        self.0.remove(&node);
    }
}
