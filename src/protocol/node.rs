//! One node: its state, timers, clock, and whether it is up. The only place that calls handlers.

use std::any::Any;
use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use splitbrain_invariants::interrupt;

use crate::protocol::time::Delay;
use crate::protocol::{NodeId, Outbox, Protocol};

/// A node as the engines hold it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Node<P: Protocol> {
    /// What it remembers. While it is down: what it remembered when it crashed.
    pub state: P::State,
    /// The timers that are set, in order, each with the delay it was set for. Exploration keeps delays only
    /// where an invariant asks what [settles](crate::Invariant::settles) or
    /// [recovers](crate::Invariant::recovers), or the scenario [tells
    /// them](crate::Scenario::tells_lengths_of_timers): any timer may fire at any moment there.
    pub timers: Vec<(P::Timer, Delay)>,
    /// Whether it runs.
    pub up: bool,
    /// Its own clock in ticks; none where the scenario gives it none. It goes on while it is down.
    pub clock: Option<u64>,
}

/// What can happen to a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Occurrence<P: Protocol> {
    /// A message arrives.
    Message {
        /// Who sent it.
        from: NodeId,
        /// What it says.
        message: P::Message,
    },
    /// A timer that is set fires.
    Timeout(P::Timer),
    /// The outside asks something.
    Input(P::Input),
    /// The clock moves on by one tick.
    Tick,
    /// The node stops: its timers are gone.
    Crash,
    /// The node runs again, from what [`Protocol::restart`] keeps of its state.
    Restart,
    /// The node runs again with an empty disk, as it first started.
    Wiped,
}

/// A handler panicked, or a goal that was shown what it told; its sentence.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Panicked(pub String);

impl Panicked {
    const GOAL: &str = "the goal `";

    /// The panic of a goal that looked at the node, or at what it told.
    pub(crate) fn of_goal(goal: &str, Panicked(sentence): &Panicked) -> Panicked {
        Panicked(format!("{}{goal}` panicked: {sentence}", Panicked::GOAL))
    }

    /// What panicked at that node, and how.
    pub(crate) fn reason(&self, node: NodeId) -> String {
        let Panicked(sentence) = self;
        match self.is_of_handler() {
            true => format!("{node}'s handler panicked: {sentence}"),
            false => sentence.clone(),
        }
    }

    /// Whether it was a handler, and no goal.
    pub(crate) fn is_of_handler(&self) -> bool {
        !self.0.starts_with(Panicked::GOAL)
    }
}

impl<P: Protocol> Node<P> {
    /// A node that has just started, as [`begin`](Node::begin), with a panic as an answer.
    pub(crate) fn start(
        protocol: &P,
        me: NodeId,
        clock: Option<u64>,
        out: &mut Outbox<P>,
    ) -> Result<Node<P>, Panicked> {
        caught(|| Node::begin(protocol, me, clock, out))
    }

    /// A node that has just started. What it said is in the outbox. Whoever calls this catches panics.
    pub(crate) fn begin(
        protocol: &P,
        me: NodeId,
        clock: Option<u64>,
        out: &mut Outbox<P>,
    ) -> Node<P> {
        out.begin(me, clock);
        let state = in_system(|| protocol.start(out));
        let mut node = Node { state, timers: Vec::new(), up: true, clock };
        node.set_timers(out);
        node
    }

    /// Lets something happen at this node, as [`react`](Node::react), with a panic as an answer.
    pub(crate) fn happen(
        &mut self,
        protocol: &P,
        me: NodeId,
        what: Occurrence<P>,
        out: &mut Outbox<P>,
    ) -> Result<(), Panicked> {
        caught(|| self.react(protocol, me, what, out))
    }

