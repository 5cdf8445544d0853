//! Inputs that depend on all messages sent (`Scenario::global_input_guard`), as the leader's
//! actions do in the TLA+ specification of Paxos Commit.

use splitbrain::engine::replay_all;
use splitbrain::explore::{Limits, oracle};
use splitbrain::{
    Act, ClientId, Goal, Invariant, Links, NodeId, Nothing, Observed, Outbox, Protocol, Scenario,
    Step, To, Verdict, data, violated,
};
use test_support::engine::{run_search, simulate_runs};
use test_support::golden::pin;

/// n0 leads. Each node sends its input to n0 once. n0 never accepts a message, so all of them stay
/// in flight.
#[data]
struct Leader;

#[data(Copy)]
enum Say {
    Prepared,
    Commit,
}

impl Protocol for Leader {
    type State = Option<Say>;
    type Message = Say;
    type Timer = Nothing;
    type Input = Say;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Option<Say> {
        None
    }
    fn on_input(&self, last: &mut Option<Say>, message: Say, out: &mut Outbox<Self>) {
        *last = Some(message);
        out.send(NodeId(0), message);
    }
    fn on_message(&self, _: &mut Option<Say>, _: NodeId, _: Say, _: &mut Outbox<Self>) {
        unreachable!("all messages wait");
    }
    fn defers(&self, _: NodeId, _: &Option<Say>, _: NodeId, _: &Say) -> bool {
        true
    }
}

fn scenario(links: Links) -> Scenario<Leader> {
    [(1, Say::Prepared), (2, Say::Prepared), (0, Say::Commit)]
        .into_iter()
        .fold(Scenario::new("leader", Leader, 3), |scenario, (node, message)| {
            scenario.client([(To::Node(NodeId(node)), message)])
        })
        .links(links)
        .global_input_guard(|world, _, message| {
            let sent = world.mail[0].envelopes();
            let prepared = |sender| sent.iter().any(|envelope| envelope.from == NodeId(sender));
            *message != Say::Commit || prepared(1) && prepared(2)
        })
        .invariant(Invariant::history(
            "all",
            "Commit comes third.",
            0_u8,
            |inputs, seen| match seen {
                Observed::Input { input: Say::Commit, .. } if *inputs < 2 => violated("too early"),
                _ => {
                    *inputs = (*inputs + 1).min(2);
                    Ok(())
                }
            },
        ))
        .goal(Goal::node("committed", "n0 commits.", |node| node.state == Some(Say::Commit)))
}

/// Each of two participants has prepared or not: 4 states. From the last, n0 can commit, which is
/// the fifth.
#[test]
fn a_guarded_input_is_offered_once_all_messages_are_sent() {
    for links in [Links::Unordered, Links::Fifo, Links::Set] {
        let scenario = scenario(links);
        for plain in [true, false] {
            let limits = Limits { reference: plain, ..Limits::default() };
            let explored = run_search(&scenario, &limits);
            assert_eq!((explored.states, explored.transitions), (5, 5), "{links:?}");
            assert!(matches!(explored.verdict, Verdict::Holds { .. }), "{}", explored.verdict);
            assert_eq!(explored.searched.packed, !plain);
        }
        let counted = oracle::count(scenario.clone()).expect("a valid scenario");
        assert_eq!((counted.states, counted.transitions), (5, 5));
        let simulated = simulate_runs(&scenario, 20);
        assert!(matches!(simulated.verdict, Verdict::Holds { .. }), "{}", simulated.verdict);
        assert!(simulated.goals[0].1 > 10, "most runs commit: {:?}", simulated.goals);
    }
}

#[test]
fn an_input_is_not_offered_before_all_was_sent() {
    let early = Step::new(NodeId(0), Act::Input { client: ClientId(2), input: Say::Commit });
    pin(&replay_all(&scenario(Links::Set), &[early]).expect_err("nobody has prepared"));
}
