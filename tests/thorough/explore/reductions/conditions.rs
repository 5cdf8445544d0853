//! For each condition of a reduced search, a protocol whose verdict depends on it.

use std::sync::atomic::{AtomicU32, Ordering};

use splitbrain::engine::{NoObserver, Observer, Progress};
use splitbrain::explore::{ExploreOptions, Fingerprint, Limits};
use splitbrain::report::Reduction;
use splitbrain::settings::TimerBound;
use splitbrain::shrink::Minimality;
use splitbrain::{
    Act, ClientId, Goal, Invariant, Links, NodeId, Nothing, Outbox, Protocol, RecoveryConfig,
    Scenario, Step, To, Units, data,
};
use test_support::compare::reductions::{Seen, compare, limits, search};
use test_support::engine::require;

/// When its timer fires, each node sends 0 to the next. The variant says what the receiver does.
#[data(Saved, Copy)]
enum Ring {
    /// Counts deliveries, up to this many.
    Count(u32),
    /// Answers with the next number, and records this one.
    Echo(u32),
    /// Counts to three, and then is nondeterministic.
    Impure,
    /// Counts each 0 that follows a 1, and the reverse. It sends itself the 1.
    Alternate,
    /// Counts to one, and panics if this is set. Then it sends itself numbers forever.
    Runaway(bool),
}

impl Protocol for Ring {
    type State = u32;
    type Message = u32;
    type Timer = ();
    type Input = u32;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 1.s());
        0
    }

    fn on_timeout(&self, _: &mut u32, (): (), out: &mut Outbox<Self>) {
        out.send(NodeId(1 - out.me().0), 0);
    }

    fn on_input(&self, state: &mut u32, input: u32, _: &mut Outbox<Self>) {
        *state = input;
    }

    fn on_message(&self, state: &mut u32, from: NodeId, number: u32, out: &mut Outbox<Self>) {
        static CALLS: AtomicU32 = AtomicU32::new(0);
        match *self {
            Ring::Count(max) => *state += u32::from(*state < max),
            Ring::Echo(last) if number == last => *state = last,
            Ring::Echo(_) => out.send(from, number + 1),
            Ring::Runaway(panics) if *state == 0 => {
                *state = 1;
                assert!(!panics, "it was told to");
            }
            Ring::Runaway(_) => out.send(out.me(), number + 1),
            Ring::Alternate if *state % 2 != number => {}
            Ring::Alternate => {
                *state += 1;
                if number == 0 {
                    out.send(out.me(), 1);
                }
            }
            Ring::Impure if *state < 3 => *state += 1,
            Ring::Impure => *state = 3 + CALLS.fetch_add(1, Ordering::Relaxed) % 2,
        }
    }
}

fn ring(protocol: Ring, links: Links) -> Scenario<Ring> {
    Scenario::new("ring", protocol, 2).links(links)
}

fn below(limit: u32) -> Invariant<Ring> {
    Invariant::<Ring>::node_capturing("low", "States stay low.", move |_, _, node| {
        require(node.state < limit, "it is high")
    })
}

/// Returns the exit code of both searches, and whether the second was reduced.
fn check(scenario: &Scenario<Ring>) -> (u8, bool) {
    let explored = compare(scenario, &Seen::default(), &limits(true, 1), 500_000).unwrap();
    (explored.verdict.exit_code(), explored.facts.is_reduced())
}

#[test]
fn a_trace_has_the_replies_that_it_needs() {
    for links in [Links::Set, Links::Unordered] {
        let scenario = ring(Ring::Echo(9), links).invariant(below(9));
        assert_eq!(check(&scenario), (1, true));
        let explored = search(&scenario, &Limits::default(), true);
        assert_eq!(explored.found[0].trace.len(), 11);
        assert!(explored.states < 10);
    }
}

#[test]
fn a_long_chain_of_replies_gets_the_full_search() {
    let scenario = ring(Ring::Echo(270), Links::Set)
        .timer("starts", |()| true, TimerBound::Times(1))
        .invariant(below(270));
    assert_eq!(check(&scenario), (1, false));
}

