//! Decides a [`Case`] without any code of the engine.
//!
//! It starts from every reachable state with its messages in flight. Where the engine has zones,
//! it tries every whole number of milliseconds, and it follows each obligation by itself. It finds
//! fair loops by the fixpoint of Emerson and Lei instead of by components.

use std::collections::{BTreeMap, BTreeSet};

use super::tables::{
    CANCELLED_BY_CRASH, CANCELLED_BY_RESTART, Case, Event, Property, Rule, TIMEOUT,
    has_few_messages,
};

const MAX_NODES: usize = 3;

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct World {
    state: [u8; MAX_NODES],
    /// In a timed search, the time that a timer has left, which is its longest delay until faults
    /// stop. Otherwise, how often it was overtaken.
    timer: [Option<u8>; MAX_NODES],
    up: [bool; MAX_NODES],
    mailbox: [Vec<u8>; MAX_NODES],
    /// The remaining fault budget: crashes, restarts, drops.
    budget: [u8; 3],
    /// A bit for each open obligation.
    open: u8,
}

/// A step after faults stop.
#[derive(Clone)]
struct Move<To> {
    to: To,
    fires: bool,
    /// The fairness conditions that it serves. Each node has two deliveries, a restart and its timer.
    serves: u16,
}

const RESTART: usize = 2;
const TIMER: usize = 3;
const ALL_BUT_TIMERS: u16 = 0x777;
const ALL: u16 = 0xfff;
/// The condition that a step from a bad state serves.
const BAD: u16 = 0x1000;

fn condition(node: usize, kind: usize) -> u16 {
    1 << (4 * node + kind)
}

#[derive(PartialEq, Eq, Debug)]
pub enum Outcome {
    Within(u32),
    Stable,
    /// A run ends, or loops fairly.
    Never {
        ends: bool,
        loops: bool,
    },
    /// Steps can continue forever, but only while a timer never fires.
    Unknown,
    /// The same, but all fair runs are stable, and the unfair loop may be part of a fair one. The
    /// engine need not notice it then.
    StableIfFair,
    /// No obligation opens.
    Vacuous,
}

impl Case {
    fn nodes(&self) -> usize {
        self.tables.rules.len()
    }

    fn is_stability(&self) -> bool {
        self.property == Property::Stabilizes
    }

    fn rule(&self, world: &World, me: usize, trigger: usize) -> Rule {
        self.tables.rules[me][usize::from(world.state[me])][trigger]
    }

    /// Returns the least and the greatest value of a timer that has just been set.
    fn new_timer(&self, world: &World, me: usize) -> (u8, u8) {
        if self.is_timed { self.tables.delays[me][usize::from(world.state[me])] } else { (0, 0) }
    }

    fn react(&self, world: &World, me: usize, trigger: usize) -> World {
        let rule = self.rule(world, me, trigger);
        let mut next = world.clone();
        next.state[me] = rule.state;
        match rule.sets {
            Some(true) => next.timer[me] = Some(self.new_timer(&next, me).1),
            None if trigger != TIMEOUT => {}
            _ => next.timer[me] = None,
        }
        let mailbox = &mut next.mailbox[(me + 1) % self.nodes()];
        mailbox.extend(rule.sends);
        if !self.fifo {
            mailbox.sort_unstable();
        }
        match rule.emits {
            Some(Event::Open(key)) => next.open |= 1 << key,
            Some(Event::Close(key)) => next.open &= !(1 << key),
            None => {}
        }
        next
    }

    /// Returns each message that can arrive next, with the state without it.
    fn arrivals(&self, world: &World, me: usize) -> Vec<(World, usize)> {
        let indices = (0..world.mailbox[me].len()).filter(|index| *index == 0 || !self.fifo);
        let take = |index| {
            let mut next = world.clone();
            let message = next.mailbox[me].remove(index);
            (next, usize::from(message))
        };
        indices.map(take).collect()
    }

    fn restarted(&self, world: &World, me: usize) -> World {
        let mut next = world.clone();
        next.up[me] = true;
        next.state[me] = 0;
        next.timer[me] = Some(self.new_timer(&next, me).1);
        next.open &= !(1 << CANCELLED_BY_RESTART);
        next
    }

