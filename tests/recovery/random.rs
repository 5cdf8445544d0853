//! Compares `recovers` on random protocols with a brute-force search for fault-free runs that never
//! recover. That search shares no code with the engine. It starts from every reachable state with
//! its messages in flight, and finds fair loops by the fixpoint of Emerson and Lei instead of by
//! components.
//!
//! For more cases, run `THOROUGH=1 PROPTEST_CASES=100000 cargo test --release recovery::random`.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::engine::{Replay, replay};
use splitbrain::explain::tell;
use splitbrain::{
    Calm, Faults, Invariant, Links, NodeId, Nothing, Outbox, Protocol, Scenario, Units, Verdict,
    broken, data,
};

use super::both;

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
    fn rule(&self, me: usize, state: u8, what: usize) -> Rule {
        let rule = self.0[(me * 3 + usize::from(state)) * 3 + what];
        Rule {
            state: rule % 3,
            sends: [Some(0), Some(1), None, None, None][usize::from(rule / 3 % 5)],
            sets: [Some(true), Some(false), None][usize::from(rule / 15 % 3)],
        }
    }

    fn go(&self, state: &mut u8, what: usize, out: &mut Outbox<Self>) {
        let Rule { state: next, sends, sets } = self.rule(out.me().index(), *state, what);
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
        self.go(state, usize::from(message), out);
    }
    fn on_timeout(&self, state: &mut u8, (): (), out: &mut Outbox<Self>) {
        self.go(state, 2, out);
    }
}

