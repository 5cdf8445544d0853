//! Strategies for strings. They work in this package because it has its own dependency on proptest.

use splitbrain::strategies::*;
use splitbrain::*;

/// Keeps the last word that it was given. Words come from a pattern, or are any strings.
#[data(Saved)]
struct LastWord {
    has_pattern: bool,
}

impl Protocol for LastWord {
    type State = String;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = String;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> String {
        String::new()
    }

    fn on_message(&self, _: &mut String, _: NodeId, message: Nothing, _: &mut Outbox<Self>) {
        match message {}
    }

    fn on_input(&self, last: &mut String, word: String, _: &mut Outbox<Self>) {
        *last = word;
    }

    fn random_inputs(&self) -> Option<RandomInputs<String>> {
        Some(if self.has_pattern {
            RandomInputs::new("[a-z]{1,3}")
        } else {
            RandomInputs::new(any::<String>())
        })
    }
}

#[test]
fn strings_and_patterns_are_strategies() {
    for has_pattern in [true, false] {
        let short = Invariant::<LastWord>::node("short", "Words are short.", |_, _, node| {
            if node.state.len() <= 3 { Ok(()) } else { violated("a word is long") }
        });
        let scenario = Scenario::new("words", LastWord { has_pattern }, 1).invariant(short);
        let verdict = scenario.simulate(20, 1).verdict;
        assert_eq!(matches!(verdict, Verdict::Violated { .. }), !has_pattern, "{verdict}");
    }
}
