//! The facts of a violation as files have them. A default is left out.

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::protocol::NodeId;
use crate::protocol::cuts::Cuts;
use crate::scenario::DownLimit;
use crate::scenario::failure::needs::{LaterFaults, Needs};
use crate::scenario::failure::{
    Cause, Context, Details, Loss, PanicSource, Unrecovering, Violation,
};
use crate::util::is_default;

/// The field `failure`. It has no site of a panic, so that a file survives a moved line.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct SavedFailure {
    #[serde(skip_serializing_if = "is_default")]
    text: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    cause: Option<SavedCause>,
    #[serde(skip_serializing_if = "is_default")]
    noticed_by: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    recovery: Option<SavedRecovery>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum SavedCause {
    Signature(Hex),
    Panic(PanicSource),
    Unconverged(String),
    Nondeterminism,
    TwoViews,
    Fairness,
    Undecided,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct SavedRecovery {
    #[serde(skip_serializing_if = "is_default")]
    ending: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    cuts: Cuts,
    #[serde(skip_serializing_if = "is_default")]
    lost: Option<SavedLoss>,
    #[serde(skip_serializing_if = "is_default")]
    could_recover: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum SavedLoss {
    Uncounted,
    Assumed,
    #[serde(untagged)]
    Messages(usize),
}

/// The field `needs`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct SavedNeeds {
    #[serde(skip_serializing_if = "is_default")]
    crashes: Vec<NodeId>,
    #[serde(skip_serializing_if = "is_default")]
    drift: bool,
    #[serde(skip_serializing_if = "is_default")]
    former_liveness: bool,
    #[serde(skip_serializing_if = "is_default")]
    drops_in_flight: bool,
    /// It implies `restarts`.
    #[serde(skip_serializing_if = "is_default")]
    drops_later: bool,
    #[serde(skip_serializing_if = "is_default")]
    restarts: bool,
    #[serde(skip_serializing_if = "is_default")]
    stay_down: u16,
    #[serde(skip_serializing_if = "is_default")]
    also_down: Option<NodeId>,
    #[serde(skip_serializing_if = "is_default")]
    inputs: Option<Hex>,
    #[serde(skip_serializing_if = "is_default")]
    seed: Option<Hex>,
}

/// A hash in 16 hexadecimal digits. As a number, JavaScript and jq would round it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Hex(pub(crate) u64);

impl Serialize for Hex {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{:016x}", self.0))
    }
}

impl<'de> Deserialize<'de> for Hex {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Hex, D::Error> {
        let digits = String::deserialize(from)?;
        let hash = u64::from_str_radix(&digits, 16);
        hash.map(Hex).map_err(|_| D::Error::custom("expected 16 hexadecimal digits"))
    }
}

impl Details {
    #[inline]
    pub(crate) fn to_saved(&self) -> (SavedFailure, SavedNeeds) {
        let cause = match self.cause.clone() {
            Cause::Predicate | Cause::Ambiguous => None,
            Cause::Undecided => Some(SavedCause::Undecided),
            Cause::Signed(hash) => Some(SavedCause::Signature(Hex(hash))),
            Cause::Panic { source, .. } => Some(SavedCause::Panic(source)),
            Cause::Unconverged(time) => Some(SavedCause::Unconverged(time)),
            Cause::Nondeterminism => Some(SavedCause::Nondeterminism),
            Cause::TwoViews => Some(SavedCause::TwoViews),
            Cause::Fairness => Some(SavedCause::Fairness),
        };
        let mut failure = SavedFailure { text: self.text.clone(), cause, ..Default::default() };
        match &self.context {
            Context::Steps => {}
            Context::Repetition(noticed) => failure.noticed_by = Some(noticed.clone()),
            Context::Recovery(run) => {
                let Unrecovering { cuts, loss, ref ending, could_recover, .. } = **run;
                let lost = match loss {
                    Loss::None => None,
                    Loss::Messages(count) => Some(SavedLoss::Messages(count)),
                    Loss::Uncounted => Some(SavedLoss::Uncounted),
                    Loss::Assumed => Some(SavedLoss::Assumed),
                };
                let ending = ending.clone();
                failure.recovery = Some(SavedRecovery { ending, cuts, lost, could_recover });
            }
        }

        let Needs {
            inputs,
            excluded_crashes,
            has_drift,
            has_former_rules,
            loses_in_flight,
            later,
            seed,
        } = self.needs;
        let limit = match later {
            LaterFaults::StayDown(limit) => limit,
            _ => DownLimit::default(),
        };
        let needs = SavedNeeds {
            crashes: excluded_crashes.iter().collect(),
            drift: has_drift,
            former_liveness: has_former_rules,
            drops_in_flight: loses_in_flight,
            drops_later: later == LaterFaults::LossAndRestart,
            restarts: later.has_restart(),
            stay_down: limit.any,
            also_down: limit.one_of.iter().next(),
            seed: seed.map(Hex),
            inputs: inputs.map(Hex),
        };
        (failure, needs)
    }

