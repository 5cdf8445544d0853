//! Linearizability: every operation appears to take effect atomically between its invocation and
//! its response.

mod bank;
mod buffer;
mod cas_register;
mod configuration;
pub mod conflict;
mod document;
mod erased;
mod fenced_register;
mod frontier;
mod keyed;
mod mutex;
mod numbering;
mod offline;
mod queue;
mod requests;
mod resumed;
mod set;
mod specifications;
mod sum;
#[cfg(test)]
mod tests;
mod unordered_queue;
mod versioned_register;

use crate::{InvariantResult, Value, violated};
use buffer::Since;
use conflict::{Call, Log, current_step};
use frontier::{Explained, Lookahead, Possible};
use offline::ValueAccess;
use std::fmt::Debug;

pub use bank::{Bank, BankOperation, BankOutput};
pub use cas_register::{CasRegister, CasRegisterOperation, CasRegisterOutput};
pub use document::{Append, Document, DocumentOperation, DocumentOutput};
pub use fenced_register::{Fence, FencedOperation, FencedOutput, FencedRegister, Token};
pub use keyed::Keyed;
pub use mutex::{Mutex, MutexOperation};
pub use offline::{
    History, Linearization, OperationRef, Origins, Outcome, Part, Placement, Recorded, Unplaceable,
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

/// The sequential specification of an object, against which concurrent histories are checked.
///
/// The implementing value is the object's state. Operations are total: one that does not apply
/// reports that in its output.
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
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
pub trait Specification: Value {
    /// An operation on the object.
    type Operation: Value;
    /// The result of an operation.
    type Output: Value;

    /// Applies `operation` and returns its output. Must be a pure function of the state and the
    /// operation.
    fn apply(&mut self, operation: &Self::Operation) -> Self::Output;

    /// Returns whether `operation` never changes the state. The monitor drops such operations when
    /// they are abandoned, and ends their search early.
    ///
    /// `false` is always correct; `true` makes monitors smaller.
    fn reads_only(_operation: &Self::Operation) -> bool {
        false
    }

    /// Returns whether `operation` leaves the state unchanged whenever it returns this output, as a
    /// read or a failed conditional write does. [`linearize`] places such operations without
    /// branching.
    ///
    /// `false` is always correct; `true` makes searches smaller.
    fn observes(operation: &Self::Operation, _output: &Self::Output) -> bool {
        Self::reads_only(operation)
    }

    /// Returns whether `operation` and its output determine the state after it, as a read or a
    /// write of a register does. Only states reached by operations [related](Self::related) to
    /// `operation` count. [`linearize`] can then refute a later response without the history before.
    ///
    /// `false` is always correct; `true` makes violations in long histories faster to find.
    fn reveals_state(_operation: &Self::Operation, _output: &Self::Output) -> bool {
        false
    }

    /// Returns whether a quick test shows that `operation` cannot return `output`, when all of the
    /// `certain` operations and any of the `possible` ones precede it, in any order from this state.
    /// [`linearize`] asks this at a dead end, where the search may take exponential time.
    ///
    /// `false` is always correct. [`Sum`], [`Bank`] and [`Set`] implement this method.
    fn rules_out(
        &self,
        _certain: &[&Self::Operation],
        _possible: &[&Self::Operation],
        _operation: &Self::Operation,
        _output: &Self::Output,
    ) -> bool {
        false
    }

    /// Returns whether the order of two operations can affect their outputs or the resulting state.
    /// To explain a response, the search reorders only transitively related operations.
    ///
    /// `true` is always correct. The relation must be symmetric.
    fn related(_one: &Self::Operation, _other: &Self::Operation) -> bool {
        true
    }

    /// Returns which writes produced each value that `history` reads, starting from this state. If
    /// that is unambiguous, as when no value is written twice, [`linearize`] needs no search.
    ///
    /// `None` is always correct. [`Register`], [`KeyValue`] and [`Document`] implement this method.
    fn origins(&self, _history: &[OperationRef<'_, Self>]) -> Option<Origins> {
        None
    }
}

/// An object made of independent parts, one for each key. Each operation reads and changes only one
/// part.
///
/// A history of such an object is linearizable if the history of each part is, which is much
/// cheaper to check ([`linearize_parts`]).
pub trait Product: Specification {
    /// The key that identifies a part.
    type Key: Value;

    /// Returns the key of the part that `operation` accesses.
    fn key(operation: &Self::Operation) -> Self::Key;
}

/// Checks that every operation appears to take effect atomically between its invocation and its
/// response.
///
/// *Definition.* There is a sequence of the operations that the specification allows, with the
/// observed outputs, in which an operation that ended before another began comes first. An
/// operation without a response may appear anywhere after its invocation, or be omitted.
///
/// *Source.* Herlihy and Wing, *Linearizability: A Correctness Condition for Concurrent Objects*
/// (1990), §2; the search for the sequence is Wing and Gong's, *Testing and Verifying Concurrent
/// Objects* (1993), in the just-in-time order of Lowe, *Testing for Linearizability* (2017).
///
/// # Events
///
/// Call [`invoke`](Linearizable::invoke) and [`respond`](Linearizable::respond) for each operation,
/// or [`abandon`](Linearizable::abandon) if its client timed out or crashed. An abandoned operation
/// may still take effect once, at any later time.
///
/// A client has one operation at a time: invoking a second abandons the first. A response to a
/// client that is not waiting is ignored as duplicate or late. The monitor sees only clients, so
/// the model must filter out late responses to a client's *earlier* operations, for example by
/// request ID.
///
/// **If clients retry, use [`LinearizableRequests`].** This monitor treats every `invoke` as a new
/// operation, so it accepts a system that applies a retried request twice.
///
/// # State
///
/// The monitor stores the waiting clients and every possible *configuration*: the object's state,
/// the outputs of waiting operations that have already taken effect, and the abandoned operations
/// that have not. It keeps them in a compact normal form:
///
/// - Operations are linearized just in time, when a response cannot be explained without them.
/// - An operation that takes effect without changing the state affects only its client. Its
///   possible outputs are stored as a set in one configuration, omitting the output for the current
///   state. Possibilities are grouped into such sets in one fixed way.
/// - Abandoned operations form a multiset without clients. Read-only ones are dropped.
/// - A configuration is dropped if another subsumes it: by linearizing some operations, the other
///   reaches the same state with at least the same open operations and possible outputs.
/// - Once an operation has taken effect in every configuration, only its outputs are kept.
///
/// Histories with the same possible futures therefore give equal monitors. Tests compare the form
/// with the minimal automaton: it is minimal for a register and for a lock, with two clients and an
/// observer. If equal operations are both abandoned and waited for, a few equivalent monitors
/// remain distinct.
///
/// In the worst case, the number of configurations is exponential in the number of concurrent
/// operations. Three or four clients are fine. With too many configurations, the monitor buffers
/// the events instead and, at each response, searches for one order that explains them, as
/// [`linearize`] does. It lists configurations again once known responses leave few of them. The
/// verdict is the same either way, and the search never gives up.
///
/// For an object with independent keys, one monitor per key is sufficient (Herlihy and Wing,
/// Theorem 1, locality) and much smaller. For a long, complete history, use [`linearize`].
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
///     r#""c1": Read → Holds(0) is impossible in every order of the operations: it can only return Holds(1)"#
/// );
/// register.respond("c0", Written)?;
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Linearizable<S: Specification, C = u32> {
    /// The possible configurations before the events in `since`.
    possible: Possible<S, C>,
    /// Buffered events. Empty unless there are too many configurations to list.
    since: Since<S, C>,
    log: Log<S, C>,
}

thread_local! {
    static COMPLETED: std::cell::Cell<u64> = const { std::cell::Cell::new(0) };
}

/// Returns the number of operations that any [`Linearizable`] has completed on this thread.
///
/// A monitor may hold any number of them, in fields that no checker can reach. This shows whether one
/// observation has given it anything to check.
#[doc(hidden)]
pub fn completed_operations() -> u64 {
    COMPLETED.get()
}

impl<S: Specification, C: Debug> Debug for Linearizable<S, C> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Linearizable { possible, since, log: _ } = self;
        f.debug_struct("Linearizable").field("possible", possible).field("since", since).finish()
    }
}

