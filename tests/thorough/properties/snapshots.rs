//! Each bundled specification can be part of a message, as in a snapshot.

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;
use splitbrain::data;
use splitbrain::invariants::*;

/// JSON has no such keys.
type Pair = (u8, u8);

#[data(Saved)]
struct Snapshot {
    registers: (Register<u32>, CasRegister<u32>, VersionedRegister<u8>, FencedRegister),
    maps: (KeyValue<Pair, u8>, Keyed<Pair, Register<u8>>),
    bank: Bank<Pair>,
    locks: (Lock<u8>, FencedLock<u8>, Mutex),
    collections: (Queue<u8>, UnorderedQueue<u8>, Set<u8>, Document<String>),
    numbers: (Counter, Sum),
}

fn assert_is_restored<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: &T) {
    let text = serde_json::to_string(value).unwrap();
    assert_eq!(serde_json::from_str::<T>(&text).unwrap(), *value, "{text}");
}

#[test]
fn a_snapshot_is_restored_whatever_its_keys_are() {
    let mut snapshot = Snapshot {
        registers: Default::default(),
        maps: (KeyValue::default(), Keyed::new(Register::default())),
        bank: Bank::new([((1, 2), 5)]),
        locks: Default::default(),
        collections: Default::default(),
        numbers: Default::default(),
    };
    assert_is_restored(&snapshot);

    snapshot.registers.0.apply(&RegisterOperation::Write(7));
    for key in [(2, 1), (1, 2)] {
        snapshot.maps.0.apply(&KeyValueOperation::Put(key, 3));
        snapshot.maps.1.apply(&(key, RegisterOperation::Write(4)));
    }
    snapshot.locks.1.apply(&LockOperation::Acquire(1));
    snapshot.collections.0.apply(&QueueOperation::Enqueue(1));
    assert_is_restored(&snapshot);
}
