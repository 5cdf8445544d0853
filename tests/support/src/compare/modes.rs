//! Runs a search on disk, from checkpoints, and with several workers.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread;

use splitbrain::engine::{DiskUse, NoObserver, Observer, Progress};
use splitbrain::explore::{Limits, Peers};

use crate::deadline::DEADLINE;
use crate::effort::thorough;
use crate::files::entries;
use crate::random::Rng;

/// Threads connected by channels.
#[derive(Debug)]
struct ChannelPeers {
    me: usize,
    to: Vec<Sender<Vec<u8>>>,
    from: Vec<Mutex<Receiver<Vec<u8>>>>,
}

impl Peers for ChannelPeers {
    fn me(&self) -> usize {
        self.me
    }

    fn workers(&self) -> usize {
        self.to.len()
    }

    fn send(&self, to: usize, message: Vec<u8>) {
        let _ = self.to[to].send(message);
    }

    fn receive(&self, from: usize) -> io::Result<Vec<u8>> {
        self.from[from].lock().expect("no panic").recv_timeout(DEADLINE).map_err(io::Error::other)
    }
}

/// A search that returns the part of its result that is compared.
pub type Search<'s, T> = &'s (dyn Fn(&Limits, &mut dyn Observer) -> T + Sync);

/// Returns the leader's result in a search by `workers` workers, or that of a plain search if there
/// are none.
pub fn with_workers<T>(
    workers: usize,
    search: Search<'_, T>,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> T {
    let mut all: Vec<_> =
        (0..workers).map(|me| ChannelPeers { me, to: vec![], from: vec![] }).collect();
    for pair in 0..workers * workers {
        let (sender, receiver) = channel();
        all[pair / workers].to.push(sender);
        all[pair % workers].from.push(Mutex::new(receiver));
    }
    let mut all =
        all.into_iter().map(|peers| Limits { peers: Some(Arc::new(peers)), ..limits.clone() });
    thread::scope(|threads| {
        let leader = all.next().unwrap_or_else(|| limits.clone());
        for limits in all {
            threads.spawn(move || drop(search(&limits, &mut NoObserver)));
        }
        search(&leader, observer)
    })
}

/// Ends a search at its n-th check, and records its use of checkpoints.
pub struct Interrupter {
    polls: usize,
    /// The number of states in each checkpoint from which it resumed.
    pub resumed: Vec<usize>,
    /// The number of states in the last checkpoint that it read or wrote.
    pub latest: Option<usize>,
}

impl Interrupter {
    pub fn after(polls: usize) -> Interrupter {
        Interrupter { polls, resumed: Vec::new(), latest: None }
    }
}

impl Observer for Interrupter {
    fn look(&mut self, _: &Progress<'_>) -> Option<String> {
        self.polls = self.polls.saturating_sub(1);
        (self.polls == 0).then(|| "interrupted".to_string())
    }

    fn stored(&mut self, usage: DiskUse, states: usize) {
        if usage == DiskUse::Resumed {
            self.resumed.push(states);
        }
        if usage != DiskUse::Spilled {
            self.latest = Some(states);
        }
    }
}

/// Truncates the files, as a kill or a full disk does.
pub fn truncate_files(folder: &Path, bytes: u64) {
    for path in entries(folder) {
        if !path.ends_with("search.txt") {
            let file = File::options().write(true).open(path).expect("a file");
            let len = file.metadata().expect("its length").len();
            file.set_len(len.saturating_sub(bytes)).expect("it is shorter");
        }
    }
}

/// Asserts that a search of about `states` states gives its in-memory result on disk, with 1 to 4
/// workers, and across ten kills, after each of which it resumes in another of these modes.
pub fn assert_same_in_every_mode(
    name: &str,
    states: usize,
    limits: &Limits,
    search: Search<'_, String>,
) {
    let folder = tempfile::tempdir().expect("a folder");
    let expected = search(limits, &mut NoObserver);
    let spill = Some(folder.path().to_path_buf());
    let in_memory = Some(states / 10 + 2);
    let small = Limits { spill, in_memory, ..limits.clone() };
    for workers in (0..=4).filter(|workers| thorough() || workers % 3 == 0) {
        let found = with_workers(workers, search, &small, &mut NoObserver);
        assert_eq!(found, expected, "{name}, {workers} workers");
    }
    assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 0, "no file is left");
    let mut rng = Rng::mmix(states as u64);
    let mut sample = |bound| rng.below_u64(bound);
    let kills = if thorough() { 10 } else { 3 };
    let mut latest = None;
    for left in (0..=kills).rev() {
        let limits = [limits, &small][sample(2) as usize].clone();
        let limits =
            Limits { checkpoint: small.spill.clone(), threads: 1 + sample(2) as usize, ..limits };
        let polls = if left == 0 { usize::MAX } else { 2 + sample(32 / kills) as usize };
        let workers = [0, 0, 0, 2][sample(4) as usize];
        let mut observer = Interrupter::after(polls);
        let found = with_workers(workers, search, &limits, &mut observer);
        if left == 0 {
            assert_eq!(found, expected, "{name}, after kills");
            let resumed = &observer.resumed;
            let has_resumed = latest.is_none_or(|latest| resumed.contains(&latest));
            assert!(has_resumed, "{name} resumes from {resumed:?} states, and not from {latest:?}");
        }
        latest = observer.latest;
        // The last search must find the checkpoint of the one before.
        if left > 1 {
            truncate_files(folder.path(), sample(2) * sample(400));
        }
    }
}
