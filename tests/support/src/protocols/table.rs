//! Small random protocols: transition tables with messages, timers, choices, clocks and crashes.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::subsequence;
use splitbrain::settings::{Clocks, TimerBound};
use splitbrain::{
    Faults, Goal, Invariant, Links, NodeId, Observed, Outbox, Protocol, Scenario, Span, To, Units,
    data, violated,
};

use crate::engine::require;

/// The number of states, messages, timers and inputs in a random protocol.
const KINDS: u8 = 3;

/// A node's reaction to a message, timer or input: one of several effects, chosen by the handler.
#[data(Saved)]
pub struct Rule {
    /// The alternatives.
    pub effects: Vec<Effect>,
}

/// A state change and its outputs.
#[data(Saved)]
pub struct Effect {
    /// The next state.
    pub next: u8,
    /// The messages to send, each with the receiver's distance around the ring of nodes.
    pub sends: Vec<(u8, u8)>,
    /// A timer set (true) or cancelled.
    pub timer: Option<(u8, bool)>,
    /// An event to emit.
    pub event: Option<u8>,
    /// Whether it adds the clock to the state.
    pub reads_clock: bool,
    /// Whether the handler panics.
    pub panics: bool,
}

/// A protocol as a table, with a rule for each state and each message, timer and input.
#[data(Saved)]
pub struct Table {
    /// By state and message.
    pub messages: Vec<Rule>,
    /// By state and timer.
    pub timers: Vec<Rule>,
    /// By state and input.
    pub inputs: Vec<Rule>,
    /// The state kept over a crash, by state.
    pub durable: Vec<u8>,
    /// The possible initial states. If there are several, a node that starts in state 1 notifies
    /// the next node.
    pub starts: Vec<u8>,
    /// The timers set at the start, and after a restart.
    pub set_at_start: Vec<u8>,
    /// By state and message: whether it is claimed obsolete. None is in [`scenarios`].
    pub ignored: Vec<bool>,
    /// By state and message: whether it is deferred.
    pub deferred: Vec<bool>,
    /// The range of every timer's delay.
    pub delays: (Span, Span),
    /// Whether a message for distance 0 answers the sender. It does not in [`scenarios`].
    pub answers: bool,
    /// Whether n0 has rules of its own, and the others send only to it. Not in [`scenarios`].
    pub has_coordinator: bool,
    /// A node and a state that properties may single out.
    pub suspect: (NodeId, u8),
}

impl Table {
    fn apply(
        &self,
        rules: &[Rule],
        state: &mut u8,
        from: NodeId,
        trigger: u8,
        out: &mut Outbox<Self>,
    ) {
        let is_coordinator = self.has_coordinator && out.me() == NodeId(0);
        let trigger = (trigger + u8::from(is_coordinator)) % KINDS;
        let rule = &rules[usize::from(*state * KINDS + trigger)];
        let effect = match &rule.effects[..] {
            [only] => only.clone(),
            several => out.pick(several),
        };
        *state = effect.next;
        if effect.reads_clock {
            *state = ((u64::from(*state) + out.now()) % u64::from(KINDS)) as u8;
        }
        for (offset, message) in effect.sends {
            let to = (usize::from(out.me().0) + usize::from(offset)) % out.cluster();
            if self.answers && offset == 0 {
                out.send(from, message);
            } else if !self.has_coordinator || is_coordinator || to == 0 {
                out.send(NodeId(to as u8), message);
            } else if message == 0 {
                out.mark("not sent");
            }
        }
        match effect.timer {
            Some((timer, true)) => out.set_timer(timer, self.delays.0..self.delays.1),
            Some((timer, false)) => out.cancel_timer(timer),
            None => {}
        }
        if let Some(event) = effect.event {
            out.emit(event);
        }
        assert!(!effect.panics, "the table says so");
    }
}

impl Protocol for Table {
    type State = u8;
    type Message = u8;
    type Timer = u8;
    type Input = u8;
    type Event = u8;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        for timer in &self.set_at_start {
            out.set_timer(*timer, self.delays.0..self.delays.1);
        }
        let [only] = self.starts[..] else {
            let state = out.pick(&self.starts);
            if state == 1 {
                out.send(NodeId((out.me().0 + 1) % out.cluster() as u8), state);
            }
            return state;
        };
        only
    }

    fn on_message(&self, state: &mut u8, from: NodeId, message: u8, out: &mut Outbox<Self>) {
        self.apply(&self.messages, state, from, message, out);
    }

    fn on_timeout(&self, state: &mut u8, timer: u8, out: &mut Outbox<Self>) {
        self.apply(&self.timers, state, out.me(), timer, out);
    }

    fn on_input(&self, state: &mut u8, input: u8, out: &mut Outbox<Self>) {
        self.apply(&self.inputs, state, out.me(), input, out);
    }

    fn accepts(&self, _: NodeId, state: &u8, input: &u8) -> bool {
        state != input
    }

    fn defers(&self, _: NodeId, state: &u8, _: NodeId, message: &u8) -> bool {
        self.deferred.get(usize::from(*state * KINDS + message)).copied().unwrap_or(false)
    }

    fn ignores(&self, _: NodeId, state: &u8, _: NodeId, message: &u8) -> bool {
        self.ignored.get(usize::from(*state * KINDS + message)).copied().unwrap_or(false)
    }

    fn restart(&self, crashed: &u8, out: &mut Outbox<Self>) -> u8 {
        self.start(out);
        self.durable[usize::from(*crashed)]
    }
}

