//! The methods that change the settings of a [`Process`].

use splitbrain::{NodeId, Span};

use super::Process;
use crate::clock::MILLION;
use crate::program::Program;
use crate::settings::FileSystem;
use crate::supervision::Supervision;
use crate::versions::Model;

/// The largest offset of a wall clock, and the largest sum of its jumps: ten years.
const MAX_CLOCK_ERROR: Span = Span::millis(10 * 365 * 24 * 3600 * 1000);

impl<P: Program> Process<P> {
    /// Selects a version of the kernel, to replay a file that does not contain these settings.
    #[doc(hidden)]
    pub fn kernel(&mut self, version: Model) -> &mut Self {
        self.settings.model = version;
        self
    }

    /// Sets how often, in a search, a packet, an input or the end of an `fsync` may reach each
    /// process just before one of its wake-ups instead of at once. The default is 1.
    ///
    /// With 0 there are fewer states, but a short sleep that a packet starts always ends before a
    /// longer one that is already running.
    pub fn late_deliveries(&mut self, deliveries: u8) -> &mut Self {
        self.settings.late_deliveries = deliveries;
        self
    }

    /// Sets how many unread bytes a connection holds in each direction before writes block, and a
    /// UDP socket before it drops datagrams. A datagram counts as 768 bytes more than its payload.
    /// The default is 256 KiB. Pipes always hold 64 KiB.
    ///
    /// # Panics
    /// If `bytes` is 0.
    pub fn socket_buffer(&mut self, bytes: u32) -> &mut Self {
        assert!(bytes > 0, "a socket buffer holds at least 1 byte");
        self.settings.buffer = bytes;
        self
    }

    /// Sets how much CPU time a node may use in one step before it is killed, which violates
    /// `no-panic`. The default is 10 seconds.
    ///
    /// # Panics
    /// If `seconds` is 0.
    pub fn cpu_seconds(&mut self, seconds: u32) -> &mut Self {
        assert!(seconds > 0, "a step needs at least 1 second of CPU time");
        self.settings.cpu_seconds = seconds;
        self
    }

    /// Sets what a disk guarantees in a power failure. The default is [`FileSystem::Posix`].
    pub fn file_system(&mut self, file_system: FileSystem) -> &mut Self {
        self.settings.file_system = file_system;
        self
    }

    /// Sets the size of the aligned blocks that a disk writes atomically. The default is 512. With
    /// 1, a power failure can tear a write at any byte.
    ///
    /// # Panics
    /// If `bytes` is 0.
    pub fn sector_size(&mut self, bytes: u32) -> &mut Self {
        assert!(bytes > 0, "a sector has at least 1 byte");
        self.settings.sector_size = bytes as usize;
        self
    }

    /// Sets how many unsynced sectors or file lengths a power failure in a search may lose although
    /// later writes to the same file survive. The default is 1. A simulation loses any number.
    ///
    /// With 0, the writes to each file reach the disk in order, also in a simulation.
    pub fn lost_sectors(&mut self, sectors: u8) -> &mut Self {
        self.settings.lost_sectors = sectors;
        self
    }

    /// Sets before how many outputs of a step, evenly spaced, a search lets the process stall so
    /// that a crash can come there. The default is 8. A simulation stalls before any output.
    ///
    /// With 0, a node crashes only while all its threads wait, also in a simulation. Use that for
    /// fewer states if no node crashes.
    pub fn crash_points(&mut self, points: u8) -> &mut Self {
        self.settings.crash_points = points;
        self
    }

    /// Sets the longest time that a packet takes in a simulation, even in a spike or on a slow
    /// link. By default, a run's usual latency is up to 150 ms, and a packet can take seconds.
    ///
    /// Loss, partitions and pauses still delay data for longer.
    ///
    /// # Panics
    /// If `max` is zero.
    pub fn network_latency(&mut self, max: Span) -> &mut Self {
        assert!(max > Span::ZERO, "a bound on latency is at least 1 microsecond");
        self.settings.network_latency = Some(max);
        self
    }

    /// Sets the longest time that an `fsync`, or a stall at a [crash point](Self::crash_points),
    /// takes in a simulation. The default is 50 ms, so that random crashes often interrupt one.
    ///
    /// # Panics
    /// If `max` is zero.
    pub fn disk_latency(&mut self, max: Span) -> &mut Self {
        assert!(max > Span::ZERO, "an `fsync` takes at least 1 microsecond");
        self.settings.disk_latency = max;
        self
    }

    /// Sets how many writes and syncs may fail on each node. The default is 0.
    ///
    /// A write fails with `EIO`, or writes half of its bytes so that the next fails with `ENOSPC`.
    /// A sync fails with `EIO`; its data stays readable, but no later sync makes it durable.
    pub fn disk_errors(&mut self, errors: u8) -> &mut Self {
        self.settings.disk_errors = errors;
        self
    }

    /// Exempts `hosts` from [disk errors](Self::disk_errors).
    ///
    /// # Panics
    /// If a host does not exist.
    pub fn reliable_disks(&mut self, hosts: &[&str]) -> &mut Self {
        self.settings.reliable_disks = hosts.iter().map(|host| self.settings.node(host)).collect();
        self
    }

    /// Starts a new process on one of `hosts` if its process exits after a
    /// [disk error](Self::disk_errors), as a service manager does.
    ///
    /// # Panics
    /// If a host does not exist.
    pub fn restart_after_disk_errors(&mut self, hosts: &[&str]) -> &mut Self {
        self.settings.fail_stop_nodes = hosts.iter().map(|host| self.settings.node(host)).collect();
        self
    }

