//! Functions of libc that the executable replaces. Outside of a node and of a sealed machine, each
//! calls the original.
//!
//! Clocks and name lookups must be replaced, because libc can answer them without a system call
//! that the filter would see. The others only save the cost of a trap.

use std::ffi::CStr;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use libc::*;

use super::pointer::Pointer;
use super::{calls, lent_thread, node, origin};
use crate::kernel::addresses::{Address, loopback, to_ipv6, wildcard};

pub(super) use crate::kernel::processes::USER_ID;

/// The next definition of a replaced function.
struct Original {
    /// The name, which ends with a NUL.
    name: &'static str,
    address: AtomicUsize,
}

impl Original {
    /// Returns the address, or 0 if there is no such function. Only the first call looks it up.
    fn resolve(&self) -> usize {
        if self.address.load(Relaxed) == 0 {
            // SAFETY: the name ends with a NUL.
            let address = unsafe { dlsym(RTLD_NEXT, self.name.as_ptr().cast()) };
            self.address.store(address as usize, Relaxed);
        }
        self.address.load(Relaxed)
    }
}

/// Declares the originals of all replaced functions.
macro_rules! originals {
    ($($name:ident)*) => {
        mod originals {
            use super::{AtomicUsize, Original};

            $(pub static $name: Original =
                Original { name: concat!(stringify!($name), "\0"), address: AtomicUsize::new(0) };)*
            pub static ALL: &[&Original] = &[$(&$name),*];
        }
    };
}

/// Calls the next definition of a function, which takes at most seven integers or pointers.
macro_rules! original {
    ($name:ident($($argument:expr),*)) => {{
        type Function = unsafe extern "C" fn(usize, ...) -> isize;
        let address = originals::$name.resolve();
        assert!(address != 0, concat!("libc does not define `", stringify!($name), "`"));
        // SAFETY: this is the address of libc's function. In the System V ABI, integers and
        // pointers are passed alike, and surplus arguments are ignored.
        unsafe { std::mem::transmute::<usize, Function>(address)($($argument),*) }
    }};
}

/// Makes a simulated system call, and reports errors through `errno`.
///
/// # Safety
/// The pointers among the arguments must be null or valid for the call.
unsafe fn handle_syscall(number: c_long, arguments: [usize; 6]) -> isize {
    // SAFETY: the caller vouches for the arguments.
    let result = unsafe { calls::handle_service(number, arguments) };
    if result < 0 {
        // SAFETY: the location of `errno` is always valid.
        unsafe { *__errno_location() = -result as i32 };
    }
    result.max(-1)
}

/// Defines functions that are thin wrappers of a system call with this many arguments. The
/// replaced functions in brackets are defined separately.
macro_rules! wrappers {
    ([$($other:ident)*] $($name:ident: $number:ident / $count:literal,)*) => {$(
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name(
            a: usize, b: usize, c: usize, d: usize, e: usize, f: usize,
        ) -> isize {
            if !node::is_node() {
                // SAFETY: invariant 3.
                let sealed = unsafe { lent_thread::answer($number, [a, b]) };
                return sealed.unwrap_or_else(|| original!($name(a, b, c, d, e, f)));
            }
            let mut arguments = [a, b, c, d, e, f];
            arguments[$count..].fill(0);
            // SAFETY: invariant 3.
            unsafe { handle_syscall($number, arguments) }
        }
    )*
        originals!($($name)* $($other)*);
    };
}

wrappers! {
    [syscall sched_getcpu timespec_get clock getaddrinfo getpwuid_r __libc_start_main]
    clock_gettime: SYS_clock_gettime / 2,
    gettimeofday: SYS_gettimeofday / 2,
    time: SYS_time / 1,
    getrandom: SYS_getrandom / 3,
    epoll_wait: SYS_epoll_wait / 4,
    epoll_ctl: SYS_epoll_ctl / 4,
    read: SYS_read / 3,
    write: SYS_write / 3,
    writev: SYS_writev / 3,
    recv: SYS_recvfrom / 4,
    recvfrom: SYS_recvfrom / 6,
    send: SYS_sendto / 4,
    sendto: SYS_sendto / 6,
    sendmsg: SYS_sendmsg / 3,
    close: SYS_close / 1,
    // Starting a runtime, and opening and closing a connection.
    epoll_create1: SYS_epoll_create1 / 1,
    eventfd: SYS_eventfd2 / 2,
    fcntl: SYS_fcntl / 3,
    socket: SYS_socket / 3,
    socketpair: SYS_socketpair / 4,
    bind: SYS_bind / 3,
    listen: SYS_listen / 2,
    connect: SYS_connect / 3,
    accept4: SYS_accept4 / 4,
    getsockname: SYS_getsockname / 3,
    getpeername: SYS_getpeername / 3,
    getsockopt: SYS_getsockopt / 5,
    setsockopt: SYS_setsockopt / 5,
    shutdown: SYS_shutdown / 2,
}

