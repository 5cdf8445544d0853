// The diagram of a run by hand, and the panel beside it.

import { bandsAfter, damageBands, startHint } from 'page/bands.js';
import { cell, wholeNode } from 'page/cards.js';
import { draw } from 'page/diagram.js';
import { $, esc, patch } from 'page/dom.js';
import { epochOfMessage, isCommitted, legend } from 'page/faces.js';
import { goals, invariants } from 'page/properties.js';
import { isMenuOpen, isSameRun, page } from 'page/state.js';
import { badge, block, folded, isSame, nameOf, printed, words } from 'page/values.js';
import { described, difference, effects, fieldChanges, isIdle } from 'page/words.js';

export const CAPTION = 'Click a label to expand it, or a number to go back to that step.';

// Summarizes how a step has changed a node's logs, if it has.
function logGist(before, after) {
  for (const [k, log] of after.custom.logs.entries()) {
    const old = before.custom.logs[k];
    if (log.snapshot > old?.snapshot) return `snapshot ≤${log.snapshot}`;
    if (!log.entries.length || isSame(log, old)) continue;

    const committed = log.entries.filter(
      ({ index }) => old && isCommitted(log, index) && !isCommitted(old, index),
    );
    const [name, entries] = committed.length
      ? [`commits up to entry ${committed.at(-1).index}:`, committed]
      : [esc(log.name), log.entries];
    const changed = entries.findLast(entry => !old?.entries.some(it => isSame(it, entry)));
    if (log.shows_values && changed && !committed.length)
      return `${name} ${changed.index}: ${cell(log, changed)}`;

    const shown = entries.slice(log.shows_values ? -1 : -4);
    const start =
      shown.length < entries.length && !committed.length ? ` from ${shown[0].index}:` : '';
    return `${name}${start} ${shown.map(entry => cell(log, entry)).join(' ')}`;
  }
}

const isRestart = step => ['restart', 'wiped'].includes(step.kind);

// Summarizes what a restart has changed in the node's state.
function forgotten(step) {
  const changes = fieldChanges(step);
  const shown = changes
    .slice(0, 2)
    .map(it => `${it.path}: ${difference(it, value => folded(value, 20))}`);
  return esc(shown.join('; ') + (changes.length > 2 ? ` (+${changes.length - 2})` : ''));
}

// Summarizes a step as HTML: the node's new role, the end of its log, its first event, or a changed field.
function gist(step, before, after) {
  if (!step.up) return '';
  if (isRestart(step)) return forgotten(step);
  if (isIdle(step)) return '<i>is unchanged</i>';
  if (page.view.is_transition_system)
    return step.changes
      .map(it => `<i>${esc(it.path)}:</i> ${esc(difference(it, words))}`)
      .join('; ');
  if (before.is !== after.is) return (after.leads ? '★ ' : '') + esc(after.is);

  const logs = logGist(before, after);
  if (logs) return logs;

  const isDescribed = after.custom.is_description;
  const changes = (isDescribed && step.kind === 'tick' ? step.changes : fieldChanges(step)).filter(
    it => it.path !== after.epoch?.name,
  );
  const values = changes.map(
    it => `${it.path}: ${difference({ ...it, old: null }, value => folded(value, 30))}`,
  );
  const events = step.events.map(event =>
    isDescribed || words(event).length < 28 ? words(event) : nameOf(event),
  );
  const [first = '', second] = [...events, ...values];
  return esc(second && first.length + second.length < 32 ? `${first}; ${second}` : first);
}

// Returns the row of step `k` of the view.
export function stepRow(k, style) {
  const { view, frames } = page,
    step = view.steps[k - 1],
    inFull = step.in_full ?? step;
  const [before, after] = [k - 1, k].map(it => frames[it][step.node]),
    result = gist(step, before, after);

  const label = width => {
    const { epoch, html } = described(step, width - 8 - result.replace(/<[^>]*>/g, '').length);
    const outcome = `<span class="result ${view.is_transition_system ? 'changes' : isRestart(step) ? 'wide' : ''}"><i>${esc(view.nodes[step.node])}</i> ${result}</span>`;
    return `${badge(epoch || (before.epoch?.text !== after.epoch?.text && after.epoch))}<span class="what">${html}</span>${result && outcome}`;
  };
  const details = () => {
    const subject = printed(inFull.subject).length > 48 ? block(inFull.subject) : '';
    return `${subject ? `<div><i>${esc(step.label)}</i></div>${subject}` : `<pre>${esc(inFull.label)}</pre>`}${effects(inFull, block)}`;
  };
  style += `${view.proof.includes(k) ? ' proof' : ''}${['crash', 'drop'].includes(step.kind) ? ' fault' : ''}`;
  return {
    id: `step-${view.skipped + k}`,
    at: view.skipped + k,
    node: step.node,
    state: after,
    icon: step.kind,
    style,
    label,
    details,
  };
}

