//! The assertions for `cargo test`.

mod example;
mod platforms;
