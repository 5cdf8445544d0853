//! The law that the text of a reason decides nothing. `README.md` states it.
//!
//! For other cases, run `FIRST_CASE=1000 PROPTEST_CASES=500 cargo test reason_law`.

use std::panic::{AssertUnwindSafe, catch_unwind};

use serde_json::Value;
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::Replay;
use splitbrain::explore::Limits;
use splitbrain::testing::{CheckOptions, Checked, SimulationOptions, assert_reproduces};
use splitbrain::{Invariant, InvariantResult, Nodes, Observed, Scenario, Units, Verdict, violated};
use test_support::effort;
use test_support::golden::panic_message;
use test_support::random::Rng;

use super::features::{PROPERTY, Ring, System, VIEWS};

const PLAIN: &str = "PLAIN";

/// Every marker, and every wording that a release has read. They name no node of a ring, because the
/// shrinker first tries the steps of the nodes that a reason names.
const TEXTS: [&str; 38] = [
    "lost [with restarts]",
    "lost [with drops]",
    "lost [with restarts] [with drops]",
    "lost [with crashes of n8, n9]",
    "lost [random inputs 0123456789abcdef]",
    "lost [simulation: found after 7 runs]",
    "lost [simulation: off]",
    "lost [simulation: inputs once]",
    "lost [simulation: inputs repeat]",
    "lost [with drift]",
    "lost [found by check, budget 1]",
    "lost [signature 0123456789abcdef]",
    "lost; it could recover, but nothing forces it to",
    "[text] lost [end of text]",
    "lost [with restarts",
    "after faults stop, a run ends: lost",
    "after faults stop with 2 messages lost, a run ends: lost",
    "after faults stop except for the cut link n8 ↔ n9, a run ends: lost",
    "once calm, a run ends: lost",
    "without further faults, not within 1s: lost",
    "the specification's WF(Next) stays enabled",
    "equal changes give two views: lost",
    "the handler of `x` answered differently",
    "n9's handler panicked: lost",
    "the transition system panicked: lost",
    "the goal `x` panicked: lost",
    "its check panicked: lost",
    "no action is enabled in 1",
    "it is not so in 1",
    "it loops for ever (lost)",
    "it loops forever (lost)",
    "n8 has {1}, and n9 has {2}",
    "n9 has lost write 2",
    "Entry { term: Term(2) }",
    "Read is impossible in every order of the operations: lost",
    "two\nlines \"quoted\" \\",
    " ",
    "",
];

/// Where the text comes from.
#[derive(Clone, Copy, Debug)]
enum Source {
    Predicate,
    Monitor,
    Converges,
    Recovers,
    PanicOfPredicate,
    PanicDuringRecovery,
}

const SOURCES: [Source; 6] = [
    Source::Predicate,
    Source::Recovers,
    Source::Converges,
    Source::Monitor,
    Source::PanicOfPredicate,
    Source::PanicDuringRecovery,
];

struct Case {
    number: u32,
    system: System<Ring>,
    source: Source,
}

impl Case {
    fn new(number: u32) -> Case {
        let random = &mut Rng::xorshift(u64::from(number) + (3 << 32));
        let mut system = System::<Ring>::new(number, random);
        for _ in 0..VIEWS {
            system.ring.good &= !(1 << random.below(VIEWS));
        }
        // The initial state is good, so that a failure has steps.
        system.ring.good |= 1;
        Case { number, system, source: SOURCES[number as usize % SOURCES.len()] }
    }

    fn scenario(&self, text: &str) -> Scenario<Ring> {
        let (source, text) = (self.source, text.to_string());
        let fail = move || -> InvariantResult {
            match source {
                Source::PanicOfPredicate | Source::PanicDuringRecovery => panic!("{text}"),
                _ => violated(&*text),
            }
        };
        let check = {
            let fail = fail.clone();
            move |ring: &Ring, nodes: &Nodes<Ring>| ring.check(nodes).or_else(|_| fail())
        };

        let invariant = match source {
            Source::Predicate | Source::PanicOfPredicate => {
                Invariant::nodes_capturing(PROPERTY, "It is.", check)
            }
            Source::Monitor => {
                Invariant::history_capturing(PROPERTY, "It is.", (), move |(), seen| {
                    if matches!(seen, Observed::Event { .. }) { fail() } else { Ok(()) }
                })
            }
            Source::Converges => Invariant::converges_capturing(PROPERTY, "It is.", 1.s(), check),
            Source::Recovers | Source::PanicDuringRecovery => {
                Invariant::recovers_capturing(PROPERTY, "It is.", self.system.config, check)
                    .despite_cuts(self.system.cuts)
            }
        };
        let mut scenario = self.system.scenario();
        (scenario.invariants, scenario.prefix) = (Vec::new(), None);
        scenario.invariant(invariant)
    }

