// Moves through a run whose steps were chosen by hand, found by a search, or saved.

import { leave } from 'page/address.js';
import { note, setBusy } from 'page/dom.js';
import { face } from 'page/faces.js';
import { paint, paintPlayer } from 'page/paint.js';
import { recordedView } from 'page/recording.js';
import { begin, fail, load } from 'page/server.js';
import {
  hasStepsToPlay,
  isSameRun,
  isTimeline,
  page,
  recording,
  withViolations,
} from 'page/state.js';
import { timelineRows } from 'page/timeline.js';

// The time for a step of a trace that plays by itself, in milliseconds.
const AUTOPLAY_MS = 2000;

// The position that is being loaded. Fast presses of a key count from there.
let wanted;
const position = () => (wanted?.isLatest() ? wanted : page);

function loadTimeline(run) {
  if (recording) return recording.timeline;
  return page.timeline && isSameRun(page.timeline.way, run)
    ? page.timeline
    : load('timeline', { way: run.join('.') });
}
const loadView = (run, at) =>
  recording ? recordedView(at) : load('window', { way: run.slice(0, at).join('.') });

function showView(view) {
  page.view = view;
  page.now = view.steps.length;
  page.frames = [view.initial.map(face)];
  for (const { node, after } of view.steps)
    page.frames.push(page.frames.at(-1).with(node, face(after)));
  page.violations = view.steps.reduce(withViolations, view.violations);
  page.reached = [view, ...view.steps].flatMap(it => it.reached);
}

// Shows `run` after `at` steps. Returns whether it has, and no other command has come meanwhile.
export async function go(run, at) {
  const isLatest = begin();
  wanted = { run, at, isLatest };
  let seen;
  try {
    seen = await (isTimeline() ? loadTimeline(run) : loadView(run, at));
  } catch (error) {
    if (isLatest()) {
      wanted = undefined;
      fail(error);
    }
    return false;
  }
  if (!isLatest()) return false;

  if (seen.way.length < at) {
    note(
      `This link is valid only up to step ${seen.way.length}: the next step is not possible in this scenario.`,
    );
    [run, at] = [seen.way, seen.way.length];
  }
  Object.assign(page, { run, at, live: undefined, isRunning: false });
  wanted = undefined;
  if (isTimeline())
    Object.assign(page, {
      timeline: seen,
      violations: seen.violations.filter(it => it.step <= at),
    });
  else showView(seen);
  paint();
  setBusy(false);
  return true;
}

// Takes the option with this code.
export function take(code) {
  const { run, at } = page;
  if (run[at] === code) return go(run, at + 1);
  if (recording)
    return note(
      'This is a recording. To choose other steps, press Save, and open that file in `splitbrain play` or in the playground.',
    );
  if (at < run.length) leave();
  return go([...run.slice(0, at), code], at + 1);
}

// Takes the remaining steps one by one, or stops doing so.
export async function togglePlaying() {
  if (page.autoplay) return go(page.run, page.at);
  const next = async () => {
    if (!(await go(page.run, page.at + 1)) || !hasStepsToPlay()) return;
    page.autoplay = setTimeout(next, AUTOPLAY_MS);
    paintPlayer();
  };
  return next();
}

// A timeline skips the steps that have no row.
export const traceMoves = {
  back() {
    const { run, at } = position();
    if (at)
      go(run, isTimeline() ? (timelineRows().findLast(row => row.step < at)?.step ?? 0) : at - 1);
  },
  on() {
    const { run, at } = position();
    if (at < run.length)
      go(
        run,
        isTimeline() ? (timelineRows().find(row => row.step > at)?.step ?? run.length) : at + 1,
      );
  },
  start: () => go(position().run, 0),
  end: () => go(position().run, position().run.length),
  to: at => go(position().run, at),
  refresh: () => go(position().run, position().at),
};
