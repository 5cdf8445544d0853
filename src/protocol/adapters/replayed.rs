//! Represents a value that cannot be cloned by the list of its events.

use std::cell::Cell;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::protocol::Data;
use crate::protocol::adapters::History;
use crate::protocol::adapters::usage::AdapterUse;

/// A state machine that cannot be cloned, for use in [`Replayed`]. It must be deterministic: the
/// same events in the same order give the same state. If it reads the clock, uses random numbers or
/// iterates over a `HashMap`, use `splitbrain_process::sealed` instead.
///
/// ```
/// use splitbrain::adapters::{Machine, Replayed};
///
/// /// A type from another crate, without any derives.
/// struct Account {
///     balance: u64,
/// }
///
/// impl Account {
///     fn withdraw(&mut self, sum: u64) -> Result<(), String> {
///         self.balance = self.balance.checked_sub(sum).ok_or("insufficient funds")?;
///         Ok(())
///     }
/// }
///
/// /// The events that it handles.
/// #[splitbrain::data]
/// enum Trigger {
///     Withdraw(u64),
/// }
///
/// struct Bank(Account);
///
/// impl Machine for Bank {
///     type Start = u64;
///     type Event = Trigger;
///     type Answer = Result<(), String>;
///     type View = u64;
///
///     fn start(balance: &u64) -> Bank {
///         Bank(Account { balance: *balance })
///     }
///     fn step(&mut self, event: &Trigger) -> Result<(), String> {
///         match event {
///             Trigger::Withdraw(sum) => self.0.withdraw(*sum),
///         }
///     }
///     fn view(&self) -> u64 {
///         self.0.balance
///     }
/// }
///
/// // A protocol has `Replayed<Bank>` as its state.
/// let mut state = Replayed::<Bank>::new(5);
/// let before = state.clone();
/// assert!(state.step(Trigger::Withdraw(3)).is_ok());
/// assert_eq!((before.view(), state.view()), (&5, &2));
/// ```
pub trait Machine: Sized + Send + 'static {
    /// The initial data, such as a configuration and the contents of a disk.
    type Start: Data;
    /// The events that the machine handles.
    type Event: Data;
    /// The result of handling an event.
    type Answer;
    /// The part of the state that invariants and traces see.
    type View: Data;

    /// Creates the machine.
    fn start(start: &Self::Start) -> Self;
    /// Handles an event.
    fn step(&mut self, event: &Self::Event) -> Self::Answer;
    /// Returns the current view.
    fn view(&self) -> Self::View;

    /// Returns a text that covers all the state that affects behaviour, apart from the view.
    ///
    /// Machines with equal initial data, views and keys count as the same state. A search then merges
    /// paths, and can find loops. Its verdict states that assumption, and
    /// [`Scenario::assert_keys`](crate::Scenario::assert_keys) tests it.
    fn state_key(&self) -> Option<String> {
        None
    }
}

/// Makes a [`Machine`] cloneable, comparable and hashable, by identifying it with its initial data
/// and its list of events. A clone is rebuilt by replaying the events.
///
/// Two machines that reach the same state by different paths count as different, unless they have a
/// [key](Machine::state_key). That is sound, but it enlarges the state space and hides loops.
pub struct Replayed<M: Machine> {
    start: Arc<M::Start>,
    events: History<M::Event>,
    view: M::View,
    key: Option<Arc<str>>,
    /// The first clone that handles an event takes the machine. The others rebuild it.
    machine: Arc<Mutex<Option<M>>>,
}

