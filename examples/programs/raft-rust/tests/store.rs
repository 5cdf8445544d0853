//! Three `raft-node` servers of raft-rust, as published: Raft over blocking TCP sockets, with a
//! BitCask log on disk. One client writes increasing numbers to a key, and another reads it.

include!(concat!(env!("OUT_DIR"), "/raft_node.rs"));

use std::fs::{self, File};
use std::io::Write;
use std::time::Duration;

use raft_rust::net::run_client_request;
use raft_rust::raft::kv::{self, Command};
use raft_rust::{Request, Response};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Faults, Goal, Invariant, InvariantResult, NodeId, Nothing, Observed, Scenario, Units,
    Violation, data, violated,
};
use splitbrain_process::{Host, Output, Process, Program};

const SERVERS: [&str; 3] = ["s1", "s2", "s3"];
const PAUSE: Duration = Duration::from_millis(300);

#[data(Copy, Saved)]
struct Store {
    /// The number of servers, from 1 to 3.
    servers: u8,
    /// Whether the log file exists durably before the server first starts.
    prepares_log: bool,
    /// The length of an unrelated record with which that file begins, or 0.
    padding: u16,
    /// The number of entries after which a server takes a snapshot.
    snapshot_threshold: u32,
    /// Whether a leader steps down when it does not hear from a majority.
    check_quorum: bool,
}

#[data(Copy, Saved)]
enum Event {
    Writing(u64),
    Written(u64),
    Reading,
    Read(u64),
}

impl Program for Store {
    type Input = Nothing;
    type Event = Event;

    fn run(self, host: Host<Self>) {
        match host.name() {
            "writer" => write(&host, self.servers),
            "reader" => read(&host, self.servers),
            _ => {
                if self.prepares_log {
                    fs::create_dir_all("/data").unwrap();
                    let log = File::options().create(true).append(true).open("/data/bitcask.log");
                    pad(log.unwrap(), self.padding);
                    File::open("/data").unwrap().sync_all().unwrap();
                }
                raft_node::start();
            }
        }
    }

    /// Without arguments, `raft-node` reads `config/node1.yaml`.
    fn files(&self, host: &str) -> Vec<(String, Vec<u8>)> {
        let Some(id) = host.strip_prefix('s') else { return Vec::new() };
        let peers = (1..=self.servers).filter(|peer| peer.to_string() != id);
        let peers: Vec<_> =
            peers.map(|it| format!("{{id: {it}, addr: '192.0.2.{it}:7000'}}")).collect();
        let config = format!(
            "node: {{id: {id}, listen: '0.0.0.0:7000', data_dir: /data}}\n\
             peers: [{}]\n\
             options: {{snapshot_threshold: {}, check_quorum: {}}}\n",
            peers.join(", "),
            self.snapshot_threshold,
            self.check_quorum
        );
        vec![("/config/node1.yaml".into(), config.into())]
    }

    fn describe(_: u16, mut payload: &[u8]) -> Option<String> {
        use raft_rust::net::{WireMsg, read_msg};
        let mut messages = Vec::new();
        while !payload.is_empty() {
            messages.push(match read_msg(&mut payload).ok()? {
                WireMsg::Raft(it) => format!("term {} {:?}", it.term, it.message),
                WireMsg::Client { request, .. } => format!("{request:?}"),
                WireMsg::ClientReply { response, .. } => format!("{response:?}"),
            });
        }
        Some(messages.join(", "))
    }
}

/// Begins an empty log with a BitCask record of `length` bytes, whose key the server does not use.
fn pad(mut log: File, length: u16) {
    if length > 0 && log.metadata().unwrap().len() == 0 {
        let header = [1, u32::from(length) - 9].map(u32::to_be_bytes).concat();
        log.write_all(&[header, vec![0xff; usize::from(length) - 8]].concat()).unwrap();
        log.sync_all().unwrap();
    }
}

