//! Percolator's transactions as TiDB runs them, after module DistributedTransaction in
//! github.com/pingcap/tla-plus at 8ae629d.
//!
//! A client prewrites each key, which locks it, and then commits its primary key. That one record
//! decides the transaction. An optimistic client first reads the keys. A pessimistic one first
//! locks them, and cleans up locks that block it. Requests are never removed, so servers may serve
//! them again. A response reaches its client in the same step, or never.
//!
//! Not modelled:
//! - Clients with keys of their own: each one writes all keys, and key 0 is its primary, as in
//!   Test3.
//! - `ClientRetryCommit`: no request pushes `min_commit_ts` above 1, so it never happens.

use splitbrain::{Enabled, Scenario, SmallSet, StateStorage, Transitions, data};

const PRIMARY: usize = 0;

#[data(Saved)]
pub struct Percolator {
    pub keys: usize,
    pub optimistic: usize,
    pub pessimistic: usize,
}

/// A timestamp, from 1; 0 means none. A transaction is identified by its start timestamp.
type Ts = u8;

#[data(Compact)]
pub struct State {
    /// The last timestamp that was handed out.
    clock: Ts,
    clients: Vec<Client>,
    keys: Vec<Key>,
    requests: SmallSet<(Ts, Request)>,
    outcomes: SmallSet<(Ts, Outcome)>,
}

#[data(Default, Compact)]
pub struct Client {
    stage: Stage,
    start: Ts,
    for_update: Ts,
    /// The keys for which it awaits an answer in this stage.
    waits: SmallSet<usize>,
    /// Keys, and the version that it read of each.
    read: SmallSet<(usize, Ts)>,
}

#[data(Copy, Default, Compact)]
pub enum Stage {
    #[default]
    Init,
    Reading,
    Locking,
    Prewriting,
    Committing,
}

#[data(Default, Compact)]
pub struct Key {
    /// The transactions whose values it holds.
    data: SmallSet<Ts>,
    lock: Option<Lock>,
    /// The write column: the end timestamp, start timestamp and outcome of each transaction.
    writes: SmallSet<(Ts, Ts, Write)>,
}

#[data(Copy, Compact)]
pub struct Lock {
    start: Ts,
    kind: LockKind,
    min_commit: Ts,
}

#[data(Copy, Compact)]
pub enum LockKind {
    LockKey,
    PrewriteOptimistic,
    PrewritePessimistic,
}

#[data(Copy, Compact)]
pub enum Write {
    Commit,
    Rollback { protected: bool },
}

#[data(Copy, Saved, Compact)]
pub enum Request {
    Read(usize),
    LockKey { key: usize, for_update: Ts },
    PrewriteOptimistic(usize),
    PrewritePessimistic(usize),
    Commit(Ts),
    CheckTxnStatus { resolving_pessimistic_lock: bool },
    ResolveCommitted(Ts),
    ResolveRollbacked,
}

/// `DirectRespMessages`. Each is about one key.
enum Response {
    Value(Ts),
    Locked { for_update: Ts, version: Ts },
    KeyIsLocked(Lock),
    WriteConflict(Ts),
    Prewritten,
}

/// `RespMessages`: only the invariants read them.
#[data(Copy, Compact)]
pub enum Outcome {
    Committed,
    CommitAborted,
    LockKeyAborted,
    PrewriteAborted,
}

#[data(Saved)]
pub enum Action {
    Begin(usize),
    Prewrite(usize),
    Commit(usize),
    Serve { start: Ts, request: Request, key: usize, answers: bool },
    PushMinCommitTs(Ts),
}

impl Transitions for Percolator {
    type State = State;
    type Action = Action;
    const STORAGE: StateStorage<State> = StateStorage::COMPACT;

