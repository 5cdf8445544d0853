//! A ring that may turn for ever, and helpers for tests of assertions.

use splitbrain::engine::Saved;
use splitbrain::{Enabled, Fairness, Scenario, Transitions, data};
use tempfile::TempDir;

/// Counts modulo `size` under weak fairness. It may also leave the ring, which is fair on request.
#[data(Saved)]
pub struct Ring {
    pub size: u32,
    pub must_leave: bool,
}

#[data(Saved)]
pub enum RingAction {
    Turn,
    Leave,
}

impl Transitions for Ring {
    type State = Option<u32>;
    type Action = RingAction;

    fn first(&self) -> Vec<Option<u32>> {
        vec![Some(0)]
    }

    fn next(&self, state: &Option<u32>, enabled: &mut Enabled<'_, Self>) {
        if let Some(at) = *state {
            enabled.add(RingAction::Turn, |next| *next = Some((at + 1) % self.size));
            enabled.add(RingAction::Leave, |next| *next = None);
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        let mut all = vec![Fairness::weak("Turn", |_, action| *action == RingAction::Turn)];
        if self.must_leave {
            all.push(Fairness::weak("Leave", |_, action| *action == RingAction::Leave));
        }
        all
    }
}

/// Returns the scenario in which the ring must be left.
pub fn ring(size: u32, must_leave: bool) -> Scenario<Ring> {
    let scenario = Scenario::of("ring", Ring { size, must_leave });
    scenario.eventually("leaves", "It leaves.", |_, state| state.is_none())
}

/// Returns a folder with the counterexample that exploration finds.
pub fn saved<P: Saved>(scenario: &Scenario<P>, invariant: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("found.json");
    scenario.explore().assert_violates(invariant).save(&path).expect("it is saved");
    folder
}

/// Returns a counterexample's JSON as an earlier release would have written it, with its `reason`.
pub fn in_format_1(json: &str, reason: &str) -> String {
    let mut file: serde_json::Map<_, _> = serde_json::from_str(json).expect("an object");
    let later = ["failure", "needs", "check", "input_seeds", "continuation", "requests"];
    file.retain(|key, _| !later.contains(&key.as_str()));
    file.extend([("version".into(), 1.into()), ("reason".into(), reason.into())]);
    serde_json::Value::Object(file).to_string()
}

#[track_caller]
pub fn assert_contains(text: impl ToString, part: &str) {
    let text = text.to_string();
    assert!(text.contains(part), "`{part}` is not in: {text}");
}
