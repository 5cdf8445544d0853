//! A protocol: the code of one node as pure handlers, and the outbox they speak through.
//!
//! - `node` is a node as the engines hold it, the one place that calls handlers; `disk` is what it wrote,
//!   `time` how long its timers run, `raw` a node that is called by hand;
//! - `choices` is what a handler asks of chance and of time;
//! - `mail` is what is on its way to a node, `cluster` all nodes with their mail;
//! - `step` is the alphabet of all that can happen;
//! - `lying` runs a protocol among nodes that lie;
//! - `transitions` makes a protocol of a plain transition system, and `foreign` holds values of other
//!   people's types.

pub(crate) mod choices;
pub(crate) mod cluster;
pub(crate) mod disk;
pub(crate) mod foreign;
pub(crate) mod lying;
pub(crate) mod mail;
pub(crate) mod node;
pub(crate) mod raw;
pub(crate) mod shared;
pub(crate) mod step;
pub(crate) mod time;
pub(crate) mod transitions;

use std::any::Any;
use std::fmt::{self, Debug};
use std::hash::Hash;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::protocol::choices::Chooser;
pub use crate::protocol::choices::{Choice, Choices};
use crate::protocol::cluster::Rules;
use crate::protocol::disk::{Disk, LostWrites};
use crate::protocol::lying::Liars;
use crate::protocol::node::Node;
use crate::protocol::shared::Shared;
use crate::protocol::time::{Delay, Span};
use crate::protocol::transitions::Steps;

/// What every part of a protocol is: plain values that can be copied, compared, ordered, hashed
/// and shown. Implemented for everything that derives those.
pub trait Data: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static {}

impl<T: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static> Data for T {}

/// One participant of a cluster; written `n0`, `n1`, …
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct NodeId(pub u8);

impl NodeId {
    /// The node's place in the cluster, from 0.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }

    /// The node at that place. Panics beyond 255: clusters are smaller.
    #[inline]
    pub fn at(index: usize) -> NodeId {
        NodeId(u8::try_from(index).expect("a cluster has at most 256 nodes"))
    }

    /// The node that prints itself as that word.
    pub(crate) fn printed(word: &str) -> Option<NodeId> {
        let node = NodeId(word.strip_prefix('n')?.parse().ok()?);
        (node.to_string() == word).then_some(node)
    }

    /// A text with other names for the nodes in it. What a node is only a part of, such as `1.n3`, stays.
    pub(crate) fn renamed(text: &str, name_of: &dyn Fn(NodeId) -> String) -> String {
        let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';
        let joins = |sign: Option<char>| matches!(sign, Some('.' | ':'));
        let (mut told, mut rest) = (String::new(), text);
        while !rest.is_empty() {
            let (word, behind) =
                rest.split_at(rest.find(|it| !is_letter(it)).unwrap_or(rest.len()));
            let mut next = behind.chars();
            let is_part = joins(told.chars().last())
                || joins(next.next()) && next.next().is_some_and(is_letter);
            let node = NodeId::printed(word).filter(|_| !is_part);
            // A transition system has no nodes to name.
            let name = node.map(name_of).filter(|name| !name.is_empty());
            told += name.as_deref().unwrap_or(word);
            let signs = behind.find(is_letter).unwrap_or(behind.len());
            told += &behind[..signs];
            rest = &behind[signs..];
        }
        told
    }
}

/// One client (or operator) that asks something of the nodes; written `c0`, `c1`, …
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ClientId(pub u8);

/// Gives an id its one-letter written form, in text and in files.
macro_rules! written_as {
    ($id:ident, $letter:literal, $what:literal) => {
        impl fmt::Display for $id {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($letter, "{}"), self.0)
            }
        }

        impl Debug for $id {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }
        }

        impl std::str::FromStr for $id {
            type Err = String;
            fn from_str(text: &str) -> Result<Self, String> {
                text.strip_prefix($letter)
                    .and_then(|number| number.parse().ok())
                    .map($id)
                    .ok_or_else(|| format!(concat!("`{}` is no ", $what), text))
            }
        }

        impl Serialize for $id {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.collect_str(self)
            }
        }

        impl<'de> Deserialize<'de> for $id {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                let text = String::deserialize(from)?;
                text.parse().map_err(serde::de::Error::custom)
            }
        }
    };
}