    fn first(&self) -> Vec<State> {
        let clients = vec![Client::default(); self.optimistic + self.pessimistic];
        let keys = vec![Key::default(); self.keys];
        vec![State { clock: 0, clients, keys, requests: [].into(), outcomes: [].into() }]
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        for (me, client) in
            state.clients.iter().enumerate().filter(|(_, client)| client.waits.is_empty())
        {
            match client.stage {
                // A client takes a timestamp, and reads or locks all keys.
                Stage::Init => enabled.add(Action::Begin(me), |state| {
                    let now = state.tick();
                    state.clients[me].start = now;
                    if me < self.optimistic {
                        state.start_stage(me, Stage::Reading, Request::Read);
                    } else {
                        state.clients[me].for_update = now;
                        state.start_stage(me, Stage::Locking, |key| Request::LockKey {
                            key,
                            for_update: now,
                        });
                    }
                }),
                // With all answers, it prewrites all keys.
                Stage::Reading => enabled.add(Action::Prewrite(me), |state| {
                    state.start_stage(me, Stage::Prewriting, Request::PrewriteOptimistic);
                }),
                Stage::Locking => enabled.add(Action::Prewrite(me), |state| {
                    state.start_stage(me, Stage::Prewriting, Request::PrewritePessimistic);
                }),
                // With all answers again, it takes a second timestamp and commits its primary key.
                Stage::Prewriting => enabled.add(Action::Commit(me), |state| {
                    let now = state.tick();
                    state.clients[me].stage = Stage::Committing;
                    state.requests.insert((client.start, Request::Commit(now)));
                }),
                Stage::Committing => {}
            }
        }
        for &(start, request) in &state.requests {
            // The server of a key serves a request, and its answer arrives or is lost.
            for key in (0..self.keys).filter(|&key| request.is_for(key)) {
                for answers in [true, false] {
                    enabled.add(Action::Serve { start, request, key, answers }, |state| {
                        if let Some(response) = state.serve(start, request, key).filter(|_| answers)
                        {
                            state.on_response(start, key, response);
                        }
                    });
                }
            }
            // A check of a transaction's status may spare its lock, and only make it commit later.
            if let Request::CheckTxnStatus { .. } = request
                && let Some(lock @ Lock { min_commit: 0, .. }) = state.keys[PRIMARY].lock_of(start)
            {
                enabled.add(Action::PushMinCommitTs(start), |state| {
                    state.keys[PRIMARY].lock = Some(Lock { min_commit: 1, ..lock });
                });
            }
        }
    }
}

impl Request {
    fn is_for(self, key: usize) -> bool {
        match self {
            Request::Read(target) | Request::LockKey { key: target, .. } => target == key,
            Request::PrewriteOptimistic(target) | Request::PrewritePessimistic(target) => {
                target == key
            }
            Request::Commit(_) | Request::CheckTxnStatus { .. } => key == PRIMARY,
            Request::ResolveCommitted(_) | Request::ResolveRollbacked => true,
        }
    }
}

impl State {
    fn tick(&mut self) -> Ts {
        self.clock += 1;
        self.clock
    }

    /// A client begins a stage with one request for each key.
    fn start_stage(&mut self, me: usize, stage: Stage, request: impl Fn(usize) -> Request) {
        let client = &mut self.clients[me];
        client.stage = stage;
        client.waits = (0..self.keys.len()).collect();
        self.requests.extend(client.waits.iter().map(|&key| (client.start, request(key))));
    }

    /// What a client does with an answer.
    fn on_response(&mut self, start: Ts, key: usize, response: Response) {
        let waits = |client: &&mut Client| client.start == start && client.waits.contains(&key);
        let Some(client) = self.clients.iter_mut().find(waits) else { return };
        match (client.stage, response) {
            // It notes the version that it has read or locked.
            (Stage::Reading, Response::Value(version)) => client.record_read(key, version),
            (Stage::Locking, Response::Locked { for_update, version })
                if for_update == client.for_update =>
            {
                client.record_read(key, version);
            }
            // It asks for the status of the transaction whose lock blocks it.
            (Stage::Locking, Response::KeyIsLocked(lock)) => {
                let resolving_pessimistic_lock = lock.kind == LockKind::LockKey;
                self.requests
                    .insert((lock.start, Request::CheckTxnStatus { resolving_pessimistic_lock }));
            }
            // It locks with a later timestamp if somebody has committed since.
            (Stage::Locking, Response::WriteConflict(commit)) if commit > client.for_update => {
                self.clock += 1;
                client.for_update = self.clock;
                self.requests.insert((start, Request::LockKey { key, for_update: self.clock }));
            }
            (Stage::Prewriting, Response::Prewritten) => _ = client.waits.remove(&key),
            // The answer is to a request of an earlier stage or timestamp.
            _ => {}
        }
    }

