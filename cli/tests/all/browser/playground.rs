//! The playground, whose file `PLAYGROUND` names. `.ci/slow playground` builds it.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;

use serde_json::{Value, json};
use test_support::files::{entries, read_text};

use super::chromium::Chromium;
use super::firefox::Firefox;
use super::live::assert_replays;
use super::{Browser, IS_VIOLATED, Server};
use crate::{REPOSITORY, parse_json};

fn playground() -> String {
    std::env::var("PLAYGROUND").expect("set PLAYGROUND to the absolute path of the built file")
}

impl Browser {
    fn offline_chromium() -> Browser {
        Browser::with(|dir| Box::new(Chromium::start(dir).offline()))
    }

    fn firefox() -> Browser {
        Browser::with(|dir| Box::new(Firefox::start(dir)))
    }

    fn open_gallery(&mut self, file: &str, query: &str) {
        self.driver.navigate(&format!("file://{file}{query}"));
        self.wait_until("document.body.className === 'gallery'");
    }

    /// Sends a request to the worker and to the server, and returns their common answer.
    fn ask_both(&mut self, server: &Server, path: &str, query: &Value) -> String {
        let body = query.to_string();
        let host = server.1.trim_start_matches("http://").trim_end_matches('/');
        let mut socket = TcpStream::connect(host).expect("it listens");
        let head =
            format!("POST {path} HTTP/1.1\r\nHost: {host}\r\nContent-Length: {}", body.len());
        write!(socket, "{head}\r\n\r\n{body}").expect("sent");
        let mut response = String::new();
        socket.read_to_string(&mut response).expect("an answer");
        let (head, native) = response.split_once("\r\n\r\n").expect("a body");
        assert!(head.starts_with("HTTP/1.1 200"), "{path} {body}: {native}");

        let options = json!({ "body": body });
        let answer = self.eval(&format!("engine('{path}', {options}).then(it => it.text())"));
        assert!(answer == native, "{path} {body}\nworker: {answer}\nserver: {native}");
        native.to_string()
    }
}

#[test]
#[ignore = "needs the browser and the built file; `.ci/slow playground` runs it"]
fn the_worker_answers_like_the_server_in_chromium() {
    compare_with_the_server(Browser::offline_chromium());
}

#[test]
#[ignore = "needs the browser and the built file; `.ci/slow playground` runs it"]
fn the_worker_answers_like_the_server_in_firefox() {
    compare_with_the_server(Browser::firefox());
}

