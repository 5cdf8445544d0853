//! Times `assert_fixed` on one file and on six files of one scenario, whose search does not end.
//!
//!     cargo run --release -p splitbrain-workshop --example fixes
#![allow(clippy::disallowed_types, reason = "a benchmark reads the clock")]

use std::path::Path;
use std::time::Instant;

use splitbrain::testing::{CheckOptions, assert_fixed_with};
use splitbrain::*;

/// Each node counts its timeouts, and gossips the highest count that it knows.
#[data(Saved)]
struct Gossip {
    /// Whether a node takes any count that it receives.
    overwrites: bool,
}

impl Protocol for Gossip {
    /// The count, and the highest that the node has had.
    type State = (u32, u32);
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> (u32, u32) {
        out.set_timer((), 1.s());
        (0, 0)
    }

    fn on_timeout(&self, (count, highest): &mut (u32, u32), _: (), out: &mut Outbox<Self>) {
        *count += 1;
        *highest = (*highest).max(*count);
        out.broadcast(*count);
        out.set_timer((), 1.s());
    }

    fn on_message(&self, state: &mut (u32, u32), _: NodeId, theirs: u32, _: &mut Outbox<Self>) {
        let (count, highest) = state;
        *count = if self.overwrites { theirs } else { theirs.max(*count) };
        *highest = (*highest).max(*count);
    }
}

fn scenario(overwrites: bool) -> Scenario<Gossip> {
    let rises = Invariant::<Gossip>::node("rises", "No count falls.", |_, _, node| {
        if node.state.0 == node.state.1 { Ok(()) } else { violated("it has fallen") }
    });
    Scenario::new("gossip", Gossip { overwrites }, 3)
        .faults(Faults { drops: 1, ..Faults::NONE })
        .invariant(rises)
}

/// Returns the seconds that the check of the fix takes for this many files.
fn time(files: u64, folder: &Path) -> f64 {
    for seed in 1..=files {
        let checked = scenario(true).simulate(100, seed);
        let path = folder.join(format!("{seed}.json"));
        checked.assert_violates("rises").save(&path).expect("a temporary folder");
    }

    let start = Instant::now();
    assert_fixed_with(folder, &[scenario(false)], CheckOptions::new().accept_sample());
    start.elapsed().as_secs_f64()
}

fn main() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let [one, six] = [1, 6].map(|files| time(files, folder.path()));
    println!("one file: {one:.1} s; six files: {six:.1} s; ratio: {:.2}", six / one);
}
