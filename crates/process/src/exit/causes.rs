//! Decides which refusals may have caused the failure of an executable.

use std::collections::BTreeSet;
use std::path::Path;

use crate::executable::launch::is_kernel_path;
use crate::refusal::{Refusal, Refused, Runtime};

/// The most system calls in which a program reports an error and exits.
const EXIT_CALLS: u64 = 1000;
/// How long that may take, in microseconds. The JVM first waits for its threads.
const EXIT_MICROS: u64 = 250_000;
const JVM_EXIT_MICROS: u64 = 1_000_000;
/// The starts of paths that common runtimes and libraries look for, and do without.
const OPTIONAL_PATHS: &[&str] = &[
    "/dev/log",
    "/dev/tty",
    "/etc/gai.conf",
    "/etc/gnutls",
    "/etc/inputrc",
    "/etc/ld.so.",
    "/etc/locale",
    "/etc/localtime",
    "/etc/magic",
    "/etc/mime.types",
    "/etc/os-release",
    "/etc/pki",
    "/etc/selinux",
    "/etc/ssl/cert",
    "/etc/ssl/openssl.cnf",
    "/proc/filesystems",
    "/proc/mounts",
    "/proc/self/auxv",
    "/proc/self/cgroup",
    "/proc/self/fd",
    "/proc/self/mountinfo",
    "/proc/sys/",
    "/sys/devices/system/",
    "/sys/fs/",
    "/sys/kernel/mm/",
    "/var/lib/gems",
    "/var/tmp",
];
/// Likewise, the system calls.
const OPTIONAL_CALLS: &[&str] =
    &["clone3", "epoll_pwait2", "get_mempolicy", "membarrier", "openat2", "pkey_alloc", "rseq"];
/// Likewise, the `prctl` operations.
const OPTIONAL_PRCTLS: [&str; 1] = ["`PR_GET_AUXV`"];

/// Returns the possible causes, latest first. `log` has the lines of the last step.
///
/// A refusal is one if the node was starting, or failed right after it. A probe that programs
/// tolerate, or that this node has `survived`, is one only if the program has also complained.
pub(super) fn find<'a>(
    refusals: &'a [Refusal],
    is_starting: bool,
    survived: &BTreeSet<Refused>,
    log: &[&str],
) -> Vec<&'a Refused> {
    let mut causes: Vec<&Refused> = Vec::new();
    for refusal @ Refusal { what, .. } in refusals.iter().rev() {
        // An error text that several refusals share belongs to the latest.
        let symptoms = what.symptoms();
        let is_logged = log.iter().any(|line| symptoms.iter().any(|text| line.contains(text)))
            && causes.iter().all(|later| later.symptoms() != symptoms);
        let is_harmless = is_routine(refusal) || survived.contains(what);
        if (is_starting || is_last(refusal))
            && (is_logged || !is_harmless)
            && exists(what, is_logged)
        {
            causes.push(what);
        }
    }
    causes
}

/// Returns whether the node has done nothing since the refusal but fail.
fn is_last(refusal: &Refusal) -> bool {
    let max_wait = if refusal.runtime == Runtime::Jvm { JVM_EXIT_MICROS } else { EXIT_MICROS };
    !refusal.has_read_since && refusal.calls_since <= EXIT_CALLS && refusal.micros_since <= max_wait
}

/// Returns whether common runtimes make this probe whatever the program does.
fn is_routine(Refusal { what, runtime, has_resolved_since, .. }: &Refusal) -> bool {
    match what {
        Refused::Path(path) => {
            OPTIONAL_PATHS.iter().any(|start| path.starts_with(start))
                || is_kernel_path(path) && matches!(runtime, Runtime::Jvm | Runtime::Node)
                || path.strip_prefix("/proc/").is_some_and(|pid| pid.starts_with(char::is_numeric))
        }
        Refused::Call(name) => {
            OPTIONAL_CALLS.contains(&name.as_str())
                || name == "io_uring_setup" && *runtime == Runtime::Node
        }
        Refused::Prctl(operation) => OPTIONAL_PRCTLS.contains(&operation.as_str()),
        Refused::Privilege(_) => true,
        // glibc's `getaddrinfo` asks for the interfaces, and then goes on.
        Refused::Netlink => *runtime != Runtime::Go && *has_resolved_since,
        Refused::AddressHint => *runtime != Runtime::Other,
        Refused::Reservation(_) | Refused::Address => false,
        // `syslog` opens a Unix datagram socket.
        Refused::UnixDatagrams | Refused::Option(_) => true,
    }
}

/// Returns whether the program would have got what it asked for on this machine.
fn exists(what: &Refused, is_logged: bool) -> bool {
    match what {
        Refused::Path(path) if is_kernel_path(path) => is_logged || Path::new(path).exists(),
        Refused::Path(path) => Path::new(path).is_file() || Path::new(path).is_dir(),
        _ => true,
    }
}
