// Parses and formats values, as the protocol prints them.

const $ = id => document.getElementById(id);
// A string or a character. A long string is cut off by an ellipsis.
const STRING = /"(?:[^"\\]|\\.)*(?:"|\\?…$)|'(?:[^'\\]|\\.)'/.source;
// Like `replace` with a global pattern, but leaves strings alone.
const replaceOutside = (text, pattern, replacement) => text.replace(new RegExp(`(${STRING})|${pattern.source}`, 'g'), (all, string, ...parts) => string ?? replacement(all, ...parts));
// Like `split`, but not within strings. `Debug` escapes the null character.
const splitOutside = (text, pattern) => replaceOutside(text, pattern, () => '\0').split('\0');
// HTML would collapse the spaces in a string.
const esc = text => String(text).replace(new RegExp(STRING, 'g'), string => string.replace(/ (?= )/g, '\u00a0')).replace(/[&<>"]/g, c => `&#${c.charCodeAt()};`);
// Sets the content of an element, but keeps the elements in it, which may have the focus or be under the pointer.
function patch(element, html) {
  const update = (old, next) => {
    const children = [...next.childNodes];
    while (old.childNodes.length > children.length) old.lastChild.remove();
    children.forEach((child, k) => {
      const known = old.childNodes[k];
      if (!known) return old.append(child);
      if (known.isEqualNode(child)) return;
      if (known.nodeName !== child.nodeName || !child.attributes) return known.replaceWith(child);
      for (const name of known.getAttributeNames()) if (!child.hasAttribute(name)) known.removeAttribute(name);
      for (const { name, value } of child.attributes) known.setAttribute(name, value);
      update(known, child);
    });
  };
  update(element, Object.assign(document.createElement('template'), { innerHTML: html }).content);
}

const TOKEN = new RegExp(`${STRING}|\\w+|.`, 'gs'), OPENS = /^[([{]$/, CLOSES = /^[)\]}]$/;

// Splits a text into tokens and bracketed groups. Each item of a group is again such a list.
function groups(text) {
  const stack = [{ items: [[]] }];
  for (const token of text.match(TOKEN) ?? []) {
    const group = stack.at(-1);
    if (OPENS.test(token)) {
      stack.push({ open: token, close: '', items: [[]] });
      group.items.at(-1).push(stack.at(-1));
    } else if (group.open && CLOSES.test(token)) stack.pop().close = token;
    else if (group.open && token === ',') group.items.push([]);
    else group.items.at(-1).push(token);
  }
  return stack[0].items[0];
}
// The inverse of `groups`. Below `depth`, all but the shortest groups become an ellipsis.
function joined(parts, depth = Infinity) {
  return parts.map(part => {
    if (!part.open) return part;
    const isWrapper = part.open === '(' && part.items.length === 1;
    const inner = part.items.map(item => joined(item, isWrapper ? depth : depth - 1)).join(',');
    const ellipsis = part.open === '[' && part.items.length > 1 ? `… ×${part.items.length}` : '…';
    return part.open + (depth > 0 || inner.length < 4 ? inner : ellipsis) + part.close;
  }).join('');
}
// Folds the innermost groups until the text fits, but keeps the outermost ones.
function folded(text, width) {
  const parts = groups(text);
  for (let depth = 6; depth && text.length > width; depth--) text = joined(parts, depth);
  return text;
}
// Puts each item of a long group on its own line.
function indented(parts, width, indent = '') {
  return parts.map(part => {
    const flat = joined([part]);
    if (!part.open || indent.length + flat.length <= width) return flat;
    if (part.items.length === 1) return part.open + indented(part.items[0], width, indent) + part.close;
    const items = part.items.map(item => `${indent}  ${indented(item, width, indent + '  ').trim()}`);
    return `${part.open}\n${items.join(',\n')}\n${indent}${part.close}`;
  }).join('');
}
const block = (text, width = 48) => `<pre>${esc(indented(groups(text), width))}</pre>`;

// `Vote { term: 1, granted: true }` has a name and fields, and a list has fields without names; anything else is
// only a name. `Leader(Leader { … })` is unwrapped.
function parse(text) {
  text = text.replace(/^(\w+)\((\1\b.*)\)$/s, '$2');
  const parts = groups(text), last = parts.pop(), name = joined(parts).trim();
  if (!last?.close || !/^[\w:]*$/.test(name)) return { name: text, fields: [] };
  const items = last.items.map(item => joined(item).trim()).filter(Boolean);
  return { name, fields: items.map(item => /^(\w+): (.*)$/s.exec(item)?.slice(1) ?? ['', item]) };
}
const isTransitionSystem = () => view.nodes[0] === '';
// Nodes print themselves as n0, n1, …, but real programs use their host names.
const nodeName = (id, i) => !view.runs_programs && view.nodes[i] || id;
const plain = text => replaceOutside(String(text), /\bn(\d+)\b/, nodeName);
// Reasons already use node names, except inside vector clocks.
const named = reason => replaceOutside(reason, /(?<=:)n(\d+)\b|\bn(\d+)(?=:\w)/, (all, i, k) => nodeName(all, i ?? k));
// Named fields that are empty can be hidden. Zero does not count as empty.
const isMissing = (key, value) => key && /^(None|\[\]|\{\})$/.test(value);

const short = (value, width) => folded(plain(value.replace(/^Some\((.*)\)$/s, '$1')), width);

// Like `short`, but a long list or map keeps its last items, which are the newest.
function latest(value, width) {
  const text = short(value, Infinity), [group, ...rest] = groups(text);
  if (text.length <= width || rest.length || !group.open || group.open === '(') return folded(text, width);
  const items = group.items.map(item => joined(item).trim()), kept = [items.pop()];
  while (items.length && [...kept, items.at(-1)].join(', ').length < width - 12) kept.unshift(items.pop());
  return group.open + [...items.length ? [items[0].startsWith('…') ? 'earlier ones' : `${items.length} more`] : [], ...kept].join(', ') + group.close;
}

// A ballot is a round and a node, `2.n1`; of anything larger only the number counts. A badge cannot stand for a string.
function epochOf(value) {
  const number = value?.match(/(?<![\w.])\d+/)?.[0];
  if (number === undefined || new RegExp(STRING).test(value)) return;
  const node = +number && /^\d+\.n(\d+)$/.exec(value)?.[1];
  return { text: node ? plain(value) : number, hue: node ? 3 * number + +node : +number };
}
function epochIn(fields) {
  for (const name of view.highlights.epochs) {
    const epoch = epochOf(fields.find(([key]) => key === name)?.[1]);
    if (epoch) return { ...epoch, name };
  }
}
const colour = epoch => `--c:var(--e${epoch?.hue ? (epoch.hue - 1) % 5 + 1 : 0})`;
const badge = epoch => epoch ? `<span class="epoch" style="${colour(epoch)}">${esc(epoch.text)}</span>` : '';

// Splits a message into its epoch, which is shown as a badge, and the remaining text.
function brief(text) {
  const { name, fields } = parse(text), epoch = epochIn(fields);
  if (name && fields.length === 1 && !fields[0][0]) {
    const inner = brief(fields[0][1]);
    if (inner.epoch) return { epoch: inner.epoch, text: `${name}(${inner.text})` };
  }
  if (!epoch) return { text: plain(text) };
  const rest = fields.filter(([key, value]) => key !== epoch.name || plain(value) !== epoch.text);
  return { epoch, text: plain(rest.length ? `${name} { ${rest.map(field => field.join(': ')).join(', ')} }` : name) };
}
// Removes `Some`, and names the term of a log's entry.
const withoutTypes = text => replaceOutside(replaceOutside(text, new RegExp(`\\bSome\\(((?:${STRING}|[^()"])*)\\)`), (_, value) => value),
  /\(([A-Z]\w*)\((\d+)\), /, (_, name, number) => `(${name.toLowerCase()} ${number}, `);
// Shortens a message of a protocol that has views. Its collections are its payload, so other fields give way first.
function withPayload(text, width) {
  const { name, fields } = parse(text), isPayload = ([, value]) => /^[[{]./.test(value) && value.length > 2;
  if (text.length <= width || !name || !fields.every(([key]) => key) || !fields.some(isPayload)) return text;
  const kept = fields.filter(isPayload).map(([key, value]) => `${key}: ${latest(value, Math.max(20, width - name.length - key.length - 8))}`);
  for (const field of fields.filter(it => !isPayload(it))) if (`${name} { ${kept.join(', ')}, ${field.join(': ')} }`.length <= width) kept.push(field.join(': '));
  return `${name} { ${kept.join(', ')} }`;
}
// Returns a value as HTML, with its fields in a lighter style than its name.
function styled(text, width) {
  const [, name, fields] = /^(.*?)(\{ .*)?$/s.exec(folded(text, width));
  return esc(name) + (fields ? `<i>${esc(fields)}</i>` : '');
}
