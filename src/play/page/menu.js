// The menu of next steps, below the diagram.

import { $, esc, icon, patch, plural } from 'page/dom.js';
import { isMenuOpen, page } from 'page/state.js';
import { badge, colour, isSame } from 'page/values.js';
import { brief, chosen, described, isIdle } from 'page/words.js';

// The length of a label, and the highest digit that selects an option.
const LABEL_WIDTH = 60,
  LAST_KEY = 9;

// The steps of the menu. One that a digit selects has it as its `key`.
export let options = [];

// Whether an option delivers a copy of a message that has already arrived.
export function isCopy({ is_copy, kind, code, sent_at, sent_index, from, node, subject }) {
  const { live, view, run, at } = page;
  if (live || kind !== 'deliver' || sent_at === null || code === run[at]) return is_copy;

  const sent = sent_at ? view.steps[sent_at - 1].sends : view.greetings[from];
  const sends = sent.filter(it => it.to === node && isSame(it.message, sent[sent_index]?.message));
  const duplicates = view.steps.filter(
    it =>
      it.kind === 'duplicate' &&
      it.sent_at === sent_at &&
      it.node === node &&
      isSame(it.subject, subject),
  );
  return (
    sends.length > 0 && sends.flatMap(it => it.ends).length >= sends.length + duplicates.length
  );
}

// Outcomes of a program that differ only in timing look the same, so one stands for all.
function distinctOptions() {
  const { view, run, at } = page,
    distinct = new Map();
  const look = it =>
    view.runs_programs
      ? JSON.stringify([it.node, it.label, it.sends, it.events, it.violations])
      : it.code;
  for (const it of view.next)
    if (!distinct.has(look(it)) || it.code === run[at]) distinct.set(look(it), { ...it });
  return [...distinct.values()];
}

// Returns a function that draws an option, and gives it the next digit.
function optionButtons() {
  const { view, run, at } = page;
  // Options with the same short label are shown in full.
  const summary = it =>
    [it.node, it.kind, it.from, described(it).epoch?.text, described(it, LABEL_WIDTH).html].join();
  const summaries = Map.groupBy(options, summary);
  let digit = 0;

  return (it, size = '') => {
    const isAlike = summaries.get(summary(it)).length > 1,
      { epoch, html } = described(it, isAlike ? Infinity : LABEL_WIDTH);
    const isBare = size === 'bare';
    if (!it.beyond && !isIdle(it) && !isCopy(it) && size !== 'bare' && digit < LAST_KEY)
      it.key = ++digit;

    const classes = `option ${size} ${isAlike ? 'whole' : ''} ${it.beyond ? 'beyond' : ''} ${it.code === run[at] ? 'recorded' : ''}`;
    const title = it.label + (it.beyond ? ` – beyond the bounds: ${it.beyond}` : '');
    const what = isBare ? '' : `${badge(epoch)} ${html}${isAlike ? esc(chosen(it)) : ''}`;
    const sender =
      it.from !== null && !isBare ? `<small>← ${esc(view.nodes[it.from])}</small>` : '';
    return `<button class="${classes}" data-code="${it.code}" style="${colour(epoch)}" title="${esc(title)}">
      <span class="what">${it.kind === 'deliver' ? '' : icon(it.kind)} ${what}</span>
      <span class="origin">${it.key ? `<kbd>${it.key}</kbd>` : ''}${sender}</span></button>`;
  };
}

function heldMessages(node) {
  const reasons = Map.groupBy(
    page.view.held.filter(it => it.node === node),
    it => it.why,
  );
  const label = ({ epoch, html }) => `${badge(epoch)} ${html}`;
  return [...reasons]
    .map(
      ([why, held]) =>
        `<div class="idle">${esc(why)}: ${held.map(it => label(brief(it.message, 40))).join(', ')}</div>`,
    )
    .join('');
}

function column(node, button) {
  const own = options.filter(it => it.node === node),
    copies = own.filter(isCopy);
  const here = own.filter(it => !copies.includes(it)),
    idle = here.filter(isIdle);
  const large = here.filter(it => it.kind === 'input' || (it.kind === 'deliver' && !isIdle(it)));
  // Drop and duplicate buttons go next to their message.
  const fates = ({ from, subject }) =>
    here.filter(
      it =>
        ['drop', 'duplicate'].includes(it.kind) && it.from === from && isSame(it.subject, subject),
    );
  const placed = new Set([...large, ...large.flatMap(fates), ...idle]);
  const small = here.filter(it => !placed.has(it)).sort((a, b) => !!a.beyond - !!b.beyond);

  const chips = list => `<div class="chips">${list.map(it => button(it)).join('')}</div>`;
  return `<div class="column"><h2>${esc(page.view.nodes[node])}</h2>
    ${large
      .map(
        it =>
          `<div class="letter">${button(it, 'large')}${fates(it)
            .map(fate => button(fate, 'bare'))
            .join('')}</div>`,
      )
      .join('')}
    ${chips(small)}
    ${idle.length ? `<div class="idle">no effect now:${chips(idle)}</div>` : ''}
    ${copies.length ? `<details class="idle"><summary>${copies.length} already delivered</summary>${chips(copies)}</details>` : ''}
    ${heldMessages(node)}</div>`;
}

function title() {
  const { view, live } = page;
  if (live) return 'Choose the next step by hand';
  if (view.only_recorded) return options.length ? 'What happens next' : 'The recording ends here';
  if (view.not_offered)
    return `What can happen next, besides copies of ${plural(view.not_offered, 'old message')}`;
  if (!options.length) return 'Nothing can happen any more';
  return view.is_saved ? 'Try another step' : 'What can happen next';
}

// Explains why there are steps to take in a run that is said to loop or to be stuck.
function livenessNote() {
  const { view, now } = page;
  if (!options.length || !view.remarks.some(([after]) => after <= now)) return '';
  if (view.is_transition_system)
    return '<p>Other actions may be enabled, but fairness does not force the behaviour to take them.</p>';
  return `<p>The system must recover on its own. This menu also has steps that it cannot count on:
    new requests, faults, copies of old messages and early timeouts.</p>`;
}

export function paintMenu(nodes) {
  options = distinctOptions();
  const button = optionButtons();
  patch($('toggle'), `${title()} <kbd>m</kbd>`);
  $('toggle').setAttribute('aria-expanded', isMenuOpen());
  $('menu').hidden = !isMenuOpen();
  $('menu').style.setProperty('--n', nodes.length);
  $('menu').innerHTML = livenessNote() + nodes.map(node => column(node, button)).join('');
}
