//! Waypoints for the events that nodes emit as they start.

use splitbrain::engine::NoObserver;
use splitbrain::explore::{Limits, path_to};
use splitbrain::*;
use test_support::engine::require;
use test_support::golden::panic_message;

const FIRST: NodeId = NodeId(0);
const SECOND: NodeId = NodeId(1);

/// The first node greets the second. That tosses a coin as it starts, and does not remember it.
#[data(Saved)]
struct Greeting;

#[data(Saved, Copy)]
enum Event {
    Started,
    Tossed(u32),
    Greeted,
}

impl Protocol for Greeting {
    type State = bool;
    type Message = ();
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        out.emit(Event::Started);
        if out.me() == FIRST {
            out.send(SECOND, ());
        } else {
            let side = out.choose(2);
            out.emit(Event::Tossed(side));
        }
        false
    }

    fn on_message(&self, is_greeted: &mut bool, _: NodeId, (): (), out: &mut Outbox<Self>) {
        *is_greeted = true;
        out.emit(Event::Greeted);
    }
}

fn outline(events: &[(NodeId, Event)]) -> Scenario<Greeting> {
    let waypoint = |(number, &(node, wanted)): (usize, &(NodeId, Event))| {
        Waypoint::event(&format!("event {number}"), node, move |event| *event == wanted)
    };
    Scenario::new("greeting", Greeting, 2)
        .invariant(Invariant::nodes("true", "It is.", |_, _| Ok(())))
        .outline((1..).zip(events).map(waypoint).collect())
}

#[test]
fn an_outline_may_begin_with_the_events_of_start() {
    let events = [(FIRST, Event::Started), (SECOND, Event::Started), (SECOND, Event::Greeted)];
    let checked = outline(&events).explore();
    checked.assert_holds();
    let refusal = panic_message(|| checked.assert_cannot_happen("event 1"));
    assert!(refusal.contains("event 1"), "{refusal}");
}

#[test]
fn an_event_counts_even_if_another_choice_leads_to_the_same_state() {
    for side in [0, 1] {
        let scenario = outline(&[(SECOND, Event::Tossed(side)), (SECOND, Event::Greeted)]);
        scenario.explore().assert_holds();
        let path = path_to(&scenario, &Limits::default(), &mut NoObserver).unwrap();
        assert_eq!(path[0].choices, [side]);
    }
}

#[test]
fn an_event_of_start_happens_once_at_its_node_and_before_all_steps() {
    for events in [
        [(FIRST, Event::Started), (FIRST, Event::Started)],
        [(FIRST, Event::Started), (FIRST, Event::Tossed(0))],
        [(SECOND, Event::Tossed(0)), (SECOND, Event::Tossed(1))],
        [(SECOND, Event::Tossed(0)), (SECOND, Event::Started)],
        [(SECOND, Event::Greeted), (FIRST, Event::Started)],
    ] {
        outline(&events).explore().assert_cannot_happen("event 2");
    }
}

#[test]
fn an_outline_after_a_prefix_does_not_see_them() {
    let greeting = Step::new(SECOND, Act::Deliver { from: FIRST, message: () });
    let scenario = outline(&[(FIRST, Event::Started)]).after("the greeting", vec![greeting]);
    let faults = Faults { crashes: 1, ..Faults::NONE };
    scenario.faults(faults).explore().assert_cannot_happen("event 1");
}

#[test]
fn a_counterexample_marks_them() {
    let is_alone = |_: &Greeting, nodes: &Nodes<Greeting>| require(!nodes[1].state, "it is not");
    let scenario = outline(&[(FIRST, Event::Started)]);
    let checked = scenario.invariant(Invariant::nodes("alone", "n1 is.", is_alone)).explore();
    let text = checked.diagram().expect("a violation").to_text();
    assert!(text.contains("waypoint 1: event 1") && !text.contains("does not reach"), "{text}");
}

#[test]
fn a_path_uses_each_of_them_once() {
    let path = |events: &[_]| path_to(&outline(events), &Limits::default(), &mut NoObserver);
    assert!(path(&[(FIRST, Event::Started), (SECOND, Event::Started)]).is_ok());
    assert!(path(&[(FIRST, Event::Started), (FIRST, Event::Started)]).is_err());
}
