//! The models of the files in `counter/`, `relay/`, `job/`, `switch/` and `views/`. 9a731913 wrote one
//! for each fact that a reason can carry, and for each warning with a trace. Never regenerate them.
//!
//! A file has the name of its scenario. Those whose names start with `check` come from `check_using`,
//! those with `warning` from `Warning::save`, those with `simulated` from `simulate_using`, and the
//! others from `explore`.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use splitbrain::adapters::{Document, Documents, documents};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{
    Enabled, Fairness, Faults, Goal, Invariant, InvariantResult, Mapping, NodeId, Nothing, Outbox,
    Protocol, RandomInputs, RecoveryConfig, Scenario, To, Transitions, Units, data, violated,
};

use super::answers::assert_answers;

const N0: NodeId = NodeId(0);
const N1: NodeId = NodeId(1);
const REBOOT: Faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };

fn require(holds: bool, reason: &str) -> InvariantResult {
    if holds { Ok(()) } else { violated(reason) }
}

/// Gives an impure handler another number in each call.
static CALLS: AtomicU64 = AtomicU64::new(0);

/// Counts its inputs, and goes wrong at the input with the number `wrong_at`.
#[data(Saved)]
struct Counter {
    bug: Bug,
    wrong_at: Option<u8>,
}

#[data(Copy, Saved)]
enum Bug {
    Overflows,
    Panics,
    IsImpure,
    /// It has random inputs, and stops counting.
    Stalls,
}

impl Protocol for Counter {
    /// The count, and a value that is 0 until something goes wrong.
    type State = (u8, u64);
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u8;
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> (u8, u64) {
        (0, 0)
    }

    fn on_input(&self, (count, wrong): &mut (u8, u64), _: u8, out: &mut Outbox<Self>) {
        if Some(*count + 1) == self.wrong_at {
            match self.bug {
                Bug::Overflows => *wrong = 1,
                Bug::Panics => panic!("it is full"),
                Bug::IsImpure => *wrong = CALLS.fetch_add(1, Relaxed),
                Bug::Stalls => return,
            }
        }
        *count = 20.min(*count + 1);
        out.emit(());
    }

    fn on_message(&self, _: &mut (u8, u64), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn random_inputs(&self) -> Option<RandomInputs<u8>> {
        (self.bug == Bug::Stalls).then(|| RandomInputs::new(0..100u8))
    }
}

/// A search has two inputs, so it finds only what goes wrong by then.
fn counters(wrong_at: impl Fn(u8) -> Option<u8>) -> Vec<Scenario<Counter>> {
    let new = |name, bug, at| {
        Scenario::new(name, Counter { bug, wrong_at: wrong_at(at) }, 1)
            .client([(To::Node(N0), 1), (To::Node(N0), 2)])
    };
    let right = Invariant::<Counter>::node("right", "Nothing is wrong.", |_, _, node| {
        require(node.state.1 == 0, "it overflows")
    });
    let checked = |name, at| new(name, Bug::Overflows, at).invariant(right.clone());
    // Only the simulation of a default check finds the postponed bug in these.
    let repeating = |name| checked(name, 2).simulation(SimulationConfig::default().repeats(true));
    let imitating = Invariant::<Counter>::node("right", "Nothing is wrong.", |_, _, node| {
        require(node.state.1 == 0, "n0's handler panicked: lost [with drops]")
    });
    let panicking = Invariant::<Counter>::node("right", "Nothing is wrong.", |_, _, node| {
        assert!(node.state.1 == 0, "it overflows");
        Ok(())
    });
    // The simulation began just below this value, and noticed that its failure did not repeat.
    let lucky = Invariant::<Counter>::node("lucky", "The value is a common one.", |_, _, node| {
        require(node.state.1 != 1 << 40, "it is rare")
    });
    let full = Goal::<Counter>::node("full", "It has counted both.", |node| {
        assert!(node.state.1 == 0, "it overflows");
        node.state.0 == 2
    });
    let counts = Goal::<Counter>::event("counts", "It counts an input.", |()| true);
    vec![
        new("handler-panic", Bug::Panics, 2),
        new("goal-panic", Bug::Overflows, 1).goal(full),
        new("invariant-panic", Bug::Overflows, 2).invariant(panicking),
        new("quoted", Bug::Overflows, 2).invariant(imitating),
        new("impure", Bug::IsImpure, 2),
        new("simulated-impure", Bug::IsImpure, 2).invariant(lucky),
        new("simulated-stall", Bug::Stalls, 1)
            .simulation(SimulationConfig::default().lasts(1.s(), 2.s()).progress(counts)),
        repeating("plain"),
        repeating("check"),
        repeating("check-budget"),
        repeating("check-no-simulation"),
        repeating("check-inputs-once"),
        checked("check-inputs-repeat", 2),
        checked("warning-repeated-inputs", 3),
    ]
}

#[test]
fn files_of_causes_and_checks_keep_their_answers() {
    let (repaired, postponed) = (counters(|_| None), counters(|at| Some(at + 4)));
    assert_answers(
        "counter",
        &counters(Some),
        &[("repaired", &repaired), ("postponed", &postponed)],
    );
}

/// n0 sends its input to n1, and waits for the answer.
#[data(Saved)]
struct Relay {
    /// Whether n0 repeats its request, and n1 keeps its state and ignores repetitions.
    is_robust: bool,
    /// Whether n1 keeps its state in any case.
    is_durable: bool,
}

#[data(Default)]
struct Peer {
    is_waiting: bool,
    is_answered: bool,
    received: u8,
}

impl Relay {
    fn ask(&self, out: &mut Outbox<Self>) {
        out.send(N1, ());
        if self.is_robust {
            out.set_timer((), 1.s());
        }
    }
}

impl Protocol for Relay {
    type State = Peer;
    type Message = ();
    type Timer = ();
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Peer {
        Peer::default()
    }

