//! Checks the levels against a table of known anomalies, and against their definitions on random
//! histories.

mod definition;
mod elle;

use std::collections::{BTreeMap, BTreeSet};

use test_support::golden::pin;
use test_support::random::Rng;

use super::Isolation::{ReadCommitted, Serializable, SnapshotIsolation};
use super::*;
use definition::{Definition, apply};

type Txn = Transaction<usize, char, u32>;
/// Each key is a list. A read of a register sees its last value.
type Store = BTreeMap<char, Vec<u32>>;

const LEVELS: [Isolation; 3] = [ReadCommitted, SnapshotIsolation, Serializable];

/// Parses transactions separated by bars and named from 1. `wx1` writes 1 to x, `rx1` reads it,
/// `ax1` appends, and `lx12` reads the list `[1 2]`. `!` marks an abort, `?` an unknown outcome.
fn history(text: &str) -> Vec<Txn> {
    let access = |word: &str| {
        let key = word.chars().nth(1)?;
        let values: Vec<u32> = word.chars().filter_map(|ch| ch.to_digit(10)).collect();
        Some(match &word[..1] {
            "w" => Access::Write(key, values[0]),
            "a" => Access::Append(key, values[0]),
            "r" => Access::Read(key, values.first().copied()),
            _ => Access::ReadList(key, values),
        })
    };
    let txn = |(text, name): (&str, usize)| {
        let fate = match text.trim().chars().next() {
            Some('!') => TransactionOutcome::Aborted,
            Some('?') => TransactionOutcome::Unknown,
            _ => TransactionOutcome::Committed,
        };
        Transaction { name, fate, accesses: text.split_whitespace().filter_map(access).collect() }
    };
    text.split('|').zip(1..).map(txn).collect()
}

fn check(history: &[Txn], level: Isolation) -> Serialization {
    serialize(history, level, &mut |_| true).expect("values of their own")
}

/// Two writes of x and two of y, with a reader each. No read shows their orders, and none of the
/// four fits.
const NO_ORDER: &str = "wx1 wa1 | wx2 wb1 | wy1 wc1 | wy2 wd1 | rx1 rc1 rd1 | rx2 rc1 rd1 \
                        | ry1 ra1 rb1 | ry2 ra1 rb1";

#[test]
fn anomalies_violate_their_level_and_stronger_ones() {
    let all = Some(ReadCommitted);
    let snapshots = Some(SnapshotIsolation);
    let serial = Some(Serializable);
    for (text, from, name) in [
        ("wx1 | rx1 wx2 | rx2", None, ""),
        ("wx1 | wx2 | rx2 | rx1 | rx", None, ""),
        ("ax1 lx1 ax2 | lx12 ax3 | ax4 | lx", None, ""),
        ("? wx1 wy1 | rx1 ry1", None, ""),
        ("? wx1 wy1 | rx ry | ! rx7", None, ""),
        ("! wx1 | wx1 | ! wx1 | rx1", None, ""),
        ("wx1 | rx2", all, "garbage-read"),
        ("ax1 | lx11", all, "duplicate-append"),
        ("ax1 lx11", all, "duplicate-append"),
        ("ax1 ax2 | ax3 | lx132", all, "torn-appends"),
        ("ax1 ax2 | lx2", all, "torn-appends"),
        ("ax1 | ax2 | lx12 | lx2", all, "incompatible-order"),
        ("wx1 rx", snapshots, "internal"),
        ("ax1 ax2 lx1 | lx12", snapshots, "internal"),
        ("rx1 wx1", all, "future-read"),
        ("ax1 ay1 | ax2 ay2 | lx12 ly21", all, "G0"),
        ("! wx1 | rx1", all, "G1a"),
        ("! ax1 | ax2 | lx12", all, "G1a"),
        ("wx1 wx2 | rx1", all, "G1b"),
        ("wx1 ry1 | wy1 rx1", all, "G1c"),
        ("wx1 | rx rx1", snapshots, "non-repeatable-read"),
        ("rx wx1 | rx wx2", snapshots, "lost-update"),
        ("wx1 wy1 | rx ry1", snapshots, "G-single"),
        ("? wx1 wy1 | rx ry1", snapshots, "G-single"),
        ("lx ax2 | ax1 | lx12", snapshots, "G-single"),
        ("wx1 | wy1 | rx1 ry | rx ry1", snapshots, "G-nonadjacent"),
        (NO_ORDER, snapshots, "no-order"),
        ("wx1 wy1 | rx1 ry wy2", snapshots, "no-order"),
        ("rx ry wx1 | rx ry wy1", serial, "G2-item"),
        // The read-only anomaly: without the third, all is well.
        ("rx ry wx1 | ry wy1", None, ""),
        ("rx ry wx1 | ry wy1 | rx ry1", serial, "G2-item"),
    ] {
        for level in LEVELS {
            let found = match check(&history(text), level) {
                Serialization::Violated(anomaly) => Some(anomaly.phenomenon.name()),
                Serialization::Holds { .. } | Serialization::Open { .. } => None,
            };
            let expected = from.filter(|from| level >= *from).map(|_| name);
            assert_eq!(found, expected, "{text}, {level:?}");
        }
    }
}

