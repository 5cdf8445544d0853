//! The keys that a digest is missing.

use std::sync::Arc;

use splitbrain::NodeId;
use splitbrain_models::crdt_store::{Entry, Key, Store};
use splitbrain_models::parts::crdt::{Change, Kind};
use splitbrain_models::parts::dots::{Dot, DotContext, ReplicaId};

#[test]
fn a_digest_shows_which_keys_are_behind() {
    let me = ReplicaId::from(NodeId(0));
    let dot = |number| Dot { by: me, number };
    let mut store = Store::default();
    for (key, numbers) in [(Key(0), &[1, 3][..]), (Key(1), &[2])] {
        let mut entry = Entry::fresh(Kind::GCounter, me);
        for &number in numbers {
            let _ = entry.value.apply(Change::Increment);
            entry.note(dot(number), Change::Increment);
        }
        store.entries.insert(key, Arc::new(entry));
    }
    let table: [(&str, &[u32], &[u8]); 5] = [
        ("an empty replica lacks everything", &[], &[0, 1]),
        ("a complete replica lacks nothing", &[1, 2, 3], &[]),
        ("what was seen before a gap is not sent", &[1, 3], &[1]),
        ("what is missing in a gap is", &[2, 3], &[0]),
        ("unknown keys are ignored", &[1, 2, 3, 4], &[]),
    ];
    for (description, seen, missing) in table {
        let seen: DotContext = seen.iter().map(|number| dot(*number)).collect();
        let keys: Vec<u8> = store.unseen_by(&seen).keys().map(|key| key.0).collect();
        assert_eq!(keys, missing, "{description}");
    }
}
