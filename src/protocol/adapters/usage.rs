//! Records which wrappers a handler has used.

use std::cell::Cell;
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

/// A use of a wrapper that changes how a scenario is checked, or what its verdict means.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum AdapterUse {
    /// A value is compared by its `Debug` output.
    DebugKey,
    /// A value is compared by a function of the user.
    CustomKey,
    /// A machine is compared by its state key.
    MachineKey,
    /// A machine is compared by its events.
    History,
    /// A machine is sealed, so each copy of it starts a thread.
    Sealed,
    /// A sealed machine has read its clock.
    ClockRead,
    /// An adapter has set such a clock.
    ClockSet,
    /// The replay of an old file has created a sealed machine without knowing the node's earlier ones.
    UnknownLife,
}

thread_local! {
    static RECORDED: Cell<Usage> = const { Cell::new(Usage(0)) };
}

impl AdapterUse {
    /// Records this use for the handler that is running.
    pub fn record(self) {
        Usage(1 << self as u8).record();
    }
}

/// A set of uses.
#[derive(Clone, Copy, Default)]
pub(crate) struct Usage(u8);

impl Usage {
    /// Runs `handler`, and adds its uses to this set. Calls may be nested.
    pub(crate) fn observe<T>(&mut self, handler: impl FnOnce() -> T) -> T {
        let outer = RECORDED.take();
        let result = handler();
        self.0 |= RECORDED.get().0;
        outer.record();
        result
    }

    pub(crate) fn record(self) {
        RECORDED.set(Usage(RECORDED.get().0 | self.0));
    }

    /// Returns only the uses of `Keyed`.
    pub(crate) fn keys(self) -> Usage {
        Usage(self.0 & (1 << AdapterUse::DebugKey as u8 | 1 << AdapterUse::CustomKey as u8))
    }

    /// Returns whether there is a replayed or a sealed machine.
    pub(crate) fn has_machine(self) -> bool {
        self.has(AdapterUse::History) || self.has(AdapterUse::MachineKey)
    }

    pub(crate) fn has(self, used: AdapterUse) -> bool {
        self.0 & 1 << used as u8 != 0
    }
}

/// The uses of handlers on any thread.
#[derive(Default)]
pub(crate) struct SharedUsage(AtomicU8);

impl SharedUsage {
    pub(crate) fn observe<T>(&self, handler: impl FnOnce() -> T) -> T {
        let mut usage = Usage::default();
        let result = usage.observe(handler);
        self.add(usage);
        result
    }

    pub(crate) fn add(&self, usage: Usage) {
        // Threads that only read can share a cache line.
        if usage.0 & !self.get().0 != 0 {
            self.0.fetch_or(usage.0, Relaxed);
        }
    }

    pub(crate) fn get(&self) -> Usage {
        Usage(self.0.load(Relaxed))
    }
}
