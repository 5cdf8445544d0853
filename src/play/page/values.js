// Words and shortens values. They are trees, as `data/tree.rs` defines them.

import { esc } from 'page/dom.js';

// The deepest level at which a long value starts to be folded.
const MAX_DEPTH = 6;

export const leaf = text => ({ kind: 'text', text: String(text), name: '', number: null });
export const isSame = (one, other) =>
  one === other || JSON.stringify(one) === JSON.stringify(other);

const isWord = (value, text) => value.kind === 'word' && value.text === text;
export const isStruct = value => value.kind === 'record' && !!value.fields[0]?.[0];
export const isUnit = value => value.kind === 'record' && !value.name && !value.fields.length;
export const isEmpty = value =>
  isWord(value, 'None') || (value.items ?? value.entries)?.length === 0;

// Returns the content of a record that has a name and one field without a name.
const contentOf = ({ name, fields }) =>
  name && fields?.length === 1 && !fields[0][0] ? fields[0][1] : undefined;

// Removes `Some`, and a variant that repeats the name of its content.
export function unwrapped(value) {
  const content = contentOf(value);
  if (!content) return value;
  const isOptional = value.name === 'Some' && !isWord(content, 'None');
  return isOptional || (content.kind === 'record' && content.name === value.name)
    ? unwrapped(content)
    : value;
}

// Returns the name of a value, and the record that has its fields. `Raft(Vote { … })` is a `Raft Vote`.
export function opened(wrapped) {
  const value = unwrapped(wrapped),
    content = contentOf(value);
  if (content && (isStruct(content) || opened(content).value !== content)) {
    const inner = opened(content);
    return { name: `${value.name} ${inner.name}`, value: inner.value };
  }
  return { name: value.kind === 'word' ? value.text : (value.name ?? ''), value };
}

// Returns what a message or a timer is called in a label.
export function nameOf(value) {
  const { name } = opened(value),
    text = name || [...words(value, 1)];
  return name || text.slice(0, 12).join('') + (text.length > 12 ? '…' : '');
}

// --- In words ---

function fieldInWords([key, value], depth) {
  if (key && isWord(value, 'true')) return key;
  if (key && isWord(value, 'false')) return `not ${key}`;
  const isImplied = key === '..' || key === unwrapped(value).name?.toLowerCase();
  return key && !isImplied ? `${key} ${words(value, depth)}` : words(value, depth);
}

// Returns the words for each item of a collection or field of a record.
function partsOf(value, depth) {
  if (value.items) return value.items.map(item => words(item, depth));
  if (value.entries) {
    return value.entries.map(([key, item]) =>
      key.kind === 'omitted' ? key.text : `${words(key)}: ${words(item, depth)}`,
    );
  }
  return value.fields.map((field, k) => {
    // The entry of a log starts with its term.
    const number = !value.name && !k && contentOf(field[1]);
    return number?.kind === 'number'
      ? `${field[1].name.toLowerCase()} ${number.text}`
      : fieldInWords(field, depth);
  });
}
const BRACKETS = { record: '()', list: '[]', set: '{}', map: '{}' };

// `Vote { term: 1, granted: true }` becomes `Vote(term 1, granted)`. Below `depth`, all but the
// shortest parts become an ellipsis. A string is never changed.
export function words(wrapped, depth = Infinity) {
  const { name, value } = opened(wrapped);
  if ('text' in value) return isWord(value, 'None') ? 'none' : value.text;

  const parts = partsOf(value, contentOf(value) ? depth : depth - 1),
    [open, close] = BRACKETS[value.kind];
  const whole = parts.join(', '),
    isCounted = value.kind !== 'record' && parts.length > 1;
  return (
    name +
    open +
    (depth > 0 || whole.length < 4 ? whole : isCounted ? `… ×${parts.length}` : '…') +
    close
  );
}

// Folds the innermost parts until the text fits, but keeps the outermost ones.
export function folded(value, width) {
  let text = words(value);
  for (let depth = MAX_DEPTH; depth && text.length > width; depth--) text = words(value, depth);
  return text;
}

