//! Integration tests of `splitbrain-async`.

mod blocking;
mod bounds;
mod bugs;
mod crashes;
mod default_check;
mod differential;
mod exercise;
mod generated_tests;
mod locks;
mod merging;
mod missing_schedules;
mod order;
mod random_inputs;
mod real;
mod recheck;
mod refinement;
mod saved;
mod tasks;
mod tickets;
mod tokio_api;
mod transport;
mod unsupported;
