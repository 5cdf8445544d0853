//! The descriptors that link the harness to a process, and the commands that are not steps.
//!
//! A process has a pipe for requests, a pipe for replies, and a control socket, on which it first
//! sends its real id. An empty request announces a command on that socket. Commands do not
//! allocate, so a process behaves the same whether or not it has been copied.

use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;

use libc::*;
use splitbrain::internal::memory::CountedProcess;
use splitbrain::invariants::interrupt::poll_now;

use super::filter::{self, RealFd, real_syscall};
use super::guest::checkpoint::{self, Outcome};
use super::shared_memory::{self, Views};
use crate::kernel::Kernel;
use crate::wire::EMPTY_FRAME;

const FORK: isize = 0;
const ALLOW_DEBUGGER: isize = 1;
const SAVE_CHECKPOINT: isize = 2;
const REWIND: isize = 3;
/// How often limits are checked while a process computes.
const POLL_MILLIS: c_int = 50;

/// The harness's end of a control socket.
pub(crate) struct Control {
    socket: UnixStream,
    pid: Option<(u32, CountedProcess)>,
}

/// The process's ends.
#[derive(Clone, Copy)]
pub(super) struct Descriptors {
    pub requests: RealFd,
    pub replies: RealFd,
    pub control: RealFd,
}

/// A control message with [`Descriptors`].
#[repr(C)]
struct Rights {
    header: cmsghdr,
    descriptors: [i32; 3],
}

/// Passes `transfer` a message that consists of `word` and `descriptors`, and returns all three
/// results.
fn with_message(
    mut word: isize,
    descriptors: [i32; 3],
    transfer: impl FnOnce(*mut msghdr) -> isize,
) -> (isize, isize, [i32; 3]) {
    let cmsg_len = size_of::<cmsghdr>() + size_of_val(&descriptors);
    let header = cmsghdr { cmsg_len, cmsg_level: SOL_SOCKET, cmsg_type: SCM_RIGHTS };
    let mut rights = Rights { header, descriptors };
    let mut data = iovec { iov_base: (&raw mut word).cast(), iov_len: size_of::<isize>() };
    // SAFETY: all zeros is a valid `msghdr`.
    let mut message: msghdr = unsafe { std::mem::zeroed() };
    message.msg_iov = &raw mut data;
    message.msg_iovlen = 1;
    message.msg_control = (&raw mut rights).cast();
    message.msg_controllen = size_of::<Rights>();
    (transfer(&raw mut message), word, rights.descriptors)
}

/// Sends `word` and the descriptors of a new process to the one that will fork it. Returns the
/// other ends.
pub(super) fn connect(
    parent: &UnixStream,
    word: isize,
) -> io::Result<(PipeWriter, PipeReader, Control)> {
    let (node_requests, requests) = io::pipe()?;
    let (replies, node_replies) = io::pipe()?;
    let (socket, node_socket) = UnixStream::pair()?;
    let descriptors =
        [node_requests.as_raw_fd(), node_replies.as_raw_fd(), node_socket.as_raw_fd()];
    // SAFETY: `with_message` passes a valid message. It is small enough to be sent atomically.
    let send = |message| unsafe { sendmsg(parent.as_raw_fd(), message, MSG_NOSIGNAL) };
    while with_message(word, descriptors, |message| send(message)).0 < 0 {
        let error = io::Error::last_os_error();
        if error.kind() != io::ErrorKind::Interrupted {
            return Err(error);
        }
    }
    Ok((requests, replies, Control { socket, pid: None }))
}

impl Control {
    /// Waits until the process exists, and returns its id.
    fn pid(&mut self) -> io::Result<u32> {
        if let Some((pid, _)) = self.pid {
            return Ok(pid);
        }
        let pid = self.read_answer()?;
        Ok(self.pid.insert((pid, CountedProcess::new(pid))).0)
    }

    /// Waits until the process has answered a request or ended. A limit interrupts the wait.
    pub fn await_reply(&mut self, replies: &PipeReader) {
        // From here on, its memory counts. If it did not start, its reply says why.
        let _ = self.pid();
        let mut wanted = pollfd { fd: replies.as_raw_fd(), events: POLLIN, revents: 0 };
        // SAFETY: the call gets one valid `pollfd`.
        while unsafe { poll(&mut wanted, 1, POLL_MILLIS) } <= 0 {
            self.note_activity();
            poll_now();
        }
        self.note_activity();
    }

    fn note_activity(&self) {
        if let Some((_, process)) = &self.pid {
            process.note_activity();
        }
    }

    fn read_answer(&mut self) -> io::Result<u32> {
        let mut bytes = [0; size_of::<u32>()];
        self.socket.read_exact(&mut bytes)?;
        self.note_activity();
        Ok(u32::from_ne_bytes(bytes))
    }

