//! Sealed machines have different entropy, however a state holds them.

#![allow(clippy::disallowed_types, reason = "this type must become deterministic")]

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};

use splitbrain::adapters::Keyed;
use splitbrain::report::Note;
use splitbrain::*;
use splitbrain_process::sealed::{Machine, Sealed};
use test_support::engine::require;
use test_support::golden::panic_message;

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
fn a_result_says_if_machines_may_share_their_entropy() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    for (input, is_shared) in [(0, false), (1, true), (2, true)] {
        let scenario = Scenario::new("host", Host(1), 1).client([(To::Any, input)]).faults(faults);
        let caveats = scenario.explore().facts().caveats.clone();
        assert_eq!(caveats.contains(&Note::SharedEntropy), is_shared, "{input}");

        let checked = with_new_ids(scenario).explore();
        if is_shared {
            let message = panic_message(|| checked.assert_holds());
            assert!(message.contains(&Note::SharedEntropy.to_string()), "{message}");
        } else {
            checked.assert_holds();
        }
    }
}
