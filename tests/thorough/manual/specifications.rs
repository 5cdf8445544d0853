//! The examples of the manual's page on specifications.

use splitbrain::{Enabled, Fairness, Mapping, Scenario, Temporal, Transitions, data};

#[data(Saved)]
struct Lock {
    clients: u8,
    strong: bool,
}

#[data(Saved)]
enum Action {
    Acquire(u8),
    Release,
}

impl Transitions for Lock {
    type State = Option<u8>; // The holder.
    type Action = Action;

    fn first(&self) -> Vec<Option<u8>> {
        vec![None]
    }

    fn next(&self, holder: &Option<u8>, enabled: &mut Enabled<'_, Self>) {
        if holder.is_some() {
            enabled.add(Action::Release, |holder| *holder = None);
        } else {
            for client in 0..self.clients {
                enabled.add(Action::Acquire(client), |holder| *holder = Some(client));
            }
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        let mut all = vec![Fairness::weak("Release", |_, action| *action == Action::Release)];
        for client in 0..self.clients {
            let fair = if self.strong { Fairness::strong } else { Fairness::weak };
            let acquires = move |_: &Option<u8>, step: &Action| *step == Action::Acquire(client);
            all.push(fair(format!("Acquire({client})"), acquires));
        }
        all
    }
}

fn scenario(strong: bool) -> Scenario<Lock> {
    Scenario::of("lock", Lock { clients: 2, strong })
        .always("known", "Only clients hold it.", |lock, holder| *holder < Some(lock.clients))
        .temporal_for_each("served", "Each client keeps getting it.", 0..2, |_, client| {
            Temporal::<Lock>::always_eventually(move |holder| *holder == Some(client))
        })
}

#[test]
fn a_lock_needs_strong_fairness() {
    scenario(true).explore().assert_holds();
    scenario(false).explore().assert_violates("served");
}

#[test]
fn two_clients_refine_one() {
    let spec = Lock { clients: 1, strong: false };
    let anonymous = Mapping::<Lock, Lock>::state(|_, holder| holder.map(|_| 0));
    scenario(true).refines(spec.clone(), anonymous).explore().assert_holds();

    let identity = Mapping::<Lock, Lock>::state(|_, holder| *holder);
    scenario(true).refines(spec, identity).explore().assert_violates("refinement");
}