written_as!(NodeId, "n", "node: write n0, n1, n2 and so on");
written_as!(ClientId, "c", "client: write c0, c1, c2 and so on");

/// The code of one node, as pure handlers; the value itself is the node's configuration.
///
/// A handler is a function of the node's state, of what reached it, of the local clock if it reads
/// it ([`Outbox::now`]) and of the choice if it asks for one ([`Outbox::choose`]). It changes
/// `state` and speaks through the [`Outbox`]. No real clock, randomness, I/O, floats or global
/// state, and no collection whose order differs from run to run.
///
/// Unit tests call handlers through a [`RawNode`](crate::RawNode).
pub trait Protocol: Data {
    /// What one node remembers.
    type State: Data;
    /// What nodes say to each other.
    type Message: Data;
    /// The names of its timers.
    type Timer: Data;
    /// What the outside asks of a node.
    type Input: Data;
    /// What a node tells the outside; monitors see it, nodes never do.
    type Event: Data;

    /// The first state of node `out.me()`; one of several, if it [chooses](Outbox::choose).
    fn start(&self, out: &mut Outbox<Self>) -> Self::State;

    /// A message has arrived.
    fn on_message(
        &self,
        state: &mut Self::State,
        from: NodeId,
        message: Self::Message,
        out: &mut Outbox<Self>,
    );

    /// A timer has fired; it is no longer set.
    fn on_timeout(&self, state: &mut Self::State, timer: Self::Timer, out: &mut Outbox<Self>) {
        let _ = state;
        no_handler::<Self>(
            &format!("the timer {timer:?} fired at {}", out.me),
            "fn on_timeout(&self, state: &mut Self::State, timer: Self::Timer, out: &mut Outbox<Self>)",
        )
    }

    /// The outside asks something of this node.
    fn on_input(&self, state: &mut Self::State, input: Self::Input, out: &mut Outbox<Self>) {
        let _ = state;
        no_handler::<Self>(
            &format!("the input {input:?} was asked of {}", out.me),
            "fn on_input(&self, state: &mut Self::State, input: Self::Input, out: &mut Outbox<Self>)",
        )
    }

    /// Whether this node would act on the input at all (a client that waits takes no second
    /// request). An input that is not accepted is not offered.
    fn accepts(&self, me: NodeId, state: &Self::State, input: &Self::Input) -> bool {
        let _ = (me, state, input);
        true
    }

    /// Whether the message has to wait, the node being as it is: a server that is busy leaves the
    /// next request where it is. The message can be delivered once the node's state has changed,
    /// and can be lost meanwhile as any other. On FIFO links those behind it from the same sender
    /// wait, too.
    ///
    /// A world in which live nodes defer all that could be delivered is quiet: nodes that wait for
    /// each other for ever are found by [`Invariant::quiet`](crate::Invariant::quiet). In a
    /// simulated run a crash takes what the node has deferred.
    fn defers(
        &self,
        me: NodeId,
        state: &Self::State,
        from: NodeId,
        message: &Self::Message,
    ) -> bool {
        let _ = (me, state, from, message);
        false
    }

    /// Whether this message would change nothing at this node, now or ever after: a vote of an old
    /// term. Exhaustive search forgets such mail, which makes the space smaller by far, and proves
    /// the claim: at every state it reaches, delivery must do nothing at all, and every step of the
    /// node must keep the claim true, a crash and a restart included. It asks that of every such
    /// message in every such state, even if the two never meet. When in doubt, say no.
    fn ignores(
        &self,
        me: NodeId,
        state: &Self::State,
        from: NodeId,
        message: &Self::Message,
    ) -> bool {
        let _ = (me, state, from, message);
        false
    }

