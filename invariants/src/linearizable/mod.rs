//! Linearizability: every operation seems to take effect at one instant between its invocation
//! and its response.

mod bank;
mod cas_register;
mod configuration;
mod document;
mod erased;
mod keyed;
mod mutex;
mod offline;
mod possible;
mod queue;
mod requests;
mod resumed;
mod searchable;
mod set;
mod since;
mod specifications;
mod sum;
#[cfg(test)]
mod tests;
mod unordered_queue;
mod versioned_register;

use crate::{Held, Value, broken};
use offline::Does;
use possible::{Explained, Later, Possible};
use since::Since;
use std::fmt::Debug;

pub use bank::{Bank, BankOperation, BankOutput};
pub use cas_register::{CasRegister, CasRegisterOperation, CasRegisterOutput};
pub use document::{Append, Document, DocumentOperation, DocumentOutput};
pub use erased::install_search;
pub use keyed::Keyed;
pub use mutex::{Mutex, MutexOperation};
pub use offline::{
    History, Linearization, Origins, Outcome, Part, Placement, Recorded, Told, Unplaceable,
    linearize, linearize_parts, linearize_together,
};
pub use queue::{Queue, QueueOperation, QueueOutput};
pub use requests::LinearizableRequests;
pub use set::{Set, SetOperation, SetOutput};
pub use specifications::{
    Counter, CounterOperation, FencedLock, FencedLockOutput, KeyValue, KeyValueOperation,
    KeyValueOutput, Lock, LockOperation, LockOutput, Register, RegisterOperation, RegisterOutput,
};
pub use sum::{Sum, SumOperation};
pub use unordered_queue::{UnorderedQueue, UnorderedQueueOperation, UnorderedQueueOutput};
pub use versioned_register::{
    VersionedRegister, VersionedRegisterOperation, VersionedRegisterOutput,
};

/// What an object does when its operations come one after the other: the meaning that concurrent
/// histories are held to.
///
/// The value that implements this trait is the object's state. Operations are total: where one
/// has nothing to do, its output says so.
///
/// ```
/// use splitbrain_invariants::{Linearizable, Specification};
///
/// /// The largest number ever written.
/// #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
/// struct Maximum(u32);
///
/// impl Specification for Maximum {
///     type Operation = u32;
///     type Output = u32;
///
///     fn apply(&mut self, written: &u32) -> u32 {
///         self.0 = self.0.max(*written);
///         self.0
///     }
/// }
///
/// let mut history: Linearizable<Maximum> = Linearizable::default();
/// history.invoke(0, 7);
/// history.invoke(1, 5);
/// history.respond(1, 7)?; // 7 took effect before 5 did, though its writer has not heard of it
/// assert!(history.respond(0, 5).is_err());
/// # Ok::<(), splitbrain_invariants::Broken>(())
/// ```
pub trait Specification: Value {
    /// What is asked of the object.
    type Operation: Value;
    /// What it answers.
    type Output: Value;

    /// Does the operation and answers it. A pure function of the state and the operation.
    fn apply(&mut self, operation: &Self::Operation) -> Self::Output;

    /// Whether the operation changes no state whatsoever. Those that nobody waits for any more are
    /// forgotten, and an answer to one is looked for no further than need be.
    ///
    /// `false` is always right, `true` makes monitors smaller.
    fn reads_only(_operation: &Self::Operation) -> bool {
        false
    }

    /// Whether the operation, where it answers this, has changed no state: a read, or a conditional
    /// write that was refused. Where a whole history is looked at, it is in nobody's way
    /// ([`linearize`]).
    ///
    /// `false` is always right, `true` makes searches smaller.
    fn observes(operation: &Self::Operation, _output: &Self::Output) -> bool {
        Self::reads_only(operation)
    }

    /// Whether the order of the two operations can matter: to what either of them answers or to
    /// the state after both. An answer to one is not looked for among the orders of operations
    /// unrelated to it, directly or by way of others.
    ///
    /// `true` is always right. It is symmetric.
    fn related(_one: &Self::Operation, _other: &Self::Operation) -> bool {
        true
    }

