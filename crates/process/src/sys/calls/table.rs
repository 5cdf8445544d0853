//! The table of system calls. A call without a row is unsupported.
//!
//! A row has the call, its [`Callers`], its [`Handler`] and any [`Flags`]. With `if`, it applies
//! only to the kernel versions that have that [predicate](crate::versions). The first match counts.

use libc::*;

use super::handler::Handler;
use super::xattrs::{DESCRIPTOR, LINK, PATH};
use super::*;
use crate::kernel::unsupported;
use crate::sys::guest::{self, SYS_START};
use crate::sys::spin::SYS_SPIN;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Callers {
    Executables,
    /// Rust services, which are linked with the test program.
    Services,
    Both,
}

pub(super) type Flags = u8;
/// The call may block on the descriptor in its first argument, and keeps its description open.
pub(super) const HOLDS_DESCRIPTOR: Flags = 1;
/// A signal ends the call with `EINTR`, even with `SA_RESTART`.
pub(super) const NEVER_RESTARTS: Flags = 2;
/// The call reads a clock, as an allocator may do while the kernel is borrowed.
pub(super) const READS_CLOCK: Flags = 4;
/// The call may come from an allocator, so it never pauses a busy thread.
pub(super) const UNCOUNTED: Flags = 8;
/// The call needs a free descriptor below `RLIMIT_NOFILE`, and otherwise has no effect.
pub(super) const OPENS: Flags = 16;

