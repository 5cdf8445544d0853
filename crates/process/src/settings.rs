//! The settings of a [`Process`](crate::Process). They are saved with each counterexample.

use splitbrain::{NodeId, Span, data};

use crate::executable::Uncompared;
use crate::executable::hashes::RealFiles;
use crate::files::Timestamp;
use crate::supervision::{PROBE_TIMEOUT, Service, Supervision};
use crate::versions::Model;

/// What a disk guarantees in a power failure; see
/// [`Process::file_system`](crate::Process::file_system).
#[data(Copy, Saved)]
#[derive(Default)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FileSystem {
    /// Data is durable after a sync of its file, and a name after a sync of its directory.
    #[default]
    Posix,
    /// What ext4, XFS and btrfs have in common. Syncing a file also makes its creation durable,
    /// and `fsync` its renames. Every change is written back after 30 seconds.
    Linux,
}

impl FileSystem {
    /// Returns whether this is [`FileSystem::Posix`].
    pub fn is_posix(&self) -> bool {
        *self == FileSystem::Posix
    }
}

#[data(Saved)]
#[serde(default = "Settings::v1")]
pub(crate) struct Settings {
    pub hosts: Vec<String>,
    pub late_deliveries: u8,
    pub buffer: u32,
    pub cpu_seconds: u32,
    pub model: Model,
    #[serde(skip_serializing_if = "FileSystem::is_posix")]
    pub file_system: FileSystem,
    pub sector_size: usize,
    pub lost_sectors: u8,
    pub crash_points: u8,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest_fault: Option<Span>,
    pub network_latency: Option<Span>,
    pub disk_latency: Span,
    pub disk_errors: u8,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reliable_disks: Vec<NodeId>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fail_stop_nodes: Vec<NodeId>,
    /// The wall clock at the start, in seconds since 1970, unless it is the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_date: Option<u32>,
    pub clock_offset: Span,
    pub clock_drift: u32,
    pub clock_jumps: u8,
    pub clock_jump: Span,
    pub sigterm_nodes: Vec<NodeId>,
    pub sigterm_until: Span,
    pub grace_period: Span,
    pub snapshots: u8,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub supervision: Option<Supervision>,
    /// The hosts that are ready only when their process has exited with 0.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub jobs: Vec<NodeId>,
    /// The hosts that may be jobs too. They affect only messages.
    #[serde(skip)]
    pub unawaited_jobs: Uncompared<Vec<NodeId>>,
    /// Each host that does not wait for the healthcheck of a dependency, with that dependency.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub early_starts: Vec<(NodeId, NodeId)>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub probe_timeouts: Vec<(NodeId, Span)>,
    #[serde(skip_serializing_if = "Uncompared::is_none")]
    pub real_files: Uncompared<Option<RealFiles>>,
}

impl Settings {
    pub fn new(hosts: Vec<String>) -> Settings {
        Settings {
            hosts,
            model: Model::LATEST,
            sector_size: 512,
            lost_sectors: 1,
            crash_points: 8,
            ..Settings::v1()
        }
    }

    /// Returns the values of the settings that a saved file lacks.
    fn v1() -> Settings {
        Settings {
            hosts: Vec::new(),
            late_deliveries: 1,
            buffer: 256 << 10,
            cpu_seconds: 10,
            model: Model::V1,
            file_system: FileSystem::Posix,
            sector_size: 1,
            lost_sectors: 0,
            crash_points: 0,
            longest_fault: None,
            network_latency: None,
            disk_latency: Span::millis(50),
            disk_errors: 0,
            reliable_disks: Vec::new(),
            fail_stop_nodes: Vec::new(),
            start_date: None,
            clock_offset: Span::ZERO,
            clock_drift: 0,
            clock_jumps: 0,
            clock_jump: Span::ZERO,
            real_files: Uncompared(None),
            sigterm_nodes: Vec::new(),
            sigterm_until: Span::ZERO,
            grace_period: Span::ZERO,
            snapshots: 0,
            supervision: None,
            jobs: Vec::new(),
            unawaited_jobs: Uncompared::default(),
            early_starts: Vec::new(),
            probe_timeouts: Vec::new(),
        }
    }

    /// Returns how far the start date is after the default, in microseconds.
    pub fn start_offset(&self) -> i64 {
        self.start_date.map_or(0, |date| (i64::from(date) - Timestamp::START.seconds) * 1_000_000)
    }

    pub fn service(&self, node: NodeId) -> Option<&Service> {
        self.supervision.as_ref()?.services.get(node.index())
    }

    pub fn probe_timeout(&self, node: NodeId) -> Span {
        let own = self.probe_timeouts.iter().find(|(host, _)| *host == node);
        own.map_or(PROBE_TIMEOUT, |(_, timeout)| *timeout)
    }

    /// Returns the advice to append to a failure of `node`, if it has not waited for a job.
    pub fn job_advice(&self, node: NodeId, is_running: impl Fn(NodeId) -> bool) -> Option<String> {
        let mut dependencies = self.service(node)?.depends_on.iter();
        let job = dependencies.find(|id| self.unawaited_jobs.0.contains(id) && is_running(**id))?;
        let (name, condition) = (&self.hosts[job.index()], "service_completed_successfully");
        Some(format!(
            "; if {name} must finish first, write depends_on.{name}.condition = {condition:?}"
        ))
    }

    /// Returns the node with this name, and panics if there is none.
    #[track_caller]
    pub fn node(&self, host: &str) -> NodeId {
        let Some(index) = self.hosts.iter().position(|name| name == host) else {
            panic!("there is no host `{host}`, only {}", self.hosts.join(", "))
        };
        NodeId(index as u8)
    }

    /// Returns these settings with the model and the search bounds of `saved`.
    pub fn with_choices_like(&self, saved: &Settings) -> Settings {
        let Settings { model, late_deliveries, lost_sectors, crash_points, .. } = *saved;
        let Settings { reliable_disks, fail_stop_nodes, .. } =
            if model.exempts_nodes() { self } else { saved }.clone();
        let sector_size = if model.has_sectors() { self.sector_size } else { saved.sector_size };
        Settings {
            model,
            late_deliveries,
            lost_sectors,
            crash_points,
            sector_size,
            longest_fault: self.longest_fault.filter(|_| model.has_long_faults()),
            reliable_disks,
            fail_stop_nodes,
            jobs: if model.awaits_jobs() { self.jobs.clone() } else { Vec::new() },
            ..self.clone()
        }
    }
}
