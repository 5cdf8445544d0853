//! What repeats one run of a campaign.

use crate::simulate::RunKey;
use crate::simulate::plan::Plan;

/// The inputs that reproduce a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Entry {
    /// The campaign's seed.
    pub(crate) seed: u64,
    /// The run number. With the seed, it determines all random choices outside the plan.
    pub(crate) run: u64,
    pub(crate) plan: Plan,
}

impl Entry {
    pub(super) fn new(key: RunKey, plan: Plan) -> Entry {
        Entry { seed: key.seed, run: key.id.number(), plan }
    }

    pub(super) fn key(&self) -> RunKey {
        RunKey::decode(self.seed, self.run)
    }
}
