//! Finds where a stalled run went wrong: its last progress, and the faults around that.

use std::ops::Range;

use crate::explain::rendered::RenderedTrace;
use crate::explain::renderer::render_at;
use crate::lists::SharedSort;
use crate::protocol::Span;
use crate::simulate::Plan;
use crate::system::Start;
use crate::system::replay::without_monitors;
use crate::system::starts::initial_step_count;
use crate::system::untyped::numbered_cluster::Journal;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};

/// The numbers of steps that are shown after the last progress and after any other landmark. Clock
/// ticks do not count.
const AFTER_PROGRESS: usize = 8;
const AFTER_FAULT: usize = 3;
/// The most faults of a plan that are marked.
const MAX_FAULTS: usize = 3;

/// A point of a run that may explain its stall.
pub(super) struct Landmark {
    /// The number of steps that precede it.
    pub(super) after: usize,
    pub(super) remark: String,
    /// The number of steps that are shown from there.
    length: usize,
}

/// Returns the landmarks of a stalled run, in order.
pub(super) fn landmarks(scenario: &AnyScenario, plan: &Plan, journal: &Journal) -> Vec<Landmark> {
    let Journal { steps, times, .. } = journal;
    let starts = initial_step_count(steps);
    let before = |at: Span| times.partition_point(|time| *time < at).max(starts);
    let faulty = &steps[..times.partition_point(|time| *time <= plan.stormy).max(starts)];
    let progress = last_progress(scenario, faulty);
    let since = progress.map_or(Span::ZERO, |index| times[index]);

    let mut landmarks = Vec::new();
    let mut mark = |after, length, remark| landmarks.push(Landmark { after, remark, length });
    // Prefer the faults that were active when progress ended, and then the nearest ones.
    let mut faults = Vec::from_iter(plan.faults.iter().map(|timed| {
        (timed, (!timed.is_permanent()).then(|| plan.stormy.min(timed.at + timed.lasts)))
    }));
    faults.shared_sort_by_key(|(timed, end)| {
        let nearest = since.min(end.unwrap_or(since)).max(timed.at);
        nearest.as_micros().abs_diff(since.as_micros())
    });
    let mut changes = Vec::new();
    for (timed, end) in faults.into_iter().take(MAX_FAULTS) {
        let fault = scenario.with_node_names(&timed.fault.to_string());
        changes.push((timed.at, format!("{}: {fault}", timed.at)));
        changes.extend(end.map(|end| (end, format!("{end}: the fault of {} ends", timed.at))));
    }
    changes.shared_sort_by_key(|(at, _)| *at);
    for (at, remark) in changes {
        mark(before(at), AFTER_FAULT, remark);
    }
    if let Some(index) = message_fault(faulty, progress) {
        let remark = match steps[index].act {
            AnyAct::Drop { .. } => "a message is lost",
            _ => "a message is duplicated",
        };
        mark(index, AFTER_FAULT, remark.to_string());
    }
    mark(before(plan.stormy), AFTER_FAULT, format!("{}: faults stop", plan.stormy));
    match progress {
        Some(index) => {
            let time = Span::millis(since.as_micros() / 1_000);
            mark(index, AFTER_PROGRESS, format!("{time}: the next step makes the last progress"));
        }
        None => mark(starts, AFTER_PROGRESS, "no step of the run makes progress".to_string()),
    }
    landmarks.shared_sort_by_key(|landmark| landmark.after);
    landmarks
}

/// Returns the index of the last step that reaches the progress goal, or after which it holds.
fn last_progress(scenario: &AnyScenario, steps: &[AnyStep]) -> Option<usize> {
    let goal = scenario.storm.progress.as_ref()?;
    let mut watched = without_monitors(scenario);
    watched.goals.push(goal.clone());
    let mut state = Start::of_trace(&watched, steps).state;
    let mut out = watched.outbox();
    let mut last = None;
    for (index, step) in steps.iter().enumerate().skip(initial_step_count(steps)) {
        let is_observed = !state.take(&watched, step, &mut out).goals.is_empty();
        if is_observed || state.reaches(&watched, goal) == Ok(true) {
            last = Some(index);
        }
    }
    last
}

/// Returns the index of the first loss or duplication after `progress`, or else of the last one.
fn message_fault(steps: &[AnyStep], progress: Option<usize>) -> Option<usize> {
    let mut faults = (0..steps.len())
        .filter(|at| matches!(steps[*at].act, AnyAct::Drop { .. } | AnyAct::Duplicate { .. }));
    faults.clone().find(|at| Some(*at) > progress).or_else(|| faults.next_back())
}

/// Renders the steps that follow each landmark, as far as they are among `steps`.
#[inline]
pub(super) fn excerpts(
    scenario: &AnyScenario,
    steps: &[AnyStep],
    landmarks: &[Landmark],
) -> Vec<RenderedTrace> {
    let mut ranges: Vec<Range<usize>> = Vec::new();
    for landmark in landmarks.iter().filter(|landmark| landmark.after < steps.len()) {
        let mut active = (landmark.after..steps.len()).filter(|at| steps[*at].act != AnyAct::Tick);
        let end = active.nth(landmark.length - 1).map_or(steps.len(), |last| last + 1);
        match ranges.last_mut() {
            // A gap takes a row too.
            Some(last) if landmark.after <= last.end + 1 => last.end = last.end.max(end),
            _ => ranges.push(landmark.after..end),
        }
    }
    if ranges.is_empty() {
        return Vec::new();
    }
    let scenario = &without_monitors(scenario);
    let mut state = Start::of_trace(scenario, steps).state;
    let mut out = scenario.outbox();
    let mut taken = initial_step_count(steps);
    let mut excerpts = Vec::new();
    for range in ranges {
        for step in &steps[taken..range.start] {
            state.take(scenario, step, &mut out);
        }
        taken = range.start;
        let mut excerpt = render_at(scenario, state.clone(), &steps[range.clone()]);
        excerpt.left_out = range.start;
        for landmark in landmarks.iter().filter(|landmark| range.contains(&landmark.after)) {
            excerpt.remarks.push((landmark.after - range.start, landmark.remark.clone()));
        }
        excerpts.push(excerpt);
    }
    excerpts
}
