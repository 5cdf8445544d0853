//! Compares `recovers` on random protocols with a brute-force search for fault-free runs that never
//! recover. That search shares no code with the engine. It starts from every reachable state with
//! its messages in flight, and finds fair loops by the fixpoint of Emerson and Lei instead of by
//! components.
//!
//! For more cases, run `THOROUGH=1 PROPTEST_CASES=100000 cargo test --release recovery::random`.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::engine::{Replay, replay};
use splitbrain::explain::{StepKind, render};
use splitbrain::report::RecoveryBound;
use splitbrain::{
    Faults, Invariant, Links, NodeId, Nothing, Outbox, Protocol, RecoveryConfig, Scenario, Units,
    Verdict, Violation, data,
};

use super::explore_and_compare;
use crate::support::require;

/// The rules of two nodes in three states, for two messages and the timer.
#[data]
struct Tables([u8; 18]);

/// A node's next state, the message that it sends to the other, and the change to its timer.
struct Rule {
    state: u8,
    sends: Option<u8>,
    sets: Option<bool>,
}

impl Tables {
    fn rule(&self, me: usize, state: u8, trigger: usize) -> Rule {
        let rule = self.0[(me * 3 + usize::from(state)) * 3 + trigger];
        Rule {
            state: rule % 3,
            sends: [Some(0), Some(1), None, None, None][usize::from(rule / 3 % 5)],
            sets: [Some(true), Some(false), None][usize::from(rule / 15 % 3)],
        }
    }

    fn apply(&self, state: &mut u8, trigger: usize, out: &mut Outbox<Self>) {
        let Rule { state: next, sends, sets } = self.rule(out.me().index(), *state, trigger);
        *state = next;
        if let Some(message) = sends {
            out.send(NodeId(1 - out.me().0), message);
        }
        match sets {
            Some(true) => out.set_timer((), 10.ms()),
            Some(false) => out.cancel_timer(()),
            None => {}
        }
    }
}

impl Protocol for Tables {
    type State = u8;
    type Message = u8;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        out.set_timer((), 10.ms());
        0
    }
    fn on_message(&self, state: &mut u8, _: NodeId, message: u8, out: &mut Outbox<Self>) {
        self.apply(state, usize::from(message), out);
    }
    fn on_timeout(&self, state: &mut u8, (): (), out: &mut Outbox<Self>) {
        self.apply(state, 2, out);
    }
}

