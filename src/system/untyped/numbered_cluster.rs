//! A cluster that runs, known by numbers: how the simulator sees it.
//!
//! Messages on their way lie in numbered slots, and timers have numbers, too. So a run's agenda is made
//! of numbers alone, and a step is one call.

use std::hash::{Hash, Hasher};

use crate::protocol::disk::LostWrites;
use crate::protocol::time::Delay;
use crate::protocol::{ClientId, NodeId};
use crate::scenario::invariant::Violation;
use crate::scenario::storm::Asked;
use crate::system::untyped::AnyStep;

/// Begins clusters of one scenario, one for each run.
pub(crate) trait Clusters: Send + Sync {
    /// A cluster in which nothing has happened. The streams of `seed` and `run` answer its handlers'
    /// choices; of `only` that invariant is looked for, if one is named.
    fn begin<'a>(
        &'a self,
        streams: (u64, u64),
        only: Option<&'a str>,
        keeps: RecordLevel,
        listener: Option<&'a mut dyn Listener>,
    ) -> Box<dyn Cluster + 'a>;

    /// Returns the request of that number, if the scenario generates requests by number.
    fn request(&self, client: ClientId, number: u32)
    -> Option<(crate::scenario::To, super::Value)>;
}

/// A cluster that runs.
pub(crate) trait Cluster {
    /// Starts the next node.
    fn start(&mut self, me: NodeId, said: &mut StepOutput);

    /// Lets something happen at a node whose clock reads that; a message that the node defers stays in its
    /// slot. Looks at the invariants, too, if it is given whether no live node had mail waiting.
    fn step(
        &mut self,
        me: NodeId,
        what: ClusterEvent,
        clock: Option<u64>,
        calm: Option<bool>,
        said: &mut StepOutput,
    ) -> StepResult;

    /// Looks at the invariants and the goals: whether no live node has mail waiting that it takes is
    /// given, and whether the protocol must settle from here.
    fn look(
        &mut self,
        since: Since,
        quiet: bool,
        settling: bool,
        said: &mut StepOutput,
    ) -> StepResult;

    /// Returns the nodes as they are, with these messages in flight: receiver, sender and slot. Set
    /// links that may not lose all messages have every one that was sent instead, as in a replay.
    fn world(&self, in_flight: &[(NodeId, NodeId, u32)]) -> super::AnyWorld;

    /// The invariant that the last look found broken, if it is one that is looked for.
    fn violation(&mut self) -> Option<Violation>;

    /// What to say of a handler that panicked with this sentence.
    fn panicked(&mut self, sentence: &str, said: &mut StepOutput) -> Violation;

    /// What a node's clock has read, if it has one.
    fn clock(&self, me: NodeId) -> Option<u64>;

    /// A client asks something: who would take it now. False, if it has no more to ask.
    fn ask(&mut self, request: AnyRequest, takers: &mut Vec<NodeId>) -> bool;

    /// A message that is on its way to a node is on its way once more: the slot of the other.
    fn double(&mut self, to: NodeId, from: NodeId, slot: u32) -> u32;

    /// Whether a node takes a message that has arrived, being as it is.
    fn takes(&self, to: NodeId, from: NodeId, slot: u32) -> bool;

    /// A message will not arrive.
    fn lose(&mut self, to: NodeId, from: NodeId, slot: u32);

    /// Puts a message into its receiver's mailbox, where something looks into those.
    fn post(&mut self, to: NodeId, from: NodeId, slot: u32);

    /// Whether an assumption holds that timer back at that node.
    fn holds_back(&self, me: NodeId, timer: u32) -> bool;

    /// Whether that timer of that node is a lie.
    fn is_lie(&self, me: NodeId, timer: u32) -> bool;

    /// Returns whether a node has a timer that [continues work](crate::Protocol::is_work).
    fn is_working(&self) -> bool;

    /// Frees the numbers of a node's timers that are done.
    fn forget(&mut self, me: NodeId, is_done: &dyn Fn(u32) -> bool);

    /// Whether the nodes are as that goal wants them.
    fn reaches(&self, goal: usize) -> bool;