    /// Where the values come from that the answers of a history show, this being the object at first. Where
    /// each says so by itself, as when no value is written twice, a history needs no search
    /// ([`linearize`]).
    ///
    /// `None` is always right. The [`Register`], [`KeyValue`] and [`Document`] say it.
    fn origins(&self, _history: &[Told<'_, Self>]) -> Option<Origins> {
        None
    }
}

/// An object made of independent parts, one for each key: an operation is about one part, and what
/// it does and answers depends on no other.
///
/// A history of such an object is linearizable if that of each part is, which is far less work to
/// find out ([`linearize_parts`]).
pub trait Product: Specification {
    /// What tells the parts apart.
    type Key: Value;

    /// The part that the operation is about.
    fn key(operation: &Self::Operation) -> Self::Key;
}

/// Every operation seems to take effect at one instant between its invocation and its response.
///
/// *Definition.* There is a sequence of the operations that the specification allows, with the
/// outputs that were seen, in which every operation that ended before another began comes first. An
/// operation without a response may be in the sequence, at any place after its invocation, or not.
///
/// *Source.* Herlihy and Wing, *Linearizability: A Correctness Condition for Concurrent Objects*
/// (1990), §2; the search for the sequence is Wing and Gong's, *Testing and Verifying Concurrent
/// Objects* (1993), in the just-in-time order of Lowe, *Testing for Linearizability* (2017).
///
/// # Events
///
/// [`invoke`](Linearizable::invoke), [`respond`](Linearizable::respond), and
/// [`abandon`](Linearizable::abandon) for an operation nobody waits for any more, because its
/// client timed out or crashed. It may still take effect at any later time, once, or never.
///
/// A client has one operation at a time: if it invokes a second one, it has abandoned the first. A
/// response to a client that waits for nothing is ignored: it is a second copy, or comes too late
/// to matter. A late response to an operation *before* the one a client waits for is the model's
/// to tell apart, by whatever names its requests; the monitor sees only clients.
///
/// **If clients retry, use [`LinearizableRequests`].** This monitor takes every `invoke` for a new
/// operation, so it accepts a system that applies a retried request twice.
///
/// # State
///
/// The clients that wait, and every *configuration* the object may be in: the object's state, what
/// each waiting client's operation has answered if it took effect already, and the abandoned
/// operations that have not. Of all that would say the same, a small form is kept:
///
/// - An operation takes effect just in time: when a response cannot be explained without it. Until
///   then it is one configuration, not one for each moment it might have been.
/// - An operation that takes effect without changing the state concerns its client only. Its
///   possible outputs are a set, which is one configuration for all of them; outputs that the
///   present state gives anyway are not listed. There is one fixed way to cut the possibilities
///   into such sets.
/// - Abandoned operations have lost their client: two equal ones are one, twice. Those that only
///   read are gone.
/// - A configuration is dropped where another can do whatever it can: by taking some of its
///   operations to effect, the other reaches the same state, with the same operations or more still
///   open, and the same outputs or more to choose from.
/// - An operation that has taken effect in every configuration is forgotten; its outputs remain.
///
/// So histories that end in the same situation are equal monitors. Tests hold the form against the
/// minimal automaton: for a register and for a lock, with two clients and a third one to look,
/// there is no smaller form. Where an equal operation is both abandoned and waited for, a few
/// situations that nothing tells apart remain different monitors.
///
/// The number of configurations is exponential in the operations open at the same time, in the
/// worst case. Three or four clients are fine. Where there are too many, the monitor keeps what happens
/// instead, and looks at each response for one order that explains all of it, as [`linearize`] does:
/// answers that are known leave few orders. As soon as they leave few configurations, these are listed
/// again. The verdict is the same at each response, and the search for it is never given up.
///
/// An object made of independent parts, one for each key, may have a monitor for each part: that
/// suffices (Herlihy and Wing, Theorem 1, locality) and is far smaller. A long history that is there as a
/// whole is what [`linearize`] is for.
///
/// ```
/// use splitbrain_invariants::{Linearizable, Register, RegisterOperation, RegisterOutput};
/// use RegisterOperation::{Read, Write};
/// use RegisterOutput::{Holds, Written};
///
/// let mut register = Linearizable::new(Register::new(0));
/// register.invoke("c0", Write(1));
/// register.invoke("c1", Read);
/// register.respond("c1", Holds(1))?; // the write took effect first
/// register.invoke("c1", Read);
/// let broken = register.respond("c1", Holds(0)).unwrap_err();
/// assert_eq!(
///     broken.reason(),
///     r#""c1": Read → Holds(0) cannot be placed: the only answer possible here is Holds(1)"#
/// );
/// register.respond("c0", Written)?;
/// # Ok::<(), splitbrain_invariants::Broken>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Linearizable<S: Specification, C = u32> {
    /// What the object may be, after what happened before `since`.
    possible: Possible<S, C>,
    /// Nothing, but where there are too many possibilities to list.
    since: Since<S, C>,
}

