//! The parts of `/proc` that change. Computing takes no time, so all CPU time is idle. The memory
//! of a process is reported as a constant, because its real use would not repeat.

use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;

use libc::*;

use super::devices::Device;
use super::entry_type;
use super::overlay::{Entry, Kind};
use crate::contents::PAGE_SIZE;
use crate::kernel::addresses::to_ipv6;
use crate::kernel::descriptors::{Id, Object};
use crate::kernel::processes::Process;
use crate::kernel::sockets::{Domain, State};
use crate::kernel::threads::{Thread, thread_name};
use crate::kernel::{Kernel, Result, Stop, errno};
use crate::random::Random;

/// An entry's inode is this plus a hash of its path.
const FIRST_INODE: u32 = 5 << 29;
const MICROS_PER_TICK: u64 = 10_000;
const TICKS_PER_SECOND: u64 = 100;
/// The monotonic clock at power-on.
const FIRST_TICK: u64 = 100_000_000;
const PROCESS_MEMORY: usize = 64 << 20;
const MAX_THREAD_NAME: usize = 15;
/// The names that a listing tries, besides numbers.
const NAMES: &str = "boot_id cgroup cmdline comm cwd environ exe fd limits loadavg maps mountinfo \
    mounts net oom_score_adj random root self stat statm status task tcp tcp6 thread-self udp udp6 \
    uptime uuid";
/// The source, the path and the type of each mount.
const MOUNTS: [[&str; 3]; 5] = [
    ["/dev/vda", "/", "ext4"],
    ["/dev/vda", "/tmp", "ext4"],
    ["proc", "/proc", "proc"],
    ["sysfs", "/sys", "sysfs"],
    ["tmpfs", "/dev/shm", "tmpfs"],
];
/// The name and the unit of each resource limit.
const LIMITS: [(&str, &str); 16] = [
    ("cpu time", "seconds"),
    ("file size", "bytes"),
    ("data size", "bytes"),
    ("stack size", "bytes"),
    ("core file size", "bytes"),
    ("resident set", "bytes"),
    ("processes", "processes"),
    ("open files", "files"),
    ("locked memory", "bytes"),
    ("address space", "bytes"),
    ("file locks", "locks"),
    ("pending signals", "signals"),
    ("msgqueue size", "bytes"),
    ("nice priority", ""),
    ("realtime priority", ""),
    ("realtime timeout", "us"),
];

impl Entry {
    /// Returns the thread whose name this file holds.
    pub(super) fn named_thread(&self) -> Option<usize> {
        self.path.strip_prefix("/proc/")?.strip_suffix("/comm")?.rsplit('/').next()?.parse().ok()
    }
}

impl Kernel {
    /// Looks up a path below `/proc`.
    pub(super) fn proc_entry(&mut self, path: &str) -> Option<Rc<Entry>> {
        let kind = self.proc_kind(&Vec::from_iter(path.split('/').skip(2)))?;
        let inode = FIRST_INODE + (self.rank(path) as u32 >> 3);
        Some(Rc::new(Entry { path: path.into(), inode, kind, is_private: false }))
    }

    pub(super) fn proc_names(&mut self, directory: &str) -> Vec<(String, u8)> {
        let processes = self.processes.all.iter().map(|process| process.id);
        let numbers: Vec<usize> = match directory.rsplit('/').next() {
            Some("fd") => {
                (0..processes.map(|id| self.table.descriptors_of(id).len()).max().unwrap_or(0))
                    .collect()
            }
            Some("task") => {
                processes.flat_map(|id| self.threads.of_process(id)).map(|it| it.id).collect()
            }
            _ => processes.collect(),
        };
        let names = NAMES.split(' ').map(String::from).chain(numbers.iter().map(usize::to_string));
        let typed = names.filter_map(|name| {
            let entry = self.proc_entry(&format!("{directory}/{name}"))?;
            Some((name, entry_type(entry.status().kind)))
        });
        typed.collect()
    }

    fn ticks(&self, time: u64) -> u64 {
        FIRST_TICK + time.saturating_sub(self.powered_on) / MICROS_PER_TICK
    }

