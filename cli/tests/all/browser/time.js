// Runs before the page. Its time then passes, and its requests are answered, only when a test says so.
// Every run of a test therefore sees the same pages, however busy the machine is.
if (window === top) {
  const real = { setTimeout: setTimeout.bind(window), fetch: fetch.bind(window) };
  const [timers, requests, reads] = [new Map(), [], new Set()];
  let [now, lastTimer] = [0, 0];

  performance.now = () => now;
  window.clearTimeout = id => timers.delete(id);
  window.setTimeout = (task, wait = 0) => {
    timers.set(++lastTimer, { task, due: now + wait });
    return lastTimer;
  };

  window.fetch = (...request) => new Promise(done => requests.push(() => done(send(request))));

  // A file in the address is packed and unpacked by another thread.
  for (const name of ['arrayBuffer', 'text']) {
    const read = Response.prototype[name];
    Response.prototype[name] = function () {
      return awaited(read.call(this));
    };
  }

  function awaited(promise) {
    const read = promise.catch(() => {}).then(() => reads.delete(read));
    reads.add(read);
    return promise;
  }

  // The whole response arrives at once, even that of a search.
  function send(request) {
    const whole = async response => {
      const text = await response.text(),
        body = new ReadableStream({
          start(stream) {
            stream.enqueue(new TextEncoder().encode(text));
            stream.close();
          },
        });
      return { ok: response.ok, body, text: async () => text, json: async () => JSON.parse(text) };
    };
    return awaited(real.fetch(...request).then(whole));
  }

  // Waits until the page can do no more without an answer or a timer.
  async function rest() {
    do {
      await Promise.all(reads);
      await scheduler.postTask(() => {});
    } while (reads.size);
  }

  async function answerOne() {
    await rest();
    requests.shift()?.();
    await rest();
  }

  async function answerAll() {
    do await answerOne();
    while (requests.length);
  }

  // Runs the next timer, unless that is due after `end`. Returns whether it has.
  function fire(end) {
    const [[id, next] = []] = [...timers].sort(([, one], [, other]) => one.due - other.due);
    if (!next || next.due > end) return false;
    timers.delete(id);
    now = next.due;
    next.task();
    return true;
  }

  window.time = {
    answerOne,

    // Also waits for the layout, and for what the page does about that.
    async draw() {
      await rest();
      await new Promise(requestAnimationFrame);
      await rest();
    },

    async pass(milliseconds) {
      const end = now + milliseconds;
      do await answerAll();
      while (fire(end));
      now = end;
    },

    // Lets up to a second pass, until a condition holds. Returns whether it does.
    async until(holds) {
      const end = now + 1000;
      for (await answerAll(); !holds(); await answerAll()) {
        if (document.body.ariaBusy === 'true' || !timers.size || now >= end) return false;
        fire(Infinity);
      }
      return true;
    },

    // Answers requests until there is none, and a value is known.
    async during(value) {
      let isKnown = false;
      const known = Promise.allSettled([value]).then(() => (isKnown = true));
      for (await answerAll(); !isKnown; await answerAll())
        await Promise.race([known, new Promise(go => real.setTimeout(go, 5))]);
      await answerAll();
      return value;
    },
  };
}
