// Sends requests to `crates/page`, in a server or in the playground's worker.

import { note, setBusy } from 'page/dom.js';
import { page } from 'page/state.js';

const NO_SERVER = 'The server does not respond: is `splitbrain play` still running?';

// Returns the response. Throws an error whose message is for the reader.
export async function ask(verb, request, { source = page.source, signal } = {}) {
  const { query, file, withoutBug } = source;
  const body = JSON.stringify({
    way: '',
    address: query,
    file: file?.text,
    without_bug: withoutBug,
    ...request,
  });
  const response = await (window.engine ?? fetch)(`/${verb}`, {
    method: 'POST',
    signal,
    body,
  }).catch(() => null);
  if (!response) throw new Error(NO_SERVER);
  if (!response.ok) throw new Error(await response.text());
  return response;
}
export const load = async (...request) => (await ask(...request)).json();

// Returns the last line of a long answer, and passes the earlier ones to `report`.
export async function stream(verb, request, signal, report) {
  const reader = (await ask(verb, request, { signal })).body
    .pipeThrough(new TextDecoderStream())
    .getReader();
  for (let rest = ''; ;) {
    const { value, done } = await reader.read().catch(() => ({ done: true }));
    if (done) throw new Error(NO_SERVER);

    const lines = (rest + value).split('\n');
    rest = lines.pop();
    for (const line of lines.map(it => JSON.parse(it))) {
      if (!('seconds' in line)) return line;
      report(line);
    }
  }
}

// Starts a command, and ends the playback or the search of the last. Returns whether it is still the latest.
export function begin() {
  page.search?.abort();
  clearTimeout(page.autoplay);
  page.autoplay = undefined;
  note('');
  setBusy(true);
  const mine = ++page.command;
  return () => mine === page.command;
}

// Ends a command with an error. The page stays as it is.
export function fail(error) {
  note(error.message);
  setBusy(false);
}
