//! Traces that are saved or taken by hand, in the diagram.

use test_support::deadline::TimedCommand;

use super::{Browser, FILE, IS_VIOLATED, Server};
use crate::{binary, decode};

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn a_holder_is_marked_only_until_its_lease_ends() {
    let mut browser = Browser::start();
    // Both runs end after the grant to n2. With skew, the lease of n1 has not ended on its own clock.
    for (bug, holder) in [("no-fencing", 2), ("clock-skew", 1)] {
        let server = Server::start(&format!("counterexamples/lock-{bug}.json"));
        browser.open(&format!("{}#end", server.1));
        browser.wait_until("at > 0 && at === run.length");
        let most = "Math.max(...frames.map(nodes => nodes.filter(it => it.leads).length))";
        assert_eq!(browser.eval(most), 1, "{bug}");
        assert_eq!(browser.eval("frames.at(-1).findIndex(it => it.leads)"), holder, "{bug}");
        assert_eq!(browser.eval("$('cards').innerText.match(/★/g).length"), 1, "{bug}");
        assert_eq!(browser.eval("$('cards').innerText.match(/clock/g).length"), 3, "{bug}");
    }
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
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
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn links_files_and_recordings_round_trip() {
    let mut browser = Browser::start();
    let server = Server::start(FILE);
    browser.open(&server.1);
    browser.wait_until("run.length === 8 && at === 0");
    browser.click("Show how it ends");
    browser.wait_until(&format!("at === 8 && {IS_VIOLATED}"));
    let link = browser.address();
    browser.open(&link);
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
    browser.wait_until("!violations.length");

    // Both open on a server that plays another scenario.
    let server = Server::start("paxos");
    for path in [&file, &page] {
        browser.open(&server.1);
        browser.driver.upload(path);
        browser.wait_until("view.model === 'raft' && run.length === 8");
        browser.press_to_step("End", 8);
        browser.wait_until(IS_VIOLATED);
        browser.address();
        browser.eval("history.go(-1)");
        browser.wait_until("view.model === 'paxos'");
    }
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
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
    browser.wait_until("$('sheet').innerText.includes(view.remarks[0][1]) && !violations.length");
    let end = "$('sheet').innerText.includes(view.remarks.at(-1)[1])
               && view.remarks.at(-1)[1].includes(' 5')
               && violations[0].name === 'recovers'";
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
    browser.wait_until("!violations.length");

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
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn stale_link_replays_its_valid_prefix() {
    let mut browser = Browser::start();
    let server = Server::start("raft --scenario election");
    browser.open(&server.1);
    let first = browser.eval("options[0].code");
    let link = format!("{}#{}.999z.0a", server.1, first.as_str().expect("a code"));
    browser.open_stage(&link);
    browser.wait_until("at === 1 && / 1:/.test($('note').textContent)");
    browser.assert_no_errors();
}
