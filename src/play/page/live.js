// A cluster that runs by itself: loads its steps, plays them in time, and sends the reader's actions.

import { leave } from 'page/address.js';
import { animateArena } from 'page/arena.js';
import { $, note, plural, setBusy } from 'page/dom.js';
import { face } from 'page/faces.js';
import { paint } from 'page/paint.js';
import { begin, fail, load } from 'page/server.js';
import {
  canUndo,
  isAtEnd,
  isMenuOpen,
  isPlanned,
  isStage,
  nextRequest,
  page,
  recording,
  startsWith,
  takesStep,
  withViolations,
} from 'page/state.js';
import { LOOKAHEAD, stageWait } from 'page/traffic.js';
import { isSame, words } from 'page/values.js';
import { fieldChanges, keyMoment } from 'page/words.js';

// At normal speed in the diagram, in milliseconds: the scenario's shortest timer, the longest wait,
// and the least time for a step that is not routine.
const UNIT_MS = 250,
  MAX_WAIT_MS = 2000,
  STEP_MS = 100;
// The time for which the cluster waits after an action, so that another can follow at the same moment.
const ACTION_MS = 2000;
// The steps that are loaded at once, and that a jump skips at most in a run without an end.
const BATCH = 50,
  MAX_JUMP = 1000;

const sleep = ms => new Promise(done => setTimeout(done, ms));

// Requests are sent one at a time, because each depends on the answer to the last.
let requests = Promise.resolve();
const inTurn = task => (requests = requests.then(task, task));

// Rows must not move between the press and the release of a click.
let isPressed = false;
addEventListener('pointerdown', event => {
  isPressed = !!event.target.closest('button');
});
for (const type of ['pointerup', 'pointercancel', 'contextmenu'])
  addEventListener(type, () => (isPressed = false));

export const liveRequest = (at, more, live = page.live) => ({
  way: live.way,
  live: { actions: live.actions, at, ...more },
});

// --- Loading ---

// Says what a step is like, apart from its numbers.
function patternOf(step) {
  const subject = `${words(step.subject)} ${fieldChanges(step).map(it => it.path)}`.replace(
    /\b\d+/g,
    '',
  );
  return [
    step.node,
    step.from,
    step.kind,
    step.sends.length,
    step.events.map(it => words(it)),
    subject,
    step.sends.some(it => it.is_refusal),
  ].join();
}

// A step is routine if it repeats one since the last fault, request or change of role.
function classify(live, step) {
  const k = step.number,
    previous = live.steps[k - 2],
    [before, after] = [k - 1, k].map(it => live.frames[it][step.node]);
  const changedAt = live.changes.findLast(it => it.after < k)?.after ?? 0,
    moment = keyMoment(step, before, after);
  step.isViolation = live.states[k].violations !== live.states[k - 1].violations;
  step.isEvent =
    step.isViolation ||
    before.is !== after.is ||
    before.leads !== after.leads ||
    before.up !== after.up ||
    !!step.replaced;
  step.calmSince =
    step.isEvent || step.kind === 'input' ? k : Math.max(previous?.calmSince ?? 0, changedAt);
  step.pattern = patternOf(step);

  const hasChanged =
    before !== after &&
    !isSame([before.epoch, before.custom.logs], [after.epoch, after.custom.logs]);
  const isNews =
    step.calmSince === k || step.remarks.length > 0 || live.mistake?.step === k || hasChanged;
  // A step without an effect is news only after a fault.
  const isInert = !fieldChanges(step).length && !step.events.length;
  const isRepeated =
    step.kind === 'tick'
      ? isInert
      : live.seen.get(step.pattern) > (isInert ? changedAt : step.calmSince);
  if (isRepeated && !isNews) step.routineSince = (changedAt < k - 1 && previous?.routineSince) || k;
  else step.moment = moment;
  live.seen.set(step.pattern, k);
}

// Replaces everything after position `from`.
function append(live, from, { steps, changes, buttons, timers, mistake, ...rest }) {
  if (from < live.steps.length)
    live.seen = new Map(live.steps.slice(0, from).map(it => [it.pattern, it.number]));
  live.steps.length = from;
  live.states.length = live.frames.length = from + 1;
  Object.assign(live.states[from], { buttons, timers });
  live.changes = [...live.changes.filter(it => it.after < from), ...changes];
  Object.assign(live, rest, { mistake: live.mistake?.step <= from ? live.mistake : mistake });

  for (const step of steps) {
    const before = live.states.at(-1),
      nodes = live.frames.at(-1),
      { node, after } = step;
    // A node with a long log comes only as the protocol describes it.
    if (after && !after.card.fields.length) after.card.name ||= nodes[node].name;
    live.steps.push(step);
    live.frames.push(after ? nodes.with(node, face(after)) : nodes);
    live.states.push({
      buttons: step.buttons ?? before.buttons,
      timers: before.timers.with(node, step.timers),
      violations: withViolations(before.violations, step),
      reached: [...new Set([...before.reached, ...step.reached])],
    });
    classify(live, step);
  }
}

