
// Lets the reader choose another scenario, bug or number of nodes. The query of the address holds the choice.

/* global $, esc, patch, load, note, arrive, recording */
/* exported loadChoices */

// The current request to the model, and the alternatives. A file has none.
let choices;

function choiceList(name, label, current, items) {
  const options = items.map(([value, about, text = value]) =>
    `<option value="${esc(value)}" title="${esc(about)}"${String(value) === String(current) ? ' selected' : ''}>${esc(text)}</option>`);
  return `<label>${esc(label)} <select name="${esc(name)}">${options.join('')}</select></label>`;
}
async function loadChoices() {
  const answer = recording ? null : await load('choices');
  choices = typeof answer === 'string' ? null : answer;
  document.body.classList.toggle('has-choices', !!choices);
  $('choices').replaceChildren();
  if (!choices) return;

  const { scenario, scenarios, bug, bugs, sizes } = choices;
  patch($('choices'), choiceList('scenario', 'scenario', scenario, scenarios)
    + (bugs.length ? choiceList('bug', 'bug', bug ?? '', [['', 'The correct protocol', 'none'], ...bugs]) : '')
    + sizes.map(({ name, about, value, values }) => choiceList(name, name, value, values.map(it => [it, about]))).join(''));
}

// As on the command line, a bug brings the scenario that exposes it, and a scenario its parameters. A number of nodes
// that the reader has chosen stays, if they allow it.
$('choices').addEventListener('change', async ({ target: { name, value } }) => {
  const { model, scenario, bug, parameters, sizes } = choices, rest = { bug: {}, scenario: { bug } }[name];
  const chosenSizes = Object.fromEntries(sizes.filter(it => it.name in parameters).map(it => [it.name, it.value]));
  let answer;
  for (const kept of rest ? [{ ...rest, ...chosenSizes }, rest] : [{ scenario, bug, ...parameters }]) {
    const query = new URLSearchParams(Object.entries({ model, ...kept, [name]: value }).filter(([, it]) => it !== null && it !== ''));
    answer = await load('choices', { address: Object.fromEntries(query) });
    if (typeof answer === 'string') continue;
    history.pushState(null, '', `?${query}#`);
    await arrive();
    // The keys that move through a run would otherwise change the list.
    return $('run').focus();
  }
  await loadChoices();
  note(answer);
});
