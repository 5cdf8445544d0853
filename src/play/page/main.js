
// Navigation, files and input.

// The address holds the run: the codes of its steps, and after an @ the number of steps taken. A file
// that was opened here is in the state of the browser's history. `#end` is the end of the recorded run.
// For a cluster that runs by itself, it has `run=` and what determines that run.
let run = [], at = 0, view, frames, options, asked = 0, search, isWhy = false;
// The view of a long run skips its first steps, and numbers the others from 1. `now` is the last of those.
let now = 0;
// Whether the page shows a run, and so can take input.
let isPainted = false;
// A saved page embeds its run and needs no server. Its address holds only the number of steps taken.
const recording = JSON.parse($('recording')?.textContent ?? 'null');

// In the playground, a worker answers in place of a server.
const ask = (verb, more, signal) => (window.engine ?? fetch)('/' + verb, { method: 'POST', signal, body: JSON.stringify({
  way: run.slice(0, at).join('.'), file: history.state?.file, address: Object.fromEntries(new URLSearchParams(location.search)), ...more }) });

// Returns the server's answer, or an error message.
async function load(verb, more) {
  const answer = await ask(verb, more).catch(() => null);
  if (!answer) return 'The server does not respond: is `splitbrain play` still running?';
  return answer.ok ? answer.json() : answer.text();
}
// Returns the current view, or the timeline of the run if that is shown, or an error message.
function look() {
  if (recording) return isTimeline() ? recording.timeline : recorded();
  if (!isTimeline()) return load('window');
  return timeline?.way.join() === run.join() ? timeline : load('timeline', { way: run.join('.') });
}
function recorded() {
  const { way, steps, greetings, menus, mistake } = recording, folded = recording.folds.filter(it => it.last < at);
  const skipped = folded.reduce((rows, it) => rows - (it.last - it.first), at) > 100 ? at - 40 : 0;
  const shown = numbers => numbers.filter(k => k > skipped && k <= at).map(k => k - skipped);
  const sofar = sends => sends.map(it => ({ ...it, ends: shown(it.ends) }));
  const moved = step => ({ ...step, sends: sofar(step.sends), sent_at: skipped ? shown([step.sent_at])[0] : step.sent_at });
  const before = steps.slice(0, skipped), stepViews = recording.state_views.slice(recording.nodes.length);
  const firstViews = recording.nodes.map((_, i) => stepViews[before.findLastIndex(it => it.node === i)] ?? recording.state_views[i]);
  // The recording of a long run has no alternatives.
  const only_recorded = menus.length > 0 && !menus[0].next.length;
  const menu = only_recorded && at < steps.length ? { next: [{ ...moved(steps[at]), code: way[at] }] } : menus[at];
  return {
    ...recording, ...menu, only_recorded, skipped, way: way.slice(0, at), greetings: greetings.map(sends => skipped ? [] : sofar(sends)),
    cards: recording.cards.map((card, i) => before.findLast(it => it.node === i)?.card ?? card),
    asides: recording.asides.slice(skipped, at), state_views: [...firstViews, ...stepViews.slice(skipped, at)], steps_in_full: recording.steps_in_full.slice(skipped, at),
    broken: (before.at(-1) ?? recording).broken, reached: before.flatMap(it => it.reached), nodes_in_full: [],
    steps: steps.slice(skipped, at).map(moved), causes: recording.causes.slice(skipped, at).map(shown),
    remarks: recording.remarks.map(([k, remark]) => [k - skipped, remark]),
    folds: recording.folds.filter(it => it.first > skipped && it.last < at).map(it => ({ ...it, first: it.first - skipped, last: it.last - skipped })),
    proof: steps.slice(0, at).some(it => it.broken.length) ? shown(recording.proof) : [],
    mistake: shown([mistake?.step]).length ? { ...mistake, step: mistake.step - skipped } : null,
  };
}

