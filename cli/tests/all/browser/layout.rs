//! What the page shows, and where.

use serde_json::json;

use super::{Browser, Server};

/// Finds labels and banners that touch an arrow, an arrowhead or a loop's bracket, and banners that
/// cut off their text.
pub(super) const HIDDEN: &str = "(() => {
  const lines = [...document.querySelectorAll('.arrow > *, #loop')].map(it => it.getBoundingClientRect());
  if (!lines.length) return ['there are no arrows'];
  return [...document.querySelectorAll('.said, .band, .expansion, .number')].filter(it => {
    const { left, right, top, bottom } = it.getBoundingClientRect();
    return lines.some(line => line.left < right && left < line.right && line.top < bottom && top < line.bottom)
      || it.matches('.band') && (it.scrollWidth > it.clientWidth || it.scrollHeight > it.clientHeight);
  }).map(it => it.innerText);
})()";

/// The index, the term and the status of each entry on each card.
const LOGS: &str =
    "[...$('cards').children].map(card => [...card.querySelectorAll('.cell:not(.absent)')]
  .map(it => [it.previousSibling.innerText, it.innerText, it.matches('.committed')]))";

/// The numbers of the steps that the bracket spans.
const BRACKETED: &str = "[...document.querySelectorAll('.number')].filter(it => {
  const number = it.getBoundingClientRect(), bracket = $('loop').getBoundingClientRect();
  return bracket.top < number.bottom && number.top < bracket.bottom;
}).map(it => +it.innerText)";

fn open_at_end(browser: &mut Browser, name: &str) -> Server {
    let server = Server::start(&format!("counterexamples/{name}.json"));
    browser.open(&format!("{}#end", server.1));
    assert_eq!(browser.eval(HIDDEN), json!([]), "{name}");
    assert_eq!(browser.eval(OVERFLOW), json!([]), "{name}");
    server
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn saved_traces_show_their_logs_messages_and_loops() {
    let mut browser = Browser::start();
    let _server = open_at_end(&mut browser, "raft-commit-old-term");
    browser.wait_until("at === 20 && $('menu').hidden && !$('past').scrollTop");
    let logs = json!([[["1", "1", true]], [["1", "2", false]], [["1", "1", false]]]);
    assert_eq!(browser.eval(LOGS), logs);
    assert_readable(&mut browser);
    let page = browser.download("page", "raft-commit-old-term.html");
    browser.open(&format!("file://{}#17", page.display()));
    browser.press("e");
    browser.wait_until(
        r"document.querySelector('.expansion').innerText.replace(/\s/g, '')
            .includes(printed(view.steps[16].in_full.subject).replace(/\s/g, ''))",
    );
    assert_eq!(browser.eval(HIDDEN), json!([]));
    browser.press_to_step("End", 20);
    assert_eq!(browser.eval(LOGS), logs);

    let _server = open_at_end(&mut browser, "raft_extensions-snapshot-truncates-suffix");
    browser.wait_until("document.querySelector('.snapshot').previousSibling.innerText === '≤2'");

    let _server = open_at_end(&mut browser, "replicated_lock-renew-without-log");
    let rows = "document.querySelectorAll('[data-expand^=step]').length";
    browser.wait_until(&format!("view.folds.length && {rows} < at - 5"));
    browser.eval("view.folds.forEach(it => document.querySelector(`[data-expand=fold-${it.first}]`).click())");
    browser.wait_until(&format!("{rows} === at"));

    let (play, codes) = crate::long_runs::player(30);
    std::fs::write(&page, play.page(&codes.join("."))).expect("a file");
    browser.open(&format!("file://{}#end", page.display()));
    let log = |commit| Vec::from_iter((23..=30).map(|at| (at.to_string(), "1", at <= commit)));
    assert_eq!(browser.eval(LOGS), json!([log(30), log(29), []]));

    let _server = open_at_end(&mut browser, "paxos-same-ballot-again");
    assert_eq!(browser.eval(BRACKETED), json!([8, 9, 10, 11]));
    browser.press("m");
    browser.wait_until("!$('menu').hidden && options.length");
    let lost =
        browser.eval("options.map(it => nameOf(it.subject)).filter(it => /^Promise/.test(it))");
    assert_eq!(lost, json!([]));
    assert_readable(&mut browser);
    browser.assert_no_errors();
}

/// Takes thirty steps, one after the other at each node if it can, and faults within the bounds.
const THIRTY_STEPS: &str = "(async () => {
  while (at < 30) {
    const does = options.filter(it => !it.beyond && !isIdle(it)), all = does.length ? does : options;
    await go([...run, (all.find(it => it.node === at % view.nodes.length) ?? all[0]).code], at + 1);
  }
})()";

