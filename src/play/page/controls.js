// The buttons of a running cluster, and the faults that are in effect.

import { esc, icon } from 'page/dom.js';
import { isPlanned, lastChange, page } from 'page/state.js';

export const buttons = () => page.live?.states[page.at].buttons ?? [];

// `isAway` says that the button does not stand beside the name of its node.
export function actionButton({ node, label, action, refusal }, isAway) {
  const name = node === null ? label : `${page.view.nodes[node]}: ${label}`;
  const refused = refusal ? `aria-disabled="true" title="${esc(`Not possible: ${refusal}.`)}"` : '';
  return `<button data-action="${esc(JSON.stringify(action))}" aria-label="${esc(name)}" ${refused}
    >${action.request ? `${icon('input')} ` : ''}${esc(isAway ? name : label)}</button>`;
}
export const actionButtons = node =>
  buttons()
    .filter(it => it.node === node)
    .map(it => actionButton(it))
    .join('');

export const seconds = micros =>
  `${(micros / 1e6).toFixed(micros >= 1e9 ? 0 : page.live.unit < 1e4 && micros < 1e7 ? 5 : 3)} s`;

// Describes the faults in effect, as HTML.
export function conditionNotes() {
  const { live, at } = page,
    conditions = lastChange(at);
  const notes = (conditions?.faults ?? []).map(it => `<b>${esc(it)}</b>`);
  if (conditions?.cut_off.includes(true) && !isPlanned()) {
    notes.push(
      `messages between the sides ${live.partitions_lose ? 'are lost' : 'wait until it heals'}`,
    );
  }
  if (
    conditions?.paused.some((isPaused, node) => isPaused && live.frames[at][node].clock !== null)
  ) {
    notes.push('a paused node’s clock keeps running');
  }
  if (live.steps[at - 1]?.is_outside_constraint)
    notes.push('outside the state constraint, where no check looks');
  return notes;
}