    /// Returns the successors of a state before faults stop.
    fn faulty_successors(&self, world: &World) -> Vec<World> {
        let mut all = Vec::new();
        for me in 0..self.nodes() {
            let [crashes, restarts, drops] = world.budget;
            for (taken, message) in self.arrivals(world, me) {
                if drops > 0 {
                    all.push(World { budget: [crashes, restarts, drops - 1], ..taken.clone() });
                }
                if world.up[me] {
                    all.push(self.react(&taken, me, message));
                }
            }
            if world.timer[me].is_some() {
                all.push(self.react(world, me, TIMEOUT));
            }
            if world.up[me] && crashes > 0 {
                let mut next = world.clone();
                next.up[me] = false;
                next.timer[me] = None;
                next.open &= !(1 << CANCELLED_BY_CRASH);
                all.push(World { budget: [crashes - 1, restarts, drops], ..next });
            }
            if !world.up[me] && restarts > 0 {
                let budget = [crashes, restarts - 1, drops];
                all.push(World { budget, ..self.restarted(world, me) });
            }
        }
        all
    }

    /// Returns the state in which the timer of `me` fires, if it can be the next one.
    fn wait_for(&self, world: &World, me: usize) -> Option<World> {
        let own = world.timer[me]?;
        let mut timers = world.timer.iter().flatten();
        let is_next = if self.is_timed {
            timers.all(|left| own <= *left)
        } else {
            timers.all(|age| *age < self.overtaken || *age <= own)
        };
        let advance = |value| if self.is_timed { value - own } else { value + 1 };
        is_next
            .then(|| World { timer: world.timer.map(|timer| timer.map(advance)), ..world.clone() })
    }

    /// Returns the steps that are enabled after faults stop.
    fn fault_free_steps(&self, world: &World) -> Vec<Move<World>> {
        let [_, restarts, drops] = self.faults;
        // Each step has its node, its kind, and whether it changes the node's timer.
        let mut enabled = Vec::new();
        for me in 0..self.nodes() {
            for (taken, message) in self.arrivals(world, me) {
                if world.up[me] {
                    let sets = self.rule(world, me, message).sets.is_some();
                    enabled.push((self.react(&taken, me, message), me, message, sets));
                } else if restarts == 0 || drops > 0 || self.despite_loss {
                    enabled.push((taken, me, message, false));
                }
            }
            if !world.up[me] && restarts > 0 {
                enabled.push((self.restarted(world, me), me, RESTART, true));
            }
        }
        if enabled.is_empty() {
            for me in 0..self.nodes() {
                let due = self.wait_for(world, me);
                enabled.extend(due.map(|due| (self.react(&due, me, TIMEOUT), me, TIMER, true)));
            }
        }
        let set = (0..self.nodes()).filter(|me| world.timer[*me].is_some());
        let waiting = enabled.iter().map(|(_, me, kind, _)| condition(*me, *kind));
        let waiting = waiting.chain(set.map(|me| condition(me, TIMER)));
        let idle = waiting.fold(ALL, |idle, condition| idle & !condition);
        let bad = if self.is_good(world) { 0 } else { BAD };
        let mut moves = Vec::new();
        for (mut to, me, kind, sets) in enabled {
            to.open &= world.open;
            let serves =
                idle | bad | condition(me, kind) | if sets { condition(me, TIMER) } else { 0 };
            let least = if sets { self.new_timer(&to, me).0 } else { u8::MAX };
            let all = with_shorter_timer(to, me, least).into_iter();
            moves.extend(all.map(|to| Move { to, fires: kind == TIMER, serves }));
        }
        moves
    }

    fn is_good(&self, world: &World) -> bool {
        match self.property {
            Property::Responds => world.open == 0,
            _ => self.tables.is_good(&world.state[..self.nodes()]),
        }
    }

    /// Returns the states in which faults can stop, and whether any has an open obligation.
    fn starts(&self) -> (Vec<World>, bool) {
        let down = World { budget: self.faults, ..World::default() };
        let mut work = vec![(0..self.nodes()).fold(down, |world, me| self.restarted(&world, me))];
        let (mut reached, mut starts, mut opens) = (BTreeSet::new(), BTreeSet::new(), false);
        while let Some(world) = work.pop() {
            let counts = world.mailbox.each_ref().map(Vec::len);
            if !has_few_messages(&counts[..self.nodes()]) || !reached.insert(world.clone()) {
                continue;
            }
            opens |= world.open != 0;
            work.extend(self.faulty_successors(&world));
            for key in 0..3 {
                let start = World { budget: [0; 3], open: world.open & 1 << key, ..world.clone() };
                if self.despite_loss && !self.fifo {
                    starts.insert(World { mailbox: Default::default(), ..start.clone() });
                }
                starts.insert(start);
            }
        }
        for me in 0..self.nodes() {
            starts =
                starts.into_iter().flat_map(|start| with_shorter_timer(start, me, 0)).collect();
        }
        (Vec::from_iter(starts), opens)
    }

