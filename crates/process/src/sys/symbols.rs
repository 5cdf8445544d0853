//! Functions of libc that the executable replaces. Outside of a node, each calls the original.
//!
//! Clocks and name lookups must be replaced, because libc can answer them without a system call
//! that the filter would see. The others only save the cost of a trap.

use std::ffi::CStr;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use libc::*;

use super::memory::Pointer;
use super::{calls, node, origin};

/// Calls the next definition of a function, which takes at most seven integers or pointers.
macro_rules! original {
    ($name:ident($($argument:expr),*)) => {{
        static ADDRESS: AtomicUsize = AtomicUsize::new(0);
        // SAFETY: the name ends with a NUL, and libc defines it. In the System V ABI, integers and
        // pointers are passed alike, and surplus arguments are ignored.
        unsafe {
            if ADDRESS.load(Relaxed) == 0 {
                let name = concat!(stringify!($name), "\0");
                ADDRESS.store(dlsym(RTLD_NEXT, name.as_ptr().cast()) as usize, Relaxed);
            }
            type Function = unsafe extern "C" fn(usize, ...) -> isize;
            std::mem::transmute::<usize, Function>(ADDRESS.load(Relaxed))($($argument),*)
        }
    }};
}

/// Makes a simulated system call, and reports errors through `errno`.
fn handle_syscall(number: c_long, arguments: [usize; 6]) -> isize {
    let result = calls::handle_syscall(number, arguments);
    if result < 0 {
        // SAFETY: the location of `errno` is always valid.
        unsafe { *__errno_location() = -result as i32 };
    }
    result.max(-1)
}

/// Defines functions that are thin wrappers of a system call with this many arguments.
macro_rules! wrappers {
    ($($name:ident: $number:ident / $count:literal,)*) => {$(
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name(
            a: usize, b: usize, c: usize, d: usize, e: usize, f: usize,
        ) -> isize {
            if !node::is_node() {
                return original!($name(a, b, c, d, e, f));
            }
            let mut arguments = [a, b, c, d, e, f];
            arguments[$count..].fill(0);
            handle_syscall($number, arguments)
        }
    )*};
}

wrappers! {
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

/// The standard library's locks call this for `futex`.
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
        SYS_futex if node::is_node() => handle_syscall(SYS_futex, [a, b, c, d, e, f]),
        _ => original!(syscall(number, a, b, c, d, e, f)),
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
    handle_syscall(SYS_clock_gettime, [CLOCK_REALTIME as usize, time, 0, 0, 0, 0]);
    TIME_UTC as isize
}

/// Returns the CPU time of the process. In a node, computing takes no time.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock() -> isize {
    if node::is_node() { 0 } else { original!(clock(0usize)) }
}

/// Resolves the host names of the cluster. No resolver is asked.
#[unsafe(no_mangle)]
unsafe extern "C" fn getaddrinfo(name: usize, service: usize, hints: usize, list: usize) -> isize {
    if !node::is_node() {
        return original!(getaddrinfo(name, service, hints, list));
    }
    let hints = Pointer(hints).read::<addrinfo>();
    let ip = match Pointer(name).c_str().to_string_lossy() {
        _ if name == 0 && hints.is_some_and(|it| it.ai_flags & AI_PASSIVE != 0) => {
            Some(Ipv4Addr::UNSPECIFIED)
        }
        _ if name == 0 => Some(Ipv4Addr::LOCALHOST),
        name => node::with_kernel(|kernel| kernel.resolve(&name)),
    };
    let Some(ip) = ip else { return EAI_NONAME as isize };
    let port =
        if service == 0 { Ok(0) } else { Pointer(service).c_str().to_string_lossy().parse() };
    let Ok(port) = port else { return EAI_SERVICE as isize };
    // glibc's `freeaddrinfo` expects the entry and its address in one allocation.
    // SAFETY: the call takes no pointer.
    let entry = unsafe { malloc(size_of::<addrinfo>() + size_of::<sockaddr_in>()) } as usize;
    if entry == 0 {
        return EAI_MEMORY as isize;
    }
    let address = entry + size_of::<addrinfo>();
    Pointer(address).write(calls::encode_address(SocketAddrV4::new(ip, port)));
    Pointer(entry).fill(|it: &mut addrinfo| {
        (it.ai_family, it.ai_socktype) = (AF_INET, hints.map_or(SOCK_STREAM, |it| it.ai_socktype));
        (it.ai_addr, it.ai_addrlen) = (address as _, size_of::<sockaddr_in>() as _);
    });
    Pointer(list).write(entry);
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
    let name: &CStr = Pointer(Pointer(arguments).read().unwrap_or(0)).c_str();
    let main = if name == origin::NAME { origin::serve as *const () as usize } else { main };
    original!(__libc_start_main(main, count, arguments, a, b, c, d))
}
