//! The faults and settings that a failure depends on, and that its steps do not show.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use crate::protocol::{NodeId, Protocol};
use crate::scenario::cuts::CutRule;
use crate::scenario::failure::{Loss, Violation};
use crate::scenario::rebuilding::rebuilding;
use crate::scenario::{DownLimit, Invariant, NodeBits, RecoveryRules, Scenario, Scope};
use crate::util::is_default;

/// The highest `RecoveryConfig::overtaken` with which drift was no violation in format 1.
const FORMER_OVERTAKEN: u8 = 3;

/// The faults that a failure needs after its last step, because a node is down there.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum LaterFaults {
    #[default]
    None,
    /// The node restarts.
    Restart,
    /// A message to the node is lost, and then the node restarts.
    LossAndRestart,
    /// The nodes stay down within this limit, even if the scenario has restarts.
    StayDown(DownLimit),
}

impl LaterFaults {
    pub(crate) fn has_restart(self) -> bool {
        matches!(self, LaterFaults::Restart | LaterFaults::LossAndRestart)
    }
}

/// How a check has simulated its scenario.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SimulationSetting {
    /// The user has turned simulation off.
    Off,
    /// Clients send each scripted input once.
    InputsOnce,
    /// Clients repeat their scripts.
    InputsRepeat,
    /// Nothing overrides the scenario.
    #[default]
    AsDeclared,
}

impl SimulationSetting {
    /// Returns the setting in which the clients of `scenario` repeat their scripts or do not.
    pub(crate) fn overriding<P: Protocol>(scenario: &Scenario<P>, repeats: bool) -> Self {
        match repeats {
            _ if scenario.scripts.is_empty() || scenario.repeats() == repeats => Self::AsDeclared,
            true => Self::InputsRepeat,
            false => Self::InputsOnce,
        }
    }

    /// Returns whether clients repeat their scripts, if this setting decides that.
    pub(crate) fn repeats(self) -> Option<bool> {
        match self {
            Self::InputsOnce => Some(false),
            Self::InputsRepeat => Some(true),
            Self::Off | Self::AsDeclared => None,
        }
    }

    /// Returns the scenario whose simulated clients follow this setting.
    pub(crate) fn applied_to<P: Protocol>(self, scenario: &Scenario<P>) -> Scenario<P> {
        let mut scenario = scenario.clone();
        scenario.simulation.repeats = self.repeats().or(scenario.simulation.repeats);
        scenario
    }
}

/// The budget of a default check, in ten-thousandths of the default.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(try_from = "f64", into = "f64")]
pub(crate) struct CheckBudget(u32);

impl TryFrom<f64> for CheckBudget {
    type Error = &'static str;

    fn try_from(factor: f64) -> Result<CheckBudget, Self::Error> {
        (factor > 0.0).then(|| CheckBudget::new(factor)).ok_or("a budget is above 0")
    }
}

impl From<CheckBudget> for f64 {
    fn from(budget: CheckBudget) -> f64 {
        budget.factor()
    }
}

impl CheckBudget {
    pub(crate) const DEFAULT: CheckBudget = CheckBudget(10_000);

    pub(crate) fn new(factor: f64) -> CheckBudget {
        CheckBudget(((factor * f64::from(Self::DEFAULT.0)).round() as u32).max(1))
    }

    pub(crate) fn factor(self) -> f64 {
        f64::from(self.0) / f64::from(Self::DEFAULT.0)
    }
}

/// What a violation needs beside its steps.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Needs {
    /// The digest of the inputs that a stalled run has sampled from a strategy.
    pub(crate) inputs: Option<u64>,
    /// The nodes that a short check has crashed, although `may_crash` excludes them.
    pub(crate) excluded_crashes: NodeBits,
    /// Whether timers must drift from their delays.
    pub(crate) has_drift: bool,
    /// Whether it is a violation of liveness by the rules of format 1 for timers, samples and faults.
    pub(crate) has_former_rules: bool,
    /// Whether a violation of `converges` needs the loss of the messages in flight.
    pub(crate) loses_in_flight: bool,
    pub(crate) later: LaterFaults,
    /// For a violation of `converges`, the seed of its timed run, unless that is the usual one.
    pub(crate) seed: Option<u64>,
}

/// The check that has found a violation: the field `check` of its file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct FindingCheck {
    /// Its budget, if that exceeds the default. Format 1 also has lower ones.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) budget: Option<CheckBudget>,
    /// The number of runs that it was asked for.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) runs: Option<u64>,
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) simulation: SimulationSetting,
    /// The number of runs that it took to find, if that exceeds the number of its own run.
    #[serde(rename = "runs_to_find", skip_serializing_if = "is_default")]
    pub(crate) effort_to_find: Option<u64>,
    /// Files of 0.2.0 have these two, which nothing reads.
    #[serde(skip_serializing)]
    pub(crate) rules: Unused,
    #[serde(skip_serializing)]
    pub(crate) states: Unused,
}

