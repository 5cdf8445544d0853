//! Raft's extensions in the catalog.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};

use super::super::model;
use super::super::{Bug, Raft};
use super::bugs::BUGS;
use super::scenarios;
use crate::parts::machine::Total;

/// Raft with PreVote, leadership transfer, reads that bypass the log and snapshots, replicating a
/// counter.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RaftExtensionsModel;

impl Listed for RaftExtensionsModel {
    type Protocol = Raft<Total>;

    const INFO: ModelInfo<Raft<Total>> = ModelInfo {
        name: "raft_extensions",
        about: "Raft with common extensions: ReadIndex and lease reads, snapshots, PreVote, \
                leadership transfer and CheckQuorum.",
        source: "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm \
                 (Extended Version), 2014, §7 and §8; Ongaro, Consensus: Bridging Theory and \
                 Practice, 2014, §3.10, §5, §6.2, §6.4, §9.6",
        prose: include_str!("mod.rs"),
        picture: Some(("no-op", "read-delayed")),
        parameters: PARAMETERS,
        scenarios: SCENARIOS,
        bugs: BUGS,
        only_explored: ONLY_EXPLORED,
        ..ModelInfo::new(scenarios::build)
    };

    #[inline(never)]
    fn adapter() -> Adapter<Self::Protocol> {
        Adapter::new()
    }
}

const ONLY_EXPLORED: &[(&str, &str)] = &[(
    Bug::PreVoteMutualBlock.name(),
    "two servers stay stuck only if all others are unreachable forever, but a simulation heals \
     every fault. Before that, messages are lost, so a quiescent state proves nothing.",
)];

