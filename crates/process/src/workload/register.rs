//! Registers and key-value stores, checked for linearizability.

use std::collections::{BTreeMap, VecDeque};

use splitbrain::data;
use splitbrain::invariants::{
    self, InvariantResult, Linearizable, RegisterOperation, RegisterOutput,
};
use splitbrain::violated;

use super::Outcome;
use super::model::{ClientId, Model};

/// An operation on a linearizable register.
#[data(Copy, Saved)]
pub enum Register {
    /// Returns the value, or `None` before the first write.
    Read,
    /// Replaces the value.
    Write(u64),
}

/// An operation on a linearizable key-value store.
#[data(Copy, Saved)]
pub enum KeyValue {
    /// Returns the value of a key, if it has one.
    Get(u32),
    /// Sets a key to a value.
    Put(u32, u64),
}

type Checker = Linearizable<invariants::Register<Option<u64>>, ClientId>;

/// [`Linearizable`] cannot retract an invocation. So when an operation fails, the recent history is
/// checked again without it.
#[data(Default)]
pub struct Monitor {
    current: Checker,
    /// The state before `recent`.
    checkpoint: Checker,
    /// The history from the oldest pending invocation on.
    recent: VecDeque<(ClientId, Entry)>,
}

#[data(Copy)]
enum Entry {
    Invoke(RegisterOperation<Option<u64>>),
    Respond(RegisterOutput<Option<u64>>),
    Abandon,
}

impl Entry {
    fn apply(self, client: ClientId, checker: &mut Checker) -> InvariantResult {
        match self {
            Entry::Invoke(operation) => checker.invoke(client, operation),
            Entry::Respond(output) => checker.respond(client, output)?,
            Entry::Abandon => checker.abandon(&client),
        }
        Ok(())
    }
}

impl Monitor {
    fn record(&mut self, client: ClientId, entry: Entry) -> InvariantResult {
        self.recent.push_back((client, entry));
        entry.apply(client, &mut self.current)
    }

    fn retract(&mut self, client: ClientId) -> InvariantResult {
        let invocation = self.recent.iter().rposition(|(other, _)| *other == client);
        self.recent.remove(invocation.expect("the operation is pending"));
        self.current = self.checkpoint.clone();
        self.recent.iter().try_for_each(|(client, entry)| entry.apply(*client, &mut self.current))
    }

    fn advance_checkpoint(&mut self) -> InvariantResult {
        while let Some(&(client, entry)) = self.recent.front() {
            let is_last = self.recent.iter().skip(1).all(|(other, _)| *other != client);
            if is_last && matches!(entry, Entry::Invoke(_)) {
                break;
            }
            self.recent.pop_front();
            entry.apply(client, &mut self.checkpoint)?;
        }
        Ok(())
    }
}

impl Model for Register {
    type Reply = Option<u64>;
    type Monitor = Monitor;

    const GUARANTEE: &'static str = "The register is linearizable.";

    fn read(_: u32) -> Self {
        Register::Read
    }

    fn write(_: u32, value: u64) -> Self {
        Register::Write(value)
    }

    fn is_write(self) -> bool {
        self != Register::Read
    }

    fn invoke(self, client: ClientId, monitor: &mut Monitor) {
        let operation = match self {
            Register::Read => RegisterOperation::Read,
            Register::Write(value) => RegisterOperation::Write(Some(value)),
        };
        monitor.record(client, Entry::Invoke(operation)).expect("only a response is a violation");
    }

    fn complete(
        self,
        client: ClientId,
        outcome: &Outcome,
        monitor: &mut Monitor,
    ) -> InvariantResult {
        match *outcome {
            Outcome::Ok(_) if self.is_write() => {
                monitor.record(client, Entry::Respond(RegisterOutput::Written))
            }
            Outcome::Ok(value) => {
                monitor.record(client, Entry::Respond(RegisterOutput::Holds(value)))
            }
            Outcome::Unknown => monitor.record(client, Entry::Abandon),
            Outcome::Failed => monitor.retract(client).or_else(|_| {
                violated(format!("{client:?}: {self:?} failed, but its value was read"))
            }),
        }?;
        monitor.advance_checkpoint()
    }
}

impl KeyValue {
    fn split(self) -> (u32, Register) {
        match self {
            KeyValue::Get(key) => (key, Register::Read),
            KeyValue::Put(key, value) => (key, Register::Write(value)),
        }
    }
}

impl Model for KeyValue {
    type Reply = Option<u64>;
    type Monitor = BTreeMap<u32, Monitor>;

    const GUARANTEE: &'static str = "The store is linearizable.";

    fn read(key: u32) -> Self {
        KeyValue::Get(key)
    }

    fn write(key: u32, value: u64) -> Self {
        KeyValue::Put(key, value)
    }

    fn is_write(self) -> bool {
        matches!(self, KeyValue::Put(..))
    }

    fn invoke(self, client: ClientId, monitor: &mut Self::Monitor) {
        let (key, operation) = self.split();
        operation.invoke(client, monitor.entry(key).or_default());
    }

    fn complete(
        self,
        client: ClientId,
        outcome: &Outcome,
        monitor: &mut Self::Monitor,
    ) -> InvariantResult {
        let (key, operation) = self.split();
        operation
            .complete(client, outcome, monitor.entry(key).or_default())
            .or_else(|error| violated(format!("key {key}: {}", error.reason())))
    }
}
