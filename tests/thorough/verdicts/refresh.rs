//! A refresh loses no file, and never weakens what a fix must pass.

use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

use splitbrain::settings::TimerBound;
use splitbrain::testing::assert_reproduces;
use test_support::child::in_child;
use test_support::golden::{line_with, panic_message};

use super::*;

/// Stands for an edit of the code that changes each message. Each test has a process of its own.
static VERSION: AtomicU8 = AtomicU8::new(0);

/// Runs `work` with `SPLITBRAIN_REFRESH=1`, where it must pass. Returns what it has printed.
fn refreshing(work: impl FnOnce()) -> Option<String> {
    let (code, printed) = in_child(&[("SPLITBRAIN_REFRESH", "1")], work)?;
    assert_eq!(code, Some(0), "{printed}");
    Some(printed)
}

fn texts(folder: &Path) -> BTreeSet<String> {
    let entries = std::fs::read_dir(folder).unwrap();
    entries.map(|entry| std::fs::read_to_string(entry.unwrap().path()).unwrap()).collect()
}

const READ_LINE: u32 = line!() + 2;
fn read(value: Option<u8>) -> u8 {
    value.unwrap()
}

const DELETE_LINE: u32 = line!() + 2;
fn delete(value: Option<u8>) -> u8 {
    value.unwrap()
}

/// Has two bugs with the same reason. In version 2, a request takes one more step. Version 3
/// has a third bug, which comes earlier.
#[data(Saved)]
struct Store;

impl Protocol for Store {
    type State = Option<u8>;
    type Message = (u8, bool);
    type Timer = Nothing;
    type Input = bool;
    type Event = u8;
    fn start(&self, _: &mut Outbox<Self>) -> Option<u8> {
        None
    }
    fn on_input(&self, _: &mut Option<u8>, deletes: bool, out: &mut Outbox<Self>) {
        let version = VERSION.load(Relaxed);
        if version == 3 {
            read(None);
        }
        out.send(NodeId(u8::from(version < 2)), (version, deletes))
    }
    fn on_message(
        &self,
        value: &mut Option<u8>,
        _: NodeId,
        it: (u8, bool),
        out: &mut Outbox<Self>,
    ) {
        match (out.me(), it) {
            (NodeId(0), _) => out.send(NodeId(1), it),
            (_, (_, true)) => out.emit(delete(*value)),
            (_, (_, false)) => out.emit(read(*value)),
        }
    }
}

/// Saves both bugs, and refreshes them twice in this `version`. Returns the number of new files.
fn refresh_two_bugs(name: &str, version: u8) -> usize {
    let store = [Scenario::new("store", Store, 2).client([(at(0), false)]).client([(at(0), true)])];
    let folder = keep(name, check(&store[0]), "no-panic");
    let first = options().known_violation("no-panic", &format!("refresh.rs:{READ_LINE}"));
    let second = store[0].check_using(&first);
    second.assert_violates("no-panic").save(&folder.join("second.json")).unwrap();
    let before = texts(&folder);
    assert_eq!(before.len(), 2);

    VERSION.store(version, Relaxed);
    assert_reproduces(&folder, &store);
    assert_reproduces(&folder, &store);
    assert!(texts(&folder).is_superset(&before), "a file was overwritten");
    std::fs::read_dir(&folder).unwrap().count() - before.len()
}

#[test]
fn each_of_two_bugs_with_one_reason_is_found_again_along_its_own_steps() {
    let Some(printed) = refreshing(|| assert_eq!(refresh_two_bugs("renumbered", 1), 2)) else {
        return;
    };
    for line in [READ_LINE, DELETE_LINE] {
        assert_eq!(printed.matches(&format!("refresh.rs:{line})")).count(), 4, "{printed}");
    }
    assert_eq!(printed.matches("they agree, so remove").count(), 4, "{printed}");
}

#[test]
fn a_panic_that_a_search_has_found_may_be_another_bug() {
    let Some(printed) = refreshing(|| assert!(refresh_two_bugs("rerouted", 2) > 0)) else { return };
    assert!(line_with(&printed, "was: ").contains("at an unknown line"), "{printed}");
    line_with(&printed, "they may be two bugs");
    assert!(!printed.contains("remove"), "{printed}");
}

#[test]
fn a_panic_at_an_earlier_step_may_be_another_bug() {
    let Some(printed) = refreshing(|| assert_eq!(refresh_two_bugs("earlier", 3), 2)) else {
        return;
    };
    line_with(&printed, "they may be two bugs");
    assert!(!printed.contains("remove"), "{printed}");
}

/// Repeats a job `retries` times. From version 2 on, it first reminds itself.
#[data(Saved)]
struct Sender {
    retries: u8,
}

fn transmit(left: u8, out: &mut Outbox<Sender>) {
    out.send(NodeId(1), VERSION.load(Relaxed));
    if left > 0 {
        out.set_timer((), 1.s());
    }
}

impl Protocol for Sender {
    type State = u8;
    type Message = u8;
    type Timer = ();
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        self.retries
    }
    fn on_input(&self, left: &mut u8, _: u32, out: &mut Outbox<Self>) {
        *left = self.retries + 1;
        match VERSION.load(Relaxed) {
            0 | 1 => self.on_timeout(left, (), out),
            _ => out.set_timer((), 1.ms()),
        }
    }
    fn on_timeout(&self, left: &mut u8, _: (), out: &mut Outbox<Self>) {
        *left -= 1;
        transmit(*left, out)
    }
    fn on_message(&self, _: &mut u8, from: NodeId, version: u8, out: &mut Outbox<Self>) {
        if out.me() == NodeId(1) {
            return out.send(from, version);
        }
        out.cancel_timer(());
        out.emit(1);
    }
}

fn sender(retries: u8) -> Scenario<Sender> {
    Scenario::new("sender", Sender { retries }, 2)
        .client([(at(0), 1)])
        .faults(DROP)
        .timer("retries", |_| true, TimerBound::Times(1))
        .invariant(answered())
        .goal(any_event())
}

#[test]
fn a_refreshed_file_rejects_what_it_rejected_before() {
    refreshing(|| {
        for version in [1, 2] {
            VERSION.store(0, Relaxed);
            let folder = keep("weaker", sample(&sender(0), 100), "answered");
            assert_rejected(&folder, sender(3));
            VERSION.store(version, Relaxed);
            refresh_and_remove(&folder);
            line_with(&panic_message(|| assert_fixed(&folder, &[sender(3)])), "still violates");
        }
    });
}

#[test]
fn a_refreshed_file_keeps_the_effort_and_the_inputs_of_its_check() {
    refreshing(|| {
        for version in [1, 2] {
            VERSION.store(0, Relaxed);
            let longer = options().budget(2.0).runs(1000).repeats(true);
            let folder = keep("shorter", sender(0).check_using(&longer), "answered");
            VERSION.store(version, Relaxed);
            refresh_and_remove(&folder);

            let text = texts(&folder).pop_first().unwrap();
            for fact in [r#""budget":2"#, r#""runs":1000"#, "inputs_repeat"] {
                assert!(text.contains(fact), "{text}");
            }
        }
    });
}

fn refresh_and_remove(folder: &Path) {
    assert_reproduces(folder, &[sender(0)]);
    std::fs::remove_file(folder.join("bug.json")).unwrap();
    assert_reproduces(folder, &[sender(0)]);
}
