//! A search gives the same result on disk, from checkpoints, and with any number of workers.

mod records;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicU8, Ordering};

use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::engine::{NoObserver, Observer};
use splitbrain::explore::{Exploration, Limits, SearchStats, explore};
use splitbrain::report::ExploreReport;
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Scenario, Units, data};
use test_support::compare::modes::{Interrupter, assert_same_in_every_mode, with_workers};
use test_support::each::with_each;
use test_support::effort;
use test_support::engine::edited;
use test_support::engine::run_search;
use test_support::files::{contents, read_text};
use test_support::golden::{first_clause, pin, pin_masked};
use test_support::skipped::Skipped;

/// Returns the comparable part of a report. With symmetry, another state may represent the same
/// class, and another trace may lead to the same violation.
fn comparable(report: ExploreReport, limits: &Limits) -> String {
    if limits.symmetry_from == Some(0) && !report.counterexamples.is_empty() {
        let target = report
            .counterexamples
            .iter()
            .find(|found| Some(&found.invariant) == limits.only.as_ref());
        return format!("{:?}", target.map(|found| found.steps));
    }
    format!(
        "{:?}",
        ExploreReport { searched: SearchStats::default(), facts: Default::default(), ..report }
    )
}

/// Returns the size of the largest search to compare. With a lower limit, some models have none.
fn max_states() -> usize {
    effort::by_size(5_500, 5_500, 25_000)
}

/// Returns false if the scenario is too large to compare.
fn compare(model: &dyn AnyModel, request: &Request, limits: &Limits, skipped: &Skipped) -> bool {
    let search = |limits: &Limits, observer: &mut dyn Observer| {
        model.explore(request, limits, observer).expect("it is listed")
    };
    let limited = Limits { states: Some(max_states()), ..limits.clone() };
    let report = search(&limited, &mut NoObserver);
    if report.completed.is_some() || report.verdict.exit_code() == 3 {
        let bug = request.bug.as_ref().map_or(String::new(), |bug| format!(" --bug {bug}"));
        let depth = request.depth.map_or(String::new(), |depth| format!(" --depth {depth}"));
        skipped.add(format!("{} {}{bug}{depth}", model.name(), request.scenario));
        return false;
    }
    for symmetry_from in [Some(usize::MAX), Some(0)] {
        let limits = Limits { symmetry_from, ..limits.clone() };
        let symmetry = || search(&limits, &mut NoObserver).searched.symmetry;
        if symmetry_from != Some(0)
            || matches!(symmetry(), splitbrain::explore::Symmetry::Found { .. })
        {
            let name = format!("{} {request:?} {symmetry_from:?}", model.name());
            assert_same_in_every_mode(&name, report.states, &limits, &|limits, observer| {
                comparable(search(limits, observer), limits)
            });
        }
    }
    true
}

#[test]
#[ignore = "slow"]
fn small_scenarios_of_every_model_give_the_same_result_in_every_mode() {
    let skipped = Skipped::default();
    with_each(crate::catalog().models(), |model| {
        let explored = test_support::engine::narrow_scenarios(model, Engine::Explore);
        let compare_to_depth = |scenario: &str, depth| {
            let request = Request { scenario: scenario.to_string(), depth, ..Request::default() };
            compare(model, &request, &Limits::default(), &skipped)
        };
        let scenarios = effort::sample(explored).filter(|info| compare_to_depth(info.name, None));
        let bugs = model.bugs().iter().filter(|bug| {
            let scenario = bug.explored.0.to_string();
            let name = Some(bug.name.to_string());
            let limits = Limits { only: Some(bug.invariant.to_string()), ..Limits::default() };
            compare(
                model,
                &Request { scenario, bug: name, ..Request::default() },
                &limits,
                &skipped,
            )
        });
        let comparable = scenarios.count() + bugs.take(if effort::deep() { 2 } else { 1 }).count();
        // If all are too large, the first levels of one are compared.
        let first = model.first_for(Engine::Explore).expect("a scenario to explore").name;
        let mut depths = (3..=6).rev();
        let comparable = comparable > 0 || depths.any(|depth| compare_to_depth(first, Some(depth)));
        assert!(comparable, "no search of {} is small enough to compare", model.name());
    });
    skipped.assert_listed("modes", max_states());
}

