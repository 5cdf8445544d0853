//! Decodes the system calls for files.

use libc::*;

use super::{Pointer, gather, mappings, scatter, unknown};
use crate::files::{Attributes, Timestamp};
use crate::kernel::fs::{Path, Status};
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::settings::Model;
use crate::wire::SyncScope;

const BLOCK_SIZE: usize = 4096;
/// The blocks and the inodes that every file system reports. Half of each are free.
const CAPACITY: u64 = 1 << 26;
const MAX_NAME_LENGTH: i64 = 255;
const NANOS_PER_SECOND: i64 = 1_000_000_000;
const NANOS_PER_MICRO: i64 = 1000;

pub(super) fn dispatch(kernel: &mut Kernel, number: c_long, arguments: [usize; 6]) -> Result {
    let ([a, b, c, d, e, _], fd) = (arguments, arguments[0] as i32);
    let cwd_path = |path| path_at(AT_FDCWD as usize, path);
    match number {
        SYS_open => kernel.open(cwd_path(a)?, b as i32, c as u32),
        SYS_openat => kernel.open(path_at(a, b)?, c as i32, d as u32),
        SYS_pread64 | SYS_pwrite64 | SYS_preadv | SYS_pwritev
            if (d as isize) < 0 && kernel.model.checks_arguments() =>
        {
            errno(EINVAL)
        }
        SYS_pread64 => kernel.read_file(fd, Pointer(b).slice_mut(c), Some(d)),
        SYS_pwrite64 => kernel.write_file(fd, Pointer(b).slice(c), Some(d)),
        SYS_preadv => scatter(b, c, |buffer| kernel.read_file(fd, buffer, Some(d))),
        SYS_pwritev => kernel.write_file(fd, &gather(b, c), Some(d)),
        SYS_sendfile => {
            let offset = Pointer(c).read::<usize>();
            if offset > Some(isize::MAX as usize) && kernel.model.checks_arguments() {
                return errno(EINVAL);
            }
            let sent = kernel.send_file(fd, b as i32, offset, d)?;
            Pointer(c).write(offset.unwrap_or(0) + sent);
            Ok(sent)
        }
        SYS_lseek => kernel.seek(fd, b as isize, c as i32),
        SYS_fsync => kernel.sync(fd, SyncScope::All, 0),
        SYS_fdatasync => kernel.sync(fd, SyncScope::Data, 0),
        SYS_ftruncate => kernel.truncate(fd, b as isize),
        SYS_fallocate => kernel.allocate(fd, b as i32, c.saturating_add(d)),
        SYS_flock => kernel.lock(fd, b as i32),
        SYS_mmap if d as i32 & MAP_SHARED != 0 => mappings::map(kernel, arguments),
        SYS_mmap => map(kernel, arguments),
        SYS_msync => mappings::sync(kernel, a, b, c as i32),
        // Hints. `sync_file_range` guarantees nothing.
        SYS_fadvise64 | SYS_readahead | SYS_sync_file_range => kernel.flags(fd).map(|_| 0),

        SYS_umask => Ok(kernel.set_umask(a as u32)),
        SYS_chmod => kernel.set_mode(cwd_path(a)?, 0, b as u32),
        SYS_fchmod => {
            kernel.flags(fd).and_then(|_| kernel.set_mode((fd, ""), AT_EMPTY_PATH, b as u32))
        }
        SYS_fchmodat => kernel.set_mode(path_at(a, b)?, 0, c as u32),
        SYS_utimensat if b == 0 => set_times(kernel, (fd, ""), Pointer(c).read(), AT_EMPTY_PATH),
        SYS_utimensat => set_times(kernel, path_at(a, b)?, Pointer(c).read(), d as i32),
        SYS_utimes => set_times(kernel, cwd_path(a)?, read_timevals(b), 0),
        SYS_futimesat => set_times(kernel, path_at(a, b)?, read_timevals(c), AT_EMPTY_PATH),
        SYS_utime => {
            let times =
                Pointer(b).read::<[i64; 2]>().map(|times| times.map(|seconds| [seconds, 0]));
            set_times(kernel, cwd_path(a)?, times, 0)
        }

        SYS_lstat => Ok(write_stat(&kernel.status(cwd_path(a)?, AT_SYMLINK_NOFOLLOW)?, b)),
        SYS_stat => Ok(write_stat(&kernel.status(cwd_path(a)?, 0)?, b)),
        SYS_fstat => Ok(write_stat(&kernel.status((fd, ""), AT_EMPTY_PATH)?, b)),
        SYS_newfstatat => Ok(write_stat(&kernel.status(path_at(a, b)?, d as i32)?, c)),
        // The standard library probes for the call with null pointers.
        SYS_statx if e == 0 => errno(EFAULT),
        SYS_statx => Ok(write_statx(&kernel.status(path_at(a, b)?, c as i32)?, e, kernel.model)),
        SYS_statfs => kernel.status(cwd_path(a)?, 0).map(|_| write_statfs(b)),
        SYS_fstatfs => kernel.flags(fd).map(|_| write_statfs(b)),
        SYS_access => access(&kernel.status(cwd_path(a)?, 0)?, b),
        SYS_faccessat => access(&kernel.status(path_at(a, b)?, 0)?, c),
        SYS_readlink => kernel.read_link(cwd_path(a)?, Pointer(b).slice_mut(c)),
        SYS_readlinkat => kernel.read_link(path_at(a, b)?, Pointer(c).slice_mut(d)),
        SYS_symlink => kernel.make_symlink(cwd_path(a)?.1, cwd_path(b)?),
        SYS_symlinkat => kernel.make_symlink(cwd_path(a)?.1, path_at(b, c)?),

        SYS_getdents64 => list(kernel, fd, Pointer(b).slice_mut(c as u32 as usize)),
        SYS_mkdir => kernel.make_directory(cwd_path(a)?, b as u32),
        SYS_mkdirat => kernel.make_directory(path_at(a, b)?, c as u32),
        SYS_rmdir => kernel.remove(cwd_path(a)?, true),
        SYS_unlink => kernel.remove(cwd_path(a)?, false),
        SYS_unlinkat => kernel.remove(path_at(a, b)?, c as i32 & AT_REMOVEDIR != 0),
        SYS_link => kernel.link(cwd_path(a)?, cwd_path(b)?, 0),
        SYS_linkat => kernel.link(path_at(a, b)?, path_at(c, d)?, e as i32),
        SYS_rename => kernel.rename(cwd_path(a)?, cwd_path(b)?, 0),
        SYS_renameat => kernel.rename(path_at(a, b)?, path_at(c, d)?, 0),
        SYS_renameat2 => kernel.rename(path_at(a, b)?, path_at(c, d)?, e as u32),
        SYS_chdir => kernel.change_directory(cwd_path(a)?.1),
        SYS_getcwd => {
            let path = kernel.working_directory()? + "\0";
            let Some(dest) = Pointer(a).slice_mut(b).get_mut(..path.len()) else {
                return errno(ERANGE);
            };
            dest.copy_from_slice(path.as_bytes());
            Ok(path.len())
        }
        _ => unknown(number),
    }
}

