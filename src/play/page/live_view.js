
// Draws a cluster that runs by itself: its buttons, its faults, and a diagram in which routine steps share a row.

/* global $, esc, patch, at, now:writable, view:writable, frames:writable, live, isRunning, isPlanned, isWhy, recording, expanded,
   isWaiting, nextRequest, plain, isStage, hasStepsToPlay, autoplay, paint, draw, icon, brief, fieldChanges, stepRow, bandsAfter, violationBand */
/* exported classify, paintLive, paintPlayer, liveDiagram, actionButtons, nodeConditions, now */

// The rows that are drawn at once, and the steps that an expanded fold shows.
const LIVE_ROWS = 80, UNFOLDED = 30;

const lastChange = position => live?.changes.findLast(it => it.after <= position);
const seconds = micros => `${(micros / 1e6).toFixed(micros >= 1e9 ? 0 : live.unit < 1e4 && micros < 1e7 ? 5 : 3)} s`;

// A step is routine if, apart from its numbers, it repeats one since the last fault, request or change of role.
function classify(step) {
  const k = step.number, previous = live.steps[k - 2], [before, after] = [k - 1, k].map(it => live.frames[it][step.node]);
  const changedAt = lastChange(k - 1)?.after ?? 0;
  step.isViolation = step.broken.length > (previous?.broken.length ?? 0);
  step.isEvent = step.isViolation || before.is !== after.is || before.leads !== after.leads || before.up !== after.up;
  step.calmSince = step.isEvent || step.kind === 'input' ? k : Math.max(previous?.calmSince ?? 0, changedAt);

  const fields = fieldChanges(step).map(([key]) => key);
  const isInert = !fields.length && !step.events.length;
  step.pattern = [step.node, step.from, step.kind, step.sends.length, step.events, `${step.subject} ${fields}`.replace(/\b\d+/g, '')].join();
  const summary = node => JSON.stringify([node.epoch, node.custom.logs]);
  const isNews = step.calmSince === k || step.asides?.some(it => it.remark) || live.mistake?.step === k || before !== after && summary(before) !== summary(after);
  // A step without an effect is news only after a fault.
  const isRepeated = step.kind === 'tick' ? isInert : live.seen.get(step.pattern) > (isInert ? changedAt : step.calmSince);
  if (isRepeated && !isNews) step.routineSince = changedAt < k - 1 && previous.routineSince || k;
  live.seen.set(step.pattern, k);
}

// Builds the view that cards, rows and the menu read.
function paintLive(menu) {
  const { first, steps, states, mistake } = live;
  [now, frames] = [at, live.frames];
  if (!isRunning) live.fraction = 0;
  live.furthest = Math.min(steps.length, Math.max(at, live.furthest ?? 0));
  view = {
    ...first, steps: steps.slice(0, at), reached: states[at].reached, nodes_in_full: states[at].cards, mistake,
    remarks: [], next: [], held: [], ...menu,
  };
  paint();
}

function actionButtons(node) {
  const buttons = live?.states[at].buttons.filter(it => it.node === node) ?? [];
  return buttons.map(({ label, action, refusal }) => `<button data-action="${esc(JSON.stringify(action))}"
    ${node === null ? '' : `aria-label="${esc(`${view.nodes[node]}: ${label}`)}"`}
    ${refusal ? `aria-disabled="true" title="${esc(`Not possible: ${refusal}.`)}"` : ''}>${action.request ? icon('input') + ' ' : ''}${esc(label)}</button>`).join('');
}
function nodeConditions(i, position = at) {
  const conditions = lastChange(position);
  return { isCutOff: !!conditions?.cut_off[i], isPaused: !!conditions?.paused[i] };
}
function paintPlayer() {
  $('run').hidden = !live && !hasStepsToPlay() && (!!recording || !view.can_run);
  patch($('run'), `${isRunning || autoplay ? 'Pause run' : hasStepsToPlay() ? 'Play' : 'Run'} <kbd>r</kbd>`);
  $('speed').hidden = $('jump').hidden = $('status').hidden = !live;
  patch($('actions'), actionButtons(null));
  if (!live) return;

  const conditions = lastChange(at), step = live.steps[at - 1];
  const time = `${seconds(Math.max(step?.time ?? 0, conditions?.time ?? 0))}, step ${at}`;
  // The stage has these below its sentence.
  patch($('status'), [time, ...isStage() ? [] : conditionNotes()].join(' · '));
  $('on').disabled = $('jump').disabled = at === live.steps.length && !!live.end;
}
// Describes the faults in effect, as HTML.
function conditionNotes() {
  const conditions = lastChange(at), step = live.steps[at - 1];
  const parts = [
    ...conditions?.faults.map(it => `<b>${esc(it)}</b>`) ?? [],
    conditions?.cut_off.includes(true) && !isPlanned() && `messages between the sides ${live.partitions_lose ? 'are lost' : 'wait until it heals'}`,
    conditions?.paused.some((isPaused, i) => isPaused && live.frames[at][i].clock != null) && 'a paused node’s clock keeps running',
    ...live.notes, step?.is_outside_constraint && 'outside the state constraint, where no check looks',
  ];
  return parts.filter(Boolean);
}

