//! Writes the rows of openraft 0.9.14 in the table of examples/adapters/README.md.

fn main() {
    splitbrain_openraft::write_rows("openraft 0.9.14");
}
