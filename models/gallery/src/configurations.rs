//! The specifications by name, with their constants as parameters and their published
//! configurations as scenarios.

use std::marker::PhantomData;
use std::ops::RangeInclusive;

use splitbrain::Scenario;
use splitbrain::catalog::{
    BugInfo, Catalog, Engine, Listed, ModelInfo, Parameter, ScenarioInfo, ScenarioRequest,
};
use splitbrain::engine::Saved;
use splitbrain::internal::tables;

use crate::allocator::{self, Allocator};
use crate::byzantine_broadcast::{self, Broadcast};
use crate::chang_roberts::{self, ChangRoberts};
use crate::commit_point::{self, Learns, Mongo};
use crate::epaxos::{self, EPaxos};
use crate::ewd840::{self, Ewd840};
use crate::ewd998::{self, Ring};
use crate::lamport_mutex::{self, Mutex};
use crate::lamport_nodes::{self, Lamport};
use crate::logless_reconfig::{self, Logless};
use crate::nonblocking_commit::{self, AtomicCommit};
use crate::paxos_commit::{self, PaxosCommit};
use crate::percolator::{self, Percolator};
use crate::snapshot_store::{self, Store};
use crate::zab::{self, Zab};

/// Returns a catalog of all specifications in the gallery.
pub fn catalog() -> Catalog {
    Catalog::new()
        .with(entry::<ChangRoberts>())
        .with(entry::<Ewd840>())
        .with(entry::<Ring>())
        .with(entry::<Allocator>())
        .with(entry::<Store>())
        .with(entry::<Mutex>())
        .with(entry::<Lamport>())
        .with(entry::<Broadcast>())
        .with(entry::<Mongo>())
        .with(entry::<PaxosCommit>())
        .with(entry::<AtomicCommit>())
        .with(entry::<Logless>())
        .with(entry::<Percolator>())
        .with(entry::<EPaxos>())
        .with(entry::<Zab>())
}

/// A specification with its catalog entry.
trait Published: Saved {
    const INFO: ModelInfo<Self>;
}

struct Entry<P>(PhantomData<P>);

impl<P: Published> Listed for Entry<P> {
    type Protocol = P;
    const INFO: ModelInfo<P> = P::INFO;
}

fn entry<P>() -> Entry<P> {
    Entry(PhantomData)
}

type Builder<P, Constants = P> = fn(Constants) -> Scenario<P>;
type Text = &'static str;
type Settings = &'static [(Text, u64)];

const fn constant(name: Text, default: u64, range: RangeInclusive<u64>, about: Text) -> Parameter {
    Parameter { name, about, default, range }
}

const fn small(name: Text, settings: Settings, about: Text) -> ScenarioInfo {
    ScenarioInfo { name, about, engine: Engine::Explore, settings }
}

const fn large(name: Text, settings: Settings, about: Text) -> ScenarioInfo {
    ScenarioInfo { name, about, engine: Engine::ExploreDeep, settings }
}

/// Returns the catalog entries of a table that pairs each scenario with a builder or a variant.
const fn entries<T, const N: usize>(rows: &[(ScenarioInfo, T); N]) -> [ScenarioInfo; N] {
    let mut entries = [const { small("", &[], "") }; N];
    let mut index = 0;
    while index < N {
        entries[index] = ScenarioInfo { ..rows[index].0 };
        index += 1;
    }
    entries
}

/// Returns the builder or variant of the requested scenario.
fn variant<'a, T, const N: usize>(
    rows: &'a [(ScenarioInfo, T); N],
    request: &ScenarioRequest<'_>,
) -> &'a T {
    &rows[tables::row(&entries(rows), request)].1
}

fn get<T: TryFrom<u64>>(request: &ScenarioRequest<'_>, name: &str) -> T {
    T::try_from(request.get(name)).ok().expect("its range fits its type")
}

fn is_on(request: &ScenarioRequest<'_>, name: &str) -> bool {
    request.get(name) == 1
}

const SYMMETRY: Parameter =
    constant("symmetry", 1, 0..=1, "SYMMETRY: 1 merges states that differ only in server names.");

