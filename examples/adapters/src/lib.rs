//! Adapters that run unmodified published crates under splitbrain, where possible in both a buggy
//! and a fixed version.
//!
//! [`all`] lists them. `./write` regenerates the results table in `README.md`.

pub mod crdts;
pub mod figures;
pub mod noraft;
pub mod omnipaxos;
pub mod raft;
pub mod raft_io;
pub mod viewstamped;
pub mod yrs;

use splitbrain::adapters::{AsReplica, Replica, ReplicaEvent, log_invariants, something_committed};
use splitbrain::catalog::{
    BugInfo, Catalog, Engine, Model, Parameter, ScenarioInfo, ScenarioRequest,
};
use splitbrain::engine::Saved;
use splitbrain::{Outbox, Protocol, Scenario, Units};

/// Returns the catalog of adapters, for `cargo run --release --features command-line`.
pub fn all() -> Catalog {
    Catalog::new()
        .with(noraft::v0_4_0::ADAPTER)
        .with(noraft::v0_7_1::ADAPTER)
        .with(yrs::v0_27_1::ADAPTER)
        .with(yrs::v0_28_2::ADAPTER)
        .with(crdts::ADAPTER)
        .with(raft_io::ADAPTER)
        .with(raft::ADAPTER)
        .with(omnipaxos::v0_2_2::ADAPTER)
}

/// One version of a crate, and the scenarios that check it.
pub struct Adapter<P: Saved> {
    /// The crate and its version: `noraft-0.7.1`.
    pub name: &'static str,
    /// A one-sentence summary of the findings.
    pub about: &'static str,
    /// The scenario to explore. It is `None` for nodes that cannot be cloned and exchange many
    /// messages, because the search cannot detect that two paths reach the same state.
    pub explored: Option<Explored<P>>,
    /// The scenario to simulate.
    pub simulated: fn() -> Scenario<P>,
}

/// The scenario to explore.
pub enum Explored<P: Saved> {
    /// A scenario that is built from the given bounds.
    Within(fn(Bounds) -> Scenario<P>),
    /// The simulated scenario, which is small enough to explore.
    AsSimulated,
}

/// The bounds of an exploration.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The number of election timeouts.
    pub elections: u16,
    /// The number of heartbeat timeouts.
    pub heartbeats: u16,
    /// The number of client commands.
    pub commands: u16,
    /// The number of crashes, and of restarts.
    pub crashes: u16,
    /// Whether a server may crash between two of its writes.
    pub stops: bool,
}

impl Bounds {
    /// Three election timeouts, and no heartbeats, commands or crashes.
    pub const SMALL: Bounds =
        Bounds { elections: 3, heartbeats: 0, commands: 0, crashes: 0, stops: false };
}

/// Returns a scenario with the invariants and the goal of a replicated log.
pub fn replicated_log<P>(name: &str, protocol: P, nodes: usize) -> Scenario<P>
where
    P: Protocol<State: AsReplica, Event = ReplicaEvent>,
{
    let scenario = Scenario::new(name, protocol, nodes).goal(something_committed());
    log_invariants().into_iter().fold(scenario, Scenario::invariant)
}

/// Finishes a step of a Raft server: emits its progress and sets its only timer. A leader sets the
/// heartbeat timer. Other servers reset the election timer if they stepped down, or if `resets_timer` says
/// that they heard from a leader or granted a vote.
pub fn finish_step<P>(before: &Replica, now: &Replica, resets_timer: bool, out: &mut Outbox<P>)
where
    P: Protocol<Timer = (), Event = ReplicaEvent>,
{
    match now.leads {
        true => out.set_timer((), 50.ms()),
        false if resets_timer || before.leads => reset_election_timer(out),
        false => {}
    }
    now.emit_changes(before, out);
}

/// Resets the server's election timer.
pub fn reset_election_timer<P: Protocol<Timer = ()>>(out: &mut Outbox<P>) {
    out.set_timer((), 150.ms()..300.ms());
}