fn is_well(first: u8, second: u8) -> bool {
    first != 1 || second == 2
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct World {
    state: [u8; 2],
    /// How often a timer that is set was overtaken.
    timer: [Option<u8>; 2],
    up: [bool; 2],
    mail: [Vec<u8>; 2],
    /// The remaining fault budget: crashes, restarts, drops.
    left: [u8; 3],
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
enum Answer {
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
    fn react(&self, world: &World, me: usize, what: usize) -> World {
        let rule = self.tables.rule(me, world.state[me], what);
        let mut next = world.clone();
        next.state[me] = rule.state;
        match rule.sets {
            Some(true) => next.timer[me] = Some(0),
            Some(false) => next.timer[me] = None,
            None => {}
        }
        if let Some(message) = rule.sends {
            next.mail[1 - me].push(message);
            if !self.fifo {
                next.mail[1 - me].sort_unstable();
            }
        }
        next
    }

    /// Returns the indices of the messages that can arrive next.
    fn heads(&self, mail: &[u8]) -> Vec<usize> {
        (0..mail.len()).filter(|&at| at == 0 || !self.fifo && mail[at] != mail[at - 1]).collect()
    }

    fn without(world: &World, me: usize, at: usize) -> (World, usize) {
        let mut next = world.clone();
        let message = next.mail[me].remove(at);
        (next, usize::from(message))
    }

    fn fires(&self, world: &World, me: usize) -> World {
        let mut next = world.clone();
        next.timer[me] = None;
        self.react(&next, me, 2)
    }

    fn restarted(world: &World, me: usize) -> World {
        let mut next = world.clone();
        (next.up[me], next.state[me], next.timer[me]) = (true, 0, Some(0));
        next
    }

    /// Returns the successors of a state before faults stop.
    fn faulty_successors(&self, world: &World) -> Vec<World> {
        let mut all = Vec::new();
        for me in 0..2 {
            let [crashes, restarts, drops] = world.left;
            for at in self.heads(&world.mail[me]) {
                let (taken, message) = Self::without(world, me, at);
                if drops > 0 {
                    all.push(World { left: [crashes, restarts, drops - 1], ..taken.clone() });
                }
                if world.up[me] {
                    all.push(self.react(&taken, me, message));
                }
            }
            if world.up[me] && world.timer[me].is_some() {
                all.push(self.fires(world, me));
            }
            if world.up[me] && crashes > 0 {
                let mut next = world.clone();
                (next.up[me], next.timer[me]) = (false, None);
                all.push(World { left: [crashes - 1, restarts, drops], ..next });
            }
            if !world.up[me] && restarts > 0 {
                let left = [crashes, restarts - 1, drops];
                all.push(World { left, ..Self::restarted(world, me) });
            }
        }
        // Overtaken timers are not counted before faults stop.
        all.iter_mut().for_each(|next| next.timer = next.timer.map(|timer| timer.map(|_| 0)));
        all.retain(|next| next.mail.iter().all(|mail| mail.len() <= 2));
        all
    }

    /// Returns the steps that are enabled after faults stop.
    fn calm(&self, world: &World) -> Vec<Move> {
        let [_, restarts, drops] = self.faults;
        // Each step has its node, its obligation, and whether it sets the node's timer.
        let mut enabled = Vec::new();
        for me in 0..2 {
            for at in self.heads(&world.mail[me]) {
                let (taken, message) = Self::without(world, me, at);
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
                enabled.push((self.fires(&aged, me), me, TIMER, true));
            }
        }
        let mut idle = [[true; 4]; 2];
        enabled.iter().for_each(|(_, me, duty, _)| idle[*me][*duty] = false);
        (0..2).for_each(|me| idle[me][TIMER] = world.timer[me].is_none());
        let step = |(to, me, duty, sets): (World, usize, usize, bool)| {
            let mut serves = idle;
            serves[me][duty] = true;
            serves[me][TIMER] |= sets;
            Move { to, fires: duty == TIMER, serves }
        };
        enabled.into_iter().map(step).collect()
    }

    fn decide(&self) -> Answer {
        let first = World {
            state: [0, 0],
            timer: [Some(0), Some(0)],
            up: [true, true],
            mail: [vec![], vec![]],
            left: self.faults,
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
                work.push(World { left: [0; 3], mail: Default::default(), ..world.clone() });
            }
            work.push(World { left: [0; 3], ..world });
        }
        let mut waiting: BTreeMap<World, Vec<Move>> = BTreeMap::new();
        while let Some(world) = work.pop() {
            if !is_well(world.state[0], world.state[1]) && !waiting.contains_key(&world) {
                let moves = self.calm(&world);
                work.extend(moves.iter().map(|step| step.to.clone()));
                waiting.insert(world, moves);
            }
        }
        let (ends, loops) = (waiting.values().any(Vec::is_empty), loops_fairly(&waiting, 4));
        if ends || loops {
            return Answer::Never { ends, loops };
        }
        if loops_fairly(&waiting, TIMER) {
            return Answer::Unknown;
        }
        // No loop has a timeout, so the longest paths converge.
        let mut within: BTreeMap<&World, u32> = BTreeMap::new();
        loop {
            let after = |step: &Move| within.get(&step.to).unwrap_or(&0) + u32::from(step.fires);
            let longest = |moves: &[Move]| moves.iter().map(after).max().unwrap_or(0);
            let next = waiting.iter().map(|(world, moves)| (world, longest(moves))).collect();
            if within == next {
                return Answer::Within(within.into_values().max().unwrap_or(0));
            }
            within = next;
        }
    }
}

/// Returns whether an infinite run among these states serves the first `duties` obligations of each
/// node infinitely often.
fn loops_fairly(waiting: &BTreeMap<World, Vec<Move>>, duties: usize) -> bool {
    let mut left: BTreeSet<&World> = waiting.keys().collect();
    loop {
        let before = left.len();
        for (me, duty) in (0..2).flat_map(|me| (0..duties).map(move |duty| (me, duty))) {
            let mut can_serve: BTreeSet<&World> = BTreeSet::new();
            while let Some(more) = left.difference(&can_serve).copied().find(|world| {
                waiting[*world].iter().any(|step| {
                    step.serves[me][duty] && left.contains(&step.to) || can_serve.contains(&step.to)
                })
            }) {
                can_serve.insert(more);
            }
            left = can_serve;
        }
        if left.len() == before {
            return !left.is_empty();
        }
    }
}

/// The number of random protocols, unless `PROPTEST_CASES` is set.
const ALL: u32 = 1_000;

#[test]
fn recovers_agrees_with_a_brute_force_search_on_random_protocols() {
    let cases = crate::cases(ALL);
    let mut seed = 0x9e37_79b9_7f4a_7c15_u64;
    let mut draw = |below: u64| {
        seed ^= seed << 13;
        seed ^= seed >> 7;
        seed ^= seed << 17;
        (seed >> 32) % below
    };
    let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
    for case in 0..cases {
        let tables = Tables(std::array::from_fn(|_| draw(45) as u8));
        let fifo = draw(2) == 0;
        let faults = [[1, 1, 0], [1, 0, 0], [0, 0, 1], [1, 1, 1], [0, 0, 0]][draw(5) as usize];
        let (overtaken, despite_loss) = (draw(4) as u8, draw(4) == 0);
        let system = System { tables: tables.clone(), fifo, faults, overtaken, despite_loss };
        let [crashes, restarts, drops] = faults.map(u16::from);
        let calm = Calm { overtaken: system.overtaken, timeouts: 1_000 };
        let make = if despite_loss {
            Invariant::recovers_despite_loss
        } else {
            Invariant::<Tables>::recovers
        };
        let recovers = make("well", "It is.", calm, |_, nodes| {
            let well = is_well(nodes[0].state, nodes[1].state);
            if well { Ok(()) } else { broken("it is not") }
        });
        let scenario = Scenario::new("random", tables, 2)
            .links(if fifo { Links::Fifo } else { Links::Unordered })
            .faults(Faults { crashes, restarts, drops, ..Faults::NONE })
            .constraint("at most 2 letters to a node", |_, world| {
                world.mail.iter().all(|mail| mail.letters().len() <= 2)
            })
            .invariant(recovers);
        let explored = both(&scenario);
        let text = format!("case {case}: {:?}, {scenario:?}", explored.verdict);
        let answer = match explored.verdict {
            Verdict::Holds { covered } => {
                let Answer::Within(timeouts) = system.decide() else {
                    panic!("it does not: {text}")
                };
                let expected = format!("within at most {timeouts} timeout");
                assert!(covered.contains(&expected), "{expected}: {text}");
                "recovers"
            }
            Verdict::Violated { reason, .. } => {
                let trace = &explored.found[0].trace;
                match replay(&scenario, trace, Some("well")) {
                    Replay::Breaks { steps, violation } => {
                        assert_eq!(
                            (steps, violation.reason),
                            (trace.len(), reason.clone()),
                            "{text}"
                        );
                    }
                    other => panic!("{other:?}: {text}"),
                }
                let story = tell(&scenario, trace, Some("well")).steps_in_words();
                let ends = reason.contains("ends");
                let last = if ends { "nothing happens any more" } else { "and again from step" };
                let reported = story.last().is_none_or(|line| line.contains(last));
                assert!(reported, "{story:#?}: {text}");
                let found = system.decide();
                let Answer::Never { ends: can_end, loops } = found else {
                    panic!("{found:?}: {text}")
                };
                assert!(if ends { can_end } else { loops }, "{found:?}: {text}");
                let loses = story.iter().any(|line| line.contains(": drop "));
                assert!(!loses || despite_loss || drops > 0, "{story:#?}: {text}");
                if ends { "ends" } else { "loops" }
            }
            Verdict::Inconclusive { .. } => {
                assert_eq!(system.decide(), Answer::Unknown, "{text}");
                "is not known"
            }
            Verdict::Vacuous { .. } => panic!("{text}"),
        };
        *seen.entry(answer).or_default() += 1;
    }
    assert!(seen.len() == 4 || cases < ALL, "all answers are met: {seen:?}");
}
