//! Recognizes the results of a guest's calls that Linux would not have given.

use libc::*;

use crate::kernel::Kernel;
use crate::kernel::regions::{MAPPABLE, VDSO};
use crate::refusal::Refused;

/// The end of a process's addresses on Linux.
const LINUX_END: usize = 1 << 47;
#[rustfmt::skip]
const PRIVILEGED_CALLS: &[c_long] = &[
    SYS_setuid, SYS_setgid, SYS_setreuid, SYS_setregid, SYS_setresuid, SYS_setresgid, SYS_setgroups,
    SYS_capset, SYS_sched_setscheduler, SYS_sched_setattr, SYS_clock_settime, SYS_settimeofday,
    SYS_adjtimex, SYS_clock_adjtime, SYS_chown, SYS_fchown, SYS_lchown, SYS_fchownat, SYS_mknod,
    SYS_mknodat, SYS_chroot,
];

pub(super) fn note_call(
    kernel: &mut Kernel,
    number: c_long,
    arguments: [usize; 6],
    result: Result<usize, i32>,
) {
    kernel.refusals.count_call();
    if let Some(what) = refused(number, arguments, result.err()) {
        kernel.note_refusal(what);
    }
}

fn refused(number: c_long, arguments: [usize; 6], error: Option<i32>) -> Option<Refused> {
    if number == SYS_mmap {
        return refused_mapping(arguments, error);
    }
    let name = || syscalls::Sysno::new(number as usize).map(|call| call.name().to_string());
    match (number, error?) {
        (_, ENOSYS) => name().map(Refused::Call),
        (_, EPERM) if PRIVILEGED_CALLS.contains(&number) => name().map(Refused::Privilege),
        // Tools that list or copy files ask for ACLs and security labels.
        (SYS_setxattr..=SYS_fremovexattr, EOPNOTSUPP) => name().map(Refused::Option),
        _ => None,
    }
}

fn refused_mapping(
    [address, length, protection, flags, ..]: [usize; 6],
    error: Option<i32>,
) -> Option<Refused> {
    let has = |flag| flags as i32 & flag != 0;
    let is_outside = [VDSO.start + 1..VDSO.end, MAPPABLE.end + 1..LINUX_END]
        .iter()
        .any(|range| range.contains(&address.saturating_add(length)));
    // Linux does not commit terabytes either, so a `malloc` of a garbage length is a bug.
    let commits = protection as i32 & PROT_WRITE != 0 && !has(MAP_NORESERVE | MAP_SHARED);
    match error {
        None if is_outside => Some(Refused::AddressHint),
        Some(ENOMEM) if has(MAP_HUGETLB) => None,
        Some(ENOMEM) if has(MAP_FIXED | MAP_FIXED_NOREPLACE) => {
            is_outside.then_some(Refused::Address)
        }
        Some(ENOMEM) if length < LINUX_END && !commits => Some(Refused::Reservation(length)),
        _ => None,
    }
}
