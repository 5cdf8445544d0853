//! Compares all engines with a brute-force check, on random protocols.
//!
//! The brute-force check lists every abstract step of a protocol. A specification with exactly
//! those steps must be refined. One that lacks a step must be violated, by a trace of the right
//! length.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;
use splitbrain::engine::{Replay, SearchState, World, replay, replay_all};
use splitbrain::explore::Limits;
use splitbrain::simulate::{plan_of, record};
use splitbrain::{
    Act, Enabled, Mapping, NodeId, Nodes, Observed, Scenario, Step, Transitions, data,
};
use test_support::compare::refinement::{NAME, explored, without_checks};
use test_support::effort;
use test_support::protocols::table::{Table, make_symmetric, scenarios, with_sink};

type Abstract = Vec<u64>;

/// A specification that lists its initial states and its steps.
#[data(Default)]
struct Graph {
    initial: BTreeSet<Abstract>,
    steps: BTreeSet<(Abstract, Abstract)>,
}

impl Transitions for Graph {
    type State = Abstract;
    type Action = ();

    fn first(&self) -> Vec<Abstract> {
        self.initial.iter().cloned().collect()
    }

    fn next(&self, state: &Abstract, enabled: &mut Enabled<'_, Self>) {
        let steps = self.steps.range((state.clone(), Vec::new())..);
        for (_, to) in steps.take_while(|(from, _)| from == state) {
            enabled.add((), |state| state.clone_from(to));
        }
    }
}

/// What a mapping reads besides the nodes.
#[derive(Clone, Copy, Debug)]
struct Reads {
    messages: bool,
    history: bool,
}

fn map_nodes(nodes: &Nodes<Table>, history: u8) -> Abstract {
    let clocks = nodes.iter().filter_map(|node| node.clock).sum();
    nodes.iter().map(|node| node.state.into()).chain([clocks, history.into()]).collect()
}

fn map_world(world: &World<Table>, history: u8) -> Abstract {
    let messages = world.mail.iter().map(|mailbox| mailbox.envelopes().len() as u64);
    map_nodes(&world.nodes, history).into_iter().chain(messages).collect()
}

fn event_in(observed: &Observed<'_, Table>) -> Option<u8> {
    if let Observed::Event { event, .. } = observed { Some(**event) } else { None }
}

impl Reads {
    fn mapping(self) -> Mapping<Table, Graph> {
        let last_event = |last: &mut u8, observed: &Observed<'_, Table>| {
            *last = event_in(observed).unwrap_or(*last);
        };
        match (self.messages, self.history) {
            (false, false) => Mapping::nodes(|_, nodes| map_nodes(nodes, 0)),
            (true, false) => Mapping::world(|_, world| map_world(world, 0)),
            (false, true) => {
                Mapping::history(0, last_event, |_, nodes, last| map_nodes(nodes, *last))
            }
            (true, true) => {
                Mapping::world_and_history(0, last_event, |_, world, last| map_world(world, *last))
            }
        }
    }

    fn map(self, world: &World<Table>, history: u8) -> Abstract {
        let history = if self.history { history } else { 0 };
        if self.messages { map_world(world, history) } else { map_nodes(&world.nodes, history) }
    }
}

/// Looks up the event of a step in the protocol's table.
fn event_of(table: &Table, before: &SearchState<Table>, step: &Step<Table>) -> Option<u8> {
    let (rules, trigger) = match &step.act {
        Act::Deliver { message, .. } => (&table.messages, message),
        Act::Timeout(timer) => (&table.timers, timer),
        Act::Input { input, .. } => (&table.inputs, input),
        _ => return None,
    };
    let rule = &rules[usize::from(before.world.nodes[step.node.index()].state * 3 + trigger)];
    rule.effects[step.choices.first().map_or(0, |choice| *choice as usize)].event
}

/// Returns the number of steps that record initial choices.
fn start_steps(trace: &[Step<Table>]) -> usize {
    trace.iter().take_while(|step| step.act == Act::Wiped && !step.choices.is_empty()).count()
}

/// The abstract initial states, and each abstract step with the length of a shortest trace to it.
#[derive(Default)]
struct Behaviour {
    initial: BTreeSet<Abstract>,
    steps: BTreeMap<(Abstract, Abstract), usize>,
    /// Whether any step emits an event.
    has_event: bool,
}

