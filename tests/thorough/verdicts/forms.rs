//! No form of liveness accuses any of five correct systems, and each catches one that never gets done.

use splitbrain::settings::TimerBound;

use super::*;

#[data(Saved, Copy)]
enum System {
    /// One reliable message.
    OneMessage,
    /// A countdown of 300 s.
    Countdown,
    /// A call that is repeated after 200 ms, and whose late answers do not count.
    Call,
    /// A timer of 10 ms that must fire before one of an hour.
    Flush,
    /// A retry until a coin shows heads.
    Coin,
    /// The same with a coin that has no heads.
    BrokenCoin,
}

const CORRECT: [System; 5] =
    [System::OneMessage, System::Countdown, System::Call, System::Flush, System::Coin];

#[data(Default)]
struct State {
    count: u32,
    is_done: bool,
}

impl Protocol for System {
    type State = State;
    type Message = u32;
    type Timer = u8;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        match (self, out.me().0) {
            (System::OneMessage, 1) => out.send(NodeId(0), 0),
            (System::Countdown | System::Coin | System::BrokenCoin, 0) => out.set_timer(0, 1.s()),
            (System::Call, 0) => out.set_timer(0, 200.ms()),
            (System::Flush, 0) => {
                out.set_timer(0, 10.ms());
                out.set_timer(1, 3600.s());
            }
            _ => {} // It only reacts.
        }
        State::default()
    }

    fn on_timeout(&self, state: &mut State, timer: u8, out: &mut Outbox<Self>) {
        match self {
            System::Call => {
                state.count = (state.count + 1) % 4;
                out.send(NodeId(1), state.count);
                return out.set_timer(0, 200.ms());
            }
            System::Flush => {
                state.is_done |= state.count == 0 && timer == 0;
                return state.count = 1;
            }
            System::Countdown => {
                state.count += 1;
                state.is_done = state.count == 300;
            }
            System::Coin => state.is_done = out.sample(2) == 1,
            System::BrokenCoin => state.is_done = out.sample(2) == 2,
            System::OneMessage => unreachable!("it sets no timer"),
        }
        if !state.is_done {
            out.set_timer(0, 1.s());
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, number: u32, out: &mut Outbox<Self>) {
        if out.me() == NodeId(1) {
            out.send(from, number);
        } else if number == state.count {
            state.is_done = true;
            out.cancel_timer(0);
        }
    }
}

fn is_done(_: &System, nodes: &Nodes<System>) -> InvariantResult {
    require(nodes[0].state.is_done, "it is not done")
}

fn assert_form_is_right(form: impl Fn(Scenario<System>) -> Scenario<System>) {
    let checked = |system| {
        let scenario =
            Scenario::new("forms", system, 2).timer("timeouts", |_| true, TimerBound::Times(3));
        form(scenario).check_using(&options().budget(0.03).no_warnings())
    };
    CORRECT.into_iter().for_each(|system| assert_not_accused(checked(system)));
    checked(System::BrokenCoin).assert_violates("done");
}

#[test]
fn recovers_is_right() {
    assert_form_is_right(|it| it.invariant(Invariant::recovers("done", "", config(), is_done)));
}

#[test]
fn stabilizes_is_right() {
    let stabilizes = Invariant::stabilizes("done", "", config(), 5.s(), is_done);
    assert_form_is_right(|it| it.invariant(stabilizes.clone()));
}

#[test]
fn converges_is_right() {
    assert_form_is_right(|it| it.invariant(Invariant::converges("done", "", 600.s(), is_done)));
}

#[test]
fn a_progress_goal_is_right() {
    let goal = Goal::nodes("done", "", |system, nodes| is_done(system, nodes).is_ok());
    assert_form_is_right(|it| it.simulation(progress(goal.clone())));
}

#[test]
fn a_countdown_beyond_the_limit_on_timeouts_is_undecided() {
    let countdown = |invariant| {
        Scenario::new("forms", System::Countdown, 2)
            .timer("timeouts", |_| true, TimerBound::Times(3))
            .invariant(invariant)
    };
    let forms = |config| {
        [
            Invariant::recovers("done", "", config, is_done),
            Invariant::stabilizes("done", "", config, 5.s(), is_done),
        ]
    };
    for form in forms(config()) {
        let verdict = countdown(form).explore().verdict;
        assert!(matches!(verdict, Verdict::Inconclusive { .. }), "{verdict}");
    }
    for form in forms(RecoveryConfig { timeouts: 400, ..config() }) {
        countdown(form).explore().assert_holds();
    }
}
