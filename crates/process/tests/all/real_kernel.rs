//! Runs the same random calls in a node and on the real kernel, and compares every result.
//! `real_network` does so for `epoll` and for traffic between nodes.

use std::fmt::Debug;
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, IoSlice, IoSliceMut, Read, Seek, SeekFrom, Write};
use std::net::{Shutdown, TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsFd;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::fcntl::{FcntlArg, fcntl};
use rustix::event::{PollFd, PollFlags, Timespec};
use rustix::fs::{AtFlags, FallocateFlags, Timestamps, linkat, readlinkat_raw, symlinkat};
use splitbrain::{NodeId, RawNode, data};
use splitbrain_process::{Host, Output, Process, Program, Timer};
use test_support::deadline::{DEADLINE, exit_if_blocked};
use test_support::random::Rng;

use crate::ffi::{Mapping, read_mapped};

#[data(Copy, Saved)]
enum Layer {
    Files,
    Locks,
    Mappings,
    Tcp,
    Udp,
    Pair,
}

/// A source of calls, and the record of their results.
struct Script {
    random: Rng,
    results: Vec<String>,
    /// How long the real kernel gets to deliver what a call has sent.
    pause: Duration,
}

impl Script {
    fn below(&mut self, n: u64) -> u64 {
        self.random.below_u64(n)
    }

    fn record<T: Debug>(&mut self, call: impl Debug, result: io::Result<T>) {
        self.results.push(format!("{call:?}: {:?}", result.map_err(|it| it.raw_os_error())));
    }

    fn read(&mut self, call: &str, read: impl FnOnce(&mut [u8]) -> io::Result<usize>) {
        let mut buffer = vec![0; 1 + self.below(12) as usize];
        let result = read(&mut buffer).map(|length| buffer[..length].to_vec());
        self.record(call, result);
    }

    fn files(&mut self, root: &Path) {
        const NAMES: [&str; 8] = ["a", "b", "d", "e", "d/a", "d/e", "d/e/a", "d/../b"];
        let root = &root.canonicalize().unwrap();
        let relative = |path: PathBuf| path.strip_prefix(root).unwrap_or(&path).to_owned();
        let directory = File::open(root).unwrap();
        let mut open: [Option<File>; 3] = Default::default();
        for _ in 0..150 {
            let names = [(); 2].map(|()| NAMES[self.below(8) as usize]);
            let [path, target] = names.map(|name| root.join(name));
            let (slot, offset, bytes) =
                (self.below(3) as usize, self.below(20), self.random.bytes(9));
            match (self.below(33), &mut open[slot]) {
                (0, _) => self.record(("mkdir", names), fs::create_dir(path)),
                (1, _) => self.record(("rmdir", names), fs::remove_dir(path)),
                (2, _) => self.record(("unlink", names), fs::remove_file(path)),
                (3, _) => self.record(("rename", names), fs::rename(path, target)),
                (4, _) if offset < 10 => {
                    let follow = AtFlags::SYMLINK_FOLLOW;
                    let result = linkat(&directory, names[0], &directory, names[1], follow);
                    self.record(("linkat", names), result.map_err(Into::into));
                }
                (4, _) => self.record(("link", names), fs::hard_link(path, target)),
                (5, _) => self.record(("read", names), fs::read(path)),
                (6, _) => {
                    let names = fs::read_dir(path).map(|it| it.map(|it| it.unwrap().file_name()));
                    self.record(
                        "list",
                        names.map(Iterator::collect::<std::collections::BTreeSet<_>>),
                    );
                }
                (7, _) => {
                    let status =
                        fs::metadata(path).map(|it| it.is_file().then(|| (it.len(), it.nlink())));
                    self.record(("stat", names), status);
                }
                (26, _) if offset >= 15 => {
                    let result = symlinkat(names[1], &directory, names[0]);
                    self.record(("symlinkat", names), result.map_err(Into::into));
                }
                (26, _) => {
                    // No target starts with `..` or is the root, so no path leaves the folder.
                    let target = if offset < 5 { &target } else { Path::new(names[1]) };
                    self.record(("symlink", names), std::os::unix::fs::symlink(target, path));
                }
                (27, _) if offset < 10 => self.read("readlinkat", |buffer| {
                    let length = readlinkat_raw(&directory, names[0], &mut *buffer)?;
                    // The rest of an absolute target depends on the root.
                    Ok(if buffer[0] == b'/' { 1 } else { length })
                }),
                (27, _) => self.record(("readlink", names), fs::read_link(path).map(relative)),
                (28, _) => self.record(("realpath", names), fs::canonicalize(path).map(relative)),
                (29, _) => {
                    let status = fs::symlink_metadata(path);
                    self.record(
                        ("lstat", names),
                        status.map(|status| status.mode() & libc::S_IFMT),
                    );
                }
                (30, _) => self.record(("utimensat", names), set_times(&path, offset)),
                (31, _) if offset < 5 => {
                    self.record(("remove all", names), fs::remove_dir_all(root.join("e")))
                }
                (8..=10, _) | (_, None) => {
                    let flags = [2, 4, 4, 4, 6].map(|n| self.below(n) == 0);
                    let mut options = OpenOptions::new();
                    options.read(flags[0] || flags[1]).write(!flags[1]).create(!flags[1]);
                    options.append(flags[2]).truncate(flags[3]).create_new(flags[4]);
                    options.custom_flags(match offset {
                        0 => libc::O_SYNC,
                        1..4 => libc::O_NOFOLLOW,
                        _ => 0,
                    });
                    let opened = options.open(path).map(|file| {
                        // Offsets in a directory depend on the file system.
                        open[slot] = file.metadata().unwrap().is_file().then_some(file);
                    });
                    self.record(("open", names, flags), opened);
                }
                (11 | 12, Some(file)) => self.record("write", file.write(&bytes)),
                (13, Some(file)) => self.record("pwrite", file.write_at(&bytes, offset)),
                (14, Some(file)) => self.read("read", |buffer| file.read(buffer)),
                (15, Some(file)) => self.read("pread", |buffer| file.read_at(buffer, offset)),
                (16, Some(file)) => {
                    self.record("seek", file.seek(SeekFrom::End(offset as i64 - 10)))
                }
                (17, Some(file)) => self.record("truncate", file.set_len(offset)),
                (18, Some(file)) => self.record("lock", Ok(file.try_lock().is_ok())),
                (19, Some(file)) => self.record("share", Ok(file.try_lock_shared().is_ok())),
                (20, Some(file)) if offset == 0 => self.record("sync", file.sync_data()),
                (21, Some(file)) => self.record("fallocate", allocate(file, offset)),
                (22, Some(file)) => self.record("mmap", read_mapped(file)),
                (23, Some(file)) => {
                    self.record("writev", file.write_vectored(&[IoSlice::new(&bytes); 2]));
                }
                (24, Some(file)) => self.read("readv", |buffer| {
                    let (first, second) = buffer.split_at_mut(1);
                    file.read_vectored(&mut [first, second].map(IoSliceMut::new))
                }),
                (32, Some(file)) => {
                    self.record("futimens", file.set_modified(std::time::UNIX_EPOCH))
                }
                (_, Some(file)) => self.record("position", file.stream_position()),
            }
        }
    }

    /// Mixes two shared mappings of a sparse file with system calls, around the ends of pages.
    fn mappings(&mut self, root: &Path) {
        const PAGE: usize = 4096;
        let path = root.join("a");
        let file = File::create_new(&path).unwrap();
        let map = |page: usize| Mapping::new(&file, page * PAGE..4 * PAGE).unwrap();
        self.record("read-only", Mapping::new(&File::open(&path).unwrap(), 0..1).map(drop));
        self.record("unaligned", Mapping::new(&file, 1..2).map(drop));
        let mut mappings = [0, 1].map(map);
        for _ in 0..60 {
            let mapping = &mut mappings[self.below(2) as usize];
            let offset = (1 + self.below(3)) * PAGE as u64 + self.below(6) - 3;
            let bytes = self.random.bytes(9);
            let is_mapped =
                (mapping.range.start as u64..file.metadata().unwrap().len()).contains(&offset);
            match self.below(12) {
                0 => self.record("truncate", file.set_len(offset)),
                1 | 2 => self.record("pwrite", file.write_at(&bytes, offset)),
                3 => *mapping = map(self.below(2) as usize),
                4 => self.record("msync", mapping.sync(bytes.len() == 1)),
                5..=7 if is_mapped => mapping.store(offset as usize, bytes[0]),
                8 | 9 if is_mapped => self.record("load", Ok(mapping.load(offset as usize))),
                _ => self.read("pread", |buffer| file.read_at(buffer, offset)),
            }
        }
    }

    /// Locks ranges through two descriptions. With more, a query could report any of several locks.
    fn locks(&mut self, root: &Path) {
        let path = root.join("a");
        fs::write(&path, "12345").unwrap();
        let open = |mode| OpenOptions::new().read(mode != 0).write(mode != 1).open(&path).unwrap();
        let mut files = [2, 2].map(open);
        for _ in 0..150 {
            let file = &mut files[self.below(2) as usize];
            let lock = libc::flock {
                l_type: [libc::F_RDLCK, libc::F_WRLCK, libc::F_UNLCK][self.below(3) as usize] as _,
                l_whence: self.below(3) as _,
                l_start: self.below(14) as i64 - 2,
                l_len: if self.below(20) == 0 { i64::MAX } else { self.below(9) as i64 - 3 },
                l_pid: 0,
            };
            let request = (lock.l_type, lock.l_whence, lock.l_start, lock.l_len);
            match self.below(20) {
                0 => *file = open(self.below(5)),
                1 => *file = file.try_clone().unwrap(),
                2 => self.record("seek", file.seek(SeekFrom::Start(3))),
                3 => self.record("flock", Ok(file.try_lock().is_ok())),
                4..=11 if lock.l_type != libc::F_UNLCK as libc::c_short => {
                    self.record(("query", request), query_range(file, lock));
                }
                _ => self.record(("lock", request), lock_range(file, lock)),
            }
        }
    }

    fn tcp(&mut self) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        self.record("bind again", TcpListener::bind(address).map(drop));
        for _ in 0..4 {
            let client = TcpStream::connect(address).unwrap();
            let mut ends = [Some(client), Some(listener.accept().unwrap().0)];
            ends.iter().flatten().for_each(|it| it.set_nonblocking(true).unwrap());
            ends.iter().flatten().for_each(|it| it.set_nodelay(true).unwrap());
            for _ in 0..25 {
                let (side, bytes) = (self.below(2) as usize, self.random.bytes(9));
                let Some(end) = &mut ends[side] else { continue };
                self.record("side", Ok(side));
                match self.below(20) {
                    0..=4 => self.record("write", end.write(&bytes)),
                    5..=9 => self.read("read", |buffer| end.read(buffer)),
                    10 => self.read("peek", |buffer| end.peek(buffer)),
                    11 => self.record("shutdown", end.shutdown(Shutdown::Write)),
                    12 | 13 => self.record("close", Ok(ends[side].take().is_some())),
                    14 => self.record("error", end.take_error().map(|it| it.map(|it| it.kind()))),
                    15 => self.record("peer", end.peer_addr().map(drop)),
                    _ => self.record("poll", Ok(poll(end))),
                }
                std::thread::sleep(self.pause);
            }
        }
        listener.set_nonblocking(true).unwrap();
        assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
    }

    fn udp(&mut self) {
        let sockets = [(); 3].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        let addresses = sockets.each_ref().map(|it| it.local_addr().unwrap());
        sockets.iter().for_each(|it| it.set_nonblocking(true).unwrap());
        for _ in 0..60 {
            let (socket, to) =
                (&sockets[self.below(3) as usize], addresses[self.below(3) as usize]);
            let bytes = self.random.bytes(9);
            match self.below(10) {
                0..=2 => self.record("send to", socket.send_to(&bytes[1..], to)),
                3 => self.record("send", socket.send(&bytes)),
                4 => self.record("too long", socket.send_to(&[0; 65_508], to)),
                5 => self.read("peek", |buffer| socket.peek(buffer)),
                6 => self.record("poll", Ok(poll(socket))),
                7 => self.read("receive", |buffer| socket.recv(buffer)),
                _ => {
                    let from = socket.recv_from(&mut [0; 4]);
                    self.record("from", from.map(|(n, from)| (n, addresses.map(|it| it == from))));
                }
            }
            std::thread::sleep(self.pause);
        }
    }

    fn pair(&mut self) {
        let mut ends: [UnixStream; 2] = UnixStream::pair().unwrap().into();
        let (mut reader, mut writer) = io::pipe().unwrap();
        ends.iter().for_each(|it| it.set_nonblocking(true).unwrap());
        for _ in 0..40 {
            let (end, bytes) = (&mut ends[self.below(2) as usize], self.random.bytes(9));
            match self.below(20) {
                0..=6 => self.record("write", end.write(&bytes)),
                7..=12 => self.read("read", |buffer| end.read(buffer)),
                13 => self.record("shutdown", end.shutdown(Shutdown::Write)),
                14..=16 => self.record("write to pipe", writer.write(&bytes)),
                _ => self.record("poll", Ok(poll(end))),
            }
        }
        drop(writer);
        let mut all = Vec::new();
        self.record("drain pipe", reader.read_to_end(&mut all).map(|_| all));
    }
}

