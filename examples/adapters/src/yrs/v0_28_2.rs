//! The newest version.

use yrs_0_28_2 as yrs;

use splitbrain::foreign::Documents;

use crate::{Adapter, Explored};

#[path = "adapter.rs"]
pub mod adapter;

/// How it is checked.
pub const ADAPTER: Adapter<Documents<adapter::YrsText>> = Adapter {
    name: "yrs-0.28.2",
    about: "The newest version.",
    explored: Some(Explored::AsSimulated),
    simulated: adapter::scenario,
};
