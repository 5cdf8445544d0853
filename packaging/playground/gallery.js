// The first page of the playground. It uses the modules and styles of the `play` page.

import { actor, placeNodes } from 'page/arena.js';
import { $, esc } from 'page/dom.js';
import { face } from 'page/faces.js';
import { page } from 'page/state.js';

// `licences` returns their texts, and `problem` says why the address could not be opened, if it could not.
export async function showGallery({ version, featured, files }, problem, licences) {
  const link = (query, text, hash = '') =>
    `<a href="?${esc(new URLSearchParams(query))}${hash}">${text}</a>`;
  const ask = async (path, query) =>
    (await window.engine(path, { body: JSON.stringify(query) })).json();

  // Draws the nodes at the end of a counterexample.
  async function tile([title, model, bug, harm]) {
    const file = `${model}-${bug}`,
      { recorded } = await ask('/window', { way: '', address: { file } });
    const view = (page.view = await ask('/window', { way: recorded.join('.'), address: { file } }));
    const places = {
      ...placeNodes(
        250,
        240,
        view.nodes.map(() => false),
      ),
      size: 80,
    };
    const nodes = view.nodes.map((name, i) => {
      const node = face(view.steps.findLast(it => it.node === i)?.after ?? view.initial[i]);
      return actor(i, name, node, places, { tag: 'span' });
    });
    return `<article><h3>${esc(title)}</h3><a class="picture" href="?file=${file}#end" aria-label="${esc(harm)}">${nodes.join('')}</a>
      <p>${esc(harm)}</p><div class="links">${link({ model }, 'Play')}${link({ file }, 'See it fail', '#end')}</div>
      <p>Or break it yourself, ${link({ model, bug }, `with the bug ${esc(bug)}`)}.</p></article>`;
  }
  function modelTile({ name: model, about, bugs }) {
    const items = bugs.map(([bug, about]) => {
      const file = `${model}-${bug}`;
      return `<li>${link({ model, bug }, esc(bug))}: ${esc(about)} ${file in files ? link({ file }, 'See it fail', '#end') : ''}</li>`;
    });
    return `<article><h3>${link({ model }, esc(model))}</h3><p>${esc(about)}</p>
      ${bugs.length ? `<details><summary>Known bugs (${bugs.length})</summary><ul>${items.join('')}</ul></details>` : ''}</article>`;
  }

  const models = await ask('/catalog', {}),
    tiles = [];
  for (const property of featured) tiles.push(await tile(property));
  const ofBugs = new Set(models.flatMap(({ name, bugs }) => bugs.map(([bug]) => `${name}-${bug}`)));
  const others = Object.keys(files)
    .filter(file => !ofBugs.has(file))
    .map(file => `<li>${link({ file }, esc(file), '#end')}</li>`);

  document.title = 'splitbrain playground';
  document.body.className = 'gallery';
  document.body.innerHTML = `<h1>splitbrain playground</h1>
    <p class="lead">Run a distributed protocol, then crash its nodes and split its network. Every step is checked against what the protocol promises.
      Everything runs in this file, without a network.</p>
    ${problem && `<p class="band bad" role="alert">This address cannot be opened: ${esc(problem)}</p>`}
    <div class="tiles featured">${tiles.join('')}</div>
    <h2>${tiles.length ? 'All protocols' : 'Protocols'}</h2><div class="tiles">${models.map(modelTile).join('')}</div>
    ${others.length ? `<h2>Counterexamples</h2><ul>${others.join('')}</ul>` : ''}
    <footer><details id="licences"><summary>splitbrain ${esc(version)}, and the licences of this file</summary><pre></pre></details></footer>`;
  document.body.removeAttribute('aria-busy');
  $('licences').addEventListener(
    'toggle',
    async () => {
      $('licences').lastChild.textContent = await licences();
    },
    { once: true },
  );
}
