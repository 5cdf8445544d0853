//! Initial states. A system has several if its nodes make choices as they start.
//!
//! A trace begins with these choices: one `Act::Wiped` step for each node that had a choice. No
//! node is down initially, so such a step is unambiguous there.

use std::collections::BTreeMap;

use crate::protocol::node::try_user_code;
use crate::protocol::{Act, Chooser, Node, NodeId, Outbox, Panic, Protocol, Shared, Step, World};
use crate::scenario::InvalidScenario;
use crate::scenario::{BudgetUsage, Scenario, Violation};
use crate::system::refinement::check_initial_state;
use crate::system::search_state::initial_monitors;
use crate::system::untyped::AnyProtocol;
use crate::system::{Dispatcher, LastStep, Observations, SearchState};

/// An initial state, with the choices that lead to it.
pub(crate) struct Start<P: Protocol = AnyProtocol> {
    /// The choices of the nodes.
    pub(crate) steps: Vec<Step<P>>,
    /// The state.
    pub(crate) state: SearchState<P>,
    /// What was observed as the nodes started.
    pub(crate) observations: Observations,
    /// Whether a search expands this state.
    pub(crate) in_constraint: bool,
    /// Other choices that lead to this state by a panic on another line, which a state does not record.
    pub(crate) twins: Vec<(Vec<Step<P>>, Panic)>,
}

/// Returns the number of steps at the start of a trace that record initial choices.
pub(crate) fn initial_step_count<P: Protocol>(trace: &[Step<P>]) -> usize {
    let starts = |step: &&Step<P>| step.act == Act::Wiped && !step.choices.is_empty();
    trace.iter().take_while(starts).count()
}

/// Returns the initial choices of each node in a trace. They are empty for a node without a record.
pub(crate) fn initial_choices<P: Protocol>(trace: &[Step<P>]) -> impl Fn(NodeId) -> Vec<u32> {
    let recorded = &trace[..initial_step_count(trace)];
    |me| {
        recorded.iter().find(|step| step.node == me).map_or(Vec::new(), |step| step.choices.clone())
    }
}

/// Returns the number of initial states of a transition system, without starting it in each.
pub(crate) fn system_start_count<P: Protocol>(scenario: &Scenario<P>) -> Option<usize> {
    let system = scenario.protocol.as_transitions().filter(|_| scenario.nodes == 1)?;
    // A panic is reported later, when the system is started.
    Some(try_user_code(|| system.initial_states(0).len()).unwrap_or(0).max(1))
}

/// Returns the steps that select one of the `count` initial states of a transition system.
pub(crate) fn system_start<P: Protocol>(index: u32, count: usize) -> Vec<Step<P>> {
    let step = Step { node: NodeId(0), act: Act::Wiped, choices: vec![index] };
    if count > 1 { vec![step] } else { Vec::new() }
}

/// The most initial states that [`Start::all`] may be asked for.
const MAX_INITIAL_STATES: usize = 1_000_000;

/// Checks that a search can try all initial states. The error says how to have fewer.
pub(crate) fn check_start_count<P: Protocol>(
    scenario: &Scenario<P>,
) -> Result<(), InvalidScenario> {
    if has_at_most_starts(scenario, MAX_INITIAL_STATES) {
        return Ok(());
    }
    if scenario.protocol.as_transitions().is_some() {
        return Err(InvalidScenario(format!(
            "`Transitions::first` returns more than {MAX_INITIAL_STATES} states. That is too many \
             for options such as coverage, and to trace a panic or nondeterminism in `next`: try \
             smaller constants"
        )));
    }
    Err(InvalidScenario(format!(
        "the system can start in more than {MAX_INITIAL_STATES} ways, since its nodes choose as they start \
         (Outbox::choose): give them fewer alternatives, or let them choose later; a simulation \
         samples one initial state"
    )))
}