async function go(steps, here) {
  if (live) return seek(here);
  [run, at] = [steps, here];
  stopAutoplay();
  search?.abort();
  note('');
  document.body.ariaBusy = true;
  const mine = ++asked, seen = await look();
  if (mine !== asked) return;
  document.body.ariaBusy = false;
  if (typeof seen === 'string') return note(seen);
  if (seen.way.length < at) {
    note(`This link is valid only up to step ${seen.way.length}: it was created with another version of the protocol.`);
    [run, at] = [seen.way, seen.way.length];
  }
  if (isTimeline()) timeline = seen;
  else {
    view = seen;
    now = at - view.skipped;
    frames = [view.cards.map((card, i) => face(card, view.state_views[i]))];
    view.steps.forEach((step, k) => frames.push(frames[k].with(step.node, face(step.card, view.state_views[view.nodes.length + k]))));
  }
  history.replaceState(history.state, '', '#' + (recording ? at : run.join('.') + (at < run.length ? '@' + at : '')));
  paint();
}
// Lets the browser's Back button return to the current run.
const leave = () => history.pushState(history.state, '', location.hash);
function take(code) {
  if (live) return act({ step: code });
  if (recording && run[at] !== code) return note('This is a recording. To choose other steps, save its file and play it in a program that has this model. '
    + 'For a model in a test, see "A command line for your own protocol" in docs/commands.md.');
  if (at < run.length && run[at] !== code) leave();
  go(run[at] === code ? run : [...run.slice(0, at), code], at + 1);
}
function paint() {
  document.title = `${view.model} – splitbrain play`;
  $('title').innerHTML = `<b>${esc(view.model)}</b><span>${view.scenario === view.model ? '' : ` ${esc(view.scenario)}`}${view.bug ? `, with the bug <b>${esc(view.bug)}</b>` : ''}</span>`;
  if (window.engine) $('title').insertAdjacentHTML('afterbegin', '<a href="?">splitbrain</a> ');
  $('back').disabled = !at;
  $('on').disabled = at === run.length;
  $('why').setAttribute('aria-pressed', isWhy);
  $('open').hidden = $('page').hidden = !!recording;
  $('save').hidden = !view.has_files;
  // A link cannot refer to a file that was opened in this page.
  $('link').hidden = !!history.state?.file;
  $('levels').hidden = !hasTimeline();
  for (const button of $('levels').children) button.ariaPressed = button.dataset.level === level;
  $('why').hidden = $('next').hidden = isTimeline() || isStage();
  $('next').hidden ||= !!recording?.live;
  document.body.classList.toggle('live', !!live);
  document.body.classList.toggle('staged', isStage());
  $('switch').hidden = !hasStage();
  $('properties').hidden = !isStage();
  patch($('switch'), `${isStage() ? 'Diagram' : 'Stage'} <kbd>s</kbd>`);
  paintPlayer();
  isPainted = true;
  if (isStage()) return paintStage();
  if (isTimeline()) return paintTimeline();
  cards();
  menu();
  diagram();
  side();
}

// Shows a note until the next action.
function note(text, more = '') {
  $('note').innerHTML = esc(text).replaceAll('\n', '<br>') + more;
}
async function find(sought) {
  const from = at, mine = asked, { signal } = search = new AbortController();
  const say = text => note(text, '<button id="cancel">Cancel <kbd>Esc</kbd></button>');
  say('Searching from here …');
  let answer = { none: 'the server does not respond' };
  try {
    const reader = (await ask('find', { sought }, signal)).body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = '', part; !(part = await reader.read()).done;) {
      const lines = (rest + part.value).split('\n');
      rest = lines.pop();
      for (const line of lines) answer = JSON.parse(line);
      if (answer.states) say(`Searching from here: ${answer.states.toLocaleString('en')} states, ${answer.depth} steps deep, ${answer.seconds} of at most ${answer.of} s`);
    }
  } catch {}
  if (signal.aborted && mine === asked) note('The search was cancelled.');
  if (signal.aborted || mine !== asked) return;
  if (!answer.way) return note(`No path was found: ${answer.none}.`);
  leave();
  // A run that continues after faults stop is loaded from its file.
  if (answer.file) {
    history.replaceState({ file: answer.file }, '', '#');
    await arrive();
  }
  await go(answer.file ? view.recorded : answer.way, from);
  note(`The shortest path from here: ${run.length - from} more steps. Space takes the next one.`);
}

// --- Files ---

