//! Drives Firefox by its Marionette protocol, on a loopback port.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};
use test_support::deadline::TimedCommand;

use super::{Driver, TIMEOUT_SECONDS, poll};

pub(super) struct Firefox {
    process: Child,
    socket: BufReader<TcpStream>,
    calls: u64,
    /// The errors of the pages that it has left.
    errors: Vec<String>,
}

impl Firefox {
    /// Starts a browser that resolves no name, and keeps its profile and its downloads in `dir`.
    pub(super) fn start(dir: &Path) -> Firefox {
        let is_installed = |name: &&str| {
            let mut version = Command::new(name);
            version.arg("--version").stdout(Stdio::null()).stderr(Stdio::null());
            version.status_in_time().is_ok_and(|status| status.success())
        };
        let program = ["firefox", "firefox-esr"].into_iter().find(is_installed);

        let profile = dir.join("profile");
        let preferences = [
            ("marionette.port", json!(0)),
            ("network.dns.disabled", json!(true)),
            ("browser.download.folderList", json!(2)),
            ("browser.download.dir", json!(dir)),
            ("browser.download.alwaysOpenPanel", json!(false)),
        ];
        let lines = preferences.map(|(name, value)| format!("user_pref(\"{name}\", {value});\n"));
        std::fs::create_dir(&profile).expect("a folder");
        std::fs::write(profile.join("user.js"), lines.concat()).expect("a file");
        let mut command = Command::new(program.expect("install Firefox"));
        command.args(["--headless", "--marionette", "--no-remote", "--profile"]).arg(&profile);
        command.env("HOME", dir).stdout(Stdio::null()).stderr(Stdio::null());
        let process = command.spawn().expect("a browser");

        let socket = poll(|| {
            let port = std::fs::read_to_string(profile.join("MarionetteActivePort")).ok()?;
            TcpStream::connect((Ipv4Addr::LOCALHOST, port.trim().parse().ok()?)).ok()
        });
        let socket = socket.expect("it listens");
        let timeout = Duration::from_secs(4 * u64::from(TIMEOUT_SECONDS));
        socket.set_read_timeout(Some(timeout)).expect("a timeout");

        let socket = BufReader::new(socket);
        let mut browser = Firefox { process, socket, calls: 0, errors: Vec::new() };
        browser.receive();
        browser.call("NewSession", json!({}));
        browser.call("SetTimeouts", json!({ "script": 3_000 * TIMEOUT_SECONDS }));
        // Its first page allows no scripts.
        browser.call("Navigate", json!({ "url": "about:blank" }));
        browser
    }

    /// Reads a message, which is its length, a colon and JSON.
    fn receive(&mut self) -> Value {
        let mut length = Vec::new();
        self.socket.read_until(b':', &mut length).expect("it answers");
        let length = String::from_utf8_lossy(&length).trim_end_matches(':').parse();
        let mut message = vec![0; length.expect("a length")];
        self.socket.read_exact(&mut message).expect("a whole message");
        serde_json::from_slice(&message).expect("it speaks JSON")
    }

    fn call(&mut self, command: &str, parameters: Value) -> Value {
        self.try_call(command, parameters).unwrap_or_else(|error| panic!("{command}: {error}"))
    }

    fn try_call(&mut self, command: &str, parameters: Value) -> Result<Value, Value> {
        self.calls += 1;
        let call = json!([0, self.calls, format!("WebDriver:{command}"), parameters]).to_string();
        let framed = format!("{}:{call}", call.len());
        self.socket.get_mut().write_all(framed.as_bytes()).expect("it listens");
        let answer = self.receive();
        if answer[2].is_null() { Ok(answer[3]["value"].clone()) } else { Err(answer[2].clone()) }
    }

    fn perform(&mut self, device: &str, actions: &[Value]) {
        let source = json!({ "type": device, "id": device, "actions": actions });
        self.call("PerformActions", json!({ "actions": [source] }));
    }
}

impl Driver for Firefox {
    fn navigate(&mut self, address: &str) {
        self.errors = self.errors();
        self.call("Navigate", json!({ "url": address }));
    }

    fn evaluate(&mut self, expression: &str) -> Result<Value, Value> {
        // Only JSON leaves the page whole.
        let script = "return Promise.resolve(window.eval(arguments[0]))
            .then(value => JSON.stringify(value) ?? 'null')";
        let text =
            self.try_call("ExecuteScript", json!({ "script": script, "args": [expression] }))?;
        serde_json::from_str(text.as_str().unwrap_or_default()).map_err(|_| text)
    }

    fn press(&mut self, key: &str) {
        let value = match key {
            "Backspace" => "\u{e003}",
            "Enter" => "\u{e006}",
            "Escape" => "\u{e00c}",
            "End" => "\u{e010}",
            "Home" => "\u{e011}",
            character => character,
        };
        self.perform("key", &["keyDown", "keyUp"].map(|it| json!({ "type": it, "value": value })));
    }

    fn click_at(&mut self, [x, y]: [f64; 2], clicks: u32, held: Duration) {
        let mut actions = vec![json!({ "type": "pointerMove", "x": x as i64, "y": y as i64 })];
        for _ in 0..clicks {
            actions.push(json!({ "type": "pointerDown", "button": 0 }));
            actions.push(json!({ "type": "pause", "duration": held.as_millis() as u64 }));
            actions.push(json!({ "type": "pointerUp", "button": 0 }));
        }
        self.perform("pointer", &actions);
    }

    fn resize(&mut self, width: u32, height: u32) {
        self.call("SetWindowRect", json!({ "width": width, "height": height }));
    }

    fn upload(&mut self, path: &Path) {
        let input = self.call("FindElement", json!({ "using": "css selector", "value": "#file" }));
        let id = input.as_object().and_then(|it| it.values().next()).expect("an element").clone();
        self.call("ElementSendKeys", json!({ "id": id, "text": path }));
    }

    fn prefer_scheme(&mut self, _: &str) {
        panic!("only Chromium can change its colour scheme");
    }

    fn errors(&mut self) -> Vec<String> {
        let own = self.evaluate("window.scriptErrors ?? []").expect("a page");
        [self.errors.clone(), serde_json::from_value(own).expect("messages")].concat()
    }
}

impl Drop for Firefox {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