#[test]
fn messages_of_the_initial_state_get_their_replies() {
    let timeouts = [0, 1].map(|node| Step::new(NodeId(node), Act::Timeout(())));
    let both = Goal::<Ring>::nodes("both", "Both get an answer.", |_, nodes| {
        nodes.iter().all(|node| node.state == 1)
    });
    let scenario = ring(Ring::Echo(1), Links::Set).after("both ask", timeouts.to_vec());
    assert_eq!(check(&scenario.goal(both)), (0, true));
}

#[test]
fn no_reply_follows_a_panic_or_leaves_the_constraint() {
    assert_eq!(check(&ring(Ring::Runaway(true), Links::Set)), (1, true));
    let scenario = ring(Ring::Runaway(false), Links::Set)
        .node_constraint("zero", |_, _, node| node.state == 0)
        .invariant(Invariant::nodes("any", "Any.", |_, _| Ok(())));
    assert_eq!(check(&scenario), (0, true));
    let calls = |reduce| search(&scenario, &Limits::default(), reduce).searched.handler_calls;
    assert_eq!(calls(true), calls(false));
}

#[test]
fn silent_steps_continue_beyond_a_closure() {
    let counting =
        || ring(Ring::Count(300), Links::Set).timer("starts", |()| true, TimerBound::Times(1));
    assert_eq!(check(&counting().invariant(below(300))), (1, true));
    assert_eq!(check(&counting().invariant(below(301))), (0, true));
}

#[test]
fn silent_steps_are_checked_at_every_symmetric_node() {
    for node in [NodeId(0), NodeId(1)] {
        let invariant = Invariant::<Ring>::node_capturing("one", "One.", move |_, me, state| {
            // Only a node that has not sent its message is distinguished from the other.
            require(me != node || state.state != 2 || state.timers.is_empty(), "it counts twice")
        });
        assert_eq!(check(&ring(Ring::Count(3), Links::Set).invariant(invariant)), (1, true));
    }
}

#[test]
fn no_step_is_lazy_if_several_nodes_are_read() {
    let counting = || ring(Ring::Count(3), Links::Set);
    let apart = Invariant::<Ring>::nodes("apart", "Not both count to 2.", |_, nodes| {
        require(nodes.iter().any(|node| node.state != 2), "both do")
    });
    assert_eq!(check(&counting().invariant(apart)), (1, true));
    let both = Goal::<Ring>::nodes("both", "Both count to 2.", |_, nodes| {
        nodes.iter().all(|node| node.state == 2)
    });
    assert_eq!(check(&counting().goal(both)), (0, true));
    let guarded = counting().input_guard(|nodes, _, _| nodes.iter().all(|node| node.state == 2));
    assert_eq!(check(&guarded.client([(To::Any, 9)]).invariant(below(9))), (1, true));
}

#[test]
fn a_nondeterministic_step_is_not_silent() {
    let explored = search(&ring(Ring::Impure, Links::Set), &Limits::default(), true);
    assert!(explored.facts.is_reduced());
    assert_eq!(
        (&*explored.found[0].invariant, explored.found[0].trace.len()),
        ("deterministic", 5)
    );
}

#[test]
fn what_needs_a_duplicate_does_not_count_on_unordered_links() {
    let counting = |max| ring(Ring::Count(max), Links::Unordered);
    assert_eq!(check(&counting(3).invariant(below(4))), (0, true));
    assert_eq!(check(&counting(3).invariant(below(2))), (0, false));
    let once = Goal::<Ring>::node("once", "A node counts once.", |node| node.state == 1);
    assert_eq!(check(&counting(3).goal(once.clone())), (0, true));
    let twice = Goal::<Ring>::node("twice", "A node counts twice.", |node| node.state == 2);
    assert_eq!(check(&counting(3).goal(twice)), (4, false));
    // Set links would never end.
    assert_eq!(check(&ring(Ring::Alternate, Links::Unordered).goal(once)), (0, false));
    let seen = Seen::default();
    search(&counting(u32::MAX).invariant(seen.invariant(false)), &Limits::default(), true);
    assert!(seen.take().len() < 10, "set links were tried");
}

