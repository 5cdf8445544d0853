// The left part of the stage: large nodes with their timers, the messages between them, and a split.

import { $, esc, patch } from 'page/dom.js';
import { customFields, epochOfMessage, recentFaces } from 'page/faces.js';
import { nodeConditions, page } from 'page/state.js';
import { flightProgress, flights, runningTimers } from 'page/traffic.js';
import { badge, colour, isUnit, latest, nameOf, words } from 'page/values.js';

// The room for a node's role below it, the most timers that it shows, and the length of a value there.
const ROLE_HEIGHT = 28,
  MAX_RINGS = 2,
  CAPTION_WIDTH = 24;
// The approximate size of a message's label.
const LABEL_HEIGHT = 27,
  LABEL_CHAR = 10;
// The places that a label tries, nearest first, in rows and in halves of its width.
const SHIFTS = [0, 1, -1, 2, -2, 3, -3, 4, -4, 5, -5]
  .flatMap(rows => [0, 1, -1].map(columns => [rows, columns]))
  .sort((a, b) => Math.hypot(a[0], 2 * a[1]) - Math.hypot(b[0], 2 * b[1]));
const reducesMotion = matchMedia('(prefers-reduced-motion: reduce)');

// The size and the centres of the nodes, the position of the split, and the timer with a thick ring.
let places, firstTimer;

// Puts the nodes on an ellipse, or on one for each side of a split.
export function placeNodes(width, height, isCutOff) {
  const count = isCutOff.length,
    size = Math.max(58, Math.min(116, Math.min(width, height) / Math.max(4.2, 2.4 + count * 0.55)));
  const sides = [false, true].map(side => [...isCutOff.keys()].filter(i => isCutOff[i] === side));
  const wall = sides[1].length
      ? width * Math.max(0.33, Math.min(0.67, sides[0].length / count))
      : width,
    centres = [];

  [
    [0, wall],
    [wall, width],
  ].forEach(([left, right], side) =>
    sides[side].forEach((node, k, { length }) => {
      const angle = (2 * Math.PI * k) / length - (length === 2 && wall === width ? Math.PI / 2 : 0),
        reach = length > 1 ? 1 : 0;
      const [dx, dy] = [(right - left - size) / 2 - 26, (height - size - ROLE_HEIGHT) / 2 - 14].map(
        it => Math.max(0, it) * reach,
      );
      // An odd number of nodes does not reach the bottom of its ellipse.
      const depth = length > 1 ? -Math.cos((2 * Math.PI * Math.floor(length / 2)) / length) : 1;
      const y = ((2 * (1 - Math.cos(angle))) / (1 + depth) - 1) * dy;
      centres[node] = {
        x: (left + right) / 2 + Math.sin(angle) * Math.min(dx, 1.5 * dy),
        y: (height - ROLE_HEIGHT) / 2 + y,
      };
    }),
  );
  return { width, height, size, centres, wall: wall < width && wall };
}

// A node without a role or an epoch shows its first field, if that is short.
function captionOf(node) {
  if (!node.up) return '✕ down';
  if (node.role || node.epoch) return `${node.leads ? '★ ' : ''}${node.role}`;
  const [key, value] = customFields(node)?.[0] ?? [],
    text = key ? `${key} ${latest(value, CAPTION_WIDTH)}` : '';
  return text.length <= CAPTION_WIDTH ? text : '';
}

