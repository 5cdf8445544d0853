//! The calls for the status, modes, owners and times of files.

use libc::*;

use super::paths::PathName;
use crate::files::{Attributes, Timestamp};
use crate::kernel::fs::{Path, Status};
use crate::kernel::{Kernel, Result, errno};
use crate::sys::pointer::Pointer;
use crate::versions::Model;

const PATH_FLAGS: i32 = AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH;
/// The user and the group that own every file.
const OWNER: u32 = 1000;
const BLOCK_SIZE: usize = 4096;
/// The blocks and the inodes that every file system reports. Half of each are free.
const CAPACITY: u64 = 1 << 26;
const MAX_NAME_LENGTH: i64 = 255;
const NANOS_PER_SECOND: i64 = 1_000_000_000;
const NANOS_PER_MICRO: i64 = 1000;

pub(super) fn stat(kernel: &mut Kernel, path: PathName, dest: Pointer) -> Result<()> {
    newfstatat(kernel, AT_FDCWD, path, dest, 0)
}

pub(super) fn lstat(kernel: &mut Kernel, path: PathName, dest: Pointer) -> Result<()> {
    newfstatat(kernel, AT_FDCWD, path, dest, AT_SYMLINK_NOFOLLOW)
}

pub(super) fn fstat(kernel: &mut Kernel, fd: i32, dest: Pointer) -> Result<()> {
    write_stat(&kernel.visible_status((fd, ""), AT_EMPTY_PATH)?, dest)
}

pub(super) fn newfstatat(
    kernel: &mut Kernel,
    directory: i32,
    path: PathName,
    dest: Pointer,
    flags: i32,
) -> Result<()> {
    write_stat(&kernel.visible_status(path.at(directory), flags)?, dest)
}

pub(super) fn statx(
    kernel: &mut Kernel,
    directory: i32,
    path: PathName,
    flags: i32,
    _mask: u32,
    dest: Pointer,
) -> Result<()> {
    // The standard library probes for the call with null pointers.
    if dest.is_null() {
        return errno(EFAULT);
    }
    write_statx(&kernel.visible_status(path.at(directory), flags)?, dest, kernel.model)
}

pub(super) fn statfs(kernel: &mut Kernel, path: PathName, dest: Pointer) -> Result<()> {
    kernel.status(path.in_cwd(), 0).and_then(|_| write_statfs(dest))
}

pub(super) fn fstatfs(kernel: &mut Kernel, fd: i32, dest: Pointer) -> Result<()> {
    kernel.flags(fd).and_then(|_| write_statfs(dest))
}

pub(super) fn access(kernel: &mut Kernel, path: PathName, mode: u32) -> Result {
    faccessat(kernel, AT_FDCWD, path, mode)
}

pub(super) fn faccessat(kernel: &mut Kernel, directory: i32, path: PathName, mode: u32) -> Result {
    faccessat2(kernel, directory, path, mode, 0)
}

pub(super) fn faccessat2(
    kernel: &mut Kernel,
    directory: i32,
    path: PathName,
    mode: u32,
    flags: i32,
) -> Result {
    if (mode > S_IRWXO || flags & !(PATH_FLAGS | AT_EACCESS) != 0)
        && kernel.model.checks_arguments()
    {
        return errno(EINVAL);
    }
    let status = kernel.status(path.at(directory), flags)?;
    if mode << 6 & !status.mode() == 0 { Ok(0) } else { errno(EACCES) }
}

pub(super) fn umask(kernel: &mut Kernel, mask: u32) -> Result {
    Ok(kernel.set_umask(mask))
}

pub(super) fn chmod(kernel: &mut Kernel, path: PathName, mode: u32) -> Result {
    kernel.set_mode(path.in_cwd(), 0, mode)
}

pub(super) fn fchmod(kernel: &mut Kernel, fd: i32, mode: u32) -> Result {
    kernel.usable(fd).and_then(|_| kernel.set_mode((fd, ""), AT_EMPTY_PATH, mode))
}

pub(super) fn fchmodat(kernel: &mut Kernel, directory: i32, path: PathName, mode: u32) -> Result {
    kernel.set_mode(path.at(directory), 0, mode)
}

pub(super) fn fchmodat2(
    kernel: &mut Kernel,
    directory: i32,
    path: PathName,
    mode: u32,
    flags: i32,
) -> Result {
    match kernel.status(path.at(directory), flags)?.kind {
        _ if flags & !PATH_FLAGS != 0 => errno(EINVAL),
        S_IFLNK => errno(EOPNOTSUPP),
        _ => kernel.set_mode(path.at(directory), flags, mode),
    }
}

pub(super) fn chown(kernel: &mut Kernel, path: PathName, user: u32, group: u32) -> Result {
    fchownat(kernel, AT_FDCWD, path, user, group, 0)
}

pub(super) fn lchown(kernel: &mut Kernel, path: PathName, user: u32, group: u32) -> Result {
    fchownat(kernel, AT_FDCWD, path, user, group, AT_SYMLINK_NOFOLLOW)
}