impl<S: Specification + Default, C: Value> Default for Linearizable<S, C> {
    fn default() -> Self {
        Linearizable::new(S::default())
    }
}

impl<S: Specification, C: Value> Linearizable<S, C> {
    /// Creates a monitor for an object that starts as `initial`.
    pub fn new(initial: S) -> Self {
        Linearizable { possible: Possible::new(initial), since: Since::default(), log: Log::EMPTY }
    }

    /// Returns the number of stored configurations. The monitor's running time and its effect on
    /// the size of a state space grow with it.
    pub fn configurations(&self) -> usize {
        self.possible.configurations.len()
    }

    /// Returns whether `client` is waiting for a response.
    pub fn waits(&self, client: &C) -> bool {
        self.since.waits(client).unwrap_or_else(|| self.possible.position(client).is_ok())
    }

    /// Starts a new operation, and abandons the one that the client was still waiting for.
    ///
    /// Do not call this for a retry: both calls may take effect. See [`LinearizableRequests`].
    pub fn invoke(&mut self, client: C, operation: S::Operation) {
        self.abandon(&client);
        if let Some(step) = current_step() {
            self.record(step, &client, Call::Invoke(operation.clone()));
        }
        match self.possible.position(&client) {
            Err(index) if self.since.is_empty() => self.possible.invoke(index, client, operation),
            _ => self.since.push(buffer::Event::Invoked(client, operation)),
        }
    }

