//! The rows of the table: one kind of fault each, and the bug that it exposes.

use splitbrain::simulate::{
    ClockError, Fault, FaultKinds, Latency, Link, Loss, Network, Plan, Topology,
};
use splitbrain::{NodeId, Span, Units};
use splitbrain_models::clocks::ClocksModel;
use splitbrain_models::lock::LockModel;
use splitbrain_models::raft::{RaftExtensionsModel, RaftModel};

use super::super::{crash_bugs, network_bugs};
use super::{Campaign, Row, Subject, catalog_bug, toy};

const N0: NodeId = NodeId(0);
const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);

/// Returns a plan without faults, to which a row adds its own.
pub(super) fn baseline() -> Plan {
    let mut plan = Plan { latency: Latency::Constant(5.ms()), ..Plan::fault_free(10.s()) };
    plan.workload.think = 50.ms();
    plan
}

fn given(kind: &'static str, effect: &'static str, with: Plan, subject: Subject) -> Row {
    let without = Plan { stormy: with.stormy, ..baseline() };
    with_control(kind, effect, with, without, subject)
}

fn with_control(
    kind: &'static str,
    effect: &'static str,
    with: Plan,
    without: Plan,
    subject: Subject,
) -> Row {
    let given = |plan| Campaign::Given(Box::new(plan));
    Row { kind, effect, with: given(with), without: given(without), subject }
}

fn sampled(kind: &'static str, effect: &'static str, kinds: FaultKinds, subject: Subject) -> Row {
    let without = Campaign::Sampled(FaultKinds::NONE);
    Row { kind, effect, with: Campaign::Sampled(kinds), without, subject }
}

/// Returns a plan that repeats each fault six times, 1.5 s apart, from the given start times.
fn repeated(lasts: Span, faults: &[(Span, Fault)]) -> Plan {
    faults.iter().fold(baseline(), |plan, (at, fault)| {
        let up = Span::micros(1_500_000 - lasts.as_micros());
        plan.flapping(*at, fault.clone(), [lasts, up], 6)
    })
}

fn with_link(link: Link) -> Plan {
    let network = Network { topology: Topology::Mesh, link, special: Vec::new() };
    Plan { network: Some(network), ..baseline() }
}

fn stop_and_wait() -> Subject {
    let description = "The source gives up on a message after five tries.";
    toy(description, network_bugs::stop_and_wait(true), network_bugs::stop_and_wait(false))
}

fn hears_majority() -> Subject {
    let description = "A node leads without a vote if it hears a majority and no lower node.";
    toy(description, network_bugs::epochs(Some(3)), network_bugs::epochs(None))
}

fn hears_none_lower() -> Subject {
    let description = "A node leads if it hears no lower node, even without a majority.";
    toy(description, network_bugs::epochs(Some(1)), network_bugs::epochs(None))
}

fn short_timeout() -> Subject {
    let description = "A node is suspected after only 30 ms.";
    toy(description, network_bugs::probes(false, 3), network_bugs::probes(false, 1_100))
}

fn no_copy_on_disk() -> Subject {
    let description = "The value is replicated on three nodes, but only in memory.";
    toy(description, crash_bugs::memories(Some(10.ms())), crash_bugs::memories(None))
}

fn stores_late() -> Subject {
    let description = "A node stores its restart count 300 ms after announcing it.";
    toy(description, crash_bugs::lives(true), crash_bugs::lives(false))
}

fn never_syncs() -> Subject {
    let description = "A node announces its restart count without syncing its disk.";
    toy(description, crash_bugs::journals(true), crash_bugs::journals(false))
}

fn no_margin() -> Subject {
    let description = "A lease is reassigned at its expiry, with no margin for clock skew.";
    toy(description, crash_bugs::leases(true), crash_bugs::leases(false))
}