    /// Copies a process that waits for a request. After an error, the original is still usable.
    pub fn fork(
        &mut self,
        requests: &mut PipeWriter,
    ) -> io::Result<(PipeWriter, PipeReader, Control)> {
        let views = shared_memory::list(self.pid()?)?;
        // The command comes last, so that a lack of descriptors leaves none half sent.
        let (copy_requests, replies, mut control) = connect(&self.socket, FORK)?;
        self.socket.write_all(views.as_flattened().as_flattened())?;
        requests.write_all(&EMPTY_FRAME)?;
        control.pid()?;
        Ok((copy_requests, replies, control))
    }

    /// Lets a process other than an ancestor trace this one, and returns its id.
    pub fn allow_debugger(&mut self, requests: &mut PipeWriter) -> io::Result<u32> {
        self.command(ALLOW_DEBUGGER, requests)
    }

    /// Replaces the checkpoint of the process. After a failure, it has none.
    pub fn save_checkpoint(&mut self, requests: &mut PipeWriter) -> bool {
        self.command(SAVE_CHECKPOINT, requests).is_ok_and(|answer| answer != 0)
    }

    /// Returns a process that has a checkpoint to that state. After a failure, it is gone.
    pub fn rewind(&mut self, requests: &mut PipeWriter) -> bool {
        self.command(REWIND, requests).is_ok()
    }

    fn command(&mut self, command: isize, requests: &mut PipeWriter) -> io::Result<u32> {
        self.pid()?;
        self.socket.write_all(&command.to_ne_bytes())?;
        requests.write_all(&EMPTY_FRAME)?;
        self.read_answer()
    }
}

impl Descriptors {
    /// Receives what [`connect`] has sent. Exits if the harness is gone.
    pub fn receive(socket: RealFd) -> (isize, Descriptors) {
        // SAFETY: `with_message` passes a valid message.
        let receive = |message| unsafe {
            real_syscall(SYS_recvmsg, [socket.0 as usize, message as usize, 0])
        };
        let (1.., word, descriptors) = with_message(0, [-1; 3], receive) else { filter::exit() };
        let [requests, replies, control] = descriptors.map(RealFd);
        (word, Descriptors { requests, replies, control })
    }

    pub fn close(self) {
        [self.requests, self.replies, self.control].into_iter().for_each(RealFd::close);
    }

    /// Makes a new process end with its parent, `origin`, and tells the harness that it is ready.
    pub fn announce(self, origin: isize) {
        // SAFETY: no call takes a pointer.
        unsafe {
            real_syscall(SYS_prctl, [PR_SET_PDEATHSIG as usize, SIGKILL as usize, 0]);
            if real_syscall(SYS_getppid, [0; 3]) != origin {
                filter::exit();
            }
        }
        self.send_pid();
    }

    fn send_pid(self) {
        // SAFETY: the call takes no pointer.
        self.answer(unsafe { real_syscall(SYS_getpid, [0; 3]) } as u32);
    }

    fn answer(mut self, answer: u32) {
        if self.control.write_all(&answer.to_ne_bytes()).is_err() {
            filter::exit();
        }
    }

    /// Executes the next command. In a new or rewound copy, it returns the copy's descriptors.
    pub fn serve_command(self, kernel: Option<&Kernel>) -> Option<Descriptors> {
        match Descriptors::receive(self.control) {
            (ALLOW_DEBUGGER, _) => {
                // SAFETY: the call takes no pointer. It fails only where it is not needed.
                unsafe {
                    real_syscall(
                        SYS_prctl,
                        [PR_SET_PTRACER as usize, PR_SET_PTRACER_ANY as usize, 0],
                    )
                };
                self.send_pid();
            }
            (SAVE_CHECKPOINT, _) => match checkpoint::save() {
                Outcome::Failed => self.answer(0),
                Outcome::Saved => self.send_pid(),
                Outcome::Rewound(copy) => {
                    copy.send_pid();
                    return Some(copy);
                }
            },
            // SAFETY: the harness sends this only to a process that has a checkpoint.
            (REWIND, _) => unsafe { checkpoint::rewind(self) },
            (_, copy) => return self.fork(copy, kernel),
        }
        None
    }

    fn fork(mut self, copy: Descriptors, kernel: Option<&Kernel>) -> Option<Descriptors> {
        let mut views = Views::default();
        if self.control.read_exact(views.as_flattened_mut().as_flattened_mut()).is_err() {
            filter::exit();
        }
        // SAFETY: there is one real thread (invariant 1), and no call takes a pointer. The origin
        // becomes the parent of the copy, so it waits for it.
        let (origin, child) = unsafe {
            let flags = (CLONE_PARENT | SIGCHLD) as usize;
            (real_syscall(SYS_getppid, [0; 3]), real_syscall(SYS_clone, [flags, 0, 0]))
        };
        if child != 0 {
            copy.close();
            return None;
        }
        self.close();
        if !shared_memory::unshare(&views, kernel.into_iter().flat_map(Kernel::mapped_blocks))
            || kernel.is_some_and(Kernel::has_guest) && !super::guest::spaces::unshare()
        {
            filter::exit();
        }
        copy.announce(origin);
        Some(copy)
    }
}
