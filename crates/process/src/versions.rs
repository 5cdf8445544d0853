//! The versions of the kernel model. A saved trace replays with the version that recorded it, so
//! each difference between them is a predicate here, and no other file compares versions.

use splitbrain::data;

/// The version of the kernel model. It gives the choices in a saved trace their meaning.
#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Model {
    /// The version of files that name none. Writes survive in order and are torn at any byte, a
    /// crash never cuts a step, and a spinning thread never yields.
    V1,
    /// Files have neither modes nor times, connections never time out, a small write to a pipe can
    /// be split, and the crash of a child process is not reported.
    V2,
    /// Healthchecks run on another host and only in setup, the file for events is no terminal, a
    /// closed UDP port is silent, and restarts have no backoff.
    V3,
    /// Resets are retransmitted, traces misread HTTP/2 after a `PUSH_PROMISE`, and a healthcheck
    /// that fails loses its events.
    V4,
    /// A thread that wakes another runs on until its next system call, and a lookup of `localhost`
    /// gives one address.
    V5,
    /// Any thread takes a signal for its process, no kill is aimed at a reply, and only failures
    /// slow down restarts.
    V6,
    /// The latest version.
    V7,
}

impl Model {
    /// The version of new runs.
    pub const LATEST: Model = Model::V7;

    /// Returns what distinguishes the campaigns of this version from those of others.
    pub fn fingerprint_salt(self) -> u64 {
        if self >= Model::V5 { self as u64 } else { 0 }
    }
}

