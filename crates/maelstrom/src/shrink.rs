//! Shrinks a failing case: its requests, faults, clients and time.
//!
//! Every candidate is a complete test, with recovery and final reads. The engine's shrinker removes
//! steps instead, and without some deliveries even a correct node would never learn a value.
//!
//! The nodes stay. A program may rely on having a peer or a certain hub, so in a smaller cluster it
//! can fail in the same way for another reason, and even after its bug is fixed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use splitbrain::Span;
use splitbrain::engine::{Observer, Progress};

use crate::case::{Case, MILLION, ScheduledRequest};
use crate::check::Property;
use crate::failure::{Failure, Signature};
use crate::nemesis::{Distribution, FaultKind, Network};
use crate::rpc::Request;
use crate::run::{Run, Runner};

/// A run counts as one more try for each of this many steps.
const STEPS_PER_TRY: u64 = 2_000;
/// The number of seeds for a large reduction, in case the failure depends on random choices.
const SEEDS: u64 = 3;
/// In a list of up to this many items, removing one is a large reduction.
const SHORT_LIST: usize = 8;
/// The lengths to which the idle periods of a case are cut.
const GAPS: [Span; 3] = [Span::millis(1), Span::millis(100), Span::seconds(1)];

struct Shrinker<'a> {
    runner: &'a Runner,
    observer: &'a mut dyn Observer,
    best: Run,
    signature: Option<Signature>,
    tries: u64,
    max_tries: u64,
}

/// Returns whether a smaller test would show the same failure. A fraction of few requests says
/// nothing, and a correct node may refuse the first ones.
pub(crate) fn is_shrinkable(case: &Case, property: Property) -> bool {
    match property {
        Property::Answered => false,
        Property::Availability => case.availability == Some(MILLION),
        _ => true,
    }
}

/// Returns the smallest run found that has the same signature, and whether shrinking finished.
pub(crate) fn shrink(
    runner: &Runner,
    failed: Run,
    max_tries: u64,
    observer: &mut dyn Observer,
) -> (Run, bool) {
    let signature = failed.signature();
    let mut shrinker = Shrinker { runner, observer, best: failed, signature, tries: 0, max_tries };
    let property = shrinker.failure().property;
    // With less time, a correct node may be unavailable for another reason.
    let is_liveness =
        matches!(property, Property::Availability | Property::FinalReads | Property::Initialized);
    let case = Arc::make_mut(&mut shrinker.best.case);
    case.is_shrunk = true;
    case.availability.take_if(|_| property != Property::Availability);
    loop {
        let before = shrinker.case();
        shrinker.keep_witnesses();
        shrinker.remove_faults();
        shrinker.remove_requests();
        shrinker.simplify_requests();
        shrinker.remove_clients();
        // This comes last, because tight timing makes a failure depend on every other detail.
        if !is_liveness && *shrinker.best.case == before {
            shrinker.shorten_gaps();
        }
        if shrinker.is_exhausted() || *shrinker.best.case == before {
            let is_complete = !shrinker.is_exhausted();
            return (shrinker.best, is_complete);
        }
    }
}

