//! Initial states. A system has several if its nodes make choices as they start.
//!
//! A trace begins with these choices: one `Act::Wiped` step for each node that had a choice. No
//! node is down initially, so such a step is unambiguous there.

use std::collections::BTreeMap;

use crate::protocol::choices::Chooser;
use crate::protocol::cluster::World;
use crate::protocol::node::Node;
use crate::protocol::step::{Act, Step};
use crate::protocol::{NodeId, Outbox, Protocol};
use crate::scenario::Scenario;
use crate::scenario::budget::Ledger;
use crate::system::monitors::{Audience, Shown};
use crate::system::refinement::check_initial_state;
use crate::system::situation::{Situation, first_watches};
use crate::system::untyped::AnyProtocol;

/// An initial state, with the choices that lead to it.
pub(crate) struct Start<P: Protocol = AnyProtocol> {
    /// The choices of the nodes.
    pub(crate) steps: Vec<Step<P>>,
    /// The state.
    pub(crate) here: Situation<P>,
    /// What was observed as the nodes started.
    pub(crate) shown: Shown,
    /// Whether a search expands this state.
    pub(crate) within: bool,
}

/// Returns the number of steps at the start of a trace that record initial choices.
pub(crate) fn starts_in<P: Protocol>(trace: &[Step<P>]) -> usize {
    let starts = |step: &&Step<P>| step.act == Act::Wiped && !step.choices.is_empty();
    trace.iter().take_while(starts).count()
}

/// Returns the initial choices of each node in a trace. They are empty for a node without a record.
pub(crate) fn taken_in<P: Protocol>(trace: &[Step<P>]) -> impl Fn(NodeId) -> Vec<u32> {
    let recorded = &trace[..starts_in(trace)];
    |me| {
        recorded.iter().find(|step| step.node == me).map_or(Vec::new(), |step| step.choices.clone())
    }
}

/// The most initial states that a search tries.
const MOST: usize = 1_000_000;

/// Checks that a search can try all initial states. The error says how to have fewer.
pub(crate) fn can_try_all<P: Protocol>(scenario: &Scenario<P>) -> Result<(), String> {
    if starts_in_at_most(scenario, MOST) {
        return Ok(());
    }
    Err(format!(
        "the system can start in more than {MOST} ways, since its nodes choose as they start \
         (Outbox::choose): give them fewer alternatives, or let them choose later; a simulation \
         samples one initial state"
    ))
}

/// Returns whether there are at most `most` combinations of initial choices.
pub(crate) fn starts_in_at_most<P: Protocol>(scenario: &Scenario<P>, most: usize) -> bool {
    let mut out = outbox_for_all_starts(scenario);
    let mut ways = 1_usize;
    for me in scenario.node_ids() {
        let mut of_node = 0;
        let mut script = Some(Vec::new());
        while let Some(taken) = script.filter(|_| ways.saturating_mul(of_node) <= most) {
            out.choices.chooser = Chooser::Script(taken);
            // A panic is reported later, when the system is started.
            let _ = Node::start(&scenario.protocol, me, scenario.first_clock(me), &mut out);
            of_node += 1;
            script = out.choices.next_script();
        }
        ways = ways.saturating_mul(of_node);
    }
    ways <= most
}

/// Returns an outbox with which a transition system lists its initial states only once.
fn outbox_for_all_starts<P: Protocol>(scenario: &Scenario<P>) -> Outbox<P> {
    let mut out = scenario.outbox();
    out.keeps_initial_states = scenario.protocol.as_transitions().is_some();
    out
}

impl<P: Protocol> Start<P> {
    /// Returns the initial state of a trace. Unrecorded choices take the first alternative.
    pub(crate) fn of_trace(scenario: &Scenario<P>, trace: &[Step<P>]) -> Start<P> {
        Start::choosing(scenario, taken_in(trace), &mut scenario.outbox()).0
    }