    /// Records that `client` stops waiting. Its operation may take effect later, or never.
    pub fn abandon(&mut self, client: &C) {
        if !self.waits(client) {
            return;
        }
        if let Some(step) = current_step() {
            self.record(step, client, Call::Abandon);
        }
        if self.since.is_empty()
            && let Ok(index) = self.possible.position(client)
            && self
                .possible
                .abandon(index, &mut Lookahead { answers: Vec::new(), budget: EVENT_BUDGET })
        {
            return;
        }
        self.since.push(buffer::Event::Abandoned(client.clone()));
    }

    /// Records that the operation of `client` returned `output`.
    ///
    /// # Errors
    ///
    /// Fails if no order of the operations explains the output: "c1: Read → Holds(0) is impossible
    /// in every order of the operations: it can only return Holds(1)". Values are formatted with
    /// `Debug`. The monitor is left unchanged.
    pub fn respond(&mut self, client: C, output: S::Output) -> InvariantResult {
        if !self.waits(&client) {
            return Ok(());
        }
        COMPLETED.set(COMPLETED.get().wrapping_add(1));
        let Some(step) = current_step() else { return self.place(client, output) };
        self.record(step, &client, Call::Respond(output.clone()));
        self.place(client, output).inspect_err(|_| self.report_conflict())
    }

    /// Implements [`respond`](Self::respond) for a client that waits.
    fn place(&mut self, client: C, output: S::Output) -> InvariantResult {
        if self.since.is_empty()
            && let Ok(index) = self.possible.position(&client)
        {
            let mut lookahead = Lookahead { answers: Vec::new(), budget: EVENT_BUDGET };
            match self.possible.respond(index, &output, &mut lookahead) {
                Explained::Yes => return Ok(()),
                Explained::No(possible) => {
                    let (client, operation) = &self.possible.waiting[index];
                    return violated(unexplained(client, operation.as_ref(), &output, &possible));
                }
                Explained::OverBudget => {}
            }
        }
        self.since.push(buffer::Event::Answered(client, output));
        let result = self.since.check(&self.possible);
        match result {
            Ok(()) => self.since.flush_into(&mut self.possible, RETRY_BUDGET),
            Err(_) => self.since.pop(),
        }
        result
    }
}

/// The maximum number of configurations built or compared for one event. A few clients stay far
/// below it, so monitors remain in normal form during exploration.
const EVENT_BUDGET: u64 = 100_000;

/// The same limit for a retry, when more responses are known.
const RETRY_BUDGET: u64 = 2_000;

/// Describes a response that cannot be linearized, and the outputs that could.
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
        [one] => format!("it can only return {one}"),
        more => format!("it can only return one of {}", more.join(", ")),
    };
    format!("{client:?}: {operation} is impossible in every order of the operations: {possible}")
}
