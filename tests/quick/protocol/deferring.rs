//! Deferred messages (`Protocol::defers`), tested on a receiver that accepts numbers in order.

use splitbrain::engine::replay_all;
use splitbrain::explore::{Exploration, Limits, ObsoleteMessages, oracle};
use splitbrain::play::Play;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{Fault, Plan, TimedFault, record};
use splitbrain::{
    Act, ClientId, Faults, Goal, Invariant, Links, NodeId, Nodes, Nothing, Observed, Outbox,
    Protocol, Scenario, Step, To, Units, Verdict, data, violated,
};
use test_support::engine::{explore_both, run_search, simulate_runs};
use test_support::golden::{pin, pin_case};
use test_support::protocols::beacon::fault_free;

const SENDER: NodeId = NodeId(0);
const RECEIVER: NodeId = NodeId(1);

/// n0 sends these numbers on request, and optionally again every second. n1 accepts them in order,
/// starting at 1, and defers a number while an earlier one is missing.
#[data]
struct InOrder {
    numbers: Vec<u8>,
    again: bool,
}

#[data(Copy)]
struct Number(u8);

impl InOrder {
    fn send(&self, out: &mut Outbox<Self>) {
        self.numbers.iter().for_each(|number| out.send(RECEIVER, Number(*number)));
        if self.again {
            out.set_timer((), 1.s());
        }
    }
}

impl Protocol for InOrder {
    /// The highest number accepted, or the number of messages that n0 has sent.
    type State = u8;
    type Message = Number;
    type Timer = ();
    type Input = ();
    type Event = Number;

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }
    fn on_input(&self, sent: &mut u8, (): (), out: &mut Outbox<Self>) {
        *sent = self.numbers.len() as u8;
        self.send(out);
    }
    fn on_timeout(&self, _: &mut u8, (): (), out: &mut Outbox<Self>) {
        self.send(out);
    }
    fn on_message(&self, taken: &mut u8, _: NodeId, it: Number, out: &mut Outbox<Self>) {
        assert!(it.0 <= *taken + 1, "it was to wait");
        if it.0 > *taken {
            *taken = it.0;
            out.emit(it);
        }
    }
    fn defers(&self, _: NodeId, taken: &u8, _: NodeId, it: &Number) -> bool {
        it.0 > *taken + 1
    }
    fn ignores(&self, me: NodeId, taken: &u8, _: NodeId, it: &Number) -> bool {
        me == RECEIVER && it.0 <= *taken
    }
}

fn scenario(links: Links, numbers: &[u8]) -> Scenario<InOrder> {
    let protocol = InOrder { numbers: numbers.to_vec(), again: false };
    Scenario::new("in-order", protocol, 2)
        .links(links)
        .client([(To::Node(SENDER), ())])
        .goal(Goal::event("taken", "Some number is taken.", |_| true))
}

/// Adds the invariant that detects a receiver that waits forever.
fn with_invariant(links: Links, numbers: &[u8]) -> Scenario<InOrder> {
    scenario(links, numbers).invariant(Invariant::quiescent(
        "all-taken",
        "In the end as many numbers are taken as were sent.",
        |_, nodes| match (nodes[0].state, nodes[1].state) {
            (sent, taken) if sent == taken => Ok(()),
            (sent, taken) => violated(format!("{taken} of {sent} were taken")),
        },
    ))
}

/// Explores with both of our searches, and checks that Stateright counts the same.
fn explored(scenario: &Scenario<InOrder>) -> Exploration<InOrder> {
    let limits = Limits { keep_obsolete: true, all_invariants: true, ..Limits::default() };
    let (plain, packed) = explore_both(scenario, &limits);
    assert_eq!((packed.states, packed.transitions), (plain.states, plain.transitions));
    assert_eq!(packed.quiet, plain.quiet);
    assert_eq!(format!("{:?}", packed.found), format!("{:?}", plain.found));
    let counted = oracle::count(scenario.clone()).expect("a valid scenario");
    assert_eq!((packed.states, packed.transitions), (counted.states, counted.transitions as u64));
    packed
}

/// The states are: initial, all sent, 1 accepted, 2 accepted. On set links an accepted message can
/// be delivered again without effect, which adds one transition after 1 and two after both.
#[test]
fn a_deferred_message_waits_until_the_state_lets_it_arrive() {
    for (links, numbers, counted) in [
        (Links::Unordered, [2, 1], (4, 3, 2)),
        (Links::Unordered, [1, 2], (4, 3, 2)),
        (Links::Fifo, [1, 2], (4, 3, 2)),
        (Links::Set, [2, 1], (4, 6, 1)),
    ] {
        // Set links are never quiescent.
        let scenario = if links == Links::Set { scenario } else { with_invariant };
        let explored = explored(&scenario(links, &numbers));
        let found = (explored.states, explored.transitions, explored.quiet);
        assert_eq!(found, counted, "{links:?} {numbers:?}");
        assert!(explored.found.is_empty() && explored.exhausted, "{}", explored.verdict);
    }
}