    fn accepts(&self, _: NodeId, peer: &Peer, (): &()) -> bool {
        !peer.is_waiting
    }

    fn on_input(&self, peer: &mut Peer, (): (), out: &mut Outbox<Self>) {
        peer.is_waiting = true;
        self.ask(out);
    }

    fn on_timeout(&self, _: &mut Peer, (): (), out: &mut Outbox<Self>) {
        self.ask(out);
    }

    fn on_message(&self, peer: &mut Peer, _: NodeId, (): (), out: &mut Outbox<Self>) {
        if out.me() == N0 {
            (peer.is_waiting, peer.is_answered) = (false, true);
            out.cancel_timer(());
        } else {
            peer.received = (peer.received + 1).min(if self.is_robust { 1 } else { 2 });
            out.send(N0, ());
        }
    }

    fn restart(&self, peer: &Peer, out: &mut Outbox<Self>) -> Peer {
        if peer.is_waiting && self.is_robust {
            self.ask(out);
        }
        if self.is_robust || self.is_durable { peer.clone() } else { Peer::default() }
    }
}

fn relays(is_robust: bool) -> Vec<Scenario<Relay>> {
    let relay = |name, is_durable, nodes| {
        Scenario::new(name, Relay { is_robust, is_durable }, nodes)
            .client([(To::Node(N0), ())])
            .timer("retries", |()| true, TimerBound::Times(1))
            .simulation(SimulationConfig::default().repeats(false))
    };
    let new = |name| relay(name, false, 2);
    let config = RecoveryConfig::default();
    let answered =
        Invariant::<Relay>::recovers("answered", "n0 is answered.", config, |_, nodes| {
            require(!nodes[0].state.is_waiting, "it waits")
        });
    let settled = Invariant::<Relay>::converges("settled", "n0 is answered.", 5.s(), |_, nodes| {
        require(!nodes[0].state.is_waiting, "it waits")
    });
    let durable = Invariant::<Relay>::nodes("durable", "n1 keeps it.", |_, nodes| {
        require(!nodes[0].state.is_answered || nodes[1].state.received > 0, "it is forgotten")
    });
    let once = Invariant::<Relay>::node("once", "n1 counts it once.", |_, _, node| {
        require(node.state.received < 2, "it counts twice")
    });
    let lossy = Faults { drops: 1, ..Faults::NONE };
    vec![
        new("lost").invariant(answered.clone().despite_loss()),
        new("unconverged").faults(lossy).invariant(settled),
        relay("cut", false, 3).invariant(answered.clone().despite_cuts(1)),
        relay("restarts-and-drops", true, 2)
            .faults(Faults { drops: 1, ..REBOOT })
            .lost_only_when_down()
            .may_crash([N1])
            .invariant(answered),
        new("warning-excluded-crash").faults(REBOOT).may_crash([N0]).invariant(durable),
        new("warning-stuck-input").faults(lossy),
        // Only the search of many states is reduced, and so notices this.
        relay("warning-duplicates", true, 12)
            .faults(Faults { crashes: 5, restarts: 5, ..Faults::NONE })
            .invariant(once),
    ]
}

#[test]
fn files_of_faults_without_a_step_keep_their_answers() {
    assert_answers("relay", &relays(false), &[("repaired", &relays(true))]);
}

/// A job has two stages. It starts over if it is unfinished after the watchdog's delay.
#[data(Saved)]
struct Job {
    /// The range of that delay, in milliseconds.
    watchdog: Option<(u64, u64)>,
}

#[data(Saved)]
enum Timer {
    Stage,
    Watchdog,
}

impl Protocol for Job {
    /// The stages that are left.
    type State = u8;
    type Message = Nothing;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        out.set_timer(Timer::Stage, 10.ms());
        if let Some((least, most)) = self.watchdog {
            out.set_timer(Timer::Watchdog, least.ms()..most.ms());
        }
        2
    }