impl Shrinker<'_> {
    fn case(&self) -> Case {
        Case::clone(&self.best.case)
    }

    fn failure(&self) -> &Failure {
        self.best.journal.failure.as_ref().expect("only failing runs are kept")
    }

    fn is_exhausted(&self) -> bool {
        self.tries >= self.max_tries
    }

    /// Tries the best case with a change, and keeps it if it fails in the same way.
    fn attempt(&mut self, change: impl FnOnce(&mut Case)) -> bool {
        self.attempt_with_seeds(1, change)
    }

    fn attempt_with_seeds(&mut self, seeds: u64, change: impl FnOnce(&mut Case)) -> bool {
        if self.is_exhausted() {
            return false;
        }
        let mut case = self.case();
        change(&mut case);
        let reseeded = |offset| Case { seed: case.seed.wrapping_add(offset), ..case.clone() };
        case != *self.best.case && (0..seeds).any(|offset| self.still_fails(reseeded(offset)))
    }

    fn still_fails(&mut self, case: Case) -> bool {
        let steps = self.best.tally.steps as usize;
        let is_stopped = self.observer.look(&Progress::Shrinking { tries: self.tries, steps });
        let interrupt = self.observer.interrupt(Duration::ZERO);
        let (None, Ok(run)) = (is_stopped, interrupt.run(|| self.runner.run(case))) else {
            // The next candidate could be as costly as this one.
            self.max_tries = 0;
            return false;
        };
        self.tries += 1 + run.tally.steps / STEPS_PER_TRY;
        let is_same = run.signature() == self.signature;
        if is_same {
            self.best = run;
        }
        is_same
    }

    /// Returns the requests that may have been sent, with their actual times and clients.
    fn sent_requests(&self) -> Vec<ScheduledRequest> {
        let case = &self.best.case;
        let mut requests = case.requests.clone();
        let mut completed = 0;
        for operation in &self.best.journal.history {
            let Some(index) = operation.origin.index() else { continue };
            requests[index].at = operation.invoked.at.saturating_sub(case.start).min(case.duration);
            requests[index].client = operation.client;
            completed = completed.max(index + 1);
        }
        requests.truncate(completed + case.clients.len());
        for index in 1..requests.len() {
            requests[index].at = requests[index].at.max(requests[index - 1].at);
        }
        requests
    }

    /// Tries only the requests that the checker has named, then those on the same keys, then all up
    /// to the last of them.
    fn keep_witnesses(&mut self) {
        let requests = self.sent_requests();
        let witnesses = self.failure().witnesses.clone();
        let keys = witnesses.iter().flat_map(|index| requests[*index].request.keys());
        let keys = BTreeSet::from_iter(keys);
        let end = witnesses.iter().max().map_or(requests.len(), |last| last + 1);
        let shares_key =
            |index: &usize| requests[*index].request.keys().iter().any(|key| keys.contains(key));
        let mut selections = vec![
            Vec::from_iter((0..end).filter(|index| witnesses.contains(index))),
            Vec::from_iter((0..end).filter(|index| witnesses.contains(index) || shares_key(index))),
            Vec::from_iter(0..end),
            Vec::from_iter(0..requests.len()),
        ];
        selections.dedup();
        for selection in selections {
            let seeds = if 2 * selection.len() < requests.len() { SEEDS } else { 1 };
            let selected = selection.iter().map(|index| requests[*index].clone()).collect();
            if self.attempt_with_seeds(seeds, |case| case.requests = selected) {
                return;
            }
        }
    }

    fn remove_faults(&mut self) {
        self.attempt(|case| case.clock_faults = false);
        self.attempt(|case| case.network.distribution = Distribution::Constant);
        self.attempt(|case| case.network.loss = 0);
        self.attempt(|case| case.network.duplication = 0);
        self.remove_chunks(|case| &mut case.faults);
        // If only these faults remain, they are the cause. Applied to every message, they no longer
        // depend on the seed.
        if self.best.case.faults.is_empty() && !self.best.case.clock_faults {
            self.attempt(|case| {
                let Network { loss, duplication, .. } = &mut case.network;
                if let (rate @ 1.., 0) | (0, rate @ 1..) = (loss, duplication) {
                    *rate = MILLION;
                }
            });
        }
        for index in 0..self.best.case.faults.len() {
            for position in (0..self.best.case.faults[index].fault.nodes.len()).rev() {
                self.attempt(|case| {
                    let fault = &mut case.faults[index].fault;
                    if fault.nodes.len() > 1 && fault.kind != FaultKind::Ring {
                        fault.nodes.remove(position);
                    }
                });
            }
        }
    }

    fn remove_requests(&mut self) {
        self.remove_chunks(|case| &mut case.requests);
    }

    /// Removes ever smaller parts of a list, from its end to its start.
    fn remove_chunks<T>(&mut self, list: fn(&mut Case) -> &mut Vec<T>) {
        let mut len = list(&mut self.case()).len();
        let mut size = len.next_power_of_two();
        while size > 0 {
            for start in (0..len).step_by(size).rev() {
                let end = len.min(start + size);
                let seeds = if (2..=SHORT_LIST).contains(&len) && size == 1 { SEEDS } else { 1 };
                if self.attempt_with_seeds(seeds, |case| drop(list(case).drain(start..end))) {
                    len -= end - start;
                }
            }
            size = size.min(len.next_power_of_two()) / 2;
        }
    }

    /// Removes steps from transactions, and keys from other requests.
    fn simplify_requests(&mut self) {
        for index in 0..self.best.case.requests.len() {
            let keys = self.best.case.requests[index].request.keys();
            for (position, key) in keys.iter().enumerate().rev() {
                self.attempt(|case| match &mut case.requests[index].request {
                    Request::Txn { txn } if txn.len() > 1 => drop(txn.remove(position)),
                    Request::Poll { offsets } if offsets.len() > 1 => drop(offsets.remove(key)),
                    Request::ListCommittedOffsets { keys } if keys.len() > 1 => {
                        keys.remove(position);
                    }
                    _ => {}
                });
            }
        }
    }

    /// Tries one client per node, and removes those without requests.
    fn remove_clients(&mut self) {
        self.attempt(|case| {
            for due in &mut case.requests {
                let is_same = |node: &usize| *node == case.clients[due.client];
                due.client = case.clients.iter().position(is_same).expect("its own client");
            }
        });
        self.attempt(|case| {
            let used = BTreeSet::from_iter(case.requests.iter().map(|due| due.client));
            for due in &mut case.requests {
                due.client = used.range(..due.client).count();
            }
            case.clients = used.iter().map(|client| case.clients[*client]).collect();
            case.clients.resize(used.len().max(1), 0);
        });
    }

    /// Shortens all idle periods at once, and then each by itself.
    fn shorten_gaps(&mut self) {
        let instants = |case: &mut Case| {
            let instants = times(case).map(|time| *time).chain([Span::ZERO]);
            Vec::from_iter(BTreeSet::from_iter(instants))
        };
        let count = instants(&mut self.case()).len() - 1;
        for gaps in std::iter::once(0..count).chain((0..count).map(|gap| gap..gap + 1)) {
            for max in GAPS {
                self.attempt(|case| {
                    let old = instants(case);
                    let mut new = vec![Span::ZERO];
                    for gap in 0..count {
                        let length = old[gap + 1].saturating_sub(old[gap]);
                        new.push(
                            new[gap] + if gaps.contains(&gap) { length.min(max) } else { length },
                        );
                    }
                    times(case).for_each(|time| *time = new[old.partition_point(|at| at < time)]);
                });
            }
        }
    }
}

fn times(case: &mut Case) -> impl Iterator<Item = &mut Span> {
    let faults = case.faults.iter_mut().flat_map(|due| [&mut due.at, &mut due.until]);
    case.requests.iter_mut().map(|due| &mut due.at).chain(faults).chain([&mut case.duration])
}
