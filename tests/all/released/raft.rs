//! The released items of `splitbrain-raft`.

use splitbrain_models::raft as splitbrain_raft;
use test_support::released;

released! {
    mod splitbrain_raft: Base Bug Change CommandLog Configuration Entry Event Index Input Leader Log
        LogAction Message Options Payload Pending Progress Raft RaftExtensionsModel
        RaftMembershipModel RaftModel Reads Role Round Rounds State Stored Term Timer Timing Wait
        can_commit check_log_matching durability election_safety eventual_leader extensions figure_3
        is_stored_alike leader_after_recovery leader_append_only leader_completeness
        leader_in_the_end leader_once_calm linearizability log_matching membership mutual_block
        no_unheard_leader only_followers_remove parts refining_log snapshot_matching
        state_machine_safety;
        enum Bug: ForgotVote StepDownSameTerm DoubleVote StaleVoteCount MinorityQuorum
            CandidateNeverRetries NoElectionRestriction LengthOnly CommitOldTerm NoPrevCheck
            TruncateOnAnyAppend CommitBeyondMatch MatchIsLastIndex AckBeforeDurable DuplicateApply
            SingleServerNoBarrier JointUnionMajority ConfigNotRolledBack ConfigOnCommitOnly
            MultiServerChange NonvotingLeaderSelfCount JointNeverLeft ReadNoQuorum ReadindexNoNoop
            LeaseDrift LeaseForgotten TransferKeepsLease TransferUnchecked PreVoteClearsVote
            PreVoteMutualBlock LeaderHeardForever NoStepDown SnapshotTruncatesSuffix
            SnapshotMislabel PurgedPrevDeletesAll;
        enum Change: Learner Voter Remove Joint;
        enum Event: Elected Stored Truncated Applied Replied RolledBack ChangeTaken Retired
            SteppedDown Read Compacted Installed;
        enum Input: Command Change Read Transfer;
        enum LogAction: Apply Reply;
        enum Message: RequestVote Vote Append Appended Rejected RequestPreVote PreVote TimeoutNow
            RequestTransferVote Confirm Confirmed InstallSnapshot;
        enum Payload: Command Noop Members;
        enum Reads: Log Index Lease;
        enum Role: Follower Candidate Leader PreCandidate;
        enum Timer: Election Heartbeat Hearing Transfer;
        enum Wait: Nothing Confirmation Commitment;
        impl[] Bug: ALL name named;
        impl[] Configuration: after all count decided_by electors include is_joint majority meets
            next_alone votes;
        impl[A: Fn(splitbrain::NodeId) -> Index] Configuration: held_by_majority(_, A);
        impl[S: splitbrain_raft::parts::machine::StateMachine] Event<S>: answers;
        impl[] Index: before next;
        impl[C] Leader<C>: new;
        impl[C: Clone] Log<C>: after agreeing_behind append at base base_at behind entries
            has_config_after last last_change last_term matching_after members_at members_behind new
            rebase suffix term_at truncate up_to;
        impl[S: splitbrain_raft::parts::machine::StateMachine] Message<S>: term;
        impl[C] Payload<C>: members request;
        impl[S] Raft<S>: new;
        impl[] Rounds: note;
        impl[S: splitbrain_raft::parts::machine::StateMachine] State<S>: committed leads;
        impl[] Term: next;
    mod splitbrain_raft::extensions: Pending RaftExtensionsModel Reads Round Rounds mutual_block
        no_unheard_leader snapshot_matching;
    mod splitbrain_raft::figure_3: RaftLike election_safety leader_completeness leader_elected;
        impl[X: RaftLike] X: committed elected has_entry;
    mod splitbrain_raft::membership: Change RaftMembershipModel adjacent_configurations durability;
    mod splitbrain_raft::parts: machine named segments;
    mod splitbrain_raft::parts::machine: Add Applied Replies Request Seen Serial StateMachine Total;
        enum Seen: New Again Old;
        impl[S: StateMachine] Applied<S>: apply new seen;
        impl[S: StateMachine] Replies<S>: answer ask new;
    mod splitbrain_raft::parts::named: nodes_named;
    mod splitbrain_raft::parts::segments: Segments;
        impl[T] Segments<T>: get is_empty iter last len new push range shared_with;
        impl[T: Clone] Segments<T>: behind skip truncate;
}

// The items that ab1a507a has added.
released! {
    mod splitbrain_raft: Raft;
        impl[S: splitbrain_raft::parts::machine::StateMachine] Raft<S>: describe_log;
}
