//! The adapter, the same for every version: one node sends letters to the other, each on a stream
//! of its own, and closes the connection after the last.

use std::collections::BTreeSet;
use std::future::poll_fn;

use futures::{AsyncReadExt, AsyncWriteExt};
use splitbrain::foreign::Keyed;
use splitbrain::invariants::Durability;
use splitbrain::simulate::Storm;
use splitbrain::{Goal, Invariant, Links, NodeId, Observed, Scenario, To, data};
use splitbrain_async::tokio::{self, task::JoinSet};
use splitbrain_async::{Async, Net, Service};

use super::yamux::{Config, Connection, Mode, Stream};
use crate::yamux::wire::{Frame, Wire};

const SENDER: NodeId = NodeId(0);
const RECEIVER: NodeId = NodeId(1);

#[data(Copy, Saved)]
pub struct Post {
    /// How many letters are sent.
    pub letters: u8,
}

#[data]
pub enum Event {
    /// This letter is written, and its stream closed.
    Sends(u8),
    /// The connection is closed, and these letters have come.
    Receives(BTreeSet<u8>),
}

impl Service for Post {
    type Message = Keyed<Frame>;
    /// A letter to be sent.
    type Input = u8;
    type Event = Event;
    type Memory = ();

    async fn run(self, net: Net<Post>, (): ()) {
        match net.me() {
            SENDER => send(self.letters, net).await,
            _ => receive(net).await,
        }
    }
}

async fn send(mut left: u8, net: Net<Post>) {
    let wire = Wire::new(&net, RECEIVER);
    let mut connection = Connection::new(wire, Config::default(), Mode::Client);
    let mut writers = JoinSet::new();
    while left > 0 || !writers.is_empty() {
        tokio::select! {
            letter = net.input(), if left > 0 => {
                left -= 1;
                let stream = poll_fn(|context| connection.poll_new_outbound(context)).await;
                writers.spawn(write(stream.expect("an open connection"), letter, net.clone()));
            },
            Some(_) = writers.join_next() => {},
            end = poll_fn(|context| connection.poll_next_inbound(context)) => {
                unreachable!("the receiver only reads: {end:?}")
            },
        }
    }
    poll_fn(|context| connection.poll_close(context)).await.expect("an open connection");
}

async fn write(mut stream: Stream, letter: u8, net: Net<Post>) {
    stream.write_all(&[letter]).await.expect("an open stream");
    stream.close().await.expect("an open stream");
    net.emit(Event::Sends(letter));
}

async fn receive(net: Net<Post>) {
    let wire = Wire::new(&net, SENDER);
    let mut connection = Connection::new(wire, Config::default(), Mode::Server);
    let mut readers = JoinSet::new();
    while let Some(stream) = poll_fn(|context| connection.poll_next_inbound(context)).await {
        readers.spawn(read(stream.expect("a sound connection")));
    }
    let mut letters = BTreeSet::new();
    while let Some(letter) = readers.join_next().await {
        letters.extend(letter.expect("a reader that ends"));
    }
    net.emit(Event::Receives(letters));
}

async fn read(mut stream: Stream) -> Vec<u8> {
    let mut letter = Vec::new();
    stream.read_to_end(&mut letter).await.expect("an open stream");
    letter
}

/// A client asks for the given number of letters, one after the other.
pub fn scenario(letters: u8) -> Scenario<Async<Post>> {
    Async::scenario("yamux", Post { letters }, 2)
        .names(&["sender", "receiver"])
        .links(Links::Fifo)
        .client((1..=letters).map(|letter| (To::Node(SENDER), letter)))
        .invariant(Invariant::history(
            "letters-arrive",
            "What was written before the connection was closed arrives.",
            Durability::new(),
            |sent, seen: &Observed<'_, Async<Post>>| match seen {
                Observed::Event { event: Event::Sends(letter), .. } => {
                    sent.acknowledge(*letter);
                    Ok(())
                }
                Observed::Event { event: Event::Receives(letters), .. } => {
                    sent.survives(|letter| letters.contains(letter))
                }
                _ => Ok(()),
            },
        ))
        .goal(Goal::event("closed", "The connection is closed.", |event| {
            matches!(event, Event::Receives(_))
        }))
        .storm(Storm::default())
}
