//! Checks determinism: executes a run twice and compares all inputs and outputs of handlers.

use std::hash::Hasher;

use rustc_hash::FxHasher;

use crate::protocol::NodeId;
use crate::scenario::{DETERMINISTIC, Violation};
use crate::simulate::RunKey;
use crate::simulate::run::outcome::{Outcome, RunResult};
use crate::system::untyped::numbered_cluster::{DynHash, HandlerOutput, Listener};
use crate::util::words::pluralize;

/// A listener that hashes the inputs and outputs of handlers.
#[derive(Default)]
struct HashingListener(FxHasher);

impl Listener for HashingListener {
    fn before_step(&mut self, me: NodeId, value: Option<&dyn DynHash>) {
        self.0.write_u8(me.0);
        value.inspect(|value| value.hash_into(&mut self.0));
    }

    fn after_step(&mut self, output: &dyn HandlerOutput) {
        for at in 0..output.sends() {
            output.message(at).hash_into(&mut self.0);
        }
        output.timers(&mut |timer, is_set| {
            timer.hash_into(&mut self.0);
            self.0.write_u8(u8::from(is_set));
        });
        output.events(&mut |event| event.hash_into(&mut self.0));
    }
}

/// Executes a run twice. It fails if the executions differ.
pub(super) fn run_twice(
    key: RunKey,
    execute: impl Fn(Option<&mut dyn Listener>) -> RunResult,
) -> RunResult {
    let mut first = HashingListener::default();
    let mut second = HashingListener::default();
    let mut result = execute(Some(&mut first));
    let repeated = execute(Some(&mut second));
    if repeated != result || first.0.finish() != second.0.finish() {
        result.outcome.violation = Some(nondeterminism(key, &result.outcome, &repeated.outcome));
    }
    result
}

/// Describes how two executions differ: in their steps, or only in their contents.
fn nondeterminism(key: RunKey, first: &Outcome, second: &Outcome) -> Violation {
    let describe = |outcome: &Outcome| {
        let Outcome { tally, digest, .. } = outcome;
        format!("{} with the fingerprint {digest:016x}", pluralize(tally.steps, "step"))
    };
    let run = format!("{} of seed {}", key.id, key.seed);
    let reason = if first == second {
        format!(
            "{run} had the same steps when it was made again, and its nodes said something else"
        )
    } else {
        format!("{run} had {}, and when it was made again {}", describe(first), describe(second))
    };
    Violation::new(DETERMINISTIC, reason)
}