/// Nodes that count to three independently, in steps of one or of `STRIDE`.
#[data(Saved)]
struct Counting {
    reads_stride: bool,
}

static STRIDE: AtomicU8 = AtomicU8::new(1);

impl Protocol for Counting {
    type State = u8;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        out.set_timer((), 1.ms());
        0
    }

    fn on_message(&self, _: &mut u8, _: NodeId, (): (), _: &mut Outbox<Self>) {}

    fn on_timeout(&self, number: &mut u8, (): (), out: &mut Outbox<Self>) {
        *number += if self.reads_stride { STRIDE.load(Ordering::Relaxed) } else { 1 };
        if *number < 3 {
            out.set_timer((), 1.ms());
        }
    }
}

fn counting(nodes: usize) -> Scenario<Counting> {
    Scenario::new("counting", Counting { reads_stride: false }, nodes)
}

fn checkpoint_in(folder: &Path) -> Limits {
    Limits { checkpoint: Some(folder.to_path_buf()), ..Limits::default() }
}

#[test]
#[ignore = "slow"]
fn states_that_outgrow_memory_go_to_disk() {
    let folder = tempfile::tempdir().expect("a folder");
    let limits = Limits { bytes: Some(8 << 20), ..Limits::default() };
    let search = |spill: Option<&Path>| {
        let limits = Limits { spill: spill.map(Path::to_path_buf), ..limits.clone() };
        run_search(&counting(10), &limits)
    };
    assert!(!search(None).exhausted);
    let Exploration { states, transitions, searched, .. } = search(Some(folder.path()));
    assert_eq!((states, transitions, searched.on_disk), (1 << 20, 30 << 18, true));
    let file = folder.path().join("file");
    fs::write(&file, "").expect("written");
    let verdict = search(Some(&file)).verdict;
    assert_eq!(verdict.exit_code(), 3, "{verdict}");
    let text = verdict.to_string();
    pin(text.split_once(&file.display().to_string()).expect(&text).0.trim_end());
}

#[test]
fn every_damaged_byte_is_refused_and_changes_nothing() {
    let folder = tempfile::tempdir().expect("a folder");
    let search = || explore(&counting(1), &checkpoint_in(folder.path()), &mut NoObserver);
    search().expect("a valid scenario");
    let file = folder.path().join("by-name.states");
    let intact = fs::read(&file).expect("the archive");
    // An archive that the search would open later, or never, is also verified first.
    let later = folder.path().join("symmetric-0.states");
    let mut errors = BTreeSet::new();
    for (file, offset) in (0..intact.len()).map(|offset| (&file, offset)).chain([(&later, 30)]) {
        let mut bytes = intact.clone();
        bytes[offset] ^= 1 << (offset % 8);
        fs::write(file, bytes).expect("written");
        let before = contents(folder.path());
        let error = search().map(|explored| explored.states).expect_err(&format!("byte {offset}"));
        errors.insert(first_clause(&error));
        assert!(contents(folder.path()) == before, "byte {offset}");
        fs::write(file, &intact).expect("written");
    }
    pin_masked(&Vec::from_iter(errors).join("\n"));
}

#[test]
fn a_damaged_archive_says_how_to_resume_from_its_last_good_checkpoint() {
    let folder = tempfile::tempdir().expect("a folder");
    let resumed = || {
        let mut observer = Interrupter::after(usize::MAX);
        let explored = explore(&counting(6), &checkpoint_in(folder.path()), &mut observer)?;
        assert_eq!((explored.states, explored.transitions), (4_096, 18_432));
        Ok::<_, String>(observer.resumed)
    };
    assert_eq!([resumed(), resumed()], [Ok(vec![]), Ok(vec![4_096])]);
    let file = folder.path().join("by-name.states");
    let mut bytes = fs::read(&file).expect("the archive");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&file, &bytes).expect("written");
    let error = resumed().expect_err("it is damaged");
    let size =
        error.split("truncate -s ").nth(1).and_then(|rest| rest.split(' ').next()?.parse().ok());
    fs::write(&file, &bytes[..size.expect(&error)]).expect("written");
    let [states] = resumed().expect("it is repaired")[..] else { panic!("it resumes once") };
    assert!((1_000..3_000).contains(&states), "{error}");
    assert!(error.replace(',', "").contains(&format!("{states} ")), "{error}");
}

