//! A lock server, and clients that ask it for the right to enter a room.
//!
//! A client asks, waits for the grant, enters, and reports when it is done. The server keeps the
//! holder and the queue of waiting clients on disk.
//!
//! Not modelled: a client that never leaves, and duplicated messages.

use splitbrain::catalog::{BugInfo, Engine, Model, Parameter, ScenarioInfo, ScenarioRequest};
use splitbrain::invariants::MutualExclusion;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    ClientId, Faults, Goal, Invariant, InvariantResult, NodeId, Nothing, Observed, Outbox,
    Protocol, Scenario, To, Units, data,
};

/// A deliberate bug.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Bug {
    /// The server grants the lock while it is held.
    AlwaysGrants,
    /// The server forgets the holder in a crash.
    ForgetsHolder,
}

/// The lock.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Lock {
    /// The number of clients.
    clients: u8,
    /// The enabled bug, if any.
    bug: Option<Bug>,
}

/// The state of a node.
#[data]
pub enum State {
    /// The server.
    Server {
        /// The client that holds the lock.
        holder: Option<NodeId>,
        /// The waiting clients, in order.
        waiting: Vec<NodeId>,
    },
    /// A client.
    Client(Place),
}

/// Where a client is.
#[data(Copy)]
pub enum Place {
    /// Outside, and not waiting.
    Outside,
    /// Waiting for the grant.
    Waiting,
    /// Inside.
    Inside,
}

/// The messages between clients and the server.
#[data(Saved)]
pub enum Message {
    /// Requests the lock.
    Ask,
    /// Grants the lock.
    Grant,
    /// Releases the lock.
    Done,
}

/// The requests that a client accepts.
#[data(Saved)]
pub enum Input {
    /// Enter.
    Enter,
    /// Leave.
    Leave,
}

/// The events that a client emits.
#[data]
pub enum Event {
    /// The client has entered.
    Entered,
    /// The client has left.
    Left,
}

const SERVER: NodeId = NodeId(0);

impl Protocol for Lock {
    type State = State;
    type Message = Message;
    type Timer = Nothing;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        match out.me() {
            SERVER => State::Server { holder: None, waiting: Vec::new() },
            _ => State::Client(Place::Outside),
        }
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match (&mut *state, message) {
            (State::Server { holder, waiting }, Message::Ask) => {
                let held = holder.is_some();
                let bug = held && self.bug == Some(Bug::AlwaysGrants);
                if bug {
                    out.mark("always-grants");
                }
                if held && !bug {
                    waiting.push(from);
                } else {
                    *holder = Some(from);
                    out.send(from, Message::Grant);
                }
            }
            (State::Server { holder, waiting }, Message::Done) => {
                *holder = (!waiting.is_empty()).then(|| waiting.remove(0));
                if let Some(next) = *holder {
                    out.send(next, Message::Grant);
                }
            }
            (State::Client(place @ Place::Waiting), Message::Grant) => {
                *place = Place::Inside;
                out.emit(Event::Entered);
            }
            // Only a bug causes a grant that nobody is waiting for.
            (State::Client(Place::Outside | Place::Inside), Message::Grant) => {}
            (State::Server { .. }, Message::Grant) => unreachable!("only the server grants"),
            (State::Client(_), Message::Ask | Message::Done) => {
                unreachable!("only the server is asked")
            }
        }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        let State::Client(place) = state else { unreachable!("only clients are asked") };
        match input {
            Input::Enter => {
                *place = Place::Waiting;
                out.send(SERVER, Message::Ask);
            }
            Input::Leave => {
                *place = Place::Outside;
                out.emit(Event::Left);
                out.send(SERVER, Message::Done);
            }
        }
    }

    fn accepts(&self, _: NodeId, state: &State, input: &Input) -> bool {
        let expected = match input {
            Input::Enter => Place::Outside,
            Input::Leave => Place::Inside,
        };
        *state == State::Client(expected)
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        match crashed {
            State::Server { .. } if self.bug == Some(Bug::ForgetsHolder) => {
                out.mark("forgets-holder");
                State::Server { holder: None, waiting: Vec::new() }
            }
            State::Server { .. } | State::Client(_) => crashed.clone(),
        }
    }
}

fn one_inside(
    room: &mut MutualExclusion<(), NodeId>,
    observed: &Observed<'_, Lock>,
) -> InvariantResult {
    match observed {
        Observed::Event { node, event: Event::Entered, .. } => room.enter((), *node),
        Observed::Event { node, event: Event::Left, .. } => room.leave((), *node),
        Observed::Input { .. } | Observed::Crash { .. } | Observed::Restart { .. } => Ok(()),
    }
}