    pub fn decide(&self) -> Outcome {
        let (mut worlds, opens) = self.starts();
        if self.property == Property::Responds && !opens {
            return Outcome::Vacuous;
        }
        let mut numbers: BTreeMap<World, usize> = worlds.iter().cloned().zip(0..).collect();
        let mut graph: Vec<Vec<Move<usize>>> = Vec::new();
        let mut ends = false;
        while let Some(world) = worlds.get(graph.len()) {
            let is_done = self.is_good(world) && !self.is_stability();
            let moves = if is_done { Vec::new() } else { self.fault_free_steps(world) };
            ends |= moves.is_empty() && !self.is_good(world);
            let numbered = moves.into_iter().map(|Move { to, fires, serves }| {
                let to = *numbers.entry(to).or_insert_with_key(|new| {
                    worlds.push(new.clone());
                    worlds.len() - 1
                });
                Move { to, fires, serves }
            });
            graph.push(numbered.collect());
        }
        let has_loop = |required, starved| infinite_runs(&graph, required, starved).contains(&true);
        let loops = has_loop(ALL | BAD, 0);
        if ends || loops {
            Outcome::Never { ends, loops }
        } else if (0..self.nodes()).any(|me| has_loop(ALL_BUT_TIMERS, condition(me, TIMER))) {
            // A run that ends is fair.
            for (to, moves) in graph.iter_mut().enumerate().filter(|(_, moves)| moves.is_empty()) {
                moves.push(Move { to, fires: false, serves: ALL });
            }
            let is_trapped = infinite_runs(&graph, ALL, 0).contains(&false);
            // A timer without a delay can stop time. A zone then joins the states in which another
            // timer is starved with those in which it is due.
            let may_stop_time = self.tables.delays.as_flattened().contains(&(0, 0));
            if self.is_stability() && (!is_trapped || may_stop_time) {
                Outcome::StableIfFair
            } else {
                Outcome::Unknown
            }
        } else if self.is_stability() {
            Outcome::Stable
        } else {
            Outcome::Within(most_timeouts(&graph))
        }
    }
}

/// Returns a state, and its variants in which the timer of `me` has a lower value, down to `least`.
fn with_shorter_timer(world: World, me: usize, least: u8) -> Vec<World> {
    let mut all = vec![world.clone()];
    for left in least..world.timer[me].unwrap_or(0) {
        let mut shorter = world.clone();
        shorter.timer[me] = Some(left);
        all.push(shorter);
    }
    all
}

/// Returns the most timeouts on any path. No loop may have one.
fn most_timeouts(graph: &[Vec<Move<usize>>]) -> u32 {
    let mut within = vec![0; graph.len()];
    loop {
        let after = |step: &Move<usize>| within[step.to] + u32::from(step.fires);
        let next =
            Vec::from_iter(graph.iter().map(|moves| moves.iter().map(after).max().unwrap_or(0)));
        if within == next {
            return within.into_iter().max().unwrap_or(0);
        }
        within = next;
    }
}

/// Returns for each state whether it has a run that serves each `required` condition infinitely
/// often, and never the `starved` one.
fn infinite_runs(graph: &[Vec<Move<usize>>], required: u16, starved: u16) -> Vec<bool> {
    let mut remaining = vec![true; graph.len()];
    loop {
        // The conditions that can be served from each state, within the remaining ones.
        let mut servable = vec![0; graph.len()];
        let mut grows = true;
        while std::mem::take(&mut grows) {
            for (from, moves) in graph.iter().enumerate().filter(|(from, _)| remaining[*from]) {
                for step in
                    moves.iter().filter(|step| remaining[step.to] && step.serves & starved == 0)
                {
                    let more = servable[from] | step.serves | servable[step.to];
                    grows |= std::mem::replace(&mut servable[from], more) != more;
                }
            }
        }
        let next = Vec::from_iter(servable.iter().map(|served| served & required == required));
        if next == remaining {
            return remaining;
        }
        remaining = next;
    }
}
