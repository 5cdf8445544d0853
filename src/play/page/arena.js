
// The left part of the stage: large nodes with their timers, the messages between them, and a split.

/* global $, esc, patch, view, live, now, frames, colour, badge, brief, plain, nodeConditions, flights, flightProgress, runningTimers,
   isRunning, remembered */
/* exported paintArena, animateArena, actor, placeNodes, messageName, timerNames */

// The room for a node's role below it, and the most timers that it shows.
const ROLE_HEIGHT = 28, MAX_RINGS = 2;
// The approximate size of a message's label.
const LABEL_HEIGHT = 27, LABEL_CHAR = 10;
// The places that a label tries, nearest first, in rows and in halves of its width.
const SHIFTS = [0, 1, -1, 2, -2, 3, -3, 4, -4, 5, -5].flatMap(rows => [0, 1, -1].map(columns => [rows, columns]))
  .sort((a, b) => Math.hypot(a[0], 2 * a[1]) - Math.hypot(b[0], 2 * b[1]));
const reducesMotion = matchMedia('(prefers-reduced-motion: reduce)');

// The size and the centres of the nodes, and the position of the split.
let places;

// Puts the nodes on an ellipse, or on one for each side of a split.
function placeNodes(width, height, isCutOff) {
  const count = isCutOff.length, size = Math.max(58, Math.min(116, Math.min(width, height) / Math.max(4.2, 2.4 + count * .55)));
  const sides = [false, true].map(side => [...isCutOff.keys()].filter(i => isCutOff[i] === side));
  const wall = sides[1].length ? width * Math.max(.33, Math.min(.67, sides[0].length / count)) : width, centres = [];
  [[0, wall], [wall, width]].forEach(([left, right], side) => sides[side].forEach((node, k, { length }) => {
    const angle = 2 * Math.PI * k / length - (length === 2 && wall === width ? Math.PI / 2 : 0), reach = length > 1 ? 1 : 0;
    const [dx, dy] = [(right - left - size) / 2 - 26, (height - size - ROLE_HEIGHT) / 2 - 14].map(it => Math.max(0, it) * reach);
    // An odd number of nodes does not reach the bottom of its ellipse.
    const depth = length > 1 ? -Math.cos(2 * Math.PI * Math.floor(length / 2) / length) : 1;
    const y = (2 * (1 - Math.cos(angle)) / (1 + depth) - 1) * dy;
    centres[node] = { x: (left + right) / 2 + Math.sin(angle) * Math.min(dx, 1.5 * dy), y: (height - ROLE_HEIGHT) / 2 + y };
  }));
  return { width, height, size, centres, wall: wall < width && wall };
}

// Returns a node as HTML. `notes` follow its role.
function actor(i, name, node, { size, centres }, { notes = [], isBlamed = false, tag = 'button' }) {
  const role = node.up ? `${node.leads ? '★ ' : ''}${node.role}` : '✕ down', caption = [role, ...notes].filter(Boolean).join(', ');
  const epoch = node.epoch && { ...node.epoch, text: `${node.epoch.name.length + node.epoch.text.length < size / 11 ? node.epoch.name + ' ' : ''}${node.epoch.text}` };
  const classes = [!node.up && 'down', node.leads && 'leads', notes.includes('paused') && 'paused', isBlamed && 'blamed'].filter(Boolean);
  const rings = [...Array(MAX_RINGS).keys()].map(k => `<circle r="${size / 2 + 5 + 7 * k}" pathLength="1"/>`);
  return `<${tag} class="actor ${classes.join(' ')}" data-actor="${i}" aria-label="${esc([name, caption, epoch?.text].filter(Boolean).join(', '))}"
    style="${colour(node.epoch)};--size:${size}px;--letters:${Math.max(5, name.length)};left:${centres[i].x}px;top:${centres[i].y}px"><svg>${rings.join('')}</svg>
    <b>${esc(name)}</b>${badge(epoch)}<span class="role">${isBlamed ? '<strong>!</strong> ' : ''}${esc(caption)}</span></${tag}>`;
}

// Counts the nodes that a node has collected in its current role, such as its votes.
function tally(i) {
  const { up, role, leads, fields, custom } = frames[now][i], isOwn = key => !frames[0].some(node => node.fields.some(it => it[0] === key));
  const found = up && role && !leads && custom.is_description && fields.find(([key, value]) => /^[[{]n\d+(, n\d+)*[\]}]$/.test(value) && isOwn(key));
  return found ? [`${found[0]}:\u00a0${found[1].split(',').length}`] : [];
}

function paintArena(blamed) {
  const conditions = view.nodes.map((_, i) => nodeConditions(i)), { clientWidth, clientHeight } = $('arena');
  places = placeNodes(clientWidth, clientHeight, conditions.map(it => it.isCutOff));
  $('wall').hidden = !places.wall;
  $('wall').style.left = `${places.wall}px`;
  patch($('actors'), frames[now].map((node, i) =>
    actor(i, view.nodes[i], node, places, { notes: [...tally(i), ...conditions[i].isPaused ? ['paused'] : []], isBlamed: blamed.has(i) })).join(''));
  animateArena();
}

