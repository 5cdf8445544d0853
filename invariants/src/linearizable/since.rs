//! Events buffered since the configurations became too many to list. Concurrent operations have
//! many possible orders until their responses arrive.

use super::configuration::{Entry, Of};
use super::offline::{History, Placement, Unplaceable, linearize};
use super::possible::{Explained, Later, Possible};
use super::resumed::{Asked, Object};
use super::{Specification, unexplained};
use crate::interrupt::poll;
use crate::sorted::sort;
use crate::table::Table;
use crate::{Held, Value, broken};

/// Something that happened at a client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Event<C, O, R> {
    Invoked(C, O),
    Answered(C, R),
    Abandoned(C),
}

type EventOf<S, C> = Event<C, <S as Specification>::Operation, <S as Specification>::Output>;

/// Events that have not been applied to the configurations yet.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Since<S: Specification, C> {
    events: Vec<EventOf<S, C>>,
    /// Present when many events are buffered.
    glimpse: Option<Box<Glimpse<S, C>>>,
}

/// A subset of the configurations after a prefix of the events. It can prove that the events are
/// linearizable, but cannot refute it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Glimpse<S: Specification, C> {
    possible: Possible<S, C>,
    /// The length of that prefix.
    behind: usize,
}

/// How many configurations a glimpse has at most.
const GLIMPSED: usize = 8;

/// The number of events left after a glimpse, enough to include most of its pending responses.
const AHEAD: usize = 64;

impl<S: Specification, C> Default for Since<S, C> {
    fn default() -> Self {
        Since { events: Vec::new(), glimpse: None }
    }
}

impl<S: Specification, C: Value> Since<S, C> {
    pub(super) fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    pub(super) fn push(&mut self, event: EventOf<S, C>) {
        self.events.push(event);
    }

    /// Removes the last event.
    pub(super) fn take_back(&mut self) {
        self.events.pop();
    }

    /// Returns whether `client` is waiting, or `None` if it has no buffered events.
    pub(super) fn waits(&self, client: &C) -> Option<bool> {
        self.events.iter().rev().find_map(|event| match event {
            Event::Invoked(other, _) => (other == client).then_some(true),
            Event::Answered(other, _) | Event::Abandoned(other) => {
                (other == client).then_some(false)
            }
        })
    }

    /// Whether some order explains all that has happened.
    pub(super) fn holds(&self, possible: &Possible<S, C>) -> Held {
        let glimpsed = self.glimpse.as_ref().is_some_and(|glimpse| {
            explained(&glimpse.possible, &self.events[glimpse.behind..]).is_ok()
        });
        if glimpsed { Ok(()) } else { explained(possible, &self.events) }
    }

    /// Applies leading events to `possible` while each costs at most `most` configurations. Retries
    /// each time the number of events has doubled.
    pub(super) fn work_into(&mut self, possible: &mut Possible<S, C>, most: u64) {
        let events = self.events.len();
        if events > 1 && events.is_power_of_two() {
            let worked = work_into(possible, (&self.events, events), usize::MAX, most);
            self.events.drain(..worked);
            self.glimpse.take_if(|_| worked > 0);
        }
        let behind = self.glimpse.as_ref().map_or(0, |glimpse| glimpse.behind);
        if self.events.len() - behind > 3 * AHEAD {
            let first = || Box::new(Glimpse { possible: possible.clone(), behind: 0 });
            let mut glimpse = self.glimpse.take().unwrap_or_else(first);
            let events = &self.events[behind..];
            let until = events.len() - AHEAD;
            glimpse.behind += work_into(&mut glimpse.possible, (events, until), GLIMPSED, most);
            self.glimpse = Some(glimpse);
        }
    }
}

/// The responses in a sequence of events: by client for earlier invocations, and by event index for
/// invocations in the sequence.
struct Answers<'a, C, R> {
    of_waiting: Table<&'a C, &'a R>,
    of_events: Vec<Option<&'a R>>,
}

impl<'a, C: Ord, R> Answers<'a, C, R> {
    fn of<O>(events: &'a [Event<C, O, R>]) -> Self {
        let mut next = Table::new();
        let mut of_events = vec![None; events.len()];
        for (at, event) in events.iter().enumerate().rev() {
            match event {
                Event::Invoked(client, _) => of_events[at] = next.remove(&client),
                Event::Answered(client, output) => drop(next.insert_new(client, output)),
                Event::Abandoned(client) => drop(next.remove(&client)),
            }
        }
        Answers { of_waiting: next, of_events }
    }
}

