//! Starts the processes of nodes.
//!
//! On first use, the test program executes itself again. That copy, the origin, stops before
//! `main`, so no static has been touched. It forks a node for each set of descriptors that it receives.
//! It exits when its socket closes, however the test program ends, and the kernel then kills its
//! nodes.
//!
//! The origin waits for its nodes, and a test program that exits waits for the origin. So `time`
//! and `getrusage` count the CPU time of nodes.

use std::ffi::CStr;
use std::io::{self, PipeReader, PipeWriter, Write};
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::ptr::null_mut;
use std::sync::LazyLock;

use libc::*;

use super::control::{self, Control, Descriptors};
use super::filter::{self, RealFd, real_syscall};
use super::{anchor, arguments, node};
use crate::wire::{self, Entry, ExitReason, Reply};

/// The `argv[0]` that makes a program the origin.
pub(super) const NAME: &CStr = c"splitbrain-node";

/// The size of the first stack, which also decides where Linux places mappings.
const STACK_SIZE: u64 = 8 << 20;

struct Origin {
    socket: UnixStream,
    /// Also the id of the process group of the origin and its nodes.
    pid: pid_t,
}

static ORIGIN: LazyLock<io::Result<Origin>> = LazyLock::new(start);

fn start() -> io::Result<Origin> {
    // Each process takes three descriptors, which parallel tests must not run out of.
    let mut limit = rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: both calls get a valid `rlimit`.
    unsafe {
        if getrlimit(RLIMIT_NOFILE, &mut limit) == 0 {
            limit.rlim_cur = limit.rlim_cur.max(limit.rlim_max.min(1 << 16));
            setrlimit(RLIMIT_NOFILE, &limit);
        }
    }
    let (parent_socket, child_socket) = UnixStream::pair()?;
    let mut command = Command::new("/proc/self/exe");
    command.arg0(NAME.to_string_lossy().as_ref()).env_clear().env("LD_BIND_NOW", "1");
    command.args([""; arguments::MAX_ARGUMENTS]);
    command.envs(std::env::var_os("LD_LIBRARY_PATH").map(|path| ("LD_LIBRARY_PATH", path)));
    command.stdin(OwnedFd::from(child_socket)).stdout(Stdio::null()).process_group(0);
    // Fixed addresses keep hashers that are seeded with one, such as ahash, the same from test run
    // to test run. Some containers forbid this, which only matters to such programs.
    // SAFETY: these are plain system calls, so they are safe between `fork` and `exec`.
    unsafe {
        command.pre_exec(|| {
            personality(ADDR_NO_RANDOMIZE as c_ulong);
            setrlimit(RLIMIT_STACK, &rlimit { rlim_cur: STACK_SIZE, rlim_max: STACK_SIZE });
            Ok(())
        })
    };
    let pid = command.spawn()?.id() as pid_t;
    // SAFETY: the function may run on any thread.
    unsafe { atexit(stop) };
    Ok(Origin { socket: parent_socket, pid })
}

/// Ends the origin and its nodes, and waits for them.
extern "C" fn stop() {
    let Ok(Origin { socket, pid }) = &*ORIGIN else { return };
    // SAFETY: the status of the child is not requested.
    unsafe {
        // Only the id of a running child is sure to name the origin, and only its parent gets 0.
        if waitpid(*pid, null_mut(), WNOHANG) == 0 {
            kill(-pid, SIGHUP);
            // A debugger may have left a node stopped.
            kill(-pid, SIGCONT);
            // An origin that is still starting may ignore the signal.
            let _ = socket.shutdown(Shutdown::Both);
            waitpid(*pid, null_mut(), 0);
        }
    }
}

/// Handles the signal from [`stop`]. A node has no children, so it exits at once.
extern "C" fn on_hangup(_: c_int) {
    reap(0);
    filter::exit()
}

/// Collects the nodes that have ended. Without `WNOHANG`, it waits for all of them.
fn reap(options: c_int) {
    // SAFETY: neither the status nor the resource usage is requested.
    while unsafe { real_syscall(SYS_wait4, [-1isize as usize, 0, options as usize]) } > 0 {}
}

extern "C" fn on_child_exit(_: c_int) {
    reap(WNOHANG);
}

/// Starts a process that runs `entry`, and returns its pipes for requests and replies.
pub(crate) fn spawn(entry: Entry) -> io::Result<(PipeWriter, PipeReader, Control)> {
    let origin = ORIGIN.as_ref().map_err(|error| io::Error::other(error.to_string()))?;
    control::connect(&origin.socket, (entry as usize).wrapping_sub(anchor()) as isize)
}

/// The `main` function of the origin. The socket to the harness is its stdin.
pub(super) extern "C" fn serve(_: c_int, argv: usize) -> ! {
    arguments::remember(argv);
    // SAFETY: there is one thread (invariant 1), and the calls get valid arguments.
    let origin = unsafe {
        clearenv();
        std::env::set_var("NO_COLOR", "1");
        // Threads are not real, so more arenas would only cost memory.
        mallopt(M_ARENA_MAX, 1);
        // Ignored and blocked signals are inherited from the thread that started the origin.
        let mut action: sigaction = std::mem::zeroed();
        action.sa_sigaction = on_child_exit as *const () as usize;
        // Every node starts with the same stack, because the handler uses another.
        action.sa_flags = SA_RESTART | SA_ONSTACK;
        sigaction(SIGCHLD, &action, null_mut());
        signal(SIGPIPE, SIG_IGN);
        signal(SIGHUP, on_hangup as *const () as usize);
        sigprocmask(SIG_SETMASK, &std::mem::zeroed(), null_mut());
        prctl(PR_SET_NAME, NAME.as_ptr());
        getpid() as isize
    };
    node::prepare();
    let filtered = check_one_thread().and_then(|()| {
        filter::install().map_err(|error| format!("a machine without seccomp filters ({error})"))
    });
    // The loop does not allocate, so every node starts with the same heap.
    loop {
        let (offset, descriptors) = Descriptors::receive(RealFd(STDIN_FILENO));
        match &filtered {
            Err(what) => refuse(descriptors, what.clone()),
            // SAFETY: there is one thread (invariant 1), and the call takes no pointer. The offset
            // is that of an `Entry` in this executable (invariant 4).
            Ok(()) => unsafe {
                if real_syscall(SYS_fork, [0; 3]) == 0 {
                    descriptors.announce(origin);
                    let entry = anchor().wrapping_add_signed(offset);
                    node::run(std::mem::transmute::<usize, Entry>(entry), descriptors);
                }
            },
        }
        descriptors.close();
    }
}

/// Checks invariant 1, which a constructor may have broken.
fn check_one_thread() -> Result<(), String> {
    /// The directory has two links, and one for each thread.
    const LINKS: u64 = 3;
    let has_more = std::fs::metadata("/proc/self/task").is_ok_and(|tasks| tasks.nlink() > LINKS);
    if has_more { Err("a thread that starts before `main`".to_string()) } else { Ok(()) }
}

/// Answers the first request in place of a node that must not run.
fn refuse(Descriptors { mut requests, mut replies, .. }: Descriptors, what: String) {
    let mut frame = Vec::new();
    // If the harness is gone, nobody needs the answer.
    let _ = wire::read_frame(&mut requests, &mut frame);
    let end = Some(ExitReason::Unsupported { what, stack: Default::default() });
    frame.clear();
    wire::encode(&Reply { end, ..Reply::default() }, &mut frame);
    let _ = replies.write_all(&frame);
}
