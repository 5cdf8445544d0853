// Turns clicks and keys into commands.

import { choose } from 'page/choices.js';
import { drawLines, scene } from 'page/diagram.js';
import { $, isBusy, note } from 'page/dom.js';
import { copyLink, save, showContinuation, toggleBug, upload } from 'page/files.js';
import { act, goLive, liveMoves, toggleRunning } from 'page/live.js';
import { options } from 'page/menu.js';
import { paint } from 'page/paint.js';
import { cancel, find, showObstacle, shrink } from 'page/search.js';
import {
  LEVELS,
  hasStage,
  hasStepsToPlay,
  hasTimeline,
  isMenuOpen,
  isStage,
  isTimeline,
  page,
  recording,
} from 'page/state.js';
import { paintSide } from 'page/steps.js';
import { paintTimelineSide } from 'page/timeline.js';
import { take, togglePlaying, traceMoves } from 'page/trace.js';

// Whether the last input has come from the keyboard. Only then does a control keep the focus, so that
// the keys otherwise move through the run.
let usesKeyboard = false;

const moves = () => (page.live ? liveMoves : traceMoves);
const canRun = () => page.view.can_run && !recording;

// --- The menus of the stage ---

// Stops the cluster, and opens the menu of a node, of a message or of the properties.
async function offer(subject) {
  const resumes = page.isRunning || !!page.popup?.resumes;
  const startsRun =
    subject.node !== undefined &&
    !page.live &&
    canRun() &&
    !page.view.is_saved &&
    !hasStepsToPlay();
  if (startsRun && !(await goLive())) return;

  page.shown.stage = isStage() ? page.shown.stage : true;
  page.popup = { ...subject, resumes };
  page.isRunning = false;
  await moves().refresh();
  if (usesKeyboard) $('popup').querySelector('button:not([aria-disabled])')?.focus();
}

// Closes the menu. Returns whether the cluster was running before it.
function dismiss() {
  const { resumes, node } = page.popup;
  page.popup = undefined;
  $('popup').hidden = true;
  if (usesKeyboard) (node === undefined ? $('properties') : $('actors').children[node]).focus();
  return resumes;
}

// --- Commands ---

// Another view needs other data. The page takes no input until that has come, and keeps the old view
// if it never does.
async function show(changes) {
  const { shown } = page,
    before = { ...shown },
    [wasStage, wasTimeline] = [isStage(), isTimeline()];
  Object.assign(shown, changes);
  page.isPainted = wasStage === isStage() && wasTimeline === isTimeline();
  await moves().refresh();
  if (page.isPainted || page.shown !== shown) return;

  Object.assign(shown, before);
  paint();
}

function expand(id) {
  const { expanded } = page.shown;
  if (!expanded.delete(id)) expanded.add(id);
  const top = $('past').scrollTop;
  paint();
  $('past').scrollTop = top;
  document
    .querySelector(`[data-expand="${id}"]`)
    ?.parentElement.scrollIntoView({ block: 'nearest' });
}

function run() {
  if (page.autoplay || hasStepsToPlay()) return togglePlaying();
  if (page.live || canRun()) return toggleRunning();
}

// An option belongs to the step that is shown, which is about to change while the page is busy.
function takeOption(code) {
  if (!isBusy()) return page.live ? act({ step: code }) : take(code);
}

const commands = {
  run,
  back: () => moves().back(),
  on: () => moves().on(),
  start: () => moves().start(),
  end: () => moves().end(),
  jump: () => moves().jump?.(),
  switch: () => hasStage() && show({ stage: !isStage() }),
  why: () => !isStage() && show({ why: !page.shown.why }),
  level: () =>
    hasTimeline() &&
    show({ level: LEVELS[(LEVELS.indexOf(page.shown.level) + 1) % LEVELS.length] }),
  toggle() {
    const changes = { menu: !isMenuOpen(), stage: isStage() ? false : page.shown.stage };
    page.isRunning = false;
    return show(changes);
  },
  expand: () =>
    !isStage() &&
    scene.rows.filter(row => row.at === page.at && row.details).forEach(row => expand(row.id)),
  properties: () => offer({}),
  obstacle: showObstacle,
  continuation: showContinuation,
  fixed: toggleBug,
  save: () => save('save'),
  page: () => save('page'),
  link: copyLink,
};

function closeNote() {
  if (page.search) cancel();
  else note('');
}

function press({ dataset, id, title }, isRefused) {
  if (isRefused) note(title);
  else if (dataset.action) act(JSON.parse(dataset.action));
  else if (dataset.code) takeOption(dataset.code);
  else if (dataset.actor) offer({ node: +dataset.actor });
  else if (dataset.flight) offer({ flight: JSON.parse(decodeURIComponent(dataset.flight)) });
  else if (dataset.at) moves().to(+dataset.at);
  else if (dataset.find) find(dataset.find, dataset.from);
  else if (dataset.shrink) shrink(+dataset.shrink);
  else if (dataset.expand) expand(dataset.expand);
  else if (dataset.level) show({ level: dataset.level });
  else commands[dataset.move ?? id]?.();
}

