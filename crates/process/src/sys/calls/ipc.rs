//! The calls for System V IPC. `shmat` and `shmdt` are with the other mappings of a guest.

use libc::*;

use super::time::{TIMESPEC, read_valid_duration};
use crate::kernel::ipc::{Header, MAX_MESSAGE, MAX_OPERATIONS, MODE_BITS, QUEUE_CAPACITY};
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::pointer::Pointer;
use crate::sys::symbols::USER_ID;

const SHM_LOCKED: u32 = 0o2000;
const SHM_STAT: i32 = 13;
const SHM_STAT_ANY: i32 = 15;
const MSG_STAT_ANY: i32 = 13;

fn describe(header: &Header, permissions: &mut ipc_perm) {
    permissions.__key = header.key;
    permissions.mode = header.mode as _;
    (permissions.cuid, permissions.cgid) = (USER_ID, USER_ID);
    (permissions.uid, permissions.gid) = header.owner.unwrap_or((USER_ID, USER_ID));
}

/// Handles `IPC_SET`. Each kind of status starts with the permissions.
fn update(header: &mut Header, status: Pointer, time: i64) -> Result<()> {
    let permissions: ipc_perm = status.read()?;
    header.mode = header.mode & !MODE_BITS | u32::from(permissions.mode) & MODE_BITS;
    header.owner = Some((permissions.uid, permissions.gid));
    header.changed = time;
    Ok(())
}

fn no_listing<T>() -> Result<T> {
    unsupported("`IPC_INFO`, or a listing of System V objects")
}

pub(super) fn shmctl(kernel: &mut Kernel, id: i32, command: i32, status: Pointer) -> Result<()> {
    let time = kernel.timestamp().seconds;
    let found = kernel.segments().get(id, if command == IPC_STAT { S_IRUSR } else { 0 });
    match command {
        IPC_STAT => {
            let (header, segment) = found?;
            status.fill(|status: &mut shmid_ds| {
                describe(header, &mut status.shm_perm);
                (status.shm_segsz, status.shm_nattch) = (segment.size, segment.attachments() as _);
                (status.shm_cpid, status.shm_lpid) = (segment.creator, segment.last_user);
                (status.shm_atime, status.shm_dtime) = (segment.attached, segment.detached);
                status.shm_ctime = header.changed;
            })
        }
        IPC_SET => update(&mut found?.0, status, time),
        IPC_RMID => kernel.remove_segment(id),
        SHM_LOCK => found.map(|(header, _)| header.mode |= SHM_LOCKED),
        SHM_UNLOCK => found.map(|(header, _)| header.mode &= !SHM_LOCKED),
        IPC_INFO | SHM_STAT..=SHM_STAT_ANY => no_listing(),
        _ => errno(EINVAL),
    }
}

pub(super) fn semop(kernel: &mut Kernel, id: i32, operations: Pointer, count: u32) -> Result<()> {
    semtimedop(kernel, id, operations, count, None)
}

pub(super) fn semtimedop(
    kernel: &mut Kernel,
    id: i32,
    operations: Pointer,
    count: u32,
    timeout: Option<Pointer>,
) -> Result<()> {
    let timeout = timeout.map(|timeout| read_valid_duration(timeout, TIMESPEC)).transpose()?;
    match count as usize {
        0 => errno(EINVAL),
        count @ ..=MAX_OPERATIONS => {
            kernel.operate_semaphores(id, operations.read_array(count)?, timeout)
        }
        _ => errno(E2BIG),
    }
}

pub(super) fn semctl(
    kernel: &mut Kernel,
    id: i32,
    index: u32,
    command: i32,
    argument: Pointer,
) -> Result {
    if matches!(command, IPC_INFO | SEM_STAT..=SEM_STAT_ANY) {
        return no_listing();
    }
    let (index, time) = (index as usize, kernel.timestamp().seconds);
    let reads = matches!(command, IPC_STAT | GETPID..=GETZCNT);
    let (header, set) = kernel.ipc.semaphores.get(id, if reads { S_IRUSR } else { 0 })?;
    let count = set.semaphores.len();
    match command {
        IPC_STAT => argument.fill(|status: &mut semid_ds| {
            describe(header, &mut status.sem_perm);
            (status.sem_otime, status.sem_ctime) = (set.operated, header.changed);
            status.sem_nsems = count as _;
        })?,
        IPC_SET => update(header, argument, time)?,
        IPC_RMID => kernel.remove_semaphores(id)?,
        GETALL => argument.write_array(&Vec::from_iter(
            set.semaphores.iter().map(|semaphore| semaphore.value as u16),
        ))?,
        SETALL => {
            let values = argument.read_array::<u16>(count)?.into_iter().map(i32::from);
            kernel.set_semaphores(id, 0, &Vec::from_iter(values))?;
        }
        _ if index >= count => return errno(EINVAL),
        SETVAL => kernel.set_semaphores(id, index, &[argument.address() as i32])?,
        GETVAL => return Ok(set.semaphores[index].value as usize),
        GETPID => return Ok(set.semaphores[index].last_user as usize),
        GETNCNT | GETZCNT => return kernel.semaphore_waiters(id, index, command == GETZCNT),
        _ => return errno(EINVAL),
    }
    Ok(0)
}

pub(super) fn msgsnd(
    kernel: &mut Kernel,
    id: i32,
    message: Pointer,
    length: usize,
    flags: i32,
) -> Result<()> {
    let kind: i64 = message.read()?;
    if kind < 1 || length > MAX_MESSAGE {
        return errno(EINVAL);
    }
    kernel.add_queued(id, (kind, message.offset(size_of_val(&kind)).read_array(length)?), flags)
}

pub(super) fn msgrcv(
    kernel: &mut Kernel,
    id: i32,
    message: Pointer,
    room: isize,
    wanted: i64,
    flags: i32,
) -> Result {
    if flags & MSG_COPY != 0 {
        return unsupported("`MSG_COPY`");
    }
    let (kind, text) = kernel.take_queued(id, room.try_into().or(errno(EINVAL))?, wanted, flags)?;
    message.write(kind)?;
    message.offset(size_of_val(&kind)).write_array(&text).and(Ok(text.len()))
}

pub(super) fn msgctl(kernel: &mut Kernel, id: i32, command: i32, status: Pointer) -> Result<()> {
    let time = kernel.timestamp().seconds;
    match command {
        IPC_STAT => {
            let (header, queue) = kernel.ipc.queues.get(id, S_IRUSR)?;
            status.fill(|status: &mut msqid_ds| {
                describe(header, &mut status.msg_perm);
                (status.msg_qnum, status.__msg_cbytes) =
                    (queue.messages.len() as _, queue.size() as _);
                (status.msg_lspid, status.msg_stime) = (queue.sent.process, queue.sent.time);
                (status.msg_lrpid, status.msg_rtime) =
                    (queue.received.process, queue.received.time);
                (status.msg_qbytes, status.msg_ctime) = (queue.capacity as _, header.changed);
            })
        }
        IPC_SET => {
            let capacity = status.read::<msqid_ds>()?.msg_qbytes as usize;
            if capacity > QUEUE_CAPACITY {
                return errno(EPERM);
            }
            update(&mut kernel.ipc.queues.get(id, 0)?.0, status, time)?;
            kernel.resize_queue(id, capacity)
        }
        IPC_RMID => kernel.remove_queue(id),
        IPC_INFO | MSG_STAT..=MSG_STAT_ANY => no_listing(),
        _ => errno(EINVAL),
    }
}
