//! Published crates as they are on the registry, run by splitbrain: each in a version with a fault, and
//! in one without where there is one.
//!
//! [`all`] lists them. `README.md` has a table of what was found, written by
//! `./write`.

pub mod crdts;
pub mod figures;
pub mod noraft;
pub mod omnipaxos;
pub mod raft;
pub mod raft_io;
pub mod yrs;

use splitbrain::catalog::{Ask, BugInfo, Catalog, Engine, Model, Parameter, ScenarioInfo};
use splitbrain::engine::Saved;
use splitbrain::foreign::{Progress, Replica, Shows, log_invariants, something_committed};
use splitbrain::{Outbox, Protocol, Scenario, Units};

/// The adapters by name. Their command line is `cargo run --release --features command-line`.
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

/// A crate in one version, in the systems in which it is checked.
pub struct Adapter<P: Saved> {
    /// The crate and its version: `noraft-0.7.1`.
    pub name: &'static str,
    /// What is to be found in it, in a sentence.
    pub about: &'static str,
    /// The system that is explored. There is none for nodes that cannot be copied and exchange many
    /// messages: a search cannot see that two ways lead to the same state.
    pub explored: Option<Explored<P>>,
    /// The system that is simulated.
    pub simulated: fn() -> Scenario<P>,
}

/// Which system is explored.
pub enum Explored<P: Saved> {
    /// This one, within the bounds asked for.
    Within(fn(Bounds) -> Scenario<P>),
    /// The one that is simulated: it is small enough.
    AsSimulated,
}

/// How much may happen in an exploration.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// How often servers wait too long for a leader.
    pub elections: u16,
    /// How often leaders send heartbeats.
    pub heartbeats: u16,
    /// How many commands a client asks for.
    pub commands: u16,
    /// How often servers crash, and run again.
    pub crashes: u16,
    /// Whether a server may crash between two of its writes.
    pub stops: bool,
}

impl Bounds {
    /// Three timeouts, and nothing else.
    pub const SMALL: Bounds =
        Bounds { elections: 3, heartbeats: 0, commands: 0, crashes: 0, stops: false };
}

/// Three servers that replicate a log, with all that must hold of it.
pub fn replicated_log<P>(name: &str, protocol: P, nodes: usize) -> Scenario<P>
where
    P: Protocol<State: Shows, Event = Progress>,
{
    let scenario = Scenario::new(name, protocol, nodes).goal(something_committed());
    log_invariants().into_iter().fold(scenario, Scenario::invariant)
}

/// Ends what a server of a Raft does in one step: it tells what changed, and sets its only timer. A leader's
/// sends heartbeats. The others wait for a leader, and begin anew when they have `heard` from one or voted.
pub fn go_on<P>(before: &Replica, now: &Replica, heard: bool, out: &mut Outbox<P>)
where
    P: Protocol<Timer = (), Event = Progress>,
{
    match now.leads {
        true => out.set_timer((), 50.ms()),
        false if heard || before.leads => wait_for_a_leader(out),
        false => {}
    }
    now.tell(before, out);
}

/// Lets a server wait for a leader from now on.
pub fn wait_for_a_leader<P: Protocol<Timer = ()>>(out: &mut Outbox<P>) {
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
            parameter("elections", "How often servers wait too long for a leader.", 3),
            parameter("heartbeats", "How often leaders send heartbeats.", 0),
            parameter("commands", "How many commands a client asks for.", 0),
            parameter("crashes", "How often servers crash, and run again.", 0),
            parameter("stops", "1 if a server may crash between two of its writes.", 0),
        ];
        if let Some(Explored::Within(_)) = self.explored { ALL } else { &[] }
    }
    fn scenarios(&self) -> &'static [ScenarioInfo] {
        const ALL: &[ScenarioInfo] = &[
            ScenarioInfo {
                name: EXPLORED,
                about: "Small bounds, in every order.",
                engine: Engine::Explore,
                settings: &[],
            },
            ScenarioInfo {
                name: SIMULATED,
                about: "Clients and crashes, in storms.",
                engine: Engine::Simulate,
                settings: &[],
            },
        ];
        if self.explored.is_some() { ALL } else { &ALL[1..] }
    }
    fn bugs(&self) -> &'static [BugInfo] {
        &[]
    }
    fn build(&self, ask: &Ask<'_>) -> Result<Scenario<P>, String> {
        Ok(match self.explored {
            Some(Explored::Within(explored)) if ask.scenario == EXPLORED => explored(Bounds {
                elections: ask.count("elections"),
                heartbeats: ask.count("heartbeats"),
                commands: ask.count("commands"),
                crashes: ask.count("crashes"),
                stops: ask.get("stops") > 0,
            }),
            _ => (self.simulated)(),
        })
    }
}

/// Checks all of them, and prints a row of the table for each system.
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
    let (old, new) = (yrs::v0_27_1::adapter::scenario(), yrs::v0_28_2::adapter::scenario());
    figures::explore("yrs 0.27.1", "3 edits", &old);
    figures::simulate("yrs 0.27.1", &old, 1_000);
    figures::explore("yrs 0.28.2", "3 edits", &new);
    figures::simulate("yrs 0.28.2", &new, 1_000);
    figures::explore("crdts 7.3.2", "3 changes", &crdts::scenario());
    figures::simulate("raft-io 1.0.0", &raft_io::simulated(), 100_000);
    figures::simulate("raft 0.7.0", &raft::simulated(), 2_000);
    figures::simulate("omnipaxos 0.2.2", &omnipaxos::v0_2_2::adapter::simulated(), 20_000);
}
