//! Repeats a loop with random values, if one of its handlers calls `Outbox::sample`.
//!
//! A search gives every sample the value 0, and a sampled schedule may get the same value twice. No
//! real run does so forever. The repetition follows the steps and the choices of the loop as far as
//! the new values allow, so that only the samples can end it.

use indexmap::IndexMap;
use rand_chacha::ChaCha8Rng;
use rustc_hash::FxBuildHasher;
use splitbrain_invariants::interrupt;

use crate::protocol::{Act, Chooser};
use crate::recovery::Origin;
use crate::recovery::drift::Schedule;
use crate::recovery::interned::{InternedParts, Key, NodeAction, WorldStep};
use crate::recovery::statuses::RecoveryStatus;
use crate::recovery::timing::TimerModel;
use crate::system::untyped::AnyStep;
use crate::util::random::{Purpose, below, stream};

/// A loop is repeated this often, unless that takes more than `MAX_STEPS` steps.
const ROUNDS: usize = 1_000;
const MAX_STEPS: usize = 10_000;
/// A long loop is still repeated this often.
const MIN_ROUNDS: usize = 20;
/// The predicate of `stabilizes` must hold for one in this many of the steps, without a break.
const STABLE_PART: usize = 10;
/// The seed of all repetitions, so that a verdict can be repeated.
const SEED: u64 = 0x100b;

pub(super) const NEEDS_ZERO: &str = "a run loops while Outbox::sample returns 0, as it does in a \
    search, but not with random values; simulate the scenario, or let a timer's range of delays \
    break the tie";

impl InternedParts<'_> {
    /// Whether `run` loops, but recovers once the samples in its loop are random.
    pub(super) fn needs_fixed_samples(&mut self, run: &Schedule) -> bool {
        if self.invariant.has_former_rules {
            return false;
        }
        let Some((first, cycle)) = run.sampling_loop(self) else { return false };

        // A sample may decide a delay, which overtake counts hardly see.
        let timings = &mut self.timings;
        let model = if self.invariant.despite_drift { timings.model() } else { TimerModel::Exact };
        let suspended = timings.suspend(model);
        let mut key = first.clone();
        key[self.timing_index()] = self.initial_timing(first, Origin::Interned(first));
        let recovers = self.recovers_from_loop(key, Guide::new(cycle));
        self.timings.resume(suspended);
        recovers
    }

    fn recovers_from_loop(&mut self, mut key: Key, mut guide: Guide) -> bool {
        let length = guide.cycle.len();
        let steps = (ROUNDS * length).min(MAX_STEPS).max(MIN_ROUNDS * length);
        let required = if self.rules.is_stability() { steps / STABLE_PART } else { 1 };
        let mut rng = stream(SEED, 0, Purpose::Run);

        // The number of states in a row that have recovered.
        let mut streak = 0;
        for count in 0..steps {
            interrupt::poll();
            streak = match self.status(&key) {
                RecoveryStatus::Recovered => streak + 1,
                RecoveryStatus::Pending => 0,
                RecoveryStatus::Panics => return false,
            };
            let actions = self.actions(&key);
            if streak >= required || actions.is_empty() {
                return streak > 0;
            }

            let (action, choices) = guide.next(self, &key, &actions, count, &mut rng);
            let (step, next) = self.take_with_samples(&key, action, choices, &mut rng);
            if step.panicked.is_some() {
                return false;
            }
            key = self.normal(&next).unwrap_or(next);
        }
        false
    }
}

/// Selects the actions that follow a loop most closely.
struct Guide {
    cycle: Vec<AnyStep>,
    /// The index of the step that comes next.
    position: usize,
    /// The actions other than timeouts that were passed over, each with the step that first did so.
    waiting: IndexMap<NodeAction, usize, FxBuildHasher>,
}

impl Guide {
    fn new(cycle: Vec<AnyStep>) -> Guide {
        Guide { cycle, position: 0, waiting: IndexMap::default() }
    }

