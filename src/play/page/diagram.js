// Draws a space-time diagram: lifelines and arrows on the left, and one label per row beside them.

import { $, ICONS, esc } from 'page/dom.js';
import { page } from 'page/state.js';
import { colour } from 'page/values.js';

// What is drawn:
//   nodes, initial  the indices of the nodes that have a line, and the state of each node before the first row
//   rows            banners, as { band, html }, and steps, as
//                   { id, at, time, node, state, icon, style, label(width), details() }.
//                   A row of folded steps has no node, but the `states` of all, and a `number` to show.
//   arrows          { from, to, start, end, epoch, style, isDashed, isShown(option) }.
//                   One without an `end` row is in flight.
//   loop            the rows that repeat
//   caption         a line above the labels
export let scene;
// How far the diagram was scrolled when it was last drawn.
let drawnTop = 0;
// The approximate width of a character in the name of a node.
const NAME_CHAR = 11;

export function draw(next) {
  // A running cluster does not pull the reader away from earlier rows.
  const past = $('past'),
    top = past.scrollTop;
  const isReading =
    page.isRunning && top < Math.min(drawnTop, past.scrollHeight - past.clientHeight) - 40;
  scene = next;
  layOut();
  past.scrollTop = isReading ? top : past.scrollHeight;
  if (!isReading) drawnTop = past.scrollTop;
}

export function layOut() {
  const { nodes, rows, loop = [], caption = '' } = scene,
    past = $('past'),
    names = page.view.nodes;
  // A narrow diagram has its lines close together, and two lines of text in each row.
  const isNarrow = past.clientWidth < Math.min(900, 380 + 70 * nodes.length);
  const hasTimes = rows.some(row => row.time),
    left = (hasTimes && !isNarrow ? 130 : 66) + (loop.length ? 22 : 0);
  const longest = Math.min(12, Math.max(...nodes.map(i => names[i].length)));
  const pitch = isNarrow
    ? Math.max(18, Math.min(44, (past.clientWidth * 0.3) / nodes.length))
    : Math.max(
        12 + 9 * longest,
        Math.min(130, (past.clientWidth * (hasTimes ? 0.2 : 0.28)) / Math.max(1, nodes.length - 1)),
      );
  scene.x = node => left + nodes.indexOf(node) * pitch;

  const labels = scene.x(nodes.at(-1)) + (isNarrow ? 20 : Math.max(30, 5 * longest + 6));
  past.classList.toggle('narrow', isNarrow);
  past.classList.toggle('upright', isNarrow && NAME_CHAR * longest > pitch);
  past.style.setProperty('--labels', `${labels}px`);
  const heading = i =>
    `<b style="left:${scene.x(i)}px;max-width:${pitch}px" title="${esc(names[i])}">${esc(names[i])}</b>`;
  $('names').innerHTML = `${nodes.map(heading).join('')}<i>${esc(caption)}</i>`;
  const width = (past.clientWidth - labels) / 7;
  $('sheet').innerHTML =
    `${rows.map(row => rowElement(row, width, loop.includes(row))).join('')}<svg id="lines"></svg>`;

  // Rows shrink so that the whole trace fits, as far as they stay readable.
  const elements = $('sheet').children,
    steps = rows.filter(row => !row.band).length;
  const bands = rows.reduce((sum, row, k) => sum + (row.band ? elements[k].offsetHeight : 0), 0);
  const fitting = Math.floor((past.clientHeight - 44 - bands) / (steps || 1));
  const height = isNarrow ? 38 : page.live ? 24 : Math.max(23, Math.min(34, fitting));
  past.style.setProperty('--row', `${height}px`);
  rows.forEach((row, k) => {
    row.y = elements[k].offsetTop + (row.band ? elements[k].offsetHeight : height) / 2;
  });
  drawLines();
}

function rowElement(row, width, isLooping) {
  const classes = `row ${row.style ?? ''} ${row.at === page.at ? 'here' : ''} ${isLooping ? 'looping' : ''}`;
  if (row.band)
    return `<div class="${classes}"><div class="band ${row.band}">${row.html}</div></div>`;

  const isOpen = !!row.details && page.shown.expanded.has(row.id);
  const numbers = [row.number ?? (row.at || 'start'), row.time]
    .filter(Boolean)
    .map(it => `<i class="number">${it}</i>`);
  const effect = row.details
    ? `data-expand="${row.id}" aria-expanded="${isOpen}"`
    : `data-at="${row.at}"`;
  return `<div class="${classes}"><button data-at="${row.at}" tabindex="-1" title="Go to this step">${numbers.join('')}</button>
    <button class="said" tabindex="-1" ${effect}>${row.label(width)}</button>
    ${isOpen ? `<div class="expansion">${row.details()}</div>` : ''}</div>`;
}

