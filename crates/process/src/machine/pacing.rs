//! Tells the sampler what a step has done, and applies its stalls, start seeds and downtimes.

use std::collections::BTreeSet;
use std::hash::BuildHasher;
use std::mem::discriminant;

use rustc_hash::FxBuildHasher;
use splitbrain::Span;
use splitbrain::internal::Shape;

use super::{Context, Machine};
use crate::packet::{Datagram, Segment};
use crate::wire::{Effect, PlannedStall, Reply};

/// A shape depends on this many bytes of a message.
const SHAPE_BYTES: usize = 256;
/// Shorter runs of letters are common in binary data and in ids.
const MIN_WORD: usize = 3;
/// The number of sets of shared starts.
const START_SETS: u32 = 1 << 15;
/// The longest time for which a node refuses connections when it restarts after a kill.
pub(super) const MAX_BOOT_DELAY: Span = Span::millis(500);
/// After a downtime of up to this length, the process starts within as long again.
const QUICK_RESTART: Span = Span::millis(10);

impl Context<'_> {
    fn is_paced(&self) -> bool {
        self.settings.model.is_paced_by_effects() && !self.is_setup
    }

    /// Returns the first of this run's `snapshots` seeds for shared starts.
    pub(super) fn first_start_seed(&mut self, is_server: bool) -> u32 {
        if !self.is_paced() {
            return 0;
        }
        let set = self.choices.pacing().map_or(0, |pacing| {
            if is_server { pacing.server_starts } else { pacing.client_starts }
        });
        self.choices.imposed(set % START_SETS) % START_SETS * u32::from(self.settings.snapshots)
    }

    /// Returns the longest time from a restart to the start of the process.
    pub(crate) fn boot_delay(&mut self) -> Span {
        let downtime = self.choices.pacing().map(|pacing| pacing.downtime);
        downtime
            .filter(|it| (Span::micros(2)..=QUICK_RESTART).contains(it))
            .unwrap_or(MAX_BOOT_DELAY)
    }

    pub(super) fn summarize(&mut self, reply: &Reply) {
        let Some(pacing) = self.choices.pacing() else { return };
        pacing.stalled += u64::from(reply.stalled.is_some());
        let shape = |bytes: &[u8]| shape(bytes, &self.settings.hosts);
        let mut parts = BTreeSet::new();
        for effect in &reply.effects {
            pacing.step.has_written |= !effect.is_output();
            let content = match effect {
                Effect::Segment(to, _, Segment::Data { bytes, .. })
                | Effect::Datagram(to, Datagram { bytes, .. }) => {
                    let shape = shape(&bytes.0);
                    pacing.step.sends.push((*to, shape));
                    shape
                }
                Effect::Event(json) => shape(json),
                Effect::Log(line) => shape(line.as_bytes()),
                Effect::Segment(_, _, Segment::Connect { .. })
                | Effect::Changes(_)
                | Effect::Stores(_)
                | Effect::Sync(..) => 0,
                Effect::Segment(..)
                | Effect::CopyUp(_)
                | Effect::Appended(..)
                | Effect::Unreachable(..) => continue,
            };
            parts.insert(FxBuildHasher.hash_one((discriminant(effect), content)));
        }
        pacing.step.shape = (!parts.is_empty()).then(|| FxBuildHasher.hash_one(parts));
    }
}

impl Machine {
    /// Returns the index of the first message since a file has changed, if the run stalls the step
    /// there.
    pub(super) fn take_reply_stall(
        &mut self,
        effects: &[Effect],
        context: &mut Context<'_>,
    ) -> Option<usize> {
        let may_stall =
            context.settings.model.stalls_replies() && context.settings.crash_points > 0;
        if !(may_stall && self.is_timed && context.is_server && context.is_paced()) {
            return None;
        }
        let mut reply = None;
        for (index, effect) in effects.iter().enumerate() {
            self.has_written |= !effect.is_output();
            if effect.sends_data() && std::mem::take(&mut self.has_written) {
                reply.get_or_insert(index);
            }
        }
        let reply = reply?;
        let mut is_due = false;
        if let Some(pacing) = context.choices.pacing().filter(|pacing| pacing.stalls_replies) {
            pacing.step.withholds_reply = true;
            is_due = true;
        }
        (context.choices.imposed(is_due.into()) == 1).then_some(reply)
    }

    /// Returns the stall that the run has planned for this process, and records it in the trace.
    pub(super) fn take_planned_stall(&self, context: &mut Context<'_>) -> Option<PlannedStall> {
        if !(self.is_timed && self.is_running() && context.is_paced()) {
            return None;
        }
        let Context { choices, me, .. } = context;
        let stall = choices.pacing().and_then(|pacing| pacing.stalls.get_mut(me.index())?.take());
        let stall = stall.filter(|stall| stall.until > self.clock());
        let call @ 1.. = choices.imposed(stall.map_or(0, |it| it.call.into())) as u8 else {
            return None;
        };
        let left = stall.map_or(0, |stall| stall.until.as_micros() - self.now);
        let left = choices.imposed(left.try_into().unwrap_or(u32::MAX));
        choices.mark_fault(2);
        Some(PlannedStall { call, until: self.clock.to_local(self.now + u64::from(left)) })
    }
}

pub(super) fn describe_stall(stalled: Option<(String, u64)>, context: &mut Context<'_>) {
    if let Some((call, micros)) = stalled {
        let duration = Span::millis(micros.div_ceil(1_000));
        context
            .choices
            .describe(|| format!("a stall of one thread before `{call}`, for {duration}"));
    }
}

/// Hashes the words of a text that have no digits and are not host names. Of binary data, it takes
/// only the rough length.
fn shape(bytes: &[u8], hosts: &[String]) -> Shape {
    let start = &bytes[..bytes.len().min(SHAPE_BYTES)];
    let is_binary = |byte: &&u8| !(byte.is_ascii_graphic() || byte.is_ascii_whitespace());
    if start.iter().filter(is_binary).count() * 4 > start.len() {
        return (bytes.len() as u64).pow(2).ilog2().into();
    }
    let mut words = start.split(|byte| !byte.is_ascii_alphanumeric());
    if start.len() < bytes.len() {
        words.next_back();
    }
    let words = words.filter(|word| {
        word.len() >= MIN_WORD
            && word.iter().all(u8::is_ascii_alphabetic)
            && hosts.iter().all(|host| host.as_bytes() != *word)
    });
    FxBuildHasher.hash_one(BTreeSet::from_iter(words))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_shape_ignores_values_and_hosts_but_not_the_kind_of_message() {
        let shape = |bytes: &[u8]| super::shape(bytes, &["left".into(), "right".into()]);
        assert_eq!(shape(b"put left id=3fa9 7"), shape(b"put right id=c01d 1234"));
        assert_ne!(shape(b"put left"), shape(b"get left"));
        assert_eq!(shape(&[1; 40]), shape(&[2; 41]));
        assert_ne!(shape(&[1; 40]), shape(&[1; 80]));
    }
}
