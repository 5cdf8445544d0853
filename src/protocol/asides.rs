//! Remarks and lost messages that a handler or a monitor adds to a trace.

use std::cell::RefCell;

use crate::protocol::{Label, NodeId};

/// A line that follows a step. Its text has the ids of nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Aside {
    Remark(String),
    /// A message that the model has discarded instead of sending it.
    Lost {
        to: usize,
        message: String,
    },
}

thread_local! {
    /// The asides of the step that this thread is rendering, if any.
    static ASIDES: RefCell<Option<Vec<Aside>>> = const { RefCell::new(None) };
}

/// Adds a sentence below the current step, in diagrams and on the `play` page.
///
/// It is for a fact that no node's state shows, such as that a quorum has chosen a value. Call it
/// from a handler, or from the monitor of an [`Invariant::history`](crate::Invariant::history).
/// `text` runs only while a trace is drawn, and no check is affected.
///
/// ```
/// # let (value, voters) = (7, [1, 2]);
/// if voters.len() == 2 {
///     splitbrain::play::remark(|| format!("{value} is chosen"));
/// }
/// ```
#[inline]
pub fn remark(text: impl FnOnce() -> String) {
    if is_recording() {
        add(Aside::Remark(text()));
    }
}

/// Draws a message to `to` as lost, in diagrams and on the `play` page.
///
/// It is for a handler that models a broken link by not sending. `label` runs only while a trace is
/// drawn, and no check is affected.
#[inline]
pub fn show_lost(to: NodeId, label: impl FnOnce() -> Label) {
    if is_recording()
        && let Some(message) = label().text()
    {
        add(Aside::Lost { to: to.index(), message });
    }
}

fn is_recording() -> bool {
    ASIDES.with_borrow(Option::is_some)
}

fn add(aside: Aside) {
    ASIDES.with_borrow_mut(|asides| {
        if let Some(asides) = asides.as_mut().filter(|asides| !asides.contains(&aside)) {
            asides.push(aside);
        }
    });
}

/// Takes a step in a cluster of `nodes`, and returns its result and its distinct asides.
pub(crate) fn recording<T>(nodes: usize, step: impl FnOnce() -> T) -> (T, Vec<Aside>) {
    /// Ends the recording, even if an interrupt unwinds out of the step.
    struct Recording(Option<Vec<Aside>>);

    impl Drop for Recording {
        fn drop(&mut self) {
            ASIDES.set(self.0.take());
        }
    }

    let _outer = Recording(ASIDES.replace(Some(Vec::new())));
    let result = step();
    let mut asides = ASIDES.take().unwrap_or_default();
    asides.retain(|aside| !matches!(aside, Aside::Lost { to, .. } if *to >= nodes));
    (result, asides)
}