async function loadFrom(live, from, count, actions = live.actions) {
  const answer = await load('frames', liveRequest(from, { count, actions }, live), {
    source: live.source,
  });
  live.actions = actions;
  append(live, from, answer);
}

// Loads the steps up to a position, unless another command comes.
async function loadUntil(live, position, isLatest) {
  const isMissing = () => isLatest() && !live.end && live.steps.length < position;
  while (isMissing()) {
    const count = Math.min(10 * BATCH, Math.max(BATCH, position - live.steps.length));
    if (!page.isRunning && count > 4 * BATCH)
      $('status').textContent = `Loading step ${live.steps.length} …`;
    await inTurn(() => isMissing() && loadFrom(live, live.steps.length, count));
  }
}

// --- Showing ---

// Builds the view that cards, rows and the menu read, and draws it.
function showPosition(at, menu) {
  const { live } = page,
    { first, steps, states, mistake, frames, end } = live;
  const view = {
    ...first,
    steps: steps.slice(0, at),
    mistake,
    remarks: [],
    next: [],
    held: [],
    ...menu,
  };
  Object.assign(page, {
    at,
    now: at,
    frames,
    view,
    reached: states[at].reached,
    violations: states[at].violations,
  });
  if (isAtEnd() && end.violation)
    page.violations = withViolations(page.violations, { violations: [end.violation] });

  if (!page.isRunning) live.fraction = 0;
  live.furthest = Math.min(steps.length, Math.max(at, live.furthest));
  paint();
}

// Loads what a position needs, and draws it. Returns whether no other command has come meanwhile.
async function show(position, isLatest, live = page.live) {
  try {
    // An action of an earlier command may still be on its way.
    await inTurn(() => {});
    await loadUntil(live, position + LOOKAHEAD, isLatest);
    const at = Math.min(position, live.steps.length),
      wantsMenu = !recording && (page.popup || (page.live && isMenuOpen()) || page.shown.menu);
    const menu =
      wantsMenu &&
      !page.isRunning &&
      (await inTurn(() => isLatest() && load('menu', liveRequest(at, {}, live))));
    if (!isLatest()) return false;

    Object.assign(page, { live, run: [] });
    showPosition(at, menu);
    setBusy(false);
    return true;
  } catch (error) {
    return stopWith(error, isLatest);
  }
}

function stopWith(error, isLatest) {
  if (!isLatest()) return false;
  page.isRunning = false;
  if (page.live) showPosition(Math.min(page.at, page.live.steps.length));
  fail(error);
  return false;
}

// Shows the run of a link, which begins with the view `first`. Throws if that is not a run.
export async function openLive(first, { way = '', actions = [], at }, isLatest) {
  const states = [{ violations: first.violations, reached: [] }],
    frames = [first.initial.map(face)];
  const live = {
    first,
    source: page.source,
    way,
    actions,
    steps: [],
    states,
    frames,
    changes: [],
    seen: new Map(),
    undone: [],
    furthest: 0,
  };
  if (recording) append(live, 0, recording.live);
  else await inTurn(() => loadFrom(live, 0, 0));
  return isLatest() && show(at, isLatest, live);
}

// Makes the current step the beginning of a run. A scenario keeps its whole setup.
export async function goLive() {
  const { view, run, at } = page,
    isLatest = begin(),
    taken = run.slice(0, at);
  const way = (startsWith(view.setup, taken) ? view.setup : taken).join('.');
  try {
    const first = await load('window');
    if (!isLatest()) return false;
    if (at < run.length) leave();
    return await openLive(first, { way, at }, isLatest);
  } catch (error) {
    return stopWith(error, isLatest);
  }
}

export function seek(position) {
  page.isRunning = false;
  return show(position, begin());
}

// Goes to the next fault, change of role, replaced entry, violation or awaited request.
async function jump() {
  const { live, at } = page,
    isLatest = begin(),
    last = isPlanned() ? Infinity : at + MAX_JUMP;
  const isRoutine = k =>
    live.steps[k - 1]?.isEvent === false &&
    !nextRequest(k) &&
    !live.changes.some(it => it.after === k);
  page.isRunning = false;

  let position = at;
  try {
    do await loadUntil(live, ++position, isLatest);
    while (isLatest() && position < last && isRoutine(position));
  } catch (error) {
    return stopWith(error, isLatest);
  }
  if (isLatest() && (await show(position, isLatest)) && position === last) {
    note(`There was no fault or change of role in ${plural(MAX_JUMP, 'step')}.`);
  }
}

// --- Acting ---

// Continues the run with the actions that `change` returns for the current position, if any.
async function withActions(change, isLatest) {
  const { live } = page;
  try {
    await inTurn(async () => {
      const { at } = page,
        [actions, count] = change(at) ?? [];
      if (!actions) return;
      await loadFrom(live, at, count, actions);
      // The earlier steps are gone, so no command may find their position.
      if (page.live === live) showPosition(Math.min(at + count, live.steps.length));
    });
    return isLatest();
  } catch (error) {
    return stopWith(error, isLatest);
  }
}

