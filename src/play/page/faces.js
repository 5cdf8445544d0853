// What is shown of a node: its role, its epoch and its main fields.

import { page } from 'page/state.js';
import { epochOf, isEmpty, isSame, isStruct, leaf, opened, unwrapped, words } from 'page/values.js';

// The steps that decide which fields have changed lately.
const RECENT_STEPS = 400;
// The length from which a field is split into its parts, and the most items that it may have.
const LONG_FIELD = 60,
  MAX_PARTS = 8;

// Returns the first of the `fields` that the model names as an epoch.
export function epochIn(fields) {
  for (const name of page.view.highlights.epochs) {
    const epoch = epochOf(fields.find(([key]) => key === name)?.[1]);
    if (epoch) return { ...epoch, name };
  }
}
export const epochOfMessage = message => epochIn(opened(message).value.fields ?? []);

// Whether a badge says all that a field does.
export const isBadge = (epoch, [key, value]) => key === epoch?.name && words(value) === epoch.text;

// Returns the face of a node, given its data. `custom` is what the protocol has chosen to show.
export function face({ card, ...custom }) {
  const { roles, leading } = page.view.highlights;
  const flattened = ([key, value]) =>
    isStruct(value) && value.name === 'State' ? value.fields : [[key, value]];
  let fields = custom.is_description ? custom.fields : card.fields.flatMap(flattened);
  const epoch = epochIn(fields);

  let [role, roleName] = [custom.role ?? '', 'role'];
  const isRole = ([key, value]) =>
    roles.includes(key) && /^\p{Lu}/u.test(opened(value).name) && !isEmpty(value);
  const index = role ? -1 : fields.findIndex(isRole);
  if (index >= 0) {
    const value = unwrapped(fields[index][1]);
    [role, roleName] = [value.text ?? value.name, fields[index][0]];
    fields = fields.toSpliced(
      index,
      1,
      ...(value.fields ?? []).map(([key, part]) => [key || role.toLowerCase(), part]),
    );
  }

  const leads = card.up && (custom.role ? custom.leads : leading.includes(role));
  fields = fields.filter(([key]) => key !== epoch?.name).flatMap(split);
  return { ...card, card, custom, epoch, role, roleName, is: role || card.name, leads, fields };
}

// Splits a long field into its parts, such as `clients[0]` and `disk.synced`, so that a card can show
// those that change.
function split([key, wrapped]) {
  const value = unwrapped(wrapped),
    path = key === 'state' ? '' : key;
  if (words(value).length <= LONG_FIELD) return [[key, value]];

  // The indices of an abridged list would be wrong.
  if (
    value.kind === 'list' &&
    value.items.length <= MAX_PARTS &&
    value.items[0].kind !== 'omitted'
  ) {
    return value.items.map((item, k) => [`${path}[${k}]`, item]);
  }
  if (!isStruct(value)) return [[key, value]];
  return value.fields.flatMap(([part, item]) => split([path ? `${path}.${part}` : part, item]));
}

// Returns the fields that the protocol has selected, or nothing if it has no view of this node.
export function customFields({ epoch, custom: { fields, logs, is_description } }) {
  const commits = logs
    .filter(log => log.commit !== null)
    .map(log => [`${logs.length > 1 ? `${log.name} ` : ''}commit`, leaf(log.commit)]);
  // The heading has the epoch.
  if (is_description) return [...commits, ...fields.filter(field => !isBadge(epoch, field))];
  if (fields.length || logs.length) return [...commits, ...fields];
}

// Returns the faces that a node has had lately, without repetitions.
export function recentFaces(node) {
  const { frames, now } = page;
  return [
    ...new Set(frames.slice(Math.max(0, now - RECENT_STEPS), now + 1).map(frame => frame[node])),
  ];
}

// Returns the fields of a node that have changed most recently, in their own order.
function recentFields(node) {
  const faces = recentFaces(node),
    { fields } = faces.at(-1);
  const room = Math.max(2, Math.floor(16 / page.view.nodes.length));
  const changedAt = field => faces.findLastIndex(face => !hasField(face.fields, field));
  const ranks = new Map(fields.map(field => [field, 2 * changedAt(field) - isEmpty(field[1])]));
  const shown = fields.toSorted((a, b) => ranks.get(b) - ranks.get(a)).slice(0, room);
  return fields.filter(field => shown.includes(field));
}
const hasField = (fields, [key, value]) => fields.some(it => it[0] === key && isSame(it[1], value));

// Returns the fields to show of a node, as `[key, value, isNew]`. The last step has changed those that are new.
export function mainFields(node) {
  const { frames, now, view } = page;
  const [before, after] = [Math.max(0, now - 1), now].map(k => frames[k][node]);
  const old = customFields(before) ?? before.fields;
  const fields = (customFields(after) ?? recentFields(node)).map(field => [
    ...field,
    !hasField(old, field),
  ]);
  if (after.clock === null || view.runs_programs) return fields;

  const name = fields.some(([key]) => /^clock\b/.test(key)) ? 'physical clock' : 'clock';
  return [...fields, [name, leaf(after.clock), before.clock !== after.clock]];
}

export const isCommitted = (log, index) =>
  log.is_final || (log.commit !== null && index <= log.commit);
export const lastIndex = log => log.entries.at(-1)?.index ?? log.snapshot;

// Returns the distinct explanations that the views of the nodes give.
export const legend = () => [...new Set(page.frames[page.now].flatMap(node => node.custom.legend))];
