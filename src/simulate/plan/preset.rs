//! The source of a campaign's plans: the scenario, a preset, or a fixed plan.

use std::fmt;
use std::str::FromStr;

use crate::protocol::Protocol;
use crate::scenario::{FaultKinds, Scenario};
use crate::simulate::RunKey;
use crate::simulate::UnsuitablePlans;
use crate::simulate::campaign::runner::sampled_plan;
use crate::simulate::plan::Plan;
use crate::simulate::plan::strategy::PlanStrategy;
use crate::util::errors::ParseError;

/// Where the plans of a campaign's runs come from.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Plans {
    /// Each run samples a plan from the scenario's simulation settings.
    #[default]
    Drawn,
    /// Each run samples a plan from a preset, within what the scenario allows.
    Preset(Preset),
    /// All runs use this plan. They still differ in message loss, latencies and timer delays.
    Given(Box<Plan>),
}

/// A named set of fault kinds. A preset uses only those that the scenario allows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Preset {
    /// No faults.
    Calm,
    /// Lost, duplicated and delayed messages, and slow nodes and links.
    Flaky,
    /// Partitions: single nodes, splits, minorities, bridges, rings of majorities, one-way and
    /// flapping links.
    Partitions,
    /// Single, simultaneous, rolling and repeated crashes, with power failures and disk wipes if
    /// the scenario allows them.
    Crashes,
    /// Clock offsets, drift, jumps, freezes and corrections.
    Clocks,
    /// All faults. Each run samples which kinds it has, and their rates.
    Storm,
    /// The usual Jepsen schedule: partitions, pauses, crashes and clock faults, one at a time, each
    /// followed by an equally long recovery period.
    Jepsen,
}

impl Preset {
    /// All presets.
    pub const ALL: [Preset; 7] = [
        Preset::Calm,
        Preset::Flaky,
        Preset::Partitions,
        Preset::Crashes,
        Preset::Clocks,
        Preset::Storm,
        Preset::Jepsen,
    ];

    /// Returns the name used on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Preset::Calm => "calm",
            Preset::Flaky => "flaky",
            Preset::Partitions => "partitions",
            Preset::Crashes => "crashes",
            Preset::Clocks => "clocks",
            Preset::Storm => "storm",
            Preset::Jepsen => "jepsen",
        }
    }

    /// Returns the preset's fault kinds, restricted to `allowed`. A compound kind, such as crash
    /// waves, is allowed if its basic kind is.
    pub fn kinds(self, allowed: FaultKinds) -> FaultKinds {
        let all = FaultKinds {
            patterns: allowed.partitions,
            slow: allowed.pauses,
            waves: allowed.crashes,
            corrections: allowed.clocks,
            networks: true,
            ..allowed
        };
        let none = FaultKinds::NONE;
        match self {
            Preset::Calm => none,
            Preset::Flaky => FaultKinds {
                loss: all.loss,
                duplication: all.duplication,
                slow: all.slow,
                networks: true,
                ..none
            },
            Preset::Partitions => {
                FaultKinds { partitions: all.partitions, patterns: all.patterns, ..none }
            }
            Preset::Crashes => {
                let FaultKinds { crashes, waves, wipes, power, .. } = all;
                FaultKinds { crashes, waves, wipes, power, ..none }
            }
            Preset::Clocks => {
                FaultKinds { clocks: all.clocks, corrections: all.corrections, ..none }
            }
            Preset::Storm => all,
            Preset::Jepsen => FaultKinds {
                loss: false,
                duplication: false,
                slow: false,
                networks: false,
                wipes: false,
                power: false,
                ..all
            },
        }
    }
}

impl Plans {
    /// Returns whether the times of faults are left open, as paced runs require.
    pub fn allow_pacing(&self) -> bool {
        !matches!(self, Plans::Given(_) | Plans::Preset(Preset::Calm | Preset::Jepsen))
    }

    /// Returns the description used in a verdict, or `None` for the default.
    pub fn in_words(&self) -> Option<String> {
        match self {
            Plans::Drawn => None,
            Plans::Preset(preset) => Some(format!("sampled from preset {preset}")),
            Plans::Given(_) => Some("with the given plan".to_string()),
        }
    }
}

impl fmt::Display for Preset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Preset {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Preset, ParseError> {
        Preset::ALL.into_iter().find(|preset| preset.name() == text).ok_or_else(|| {
            let names = Preset::ALL.map(Preset::name).join(", ");
            ParseError(format!("there is no preset `{text}`; choose one of: {names}"))
        })
    }
}

/// Returns the plan of run number `run` of a campaign with `seed`. A paced run is executed to
/// record its faults.
///
/// # Errors
///
/// Returns an error if the given plan or preset is invalid for the scenario.
pub fn plan_under<P: Protocol>(
    scenario: &Scenario<P>,
    plans: &Plans,
    seed: u64,
    run: u64,
) -> Result<Plan, UnsuitablePlans> {
    let strategy = PlanStrategy::of(scenario).under(plans, scenario)?;
    Ok(sampled_plan(&scenario.erased(), &strategy, RunKey::decode(seed, run)))
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;

    #[test]
    fn a_preset_is_parsed_from_its_name() {
        for preset in Preset::ALL {
            assert_eq!(preset.to_string().parse(), Ok(preset));
        }
        pin(&"tornado".parse::<Preset>().expect_err("there is none"));
    }

    #[test]
    fn presets_use_only_allowed_faults() {
        let networks = |preset| matches!(preset, Preset::Flaky | Preset::Storm);
        for preset in Preset::ALL {
            let kinds = preset.kinds(FaultKinds::NONE);
            let expected = FaultKinds { networks: networks(preset), ..FaultKinds::NONE };
            assert_eq!(kinds, expected, "{preset}: a network without loss is no fault");
            assert!(!preset.kinds(FaultKinds::ALL).wipes, "{preset}");
        }
    }
}