#[test]
fn reasons_name_the_transactions_and_their_values() {
    for text in [
        "! wx1 | rx1",
        "ax1 ax2 lx2",
        "ax1 | ax2 | lx12 | lx2",
        "ax1 ly5 | ax2 ay5 | lx12",
        "wx7 wy8 | rx ry8",
    ] {
        let Serialization::Violated(anomaly) = check(&history(text), Serializable) else {
            panic!("{text} holds");
        };
        pin(&anomaly);
    }
}

#[test]
fn ambiguous_history_is_rejected() {
    for text in ["wx1 | wy1 | ? wx1", "ax1 ax1", "wx1 | lx1"] {
        pin(&serialize(&history(text), ReadCommitted, &mut |_| true).expect_err(text));
    }
}

#[test]
fn stopped_search_is_inconclusive() {
    let ended = |level| serialize(&history(NO_ORDER), level, &mut |_| false);
    assert_eq!(ended(Serializable), Ok(Serialization::Open { keys: 2 }));
    assert!(matches!(ended(ReadCommitted), Ok(Serialization::Holds { .. })));
}

#[test]
fn monitor_keeps_latest_record_and_ignores_order() {
    let monitor_after = |text: &str, order: [usize; 2]| {
        let mut monitor = Isolated::new(Serializable);
        for index in order {
            monitor.record(history(text).remove(index)).expect(text);
        }
        monitor
    };
    assert_eq!(monitor_after("? ry wx1 | wy1", [0, 1]), monitor_after("? ry1 wx1 | wy1", [1, 0]));
    let aborted = monitor_after("? wx1 | rx1", [0, 1]).record(history("! wx1").remove(0));
    pin(&aborted.unwrap_err().reason());
}

/// The parameters of a simulated, faulty database.
#[derive(Clone, Copy)]
struct Workload {
    transactions: usize,
    keys: usize,
    /// How many of the keys are lists.
    lists: usize,
    /// The maximum age of a snapshot, in commits.
    lag: usize,
    /// One read in `fault_period` uses its own snapshot, and one in `fault_period` is corrupted.
    fault_period: usize,
    /// The maximum distance between a transaction's position and its commit.
    disorder: usize,
}

fn random_history(workload: Workload, rng: &mut Rng) -> Vec<Txn> {
    let mut states = vec![Store::new()];
    let mut history = Vec::new();
    let mut value = 0;
    for name in 0..workload.transactions {
        let old = |rng: &mut Rng| states.len() - 1 - rng.below(states.len().min(workload.lag + 1));
        let snapshot = old(rng);
        let mut accesses = Vec::new();
        for _ in 0..=rng.below(4) {
            let number = rng.below(workload.keys);
            let key = char::from(b'a' + number as u8);
            let is_list = number < workload.lists;
            let state = if rng.below(workload.fault_period) == 0 { old(rng) } else { snapshot };
            let mut seen = apply(&states[state], &accesses).remove(&key).unwrap_or_default();
            if rng.below(workload.fault_period) == 0 {
                let index = rng.below(seen.len() + 1);
                let other = rng.below(value as usize + 2);
                match rng.below(2) {
                    0 => seen.insert(index, other as u32),
                    _ => seen.truncate(index),
                }
            }
            value += 1;
            accesses.push(match (rng.below(2), is_list) {
                (0, true) => Access::Append(key, value),
                (0, false) => Access::Write(key, value),
                (_, true) => Access::ReadList(key, seen),
                (_, false) => Access::Read(key, seen.pop()),
            });
        }
        let takes_effect = rng.below(8) > 0;
        if takes_effect {
            states.push(apply(&states[states.len() - 1], &accesses));
        }
        let known =
            if takes_effect { TransactionOutcome::Committed } else { TransactionOutcome::Aborted };
        let fate = if rng.below(8) == 0 { TransactionOutcome::Unknown } else { known };
        history
            .push((name + rng.below(workload.disorder + 1), Transaction { name, fate, accesses }));
    }
    history.sort();
    history.into_iter().map(|(_, txn)| txn).collect()
}