// Like `folded`, but a long collection keeps its last items, which are the newest.
export function latest(wrapped, width) {
  const value = unwrapped(wrapped),
    all = value.items ?? value.entries?.map(([key]) => key);
  if (!all?.length || words(value).length <= width) return folded(value, width);

  let parts = partsOf(value, Infinity);
  for (let depth = MAX_DEPTH; depth >= 0 && parts.at(-1).length > width; depth--)
    parts = partsOf(value, depth);
  const kept = [parts.pop()];
  while (parts.length && [...kept, parts.at(-1)].join(', ').length < width - 12)
    kept.unshift(parts.pop());
  if (parts.length)
    kept.unshift(all[0].kind === 'omitted' ? 'earlier ones' : `${parts.length} more`);
  const [open, close] = BRACKETS[value.kind];
  return open + kept.join(', ') + close;
}

// Returns the fields of a record in about `width` characters. Its collections are its payload, so
// other fields give way first.
export function contents(record, width) {
  const isPayload = ([, value]) => (value.items ?? value.entries)?.length > 0;
  const payload = record.fields.filter(isPayload),
    whole = partsOf(record, Infinity).join(', ');
  if (whole.length <= width) return whole;
  if (!payload.length || !isStruct(record))
    return folded({ ...record, name: '' }, width + 2).slice(1, -1);

  const kept = payload.map(
    ([key, value]) => `${key} ${latest(value, Math.max(20, width - key.length - 4))}`,
  );
  for (const field of record.fields.filter(it => !isPayload(it))) {
    const text = fieldInWords(field);
    if ([...kept, text].join(', ').length <= width) kept.push(text);
  }
  return kept.join(', ');
}

// --- In full ---

// Returns a value as Rust prints it, with each part of a long one on its own line.
export function printed(value, width = Infinity, indent = '') {
  if ('text' in value) return value.text;
  const [open, close] = isStruct(value)
    ? [`${value.name} { `, ' }']
    : [(value.name ?? '') + BRACKETS[value.kind][0], BRACKETS[value.kind][1]];
  const pairs =
    value.fields ??
    value.entries?.map(([key, item]) => [printed(key), item]) ??
    value.items.map(item => ['', item]);
  const parts = (...layout) =>
    pairs.map(([key, item]) => (key && key !== '..' ? `${key}: ` : '') + printed(item, ...layout));

  const flat = open + parts().join(', ') + close;
  if (indent.length + flat.length <= width) return flat;
  if (pairs.length === 1) return open + parts(width, indent)[0] + close;
  const lines = parts(width, `${indent}  `).map(part => `${indent}  ${part}`);
  return `${open.trimEnd()}\n${lines.join(',\n')}\n${indent}${close.trim()}`;
}
export const block = (value, width = 48, heading = '') =>
  `<pre>${esc(heading + printed(value, width))}</pre>`;

// --- Epochs ---

const leavesOf = value =>
  'text' in value
    ? [value]
    : (value.items ?? value.entries?.flat() ?? value.fields.map(([, it]) => it)).flatMap(leavesOf);

// Returns the badge for a term or a ballot. Of anything larger only the first number counts, and a
// badge cannot stand for a string.
export function epochOf(value) {
  const leaves = value ? leavesOf(value) : [],
    first = leaves.find(it => it.kind === 'number' || it.number);
  if (!first || leaves.some(it => it.kind === 'literal')) return;
  const number = first.number ?? first.text;
  const isBallot = first === value && first.kind === 'round' && +number > 0;
  return isBallot
    ? { text: first.text, hue: 3 * number + first.node }
    : { text: number, hue: +number };
}
export const colour = epoch => `--c:var(--e${epoch?.hue ? ((epoch.hue - 1) % 5) + 1 : 0})`;
export const badge = epoch =>
  epoch ? `<span class="epoch" style="${colour(epoch)}">${esc(epoch.text)}</span>` : '';