pub(super) fn fchown(kernel: &mut Kernel, fd: i32, user: u32, group: u32) -> Result {
    kernel.usable(fd).and_then(|_| set_owner(kernel, (fd, ""), [user, group], AT_EMPTY_PATH))
}

pub(super) fn fchownat(
    kernel: &mut Kernel,
    directory: i32,
    path: PathName,
    user: u32,
    group: u32,
    flags: i32,
) -> Result {
    let flags = if kernel.model.stores_attributes() { flags } else { 0 };
    set_owner(kernel, path.at(directory), [user, group], flags)
}

fn set_owner(kernel: &mut Kernel, path: Path<'_>, ids: [u32; 2], flags: i32) -> Result {
    if kernel.model.stores_attributes() && ids.iter().any(|id| ![OWNER, u32::MAX].contains(id)) {
        return kernel.status(path, flags).and(errno(EPERM));
    }
    kernel.keep_owner(path, flags)
}

pub(super) fn utime(kernel: &mut Kernel, path: PathName, times: Pointer) -> Result {
    let times = times.read_optional::<[i64; 2]>()?.map(|times| times.map(|seconds| [seconds, 0]));
    set_times(kernel, path.in_cwd(), times, 0)
}

pub(super) fn utimes(kernel: &mut Kernel, path: PathName, times: Pointer) -> Result {
    set_times(kernel, path.in_cwd(), read_timevals(times)?, 0)
}

pub(super) fn futimesat(
    kernel: &mut Kernel,
    directory: i32,
    path: PathName,
    times: Pointer,
) -> Result {
    set_times(kernel, path.at(directory), read_timevals(times)?, AT_EMPTY_PATH)
}

pub(super) fn utimensat(
    kernel: &mut Kernel,
    directory: i32,
    path: Option<PathName>,
    times: Pointer,
    flags: i32,
) -> Result {
    match path {
        Some(path) => set_times(kernel, path.at(directory), times.read_optional()?, flags),
        None => set_times(kernel, (directory, ""), times.read_optional()?, AT_EMPTY_PATH),
    }
}

/// The seconds and nanoseconds of the last access and the last modification.
type Times = [[i64; 2]; 2];

fn read_timevals(times: Pointer) -> Result<Option<Times>> {
    let convert = |[seconds, micros]: [i64; 2]| [seconds, micros.saturating_mul(NANOS_PER_MICRO)];
    Ok(times.read_optional::<Times>()?.map(|times| times.map(convert)))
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

fn write_stat(status: &Status, dest: Pointer) -> Result<()> {
    dest.fill(|it: &mut stat| {
        (it.st_dev, it.st_ino, it.st_mode) = (1, status.inode.into(), status.mode());
        (it.st_nlink, it.st_uid, it.st_gid) = (status.links as _, OWNER, OWNER);
        (it.st_size, it.st_blksize) = (status.size as _, BLOCK_SIZE as _);
        it.st_rdev = makedev(status.device[0], status.device[1]);
        it.st_blocks = status.size.div_ceil(512) as _;
        let Attributes { accessed, modified, changed, .. } = status.attributes;
        let times = [accessed, modified, changed];
        [it.st_atime, it.st_mtime, it.st_ctime] = times.map(|time| time.seconds);
        [it.st_atime_nsec, it.st_mtime_nsec, it.st_ctime_nsec] =
            times.map(|time| time.nanos.into());
    })
}

fn write_statfs(dest: Pointer) -> Result<()> {
    dest.fill(|status: &mut statfs| {
        status.f_type = EXT4_SUPER_MAGIC;
        status.f_namelen = MAX_NAME_LENGTH;
        [status.f_bsize, status.f_frsize] = [BLOCK_SIZE as _; 2];
        [status.f_blocks, status.f_files] = [CAPACITY; 2];
        [status.f_bfree, status.f_bavail, status.f_ffree] = [CAPACITY / 2; 3];
    })
}

fn write_statx(status: &Status, dest: Pointer, model: Model) -> Result<()> {
    dest.fill(|it: &mut statx| {
        (it.stx_mask, it.stx_dev_minor) = (STATX_BASIC_STATS, 1);
        (it.stx_ino, it.stx_mode) = (status.inode.into(), status.mode() as _);
        (it.stx_nlink, it.stx_uid, it.stx_gid) = (status.links as _, OWNER, OWNER);
        (it.stx_size, it.stx_blksize) = (status.size as _, BLOCK_SIZE as _);
        [it.stx_rdev_major, it.stx_rdev_minor] = status.device;
        it.stx_blocks = status.size.div_ceil(512) as _;
        let set = |field: &mut statx_timestamp, time: Timestamp| {
            (field.tv_sec, field.tv_nsec) = (time.seconds, time.nanos);
        };
        set(&mut it.stx_atime, status.attributes.accessed);
        set(&mut it.stx_mtime, status.attributes.modified);
        set(&mut it.stx_ctime, status.attributes.changed);
        if model.reports_birth_times() {
            it.stx_mask |= STATX_BTIME;
            set(&mut it.stx_btime, status.attributes.created);
        }
    })
}
