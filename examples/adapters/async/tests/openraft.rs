//! openraft 0.9.25 holds, and a store that forgets votes is caught.

use splitbrain::testing::{CheckOptions, assert_fixed_with};
use splitbrain_async_adapters::openraft::{Cluster, searched, simulated};

const SOUND: Cluster = Cluster { forgets_votes: false, patient: false };
const FORGETFUL: Cluster = Cluster { forgets_votes: true, patient: false };

#[test]
fn it_holds_in_simulation() {
    simulated(SOUND).simulate(100, 1).assert_holds();
}

#[test]
fn every_schedule_of_one_election_holds() {
    let checked = searched(SOUND, &[0], 0).explore();
    checked.assert_holds();
    assert_eq!(checked.covered.states, 919);
}

#[test]
fn eleven_steps_of_two_elections_hold() {
    searched(SOUND, &[0, 1], 0).depth(11).explore().assert_holds();
}

#[test]
fn a_forgotten_vote_loses_an_entry_in_ten_steps() {
    let checked = searched(FORGETFUL, &[0, 1], 1).explore();
    assert_eq!(checked.assert_violates("leader-completeness").length(), 10);
}

#[test]
fn the_bug_of_0_9_14_is_fixed() {
    let effort = CheckOptions::new().states(20_000).accept_sample();
    assert_fixed_with("../counterexamples/openraft-0.9.14", &[searched(SOUND, &[0, 1], 0)], effort);
}