/// Takes every step from every state by replaying its trace. `remember` updates the history with an
/// event. Returns `None` if there are too many states.
fn brute_force(
    scenario: &Scenario<Table>,
    (history, remember): (u8, impl Fn(u8, u8) -> u8),
    map: impl Fn(&World<Table>, u8) -> Abstract,
) -> Option<Behaviour> {
    let is_within = |world: &World<Table>| match scenario.depth {
        Some(_) => world.nodes[0].state != 1,
        None => world.mail.iter().map(|mailbox| mailbox.envelopes().len()).sum::<usize>() <= 3,
    };
    let mut starts = vec![Vec::new()];
    let choices_at_start = scenario.protocol.starts.len() as u32;
    for node in scenario.node_ids().filter(|_| choices_at_start > 1) {
        let start = |choice| Step { node, act: Act::Wiped, choices: vec![choice] };
        let longer =
            |choice| starts.iter().map(move |prefix| [&prefix[..], &[start(choice)]].concat());
        starts = (0..choices_at_start).flat_map(longer).collect();
    }
    let with_state =
        |trace: Vec<_>| (replay_all(scenario, &trace).expect("a start"), history, trace);
    let mut queue: VecDeque<_> = starts.into_iter().map(with_state).collect();
    let initial = queue.iter().map(|(state, ..)| map(&state.world, history)).collect();
    if queue.iter().any(|(state, ..)| is_within(&state.world)) {
        queue.retain(|(state, ..)| is_within(&state.world));
    }
    let mut steps = BTreeMap::new();
    let mut seen = BTreeSet::new();
    let mut has_event = false;
    while let Some((state, history, trace)) = queue.pop_front() {
        let depth = trace.len() - start_steps(&trace);
        if scenario.depth == Some(depth as u32) || !seen.insert((state.clone(), history)) {
            continue;
        }
        if seen.len() > 150 {
            return None;
        }
        for act in state.acts(scenario, &mut BTreeSet::new()) {
            for choices in [vec![], vec![0], vec![1], vec![2]] {
                let step = Step { choices, ..act.clone() };
                let trace = [&trace[..], std::slice::from_ref(&step)].concat();
                let Ok(next) = replay_all(scenario, &trace) else { continue };
                if next.panicked.is_some() {
                    continue;
                }
                let event = event_of(&scenario.protocol, &state, &step);
                has_event |= event.is_some();
                let after = event.map_or(history, |event| remember(history, event));
                let (from, to) = (map(&state.world, history), map(&next.world, after));
                if from != to {
                    steps.entry((from, to)).or_insert(depth + 1);
                }
                if is_within(&next.world) {
                    queue.push_back((next, after, trace));
                }
                if step.choices.is_empty() {
                    break;
                }
            }
        }
    }
    Some(Behaviour { initial, steps, has_event })
}

/// Random scenarios. Half of them allow sleep sets, symmetry and discarding obsolete messages,
/// which a constraint on messages turns off.
fn implementations() -> impl Strategy<Value = Scenario<Table>> {
    (scenarios(), any::<[bool; 3]>()).prop_map(|(scenario, [reducible, symmetric, obsolete])| {
        let mut scenario = without_checks(scenario);
        scenario.nodes = scenario.nodes.min(3);
        scenario.clocks.of.truncate(3);
        if !reducible {
            return scenario;
        }
        scenario = scenario.without_constraint();
        scenario.faults.wipes = 0;
        scenario = scenario.without_timing_assumptions();
        if symmetric {
            scenario.protocol = make_symmetric(scenario.protocol, scenario.nodes, None);
            scenario.timers.remove(1);
        }
        if obsolete {
            scenario.protocol = with_sink(scenario.protocol);
            scenario.protocol.ignored = (0..9).map(|index| index >= 6).collect();
        }
        let within =
            |_: &Table, me, node: &splitbrain::Node<Table>| me != NodeId(0) || node.state != 1;
        scenario.depth(4).node_constraint("n0 is not in state 1", within)
    })
}

/// Asserts that each search finds a shortest violation of this length, or none.
fn searches_agree(
    scenario: &Scenario<Table>,
    length: Option<usize>,
    moves: bool,
) -> TestCaseResult {
    let folder = tempfile::tempdir().expect("a folder");
    let spill = Some(folder.path().to_path_buf());
    for limits in [
        Limits { symmetry_from: Some(0), ..Limits::default() },
        Limits { reference: true, ..Limits::default() },
        Limits { spill, in_memory: Some(8), ..Limits::default() },
    ] {
        let explored = explored(scenario, &limits);
        prop_assert_eq!(explored.searched.packed, !limits.reference, "{:?}", explored.searched);
        let found = explored.found.iter().find(|found| found.invariant == NAME);
        let steps = found.map(|found| found.trace.len() - start_steps(&found.trace));
        prop_assert_eq!(steps, length, "{:?}: {}", limits, explored.verdict);
        if let Some(found) = found {
            let Replay::Breaks { steps, violation } = replay(scenario, &found.trace, Some(NAME))
            else {
                return Err(TestCaseError::fail("the trace does not replay"));
            };
            prop_assert_eq!((steps, &violation.reason), (found.trace.len(), &found.reason));
        } else {
            prop_assert!(explored.exhausted, "{}", explored.verdict);
            let is_idle = explored.evidence.unreached.iter().any(|name| name.contains(NAME));
            prop_assert_eq!(is_idle, !moves, "{}", explored.verdict);
        }
    }
    Ok(())
}

/// A specification with three states. `moves[state][action]` has a bit for each next state. Actions
/// 0 to 2 are events, and action 3 is hidden.
#[data]
struct Automaton {
    moves: Vec<Vec<u8>>,
}

