// Draws the whole page from its state, and writes that to the address.

import { writeAddress } from 'page/address.js';
import { paintCards } from 'page/cards.js';
import { actionButtons, conditionNotes, seconds } from 'page/controls.js';
import { $, esc, patch } from 'page/dom.js';
import { paintLiveDiagram } from 'page/live_view.js';
import { paintMenu } from 'page/menu.js';
import { paintStage } from 'page/stage.js';
import {
  canUndo,
  hasStage,
  hasStepsToPlay,
  hasTimeline,
  isAtEnd,
  isStage,
  isTimeline,
  lastChange,
  page,
  recording,
} from 'page/state.js';
import { paintDiagram, paintSide } from 'page/steps.js';
import { paintTimeline, visibleNodes } from 'page/timeline.js';

function paintHeader() {
  const { view, source, choices, shown } = page;
  document.title = `${view.model} – splitbrain play`;
  const home = window.engine ? '<a href="?">splitbrain</a> ' : '';
  const scenario = view.scenario === view.model ? '' : ` ${esc(view.scenario)}`;
  const bug = view.bug
    ? `, with the bug <b>${esc(view.bug)}</b>`
    : view.departure
      ? ', without the bug'
      : '';
  patch($('title'), `${home}<b>${esc(view.model)}</b><span>${scenario}${bug}</span>`);

  const isBugOff = !!(view.departure || choices?.disabled_bug);
  $('fixed').hidden = !!recording || !view.has_files || !(isBugOff || view.bug_description);
  $('fixed').setAttribute('aria-pressed', isBugOff);
  $('open').hidden = $('page').hidden = !!recording;
  $('save').hidden = !view.has_files;
  $('link').hidden = !!source.file && !source.file.packed;
  $('levels').hidden = !hasTimeline();
  for (const button of $('levels').children)
    button.setAttribute('aria-pressed', button.dataset.level === shown.level);
}

export function paintPlayer() {
  const { view, live, run, at, shown, isRunning, autoplay } = page;
  $('run').hidden = !live && !hasStepsToPlay() && (!!recording || !view.can_run);
  patch(
    $('run'),
    `${isRunning || autoplay ? 'Pause run' : hasStepsToPlay() ? 'Play' : 'Run'} <kbd>r</kbd>`,
  );
  $('speed').hidden = $('jump').hidden = $('status').hidden = !live;
  $('speed').value = shown.speed;
  $('back').disabled = !at && !canUndo();
  $('jump').disabled = isAtEnd();
  $('on').disabled = live ? isAtEnd() : at === run.length;

  $('why').hidden = isTimeline() || isStage();
  $('why').setAttribute('aria-pressed', shown.why);
  $('switch').hidden = !hasStage();
  patch($('switch'), `${isStage() ? 'Diagram' : 'Stage'} <kbd>s</kbd>`);
  $('properties').hidden = !isStage();
  patch($('actions'), actionButtons(null));
  if (!live) return;

  // The stage has the faults below its sentence.
  const time = Math.max(live.steps[at - 1]?.time ?? 0, lastChange(at)?.time ?? 0);
  const notes = isStage() ? [] : [...conditionNotes(), ...live.notes.map(esc)];
  patch($('status'), [`${seconds(time)}, step ${at}`, ...notes].join(' · '));
}

export function paint() {
  page.isPainted = true;
  document.body.classList.remove('blank');
  document.body.classList.toggle('live', !!page.live);
  document.body.classList.toggle('staged', isStage());
  $('next').hidden = isTimeline() || isStage() || !!recording?.live;
  paintHeader();
  paintPlayer();
  writeAddress();

  if (isStage()) return paintStage();
  if (isTimeline()) return paintTimeline();
  const nodes = visibleNodes();
  paintCards(nodes);
  paintMenu(nodes);
  if (page.live) paintLiveDiagram();
  else paintDiagram(nodes);
  paintSide();
}
