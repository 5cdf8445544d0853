//! A keyed store of values that converge by merging, spread by gossip.
//!
//! Example program: `models/examples/crdt_store.rs`
//!
//! Every replica has every key, whose value is one of the types in
//! [`parts::crdt`](crate::parts::crdt). Clients update any replica. Every update must then reach
//! every replica despite loss, reordering, partitions and crashes. *Epidemic* protocols (Demers et
//! al. 1987) do this in two ways:
//!
//! - **Direct mail** (§1.2), optional ([`Replica::mail`]): after an update, a replica sends the key
//!   to all others at once. This is fast but unreliable.
//! - **Anti-entropy** (§1.3), of three kinds ([`Gossip`]): each replica periodically picks a peer,
//!   and they resolve their differences. With *push*, the first sends its whole store. With *pull*,
//!   it sends a *digest*, and the peer replies with the keys that the digest shows to be outdated.
//!   With *push-pull*, the reply also carries the peer's digest, and the first sends back what the
//!   peer lacks.
//!
//! A digest lists the updates that a store has seen, as dots: the k-th update of a replica,
//! whatever its key. Since messages can be lost, a replica may have another's third update but not
//! its second. The digest must record that, so it is a [`DotContext`], which unlike a version
//! vector can have gaps.
//!
//! # What is claimed
//!
//! **Explained: at every replica, each key's value is what its type's specification prescribes for
//! the updates seen there.** So no update is lost once it was seen, and none counts twice.
//!
//! **Remembering: a store with a disk never loses an update**, whatever it receives and however
//! often it crashes. Without this invariant, losing a value together with its past would go
//! unnoticed.
//!
//! **Converged: where the same updates of a key were seen, the values are equal.**
//!
//! **Digest true: every update in a digest is reflected in the values.** Peers rely on the digest
//! and never resend those updates.
//!
//! **Healing: without further faults, every update that a live replica has seen reaches all live
//! replicas**, from every reachable state. With the other invariants this gives convergence. For
//! two replicas it is checked on every schedule. With more, each might always pick the same peer,
//! so a single run of at most ten virtual seconds is checked. Simulations check it after faults
//! stop.
//!
//! An update at a replica without a disk is lost in a crash if no other replica has seen it, and
//! then disappears from every past. Such a replica continues under a new id.
//!
//! Not modelled:
//! - Partial replication and membership, because the model is about convergence.
//! - Rumor mongering and hash-tree digests: they only save messages.
//! - Deletion of keys, which amounts to removal from a set of keys.
//! - Fairness: with two replicas, every fault-free run must converge; with more, one run is
//!   checked.
//!
//! Sources: A. Demers et al., *Epidemic Algorithms for Replicated Database Maintenance* (PODC
//! 1987). G. DeCandia et al., *Dynamo* (SOSP 2007), §4.7, on anti-entropy under keys. P. S.
//! Almeida, A. Shoker, C. Baquero, *Delta State Replicated Data Types* (2018), arXiv 1603.01529.

mod bugs;
mod check_cache;
mod invariants;
mod scenarios;
mod state;
mod view;

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Units, data};

use crate::parts::crdt::{AnyCrdt, Change, Kind, LwwRegister};
use crate::parts::dots::{Dot, DotContext, ReplicaId};

pub use bugs::Bug;
pub use invariants::all as invariants_of;
pub use scenarios::CrdtStoreModel;
pub use state::{Entries, Entry, Key, Store};

/// The protocol that each replica runs.
#[data(Saved)]
pub struct Replica {
    /// The type of each key's value, starting with key `a`.
    pub kinds: Vec<Kind>,
    /// The kind of anti-entropy.
    pub gossip: Gossip,
    /// Whether each update is sent to all peers at once (direct mail).
    pub mail: bool,
    /// Whether the store survives a crash. If not, the replica restarts empty under a new id.
    pub durable: bool,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// How two replicas resolve their differences.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Gossip {
    /// One sends its whole store.
    Push,
    /// One sends a digest, and the other replies with the missing entries.
    Pull,
    /// One sends a digest; the other answers with what is missing and its own digest, and is sent
    /// what it lacks.
    PushPull,
}

/// The messages between replicas.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Message {
    /// The sender's digest, requesting the updates that it lacks.
    Digest(DotContext),
    /// Entries to merge, and optionally the sender's digest, requesting the updates that it lacks.
    Entries(Entries, Option<DotContext>),
}

