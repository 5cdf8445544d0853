//! Saved violations of a specification's fairness.

use splitbrain::counterexample::Counterexample;
use splitbrain::testing::assert_fixed;
use splitbrain::{Enabled, Fairness, Mapping, Scenario, Transitions, data};
use test_support::compare::refinement::NAME;
use test_support::golden::pin_panic;

/// Must finish, but stalls if it has waited for `max_waits` steps.
#[data(Saved)]
struct Job {
    max_waits: Option<u8>,
}

#[data(Default)]
struct State {
    waits: u8,
    is_done: bool,
}

#[data(Saved)]
enum Action {
    Wait,
    Finish,
}

impl Transitions for Job {
    type State = State;
    type Action = Action;

    fn first(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        if !state.is_done && Some(state.waits) != self.max_waits {
            enabled.add(Action::Finish, |state| state.is_done = true);
            if self.max_waits.is_some() {
                enabled.add(Action::Wait, |state| state.waits += 1);
            }
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        vec![Fairness::weak("all", |_, _| true)]
    }
}

fn scenario(max_waits: Option<u8>) -> Scenario<Job> {
    let mapping = Mapping::state(|_, state: &State| State { waits: 0, ..*state });
    Scenario::of("job", Job { max_waits })
        .refines(Job { max_waits: None }, mapping)
        .node_constraint("waits < 3", |_, _, node| node.state.waits < 3)
}

#[test]
fn a_stall_beyond_the_bounds_is_no_fix_even_if_the_file_names_no_kind() {
    let file = scenario(Some(1)).explore().assert_violates(NAME).clone();
    let file = Counterexample { reason: "edited".to_string(), ..file };
    let folder = tempfile::tempdir().expect("a folder");
    file.save(&folder.path().join("stall.json")).expect("it is saved");
    pin_panic(|| assert_fixed(&folder, &[scenario(Some(5))]));
    assert_fixed(&folder, &[scenario(None)]);
}
