//! The seccomp filter of the origin and its nodes, and the way past it.

use std::collections::BTreeMap;
use std::error::Error;
use std::io;

use libc::*;
use seccompiler::SeccompCmpArgLen::Qword;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
    TargetArch,
};

/// The sixth argument of the harness's own calls. None of them uses a sixth argument.
const MARK: u64 = 0x7370_6c69_7462_726e;

/// The calls that pass if they have the mark. None of them opens a file or a socket.
const HARNESS_CALLS: [c_long; 13] = [
    SYS_read,
    SYS_write,
    SYS_close,
    SYS_recvmsg,
    SYS_fork,
    SYS_clone,
    SYS_getpid,
    SYS_wait4,
    SYS_prctl,
    SYS_getppid,
    SYS_setitimer,
    SYS_arch_prctl,
    SYS_exit_group,
];

/// The calls that always pass. They affect only the memory of the process.
const MEMORY_CALLS: [c_long; 6] =
    [SYS_brk, SYS_munmap, SYS_mremap, SYS_mprotect, SYS_madvise, SYS_rt_sigreturn];

/// Makes every other system call of this process and its children raise `SIGSYS`.
pub(super) fn install() -> Result<(), Box<dyn Error>> {
    let rule = |argument, operator, value| {
        SeccompRule::new(vec![SeccompCondition::new(argument, Qword, operator, value)?])
    };
    let mut rules: BTreeMap<_, _> = MEMORY_CALLS.map(|call| (call, Vec::new())).into();
    for call in HARNESS_CALLS {
        rules.insert(call, vec![rule(5, SeccompCmpOp::Eq, MARK)?]);
    }
    let anonymous = MAP_ANONYMOUS as u64;
    rules.insert(SYS_mmap, vec![rule(3, SeccompCmpOp::MaskedEq(anonymous), anonymous)?]);
    let filter =
        SeccompFilter::new(rules, SeccompAction::Trap, SeccompAction::Allow, TargetArch::x86_64)?;
    Ok(seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?)
}

/// Makes one of [`HARNESS_CALLS`] in the real kernel, with 0 as its fourth argument. Errors are
/// negative.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn real_syscall(call: c_long, [a, b, c]: [usize; 3]) -> isize {
    let result;
    // SAFETY: the caller vouches for the arguments, and all clobbered registers are declared. The
    // mark is erased, so that no later call of the program carries it by accident.
    unsafe {
        std::arch::asm!(
            "movabs r9, {mark}",
            "syscall",
            "xor r9d, r9d",
            mark = const MARK,
            inlateout("rax") call as isize => result,
            in("rdi") a,
            in("rsi") b,
            in("rdx") c,
            in("r10") 0usize,
            out("r9") _,
            out("rcx") _,
            out("r11") _,
            options(nostack),
        );
    }
    result
}

pub(super) fn exit() -> ! {
    loop {
        // SAFETY: the call takes no pointer.
        unsafe { real_syscall(SYS_exit_group, [0; 3]) };
    }
}

/// A real descriptor of a filtered process.
#[derive(Clone, Copy)]
pub(super) struct RealFd(pub i32);

impl RealFd {
    pub fn close(self) {
        // SAFETY: the call takes no pointer.
        unsafe { real_syscall(SYS_close, [self.0 as usize, 0, 0]) };
    }
}

fn to_io_result(result: isize) -> io::Result<usize> {
    usize::try_from(result).map_err(|_| io::Error::from_raw_os_error(-result as i32))
}

impl io::Read for RealFd {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let arguments = [self.0 as usize, buffer.as_mut_ptr() as usize, buffer.len()];
        // SAFETY: the buffer is writable for its length.
        to_io_result(unsafe { real_syscall(SYS_read, arguments) })
    }
}

impl io::Write for RealFd {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // SAFETY: the bytes are readable for their length.
        to_io_result(unsafe {
            real_syscall(SYS_write, [self.0 as usize, bytes.as_ptr() as usize, bytes.len()])
        })
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
