// Searches for a goal or a violation, and shrinks a run. There is one search at a time.

import { leave, packedFile } from 'page/address.js';
import { $, esc, note, plural, withCode } from 'page/dom.js';
import { liveRequest, seek } from 'page/live.js';
import { open } from 'page/navigation.js';
import { stream } from 'page/server.js';
import { isStage, page, startsWith } from 'page/state.js';
import { go, traceMoves } from 'page/trace.js';

// The path to the failure that has ended the last search.
let obstacle;

export function cancel() {
  page.search.abort();
  note('The search was cancelled.');
}

// Returns the answer of a long request, or nothing if it fails or is cancelled. It shows the progress.
async function search(verb, request, activity) {
  page.search?.abort();
  const mine = (page.search = new AbortController());
  const end = () => {
    if (page.search === mine) page.search = undefined;
    $('cancel').hidden = !page.search;
  };
  const report = ({ states, depth, seconds, of }) => {
    const progress = states ? `${plural(states, 'state')}, ${plural(depth, 'step')} deep, ` : '';
    if (!mine.signal.aborted) note(`${activity}: ${progress}${seconds} of at most ${of} s`);
  };

  mine.signal.addEventListener('abort', end);
  $('cancel').hidden = false;
  note(`${activity} …`);
  try {
    const answer = await stream(verb, request, mine.signal, report);
    if (!mine.signal.aborted) return answer;
  } catch (error) {
    if (!mine.signal.aborted) note(error.message);
  } finally {
    end();
  }
}

// Ends what plays or loads, so that the position stays. Returns whether no other command has come.
const standStill = () => (page.live ? seek(page.at) : traceMoves.refresh());

function explain({ sentence, bounds = [], ...answer }, sought, isFromStart) {
  const { bug, bug_invariant, invariants } = page.view,
    buttons = [];
  obstacle = answer.obstacle?.way;
  if (obstacle) buttons.push('<button data-move="obstacle">Show that run</button>');
  if (!isFromStart)
    buttons.push(
      `<button data-find="${esc(sought)}" data-from="start">Search from the start</button>`,
    );

  const names = invariants.map(it => it.name);
  if (
    bug &&
    !obstacle &&
    names.includes(sought) &&
    names.includes(bug_invariant) &&
    sought !== bug_invariant
  ) {
    sentence += ` The bug ${bug} violates another invariant.`;
    buttons.push(
      `<button data-find="${esc(bug_invariant)}" data-from="start">Break ${esc(bug_invariant)}</button>`,
    );
  }
  const details = bounds.length
    ? `<details><summary>Bounds</summary>${withCode(bounds.join(' · '))}</details>`
    : '';
  note(sentence, ` ${buttons.join(' ')}${details}`);
}

// Searches from the current step. A running cluster is far beyond the bounds, so its search begins at the start.
export async function find(sought, from) {
  if (!(await standStill())) return;
  const { view, live, run, at } = page,
    taken = live || from === 'start' ? [] : run.slice(0, at);
  const isFromStart = startsWith(view.setup, taken),
    start = isFromStart ? view.setup.length : at;
  const answer = await search(
    'find',
    { way: taken.join('.'), sought },
    `Searching from ${isFromStart ? 'the start' : 'here'}`,
  );
  if (!answer) return;
  if (!answer.way) return explain(answer, sought, isFromStart);

  // A run that continues after faults stop is loaded from its file.
  const first = Math.min(start, answer.way.length);
  if (!answer.file) leave();
  const isShown = answer.file
    ? await openFile(answer.file, `@${first}`)
    : await go(answer.way, first);
  if (!isShown) return;

  const result = view.goals.some(it => it.name === sought)
    ? `reaches \`${sought}\``
    : `violates \`${sought}\``;
  const rest = page.run.length - page.at;
  if (!rest) return note(`This run already ${result}.`);
  const kind = answer.file ? 'A run' : 'The shortest run';
  note(
    `${kind} that ${result} has ${plural(rest, 'more step')}. Forward takes the next one.`,
    ' <button data-move="end">Show how it ends</button>',
  );
}

export function showObstacle() {
  leave();
  return go(obstacle, obstacle.length);
}

// Opens a file that has come from the current run, in the same view.
export const openFile = (text, position) =>
  open(async () => ({ query: page.source.query, file: await packedFile(text) }), {
    position,
    stage: isStage(),
  });

// Shrinks the run up to the violation in step `last`.
export async function shrink(last) {
  if (!(await standStill())) return;
  const request = page.live ? liveRequest(last) : { way: page.run.slice(0, last).join('.') };
  const answer = await search('shrink', request, 'Shrinking');
  if (!answer) return;
  if (!answer.file) return note(answer.sentence);
  if (await openFile(answer.file, 'end')) {
    note(
      `Shrunk from ${answer.before} to ${plural(answer.after, 'step')}. The browser’s Back button returns to the long run.`,
    );
  }
}