/// The standard library's locks call this for `futex`, and older versions of `rand` for entropy.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: usize,
    a: usize,
    b: usize,
    c: usize,
    d: usize,
    e: usize,
    f: usize,
) -> isize {
    match number as c_long {
        // SAFETY: invariant 3.
        SYS_futex if node::is_node() => unsafe { handle_syscall(SYS_futex, [a, b, c, d, e, f]) },
        // SAFETY: invariant 3.
        call => unsafe { lent_thread::answer(call, [a, b]) }
            .unwrap_or_else(|| original!(syscall(number, a, b, c, d, e, f))),
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn sched_getcpu() -> isize {
    if node::is_node() { 0 } else { original!(sched_getcpu(0usize)) }
}

/// glibc reads the clock for this without calling the replaced `clock_gettime`.
#[unsafe(no_mangle)]
unsafe extern "C" fn timespec_get(time: usize, base: usize) -> isize {
    const TIME_UTC: c_int = 1;
    if !node::is_node() {
        return original!(timespec_get(time, base));
    }
    if base as c_int != TIME_UTC {
        return 0;
    }
    // SAFETY: invariant 3.
    unsafe { handle_syscall(SYS_clock_gettime, [CLOCK_REALTIME as usize, time, 0, 0, 0, 0]) };
    TIME_UTC as isize
}

/// Returns the CPU time of the process, in microseconds.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock() -> isize {
    if !node::is_node() {
        return original!(clock(0usize));
    }
    if node::inspect_kernel(|kernel| kernel.model.has_cpu_timers()) == Some(true) {
        node::pause_if_polling_clock();
    }
    node::process_cpu_time() as isize
}

/// # Safety
/// The address must be null or that of a C string.
unsafe fn copy_text(address: usize) -> String {
    // SAFETY: the caller vouches for the address.
    let bytes = unsafe { Pointer::trusted(address) }.read_string();
    String::from_utf8_lossy(&bytes.unwrap_or_default()).into()
}

/// Resolves the host names of the cluster. No resolver is asked.
#[unsafe(no_mangle)]
unsafe extern "C" fn getaddrinfo(name: usize, service: usize, hints: usize, list: usize) -> isize {
    if !node::is_node() {
        return original!(getaddrinfo(name, service, hints, list));
    }
    // SAFETY: invariant 3.
    let (hints, text, port) = unsafe {
        ((hints as *const addrinfo).as_ref().copied(), copy_text(name), copy_text(service))
    };
    let (family, flags) = hints.map_or((AF_UNSPEC, 0), |hints| (hints.ai_family, hints.ai_flags));
    let wants_ipv6 = family == AF_INET6;
    let ip = match text.parse() {
        _ if name == 0 && flags & AI_PASSIVE != 0 => Some(wildcard(wants_ipv6)),
        _ if name == 0 => Some(loopback(wants_ipv6)),
        Ok(ip @ IpAddr::V4(_)) if wants_ipv6 => {
            (flags & AI_V4MAPPED != 0).then(|| to_ipv6(ip).into())
        }
        Ok(IpAddr::V6(_)) if family == AF_INET => None,
        Ok(ip) => Some(ip),
        Err(_) => node::with_kernel(|kernel| kernel.resolve(&text, wants_ipv6)),
    };
    let Some(ip) = ip else { return EAI_NONAME as isize };
    let port = if service == 0 { Ok(0) } else { port.parse() };
    let Ok(port) = port else { return EAI_SERVICE as isize };
    let has_both = text == "localhost"
        && family == AF_UNSPEC
        && node::with_kernel(|kernel| kernel.model.lists_all_addresses());
    let kind = hints.map_or(SOCK_STREAM, |hints| hints.ai_socktype);

    // glibc sorts the IPv6 address first.
    let mut first = std::ptr::null_mut();
    for ip in [ip].into_iter().chain(has_both.then(|| loopback(true))) {
        let Some(entry) = prepend_address(SocketAddr::new(ip, port), kind, first) else {
            // SAFETY: the list is empty, or is allocated as glibc expects.
            unsafe { libc::freeaddrinfo(first) };
            return EAI_MEMORY as isize;
        };
        first = entry;
    }
    // SAFETY: `list` is valid (invariant 3).
    unsafe { (list as *mut *mut addrinfo).write(first) };
    0
}

/// Allocates an entry of the result of `getaddrinfo`, unless memory runs out.
fn prepend_address(address: SocketAddr, kind: i32, next: *mut addrinfo) -> Option<*mut addrinfo> {
    let bytes = Address::Ip(address).encode();
    // glibc's `freeaddrinfo` expects the entry and its address in one allocation.
    // SAFETY: the call takes no pointer.
    let entry = unsafe { malloc(size_of::<addrinfo>() + bytes.len()) }.cast::<addrinfo>();
    if entry.is_null() {
        return None;
    }
    // SAFETY: the allocation has room for both, and all zeros is a valid entry.
    unsafe {
        let mut info: addrinfo = std::mem::zeroed();
        info.ai_family = if address.is_ipv6() { AF_INET6 } else { AF_INET };
        info.ai_socktype = kind;
        info.ai_addr = entry.add(1).cast();
        info.ai_addr.cast::<u8>().copy_from(bytes.as_ptr(), bytes.len());
        info.ai_addrlen = bytes.len() as _;
        info.ai_next = next;
        entry.write(info);
    }
    Some(entry)
}

/// Looks up a user. A node without `/etc/passwd` knows only its own, whose home is `/`.
#[unsafe(no_mangle)]
unsafe extern "C" fn getpwuid_r(
    id: usize,
    entry: usize,
    buffer: usize,
    size: usize,
    result: usize,
) -> isize {
    if !node::is_node()
        || node::with_kernel(|kernel| kernel.status((AT_FDCWD, "/etc/passwd"), 0).is_ok())
    {
        return original!(getpwuid_r(id, entry, buffer, size, result));
    }
    // SAFETY: invariant 3.
    unsafe { (result as *mut usize).write(0) };
    if id as u32 != USER_ID {
        return 0;
    }
    let texts = [c"user", c"x", c"", c"/", c"/bin/sh"].map(CStr::to_bytes_with_nul);
    if size < texts.iter().map(|text| text.len()).sum() {
        return ERANGE as isize;
    }
    let mut end = buffer;
    let [pw_name, pw_passwd, pw_gecos, pw_dir, pw_shell] = texts.map(|text| {
        let start = end;
        // SAFETY: the buffer is valid (invariant 3), and large enough.
        unsafe { (start as *mut u8).copy_from(text.as_ptr(), text.len()) };
        end += text.len();
        start as *mut c_char
    });
    // SAFETY: invariant 3.
    unsafe {
        (entry as *mut passwd).write(passwd {
            pw_name,
            pw_passwd,
            pw_uid: USER_ID,
            pw_gid: USER_ID,
            pw_gecos,
            pw_dir,
            pw_shell,
        });
        (result as *mut usize).write(entry);
    }
    0
}

/// The function that calls `main`. Replacing `main` here lets the origin start after all
/// constructors have run, and before the Rust runtime and the test harness.
#[unsafe(no_mangle)]
unsafe extern "C" fn __libc_start_main(
    main: usize,
    count: usize,
    arguments: usize,
    a: usize,
    b: usize,
    c: usize,
    d: usize,
) -> isize {
    // A later first call might come from a signal handler, where `dlsym` is not safe.
    for original in originals::ALL {
        original.resolve();
    }
    // SAFETY: `arguments` is the `argv` of the process, which has `count` strings.
    let is_origin =
        count as c_int > 0 && unsafe { CStr::from_ptr(*(arguments as *const _)) } == origin::NAME;
    let main = if is_origin { origin::serve as *const () as usize } else { main };
    original!(__libc_start_main(main, count, arguments, a, b, c, d))
}
