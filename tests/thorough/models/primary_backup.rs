//! Primary-backup replication, in each mode.

use splitbrain_models::primary_backup::PrimaryBackupModel;

use super::common;

#[test]
fn semi_synchronous_replication_also_forbids_an_early_answer() {
    let limits = common::only("durability", 100_000);
    let found = common::shortest(&PrimaryBackupModel, "semi", "ack-before-backup", &[], &limits);
    assert_eq!(found, Some(3));
}
