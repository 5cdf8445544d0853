//! A node's link to the harness: one request and one reply for each step.

use std::io::{BufReader, BufWriter, Write};
use std::sync::atomic::{AtomicI32, Ordering::Relaxed};

use super::{clocks, kernel_calls};
use crate::kernel::Kernel;
use crate::sys::control::Descriptors;
use crate::sys::filter::{self, RealFd};
use crate::sys::signals;
use crate::wire::{self, Reply, Request};

/// The descriptor of the pipe for replies, for code that cannot borrow the [`Link`].
static REPLIES: AtomicI32 = AtomicI32::new(-1);

/// The pipes to the harness. The buffers have fixed sizes, so that the heap does not depend on how
/// requests are batched.
pub(super) struct Link {
    requests: BufReader<RealFd>,
    replies: BufWriter<RealFd>,
    descriptors: Descriptors,
    frame: Vec<u8>,
}

impl Link {
    pub fn new(descriptors: Descriptors) -> Link {
        REPLIES.store(descriptors.replies.0, Relaxed);
        Link {
            requests: BufReader::new(descriptors.requests),
            replies: BufWriter::new(descriptors.replies),
            descriptors,
            frame: Vec::new(),
        }
    }

    /// Waits for the next request, and serves control commands until then. Exits if the harness is
    /// gone. There is no `kernel` before the first request.
    pub fn receive(&mut self, kernel: Option<&Kernel>) -> Request {
        loop {
            // Replies are batched until a read may block.
            let is_open = !self.requests.buffer().is_empty() || self.replies.flush().is_ok();
            if !is_open || wire::read_frame(&mut self.requests, &mut self.frame).is_err() {
                filter::exit();
            }
            signals::reset_cpu_time();
            if self.frame != wire::EMPTY_FRAME {
                break;
            }

            // A command may return in a copy of this process, which has its own pipes.
            if let Some(copy) = self.descriptors.serve_command(kernel) {
                self.descriptors = copy;
                *self.requests.get_mut() = copy.requests;
                *self.replies.get_mut() = copy.replies;
                REPLIES.store(copy.replies.0, Relaxed);
                signals::restart_timer();
            }
        }

        kernel_calls::reset_skipped_pause();
        let request: Request = wire::decode(&self.frame);
        clocks::set_clock_offset(request.clock_offset);
        request
    }

    /// Buffers a reply. Exits if the harness is gone.
    pub fn send(&mut self, reply: &Reply) {
        self.frame.clear();
        wire::encode(reply, &mut self.frame);
        if self.replies.write_all(&self.frame).is_err() {
            filter::exit();
        }
    }

    /// Writes the buffered replies. An error means that the harness is gone, and is ignored.
    pub fn flush(&mut self) {
        let _ = self.replies.flush();
    }
}

/// Sends a last reply without borrowing the [`Link`] or allocating, as a signal handler must.
pub(super) fn send_unbuffered(frame: &[u8]) {
    let _ = RealFd(REPLIES.load(Relaxed)).write_all(frame);
}
