//! A property that is partly proved holds in all the runs that its row describes.

use splitbrain::settings::TimerBound;
use splitbrain::testing::CheckOptions;
use splitbrain::*;
use test_support::engine::require;

/// n0 counts timeouts forever. If five items reach it in reverse, it needs the help of n1.
#[data(Saved)]
struct Draft;

#[data(Default)]
struct State {
    count: u32,
    missing: u8,
    needs_help: bool,
}

#[data(Saved)]
enum Message {
    Item(u8),
    Help,
    Helped,
}

impl Protocol for Draft {
    type State = State;
    type Message = Message;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == NodeId(1) {
            (0..5).for_each(|item| out.send(NodeId(0), Message::Item(item)));
        }
        self.restart(&State { missing: 5, ..State::default() }, out)
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        if out.me() == NodeId(0) {
            out.set_timer((), 1.s());
        }
        crashed.clone()
    }

    fn on_timeout(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
        if state.needs_help {
            out.send(NodeId(1), Message::Help);
        } else {
            state.count += 1;
        }
        out.set_timer((), 1.s());
    }

    fn on_message(&self, state: &mut State, from: NodeId, msg: Message, out: &mut Outbox<Self>) {
        match msg {
            Message::Item(item) if item + 1 == state.missing => {
                (state.missing, state.needs_help) = (item, item == 0);
            }
            Message::Item(_) => state.missing = 0,
            Message::Help => out.send(from, Message::Helped),
            Message::Helped => state.needs_help = false,
        }
    }
}

fn draft(crashes: u16, restarts: u16) -> Scenario<Draft> {
    let is_helped = |_: &Draft, nodes: &Nodes<Draft>| {
        require(!nodes[0].up || !nodes[0].state.needs_help, "it is not")
    };
    Scenario::new("draft", Draft, 5)
        .faults(Faults { crashes, restarts, ..Faults::NONE })
        .invariant(Invariant::recovers("helped", "n0 is.", RecoveryConfig::default(), is_helped))
}

fn small() -> CheckOptions {
    CheckOptions::new().budget(0.02).no_warnings()
}

#[test]
fn fewer_crashes_still_let_a_node_stay_down() {
    let one_crash = draft(1, 0).timer("timeouts", |_| true, TimerBound::Times(0));
    one_crash.explore().assert_violates("helped");
    draft(3, 2).check_using(&small()).assert_violates("helped");
}

#[test]
fn fewer_crashes_let_no_further_node_stay_down() {
    let checked = draft(3, 3).check_using(&small());
    checked.assert_no_violation();
    assert!(checked.to_string().contains("crash"), "{checked}");
}

/// One message circulates forever, and each delivery adds a digit to it. After twelve, those vary.
#[data(Saved)]
struct Digits;

impl Protocol for Digits {
    /// The number of deliveries.
    type State = u32;
    type Message = u32;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.send(NodeId(0), 0);
        0
    }

    fn on_message(&self, count: &mut u32, _: NodeId, digits: u32, out: &mut Outbox<Self>) {
        *count += 1;
        let digit = if *count > 12 { out.choose(4) } else { 0 };
        out.send(NodeId(0), digits << 2 | digit);
    }
}

#[test]
fn a_depth_just_below_that_of_the_scenario_is_stated() {
    let checked = Scenario::new("digits", Digits, 1)
        .depth(23)
        .invariant(Invariant::nodes("true", "It is.", |_, _| Ok(())))
        .check_using(&small().no_simulation());
    let words = Vec::from_iter(checked.to_string().split_whitespace().map(String::from));
    assert!(words.join(" ").contains("runs with at most 12 steps"), "{checked}");
}
