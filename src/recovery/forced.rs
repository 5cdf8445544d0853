//! The states in which overtake counts may have ruled out a run that the delays allow.

use crate::protocol::Protocol;
use crate::recovery::interned::InternedParts;
use crate::recovery::tables::KeySet;
use crate::recovery::timing::NO_TIMERS;

pub(super) struct ForcedStates {
    /// The states, without their timings.
    pub(super) states: KeySet,
    /// A buffer for one packed key.
    words: Vec<u32>,
}

impl ForcedStates {
    pub(super) fn new(parts: &InternedParts<'_>) -> ForcedStates {
        ForcedStates { states: parts.key_set(), words: Vec::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.states.len() == 0
    }

    /// Adds a state in which a timer can fire, if [counts matter](InternedParts::counts_matter) there.
    /// The actions of a transition system have no delays to compare the counts with.
    pub(super) fn record(&mut self, parts: &InternedParts<'_>, key: &[u32]) {
        if parts.counts_matter(key) && parts.scenario.protocol.as_transitions().is_none() {
            let mut key = key.to_vec();
            key[parts.timing_index()] = NO_TIMERS;
            self.words.clear();
            let packed = self.states.pack(&key, &mut self.words);
            if self.states.find(packed).is_none() {
                self.states.push(packed);
            }
        }
    }
}
