// Opens a model or a file, at the position that an address or a command names.

import { leave, readAddress } from 'page/address.js';
import { $, esc, note, patch } from 'page/dom.js';
import { openLive } from 'page/live.js';
import { paint } from 'page/paint.js';
import { begin, fail, load } from 'page/server.js';
import { isTimeline, page, recording } from 'page/state.js';
import { go } from 'page/trace.js';

function choiceList(name, current, items) {
  const options = items.map(
    ([value, about, text = value]) =>
      `<option value="${esc(value)}" title="${esc(about)}"${String(value) === String(current) ? ' selected' : ''}>${esc(text)}</option>`,
  );
  return `<label>${esc(name)} <select name="${esc(name)}">${options.join('')}</select></label>`;
}

// Draws the lists of scenarios, bugs and numbers of nodes. One that has the focus keeps it.
export function paintChoices() {
  const { choices } = page,
    lists = [];
  if (choices) {
    lists.push(choiceList('scenario', choices.scenario, choices.scenarios));
    if (choices.bugs.length)
      lists.push(
        choiceList('bug', choices.bug ?? '', [
          ['', 'The correct protocol', 'none'],
          ...choices.bugs,
        ]),
      );
    lists.push(
      ...choices.sizes.map(({ name, about, value, values }) =>
        choiceList(
          name,
          value,
          values.map(it => [it, about]),
        ),
      ),
    );

    // The parameters of the address that have no list.
    const isShown = name =>
      name in page.source.query && choices.sizes.every(it => it.name !== name);
    const others = Object.entries(choices.parameters).filter(([name]) => isShown(name));
    lists.push(...others.map(([name, value]) => `<span>${esc(name)} <b>${value}</b></span>`));
  }
  document.body.classList.toggle('has-choices', !!choices);
  patch($('choices'), lists.join(''));
  for (const option of $('choices').querySelectorAll('option'))
    option.selected = option.defaultSelected;
}

const stepNumber = text => Math.max(0, Math.floor(text) || 0);

// Returns the run by hand that a position names, and the number of its steps that are taken.
function runAt(position) {
  const { view } = page,
    saved = recording?.way ?? view.recorded;
  // These are about their end, and a scenario starts after its setup.
  const opensAtEnd =
    isTimeline() || view.departure || view.damage || (!view.is_saved && !recording);
  if (position === 'end' || (!position && opensAtEnd)) return [saved, saved.length];

  const [codes, at] = recording ? ['', position] : position.split('@');
  const run = codes ? codes.split('.').filter(Boolean) : saved;
  return [run, codes && at === undefined ? run.length : Math.min(stepNumber(at), run.length)];
}

async function showPosition(first, position, isLatest) {
  const isLink = position.startsWith('run=');
  if (!(recording ? recording.live : first.is_simulated || isLink)) return go(...runAt(position));

  try {
    const link = isLink
      ? JSON.parse(decodeURIComponent(position.slice('run='.length)))
      : { at: position === 'end' ? Infinity : position };
    return await openLive(first, { ...link, at: stepNumber(link.at) }, isLatest);
  } catch (error) {
    if (!isLatest()) return false;
    if (!isLink) throw error;
    if (await showPosition(first, '', isLatest))
      note(`This link does not fit this scenario: ${error.message}.`);
    return false;
  }
}

// Shows a position of `source`. Throws if that cannot be opened, and the page is then unchanged.
async function show({ source, position, shown }, isLatest, isNewEntry) {
  const first = recording ?? (await load('window', {}, { source }));
  const choices = recording ? null : await load('choices', {}, { source });
  if (!isLatest()) return false;

  if (isNewEntry) leave();
  const blank = {
    live: undefined,
    isRunning: false,
    popup: undefined,
    isPainted: false,
    timeline: recording?.timeline,
  };
  Object.assign(page, blank, { source, choices, shown, view: first });
  paintChoices();
  return showPosition(first, position, isLatest);
}

// Shows what the address names.
export async function arrive() {
  const isLatest = begin();
  page.isRunning = false;
  try {
    await show(await readAddress(), isLatest, false);
  } catch (error) {
    if (!isLatest()) return;
    page.isPainted = false;
    document.body.classList.add('blank');
    fail(error);
  }
}

// Opens the source that `choose` returns, in a new entry of the history. Returns whether it has. If
// `stage` is null, the source decides on the view.
export async function open(choose, { position = '', stage = page.shown.stage } = {}) {
  const isLatest = begin(),
    wasRunning = page.isRunning;
  page.isRunning = false;
  try {
    const source = await choose();
    return await show(
      {
        source,
        position,
        shown: { ...page.shown, stage: stage ?? undefined, expanded: new Set() },
      },
      isLatest,
      true,
    );
  } catch (error) {
    if (!isLatest()) return false;
    if (wasRunning && page.isPainted) paint();
    fail(error);
    return false;
  } finally {
    // A list shows the reader's choice, even if that has come to nothing.
    paintChoices();
  }
}
