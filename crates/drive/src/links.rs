//! Messages between nodes: lines of JSON, each with its sender, over one connection for each
//! direction.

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
use crate::node::Incoming;

/// The maximum number of messages queued for a node.
pub(crate) const QUEUE_CAPACITY: usize = 1_024;
/// The maximum length of a line, in bytes.
const MAX_LINE_BYTES: usize = 64 << 20;
/// The timeout for connecting and for writing a line.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Encodes a message as a line.
pub(crate) fn line<M>(from: NodeId, message: &M) -> io::Result<Vec<u8>>
where
    M: Serialize + DeserializeOwned + PartialEq + Debug,
{
    let mut line = encode(from, message)?.into_bytes();
    line.push(b'\n');
    if line.len() <= MAX_LINE_BYTES {
        Ok(line)
    } else {
        Err(Error::new(
            ErrorKind::InvalidData,
            format!("a message of {} bytes; at most {MAX_LINE_BYTES} can be sent", line.len()),
        ))
    }
}

/// Writes each line to a node at most once, until the channel closes.
pub(crate) fn deliver(to: SocketAddr, lines: &Receiver<Vec<u8>>) {
    let mut connection = None;
    for line in lines {
        // A failed write loses the message. The reader discards a partial line, which has no
        // newline.
        connection = connection.take().or_else(|| connect(to).ok()).and_then(|mut stream| {
            let written = stream.write_all(&line);
            written.is_ok().then_some(stream)
        });
    }
}

fn connect(to: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&to, TIMEOUT)?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Accepts connections until the first one after `stopped` is set.
pub(crate) fn listen<P: Protocol<Message: DeserializeOwned>>(
    listener: &TcpListener,
    nodes: usize,
    inbox: &SyncSender<Incoming<P>>,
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
            // Back off: there may be too many open connections.
            Err(_) => thread::sleep(TIMEOUT / 10),
        }
    }
}

/// Reads messages until the connection closes or delivers an invalid line.
fn read<P: Protocol<Message: DeserializeOwned>>(
    stream: TcpStream,
    nodes: usize,
    inbox: &SyncSender<Incoming<P>>,
) {
    let mut stream = BufReader::new(stream);
    let mut line = Vec::new();
    loop {
        line.clear();
        let read = stream.by_ref().take(MAX_LINE_BYTES as u64).read_until(b'\n', &mut line);
        if read.is_err() || line.last() != Some(&b'\n') {
            return;
        }
        let Ok((from, message)) = decode::<NodeId, P::Message>(&line) else {
            return;
        };
        if from.index() >= nodes || inbox.send(Incoming::Message(from, message)).is_err() {
            return;
        }
    }
}