/// Returns what `poll` reports for a descriptor.
pub fn poll(fd: impl AsFd) -> PollFlags {
    let mut entries = [PollFd::new(&fd, PollFlags::IN | PollFlags::OUT | PollFlags::RDHUP)];
    rustix::event::poll(&mut entries, Some(&Timespec::default())).unwrap();
    entries[0].revents()
}

fn set_times(path: &Path, variant: u64) -> io::Result<()> {
    let tv_nsec = [0, -1, libc::UTIME_NOW, libc::UTIME_OMIT][variant as usize % 4];
    let time = Timespec { tv_sec: 1, tv_nsec };
    let times = Timestamps { last_access: time, last_modification: time };
    let flags = if variant < 10 { AtFlags::SYMLINK_NOFOLLOW } else { AtFlags::empty() };
    Ok(rustix::fs::utimensat(rustix::fs::CWD, path, &times, flags)?)
}

fn allocate(file: &File, offset: u64) -> io::Result<()> {
    Ok(rustix::fs::fallocate(file, FallocateFlags::empty(), offset, 4)?)
}

/// Returns the fields of a lock that conflicts with `lock`, or those of `lock` as unlocked.
fn query_range(file: &File, mut lock: libc::flock) -> io::Result<impl Debug + use<>> {
    fcntl(file, FcntlArg::F_OFD_GETLK(&mut lock))?;
    Ok((lock.l_type, lock.l_whence, lock.l_start, lock.l_len, lock.l_pid))
}

