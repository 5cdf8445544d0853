//! Passes steps and events to the monitors of history invariants, and to goals.

use crate::protocol::node::{Node, Panicked, asked};
use crate::protocol::step::{Act, Step};
use crate::protocol::{NodeId, Outbox, Protocol};
use crate::scenario::invariant::{Goal, Observed, Sign, Watch, held};

/// What was observed during a step, apart from the resulting state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shown {
    /// The indices of the goals that an observation reached.
    pub(crate) goals: Vec<usize>,
    /// The marks that the handler hit.
    pub(crate) marks: Vec<&'static str>,
    /// The indices of the monitors whose refinement mapping changed its value.
    pub(crate) moved: Vec<usize>,
    /// The first panic of a goal.
    pub(crate) panicked: Option<Panicked>,
    /// The index of the monitor or goal that is running. Goals are numbered after the monitors.
    pub(crate) sees: Option<usize>,
}

/// The monitors and goals of one run or one state.
pub(crate) struct Audience<'a, P: Protocol> {
    protocol: &'a P,
    goals: &'a [Goal<P>],
    watches: &'a mut [Watch<P>],
    shown: &'a mut Shown,
    /// By index: whether a goal can be skipped. Goals beyond the end are not skipped.
    reached: &'a [bool],
    /// Whether panics are caught here.
    catches: bool,
}

impl<'a, P: Protocol> Audience<'a, P> {
    pub(crate) fn new(
        protocol: &'a P,
        goals: &'a [Goal<P>],
        watches: &'a mut [Watch<P>],
        shown: &'a mut Shown,
    ) -> Self {
        Audience { protocol, goals, watches, shown, reached: &[], catches: true }
    }

    /// Configures it for a simulated run, which skips the goals in `reached`. The caller catches
    /// panics once for all steps, and passes them to [`blame`](Audience::blame).
    pub(crate) fn having_reached(self, reached: &'a [bool]) -> Self {
        Audience { reached, catches: false, ..self }
    }

    /// Observes a step that has just happened, and then the events that its handler emitted.
    pub(crate) fn attend(&mut self, step: &Step<P>, node: &Node<P>, out: &Outbox<P>) {
        let (me, state) = (step.node, &node.state);
        match &step.act {
            Act::Input { client, input } => {
                self.see(&Observed::Input { node: me, client: *client, input, state });
            }
            Act::Crash => self.see(&Observed::Crash { node: me, state }),
            Act::Restart => self.see(&Observed::Restart { node: me, wiped: false, state }),
            Act::Wiped => self.see(&Observed::Restart { node: me, wiped: true, state }),
            Act::Deliver { .. }
            | Act::Drop { .. }
            | Act::Duplicate { .. }
            | Act::Timeout(_)
            | Act::Tick => {}
        }
        self.hear(me, node, out);
    }

    /// Observes the events that a handler emitted, in order.
    #[inline]
    pub(crate) fn hear(&mut self, me: NodeId, node: &Node<P>, out: &Outbox<P>) {
        for event in &out.events {
            self.see(&Observed::Event { node: me, event, state: &node.state });
        }
    }

    /// Passes one observation to all monitors and goals.
    #[inline]
    pub(crate) fn see(&mut self, observed: &Observed<'_, P>) {
        if !self.catches {
            return self.see_from(0, observed);
        }
        let mut first = 0;
        while let Err(panicked) = asked(|| self.see_from(first, observed)) {
            first = self.blame(&panicked) + 1;
        }
    }

    /// Passes an observation to the monitors and then the goals, starting at index `first`.
    #[inline]
    fn see_from(&mut self, first: usize, observed: &Observed<'_, P>) {
        let monitors = self.watches.len();
        for (index, watch) in (first..).zip(&mut self.watches[first.min(monitors)..]) {
            self.shown.sees = Some(index);
            watch.see(observed);
        }
        let first = first.saturating_sub(monitors);
        for (index, goal) in (first..).zip(&self.goals[first..]) {
            if let Sign::Seen(reached) = &goal.sign
                && !self.reached.get(index).is_some_and(|reached| *reached)
            {
                self.shown.sees = Some(monitors + index);
                if reached(self.protocol, observed) {
                    self.shown.goals.push(index);
                }
            }
        }
        self.shown.sees = None;
    }

    /// Attributes a panic to the monitor or goal that was running, and returns its index. A panic
    /// in a monitor violates its invariant.
    pub(crate) fn blame(&mut self, panicked: &Panicked) -> usize {
        let who = self.shown.sees.take().expect("someone was seeing something");
        match self.watches.get_mut(who) {
            Some(watch) => watch.broken = held(Err(panicked.clone())).err(),
            None => {
                let goal = &self.goals[who - self.watches.len()];
                let panicked = Panicked::of_goal(goal.name, panicked);
                self.shown.panicked.get_or_insert(panicked);
            }
        }
        who
    }
}