const CHANG_ROBERTS: [(ScenarioInfo, Builder<ChangRoberts>); 2] = [
    (small("small", &[], "MCChangRoberts.cfg."), chang_roberts::scenario),
    (small("temporal", &[], "The same, with Liveness under fairness."), chang_roberts::temporal),
];

impl Published for ChangRoberts {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "chang-roberts",
        about: "Election on a ring.",
        source: "ChangRoberts in github.com/tlaplus/Examples",
        prose: include_str!("chang_roberts.rs"),
        parameters: &[constant("nodes", 3, 1..=8, "N: the nodes of the ring.")],
        scenarios: &entries(&CHANG_ROBERTS),
        ..ModelInfo::new(|request| {
            Ok(variant(&CHANG_ROBERTS, request)(Self { nodes: get(request, "nodes") }))
        })
    };
}

const EWD840: [(ScenarioInfo, Builder<Ewd840>); 2] = [
    (small("small", &[], "EWD840.cfg."), ewd840::scenario),
    (
        small("temporal", &[], "The same, with Liveness and the refinement TDSpec."),
        ewd840::temporal,
    ),
];

impl Published for Ewd840 {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "ewd840",
        about: "Detection of termination on a ring.",
        source: "EWD840 in github.com/tlaplus/Examples",
        prose: include_str!("ewd840.rs"),
        parameters: &[constant("nodes", 3, 1..=4, "N: the nodes of the ring.")],
        scenarios: &entries(&EWD840),
        ..ModelInfo::new(|request| {
            Ok(variant(&EWD840, request)(Self { nodes: get(request, "nodes") }))
        })
    };
}

const EWD998: [(ScenarioInfo, Builder<Ring, usize>); 4] = [
    (small("small", &[], "Two machines."), ewd998::scenario),
    (large("large", &[("nodes", 3)], "EWD998Small.cfg."), ewd998::scenario),
    (
        small("temporal", &[], "Two machines, with Liveness and the refinement TDSpec."),
        ewd998::temporal,
    ),
    (large("large-liveness", &[("nodes", 3)], "EWD998Small.cfg with Liveness."), ewd998::liveness),
];

impl Published for Ring {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "ewd998",
        about: "Termination detection with asynchronous messages.",
        source: "EWD998 in github.com/tlaplus/Examples",
        prose: include_str!("ewd998.rs"),
        parameters: &[constant("nodes", 2, 1..=4, "N: the machines of the ring.")],
        scenarios: &entries(&EWD998),
        ..ModelInfo::new(|request| Ok(variant(&EWD998, request)(get(request, "nodes"))))
    };
}

impl Published for Allocator {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "allocator",
        about: "A resource allocator whose liveness needs strong fairness.",
        source: "SimpleAllocator in github.com/tlaplus/Examples",
        prose: include_str!("allocator.rs"),
        parameters: &[
            constant("clients", 3, 1..=6, "Clients: how many there are."),
            constant("resources", 2, 2..=4, "Resources: how many there are."),
            constant("strong", 1, 0..=1, "0 makes allocation only weakly fair."),
            constant("returns", 1, 0..=1, "0 is SimpleAllocator2: a waiting client keeps all."),
        ],
        scenarios: &[small("small", &[], "SimpleAllocator.cfg.")],
        ..ModelInfo::new(|request| {
            Ok(allocator::scenario(Self {
                clients: get(request, "clients"),
                resources: get(request, "resources"),
                is_strongly_fair: is_on(request, "strong"),
                returns_while_waiting: is_on(request, "returns"),
            }))
        })
    };
}

impl Published for Store {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "snapshot-store",
        about: "A key-value store with snapshot isolation.",
        source: "KeyValueStore in github.com/tlaplus/Examples",
        prose: include_str!("snapshot_store.rs"),
        parameters: &[constant("transactions", 2, 2..=4, "TxId: how many may be open at once.")],
        scenarios: &[
            small("small", &[], "Two transactions."),
            large("large", &[("transactions", 3)], "MCKVSSafetySmall.cfg."),
        ],
        ..ModelInfo::new(|request| Ok(snapshot_store::scenario(get(request, "transactions"))))
    };
}

