//! Keepalive and `TCP_USER_TIMEOUT` end a connection to a silent peer, and no other. `SO_LINGER`
//! and `TCP_SYNCNT` limit how long calls wait for one.

#![allow(clippy::disallowed_types, reason = "clocks are virtual in a node")]

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread::sleep;
use std::time::{Duration, Instant};

use rustix::net::{AddressFamily, connect, sockopt};
use splitbrain::simulate::{Fault, Plan, SimulationConfig, record};
use splitbrain::{Faults, NodeId, Nothing, Units, data};
use splitbrain_process::{Host, Program};

use crate::real_sockets::{ffi, stream_socket};

/// A client whose server neither reads nor writes, and closes after 12 seconds.
#[data(Copy, Saved)]
struct Client {
    /// Whether it probes after 2 seconds, 3 times, a second apart.
    keeps_alive: bool,
    user_timeout_millis: u32,
    /// The number of bytes that it writes after a second.
    length: usize,
    last: Call,
}

/// What the client does after writing.
#[data(Copy, Saved)]
enum Call {
    Read,
    /// Closes, and lingers for up to 5 seconds.
    Close,
    /// Opens another connection, and repeats the SYN twice.
    Connect,
}

const KEEPALIVE: Client =
    Client { keeps_alive: true, user_timeout_millis: 0, length: 0, last: Call::Read };
const USER_TIMEOUT: Client =
    Client { keeps_alive: false, user_timeout_millis: 3000, length: 1, last: Call::Read };
const PARTITION: Option<Fault> = Some(Fault::Isolate(NodeId(0)));

impl Client {
    fn wait(self) -> io::Result<usize> {
        let mut stream = TcpStream::connect("server:1")?;
        sockopt::set_socket_keepalive(&stream, self.keeps_alive)?;
        sockopt::set_tcp_keepidle(&stream, Duration::from_secs(2))?;
        sockopt::set_tcp_keepintvl(&stream, Duration::from_secs(1))?;
        sockopt::set_tcp_keepcnt(&stream, 3)?;
        sockopt::set_tcp_user_timeout(&stream, self.user_timeout_millis)?;
        sleep(Duration::from_secs(1));
        stream.write_all(&vec![0; self.length])?;
        match self.last {
            Call::Read => return stream.read(&mut [0]),
            Call::Close => sockopt::set_socket_linger(stream, Some(Duration::from_secs(5)))?,
            Call::Connect => {
                let socket = stream_socket(AddressFamily::INET);
                ffi::set_option(&socket, (libc::SOL_TCP, libc::TCP_SYNCNT), &2i32.to_ne_bytes())?;
                connect(socket, &stream.peer_addr()?)?;
            }
        }
        Ok(0)
    }
}

impl Program for Client {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        if host.name() == "server" {
            let _stream = TcpListener::bind("0.0.0.0:1").unwrap().accept().unwrap();
            return sleep(Duration::from_secs(12));
        }
        let start = Instant::now();
        let result = self.wait().map_err(|error| error.kind());
        host.emit(Err(format!("{result:?} after {} s", start.elapsed().as_secs())));
    }
}

/// Returns how the connection ends, with a fault from 0.5 seconds on.
fn end(client: Client, fault: Option<Fault>, seconds: u64) -> String {
    let mut scenario = crate::scenario(client, &["server", "client"])
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE })
        .simulation(SimulationConfig::default().lasts(15.s(), 1.s()));
    scenario.protocol.socket_buffer(8);
    let plan = fault
        .into_iter()
        .fold(Plan::fault_free(15.s()), |plan, fault| plan.fault(500.ms(), seconds.s(), fault));
    record(&scenario, &plan, (1, 0), None).0.violation.map_or("never".into(), |end| end.reason)
}

#[test]
fn keepalive_detects_a_lost_peer() {
    assert_eq!(end(KEEPALIVE, None, 0), "Ok(0) after 12 s");
    assert_eq!(end(KEEPALIVE, PARTITION, 2), "Ok(0) after 12 s");
    assert_eq!(end(KEEPALIVE, PARTITION, 9), "Err(TimedOut) after 5 s");
    assert_eq!(
        end(Client { user_timeout_millis: 7000, ..KEEPALIVE }, PARTITION, 9),
        "Err(TimedOut) after 7 s"
    );
    let power_cut = || Some(Fault::PowerCut(NodeId(0)));
    assert_eq!(end(KEEPALIVE, power_cut(), 1), "Err(ConnectionReset) after 2 s");
    assert_eq!(end(Client { keeps_alive: false, ..KEEPALIVE }, power_cut(), 1), "never");
}

#[test]
fn a_user_timeout_limits_how_long_data_waits() {
    assert_eq!(end(USER_TIMEOUT, PARTITION, 9), "Err(TimedOut) after 4 s");
    assert_eq!(end(Client { length: 9, ..USER_TIMEOUT }, None, 0), "Err(TimedOut) after 4 s");
    assert_eq!(end(USER_TIMEOUT, PARTITION, 1), "Err(ConnectionReset) after 12 s");
    assert_eq!(end(Client { length: 0, ..USER_TIMEOUT }, PARTITION, 9), "Ok(0) after 12 s");
}

#[test]
fn a_lingering_close_waits_until_the_peer_has_the_data() {
    let client = Client { user_timeout_millis: 0, last: Call::Close, ..USER_TIMEOUT };
    assert_eq!(end(client, None, 0), "Ok(0) after 1 s");
    assert_eq!(end(client, PARTITION, 2), "Ok(0) after 2 s");
    assert_eq!(end(client, PARTITION, 9), "Ok(0) after 6 s");
}

#[test]
fn a_connect_gives_up_after_its_retries() {
    let client = Client { keeps_alive: false, last: Call::Connect, ..KEEPALIVE };
    assert_eq!(end(client, None, 0), "Err(ConnectionRefused) after 1 s");
    assert_eq!(end(client, PARTITION, 9), "Err(TimedOut) after 8 s");
}
