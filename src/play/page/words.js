// Says what a step does: as a label, as a list of effects, and as a sentence.

import { esc } from 'page/dom.js';
import { epochOfMessage, isBadge, lastIndex } from 'page/faces.js';
import { page } from 'page/state.js';
import {
  contents,
  folded,
  isEmpty,
  isUnit,
  latest,
  nameOf,
  opened,
  printed,
  words,
} from 'page/values.js';

// The most changes, events and kinds of message that a sentence names, and the length of a value in it.
const MAX_CHANGES = 3,
  MAX_EVENTS = 2,
  MAX_SENDS = 2,
  VALUE_WIDTH = 70;
// The length of HTML above which a sentence names fewer changes.
const SENTENCE_LENGTH = 220;

export const isIdle = step =>
  step.kind === 'deliver' && !step.changes.length && !step.sends.length && !step.events.length;

// Returns the changes to a node's state, as opposed to its timers and its clock.
export const fieldChanges = step =>
  step.kind === 'tick'
    ? []
    : step.changes.filter(it => it.part !== 'timers' && it.part !== 'clock');

// `1 → 2`, or `− [b] + [c]`. `format` turns a value into text.
export function difference({ old, new: value, removed, added }, format) {
  if (value) return (old ? `${format(old)} → ` : '') + format(value);
  return [removed && `− ${format(removed)}`, added && `+ ${format(added)}`]
    .filter(Boolean)
    .join(' ');
}

// Splits a message into its epoch, which is shown as a badge, and HTML of about `width` characters.
export function brief(message, width) {
  const { name, value } = opened(message),
    epoch = epochOfMessage(message);
  if (!name || !value.fields) return { html: esc(folded(message, width)) };

  const fields = value.fields.filter(field => !isBadge(epoch, field));
  const rest = fields.length
    ? `<i>(${esc(contents({ ...value, fields }, width - name.length - 2))})</i>`
    : '';
  return { epoch, html: esc(name) + rest };
}

// Returns the epoch of a step, and its label as HTML of about `width` characters.
export function described(step, width = Infinity) {
  const { epoch, html: subject } = brief(step.subject, width);
  const html = {
    deliver: subject,
    action: subject,
    timeout: isUnit(step.subject) ? 'timeout' : `timeout: ${subject}`,
    input: step.client ? `${esc(step.client)} asks ${subject}` : subject,
    tick: 'clock tick',
    crash: 'crash',
    restart: 'restart',
    wiped: 'restart with an empty disk',
    drop: `lost: ${subject}`,
    duplicate: `duplicated: ${subject}`,
  }[step.kind];
  return { epoch, html };
}

export const receivers = sends => [...new Set(sends.map(it => page.view.nodes[it.to]))].join(', ');

// Distinguishes a step from those with the same label, by its receivers if it sends anything.
export function chosen({ choices, sends }) {
  if (!choices) return '';
  return sends.length ? ` → ${receivers(sends)}` : ` (choosing ${choices})`;
}

// Lists the effects of a step. `format` turns a message or an event into HTML.
export function effects(step, format) {
  const lines = step.changes.map(change => [`${change.path}:`, esc(difference(change, printed))]);
  for (const sends of Map.groupBy(step.sends, it => printed(it.message)).values()) {
    lines.push([`sends to ${receivers(sends)}:`, format(sends[0].message)]);
  }
  for (const event of step.events) lines.push(['emits:', format(event)]);
  return (
    lines.map(([key, how]) => `<div><i>${esc(key)}</i> ${how}</div>`).join('') ||
    '<div><i>nothing changes</i></div>'
  );
}

// --- The sentence ---

// Returns a message in words. A long one keeps only its epoch.
export function inWords(message) {
  const { name, value } = opened(message),
    whole = words(message),
    epoch = epochOfMessage(message);
  if (whole.length <= VALUE_WIDTH || !name || !value.fields) return latest(message, VALUE_WIDTH);
  return epoch ? `${name}(${epoch.name} ${epoch.text})` : folded(message, VALUE_WIDTH);
}

const isOmitted = value =>
  value.kind === 'omitted' || (value.items?.length === 1 && isOmitted(value.items[0]));