fn compare_with_the_server(mut browser: Browser) {
    let server = Server::start("raft");
    browser.open_gallery(&playground(), "");

    let models = browser.eval("engine('/catalog').then(it => it.json())");
    let models = models.as_array().expect("models");
    assert_eq!(models.len(), splitbrain_models::catalog().models().count());
    for model in models {
        let mut query = json!({ "way": "", "address": { "model": model["name"] } });
        browser.ask_both(&server, "/choices", &query);
        browser.ask_both(&server, "/window", &query);

        // Takes the first possible action of each kind, after some steps.
        let (mut actions, mut at) = (Vec::new(), 0);
        for label in ["Start clients", "Crash", "Restart", "Cut off", "Heal"] {
            query["live"] = json!({ "actions": actions, "at": at, "count": 40 });
            let frames = parse_json(&browser.ask_both(&server, "/frames", &query));
            let steps = frames["steps"].as_array().expect("steps");
            at += steps.len();
            let buttons = steps.iter().map(|it| &it["buttons"]).rfind(|it| it.is_array());
            let buttons = buttons.unwrap_or(&frames["buttons"]).as_array().expect("buttons");
            let button = buttons.iter().find(|it| it["label"] == label && it["refusal"].is_null());
            actions.extend(button.map(|it| json!([at, it["action"]])));
        }
        assert!(!actions.is_empty(), "{model}");
        query["live"] = json!({ "actions": actions, "at": at });
        for path in ["/menu", "/save"] {
            browser.ask_both(&server, path, &query);
        }
    }

    let mut files = entries(Path::new(REPOSITORY).join("counterexamples"));
    files.retain(|path| path.extension().is_some_and(|it| it == "json"));
    let links = "document.querySelectorAll('details a[href^=\"?file\"]').length";
    assert_eq!(browser.eval(links), files.len());
    for path in files {
        let mut query = json!({ "way": "", "file": read_text(&path) });
        let first = parse_json(&browser.ask_both(&server, "/window", &query));
        let codes: Vec<String> = serde_json::from_value(first["recorded"].clone()).expect("codes");
        query["way"] = json!(codes.join("."));
        for path in ["/window", "/save"] {
            browser.ask_both(&server, path, &query);
        }
    }
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs the browser and the built file; `.ci/slow playground` runs it"]
fn a_student_breaks_raft_offline_in_chromium() {
    break_raft(Browser::offline_chromium());
}

#[test]
#[ignore = "needs the browser and the built file; `.ci/slow playground` runs it"]
fn a_student_breaks_raft_offline_in_firefox() {
    break_raft(Browser::firefox());
}

fn break_raft(mut browser: Browser) {
    let file = playground();
    assert!(std::fs::metadata(&file).expect("the file").len() <= 6_000_000);
    browser.open_gallery(&file, "?model=rafts");
    browser.wait_until("document.querySelector('[role=alert]').innerText.includes('`raft`')");
    browser.eval("$('licences').open = true");
    browser.wait_until("/serde_json.*standard library/s.test($('licences').innerText)");

    // The featured tiles share a row, and each names its bug.
    browser.resize(1280, 800);
    let tiles = "[...document.querySelectorAll('.featured article')]";
    browser.wait_until(&format!("new Set({tiles}.map(it => it.offsetTop)).size === 1"));
    browser.wait_until(&format!("{tiles}.every(it => it.querySelector('a[href*=bug]'))"));

    browser.eval("document.querySelector('.links a').click()");
    browser.wait_until("isPainted && view.model === 'raft' && $('choices').children.length");
    browser.select("bug", "forgot-vote");
    browser.click("Properties");
    browser.click("break it: election-safety");
    browser.wait_until("run.length === 8");
    browser.press_to_step("End", 8);
    browser.wait_until(IS_VIOLATED);
    let saved = browser.download("save", "raft-forgot-vote-election-safety.json");
    assert_replays(&saved, r#""as_recorded": true"#);

    // A file opens in place of the address's, unless it is empty. Its link has it.
    browser.open_stage(&format!("file://{file}?file=lock-no-fencing&utm_source=course"));
    browser.upload("empty.json", b"");
    browser.wait_for("note", "empty");
    browser.driver.upload(&saved);
    browser.wait_until("view.model === 'raft'");
    browser.press_to_step("End", 8);
    let link = browser.address();
    browser.open_stage(&link);
    browser.wait_until(&format!("at === 8 && {IS_VIOLATED}"));

    // The cluster runs, and a node has its menu.
    browser.open_stage(&format!("file://{file}?model=raft#&speed=16"));
    browser.click("Run");
    browser.open_menu(".actor.leads");
    browser.wait_for("popup", "Cut off");

    // A long search reports its progress, and can be cancelled.
    browser.open_stage(&format!("file://{file}?model=raft&nodes=7"));
    browser.eval("void find('election-safety')");
    browser.wait_until("$('note').innerText.includes('states')");
    browser.press("Escape");
    browser.wait_until("$('note').innerText.includes('cancelled')");

    browser.open(&format!("file://{file}?file=raft-commit-old-term&without-bug"));
    browser.wait_until("view.departure && at > 0");
    browser.click("Without the bug");
    browser.wait_until("violations.length && !location.href.includes('without-bug')");
    browser.assert_no_errors();
}