/// Returns whether there are at most `max` combinations of initial choices.
pub(crate) fn has_at_most_starts<P: Protocol>(scenario: &Scenario<P>, max: usize) -> bool {
    if let Some(count) = system_start_count(scenario) {
        return count <= max;
    }
    let mut out = outbox_for_all_starts(scenario);
    let mut combinations = 1_usize;
    for me in scenario.node_ids() {
        let mut per_node = 0;
        let mut script = Some(Vec::new());
        while let Some(taken) = script.filter(|_| combinations.saturating_mul(per_node) <= max) {
            out.choices.chooser = Chooser::Script(taken);
            // A panic is reported later, when the system is started.
            let _ = Node::try_init(&scenario.protocol, me, scenario.initial_clock(me), &mut out);
            per_node += 1;
            script = out.choices.next_script();
        }
        combinations = combinations.saturating_mul(per_node);
    }
    combinations <= max
}

/// Returns an outbox with which a transition system lists its initial states only once.
fn outbox_for_all_starts<P: Protocol>(scenario: &Scenario<P>) -> Outbox<P> {
    let mut out = scenario.outbox();
    out.keeps_initial_states = scenario.protocol.as_transitions().is_some();
    out
}

/// Returns what exists after a panic at the start: no node, but the initial state that a transition
/// system has chosen in `steps`, so that its invariants can be checked.
fn world_after_panic<P: Protocol>(scenario: &Scenario<P>, steps: &[Step<P>]) -> World<P> {
    let mut world = World { nodes: Vec::new(), mail: Vec::new() };
    if let Some(system) = scenario.protocol.as_transitions()
        && scenario.nodes == 1
        && let index = steps.first().map_or(0, |step| step.choices[0] as usize)
        && let Ok(Some(state)) = try_user_code(|| system.initial_states(index).next())
    {
        world.nodes.push(Shared::new(Node::without_timers(state)));
        world.mail.push(Default::default());
    }
    world
}

impl<P: Protocol> Start<P> {
    /// Returns the initial state of a trace. Unrecorded choices take the first alternative.
    pub(crate) fn of_trace(scenario: &Scenario<P>, trace: &[Step<P>]) -> Start<P> {
        Start::with_choices(scenario, initial_choices(trace), &mut scenario.outbox()).0
    }

    /// Returns the initial state exactly as a trace records it. The error has the index of the
    /// first impossible step, and the reason.
    pub(crate) fn from_trace_strict(
        scenario: &Scenario<P>,
        trace: &[Step<P>],
    ) -> Result<Start<P>, (usize, String)> {
        let start = Start::of_trace(scenario, trace);
        let recorded = trace[..initial_step_count(trace)].iter();
        match recorded.enumerate().find(|(_, step)| !start.steps.contains(step)) {
            Some((index, step)) => {
                let reason = format!("{} has no such choice as it starts", step.node);
                Err((index, reason))
            }
            None => Ok(start),
        }
    }

    /// Returns all distinct initial states, ordered by their choices. If several choices lead to
    /// one state, it has the goals and marks of all of them.
    pub(crate) fn all(scenario: &Scenario<P>) -> Vec<Start<P>> {
        let mut found: Vec<Start<P>> = Vec::new();
        let mut seen: BTreeMap<SearchState<P>, usize> = BTreeMap::new();
        Start::for_each(scenario, &mut |start| match seen.get(&start.state) {
            Some(&index) => found[index].merge(start),
            None => {
                seen.insert(start.state.clone(), found.len());
                found.push(start);
            }
        });
        found
    }

    /// Calls `visit` for each combination of initial choices, even if several lead to one state.
    pub(crate) fn for_each(scenario: &Scenario<P>, visit: &mut dyn FnMut(Start<P>)) {
        let mut taken = vec![Vec::new(); scenario.nodes];
        let mut out = outbox_for_all_starts(scenario);
        loop {
            let (start, next) =
                Start::with_choices(scenario, |me| taken[me.index()].clone(), &mut out);
            visit(start);
            let Some((index, choices)) = next else { return };
            taken[index.index()] = choices;
            taken[index.index() + 1..].fill(Vec::new());
        }
    }