    /// Returns the initial state exactly as a trace records it. The error has the index of the
    /// first impossible step, and the reason.
    pub(crate) fn exactly(
        scenario: &Scenario<P>,
        trace: &[Step<P>],
    ) -> Result<Start<P>, (usize, String)> {
        let start = Start::of_trace(scenario, trace);
        let recorded = trace[..starts_in(trace)].iter();
        match recorded.enumerate().find(|(_, step)| !start.steps.contains(step)) {
            Some((at, step)) => {
                let why = format!("{} has no such choice as it starts", step.node);
                Err((at, why))
            }
            None => Ok(start),
        }
    }

    /// Returns all distinct initial states, ordered by their choices. If several choices lead to
    /// one state, it has the goals and marks of all of them.
    pub(crate) fn all(scenario: &Scenario<P>) -> Vec<Start<P>> {
        let mut taken = vec![Vec::new(); scenario.nodes];
        let mut found: Vec<Start<P>> = Vec::new();
        let mut known: BTreeMap<Situation<P>, usize> = BTreeMap::new();
        let mut out = outbox_for_all_starts(scenario);
        loop {
            let (start, next) = Start::choosing(scenario, |me| taken[me.index()].clone(), &mut out);
            match known.get(&start.here) {
                Some(&at) => {
                    let shown = &mut found[at].shown;
                    shown.goals.extend(start.shown.goals);
                    shown.marks.extend(start.shown.marks);
                }
                None => {
                    known.insert(start.here.clone(), found.len());
                    found.push(start);
                }
            }
            let Some((at, choices)) = next else { return found };
            taken[at.index()] = choices;
            taken[at.index() + 1..].fill(Vec::new());
        }
    }

    /// Returns the states in which a search begins: the state after `way` or, if that is empty, all
    /// initial states. If there are several, those outside the state constraint are checked but not
    /// expanded.
    pub(crate) fn of_search(scenario: &Scenario<P>, way: &[Step<P>]) -> Vec<Start<P>> {
        if !way.is_empty() {
            let (here, shown) = Situation::behind(scenario, way);
            return vec![Start { steps: Vec::new(), here, shown, within: true }];
        }
        let mut starts = Start::all(scenario);
        let is_within = |start: &Start<P>| {
            start.here.panicked.is_some() || scenario.includes(&start.here.world)
        };
        if starts.len() > 1 && starts.iter().any(is_within) {
            starts.iter_mut().for_each(|start| start.within = is_within(start));
        }
        starts
    }

    /// Starts the nodes with the given choices. Also returns the last node that has untried
    /// choices, and its next ones.
    fn choosing(
        scenario: &Scenario<P>,
        taken: impl Fn(NodeId) -> Vec<u32>,
        out: &mut Outbox<P>,
    ) -> (Start<P>, Option<(NodeId, Vec<u32>)>) {
        let mut watches = first_watches(scenario);
        let mut shown = Shown::default();
        let mut audience =
            Audience::new(&scenario.protocol, &scenario.goals, &mut watches, &mut shown);
        let (mut steps, mut next) = (Vec::new(), None);
        let mut note = |me, out: &Outbox<P>| {
            if !out.choices.taken().is_empty() {
                let choices = out.choices.taken();
                steps.push(Step { node: me, act: Act::Wiped, choices });
            }
            if let Some(script) = out.choices.next_script() {
                next = Some((me, script));
            }
        };
        let started = World::first(scenario, taken, out, |me, node, out| {
            note(me, out);
            audience.hear(me, node, out);
        });
        let (world, panicked) = match started {
            Ok(world) => {
                check_initial_state(scenario, &world, &mut watches);
                (world, None)
            }
            Err(panicked) => {
                note(panicked.0, out);
                (World { nodes: Vec::new(), mail: Vec::new() }, Some(panicked))
            }
        };
        let panicked = panicked.or(shown.panicked.take().map(|panicked| (NodeId(0), panicked)));
        let ledger = Ledger::open(scenario).into();
        let here = Situation { world, ledger, watches: watches.into(), panicked };
        (Start { steps, here, shown, within: true }, next)
    }
}