/// What distinguishes machines with equal initial data.
#[derive(PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Identity<'a, E: Ord> {
    Events(&'a History<E>),
    Key(&'a str),
}

impl<M: Machine> Replayed<M> {
    /// Creates a machine.
    pub fn new(start: M::Start) -> Replayed<M> {
        let machine = M::start(&start);
        let (view, key) = (machine.view(), key_of(&machine));
        let machine = Arc::new(Mutex::new(Some(machine)));
        Replayed { start: Arc::new(start), events: History::default(), view, key, machine }
    }

    /// Handles and records an event.
    pub fn step(&mut self, event: M::Event) -> M::Answer {
        let mut machine = self.take_machine();
        let answer = machine.step(&event);
        (self.view, self.key) = (machine.view(), key_of(&machine));
        self.events.push(event);

        let machine = Mutex::new(Some(machine));
        match Arc::get_mut(&mut self.machine) {
            Some(own) => *own = machine,
            None => self.machine = Arc::new(machine),
        }
        answer
    }

    /// Returns the current view.
    pub fn view(&self) -> &M::View {
        &self.view
    }

    /// Calls `look` on the machine, for example to read what a crash would leave on its disk.
    pub fn look<T>(&self, look: impl FnOnce(&M) -> T) -> T {
        let machine = self.take_machine();
        let result = look(&machine);
        let _rebuilt_meanwhile = self.slot().replace(machine);
        result
    }

    /// A machine that panics is not put back, because it may be inconsistent.
    fn take_machine(&self) -> M {
        let live = self.slot().take();
        live.unwrap_or_else(|| {
            let mut machine = M::start(&self.start);
            self.events.events().for_each(|event| drop(machine.step(event)));
            machine
        })
    }

    fn slot(&self) -> MutexGuard<'_, Option<M>> {
        self.machine.lock().expect("no user code runs under the lock")
    }

    /// After equal events, the views differ only if the machine is not deterministic.
    fn compared(&self) -> (&M::Start, Identity<'_, M::Event>, &M::View) {
        let identity = self.key.as_deref().map_or(Identity::Events(&self.events), Identity::Key);
        (&self.start, identity, &self.view)
    }
}

fn key_of(machine: &impl Machine) -> Option<Arc<str>> {
    let key = machine.state_key().map(Arc::from);
    let used = if key.is_some() { AdapterUse::MachineKey } else { AdapterUse::History };
    used.record();
    key
}

impl<M: Machine> Clone for Replayed<M> {
    fn clone(&self) -> Self {
        Replayed {
            start: Arc::clone(&self.start),
            events: self.events.clone(),
            view: self.view.clone(),
            key: self.key.clone(),
            machine: Arc::clone(&self.machine),
        }
    }
}

impl<M: Machine> PartialEq for Replayed<M> {
    fn eq(&self, other: &Self) -> bool {
        self.compared() == other.compared()
    }
}

impl<M: Machine> Eq for Replayed<M> {}

impl<M: Machine> PartialOrd for Replayed<M> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<M: Machine> Ord for Replayed<M> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.compared().cmp(&other.compared())
    }
}

impl<M: Machine> Hash for Replayed<M> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.compared().hash(hasher);
    }
}

/// Formats the view.
impl<M: Machine> Debug for Replayed<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.key.is_some() && SHOWS_HISTORIES.get() {
            let events = Vec::from_iter(self.events.events());
            f.debug_struct("Replayed").field("view", &self.view).field("events", &events).finish()
        } else {
            self.view.fmt(f)
        }
    }
}

thread_local! {
    static SHOWS_HISTORIES: Cell<bool> = const { Cell::new(false) };
}

/// Runs `format`, in which the `Debug` output of a machine with a key includes its events.
pub(crate) fn showing_histories<T>(format: impl FnOnce() -> T) -> T {
    SHOWS_HISTORIES.set(true);
    let result = format();
    SHOWS_HISTORIES.set(false);
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sums its events, and counts them.
    struct Adder(u64, u64);

    impl Machine for Adder {
        type Start = u64;
        type Event = u64;
        type Answer = u64;
        type View = u64;

        fn start(start: &u64) -> Adder {
            Adder(*start, 0)
        }
        fn step(&mut self, event: &u64) -> u64 {
            self.0 += event;
            self.1 += 1;
            self.0
        }
        fn view(&self) -> u64 {
            self.0
        }
    }

    #[test]
    fn clone_is_independent() {
        let mut one = Replayed::<Adder>::new(1);
        assert_eq!(one.step(2), 3);
        let mut copy = one.clone();
        assert_eq!(copy, one);
        assert_eq!((one.step(10), copy.step(20)), (13, 23));
        assert_ne!(copy, one);
        assert_eq!((one.view(), copy.look(|adder| adder.1)), (&13, 2));
        assert_eq!(format!("{copy:?}"), "23");
    }

    #[test]
    fn different_histories_are_different_states() {
        let mut one = Replayed::<Adder>::new(0);
        let mut other = Replayed::<Adder>::new(0);
        one.step(3);
        other.step(1);
        other.step(2);
        assert_ne!(one, other);
    }
}
