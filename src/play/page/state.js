// What the page shows. `trace.js` and `live.js` change it, and `paint.js` draws it.

import { $ } from 'page/dom.js';

// A saved page embeds its run and needs no server.
export const recording = JSON.parse($('recording')?.textContent ?? 'null');

export const page = {
  // What is open: the `query` of the address, a `file` that the reader has chosen or found, and
  // whether it is taken `withoutBug`.
  source: { query: {} },
  // The alternatives to the scenario, the bug and the number of nodes. A file has none.
  choices: null,
  // How the reader wants to see it. Without a choice of `stage` or `menu`, the subject decides.
  // `expanded` has the ids of rows.
  shown: {
    stage: undefined,
    menu: undefined,
    why: false,
    level: 'summary',
    speed: '1',
    expanded: new Set(),
  },

  // The codes of the steps of a run by hand, and the number of steps taken.
  run: [],
  at: 0,
  // The data of `data/mod.rs`, up to that step. The view of a long run skips its first steps, and
  // numbers the others from 1. `now` is the last of those.
  view: undefined,
  now: 0,
  // The faces of all nodes, before the first of those steps and after each.
  frames: [],
  // The first violation of each invariant up to that step, and the names of the goals reached.
  violations: [],
  reached: [],
  // The rows of a run of real programs.
  timeline: undefined,

  // Set while the cluster runs by itself, or has:
  //   way, actions  the steps with which it began, and each action with its position. They determine the run.
  //   steps         those that are loaded. `states` has the buttons, timers and verdict before the first and after each.
  //   changes       the changes of partitions, pauses and clients, each `after` a number of steps
  //   end           why no step follows, once that is known
  live: undefined,
  isRunning: false,
  // The timer that takes the next step of a trace, while it plays by itself.
  autoplay: undefined,
  // The open menu of a `node`, of a `flight` or of the properties, and whether the cluster `resumes`
  // when it closes.
  popup: undefined,
  // Aborts the search, while there is one.
  search: undefined,
  // Each command ends the playback, the jump or the search of the previous one.
  command: 0,
  // Whether the page shows a run, and so can take input.
  isPainted: false,
};

export const LEVELS = ['summary', 'all', 'packets'];
export const hasTimeline = () => page.view.runs_programs && page.view.is_saved;
export const isTimeline = () => hasTimeline() && page.shown.level !== 'packets';

export const hasStage = () => !page.view.runs_programs && !page.view.is_transition_system;
export function isStage() {
  const { live, view, shown } = page;
  return hasStage() && (shown.stage ?? (!!live || (view.can_run && !view.is_saved && !recording)));
}
export function isMenuOpen() {
  const { live, view, shown, isRunning } = page;
  return !isTimeline() && !isRunning && !isStage() && (shown.menu ?? !(view.is_saved || live));
}

export const startsWith = (codes, start) => start.every((code, k) => code === codes[k]);
export const isSameRun = (one, other) => one.length === other.length && startsWith(one, other);

// Whether *Run* takes the remaining steps of a trace, which a simulation would replace. The
// scenario's setup is no such trace.
export function hasStepsToPlay() {
  const { live, view, run, at } = page;
  return (
    isStage() &&
    !live &&
    at < run.length &&
    (view.is_saved || !!recording || !isSameRun(run, view.setup))
  );
}
// Whether the steps so far are those of a file that does not replay.
export const isDamaged = () =>
  !!page.view.damage && !page.live && isSameRun(page.run, page.view.recorded);

// Returns `known` with the violations of `step` whose invariants it lacks.
export function withViolations(known, step) {
  const added = step.violations.filter(({ name }) => known.every(it => it.name !== name));
  return added.length ? [...known, ...added] : known;
}

// --- A running cluster ---

// Whether the run has an end of its own.
export const isPlanned = () =>
  !!recording || (page.live.first.is_simulated && !page.live.actions.length);
export const isAtEnd = () => !!page.live?.end && page.at === page.live.steps.length;
export const lastChange = position => page.live?.changes.findLast(it => it.after <= position);

export function nodeConditions(node, position = page.at) {
  const conditions = lastChange(position);
  return { isCutOff: !!conditions?.cut_off[node], isPaused: !!conditions?.paused[node] };
}

// The other actions change the conditions, and take no step.
export const takesStep = action =>
  ['crash', 'restart', 'wipe', 'request', 'step'].some(kind => action[kind] !== undefined);

// Whether *Back* takes back the last action, and no step.
export function canUndo() {
  const [position, action] = page.live?.actions.at(-1) ?? [];
  return position === page.at && !takesStep(action);
}

// Returns the button of the request that a step makes possible at a node with a clock, if the reader
// has just sent it the one before. The run waits for it, because a lease may be shorter than anyone's
// reaction.
export function nextRequest(position) {
  const { actions, frames, states, steps } = page.live,
    node = actions.at(-1)?.[1].request?.[0];
  if (!position || frames[position][node]?.clock == null || lastChange(position)?.has_clients)
    return;

  const [before, after] = [position - 1, position].map(k =>
    states[k].buttons.filter(it => it.node === node && it.action.request),
  );
  const isNew = it =>
    steps[position - 1].kind === 'input' ||
    before.some(old => old.refusal && old.label === it.label);
  return after.find(it => !it.refusal && isNew(it));
}
