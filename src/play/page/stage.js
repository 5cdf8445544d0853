// The stage: a view of the current step that can be read from the back of a lecture hall.

import { adviceBands } from 'page/advice.js';
import { paintArena } from 'page/arena.js';
import { damageBands, marksAfter, mistakeBand, startHint, violationBand } from 'page/bands.js';
import { paintBoard } from 'page/board.js';
import { conditionNotes } from 'page/controls.js';
import { $, esc, icon, patch } from 'page/dom.js';
import { routineRow } from 'page/live_view.js';
import { paintPopup } from 'page/popup.js';
import { hasStepsToPlay, isSameRun, lastChange, page } from 'page/state.js';
import { isIdle, keyMoment, sentence } from 'page/words.js';

// The routine steps after which the last other one is no longer news.
const STALE_STEPS = 20;

// Returns the number of the step that the sentence is about. While the cluster runs, routine steps
// would make the text flicker.
function featuredStep() {
  const { view, now, isRunning } = page;
  let k = now;
  while (isRunning && k && (view.steps[k - 1].routineSince || isIdle(view.steps[k - 1])))
    k = (view.steps[k - 1].routineSince ?? k) - 1;
  return k;
}

// Returns the sentence, and the step that it is about.
function headline(k) {
  const { view, frames, now } = page,
    change = lastChange(now),
    step = view.steps[k - 1];
  if (now - Math.max(k, change?.after ?? 0) > STALE_STEPS)
    return { html: routineRow(k + 1, now).label() };
  if (change?.text && change.after >= k)
    return { html: `${icon('fault')} <b>${esc(change.text)}</b>` };
  if (!step) return { html: 'The nodes start.' };

  const moment = keyMoment(step, frames[k - 1][step.node], frames[k][step.node]);
  return { html: (moment ? `<mark>${moment}</mark> ` : '') + sentence(k), step, moment };
}

// Announces the goals that a step by hand is the first to reach.
function goalBands() {
  const { view, now } = page,
    isNew = name => view.steps.findIndex(it => it.reached.includes(name)) === now - 1 && now > 0;
  return view.goals
    .filter(({ name }) => isNew(name))
    .map(({ name, sentence }) => ({ band: 'news', html: `✓ ${esc(sentence || name)}` }));
}

// Says how to go on with a run by hand.
function hintBands() {
  const { view, run, at, violations, autoplay } = page;
  const isAtStart = !at || (!view.is_saved && isSameRun(run, view.setup));
  if (autoplay || violations.length || (!isAtStart && (hasStepsToPlay() || !view.can_run)))
    return [];
  return [
    {
      band: 'advice',
      html: isAtStart
        ? startHint('choose a node')
        : 'Press <b>Run</b> to let the cluster go on, or choose a node.',
    },
  ];
}

function bands(k, { html, step }) {
  const { view, live, at, violations } = page;
  const all = [
    ...damageBands(),
    ...violations.map(it => violationBand(it, it.step < at ? ` in step ${it.step}` : '')),
  ];
  if (step || !k) all.push(...marksAfter(k));
  if (violations.length && view.mistake?.step < k) all.push(mistakeBand(view.mistake));
  if (!live) return [...all, ...goalBands(), ...hintBands()];

  const notes = conditionNotes().filter(it => !html.includes(it));
  return [
    ...all,
    ...adviceBands(),
    ...(notes.length ? [{ band: 'remark', html: notes.join(' · ') }] : []),
  ];
}

export function paintStage() {
  const k = featuredStep(),
    shown = headline(k);
  const rest = bands(k, shown).map(({ band, html }) => `<div class="band ${band}">${html}</div>`);
  patch($('story'), `<p id="sentence">${shown.html}</p>${rest.join('')}`);
  paintArena(shown.moment && shown.step.node);
  paintBoard(shown.step);
  paintPopup();
}