    /// Shows the terms in a state: numbers that grow for ever, and that nodes only compare with
    /// each other and count on from.
    ///
    /// Where it is asked whether a system [recovers](crate::Invariant::recovers), worlds that
    /// differ only by how high their terms are count as one. So a run that goes round for ever is
    /// seen to do so, though its terms grow. The search checks the claim: it calls each handler
    /// again with higher terms, and the answer must be the same with higher terms. The term 0 stays
    /// 0: it may mean that there is none. If a handler counts on from 0, states that still hold a current
    /// term of 0 are not merged with others. No states are merged if a node can start again at a low term
    /// after that.
    fn terms_in_state(&self, state: &mut Self::State, terms: &mut Terms<'_>) {
        let _ = (state, terms);
    }

    /// Shows the terms in a message; see [`terms_in_state`](Protocol::terms_in_state).
    fn terms_in_message(&self, message: &mut Self::Message, terms: &mut Terms<'_>) {
        let _ = (message, terms);
    }

    /// Names the few fields by which logs and tests of a real system speak of a state:
    /// `summary.field("last_index", state.log.len())`. See [`conformance`](crate::conformance).
    ///
    /// By default they speak of the whole state, as `Debug` prints it. A state that grows for ever needs a
    /// summary, or a long log takes long.
    fn summarize(&self, state: &Self::State, summary: &mut Summary) {
        let _ = (state, summary);
    }

    /// What a node remembers after a crash: the one place that says what is durable.
    ///
    /// By default nothing is, and a restarted node starts afresh.
    fn restart(&self, crashed: &Self::State, out: &mut Outbox<Self>) -> Self::State {
        let _ = crashed;
        self.start(out)
    }

    /// What the step is called in which that timer fires, where timers stand for the actions that
    /// are possible: `fill the big jug`. Traces then tell of actions, and not of timers.
    fn action(&self, timer: &Self::Timer) -> Option<String> {
        let _ = timer;
        None
    }

    /// The same, told by the node in which it fires.
    fn action_at(&self, state: &Self::State, timer: &Self::Timer) -> Option<String> {
        let _ = state;
        self.action(timer)
    }

    /// Returns whether `timer` continues work that its node has begun, as opposed to a timeout.
    ///
    /// [`Scenario::timer`](crate::Scenario::timer) does not count such a timer,
    /// [`Scenario::timers_wait_for`](crate::Scenario::timers_wait_for) does not hold it back, and
    /// [`Invariant::quiet`](crate::Invariant::quiet) is not checked while one is set.
    fn is_work(&self, timer: &Self::Timer) -> bool {
        let _ = timer;
        false
    }

    /// What a search of it leaves out, in words. It is printed with every verdict of a search.
    fn leaves_out(&self) -> Option<String> {
        None
    }

    /// Returns what every verdict on the protocol assumes, also that of a simulation. It is printed
    /// after the word "assuming".
    fn assumes(&self) -> Option<String> {
        None
    }

    /// Returns this protocol with the scheduler and the search bounds of `saved`, which give the choices
    /// in a trace of `saved` their meaning. Returns `None` if the protocol has no scheduler.
    #[doc(hidden)]
    fn scheduled_like(&self, saved: &Self) -> Option<Self> {
        let _ = saved;
        None
    }

    /// Whether it has found out, since it was last asked, that it took different states for equal
    /// ones: a search then begins anew. `None` if it never takes any for equal that are not.
    #[doc(hidden)]
    fn learns(&self) -> Option<bool> {
        None
    }

    /// The plain transition system that it is, if it is one.
    #[doc(hidden)]
    fn as_transitions(&self) -> Option<&dyn Steps<Self>> {
        None
    }

    /// Its liars, if it has any.
    #[doc(hidden)]
    fn liars(&self) -> Option<&dyn Liars<Self>> {
        None
    }

    /// What the functions of its scenario say, where the protocol stands for another one. Only the
    /// engines' own does.
    #[doc(hidden)]
    fn rules(&self) -> Option<&dyn Rules<Self>> {
        None
    }
}

/// The fields by which logs and tests speak of a state; see [`Protocol::summarize`].
#[derive(Debug, Default)]
pub struct Summary(pub(crate) serde_json::Map<String, serde_json::Value>);