    /// What the server of a key does with a request of a transaction.
    fn serve(&mut self, start: Ts, request: Request, key_id: usize) -> Option<Response> {
        let key = &mut self.keys[key_id];
        let own_lock = key.lock_of(start);
        let commit = key.commit_of(start);
        let has_newer_write = key.writes.iter().any(|&(ts, ..)| ts >= start);
        let is_key_lock = |lock: Lock| lock.kind == LockKind::LockKey;
        let mut report = |outcome| _ = self.outcomes.insert((start, outcome));
        match request {
            // Only another's prewrite blocks a read.
            Request::Read(_) if own_lock.is_none() && !key.lock.is_none_or(is_key_lock) => {}
            Request::Read(_) => return Some(Response::Value(key.version_at(start))),
            // A free key is locked, unless the transaction is over or a later version exists.
            Request::LockKey { for_update, .. } => match (key.lock, key.version_at(Ts::MAX)) {
                (Some(lock), _) if own_lock.is_none() => return Some(Response::KeyIsLocked(lock)),
                (None, _) if key.has_rolled_back(start) => report(Outcome::LockKeyAborted),
                (None, latest) if latest > for_update => {
                    return commit.is_none().then_some(Response::WriteConflict(latest));
                }
                _ => {
                    key.lock.get_or_insert(Lock { start, kind: LockKind::LockKey, min_commit: 0 });
                    return Some(Response::Locked {
                        for_update,
                        version: key.version_at(for_update),
                    });
                }
            },
            // An optimistic prewrite needs a free key that nobody has written since the start.
            Request::PrewriteOptimistic(_) => match key.lock {
                Some(_) => return own_lock.map(|_| Response::Prewritten),
                None if commit.is_some() => {}
                None if has_newer_write => report(Outcome::PrewriteAborted),
                None => return Some(key.prewrite(start, LockKind::PrewriteOptimistic)),
            },
            // A pessimistic one needs the same, or the transaction's own lock.
            Request::PrewritePessimistic(_) => {
                if own_lock.is_some_and(is_key_lock) || (key.lock.is_none() && !has_newer_write) {
                    return Some(key.prewrite(start, LockKind::PrewritePessimistic));
                }
                report(Outcome::PrewriteAborted);
            }
            // A commit succeeds if the prewrite still holds the primary key, or if it has
            // succeeded.
            Request::Commit(_) if commit.is_some() => report(Outcome::Committed),
            Request::Commit(_) if own_lock.is_none_or(is_key_lock) => {
                report(Outcome::CommitAborted)
            }
            Request::Commit(ts) => {
                key.commit(start, ts);
                report(Outcome::Committed);
            }
            // The primary key determines a transaction's status. An uncommitted transaction is
            // rolled back, but a pessimistic lock alone is just removed.
            Request::CheckTxnStatus { resolving_pessimistic_lock: resolving } => {
                match (own_lock, commit) {
                    (Some(lock), _) if resolving && is_key_lock(lock) => key.lock = None,
                    (None, Some(ts)) => {
                        _ = self.requests.insert((start, Request::ResolveCommitted(ts)))
                    }
                    (None, None) if resolving => {}
                    _ => {
                        key.roll_back(start, key_id);
                        self.requests.insert((start, Request::ResolveRollbacked));
                    }
                }
            }
            // The other keys that it has locked follow the primary.
            Request::ResolveCommitted(_) | Request::ResolveRollbacked if own_lock.is_none() => {}
            Request::ResolveCommitted(ts) => key.commit(start, ts),
            Request::ResolveRollbacked => key.roll_back(start, key_id),
        }
        None
    }

    fn with_outcome(&self, outcome: Outcome) -> impl Iterator<Item = Ts> {
        self.outcomes.iter().filter(move |(_, other)| *other == outcome).map(|&(start, _)| start)
    }
}

