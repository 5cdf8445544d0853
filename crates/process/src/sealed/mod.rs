//! Checks a crate without I/O that uses `thread_rng`, random UUIDs, `HashMap` or `Instant::now`.
//!
//! [`Sealed`] is a variant of [`Replayed`] in which all of those repeat exactly, and whose machine need
//! not be `Send`. [`documents`] checks a CRDT in this way.
//!
//! ```
//! use std::time::{Duration, Instant};
//!
//! use splitbrain::{Goal, NodeId, Nothing, Outbox, Protocol, Scenario, Units, data};
//! use splitbrain_process::sealed::{Machine, Sealed};
//!
//! /// A type of another crate, with the time of its last renewal.
//! struct Lease(Instant);
//!
//! impl Machine for Lease {
//!     type Start = ();
//!     type Event = ();
//!     type Answer = ();
//!     type View = bool;
//!
//!     fn start((): &()) -> Lease {
//!         Lease(Instant::now())
//!     }
//!     fn step(&mut self, (): &()) {
//!         self.0 = Instant::now();
//!     }
//!     fn view(&self) -> bool {
//!         self.0.elapsed() < Duration::from_secs(60)
//!     }
//! }
//!
//! #[data(Saved)]
//! struct Holder;
//!
//! impl Protocol for Holder {
//!     type State = Sealed<Lease>;
//!     type Message = ();
//!     type Timer = ();
//!     type Input = Nothing;
//!     type Event = Nothing;
//!
//!     fn start(&self, out: &mut Outbox<Self>) -> Sealed<Lease> {
//!         out.set_timer((), 60.s());
//!         Sealed::new((), out)
//!     }
//!     fn on_message(&self, lease: &mut Sealed<Lease>, _: NodeId, (): (), _: &mut Outbox<Self>) {
//!         lease.step(());
//!     }
//!     fn on_timeout(&self, lease: &mut Sealed<Lease>, (): (), _: &mut Outbox<Self>) {
//!         lease.advance(60.s());
//!     }
//! }
//!
//! # if splitbrain_process::IS_SUPPORTED {
//! let expires = Goal::<Holder>::node("expires", "The lease expires.", |node| !node.state.view());
//! Scenario::new("lease", Holder, 1).goal(expires).explore().assert_holds();
//! # }
//! ```
//!
//! # What is sealed
//!
//! Each machine has its own thread-local variables. While one of its methods runs, libc's `getrandom`,
//! `clock_gettime`, `gettimeofday` and `time` are simulated. The handlers of the adapter are not sealed.
//!
//! - **Entropy** differs between nodes, simulated runs and all machines that a node creates. A search tries one
//!   seed for each, and says so.
//! - **The clock** moves only when the adapter advances it. A new machine starts after the latest time of the
//!   node's earlier ones, even if the state has dropped them or a restart has wiped the disk.
//!
//! So each new machine leads to new states. A search of a node that keeps creating them needs a bound.
//!
//! Global variables, addresses, thread IDs, spawned threads and `/dev/urandom` are not sealed. If they
//! affect behaviour, the check reports a violation of `deterministic`. That includes:
//!
//! - `Uuid::now_v7`, and the iteration order of `ahash` and `hashbrown`.
//! - `fastrand`, unless [`Machine::start`] calls `fastrand::seed`.
//! - A global `HashMap` that is created on first use, because it changes the seeds of that machine's later
//!   maps. Use the crate once before the check.
//! - rand 0.8 after any `fork` in the process, because it then reseeds. That includes a child that another
//!   test starts with `pre_exec`.
//!
//! # Costs and limits
//!
//! A live machine has a sleeping thread. About 256 are kept, and the others are rebuilt when needed. A
//! machine runs on the stack of its caller, so it cannot use `stacker`, and a stack overflow is a bare `SIGSEGV`
//! without Rust's message. A wait with a timeout never ends, and is reported as a handler that hangs.
//!
//! Unless the target [is supported](crate::IS_SUPPORTED), the check is inconclusive.

mod document;
mod hosted;
mod pool;

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use splitbrain::adapters::{AsReplica, Replayed, Replica};
use splitbrain::engine::Data;
use splitbrain::internal::{AdapterUse, Incarnation};
use splitbrain::{Outbox, Protocol, Span};

use crate::random::Random;
pub use document::{Documents, documents};
use hosted::{Call, Hosted, Origin};

/// The number of seeds from which a simulated run picks one for each machine.
const SEEDS: u32 = 1 << 20;
/// The least time that a restart takes, so that timestamps distinguish the lives of a node.
const DOWNTIME: Span = Span::micros(1_000);

/// Like [`splitbrain::adapters::Machine`], for use in [`Sealed`].
pub trait Machine: Sized + 'static {
    /// The initial data, such as a configuration and the contents of a disk.
    type Start: Data;
    /// The events that the machine handles.
    type Event: Data;
    /// The result of handling an event.
    type Answer: Send;
    /// The part of the state that invariants and traces see.
    type View: Data;

    /// Creates the machine.
    fn start(start: &Self::Start) -> Self;
    /// Handles an event.
    fn step(&mut self, event: &Self::Event) -> Self::Answer;
    /// Returns the current view.
    fn view(&self) -> Self::View;

    /// Returns a [key](splitbrain::adapters::Machine::state_key) of the state.
    ///
    /// The clock is then not compared, so give each deadline as the time that remains. No key can cover
    /// random numbers that the machine has yet to draw.
    fn state_key(&self) -> Option<String> {
        None
    }
}