pub(in crate::sys) fn path_at<'a>(directory: usize, path: usize) -> Result<Path<'a>> {
    let path = Pointer(path).c_str().to_str();
    path.map_or_else(|_| unsupported("a path that is not UTF-8"), |it| Ok((directory as i32, it)))
}

/// The seconds and nanoseconds of the last access and the last modification.
type Times = [[i64; 2]; 2];

fn read_timevals(address: usize) -> Option<Times> {
    let times: Times = Pointer(address).read()?;
    Some(times.map(|[seconds, micros]| [seconds, micros.saturating_mul(NANOS_PER_MICRO)]))
}

fn set_times(kernel: &mut Kernel, path: Path<'_>, times: Option<Times>, flags: i32) -> Result {
    let times = times.unwrap_or([[0, UTIME_NOW]; 2]);
    if let [[_, UTIME_OMIT], [_, UTIME_OMIT]] = times {
        return Ok(0);
    }
    // A bad path takes precedence over a bad time.
    kernel.status(path, flags)?;
    let [accessed, modified] = times.map(|[seconds, nanos]| match nanos {
        UTIME_OMIT => Ok(None),
        UTIME_NOW => Ok(Some(kernel.timestamp())),
        0..NANOS_PER_SECOND => Ok(Some(Timestamp { seconds, nanos: nanos as u32 })),
        _ => errno(EINVAL),
    });
    kernel.set_times(path, flags, [accessed?, modified?])
}

fn access(status: &Status, mode: usize) -> Result {
    if (mode as u32) << 6 & !status.mode() == 0 { Ok(0) } else { errno(EACCES) }
}

