//! Behaviour of Linux that programs often get wrong, and that a simpler kernel would hide.

use std::fs;
use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileTypeExt;
use std::os::unix::net::UnixStream;
use std::sync::{Condvar, Mutex, mpsc};
use std::thread::{park, sleep, spawn};
use std::time::Duration;

use rustix::event::epoll::{self, EventData, EventFlags};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Faults, Invariant, NodeId, Nothing, Scenario, Units, data, violated};
use splitbrain_process::{Host, Process, Program};
use test_support::golden::{pin, pin_lines};

const BUFFER: usize = 8;

#[data(Copy, Saved)]
enum Case {
    /// The server uses a new `BufReader` for each line, which drops what it has read ahead.
    ReaderPerLine,
    /// The server exits without reading, and the client reads.
    ExitUnread,
    /// The server never reads, and the client writes more than fits. After a crash it exits.
    NeverReads,
    Listing,
    LongWrite,
    OwnHook,
    BusyLoop,
    Clocks,
    Assumed,
    /// The server acknowledges a write after the `fsync` of another file, which started later.
    OtherSync {
        awaits_both: bool,
    },
    /// The server expects the same ephemeral port after a restart.
    SamePort,
    /// Two kinds of waiter share a condition variable, and only one waiter is notified.
    NotifyOne {
        waits_longest: bool,
    },
    EpollOrder,
    PipeCapacity,
    DatagramBurst,
    InheritedTimeout,
    Devices,
    SendFile,
    BusyOnFile,
    BusyOnClock,
}

type Report = Result<String, String>;

fn expect(is_expected: bool, actual: impl std::fmt::Debug) -> Report {
    if is_expected { Ok(format!("{actual:?}")) } else { Err(format!("{actual:?}")) }
}

fn accept() -> TcpStream {
    TcpListener::bind("0.0.0.0:1").unwrap().accept().unwrap().0
}