/// Generates scenarios of random protocols: two or three nodes, all kinds of links, faults and
/// clocks, and every applicable kind of invariant.
pub fn scenarios() -> impl Strategy<Value = Scenario<Table>> {
    let budget = || prop_oneof![4 => Just(0_u16), 4 => Just(1), 1 => Just(Faults::ANY)];
    let some = 0..=1_u16;
    let faults = (budget(), budget(), 0..=1_u16, budget(), some).prop_map(
        |(crashes, restarts, wipes, drops, duplicates)| Faults {
            crashes,
            restarts,
            wipes: wipes.min(crashes),
            drops,
            duplicates,
        },
    );
    let links = prop_oneof![Just(Links::Unordered), Just(Links::Fifo), Just(Links::Set)];
    let clocks = prop_oneof![3 => Just(false), 1 => Just(true)];
    let scripts =
        vec(vec((prop_oneof![Just(None), (0..2_u8).prop_map(Some)], 0..KINDS), 0..=2), 0..=2);
    clocks
        .prop_flat_map(move |clocks| (Just(clocks), tables(clocks)))
        .prop_flat_map(move |(clocks, table)| {
            (Just((clocks, table)), 2..=4_usize, links.clone(), faults.clone(), scripts.clone())
        })
        .prop_map(|((clocks, table), nodes, links, faults, scripts)| {
            scenario(table, nodes, links, faults, scripts, clocks)
        })
}

fn scenario(
    table: Table,
    nodes: usize,
    links: Links,
    faults: Faults,
    scripts: Vec<Vec<(Option<u8>, u8)>>,
    clocks: bool,
) -> Scenario<Table> {
    let mut scenario = Scenario::new("random", table, nodes)
        .links(links)
        .faults(faults)
        .timer("timers 0", |timer| *timer == 0, TimerBound::Times(2))
        .timer("timers 1", |timer| *timer == 1, TimerBound::Turns(vec![NodeId(1), NodeId(0)]))
        .timer("timers 2", |timer| *timer == 2, TimerBound::Times(1))
        .constraint("at most 3 messages in flight", |_, world| {
            world.mail.iter().map(|mailbox| mailbox.envelopes().len()).sum::<usize>() <= 3
        })
        .invariant(Invariant::node("node", "No node is in state 2 and down.", |_, _, node| {
            require(node.up || node.state != 2, "down in state 2")
        }))
        .invariant(Invariant::nodes("nodes", "Not all nodes are in state 1.", |_, nodes| {
            require(nodes.iter().any(|node| node.state != 1), "all nodes are in state 1")
        }))
        .invariant(Invariant::world("world", "No node has three messages waiting.", |_, world| {
            require(
                world.mail.iter().all(|mailbox| mailbox.envelopes().len() < 3),
                "three messages wait at one node",
            )
        }))
        .invariant(Invariant::history("history", "Event 2 comes once.", 0_u8, |seen, observed| {
            match observed {
                Observed::Event { event: 2, node, .. } if *seen == 1 => {
                    violated(format!("event 2 comes again, at {node}"))
                }
                Observed::Event { event: 2, .. } => {
                    *seen = 1;
                    Ok(())
                }
                _ => Ok(()),
            }
        }))
        .invariant(Invariant::history(
            "order",
            "Event 0 does not come after event 1.",
            false,
            |armed, observed| match observed {
                Observed::Event { event: 0, node, .. } if *armed => {
                    violated(format!("event 0 comes after event 1, at {node}"))
                }
                Observed::Event { event: 1, .. } => {
                    *armed = true;
                    Ok(())
                }
                _ => Ok(()),
            },
        ))
        .goal(Goal::nodes("some-one", "Some node is in state 1.", |_, nodes| {
            nodes.iter().any(|node| node.state == 1)
        }))
        .goal(Goal::seen("event-one", "Event 1 is emitted.", |_, observed| {
            matches!(observed, Observed::Event { event: 1, .. })
        }));
    if links != Links::Set {
        scenario = scenario
            .invariant(Invariant::quiescent("quiet", "Quiet nodes agree.", |_, nodes| {
                require(
                    nodes.windows(2).all(|pair| pair[0].state == pair[1].state),
                    "quiet nodes differ",
                )
            }))
            .timers_wait_for(
                "timer 2 waits for messages 2 to its node",
                |timer| *timer == 2,
                |me, flight| flight.to == me && *flight.message == 2,
            );
    }
    // Some protocols answer each message with two.
    scenario.simulation_config_mut().steps = 20_000;
    if clocks {
        let of = (0..nodes).map(NodeId::at).collect();
        scenario = scenario.clocks(Clocks { of, until: 2, apart: 1, tick: 1.s() });
    }
    for script in scripts {
        let to = |node: Option<u8>| node.map_or(To::Any, |node| To::Node(NodeId(node)));
        scenario = scenario.client(script.into_iter().map(|(node, input)| (to(node), input)));
    }
    scenario
}

