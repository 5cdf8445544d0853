//! Protocols for which a reduction could hide a violation, or invent a failure.

use std::sync::atomic::{AtomicU32, Ordering};

use splitbrain::engine::{NoObserver, Replay};
use splitbrain::settings::TimerBound;
use splitbrain::*;
use test_support::compare::reductions::{anything, full, limits, outcome, reduced, search};

fn unless(is_bad: bool) -> InvariantResult {
    if is_bad { violated("it happened") } else { Ok(()) }
}

/// Each node counts its timeouts, and emits an event at `announces`.
#[data(Saved)]
struct Terms {
    announces: u8,
}

impl Protocol for Terms {
    type State = u8;
    type Message = ();
    type Timer = ();
    type Input = ();
    type Event = ();
    fn on_input(&self, _: &mut u8, (): (), _: &mut Outbox<Self>) {
        panic!("the bug");
    }
    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        out.set_timer((), 2.s());
        0
    }
    fn on_message(&self, _: &mut u8, _: NodeId, (): (), _: &mut Outbox<Self>) {}
    fn on_timeout(&self, term: &mut u8, (): (), out: &mut Outbox<Self>) {
        *term += 1;
        out.set_timer((), if *term < 2 { 2.s() } else { 9.s() });
        if *term == self.announces {
            out.emit(());
        }
    }
}

fn terms(nodes: usize, timeouts: u16, announces: u8) -> Scenario<Terms> {
    Scenario::new("terms", Terms { announces }, nodes).links(Links::Set).timer(
        "timeouts",
        |_| true,
        TimerBound::Times(timeouts),
    )
}

fn guarded(nodes: usize) -> Scenario<Terms> {
    terms(nodes, 32, 0)
        .client([(To::Any, ())])
        .input_guard_about(|()| NodeId(0), |(), node| node.state == 32)
        .invariant(anything())
}

#[test]
fn symmetry_keeps_an_input_that_is_about_one_node() {
    guarded(3).explore().assert_violates("no-panic");
    guarded(3).explore_using(&reduced()).assert_violates("no-panic");
}

#[test]
fn so_does_the_full_search_with_such_an_input() {
    guarded(4).explore_using(&full()).assert_violates("no-panic");
    guarded(4).explore_using(&reduced().reduce(false)).assert_violates("no-panic");
}

fn capped(nodes: usize) -> Scenario<Terms> {
    terms(nodes, 32, 0).node_constraint("term ≤ 31", |_, _, node| node.state <= 31).invariant(
        Invariant::node("fits", "The term of n0 fits in five bits.", |_, me, node| {
            unless(me == NodeId(0) && node.state > 31)
        }),
    )
}

#[test]
fn symmetry_checks_a_step_out_of_the_constraint_at_every_node() {
    capped(3).explore().assert_violates("fits");
    capped(3).explore_using(&reduced()).assert_violates("fits");
}

#[test]
fn so_does_the_full_search_with_such_a_step() {
    capped(4).explore_using(&full()).assert_violates("fits");
    capped(4).explore_using(&reduced().reduce(false)).assert_violates("fits");
}

#[test]
fn only_keeps_the_timer_delays_that_an_invariant_reads() {
    let scenario = terms(1, 3, 0)
        .invariant(Invariant::recovers(
            "recovers",
            "At once.",
            RecoveryConfig::default(),
            |_, _| Ok(()),
        ))
        .invariant(Invariant::node("prompt", "No timer waits over 5 s.", |_, _, node| {
            unless(node.timers.iter().any(|(_, delay)| delay.least > 5.s()))
        }));
    scenario.explore_using(&full().only("prompt")).assert_violates("prompt");
    scenario.explore_using(&reduced().only("prompt")).assert_violates("prompt");
}

fn a_monitor_for_each_node() -> Scenario<Terms> {
    (0..3).fold(terms(3, 25, 25), |scenario, me| {
        scenario.invariant(Invariant::history(
            &format!("quiet-{me}"),
            "This node emits nothing.",
            NodeId(me),
            |me, seen| unless(matches!(seen, Observed::Event { node, .. } if node == me)),
        ))
    })
}

#[test]
fn a_symmetric_counterexample_violates_the_monitor_that_it_names() {
    for options in [full(), reduced()] {
        let (scenario, file) =
            a_monitor_for_each_node().explore_using(&options).counterexample.unwrap();
        let replayed = file.replay(&scenario);
        assert!(matches!(replayed, Replay::Breaks { .. }), "{}: {replayed:?}", file.invariant);
    }
}

#[test]
fn all_violated_monitors_are_found() {
    for options in [full(), reduced()] {
        let explored =
            options.all_invariants().explore(&a_monitor_for_each_node(), &mut NoObserver);
        assert_eq!(explored.unwrap().found.len(), 3);
    }
}

/// Each node counts the greetings of its three peers.
#[data(Saved)]
struct Greetings;

impl Protocol for Greetings {
    type State = usize;
    type Message = ();
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> usize {
        out.broadcast(());
        0
    }
    fn on_message(&self, count: &mut usize, _: NodeId, (): (), _: &mut Outbox<Self>) {
        *count += 1;
    }
    fn defers(&self, _: NodeId, count: &usize, _: NodeId, (): &()) -> bool {
        [false; 4][*count]
    }
}

#[test]
fn a_state_that_needs_a_duplicate_does_not_crash_the_check() {
    let scenario = Scenario::new("greetings", Greetings, 4).invariant(anything());
    scenario.explore_using(&full()).assert_holds();
    scenario.explore_using(&reduced()).assert_holds();
}

