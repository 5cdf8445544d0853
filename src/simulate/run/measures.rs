//! Client metrics of a run: latency, availability and message cost.
//!
//! Only clients that wait for a response ([`SimulationConfig::answered`](crate::simulate::SimulationConfig::answered))
//! are measured. Measuring consumes no randomness and does not affect the run.

use serde::{Deserialize, Serialize};

use crate::protocol::{ClientId, Span};
use crate::simulate::run::histogram::Histogram;

/// The length of a time slice in availability metrics.
pub const SLICE: Span = Span::seconds(1);

/// The maximum number of slices per phase. Later times count towards the last slice.
const MAX_SLICES: usize = 1_000;

/// Client metrics of one run, or summed over several.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Measures {
    /// Requests that clients issued.
    pub asked: u64,
    /// Requests that were answered.
    pub answered: u64,
    /// Requests that were given up without an answer. Those neither answered nor given up were
    /// still open when their run ended.
    pub given_up: u64,
    /// Messages that nodes sent.
    pub sent: u64,
    /// The latency of answered requests, including time in the client's queue.
    pub latency: Histogram,
    /// Slices of the fault phase, from its beginning.
    pub stormy: Vec<Slice>,
    /// Slices of the healed phase, from its beginning.
    pub healed: Vec<Slice>,
    /// The value of each of the [`SimulationConfig::counts`](crate::simulate::SimulationConfig::counts), in order.
    pub counts: Vec<u64>,
}

/// The availability in one time slice, over all runs.
///
/// A run has demand in a slice if a request was open for at least half of it or was answered in it.
/// The demand is served if at least one request was answered.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(from = "(u64, u64)", into = "(u64, u64)")]
pub struct Slice {
    /// Runs with demand.
    pub wanted: u64,
    /// Runs that served it.
    pub served: u64,
}

impl From<(u64, u64)> for Slice {
    fn from((wanted, served): (u64, u64)) -> Slice {
        Slice { wanted, served }
    }
}

impl From<Slice> for (u64, u64) {
    fn from(slice: Slice) -> (u64, u64) {
        (slice.wanted, slice.served)
    }
}

impl Slice {
    /// Returns the sum of `slices`.
    pub fn sum(slices: &[Slice]) -> Slice {
        let mut sum = Slice::default();
        slices.iter().for_each(|slice| sum.add(*slice));
        sum
    }

    fn add(&mut self, other: Slice) {
        self.wanted += other.wanted;
        self.served += other.served;
    }
}

impl Measures {
    /// Returns whether the clients of this run waited for at least a minute and were served in less
    /// than a tenth of that time.
    pub(crate) fn is_starved(&self) -> bool {
        let mut all = Slice::sum(&self.stormy);
        all.add(Slice::sum(&self.healed));
        all.wanted >= 60 && all.served * 10 < all.wanted
    }

    /// Adds the metrics of another run.
    pub(crate) fn add(&mut self, other: &Measures) {
        self.asked += other.asked;
        self.answered += other.answered;
        self.given_up += other.given_up;
        self.sent += other.sent;
        self.latency.merge(&other.latency);
        let phases = [(&mut self.stormy, &other.stormy), (&mut self.healed, &other.healed)];
        for (slices, more) in phases {
            if slices.len() < more.len() {
                slices.resize(more.len(), Slice::default());
            }
            slices.iter_mut().zip(more).for_each(|(slice, more)| slice.add(*more));
        }
        if self.counts.len() < other.counts.len() {
            self.counts.resize(other.counts.len(), 0);
        }
        self.counts.iter_mut().zip(&other.counts).for_each(|(count, more)| *count += more);
    }
}

/// Collects the metrics of a run. It allocates nothing per message, but a response may grow the
/// histogram.
#[derive(Default)]
pub(in crate::simulate) struct MetricsRecorder {
    /// Whether clients wait for responses.
    enabled: bool,
    /// The start time of each client's open request.
    since: Vec<Option<u64>>,
    /// The number of open requests, and since when there has been at least one.
    open: u32,
    open_since: u64,
    /// When the fault phase ended.
    healed_at: Option<u64>,
    /// For each slice of each phase, how long a request was open and whether one was answered.
    slices: [Vec<(u64, bool)>; 2],
    pub(in crate::simulate) measures: Measures,
}

impl MetricsRecorder {
    /// Creates a recorder for `clients` clients. Only clients that wait for answers can be measured.
    pub(in crate::simulate) fn new(enabled: bool, clients: usize) -> MetricsRecorder {
        MetricsRecorder { enabled, since: vec![None; clients], ..MetricsRecorder::default() }
    }

    /// Records a request, unless the client already has an open one.
    pub(in crate::simulate) fn on_request(&mut self, client: ClientId, now: u64) {
        self.on_queued_request(client, now, now);
    }

    /// Records a request that has been in the client's queue since `queued_at`.
    pub(in crate::simulate) fn on_queued_request(
        &mut self,
        client: ClientId,
        queued_at: u64,
        now: u64,
    ) {
        let since = &mut self.since[usize::from(client.0)];
        if !self.enabled || since.is_some() {
            return;
        }
        *since = Some(queued_at);
        self.measures.asked += 1;
        if self.open == 0 {
            self.open_since = now;
        }
        self.open += 1;
    }

    /// Records that a client gave up its request.
    pub(in crate::simulate) fn on_give_up(&mut self, client: ClientId, now: u64) {
        if self.close(client, now).is_some() {
            self.measures.given_up += 1;
        }
    }

