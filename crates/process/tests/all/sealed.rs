//! Sealed machines.

#![allow(clippy::disallowed_types, reason = "these types must become deterministic")]

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::rc::Rc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::thread::ThreadId;
use std::time::{Duration, Instant, SystemTime};

use splitbrain::report::Note;
use splitbrain::settings::TimerBound;
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, To, Units, data,
};
use splitbrain_process::sealed::{Machine, Sealed};
use test_support::deadline::TimedCommand;
use test_support::engine::require;

static LIVE: AtomicUsize = AtomicUsize::new(0);
static MOST_LIVE: AtomicUsize = AtomicUsize::new(0);
static DROPPED_ELSEWHERE: AtomicUsize = AtomicUsize::new(0);

fn random() -> u64 {
    RandomState::new().hash_one(0)
}

/// It is not `Send`.
struct Peer {
    thread: Rc<ThreadId>,
    started: Instant,
    nonce: u64,
}

#[data]
struct View {
    nonce: u64,
    age: Duration,
    date: SystemTime,
}

#[data(Copy, Saved)]
enum Request {
    Draw(u8),
    Renew,
    Panic,
}

impl Machine for Peer {
    type Start = ();
    type Event = Request;
    type Answer = ();
    type View = View;

    fn start((): &()) -> Peer {
        MOST_LIVE.fetch_max(LIVE.fetch_add(1, Relaxed) + 1, Relaxed);
        Peer {
            thread: Rc::new(std::thread::current().id()),
            started: Instant::now(),
            nonce: random(),
        }
    }
    fn step(&mut self, request: &Request) {
        assert_eq!(*self.thread, std::thread::current().id());
        assert!(*request != Request::Panic, "as requested");
        self.nonce = random();
    }
    fn view(&self) -> View {
        View { nonce: self.nonce, age: self.started.elapsed(), date: SystemTime::now() }
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        LIVE.fetch_sub(1, Relaxed);
        DROPPED_ELSEWHERE
            .fetch_add(usize::from(*self.thread != std::thread::current().id()), Relaxed);
    }
}

/// It has the default `restart`, which discards the state.
#[data(Saved)]
struct Peers;

impl Protocol for Peers {
    type State = Sealed<Peer>;
    type Message = Nothing;
    type Timer = ();
    type Input = Request;
    type Event = View;

    fn start(&self, out: &mut Outbox<Self>) -> Sealed<Peer> {
        let peer = Sealed::<Peer>::new((), out);
        out.set_timer((), 1.s());
        out.emit(peer.view().clone());
        peer
    }
    fn on_message(&self, _: &mut Sealed<Peer>, _: NodeId, message: Nothing, _: &mut Outbox<Self>) {
        match message {}
    }
    fn on_input(&self, peer: &mut Sealed<Peer>, request: Request, out: &mut Outbox<Self>) {
        peer.step(request);
        if request == Request::Renew {
            peer.renew((), out);
            out.emit(peer.view().clone());
        }
    }
    fn on_timeout(&self, peer: &mut Sealed<Peer>, (): (), out: &mut Outbox<Self>) {
        peer.advance(1.s());
        assert_eq!(peer.view().age, Duration::from_secs(1));
        peer.look(|_| random());
        peer.step(Request::Draw(0));
        out.emit(peer.view().clone());
    }
}

#[test]
fn entropy_repeats_but_differs_between_nodes_and_restarts_and_no_clock_goes_back() {
    let start = (BTreeSet::new(), [None; 2]);
    let fresh =
        Invariant::<Peers>::history("fresh", "Both are new.", start, |(nonces, dates), seen| {
            let Observed::Event { node, event, .. } = seen else { return Ok(()) };
            require(nonces.insert(event.nonce), "a nonce repeats")?;
            require(dates[node.index()].replace(event.date) < Some(event.date), "a date repeats")
        });
    let scenario = Scenario::new("peers", Peers, 2)
        .client([(To::Any, Request::Renew)])
        .faults(Faults { crashes: 2, restarts: 2, wipes: 2, ..Faults::NONE })
        .invariant(fresh);
    let explored = scenario.explore();
    explored.assert_holds();
    assert_eq!(explored.facts().caveats, []);
    scenario.simulate(3, 1).assert_holds();
}

#[test]
fn simulation_varies_the_entropy_and_its_counterexample_replays() {
    let lucky = Invariant::<Peers>::node("lucky", "It is.", |_, _, node| {
        require(!node.state.view().nonce.is_multiple_of(50), "it is not")
    });
    let scenario = Scenario::new("peers", Peers, 1).invariant(lucky);
    scenario.explore().assert_holds();
    scenario.simulate(500, 1).assert_violates("lucky");
}

#[test]
fn a_large_search_keeps_few_machines_and_notes_a_stopped_clock() {
    let scenario =
        Scenario::new("peers", Peers, 1).timer("timeouts", |_| true, TimerBound::Times(0));
    let scenario = scenario.goal(Goal::event("starts", "A node starts.", |_| true));
    let checked =
        (0..6).fold(scenario, |all, n| all.client([(To::Any, Request::Draw(n))])).explore();
    checked.assert_holds();
    assert_eq!(checked.facts().caveats, [Note::StoppedClock]);
    assert_eq!(checked.covered.states, 1_957);
    assert!(MOST_LIVE.load(Relaxed) < 500, "{MOST_LIVE:?}");
    assert_eq!(DROPPED_ELSEWHERE.load(Relaxed), 0);
}

#[test]
#[ignore = "run by `a_panic_is_reported_once_with_its_line`"]
fn panics() {
    Scenario::new("peers", Peers, 1).client([(To::Any, Request::Panic)]).check().assert_holds();
}

#[test]
fn a_panic_is_reported_once_with_its_line() {
    let output =
        crate::child("sealed::panics").env("RUST_BACKTRACE", "0").output_in_time().unwrap();
    let text = String::from_utf8(output.stderr).unwrap();
    let line = include_str!("sealed.rs").lines().position(|line| line.contains("as requested"));
    let site = format!("sealed.rs:{}", line.unwrap() + 1);
    assert_eq!(text.matches(&site).count(), 1, "{text}");
    assert!(text.contains("`no-panic` is violated: n0's handler panicked: as requested"), "{text}");
}

/// A machine that has only a clock.
#[data(Copy, Saved)]
struct Idle {
    has_key: bool,
}

impl Machine for Idle {
    type Start = Idle;
    type Event = ();
    type Answer = ();
    type View = ();

    fn start(start: &Idle) -> Idle {
        *start
    }
    fn step(&mut self, (): &()) {}
    fn view(&self) {}
    fn state_key(&self) -> Option<String> {
        self.has_key.then(String::new)
    }
}

impl Protocol for Idle {
    type State = Sealed<Idle>;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        out.set_timer((), 1.s());
        Sealed::new(*self, out)
    }
    fn on_message(&self, _: &mut Self::State, _: NodeId, message: Nothing, _: &mut Outbox<Self>) {
        match message {}
    }
    fn on_timeout(&self, machine: &mut Self::State, (): (), _: &mut Outbox<Self>) {
        machine.advance(1.s());
    }
}

#[test]
fn the_time_of_a_restart_is_compared_unless_there_is_a_key() {
    let states = [false, true].map(|has_key| {
        let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
        let scenario = Scenario::new("idle", Idle { has_key }, 1).faults(faults);
        scenario.assert_keys(50, 1);
        scenario.explore().covered.states
    });
    // Each life has two states, and a crash one. Without a key, each of the first two has its own future.
    assert_eq!(states, [2 + 2 * 3, 2 + 3]);
}