impl Summary {
    /// Adds a field.
    ///
    /// # Panics
    /// When the value cannot be written as JSON.
    pub fn field(&mut self, name: &str, value: impl Serialize) {
        let value = serde_json::to_value(value).expect("a value that can be written as JSON");
        self.0.insert(name.to_string(), value);
    }
}

/// Looks at the terms of a protocol, and may change them; see [`Protocol::terms_in_state`].
pub struct Terms<'a>(pub(crate) &'a mut dyn FnMut(TermCounting, u64) -> u64);

/// Whether nodes count on from a term.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TermCounting {
    On,
    NoMore,
}

impl Terms<'_> {
    /// Shows a term from which nodes count on: `terms.current(&mut state.term)`.
    ///
    /// # Panics
    /// When a term that is raised outgrows its type.
    pub fn current<T: Copy + Into<u64> + TryFrom<u64>>(&mut self, term: &mut T) {
        self.see(TermCounting::On, term);
    }

    /// Shows a term that is only remembered, such as that of an entry in a log: nobody counts on
    /// from it, so that it does not matter how far it lies behind.
    ///
    /// # Panics
    /// When a term that is raised outgrows its type.
    pub fn recorded<T: Copy + Into<u64> + TryFrom<u64>>(&mut self, term: &mut T) {
        self.see(TermCounting::NoMore, term);
    }

    fn see<T: Copy + Into<u64> + TryFrom<u64>>(&mut self, counted: TermCounting, term: &mut T) {
        let seen = (self.0)(counted, (*term).into());
        *term = T::try_from(seen).ok().expect("a term that fits its type");
    }
}

impl Debug for Terms<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Terms")
    }
}

/// Something reached a node, and nobody wrote the handler for it.
fn no_handler<P>(what: &str, handler: &str) -> ! {
    let protocol = std::any::type_name::<P>();
    panic!("{what}, which has no handler: write `{handler}` in `impl Protocol for {protocol}`")
}

/// A protocol that runs another one, `Q`, inside its own handlers, at the first nodes of its
/// cluster: [`Outbox::embed`] calls the inner handlers, and `Q`'s invariants and goals are
/// [`seen_through`](crate::Invariant::seen_through) it.
///
/// The inner handlers are run for what reaches the inner protocol and for nothing else, and its
/// state changes by them alone: then it goes the ways it would go by itself.
pub trait Embeds<Q: Protocol>: Protocol {
    /// The inner protocol's configuration.
    fn inner(&self) -> &Q;
    /// An inner message as the outer protocol sends it.
    fn message_of(inner: Q::Message) -> Self::Message;
    /// An inner timer as the outer protocol sets it.
    fn timer_of(inner: Q::Timer) -> Self::Timer;
    /// The inner state of a node, where it has one: at the first nodes, and nowhere else.
    fn state_in(outer: &Self::State) -> Option<&Q::State>;
    /// The inner timer, if it is one.
    fn timer_in(outer: &Self::Timer) -> Option<Q::Timer>;
    /// The inner event, if it is one. [`Outbox::embed`] hands events to the outer handler, and
    /// monitors of the inner protocol see those that it emits again.
    fn event_in(outer: &Self::Event) -> Option<&Q::Event>;
    /// The inner input, if it is one.
    fn input_in(outer: &Self::Input) -> Option<&Q::Input> {
        let _ = outer;
        None
    }
    /// The inner node, where there is one.
    #[doc(hidden)]
    fn node_in(outer: &Node<Self>) -> Option<Shared<Node<Q>>> {
        let state = Self::state_in(&outer.state)?.clone();
        let timers = outer.timers.iter();
        let mut timers: Vec<_> =
            timers.filter_map(|(timer, delay)| Some((Self::timer_in(timer)?, *delay))).collect();
        timers.sort_unstable();
        Some(Shared::new(Node { state, timers, up: outer.up, clock: outer.clock }))
    }
}

/// A protocol whose configuration, messages, timers and inputs can be saved in a file.
/// Implemented for every protocol whose parts derive serde's traits.
pub trait Saved:
    Protocol<
        Message: Serialize + DeserializeOwned,
        Timer: Serialize + DeserializeOwned,
        Input: Serialize + DeserializeOwned,
    > + Serialize
    + DeserializeOwned
{
}

