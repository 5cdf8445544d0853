//! A pass covers the real runs, and a violation comes with a fair run that replays.

use splitbrain::engine::{Replay, replay};
use splitbrain::explore::Limits;
use splitbrain::settings::TimerBound;
use splitbrain::testing::{CheckOptions, assert_fixed_with};
use splitbrain::{
    Faults, Links, NodeId, Nothing, Outbox, Protocol, Scenario, Span, Terms, Units, data,
};
use test_support::engine::{require, run_search, without_faults};
use test_support::golden::pin_panic;

use super::{HOLDS, VIOLATED, explore_and_compare, pin_verdict, recovers};

/// How a bidder gets to a term that does not follow from a current one.
#[data(Copy)]
enum Origin {
    /// It counts on from a 0 that it does not declare.
    Undeclared,
    /// It forgets its term, and then counts on from 0.
    Forgotten,
    /// It counts on from a term that it declares as recorded.
    Recorded,
}

/// Node 1 has promised term 5. Node 0 bids once, with a lower term.
impl Protocol for Origin {
    /// The node, its term, and whether it has accepted a bid.
    type State = (u8, u32, bool);
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        let me = out.me().0;
        if me == 0 {
            out.set_timer((), 1.s());
        } else {
            out.send(NodeId(1), 0);
        }
        match (me, self) {
            (0, Origin::Undeclared) => (me, 0, false),
            (0, Origin::Recorded) => (me, 1, false),
            _ => (me, 5, false),
        }
    }

    fn on_timeout(&self, (_, term, _): &mut Self::State, (): (), out: &mut Outbox<Self>) {
        if *self == Origin::Forgotten && *term > 0 {
            *term = 0;
            out.set_timer((), 1.s());
        } else {
            out.send(NodeId(1), *term + 1);
        }
    }

    fn on_message(&self, state: &mut Self::State, _: NodeId, bid: u32, _: &mut Outbox<Self>) {
        state.2 |= bid >= state.1;
    }

    fn terms_in_state(&self, (me, term, _): &mut Self::State, terms: &mut Terms<'_>) {
        match (*me, self) {
            (0, Origin::Undeclared) => {}
            (0, Origin::Recorded) => terms.recorded(term),
            _ => terms.current(term),
        }
    }

    fn terms_in_message(&self, bid: &mut u32, terms: &mut Terms<'_>) {
        terms.current(bid);
    }
}

#[test]
fn terms_are_not_lowered_to_where_a_stale_bid_wins() {
    for origin in [Origin::Undeclared, Origin::Forgotten, Origin::Recorded] {
        let scenario =
            Scenario::new("bid", origin, 2).timer("bids", |()| true, TimerBound::Times(0));
        let scenario = recovers(scenario, |_, nodes| require(nodes[1].state.2, "no bid won"));
        assert_eq!(pin_verdict(format!("{origin:?}"), &scenario), VIOLATED);
    }
}

/// Node 0 goes through a cycle of phases, and takes the message of node 1 only in some of them.
#[data]
struct Window {
    /// The phases in which it takes the message.
    open: Vec<u8>,
    /// Whether phase 0 ends with a timeout. All others end with a message to itself.
    timed: bool,
    /// Whether it may go from phase 1 straight back to phase 0.
    shortcut: bool,
    /// Whether the message only makes node 1 send it again.
    echoes: bool,
}

const TAKEN: u8 = 9;

impl Window {
    fn enter(&self, phase: u8, out: &mut Outbox<Self>) -> u8 {
        if self.timed && phase == 0 {
            out.set_timer((), 1.s())
        } else {
            out.send(NodeId(0), ())
        }
        phase
    }
}

impl Protocol for Window {
    type State = u8;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        self.enter(u8::from(out.me().0 == 1), out)
    }

    fn defers(&self, _: NodeId, phase: &u8, from: NodeId, (): &()) -> bool {
        from.0 == 1 && !self.open.contains(phase)
    }

    fn on_timeout(&self, phase: &mut u8, (): (), out: &mut Outbox<Self>) {
        *phase = self.enter(1, out);
    }

    fn on_message(&self, phase: &mut u8, from: NodeId, (): (), out: &mut Outbox<Self>) {
        if from != out.me() && self.echoes {
            out.send(from, ());
        } else if from != out.me() {
            *phase = TAKEN;
        } else if *phase != TAKEN {
            let next = (*phase + 1) % 3;
            let next = if self.shortcut && next == 2 { out.pick(&[2, 0]) } else { next };
            *phase = self.enter(next, out);
        }
    }
}