// One row for several steps. Expanding it shows them below.
function foldRow({ first, last, summary, changes }) {
  const [from, to] = [first, last].map(k => page.view.skipped + k),
    effect = esc(changes.join('; '));
  const label = () =>
    `<span class="what"><i>steps ${from}–${to}:</i> ${esc(summary)} <i>${effect && `(${effect})`}</i></span>`;
  return {
    id: `fold-${from}`,
    at: to,
    number: '⋮',
    style: 'fold',
    states: page.frames[last],
    details: () => effect,
    label,
  };
}

// The steps that led to the last one, or to the contradiction.
function causes() {
  const led = new Set(),
    open = [page.now, ...page.view.proof];
  while (open.length) {
    const k = open.pop();
    if (!k || led.has(k)) continue;
    led.add(k);
    open.push(...page.view.causes[k - 1]);
  }
  return led;
}

// Returns the arrows between `rows`, which has the start and then each step.
function messageArrows(rows, faded) {
  const { view, now } = page,
    arrows = [];
  const sent = [
    ...view.greetings.map((sends, i) => [0, i, sends]),
    ...view.steps.map((step, k) => [k + 1, step.node, step.sends]),
  ];
  const inFlight = sent.flatMap(([, , sends]) => sends).filter(it => !it.ends.length).length;

  for (const [k, from, sends] of sent) {
    sends.forEach(({ to, message, ends }, index) => {
      const common = { from, to, start: rows[k], epoch: epochOfMessage(message) };
      for (const end of ends)
        arrows.push({
          ...common,
          end: rows[end],
          style: faded(end),
          isDashed: view.steps[end - 1].kind === 'drop',
        });
      const isShown = option =>
        option
          ? option.sent_at === k && option.from === from && option.sent_index === index
          : k === now || (isMenuOpen() && inFlight <= 4);
      if (!ends.length) arrows.push({ ...common, style: faded(), isDashed: true, isShown });
    });
  }

  // The arrow is horizontal if the message was forged or sent in a skipped step, or if a connection is lost.
  view.steps.forEach(({ from, node, sent_at, subject, kind }, k) => {
    if (from === null || sent_at !== null) return;
    const row = rows[k + 1];
    arrows.push({
      from,
      to: node,
      start: row,
      end: row,
      epoch: epochOfMessage(subject),
      style: faded(k + 1),
      isDashed: kind === 'drop',
    });
  });
  return arrows.filter(it => it.end?.style !== 'fold');
}

function loopRows(rows, steps) {
  const { view, at } = page;
  if (!view.cycle || at < view.cycle[1] || view.cycle[1] < view.skipped) return [];
  const [before, last] = view.cycle.map(k => Math.max(0, k - view.skipped));
  // A behaviour that stutters has no steps in its loop, but only a remark.
  if (before === last) return rows.filter(row => row.band === 'remark').slice(-1);
  return rows.slice(rows.indexOf(steps[before + 1]), rows.indexOf(steps[last]) + 1);
}

export const hintBand = () => ({
  band: 'hint',
  html: `Each line is a node, and time runs down.<br>${startHint('choose each step below')}`,
});

export function paintDiagram(nodes) {
  const { view, at, run, frames, shown } = page;
  const led = shown.why && causes(),
    faded = k => (led && !led.has(k) ? 'faded' : '');
  const start = {
    at: view.skipped,
    label: () => (view.skipped ? '<i>Show earlier steps</i>' : ''),
  };
  const steps = [start, ...view.steps.map((_, k) => stepRow(k + 1, faded(k + 1)))];

  const headings = [];
  for (const fold of view.folds) {
    const row = foldRow(fold);
    if (page.shown.expanded.has(row.id)) headings[fold.first] = [{ ...row, states: null }];
    else steps.fill(row, fold.first, fold.last + 1);
  }
  const rows = [
    ...new Set(steps.flatMap((row, k) => [...(headings[k] ?? []), row, ...bandsAfter(k)])),
  ];
  const loop = loopRows(rows, steps);

  rows.push(...damageBands());
  if (!at || (!view.is_saved && at === run.length && isSameRun(run, view.setup)))
    rows.push(hintBand());
  draw({
    nodes,
    initial: frames[0],
    rows,
    arrows: messageArrows(steps, faded),
    loop,
    caption: at ? CAPTION : '',
  });
}

// Fills the side panel. It previews an option or shows a whole node, if one is given.
export function paintSide(option, node) {
  const { view, at, isRunning } = page,
    step = option ?? view.steps.at(-1);
  let top = '';
  if (node !== undefined) top = wholeNode(node);
  else if (step && !isRunning) {
    const name = view.nodes[step.node];
    const beyond = option?.beyond
      ? `<p class="broken">Beyond the bounds of the check: ${esc(option.beyond)}. You may still do it.</p>`
      : '';
    top = `<h2>${option ? 'If this happens' : `Step ${at}`}${name && ` at ${esc(name)}`}</h2>
      <p>${esc(step.label)}</p>${effects(step, value => esc(printed(value)))}${beyond}`;
  }
  const notation = legend()
    .map(it => `<p>${esc(it)}</p>`)
    .join('');
  patch(
    $('side'),
    top + invariants(option) + goals(option) + (notation && `<h2>Notation</h2>${notation}`),
  );
}