impl<P> Saved for P where
    P: Protocol<
            Message: Serialize + DeserializeOwned,
            Timer: Serialize + DeserializeOwned,
            Input: Serialize + DeserializeOwned,
        > + Serialize
        + DeserializeOwned
{
}

/// The type of what a protocol has none of: no value of it exists.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Nothing {}

/// What a handler speaks through: it sends, sets timers, tells the outside, asks for choices.
///
/// Nothing takes effect while the handler runs; what it said is carried out when it returns.
#[derive(Debug)]
pub struct Outbox<P: Protocol> {
    me: NodeId,
    nodes: u8,
    pub(crate) choices: Choices,
    pub(crate) sends: Vec<(NodeId, P::Message)>,
    pub(crate) timers: Vec<(P::Timer, Option<Delay>)>,
    pub(crate) events: Vec<P::Event>,
    pub(crate) marks: Vec<&'static str>,
    /// Whether the node's last crash left everything it had written: only the process died. Who
    /// answers choices from a script decides that there.
    pub(crate) keeps_unsynced: bool,
    /// Whether nodes remember how long their timers run ([`Delay::ANY`] otherwise).
    pub(crate) keeps_lengths: bool,
    /// What its last crash took from its disks.
    pub(crate) lost: LostWrites,
    /// The outbox of an inner protocol, kept for its next handler.
    inner: Option<Box<dyn Any + Send + Sync>>,
}

impl<P: Protocol> Outbox<P> {
    /// An empty outbox for a cluster of that many nodes. Engines reuse one for all handler calls.
    pub(crate) fn new(nodes: usize) -> Outbox<P> {
        Outbox {
            me: NodeId(0),
            nodes: u8::try_from(nodes).expect("a cluster has at most 255 nodes"),
            choices: Choices::default(),
            sends: Vec::new(),
            timers: Vec::new(),
            events: Vec::new(),
            marks: Vec::new(),
            keeps_unsynced: false,
            keeps_lengths: true,
            lost: LostWrites::default(),
            inner: None,
        }
    }

    /// Empties it for the next call, at this node.
    #[inline]
    pub(crate) fn begin(&mut self, me: NodeId, clock: Option<u64>) {
        self.me = me;
        self.choices.begin(clock);
        self.sends.clear();
        self.timers.clear();
        self.events.clear();
        self.marks.clear();
        self.lost = LostWrites::default();
    }

    /// The node whose handler this is.
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// What this node's clock reads, if it has one, without a note that anybody asked.
    pub(crate) fn clock(&self) -> Option<u64> {
        self.choices.clock
    }

    /// How many nodes the cluster has.
    pub fn cluster(&self) -> usize {
        usize::from(self.nodes)
    }