/// A number that a file may have, and that is forgotten.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(from = "u64")]
pub(crate) struct Unused;

impl From<u64> for Unused {
    fn from(_: u64) -> Unused {
        Unused
    }
}

impl Violation {
    pub(crate) fn needing(mut self, needs: Needs) -> Self {
        self.details.needs = needs;
        self
    }

    /// Returns the scenario that checks the invariant under the failure's cuts, and under no others.
    pub(crate) fn with_cuts<'s, P: Protocol>(
        &self,
        scenario: &'s Scenario<P>,
    ) -> Cow<'s, Scenario<P>> {
        let mut scenario = Cow::Borrowed(scenario);
        if self.recovery(&scenario).is_some_and(|it| scenario.cuts_of(it) != [self.cuts()]) {
            self.change_rules(scenario.to_mut(), |it| it.cuts = CutRule::Recorded(self.cuts()));
        }
        scenario
    }

    /// Like [`with_cuts`](Self::with_cuts), and `converges` takes the failure's timed run.
    pub(crate) fn with_own_case<'s, P: Protocol>(
        &self,
        scenario: &'s Scenario<P>,
    ) -> Cow<'s, Scenario<P>> {
        let mut scenario = self.with_cuts(scenario);
        if let Some(seed) = self.details.needs.seed {
            self.change_liveness(scenario.to_mut(), |invariant| {
                if let Scope::Converges(rules, _) = &mut invariant.scope {
                    rules.seed = seed;
                }
            });
        }
        scenario
    }

    /// Returns the scenario in which views are rebuilt, if the failure needs that to repeat.
    pub(crate) fn with_rebuilds<'s, P: Protocol>(
        &self,
        scenario: Cow<'s, Scenario<P>>,
    ) -> Cow<'s, Scenario<P>> {
        if self.has_two_views() { rebuilding(scenario) } else { scenario }
    }

    /// Returns the scenario in which the failure replays. Like a step, its cuts, losses and restarts
    /// apply whatever the scenario allows.
    pub(crate) fn for_replay<'s, P: Protocol>(
        &self,
        scenario: &'s Scenario<P>,
    ) -> Cow<'s, Scenario<P>> {
        let mut scenario = self.with_rebuilds(self.with_own_case(scenario));
        if self.lacks_later_faults(&scenario) {
            self.add_later_faults(scenario.to_mut());
        }
        match self.details.needs.later {
            LaterFaults::None => {}
            LaterFaults::StayDown(_) if scenario.faults.restarts == 0 => {}
            LaterFaults::StayDown(limit) => {
                scenario = Cow::Owned(scenario.staying_down(limit));
                // The shrinker and the check of a fix start from this budget, and must not end the
                // crashes that the failure needs.
                scenario.to_mut().faults.restarts = 0;
            }
            LaterFaults::Restart | LaterFaults::LossAndRestart => {
                scenario.to_mut().restart_every_node();
            }
        }
        if self.lacks_crashes(&scenario) {
            scenario.to_mut().crash_only(self.details.needs.excluded_crashes.iter());
        }
        if self.lacks_drift(&scenario) {
            self.change_liveness(scenario.to_mut(), |it| it.despite_drift = true);
        }
        if self.details.needs.has_former_rules {
            // Those releases restarted all nodes or none, and `converges` lost whatever it could.
            scenario.to_mut().restart_every_node();
            let may_lose = scenario.allows_implicit_loss();
            self.change_liveness(scenario.to_mut(), |invariant| {
                if let Scope::Converges(rules, _) = &mut invariant.scope {
                    rules.despite_loss = may_lose;
                }
                // A higher count was how those releases asked for drift.
                let is_high = |it: RecoveryRules| it.config.overtaken > FORMER_OVERTAKEN;
                invariant.despite_drift |= invariant.recovery_rules().is_some_and(is_high);
                invariant.has_former_rules = true;
            });
        }
        let may_lose = self.unrecovering().is_none_or(|run| run.loss != Loss::None);
        if self.recovery(&scenario).is_some() && may_lose || self.details.needs.loses_in_flight {
            self.set_despite_loss(scenario.to_mut(), true);
        }
        scenario
    }

    /// Returns the scenario with the cuts, losses and restarts that the failure is known to need, or
    /// `None` if a search of `scenario` has them all.
    pub(crate) fn with_missing_faults<P: Protocol>(
        &self,
        scenario: &Scenario<P>,
    ) -> Option<Scenario<P>> {
        let lacks_loss = self.lacks_loss_in_flight(scenario);
        let lacks_others = self.lacks_cuts(scenario) || self.lacks_later_faults(scenario);
        if !lacks_loss
            && !lacks_others
            && !self.lacks_crashes(scenario)
            && !self.lacks_drift(scenario)
        {
            return None;
        }

        let mut wider = self.with_cuts(scenario).into_owned();
        self.add_later_faults(&mut wider);
        if self.lacks_crashes(scenario) {
            wider.crash_only(self.details.needs.excluded_crashes.iter());
        }
        if self.lacks_drift(scenario) {
            self.change_liveness(&mut wider, |it| it.despite_drift = true);
        }
        if lacks_loss {
            self.set_despite_loss(&mut wider, true);
            wider.lost_only_when_down = false;
            // On FIFO links, or under a timing assumption, only a step loses a message.
            wider.faults.drops = wider.faults.drops.max((!wider.allows_implicit_loss()).into());
        }
        Some(wider)
    }

    /// Returns the scenario with the failure's cuts, in which a message to a node that is down waits
    /// for its restart, unless the failure loses all messages in flight.
    pub(crate) fn without_later_loss<P: Protocol>(&self, scenario: &Scenario<P>) -> Scenario<P> {
        let mut scenario = self.with_own_case(scenario).into_owned();
        scenario.faults.drops = 0;
        self.set_despite_loss(&mut scenario, self.loses_in_flight());
        scenario
    }

    /// Returns whether `scenario` never checks the invariant under the failure's cuts.
    pub(crate) fn lacks_cuts<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        self.recovery(scenario).is_some_and(|it| !scenario.cuts_of(it).contains(&self.cuts()))
    }

    /// Returns whether `scenario` may lose a message to a node that is down when faults stop.
    pub(crate) fn has_later_loss<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        let violated = scenario.find_invariant(&self.invariant);
        scenario.faults.drops > 0 || violated.is_some_and(Invariant::is_despite_loss)
    }

    fn loses_in_flight(&self) -> bool {
        let loss = self.unrecovering().map(|run| run.loss);
        self.details.needs.loses_in_flight
            || matches!(loss, Some(Loss::Messages(_) | Loss::Uncounted))
    }

    fn lacks_loss_in_flight<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        let violated = scenario.find_invariant(&self.invariant);
        let liveness = violated.filter(|it| it.is_liveness());
        let is_missing = liveness.is_some_and(|it| !scenario.may_lose_all(it.is_despite_loss()));
        // Connections have their own rules for loss.
        self.loses_in_flight() && is_missing && !scenario.has_connections()
    }

    fn lacks_crashes<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        let is_excluded = |id: NodeId| id.index() < scenario.nodes && !scenario.can_crash(id);
        self.details.needs.excluded_crashes.iter().any(is_excluded)
    }

    fn lacks_drift<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        let invariant = || scenario.find_invariant(&self.invariant);
        self.details.needs.has_drift && invariant().is_some_and(|it| scenario.ignores_drift(it))
    }

    fn lacks_later_faults<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        let has_restarts = scenario.faults.restarts > 0;
        match self.details.needs.later {
            LaterFaults::None => false,
            LaterFaults::Restart => !has_restarts,
            LaterFaults::LossAndRestart => !has_restarts || !self.has_later_loss(scenario),
            // Without restarts, every crash of the steps is permanent.
            LaterFaults::StayDown(limit) if !has_restarts && limit.one_of.is_empty() => false,
            LaterFaults::StayDown(limit) => !scenario.down_limit().includes(limit),
        }
    }

    fn add_later_faults<P: Protocol>(&self, scenario: &mut Scenario<P>) {
        if let LaterFaults::StayDown(limit) = self.details.needs.later {
            scenario.widen_down_limit(limit);
        } else if self.details.needs.later.has_restart() && scenario.faults.restarts == 0 {
            scenario.faults.restarts = 1;
            scenario.set_max_down(0);
        }
        if self.details.needs.later == LaterFaults::LossAndRestart && !self.has_later_loss(scenario)
        {
            scenario.faults.drops = 1;
        }
    }

    /// Returns the violated invariant, if it is about recovery.
    fn recovery<'s, P: Protocol>(&self, scenario: &'s Scenario<P>) -> Option<&'s Invariant<P>> {
        scenario.find_invariant(&self.invariant).filter(|it| it.recovery_rules().is_some())
    }

    fn change_liveness<P: Protocol>(
        &self,
        scenario: &mut Scenario<P>,
        change: impl FnOnce(&mut Invariant<P>),
    ) {
        let violated = scenario.invariants.iter_mut().find(|it| it.name == self.invariant);
        if let Some(invariant) = violated.filter(|it| it.is_liveness()) {
            change(invariant);
        }
    }

    fn change_rules<P: Protocol>(
        &self,
        scenario: &mut Scenario<P>,
        change: impl FnOnce(&mut RecoveryRules),
    ) {
        let violated = scenario.invariants.iter_mut().find(|it| it.name == self.invariant);
        if let Some(invariant) = violated.filter(|it| it.recovery_rules().is_some()) {
            change(invariant.recovery_rules_mut("a recorded fault"));
        }
    }

    fn set_despite_loss<P: Protocol>(&self, scenario: &mut Scenario<P>, value: bool) {
        self.change_liveness(scenario, |invariant| {
            if let Some(despite_loss) = invariant.despite_loss_mut() {
                *despite_loss = value;
            }
        });
    }
}