// Returns a node as HTML. `notes` follow its role, and `marks` are classes.
export function actor(
  i,
  name,
  node,
  { size, centres },
  { notes = [], marks = [], tag = 'button' },
) {
  const caption = [captionOf(node), ...notes].filter(Boolean).join(', ');
  const hasRoom = node.epoch?.name.length + node.epoch?.text.length < size / 11;
  const epoch = hasRoom
    ? { ...node.epoch, text: `${node.epoch.name} ${node.epoch.text}` }
    : node.epoch;
  const classes = ['actor', !node.up && 'down', node.leads && 'leads', ...marks].filter(Boolean);

  const rings = [...Array(MAX_RINGS).keys()].map(
    k => `<circle r="${size / 2 + 5 + 7 * k}" pathLength="1"/>`,
  );
  const style = `${colour(node.epoch)};--size:${size}px;--letters:${Math.max(5, name.length)};left:${centres[i].x}px;top:${centres[i].y}px`;
  const label = [name, caption, epoch?.text].filter(Boolean).join(', ');
  return `<${tag} class="${classes.join(' ')}" data-actor="${i}" aria-label="${esc(label)}" style="${style}"><svg>${rings.join('')}</svg>
    <b>${esc(name)}</b>${badge(epoch)}<span class="role">${marks.includes('blamed') ? '<strong>!</strong> ' : ''}${esc(caption)}</span></${tag}>`;
}

// Counts the nodes that a node has collected in its current role, such as its votes.
function tally({ up, role, leads, fields, custom }) {
  if (!up || !role || leads || !custom.is_description) return [];
  const isOwn = key => !page.frames[0].some(node => node.fields.some(it => it[0] === key));
  const found = fields.find(
    ([key, { items }]) => items?.length && items.every(it => it.kind === 'node') && isOwn(key),
  );
  return found ? [`${found[0]}:\u00a0${found[1].items.length}`] : [];
}

const timerName = timer => (isUnit(timer) ? '' : nameOf(timer));

// Returns the kinds of timer that the nodes had at first, and have had lately.
export function timerNames() {
  const faces = [...page.frames[0], ...page.view.nodes.flatMap((_, i) => recentFaces(i))];
  return [...new Set(faces.flatMap(node => node.timers.map(timerName)))];
}

// `featured` is the node of a key moment.
export function paintArena(featured) {
  const { view, frames, now, violations } = page;
  const conditions = view.nodes.map((_, i) => nodeConditions(i)),
    { clientWidth, clientHeight } = $('arena');
  places = placeNodes(
    clientWidth,
    clientHeight,
    conditions.map(it => it.isCutOff),
  );
  [firstTimer] = timerNames();
  $('wall').hidden = !places.wall;
  $('wall').style.left = `${places.wall}px`;

  const blamed = new Set(violations.flatMap(it => it.nodes));
  const actors = frames[now].map((node, i) => {
    const paused = conditions[i].isPaused ? ['paused'] : [];
    const notes = [...(view.byzantine.includes(i) ? ['Byzantine'] : []), ...tally(node), ...paused];
    return actor(i, view.nodes[i], node, places, {
      notes,
      marks: [...paused, blamed.has(i) && 'blamed', i === featured && 'featured'],
    });
  });
  patch($('actors'), actors.join(''));
  animateArena();
}

// Moves the messages and the timers to the present moment.
export function animateArena() {
  [...$('actors').children].forEach((element, i) => {
    const timers = runningTimers(i);
    element.title = timers.map(it => `timer ${words(it.name)}`).join(', ');
    element.querySelectorAll('circle').forEach((ring, k) => {
      ring.setAttribute('stroke-dasharray', `${timers[k]?.left ?? 0} 1`);
      ring.classList.toggle('thin', !!timers[k] && timerName(timers[k].name) !== firstTimer);
    });
  });
  patch($('traffic'), placeLabels(flightLabels()).join(''));
}

// Messages of one kind that stand still on a link share a label, and so do those that a sender has lost.
function flightLabels() {
  const labels = new Map();
  for (const flight of flights()) {
    const progress = flightProgress(flight),
      name = nameOf(flight.message),
      epoch = epochOfMessage(flight.message);
    if (!progress) continue;
    const key = [
      flight.from,
      name,
      epoch?.text,
      progress.isLost || [flight.to, progress.isWaiting || flight.sent],
    ].join();
    labels.set(key, {
      ...flight,
      ...progress,
      isLost: progress.isLost,
      name,
      epoch,
      count: (labels.get(key)?.count ?? 0) + 1,
    });
  }
  return [...labels.values()];
}

