//! A reliable, ordered connection for yamux.

use std::fmt;
use std::io::Result;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures::stream::{self, BoxStream, IntoAsyncRead, StreamExt, TryStreamExt};
use futures::{AsyncRead, AsyncWrite};
use splitbrain::NodeId;
use splitbrain::adapters::Keyed;
use splitbrain_async::{Net, Service};

/// A yamux frame: a header and a stream's data. An empty one closes the connection.
#[derive(Clone)]
pub struct Frame(Vec<u8>);

const HEAD: usize = 12;
const KINDS: [&str; 4] = ["data", "window update", "ping", "go away"];
const FLAGS: [&str; 4] = ["SYN", "ACK", "FIN", "RST"];

impl Frame {
    fn kind(&self) -> &'static str {
        KINDS[usize::from(self.0[1])]
    }

    fn stream(&self) -> u32 {
        u32::from_be_bytes([self.0[4], self.0[5], self.0[6], self.0[7]])
    }

    /// The length of the data. For other kinds of frame, their only value.
    fn length(&self) -> u32 {
        u32::from_be_bytes([self.0[8], self.0[9], self.0[10], self.0[11]])
    }

    fn is_whole(&self) -> bool {
        let has_header = self.0.len() >= HEAD;
        has_header && (self.kind() != "data" || self.0.len() - HEAD == self.length() as usize)
    }
}

impl fmt::Debug for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return f.write_str("close");
        }
        write!(f, "{} of stream {}", self.kind(), self.stream())?;
        let flags = FLAGS.iter().enumerate().filter(|(bit, _)| self.0[3] >> bit & 1 == 1);
        flags.into_iter().try_for_each(|(_, flag)| write!(f, " {flag}"))?;
        match self.length() {
            0 => Ok(()),
            _ if self.kind() == "data" => write!(f, ": {:?}", &self.0[HEAD..]),
            number => write!(f, ": {number}"),
        }
    }
}

/// A node's end of the connection.
pub struct Wire<S: Service> {
    net: Net<S>,
    to: NodeId,
    hears: IntoAsyncRead<BoxStream<'static, Result<Vec<u8>>>>,
    /// The frame that is being written.
    writes: Frame,
}

impl<S: Service<Message = Keyed<Frame>>> Wire<S> {
    pub fn new(net: &Net<S>, to: NodeId) -> Wire<S> {
        let reader = stream::unfold(net.clone(), |net| async {
            let (_, frame) = net.recv().await;
            (!frame.0.is_empty()).then(|| (Ok(frame.0.clone()), net))
        });
        let reader = reader.boxed().into_async_read();
        Wire { net: net.clone(), to, hears: reader, writes: Frame(Vec::new()) }
    }
}

impl<S: Service> AsyncRead for Wire<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buf: &mut [u8],
    ) -> Poll<Result<usize>> {
        Pin::new(&mut self.hears).poll_read(context, buf)
    }
}

impl<S: Service<Message = Keyed<Frame>>> AsyncWrite for Wire<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<Result<usize>> {
        self.writes.0.extend(bytes);
        if self.writes.is_whole() {
            let frame = std::mem::replace(&mut self.writes, Frame(Vec::new()));
            // Pings measure real time, which would make the node nondeterministic.
            if frame.kind() != "ping" {
                self.net.send(self.to, Keyed::new(frame));
            }
        }
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Result<()>> {
        self.net.send(self.to, Keyed::new(Frame(Vec::new())));
        Poll::Ready(Ok(()))
    }
}
