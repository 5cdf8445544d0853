// The timeline of real programs: operations, whole messages, log lines and faults. It is loaded once for a run.

import { damageBands, violationBand } from 'page/bands.js';
import { card } from 'page/cards.js';
import { draw } from 'page/diagram.js';
import { $, esc } from 'page/dom.js';
import { invariants } from 'page/properties.js';
import { hasTimeline, isTimeline, page } from 'page/state.js';
import { hintBand } from 'page/steps.js';

// The number of rows that are drawn at once.
const MAX_ROWS = 600;
// The icon and the style of each kind of row.
const ROW_KINDS = {
  crash: ['crash', 'fault'],
  restart: ['restart', ''],
  fault: ['fault', 'fault'],
  silence: ['drop', 'fault'],
  event: ['input', 'event'],
  message: ['deliver', ''],
  undelivered: ['drop', ''],
  notice: ['log', 'minor'],
  log: ['log', 'minor'],
  detail: ['action', 'minor'],
};
const isCrashOrRestart = row => ['crash', 'restart'].includes(row.kind);

// A node's line shows every crash and restart, so the summary has them all.
export const timelineRows = () =>
  page.timeline.rows.filter(
    row => page.shown.level === 'all' || 'similar' in row || isCrashOrRestart(row),
  );

// Returns the indices of the nodes to draw. A trace of programs leaves out those that take no part in it.
export function visibleNodes() {
  const { view, timeline } = page,
    all = [...view.nodes.keys()];
  if (!hasTimeline() || !timeline?.rows.length) return all;
  const rows = isTimeline()
    ? timeline.rows
    : [...timeline.rows, ...view.steps, ...view.next.filter(it => !it.beyond)];
  const active = new Set(rows.flatMap(row => [row.node, row.from]));
  return all.filter(i => active.has(i));
}

// Returns the state of a node after these rows.
const stateAfter = (rows, i) => ({
  up: rows.findLast(row => row.node === i && isCrashOrRestart(row))?.kind !== 'crash',
});

function timelineRow(row) {
  const [icon, style] = ROW_KINDS[row.kind];
  const similar =
    page.shown.level === 'summary' && row.similar ? `<small>+${row.similar} similar</small>` : '';
  return {
    id: `row-${page.timeline.rows.indexOf(row)}`,
    at: row.step,
    time: row.time,
    node: row.node,
    icon,
    style,
    state: { crash: { up: false }, restart: { up: true } }[row.kind],
    label: () =>
      `${row.remark ? `<span class="broken">${esc(row.remark)}</span>` : ''}<span class="what">${esc(row.text)}</span>${similar}`,
    details: () => `<pre>${esc(row.text)}</pre>`,
  };
}

export function paintTimeline() {
  const { timeline, at, view, violations } = page;
  const past = timeline.rows.filter(row => row.step <= at),
    selected = timelineRows().filter(row => row.step <= at);
  // The rows of the first step stay together, so that going back reaches every row.
  const first = selected.at(-MAX_ROWS)?.step ?? 0,
    earlier = selected.filter(row => row.step < first);
  const shown = selected.slice(earlier.length),
    rows = shown.map(timelineRow);
  const arrows = shown.flatMap(({ from, node, kind }, k) =>
    from === null
      ? []
      : [
          {
            from,
            to: node,
            start: rows[k],
            end: rows[k],
            epoch: { hue: kind === 'message' ? 1 : 2 },
            isDashed: kind !== 'message',
          },
        ],
  );

  if (earlier.length)
    rows.unshift({ at: earlier.at(-1).step, label: () => '<i>Show earlier rows</i>' });
  for (const it of violations.toReversed())
    rows.splice(rows.findLastIndex(row => row.at <= it.step) + 1, 0, violationBand(it));
  rows.push(...damageBands());
  if (!at) rows.push(hintBand());

  const caption = `${selected.length < past.length ? `The ${selected.length} most relevant of ${past.length} rows. ` : ''}Click a label to expand it.`;
  draw({
    nodes: visibleNodes(),
    initial: view.nodes.map((_, i) => stateAfter(earlier, i)),
    rows,
    arrows,
    caption,
  });
  $('cards').innerHTML = visibleNodes()
    .map(i => programCard(i, past))
    .join('');
  paintTimelineSide();
}

// The state of a program is opaque, so its card shows what it did last.
function programCard(i, rows) {
  const own = kind => rows.findLast(row => row.node === i && row.kind === kind);
  const latest = [
    ['event', own('event')],
    ['log', own('notice') ?? own('log')],
    ['sent', rows.findLast(row => row.from === i)],
    ['received', own('message')],
  ];
  const lines = latest
    .filter(([, row]) => row)
    .slice(0, 2)
    .map(
      ([name, { text }]) =>
        `<div class="latest" title="${esc(text)}"><i>${name}:</i> ${esc(text)}</div>`,
    );
  return card(i, stateAfter(rows, i), '', lines.join(''));
}

// Fills the side panel with all rows of the current step, or with the last rows of a node.
export function paintTimelineSide(node) {
  const { timeline, at, run, view } = page;
  const rows =
    node === undefined
      ? timeline.rows.filter(row => row.step === at)
      : timeline.rows
          .filter(row => row.step <= at && row.node === node)
          .slice(-12)
          .reverse();
  const place = row =>
    [row.from, row.node]
      .filter(i => i !== null)
      .map(i => view.nodes[i])
      .join(' → ');
  const lines = rows.map(
    row =>
      `<p><i>${esc(place(row))}${row.remark ? ` (${esc(row.remark)})` : ''}:</i> ${esc(row.text)}</p>`,
  );
  const heading =
    node === undefined ? `Step ${at} of ${run.length}` : `${esc(view.nodes[node])}, latest first`;
  $('side').innerHTML = `<h2>${heading}</h2>${lines.join('')}${invariants()}`;
}
