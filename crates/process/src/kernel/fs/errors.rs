//! The disk errors that the harness injects.

use std::collections::BTreeMap;

use libc::{EIO, ENOSPC};

use crate::kernel::{Kernel, Result, errno};
use crate::wire::DiskError;

#[derive(Default)]
pub(crate) struct DiskErrors {
    /// The number of writes of this step that succeed before one fails, and its error.
    pub planned: Option<(u32, DiskError)>,
    /// The path of the file whose write has failed in this step.
    pub failed_write: Option<String>,
    /// The files whose last write was short, so that the next one fails.
    full: Vec<u32>,
    /// The number of failed `fsync` calls of each inode.
    failed_syncs: BTreeMap<u32, u32>,
}

impl DiskErrors {
    pub(super) fn fail_sync(&mut self, inode: u32) {
        *self.failed_syncs.entry(inode).or_default() += 1;
    }

    pub(super) fn failed_syncs(&self, inode: u32) -> u32 {
        self.failed_syncs.get(&inode).copied().unwrap_or(0)
    }
}

/// Fails if a file has had more `failures` than one of its descriptions has `reported`. As on
/// Linux, each description reports an error once.
pub(super) fn report_once(reported: &mut u32, failures: u32) -> Result<()> {
    if std::mem::replace(reported, failures) == failures { Ok(()) } else { errno(EIO) }
}

impl Kernel {
    /// Returns how many of the `length` bytes of a write the disk accepts.
    pub(super) fn admit_write(&mut self, inode: u32, offset: usize, length: usize) -> Result {
        /// Linux allocates whole blocks, so a write within one is never short.
        const BLOCK_SIZE: usize = 4096;
        let is_atomic = self.has_guest()
            && self.model.allocates_blocks()
            && offset % BLOCK_SIZE + length <= BLOCK_SIZE;
        let errors = &mut self.fs.errors;
        if errors.full.contains(&inode) {
            errors.full.retain(|other| *other != inode);
            return errno(ENOSPC);
        }
        let Some((successes, error)) = errors.planned.take() else { return Ok(length) };
        if successes > 0 {
            errors.planned = Some((successes - 1, error));
            return Ok(length);
        }
        errors.failed_write = Some(self.fs.image.describe(inode));
        match error {
            DiskError::Io => errno(EIO),
            DiskError::NoSpace if length == 1 || is_atomic => errno(ENOSPC),
            DiskError::NoSpace => {
                errors.full.push(inode);
                Ok(length / 2)
            }
        }
    }
}
