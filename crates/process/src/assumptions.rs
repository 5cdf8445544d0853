//! The assumptions and bounds that are printed with a verdict. `docs/unmodified-programs.md`
//! explains each item.

use crate::settings::{Model, Settings};
use crate::wire::WAKEUPS_PER_STEP;

const PROCESS: &str = "(process) all nodes first start at once; a constant pid; no signals or \
     descriptor limits; a fallback for optional calls, such as `splice` and `copy_file_range`";
const PANICS: &str = "(panics) caught ones count; `resume_unwind` and the main thread's \
     thread-local destructors do not; a panic hook calls the one it took";
const NETWORK: &str = "(network) no keepalive, TCP timeout, MTU or ICMP errors; a reset discards no written data; \
     `SO_REUSEADDR` on every TCP socket; unlimited accept queues; a waiting reader runs at once; \
     any write to a nearly full pipe may be split; no Nagle delay, coalesced datagrams or congestion \
     marks; no `EINTR` after a pause; a host name always resolves at once, to one address";

/// Returns what searches and simulations both assume, by topic.
pub(crate) fn shared(settings: &Settings) -> String {
    let topics = [
        &threads(settings),
        &time(settings),
        PROCESS,
        PANICS,
        &crashes(settings),
        &files(settings),
        NETWORK,
    ];
    let bytes = settings.buffer;
    format!("{}; buffers of {bytes} bytes despite `SO_SNDBUF` and `SO_RCVBUF`", topics.join(". "))
}

fn threads(settings: &Settings) -> String {
    let spins = match settings.model {
        Model::V1 => ", even in a spin loop",
        Model::V2 => " and in spin loops, which count as waiting",
    };
    format!(
        "(threads) switches only at system calls{spins}; instant computing, except in busy loops"
    )
}

fn time(settings: &Settings) -> String {
    let Settings { clock_offset, clock_drift, clock_jumps, clock_jump, .. } = *settings;
    let faults = match (clock_offset.as_micros(), clock_drift, clock_jumps) {
        (0, 0, 0) => "no clock offset, drift or jumps".to_string(),
        _ => format!(
            "a clock offset of 0 or ±{clock_offset}; a drift of 0 or ±{clock_drift} ppm; jumps of \
             ±{clock_jump} per node: at most {clock_jumps}, which affect no wait in progress"
        ),
    };
    format!("(time) {faults}; no direct `rdtsc`, `rdrand` or vDSO")
}

fn crashes(settings: &Settings) -> String {
    let points = match settings.crash_points {
        0 => "a node crashes only while all its threads wait",
        _ => "none within a system call, or between consecutive stores, log lines or events",
    };
    format!(
        "(crashes) {points}; a killed node is silent until it restarts, then refuses connections \
         until its process starts; peers notice a wipe only by sending"
    )
}

fn files(settings: &Settings) -> String {
    let Settings { sector_size, disk_latency, .. } = settings;
    let errors = match settings.disk_errors {
        0 => "no disk errors or full disks".to_string(),
        errors => format!("disk errors per node: at most {errors}, only from writes and syncs"),
    };
    let ordered = match settings.lost_sectors {
        0 => "directory changes, and each file's writes, reach the disk in order",
        _ => "directory changes reach the disk in order, and a truncation before later writes",
    };
    format!(
        "(files) {errors}; atomic {sector_size}-byte sectors, which are zeros \
         until written; {ordered}; any sync covers its whole file, and is simulated with a latency \
         of up to {disk_latency}; a durable /tmp; constant permissions and timestamps; no /proc or \
         /sys, and few devices; no `SIGBUS` past the end of a mapped file"
    )
}

/// Returns what a search leaves out.
pub(crate) fn search_bounds(settings: &Settings) -> String {
    let Settings { late_deliveries, lost_sectors, crash_points, .. } = settings;
    format!(
        "a wiped node reuses the identities of its connections; \
         one order of threads, tasks, `select!` branches and directory entries; \
         one sequence of random numbers; no split reads or writes; writes of different steps \
         are never merged for a waiting reader; no retransmission of a dropped segment; \
         writes torn only in the middle; sectors or lengths lost out of order per power failure: \
         at most {lost_sectors}, each the first, middle or last of a write, with no torn write \
         and no last writes lost in other files; \
         crash points before the outputs of a step: at most {crash_points}; a timeout \
         covers up to {WAKEUPS_PER_STEP} wake-ups that have no effect; a node's clock advances \
         only by its own timers; late deliveries per process: at most {late_deliveries}, \
         each 1 ms before a wake-up"
    )
}
