//! Messages between nodes: lines of JSON, each with its sender, over one connection for each direction.

use std::fmt::Debug;
use std::io::{self, BufRead, BufReader, Error, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender};
use std::thread;
use std::time::Duration;

use splitbrain::serde::Serialize;
use splitbrain::serde::de::DeserializeOwned;
use splitbrain::{NodeId, Protocol};

use crate::json::{decode, encode};
use crate::node::Arrival;

/// How many messages wait for a node at most.
pub(crate) const WAITING: usize = 1_024;
/// How long a line may be, in bytes.
const LONGEST: usize = 64 << 20;
/// How long a connection may take to be made, and a line to be written.
const PATIENCE: Duration = Duration::from_secs(1);

/// The line that brings a message.
pub(crate) fn line<M>(from: NodeId, message: &M) -> io::Result<Vec<u8>>
where
    M: Serialize + DeserializeOwned + PartialEq + Debug,
{
    let mut line = encode(from, message)?.into_bytes();
    line.push(b'\n');
    match line.len() <= LONGEST {
        true => Ok(line),
        false => Err(Error::new(
            ErrorKind::InvalidData,
            format!("a message of {} bytes; at most {LONGEST} can be sent", line.len()),
        )),
    }
}

/// Writes lines to a node, each at most once, until there will be no more.
pub(crate) fn deliver(to: SocketAddr, lines: &Receiver<Vec<u8>>) {
    let mut connection = None;
    for line in lines {
        // A line that cannot be written is lost, as messages may be. If it was written in part, the
        // reader drops it, for it has no end.
        connection = connection.take().or_else(|| connect(to).ok()).and_then(|mut stream| {
            let written = stream.write_all(&line);
            written.is_ok().then_some(stream)
        });
    }
}

fn connect(to: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&to, PATIENCE)?;
    stream.set_write_timeout(Some(PATIENCE))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Takes in what other nodes send, until it is stopped and somebody connects once more.
pub(crate) fn listen<P: Protocol<Message: DeserializeOwned>>(
    listener: &TcpListener,
    nodes: usize,
    inbox: &SyncSender<Arrival<P>>,
    stopped: &AtomicBool,
) {
    for stream in listener.incoming() {
        if stopped.load(Ordering::Relaxed) {
            return;
        }
        match stream {
            Ok(stream) => {
                let inbox = inbox.clone();
                thread::spawn(move || read(stream, nodes, &inbox));
            }
            // There are too many connections, for example: some may end.
            Err(_) => thread::sleep(PATIENCE / 10),
        }
    }
}

/// Reads messages until the connection ends or brings something else.
fn read<P: Protocol<Message: DeserializeOwned>>(
    stream: TcpStream,
    nodes: usize,
    inbox: &SyncSender<Arrival<P>>,
) {
    let mut stream = BufReader::new(stream);
    let mut line = Vec::new();
    loop {
        line.clear();
        let read = stream.by_ref().take(LONGEST as u64).read_until(b'\n', &mut line);
        if read.is_err() || line.last() != Some(&b'\n') {
            return;
        }
        let Ok((from, message)) = decode::<NodeId, P::Message>(&line) else {
            return;
        };
        if from.index() >= nodes || inbox.send(Arrival::Message(from, message)).is_err() {
            return;
        }
    }
}