    /// All nodes of the cluster, this one included, in order.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<P> {
        (0..self.nodes).map(NodeId)
    }

    /// All nodes but this one, in order.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<P> {
        let me = self.me;
        self.nodes().filter(move |&node| node != me)
    }

    /// Sends a message. A node may send to itself.
    #[inline]
    pub fn send(&mut self, to: NodeId, message: P::Message) {
        assert!(
            to.0 < self.nodes,
            "{} sent {message:?} to {to}, but the cluster ends at n{}",
            self.me,
            self.nodes - 1
        );
        self.sends.push((to, message));
    }

    /// Sends the message to every other node.
    pub fn broadcast(&mut self, message: P::Message) {
        for peer in self.peers() {
            self.sends.push((peer, message.clone()));
        }
    }

    /// Sets a timer, or sets it anew: `out.set_timer(Timer::Election, 150.ms()..300.ms())`.
    #[inline]
    pub fn set_timer(&mut self, timer: P::Timer, delay: impl Into<Delay>) {
        self.timers.push((timer, Some(delay.into())));
    }

    /// Cancels a timer; one that is not set stays so.
    pub fn cancel_timer(&mut self, timer: P::Timer) {
        self.timers.push((timer, None));
    }

    /// Tells the outside, where monitors and goals listen. Say nothing when nothing changed: every
    /// needless event costs states.
    pub fn emit(&mut self, event: P::Event) {
        self.events.push(event);
    }

    /// This node's own clock, in ticks. Safety may rest on it, never on the length of a timer.
    ///
    /// # Panics
    /// When the scenario gives this node no clock: a clock that never moves would hide bugs.
    pub fn now(&mut self) -> u64 {
        self.choices.read_clock = true;
        self.choices.clock.unwrap_or_else(|| {
            panic!("{} read its clock, but the scenario gives it none (Scenario::clocks)", self.me)
        })
    }

    /// Takes one of `n` alternatives, from 0: the explorer tries all, the simulator draws one.
    ///
    /// In [`Protocol::start`] it gives the system several first worlds. A trace then begins with
    /// how each node started that had a choice: steps with [`Act::Wiped`](crate::Act::Wiped). A
    /// search begins with every combination of what the nodes choose there, and so does the search
    /// for a shorter counterexample: ten alternatives at each of three nodes are a thousand first
    /// worlds.
    ///
    /// # Panics
    /// When `n` is 0.
    pub fn choose(&mut self, n: u32) -> u32 {
        assert!(n > 0, "{} asked to choose among no alternatives", self.me);
        self.choices.choose(n)
    }

    /// Takes one of `n` alternatives, from 0, of which a search tries the first alone; the
    /// simulator draws one. It is for what has too many alternatives, such as a random number, or
    /// too many moments, such as which task runs next.
    ///
    /// # Panics
    /// When `n` is 0.
    pub fn sample(&mut self, n: u32) -> u32 {
        self.choices.sample(n)
    }

    /// For how long the system has run, of which the node knows: its timers ran for so long, say,
    /// one after another. A simulated run knows the moment, and a trace keeps it. A search tries
    /// orders and no moments: there it is what was known.
    pub fn time(&mut self, known: Span) -> Span {
        self.choices.time(known)
    }

    /// The choices of this handler, for code that cannot borrow the outbox: take them out, and put
    /// them back before the handler returns.
    pub fn choices(&mut self) -> &mut Choices {
        &mut self.choices
    }

    /// Takes one of the values; see [`choose`](Outbox::choose).
    ///
    /// # Panics
    /// When there are none.
    pub fn pick<T: Clone>(&mut self, among: &[T]) -> T {
        let n = u32::try_from(among.len()).expect("more alternatives than fit in 32 bits");
        among[self.choose(n) as usize].clone()
    }

    /// Writes a record at the end of a disk. It is durable once it is synced.
    pub fn persist<R: Data>(&mut self, disk: &mut Disk<R>, record: R) {
        disk.write(record);
    }

    /// Makes everything written so far durable, before anything that this handler says is heard.
    pub fn sync<R: Data>(&mut self, disk: &mut Disk<R>) {
        disk.sync_to(disk.len());
    }

    /// Makes the first so many records durable: what was written ([`Disk::len`]) when a sync that
    /// is done now was begun. A sync that takes its time is a timer.
    pub fn sync_to<R: Data>(&mut self, disk: &mut Disk<R>, records: usize) {
        disk.sync_to(records);
    }

    /// What a crash left of a disk; for [`Protocol::restart`]. It is a choice like others: none
    /// where everything was synced.
    pub fn recover<R: Data>(&mut self, crashed: &Disk<R>) -> Disk<R> {
        let ways = crashed.ways();
        let way = match &self.choices.chooser {
            _ if ways == 1 => 0,
            Chooser::Draw(_) if self.keeps_unsynced => {
                self.choices.made.push(Choice { taken: 0, of: ways });
                0
            }
            Chooser::Draw(_) | Chooser::Script(_) => self.choose(ways),
        };
        let (disk, lost) = crashed.clone().after_crash(way);
        self.lost.records += lost.records;
        self.lost.torn += lost.torn;
        disk
    }

    /// Notes that a line ran, for the engines' reports; it changes nothing. Bugs mark the line
    /// where they part from the correct code, so that "never reached" and "reached, but never
    /// observed" are told apart.
    pub fn mark(&mut self, line: &'static str) {
        self.marks.push(line);
    }

    /// Runs a handler of an inner protocol, as a function, in this handler. The inner cluster is
    /// the first `nodes` nodes of this one. What the inner handler sends and sets is sent and set
    /// here, in the outer protocol's words; choices, clock and marks are shared. What it tells is
    /// returned, in order, for this handler to act on, or to emit again.
    ///
    /// # Panics
    /// When this node is not among the first `nodes`.
    pub fn embed<Q: Protocol, T>(
        &mut self,
        nodes: usize,
        handler: impl FnOnce(&mut Outbox<Q>) -> T,
    ) -> (T, Vec<Q::Event>)
    where
        P: Embeds<Q>,
    {
        let mut events = Vec::new();
        let result = self.embed_telling(nodes, handler, |_, event| events.push(event));
        (result, events)
    }

    /// As [`embed`](Outbox::embed), with somebody who hears what the inner handler tells, when all
    /// else that it said stands here.
    pub(crate) fn embed_telling<Q: Protocol, T>(
        &mut self,
        nodes: usize,
        handler: impl FnOnce(&mut Outbox<Q>) -> T,
        mut hear: impl FnMut(&mut Self, Q::Event),
    ) -> T
    where
        P: Embeds<Q>,
    {
        assert!(
            nodes <= self.cluster(),
            "an inner cluster of {nodes} nodes is more than there are"
        );
        assert!(self.me.index() < nodes, "{} is not in an inner cluster of {nodes}", self.me);
        let mut within = InnerOutbox::enter(self, nodes);
        let result = within.run(handler);
        let mut inner = within.leave();
        for (to, message) in inner.sends.drain(..) {
            self.sends.push((to, P::message_of(message)));
        }
        for (timer, delay) in inner.timers.drain(..) {
            self.timers.push((P::timer_of(timer), delay));
        }
        for event in inner.events.drain(..) {
            hear(self, event);
        }
        self.inner = Some(inner);
        result
    }
}

