// The menus of the stage: of a node, of a message, and of the properties.

import { actionButtons } from 'page/controls.js';
import { $, esc, icon, patch } from 'page/dom.js';
import { isCopy } from 'page/menu.js';
import { goals, invariants } from 'page/properties.js';
import { page } from 'page/state.js';
import { nameOf } from 'page/values.js';
import { chosen, described, inWords } from 'page/words.js';

// The most steps that a menu of a message lists, and the gap beside a node.
const MAX_STEPS = 9,
  GAP = 16;

// Returns buttons for `options`. Those with the same `label` also say what they choose.
function stepButtons(options, label) {
  const alike = Map.groupBy(options, label);
  const buttons = options.map(it => {
    const text = label(it) + (alike.get(label(it)).length > 1 ? esc(chosen(it)) : '');
    return [text, `<button data-code="${it.code}">${icon(it.kind)} ${text}</button>`];
  });
  return [...new Map(buttons.toReversed()).values()].reverse().join('');
}

function messageMenu({ from, to, name }, options) {
  const { nodes, held } = page.view,
    verbs = { deliver: 'Deliver now', drop: 'Lose', duplicate: 'Duplicate' };
  const own = options
    .filter(it => it.from === from && it.node === to && nameOf(it.subject) === name)
    .slice(0, MAX_STEPS);
  const why =
    held.find(it => it.from === from && it.node === to)?.why ??
    'Nothing can be done with this message any more.';
  const buttons = stepButtons(own, it => `${verbs[it.kind]}: ${esc(inWords(it.subject))}`);
  return `<h2>${esc(`${name} from ${nodes[from]} to ${nodes[to]}`)}</h2>${buttons || `<p>${esc(why)}</p>`}`;
}

function nodeMenu(node, options) {
  const { view, live } = page;
  const isForged = it => it.kind === 'deliver' && view.byzantine.includes(it.from);
  const forged = options.filter(it => isForged(it) && it.from === node);
  const sends = stepButtons(
    forged,
    it => `Send ${esc(`${inWords(it.subject)} to ${view.nodes[it.node]}`)}`,
  );

  // A running cluster has buttons for its faults and requests.
  const isOwn = it =>
    it.node === node && (live ? it.kind === 'timeout' : !['drop', 'duplicate'].includes(it.kind));
  const label = it =>
    described(it, 50).html + (it.kind === 'deliver' ? esc(` from ${view.nodes[it.from]}`) : '');
  const buttons = sends + actionButtons(node) + stepButtons(options.filter(isOwn), label);
  return `<h2>${esc(view.nodes[node])}</h2>${buttons || '<p>It can take no step here.</p>'}`;
}

// The menu of a node or a message stays within the arena, so that the table can still be read.
function place(node) {
  const popup = $('popup'),
    stage = $('stage').getBoundingClientRect(),
    arena = $('arena').getBoundingClientRect();
  const anchor = $('actors').children[node]?.getBoundingClientRect();
  popup.style.maxWidth = anchor ? `${arena.width - 8}px` : '';
  const { offsetWidth: width, offsetHeight: height } = popup;

  let [left, top] = [stage.right - width - 8, stage.top];
  if (anchor) {
    const beside =
      anchor.right + GAP + width <= arena.right ? anchor.right + GAP : anchor.left - GAP - width;
    [left, top] = [Math.min(beside, arena.right - width - 4), anchor.top];
  }
  popup.style.left = `${Math.max(0, left - stage.left)}px`;
  popup.style.top = `${Math.max(0, Math.min(top - stage.top, stage.height - height - 8))}px`;
}

export function paintPopup() {
  $('popup').hidden = !page.popup;
  if (!page.popup) return;

  const { node, flight } = page.popup,
    options = page.view.next.filter(it => !isCopy(it));
  if (flight) patch($('popup'), messageMenu(flight, options));
  else patch($('popup'), node === undefined ? invariants() + goals() : nodeMenu(node, options));
  place(node ?? flight?.to);
}
