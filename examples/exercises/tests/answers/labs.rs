//! Correct solutions of different designs pass each lab, and their typical bugs do not.

use serde_json::Value as Json;

use crate::bug::Bug::{self, *};
use crate::program::grade;

/// Asserts that a solution passes every stage in full, and that the lab's page lists them.
/// Returns the stages with a proof.
fn assert_passes(solution: &str, lab: &str) -> Vec<String> {
    let graded = grade(solution, None, &format!("{lab} --json"));
    assert_eq!((graded.code, &graded.json()["solved"]), (0, &true.into()), "{}", graded.text);
    let mut stages = graded.stages();
    let page =
        format!("{}/../../docs/lessons/{}.md", env!("CARGO_MANIFEST_DIR"), lab.replace('_', "-"));
    let page = std::fs::read_to_string(page).expect("the lab's page");
    for stage in &stages {
        assert!(page.contains(&format!("| `{}` |", stage["stage"].as_str().expect("a name"))));
        assert_eq!((&stage["result"], &stage["round"]), (&"passed".into(), &"full".into()));
        assert!(stage["sampled"]["runs"].as_u64() >= Some(20), "{stage}");
    }
    stages.retain(|stage| stage["proved"] != Json::Array(Vec::new()));
    stages.iter().map(|stage| stage["stage"].as_str().expect("a name").to_string()).collect()
}

/// Asserts that each bug has a counterexample to `property`, with a page.
fn assert_rejects(solution: &str, lab: &str, property: &str, bugs: &[Bug]) {
    for &bug in bugs {
        let graded = grade(solution, Some(bug), &format!("{lab} --json --fail-fast"));
        assert_eq!((graded.code, &graded.json()["solved"]), (1, &false.into()), "{bug:?}");
        let failure = graded.stages().into_iter().find(|stage| stage["result"] == "failed");
        let failure = failure.unwrap_or_else(|| panic!("{bug:?}: {}", graded.text));
        assert_eq!(failure["violated"], property, "{bug:?}: {}", failure["says"]);
        let page = std::fs::metadata(failure["page"].as_str().expect("a page"));
        assert!(page.expect("a saved page").len() > 0, "{bug:?}");
    }
}

#[test]
#[ignore = "slow"]
fn sessions_pass_lab_1() {
    assert_eq!(assert_passes("sessions", "lab_1"), ["no-faults", "loss", "duplicates", "network"]);
}

#[test]
#[ignore = "slow"]
fn receipts_pass_lab_1() {
    assert_eq!(assert_passes("receipts", "lab_1"), ["no-faults", "loss", "duplicates", "network"]);
}

#[test]
#[ignore = "slow"]
fn quorums_pass_lab_2() {
    assert_eq!(assert_passes("quorums", "lab_2"), ["no-faults", "crash", "network"]);
}

#[test]
#[ignore = "slow"]
fn paxos_passes_lab_2() {
    assert_passes("paxos-register", "lab_2");
}

#[test]
#[ignore = "slow"]
fn raft_passes_lab_3() {
    assert_eq!(assert_passes("raft", "lab_3"), ["all-faults"]);
}

#[test]
#[ignore = "slow"]
fn raft_with_a_read_index_passes_lab_3() {
    assert_passes("raft-read-index", "lab_3");
}

#[test]
#[ignore = "slow"]
fn paxos_passes_lab_3() {
    assert_eq!(assert_passes("paxos", "lab_3"), ["all-faults"]);
}

#[test]
#[ignore = "slow"]
fn bugs_of_sessions_fail_lab_1() {
    let unsafe_bugs = [
        RetriesAsNew,
        TakesOldReply,
        ExecutesRetries,
        ExecutesOldRequests,
        OneSession,
        RecomputesReply,
        ComparesOperations,
    ];
    assert_rejects("sessions", "lab_1", "linearizable", &unsafe_bugs);
    let stalls = [NeverRetries, RetriesOnce, IgnoresRetries, NumbersWrap];
    assert_rejects("sessions", "lab_1", "answered", &stalls);
    assert_rejects("sessions", "lab_1", "no-panic", &[AnswersTwice]);
}

#[test]
#[ignore = "slow"]
fn bugs_of_quorums_fail_lab_2() {
    let unsafe_bugs = [
        NoWriteBack,
        ComparesValues,
        NoQuery,
        EqualTimestamps,
        StoresOlder,
        GreatestValue,
        MixesPhases,
        TakesOldReply,
        RetriesAsNew,
        HalfIsMajority,
        CountsDuplicates,
    ];
    assert_rejects("quorums", "lab_2", "linearizable", &unsafe_bugs);
    assert_rejects("quorums", "lab_2", "answered", &[NeverRetries, WaitsForAll]);
}

#[test]
#[ignore = "slow"]
fn a_rare_bug_of_quorums_fails_lab_2_with_each_seed() {
    for lab in (2..=5).map(|seed| format!("lab_2 --seed {seed}")) {
        assert_rejects("quorums", &lab, "linearizable", &[ComparesValues]);
    }
}

#[test]
#[ignore = "slow"]
fn bugs_of_raft_fail_lab_3() {
    let unsafe_bugs = [
        LocalReads,
        RepliesEarly,
        ForgetsLog,
        VotesTwice,
        ForgetsVote,
        ForgetsTerm,
        CountsOldVotes,
        VotesForAnyLog,
        ComparesLengths,
        CommitsOldTerm,
        NoConsistencyCheck,
        AlwaysTruncates,
        FollowsOldLeader,
        HalfIsMajority,
        CountsDuplicates,
        ExecutesRetries,
    ];
    assert_rejects("raft", "lab_3", "linearizable", &unsafe_bugs);
    assert_rejects("raft", "lab_3", "answered", &[FixedLeader, NoTimerAfterRestart, WaitsForAll]);
}

#[test]
#[ignore = "slow"]
fn rare_bugs_of_raft_fail_lab_3_with_each_seed() {
    for lab in (1..=5).map(|seed| format!("lab_3 --seed {seed}")) {
        assert_rejects("raft", &lab, "linearizable", &[VotesNotCleared, ForgetsVote]);
        assert_rejects("raft-read-index", &lab, "linearizable", &[ReadOldRound]);
    }
}

#[test]
#[ignore = "slow"]
fn bugs_of_paxos_fail_lab_3() {
    let unsafe_bugs =
        [IgnoresAccepted, AdoptsAnyAccepted, BreaksPromise, ForgetsPromise, ForgetsLog];
    assert_rejects("paxos", "lab_3", "linearizable", &unsafe_bugs);
    assert_rejects("paxos", "lab_3", "answered", &[LeavesHoles]);
}
