//! Calls with raw arguments, so that lengths and padding are compared too.

use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::ptr::null_mut;

use libc::*;

fn check(result: i32) -> io::Result<usize> {
    usize::try_from(result).map_err(|_| io::Error::last_os_error())
}

pub fn set_option(fd: &impl AsRawFd, (level, name): (i32, i32), value: &[u8]) -> io::Result<usize> {
    // SAFETY: the pointer and the length are those of a slice.
    check(unsafe {
        setsockopt(fd.as_raw_fd(), level, name, value.as_ptr().cast(), value.len() as _)
    })
}

pub fn option(fd: &impl AsRawFd, (level, name): (i32, i32)) -> io::Result<i32> {
    let mut value = 0;
    let mut size = size_of::<i32>() as socklen_t;
    // SAFETY: `size` is the size of `value`.
    check(unsafe {
        getsockopt(fd.as_raw_fd(), level, name, (&raw mut value).cast(), &raw mut size)
    })?;
    Ok(value)
}

/// Closes `target` and reuses its number, although another thread may be using it.
pub fn replace(target: &impl AsRawFd, new: &impl AsRawFd) {
    // SAFETY: the number stays open, so its owner can still close it.
    check(unsafe { dup3(new.as_raw_fd(), target.as_raw_fd(), O_CLOEXEC) }).unwrap();
}

fn header(data: &mut iovec, control: &mut [u8]) -> mmsghdr {
    let msg_hdr = msghdr {
        msg_name: null_mut(),
        msg_namelen: 0,
        msg_iov: data,
        msg_iovlen: 1,
        msg_control: control.as_mut_ptr().cast(),
        msg_controllen: control.len(),
        msg_flags: 0,
    };
    mmsghdr { msg_hdr, msg_len: 0 }
}

/// Sends `bytes` twice with one control message, and returns the lengths sent.
pub fn send_twice(
    fd: &impl AsRawFd,
    bytes: &[u8],
    (level, kind): (i32, i32),
    value: &[u8],
) -> io::Result<Vec<u32>> {
    let length = (size_of::<cmsghdr>() + value.len()).to_ne_bytes();
    let mut control = [&length[..], &level.to_ne_bytes(), &kind.to_ne_bytes(), value].concat();
    let mut data = iovec { iov_base: bytes.as_ptr().cast_mut().cast(), iov_len: bytes.len() };
    let mut headers = [header(&mut data, &mut control); 2];
    // SAFETY: both headers point to live buffers, which are only read.
    let sent = check(unsafe { sendmmsg(fd.as_raw_fd(), headers.as_mut_ptr(), 2, 0) })?;
    Ok(headers[..sent].iter().map(|header| header.msg_len).collect())
}

/// The most datagrams that [`receive_all`] returns.
pub const BATCH: usize = 8;

/// A payload, its control messages and its flags.
pub type Message = (Vec<u8>, Vec<u8>, i32);

/// Receives the waiting datagrams, with `space` bytes for the control messages of each.
pub fn receive_all(fd: &impl AsRawFd, space: usize, flags: i32) -> io::Result<Vec<Message>> {
    let mut buffers = [[0u8; 4]; BATCH];
    let mut controls = vec![vec![0; space]; BATCH];
    let mut parts = buffers
        .each_mut()
        .map(|buffer| iovec { iov_len: buffer.len(), iov_base: buffer.as_mut_ptr().cast() });
    let mut headers: Vec<_> =
        parts.iter_mut().zip(&mut controls).map(|(data, control)| header(data, control)).collect();
    // SAFETY: each of the headers points to live buffers of its own.
    let count = check(unsafe {
        recvmmsg(fd.as_raw_fd(), headers.as_mut_ptr(), BATCH as _, flags, null_mut())
    })?;
    let message = |index: usize| {
        let mmsghdr { msg_hdr, msg_len } = headers[index];
        let control = controls[index][..msg_hdr.msg_controllen].to_vec();
        (buffers[index][..msg_len as usize].to_vec(), control, msg_hdr.msg_flags)
    };
    Ok((0..count).map(message).collect())
}

pub fn open_timer(clock: i32, flags: i32) -> io::Result<OwnedFd> {
    // SAFETY: the descriptor is new, so nothing else owns it.
    unsafe { Ok(OwnedFd::from_raw_fd(check(timerfd_create(clock, flags | TFD_CLOEXEC))? as i32)) }
}

/// An `itimerspec`: the seconds and nanoseconds of the interval, then those of the expiration.
pub type Setting = [i64; 4];

pub fn set_timer(fd: &impl AsRawFd, flags: i32, new: Setting) -> io::Result<Setting> {
    let mut old = Setting::default();
    // SAFETY: `Setting` has the layout of `itimerspec`.
    check(unsafe {
        timerfd_settime(fd.as_raw_fd(), flags, new.as_ptr().cast(), old.as_mut_ptr().cast())
    })?;
    Ok(old)
}

pub fn timer(fd: &impl AsRawFd) -> io::Result<Setting> {
    let mut setting = Setting::default();
    // SAFETY: `Setting` has the layout of `itimerspec`.
    check(unsafe { timerfd_gettime(fd.as_raw_fd(), setting.as_mut_ptr().cast()) })?;
    Ok(setting)
}

/// Returns the number of ready descriptors, up to `max`.
pub fn count_ready(epoll: &impl AsRawFd, max: usize, timeout: i32) -> io::Result<usize> {
    let mut events = vec![epoll_event { events: 0, u64: 0 }; max];
    // SAFETY: there is room for `max` events.
    check(unsafe { epoll_wait(epoll.as_raw_fd(), events.as_mut_ptr(), max as i32, timeout) })
}

/// Maps the first page of a file with `flags`, and calls `msync` at `offset` in it.
pub fn map_and_sync(file: &impl AsRawFd, flags: i32, offset: usize, mode: i32) -> io::Result<u8> {
    // SAFETY: `MAP_FIXED` replaces only the page that is reserved here. The file is not empty, and
    // nothing refers to the pages when they are unmapped.
    unsafe {
        let reserved = mmap(null_mut(), 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        let page = mmap(reserved, 1, PROT_READ, flags, file.as_raw_fd(), 0);
        assert_ne!(page, MAP_FAILED);
        assert_eq!(page == reserved, flags & MAP_FIXED != 0);
        let result = check(msync(page.byte_add(offset), 1, mode)).map(|_| page.cast::<u8>().read());
        munmap(page, 1);
        if page != reserved {
            munmap(reserved, 1);
        }
        result
    }
}

/// Returns the number of bytes that the peer has not acknowledged.
pub fn queued_output(fd: &impl AsRawFd) -> i32 {
    let mut count = 0;
    // SAFETY: the request writes one integer.
    assert_eq!(unsafe { libc::ioctl(fd.as_raw_fd(), libc::TIOCOUTQ, &raw mut count) }, 0);
    count
}