/// Returns a row with an explicit plan for each fault.
pub(super) fn faults() -> Vec<Row> {
    let nodes = |numbers: &[u8]| numbers.iter().map(|number| NodeId(*number)).collect::<Vec<_>>();
    let ring = Fault::ring_of_majorities(nodes(&[0, 2, 1, 3, 4]));
    let bridge = Fault::Bridge { side: nodes(&[0, 3]), bridge: NodeId(4) };
    let clock = |offset, drift| {
        let clocks = vec![ClockError { node: N0, offset, drift }];
        Plan { clocks, ..baseline() }
    };
    // Each node in turn, repeatedly.
    let turns = |make: &dyn Fn(NodeId) -> Fault, lasts: Span| {
        [N0, N1, N2].into_iter().fold(baseline(), |plan, node| {
            let at = Span::seconds(1 + u64::from(node.0));
            let rest = 3_000_000 - lasts.as_micros();
            plan.flapping(at, make(node), [lasts, Span::micros(rest)], 3)
        })
    };
    let slow_link =
        |from: NodeId| Fault::SlowLink { from, to: NodeId((from.0 + 1) % 3), times: 100 };
    let all = nodes(&[0, 1, 2]);
    let bursts = Loss::Bursty { begins: 1_000, ends: 20_000, within: 1_000_000, between: 0 };
    let one = || Link::with_latency(Latency::Constant(1.ms()));
    let mut gives_up = baseline();
    gives_up.workload.gives_up = 200;
    let jitter = Latency::Uniform { least: 0.ms(), most: 100.ms() };
    vec![
        given(
            "isolate",
            "one node is cut off from all others",
            turns(&Fault::Isolate, 1.s()),
            catalog_bug(&RaftExtensionsModel, "read-no-quorum"),
        ),
        given(
            "split",
            "some nodes are cut off from the others",
            repeated(1.s(), &[(1.s(), Fault::Split(nodes(&[3, 4])))]),
            hears_none_lower(),
        ),
        given(
            "bridge",
            "two sides are cut off from each other, except for one node that reaches all",
            repeated(1.s(), &[(1.s(), bridge)]),
            hears_majority(),
        ),
        given(
            "circle",
            "a ring in which each node reaches a different majority",
            repeated(1.s(), &[(1.s(), ring)]),
            hears_majority(),
        ),
        given(
            "one-way",
            "messages from one node to another are lost in one direction only",
            repeated(1.s(), &[(1.s(), Fault::OneWay { from: N0, to: N1 })]),
            toy(
                "A node assumes that a peer that it hears also hears it.",
                network_bugs::pair(true),
                network_bugs::pair(false),
            ),
        ),
        given(
            "flapping",
            "a partition comes and goes",
            baseline().flapping(1.s(), Fault::Isolate(N1), [150.ms(), 50.ms()], 20),
            stop_and_wait(),
        ),
        given(
            "slow-node",
            "messages to and from a node take many times as long",
            repeated(1.s(), &[(1.s(), Fault::SlowNode { node: N1, times: 10 })]),
            short_timeout(),
        ),
        given(
            "slow-link",
            "messages from one node to another take many times as long",
            turns(&slow_link, 1.s()),
            catalog_bug(&ClocksModel, "fifo-only"),
        ),
        given(
            "pause",
            "a node is paused, and then handles old messages",
            Plan { stormy: 20.s(), ..baseline() }
                .flapping(1.s(), Fault::Pause(N1), [2.s(), 1.s()], 6)
                .flapping(2.s(), Fault::Pause(N2), [2.s(), 1.s()], 6),
            catalog_bug(&LockModel, "return-after-expiry"),
        ),
        given(
            "crash",
            "a node crashes, and restarts with its durable state",
            turns(&Fault::Crash, 300.ms()),
            catalog_bug(&RaftModel, "ack-before-durable"),
        ),
        given(
            "crash loop",
            "a node crashes repeatedly",
            baseline().crash_loop(1.s(), N0, [50.ms(), 100.ms()], 5),
            stores_late(),
        ),
        given(
            "rolling restart",
            "nodes crash one after another",
            baseline().rolling_restart(1.s(), &all, 300.ms(), 500.ms()),
            toy(
                "A restarted node waits two seconds before it fetches its state from the others.",
                crash_bugs::memories(Some(2.s())),
                crash_bugs::memories(None),
            ),
        ),
        given(
            "crash of all",
            "all nodes crash at once",
            baseline().crash_of_all(1.s(), &all, 300.ms()),
            no_copy_on_disk(),
        ),
        given(
            "wipe",
            "a node crashes, and restarts with an empty disk",
            repeated(300.ms(), &[(1.s(), Fault::Wipe(N1))]),
            toy(
                "The source never resends what a keeper once acknowledged.",
                crash_bugs::copies(true),
                crash_bugs::copies(false),
            ),
        ),
        given(
            "power-cut",
            "a node loses power, and with it all unsynced data",
            repeated(300.ms(), &[(1.s(), Fault::PowerCut(N0))]),
            never_syncs(),
        ),
        given(
            "clock offset",
            "a clock is ahead or behind from the start",
            clock(500_000, 0),
            no_margin(),
        ),
        given("clock drift", "a clock goes too fast or too slow", clock(0, 200_000), no_margin()),
        given(
            "jump",
            "a clock jumps, and jumps back when the fault ends",
            repeated(1.s(), &[(1.s(), Fault::Jump { node: N0, by: 5_000_000 })]),
            no_margin(),
        ),
        given(
            "stuck",
            "a clock stands still until the fault ends",
            repeated(1.s(), &[(1.s(), Fault::Stuck(N1)), (1_500.ms(), Fault::Stuck(N2))]),
            no_margin(),
        ),
        given(
            "smear",
            "a clock is corrected gradually, and its timers run faster or slower",
            repeated(1.s(), &[(1.s(), Fault::Smear { node: N0, by: 100_000 })]),
            no_margin(),
        ),
        given(
            "step",
            "a clock is corrected at once",
            baseline().clock_step(1.s(), N0, 5_000_000),
            no_margin(),
        ),
        with_control(
            "loss in bursts",
            "messages are lost in bursts; the control loses as many independently",
            with_link(Link { loss: bursts, ..one() }),
            with_link(Link { loss: Loss::Independent(48_000), ..one() }),
            stop_and_wait(),
        ),
        given(
            "loss",
            "messages are lost independently",
            Plan { loss: 500_000, ..baseline() },
            stop_and_wait(),
        ),
        given(
            "duplication",
            "messages arrive twice",
            Plan { duplication: 200_000, ..baseline() },
            catalog_bug(&ClocksModel, "delivers-again"),
        ),
        given(
            "reordering",
            "messages overtake each other, because latency varies",
            Plan { latency: jitter, ..baseline() },
            catalog_bug(&ClocksModel, "vector-gap"),
        ),
        given(
            "bandwidth",
            "a link has a limited message rate, and queues the excess",
            with_link(Link { per_second: 50, ..one() }),
            toy(
                "A node keeps probing without an answer, and saturates the link.",
                network_bugs::probes(true, 100),
                network_bugs::probes(false, 100),
            ),
        ),
        given(
            "clients that give up",
            "a client sends its next request without an answer to the last",
            gives_up,
            toy(
                "A client's next request replaces its last.",
                network_bugs::counter(true),
                network_bugs::counter(false),
            ),
        ),
    ]
}