// --- The pointer ---

// Where the last click was, and whether its press has already opened the menu of a message.
let clicked = '',
  isHandled = false;
const place = event => `${event.clientX},${event.clientY}`;

// A moving message would be gone by the release.
function onPointerDown(event) {
  const flight = event.target.closest('.flight');
  usesKeyboard = false;
  isHandled = !!flight && page.isPainted && event.button === 0;
  if (isHandled) press(flight);
}

function onClick(event) {
  const button = event.target.closest('button'),
    isPointer = event.detail > 0;
  clicked = place(event);
  if (isPointer) event.target.closest('button, summary')?.blur();
  if (button?.id === 'cancel' || button?.id === 'close') return closeNote();
  if (button?.id === 'open') return event.detail < 2 && $('file').click();

  // The first click has changed what is under the pointer, and the second would undo its effect.
  const isRepeated = event.detail > 1 && !['back', 'on', 'jump'].includes(button?.id);
  if (!page.isPainted || (isPointer && (isHandled || isRepeated))) return;

  const isRefused = !!button?.hasAttribute('aria-disabled'),
    opensMenu = button?.dataset.actor || button?.dataset.flight;
  if (page.popup && !isRefused && !opensMenu && (button || !event.target.closest('#popup'))) {
    const resumes = dismiss(),
      onlyCloses = !button || button.id === 'properties';
    if (onlyCloses) return resumes && toggleRunning();
    if (resumes && ['save', 'page', 'link'].includes(button.id)) toggleRunning();
    if (resumes && (button.dataset.action || button.dataset.code) && !isBusy())
      page.isRunning = true;
  }
  if (button) press(button, isRefused);
}

// Previews the hovered or focused option in the side panel.
let pointedAt;
function pointAt(event) {
  // Ignore a new option under a mouse that has not moved since its click.
  if (event.type === 'mouseover' && place(event) === clicked) return;
  const target = event.target.closest?.('[data-code], [data-node]');
  if (target === pointedAt || !page.isPainted || isStage() || page.isRunning || isBusy()) return;
  // A whole node stays while the pointer moves on to scroll it.
  if (pointedAt?.dataset.node && !target && event.target.closest?.('aside')) return;

  pointedAt = target;
  const node = target?.dataset.node && +target.dataset.node,
    option = options.find(it => it.code === target?.dataset.code);
  if (isTimeline()) return paintTimelineSide(node);
  paintSide(option, node);
  drawLines(option);
}

// --- The keyboard ---

const KEYS = {
  r: 'run',
  s: 'switch',
  n: 'jump',
  Backspace: 'back',
  Home: 'start',
  End: 'end',
  ' ': 'on',
  w: 'why',
  m: 'toggle',
  e: 'expand',
  v: 'level',
};
const ARROWS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };

async function moveInMenu([right, down]) {
  if (!isMenuOpen()) await commands.toggle();
  const focused = document.activeElement;
  const columns = [...document.querySelectorAll('.column')]
    .map(it => [...it.querySelectorAll('.option:not(details:not([open]) *)')])
    .filter(it => it.length);
  const column = columns.findIndex(it => it.includes(focused));
  if (column < 0) return columns[0]?.[0].focus();

  const next = columns[column + right];
  next?.[Math.min(columns[column].indexOf(focused) + down, next.length - 1)]?.focus();
}

function onKey(event) {
  const { key } = event,
    focused = document.activeElement;
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (key === 'Tab' || key === 'Enter' || key in ARROWS || /^[1-9]$/.test(key)) usesKeyboard = true;
  if (key === 'Escape') return page.popup ? dismiss() && toggleRunning() : closeNote();
  // These controls have their own use for the keys.
  if (
    !page.isPainted ||
    focused.matches(key === ' ' ? 'select, summary, button:enabled' : 'select')
  )
    return;

  const option = isMenuOpen() && options.find(it => String(it.key) === key);
  if (option) takeOption(option.code);
  else if (isStage() && /^[1-9]$/.test(key) && key <= page.view.nodes.length)
    offer({ node: key - 1 });
  else if (Object.hasOwn(KEYS, key)) {
    if (page.popup) dismiss();
    commands[KEYS[key]]();
  } else if (key in ARROWS && !$('next').hidden) moveInMenu(ARROWS[key]);
  else return;
  event.preventDefault();
}

function onChange({ target }) {
  if (!usesKeyboard) target.blur();
  if (target.id === 'file') {
    if (target.files.length) upload(target.files[0]);
    target.value = '';
  } else if (target.id === 'speed') {
    page.shown.speed = target.value;
    if (page.isPainted) paint();
  } else choose(target.name, target.value);
}

export function listen() {
  const listeners = {
    pointerdown: onPointerDown,
    click: onClick,
    mouseover: pointAt,
    focusin: pointAt,
    focusout: ({ relatedTarget }) => relatedTarget || pointAt({ target: document.body }),
    keydown: onKey,
    change: onChange,
  };
  for (const [type, listener] of Object.entries(listeners))
    document.addEventListener(type, listener);
}
