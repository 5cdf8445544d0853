//! Tests the `play` page in a browser. They fail without Chromium, whose path `CHROMIUM` may give.

mod layout;
mod live;
mod playground;
mod programs;
mod stage;
mod strings;

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::{Value, json};
use test_support::deadline::{TimedCommand, TimedReader};
use test_support::golden::pin;

use super::{binary, decode, parse_json};

const SPLITBRAIN: &str = env!("CARGO_BIN_EXE_splitbrain");
/// How long a test waits for the page.
const TIMEOUT_SECONDS: u32 = 30;

/// One browser at a time: they take much memory.
static BROWSER_LOCK: Mutex<()> = Mutex::new(());

/// A headless browser, driven over pipes by its debugging protocol.
struct Browser {
    process: Child,
    stdin: ChildStdin,
    stdout: BufReader<TimedReader<ChildStdout>>,
    session: Option<String>,
    calls: u64,
    /// The errors of its scripts.
    errors: Vec<String>,
    dir: tempfile::TempDir,
    _guard: MutexGuard<'static, ()>,
}

/// Returns the browser to use.
fn chromium() -> String {
    let is_installed = |name: &&str| {
        let mut version = Command::new(name);
        version.arg("--version").stdout(Stdio::null()).stderr(Stdio::null());
        version.status_in_time().is_ok_and(|status| status.success())
    };
    if let Ok(configured) = std::env::var("CHROMIUM") {
        assert!(is_installed(&configured.as_str()), "CHROMIUM names no browser: {configured}");
        return configured;
    }
    ["chromium", "chromium-browser", "google-chrome"]
        .iter()
        .find(|name| is_installed(name))
        .expect("install Chromium, set CHROMIUM, or pass `-- --skip browser::`")
        .to_string()
}

impl Browser {
    fn start() -> Browser {
        let chromium = chromium();
        let guard = BROWSER_LOCK.lock().unwrap_or_else(PoisonError::into_inner);
        let dir = tempfile::tempdir().expect("a folder");
        // It reads from file 3 and writes to file 4.
        let script = r#"exec "$0" "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1"#;
        let mut process = Command::new("sh")
            .args(["-c", script, &chromium, "--headless", "--remote-debugging-pipe"])
            .args(["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run"])
            // Keep it from contacting other hosts.
            .args(["--disable-background-networking", "--disable-component-update"])
            .arg("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
            .arg(format!("--user-data-dir={}", dir.path().join("profile").display()))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a browser");
        let stdin = process.stdin.take().expect("a pipe");
        let stdout = BufReader::new(TimedReader::new(process.stdout.take().expect("a pipe")));
        let session = None;
        let errors = Vec::new();
        let mut browser =
            Browser { process, stdin, stdout, session, calls: 0, errors, dir, _guard: guard };
        let target = browser.call("Target.createTarget", json!({ "url": "about:blank" }));
        let attached = json!({ "targetId": target["targetId"], "flatten": true });
        let attached = browser.call("Target.attachToTarget", attached);
        let downloads = json!({ "behavior": "allow", "downloadPath": browser.dir.path() });
        browser.call("Browser.setDownloadBehavior", downloads);
        browser.session = attached["sessionId"].as_str().map(str::to_string);
        for domain in ["Runtime.enable", "Log.enable", "Page.enable", "DOM.enable"] {
            browser.call(domain, json!({}));
        }
        browser.resize(1366, 768);
        browser
    }

    /// Calls a method of the protocol, and collects script errors meanwhile.
    fn call(&mut self, method: &str, parameters: Value) -> Value {
        self.try_call(method, parameters).unwrap_or_else(|error| panic!("{method}: {error}"))
    }

    fn try_call(&mut self, method: &str, parameters: Value) -> Result<Value, Value> {
        self.calls += 1;
        let mut call = json!({ "id": self.calls, "method": method, "params": parameters });
        if let Some(session) = &self.session {
            call["sessionId"] = json!(session);
        }
        write!(self.stdin, "{call}\0").expect("it listens");
        loop {
            let mut message = Vec::new();
            self.stdout.read_until(0, &mut message).expect("it answers");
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
                return message.get("result").cloned().ok_or(message["error"].clone());
            }
        }
    }

    /// Evaluates an expression on the page.
    fn eval(&mut self, expression: &str) -> Value {
        let params = json!({
            "expression": expression, "awaitPromise": true, "returnByValue": true, "userGesture": true,
        });
        let response = self.call("Runtime.evaluate", params);
        assert!(response["exceptionDetails"].is_null(), "{expression}: {response}");
        response["result"]["value"].clone()
    }

