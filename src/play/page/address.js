// Reads and writes the address, which says everything that is on the screen.
//
// Its query names a model or a file of the playground. Its fragment starts with the position:
//   0c.4k@1   the codes of a run, and the number of steps taken if not all. `@1` is in the recorded run.
//   run=…     what determines the run of a cluster, as JSON
//   end       the end of the recorded run
// Then follow `&view=`, `&menu=`, `&why`, `&level=`, `&speed=`, `&expand=`, `&without-bug`, and
// `&data=` with a file.

import { LEVELS, isSameRun, page, recording } from 'page/state.js';

// Safari throws after 100 changes of the history in 30 s, and other browsers ignore those after 200
// in 10 s. These allow at most 95 in 30 s. A running cluster leaves half of a burst for its stop.
const BURST = 20,
  REFILL_MS = 400;
// A larger file is kept in the state of the history, which a link does not carry.
const MAX_PACKED = 100_000;
const SPEEDS = ['.25', '1', '4', '16', '64'];

const transformed = (data, stream) => new Response(new Blob([data]).stream().pipeThrough(stream));

// Returns a file with its form in an address, unless it is too large for one.
export async function packedFile(text) {
  const bytes = new Uint8Array(
    await transformed(text, new CompressionStream('deflate')).arrayBuffer(),
  );
  if (bytes.length > MAX_PACKED) return { text };
  const base64 = btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''));
  return { text, packed: base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '') };
}
async function unpackedFile(packed) {
  try {
    const bytes = Uint8Array.from(atob(packed.replaceAll('-', '+').replaceAll('_', '/')), it =>
      it.charCodeAt(),
    );
    return { text: await transformed(bytes, new DecompressionStream('deflate')).text(), packed };
  } catch {
    throw new Error('The file in this link is damaged. Was the link cut off?');
  }
}

// Returns the `source`, the `position` and what is `shown`. Throws if its file is damaged.
export async function readAddress() {
  queue.length = 0;
  const [position, ...rest] = location.hash.slice(1).split('&'),
    settings = new URLSearchParams(rest.join('&'));
  const query = Object.fromEntries(new URLSearchParams(location.search));
  const among = (name, values) => values.find(value => value === settings.get(name));

  const shown = {
    stage: { stage: true, diagram: false }[among('view', ['stage', 'diagram'])],
    menu: { open: true, closed: false }[among('menu', ['open', 'closed'])],
    why: settings.has('why'),
    level: among('level', LEVELS) ?? 'summary',
    speed: among('speed', SPEEDS) ?? '1',
    expanded: new Set(settings.get('expand')?.split(',')),
  };
  const file = settings.has('data')
    ? await unpackedFile(settings.get('data'))
    : history.state?.file;
  const withoutBug = 'without-bug' in query || settings.has('without-bug');
  return { source: { query, file, withoutBug }, position, shown };
}

function currentPosition() {
  const { live, view, run, at } = page;
  if (recording) return String(at);
  if (live)
    return `run=${encodeURIComponent(JSON.stringify({ way: live.way, actions: live.actions, at }))}`;
  if (run.length && isSameRun(run, view.recorded)) return `@${at}`;
  return run.join('.') + (at < run.length ? `@${at}` : '');
}

// Returns the address of what is on the screen.
export function currentAddress() {
  const { source, shown } = page,
    query = new URLSearchParams(source.query);
  if (!source.withoutBug) query.delete('without-bug');

  const settings = [
    shown.stage !== undefined && `view=${shown.stage ? 'stage' : 'diagram'}`,
    shown.menu !== undefined && `menu=${shown.menu ? 'open' : 'closed'}`,
    shown.why && 'why',
    shown.level !== 'summary' && `level=${shown.level}`,
    shown.speed !== '1' && `speed=${shown.speed}`,
    shown.expanded.size && `expand=${[...shown.expanded].map(encodeURIComponent)}`,
    source.withoutBug && !query.has('without-bug') && 'without-bug',
    source.file?.packed && `data=${source.file.packed}`,
  ];
  const url = new URL(location.href);
  // An equal query keeps its spelling.
  if (String(query) !== String(url.searchParams)) url.search = query;
  url.hash = [currentPosition(), ...settings.filter(Boolean)].join('&');
  return url.href;
}

// The changes of the history that wait for their turn.
const queue = [];
let allowance = BURST,
  refilled = 0,
  timer,
  isNewEntry = false;

export const isAddressWritten = () => !queue.length;

// Lets the browser's Back button return to the current run.
export function leave() {
  isNewEntry = true;
}

export function writeAddress() {
  const { file } = page.source,
    last = queue.at(-1);
  const change = { url: currentAddress(), state: file && !file.packed ? { file } : null };
  if (last && (!isNewEntry || last.isNewEntry)) Object.assign(last, change);
  else if (isNewEntry || change.url !== location.href) queue.push({ ...change, isNewEntry });
  isNewEntry = false;
  writeQueue();
}

function writeQueue() {
  const time = performance.now();
  [allowance, refilled] = [Math.min(BURST, allowance + (time - refilled) / REFILL_MS), time];

  while (queue.length && allowance >= (page.isRunning && !queue[0].isNewEntry ? BURST / 2 : 1)) {
    allowance--;
    const { url, state, isNewEntry } = queue.shift();
    try {
      history[isNewEntry ? 'pushState' : 'replaceState'](state, '', url);
    } catch {
      // Safari lets a page from a disk change its query only by loading it.
      if (new URL(url).search !== location.search) location.assign(url);
    }
  }
  clearTimeout(timer);
  if (queue.length) timer = setTimeout(writeQueue, REFILL_MS / 4);
}
