//! `converges` loses no message unasked, and neither its seed nor its limit decides.

use splitbrain::report::PropertyStatus;
use splitbrain::testing::assert_reproduces;

use super::faults::assert_as_recorded;
use super::*;

/// Copies a value to the other node, once.
#[data(Saved)]
struct Copier;

impl Protocol for Copier {
    type State = u32;
    type Message = u32;
    type Timer = Nothing;
    type Input = u32;
    type Event = Nothing;
    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }
    fn on_input(&self, value: &mut u32, new: u32, out: &mut Outbox<Self>) {
        *value = new;
        out.broadcast(new)
    }
    fn on_message(&self, value: &mut u32, _: NodeId, new: u32, _: &mut Outbox<Self>) {
        *value = new
    }
}

fn same() -> Invariant<Copier> {
    Invariant::<Copier>::converges("same", "", 5.s(), |_, nodes| {
        require(nodes[0].state == nodes[1].state, "they differ")
    })
}

fn copier(invariant: Invariant<Copier>) -> Scenario<Copier> {
    Scenario::new("copier", Copier, 2).client([(at(0), 1)]).invariant(invariant)
}

#[test]
fn without_drops_no_message_is_lost() {
    check(&copier(same())).assert_holds();
}

#[test]
fn a_message_is_lost_if_the_scenario_or_the_property_says_so() {
    let lossy = [
        copier(same()).faults(DROP),
        copier(same()).links(Links::Set),
        copier(same().despite_loss()),
    ];
    for scenario in lossy {
        scenario.explore().assert_violates("same");
    }
    let fifo = copier(same().despite_loss()).links(Links::Fifo);
    assert!(matches!(fifo.explore().verdict, Verdict::Inconclusive { .. }));
}

#[test]
fn a_file_keeps_its_loss() {
    let folder = keep("lost-copy", copier(same().despite_loss()).explore(), "same");
    assert_rejected(&folder, copier(same()));
}

#[test]
fn a_pass_is_called_sampled() {
    let checked = check(&copier(same()));
    assert_eq!(checked.facts().properties, [("same", PropertyStatus::Sampled)]);
}

/// Is ready after `least` to `most` seconds. It may also poll each millisecond.
#[data(Saved)]
struct Boot {
    least: u64,
    most: u64,
    polls: bool,
}

impl Protocol for Boot {
    type State = bool;
    type Message = Nothing;
    type Timer = bool;
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> bool {
        out.set_timer(true, self.least.s()..self.most.s());
        if self.polls {
            out.set_timer(false, 1.ms())
        }
        false
    }
    fn on_message(&self, _: &mut bool, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_timeout(&self, ready: &mut bool, is_last: bool, out: &mut Outbox<Self>) {
        if is_last { *ready = true } else { out.set_timer(false, 1.ms()) }
    }
}

fn boots(boot: Boot, within: Span) -> Scenario<Boot> {
    Scenario::new("boot", boot, 1).faults(CRASH).invariant(Invariant::<Boot>::converges(
        "ready",
        "",
        within,
        |_, nodes| require(nodes[0].state, "it is not ready"),
    ))
}

#[test]
fn half_of_all_runs_miss_the_deadline() {
    assert_no_pass(check(&boots(Boot { least: 1, most: 20, polls: false }, 10.s())))
}

#[test]
fn a_file_repeats_the_seed_of_its_run() {
    let scenario = boots(Boot { least: 1, most: 20, polls: false }, 19.s());
    scenario.explore().assert_holds();
    let folder = keep("late-boot", sample(&scenario, 2_000), "ready");
    assert_reproduces(&folder, &[scenario]);
}

#[test]
fn no_seed_misses_a_deadline_that_the_delays_meet() {
    check(&boots(Boot { least: 1, most: 20, polls: false }, 20.s())).assert_holds();
}

#[test]
fn half_a_minute_is_less_than_a_minute() {
    let polling = |within| boots(Boot { least: 30, most: 31, polls: true }, within).explore();
    polling(60.s()).assert_holds();
    polling(29.s()).assert_violates("ready");
}

#[test]
fn the_limit_on_steps_leaves_it_undecided() {
    let scenario = boots(Boot { least: 300, most: 301, polls: true }, 600.s())
        .simulation(SimulationConfig::default().lasts(1.s(), 1.s()));
    for checked in [scenario.explore(), sample(&scenario, 2)] {
        assert!(matches!(checked.verdict, Verdict::Inconclusive { .. }), "{}", checked.verdict);
        assert_no_pass(checked);
    }
    let checked = scenario.check_using(&options().runs(2));
    assert!(matches!(checked.verdict, Verdict::Inconclusive { .. }), "{}", checked.verdict);
    assert_no_pass(checked);
}

/// n0 calls n1 again and again, and accepts only the answer to its last call.
#[data(Saved)]
struct Impatient {
    millis: u64,
    is_answered: bool,
}

impl Protocol for Impatient {
    type State = Option<u8>;
    type Message = u8;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> Option<u8> {
        (out.me() == NodeId(0)).then(|| out.set_timer((), self.millis.ms())).map(|()| 0)
    }
    fn on_timeout(&self, call: &mut Option<u8>, _: (), out: &mut Outbox<Self>) {
        out.send(NodeId(1), *call.insert(call.unwrap().wrapping_add(1)));
        out.set_timer((), self.millis.ms())
    }
    fn on_message(&self, call: &mut Option<u8>, from: NodeId, number: u8, out: &mut Outbox<Self>) {
        if out.me() == NodeId(1) && self.is_answered {
            out.send(from, number)
        } else if *call == Some(number) {
            *call = None;
            out.cancel_timer(())
        }
    }
}

fn impatient(millis: u64, is_answered: bool, within: Span) -> Scenario<Impatient> {
    Scenario::new("impatient", Impatient { millis, is_answered }, 2)
        .timer("calls", |_| true, settings::TimerBound::Times(2))
        .invariant(Invariant::<Impatient>::converges("answered", "", within, |_, nodes| {
            require(nodes[0].state.is_none(), "it waits")
        }))
}

#[test]
fn round_trips_fit_in_the_timeout_and_the_deadline() {
    for (millis, within) in [(5, 1.s()), (1_000, 1.s() + 50.ms()), (1, 3.ms())] {
        impatient(millis, true, within).explore().assert_holds();
        impatient(millis, false, within).explore().assert_violates("answered");
    }
}

#[test]
fn an_old_file_keeps_its_latency_and_its_limit() {
    assert_as_recorded(include_str!("format1/latency.json"), &impatient(5, true, 1.s()));
    let polling = boots(Boot { least: 30, most: 31, polls: true }, 60.s());
    assert_as_recorded(include_str!("format1/step-limit.json"), &polling);
}
