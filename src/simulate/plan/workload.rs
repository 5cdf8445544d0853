//! Client workloads: arrivals, keys, operations and retries.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::protocol::{Span, Units};
use crate::simulate::plan::latency::Latency;
use crate::simulate::plan::spans;
use crate::simulate::plan::validate::MAX_FAULT_PHASE;
use crate::util::words::pluralize;

/// The behaviour of the clients in a run. Omitted fields take their default when deserialized.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Workload {
    /// The number of clients.
    pub clients: u8,
    /// The mean time that a client waits before a request or a retry.
    #[serde(with = "spans")]
    pub think: Span,
    /// The maximum number of unanswered requests that each client gives up. Their outcome stays
    /// unknown. Without [`waits`](Self::waits), a client gives up at random, on one attempt in ten.
    pub gives_up: u8,
    /// How long a client waits for a response before it gives up, counted from when a node first
    /// accepted the request.
    #[serde(with = "spans::optional", skip_serializing_if = "Option::is_none")]
    pub waits: Option<Span>,
    /// Open-loop arrivals, which do not wait for earlier responses. If `None`, the loop is closed:
    /// a client starts its think time when its last request is answered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub arrivals: Option<Arrivals>,
    /// The key distribution. Defaults to uniform over the scenario's keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<Keys>,
    /// The weight of each operation, by name. If empty, all have the same weight.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub mix: BTreeMap<String, u32>,
    /// The retry policy. By default, a client resends the same request after its think time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retries: Option<Retries>,
    /// Whether clients repeat their scripts.
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub repeats: bool,
    /// Whether a client that [awaits its answers](crate::Protocol::awaited_answers) gives up after a fault
    /// that cannot have lost its request. Only a stall that an earlier release has saved sets it.
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub gives_up_after_any_fault: bool,
}

/// When requests arrive in an open loop.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Arrivals {
    /// At fixed intervals.
    Constant {
        /// The interval at each client.
        #[serde(with = "spans")]
        every: Span,
        /// The maximum number of outstanding requests per client, each in its own session. Further
        /// requests queue.
        outstanding: u8,
    },
    /// At exponentially distributed intervals: a Poisson process.
    Poisson {
        /// The mean interval at each client.
        #[serde(with = "spans")]
        every: Span,
        /// As in [`Arrivals::Constant`].
        outstanding: u8,
    },
}

/// The distribution of keys, which are numbered from 0.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Keys {
    /// Always key 0.
    One,
    /// All keys are equally likely.
    Uniform {
        /// The number of keys.
        of: u32,
    },
    /// The k-th key has weight `1 / k^exponent` (Zipf's law).
    Zipf {
        /// The number of keys.
        of: u32,
        /// The exponent in thousandths. With 0 all keys are equally likely, and with 1000 the first
        /// is twice as likely as the second.
        exponent: u32,
    },
    /// Key 0 is hot, and the others are equally likely.
    Hot {
        /// The number of keys.
        of: u32,
        /// How many requests in a million are for key 0.
        #[serde(deserialize_with = "super::script::millionths")]
        share: u32,
    },
}

/// What a client does when a request is not answered.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Retries {
    /// It waits until it gives up. A client that may give up no more requests resends instead.
    Never,
    /// It resends the request with the same number, so that servers can deduplicate it.
    Same(Spacing),
    /// It gives the request up and sends the operation again with a new number. The outcome of the
    /// old request stays unknown.
    Anew(Spacing),
}

/// The delay between attempts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Spacing {
    /// A fixed delay.
    Fixed(#[serde(with = "spans")] Span),
    /// Exponential backoff: the delay doubles after each attempt.
    Backoff {
        /// The delay after the first attempt.
        #[serde(with = "spans")]
        first: Span,
        /// The maximum delay.
        #[serde(with = "spans")]
        most: Span,
    },
}

impl Default for Workload {
    /// Three clients, which send a request every 200 milliseconds on average and never give up.
    fn default() -> Workload {
        Workload {
            clients: 3,
            think: 200.ms(),
            gives_up: 0,
            waits: None,
            arrivals: None,
            keys: None,
            mix: BTreeMap::new(),
            retries: None,
            repeats: false,
            gives_up_after_any_fault: false,
        }
    }
}

