//! The random protocols of `tables`, with the features that the brute-force search does not model.

use splitbrain::connections::WithConnections;
use splitbrain::engine::{Saved, walk};
use splitbrain::play::{Label, StateView};
use splitbrain::properties::Tracker;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{Answered, MinAvailable, SimulationConfig};
use splitbrain::{
    ClientId, Faults, Invariant, InvariantResult, Links, NodeId, Nodes, Obligations, Observed,
    Outbox, Protocol, RecoveryConfig, Scenario, Span, Step, Terms, To, Units, data,
};
use test_support::engine::require;
use test_support::random::Rng;

use super::tables::{Case, Property, TIMEOUT, Tables};

/// The name of the liveness property.
pub const PROPERTY: &str = "well";
/// The number of bits in [`Ring::good`].
pub const VIEWS: usize = 64;
/// The role that the failure detector watches.
const WATCHED: usize = 1;

/// A ring whose nodes follow random tables. The index of a node's table is its *role*.
#[data(Saved)]
pub struct Ring {
    pub tables: Tables,
    /// The bug switch. For a predicate, it has a bit for each combination of modes that is good. For
    /// `responds`, it has one for each rule that answers.
    pub good: u64,
    /// By role: every how many timeouts it follows its table. In between, it only sets its timer.
    pub periods: Vec<u8>,
    /// The mode after a first restart, and after any later one.
    pub restart_modes: [u8; 2],
    /// If nodes have terms: the least and the greatest term whose messages they discard.
    pub discarded_terms: Option<(u32, u32)>,
    /// Whether the last role sometimes triples its delay.
    pub jitter: Option<Jitter>,
    /// Whether role 0 has a watchdog: a longer timer, which it sets and cancels with its own, and which
    /// puts it in mode 2.
    pub has_watchdog: bool,
    /// Whether message 1 has no effect after a node's first restart and before its second.
    pub is_deaf_once: bool,
    /// Whether a timeout that sends nothing closes the connection to the next node.
    pub closes: bool,
    /// Whether the first client waits for an answer before its second request.
    pub has_waiting_client: bool,

    // The remaining fields do not change what the ring does.
    /// The node with role 0.
    pub first: usize,
    /// The period in milliseconds of an extra node, which only ticks.
    pub ticker: Option<u64>,
    /// The limit of a counter of timeouts that nothing reads.
    pub counter_limit: u32,
    pub declares_terms: bool,
    /// Whether `ignores` names the messages of `is_deaf_once`. That is wrong without that field, and
    /// if a node restarts twice.
    pub declares_obsolete: bool,
}

#[data(Saved, Copy)]
pub enum Jitter {
    Chosen,
    Sampled,
}

#[data(Saved, Copy)]
pub enum Timer {
    Own,
    Watchdog,
}

#[data(Default)]
pub struct State {
    mode: u8,
    phase: u8,
    restarts: usize,
    term: u32,
    counter: u32,
}

/// A request acts as message 0, and a report as message 1.
#[data(Saved, Copy)]
pub struct Input {
    is_report: bool,
    subject: NodeId,
}

impl Ring {
    pub fn roles(&self) -> usize {
        self.tables.rules.len()
    }

    fn node(&self, role: usize) -> NodeId {
        NodeId::at((self.first + role) % self.roles())
    }

    /// Returns the role of a node, or `None` for the ticker.
    fn role(&self, node: NodeId) -> Option<usize> {
        (0..self.roles()).find(|role| self.node(*role) == node)
    }

    pub fn check(&self, nodes: &Nodes<Ring>) -> InvariantResult {
        let view = (0..self.roles()).map(|role| &nodes[self.node(role).index()]);
        let view = view.fold(0, |view, node| 4 * view + if node.up { node.state.mode } else { 3 });
        require(self.good >> view & 1 == 1, "it is not")
    }

    fn set_timer(&self, mode: u8, factor: u32, out: &mut Outbox<Self>) {
        let Some(role) = self.role(out.me()) else {
            return out.set_timer(Timer::Own, self.ticker.expect("a ticker").ms());
        };
        let (least, most) = self.tables.delays[role][usize::from(mode)];
        let span = |units: u8| Span::millis(100 * u64::from(units) * u64::from(factor));
        out.set_timer(Timer::Own, span(least)..span(most));
        if self.has_watchdog && role == 0 {
            out.set_timer(Timer::Watchdog, span(most + 1));
        }
    }

