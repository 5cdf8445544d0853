//! The assumptions and bounds that are printed with a verdict, one item per line. Those that no
//! setting changes are only named by topic; `docs/unmodified-programs.md` lists them.

use crate::machine::FALLIBLE_WRITES;
use crate::settings::{Model, Settings};
use crate::wire::WAKEUPS_PER_STEP;

const FIXED: &str = "the model of threads, time, panics, crashes, files and network in \
     docs/unmodified-programs.md#assumptions";
const EXECUTABLES: &str = "executables switch threads only at system calls, and use no `rdrand`: \
     docs/clusters.md#limits";

/// Returns what searches and simulations both assume.
pub(crate) fn shared(settings: &Settings, has_executables: bool) -> String {
    let Settings { sector_size, disk_latency, buffer, snapshots, .. } = settings;
    let mut absent = Vec::new();
    let mut items = Vec::new();
    for (name, bound) in optional_faults(settings) {
        match bound {
            Some(bound) => items.push(format!("{name} {bound}")),
            None => absent.push(name),
        }
    }
    if !absent.is_empty() {
        items.push(format!("no {}", absent.join(", no ")));
    }
    items.push(format!(
        "atomic {sector_size}-byte sectors, simulated syncs of up to {disk_latency}, {buffer}-byte socket buffers"
    ));
    let restrictions = [
        (has_executables, EXECUTABLES),
        (settings.crash_points == 0, "a node crashes only while all its threads wait"),
        (settings.lost_sectors == 0, "each file's writes reach the disk in order"),
        (settings.model == Model::V1, "no thread switch in a spin loop"),
        (*snapshots > 0, &format!("different first starts per node: at most {snapshots}")),
    ];
    items.extend(restrictions.iter().filter(|(holds, _)| *holds).map(|(_, text)| text.to_string()));
    items.push(FIXED.to_string());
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
         a sync can outlast any timer\n\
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