/// Sends a request to one server after another, until one answers it.
fn call(host: &Host<Store>, (server, servers): (&mut u8, u8), request: Request) -> kv::Response {
    loop {
        let address = (host.address(NodeId(*server)), 7000).into();
        match run_client_request(address, request.clone(), Duration::from_secs(1)) {
            Ok(Response::Read(bytes) | Response::Write(bytes)) => {
                return kv::decode(&bytes).unwrap();
            }
            Ok(other) => panic!("unexpected response: {other:?}"),
            Err(_) => *server = (*server + 1) % servers,
        }
        std::thread::sleep(PAUSE);
    }
}

fn write(host: &Host<Store>, servers: u8) {
    let (client_id, mut server) = (uuid::Uuid::new_v4(), 0);
    for seq in 1.. {
        std::thread::sleep(PAUSE);
        host.emit(Event::Writing(seq));
        let command = kv::encode(&Command::Put { key: "x".into(), value: seq.to_string() });
        // The session makes retries safe.
        call(host, (&mut server, servers), Request::WriteSession { client_id, seq, command });
        host.emit(Event::Written(seq));
    }
}

fn read(host: &Host<Store>, servers: u8) {
    let mut server = 1 % servers;
    loop {
        std::thread::sleep(PAUSE);
        host.emit(Event::Reading);
        let request = Request::Read(kv::encode(&Command::Get { key: "x".into() }));
        match call(host, (&mut server, servers), request) {
            kv::Response::Get(it) => host.emit(Event::Read(it.map_or(0, |it| it.parse().unwrap()))),
            other => panic!("unexpected response: {other:?}"),
        }
    }
}

/// With one writer of increasing values, linearizability reduces to these bounds.
#[data]
#[derive(Default)]
struct Bounds {
    started: u64,
    /// The greatest value of a completed write or read.
    completed: u64,
    /// `completed` at the start of the current read.
    least: u64,
}

fn linearizable(bounds: &mut Bounds, seen: &Observed<'_, Process<Store>>) -> InvariantResult {
    let Observed::Event { event: Output::Event(event), .. } = seen else { return Ok(()) };
    let allowed = bounds.least..=bounds.started;
    match *event {
        Event::Writing(value) => bounds.started = value,
        Event::Reading => bounds.least = bounds.completed,
        Event::Read(value) if !allowed.contains(&value) => {
            return violated(format!("a read returned {value}, which is not in {allowed:?}"));
        }
        Event::Written(value) | Event::Read(value) => {
            bounds.completed = bounds.completed.max(value);
        }
    }
    Ok(())
}

fn scenario(name: &str, store: Store, kinds: FaultKinds) -> Scenario<Process<Store>> {
    let written = Goal::event("written", "A write completes.", |it| {
        matches!(it, Output::Event(Event::Written(_)))
    });
    let hosts = [&SERVERS[..store.servers.into()], &["writer", "reader"]].concat();
    let mut scenario = Process::scenario(name, store, &hosts);
    // Otherwise the bug of `a_lost_sector_makes_the_log_unreadable` would end runs early.
    scenario.protocol.lost_sectors(0);
    scenario
        .may_crash((0..store.servers).map(NodeId))
        .simulation(
            SimulationConfig::default().fault_kinds(kinds).lasts(10.s(), 120.s()).progress(written),
        )
        .invariant(Invariant::history(
            "linearizable",
            "A read returns the last completed write, or a later one.",
            Bounds::default(),
            linearizable,
        ))
        .goal(Goal::event("read", "A written value is read.", |it| {
            matches!(it, Output::Event(Event::Read(1..)))
        }))
}

const PAUSES: FaultKinds = FaultKinds { pauses: true, ..FaultKinds::NONE };
const CRASHES: FaultKinds =
    FaultKinds { crashes: true, power: true, waves: true, ..FaultKinds::NONE };

/// The options are the defaults of `raft-node`. These runs do not reach the threshold.
const STORE: Store = Store {
    servers: 3,
    prepares_log: true,
    padding: 0,
    snapshot_threshold: 1000,
    check_quorum: true,
};

#[track_caller]
fn assert_panics(scenario: &Scenario<Process<Store>>, messages: &[&str]) {
    let checked = campaign::simulate(scenario, 100);
    let reason = &checked.assert_violates("no-panic").reason;
    assert!(messages.iter().all(|it| reason.contains(it)), "{reason}");
}

