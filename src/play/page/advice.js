// Says what to do next, whenever a running cluster waits for the reader.

import { actionButton, buttons } from 'page/controls.js';
import { esc, withCode } from 'page/dom.js';
import { isAtEnd, isPlanned, isStage, lastChange, nextRequest, page } from 'page/state.js';

// The routine steps after which a cluster counts as waiting, and the most requests that are suggested.
const QUIET_STEPS = 12,
  MAX_SUGGESTED = 3;

const offered = test => buttons().filter(it => !it.refusal && test(it));
const listed = suggested => suggested.map(it => actionButton(it, true)).join(' ');

// Whether nothing but routine happens any more.
function isQuiet() {
  const { live, at } = page;
  if (isAtEnd()) return live.end.is_idle;
  return !lastChange(at)?.has_clients && at - live.steps[at - 1]?.routineSince >= QUIET_STEPS;
}

function whileQuiet() {
  const { view } = page,
    parts = [];
  if (view.byzantine.length) {
    const names = view.byzantine.map(
      node => `<button data-actor="${node}">${esc(view.nodes[node])}</button>`,
    );
    parts.push(`You decide what a Byzantine node sends: ${names.join(' ')}`);
  }

  const requests = lastChange(page.at)?.has_clients
    ? []
    : offered(it => it.action.request).slice(0, MAX_SUGGESTED);
  if (requests.length)
    parts.push(
      `The protocol waits for a request: ${listed([...requests, ...offered(it => it.action.clients)])}`,
    );

  const repairs = offered(
    ({ action }) =>
      action === 'heal' || action.restart !== undefined || action.resume !== undefined,
  );
  if (repairs.length)
    parts.push(
      `${parts.length ? 'Or end' : 'You can end'} a fault: ${listed(repairs.slice(0, MAX_SUGGESTED))}`,
    );
  return parts.join(' ') || 'Choose a node to disturb it, or go <b>Back</b> and try another way.';
}

function nextAction() {
  const { at, isRunning, violations } = page;
  if (isPlanned() || (isAtEnd() && violations.length)) return '';

  const reports = lastChange(at)?.has_clients ? [] : offered(it => it.is_awaited);
  if (reports.length)
    return `The protocol waits for its failure detector, and you play that part: ${listed(reports.slice(0, MAX_SUGGESTED))}`;

  const request = !isRunning && nextRequest(at);
  if (request) {
    const pause = offered(it => it.action.pause === request.node);
    return `The run waits. You can send ${listed([request])}, or press Run. To make what the node has sent arrive late: ${listed(pause) || 'pause it.'}`;
  }
  if (isQuiet()) return whileQuiet();
  return isRunning || isAtEnd() || !isStage()
    ? ''
    : 'The cluster stands still. Press <b>Run</b> or <b>Forward</b>.';
}

// The scenario's assumptions may explain why a split or a pause has no effect.
function assumptions() {
  const { live, at } = page,
    change = lastChange(at);
  const hasFault = change?.cut_off.includes(true) || change?.paused.includes(true);
  return hasFault && live.assumptions.length
    ? `This scenario assumes: ${live.assumptions.join('; ')}.`
    : '';
}

// Returns the bands that follow the last step of a running cluster.
export function adviceBands() {
  const { live, frames, now } = page;
  const hints = new Set(frames[now].flatMap(node => (node.up ? node.custom.hints : [])));
  const remarks = [isAtEnd() && live.end.text, ...hints, assumptions()].filter(Boolean),
    action = nextAction();
  return [
    ...(remarks.length ? [{ band: 'remark', html: withCode(remarks.join(' ')) }] : []),
    ...(action ? [{ band: 'advice', html: action }] : []),
  ];
}
