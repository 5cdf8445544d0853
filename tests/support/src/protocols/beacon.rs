//! Beacons: nodes that broadcast a counter at a fixed interval and record the numbers they receive.
//! Those numbers show the effect of networks, faults and clocks on a run.

use splitbrain::simulate::{Plan, Workload};
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Scenario, Units, data};

/// The interval between beats, in milliseconds.
pub const BEAT: u32 = 10;

/// The beacon protocol.
#[data(Saved)]
pub struct Beacon {
    /// The number of beats that each node sends.
    pub beats: u32,
    /// Whether each reads its clock at each beat.
    pub reads_clock: bool,
}

/// The state of a beacon.
#[data(Default)]
pub struct Memory {
    /// The number of beats so far, which is the last number sent. Survives a crash.
    pub beats: u32,
    /// The number of restarts. Survives a crash.
    pub lives: u32,
    /// The numbers received, in order.
    pub heard: Vec<(NodeId, u32)>,
    /// The clock readings, in order.
    pub readings: Vec<u64>,
}

/// The timer of a beacon.
#[data(Copy, Saved)]
pub struct Beat;

/// A number was received.
#[data(Copy)]
pub struct Heard(pub u32);

/// Returns a scenario in which `nodes` beacons beat for one second.
pub fn beacons(nodes: usize) -> Scenario<Beacon> {
    Scenario::new("beacons", Beacon { beats: 100, reads_clock: false }, nodes)
}

/// Returns a two-second plan without faults, in which each message takes one millisecond.
pub fn fault_free() -> Plan {
    let workload = Workload { clients: 1, think: 50.ms(), gives_up: 0, ..Workload::default() };
    Plan { workload, ..Plan::fault_free(2.s()) }
}

impl Protocol for Beacon {
    type State = Memory;
    type Message = u32;
    type Timer = Beat;
    type Input = Nothing;
    type Event = Heard;

    fn start(&self, out: &mut Outbox<Self>) -> Memory {
        out.set_timer(Beat, u64::from(BEAT).ms());
        Memory::default()
    }

    fn on_message(&self, memory: &mut Memory, from: NodeId, number: u32, out: &mut Outbox<Self>) {
        memory.heard.push((from, number));
        out.emit(Heard(number));
    }

    fn on_timeout(&self, memory: &mut Memory, Beat: Beat, out: &mut Outbox<Self>) {
        memory.beats += 1;
        if self.reads_clock {
            memory.readings.push(out.now());
        }
        out.broadcast(memory.beats);
        if memory.beats < self.beats {
            out.set_timer(Beat, u64::from(BEAT).ms());
        }
    }

    fn restart(&self, crashed: &Memory, out: &mut Outbox<Self>) -> Memory {
        out.set_timer(Beat, u64::from(BEAT).ms());
        Memory { beats: crashed.beats, lives: crashed.lives + 1, ..Memory::default() }
    }
}
