//! The seccomp filter of the origin and its nodes, and the way past it.

use std::collections::BTreeMap;
use std::error::Error;
use std::io;

use libc::*;
use seccompiler::SeccompCmpArgLen::{Dword, Qword};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
    TargetArch,
};

/// The sixth argument of the harness's own calls. None of them uses a sixth argument.
const MARK: u64 = 0x7370_6c69_7462_726e;

/// `mmap` has no spare argument, so its mark is in the upper half of the descriptor.
const UPPER_HALF: u64 = !0 << u32::BITS;
/// The only flags with which a real file can be opened.
pub(crate) const OPEN_FLAGS: c_int = O_RDONLY | O_NOFOLLOW | O_NONBLOCK;

/// The calls that pass if they have the mark. None of them opens a socket or a file with a name, so
/// those that write reach only pipes to the harness and memory.
const HARNESS_CALLS: [c_long; 24] = [
    SYS_memfd_create,
    SYS_ftruncate,
    SYS_fallocate,
    SYS_lseek,
    SYS_sendfile,
    SYS_pwrite64,
    SYS_pread64,
    SYS_lstat,
    SYS_readlink,
    SYS_getdents64,
    SYS_rt_sigaction,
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
const MEMORY_CALLS: [c_long; 5] = [SYS_brk, SYS_munmap, SYS_mremap, SYS_mprotect, SYS_rt_sigreturn];

/// `madvise` passes too, unless its effect would depend on snapshots or on memory pressure.
const TRAPPED_ADVICE: [c_int; 3] = [MADV_DONTFORK, MADV_WIPEONFORK, MADV_FREE];

/// Makes every other system call of this process and its children raise `SIGSYS`.
pub(crate) fn install() -> Result<(), Box<dyn Error>> {
    let rule = |argument, operator, value| {
        SeccompRule::new(vec![SeccompCondition::new(argument, Qword, operator, value)?])
    };
    let mut rules: BTreeMap<_, _> = MEMORY_CALLS.map(|call| (call, Vec::new())).into();
    for call in HARNESS_CALLS {
        rules.insert(call, vec![rule(5, SeccompCmpOp::Eq, MARK)?]);
    }
    let other = TRAPPED_ADVICE
        .map(|advice| SeccompCondition::new(2, Dword, SeccompCmpOp::Ne, advice as u64));
    rules
        .insert(SYS_madvise, vec![SeccompRule::new(other.into_iter().collect::<Result<_, _>>()?)?]);
    let anonymous = MAP_ANONYMOUS as u64;
    let equals = |argument, value| SeccompCondition::new(argument, Qword, SeccompCmpOp::Eq, value);
    let marked =
        SeccompCondition::new(4, Qword, SeccompCmpOp::MaskedEq(UPPER_HALF), MARK & UPPER_HALF)?;
    let file =
        |sharing| SeccompRule::new(vec![marked.clone(), equals(3, (sharing | MAP_FIXED) as u64)?]);
    rules.insert(
        SYS_mmap,
        vec![
            rule(3, SeccompCmpOp::MaskedEq(anonymous), anonymous)?,
            file(MAP_PRIVATE)?,
            file(MAP_SHARED)?,
        ],
    );
    let open = SeccompRule::new(vec![equals(5, MARK)?, equals(1, OPEN_FLAGS as u64)?])?;
    rules.insert(SYS_open, vec![open]);
    let filter =
        SeccompFilter::new(rules, SeccompAction::Trap, SeccompAction::Allow, TargetArch::x86_64)?;
    Ok(seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?)
}

/// Adds a filter that traps every call from below `end`, a multiple of 4 GiB, even one for memory
/// or with the mark. Returns whether that has succeeded.
pub(crate) fn trap_calls_below(end: usize) -> bool {
    let upper_half = std::mem::offset_of!(seccomp_data, instruction_pointer) + size_of::<u32>();
    let instruction = |code: u32, jt, k| sock_filter { code: code as u16, jt, jf: 0, k };
    let mut code = [
        instruction(BPF_LD | BPF_W | BPF_ABS, 0, upper_half as u32),
        instruction(BPF_JMP | BPF_JGE | BPF_K, 1, (end >> u32::BITS) as u32),
        instruction(BPF_RET | BPF_K, 0, SECCOMP_RET_TRAP),
        instruction(BPF_RET | BPF_K, 0, SECCOMP_RET_ALLOW),
    ];
    let program = sock_fprog { len: code.len() as u16, filter: code.as_mut_ptr() };
    let arguments =
        [PR_SET_SECCOMP as usize, SECCOMP_MODE_FILTER as usize, &raw const program as usize];
    // SAFETY: the program is readable.
    unsafe { real_syscall(SYS_prctl, arguments) == 0 }
}

/// Maps a real file with `MAP_PRIVATE` or `MAP_SHARED`. An error is negative.
///
/// # Safety
/// No Rust value may live in the range.
pub(crate) unsafe fn map_file(
    start: usize,
    length: usize,
    protection: c_int,
    sharing: c_int,
    file: RealFd,
    offset: usize,
) -> isize {
    let fd = MARK & UPPER_HALF | file.0 as u64;
    // SAFETY: the caller vouches for the range. Linux ignores the upper half of the descriptor.
    unsafe {
        syscall(
            SYS_mmap,
            start,
            length,
            protection as usize,
            (sharing | MAP_FIXED) as usize,
            fd,
            offset,
        ) as isize
    }
}

/// Makes one of [`HARNESS_CALLS`] or an `open` in the real kernel, with up to four arguments.
/// Missing ones are 0, and errors are negative.
///
/// # Safety
/// The arguments must be valid for the call.
pub(crate) unsafe fn real_syscall<const N: usize>(call: c_long, arguments: [usize; N]) -> isize {
    let mut padded = [0; 4];
    padded[..N].copy_from_slice(&arguments);
    let [a, b, c, d] = padded;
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
            in("r10") d,
            out("r9") _,
            out("rcx") _,
            out("r11") _,
            options(nostack),
        );
    }
    result
}

pub(crate) fn exit() -> ! {
    loop {
        // SAFETY: the call takes no pointer.
        unsafe { real_syscall(SYS_exit_group, [0; 3]) };
    }
}

/// A real descriptor of a filtered process.
#[derive(Clone, Copy)]
pub(crate) struct RealFd(pub i32);

impl RealFd {
    pub fn read_at(self, buffer: &mut [u8], offset: usize) -> Result<usize, i32> {
        let arguments = [self.0 as usize, buffer.as_mut_ptr() as usize, buffer.len(), offset];
        // SAFETY: the buffer is writable for its length.
        let result = unsafe { real_syscall(SYS_pread64, arguments) };
        usize::try_from(result).map_err(|_| -result as i32)
    }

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
