//! Tests the `play` page in a browser. They fail without Chromium, whose path `CHROMIUM` may give.
//!
//! The page's time passes only while a test waits for something (`time.js`), so a failure repeats.

mod addresses;
mod chromium;
mod firefox;
mod layout;
mod live;
mod moments;
mod playground;
mod programs;
mod random;
mod searches;
mod stage;
mod strings;
mod traces;

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde_json::{Value, json};
use test_support::deadline::TimedReader;

use self::chromium::Chromium;
use super::parse_json;

const SPLITBRAIN: &str = env!("CARGO_BIN_EXE_splitbrain");
/// How long a test waits for the page.
const TIMEOUT_SECONDS: u32 = 30;

const FILE: &str = "counterexamples/raft-forgot-vote.json";
const IS_VIOLATED: &str = "violations[0]?.name === 'election-safety'";

/// One browser at a time: they take much memory.
static BROWSER_LOCK: Mutex<()> = Mutex::new(());

/// What the tests need of a headless browser.
trait Driver {
    fn navigate(&mut self, address: &str);
    /// Returns the value of an expression on the page, or that of its promise.
    fn evaluate(&mut self, expression: &str) -> Result<Value, Value>;
    fn press(&mut self, key: &str);
    /// Clicks once or twice, and holds the button for some time.
    fn click_at(&mut self, place: [f64; 2], clicks: u32, held: Duration);
    fn resize(&mut self, width: u32, height: u32);
    /// Opens a file on the page, through its file picker.
    fn upload(&mut self, path: &Path);
    fn prefer_scheme(&mut self, scheme: &str);
    /// Returns the errors of its scripts so far.
    fn errors(&mut self) -> Vec<String>;
}

/// Returns the first result of `attempt`, unless there is none in time.
fn poll<T>(mut attempt: impl FnMut() -> Option<T>) -> Option<T> {
    (0..TIMEOUT_SECONDS * 50).find_map(|_| {
        attempt().or_else(|| {
            std::thread::sleep(Duration::from_millis(20));
            None
        })
    })
}

/// Returns an expression for the visible and enabled button whose name starts with `name`.
fn button(name: &str) -> String {
    format!(
        "[...document.querySelectorAll('button:enabled:not([aria-disabled])')].find(it =>
           it.offsetParent && (it.ariaLabel ?? it.innerText).trim().startsWith({}))",
        json!(name)
    )
}

struct Browser {
    driver: Box<dyn Driver>,
    dir: tempfile::TempDir,
    _guard: MutexGuard<'static, ()>,
}

impl Browser {
    fn start() -> Browser {
        Browser::with(|dir| Box::new(Chromium::start(dir).with_controlled_time()))
    }

    /// Only such a page gets the progress of a search.
    fn in_real_time() -> Browser {
        Browser::with(|dir| Box::new(Chromium::start(dir)))
    }

    fn with(start: fn(&Path) -> Box<dyn Driver>) -> Browser {
        let guard = BROWSER_LOCK.lock().unwrap_or_else(PoisonError::into_inner);
        let dir = tempfile::tempdir().expect("a folder");
        let mut browser = Browser { driver: start(dir.path()), dir, _guard: guard };
        browser.resize(1366, 768);
        browser
    }

    /// Evaluates an expression on the page, and answers the page's requests. It can use what the
    /// page's modules export.
    fn eval(&mut self, expression: &str) -> Value {
        self.peek(&format!("(window.time?.during ?? (it => it))({expression})"))
    }

    /// Like `eval`, but the requests remain unanswered.
    fn peek(&mut self, expression: &str) -> Value {
        self.driver.evaluate(expression).unwrap_or_else(|error| panic!("{expression}: {error}"))
    }

    /// Returns the visible text of the element with this id.
    fn text(&mut self, id: &str) -> String {
        self.eval(&format!("$('{id}').innerText")).as_str().expect("text").to_string()
    }