impl<S: Specification + Default, C: Value> Default for Linearizable<S, C> {
    fn default() -> Self {
        Linearizable::new(S::default())
    }
}

impl<S: Specification, C: Value> Linearizable<S, C> {
    /// The object is in its initial state and no client waits.
    pub fn new(initial: S) -> Self {
        Linearizable { possible: Possible::new(initial), since: Since::default() }
    }

    /// How many configurations are listed: what this monitor multiplies a state space by, and what its
    /// time is proportional to.
    pub fn configurations(&self) -> usize {
        self.possible.configurations.len()
    }

    /// Whether the client waits for a response.
    pub fn waits(&self, client: &C) -> bool {
        self.since.waits(client).unwrap_or_else(|| self.possible.place(client).is_ok())
    }

    /// Starts a new operation, and abandons the one that the client was still waiting for.
    ///
    /// Do not call this for a retry: both calls may take effect. See [`LinearizableRequests`].
    pub fn invoke(&mut self, client: C, operation: S::Operation) {
        self.abandon(&client);
        match self.possible.place(&client) {
            Err(at) if self.since.is_empty() => self.possible.invoke(at, client, operation),
            _ => self.since.push(since::Event::Invoked(client, operation)),
        }
    }

    /// The client stops waiting. Its operation takes effect at some later time, or never.
    pub fn abandon(&mut self, client: &C) {
        if !self.waits(client) {
            return;
        }
        if self.since.is_empty()
            && let Ok(at) = self.possible.place(client)
            && self.possible.abandon(at, &mut Later { answers: Vec::new(), most: MANY })
        {
            return;
        }
        self.since.push(since::Event::Abandoned(client.clone()));
    }

    /// The client's operation ends with this output.
    ///
    /// # Errors
    ///
    /// No sequence of the operations explains the output: "c1: Read → Holds(0) cannot be placed:
    /// the only answer possible here is Holds(1)", with client, operation and outputs as their
    /// `Debug` shows them. The monitor stays as it was.
    pub fn respond(&mut self, client: C, output: S::Output) -> Held {
        if !self.waits(&client) {
            return Ok(());
        }
        if self.since.is_empty()
            && let Ok(at) = self.possible.place(&client)
        {
            let mut later = Later { answers: Vec::new(), most: MANY };
            match self.possible.respond(at, &output, &mut later) {
                Explained::Yes => return Ok(()),
                Explained::No(possible) => {
                    let (client, operation) = &self.possible.waiting[at];
                    return broken(unexplained(client, operation.as_ref(), &output, &possible));
                }
                Explained::TooMany => {}
            }
        }
        self.since.push(since::Event::Answered(client, output));
        let held = self.since.holds(&self.possible);
        match held {
            Ok(()) => self.since.work_into(&mut self.possible, FEW),
            Err(_) => self.since.take_back(),
        }
        held
    }
}

/// More configurations than that are not made or compared for one event. A few clients never come near it,
/// so that what is explored has monitors in their normal form.
const MANY: u64 = 100_000;

/// The same where it is tried again, with more answers known.
const FEW: u64 = 2_000;

/// That an answer has no place, and which ones would have.
fn unexplained<C: Debug, O: Debug, R: Debug>(
    client: &C,
    operation: Option<&O>,
    output: &R,
    possible: &[R],
) -> String {
    let operation = match operation {
        Some(operation) => format!("{operation:?} → {output:?}"),
        None => format!("{output:?} for what has taken effect"),
    };
    let names: Vec<String> = possible.iter().map(|output| format!("{output:?}")).collect();
    let possible = match names.as_slice() {
        [one] => format!("the only answer possible here is {one}"),
        more => format!("the answers possible here are {}", more.join(", ")),
    };
    format!("{client:?}: {operation} cannot be placed: {possible}")
}
