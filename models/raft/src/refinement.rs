//! The append-only log that Raft implements, and the replies that clients get from it.

use std::collections::BTreeMap;

use splitbrain::{ClientId, Enabled, Mapping, Observed, Scenario, Transitions, data};

use crate::parts::machine::{Add, Request, Serial, Total};
use crate::{Event, Raft};

/// The specification: a single log of commands to a counter, without terms, leaders or replicas.
#[data]
pub struct CommandLog {
    /// The commands that clients may send.
    pub commands: Vec<Request<Add>>,
}

/// The actions of a [`CommandLog`].
#[data]
pub enum LogAction {
    /// A server applies an entry. The first to do so appends it.
    Apply {
        /// The index of the entry, from 1.
        index: usize,
        /// Its command, or `None` for an entry that has none.
        command: Option<Request<Add>>,
    },
    /// A client receives the result of a command in the log.
    Reply {
        /// The client.
        client: ClientId,
        /// The serial number of its command.
        serial: Serial,
        /// The counter after that command.
        total: u32,
    },
}

impl Transitions for CommandLog {
    type State = Vec<Option<Request<Add>>>;
    type Action = LogAction;

    fn first(&self) -> Vec<Self::State> {
        vec![Vec::new()]
    }

    fn next(&self, log: &Self::State, enabled: &mut Enabled<'_, Self>) {
        let mut total = 0;
        let mut latest = BTreeMap::new();
        for (index, command) in (1..).zip(log) {
            enabled.add(LogAction::Apply { index, command: command.clone() }, |_| {});
            // A command that is in the log twice takes effect once (§8).
            if let Some(Request { client, serial, command }) = command.clone()
                && latest.get(&client) < Some(&serial)
            {
                latest.insert(client, serial);
                total += command.add;
                enabled.add(LogAction::Reply { client, serial, total }, |_| {});
            }
        }
        for command in self.commands.iter().cloned().map(Some).chain([None]) {
            let append = LogAction::Apply { index: log.len() + 1, command: command.clone() };
            enabled.add(append, |log| log.push(command));
        }
    }
}

/// Adds the invariant that the scenario refines `spec`.
///
/// One step of a server can apply several entries, so this checks trace inclusion on the events
/// instead of mapping states.
pub fn refining_log(scenario: Scenario<Raft<Total>>, spec: CommandLog) -> Scenario<Raft<Total>> {
    scenario.refines(spec, Mapping::events(action_of, |_| true))
}

fn action_of(observed: &Observed<'_, Raft<Total>>) -> Option<LogAction> {
    match *observed {
        Observed::Event { event: Event::Applied { index, entry }, .. } => {
            let command = entry.payload.request().cloned();
            Some(LogAction::Apply { index: index.0 as usize, command })
        }
        Observed::Event { event: &Event::Replied { client, serial, output }, .. } => {
            Some(LogAction::Reply { client, serial, total: output })
        }
        _ => None,
    }
}