/// Returns a row for each kind of sampled fault.
pub(super) fn kinds() -> Vec<Row> {
    let none = FaultKinds::NONE;
    vec![
        sampled("loss", "messages are lost", FaultKinds { loss: true, ..none }, stop_and_wait()),
        sampled(
            "duplication",
            "messages arrive twice",
            FaultKinds { duplication: true, ..none },
            catalog_bug(&ClocksModel, "delivers-again"),
        ),
        sampled(
            "partitions",
            "one node is cut off, halves, bridges, one-way",
            FaultKinds { partitions: true, ..none },
            hears_none_lower(),
        ),
        sampled(
            "pauses",
            "nodes are paused",
            FaultKinds { pauses: true, ..none },
            catalog_bug(&LockModel, "return-after-expiry"),
        ),
        sampled("crashes", "nodes crash", FaultKinds { crashes: true, ..none }, stores_late()),
        sampled(
            "wipes",
            "nodes restart with an empty disk",
            FaultKinds { wipes: true, ..none },
            toy(
                "The source never resends what a keeper once acknowledged.",
                crash_bugs::copies(true),
                crash_bugs::copies(false),
            ),
        ),
        sampled(
            "clocks",
            "clocks are off, drift and jump",
            FaultKinds { clocks: true, ..none },
            no_margin(),
        ),
        sampled(
            "patterns",
            "minorities, rings of majorities, flapping",
            FaultKinds { patterns: true, ..none },
            hears_majority(),
        ),
        sampled(
            "slow",
            "nodes and links are slow",
            FaultKinds { slow: true, ..none },
            short_timeout(),
        ),
        sampled(
            "waves",
            "nodes crash together, in turn, or repeatedly",
            FaultKinds { waves: true, ..none },
            no_copy_on_disk(),
        ),
        sampled(
            "corrections",
            "clocks get stuck and are corrected",
            FaultKinds { corrections: true, ..none },
            no_margin(),
        ),
        sampled(
            "networks",
            "messages go through a random network",
            FaultKinds { networks: true, ..none },
            short_timeout(),
        ),
        sampled("power", "nodes lose power", FaultKinds { power: true, ..none }, never_syncs()),
    ]
}
