//! Measures memory through `/proc`. Control groups and resource limits (`ulimit -v`, `ulimit -d`)
//! may allow less than the machine has.

use std::fs::read_to_string;
use std::path::Path;

pub(super) fn resident() -> Option<u64> {
    kilobytes("/proc/self/status", "VmRSS:")
}

pub(super) fn resident_of(pid: u32) -> Option<u64> {
    kilobytes(&format!("/proc/{pid}/status"), "VmRSS:")
}

/// Like [`resident_of`], but divides each shared page among the processes that have it.
pub(super) fn share_of(pid: u32) -> Option<u64> {
    kilobytes(&format!("/proc/{pid}/smaps_rollup"), "Pss:")
}

/// Returns the memory that the machine and the control groups of this process leave.
pub(super) fn available() -> Option<u64> {
    let machine = kilobytes("/proc/meminfo", "MemAvailable:")?;
    let granted = cgroup_headroom(Path::new("/sys/fs/cgroup"), &own_file("cgroup"));
    Some(machine.min(granted.unwrap_or(u64::MAX)))
}

/// Returns how much this process may grow with this many `threads`, if it has a limit of its own.
pub(super) fn growth_limit(threads: usize) -> Option<u64> {
    usable_under_rlimits(&own_file("limits"), &own_file("status"), threads as u64)
}

/// Returns how many threads this process can afford on this many `cores`.
pub(super) fn threads(cores: usize) -> usize {
    threads_under_rlimits(&own_file("limits"), cores)
}

fn own_file(name: &str) -> String {
    read_to_string(Path::new("/proc/self").join(name)).unwrap_or_default()
}

/// The address space that a thread reserves: its stack, and an arena of glibc's allocator.
const RESERVED_PER_THREAD: u64 = (8 + 64) << 20;

/// Returns `cores`, unless that many threads would reserve a quarter of a soft resource limit.
fn threads_under_rlimits(limits: &str, cores: usize) -> usize {
    let is_tight = |name| {
        number_after(limits, name)
            .is_some_and(|limit| limit / 4 < cores as u64 * RESERVED_PER_THREAD)
    };
    if is_tight("Max address space") || is_tight("Max data size") { 1 } else { cores }
}

/// Returns how much resident memory can be added under the soft resource limits, given the text of
/// `/proc/self/limits` and `/proc/self/status`.
fn usable_under_rlimits(limits: &str, status: &str, cores: u64) -> Option<u64> {
    let left = |limit: &str, used: &str| {
        let used = number_after(status, used).unwrap_or(0) * 1_024;
        Some(number_after(limits, limit)?.saturating_sub(used))
    };
    // There may be a thread for each core, one for signals, and the watchdog.
    let without_threads = |left: u64| left - ((cores + 2) * RESERVED_PER_THREAD).min(left / 2);
    let addresses = left("Max address space", "VmSize:").map(without_threads);
    let min = addresses.into_iter().chain(left("Max data size", "VmData:")).min()?;
    // A vector reserves up to twice what it holds, and the limit is checked only now and then.
    Some(min / 5 * 2)
}

fn kilobytes(file: &str, name: &str) -> Option<u64> {
    let text = read_to_string(file).ok()?;
    number_after(&text, name).map(|kilobytes| kilobytes * 1_024)
}

/// Returns the number after `name` on the line that starts with it.
fn number_after(text: &str, name: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}

