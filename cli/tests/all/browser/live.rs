//! A cluster that runs by itself, and the faults that the reader injects.

use std::path::Path;

use serde_json::json;
use test_support::deadline::TimedCommand;

use super::layout::{HIDDEN, assert_readable};
use super::{Browser, FILE, IS_VIOLATED, Server};
use crate::{binary, decode, parse_json, splitbrain};

/// The names on the cards that have a star.
const LEADERS: &str = "[...$('cards').children].filter(it => it.innerText.includes('★'))
  .map(it => it.querySelector('b').innerText)";

impl Browser {
    /// Checks that the page fits a phone, half a screen and a whole one.
    fn assert_fits(&mut self) {
        for width in [390, 700, 1366] {
            self.resize(width, 768);
            let fits = "[document.documentElement.scrollWidth <= innerWidth,
              $('past').scrollWidth <= $('past').clientWidth, $('past').clientWidth > .7 * innerWidth]";
            assert_eq!(self.eval(fits), json!([true, true, true]), "{width}");
            assert_eq!(self.eval(HIDDEN), json!([]), "{width}");
        }
    }
}

pub(super) fn assert_replays(file: &Path, expected: &str) {
    let (_, out, _) = decode(binary("replay --json").arg(file).output_in_time());
    assert!(out.contains(expected), "{out}");
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn an_isolated_leader_is_replaced_and_the_saved_run_replays() {
    let mut browser = Browser::start();
    let server = Server::start("raft");
    browser.open(&server.1);
    browser.activate("Run");
    browser.select("speed", "4");
    browser.wait_until(&format!("at > 100 && scene.rows.length < 25 && {LEADERS}.length === 1"));
    let old = browser.eval(LEADERS)[0].as_str().expect("a name").to_string();

    browser.activate(&format!("{old}: Cut off"));
    browser.activate(&format!("{old}: Command"));
    browser.wait_until(&format!(
        "{LEADERS}.length === 2 && document.querySelectorAll('.apart').length === 1"
    ));
    assert_eq!(browser.eval("$('cards').querySelectorAll('.committed').length"), 0);
    browser.assert_fits();
    assert_readable(&mut browser);

    browser.activate("Heal");
    browser.wait_until(&format!("{LEADERS}.length === 1 && {LEADERS}[0] !== '{old}'"));
    let new = browser.eval(LEADERS)[0].as_str().expect("a name").to_string();
    browser.activate(&format!("{new}: Command"));
    browser.wait_until("$('cards').querySelectorAll('.committed').length === 3");

    // Going back, a step by hand and running on all belong to the same trace.
    for name in ["Back", "Why?", "Choose the next step"] {
        browser.activate(name);
    }
    browser.wait_until("document.querySelector('#menu details:not([open]) .option')");
    browser.eval("act({ step: options.find(it => words(it.subject) === 'Election').code })");
    browser.wait_until("$('cards').innerText.includes('Candidate')");
    browser.activate("Run");
    browser.wait_until("!$('cards').innerText.includes('Candidate')");
    browser.activate("Pause run");
    let file = browser.download("save", "raft-election-run.json");
    assert_replays(&file, r#""outcome": "ran_to_end""#);
    let saved = parse_json(&std::fs::read_to_string(file).expect("a file"));
    let count = saved["steps"].as_array().expect("steps").len();
    assert_eq!(browser.eval("view.steps.filter(it => it.kind !== 'drop').length"), count);

    // Its link needs nothing that the server has kept.
    let labels = "view.steps.map(it => [it.time, it.label])";
    browser.address();
    let (hash, steps) = (browser.eval("location.hash"), browser.eval(labels));
    let server = Server::start("raft");
    browser.open(&format!("{}{}", server.1, hash.as_str().expect("text")));
    assert_eq!(browser.eval(labels), steps);
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn the_write_of_a_paused_holder_is_accepted_only_without_fencing() {
    let mut browser = Browser::start();
    for bug in ["", " --bug no-fencing"] {
        let server = Server::start(&format!("lock{bug}"));
        browser.open(&server.1);
        browser.activate("Run");
        browser.activate("Pause run");
        for client in ["alice", "bob"] {
            browser.activate(&format!("{client}: Acquire"));
            for _ in 0..5 {
                if browser.eval(LEADERS) != json!([client]) {
                    browser.activate("Next event");
                }
            }
            for name in
                [&format!("{client}: Read"), "Forward", "Forward", &format!("{client}: Write")]
            {
                browser.activate(name);
            }
            browser.activate(if client == "alice" { "alice: Pause" } else { "Forward" });
        }
        browser.activate("alice: Resume");
        browser.activate("Run");
        if bug.is_empty() {
            browser.wait_until("reached.includes('write-fenced') && isRunning");
            continue;
        }

        let is_violated = "violations[0].name === 'tokens-never-decrease'";
        browser.wait_until(&format!("!isRunning && {is_violated}"));
        browser.assert_fits();
        let length = browser.eval("at");
        browser.activate("Shrink");
        browser.wait_until(&format!("!live && at < {length} && {is_violated}"));
        let file = browser.download("save", "lock-no-fencing-tokens-never-decrease.json");
        assert_replays(&file, r#""as_recorded": true"#);
    }
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn a_simulation_prints_the_command_that_shows_its_run() {
    let mut browser = Browser::start();
    let plan = browser.dir.path().join("plan.toml");
    let text =
        "duration = '2s'\n[[faults]]\nat = '1s'\nlasts = '500ms'\nfault = { isolate = 'n2' }";
    std::fs::write(&plan, text).expect("a file");
    let simulate =
        format!("simulate raft --runs 1 --seed 3 --first-run 4 --plan {}", plan.display());
    let (_, out, _) = splitbrain(&simulate);
    let command =
        out.lines().find_map(|line| line.split_once("splitbrain play ")).expect("a command");
    let server = Server::start(command.1);
    browser.open(&server.1);
    let page = browser.download("page", "raft-storm.html");

    let report = parse_json(&splitbrain(&format!("{simulate} --json")).1);
    for address in [server.1.clone(), format!("file://{}", page.display())] {
        browser.open(&address);
        // A candidate, a leader, and the partition.
        (0..3).for_each(|_| browser.activate("Next event"));
        browser.wait_until(
            "$('status').innerText.startsWith('1.000 s') && document.querySelector('.apart')",
        );
        browser.press("End");
        browser.wait_until(&format!("at === {} && !live.end.violation", report["tally"]["steps"]));
        browser.assert_fits();
    }
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn a_saved_trace_fits_a_phone_and_runs_on_without_its_bug() {
    let mut browser = Browser::start();
    let server = Server::start(&format!("{FILE} --without-bug"));
    browser.open(&server.1);
    browser.wait_until("$('sheet').innerText.includes(view.departure) && view.mistake.step === 5");
    browser.press("m");
    browser.wait_until("document.querySelector('#menu details:not([open]) .option')");
    browser.assert_fits();
    browser.press("r");
    browser.wait_until(&format!("at > 20 && !({IS_VIOLATED})"));
    browser.assert_no_errors();
}