    fn proc_kind(&mut self, names: &[&str]) -> Option<Kind> {
        let Thread { id: thread, process: own, .. } = *self.threads.current();
        let ticks = self.ticks(self.now);
        let seconds =
            |ticks| format!("{}.{:02}", ticks / TICKS_PER_SECOND, ticks % TICKS_PER_SECOND);
        Some(match names {
            // With an input file below it, it is a directory.
            ["self"] if self.fs.image.find("/proc/self").is_none() => {
                Kind::Symlink(own.to_string())
            }
            ["thread-self"] => Kind::Symlink(format!("{own}/task/{thread}")),
            ["mounts"] => Kind::Symlink("self/mounts".into()),
            ["net", table] => return self.proc_kind(&["self", "net", table]),
            ["uptime"] => Kind::Current(format!("{} {}\n", seconds(ticks), seconds(2 * ticks))),
            ["loadavg"] => Kind::Current(format!(
                "0.00 0.00 0.00 1/{} {}\n",
                self.processes.all.len(),
                self.threads.next_id() - 1
            )),
            ["stat"] => {
                let lines = [("cpu ", 2 * ticks), ("cpu0", ticks), ("cpu1", ticks)];
                let lines = lines.map(|(name, idle)| format!("{name} 0 0 0 {idle} 0 0 0 0 0 0\n"));
                let boot = (self.powered_on as i64 + self.clock_offset) / MICROS_PER_TICK as i64;
                let boot = (boot - FIRST_TICK as i64) / TICKS_PER_SECOND as i64;
                Kind::Current(format!(
                    "{}intr 0\nctxt 0\nbtime {}\nprocesses {}\nprocs_running 1\nprocs_blocked 0\n",
                    lines.concat(),
                    crate::files::Timestamp::START.seconds + boot,
                    self.threads.next_id() - 1,
                ))
            }
            ["net"] | ["sys", "kernel", "random"] => Kind::Directory,
            ["sys", "kernel", "random", "uuid"] => uuid(&mut self.entropy),
            ["sys", "kernel", "random", "boot_id"] => {
                uuid(&mut Random::from_seeds([self.me.0.into(), self.powered_on, 0]))
            }
            [name, rest @ ..] => {
                let id = if *name == "self" { own } else { name.parse().ok()? };
                let process = self.processes.all.iter().find(|process| process.id == id)?;
                let mut threads = self.threads.of_process(id);
                match rest {
                    ["task"] => Kind::Directory,
                    ["task", name, rest @ ..] => self.task_kind(
                        process,
                        threads.find(|it| name.parse() == Ok(it.id))?,
                        rest,
                    )?,
                    _ => self.task_kind(process, threads.next()?, rest)?,
                }
            }
            [] => Kind::Directory,
        })
    }

    fn task_kind(&self, process: &Process, thread: &Thread, names: &[&str]) -> Option<Kind> {
        let [_, arguments, environment] = &*process.invocation;
        Some(Kind::Current(match names {
            [] | ["fd" | "net"] => return Some(Kind::Directory),
            ["fd", fd] => {
                let id =
                    (*self.table.descriptors_of(process.id).get(fd.parse::<usize>().ok()?)?)?;
                return Some(Kind::Descriptor(id, self.description_path(id)));
            }
            ["exe"] => return Some(Kind::Symlink(process.program.clone())),
            ["cwd"] => return Some(Kind::Symlink(process.directory.clone())),
            ["root"] => return Some(Kind::Symlink("/".into())),
            ["cmdline"] => arguments.clone(),
            ["environ"] => environment.clone(),
            ["comm"] => command_name(process, thread) + "\n",
            ["net", table @ ("tcp" | "tcp6" | "udp" | "udp6")] => self.socket_table(table),
            ["limits"] => limits(self, process),
            ["cgroup"] => "0::/\n".into(),
            ["oom_score_adj"] => "0\n".into(),
            ["maps"] => (self.memory_map)(process.space),
            ["mounts"] => MOUNTS.map(|mount| mount.join(" ") + " rw,noatime 0 0\n").concat(),
            ["mountinfo"] => {
                String::from_iter((1..).zip(MOUNTS).map(|(id, [source, path, kind])| {
                    format!("{id} 1 0:{id} / {path} rw,noatime - {kind} {source} rw\n")
                }))
            }
            ["statm"] => format!("{0} {0} 0 0 0 {0} 0\n", PROCESS_MEMORY / PAGE_SIZE),
            ["stat"] => self.task_stat(process, thread),
            ["status"] => self.task_status(process, thread),
            _ => return None,
        }))
    }

