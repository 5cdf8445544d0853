//! A client: it runs one transaction at a time, with one request at a time.

use splitbrain::{NodeId, Units, data};

use super::{Bug, Event, Key, Lock, Message, ORACLE, Out, Percolator, Timer, Timestamp};

/// What a transaction does.
#[data(Copy, Saved)]
pub enum Program {
    /// Reads and writes the given row.
    Deposit(Key),
    /// Reads both rows and writes the given one.
    Withdraw(Key),
    /// Reads and writes both rows. The given one is the primary.
    Transfer(Key),
    /// Reads both rows, the given one first.
    Report(Key),
}

impl Program {
    /// Returns the rows that the program reads, in order, and how many leading rows it also writes.
    pub fn rows(self) -> (&'static [Key], usize) {
        let from = |key| -> &'static [Key] {
            match key {
                Key::X => &[Key::X, Key::Y],
                Key::Y => &[Key::Y, Key::X],
            }
        };
        match self {
            Program::Deposit(key) => (&from(key)[..1], 1),
            Program::Withdraw(key) => (from(key), 1),
            Program::Transfer(key) => (from(key), 2),
            Program::Report(key) => (from(key), 0),
        }
    }
}

/// A transaction in progress.
#[data]
pub struct Work {
    /// Its program.
    pub program: Program,
    /// Its start timestamp, once it has one.
    pub start: Timestamp,
    /// What its reads have found so far.
    pub read: Vec<Option<Timestamp>>,
}

/// The state of a client.
#[data(Default)]
pub struct Client {
    /// Its phase.
    pub phase: Phase,
    /// Its transaction, unless it is idle.
    pub work: Option<Work>,
    /// The last timestamp that it took.
    pub last: Timestamp,
}

/// The phase of a client.
#[data(Copy, Default)]
pub enum Phase {
    /// Waiting for a program.
    #[default]
    Idle,
    /// Waiting for a start timestamp.
    Starting,
    /// Waiting for the value of a row.
    Reading(Key),
    /// Waiting for this lock on the row to be released.
    Waiting(Key, Lock),
    /// Waiting for the outcome from that lock's primary.
    CleaningUp(Key, Lock),
    /// Waiting to lock the row at this index in its program.
    Prewriting(usize),
    /// Waiting for a commit timestamp.
    Prewritten,
    /// Waiting for the outcome from its own primary.
    Committing,
}

impl Percolator {
    pub(super) fn begin(&self, client: &mut Client, program: Program, out: &mut Out) {
        client.work = Some(Work { program, start: Timestamp(0), read: Vec::new() });
        self.enter(client, Phase::Starting, out);
    }

    fn enter(&self, client: &mut Client, phase: Phase, out: &mut Out) {
        client.phase = phase;
        self.send_request(client, out);
    }

    /// Sends the request of its phase, for the first time or again.
    pub(super) fn send_request(&self, client: &Client, out: &mut Out) {
        let txn = client.work.as_ref().expect("who asks has a transaction");
        let start = txn.start;
        let (rows, written) = txn.program.rows();
        let (to, request) = match client.phase {
            Phase::Starting | Phase::Prewritten => {
                (ORACLE, Message::GetTimestamp { after: client.last })
            }
            Phase::Reading(key) => (key.node(), Message::Get { start }),
            Phase::CleaningUp(_, lock) => {
                (lock.primary.node(), Message::CleanUp { start: lock.start })
            }
            Phase::Prewriting(index) => {
                let lock = Lock { start, primary: rows[0], writes: index < written };
                (rows[index].node(), Message::Prewrite(lock))
            }
            Phase::Committing => (rows[0].node(), Message::Commit { start, commit: client.last }),
            Phase::Idle | Phase::Waiting(..) => unreachable!("these ask nothing"),
        };
        out.send(to, request);
        out.set_timer(Timer::Retry, 50.ms()..100.ms());
    }