const EXPLORED: &str = "explored";
const SIMULATED: &str = "simulated";

const fn parameter(name: &'static str, about: &'static str, default: u64) -> Parameter {
    Parameter { name, about, default, range: 0..=9 }
}

impl<P: Saved> Model for Adapter<P> {
    type Protocol = P;

    fn name(&self) -> &'static str {
        self.name
    }
    fn about(&self) -> &'static str {
        self.about
    }
    fn source(&self) -> &'static str {
        "crates.io"
    }
    fn not_modelled(&self) -> &'static [&'static str] {
        &[]
    }
    fn parameters(&self) -> &'static [Parameter] {
        const ALL: &[Parameter] = &[
            parameter("elections", "The number of election timeouts.", 3),
            parameter("heartbeats", "The number of heartbeat timeouts.", 0),
            parameter("commands", "The number of client commands.", 0),
            parameter("crashes", "The number of crashes and restarts.", 0),
            parameter("stops", "1 if a server may crash between two of its writes.", 0),
        ];
        if let Some(Explored::Within(_)) = self.explored { ALL } else { &[] }
    }
    fn scenarios(&self) -> &'static [ScenarioInfo] {
        const ALL: &[ScenarioInfo] = &[
            ScenarioInfo {
                name: EXPLORED,
                about: "Every schedule within small bounds.",
                engine: Engine::Explore,
                settings: &[],
            },
            ScenarioInfo {
                name: SIMULATED,
                about: "Clients, crashes and other random faults.",
                engine: Engine::Simulate,
                settings: &[],
            },
        ];
        if self.explored.is_some() { ALL } else { &ALL[1..] }
    }
    fn bugs(&self) -> &'static [BugInfo] {
        &[]
    }
    fn build(&self, request: &ScenarioRequest<'_>) -> Result<Scenario<P>, String> {
        Ok(match self.explored {
            Some(Explored::Within(explored)) if request.scenario == EXPLORED => explored(Bounds {
                elections: request.count("elections"),
                heartbeats: request.count("heartbeats"),
                commands: request.count("commands"),
                crashes: request.count("crashes"),
                stops: request.get("stops") > 0,
            }),
            _ => (self.simulated)(),
        })
    }
}

/// Checks every adapter, and prints a row of the results table for each scenario.
pub fn write_rows() {
    let crash = Bounds { crashes: 1, ..Bounds::SMALL };
    let command = Bounds { elections: 2, crashes: 1, commands: 1, ..Bounds::SMALL };
    let scopes = [
        ("3 timeouts", Bounds::SMALL),
        ("3 timeouts, 1 crash", crash),
        (
            "2 timeouts, 1 command, 1 crash between any two writes",
            Bounds { stops: true, ..command },
        ),
    ];
    figures::explore("noraft 0.4.0", scopes[0].0, &noraft::v0_4_0::adapter::explored(scopes[0].1));
    figures::simulate("noraft 0.4.0", &noraft::v0_4_0::adapter::simulated(), 1_000);
    for (bounds, scope) in scopes {
        figures::explore("noraft 0.7.1", bounds, &noraft::v0_7_1::adapter::explored(scope));
    }
    figures::simulate("noraft 0.7.1", &noraft::v0_7_1::adapter::simulated(), 1_000);
    let old = yrs::v0_27_1::adapter::scenario();
    let new = yrs::v0_28_2::adapter::scenario();
    figures::explore("yrs 0.27.1", "3 edits", &old);
    figures::simulate("yrs 0.27.1", &old, 1_000);
    figures::explore("yrs 0.28.2", "3 edits", &new);
    figures::simulate("yrs 0.28.2", &new, 1_000);
    figures::explore("crdts 7.3.2", "3 changes", &crdts::scenario());
    figures::simulate("raft-io 1.0.0", &raft_io::simulated(), 100_000);
    figures::simulate("raft 0.7.0", &raft::simulated(), 2_000);
    figures::simulate("omnipaxos 0.2.2", &omnipaxos::v0_2_2::adapter::simulated(), 20_000);
}
