//! Addresses, files that do not open, and the keys.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use serde_json::json;
use test_support::deadline::TimedReader;

use super::{Browser, FILE, IS_VIOLATED, SPLITBRAIN, Server};
use crate::page_requests::figure_8_without;

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn a_damaged_file_says_so_and_ticks_nothing() {
    let mut browser = Browser::start();
    let server = Server::start(FILE);
    browser.open(&format!("{}#end", server.1));
    let page = std::fs::read(browser.download("page", "raft-forgot-vote.html")).expect("a file");
    let recording = page.windows(14).position(|it| it == b"id=\"recording\"").expect("a recording");
    for (content, message) in [(&page[..recording + 500], "cut off"), (&[], "empty")] {
        browser.upload("other.json", content);
        browser.wait_for("note", message);
        browser.wait_until(&format!("at === 8 && {IS_VIOLATED}"));
    }

    // As Windows saves it.
    let damaged = figure_8_without(9);
    let utf16 = "\u{feff}".encode_utf16().chain(damaged.encode_utf16()).flat_map(u16::to_le_bytes);
    browser.upload("damaged.json", &Vec::from_iter(utf16));
    browser.wait_for("sheet", "diverges at step 10 of 19");
    let side = browser.text("side");
    assert!(!side.split("Can be reached").next().expect("invariants").contains('✓'), "{side}");
    browser.press("s");
    browser.wait_for("story", "diverges at step 10 of 19");

    let path = browser.dir.path().join("damaged.json");
    let mut play = Command::new(SPLITBRAIN);
    play.arg("play").arg(path).arg("--no-open").stdout(Stdio::null()).stderr(Stdio::piped());
    let mut server = Server(play.spawn().expect("the command"), String::new());
    let errors = BufReader::new(TimedReader::new(server.0.stderr.take().expect("a pipe")));
    let warning = errors.lines().next().expect("a line").expect("text");
    assert!(warning.contains("diverges at step 10 of 19"), "{warning}");
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn the_bug_can_be_turned_off_by_a_button_or_at_the_end_of_the_address() {
    let mut browser = Browser::start();
    let server = Server::start(FILE);
    browser.open(&format!("{}#end", server.1));
    browser.click("Without the bug");
    browser.wait_until("view.departure && at > 0 && !violations.length");
    browser.click("Without the bug");
    browser.wait_until(&format!("at === 8 && {IS_VIOLATED}"));

    let link = browser.address();
    browser.open(&format!("{link}&without-bug"));
    browser.wait_until("view.departure && !violations.length && $('note').hidden");

    // The list keeps the scenario too, and so does the command's own scenario.
    let server = Server::start("crdt --bug no-tags");
    browser.open_stage(&server.1);
    let subject = "[view.scenario, view.nodes.length]";
    let before = browser.eval(subject);
    browser.select("bug", "");
    browser.wait_until("view.bug === null && $('fixed').ariaPressed === 'true'");
    assert_eq!(browser.eval(subject), before);
    browser.click("Without the bug");
    browser.wait_until("view.bug === 'no-tags'");

    // A parameter without a list is shown too.
    browser.open_stage(&format!("{}?model=lock&excess-skew=1", server.1));
    browser.wait_for("choices", "excess-skew 1");
    browser.open_stage(&server.1);

    // The lists outlive the server.
    drop(server);
    browser.select("scenario", "three");
    browser.wait_for("note", "does not respond");
    let lists = "[...$('choices').querySelectorAll('select')].map(it => it.value).slice(0, 2)";
    assert_eq!(browser.eval(lists), json!([before[0], "no-tags"]));
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn a_view_is_not_used_before_it_is_drawn() {
    let mut browser = Browser::start();
    let server = Server::start("raft");
    browser.open_stage(&server.1);
    let address = browser.address();

    // The note makes room, and a key comes, while the diagram is still on its way.
    let switch = |browser: &mut Browser| {
        browser.click("Copy link");
        browser.wait_for("note", "link");
        browser.eval("time.draw()");
        browser.press("s");
        browser.peek("time.draw()");
        browser.press("e");
    };
    switch(&mut browser);
    browser.wait_until("scene && !isStage()");

    // A view that never comes leaves the old one in use.
    browser.open_stage(&server.1);
    drop(server);
    switch(&mut browser);
    browser.wait_for("note", "does not respond");
    browser.eval("time.draw()");
    assert_eq!((browser.eval("isPainted && isStage()"), browser.address()), (json!(true), address));
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn the_address_follows_a_run_within_the_limits_of_safari() {
    // Safari allows 100 changes in 30 s.
    const COUNT: &str = "(replace => { window.changes = [];
      history.replaceState = (...all) => { changes.push(performance.now()); replace(...all); };
    })(history.replaceState.bind(history))";
    const IN_ADDRESS: &str =
        "JSON.parse(decodeURIComponent(location.hash.slice(5).split('&')[0])).at";
    let mut browser = Browser::start();
    let server = Server::start("raft");
    browser.open_stage(&format!("{}?model=raft&utm_source=course", server.1));
    browser.eval(COUNT);
    browser.click("Run");
    browser.select("speed", "16");
    browser.wait_until(&format!("isRunning && {IN_ADDRESS} > 30"));

    browser.eval("navigator.clipboard.writeText = async link => { window.copied = [link, at]; }");
    browser.click("Copy link");
    let copied = browser.eval("copied");

    browser.click("Pause run");
    for press in 0..160 {
        browser.press(if press % 3 == 0 { "Backspace" } else { " " });
        browser.eval("time.pass(200)");
    }
    browser.address();
    assert_eq!(browser.eval(IN_ADDRESS), browser.eval("at"));
    let most = "Math.max(...changes.map(first => changes.filter(it => it >= first && it < first + 30000).length))";
    assert!(browser.eval(most).as_u64() < Some(100));

    browser.open_stage(copied[0].as_str().expect("a link"));
    assert_eq!(browser.eval("at"), copied[1]);
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn space_never_presses_the_button_that_was_last_clicked() {
    let mut browser = Browser::start();
    let server = Server::start(FILE);
    browser.open(&format!("{}#end", server.1));
    browser.click("Back");
    browser.click("Why?");
    (0..4).for_each(|_| browser.press(" "));
    browser.wait_until("at === 8");
    browser.click("Back");
    (0..4).for_each(|_| browser.press(" "));
    browser.wait_until("at === 8 && shown.why");

    browser.open_stage(&format!("{}?model=raft", server.1));
    browser.click("Run");
    browser.wait_until("at > 0");
    browser.press(" ");
    browser.wait_until("!isRunning");
    let step = browser.eval("at").as_u64().expect("a number") as usize;
    browser.press_to_step(" ", step + 1);
    assert_eq!(browser.eval("isRunning"), false);

    // A list that the keyboard has changed keeps the focus.
    browser.eval("document.querySelector('[name=bug]').focus()");
    browser.press("ArrowDown");
    browser.wait_until("view.bug && document.activeElement.name === 'bug'");
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn a_violation_stays_and_a_phone_shows_the_names_of_nodes() {
    let mut browser = Browser::start();
    let server = Server::start("counterexamples/lock-clock-skew.json");
    browser.open(&format!("{}#end", server.1));
    // Clocks tick until the first lease has ended.
    browser.eval(
        "(async () => { while (view.steps.at(-1).violations.length)
           await take(options.findLast(it => it.kind === 'tick').code); })()",
    );
    browser.wait_until("$('side').querySelector('.broken').innerText.includes('mutual-exclusion')");

    let server = Server::start("counterexamples/paxos-ignore-accepted.json");
    browser.resize(390, 720);
    browser.open(&server.1);
    let cut = "[...$('names').querySelectorAll('b')].filter(it => it.scrollWidth > it.clientWidth)";
    assert_eq!(browser.eval(&format!("{cut}.length")), 0);
    assert!(!browser.text("sheet").contains("Space"));
    browser.assert_no_errors();
}
