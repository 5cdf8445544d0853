//! Compares simulation with exploration on a random protocol for each combination of links, faults,
//! state constraint, timing assumption and kind of invariant. Timed and paced runs are compared separately.

use std::collections::BTreeSet;
use std::mem::discriminant;

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use splitbrain::engine::{NoObserver, replay_all, walk};
use splitbrain::explore::Limits;
use splitbrain::internal::is_within_constraints;
use splitbrain::settings::Clocks;
use splitbrain::shrink::{Effort, Origin, shrink};
use splitbrain::simulate::{Campaign, Sampler, SimulationConfig, plan_of, record, simulate_with};
use splitbrain::{
    Act, Enabled, Faults, Invariant, InvariantResult, Links, Mapping, NodeId, Nodes, Observed,
    RecoveryConfig, Scenario, Step, To, Transitions, Units, data, violated,
};
use test_support::engine::run_search;
use test_support::protocols::table::{Table, tables};

/// The depth of the search.
const DEPTH: u32 = 5;
/// The number of runs in which simulation must match the search.
const RUNS: u64 = 2_000;

const SAMPLERS: [Sampler; 2] = [Sampler::Timed, Sampler::Paced];

const CRASH: Faults = Faults { crashes: 1, ..Faults::NONE };
const FAULTS: [Faults; 7] = [
    Faults::NONE,
    CRASH,
    Faults { restarts: 1, ..CRASH },
    Faults { wipes: 1, ..CRASH },
    Faults { restarts: 1, drops: 1, ..CRASH },
    Faults { drops: 1, ..Faults::NONE },
    Faults { duplicates: 1, ..Faults::NONE },
];

/// A specification whose state, the number of nodes in state 2, never decreases.
#[data]
struct Growing;

impl Transitions for Growing {
    type State = usize;
    type Action = ();

    fn first(&self) -> Vec<usize> {
        vec![0, 1, 2]
    }

    fn next(&self, _: &usize, enabled: &mut Enabled<'_, Self>) {
        enabled.add((), |count| *count = 2.min(*count + 1));
    }
}

fn require(holds: bool) -> InvariantResult {
    if holds { Ok(()) } else { violated("the table says so") }
}

fn agree(_: &Table, nodes: &Nodes<Table>) -> InvariantResult {
    require(nodes[0].state != 2 || nodes[1].state == 2)
}

/// The number of kinds of invariant that `with_invariant` knows.
const INVARIANTS: usize = 8;

fn with_invariant(scenario: Scenario<Table>, kind: usize) -> Scenario<Table> {
    let (name, description) = ("it", "It holds.");
    let invariant = match kind {
        0 => Invariant::node(name, description, |_, _, node| require(node.state != 2)),
        1 => Invariant::nodes(name, description, |_, nodes| {
            require(nodes[0].state + nodes[1].state != 3)
        }),
        2 => Invariant::world(name, description, |_, world| {
            require(world.mail[0].envelopes().len() < 2)
        }),
        3 => Invariant::history(name, description, 0_u8, |events, observed| {
            *events += u8::from(matches!(observed, Observed::Event { .. }));
            require(*events < 2)
        }),
        4 => Invariant::quiescent(name, description, agree),
        5 => Invariant::recovers(name, description, RecoveryConfig::default(), agree),
        6 => Invariant::converges(name, description, 60.s(), agree),
        _ => {
            let count = Mapping::<Table, _>::world(|_, world| {
                world.nodes.iter().filter(|node| node.state == 2).count()
            });
            return scenario.refines(Growing, count);
        }
    };
    scenario.invariant(invariant)
}

/// Returns a random protocol whose exchanges of messages end, and whose timers overlap with the
/// simulator's latencies and faults.
fn table(runner: &mut TestRunner, clocks: bool) -> Table {
    let mut table = tables(clocks).new_tree(runner).expect("a table").current();
    for (index, rule) in table.messages.iter_mut().enumerate() {
        let is_later = |(_, message): &(u8, u8)| usize::from(*message) > index % 3;
        rule.effects.iter_mut().for_each(|effect| effect.sends.retain(is_later));
    }
    let rules = [&mut table.messages, &mut table.timers, &mut table.inputs].into_iter().flatten();
    rules.flat_map(|rule| &mut rule.effects).for_each(|effect| effect.panics = false);
    Table { delays: (1.ms(), 400.ms()), ..table }
}