#[test]
fn a_checkpoint_that_does_not_fit_in_memory_is_not_loaded() {
    let folder = tempfile::tempdir().expect("a folder");
    let search = |bytes| {
        let limits = Limits { bytes, ..checkpoint_in(folder.path()) };
        let limits = Limits { symmetry_from: Some(usize::MAX), ..limits };
        run_search(&counting(8), &limits)
    };
    assert!(search(None).exhausted);
    let before = contents(folder.path());
    let verdict = search(Some(1 << 18)).verdict;
    pin(&first_clause(&verdict));
    assert!(contents(folder.path()) == before);
    assert!(search(Some(1 << 21)).exhausted);
}

#[test]
fn the_checkpoint_of_another_search_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let limits = checkpoint_in(folder.path());
    let scenario = Scenario::new("counting", Counting { reads_stride: true }, 3);
    run_search(&scenario, &limits);
    // Bytes that a kill left after the last checkpoint are kept too.
    let archive = File::options().append(true).open(folder.path().join("by-name.states"));
    archive.and_then(|mut file| io::Write::write_all(&mut file, &[1; 5])).expect("written");
    let refused = |scenario: &Scenario<Counting>, limits: &Limits| {
        let before = contents(folder.path());
        let error = explore(scenario, limits, &mut NoObserver).expect_err("it is refused");
        assert!(contents(folder.path()) == before, "{error}");
        error.to_string()
    };
    // The value after a key of `search.txt` may be a hash.
    let pin_up_to = |key: &str, error: String| pin(error.split_once(key).expect(&error).0);
    pin_up_to("settings of the scenario: ", refused(&counting(3), &limits));
    pin(&refused(&edited(scenario.clone(), |it| it.depth = Some(2)), &limits));
    pin(&refused(&scenario, &Limits { keep_obsolete: true, ..limits.clone() }));
    pin(&refused(&scenario, &Limits { reference: true, ..limits.clone() }));
    STRIDE.store(2, Ordering::Relaxed);
    pin(&refused(&scenario, &limits));
    STRIDE.store(1, Ordering::Relaxed);
    let file = folder.path().join("search.txt");
    let text = read_text(&file);
    for line in ["version: ", "build of the program: "] {
        fs::write(&file, text.replace(line, &format!("{line}9"))).expect("written");
        pin_up_to(&format!("{line}9"), refused(&scenario, &limits));
    }
}

#[test]
fn workers_with_different_searches_are_refused() {
    let search = |limits: &Limits, observer: &mut dyn Observer| {
        let me = limits.peers.as_ref().expect("workers").me();
        explore(&counting(2 + me), limits, observer).expect_err("they differ")
    };
    let error = with_workers(2, &search, &Limits::default(), &mut NoObserver);
    pin(error.to_string().split(':').next().expect("a message"));
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn a_check_in_a_test_is_inconclusive_under_a_resource_limit() {
    // The limit is far above the program's own size, so the search's byte count is what ends it.
    let child =
        test_support::child::in_limited_child("-d 400000", &[], a_large_check_runs_out_of_memory);
    let Some((code, printed)) = child else { return };
    assert!(code == Some(0) && printed.contains("1 passed"), "{printed}");
}

#[cfg(target_os = "linux")]
fn a_large_check_runs_out_of_memory() {
    use splitbrain::report::StopReason;
    let checked = counting(20).explore();
    assert_eq!(checked.verdict.exit_code(), 3, "{}", checked.verdict);
    let stop = &checked.facts().stop;
    // `Other` comes from the observer, whose only limit here is the size of the process.
    assert!(matches!(stop, Some(StopReason::MemoryLimit(_) | StopReason::Other(_))));
}