    fn apply(&self, state: &mut State, trigger: usize, out: &mut Outbox<Self>) {
        let role = self.role(out.me()).expect("the ticker receives nothing");
        let mode = usize::from(state.mode);
        let rule = self.tables.rules[role][mode][trigger];
        state.mode = rule.state;
        if let Some(kind) = rule.sends {
            out.send(self.node(role + 1), (kind, state.term));
        } else if self.closes && trigger == TIMEOUT {
            out.close(self.node(role + 1));
        }
        match (rule.sets, self.jitter.filter(|_| role + 1 == self.roles())) {
            (Some(true), Some(Jitter::Chosen)) => {
                self.set_timer(state.mode, 1 + 2 * out.choose(2), out)
            }
            (Some(true), Some(Jitter::Sampled)) => {
                self.set_timer(state.mode, 1 + 2 * out.sample(2), out)
            }
            (Some(true), None) => self.set_timer(state.mode, 1, out),
            (Some(false), _) => {
                [Timer::Own, Timer::Watchdog].into_iter().for_each(|it| out.cancel_timer(it))
            }
            (None, _) if trigger == TIMEOUT => out.cancel_timer(Timer::Watchdog),
            (None, _) => {}
        }
        if self.good >> (9 * role + 3 * mode + trigger) & 1 == 1 {
            out.emit(());
        }
    }
}

impl Protocol for Ring {
    type State = State;
    /// A kind and a term.
    type Message = (u8, u32);
    type Timer = Timer;
    type Input = Input;
    /// An answer.
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> State {
        self.set_timer(0, 1, out);
        let has_term = self.discarded_terms.is_some() && out.me() == self.node(0);
        State { term: has_term.into(), ..State::default() }
    }

    /// The descriptions leave out much, so that different states and messages look alike.
    fn describe_state(&self, state: &State, view: &mut StateView) {
        if self.role(view.me()).is_some() {
            view.role(if state.mode == 0 { "Resting" } else { "Active" });
            view.optional("restarts", state.restarts);
        }
    }

    fn describe_message(&self, _: &(u8, u32)) -> Option<Label> {
        Some(Label::new("Signal"))
    }

    fn describe_input(&self, input: &Input) -> Option<Label> {
        input.is_report.then(|| Label::new("Report").source("the failure detector"))
    }

    fn describe_event(&self, (): &()) -> Option<Label> {
        Some(Label::hidden())
    }

    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        let restarts = 2.min(crashed.restarts + 1);
        let mode = self.restart_modes[restarts - 1];
        self.set_timer(mode, 1, out);
        State { mode, restarts, term: crashed.term, ..State::default() }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        self.apply(state, input.is_report.into(), out);
    }

    fn on_message(
        &self,
        state: &mut State,
        _: NodeId,
        (kind, term): (u8, u32),
        out: &mut Outbox<Self>,
    ) {
        let is_discarded =
            self.discarded_terms.is_some_and(|(min, max)| (min..=max).contains(&term));
        let is_deaf = self.is_deaf_once && state.restarts == 1 && kind == 1;
        if !is_discarded && !is_deaf {
            self.apply(state, kind.into(), out);
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        if timer == Timer::Watchdog {
            return state.mode = 2;
        }
        let Some(role) = self.role(out.me()) else { return self.set_timer(0, 1, out) };
        state.counter = self.counter_limit.min(state.counter + u32::from(role == 0));
        state.phase = (state.phase + 1) % self.periods[role];
        if state.phase > 0 {
            return self.set_timer(state.mode, 1, out);
        }
        state.term += u32::from(state.term > 0);
        self.apply(state, TIMEOUT, out);
    }

    fn on_disconnect(&self, state: &mut State, _: NodeId, out: &mut Outbox<Self>) {
        self.apply(state, 1, out);
    }

    fn ignores(&self, _: NodeId, state: &State, _: NodeId, (kind, _): &(u8, u32)) -> bool {
        self.declares_obsolete && state.restarts == 1 && *kind == 1
    }

    fn awaited_answers(&self) -> Option<Answered<Self>> {
        self.has_waiting_client.then_some(|()| Some((ClientId(0), 0)))
    }

    fn terms_in_state(&self, state: &mut State, terms: &mut Terms<'_>) {
        if self.declares_terms {
            terms.current(&mut state.term);
        }
    }

    fn terms_in_message(&self, (_, term): &mut (u8, u32), terms: &mut Terms<'_>) {
        if self.declares_terms {
            terms.current(term);
        }
    }
}

/// A ring on plain links, or on connections.
pub trait Network: Saved<Input = Input, Event = ()> {
    const HAS_CONNECTIONS: bool;
    fn wrap(scenario: Scenario<Ring>, resets: u16, is_tcp: bool) -> Scenario<Self>;
}

