//! Evaluates the invariant on interned states, once for each input.

use splitbrain_invariants::InvariantResult;

use crate::protocol::Panic;
use crate::protocol::node::try_user_code;
use crate::recovery::interned::{InternedParts, Key};
use crate::recovery::tables::KeySet;
use crate::scenario::{CheckResult, Reason};

/// What the invariant says of a state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RecoveryStatus {
    Recovered,
    Pending,
    /// The invariant panics, which ends the run as a violation.
    Panics,
}

/// The results of the invariant so far.
pub(super) struct Statuses {
    /// Its distinct inputs: tuples of nodes, or sets of open obligations.
    inputs: KeySet,
    /// By input: what it says.
    results: Vec<RecoveryStatus>,
    /// A buffer for one packed key.
    words: Vec<u32>,
}

impl Statuses {
    pub(super) fn new() -> Statuses {
        Statuses { inputs: KeySet::new(0), results: Vec::new(), words: Vec::new() }
    }

    pub(super) fn bytes(&self) -> usize {
        self.inputs.bytes() + size_of_val(&*self.results)
    }

    pub(super) fn is_full(&self) -> bool {
        self.inputs.is_full()
    }

    /// Returns each input with its result.
    pub(super) fn iter(&self) -> impl Iterator<Item = (Key, RecoveryStatus)> {
        (0..).zip(&self.results).map(|(number, status)| (self.inputs.key(number), *status))
    }
}

impl InternedParts<'_> {
    /// Evaluates the invariant in a state.
    pub(super) fn check(&self, key: &[u32]) -> CheckResult {
        if self.responses.monitor.is_some() {
            return self.responses.check(key[self.scenario.nodes]);
        }
        Reason::of_check(self.evaluate_predicate(key))
    }

    fn evaluate_predicate(&self, key: &[u32]) -> Result<InvariantResult, Panic> {
        let InternedParts { scenario, cuts, .. } = *self;
        let nodes = self.nodes(key);
        try_user_code(|| scenario.has_recovered(self.invariant, &nodes, cuts).unwrap_or(Ok(())))
    }

    /// Returns why the invariant does not hold in a state, or nothing if it does.
    pub(super) fn reason(&self, key: &[u32]) -> Reason {
        let reason = self.check(key).err().unwrap_or_default();
        match self.silent_timeouts(key) {
            Some(timeouts) => reason.with_remark(&format!(
                "periodic tasks go on, without an effect in {timeouts} more timeouts (a higher \
                 RecoveryConfig::timeouts tries more)"
            )),
            None => reason,
        }
    }

    /// Like [`check`](Self::check), but distinguishes a panic.
    pub(super) fn status(&self, key: &[u32]) -> RecoveryStatus {
        if self.responses.monitor.is_some() {
            return self.responses.status(key[self.scenario.nodes]);
        }
        match self.evaluate_predicate(key) {
            Ok(Ok(())) => RecoveryStatus::Recovered,
            Ok(Err(_)) => RecoveryStatus::Pending,
            Err(_) => RecoveryStatus::Panics,
        }
    }

    /// Returns the index in `results` of what the invariant reads of a state.
    fn evaluate(&mut self, key: &[u32]) -> usize {
        let nodes = self.scenario.nodes;
        let input =
            if self.responses.monitor.is_some() { &key[nodes..=nodes] } else { &key[..nodes] };
        let Statuses { inputs, results, words } = &mut self.statuses;
        words.clear();
        let input = inputs.pack(input, words);
        let index = inputs.find(input).unwrap_or_else(|| inputs.push(input)) as usize;
        if index == results.len() {
            self.statuses.results.push(self.status(key));
        }
        index
    }

    pub(super) fn cached_status(&mut self, key: &[u32]) -> RecoveryStatus {
        let index = self.evaluate(key);
        self.statuses.results[index]
    }

    /// Returns the status of a state, and checks that its `normal` form has the same. Also returns
    /// the index of the latter in `results`.
    pub(super) fn merged_status(
        &mut self,
        key: &[u32],
        normal: Option<&[u32]>,
    ) -> (RecoveryStatus, usize) {
        let actual = self.evaluate(key);
        let input = normal.map_or(actual, |normal| self.evaluate(normal));
        let status = self.statuses.results[actual];
        if self.statuses.results[input] != status {
            self.terms.invariant_differs();
        }
        (status, input)
    }

    /// Stops merging if the handlers or the invariant behave differently in these states of a failing
    /// run once their terms are raised. The run may then recover.
    pub(super) fn check_higher_terms(&mut self, run: &[Key]) {
        let nodes = self.scenario.nodes;
        for key in run {
            self.check_distant_terms(key);
            let fails = self.cached_status(key) != RecoveryStatus::Recovered;
            let mut key = key.clone();
            while fails && self.raise(&mut key[..nodes]) {
                if self.check(&key).is_ok() {
                    return self.terms.invariant_differs();
                }
            }
        }
    }
}
