//! Prints a guest's system calls to the real stderr, for `SPLITBRAIN_STRACE=1`.

use std::io::Write;

use libc::*;

use crate::sys::filter::RealFd;
use crate::sys::node;
use crate::sys::pointer::Pointer;

/// The number of bytes that are shown of a write.
const MAX_SHOWN: usize = 400;

/// Prints a line before a call, which may never return, and one after it.
pub(super) fn traced(
    number: c_long,
    arguments: [usize; 6],
    call: impl FnOnce() -> Result<usize, i32>,
) -> Result<usize, i32> {
    let [first, second, third, ..] = arguments.map(Pointer::guest);
    let name = syscalls::Sysno::new(number as usize).map_or("unknown", |call| call.name());
    let text = match number {
        SYS_open | SYS_stat | SYS_lstat | SYS_access | SYS_readlink | SYS_mkdir | SYS_unlink
        | SYS_rename | SYS_chdir | SYS_execve => first.read_string(),
        SYS_openat | SYS_newfstatat | SYS_statx | SYS_faccessat | SYS_readlinkat | SYS_mkdirat
        | SYS_unlinkat | SYS_renameat => second.read_string(),
        SYS_write => second.read_array(third.address().min(MAX_SHOWN)),
        _ => Ok(Vec::new()),
    };
    print(&format!("{name} {arguments:x?} {}", text.unwrap_or_default().escape_ascii()));
    let result = call();
    print(&match result {
        Ok(value) => format!("{name} = {value:#x}"),
        Err(error) => format!("{name} = {}", syscalls::Errno::new(error).name().unwrap_or("error")),
    });
    result
}

fn print(text: &str) {
    let line = node::with_kernel(|kernel| {
        let thread = kernel.threads.current().id;
        format!("[{} {}us {thread}] {text}\n", kernel.names[kernel.me.index()], kernel.now)
    });
    // A closed stderr must not change the run.
    let _ = RealFd(STDERR_FILENO).write_all(line.as_bytes());
}
