//! A key-value store with snapshot isolation, after module KeyValueStore in
//! github.com/tlaplus/Examples at 32a32c7.
//!
//! A transaction reads and writes a snapshot of the store. Of two that write the same key, only the
//! first to close commits. There are two keys and two values.

use splitbrain::{Enabled, Scenario, SmallSet, StateStorage, Transitions, data};

const KEYS: usize = 2;
const VALUES: [u8; 2] = [1, 2];

#[data(Saved)]
pub struct Store {
    pub transactions: usize,
}

/// `None` where there is no value.
type Values = [Option<u8>; KEYS];

#[data(Compact)]
pub struct State {
    store: Values,
    transactions: Vec<Option<Transaction>>,
}

/// An open transaction. The specification resets closed ones to a constant.
#[data(Compact)]
pub struct Transaction {
    snapshot: Values,
    written: SmallSet<usize>,
    missed: SmallSet<usize>,
}

#[data(Saved)]
pub enum Action {
    Open(usize),
    Add { tx: usize, key: usize, value: u8 },
    Update { tx: usize, key: usize, value: u8 },
    Remove { tx: usize, key: usize },
    Rollback(usize),
    Close(usize),
}

impl Transitions for Store {
    type State = State;
    type Action = Action;
    const STORAGE: StateStorage<State> = StateStorage::COMPACT;

    fn first(&self) -> Vec<State> {
        vec![State { store: [None; KEYS], transactions: vec![None; self.transactions] }]
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        for (tx, open) in state.transactions.iter().enumerate() {
            let Some(open) = open else {
                // A transaction opens with a copy of the store.
                enabled.add(Action::Open(tx), |state| {
                    let (written, missed) = Default::default();
                    let snapshot = state.store;
                    state.transactions[tx] = Some(Transaction { snapshot, written, missed });
                });
                continue;
            };
            for key in 0..KEYS {
                let write = |value| {
                    move |state: &mut State| {
                        let open = state.transactions[tx].as_mut().expect("it is open");
                        open.snapshot[key] = value;
                        open.written.insert(key);
                    }
                };
                // It adds, updates and removes keys in that copy.
                for value in VALUES {
                    match open.snapshot[key] {
                        None => enabled.add(Action::Add { tx, key, value }, write(Some(value))),
                        Some(old) if old != value => {
                            enabled.add(Action::Update { tx, key, value }, write(Some(value)));
                        }
                        Some(_) => {}
                    }
                }
                if open.snapshot[key].is_some() {
                    enabled.add(Action::Remove { tx, key }, write(None));
                }
            }
            // It may give up at any time.
            enabled.add(Action::Rollback(tx), |state| state.transactions[tx] = None);
            // It commits unless another one has committed one of its keys since it opened. All that
            // are open then miss its writes.
            if open.missed.is_disjoint(&open.written) {
                enabled.add(Action::Close(tx), |state| {
                    state.transactions[tx] = None;
                    open.written.iter().for_each(|&key| state.store[key] = open.snapshot[key]);
                    for other in state.transactions.iter_mut().flatten() {
                        other.missed.extend(&open.written);
                    }
                });
            }
        }
    }
}

pub fn scenario(transactions: usize) -> Scenario<Store> {
    Scenario::of("key-value-store", Store { transactions })
        .always("tx-lifecycle", "A snapshot differs only in keys written or missed.", |_, state| {
            state.transactions.iter().flatten().all(|open| {
                (0..KEYS).all(|key| {
                    state.store[key] == open.snapshot[key]
                        || open.written.contains(&key)
                        || open.missed.contains(&key)
                })
            })
        })
        .sometimes("conflict", "Two wrote the same key.", |_, state| {
            state.transactions.iter().flatten().any(|open| !open.missed.is_disjoint(&open.written))
        })
}