    /// Lets something happen at this node. **Handlers are called in this file and nowhere else.**
    ///
    /// The node's state and timers change; what it sent, told and chose is left in the outbox. The
    /// caller has made sure that it is possible (an up node for all but `Tick` and the restarts), and
    /// catches panics: a simulated run once for all its steps.
    #[inline]
    pub(crate) fn react(
        &mut self,
        protocol: &P,
        me: NodeId,
        what: Occurrence<P>,
        out: &mut Outbox<P>,
    ) {
        match what {
            Occurrence::Message { from, message } => {
                self.receive(protocol, me, (from, message), out);
            }
            Occurrence::Timeout(timer) => self.wake(protocol, me, timer, out),
            Occurrence::Input(input) => self.speak(me, out, |node, out| {
                in_system(|| protocol.on_input(&mut node.state, input, out));
            }),
            Occurrence::Tick => self.speak(me, out, |node, _| {
                let clock = node.clock.as_mut().expect("only nodes with a clock tick");
                *clock += 1;
            }),
            Occurrence::Crash => self.speak(me, out, |node, _| {
                node.up = false;
                node.timers.clear();
            }),
            Occurrence::Restart => self.speak(me, out, |node, out| {
                node.state = in_system(|| protocol.restart(&node.state, out));
                node.up = true;
            }),
            Occurrence::Wiped => self.speak(me, out, |node, out| {
                node.state = in_system(|| protocol.start(out));
                node.up = true;
            }),
        }
    }

    /// A message arrives, as [`react`](Node::react) has it.
    #[inline(always)]
    pub(crate) fn receive(
        &mut self,
        protocol: &P,
        me: NodeId,
        (from, message): (NodeId, P::Message),
        out: &mut Outbox<P>,
    ) {
        self.speak(me, out, |node, out| {
            in_system(|| protocol.on_message(&mut node.state, from, message, out));
        });
    }

    /// A timer fires, as [`react`](Node::react) has it.
    #[inline(always)]
    pub(crate) fn wake(&mut self, protocol: &P, me: NodeId, timer: P::Timer, out: &mut Outbox<P>) {
        self.speak(me, out, |node, out| {
            node.timers.retain(|(set, _)| *set != timer);
            in_system(|| protocol.on_timeout(&mut node.state, timer, out));
        });
    }

    /// Lets something happen that may speak: into an empty outbox, and of the node's timers last.
    #[inline(always)]
    fn speak(
        &mut self,
        me: NodeId,
        out: &mut Outbox<P>,
        happens: impl FnOnce(&mut Node<P>, &mut Outbox<P>),
    ) {
        out.begin(me, self.clock);
        happens(self, out);
        if !out.timers.is_empty() {
            self.set_timers(out);
        }
    }

    /// Whether it would act on the input: it is up, and its handler says so.
    pub(crate) fn accepts(&self, protocol: &P, me: NodeId, input: &P::Input) -> bool {
        self.up && protocol.accepts(me, &self.state, input)
    }

    /// Whether a message can be delivered to it now: it is up, and does not defer it.
    #[inline]
    pub(crate) fn takes(
        &self,
        protocol: &P,
        me: NodeId,
        from: NodeId,
        message: &P::Message,
    ) -> bool {
        self.up && !self.defers(protocol, me, from, message)
    }

    /// Whether it defers a message that has arrived.
    #[inline]
    pub(crate) fn defers(
        &self,
        protocol: &P,
        me: NodeId,
        from: NodeId,
        message: &P::Message,
    ) -> bool {
        protocol.defers(me, &self.state, from, message)
    }

    /// Whether that timer is set.
    pub fn has_set(&self, timer: &P::Timer) -> bool {
        self.timers.iter().any(|(set, _)| set == timer)
    }

    /// Carries out what the handler said of its timers, in its order; the list stays sorted.
    fn set_timers(&mut self, out: &Outbox<P>) {
        for (timer, delay) in &out.timers {
            let place = self.timers.binary_search_by(|(set, _)| set.cmp(timer));
            let delay = delay.map(|delay| if out.keeps_lengths { delay } else { Delay::ANY });
            match (place, delay) {
                (Ok(at), Some(delay)) => self.timers[at].1 = delay,
                (Err(at), Some(delay)) => self.timers.insert(at, (timer.clone(), delay)),
                (Ok(at), None) => drop(self.timers.remove(at)),
                (Err(_), None) => {}
            }
        }
    }
}

