// Makes the exports of the page's modules and the fields of its state global, for the expressions of tests.
(async () => {
  const names = [...document.querySelectorAll('script[data-module]')].map(it => it.dataset.module);
  if (window.scriptErrors || !document.querySelector('[type=importmap]')) return;

  const expose = object => {
    for (const key of Object.keys(object)) Object.defineProperty(window, key, { get: () => object[key], configurable: true });
  };
  for (const name of names.filter(it => it !== 'main.js')) expose(await import(`page/${name}`));
  expose(window.page);

  window.scriptErrors = [];
  addEventListener('error', event => window.scriptErrors.push(event.message));
  addEventListener('unhandledrejection', event => window.scriptErrors.push(String(event.reason)));
})();
