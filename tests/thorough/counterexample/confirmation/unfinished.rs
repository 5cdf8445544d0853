//! A sample is accepted only if all of its work was done.

use splitbrain::catalog::{AnyModel, Scenarios};
use splitbrain::engine::{NoObserver, Observer, Progress};
use splitbrain::internal::LimitReached;
use splitbrain::invariants::interrupt::abandon;
use splitbrain::testing::{CheckOptions, assert_fixed_with};
use splitbrain::{
    Invariant, NodeId, Nothing, Outbox, Protocol, RecoveryConfig, Scenario, To, Units, Verdict,
    data,
};
use test_support::engine::require;
use test_support::golden::{line_with, panic_message};

use super::protocols::{A, Retry};
use super::{folder_with, saved};

/// Counts its timeouts forever.
#[data(Saved)]
struct Counter {
    /// The count that violates the invariant.
    forbidden: Option<u32>,
    /// The count at which the handler needs something that is not modelled.
    unsupported: Option<u32>,
}

impl Counter {
    const BUGGY: Counter = Counter { forbidden: Some(1), unsupported: None };
    const FIXED: Counter = Counter { forbidden: None, unsupported: None };

    fn scenario(self) -> Scenario<Self> {
        let count = Invariant::<Self>::node("count", "Avoids a count.", |counter, _, node| {
            require(Some(node.state) != counter.forbidden, "it has that count")
        });
        Scenario::new("counter", self, 1).invariant(count)
    }

    /// Replays the counterexample of [`Counter::BUGGY`], and accepts a sample.
    fn replay(self, effort: CheckOptions, observer: &mut dyn Observer) -> Verdict {
        let file = Counter::BUGGY.scenario().explore().assert_violates("count").to_json();
        let model: &dyn AnyModel = &Scenarios::new("counter").check(self.scenario());
        model.recheck(&file, "bug.json", true, &effort.accept_sample(), observer).unwrap().result
    }
}

impl Protocol for Counter {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 100.ms());
        0
    }
    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_timeout(&self, count: &mut u32, (): (), out: &mut Outbox<Self>) {
        out.set_timer((), 100.ms());
        *count += 1;
        if Some(*count) == self.unsupported {
            abandon("that is not modelled".to_string());
        }
    }
}

#[test]
fn a_sample_has_all_the_requested_runs() {
    let verdict = Counter::FIXED
        .replay(CheckOptions::new().budget(0.01).states(5).runs(1_500), &mut NoObserver);
    let Verdict::Holds { covered } = verdict else { panic!("{verdict}") };
    let runs = covered.split(' ').find_map(|word| word.replace(',', "").parse::<u64>().ok());
    assert!(runs >= Some(1_500), "{covered}");
}

#[test]
fn a_sample_does_not_make_up_for_a_step_that_is_not_modelled() {
    let folder = saved(&Counter::BUGGY.scenario().explore(), "count");
    let counter = || Counter { unsupported: Some(20), ..Counter::FIXED };
    for states in [5, 100] {
        let expected = "that is not modelled";
        let effort = CheckOptions::new().states(states).accept_sample();
        assert_fixed_with(&folder, &[Counter::FIXED.scenario()], &effort);

        let assertion = || assert_fixed_with(&folder, &[counter().scenario()], &effort);
        line_with(&panic_message(assertion), expected);
        line_with(&counter().replay(effort.clone(), &mut NoObserver).to_string(), expected);
    }
}

#[test]
fn a_replay_is_inconclusive_wherever_the_observer_stops_it() {
    /// Stops one engine, as a limit on memory does when that frees the memory.
    struct StopOnce {
        at: usize,
        looks: usize,
    }

    impl Observer for StopOnce {
        fn look(&mut self, _: &Progress<'_>) -> Option<String> {
            self.looks += 1;
            (self.looks == self.at).then(|| "the observer says so".to_string())
        }
    }

    let effort = CheckOptions::new().budget(0.01).states(5_000);
    let mut never = StopOnce { at: usize::MAX, looks: 0 };
    assert!(Counter::FIXED.replay(effort.clone(), &mut never).holds());
    for at in (0..=8).map(|eighths| 1 + (never.looks - 1) * eighths / 8) {
        let verdict = Counter::FIXED.replay(effort.clone(), &mut StopOnce { at, looks: 0 });
        let Verdict::Inconclusive { why, .. } = verdict else { panic!("look {at}: {verdict}") };
        line_with(&why, "the observer says so");
    }
}

