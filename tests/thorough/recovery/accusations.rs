//! A shrunk counterexample of any sampler reproduces, and does not violate the correct protocol.

use splitbrain::engine::{NoObserver, Replay};
use splitbrain::report::ReplayOutcome;
use splitbrain::shrink::Effort;
use splitbrain::simulate::{Campaign, FaultKinds, Sampler, SimulationConfig};
use splitbrain::testing::{CheckOptions, SimulationOptions, assert_fixed_with};
use splitbrain::{Goal, NodeId, Nothing, Outbox, Protocol, Saved, Scenario, To, Units, data};
use test_support::each::with_each;
use test_support::effort;
use test_support::engine::request;

const SAMPLERS: [Sampler; 3] = [Sampler::Timed, Sampler::Paced, Sampler::Tail];

/// n0 pings n1 every 40 s, and reports when 20 answers in a row were on time. With a shorter period, the
/// latency spikes after faults stop would make even the correct protocol miss its goal.
#[data(Saved)]
struct Ping {
    bug: Option<Bug>,
}

#[data(Saved, Copy)]
enum Bug {
    /// n0 stops if an answer is overtaken by those of two later rounds.
    StopsIfOvertaken,
    /// n0 counts no answer, with or without faults.
    NeverCounts,
}

#[data(Default)]
struct State {
    round: u32,
    answered: u32,
    streak: u32,
}

impl Protocol for Ping {
    type State = State;
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me() == NodeId(0) {
            out.set_timer((), 40.s());
        }
        State::default()
    }
    fn on_timeout(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
        if state.answered < state.round {
            state.streak = 0;
        }
        state.round += 1;
        out.send(NodeId(1), state.round);
        out.set_timer((), 40.s());
    }
    fn on_message(&self, state: &mut State, from: NodeId, round: u32, out: &mut Outbox<Self>) {
        if out.me() == NodeId(1) {
            out.send(from, round);
        } else if round == state.round {
            state.answered = round;
            state.streak += u32::from(self.bug != Some(Bug::NeverCounts));
            if state.streak >= 20 {
                out.emit(());
            }
        } else if self.bug == Some(Bug::StopsIfOvertaken) && round + 2 <= state.answered {
            out.cancel_timer(());
        }
    }
}

fn ping(bug: Option<Bug>, config: SimulationConfig<Ping>) -> Scenario<Ping> {
    let steady = Goal::event("progress", "Answers are on time.", |_| true);
    Scenario::new("ping", Ping { bug }, 2).simulation(config.progress(steady))
}

#[track_caller]
fn assert_accuses_only<P: Saved>(
    buggy: &Scenario<P>,
    correct: &Scenario<P>,
    sampler: Sampler,
    seed: u64,
) {
    let checked = buggy.simulate_using(&SimulationOptions::new(1_000, seed).sampler(sampler));
    let file = checked.assert_violates("progress");
    assert!(matches!(file.replay(buggy), Replay::Breaks { .. }));
    assert_eq!(file.replay(correct), Replay::RanToEnd, "{sampler:?}, seed {seed}: {:?}", file.run);
    let folder = tempfile::tempdir().unwrap();
    file.save(&folder.path().join("stall.json")).unwrap();
    assert_fixed_with(
        &folder,
        std::slice::from_ref(correct),
        CheckOptions::new().budget(0.01).accept_sample(),
    );
}

#[test]
fn the_delays_of_a_shrunk_tail_run_still_end() {
    let scenario = |bug| ping(bug, SimulationConfig::default().lasts(400.s(), 1_200.s()));
    for seed in 1..=10 {
        assert_accuses_only(
            &scenario(Some(Bug::StopsIfOvertaken)),
            &scenario(None),
            Sampler::Both,
            seed,
        );
    }
}

#[test]
fn a_shrunk_run_leaves_the_protocol_time_to_start() {
    // The first report takes 800 s, which every sampled fault phase allows for.
    let config =
        SimulationConfig::default().fault_kinds(FaultKinds::NONE).lasts(6_000.s(), 120.s());
    let scenario = |bug| ping(bug, config.clone());
    for sampler in [Sampler::Timed, Sampler::Paced] {
        assert_accuses_only(&scenario(Some(Bug::NeverCounts)), &scenario(None), sampler, 1);
    }
}

/// Answers its requests, or only the first three.
#[data(Saved)]
struct Server {
    tires: bool,
}

impl Protocol for Server {
    type State = u8;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = ();
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }
    fn on_input(&self, answers: &mut u8, (): (), out: &mut Outbox<Self>) {
        if *answers < 3 {
            *answers += u8::from(self.tires);
            out.emit(());
        }
    }
    fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

#[test]
fn a_shrunk_run_keeps_the_requests_that_progress_needs() {
    let scenario = |tires| {
        let answered = Goal::event("progress", "A request is answered.", |_| true);
        Scenario::new("server", Server { tires }, 1)
            .client([(To::Any, ())])
            .simulation(SimulationConfig::default().progress(answered))
    };
    for sampler in SAMPLERS {
        assert_accuses_only(&scenario(true), &scenario(false), sampler, 1);
    }
}

/// Takes one bug of every fourth model, or all bugs with `TEST_SIZE=deep`.
#[test]
fn each_sampler_accuses_only_the_bugs_of_the_bundled_models() {
    let catalog = crate::catalog();
    let count = if effort::deep() { usize::MAX } else { 1 };
    let bugs = test_support::effort::sample(catalog.models())
        .flat_map(|model| model.bugs().iter().take(count).map(move |bug| (model, bug)));
    let found = std::sync::Mutex::new(Vec::new());
    with_each(Vec::from_iter(bugs), |(model, bug)| {
        let request = request(bug.simulated.0, Some(bug.name));
        let effort = Some(Effort { tries: 1_000, states: 2_000, runs: 10 });
        for sampler in SAMPLERS {
            let simulated = model.simulate_with(
                &request,
                &Campaign::new(5, 2),
                sampler,
                effort,
                &mut NoObserver,
            );
            // Some scenarios allow no long delays.
            assert!(simulated.is_ok() || sampler == Sampler::Tail, "{}", bug.name);
            let failure = simulated.ok().and_then(|(report, ..)| report.failure);
            let Some(failure) = failure else { continue };
            let file = failure.counterexample.expect("a counterexample").file;
            let replay = |without_bug| model.replay(&file, bug.name, without_bug).unwrap().outcome;
            let name = format!("{} {}, {sampler:?}", model.name(), bug.name);
            assert!(
                matches!(replay(false), ReplayOutcome::Breaks { as_recorded: true, .. }),
                "{name}"
            );
            assert!(!matches!(replay(true), ReplayOutcome::Breaks { .. }), "{name}");
            found.lock().unwrap().push(sampler);
        }
    });
    let found = found.into_inner().unwrap();
    println!("{} counterexamples", found.len());
    assert!(SAMPLERS.iter().all(|sampler| found.contains(sampler)));
}
