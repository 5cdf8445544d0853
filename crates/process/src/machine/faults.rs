//! Chooses the disk errors and clock jumps that the settings allow.

use splitbrain::engine::Choices;

use super::{Context, Machine};
use crate::history::{self, History};
use crate::wire::{DiskError, Effect, Reply, Request};

/// A simulation takes one in 2, 4, 8 and so on of the opportunities for a fault. There are this
/// many rates, so that faults come early in some runs and late in others.
const FAULT_RATES: u32 = 8;
/// Likewise, it fails one of the first 1, 2, 4 and so on writes of a step.
const WRITE_RANGES: u32 = 14;
pub(crate) const FALLIBLE_WRITES: u32 = 1 << (WRITE_RANGES - 1);
const ERRORS: [DiskError; 2] = [DiskError::Io, DiskError::NoSpace];

impl Machine {
    pub(super) fn sample_fault_rate(&mut self, context: &mut Context<'_>) {
        if self.is_timed && (self.may_fail(context) || self.clock.may_jump(context.settings)) {
            self.fault_odds = 2 << context.choices.sample(FAULT_RATES);
        }
    }

    /// Returns whether to consider a fault now. A search always does.
    fn considers_fault(&self, choices: &mut Choices) -> bool {
        choices.describe(String::new);
        !self.have_faults_ended && (!self.is_timed || choices.sample(self.fault_odds) == 1)
    }

    fn may_fail(&self, context: &Context<'_>) -> bool {
        self.disk_errors < context.settings.disk_errors
            && !context.settings.reliable_disks.contains(&context.me)
    }

    fn count_disk_error(&mut self, context: &Context<'_>) {
        self.disk_errors += 1;
        self.may_stop = context.settings.fail_stop_nodes.contains(&context.me);
    }

    pub(super) fn choose_clock_jump(&mut self, context: &mut Context<'_>) {
        if self.clock.may_jump(context.settings) && self.considers_fault(context.choices) {
            self.clock.jump(context.settings, context.choices);
        }
    }

    /// Returns whether the pending `fsync` with this index fails.
    pub(super) fn choose_sync_error(&mut self, index: usize, context: &mut Context<'_>) -> bool {
        let fails = self.may_fail(context)
            && self.files.sync_may_fail(index)
            && self.considers_fault(context.choices)
            && context.choices.choose(2) == 1;
        if fails {
            self.count_disk_error(context);
            let name = || self.files.name_of_sync(index);
            context.choices.describe(|| format!("EIO from the fsync of {}", name()));
        }
        fails
    }

    /// Sends a request, in whose step one write may fail.
    pub(super) fn send_with_write_error(
        &mut self,
        mut request: Request,
        context: &mut Context<'_>,
    ) -> (History, Reply) {
        if self.may_fail(context) && self.considers_fault(context.choices) {
            let index = if self.is_timed {
                // Counting the writes would take a second process.
                let writes = 1 << context.choices.sample(WRITE_RANGES);
                Some(context.choices.sample(writes))
            } else {
                let is_write = |effect: &&Effect| match effect {
                    Effect::Changes(group) => group[0].bytes_written() > 0,
                    _ => false,
                };
                let writes = self.probe(&request, context).effects.iter().filter(is_write).count();
                context.choices.choose(writes as u32 + 1).checked_sub(1)
            };
            request.write_error = index
                .map(|index| (index, ERRORS[context.choices.choose(ERRORS.len() as u32) as usize]));
        }
        let (history, reply) = history::step(self.history.as_ref(), &request, context.caller());
        if let (Some((_, error)), Some(path)) = (request.write_error, &reply.failed_write) {
            self.count_disk_error(context);
            context.choices.describe(|| match error {
                DiskError::Io => format!("EIO from a write to {path}"),
                DiskError::NoSpace => format!("ENOSPC halfway through a write to {path}"),
            });
        }
        (history, reply)
    }
}
