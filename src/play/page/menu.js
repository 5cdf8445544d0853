
// The menu of next steps.

// The reader's choice, if there was one. By default a saved trace has its menu collapsed.
let wantsMenu;
const isMenuOpen = () => !isTimeline() && !isRunning && !isStage() && (wantsMenu ?? !(view.is_saved || live));

// Describes a handler's choice, by its receivers if it sends anything.
function chosen({ label, sends }) {
  const [choice] = / \(choosing .*/.exec(label) || [''], to = new Set(sends.map(it => view.nodes[it.to]));
  return choice && to.size ? ` → ${[...to].join(', ')}` : choice;
}
// Whether an option delivers a copy of a message that has already arrived.
function isCopy({ is_copy, kind, code, sent_at, from, node, subject }) {
  if (live || kind !== 'deliver' || sent_at == null || code === run[at]) return !!is_copy;
  const sends = (sent_at ? view.steps[sent_at - 1].sends : view.greetings[from]).filter(it => it.to === node && it.message === subject);
  const duplicates = view.steps.filter(it => it.kind === 'duplicate' && it.sent_at === sent_at && it.node === node && it.subject === subject);
  return sends.length > 0 && sends.flatMap(it => it.ends).length >= sends.length + duplicates.length;
}
function menu() {
  // Outcomes of a program that differ only in timing look the same, so one stands for all.
  const look = it => JSON.stringify(view.runs_programs ? [it.node, it.label, it.sends, it.events, it.broken] : it.code);
  const distinct = new Map();
  for (const it of view.next) if (!distinct.has(look(it)) || it.code === run[at]) distinct.set(look(it), it);
  options = [...distinct.values()];
  // Options with the same short label are shown in full.
  const summary = it => [it.node, it.kind, it.from, described(it).epoch?.text, described(it, 60).html].join(), texts = options.map(summary);
  const alike = new Set(texts.filter((text, i) => texts.indexOf(text) < i));
  let digit = 0;
  const button = (it, kind = '') => {
    const isAlike = alike.has(summary(it)), { epoch, html } = described(it, isAlike ? Infinity : 60), isBare = it.beyond && it.kind === 'crash' || kind === 'bare';
    const key = !it.beyond && !isIdle(it) && !isCopy(it) && kind !== 'bare' && digit < 9 ? ++digit : 0;
    it.key = key;
    const words = html + (isAlike ? esc(chosen(it)) : '');
    return `<button class="option ${kind} ${isAlike ? 'whole' : ''} ${it.beyond ? 'beyond' : ''} ${it.code === run[at] ? 'recorded' : ''}" data-code="${it.code}"
      style="${colour(epoch)}" title="${esc(fullLabel(it) + (it.beyond ? ` – beyond the bounds: ${it.beyond}` : ''))}">
      <span class="what">${it.kind === 'deliver' ? '' : icon(it.kind)} ${isBare ? '' : `${badge(epoch)} ${words}`}</span>
      <span class="origin">${key ? `<kbd>${key}</kbd>` : ''}${it.from != null && !isBare ? `<small>← ${esc(view.nodes[it.from])}</small>` : ''}</span></button>`;
  };
  const columns = visibleNodes().map(i => {
    const copies = options.filter(it => it.node === i && isCopy(it));
    const here = options.filter(it => it.node === i && !copies.includes(it)), letters = here.filter(it => it.kind === 'deliver');
    // Drop and duplicate buttons go next to their message.
    const fates = letter => here.filter(it => ['drop', 'duplicate'].includes(it.kind) && it.from === letter.from && it.subject === letter.subject);
    const beside = letters.filter(it => !isIdle(it)).flatMap(fates);
    const large = here.filter(it => it.kind === 'input' || it.kind === 'deliver' && !isIdle(it));
    const small = here.filter(it => !large.includes(it) && !isIdle(it) && !beside.includes(it));
    small.sort((a, b) => !!a.beyond - !!b.beyond);
    const idle = letters.filter(isIdle);
    const held = view.held.filter(it => it.node === i);
    return `<div class="column"><h2>${esc(view.nodes[i])}</h2>
      ${large.map(it => `<div class="letter">${button(it, 'large')}${fates(it).map(fate => button(fate, 'bare')).join('')}</div>`).join('')}
      <div class="chips">${small.map(it => button(it)).join('')}</div>
      ${idle.length ? `<div class="idle">no effect now:<div class="chips">${idle.map(it => button(it)).join('')}</div></div>` : ''}
      ${copies.length ? `<details class="idle"><summary>${copies.length} already delivered</summary><div class="chips">${copies.map(it => button(it)).join('')}</div></details>` : ''}
      ${[...new Set(held.map(it => it.why))].map(why => `<div class="idle">${esc(why)}: ${
        held.filter(it => it.why === why).map(it => `${badge(brief(it.message).epoch)} ${styled(brief(it.message).text, 40)}`).join(', ')}</div>`).join('')}</div>`;
  });
  const title = live ? 'Choose the next step by hand' : view.only_recorded ? options.length ? 'What happens next' : 'The recording ends here'
    : view.not_offered ? `What can happen next, besides copies of ${view.not_offered} old messages`
    : !options.length ? 'Nothing can happen any more' : view.is_saved ? 'Try another step' : 'What can happen next';
  patch($('toggle'), `${title} <kbd>m</kbd>`);
  $('toggle').ariaExpanded = isMenuOpen();
  $('menu').hidden = !isMenuOpen();
  $('menu').style.setProperty('--n', columns.length);
  $('menu').innerHTML = livenessNote() + columns.join('');
}
// Explains why there are steps to take in a run that is said to loop or to be stuck.
function livenessNote() {
  if (!options.length || !view.remarks.some(([after]) => after <= now)) return '';
  return isTransitionSystem() ? '<p>Other actions may be enabled, but fairness does not force the behaviour to take them.</p>'
    : '<p>The system must recover on its own. This menu also has steps that it cannot count on: new requests, faults, copies of old messages and early timeouts.</p>';
}
