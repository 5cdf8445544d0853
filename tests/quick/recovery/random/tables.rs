//! A random protocol, its faults, and the property to check.

use splitbrain::{
    Faults, Invariant, InvariantResult, Links, NodeId, Nodes, Nothing, Obligations, Observed,
    Outbox, Protocol, RecoveryConfig, Scenario, Span, Units, data,
};
use test_support::engine::require;
use test_support::random::Rng;

/// The trigger of a timeout. The two messages are 0 and 1.
pub const TIMEOUT: usize = 2;
/// The obligations that a crash and a restart cancel. Only an event closes the third.
pub const CANCELLED_BY_CRASH: u8 = 1;
pub const CANCELLED_BY_RESTART: u8 = 2;

/// A ring of two or three nodes, each with three states and a timer.
#[data(Saved)]
pub struct Tables {
    /// The rules by node, state and trigger.
    pub rules: Vec<[[Rule; 3]; 3]>,
    /// The shortest and longest delay in milliseconds, by node and the state in which it is set.
    pub delays: Vec<[(u8, u8); 3]>,
    /// Whether the predicate treats all nodes equally.
    pub has_symmetric_predicate: bool,
}

/// A node's next state, its message to the next node, the change to its timer, and its event.
#[data(Saved, Copy)]
pub struct Rule {
    pub state: u8,
    pub sends: Option<u8>,
    pub sets: Option<bool>,
    pub emits: Option<Event>,
}

#[data(Saved, Copy)]
pub enum Event {
    Open(u8),
    Close(u8),
}

impl Tables {
    pub fn is_good(&self, states: &[u8]) -> bool {
        if self.has_symmetric_predicate {
            !states.contains(&1) || states.contains(&2)
        } else {
            states[0] != 1 || states[1] == 2
        }
    }

    fn check(&self, nodes: &Nodes<Tables>) -> InvariantResult {
        require(self.is_good(&Vec::from_iter(nodes.iter().map(|node| node.state))), "it is not")
    }

    fn set_timer(&self, state: u8, out: &mut Outbox<Self>) {
        let (least, most) = self.delays[out.me().index()][usize::from(state)];
        out.set_timer((), Span::millis(least.into())..Span::millis(most.into()));
    }

    fn apply(&self, state: &mut u8, trigger: usize, out: &mut Outbox<Self>) {
        let me = out.me().index();
        let rule = self.rules[me][usize::from(*state)][trigger];
        *state = rule.state;
        if let Some(message) = rule.sends {
            out.send(NodeId::at((me + 1) % self.rules.len()), message);
        }
        match rule.sets {
            Some(true) => self.set_timer(*state, out),
            Some(false) => out.cancel_timer(()),
            None => {}
        }
        if let Some(event) = rule.emits {
            out.emit(event);
        }
    }
}

impl Protocol for Tables {
    type State = u8;
    type Message = u8;
    type Timer = ();
    type Input = Nothing;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        self.set_timer(0, out);
        0
    }
    fn on_message(&self, state: &mut u8, _: NodeId, message: u8, out: &mut Outbox<Self>) {
        self.apply(state, usize::from(message), out);
    }
    fn on_timeout(&self, state: &mut u8, (): (), out: &mut Outbox<Self>) {
        self.apply(state, TIMEOUT, out);
    }
}

#[data(Copy)]
pub enum Property {
    Recovers,
    Responds,
    Stabilizes,
}

#[data]
pub struct Case {
    pub property: Property,
    pub tables: Tables,
    pub fifo: bool,
    /// The fault budget: crashes, restarts, drops.
    pub faults: [u8; 3],
    pub overtaken: u8,
    /// Whether the brute-force search follows the delays of timers, instead of counting overtakes.
    pub is_timed: bool,
    pub despite_loss: bool,
}

/// The state constraint, on the number of messages in flight to each node.
pub fn has_few_messages(counts: &[usize]) -> bool {
    match counts {
        [first, second] => *first.max(second) <= 2,
        _ => counts.iter().sum::<usize>() <= 1,
    }
}

