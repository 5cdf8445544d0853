//! A user of `play` who disturbs a running cluster at random.

use splitbrain::internal::{Action, LiveRun};

use crate::random::Rng;

/// Takes random actions until the run has `steps` steps, violates an invariant, or has no step left
/// whatever is done. Returns the last position, and the actions with theirs.
pub fn disturb(run: &mut LiveRun, steps: usize, random: &mut Rng) -> (usize, Vec<(usize, Action)>) {
    let (mut at, mut taken) = (0, Vec::new());
    let mut idle_actions = 0;
    while at < steps && idle_actions < 100 {
        let before = at;
        let lead = random.pick(&[0, 1, 3, steps / 50, steps / 10]);
        at = run.advance(at + random.below(lead + 1));
        let mut actions = run.actions(at).expect("a position of the run");
        if run.violation(at).is_some() || actions.is_empty() {
            break;
        }

        // Otherwise the cluster would be broken nearly all the time.
        let is_preferred: fn(&Action) -> bool = match random.below(4) {
            0 => |it| matches!(it, Action::Step(_)),
            1 => |it| !matches!(it, Action::Step(_)),
            _ => |it| {
                matches!(
                    it,
                    Action::Heal | Action::Restart(_) | Action::Resume(_) | Action::Clients(true)
                )
            },
        };
        if actions.iter().any(is_preferred) {
            actions.retain(is_preferred);
        }
        let action = random.pick(&actions);
        let after = run.act(at, &action).expect("an action that was offered");
        taken.push((at, action));
        at = after;
        idle_actions = if at > before { 0 } else { idle_actions + 1 };
    }
    (at, taken)
}