impl Client {
    fn record_read(&mut self, key: usize, version: Ts) {
        self.waits.remove(&key);
        self.read.insert((key, version));
    }
}

impl Key {
    fn lock_of(&self, start: Ts) -> Option<Lock> {
        self.lock.filter(|lock| lock.start == start)
    }

    /// Returns the end and start timestamps of each commit, in order.
    fn commits(&self) -> impl DoubleEndedIterator<Item = (Ts, Ts)> {
        let commits = self.writes.iter().filter(|(.., write)| *write == Write::Commit);
        commits.map(|&(end, start, _)| (end, start))
    }

    fn commit_of(&self, start: Ts) -> Option<Ts> {
        self.commits().find_map(|(end, txn)| (txn == start).then_some(end))
    }

    fn has_rolled_back(&self, start: Ts) -> bool {
        self.writes.iter().any(|&(_, txn, write)| txn == start && write != Write::Commit)
    }

    /// `find_readable_commit`.
    fn version_at(&self, ts: Ts) -> Ts {
        self.commits().map(|(end, _)| end).rfind(|&end| end <= ts).unwrap_or(0)
    }

    fn prewrite(&mut self, start: Ts, kind: LockKind) -> Response {
        self.lock = Some(Lock { start, kind, min_commit: 0 });
        self.data.insert(start);
        Response::Prewritten
    }

    fn commit(&mut self, start: Ts, ts: Ts) {
        self.lock = None;
        self.writes.insert((ts, start, Write::Commit));
    }

    /// The record replaces older rollbacks, except those on a pessimistic transaction's primary
    /// key.
    fn roll_back(&mut self, start: Ts, key_id: usize) {
        let own_lock = self.lock.take_if(|lock| lock.start == start);
        let protected = key_id == PRIMARY
            && own_lock.is_some_and(|lock| lock.kind != LockKind::PrewriteOptimistic);
        self.data.remove(&start);
        if self.writes.iter().all(|&(end, ..)| end != start) {
            self.writes.retain(|&(end, _, write)| {
                end > start || write != Write::Rollback { protected: false }
            });
            self.writes.insert((start, start, Write::Rollback { protected }));
        }
    }
}

pub fn scenario(percolator: Percolator) -> Scenario<Percolator> {
    Scenario::of("percolator", percolator)
        .always(
            "commit-consistency",
            "Each key of a commit is committed or still locked.",
            |_, state| {
                state.with_outcome(Outcome::Committed).all(|start| {
                    let is_consistent =
                        |key: &Key| key.commit_of(start).is_some() != key.lock_of(start).is_some();
                    state.keys[PRIMARY].commit_of(start).is_some()
                        && state.keys.iter().all(is_consistent)
                })
            },
        )
        .always("abort-consistency", "The primary key of an abort is not committed.", |_, state| {
            state
                .with_outcome(Outcome::CommitAborted)
                .all(|start| state.keys[PRIMARY].commit_of(start).is_none())
        })
        .always(
            "write-consistency",
            "A commit has its data, and comes after its start.",
            |_, state| {
                state.keys.iter().all(|key| {
                    key.commits().all(|(end, start)| end > start && key.data.contains(&start))
                })
            },
        )
        .always(
            "unique-lock-or-write",
            "A key has one lock or record of a transaction.",
            |_, state| {
                state.keys.iter().all(|key| {
                    let starts = || {
                        key.writes
                            .iter()
                            .map(|&(_, start, _)| start)
                            .chain(key.lock.map(|lock| lock.start))
                    };
                    starts().count() == starts().collect::<SmallSet<_>>().len()
                })
            },
        )
        .always("snapshot-isolation", "Clients read the versions of one timestamp.", |_, state| {
            state.clients.iter().all(|Client { start, for_update, read, .. }| {
                // What a pessimistic client has read counts only once it has committed.
                let applies =
                    *for_update == 0 || state.outcomes.contains(&(*start, Outcome::Committed));
                let ts = *start.max(for_update);
                !applies
                    || read.iter().all(|&(key, version)| state.keys[key].version_at(ts) == version)
            })
        })
        .sometimes("commits", "A transaction commits.", |_, state| {
            state.with_outcome(Outcome::Committed).count() > 0
        })
}
