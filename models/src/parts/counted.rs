//! A counter for protocols that do not depend on what they replicate. Clients increment or query
//! it, and the responses are checked for linearizability.
//!
//! Each update returns the total, so a lost, duplicated or reordered update shows in the responses.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::play::{Label, StateView};
use splitbrain::{ClientId, Goal, Invariant, InvariantResult, Observed, Protocol, To, data};

use super::in_order::InOrder;
use super::machine::{Add, Replies, Serial, Total};
use super::table::Table;
use crate::formatting::Text;

/// The identity of a client's request, which stays the same across retries. Every update adds one
/// and returns the total.
#[data(Copy, Saved)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// The client.
    pub client: ClientId,
    /// The request's serial number.
    pub serial: Serial,
}

impl std::fmt::Display for Request {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "request {} of {}", self.serial.0, self.client)
    }
}

impl Request {
    /// Returns the name that diagrams show: `c0#1`.
    pub(crate) fn brief(&self) -> Text {
        Text(format!("{}#{}", self.client, self.serial.0))
    }

    /// Returns the label of an input, a message or an answer that is about this request.
    pub(crate) fn label(&self, name: &str) -> Label {
        Label::new(name).value(self.brief())
    }
}

/// Returns the names that diagrams show for `requests`.
pub(crate) fn briefs(requests: &[Request]) -> Vec<Text> {
    requests.iter().map(Request::brief).collect()
}

/// Explains the requests and their answers.
pub(crate) fn explain(view: &mut StateView) {
    view.legend(
        "c0#1 is request 1 of client c0; on the counter, Update is Add(1) and Query is Read",
    );
}

/// Shows the updates that wait for earlier ones, by their numbers.
pub(crate) fn describe_buffered(history: &InOrder<Request>, view: &mut StateView) {
    let early = history.early().iter().map(|(number, update)| (number.0, update.brief()));
    view.optional("buffered", Table::from_iter(early));
}

/// A client's request or response, as observed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Seen {
    /// A client requests an update.
    Update(Request),
    /// A client queries the total.
    Query(Request),
    /// An update is answered with the total after it.
    Updated(Request, u32),
    /// A query is answered with the total.
    Queried(Request, u32),
}

/// A protocol that replicates such an object.
pub trait Counted: Protocol {
    /// Returns the client request or response in `observed`, if any.
    fn seen(observed: &Observed<'_, Self>) -> Option<Seen>;
}

/// The counter is linearizable.
pub fn linearizability<P: Counted>() -> Invariant<P> {
    Invariant::history(
        "linearizability",
        "The responses to clients are those of a single object on which each operation takes \
         effect atomically between its request and its response.",
        Replies::new(Total(0)),
        |replies, observed| P::seen(observed).map_or(Ok(()), |seen| enter(replies, seen)),
    )
}

/// An update is answered.
pub fn updated<P: Counted>() -> Goal<P> {
    Goal::seen("updated", "An update is answered.", |_, observed| {
        matches!(P::seen(observed), Some(Seen::Updated(..)))
    })
}

/// A query sees an update.
pub fn queried<P: Counted>() -> Goal<P> {
    Goal::seen("queried", "A query reflects an update.", |_, observed| {
        matches!(P::seen(observed), Some(Seen::Queried(_, 1..)))
    })
}

/// Records a request or response in the history.
///
/// # Errors
/// Fails if the history is not linearizable.
pub fn enter(replies: &mut Replies<Total>, seen: Seen) -> InvariantResult {
    match seen {
        Seen::Update(Request { client, serial }) => {
            replies.ask(client, serial, Add { add: 1 });
            Ok(())
        }
        Seen::Query(Request { client, serial }) => {
            replies.ask(client, serial, Add { add: 0 });
            Ok(())
        }
        Seen::Updated(Request { client, serial }, total)
        | Seen::Queried(Request { client, serial }, total) => replies.answer(client, serial, total),
    }
}

/// Returns a client script for each of the requested `updates`, and one with all `queries`.
pub(crate) fn scripts<I>(
    request: &ScenarioRequest<'_>,
    update: fn(Request) -> I,
    query: fn(Request) -> I,
) -> Vec<Vec<(To, I)>> {
    let id = |client, serial| Request { client: ClientId(client), serial: Serial(serial) };
    let writers = request.get("updates") as u8;
    let updates = (0..writers).map(|client| vec![(To::Any, update(id(client, 0)))]);
    let queries = (0..request.get("queries") as u32).map(|k| (To::Any, query(id(writers, k))));
    updates.chain([queries.collect()]).collect()
}
