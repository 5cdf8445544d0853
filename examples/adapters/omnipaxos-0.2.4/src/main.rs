//! Writes the rows of omnipaxos 0.2.4 in the table of examples/adapters/README.md.

fn main() {
    splitbrain_omnipaxos::write_rows("omnipaxos 0.2.4");
}
