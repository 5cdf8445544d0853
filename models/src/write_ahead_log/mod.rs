//! A store with a write-ahead log: acknowledged writes survive any power failure.
//!
//! Example program: `models/examples/write_ahead_log.rs`
//!
//! A server keeps a small key-value store in memory. A crash erases memory, and a power failure can
//! leave an in-place disk update half done. So each change is first appended as a *record* to a
//! **log**, and the store is changed once the record is durable (Gray & Reuter 1993). There are
//! three rules.
//!
//! - **Log first.** A write is *applied* to the store and *acknowledged* only once its record is
//!   durable. So everything that was read or acknowledged is in the log, and no crash can undo it.
//!   Writes are applied in log order.
//! - **Group commit.** A written record may still be in the cache of the operating system or the
//!   disk until a *sync* (`fsync`) makes it durable. Syncs are slow regardless of size, so writes
//!   share them (DeWitt et al. 1984). A sync covers what was written when it *began*; later writes
//!   wait for the next one.
//! - **Redo, up to the torn tail.** After a crash the server replays its log from the beginning.
//!   Some unsynced records may have survived, and the last may be *torn*, with an invalid checksum.
//!   The log ends there. A torn record was never acknowledged. It is truncated before anything is
//!   appended, or the next recovery would stop there too.
//!
//! A **checkpoint** keeps recovery short. An image of the store is written to another file with the
//! log sequence number (LSN) of its last record. Once *that* is synced, the log up to that record
//! is truncated. A crash in between leaves both the image and its records, which are not applied
//! again (Mohan et al. 1992, on the LSN of a page).
//!
//! An unacknowledged write may be lost or recovered, and its client cannot know which. Once
//! recovered it must stay, so recovery syncs the log before it serves anyone: after a process
//! crash, unsynced records are still readable from the page cache, but a power failure would lose
//! them.
//!
//! **After the last crash the server recovers**, on every schedule: the store has everything in the
//! log, and no client is left waiting.
//!
//! Not modelled:
//! - Failed syncs: afterwards the disk's contents are unknown, and a second sync may report success
//!   for data that the first lost (Rebello et al. 2020). The only remedy is to crash.
//! - Disks that ignore syncs, reorder writes, or corrupt old records.
//! - Undo: a write is a single record, so there are no transactions to roll back.
//! - File metadata, which needs its own syncs and differs between file systems (Pillai et al.
//!   2014): truncation is durable at once.
//! - Client retries: a client without a response moves on to another request.
//!
//! Sources: J. Gray, A. Reuter, *Transaction Processing: Concepts and Techniques*, 1993. D. DeWitt
//! et al., *Implementation Techniques for Main Memory Database Systems*, SIGMOD 1984. C. Mohan et
//! al., *ARIES*, ACM TODS 17(1), 1992. T. S. Pillai et al., *All File Systems Are Not Created
//! Equal*, OSDI 2014. A. Rebello et al., *Can Applications Recover from fsync Failures?*, USENIX
//! ATC 2020.

mod bugs;
mod invariants;
mod scenarios;
mod state;
mod view;

use splitbrain::engine::Written;
use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Units, data};

pub use bugs::Bug;
pub use scenarios::WriteAheadLogModel;
pub use state::{Answer, Event, Input, Key, Lsn, Record, Server, Store, Timer, Value, Waiting};

/// A server with its log.
#[data(Saved)]
pub struct WriteAheadLog {
    /// The number of applied records between checkpoints. 0 disables them.
    pub checkpoint: u32,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

impl Protocol for WriteAheadLog {
    type State = Server;
    type Message = Nothing;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, _: &mut Outbox<Self>) -> Server {
        Server::default()
    }

    fn on_message(&self, _: &mut Server, _: NodeId, nothing: Nothing, _: &mut Outbox<Self>) {
        match nothing {}
    }

    /// A client waits for one answer at a time.
    fn accepts(&self, _me: NodeId, server: &Server, input: &Input) -> bool {
        !server.waiting.iter().any(|waiting| waiting.client == input.client())
    }

    fn on_input(&self, server: &mut Server, input: Input, out: &mut Outbox<Self>) {
        match input {
            // The store holds only durable writes, so it may be read at any time.
            Input::Get(client, key) => {
                let answer = Answer::Found(server.store.values.get(&key).copied());
                out.emit(Event::Answered { client, answer });
            }
            Input::Put(client, key, value) => {
                server.last = server.last.next();
                let lsn = server.last;
                out.persist(&mut server.log, Record { lsn, key, value });
                server.waiting.push(Waiting { client, lsn });
                if out.triggers(self.bug, Bug::AppliedBeforeLogged, Bug::name) {
                    server.apply_to(lsn);
                }
                if out.triggers(self.bug, Bug::AckBeforeSync, Bug::name) {
                    commit(server, lsn, out);
                }
                begin_sync(server, out);
            }
        }
    }

    fn on_timeout(&self, server: &mut Server, timer: Timer, out: &mut Outbox<Self>) {
        match timer {
            Timer::Sync => {
                let covered = server.syncing.take().expect("the timer is set only during a sync");
                self.end_sync(server, covered, out);
                if self.bug == Some(Bug::NextSyncForgotten)
                    && server.log.synced() < server.log.len()
                {
                    out.mark(Bug::NextSyncForgotten.name())
                } else {
                    begin_sync(server, out)
                }
                self.begin_checkpoint(server, out);
            }
            Timer::Checkpoint => end_checkpoint(server, out),
        }
    }