    /// Returns one of `actions` as the step with the number `count`, and the choices of the loop for
    /// its handler.
    fn next(
        &mut self,
        parts: &InternedParts<'_>,
        key: &[u32],
        actions: &[NodeAction],
        count: usize,
        rng: &mut ChaCha8Rng,
    ) -> (NodeAction, &[u32]) {
        // The loop is fair, but need not have the messages that other values cause.
        let mut overdue = None;
        for &action in actions.iter().filter(|(_, action)| !action.fires()) {
            if count - *self.waiting.entry(action).or_insert(count) > 2 * self.cycle.len() {
                overdue.get_or_insert(action);
            }
        }

        let length = self.cycle.len();
        let steps = Vec::from_iter(actions.iter().map(|it| parts.step_of(key[it.0], it.1)));
        let find = |is_wanted: &dyn Fn(&AnyStep) -> bool| {
            steps.iter().position(|step| step.as_ref().is_some_and(is_wanted))
        };
        let matching = (self.position..self.position + length).find_map(|position| {
            let wanted = &self.cycle[position % length];
            let index = find(&|step| step.node == wanted.node && step.act == wanted.act)
                .or_else(|| find(&|step| is_similar(step, wanted)))?;
            Some((actions[index], position % length))
        });

        let (action, choices) = match (overdue, matching) {
            (Some(action), _) => (action, &[][..]),
            (None, Some((action, position))) => {
                self.position = position + 1;
                (action, &self.cycle[position].choices[..])
            }
            (None, None) => (actions[below(rng, actions.len() as u64) as usize], &[][..]),
        };
        self.waiting.swap_remove(&action);
        (action, choices)
    }
}

/// Whether two steps differ at most in the fields of their message or timer.
fn is_similar(one: &AnyStep, other: &AnyStep) -> bool {
    let is_same_kind = match (&one.act, &other.act) {
        (Act::Deliver { from, message }, Act::Deliver { from: sender, message: wanted }) => {
            from == sender && message.is_same_variant(wanted)
        }
        (Act::Timeout(timer), Act::Timeout(wanted)) => timer.is_same_variant(wanted),
        _ => false,
    };
    is_same_kind && one.node == other.node
}

impl InternedParts<'_> {
    /// Takes an action with random samples. Its other choices are those at their places in `choices`.
    fn take_with_samples(
        &mut self,
        key: &[u32],
        (node, action): NodeAction,
        choices: &[u32],
        rng: &mut ChaCha8Rng,
    ) -> (WorldStep, Key) {
        let outcomes = self.outcomes(key[node], action);
        if let Some(known) = outcomes.iter().find(|it| it.choices == choices && !it.has_samples) {
            return self.take(key, (node, action), known);
        }

        let random = Box::new(stream(below(rng, u64::MAX), 0, Purpose::Run));
        let mut outcome = self.call_with(key[node], action, Chooser::Random(random));
        let recorded = &self.out.choices.recorded;
        let mut script = Vec::from_iter(recorded.iter().map(|choice| choice.taken));
        let mut has_changed = false;
        for ((taken, choice), wanted) in script.iter_mut().zip(recorded).zip(choices) {
            if choice.of > 0 && taken != wanted {
                (*taken, has_changed) = (*wanted, true);
            }
        }
        if has_changed {
            outcome = self.call_with(key[node], action, Chooser::Script(script));
        }
        self.take(key, (node, action), &outcome)
    }

    /// Whether the handler of some enabled action takes a sample.
    pub(super) fn may_sample(&mut self, key: &[u32]) -> bool {
        self.actions(key).into_iter().any(|(node, action)| {
            let outcomes = self.cached_outcomes(key[node], action);
            outcomes.is_some_and(|outcomes| outcomes.iter().any(|outcome| outcome.has_samples))
        })
    }
}
