//! The default check finds two bugs of viewstamped-replication 0.9.0.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

use splitbrain::testing::CheckOptions;
use splitbrain_adapters::viewstamped::adapter::scenario;

#[test]
fn a_replica_panics() {
    scenario().check().assert_violates("no-panic");
}

#[test]
fn replicas_apply_different_requests() {
    let options = CheckOptions::new().known_violation("no-panic", "");
    scenario().check_using(&options).assert_violates("agreement");
}
