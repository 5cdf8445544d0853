//! The tests that every catalog of models must pass, and helpers for the tests of single models.

pub mod bugs;
pub mod counterexamples;
pub mod expected;
pub mod models;
mod requests;
pub mod typed;

use splitbrain::catalog::Catalog;

use crate::files::{read_text, repository};

/// A catalog, and the files that record its results.
pub struct Suite {
    /// Its name in the lists in `tests/skipped/`.
    name: &'static str,
    catalog: fn() -> Catalog,
    /// The page that lists the bugs.
    bugs: &'static str,
    /// The folder with the counterexamples of the bugs.
    counterexamples: &'static str,
    /// The table of expected figures.
    expected: &'static str,
    /// The golden file with the errors of invalid settings.
    invalid_settings: &'static str,
}

impl Suite {
    /// Returns the suite of the main models.
    pub fn main(catalog: fn() -> Catalog) -> Suite {
        Suite {
            name: "models",
            catalog,
            bugs: "tests/tables/bugs.md",
            counterexamples: "counterexamples",
            expected: "tests/thorough/models/expected.toml",
            invalid_settings: "tests/thorough/models/invalid_settings.txt",
        }
    }

    /// Returns the suite of the database models.
    pub fn databases(catalog: fn() -> Catalog) -> Suite {
        Suite {
            name: "databases",
            catalog,
            bugs: "tests/tables/database-bugs.md",
            counterexamples: "counterexamples/databases",
            expected: "tests/databases/expected.toml",
            invalid_settings: "tests/databases/invalid_settings.txt",
        }
    }
}

/// Reads a file of the repository.
fn read(file: &str) -> String {
    read_text(repository().join(file))
}

/// Defines a module with a test for each public function of a module of [`catalog`](crate::catalog).
#[macro_export]
macro_rules! catalog_tests {
    (bugs, $suite:expr) => {
        $crate::catalog_tests!(@define bugs, $suite,
            equivalent_deviations_make_no_difference
            the_page_has_exactly_one_row_for_each_bug
            exploration_finds_every_bug
            simulation_finds_and_shrinks_every_bug_listed_for_it
        );
    };
    (counterexamples, $suite:expr) => {
        $crate::catalog_tests!(@define counterexamples, $suite,
            there_is_exactly_one_for_each_bug
            each_reproduces_with_its_bug_and_not_without_it
            loading_and_saving_one_again_gives_the_same_bytes
            each_has_a_sentence_for_a_reason_and_a_diagram_that_fits
        );
    };
    (expected, $suite:expr) => {
        $crate::catalog_tests!(@define expected, $suite,
            small_scenarios_hold_with_their_counts
            correct_protocols_hold_in_the_explored_scenarios_of_their_bugs
            correct_protocols_hold_in_the_simulated_scenarios_of_their_bugs
            simulated_scenarios_hold
            no_scenario_is_violated_in_simulation
            bugs_violate_their_own_invariant_first
            invalid_settings_are_refused
        );
    };
    (models, $suite:expr) => {
        $crate::catalog_tests!(@define models, $suite,
            every_model_has_the_same_states_in_both_searches
            #[ignore = "slow"] every_model_has_the_same_report_on_any_number_of_threads
            no_model_fails_in_three_runs
        );
    };
    (@define $module:ident, $suite:expr, $($(#[$attribute:meta])* $test:ident)*) => {
        mod $module {
            use super::*;
            $(
                #[test]
                $(#[$attribute])*
                fn $test() {
                    $crate::catalog::$module::$test(&$suite);
                }
            )*
        }
    };
}