fn run_server(case: Case) -> Option<Report> {
    match case {
        Case::ReaderPerLine => {
            let stream = accept();
            let line = || BufReader::new(&stream).lines().next();
            let lines = std::iter::from_fn(line).count();
            Some(expect(lines == 4, lines))
        }
        Case::ExitUnread => {
            let stream = accept();
            stream.peek(&mut [0]).unwrap();
            std::process::exit(0)
        }
        Case::NeverReads if fs::exists("/accepted").unwrap() => None,
        Case::NeverReads => {
            let _stream = accept();
            fs::write("/accepted", "").unwrap();
            fs::File::open("/").unwrap().sync_all().unwrap();
            loop {
                park();
            }
        }
        Case::Listing => {
            // There are more than one call returns, and each is removed as soon as it is listed.
            let names: Vec<_> = (0..200).map(|it| format!("/tmp/{it:0200}")).collect();
            names.iter().for_each(|it| fs::write(it, "").unwrap());
            let paths = fs::read_dir("/tmp").unwrap().map(|it| it.unwrap().path());
            let paths: Vec<_> = paths.inspect(|it| fs::remove_file(it).unwrap()).collect();
            assert_eq!(paths.len(), names.len());
            Some(expect(!paths.is_sorted(), "the order"))
        }
        Case::LongWrite => {
            let mut bytes = [0; 3 * BUFFER];
            let mut stream = accept();
            stream.read_exact(&mut bytes).unwrap();
            assert!(bytes.iter().copied().eq(0..bytes.len() as u8));
            loop {
                park();
            }
        }
        Case::OwnHook => {
            let previous = std::panic::take_hook();
            std::panic::set_hook(Box::new(move |panic| previous(panic)));
            std::panic::set_hook(Box::new(|_| {}));
            Some(expect(spawn(|| panic!("hidden")).join().is_err(), "joined"))
        }
        Case::BusyLoop => {
            let listener = TcpListener::bind("0.0.0.0:1").unwrap();
            listener.set_nonblocking(true).unwrap();
            let mut stream = listener.incoming().find_map(Result::ok).unwrap();
            stream.set_nonblocking(true).unwrap();
            while stream.read(&mut [0]).is_err() {}
            Some(Ok("read".into()))
        }
        Case::Clocks => {
            let clocks = crate::ffi::read_c_clocks();
            Some(expect(clocks == (1_704_067_200, 0), clocks))
        }
        Case::Assumed => {
            // On Linux the connection keeps the port, and the reset may discard the answer.
            let mut stream = accept();
            let socket = tokio::net::TcpSocket::new_v4().unwrap();
            socket.bind(([0, 0, 0, 0], 1).into()).unwrap();
            stream.peek(&mut [0]).unwrap();
            stream.write_all(b"answer").unwrap();
            None
        }
        Case::OtherSync { awaits_both } => Some(other_sync(awaits_both)),
        Case::SamePort => {
            let listener = TcpListener::bind("0.0.0.0:0").unwrap();
            let port = listener.local_addr().unwrap().port().to_string();
            if let Ok(old) = fs::read_to_string("/port") {
                return Some(expect(old.is_empty() || old == port, "the port"));
            }
            fs::write("/port", port).unwrap();
            Some(Ok("saved".into()))
        }
        Case::NotifyOne { waits_longest } => Some(notify_one(waits_longest)),
        Case::EpollOrder => {
            let order = epoll_order();
            Some(expect(order == EPOLL_ORDER, order))
        }
        Case::PipeCapacity => {
            let (_reader, mut writer) = std::io::pipe().unwrap();
            rustix::io::ioctl_fionbio(&writer, true).unwrap();
            let written = writer.write(&vec![0; 100_000]).unwrap();
            Some(expect(written == 65_536, written))
        }
        Case::DatagramBurst => {
            let socket = UdpSocket::bind("127.0.0.1:1").unwrap();
            socket.set_nonblocking(true).unwrap();
            let received = [(); 2].map(|()| {
                (0..1000).for_each(|_| drop(socket.send_to(&[0; 16], "127.0.0.1:1")));
                std::iter::from_fn(|| socket.recv(&mut [0; 16]).ok()).count()
            });
            Some(expect(received[0] == received[1] && (200..400).contains(&received[0]), received))
        }
        Case::InheritedTimeout => {
            let listener = TcpListener::bind("127.0.0.1:1").unwrap();
            let timeout = Some(Duration::from_secs(1));
            let alias = TcpStream::from(OwnedFd::from(listener.try_clone().unwrap()));
            alias.set_read_timeout(timeout).unwrap();
            let _client = TcpStream::connect("127.0.0.1:1").unwrap();
            let inherited = listener.accept().unwrap().0.read_timeout().unwrap();
            Some(expect(inherited == timeout, inherited))
        }
        Case::Devices => {
            let is_device = |path| fs::metadata(path).unwrap().file_type().is_char_device();
            Some(expect(["/dev/null", "/dev/urandom"].into_iter().all(is_device), "devices"))
        }
        Case::SendFile => Some(send_file()),
        Case::BusyOnFile => {
            spawn(|| fs::write("/ready", ""));
            while !fs::exists("/ready").unwrap() {}
            Some(Ok("ready".into()))
        }
        #[allow(clippy::disallowed_types, reason = "`Instant` is virtual in a node")]
        Case::BusyOnClock => {
            let start = std::time::Instant::now();
            while start.elapsed() < Duration::from_millis(2) {}
            Some(expect(start.elapsed() == Duration::from_millis(3), start.elapsed()))
        }
    }
}

fn other_sync(awaits_both: bool) -> Report {
    if fs::exists("/data").unwrap() {
        let is_lost = fs::read("/data").unwrap() != b"data";
        return expect(!(is_lost && fs::exists("/acknowledged").unwrap()), "the data");
    }
    let [mut data, log] = ["/data", "/log"].map(|it| fs::File::create(it).unwrap());
    data.write_all(b"data").unwrap();
    let background = spawn(move || data.sync_all().unwrap());
    sleep(Duration::from_millis(1));
    log.sync_all().unwrap();
    if awaits_both {
        background.join().unwrap();
    }
    fs::write("/acknowledged", "").unwrap();
    Ok("acknowledged".into())
}

fn notify_one(waits_longest: bool) -> Report {
    static FLAGS: Mutex<[bool; 2]> = Mutex::new([false; 2]);
    static CHANGED: Condvar = Condvar::new();
    let (done, wait) = mpsc::channel();
    // The thread that waits first is the younger one.
    for (index, delay) in [(0, 10), (1, 0)] {
        let done = done.clone();
        spawn(move || {
            sleep(Duration::from_millis(delay));
            drop(CHANGED.wait_while(FLAGS.lock().unwrap(), |flags| !flags[index]));
            done.send(())
        });
    }
    sleep(Duration::from_millis(500));
    FLAGS.lock().unwrap()[usize::from(waits_longest)] = true;
    CHANGED.notify_one();
    expect(wait.recv_timeout(Duration::from_millis(500)).is_ok(), "the wake-up")
}

