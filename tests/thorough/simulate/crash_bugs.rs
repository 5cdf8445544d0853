//! More toy protocols with one bug each, exposed by crashes, wiped disks and clocks.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::settings::Clocks;
use splitbrain::{
    Disk, Invariant, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, Span, Units, data,
    violated,
};
use test_support::engine::require;

use super::network_bugs::{BEAT, Beat, SOURCE, Said, any_fault};

/// A source sends numbers to keepers in order, and each keeper reports how many it has.
///
/// The bug: the source never resends what a keeper once acknowledged.
#[data]
pub struct Copies {
    pub never_goes_back: bool,
}

/// The state of a [`Copies`] node.
#[data(Default)]
pub struct Copy {
    /// What a keeper has. It survives a crash.
    held: BTreeSet<u32>,
    /// The number that the source sends each keeper next.
    next: BTreeMap<NodeId, u32>,
}

impl Protocol for Copies {
    type State = Copy;
    type Message = Said;
    type Timer = Beat;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Copy {
        out.set_timer(Beat, BEAT);
        Copy::default()
    }

    fn on_timeout(&self, copy: &mut Copy, Beat: Beat, out: &mut Outbox<Self>) {
        if out.me() == SOURCE {
            let replicas: Vec<NodeId> = out.peers().collect();
            for replica in replicas {
                let next = copy.next.get(&replica).copied().unwrap_or(0);
                out.send(replica, Said::Number(next));
            }
        }
        out.set_timer(Beat, BEAT);
    }

    fn on_message(&self, copy: &mut Copy, from: NodeId, message: Said, out: &mut Outbox<Self>) {
        match message {
            Said::Number(number) => {
                if self.never_goes_back || number as usize <= copy.held.len() {
                    copy.held.insert(number);
                }
                out.send(from, Said::Has(copy.held.len() as u32));
            }
            Said::Has(count) => {
                let next = copy.next.entry(from).or_default();
                *next = if self.never_goes_back { count.max(*next) } else { count };
            }
        }
    }

    fn restart(&self, crashed: &Copy, out: &mut Outbox<Self>) -> Copy {
        out.set_timer(Beat, BEAT);
        Copy { held: crashed.held.clone(), next: BTreeMap::new() }
    }
}

/// A source and two keepers; the source is never down.
pub fn copies(never_resends: bool) -> Scenario<Copies> {
    Scenario::new("copies", Copies { never_goes_back: never_resends }, 3)
        .may_crash([NodeId(1), NodeId(2)])
        .simulation(any_fault())
        .invariant(Invariant::node(
            "no-gap",
            "A node with a number has all earlier ones.",
            |_, me, node| {
                let stored = &node.state.held;
                match stored.last() {
                    Some(last) if stored.len() as u32 <= *last => {
                        violated(format!("{me} has {} numbers up to {last}", stored.len()))
                    }
                    _ => Ok(()),
                }
            },
        ))
}

/// A node counts its restarts, and writes the count to disk before announcing it.
///
/// The bug: the count reaches the disk 300 ms later.
#[data]
pub struct Lives {
    pub stores_late: bool,
}

/// The state of a [`Lives`] node: its count in memory and on disk.
#[data(Default)]
pub struct Life {
    life: u32,
    stored: u32,
}

impl Protocol for Lives {
    type State = Life;
    type Message = Nothing;
    type Timer = Beat;
    type Input = Nothing;
    type Event = u32;

    fn start(&self, _: &mut Outbox<Self>) -> Life {
        Life::default()
    }

    fn on_message(&self, _: &mut Life, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, life: &mut Life, Beat: Beat, _: &mut Outbox<Self>) {
        life.stored = life.life;
    }

    fn restart(&self, crashed: &Life, out: &mut Outbox<Self>) -> Life {
        let life = crashed.stored + 1;
        out.emit(life);
        if self.stores_late {
            out.set_timer(Beat, BEAT * 30);
        }
        Life { life, stored: if self.stores_late { crashed.stored } else { life } }
    }
}

pub fn lives(stores_late: bool) -> Scenario<Lives> {
    Scenario::new("lives", Lives { stores_late }, 1)
        .simulation(any_fault())
        .invariant(counts_increase())
}

fn counts_increase<P: Protocol<Event = u32>>() -> Invariant<P> {
    let description = "No restart count is announced twice.";
    Invariant::history("lives-rise", description, 0_u32, |last, observed| {
        let Observed::Event { event: life, .. } = observed else { return Ok(()) };
        match std::mem::replace(last, **life) {
            before if before >= **life => violated(format!("life {life} comes after {before}")),
            _ => Ok(()),
        }
    })
}

