//! The default check, behind [`Scenario::check`](crate::Scenario::check), `splitbrain check` and
//! `check-raft`. Each builds a [`CheckRequest`], gives the scheduler its turns, and prints the report.
//!
//! - `model` lists the scenarios of a model, and `scheduler` decides which one has the next turn.
//! - `costs` says what the scenario's steps and states cost. `jobs` converts the request into jobs with
//!   budgets, and `engines` gives them to `search` and `sampling`. `batch` spreads runs over threads,
//!   and `turn` counts work.
//! - `drivers` finds what keeps a search from ending, and `climb` then searches within narrower
//!   `bounds`. `wider` searches a service beyond the bounds of its scheduler.
//! - `state` holds the engines and their results. Only `engines` changes it.
//! - `report` says what was found, proved and sampled, `gaps` what was not, and `advice` what to
//!   try next. `summary` is the short form for a pass, and `error` says why there is no report.
//!   `notes` joins the notes of the engines, and `known` the violations that they have set aside.
//! - `warnings` says what the scenario of a pass did not ask.
//! - `fix` judges whether the violations of saved counterexamples are gone, by `confirmed` reports.

mod advice;
mod batch;
mod bounds;
mod climb;
mod confirmed;
mod costs;
mod drivers;
mod engines;
mod error;
pub(crate) mod fix;
mod gaps;
mod jobs;
pub(crate) mod known;
mod model;
mod notes;
pub(crate) mod report;
mod request;
mod sampling;
mod scheduler;
mod search;
mod state;
mod suggestion;
pub(crate) mod summary;
mod turn;
pub(crate) mod warnings;
mod wider;

pub(crate) use error::CheckError;
pub use model::{ModelCheck, ModelReport};
pub use request::CheckRequest;
pub(crate) use scheduler::check_scenario;
pub use warnings::{WarningRequest, Warnings};