const EPOLL_ORDER: [[u64; 3]; 2] = [[1, 2, 0], [2, 0, 1]];

/// Makes three pipes readable, twice, and returns the order in which `epoll` reports them.
fn epoll_order() -> [Vec<u64>; 2] {
    let set = epoll::create(epoll::CreateFlags::CLOEXEC).unwrap();
    let mut pipes = [0, 1, 2].map(|token| {
        let pipe = std::io::pipe().unwrap();
        let events = EventFlags::IN | EventFlags::ET;
        epoll::add(&set, &pipe.0, EventData::new_u64(token), events).unwrap();
        pipe
    });
    EPOLL_ORDER.map(|order| {
        // The second write to the first pipe does not move it.
        for index in order.into_iter().chain([order[0]]) {
            pipes[index as usize].1.write_all(b"x").unwrap();
        }
        let mut events = Vec::with_capacity(3);
        epoll::wait(&set, rustix::buffer::spare_capacity(&mut events), None).unwrap();
        events.iter().map(|it| it.data.u64()).collect()
    })
}

/// Copies a file, and sends parts of it through a socket with a smaller buffer.
fn send_file() -> Report {
    let bytes: Vec<u8> = (0..4 * BUFFER as u8).collect();
    fs::write("/original", &bytes).unwrap();
    fs::copy("/original", "/copy").unwrap();
    let (mut from, to) = UnixStream::pair().unwrap();
    let sender = spawn(move || {
        let (file, mut offset) = (fs::File::open("/copy").unwrap(), 2);
        let send = |offset, max| rustix::fs::sendfile(&to, &file, offset, max).unwrap();
        let sent = [send(None, 2), send(Some(&mut offset), 1000), send(None, 1)];
        assert_eq!((sent, offset), ([2, 4 * BUFFER - 2, 1], 4 * BUFFER as u64));
    });
    let mut received = Vec::new();
    from.read_to_end(&mut received).unwrap();
    sender.join().unwrap();
    expect(received == [&bytes[..], &[2]].concat(), received)
}

fn run_client(case: Case) -> Option<Report> {
    if matches!(case, Case::Listing | Case::OwnHook | Case::Clocks) {
        return None;
    }
    let mut stream = TcpStream::connect("server:1").ok()?;
    match case {
        Case::ReaderPerLine => {
            for _ in 0..4 {
                stream.write_all(b"a\n").unwrap();
                sleep(Duration::from_micros(100));
            }
            None
        }
        Case::ExitUnread => {
            stream.write_all(b"?").unwrap();
            let read = stream.read(&mut [0]).map_err(|it| it.kind());
            Some(expect(read == Err(ErrorKind::ConnectionReset), read))
        }
        Case::NeverReads => {
            let written = stream.write_all(&[0; 2 * BUFFER]);
            Some(expect(written.is_err(), written))
        }
        Case::LongWrite => {
            let bytes: Vec<u8> = (0..3 * BUFFER as u8).collect();
            let all = stream.write(&bytes).unwrap();
            if all != bytes.len() {
                return Some(expect(false, all));
            }
            // The server has stopped reading, so the timeout ends this write.
            stream.set_write_timeout(Some(Duration::from_secs(1))).unwrap();
            let part = stream.write(&bytes).ok()?;
            Some(expect(part <= BUFFER, part))
        }
        Case::Assumed => {
            stream.write_all(b"?").unwrap();
            let read = stream.read_exact(&mut [0; 6]);
            Some(expect(read.is_ok(), read))
        }
        _ => stream.write_all(b"?").err().map(|it| expect(false, it)),
    }
}

impl Program for Case {
    type Input = Nothing;
    type Event = Report;

    fn run(self, host: Host<Self>) {
        if let Some(report) =
            if host.name() == "server" { run_server(self) } else { run_client(self) }
        {
            host.emit(report);
        }
    }
}

fn case(case: Case) -> Scenario<Process<Case>> {
    on_hosts(case, &["server", "client"])
}

fn server_only(case: Case) -> Scenario<Process<Case>> {
    let mut scenario = on_hosts(case, &["server"]);
    scenario.protocol.cpu_seconds(10);
    scenario
}

