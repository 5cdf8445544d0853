// Lists the invariants and the goals, with what the run has shown of each.

import { esc } from 'page/dom.js';
import { isDamaged, isTimeline, page, recording } from 'page/state.js';

const canSearch = () => !recording && !isTimeline() && !page.view.is_simulated;

function item({ name, sentence }, { mark, more = '', action }) {
  const button =
    action && canSearch()
      ? `<button data-find="${esc(name)}" aria-label="${esc(`${action}: ${name}`)}">${action}</button>`
      : '';
  return `<li${mark === '✕' ? ' class="broken"' : ''}><span>${mark}</span><span><code>${esc(name)}</code> ${esc(sentence)}${more}</span>${button}</li>`;
}

// Violated invariants come first. Their reasons are in the diagram, except for those of a `preview`.
export function invariants(preview) {
  const all = page.view.invariants;
  const expected = (preview?.violations ?? []).filter(({ name }) =>
    page.violations.every(it => it.name !== name),
  );
  const violations = [...page.violations, ...expected];

  const violated = violations.map(it => {
    const invariant = all.find(({ name }) => name === it.name) ?? { name: it.name, sentence: '' };
    return item(invariant, {
      mark: '✕',
      more: expected.includes(it) ? `<br>${esc(it.reason)}` : '',
    });
  });
  const others = all
    .filter(({ name }) => violations.every(it => it.name !== name))
    .map(it => {
      const more = it.is_liveness
        ? ' <i>No single step violates it, so only a search can check it.</i>'
        : '';
      return item(it, {
        mark: it.is_liveness || isDamaged() ? '?' : '✓',
        more,
        action: 'break it',
      });
    });
  return `<h2>Must hold</h2><ul>${violated.join('')}${others.join('')}</ul>`;
}

export function goals(preview) {
  const reached = new Set([...page.reached, ...(preview?.reached ?? [])]);
  const items = page.view.goals.map(it =>
    item(it, reached.has(it.name) ? { mark: '✓' } : { mark: '', action: 'show me' }),
  );
  return items.length ? `<h2>Can be reached</h2><ul>${items.join('')}</ul>` : '';
}