impl Network for Ring {
    const HAS_CONNECTIONS: bool = false;
    fn wrap(scenario: Scenario<Ring>, _: u16, _: bool) -> Scenario<Ring> {
        scenario
    }
}

impl Network for WithConnections<Ring> {
    const HAS_CONNECTIONS: bool = true;
    fn wrap(scenario: Scenario<Ring>, resets: u16, is_tcp: bool) -> Scenario<Self> {
        if is_tcp { scenario.with_tcp(resets) } else { scenario.with_connections(resets) }
    }
}

/// A ring, and the settings of its scenario.
#[derive(Clone, Debug)]
pub struct System<N: Network> {
    pub ring: Ring,
    pub property: Property,
    pub config: RecoveryConfig,
    pub despite_loss: bool,
    pub cuts: u8,
    pub resets: u16,
    /// Whether connections have the rules of `with_tcp`.
    pub is_tcp: bool,
    pub links: Links,
    pub faults: Faults,
    /// The role that may stay down.
    pub stays_down: Option<usize>,
    pub timeouts: u16,
    pub requests: usize,
    pub has_detector: bool,
    /// The role that requests name as their subject. The guard admits them in any case.
    pub request_subject: usize,
    pub has_constraint: bool,
    /// Whether it has another guard and another constraint, which rule nothing out.
    pub has_idle_rules: bool,
    pub timers_wait: bool,
    pub lost_only_when_down: bool,
    /// Whether a simulation must keep every node available, so that it can inject no crash.
    pub keeps_all: bool,
    pub has_true_invariant: bool,
    pub prefix: Vec<Step<N>>,
}

impl<N: Network> System<N> {
    /// Returns a random system in which every view is good.
    pub fn new(number: u32, random: &mut Rng) -> Self {
        let mut tables = Case::new(Property::Stabilizes, number).tables;
        // Zero delays mostly stop time, which the comparison with brute force covers.
        if !random.one_in(10) {
            let delays = tables.delays.as_flattened_mut().iter_mut();
            delays.for_each(|delay| *delay = (delay.0.max(1), delay.1.max(1)));
        }
        let has_periods = random.one_in(2);
        let period = |_| if has_periods { random.pick(&[1, 1, 2, 3]) } else { 1 };
        let periods = (0..tables.rules.len()).map(period).collect();
        let terms = [(3, u32::MAX), (4, u32::MAX), (4, 4), (1, 3), (u32::MAX, u32::MAX)];
        let ring = Ring {
            tables,
            good: u64::MAX,
            periods,
            restart_modes: [random.pick(&[0, 0, 1]), random.pick(&[0, 1, 2])],
            discarded_terms: random.one_in(4).then(|| random.pick(&terms)),
            jitter: random.one_in(5).then_some(Jitter::Chosen),
            has_watchdog: number % 6 == 5,
            is_deaf_once: random.one_in(2),
            closes: false,
            has_waiting_client: matches!(number % 8, 2 | 3),
            first: 0,
            ticker: None,
            counter_limit: 0,
            declares_terms: false,
            declares_obsolete: false,
        };
        let property = random.pick(&[Property::Recovers, Property::Responds, Property::Stabilizes]);
        let links = random.pick(&[Links::Unordered, Links::Unordered, Links::Fifo, Links::Set]);
        let (crashes, restarts) = random.pick(&[(0, 0), (0, 0), (1, 0), (1, 0), (1, 1), (2, 1)]);
        let [drops, duplicates] =
            [3, 8].map(|odds| u16::from(links != Links::Set && random.one_in(odds)));
        let mut system = System {
            ring,
            property,
            config: RecoveryConfig { overtaken: random.pick(&[1, 2, 3, 3]), timeouts: 12 },
            despite_loss: random.one_in(5),
            cuts: 0,
            resets: 0,
            is_tcp: N::HAS_CONNECTIONS && number.is_multiple_of(2),
            links,
            faults: Faults { crashes, restarts, drops, duplicates, ..Faults::NONE },
            stays_down: (number % 9 == 4).then_some(number as usize % 2),
            timeouts: random.pick(&[0, 1, 2, 3]),
            requests: random.below(2) + usize::from(property == Property::Responds),
            has_detector: crashes > 0 && random.one_in(2),
            request_subject: 0,
            has_constraint: random.one_in(6),
            has_idle_rules: number % 7 == 3,
            timers_wait: links != Links::Set && random.one_in(6),
            lost_only_when_down: random.one_in(10),
            keeps_all: random.one_in(10),
            has_true_invariant: false,
            prefix: Vec::new(),
        };
        if N::HAS_CONNECTIONS {
            system.ring.closes = random.one_in(4);
            system.resets = random.pick(&[0, 1, 1]);
            system.links = Links::Fifo;
            system.faults = Faults { crashes, restarts, ..Faults::NONE };
            (system.despite_loss, system.lost_only_when_down) = (false, false);
        }
        // The number decides, so that the cases which have failed before stay as they were.
        system.cuts = u8::from(number % 5 < 2 && system.may_cut());
        if random.one_in(8) {
            system.prefix = walk(&system.scenario(), (number.into(), 0), 2);
        }
        system
    }