    fn merge(&mut self, Start { steps, observations, .. }: Start<P>) {
        self.observations.goals.extend(observations.goals);
        self.observations.marks.extend(observations.marks);

        let mut panics = self.observations.panicked.iter().chain(self.twins.iter().map(|it| &it.1));
        if let Some(panic) = observations.panicked
            && panics.all(|known| *known != panic)
        {
            self.twins.push((steps, panic));
        }
    }

    /// Returns the failures of this state, each with the choices that lead to it.
    pub(crate) fn failures(&self, scenario: &Scenario<P>) -> Vec<(Violation, &[Step<P>])> {
        let own = (&self.steps, self.observations.panicked.as_ref());
        let twins = self.twins.iter().map(|(steps, panic)| (steps, Some(panic)));
        let mut found = Vec::new();
        for (steps, panic) in [own].into_iter().chain(twins) {
            let failures = self.state.findings(scenario, LastStep { node: None, panic });
            found.extend(failures.into_iter().map(|failure| (failure, &steps[..])));
        }
        found
    }

    /// Returns the states in which a search begins: the state after `path` or, if that is empty, all
    /// initial states. If there are several, those outside the state constraint are checked but not
    /// expanded.
    pub(crate) fn of_search(scenario: &Scenario<P>, path: &[Step<P>]) -> Vec<Start<P>> {
        if !path.is_empty() {
            let (state, observations) = SearchState::after_trace(scenario, path);
            let (steps, twins) = Default::default();
            return vec![Start { steps, state, observations, in_constraint: true, twins }];
        }
        let mut starts = Start::all(scenario);
        let is_within = |start: &Start<P>| {
            start.state.panicked.is_some() || scenario.includes(&start.state.world)
        };
        if starts.len() > 1 && starts.iter().any(is_within) {
            starts.iter_mut().for_each(|start| start.in_constraint = is_within(start));
        }
        starts
    }

    /// Starts the nodes with the given choices. Also returns the last node that has untried
    /// choices, and its next ones.
    fn with_choices(
        scenario: &Scenario<P>,
        taken: impl Fn(NodeId) -> Vec<u32>,
        out: &mut Outbox<P>,
    ) -> (Start<P>, Option<(NodeId, Vec<u32>)>) {
        let mut monitors = initial_monitors(scenario);
        let mut observations = Observations::default();
        let mut dispatcher =
            Dispatcher::new(&scenario.protocol, &scenario.goals, &mut monitors, &mut observations);
        let mut steps = Vec::new();
        let mut next = None;
        let mut record = |me, out: &Outbox<P>| {
            if !out.choices.taken().is_empty() {
                let choices = out.choices.taken();
                steps.push(Step { node: me, act: Act::Wiped, choices });
            }
            if let Some(script) = out.choices.next_script() {
                next = Some((me, script));
            }
        };
        let started = World::initial(scenario, taken, out, |me, node, out| {
            record(me, out);
            dispatcher.observe_start(me, node, out);
        });
        let (world, node) = match started {
            Ok(world) => {
                check_initial_state(scenario, &world, &mut monitors);
                (world, NodeId(0))
            }
            Err((node, panic)) => {
                record(node, out);
                observations.panicked = Some(panic);
                (world_after_panic(scenario, &steps), node)
            }
        };

        observations.has_sampled = out.choices.has_sampled;
        let usage = BudgetUsage::new(scenario).into();
        let mut state = SearchState::of(world, usage, monitors.into());
        state.lives = std::mem::take(&mut out.choices.lives);
        state.set_panic(observations.panicked.as_ref().map(|panic| (node, panic)));
        (Start { steps, state, observations, in_constraint: true, twins: Vec::new() }, next)
    }
}
