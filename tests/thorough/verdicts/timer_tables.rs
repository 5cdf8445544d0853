//! Compares the verdicts on random tables of three timers with a search over whole seconds, which has
//! no code of the engine.

use std::collections::BTreeMap;

use splitbrain::engine::NoObserver;
use splitbrain::explore::ExploreOptions;

use super::*;

const TABLES: u64 = 1_500;
const TIMERS: [usize; 3] = [0, 1, 2];
/// The state in which a node is done, and has no timers.
const DONE: u8 = 4;

/// One node, whose delays and handlers follow from the seed.
#[data(Saved, Copy)]
struct Table {
    seed: u64,
}

#[derive(Clone, Copy, PartialEq)]
enum Change {
    Keep,
    Set,
    Cancel,
}

fn mix(seed: u64, salt: u64) -> u64 {
    let bits =
        (seed ^ salt.wrapping_mul(0x9e37_79b9_7f4a_7c15)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    (bits ^ bits >> 31).wrapping_mul(0x94d0_49bb_1331_11eb) >> 7
}

impl Table {
    /// Returns the shortest and the longest delay, in seconds.
    fn delay(self, timer: usize) -> (u64, u64) {
        let random = mix(self.seed, 100 + timer as u64);
        let least = [1, 2, 3, 5, 8][random as usize % 5];
        (least, least + u64::from((random / 5).is_multiple_of(3)))
    }

    /// Returns the state after a timeout, and what happens to each timer.
    fn handle(self, state: u8, timer: usize) -> (u8, [Change; 3]) {
        use Change::{Cancel, Keep, Set};
        let random = mix(self.seed, u64::from(state) * 3 + timer as u64);
        let change = |other| [Keep, Keep, Set, Set, Cancel][mix(random, other as u64) as usize % 5];
        match ((random % 6) as u8).min(DONE) {
            DONE => (DONE, [Cancel; 3]),
            next => (next, TIMERS.map(change)),
        }
    }

    fn apply(self, changes: [Change; 3], out: &mut Outbox<Self>) {
        for timer in TIMERS {
            let (least, most) = self.delay(timer);
            match changes[timer] {
                Change::Set => out.set_timer(timer, least.s()..most.s()),
                Change::Cancel => out.cancel_timer(timer),
                Change::Keep => {}
            }
        }
    }
}

impl Protocol for Table {
    type State = u8;
    type Message = Nothing;
    type Timer = usize;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        self.apply([Change::Set; 3], out);
        0
    }

    fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, state: &mut u8, timer: usize, out: &mut Outbox<Self>) {
        let (next, changes) = self.handle(*state, timer);
        *state = next;
        self.apply(changes, out);
    }
}

/// A state before faults stop.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Untimed {
    state: u8,
    is_set: [bool; 3],
    /// By two timers: whether the first must fire before the second.
    precedes: [[bool; 3]; 3],
}

/// A state after faults stop, with the seconds that each timer has left.
type Timed = (Untimed, [u64; 3]);

struct Oracle {
    table: Table,
    keeps_order: bool,
}

impl Oracle {
    fn after(&self, from: Untimed, state: u8, changes: [Change; 3]) -> Untimed {
        let is_set = TIMERS.map(|timer| match changes[timer] {
            Change::Keep => from.is_set[timer],
            change => change == Change::Set,
        });
        let precedes = |first: usize, second: usize| {
            let is_earlier = match changes[second] {
                Change::Keep => from.precedes[first][second] && changes[first] == Change::Keep,
                _ => self.table.delay(first).1 < self.table.delay(second).0,
            };
            self.keeps_order && is_set[first] && is_set[second] && is_earlier
        };
        let precedes = TIMERS.map(|first| TIMERS.map(|second| precedes(first, second)));
        Untimed { state, is_set, precedes }
    }

    fn fire(&self, from: Untimed, timer: usize) -> Option<(Untimed, [Change; 3])> {
        let (state, mut changes) = self.table.handle(from.state, timer);
        if changes[timer] == Change::Keep {
            changes[timer] = Change::Cancel;
        }
        let may_fire = from.is_set[timer] && from.precedes.iter().all(|row| !row[timer]);
        may_fire.then(|| (self.after(from, state, changes), changes))
    }

    /// Returns the states in which faults may stop.
    fn origins(&self) -> Vec<Timed> {
        let first = self.after(Untimed::default(), 0, [Change::Set; 3]);
        let next = |from| TIMERS.iter().filter_map(|it| Some(self.fire(from, *it)?.0)).collect();

        let mut origins = Vec::new();
        for origin in reachable(vec![first], next) {
            let most = |timer| if origin.is_set[timer] { self.table.delay(timer).1 } else { 0 };
            let is_in_order = |left: &[u64; 3]| {
                let fits = |a: usize, b: usize| !origin.precedes[a][b] || left[a] <= left[b];
                TIMERS.iter().all(|a| TIMERS.iter().all(|b| fits(*a, *b)))
            };
            let times = combinations(TIMERS.map(|timer| (0, most(timer))));
            origins.extend(times.filter(is_in_order).map(|left| (origin, left)));
        }
        origins
    }

