//! Multi-leader replication with conflict detection and resolution.
//!
//! Example program: `models/examples/multi_leader.rs`
//!
//! Each node is a leader: it accepts its users' writes without coordination and sends them to the
//! others. It keeps accepting writes during a partition, so two users may write the same key
//! concurrently: a *conflict*. Such writes have no correct order, and however a store resolves
//! them, it must first detect them.
//!
//! **Detection.** Each write is identified by a *dot*: its leader and a number. A user opens a key
//! and saves it later. The write's *context* is everything that the leader had seen when the key
//! was *opened*, and the write replaces only the versions in that context. Versions that were not
//! replaced are kept as *siblings*. These are version vectors (Parker et al. 1983) with dots
//! (Preguiça et al. 2010), which distinguish two users of one leader.
//!
//! **Resolution.** There are four strategies, each with its own scenarios ([`Resolution`]):
//!
//! - *Siblings* (Dynamo, §4.4): all versions are shown to the next user, whose write replaces them.
//! - *Merge*: they are shown as one, here as their union (Dynamo's shopping cart). Nothing is lost.
//! - *Custom*: an application rule picks the winner, here by the leaders' ranks. The next write
//!   builds on the winning version. The others are kept and shown with it until such a write
//!   replaces them (CouchDB's losing revisions). The rule must not drop them: the winner may be
//!   replaced by a version that would lose to them, and the result would then depend on arrival
//!   order.
//! - *Last writer wins*: the version with the largest Lamport time is kept. The others can be
//!   dropped, because whatever replaces it has an even larger time. Wall clocks do not guarantee
//!   that: a lagging clock gives a write an earlier time than the write that it replaces (the bug
//!   `wall-clocks`). A lost write is reported. That needs vectors, because by timestamps alone a
//!   lost write looks like one that was replaced.
//!
//! **Causal order.** An update lists what its leader had seen, across all keys, and is applied only
//! where all of that has been seen. Otherwise the receiver drops it and asks the sender for its
//! full state. So a version vector has no gaps, and describes exactly the writes seen.
//!
//! **Anti-entropy** (Demers et al. 1987). A leader periodically sends its vector to another. The
//! one that has seen more sends its versions and vector; the one that has seen less asks for them.
//! Merging uses only the vectors: a version that only one side has was replaced if the other side
//! has seen its write, and is new otherwise. This repairs lost messages, partitions and crashes.
//!
//! Not modelled:
//! - Deleted keys, because a deletion is a write of an empty value.
//! - Leaders that join and leave, whose vector entries would have to be removed.
//! - Logs: only versions and a vector are ever resent.
//! - Leaders that lose their disk, which would reuse their dots.
//!
//! Sources: D. S. Parker et al., *Detection of Mutual Inconsistency in Distributed Systems*, IEEE
//! TSE 9(3), 1983. A. Demers et al., *Epidemic Algorithms for Replicated Database Maintenance*,
//! PODC 1987. G. DeCandia et al., *Dynamo: Amazon's Highly Available Key-value Store*, SOSP 2007.
//! N. Preguiça, C. Baquero, P. Almeida, V. Fonte, R. Gonçalves, *Dotted Version Vectors: Logical
//! Clocks for Optimistic Replication*, 2010.

mod bugs;
mod invariants;
mod scenarios;
mod state;
mod view;

use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Units, data};

use crate::parts::dots::Dot;
use crate::parts::version_vector::VersionVector;

pub use bugs::Bug;
pub use invariants::{Accounts, Shown};
pub use scenarios::MultiLeaderModel;
pub use state::{
    Draft, Event, Input, Leader, Message, Timer, Update, Values, Version, is_in, shown, union,
};

/// The protocol that each leader runs.
#[data(Saved)]
pub struct MultiLeader {
    /// How conflicts are resolved.
    pub resolution: Resolution,
    /// The number of keys.
    pub keys: u8,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// How conflicts are resolved.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Resolution {
    /// All versions are kept until the next user's write replaces them.
    Siblings,
    /// The version with the largest timestamp is kept, and the others are reported lost.
    LastWriter,
    /// Values are sets, and all versions are shown as their union.
    Merge,
    /// An application rule picks the winner. Users build on it, and the others are kept until they
    /// do.
    Custom,
}

