//! Checks determinism: executes a run twice and compares all inputs and outputs of handlers.

use std::hash::Hasher;

use rustc_hash::FxHasher;

use crate::protocol::NodeId;
use crate::scenario::invariant::{DETERMINISTIC, Violation};
use crate::simulate::campaign::sampler::RunId;
use crate::simulate::run::outcome::Outcome;
use crate::system::untyped::numbered_cluster::{HandlerOutput, Hashes, Listener};
use crate::words::many;

/// A listener that hashes the inputs and outputs of handlers.
#[derive(Default)]
struct Contents(FxHasher);

impl Listener for Contents {
    fn comes(&mut self, me: NodeId, value: Option<&dyn Hashes>) {
        self.0.write_u8(me.0);
        value.inspect(|value| value.hash_into(&mut self.0));
    }

    fn came(&mut self, spoken: &dyn HandlerOutput) {
        for at in 0..spoken.sends() {
            spoken.message(at).hash_into(&mut self.0);
        }
        spoken.timers(&mut |timer, is_set| {
            timer.hash_into(&mut self.0);
            self.0.write_u8(u8::from(is_set));
        });
        spoken.events(&mut |event| event.hash_into(&mut self.0));
    }
}

/// Executes a run twice. It fails if the executions differ.
pub(super) fn twice(
    (seed, run): (u64, u64),
    execute: impl Fn(Option<&mut dyn Listener>) -> Outcome,
) -> Outcome {
    let (mut first, mut second) = (Contents::default(), Contents::default());
    let (mut outcome, again) = (execute(Some(&mut first)), execute(Some(&mut second)));
    if again != outcome || first.0.finish() != second.0.finish() {
        outcome.violation = Some(nondeterminism(seed, run, &outcome, &again));
    }
    outcome
}

/// Describes how two executions differ: in their steps, or only in their contents.
fn nondeterminism(seed: u64, run: u64, first: &Outcome, second: &Outcome) -> Violation {
    let in_words = |outcome: &Outcome| {
        let Outcome { tally, digest, .. } = outcome;
        format!("{} with the fingerprint {digest:016x}", many(tally.steps, "step"))
    };
    let run = format!("{} of seed {seed}", RunId::of(run));
    let reason = match first == second {
        true => format!(
            "{run} had the same steps when it was made again, and its nodes said something else"
        ),
        false => format!(
            "{run} had {}, and when it was made again {}",
            in_words(first),
            in_words(second)
        ),
    };
    Violation { invariant: DETERMINISTIC.to_string(), reason }
}