    fn successors(&self, (from, left): Timed) -> Vec<Timed> {
        let running = TIMERS.into_iter().filter(|timer| from.is_set[*timer]);
        let wait = running.map(|timer| left[timer]).min().unwrap_or(0);
        let due = TIMERS.into_iter().filter(|timer| left[*timer] == wait);

        let mut all = Vec::new();
        for (next, changes) in due.filter_map(|timer| self.fire(from, timer)) {
            let ranges = TIMERS.map(|timer| match changes[timer] {
                Change::Set => self.table.delay(timer),
                _ if next.is_set[timer] => (left[timer] - wait, left[timer] - wait),
                _ => (0, 0),
            });
            all.extend(combinations(ranges).map(|left| (next, left)));
        }
        all
    }

    /// Whether every run gets done.
    fn recovers(&self) -> bool {
        let states = reachable(self.origins(), |state| self.successors(state)).into_iter();
        let unfinished = states.filter(|(untimed, _)| untimed.state != DONE);
        let mut open = BTreeMap::from_iter(unfinished.map(|it| (it, self.successors(it))));
        loop {
            let gets_done = |state: &Timed| {
                let next = &open[state];
                !next.is_empty() && next.iter().all(|it| !open.contains_key(it))
            };
            let done = BTreeSet::from_iter(open.keys().copied().filter(gets_done));
            if done.is_empty() {
                return open.is_empty();
            }
            open.retain(|state, _| !done.contains(state));
        }
    }
}

fn reachable<T: Copy + Ord>(mut open: Vec<T>, next: impl Fn(T) -> Vec<T>) -> BTreeSet<T> {
    let mut all = BTreeSet::new();
    while let Some(state) = open.pop() {
        if all.insert(state) {
            open.extend(next(state));
        }
    }
    all
}

/// Returns each combination of values from three ranges, which include their ends.
fn combinations([a, b, c]: [(u64, u64); 3]) -> impl Iterator<Item = [u64; 3]> {
    (a.0..=a.1)
        .flat_map(move |a| (b.0..=b.1).flat_map(move |b| (c.0..=c.1).map(move |c| [a, b, c])))
}

fn is_done(_: &Table, nodes: &Nodes<Table>) -> InvariantResult {
    require(nodes[0].state == DONE, "it is not done")
}

fn scenario(table: Table, invariant: Invariant<Table>) -> Scenario<Table> {
    Scenario::new("table", table, 1).invariant(invariant)
}

#[track_caller]
fn assert_search_agrees(table: Table, invariant: Invariant<Table>, recovers: bool) {
    let options = ExploreOptions::new();
    let explored = options.explore(&scenario(table, invariant), &mut NoObserver);
    let verdict = explored.unwrap().verdict;
    let is_violated = matches!(verdict, Verdict::Violated { .. });
    assert_eq!((verdict.holds(), is_violated), (recovers, !recovers), "{table:?}: {verdict}");
}

#[test]
fn a_search_agrees_with_the_oracle() {
    let (mut correct, mut only_in_order) = (0, 0);
    for table in (0..TABLES).map(|seed| Table { seed }) {
        let in_order = Oracle { table, keeps_order: true }.recovers();
        assert_search_agrees(table, Invariant::recovers("ends", "", config(), is_done), in_order);

        // No timer is left once it is done, so the two properties are the same.
        let stabilizes = Invariant::stabilizes("ends", "", config(), 1.s(), is_done);
        assert_search_agrees(table, stabilizes.clone(), in_order);
        let in_any_order = Oracle { table, keeps_order: false }.recovers();
        assert_search_agrees(table, stabilizes.despite_drift(), in_any_order);

        correct += u64::from(in_order);
        only_in_order += u64::from(in_order && !in_any_order);
    }
    assert_eq!((correct, only_in_order), (906, 281));
}

#[test]
fn a_simulation_accuses_no_table_that_recovers_in_order() {
    let mut caught = 0;
    for table in (0..TABLES / 10).map(|seed| Table { seed }) {
        let simulated =
            sample(&scenario(table, Invariant::recovers("ends", "", config(), is_done)), 10);
        if (Oracle { table, keeps_order: true }).recovers() {
            simulated.assert_no_violation();
        } else {
            caught += u64::from(simulated.counterexample.is_some());
        }
    }
    assert!(caught > 0);
}
