// Saves and opens runs, and takes the same run with or without its bug.

import { currentAddress, packedFile } from 'page/address.js';
import { note } from 'page/dom.js';
import { liveRequest } from 'page/live.js';
import { open } from 'page/navigation.js';
import { ask } from 'page/server.js';
import { isDamaged, isPlanned, isSameRun, isStage, page, recording } from 'page/state.js';

function download(name, type, text) {
  const link = Object.assign(document.createElement('a'), {
    download: name,
    href: URL.createObjectURL(new Blob([text], { type })),
  });
  link.click();
  URL.revokeObjectURL(link.href);
}

// Returns the whole run as a file or a page, whatever step of it is shown. One without an end is kept up to that step.
async function exported(verb) {
  if (recording) return recording.file;
  const request = page.live
    ? liveRequest(isPlanned() ? 2 ** 31 : page.at)
    : { way: page.run.join('.') };
  return (await ask(verb, request)).text();
}

export async function save(verb) {
  const { view } = page,
    name = `${view.model}-${view.bug ?? view.scenario}`,
    damage = isDamaged() && view.damage;
  try {
    const text = await exported(verb);
    if (verb === 'page') return download(`${name}.html`, 'text/html', text);

    const { invariant } = JSON.parse(text);
    download(`${name}-${invariant || 'run'}.json`, 'application/json', text);
    if (damage && !page.violations.length) note(`The file was saved as it is. ${damage}`);
    else
      note(
        invariant
          ? `The run was saved. It violates \`${invariant}\`.`
          : 'The run was saved. None of its steps violates an invariant.',
      );
  } catch (error) {
    note(error.message);
  }
}

export function copyLink() {
  const copied = navigator.clipboard?.writeText(currentAddress()) ?? Promise.reject();
  return copied.then(
    () => note('The link is copied.'),
    () => note('The link is the address of this page.'),
  );
}

// A reader of files takes their encoding from the byte order mark.
const textOf = file =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result);
    reader.onerror = () => reject(new Error(`${file.name} cannot be read.`));
    reader.readAsText(file);
  });

// A saved page embeds its file.
function runIn(text) {
  const embedded = new DOMParser().parseFromString(text, 'text/html').getElementById('recording');
  if (!embedded || text.trimStart().startsWith('{')) return text;

  let saved;
  try {
    saved = JSON.parse(embedded.textContent);
  } catch {
    throw new Error('This saved page is damaged. Was it cut off?');
  }
  if (!saved.file)
    throw new Error('This saved page has no file of its run. Open it directly in the browser.');
  return saved.file;
}

export const upload = file =>
  open(
    async () => ({ query: page.source.query, file: await packedFile(runIn(await textOf(file))) }),
    { stage: null },
  );

// Shows the run that follows where a simulation has stopped its faults.
export const showContinuation = () =>
  open(async () => ({ query: page.source.query, file: await packedFile(await exported('save')) }), {
    position: 'end',
    stage: false,
  });

// Without its bug, a scenario keeps its nodes, and a run its steps as far as they are possible.
export function toggleBug() {
  const { view, source, choices, live, run, at } = page,
    stage = isStage();
  if (choices?.disabled_bug) return open(() => ({ ...source, withoutBug: false }));

  const withFile = async (text, withoutBug) => ({
    ...source,
    file: text ? await packedFile(await text) : source.file,
    withoutBug,
  });
  const isNamed = !!source.file || 'file' in source.query;
  if (view.departure)
    return open(() => withFile(!isNamed && view.file_with_bug, false), { position: 'end', stage });

  const isUnchanged = live
    ? at <= view.setup.length && !view.is_saved
    : isSameRun(run, view.recorded);
  const needsFile = !isUnchanged || !(choices || isNamed);
  return open(() => withFile(needsFile && exported('save'), true), { stage });
}
