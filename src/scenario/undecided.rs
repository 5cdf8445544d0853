//! What a report says of a run that has left a liveness property undecided.

use std::any::Any;
use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

/// A run on which a liveness property was neither proved nor refuted. It is no counterexample: the
/// system might recover after its last step.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct UndecidedRun {
    /// The name of the invariant.
    pub invariant: &'static str,
    /// What is still wrong at the end of the run, in the words of the predicate: "job 1 is still
    /// Running after 30 timeouts". It does not name the invariant.
    pub cause: String,
    /// A description of each field that keeps growing, so that the run never repeats a state.
    pub growing: Vec<String>,
    /// What may make the check conclusive. Reports also have it as a note.
    pub advice: Option<String>,
    /// The diagram of the run, in which repeated rounds take one row.
    pub diagram: String,
    pub(crate) file: Option<String>,
    pub(crate) trace: ErasedTrace,
}

impl UndecidedRun {
    /// Returns the text of its [file](crate::counterexample::Counterexample::is_undecided), which has
    /// the shrunk steps until faults stop. Only the run of a finished report has one.
    pub fn file(&self) -> Option<&str> {
        self.file.as_deref()
    }
}

/// The steps of an undecided run, whose type belongs to a later folder. Its diagram stands for them
/// in comparisons.
#[derive(Clone)]
pub(crate) struct ErasedTrace(Arc<dyn Any + Send + Sync>);

impl ErasedTrace {
    pub(crate) fn new(trace: impl Any + Send + Sync + RefUnwindSafe) -> ErasedTrace {
        ErasedTrace(Arc::new(trace))
    }

    pub(crate) fn get<T: Any>(&self) -> Option<&T> {
        self.0.downcast_ref()
    }
}

impl UnwindSafe for ErasedTrace {}
impl RefUnwindSafe for ErasedTrace {}

impl PartialEq for ErasedTrace {
    fn eq(&self, _: &ErasedTrace) -> bool {
        true
    }
}

impl Eq for ErasedTrace {}

impl fmt::Debug for ErasedTrace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}