#[test]
fn a_message_that_is_accepted_only_sometimes_is_not_withheld_forever() {
    let found = |open: &[u8], timed, shortcut, echoes| {
        let window = Window { open: open.to_vec(), timed, shortcut, echoes };
        let scenario = Scenario::new("window", window, 2);
        pin_verdict(
            format!("open at {open:?}, timed: {timed}"),
            &recovers(scenario, |_, nodes| require(nodes[0].state == TAKEN, "it waits")),
        )
    };
    assert_eq!(found(&[2], false, false, false), HOLDS);
    assert_ne!(found(&[2], true, false, false), VIOLATED);
    for timed in [false, true] {
        // The window never opens, a loop avoids it, or the message does not help.
        assert_eq!(found(&[], timed, false, false), VIOLATED);
        assert_eq!(found(&[2], timed, true, false), VIOLATED);
        assert_eq!(found(&[2], timed, false, true), VIOLATED);
    }
}

/// Counts timeouts up to 40, and continues without counting.
#[data]
struct Clockwork;

impl Protocol for Clockwork {
    type State = u8;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        out.set_timer((), 1.s());
        0
    }

    fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, count: &mut u8, (): (), out: &mut Outbox<Self>) {
        *count = (*count + 1).min(40);
        out.set_timer((), 1.s());
    }
}

#[test]
fn a_loop_beyond_the_limit_on_timeouts_replays() {
    let scenario =
        recovers(Scenario::new("clock", Clockwork, 1), |_, _| require(false, "it ticks"));
    let explored = explore_and_compare(&scenario);
    let replayed = replay(&scenario, &explored.found[0].trace, Some("well"));
    assert!(matches!(replayed, Replay::Breaks { .. }), "{}", explored.verdict);
}

/// Two nodes pass a growing number back and forth.
#[data(Saved)]
struct Rally {
    /// Whether the number is declared as a term.
    declared: bool,
}

impl Protocol for Rally {
    type State = u32;
    type Message = u32;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        if out.me().0 == 0 {
            out.send(NodeId(1), 1);
        }
        1
    }

    fn on_message(&self, term: &mut u32, from: NodeId, seen: u32, out: &mut Outbox<Self>) {
        *term = (seen + 1).max(*term);
        out.send(from, *term);
    }

    fn terms_in_state(&self, term: &mut u32, terms: &mut Terms<'_>) {
        self.terms_in_message(term, terms);
    }

    fn terms_in_message(&self, term: &mut u32, terms: &mut Terms<'_>) {
        if self.declared {
            terms.current(term);
        }
    }
}

fn rally(declared: bool) -> Scenario<Rally> {
    let scenario = Scenario::new("rally", Rally { declared }, 2);
    scenario.node_constraint("terms up to 3", |_, _, node| node.state <= 3)
}

#[test]
fn a_simulation_loses_no_messages_on_set_links_that_may_not() {
    let config = without_faults(Span::micros(1), 1.s());
    let scenario = rally(false).links(Links::Set).lost_only_when_down().simulation(config);
    let scenario = recovers(scenario, |_, nodes| require(nodes[1].state > 1, "it waits"));
    scenario.explore().assert_holds();
    scenario.simulate(20, 1).assert_holds();
}

#[test]
fn a_sample_that_was_cut_off_does_not_make_a_livelock_fixed() {
    let endless = |declared| recovers(rally(declared), |_, _| require(false, "it goes on"));
    let folder = tempfile::tempdir().expect("a folder");
    let checked = endless(true).explore();
    checked.assert_violates("well").save(&folder.path().join("rally.json")).expect("it is saved");
    let effort = CheckOptions::new().budget(0.02).accept_sample();
    pin_panic(|| assert_fixed_with(folder.path(), &[endless(false)], effort));
}

/// At its timeout, node 0 gives work to two workers, which finish it at theirs. The worker with
/// this number never does.
#[data]
struct Lazy(u8);

impl Protocol for Lazy {
    /// Whether the node has work.
    type State = bool;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        out.set_timer((), 1.s());
        false
    }

    fn on_message(&self, has_work: &mut bool, _: NodeId, (): (), out: &mut Outbox<Self>) {
        *has_work = true;
        out.set_timer((), 1.s());
    }

    fn on_timeout(&self, has_work: &mut bool, (): (), out: &mut Outbox<Self>) {
        match out.me().0 {
            0 => out.broadcast(()),
            me => *has_work &= me == self.0,
        }
    }
}

#[test]
fn a_counterexample_replays_if_nodes_differ_only_after_faults_stop() {
    for lazy in [1, 2] {
        let scenario = Scenario::new("lazy", Lazy(lazy), 3)
            .timer("work", |()| true, TimerBound::Times(1))
            .faults(Faults { drops: 1, ..Faults::NONE });
        // Only a worker that is alone with the work can get stuck.
        let scenario = recovers(scenario, |_, nodes| {
            require(nodes[1].state == nodes[2].state, "a worker is stuck")
        });
        let limits = Limits { symmetry_from: Some(0), ..Limits::default() };
        let explored = run_search(&scenario, &limits);
        let replayed = replay(&scenario, &explored.found[0].trace, Some("well"));
        assert!(matches!(replayed, Replay::Breaks { .. }), "{lazy}: {}", explored.verdict);
    }
}
