//! Checks that deciding a history by the origins of its values agrees with the search.

use super::super::blocks::by_origins;
use super::long::{Workload, altered};
use super::*;

/// How many histories were decided without a search: those that hold, and those that do not.
#[derive(Default)]
struct Decided {
    holding: usize,
    violated: usize,
}

impl Decided {
    /// Compares `by_origins`, where it applies, with the search.
    fn compare<S: Specification>(&mut self, initial: &S, history: &HistoryOf<S>) {
        let Some(found) = by_origins(initial, history) else { return };
        let searched = linearize_exhaustively(initial, history, &mut |_| true).placement;
        match (found, searched) {
            (Placement::Found { order }, Placement::Found { .. }) => {
                assert_eq!(history.is_explained_by(initial, &order), Ok(()), "{history:?}");
                self.holding += 1;
            }
            (Placement::Impossible(direct), Placement::Impossible(other)) => {
                assert_eq!(direct.operation, other.operation, "{history:?}");
                let end = history.operations()[direct.operation].ended().expect("it has ended");
                let explained = history.is_explained_until(end, initial, &direct.placed);
                assert_eq!(explained, Ok(()), "{history:?}");
                assert!(!direct.situations.is_empty());
                // Any of the reported outputs makes the operation linearizable.
                for (_, output) in &direct.situations {
                    let answer = |_: &_| Some(output.clone());
                    let (fixed, at) =
                        altered::<S>(history, direct.operation, answer).expect("an answer");
                    assert_eq!(at, direct.operation);
                    let first =
                        first_violation(&linearize_exhaustively(initial, &fixed, &mut |_| true));
                    let first = first.and_then(|number| fixed.operations()[number].ended());
                    assert!(first.is_none_or(|first| first > end), "{output:?} in {history:?}");
                }
                self.violated += 1;
            }
            (found, searched) => panic!("{found:?}, and searched {searched:?}: {history:?}"),
        }
    }
}

/// Compares both methods on many short random histories, most with altered outputs.
fn compare_random<S: Specification>(
    initial: &S,
    generate: impl Fn(&mut Rng, usize) -> S::Operation,
    alter: impl Fn(&mut Rng, &S::Output) -> Option<S::Output>,
) -> Decided {
    let mut decided = Decided::default();
    for seed in 0..1_500 {
        let mut rng = Rng::mmix(seed);
        let operations = 3 + rng.below(10);
        let processes = 2 + rng.below(4) as u64;
        let workload = Workload { operations, processes, lost: rng.below(8), seed };
        let mut history = workload.history(initial, &generate);
        for _ in 0..rng.below(3) {
            let from = rng.below(operations);
            let roll = rng.below(1_000) as u64;
            let changed =
                altered::<S>(&history, from, |output| alter(&mut Rng::mmix(roll), output));
            history = changed.map_or(history, |(changed, _)| changed);
        }
        decided.compare(initial, &history);
    }
    decided
}

/// Returns a letter that only operation `at` writes.
fn letter(at: usize) -> String {
    char::from(b'a' + at as u8).to_string()
}

#[test]
fn origins_agree_with_search() {
    use DocumentOperation::{Append, Delete, Read, Write};
    // A random subset of the first letters, possibly reversed.
    let text = |rng: &mut Rng| {
        let letters = (0..5).filter(|_| rng.below(2) == 0).map(letter);
        let mut letters: Vec<String> = letters.collect();
        if rng.below(3) == 0 {
            letters.reverse();
        }
        letters.concat()
    };
    let other = |rng: &mut Rng, output: &DocumentOutput<String>| match output {
        DocumentOutput::Holds(_) => {
            Some(DocumentOutput::Holds(Some(text(rng)).filter(|text| !text.is_empty())))
        }
        _ => None,
    };
    for (initial, writes, deletes, twice) in [
        (None, 0, 0, false),
        (None, 1, 0, false),
        (None, 2, 1, false),
        (Some("a".to_string()), 1, 0, false),
        (Some("z".to_string()), 2, 1, false),
        (Some("z".to_string()), 1, 0, true),
    ] {
        let generate = |rng: &mut Rng, at: usize| match rng.below(8) {
            0..4 => Read,
            roll if roll < 4 + writes => Write(letter(at)),
            roll if roll < 4 + writes + deletes => Delete,
            _ if twice => Append(letter(at / 2)),
            _ => Append(letter(at)),
        };
        let decided = compare_random(&Document::new(initial.clone()), generate, other);
        let minimum = if twice || deletes > 0 { 75 } else { 250 };
        let fewest = decided.holding.min(decided.violated);
        assert!(fewest > minimum, "{initial:?}, {writes}, {deletes}: {fewest}");
    }
    let decided = compare_random(
        &Register::new(100),
        |rng, at| match rng.below(2) {
            0 => RegisterOperation::Read,
            _ => RegisterOperation::Write(at),
        },
        |rng, output| match output {
            RegisterOutput::Holds(_) => Some(RegisterOutput::Holds(rng.below(8))),
            RegisterOutput::Written => None,
        },
    );
    assert!(decided.holding > 250 && decided.violated > 250);
    let decided = compare_random(
        &KeyValue::new(),
        |rng, at| match rng.below(2) {
            0 => KeyValueOperation::Get(()),
            _ => KeyValueOperation::Put((), at),
        },
        |rng, output| match output {
            KeyValueOutput::Found(_) => {
                Some(KeyValueOutput::Found(Some(rng.below(8)).filter(|value| *value > 0)))
            }
            _ => None,
        },
    );
    assert!(decided.holding > 250 && decided.violated > 250);
}