/// Disks.
impl Model {
    /// Returns whether a power failure tears and reorders writes by sector, and skips unnamed files.
    pub fn has_sectors(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether a crash records its time if Linux would have written changes back by then.
    pub fn ages_writes(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether a full disk refuses all of an executable's write within one block.
    pub fn allocates_blocks(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether nodes can be exempt from disk errors, or may stop after one.
    pub fn exempts_nodes(self) -> bool {
        self >= Model::V3
    }
}

/// Files and descriptors.
impl Model {
    /// Returns whether a removed directory takes no entries, and `/tmp` is its own file system.
    pub fn checks_directories(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether a blocked call keeps its description when the descriptor is closed.
    pub fn holds_descriptions(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether `RLIMIT_NOFILE` applies to every new descriptor, including duplicates.
    pub fn limits_all_descriptors(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether `F_SETLK` takes a lock.
    pub fn has_process_locks(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether `statx` reports when a file was created.
    pub fn reports_birth_times(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether files have modes and times, and directories count their links.
    pub fn stores_attributes(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether descriptors follow a copied real file, working directories follow a rename,
    /// and input files can lie in `/proc` and `/sys`.
    pub fn has_coherent_files(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether pipes hold pages, as on Linux. Otherwise they are socket pairs.
    pub fn has_paged_pipes(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether an executable has the usual contents of `/dev`, `/proc` and `/sys`.
    pub fn has_kernel_files(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether `O_PATH`, `O_TMPFILE`, `splice`, extended attributes and the like work.
    pub fn has_optional_file_calls(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether each process has its own `F_SETLK` locks.
    pub fn has_lock_owners(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether a process that keeps failing is restarted less and less often.
    pub fn has_restart_backoff(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether restarts also slow down after exits with 0, if the process sent no data.
    pub fn slows_idle_restarts(self) -> bool {
        self >= Model::V7
    }

    /// Returns whether the file for events looks like a terminal, so that libraries flush each line.
    pub fn has_event_terminal(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether a folder exists if a readable path leads through it and back, as `bin/../lib`.
    pub fn shows_passages(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether an executable can emit events through a file.
    pub fn has_event_files(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether an executable sees the surroundings of its folders.
    pub fn shows_surroundings(self) -> bool {
        self >= Model::V3
    }
}

/// Sockets.
impl Model {
    /// Returns whether datagrams carry their traffic class.
    pub fn has_traffic_classes(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether `poll` and `select` keep their descriptions open.
    pub fn holds_polled_descriptions(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether polls report synonyms such as `EPOLLRDNORM`, and need room for an event.
    pub fn has_poll_details(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether a repeated `connect`, an empty read, `shutdown` of a UDP socket and the
    /// peer of a Unix socket behave as on Linux.
    pub fn has_socket_details(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether the levels and values of socket options are checked.
    pub fn checks_socket_options(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether options read back as on Linux, and buffer sizes and hop limits take effect.
    pub fn has_exact_options(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether sockets can share a port, and `SO_REUSEPORT` can be read.
    pub fn shares_ports(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether netlink, `ioctl`, `/proc` and `/sys` list the network interfaces.
    pub fn has_interfaces(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether there are Unix datagram sockets, a Unix stream reports its sender, and only
    /// streams raise `SIGPIPE`.
    pub fn has_unix_datagrams(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether `F_SETFL` stores `O_ASYNC`.
    pub fn has_sigio(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether `epoll_pwait2` exists.
    pub fn has_epoll_pwait2(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether decoding HTTP/2 leaves the order of a linked program's hash maps alone.
    pub fn has_isolated_decoders(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether the descriptions in packets take the headers of a `PUSH_PROMISE` into account.
    pub fn decodes_push_promises(self) -> bool {
        self >= Model::V5
    }

    /// Returns whether the segments that real TCP lacks neither reset nor stall a connection.
    pub fn hides_internal_segments(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether a closed UDP port refuses the datagrams of a connected socket.
    pub fn refuses_datagrams(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether a reset is sent only once, and a connection that times out drops its data.
    pub fn sends_resets_once(self) -> bool {
        self >= Model::V5
    }

    /// Returns whether `/etc/hosts` gives `localhost` an IPv6 address too.
    pub fn has_ipv6_localhost(self) -> bool {
        self >= Model::V5
    }

    /// Returns whether a lookup of `localhost` in any family gives both of its addresses.
    pub fn lists_all_addresses(self) -> bool {
        self >= Model::V6
    }

    /// Returns whether keepalive and `TCP_USER_TIMEOUT` take effect.
    pub fn has_tcp_timeouts(self) -> bool {
        self >= Model::V3
    }
}

/// Memory and threads.
impl Model {
    /// Returns whether each process has its own addresses for new mappings, out of 42 TiB.
    pub fn has_address_slots(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether the calls for mappings check their arguments, follow all advice, and grow a
    /// mapping in place, and whether a shared mapping ends with its file.
    pub fn has_mapping_details(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether there are files in `/dev/shm` and from `memfd_create`.
    pub fn has_volatile_files(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether futexes can be shared or robust, and their arguments are checked.
    pub fn has_futex_details(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether `rdrand` and `rdseed` return simulated entropy.
    pub fn emulates_rdrand(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether a thread of an executable pauses if it keeps locking mutexes.
    pub fn counts_locks(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether a thread can be preempted after a call that wakes or starts another.
    pub fn preempts_wakers(self) -> bool {
        self >= Model::V6
    }

    /// Returns whether a spinning thread of a Go executable yields.
    pub fn interrupts_spins_of_go(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether a spinning thread of a linked program yields.
    pub fn interrupts_spins(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether a clock read that may be the allocator's never pauses its thread.
    pub fn detects_allocators(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether the ids of threads differ from every real pid.
    pub fn has_distinct_thread_ids(self) -> bool {
        self >= Model::V2
    }
}

/// Processes and time.
impl Model {
    /// Returns whether the monotonic clock starts again after a power failure.
    pub fn resets_uptime(self) -> bool {
        self >= Model::V2
    }

    /// Returns whether bad offsets, clocks and trailing slashes fail, and devices can seek.
    pub fn checks_arguments(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether resource limits and `SO_PEERCRED` have their actual values.
    pub fn reports_settings(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether processes have groups, sessions and descriptors (`pidfd`).
    pub fn has_process_groups(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether signals name their senders, real-time signals queue, and a linked program
    /// can get `SIGPIPE`.
    pub fn has_signal_details(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether a signal for a process is reserved for the thread that Linux prefers.
    pub fn routes_signals(self) -> bool {
        self >= Model::V7
    }

    /// Returns whether priorities, affinities, capabilities and the settings of `prctl` are kept.
    pub fn has_task_settings(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether clock reads take time while .NET measures the speed of the processor.
    pub fn detects_calibration(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether busy loops use CPU time, which clocks and timers measure.
    pub fn has_cpu_timers(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether executables that start together read different nanoseconds.
    pub fn has_distinct_wall_clocks(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether a simulation paces its faults by the effects of steps, can stall threads,
    /// and derives the seeds of shared starts from its own.
    pub fn is_paced_by_effects(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether a simulation can stall a server between a change of a file and its reply.
    pub fn stalls_replies(self) -> bool {
        self >= Model::V7
    }

    /// Returns whether the crash of a child process fails its node.
    pub fn reports_child_crashes(self) -> bool {
        self >= Model::V3
    }

    /// Returns whether any refusal can explain a failure, and not only a recently missed path.
    pub fn records_refusals(self) -> bool {
        self >= Model::V3
    }
}

/// Supervision.
impl Model {
    /// Returns whether a healthcheck is a process of its node, which a run can start again.
    pub fn has_local_healthchecks(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether the events of a healthcheck count even if it fails.
    pub fn keeps_events_of_probes(self) -> bool {
        self >= Model::V5
    }

    /// Returns whether a restart policy covers a process that ends itself with a signal.
    pub fn restarts_after_signals(self) -> bool {
        self >= Model::V5
    }

    /// Returns whether a SYN is no longer retransmitted once its socket is closed.
    pub fn abandons_connects(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether a simulation has failover runs, and more time to recover after long faults.
    pub fn has_long_faults(self) -> bool {
        self >= Model::V4
    }

    /// Returns whether half of a campaign's failover runs go straight to the final check.
    pub fn alternates_failovers(self) -> bool {
        self >= Model::V5
    }

    /// Returns whether a cluster file must declare lasting refusals and repeated clean exits.
    pub fn requires_declarations(self) -> bool {
        self >= Model::V5
    }

    /// Returns whether a cluster must grant conditional updates of each key that is free.
    pub fn tracks_free_keys(self) -> bool {
        self >= Model::V6
    }

    /// Returns whether an exit with 0 can emit an event, which may add a crash point to its step.
    pub fn reports_success(self) -> bool {
        self >= Model::V5
    }

    /// Returns whether setup waits for jobs to complete.
    pub fn awaits_jobs(self) -> bool {
        self >= Model::V4
    }
}
