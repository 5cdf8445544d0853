//! The files of `/etc`, `/proc` and `/sys` that runtimes need. They describe the simulated machine.

use std::collections::BTreeMap;

use splitbrain::NodeId;

use crate::kernel::Kernel;
use crate::kernel::pipes::MAX_PIPE_SIZE;
use crate::kernel::regions::STACK;
use crate::packet::address;

/// The machine has no swap, huge pages, NUMA nodes or control groups.
const CONSTANTS: &[(&str, &str)] = &[
    ("/etc/group", "root:x:0:\nuser:x:1000:\nnogroup:x:65534:"),
    (
        "/etc/passwd",
        "root:x:0:0::/root:/bin/sh\nuser:x:1000:1000::/:/bin/sh\nnobody:x:65534:65534::/:/bin/false",
    ),
    ("/proc/diskstats", " 254       0 vda 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0"),
    ("/proc/filesystems", "nodev\tsysfs\nnodev\ttmpfs\nnodev\tproc\n\text4"),
    ("/proc/swaps", "Filename\tType\tSize\tUsed\tPriority"),
    ("/proc/sys/fs/file-max", "1048576"),
    ("/proc/sys/fs/nr_open", "1048576"),
    ("/proc/sys/kernel/cap_last_cap", "40"),
    ("/proc/sys/kernel/core_pattern", "core"),
    ("/proc/sys/kernel/ngroups_max", "65536"),
    ("/proc/sys/kernel/osrelease", "6.1.0"),
    ("/proc/sys/kernel/ostype", "Linux"),
    ("/proc/sys/kernel/pid_max", "4194304"),
    ("/proc/sys/kernel/threads-max", "65536"),
    ("/proc/sys/net/core/somaxconn", "4096"),
    ("/proc/sys/net/ipv4/ip_local_port_range", "32768\t60999"),
    ("/proc/sys/net/ipv4/tcp_fastopen", "1"),
    ("/proc/sys/vm/max_map_count", "262144"),
    ("/proc/sys/vm/mmap_min_addr", "65536"),
    ("/proc/sys/vm/overcommit_memory", "1"),
    ("/proc/sys/vm/swappiness", "0"),
    ("/proc/sys/vm/zone_reclaim_mode", "0"),
    ("/proc/version", "Linux version 6.1.0 (splitbrain) #1 SMP"),
    ("/proc/vmstat", "nr_free_pages 1048576\npgpgin 0\npgpgout 0\npswpin 0\npswpout 0\npgfault 0"),
    ("/sys/devices/system/cpu/kernel_max", "63"),
    ("/sys/devices/system/cpu/present", "0-1"),
    ("/sys/kernel/mm/transparent_hugepage/defrag", "always defer defer+madvise madvise [never]"),
    ("/sys/kernel/mm/transparent_hugepage/enabled", "always madvise [never]"),
];
/// The lines of `/proc/meminfo`, in GiB. They agree with `sysinfo`.
const MEMORY: [(&str, u64); 14] = [
    ("MemTotal", 8),
    ("MemFree", 4),
    ("MemAvailable", 4),
    ("Buffers", 0),
    ("Cached", 0),
    ("SwapCached", 0),
    ("Active", 4),
    ("Inactive", 0),
    ("SwapTotal", 0),
    ("SwapFree", 0),
    ("Dirty", 0),
    ("Shmem", 0),
    ("Slab", 0),
    ("SReclaimable", 0),
];

impl Kernel {
    pub(in crate::kernel) fn generated_files(&self) -> BTreeMap<String, String> {
        let mut hosts = "127.0.0.1 localhost\n".to_string();
        if self.model.has_ipv6_localhost() {
            hosts += "::1 localhost ip6-localhost ip6-loopback\n";
        }
        for (index, name) in self.names.iter().enumerate() {
            hosts += &format!("{} {name}\n", address(NodeId::at(index)));
        }
        let resolver = if self.model.lists_all_addresses() { "multi on\n" } else { "" };
        // glibc finds the stack of the first thread here.
        let maps = format!("{:x}-{:x} rw-p 00000000 00:00 0 [stack]\n", STACK.start, STACK.end);
        let files = [
            ("/etc/group", "user:x:1000:\n".into()),
            ("/etc/host.conf", resolver.into()),
            ("/etc/hostname", format!("{}\n", self.names[self.me.index()])),
            ("/etc/hosts", hosts),
            ("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n".into()),
            ("/etc/passwd", "user:x:1000:1000::/:/bin/sh\n".into()),
            ("/etc/resolv.conf", String::new()),
            ("/etc/timezone", "UTC\n".into()),
            ("/proc/self/maps", maps),
            ("/sys/devices/system/cpu/online", "0-1\n".into()),
            ("/sys/devices/system/cpu/possible", "0-1\n".into()),
        ];
        let mut files = BTreeMap::from(files.map(|(path, text)| (path.to_string(), text)));
        if self.model.has_kernel_files() {
            files.remove("/proc/self/maps");
            files.extend(self.machine_files());
        }
        if self.model.has_interfaces() {
            files.extend(self.interface_files());
        }
        files
    }

    fn machine_files(&self) -> Vec<(String, String)> {
        let mut files = Vec::new();
        let mut add = |path: &str, text: &str| files.push((path.into(), format!("{text}\n")));
        CONSTANTS.iter().for_each(|(path, text)| add(path, text));
        add("/proc/sys/kernel/hostname", &self.names[self.me.index()]);
        add("/proc/sys/fs/pipe-max-size", &MAX_PIPE_SIZE.to_string());
        let memory =
            MEMORY.map(|(name, gib)| format!("{:<16}{:>8} kB", format!("{name}:"), gib << 20));
        add("/proc/meminfo", &memory.join("\n"));
        add("/proc/cpuinfo", &[0, 1].map(processor).join("\n"));
        for (core, mask) in [("0", "1"), ("1", "2")] {
            let topology = format!("/sys/devices/system/cpu/cpu{core}/topology");
            add(&format!("{topology}/core_id"), core);
            add(&format!("{topology}/thread_siblings_list"), core);
            add(&format!("{topology}/core_siblings_list"), "0-1");
            add(&format!("{topology}/thread_siblings"), mask);
            add(&format!("{topology}/core_siblings"), "3");
            add(&format!("{topology}/physical_package_id"), "0");
        }
        files
    }
}

/// Describes a core with the features of x86-64-v2.
fn processor(core: u8) -> String {
    format!(
        "processor\t: {core}\nvendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 44\n\
         model name\t: Simulated x86-64 processor\nstepping\t: 1\ncpu MHz\t\t: 1000.000\n\
         cache size\t: 8192 KB\nphysical id\t: 0\nsiblings\t: 2\ncore id\t\t: {core}\n\
         cpu cores\t: 2\nflags\t\t: fpu tsc cx8 cmov clflush mmx fxsr sse sse2 syscall nx rdtscp lm \
         constant_tsc pni ssse3 cx16 sse4_1 sse4_2 popcnt lahf_lm\nbogomips\t: 2000.00\n\
         clflush size\t: 64\ncache_alignment\t: 64\n"
    )
}
