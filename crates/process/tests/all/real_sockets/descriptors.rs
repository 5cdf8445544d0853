//! Scripts for blocked calls, readiness, locks, timers and mappings.

#![allow(clippy::disallowed_types, reason = "clocks are virtual in a node")]

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream, UdpSocket};
use std::os::unix::net::UnixStream;
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use libc::*;
use nix::fcntl::{FcntlArg, fcntl};
use rustix::event::epoll::{self, CreateFlags, EventData, EventFlags};
use test_support::random::Rng;

use super::{Log, ffi, spawn_blocked};

pub fn a_blocked_call_keeps_its_mode(log: &mut Log) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    thread::scope(|scope| {
        let acceptor = spawn_blocked(scope, || listener.accept().map(drop));
        listener.set_nonblocking(true).unwrap();
        drop(io::pipe());
        log.pause();
        let _client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        log.call(acceptor.join().unwrap());
    });
    log.call(listener.accept().map(drop));

    const MORE_THAN_A_BUFFER: usize = 1 << 20;
    let bytes = vec![0; MORE_THAN_A_BUFFER];
    let (near, mut far) = UnixStream::pair().unwrap();
    thread::scope(|scope| {
        spawn_blocked(scope, || (&near).write(&bytes).and(near.shutdown(Shutdown::Write)));
        near.set_nonblocking(true).unwrap();
        log.call(far.read_to_end(&mut Vec::new()));
    });
}

pub fn a_blocked_call_keeps_its_description(log: &mut Log) {
    let (near, mut far) = UnixStream::pair().unwrap();
    far.set_nonblocking(true).unwrap();
    thread::scope(|scope| {
        let reader = spawn_blocked(scope, || rustix::io::read(&near, &mut [0; 8]));
        ffi::replace(&near, &File::open("/dev/null").unwrap());
        log.pause();
        log.read(&near, 1);
        log.read(&far, 1);
        log.call(far.write(b"abc"));
        log.call(reader.join().unwrap());
    });
    log.read(&far, 1);
}

pub fn an_empty_read_does_not_wait(log: &mut Log) {
    log.read(&io::pipe().unwrap().0, 0);
    log.read(&UnixStream::pair().unwrap().0, 0);
    log.read(UdpSocket::bind("127.0.0.1:0").unwrap(), 0);
}

pub fn epoll_needs_room_for_an_event(log: &mut Log) {
    log.call(ffi::count_ready(&epoll::create(CreateFlags::CLOEXEC).unwrap(), 0, 0));
}

pub fn poll_reports_normal_data(log: &mut Log) {
    let (reader, mut writer) = io::pipe().unwrap();
    let set = epoll::create(CreateFlags::CLOEXEC).unwrap();
    epoll::add(&set, &reader, EventData::new_u64(0), EventFlags::RDNORM | EventFlags::ET).unwrap();
    for _ in 0..2 {
        writer.write_all(b"a").unwrap();
        log.poll(&set);
        log.call(ffi::count_ready(&set, 1, 0));
    }
    log.poll(&reader);
    log.poll(&writer);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    log.pause();
    log.poll(&listener);
    log.poll(&client);
    log.poll(File::create(log.directory.join("file")).unwrap());
    log.poll(rustix::event::eventfd(1, rustix::event::EventfdFlags::CLOEXEC).unwrap());
}

