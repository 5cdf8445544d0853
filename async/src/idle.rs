//! Recognizes a node whose timers keep firing without any effect, as those of a metrics task do.
//!
//! Each tick extends the history of such a node, so a search never sees its loop. This runs a copy of
//! the node ahead instead.

use std::time::Duration;

use splitbrain::engine::Choices;

use crate::running::{RunningProcess, Stimulus};
use crate::schedule::Script;
use crate::service::Service;

/// How far the clock jumps, for a task that compares it with a deadline at each tick.
const JUMP: Duration = Duration::from_secs(365 * 86_400);
const LATER_JUMP: Duration = Duration::from_secs(86_400);

/// Returns whether `timeouts` more timeouts have no effect, and neither has any timer a year later.
pub(crate) fn stays_idle<S: Service>(mut node: RunningProcess<S>, timeouts: u32) -> bool {
    let shared = node.tasks.shared.clone();
    if !shared.inner().sleeps.lengths_are_within(timeouts)
        || !(0..timeouts).all(|_| ticks_silently(&mut node))
        || !ends_each_sleep_silently(&mut node, timeouts)
    {
        return false;
    }

    shared.inner().sleeps.advance(JUMP);
    shared.inner().skips_missed_ticks = true;
    // A task that has seen its deadline pass may wait several more times before it acts.
    (0..timeouts / 10).all(|_| {
        shared.inner().sleeps.advance(LATER_JUMP);
        ends_each_sleep_silently(&mut node, timeouts)
    })
}

/// Returns whether the pending sleeps are all over within this many silent timeouts.
fn ends_each_sleep_silently<S: Service>(node: &mut RunningProcess<S>, timeouts: u32) -> bool {
    let shared = node.tasks.shared.clone();
    let step = shared.inner().sleeps.now().step;
    let mut ticks = (0..timeouts).take_while(|_| ticks_silently(node));
    ticks.any(|_| !shared.inner().sleeps.is_pending_since(step))
}

/// Fires the earliest timer. Returns whether there is one, and nothing outside can notice it.
fn ticks_silently<S: Service>(node: &mut RunningProcess<S>) -> bool {
    let timers = node.tasks.timers(None).into_iter();
    let Some(timer) = timers.min_by_key(|timer| (timer.delay.most, timer.sequence)) else {
        return false;
    };

    let accepts = node.tasks.accepts();
    let step = node.step(Some(&Stimulus::Timer(timer.id)), Script::new(), &mut Choices::default());
    step.is_ok_and(|(_, effects, _)| effects.outputs.is_empty())
        && node.tasks.accepts() == accepts
        && !node.tasks.is_cut_off()
}
