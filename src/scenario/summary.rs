//! The words of a report that its rows do not have: the size of the work, and why a result is no pass.

use crate::scenario::facts::{Facts, Note};
use crate::scenario::missed::Missed;

/// The part of a check's [`Facts`] that only its text needs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Summary {
    /// The cause of an inconclusive or vacuous verdict, unless that is the first omission.
    pub(crate) cause: Option<String>,
    /// Whether the cause makes it needless to say that a search did not end.
    pub(crate) explains_missing_proof: bool,
    /// Whether the cause is something that cannot happen, so that no proof would help.
    pub(crate) is_ruled_out: bool,
    /// What a command appends to the omissions, to name its flags.
    pub(crate) remedy: Option<String>,
    /// What to do about the cause.
    pub(crate) help: Vec<String>,
    /// The misses that neither the verdict nor a `Warning` names.
    pub(crate) unexercised: Vec<Missed>,
    /// The size of the search, if there was only one.
    pub(crate) searched: Option<String>,
    /// The number of simulated runs, and their faults.
    pub(crate) simulated: Option<String>,
    /// What the rows assume. The facts have these notes only if the verdict holds.
    pub(crate) caveats: Vec<Note>,
    /// The progress goal, which no search checks.
    pub(crate) progress_goal: Option<&'static str>,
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
