//! Tests the `play` page in a browser. Without Chromium, they are skipped with a message.
//! `CHROMIUM` names a browser that must exist.

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::{Value, json};

const SPLITBRAIN: &str = env!("CARGO_BIN_EXE_splitbrain");
/// How long a test waits for the page.
const PATIENCE: u32 = 30;

/// One browser at a time: they take much memory.
static TURN: Mutex<()> = Mutex::new(());

/// A headless browser, driven over pipes by its debugging protocol.
struct Browser {
    process: Child,
    to: ChildStdin,
    from: BufReader<ChildStdout>,
    session: Option<String>,
    calls: u64,
    /// The errors of its scripts.
    errors: Vec<String>,
    folder: tempfile::TempDir,
    _turn: MutexGuard<'static, ()>,
}

/// The browser to use, if there is one.
fn chromium() -> Option<String> {
    let answers = |name: &&str| {
        let mut version = Command::new(name);
        version.arg("--version").stdout(Stdio::null()).stderr(Stdio::null());
        version.status().is_ok_and(|status| status.success())
    };
    if let Ok(named) = std::env::var("CHROMIUM") {
        assert!(answers(&named.as_str()), "CHROMIUM names no browser: {named}");
        return Some(named);
    }
    ["chromium", "chromium-browser", "google-chrome"]
        .iter()
        .find(|it| answers(it))
        .map(|it| it.to_string())
}