const MAX_CLOCK: Parameter = constant("max-clock", 3, 3..=20, "maxClock: the highest clock.");
const CLOCKS: &[ScenarioInfo] = &[
    small("small", &[], "Clocks up to 3."),
    large("large", &[("max-clock", 6)], "MCLamportMutex.cfg."),
];

impl Published for Mutex {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "lamport-mutex",
        about: "Mutual exclusion by logical clocks.",
        source: "LamportMutex in github.com/tlaplus/Examples",
        prose: include_str!("lamport_mutex.rs"),
        parameters: &[constant("processes", 3, 1..=5, "N: the processes."), MAX_CLOCK],
        scenarios: CLOCKS,
        ..ModelInfo::new(|request| {
            let processes = get(request, "processes");
            let max_clock = get(request, "max-clock");
            Ok(lamport_mutex::scenario(Self { processes, max_clock }))
        })
    };
}

impl Published for Lamport {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "lamport-nodes",
        about: "Mutual exclusion by logical clocks, written with nodes and messages.",
        source: Mutex::INFO.source,
        prose: include_str!("lamport_nodes.rs"),
        parameters: &[MAX_CLOCK],
        scenarios: CLOCKS,
        ..ModelInfo::new(|request| Ok(lamport_nodes::scenario(get(request, "max-clock"))))
    };
}

impl Published for Broadcast {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "byzantine-broadcast",
        about: "Reliable broadcast among Byzantine processes.",
        source: "bcastByz in github.com/tlaplus/Examples",
        prose: include_str!("byzantine_broadcast.rs"),
        parameters: &[
            constant("processes", 4, 1..=7, "N: the processes."),
            constant("tolerated", 1, 0..=2, "T: how many faulty ones the thresholds allow for."),
            constant("faulty", 1, 0..=4, "F: how many are faulty."),
            constant("broadcasts", 1, 0..=1, "1 for Spec, and 0 for SpecNoBcast."),
        ],
        scenarios: &[small("small", &[], "bcastByz.cfg.")],
        ..ModelInfo::new(|request| {
            let [processes, tolerated, faulty] =
                ["processes", "tolerated", "faulty"].map(|name| get(request, name));
            let min_processes = 1 + usize::max(3 * tolerated, faulty);
            if processes < min_processes {
                return Err(format!(
                    "N must exceed both 3 T and F: take `--processes {min_processes}` or more"
                ));
            }
            let broadcasts = is_on(request, "broadcasts");
            Ok(byzantine_broadcast::scenario(Self { processes, tolerated, faulty, broadcasts }))
        })
    };
}

const COMMIT_POINT: [(ScenarioInfo, Learns); 3] = [
    (
        small("heartbeat", &[], "1_LearnCommitPoint_noinv.cfg: all states, and no invariant."),
        Learns::ByHeartbeat,
    ),
    (
        small("sync-source", &[], "1_LearnCommitPointFromSyncSource_3_node.cfg."),
        Learns::FromSyncSource,
    ),
    (
        large(
            "large",
            &[("last", 4), ("symmetry", 0)],
            "As `heartbeat`, with one more term and entry.",
        ),
        Learns::ByHeartbeat,
    ),
];

impl Published for Mongo {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "commit-point",
        about: "How MongoDB's servers learn what is committed.",
        source: "RaftMongo in github.com/will62794/mongo-repl-tla-models",
        prose: include_str!("commit_point.rs"),
        parameters: &[
            constant("servers", 3, 1..=7, "Server: how many there are."),
            constant("last", 3, 1..=6, "StateConstraint: the last term, and the longest log."),
            SYMMETRY,
        ],
        scenarios: &entries(&COMMIT_POINT),
        bugs: &[BugInfo {
            name: "learns-by-heartbeat",
            about: "A server takes the commit point of any other one.",
            source: "1_LearnCommitPoint.cfg",
            invariant: "commit-point-stays",
            explored: ("sync-source", &[("symmetry", 0)]),
            simulated: ("sync-source", &[("symmetry", 0)]),
        }],
        ..ModelInfo::new(|request| {
            let is_fixed = matches!(variant(&COMMIT_POINT, request), Learns::FromSyncSource)
                && request.bug.is_none();
            let learns = if is_fixed { Learns::FromSyncSource } else { Learns::ByHeartbeat };
            let servers = get(request, "servers");
            let last = get(request, "last");
            let mongo = Self { servers, last, learns, symmetry: is_on(request, "symmetry") };
            let is_checked = is_fixed || request.bug.is_some();
            Ok(if is_checked { commit_point::scenario(mongo) } else { commit_point::space(mongo) })
        })
    };
}

