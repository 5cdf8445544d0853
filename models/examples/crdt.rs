//! Replicated data types during a partition: both sides keep updating, and converge when it heals.
//! `cargo run --example crdt`

mod common;

use common::{build, trace_to_goal};
use splitbrain::catalog::Model;
use splitbrain::engine::NoObserver;
use splitbrain::explore::{Limits, explore};
use splitbrain_models::crdt::CrdtModel;
use splitbrain_models::parts::crdt::{AnyCrdt, Change, Kind, OrSet};
use splitbrain_models::parts::dots::ReplicaId;

const BASKET: &str = "\
A BASKET, AND A PARTITION

Alice and Bob each have a replica of a shopping basket, which is a set. Then a partition
separates them.
";

const BASKET_NOTES: &str = "
The milk stays, because Bob added it again and Alice's removal had not observed that addition.
The bread is gone, because its removal observed its only addition. No coordination was needed,
and merging in another order or twice gives the same result.";

const TYPES: &str = "
EIGHT TYPES, THE SAME PARTITION

Both sides update the same value during the partition, and merge afterwards.

                 here says      there says     merged, both say";

const SYSTEM: &str = "
WITH A NETWORK

Now the replicas gossip their state on a timer, over links that lose, duplicate and reorder
messages. This is a shortest trace in which an addition wins over a concurrent removal.
";

const SYSTEM_NOTES: &str = "
n1 removes the element when it has observed only its own addition, n1.1. The addition by n0
arrives later with a dot that no removal observed, so it stays. All that remains of the removal
is a dot without an entry, n1:1, which is enough to keep the removed addition from returning.";

const BUGS: &str = "
KNOWN BUGS

Each bug is listed with its shortest counterexample and the invariant that it violates.
`explained`: a replica's value does not match its history. `converged`: replicas with the same
history differ. `remembers`: an observed update is forgotten. `still-owed`: an update will not
be sent to a replica that lacks it. `heals`: replicas stay different after faults stop.
";

fn main() -> Result<(), String> {
    println!("{BASKET}");
    basket();
    println!("{BASKET_NOTES}\n{TYPES}");
    for kind in Kind::ALL {
        print_partition_row(kind);
    }
    println!("{SYSTEM}");
    let scenario = build(&CrdtModel, "or-set", None, &[])?;
    let trace = trace_to_goal(&scenario, "add-wins")?;
    println!("{}\n\n{}{SYSTEM_NOTES}", trace.steps_in_words().join("\n"), trace.to_text());
    println!("{BUGS}");
    print_bugs()
}

/// Prints the updates of two partitioned replicas of a set.
fn basket() {
    let show = |label: &str, basket: &OrSet<&str>| {
        let items: Vec<&str> = basket.value().into_iter().collect();
        println!("  {label:<28}{}", items.join(", "));
    };
    let mut alice = OrSet::new(ReplicaId::new(0));
    alice.add("milk");
    alice.add("bread");
    let mut bob = alice.fork(ReplicaId::new(1));
    show("both", &alice);
    alice.remove(&"milk");
    alice.remove(&"bread");
    alice.add("eggs");
    show("Alice, partitioned", &alice);
    bob.add("milk");
    show("Bob, partitioned", &bob);
    let unmerged = alice.clone();
    alice.merge(&bob);
    bob.merge(&unmerged);
    show("Alice, after merging", &alice);
    show("Bob, after merging", &bob);
}

/// Prints one row: the values on both sides of a partition, and the merged value.
fn print_partition_row(kind: Kind) {
    let (before, on_left, on_right): (&[Change], &[Change], &[Change]) = match kind {
        Kind::GCounter => (&[Change::Increment], &[Change::Increment; 2], &[Change::Increment]),
        Kind::PnCounter => (&[Change::Increment], &[Change::Decrement; 3], &[Change::Increment]),
        Kind::LwwRegister | Kind::MvRegister => {
            (&[Change::Write(1)], &[Change::Write(2)], &[Change::Write(3)])
        }
        Kind::Flag => (&[Change::Enable], &[Change::Disable], &[Change::Enable]),
        Kind::OrSet => (&[Change::Add(1)], &[Change::Remove(1), Change::Add(2)], &[Change::Add(1)]),
        Kind::LwwMap => {
            (&[Change::Put(1, 1)], &[Change::Put(1, 5), Change::Put(2, 2)], &[Change::Delete(1)])
        }
        Kind::Sequence => (
            &[Change::Insert(0, 'c'), Change::Insert(1, 't')],
            &[Change::Insert(1, 'a')],
            &[Change::Insert(2, 's')],
        ),
    };
    let apply = |value: &mut AnyCrdt, changes: &[Change]| {
        changes.iter().for_each(|change| drop(value.apply(*change)));
    };
    let mut left = AnyCrdt::new(kind, ReplicaId::new(0));
    apply(&mut left, before);
    let mut right = left.fork(ReplicaId::new(1));
    apply(&mut left, on_left);
    apply(&mut right, on_right);
    let partitioned = (left.value().to_string(), right.value().to_string());
    let unmerged = left.clone();
    left.merge(&right);
    right.merge(&unmerged);
    assert!(left.is_equal_to(&right), "they converge");
    let (on_left, on_right) = partitioned;
    println!("{:<17}{on_left:<15}{on_right:<15}{}", kind.name(), left.value());
}

/// Prints the invariant that each bug violates, and the length of its counterexample.
fn print_bugs() -> Result<(), String> {
    for info in CrdtModel.bugs() {
        let scenario = build(&CrdtModel, info.explored.0, Some(info.name), &[])?;
        let limits = Limits { only: Some(info.invariant.to_string()), ..Limits::default() };
        let found = explore(&scenario, &limits, &mut NoObserver)?.found;
        let violation = found.iter().find(|found| found.invariant == info.invariant);
        let steps = violation.map_or(0, |found| found.trace.len());
        let plural = if steps == 1 { "" } else { "s" };
        println!("  {:<22}{steps} step{plural}, {}", info.name, info.invariant);
    }
    Ok(())
}
