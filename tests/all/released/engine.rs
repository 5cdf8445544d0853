//! The released items of `splitbrain`.

use test_support::released;

released! {
    mod splitbrain: Act Bound Boundary Broken Calm Choice Choices ClientId Clocks Compact
        DETERMINISTIC Data Delay Detour Disk DiskUse Effects Embeds Enabled Evidence Fairness Faults
        Firing Flight Goal Held Invariant InvariantError InvariantKind InvariantResult Lane Ledger
        Letter Links Mailbox Mapping NO_PANIC Node NodeId Nodes Nothing Obligations Observed
        Observer Occurrence Offered Omission Outbox Panicked Patience Progress Protocol RawNode
        RecoveryConfig Replay Saved Scenario Shared Sight Situation SmallSet Span StateStorage Step
        Summary Temporal Terms TimerRule Timers To Transitions Undisturbed Units Verdict Violation
        Waypoint Within World Written __bugs __cell __model __parameters __scenarios adapters broken
        byzantine catalog compact conformance counterexample data engine exact explain explicit
        explore follow_all foreign invariants liars panicked_at play replay report serde settings
        shell shrink simulate testing violated walk;
        enum Act: Deliver Drop Duplicate Timeout Input Tick Crash Restart Wiped;
        enum InvariantKind: Node Nodes World Quiescent Converges Recovers History Temporal;
        enum Links: Unordered Fifo Set;
        enum Observed: Input Event Crash Restart;
        enum Omission: Stopped Waypoints Recovery Symmetry UnsoundReduction TruncatedRuns
            ConstrainedRuns FaultNotInjected Pruned Unchecked;
        enum To: Node Any;
        enum Verdict: Holds Violated Inconclusive Vacuous;
        struct[P: Protocol] Scenario<P>: lengths_told asked_once;
        impl[X: Compact] X: read_bits read_over reset_to write_bits;
        impl[R: splitbrain::engine::Data] Disk<R>: discard_prefix is_empty len let_go new readable
            records synced torn truncate;
        impl[] Evidence: verdict;
        impl[] Faults: ANY NONE;
        impl[P: Protocol] Goal<P>: audited event node nodes seen with_audit with_note;
        impl[P: Protocol] Invariant<P>: converges despite_loss incremental kind looks_at node nodes
            quiescent quiet recovers recovers_despite_loss settles stabilizes still world;
        impl[P: Protocol, N: Default + Send + 'static] Invariant<P>: still_noting::<N>;
        impl[] InvariantKind: as_str;
        impl[] Links: in_words;
        impl[P: Protocol, S: Transitions] Mapping<P, S>: events named nodes world;
        impl[T: Transitions, S: Transitions] Mapping<T, S>: actions state;
        impl[P: Protocol] Node<P>: has_set;
        impl[] NodeId: at index;
        impl[K: splitbrain::engine::Data] Obligations<K>: close open;
        impl[P: Protocol] Outbox<P>: broadcast cancel_timer choices choose cluster emit lost_power
            mark me nodes now peers sample send time;
        impl[X: Protocol] X: accepts action action_at as_transitions assumes awaited_answers
            byzantine_nodes client_name defers ignores is_work leaves_out on_input on_message
            on_timeout restart rules runtime start summarize terms_in_message terms_in_state
            visualize;
        impl[P: Protocol] RawNode<P>: accepts defers draw_choices has_read_clock new on_input
            on_message on_timeout restart sample_choices set_choices set_clock start state
            state_mut;
        impl[P: Protocol] Scenario<P>: after assuming bound_in_words boundary clocks constraint
            depth description_of exploration_bounds faults find_invariant global_input_guard goal
            in_words input_guard input_guard_about inputs_about_if inputs_if inputs_in_world_if
            invariant invariant_if keep_timer_delays links lost_only_when_down names new
            node_boundary node_constraint node_ids node_name offered offered_about parameter patient
            promises property_names runs_in_words sentence_of shrinks_to simulated_faults simulation
            simulation_bounds storm storm_kinds tells_lengths_of_timers timeline_of_run timer
            timers_wait_for validate waypoint with_clients with_prefix;
        impl[P: Protocol] Scenario<splitbrain::byzantine::WithByzantine<P>>: lies_at_most
            max_forgeries;
        impl[P: Protocol, A: IntoIterator<Item = (NodeId, Vec<P::Message>)>] Scenario<P>:
            with_liars(_, A);
        impl[P: Protocol, A: IntoIterator<Item = (To, P::Input)>] Scenario<P>: lane(_, A);
        impl[T: Transitions] Scenario<T>: always always_eventually always_held always_ok always_step
            eventually eventually_always leads_to never_deadlocks of sometimes temporal;
        impl[P: Protocol, A: IntoIterator<Item = Invariant<P>>] Scenario<P>: with_invariants(_, A);
        impl[P: Protocol, A: IntoIterator<Item = Goal<P>>] Scenario<P>: with_goals(_, A);
        impl[P: splitbrain::engine::Saved] Scenario<P>: assert_keys check check_log check_using
            cover explore explore_using explore_within follow generate_tests simulate simulate_using
            simulate_with simulate_within;
        impl[T: Ord] SmallSet<T>: clear insert is_disjoint is_subset new remove;
        impl[] Span: ZERO as_micros micros millis saturating_sub seconds;
        impl[S: splitbrain::engine::Data] StateStorage<S>: WHOLE;
        impl[S: Compact] StateStorage<S>: COMPACT;
        impl[P: Protocol] Step<P>: new;
        impl[] To: admits;
        impl[X: Transitions] X: STORAGE enabled fairness first in_words next successors visualize;
        impl[X: Units] X: ms s us;
        impl[] Verdict: exit_code holds;
    mod splitbrain::adapters: AppendOnlyLog AsReplica Commit Document Documents Keyed Machine
        Progress Replayed Replica ReplicaEvent Shows documents log_invariants something_committed
        state_machine_safety;
        enum ReplicaEvent: Leads Committed;
        impl[X: AsReplica] X: replica;
        impl[X: Document] X: edit open receive view;
        impl[T: std::fmt::Debug] Keyed<T>: new without;
        impl[T] Keyed<T>: by key;
        impl[X: Machine] X: start step view;
        impl[M: Machine] Replayed<M>: new step view;
        impl[P: splitbrain::Protocol<Event = ReplicaEvent>] Replica: tell::<P>;
    mod splitbrain::byzantine: ByzantineState Conduct TimerOrForgery TimerOrLie WithByzantine
        WithLiars honest;
        enum TimerOrForgery: Own Lie;
        impl[S] ByzantineState<S>: honest is_byzantine is_liar;
    mod splitbrain::catalog: Adapter AnyModel Ask BugInfo Catalog Engine Equivalent Error
        ListParameter Listed Misfit Model ModelInfo Parameter Request RequestError ScenarioInfo
        ScenarioRequest Scenarios build choose_among digits tables;
        enum Engine: Explore ExploreDeep Simulate;
        enum Error: Misfit File Scenario Plan Entry NothingToShrink;
        struct ListParameter: name about;
        impl[P: splitbrain::Protocol] Adapter<P>: new;
        impl[X: AnyModel] X: about as_it_stood bounds bugs codec describe equivalents explore
            explore_using highlights itself list_parameters name node_names not_modelled
            omitted_fault only_explored oracle parameters picture plan prose reach read_entry
            read_plan reduced_scenarios render replay report_saved reserialize saved_again scenarios
            serve shrink simulate simulate_with source story system timeline;
        impl[] Catalog: left_out model model_of models new without;
        impl[] ListParameter: format new parse starting_at;
        impl[X: Listed] X: INFO LIST_PARAMETERS REDUCED_SCENARIOS adapter;
        impl[X: Model] X: about adapter bugs build equivalents highlights list_parameters name
            not_modelled only_explored parameters picture prose reduced_scenarios scenarios source;
        impl[P: splitbrain::Protocol] ModelInfo<P>: new;
        impl[] ScenarioRequest<'_>: count crashed_nodes_restart faults get list times
            times_or_turns;
        impl[P: splitbrain::Protocol] Scenarios<P>: about check explore explore_deep explore_reduced
            new simulate;
    mod splitbrain::catalog::digits: decode encode item;
    mod splitbrain::catalog::tables: applicable bugs model parameter parameters row scenarios;
    mod splitbrain::compact: BitReader BitWriter Compact;
        impl[] BitReader<'_>: peek take;
        impl[] BitWriter<'_>: put;
    mod splitbrain::conformance: Alternative ArmCover ArmCoverage Covering Difference Divergence
        Followed GeneratedTests Handlers LateCover LateCoverage Log LogReport Mismatch Outgoing
        Oversight ProgressCallback Response ScenarioCover ScenarioCoverage Stimulus Suite System
        Test TestStep check_log cover follow generate_tests log_of serde_json;
        enum Stimulus: Start Receive Timeout Input Tick Crash Restart Wipe;
        impl[] GeneratedTests: STATES;
        impl[P: splitbrain::Protocol] Handlers<P>: new node;
        impl[] Log: always and_file effort ignore sometimes unlogged;
        impl[] LogReport: NO_RUN assert_conforms assert_does_not_conform assert_does_not_fit
            assert_fits headline rows;
        impl[] Response: to_log;
        impl[] Suite: steps;
        impl[X: System] X: step;
        impl[] Test: replay to_json;
    mod splitbrain::counterexample: Counterexample FORMAT FileError FoundBy Header SCHEMA VERSION
        ViolationKind decoded read try_to_write what_has_changed what_is_wrong write_atomically
        write_to_first_free write_whole;
        enum FileError: Unreadable Unwritable Malformed OtherFormat OtherVersion ImpossibleStep
            Unknown;
        enum FoundBy: Explore Simulate Hand;
        enum ViolationKind: Recovery Fairness;
        impl[P: splitbrain::Protocol] Counterexample<P>: breaks_nothing diagram is_as_recorded kind
            length new of_run render replay restore story timeline to_itf;
        impl[P: splitbrain::engine::Saved] Counterexample<P>: load parse save to_json;
        impl[] Header: parse;
    mod splitbrain::engine: Activity AuditedStep BudgetUsage Choice Choices Data Detour DiskUse
        Embeds Envelope FailurePolicy Flight Flow InFlightRef Interrupt KnownViolation Ledger Letter
        Mailbox NoObserver Observer Occurrence Pacing Panicked Progress Replay ReplayDivergence
        Required RunAudit RunStatus RuntimeFault RuntimeHooks RuntimeProfile Saved SearchState Shape
        Shared Situation StepSummary ThreadStall TimedShrinking Transfer Undisturbed World Written
        escape_controls follow_all panicked_at replay replay_all signed_reason walk;
        enum Activity: Time Fault Event Log Notice Detail Trigger Note Send Receive Suspend Resume
            Truncated Running;
        enum DiskUse: Resumed Saved Spilled;
        enum Occurrence: Message Timeout Input Tick Crash Restart Wiped;
        enum Progress: Exploring Simulating Shrinking;
        enum Replay: Breaks RanToEnd WentAnotherWay;
        enum Required: Always WithCrashes WithFaults For;
        enum RuntimeFault: Sigterm DiskError;
        enum Transfer: Datagram Stream;
        enum Written: Whole Torn;
        struct['a, P: splitbrain::Protocol] AuditedStep<'a, P>: run me node events sends;
        struct FailurePolicy: known timing_dependent;
        struct Flow: connection has_data;
        struct KnownViolation: invariant text;
        struct Pacing: step stalls stalled downtime server_starts client_starts;
        struct RunStatus: now healed faults may_end_early is_odd backoff;
        struct RuntimeProfile: search_states rows has_workload servers paced_runs dense_period
            longest_fault timed_shrinking;
        struct StepSummary: shape sends has_written has_succeeded has_updated;
        struct ThreadStall: call until;
        struct TimedShrinking: steps length rerun_percent steps_per_restart samples patience;
        impl[] Activity: receive send;
        impl[] Choices: activities again choose imposed is_simulated mark_fault moment pacing sample
            sample_common taken time;
        impl[A: FnOnce() -> String] Choices: describe(_, A) describe_schedule(_, A);
        impl[A: FnOnce() -> Activity] Choices: record(_, A);
        impl[Q: splitbrain::Protocol, X: Embeds<Q>] X: event_in inner input_in message_of node_in
            state_in timer_in timer_of;
        impl[M: Data] Mailbox<M>: envelopes is_empty letters;
        impl[X: Observer] X: announce could_reduce deadlines enough found interrupt keep keep_plan
            look recovering stored threads wants_checkpoint wants_growth_hint worked;
        impl[P: splitbrain::Protocol, X: RunAudit<P>] X: declared_goals has_ended_early has_reached
            inputs observe stall;
        impl[P: splitbrain::Protocol, X: RuntimeHooks<P>] X: adapt_timeout affordable_states
            describe_choices flow for_saving handles_crashes has_injected incidental_choices learns
            max_latency needs_one_thread on_crash optional_timers paced_servers profile
            requested_faults scheduled_like timeline_rows;
        impl[P: splitbrain::Protocol, A: RuntimeHooks<P> + ?Sized] RuntimeProfile: of::<P>(&A);
        impl[P: splitbrain::Protocol] SearchState<P>: acts first violations;
        impl[T] Shared<T>: new;
        impl[P: splitbrain::Protocol] World<P>: is_quiescent is_quiet possible;
    mod splitbrain::exact: ROUNDED_FROM deserialize json serialize;
    mod splitbrain::explain: CompactDiagram Ending Highlights Kind Moment RenderedStep RenderedTrace
        Row RowKind SHIVIZ Sent StepKind Story Timeline abbreviate render render_run run_to_itf tell
        tell_run to_itf;
        enum Ending: Breaks RanToEnd Stalls WentAnotherWay;
        enum RowKind: Crash Restart Fault Silence Event Message Undelivered Notice Log Detail;
        enum StepKind: Deliver Drop Duplicate Timeout Input Tick Crash Restart Wiped Start Action;
        impl[] CompactDiagram: from_trace heading highlighting to_coloured_text to_text width;
        impl[] Highlights: USUAL;
        impl[] RenderedStep: changes_timers choices;
        impl[] RenderedTrace: describe_continuation steps_in_words to_coloured_text to_mermaid
            to_shiviz to_svg to_svg_highlighting to_text;
        impl[] Timeline: abridged focused_summary rows summary to_diagram to_html to_svg;
    mod splitbrain::explicit: Explicit;
    mod splitbrain::explore: DeadMail Exploration ExploreOptions Fingerprint Found Limits
        ObsoleteMessages Peers SearchStats Searched Symmetry coverage distinct_counterexamples
        estimate explore has_checkpoint oracle path_to reach reference way ways;
        enum ObsoleteMessages: None Kept Forgotten Refuted;
        enum Symmetry: Unsought None Found;
        struct Limits: interchangeable at_least_bits in_memory force_parallel;
        struct SearchStats: refused facts;
        impl[P: splitbrain::Protocol] Exploration<P>: depth reduction;
        impl[] ExploreOptions: all_invariants coverage distinct fingerprint keep_obsolete limits
            memory new no_symmetry only reduce reference report_broken_prefix states symmetric
            threads time;
        impl[] Fingerprint: BITS_128 BITS_64 bits narrow of;
        impl[X: Peers] X: me receive send workers;
    mod splitbrain::explore::coverage: Arm BoundHint BoundTarget Category Coverage Forms Kind
        KindCount Lever LeverOf MOST Never NodeForms NodeStates Part Sort Unreached ValueSummary;
        enum BoundTarget: Field Messages Budget Monitor;
        enum Category: Message Timer Input Fault Event Goal;
        impl[] Coverage: bound_hints levers;
        impl[] ValueSummary: look_alike;
    mod splitbrain::explore::oracle: Counted Oracle OracleCounts count serve;
        impl[P: splitbrain::Protocol] Oracle<P>: new;
    mod splitbrain::explore::reference: explore path_to way;
    mod splitbrain::play: BlockedMessage BuggyStep Card Choice Effect Found FoundPath Held
        Highlights LogView Menu Mistake PAGE Play PossibleStep Recording RunWindow StateView View
        WayFound;
        struct RunWindow: view skipped reached not_offered nodes_in_full;
        impl[] LogView: commit snapshot;
        impl[] Play: find highlighting look page record save timeline window;
        impl[] StateView: log;
    mod splitbrain::report: Assumption CounterexampleReport ExploreReport Facts FailureReport
        InFlightLoss Note PropertyStatus Recheck RecoveryBound Reduction ReplayOutcome ReplayReport
        ShrinkReport SimulateReport StopReason SystemReport UndecidedRun;
        enum Assumption: TransitionSystem Cluster Inputs Clients MaxLatency Byzantine Declared Timer
            Faults LostOnlyWhenDown MayCrash Clocks AtMost Constraint Prefix Waypoint Other;
        enum InFlightLoss: Never WithinBudget All;
        enum Note: NoInvariant NoGoal IdleMonitors NeverQuiescent SafetyOnly Fingerprints
            DeterminismUnchecked Other;
        enum PropertyStatus: Proved Sampled Unproved;
        enum RecoveryBound: Timeouts Time Stable;
        enum Reduction: Applied NotApplied;
        enum ReplayOutcome: Breaks RanToEnd WentAnotherWay;
        enum StopReason: StateLimit MemoryLimit TooManyStates Other UnsoundReduction;
        impl[] Assumption: describe_links;
        impl[] ExploreReport: facts;
        impl[] Facts: from_text is_reduced;
        impl[] Recheck: QUICK accept_sample runs states;
    mod splitbrain::settings: Bound Boundary ClientScript Clocks ConstraintPredicate DETERMINISTIC
        Delay Firing InputGuard Lane NO_PANIC Offered Patience StateConstraint TimerBound TimerRule
        Timers TimingAssumption Waypoint Within;
        enum Bound: Timer Crashes Restarts Wipes Drops Duplicates Clocks Boundary Depth;
        enum ConstraintPredicate: World Nodes;
        enum InputGuard: Nodes About World;
        enum TimerBound: Any Times Turns;
        enum Timers: Like Exactly Seen;
        impl[] Clocks: none;
        impl[] Delay: ANY;
        impl[P: splitbrain::Protocol] StateConstraint<P>: includes;
        impl[P: splitbrain::Protocol] TimerRule<P>: in_words;
        impl[P: splitbrain::Protocol] Timers<P>: include;
    mod splitbrain::shell: path word;
    mod splitbrain::shrink: EarlyStop Effort FixStatus Minimality Origin Shrunk ShrunkRun Stage
        Standing shrink shrink_run;
        enum EarlyStop: OutOfBudget Interrupted Unsupported;
        enum FixStatus: StillBreaks Fixed FixedAsDrawn Stale;
        enum Minimality: Shortest LocallyMinimal AsFound;
        impl[] EarlyStop: in_words of;
        impl[] Minimality: describe in_words;
        impl[P: splitbrain::Protocol] Origin: drawn::<P>;
    mod splitbrain::simulate: Answered Arrivals Asked Availability Books Bucket Campaign
        CampaignState ClientRequest ClockError Count DistinctFailure Entry EntryError Failure Fault
        FaultKinds Guidance Guided Histogram Keeps Kept Keys Latency Later Link Loss Measured
        Measures MinAvailable Network Operations Outcome PacedRuns Percentile Percentiles Plan
        PlanError PlanStrategy PlanTree Plans Preset ProgramCounts ProgramFault Request Requests
        Rerun Retries RunId SLICE SampledOperation Sampler Simulation SimulationConfig Slice Spacing
        SpecialLink StallKind Storm Storms TailRuns Tally TimedFault Topology Until Workload plan_of
        plan_under record run simulate simulate_with;
        enum Arrivals: Constant Poisson;
        enum EntryError: NoRun Plan;
        enum Fault: Isolate Split Bridge OneWay Circle SlowNode SlowLink Pause Crash Wipe PowerCut
            Jump Stuck Smear;
        enum Keys: One Uniform Zipf Hot;
        enum Latency: Constant Uniform Exponential Spiky Normal LogNormal Pareto Percentiles;
        enum Loss: Independent Bursty;
        enum MinAvailable: Nothing Majority AtLeast;
        enum Plans: Drawn Preset Given;
        enum Preset: Calm Flaky Partitions Crashes Clocks Storm Jepsen;
        enum ProgramFault: Hold Stall;
        enum Retries: Never Same Anew;
        enum RunId: Timed Paced Tail;
        enum Sampler: Both Timed Paced Tail NoTail;
        enum Spacing: Fixed Backoff;
        enum StallKind: Stuck Slow Unknown;
        enum Topology: Mesh Ring Star Tree Racks Regions;
        enum Until: Runs Lasted Enough;
        impl[] Arrivals: every outstanding;
        impl[] Campaign: new;
        impl[] CampaignState: paced tail;
        impl[] Entry: to_toml;
        impl[] Fault: minority program_fault ring_of_majorities;
        impl[] FaultKinds: ALL NONE;
        impl[] Histogram: add at_most buckets count merge most;
        impl[] Keys: of;
        impl[] Latency: MOST measured;
        impl[] Link: taking with_latency;
        impl[] Network: PRESETS preset;
        impl[] Plan: calm clock_step crash_loop crash_of_all fault fault_free flapping from_toml
            rolling_restart to_toml;
        impl[P: splitbrain::Protocol] Plan: fits::<P>;
        impl[] PlanTree: new;
        impl[] Plans: allow_pacing in_words;
        impl[] Preset: ALL kinds name;
        impl[] RunId: is_paced is_tail number of;
        impl[] Sampler: run_number;
        impl[P: splitbrain::Protocol] SimulationConfig<P>: answered clients counts fault_kinds keeps
            kinds lasts operations progress repeats;
        impl[] Slice: sum;
        impl[] StallKind: in_words;
        impl[] Tally: kinds_of_fault;
        impl[] TimedFault: FOREVER again;
    mod splitbrain::testing: CheckOptions CheckSize Checked Covered LimitReached LimitWatcher
        Recheck SimulationOptions assert_fixed assert_fixed_with assert_reproduces memory
        profile_advice;
        enum LimitReached: Cancelled Time Memory;
        impl[] CheckOptions: budget memory new no_simulation seed threads time;
        impl[P: splitbrain::engine::Saved] Checked<P>: assert_holds assert_holds_except_known
            assert_violates coverage diagram facts render story;
        impl[A: Fn(LimitReached) -> String + Send + Sync + 'static] LimitWatcher: new(_, _, _, A);
        impl[] LimitWatcher: elapsed interrupt reached recovering;
        impl[A: FnOnce(std::time::Duration, Option<(&str, usize)>)] LimitWatcher: poll(_, A);
        impl[] SimulationOptions: known_violation new plan sampler shrink_tries time_limit;
    mod splitbrain::testing::memory: CountedProcess allowed cores resident;
        impl[] CountedProcess: new note_activity;
}

// The items that be6c65e9 has added.
released! {
    mod splitbrain: Connection Connectivity Cuts Invariant Outbox Protocol Scenario WithConnections;
        impl[] Connectivity: are_connected cuts is_in_majority majorities;
        impl[] Cuts: is_cut is_empty;
        impl[P: Protocol] Invariant<P>: despite_cuts when_cut;
        impl[P: Protocol] Outbox<P>: close;
        impl[X: Protocol] X: connections on_disconnect;
        impl[P: Protocol] Scenario<P>: with_connections;
    mod splitbrain::catalog: AnyModel;
        impl[] dyn AnyModel: erased panic_site;
    mod splitbrain::check: CheckRequest ModelCheck ModelReport;
        enum ModelReport: Explored Simulated Unfinished;
        struct CheckRequest: budget deep keep_going memory reduce repeats runs saves_memory seed
            simulates threads;
        struct ModelCheck<'_>: scenarios skipped_deep systems;
        impl[] CheckRequest: campaign explore_options;
        impl[] ModelCheck<'_>: new next_turn take_turn;
    mod splitbrain::connections: ConnectedState ConnectionTimer Segment WithConnections;
        enum ConnectionTimer: Own Reset LoseRest Accept Notice;
    mod splitbrain::engine: Interrupt LIMIT_ENV_VAR Observer begin_poll idle;
        impl[] Interrupt: of_this_thread;
        impl[X: Observer] X: reached_limit;
    mod splitbrain::testing: CheckOptions Checked;
        impl[] CheckOptions: repeats runs;
        impl[P: splitbrain::Saved] Checked<P>: assert_no_violation;
}

// The items that 4fd592d5 has added.
released! {
    mod splitbrain: Outbox Protocol Scenario;
        impl[P: Protocol] Outbox<P>: close_connection ended_connection;
        impl[P: Protocol] Scenario<P>: with_tcp;
    mod splitbrain::report: Assumption Note;
        enum Assumption: Tcp;
        enum Note: FewRuns UnendedSleeps;
}

// The items that ab1a507a has added.
released! {
    mod splitbrain: Goal Protocol Scenario StateKey Transitions;
        impl[P: Protocol] Goal<P>: within;
        impl[X: Protocol] X: describe_event describe_input describe_message describe_state;
        impl[P: Protocol] Scenario<P>: simulation_config without_clients without_constraint
            without_input_guard without_timing_assumptions;
        impl[M: splitbrain::adapters::StaterightModel]
            Scenario<splitbrain::adapters::StaterightSystem<M>>: from_stateright;
        impl['a, T: Transitions, A: Fn(&mut T::State) + Send + Sync + 'a] StateKey<'a, T>:
            new(String, A);
        impl[X: Transitions] X: ASSUMPTION describe_state state_key;
    mod splitbrain::adapters: Document Machine StaterightAction StaterightModel StaterightState
        StaterightSystem;
        impl[X: Document] X: reopen;
        impl[X: Machine] X: state_key;
    mod splitbrain::catalog: AnyModel;
        impl[] dyn AnyModel: conflicting_bugs play_without_bug recheck_in_detail ruled_out to_svg;
    mod splitbrain::counterexample: Counterexample;
        impl[P: splitbrain::Protocol] Counterexample<P>: to_svg;
    mod splitbrain::engine: AdapterUse Incarnation Pacing StepSummary delegate invisible_character;
        enum AdapterUse: ClockRead ClockSet CustomKey DebugKey History MachineKey Sealed;
        struct Incarnation: number clock;
        struct Pacing: stalls_replies;
        struct StepSummary: withholds_reply;
        impl[] AdapterUse: record;
        impl[] Incarnation: current;
    mod splitbrain::play: Action Label LiveRun Play StateView save_simulation;
        enum Action: Crash Restart Wipe Pause Resume Move Heal Clients Request Step;
        impl[] Label: field(_, _, u8) hidden new source value(_, u8);
        impl[] LiveRun: MAX_STEPS act actions advance frames menu page save violation;
        impl[P: splitbrain::Protocol] LiveRun: trace::<P>;
        impl[] Play: live simulating;
        impl[] StateView: is_about leading_role me now optional(_, _, u8) role;
    mod splitbrain::report: Facts Note ProofAdvice ReplayDetails UnreplayableRun;
        enum Note: ClampedClock DebugKey RuledOut ShortenedRuns SlowerRecovery StateKey StoppedClock
            WholeStates;
        struct Facts: unreplayable_run waits_for_slow_runs;
        struct ProofAdvice: more_states bounds;
        struct ReplayDetails: diagram advice notes;
        struct UnreplayableRun: violation panic_site steps;
    mod splitbrain::simulate: ClampedClock IgnoredBound;
        enum IgnoredBound: Faults Inputs Time Other;
        struct ClampedClock: node requested_micros injected_micros skew needed_skew;
        impl[] ClampedClock: advice;
        impl[] IgnoredBound: between;
    mod splitbrain::testing: CheckOptions Checked SimulationOptions;
        impl[] CheckOptions: known_violation;
        impl[P: splitbrain::Saved] Checked<P>: assert_no_violation_except_known to_svg;
        impl[] SimulationOptions: threads time;
}