    fn on_timeout(&self, left: &mut u8, timer: Timer, out: &mut Outbox<Self>) {
        if timer == Timer::Watchdog {
            *left = self.start(out);
            return;
        }
        *left -= 1;
        if *left > 0 { out.set_timer(timer, 10.ms()) } else { out.cancel_timer(Timer::Watchdog) }
    }

    fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    /// With a watchdog, it does not resume.
    fn restart(&self, left: &u8, out: &mut Outbox<Self>) -> u8 {
        if self.watchdog.is_none() { self.start(out) } else { *left }
    }
}

fn jobs(watchdog: impl Fn((u64, u64)) -> Option<(u64, u64)>) -> [Scenario<Job>; 4] {
    let config = RecoveryConfig::default();
    let ends = Invariant::<Job>::recovers("ends", "The job ends.", config, |_, nodes| {
        require(nodes[0].state == 0, "it is unfinished")
    });
    let new = |name, delay| {
        Scenario::new(name, Job { watchdog: watchdog(delay) }, 1).invariant(ends.clone())
    };
    [
        new("loops", (3, 4)),
        new("could-recover", (12, 30)),
        new("restarts", (60_000, 61_000)).faults(REBOOT),
        new("warning-drift", (60_000, 61_000)),
    ]
}

#[test]
fn files_of_loops_keep_their_answers() {
    let (repaired, postponed) = (jobs(|_| None), jobs(|_| Some((90_000, 91_000))));
    assert_answers("job", &jobs(Some), &[("repaired", &repaired), ("postponed", &postponed)]);
}

/// A switch that can be turned on once.
#[data(Copy, Saved)]
enum Switch {
    Fair,
    Unfair,
    Panics,
}

impl Transitions for Switch {
    type State = bool;
    type Action = ();

    fn first(&self) -> Vec<bool> {
        vec![false]
    }

    fn next(&self, is_on: &bool, enabled: &mut Enabled<'_, Self>) {
        assert!(!is_on || *self != Switch::Panics, "it is on");
        if !is_on {
            enabled.add((), |is_on| *is_on = true);
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        Vec::from_iter((*self == Switch::Fair).then(|| Fairness::weak("TurnOn", |_, _| true)))
    }
}

fn switches([first, second]: [Switch; 2]) -> [Scenario<Switch>; 2] {
    let identity = Mapping::<Switch, Switch>::state(|_, is_on| *is_on);
    [Scenario::of("panic", first), Scenario::of("fairness", second).refines(Switch::Fair, identity)]
}

#[test]
fn files_of_transition_systems_keep_their_answers() {
    let repaired = switches([Switch::Fair; 2]);
    assert_answers(
        "switch",
        &switches([Switch::Panics, Switch::Unfair]),
        &[("repaired", &repaired)],
    );
}

/// A set of numbers, which each replica shows in an order of its own.
struct Unordered {
    members: Vec<u8>,
    is_reversed: bool,
}

impl Document for Unordered {
    type Edit = u8;
    type Change = u8;
    type View = Vec<u8>;

    fn open(_: NodeId) -> Unordered {
        static REPLICAS: AtomicU64 = AtomicU64::new(0);
        Unordered { members: Vec::new(), is_reversed: REPLICAS.fetch_add(1, Relaxed) % 7 < 3 }
    }

    fn edit(&mut self, member: &u8) -> Option<u8> {
        self.receive(member);
        Some(*member)
    }

    fn receive(&mut self, member: &u8) {
        if let Err(index) = self.members.binary_search(member) {
            self.members.insert(index, *member);
        }
    }

    fn view(&self) -> Vec<u8> {
        let members = self.members.iter().copied();
        if self.is_reversed { members.rev().collect() } else { members.collect() }
    }
}

fn sets() -> [Scenario<Documents<Unordered>>; 1] {
    [documents("check-two-views", &[&[1], &[2]])]
}

#[test]
fn the_file_of_two_views_keeps_its_answers() {
    assert_answers("views", &sets(), &[]);
}
