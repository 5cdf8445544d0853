//! An embedded protocol behaves as it does alone, and its invariants apply through the outer one.

use proptest::prelude::*;
use splitbrain::engine::{Embeds, InFlightRef, World};
use splitbrain::explore::{Exploration, Limits};
use splitbrain::internal::client_scripts;
use splitbrain::settings::{TimerRule, Timers};
use splitbrain::simulate::Campaign;
use splitbrain::{Act, Invariant, Links, NodeId, Outbox, Protocol, Scenario, Step, Units};
use splitbrain::{InvariantKind, data};
use test_support::engine::{run_campaign, run_search};
use test_support::golden::pin_panic;
use test_support::protocols::table::{Table, claims, scenarios, with_sink};

/// A shell that runs a random protocol on the first nodes and nothing on the others.
#[data(Saved)]
struct Shell {
    table: Table,
    nodes: usize,
}

/// A message, timer, input or event of the inner protocol.
#[data(Copy, Saved)]
struct Inner(u8);

/// The state of a node.
#[data(Copy)]
enum State {
    Inside(u8),
    Outside,
}

impl Shell {
    /// Runs an inner handler, and forwards its events.
    fn run<T>(
        &self,
        out: &mut Outbox<Self>,
        handler: impl FnOnce(&Table, &mut Outbox<Table>) -> T,
    ) -> T {
        let (result, events) = out.embed(self.nodes, |inner| handler(&self.table, inner));
        events.into_iter().for_each(|event| out.emit(Inner(event)));
        result
    }
}

impl State {
    fn inside(&mut self) -> &mut u8 {
        match self {
            State::Inside(state) => state,
            State::Outside => unreachable!("nothing happens outside"),
        }
    }
}

impl Protocol for Shell {
    type State = State;
    type Message = Inner;
    type Timer = Inner;
    type Input = Inner;
    type Event = Inner;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me().index() < self.nodes {
            State::Inside(self.run(out, |table, inner| table.start(inner)))
        } else {
            State::Outside
        }
    }

    fn on_message(&self, state: &mut State, from: NodeId, message: Inner, out: &mut Outbox<Self>) {
        self.run(out, |table, inner| table.on_message(state.inside(), from, message.0, inner));
    }

    fn on_timeout(&self, state: &mut State, timer: Inner, out: &mut Outbox<Self>) {
        self.run(out, |table, inner| table.on_timeout(state.inside(), timer.0, inner));
    }

    fn on_input(&self, state: &mut State, input: Inner, out: &mut Outbox<Self>) {
        self.run(out, |table, inner| table.on_input(state.inside(), input.0, inner));
    }

    fn accepts(&self, me: NodeId, state: &State, input: &Inner) -> bool {
        matches!(state, State::Inside(state) if self.table.accepts(me, state, &input.0))
    }

    fn defers(&self, me: NodeId, state: &State, from: NodeId, message: &Inner) -> bool {
        matches!(state, State::Inside(state) if self.table.defers(me, state, from, &message.0))
    }

    fn ignores(&self, me: NodeId, state: &State, from: NodeId, message: &Inner) -> bool {
        matches!(state, State::Inside(state) if self.table.ignores(me, state, from, &message.0))
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let mut crashed = *crashed;
        State::Inside(self.run(out, |table, inner| table.restart(crashed.inside(), inner)))
    }
}

impl Embeds<Table> for Shell {
    fn inner(&self) -> &Table {
        &self.table
    }
    fn message_of(inner: u8) -> Inner {
        Inner(inner)
    }
    fn timer_of(inner: u8) -> Inner {
        Inner(inner)
    }
    fn state_in(outer: &State) -> Option<&u8> {
        match outer {
            State::Inside(state) => Some(state),
            State::Outside => None,
        }
    }
    fn timer_in(outer: &Inner) -> Option<u8> {
        Some(outer.0)
    }
    fn event_in(outer: &Inner) -> Option<&u8> {
        Some(&outer.0)
    }
    fn input_in(outer: &Inner) -> Option<&u8> {
        Some(&outer.0)
    }
}

/// Returns the number of messages in flight.
fn in_flight<P: Protocol>(world: &World<P>) -> usize {
    world.mail.iter().map(|mailbox| mailbox.envelopes().len()).sum()
}

