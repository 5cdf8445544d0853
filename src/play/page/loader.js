// Names the embedded modules, and starts the page.

{
  const imports = {};
  for (const { dataset, textContent } of document.querySelectorAll('script[data-module]')) {
    const source = `${textContent}\n//# sourceURL=page/${dataset.module}`;
    imports[`page/${dataset.module}`] =
      `data:text/javascript;charset=utf-8,${encodeURIComponent(source)}`;
  }
  const textContent = JSON.stringify({ imports });
  document.head.append(
    Object.assign(document.createElement('script'), { type: 'importmap', textContent }),
  );
  if (!window.isGallery) import('page/main.js');
}
