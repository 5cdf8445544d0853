//! What a report says first: the claim about each property, or the cause of a result that is no pass.

use crate::scenario::facts::{Facts, Note};
use crate::scenario::verdict::Omission;

/// The part of a check's [`Facts`] that only its text needs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Summary {
    /// One claim for each property that was checked.
    pub(crate) claims: Vec<Claim>,
    /// The cause of an inconclusive or vacuous verdict, unless that is the first of `omitted`.
    pub(crate) cause: Option<String>,
    /// The work that was not done, the most significant first.
    pub(crate) omitted: Vec<Omission>,
    /// What a command appends to those, to name its flags.
    pub(crate) remedy: Option<String>,
    /// What to do about the cause.
    pub(crate) help: Vec<String>,
    /// The size of the search, if there was only one.
    pub(crate) searched: Option<String>,
    /// The number of simulated runs, and their faults.
    pub(crate) simulated: Option<String>,
    /// What the claims assume. The facts have these notes only if the verdict holds.
    pub(crate) caveats: Vec<Note>,
    /// Whether the verdict would hold if a search of the whole scenario had ended.
    pub(crate) lacks_only_proof: bool,
}

impl Facts {
    /// Makes the text of an inconclusive result end in the advice of a command.
    #[doc(hidden)]
    pub fn set_remedy(&mut self, remedy: String) {
        self.summary.remedy = Some(remedy);
    }
}

/// What a check without a violation has shown of one property.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Claim {
    pub(crate) name: &'static str,
    pub(crate) searched: Searched,
    /// The narrower bounds within which it is proved, in words.
    pub(crate) narrower: Option<String>,
    pub(crate) sampled: Sampled,
    /// Whether it is the progress goal, which no search checks.
    pub(crate) is_progress_goal: bool,
    /// Whether the searches within the scenario's own bounds have missed a goal.
    pub(crate) misses_goal: bool,
    /// Whether the fairness of a refinement was left out.
    pub(crate) is_safety_only: bool,
    /// Whether a bound has cut off behaviours that could violate a temporal property.
    pub(crate) has_cut_behaviours: bool,
    /// Whether a known violation of any property has ended runs, so that nothing after it was checked.
    pub(crate) has_known_violation: bool,
}

/// How far the searches within the scenario's own bounds have checked a property.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Searched {
    #[default]
    Nothing,
    /// Every run of up to this many steps.
    UpToDepth(u32),
    /// One schedule from each state, which is all that a search does for `converges`.
    OneSchedule,
    Everything,
}

/// The simulated runs that have checked a property.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Sampled {
    #[default]
    NoRun,
    Runs(u64),
    AllRuns,
}
