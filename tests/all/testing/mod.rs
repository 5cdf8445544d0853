//! The assertions for `cargo test`.

mod example;
