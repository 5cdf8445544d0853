// The diagram of a cluster that runs by itself, in which routine steps share a row.

import { adviceBands } from 'page/advice.js';
import { bandsAfter } from 'page/bands.js';
import { seconds } from 'page/controls.js';
import { draw } from 'page/diagram.js';
import { esc, icon, plural } from 'page/dom.js';
import { epochOfMessage } from 'page/faces.js';
import { isPlanned, nodeConditions, page } from 'page/state.js';
import { CAPTION, stepRow } from 'page/steps.js';
import { nameOf } from 'page/values.js';

// The rows that are drawn at once, and the steps that an expanded fold shows.
const MAX_ROWS = 80,
  UNFOLDED = 30;

// The steps that led to the current one, through messages and the order of steps at each node.
function causes() {
  const led = new Set([page.at]),
    nodes = new Set();
  for (let k = page.at; k; k--) {
    const { node, kind, sent_at } = page.live.steps[k - 1];
    if (!led.has(k) && (kind === 'drop' || !nodes.has(node))) continue;
    led.add(k).add(sent_at);
    if (kind !== 'drop') nodes.add(node);
  }
  return led;
}

export function routineRow(first, last) {
  const { steps } = page.live;
  const name = ({ kind, subject }) =>
    kind === 'tick' ? 'clock ticks' : (kind === 'drop' ? 'lost ' : '') + (nameOf(subject) || kind);
  const names = [...new Set(steps.slice(first - 1, Math.min(last, first + 100)).map(name))];
  return {
    id: `fold-${first}`,
    at: last,
    number: '⋮',
    time: seconds(steps[last - 1].time),
    style: 'fold',
    details: () => (last - first < UNFOLDED ? '' : `The last ${UNFOLDED} follow.`),
    label: () =>
      `<span class="what"><i>${plural(last - first + 1, 'routine step')}:</i> ${esc(names.join(', '))}</span>`,
  };
}

const withConditions = k => page.frames[k].map((node, i) => ({ ...node, ...nodeConditions(i, k) }));
const changeBands = k =>
  page.live.changes
    .filter(it => it.after === k)
    .map(({ time, text }) => ({
      band: 'mark',
      html: `${icon('fault')} ${seconds(time)}: <b>${esc(text)}</b>`,
      states: withConditions(k),
    }));

function endBands() {
  const { live, at } = page,
    advice = adviceBands();
  if (advice.length || live.actions.length) return advice;
  if (!isPlanned())
    return [
      {
        band: 'remark',
        html: 'Use the buttons on a node’s card to disturb it, or to send it a request.',
      },
    ];
  return at
    ? []
    : [
        {
          band: 'hint',
          html: 'Each line is a node, and time runs down.<br>Press <b>Run</b> or <b>Next event</b>.',
        },
      ];
}

// Returns the last rows. They are built from the end, so that their cost does not grow with the run.
function lastRows(faded) {
  const { live, at, isRunning } = page,
    rows = [];
  const single = k => {
    const row = stepRow(k, faded(k));
    return {
      ...row,
      time: seconds(live.steps[k - 1].time),
      state: { ...row.state, ...nodeConditions(row.node, k - 1) },
    };
  };

  let k = at;
  while (k && rows.length < MAX_ROWS) {
    // Whoever goes step by step sees each.
    const first = k === at && !isRunning ? k : (live.steps[k - 1].routineSince ?? k);
    const own = [first < k ? routineRow(first, k) : single(k)];
    if (first < k && page.shown.expanded.has(own[0].id)) {
      own[0].at = Math.max(first - 1, k - UNFOLDED);
      for (let step = own[0].at + 1; step <= k; step++) own.push(single(step));
    }
    rows.unshift(...own, ...bandsAfter(k), ...changeBands(k));
    k = first - 1;
  }
  const start = { at: k, label: () => (k ? '<i>Show earlier steps</i>' : '') };
  return [start, ...bandsAfter(k, true), ...changeBands(k), ...rows, ...endBands()];
}

export function paintLiveDiagram() {
  const { live, at, view, shown } = page;
  const led = shown.why && causes(),
    faded = k => (led && !led.has(k) ? 'faded' : '');
  const rows = lastRows(faded),
    arrows = [];

  for (const row of rows.filter(it => it.icon)) {
    const { from, node, sent_at, subject, kind, sends } = live.steps[row.at - 1];
    const start = sent_at === null ? row : rows.find(it => it.at >= sent_at);
    if (from !== null) {
      arrows.push({
        from,
        to: node,
        start,
        end: row,
        epoch: epochOfMessage(subject),
        style: faded(row.at),
        isDashed: kind === 'drop',
      });
    }
    if (row.at < at) continue;
    for (const { to, message } of sends) {
      arrows.push({
        from: node,
        to,
        start: row,
        epoch: epochOfMessage(message),
        isDashed: true,
        isShown: () => true,
      });
    }
  }
  draw({
    nodes: [...view.nodes.keys()],
    initial: withConditions(rows[0].at),
    rows,
    arrows,
    caption: CAPTION,
  });
}
