//! Integration tests of `splitbrain-async`.

mod blocking;
mod bounds;
mod bugs;
mod crashes;
mod default_check;
mod differential;
#[path = "../../../tests/effort.rs"]
mod effort;
mod exercise;
mod generated_tests;
#[path = "../../../tests/golden.rs"]
mod golden;
mod locks;
mod merging;
mod missing_schedules;
mod order;
mod real;
mod recheck;
mod refinement;
#[path = "../../../tests/released/async.rs"]
mod released;
mod saved;
mod tasks;
mod tickets;
mod tokio_api;
mod transport;
mod unsupported;
