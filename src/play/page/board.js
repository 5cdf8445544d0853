// The right part of the stage: all logs in one grid, or else a table of the nodes' main fields.

import { timerNames } from 'page/arena.js';
import { $, esc, patch } from 'page/dom.js';
import {
  customFields,
  isCommitted,
  lastIndex,
  legend,
  mainFields,
  recentFaces,
} from 'page/faces.js';
import { page } from 'page/state.js';
import { colour, epochOf, isSame, latest, leaf, words } from 'page/values.js';

// The most columns of entries, and the fewest characters of a column of fields.
const MAX_SLOTS = 8,
  MIN_COLUMN = 9;
// The most fields that first try to get a column each.
const MAX_COLUMNS = 7;
// The approximate width of a character, and the most characters in a line of a cell.
const CHAR_WIDTH = 9.5,
  CELL_CHARS = 19;
// The classes of the board, from the most generous. It takes the first with which it fits.
const DENSITIES = [
  'roomy',
  '',
  'tight',
  'tight single',
  'tight single bare',
  'tight single bare least',
];
let density = 0;

const marked = ([, value, isNew], width) =>
  `<span${isNew ? ' class="new"' : ''}>${esc(latest(value, width))}</span>`;
const fieldList = (fields, width) =>
  fields
    .map(field => `<span class="field"><i>${esc(field[0])}</i> ${marked(field, width)}</span>`)
    .join(' ');

function nodeRows(i, rows) {
  const { up, leads, epoch } = page.frames[page.now][i];
  const heading = `<th scope="row" rowspan="${rows.length}" style="${colour(epoch)}">${esc(page.view.nodes[i])}${leads ? ' ★' : ''}</th>`;
  return `<tbody class="${up ? '' : 'down'}">${rows.map((row, k) => `<tr>${k ? '' : heading}${row}</tr>`).join('')}</tbody>`;
}

// --- The table of fields ---

function tableFields(node, i) {
  const before = page.frames[Math.max(0, page.now - 1)][i];
  return [
    ...(node.role ? [[node.roleName, leaf(node.role), before.role !== node.role]] : []),
    ...(node.epoch
      ? [[node.epoch.name, leaf(node.epoch.text), before.epoch?.text !== node.epoch.text]]
      : []),
    ...mainFields(i),
  ];
}

// A field that the protocol has selected keeps its column for a while, so that the table stays put.
function columnKeys(fields) {
  const faces = [...page.frames[0], ...page.view.nodes.flatMap((_, i) => recentFaces(i))];
  const headings = faces
    .flatMap(node => [node.role && node.roleName])
    .concat(faces.map(node => node.epoch?.name));
  const selected = faces.flatMap(node => customFields(node) ?? []);
  return [
    ...new Set([
      ...headings.filter(Boolean),
      ...[...selected, ...fields.flat()].map(([key]) => key),
    ]),
  ];
}

function fieldTable() {
  const fields = page.frames[page.now].map(tableFields),
    keys = columnKeys(fields);
  const widthOf = key => Math.max(MIN_COLUMN, key.length + 2),
    total = $('board').clientWidth / CHAR_WIDTH / 1.15 - 10;

  // The fields that find no room share the last column.
  let room =
    total - (keys.reduce((sum, key) => sum + widthOf(key), 0) > total ? 3 * MIN_COLUMN : 0);
  if (keys.length <= MAX_COLUMNS && density < 3) room = Infinity;
  const columns = keys.filter(key => (room -= widthOf(key)) >= 0);
  const rest = fields.map(own => own.filter(([key]) => !columns.includes(key))),
    hasRest = rest.flat().length > 0;

  const width = Math.max(24, ((density < 2 ? 2 : 1) * total) / (columns.length + 1));
  const cell = (i, key) =>
    `<td>${fields[i]
      .filter(it => it[0] === key)
      .map(field => marked(field, width))
      .join(', ')}</td>`;
  const row = i =>
    columns.map(key => cell(i, key)).join('') +
    (hasRest ? `<td class="rest">${fieldList(rest[i], width)}</td>` : '');
  const headings =
    columns.map(key => `<th>${esc(key)}</th>`).join('') + (hasRest ? '<td class="rest"></td>' : '');
  return `<table class="values"><thead><tr><td></td>${headings}</tr></thead>${fields.map((_, i) => nodeRows(i, [row(i)])).join('')}</table>`;
}

// --- The grid of logs ---

// Returns the logs of each node. They also have the entries at which they diverge, however early.
function logsOfNodes(fork) {
  return page.frames[page.now].map((node, i) =>
    node.custom.logs.map(log => ({
      ...log,
      known: [...log.entries, ...(fork?.log === log.name ? fork.entries[i] : [])],
    })),
  );
}