// Draws everything but the text. `option` is the step under the pointer.
export function drawLines(option) {
  const { nodes, rows, arrows, loop, x } = scene,
    bottom = $('sheet').offsetHeight;
  const inFlight = Math.min(bottom, (rows.findLast(row => !row.band)?.y ?? 0) + 60);
  const steps = rows.filter(row => nodes.includes(row.node));
  const marks = steps.map(
    row =>
      `<g class="${row.style}" transform="translate(${x(row.node)} ${row.y})" color="var(--${['crash', 'drop', 'fault'].includes(row.icon) ? 'bad' : 'ink'})">
      <circle r="8" fill="var(--paper)" stroke="currentColor" stroke-width="1.5"/><g class="stroke" transform="scale(.68)">${ICONS[row.icon]}</g></g>`,
  );
  const guides = steps.map(
    row =>
      `<path d="M${x(row.node)} ${row.y}H${x(nodes.at(-1)) + 24}" stroke="var(--line)" stroke-dasharray="1 3"/>`,
  );
  const shown = arrows.filter(
    it => nodes.includes(it.from) && nodes.includes(it.to) && (it.end || it.isShown(option)),
  );
  $('lines').innerHTML = [
    ...guides,
    ...nodes.map(i => lifeline(i, bottom)),
    ...marks,
    ...shown.map(it => arrow(x(it.from), it.start.y, x(it.to), it.end?.y ?? inFlight, it)),
    loop?.length ? bracket(loop) : '',
  ].join('');
}
function lifeline(i, bottom) {
  const later = scene.rows.map(row => ({
    y: row.y,
    state: row.node === i ? row.state : row.states?.[i],
  }));
  const changes = [{ y: 0, state: scene.initial[i] }, ...later.filter(it => it.state)];
  return changes
    .map(({ y, state }, k) => {
      const path = `<path d="M${scene.x(i)} ${y}V${changes[k + 1]?.y ?? bottom}"`;
      if (!state.up) return `${path} stroke="var(--dim)" stroke-width="2" stroke-dasharray="2 6"/>`;
      const fence = state.isCutOff
        ? [-8, 8]
            .map(
              x =>
                `${path} transform="translate(${x})" stroke="var(--bad)" stroke-dasharray="4 3"/>`,
            )
            .join('')
        : '';
      return (
        `${fence}${path} style="${colour(state.epoch)}" stroke="var(--c)" stroke-width="${state.leads ? 9 : 3}" ${state.isPaused ? 'stroke-dasharray="9 5"' : ''}/>` +
        (state.leads ? `${path} stroke="var(--paper)" stroke-width="3"/>` : '')
      );
    })
    .join('');
}
function arrow(x1, y1, x2, y2, { start, from, epoch, style = '', isDashed }) {
  // An arrow bends around the steps of other nodes, and away from its own line if it returns to the sender.
  const between = scene.rows.filter(
    row =>
      row.icon &&
      row.y > y1 &&
      row.y < y2 &&
      (scene.x(row.node) - x1) * (scene.x(row.node) - x2) < 0,
  );
  const isClear = bend =>
    between.every(row => {
      const t = (scene.x(row.node) - x1) / (x2 - x1);
      return (
        Math.abs(y1 + t * (y2 - y1) + 2 * t * (1 - t) * bend - row.y) * Math.abs(x2 - x1) >
        10 * Math.hypot(x2 - x1, y2 - y1)
      );
    });
  const [cx, cy] = [
    (x1 + x2) / 2 + (x1 === x2 ? 36 : 0),
    (y1 + y2) / 2 + ([0, 16, -16, 32, -32, 56, -56].find(isClear) ?? 0),
  ];
  const towards = (x, y, distance, turn = 0) => {
    const angle = Math.atan2(cy - y, cx - x) + turn;
    return [x + distance * Math.cos(angle), y + distance * Math.sin(angle)];
  };
  const tip = towards(x2, y2, 10);
  return `<g class="arrow ${style}" style="${colour(epoch)}" stroke="var(--c)" stroke-width="1.7">
    <path d="M${towards(x1, y1, start.node === from ? 9 : 0)}Q${cx},${cy} ${tip}" fill="none" ${isDashed ? 'stroke-dasharray="5 4"' : ''}/>
    <polygon points="${tip} ${towards(...tip, 9, 0.4)} ${towards(...tip, 9, -0.4)}" fill="var(--${isDashed ? 'paper' : 'c'})"/></g>`;
}
// The bracket leads from the last row of a loop back to its first.
function bracket(loop) {
  const x = scene.x(scene.nodes[0]) - 13,
    spread = loop.length > 1 ? 0 : 8,
    top = loop[0].y - spread,
    bottom = loop.at(-1).y + spread;
  return `<g id="loop" stroke="var(--bad)" stroke-width="2.5"><title>These steps repeat forever</title>
    <path d="M${x} ${bottom}h-17q-7 0-7-7V${top + 7}q0-7 7-7h10" fill="none"/><path d="M${x - 1} ${top}l-8-4v8z" fill="var(--bad)"/></g>`;
}
