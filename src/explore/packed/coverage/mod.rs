//! Builds the coverage report from a [`snapshot`] of the search's tables: the handler calls
//! ([`call_counts`]), and the values in which they ran ([`value_summaries`]).

mod call_counts;
mod roles;
mod snapshot;
mod value_summaries;

use crate::explore::coverage::{Coverage, debug_fields};
use crate::explore::packed::tables::Tables;
use crate::explore::packed::values::Values;
use crate::util::shape::Shape;
use snapshot::{NodeSnapshot, TableSnapshot};

/// By node and analysed local state: its parts.
type PartsByNode = Vec<Vec<Vec<(String, String)>>>;

/// Returns the coverage of a search. `goals` has the depth at which each goal was reached. The
/// caller fills in `begun_at`.
pub(super) fn report(
    values: &Values<'_>,
    tables: &Tables,
    goals: &[(&'static str, Option<u32>)],
) -> Coverage {
    from_snapshot(&TableSnapshot::new(values, tables), goals)
}

fn from_snapshot(snapshot: &TableSnapshot, goals: &[(&'static str, Option<u32>)]) -> Coverage {
    let parts = |node: &NodeSnapshot| {
        node.locals
            .iter()
            .map(|local| debug_fields::parts(&Shape::parse_simplified(&local.state)))
            .collect()
    };
    let parts: PartsByNode = snapshot.nodes.iter().map(parts).collect();
    let counts = call_counts::CallCounts::new(snapshot, &parts);
    Coverage {
        begun_at: 0,
        goals: counts.goals(snapshot),
        never: counts.unreached(snapshot, goals),
        nodes: value_summaries::of_nodes(snapshot, parts),
        budgets: value_summaries::of_usages(snapshot),
        monitors: value_summaries::of_monitors(snapshot),
        variants: counts.roles.names,
        kinds: counts.kinds,
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::{pin, pin_lines};

    use crate::explore::coverage::{Arm, Coverage, MOST, Unreached, ValueSummary};
    use crate::explore::{Limits, explore};
    use crate::invariants::InvariantResult;
    use crate::observer::NoObserver;
    use crate::protocol::step::{Act, Step};
    use crate::protocol::time::Units;
    use crate::protocol::{ClientId, NodeId, Outbox, Protocol};
    use crate::scenario::budget::{Faults, TimerBound};
    use crate::scenario::invariant::{Goal, Invariant, Observed};
    use crate::scenario::{Scenario, To};

    /// On an input, node 0 pings the other node, and is done when the reply arrives.
    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct PingPong;

    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct State {
        asked: u8,
        role: Role,
    }

    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    enum Role {
        Free,
        Busy,
    }

    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    enum Message {
        Ping,
        Pong { again: bool },
    }

    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    enum Timer {
        Retry,
        Unused,
    }

    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Ask;

    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Done;

    impl Protocol for PingPong {
        type State = State;
        type Message = Message;
        type Timer = Timer;
        type Input = Ask;
        type Event = Done;

        fn start(&self, out: &mut Outbox<Self>) -> State {
            if out.me() == NodeId(0) {
                out.set_timer(Timer::Retry, 1.s()..2.s());
            }
            State { asked: 0, role: Role::Free }
        }

        fn on_message(
            &self,
            state: &mut State,
            from: NodeId,
            msg: Message,
            out: &mut Outbox<Self>,
        ) {
            match (msg, &state.role) {
                (Message::Ping, _) => out.send(from, Message::Pong { again: false }),
                (Message::Pong { .. }, Role::Busy) => {
                    state.role = Role::Free;
                    out.emit(Done);
                }
                (Message::Pong { .. }, Role::Free) => {}
            }
        }

        fn on_timeout(&self, _: &mut State, _: Timer, _: &mut Outbox<Self>) {}

        fn accepts(&self, me: NodeId, state: &State, _: &Ask) -> bool {
            me == NodeId(0) && state.role == Role::Free
        }

        fn on_input(&self, state: &mut State, _: Ask, out: &mut Outbox<Self>) {
            state.asked += 1;
            state.role = Role::Busy;
            out.send(NodeId(1), Message::Ping);
        }

        fn restart(&self, crashed: &State, _: &mut Outbox<Self>) -> State {
            crashed.clone()
        }
    }

    fn count_done(done: &mut u8, observed: &Observed<'_, PingPong>) -> InvariantResult {
        *done += u8::from(matches!(observed, Observed::Event { .. }));
        Ok(())
    }

    /// Two requests, and one firing of the timer.
    fn ping_pong() -> Scenario<PingPong> {
        Scenario::new("errands", PingPong, 2)
            .client([(To::Node(NodeId(0)), Ask), (To::Node(NodeId(0)), Ask)])
            .timer("retries", |timer| *timer == Timer::Retry, TimerBound::Times(1))
            .invariant(Invariant::history("count", "It is counted.", 0, count_done))
            .goal(Goal::seen("done", "It is done.", |_, observed| {
                matches!(observed, Observed::Event { .. })
            }))
            .goal(Goal::nodes("busy", "Node 0 is busy.", |_, nodes| {
                nodes[0].state.role == Role::Busy
            }))
    }

    fn coverage<P: Protocol>(scenario: &Scenario<P>) -> Coverage {
        let limits = Limits { coverage: true, ..Limits::default() };
        let explored = explore(scenario, &limits, &mut NoObserver).expect("it makes sense");
        explored.coverage.expect("the fast search knows")
    }

    /// Formats each kind as `name calls/idle [nodes] calls/idle by variant`.
    fn kinds(coverage: &Coverage) -> Vec<String> {
        let arm = |Arm { calls, idle }: &Arm| format!("{calls}/{idle}");
        let kinds = coverage.kinds.iter().map(|kind| {
            let arms: Vec<String> = kind.by_variant.iter().map(arm).collect();
            let name = &kind.name;
            let calls = kind.calls;
            let idle = kind.idle;
            format!("{:?} {name} {calls}/{idle} {:?} {}", kind.sort, kind.nodes, arms.join(" "))
        });
        kinds.collect()
    }

    fn parts(summary: &ValueSummary) -> Vec<String> {
        let parts = summary.parts.iter().map(|part| {
            let description = part.says.as_deref().unwrap_or("-");
            format!("{} {} values, {} without: {description}", part.name, part.values, part.without)
        });
        parts.collect()
    }

    #[test]
    fn calls_are_counted_by_kind_and_role() {
        let found = coverage(&ping_pong());
        assert_eq!(found.variants, ["Free", "Busy"]);
        // Node 0 is free after 0, 1 and 2 requests and busy after 1 and 2, each with and without
        // its timer.
        assert_eq!(
            kinds(&found),
            [
                "Message Ping 1/0 [n1] 1/0 0/0",
                "Message Pong 4/0 [n0] 0/0 4/0",
                "Timer Retry 5/5 [n0] 3/3 2/2",
                "Input Ask 4/0 [n0] 4/0 0/0",
                "Event Done 4/0 [n0] 0/0 4/0",
            ]
        );
        let goals = [("done".to_string(), Some(4)), ("busy".to_string(), None)];
        assert_eq!(found.goals, goals);
        assert_eq!(found.never, []);
    }

    #[test]
    fn distinct_values_are_counted_per_part() {
        let found = coverage(&ping_pong());
        let [n0, n1] = found.nodes.as_slice() else { panic!("two nodes") };
        // Node 0 has a message in flight only while busy: 10 slots without one, and 4 with one.
        assert_eq!((n0.slots, n0.locals.count, n0.mails.count, n0.most_envelopes), (14, 10, 2, 1));
        assert_eq!((n0.locals.looked_at, n0.locals.different), (10, 10));
        pin_lines(&parts(&n0.locals));
        pin_lines(&parts(&n0.mails));
        assert_eq!((n1.slots, n1.locals.count, n1.mails.count), (2, 1, 2));
        assert_eq!(parts(&n1.locals), Vec::<String>::new());
        pin_lines(&parts(&found.budgets));
        assert_eq!(parts(&found.monitors), ["count 3 values, 1 without: -"]);
        let hints = found.bound_hints();
        let first: Vec<_> = hints.iter().map(|one| (one.of, one.name.as_str())).take(3).collect();
        pin(&format!("{first:?}"));
    }

    #[test]
    fn losses_and_duplicates_are_counted_and_late_replies_are_idle() {
        let found = coverage(&ping_pong().faults(Faults { drops: 1, ..Faults::NONE }));
        let lines = kinds(&found);
        // A reply in each of 4 slots, and the ping in one.
        assert!(lines.contains(&"Fault drop 5/0 [n0, n1] 1/0 4/0".to_string()), "{lines:?}");
        let found = coverage(&ping_pong().faults(Faults { duplicates: 1, ..Faults::NONE }));
        let lines = kinds(&found);
        // A duplicate reply finds node 0 free after 1 and 2 requests.
        assert!(lines.contains(&"Message Pong 8/4 [n0] 4/4 4/0".to_string()), "{lines:?}");
    }

    #[test]
    fn crashes_and_restarts_are_counted_and_never_idle() {
        let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
        let found = coverage(&ping_pong().may_crash([NodeId(1)]).faults(faults));
        let lines = kinds(&found);
        assert!(lines.contains(&"Fault crash 1/0 [n1] 1/0 0/0".to_string()), "{lines:?}");
        assert!(lines.contains(&"Fault restart 1/0 [n1] 1/0 0/0".to_string()), "{lines:?}");
        pin_lines(&parts(&found.nodes[1].locals));
    }

    #[test]
    fn unreached_items_are_listed() {
        let scenario = ping_pong()
            .depth(1)
            .client([(To::Node(NodeId(1)), Ask)])
            .timer("never set", |timer| *timer == Timer::Unused, TimerBound::Any)
            .timer("never fires", |timer| *timer == Timer::Retry, TimerBound::Times(0))
            .may_crash([])
            .faults(Faults { crashes: 1, drops: 1, ..Faults::NONE });
        let found = coverage(&scenario);
        let name = |item: &Unreached| format!("{:?} {}: {}", item.sort, item.name, item.why);
        pin_lines(&found.never.iter().map(name).collect::<Vec<_>>());
        assert_eq!(kinds(&found), ["Input Ask 1/0 [n0] 1/0 0/0"]);
    }

    #[test]
    fn prefix_steps_are_neither_counted_nor_unreached() {
        let act = Act::Input { client: ClientId(0), input: Ask };
        let prefix = vec![Step::new(NodeId(0), act)];
        let found = coverage(&ping_pong().after("an errand", prefix));
        assert_eq!(found.begun_at, 1);
        // The second request, with and without the timer. The first is done in both cases.
        let lines = kinds(&found);
        assert!(lines.contains(&"Input Ask 2/0 [n0] 0/0 2/0".to_string()), "{lines:?}");
        assert_eq!(found.never, []);
    }

    /// A node that counts by itself.
    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Counts;

    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    enum Parity {
        Even(u32),
        Odd(u32),
    }

    const LAST: u32 = MOST as u32 + 5;

    impl Protocol for Counts {
        type State = Parity;
        type Message = u8;
        type Timer = u8;
        type Input = u8;
        type Event = u8;

        fn start(&self, out: &mut Outbox<Self>) -> Parity {
            out.set_timer(7, 1.s()..2.s());
            Parity::Even(0)
        }

        fn on_message(&self, _: &mut Parity, _: NodeId, _: u8, _: &mut Outbox<Self>) {}

        fn on_timeout(&self, state: &mut Parity, _: u8, out: &mut Outbox<Self>) {
            *state = match *state {
                Parity::Even(count) => Parity::Odd(count + 1),
                Parity::Odd(count) => Parity::Even(count + 1),
            };
            if !matches!(state, Parity::Even(LAST) | Parity::Odd(LAST)) {
                out.set_timer(7, 1.s()..2.s());
            }
        }

        fn restart(&self, crashed: &Parity, _: &mut Outbox<Self>) -> Parity {
            crashed.clone()
        }
    }

    #[test]
    fn counts_include_values_beyond_the_analysis_limit() {
        let found = coverage(&Scenario::new("counts", Counts, 1));
        let locals = &found.nodes[0].locals;
        assert_eq!((locals.count, locals.looked_at, locals.different), (MOST + 6, MOST, MOST));
        assert_eq!(found.variants, ["Even", "Odd"]);
        // A number has no kind name. The last 5 calls are beyond the analysed local states.
        let half = MOST / 2;
        let expected = format!("Timer  {}/0 [n0] {half}/0 {half}/0", MOST + 5);
        assert_eq!(kinds(&found), [expected]);
    }

    #[test]
    fn idle_node_has_empty_coverage() {
        let alone = Scenario::new("alone", Counts, 1).depth(0);
        let found = coverage(&alone);
        assert_eq!(found.kinds, []);
        assert_eq!(found.variants, ["Even"; 0]);
        assert_eq!((found.nodes[0].slots, found.nodes[0].locals.count), (1, 1));
        assert_eq!((found.budgets.count, found.monitors.count), (1, 1));
        assert_eq!(found.bound_hints(), []);
        pin(&format!("{:?}", found.never));
    }

    #[test]
    fn only_the_packed_search_reports_coverage_and_only_on_request() {
        let has_coverage = |limits: &Limits, scenario: &Scenario<PingPong>| {
            let explored = explore(scenario, limits, &mut NoObserver).expect("it makes sense");
            explored.coverage.is_some()
        };
        let enabled = Limits { coverage: true, ..Limits::default() };
        let plain = Limits { reference: true, ..enabled.clone() };
        assert!(has_coverage(&enabled, &ping_pong()));
        assert!(!has_coverage(&Limits::default(), &ping_pong()));
        assert!(!has_coverage(&plain, &ping_pong()));
        let many_timers = (0..300)
            .fold(ping_pong(), |scenario, _| scenario.timer("retries", |_| true, TimerBound::Any));
        assert!(!has_coverage(&enabled, &many_timers), "the reference search stands in");
    }

    #[test]
    fn coverage_is_independent_of_thread_count() {
        let all =
            ping_pong().faults(Faults { duplicates: 2, crashes: 1, restarts: 1, ..Faults::NONE });
        let limits = Limits { coverage: true, threads: 2, ..Limits::default() };
        let two = explore(&all, &limits, &mut NoObserver).expect("it makes sense");
        assert_eq!(two.coverage.expect("coverage was requested"), coverage(&all));
    }
}
