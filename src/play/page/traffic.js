
// The messages in flight and the running timers, at any moment between two steps.

/* global live, view, now, frames, nodeConditions, lastChange, asidesOf */
/* exported flights, flightProgress, runningTimers, stageWait, LOOKAHEAD */

// The steps that are searched for messages in flight, and those that are loaded ahead to know their fate.
const LOOKBACK = 400, LOOKAHEAD = 150;
// At normal speed, in milliseconds: the scenario's shortest timer, a message's journey, the time for which a loss stays
// visible, the least time for a step that is not routine, and the time to read an event or a remark.
const STAGE_UNIT_MS = 600, FLIGHT_MS = 750, LOSS_MS = 900, NEWS_MS = 150, RESULT_MS = 2000;

const timeAt = k => live.steps[k - 1]?.time ?? 0;
// The virtual time. While the cluster runs, it lies between two steps.
const stageTime = () => timeAt(now) + (live.fraction ?? 0) * ((live.steps[now]?.time ?? timeAt(now)) - timeAt(now));

// Returns the messages that are in flight after the current step, and those that have just been lost:
//   { from, to, message, sent, end, isLost, isHeld }, where `sent` and `end` are the numbers of steps
function flights() {
  const steps = live?.steps ?? view.steps, key = [frames, now, steps.at(-1), live?.changes];
  if (flights.key?.every((part, i) => part === key[i])) return flights.cached;

  const first = Math.max(0, now - LOOKBACK), sentIn = new Map();
  const sentBy = (from, sends, sent) => sends.map(({ to, message }) => ({ from, to, message, sent }));
  if (!first) sentIn.set(0, view.greetings.flatMap((sends, from) => sentBy(from, sends, 0)));
  for (let k = first + 1; k <= Math.min(steps.length, now + LOOKAHEAD); k++) {
    const { kind, from, node, sent_at, subject, sends } = steps[k - 1];
    const sent = sentIn.get(sent_at)?.find(it => !it.end && it.from === from && it.to === node && subject.includes(it.message));
    if (sent && kind !== 'duplicate') Object.assign(sent, { end: k, isLost: kind === 'drop' });
    else if (sent && k <= now) sentIn.get(sent_at).push({ ...sent });
    const discarded = sentBy(node, asidesOf(k).flatMap(it => it.lost ?? []), k).map(it => ({ ...it, end: k, isLost: true }));
    if (k <= now) sentIn.set(k, [...sentBy(node, sends, k), ...discarded]);
  }

  const shown = [...sentIn.values()].flat().filter(it => !it.end || it.end > now || it.isLost && now - it.end < 20);
  for (const it of shown) it.isHeld = !it.isLost && isHeld(it);
  flights.key = key;
  return flights.cached = shown;
}
function isHeld({ from, to, end }) {
  const [sender, receiver] = [from, to].map(node => nodeConditions(node));
  return sender.isPaused || receiver.isPaused || sender.isCutOff !== receiver.isCutOff && !end || !frames[now][to].up && !end;
}
// Returns when a message sets out. One that a fault has held continues when that ends.
function departure({ from, to, sent, end }) {
  const before = lastChange(sent), change = lastChange(end - 1);
  const wasHeld = change !== before && before && (before.paused[from] || before.paused[to] || before.cut_off[from] !== before.cut_off[to]);
  return wasHeld ? { time: Math.max(change.time, timeAt(sent)), share: .5 } : { time: timeAt(sent), share: 0 };
}
// Returns how far a message has come, from 0 to 1, and whether it is seen to be lost. Returns nothing once it has gone.
function flightProgress(flight) {
  const { end, isLost, isHeld } = flight;
  if (isLost && end <= now) {
    const isRecent = end === now || performance.now() - live?.steps[end - 1].playedAt < LOSS_MS;
    return isRecent ? { share: .5, isLost } : undefined;
  }
  if (!live || !end || isHeld) return { share: isHeld ? .45 : .3, isWaiting: true };

  const start = departure(flight), duration = timeAt(end) - start.time;
  const done = duration > 0 ? Math.min(1, Math.max(0, (stageTime() - start.time) / duration)) : 1;
  return { share: isLost ? Math.min(.5, done) : start.share + (1 - start.share) * done, isLost: isLost && done > .5 };
}

// Returns the timers of a node, each with the share of its delay that is left.
function runningTimers(node) {
  if (!live) return frames[now][node].timers.map(name => ({ name, left: 1 }));
  return live.states[now].timers[node].map(({ name, since, most }) => {
    // Unless it is known to fire, it runs for as long as it can.
    const isSet = k => live.states[k].timers[node].some(it => it.name === name && it.since === since);
    let k = now;
    while (k < Math.min(live.steps.length, now + LOOKAHEAD) && isSet(k)) k++;
    const { kind, subject } = live.steps[k - 1] ?? {}, fires = !isSet(k) && kind === 'timeout' && subject === name;
    const delay = fires ? Math.min(most, timeAt(k) - timeAt(since)) : most;
    return { name, left: delay ? Math.max(0, 1 - (stageTime() - timeAt(since)) / delay) : 0 };
  });
}

// Returns the milliseconds before the step after `now`, at normal speed. Time slows down while a message travels.
function stageWait(maxWait) {
  const step = live.steps[now];
  const durations = flights().filter(it => it.end > now && !it.isHeld).map(it => timeAt(it.end) - departure(it).time);
  const rate = Math.max(STAGE_UNIT_MS / live.unit, ...durations.filter(it => it > 0).map(it => FLIGHT_MS / it));
  const last = live.steps[now - 1], isResult = last && !last.routineSince && (last.events.length || last.asides?.some(it => it.remark));
  return Math.max(Math.min((step.time - timeAt(now)) * rate, maxWait), isResult ? RESULT_MS : step.routineSince ? 1 : NEWS_MS);
}
