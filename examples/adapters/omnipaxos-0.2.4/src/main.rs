//! Prints the rows for omnipaxos 0.2.4 of the results table in examples/adapters/README.md.

fn main() {
    splitbrain_omnipaxos::write_rows("omnipaxos 0.2.4");
}
