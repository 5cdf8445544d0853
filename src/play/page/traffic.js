// The messages in flight and the running timers, at any moment between two steps, and the pace of the stage.

import { lastChange, nodeConditions, page } from 'page/state.js';
import { isSame } from 'page/values.js';

// The steps that are searched for messages in flight, and those that are loaded ahead to know their fate.
const LOOKBACK = 400;
export const LOOKAHEAD = 150;
// The steps for which a lost message is remembered, and one to a node that is down is shown.
const RECENT_STEPS = 20;
// At normal speed, in milliseconds: the scenario's shortest timer, a message's journey, and the time
// for which a loss stays visible.
const UNIT_MS = 600,
  FLIGHT_MS = 750,
  LOSS_MS = 900;
// The same for the time to read a step that is not routine, an event or a remark, and a key moment.
const NEWS_MS = 150,
  RESULT_MS = 2000,
  KEY_MS = 3000;

const timeAt = k => page.live.steps[k - 1]?.time ?? 0;

// The virtual time. While the cluster runs, it lies between two steps.
function stageTime() {
  const { live, now } = page,
    next = live.steps[now]?.time ?? timeAt(now);
  return timeAt(now) + live.fraction * (next - timeAt(now));
}

let cached = { key: [] };

// Returns the messages that are in flight after step `now` of the view, and those that have just been lost:
//   { from, to, message, sent, end, isLost, isHeld }, where `sent` and `end` are the numbers of steps
export function flights(now = page.now) {
  const { live, view, frames } = page,
    steps = live?.steps ?? view.steps,
    key = [frames, now, steps.at(-1), live?.changes];
  if (key.every((part, i) => part === cached.key[i])) return cached.flights;

  const first = Math.max(0, now - LOOKBACK),
    sentIn = new Map();
  const sentBy = (from, sends, sent) =>
    sends.map(({ to, message }, index) => ({ from, to, message, sent, index }));
  if (!first)
    sentIn.set(
      0,
      view.greetings.flatMap((sends, from) => sentBy(from, sends, 0)),
    );
  for (let k = first + 1; k <= Math.min(steps.length, now + LOOKAHEAD); k++) {
    const { kind, from, node, sent_at, sent_index, sends, lost } = steps[k - 1];
    const sent = sentIn
      .get(sent_at)
      ?.find(it => !it.end && it.from === from && it.index === sent_index);
    if (sent && kind !== 'duplicate') Object.assign(sent, { end: k, isLost: kind === 'drop' });
    else if (sent && k <= now) sentIn.get(sent_at).push({ ...sent });

    const discarded = sentBy(node, lost, k).map(it => ({ ...it, end: k, isLost: true }));
    if (k <= now) sentIn.set(k, [...sentBy(node, sends, k), ...discarded]);
  }

  const isShown = ({ to, sent, end, isLost }) => {
    if (end <= now) return isLost && now - end < RECENT_STEPS;
    return frames[now][to].up || !live || now - sent < RECENT_STEPS;
  };
  const shown = [...sentIn.values()].flat().filter(isShown);
  for (const it of shown) it.isHeld = !it.isLost && isHeld(it, now);
  cached = { key, flights: shown };
  return shown;
}

function isHeld({ from, to, end }, now) {
  const [sender, receiver] = [from, to].map(node => nodeConditions(node));
  const isStopped = sender.isCutOff !== receiver.isCutOff || !page.frames[now][to].up;
  return sender.isPaused || receiver.isPaused || (isStopped && !end);
}

// Returns when a message sets out. One that a fault has held continues when that ends.
function departure({ from, to, sent, end }) {
  const before = lastChange(sent),
    change = lastChange(end - 1);
  const wasHeld =
    change !== before &&
    before &&
    (before.paused[from] || before.paused[to] || before.cut_off[from] !== before.cut_off[to]);
  return wasHeld
    ? { time: Math.max(change.time, timeAt(sent)), share: 0.5 }
    : { time: timeAt(sent), share: 0 };
}

// A run that fails after faults stop has steps only for the losses that matter.
function neverArrives({ sent, isHeld }) {
  const { view, live, violations } = page;
  const isFailure = ({ name }) => view.invariants.some(it => it.name === name && it.is_liveness);
  return !live && !isHeld && view.skipped + sent <= view.faults_stop && violations.some(isFailure);
}

// Returns how far a message has come, from 0 to 1, and whether it is seen to be lost. Returns nothing once it has gone.
export function flightProgress(flight) {
  const { live, now, isRunning } = page,
    { end, isLost, isHeld, to } = flight;
  if (isLost && end <= now) {
    const isRecent =
      end === now || (isRunning && performance.now() - live.steps[end - 1].playedAt < LOSS_MS);
    return isRecent ? { share: 0.5, isLost } : undefined;
  }
  if (neverArrives(flight)) return { share: 0.5, isLost: true };
  // What waits for a node that is down lies beside it.
  if (isHeld) return { share: page.frames[now][to].up ? 0.45 : 1, isWaiting: true };
  if (!live || !end) return { share: 0.3, isWaiting: true };

  const start = departure(flight),
    duration = timeAt(end) - start.time;
  const done = duration > 0 ? Math.min(1, Math.max(0, (stageTime() - start.time) / duration)) : 1;
  return {
    share: isLost ? Math.min(0.5, done) : start.share + (1 - start.share) * done,
    isLost: isLost && done > 0.5,
  };
}

// Returns the timers of a node, each with the share of its delay that is left.
export function runningTimers(node) {
  const { live, now, frames } = page;
  if (!live) return frames[now][node].timers.map(name => ({ name, left: 1 }));

  return live.states[now].timers[node].map(({ name, since, most }) => {
    // Unless it is known to fire, it runs for as long as it can.
    const isSet = k =>
      live.states[k].timers[node].some(it => it.since === since && isSame(it.name, name));
    let k = now;
    while (k < Math.min(live.steps.length, now + LOOKAHEAD) && isSet(k)) k++;
    const { kind, subject } = live.steps[k - 1] ?? {},
      fires = !isSet(k) && kind === 'timeout' && isSame(subject, name);
    const delay = fires ? Math.min(most, timeAt(k) - timeAt(since)) : most;
    return { name, left: delay ? Math.max(0, 1 - (stageTime() - timeAt(since)) / delay) : 0 };
  });
}

// Returns the milliseconds that it takes to read a step, at normal speed.
function readingTime(step) {
  if (!step || step.routineSince) return 1;
  if (step.moment) return KEY_MS;
  return step.events.length || step.remarks.length ? RESULT_MS : NEWS_MS;
}

// Returns the milliseconds before the step after `position`, at normal speed. Time slows down while a message travels.
export function stageWait(position, maxWait) {
  const { steps, unit } = page.live;
  const durations = flights(position)
    .filter(it => it.end > position && !it.isHeld)
    .map(it => timeAt(it.end) - departure(it).time);
  const rate = Math.max(
    UNIT_MS / unit,
    ...durations.filter(it => it > 0).map(it => FLIGHT_MS / it),
  );
  return Math.max(
    Math.min((steps[position].time - timeAt(position)) * rate, maxWait),
    readingTime(steps[position - 1]),
  );
}