    fn check(&self, text: &str) -> Checked<Ring> {
        let (scenario, seed) = (self.scenario(text), self.number.into());
        match self.number as usize / SOURCES.len() % 3 {
            0 => {
                // This would excuse a text that is taken for a panic.
                let options = CheckOptions::new().known_violation("no-panic", "");
                scenario.check_using(&options.budget(0.005).seed(seed).threads(1).no_warnings())
            }
            1 => scenario.simulate_using(&SimulationOptions::new(3, seed).shrink_tries(200)),
            _ => {
                scenario.explore_using(&Limits { states: Some(2_000), ..Limits::default() }.into())
            }
        }
    }

    fn reproduces(&self, file: &Counterexample<Ring>, text: &str) -> bool {
        let folder = tempfile::tempdir().unwrap();
        file.save(&folder.path().join("bug.json")).unwrap();
        catch_unwind(AssertUnwindSafe(|| assert_reproduces(&folder, &[self.scenario(text)])))
            .is_ok()
    }

    /// Asserts the law for a text. `plain` is the result with [`PLAIN`].
    fn assert(&self, plain: &Checked<Ring>, text: &str, other: &str) {
        let (checked, Verdict::Violated { reason, .. }) = (self.check(text), &plain.verdict) else {
            panic!("{}", plain.verdict)
        };
        let reason = reason.replace(PLAIN, text);
        let verdict = Verdict::Violated { invariant: PROPERTY.into(), reason: reason.clone() };
        assert_eq!(checked.verdict, verdict);
        let message = panic_message(|| checked.assert_holds());
        assert!(message.contains(&format!("is violated: {reason}\n")), "{message}");

        let (file, expected) = (checked.assert_violates(PROPERTY), plain.assert_violates(PROPERTY));
        assert_eq!(file.reason, expected.reason.replace(PLAIN, text));
        assert_eq!(with_text(file, text), with_text(expected, text));

        let scenario = self.scenario(text);
        let Replay::Breaks { steps, violation } = file.replay(&file.restore(scenario)) else {
            panic!("it does not replay")
        };
        assert!(file.is_as_recorded(steps, &violation));
        assert!(self.reproduces(file, text));
        assert!(!self.reproduces(expected, text));
        for other in [PLAIN, "lost", other] {
            assert!(!self.reproduces(file, other), "it reproduces with {other:?}");
        }
    }
}

/// Returns the JSON of a file, with `text` in place of [`PLAIN`].
fn with_text(file: &Counterexample<Ring>, text: &str) -> Value {
    let escaped = Value::from(text).to_string();
    serde_json::from_str(&file.to_json().replace(PLAIN, &escaped[1..escaped.len() - 1])).unwrap()
}

#[test]
#[ignore = "slow"]
fn the_text_of_a_reason_changes_nothing_else() {
    let first = std::env::var("FIRST_CASE").map_or(0, |first| first.parse().expect("a number"));
    let count = effort::cases(effort::by_size(18, 54, 90));
    let (mut tested, mut failed) = (0, Vec::new());
    for number in first..first + count {
        let case = Case::new(number);
        let plain = case.check(PLAIN);
        if !plain.counterexample.as_ref().is_some_and(|(_, file)| file.reason.contains(PLAIN)) {
            continue;
        }

        for _ in 0..4 {
            // The step is coprime to the number of texts, and keeps the sources from repeating theirs.
            let index = (tested * 5 + tested / TEXTS.len()) % TEXTS.len();
            let (text, other) = (TEXTS[index], TEXTS[(index + 1) % TEXTS.len()]);
            if catch_unwind(AssertUnwindSafe(|| case.assert(&plain, text, other))).is_err() {
                failed.push((number, case.source, text));
            }
            tested += 1;
        }
    }
    assert!(failed.is_empty(), "{} of {tested} break the law: {failed:#?}", failed.len());
    assert!(tested >= 2 * count as usize, "only {tested} texts had a failure");
}
