//! Searches, and the notes that report on them.

use std::time::Duration;

use serde_json::json;

use super::{Browser, IS_VIOLATED, Server, button};

/// A search of this scenario takes all its time.
const LARGE: &str = "raft --scenario deep --nodes 5";

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn there_is_one_search_and_it_can_always_be_cancelled() {
    let mut browser = Browser::in_real_time();
    let server = Server::start(LARGE);
    browser.open(&server.1);

    // A slow press spans several reports of progress.
    browser.click("break it: election-safety");
    browser.wait_for("note", "states");
    let cancel = browser.centre_of(&button("Cancel"));
    browser.driver.click_at(cancel, 1, Duration::from_millis(600));
    browser.wait_for("note", "cancelled");

    browser.click_times("break it: election-safety", 2);
    browser.wait_for("note", "states");
    let first = "window.first = search.signal";
    browser.eval(first);
    browser.click("break it: log-matching");
    browser.wait_until("first.aborted && search");
    browser.press("Escape");
    browser.wait_for("note", "cancelled");

    // A step ends the search, and its note.
    browser.click("break it: log-matching");
    browser.wait_for("note", "states");
    browser.press_to_step("1", 1);
    browser.eval("new Promise(go => setTimeout(go, 600))");
    assert_eq!(browser.eval("[$('note').hidden, !search]"), json!([true, true]));
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn an_answer_covers_no_control_and_offers_the_failure_in_its_way() {
    const COVERED: &str =
        "[...document.querySelectorAll('header :is(button, select), #player button')]
      .filter(it => it.offsetParent).filter(it => {
        it.scrollIntoView({ block: 'nearest' });
        const { x, y, width, height } = it.getBoundingClientRect();
        return !it.contains(document.elementFromPoint(x + width / 2, y + height / 2));
      }).map(it => it.innerText)";
    let mut browser = Browser::start();
    let server = Server::start("raft --bug double-vote");
    for (width, key) in [(1280, Some("Escape")), (390, None)] {
        browser.resize(width, 800);
        browser.open_stage(&server.1);
        browser.click("Properties");
        browser.wait_for("popup", "second-leader");
        browser.click("break it: log-matching");
        browser.wait_for("note", "election-safety is violated");
        assert_eq!(browser.eval(COVERED), json!([]), "{width}");
        match key {
            Some(key) => browser.press(key),
            None => browser.click("Close"),
        }
        browser.wait_until("$('note').hidden");
    }

    browser.click("Properties");
    browser.click("break it: log-matching");
    browser.click("Show that run");
    browser.wait_until(&format!("at === 6 && {IS_VIOLATED}"));
    // On a phone, the violation is above the fold.
    browser.eval("scrollTo(0, 0)");
    browser.wait_until(
        "document.querySelector('.band.bad').getBoundingClientRect().bottom <= innerHeight",
    );

    // One step remains.
    browser.press_to_step("Backspace", 5);
    browser.click("Properties");
    browser.click("break it: election-safety");
    browser.wait_for("note", "has 1 more step.");
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn a_found_failure_of_liveness_has_a_link() {
    let mut browser = Browser::start();
    let server = Server::start("raft --bug candidate-never-retries");
    browser.open(&server.1);
    browser.click("break it: leader-in-the-end");
    browser.click("Show how it ends");
    browser.wait_for("sheet", "leader-in-the-end is violated");
    let (link, steps) = (browser.address(), browser.eval("at"));

    browser.open_stage(&link);
    browser.wait_until(&format!("at === {steps} && violations.length && $('note').hidden"));
    // No message seems to be on its way, and no node is to blame.
    browser.press("s");
    browser.wait_until("isStage() && !document.querySelector('.flight:not(.lost), .blamed')");
    browser.press("s");
    // It is as short as can be, and stays what the link shows.
    browser.click("Shrink");
    browser.wait_for("note", "No shorter run");
    assert_eq!((browser.address(), browser.eval("$('link').hidden")), (link, json!(false)));
    browser.assert_no_errors();
}
