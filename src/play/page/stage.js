
// The stage: a view of the current step that can be read from the back of a lecture hall.

/* global $, esc, patch, view, live, at, run, now, frames, recording, isRunning, isWaiting, command, paint, seek, goLive, toggleRunning, plain, named,
   parse, brief, latest, withoutTypes, splitOutside, versions, icon, described, fieldChanges, isIdle, isCopy, isTransitionSystem, bandsAfter, endBands, assumptionBands, conditionNotes, lastChange, actionButtons,
   invariants, goals, paintArena, paintBoard, messageName, go, paintPlayer, routineRow */
/* exported isStage, toggleStage, paintStage, offer, dismiss, remembered, runOrPlay */

// The reader's choice, if there was one. By default a saved trace opens as a diagram.
let wantsStage;
const hasStage = () => !view.runs_programs && !isTransitionSystem();
const isStage = () => hasStage() && (wantsStage ?? (!!live || view.can_run && !view.is_saved && !recording));

// The open menu of a `node`, of a `flight` or of the properties, and whether the cluster `resumes` when it closes.
let popup;

// Returns a set of what the stage has shown of this scenario, so that its layout stays put.
function remembered(name) {
  const subject = [view.model, view.scenario, view.nodes].join();
  if (remembered.subject !== subject) [remembered.subject, remembered.sets] = [subject, {}];
  return remembered.sets[name] ??= new Set();
}

// The timer that takes the next step of a trace, while it plays by itself.
let autoplay;
const AUTOPLAY_MS = 2000;
// Whether *Run* takes the remaining steps of a trace, which a simulation would replace. The scenario's prefix is no such trace.
const hasStepsToPlay = () => isStage() && !live && at < run.length && (view.is_saved || !!recording || run.join() !== view.recorded.join());
function stopAutoplay() {
  clearTimeout(autoplay);
  autoplay = undefined;
}
async function playSteps() {
  await go(run, at + 1);
  if (hasStepsToPlay()) autoplay = setTimeout(playSteps, AUTOPLAY_MS);
  paintPlayer();
}
function runOrPlay() {
  if (!autoplay) return hasStepsToPlay() ? playSteps() : toggleRunning();
  stopAutoplay();
  paintPlayer();
}

function toggleStage() {
  wantsStage = !isStage();
  popup = undefined;
  return live && !isRunning ? seek(at) : paint();
}

// --- The sentence ---

// `Vote { term: 1, granted: true }` becomes `Vote(term 1, granted true)`. A long value keeps only its epoch.
function inWords(text) {
  const value = withoutTypes(text).replace(/^\w+\((\w+ \{.*\})\)$/s, '$1');
  const { name, fields } = parse(value), { epoch } = brief(value);
  if (!name || !fields.length) return latest(value, 60);
  const whole = plain(`${name}(${fields.map(field => field.join(' ').trim().replace(/^(\w+) true$/, '$1').replace(/^(\w+) false$/, 'not $1')).join(', ')})`);
  return whole.length <= 70 ? whole : name + (epoch ? `(${epoch.name} ${epoch.text})` : '');
}
function changeInWords([key, text]) {
  const how = withoutTypes(text), field = plain(key || 'its state');
  const [rest, added] = /^[−+] /.test(how) ? splitOutside(how, /(?:^| )\+ /) : [], removed = rest?.slice('− '.length);
  if (how.includes('…')) return `changes ${field}`;
  if (added) return `adds ${latest(added, 60)} to ${field}`;
  if (removed) return `removes ${latest(removed, 60)} from ${field}`;
  const value = versions(how).at(-1);
  return /^(None|\[\]|\{\})$/.test(value) ? `clears ${field}` : `sets ${field} to ${latest(value, 60)}`;
}
const listed = parts => parts.length < 3 ? parts.join(' and ') : `${parts.slice(0, -1).join(', ')}, and ${parts.at(-1)}`;

