//! A tutorial in nine chapters, a cheat sheet and a glossary. This module contains no code.
//!
//! Start with [chapter 1](chapter_1). The chapters model Raft's leader election and find three
//! bugs.

// The pages are Markdown files in `docs`, and define their links at the end, relative to the
// repository. The first definition of a link wins, so `links!` comes before each page and replaces
// them. `tests/quick/manual` checks that it is complete, and runs the pages' code.

/// The folder `docs`, as docs.rs serves it from the package.
#[cfg(docsrs)]
macro_rules! docs {
    () => {
        concat!("https://docs.rs/crate/splitbrain/", env!("CARGO_PKG_VERSION"), "/source/docs/")
    };
}

/// The folder `docs` on this machine.
#[cfg(not(docsrs))]
macro_rules! docs {
    () => {
        concat!("file://", env!("CARGO_MANIFEST_DIR"), "/docs/")
    };
}

macro_rules! links_to_files {
    ($($label:literal => $file:literal,)*) => {
        concat!($("[", $label, "]: <", docs!(), $file, ">\n",)*)
    };
}

macro_rules! links {
    () => {
        concat!(
            "[chapter 1]: crate::guide::chapter_1\n",
            "[chapter 2]: crate::guide::chapter_2\n",
            "[chapter 3]: crate::guide::chapter_3\n",
            "[chapter 4]: crate::guide::chapter_4\n",
            "[chapter 5]: crate::guide::chapter_5\n",
            "[chapter 6]: crate::guide::chapter_6\n",
            "[chapter 7]: crate::guide::chapter_7\n",
            "[chapter 8]: crate::guide::chapter_8\n",
            "[chapter 9]: crate::guide::chapter_9\n",
            "[cheat sheet]: crate::guide::cheat_sheet\n",
            "[glossary]: crate::guide::glossary\n",
            links_to_files! {
                "async" => "async.md",
                "cluster" => "clusters.md",
                "election.rs" => "guide/code/election.rs",
                "endless search" => "checking.md#my-search-does-not-end",
                "generated tests" => "conformance.md#generated-tests",
                "histories" => "histories.md",
                "index" => "README.md",
                "knockouts" => "checking.md#knockouts",
                "linearizable protocols" => "modelling.md#linearizability",
                "liveness" => "liveness.md",
                "logs" => "conformance.md",
                "modelling" => "modelling.md",
                "own crate" => "performance.md#optimising-your-own-crate",
                "plans" => "plans.md",
                "play" => "commands.md#play",
                "recipes" => "recipes.md",
                "refinement" => "specifications.md#refinement",
                "regression tests" => "checking.md#regression-tests",
                "repeats" => "checking.md#where-inputs-come-from",
                "responds" => "liveness.md#is-each-request-answered",
                "warnings" => "checking.md#warnings",
                "simulation" => "checking.md#simulation",
                "starters" => "starters.md",
                "transactions" => "histories.md#transactions",
                "unmodified" => "unmodified-programs.md",
                "verdicts" => "checking.md#verdicts",
                "your crate" => "adapters.md",
            },
        )
    };
}

#[doc = links!()]
#[doc = include_str!("../docs/guide/1-first-model.md")]
pub mod chapter_1 {}

#[doc = links!()]
#[doc = include_str!("../docs/guide/2-invariants.md")]
pub mod chapter_2 {}

#[doc = links!()]
#[doc = include_str!("../docs/guide/3-faults.md")]
pub mod chapter_3 {}

#[doc = links!()]
#[doc = include_str!("../docs/guide/4-counterexamples.md")]
pub mod chapter_4 {}

#[doc = links!()]
#[doc = include_str!("../docs/guide/5-simulation.md")]
pub mod chapter_5 {}

#[doc = links!()]
#[doc = include_str!("../docs/guide/6-liveness.md")]
pub mod chapter_6 {}

#[doc = links!()]
#[doc = include_str!("../docs/guide/7-passes.md")]
pub mod chapter_7 {}

#[doc = links!()]
#[doc = include_str!("../docs/guide/8-real-code.md")]
pub mod chapter_8 {}

#[doc = links!()]
#[doc = include_str!("../docs/guide/9-refinement.md")]
pub mod chapter_9 {}

#[doc = links!()]
#[doc = include_str!("../docs/cheat-sheet.md")]
pub mod cheat_sheet {}

#[doc = links!()]
#[doc = include_str!("../docs/glossary.md")]
pub mod glossary {}
