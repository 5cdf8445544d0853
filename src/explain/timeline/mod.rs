//! The view of a trace of real programs, in which most steps belong to the transport.
//!
//! `builder.rs` turns the activities that handlers record into rows, and `links.rs` matches their
//! messages. `relevance.rs` selects rows for a budget, with the causes that `requests.rs` finds.
//! `text.rs`, `svg.rs` and `json.rs` print them.

mod builder;
mod json;
mod links;
mod relevance;
mod requests;
mod svg;
mod text;
mod words;

use crate::explain::rendered::{Ending, RenderedTrace};
use crate::explain::renderer::{ending, steps_taken};
use crate::explain::stall::describe_plan;
use crate::observer::{GRACE, NoObserver, Observer};
use crate::protocol::{NodeId, Protocol, Span};
use crate::scenario::Scenario;
use crate::simulate::{Failure, Fault, Plan, Rerun, plan_of, record};
use crate::system::Replay;
use crate::system::replay::replay;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyScenario, AnyStep};

/// The faults, events, whole messages and log lines of a trace, one per row.
///
/// `{}` prints them as a list. Rows have the step numbers of the [`RenderedTrace`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Timeline {
    /// The title, the nodes and the ending, without steps.
    frame: RenderedTrace,
    steps: usize,
    rows: Vec<Row>,
    /// The kinds of the rows that were left out.
    omitted: Vec<RowKind>,
    /// The lines that follow the rows.
    notes: Vec<String>,
    /// The number of rows of a summary.
    budget: Option<usize>,
}

/// A row of a [`Timeline`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Row {
    /// The number of the step, or 0 for the first start of a node.
    pub step: usize,
    /// The time, if it is known. It is never before that of an earlier row.
    pub time: Option<Span>,
    /// The node, or the receiver of a message. A fault of the plan has none.
    pub node: Option<NodeId>,
    /// The sender of a message, and the step that sent it.
    pub sender: Option<(NodeId, usize)>,
    /// What the row shows.
    pub kind: RowKind,
    /// The message, event, log line or description.
    pub text: String,
    /// The number of similar rows that were left out.
    pub repeats: usize,
    /// What was unusual about the delivery of a message.
    remark: Option<String>,
    /// Whether the message was delayed or duplicated.
    is_late: bool,
    /// The number of messages before this one in its stream.
    position: Option<usize>,
}

/// The kinds of [`Row`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum RowKind {
    /// A node crashes.
    Crash,
    /// A node restarts.
    Restart,
    /// Any other fault.
    Fault,
    /// For some time, nothing that one node sends reaches another.
    Silence,
    /// An event or an input.
    Event,
    /// A message, at the step that delivers its last byte.
    Message,
    /// A message that does not arrive in full, at the step that sends it.
    Undelivered,
    /// A log line that looks important.
    Notice,
    /// Any other log line.
    Log,
    /// A change to a file, a timer, or the end of a connection.
    Detail,
}

impl Row {
    fn new(step: usize, time: Option<Span>, kind: RowKind, text: String) -> Row {
        Row {
            step,
            time,
            node: None,
            sender: None,
            kind,
            text,
            repeats: 0,
            remark: None,
            is_late: false,
            position: None,
        }
    }
}

/// # Timelines
impl<P: Protocol> Scenario<P> {
    /// Executes one run of a simulation and returns what happened in it, whether or not it passes.
    /// Runs are numbered from 0, so `println!("{}", scenario.timeline_of_run(1, 0))` shows the first
    /// run of `scenario.simulate(100, 1)`.
    ///
    /// # Panics
    /// If the scenario is [invalid](Scenario::validate), or the run is abandoned.
    #[doc(alias("view", "show", "trace", "logs"))]
    #[must_use]
    #[track_caller]
    pub fn timeline_of_run(&self, seed: u64, run: u64) -> Timeline {
        let scenario = &*self.erased();
        let execute =
            || Timeline::from_plan(scenario, &plan_of(scenario, seed, run), (seed, run), None);
        match self
            .validate()
            .map_err(String::from)
            .and_then(|()| NoObserver.interrupt(GRACE).run(execute))
        {
            Ok(timeline) => timeline,
            Err(why) => panic!("the scenario `{}` cannot be run: {why}", self.name),
        }
    }
}

impl Timeline {
    /// Replays `trace` until it violates `invariant`, or any invariant if that is `None`.
    pub(crate) fn from_trace(
        scenario: &AnyScenario,
        trace: &[AnyStep],
        invariant: Option<&str>,
    ) -> Timeline {
        let outcome = replay(scenario, trace, invariant);
        let taken = steps_taken(&outcome, trace);
        let ending = ending(scenario, outcome, initial_step_count(trace));
        Timeline::new(scenario, &trace[..taken], ending)
    }

