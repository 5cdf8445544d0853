//! The write-ahead log: no acknowledged write is lost.

mod state;

use splitbrain_models::write_ahead_log::WriteAheadLogModel;
use test_support::catalog::typed;

/// Each goal is declared exactly where it is reachable.
#[test]
fn the_log_holds_with_other_bounds() {
    let table: [(&str, typed::Settings<'_>); 5] = [
        ("crash", &[("writers", 1), ("crashes", 0)]),
        ("crash", &[("writers", 2), ("restarts", 0)]),
        ("checkpoint", &[("writers", 1), ("checkpoint", 2)]),
        ("checkpoint", &[("writers", 1), ("checkpoint", 3)]),
        ("checkpoint", &[("writers", 1), ("writes", 3), ("checkpoint", 2), ("crashes", 1)]),
    ];
    for (name, settings) in table {
        let scenario = typed::scenario(&WriteAheadLogModel, name, None, settings);
        typed::assert_holds(&scenario, &typed::up_to(300_000));
    }
}

#[test]
fn the_log_holds_in_simulation() {
    let found = typed::assert_simulation_holds(&WriteAheadLogModel, "storm", &[], 100);
    assert_eq!(typed::unreached(&found), [""; 0]);
    assert!(found.tally.torn > 0, "records are torn");
}