/// Generates random protocols, which read their clocks if `clocks` is set.
pub fn tables(clocks: bool) -> impl Strategy<Value = Table> {
    let rules = |clocks| vec(rule(clocks), usize::from(KINDS * KINDS));
    (
        rules(clocks),
        rules(clocks),
        rules(clocks),
        vec(0..KINDS, usize::from(KINDS)),
        vec(0..KINDS, 1..=2),
        prop_oneof![3 => Just(vec![0]), 1 => subsequence(vec![0, 1, 2], 2..=3)],
        prop_oneof![Just(Vec::new()), vec(prop::bool::weighted(0.3), usize::from(KINDS * KINDS))],
    )
        .prop_map(|(messages, timers, inputs, durable, set_at_start, starts, deferred)| {
            Table {
                messages,
                timers,
                inputs,
                durable,
                starts,
                set_at_start,
                ignored: Vec::new(),
                deferred,
                delays: (10.ms(), 50.ms()),
                answers: false,
                has_coordinator: false,
                suspect: (NodeId(0), 0),
            }
        })
}

/// Makes a protocol symmetric: each message goes to all other nodes or to the sender. The rule
/// `exception`, if given, is the exception.
pub fn make_symmetric(mut table: Table, nodes: usize, exception: Option<usize>) -> Table {
    let rules = [&mut table.messages, &mut table.timers, &mut table.inputs].into_iter().flatten();
    for (_, rule) in rules.enumerate().filter(|(index, _)| Some(*index) != exception) {
        for effect in &mut rule.effects {
            let sends = effect.sends.iter().flat_map(|(offset, message)| {
                let to =
                    if usize::from(*offset) % nodes == 0 { 0..=0 } else { 1..=nodes as u8 - 1 };
                to.map(|offset| (offset, *message))
            });
            effect.sends = sends.collect();
        }
    }
    table
}

/// Generates claims that messages are obsolete. If `in_sink`, they are about state 2, which only a
/// wiped disk leaves. Some false claims about other states are mixed in.
pub fn claims(in_sink: bool) -> impl Strategy<Value = Vec<bool>> {
    let claim = move |state: u8| match state {
        2 if in_sink => prop_oneof![Just(true), Just(false)].boxed(),
        _ => prop_oneof![9 => Just(false), 1 => Just(true)].boxed(),
    };
    (0..KINDS * KINDS).map(move |index| claim(index / KINDS)).collect::<Vec<_>>()
}

/// Makes state 2 a sink, in which no message has an effect.
pub fn with_sink(mut table: Table) -> Table {
    let nothing = Effect {
        next: 2,
        sends: vec![],
        timer: None,
        event: None,
        reads_clock: false,
        panics: false,
    };
    for rules in [&mut table.messages, &mut table.timers, &mut table.inputs] {
        rules[usize::from(2 * KINDS)..].fill(Rule { effects: vec![nothing.clone()] });
    }
    table.durable[2] = 2;
    table
}

fn rule(clocks: bool) -> impl Strategy<Value = Rule> {
    prop_oneof![
        6 => vec(effect(clocks), 1),
        1 => vec(effect(clocks), 2..=3),
    ]
    .prop_map(|effects| Rule { effects })
}

fn effect(clocks: bool) -> impl Strategy<Value = Effect> {
    let often_none =
        |strategy: BoxedStrategy<u8>| prop_oneof![2 => Just(None), 1 => strategy.prop_map(Some)];
    let timer = prop_oneof![2 => Just(None), 1 => (0..KINDS, any::<bool>()).prop_map(Some)];
    let reads_clock =
        if clocks { prop_oneof![Just(true), Just(false)].boxed() } else { Just(false).boxed() };
    (
        0..KINDS,
        vec((0..3_u8, 0..KINDS), 0..=2),
        timer,
        often_none((0..KINDS).boxed()),
        reads_clock,
        prop_oneof![60 => Just(false), 1 => Just(true)],
    )
        .prop_map(|(next, sends, timer, event, reads_clock, panics)| Effect {
            next,
            sends,
            timer,
            event,
            reads_clock,
            panics,
        })
}