function changeInWords({ part, path, new: value, removed, added }) {
  const field = part === 'state' ? 'its state' : path,
    shown = value ?? added ?? removed;
  if (isOmitted(shown)) return `changes ${field}`;

  const text = latest(shown, VALUE_WIDTH);
  if (value) return isEmpty(value) ? `clears ${field}` : `sets ${field} to ${text}`;
  return added ? `adds ${text} to ${field}` : `removes ${text} from ${field}`;
}

// Says how a step has rewritten a log, if it has, and names that log.
function rewriting(step, before, after) {
  if (step.replaced) {
    const { log, index } = step.replaced,
      [old, own] = [before, after].map(it => it.custom.logs.find(({ name }) => name === log));
    const isLast = !old || lastIndex(old) === index || lastIndex(own) === index;
    return {
      log,
      text: isLast ? `replaces its entry ${index}` : `replaces its entries from ${index} on`,
    };
  }
  for (const log of after.custom.logs) {
    const old = before.custom.logs.find(({ name }) => name === log.name),
      last = lastIndex(log);
    if (old && last < lastIndex(old))
      return {
        log: log.name,
        text: last ? `discards its entries after ${last}` : 'discards its entries',
      };
  }
}

// Returns what makes a step a key moment, if anything does.
export function keyMoment(step, before, after) {
  if (before.role !== after.role || before.leads !== after.leads)
    return before.up && after.up ? 'change of role' : undefined;
  if (rewriting(step, before, after)) return 'replaced entry';
  if (step.sends.some(it => it.is_refusal)) return 'refusal';
}

function opening(step, after) {
  const { nodes } = page.view,
    what = `<b>${esc(inWords(step.subject))}</b>`;
  const [me, from] = [nodes[step.node], nodes[step.from] ?? step.client].map(it => it && esc(it));
  return {
    deliver: `${me} receives ${what} from ${from}`,
    input:
      from === me
        ? `${me} decides to ${what}`
        : `${me} receives ${what}${from ? ` from ${from}` : ''}`,
    drop: `${what} from ${from} to ${me} is lost`,
    duplicate: `${what} from ${from} to ${me} is duplicated`,
    action: `${me} does ${what}`,
    timeout: `${me} times out${isUnit(step.subject) ? '' : ` (${what})`}`,
    tick: `${me} advances its clock to ${after.clock}`,
    crash: `${me} <b>crashes</b>`,
    restart: `${me} <b>restarts</b>`,
    wiped: `${me} <b>restarts with an empty disk</b>`,
  }[step.kind];
}
const listed = parts =>
  parts.length < 3 ? parts.join(' and ') : `${parts.slice(0, -1).join(', ')}, and ${parts.at(-1)}`;

// Returns step `k` of the view as a sentence in HTML.
export function sentence(k) {
  const { view, frames } = page,
    step = view.steps[k - 1];
  const [before, after] = [k - 1, k].map(it => frames[it][step.node]);
  const parts = [opening(step, after)],
    hasNewRole = before.role !== after.role && after.role;
  if (hasNewRole) parts.push(`becomes <b>${esc(after.role)}</b>`);

  const rewritten = rewriting(step, before, after);
  if (rewritten) parts.push(`<b>${rewritten.text}</b>`);
  const isSaid = ({ path }) =>
    (hasNewRole && path === after.roleName) ||
    (rewritten && (path === rewritten.log || path.startsWith(`${rewritten.log}[`)));
  const changes = fieldChanges(step)
    .filter(it => !isSaid(it))
    .slice(0, MAX_CHANGES)
    .map(it => esc(changeInWords(it)));
  const output = step.events.slice(0, MAX_EVENTS).map(it => `emits <b>${esc(inWords(it))}</b>`);
  for (const [name, sends] of [...Map.groupBy(step.sends, it => nameOf(it.message))].slice(
    0,
    MAX_SENDS,
  )) {
    const what = sends[0].is_refusal ? `<b>${esc(inWords(sends[0].message))}</b>` : esc(name);
    output.push(`sends ${what} to ${esc(receivers(sends))}`);
  }

  // The table also shows the changes.
  const whole = () => listed([...parts, ...changes, ...output]);
  while (changes.length > 1 && whole().length > SENTENCE_LENGTH) changes.pop();
  return `<i>${view.skipped + k}</i> ${whole()}${isIdle(step) ? ', and changes nothing' : ''}.`;
}
