//! Only the dependencies in `Cargo.toml` matter.
