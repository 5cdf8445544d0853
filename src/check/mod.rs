//! The check behind [`Scenario::check`](crate::Scenario::check), `explore` and `simulate`, the commands
//! and `check-raft`. Each builds a [`CheckRequest`], and gets a `CheckReport`, which `print` words.
//!
//! - `run` does that for one scenario, and `scheduler` decides which of several has the next turn.
//! - `costs` says what the scenario's steps and states cost. `jobs` converts the request into jobs with
//!   budgets, and `engines` gives them to `search` and `sampling`. `batch` spreads runs over threads,
//!   and `turn` counts work. `drops` says when a search can leave those out.
//! - `drivers` finds what keeps a search from ending, and `climb` then searches within narrower
//!   `bounds`. `wider` searches a service beyond the bounds of its scheduler.
//! - `state` holds the engines and their results. Only `engines` changes it.
//! - `report` says what was found. Without a violation, `joined` has the result of all engines: their
//!   `rows`, what they have `missed`, their `notes`, and the violations that they have set aside as
//!   `known`. `gaps` says what none has covered, and `advice` what to try next.
//! - `finish` confirms and shrinks a finding, and derives its verdict. `summary` words the size of the work,
//!   and `cause` why it is no pass. `data` converts it for JSON, and `error` says why there is none.
//! - `warnings` says what the scenario of a pass did not ask.
//! - `fix` judges whether the violations of saved counterexamples are gone, by `confirmed` reports.

mod advice;
mod batch;
mod bounds;
mod cause;
mod climb;
mod confirmed;
mod costs;
mod data;
mod drivers;
mod drops;
mod engines;
mod error;
mod finish;
pub(crate) mod fix;
mod gaps;
mod jobs;
mod joined;
mod known;
mod missed;
mod notes;
pub mod print;
pub(crate) mod report;
mod request;
mod rows;
mod run;
mod sampling;
pub(crate) mod scheduler;
mod search;
mod state;
mod suggestion;
mod summary;
mod turn;
pub(crate) mod warnings;
mod wider;

pub(crate) use error::CheckError;
pub(crate) use finish::CheckReport;
pub use request::{CheckRequest, Engine};
pub(crate) use run::run;
use run::run_unchecked;
use scheduler::check_scenario;
pub use warnings::{WarningRequest, Warnings};