#[test]
fn a_replay_is_inconclusive_if_a_limit_stops_the_default_check() {
    struct Cancelled;

    impl Observer for Cancelled {
        fn look(&mut self, _: &Progress<'_>) -> Option<String> {
            None
        }
        fn reached_limit(&self) -> Option<(LimitReached, String)> {
            Some((LimitReached::Cancelled, "cancelled".to_string()))
        }
    }

    let file = Retry { last: 0 }.draft().check().assert_violates("answered").to_json();
    let model: &dyn AnyModel = &Scenarios::new("retry").explore(Retry { last: 2 }.draft());
    let effort = CheckOptions::new().states(100).accept_sample();
    let replay = |observer: &mut dyn Observer| {
        model.recheck(&file, "bug.json", true, &effort, observer).unwrap().result
    };

    assert!(replay(&mut NoObserver).holds());
    let Verdict::Inconclusive { why, .. } = replay(&mut Cancelled) else { panic!("it passes") };
    line_with(&why, "cancelled");
}

#[test]
#[cfg(target_os = "linux")]
fn an_assertion_fails_if_a_limit_stops_the_default_check() {
    use test_support::child::in_child;

    /// Doubles its state at each timeout. A short search stays within the memory.
    #[data(Saved)]
    struct Doubling {
        forbidden: usize,
    }

    impl Protocol for Doubling {
        type State = String;
        type Message = Nothing;
        type Timer = ();
        type Input = Nothing;
        type Event = Nothing;

        fn start(&self, out: &mut Outbox<Self>) -> String {
            out.set_timer((), 1.ms());
            "x".to_string()
        }
        fn on_message(&self, _: &mut String, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
        fn on_timeout(&self, state: &mut String, (): (), out: &mut Outbox<Self>) {
            out.set_timer((), 1.ms());
            *state = state.repeat(2);
        }
    }

    let scenario = |forbidden: usize| {
        let length = Invariant::<Doubling>::node("length", "Avoids a length.", |it, _, node| {
            require(node.state.len() != it.forbidden, "it has that length")
        });
        // A reduced search would look far beyond its few states.
        Scenario::new("doubling", Doubling { forbidden }, 1)
            .links(splitbrain::Links::Fifo)
            .invariant(length)
    };
    let recheck = || {
        let folder = saved(&scenario(2).explore(), "length");
        assert_fixed_with(folder, &[scenario(3)], CheckOptions::new().states(5).accept_sample());
    };

    let Some((code, printed)) = in_child(&[], recheck) else { return };
    assert_eq!(code, Some(101), "{printed}");
    line_with(&printed, "inconclusive: out of memory");
}

#[test]
fn a_sample_does_not_make_up_for_an_undecided_run() {
    /// Retries one job forever. If it counts its attempts, no state repeats.
    #[data(Saved)]
    struct Worker {
        stuck_at: Option<u8>,
        counts: bool,
    }

    impl Protocol for Worker {
        /// The attempts at an unfinished job.
        type State = u32;
        type Message = Nothing;
        type Timer = ();
        type Input = u8;
        type Event = Nothing;

        fn start(&self, _: &mut Outbox<Self>) -> u32 {
            0
        }
        fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
        fn on_input(&self, attempts: &mut u32, job: u8, out: &mut Outbox<Self>) {
            if Some(job) == self.stuck_at {
                *attempts = 1;
                out.set_timer((), 100.ms());
            }
        }
        fn on_timeout(&self, attempts: &mut u32, (): (), out: &mut Outbox<Self>) {
            *attempts += u32::from(self.counts);
            out.set_timer((), 100.ms());
        }
    }

    let scenario = |stuck_at, counts| {
        let config = RecoveryConfig::default();
        let idle = Invariant::<Worker>::recovers("idle", "Each job ends.", config, |_, nodes| {
            require(nodes[A].state == 0, "a job is unfinished")
        });
        let jobs = (1..=6).map(|job| (To::Node(A), job));
        Scenario::new("worker", Worker { stuck_at, counts }, 1).client(jobs).invariant(idle)
    };
    let file = scenario(Some(1), false).explore().assert_violates("idle").to_json();
    let effort = CheckOptions::new().budget(0.01).accept_sample();
    assert_fixed_with(folder_with(&file), &[scenario(None, true)], &effort);

    // No walk near the saved trace gets as far as the last job.
    let half_fixed = || scenario(Some(6), true);
    let expected = "undecided";
    let assertion = || assert_fixed_with(folder_with(&file), &[half_fixed()], &effort);
    line_with(&panic_message(assertion), expected);
    let model: &dyn AnyModel = &Scenarios::new("worker").check(half_fixed());
    let report = model.recheck(&file, "bug.json", true, &effort, &mut NoObserver).unwrap();
    line_with(&report.result.to_string(), expected);
}