// The steps that led to the current one, through messages and the order of steps at each node.
function liveCauses() {
  const led = new Set([at]), nodes = new Set();
  for (let k = at; k; k--) {
    const { node, kind, sent_at } = live.steps[k - 1];
    if (!led.has(k) && (kind === 'drop' || !nodes.has(node))) continue;
    led.add(k).add(sent_at);
    if (kind !== 'drop') nodes.add(node);
  }
  return led;
}
function routineRow(first, last) {
  const name = ({ kind, subject }) => kind === 'tick' ? 'clock ticks' : (kind === 'drop' ? 'lost ' : '') + (/^\w+/.exec(subject)?.[0] ?? kind);
  const names = [...new Set(live.steps.slice(first - 1, Math.min(last, first + 100)).map(name))];
  return {
    id: `fold-${first}`, at: last, number: '⋮', time: seconds(live.steps[last - 1].time), style: 'fold',
    details: () => last - first < UNFOLDED ? '' : `The last ${UNFOLDED} follow.`,
    label: () => `<span class="what"><i>${last - first + 1} routine steps:</i> ${esc(names.join(', '))}</span>`,
  };
}
const withConditions = k => frames[k].map((node, i) => ({ ...node, ...nodeConditions(i, k) }));
const changeBands = k => live.changes.filter(it => it.after === k).map(({ time, text }) =>
  ({ band: 'mark', html: `${icon('fault')} ${seconds(time)}: <b>${esc(text)}</b>`, states: withConditions(k) }));
// The scenario's assumptions may explain why a split or a pause has no effect.
function assumptionBands() {
  const change = lastChange(at), hasFault = change?.cut_off.includes(true) || change?.paused.includes(true);
  return hasFault && live.assumptions.length ? [{ band: 'remark', html: esc(`This scenario assumes: ${plain(live.assumptions.join('; '))}.`).replace(/`(.*?)`/g, '<b>$1</b>') }] : [];
}
function possibleRequests() {
  const requests = live.states[at].buttons.filter(it => it.action.request && !it.refusal).map(it => `${it.label} at ${view.nodes[it.node]}`);
  return requests.length ? ` You can send ${requests.slice(0, 4).join(', or ')}.` : '';
}
function endBands() {
  const { end } = live;
  if (end && at === live.steps.length) {
    const isNew = end.violation && !(live.steps.at(-1) ?? view).broken.some(([name]) => name === end.violation[0]);
    return [...isNew ? [violationBand(...end.violation)] : [], { band: 'remark', html: esc(end.text + (end.is_idle ? possibleRequests() : '')) }, ...assumptionBands()];
  }
  if (isWaiting()) return [{ band: 'mark', html: `The run waits: <b>${esc(nextRequest(at))}</b> is possible now. Send it, inject a fault, or press Run. To make a request arrive late, send it and then pause its node.` }];
  if (isPlanned()) return at ? [] : [{ band: 'hint', html: 'Each line is a node, and time runs down.<br>Press <b>Run</b> or <b>Next event</b>.' }];
  return live.actions.length ? assumptionBands() : [{ band: 'remark', html: 'Use the buttons on a node’s card to disturb it, or to send it a request.' }];
}
// Returns the last rows. They are built from the end, so that their cost does not grow with the run.
function liveRows(faded) {
  const single = k => {
    const row = stepRow(k, faded(k));
    return { ...row, time: seconds(live.steps[k - 1].time), state: { ...row.state, ...nodeConditions(row.node, k - 1) } };
  };
  const rows = [];
  let k = at;
  while (k && rows.length < LIVE_ROWS) {
    // Whoever goes step by step sees each.
    const first = k === at && !isRunning ? k : live.steps[k - 1].routineSince ?? k, own = [first < k ? routineRow(first, k) : single(k)];
    if (first < k && expanded.has(own[0].id)) {
      own[0].at = Math.max(first - 1, k - UNFOLDED);
      for (let step = own[0].at + 1; step <= k; step++) own.push(single(step));
    }
    rows.unshift(...own, ...bandsAfter(k), ...changeBands(k));
    k = first - 1;
  }
  return [{ at: k, label: () => k ? '<i>Show earlier steps</i>' : '' }, ...bandsAfter(k), ...changeBands(k), ...rows, ...endBands()];
}
function liveDiagram() {
  const led = isWhy && liveCauses(), faded = k => led && !led.has(k) ? 'faded' : '';
  const rows = liveRows(faded), arrows = [];
  for (const row of rows.filter(it => it.icon)) {
    const { from, node, sent_at, subject, kind, sends } = live.steps[row.at - 1], style = faded(row.at);
    const start = sent_at === null ? row : rows.find(it => it.at >= sent_at);
    if (from !== null) arrows.push({ from, to: node, start, end: row, epoch: brief(subject).epoch, style, isDashed: kind === 'drop' });
    if (row.at < at) continue;
    for (const { to, message } of sends) arrows.push({ from: node, to, start: row, epoch: brief(message).epoch, isDashed: true, isShown: () => true });
  }
  draw({ nodes: [...view.nodes.keys()], initial: withConditions(rows[0].at), rows, arrows, caption: 'Click a label to expand it, or a number to go back to that step.' });
}