/// Returns a client's next request. Clients alternate between entering and leaving.
fn request(lock: &Lock, client: ClientId, number: u32) -> Option<(To, Input)> {
    let input = if number.is_multiple_of(2) { Input::Enter } else { Input::Leave };
    (client.0 < lock.clients).then_some((To::Node(NodeId(client.0 + 1)), input))
}

/// The catalog entry of the lock.
pub struct LockModel;

impl Model for LockModel {
    type Protocol = Lock;

    fn name(&self) -> &'static str {
        "toy"
    }

    fn about(&self) -> &'static str {
        "A lock server that lets one client at a time into a room."
    }

    fn source(&self) -> &'static str {
        "An example of how to write a model."
    }

    fn not_modelled(&self) -> &'static [&'static str] {
        &["Clients that never leave.", "Messages that arrive twice."]
    }

    fn parameters(&self) -> &'static [Parameter] {
        &[
            Parameter { name: "clients", about: "Clients.", default: 2, range: 1..=3 },
            Parameter {
                name: "crashes",
                about: "Crashes of the server, and as many restarts.",
                default: 0,
                range: 0..=2,
            },
            Parameter {
                name: "progress",
                about: "Whether someone must enter when a storm is over. Who asked in vain never does.",
                default: 0,
                range: 0..=1,
            },
        ]
    }

    fn scenarios(&self) -> &'static [ScenarioInfo] {
        &[
            ScenarioInfo {
                name: "small",
                about: "Two clients enter and leave once.",
                engine: Engine::Explore,
                settings: &[],
            },
            ScenarioInfo {
                name: "large",
                about: "Three clients enter and leave, and the server crashes.",
                engine: Engine::ExploreDeep,
                settings: &[("clients", 3), ("crashes", 1)],
            },
            ScenarioInfo {
                name: "storm",
                about: "Clients come and go while messages are lost and the server crashes.",
                engine: Engine::Simulate,
                settings: &[],
            },
        ]
    }

    fn bugs(&self) -> &'static [BugInfo] {
        &[
            BugInfo {
                name: "always-grants",
                about: "The server grants what it has granted already.",
                source: "Made up.",
                invariant: "one-inside",
                explored: ("small", &[]),
                simulated: ("storm", &[]),
            },
            BugInfo {
                name: "forgets-holder",
                about: "The server forgets in a crash who is inside.",
                source: "Made up.",
                invariant: "one-inside",
                explored: ("small", &[("crashes", 1)]),
                simulated: ("storm", &[]),
            },
        ]
    }

    fn build(&self, scenario_request: &ScenarioRequest<'_>) -> Result<Scenario<Lock>, String> {
        let clients = scenario_request.count("clients");
        let crashes = scenario_request.count("crashes");
        if clients == 3 && crashes == 2 {
            return Err("3 clients and 2 crashes are more than a toy explores: take fewer of \
                        either"
                .to_string());
        }
        let bug = scenario_request.bug.map(|name| match name {
            "always-grants" => Bug::AlwaysGrants,
            _ => Bug::ForgetsHolder,
        });
        let lock = Lock { clients: clients as u8, bug };
        let names = &["server", "alice", "bob", "carol"][..=usize::from(clients)];
        let faults = Faults { crashes, restarts: crashes, ..Faults::NONE };
        let kinds = FaultKinds { crashes: true, loss: true, ..FaultKinds::NONE };
        let monitor = MutualExclusion::<(), NodeId>::new();
        let entered =
            |name| Goal::event(name, "A client enters.", |event| matches!(event, Event::Entered));
        let mut scenario = Scenario::new("toy", lock, usize::from(clients) + 1)
            .names(names)
            .faults(faults)
            .may_crash([SERVER])
            .invariant(Invariant::history(
                "one-inside",
                "At most one client is inside.",
                monitor,
                one_inside,
            ))
            .goal(entered("entered"))
            .goal(Goal::event("left", "A client leaves.", |event| matches!(event, Event::Left)))
            .simulation(
                SimulationConfig::default()
                    .lasts(10.s(), 1.s())
                    .fault_kinds(kinds)
                    .clients(3, request),
            );
        if scenario_request.get("progress") == 1 {
            let config = scenario.simulation_config().clone().progress(entered("enters-again"));
            scenario = scenario.simulation(config);
        }
        for client in 1..=clients as u8 {
            let to = To::Node(NodeId(client));
            scenario = scenario.client([(to, Input::Enter), (to, Input::Leave)]);
        }
        Ok(scenario)
    }
}