#[test]
fn play_shows_why_a_message_is_not_delivered() {
    for (links, numbers) in
        [(Links::Unordered, [2, 1]), (Links::Fifo, [1, 2]), (Links::Fifo, [2, 1])]
    {
        let play = Play::new(&scenario(links, &numbers), &[]);
        let input = play.look("").menu.next[0].code.clone();
        let menu = play.look(&input).menu;
        let found = menu.held.iter().map(|held| (held.message.as_str(), held.why.as_str()));
        let mut found = Vec::from_iter(found);
        found.sort();
        pin_case(&format!("{links:?} {numbers:?}"), &format!("{found:?}"));
    }
}

#[test]
fn a_state_in_which_all_messages_are_deferred_is_quiescent_and_shows_a_deadlock() {
    // 1 was never sent, or it comes after 2 on a FIFO link.
    for (links, numbers) in [(Links::Unordered, vec![2]), (Links::Fifo, vec![2, 1])] {
        let scenario = with_invariant(links, &numbers);
        let explored = explored(&scenario);
        assert_eq!((explored.states, explored.transitions, explored.quiet), (2, 1, 2));
        let found = &explored.found[0];
        assert_eq!((found.invariant.as_str(), found.trace.len()), ("all-taken", 1));
        let simulated = simulate_runs(&scenario, 3);
        let failure = simulated.failure.expect("the simulator comes to rest there, too");
        assert!(failure.replays, "{:?}", failure.violation);
        assert_eq!(failure.violation.reason, found.reason);
    }
}

#[test]
fn a_deferred_message_can_be_lost_but_not_delivered() {
    let input = Step::new(SENDER, Act::Input { client: ClientId(0), input: () });
    let from = SENDER;
    let message = Number(2);
    let early = Step::new(RECEIVER, Act::Deliver { from, message });
    let drops = Faults { drops: 1, ..Faults::NONE };
    let scenario = scenario(Links::Unordered, &[2]).faults(drops);
    pin(&replay_all(&scenario, &[input.clone(), early]).expect_err("it is deferred"));
    let lost = Step::new(RECEIVER, Act::Drop { from, message });
    let state = replay_all(&scenario, &[input, lost]).expect("it can be lost");
    assert!(state.world.mail[1].is_empty());
    let explored = explored(&scenario);
    assert_eq!((explored.states, explored.transitions, explored.quiet), (3, 2, 3));
}

/// With obsolete messages there are 6 states: initial, all three sent, 1 accepted, then 1 and 2 in
/// either order, and both. The second 1 is obsolete once the first is accepted; the deferred 2 is
/// not.
#[test]
fn a_deferred_message_is_not_obsolete() {
    let scenario = scenario(Links::Unordered, &[2, 1, 1]);
    assert_eq!(explored(&scenario).states, 6);
    let reduced = run_search(&scenario, &Limits::default());
    assert_eq!(reduced.states, 4);
    let obsolete = &reduced.searched.obsolete_messages;
    assert!(matches!(obsolete, ObsoleteMessages::Forgotten { letters: 1, .. }), "{obsolete:?}");
}

#[test]
fn coverage_names_messages_that_always_waited() {
    let limits = Limits { coverage: true, ..Limits::default() };
    let scenario = scenario(Links::Unordered, &[2]);
    let explored = run_search(&scenario, &limits);
    let never = explored.coverage.expect("it was asked for").never;
    let number = never.iter().find(|never| never.name == "Number").expect("no number arrives");
    pin(&number.why);
}

/// Returns the messages of a run in the order in which they were delivered or lost.
fn delivered(scenario: &Scenario<InOrder>, plan: &Plan) -> Vec<(u8, bool)> {
    let (outcome, steps) = record(scenario, plan, (1, 0), None);
    assert_eq!(outcome.violation, None);
    replay_all(scenario, &steps).expect("every recorded step happens on World");
    let messages = steps.iter().filter_map(|step| match step.act {
        Act::Deliver { message, .. } => Some((message.0, true)),
        Act::Drop { message, .. } => Some((message.0, false)),
        _ => None,
    });
    messages.collect()
}

#[test]
fn a_run_delivers_a_deferred_message_as_soon_as_it_can_and_a_crash_discards_it() {
    let crash = Fault::Crash(RECEIVER);
    let crashes = Plan {
        faults: vec![TimedFault { at: 1_900.ms(), lasts: 50.ms(), fault: crash }],
        ..fault_free()
    };
    let once = |numbers: &[u8]| {
        let mut scenario = scenario(Links::Unordered, numbers);
        *scenario.simulation_config_mut() = scenario
            .simulation_config()
            .clone()
            .clients(1, |_, _, serial| (serial == 0).then_some((To::Node(SENDER), ())));
        scenario
    };
    let all = [(1, true), (2, true), (3, true), (2, true)];
    assert_eq!(
        delivered(&once(&[3, 2, 2, 1]), &fault_free()),
        all,
        "in the order of arrival, one by one"
    );
    assert_eq!(delivered(&once(&[3, 2]), &fault_free()), [], "they wait to the end");
    assert_eq!(delivered(&once(&[3, 2]), &crashes), [], "they also wait for a restart");
    let lossy = once(&[3, 2]).faults(Faults { drops: 1, ..Faults::NONE });
    assert_eq!(delivered(&lossy, &crashes), [(3, false), (2, false)]);
}