    /// The rows that a transaction locks, the primary first.
    fn locked_rows(&self, program: Program) -> &'static [Key] {
        let (rows, written) = program.rows();
        if self.for_update && written > 0 { rows } else { &rows[..written] }
    }

    pub(super) fn on_response(
        &self,
        client: &mut Client,
        from: NodeId,
        reply: Message,
        out: &mut Out,
    ) {
        // Its transaction is over, or was lost in a crash.
        let Some(txn) = &mut client.work else { return };
        let own_start = txn.start;
        let locked = self.locked_rows(txn.program);
        let is_from = |key: Key, start| from == key.node() && start == own_start;
        match (client.phase, reply) {
            (Phase::Starting, Message::Timestamp { after, now }) if after == client.last => {
                txn.start = now;
                client.last = now;
                self.read_next(client, out);
            }
            (Phase::Reading(key), Message::Value { start, value }) if is_from(key, start) => {
                txn.read.push(value);
                self.read_next(client, out);
            }
            (Phase::Reading(key), Message::Locked { start, lock }) if is_from(key, start) => {
                client.phase = Phase::Waiting(key, lock);
                out.cancel_timer(Timer::Retry);
                out.set_timer(Timer::Patience, 10.ms()..50.ms());
            }
            (Phase::CleaningUp(key, lock), Message::Outcome { start, commit })
                if start == lock.start =>
            {
                if key != lock.primary {
                    out.send(key.node(), Message::Resolve { start, commit });
                    out.emit(
                        commit.map_or(Event::RollsBack(start), |_| Event::RollsForward(start)),
                    );
                }
                self.enter(client, Phase::Reading(key), out);
            }
            (Phase::Prewriting(index), Message::Prewritten { start })
                if is_from(locked[index], start) =>
            {
                let is_last = index + 1 == locked.len();
                let next = if is_last { Phase::Prewritten } else { Phase::Prewriting(index + 1) };
                self.enter(client, next, out);
            }
            (Phase::Prewriting(index), Message::Conflict { start, locked: is_locked })
                if is_from(locked[index], start) =>
            {
                if index == 0 && !is_locked && out.triggers(self.bug, Bug::LostUpdate, Bug::name) {
                    return self.enter(client, Phase::Starting, out);
                }
                client.end(Event::Aborted, out);
            }
            (Phase::Prewritten, Message::Timestamp { after, now }) if after == client.last => {
                client.last = now;
                self.enter(client, Phase::Committing, out);
            }
            (Phase::Committing, Message::Outcome { start, commit }) if start == own_start => {
                // If these are lost, a reader will do the same.
                for key in &locked[1..] {
                    out.send(key.node(), Message::Resolve { start, commit });
                }
                client.end(if commit.is_some() { Event::Committed } else { Event::Aborted }, out);
            }
            // A duplicate or late response.
            _ => {}
        }
    }

    /// Reads the next row, or starts to commit after the last.
    fn read_next(&self, client: &mut Client, out: &mut Out) {
        let txn = client.work.as_ref().expect("who reads has a transaction");
        let (rows, written) = txn.program.rows();
        match rows.get(txn.read.len()) {
            Some(key) => self.enter(client, Phase::Reading(*key), out),
            None if written == 0 => client.end(Event::Committed, out),
            None => {
                out.emit(Event::Prewrites(txn.clone()));
                self.enter(client, Phase::Prewriting(0), out);
            }
        }
    }

    /// Presumes that the owner of the blocking lock is dead.
    pub(super) fn on_lock_timeout(&self, client: &mut Client, out: &mut Out) {
        let Phase::Waiting(key, lock) = client.phase else {
            unreachable!("only who waits has any")
        };
        if out.triggers(self.bug, Bug::NeverCleansUp, Bug::name) {
            self.enter(client, Phase::Reading(key), out)
        } else {
            self.enter(client, Phase::CleaningUp(key, lock), out)
        }
    }
}

impl Client {
    fn end(&mut self, event: fn(Work) -> Event, out: &mut Out) {
        self.phase = Phase::Idle;
        out.cancel_timer(Timer::Retry);
        out.emit(event(self.work.take().expect("who ends a transaction has one")));
    }
}
