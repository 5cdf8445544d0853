//! Fencing tokens, and a register that rejects the writes of a lock's former holders.

use std::fmt;

use super::Specification;

/// A fencing token: a lock service issues 1, 2, 3 and so on, each once. 0 stands for none yet.
///
/// Chubby calls it a sequencer (Burrows 2006, §2.4).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Token(pub u32);

impl Token {
    /// Returns the next token.
    pub fn next(self) -> Token {
        Token(self.0 + 1)
    }
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Orders requests to a store: by token, then by sequence number under that token, from 1. The
/// number distinguishes a delayed duplicate from a new request.
///
/// The default precedes every request, and stands for the store's initial value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Fence {
    /// The token of the lease under which the request was sent.
    pub token: Token,
    /// The request's sequence number under that lease.
    pub number: u8,
}

/// Formats as `request 2 of token 7`.
impl fmt::Display for Fence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "request {} of token {}", self.number, self.token)
    }
}

/// A register that rejects writes with an old [`Fence`]. A write is identified by its fence.
///
/// A plain [`Register`](crate::Register) is too weak for a store behind a lock, because it may
/// accept a delayed write at any time.
///
/// ```
/// use splitbrain_invariants::{Fence, FencedOperation, FencedOutput, FencedRegister};
/// use splitbrain_invariants::{Specification, Token};
///
/// let write = |token| FencedOperation::Write(Fence { token: Token(token), number: 1 });
/// let mut register = FencedRegister::default();
/// assert_eq!(register.apply(&write(2)), FencedOutput::Written);
/// assert_eq!(register.apply(&write(1)), FencedOutput::Refused);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct FencedRegister {
    /// The last accepted write.
    pub newest: Fence,
}

/// An operation on a [`FencedRegister`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum FencedOperation {
    /// A write.
    Write(Fence),
    /// Reads the last accepted write.
    Read,
}

/// A response of a [`FencedRegister`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum FencedOutput {
    /// The write was accepted.
    Written,
    /// The write was rejected, because it is older than an accepted one.
    Refused,
    /// The last accepted write.
    Holds(Fence),
}

impl Specification for FencedRegister {
    type Operation = FencedOperation;
    type Output = FencedOutput;

    fn apply(&mut self, operation: &FencedOperation) -> FencedOutput {
        match operation {
            FencedOperation::Write(fence) if *fence > self.newest => {
                self.newest = *fence;
                FencedOutput::Written
            }
            FencedOperation::Write(_) => FencedOutput::Refused,
            FencedOperation::Read => FencedOutput::Holds(self.newest),
        }
    }

    fn reads_only(operation: &FencedOperation) -> bool {
        matches!(operation, FencedOperation::Read)
    }
}
