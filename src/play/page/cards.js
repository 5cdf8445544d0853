// The cards of the nodes, beside the diagram.

import { actionButtons } from 'page/controls.js';
import { $, esc, patch } from 'page/dom.js';
import { isCommitted, mainFields, recentFaces } from 'page/faces.js';
import { nodeConditions, page } from 'page/state.js';
import { badge, block, colour, epochOf, latest, leaf, words } from 'page/values.js';

// The entries that a log with values shows, and the length of a field.
const WIDE_CELLS = 3,
  FIELD_WIDTH = 90;

export function cell(log, { index, term, content }) {
  const epoch = epochOf(term),
    state = isCommitted(log, index) ? 'committed' : '';
  const text = log.shows_values
    ? `${epoch?.text ?? ''} ${words(content)}`.trim()
    : (epoch?.text ?? '•');
  const title = `${state} entry ${index}: ${words(content)}`.trim();
  return `<span class="cell ${state}" style="${colour(epoch)}" title="${esc(title)}">${esc(text)}</span>`;
}

// Draws a log with a slot for each index from `first`. Committed entries are filled.
function logRow(log, first) {
  const entries = log.shows_values ? log.entries.slice(-WIDE_CELLS) : log.entries;
  const isCut = log.omitted > 0 || entries.length < log.entries.length;
  const slot = (index, content) => `<span class="slot"><i>${index}</i>${content}</span>`;
  const absent = text => `<span class="cell absent">${text}</span>`,
    slots = [];

  if (log.snapshot) {
    // A short snapshot is as wide as the entries that it replaces, so that the logs still line up.
    const span = log.snapshot <= 4 ? log.snapshot : 1,
      text = ['S', 'snap'][span - 1] ?? 'snapshot';
    slots.push(
      slot(
        `≤${log.snapshot}`,
        `<span class="cell committed snapshot" title="snapshot" style="${colour()};--span:${span}">${text}</span>`,
      ),
    );
  }
  if (isCut) slots.push(slot('', absent('…')));

  let next = isCut && entries.length ? entries[0].index : log.snapshot ? log.snapshot + 1 : first;
  for (const entry of entries) {
    if (entry.index - next > 3) slots.push(slot(`${next}–${entry.index - 1}`, absent('&nbsp;')));
    else for (; next < entry.index; next++) slots.push(slot(next, absent('&nbsp;')));
    slots.push(slot(entry.index, cell(log, entry)));
    next = entry.index + 1;
  }
  while (next < first + 4 && !log.shows_values) slots.push(slot(next++, absent('&nbsp;')));
  return `<div class="log"><i>${esc(log.name)}</i>${slots.join('')}</div>`;
}

export function card(i, node, status, body) {
  const { isCutOff, isPaused } = nodeConditions(i);
  const tags = `${isCutOff ? '<b class="tag">cut off</b>' : ''}${isPaused ? '<b class="tag">paused</b>' : ''}`;
  const epoch = node.epoch
    ? `<span class="term"><i>${esc(node.epoch.name)}</i> ${badge(node.epoch)}</span>`
    : '';
  return `<div class="card ${node.up ? '' : 'down'} ${isCutOff ? 'apart' : ''}" data-node="${i}" tabindex="0" style="${colour(node.epoch)}">
    <div class="heading"><b>${esc(page.view.nodes[i] || 'State')}</b> ${node.up ? status : 'down'}${tags}${epoch}</div>
    <div class="controls">${actionButtons(i)}</div>${body}</div>`;
}

const heights = [];

export function paintCards(nodes) {
  const { frames, now, view, live, isRunning } = page;
  const hasKinds = new Set(nodes.flatMap(recentFaces).map(it => it.name)).size > 1;
  const first = frames[now].some(node => node.custom.logs.some(log => log.entries[0]?.index === 0))
    ? 0
    : 1;
  const marked = (isNew, html) => `<span${isNew ? ' class="new"' : ''}>${html}</span>`;

  const cards = nodes.map(i => {
    const node = frames[now][i],
      before = frames[Math.max(0, now - 1)][i];
    const fields = mainFields(i).map(([key, value, isNew]) =>
      marked(isNew, `<i>${esc(key)}:</i> ${esc(latest(value, FIELD_WIDTH))}`),
    );
    const kind = esc(node.role || (hasKinds && !node.custom.is_description ? node.name : ''));
    const body = `<div class="body">${node.custom.logs.map(log => logRow(log, first)).join('')}<div class="fields">${fields.join('')}</div></div>`;
    return card(
      i,
      node,
      marked(before.is !== node.is, node.leads ? `<b>★ ${kind}</b>` : kind),
      body,
    );
  });
  patch($('cards'), cards.join(''));

  // While the cluster runs, cards only grow, so that their buttons mostly stay in place.
  [...$('cards').children].forEach((it, i) => {
    heights[i] = isRunning ? Math.max(heights[i] ?? 0, it.offsetHeight) : 0;
    if (isRunning) it.style.minHeight = `${heights[i]}px`;
  });
  if (!live && $('cards').scrollHeight > $('cards').clientHeight) {
    $('cards')
      .querySelector(`[data-node="${view.steps.at(-1)?.node}"]`)
      ?.scrollIntoView({ block: 'nearest' });
  }
}

export function wholeNode(i) {
  const { view, frames, now } = page,
    { fields, timers, clock } = view.nodes_in_full[i] ?? frames[now][i].card;
  const rows = [
    ...fields,
    ...(clock === null ? [] : [['clock', leaf(clock)]]),
    ['timers', { kind: 'list', items: timers }],
  ];
  // A running cluster sends a node with a long log only as the protocol describes it.
  const missing =
    fields.length || !page.live ? '' : '<p><i>Open the menu to load its state.</i></p>';
  return `<h2>${esc(view.nodes[i] || 'State')} in full</h2>${missing}${rows.map(([key, value]) => block(value, 30, `${key}: `)).join('')}`;
}