/// Returns the least memory left in any of the process's control groups or their ancestors, given
/// the text of `/proc/self/cgroup`. The page cache does not count as used, except for shared memory
/// and tmpfs, which the kernel cannot drop.
fn cgroup_headroom(root: &Path, groups: &str) -> Option<u64> {
    let min = |line: &str| {
        let mut parts = line.splitn(3, ':').skip(1);
        let controllers = parts.next()?;
        let group = parts.next()?;
        let (folder, limits, used): (_, &[&str], _) = match controllers {
            // Above `memory.high`, the kernel throttles the process until it nearly stands still.
            "" => (root.to_path_buf(), &["memory.max", "memory.high"], ["anon ", "shmem "]),
            _ if controllers.split(',').any(|one| one == "memory") => {
                (root.join("memory"), &["memory.limit_in_bytes"], ["total_rss ", "total_shmem "])
            }
            _ => return None,
        };
        // Inside a container the group may be there under a shorter path, or as the root itself.
        let ancestors = Path::new(group.trim_start_matches('/')).ancestors();
        let left = ancestors.filter_map(|group| {
            let read = |file| read_to_string(folder.join(group).join(file)).unwrap_or_default();
            let counts = read("memory.stat");
            // In version 1, this is the limit of an ancestor, even of one that a container cannot see.
            let inherited = number_after(&counts, "hierarchical_memory_limit ");
            let own = limits.iter().filter_map(|file| read(file).trim().parse().ok());
            let used: u64 = used.iter().filter_map(|name| number_after(&counts, name)).sum();
            Some(own.chain(inherited).min()?.saturating_sub(used))
        });
        left.min()
    };
    groups.lines().filter_map(min).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tightest_cgroup_applies_excluding_page_cache() {
        let root = tempfile::tempdir().expect("a folder");
        let write = |file: &str, text: &str| {
            let path = root.path().join(file);
            std::fs::create_dir_all(path.parent().expect("a folder")).expect("made");
            std::fs::write(path, text).expect("written");
        };
        write("memory.max", "max\n");
        write("a.slice/memory.max", "5000\n");
        write("a.slice/memory.stat", "anon 1000\nfile 3900\n");
        write("a.slice/b.service/memory.max", "9000\n");
        write("a.slice/b.service/memory.stat", "anon 900\nfile 8000\n");
        write("memory/memory.limit_in_bytes", "700\n");
        write("memory/memory.stat", "rss 50\ntotal_rss 100\n");
        write("high/memory.max", "max\n");
        write("high/memory.high", "3000\n");
        write("shared/memory.max", "3000\n");
        write("shared/memory.high", "max\n");
        write("shared/memory.stat", "anon 100\nfile 2500\nshmem_thp 1\nshmem 2000\n");
        write("memory/inner/memory.limit_in_bytes", "9223372036854771712\n");
        write("memory/inner/memory.stat", "hierarchical_memory_limit 500\ntotal_shmem 20\n");
        for (groups, left) in [
            ("0::/high\n", Some(3_000)),
            ("0::/shared\n", Some(900)),
            ("4:memory:/inner\n", Some(480)),
            ("0::/a.slice/b.service\n", Some(4_000)),
            ("0::/\n", None),
            // A container sees the host's path to its group.
            ("4:cpu,memory:/docker/abc\n3:pids:/\n0::/\n", Some(600)),
            ("3:pids:/a.slice\n", None),
            ("", None),
        ] {
            assert_eq!(cgroup_headroom(root.path(), groups), left, "{groups}");
        }
    }

    #[test]
    fn the_tighter_rlimit_applies_minus_mapped_memory() {
        let usable = |addresses: &str, data: &str, cores| {
            let limits = format!(
                "Max data size  {data}  unlimited  bytes\nMax address space  {addresses}  unlimited  bytes"
            );
            let status = "VmSize:\t 102400 kB\nVmData:\t 10240 kB\n";
            usable_under_rlimits(&limits, status, cores).map(|bytes| bytes >> 20)
        };
        let mebibytes = |number: u64| (number << 20).to_string();
        assert_eq!(usable("unlimited", "unlimited", 2), None);
        assert_eq!(usable(&mebibytes(888), "unlimited", 2), Some(200));
        assert_eq!(usable(&mebibytes(1_100), "unlimited", 64), Some(200));
        assert_eq!(usable(&mebibytes(798), &mebibytes(110), 2), Some(40));
        assert_eq!(usable(&mebibytes(50), "unlimited", 2), Some(0));
    }

    #[test]
    fn a_tight_resource_limit_leaves_one_thread() {
        let threads = |limit: &str, bytes: &str| {
            threads_under_rlimits(&format!("{limit}  {bytes}  unlimited  bytes"), 16)
        };
        for limit in ["Max data size", "Max address space"] {
            assert_eq!(threads(limit, "unlimited"), 16);
            assert_eq!(threads(limit, "8000000000"), 16);
            assert_eq!(threads(limit, "2000000000"), 1);
        }
    }
}
