//! The stage says what happens, and what to do next.

use std::time::Duration;

use serde_json::json;

use super::live::assert_replays;
use super::stage::FLAWS;
use super::{Browser, Server};

impl Browser {
    /// Opens the menu of a node, and chooses an action there.
    fn act_on(&mut self, node: &str, action: &str) {
        let index = self.eval(&format!("view.nodes.indexOf('{node}')"));
        self.open_menu(&format!("[data-actor=\"{index}\"]"));
        self.click(&format!("{node}: {action}"));
    }

    /// Goes forward until the condition holds for a loaded step `it`.
    fn seek_step(&mut self, condition: &str) {
        self.eval(&format!(
            "(async () => {{ for (const from = at; at < from + 3000; await seek(at + 100)) {{
               const found = live.steps.slice(from).find(it => {condition});
               if (found) return seek(found.number); }} }})()"
        ));
        self.wait_until(&format!("(it => {condition})(live.steps[at - 1])"));
    }

    fn leader(&mut self) -> String {
        let name = self.eval("view.nodes[frames[now].findIndex(it => it.leads)]");
        name.as_str().expect("a leader").to_string()
    }
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn the_stage_claims_no_failure_that_its_run_does_not_have() {
    let mut browser = Browser::start();
    let server = Server::start("lock --bug never-expires");
    browser.open_stage(&server.1);
    browser.act_on("alice", "Acquire");
    browser.press_to_step(" ", 2);
    assert_eq!(browser.eval("violations"), json!([]));
    let file = browser.download("save", "lock-never-expires-run.json");
    assert_replays(&file, r#""outcome": "ran_to_end""#);

    browser.click("Properties");
    browser.click("break it: served-in-the-end");
    browser.click("Show how it ends");
    browser.wait_for("story", "served-in-the-end is violated");
    browser.wait_for("story", "The bug takes effect");
    let file = browser.download("save", "lock-never-expires-served-in-the-end.json");
    assert_replays(&file, r#""as_recorded": true"#);
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn a_run_keeps_the_setup_of_its_scenario() {
    let mut browser = Browser::start();
    let server = Server::start("raft --scenario figure-8");
    browser.open_stage(&server.1);
    browser.wait_until("at === 12 && document.querySelector('#board .differs')");
    browser.wait_for("story", "12 scripted steps");
    browser.press_to_step("Home", 0);
    browser.click("Run");
    browser.wait_until("live.way === view.setup.join('.')");
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn the_stage_says_what_the_protocol_waits_for() {
    let mut browser = Browser::start();
    let server = Server::start("chain");
    browser.open_stage(&format!("{}#&speed=16", server.1));
    browser.act_on("n1", "Update");
    browser.act_on("n2", "Crash");
    browser.wait_for("story", "failure detector");
    browser.click("master: Suspect(n2)");
    browser
        .wait_until("at > 2 && !$('story').innerText.includes('waits for its failure detector')");
    browser.eval("seek(at + 100)");
    browser.wait_for("story", "waits for a request");
    assert_eq!(browser.eval("document.querySelectorAll('.flight.held').length"), 0);

    browser.open_stage(&format!("{}?model=raft_textbook", server.1));
    browser.click("Run");
    browser.wait_for("story", "no heartbeat timer");

    // A holder that was paused before her write does not send it.
    browser.open_stage(&format!("{}?model=lock", server.1));
    browser.act_on("alice", "Acquire");
    browser.seek_step("it.after?.role === 'Holding'");
    browser.act_on("alice", "Read");
    browser.seek_step("nameOf(it.subject) === 'Value'");
    browser.act_on("alice", "Pause");
    browser.seek_step("it.after?.role === 'Expired'");
    browser.act_on("alice", "Resume");
    browser.act_on("alice", "Write");
    browser.wait_for("story", "alice sees that the lease has ended, and sends nothing");
    browser.assert_no_errors();
}

#[cfg(feature = "databases")]
#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn the_reader_sends_the_messages_of_a_byzantine_node() {
    let mut browser = Browser::start();
    let server = Server::start("byzantine_broadcast");
    browser.open_stage(&server.1);
    browser.click("Run");
    browser.wait_for("story", "Byzantine");
    browser.open_menu("#story [data-actor]");
    browser.click("Send ");
    browser.wait_until("at > 0 && view.byzantine.includes(view.steps[0].from)");
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn long_logs_show_where_they_diverge_and_key_moments_take_their_time() {
    const HOLDS: &str = "stageWait(at, 2000) >= 2500 && document.querySelector('.actor.featured')";
    let mut browser = Browser::start();
    let server = Server::start("raft --nodes 5");
    browser.resize(1366, 640);
    browser.open_stage(&format!("{}#run=%7B%22at%22%3A0%7D", server.1));
    browser.click("Start clients");
    browser.eval("seek(400)");
    let old = browser.leader();
    browser.act_on(&old, "Cut off");
    browser.wait_for("sentence", &format!("| {old}"));
    browser.eval("seek(1500)");

    // The entry is neither among the last of a log, nor the first.
    let fork = browser.eval("view.steps.at(-1).fork.index");
    browser.wait_until(&format!(
        "frames[now].every(it => it.custom.logs[0].entries[0].index > {fork})"
    ));
    browser.wait_until(&format!("$('board').querySelector('th.differs').innerText === '≠ {fork}'"));
    browser.wait_until(
        "[...$('board').querySelectorAll('tbody')].every(it => it.querySelector('.entry b'))",
    );
    assert_eq!(browser.eval(FLAWS), json!([]));

    browser.click("Heal");
    browser.seek_step(&format!("view.nodes[it.node] === '{old}' && it.after?.role === 'Follower'"));
    browser.wait_for("sentence", "change of role");
    browser.wait_until(HOLDS);
    browser.eval("seek(1500)");
    browser.seek_step("it.replaced");
    browser.wait_for("sentence", &format!("replaces its entries from {fork} on"));
    browser.wait_until(&format!("{HOLDS} && document.querySelector('.entry.replaced')"));
    browser.eval("seek(1500)");
    browser.seek_step("it.moment === 'refusal'");
    browser.wait_for("sentence", "refusal");
    browser.wait_until(HOLDS);

    // A step that changes nothing is no headline of a running cluster.
    browser.click("Stop clients");
    browser.select("speed", "64");
    browser.click("Run");
    browser.wait_for("sentence", "routine steps");
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn no_table_overflows_or_shows_a_rust_value() {
    let mut browser = Browser::start();
    let server = Server::start("raft");
    let mut queries = vec!["model=raft&nodes=9".to_string()];
    let catalog = splitbrain_cli::inside::catalog();
    queries.extend(catalog.models().map(|model| format!("model={}", model.name())));
    if cfg!(feature = "databases") {
        let models = ["epaxos", "percolator", "viewstamped", "paxos_commit", "three_phase_commit"];
        queries.extend(models.map(|model| format!("model={model}")));
    }

    for query in queries {
        browser.open_stage(&format!("{}?{query}#run=%7B%22at%22%3A0%7D", server.1));
        browser.eval("act({ clients: true }).then(() => seek(150))");
        assert_eq!(browser.eval(FLAWS), json!([]), "{query}");
        let board = browser.text("board");
        for raw in ["Some(", "None", " { ", "Aborted,"] {
            assert!(!board.contains(raw), "{query}: {board}");
        }
    }
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn the_controls_of_the_stage_forgive() {
    let mut browser = Browser::start();
    let server = Server::start("raft");
    browser.open_stage(&server.1);

    // Back takes back a fault, and Forward repeats it.
    browser.act_on("n0", "Cut off");
    browser.click("Back");
    browser.wait_until("at === 0 && $('wall').hidden");
    browser.click("Forward");
    browser.wait_until("at === 0 && !$('wall').hidden");
    browser.click_times("Heal", 2);
    browser.click_times("Start clients", 2);
    browser.wait_until("lastChange(at).has_clients && $('wall').hidden && $('note').hidden");

    // A menu leaves the table free, and the run goes on when it closes.
    browser.click("Run");
    browser.open_menu("[data-actor=\"1\"]");
    browser.wait_until("$('popup').getBoundingClientRect().right <= $('board').offsetLeft");
    browser.press("Escape");
    browser.wait_until("isRunning");
    browser.click("Properties");
    browser.wait_until("!isRunning");
    browser.click("Properties");
    browser.wait_until("isRunning && !popup");

    // The press opens the menu of a message, which would be elsewhere at the release.
    browser.eval("addEventListener('pointerup', () => (window.atRelease = popup?.flight))");
    let centre = browser.centre_of("document.querySelector('.flight.moving:not(.bare)')");
    browser.driver.click_at(centre, 1, Duration::ZERO);
    browser.wait_until("atRelease && popup.flight === atRelease");

    browser.open_stage(&format!("{}?model=crdt", server.1));
    browser.wait_until("document.querySelector('.actor .role').innerText === 'value 0'");
    browser.open_menu(".actor");
    let labels = "[...$('popup').querySelectorAll('button')].map(it => it.innerText)";
    browser.wait_until(&format!("new Set({labels}).size === {labels}.length"));
    browser.wait_for("popup", "Gossip → n2");
    browser.assert_no_errors();
}
