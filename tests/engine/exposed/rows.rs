//! The rows of the table: one kind of fault each, and the bug that it exposes.

use splitbrain::simulate::{
    ClockError, Fault, FaultKinds, Latency, Link, Loss, Network, Plan, Topology,
};
use splitbrain::{NodeId, Span, Units};
use splitbrain_models::clocks::ClocksModel;
use splitbrain_models::lock::LockModel;
use splitbrain_models::raft::{RaftExtensionsModel, RaftModel};

use super::super::{mishaps, mistakes};
use super::{Campaign, Row, Subject, known, toy};

const N0: NodeId = NodeId(0);
const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);

/// Returns a plan without faults, to which a row adds its own.
pub(super) fn calm() -> Plan {
    let mut plan = Plan { latency: Latency::Constant(5.ms()), ..Plan::calm(10.s()) };
    plan.workload.think = 50.ms();
    plan
}

fn given(kind: &'static str, does: &'static str, with: Plan, subject: Subject) -> Row {
    let without = Plan { stormy: with.stormy, ..calm() };
    against(kind, does, with, without, subject)
}

fn against(
    kind: &'static str,
    does: &'static str,
    with: Plan,
    without: Plan,
    subject: Subject,
) -> Row {
    let given = |plan| Campaign::Given(Box::new(plan));
    Row { kind, does, with: given(with), without: given(without), subject }
}

fn drawn(kind: &'static str, does: &'static str, kinds: FaultKinds, subject: Subject) -> Row {
    let without = Campaign::Drawn(FaultKinds::NONE);
    Row { kind, does, with: Campaign::Drawn(kinds), without, subject }
}

/// Returns a plan that repeats each fault six times, 1.5 s apart, from the given start times.
fn again(lasts: Span, faults: &[(Span, Fault)]) -> Plan {
    faults.iter().fold(calm(), |plan, (at, fault)| {
        let up = Span::micros(1_500_000 - lasts.as_micros());
        plan.flapping(*at, fault.clone(), [lasts, up], 6)
    })
}

fn through(link: Link) -> Plan {
    let network = Network { topology: Topology::Mesh, link, special: Vec::new() };
    Plan { network: Some(network), ..calm() }
}

fn parcels() -> Subject {
    let mistake = "The source gives up on a parcel after five tries.";
    toy(mistake, mistakes::parcels(true), mistakes::parcels(false))
}

fn hears_majority() -> Subject {
    let mistake = "A node leads without a vote if it hears a majority and no lower node.";
    toy(mistake, mistakes::epochs(Some(3)), mistakes::epochs(None))
}

fn hears_none_lower() -> Subject {
    let mistake = "A node leads if it hears no lower node, even without a majority.";
    toy(mistake, mistakes::epochs(Some(1)), mistakes::epochs(None))
}

fn hasty() -> Subject {
    let mistake = "A node is suspected after only 30 ms.";
    toy(mistake, mistakes::probes(false, 3), mistakes::probes(false, 1_100))
}

fn no_copy_on_disk() -> Subject {
    let mistake = "The value is replicated on three nodes, but only in memory.";
    toy(mistake, mishaps::memories(Some(10.ms())), mishaps::memories(None))
}

fn stores_late() -> Subject {
    let mistake = "A node stores its restart count 300 ms after announcing it.";
    toy(mistake, mishaps::lives(true), mishaps::lives(false))
}

fn never_syncs() -> Subject {
    let mistake = "A node announces its restart count without syncing its disk.";
    toy(mistake, mishaps::journals(true), mishaps::journals(false))
}

fn no_margin() -> Subject {
    let mistake = "A lease is reassigned at its expiry, with no margin for clock skew.";
    toy(mistake, mishaps::leases(true), mishaps::leases(false))
}

