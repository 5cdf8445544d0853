//! Samples and validates the operations, keys, arrivals and retries of a workload.

use rand::rand_core::Rng;

use crate::protocol::{Protocol, Units};
use crate::scenario::{Operations, Scenario};
use crate::simulate::plan::strategy::pick;
use crate::simulate::plan::time_scale::Scale;
use crate::simulate::plan::workload::{Arrivals, Keys, Retries, Spacing, Workload};
use crate::util::lists::collect_by_insert;
use crate::util::random::{below, between};
use crate::util::words::pluralize;

impl<P: Protocol> Scenario<P> {
    /// Returns the space of workloads to sample, if the scenario has operations.
    pub(in crate::simulate) fn workload_space(&self) -> Option<WorkloadSpace> {
        self.simulation.operations.as_ref().map(|operations| WorkloadSpace {
            names: operations.names,
            keys: operations.keys,
            sessions: self.simulation.clients,
            awaits_responses: self.awaits_answers(),
            retries: self.retries(),
        })
    }
}

impl Workload {
    /// Returns an error message if the workload conflicts with the simulation settings.
    pub(in crate::simulate) fn conflict<P: Protocol>(
        &self,
        scenario: &Scenario<P>,
    ) -> Option<String> {
        let config = &scenario.simulation;
        let open = self.arrivals.is_some();
        let retries = self.retries.is_some();
        if !config.generates_requests() && !self.is_plain() {
            let why = "the scenario's clients follow fixed scripts; leave out all but clients, \
             think, gives_up and repeats";
            return Some(why.to_string());
        }
        if scenario.generates_all_requests() && self.repeats {
            let why = "the scenario's clients generate their requests, and have no script to \
             repeat; leave out repeats";
            return Some(why.to_string());
        }
        if scenario.waits_without_retries()
            && (retries || self.waits.is_some() || self.gives_up > 0)
        {
            let why = "the protocol's clients wait for each answer and never retry; leave out \
             waits, retries and gives_up";
            return Some(why.to_string());
        }
        if !scenario.awaits_answers() && (retries || self.waits.is_some()) {
            let why = "the scenario's clients do not wait for responses, so they never retry; \
             leave out waits and retries";
            return Some(why.to_string());
        }
        let Some(Operations { names, keys, .. }) = &config.operations else {
            let chooses = self.keys.is_some() || !self.mix.is_empty();
            return chooses
                .then_some("the scenario has neither keys nor operations; leave out keys and mix")
                .map(str::to_string)
                .or_else(|| self.session_error(config.clients, open));
        };
        if let Some(name) = self.mix.keys().find(|name| !names.contains(&name.as_str())) {
            let names = names.join(", ");
            return Some(format!("there is no operation `{name}`; choose from: {names}"));
        }
        if let Some(of) = self.keys.map(Keys::of).filter(|of| of > keys) {
            return Some(format!("there are {of} keys, but the scenario has {keys}; use fewer"));
        }
        self.session_error(config.clients, open)
    }

    /// Returns an error message if the workload allows too many outstanding requests.
    fn session_error(&self, max: u8, open: bool) -> Option<String> {
        let sessions = self.sessions();
        // Each session and each client's queue needs a client id.
        let capacity = usize::from(max).min(255 - usize::from(self.clients));
        (open && sessions > capacity).then(|| {
            format!(
                "{} with {} outstanding each need {sessions} sessions, but the scenario has \
                 {capacity}; use fewer",
                pluralize(self.clients, "client"),
                pluralize(sessions / usize::from(self.clients.max(1)), "request")
            )
        })
    }
}

/// The space from which a workload's operations, keys, arrivals and retries are sampled.
#[derive(Clone, Debug)]
pub(in crate::simulate) struct WorkloadSpace {
    names: &'static [&'static str],
    keys: u32,
    /// The maximum number of outstanding requests.
    sessions: u8,
    /// Whether clients wait for responses.
    awaits_responses: bool,
    /// Whether they may retry.
    retries: bool,
}

impl WorkloadSpace {
    /// Samples the keys, operation mix, arrivals and retry policy.
    pub(in crate::simulate) fn sample(
        &self,
        stream: &mut impl Rng,
        workload: &mut Workload,
        scale: Scale,
    ) {
        let scaled = |span| scale.of(span).max(Arrivals::MIN_INTERVAL);
        let of = self.keys;
        let every = workload.think;
        let exponent = pick(stream, &[700, 1_000, 1_500]);
        let share = pick(stream, &[500_000, 900_000]);
        let keys =
            [Keys::One, Keys::Uniform { of }, Keys::Zipf { of, exponent }, Keys::Hot { of, share }];
        workload.keys = Some(pick(stream, &keys)).filter(|_| of > 1);
        let weights = self.names.iter().map(|name| (*name, pick(stream, &[1, 3, 10])));
        workload.mix = collect_by_insert(weights.map(|(name, weight)| (name.to_string(), weight)));
        let capacity = u64::from(self.sessions / workload.clients.max(1)).max(1);
        let outstanding =
            if self.awaits_responses { between(stream, 1, capacity) as u8 } else { 1 };
        let choice = below(stream, 4);
        workload.arrivals = match choice {
            _ if self.sessions > 127 => None,
            0 => Some(Arrivals::Constant { every, outstanding }),
            1 => Some(Arrivals::Poisson { every, outstanding }),
            _ => None,
        };
        let waits = scaled(pick(stream, &[1, 2, 5]).s());
        let spacing = pick(
            stream,
            &[
                Spacing::Fixed(scaled(100.ms())),
                Spacing::Fixed(scaled(1.s())),
                Spacing::Backoff { first: scaled(20.ms()), most: scaled(2.s()) },
            ],
        );
        let retries = pick(stream, &[0, 0, 1, 2, 3]);
        if !self.retries {
            return;
        }
        let gives_up = workload.gives_up > 0;
        workload.waits = Some(waits).filter(|_| gives_up && retries != 1);
        workload.retries = match retries {
            1 => Some(Retries::Same(spacing)),
            2 if gives_up => Some(Retries::Anew(spacing)),
            3 if gives_up => Some(Retries::Never),
            _ => None,
        };
    }
}
