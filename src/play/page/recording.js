// Cuts the run of a saved page into the views that a server would send.

import { recording, withViolations } from 'page/state.js';

// The rows above which only the last steps are shown, and the number of those.
const MAX_ROWS = 100,
  LAST_STEPS = 40;

// Returns the view after `at` steps.
export function recordedView(at) {
  const { way, steps, menus, mistake } = recording,
    folds = recording.folds.filter(it => it.last < at);
  const rows = folds.reduce((count, it) => count - (it.last - it.first), at);
  const skipped = rows > MAX_ROWS ? at - LAST_STEPS : 0,
    before = steps.slice(0, skipped);

  // Steps are numbered from the first that is shown.
  const shown = numbers => numbers.filter(k => k > skipped && k <= at).map(k => k - skipped);
  const sofar = sends => sends.map(it => ({ ...it, ends: shown(it.ends) }));
  const moved = step => ({
    ...step,
    sends: sofar(step.sends),
    sent_at: skipped ? (shown([step.sent_at])[0] ?? null) : step.sent_at,
  });

  // The recording of a long run has no alternatives.
  const only_recorded = menus.length > 0 && !menus[0].next.length;
  const menu =
    only_recorded && at < steps.length
      ? { next: [{ ...moved(steps[at]), code: way[at], is_copy: false }] }
      : menus[at];
  return {
    ...recording,
    ...menu,
    only_recorded,
    skipped,
    way: way.slice(0, at),
    initial: recording.initial.map(
      (node, i) => before.findLast(it => it.node === i)?.after ?? node,
    ),
    fork: (before.at(-1) ?? recording).fork,
    greetings: recording.greetings.map(sends => (skipped ? [] : sofar(sends))),
    violations: before.reduce(withViolations, recording.violations),
    reached: before.flatMap(it => it.reached),
    steps: steps.slice(skipped, at).map(moved),
    causes: recording.causes.slice(skipped, at).map(shown),
    remarks: recording.remarks.map(([k, remark]) => [k - skipped, remark]),
    folds: folds
      .filter(it => it.first > skipped)
      .map(it => ({ ...it, first: it.first - skipped, last: it.last - skipped })),
    proof: steps.slice(0, at).some(it => it.violations.length) ? shown(recording.proof) : [],
    mistake: shown([mistake?.step]).length ? { ...mistake, step: mistake.step - skipped } : null,
  };
}