/// Checks the verdict at `level` against the definition, and returns the anomaly.
fn compare(history: &[Txn], timings: &[Timing], level: Isolation) -> Option<Phenomenon> {
    let definition = Definition { history, timings, level };
    let checker = IsolationChecker::new(history, timings, &mut |_| true).expect("not stopped");
    match checker.check(level, &mut |_| true).expect("unique values").expect("not stopped") {
        Serialization::Holds { order } => {
            assert!(definition.allows(&order), "{level:?}, {order:?}: {history:?} {timings:?}");
            None
        }
        Serialization::Violated(anomaly) => {
            assert!(!definition.holds(), "{level:?}, {anomaly}: {history:?} {timings:?}");
            let next = anomaly.cycle.iter().cycle().skip(1);
            assert!(anomaly.cycle.iter().zip(next).all(|(edge, next)| edge.to == next.from));
            for edge in
                anomaly.cycle.iter().filter(|edge| ["process", "realtime"].contains(&edge.kind))
            {
                assert!(definition.precedes(edge.from, edge.to), "{anomaly}: {timings:?}");
            }
            Some(anomaly.phenomenon)
        }
        Serialization::Open { .. } => panic!("nothing ends the search"),
    }
}

fn compare_classic_levels(history: &[Txn]) -> [Option<Phenomenon>; 3] {
    LEVELS.map(|level| compare(history, &[], level))
}

fn cases(default: usize) -> usize {
    if test_support::effort::thorough() { 10 * default } else { default }
}

#[test]
fn random_histories_match_the_definition() {
    let mut rng = Rng::new(1);
    let mut found = BTreeSet::new();
    let mut pass_counts = [0; 4];
    for _ in 0..cases(3_000) {
        let keys = 1 + rng.below(3);
        let workload = Workload {
            transactions: 2 + rng.below(4),
            keys,
            lists: rng.below(keys + 1),
            lag: rng.below(4),
            fault_period: 3 + rng.below(40),
            disorder: 9,
        };
        let verdicts = compare_classic_levels(&random_history(workload, &mut rng));
        // An anomaly that a weaker level forbids, too, has been found there.
        for (index, found) in verdicts.iter().enumerate() {
            let from = match found {
                None => continue,
                Some(Phenomenon::NoOrder | Phenomenon::G2Item) => index.max(1),
                Some(Phenomenon::Internal) => 1,
                Some(found) => usize::from(*found > Phenomenon::G1c),
            };
            assert!(verdicts[from..].iter().all(Option::is_some), "{verdicts:?}");
        }
        pass_counts[verdicts.iter().filter(|verdict| verdict.is_none()).count()] += 1;
        found.extend(verdicts.into_iter().flatten());
    }
    assert!(
        pass_counts.iter().all(|histories| *histories >= 10),
        "levels are distinguished: {pass_counts:?}"
    );
    assert!(found.len() >= 12, "most kinds of anomaly are among them: {found:?}");
}

/// Times near the order of the commits. A session is a sequence of transactions that do not
/// overlap.
fn random_timings(history: &[Txn], rng: &mut Rng) -> Vec<Timing> {
    let spread = 1 + rng.below(12);
    let mut free_from = Vec::new();
    let timing = |txn: &Txn| {
        let begun = 3 * txn.name + rng.below(spread);
        let ended = begun + rng.below(spread);
        let idle = (0..free_from.len()).filter(|index| free_from[*index] < begun);
        let session = idle.into_iter().find(|_| rng.below(2) == 0).unwrap_or(free_from.len());
        free_from.resize(free_from.len().max(session + 1), 0);
        free_from[session] = ended;
        let known = rng.below(10) > 0;
        Timing {
            session: Some((session, begun)),
            begun: known.then_some(begun),
            ended: Some(ended),
        }
    };
    history.iter().map(timing).collect()
}