/// Returns a row with an explicit plan for each fault.
pub(super) fn faults() -> Vec<Row> {
    let nodes = |numbers: &[u8]| numbers.iter().map(|number| NodeId(*number)).collect::<Vec<_>>();
    let ring = Fault::ring_of_majorities(nodes(&[0, 2, 1, 3, 4]));
    let bridge = Fault::Bridge { side: nodes(&[0, 3]), bridge: NodeId(4) };
    let clock = |offset, drift| {
        let clocks = vec![ClockError { node: N0, offset, drift }];
        Plan { clocks, ..calm() }
    };
    // Each node in turn, repeatedly.
    let turns = |make: &dyn Fn(NodeId) -> Fault, lasts: Span| {
        [N0, N1, N2].into_iter().fold(calm(), |plan, node| {
            let (at, rest) = (Span::seconds(1 + u64::from(node.0)), 3_000_000 - lasts.as_micros());
            plan.flapping(at, make(node), [lasts, Span::micros(rest)], 3)
        })
    };
    let slow_link =
        |from: NodeId| Fault::SlowLink { from, to: NodeId((from.0 + 1) % 3), times: 100 };
    let all = nodes(&[0, 1, 2]);
    let bursts = Loss::Bursty { begins: 1_000, ends: 20_000, within: 1_000_000, between: 0 };
    let one = || Link::taking(Latency::Constant(1.ms()));
    let mut leaving = calm();
    leaving.workload.gives_up = 200;
    let slowly = Latency::Uniform { least: 0.ms(), most: 100.ms() };
    vec![
        given(
            "isolate",
            "one node is cut off from all others",
            turns(&Fault::Isolate, 1.s()),
            known(&RaftExtensionsModel, "read-no-quorum"),
        ),
        given(
            "split",
            "some nodes are cut off from the others",
            again(1.s(), &[(1.s(), Fault::Split(nodes(&[3, 4])))]),
            hears_none_lower(),
        ),
        given(
            "bridge",
            "two sides are cut off from each other, except for one node that reaches all",
            again(1.s(), &[(1.s(), bridge)]),
            hears_majority(),
        ),
        given(
            "circle",
            "a ring in which each node reaches a different majority",
            again(1.s(), &[(1.s(), ring)]),
            hears_majority(),
        ),
        given(
            "one-way",
            "messages from one node to another are lost in one direction only",
            again(1.s(), &[(1.s(), Fault::OneWay { from: N0, to: N1 })]),
            toy(
                "A node assumes that a peer that it hears also hears it.",
                mistakes::pair(true),
                mistakes::pair(false),
            ),
        ),
        given(
            "flapping",
            "a partition comes and goes",
            calm().flapping(1.s(), Fault::Isolate(N1), [150.ms(), 50.ms()], 20),
            parcels(),
        ),
        given(
            "slow-node",
            "messages to and from a node take many times as long",
            again(1.s(), &[(1.s(), Fault::SlowNode { node: N1, times: 10 })]),
            hasty(),
        ),
        given(
            "slow-link",
            "messages from one node to another take many times as long",
            turns(&slow_link, 1.s()),
            known(&ClocksModel, "fifo-only"),
        ),
        given(
            "pause",
            "a node is paused, and then handles old messages",
            Plan { stormy: 20.s(), ..calm() }
                .flapping(1.s(), Fault::Pause(N1), [2.s(), 1.s()], 6)
                .flapping(2.s(), Fault::Pause(N2), [2.s(), 1.s()], 6),
            known(&LockModel, "return-after-expiry"),
        ),
        given(
            "crash",
            "a node crashes, and restarts with its durable state",
            turns(&Fault::Crash, 300.ms()),
            known(&RaftModel, "ack-before-durable"),
        ),
        given(
            "crash loop",
            "a node crashes repeatedly",
            calm().crash_loop(1.s(), N0, [50.ms(), 100.ms()], 5),
            stores_late(),
        ),
        given(
            "rolling restart",
            "nodes crash one after another",
            calm().rolling_restart(1.s(), &all, 300.ms(), 500.ms()),
            toy(
                "A restarted node waits two seconds before it fetches its state from the others.",
                mishaps::memories(Some(2.s())),
                mishaps::memories(None),
            ),
        ),
        given(
            "crash of all",
            "all nodes crash at once",
            calm().crash_of_all(1.s(), &all, 300.ms()),
            no_copy_on_disk(),
        ),
        given(
            "wipe",
            "a node crashes, and restarts with an empty disk",
            again(300.ms(), &[(1.s(), Fault::Wipe(N1))]),
            toy(
                "The source never resends what a keeper once acknowledged.",
                mishaps::copies(true),
                mishaps::copies(false),
            ),
        ),
        given(
            "power-cut",
            "a node loses power, and with it all unsynced data",
            again(300.ms(), &[(1.s(), Fault::PowerCut(N0))]),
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
            again(1.s(), &[(1.s(), Fault::Jump { node: N0, by: 5_000_000 })]),
            no_margin(),
        ),
        given(
            "stuck",
            "a clock stands still until the fault ends",
            again(1.s(), &[(1.s(), Fault::Stuck(N1)), (1_500.ms(), Fault::Stuck(N2))]),
            no_margin(),
        ),
        given(
            "smear",
            "a clock is corrected gradually, and its timers run faster or slower",
            again(1.s(), &[(1.s(), Fault::Smear { node: N0, by: 100_000 })]),
            no_margin(),
        ),
        given(
            "step",
            "a clock is corrected at once",
            calm().clock_step(1.s(), N0, 5_000_000),
            no_margin(),
        ),
        against(
            "loss in bursts",
            "messages are lost in bursts; the control loses as many independently",
            through(Link { loss: bursts, ..one() }),
            through(Link { loss: Loss::Independent(48_000), ..one() }),
            parcels(),
        ),
        given(
            "loss",
            "messages are lost independently",
            Plan { loss: 500_000, ..calm() },
            parcels(),
        ),
        given(
            "duplication",
            "messages arrive twice",
            Plan { duplication: 200_000, ..calm() },
            known(&ClocksModel, "delivers-again"),
        ),
        given(
            "reordering",
            "messages overtake each other, because latency varies",
            Plan { latency: slowly, ..calm() },
            known(&ClocksModel, "vector-gap"),
        ),
        given(
            "bandwidth",
            "a link has a limited message rate, and queues the excess",
            through(Link { per_second: 50, ..one() }),
            toy(
                "A node keeps probing without an answer, and saturates the link.",
                mistakes::probes(true, 100),
                mistakes::probes(false, 100),
            ),
        ),
        given(
            "clients that give up",
            "a client sends its next request without an answer to the last",
            leaving,
            toy(
                "A client's next request replaces its last.",
                mistakes::counter(true),
                mistakes::counter(false),
            ),
        ),
    ]
}

