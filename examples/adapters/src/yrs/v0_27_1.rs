//! yrs 0.27.1, which partly forgets deletions of text that has not arrived yet.

use yrs_0_27_1 as yrs;

use splitbrain::adapters::Documents;

use crate::{Adapter, Explored};

#[path = "adapter.rs"]
pub mod adapter;

/// The catalog entry.
pub const ADAPTER: Adapter<Documents<adapter::YrsText>> = Adapter {
    name: "yrs-0.27.1",
    about: "Deletions of text that has not arrived yet are partly forgotten.",
    explored: Some(Explored::AsSimulated),
    simulated: adapter::scenario,
};
