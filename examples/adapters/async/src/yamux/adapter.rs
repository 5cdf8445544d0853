//! The adapter, the same for every version: one node sends messages to the other, each on a stream
//! of its own, and closes the connection after the last.

use std::collections::BTreeSet;
use std::future::poll_fn;

use futures::{AsyncReadExt, AsyncWriteExt};
use splitbrain::adapters::Keyed;
use splitbrain::invariants::Durability;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Goal, Invariant, Links, NodeId, Observed, Scenario, To, data};
use splitbrain_async::tokio::{self, task::JoinSet};
use splitbrain_async::{Async, Net, Service};

use super::yamux::{Config, Connection, Mode, Stream};
use crate::yamux::wire::{Frame, Wire};

const SENDER: NodeId = NodeId(0);
const RECEIVER: NodeId = NodeId(1);

#[data(Copy, Saved)]
pub struct Post {
    /// How many messages are sent.
    #[serde(rename = "letters")]
    pub messages: u8,
}

#[data]
pub enum Event {
    /// This message is written, and its stream closed.
    Sends(u8),
    /// The connection is closed, and these messages have come.
    Receives(BTreeSet<u8>),
}

impl Service for Post {
    type Message = Keyed<Frame>;
    /// A message to be sent.
    type Input = u8;
    type Event = Event;
    type Memory = ();

    async fn run(self, net: Net<Post>, (): ()) {
        match net.me() {
            SENDER => send(self.messages, net).await,
            _ => receive(net).await,
        }
    }
}

async fn send(mut remaining: u8, net: Net<Post>) {
    let wire = Wire::new(&net, RECEIVER);
    let mut connection = Connection::new(wire, Config::default(), Mode::Client);
    let mut writers = JoinSet::new();
    while remaining > 0 || !writers.is_empty() {
        tokio::select! {
            message = net.input(), if remaining > 0 => {
                remaining -= 1;
                let stream = poll_fn(|context| connection.poll_new_outbound(context)).await;
                writers.spawn(write(stream.expect("an open connection"), message, net.clone()));
            },
            Some(_) = writers.join_next() => {},
            end = poll_fn(|context| connection.poll_next_inbound(context)) => {
                unreachable!("the receiver only reads: {end:?}")
            },
        }
    }
    poll_fn(|context| connection.poll_close(context)).await.expect("an open connection");
}

async fn write(mut stream: Stream, message: u8, net: Net<Post>) {
    stream.write_all(&[message]).await.expect("an open stream");
    stream.close().await.expect("an open stream");
    net.emit(Event::Sends(message));
}

async fn receive(net: Net<Post>) {
    let wire = Wire::new(&net, SENDER);
    let mut connection = Connection::new(wire, Config::default(), Mode::Server);
    let mut readers = JoinSet::new();
    while let Some(stream) = poll_fn(|context| connection.poll_next_inbound(context)).await {
        readers.spawn(read(stream.expect("a sound connection")));
    }
    let mut messages = BTreeSet::new();
    while let Some(message) = readers.join_next().await {
        messages.extend(message.expect("a reader that ends"));
    }
    net.emit(Event::Receives(messages));
}

async fn read(mut stream: Stream) -> Vec<u8> {
    let mut message = Vec::new();
    stream.read_to_end(&mut message).await.expect("an open stream");
    message
}

/// A client asks for the given number of messages, one after the other.
pub fn scenario(messages: u8) -> Scenario<Async<Post>> {
    Async::scenario("yamux", Post { messages }, 2)
        .names(&["sender", "receiver"])
        .links(Links::Fifo)
        .client((1..=messages).map(|message| (To::Node(SENDER), message)))
        .invariant(Invariant::history(
            "letters-arrive",
            "What was written before the connection was closed arrives.",
            Durability::new(),
            |sent, seen: &Observed<'_, Async<Post>>| match seen {
                Observed::Event { event: Event::Sends(message), .. } => {
                    sent.acknowledge(*message);
                    Ok(())
                }
                Observed::Event { event: Event::Receives(messages), .. } => {
                    sent.survives(|message| messages.contains(message))
                }
                _ => Ok(()),
            },
        ))
        .goal(Goal::event("closed", "The connection is closed.", |event| {
            matches!(event, Event::Receives(_))
        }))
        .simulation(SimulationConfig::default().repeats(true))
}
