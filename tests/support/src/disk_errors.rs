//! Runs programs on a disk that fails, by preloading `disk_errors.c`. Needs Linux with glibc.

use std::ffi::OsStr;
use std::process::Command;

use crate::deadline::TimedCommand;

use crate::files::target_folder;

/// The calls that fail, as variables of `disk_errors.c` with their errno.
pub type Errors = &'static [(&'static str, &'static str)];

const EIO: &str = "5";
pub const EACCES: &str = "13";
pub const EBUSY: &str = "16";
pub const ENOSPC: &str = "28";
const EDQUOT: &str = "122";

/// Every way in which replacing a file fails on a full or broken disk.
pub const FAILURES: [Errors; 6] = [
    &[("FAIL_CREATE", ENOSPC)],
    &[("FAIL_WRITE", ENOSPC)],
    &[("FAIL_SYNC", EIO)],
    &[("FAIL_RENAME", ENOSPC)],
    &[("FAIL_RENAME", EIO)],
    &[("FAIL_CREATE", EDQUOT), ("FAIL_WRITE", EDQUOT)],
];

/// The compiled library.
pub struct FailingDisk(tempfile::TempDir);

impl FailingDisk {
    /// Compiles the library with `cc`, which Rust needs as its linker.
    pub fn compile() -> FailingDisk {
        let folder = tempfile::tempdir_in(target_folder().join("tmp")).expect("a folder");
        let source = include_str!("disk_errors.c");
        std::fs::write(folder.path().join("errors.c"), source).expect("written");
        let mut cc = Command::new("cc");
        cc.args(["-shared", "-fPIC", "-o", "errors.so", "errors.c"]).current_dir(folder.path());
        assert!(cc.status_in_time().expect("cc runs").success());
        FailingDisk(folder)
    }

    /// Returns a command that runs `program` with `errors`.
    pub fn command(&self, program: impl AsRef<OsStr>, errors: Errors) -> Command {
        let mut command = Command::new(program);
        command.env("LD_PRELOAD", self.0.path().join("errors.so")).envs(errors.iter().copied());
        command
    }
}