/// Calls a handler of a protocol that runs inside a handler of another one. The outer node keeps the timers
/// of both, and is being called by [`Node::react`].
pub(crate) fn hand_on<P: Protocol>(
    protocol: &P,
    state: &mut P::State,
    what: Occurrence<P>,
    out: &mut Outbox<P>,
) {
    match what {
        Occurrence::Message { from, message } => protocol.on_message(state, from, message, out),
        Occurrence::Timeout(timer) => protocol.on_timeout(state, timer, out),
        Occurrence::Input(input) => protocol.on_input(state, input, out),
        Occurrence::Restart => *state = protocol.restart(state, out),
        Occurrence::Tick | Occurrence::Crash | Occurrence::Wiped => {
            unreachable!("no handler of a node that exists is called for these")
        }
    }
}

thread_local! {
    /// Whether this thread is in code of the system that is checked, whose panic is a finding and not
    /// noise: a handler, an invariant, a goal.
    static IN_SYSTEM: Cell<bool> = const { Cell::new(false) };
    /// Whether its panic is printed all the same: nobody turns it into a finding.
    static ALOUD: Cell<bool> = const { Cell::new(false) };
    /// Where the last panic of the system was.
    static PANICKED_AT: Cell<Option<(String, u32)>> = const { Cell::new(None) };
}

/// The file and the line of the last panic of a handler on this thread, for a handler that catches it to say so.
pub fn panicked_at() -> Option<(String, u32)> {
    PANICKED_AT.take()
}

/// Runs code of the system that is checked. Its panic is not printed, and goes on to whoever catches it.
#[inline(always)]
pub(crate) fn in_system<T>(code: impl FnOnce() -> T) -> T {
    // Twice for each message: `LocalKey::replace` is not `#[inline]`, and this is.
    let set = |now| IN_SYSTEM.try_with(|it| it.replace(now)).unwrap_or(false);
    let outer = set(true);
    let result = code();
    set(outer);
    result
}

/// Does something that calls code of the system, and turns its panic into a sentence. Any other panic
/// goes on, and so does an interrupt. Every search and replay passes through here, so this is where they
/// are interrupted.
pub(crate) fn caught<T>(calls: impl FnOnce() -> T) -> Result<T, Panicked> {
    interrupt::poll();
    hush();
    let outer = IN_SYSTEM.get();
    panic::catch_unwind(AssertUnwindSafe(calls)).map_err(|panic| sentence_of(panic, outer))
}

/// Does something that calls code of the system, for somebody who wants its panic as it is: printed, with
/// the place where it happened.
pub(crate) fn aloud<T>(calls: impl FnOnce() -> T) -> T {
    struct Before([bool; 2]);
    impl Drop for Before {
        fn drop(&mut self) {
            let Before([in_system, aloud]) = *self;
            IN_SYSTEM.set(in_system);
            ALOUD.set(aloud);
        }
    }
    let _before = Before([IN_SYSTEM.get(), ALOUD.replace(true)]);
    calls()
}

/// Asks an invariant or a goal, with a panic as an answer.
pub(crate) fn asked<T>(ask: impl FnOnce() -> T) -> Result<T, Panicked> {
    caught(|| in_system(ask))
}

/// Panics in the middle of code of the system, for what is no finding but a mistake of whoever wrote
/// the scenario.
pub(crate) fn mistaken(sentence: &str) -> ! {
    IN_SYSTEM.set(false);
    panic!("{sentence}");
}

/// Has the panics of the system not printed.
fn hush() {
    static QUIET: Once = Once::new();
    QUIET.call_once(|| {
        let usual = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !IN_SYSTEM.get() || ALOUD.get() {
                return usual(info);
            }
            PANICKED_AT.set(info.location().map(|at| (at.file().to_string(), at.line())));
        }));
    });
}

fn sentence_of(payload: Box<dyn Any + Send>, outer: bool) -> Panicked {
    if !IN_SYSTEM.replace(outer) || interrupt::is_interrupt(&*payload) {
        panic::resume_unwind(payload);
    }
    let sentence = payload
        .downcast_ref::<&str>()
        .map(|sentence| (*sentence).to_string())
        .or_else(|| payload.downcast_ref::<String>().cloned());
    Panicked(sentence.unwrap_or_else(|| "a panic without a sentence".to_string()))
}