/// n0 counts its timeouts, and sends a coin at each.
#[data(Saved)]
struct Coins;

impl Protocol for Coins {
    type State = u8;
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        if out.me() == NodeId(0) {
            out.set_timer((), 1.s());
        }
        0
    }
    fn on_message(&self, _: &mut u8, _: NodeId, _: u32, _: &mut Outbox<Self>) {}
    fn on_timeout(&self, count: &mut u8, (): (), out: &mut Outbox<Self>) {
        *count += 1;
        let coin = out.choose(2);
        out.broadcast(coin);
        out.set_timer((), 1.s());
    }
}

#[test]
fn a_reduced_search_resumes_from_its_own_checkpoint() {
    let scenario = Scenario::new("coins", Coins, 2)
        .links(Links::Set)
        .node_constraint("one coin", |_, _, node| node.state <= 1)
        .invariant(anything());
    for options in [full(), reduced()] {
        let folder = tempfile::tempdir().unwrap();
        let options = options.checkpoint(folder.path());
        let results = [(); 2]
            .map(|()| options.explore(&scenario, &mut NoObserver).map(|e| e.verdict.holds()));
        assert_eq!(results, [Ok(true), Ok(true)]);
    }
}

/// n0 announces epochs, and n1 keeps the highest one modulo 4.
#[data(Saved)]
struct Epochs;

impl Protocol for Epochs {
    type State = u8;
    type Message = u8;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        if out.me() == NodeId(0) {
            out.set_timer((), 1.s());
        }
        0
    }
    fn on_message(&self, epoch: &mut u8, _: NodeId, new: u8, _: &mut Outbox<Self>) {
        if new > *epoch {
            *epoch = new % 4;
        }
    }
    fn on_timeout(&self, epoch: &mut u8, (): (), out: &mut Outbox<Self>) {
        *epoch += 1;
        out.broadcast(*epoch);
        out.set_timer((), 1.s());
    }
    fn ignores(&self, _: NodeId, epoch: &u8, _: NodeId, new: &u8) -> bool {
        new <= epoch
    }
}

#[test]
fn no_message_is_handled_beyond_the_constraint() {
    let scenario = Scenario::new("epochs", Epochs, 2)
        .links(Links::Set)
        .node_constraint("no wraparound", |_, _, node| node.state < 4)
        .invariant(Invariant::nodes("follows", "n1 is not ahead.", |_, nodes| {
            unless(nodes[1].state > nodes[0].state)
        }));
    scenario.explore_using(&full()).assert_holds();
    scenario.explore_using(&reduced()).assert_holds();
}

/// Each node counts its timeouts, and sends itself a message at the second. One node differs.
#[data(Saved, Copy)]
enum Odd {
    /// Its second timeout leads to another state in every other call.
    Impure(NodeId),
    /// It defers the message.
    Defers(NodeId),
}

impl Protocol for Odd {
    type State = u32;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 1.s());
        0
    }
    fn on_message(&self, _: &mut u32, _: NodeId, (): (), _: &mut Outbox<Self>) {}
    fn on_timeout(&self, count: &mut u32, (): (), out: &mut Outbox<Self>) {
        static CALLS: AtomicU32 = AtomicU32::new(0);
        *count += 1;
        if *count == 1 {
            return out.set_timer((), 1.s());
        }
        out.send(out.me(), ());
        if *self == Odd::Impure(out.me()) {
            *count += CALLS.fetch_add(1, Ordering::Relaxed) % 2;
        }
    }
    fn defers(&self, me: NodeId, _: &u32, _: NodeId, (): &()) -> bool {
        *self == Odd::Defers(me)
    }
}

fn odd(protocol: Odd) -> Scenario<Odd> {
    Scenario::new("odd", protocol, 2).timer("timeouts", |_| true, TimerBound::Times(2))
}

#[test]
fn symmetry_keeps_a_handler_that_is_impure_at_one_node() {
    for node in [NodeId(0), NodeId(1)] {
        let explored = search(&odd(Odd::Impure(node)), &limits(true, 1), false);
        assert_eq!(outcome(&explored).0, ["deterministic"].into());
    }
}

#[test]
fn symmetry_keeps_a_state_outside_the_constraint_that_is_quiescent_at_one_node() {
    for node in [NodeId(0), NodeId(1)] {
        let scenario = odd(Odd::Defers(node))
            .node_constraint("one timeout", |_, _, node| node.state < 2)
            .invariant(Invariant::quiescent("low", "No node rests at 2.", |_, nodes| {
                unless(nodes.iter().any(|node| node.state == 2))
            }));
        assert_eq!(outcome(&search(&scenario, &limits(true, 1), false)).0, ["low"].into());
    }
}

#[test]
fn a_violation_that_needs_a_message_claimed_obsolete_is_found() {
    // After the wraparound, n1 takes an old epoch for a new one.
    let prefix = [Act::Timeout(()), Act::Timeout(())].map(|act| Step::new(NodeId(0), act));
    let second = Step::new(NodeId(1), Act::Deliver { from: NodeId(0), message: 2 });
    let scenario = Scenario::new("epochs", Epochs, 2)
        .timer("epochs", |_| true, TimerBound::Times(4))
        .after("n1 hears of epoch 2", [&prefix[..], &[second]].concat())
        .invariant(Invariant::node("fresh", "n1 skips epoch 1.", |_, me, node| {
            unless(me == NodeId(1) && node.state == 1)
        }));
    for options in [full(), reduced()] {
        scenario.explore_using(&options).assert_violates("fresh");
    }
}
