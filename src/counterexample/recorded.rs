//! What a counterexample records beside its reason and its steps.

use serde::{Serialize, Serializer};

use crate::scenario::Violation;
use crate::scenario::failure::Details;
use crate::scenario::failure::format1::FormerWording;
use crate::scenario::failure::needs::FindingCheck;
use crate::scenario::failure::saved::{SavedFailure, SavedNeeds};
use crate::system::untyped::recipes::Recipe;
use crate::util::is_default;

/// The facts of a [`Counterexample`](super::Counterexample): the cause of its violation, what its run
/// needs, and the check that has found it. Its [JSON](super::SCHEMA) shows them.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Recorded {
    pub(crate) details: Details,
    pub(crate) check: FindingCheck,
    /// For each input among the steps, how the protocol's strategy has made it.
    pub(crate) input_seeds: Vec<Option<Recipe>>,
    pub(super) former_wording: Option<FormerWording>,
    /// If a value of the file's run after faults stop does not load, why. The run is then left out.
    pub(super) unreadable_run: Option<String>,
}

impl Recorded {
    /// Returns the facts of `violation`, as they are after saving and loading them.
    #[inline]
    pub(super) fn of(violation: &Violation) -> Recorded {
        let (failure, needs) = violation.details().to_saved();
        Recorded { details: Details::from_saved(failure, needs), ..Recorded::default() }
    }

    /// Whether the file had version 1.
    pub(super) fn is_migrated(&self) -> bool {
        self.former_wording.is_some()
    }

    /// Returns the fields of format 2 in their order, without those that have their defaults.
    #[inline]
    pub(super) fn fields(&self) -> impl Iterator<Item = (&'static str, Field<'_>)> {
        let (failure, needs) = self.details.to_saved();
        let fields = [
            (!is_default(&failure)).then_some(("failure", Field::Failure(failure))),
            (!is_default(&needs)).then_some(("needs", Field::Needs(needs))),
            (!is_default(&self.check)).then_some(("check", Field::Check(self.check))),
            (!self.input_seeds.is_empty())
                .then_some(("input_seeds", Field::Seeds(&self.input_seeds))),
            self.is_migrated().then_some(("migrated", Field::Flag(true))),
        ];
        fields.into_iter().flatten()
    }
}

#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Field<'a> {
    Failure(SavedFailure),
    Needs(SavedNeeds),
    Check(FindingCheck),
    Seeds(&'a [Option<Recipe>]),
    Flag(bool),
}

impl Serialize for Recorded {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.fields())
    }
}