const PAXOS_COMMIT: [(ScenarioInfo, Builder<PaxosCommit>); 3] = [
    (small("small", &[], "One ballot."), paxos_commit::scenario),
    (large("large", &[("ballots", 2)], "PaxosCommit.cfg."), paxos_commit::scenario),
    (
        small("refinement", &[], "One ballot, with the refinement of TCommit."),
        paxos_commit::refinement,
    ),
];

impl Published for PaxosCommit {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "paxos-commit",
        about: "Atomic commit by one instance of Paxos for each resource manager.",
        source: "PaxosCommit in github.com/tlaplus/Examples",
        prose: include_str!("paxos_commit.rs"),
        parameters: &[
            constant("managers", 2, 1..=4, "RM: the resource managers."),
            constant("ballots", 1, 1..=4, "Ballot: how many there are."),
        ],
        scenarios: &entries(&PAXOS_COMMIT),
        ..ModelInfo::new(|request| {
            let managers = get(request, "managers");
            let ballots = get(request, "ballots");
            Ok(variant(&PAXOS_COMMIT, request)(Self { managers, ballots }))
        })
    };
}

/// Each scenario, and whether its participants forward the decision.
const NONBLOCKING_COMMIT: [(ScenarioInfo, bool); 2] = [
    (small("small", &[], "ACP_NB_TLC.cfg."), true),
    (
        small(
            "blocking",
            &[("participants", 3)],
            "ACP_SB_TLC.cfg: nobody forwards, and some may wait forever.",
        ),
        false,
    ),
];

impl Published for AtomicCommit {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "nonblocking-commit",
        about: "Atomic commit in which all live processes decide, despite crashes.",
        source: "ACP_NB and ACP_SB in github.com/tlaplus/Examples",
        prose: include_str!("nonblocking_commit.rs"),
        parameters: &[constant("participants", 2, 1..=5, "participants: how many there are.")],
        scenarios: &entries(&NONBLOCKING_COMMIT),
        bugs: &[BugInfo {
            name: "simple-broadcast",
            about: "A participant decides without forwarding the decision.",
            source: "ACP_SB, which says that it lacks AC5",
            invariant: "ac5",
            explored: ("small", &[]),
            simulated: ("small", &[]),
        }],
        ..ModelInfo::new(|request| {
            let forwards = *variant(&NONBLOCKING_COMMIT, request) && request.bug.is_none();
            let commit = Self { participants: get(request, "participants"), forwards };
            let must_terminate = forwards || request.bug.is_some();
            Ok(if must_terminate {
                nonblocking_commit::scenario(commit)
            } else {
                nonblocking_commit::safe(commit)
            })
        })
    };
}

impl Published for Logless {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "logless-reconfig",
        about: "How MongoDB changes the members of a replica set without a log.",
        source: "MongoLoglessDynamicRaftAux in github.com/will62794/logless-reconfig",
        prose: include_str!("logless_reconfig.rs"),
        parameters: &[
            constant("servers", 3, 1..=5, "Server: how many there are."),
            constant("max-term", 2, 1..=5, "MaxTerm: the last term."),
            constant(
                "max-version",
                2,
                2..=5,
                "MaxConfigVersion: the last version of a configuration.",
            ),
            constant("view", 1, 0..=1, "VIEW: 1 merges states that differ only in their history."),
            SYMMETRY,
        ],
        scenarios: &[
            small("small", &[], "3Servers-T2-CV2.cfg."),
            small("three-versions", &[("max-version", 3)], "3Servers-T2-CV3.cfg."),
        ],
        ..ModelInfo::new(|request| {
            Ok(logless_reconfig::scenario(Self {
                servers: get(request, "servers"),
                max_term: get(request, "max-term"),
                max_version: get(request, "max-version"),
                symmetry: is_on(request, "symmetry"),
                view: is_on(request, "view"),
            }))
        })
    };
}

