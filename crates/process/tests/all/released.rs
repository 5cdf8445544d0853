//! The released items of `splitbrain-process`.

use test_support::released;

released! {
    mod splitbrain_process: Executable FileSystem Host IS_SUPPORTED LogLine Machine Output Packet
        Process Program Timer collect_logs debug executable supervision workload;
        enum FileSystem: Posix Linux;
        enum Output: Event Log;
        enum Timer: Wake Fsync Boot Tcp;
        struct LogLine: source time text;
        impl[] FileSystem: is_posix;
        impl[P: Program] Host<P>: address blocking_input emit exec exec_with id input name names
            restarts task;
        impl[] Machine: clock disk_errors failure file files flushes_events has_succeeded health
            is_running is_starting is_stopped may_stop restarts was_terminated;
        impl[P] Machine: is_retransmission::<P>;
        impl[P] Packet<P>: is_accept is_connect payload;
        impl[P: Program] Process<P>: await_jobs can_check_health changes_since clock_drift
            clock_jumps clock_offset cpu_seconds crash_points disk_errors disk_latency file_system
            kernel_v2 late_deliveries longest_fault lost_sectors network_latency new record_files
            reliable_disks restart_after_disk_errors scenario sector_size sigterm snapshots
            socket_buffer start_date supervise tracks_free_keys;
        impl[X: Program] X: CPU_LIMIT arguments control describe files is_routine is_server
            is_success is_update run tune;
    mod splitbrain_process::executable: Command CrashSignature Difference Executable FOLDER Failure
        LogTail ResolveError Streams date_advice;
        enum Difference: Changed Missing Processor;
        enum Failure: Code Signal ChildSignal;
        enum ResolveError: NotFound NotExecutable BadInterpreter UnknownFormat Shim Unreadable
            InvalidText;
        impl[] Command: resolve;
        impl[] LogTail: cause push quote;
        impl[P: splitbrain_process::Program] Streams<P>: file_greeting healthcheck new;
        impl[P: splitbrain_process::Program, A: FnMut(&[u8]) -> Vec<P::Event> + 'static] Streams<P>:
            file(_, _, _, A);
    mod splitbrain_process::supervision: Control FailedProbe Health Restart Service Start
        Supervision Task;
        enum Control: EndFaults Stop Start CheckHealth;
        enum Health: Unchecked Pending Healthy;
        enum Restart: No OnFailure Always;
        enum Start: InSetup AfterSetup OnRequest;
        enum Task: Main Prepare Healthcheck Setup;
        struct Service: start depends_on prepares has_healthcheck restart;
        struct Supervision: services has_setup_command setup_timeout;
        impl[] Supervision: needs_setup;
        impl[] Task: label;
    mod splitbrain_process::workload: Event KeyValue Operation Outcome Queue Register Reply Service
        Set Workload;
        enum Event: Invoke Complete Finished Restarted;
        enum KeyValue: Get Put;
        enum Outcome: Ok Failed Unknown;
        enum Queue: Dequeue Enqueue;
        enum Register: Read Write;
        enum Set: Read Add;
        impl[X: Service] X: arguments describe files perform serve;
        impl[S: Service] Workload<S>: clients duration interval keys new recovery scenario
            simulation timeout;
}

// The items that ab1a507a has added.
released! {
    mod splitbrain_process: Executable KernelVersion Program sealed;
        enum KernelVersion: V7;
        impl[] Executable: missed_programs;
        impl[] KernelVersion: routes_signals slows_idle_restarts stalls_replies;
        impl[X: Program] X: must_keep_running;
    mod splitbrain_process::sealed: Machine Sealed;
        impl[X: Machine] X: start state_key step view;
        impl[M: Machine] Sealed<M>: advance advance_to now step view;
        impl[M: Machine, P: splitbrain::Protocol] Sealed<M>: new::<P> renew::<P>;
        impl[M: Machine, A: FnOnce(&M) + Send] Sealed<M>: look(_, A);
}
