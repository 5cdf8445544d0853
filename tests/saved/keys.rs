//! The models of the files in `keyed-system/`, `keyed-machine/` and `stateright/`. ab1a507a wrote
//! them with `explore`, or with `simulate_using` and no shrinking. Never regenerate them.

use std::collections::BTreeSet;

use splitbrain::adapters::{Keyed, Machine, Replayed, StaterightSystem};
use splitbrain::{
    Enabled, Fairness, Invariant, NodeId, Nothing, Outbox, Protocol, RecoveryConfig, Scenario,
    StateKey, Transitions, data, violated,
};
use stateright::{Model, Property};

use super::answers::assert_answers;

/// Three symmetric counters modulo 3.
#[data(Saved)]
struct Counters;

impl Transitions for Counters {
    type State = [u8; 3];
    type Action = usize;

    fn first(&self) -> Vec<[u8; 3]> {
        vec![[0; 3]]
    }

    fn next(&self, _: &[u8; 3], enabled: &mut Enabled<'_, Self>) {
        for index in 0..3 {
            enabled.add(index, |state| state[index] = (state[index] + 1) % 3);
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        vec![Fairness::weak("Next", |_, _| true)]
    }

    fn state_key(&self) -> Option<StateKey<'_, Self>> {
        Some(StateKey::new("the counters are symmetric", |state: &mut [u8; 3]| state.sort()))
    }
}

fn counters() -> [Scenario<Counters>; 3] {
    let sum = |state: &[u8; 3]| state.iter().sum::<u8>();
    let new = |name| Scenario::of(name, Counters);
    let small = |name| new(name).always_capturing("small", "It is.", move |_, it| sum(it) < 4);
    [
        small("explored"),
        small("simulated"),
        new("lasso").eventually("full", "All are 2.", |_, state| *state == [2; 3]),
    ]
}

#[test]
fn files_of_a_system_with_a_key_reproduce() {
    assert_answers("keyed-system", &counters(), &[]);
}

/// A message of another crate. Files have only its key.
#[derive(Clone, Debug)]
struct Ping {
    round: u8,
    hops: u8,
    text: &'static str,
}

/// Counts pings modulo 3, and shows only whether it has reached 2.
struct Rounds(u8);

impl Machine for Rounds {
    type Start = ();
    type Event = Keyed<Ping>;
    type Answer = u8;
    type View = bool;

    fn start((): &()) -> Rounds {
        Rounds(0)
    }

    fn step(&mut self, ping: &Keyed<Ping>) -> u8 {
        self.0 = (ping.round + 1) % 3;
        self.0
    }

    fn view(&self) -> bool {
        self.0 == 2
    }

    fn state_key(&self) -> Option<String> {
        Some(self.0.to_string())
    }
}

/// Two nodes answer each other's pings forever.
#[data(Saved)]
struct Echo;

fn ping(round: u8) -> Keyed<Ping> {
    let ping = Ping { round, hops: 1, text: "a, \"b\"" };
    match round {
        0 => Keyed::new(ping),
        1 => Keyed::without(ping, &["hops"]),
        _ => Keyed::by(ping, |ping| format!("round {}", ping.round)),
    }
}

impl Protocol for Echo {
    type State = Replayed<Rounds>;
    type Message = Keyed<Ping>;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Replayed<Rounds> {
        if out.me() == NodeId(0) {
            out.broadcast(ping(0));
        }
        Replayed::new(())
    }

    fn on_message(
        &self,
        state: &mut Self::State,
        _: NodeId,
        it: Keyed<Ping>,
        out: &mut Outbox<Self>,
    ) {
        out.broadcast(ping(state.step(it)));
    }
}

fn echoes() -> [Scenario<Echo>; 4] {
    let low = Invariant::<Echo>::nodes("low", "n1 stays below 2.", |_, nodes| {
        if *nodes[1].state.view() { violated("it has 2") } else { Ok(()) }
    });
    let config = RecoveryConfig::default();
    // Only the key shows that this is a livelock.
    let both = Invariant::<Echo>::recovers("both", "Both reach 2.", config, |_, nodes| {
        if nodes.iter().all(|node| *node.state.view()) { Ok(()) } else { violated("one has not") }
    });
    let new = |name| Scenario::new(name, Echo, 2);
    [
        new("explored").invariant(low.clone()),
        new("simulated").invariant(low),
        new("livelock").invariant(both.clone()),
        new("simulated-livelock").invariant(both),
    ]
}

#[test]
fn files_of_machines_and_messages_with_keys_reproduce() {
    assert_answers("keyed-machine", &echoes(), &[]);
}

/// A set of the numbers below 3, with either a safety or a liveness property.
struct Members {
    is_live: bool,
}

/// Files name it by its `Debug` output.
#[derive(Clone, PartialEq, Debug)]
enum Change {
    Add { member: u8 },
    Remove(BTreeSet<u8>),
}

impl Model for Members {
    type State = BTreeSet<u8>;
    type Action = Change;

    fn init_states(&self) -> Vec<BTreeSet<u8>> {
        vec![BTreeSet::from([0]), BTreeSet::from([1]), BTreeSet::from([2])]
    }

    fn actions(&self, state: &BTreeSet<u8>, actions: &mut Vec<Change>) {
        actions
            .extend((0..3).filter(|it| !state.contains(it)).map(|member| Change::Add { member }));
        if state.len() == 2 {
            actions.push(Change::Remove(state.clone()));
        }
    }

    fn next_state(&self, state: &BTreeSet<u8>, change: Change) -> Option<BTreeSet<u8>> {
        Some(match change {
            Change::Add { member } => state | &BTreeSet::from([member]),
            Change::Remove(members) => state - &members,
        })
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![if self.is_live {
            Property::<Self>::eventually("full", |_, state| state.len() == 3)
        } else {
            Property::<Self>::always("not empty", |_, state| !state.is_empty())
        }]
    }
}

fn members() -> [Scenario<StaterightSystem<Members>>; 3] {
    [("explored", false), ("simulated", false), ("lasso", true)]
        .map(|(name, is_live)| Scenario::from_stateright(name, Members { is_live }))
}

#[test]
fn files_of_a_stateright_model_reproduce() {
    assert_answers("stateright", &members(), &[]);
}
