//! Checks that the specifications have the state counts and depths that TLC finds. The gallery's
//! page in the manual cites the source of each count. TLC's depth includes the initial state.

use splitbrain::catalog::Request;
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::report::ExploreReport;
use splitbrain_gallery::catalog;
use test_support::compare::threads::on_any_threads;
use test_support::deadline::TimedCommand;

const PAGE: &str = include_str!("../README.md");

/// Explores `SPECIFICATION SCENARIO [PARAMETER=VALUE…] [BUG]`.
fn explore(spec: &str) -> ExploreReport {
    let words: Vec<&str> = spec.split(' ').collect();
    let mut request = Request { scenario: words[1].to_string(), ..Request::default() };
    for word in &words[2..] {
        match word.split_once('=') {
            Some((name, value)) => {
                request.parameters.insert(name.to_string(), value.parse().expect("a number"));
            }
            None => request.bug = Some(word.to_string()),
        }
    }
    let catalog = catalog();
    let model = catalog.model(words[0]).expect("a specification");
    let limits = Limits { threads: 2, ..Limits::default() };
    model.explore(&request, &limits, &mut NoObserver).expect("a valid scenario")
}

/// Checks that each scenario passes with the given state count and depth, and that the docs agree.
fn assert_counts(rows: &[(&str, &str, Option<u32>)]) {
    for &(spec, states, depth) in rows {
        let report = explore(spec);
        assert!(report.verdict.holds() && report.exhausted, "{spec}: {}", report.verdict);
        assert_eq!(report.states.to_string(), states.replace(',', ""), "{spec}");
        assert_eq!(depth.and(Some(report.depth + 1)), depth, "{spec}");
        let row = format!("| {states} / {} |", report.depth + 1);
        assert!(PAGE.contains(&row), "{spec}: models/gallery/README.md lacks {row}");
    }
}

/// The invariant that breaks, and in how many steps.
fn first_violation(spec: &str) -> (String, usize) {
    let found = explore(spec).counterexamples.remove(0);
    (found.invariant, found.steps)
}

#[test]
fn the_rings_have_the_published_counts() {
    assert_counts(&[
        ("chang-roberts small", "137", Some(10)),
        // Its manifest says 10. The two recorded runs of TLC with one worker say 9.
        ("ewd840 small", "302", Some(9)),
        ("ewd998 large", "1,520,618", Some(59)),
    ]);
}

#[test]
fn the_transactions_have_the_published_counts() {
    assert_counts(&[
        ("snapshot-store small", "28,305", Some(17)),
        ("percolator small", "1,722", Some(22)),
    ]);
    assert_eq!(explore("snapshot-store small").transitions + 1, 314_965, "generated states");
}

#[test]
fn both_mutex_models_have_the_published_counts() {
    assert_counts(&[
        ("lamport-mutex small", "10,209", Some(31)),
        ("lamport-mutex large", "724,274", Some(61)),
        ("lamport-nodes small", "10,209", Some(31)),
    ]);
}

#[test]
fn the_broadcast_has_the_published_counts() {
    assert_counts(&[("byzantine-broadcast small", "14,424", Some(7))]);
}

#[test]
fn the_commits_have_the_published_counts() {
    assert_counts(&[
        ("nonblocking-commit small", "4,284", Some(19)),
        ("nonblocking-commit blocking", "54,944", Some(21)),
        ("paxos-commit small", "545", Some(12)),
        ("paxos-commit large", "1,321,761", Some(28)),
    ]);
}

#[test]
fn mongodb_has_the_published_counts() {
    assert_counts(&[
        ("commit-point heartbeat", "9,177", None),
        ("commit-point sync-source", "7,402", None),
        ("logless-reconfig small", "2,644", Some(11)),
        ("logless-reconfig three-versions", "17,156", Some(14)),
    ]);
}

#[test]
fn epaxos_has_the_published_counts() {
    assert_counts(&[
        ("epaxos small", "115", None),
        ("epaxos two-ballots", "1,135", None),
        ("epaxos three-replicas", "2,302", None),
        ("epaxos two-commands", "12,385", None),
        ("epaxos four-replicas", "45,509", None),
    ]);
}

#[test]
fn zab_has_the_published_counts() {
    assert_counts(&[
        ("zab small", "15,497", Some(38)),
        ("zab restarts", "53,666", Some(38)),
        ("zab large", "251,332", Some(43)),
    ]);
}

/// Nobody has published these. They are from TLC 2.18 on the original modules.
#[test]
fn other_constants_give_the_counts_of_tlc() {
    assert_counts(&[
        ("commit-point heartbeat symmetry=0", "52,591", Some(21)),
        ("logless-reconfig small view=0", "2,844", Some(11)),
        ("logless-reconfig small symmetry=0", "10,015", Some(11)),
        ("zab small symmetry=0", "30,993", Some(38)),
    ]);
}

/// The first three are published with their specifications. TLC finds the fourth in the same number
/// of steps. The last two have more than `T` faulty processes.
#[test]
fn known_violations_are_found() {
    for (spec, invariant, steps) in [
        ("commit-point sync-source learns-by-heartbeat", "commit-point-stays", 7),
        ("commit-point sync-source servers=5", "commit-point-stays", 9),
        ("nonblocking-commit small simple-broadcast", "ac5", 4),
        ("percolator small optimistic=0 pessimistic=2", "commit-consistency", 22),
        ("byzantine-broadcast small faulty=2", "relay", 2),
        ("byzantine-broadcast small faulty=2 broadcasts=0", "unforgeability", 2),
    ] {
        assert_eq!(first_violation(spec), (invariant.to_string(), steps), "{spec}");
    }
}

#[test]
fn every_scenario_and_bug_has_the_same_report_on_any_number_of_threads() {
    for model in catalog().models() {
        let scenarios = model.scenarios().iter().map(|info| (info.name, None));
        let bugs = model.bugs().iter().map(|bug| (bug.explored.0, Some(bug.name.to_string())));
        for (scenario, bug) in scenarios.chain(bugs) {
            let request = Request { scenario: scenario.to_string(), bug, ..Request::default() };
            let limits = Limits { states: Some(5_000), ..Limits::default() };
            on_any_threads(&format!("{} {request:?}", model.name()), &limits, |limits| {
                model.explore(&request, limits, &mut NoObserver).expect("a valid scenario")
            });
        }
    }
}

/// The exit code of the program, and all that it prints.
fn gallery(line: &str) -> (Option<i32>, String) {
    let mut program = std::process::Command::new(env!("CARGO_BIN_EXE_gallery"));
    let output =
        program.args(line.split(' ')).arg("--no-progress").output_in_time().expect("it runs");
    (
        output.status.code(),
        String::from_utf8([output.stdout, output.stderr].concat()).expect("text"),
    )
}

#[test]
fn the_program_takes_constants_as_flags() {
    for (line, code, expected) in [
        ("explore zab", 0, "15,497"),
        ("explore epaxos --replicas 3", 0, "2,302"),
        ("explore commit-point --bug learns-by-heartbeat --no-save", 1, "commit-point-stays"),
        ("explore byzantine-broadcast --processes 3", 2, "--processes 4"),
        ("explore zab --servers 9", 2, "from 2 to 5"),
    ] {
        let (exit_code, printed) = gallery(line);
        assert!(
            exit_code == Some(code) && printed.contains(expected),
            "{line}: {exit_code:?}\n{printed}"
        );
    }
}

#[test]
fn the_page_links_every_specification() {
    for model in catalog().models() {
        let link = format!("](src/{}.rs)", model.name().replace('-', "_"));
        assert!(PAGE.contains(&link), "{link}");
    }
}
