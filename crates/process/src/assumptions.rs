//! The assumptions and bounds that are printed with a verdict, one item per line. Those of the
//! default settings are left to `docs/unmodified-programs.md`, except for those that hide
//! common bugs.

use crate::machine::FALLIBLE_WRITES;
use crate::settings::Settings;
use crate::wire::WAKEUPS_PER_STEP;

const LINKED: &str = "the simulated kernel of docs/unmodified-programs.md#assumptions";
const EXECUTABLES: &str = "the simulated kernel of docs/clusters.md#limits";

/// Returns what searches and simulations both assume.
pub(crate) fn shared(settings: &Settings, has_executables: bool) -> String {
    let Settings { sector_size, disk_latency, buffer, snapshots, file_system, .. } = settings;
    let default = Settings::new(Vec::new());
    let faults = optional_faults(settings).into_iter();
    let mut items =
        Vec::from_iter(faults.filter_map(|(name, bound)| Some(format!("{name} {}", bound?))));
    // Scenarios without crashes have no crash points.
    if settings.crash_points > 0 || *sector_size != default.sector_size || !file_system.is_posix() {
        let standard = if file_system.is_posix() { "POSIX" } else { "ext4, XFS and btrfs" };
        items.push(format!(
            "the durability of {standard}, atomic {sector_size}-byte sectors, simulated syncs of \
             up to {disk_latency}"
        ));
    }
    let loses_memory = settings.model.has_volatile_files()
        && (settings.crash_points > 0 || !settings.sigterm_nodes.is_empty());
    let restrictions = [
        (settings.crash_points == 0, "a node crashes only while all its threads wait"),
        (settings.lost_sectors == 0, "each file's writes reach the disk in order"),
        (!settings.model.interrupts_spins(), "no thread switch in a spin loop"),
        (has_executables, "threads and processes switch only at system calls"),
        (has_executables && loses_memory, "a kill clears /dev/shm and System V objects"),
        (*buffer != default.buffer, &format!("{buffer}-byte socket buffers")),
        (*snapshots > 0, &format!("different first starts per server: at most {snapshots}")),
    ];
    items.extend(restrictions.iter().filter(|(holds, _)| *holds).map(|(_, text)| text.to_string()));
    items.push(if has_executables { EXECUTABLES } else { LINKED }.to_string());
    items.join("\n")
}

/// Returns the faults that a setting enables, each with its bound if it is enabled.
fn optional_faults(settings: &Settings) -> [(&'static str, Option<String>); 3] {
    let Settings { clock_offset, clock_drift, clock_jumps, clock_jump, .. } = *settings;
    let Settings { disk_errors, sigterm_until, grace_period, .. } = *settings;
    let disk = (disk_errors > 0).then(|| format!("per node: at most {disk_errors}, simulated in the first {FALLIBLE_WRITES} writes of a step"));
    let clock = ((clock_offset.as_micros(), clock_drift, clock_jumps) != (0, 0, 0)).then(|| {
        format!(
            "per node: an offset of 0 or ±{clock_offset}, a drift of 0 or ±{clock_drift} ppm, at \
             most {clock_jumps} × a jump of ±{clock_jump} while all threads wait"
        )
    });
    let hosts =
        settings.sigterm_nodes.iter().filter_map(|node| settings.hosts.get(node.index()).cloned());
    let hosts = Vec::from_iter(hosts).join(", ");
    let sigterm = (!hosts.is_empty())
        .then(|| format!("for {hosts} until {sigterm_until}, and a kill {grace_period} later"));
    [("disk errors", disk), ("clock faults", clock), ("SIGTERM", sigterm)]
}

/// Returns what a search leaves out.
pub(crate) fn search_bounds(settings: &Settings) -> String {
    let Settings { late_deliveries, lost_sectors, crash_points, .. } = settings;
    let mut bounds = format!(
        "one order of threads, tasks, `select!` branches and directory entries; \
         one sequence of random numbers\n\
         no split reads or writes; writes of different steps are never merged for a waiting reader\n\
         no retransmission of a dropped segment; a wiped node reuses the identities of its \
         connections\n\
         sectors or lengths lost out of order per power failure: at most {lost_sectors}, each the \
         first, middle or last of a write\n\
         with such a loss, no torn write and no last writes lost in other files; writes torn only \
         in the middle\n\
         a sync can outlast any timer; no TCP keepalive or user timeout\n\
         crash points before the outputs of a step: at most {crash_points}\n\
         late deliveries per process: at most {late_deliveries}, each 1 ms before a wake-up\n\
         a timeout covers up to {WAKEUPS_PER_STEP} wake-ups that have no effect; a node's clock \
         advances only by its own timers"
    );
    if !settings.sigterm_nodes.is_empty() {
        bounds += "\nSIGTERM at most once per node, with no late deliveries in the grace period";
    }
    bounds
}