    fn task_stat(&self, process: &Process, thread: &Thread) -> String {
        let (id, name, state) = (thread.id, command_name(process, thread), &state(thread)[..1]);
        let Process { parent, group, session, .. } = process;
        let (nice, start) = (thread.scheduling.nice, self.ticks(process.started));
        let threads = self.threads.of_process(process.id).count();
        let [blocked, ignored, caught] =
            signal_sets(process, thread).map(|set| set & i32::MAX as u64);
        format!(
            "{id} ({name}) {state} {parent} {group} {session} 0 -1 0 0 0 0 0 0 0 0 0 {} {nice} \
             {threads} 0 {start} {PROCESS_MEMORY} {} {RLIM_INFINITY} 0 0 {} 0 0 0 {blocked} \
             {ignored} {caught} 0 0 0 {SIGCHLD} 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n",
            20 + nice,
            PROCESS_MEMORY / PAGE_SIZE,
            process.stack_end - PAGE_SIZE,
        )
    }

    fn task_status(&self, process: &Process, thread: &Thread) -> String {
        let Process { id, parent, umask, .. } = process;
        let sizes = ["VmPeak", "VmSize", "VmHWM", "VmRSS", "RssAnon", "VmData"];
        let sizes = sizes.map(|name| format!("{name}:\t{:8} kB\n", PROCESS_MEMORY >> 10)).concat();
        let [blocked, ignored, caught] = signal_sets(process, thread);
        format!(
            "Name:\t{}\nUmask:\t{umask:04o}\nState:\t{}\nTgid:\t{id}\nPid:\t{}\nPPid:\t{parent}\n\
             TracerPid:\t0\nUid:\t1000\t1000\t1000\t1000\nGid:\t1000\t1000\t1000\t1000\nGroups:\t\n\
             {sizes}VmSwap:\t       0 kB\nThreads:\t{}\nSigBlk:\t{blocked:016x}\n\
             SigIgn:\t{ignored:016x}\nSigCgt:\t{caught:016x}\nCapEff:\t0000000000000000\n\
             Cpus_allowed:\t3\nCpus_allowed_list:\t0-1\nMems_allowed:\t00000001\n\
             Mems_allowed_list:\t0\nvoluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n",
            command_name(process, thread),
            state(thread),
            thread.id,
            self.threads.of_process(*id).count(),
        )
    }

    /// Lists the bound sockets of a protocol. Every connection counts as established.
    fn socket_table(&self, name: &str) -> String {
        let domain = if name.ends_with('6') { Domain::Ipv6 } else { Domain::Ipv4 };
        let hex = |address: SocketAddr| {
            let bytes = match (address.ip(), domain) {
                (IpAddr::V4(ip), Domain::Ipv4) => ip.octets().to_vec(),
                (ip, _) => to_ipv6(ip).octets().to_vec(),
            };
            let digits =
                bytes.chunks(4).flat_map(|word| word.iter().rev()).map(|it| format!("{it:02X}"));
            format!("{}:{:04X}", String::from_iter(digits), address.port())
        };
        let peer = if domain == Domain::Ipv6 { "remote_address" } else { "rem_address" };
        let mut text = format!(
            "  sl  local_address {peer}   st tx_queue rx_queue tr tm->when retrnsmt   uid  \
             timeout inode\n"
        );
        for (id, description) in self.table.descriptions.iter().enumerate() {
            if let Some(Object::Socket(socket)) = description.as_ref().map(|it| &it.object)
                && (socket.domain, socket.is_udp()) == (domain, name.starts_with("udp"))
                && let Some(local) = socket.local
            {
                // `TCP_LISTEN`, `TCP_ESTABLISHED` and `TCP_CLOSE`.
                let state = match socket.state {
                    State::Listening(_) => "0A",
                    _ if socket.peer_address().is_ok() => "01",
                    _ if socket.is_udp() => "07",
                    _ => continue,
                };
                text += &format!(
                    "{id:4}: {} {} {state} 00000000:{:08X} 00:00000000 00000000  1000        0 \
                     {} 1 0000000000000000 100 0 0 10 0\n",
                    hex(local),
                    hex(socket.peer.unwrap_or(socket.unbound_address())),
                    socket.unread(),
                    self.anonymous_inode(id),
                );
            }
        }
        text
    }

