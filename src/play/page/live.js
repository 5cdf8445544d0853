
// A cluster that runs by itself: loads its steps, plays them in time, and sends the reader's actions.

/* global $, at:writable, run:writable, view, recording, search, load, note, leave, face, isMenuOpen, classify, lastChange, paintLive,
   now:writable, isStage, popup, stageWait, animateArena, LOOKAHEAD */
/* exported liveQuery, liveMoves, openLive, closeLive, goLive, act, now */

// Set while such a run is shown:
//   way, actions  the steps with which it began, and each action with its position. They determine the run.
//   steps         those that are loaded. `states` has the nodes, buttons and goals before the first and after each.
//   changes       the changes of partitions, pauses and clients, each `after` a number of steps
//   end           why no step follows, once that is known
let live;
let isRunning = false;
// Each command ends the playback or the jump of the previous one.
let command = 0;
// Requests are sent one at a time, because each depends on the answer to the last.
let requests = Promise.resolve();
// Rows must not move between the press and the release of a click.
let isPressed = false;
addEventListener('pointerdown', event => { isPressed = !!event.target.closest('button'); });
for (const type of ['pointerup', 'pointercancel', 'contextmenu']) addEventListener(type, () => { isPressed = false; });

// At normal speed, in milliseconds: the scenario's shortest timer, the longest wait, and the least time for a step that is not routine.
const UNIT_MS = 250, MAX_WAIT_MS = 2000, STEP_MS = 100;
// The time for which the cluster waits after an action, so that another can follow at the same moment.
const ACTION_MS = 2000;
// The steps that are loaded at once, and that a jump skips at most in a run without an end.
const BATCH = 50, MAX_JUMP = 1000;

const sleep = ms => new Promise(done => setTimeout(done, ms));
const inTurn = task => requests = requests.then(task, task);
// Whether the run has an end of its own.
const isPlanned = () => !!recording || live.first.is_simulated && !live.actions.length;
const query = (at, more) => ({ way: live.way, live: { actions: live.actions, at, ...more } });
const liveQuery = () => query(isPlanned() ? 2 ** 31 : at);

// Returns the request that a step makes possible at a node with a clock, if the reader has just sent it the one before.
function nextRequest(position) {
  const node = live.actions.at(-1)?.[1].request?.[0];
  if (live.frames[position][node]?.clock == null) return;
  const [before, after] = [position - 1, position].map(k => live.states[k].buttons.filter(it => it.node === node && it.action.request));
  const isNew = it => live.steps[position - 1].kind === 'input' || before.some(old => old.refusal && old.label === it.label);
  const next = after.find(it => !it.refusal && isNew(it));
  return next && !lastChange(position)?.has_clients && `${next.label} at ${view.nodes[node]}`;
}
// The run waits for such a request, because a lease may be shorter than anyone's reaction.
const isWaiting = () => live.waitsIn === command;

function startLive(first, way, actions) {
  const nodes = first.cards.map((card, i) => face(card, first.state_views[i]));
  live = { first, way, actions, steps: [], changes: [], seen: new Map(), frames: [nodes], states: [{ cards: first.cards, reached: [] }] };
}
function closeLive() {
  command++;
  [live, isRunning] = [undefined, false];
}
// Shows a run at a position. Returns whether that was possible.
async function openLive(first, { way = '', actions = [], at: position = 0 }) {
  startLive(first, way, actions);
  const mine = live;
  if (recording) append(0, recording.live);
  else if (!await inTurn(() => loadFrom(0, 0))) {
    if (live === mine) closeLive();
    return false;
  }
  run = [];
  await seek(position);
  return true;
}

// Replaces everything after position `from`.
function append(from, { steps, changes, buttons, timers, mistake, ...rest }) {
  if (from < live.steps.length) live.seen = new Map(live.steps.slice(0, from).map(it => [it.pattern, it.number]));
  live.steps.length = from;
  live.states.length = live.frames.length = from + 1;
  Object.assign(live.states[from], { buttons, timers });
  live.changes = [...live.changes.filter(it => it.after < from), ...changes];
  Object.assign(live, rest, { mistake: live.mistake?.step <= from ? live.mistake : mistake });
  for (const step of steps) {
    const before = live.states.at(-1), nodes = live.frames.at(-1), { node, shown } = step;
    // A node with a long log comes only as the protocol describes it.
    if (shown && !shown[0].name && !shown[0].fields.length) Object.assign(shown[0], { name: nodes[node].name, fields: [['state', 'open the menu to load it']] });
    live.steps.push(step);
    live.frames.push(shown ? nodes.with(node, face(...shown)) : nodes);
    live.states.push({
      cards: shown ? before.cards.with(node, shown[0]) : before.cards, buttons: step.buttons ?? before.buttons,
      timers: before.timers.with(node, step.timers), reached: [...new Set([...before.reached, ...step.reached])],
    });
    classify(step);
  }
}
async function loadFrom(from, count, actions = live.actions) {
  const mine = live, answer = await load('frames', query(from, { count, actions }));
  if (mine !== live) return false;
  if (typeof answer === 'string') {
    isRunning = false;
    note(answer);
    return false;
  }
  live.actions = actions;
  append(from, answer);
  return true;
}
// Loads the steps up to a position. Returns whether no other command has come meanwhile.
async function loadUntil(position) {
  const mine = command, isMissing = () => mine === command && !live.end && live.steps.length < position;
  while (isMissing()) {
    const count = Math.min(10 * BATCH, Math.max(BATCH, position - live.steps.length));
    if (!isRunning) $('status').textContent = `Loading step ${live.steps.length} …`;
    if (!await inTurn(() => !isMissing() || loadFrom(live.steps.length, count))) break;
  }
  return mine === command;
}

