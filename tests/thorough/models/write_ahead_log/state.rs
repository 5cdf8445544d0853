//! Redoing records.

use std::collections::BTreeMap;

use splitbrain_models::write_ahead_log::{Key, Lsn, Record, Store, Value};

#[test]
fn a_record_is_applied_once_however_often_it_is_redone() {
    let record = |lsn, value| Record { lsn: Lsn(lsn), key: Key(0), value: Value(value) };
    let mut store = Store::default();
    let table = [
        ("the first one", record(1, 10), (1, 10)),
        ("the next one", record(2, 20), (2, 20)),
        ("the first one once more", record(1, 10), (2, 20)),
        ("the next one once more", record(2, 20), (2, 20)),
    ];
    for (description, record, (lsn, value)) in table {
        store.apply(&record);
        let values = BTreeMap::from([(Key(0), Value(value))]);
        assert_eq!(store, Store { lsn: Lsn(lsn), values }, "{description}");
    }
}