fn lock_range(file: &File, lock: libc::flock) -> io::Result<i32> {
    Ok(fcntl(file, FcntlArg::F_OFD_SETLK(&lock))?)
}

fn results(layer: Layer, seed: u64, root: &Path, pause: Duration) -> Vec<String> {
    let mut script = Script { random: Rng::new(seed), results: Vec::new(), pause };
    match layer {
        Layer::Files => script.files(root),
        Layer::Locks => script.locks(root),
        Layer::Mappings => script.mappings(root),
        Layer::Tcp => script.tcp(),
        Layer::Udp => script.udp(),
        Layer::Pair => script.pair(),
    }
    script.results
}

#[data(Saved)]
struct Simulated(Layer);

impl Program for Simulated {
    type Input = u64;
    type Event = Vec<String>;

    fn run(self, host: Host<Self>) {
        host.emit(results(self.0, host.blocking_input(), Path::new("/tmp"), Duration::ZERO));
    }
}

fn simulated(layer: Layer, seed: u64) -> Vec<String> {
    let mut node = RawNode::new(Process::new(Simulated(layer), &["a"]), NodeId(0), 1);
    let mut effects = node.on_input(seed);
    loop {
        if let Some(Output::Event(results)) = effects.events.pop() {
            return results;
        }
        effects = node.on_timeout(Timer::Fsync);
    }
}