    /// Records a response.
    pub(in crate::simulate) fn on_response(&mut self, client: ClientId, now: u64) {
        if let Some(since) = self.close(client, now) {
            self.measures.answered += 1;
            self.measures.latency.add(Span::micros(now - since));
            self.slice(now).1 = true;
        }
    }

    /// Records the end of the fault phase.
    pub(in crate::simulate) fn on_heal(&mut self, now: u64) {
        self.record_open_time(now);
        self.healed_at = Some(now);
    }

    /// Ends the run and returns its metrics.
    pub(in crate::simulate) fn finish(mut self, now: u64) -> Measures {
        self.record_open_time(now);
        let half = SLICE.as_micros() / 2;
        let slices = |slices: &[(u64, bool)]| {
            let slice = |&(open, served): &(u64, bool)| Slice {
                wanted: u64::from(served || open >= half),
                served: u64::from(served),
            };
            slices.iter().map(slice).collect()
        };
        self.measures.stormy = slices(&self.slices[0]);
        self.measures.healed = slices(&self.slices[1]);
        self.measures
    }

    /// Closes the client's request, if any, and returns its start time.
    fn close(&mut self, client: ClientId, now: u64) -> Option<u64> {
        let since = self.since[usize::from(client.0)].take()?;
        if self.open == 1 {
            self.record_open_time(now);
        }
        self.open -= 1;
        Some(since)
    }

    /// Adds the time for which a request has been open to the slices.
    fn record_open_time(&mut self, now: u64) {
        if self.open == 0 {
            return;
        }
        let mut at = self.open_since;
        while at < now {
            let start = self.healed_at.unwrap_or(0);
            let end = start + ((at - start) / SLICE.as_micros() + 1) * SLICE.as_micros();
            let until = end.min(now);
            self.slice(at).0 += until - at;
            at = until;
        }
        self.open_since = now;
    }

    /// Returns the slice that contains `at`.
    fn slice(&mut self, at: u64) -> &mut (u64, bool) {
        let start = self.healed_at.unwrap_or(0);
        let slices = &mut self.slices[usize::from(self.healed_at.is_some())];
        let index = ((at - start) / SLICE.as_micros()) as usize;
        let index = index.min(MAX_SLICES - 1);
        if slices.len() <= index {
            slices.resize(index + 1, (0, false));
        }
        &mut slices[index]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: ClientId = ClientId(0);
    const B: ClientId = ClientId(1);

    fn metrics() -> MetricsRecorder {
        MetricsRecorder { enabled: true, since: vec![None; 2], ..MetricsRecorder::default() }
    }

    fn slices(slices: &[Slice]) -> Vec<(u64, u64)> {
        slices.iter().map(|slice| (*slice).into()).collect()
    }

    #[test]
    fn latency_starts_at_first_attempt_and_demand_needs_half_a_slice() {
        let mut gauge = metrics();
        gauge.on_request(A, 100_000);
        gauge.on_request(A, 300_000);
        gauge.on_response(A, 400_000);
        // Open for the last 0.2 s of the second slice, too short to count as demand.
        gauge.on_request(A, 1_800_000);
        gauge.on_request(B, 1_900_000);
        gauge.on_response(A, 2_300_000);
        // Open throughout the fourth and fifth slices, without a response.
        gauge.on_give_up(B, 5_100_000);
        gauge.on_response(B, 5_200_000);
        let measures = gauge.finish(9_000_000);
        assert_eq!((measures.asked, measures.answered, measures.given_up), (3, 2, 1));
        assert_eq!((measures.latency.count(), measures.latency.most()), (2, Span::millis(500)));
        assert_eq!(slices(&measures.stormy), [(1, 1), (0, 0), (1, 1), (1, 0), (1, 0), (0, 0)]);
    }

    #[test]
    fn the_healed_phase_has_slices_of_its_own() {
        let mut gauge = metrics();
        gauge.on_request(A, 600_000);
        gauge.on_heal(1_500_000);
        gauge.on_response(A, 2_600_000);
        let measures = gauge.finish(3_000_000);
        assert_eq!(slices(&measures.stormy), [(0, 0), (1, 0)]);
        assert_eq!(slices(&measures.healed), [(1, 0), (1, 1)]);
        assert_eq!(Slice::sum(&measures.healed), Slice { wanted: 2, served: 1 });
    }

    #[test]
    fn a_run_is_starved_if_clients_wait_long_without_responses() {
        for (seconds, answered, starved) in [(100, 100, false), (100, 3, true), (30, 0, false)] {
            let mut gauge = metrics();
            for second in 0..seconds {
                gauge.on_request(A, second * 1_000_000);
                if second < answered {
                    gauge.on_response(A, second * 1_000_000 + 500_000);
                }
            }
            let measures = gauge.finish(seconds * 1_000_000);
            assert_eq!(measures.is_starved(), starved, "{seconds} s, {answered} answered");
        }
    }

    #[test]
    fn late_requests_count_towards_the_last_slice() {
        let mut gauge = metrics();
        for at in [1_500, 2_000] {
            gauge.on_request(A, at * 1_000_000);
            gauge.on_response(A, at * 1_000_000 + 1);
        }
        let measures = gauge.finish(2_001_000_000);
        assert_eq!(measures.stormy.len(), MAX_SLICES);
        assert_eq!(Slice::sum(&measures.stormy), Slice { wanted: 1, served: 1 });
    }
}
