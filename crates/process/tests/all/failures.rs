//! Bugs of a program are violations, and limits of the harness are inconclusive.

use std::fs::File;
use std::io::{Read, Write};
use std::net::SocketAddrV4;
use std::os::unix::fs::OpenOptionsExt;

use rustix::fs::{FallocateFlags, OFlags};
use rustix::net::{AddressFamily, SocketType};
use splitbrain::engine::{Interrupt, Replay, Undisturbed, replay};
use splitbrain::explore::{Limits, explore};
use splitbrain::shrink::{Effort, Minimality, shrink};
use splitbrain::{Act, ClientId, NodeId, Scenario, Step, To, Verdict, data};
use splitbrain_process::{Host, Process, Program};

#[data(Copy, Saved)]
enum Do {
    Nothing,
    Prepare,
    /// Reports an error if `Prepare` came first, and otherwise makes an unsupported call.
    FailIfPrepared,
    Symlink,
    Spawn,
    Ipv6,
    OpenDirect,
    SetDirect,
    PunchHole,
    LimitFiles(u64),
    ResetSigpipe,
    SharePort,
    SendPipe,
    LogForever,
    WriteForever,
    Timestamp,
    Panic,
    PanicInTask,
    Exit,
    Abort,
    Overflow,
    Spin,
    ReadAtEndForever,
}

#[data(Saved)]
struct Obedient;

#[inline(never)]
fn make_link() {
    let _ = std::hint::black_box(std::os::unix::fs::symlink("/a", "/b"));
}

fn bind_shared() -> rustix::io::Result<std::os::fd::OwnedFd> {
    let socket = rustix::net::socket(AddressFamily::INET, SocketType::DGRAM, None)?;
    rustix::net::sockopt::set_socket_reuseaddr(&socket, true)?;
    rustix::net::bind(&socket, &SocketAddrV4::new([127, 0, 0, 1].into(), 1)).map(|()| socket)
}

fn recurse(depth: u64) -> u64 {
    if std::hint::black_box(true) {
        recurse(std::hint::black_box([depth; 64])[7] + 1) + 1
    } else {
        0
    }
}

impl Program for Obedient {
    type Input = Do;
    type Event = Result<String, String>;

    #[tokio::main(flavor = "current_thread")]
    async fn run(self, host: Host<Self>) {
        let mut is_prepared = false;
        let file = || File::create("/file").unwrap();
        loop {
            match host.input().await {
                Do::Nothing => {}
                Do::Prepare => is_prepared = true,
                Do::FailIfPrepared if is_prepared => host.emit(Err("prepared".into())),
                Do::FailIfPrepared | Do::Symlink => make_link(),
                Do::Spawn => drop(std::process::Command::new("/absent").status()),
                Do::Ipv6 => drop(std::net::UdpSocket::bind("[::1]:0")),
                Do::OpenDirect => {
                    drop(File::options().read(true).custom_flags(libc::O_DIRECT).open("/"))
                }
                Do::SetDirect => rustix::fs::fcntl_setfl(file(), OFlags::DIRECT).unwrap(),
                Do::PunchHole => {
                    let mode = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
                    rustix::fs::fallocate(file(), mode, 0, 1).unwrap();
                }
                Do::LimitFiles(limit) => crate::foreign::limit_open_files(limit),
                Do::ResetSigpipe => crate::foreign::reset_sigpipe(),
                Do::SharePort => drop([bind_shared().unwrap(), bind_shared().unwrap()]),
                Do::SendPipe => {
                    rustix::fs::sendfile(file(), std::io::pipe().unwrap().0, None, 1).unwrap();
                }
                Do::LogForever => loop {
                    println!("retrying");
                },
                Do::WriteForever => loop {
                    file().write_all(&vec![0; 1 << 20]).unwrap();
                },
                Do::ReadAtEndForever => while std::io::stdin().read(&mut [0]).is_ok() {},
                Do::Timestamp => host.emit(Ok(crate::foreign::rdtsc().to_string())),
                Do::Panic => {
                    eprintln!("last words");
                    panic!("as asked")
                }
                Do::PanicInTask => drop(tokio::spawn(async { panic!("in a task") })),
                Do::Exit => std::process::exit(3),
                Do::Abort => std::process::abort(),
                Do::Overflow => drop(std::thread::spawn(|| recurse(0)).join()),
                Do::Spin => loop {
                    std::hint::spin_loop();
                },
            }
            host.emit(Ok("done".into()));
        }
    }
}

fn obeying(inputs: &[Do]) -> Scenario<Process<Obedient>> {
    crate::scenario(Obedient, &["a"]).client(inputs.iter().map(|it| (To::Any, *it)))
}

fn steps(inputs: &[Do]) -> Vec<Step<Process<Obedient>>> {
    let step = |input: &Do| Step::new(NodeId(0), Act::Input { client: ClientId(0), input: *input });
    inputs.iter().map(step).collect()
}

