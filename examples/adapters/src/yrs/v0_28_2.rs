//! yrs 0.28.2, in which the deletion bug is fixed.

use yrs_0_28_2 as yrs;

use splitbrain::adapters::Documents;

use crate::{Adapter, Explored};

#[path = "adapter.rs"]
pub mod adapter;

/// The catalog entry.
pub const ADAPTER: Adapter<Documents<adapter::YrsText>> = Adapter {
    name: "yrs-0.28.2",
    about: "The deletion bug of 0.27.1 is fixed.",
    explored: Some(Explored::AsSimulated),
    simulated: adapter::scenario,
};