type Out = Outbox<MultiLeader>;

impl Protocol for MultiLeader {
    type State = Leader;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Out) -> Leader {
        out.set_timer(Timer::Exchange, 200.ms()..400.ms());
        Leader::new(self.keys)
    }

    fn on_message(&self, leader: &mut Leader, from: NodeId, message: Message, out: &mut Out) {
        match message {
            Message::Update(update) => self.apply_update(leader, from, &update, out),
            Message::Digest(theirs) => {
                if !theirs.includes(&leader.seen) {
                    send_store(leader, from, out);
                }
                if !leader.seen.includes(&theirs) {
                    out.send(from, Message::Pull(leader.seen.clone()));
                }
            }
            Message::Pull(theirs) => {
                if !theirs.includes(&leader.seen) {
                    send_store(leader, from, out);
                }
            }
            Message::Store { seen, values } => self.merge(leader, &seen, &values, out),
        }
    }

    fn on_timeout(&self, leader: &mut Leader, Timer::Exchange: Timer, out: &mut Out) {
        let peers: Vec<NodeId> = out.peers().collect();
        let peer = out.pick(&peers);
        out.send(peer, Message::Digest(leader.seen.clone()));
        if !out.triggers(self.bug, Bug::ExchangesOnce, Bug::name) {
            out.set_timer(Timer::Exchange, 200.ms()..400.ms());
        }
    }

    fn on_input(&self, leader: &mut Leader, input: Input, out: &mut Out) {
        match input {
            Input::Open { editor, key } => {
                let versions = &leader.values[usize::from(key)];
                let shown = shown(versions);
                let items = self.initial_items(versions);
                let draft = Draft { editor, context: leader.seen.clone(), items };
                leader.drafts.retain(|other| other.editor != editor);
                leader.drafts.push(draft);
                leader.drafts.sort_unstable();
                out.emit(Event::Opens { editor, shown });
            }
            Input::Save { editor, key } => {
                // A draft that was lost in a crash is never saved.
                let index = leader.drafts.iter().position(|draft| draft.editor == editor);
                let Some(index) = index else { return };
                let draft = leader.drafts.remove(index);
                self.save(leader, key, draft, out);
            }
        }
    }

    /// Ignores updates and stores that contain nothing new, because a leader never forgets a write.
    fn ignores(&self, _: NodeId, leader: &Leader, _: NodeId, message: &Message) -> bool {
        match message {
            Message::Update(update) => is_in(update.dot, &leader.seen),
            Message::Store { seen, .. } => leader.seen.includes(seen),
            // The receiver may have more to send by then.
            Message::Pull(_) | Message::Digest(_) => false,
        }
    }

    /// Everything is durable except the drafts.
    fn restart(&self, crashed: &Leader, out: &mut Out) -> Leader {
        out.set_timer(Timer::Exchange, 200.ms()..400.ms());
        Leader { drafts: Vec::new(), ..crashed.clone() }
    }

    fn describe_state(&self, state: &Leader, view: &mut StateView) {
        view::state(self, state, view);
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        Some(view::message(self, message))
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        view::event(event)
    }
}

impl MultiLeader {
    /// Accepts a user's write, and sends it to the other leaders.
    fn save(&self, leader: &mut Leader, key: u8, draft: Draft, out: &mut Out) {
        let me = out.me();
        let Draft { editor, mut context, mut items } = draft;
        let mut number = leader.seen.get(me) + 1;
        if self.bug == Some(Bug::CheckThenSet) && number > context.get(me) + 1 {
            out.mark(Bug::CheckThenSet.name());
            number = context.get(me) + 1;
        }
        let versions = &leader.values[usize::from(key)];
        if self.bug == Some(Bug::ContextAtSave)
            && versions.iter().any(|version| !is_in(version.dot, &context))
        {
            out.mark(Bug::ContextAtSave.name());
            context = leader.seen.clone();
        }
        let dot = Dot { by: me.into(), number };
        let kept = items.clone();
        items.push(dot);
        items.sort_unstable();
        let update = Update { key, dot, after: leader.seen.clone(), context, items };
        leader.seen.raise(me, number);
        leader.put(key, self.version(&update, out), &update.context);
        self.resolve(leader, key, out);
        out.emit(Event::Writes { editor, dot, kept });
        out.broadcast(Message::Update(update));
    }