fn why_inconclusive(verdict: Verdict) -> String {
    let Verdict::Inconclusive { why, .. } = verdict else { panic!("{verdict}") };
    why
}

#[test]
fn an_unsupported_call_is_inconclusive_in_both_engines_and_names_its_caller() {
    obeying(&[Do::Nothing]).explore().assert_holds();
    let scenario = obeying(&[Do::Nothing, Do::Symlink]);
    for checked in [scenario.explore(), scenario.simulate(4, 1)] {
        assert!(checked.counterexample.is_none());
        let why = why_inconclusive(checked.verdict);
        let expected = "a needs the system call `symlink`, which is not simulated; called from \
                        `all::failures::make_link`";
        assert!(why.contains(expected), "{why}");
    }
    for (input, what) in [(Do::Spawn, "a needs"), (Do::Ipv6, "an IPv6 socket")] {
        let why = why_inconclusive(obeying(&[input]).explore().verdict);
        assert!(why.contains(what), "{why}");
    }
}

#[test]
fn a_call_whose_effect_is_not_simulated_is_inconclusive() {
    for (input, what) in [
        (Do::OpenDirect, "`O_DIRECT`"),
        (Do::SetDirect, "`O_DIRECT`"),
        (Do::PunchHole, "`fallocate` with the mode 0x3"),
        (Do::LimitFiles(32), "`setrlimit`"),
        (Do::ResetSigpipe, "`SIGPIPE`"),
        (Do::SharePort, "two UDP sockets"),
        (Do::SendPipe, "`sendfile`"),
    ] {
        let why = why_inconclusive(obeying(&[input]).explore().verdict);
        assert!(why.contains(what), "{why}");
    }
    // Many servers raise the limit to its maximum.
    obeying(&[Do::LimitFiles(1 << 16)]).explore().assert_holds();
}

#[test]
fn a_step_with_endless_output_is_inconclusive() {
    for (input, what) in [(Do::LogForever, "50000 log lines"), (Do::WriteForever, "128 MiB")] {
        let why = why_inconclusive(obeying(&[input]).explore().verdict);
        assert!(why.contains(what), "{why}");
    }
}

#[test]
fn an_unsupported_call_is_inconclusive_in_a_search_on_two_threads() {
    let inputs = [Do::Nothing, Do::Nothing, Do::Prepare, Do::Nothing, Do::Symlink];
    let scenario = crate::scenario(Obedient, &["a", "b"]).client(inputs.map(|it| (To::Any, it)));
    let limits = Limits { threads: 2, ..Limits::default() };
    let explored = explore(&scenario, &limits, &mut Undisturbed).unwrap();
    assert!(why_inconclusive(explored.evidence.verdict()).contains("`symlink`"));
}

#[test]
fn a_replay_that_meets_an_unsupported_call_has_no_result() {
    let replayed = || replay(&obeying(&[]), &steps(&[Do::Symlink]), None);
    assert!(Interrupt::default().run(replayed).unwrap_err().contains("`symlink`"));
    assert!(std::panic::catch_unwind(replayed).is_err(), "without an interrupt, it unwinds");
}

#[test]
fn shrinking_that_meets_an_unsupported_call_keeps_the_violation_and_claims_nothing() {
    let inputs = [Do::Prepare, Do::FailIfPrepared];
    let (scenario, trace) = (obeying(&inputs), steps(&inputs));
    let shrunk = shrink(&scenario, &trace, "correct", None, Effort::default(), &mut Undisturbed);
    let shrunk = shrunk.unwrap();
    assert_eq!((&shrunk.trace, shrunk.minimality), (&trace, Minimality::AsFound));
    assert!(matches!(replay(&scenario, &shrunk.trace, None), Replay::Breaks { steps: 2, .. }));
}

#[test]
fn a_node_that_is_not_deterministic_is_inconclusive() {
    let why = why_inconclusive(obeying(&[Do::Timestamp]).explore().verdict);
    assert!(why.contains("not deterministic"), "{why}");
}

#[test]
fn a_node_that_dies_or_never_yields_violates_no_panic() {
    for (input, expected) in [
        (Do::Panic, "as asked in tests/all/failures.rs; after log \"last words\""),
        (Do::PanicInTask, "in a task"),
        (Do::Exit, "exited with code 3"),
        (Do::Abort, "aborted"),
        (Do::Overflow, "stack overflow"),
        (Do::Spin, "may never yield"),
        (Do::ReadAtEndForever, "may never yield"),
    ] {
        let mut scenario = obeying(&[Do::Nothing, input]);
        scenario.protocol.cpu_seconds(1);
        let checked = scenario.explore();
        let reason = &checked.assert_violates("no-panic").reason;
        assert!(reason.contains(expected), "{reason}");
    }
}

#[test]
fn bad_host_names_are_refused() {
    for hosts in [&[][..], &["a", "a"], &["localhost"], &["a b"], &["10.0.0.1"]] {
        assert!(std::panic::catch_unwind(|| Process::new(Obedient, hosts)).is_err(), "{hosts:?}");
    }
}
