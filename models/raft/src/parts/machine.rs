//! The replicated state machine, client requests and sessions, and a simple counter.
//!
//! Sessions are those of Ongaro's dissertation, *Consensus: Bridging Theory and Practice* (2014),
//! §6.3.

use std::fmt;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use splitbrain::internal::abbreviate;
use splitbrain::invariants::{Linearizable, Specification};
use splitbrain::{ClientId, InvariantResult, data, violated};

use super::Text;

/// A sequential object with serializable commands, for a protocol to replicate. It is also the
/// specification that responses are checked against.
pub trait StateMachine:
    Specification<Operation: Serialize + DeserializeOwned, Output: Serialize + DeserializeOwned>
    + Serialize
    + DeserializeOwned
{
}

impl<S> StateMachine for S where
    S: Specification<Operation: Serialize + DeserializeOwned, Output: Serialize + DeserializeOwned>
        + Serialize
        + DeserializeOwned
{
}

/// The serial number of a client's command, from 0. A retry reuses the original number.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Serial(pub u32);

/// A client's command with its serial number (dissertation §6.3).
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Request<C> {
    /// The client.
    pub client: ClientId,
    /// The command's serial number.
    pub serial: Serial,
    /// The command for the state machine.
    pub command: C,
}

/// Formats as `request 0 of c1 (Add(2))`.
impl<C: fmt::Debug> fmt::Display for Request<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let command = abbreviate(&format!("{:?}", self.command));
        write!(f, "request {} of {} ({command})", self.serial.0, self.client)
    }
}

impl<C: fmt::Debug> Request<C> {
    /// Returns what diagrams show of the request: `c0#1 Add(2)`.
    pub fn brief(&self) -> impl fmt::Debug + use<C> {
        let command = abbreviate(&format!("{:?}", self.command));
        Text(format!("{}#{} {command}", self.client, self.serial.0))
    }
}

/// A state machine with its client sessions, which hold the last response to each client.
#[data(Saved)]
#[serde(deny_unknown_fields, bound = "")]
pub struct Applied<S: StateMachine> {
    /// The state machine.
    pub machine: S,
    /// The sessions, sorted by client.
    sessions: Vec<Session<S::Output>>,
}

/// Formats as `Total(3) (last requests: 0 of c0, 0 of c1)`.
impl<S: StateMachine> fmt::Display for Applied<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let last = self.sessions.iter().map(|last| format!("{} of {}", last.serial.0, last.client));
        let last =
            if self.sessions.is_empty() { "none".into() } else { Vec::from_iter(last).join(", ") };
        write!(f, "{} (last requests: {last})", abbreviate(&format!("{:?}", self.machine)))
    }
}

/// The last response to one client.
#[data(Saved)]
#[serde(deny_unknown_fields)]
struct Session<O> {
    client: ClientId,
    serial: Serial,
    output: O,
}

/// How a request relates to its client's session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Seen<O> {
    /// It is the client's next command.
    New,
    /// A retry of the client's last command, with the original response.
    Again(O),
    /// The client has sent a later command, so it no longer waits for this one.
    Old,
}

impl<S: StateMachine> Applied<S> {
    /// Wraps the initial state machine, without sessions.
    pub fn new(machine: S) -> Applied<S> {
        Applied { machine, sessions: Vec::new() }
    }

    /// Returns whether the request was applied before.
    #[inline]
    pub fn seen(&self, client: ClientId, serial: Serial) -> Seen<S::Output> {
        match self.find_session(client).map(|index| &self.sessions[index]) {
            Ok(session) if serial == session.serial => Seen::Again(session.output.clone()),
            Ok(session) if serial < session.serial => Seen::Old,
            Ok(_) | Err(_) => Seen::New,
        }
    }

    /// Applies the request, even if it is a duplicate, and records the response.
    #[inline]
    pub fn apply(&mut self, request: &Request<S::Operation>) -> S::Output {
        let output = self.machine.apply(&request.command);
        let session =
            Session { client: request.client, serial: request.serial, output: output.clone() };
        match self.find_session(request.client) {
            Ok(index) => self.sessions[index] = session,
            Err(index) => self.sessions.insert(index, session),
        }
        output
    }

    fn find_session(&self, client: ClientId) -> Result<usize, usize> {
        self.sessions.binary_search_by_key(&client, |session| session.client)
    }
}

/// The history of client requests and responses. A retry is not a new operation; it belongs to the
/// one in progress.
#[data]
pub struct Replies<S: StateMachine> {
    /// Each client's latest command, in order of clients.
    asked: Vec<(ClientId, Serial)>,
    history: Linearizable<S, ClientId>,
}

impl<S: StateMachine> Replies<S> {
    /// Creates an empty history for the initial state `machine`.
    pub fn new(machine: S) -> Replies<S> {
        Replies { asked: Vec::new(), history: Linearizable::new(machine) }
    }

    /// Records a new request or a retry.
    pub fn ask(&mut self, client: ClientId, serial: Serial, command: S::Operation) {
        match self.asked.binary_search_by_key(&client, |(id, _)| *id) {
            Ok(index) if self.asked[index].1 >= serial => return,
            Ok(index) => self.asked[index].1 = serial,
            Err(index) => self.asked.insert(index, (client, serial)),
        }
        self.history.invoke(client, command);
    }

    /// Records a response. Only a response to the client's latest command counts.
    ///
    /// # Errors
    /// Fails if the history is not linearizable.
    pub fn answer(
        &mut self,
        client: ClientId,
        serial: Serial,
        output: S::Output,
    ) -> InvariantResult {
        if self.asked.contains(&(client, serial)) {
            self.history
                .respond(client, output)
                .or_else(|error| violated(abbreviate(error.reason())))
        } else {
            Ok(())
        }
    }
}

/// A counter that returns the new total for each addition, so a lost, duplicated or reordered
/// command shows in the responses.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Total(pub u32);

/// A command that adds to the total. Adding zero is a read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Add {
    /// The amount to add.
    pub add: u32,
}

/// Formats a read as `Read`.
impl fmt::Debug for Add {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.add {
            0 => f.write_str("Read"),
            add => f.debug_struct("Add").field("add", &add).finish(),
        }
    }
}

impl Specification for Total {
    type Operation = Add;
    type Output = u32;

    fn apply(&mut self, command: &Add) -> u32 {
        self.0 = self.0.wrapping_add(command.add);
        self.0
    }

    fn reads_only(command: &Add) -> bool {
        command.add == 0
    }
}