impl Workload {
    /// Returns whether the workload has no timeouts, arrivals, keys, operation mix or retry policy.
    pub(in crate::simulate) fn is_plain(&self) -> bool {
        let Workload { waits, arrivals, keys, mix, retries, .. } = self;
        waits.is_none()
            && arrivals.is_none()
            && keys.is_none()
            && mix.is_empty()
            && retries.is_none()
    }

    /// Returns the maximum number of outstanding requests over all clients.
    pub(in crate::simulate) fn sessions(&self) -> usize {
        let each = self.arrivals.map_or(1, |arrivals| arrivals.outstanding());
        usize::from(self.clients) * usize::from(each)
    }

    /// Returns an error message if the workload is invalid in any scenario.
    pub(in crate::simulate) fn error(&self) -> Option<String> {
        let arrivals = self.arrivals.map(|arrivals| arrivals.every());
        let limits = [
            (self.waits, Latency::MOST),
            (arrivals, MAX_FAULT_PHASE),
            (Some(self.think), MAX_FAULT_PHASE),
        ];
        let long =
            limits.into_iter().find_map(|(span, max)| Some((span.filter(|it| *it > max)?, max)));
        let as_new = matches!(self.retries, Some(Retries::Anew(_)));
        if let Some((span, max)) = long {
            return Some(format!("{span} is too long; write at most {max}"));
        }
        if let Some(why) = self.arrivals.and_then(Arrivals::error) {
            return Some(why);
        }
        if self.think == Span::ZERO {
            return Some(
                "a think time of 0us sends endless requests at one instant; write 1us or more"
                    .to_string(),
            );
        }
        if self.waits == Some(Span::ZERO) {
            return Some("a client that waits 0us gives up at once; write 1us or more".to_string());
        }
        if self.gives_up == 0 && (self.waits.is_some() || as_new) {
            let how = if as_new {
                "retrying as a new request gives up the old one"
            } else {
                "`waits` makes a client give up"
            };
            return Some(format!("{how}, but gives_up is 0; say how many requests it may give up"));
        }
        if self.retries == Some(Retries::Never) && self.waits.is_none() {
            return Some(
                "a client that never retries may wait forever; say how long it waits".to_string(),
            );
        }
        if !self.mix.is_empty() && self.mix.values().all(|weight| *weight == 0) {
            return Some("all weights of the mix are 0; write 1 or more for one".to_string());
        }
        let keys = self.keys.and_then(Keys::error);
        keys.or_else(|| self.retries?.spacing()?.error())
    }
}

impl Arrivals {
    /// The minimum interval. Queued requests take memory.
    pub(super) const MIN_INTERVAL: Span = Span::micros(100);

    /// Returns the mean interval between arrivals at one client.
    pub fn every(self) -> Span {
        match self {
            Arrivals::Constant { every, .. } | Arrivals::Poisson { every, .. } => every,
        }
    }

    /// Returns the maximum number of outstanding requests per client.
    pub fn outstanding(self) -> u8 {
        match self {
            Arrivals::Constant { outstanding, .. } | Arrivals::Poisson { outstanding, .. } => {
                outstanding
            }
        }
    }

    fn error(self) -> Option<String> {
        if self.every() < Arrivals::MIN_INTERVAL {
            let every = self.every();
            let min = Arrivals::MIN_INTERVAL;
            return Some(format!("requests arrive every {every}; write {min} or more"));
        }
        (self.outstanding() == 0)
            .then(|| "0 requests outstanding; write 1 or more for each client".to_string())
    }
}

impl Keys {
    /// The maximum number of keys.
    const MAX: u32 = 65_536;

    /// Returns the number of keys.
    pub fn of(self) -> u32 {
        match self {
            Keys::One => 1,
            Keys::Uniform { of } | Keys::Zipf { of, .. } | Keys::Hot { of, .. } => of,
        }
    }

    fn error(self) -> Option<String> {
        match self {
            Keys::Zipf { exponent: 10_001.., .. } => {
                Some("the exponent is in thousandths; write at most 10000".to_string())
            }
            Keys::Hot { share: 1_000_001.., .. } => {
                Some("the share is in parts per million; write at most 1000000".to_string())
            }
            _ if self.of() == 0 => Some("0 keys; write 1 or more".to_string()),
            _ => (self.of() > Keys::MAX)
                .then(|| format!("{} keys; write at most {}", self.of(), Keys::MAX)),
        }
    }
}

