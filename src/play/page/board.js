
// The right part of the stage: all logs in one grid, or else a table of the nodes' main fields.

/* global $, esc, patch, view, now, frames, plain, latest, colour, epochOf, isCommitted, customFields, recentFields, legend,
   remembered, timerNames */
/* exported paintBoard */

// The most entries that a node sends of a log, the most logs that get tall cells, and the fewest characters of a column.
const MAX_SLOTS = 8, MAX_ROOMY = 6, MIN_COLUMN = 9;
// The approximate width of a character, and the most characters in a line of a cell.
const CHAR_WIDTH = 9.5, CELL_CHARS = 19;

function mainFields(node, i) {
  const clock = node.clock === null ? [] : [['clock', String(node.clock)]];
  return [...customFields(node) ?? recentFields(i), ...clock];
}
// Returns the value of a field as HTML, marked if the last step has changed it.
function fieldValue(i, key, value, width) {
  const before = frames[Math.max(0, now - 1)][i], old = customFields(before) ?? before.fields;
  const isNew = before !== frames[now][i] && key !== 'clock' && ![...old, ['role', before.role], [before.epoch?.name, before.epoch?.text]].some(it => it[0] === key && it[1] === value);
  return `<span${isNew ? ' class="new"' : ''}>${esc(latest(value, width))}</span>`;
}
const fieldList = (i, fields) => fields.map(([key, value]) => `<span class="field"><i>${esc(key)}</i> ${fieldValue(i, key, value, 48)}</span>`).join(' ');
const rowHeading = (i, rows = 1) => `<th scope="row" rowspan="${rows}" style="${colour(frames[now][i].epoch)}">${esc(view.nodes[i])}${frames[now][i].leads ? ' ★' : ''}</th>`;
const rowClass = i => frames[now][i].up ? '' : 'down';

function fieldTable() {
  const fields = frames[now].map((node, i) => [
    ...node.role ? [['role', node.role]] : [], ...node.epoch ? [[node.epoch.name, node.epoch.text]] : [], ...mainFields(node, i),
  ]);
  // A field keeps its column once it has appeared. Those that find no room share the last one.
  const keys = remembered('columns'), columns = [];
  if (frames[now].some(node => node.role)) keys.add('role');
  for (const [key] of fields.flat()) keys.add(key);
  const widthOf = key => Math.max(MIN_COLUMN, key.length + 2), total = $('board').clientWidth / CHAR_WIDTH / 1.15 - 10;
  let room = total - ([...keys].reduce((sum, key) => sum + widthOf(key), 0) > total ? 2.5 * MIN_COLUMN : 0);
  for (const key of keys) if ((room -= widthOf(key)) >= 0) columns.push(key);

  const width = Math.max(24, 2 * total / (columns.length + 1)), hasRest = columns.length < keys.size;
  const cells = i => columns.map(key => `<td>${fields[i].filter(it => it[0] === key).map(([, value]) => fieldValue(i, key, value, width))}</td>`).join('')
    + (hasRest ? `<td>${fieldList(i, fields[i].filter(([key]) => !columns.includes(key)))}</td>` : '');
  return `<table class="values"><thead><tr><td></td>${columns.map(key => `<th>${esc(key)}</th>`).join('')}</tr></thead>
    ${view.nodes.map((_, i) => `<tbody class="${rowClass(i)}"><tr>${rowHeading(i)}${cells(i)}</tr></tbody>`).join('')}</table>`;
}

// Returns the last indexes whose columns fit.
function visibleSlots(logs) {
  const entries = logs.flatMap(log => log.entries), first = entries.some(it => it.index === 0) ? 0 : 1;
  const last = Math.max(first - 1, ...entries.map(it => it.index), ...logs.map(log => log.snapshot));
  const widthOf = index => 36 + CHAR_WIDTH * Math.max(1, ...entries.filter(it => it.index === index).map(({ term, content }) => {
    const text = plain(content), lines = logs.length > 2 * MAX_ROOMY ? 1 : 2;
    return (epochOf(term)?.text.length ?? 0) + Math.min(CELL_CHARS, Math.max(text.length / lines, ...text.split(' ').map(it => it.length)));
  }));

  let room = $('board').clientWidth - (new Set(logs.map(log => log.name)).size > 1 ? 190 : 110);
  const slots = [];
  for (let index = last; index >= first && slots.length < MAX_SLOTS && ((room -= widthOf(index)) > 0 || !slots.length); index--) slots.unshift(index);
  // A short log has empty slots to grow into.
  if ((slots[0] ?? first) === first) while (slots.length < MAX_SLOTS && (room -= 90) > 0) slots.push((slots.at(-1) ?? first - 1) + 1);
  return { slots, isCut: slots[0] > first };
}
function slotCell(log, index) {
  const entry = log.entries.find(it => it.index === index);
  if (!entry) return index <= log.snapshot ? '<td class="entry committed snapshot">snapshot</td>' : '<td class="entry absent"></td>';
  const epoch = epochOf(entry.term), isFinal = isCommitted(log, index);
  return `<td class="entry ${isFinal ? 'committed' : ''}" style="${colour(epoch)}" title="${isFinal ? '' : 'not '}committed"><div>${
    epoch ? `<b>${esc(epoch.text)}</b>` : ''}<span>${esc(latest(entry.content, 60))}</span></div></td>`;
}
function logGrid(logs) {
  const { slots, isCut } = visibleSlots(logs), hasNames = new Set(logs.map(log => log.name)).size > 1;
  const lastIndex = log => log.entries.at(-1)?.index ?? log.snapshot;
  const logCells = log => (hasNames ? `<td><i>${esc(log.name)}</i></td>` : '')
    + (isCut ? `<td><i>${lastIndex(log) >= slots[0] ? '⋯' : `ends at ${lastIndex(log)}`}</i></td>` : '') + slots.map(index => slotCell(log, index)).join('');

  const bodies = frames[now].map((node, i) => {
    const fields = `<td class="fields-of-log" colspan="${slots.length + hasNames + isCut}">${fieldList(i, mainFields(node, i))}</td>`;
    const rows = [...node.custom.logs.map(logCells), fields];
    return `<tbody class="${rowClass(i)}">${rows.map((row, k) => `<tr>${k ? '' : rowHeading(i, rows.length)}${row}</tr>`).join('')}</tbody>`;
  });
  const corner = `<td colspan="${1 + hasNames + isCut}">${hasNames ? '' : `<i>${esc(logs[0].name)}</i>`}</td>`;
  return `<table class="${logs.length <= MAX_ROOMY ? 'roomy' : ''}"><thead><tr>${corner}${slots.map(index => `<th>${index}</th>`).join('')}</tr></thead>${bodies.join('')}</table>`;
}

function paintBoard() {
  const logs = frames[now].flatMap(node => node.custom.logs), [first, ...others] = timerNames().map(it => it === '()' ? '' : plain(it));
  const rings = first !== undefined && `${others.length ? 'thick ' : ''}ring: timer ${first}${others.length ? ` · thin ring: ${others.join(', ')}` : ''}`;
  const notes = [logs.length && 'a filled entry is committed', rings, ...legend()].filter(Boolean);
  patch($('board'), `${logs.length ? logGrid(logs) : fieldTable()}<p><i>${esc(notes.join(' · '))}</i></p>`);
}