export async function act(action, undone = []) {
  const { live } = page,
    hasWaited = live.waitsIn === page.command,
    isLatest = begin();
  page.isRunning ||= hasWaited && !action.step;
  // The run may have gone on since the button was drawn.
  const isOffered = at =>
    action.step || live.states[at].buttons.some(it => isSame(it.action, action) && !it.refusal);
  const change = at =>
    isOffered(at) && [[...live.actions, [at, action]], takesStep(action) ? 1 : 0];
  live.undone = undone;
  if (!(await withActions(at => change(at) || undefined, isLatest))) return;

  if (live.steps[page.at - 1]?.isViolation) page.isRunning = false;
  else if (hasWaited && action.request && nextRequest(page.at))
    [live.waitsIn, page.isRunning] = [page.command, false];
  if (!(await show(page.at, isLatest)) || !page.isRunning) return;
  await sleep(
    (isStage() && !action.request ? ACTION_MS / 4 : ACTION_MS) / Math.max(1, page.shown.speed),
  );
  play(isLatest);
}

// Takes back a step, or the action that has followed it.
async function back() {
  if (!canUndo()) return page.at && seek(page.at - 1);
  const { live } = page,
    isLatest = begin();
  page.isRunning = false;
  const change = () => {
    if (!canUndo()) return;
    live.undone.push(live.actions.at(-1));
    return [live.actions.slice(0, -1), 0];
  };
  if (await withActions(change, isLatest)) await show(page.at, isLatest);
}

function forward() {
  const { undone } = page.live,
    [position, action] = undone.at(-1) ?? [];
  if (position !== page.at) return seek(page.at + 1);
  page.isRunning = false;
  return act(action, undone.slice(0, -1));
}

// --- Playing ---

// Returns the milliseconds before the step after `at`, at normal speed.
function waitAfter(at) {
  if (isStage()) return stageWait(at, MAX_WAIT_MS);
  const { steps, unit } = page.live,
    gap = steps[at].time - (steps[at - 1]?.time ?? 0);
  return Math.max(
    Math.min((gap / unit) * UNIT_MS, MAX_WAIT_MS),
    steps[at].routineSince ? 1 : STEP_MS,
  );
}

// Takes the steps for which `credit` milliseconds are enough. Returns their end, and the time that is left.
function advance(credit) {
  const { live } = page;
  let { at } = page;
  while (page.isRunning && at < live.steps.length && credit >= waitAfter(at)) {
    credit -= waitAfter(at);
    const { isViolation } = Object.assign(live.steps[at++], { playedAt: performance.now() });
    const waits = !isViolation && !!nextRequest(at);
    if (waits) live.waitsIn = page.command;
    page.isRunning = !isViolation && !waits;
  }

  const hasNext = page.isRunning && at < live.steps.length;
  live.fraction = hasNext ? credit / waitAfter(at) : 0;
  return [at, hasNext ? credit : 0];
}

async function play(isLatest) {
  const { live } = page;
  let [credit, last, prefetch] = [0, performance.now()];
  try {
    for (; isLatest(); await sleep(isStage() ? 16 : 40)) {
      // The stage must know when a message arrives before it has.
      prefetch ??= loadUntil(live, page.at + LOOKAHEAD, isLatest).then(
        () => (prefetch = undefined),
        () => {},
      );
      await loadUntil(live, page.at + 1, isLatest);
      if (!isLatest()) return;

      const time = performance.now(),
        [at, left] = advance(
          credit + (isPressed ? 0 : Math.min(time - last, 500) * page.shown.speed),
        );
      [credit, last] = [left, time];
      // An idle cluster runs on after the next action.
      const hasEnded = at === live.steps.length && live.end;
      if (hasEnded && !live.end.is_idle) page.isRunning = false;
      if (at > page.at) showPosition(at);
      else if (isStage()) animateArena();
      if (hasEnded || !page.isRunning) return await show(at, isLatest);
    }
  } catch (error) {
    stopWith(error, isLatest);
  }
}

export async function toggleRunning() {
  if (page.isRunning) return seek(page.at);
  if (!page.live && !(await goLive())) return;
  const isLatest = begin();
  page.isRunning = true;
  if (await show(page.at, isLatest)) play(isLatest);
}

// Draws the position again, for another view of it.
function refresh() {
  if (page.isRunning) return paint();
  const hasWaited = page.live.waitsIn === page.command,
    shown = seek(page.at);
  if (hasWaited) page.live.waitsIn = page.command;
  return shown;
}

export const liveMoves = {
  jump,
  back,
  refresh,
  on: forward,
  to: seek,
  start: () => seek(0),
  end: () => seek(isPlanned() ? Infinity : Math.max(page.at, page.live.furthest)),
};