/// An inner outbox at work. What the two share goes back to the outer one when the inner handler
/// ends, be it by a panic.
struct InnerOutbox<'a, P: Protocol, Q: Protocol> {
    outer: &'a mut Outbox<P>,
    /// None once it has left.
    inner: Option<Box<Outbox<Q>>>,
}

impl<'a, P: Protocol, Q: Protocol> InnerOutbox<'a, P, Q> {
    fn enter(outer: &'a mut Outbox<P>, nodes: usize) -> Self {
        let kept = outer.inner.take().and_then(|inner| inner.downcast::<Outbox<Q>>().ok());
        let kept = kept.filter(|inner| inner.cluster() == nodes);
        let mut inner = kept.unwrap_or_else(|| Box::new(Outbox::new(nodes)));
        inner.begin(outer.me, outer.choices.clock);
        inner.keeps_unsynced = outer.keeps_unsynced;
        inner.keeps_lengths = outer.keeps_lengths;
        exchange(outer, &mut inner);
        InnerOutbox { outer, inner: Some(inner) }
    }

    /// Runs the inner handler.
    fn run<T>(&mut self, handler: impl FnOnce(&mut Outbox<Q>) -> T) -> T {
        handler(self.inner.as_mut().expect("it has not left"))
    }

    /// The inner outbox, with what it alone has to say.
    fn leave(mut self) -> Box<Outbox<Q>> {
        let mut inner = self.inner.take().expect("it leaves once");
        exchange(self.outer, &mut inner);
        inner
    }
}

impl<P: Protocol, Q: Protocol> Drop for InnerOutbox<'_, P, Q> {
    fn drop(&mut self) {
        if let Some(inner) = &mut self.inner {
            exchange(self.outer, inner);
        }
    }
}

/// Exchanges what an outer and an inner outbox share.
fn exchange<P: Protocol, Q: Protocol>(outer: &mut Outbox<P>, inner: &mut Outbox<Q>) {
    std::mem::swap(&mut outer.choices, &mut inner.choices);
    std::mem::swap(&mut outer.marks, &mut inner.marks);
    std::mem::swap(&mut outer.lost, &mut inner.lost);
}
