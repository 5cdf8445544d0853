//! The timeline of real programs.

use serde_json::json;
use splitbrain::internal::{Activity, RuntimeHooks, RuntimeKind, RuntimeProfile};
use splitbrain::play::Play;
use splitbrain::{Act, NodeId, Nothing, Outbox, Protocol, Scenario, Step, data};

use super::Browser;
use super::layout::{HIDDEN, assert_readable};

const LAST_PACKET: u8 = 120;

/// Two programs that exchange numbered packets, of which every third is a message. The last one
/// makes its receiver panic.
#[data]
struct Exchange;

impl Protocol for Exchange {
    type State = ();
    type Message = u8;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) {
        if out.me() == NodeId(0) {
            out.send(NodeId(1), 1);
        }
    }

    fn on_message(&self, (): &mut (), from: NodeId, packet: u8, out: &mut Outbox<Self>) {
        let text = |packet: u8| format!("GET /<b>{packet}");
        match packet % 3 {
            0 => out.choices().record(|| Activity::receive(from, text(packet))),
            2 => out.choices().record(|| Activity::send(from, text(packet + 1))),
            _ => {}
        }
        assert!(packet < LAST_PACKET, "{from} gives up");
        out.send(from, packet + 1);
    }

    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        self
    }
}

impl RuntimeHooks<Exchange> for Exchange {
    fn kind(&self) -> RuntimeKind {
        RuntimeKind::Programs
    }

    fn profile(&self) -> RuntimeProfile {
        let mut profile = RuntimeProfile::default();
        profile.rows = Some(10);
        profile
    }
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn programs_open_as_a_timeline() {
    let mut browser = Browser::start();
    let scenario = Scenario::new("exchange", Exchange, 3).names(&["n1", "n2", "unused"]);
    let steps = (1..=LAST_PACKET).map(|packet| Step {
        node: NodeId(packet % 2),
        act: Act::Deliver { from: NodeId(1 - packet % 2), message: packet },
        choices: Vec::new(),
    });
    let play = Play::new(&scenario, &Vec::from_iter(steps));
    let path = browser.dir.path().join("timeline.html");
    std::fs::write(&path, play.page(&play.look("").recorded.join("."))).expect("a file");
    browser.open(&format!("file://{}", path.display()));
    assert_eq!(browser.eval("[at, scene.nodes, scene.arrows.length]"), json!([120, [0, 1], 24]));
    // The text of a panic is shown as written, although `n1` is also the id of the host n2.
    browser.wait_until(
        "['GET /<b>117', 'n1 gives up'].every(it => $('sheet').innerText.includes(it))",
    );
    assert_eq!(browser.eval(HIDDEN), json!([]));
    assert_readable(&mut browser);

    browser.press("v");
    browser.wait_until("scene.arrows.length === 40");
    browser.press("Backspace");
    browser.wait_until("at === 117 && !document.querySelector('.band')");
    browser.press("v");
    browser.press_to_step("Backspace", 116);
    assert_eq!(browser.eval("options[0].code === run[at]"), true);
    browser.assert_no_errors();
}
