//! Primary-backup replication, in each mode.

use splitbrain_models::primary_backup::PrimaryBackupModel;
use test_support::catalog::typed;

#[test]
fn semi_synchronous_replication_also_forbids_an_early_answer() {
    let limits = typed::only("durability", 100_000);
    let found = typed::shortest(&PrimaryBackupModel, "semi", "ack-before-backup", &[], &limits);
    assert_eq!(found, Some(3));
}