impl Browser {
    /// Starts a browser, or reports that `test` is skipped.
    fn start(test: &str) -> Option<Browser> {
        let Some(chromium) = chromium() else {
            // Bypass the test harness, which hides the output of passing tests.
            let _ = writeln!(std::io::stderr(), "skipped, because there is no Chromium: {test}");
            return None;
        };
        let turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        let folder = tempfile::tempdir().expect("a folder");
        // It reads from file 3 and writes to file 4.
        let script = r#"exec "$0" "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1"#;
        let mut process = Command::new("sh")
            .args(["-c", script, &chromium, "--headless", "--remote-debugging-pipe"])
            .args(["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run"])
            // Keep it from contacting other hosts.
            .args(["--disable-background-networking", "--disable-component-update"])
            .arg("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
            .arg(format!("--user-data-dir={}", folder.path().join("profile").display()))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a browser");
        let to = process.stdin.take().expect("a pipe");
        let from = BufReader::new(process.stdout.take().expect("a pipe"));
        let (session, errors) = (None, Vec::new());
        let mut browser =
            Browser { process, to, from, session, calls: 0, errors, folder, _turn: turn };
        let target = browser.call("Target.createTarget", json!({ "url": "about:blank" }));
        let attached = json!({ "targetId": target["targetId"], "flatten": true });
        let attached = browser.call("Target.attachToTarget", attached);
        let downloads = json!({ "behavior": "allow", "downloadPath": browser.folder.path() });
        browser.call("Browser.setDownloadBehavior", downloads);
        browser.session = attached["sessionId"].as_str().map(str::to_string);
        for domain in ["Runtime.enable", "Log.enable", "Page.enable", "DOM.enable"] {
            browser.call(domain, json!({}));
        }
        browser.size(1366, 768);
        Some(browser)
    }

    /// Calls a method of the protocol, and collects script errors meanwhile.
    fn call(&mut self, method: &str, parameters: Value) -> Value {
        self.calls += 1;
        let mut call = json!({ "id": self.calls, "method": method, "params": parameters });
        if let Some(session) = &self.session {
            call["sessionId"] = json!(session);
        }
        write!(self.to, "{call}\0").expect("it listens");
        loop {
            let mut message = Vec::new();
            self.from.read_until(0, &mut message).expect("it answers");
            let message: Value =
                serde_json::from_slice(message.strip_suffix(b"\0").expect("it runs"))
                    .expect("it speaks JSON");
            match message["method"].as_str() {
                Some("Runtime.exceptionThrown") => self.errors.push(message["params"].to_string()),
                Some("Log.entryAdded") if message["params"]["entry"]["level"] == "error" => {
                    self.errors.push(message["params"].to_string());
                }
                _ => {}
            }
            if message["id"] == self.calls {
                assert!(message["error"].is_null(), "{method}: {message}");
                return message["result"].clone();
            }
        }
    }

    /// Evaluates an expression on the page.
    fn ask(&mut self, expression: &str) -> Value {
        let asked = json!({
            "expression": expression, "awaitPromise": true, "returnByValue": true, "userGesture": true,
        });
        let answer = self.call("Runtime.evaluate", asked);
        assert!(answer["exceptionDetails"].is_null(), "{expression}: {answer}");
        answer["result"]["value"].clone()
    }

    /// Waits until a condition holds and the page has been drawn.
    fn until(&mut self, is_so: &str) {
        let looks = PATIENCE * 50;
        let came = self.ask(&format!(
            "(async () => {{ for (let i = 0; i < {looks}; i++) {{
             try {{ if (document.body.ariaBusy !== 'true' && ({is_so})) return true }} catch {{}}
             await new Promise(go => setTimeout(go, 20)) }} }})()"
        ));
        if came != true {
            let page = self.ask("location.href + '\\n' + document.body?.innerText");
            panic!("it never came to this: {is_so}\n{}", page.as_str().unwrap_or_default());
        }
    }

    fn open(&mut self, address: &str) {
        // Another fragment alone would load nothing.
        self.call("Page.navigate", json!({ "url": "about:blank" }));
        self.call("Page.navigate", json!({ "url": address }));
        self.until("view && view.way.length === at");
    }

    fn size(&mut self, width: u32, height: u32) {
        let size =
            json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.call("Emulation.setDeviceMetricsOverride", size);
    }

    fn press(&mut self, key: &str) {
        let text = if key == "Enter" { "\r" } else { "" };
        let code = if key == "Enter" { 13 } else { 0 };
        for kind in ["keyDown", "keyUp"] {
            let text = if kind == "keyDown" { text } else { "" };
            let event =
                json!({ "type": kind, "key": key, "text": text, "windowsVirtualKeyCode": code });
            self.call("Input.dispatchKeyEvent", event);
        }
    }

    /// Presses a key that leads to that step.
    fn go(&mut self, key: &str, step: usize) {
        self.press(key);
        self.until(&format!("at === {step} && view.way.length === {step}"));
    }

    /// Clicks on a button that saves a file, and waits for it.
    fn saved(&mut self, button: &str, name: &str) -> PathBuf {
        let path = self.folder.path().join(name);
        let _ = std::fs::remove_file(&path);
        self.ask(&format!("$('{button}').click()"));
        for _ in 0..PATIENCE * 50 {
            if path.exists() {
                return path;
            }
            std::thread::sleep(std::time::Duration::from_millis(20));
        }
        panic!("{name} was not saved: {}", self.ask("$('note').textContent"));
    }

    /// Opens a file on the page, through its file picker.
    fn pick(&mut self, path: &Path) {
        let input = json!({ "expression": "$('file')" });
        let input = self.call("Runtime.evaluate", input)["result"]["objectId"].clone();
        self.call("DOM.setFileInputFiles", json!({ "files": [path], "objectId": input }));
    }

    fn ends_without_errors(self) {
        assert!(self.errors.is_empty(), "{:#?}", self.errors);
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// A `splitbrain play` process that is stopped on drop.
struct Server(Child, String);

impl Server {
    fn of(arguments: &str) -> Server {
        let mut play = Command::new(SPLITBRAIN);
        play.arg("play").args(arguments.split(' ')).args(["--no-open", "--json"]);
        play.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
        let mut process = play.stdout(Stdio::piped()).spawn().expect("the command");
        let mut message = String::new();
        let mut out = BufReader::new(process.stdout.take().expect("a pipe"));
        while out.read_line(&mut message).expect("text") > 0 && !message.ends_with("}\n") {}
        let message: Value = serde_json::from_str(&message).expect("JSON");
        Server(process, message["address"].as_str().expect("an address").to_string())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

const FILE: &str = "counterexamples/raft-forgot-vote.json";
const BROKEN: &str = "view.steps.at(-1)?.broken[0]?.[0] === 'election-safety'";

#[test]
fn a_run_is_made_by_keyboard_alone() {
    let Some(mut browser) = Browser::start("a run by keyboard alone") else { return };
    let server = Server::of("raft --scenario election");
    browser.open(&server.1);
    let number_of = |browser: &mut Browser, what: &str| {
        let key = browser
            .ask(&format!("options.find(it => it.key && it.label.startsWith('{what}')).key"));
        key.to_string()
    };
    // A digit takes its option, and so do the arrows and Enter.
    let key = number_of(&mut browser, "timeout Election");
    browser.go(&key, 1);
    browser.press("ArrowRight");
    browser.until("document.activeElement.dataset.code");
    browser.press("ArrowDown");
    browser.press("ArrowUp");
    browser.go("Enter", 2);
    browser.go("Backspace", 1);
    let key = number_of(&mut browser, "deliver RequestVote");
    browser.go(&key, 2);
    let key = number_of(&mut browser, "deliver Vote");
    browser.go(&key, 3);
    browser.until("$('cards').innerText.includes('★ Leader')");
    browser.go("Home", 0);
    browser.go(" ", 1);
    browser.go("End", 3);
    browser.press("w");
    browser.until("$('why').ariaPressed === 'true'");
    // A search can be cancelled, and reports its result.
    browser.ask("void find('leader-elected'); moves.cancel()");
    browser.until("$('note').textContent === 'The search was cancelled.'");
    browser.ask("find('two-leaders-at-once-that-is-no-goal')");
    browser.until("/^No path was found/.test($('note').textContent)");
    browser.ends_without_errors();
}

#[test]
fn a_link_a_file_and_a_recording_lead_there_and_back() {
    if !super::thorough() {
        return;
    }
    let Some(mut browser) = Browser::start("link, file and recording") else { return };
    let server = Server::of(FILE);
    browser.open(&server.1);
    browser.until("run.length === 8 && at === 0");
    browser.ask("$('end').click()");
    browser.until(&format!("at === 8 && {BROKEN}"));
    let link = browser.ask("location.href");
    browser.open(link.as_str().expect("an address"));
    browser.until(&format!("at === 8 && {BROKEN}"));

    let file = browser.saved("save", "raft-forgot-vote-election-safety.json");
    let replayed = Command::new(SPLITBRAIN).arg("replay").arg(&file).output().expect("an answer");
    let message = String::from_utf8_lossy(&replayed.stdout);
    assert!(message.contains("exactly as recorded"), "{message}");

    // The recording needs no server.
    let page = browser.saved("page", "raft-forgot-vote.html");
    drop(server);
    browser.open(&format!("file://{}", page.display()));
    for step in 1..=8 {
        browser.go(" ", step);
    }
    browser.until(&format!("{BROKEN} && $('sheet').innerText.includes('Here is the bug')"));
    browser.go("Backspace", 7);
    browser.until("!view.steps.at(-1).broken.length");

    // Both open on a server that plays another scenario.
    let server = Server::of("paxos");
    for path in [&file, &page] {
        browser.open(&server.1);
        browser.pick(path);
        browser.until("view.model === 'raft' && run.length === 8");
        browser.go("End", 8);
        browser.until(BROKEN);
        browser.ask("history.go(-1)");
        browser.until("view.model === 'paxos'");
    }
    browser.ends_without_errors();
}

#[test]
fn a_run_that_does_not_recover_is_shown_to_where_it_repeats() {
    if !super::thorough() {
        return;
    }
    let Some(mut browser) = Browser::start("a run that does not recover") else { return };
    let server = Server::of("counterexamples/primary_backup-transfer-once.json");
    browser.open(&server.1);
    browser.until("run.length === 9 && at === 0");
    browser.go(" ", 1);
    browser.until("!view.remarks.length");
    browser.go(" ", 2);
    // The third step loses the message in flight.
    browser.go(" ", 3);
    browser
        .until("$('sheet').innerText.includes('faults stop') && !view.steps.at(-1).broken.length");
    let end = "$('sheet').innerText.includes('and again from step 5')
               && view.steps.at(-1).broken[0][0] === 'recovers'";
    browser.go("End", 9);
    browser.until(end);
    let file = browser.saved("save", "primary_backup-transfer-once-recovers.json");
    let replayed = Command::new(SPLITBRAIN).arg("replay").arg(&file).output().expect("an answer");
    let message = String::from_utf8_lossy(&replayed.stdout);
    assert!(message.contains("exactly as recorded"), "{message}");

    let page = browser.saved("page", "primary_backup-transfer-once.html");
    browser.open(&format!("file://{}", page.display()));
    browser.go("End", 9);
    browser.until(end);
    browser.go("Backspace", 8);
    browser.until("!view.steps.at(-1).broken.length");

    // A search finds it, too.
    let server = Server::of("primary_backup --scenario reboot --bug transfer-once");
    browser.open(&server.1);
    browser.ask("find('recovers')");
    browser.until("run.length === 9 && at === 0");
    browser.go("End", 9);
    browser.until(end);
    browser.ends_without_errors();
}

#[test]
fn a_stale_link_goes_as_far_as_it_fits() {
    if !super::thorough() {
        return;
    }
    let Some(mut browser) = Browser::start("a stale link") else { return };
    let server = Server::of("raft --scenario election");
    browser.open(&server.1);
    let first = browser.ask("options[0].code");
    let link = format!("{}#{}.999z.0a", server.1, first.as_str().expect("a code"));
    browser.open(&link);
    browser.until("at === 1 && /only up to step 1/.test($('note').textContent)");
    browser.ends_without_errors();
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
const PALE: &str = "(() => {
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
fn five_nodes_and_thirty_steps_fit_and_are_read_in_dark_light_and_grey() {
    if !super::thorough() {
        return;
    }
    let Some(mut browser) = Browser::start("sizes and colours") else { return };
    let server = Server::of("raft --scenario election --nodes 5");
    browser.open(&server.1);
    browser.ask(THIRTY_STEPS);
    for (width, height) in [(1366, 768), (1920, 1080)] {
        browser.size(width, height);
        browser.ask("new Promise(go => requestAnimationFrame(() => setTimeout(go)))");
        assert_eq!(browser.ask(OVERFLOW), json!([]), "{width} × {height}");
    }
    for scheme in ["dark", "light"] {
        let features = json!([{ "name": "prefers-color-scheme", "value": scheme }]);
        browser.call("Emulation.setEmulatedMedia", json!({ "features": features }));
        assert_eq!(browser.ask(PALE), json!([]), "{scheme}");
    }
    browser.ends_without_errors();
}