// Draws the current position. A cluster that stands still also gets its menu and its address.
async function show() {
  const mine = command;
  if (isStage() && !await loadUntil(at + LOOKAHEAD)) return;
  const menu = !recording && (isMenuOpen() || popup) ? await inTurn(() => mine === command && load('menu', query(at))) : {};
  if (mine !== command) return;
  if (typeof menu === 'string') note(menu);
  const { way, actions } = live;
  history.replaceState(history.state, '', '#' + (recording ? at : 'run=' + encodeURIComponent(JSON.stringify({ way, actions, at }))));
  paintLive(typeof menu === 'string' ? {} : menu);
  document.body.ariaBusy = false;
}
function interrupt() {
  search?.abort();
  document.body.ariaBusy = true;
  note('');
  return ++command;
}
async function seek(position) {
  interrupt();
  isRunning = false;
  if (!await loadUntil(position)) return;
  at = Math.min(position, live.steps.length);
  await show();
}
// Goes to the next fault, change of role, violation or awaited request.
async function jump() {
  interrupt();
  const last = isPlanned() ? Infinity : at + MAX_JUMP;
  let position = at;
  do if (!await loadUntil(++position)) return;
  while (position < last && live.steps[position - 1]?.isEvent === false && !nextRequest(position) && !live.changes.some(it => it.after === position));
  await seek(position);
  if (position === last) note(`There was no fault or change of role in ${MAX_JUMP} steps.`);
}
async function act(action) {
  const hasWaited = isWaiting();
  isRunning ||= hasWaited && !action.step;
  const mine = interrupt(), count = ['crash', 'restart', 'wipe', 'request', 'step'].some(kind => action[kind] !== undefined) ? 1 : 0;
  await inTurn(async () => {
    const from = at;
    if (live && await loadFrom(from, count, [...live.actions, [from, action]])) at = from + count;
  });
  if (mine !== command) return;
  if (live.steps[at - 1]?.isViolation) isRunning = false;
  else if (hasWaited && action.request && nextRequest(at)) [live.waitsIn, isRunning] = [command, false];
  await show();
  if (isRunning) sleep(isStage() && !action.request ? ACTION_MS / 4 : ACTION_MS).then(() => play(mine));
}

// Returns the milliseconds before the next step, at normal speed.
function waitForNext() {
  if (isStage()) {
    now = at;
    return stageWait(MAX_WAIT_MS);
  }
  const step = live.steps[at], gap = step.time - (live.steps[at - 1]?.time ?? 0);
  return Math.max(Math.min(gap / live.unit * UNIT_MS, MAX_WAIT_MS), step.routineSince ? 1 : STEP_MS);
}
async function play(mine) {
  for (let credit = 0, last = performance.now(); mine === command; await sleep(isStage() ? 16 : 40)) {
    if (!await loadUntil(at + 1)) return;
    // The stage must know when a message arrives before it has.
    if (isStage()) live.prefetch ??= loadUntil(at + LOOKAHEAD).then(() => live && delete live.prefetch);
    const time = performance.now(), before = at;
    credit += isPressed ? 0 : Math.min(time - last, 500) * $('speed').value;
    last = time;
    while (isRunning && at < live.steps.length && credit >= waitForNext()) {
      credit -= waitForNext();
      const { isViolation } = Object.assign(live.steps[at++], { playedAt: time });
      if (!isViolation && nextRequest(at)) live.waitsIn = command;
      isRunning = !isViolation && !isWaiting();
    }
    if (at === live.steps.length) credit = 0;
    live.fraction = isRunning && at < live.steps.length ? credit / waitForNext() : 0;

    // An idle cluster runs on after the next action.
    const hasEnded = at === live.steps.length && live.end;
    if (hasEnded && !live.end.is_idle) isRunning = false;
    if (hasEnded || !isRunning) return show();
    if (at > before) paintLive();
    else if (isStage()) animateArena();
  }
}
// Makes the current step the beginning of a run. Returns whether that was possible.
async function goLive() {
  if (recording || !view.can_run || document.body.ariaBusy === 'true') return false;
  const mine = interrupt(), start = { way: run.slice(0, at).join('.'), at }, first = await load('window', { way: '' });
  if (mine !== command) return false;
  if (typeof first === 'string') note(first);
  else leave();
  if (typeof first !== 'string' && await openLive(first, start)) return true;
  document.body.ariaBusy = false;
  return false;
}
async function toggleRunning() {
  if (isRunning) return seek(at);
  if (!live && !await goLive()) return;
  const mine = interrupt();
  isRunning = true;
  await show();
  play(mine);
}

const liveMoves = {
  run: toggleRunning, jump, back: () => at && seek(at - 1), on: () => seek(at + 1), start: () => seek(0),
  end: () => seek(isPlanned() ? Infinity : Math.max(at, live.furthest)),
};
