//! Drives Chromium over pipes, by its debugging protocol.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};
use test_support::deadline::{TimedCommand, TimedReader};

use super::Driver;

pub(super) struct Chromium {
    process: Child,
    stdin: ChildStdin,
    stdout: BufReader<TimedReader<ChildStdout>>,
    session: Option<String>,
    calls: u64,
    /// The errors of its scripts.
    errors: Vec<String>,
}

/// Returns the browser to use.
fn executable() -> String {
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

impl Chromium {
    /// Starts a browser that keeps all its files in `dir`.
    pub(super) fn start(dir: &Path) -> Chromium {
        // It reads from file 3 and writes to file 4.
        let script = r#"exec "$0" "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1"#;
        let mut process = Command::new("sh")
            .args(["-c", script, &executable(), "--headless", "--remote-debugging-pipe"])
            .args(["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run"])
            // Transitions would run in real time.
            .arg("--force-prefers-reduced-motion")
            // Keep it from contacting other hosts.
            .args(["--disable-background-networking", "--disable-component-update"])
            .arg("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
            .arg(format!("--user-data-dir={}", dir.join("profile").display()))
            .env("TMPDIR", dir)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a browser");
        let stdin = process.stdin.take().expect("a pipe");
        let stdout = BufReader::new(TimedReader::new(process.stdout.take().expect("a pipe")));
        let mut browser =
            Chromium { process, stdin, stdout, session: None, calls: 0, errors: Vec::new() };

        let target = browser.call("Target.createTarget", json!({ "url": "about:blank" }));
        let attached = json!({ "targetId": target["targetId"], "flatten": true });
        let attached = browser.call("Target.attachToTarget", attached);
        let downloads = json!({ "behavior": "allow", "downloadPath": dir });
        browser.call("Browser.setDownloadBehavior", downloads);
        browser.session = attached["sessionId"].as_str().map(str::to_string);
        for domain in ["Runtime.enable", "Log.enable", "Page.enable", "DOM.enable"] {
            browser.call(domain, json!({}));
        }
        browser.call("Page.setInterceptFileChooserDialog", json!({ "enabled": true }));
        browser
    }

    /// Lets the test control the time of each page. Nothing then moves by itself.
    pub(super) fn with_controlled_time(mut self) -> Chromium {
        let script = json!({ "source": include_str!("time.js") });
        self.call("Page.addScriptToEvaluateOnNewDocument", script);
        self
    }

    pub(super) fn offline(mut self) -> Chromium {
        self.call("Network.enable", json!({}));
        let conditions = json!({ "offline": true, "latency": 0, "downloadThroughput": 0, "uploadThroughput": 0 });
        self.call("Network.emulateNetworkConditions", conditions);
        self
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
                // The page reports a refused request itself.
                Some("Log.entryAdded")
                    if message["params"]["entry"]["level"] == "error"
                        && message["params"]["entry"]["source"] != "network" =>
                {
                    self.errors.push(message["params"].to_string());
                }
                _ => {}
            }
            if message["id"] == self.calls {
                return message.get("result").cloned().ok_or(message["error"].clone());
            }
        }
    }
}

impl Driver for Chromium {
    fn navigate(&mut self, address: &str) {
        self.call("Page.navigate", json!({ "url": address }));
    }

    fn evaluate(&mut self, expression: &str) -> Result<Value, Value> {
        let params = json!({
            "expression": expression, "awaitPromise": true, "returnByValue": true, "userGesture": true,
        });
        let response = self.try_call("Runtime.evaluate", params)?;
        match response["exceptionDetails"] {
            Value::Null => Ok(response["result"]["value"].clone()),
            _ => Err(response),
        }
    }

    fn press(&mut self, key: &str) {
        let (text, code) = match key {
            "Enter" => ("\r", 13),
            " " => (" ", 32),
            "ArrowDown" => ("", 40),
            _ => ("", 0),
        };
        for (kind, text) in [("keyDown", text), ("keyUp", "")] {
            let event =
                json!({ "type": kind, "key": key, "text": text, "windowsVirtualKeyCode": code });
            self.call("Input.dispatchKeyEvent", event);
        }
    }

    fn click_at(&mut self, [x, y]: [f64; 2], clicks: u32, held: Duration) {
        self.call("Input.dispatchMouseEvent", json!({ "type": "mouseMoved", "x": x, "y": y }));
        for count in 1..=clicks {
            for (kind, pause) in [("mousePressed", held), ("mouseReleased", Duration::ZERO)] {
                let event =
                    json!({ "type": kind, "x": x, "y": y, "button": "left", "clickCount": count });
                self.call("Input.dispatchMouseEvent", event);
                std::thread::sleep(pause);
            }
        }
    }

    fn resize(&mut self, width: u32, height: u32) {
        let size =
            json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.call("Emulation.setDeviceMetricsOverride", size);
    }

    fn upload(&mut self, path: &Path) {
        let input = json!({ "expression": "document.getElementById('file')" });
        let input = self.call("Runtime.evaluate", input)["result"]["objectId"].clone();
        self.call("DOM.setFileInputFiles", json!({ "files": [path], "objectId": input }));
    }

    fn prefer_scheme(&mut self, scheme: &str) {
        let features = json!([{ "name": "prefers-color-scheme", "value": scheme }]);
        self.call("Emulation.setEmulatedMedia", json!({ "features": features }));
    }

    fn errors(&mut self) -> Vec<String> {
        self.errors.clone()
    }
}

impl Drop for Chromium {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