impl Case {
    /// Returns the random case with this number.
    pub fn new(property: Property, number: u32) -> Case {
        let mut random = Rng::xorshift(number.into());
        let mut sample = |bound: usize| random.below(bound);
        let nodes = [2, 2, 2, 3][sample(4)];
        // Timers that are mostly set again give the endless runs in which delays matter.
        let timer_choices = [3, 8][sample(2)];
        // If most steps send, messages can circle forever and starve a timer.
        let send_choices = [3, 5, 5][sample(3)];
        let keys = [&[0][..], &[0, 1], &[0, 2], &[1, 2]][sample(4)];
        let mut rule = || {
            let key = keys[sample(keys.len())];
            let emits = [Some(Event::Open(key)), None].get(sample(8)).copied();
            Rule {
                state: sample(3) as u8,
                sends: [Some(0), Some(1), None, None, None][sample(send_choices)],
                sets: *[Some(false), None].get(sample(timer_choices)).unwrap_or(&Some(true)),
                emits: emits
                    .unwrap_or(Some(Event::Close(key)))
                    .filter(|_| property == Property::Responds),
            }
        };
        let mut rules =
            Vec::from_iter((0..nodes).map(|_| [[(); 3]; 3].map(|row| row.map(|()| rule()))));
        if property == Property::Responds && !number.is_multiple_of(4) {
            // Otherwise half of the checks would be vacuous.
            rules[0][0][TIMEOUT].emits = Some(Event::Open(keys[0]));
        }
        let mut delay = || match property {
            Property::Stabilizes => {
                let least = [0, 1, 1, 1, 1, 2, 2, 2, 3, 3, 4, 5][sample(12)];
                (least, least + [0, 0, 1, 2][sample(4)])
            }
            Property::Recovers | Property::Responds => (10, 10),
        };
        let mut delays = Vec::from_iter((0..nodes).map(|_| [(); 3].map(|()| delay())));
        // Some nodes differ only in their delays or in the predicate, which symmetry must notice.
        if sample(2) == 0 {
            rules = vec![rules[0]; nodes];
            if sample(4) > 0 {
                delays = vec![delays[0]; nodes];
            }
        }
        Case {
            property,
            tables: Tables { rules, delays, has_symmetric_predicate: sample(2) == 0 },
            fifo: sample(2) == 0,
            faults: [[1, 1, 0], [1, 0, 0], [0, 0, 1], [1, 1, 1], [0, 0, 0]][sample(5)],
            overtaken: sample(4) as u8,
            is_timed: property == Property::Stabilizes,
            despite_loss: sample(4) == 0,
        }
    }

    /// Whether it asks for a loss that its links rule out.
    pub fn cannot_lose(&self) -> bool {
        self.despite_loss && self.fifo && self.faults[2] == 0
    }

    pub fn scenario(&self) -> Scenario<Tables> {
        let config = RecoveryConfig { overtaken: self.overtaken, timeouts: 1_000 };
        let invariant = match self.property {
            Property::Recovers => Invariant::recovers("well", "It is.", config, Tables::check),
            Property::Responds => Invariant::responds("well", "It is.", config, track),
            Property::Stabilizes => {
                Invariant::stabilizes("well", "It is.", config, 50.ms(), Tables::check)
            }
        };
        let [crashes, restarts, drops] = self.faults.map(u16::from);
        Scenario::new("random", self.tables.clone(), self.tables.rules.len())
            .links(if self.fifo { Links::Fifo } else { Links::Unordered })
            .faults(Faults { crashes, restarts, drops, ..Faults::NONE })
            .constraint("few messages in flight", |_, world| {
                has_few_messages(&Vec::from_iter(world.mail.iter().map(|to| to.envelopes().len())))
            })
            .invariant(if self.despite_loss { invariant.despite_loss() } else { invariant })
    }
}

fn track(obligations: &mut Obligations<u8>, observed: &Observed<'_, Tables>) {
    match observed {
        Observed::Event { event: Event::Open(key), .. } => obligations.open(*key),
        Observed::Event { event: Event::Close(key), .. } => obligations.close(key),
        Observed::Crash { .. } => obligations.close_if(|key| *key == CANCELLED_BY_CRASH),
        Observed::Restart { .. } => obligations.close(&CANCELLED_BY_RESTART),
        _ => {}
    }
}