impl Transitions for Automaton {
    type State = usize;
    type Action = u8;

    fn first(&self) -> Vec<usize> {
        vec![0]
    }

    fn next(&self, state: &usize, enabled: &mut Enabled<'_, Self>) {
        for (action, targets) in (0_u8..).zip(&self.moves[*state]) {
            for target in (0..3).filter(|target| targets >> target & 1 == 1) {
                enabled.add(action, |state| *state = target);
            }
        }
    }
}

impl Automaton {
    fn after(&self, states: u8, action: u8) -> u8 {
        let sources = (0..3).filter(|state| states >> state & 1 == 1);
        sources.fold(0, |all, state| all | self.moves[state][usize::from(action)])
    }

    fn with_hidden(&self, states: u8) -> u8 {
        (0..2).fold(states, |states, _| states | self.after(states, 3))
    }
}

fn reads() -> impl Strategy<Value = Reads> {
    any::<[bool; 2]>().prop_map(|[messages, history]| Reads { messages, history })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(effort::cases(60)))]

    #[test]
    fn searches_check_every_step(scenario in implementations(), reads in reads(), pick: usize) {
        let all =
            brute_force(&scenario, (0, |_, event| event), |world, last| reads.map(world, last));
        let Some(Behaviour { initial, steps, .. }) = all else { return Ok(()) };
        let exact = Graph { initial, steps: steps.keys().cloned().collect() };
        let refining = |spec: Graph| scenario.clone().refines(spec, reads.mapping());
        searches_agree(&refining(exact.clone()), None, !steps.is_empty())?;
        let random = steps.iter().nth(pick % steps.len().max(1));
        let deepest = steps.iter().max_by_key(|(_, length)| **length);
        for (step, length) in random.into_iter().chain(deepest) {
            let mut spec = exact.clone();
            spec.steps.remove(step);
            searches_agree(&refining(spec), Some(*length), true)?;
        }
        let mut spec = exact;
        spec.initial.pop_last();
        searches_agree(&refining(spec), Some(0), true)?;
    }

    #[test]
    fn searches_check_trace_inclusion(
        scenario in implementations(),
        moves in vec(vec(prop_oneof![Just(0), 0..8_u8, 0..8_u8], 4), 3),
    ) {
        let spec = Automaton { moves };
        let history = (spec.with_hidden(1), |set, event| spec.with_hidden(spec.after(set, event)));
        let all = brute_force(&scenario, history, |_, possible| vec![possible.into()]);
        let Some(Behaviour { steps, has_event, .. }) = all else { return Ok(()) };
        let refused = steps.iter().filter(|((_, to), _)| *to == [0]).map(|(_, length)| *length);
        let scenario = scenario.refines(spec, Mapping::events(event_in, |action| *action < 3));
        searches_agree(&scenario, refused.min(), has_event)?;
    }

    #[test]
    fn a_run_checks_every_step_of_its_trace(
        mut scenario in implementations(),
        reads in reads(),
        (run, pick) in (0..1_000_u64, any::<usize>()),
    ) {
        scenario.simulation_config_mut().steps = 40;
scenario = scenario.without_constraint();
        let plan = plan_of(&scenario, 1, run);
        let (outcome, trace) = record(&scenario, &plan, (1, run), None);
        if outcome.violation.is_some() {
            return Ok(());
        }
        let mut here = replay_all(&scenario, &trace[..start_steps(&trace)]).expect("a start");
        let (mut exact, mut history, mut lengths) = (Graph::default(), 0, BTreeMap::new());
        exact.initial.insert(reads.map(&here.world, history));
        for (at, step) in trace.iter().enumerate().skip(start_steps(&trace)) {
            let next = replay_all(&scenario, &trace[..=at]).expect("a recorded run replays");
            let from = reads.map(&here.world, history);
            history = event_of(&scenario.protocol, &here, step).unwrap_or(history);
            let to = reads.map(&next.world, history);
            if from != to {
                lengths.entry((from, to)).or_insert(at + 1);
            }
            here = next;
        }
        exact.steps = lengths.keys().cloned().collect();
        let refining = |spec: Graph| scenario.clone().refines(spec, reads.mapping());
        let (outcome, _) = record(&refining(exact.clone()), &plan, (1, run), None);
        prop_assert_eq!(outcome.violation, None);
        prop_assert_eq!(outcome.unmoved.is_empty(), !lengths.is_empty());
        if let Some((step, &steps)) = lengths.iter().nth(pick % lengths.len().max(1)) {
            exact.steps.remove(step);
            let scenario = refining(exact);
            let (outcome, trace) = record(&scenario, &plan, (1, run), None);
            let violation = outcome.violation.expect("the missing step is noticed");
            let replayed = replay(&scenario, &trace, Some(NAME));
            prop_assert_eq!(replayed, Replay::Breaks { steps, violation });
        }
    }
}