    /// Sets the time at which wall clocks start, in seconds since 1970. The default is 2024-01-01,
    /// when a certificate that was issued later is not yet valid.
    pub fn start_date(&mut self, unix_seconds: u32) -> &mut Self {
        self.settings.start_date = Some(unix_seconds);
        self
    }

    /// Lets the wall clock of each node be exact, or ahead or behind by `offset`.
    ///
    /// # Panics
    /// If `offset` is more than ten years.
    pub fn clock_offset(&mut self, offset: Span) -> &mut Self {
        assert!(offset <= MAX_CLOCK_ERROR, "a clock offset is at most ten years");
        self.settings.clock_offset = offset;
        self
    }

    /// Lets the clocks and timers of each node be exact, or fast or slow by `ppm` parts per
    /// million. This matters in simulations: a search does not order the timers of different nodes.
    ///
    /// # Panics
    /// If `ppm` is more than 500,000.
    pub fn clock_drift(&mut self, ppm: u32) -> &mut Self {
        assert!(ppm <= MILLION / 2, "a clock drifts by at most 500,000 ppm");
        self.settings.clock_drift = ppm;
        self
    }

    /// Lets the wall clock of each node jump forward or back by `distance`, up to `jumps` times.
    /// The monotonic clock and waits in progress are not affected.
    ///
    /// # Panics
    /// If the jumps add up to more than ten years.
    pub fn clock_jumps(&mut self, jumps: u8, distance: Span) -> &mut Self {
        let total = Span::micros(distance.as_micros().saturating_mul(jumps.into()));
        assert!(total <= MAX_CLOCK_ERROR, "clock jumps add up to at most ten years");
        self.settings.clock_jumps = jumps;
        self.settings.clock_jump = distance;
        self
    }

    /// Lets the processes of `hosts` get `SIGTERM`. One that has not exited after `grace_period` is
    /// killed. Either way, a new process starts, as under a service manager.
    ///
    /// A simulation sends the signal to half of the processes, before the time `until`. A search
    /// sends it at most once to each node.
    ///
    /// # Panics
    /// If a host does not exist, or if `until` is less than 1 ms.
    pub fn sigterm(&mut self, hosts: &[&str], until: Span, grace_period: Span) -> &mut Self {
        assert!(until >= Span::millis(1), "`SIGTERM` needs at least 1 ms in which to arrive");
        self.settings.sigterm_nodes = hosts.iter().map(|host| self.settings.node(host)).collect();
        self.settings.sigterm_until = until;
        self.settings.grace_period = grace_period;
        self
    }

    /// Lets simulated runs share `count` first starts of each node, which they copy instead of
    /// repeating. Use it for a runtime that starts slowly. The default, 0, shares none.
    ///
    /// A start lasts until all threads wait. Random numbers that a program gets in it, such as the
    /// seed of its own generator, then have only `count` different values.
    pub fn snapshots(&mut self, count: u8) -> &mut Self {
        self.settings.snapshots = count;
        self
    }
}

#[doc(hidden)]
impl<P: Program> Process<P> {
    /// Sets how processes start and restart. Each must report its failure as an event.
    pub fn supervise(&mut self, supervision: Supervision) -> &mut Self {
        self.settings.supervision = Some(supervision);
        self
    }

    /// Sets the `longest_fault` of the runtime's profile.
    #[doc(hidden)]
    pub fn longest_fault(&mut self, length: Option<Span>) -> &mut Self {
        self.settings.longest_fault = length;
        self
    }

    /// Makes setup wait until the processes of these hosts have exited with 0.
    #[doc(hidden)]
    pub fn await_jobs(&mut self, hosts: &[&str]) -> &mut Self {
        self.settings.jobs = hosts.iter().map(|host| self.settings.node(host)).collect();
        self
    }

    /// Names the hosts that may be jobs, although setup does not wait for them.
    pub fn suggest_jobs(&mut self, hosts: &[&str]) -> &mut Self {
        self.settings.unawaited_jobs.0 =
            hosts.iter().map(|host| self.settings.node(host)).collect();
        self
    }

    /// Returns each such host that `node` depends on, with the advice to append to a failure of
    /// `node` while that host is running.
    pub fn job_advice(&self, node: NodeId) -> Vec<(NodeId, String)> {
        let advice = |&job| Some((job, self.settings.job_advice(node, |id| id == job)?));
        self.settings.unawaited_jobs.0.iter().filter_map(advice).collect()
    }

    /// Lets `host` start before the healthcheck of its `dependency` has succeeded.
    pub fn await_only_start(&mut self, host: &str, dependency: &str) -> &mut Self {
        let pair = (self.settings.node(host), self.settings.node(dependency));
        self.settings.early_starts.push(pair);
        self
    }

    /// Sets the time after which an attempt of a host's healthcheck is killed.
    pub fn healthcheck_timeout(&mut self, host: &str, timeout: Span) -> &mut Self {
        self.settings.probe_timeouts.push((self.settings.node(host), timeout));
        self
    }

    /// Returns whether lasting refusals and repeated clean exits must be declared. The runs that
    /// earlier releases saved accept both.
    pub fn requires_declarations(&self) -> bool {
        self.settings.model.requires_declarations()
    }

    /// Returns whether lasting refusals count for each key that is free. The runs that earlier
    /// releases saved do not wait for such keys.
    pub fn tracks_free_keys(&self) -> bool {
        self.settings.model.tracks_free_keys()
    }

    /// Returns whether a run can repeat healthchecks. Those that earlier releases saved cannot.
    #[doc(hidden)]
    pub fn can_check_health(&self) -> bool {
        self.settings.model.has_local_healthchecks()
    }
}
