//! Everything that a search leaves untried.
//!
//! "The log does not conform" claims that every run was tried. [`SearchCuts`] owns that claim. The
//! search's limits are private to it, the methods that apply them record what they discard, and
//! only [`refutation`](SearchCuts::refutation) turns the end of a search into a violation.

use std::collections::BTreeSet;

use super::report::LogReport;
use crate::scenario::Violation;

/// A reason why some runs were not tried.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum SearchCut {
    Effort,
    Width,
    UnloggedSteps,
    OlderMessages,
    LineOrder,
    EarlierClock,
    ClientOrder,
    MoreClients,
    PartialInput,
    RandomInput,
    SampledChoice,
    SentSubsets,
    TornWrite,
}

impl SearchCut {
    /// Describes the runs that were not tried.
    fn describe(self) -> &'static str {
        match self {
            SearchCut::Effort => "runs beyond the limit on effort",
            SearchCut::Width => "less likely runs",
            SearchCut::UnloggedSteps => "runs with more unlogged steps",
            SearchCut::OlderMessages => "deliveries of older messages",
            SearchCut::LineOrder => "other interleavings of the nodes' lines",
            SearchCut::EarlierClock => "unlogged steps at earlier clock readings",
            SearchCut::ClientOrder => "other orders of unlogged client requests",
            SearchCut::MoreClients => "requests of further clients",
            SearchCut::PartialInput => "other values for the missing fields of an input",
            SearchCut::RandomInput => "other inputs of the protocol's strategy",
            SearchCut::SampledChoice => "other results of `Outbox::sample` and `Outbox::time`",
            SearchCut::SentSubsets => "other sets of messages that left a crashing node",
            SearchCut::TornWrite => "crashes that persist only part of a step",
        }
    }
}

/// The limits of a search, and what they have discarded since it last started from the first line.
#[derive(Clone, Default)]
pub(super) struct SearchCuts {
    recorded: BTreeSet<SearchCut>,
    /// Whether the nodes' lines were tried in one interleaving only.
    fixed_order: bool,
    /// Whether another interleaving might allow other steps. This describes the log, so it is never
    /// reset.
    order_matters: bool,
    /// Whether a step was postponed until more unlogged steps are allowed.
    postponed: bool,
    /// The number of messages on a link that are tried, newest first.
    window: usize,
    /// The amount of work at which no more handlers are called.
    deadline: u64,
}

impl SearchCuts {
    /// Sets the number of messages that are tried on each link.
    pub(super) fn set_window(&mut self, messages: usize) {
        self.window = messages;
    }

    /// Sets the amount of work at which no more handlers are called.
    pub(super) fn set_deadline(&mut self, work: u64) {
        self.deadline = work;
    }

    /// Records `cut` if `applies`, and returns `applies`, so that the call can guard the `break` or
    /// `return`.
    pub(super) fn cut_if(&mut self, applies: bool, cut: SearchCut) -> bool {
        if applies {
            self.recorded.insert(cut);
        }
        applies
    }

    /// Returns the first `limit` items, and records `cut` if there are more.
    pub(super) fn truncate<T>(
        &mut self,
        items: impl IntoIterator<Item = T>,
        limit: usize,
        cut: SearchCut,
    ) -> Vec<T> {
        let mut items = items.into_iter();
        let kept = items.by_ref().take(limit).collect();
        self.cut_if(items.next().is_some(), cut);
        kept
    }

    /// Returns those of a link's messages, given newest first, that lie within the window.
    pub(super) fn within_window<T>(&mut self, messages: impl Iterator<Item = T>) -> Vec<T> {
        self.truncate(messages, self.window, SearchCut::OlderMessages)
    }

    /// Returns whether to stop comparing a line with older messages, after `compared` of them.
    pub(super) fn stops_comparing(&mut self, compared: usize) -> bool {
        self.cut_if(compared > self.window.saturating_mul(8), SearchCut::OlderMessages)
    }

    /// Returns whether the deadline has passed.
    pub(super) fn stops_at(&mut self, work: u64) -> bool {
        self.cut_if(work >= self.deadline, SearchCut::Effort)
    }

    /// Records that a step needs more unlogged steps than are allowed now.
    pub(super) fn postpone(&mut self) {
        self.postponed = true;
    }

    pub(super) fn has_postponed(&self) -> bool {
        self.postponed
    }

    /// Returns whether a step was postponed. The caller must allow more unlogged steps, or record a
    /// cut.
    #[must_use]
    pub(super) fn take_postponed(&mut self) -> bool {
        std::mem::take(&mut self.postponed)
    }

    /// Records that only one interleaving of the nodes' lines is tried.
    pub(super) fn fix_order(&mut self) {
        self.fixed_order = true;
    }

    /// Records, if `applies`, that another interleaving might allow other steps.
    pub(super) fn order_matters_if(&mut self, applies: bool) {
        self.order_matters |= applies;
    }

    pub(super) fn order_matters(&self) -> bool {
        self.order_matters
    }

    /// Forgets the cuts, for a search that starts again from the first line.
    pub(super) fn reset(&mut self) {
        self.recorded.clear();
        self.fixed_order = false;
    }

    /// Returns whether any run was discarded, apart from other interleavings.
    pub(super) fn has_discarded(&self) -> bool {
        !self.recorded.is_empty()
    }

    fn all(&self) -> impl Iterator<Item = SearchCut> {
        let order = (self.fixed_order && self.order_matters).then_some(SearchCut::LineOrder);
        self.recorded.iter().copied().chain(order)
    }

    /// Returns whether every run was tried.
    pub(super) fn is_exhaustive(&self) -> bool {
        self.all().next().is_none()
    }

    /// Describes each kind of run that was not tried.
    pub(super) fn untried(&self) -> Vec<String> {
        self.all().map(|cut| cut.describe().to_string()).collect()
    }

    /// Returns the violation for a search in which no run explains `location`, unless some runs were
    /// not tried.
    pub(super) fn refutation(&self, location: &str) -> Option<Violation> {
        let reason = || format!("no run of the model explains {location}");
        self.is_exhaustive().then(|| Violation::new(LogReport::NO_RUN, reason()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_prevents_a_refutation_exactly_if_it_discards_something() {
        let limits: [fn(&mut SearchCuts, usize); 5] = [
            |cuts, size| drop(cuts.truncate(0..size, 8, SearchCut::Width)),
            |cuts, size| drop(cuts.within_window(7..size)),
            |cuts, size| _ = cuts.stops_comparing(size),
            |cuts, size| _ = cuts.stops_at(size as u64),
            |cuts, size| {
                cuts.fix_order();
                cuts.order_matters_if(size > 8);
            },
        ];
        for apply in limits {
            let mut cuts = SearchCuts { window: 1, deadline: 9, ..SearchCuts::default() };
            apply(&mut cuts, 8);
            assert!(cuts.refutation("line 1").is_some());
            apply(&mut cuts, 9);
            assert_eq!((cuts.refutation("line 1"), cuts.untried().len()), (None, 1));
            cuts.reset();
            assert!(cuts.is_exhaustive());
        }
    }
}