impl Published for Percolator {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "percolator",
        about: "Percolator's transactions as TiDB runs them.",
        source: "DistributedTransaction in github.com/pingcap/tla-plus",
        prose: include_str!("percolator.rs"),
        parameters: &[
            constant("keys", 2, 1..=4, "KEY: how many there are."),
            constant("optimistic", 1, 0..=3, "OPTIMISTIC_CLIENT: how many there are."),
            constant("pessimistic", 1, 0..=3, "PESSIMISTIC_CLIENT: how many there are."),
        ],
        scenarios: &[small("small", &[], "Test3.cfg.")],
        ..ModelInfo::new(|request| {
            let [keys, optimistic, pessimistic] =
                ["keys", "optimistic", "pessimistic"].map(|name| get(request, name));
            Ok(percolator::scenario(Self { keys, optimistic, pessimistic }))
        })
    };
}

impl Published for EPaxos {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "epaxos",
        about: "Consensus in which every replica leads its own commands.",
        source: "EgalitarianPaxos in github.com/efficient/epaxos",
        prose: include_str!("epaxos.rs"),
        parameters: &[
            constant("replicas", 2, 2..=5, "Replicas: how many there are."),
            constant("commands", 1, 1..=3, "Commands: how many there are."),
            constant("max-ballot", 1, 0..=5, "MaxBallot: how often an instance may be taken over."),
        ],
        scenarios: &[
            small("small", &[], "R2C1B1.cfg."),
            small("two-ballots", &[("max-ballot", 2)], "R2C1B2.cfg."),
            small("three-replicas", &[("replicas", 3)], "R3C1B1.cfg."),
            small("two-commands", &[("commands", 2)], "R2C2B1.cfg."),
            small("four-replicas", &[("replicas", 4)], "R4C1B1.cfg."),
        ],
        ..ModelInfo::new(|request| {
            let replicas = get(request, "replicas");
            let commands = get(request, "commands");
            let max_ballot = get(request, "max-ballot");
            Ok(epaxos::scenario(Self { replicas, commands, max_ballot }))
        })
    };
}

impl Published for Zab {
    const INFO: ModelInfo<Self> = ModelInfo {
        name: "zab",
        about: "ZooKeeper's atomic broadcast.",
        source: "Zab in github.com/Disalg-ICS-NJU/zookeeper-tla-spec",
        prose: include_str!("zab.rs"),
        parameters: &[
            constant("servers", 2, 2..=5, "Server: how many there are."),
            constant("transactions", 2, 1..=5, "MaxTransactionNum: the longest history."),
            constant("timeouts", 2, 0..=5, "MaxTimeoutFailures: timeouts and restarts together."),
            constant("restarts", 0, 0..=5, "MaxRestarts: how many of those may be restarts."),
            constant("epochs", 3, 1..=10, "MaxEpoch: the last epoch."),
            SYMMETRY,
        ],
        scenarios: &[
            small("small", &[], "Two servers and two timeouts."),
            small(
                "restarts",
                &[("restarts", 2)],
                "Two servers, and both timeouts may be restarts.",
            ),
            large("large", &[("servers", 3), ("timeouts", 1)], "Three servers and one timeout."),
        ],
        ..ModelInfo::new(|request| {
            Ok(zab::scenario(Self {
                servers: get(request, "servers"),
                transactions: get(request, "transactions"),
                timeouts: get(request, "timeouts"),
                restarts: get(request, "restarts"),
                epochs: get(request, "epochs"),
                symmetry: is_on(request, "symmetry"),
            }))
        })
    };
}
