//! Represents a value that cannot be cloned by the list of its events.

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::protocol::Data;

/// A state machine that cannot be cloned, for use in [`Replayed`]. It must be deterministic: the
/// same events in the same order give the same state.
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
}

/// Makes a [`Machine`] cloneable, comparable and hashable, by identifying it with its initial data
/// and its list of events. A clone is rebuilt by replaying the events.
///
/// Two machines that reach the same state by different paths count as different. That is sound, but
/// it enlarges the state space, so prefer simulation for such protocols.
pub struct Replayed<M: Machine> {
    start: Arc<M::Start>,
    events: Vec<Arc<M::Event>>,
    view: M::View,
    /// The machine itself. It moves to the next clone, and is rebuilt here when needed.
    machine: Mutex<Option<M>>,
}

impl<M: Machine> Replayed<M> {
    /// Creates a machine.
    pub fn new(start: M::Start) -> Replayed<M> {
        let machine = M::start(&start);
        let view = machine.view();
        let machine = Mutex::new(Some(machine));
        Replayed { start: Arc::new(start), events: Vec::new(), view, machine }
    }

    /// Handles and records an event.
    pub fn step(&mut self, event: M::Event) -> M::Answer {
        let (answer, view) = self.with_machine(|machine| {
            let answer = machine.step(&event);
            (answer, machine.view())
        });
        self.view = view;
        self.events.push(Arc::new(event));
        answer
    }

    /// Returns the current view.
    pub fn view(&self) -> &M::View {
        &self.view
    }

    /// Calls `look` on the machine, for example to read what a crash would leave on its disk.
    pub fn look<T>(&self, look: impl FnOnce(&M) -> T) -> T {
        self.with_machine(|machine| look(machine))
    }

    fn with_machine<T>(&self, f: impl FnOnce(&mut M) -> T) -> T {
        f(self.machine().get_or_insert_with(|| {
            let mut machine = M::start(&self.start);
            self.events.iter().for_each(|event| drop(machine.step(event)));
            machine
        }))
    }

    fn machine(&self) -> MutexGuard<'_, Option<M>> {
        self.machine.lock().unwrap_or_else(|poisoned| {
            // A panic may have left the machine inconsistent, so rebuild it.
            self.machine.clear_poison();
            let mut machine = poisoned.into_inner();
            *machine = None;
            machine
        })
    }

    fn history(&self) -> (&M::Start, &[Arc<M::Event>]) {
        (&self.start, &self.events)
    }
}

impl<M: Machine> Clone for Replayed<M> {
    fn clone(&self) -> Self {
        let start = self.start.clone();
        let events = self.events.clone();
        let view = self.view.clone();
        // Usually it is the clone that takes the next step.
        Replayed { start, events, view, machine: Mutex::new(self.machine().take()) }
    }
}

impl<M: Machine> PartialEq for Replayed<M> {
    fn eq(&self, other: &Self) -> bool {
        self.history() == other.history()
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
        self.history().cmp(&other.history())
    }
}

impl<M: Machine> Hash for Replayed<M> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.history().hash(hasher);
    }
}

/// Formats the view.
impl<M: Machine> Debug for Replayed<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.view.fmt(f)
    }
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
