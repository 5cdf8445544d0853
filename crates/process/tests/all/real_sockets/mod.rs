//! Runs fixed scripts of calls on sockets, timers and locks, in a node and on the real kernel, and
//! compares every result. `cluster` has the cases that loopback cannot show.

mod cluster;
mod descriptors;
#[allow(unsafe_code, reason = "safe wrappers hide the lengths and the errors that are compared")]
pub(crate) mod ffi;
mod ip;
mod unix;

use std::fmt::Debug;
use std::io;
use std::net::UdpSocket;
use std::os::fd::{AsFd, OwnedFd};
use std::panic::Location;
use std::path::{Path, PathBuf};
use std::thread::{Scope, ScopedJoinHandle};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec};
use rustix::net::{AddressFamily, SocketFlags, SocketType, socket_with};
use splitbrain::{NodeId, data};
use splitbrain_process::{Host, Output, Process, Program, Timer};

use crate::real_kernel::assert_agree;

/// The results of a script.
struct Log {
    results: Vec<String>,
    directory: PathBuf,
    pause: Duration,
}

impl Log {
    #[track_caller]
    fn value(&mut self, value: impl Debug) {
        self.results.push(format!("{}: {value:?}", Location::caller()));
    }

    #[track_caller]
    fn call(&mut self, result: Result<impl Debug, impl Into<io::Error>>) {
        self.value(result.map_err(|error| error.into().raw_os_error()));
    }

    #[track_caller]
    fn poll(&mut self, fd: impl AsFd) {
        let mut entries = [PollFd::new(&fd, PollFlags::all())];
        rustix::event::poll(&mut entries, Some(&Timespec::default())).unwrap();
        self.value(entries[0].revents());
    }

    #[track_caller]
    fn read(&mut self, fd: impl AsFd, length: usize) {
        let mut buffer = vec![0; length];
        self.call(rustix::io::read(fd, &mut buffer[..]).map(|length| &buffer[..length]));
    }

    /// Lets packets arrive and other threads run. After a difference, the pause is longer.
    fn pause(&self) {
        std::thread::sleep(Duration::from_millis(2) + self.pause * 4);
    }
}

/// Starts a thread, and returns once it has blocked in `call`.
fn spawn_blocked<'scope, T: Send + 'scope>(
    scope: &'scope Scope<'scope, '_>,
    call: impl FnOnce() -> T + Send + 'scope,
) -> ScopedJoinHandle<'scope, T> {
    let (sender, receiver) = std::sync::mpsc::channel();
    let thread = scope.spawn(move || {
        sender.send(std::fs::canonicalize("/proc/thread-self/stat")).unwrap();
        call()
    });
    // A node has no `/proc`, but there time passes only when all threads have blocked.
    if let Ok(path) = receiver.recv().unwrap() {
        while std::fs::read_to_string(&path).is_ok_and(|status| !status.contains(") S ")) {
            std::thread::yield_now();
        }
    } else {
        std::thread::sleep(Duration::from_micros(1));
    }
    thread
}

pub(crate) fn stream_socket(family: AddressFamily) -> OwnedFd {
    socket_with(family, SocketType::STREAM, SocketFlags::CLOEXEC, None).unwrap()
}

type Calls = fn(&mut Log);

/// The name of a script.
#[data(Saved)]
struct Script(String);

impl Script {
    fn results(&self, directory: &Path, pause: Duration) -> Vec<String> {
        let mut log = Log { results: Vec::new(), directory: directory.into(), pause };
        let (_, script) = SCRIPTS.iter().find(|(name, _)| *name == self.0).unwrap();
        script(&mut log);
        log.results
    }
}

impl Program for Script {
    type Input = ();
    type Event = Vec<String>;

    fn run(self, host: Host<Self>) {
        host.blocking_input();
        host.emit(self.results(Path::new("/tmp"), Duration::ZERO));
    }
}

/// Returns the results of a script in a node, unless it does not end.
fn simulate(process: Process<Script>, seed: u32) -> Option<Vec<String>> {
    const MAX_TIMEOUTS: usize = 200;
    let mut node = test_support::schedules::start(process, NodeId(0), 1, seed);
    let first = node.on_input(()).events.pop();
    let event =
        first.or_else(|| (0..MAX_TIMEOUTS).find_map(|_| node.on_timeout(Timer::Wake).events.pop()));
    if let Output::Event(results) = event? { Some(results) } else { None }
}

fn compare(name: &str, can_run_on_host: bool) {
    let script = Script(name.into());
    let run = |seed| simulate(Process::new(script.clone(), &["a"]), seed).expect("the script ends");
    let simulated = run(0);
    for seed in test_support::schedules::seeds(12).skip(1) {
        assert_eq!(run(seed), simulated, "seed {seed}");
    }
    if can_run_on_host {
        assert_agree(name, &simulated, |pause| {
            let real = script.results(tempfile::tempdir().unwrap().path(), pause);
            // A script goes on after a difference, so the later ones are of interest too.
            for (real, simulated) in real.iter().zip(&simulated).filter(|(a, b)| a != b) {
                eprintln!("differs: {real}, simulated {simulated}");
            }
            real
        });
    } else {
        eprintln!("{name} is not compared, because this machine has no IPv6");
    }
}

fn has_ipv6() -> bool {
    UdpSocket::bind("[::1]:0").is_ok()
}

macro_rules! scripts {
    ($($module:ident::$name:ident $(if $condition:ident)?,)*) => {
        const SCRIPTS: &[(&str, Calls)] = &[$((stringify!($name), $module::$name)),*];
        $(#[test]
        fn $name() {
            compare(stringify!($name), true $(&& $condition())?);
        })*
    };
}

scripts! {
    descriptors::a_blocked_call_keeps_its_mode,
    descriptors::a_blocked_call_keeps_its_description,
    descriptors::an_empty_read_does_not_wait,
    descriptors::epoll_needs_room_for_an_event,
    descriptors::poll_reports_normal_data,
    descriptors::process_locks_conflict_with_description_locks,
    descriptors::timers_expire,
    descriptors::flags_of_shared_mappings,
    ip::a_batch_waits_for_one_datagram_or_for_all,
    ip::shutdown_wakes_a_udp_reader,
    ip::a_refused_socket_connects_again,
    ip::a_repeated_connect_reports_the_result_once,
    ip::short_option_values,
    ip::ipv4_options,
    ip::ipv4_control_messages,
    ip::ipv6_options if has_ipv6,
    ip::ipv6_control_messages if has_ipv6,
    ip::ipv6_and_mapped_addresses if has_ipv6,
    unix::pairs_shut_down_and_reset,
    unix::named_sockets_connect,
    unix::a_socket_file_outlives_its_socket,
}

#[test]
fn the_first_model_keeps_its_differences_for_saved_traces() {
    for name in [
        "a_blocked_call_keeps_its_mode",
        "a_blocked_call_keeps_its_description",
        "an_empty_read_does_not_wait",
        "epoll_needs_room_for_an_event",
        "poll_reports_normal_data",
        "process_locks_conflict_with_description_locks",
        "shutdown_wakes_a_udp_reader",
        "a_refused_socket_connects_again",
        "pairs_shut_down_and_reset",
    ] {
        let process = Process::new(Script(name.into()), &["a"]);
        let mut saved = serde_json::to_value(&process).unwrap();
        saved["settings"]["model"] = "v1".into();
        assert_ne!(
            simulate(serde_json::from_value(saved).unwrap(), 0),
            simulate(process, 0),
            "{name}"
        );
    }
}