/// Asserts that the real kernel gives the `simulated` results. `real` gets the time for which it
/// should pause after each call.
#[track_caller]
pub fn assert_agree(label: &str, simulated: &[String], real: impl Fn(Duration) -> Vec<String>) {
    // Loopback delivers within the call, except under load; a descriptor can also linger in a child
    // that another test is starting. So a difference counts only if it persists.
    let mut last = Vec::new();
    let agrees = [0, 1, 20, 50].into_iter().any(|millis| {
        last = exit_if_blocked(DEADLINE, || real(Duration::from_millis(millis)));
        last == simulated
    });
    let index = last.iter().zip(simulated).take_while(|(left, right)| left == right).count();
    assert!(
        agrees,
        "{label}: after {:#?}\nreal: {:?}\nsimulated: {:?}",
        &last[index.saturating_sub(30)..index],
        last.get(index),
        simulated.get(index)
    );
}

fn compare(layer: Layer) {
    for seed in 0..crate::effort(100, 1000) {
        assert_agree(&format!("seed {seed}"), &simulated(layer, seed), |pause| {
            results(layer, seed, tempfile::tempdir().unwrap().path(), pause)
        });
    }
}

#[test]
fn files_behave_like_real_ones() {
    compare(Layer::Files);
}

#[test]
fn shared_mappings_behave_like_real_ones() {
    compare(Layer::Mappings);
}

#[test]
fn range_locks_behave_like_real_ones() {
    compare(Layer::Locks);
}

#[test]
fn tcp_behaves_like_loopback() {
    compare(Layer::Tcp);
}

#[test]
fn udp_behaves_like_loopback() {
    compare(Layer::Udp);
}

#[test]
fn socket_pairs_and_pipes_behave_like_real_ones() {
    compare(Layer::Pair);
}