    /// The log and the images survive as they are on disk. The store is rebuilt from the last
    /// complete image and the log after it, up to its end or a torn record.
    fn restart(&self, crashed: &Server, out: &mut Outbox<Self>) -> Server {
        let mut images = out.recover(&crashed.images);
        let mut log = out.recover(&crashed.log);
        // A torn image was never completed, so the previous image and the log after it still exist.
        if let Some(torn) = images.torn() {
            images.truncate(torn);
        }
        let mut store = images.readable().last().cloned().unwrap_or_default();
        for written in log.records() {
            match written {
                Written::Whole(record) => store.apply(record),
                // Without checksums, a torn record reads as zeros.
                Written::Torn if self.bug == Some(Bug::TornReadAsWhole) => {
                    out.mark(Bug::TornReadAsWhole.name());
                    store.apply(&Record { lsn: store.lsn.next(), ..Record::default() });
                }
                Written::Torn => break,
            }
        }
        // Records appended after a torn one would never be recovered.
        let torn = log.torn();
        match (torn, self.bug) {
            (Some(_), Some(Bug::TornTailKept)) => out.mark(Bug::TornTailKept.name()),
            (Some(_), Some(Bug::TornReadAsWhole)) | (None, _) => {}
            (Some(torn), _) => log.truncate(torn),
        }
        // After a process crash, the records that were read may be only in the page cache.
        if self.bug == Some(Bug::RecoveredUnsynced) && log.synced() < log.len() {
            out.mark(Bug::RecoveredUnsynced.name());
        } else {
            out.sync(&mut log);
        }
        out.sync(&mut images);
        let found = crashed.waiting.iter().filter(|waiting| waiting.lsn <= store.lsn).count();
        let lost = crashed.waiting.len() - found;
        out.emit(Event::Recovered { found, lost, torn: torn.is_some() });
        let last = store.lsn;
        Server { log, images, store, last, syncing: None, waiting: Vec::new() }
    }

    fn describe_state(&self, server: &Server, view: &mut StateView) {
        view::state(server, view);
    }

    fn describe_input(&self, input: &Input) -> Option<Label> {
        Some(view::input(*input))
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        Some(view::event(*event))
    }
}

/// Group commit.
impl WriteAheadLog {
    /// Completes the sync that began when `covered` was the last record.
    fn end_sync(&self, server: &mut Server, covered: Lsn, out: &mut Outbox<Self>) {
        let before = server.log.synced();
        let count = server.records_to(covered);
        out.sync_to(&mut server.log, count);
        out.emit(Event::Synced { records: server.log.synced() - before });
        if covered < server.last && out.triggers(self.bug, Bug::SyncAnswersLaterWrites, Bug::name) {
            return commit(server, server.last, out);
        }
        commit(server, covered, out);
    }
}

/// Starts a sync, unless one is in progress or there is nothing to sync.
fn begin_sync(server: &mut Server, out: &mut Outbox<WriteAheadLog>) {
    if server.syncing.is_none() && server.log.synced() < server.log.len() {
        server.syncing = Some(server.last);
        out.set_timer(Timer::Sync, 10.ms()..30.ms());
    }
}

/// Applies the records up to `durable`, and answers their clients.
fn commit(server: &mut Server, durable: Lsn, out: &mut Outbox<WriteAheadLog>) {
    server.apply_to(durable);
    for Waiting { client, lsn } in server.waiting.extract_if(.., |waiter| waiter.lsn <= durable) {
        out.emit(Event::Answered { client, answer: Answer::Written(lsn) });
    }
}

/// Checkpoints.
impl WriteAheadLog {
    /// Writes an image of the store, if enough records were applied since the last one and that one
    /// is synced.
    fn begin_checkpoint(&self, server: &mut Server, out: &mut Outbox<Self>) {
        let applied = server.store.lsn.0.saturating_sub(server.checkpoint().0);
        let in_progress = server.images.synced() < server.images.len();
        if self.checkpoint == 0 || applied < self.checkpoint || in_progress {
            return;
        }
        let mut image = server.store.clone();
        if self.bug == Some(Bug::CheckpointMislabelled) && image.lsn < server.last {
            out.mark(Bug::CheckpointMislabelled.name());
            image.lsn = server.last;
        }
        out.persist(&mut server.images, image);
        out.set_timer(Timer::Checkpoint, 20.ms()..60.ms());
        if out.triggers(self.bug, Bug::CheckpointTruncatesUnsynced, Bug::name) {
            server.log.discard_prefix(server.records_to(server.checkpoint()));
        }
    }
}

/// Syncs the image, and discards the earlier images and the log up to it.
fn end_checkpoint(server: &mut Server, out: &mut Outbox<WriteAheadLog>) {
    out.sync(&mut server.images);
    server.images.discard_prefix(server.images.len() - 1);
    let lsn = server.checkpoint();
    server.log.discard_prefix(server.records_to(lsn));
    out.emit(Event::Checkpointed(lsn));
}