    /// Waits until a condition holds and the page has been drawn.
    fn wait_until(&mut self, condition: &str) {
        let expose = include_str!("browser/expose.js").trim_end().trim_end_matches(';');
        // The condition may fail while the page loads, or before its time has come.
        let holds = format!("() => {{ try {{ return !isBusy() && !!({condition}) }} catch {{}} }}");
        let expression =
            format!("{expose}.then(() => (window.time?.until ?? (it => it()))({holds}))");
        if poll(|| self.driver.evaluate(&expression).ok().filter(|it| *it == true)).is_none() {
            let page = self.eval("location.href + '\\n' + document.body?.innerText");
            let (page, errors) = (page.as_str().unwrap_or_default(), self.driver.errors());
            panic!("it never came to this: {condition}\n{page}\n{errors:#?}");
        }
    }

    /// Waits until the element with this id has a text.
    fn wait_for(&mut self, id: &str, text: &str) {
        let element = format!("$('{id}')");
        self.wait_until(&format!(
            "{element}.checkVisibility() && {element}.innerText.includes({})",
            json!(text)
        ));
    }

    /// Opens a page, and shows its diagram.
    fn open(&mut self, address: &str) {
        self.open_stage(address);
        if self.eval("isStage()") == true {
            self.press("s");
        }
        self.wait_until("scene");
    }

    /// Opens a page, which shows the stage unless it has a saved trace.
    fn open_stage(&mut self, address: &str) {
        // Another fragment alone would load nothing.
        self.driver.navigate("about:blank");
        self.driver.navigate(address);
        self.wait_until("isPainted");
    }

    /// Returns the address, once the page has written it.
    fn address(&mut self) -> String {
        self.wait_until("isAddressWritten()");
        self.eval("location.href").as_str().expect("an address").to_string()
    }

    fn resize(&mut self, width: u32, height: u32) {
        self.driver.resize(width, height);
        self.peek("window.time?.draw()");
    }

    fn press(&mut self, key: &str) {
        self.driver.press(key);
    }

    /// Presses a key that leads to that step.
    fn press_to_step(&mut self, key: &str, step: usize) {
        self.press(key);
        self.wait_until(&format!("at === {step}"));
    }

    /// Waits for an enabled button whose name starts with `name`, and presses it with the keyboard.
    fn activate(&mut self, name: &str) {
        self.wait_until(&button(name));
        self.eval(&format!("{}.focus()", button(name)));
        self.press("Enter");
        self.wait_until("true");
    }

    /// Waits for the element that an expression finds, and returns its centre.
    fn centre_of(&mut self, element: &str) -> [f64; 2] {
        self.wait_until(element);
        let centre = self.eval(&format!(
            "(it => {{ it.scrollIntoView({{ block: 'nearest' }}); const box = it.getBoundingClientRect();
               return [box.x + box.width / 2, box.y + box.height / 2] }})({element})"
        ));
        serde_json::from_value(centre).expect("a point")
    }

    /// Waits for an enabled button whose name starts with `name`, and clicks on it with the mouse.
    fn click(&mut self, name: &str) {
        self.click_times(name, 1);
    }

    fn click_times(&mut self, name: &str, clicks: u32) {
        let centre = self.centre_of(&button(name));
        self.driver.click_at(centre, clicks, Duration::ZERO);
        self.wait_until("true");
    }

    /// Picks a scenario, a bug, a number of nodes or the speed.
    fn select(&mut self, list: &str, value: &str) {
        let list = format!("document.querySelector('select[name={list}], select#{list}')");
        self.wait_until(&list);
        self.eval(&format!(
            "Object.assign({list}, {{ value: '{value}' }}).dispatchEvent(new Event('change', {{ bubbles: true }}))"
        ));
        self.wait_until("true");
    }

    /// Clicks on a button that saves a file, and waits for it.
    fn download(&mut self, button: &str, name: &str) -> PathBuf {
        let path = self.dir.path().join(name);
        let _ = std::fs::remove_file(&path);
        self.eval(&format!("$('{button}').click()"));
        let saved = poll(|| path.metadata().ok().filter(|it| it.len() > 0));
        assert!(saved.is_some(), "{name} was not saved: {}", self.text("note"));
        path
    }

    /// Writes a file, and opens it on the page.
    fn upload(&mut self, name: &str, content: &[u8]) {
        let path = self.dir.path().join(name);
        std::fs::write(&path, content).expect("a file");
        self.driver.upload(&path);
    }

    fn assert_no_errors(mut self) {
        assert_eq!(self.driver.errors(), [""; 0]);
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
