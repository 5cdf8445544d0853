
// The steps of a run: their rows in the diagram, and their effects.

// Returns the epoch of a step, and its label as HTML of about `width` characters.
function described(step, width) {
  const { epoch, text } = brief(step.subject), kept = frames[0][step.node].custom.is_description ? withPayload(withoutTypes(text), width) : text;
  const subject = styled(kept, kept === text ? width : Infinity);
  const html = {
    deliver: subject, action: subject, timeout: text === '()' ? 'timeout' : `timeout: ${subject}`,
    input: step.client ? `${esc(step.client)} asks ${subject}` : subject,
    tick: 'clock tick', crash: 'crash', restart: 'restart', wiped: 'restart with an empty disk', drop: `lost: ${subject}`, duplicate: `duplicated: ${subject}`,
  }[step.kind];
  return { epoch, html };
}
const isIdle = step => step.kind === 'deliver' && !step.changes.length && !step.sends.length && !step.events.length;

// `voted_for: None → Some(n0)`: what changed, and how.
function change(line) {
  const [key, ...how] = splitOutside(line, /: /);
  return how.length ? [key, how.join(': ')] : ['', line];
}
// Returns the old and the new value of a change, or else the change itself.
const versions = how => splitOutside(how, / → /);
// Returns the changes to the fields of a node's state, as opposed to its timers and its clock.
const fieldChanges = step => step.kind === 'tick' ? [] : step.changes.map(change)
  .filter(([key]) => key !== 'timers').map(([key, how]) => [key === 'state.timers' ? 'timers' : key, how]);

// Summarizes a step as HTML: the node's new role, the end of its log, its first event, or a changed field.
function gist(step, before, after) {
  if (!step.up) return '';
  if (['restart', 'wiped'].includes(step.kind)) return forgotten(step);
  if (isIdle(step)) return '<i>is unchanged</i>';
  if (isTransitionSystem()) return step.changes.map(change).map(([key, how]) => `<i>${esc(key)}:</i> ${esc(plain(how))}`).join('; ');
  if (before.is !== after.is) return (after.leads ? '★ ' : '') + esc(after.is);
  for (const [k, log] of after.custom.logs.entries()) {
    const old = before.custom.logs[k];
    if (log.snapshot > old?.snapshot) return `snapshot ≤${log.snapshot}`;
    if (!log.entries.length || JSON.stringify(log) === JSON.stringify(old)) continue;
    const committed = log.entries.filter(({ index }) => old && isCommitted(log, index) && !isCommitted(old, index));
    const [name, entries] = committed.length ? [`commits up to entry ${committed.at(-1).index}:`, committed] : [esc(log.name), log.entries];
    const changed = entries.findLast(entry => !old?.entries.some(it => JSON.stringify(it) === JSON.stringify(entry)));
    if (log.shows_values && changed && !committed.length) return `${name} ${changed.index}: ${cell(log, changed)}`;
    const shown = entries.slice(log.shows_values ? -1 : -4), start = shown.length < entries.length && !committed.length ? ` from ${shown[0].index}:` : '';
    return `${name}${start} ${shown.map(entry => cell(log, entry)).join(' ')}`;
  }
  if (after.custom.is_description) {
    const values = (step.kind === 'tick' ? step.changes.map(change) : fieldChanges(step)).filter(([key]) => key !== after.epoch?.name);
    const [first, second] = [...step.events.map(plain), ...values.map(([key, how]) => `${key}: ${short(versions(how).at(-1), 30)}`)];
    return esc(second && first.length + second.length < 32 ? `${first}; ${second}` : first ?? '');
  }
  if (step.events.length) {
    const text = plain(step.events[0]);
    return esc(text.length < 28 ? text : parse(text).name);
  }
  const changed = fieldChanges(step).find(([key]) => /^(state\.clock|\w+)$/.test(key) && after.epoch?.name !== key);
  return changed ? esc(`${changed[0]}: ${short(versions(changed[1]).at(-1), 20)}`) : '';
}
// Summarizes what a restart has changed in the node's state.
function forgotten(step) {
  const changes = fieldChanges(step);
  const shown = changes.slice(0, 2).map(([key, how]) => (key && key + ': ') + versions(how).map(it => short(it, 20)).join(' → '));
  return esc(shown.join('; ') + (changes.length > 2 ? ` (+${changes.length - 2})` : ''));
}
// Lists the effects of a step. `format` turns a message or an event into HTML.
function effects(step, format) {
  const lines = step.changes.map(change).map(([key, how]) => [key && key + ':', esc(plain(how))]);
  for (const message of new Set(step.sends.map(it => it.message))) {
    const to = step.sends.filter(it => it.message === message).map(it => view.nodes[it.to]);
    lines.push([`sends to ${to.join(', ')}:`, format(plain(message))]);
  }
  for (const event of step.events) lines.push(['emits:', format(plain(event))]);
  return lines.map(([key, how]) => `<div><i>${esc(key)}</i> ${how}</div>`).join('') || '<div><i>nothing changes</i></div>';
}
// The rest of a label has the names of nodes already.
const fullLabel = step => step.label.replace(step.subject, () => plain(step.subject));