function download(name, type, text) {
  const link = Object.assign(document.createElement('a'), { download: name, href: URL.createObjectURL(new Blob([text], { type })) });
  link.click();
  URL.revokeObjectURL(link.href);
}
// The whole run is kept, whatever step of it is shown. One without an end is kept up to that step.
const wholeRun = () => live ? liveQuery() : { way: run.join('.') };
async function keep(verb) {
  const answer = recording ? null : await ask(verb, wholeRun()).catch(() => null);
  if (!recording && !answer?.ok) return note(answer ? await answer.text() : 'The server does not respond: is `splitbrain play` still running?');
  const text = recording ? recording.file : await answer.text(), name = `${view.model}-${view.bug ?? view.scenario}`;
  if (verb === 'page') return download(`${name}.html`, 'text/html', text);
  // The first steps of a file may say how nodes started.
  const { invariant, steps } = JSON.parse(text), first = steps.findIndex(it => it.act !== 'wiped' || !it.choices?.length);
  download(`${name}-${invariant || 'run'}.json`, 'application/json', text);
  const breaks = view.once_calm.includes(invariant) ? isTransitionSystem() ? 'As a whole behaviour, the run breaks' : 'If faults stop there, the run breaks' : 'It breaks';
  note(invariant ? `The file ends with step ${first < 0 ? 0 : steps.length - first}. ${breaks} ${invariant}.` : 'The run was saved. It violates no invariant.');
}
async function shrink() {
  const before = at, mine = [asked, command].join();
  note('Shrinking …');
  const answer = await ask('shrink', live ? query(at) : {}).catch(() => null), file = await answer?.text();
  if (mine !== [asked, command].join()) return;
  if (!answer?.ok) return note(file ?? 'The server does not respond: is `splitbrain play` still running?');
  history.pushState({ file }, '', '#end');
  await arrive();
  note(at < before ? `Shrunk from ${before} to ${at} steps. The browser’s Back button returns to the long run.` : 'No shorter run was found.');
}
// A saved page embeds its trace file.
async function open(text) {
  const page = new DOMParser().parseFromString(text, 'text/html').getElementById('recording');
  const file = page ? JSON.parse(page.textContent).file : text;
  const answer = await ask('window', { way: '', file }).catch(() => null);
  if (!answer?.ok) return note(answer ? await answer.text() : 'The server does not respond: is `splitbrain play` still running?');
  history.pushState({ file }, '', '#');
  arrive();
}
$('file').addEventListener('change', async event => {
  const [file] = event.target.files;
  if (file) await open(await file.text());
  event.target.value = '';
});

