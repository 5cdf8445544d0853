//! Decides which forged messages of Byzantine nodes are delivered, when, and how often.

use crate::protocol::{NodeId, Protocol};
use crate::simulate::run::Run;
use crate::util::random::{below, chance};

/// The probabilities, in sixteenths, that a forged message is delivered, or delivered once more.
/// Each run samples one: some protocols fail under silence, some under a single message, and some
/// under a flood.
const FORGERY_RATES: [u32; 8] = [0, 2, 4, 8, 8, 12, 12, 15];

impl Run<'_> {
    /// Samples the probability of forged messages. Without Byzantine nodes, it consumes no
    /// randomness.
    pub(super) fn sample_forgery_rate(&mut self) {
        if self.scenario.protocol.byzantine_nodes().is_some() {
            let sixteenths =
                FORGERY_RATES[below(&mut self.stream, FORGERY_RATES.len() as u64) as usize];
            self.network.forgery_rate = Some(sixteenths * (1_000_000 / 16));
        }
    }

    /// Samples whether and when, within the fault phase, a node receives a forged message.
    ///
    /// The protocol's time scale is unknown, so the delay is sampled on every scale. A third of the
    /// time its bound is the length of the fault phase, and otherwise a half, a quarter, and so on
    /// down to a thousandth of it.
    #[cold]
    pub(super) fn schedule_forgery(&mut self, me: NodeId, timer: u32) {
        let fault_phase = self.plan.stormy.as_micros();
        let halvings = below(&mut self.stream, 15).saturating_sub(4);
        let at = self.now + self.stream.between(0, fault_phase >> halvings);
        if chance(&mut self.stream, self.network.forgery_rate.unwrap_or(0)) && at < fault_phase {
            self.schedule_timer(me, timer, at);
        }
    }
}