fn write_stat(status: &Status, dest: usize) -> usize {
    Pointer(dest).fill(|it: &mut stat| {
        (it.st_dev, it.st_ino, it.st_mode) = (1, status.inode.into(), status.mode());
        (it.st_nlink, it.st_uid, it.st_gid) = (status.links as _, 1000, 1000);
        (it.st_size, it.st_blksize) = (status.size as _, BLOCK_SIZE as _);
        it.st_blocks = status.size.div_ceil(512) as _;
        let Attributes { accessed, modified, changed, .. } = status.attributes;
        let times = [accessed, modified, changed];
        [it.st_atime, it.st_mtime, it.st_ctime] = times.map(|time| time.seconds);
        [it.st_atime_nsec, it.st_mtime_nsec, it.st_ctime_nsec] =
            times.map(|time| time.nanos.into());
    });
    0
}

fn write_statfs(dest: usize) -> usize {
    Pointer(dest).fill(|status: &mut statfs| {
        status.f_type = EXT4_SUPER_MAGIC;
        status.f_namelen = MAX_NAME_LENGTH;
        [status.f_bsize, status.f_frsize] = [BLOCK_SIZE as _; 2];
        [status.f_blocks, status.f_files] = [CAPACITY; 2];
        [status.f_bfree, status.f_bavail, status.f_ffree] = [CAPACITY / 2; 3];
    });
    0
}

fn write_statx(status: &Status, dest: usize, model: Model) -> usize {
    Pointer(dest).fill(|it: &mut statx| {
        (it.stx_mask, it.stx_dev_minor) = (STATX_BASIC_STATS, 1);
        (it.stx_ino, it.stx_mode) = (status.inode.into(), status.mode() as _);
        (it.stx_nlink, it.stx_uid, it.stx_gid) = (status.links as _, 1000, 1000);
        (it.stx_size, it.stx_blksize) = (status.size as _, BLOCK_SIZE as _);
        it.stx_blocks = status.size.div_ceil(512) as _;
        let set = |field: &mut statx_timestamp, time: Timestamp| {
            (field.tv_sec, field.tv_nsec) = (time.seconds, time.nanos);
        };
        set(&mut it.stx_atime, status.attributes.accessed);
        set(&mut it.stx_mtime, status.attributes.modified);
        set(&mut it.stx_ctime, status.attributes.changed);
        if model != Model::V1 {
            it.stx_mask |= STATX_BTIME;
            set(&mut it.stx_btime, status.attributes.created);
        }
    });
    0
}

/// Fills `buffer` with `linux_dirent64` records.
fn list(kernel: &mut Kernel, fd: i32, buffer: &mut [u8]) -> Result {
    const NAME_OFFSET: usize = 19;
    let (mut used, mut is_full) = (0, false);
    kernel.list(fd, |name, inode, kind| {
        let length = (NAME_OFFSET + name.len() + 1).next_multiple_of(8);
        let Some(record) = buffer.get_mut(used..used + length) else {
            is_full = true;
            return false;
        };
        record.fill(0);
        record[..4].copy_from_slice(&inode.to_le_bytes());
        record[16..18].copy_from_slice(&(length as u16).to_le_bytes());
        record[18] = kind;
        record[NAME_OFFSET..NAME_OFFSET + name.len()].copy_from_slice(name.as_bytes());
        used += length;
        true
    })?;
    if used == 0 && is_full { errno(EINVAL) } else { Ok(used) }
}

/// Maps a private copy of a file. POSIX leaves open whether such a mapping sees later writes.
fn map(
    kernel: &mut Kernel,
    [address, length, protection, flags, fd, offset]: [usize; 6],
) -> Result {
    if kernel.flags(fd as i32)? & O_ACCMODE == O_WRONLY {
        return errno(EACCES);
    }
    kernel.read_file(fd as i32, &mut [], Some(0))?;
    let (flags, writable) = (flags as i32 | MAP_ANONYMOUS, PROT_READ | PROT_WRITE);
    // SAFETY: the program asked for a mapping at this address (invariant 3).
    let mapped = unsafe { mmap(address as _, length, writable, flags, -1, 0) };
    if mapped == MAP_FAILED {
        return errno(std::io::Error::last_os_error().raw_os_error().unwrap_or(ENOMEM));
    }
    kernel.read_file(fd as i32, Pointer(mapped as usize).slice_mut(length), Some(offset))?;
    // SAFETY: this is the new mapping, which nothing refers to yet.
    unsafe { mprotect(mapped, length, protection as i32) };
    Ok(mapped as usize)
}
