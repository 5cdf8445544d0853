//! The stage, which shows a cluster to a lecture hall.

use serde_json::json;

use super::{Browser, FILE, Server};

/// Lists what is wrong with the stage's layout: small text, and parts that are out of sight.
pub(super) const FLAWS: &str = "(() => {
  const texts = [...document.querySelectorAll('body *')].filter(it => it.checkVisibility()
    && [...it.childNodes].some(child => child.nodeType === 3 && child.data.trim()));
  const small = texts.filter(it => parseFloat(getComputedStyle(it).fontSize) < 16);
  const hidden = [...document.querySelectorAll('.actor .role, #board tbody, #sentence')].filter(it => {
    const box = it.getBoundingClientRect();
    return box.left < 0 || box.right > innerWidth || innerWidth > 1000 && box.bottom > innerHeight;
  });
  const scrolled = [$('board'), document.documentElement].filter(it => it.scrollWidth > it.clientWidth);
  if ($('board').scrollHeight > $('board').clientHeight) scrolled.push($('board'));
  return [...small, ...hidden, ...scrolled].map(it => it.outerHTML.slice(0, 100));
})()";

impl Browser {
    /// Clicks on an element of the stage, and waits for its menu.
    pub(super) fn open_menu(&mut self, selector: &str) {
        self.wait_until(&format!("popup || document.querySelector('{selector}')?.click()"));
        self.wait_until("!$('popup').hidden");
    }

    pub(super) fn assert_stage_fits(&mut self) {
        for width in [390, 1366] {
            self.resize(width, 768);
            assert_eq!(self.eval(FLAWS), json!([]), "{width}");
        }
    }
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn seven_servers_fit_and_a_split_is_seen_to_lose_messages() {
    let mut browser = Browser::start();
    let server = Server::start("raft");
    browser.open_stage(&server.1);
    browser.select("nodes", "7");
    browser.activate("Run");
    browser.select("speed", "16");
    browser.activate("Start clients");
    browser.wait_until("document.querySelectorAll('.entry.committed').length >= 14");
    browser.activate("Stop clients");
    browser.wait_until("/Add\\(\\d\\)/.test(document.querySelector('.entry.committed').innerText)");

    browser.open_menu(".actor.leads");
    let old = browser.eval("view.nodes[popup.node]");
    browser.activate(&format!("{}: Cut off", old.as_str().expect("a name")));
    browser.wait_until("isRunning && !$('wall').hidden && document.querySelector('.flight.lost')");
    browser.wait_until("document.querySelectorAll('.actor.leads').length === 2");
    browser.eval("seek(at)");
    browser.assert_stage_fits();

    // The diagram shows the same step.
    let step = browser.eval("at");
    browser.press("s");
    browser.wait_until(&format!(
        "$('past').checkVisibility() && scene.rows.some(it => it.at === {step})"
    ));
    assert_eq!(browser.eval("at"), step);
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn timers_run_out_and_a_message_can_be_lost() {
    let mut browser = Browser::start();
    let server = Server::start("raft");
    browser.open_stage(&server.1);
    browser.activate("Run");
    browser.wait_until("live && at === 0 && runningTimers(0)[0].left < .9");
    browser.eval("seek(1)");
    browser.wait_until("/becomes Candidate.* sends RequestVote/.test($('sentence').innerText)");

    browser.open_menu(".flight");
    browser.activate("Lose");
    browser.wait_until("at === 2 && $('sentence').innerText.includes('is lost')");
    browser.wait_until("document.querySelectorAll('.flight.lost').length === 1");
    browser.assert_no_errors();
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn a_violation_marks_its_nodes_and_names_the_bug() {
    let mut browser = Browser::start();
    let server = Server::start(FILE);
    browser.open_stage(&format!("{}#end", server.1));
    browser.press("s");
    browser.wait_until("$('story').innerText.includes('election-safety is violated')");
    let blamed = "[...document.querySelectorAll('.blamed > b')].map(it => it.innerText)";
    assert_eq!(browser.eval(blamed), json!(["n0", "n2"]));
    browser.wait_until("$('story').innerText.includes(view.bug_description)");
    browser.assert_stage_fits();
    browser.assert_no_errors();
}
