//! Tests the guide and the cheat sheet: their code, their output and their links.
//!
//! The Rust blocks of each, joined in order, are a file in `docs/guide/code`. Those files are
//! compiled here, so their tests run with the others. After editing a page, make the same edit in
//! its file.

use test_support::deadline::TimedCommand;
use test_support::files::read_text;

use super::{blocks, inline_links, link_definitions, path, read};

const CHAPTERS: [&str; 8] = [
    "docs/guide/1-first-model.md",
    "docs/guide/2-invariants.md",
    "docs/guide/3-faults.md",
    "docs/guide/4-counterexamples.md",
    "docs/guide/5-simulation.md",
    "docs/guide/6-liveness.md",
    "docs/guide/7-passes.md",
    "docs/guide/8-real-code.md",
];
/// The last chapter, whose code is independent of the others.
const REFINEMENT: &str = "docs/guide/9-refinement.md";
const CHEAT_SHEET: &str = "docs/cheat-sheet.md";
const CODE: &str = "docs/guide/code";

/// `splitbrain`, except that folders of counterexamples are relative to the pages' code, as they
/// would be in a reader's crate.
mod relocated {
    pub use splitbrain::*;

    pub mod testing {
        use splitbrain::engine::Saved;
        pub use splitbrain::testing::{CheckOptions, WarningKind};
        use splitbrain::{Scenario, testing};

        use super::super::{CODE, path};

        pub fn assert_reproduces<P: Saved>(folder: &str, scenarios: &[Scenario<P>]) {
            testing::assert_reproduces(path(CODE).join(folder), scenarios);
        }

        pub fn assert_fixed<P: Saved>(folder: &str, scenarios: &[Scenario<P>]) {
            testing::assert_fixed(path(CODE).join(folder), scenarios);
        }
    }
}

mod lock {
    include!("../../../docs/guide/code/lock.rs");

    #[test]
    fn the_readme_shows_the_trace_that_a_failing_test_prints() {
        let message =
            test_support::golden::panic_message(|| scenario(false).check().assert_holds());
        assert!(message.contains(&super::blocks("README.md", "text")[0]), "{message}");
    }
}

mod jobs {
    use super::relocated as splitbrain;

    include!("../../../docs/guide/code/jobs.rs");

    #[test]
    fn the_manual_shows_the_warning_of_a_pass_without_progress() {
        let mut only_safe = scenario(false);
        only_safe.invariants.retain(|invariant| invariant.name != "acked");
        let check = || only_safe.check().assert_holds();
        let Some((_, printed)) = test_support::child::in_child(&[], check) else { return };
        assert!(printed.contains(&super::blocks("docs/checking.md", "text")[1]), "{printed}");
    }
}

mod election {
    use super::relocated as splitbrain;

    include!("../../../docs/guide/code/election.rs");

    #[test]
    fn chapter_4_shows_the_trace_that_a_failing_test_prints() {
        let fails = || with_crash(Some(Bug::ForgetsVote)).check().assert_holds();
        let message = test_support::golden::panic_message(fails);
        let shown = super::blocks(super::CHAPTERS[3], "text");
        assert_eq!(shown.len(), 1);
        assert!(message.contains(&shown[0]), "chapter 4 should quote from:\n{message}");
    }

    #[test]
    fn chapter_7_shows_the_warning_that_its_pass_prints() {
        let check = || account(false, 1).check().assert_holds();
        let Some((_, printed)) = test_support::child::in_child(&[], check) else { return };
        assert!(printed.contains(&super::blocks(super::CHAPTERS[6], "text")[0]), "{printed}");
    }

    #[test]
    fn the_forgotten_vote_is_not_found_without_a_restart() {
        let faults = Faults { crashes: 1, ..Faults::NONE };
        with_crash(Some(Bug::ForgetsVote)).faults(faults).check().assert_holds();
    }

    #[test]
    #[ignore = "slow"]
    fn the_manual_shows_the_pass_of_an_unbounded_election() {
        let mut unbounded = with_crash(None);
        unbounded.timers.clear();
        let check =
            || unbounded.check_using(&CheckOptions::new().budget(0.1)).assert_no_violation();
        let Some((_, printed)) = test_support::child::in_child(&[], check) else { return };
        assert!(printed.contains(&super::blocks("docs/checking.md", "text")[0]), "{printed}");
    }
}