function sentence(k) {
  const step = view.steps[k - 1], [before, after] = [k - 1, k].map(it => frames[it][step.node]);
  const name = view.nodes[step.node], sender = view.nodes[step.from], what = `<b>${esc(inWords(step.subject))}</b>`;
  const [me, from] = [name, sender ?? step.client].map(it => it && esc(it));
  const opening = {
    deliver: `${me} receives ${what} from ${from}`, input: from === me ? `${me} decides to ${what}` : `${me} receives ${what}${from ? ` from ${from}` : ''}`,
    drop: `${what} from ${from} to ${me} is lost`, duplicate: `${what} from ${from} to ${me} is duplicated`, action: `${me} does ${what}`,
    timeout: `${me} times out${step.subject === '()' ? '' : ` (${what})`}`, tick: `${me} advances its clock to ${after.clock}`,
    crash: `${me} <b>crashes</b>`, restart: `${me} <b>restarts</b>`, wiped: `${me} <b>restarts with an empty disk</b>`,
  }[step.kind];

  const changes = fieldChanges(step).filter(([key]) => !(key === 'role' || view.highlights.roles.includes(key) && before.role !== after.role));
  const receivers = Map.groupBy(step.sends, it => messageName(it.message));
  const effects = [
    ...before.role !== after.role && after.role ? [`becomes <b>${esc(after.role)}</b>`] : [],
    ...changes.slice(0, 3).map(it => esc(changeInWords(it))), ...step.events.slice(0, 2).map(it => `emits <b>${esc(inWords(it))}</b>`),
    ...[...receivers].slice(0, 2).map(([message, sends]) => esc(`sends ${message} to ${[...new Set(sends.map(it => view.nodes[it.to]))].join(', ')}`)),
  ];
  return `<i>${view.skipped + k}</i> ${listed([opening, ...effects])}${isIdle(step) ? ', and changes nothing' : ''}.`;
}

// The routine steps after which the last other one is no longer news.
const STALE_STEPS = 60;

// Announces the goals that a step by hand is the first to reach.
function goalBands() {
  const isNew = name => !live && view.steps.findIndex(it => it.reached.includes(name)) === now - 1 && now > 0;
  return view.goals.filter(([name]) => isNew(name)).map(([name, text]) => ({ band: 'news', html: `✓ ${esc(text || name)}` }));
}
function story() {
  // While the cluster runs, routine steps would make the text flicker.
  const k = isRunning ? (view.steps[now - 1]?.routineSince ?? now + 1) - 1 : now, change = lastChange(now);
  const hint = hasStepsToPlay() ? 'Press <kbd>Space</kbd> for the next step, or <b>Play</b> for all.' : live || !view.can_run || recording ? '' : 'Press <b>Run</b>. Then click a node or a message to disturb it.';
  const isChangeLast = change?.text && change.after >= k, isStale = now - Math.max(k, change?.after ?? 0) > STALE_STEPS;
  const headline = isStale ? routineRow(k + 1, now).label() : isChangeLast ? `${icon('fault')} <b>${esc(change.text)}</b>` : k ? sentence(k) : hint || 'The nodes start.';

  const bands = [...bandsAfter(k), ...goalBands(), ...live && (isWaiting() || live.end && now === live.steps.length) ? endBands() : live ? assumptionBands() : []];
  if (view.mistake?.step < k && bands.some(it => it.band === 'bad')) bands.push(...bandsAfter(view.mistake.step).slice(0, 1));
  const notes = live ? conditionNotes().filter(it => !live.notes.includes(it) && !headline.includes(it)) : [];
  if (notes.length) bands.push({ band: 'remark', html: notes.join(' · ') });
  bands.sort((a, b) => (b.band === 'bad') - (a.band === 'bad'));
  return `<p id="sentence">${headline}</p>${bands.map(({ band, html }) => `<div class="band ${band}">${html}</div>`).join('')}`;
}