    /// Returns the text of a link in `/proc/self/fd`.
    pub(super) fn description_path(&self, id: Id) -> String {
        if let Some(inode) = self.disk_inode(id) {
            return self.path_to(inode).unwrap_or_else(|_| format!("/#{inode} (deleted)"));
        }
        let inode = self.description_status(id).inode;
        match &self.table.get(id).object {
            Object::Lower(file) => file.entry.path.clone(),
            Object::Pipe(_) | Object::Log | Object::Stdin | Object::Stdout => {
                format!("pipe:[{inode}]")
            }
            Object::Socket(_) => format!("socket:[{inode}]"),
            Object::Epoll(_) => "anon_inode:[eventpoll]".into(),
            Object::EventFd { .. } => "anon_inode:[eventfd]".into(),
            Object::Timer(_) => "anon_inode:[timerfd]".into(),
            Object::Inotify(_) => "anon_inode:inotify".into(),
            other => Device::of(other).map_or("anon_inode:[]", Device::path).into(),
        }
    }

    /// Opens such a link to a description that has no path.
    pub(super) fn reopen(&mut self, id: Id, flags: i32) -> Result {
        match self.table.get(id).object {
            Object::Pipe(inode) => self.open_fifo(inode, flags),
            Object::Log | Object::Stdin | Object::Stdout => Ok(self.table.attach(id)),
            _ => errno(ENXIO),
        }
    }

    /// Handles a write to `comm`, the only generated file that can be opened for one.
    pub(in crate::kernel) fn write_thread_name(&mut self, fd: i32, name: &[u8]) -> Result {
        let id = self.lower_file(fd).and_then(|file| file.entry.named_thread());
        let thread = id.and_then(|id| self.threads.find(id)).ok_or(Stop::Errno(ESRCH))?;
        thread.name = Some(thread_name(&name[..name.len().min(MAX_THREAD_NAME)]));
        self.note_thread_name(name);
        Ok(name.len())
    }
}

fn limits(kernel: &Kernel, process: &Process) -> String {
    let line = |name: &str, [soft, hard]: [String; 2], unit| {
        format!("{name:25} {soft:20} {hard:20} {unit:10}\n")
    };
    let mut text = line("Limit", ["Soft Limit", "Hard Limit"].map(String::from), "Units");
    for (resource, (name, unit)) in (0..).zip(LIMITS) {
        let show =
            |limit| if limit == usize::MAX { "unlimited".into() } else { format!("{limit}") };
        let limits = *process.limits.get(&resource).unwrap_or(&kernel.default_limits(resource));
        text += &line(&format!("Max {name}"), limits.map(show), unit);
    }
    text
}

fn command_name(process: &Process, thread: &Thread) -> String {
    let program = process.invocation[0].rsplit('/').next().unwrap_or_default();
    let name = thread.name.unwrap_or(thread_name(program.as_bytes()));
    String::from_utf8_lossy(&name[..MAX_THREAD_NAME]).trim_end_matches('\0').into()
}

fn state(thread: &Thread) -> &'static str {
    if thread.wait.is_some() { "S (sleeping)" } else { "R (running)" }
}

/// Returns the signals that are blocked, ignored and caught.
fn signal_sets(process: &Process, thread: &Thread) -> [u64; 3] {
    let set = |matches: fn(usize) -> bool| {
        let actions = process.actions.iter().filter(|(_, action)| matches(action.handler));
        actions.map(|(signal, _)| 1u64 << (signal - 1)).sum()
    };
    [thread.signals.mask, set(|handler| handler == SIG_IGN), set(|handler| handler > SIG_IGN)]
}

fn uuid(random: &mut Random) -> Kind {
    let digits = "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx\n".chars().map(|letter| match letter {
        'x' => char::from_digit(random.below(16) as u32, 16).expect("a digit"),
        _ => letter,
    });
    Kind::Current(digits.collect())
}