const PARAMETERS: &[Parameter] = &[
    model::NODES,
    model::ELECTIONS,
    model::TURNS,
    model::HEARTBEATS,
    model::COMMANDS,
    model::AT,
    model::RETRIES,
    Parameter {
        name: "reads",
        about: "The servers that clients read from, one digit per client: 1 is n0.",
        default: 0,
        range: 0..=999_999,
    },
    Parameter {
        name: "by",
        about: "How reads are answered. 0: through the log; 1: ReadIndex; 2: by lease.",
        default: 1,
        range: 0..=2,
    },
    Parameter {
        name: "lease",
        about: "The length of a lease, in ticks.",
        default: 2,
        range: 1..=100,
    },
    Parameter {
        name: "skew",
        about: "The maximum clock drift during a lease that servers assume, in ticks.",
        default: 1,
        range: 1..=50,
    },
    Parameter {
        name: "apart",
        about: "The actual maximum difference between clocks, in ticks. 0: the same as `skew`.",
        default: 0,
        range: 0..=50,
    },
    Parameter {
        name: "ticks",
        about: "The number of ticks that clocks advance.",
        default: 0,
        range: 0..=20,
    },
    Parameter {
        name: "noop",
        about: "1: a new leader commits an empty entry.",
        default: 1,
        range: 0..=1,
    },
    Parameter {
        name: "pre-vote",
        about: "1: a server runs PreVote before it increments its term.",
        default: 0,
        range: 0..=1,
    },
    model::CHECK_QUORUM,
    Parameter {
        name: "transfer",
        about: "The target of a leadership transfer: 1 is n0, 0 is none. In simulation, 1 \
                transfers to any server from time to time.",
        default: 0,
        range: 0..=9,
    },
    Parameter {
        name: "compact",
        about: "The number of applied entries that triggers a snapshot. 0: no snapshots.",
        default: 0,
        range: 0..=20,
    },
    model::CRASHES,
    model::DROPS,
    model::SET_LINKS,
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "read-index",
        about: "n0 leads, then n1, which accepts a command; a client reads at n0.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("commands", 1), ("at", 2), ("reads", 1)],
    },
    ScenarioInfo {
        name: "no-op",
        about: "n0 has committed a command with n1's help; n1 leads next, and a client reads \
                there.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("commands", 1), ("at", 1), ("reads", 2)],
    },
    ScenarioInfo {
        name: "lease",
        about: "n0 leads with a lease. It expires, and n1 leads and accepts a command; a client \
                reads twice at n0.",
        engine: Engine::Explore,
        settings: &[
            ("turns", 12),
            ("commands", 1),
            ("at", 2),
            ("reads", 11),
            ("by", 2),
            ("ticks", 3),
        ],
    },
    ScenarioInfo {
        name: "pre-vote",
        about: "Three servers with PreVote; two may become candidates in one term, and one vote \
                decides.",
        engine: Engine::Explore,
        settings: &[("pre-vote", 1), ("turns", 12), ("noop", 0)],
    },
    ScenarioInfo {
        name: "pre-vote-terms",
        about: "One of two servers starts an election. The other misses it, requests pre-votes in \
                the previous term, and learns the later one. One message is lost.",
        engine: Engine::Explore,
        settings: &[
            ("nodes", 2),
            ("pre-vote", 1),
            ("turns", 12),
            ("noop", 0),
            ("set-links", 0),
            ("drops", 1),
        ],
    },
    ScenarioInfo {
        name: "check-quorum",
        about: "n0 leads and steps down if no majority responds; its client retries, possibly at \
                n1, which may lead next.",
        engine: Engine::Explore,
        settings: &[
            ("check-quorum", 1),
            ("turns", 112),
            ("noop", 0),
            ("commands", 1),
            ("retries", 1),
        ],
    },
    ScenarioInfo {
        name: "transfer",
        about: "n0 starts a leadership transfer to n1, which may fail, and accepts a command.",
        engine: Engine::Explore,
        settings: &[("turns", 1), ("commands", 1), ("at", 1), ("transfer", 2), ("noop", 0)],
    },
    ScenarioInfo {
        name: "snapshot",
        about: "n0 leads, accepts two commands and compacts its log; snapshots arrive late and \
                duplicated.",
        engine: Engine::Explore,
        settings: &[
            ("turns", 1),
            ("commands", 2),
            ("at", 11),
            ("compact", 1),
            ("noop", 0),
            ("heartbeats", 1),
        ],
    },
    ScenarioInfo {
        name: "deep-lease",
        about: "Like `lease`, with a crash.",
        engine: Engine::ExploreDeep,
        settings: &[
            ("turns", 12),
            ("commands", 1),
            ("at", 2),
            ("reads", 11),
            ("by", 2),
            ("ticks", 3),
            ("crashes", 1),
        ],
    },
    ScenarioInfo {
        name: "deep-transfer",
        about: "Like `lease`, and n0 may transfer its leadership to n1.",
        engine: Engine::ExploreDeep,
        settings: &[
            ("turns", 12),
            ("commands", 1),
            ("at", 2),
            ("reads", 11),
            ("by", 2),
            ("ticks", 3),
            ("transfer", 2),
        ],
    },
    ScenarioInfo {
        name: "deep-snapshot",
        about: "n0 leads, then n1; each accepts a command and compacts its log.",
        engine: Engine::ExploreDeep,
        settings: &[
            ("turns", 12),
            ("commands", 2),
            ("at", 12),
            ("compact", 1),
            ("noop", 0),
            ("heartbeats", 1),
        ],
    },
    ScenarioInfo {
        name: "deep-all",
        about: "PreVote, ReadIndex and snapshots at once: n0 leads, then n1; a command, and a read \
                at n0.",
        engine: Engine::ExploreDeep,
        settings: &[("turns", 12), ("commands", 1), ("reads", 1), ("pre-vote", 1), ("compact", 1)],
    },
    ScenarioInfo {
        name: "any-read",
        about: "Two elections at any servers. One client writes and one reads, at any leaders.",
        engine: Engine::ExploreDeep,
        settings: &[("elections", 2), ("commands", 1)],
    },
    ScenarioInfo {
        name: "any-pre-vote",
        about: "Three timeouts at any servers, which ask for pre-votes.",
        engine: Engine::ExploreDeep,
        settings: &[("pre-vote", 1), ("elections", 3), ("noop", 0)],
    },
    ScenarioInfo {
        name: "any-check-quorum",
        about: "Three timeouts at any servers; a leader steps down if no majority responds.",
        engine: Engine::ExploreDeep,
        settings: &[("check-quorum", 1), ("elections", 3), ("noop", 0)],
    },
    ScenarioInfo {
        name: "any-snapshot",
        about: "Like `snapshot`, with any server as the leader.",
        engine: Engine::ExploreDeep,
        settings: &[
            ("elections", 1),
            ("commands", 2),
            ("compact", 1),
            ("noop", 0),
            ("heartbeats", 1),
        ],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three servers with PreVote, ReadIndex and snapshots under every kind of fault. Up \
                to three clients write and read, and an operator transfers leadership.",
        engine: Engine::Simulate,
        settings: &[("pre-vote", 1), ("compact", 2), ("transfer", 1)],
    },
    ScenarioInfo {
        name: "storm-lease",
        about: "Three servers with leases, whose clocks are skewed, drift and jump; up to three \
                clients write and read.",
        engine: Engine::Simulate,
        settings: &[("by", 2), ("lease", 8), ("skew", 4)],
    },
    ScenarioInfo {
        name: "storm-pre-vote",
        about: "Three servers with PreVote alone, under every kind of fault.",
        engine: Engine::Simulate,
        settings: &[("pre-vote", 1), ("noop", 0), ("by", 0)],
    },
    ScenarioInfo {
        name: "storm-check-quorum",
        about: "Three servers with PreVote and CheckQuorum, under every kind of fault.",
        engine: Engine::Simulate,
        settings: &[("check-quorum", 1), ("pre-vote", 1), ("noop", 0), ("by", 0)],
    },
];