type Entry = fn(&Request, Option<&mut Context<'_>>) -> Outcome;

macro_rules! table {
    ($($call:pat, $callers:ident $(if $version:ident)?, $handler:path $(, $flags:expr)?;)*) => {
        pub(super) fn find(number: c_long, caller: Callers) -> (Entry, Flags) {
            match number {
                $($call if (Callers::$callers == Callers::Both || Callers::$callers == caller)
                    $(&& node::with_kernel(|kernel| kernel.model.$version()))? =>
                {
                    (|request, context| Handler::run($handler, request, context), 0 $(| $flags)?)
                })*
                _ => (|request, _| unknown(request.number), 0),
            }
        }
    };
}

table! {
    // Descriptors.
    SYS_read, Both, descriptors::read, HOLDS_DESCRIPTOR;
    SYS_write, Both, descriptors::write, HOLDS_DESCRIPTOR;
    SYS_readv, Both, descriptors::readv, HOLDS_DESCRIPTOR;
    SYS_writev, Both, descriptors::writev, HOLDS_DESCRIPTOR;
    SYS_close, Both, descriptors::close;
    SYS_close_range, Both, descriptors::close_range;
    SYS_dup, Both, descriptors::dup, OPENS;
    SYS_dup2, Both, descriptors::dup2;
    SYS_dup3, Both, descriptors::dup3;
    SYS_pipe, Both, descriptors::pipe, OPENS;
    SYS_pipe2, Both, descriptors::pipe2, OPENS;
    SYS_eventfd, Both, descriptors::eventfd, OPENS;
    SYS_eventfd2, Both, descriptors::eventfd2, OPENS;
    SYS_fcntl, Both, descriptors::fcntl, HOLDS_DESCRIPTOR;
    SYS_ioctl, Both, descriptors::ioctl;

    // The contents of files.
    SYS_open, Both, files::open, OPENS;
    SYS_openat, Both, files::openat, OPENS;
    SYS_creat, Both, files::creat, OPENS;
    SYS_pread64, Both, files::pread64;
    SYS_pwrite64, Both, files::pwrite64;
    SYS_preadv, Both, files::preadv;
    SYS_pwritev, Both, files::pwritev;
    SYS_preadv2, Both, files::preadv2, HOLDS_DESCRIPTOR;
    SYS_pwritev2, Both, files::pwritev2, HOLDS_DESCRIPTOR;
    SYS_tee, Both, files::tee, HOLDS_DESCRIPTOR;
    SYS_sendfile, Both, files::sendfile, HOLDS_DESCRIPTOR;
    SYS_lseek, Both, files::lseek;
    SYS_sync, Both, files::sync;
    SYS_syncfs, Both, files::syncfs;
    SYS_fsync, Both, files::fsync;
    SYS_fdatasync, Both, files::fdatasync;
    SYS_truncate, Both, files::truncate;
    SYS_ftruncate, Both, files::ftruncate;
    SYS_fallocate, Both, files::fallocate;
    SYS_fadvise64, Both, files::fadvise64;
    SYS_readahead, Both, files::readahead;
    SYS_sync_file_range, Both, files::sync_file_range;
    SYS_flock, Both, locks::flock, HOLDS_DESCRIPTOR;
    SYS_copy_file_range, Both if has_optional_file_calls, files::copy_file_range;
    SYS_copy_file_range, Both, absent;
    SYS_splice, Both if has_optional_file_calls, files::splice, HOLDS_DESCRIPTOR;
    SYS_splice, Both, absent;
    SYS_openat2, Both, absent;

    // Directories and links.
    SYS_getdents64, Both, paths::getdents64;
    SYS_mkdir, Both, paths::mkdir;
    SYS_mkdirat, Both, paths::mkdirat;
    SYS_mknod, Both, paths::mknod;
    SYS_mknodat, Both, paths::mknodat;
    SYS_rmdir, Both, paths::rmdir;
    SYS_unlink, Both, paths::unlink;
    SYS_unlinkat, Both, paths::unlinkat;
    SYS_link, Both, paths::link;
    SYS_linkat, Both, paths::linkat;
    SYS_symlink, Both, paths::symlink;
    SYS_symlinkat, Both, paths::symlinkat;
    SYS_readlink, Both, paths::readlink;
    SYS_readlinkat, Both, paths::readlinkat;
    SYS_rename, Both, paths::rename;
    SYS_renameat, Both, paths::renameat;
    SYS_renameat2, Both, paths::renameat2;
    SYS_inotify_init, Both, paths::inotify_init, OPENS;
    SYS_inotify_init1, Both, paths::inotify_init1, OPENS;
    SYS_inotify_add_watch, Both, paths::inotify_add_watch;
    SYS_inotify_rm_watch, Both, paths::inotify_rm_watch;
    SYS_chdir, Both, paths::chdir;
    SYS_fchdir, Both, paths::fchdir;
    SYS_getcwd, Both, paths::getcwd;

    // The attributes of files.
    SYS_stat, Both, attributes::stat;
    SYS_lstat, Both, attributes::lstat;
    SYS_fstat, Both, attributes::fstat;
    SYS_newfstatat, Both, attributes::newfstatat;
    SYS_statx, Both, attributes::statx;
    SYS_statfs, Both, attributes::statfs;
    SYS_fstatfs, Both, attributes::fstatfs;
    SYS_access, Both, attributes::access;
    SYS_faccessat, Both, attributes::faccessat;
    SYS_faccessat2, Both if has_optional_file_calls, attributes::faccessat2;
    SYS_faccessat2, Both, absent;
    SYS_umask, Both, attributes::umask;
    SYS_chmod, Both, attributes::chmod;
    SYS_fchmod, Both, attributes::fchmod;
    SYS_fchmodat, Both, attributes::fchmodat;
    SYS_fchmodat2, Both, attributes::fchmodat2;
    SYS_lchown, Both, attributes::lchown;
    SYS_chown, Both, attributes::chown;
    SYS_fchown, Both, attributes::fchown;
    SYS_fchownat, Both, attributes::fchownat;
    SYS_utime, Both, attributes::utime;
    SYS_utimes, Both, attributes::utimes;
    SYS_futimesat, Both, attributes::futimesat;
    SYS_utimensat, Both, attributes::utimensat;
    SYS_setxattr, Both if has_optional_file_calls, xattrs::set::<PATH>;
    SYS_lsetxattr, Both if has_optional_file_calls, xattrs::set::<LINK>;
    SYS_fsetxattr, Both if has_optional_file_calls, xattrs::set::<DESCRIPTOR>;
    SYS_getxattr, Both if has_optional_file_calls, xattrs::get::<PATH>;
    SYS_lgetxattr, Both if has_optional_file_calls, xattrs::get::<LINK>;
    SYS_fgetxattr, Both if has_optional_file_calls, xattrs::get::<DESCRIPTOR>;
    SYS_listxattr, Both if has_optional_file_calls, xattrs::list::<PATH>;
    SYS_llistxattr, Both if has_optional_file_calls, xattrs::list::<LINK>;
    SYS_flistxattr, Both if has_optional_file_calls, xattrs::list::<DESCRIPTOR>;
    SYS_removexattr, Both if has_optional_file_calls, xattrs::remove::<PATH>;
    SYS_lremovexattr, Both if has_optional_file_calls, xattrs::remove::<LINK>;
    SYS_fremovexattr, Both if has_optional_file_calls, xattrs::remove::<DESCRIPTOR>;
    SYS_setxattr..=SYS_fremovexattr, Executables, xattrs::refuse;

    // Sockets.
    SYS_socket, Both, sockets::socket, OPENS;
    SYS_socketpair, Both, sockets::socketpair, OPENS;
    SYS_bind, Both, sockets::bind;
    SYS_listen, Both, sockets::listen;
    SYS_connect, Both, sockets::connect, HOLDS_DESCRIPTOR;
    SYS_accept, Both, sockets::accept, HOLDS_DESCRIPTOR | OPENS;
    SYS_accept4, Both, sockets::accept4, HOLDS_DESCRIPTOR | OPENS;
    SYS_shutdown, Both, sockets::shutdown;
    SYS_getsockname, Both, sockets::getsockname;
    SYS_getpeername, Both, sockets::getpeername;
    SYS_sendto, Both, sockets::sendto, HOLDS_DESCRIPTOR;
    SYS_recvfrom, Both, sockets::recvfrom, HOLDS_DESCRIPTOR;
    SYS_sendmsg, Both, sockets::messages::sendmsg, HOLDS_DESCRIPTOR;
    SYS_recvmsg, Both, sockets::messages::recvmsg, HOLDS_DESCRIPTOR;
    SYS_sendmmsg, Both, sockets::messages::sendmmsg, HOLDS_DESCRIPTOR;
    SYS_recvmmsg, Both, sockets::messages::recvmmsg, HOLDS_DESCRIPTOR;
    SYS_setsockopt, Both, sockets::setsockopt;
    SYS_getsockopt, Both, sockets::getsockopt;

    // Readiness.
    SYS_poll, Both, poll::poll, NEVER_RESTARTS;
    SYS_ppoll, Both, poll::ppoll, NEVER_RESTARTS;
    SYS_select, Both, poll::select, NEVER_RESTARTS;
    SYS_pselect6, Both, poll::pselect6, NEVER_RESTARTS;
    SYS_epoll_create, Both, poll::epoll_create, OPENS;
    SYS_epoll_create1, Both, poll::epoll_create1, OPENS;
    SYS_epoll_ctl, Both, poll::epoll_ctl;
    SYS_epoll_wait, Both, poll::epoll_wait, HOLDS_DESCRIPTOR | NEVER_RESTARTS;
    SYS_epoll_pwait, Both, poll::epoll_pwait, HOLDS_DESCRIPTOR | NEVER_RESTARTS;
    SYS_epoll_pwait2, Both if has_epoll_pwait2, poll::epoll_pwait2, HOLDS_DESCRIPTOR | NEVER_RESTARTS;
    SYS_epoll_pwait2, Executables, absent;

    // Memory. The filter passes the other calls of a linked program to the real kernel.
    SYS_mmap, Services, mappings::mmap;
    SYS_madvise, Services, mappings::madvise, UNCOUNTED;
    SYS_msync, Services, mappings::msync;
    SYS_msync, Executables, guest::mappings::msync;
    SYS_mmap, Executables, guest::mappings::mmap;
    SYS_munmap, Executables, guest::mappings::munmap;
    SYS_mprotect, Executables, guest::mappings::mprotect;
    SYS_mremap, Executables, guest::mappings::mremap;
    SYS_madvise, Executables, guest::mappings::madvise;
    SYS_brk, Executables, guest::mappings::brk;
    SYS_mincore, Executables, guest::mappings::mincore;
    SYS_mlock | SYS_mlock2 | SYS_munlock, Executables if has_mapping_details, guest::mappings::mlock;
    SYS_mlock | SYS_mlock2 | SYS_mlockall, Executables, ignore;
    SYS_munlock | SYS_munlockall, Executables, ignore;
    SYS_memfd_create, Executables if has_volatile_files, mappings::memfd_create, OPENS;
    SYS_memfd_create, Executables, absent;
    SYS_get_mempolicy | SYS_set_mempolicy | SYS_mbind, Executables, absent;
    SYS_migrate_pages | SYS_move_pages | SYS_userfaultfd, Executables, absent;
    SYS_pkey_alloc | SYS_pkey_mprotect | SYS_pkey_free, Executables, absent;
    SYS_membarrier, Both, absent;

    // Futexes.
    SYS_futex, Both, futexes::futex;
    SYS_futex_waitv, Both, futexes::futex_waitv;
    SYS_get_robust_list, Both if has_futex_details, futexes::get_robust_list;
    SYS_set_robust_list, Both if has_futex_details, futexes::set_robust_list;
    SYS_set_robust_list, Both, ignore;

    // System V IPC.
    SYS_shmget, Executables, Kernel::open_segment;
    SYS_shmat, Executables, guest::mappings::shmat;
    SYS_shmdt, Executables, guest::mappings::shmdt;
    SYS_shmctl, Executables, ipc::shmctl;
    SYS_semget, Executables, Kernel::open_semaphores;
    SYS_semop, Executables, ipc::semop, NEVER_RESTARTS;
    SYS_semtimedop, Executables, ipc::semtimedop, NEVER_RESTARTS;
    SYS_semctl, Executables, ipc::semctl;
    SYS_msgget, Executables, Kernel::open_queue;
    SYS_msgsnd, Executables, ipc::msgsnd, NEVER_RESTARTS;
    SYS_msgrcv, Executables, ipc::msgrcv, NEVER_RESTARTS;
    SYS_msgctl, Executables, ipc::msgctl;

    // Processes and threads. `node` starts the threads of a linked program.
    SYS_START, Executables, guest::loader::start;
    SYS_execve, Executables, guest::loader::execve;
    SYS_execveat, Executables if has_kernel_files, guest::loader::execveat;
    SYS_clone, Executables, guest::processes::clone;
    SYS_fork, Executables, guest::processes::fork;
    SYS_vfork, Executables, guest::processes::vfork;
    SYS_exit, Executables, guest::processes::exit_thread;
    SYS_exit_group, Executables, guest::processes::exit_group;
    SYS_arch_prctl, Executables, guest::processes::arch_prctl;
    SYS_clone | SYS_fork | SYS_vfork | SYS_execve, Services, processes::refuse_child;
    SYS_exit, Services, processes::exit;
    SYS_exit_group, Services, processes::exit_group;
    SYS_wait4, Executables, waits::wait4;
    SYS_waitid, Executables, waits::waitid;
    SYS_set_tid_address, Executables, processes::set_tid_address;
    SYS_getpid, Both, processes::getpid;
    SYS_gettid, Both, processes::gettid;
    SYS_getppid, Both, processes::getppid;
    SYS_getpgrp, Executables if has_process_groups, processes::getpgrp;
    SYS_getpgid, Executables if has_process_groups, processes::getpgid;
    SYS_getsid, Executables if has_process_groups, processes::getsid;
    SYS_setpgid, Executables if has_process_groups, processes::setpgid;
    SYS_setsid, Executables if has_process_groups, processes::setsid;
    SYS_getpgrp | SYS_getpgid | SYS_getsid | SYS_setsid, Executables, processes::first_process;
    SYS_setpgid, Executables, ignore;
    SYS_prctl, Both if has_task_settings, prctl::prctl;
    SYS_prctl, Both, prctl::names_only;
    SYS_personality, Executables, processes::personality;
    SYS_clone3, Both, absent;
    SYS_pidfd_open, Executables if has_process_groups, processes::pidfd_open, OPENS;
    SYS_pidfd_open, Both, absent;

    // Signals.
    SYS_rt_sigaction, Both, signals::rt_sigaction;
    SYS_rt_sigprocmask, Both, signals::rt_sigprocmask;
    SYS_rt_sigpending, Both, signals::rt_sigpending;
    SYS_rt_sigsuspend, Both, signals::rt_sigsuspend, NEVER_RESTARTS;
    SYS_rt_sigtimedwait, Both, signals::rt_sigtimedwait, NEVER_RESTARTS;
    SYS_rt_sigreturn, Executables, guest::processes::rt_sigreturn;
    SYS_sigaltstack, Executables, guest::processes::sigaltstack;
    SYS_sigaltstack, Services, signals::sigaltstack;
    SYS_pause, Both, signals::pause, NEVER_RESTARTS;
    SYS_kill, Both, signals::kill;
    SYS_rt_sigqueueinfo, Both, signals::rt_sigqueueinfo;
    SYS_rt_tgsigqueueinfo, Both, signals::rt_tgsigqueueinfo;
    SYS_signalfd, Both, signals::signalfd;
    SYS_signalfd4, Both, signals::signalfd4;
    SYS_pidfd_send_signal, Executables, signals::pidfd_send_signal;
    SYS_tkill, Both, signals::tkill;
    SYS_tgkill, Executables, signals::tgkill;
    SYS_tgkill, Services, signals::tgkill_or_abort;

    // Clocks and sleeps.
    SYS_clock_gettime, Executables, time::clock_gettime;
    SYS_gettimeofday, Executables, time::gettimeofday;
    SYS_time, Executables, time::time;
    SYS_clock_gettime, Services, time::service_clock_gettime, READS_CLOCK;
    SYS_gettimeofday, Services, time::service_gettimeofday, READS_CLOCK;
    SYS_time, Services, time::service_time, READS_CLOCK;
    SYS_clock_getres, Both, time::clock_getres;
    SYS_adjtimex, Executables, time::adjtimex;
    SYS_clock_adjtime, Executables, time::clock_adjtime;
    SYS_clock_settime, Executables, time::clock_settime;
    SYS_settimeofday, Executables, credentials::forbid;
    SYS_times, Executables, time::times;
    SYS_nanosleep, Both, time::nanosleep;
    SYS_clock_nanosleep, Both, time::clock_nanosleep;

    // Timers.
    SYS_alarm, Executables, timers::alarm;
    SYS_setitimer, Executables, timers::setitimer;
    SYS_getitimer, Executables, timers::getitimer;
    SYS_timer_create, Executables, timers::timer_create;
    SYS_timer_settime, Executables, timers::timer_settime;
    SYS_timer_gettime, Executables, timers::timer_gettime;
    SYS_timer_getoverrun, Executables, timers::timer_getoverrun;
    SYS_timer_delete, Executables, timers::timer_delete;
    SYS_timerfd_create, Both, timers::timerfd_create, OPENS;
    SYS_timerfd_settime, Both, timers::timerfd_settime;
    SYS_timerfd_gettime, Both, timers::timerfd_gettime;

    // Scheduling.
    SYS_sched_yield, Both, scheduling::sched_yield;
    SYS_SPIN, Services, scheduling::spin;
    SYS_sched_getaffinity, Both, scheduling::sched_getaffinity;
    SYS_sched_setaffinity, Both if has_task_settings, scheduling::sched_setaffinity;
    SYS_setpriority, Both if has_task_settings, scheduling::setpriority;
    SYS_sched_setaffinity | SYS_setpriority, Both, ignore;
    SYS_getpriority, Both, scheduling::getpriority;
    SYS_sched_getscheduler, Both, scheduling::sched_getscheduler;
    SYS_sched_setscheduler, Both, scheduling::sched_setscheduler;
    SYS_sched_getparam, Both, scheduling::sched_getparam;
    SYS_sched_setparam, Both, scheduling::sched_setparam;
    SYS_sched_getattr, Both, scheduling::sched_getattr;
    SYS_sched_setattr, Both, scheduling::sched_setattr;
    SYS_sched_get_priority_min, Both, scheduling::sched_get_priority_min;
    SYS_sched_get_priority_max, Both, scheduling::sched_get_priority_max;
    SYS_sched_rr_get_interval, Both, scheduling::sched_rr_get_interval;
    SYS_ioprio_get, Both, scheduling::ioprio_get;
    SYS_ioprio_set, Both, scheduling::ioprio_set;
    SYS_getcpu, Executables, scheduling::getcpu;
    SYS_rseq, Services, ignore;
    SYS_rseq, Executables, absent;

    // Resource limits.
    SYS_getrlimit, Executables, limits::getrlimit;
    SYS_setrlimit, Executables, limits::setrlimit;
    SYS_prlimit64, Executables, limits::prlimit64;
    SYS_prlimit64, Services, limits::fixed_prlimit64;
    SYS_getrusage, Executables, limits::getrusage;

    // Credentials.
    SYS_getuid | SYS_geteuid | SYS_getgid | SYS_getegid, Both, credentials::getuid;
    SYS_getresuid | SYS_getresgid, Executables, credentials::getresuid;
    SYS_setuid | SYS_setgid, Executables, credentials::setuid;
    SYS_setreuid | SYS_setregid, Executables, credentials::setreuid;
    SYS_setresuid | SYS_setresgid, Executables, credentials::setresuid;
    SYS_setfsuid | SYS_setfsgid, Executables, credentials::getuid;
    SYS_chroot, Executables, credentials::chroot;
    SYS_setgroups, Executables, credentials::forbid;
    SYS_getgroups, Executables, credentials::getgroups;
    SYS_capset, Executables, credentials::capset;
    SYS_capget, Executables if has_task_settings, credentials::capget;
    SYS_capget, Executables, absent;

    // The machine.
    SYS_uname, Both, system::uname;
    SYS_sysinfo, Both, system::sysinfo;
    SYS_getrandom, Both, system::getrandom;
    SYS_io_uring_setup..=SYS_io_uring_register, Executables, absent;
    SYS_io_setup..=SYS_io_cancel, Executables, absent;
    SYS_perf_event_open | SYS_seccomp | SYS_landlock_create_ruleset, Executables, absent;
}

/// Answers as a kernel without the call does. Programs then fall back to calls that are simulated.
fn absent(_: &mut Kernel) -> Result {
    errno(ENOSYS)
}

/// Accepts a call that has no effect here.
fn ignore(_: &mut Kernel) -> Result {
    Ok(0)
}

fn unknown(number: c_long) -> Outcome {
    node::call_with_fallback(Some(ENOSYS), |_| match syscalls::Sysno::new(number as usize) {
        Some(call) => unsupported(format!("the system call `{}`", call.name())),
        None => unsupported(format!("the system call {number}")),
    })
}
