//! Writes the rows of async crates in the table of examples/adapters/README.md.

fn main() {
    splitbrain_async_adapters::write_rows();
}
