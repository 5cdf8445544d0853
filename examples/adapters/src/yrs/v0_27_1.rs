//! Deletions of text that is still to come are forgotten in part.

use yrs_0_27_1 as yrs;

use splitbrain::foreign::Documents;

use crate::{Adapter, Explored};

#[path = "adapter.rs"]
pub mod adapter;

/// How it is checked.
pub const ADAPTER: Adapter<Documents<adapter::YrsText>> = Adapter {
    name: "yrs-0.27.1",
    about: "Deletions of text that is still to come are forgotten in part.",
    explored: Some(Explored::AsSimulated),
    simulated: adapter::scenario,
};
