//! Sealed machines have different entropy, however a state holds them.

#![allow(clippy::disallowed_types, reason = "this type must become deterministic")]

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::time::SystemTime;

use splitbrain::adapters::Keyed;
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::{Replay, replay_all, walk};
use splitbrain::explore::ExploreOptions;
use splitbrain::report::Note;
use splitbrain::*;
use splitbrain_process::sealed::{Machine, Sealed};
use test_support::engine::require;

/// It has a random ID.
struct Session(u64);

impl Machine for Session {
    type Start = ();
    type Event = ();
    type Answer = ();
    type View = u64;

    fn start((): &()) -> Session {
        Session(RandomState::new().hash_one(0))
    }
    fn step(&mut self, (): &()) {}
    fn view(&self) -> u64 {
        self.0
    }
}

/// A node with this many sessions. An input renews one of them, or adds one, or else drops them all.
#[data(Saved)]
struct Host(usize);

impl Protocol for Host {
    type State = Keyed<Vec<Sealed<Session>>>;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = usize;
    type Event = u64;

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        let sessions = Vec::from_iter((0..self.0).map(|_| Sealed::<Session>::new((), out)));
        sessions.iter().for_each(|session| out.emit(*session.view()));
        Keyed::new(sessions)
    }
    fn on_message(&self, _: &mut Self::State, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, sessions: &mut Self::State, index: usize, out: &mut Outbox<Self>) {
        match index.cmp(&sessions.len()) {
            Ordering::Less => sessions[index].renew((), out),
            Ordering::Equal => sessions.push(Sealed::new((), out)),
            Ordering::Greater => return sessions.clear(),
        }
        out.emit(*sessions[index].view());
    }
}

fn with_new_ids(scenario: Scenario<Host>) -> Scenario<Host> {
    let new = Invariant::<Host>::history("new", "No ID repeats.", BTreeSet::new(), |ids, seen| {
        let Observed::Event { event, .. } = seen else { return Ok(()) };
        require(ids.insert(**event), "an ID repeats")
    });
    scenario.invariant(new)
}

#[test]
fn the_machines_of_one_handler_differ_and_so_do_their_successors() {
    let renewals = [0, 1, 2, 1].map(|index| (To::Any, index));
    with_new_ids(Scenario::new("host", Host(3), 2).client(renewals)).explore().assert_holds();
}

#[test]
fn a_restart_finds_the_machine_inside_keyed() {
    let faults = Faults { crashes: 2, restarts: 2, wipes: 1, ..Faults::NONE };
    let scenario = with_new_ids(Scenario::new("host", Host(1), 1).faults(faults));
    scenario.explore().assert_holds();
    scenario.with_tcp(0).explore().assert_holds();
}

#[test]
fn a_machine_of_a_later_handler_differs_from_those_that_are_kept_or_dropped() {
    let faults = Faults { crashes: 1, restarts: 1, wipes: 1, ..Faults::NONE };
    let inputs = [1, 0, 9, 0, 9].map(|index| (To::Any, index));
    let scenario = with_new_ids(Scenario::new("host", Host(1), 1).client(inputs).faults(faults));
    let explored = scenario.explore();
    explored.assert_holds();
    assert!(!explored.facts().caveats.contains(&Note::SharedEntropy));
}

/// It has a random ID, and knows when it started.
struct Stamped(u64, SystemTime);

impl Machine for Stamped {
    type Start = ();
    type Event = ();
    type Answer = ();
    /// The ID, the time of its start, and the time now.
    type View = (u64, SystemTime, SystemTime);

    fn start((): &()) -> Stamped {
        Stamped(RandomState::new().hash_one(0), SystemTime::now())
    }
    fn step(&mut self, (): &()) {}
    fn view(&self) -> Self::View {
        (self.0, self.1, SystemTime::now())
    }
}

/// A request uses the node's machine for a second, and drops it. Without one, it creates one first.
#[data(Saved)]
struct Closing {
    creates_at_start: bool,
}

impl Protocol for Closing {
    type State = Option<Sealed<Stamped>>;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = ();
    type Event = (u64, SystemTime, SystemTime);

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        self.creates_at_start.then(|| Sealed::new((), out))
    }
    fn on_message(&self, _: &mut Self::State, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, kept: &mut Self::State, (): (), out: &mut Outbox<Self>) {
        let mut machine = kept.take().unwrap_or_else(|| Sealed::new((), out));
        machine.advance(1.s());
        out.emit(*machine.view());
    }
}

fn closing(creates_at_start: bool, requests: usize) -> Scenario<Closing> {
    let start = (BTreeSet::new(), None);
    let fresh =
        Invariant::<Closing>::history("fresh", "Both are new.", start, |(ids, end), seen| {
            let Observed::Event { event: &(id, started, now), .. } = *seen else { return Ok(()) };
            require(ids.insert(id), "an ID repeats")?;
            require(end.replace(now) < Some(started), "the clock goes back")
        });
    Scenario::new("closing", Closing { creates_at_start }, 1)
        .client(vec![(To::Any, ()); requests])
        .faults(Faults { crashes: 2, restarts: 1, wipes: 1, ..Faults::NONE })
        .invariant(fresh)
}

#[test]
fn each_life_has_its_own_entropy_and_a_later_clock_even_if_the_state_has_dropped_it() {
    for creates_at_start in [true, false] {
        let scenario = closing(creates_at_start, 3);
        let fast = scenario.explore();
        let reference = scenario.explore_using(&ExploreOptions::new().reference());
        fast.assert_holds();
        reference.assert_holds();
        assert_eq!(fast.covered.states, reference.covered.states);
        scenario.simulate(20, 1).assert_holds();
        scenario.clone().with_tcp(0).explore().assert_holds();

        // Typed states keep the lives too.
        for run in 0..10 {
            let state = replay_all(&scenario, &walk(&scenario, (1, run), 10)).unwrap();
            assert_eq!(state.violations(&scenario, None), []);
        }
    }
}

#[test]
fn a_file_of_version_1_replays_with_the_entropy_that_it_had() {
    let file = Counterexample::<Closing>::parse(include_str!("entropy/dropped.json"), "a file");
    let (file, scenario) = (file.unwrap(), closing(true, 2));
    let migrated = Counterexample::<Closing>::parse(&file.to_json(), "a file").unwrap();
    for file in [file, migrated] {
        let Replay::Breaks { steps, violation } = file.replay(&scenario) else { panic!() };
        assert!(file.is_as_recorded(steps, &violation), "{violation:?}");
    }
}