fn on_hosts(case: Case, hosts: &[&'static str]) -> Scenario<Process<Case>> {
    let mut scenario = crate::scenario(case, hosts)
        .timer("timeouts", |_| true, TimerBound::Times(4))
        .simulation(SimulationConfig::default().lasts(3.s(), 1.s()));
    scenario.protocol.socket_buffer(BUFFER as u32).cpu_seconds(1).late_deliveries(0);
    scenario
}

#[test]
fn simulations_merge_writes_and_searches_say_that_they_do_not() {
    let scenario = case(Case::ReaderPerLine);
    scenario.simulate(100, 1).assert_violates("correct");
    scenario.explore().assert_holds();
    pin_lines(&scenario.exploration_bounds());
}

#[test]
fn an_exit_with_unread_data_resets_the_connection() {
    case(Case::ExitUnread).explore().assert_holds();
}

#[test]
fn a_blocked_writer_fails_after_either_kind_of_crash() {
    let description = "The client ends once the server has.";
    let woken = Invariant::<Process<Case>>::quiescent("woken", description, |_, nodes| {
        let has_ended = nodes[0].up && !nodes[0].state.is_running();
        let is_stuck = has_ended && nodes[1].state.is_running();
        if is_stuck { violated("the client still waits") } else { Ok(()) }
    });
    let scenario = case(Case::NeverReads)
        .faults(Faults { crashes: 2, restarts: 2, ..Faults::NONE })
        .may_crash([NodeId(0)])
        .invariant(woken);
    scenario.explore().assert_holds();
    let lossy = Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE };
    scenario.faults(lossy).simulate(50, 1).assert_holds();
}

#[test]
fn directories_are_listed_completely_and_unsorted() {
    case(Case::Listing).explore().assert_holds();
}

#[test]
fn a_blocking_write_is_short_only_after_a_timeout() {
    case(Case::LongWrite).explore().assert_holds();
}

#[test]
fn a_panic_hook_of_the_program_hides_no_panic() {
    let checked = case(Case::OwnHook).explore();
    assert!(checked.assert_violates("no-panic").reason.contains("hidden"));
}

#[test]
fn a_busy_loop_on_a_non_blocking_socket_makes_progress() {
    case(Case::BusyLoop).explore().assert_holds();
}

#[test]
fn the_clocks_of_c_are_virtual() {
    case(Case::Clocks).explore().assert_holds();
}

const ONE_CRASH: Faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };

#[test]
fn concurrent_syncs_complete_in_any_order() {
    let scenario = |awaits_both| server_only(Case::OtherSync { awaits_both }).faults(ONE_CRASH);
    let checked = scenario(false).explore();
    checked.assert_violates("correct");
    pin(&crate::rendered_steps(&checked));
    scenario(true).explore().assert_holds();
}

#[test]
fn ephemeral_ports_change_with_a_restart() {
    server_only(Case::SamePort).faults(ONE_CRASH).explore().assert_violates("correct");
}

#[test]
fn a_search_wakes_the_longest_waiter_and_a_simulation_wakes_any() {
    server_only(Case::NotifyOne { waits_longest: false }).explore().assert_violates("correct");
    let lucky = server_only(Case::NotifyOne { waits_longest: true });
    lucky.explore().assert_holds();
    lucky.simulate(40, 1).assert_violates("correct");
}

#[test]
fn epoll_reports_in_the_order_of_readiness() {
    assert_eq!(epoll_order(), EPOLL_ORDER, "on the real kernel");
    server_only(Case::EpollOrder).explore().assert_holds();
}

#[test]
fn a_pipe_holds_64_kib_whatever_sockets_hold() {
    server_only(Case::PipeCapacity).explore().assert_holds();
}

#[test]
fn a_burst_of_small_datagrams_overflows_the_buffer() {
    let mut scenario = server_only(Case::DatagramBurst);
    scenario.protocol.socket_buffer(256 << 10);
    scenario.explore().assert_holds();
}

#[test]
fn a_connection_inherits_the_timeout_of_its_listener() {
    server_only(Case::InheritedTimeout).explore().assert_holds();
}

#[test]
fn devices_have_metadata() {
    server_only(Case::Devices).explore().assert_holds();
}

#[test]
fn sendfile_waits_for_the_reader_and_advances_the_right_offset() {
    server_only(Case::SendFile).explore().assert_holds();
}

#[test]
fn a_busy_loop_on_any_call_or_on_the_clock_makes_progress() {
    server_only(Case::BusyOnFile).explore().assert_holds();
    server_only(Case::BusyOnClock).explore().assert_holds();
}

#[test]
fn unsimulated_behavior_is_printed_as_an_assumption() {
    let scenario = case(Case::Assumed);
    scenario.explore().assert_holds();
    pin_lines(&scenario.exploration_bounds());
    pin_lines(&scenario.simulation_bounds());
}
