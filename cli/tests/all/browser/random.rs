//! Random clicks and keys. No script fails, and the page always equals a fresh load of its address.
//!
//! The seed also decides how much time passes between two actions, and which answers are still missing.

use std::time::Duration;

use serde_json::Value;
use test_support::effort;
use test_support::random::Rng;

use super::{Browser, Server};

const SUBJECTS: [&str; 6] = [
    "raft --bug forgot-vote",
    "lock --bug never-expires",
    "chain --bug craq-dirty-read",
    "crdt --bug lww-tie",
    "two_phase_commit",
    "counterexamples/paxos-ignore-accepted.json",
];
const KEYS: [&str; 17] = [
    " ",
    " ",
    " ",
    "Backspace",
    "Home",
    "End",
    "r",
    "s",
    "n",
    "w",
    "m",
    "e",
    "1",
    "2",
    "Enter",
    "Escape",
    "ArrowRight",
];

/// Returns the centres of the controls in sight. Saving and opening have their own tests.
const TARGETS: &str = "[...document.querySelectorAll('button:enabled:not(#open, #save, #page)')]
  .map(it => [it, it.getBoundingClientRect()]).map(([it, box]) => [it, box.x + box.width / 2, box.y + box.height / 2])
  .filter(([it, x, y]) => it.contains(document.elementFromPoint(x, y))).map(([, x, y]) => [x, y])";

/// Returns what this page shows, and what a frame of the same size shows at its address.
const BOTH: &str = "(async () => {
  const shown = ({ body }) => [...body.querySelectorAll('h1, #player > *, header > button, select, #past, #next, aside, #stage > *')]
    .filter(it => it.checkVisibility()).map(it => [it.id, it.value ?? '', it.disabled, it.ariaPressed, it.textContent.replace(/\\s+/g, ' ')].join(' '));
  const frame = Object.assign(document.createElement('iframe'), { src: location.href });
  frame.style = 'position: fixed; inset: 0; width: 100vw; height: 100vh; border: 0';
  await new Promise(done => { frame.onload = done; document.documentElement.append(frame); });
  while (frame.contentDocument.body.ariaBusy !== 'false') await new Promise(requestAnimationFrame);
  const both = [shown(document), shown(frame.contentDocument), frame.contentDocument.getElementById('message').textContent];
  frame.remove();
  return both;
})()";

impl Browser {
    /// Does one thing, without waiting for its result. Returns what it was.
    fn act_at_random(&mut self, random: &mut Rng) -> String {
        match random.below(20) {
            0..12 => {
                let targets: Vec<[f64; 2]> =
                    serde_json::from_value(self.peek(TARGETS)).expect("points");
                let (target, clicks) = (random.pick(&targets), random.pick(&[1, 1, 2]));
                let name =
                    self.peek(&format!("document.elementFromPoint(...{target:?}).textContent"));
                self.driver.click_at(target, clicks, Duration::ZERO);
                format!("{clicks} × {:.40}", name.to_string())
            }
            12..18 => {
                let key = random.pick(&KEYS);
                self.press(key);
                format!("key {key:?}")
            }
            18 => {
                let number = random.below(1_000);
                let chosen = self.peek(&format!(
                    "(all => {{ const it = all[{number} % all.length]; if (!it) return;
                       it.selected = true;
                       it.parentElement.dispatchEvent(new Event('change', {{ bubbles: true }})); return it.value; }})
                     ([...document.querySelectorAll('option')].filter(it => it.parentElement.offsetParent && !(it.value > 4)))"
                ));
                format!("choose {chosen}")
            }
            _ => {
                self.peek(
                    "navigation.canGoBack && navigation.back().finished.then(() => {}, () => {})",
                );
                "the browser's Back".to_string()
            }
        }
    }

    /// Lets the page go on a little, or not at all. Returns how.
    fn wait_at_random(&mut self, random: &mut Rng) -> String {
        let wait = match random.below(6) {
            0 => "time.draw()".to_string(),
            1 => "time.answerOne()".to_string(),
            2 => "time.answerOne().then(time.answerOne)".to_string(),
            _ => format!("time.pass({})", random.pick(&[0, 50, 500, 3_000])),
        };
        self.peek(&format!("{wait}.then(time.draw)"));
        wait
    }

    /// Ends all that is in no address: menus, searches, notes, the playback and the pointer's preview.
    fn stand_still(&mut self) {
        self.eval("document.activeElement.blur()");
        self.wait_until(
            "(key => !key || !document.dispatchEvent(new KeyboardEvent('keydown', { key })) && false)
               (popup || !$('note').hidden ? 'Escape' : isRunning || autoplay ? 'r' : '')",
        );
        self.eval("document.activeElement.blur()");
        self.driver.click_at([2.0, 2.0], 1, Duration::ZERO);
        self.eval("time.draw()");
        self.address();
    }
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn the_page_equals_a_fresh_load_of_its_address_after_random_input() {
    let mut browser = Browser::start();
    let rounds = effort::by_size(10, 10, 30);
    for (seed, subject) in (0..).zip(SUBJECTS) {
        let (server, random) = (Server::start(subject), &mut Rng::split_mix(seed));
        browser.open_stage(&server.1);
        let mut actions = Vec::new();
        for _ in 0..rounds {
            for _ in 0..1 + random.below(8) {
                actions.push(browser.act_at_random(random));
                actions.push(browser.wait_at_random(random));
            }

            browser.stand_still();
            let [shown, fresh, note]: [Value; 3] =
                serde_json::from_value(browser.eval(BOTH)).expect("both");
            let context = format!("{subject} at {}, after {actions:#?}", browser.address());
            assert_eq!((&shown, note.as_str()), (&fresh, Some("")), "{context}");
            assert_eq!(browser.driver.errors(), [""; 0], "{context}");
        }
    }
}