    #[inline]
    pub(crate) fn from_saved(failure: SavedFailure, needs: SavedNeeds) -> Details {
        let cause = match failure.cause {
            None => Cause::Predicate,
            Some(SavedCause::Signature(Hex(hash))) => Cause::Signed(hash),
            Some(SavedCause::Panic(source)) => Cause::Panic { source, site: None },
            Some(SavedCause::Unconverged(time)) => Cause::Unconverged(time),
            Some(SavedCause::Nondeterminism) => Cause::Nondeterminism,
            Some(SavedCause::TwoViews) => Cause::TwoViews,
            Some(SavedCause::Fairness) => Cause::Fairness,
            Some(SavedCause::Undecided) => Cause::Undecided,
        };
        let context = match failure.recovery {
            Some(SavedRecovery { ending, cuts, lost, could_recover }) => {
                let loss = match lost {
                    None => Loss::None,
                    Some(SavedLoss::Messages(count)) => Loss::Messages(count),
                    Some(SavedLoss::Uncounted) => Loss::Uncounted,
                    Some(SavedLoss::Assumed) => Loss::Assumed,
                };
                let run = Unrecovering {
                    cuts,
                    loss,
                    ending,
                    could_recover,
                    replaces: None,
                    had_drops: false,
                    outdated: None,
                };
                Context::Recovery(Box::new(run))
            }
            None => failure.noticed_by.map_or(Context::Steps, Context::Repetition),
        };

        let limit =
            DownLimit { any: needs.stay_down, one_of: needs.also_down.into_iter().collect() };
        let later = match (needs.drops_later, needs.restarts) {
            (true, _) => LaterFaults::LossAndRestart,
            (false, true) => LaterFaults::Restart,
            (false, false) if !limit.is_zero() => LaterFaults::StayDown(limit),
            (false, false) => LaterFaults::None,
        };
        let needs = Needs {
            inputs: needs.inputs.map(|Hex(digest)| digest),
            excluded_crashes: needs.crashes.into_iter().collect(),
            has_drift: needs.drift,
            has_former_rules: needs.former_liveness,
            loses_in_flight: needs.drops_in_flight,
            later,
            seed: needs.seed.map(|Hex(seed)| seed),
        };
        Details { text: failure.text, cause, context, needs }
    }
}

/// A violation outside a counterexample, with the same fields.
#[derive(Serialize, Deserialize)]
struct SavedViolation {
    invariant: String,
    reason: String,
    #[serde(default, skip_serializing_if = "is_default")]
    failure: SavedFailure,
    #[serde(default, skip_serializing_if = "is_default")]
    needs: SavedNeeds,
}

impl Serialize for Violation {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (invariant, reason) = (self.invariant.clone(), self.reason.clone());
        let (failure, needs) = self.details.to_saved();
        SavedViolation { invariant, reason, failure, needs }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Violation {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Violation, D::Error> {
        let SavedViolation { invariant, reason, failure, needs } = Deserialize::deserialize(from)?;
        Ok(Violation::from_parts(&invariant, &reason, &Details::from_saved(failure, needs)))
    }
}
