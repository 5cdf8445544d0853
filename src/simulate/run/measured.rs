//! The client metrics of a campaign as they are reported: percentiles, ratios and named counts.

use serde::Serialize;

use crate::protocol::{Protocol, Span};
use crate::scenario::SimulationConfig;
use crate::simulate::run::histogram::Bucket;
use crate::simulate::run::measures::{Measures, SLICE, Slice};
use crate::system::untyped::AnyScenario;
use crate::util::lists::map_vec;

/// Client metrics over all runs of a campaign.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Measured {
    /// Request statistics, or `None` if clients do not wait for responses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub requests: Option<Requests>,
    /// The scenario's event counters, by name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub counts: Vec<(&'static str, u64)>,
}

/// Request statistics.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Requests {
    /// Requests that clients issued.
    pub asked: u64,
    /// Requests answered.
    pub answered: u64,
    /// Requests given up; the others were still open when their run ended.
    pub given_up: u64,
    /// Messages sent by nodes per answered request, in tenths.
    pub tenths_of_messages_each: Option<u64>,
    /// The latency of answered requests, from the first attempt.
    pub latency: Option<Percentiles>,
    /// Availability over time.
    pub availability: Availability,
}

/// Latency percentiles in microseconds, accurate to about 3%.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Percentiles {
    /// The number of samples.
    pub count: u64,
    /// The median.
    pub p50: u64,
    /// The 90th percentile.
    pub p90: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The 99.9th percentile.
    pub p99_9: u64,
    /// The exact maximum.
    pub max: u64,
    /// The full histogram.
    pub buckets: Vec<Bucket>,
}

/// Availability per time slice: how many runs had demand, and how many of them served it. See
/// [`Slice`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Availability {
    /// The length of a slice in microseconds.
    pub slice_micros: u64,
    /// The slices of the fault phase.
    pub stormy: Vec<Slice>,
    /// The slices after faults stop.
    pub healed: Vec<Slice>,
}

impl Measured {
    /// Summarizes `measures`, or returns `None` if the scenario measures nothing.
    pub fn of<P: Protocol>(config: &SimulationConfig<P>, measures: &Measures) -> Option<Measured> {
        let names = map_vec(&config.counts, |(name, _)| *name);
        Measured::with(names, config.answered.is_some(), measures)
    }

    /// Like [`of`](Self::of), also for a scenario whose type is erased.
    pub(crate) fn in_scenario(scenario: &AnyScenario, measures: &Measures) -> Option<Measured> {
        Measured::with(scenario.count_names(), scenario.awaits_answers(), measures)
    }

    fn with(names: Vec<&'static str>, has_answers: bool, measures: &Measures) -> Option<Measured> {
        let counts = Vec::from_iter(names.into_iter().zip(measures.counts.iter().copied()));
        let requests = has_answers.then(|| requests(measures));
        (requests.is_some() || !counts.is_empty()).then_some(Measured { requests, counts })
    }
}

fn requests(measures: &Measures) -> Requests {
    let sent = u128::from(measures.sent) * 10;
    Requests {
        asked: measures.asked,
        answered: measures.answered,
        given_up: measures.given_up,
        tenths_of_messages_each: sent
            .checked_div(u128::from(measures.answered))
            .map(|tenths| tenths as u64),
        latency: percentiles(measures),
        availability: Availability {
            slice_micros: SLICE.as_micros(),
            stormy: measures.stormy.clone(),
            healed: measures.healed.clone(),
        },
    }
}

fn percentiles(measures: &Measures) -> Option<Percentiles> {
    let latency = &measures.latency;
    let at_most = |of_100_000| latency.at_most(of_100_000).map(Span::as_micros);
    Some(Percentiles {
        count: latency.count(),
        p50: at_most(50_000)?,
        p90: at_most(90_000)?,
        p99: at_most(99_000)?,
        p99_9: at_most(99_900)?,
        max: latency.most().as_micros(),
        buckets: latency.buckets(),
    })
}
