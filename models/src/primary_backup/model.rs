//! The catalog entry of primary-backup replication: parameters and scenarios.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};

use super::bugs::BUGS;
use super::{PrimaryBackup, scenarios};

/// Primary-backup replication in the catalog.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct PrimaryBackupModel;

impl Listed for PrimaryBackupModel {
    type Protocol = PrimaryBackup;

    const INFO: ModelInfo<PrimaryBackup> = ModelInfo {
        name: "primary_backup",
        about: "A primary and its backups under a view service: synchronous, semi-synchronous and \
                asynchronous, with failover, state transfer and fenced old primaries.",
        source: "Budhiraja, Marzullo, Schneider & Toueg, The Primary-Backup Approach (1993); MIT \
                 6.824, Lab 2: Primary/Backup Key/Value Service (2013 to 2015)",
        prose: include_str!("mod.rs"),
        picture: Some(("failover", "failed-over")),
        parameters: PARAMETERS,
        scenarios: SCENARIOS,
        bugs: BUGS,
        ..ModelInfo::new(scenarios::build)
    };

    #[inline(never)]
    fn adapter() -> Adapter<Self::Protocol> {
        Adapter::new()
    }
}

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "mode",
        about: "When the primary answers: 0 synchronous, 1 semi-synchronous, 2 asynchronous.",
        default: 0,
        range: 0..=2,
    },
    Parameter { name: "backups", about: "Backups in the first view.", default: 1, range: 0..=5 },
    Parameter { name: "spares", about: "Servers that ask to join.", default: 0, range: 0..=3 },
    Parameter {
        name: "updates",
        about: "Updates, each from a separate client.",
        default: 2,
        range: 0..=8,
    },
    Parameter {
        name: "queries",
        about: "Sequential queries by one client.",
        default: 1,
        range: 0..=8,
    },
    Parameter {
        name: "suspicions",
        about: "The number of times that the view service suspects a server, rightly or not.",
        default: 0,
        range: 0..=8,
    },
    Parameter {
        name: "repeats",
        about: "Retransmissions of messages that may be lost.",
        default: 0,
        range: 0..=8,
    },
    Parameter { name: "crashes", about: "Servers that crash.", default: 0, range: 0..=8 },
    Parameter { name: "restarts", about: "Servers that restart.", default: 0, range: 0..=8 },
    Parameter { name: "duplicates", about: "Duplicated messages.", default: 0, range: 0..=5 },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "small",
        about: "One backup, two updates and a query, without suspicions.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "failover",
        about: "The view service suspects a server, rightly or not, and the backup takes over.",
        engine: Engine::Explore,
        settings: &[("suspicions", 1), ("queries", 2)],
    },
    ScenarioInfo {
        name: "failover-two",
        about: "Two backups, and one server that is suspected.",
        engine: Engine::Explore,
        settings: &[("backups", 2), ("suspicions", 1)],
    },
    ScenarioInfo {
        name: "semi",
        about: "Two backups, of which the primary waits for the first.",
        engine: Engine::Explore,
        settings: &[("mode", 1), ("backups", 2), ("suspicions", 1)],
    },
    ScenarioInfo {
        name: "async",
        about: "The primary answers at once, so acknowledged updates may be lost.",
        engine: Engine::Explore,
        settings: &[("mode", 2), ("backups", 2), ("suspicions", 1)],
    },
    ScenarioInfo {
        name: "join",
        about: "A new backup receives the history during updates; then the primary is suspected.",
        engine: Engine::Explore,
        settings: &[("backups", 0), ("spares", 1), ("suspicions", 1)],
    },
    ScenarioInfo {
        name: "join-two",
        about: "A second backup receives the history, and two servers are suspected.",
        engine: Engine::Explore,
        settings: &[("spares", 1), ("suspicions", 2), ("updates", 1)],
    },
    ScenarioInfo {
        name: "copies",
        about: "A message arrives twice, and a server is suspected.",
        engine: Engine::Explore,
        settings: &[("suspicions", 1), ("duplicates", 1), ("queries", 2)],
    },
    ScenarioInfo {
        name: "return",
        about: "A server crashes and restarts, and lost messages may be resent.",
        engine: Engine::Explore,
        settings: &[
            ("updates", 1),
            ("suspicions", 1),
            ("crashes", 1),
            ("restarts", 1),
            ("repeats", 1),
        ],
    },
    ScenarioInfo {
        name: "reboot",
        about: "A server crashes and restarts before it is suspected, and the system recovers.",
        engine: Engine::Explore,
        settings: &[("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Two backups, two suspicions, and a server that rejoins as a backup.",
        engine: Engine::ExploreDeep,
        settings: &[("backups", 2), ("suspicions", 2), ("repeats", 1)],
    },
    ScenarioInfo {
        name: "deep-semi",
        about: "Like `deep`, but the primary waits only for the first backup.",
        engine: Engine::ExploreDeep,
        settings: &[("mode", 1), ("backups", 2), ("suspicions", 2), ("repeats", 1)],
    },
    ScenarioInfo {
        name: "deep-return",
        about: "Old primaries return as backups, and may take over again.",
        engine: Engine::ExploreDeep,
        settings: &[("updates", 1), ("suspicions", 3), ("repeats", 3)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three servers lose messages, are partitioned, pause, crash and restart.",
        engine: Engine::Simulate,
        settings: &[("backups", 1), ("spares", 1), ("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "storm-semi",
        about: "Like `storm`, with four servers and a primary that waits only for the first \
                backup.",
        engine: Engine::Simulate,
        settings: &[("mode", 1), ("backups", 2), ("spares", 1), ("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "storm-async",
        about: "Like `storm`, but the primary waits for no backup.",
        engine: Engine::Simulate,
        settings: &[("mode", 2), ("backups", 2), ("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "storm-mixed",
        about: "Three servers with varied clients: update-heavy, query-heavy, and some that do not \
                wait for answers.",
        engine: Engine::Simulate,
        settings: &[("backups", 1), ("spares", 1), ("crashes", 1), ("restarts", 1)],
    },
];
