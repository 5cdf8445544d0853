//! Every kind of fault exposes a bug: a campaign with only that kind finds it, the same campaign
//! without the fault finds nothing, and the correct protocol passes both.
//!
//! `GOLDENS=write cargo test --features thorough exposed` writes the table in tests/tables/faults.md.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::thread;

use splitbrain::catalog::{Model, build};
use splitbrain::simulate::{Fault, FaultKinds, Latency, Plan, plan_of, run};
use splitbrain::{Protocol, Scenario, Units};
use test_support::golden::golden;

use rows::{baseline, faults, kinds};

mod rows;

const PAGE: &str = "tests/tables/faults.md";

/// The number of runs in a campaign.
const RUNS: u64 = 12;

/// The first failing run, counted from 1, and the invariant that it violates.
type Failure = Option<(u64, String)>;

/// Finds the first failure in a campaign, with or without the bug.
type FindFailure = dyn Fn(bool, &Campaign) -> Failure + Send + Sync;

/// A bug and the way to search for it.
struct Subject {
    /// The protocol that has the bug.
    protocol: String,
    /// A description of the bug.
    description: String,
    /// The invariant that it violates.
    expected: String,
    /// Finds its first failure.
    first: Box<FindFailure>,
}

/// The source of a row's plans.
#[derive(Clone)]
enum Campaign {
    /// All runs use this plan.
    Given(Box<Plan>),
    /// Each run samples a plan with these fault kinds. Latency is fixed at one millisecond, so that
    /// nothing else can cause the failure.
    Sampled(FaultKinds),
}

fn first_failure<P: Protocol>(
    scenario: &Scenario<P>,
    campaign: &Campaign,
) -> Option<(u64, String)> {
    (0..RUNS).find_map(|number| {
        let plan = match campaign {
            Campaign::Given(plan) => {
                assert_eq!(plan.validate_for(scenario), Ok(()), "{}: {plan}", scenario.name);
                (**plan).clone()
            }
            Campaign::Sampled(kinds) => {
                let mut only = scenario.clone();
                let config = only.simulation_config().clone().fault_kinds(*kinds).repeats(false);
                only = only.simulation(config);
                Plan { latency: Latency::Constant(1.ms()), ..plan_of(&only, 1, number) }
            }
        };
        let violation = run(scenario, &plan, number).violation?;
        Some((number + 1, violation.invariant))
    })
}

fn subject<P: Protocol>(
    protocol: &str,
    description: &str,
    expected: &str,
    faulty: Scenario<P>,
    correct: Scenario<P>,
) -> Subject {
    let first = move |is_faulty: bool, campaign: &Campaign| {
        first_failure(if is_faulty { &faulty } else { &correct }, campaign)
    };
    let protocol = protocol.to_string();
    let description = description.to_string();
    let expected = expected.to_string();
    Subject { protocol, description, expected, first: Box::new(first) }
}

/// A bug in a toy protocol, given the scenario with and without it.
fn toy<P: Protocol>(description: &str, faulty: Scenario<P>, correct: Scenario<P>) -> Subject {
    let expected = faulty.invariants[0].name;
    subject(&format!("toy `{}`", faulty.name), description, expected, faulty, correct)
}

/// A bug of the catalog, in the scenario whose simulation exposes it.
fn catalog_bug<M: Model>(model: &M, bug: &str) -> Subject {
    let info = model.bugs().iter().find(|info| info.name == bug).expect("it is listed");
    let (scenario, settings) = info.simulated;
    let given: BTreeMap<String, u64> =
        settings.iter().map(|(name, value)| ((*name).to_string(), *value)).collect();
    let built = |bug| build(model, scenario, bug, &given).expect("it is listed");
    let protocol = format!("`{}`: {bug}", model.name());
    subject(&protocol, info.about, info.invariant, built(Some(bug)), built(None))
}

/// A kind of fault, and a bug that it exposes.
struct Row {
    kind: &'static str,
    effect: &'static str,
    with: Campaign,
    without: Campaign,
    subject: Subject,
}

/// Checks a row, and returns the first failing run.
fn check_row(row: &Row) -> Result<u64, String> {
    let Row { kind, with, without, subject, .. } = row;
    let Subject { protocol, expected, first, .. } = subject;
    if let Some((run, invariant)) = first(true, without) {
        return Err(format!("{kind}: without it, run {run} of {protocol} breaks {invariant}"));
    }
    if let Some((run, invariant)) = first(false, with) {
        return Err(format!(
            "{kind}: without the mistake, run {run} of {protocol} breaks {invariant}"
        ));
    }
    match first(true, with) {
        Some((run, invariant)) if invariant == *expected => Ok(run),
        other => Err(format!("{kind}: in {protocol} not {expected} is found, but {other:?}")),
    }
}

fn table(page: &mut String, rows: &[Row]) -> Vec<String> {
    page.push_str("| kind | what it does | the bug it exposes | what is wrong there | breaks | found in run |\n");
    page.push_str("|---|---|---|---|---|---|\n");
    let mut errors = Vec::new();
    // The rows are independent, so they run in parallel.
    let runs: Vec<Result<u64, String>> = thread::scope(|threads| {
        let handles: Vec<_> = rows.iter().map(|row| threads.spawn(|| check_row(row))).collect();
        handles.into_iter().map(|row| row.join().expect("a campaign does not panic")).collect()
    });
    for (row, run) in rows.iter().zip(runs) {
        let Subject { protocol, description, expected, .. } = &row.subject;
        let (kind, effect) = (row.kind, row.effect);
        let run = run.unwrap_or_else(|error| {
            errors.push(error);
            0
        });
        writeln!(page, "| {kind} | {effect} | {protocol} | {description} | {expected} | {run} |")
            .expect("text");
    }
    errors
}