/// Wraps a scenario in a shell, and adds `outside` nodes that have no clocks and do not crash.
/// Invariants of the global state cannot be embedded and are dropped.
fn wrap(bare: &Scenario<Table>, outside: usize) -> Scenario<Shell> {
    let shell = Shell { table: bare.protocol.clone(), nodes: bare.nodes };
    let mut scenario = Scenario::new("random", shell, bare.nodes + outside)
        .links(bare.links)
        .faults(bare.faults)
        .clocks(bare.clocks.clone())
        .may_crash((0..bare.nodes).map(NodeId::at))
        .constraint("at most 3 messages in flight", |_, world| in_flight(world) <= 3);
    for (number, rule) in (0..).zip(&bare.timers) {
        let name = rule.name.clone();
        let of = Timers::Exactly(Inner(number));
        let firing = rule.firing.clone();
        scenario.timers.push(TimerRule { name, of, firing });
    }
    for script in client_scripts(bare) {
        let inputs = script.iter().map(|&(to, input)| (to, Inner(input)));
        scenario = scenario.client(inputs);
    }
    if bare.links != Links::Set {
        let awaits = |me: NodeId, flight: &InFlightRef<'_, Shell>| {
            flight.to == me && *flight.message == Inner(2)
        };
        scenario = scenario.timers_wait_for("timer 2 waits", |timer| *timer == Inner(2), awaits);
    }
    let embed = |invariant: &Invariant<Table>| invariant.clone().seen_through();
    scenario.invariants = bare.invariants.iter().map(embed).collect();
    scenario.goals = bare.goals.iter().map(|goal| goal.clone().seen_through()).collect();
    scenario
}

/// Unwraps a step.
fn unwrap_step(step: &Step<Shell>) -> Step<Table> {
    let act = match &step.act {
        Act::Deliver { from, message } => Act::Deliver { from: *from, message: message.0 },
        Act::Drop { from, message } => Act::Drop { from: *from, message: message.0 },
        Act::Duplicate { from, message } => Act::Duplicate { from: *from, message: message.0 },
        Act::Timeout(timer) => Act::Timeout(timer.0),
        Act::Input { client, input } => Act::Input { client: *client, input: input.0 },
        Act::Tick => Act::Tick,
        Act::Crash => Act::Crash,
        Act::Restart => Act::Restart,
        Act::Wiped => Act::Wiped,
    };
    Step { node: step.node, act, choices: step.choices.clone() }
}

fn explored<P: Protocol>(scenario: &Scenario<P>) -> Exploration<P> {
    let limits = Limits { all_invariants: true, states: Some(2_000), ..Limits::default() };
    run_search(scenario, &limits)
}

/// Describes an exploration, without its traces.
fn summary<P: Protocol>(found: &Exploration<P>) -> String {
    let violations: Vec<_> = found.found.iter().map(|one| (&one.invariant, &one.reason)).collect();
    let counts = (found.states, found.transitions, &found.levels, found.quiet, found.exhausted);
    format!("{counts:?} {violations:?} {:?} {:?}", found.goals, found.cut)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 100, failure_persistence: None, ..ProptestConfig::default()
    })]

    #[test]
    fn an_embedded_protocol_is_explored_like_the_bare_one(
        bare in scenarios(),
        outside in 0..=1_usize,
        ignored in prop_oneof![Just(None), claims(true).prop_map(Some)],
    ) {
        let mut bare = bare;
        if let Some(ignored) = ignored {
            bare.protocol = Table { ignored, ..with_sink(bare.protocol) };
        }
        bare.invariants.retain(|invariant| invariant.kind() != InvariantKind::World);
        let shell = wrap(&bare, outside);
        let (bare, shell) = (explored(&bare), explored(&shell));
        prop_assert_eq!(summary(&bare), summary(&shell));
        for (one, other) in bare.found.iter().zip(&shell.found) {
            let steps: Vec<Step<Table>> = other.trace.iter().map(unwrap_step).collect();
            prop_assert_eq!(&one.trace, &steps, "{}", one.invariant);
        }
    }

    #[test]
    fn an_embedded_protocol_is_simulated_like_the_bare_one(bare in scenarios(), seed: u64) {
        let mut bare = bare;
        bare.invariants.retain(|invariant| invariant.kind() != InvariantKind::World);
        // Answering duplicated messages would multiply them too quickly.
        let table = &mut bare.protocol;
        for effect in table.messages.iter_mut().flat_map(|rule| &mut rule.effects) {
            effect.sends.clear();
        }
        let campaign = Campaign::new(2, seed);
        let mut shell = wrap(&bare, 0);
        let config = shell.simulation_config().clone().lasts(300.ms(), 100.ms());
        shell = shell.simulation(config);
        let config = bare.simulation_config().clone().lasts(300.ms(), 100.ms());
        bare = bare.simulation(config);
        let shell = run_campaign(&shell, &campaign);
        let bare = run_campaign(&bare, &campaign);
        prop_assert_eq!(bare.failures, shell.failures);
        prop_assert_eq!(bare.goals, shell.goals);
        prop_assert_eq!(bare.lasted, shell.lasted);
        prop_assert_eq!(format!("{:?}", bare.tally), format!("{:?}", shell.tally));
        if let (Some(one), Some(other)) = (bare.failure, shell.failure) {
            let steps: Vec<Step<Table>> = other.trace.iter().map(unwrap_step).collect();
            prop_assert_eq!(&one.violation.reason, &other.violation.reason);
            prop_assert_eq!(&one.trace, &steps);
            prop_assert_eq!(one.replays, other.replays);
        }
    }
}

#[test]
fn invariants_of_the_global_state_cannot_be_embedded() {
    let invariant: Invariant<Table> =
        Invariant::world("mail", "Any message in flight is allowed.", |_, _| Ok(()));
    pin_panic(|| invariant.seen_through::<Shell>());
}
