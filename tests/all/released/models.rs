//! The released items of `splitbrain-models`.

use test_support::released;

released! {
    mod splitbrain_models: catalog chain clocks crdt crdt_store election flexible_paxos lock
        multi_leader multi_paxos parts paxos phi_accrual primary_backup raft raft_textbook
        replicated_lock swim token_ring two_phase_commit write_ahead_log;
    mod splitbrain_models::chain: Bug Chain ChainModel Event Input MASTER Master Message Request
        Server Standing State Timer;
        enum Bug: AckNotTail NoResend EarlyTail StaleLayout NoSequence CraqDirtyRead CraqDirtySet
            NoReclean KeepsOldChainAfterRestart NoLives CleanWhenSent;
        enum Event: Adopted Updated Queried;
        enum Input: Update Query Report;
        enum Message: Join CaughtUp Layout Forward Resend Acknowledge AskVersion Version;
        enum Standing: Outside Joining Member;
        enum State: Master Server;
        enum Timer: Repeat;
        impl[] Bug: ALL name named;
        impl[] Server: is_clean is_head is_tail;
    mod splitbrain_models::clocks: Bug Clock Clocks ClocksModel Event EventId Input Kind Message
        Process Stamp State broadcast;
        enum Bug: NoMax NoTieBreak ClockForgotten NoMerge MissingEntry EqualNoBump CounterReset
            CounterGoesOn Unwired IgnoresNow NoDriftGuard VectorGap FifoOnly DeliversAgain
            NoRecheck;
        enum Clock: Lamport Vector Hybrid;
        enum Event: Happens Dates Judges Refuses Broadcasts Holds Delivers;
        enum Input: Work Send Broadcast;
        enum Kind: Lamport Vector Hybrid Guarded Broadcast;
        enum Message: Stamped Broadcast;
        enum Stamp: Lamport Vector Hybrid;
        enum State: Process Member;
        impl[] Bug: ALL name named;
        impl[] Stamp: is_before;
    mod splitbrain_models::clocks::broadcast: Held Member;
    mod splitbrain_models::crdt: Bug Copy CrdtModel Event Exchange Memory Message Replication State
        Timer;
        enum Bug: MergeSum MaxTotal IdReuse SignedMax LwwTie ClockBehind DropSibling NoTags
            RemoveUnobserved UnionMerge EarlyCollection EraseOrphans DeltaResetOnMerge DeltaNoAck
            CopyReplaced;
        enum Event: Learned;
        enum Exchange: States Deltas;
        enum Memory: Disk Nothing;
        enum Message: State Delta Acknowledge;
        enum Timer: Gossip;
        impl[] Bug: ALL name named;
    mod splitbrain_models::crdt_store: Bug CrdtStoreModel Entries Entry Event Gossip Key Message
        Replica Store Timer Update invariants_of;
        enum Bug: MergeKeepsRemoteId WholeMapLww VersionVectorGap DigestOutlivesData LwwTie
            StoreReplaced GossipsOnce;
        enum Event: Learned;
        enum Gossip: Push Pull PushPull;
        enum Message: Digest Entries;
        enum Timer: AntiEntropy;
        impl[] Bug: ALL name named;
        impl[] Entry: fresh note;
        impl[] Store: unseen_by;
    mod splitbrain_models::election: Algorithm Bug Election ElectionModel Epoch Event Input Message
        Passed Standing State bully randomized ring;
        enum Algorithm: Bully Ring RingInOrder Randomized;
        enum Bug: BullyFalseTimeout BullyStaleCoordinator BullyOkThenCrash BullyOnlyAnswers
            RingNoParticipant RingPassesLower RingInitiatorCrash RandNoRound;
        enum Event: Leads Passes Swallows DrawsAgain;
        enum Input: Elect Report;
        enum Message: Bully Ring Randomized;
        enum Standing: Outside Open Leads Follows;
        enum State: Bully Ring Randomized;
        impl[] Bug: ALL name named;
        impl[] Epoch: next;
        impl[] Passed: pass;
        impl[] State: standing;
    mod splitbrain_models::election::bully: Member Message Timer;
        enum Member: Normal Electing Waiting;
        enum Message: Election Answer Coordinator;
        enum Timer: Answer Coordinator Guess;
    mod splitbrain_models::election::randomized: Lot Member Message Stance;
        enum Message: Token Elected;
        enum Stance: Asleep Active Passive Leader Follower;
    mod splitbrain_models::election::ring: Member Message;
        enum Message: Election Elected Join;
    mod splitbrain_models::flexible_paxos: FlexiblePaxosModel;
    mod splitbrain_models::lock: Bug Client Event Fence FencedOperation FencedOutput FencedRegister
        Input Lease Lock LockModel Message Request SERVICE Service Stance State Store Timer Token;
        enum Bug: NoFencing TokenGe TokenReset LeaseForgotten ClockSkew ReleaseNotOwner
            ReturnAfterExpiry RenewAfterExpiry ReadsUnfenced NeverExpires;
        enum Event: Issued Expired Acquired Prolonged Stored Fenced Writes Reads Wrote Found
            Abandons;
        enum FencedOperation: Write Read;
        enum FencedOutput: Written Refused Holds;
        enum Input: Acquire Renew Write Read Release;
        enum Message: Acquire Renew Release Granted Renewed Write Read Written Refused Value;
        enum Request: Write Read;
        enum Stance: Idle Waiting Holding;
        enum State: Service Client Store;
        enum Timer: Retry Expire;
        impl[] Bug: ALL name named;
        impl[] Client: believes value;
        impl[] Lease: lasts;
        impl[] Store: is_late;
        impl[] Token: next;
    mod splitbrain_models::multi_leader: Accounts Bug Draft Event Input Leader Message MultiLeader
        MultiLeaderModel Resolution Shown Timer Update Values Version is_in shown union;
        enum Bug: LwwLostUpdate LwwTie WallClocks Order CheckThenSet ContextAtSave RuleDrops
            UnionMerge ExchangesOnce;
        enum Event: Opens Writes Misses Sees Loses;
        enum Input: Open Save;
        enum Message: Update Digest Pull Store;
        enum Resolution: Siblings LastWriter Merge Custom;
        enum Timer: Exchange;
        impl[] Accounts: balance record_loss record_open shows tells writes;
        impl[] Bug: ALL name named;
        impl[] Leader: lacks merge new put;
        impl[] Update: version;
    mod splitbrain_models::multi_paxos: Bug Event Executions Message MultiPaxos MultiPaxosModel
        Pending Proposal Role Slot Slots State Timer Value Votes agreement durability is_led_by
        linearizability one_leader_per_ballot prefix_order;
        enum Bug: ExecuteGap NoopOverwrites StaleLeaderBallot AppendAtLast IgnorePromisedLog
            GappedCumulativeAck AdoptsForeignBallot AcceptSentOnce CountsTooSmall MajorityRecovery
            GridRowRow OnlyAsPromised;
        enum Event: Leads TookOver Accepted CaughtUp Executed Replied;
        enum Message: Prepare Promise Accept Accepted Preempted Chosen Heartbeat Learn Learned
            Forward;
        enum Role: Follower Candidate Leader;
        enum Timer: Election Heartbeat;
        enum Value: NoOp Command;
        impl[] Bug: ALL OF_FLEXIBLE_PAXOS OF_MULTI_PAXOS name named;
        impl[C: splitbrain::engine::Data] Executions<C>: execute new;
        impl[C] Message<C>: asks_under request_ballot;
        impl[] Slot: next;
        impl[T] Slots<T>: get get_mut has iter last new set take;
        impl[S: splitbrain_models::raft::parts::machine::StateMachine] State<S>: knows_leader leads
            proposes;
        impl[C: splitbrain::engine::Data] Votes<C>: accept new;
    mod splitbrain_models::parts: ballot clocks counted crdt detector dots in_order layout machine
        membership named phi_accrual quorum segments table version_vector view;
    mod splitbrain_models::parts::ballot: Ballot;
        impl[] Ballot: NONE first_of next_for;
    mod splitbrain_models::parts::clocks: HybridLogicalClock HybridStamp LamportClock LamportStamp
        TooFarAhead VectorClock;
        impl[] HybridLogicalClock: guarded receive showing stamp tick unguarded;
        impl[] LamportClock: new receive tick time;
        impl[] VectorClock: concurrent happened_before node of receive tick vector;
    mod splitbrain_models::parts::counted: Counted Request Seen enter linearizability queried
        updated;
        enum Seen: Update Query Updated Queried;
        impl[X: Counted] X: seen;
    mod splitbrain_models::parts::crdt: AnyCrdt Change DeltaBuffer Due EnableWinsFlag GCounter Kind
        LwwMap LwwRegister MvRegister OrSet Past PnCounter Reading Sequence Stamp Update;
        enum AnyCrdt: GCounter PnCounter LwwRegister MvRegister Flag OrSet LwwMap Sequence;
        enum Change: Increment Decrement Write Enable Disable Add Remove Put Delete Insert Erase;
        enum Due: Nothing Deltas Everything;
        enum Kind: GCounter PnCounter LwwRegister MvRegister Flag OrSet LwwMap Sequence;
        enum Reading: Number Values Flag Map Text;
        impl[] AnyCrdt: admits apply fork includes is_equal_to kind knows_as_much_as merge merged
            new value;
        impl[D] DeltaBuffer<D>: acknowledge after_crash due end has_told is_acknowledged_by new
            push;
        impl[] EnableWinsFlag: disable enable merge value;
        impl[] GCounter: increment merge value;
        impl[] Kind: ALL name;
        impl[K: Ord + Clone, V: Clone] LwwMap<K, V>: get insert merge remove value;
        impl[V: Clone] LwwRegister<V>: merge next_time value write write_at;
        impl[V: Ord + Clone] MvRegister<V>: merge value write;
        impl[E: Ord + Clone] OrSet<E>: add contains merge remove value;
        impl[] Past: concurrent contains includes is_concurrent meaning merge only record record_as
            seen updates;
        impl[] PnCounter: decrement increment merge value;
        impl[E: Ord + Clone] Sequence<E>: insert is_empty len merge remove value;
    mod splitbrain_models::parts::detector: Suspect Suspects;
        impl[] Suspects: contains nodes successor suspect trust;
    mod splitbrain_models::parts::dots: Dot DotContext ReplicaId;
        impl[] DotContext: contains dots dots_beyond includes insert is_empty merge new next remove
            upto;
        impl[] ReplicaId: in_life new node with_incarnation;
    mod splitbrain_models::parts::in_order: InOrder Sequence;
        impl[T] InOrder<T>: after append forget_early last offer replace taken;
        impl[] Sequence: next;
    mod splitbrain_models::parts::layout: Epoch Layout Life Replica;
        impl[] Epoch: next;
        impl[] Layout: contains head joined joins last predecessor renewed successor tail
            with_joining without;
        impl[] Life: next;
        impl[] Replica: first;
    mod splitbrain_models::parts::membership: Incarnation Record Status;
        enum Status: Alive Suspect Dead Left;
        impl[] Incarnation: next;
        impl[] Record: alive but is_gone merge supersedes with_status;
    mod splitbrain_models::parts::phi_accrual: History Phi PhiAccrual Settings phi_of;
        impl[] History: heartbeat is_uniform phi phi_after sample;
        impl[] Phi: INFINITE NONE whole;
        impl[] PhiAccrual: heartbeat is_available new phi;
        impl[] Settings: detection grace;
    mod splitbrain_models::parts::quorum: Phases QuorumSystem;
        enum QuorumSystem: Count Weights Rows Columns;
        impl[] Phases: checked majority unchecked;
        impl[] QuorumSystem: disjoint_from is_quorum majority minimal_quorums size;
    mod splitbrain_models::parts::table: Iter Table;
        impl[K, V] Table<K, V>: clear is_empty iter keys len new values;
        impl[K: Ord, V] Table<K, V>: get get_mut insert remove;
    mod splitbrain_models::parts::version_vector: Causality VersionVector;
        enum Causality: Before After Equal Concurrent;
        impl[] VersionVector: compare concurrent get happened_before includes increment is_empty
            iter merge new raise;
    mod splitbrain_models::parts::view: View;
        impl[] View: contains next;
    mod splitbrain_models::paxos: Acceptor Bug Choice Consensus ConsensusAction Event Message Paxos
        PaxosModel Phase Propose Proposer State Timer Value Vote Votes refining_consensus;
        enum Bug: AcceptBelowPromise PromiseNotStored Amnesia IgnoreAccepted AnyAccepted
            PromiseHidesAccepted BallotCollision QuorumTooSmall NoBumpOnAccept Rephase2
            ValueForgotten BallotForgotten SameBallotAgain;
        enum ConsensusAction: Propose Choose Learn;
        enum Event: Proposed Accepted TriedHigher Learned;
        enum Message: Prepare Promise Accept Accepted Nack;
        enum Phase: Idle Preparing Proposing Refused Learned;
        enum State: Acceptor Proposer;
        enum Timer: Retry;
        impl[] Bug: ALL name named;
        impl[] Value: NOTHING;
        impl[] Votes: cast chosen new;
    mod splitbrain_models::phi_accrual: Bug Detection Event Input Message Peer PhiAccrualModel State
        Timer Watcher;
        enum Bug: ZeroDeviation FirstHeartbeatIgnored Underflow ClockBack OutageInWindow
            SilenceSampled NeverTrustsAgain;
        enum Event: Heard Looked Suspects Trusts;
        enum Input: SetBack;
        enum Message: Heartbeat;
        enum State: Watcher Watched;
        enum Timer: Beat Look;
        impl[] Bug: ALL name named;
    mod splitbrain_models::primary_backup: Bug Event Input Message Mode PrimaryBackup
        PrimaryBackupModel Request SERVICE Server Service State Timer;
        enum Bug: AckBeforeBackup SplitBrain OldPrimaryReads ViewBeforeAck NoViewCheck
            UnorderedApply TransferRace TransferOnce;
        enum Event: Acts Transferred Updated Queried;
        enum Input: Update Query;
        enum Message: Ping View Transfer Forward Acknowledge Confirm Confirmed;
        enum Mode: Synchronous SemiSynchronous Asynchronous;
        enum State: Service Server;
        enum Timer: Dead Repeat;
        impl[] Bug: ALL name named;
        impl[] Server: leads;
    mod splitbrain_models::raft_textbook: Bug Entry Event Input Message Part RaftTextbook
        RaftTextbookModel Role Server Timer;
        enum Bug: ForgotVote NoElectionRestriction NoPrevCheck CommitBeyondMatch;
        enum Event: Elected Applied;
        enum Input: Command Replicate;
        enum Message: RequestVote Vote Append Appended Rejected;
        enum Role: Follower Candidate Leader;
        enum Timer: Election;
        impl[] Bug: ALL name named;
        impl[] Server: entry leads;
    mod splitbrain_models::replicated_lock: Answer Asked Bug Client Command Count Event Holding
        InnerRaft Lease LockMachine Message ReplicatedLock ReplicatedLockModel SERVICE Server State
        Stretch Timer;
        enum Answer: Granted Busy Done Gone;
        enum Bug: TokenResetOnFailover AsyncFailover ReturnAfterExpiry RedlockRestart
            LeaseNotRenewedOnFailover ExpiryNamesLease RenewWithoutLog NoFencing ReadsUnfenced
            AsksOneServer;
        enum Command: Acquire Renew Release Expire;
        enum Event: Raft Asks Answered Acquired Prolonged Stored Fenced Writes Reads Wrote Found
            Abandons;
        enum Message: Raft Ask Answer Write Read Written Refused Value;
        enum State: Server Client Store;
        enum Timer: Raft Retry;
        impl[] Bug: ALL name named;
        impl[] Client: believes is_past;
        impl[] ReplicatedLock: new;
        impl[] Server: leads lock;
    mod splitbrain_models::swim: Bug Event Input Member Message Phase Probe Purpose Rumor Standing
        State Swim SwimModel Timer invariants_of;
        enum Bug: DeadIncarnationHole NoIncarnation AliveGeSuspect NoSelfRefute
            RestartIncarnationZero TimerNotPerIncarnation NoSuspicion NoIndirect RelayMissing
            SuspectReadds DeadForgotten;
        enum Event: News Refutes;
        enum Input: Join Leave;
        enum Phase: Direct Indirect Over;
        enum Purpose: Ping Ack PingRequest Join Welcome Tell;
        enum Standing: Outside Joining Inside;
        enum Timer: Probe;
        impl[] Bug: ALL name named;
        impl[] State: is_member knows own;
    mod splitbrain_models::token_ring: Bug Enter Member Stance Timer Token TokenRing TokenRingModel;
        enum Bug: MakesNewToken ForgetsNumber PassesOnce DiesWithHolder;
        enum Stance: Idle Waiting Holding Inside;
        enum Timer: PassOn SayAgain;
        impl[] Bug: ALL name named;
    mod splitbrain_models::two_phase_commit: Bug COORDINATOR Decision Event Message Phase Process
        Timer TransactionCommit TwoPhaseCommit TwoPhaseCommitModel atomic_commit
        refining_transaction_commit;
        enum Bug: AbortsInDoubt YesUnlogged ToldBeforeLogged SilenceIsConsent WaitsForLostVotes;
        enum Decision: Prepare Commit Abort;
        enum Event: SaidYes Decided;
        enum Message: VoteRequest Yes No Ask Commit Abort;
        enum Phase: Collecting Working InDoubt Committed Aborted;
        enum Timer: GiveUp Ask;
        impl[] Bug: ALL name named;
    mod splitbrain_models::two_phase_commit::atomic_commit: AtomicCommit aborted all_are
        all_said_yes committed;
        impl[X: AtomicCommit] X: phase;
    mod splitbrain_models::write_ahead_log: Answer Bug Event Input Key Lsn Record Server Store Timer
        Value Waiting WriteAheadLog WriteAheadLogModel;
        enum Answer: Written Found;
        enum Bug: AckBeforeSync SyncAnswersLaterWrites AppliedBeforeLogged TornTailKept
            TornReadAsWhole RecoveredUnsynced CheckpointTruncatesUnsynced CheckpointMislabelled
            NextSyncForgotten;
        enum Event: Answered Synced Checkpointed Recovered;
        enum Input: Put Get;
        enum Timer: Sync Checkpoint;
        impl[] Bug: ALL name named;
        impl[] Input: client;
        impl[] Lsn: next;
        impl[] Store: apply;
}

// The items that ab1a507a has added.
released! {
    mod splitbrain_models::parts::detector: Suspect;
        impl[] Suspect: label;
}
