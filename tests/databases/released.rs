//! The released items of `splitbrain-databases`.

use test_support::released;

released! {
    mod splitbrain_databases: added_to atomic_commit byzantine_broadcast catalog epaxos kafka
        paxos_commit percolator three_phase_commit viewstamped;
    mod splitbrain_databases::atomic_commit: COORDINATOR Event Phase Timer;
        enum Timer: GiveUp TakeOver;
    mod splitbrain_databases::byzantine_broadcast: Broadcast Bug ByzantineBroadcast
        ByzantineBroadcastModel Delivered Message Process Repeat SENDER Value Votes;
        enum Bug: SmallEchoQuorum SmallReadyQuorum NoAmplification TooManyLiars CountsMessages;
        enum Message: Send Echo Ready;
        enum Value: A B;
        impl[] Bug: ALL name named;
        impl[] ByzantineBroadcast: tolerates;
    mod splitbrain_databases::epaxos: Bug Command EPaxos EPaxosModel Event Instance Message Open
        Path Proposal Record Recover Replica Round Stage Vote;
        enum Bug: OneBallot AnyPreAccept PreAcceptForgotten CycleAsCommitted LocalReads
            WaitsForUnseen;
        enum Command: Update Query;
        enum Event: Committed Executed Replied;
        enum Message: PreAccept PreAcceptOk Accept AcceptOk Commit Prepare PrepareOk;
        enum Path: Fast Slow Recovery Told;
        enum Record: Open Committed Executed;
        enum Round: Preparing PreAccepting Accepting;
        enum Stage: Unchanged PreAccepted Accepted;
        impl[] Bug: ALL name named;
        impl[] Command: interferes request;
        impl[] Instance: is_among;
        impl[] Message: instance;
        impl[] Record: is_executed proposal;
        impl[] Replica: pending;
    mod splitbrain_databases::kafka: Broker Bug CONTROLLER Epoch Event Input Kafka KafkaModel Log
        Message Partition Role State Timer Version;
        enum Bug: TruncatesToHighWatermark EndOffsetAlone UnfencedTruncation UnfencedFetch
            JoinsAtHighWatermark AltersIsrOnce;
        enum Event: Leads Committed Truncated Shrunk Expanded;
        enum Input: Produce Elect Report;
        enum Message: LeaderAndIsr AlterIsr Register OffsetForEpoch EpochEnd Fetch Records;
        enum Role: Leader Truncating Follower Restarted;
        enum State: Controller Broker;
        enum Timer: Repeat Lag;
        impl[] Broker: leads;
        impl[] Bug: ALL name named;
        impl[] Log: end end_of epoch_before last_epoch;
    mod splitbrain_databases::paxos_commit: Accepted Bug Message PaxosCommit PaxosCommitModel Role
        Site Vote Votes;
        enum Bug: SmallMajority MissingVoteIsYes WaitsForMissingVote;
        enum Message: Prepare Phase1a Phase1b Phase2a Phase2b Commit Abort;
        enum Role: Follower Preparing Proposing;
        enum Vote: Prepared Aborted;
        impl[] Bug: ALL name named;
    mod splitbrain_databases::percolator: Bug Client Event FIRST_CLIENT Key Lock Message ORACLE
        Percolator PercolatorModel Phase Program Row State Timer Timestamp Version Work;
        enum Bug: LostUpdate WriteSkew ReadOnlyAnomaly CleanedUpAlive ForgetsRollback DirtyRead
            NeverCleansUp;
        enum Event: Prewrites Committed Aborted RollsForward RollsBack;
        enum Key: X Y;
        enum Message: GetTimestamp Timestamp Get Value Locked Prewrite Prewritten Conflict Commit
            CleanUp Outcome Resolve;
        enum Phase: Idle Starting Reading Waiting CleaningUp Prewriting Prewritten Committing;
        enum Program: Deposit Withdraw Transfer Report;
        enum State: Oracle Row Client;
        enum Timer: Retry Patience;
        impl[] Bug: ALL name named;
        impl[] Key: node;
        impl[] Program: rows;
    mod splitbrain_databases::three_phase_commit: Attempt Bug Message Role Site ThreePhaseCommit
        ThreePhaseCommitModel Towards;
        enum Bug: NoQuorum SilenceIsConsent WaitsToBeTold;
        enum Message: VoteRequest Yes No StateRequest State PreCommit PreAbort Acknowledge Commit
            Abort;
        enum Role: Participant Counting Polling Attempting;
        enum Towards: Commit Abort;
        impl[] Bug: ALL name named;
    mod splitbrain_databases::viewstamped: Bug Event Log Message Offer Replica Source Status Timer
        View Viewstamped ViewstampedModel;
        enum Bug: TransferTruncates TransferKeepsSuffix RecoveringTakesPart ViewForgotten
            RetryAppended WaitsForNewPrimary;
        enum Event: Changes Leads Joins Executed Replied;
        enum Message: Prepare PrepareOk Commit StartViewChange DoViewChange StartView Recovery
            RecoveryResponse GetState NewState;
        enum Source: StartView StateTransfer Recovery;
        enum Status: Primary Backup ViewChange Recovering;
        enum Timer: Heartbeat GiveUp Recovery;
        impl[] Bug: ALL name named;
        impl[] Message: view;
        impl[] Replica: is_normal leads recovers;
        impl[] Viewstamped: primary;
}
