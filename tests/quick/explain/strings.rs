//! Every format shows a user's strings as they are, and counts their width in columns.

use std::path::Path;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use splitbrain::explain::to_itf;
use splitbrain::internal::columns::width;
use splitbrain::play::{Play, StateView};
use splitbrain::testing::Checked;
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, data, violated};
use test_support::golden::panic_message;

/// The first node sends one value to the second, which must not store it.
#[data(Saved)]
struct Relay {
    text: String,
    letter: char,
    is_described: bool,
}

#[data(Saved)]
enum Message {
    Put { text: String, letter: char, by: NodeId },
}

impl Protocol for Relay {
    type State = Option<String>;
    type Message = Message;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Option<String> {
        if out.me() == NodeId(0) {
            let Relay { text, letter, .. } = self.clone();
            out.send(NodeId(1), Message::Put { text, letter, by: NodeId(0) });
        }
        None
    }

    fn on_message(&self, state: &mut Self::State, _: NodeId, put: Message, _: &mut Outbox<Self>) {
        let Message::Put { text, .. } = put;
        *state = Some(text);
    }

    fn describe_state(&self, state: &Self::State, view: &mut StateView) {
        if self.is_described {
            view.field("stored", state);
        }
    }
}

fn explore(nodes: &[&str], relay: Relay) -> Checked<Relay> {
    scenario("relay", relay).names(nodes).explore()
}

fn scenario(name: &str, relay: Relay) -> Scenario<Relay> {
    let empty = Invariant::<Relay>::nodes("empty", "Nothing is stored.", |_, nodes| {
        nodes[1].state.as_ref().map_or(Ok(()), |text| violated(format!("{text:?} is stored")))
    });
    Scenario::new(name, relay, 2).invariant(empty)
}

fn relay(nodes: &[&str], text: &str, letter: char) -> Checked<Relay> {
    explore(nodes, Relay { text: text.to_string(), letter, is_described: false })
}

#[test]
fn the_svg_keeps_a_string_that_looks_like_a_node() {
    let svg = relay(&["n1", "n2"], "n1", 'a').to_svg().unwrap();
    assert!(svg.contains("&quot;n1&quot;") && !svg.contains("&quot;n2&quot;"), "{svg}");
}

