//! Campaigns with a corpus, tested on a ladder that only a quick series of crashes can climb.

use splitbrain::settings::Clocks;
use splitbrain::simulate::{
    Campaign, Entry, FaultKinds, Guidance, Guided, Plan, Plans, Preset, Simulation,
    SimulationConfig, run,
};
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Units, data, violated};
use test_support::engine::run_campaign;
use test_support::golden::pin;

/// A node that climbs one rung at each restart and emits its height. It falls to the ground if it
/// runs for long.
#[data(Saved)]
struct Ladder;

/// The height of a node.
#[data(Copy, Saved)]
enum Rung {
    Ground,
    First,
    Second,
    Third,
    Top,
}

impl Rung {
    fn next(self) -> Rung {
        match self {
            Rung::Ground => Rung::First,
            Rung::First => Rung::Second,
            Rung::Second => Rung::Third,
            Rung::Third | Rung::Top => Rung::Top,
        }
    }
}

impl Protocol for Ladder {
    type State = Rung;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Rung;

    fn start(&self, _: &mut Outbox<Self>) -> Rung {
        Rung::Ground
    }

    fn on_message(&self, _: &mut Rung, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, rung: &mut Rung, (): (), _: &mut Outbox<Self>) {
        *rung = Rung::Ground;
    }

    fn restart(&self, crashed: &Rung, out: &mut Outbox<Self>) -> Rung {
        out.set_timer((), 60.ms());
        out.emit(crashed.next());
        crashed.next()
    }
}

/// Five nodes with crashes and pauses, none of which may reach `limit`.
fn ladders(limit: Rung) -> Scenario<Ladder> {
    let kinds = FaultKinds { crashes: true, pauses: true, ..FaultKinds::NONE };
    let check: fn(&Ladder, NodeId, &splitbrain::Node<Ladder>) -> splitbrain::InvariantResult =
        match limit {
            Rung::Top => |_, me, node| match node.state {
                Rung::Top => violated(format!("{me} is at the top")),
                _ => Ok(()),
            },
            _ => |_, _, _| Ok(()),
        };
    Scenario::new("ladders", Ladder, 5)
        .invariant(Invariant::node("below", "Nobody stands at the top.", check))
        .simulation(
            SimulationConfig::default().lasts(20.s(), 0.s()).fault_kinds(kinds).repeats(false),
        )
}

fn guided(runs: u64, seed: u64) -> Campaign {
    Campaign { guided: Some(Guidance::default()), ..Campaign::new(runs, seed) }
}

fn guidance_of(simulation: Simulation<Ladder>) -> Guided {
    simulation.guided.expect("it was guided")
}

#[test]
fn a_guided_campaign_is_the_same_for_any_number_of_threads() {
    let scenario = ladders(Rung::Ground);
    let with = |threads| {
        let simulation = run_campaign(&scenario, &Campaign { threads, ..guided(200, 3) });
        (simulation.digest, simulation.tally, guidance_of(simulation))
    };
    let one = with(1);
    assert_eq!(one, with(2));
    assert_eq!(one, with(3));
    assert_ne!(
        one.0,
        run_campaign(&scenario, &guided(200, 4)).digest,
        "and another for another seed"
    );
}

#[test]
fn guidance_does_not_change_the_runs() {
    let scenario = ladders(Rung::Ground);
    let simulation = run_campaign(&scenario, &guided(300, 1));
    assert_eq!(simulation.digest, run_campaign(&scenario, &Campaign::new(300, 1)).digest);
    let all = guidance_of(simulation);
    assert_eq!((all.blind, all.mutated, all.known), (300, 0, 0));
}

#[test]
fn a_failure_joins_the_corpus_and_is_repeated_first() {
    let scenario = ladders(Rung::Top);
    let found = run_campaign(&scenario, &guided(5_000, 1));
    let trace = found.failure.clone().expect("somebody climbs").trace;
    let guidance = Guidance { corpus: guidance_of(found).corpus, ..Guidance::default() };
    let again =
        run_campaign(&scenario, &Campaign { guided: Some(guidance), ..Campaign::new(1, 2) });
    assert_eq!(again.failure.expect("it fails again").trace, trace);
}