/// Applies at most `until` events to `possible`, and returns how many were applied. Later responses
/// rule out most configurations; at most `width` of the rest are kept.
fn work_into<S: Specification, C: Value>(
    possible: &mut Possible<S, C>,
    (events, until): (&[EventOf<S, C>], usize),
    width: usize,
    most: u64,
) -> usize {
    let answers = Answers::of(events);
    let waiting = possible.waiting.iter();
    let waiting = waiting.map(|(client, _)| answers.of_waiting.get(&client).copied());
    let mut later = Later { answers: waiting.collect(), most };
    let mut work = |(event, answer): (&EventOf<S, C>, &Option<_>)| {
        let worked = match event {
            Event::Invoked(client, operation) => {
                let at = possible.place(client).expect_err("it has abandoned what it asked");
                possible.invoke(at, client.clone(), operation.clone());
                later.answers.insert(at, *answer);
                true
            }
            Event::Abandoned(client) => {
                possible.abandon(possible.place(client).expect("it waits"), &mut later)
            }
            Event::Answered(client, output) => {
                let at = possible.place(client).expect("it waits");
                matches!(possible.respond(at, output, &mut later), Explained::Yes)
            }
        };
        possible.configurations.truncate(width);
        worked
    };
    events[..until].iter().zip(&answers.of_events).take_while(|one| work(*one)).count()
}

/// A client, its operation if that still matters, and its response.
type Told<'a, S, C> =
    (&'a C, Option<&'a <S as Specification>::Operation>, &'a <S as Specification>::Output);

/// The time of a response that cannot be linearized, the response, and the possible outputs.
type Misplaced<'a, S, C> = (usize, Told<'a, S, C>, Vec<<S as Specification>::Output>);

/// A history, with the client and response of each completed operation, by number.
type Converted<'a, S, C> =
    (History<Asked<S>, Option<<S as Specification>::Output>>, Vec<(usize, Told<'a, S, C>)>);

/// Whether some order explains these events, from one of the configurations.
fn explained<S: Specification, C: Value>(
    possible: &Possible<S, C>,
    events: &[EventOf<S, C>],
) -> Held {
    let answers = Answers::of(events);
    let mut furthest: Option<Misplaced<'_, S, C>> = None;
    for configuration in &possible.configurations {
        let (history, told) = to_history(possible, configuration, events, &answers);
        let initial = Object { state: configuration.state.clone(), past: Vec::new() };
        let found = linearize(&initial, &history, &mut |_| {
            poll();
            true
        });
        let Placement::Impossible(Unplaceable { operation, situations, .. }) = found.placement
        else {
            return Ok(());
        };
        let end = history.operations()[operation].ended().expect("it has ended");
        let told = told.iter().find(|(number, _)| *number == operation).expect("it is answered").1;
        let outputs = situations.into_iter().filter_map(|(_, output)| output);
        match &mut furthest {
            Some((before, ..)) if end < *before => {}
            Some((before, _, possible)) if end == *before => possible.extend(outputs),
            _ => furthest = Some((end, told, outputs.collect())),
        }
    }
    let (_, (client, operation, output), mut possible) = furthest.expect("a configuration");
    sort(&mut possible);
    possible.dedup();
    broken(unexplained(client, operation, output, &possible))
}

/// Converts the events to a history that starts at `configuration`, and maps its completed
/// operations back to clients.
fn to_history<'a, S: Specification, C: Value>(
    possible: &'a Possible<S, C>,
    configuration: &Of<S>,
    events: &'a [EventOf<S, C>],
    answers: &Answers<'a, C, S::Output>,
) -> Converted<'a, S, C> {
    let mut history = History::new();
    let mut told = Vec::new();
    let mut open: Table<&C, (usize, Option<&S::Operation>)> = Table::new();
    for orphan in &configuration.orphans {
        history.invoke(0, Asked::New(orphan.clone()));
    }
    for (at, (client, operation)) in possible.waiting.iter().enumerate() {
        let answer = answers.of_waiting.get(&client).copied();
        let asked = match (&configuration.entries[at], operation, answer) {
            (Entry::Done(output), ..) => Asked::Past(output.clone()),
            (Entry::Open(outputs), Some(operation), Some(answer))
                if outputs.binary_search(answer).is_ok() =>
            {
                match S::reads_only(operation) {
                    true => Asked::Past(answer.clone()),
                    false => {
                        history.invoke(0, Asked::WasPast(at));
                        Asked::PerhapsPast(at, operation.clone(), answer.clone())
                    }
                }
            }
            (Entry::Open(_), operation, _) => {
                Asked::New(operation.clone().expect("it is open somewhere"))
            }
        };
        open.insert_new(client, (history.invoke(0, asked), operation.as_ref()));
    }
    for event in events {
        match event {
            Event::Invoked(client, operation) => {
                let number = history.invoke(0, Asked::New(operation.clone()));
                open.insert_new(client, (number, Some(operation)));
            }
            Event::Answered(client, output) => {
                let (number, operation) = open.remove(&client).expect("it waits");
                history.answer(number, Some(output.clone()));
                told.push((number, (client, operation, output)));
            }
            Event::Abandoned(client) => drop(open.remove(&client)),
        }
    }
    (history, told)
}