    /// Shows the recorded steps of a failed run, without checking them again.
    pub(crate) fn from_failure(scenario: &AnyScenario, failure: &Failure) -> Timeline {
        let Failure { plan, trace, violation, .. } = failure;
        let result = Replay::Breaks { steps: trace.len(), violation: violation.clone() };
        let mut timeline = Timeline::new(scenario, trace, ending(scenario, result, 0));
        timeline.insert_faults(scenario, plan);
        timeline
    }

    /// Repeats a run that has missed the progress goal `goal`.
    pub(crate) fn from_stall(scenario: &AnyScenario, run: &Rerun, goal: &str) -> Timeline {
        let mut timeline =
            Timeline::from_plan(scenario, &run.plan, (run.seed, run.run), Some(goal));
        if matches!(&timeline.frame.ending, Ending::Breaks { invariant, .. } if invariant == goal) {
            timeline.notes.push(run.later.in_words().to_string());
        }
        timeline
    }

    fn from_plan(
        scenario: &AnyScenario,
        plan: &Plan,
        streams: (u64, u64),
        only: Option<&str>,
    ) -> Timeline {
        let (outcome, trace) = record(scenario, plan, streams, only);
        let result = match &outcome.violation {
            Some(violation) => Replay::Breaks { steps: trace.len(), violation: violation.clone() },
            None => Replay::RanToEnd,
        };
        let mut timeline = Timeline::new(scenario, &trace, ending(scenario, result, 0));
        let mut rest = plan.clone();
        if timeline.rows.iter().any(|row| row.time.is_some()) {
            timeline.insert_faults(scenario, plan);
            rest.faults.clear();
        }
        timeline.notes.push(describe_plan(scenario, &rest).trim_end().replace('\n', "; "));
        if outcome.cut_short || outcome.at_constraint {
            timeline.notes.push("the step limit or the state constraint ends the run".to_string());
        }
        if let (None, Some(violation)) = (only, outcome.violation) {
            let reason = violation.describe(scenario);
            timeline.notes.push(format!("`{}` is violated: {reason}", violation.invariant));
        }
        timeline
    }

    fn new(scenario: &AnyScenario, trace: &[AnyStep], ending: Ending) -> Timeline {
        let (rows, mut notes) = builder::rows(scenario, trace);
        if let Ending::WentAnotherWay { at, why, .. } = &ending {
            notes.push(format!("the replay diverges at step {at}: {why}"));
        }
        Timeline {
            frame: RenderedTrace::empty(scenario, ending),
            steps: trace.len() - initial_step_count(trace),
            rows,
            omitted: Vec::new(),
            notes,
            budget: scenario.profile().rows,
        }
    }

    /// Adds the faults that are not steps, such as partitions, up to the time of the last row.
    fn insert_faults(&mut self, scenario: &AnyScenario, plan: &Plan) {
        let mut insert = |time: Span, text: String| {
            if let Some(index) = self.rows.iter().position(|row| row.time >= Some(time)) {
                let row = Row::new(self.rows[index].step, Some(time), RowKind::Fault, text);
                self.rows.insert(index, row);
            }
        };
        for timed in &plan.faults {
            if !matches!(timed.fault, Fault::Crash(_) | Fault::Wipe(_) | Fault::PowerCut(_)) {
                let fault = scenario.with_node_names(&timed.fault.to_string());
                insert(timed.at, format!("{fault}, for {}", text::seconds(timed.lasts)));
            }
        }
    }

    /// Returns the rows, in the order of their steps.
    pub fn rows(&self) -> &[Row] {
        &self.rows
    }

    /// Returns the rows that a failed check prints; see [`abridged`](Timeline::abridged).
    #[must_use]
    pub fn summary(&self) -> Timeline {
        self.abridged(self.summary_rows())
    }

    /// Like [`summary`](Timeline::summary), for a checker that knows which rows matter. `bonus` adds
    /// to a row's score, which is about 50, and is highest for the row that shows the violation.
    #[doc(hidden)]
    #[must_use]
    pub fn focused_summary(&self, bonus: &dyn Fn(&Row) -> i32) -> Timeline {
        self.select(self.summary_rows(), Some(&Vec::from_iter(self.rows.iter().map(bonus))))
    }

    fn summary_rows(&self) -> usize {
        self.budget.unwrap_or(usize::MAX).saturating_sub(self.notes.len())
    }

    /// Keeps up to `rows` rows, those that seem most relevant to the violation, and shortens long
    /// ones. The result says how many it leaves out.
    #[must_use]
    pub fn abridged(&self, rows: usize) -> Timeline {
        self.select(rows, None)
    }

    fn select(&self, rows: usize, bonuses: Option<&[i32]>) -> Timeline {
        let reason = match &self.frame.ending {
            Ending::Breaks { reason, .. } => reason.as_str(),
            _ => "",
        };
        let (rows, mut omitted) =
            relevance::select(&self.rows, reason, &self.frame.nodes, rows, bonuses);
        let rows = rows.into_iter().map(|(_, row)| row).collect();
        omitted.extend(&self.omitted);
        Timeline { rows, omitted, frame: self.frame.clone(), notes: self.notes.clone(), ..*self }
    }
}
