//! One run with Lamport, vector and hybrid timestamps side by side, and the effect of a clock that
//! is far ahead. `cargo run --example clocks`

mod common;

use common::{build, trace_via_waypoints};
use splitbrain::Nodes;
use splitbrain::explain::RenderedTrace;
use splitbrain_models::clocks::{Clocks, ClocksModel, State};
use splitbrain_models::parts::clocks::{HybridLogicalClock, HybridStamp};

const INTRO: &str = "\
ONE RUN, THREE CLOCKS

alice's physical clock is one tick fast. alice sends to bob, carol sends to alice, and bob
forwards what he received to carol. carol's message is the slowest. These are the timestamps of
every event:
";

const NOTES: &str = "
Things to notice:
- n0#1, n1#1, n1#2 and n2#2 form a causal chain, and every clock orders them accordingly.
- n2#1 is concurrent with the first three. The Lamport clock still puts it between n0#1 and
  n1#1, and the hybrid clock puts it first, because alice's clock is fast. Only the vectors show
  the concurrency: [n0:1] and [n2:1] are incomparable.
- n0#2 comes last, but its Lamport time is smaller than that of n1#2, which alice never saw. A
  smaller time does not imply that an event happened before another, only that it did not happen
  after it.
- In the end every hybrid clock has physical time 1, although only alice's physical clock shows
  it. The others advance the logical counter until their physical clocks catch up.

This is the run with vector clocks. The other runs differ only in their timestamps.
";

fn main() -> Result<(), String> {
    let lamport = trace_for("lamport")?;
    let vector = trace_for("vector")?;
    let hybrid = trace_for("hybrid-jump")?;
    println!("{INTRO}");
    println!("  {:6} {:<30} {:<9} {:<18} hybrid", "event", "what", "Lamport", "vector");
    let columns = events(&lamport).into_iter().zip(events(&vector)).zip(events(&hybrid));
    for ((first, second), third) in columns {
        let StampedEvent { event, description, stamp } = first;
        println!("  {event:6} {description:<30} {stamp:<9} {:<18} {}", second.stamp, third.stamp);
    }
    println!("{NOTES}\n{}", vector.to_text());
    show_clock_guard();
    Ok(())
}

/// An event of a trace, as its process emitted it.
struct StampedEvent {
    event: String,
    description: String,
    stamp: String,
}

/// Returns the events of a trace, in order.
fn events(trace: &RenderedTrace) -> Vec<StampedEvent> {
    let text = trace.steps.iter().flat_map(|step| step.events.iter().map(move |text| (step, text)));
    let parsed = text.filter_map(|(step, text)| {
        // Happens { event: n0#1, received: None, stamp: 1.n0 }
        let text = text.strip_prefix("Happens { event: ")?.strip_suffix(" }")?;
        let (event, rest) = text.split_once(", received: ")?;
        let (received, stamp) = rest.split_once(", stamp: ")?;
        let name = &trace.nodes[step.node];
        let description =
            match received.strip_prefix("Some(").and_then(|sent| sent.strip_suffix(')')) {
                Some(sent) => format!("{name} receives {sent}"),
                None => format!("{name} sends"),
            };
        Some(StampedEvent { event: event.to_string(), description, stamp: stamp.to_string() })
    });
    parsed.collect()
}

/// Returns the run with one kind of clock. Each waypoint adds one event.
fn trace_for(scenario: &str) -> Result<RenderedTrace, String> {
    let settings = [("nodes", 3), ("sends", 2), ("works", 0), ("senders", 3)];
    let scenario = build(&ClocksModel, scenario, None, &settings)?
        .names(&["alice", "bob", "carol"])
        .waypoint("alice's clock, if she has one, has ticked", |_, nodes| {
            nodes[0].clock.is_none_or(|now| now == 1)
        })
        .waypoint("alice has sent to bob", |_, nodes| event_counts(nodes) == [1, 0, 0])
        .waypoint("bob has received it", |_, nodes| event_counts(nodes) == [1, 1, 0])
        .waypoint("carol has sent to alice", |_, nodes| event_counts(nodes) == [1, 1, 1])
        .waypoint("bob has sent to carol", |_, nodes| event_counts(nodes) == [1, 2, 1])
        .waypoint("carol has received it", |_, nodes| event_counts(nodes) == [1, 2, 2])
        .waypoint("alice has received carol's message", |_, nodes| {
            event_counts(nodes) == [2, 2, 2]
        });
    trace_via_waypoints(&scenario)
}

/// Returns how many events each process had.
fn event_counts(nodes: &Nodes<Clocks>) -> Vec<u32> {
    let events = nodes.iter().map(|node| match &node.state {
        State::Process(process) => process.events,
        State::Member(_) => 0,
    });
    events.collect()
}

/// Shows why a hybrid clock needs a guard against timestamps from the future.
fn show_clock_guard() {
    println!("A CLOCK FROM THE FUTURE\n");
    println!("mallory's physical clock shows 9000, and all others show about 100.\n");
    let sent = HybridLogicalClock::unguarded().tick(9_000);
    let clocks =
        [("without", HybridLogicalClock::unguarded()), ("with", HybridLogicalClock::guarded(50))];
    for (guard, mut clock) in clocks {
        let outcome = match clock.receive(100, sent) {
            Ok(stamp) => format!("accepts {sent}, and stamps its receipt {stamp}"),
            Err(error) => format!("rejects it: {error}"),
        };
        println!("- A clock {guard} a guard {outcome}.");
        let later: Vec<HybridStamp> = [101, 102, 103].map(|now| clock.tick(now)).to_vec();
        println!("  Its events at 101, 102 and 103 are stamped {later:?}.");
    }
    println!(
        "\nThe first clock has lost track of physical time, and so will every clock that \
         receives its
timestamps: they stay ordered, but are no longer close to real time. The second has only dropped
a message."
    );
}