#[test]
fn numbers_are_taken_in_order_in_every_run() {
    let faults = Faults { crashes: 0, drops: Faults::ANY, duplicates: 1, ..Faults::NONE };
    let one_by_one = |last: &mut u8, seen: &Observed<'_, InOrder>| match seen {
        Observed::Event { event, .. } if event.0 != *last + 1 => violated(format!("{event:?}")),
        Observed::Event { event, .. } => {
            *last = event.0;
            Ok(())
        }
        _ => Ok(()),
    };
    let ordered = Invariant::history("in-order", "Numbers come one by one.", 0, one_by_one);
    for links in [Links::Unordered, Links::Fifo, Links::Set] {
        let scenario = scenario(links, &[1, 2, 3]).faults(faults).invariant(ordered.clone());
        let simulated = simulate_runs(&scenario, 50);
        assert!(matches!(simulated.verdict, Verdict::Holds { .. }), "{}", simulated.verdict);
    }
}

#[test]
fn a_continuation_defers_messages_too() {
    for (links, converges) in [(Links::Unordered, true), (Links::Fifo, false)] {
        let mut scenario = scenario(links, &[2, 1])
            .timer("again", |()| true, TimerBound::Times(1))
            .faults(Faults { drops: 2, ..Faults::NONE })
            .invariant(Invariant::converges("taken", "Both are taken.", 3.s(), |_, nodes| match (
                nodes[0].state,
                nodes[1].state,
            ) {
                (0, _) | (_, 2) => Ok(()),
                (_, taken) => violated(format!("n1 is at {taken}")),
            }));
        scenario.protocol.again = true;
        let explored = explored(&scenario);
        let holds = !explored.found.iter().any(|found| found.invariant == "taken");
        assert_eq!(holds, converges, "{links:?}");
    }
}

/// n0 sends five numbers while the network loses half of all messages, and 9 after the loss ends.
/// n1 opens its gate after that.
#[data]
struct Gate;

#[data(Copy)]
enum GateTimer {
    Early,
    Calm,
    Open,
}

impl Protocol for Gate {
    /// Whether the gate is open, and the last number that came through.
    type State = (bool, u8);
    type Message = Number;
    type Timer = GateTimer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> (bool, u8) {
        if out.me() == SENDER {
            out.set_timer(GateTimer::Early, 1.s());
            out.set_timer(GateTimer::Calm, 3.s());
        } else {
            out.set_timer(GateTimer::Open, 4.s());
        }
        (false, 0)
    }
    fn on_timeout(&self, state: &mut (bool, u8), at: GateTimer, out: &mut Outbox<Self>) {
        match at {
            GateTimer::Early => (1..=5).for_each(|number| out.send(RECEIVER, Number(number))),
            GateTimer::Calm => out.send(RECEIVER, Number(9)),
            GateTimer::Open => state.0 = true,
        }
    }
    fn on_message(&self, state: &mut (bool, u8), _: NodeId, it: Number, _: &mut Outbox<Self>) {
        state.1 = it.0;
    }
    fn defers(&self, _: NodeId, (open, _): &(bool, u8), _: NodeId, _: &Number) -> bool {
        !open
    }
}

#[test]
fn a_run_is_not_quiescent_while_a_deferred_message_can_be_delivered() {
    let last = |_: &Gate, nodes: &Nodes<Gate>| nodes[1].state == (true, 9);
    let all_through = Invariant::quiescent(
        "all-through",
        "Behind an open gate, nothing is waiting.",
        |_, nodes: &Nodes<Gate>| match nodes[1].state {
            (true, last) if last != 9 => violated(format!("{last} came last")),
            _ => Ok(()),
        },
    );
    let mut scenario = Scenario::new("gate", Gate, 2).links(Links::Fifo).invariant(all_through);
    let goal = Goal::nodes("through", "All are through.", last);
    let config = scenario.simulation_config().clone().lasts(2.s(), 20.s()).progress(goal);
    scenario = scenario.simulation(config);
    let plan = Plan { loss: 500_000, ..fault_free() };
    for seed in 0..20 {
        let (outcome, steps) = record(&scenario, &plan, (seed, 0), None);
        assert_eq!(outcome.violation, None);
        let state = replay_all(&scenario, &steps).expect("every recorded step happens on World");
        assert_eq!(state.world.nodes[1].state, (true, 9));
    }
}
