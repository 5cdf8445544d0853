//! Waits that fail instead of hanging.

use std::io::{self, Read, Write};
use std::process::{Child, Command, ExitStatus, Output};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

/// The longest wait. It only ends a test that hangs, so it leaves room for a busy machine.
pub const DEADLINE: Duration = Duration::from_secs(600);

const POLL_INTERVAL: Duration = Duration::from_millis(1);

fn holds_in_time(mut condition: impl FnMut() -> bool) -> bool {
    for _ in 0..DEADLINE.as_millis() / POLL_INTERVAL.as_millis() {
        if condition() {
            return true;
        }
        thread::sleep(POLL_INTERVAL);
    }
    false
}

/// Polls `condition` until it holds, and panics after the deadline.
#[track_caller]
pub fn wait_until(what: &str, condition: impl FnMut() -> bool) {
    assert!(holds_in_time(condition), "timed out waiting until {what}");
}

/// Runs code that may block in a system call. Such a call cannot be cancelled, so the whole test
/// program exits after the deadline.
pub fn exit_if_blocked<T>(deadline: Duration, action: impl FnOnce() -> T) -> T {
    let test = thread::current().name().unwrap_or("a test").to_string();
    let (_running, ended) = channel::<()>();
    thread::spawn(move || {
        if ended.recv_timeout(deadline) == Err(RecvTimeoutError::Timeout) {
            // The test harness would capture the output of `eprintln!`.
            let _ = writeln!(io::stderr(), "error: `{test}` is still blocked after {deadline:?}");
            std::process::exit(1);
        }
    });
    action()
}

/// The waits of a child process, which kill it and return an error after the deadline.
pub trait TimedChild {
    /// Like [`Child::wait`].
    fn wait_in_time(&mut self) -> io::Result<ExitStatus>;

    /// Like [`Child::wait_with_output`].
    fn output_in_time(self) -> io::Result<Output>;
}

impl TimedChild for Child {
    fn wait_in_time(&mut self) -> io::Result<ExitStatus> {
        drop(self.stdin.take());
        if holds_in_time(|| !matches!(self.try_wait(), Ok(None))) {
            return self.wait();
        }
        self.kill()?;
        self.wait()?;
        Err(io::ErrorKind::TimedOut.into())
    }

    fn output_in_time(mut self) -> io::Result<Output> {
        let pipes = [drain(self.stdout.take()), drain(self.stderr.take())];
        let status = self.wait_in_time()?;
        let [stdout, stderr] = pipes.map(|pipe| pipe.recv_timeout(DEADLINE).map_err(timed_out)?);
        Ok(Output { status, stdout: stdout?, stderr: stderr? })
    }
}

/// Runs a command with a deadline.
pub trait TimedCommand {
    /// Like [`Command::output`], but returns an error after the deadline. The process is left
    /// running, because `output` does not reveal it.
    fn output_in_time(&mut self) -> io::Result<Output>;

    /// Like [`Command::status`], but kills the process and returns an error after the deadline.
    fn status_in_time(&mut self) -> io::Result<ExitStatus>;
}

impl TimedCommand for Command {
    fn output_in_time(&mut self) -> io::Result<Output> {
        let mut command = std::mem::replace(self, Command::new(""));
        let (sender, receiver) = channel();
        thread::spawn(move || drop(sender.send((command.output(), command))));

        let (output, command) = receiver.recv_timeout(DEADLINE).map_err(timed_out)?;
        *self = command;
        output
    }

    fn status_in_time(&mut self) -> io::Result<ExitStatus> {
        self.spawn()?.wait_in_time()
    }
}

fn timed_out(error: RecvTimeoutError) -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, error)
}

/// Reads a pipe to its end on another thread, so that the child does not block on it.
fn drain(pipe: Option<impl Read + Send + 'static>) -> Receiver<io::Result<Vec<u8>>> {
    let (sender, receiver) = channel();
    thread::spawn(move || {
        let mut bytes = Vec::new();
        let result = pipe.map_or(Ok(0), |mut pipe| pipe.read_to_end(&mut bytes));
        sender.send(result.map(|_| bytes))
    });
    receiver
}

/// A pipe whose reads return an error after the deadline.
pub struct TimedReader<R>(Option<R>);

impl<R> TimedReader<R> {
    /// Wraps `pipe`.
    pub fn new(pipe: R) -> Self {
        TimedReader(Some(pipe))
    }
}

impl<R: Read + Send + 'static> Read for TimedReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // After a timeout, the blocked thread keeps the pipe, and this reader is at its end.
        let Some(mut pipe) = self.0.take() else { return Ok(0) };
        let mut bytes = vec![0; buffer.len()];
        let (sender, receiver) = channel();
        thread::spawn(move || sender.send((pipe.read(&mut bytes), bytes, pipe)));

        let (length, bytes, pipe) = receiver.recv_timeout(DEADLINE).map_err(timed_out)?;
        self.0 = Some(pipe);
        buffer.copy_from_slice(&bytes);
        length
    }
}