impl Retries {
    /// Returns the delay between attempts, if there are retries.
    pub(in crate::simulate) fn spacing(self) -> Option<Spacing> {
        match self {
            Retries::Never => None,
            Retries::Same(spacing) | Retries::Anew(spacing) => Some(spacing),
        }
    }
}

impl Spacing {
    /// Returns the delay after attempt number `tries`, counted from 1.
    pub(in crate::simulate) fn after(self, tries: u32) -> Span {
        match self {
            Spacing::Fixed(span) => span,
            Spacing::Backoff { first, most: max } => {
                (first * (1 << (tries.clamp(1, 32) - 1))).min(max)
            }
        }
    }

    fn error(self) -> Option<String> {
        let (first, max) = match self {
            Spacing::Fixed(span) => (span, span),
            Spacing::Backoff { first, most: max } => (first, max),
        };
        if first == Span::ZERO {
            return Some("retries are 0us apart; write 1us or more".to_string());
        }
        if first > max {
            return Some(format!("first {first} is more than most {max}; swap them"));
        }
        (max > Latency::MOST).then(|| format!("{max} is too long; write at most {}", Latency::MOST))
    }
}

/// Formats the clients, and then one line for each optional setting. `{:#}` is the wording of reports.
impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Workload {
            clients, think, gives_up, waits, arrivals, keys, mix, retries, repeats, ..
        } = self;
        write!(f, "{}, asking every {think} on average", pluralize(clients, "client"))?;
        if f.alternate() {
            write!(f, " in the fault phase")?;
        }
        match gives_up {
            0 if f.alternate() => {}
            _ if f.alternate() => {
                write!(f, "; each may give up {}", pluralize(gives_up, "request"))?
            }
            0 => write!(f, ", never giving up")?,
            1 => write!(f, ", each giving up once")?,
            _ => write!(f, ", each giving up {gives_up} times")?,
        }
        if let Some(waits) = waits {
            write!(f, " after {waits}")?;
        }
        writeln!(f, "{}", if *repeats { ", repeating their scripts" } else { "" })?;
        if let Some(arrivals) = arrivals {
            writeln!(f, "{arrivals}")?;
        }
        if let Some(keys) = keys {
            writeln!(f, "{keys}")?;
        }
        if !mix.is_empty() {
            let shares: Vec<String> =
                mix.iter().map(|(name, weight)| format!("{name} {weight}")).collect();
            writeln!(f, "operations: {}", shares.join(", "))?;
        }
        retries.map_or(Ok(()), |retries| writeln!(f, "{retries}"))
    }
}

impl fmt::Display for Arrivals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let every = self.every();
        let outstanding = self.outstanding();
        let how = if matches!(self, Arrivals::Poisson { .. }) { " on average" } else { "" };
        write!(f, "requests arrive every {every}{how}, {outstanding} outstanding per client")
    }
}

impl fmt::Display for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Keys::One => f.write_str("one key"),
            Keys::Uniform { of } => write!(f, "{}, uniform", pluralize(of, "key")),
            Keys::Zipf { of, exponent } => {
                write!(f, "{} by Zipf's law, exponent {exponent} thousandths", pluralize(of, "key"))
            }
            Keys::Hot { of, share } => {
                write!(
                    f,
                    "{}, {} % for the first",
                    pluralize(of, "key"),
                    f64::from(*share) / 10_000.0
                )
            }
        }
    }
}

impl fmt::Display for Retries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Retries::Never => f.write_str("no retries"),
            Retries::Same(spacing) => write!(f, "the same request is retried {spacing}"),
            Retries::Anew(spacing) => write!(f, "a request is retried as a new one {spacing}"),
        }
    }
}