#[test]
fn a_goal_inside_the_prefix_is_not_confirmed() {
    let prefix = vec![
        Step::new(NodeId(0), Act::Timeout(())),
        Step::new(NodeId(1), Act::Deliver { from: NodeId(0), message: 0 }),
        Step::new(NodeId(1), Act::Input { client: ClientId(0), input: 0 }),
    ];
    let scenario = ring(Ring::Count(1), Links::Unordered)
        .client([(To::Any, 0)])
        .after("n1 counts and is reset", prefix)
        .goal(Goal::nodes("one", "n1 has counted.", |_, nodes| nodes[1].state == 1));
    assert_eq!(check(&scenario), (4, false));
}

#[test]
fn whatever_reads_messages_or_counts_steps_gets_the_full_search() {
    let base = || ring(Ring::Echo(3), Links::Unordered).invariant(below(4));
    let recovers = Invariant::recovers("any", "Any.", RecoveryConfig::default(), |_, _| Ok(()));
    assert_eq!(check(&base()), (0, true));
    for scenario in [
        base().links(Links::Fifo),
        base().depth(3),
        base().waypoint("an answer", |_, nodes| nodes[0].state == 3),
        base().timers_wait_for("all", |()| true, |_, _| true),
        base().constraint("few", |_, world| world.mail[0].envelopes().len() < 2),
        base().client([(To::Any, 1)]).global_input_guard(|world, _, _| world.is_quiescent()),
        base().invariant(Invariant::world("any", "Any.", |_, _| Ok(()))),
        base().invariant(Invariant::quiescent("any", "Any.", |_, _| Ok(()))),
        base().invariant(Invariant::converges("any", "Any.", 5.s(), |_, _| Ok(()))),
        base().invariant(recovers.clone()),
    ] {
        assert!(!search(&scenario, &Limits::default(), true).facts.is_reduced(), "{scenario:?}");
    }
    let is_reduced = |options: ExploreOptions, scenario: Scenario<Ring>| {
        let explored = options.all_invariants().explore(&scenario, &mut NoObserver).unwrap();
        matches!(explored.reduction().unwrap(), Reduction::Applied { .. })
    };
    let new = ExploreOptions::new;
    let hashed = new().fingerprint(Fingerprint::BITS_64);
    for options in [new().reference(), new().coverage(), new().symmetric(&["n0", "n1"]), hashed] {
        assert!(!is_reduced(options, base()));
    }
    assert!(is_reduced(new().only("low"), base().invariant(recovers.clone())));
    assert!(!is_reduced(new().only("any"), base().invariant(recovers)));
}

#[test]
fn a_shallow_violation_has_a_shortest_trace() {
    let scenario = ring(Ring::Echo(3), Links::Set).invariant(below(3));
    let (_, file) = scenario.explore_using(&ExploreOptions::new()).counterexample.unwrap();
    assert_eq!(
        file.minimality,
        Minimality::Shortest {
            within: Vec::from_iter(scenario.exploration_bounds().iter().map(ToString::to_string))
        }
    );
}

#[test]
fn only_a_full_search_that_qualifies_suggests_the_reduction() {
    struct Suggested(bool);
    impl Observer for Suggested {
        fn look(&mut self, _: &Progress<'_>) -> Option<String> {
            None
        }
        fn could_reduce(&mut self) {
            self.0 = true;
        }
    }
    for (links, reduce, expected) in
        [(Links::Set, false, true), (Links::Set, true, false), (Links::Fifo, false, false)]
    {
        let mut observer = Suggested(false);
        let options = ExploreOptions::new().reduce(reduce);
        options.explore(&ring(Ring::Count(1), links), &mut observer).unwrap();
        assert_eq!(observer.0, expected);
    }
}