/// Returns the valid scenarios of all combinations.
fn scenarios() -> Vec<Scenario<Table>> {
    let mut runner = TestRunner::deterministic();
    let mut all = Vec::new();
    for links in [Links::Unordered, Links::Fifo, Links::Set] {
        // The last kind of fault is clock skew.
        for faults in FAULTS.map(Some).into_iter().chain([None]) {
            for case in 0..3 * 3 * INVARIANTS {
                let constraint = case % 3;
                let timing = case / 3 % 3;
                let invariant = case / 9;
                let name = format!("{links:?}, {faults:?}, {constraint}, {timing}, {invariant}");
                let mut config = SimulationConfig::default().lasts(3.s(), 0.s()).repeats(false);
                config.steps = 60;
                let mut scenario = Scenario::new(&name, table(&mut runner, faults.is_none()), 2)
                    .links(links)
                    .faults(faults.unwrap_or(Faults::NONE))
                    .client([(To::Any, 1)])
                    .simulation(config);
                if faults.is_none() {
                    let of = vec![NodeId(0), NodeId(1)];
                    scenario = scenario.clocks(Clocks { of, until: 2, apart: 1, tick: 200.ms() });
                }
                scenario = match constraint {
                    0 => scenario,
                    1 => scenario.node_constraint("n1 avoids state 1", |_, me, node| {
                        me == NodeId(0) || node.state != 1
                    }),
                    _ => scenario.constraint("at most 3 messages", |_, world| {
                        world.mail.iter().map(|mailbox| mailbox.envelopes().len()).sum::<usize>()
                            <= 3
                    }),
                };
                scenario = match timing {
                    0 => scenario,
                    1 => scenario.lost_only_when_down(),
                    _ => scenario.timers_wait_for(
                        "0 waits",
                        |timer| *timer == 0,
                        |me, message| message.to == me,
                    ),
                };
                let scenario = with_invariant(scenario, invariant);
                all.extend(scenario.validate().is_ok().then_some(scenario));
            }
        }
    }
    all
}

/// Returns the steps of a run that no invariant ends.
fn steps_of(scenario: &Scenario<Table>, run: u64) -> Vec<Step<Table>> {
    record(scenario, &plan_of(scenario, 1, run), (1, run), Some("no-panic")).1
}

/// Returns the number of steps at the start of a trace that only record the nodes' first choices.
fn starts(scenario: &Scenario<Table>) -> usize {
    if scenario.protocol.starts.len() > 1 { scenario.nodes } else { 0 }
}

/// Returns how many of `steps` a search of the scenario could take in turn.
fn explorable(scenario: &Scenario<Table>, steps: &[Step<Table>]) -> usize {
    let is_explorable = |index: &usize| {
        let state = replay_all(scenario, &steps[..*index]).expect("the earlier steps are enabled");
        let enabled = state.acts(scenario, &mut BTreeSet::new());
        is_within_constraints(scenario, &state.world)
            && enabled
                .iter()
                .any(|step| (step.node, &step.act) == (steps[*index].node, &steps[*index].act))
    };
    (starts(scenario)..steps.len()).find(|index| !is_explorable(index)).unwrap_or(steps.len())
}

#[test]
fn exploration_could_take_every_simulated_step() {
    for (index, scenario) in (0..).zip(scenarios()) {
        let mut larger = scenario.clone();
        let Faults { crashes, restarts, wipes, drops, duplicates } = &mut larger.faults;
        // Crashes without any restart are limited in simulation too.
        let crashes = (*restarts + *wipes > 0).then_some(crashes);
        for budget in [restarts, wipes, drops, duplicates].into_iter().chain(crashes) {
            *budget = if *budget > 0 { Faults::ANY } else { 0 };
        }
        larger.clocks.until = u64::MAX;
        for run in (4 * index..4 * (index + 1)).flat_map(|run| {
            [Sampler::Timed, Sampler::Paced, Sampler::Tail].map(|sampler| sampler.run_number(run))
        }) {
            let mut steps = steps_of(&scenario, run);
            steps.truncate(20);
            let taken = explorable(&larger, &steps);
            assert_eq!(steps.get(taken), None, "{}: run {run}: {steps:#?}", scenario.name);
        }
    }
}

