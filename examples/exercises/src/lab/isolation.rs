//! Checks that nodes share no state.
//!
//! The handler calls of some runs are made in their order. Then each node gets its own calls again,
//! alone and on a new thread. If handlers use only their arguments, the results are the same. Repeating
//! a whole run would not show a global variable that is reset at the start. Only one thread runs at a
//! time, so the number of cores does not affect the result.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::thread;

use splitbrain::invariants::interrupt::{self, Interrupt};
use splitbrain::simulate::{plan_of, record};
use splitbrain::{Act, Effects, NodeId, Protocol, Scenario, Step};

use crate::lab::calls::{Call, Replayer, calls_of_trace};

/// The number of runs that are checked in each stage, and the most steps of each.
const RUNS: u64 = 16;
const STEPS: u64 = 2_000;

/// The effects of a call and the hash of the new state, or `None` for a panic.
type Behaviour<P> = Option<(Effects<P>, u64)>;

/// Returns the traces of some runs of a scenario.
pub(super) fn sample_traces<P: Protocol>(scenario: &Scenario<P>, seed: u64) -> Vec<Vec<Step<P>>> {
    let mut short = scenario.clone();
    short.simulation_config_mut().steps = STEPS;
    (0..RUNS).map(|run| record(&short, &plan_of(&short, seed, run), (seed, run), None).1).collect()
}

/// Describes a call of these traces that has another result if its node runs alone, if there is one.
pub(super) fn find_shared_state<P: Protocol>(
    scenario: &Scenario<P>,
    traces: Vec<Vec<Step<P>>>,
) -> Option<String> {
    // All runs come first, so that a global variable no longer has the values of the same run.
    let runs = Vec::from_iter(traces.into_iter().map(|steps| {
        let mut nodes = Replayer::new(&scenario.protocol, scenario.nodes);
        let calls = calls_of_trace(scenario.nodes, steps).into_iter();
        Vec::from_iter(calls.map(|call| (behaviour(&mut nodes, &call), call)))
    }));
    let run_alone = |run: &[(Behaviour<P>, Call<P>)], node| {
        let mut nodes = Replayer::new(&scenario.protocol, scenario.nodes);
        run.iter().filter(|(_, call)| call.step.node == node).find_map(|(together, call)| {
            let alone = behaviour(&mut nodes, call);
            (alone != *together).then(|| describe(scenario, &call.step, together, &alone))
        })
    };
    runs.iter().find_map(|run| {
        (0..scenario.nodes).find_map(|node| on_new_thread(|| run_alone(run, NodeId::at(node))))
    })
}

fn behaviour<P: Protocol>(nodes: &mut Replayer<P>, call: &Call<P>) -> Behaviour<P> {
    interrupt::poll();
    let (effects, state) = nodes.call(call, || {})?;
    Some((effects, BuildHasherDefault::<DefaultHasher>::new().hash_one(state)))
}

/// Runs `work` with new thread-local variables, and with the interrupt of this thread.
fn on_new_thread<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let current = Interrupt::current();
    let result = thread::scope(|scope| scope.spawn(|| current.run(work)).join());
    result.expect("the panics of handlers are caught").unwrap_or_else(|why| interrupt::abandon(why))
}

fn describe<P: Protocol>(
    scenario: &Scenario<P>,
    step: &Step<P>,
    together: &Behaviour<P>,
    alone: &Behaviour<P>,
) -> String {
    let cause = match &step.act {
        Act::Deliver { from, message } => {
            format!("receives {message:?} from {}", scenario.node_name(*from))
        }
        Act::Timeout(timer) => format!("handles the timer {timer:?}"),
        Act::Input { .. } => "gets a request".to_string(),
        Act::Restart => "restarts".to_string(),
        _ => "starts".to_string(),
    };
    let [together, alone] = [together, alone].map(|it| describe_behaviour(scenario, it));
    let difference = match together == alone {
        true => "its new state, a delay or its use of `out.random` is different.".to_string(),
        false => format!("in the cluster, it {together}\n  alone, it {alone}"),
    };
    format!(
        "{} was run again without the other nodes, with the same messages, timeouts and random \
         numbers.\nWhen it {cause}:\n  {difference}\n",
        scenario.node_name(step.node)
    )
}

fn describe_behaviour<P: Protocol>(scenario: &Scenario<P>, behaviour: &Behaviour<P>) -> String {
    let Some((Effects { sent, timers, cancelled, events, .. }, _)) = behaviour else {
        return "panics".to_string();
    };
    let mut parts = Vec::from_iter(events.iter().map(|event| format!("emits {event:?}")));
    parts
        .extend(sent.iter().map(|(to, it)| format!("sends {it:?} to {}", scenario.node_name(*to))));
    parts.extend(timers.iter().map(|(timer, _)| format!("sets {timer:?}")));
    parts.extend(cancelled.iter().map(|timer| format!("cancels {timer:?}")));
    if parts.is_empty() { "sends nothing".to_string() } else { parts.join("; ") }
}