    /// Applies another leader's write if all of its dependencies were seen, and requests them
    /// otherwise.
    fn apply_update(&self, leader: &mut Leader, from: NodeId, update: &Update, out: &mut Out) {
        if is_in(update.dot, &leader.seen) {
            return;
        }
        if !leader.seen.includes(&update.after) && !out.triggers(self.bug, Bug::Order, Bug::name) {
            out.emit(Event::Misses(update.dot));
            return out.send(from, Message::Pull(leader.seen.clone()));
        }
        leader.seen.raise(update.dot.by.node(), update.dot.number);
        leader.put(update.key, self.version(update, out), &update.context);
        self.resolve(leader, update.key, out);
        out.emit(Event::Sees { dots: vec![update.dot], repaired: false });
    }

    /// Returns the version that a write creates.
    fn version(&self, update: &Update, out: &mut Out) -> Version {
        let mut version = update.version();
        // The bug's unsynchronized clock counts only its own leader's writes.
        if version.time != update.dot.number && out.triggers(self.bug, Bug::WallClocks, Bug::name) {
            version.time = update.dot.number;
        }
        version
    }

    /// Merges another leader's full state.
    fn merge(&self, leader: &mut Leader, seen: &VersionVector, values: &Values, out: &mut Out) {
        let dots = leader.lacks(seen);
        if dots.is_empty() {
            return;
        }
        if out.triggers(self.bug, Bug::UnionMerge, Bug::name) {
            leader.seen.merge(seen);
            for (ours, theirs) in leader.values.iter_mut().zip(values) {
                ours.extend(theirs.iter().cloned());
                ours.sort_unstable();
                ours.dedup();
            }
        } else {
            leader.merge(seen, values);
        }
        (0..self.keys).for_each(|key| self.resolve(leader, key, out));
        out.emit(Event::Sees { dots, repaired: true });
    }

    /// Under last-writer-wins, keeps one version and reports the lost writes. Otherwise keeps all.
    fn resolve(&self, leader: &mut Leader, key: u8, out: &mut Out) {
        let versions = &mut leader.values[usize::from(key)];
        if versions.len() < 2 {
            return;
        }
        let timestamp = |version: &&Version| (version.time, version.dot.by);
        let winner = match self.resolution {
            Resolution::LastWriter if self.bug == Some(Bug::LwwTie) => {
                let time = versions.iter().map(|version| version.time).max();
                let mut latest = versions.iter().filter(|version| Some(version.time) == time);
                // On a tie, the bug prefers the leader's own version.
                let own = latest.clone().find(|version| version.dot.by.node() == out.me());
                if latest.clone().count() > 1 {
                    out.mark(Bug::LwwTie.name());
                }
                own.or(latest.next())
            }
            Resolution::LastWriter => versions.iter().max_by_key(timestamp),
            Resolution::Custom if self.bug == Some(Bug::RuleDrops) => {
                out.mark(Bug::RuleDrops.name());
                versions.first()
            }
            Resolution::Custom | Resolution::Siblings | Resolution::Merge => return,
        };
        let Some(winner) = winner.cloned() else { return };
        let lost = versions.iter().filter(|version| **version != winner).map(|version| version.dot);
        if !out.triggers(self.bug, Bug::LwwLostUpdate, Bug::name) {
            lost.for_each(|dot| out.emit(Event::Loses(dot)));
        }
        *versions = vec![winner];
    }

    /// Returns the content that a write starts from: the union under merging, the winner under a
    /// custom rule, and otherwise nothing.
    fn initial_items(&self, versions: &[Version]) -> Vec<Dot> {
        match self.resolution {
            Resolution::Merge => union(versions),
            Resolution::Custom => {
                versions.first().map_or(Vec::new(), |version| version.items.clone())
            }
            Resolution::Siblings | Resolution::LastWriter => Vec::new(),
        }
    }
}

/// Sends the full state to another leader.
fn send_store(leader: &Leader, to: NodeId, out: &mut Out) {
    let Leader { seen, values, .. } = leader;
    out.send(to, Message::Store { seen: seen.clone(), values: values.clone() });
}
