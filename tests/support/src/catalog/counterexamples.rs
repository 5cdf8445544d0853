//! Checks that every saved counterexample violates its invariant as recorded, and no longer does
//! without its bug. `tests/schema/schema.rs` checks the files against the schema.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use splitbrain::catalog::Catalog;
use splitbrain::internal::input::FileKind;
use splitbrain::internal::{abbreviate, read};
use splitbrain::report::ReplayOutcome;
use splitbrain::shrink::FixStatus;

use super::Suite;
use crate::effort::thorough;
use crate::files::{entries, repository};
use crate::skipped::Skipped;

/// The states with which `AnyModel::replay` checks a fix.
const RECHECKED_STATES: usize = 20_000;

fn files(suite: &Suite) -> Vec<(PathBuf, String)> {
    let paths =
        entries(repository().join(suite.counterexamples)).into_iter().filter(|path| path.is_file());
    paths.map(|path| (path.clone(), read(&path, FileKind::Run).expect("a file"))).collect()
}

fn names(catalog: &Catalog) -> BTreeSet<String> {
    let files_of = |model: &dyn splitbrain::catalog::AnyModel| {
        let names = model.bugs().iter().map(|bug| format!("{}-{}.json", model.name(), bug.name));
        names.collect::<Vec<_>>()
    };
    catalog.models().flat_map(files_of).collect()
}

pub fn there_is_exactly_one_for_each_bug(suite: &Suite) {
    let file_name = |path: &Path| path.file_name().map(|name| name.to_string_lossy().into_owned());
    let actual: BTreeSet<String> =
        files(suite).iter().filter_map(|(path, _)| file_name(path)).collect();
    assert_eq!(actual, names(&(suite.catalog)()));
}

pub fn each_reproduces_with_its_bug_and_not_without_it(suite: &Suite) {
    let catalog = (suite.catalog)();
    let skipped = Skipped::default();
    for (index, (path, text)) in files(suite).into_iter().enumerate() {
        let source = path.display().to_string();
        let model = catalog.model_of(&text, &source).expect("a model of the catalog");
        let recorded = model.replay(&text, &source, false).expect("a valid file");
        let as_recorded =
            matches!(recorded.outcome, ReplayOutcome::Breaks { as_recorded: true, .. });
        assert!(as_recorded, "{source}: {:?}", recorded.outcome);
        // A replay without the bug may search the whole scenario again.
        if index > 0 && !thorough() {
            continue;
        }
        let fixed = model.replay(&text, &source, true).expect("a valid file");
        let still_violates = matches!(fixed.outcome, ReplayOutcome::Breaks { .. });
        assert!(!still_violates, "{source}: {:?}", fixed.outcome);
        let diverged = matches!(fixed.outcome, ReplayOutcome::WentAnotherWay { .. });
        match fixed.standing {
            Some(FixStatus::Fixed { .. } | FixStatus::FixedAsDrawn { .. }) => {}
            Some(FixStatus::StillBreaks { .. } | FixStatus::Stale) => {
                panic!("{source}: {:?}", fixed.standing)
            }
            None if !diverged || fixed.of_run => {}
            // Its scenario is too large for this search, or only a timing assumption refuses its run.
            None => {
                assert!(!fixed.result.holds(), "{source}: {}", fixed.result);
                skipped.add(path.file_name().expect("a name").display().to_string());
            }
        }
        assert_eq!(fixed.bug, None, "{source}");
    }
    skipped.assert_listed(&format!("fixes-{}", suite.name), RECHECKED_STATES);
}

pub fn loading_and_saving_one_again_gives_the_same_bytes(suite: &Suite) {
    let catalog = (suite.catalog)();
    for (path, text) in files(suite) {
        let source = path.display().to_string();
        let model = catalog.model_of(&text, &source).expect("a model of the catalog");
        let again = model.reserialize(&text, &source).expect("a valid file");
        assert_eq!(again, text, "{source}");
    }
}

pub fn each_has_a_sentence_for_a_reason_and_a_diagram_that_fits(suite: &Suite) {
    let catalog = (suite.catalog)();
    let mut heights = Vec::new();
    for (path, text) in files(suite) {
        let source = path.display().to_string();
        let model = catalog.model_of(&text, &source).expect("a model of the catalog");
        let diagram = model.diagram(&text, &source).expect("a valid file");
        // Structs, options and nested newtypes have a shorter form.
        let heading = Vec::from_iter(diagram.heading().split_whitespace()).join(" ");
        assert_eq!(abbreviate(&heading), heading, "{source} has `Debug` output");
        let text = diagram.to_text();
        assert!(text.lines().all(|line| line.chars().count() <= 100), "{source}:\n{text}");
        heights.push(text.lines().count());
    }
    heights.sort_unstable();
    assert!(heights[heights.len() / 2] <= 40 && heights[heights.len() - 1] <= 105, "{heights:?}");
}