/// Shows each key's value and the updates that it reflects.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Digest(seen) => write!(f, "Digest({seen})"),
            Message::Entries(entries, seen) => {
                let describe = |(key, entry): (&Key, &Arc<Entry>)| {
                    format!("{key:?} is {} of {:?}", entry.value.value(), entry.past)
                };
                let all: Vec<String> = entries.iter().map(describe).collect();
                let seen = seen.as_ref().map_or(String::new(), |seen| format!(", seen {seen}"));
                write!(f, "Entries({}{seen})", all.join("; "))
            }
        }
    }
}

/// The only timer.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Timer {
    /// Starts an anti-entropy exchange with a peer.
    AntiEntropy,
}

/// A client's update of a key.
#[data(Copy, Saved)]
pub struct Update(pub Key, pub Change);

/// The events emitted by a replica.
#[data(Copy)]
pub enum Event {
    /// The replica received new updates from that peer.
    Learned(NodeId),
}

impl Protocol for Replica {
    type State = Store;
    type Message = Message;
    type Timer = Timer;
    type Input = Update;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> Store {
        set_timer(out);
        Store::default()
    }

    fn accepts(&self, me: NodeId, store: &Store, Update(key, change): &Update) -> bool {
        match store.entries.get(key) {
            Some(entry) => entry.value.admits(*change),
            None => self
                .empty_entry(*key, ReplicaId::with_incarnation(me, store.life))
                .value
                .admits(*change),
        }
    }

    fn on_input(&self, store: &mut Store, Update(key, change): Update, out: &mut Outbox<Self>) {
        let me = ReplicaId::with_incarnation(out.me(), store.life);
        let dot = store.seen.next(me);
        store.seen.insert(dot);
        let entry = store.entries.get_or_insert_with(key, || Arc::new(self.empty_entry(key, me)));
        let updated = Arc::make_mut(entry);
        drop(updated.value.apply(change));
        updated.note(dot, change);
        if self.mail {
            let entries = [(key, Arc::clone(entry))].into_iter().collect();
            out.broadcast(Message::Entries(entries, None));
        }
    }

    fn on_timeout(&self, store: &mut Store, timer: Timer, out: &mut Outbox<Self>) {
        let Timer::AntiEntropy = timer;
        if !out.triggers(self.bug, Bug::GossipsOnce, Bug::name) {
            set_timer(out);
        }
        let peers: Vec<NodeId> = out.peers().collect();
        let to = out.pick(&peers);
        match self.gossip {
            Gossip::Push if store.entries.is_empty() => {}
            Gossip::Push => out.send(to, Message::Entries(store.entries.clone(), None)),
            Gossip::Pull | Gossip::PushPull => out.send(to, Message::Digest(store.seen.clone())),
        }
    }

    fn on_message(
        &self,
        store: &mut Store,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match message {
            Message::Digest(seen) => {
                let missing = store.unseen_by(&seen);
                let needs_pull = self.gossip == Gossip::PushPull && !store.seen.includes(&seen);
                if needs_pull || !missing.is_empty() {
                    let mine = needs_pull.then(|| store.seen.clone());
                    out.send(from, Message::Entries(missing, mine));
                }
            }
            Message::Entries(entries, seen) => {
                self.merge_entries(store, from, entries, out);
                let missing = seen.map(|seen| store.unseen_by(&seen)).unwrap_or_default();
                if !missing.is_empty() {
                    out.send(from, Message::Entries(missing, None));
                }
            }
        }
    }

    /// Ignores updates that the store already has and will not forget, unless a bug could make them
    /// matter. Requests are always answered.
    fn ignores(&self, _: NodeId, store: &Store, _: NodeId, message: &Message) -> bool {
        match message {
            Message::Entries(entries, None) => {
                self.bug.is_none()
                    && self.durable
                    && entries.iter().all(|(key, theirs)| {
                        store.entries.get(key).is_some_and(|mine| mine.includes(theirs))
                    })
            }
            Message::Entries(_, Some(_)) | Message::Digest(_) => false,
        }
    }