// A label that stands still moves out of the way. One that would cover another shrinks to its arrow.
function placeLabels(labels) {
  const taken = [],
    nodes = places.centres.map(centre => ({
      ...centre,
      width: places.size,
      height: places.size + 2 * ROLE_HEIGHT,
    }));
  const overlaps = (box, others) =>
    others.some(
      it =>
        Math.abs(it.x - box.x) < (it.width + box.width) / 2 &&
        Math.abs(it.y - box.y) < (it.height + box.height) / 2,
    );
  const isStill = it => !page.isRunning || !!(it.isLost || it.isWaiting);
  const isInside = ({ y }) => y > LABEL_HEIGHT && y < places.height - LABEL_HEIGHT / 2;

  return labels
    .sort((a, b) => isStill(b) - isStill(a))
    .map(it => {
      const state = it.isLost ? 'lost' : it.isHeld ? 'held' : '',
        epoch = !page.isRunning && !state && it.epoch;
      const text = `${state && `${state}: `}${it.name}${epoch ? ` ${epoch.text}` : ''}${it.count > 1 ? ` ×${it.count}` : ''}`;
      const point = flightPoint(it),
        width = LABEL_CHAR * (text.length + 3);
      const shifted = ([rows, columns]) => {
        const x = Math.max(
          width / 2,
          Math.min(places.width - width / 2, point.x + (columns * width) / 2),
        );
        return { ...point, width, height: LABEL_HEIGHT, x, y: point.y + rows * LABEL_HEIGHT };
      };

      const free =
        isStill(it) &&
        SHIFTS.map(shifted).find(box => isInside(box) && !overlaps(box, [...nodes, ...taken]));
      const box = free || shifted([0, 0]),
        isBare = overlaps(box, taken);
      if (!isBare) taken.push(box);
      return flightLabel(
        it,
        isBare ? point : box,
        `${state} ${isStill(it) ? '' : 'moving'}`,
        isBare ? '' : text,
      );
    });
}

// Returns where a message is, and its direction.
function flightPoint({ from, to, share, isHeld, isWaiting }) {
  const [start, end] = [from, to].map(i => places.centres[i]),
    margin = places.size / 2 + 22;
  const angle = from === to ? -1 : Math.atan2(end.y - start.y, end.x - start.x),
    length = Math.hypot(end.x - start.x, end.y - start.y);

  // What a split stops stays on its side of the wall.
  const toWall = places.wall && (places.wall - start.x) / (end.x - start.x);
  const isStopped = toWall > 0 && toWall < 1 && (isHeld || page.live?.partitions_lose);
  // A message that stands still keeps clear of both nodes.
  const still =
    reducesMotion.matches && !isWaiting ? 0.5 : page.isRunning ? share : 0.25 + share / 2;
  const travelled = isStopped
    ? Math.min(1, 2 * still) * Math.max(0, toWall * length - margin - 20)
    : still * Math.max(0, length - 2 * margin);

  // Opposite directions keep to their own sides.
  const [dx, dy] = [Math.cos(angle), Math.sin(angle)],
    aside = LABEL_HEIGHT / 2,
    distance = margin + travelled;
  return {
    x: start.x + dx * distance - dy * aside,
    y: start.y + dy * distance + dx * aside,
    angle,
  };
}

function flightLabel({ from, to, message, name, epoch, isLost }, { x, y, angle }, classes, text) {
  const { nodes } = page.view;
  const mark = isLost
    ? '✕'
    : `<span class="heading" style="rotate:${angle.toFixed(2)}rad">➤</span>`;
  const style = `${colour(epoch)};translate:calc(${x.toFixed(1)}px - 50%) calc(${y.toFixed(1)}px - 50%)`;
  const label = `${isLost ? 'lost: ' : ''}${name} from ${nodes[from]} to ${nodes[to]}`;
  return `<button class="flight ${classes} ${text ? '' : 'bare'}" data-flight="${encodeURIComponent(JSON.stringify({ from, to, name }))}"
    title="${esc(words(message))}" aria-label="${esc(label)}" style="${style}">${mark}${text && ` ${esc(text)}`}</button>`;
}
