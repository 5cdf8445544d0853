//! Crashes within a step.
//!
//! On a real network a node's outputs take effect one by one, and it can crash before any `save`.
//! The engines crash a node only between steps. So a step may stop before a `save`, and a timer
//! releases the rest of its outputs unless the node crashes first. The saves at the very end of a
//! step need no such stop: nobody has seen them, so a restart chooses how many took effect.

use std::sync::Arc;

use crate::service::{Output, Service};

/// The outputs of a step that wait for a `save`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Withheld<S: Service> {
    /// The disk before that `save`.
    pub(crate) disk: S::Memory,
    pub(crate) outputs: Vec<Output<S>>,
}

/// Returns the index of each `save` that changes the disk and is not the step's first output, with
/// the disk before it. A crash before the first output is a crash before the step.
fn crash_points<'a, S: Service>(
    mut disk: &'a S::Memory,
    outputs: &'a [Output<S>],
) -> impl Iterator<Item = (usize, &'a S::Memory)> {
    outputs.iter().enumerate().filter_map(move |(index, output)| {
        let Output::Save(saved) = output else { return None };
        let before = std::mem::replace(&mut disk, saved);
        (index > 0 && before != saved).then_some((index, before))
    })
}

/// Returns the index of the first of the saves that end the step.
fn tail<S: Service>(outputs: &[Output<S>]) -> usize {
    outputs.iter().rposition(|output| !matches!(output, Output::Save(_))).map_or(0, |last| last + 1)
}

/// Returns the indexes at which a step that started with `disk` may stop, with the disk there.
pub(crate) fn stop_points<'a, S: Service>(
    disk: &'a S::Memory,
    outputs: &'a [Output<S>],
) -> Vec<(usize, &'a S::Memory)> {
    crash_points(disk, &outputs[..tail(outputs)]).collect()
}

/// Returns the disk after a step, and the other disks that a crash right after it may leave.
pub(crate) fn disks<S: Service>(
    disk: &Arc<S::Memory>,
    outputs: &[Output<S>],
    is_v1: bool,
) -> (Arc<S::Memory>, Vec<Arc<S::Memory>>) {
    let last = outputs.iter().rev().find_map(|output| match output {
        Output::Save(saved) => Some(Arc::new(saved.clone())),
        Output::Send(..) | Output::Emit(_) => None,
    });
    let Some(last) = last else { return (disk.clone(), Vec::new()) };
    let tail = tail(outputs);
    let mut others = Vec::<Arc<S::Memory>>::new();
    // The first version lost all of these saves or none, and only after another output.
    let limit = if is_v1 { usize::from(tail > 0) } else { usize::MAX };
    for (_, before) in
        crash_points(&**disk, outputs).filter(|(index, _)| *index >= tail).take(limit)
    {
        if *before != *last && others.iter().all(|other| **other != *before) {
            others.push(Arc::new(before.clone()));
        }
    }
    (last, others)
}