function showLevel(next) {
  level = next;
  return go(run, at);
}
const moves = {
  // A timeline skips the steps that have no row.
  back: () => at && go(run, isTimeline() ? timelineRows().findLast(row => row.step < at)?.step ?? 0 : at - 1),
  on: () => at < run.length && go(run, isTimeline() ? timelineRows().find(row => row.step > at)?.step ?? run.length : at + 1),
  toggle: () => { [wantsMenu, wantsStage] = [!isMenuOpen(), false]; return live ? seek(at) : paint(); },
  run: runOrPlay, shrink, switch: toggleStage, properties: () => offer({}),
  expand: () => !isStage() && scene.rows.filter(row => row.at === at && row.details).forEach(row => expand(row.id)),
  level: () => hasTimeline() && showLevel(LEVELS[(LEVELS.indexOf(level) + 1) % LEVELS.length]),
  start: () => go(run, 0), end: () => go(run, run.length),
  why: () => { isWhy = !isWhy; return live ? seek(at) : paint(); }, cancel: () => search?.abort(),
  open: () => $('file').click(), save: () => keep('save'), page: () => keep('page'),
  link: () => navigator.clipboard.writeText(location.href).then(() => note('The link is copied.'), () => note('The link is the address of this page.')),
};
const perform = move => (live && liveMoves[move] || moves[move])?.();
let clicked = '';
const place = event => `${event.clientX},${event.clientY}`;
document.addEventListener('click', event => {
  const it = event.target.closest('button');
  clicked = place(event);
  if (!it && event.target.closest('#note')) note('');
  if (!isPainted) return;
  if (it?.dataset.actor || it?.dataset.flight) return offer(it.dataset);
  if (popup && !it?.ariaDisabled && (it || !event.target.closest('#popup'))) {
    const isAction = !!(it?.dataset.action || it?.dataset.code);
    if (dismiss({ mayResume: !it }) && isAction) isRunning = true;
    if (it?.id === 'properties') return;
  }
  if (!it) return;
  if (it.ariaDisabled) note(it.title);
  else if (it.dataset.action) act(JSON.parse(it.dataset.action));
  else if (it.dataset.code) take(it.dataset.code);
  else if (it.dataset.at) go(run, +it.dataset.at);
  else if (it.dataset.find) find(it.dataset.find);
  else if (it.dataset.expand) expand(it.dataset.expand);
  else if (it.dataset.level) showLevel(it.dataset.level);
  else perform(it.dataset.move ?? it.id);
});
// Previews the hovered or focused option in the side panel.
function pointAt(event) {
  // Ignore a new option under a mouse that has not moved since its click.
  if (event.type === 'mouseover' && place(event) === clicked) return;
  const it = event.target.closest?.('[data-code], [data-node]'), option = options?.find(one => one.code === it?.dataset.code);
  if (it === pointAt.last || !isPainted || isStage() || isRunning || document.body.ariaBusy === 'true') return;
  // A whole node stays while the pointer moves on to scroll it.
  if (pointAt.last?.dataset.node && !it && event.target.closest?.('aside')) return;
  pointAt.last = it;
  const node = it?.dataset.node && +it.dataset.node;
  if (isTimeline()) return timelineSide(node);
  side(option, node);
  drawLines(option);
}
document.addEventListener('mouseover', pointAt);
document.addEventListener('focusin', pointAt);
document.addEventListener('keydown', event => {
  if (!isPainted || event.ctrlKey || event.metaKey || event.altKey) return;
  const { key } = event, focused = document.activeElement.closest('[data-code]');
  // These controls have their own use for the space bar and the arrows.
  const control = document.activeElement.closest(key === ' ' ? 'select, summary, [data-action], [data-move], #run, #jump, #popup' : 'select');
  if (control && /^( |Arrow|Home|End)/.test(key) || control?.closest('#choices')) return;
  const move = { r: 'run', s: 'switch', n: 'jump', Backspace: 'back', Home: 'start', End: 'end', ' ': live || at < run.length ? 'on' : '', w: 'why', m: 'toggle', e: 'expand', v: 'level', Escape: 'cancel' }[key];
  const option = isMenuOpen() && options?.find(it => it.key === +key && it.key);
  if (popup && move) dismiss({ mayResume: move === 'cancel' });
  if (option) take(option.code);
  else if (isStage() && /^[1-9]$/.test(key) && view.nodes[key - 1]) offer({ actor: String(key - 1) });
  else if (move) perform(move);
  else if (key.startsWith('Arrow') && !$('next').hidden) {
    if (!isMenuOpen()) moves.toggle();
    const columns = [...document.querySelectorAll('.column')].map(it => [...it.querySelectorAll('.option:not(details:not([open]) *)')]).filter(it => it.length);
    const column = columns.findIndex(it => it.includes(focused)), row = columns[column]?.indexOf(focused);
    const [right, down] = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] }[key];
    const next = columns[column < 0 ? 0 : column + right];
    (column < 0 ? next?.[0] : next?.[Math.min(row + down, next.length - 1)])?.focus();
  } else return;
  event.preventDefault();
});
addEventListener('resize', () => isPainted && (isStage() ? paintStage() : layOut()));
addEventListener('popstate', arrive);
async function arrive() {
  const hash = location.hash.slice(1), mine = ++asked;
  closeLive();
  stopAutoplay();
  popup = undefined;
  document.body.ariaBusy = true;
  const first = recording ?? await load('window', { way: '' });
  if (mine !== asked) return;
  if (typeof first === 'string') return note(first);
  [view, timeline, scene, isPainted] = [first, recording?.timeline, undefined, false];
  loadChoices();
  if (recording ? recording.live : first.is_simulated || hash.startsWith('run=')) return arriveLive(first, hash);
  const saved = recording?.way ?? view.recorded;
  if (hash === 'end' || !hash && (isTimeline() || view.departure)) return go(saved, saved.length);
  if (recording || !hash) return go(saved, Math.min(+hash || 0, saved.length));
  const [codes, here] = hash.split('@'), steps = codes.split('.').filter(Boolean);
  await go(steps, here === undefined ? steps.length : Math.min(+here || 0, steps.length));
}
async function arriveLive(first, hash) {
  const mine = asked;
  try {
    const link = hash.startsWith('run=') ? JSON.parse(decodeURIComponent(hash.slice(4))) : { at: hash === 'end' ? Infinity : hash };
    if (await openLive(first, { ...link, at: Math.max(0, Math.floor(link.at) || 0) })) return;
  } catch (error) {
    note(error.message);
  }
  if (mine !== asked || !hash) return;
  const reason = $('note').textContent;
  history.replaceState(history.state, '', '#');
  await arrive();
  note(`This link is not valid for this protocol: ${reason}.`);
}
if (!window.isGallery) arrive();
