// Builds and updates HTML.

export const $ = id => document.getElementById(id);

// Makes any text safe within an element or an attribute. HTML would collapse a run of spaces.
export const esc = text =>
  String(text)
    .replace(/ (?= )/g, '\u00a0')
    .replace(/[&<>"]/g, character => `&#${character.charCodeAt()};`);

export const plural = (count, noun) =>
  `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;

// Sets the content of an element, but keeps the elements in it, which may have the focus or be
// under the pointer.
export function patch(element, html) {
  update(element, Object.assign(document.createElement('template'), { innerHTML: html }).content);
}
function update(old, next) {
  const children = [...next.childNodes];
  while (old.childNodes.length > children.length) old.lastChild.remove();

  children.forEach((child, k) => {
    const known = old.childNodes[k];
    if (!known) return old.append(child);
    if (known.isEqualNode(child)) return;
    if (known.nodeName !== child.nodeName || !child.attributes) return known.replaceWith(child);

    for (const name of known.getAttributeNames())
      if (!child.hasAttribute(name)) known.removeAttribute(name);
    for (const { name, value } of child.attributes) known.setAttribute(name, value);
    update(known, child);
  });
}

// Like `esc`, for a message in which `names` are quoted.
export const withCode = text => esc(text).replace(/`([\w -]+)`/g, '<code>$1</code>');

// Shows a text and some HTML until the next action. The note has a row of its own, so it covers nothing.
export function note(text, more = '') {
  const isNew = $('note').hidden;
  patch($('message'), withCode(text) + more);
  $('note').hidden = !text;
  if (text && isNew) $('note').scrollIntoView({ block: 'nearest' });
}

// The page is busy from a command until it shows the result.
export const isBusy = () => document.body.getAttribute('aria-busy') === 'true';
export const setBusy = value => document.body.setAttribute('aria-busy', value);

// Icons are SVG because many fonts lack the glyphs.
const DOT = '<circle r="2.5" fill="currentColor"/>';
const TURN = '<path d="M5-2A5.5 5.5 0 1 0 5 3M5.5-6V-1.5H1"/>';
export const ICONS = {
  deliver: DOT,
  action: DOT,
  input: '<path d="M-4-5L5 0L-4 5Z"/>',
  timeout: '<circle r="6"/><path d="M0-3.5V0L2.5 1.8M-2-8H2"/>',
  tick: '<path d="M-5 0L-1 4L6-5"/>',
  crash: '<path d="M-5-5L5 5M5-5L-5 5"/>',
  restart: TURN,
  wiped: TURN,
  drop: '<circle r="5.5"/><path d="M-4 4L4-4"/>',
  duplicate: '<path d="M-6-6H2V2H-6ZM-2-2H6V6H-2Z"/>',
  fault: '<path d="M2-7L-4 1H4L-2 7"/>',
  log: '<path d="M-4-4H4M-4 0H4M-4 4H1"/>',
};
export const icon = kind => `<svg class="icon" viewBox="-8.5 -8.5 17 17">${ICONS[kind]}</svg>`;