// Returns the indices that get a column: where logs diverge and end, and then those before.
function visibleSlots(logs, fork) {
  const entries = logs.flatMap(log => log.known),
    first = entries.some(it => it.index === 0) ? 0 : 1;
  const widthOf = index => {
    const lengths = entries
      .filter(it => it.index === index)
      .map(({ term, content }) => {
        const text = words(content),
          longestWord = Math.max(...text.split(' ').map(it => it.length));
        return (
          (epochOf(term)?.text.length ?? 0) +
          Math.min(CELL_CHARS, Math.max(text.length / (density < 3 ? 2 : 1), longestWord))
        );
      });
    return 36 + CHAR_WIDTH * Math.max(1, ...lengths);
  };

  const ends = [...new Set(logs.map(lastIndex))].sort((a, b) => b - a);
  const earlier = [...Array(MAX_SLOTS).keys()].flatMap(back => ends.map(end => end - back));
  const wanted = [...(fork ? [fork.index, ends[0], fork.index - 1] : []), ...earlier].filter(
    index => index >= first,
  );

  let room = $('board').clientWidth - (new Set(logs.map(log => log.name)).size > 1 ? 190 : 110);
  if (ends[0] - first >= 4) room -= 30 * Math.min(3, ends.length + !!fork);
  const slots = [...new Set(wanted)]
    .filter((index, k) => (room -= widthOf(index)) > 0 || !k)
    .slice(0, MAX_SLOTS)
    .sort((a, b) => a - b);

  // A short log has empty slots to grow into.
  if (slots.length === Math.max(0, ends[0] - first + 1)) {
    while (slots.length < MAX_SLOTS && (room -= 90) > 0)
      slots.push((slots.at(-1) ?? first - 1) + 1);
  }
  // `null` stands for the indices that are left out.
  return slots.flatMap((index, k) =>
    index > (slots[k - 1] ?? first - 1) + 1 ? [null, index] : [index],
  );
}

function slotCell(log, index, marks) {
  if (index === null) return '<td class="gap"><i>⋯</i></td>';
  const entry = log.known.find(it => it.index === index);
  if (!entry && index <= log.snapshot) return '<td class="entry committed snapshot">snapshot</td>';
  if (!entry)
    return log.omitted && index < log.entries[0]?.index
      ? '<td class="entry earlier"><i>⋯</i></td>'
      : '<td class="entry absent"></td>';

  const epoch = epochOf(entry.term),
    isFinal = isCommitted(log, index);
  const title = `${isFinal ? '' : 'not '}committed: ${words(entry.content)}`;
  return `<td class="entry ${isFinal ? 'committed' : ''} ${marks}" style="${colour(epoch)}" title="${esc(title)}"
    ><div>${epoch ? `<b>${esc(epoch.text)}</b>` : ''}<span>${esc(latest(entry.content, 2 * CELL_CHARS))}</span></div></td>`;
}

// Whether two logs of the same name have different entries at an index.
function differ(logs, index) {
  const entries = logs.flatMap(log =>
    log.known.filter(it => it.index === index).map(entry => ({ name: log.name, entry })),
  );
  return entries.some(one =>
    entries.some(other => one.name === other.name && !isSame(one.entry, other.entry)),
  );
}

// The grid includes the entries of `fork`. `step` is the one that the sentence is about.
function logGrid(fork, step) {
  const ofNodes = logsOfNodes(fork),
    logs = ofNodes.flat();
  const slots = visibleSlots(logs, fork),
    hasNames = new Set(logs.map(log => log.name)).size > 1;

  const bodies = ofNodes.map((own, i) => {
    const isReplaced = (log, index) =>
      step?.node === i && step.replaced?.log === log.name && step.replaced.index === index;
    const cells = log =>
      slots.map(index => slotCell(log, index, isReplaced(log, index) ? 'replaced' : '')).join('');
    const rows = own.map(log => (hasNames ? `<td><i>${esc(log.name)}</i></td>` : '') + cells(log));
    return nodeRows(i, [
      ...rows,
      `<td class="fields-of-log" colspan="${slots.length + hasNames}">${fieldList(mainFields(i), density < 2 ? 48 : 28)}</td>`,
    ]);
  });

  const heading = index =>
    index === null
      ? '<td class="gap"></td>'
      : differ(logs, index)
        ? `<th class="differs">≠ ${index}</th>`
        : `<th>${index}</th>`;
  const corner = `<td colspan="${1 + hasNames}">${hasNames ? '' : `<i>${esc(logs[0].name)}</i>`}</td>`;
  return `<table><thead><tr>${corner}${slots.map(heading).join('')}</tr></thead>${bodies.join('')}</table>`;
}

function notes(hasLogs) {
  const [first, ...others] = timerNames();
  const thin = others.length ? ` · thin ring: ${others.join(', ')}` : '';
  const rings = first !== undefined && `${thin && 'thick '}ring: timer ${first}${thin}`;
  return [hasLogs && 'a filled entry is committed', rings, ...legend()].filter(Boolean).join(' · ');
}

export function paintBoard(step) {
  const { view, frames, now, isRunning } = page,
    board = $('board');
  const hasLogs = frames[now].some(node => node.custom.logs.length),
    fork = (view.steps.at(-1) ?? view).fork;
  const divergence =
    hasLogs && fork
      ? `<p class="differs">≠ ${esc(`The logs diverge at entry ${fork.index}.`)}</p>`
      : '';
  const overflows = () =>
    board.scrollHeight > board.clientHeight || board.scrollWidth > board.clientWidth;

  // A running cluster only gets denser, so that its table does not flicker.
  for (density = isRunning ? density : 0; ; density++) {
    board.className = DENSITIES[density];
    patch(
      board,
      `${hasLogs ? logGrid(step?.replaced ?? fork, step) : fieldTable()}${divergence}<p class="legend"><i>${esc(notes(hasLogs))}</i></p>`,
    );
    if (density === DENSITIES.length - 1 || !overflows()) return;
  }
}