// Returns the nodes that a violation concerns: those that its reason names, or else those of its steps.
function blamedNodes() {
  const last = view.steps.at(-1), broken = [...(last ?? view).broken, ...live?.end?.violation && now === live.steps.length ? [live.end.violation] : []];
  const words = new Set(broken.flatMap(([, reason]) => named(reason).split(/[^\w-]+/)));
  const blamed = [...view.nodes.keys()].filter(i => words.has(view.nodes[i]));
  return new Set(blamed.length || !broken.length ? blamed : [...view.proof.map(k => view.steps[k - 1]?.node), last?.node]);
}

// --- The menus of nodes and messages ---

// Stops the cluster, and opens the menu of what was clicked.
async function offer({ actor, flight }) {
  const resumes = isRunning || !!popup?.resumes, hasWaited = live && isWaiting();
  if (actor && !live && !view.is_saved && !hasStepsToPlay()) await goLive();
  popup = { node: actor && +actor, flight: flight && JSON.parse(flight), resumes };
  if (!live) paint();
  else await seek(at);
  if (hasWaited) live.waitsIn = command;
  $('popup').querySelector('button:not([aria-disabled])')?.focus();
}
// Closes the menu. Returns whether the cluster was running before it.
function dismiss({ mayResume }) {
  const { resumes, node } = popup ?? {};
  popup = undefined;
  $('popup').hidden = true;
  $('actors').children[node]?.focus();
  if (resumes && mayResume) toggleRunning();
  return !!resumes;
}

function stepButton(option) {
  const verb = { deliver: 'Deliver now', drop: 'Lose', duplicate: 'Duplicate' }[option.kind];
  const label = popup.flight ? `${verb}: ${esc(inWords(option.subject))}` : described(option, 50).html;
  return `<button data-code="${option.code}">${icon(option.kind)} ${label}${option.kind === 'deliver' && !popup.flight ? esc(` from ${view.nodes[option.from]}`) : ''}</button>`;
}
function popupContent() {
  const { node, flight } = popup, options = view.next.filter(it => !isCopy(it));
  if (flight) {
    const own = options.filter(it => it.from === flight.from && it.node === flight.to && messageName(it.subject) === flight.name);
    const held = view.held.find(it => it.from === flight.from && it.node === flight.to);
    return `<h2>${esc(`${flight.name} from ${view.nodes[flight.from]} to ${view.nodes[flight.to]}`)}</h2>${own.slice(0, 9).map(stepButton).join('')}
      ${own.length ? '' : `<p>${esc(held?.why ?? 'Nothing can be done with this message any more.')}</p>`}`;
  }
  if (node === undefined) {
    const reached = new Set([view, ...live ? [] : view.steps].flatMap(it => it.reached));
    return invariants((view.steps.at(-1) ?? view).broken, false) + goals(reached);
  }
  // A running cluster has buttons for its faults and requests.
  const own = options.filter(it => it.node === node && (live ? it.kind === 'timeout' : !['drop', 'duplicate'].includes(it.kind)));
  return `<h2>${esc(view.nodes[node])}</h2>${actionButtons(node) + own.slice(0, 12).map(stepButton).join('') || '<p>It can take no step here.</p>'}`;
}
function paintPopup() {
  $('popup').hidden = !popup;
  if (!popup) return;
  patch($('popup'), popupContent());
  const anchor = $('actors').children[popup.node ?? popup.flight?.to], stage = $('stage').getBoundingClientRect(), { offsetWidth, offsetHeight } = $('popup');
  const box = anchor?.getBoundingClientRect() ?? { right: stage.right, top: stage.top };
  $('popup').style.left = `${Math.max(0, Math.min(box.right - stage.left + 16, stage.width - offsetWidth - 8))}px`;
  $('popup').style.top = `${Math.max(0, Math.min(box.top - stage.top, stage.height - offsetHeight - 8))}px`;
}

function paintStage() {
  patch($('story'), story());
  paintArena(blamedNodes());
  paintBoard();
  paintPopup();
}
