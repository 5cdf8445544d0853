//! The replicated state machine of the lock.

use splitbrain::invariants::Specification;
use splitbrain::{ClientId, data};

use crate::lock::Token;

/// The lock's state machine. It reads no clock, because each replica would read a different time.
/// Time enters as a command, [`Command::Expire`], which the leader proposes.
#[data(Copy, Default, Saved)]
#[serde(deny_unknown_fields)]
pub struct LockMachine {
    /// The last token issued.
    pub issued: Token,
    /// The last lease period started.
    pub begun: Stretch,
    /// The current lease, if any.
    pub lease: Option<Lease>,
}

/// The replicated part of a lease: its holder and renewals, but not its expiry time.
#[data(Copy, Saved)]
#[serde(deny_unknown_fields)]
pub struct Lease {
    /// The client that holds it.
    pub holder: ClientId,
    /// Its token.
    pub token: Token,
    /// Its current period.
    pub stretch: Stretch,
}

/// The number of a lease period: the time from a grant or renewal to the next renewal or the
/// lease's end. An expiry names a period instead of a lease, so it cannot affect the next period.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Stretch(pub u32);

/// A command to the lock.
#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// A client asks for the lock.
    Acquire(ClientId),
    /// A holder requests another period.
    Renew(Token),
    /// A holder releases the lock.
    Release(Token),
    /// A leader declares that this period has expired.
    Expire(Stretch),
}

/// The lock's response to a command.
#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// The lock is granted with this token.
    Granted(Token),
    /// The lock is held, possibly by the requesting client. A restarted client cannot be
    /// distinguished from a delayed duplicate, so the grant is neither repeated nor revoked.
    Busy,
    /// The command succeeded.
    Done,
    /// That lease or period has already ended.
    Gone,
}

impl LockMachine {
    /// Starts the next period.
    fn start_period(&mut self) -> Stretch {
        self.begun = Stretch(self.begun.0 + 1);
        self.begun
    }

    /// Ends the lease if it satisfies `matches`.
    fn end_lease_if(&mut self, matches: impl Fn(&Lease) -> bool) -> Answer {
        match self.lease.take_if(|lease| matches(lease)) {
            Some(_) => Answer::Done,
            None => Answer::Gone,
        }
    }
}

impl Specification for LockMachine {
    type Operation = Command;
    type Output = Answer;

    fn apply(&mut self, command: &Command) -> Answer {
        match *command {
            Command::Acquire(_) if self.lease.is_some() => Answer::Busy,
            Command::Acquire(holder) => {
                self.issued = self.issued.next();
                let token = self.issued;
                let stretch = self.start_period();
                self.lease = Some(Lease { holder, token, stretch });
                Answer::Granted(token)
            }
            Command::Renew(token) => match self.lease {
                Some(lease) if lease.token == token => {
                    let stretch = self.start_period();
                    self.lease = Some(Lease { stretch, ..lease });
                    Answer::Done
                }
                Some(_) | None => Answer::Gone,
            },
            Command::Release(token) => self.end_lease_if(|lease| lease.token == token),
            Command::Expire(stretch) => self.end_lease_if(|lease| lease.stretch == stretch),
        }
    }
}