    /// Returns the node that may stay down.
    pub fn named_node(&self) -> Option<NodeId> {
        self.stays_down.map(|role| self.ring.node(role))
    }

    pub fn may_cut(&self) -> bool {
        self.ring.roles() > 2 && !self.lost_only_when_down
    }

    pub fn changed(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut changed = self.clone();
        change(&mut changed);
        changed
    }

    fn invariant(&self) -> Invariant<Ring> {
        let (description, config) = ("It is.", self.config);
        let invariant = match self.property {
            Property::Recovers => Invariant::recovers(PROPERTY, description, config, Ring::check),
            Property::Responds => Invariant::responds(PROPERTY, description, config, track),
            Property::Stabilizes => {
                Invariant::stabilizes(PROPERTY, description, config, 10.s(), Ring::check)
            }
        };
        let invariant = invariant.despite_cuts(self.cuts);
        if self.despite_loss { invariant.despite_loss() } else { invariant }
    }

    pub fn scenario(&self) -> Scenario<N> {
        let ring = &self.ring;
        let input = |is_report, role| {
            (To::Node(ring.node(0)), Input { is_report, subject: ring.node(role) })
        };
        let mut simulation = SimulationConfig::default().lasts(2.s(), 2.s()).repeats(false);
        // Messages that circle forever would take most of the time.
        simulation.steps = 2_000;
        if self.keeps_all {
            simulation = simulation.keeps(MinAvailable::AtLeast(u8::MAX));
        }
        let nodes = ring.roles() + usize::from(ring.ticker.is_some());
        let mut scenario = Scenario::new("random", ring.clone(), nodes)
            .links(self.links)
            .faults(self.faults)
            .may_crash((0..ring.roles()).map(NodeId::at))
            .may_stay_down(self.named_node())
            .timer("timeouts", |_| true, TimerBound::Times(self.timeouts))
            .simulation(simulation);
        if self.has_true_invariant {
            scenario = scenario.invariant(Invariant::history(
                "true",
                "It is.",
                false,
                |crashed, observed| {
                    *crashed |= matches!(observed, Observed::Crash { .. });
                    Ok(())
                },
            ));
            let tracker = Tracker::<Ring, _>::new(())
                .on_change(
                    |state| state.mode,
                    |(), it| require(it.before != Some(it.after), "no change"),
                )
                .check(|_, (), _| Ok(()));
            scenario = scenario.invariant(Invariant::tracking("changes", "It does.", tracker));
        }
        if self.requests > 0 {
            scenario = scenario.client(vec![input(false, self.request_subject); self.requests]);
        }
        if self.has_detector {
            scenario = scenario.client([input(true, WATCHED)]).input_guard_about(
                |input| input.subject,
                |input, node| !input.is_report || !node.up,
            );
        }
        if self.has_constraint {
            scenario = scenario.node_constraint("no mode 2", |_, _, node| node.state.mode != 2);
        }
        if self.has_idle_rules {
            scenario = scenario
                .global_input_guard(move |world, _, _| world.nodes.len() == nodes)
                .node_constraint("every node", move |_, me, _| me.index() < nodes);
        }
        let mut scenario = N::wrap(scenario.invariant(self.invariant()), self.resets, self.is_tcp);
        if self.timers_wait {
            scenario =
                scenario.timers_wait_for("messages are fast", |_| true, |me, sent| sent.to == me);
        }
        if self.lost_only_when_down {
            scenario = scenario.lost_only_when_down();
        }
        if !self.prefix.is_empty() {
            scenario = scenario.after("a walk", self.prefix.clone());
        }
        scenario
    }
}

fn track(obligations: &mut Obligations<()>, observed: &Observed<'_, Ring>) {
    match observed {
        Observed::Input { input, .. } if !input.is_report => obligations.open(()),
        Observed::Event { .. } => obligations.close(&()),
        _ => {}
    }
}
