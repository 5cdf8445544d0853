// Runs the engine in workers, and replaces this document with the page that the engine contains.
// `crates/page/src/worker.rs` is the other side.

(async () => {
  const [PROGRESS, ANSWER, ERROR] = [0, 1, 2];

  // The code of a worker. Its first message is the module.
  function work() {
    let module, instance, request, id, started;
    const bytes = (at, length) => new Uint8Array(instance.exports.memory.buffer, at >>> 0, length);
    const host = {
      read: to => bytes(to, request.length).set(request),
      write: (kind, from, length) =>
        postMessage({ id, kind, text: new TextDecoder().decode(bytes(from, length)) }),
      seconds: () => (performance.now() - started) / 1000,
    };
    onmessage = ({ data }) => {
      if (data instanceof WebAssembly.Module) {
        module = data;
        return;
      }
      [id, request, started] = [data.id, new TextEncoder().encode(data.text), performance.now()];
      try {
        instance ??= new WebAssembly.Instance(module, { host });
        instance.exports.splitbrain_request(request.length);
      } catch (error) {
        // Its memory may be inconsistent. It had only caches, so a new instance can take over.
        instance = undefined;
        postMessage({
          id,
          kind: 2,
          text: `the engine has stopped, perhaps for lack of memory (${error})`,
        });
      }
    };
  }

  const packed = Object.fromEntries(
    ['module', 'content', 'licences', 'gallery'].map(id => [
      id,
      document.getElementById(id).textContent,
    ]),
  );
  function unpack(id, type = 'text/plain') {
    const bytes =
      Uint8Array.fromBase64?.(packed[id]) ??
      Uint8Array.from(atob(packed[id]), it => it.charCodeAt());
    return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip')), {
      headers: { 'Content-Type': type },
    });
  }

  const source = URL.createObjectURL(new Blob([`(${work})()`], { type: 'text/javascript' }));
  let module,
    content,
    shared,
    requests = 0;
  function startWorker() {
    const worker = new Worker(source);
    worker.postMessage(module);
    return worker;
  }

  // Puts the text of the file that an address names into a request. Returns nothing if there is no such file.
  function withFile(body) {
    const query = JSON.parse(body),
      { file } = query.address ?? {};
    if (file === undefined || query.file !== undefined) return body;
    if (!Object.hasOwn(content.files, file)) return undefined;
    return JSON.stringify({ ...query, file: content.files[file] });
  }

  // Answers as `fetch` would. A search gets a worker of its own: ending that cancels it, and frees its memory.
  window.engine = (path, { body = '{}', signal } = {}) =>
    new Promise((resolve, reject) => {
      const request = withFile(body);
      if (!request)
        return resolve(new Response('this playground has no file of that name', { status: 400 }));
      const text = `${path} ${request}`,
        isSearch = path === '/find' || path === '/shrink';
      const worker = isSearch ? startWorker() : shared,
        id = ++requests;
      let lines;
      const end = () =>
        isSearch ? worker.terminate() : worker.removeEventListener('message', receive);
      function receive({ data: { id: addressee, kind, text } }) {
        if (addressee !== id) return;
        if (kind !== PROGRESS) end();
        if (!isSearch) return resolve(new Response(text, { status: kind === ANSWER ? 200 : 400 }));
        if (!lines)
          resolve(
            new Response(
              new ReadableStream({
                start: controller => {
                  lines = controller;
                },
              }),
            ),
          );
        lines.enqueue(
          new TextEncoder().encode(
            kind === ERROR ? JSON.stringify({ sentence: text }) + '\n' : text,
          ),
        );
        if (kind !== PROGRESS) lines.close();
      }
      worker.addEventListener('message', receive);
      signal?.addEventListener('abort', () => {
        end();
        lines?.error(signal.reason);
        reject(signal.reason);
      });
      worker.postMessage({ id, text });
    });

  let problem = '';
  try {
    [module, content] = await Promise.all([
      WebAssembly.compileStreaming(unpack('module', 'application/wasm')),
      unpack('content').json(),
    ]);
  } catch (error) {
    document.getElementById('loading').textContent =
      `This browser cannot run the playground. Try a current Chromium or Firefox. (${error})`;
    return;
  }
  shared = startWorker();

  // A wrong address leads to the gallery, with the reason.
  const address = Object.fromEntries(new URLSearchParams(location.search));
  window.isGallery = !address.model && !address.file;
  if (!window.isGallery) {
    const answer = await window.engine('/choices', { body: JSON.stringify({ way: '', address }) });
    if (!answer.ok) [window.isGallery, problem] = [true, await answer.text()];
  }

  const page = await (await window.engine('/')).text(),
    style = document.getElementById('gallery-style');
  document.open();
  document.write(page);
  document.close();
  if (window.isGallery) {
    document.head.append(...document.querySelectorAll('style'), style);
    const { showGallery } = await import(
      `data:text/javascript;charset=utf-8,${encodeURIComponent(await unpack('gallery').text())}`
    );
    await showGallery(content, problem, () => unpack('licences').text());
  }
})();