impl fmt::Display for Spacing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Spacing::Fixed(span) => write!(f, "after {span}"),
            Spacing::Backoff { first, most: max } => {
                write!(f, "after {first}, then twice as long each time, at most {max}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::{pin, pin_case};

    use super::*;
    use crate::simulate::Plan;

    fn parse(workload: &str) -> Result<Plan, crate::simulate::PlanError> {
        Plan::from_toml(&format!("stormy = \"9s\"\nworkload = {{ {workload} }}"))
    }

    #[test]
    fn a_workload_round_trips_and_is_displayed() {
        for (text, expected) in [
            ("", Workload::default()),
            (
                "gives_up = 3, waits = \"1.5s\", retries = \"never\"",
                Workload {
                    gives_up: 3,
                    waits: Some(1_500.ms()),
                    retries: Some(Retries::Never),
                    ..Workload::default()
                },
            ),
            (
                "arrivals = { constant = { every = \"10ms\", outstanding = 2 } }, \
                 keys = { zipf = { of = 100, exponent = 900 } }, \
                 retries = { same = { fixed = \"1s\" } }",
                Workload {
                    arrivals: Some(Arrivals::Constant { every: 10.ms(), outstanding: 2 }),
                    keys: Some(Keys::Zipf { of: 100, exponent: 900 }),
                    retries: Some(Retries::Same(Spacing::Fixed(1.s()))),
                    ..Workload::default()
                },
            ),
            (
                "gives_up = 9, arrivals = { poisson = { every = \"10ms\", outstanding = 2 } }, \
                 keys = { hot = { of = 5, share = 900000 } }, mix = { read = 9, write = 1 }, \
                 retries = { anew = { backoff = { first = \"1ms\", most = \"1s\" } } }",
                Workload {
                    gives_up: 9,
                    arrivals: Some(Arrivals::Poisson { every: 10.ms(), outstanding: 2 }),
                    keys: Some(Keys::Hot { of: 5, share: 900_000 }),
                    mix: [("read".to_string(), 9), ("write".to_string(), 1)].into(),
                    retries: Some(Retries::Anew(Spacing::Backoff { first: 1.ms(), most: 1.s() })),
                    ..Workload::default()
                },
            ),
            (
                "keys = { uniform = { of = 7 } }",
                Workload { keys: Some(Keys::Uniform { of: 7 }), ..Workload::default() },
            ),
            ("keys = \"one\"", Workload { keys: Some(Keys::One), ..Workload::default() }),
        ] {
            let plan = parse(text).unwrap_or_else(|error| panic!("{error}: {text}"));
            assert_eq!(plan.workload, expected, "{text}");
            pin(&plan.workload);
            assert_eq!(Plan::from_toml(&plan.to_toml()).as_ref(), Ok(&plan), "{}", plan.to_toml());
        }
    }

    #[test]
    fn each_error_has_its_line_and_a_remedy() {
        for text in [
            "waits = 5",
            "waits = \"5s\"",
            "gives_up = 1, waits = \"0s\"",
            "gives_up = 1, waits = \"2m\", retries = \"always\"",
            "retries = \"never\"",
            "retries = { anew = { fixed = \"1s\" } }",
            "retries = { same = { fixed = \"0s\" } }",
            "retries = { same = { backoff = { first = \"2s\", most = \"1s\" } } }",
            "retries = { same = { fixed = \"61m\" } }",
            "gives_up = 1, waits = \"61m\"",
            "arrivals = { poisson = { every = \"1s\" } }",
            "arrivals = { poisson = { every = \"0s\", outstanding = 1 } }",
            "arrivals = { constant = { every = \"1s\", outstanding = 0 } }",
            "keys = { uniform = { of = 0 } }",
            "keys = { uniform = { of = 70000 } }",
            "keys = { zipf = { of = 9, exponent = 20000 } }",
            "keys = { hot = { of = 9, share = 2000000 } }",
            "keys = \"two\"",
            "mix = { read = 0, write = 0 }",
            "mix = { read = -1 }",
        ] {
            let error = parse(text).expect_err(text);
            pin_case(&text, &error.why);
            assert_eq!(error.line, Some(2), "{text}: {error}");
        }
    }

    #[test]
    fn retry_delays_are_fixed_or_double() {
        let after = |spacing: Spacing| [1, 2, 3, 4, 99].map(|tries| spacing.after(tries));
        assert_eq!(after(Spacing::Fixed(7.ms())), [7.ms(); 5]);
        let backoff = Spacing::Backoff { first: 20.ms(), most: 100.ms() };
        assert_eq!(after(backoff), [20.ms(), 40.ms(), 80.ms(), 100.ms(), 100.ms()]);
    }
}