/// A node counts its restarts in a journal, which it syncs before announcing the count.
///
/// The bug: it does not sync.
#[data]
pub struct Journals {
    pub never_syncs: bool,
}

impl Protocol for Journals {
    type State = Disk<u32>;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = u32;

    fn start(&self, _: &mut Outbox<Self>) -> Disk<u32> {
        Disk::new()
    }

    fn on_message(&self, _: &mut Disk<u32>, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn restart(&self, crashed: &Disk<u32>, out: &mut Outbox<Self>) -> Disk<u32> {
        let mut disk = out.recover(crashed);
        if let Some(torn) = disk.torn() {
            disk.truncate(torn);
        }
        let life = disk.readable().last().map_or(1, |life| life + 1);
        out.persist(&mut disk, life);
        if !self.never_syncs {
            out.sync(&mut disk);
        }
        out.emit(life);
        disk
    }
}

pub fn journals(never_syncs: bool) -> Scenario<Journals> {
    Scenario::new("journals", Journals { never_syncs }, 1)
        .simulation(any_fault())
        .invariant(counts_increase())
}

/// Three nodes keep a value on their disks.
#[data]
pub struct Memories {
    /// The bug: the value is only in memory, and a restarted node asks the others for it after this
    /// delay.
    pub asks_after: Option<Span>,
}

/// The state of a [`Memories`] node: whether it has the value.
#[data]
pub struct Memory(bool);

impl Protocol for Memories {
    type State = Memory;
    /// A request for the value (`false`), or the value.
    type Message = bool;
    type Timer = Beat;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Memory {
        Memory(true)
    }

    fn on_timeout(&self, _: &mut Memory, Beat: Beat, out: &mut Outbox<Self>) {
        out.broadcast(false);
    }

    fn on_message(&self, memory: &mut Memory, from: NodeId, value: bool, out: &mut Outbox<Self>) {
        if value {
            memory.0 = true;
        } else if memory.0 {
            out.send(from, true);
        }
    }

    fn restart(&self, crashed: &Memory, out: &mut Outbox<Self>) -> Memory {
        match self.asks_after {
            None => crashed.clone(),
            Some(after) => {
                out.set_timer(Beat, after);
                Memory(false)
            }
        }
    }
}

pub fn memories(fetches_after: Option<Span>) -> Scenario<Memories> {
    Scenario::new("memories", Memories { asks_after: fetches_after }, 3)
        .simulation(any_fault())
        .invariant(Invariant::nodes("kept", "Somebody has the value.", |_, nodes| {
            require(nodes.iter().any(|node| node.state.0), "nobody has the value any more")
        }))
}

/// The first of three nodes grants a lease to the others in turn. It grants the next lease once the
/// last has expired on every clock.
///
/// The bug: it waits only until the lease has expired on its own clock.
#[data]
pub struct Leases {
    pub no_margin: bool,
}

/// The state of a [`Leases`] node.
#[data(Default)]
pub struct Lease {
    /// The expiry of the last lease granted or received.
    until: u64,
    /// The number of leases granted.
    given: u32,
    holds: bool,
}

/// The largest clock skew, in ticks.
const MAX_SKEW: u64 = 200;

impl Protocol for Leases {
    type State = Lease;
    /// The expiry of a lease.
    type Message = u64;
    type Timer = Beat;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Lease {
        out.set_timer(Beat, BEAT);
        Lease::default()
    }

    fn on_timeout(&self, lease: &mut Lease, Beat: Beat, out: &mut Outbox<Self>) {
        let now = out.now();
        out.set_timer(Beat, BEAT);
        lease.holds &= now < lease.until;
        // Two beats, each of which may be one beat late, plus the clock skew.
        let margin = if self.no_margin { 30 } else { 30 + MAX_SKEW };
        if out.me() == SOURCE && now >= lease.until + margin {
            lease.until = now + 500;
            lease.given += 1;
            out.send(NodeId(1 + (lease.given % 2) as u8), lease.until);
        }
    }

    fn on_message(&self, lease: &mut Lease, _: NodeId, until: u64, out: &mut Outbox<Self>) {
        lease.until = until;
        lease.holds = out.now() < until;
    }
}

pub fn leases(no_margin: bool) -> Scenario<Leases> {
    let nodes = [0, 1, 2].map(NodeId).to_vec();
    Scenario::new("leases", Leases { no_margin }, 3)
        .clocks(Clocks { of: nodes, until: 0, apart: MAX_SKEW, tick: 1.ms() })
        .simulation(any_fault())
        .invariant(Invariant::nodes("one-holder", "Not two hold it.", |_, nodes| {
            match nodes.iter().filter(|node| node.state.holds).count() {
                0 | 1 => Ok(()),
                count => violated(format!("{count} hold it")),
            }
        }))
}