#[test]
fn fifty_concurrent_appenders_need_few_states() {
    use DocumentOperation::{Append, Read, Write};
    type Store = Keyed<usize, Document<String>>;
    let store: Store = Keyed::new(Document::default());
    for (operations, lost) in test_support::effort::first(1, [(2_000, 30), (2_000, 0), (4_000, 0)])
    {
        let workload = Workload { operations, processes: 50, lost, seed: 1 };
        let mut history = workload.history(&store, |rng, at| {
            let key = rng.below(10);
            let op = match rng.below(20) {
                0 => Write(format!("<{at}>")),
                1..=10 => Append(format!("<{at}>")),
                _ => Read,
            };
            (key, op)
        });
        // In every third key, one read loses its first piece.
        let mut violated = Vec::new();
        for key in [0, 3, 6, 9] {
            let from = history.operations().iter().enumerate().skip(operations / 2);
            let reads = from.filter(|(_, one)| one.operation == (key, Read));
            let long = reads.filter_map(|(number, one)| match one.outcome.output()? {
                DocumentOutput::Holds(Some(text)) if text.matches('<').count() > 2 => Some(number),
                _ => None,
            });
            let number = long.min().expect("a read of several appends");
            let changed = altered::<Store>(&history, number, |output| match output {
                DocumentOutput::Holds(Some(text)) => {
                    let from = text[1..].find('<')? + 1;
                    Some(DocumentOutput::Holds(Some(text[from..].to_string())))
                }
                _ => None,
            });
            let (changed, at) = changed.expect("an answer to change");
            assert_eq!(at, number);
            history = changed;
            violated.push(key);
        }
        let parts = linearize_parts(|_| store.clone(), &history, &mut |_| true);
        let impossible = |part: &&Part<Store>| first_violation(&part.linearization).is_some();
        let found: Vec<usize> = parts.iter().filter(impossible).map(|part| part.key).collect();
        assert_eq!(found, violated);
        for part in &parts {
            let limit = PATIENCE + part.operations.len() as u64;
            let states = part.linearization.states;
            assert!(states < limit, "{}: {states}", part.key);
        }
    }
}

#[test]
fn hard_key_does_not_block_others() {
    use RegisterOperation::{Read, Write};
    type Store = Keyed<char, Register<u8>>;
    let mut history: HistoryOf<Store> = History::new();
    // Each value is written twice concurrently, so its origin is ambiguous.
    let hard: Vec<usize> =
        (0..30).map(|at| history.invoke(at, ('a', Write(at as u8 / 2)))).collect();
    hard.into_iter().for_each(|number| history.answer(number, RegisterOutput::Written));
    for value in [3, 4] {
        let read = history.invoke(0, ('a', Read));
        history.answer(read, RegisterOutput::Holds(value));
    }
    let read = history.invoke(0, ('b', Read));
    history.answer(read, RegisterOutput::Holds(7));
    let store: Store = Keyed::new(Register::new(0));
    let parts = linearize_together(|_| store.clone(), &history, &mut |_| true);
    assert!(matches!(parts[0].linearization.placement, Placement::GaveUp { .. }));
    assert_eq!(first_violation(&parts[1].linearization), Some(read));
    // `linearize_parts` continues after the first violation.
    let parts =
        linearize_parts(|_| store.clone(), &history, &mut |states| states < 3 * INITIAL_BUDGET / 2);
    assert!(parts[0].linearization.states > INITIAL_BUDGET);
}
