// The banners that follow a step, in the diagram and on the stage. Each is `{ band, html }`.

import { esc, icon } from 'page/dom.js';
import { isDamaged, page, recording, startsWith } from 'page/state.js';
import { words } from 'page/values.js';

function violationButton({ name, step }) {
  const { view, live } = page;
  // A missed progress goal is no property of the steps.
  const isStall = live?.end?.is_stall && live.end.violation.name === name;
  if (recording || !view.has_files || view.runs_programs || isStall) return '';

  // A simulation ends where faults stop, and the run that fails begins there.
  const isLiveness = view.invariants.some(it => it.name === name && it.is_liveness);
  if (live && isLiveness)
    return ' <button data-move="continuation">Show the run that fails</button>';
  return ` <button data-shrink="${step}" title="Finds a shorter run with this violation">Shrink</button>`;
}
export function violationBand(violation, when = '') {
  const { name, reason } = violation;
  return {
    band: 'bad',
    html: `<b>✕ ${esc(name)} is violated${when}</b>${violationButton(violation)}<br>${esc(reason)}`,
  };
}

export const damageBands = () =>
  isDamaged()
    ? [{ band: 'bad', html: `<b>✕ This file does not replay.</b><br>${esc(page.view.damage)}` }]
    : [];

function wrong(does, should) {
  if (!does) return `correct code would do more: ${should}.`;
  return `${does}. ${should ? `Correct code: ${should}` : 'Correct code does not do that'}.`;
}
export function mistakeBand({ step, does, should }) {
  const { bug_description, departure, skipped } = page.view;
  // Without the bug, the steps are those of correct code.
  const html = departure
    ? `<b>⚑ The correct protocol departs here.</b> With the bug: ${esc(bug_description ?? wrong(should, does))}`
    : `<b>⚑ The bug takes effect in step ${skipped + step}:</b> ${esc(bug_description ?? wrong(does, should))}`;
  return { band: 'mark', html };
}

// Returns the bands after step `k` of the view, apart from its violations.
export function marksAfter(k) {
  const { view, run, live } = page,
    step = view.steps[k - 1],
    bands = [];
  if (view.mistake?.step === k) bands.push(mistakeBand(view.mistake));
  for (const remark of step?.remarks ?? []) bands.push({ band: 'news', html: `★ ${esc(remark)}` });
  for (const { message, to } of step?.lost ?? []) {
    bands.push({
      band: 'loss',
      html: `${icon('drop')} ${esc(`lost: ${words(message)} from ${view.nodes[step.node]} to ${view.nodes[to]}`)}`,
    });
  }
  if (
    view.departure &&
    !live &&
    view.skipped + k === view.recorded.length &&
    startsWith(run, view.recorded)
  ) {
    bands.push({ band: 'mark', html: `<b>⚑</b> ${esc(view.departure)}` });
  }

  const remarks = view.remarks.filter(([after]) => after === k).map(([, remark]) => remark);
  if (remarks.length) bands.push({ band: 'remark', html: esc(remarks.join(' · ')) });
  return bands;
}

// The first row of a diagram also has the violations of the steps that it skips.
export function bandsAfter(k, isFirstRow = k === 0) {
  const number = page.view.skipped + k;
  const violations = page.violations.filter(
    ({ step }) => step === number || (isFirstRow && step < number),
  );
  return [
    ...marksAfter(k),
    ...violations.map(it => violationBand(it, it.step < number ? ` in step ${it.step}` : '')),
  ];
}

// Says how to go on from the start of a run by hand, or from the end of its scenario's setup.
export function startHint(menu) {
  const { view, run, at } = page;
  if (at < run.length && (view.is_saved || run.length > view.setup.length || !view.can_run)) {
    return '<b>Forward</b> takes the next step. <button data-move="end">Show how it ends</button>';
  }
  const setup = view.setup.length
    ? esc(
        `The scenario begins with ${view.setup.length} scripted steps: ${view.setup_description}. `,
      )
    : '';
  return (
    setup +
    (view.can_run && !recording
      ? `Press <b>Run</b> to watch the cluster and break it, or ${menu}.`
      : 'Choose the next step below.')
  );
}
