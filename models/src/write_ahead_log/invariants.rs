//! The invariants and goals of the store.

use std::collections::BTreeMap;

use splitbrain::internal::abbreviate;
use splitbrain::invariants::{
    Durability, Linearizable, Register, RegisterOperation, RegisterOutput, Validity,
};
use splitbrain::{ClientId, Goal, Invariant, InvariantError, Observed, RecoveryConfig, violated};

use super::{Answer, Event, Input, Key, Lsn, Value, Waiting, WriteAheadLog};

/// No acknowledged write is lost. The last acknowledged record stands for all earlier ones.
pub(super) fn durability() -> Invariant<WriteAheadLog> {
    Invariant::history(
        "durability",
        "Every acknowledged write survives every crash.",
        Durability::<Lsn>::new(),
        |acked, observed| match observed {
            Observed::Event {
                event: Event::Answered { answer: Answer::Written(lsn), .. }, ..
            } => {
                let before = acked.acknowledged().next_back().copied();
                before.iter().for_each(|before| acked.release(before));
                acked.acknowledge(*lsn);
                Ok(())
            }
            Observed::Restart { state, .. } => acked.survives(|lsn| *lsn <= state.store.lsn),
            Observed::Event { .. } | Observed::Input { .. } | Observed::Crash { .. } => Ok(()),
        },
    )
}

/// Recovery finds no value that was never written.
pub(super) fn validity() -> Invariant<WriteAheadLog> {
    Invariant::history(
        "validity",
        "Recovery finds only what some client wrote.",
        Validity::<(Key, Value)>::new(),
        |written, observed| match observed {
            Observed::Input { input, .. } => {
                if let Input::Put(_, key, value) = input {
                    written.propose((*key, *value));
                }
                Ok(())
            }
            Observed::Restart { state, .. } => {
                state.store.values.iter().try_for_each(|(key, value)| {
                    let invented =
                        || InvariantError::new(format!("{key:?} is {value:?}: nobody wrote it"));
                    written.decide(&(*key, *value)).map_err(|_| invented())
                })
            }
            Observed::Event { .. } | Observed::Crash { .. } => Ok(()),
        },
    )
}

/// The writes in log order, excluding those lost in a crash.
type History = Vec<(Key, Value)>;

/// Recovery finds a prefix of the log, and nothing else.
pub(super) fn prefix_order() -> Invariant<WriteAheadLog> {
    Invariant::history(
        "prefix-order",
        "Recovery finds the result of a prefix of the logged writes, without gaps.",
        History::new(),
        |history, observed| match observed {
            Observed::Input { input, .. } => {
                if let Input::Put(_, key, value) = input {
                    history.push((*key, *value));
                }
                Ok(())
            }
            Observed::Restart { state, .. } => {
                let count = state.store.lsn.0 as usize;
                if count > history.len() {
                    return violated(format!(
                        "{count} writes are found where {} were made",
                        history.len()
                    ));
                }
                history.truncate(count);
                let expected: BTreeMap<Key, Value> = history.iter().copied().collect();
                if expected != state.store.values {
                    return violated(format!(
                        "the first {count} writes made {expected:?}, and {:?} is found",
                        state.store.values
                    ));
                }
                Ok(())
            }
            Observed::Event { .. } | Observed::Crash { .. } => Ok(()),
        },
    )
}

/// The specification of the store: one register per key. Each can be checked separately, because
/// linearizability is local (Herlihy & Wing 1990).
type Registers = BTreeMap<Key, Linearizable<Register<Option<Value>>, ClientId>>;