// Returns the name of a message, inside any wrapper: `Vote` for `Raft(Vote { … })`.
const messageName = message => /^(?:\w+\((?=\w+ \{))*(\w+)/.exec(message)?.[1] ?? message.slice(0, 12);

const timerName = timer => /^(?:\w+\((?=[A-Z]))*(\w+)/.exec(timer)?.[1] ?? timer;
// Returns the kinds of timer, in the order in which they have appeared. The first gets a thick ring.
function timerNames() {
  const names = remembered('timers');
  for (const node of frames[now]) for (const timer of node.timers) names.add(timerName(timer));
  return [...names];
}

// Moves the messages and the timers to the present moment.
function animateArena() {
  [...$('actors').children].forEach((element, i) => {
    const timers = runningTimers(i);
    element.title = timers.map(it => `timer ${plain(it.name)}`).join(', ');
    element.querySelectorAll('circle').forEach((ring, k) => {
      ring.setAttribute('stroke-dasharray', `${timers[k]?.left ?? 0} 1`);
      ring.classList.toggle('thin', !!timers[k] && timerName(timers[k].name) !== timerNames()[0]);
    });
  });

  // Messages of one kind that stand still on a link share a label, and so do those that a sender has lost.
  const labels = new Map();
  for (const flight of flights()) {
    const progress = flightProgress(flight), name = messageName(flight.message);
    if (!progress) continue;
    const key = [flight.from, name, brief(flight.message).epoch?.text, progress.isLost || [flight.to, progress.isWaiting || flight.sent]].join();
    labels.set(key, { ...flight, ...progress, isLost: progress.isLost, name, count: (labels.get(key)?.count ?? 0) + 1 });
  }

  const taken = [], nodes = places.centres.map(centre => ({ ...centre, width: places.size, height: places.size + 2 * ROLE_HEIGHT }));
  const overlaps = (box, others) => others.some(it => Math.abs(it.x - box.x) < (it.width + box.width) / 2 && Math.abs(it.y - box.y) < (it.height + box.height) / 2);
  const isStill = it => !isRunning || !!(it.isLost || it.isWaiting);
  patch($('traffic'), [...labels.values()].sort((a, b) => isStill(b) - isStill(a)).map(it => {
    const state = it.isLost ? 'lost' : it.isHeld ? 'held' : '', epoch = !isRunning && !state && brief(it.message).epoch;
    const text = `${state && `${state}: `}${it.name}${epoch ? ` ${epoch.text}` : ''}${it.count > 1 ? ` ×${it.count}` : ''}`;
    const point = flightPoint(it), width = LABEL_CHAR * (text.length + 3);
    const shifted = ([rows, columns]) => ({ ...point, width, height: LABEL_HEIGHT, x: Math.max(width / 2, Math.min(places.width - width / 2, point.x + columns * width / 2)), y: point.y + rows * LABEL_HEIGHT });
    // A label that stands still moves out of the way. One that would cover another shrinks to its arrow.
    const isInside = ({ y }) => y > LABEL_HEIGHT && y < places.height - LABEL_HEIGHT / 2;
    const free = isStill(it) && SHIFTS.map(shifted).find(box => isInside(box) && !overlaps(box, [...nodes, ...taken]));
    const box = free || shifted([0, 0]), isBare = overlaps(box, taken);
    if (!isBare) taken.push(box);
    return flightLabel(it, isBare ? point : box, state, isBare ? '' : text);
  }).join(''));
}

// Returns where a message is, and its direction.
function flightPoint({ from, to, share, isHeld, isWaiting }) {
  const [start, end] = [from, to].map(i => places.centres[i]), margin = places.size / 2 + 22;
  const angle = from === to ? -1 : Math.atan2(end.y - start.y, end.x - start.x), length = Math.hypot(end.x - start.x, end.y - start.y);
  // What a split stops stays on its side of the wall.
  const toWall = places.wall && (places.wall - start.x) / (end.x - start.x), isStopped = toWall > 0 && toWall < 1 && (isHeld || live?.partitions_lose);
  // A message that stands still keeps clear of both nodes.
  const still = reducesMotion.matches && !isWaiting ? .5 : isRunning ? share : .25 + share / 2;
  const distance = margin + (isStopped ? Math.min(1, 2 * still) * Math.max(0, toWall * length - margin - 20) : still * Math.max(0, length - 2 * margin));
  // Opposite directions keep to their own sides.
  const [dx, dy] = [Math.cos(angle), Math.sin(angle)], aside = LABEL_HEIGHT / 2;
  return { x: start.x + dx * distance - dy * aside, y: start.y + dy * distance + dx * aside, angle };
}
function flightLabel({ from, to, message, name, isLost }, { x, y, angle }, state, text) {
  const { epoch } = brief(message);
  const mark = isLost ? '✕' : `<span class="heading" style="rotate:${angle.toFixed(2)}rad">➤</span>`;
  return `<button class="flight ${state} ${text ? '' : 'bare'}" data-flight="${esc(JSON.stringify({ from, to, name }))}" title="${esc(plain(message))}"
    aria-label="${esc(`${name} from ${view.nodes[from]} to ${view.nodes[to]} ${state}`)}" style="${colour(epoch)};translate:calc(${x.toFixed(1)}px - 50%) calc(${y.toFixed(1)}px - 50%)"
    >${mark}${text && ` ${esc(text)}`}</button>`;
}
