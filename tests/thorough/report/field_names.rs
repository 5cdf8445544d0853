//! A field named `clock` or `timers` is an ordinary field.

use splitbrain::explain::render;
use splitbrain::play::StateView;
use splitbrain::settings::Clocks;
use splitbrain::*;
use test_support::engine::require;

#[data(Default)]
struct State {
    clock: u8,
    timers: u8,
    other: u8,
}

/// An input sets all fields, or only the one with this name.
#[data(Saved)]
struct Lamport {
    is_described: bool,
    sets_timer: bool,
    only: Option<String>,
}

impl Protocol for Lamport {
    type State = State;
    type Message = Nothing;
    type Timer = ();
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> State {
        State::default()
    }
    fn on_message(&self, _: &mut State, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_timeout(&self, _: &mut State, (): (), _: &mut Outbox<Self>) {}
    fn on_input(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
        let value = |name| self.only.as_deref().is_none_or(|only| only == name).into();
        *state = State { clock: value("clock"), timers: value("timers"), other: value("other") };
        if self.sets_timer {
            out.set_timer((), 1.s());
        }
    }
    fn describe_state(&self, state: &State, view: &mut StateView) {
        if self.is_described {
            view.field("clock", state.clock);
            view.field("timers", state.timers);
            view.field("other", state.other);
        }
    }
}

fn explore(protocol: Lamport) -> testing::Checked<Lamport> {
    let unset = Invariant::<Lamport>::node("unset", "Nothing is set.", |_, _, node| {
        if node.state == State::default() { Ok(()) } else { violated("it is set") }
    });
    Scenario::new("lamport", protocol, 1).client([(To::Any, ())]).invariant(unset).explore()
}

#[test]
fn a_row_shows_each_field_once() {
    for (is_described, sets_timer) in [(false, false), (false, true), (true, false), (true, true)] {
        let checked = explore(Lamport { is_described, sets_timer, only: None });
        let text = checked.diagram().unwrap().to_text();
        let count = |name| text.matches(&format!("{name} 0→1")).count();
        assert_eq!(["clock", "timers", "other"].map(count), [1, 1, 1], "\n{text}");

        let (scenario, file) = checked.counterexample.unwrap();
        assert_eq!(render(&scenario, &file.steps, None).steps[0].changes_timers(), sets_timer);
    }
}

#[test]
fn a_picture_has_the_same_caption_for_any_name() {
    for is_described in [false, true] {
        for name in ["clock", "timers", "other"] {
            let only = Some(name.to_string());
            let svg = explore(Lamport { is_described, sets_timer: true, only }).to_svg().unwrap();
            assert!(svg.contains(&format!(">{name} 1<")), "{name}: {svg}");
        }
    }
}

#[test]
fn a_field_differs_from_the_clock_of_its_node() {
    for is_described in [false, true] {
        let protocol = Lamport { is_described, sets_timer: false, only: Some("clock".into()) };
        let early = Invariant::<Lamport>::node("early", "", |_, _, node| {
            require(node.state.clock == 0 || node.clock == Some(0), "it is late")
        });
        let scenario =
            Scenario::new("lamport", protocol, 1).client([(To::Any, ())]).invariant(early);
        let clocks = Clocks { of: vec![NodeId(0)], until: 1, apart: 1, tick: 1.s() };
        let text = scenario.clocks(clocks).explore().diagram().unwrap().to_text();
        assert_eq!(
            [" clock 0→1", "state.clock 0→1"].map(|it| text.matches(it).count()),
            [1, 1],
            "{text}"
        );
    }
}
