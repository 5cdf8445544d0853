//! The rows of a result: what each engine has shown of each property. A check with several engines
//! concatenates their rows.

use serde::{Serialize, Serializer};

use crate::scenario::bounds::Assumption;
use crate::scenario::missed::Missed;
use crate::util::words::to_strings;

/// What one method has shown of one property. It claims only the runs that were searched or sampled.
///
/// ```
/// use splitbrain::{Saved, Scenario};
///
/// fn print_proofs<P: Saved>(scenario: &Scenario<P>) {
///     for row in scenario.check().rows().iter().filter(|row| row.is_proof()) {
///         println!("{} is proved, apart from {:?}", row.property, row.withheld);
///     }
/// }
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Row {
    /// The name of the invariant or the progress goal. It is `no-panic` if there is none.
    pub property: &'static str,
    /// How the property was checked.
    pub method: Method,
    /// The bounds that the check has added to those of the scenario. They describe the variant that
    /// was searched.
    #[serde(serialize_with = "in_words")]
    pub within: Vec<Assumption>,
    /// What became of the property.
    pub status: Status,
    /// What the scenario declares, and this method has never seen. A search that was cut off lists
    /// only goals and subjects.
    pub missed: Vec<Missed>,
    /// What the scenario allows, and this method has left out.
    pub withheld: Vec<Withheld>,
    /// `within` in a few words, if the check has chosen bounds.
    #[serde(skip)]
    pub(crate) narrower: Option<String>,
}

/// How a [`Row`] was checked.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Method {
    /// By exploration.
    Search,
    /// By simulated runs.
    Simulation,
}

/// What became of the property of a [`Row`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Status {
    /// A run violates it.
    Violated,
    /// It holds in every run within the bounds of the scenario and those in [`Row::within`].
    Proved,
    /// It holds in every run of up to this many steps.
    ProvedToDepth(u32),
    /// It holds on one schedule from each state, which is all that a search does for `converges`.
    OneSchedule,
    /// It holds in this many simulated runs.
    Sampled(u64),
    /// Its [subject](crate::report::Subject) never occurred, so it could not have failed.
    NotExercised,
    /// The method cannot check it, or did not get that far.
    NotChecked,
}

/// Something that a scenario allows, and that the method of a [`Row`] has left out.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Withheld {
    /// The values of [`Outbox::sample`](crate::Outbox::sample) other than 0.
    Samples,
    /// The seeds of a [sealed machine](crate::adapters) other than one.
    Seeds,
    /// The inputs of the protocol's [strategy](crate::Protocol::random_inputs), apart from the few
    /// that stand in for it if there is no script.
    RandomInputs,
    /// The requests that the settings of the simulation generate, in a scenario without a script.
    GeneratedRequests,
    /// The runs that do not follow the outline.
    RunsOutsideOutline,
    /// The behaviours that the depth or a state constraint has cut off, which could violate a
    /// temporal property.
    CutBehaviours,
    /// The fairness of a refinement's specification.
    Fairness,
    /// Whatever follows a known violation of any property.
    AfterKnownViolations,
}

impl Row {
    /// Returns the row of a method that has not seen what is `missed`. The status is that of the method,
    /// unless it has missed the subject of `property`.
    pub(crate) fn new(
        property: &'static str,
        method: Method,
        status: Status,
        missed: &[Missed],
    ) -> Row {
        let is_idle = missed.iter().any(|miss| miss.is_subject_of(property));
        let status = match status {
            Status::Violated | Status::NotChecked => status,
            _ if is_idle => Status::NotExercised,
            _ => status,
        };

        let mut missed = missed.to_vec();
        missed
            .retain(|miss| !matches!(miss, Missed::Subject { .. }) || miss.is_subject_of(property));
        Row {
            property,
            method,
            within: Vec::new(),
            status,
            missed,
            withheld: Vec::new(),
            narrower: None,
        }
    }

    /// Whether it is the row of a search within the scenario's own bounds.
    pub(crate) fn is_own_search(&self) -> bool {
        self.method == Method::Search && self.narrower.is_none()
    }

    /// Whether it proves its property within the scenario's own bounds, and not only `within` narrower ones.
    pub fn is_proof(&self) -> bool {
        self.is_own_search() && self.status == Status::Proved
    }
}

fn in_words<S: Serializer>(bounds: &[Assumption], serializer: S) -> Result<S::Ok, S::Error> {
    to_strings(bounds).serialize(serializer)
}

/// How far a check got with a property. [`Row`] says more.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum PropertyStatus {
    /// It holds in every run within the bounds.
    Proved,
    /// No simulated run has violated it, but no search of the whole scenario has ended.
    Sampled,
    /// It was neither searched to the end nor simulated.
    Unproved,
    /// Its subject never occurred.
    NotExercised,
}

impl PropertyStatus {
    /// Returns the most that any of the `rows` shows of `property` in the whole scenario.
    pub(crate) fn of(rows: &[Row], property: &str) -> PropertyStatus {
        let own = || rows.iter().filter(|row| row.property == property && row.narrower.is_none());
        let is_sample = |row: &Row| matches!(row.status, Status::OneSchedule | Status::Sampled(_));

        if own().any(Row::is_proof) {
            PropertyStatus::Proved
        } else if own().any(is_sample) {
            PropertyStatus::Sampled
        } else if is_never_exercised(rows, property) {
            PropertyStatus::NotExercised
        } else {
            PropertyStatus::Unproved
        }
    }
}

/// Returns whether some of the `rows` have looked for the subject of `property`, and none has seen it.
pub(crate) fn is_never_exercised(rows: &[Row], property: &str) -> bool {
    let checked = rows.iter().filter(|row| row.property == property);
    let mut checked = checked.filter(|row| row.status != Status::NotChecked).peekable();
    checked.peek().is_some() && checked.all(|row| row.status == Status::NotExercised)
}