#[test]
fn every_kind_of_explored_step_is_simulated() {
    for scenario in scenarios() {
        let mut missing = Vec::new();
        for run in 0..10 {
            let steps = walk(&scenario, (1, run), 3);
            let taken = &steps[starts(&scenario)..explorable(&scenario, &steps)];
            // A run records a tick only when a handler reads the clock.
            missing
                .extend(taken.iter().map(|step| step.act.clone()).filter(|act| *act != Act::Tick));
        }
        for sampler in SAMPLERS {
            let mut missing = missing.clone();
            for run in 0..RUNS {
                if missing.is_empty() {
                    break;
                }
                let steps = &steps_of(&scenario, sampler.run_number(run))[starts(&scenario)..];
                missing.retain(|act| {
                    steps.iter().all(|step| discriminant(&step.act) != discriminant(act))
                });
            }
            assert_eq!(missing, [], "{}, {sampler:?}", scenario.name);
        }
    }
}

#[test]
fn simulation_finds_the_violations_that_are_within_five_steps() {
    let mut violated = 0;
    let mut missed = [Vec::new(), Vec::new()];
    for scenario in scenarios() {
        let limits = Limits { states: Some(5_000), ..Limits::default() };
        let mut explored = run_search(&scenario.clone().depth(DEPTH), &limits);
        let Some(found) = explored.found.pop() else { continue };
        violated += 1;
        for (sampler, missed) in SAMPLERS.into_iter().zip(&mut missed) {
            let simulated =
                simulate_with(&scenario, &Campaign::new(RUNS, 1), sampler, &mut NoObserver);
            match simulated.expect("a valid scenario").failure {
                Some(failure) => {
                    assert!(failure.replays, "{}: {:?}", scenario.name, failure.violation)
                }
                None => {
                    let steps: Vec<String> = found.trace.iter().map(Step::to_string).collect();
                    missed.push(format!("{}: {}", scenario.name, steps.join("; ")));
                }
            }
        }
    }
    for (sampler, missed) in SAMPLERS.into_iter().zip(missed) {
        let summary = format!(
            "{sampler:?}: {} of {violated} were missed:\n{}",
            missed.len(),
            missed.join("\n")
        );
        assert!(violated > 500 && missed.len() * 100 <= violated, "{summary}");
        println!("{summary}");
    }
}

#[test]
fn a_shrunk_run_has_no_more_permanent_crashes_than_the_budget() {
    let mut runner = TestRunner::deterministic();
    let mut violated = 0;
    for case in 0..200 {
        // Crashing both nodes is often the shortest way to violate this.
        let serves = Invariant::<Table>::nodes("serves", "Some node serves.", |_, nodes| {
            require(nodes.iter().any(|node| node.up && node.state != 2))
        });
        let scenario = Scenario::new("table", table(&mut runner, false), 2)
            .faults(CRASH)
            .client([(To::Any, 1)])
            .invariant(serves);
        let origin = Origin::sampled(&scenario, 1, case);
        let mut steps = steps_of(&scenario, case);
        steps.truncate(100);
        let effort = Effort::default();
        // A run without a violation cannot be shrunk.
        if let Ok(shrunk) =
            shrink(&scenario, &steps, "serves", Some(&origin), effort, &mut NoObserver)
        {
            violated += 1;
            let crashes = shrunk.trace.iter().filter(|step| step.act == Act::Crash).count();
            assert!(crashes <= 1, "case {case}: {:#?}", shrunk.trace);
        }
    }
    assert!(violated >= 50, "only {violated} runs were shrunk");
}
