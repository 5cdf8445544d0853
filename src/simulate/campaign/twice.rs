//! Checks determinism: executes a run twice and compares all inputs and outputs of handlers.

use std::hash::Hasher;

use rustc_hash::FxHasher;

use crate::protocol::NodeId;
use crate::scenario::invariant::{DETERMINISTIC, Violation};
use crate::simulate::campaign::{Campaign, Source, one};
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::outcome::Outcome;
use crate::system::untyped::numbered_cluster::{ClusterEvent, HandlerOutput, Hashes, Listener};
use crate::words::many;

/// A listener that hashes the inputs and outputs of handlers, and forwards them to another.
#[derive(Default)]
struct Contents<'a> {
    said: FxHasher,
    also: Option<&'a mut dyn Listener>,
}

impl<'a> Contents<'a> {
    fn beside(also: Option<&'a mut dyn Listener>) -> Contents<'a> {
        Contents { also, ..Contents::default() }
    }

    fn fingerprint(&self) -> u64 {
        self.said.finish()
    }
}

impl Listener for Contents<'_> {
    fn comes(&mut self, me: NodeId, what: ClusterEvent, value: Option<&dyn Hashes>) {
        self.said.write_u8(me.0);
        value.inspect(|value| value.hash_into(&mut self.said));
        if let Some(also) = &mut self.also {
            also.comes(me, what, value);
        }
    }

    fn came(&mut self, me: NodeId, spoken: &dyn HandlerOutput) {
        for at in 0..spoken.sends() {
            spoken.message(at).hash_into(&mut self.said);
        }
        spoken.timers(&mut |timer, is_set| {
            timer.hash_into(&mut self.said);
            self.said.write_u8(u8::from(is_set));
        });
        spoken.events(&mut |event| event.hash_into(&mut self.said));
        if let Some(also) = &mut self.also {
            also.came(me, spoken);
        }
    }
}

/// Executes run number `run` twice. It fails if the executions differ.
pub(super) fn twice(
    ready: &PreparedScenario<'_>,
    source: &impl Source,
    campaign: &Campaign,
    run: u64,
    listener: Option<&mut dyn Listener>,
) -> Outcome {
    let mut first = Contents::beside(listener);
    let (planned, mut outcome) = one(ready, source, campaign, run, Some(&mut first));
    let mut second = Contents::default();
    let again = one(ready, source, campaign, run, Some(&mut second)).1;
    if again != outcome || first.fingerprint() != second.fingerprint() {
        outcome.violation = Some(nondeterminism(planned.seed, planned.run, &outcome, &again));
    }
    outcome
}

/// Describes how two executions differ: in their steps, or only in their contents.
fn nondeterminism(seed: u64, run: u64, first: &Outcome, second: &Outcome) -> Violation {
    let in_words = |outcome: &Outcome| {
        let Outcome { tally, digest, .. } = outcome;
        format!("{} with the fingerprint {digest:016x}", many(tally.steps, "step"))
    };
    let run = format!("run {run} of seed {seed}");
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