fn is_recovered(first: u8, second: u8) -> bool {
    first != 1 || second == 2
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct World {
    state: [u8; 2],
    /// How often a timer that is set was overtaken.
    timer: [Option<u8>; 2],
    up: [bool; 2],
    mailbox: [Vec<u8>; 2],
    /// The remaining fault budget: crashes, restarts, drops.
    budget: [u8; 3],
}

struct System {
    tables: Tables,
    fifo: bool,
    faults: [u8; 3],
    overtaken: u8,
    despite_loss: bool,
}

/// A step after faults stop.
struct Move {
    to: World,
    fires: bool,
    /// The fairness obligations that it serves. Each node has four: two deliveries, a restart and
    /// its timer.
    serves: [[bool; 4]; 2],
}

const RESTART: usize = 2;
const TIMER: usize = 3;

#[derive(PartialEq, Eq, Debug)]
enum Outcome {
    Within(u32),
    /// A run ends, or loops fairly.
    Never {
        ends: bool,
        loops: bool,
    },
    /// Messages can flow forever, but only while a timer never fires.
    Unknown,
}

impl System {
    fn react(&self, world: &World, me: usize, trigger: usize) -> World {
        let rule = self.tables.rule(me, world.state[me], trigger);
        let mut next = world.clone();
        next.state[me] = rule.state;
        match rule.sets {
            Some(true) => next.timer[me] = Some(0),
            Some(false) => next.timer[me] = None,
            None => {}
        }
        if let Some(message) = rule.sends {
            next.mailbox[1 - me].push(message);
            if !self.fifo {
                next.mailbox[1 - me].sort_unstable();
            }
        }
        next
    }

    /// Returns the indices of the messages that can arrive next.
    fn heads(&self, mailbox: &[u8]) -> Vec<usize> {
        (0..mailbox.len())
            .filter(|&index| index == 0 || !self.fifo && mailbox[index] != mailbox[index - 1])
            .collect()
    }

    fn take_message(world: &World, me: usize, index: usize) -> (World, usize) {
        let mut next = world.clone();
        let message = next.mailbox[me].remove(index);
        (next, usize::from(message))
    }

    fn fire_timer(&self, world: &World, me: usize) -> World {
        let mut next = world.clone();
        next.timer[me] = None;
        self.react(&next, me, 2)
    }

    fn restarted(world: &World, me: usize) -> World {
        let mut next = world.clone();
        next.up[me] = true;
        next.state[me] = 0;
        next.timer[me] = Some(0);
        next
    }

    /// Returns the successors of a state before faults stop.
    fn faulty_successors(&self, world: &World) -> Vec<World> {
        let mut all = Vec::new();
        for me in 0..2 {
            let [crashes, restarts, drops] = world.budget;
            for index in self.heads(&world.mailbox[me]) {
                let (taken, message) = Self::take_message(world, me, index);
                if drops > 0 {
                    all.push(World { budget: [crashes, restarts, drops - 1], ..taken.clone() });
                }
                if world.up[me] {
                    all.push(self.react(&taken, me, message));
                }
            }
            if world.up[me] && world.timer[me].is_some() {
                all.push(self.fire_timer(world, me));
            }
            if world.up[me] && crashes > 0 {
                let mut next = world.clone();
                next.up[me] = false;
                next.timer[me] = None;
                all.push(World { budget: [crashes - 1, restarts, drops], ..next });
            }
            if !world.up[me] && restarts > 0 {
                let remaining = [crashes, restarts - 1, drops];
                all.push(World { budget: remaining, ..Self::restarted(world, me) });
            }
        }
        // Overtaken timers are not counted before faults stop.
        all.iter_mut().for_each(|next| next.timer = next.timer.map(|timer| timer.map(|_| 0)));
        all.retain(|next| next.mailbox.iter().all(|mailbox| mailbox.len() <= 2));
        all
    }

    /// Returns the steps that are enabled after faults stop.
    fn fault_free_steps(&self, world: &World) -> Vec<Move> {
        let [_, restarts, drops] = self.faults;
        // Each step has its node, its obligation, and whether it sets the node's timer.
        let mut enabled = Vec::new();
        for me in 0..2 {
            for index in self.heads(&world.mailbox[me]) {
                let (taken, message) = Self::take_message(world, me, index);
                if world.up[me] {
                    let sets = self.tables.rule(me, world.state[me], message).sets.is_some();
                    enabled.push((self.react(&taken, me, message), me, message, sets));
                } else if restarts == 0 || drops > 0 || self.despite_loss {
                    enabled.push((taken, me, message, false));
                }
            }
            if !world.up[me] && restarts > 0 {
                enabled.push((Self::restarted(world, me), me, RESTART, true));
            }
        }
        if enabled.is_empty() {
            let oldest = world.timer.iter().flatten().max().copied().unwrap_or(0);
            let due = |age: u8| oldest < self.overtaken || age == oldest;
            for me in (0..2).filter(|&me| world.timer[me].is_some_and(due)) {
                let mut aged = world.clone();
                aged.timer[1 - me] = aged.timer[1 - me].map(|age| age + 1);
                enabled.push((self.fire_timer(&aged, me), me, TIMER, true));
            }
        }
        let mut idle = [[true; 4]; 2];
        enabled.iter().for_each(|(_, me, obligation, _)| idle[*me][*obligation] = false);
        (0..2).for_each(|me| idle[me][TIMER] = world.timer[me].is_none());
        let step = |(to, me, obligation, sets): (World, usize, usize, bool)| {
            let mut serves = idle;
            serves[me][obligation] = true;
            serves[me][TIMER] |= sets;
            Move { to, fires: obligation == TIMER, serves }
        };
        enabled.into_iter().map(step).collect()
    }

    fn decide(&self) -> Outcome {
        let first = World {
            state: [0, 0],
            timer: [Some(0), Some(0)],
            up: [true, true],
            mailbox: [vec![], vec![]],
            budget: self.faults,
        };
        let mut reached = BTreeSet::from([first.clone()]);
        let mut work = vec![first];
        while let Some(world) = work.pop() {
            work.extend(
                self.faulty_successors(&world)
                    .into_iter()
                    .filter(|next| reached.insert(next.clone())),
            );
        }
        for world in reached {
            if self.despite_loss && !self.fifo {
                work.push(World { budget: [0; 3], mailbox: Default::default(), ..world.clone() });
            }
            work.push(World { budget: [0; 3], ..world });
        }
        let mut unrecovered: BTreeMap<World, Vec<Move>> = BTreeMap::new();
        while let Some(world) = work.pop() {
            if !is_recovered(world.state[0], world.state[1]) && !unrecovered.contains_key(&world) {
                let moves = self.fault_free_steps(&world);
                work.extend(moves.iter().map(|step| step.to.clone()));
                unrecovered.insert(world, moves);
            }
        }
        let ends = unrecovered.values().any(Vec::is_empty);
        let loops = loops_fairly(&unrecovered, 4);
        if ends || loops {
            return Outcome::Never { ends, loops };
        }
        if loops_fairly(&unrecovered, TIMER) {
            return Outcome::Unknown;
        }
        // No loop has a timeout, so the longest paths converge.
        let mut within: BTreeMap<&World, u32> = BTreeMap::new();
        loop {
            let after = |step: &Move| within.get(&step.to).unwrap_or(&0) + u32::from(step.fires);
            let longest = |moves: &[Move]| moves.iter().map(after).max().unwrap_or(0);
            let next = unrecovered.iter().map(|(world, moves)| (world, longest(moves))).collect();
            if within == next {
                return Outcome::Within(within.into_values().max().unwrap_or(0));
            }
            within = next;
        }
    }
}

/// Returns whether an infinite run among these states serves the first `obligations` obligations of each
/// node infinitely often.
fn loops_fairly(unrecovered: &BTreeMap<World, Vec<Move>>, obligations: usize) -> bool {
    let mut remaining: BTreeSet<&World> = unrecovered.keys().collect();
    loop {
        let before = remaining.len();
        for (me, obligation) in
            (0..2).flat_map(|me| (0..obligations).map(move |obligation| (me, obligation)))
        {
            let mut can_serve: BTreeSet<&World> = BTreeSet::new();
            while let Some(more) = remaining.difference(&can_serve).copied().find(|world| {
                unrecovered[*world].iter().any(|step| {
                    step.serves[me][obligation] && remaining.contains(&step.to)
                        || can_serve.contains(&step.to)
                })
            }) {
                can_serve.insert(more);
            }
            remaining = can_serve;
        }
        if remaining.len() == before {
            return !remaining.is_empty();
        }
    }
}

/// The number of random protocols, unless `PROPTEST_CASES` is set.
const DEFAULT_CASES: u32 = 1_000;

#[test]
fn recovers_agrees_with_a_brute_force_search_on_random_protocols() {
    let cases = crate::cases(DEFAULT_CASES);
    let mut seed = 0x9e37_79b9_7f4a_7c15_u64;
    let mut sample = |bound: u64| {
        seed ^= seed << 13;
        seed ^= seed >> 7;
        seed ^= seed << 17;
        (seed >> 32) % bound
    };
    let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
    for case in 0..cases {
        let tables = Tables(std::array::from_fn(|_| sample(45) as u8));
        let fifo = sample(2) == 0;
        let faults = [[1, 1, 0], [1, 0, 0], [0, 0, 1], [1, 1, 1], [0, 0, 0]][sample(5) as usize];
        let (overtaken, despite_loss) = (sample(4) as u8, sample(4) == 0);
        let system = System { tables: tables.clone(), fifo, faults, overtaken, despite_loss };
        let [crashes, restarts, drops] = faults.map(u16::from);
        let config = RecoveryConfig { overtaken: system.overtaken, timeouts: 1_000 };
        let make = if despite_loss {
            Invariant::recovers_despite_loss
        } else {
            Invariant::<Tables>::recovers
        };
        let recovers = make("well", "It is.", config, |_, nodes| {
            let recovered = is_recovered(nodes[0].state, nodes[1].state);
            require(recovered, "it is not")
        });
        let scenario = Scenario::new("random", tables, 2)
            .links(if fifo { Links::Fifo } else { Links::Unordered })
            .faults(Faults { crashes, restarts, drops, ..Faults::NONE })
            .constraint("at most 2 letters to a node", |_, world| {
                world.mail.iter().all(|mailbox| mailbox.envelopes().len() <= 2)
            })
            .invariant(recovers);
        let explored = explore_and_compare(&scenario);
        let text = format!("case {case}: {:?}, {scenario:?}", explored.verdict);
        let outcome = match explored.verdict {
            Verdict::Holds { covered } => {
                let Outcome::Within(timeouts) = system.decide() else {
                    panic!("it does not: {text}")
                };
                let (_, bound) = explored.searched.facts.recovery[0];
                assert!(
                    matches!(bound, RecoveryBound::Timeouts { max, .. } if max == timeouts),
                    "{timeouts}: {text}"
                );
                assert!(covered.contains(&bound.to_string()), "{text}");
                "recovers"
            }
            Verdict::Violated { reason, .. } => {
                let trace = &explored.found[0].trace;
                let violation = Violation { invariant: "well".to_string(), reason };
                let expected = Replay::Breaks { steps: trace.len(), violation };
                assert_eq!(replay(&scenario, trace, Some("well")), expected, "{text}");
                let rendered = render(&scenario, trace, Some("well"));
                let ends = !super::ends_in_loop(&rendered);
                let found = system.decide();
                let Outcome::Never { ends: can_end, loops } = found else {
                    panic!("{found:?}: {text}")
                };
                assert!(if ends { can_end } else { loops }, "{found:?}: {text}");
                let loses = rendered.steps.iter().any(|step| step.kind == StepKind::Drop);
                assert!(!loses || despite_loss || drops > 0, "{rendered:#?}: {text}");
                if ends { "ends" } else { "loops" }
            }
            Verdict::Inconclusive { .. } => {
                assert_eq!(system.decide(), Outcome::Unknown, "{text}");
                "is not known"
            }
            Verdict::Vacuous { .. } => panic!("{text}"),
        };
        *seen.entry(outcome).or_default() += 1;
    }
    assert!(seen.len() == 4 || cases < DEFAULT_CASES, "all answers are met: {seen:?}");
}