    /// The monitors that have noted nothing, by their places among the history invariants.
    fn unmoved(&self) -> &[usize];

    /// What was written down.
    fn journal(&mut self) -> Journal;
}

/// What happens at a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ClusterEvent {
    /// The message in that slot arrives; the slot is free then.
    Message {
        /// Who sent it.
        from: NodeId,
        /// Where it lies.
        slot: u32,
    },
    /// The timer with that number fires.
    Timeout(u32),
    /// What that client asked last is taken.
    Input(ClientId),
    /// It stops.
    Crash,
    /// It runs again, with what it had not synced or without.
    Restart {
        /// Whether all that it had written is there.
        keeps_unsynced: bool,
    },
    /// It runs again with an empty disk.
    Wiped,
}

/// What has happened since the invariants were last looked at.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Since {
    /// Anything may have changed: all is looked at anew.
    Anything,
    /// A step of that node.
    Step(NodeId),
    /// A message was lost, or a node deferred it. No node has changed.
    Mail,
}

/// What a client asks.
#[derive(Clone, Copy, Debug)]
pub(crate) enum AnyRequest {
    /// Its k-th request, from 0.
    Next(ClientId, u32),
    /// One that was drawn.
    Drawn(Asked),
}

/// What a step says.
#[derive(Default, Debug)]
pub(crate) struct StepOutput {
    /// When it is said: the run tells the cluster.
    pub(crate) now: u64,
    /// To whom messages go, and where they lie.
    pub(crate) sends: Vec<(NodeId, u32)>,
    /// Timers that are set or cancelled, by number.
    pub(crate) timers: Vec<(u32, Option<Delay>)>,
    /// Whether the node has so many timers that those that are done should be forgotten.
    pub(crate) crowded: bool,
    /// Requests that were answered.
    pub(crate) answers: Vec<(ClientId, u32)>,
    /// How often each of the storm's counts happened so far.
    pub(crate) counts: Vec<u64>,
    /// Marked lines that ran.
    pub(crate) marks: Vec<&'static str>,
    /// What its last crash took from the node's disks.
    pub(crate) lost: LostWrites,
    /// Whether the cluster has left the scenario's boundary: nobody follows it there.
    pub(crate) outside: bool,
    /// Which goals were reached, that of progress behind the others.
    pub(crate) reached: Vec<bool>,
}

/// Whether all invariants hold.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum StepResult {
    /// As far as was looked.
    Yes,
    /// Some do not.
    No,
    /// Nobody looked: the node defers the message, whose slot is as it was.
    Deferred,
}

/// How much is written down of what happens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RecordLevel {
    /// Nothing: such a run pays nothing for it.
    Nothing,
    /// How many steps there are, and the last.
    Last,
    /// All steps.
    All,
}

/// What was written down.
#[derive(Default, Debug)]
pub(crate) struct Journal {
    /// How many steps there were.
    pub(crate) many: u64,
    /// The steps, or the last of them.
    pub(crate) steps: Vec<AnyStep>,
}

/// Listens to a run. It knows values by their hashes.
pub(crate) trait Listener: Send {
    /// Something is about to happen at a node.
    fn comes(&mut self, me: NodeId, what: ClusterEvent, value: Option<&dyn Hashes>);
    /// Its handler has spoken.
    fn came(&mut self, me: NodeId, spoken: &dyn HandlerOutput);
}

/// What a handler said, for those who listen.
pub(crate) trait HandlerOutput {
    /// How many messages it sent.
    fn sends(&self) -> usize;
    /// One of them.
    fn message(&self, at: usize) -> &dyn Hashes;
    /// Calls for each timer, and whether it was set.
    fn timers(&self, each: &mut dyn FnMut(&dyn Hashes, bool));
    /// Calls for each event.
    fn events(&self, each: &mut dyn FnMut(&dyn Hashes));
}

/// A value that hashes itself into any hasher.
pub(crate) trait Hashes {
    fn hash_into(&self, hasher: &mut dyn Hasher);
}

impl<T: Hash> Hashes for T {
    fn hash_into(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }
}