/// The store behaves as if it never crashed.
pub(super) fn linearizability() -> Invariant<WriteAheadLog> {
    Invariant::history(
        "linearizability",
        "The responses are those of a single store on which each operation takes effect between \
         request and response. An operation cut off by a crash may take effect later or never.",
        Registers::new(),
        |registers, observed| match observed {
            Observed::Input { client, input, .. } => {
                let (key, operation) = match **input {
                    Input::Put(_, key, value) => (key, RegisterOperation::Write(Some(value))),
                    Input::Get(_, key) => (key, RegisterOperation::Read),
                };
                registers.entry(key).or_default().invoke(*client, operation);
                Ok(())
            }
            Observed::Event { event: Event::Answered { client, answer }, .. } => {
                let output = match answer {
                    Answer::Written(_) => RegisterOutput::Written,
                    Answer::Found(value) => RegisterOutput::Holds(*value),
                };
                let mut pending = registers.values_mut().filter(|register| register.waits(client));
                let result = pending.try_for_each(|register| register.respond(*client, output));
                result.or_else(|error| violated(abbreviate(error.reason())))
            }
            Observed::Crash { state, .. } => {
                let abandon = |waiting: &Waiting| {
                    registers.values_mut().for_each(|register| register.abandon(&waiting.client));
                };
                state.waiting.iter().for_each(abandon);
                Ok(())
            }
            Observed::Event { .. } | Observed::Restart { .. } => Ok(()),
        },
    )
}

/// The server recovers, and no client waits forever.
pub(super) fn eventually_written() -> Invariant<WriteAheadLog> {
    Invariant::<WriteAheadLog>::recovers(
        "written-in-the-end",
        "After the last crash the server restarts, applies everything in its log, and leaves no \
         client waiting.",
        RecoveryConfig::default(),
        |_, nodes| {
            let up = nodes[0].up;
            let server = &nodes[0].state;
            match server.waiting.first() {
                _ if !up => violated("the server is down"),
                Some(Waiting { client, lsn }) => violated(format!("{client} waits for {lsn:?}")),
                None if server.store.lsn < server.last => {
                    violated(format!("{:?} is written, and not done", server.last))
                }
                None => Ok(()),
            }
        },
    )
    .despite_loss()
}

/// A write is answered.
pub(super) fn answered() -> Goal<WriteAheadLog> {
    // The description is part of saved violation reasons, so it must not change.
    Goal::event("answered", "A write is durable, and its client is told so.", |event| {
        matches!(event, Event::Answered { answer: Answer::Written(_), .. })
    })
}

/// One sync covers several writes.
pub(super) fn group_commit() -> Goal<WriteAheadLog> {
    Goal::event("group-commit", "One sync makes several writes durable.", |event| {
        matches!(event, Event::Synced { records: 2.. })
    })
}

/// A crash loses an unacknowledged write.
pub(super) fn lost() -> Goal<WriteAheadLog> {
    Goal::event("unanswered-lost", "A crash loses an unacknowledged write.", |event| {
        matches!(event, Event::Recovered { lost: 1.., .. })
    })
}

/// An unacknowledged write survives a crash.
pub(super) fn found() -> Goal<WriteAheadLog> {
    Goal::event(
        "unanswered-found",
        "An unacknowledged write survives a crash permanently.",
        |event| matches!(event, Event::Recovered { found: 1.., .. }),
    )
}

/// A torn record is truncated.
pub(super) fn torn() -> Goal<WriteAheadLog> {
    Goal::event("torn-tail", "Recovery finds a torn record and truncates it.", |event| {
        matches!(event, Event::Recovered { torn: true, .. })
    })
}

/// A checkpoint replaces a prefix of the log.
pub(super) fn checkpointed() -> Goal<WriteAheadLog> {
    Goal::event("log-cut", "A checkpoint is synced, and the log up to it is truncated.", |event| {
        matches!(event, Event::Checkpointed(_))
    })
}

/// Recovery starts from a checkpoint and replays the log.
pub(super) fn redone() -> Goal<WriteAheadLog> {
    Goal::seen(
        "image-and-log",
        "A recovery begins with a checkpoint, and redoes the log after it.",
        |_, observed| match observed {
            Observed::Restart { state, .. } => {
                Lsn::default() < state.checkpoint() && state.checkpoint() < state.store.lsn
            }
            Observed::Event { .. } | Observed::Input { .. } | Observed::Crash { .. } => false,
        },
    )
}
