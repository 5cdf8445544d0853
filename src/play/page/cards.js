
// The side panel: the nodes' cards, the invariants and the goals.

// A node as its card shows it: what it is at the moment, in which epoch, and its other fields.
function face(card, custom) {
  let fields = custom.is_description ? custom.fields
    : card.fields.flatMap(([key, value]) => /^State \{/.test(value) ? parse(value).fields : [[key, value]]);
  const epoch = epochIn(fields);
  const at = fields.findIndex(([key, value]) => view.highlights.roles.includes(key) && /^[A-Z]/.test(value));
  let role = custom.role ?? '';
  if (at >= 0 && !role) {
    const inner = parse(fields[at][1]);
    role = inner.name;
    fields = fields.toSpliced(at, 1, ...inner.fields.map(([key, value]) => [key || fields[at][0], value]));
  }
  const leads = card.up && (custom.role ? !!custom.leads : view.highlights.leading.includes(role));
  return { ...card, custom, epoch, role, is: role || card.name, leads, fields: fields.filter(([key]) => key !== epoch?.name).flatMap(split) };
}
// Splits a long field into its parts, such as `clients[0]` and `disk.synced`, so that a card can show those that change.
function split([key, value]) {
  const { fields } = parse(value), path = key === 'state' ? '' : key;
  if (value.length <= 60 || !fields.length) return [[key, value]];
  // The indices of an abridged list would be wrong.
  if (value[0] === '[' && fields.length <= 8 && !value.includes('…')) return fields.map(([, item], k) => [`${path}[${k}]`, item]);
  return fields.every(([part]) => part) ? fields.flatMap(([part, item]) => split([path ? `${path}.${part}` : part, item])) : [[key, value]];
}

const isCommitted = (log, index) => !!log.is_final || log.commit !== null && index <= log.commit;
function cell(log, { index, term, content }) {
  const epoch = epochOf(term), state = isCommitted(log, index) ? 'committed' : '';
  const text = log.shows_values ? `${epoch?.text ?? ''} ${plain(content)}`.trim() : epoch?.text ?? '•';
  return `<span class="cell ${state}" style="${colour(epoch)}" title="${esc(`${state} entry ${index}: ${plain(content)}`.trim())}">${esc(text)}</span>`;
}
// Draws a log with a slot for each index from `first`. Committed entries are filled.
function logRow(whole, first) {
  // Cells with values are wide.
  const cut = whole.shows_values ? Math.max(0, whole.entries.length - 3) : 0, log = { ...whole, entries: whole.entries.slice(cut), omitted: whole.omitted + cut };
  const slot = (index, content) => `<span class="slot"><i>${index}</i>${content}</span>`;
  const absent = text => `<span class="cell absent">${text}</span>`, slots = [];
  if (log.snapshot) {
    // A short snapshot is as wide as the entries that it replaces, so that the logs still line up.
    const span = log.snapshot <= 4 ? log.snapshot : 1, text = ['S', 'snap'][span - 1] ?? 'snapshot';
    slots.push(slot(`≤${log.snapshot}`, `<span class="cell committed snapshot" title="snapshot" style="${colour()};--span:${span}">${text}</span>`));
  }
  if (log.omitted) slots.push(slot('', absent('…')));
  let next = log.omitted ? log.entries[0].index : log.snapshot ? log.snapshot + 1 : first;
  for (const entry of log.entries) {
    if (entry.index - next > 3) slots.push(slot(`${next}–${entry.index - 1}`, absent('&nbsp;')));
    else for (; next < entry.index; next++) slots.push(slot(next, absent('&nbsp;')));
    slots.push(slot(entry.index, cell(log, entry)));
    next = entry.index + 1;
  }
  while (next < first + 4 && !log.shows_values) slots.push(slot(next++, absent('&nbsp;')));
  return `<div class="log"><i>${esc(log.name)}</i>${slots.join('')}</div>`;
}

// Returns the fields that the protocol has selected, or nothing if it has no view of this node.
function customFields({ epoch, custom: { fields, logs, is_description } }) {
  const commits = logs.filter(log => log.commit !== null).map(log => [`${logs.length > 1 ? log.name + ' ' : ''}commit`, String(log.commit)]);
  // The heading has the epoch.
  if (is_description) return [...commits, ...fields.filter(([key, value]) => key !== epoch?.name || plain(value) !== epoch.text)];
  if (fields.length || logs.length) return [...commits, ...fields];
}
const recentFrames = () => frames.slice(Math.max(0, now - 400), now + 1);
// Returns the fields of a node that have changed most recently, in their own order.
function recentFields(i) {
  const { fields } = frames[now][i], room = Math.max(2, Math.floor(16 / view.nodes.length));
  const changedAt = ([key, value]) => recentFrames().findLastIndex(frame => !frame[i].fields.some(it => it[0] === key && it[1] === value));
  const rank = field => 2 * changedAt(field) - !!isMissing(...field);
  const shown = fields.toSorted((a, b) => rank(b) - rank(a)).slice(0, room);
  return fields.filter(field => shown.includes(field));
}

function card(i, node, status, body) {
  const { isCutOff, isPaused } = nodeConditions(i);
  const tags = `${isCutOff ? '<b class="tag">cut off</b>' : ''}${isPaused ? '<b class="tag">paused</b>' : ''}`;
  return `<div class="card ${node.up ? '' : 'down'} ${isCutOff ? 'apart' : ''}" data-node="${i}" tabindex="0" style="${colour(node.epoch)}">
    <div class="heading"><b>${esc(view.nodes[i] || 'State')}</b> ${node.up ? status : 'down'}${tags}
    ${node.epoch ? `<span class="term"><i>${esc(node.epoch.name)}</i> ${badge(node.epoch)}</span>` : ''}</div><div class="controls">${actionButtons(i)}</div>${body}</div>`;
}
const cardHeights = [];
function cards() {
  const hasKinds = new Set(recentFrames().flat().map(it => it.name)).size > 1;
  const first = frames[now].some(node => node.custom.logs.some(log => log.entries[0]?.index === 0)) ? 0 : 1;
  patch($('cards'), visibleNodes().map(i => {
    const node = frames[now][i], before = frames[Math.max(0, now - 1)][i];
    const own = customFields(node) ?? recentFields(i), clockName = own.some(([key]) => /^clock\b/.test(key)) ? 'physical clock' : 'clock';
    const clock = ({ clock }) => clock === null || view.runs_programs ? [] : [[clockName, String(clock)]];
    const was = Object.fromEntries([...customFields(before) ?? before.fields, ...clock(before)]);
    const marked = (isNew, html) => `<span${isNew ? ' class="new"' : ''}>${html}</span>`;
    const fields = [...own, ...clock(node)].map(([key, value]) =>
      marked(was[key] !== value, `<i>${esc(key)}:</i> ${esc(node.custom.is_description ? latest(value, 90) : short(value, 90).replace(/(?<=^.{90}).+/s, '…'))}`));
    const kind = node.role || (hasKinds && !node.custom.is_description ? node.name : '');
    return card(i, node, marked(before.is !== node.is, node.leads ? `<b>★ ${esc(kind)}</b>` : esc(kind)),
      `<div class="body">${node.custom.logs.map(log => logRow(log, first)).join('')}<div class="fields">${fields.join('')}</div></div>`);
  }).join(''));
  // While the cluster runs, cards only grow, so that their buttons mostly stay in place.
  [...$('cards').children].forEach((it, i) => {
    cardHeights[i] = isRunning ? Math.max(cardHeights[i] ?? 0, it.offsetHeight) : 0;
    if (isRunning) it.style.minHeight = cardHeights[i] + 'px';
  });
  if (!live && $('cards').scrollHeight > $('cards').clientHeight) $('cards').querySelector(`[data-node="${view.steps.at(-1)?.node}"]`)?.scrollIntoView({ block: 'nearest' });
}
function wholeNode(i) {
  const { fields, timers, clock } = view.nodes_in_full[i] ?? (view.steps.findLast(it => it.node === i)?.card ?? view.cards[i]);
  const rows = [...fields, ...clock === null ? [] : [['clock', clock]], ['timers', `[${timers.join(', ')}]`]];
  return `<h2>${esc(view.nodes[i] || 'State')} in full</h2>${rows.map(([key, value]) => block(`${key}: ${plain(value)}`, 30)).join('')}`;
}

// Returns the distinct explanations that the views of the nodes give.
const legend = () => [...new Set(frames[now].flatMap(node => node.custom.legend ?? []))].map(plain);

// Lists the invariants, violated ones first. Reasons are in the diagram, except for those of a preview.
function invariants(broken, isPreview) {
  const violated = broken.map(([name, why]) => `<li class="broken" title="${esc(name)}"><span>✕</span><span>${
    esc(view.invariants.find(it => it[0] === name)?.[1] || name)}${isPreview ? `<br>${esc(named(why))}` : ''}</span></li>`);
  const others = view.invariants.filter(([name]) => !broken.some(it => it[0] === name)).map(([name, sentence]) =>
    view.once_calm.includes(name) ? property('?', name, `${sentence} (Only a search can check this.)`, 'break it') : property('✓', name, sentence, 'break it'));
  return `<h2>Must hold</h2><ul>${violated.join('')}${others.join('')}</ul>`;
}
function goals(reached) {
  const items = view.goals.map(([name, sentence]) => reached.has(name) ? property('✓', name, sentence) : property('', name, sentence, 'show me'));
  return items.length ? `<h2>Can be reached</h2><ul>${items.join('')}</ul>` : '';
}
const property = (mark, name, sentence, action) => `<li title="${esc(name)}"><span>${mark}</span><span>${esc(sentence || name)}</span>
  ${action && !live && !recording && !isTimeline() ? `<button data-find="${esc(name)}">${action}</button>` : ''}</li>`;