#[test]
fn the_text_keeps_a_string_that_looks_like_a_node() {
    let text = relay(&["left", "right"], "n0", 'a').render().unwrap().to_text();
    assert!(text.contains(r#""n0" is stored"#), "{text}");
}

#[test]
fn the_text_and_the_svg_keep_the_spaces_of_a_string() {
    let checked = relay(&["left", "right"], "a  b", 'a');
    let text = checked.render().unwrap().to_text();
    assert!(text.contains(r#""a  b" is stored"#), "{text}");

    let svg = checked.to_svg().unwrap();
    let drawn = svg.lines().filter(|line| line.starts_with("<text") && line.contains("a  b"));
    let kept = Vec::from_iter(drawn.map(|line| line.contains(r#"xml:space="preserve""#)));
    assert_eq!(kept, [true; 2], "{svg}");
}

#[test]
fn a_node_keeps_its_name_after_a_quote_character() {
    let text = relay(&["n1", "n2"], "x", '"').diagram().unwrap().to_text();
    assert!(text.contains("by n1"), "{text}");
}

#[test]
fn the_boxes_and_lanes_of_wide_names_are_aligned() {
    let checked = relay(&["東京", "大阪"], &"東".repeat(60), 'a');
    let text = checked.render().unwrap().to_text();
    let row = |part| width(text.lines().find(|line| line.contains(part)).unwrap());
    assert_eq!(row("東京"), row("┌"), "{text}");
    assert!(text.lines().filter(|it| it.contains('║')).all(|it| width(it) == row("╔")), "{text}");

    let compact = checked.diagram().unwrap().to_text();
    let column = |line: &str, part| width(&line[..line.rfind(part).unwrap()]);
    let lines = Vec::from_iter(compact.lines());
    assert_eq!(column(lines[0], "大阪"), column(lines[1], "│"), "{compact}");
    assert!(text.lines().chain(lines).all(|line| width(line) <= 100), "{text}{compact}");
}

#[test]
fn a_string_is_not_taken_for_the_choices_of_a_step() {
    let trace = relay(&["a", "b (choosing x)"], "(choosing y)", 'a').render().unwrap();
    assert_eq!(trace.steps[0].choices(), None);
}

/// Returns strings of the parts that have a meaning in some format, and of any other characters.
fn strings() -> impl Strategy<Value = String> {
    const PARTS: &[&str] = &[
        "\"",
        "'",
        "\\",
        "n0",
        "n1",
        "1.n1",
        "c0",
        "None",
        "Some(1)",
        "A { b: 1 }",
        " → ",
        "+ ",
        "− ",
        ": ",
        ", ",
        "; ",
        " ",
        "  ",
        "(",
        "]",
        "_",
        ".",
        "<b>",
        "&",
        "#",
        "\n",
        "東京",
        "👍🏽",
        "e\u{301}",
        "true",
    ];
    let part = prop_oneof![
        9 => select(PARTS).prop_map(str::to_string),
        1 => any::<char>().prop_map(String::from),
    ];
    // A longer value may be wrapped or shortened.
    let is_short = |text: &String| width(&format!("{text:?}")) <= 24;
    vec(part, 0..6).prop_map(|parts| parts.concat()).prop_filter("it is long", is_short)
}

/// Undoes the escapes of XML and of Mermaid.
fn unescaped(text: &str, escapes: &[(&str, &str)]) -> String {
    let (mut plain, mut rest) = (String::new(), text);
    while let Some(first) = rest.chars().next() {
        let own = &rest[..first.len_utf8()];
        let found = escapes.iter().find(|(escape, _)| rest.starts_with(escape));
        let (escape, meaning) = found.copied().unwrap_or((own, own));
        plain += meaning;
        rest = &rest[escape.len()..];
    }
    plain
}

const XML: &[(&str, &str)] = &[("&quot;", "\""), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&")];
const MERMAID: &[(&str, &str)] = &[
    ("#34;", "\""),
    ("#35;", "#"),
    ("#36;", "$"),
    ("#37;", "%"),
    ("#38;", "&"),
    ("#59;", ";"),
    ("#60;", "<"),
    ("#62;", ">"),
    ("#92;", "\\"),
    ("#160;", " "),
];

proptest! {
    #[test]
    fn every_format_shows_a_string_unchanged(
        text in strings(),
        nodes in select(&[["n1", "n2"], ["left", "right"], ["東京", "大阪"]][..]),
        is_described in any::<bool>(),
    ) {
        let checked = explore(&nodes, Relay { text: text.clone(), letter: 'a', is_described });
        let (trace, diagram) = (checked.render().unwrap(), checked.diagram().unwrap());
        let literal = format!("{text:?}");

        // The string is in the message, the change and the reason, and no other has quotes.
        let svg_texts = |svg: String| {
            let texts = svg.split('<').filter_map(|element| Some(element.split_once('>')?.1));
            unescaped(&String::from_iter(texts), XML)
        };
        for (format, least, shown) in [
            ("text", 3, trace.to_text()),
            ("words", 2, trace.steps_in_words().concat()),
            ("compact", 4, diagram.heading() + &diagram.to_text()),
            ("svg", 3, svg_texts(trace.to_svg())),
            ("described svg", 3, svg_texts(checked.to_svg().unwrap())),
            ("mermaid", 3, unescaped(&trace.to_mermaid(), MERMAID)),
            ("shiviz", 3, trace.to_shiviz().lines().nth(6).unwrap().to_string()),
        ] {
            prop_assert!(shown.matches(&literal).count() >= least, "{format}:\n{shown}");
            prop_assert!(!shown.replace(&literal, "").contains('"'), "{format}:\n{shown}");
        }

        let (scenario, file) = checked.counterexample.as_ref().unwrap();
        let json = serde_json::to_string(&text).unwrap();
        prop_assert!(to_itf(scenario, &file.steps).contains(&json));

        let play = Play::new(scenario, &file.steps);
        let step = play.look(&play.look("").recorded.join(".")).steps.remove(0);
        for shown in [&step.moment.label, &step.moment.changes[0], &step.broken[0].1] {
            prop_assert!(shown.contains(&literal), "page: {shown}");
        }
    }
}

#[test]
fn a_failing_test_shows_a_string_unchanged() {
    let checked = relay(&["n1", "n2"], "n0  → n1", '"');
    let message = panic_message(|| checked.assert_holds());
    assert!(message.contains(r#""n0  → n1" is stored"#), "{message}");
}

#[test]
fn a_scenario_with_a_long_name_is_saved() {
    let relay = Relay { text: "x".to_string(), letter: 'a', is_described: false };
    let checked = scenario(&"分断されても合意する".repeat(9), relay).explore();
    let message = panic_message(|| checked.assert_holds());
    let mut paths = message.split_whitespace().filter(|word| word.ends_with(".json"));
    assert!(paths.any(|path| Path::new(path).is_file()), "{message}");
}