#[test]
fn a_failing_run_can_be_repeated_from_its_plan() {
    let scenario = ladders(Rung::Top);
    let simulation = run_campaign(&scenario, &guided(5_000, 1));
    let failure = simulation.failure.expect("somebody climbs");
    assert!(failure.replays);
    let plan = Plan::from_toml(&failure.plan.to_toml()).expect("as it was written");
    assert_eq!(plan, failure.plan);
    let again = Campaign {
        plans: splitbrain::simulate::Plans::Given(Box::new(plan)),
        first: failure.run,
        ..Campaign::new(1, failure.seed)
    };
    let again = run_campaign(&scenario, &again).failure.expect("it fails again");
    assert_eq!((again.violation, again.trace), (failure.violation, failure.trace));
}

#[test]
fn a_campaign_continues_from_an_earlier_corpus() {
    let scenario = ladders(Rung::Ground);
    let first = guidance_of(run_campaign(&scenario, &guided(100, 1)));
    let known = first.corpus.len() as u64;
    let guidance = Guidance { corpus: first.corpus.clone(), ..Guidance::default() };
    let second = Campaign { guided: Some(guidance), ..Campaign::new(200, 1) };
    let second = guidance_of(run_campaign(&scenario, &second));
    assert_eq!((second.known, second.blind + second.mutated), (known, 200 - known));
    let kept: Vec<u64> = second.corpus.iter().map(|entry| entry.run).collect();
    assert_eq!(kept, [99, 298], "new runs are numbered after the corpus");
}

#[test]
fn every_kept_plan_is_valid_under_every_preset() {
    let clocks = Clocks { of: vec![NodeId(0), NodeId(1)], until: 0, apart: 10, tick: 1.ms() };
    let mut scenario = ladders(Rung::Ground).clocks(clocks);
    scenario.storm.kinds = FaultKinds { power: true, wipes: true, ..FaultKinds::ALL };
    for preset in [Preset::Clocks, Preset::Crashes, Preset::Jepsen, Preset::Storm] {
        let campaign = Campaign { plans: Plans::Preset(preset), ..guided(300, 1) };
        let all = guidance_of(run_campaign(&scenario, &campaign));
        assert_eq!((all.blind + all.mutated, all.known), (300, 0));
        for Entry { plan, .. } in &all.corpus {
            let mine = scenario.clone();
            let fits = Plan::from_toml_for(&plan.to_toml(), &preset_of(mine, preset));
            assert!(fits.is_ok(), "{preset}: {fits:?}\n{plan}");
        }
    }
}

/// Enables every kind of fault that the preset may sample.
fn preset_of(mut scenario: Scenario<Ladder>, preset: Preset) -> Scenario<Ladder> {
    scenario.storm.kinds = preset.kinds(scenario.storm.kinds);
    scenario
}

#[test]
fn a_corpus_entry_round_trips_and_an_invalid_one_is_refused() {
    let scenario = ladders(Rung::Ground);
    let entry = guidance_of(run_campaign(&scenario, &guided(10, 7))).corpus.remove(0);
    let text = entry.to_toml();
    assert_eq!(Entry::from_toml_for(&text, &scenario), Ok(entry.clone()));
    let older = text.replacen('\n', ", made as run 90\n", 1);
    assert_eq!(Entry::from_toml_for(&older, &scenario), Ok(entry.clone()), "as it once was");
    assert_eq!(run(&scenario, &Plan::from_toml(&text).expect("a plan"), 1).violation, None);
    let rest = text.split_once('\n').expect("lines").1;
    for text in [
        rest.to_string(),
        format!("# run x of seed 1\n{rest}"),
        "# run 1 of seed 1\nstormy = 3".to_string(),
        "# run 1 of seed 1\nstormy = \"9s\"\n[[faults]]\nat = \"1s\"\nlasts = \"1s\"\n\
             fault = { crash = \"n9\" }"
            .to_string(),
    ] {
        pin(&Entry::from_toml_for(&text, &scenario).expect_err("it is refused"));
    }
}