    fn restart(&self, crashed: &Store, out: &mut Outbox<Self>) -> Store {
        set_timer(out);
        if self.durable {
            return crashed.clone();
        }
        let mut store = Store { life: crashed.life + 1, ..Store::default() };
        if !crashed.seen.is_empty() && out.triggers(self.bug, Bug::DigestOutlivesData, Bug::name) {
            store.seen.clone_from(&crashed.seen);
        }
        store
    }

    fn describe_state(&self, state: &Store, view: &mut StateView) {
        view::state(self, state, view);
    }

    fn describe_event(&self, Event::Learned(_): &Event) -> Option<Label> {
        Some(Label::hidden())
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        Some(view::message(message))
    }
}

impl Replica {
    /// Returns the entry of a key that has no updates.
    fn empty_entry(&self, key: Key, me: ReplicaId) -> Entry {
        Entry::fresh(self.kinds[usize::from(key.0)], me)
    }

    /// Merges a peer's entries, key by key.
    fn merge_entries(
        &self,
        store: &mut Store,
        from: NodeId,
        entries: Entries,
        out: &mut Outbox<Self>,
    ) {
        let me = ReplicaId::with_incarnation(out.me(), store.life);
        let before = store.seen.clone();
        if self.bug == Some(Bug::StoreReplaced) {
            self.replace(store, &entries, out);
        }
        // The bug treats the store as one last-writer-wins register, where more updates win.
        let theirs_wins = self.bug == Some(Bug::WholeMapLww) && {
            let seen: DotContext =
                entries.values().flat_map(|theirs| theirs.version.dots()).collect();
            out.mark(Bug::WholeMapLww.name());
            seen.dots().count() >= before.dots().count()
        };
        for (key, theirs) in entries {
            self.mark_seen(&mut store.seen, &theirs.version, out);
            let Some(mine) = store.entries.get_mut(&key) else {
                let mut entry = theirs;
                if !out.triggers(self.bug, Bug::MergeKeepsRemoteId, Bug::name) {
                    let adopted = Arc::make_mut(&mut entry);
                    adopted.value = adopted.value.fork(me);
                }
                store.entries.insert(key, entry);
                continue;
            };
            // A buggy merge may change the value even if the updates are already known.
            if self.bug.is_none() && mine.includes(&theirs) {
                continue;
            }
            let mine = Arc::make_mut(mine);
            if self.bug != Some(Bug::WholeMapLww) {
                self.merge(&mut mine.value, &theirs.value, out);
            } else if theirs_wins {
                mine.value = theirs.value.fork(me);
            }
            mine.record_all(&theirs);
        }
        if store.seen != before {
            out.emit(Event::Learned(from));
        }
    }

    /// Merges the values of one key.
    fn merge(&self, mine: &mut AnyCrdt, theirs: &AnyCrdt, out: &mut Outbox<Self>) {
        if let (AnyCrdt::LwwRegister(local), AnyCrdt::LwwRegister(remote)) = (&*mine, theirs) {
            let time = |register: &LwwRegister<u8>| register.written.map(|(stamp, _)| stamp.at);
            let tie = local.written != remote.written && time(local) == time(remote);
            if tie && out.triggers(self.bug, Bug::LwwTie, Bug::name) {
                return;
            }
        }
        mine.merge(theirs);
    }

    /// Clears the store if it has updates that the peer lacks.
    fn replace(&self, store: &mut Store, entries: &Entries, out: &mut Outbox<Self>) {
        let theirs: DotContext = entries.values().flat_map(|entry| entry.version.dots()).collect();
        if !theirs.includes(&store.seen) {
            out.mark(Bug::StoreReplaced.name());
            store.entries.clear();
            store.seen = DotContext::new();
        }
    }

    /// Records that these updates were seen.
    fn mark_seen(&self, seen: &mut DotContext, version: &DotContext, out: &mut Outbox<Self>) {
        seen.merge(version);
        if self.bug == Some(Bug::VersionVectorGap) {
            for dot in version.dots() {
                let earlier = (1..dot.number).map(|number| Dot { number, ..dot });
                let gap: Vec<Dot> = earlier.filter(|missing| !seen.contains(*missing)).collect();
                gap.into_iter().for_each(|missing| {
                    out.mark(Bug::VersionVectorGap.name());
                    seen.insert(missing);
                });
            }
        }
    }
}

/// Sets the anti-entropy timer.
fn set_timer(out: &mut Outbox<Replica>) {
    out.set_timer(Timer::AntiEntropy, 100.ms()..200.ms());
}
