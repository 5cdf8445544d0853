//! The timed run that violates `converges`, as steps that follow its counterexample.

use crate::explain::described::Wording;
use crate::explain::liveness::Unrecovered;
use crate::explain::renderer::Renderer;
use crate::protocol::{ClientId, NodeId, Occurrence};
use crate::scenario::Violation;
use crate::system::convergence::{ConvergenceCheck, HandledStep, receivers};
use crate::system::replay::without_monitors;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};
use crate::util::words::{pluralize, quantity};

/// The most calls of handlers that are shown of the run, which may have thousands.
const MAX_CALLS: usize = 24;
/// The most steps, with the ticks of clocks between those calls.
const MAX_STEPS: usize = 300;

impl Unrecovered {
    /// Returns the beginning of the run after `trace`, if `violation` is one of `converges` there.
    pub(crate) fn unconverged(
        scenario: &AnyScenario,
        trace: &[AnyStep],
        violation: &Violation,
    ) -> Option<Unrecovered> {
        let check = ConvergenceCheck::of(scenario.find_invariant(&violation.invariant)?)?;
        let unmonitored = without_monitors(scenario);
        let starts = initial_step_count(trace);
        let renderer = Renderer::new(&unmonitored, trace, Wording::Debug);
        let mut path = Path { renderer, steps: trace[..starts].to_vec() };
        trace[starts..].iter().try_for_each(|step| path.take(step.clone()))?;

        let world = path.renderer.state.world.clone();
        let failure = check.failure(scenario, &world.nodes, receivers(&world))?;
        let run = check.record((&failure.case, &failure), &world.nodes, MAX_CALLS);

        let mut remarks = Vec::new();
        while path.lose_message().is_some() {}
        if path.steps.len() > trace.len() {
            let lost = pluralize(path.steps.len() - trace.len(), "message");
            remarks.push((trace.len(), format!("the network loses the {lost} in flight")));
        }
        let mut stop = "faults stop here".to_string();
        if failure.case.is_case_of_staying_down() {
            for node in scenario.node_ids().filter(|node| !world.nodes[*node].up) {
                stop += &format!("; {} stays down", scenario.node_name(node));
            }
        }
        remarks.push((path.steps.len(), stop));

        let clocks = Vec::from_iter(world.nodes.iter().map(|node| node.clock));
        let limit = path.steps.len() + MAX_STEPS;
        let shown = run.first.iter().map_while(|call| path.call(call, &clocks, limit)).count();
        let within = check.rules.within;
        let end = match run.steps - shown {
            0 => format!("and nothing more happens within {within}"),
            more => format!("and so on, for {} in {within}", quantity(more as u64, "more step")),
        };
        remarks.push((path.steps.len(), end));
        Some(Unrecovered {
            trace_len: trace.len(),
            remarks,
            ..Unrecovered::ending(&path.steps, violation.clone())
        })
    }
}

/// Steps that a replay can take.
struct Path<'a> {
    renderer: Renderer<'a>,
    steps: Vec<AnyStep>,
}

impl Path<'_> {
    /// Takes a step, if it is possible.
    fn take(&mut self, step: AnyStep) -> Option<()> {
        self.renderer.take(&step).ok()?;
        self.steps.push(step);
        Some(())
    }

    /// Loses one of the messages in flight, if there is one.
    fn lose_message(&mut self) -> Option<()> {
        let losses = self.renderer.in_flight().map(|(from, to, message)| {
            AnyStep::new(to, AnyAct::Drop { from, message: message.clone() })
        });
        Vec::from_iter(losses).into_iter().find_map(|loss| self.take(loss))
    }

    /// Advances the clocks from their `first` readings to the time of a call, and makes that call.
    fn call(&mut self, call: &HandledStep, first: &[Option<u64>], limit: usize) -> Option<()> {
        let elapsed = call.after.clock.zip(first[call.node.index()]).map(|(now, then)| now - then);
        // The slowest clock ticks first, so that the skew does not grow.
        while let Some(node) = elapsed.and_then(|ticks| self.slowest_clock(first, ticks)) {
            (self.steps.len() < limit).then_some(())?;
            self.take(AnyStep::new(node, AnyAct::Tick))?;
        }

        let act = match call.occurrence.clone() {
            Occurrence::Message { from, message } => AnyAct::Deliver { from, message },
            Occurrence::Timeout(timer) => AnyAct::Timeout(timer),
            Occurrence::Input(input) => AnyAct::Input { client: ClientId::default(), input },
            _ => AnyAct::Restart,
        };
        self.take(AnyStep { node: call.node, act, choices: call.choices.clone() })
    }

    /// Returns the slowest of the clocks that have not yet advanced by `ticks`.
    fn slowest_clock(&self, first: &[Option<u64>], ticks: u64) -> Option<NodeId> {
        let nodes = self.renderer.state.world.nodes.iter().zip(first).enumerate();
        let late = nodes.filter_map(|(at, (node, first))| {
            let now = node.clock?;
            (now < (*first)? + ticks).then_some((now, at))
        });
        late.min().map(|(_, at)| NodeId::at(at))
    }
}