pub fn process_locks_conflict_with_description_locks(log: &mut Log) {
    let path = log.directory.join("file");
    File::create(&path).unwrap();
    let open = |index| File::options().read(index != 0).write(index != 1).open(&path).unwrap();
    let mut files = [0, 1, 2].map(open);
    let mut random = Rng::new(1);
    for _ in 0..1000 {
        let index = random.below_u64(3) as usize;
        let kind = [F_RDLCK, F_WRLCK, F_UNLCK][random.below_u64(3) as usize];
        let mut lock = flock {
            l_type: kind as _,
            l_whence: SEEK_SET as _,
            l_start: random.below_u64(8) as _,
            l_len: random.below_u64(4) as _,
            l_pid: 0,
        };
        let command = match random.below_u64(9) {
            0 => {
                // A child that another test is starting could keep the description open.
                let all = flock { l_type: F_UNLCK as _, l_start: 0, l_len: 0, ..lock };
                fcntl(&files[index], FcntlArg::F_OFD_SETLK(&all)).unwrap();
                files[index] = open(index);
                continue;
            }
            1 | 2 => FcntlArg::F_OFD_SETLK(&lock),
            3 | 4 if kind != F_UNLCK => FcntlArg::F_OFD_GETLK(&mut lock),
            5 => FcntlArg::F_GETLK(&mut lock),
            _ => FcntlArg::F_SETLK(&lock),
        };
        // Which of several conflicts is reported is unspecified.
        log.call(fcntl(&files[index], command).map(|_| i32::from(lock.l_type) == F_UNLCK));
    }
}

pub fn timers_expire(log: &mut Log) {
    const HOUR: i64 = 3600;
    const MILLISECOND: i64 = 1_000_000;
    let in_hours = |[interval, _, left, _]: ffi::Setting| {
        [interval, left].map(|seconds| (seconds + HOUR / 2) / HOUR)
    };
    log.call(ffi::open_timer(CLOCK_THREAD_CPUTIME_ID, 0).map(drop));
    log.call(ffi::open_timer(CLOCK_MONOTONIC, O_APPEND).map(drop));
    let timer = ffi::open_timer(CLOCK_REALTIME, TFD_NONBLOCK).unwrap();
    let set = epoll::create(CreateFlags::CLOEXEC).unwrap();
    epoll::add(&set, &timer, EventData::new_u64(0), EventFlags::IN | EventFlags::ET).unwrap();
    log.call(ffi::timer(&set));
    log.call(rustix::io::write(&timer, &[1; 8]));
    let now = UNIX_EPOCH.elapsed().unwrap().as_secs() as i64;
    for reads in [true, false] {
        for (flags, setting, expires) in [
            (0, [0, 0, 0, MILLISECOND], true),
            (0, [HOUR, 0, 2 * HOUR, 0], false),
            (0, [0, 0, 0, 1000 * MILLISECOND], false),
            (0, [-1, 0, 0, 0], false),
            (8, [0; 4], false),
            (0, [HOUR, 0, 0, 1], true),
            (TFD_TIMER_ABSTIME, [2 * HOUR, 0, now - 5 * HOUR, 0], true),
            (TFD_TIMER_ABSTIME, [0, 0, now + HOUR, 0], false),
            (0, [0; 4], false),
        ] {
            log.call(ffi::set_timer(&timer, flags, setting).map(in_hours));
            log.call(ffi::count_ready(&set, 1, if expires { -1 } else { 0 }));
            log.call(ffi::count_ready(&set, 1, 0));
            log.poll(&timer);
            log.call(ffi::timer(&timer).map(in_hours));
            if reads {
                [7, 9, 8].into_iter().for_each(|length| log.read(&timer, length));
            }
        }
    }
    let periodic = ffi::open_timer(CLOCK_MONOTONIC, 0).unwrap();
    let start = Instant::now();
    ffi::set_timer(&periodic, 0, [0, MILLISECOND, 0, MILLISECOND]).unwrap();
    for ticks in 1..=3 {
        log.call(rustix::io::read(&periodic, &mut [0; 8]));
        log.value(start.elapsed() >= Duration::from_millis(ticks));
    }
}

pub fn flags_of_shared_mappings(log: &mut Log) {
    let mut file = File::create_new(log.directory.join("mapped")).unwrap();
    file.write_all(b"a").unwrap();
    for flag in [MAP_SHARED_VALIDATE, MAP_FIXED, MAP_NORESERVE, MAP_POPULATE] {
        for mode in [0, MS_ASYNC, MS_INVALIDATE, MS_SYNC | MS_ASYNC, -1] {
            for offset in [0, 1] {
                log.call(ffi::map_and_sync(&file, MAP_SHARED | flag, offset, mode));
            }
        }
    }
}