const ALL: FaultKinds = FaultKinds { power: true, ..FaultKinds::ALL };

#[test]
fn one_server_is_linearizable_despite_faults() {
    let scenario = scenario("one-server", Store { servers: 1, ..STORE }, ALL);
    campaign::simulate(&scenario, 30).assert_holds();
}

/// The panics of the next two tests end some runs early, even without faults. All other runs must
/// be linearizable, and recover after faults stop.
#[test]
fn three_servers_fail_only_with_the_known_panics() {
    let outcomes = campaign::outcomes(&scenario("three-servers", STORE, ALL), 30);
    for (run, outcome) in outcomes.iter().enumerate() {
        let Some(Violation { reason, .. }) = &outcome.violation else { continue };
        let is_late = |kind| reason.contains(&format!("message: {kind}Response"));
        let is_known = ["Client", "Append", "Heartbeat", "Read"].into_iter().any(is_late);
        assert!(is_known && reason.contains("unexpected message"), "run {run}: {reason}");
    }
    let passed: Vec<_> = outcomes.iter().filter(|it| it.violation.is_none()).collect();
    println!("{} of {} runs pass", passed.len(), outcomes.len());
    assert!(2 * passed.len() > outcomes.len(), "most runs end in a panic, so they check little");
    assert!(passed.iter().all(|it| !it.cut_short), "a run has reached the limit on steps");
    assert!(passed.iter().any(|it| it.goals[0]), "no run reads a written value");
}

/// A follower forwards a request to the leader and then starts an election. Candidates and leaders
/// panic on a response of their own term, and there are two ways to get one: a pre-vote does not
/// increase the term, and a deposed leader adopts the new term before it aborts its requests.
#[test]
fn a_late_response_to_a_forwarded_request_panics_a_server() {
    // Without `check_quorum`, the panic of the next test cannot come first.
    let scenario = scenario("forwarding", Store { check_quorum: false, ..STORE }, PAUSES);
    assert_panics(&scenario, &["unexpected message", "ClientResponse"]);
}

/// A leader that does not hear from a majority steps down but keeps its term. It then panics on a
/// late response to one of its appends or heartbeats. This needs no client.
#[test]
fn a_late_response_panics_a_leader_that_has_stepped_down() {
    let config = SimulationConfig::default().fault_kinds(PAUSES).lasts(10.s(), 2.s());
    let scenario = Process::scenario("check-quorum", STORE, &SERVERS).simulation(config);
    assert_panics(&scenario, &["unexpected message", "Response { match_index"]);
}

/// To send the first entry after a snapshot, the leader reads the entry before it, which the
/// snapshot has removed. This needs no fault.
#[test]
fn the_leader_panics_after_a_snapshot() {
    // Without `check_quorum`, shrinking cannot arrive at the panic of the previous test.
    let store = Store { snapshot_threshold: 2, check_quorum: false, ..STORE };
    assert_panics(&scenario("snapshots", store, FaultKinds::NONE), &["missing base entry"]);
}

/// `raft-node` syncs its log, but not the directory in which it has created the log. A power
/// failure can therefore remove the whole file. With three servers it takes two power failures.
#[test]
fn a_power_failure_loses_a_new_log_and_its_acknowledged_writes() {
    let store = Store { servers: 1, prepares_log: false, ..STORE };
    campaign::simulate(&scenario("new-log", store, CRASHES), 100).assert_violates("linearizable");
}

/// The log has no checksums. If the file grows before its last sector is written, the server takes
/// the zeros for a part of an entry, and cannot decode it.
#[test]
fn a_lost_sector_makes_the_log_unreadable() {
    // A sector must start within the header of an entry, which is rare in random runs. After this
    // padding and the 12 bytes of a vote, one starts at byte 6 of the first entry.
    let store = Store { servers: 1, padding: 494, ..STORE };
    let scenario = Process::scenario("lost-sector", store, &SERVERS[..1]).faults(Faults {
        crashes: 1,
        restarts: 1,
        ..Faults::NONE
    });
    let checked = campaign::explore(&scenario);
    let reason = &checked.assert_violates("no-panic").reason;
    assert!(reason.contains("invalid data"), "{reason}");
}