    /// Waits until a condition holds and the page has been drawn.
    fn wait_until(&mut self, condition: &str) {
        let polls = TIMEOUT_SECONDS * 50;
        let expression = format!(
            "(async () => {{ for (let i = 0; i < {polls}; i++) {{
             try {{ if (document.body.ariaBusy !== 'true' && ({condition})) return true }} catch {{}}
             await new Promise(go => setTimeout(go, 20)) }} }})()"
        );
        let params = json!({ "expression": expression, "awaitPromise": true, "userGesture": true });
        // After a click on a link, the old page may end during the wait.
        let response = self.try_call("Runtime.evaluate", params.clone());
        let response = response.unwrap_or_else(|_| self.call("Runtime.evaluate", params));
        if response["result"]["value"] != true {
            let page = self.eval("location.href + '\\n' + document.body?.innerText");
            panic!("it never came to this: {condition}\n{}", page.as_str().unwrap_or_default());
        }
    }

    /// Opens a page, and shows its diagram.
    fn open(&mut self, address: &str) {
        self.open_stage(address);
        self.eval("wantsStage = false; live ? seek(at) : paint()");
        self.wait_until("scene");
    }

    /// Opens a page, which shows the stage unless it has a saved trace.
    fn open_stage(&mut self, address: &str) {
        // Another fragment alone would load nothing.
        self.call("Page.navigate", json!({ "url": "about:blank" }));
        self.call("Page.navigate", json!({ "url": address }));
        self.wait_until("isPainted");
    }

    fn resize(&mut self, width: u32, height: u32) {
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
    fn press_to_step(&mut self, key: &str, step: usize) {
        self.press(key);
        self.wait_until(&format!("at === {step} && view.way.length === {step}"));
    }

    /// Clicks on a button that saves a file, and waits for it.
    fn download(&mut self, button: &str, name: &str) -> PathBuf {
        let path = self.dir.path().join(name);
        let _ = std::fs::remove_file(&path);
        self.eval(&format!("$('{button}').click()"));
        for _ in 0..TIMEOUT_SECONDS * 50 {
            if path.exists() {
                return path;
            }
            std::thread::sleep(std::time::Duration::from_millis(20));
        }
        panic!("{name} was not saved: {}", self.eval("$('note').textContent"));
    }

    /// Opens a file on the page, through its file picker.
    fn upload(&mut self, path: &Path) {
        let input = json!({ "expression": "$('file')" });
        let input = self.call("Runtime.evaluate", input)["result"]["objectId"].clone();
        self.call("DOM.setFileInputFiles", json!({ "files": [path], "objectId": input }));
    }

    fn assert_no_errors(self) {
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
    fn start(arguments: &str) -> Server {
        let mut play = Command::new(SPLITBRAIN);
        play.arg("play").args(arguments.split(' ')).args(["--no-open", "--json"]);
        play.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
        let mut process = play.stdout(Stdio::piped()).spawn().expect("the command");
        let mut message = String::new();
        let mut out = BufReader::new(TimedReader::new(process.stdout.take().expect("a pipe")));
        while out.read_line(&mut message).expect("text") > 0 && !message.ends_with("}\n") {}
        let message = parse_json(&message);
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
const IS_VIOLATED: &str = "view.steps.at(-1)?.broken[0]?.[0] === 'election-safety'";

#[test]
#[ignore = "needs Chromium; `.ci/run thorough` runs it"]
fn a_holder_is_marked_only_until_its_lease_ends() {
    let mut browser = Browser::start();
    for (bug, holders) in [("no-fencing", 1), ("clock-skew", 2)] {
        let server = Server::start(&format!("counterexamples/lock-{bug}.json"));
        browser.open(&format!("{}#end", server.1));
        browser.wait_until("at > 0 && at === run.length");
        let most = "Math.max(...frames.map(nodes => nodes.filter(it => it.leads).length))";
        assert_eq!(browser.eval(most), holders, "{bug}");
        assert_eq!(browser.eval("$('cards').innerText.match(/★/g).length"), holders, "{bug}");
        assert_eq!(browser.eval("$('cards').innerText.match(/clock/g).length"), 3, "{bug}");
    }
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run thorough` runs it"]
fn keyboard_navigation_works() {
    let mut browser = Browser::start();
    let server = Server::start("raft --scenario election");
    browser.open(&server.1);
    let key_for = |browser: &mut Browser, label: &str| {
        let key = browser
            .eval(&format!("options.find(it => it.key && it.label.startsWith('{label}')).key"));
        key.to_string()
    };
    // A digit takes its option, and so do the arrows and Enter.
    let key = key_for(&mut browser, "timeout Election");
    browser.press_to_step(&key, 1);
    browser.press("ArrowRight");
    browser.wait_until("document.activeElement.dataset.code");
    browser.press("ArrowDown");
    browser.press("ArrowUp");
    browser.press_to_step("Enter", 2);
    browser.press_to_step("Backspace", 1);
    let key = key_for(&mut browser, "deliver RequestVote");
    browser.press_to_step(&key, 2);
    let key = key_for(&mut browser, "deliver Vote");
    browser.press_to_step(&key, 3);
    browser.wait_until("$('cards').innerText.includes('★ Leader')");
    browser.press_to_step("Home", 0);
    browser.press_to_step(" ", 1);
    browser.press_to_step("End", 3);
    browser.press("w");
    browser.wait_until("$('why').ariaPressed === 'true'");
    // A search can be cancelled, and reports its result.
    browser.eval("Promise.all([find('leader-elected'), moves.cancel()]).then(() => true)");
    pin(&browser.eval("$('note').textContent"));
    browser.eval("find('two-leaders-at-once-that-is-no-goal')");
    pin(&browser.eval("$('note').textContent"));
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run thorough` runs it"]
fn links_files_and_recordings_round_trip() {
    let mut browser = Browser::start();
    let server = Server::start(FILE);
    browser.open(&server.1);
    browser.wait_until("run.length === 8 && at === 0");
    browser.eval("$('end').click()");
    browser.wait_until(&format!("at === 8 && {IS_VIOLATED}"));
    let link = browser.eval("location.href");
    browser.open(link.as_str().expect("an address"));
    browser.wait_until(&format!("at === 8 && {IS_VIOLATED}"));

    let file = browser.download("save", "raft-forgot-vote-election-safety.json");
    let (_, message, _) = decode(binary("replay --json").arg(&file).output_in_time());
    assert!(message.contains(r#""as_recorded": true"#), "{message}");

    // The recording needs no server.
    let page = browser.download("page", "raft-forgot-vote.html");
    drop(server);
    browser.open(&format!("file://{}", page.display()));
    for step in 1..=8 {
        browser.press_to_step(" ", step);
    }
    browser.wait_until(&format!("{IS_VIOLATED} && $('sheet').innerText.includes('⚑')"));
    browser.press_to_step("Backspace", 7);
    browser.wait_until("!view.steps.at(-1).broken.length");

    // Both open on a server that plays another scenario.
    let server = Server::start("paxos");
    for path in [&file, &page] {
        browser.open(&server.1);
        browser.upload(path);
        browser.wait_until("view.model === 'raft' && run.length === 8");
        browser.press_to_step("End", 8);
        browser.wait_until(IS_VIOLATED);
        browser.eval("history.go(-1)");
        browser.wait_until("view.model === 'paxos'");
    }
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run thorough` runs it"]
fn recovery_violation_shows_its_cycle() {
    let mut browser = Browser::start();
    let server = Server::start("counterexamples/primary_backup-transfer-once.json");
    browser.open(&server.1);
    browser.wait_until("run.length === 9 && at === 0");
    browser.press_to_step(" ", 1);
    browser.wait_until("!view.remarks.length");
    browser.press_to_step(" ", 2);
    // The third step loses the message in flight.
    browser.press_to_step(" ", 3);
    browser.wait_until(
        "$('sheet').innerText.includes(view.remarks[0][1]) && !view.steps.at(-1).broken.length",
    );
    let end = "$('sheet').innerText.includes(view.remarks.at(-1)[1])
               && view.remarks.at(-1)[1].includes(' 5')
               && view.steps.at(-1).broken[0][0] === 'recovers'";
    browser.press_to_step("End", 9);
    browser.wait_until(end);
    let file = browser.download("save", "primary_backup-transfer-once-recovers.json");
    let (_, message, _) = decode(binary("replay --json").arg(&file).output_in_time());
    assert!(message.contains(r#""as_recorded": true"#), "{message}");

    let page = browser.download("page", "primary_backup-transfer-once.html");
    browser.open(&format!("file://{}", page.display()));
    browser.press_to_step("End", 9);
    browser.wait_until(end);
    browser.press_to_step("Backspace", 8);
    browser.wait_until("!view.steps.at(-1).broken.length");

    // A search finds it, too.
    let server = Server::start("primary_backup --scenario reboot --bug transfer-once");
    browser.open(&server.1);
    browser.eval("find('recovers')");
    browser.wait_until("run.length === 9 && at === 0");
    browser.press_to_step("End", 9);
    browser.wait_until(end);
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run thorough` runs it"]
fn stale_link_replays_its_valid_prefix() {
    let mut browser = Browser::start();
    let server = Server::start("raft --scenario election");
    browser.open(&server.1);
    let first = browser.eval("options[0].code");
    let link = format!("{}#{}.999z.0a", server.1, first.as_str().expect("a code"));
    browser.open(&link);
    browser.wait_until("at === 1 && / 1:/.test($('note').textContent)");
    browser.assert_no_errors();
}
