// Lets the reader choose another scenario, bug or number of nodes. The query of the address holds the choice.

import { open } from 'page/navigation.js';
import { load } from 'page/server.js';
import { page } from 'page/state.js';

const sourceOf = query => ({
  query: Object.fromEntries(
    Object.entries(query)
      .filter(([, it]) => it !== null)
      .map(([name, it]) => [name, String(it)]),
  ),
});

// As on the command line, a bug brings the scenario that exposes it, and a scenario its parameters. A
// number of nodes that the reader has chosen stays, if they allow it.
async function chosenSource(name, value) {
  const { model, scenario, bug, parameters, sizes } = page.choices;
  if (name === 'bug' && !value) return { ...page.source, withoutBug: true };
  if (name !== 'bug' && name !== 'scenario')
    return sourceOf({ model, scenario, bug, ...parameters, [name]: value });

  const query = name === 'bug' ? { model, bug: value } : { model, scenario: value, bug };
  const chosenSizes = Object.fromEntries(
    sizes.filter(it => it.name in parameters).map(it => [it.name, it.value]),
  );
  const source = sourceOf({ ...query, ...chosenSizes });
  return load('choices', {}, { source }).then(
    () => source,
    () => sourceOf(query),
  );
}

export const choose = (name, value) => open(() => chosenSource(name, value));