/// Makes a [`Machine`] deterministic, cloneable and comparable; see the [module](self).
pub struct Sealed<M: Machine> {
    incarnation: Incarnation,
    /// Its place among the machines of the handler that created it, or created the one that it renews.
    sibling: usize,
    machine: Replayed<Hosted<M>>,
}

impl<M: Machine> Sealed<M> {
    /// Creates a machine, with its own entropy and a later clock than those of the node's earlier handlers.
    pub fn new<P: Protocol>(start: M::Start, out: &mut Outbox<P>) -> Sealed<M> {
        Sealed::create(Incarnation::of_new_machine(out.choices()), None, start, out)
    }

    /// Replaces the machine without a restart, for example for a new connection. The new one has other
    /// entropy, and its clock continues.
    pub fn renew<P: Protocol>(&mut self, start: M::Start, out: &mut Outbox<P>) {
        let next = self.incarnation.renewed(out.choices());
        *self = Sealed::create(next, Some(self.sibling), start, out);
    }

    fn create<P: Protocol>(
        mut incarnation: Incarnation,
        renewed_sibling: Option<usize>,
        start: M::Start,
        out: &mut Outbox<P>,
    ) -> Self {
        let position = out.choices().taken().len() as u64;
        let sample = out.sample(SEEDS);
        if incarnation.number > 0 {
            incarnation.clock = out.time(incarnation.clock + DOWNTIME);
        }

        incarnation.remember();

        let life = u64::from(out.me().0) << u32::BITS | u64::from(incarnation.number);
        let mut seed = Random::from_seeds([life, position, sample.into()]).next();

        // A search samples only 0, so machines that are created or renewed alike would get one seed.
        if let (0, Some(sibling @ 1..)) = (sample, renewed_sibling) {
            seed = Random::from_seeds([seed, sibling as u64, 0]).next();
        }
        let (index, seed) = out.choices().claim_seed(seed);

        let mut machine = Replayed::new(Origin { start: Arc::new(start), seed, incarnation });
        if incarnation.number > 0 {
            // Without a key, this event distinguishes machines that have started at different times.
            machine.step(Call::SetClock(incarnation.clock));
        }
        Sealed { incarnation, sibling: renewed_sibling.unwrap_or(index), machine }
    }

    /// Handles and records an event.
    pub fn step(&mut self, event: M::Event) -> M::Answer {
        self.machine.step(Call::Event(Arc::new(event))).expect("an event has an answer")
    }

    /// Returns the current view.
    pub fn view(&self) -> &M::View {
        self.machine.view()
    }

    /// Calls `look` on the machine, for example to read what a crash would leave on its disk. The next
    /// call then replays all events, so put what other handlers and invariants need in the view.
    pub fn look<T: Send>(&self, look: impl FnOnce(&M) -> T + Send) -> T {
        self.machine.look(|hosted| hosted.look(look))
    }

    /// Returns the time of the machine's clock since the start of the run.
    pub fn now(&self) -> Span {
        self.incarnation.clock
    }

    /// Advances the machine's clock, usually by the delay of the timer that has just fired.
    pub fn advance(&mut self, span: Span) {
        if span.as_micros() > 0 {
            AdapterUse::ClockSet.record();
            self.incarnation.clock = self.now() + span;
            self.incarnation.remember();
            self.machine.step(Call::SetClock(self.now()));
        }
    }

    /// Advances the clock to `time`, unless that has passed. With [`Outbox::time`], the clock follows the
    /// virtual time of a simulation.
    pub fn advance_to(&mut self, time: Span) {
        self.advance(Span::micros(time.as_micros().saturating_sub(self.now().as_micros())));
    }

    fn compared(&self) -> (&Incarnation, &Replayed<Hosted<M>>) {
        (&self.incarnation, &self.machine)
    }
}

impl<M: Machine<View: AsReplica>> AsReplica for Sealed<M> {
    fn replica(&self) -> Replica {
        self.view().replica()
    }
}

impl<M: Machine> Clone for Sealed<M> {
    fn clone(&self) -> Self {
        self.incarnation.announce();
        Sealed { machine: self.machine.clone(), ..*self }
    }
}

impl<M: Machine> PartialEq for Sealed<M> {
    fn eq(&self, other: &Self) -> bool {
        self.compared() == other.compared()
    }
}

impl<M: Machine> Eq for Sealed<M> {}

impl<M: Machine> PartialOrd for Sealed<M> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<M: Machine> Ord for Sealed<M> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.compared().cmp(&other.compared())
    }
}

impl<M: Machine> Hash for Sealed<M> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.compared().hash(hasher);
    }
}

/// Formats the view.
impl<M: Machine> Debug for Sealed<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machine.fmt(f)
    }
}