/// Returns a row for each kind of sampled fault.
pub(super) fn kinds() -> Vec<Row> {
    let none = FaultKinds::NONE;
    vec![
        drawn("loss", "messages are lost", FaultKinds { loss: true, ..none }, parcels()),
        drawn(
            "duplication",
            "messages arrive twice",
            FaultKinds { duplication: true, ..none },
            known(&ClocksModel, "delivers-again"),
        ),
        drawn(
            "partitions",
            "one node is cut off, halves, bridges, one-way",
            FaultKinds { partitions: true, ..none },
            hears_none_lower(),
        ),
        drawn(
            "pauses",
            "nodes are paused",
            FaultKinds { pauses: true, ..none },
            known(&LockModel, "return-after-expiry"),
        ),
        drawn("crashes", "nodes crash", FaultKinds { crashes: true, ..none }, stores_late()),
        drawn(
            "wipes",
            "nodes restart with an empty disk",
            FaultKinds { wipes: true, ..none },
            toy(
                "The source never resends what a keeper once acknowledged.",
                mishaps::copies(true),
                mishaps::copies(false),
            ),
        ),
        drawn(
            "clocks",
            "clocks are off, drift and jump",
            FaultKinds { clocks: true, ..none },
            no_margin(),
        ),
        drawn(
            "patterns",
            "minorities, rings of majorities, flapping",
            FaultKinds { patterns: true, ..none },
            hears_majority(),
        ),
        drawn("slow", "nodes and links are slow", FaultKinds { slow: true, ..none }, hasty()),
        drawn(
            "waves",
            "nodes crash together, in turn, or repeatedly",
            FaultKinds { waves: true, ..none },
            no_copy_on_disk(),
        ),
        drawn(
            "corrections",
            "clocks get stuck and are corrected",
            FaultKinds { corrections: true, ..none },
            no_margin(),
        ),
        drawn(
            "networks",
            "messages go through a random network",
            FaultKinds { networks: true, ..none },
            hasty(),
        ),
        drawn("power", "nodes lose power", FaultKinds { power: true, ..none }, never_syncs()),
    ]
}