/// Finds elements that overflow the window or their column, and unreadable headings.
const OVERFLOW: &str = "[
  ...['header', 'main', 'aside', '#past', '#menu'].map(it => document.querySelector(it))
    .filter(it => it.scrollWidth > it.clientWidth + 1).map(it => `${it.tagName} ${it.id} ${it.scrollWidth} > ${it.clientWidth}`),
  ...[...document.querySelectorAll('header button, .card, .option, .said, .band, aside button')].filter(it => {
    const { left, right } = it.getBoundingClientRect();
    return it.offsetParent && (left < 0 || right > innerWidth + 1);
  }).map(it => `${it.className} ${it.innerText}`),
  ...document.documentElement.scrollHeight > innerHeight ? ['the page scrolls'] : [],
]";

/// Finds text with too little contrast (WCAG 2.2, 1.4.3). It compares only lightness,
/// so that the result also holds in greyscale.
const LOW_CONTRAST: &str = "(() => {
  const read = text => {
    const numbers = text.match(/[\\d.]+/g).map(Number), unit = text.startsWith('color(') ? 1 : 255;
    return [...numbers.slice(0, 3).map(it => it / unit), numbers[3] ?? 1];
  };
  const over = ([r, g, b, a], below) => [r, g, b].map((it, i) => it * a + below[i] * (1 - a));
  const behind = it => {
    const colour = read(getComputedStyle(it).backgroundColor);
    return colour[3] === 1 ? colour.slice(0, 3) : over(colour, it.parentElement ? behind(it.parentElement) : [1, 1, 1]);
  };
  const light = rgb => rgb.map(it => it <= .04045 ? it / 12.92 : ((it + .055) / 1.055) ** 2.4)
    .reduce((sum, it, i) => sum + it * [.2126, .7152, .0722][i], 0);
  const pale = [];
  for (const it of document.querySelectorAll('body *')) {
    const own = [...it.childNodes].some(node => node.nodeType === 3 && node.data.trim());
    if (!own || !it.checkVisibility() || it.closest('svg, script, style, :disabled')) continue;
    const below = behind(it), both = [light(over(read(getComputedStyle(it).color), below)), light(below)];
    const contrast = (Math.max(...both) + .05) / (Math.min(...both) + .05);
    if (contrast < 4.5) pale.push(`${contrast.toFixed(1)} ${it.className} ${it.textContent}`);
  }
  return [...new Set(pale)];
})()";

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn large_trace_has_no_overflow_or_low_contrast() {
    let mut browser = Browser::start();
    let server = Server::start("raft --scenario election --nodes 5");
    browser.open(&server.1);
    browser.eval(THIRTY_STEPS);
    for (width, height) in [(1366, 768), (1920, 1080)] {
        browser.resize(width, height);
        assert_eq!(browser.eval(OVERFLOW), json!([]), "{width} × {height}");
        assert_eq!(browser.eval(HIDDEN), json!([]), "{width} × {height}");
    }
    assert_readable(&mut browser);
    browser.assert_no_errors();
}

pub(super) fn assert_readable(browser: &mut Browser) {
    for scheme in ["dark", "light"] {
        browser.driver.prefer_scheme(scheme);
        assert_eq!(browser.eval(LOW_CONTRAST), json!([]), "{scheme}");
    }
}