#[test]
fn every_level_agrees_with_its_definition_and_with_the_partial_order() {
    let mut rng = Rng::new(5);
    let mut found = BTreeSet::new();
    let mut separated = BTreeSet::new();
    for _ in 0..cases(3_000) {
        let keys = 1 + rng.below(3);
        let workload = Workload {
            transactions: 2 + rng.below(4),
            keys,
            lists: rng.below(keys + 1),
            lag: rng.below(4),
            fault_period: 3 + rng.below(40),
            disorder: rng.below(6),
        };
        let history = random_history(workload, &mut rng);
        let timings = random_timings(&history, &mut rng);
        let verdicts =
            Isolation::ALL.iter().map(|level| (*level, compare(&history, &timings, *level)));
        let verdicts: Vec<_> = verdicts.collect();
        for (holding, _) in verdicts.iter().filter(|(_, anomaly)| anomaly.is_none()) {
            let violated = verdicts.iter().filter(|(_, anomaly)| anomaly.is_some());
            separated.extend(violated.map(|(level, _)| (*holding, *level)));
        }
        found.extend(verdicts.into_iter().filter_map(|(_, anomaly)| anomaly));
    }
    // A level implies another exactly if no history separates them.
    for one in Isolation::ALL {
        for other in Isolation::ALL {
            assert_eq!(
                one.implies(*other),
                !separated.contains(&(*one, *other)),
                "{one:?} {other:?}"
            );
        }
    }
    assert!(found.len() >= 20, "most kinds of anomaly occur: {found:?}");
}

#[test]
fn a_level_that_needs_timings_does_not_pass_without_them() {
    for level in Isolation::ALL {
        let found = serialize(&history("wx1 | rx"), *level, &mut |_| true);
        assert_eq!(found.is_err(), level.orders_sessions(), "{level:?}");
    }
}

#[test]
fn a_check_can_be_stopped_at_any_poll_and_then_gives_no_verdict() {
    let history = history("wx1 wy1 | rx1 ry1");
    let timings = [Timing::default(); 2];
    assert!(IsolationChecker::new(&history, &timings, &mut |_| false).is_none());
    let checker = IsolationChecker::new(&history, &timings, &mut |_| true).expect("not stopped");
    for level in Isolation::ALL {
        for allowed in 0.. {
            let mut polls = 0;
            let found = checker.check(*level, &mut |_| {
                polls += 1;
                polls <= allowed
            });
            assert_eq!(found == Ok(None), polls > allowed, "{level:?}");
            if polls <= allowed {
                assert!(polls > history.len(), "{level:?}");
                break;
            }
        }
    }
}

/// Uses `NO_ORDER`, shuffled and with up to two reads removed.
#[test]
fn search_verdicts_match_the_definition() {
    let mut rng = Rng::new(2);
    let mut refuted = 0;
    for _ in 0..cases(30) {
        let mut all = history(NO_ORDER);
        for _ in 0..rng.below(3) {
            let reader = &mut all[4 + rng.below(4)].accesses;
            reader.pop();
        }
        for index in 1..all.len() {
            all.swap(index, rng.below(index + 1));
        }
        refuted += usize::from(compare_classic_levels(&all)[2] == Some(Phenomenon::NoOrder));
    }
    assert!((1..cases(30)).contains(&refuted), "{refuted}");
}

/// A serial history stays one however it is listed, so a search that refutes it has lost an order.
#[test]
fn shuffled_serial_history_passes() {
    let mut rng = Rng::new(3);
    for _ in 0..cases(60) {
        let keys = 2 + rng.below(8);
        let fault_period = usize::MAX;
        let workload =
            Workload { transactions: 40, keys, lists: 0, lag: 0, fault_period, disorder: 400 };
        assert_eq!(compare_classic_levels(&random_history(workload, &mut rng)), [None; 3]);
    }
}

/// Ten clients write eight registers without reading them first.
#[test]
fn a_long_history_of_blind_writes_takes_few_steps() {
    let mut rng = Rng::new(4);
    let mut store = [None; 8];
    let mut all = Vec::new();
    for name in 0..1_000 {
        let mut access = |index| match (rng.below(2), rng.below(store.len())) {
            (0, key) => Access::Write(key, *store[key].insert((name, index))),
            (_, key) => Access::Read(key, store[key]),
        };
        let accesses = (0..4).map(&mut access).collect();
        all.push((
            name + rng.below(10),
            Transaction { name, fate: TransactionOutcome::Committed, accesses },
        ));
    }
    all.sort();
    let history: Vec<_> = all.into_iter().map(|(_, txn)| txn).collect();
    for level in [SnapshotIsolation, Serializable] {
        let found = serialize(&history, level, &mut |steps| steps < 100_000);
        assert!(matches!(found, Ok(Serialization::Holds { .. })), "{level:?}: {found:?}");
    }
}
