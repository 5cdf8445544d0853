//! The page shows a user's strings as they are.

use serde_json::json;
use splitbrain::play::Play;
use splitbrain::{Act, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Step, data};

use super::Browser;

/// The first node sends its text to the second, which stores it.
#[data]
struct Relay(String);

impl Protocol for Relay {
    type State = Option<String>;
    type Message = String;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Option<String> {
        if out.me() == NodeId(0) {
            out.send(NodeId(1), self.0.clone());
        }
        None
    }

    fn on_message(&self, state: &mut Self::State, _: NodeId, text: String, _: &mut Outbox<Self>) {
        *state = Some(text);
    }
}

#[test]
#[ignore = "needs Chromium; `.ci/run page` runs it"]
fn strings_are_shown_unchanged() {
    let mut browser = Browser::start();
    let texts = [
        "n0 n1:a",
        "a → b",
        "a  b",
        "Some(1)",
        "(A(1), 2)",
        "+ a: \"<b>",
        "東京",
        "x → y",
        "− a + b",
        "wait…",
        "None",
        "{ term: 7 }",
        "</script>",
    ];
    for (number, text) in texts.into_iter().enumerate() {
        let empty = Invariant::<Relay>::node("empty", "Nothing is stored.", |_, _, node| {
            node.state.as_ref().map_or(Ok(()), |text| splitbrain::violated(format!("{text:?}")))
        });
        let scenario =
            Scenario::new("relay", Relay(text.into()), 2).names(&["n1", "n2"]).invariant(empty);
        let act = Act::Deliver { from: NodeId(0), message: text.to_string() };
        let play = Play::new(&scenario, &[Step { node: NodeId(1), act, choices: Vec::new() }]);
        let path = browser.dir.path().join(format!("{number}.html"));
        std::fs::write(&path, play.page(&play.look("").recorded.join("."))).expect("a file");
        browser.open(&format!("file://{}", path.display()));
        browser.press_to_step("End", 1);

        // The diagram, and the sentence of the stage. No-break spaces keep a run of spaces.
        let literal = json!(format!("{text:?}"));
        for element in ["$('sheet').innerText", "$('sentence').innerText"] {
            let parts =
                browser.eval(&format!("{element}.replaceAll('\\u00a0', ' ').split({literal})"));
            let parts = parts.as_array().expect("a list");
            assert!(parts.len() > 2, "{literal}: {parts:?}");
            assert!(parts.iter().all(|it| !it.as_str().unwrap().contains('"')), "{parts:?}");
            browser.press("s");
            browser.wait_until("true");
        }
        browser.press("s");
        browser.wait_until(&format!(
            "$('board').innerText.replaceAll('\\u00a0', ' ').includes({literal})"
        ));
    }
    browser.assert_no_errors();
}
