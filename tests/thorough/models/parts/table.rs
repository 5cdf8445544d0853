//! Compares the small map with the standard library's.

use std::collections::BTreeMap;

use splitbrain_models::parts::table::Table;

/// Compares every sequence of insertions and removals of three keys with a `BTreeMap`.
#[test]
fn it_is_a_map() {
    for sequence in 0..6_u32.pow(4) {
        let mut table = Table::new();
        let mut map = BTreeMap::new();
        for step in 0..4 {
            let operation = sequence / 6_u32.pow(step) % 6;
            let key = operation % 3;
            let (previous, expected) = if operation < 3 {
                (table.insert(key, step), map.insert(key, step))
            } else {
                (table.remove(&key), map.remove(&key))
            };
            assert_eq!(previous, expected);
            assert!(table.iter().eq(&map));
            assert_eq!((table.len(), table.is_empty()), (map.len(), map.is_empty()));
            assert_eq!(format!("{table:?}"), format!("{map:?}"));
            for key in 0..3 {
                assert_eq!(table.get(&key), map.get(&key));
            }
        }
    }
}