mod refinement {
    include!("../../../docs/guide/code/refinement.rs");

    #[test]
    fn chapter_9_quotes_the_reason() {
        let faults = Faults { duplicates: 1, crashes: 1, restarts: 1, ..Faults::NONE };
        let verdict = stream(faults).may_crash([NodeId(1)]).explore().verdict.to_string();
        assert!(verdict.contains(super::blocks(super::REFINEMENT, "text")[0].trim()), "{verdict}");
    }
}

#[test]
fn the_code_of_the_pages_is_the_code_that_is_tested() {
    let files: [(&[&str], &str); 4] = [
        (&CHAPTERS, "election.rs"),
        (&[CHEAT_SHEET], "jobs.rs"),
        (&[REFINEMENT], "refinement.rs"),
        (&["README.md"], "lock.rs"),
    ];
    for (pages, file) in files {
        let shown: Vec<String> = pages.iter().flat_map(|page| blocks(page, "rust")).collect();
        let shown = shown.join("\n");
        let tested = read(&format!("{CODE}/{file}"));
        let difference = shown.lines().zip(tested.lines()).find(|(a, b)| a != b);
        assert!(shown == tested, "{pages:?} and {CODE}/{file} differ: {difference:?}");
    }
}

#[test]
fn the_tests_that_save_a_counterexample_write_the_committed_files() {
    let folder = tempfile::tempdir().expect("a folder");
    let output = std::process::Command::new(std::env::current_exe().expect("this program"))
        .args(["--ignored", "election::save_the_counterexample", "jobs::find_and_save_the_bug"])
        .current_dir(folder.path())
        .output_in_time()
        .expect("this program runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    for file in ["counterexamples/election/forgets-vote.json", "counterexamples/jobs/forgets.json"]
    {
        let saved = read_text(folder.path().join(file));
        assert_eq!(saved, read(&format!("{CODE}/{file}")), "{file}");
    }
}

#[test]
#[ignore = "slow"]
fn the_tests_of_the_pages_end_without_warnings_and_allow_none() {
    let files = ["election", "jobs", "lock", "refinement"];
    for code in files.map(|file| read(&format!("{CODE}/{file}.rs"))) {
        assert!(!code.contains(".allow(") && !code.contains("no_warnings"));
    }
    let output = std::process::Command::new(std::env::current_exe().expect("this program"))
        .args(files.map(|file| format!("manual::guide::{file}::")))
        .output_in_time()
        .expect("this program runs");
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert!(output.status.success() && printed.contains("the_lock_must_be_durable"), "{printed}");
    assert!(!printed.contains("warning:"), "{printed}");
}

#[test]
fn all_pages_recommend_the_same_dependency() {
    let recommended = &blocks(CHAPTERS[0], "toml")[0];
    for page in [CHEAT_SHEET, "README.md", "packaging/package.md"] {
        assert!(blocks(page, "toml")[0].ends_with(recommended), "{page}");
    }
}

#[test]
fn the_starters_have_the_dependency_and_the_profile_of_the_guide() {
    assert_eq!(blocks("docs/starters.md", "toml")[0], blocks(CHAPTERS[0], "toml").join("\n"));
}

#[test]
fn every_link_of_the_guide_has_a_target_in_rustdoc() {
    let module = read("src/guide.rs");
    for page in CHAPTERS.into_iter().chain([REFINEMENT, CHEAT_SHEET, "docs/glossary.md"]) {
        assert!(module.contains(&format!("\"../{page}\"")), "src/guide.rs lacks {page}");
        let text = read(page);
        assert_eq!(inline_links(&text).next(), None, "{page}: define the link at the end instead");
        for (label, target) in link_definitions(&text) {
            let target = if page.starts_with("docs/guide/") {
                target.strip_prefix("../").map_or(format!("guide/{target}"), Into::into)
            } else {
                target.to_string()
            };
            let is_defined = module.contains(&format!("\"[{label}]: crate::guide::"))
                || module.contains(&format!("\"{label}\" => \"{target}\""));
            assert!(is_defined, "src/guide.rs does not link [{label}] to {target}");
        }
    }
}