fn page() -> String {
    let mut page = format!(
        "# What each kind of fault exposes\n\n\
         `GOLDENS=write cargo test --features thorough exposed` writes this page, and the same test checks \
         it against the simulator.\n\n\
         Each row names a bug that {RUNS} runs with only that kind of fault find. The same runs \
         without the fault find nothing, and the protocol without the bug passes with it. The \
         bugs come from the catalog ([bugs.md](bugs.md)) or from toy protocols \
         (`tests/thorough/simulate/network_bugs.rs`, `crash_bugs.rs`).\n\n\
         ## Faults in an explicit plan\n\n"
    );
    let mut errors = table(&mut page, &faults());
    page.push_str(
        "\n## Randomly sampled fault kinds\n\n\
         Each run samples a plan with only that kind of fault. Messages take one millisecond, \
         unless the network is sampled too.\n\n",
    );
    errors.extend(table(&mut page, &kinds()));
    assert!(errors.is_empty(), "{}", errors.join("\n"));
    page
}

#[test]
fn each_kind_of_fault_exposes_the_bug_that_the_page_lists() {
    let page = page();
    golden(PAGE, &page);
}

/// Returns the name of a fault in plans. A new fault does not compile until it has a name here, and
/// does not pass until it has a row.
fn name(fault: &Fault) -> &'static str {
    match fault {
        Fault::Isolate(_) => "isolate",
        Fault::Split(_) => "split",
        Fault::Bridge { .. } => "bridge",
        Fault::OneWay { .. } => "one-way",
        Fault::Circle { .. } => "circle",
        Fault::SlowNode { .. } => "slow-node",
        Fault::SlowLink { .. } => "slow-link",
        Fault::Pause(_) => "pause",
        Fault::Crash(_) => "crash",
        Fault::Wipe(_) => "wipe",
        Fault::PowerCut(_) => "power-cut",
        Fault::Jump { .. } => "jump",
        Fault::Stuck(_) => "stuck",
        Fault::Smear { .. } => "smear",
        Fault::Hold { .. } | Fault::Stall { .. } => unreachable!("only programs have it"),
    }
}

#[test]
fn every_fault_and_every_kind_has_a_row_that_isolates_it() {
    let rows = faults();
    let mut names = BTreeSet::new();
    for row in &rows {
        let (Campaign::Given(with), Campaign::Given(without)) = (&row.with, &row.without) else {
            panic!("{}: by hand", row.kind)
        };
        let own: BTreeSet<&str> = with.faults.iter().map(|timed| name(&timed.fault)).collect();
        assert!(own.len() <= 1 && without.faults.is_empty(), "{}", row.kind);
        names.extend(own);
        // Exactly one thing differs.
        let recovery = Plan { stormy: with.stormy, ..baseline() };
        let differs = [
            !with.faults.is_empty(),
            with.loss != recovery.loss,
            with.duplication != recovery.duplication,
            with.latency != recovery.latency,
            with.network != recovery.network,
            with.clocks != recovery.clocks,
            with.workload != recovery.workload,
        ];
        assert_eq!(differs.iter().filter(|differs| **differs).count(), 1, "{}", row.kind);
    }
    assert_eq!(names.len(), 14, "{names:?}");
    assert!(names.iter().all(|name| rows.iter().any(|row| row.kind == *name)), "{names:?}");
    for row in kinds() {
        let Campaign::Sampled(kinds) = row.with else { panic!("{}: drawn", row.kind) };
        let on = enabled_kinds(kinds);
        assert_eq!(on, [row.kind], "{}", row.kind);
    }
    let every = FaultKinds { wipes: true, patterns: true, slow: true, ..FaultKinds::ALL };
    let every = FaultKinds { waves: true, corrections: true, networks: true, power: true, ..every };
    let rows: Vec<&str> = kinds().iter().map(|row| row.kind).collect();
    assert_eq!(enabled_kinds(every), rows, "every kind");
}

/// Returns the enabled kinds. A new kind does not compile until it is listed here.
fn enabled_kinds(kinds: FaultKinds) -> Vec<&'static str> {
    let FaultKinds {
        loss,
        duplication,
        partitions,
        pauses,
        crashes,
        wipes,
        clocks,
        patterns,
        slow,
        waves,
        corrections,
        networks,
        power,
    } = kinds;
    let all = [
        (loss, "loss"),
        (duplication, "duplication"),
        (partitions, "partitions"),
        (pauses, "pauses"),
        (crashes, "crashes"),
        (wipes, "wipes"),
        (clocks, "clocks"),
        (patterns, "patterns"),
        (slow, "slow"),
        (waves, "waves"),
        (corrections, "corrections"),
        (networks, "networks"),
        (power, "power"),
    ];
    all.into_iter().filter_map(|(is, name)| is.then_some(name)).collect()
}
