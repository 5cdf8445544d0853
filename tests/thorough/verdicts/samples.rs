//! A loop that needs `sample` to return 0 must repeat with random values.

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::Replay;
use splitbrain::settings::TimerBound;

use super::*;

/// Both nodes sample one of a million tickets, and do so again until one of them leads.
#[data(Saved, Copy)]
enum Lottery {
    /// The higher ticket wins.
    Fair,
    /// No ticket wins.
    Blank,
    /// The higher ticket wins, but n1 may choose to copy that of n0 instead.
    Copying,
    /// n0 stops after a tie.
    Once,
    /// n0 also wins a tie.
    Biased,
}

impl Protocol for Lottery {
    /// The ticket, and whether the node leads.
    type State = (u32, bool);
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> (u32, bool) {
        if out.me() == NodeId(0) {
            out.set_timer((), 100.ms());
        }
        (0, false)
    }

    fn on_timeout(&self, (ticket, _): &mut (u32, bool), _: (), out: &mut Outbox<Self>) {
        *ticket = out.sample(1_000_000);
        out.send(NodeId(1), *ticket);
    }

    fn on_message(
        &self,
        state: &mut (u32, bool),
        from: NodeId,
        other: u32,
        out: &mut Outbox<Self>,
    ) {
        let (ticket, leads) = state;
        let is_first = out.me() == NodeId(0);
        if !is_first {
            let copies = *self == Lottery::Copying && out.choose(2) == 1;
            *ticket = if copies { other } else { out.sample(1_000_000) + self.handicap() };
            out.send(from, *ticket);
        }

        let is_tie = *ticket == other || *self == Lottery::Blank;
        *leads = if is_tie { is_first && *self == Lottery::Biased } else { *ticket > other };
        if is_tie && is_first && !matches!(self, Lottery::Once | Lottery::Biased) {
            out.set_timer((), 100.ms());
        }
    }
}

impl Lottery {
    /// Returns what n1 adds to its ticket, so that only copying causes a tie.
    fn handicap(self) -> u32 {
        if self == Lottery::Copying { 1_000_000 } else { 0 }
    }
}

fn has_leader(_: &Lottery, nodes: &Nodes<Lottery>) -> InvariantResult {
    require(nodes.iter().any(|it| it.state.1), "nobody leads")
}

/// Returns a scenario for each form of liveness that has a predicate and a search.
fn lotteries(lottery: Lottery) -> [Scenario<Lottery>; 2] {
    [
        Invariant::recovers("elects", "", config(), has_leader),
        Invariant::stabilizes("elects", "", config(), 1.s(), has_leader),
    ]
    .map(|elects| Scenario::new("lottery", lottery, 2).invariant(elects))
}

#[test]
fn random_tickets_are_not_always_equal() {
    for scenario in lotteries(Lottery::Fair) {
        assert_not_accused(scenario.check_using(&options().budget(0.03)));
        sample(&scenario, 50).assert_holds();
    }
}

#[test]
fn a_search_says_that_it_cannot_decide_such_a_loop() {
    for scenario in lotteries(Lottery::Fair) {
        let explored = scenario.explore();
        let Verdict::Inconclusive { why, .. } = &explored.verdict else { panic!() };
        assert!(why.contains("Outbox::sample returns 0"), "{why}");
        assert_eq!(explored.facts().undecided_runs.len(), 1);
    }
}

#[test]
fn a_loop_that_repeats_with_random_values_is_a_violation() {
    for scenario in lotteries(Lottery::Blank) {
        scenario.explore().assert_violates("elects");
        sample(&scenario, 10).assert_violates("elects");
    }
}

#[test]
fn the_choices_of_such_a_loop_stay_the_worst() {
    lotteries(Lottery::Copying).iter().for_each(|it| _ = it.explore().assert_violates("elects"));
}

#[test]
fn a_run_that_ends_after_one_tie_is_a_violation() {
    lotteries(Lottery::Once).iter().for_each(|it| _ = it.explore().assert_violates("elects"));
}

#[test]
fn such_a_loop_does_not_hide_a_run_that_ends() {
    for scenario in lotteries(Lottery::Fair) {
        let explored = scenario.faults(DROP).explore();
        let steps = &explored.assert_violates("elects").steps;
        assert!(steps.iter().any(|step| matches!(step.act, Act::Drop { .. })), "{steps:?}");
    }
}

#[test]
fn a_proof_names_the_value_of_its_samples() {
    // Without timeouts, only the search after faults stop takes a sample.
    for timeouts in [0, 1] {
        for scenario in lotteries(Lottery::Biased) {
            let bounded = scenario.timer("rounds", |_| true, TimerBound::Times(timeouts));
            let explored = bounded.goal(Goal::nodes("starts", "", |_, _| true)).explore();
            explored.assert_holds();
            let notes = &explored.facts().notes;
            assert!(notes.iter().any(|it| it.to_string().contains("sample returns only 0")));
        }
    }
}

#[test]
fn a_file_of_an_earlier_release_keeps_its_loop() {
    let text = r#"{
        "format": "splitbrain-counterexample", "version": 1, "model": "lottery",
        "scenario": "lottery", "nodes": 2, "links": "unordered", "protocol": "Fair",
        "invariant": "elects",
        "reason": "after faults stop, a run loops forever (3 steps): nobody leads",
        "found_by": {"engine": "explore"}, "minimality": "as_found", "steps": []
    }"#;
    let file = Counterexample::<Lottery>::parse(text, "old.json").unwrap();
    let [scenario, _] = lotteries(Lottery::Fair);
    let Replay::Breaks { steps, violation } = file.replay(&scenario) else { panic!() };
    assert!(file.is_as_recorded(steps, &violation), "{violation:?}");
}

/// Two nodes retry until one of them is alone for two of its timeouts in a row.
#[data(Saved)]
struct Backoff {
    /// The number of delays from which it samples.
    delays: u32,
}

impl Backoff {
    fn wait(&self, out: &mut Outbox<Self>) {
        let factor = 1 + 2 * u64::from(out.sample(self.delays));
        out.set_timer((), 100.ms() * factor);
    }
}

impl Protocol for Backoff {
    /// The timeouts since the other node was heard.
    type State = u8;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        self.wait(out);
        0
    }

    fn on_message(&self, alone: &mut u8, _: NodeId, (): (), _: &mut Outbox<Self>) {
        *alone = 0;
    }

    fn on_timeout(&self, alone: &mut u8, (): (), out: &mut Outbox<Self>) {
        *alone = 3.min(*alone + 1);
        out.broadcast(());
        self.wait(out);
    }
}

#[test]
fn a_sampled_delay_breaks_a_livelock() {
    let backoff = |delays| {
        let wins = Invariant::<Backoff>::recovers("wins", "", config(), |_, nodes| {
            require(nodes.iter().any(|it| it.state == 3), "both retry")
        });
        let scenario = Scenario::new("backoff", Backoff { delays }, 2);
        scenario.timer("retries", |_| true, TimerBound::Times(1)).invariant(wins)
    };
    assert_not_accused(backoff(4).explore());
    assert_not_accused(sample(&backoff(4), 20));
    backoff(1).explore().assert_violates("wins");
}