function wrong({ does, should }) {
  // State changes are more informative than events and messages.
  const changes = lines => lines.filter(line => !/^(sends|emits) /.test(line));
  if (changes(does).length) should = changes(should);
  const first = lines => [...changes(lines), ...lines].slice(0, 1);
  const words = lines => folded(plain(first(lines).join()), 70);
  return does.length ? `${words(does)}. ${should.length ? `Correct code: ${words(should)}` : 'Correct code does not do that'}.` : `correct code would do more: ${words(should)}.`;
}

// The steps that led to the last one, or to the contradiction.
function causes() {
  const led = new Set(), open = [now, ...view.proof];
  for (let k; open.length;) if ((k = open.pop()) && !led.has(k)) {
    led.add(k);
    open.push(...view.causes[k - 1]);
  }
  return led;
}

function stepRow(k, style) {
  const step = view.steps[k - 1], before = frames[k - 1][step.node], after = frames[k][step.node], result = gist(step, before, after);
  const inFull = step.in_full ?? view.steps_in_full[k - 1] ?? step;
  const label = width => {
    const { epoch, html } = described(step, width - 8 - result.replace(/<[^>]*>/g, '').length);
    return `${badge(epoch || before.epoch?.text !== after.epoch?.text && after.epoch)}<span class="what">${html}</span>
      ${result && `<span class="result ${isTransitionSystem() ? 'changes' : ''}"><i>${esc(view.nodes[step.node])}</i> ${result}</span>`}`;
  };
  return {
    id: `step-${view.skipped + k}`, at: view.skipped + k, node: step.node, state: after, icon: step.kind, label,
    style: `${style} ${view.proof.includes(k) ? 'proof' : ''} ${['crash', 'drop'].includes(step.kind) ? 'fault' : ''}`,
    details: () => block(fullLabel(inFull)) + effects(inFull, block),
  };
}
// One row for several steps. Expanding it shows them below.
function foldRow({ first, last, summary, changes }) {
  const [from, to] = [first, last].map(k => view.skipped + k), effect = esc(changes.join('; '));
  return {
    id: `fold-${from}`, at: to, number: '⋮', style: 'fold', states: frames[last], details: () => effect,
    label: () => `<span class="what"><i>steps ${from}–${to}:</i> ${esc(summary)} <i>${effect && `(${effect})`}</i></span>`,
  };
}
function mistakeBand({ step, does, should }) {
  const description = view.bug_description;
  // Without the bug, the steps are those of correct code.
  const html = view.departure ? `<b>⚑ The correct protocol departs here.</b> With the bug: ${esc(description ?? wrong({ does: should, should: does }))}`
    : `<b>⚑ The bug takes effect in step ${view.skipped + step}:</b> ${esc(description ?? wrong({ does, should }))}`;
  return { band: 'mark', html };
}
function asideBand({ remark, lost }, node) {
  return remark ? { band: 'news', html: `★ ${esc(plain(remark))}` }
    : { band: 'loss', html: `${icon('drop')} ${esc(`lost: ${plain(lost.message)} from ${view.nodes[node]} to ${view.nodes[lost.to]}`)}` };
}
const asidesOf = k => (live ? view.steps[k - 1]?.asides : view.asides[k - 1]) ?? [];
const isDeparture = k => view.departure && k === view.recorded.length && view.recorded.every((code, i) => code === run[i]);
function bandsAfter(k) {
  const brokenAt = k => k ? view.steps[k - 1].broken : view.broken;
  const remarks = view.remarks.filter(([after]) => after === k).map(([, remark]) => remark);
  return [
    ...view.mistake?.step === k ? [mistakeBand(view.mistake)] : [],
    ...asidesOf(k).map(aside => asideBand(aside, view.steps[k - 1].node)),
    ...isDeparture(view.skipped + k) ? [{ band: 'mark', html: `<b>⚑</b> ${esc(view.departure)}` }] : [],
    ...remarks.length ? [{ band: 'remark', html: esc(remarks.join(' · ')) }] : [],
    ...brokenAt(k).filter(([name]) => !k || !brokenAt(k - 1).some(it => it[0] === name)).map(it => violationBand(...it)),
  ];
}
// Returns the arrows between `rows`, which has the start and then each step.
function messageArrows(rows, faded) {
  const sent = [...view.greetings.map((sends, i) => [0, i, sends]), ...view.steps.map((step, k) => [k + 1, step.node, step.sends])];
  const inFlight = sent.flatMap(([, , sends]) => sends).filter(it => !it.ends.length).length, arrows = [];
  for (const [k, from, sends] of sent) for (const { to, message, ends } of sends) {
    const common = { from, to, start: rows[k], epoch: brief(message).epoch };
    for (const end of ends) arrows.push({ ...common, end: rows[end], style: faded(end), isDashed: view.steps[end - 1].kind === 'drop' });
    const isShown = option => option ? option.sent_at === k && option.from === from && option.node === to && option.subject === message
      : k === now || isMenuOpen() && inFlight <= 4;
    if (!ends.length) arrows.push({ ...common, style: faded(), isDashed: true, isShown });
  }
  // The arrow is horizontal if the message was forged or sent in a skipped step, or if a connection is lost.
  view.steps.forEach(({ from, node, sent_at, subject, kind }, k) => {
    const row = rows[k + 1], isDashed = kind === 'drop';
    if (from != null && sent_at == null) arrows.push({ from, to: node, start: row, end: row, epoch: brief(subject).epoch, style: faded(k + 1), isDashed });
  });
  return arrows.filter(it => it.end?.style !== 'fold');
}
function hint() {
  const action = run.length ? 'Press <kbd>Space</kbd> for the next recorded step.<br><button id="end">Show how it ends <kbd>End</kbd></button>' 
    : view.can_run && !recording ? 'Press <b>Run</b> to watch the cluster and break it, or choose each step below.' : 'Choose the next step below.';
  return { band: 'hint', html: `Each line is a node, and time runs down.<br>${action}` };
}
function diagram() {
  if (live) return liveDiagram();
  const led = isWhy && causes(), faded = k => led && !led.has(k) ? 'faded' : '';
  const start = { at: view.skipped, label: () => view.skipped ? '<i>Show earlier steps</i>' : '' };
  const steps = [start, ...view.steps.map((_, k) => stepRow(k + 1, faded(k + 1)))];
  const headings = [];
  for (const fold of view.folds) {
    const row = foldRow(fold);
    if (expanded.has(row.id)) headings[fold.first] = [{ ...row, states: null }];
    else steps.fill(row, fold.first, fold.last + 1);
  }
  const rows = [...new Set(steps.flatMap((row, k) => [...headings[k] ?? [], row, ...bandsAfter(k)]))];
  let loop = [];
  if (view.cycle && at >= view.cycle[1] && view.cycle[1] >= view.skipped) {
    const [before, last] = view.cycle.map(k => Math.max(0, k - view.skipped));
    // A behaviour that stutters has no steps in its loop, but only a remark.
    loop = before < last ? rows.slice(rows.indexOf(steps[before + 1]), rows.indexOf(steps[last]) + 1) : rows.filter(row => row.band === 'remark').slice(-1);
  }
  if (!at) rows.push(hint());
  draw({ nodes: visibleNodes(), initial: frames[0], rows, arrows: messageArrows(steps, faded), loop, caption: at ? 'Click a label to expand it, or a number to go back to that step.' : '' });
}

// Fills the side panel. It previews an option or shows a whole node, if one is given.
function side(option, node) {
  const step = option || view.steps.at(-1);
  const reached = new Set([view, ...live ? [] : view.steps, ...option ? [option] : []].flatMap(it => it.reached));
  let top = '';
  if (node !== undefined) top = wholeNode(node);
  else if (step && !isRunning) {
    const name = view.nodes[step.node];
    top = `<h2>${option ? 'If this happens' : `Step ${at}`}${name && ` at ${esc(name)}`}</h2><p>${esc(fullLabel(step))}</p>${effects(step, esc)}
      ${option?.beyond ? `<p class="broken">Beyond the bounds of the check: ${esc(option.beyond)}. You may still do it.</p>` : ''}`;
  }
  $('side').innerHTML = top + invariants((step ?? view).broken, !!option) + goals(reached)
    + (legend().length ? `<h2>Notation</h2>${legend().map(it => `<p>${esc(it)}</p>`).join('')}` : '');
}
