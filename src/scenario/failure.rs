//! The engine's own description of a failure: what is violated, and what that depends on.
//!
//! `Violation` and `Counterexample` are released types that hold these facts as markers in their
//! reason. [`FailureFacts::read`] and [`FailureFacts::to_violation`] convert them.

use std::borrow::Cow;

use crate::protocol::cuts::Cuts;
use crate::protocol::{NodeId, Protocol};
use crate::scenario::cuts::CutRule;
use crate::scenario::reason_format::{MarkedReason, Markers, TWO_VIEWS, ViolationKind};
use crate::scenario::rebuilding::rebuilding;
use crate::scenario::{Invariant, InvariantKind, RecoveryRules, Scenario, Violation};

/// The faults that a failure needs after its last step, because a node is down there.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum LaterFaults {
    #[default]
    None,
    /// The node restarts.
    Restart,
    /// A message to the node is lost, and then the node restarts.
    LossAndRestart,
}

/// A set of nodes that is `Copy`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct NodeBits([u128; 2]);

impl NodeBits {
    pub(crate) fn iter(self) -> impl Iterator<Item = NodeId> {
        let has = move |id: &NodeId| self.0[id.index() / 128] >> (id.index() % 128) & 1 == 1;
        (0..=u8::MAX).map(NodeId).filter(has)
    }
}

impl FromIterator<NodeId> for NodeBits {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        let mut bits = [0; 2];
        nodes.into_iter().for_each(|id| bits[id.index() / 128] |= 1 << (id.index() % 128));
        NodeBits(bits)
    }
}

/// How a check has simulated its scenario.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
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
            _ if scenario.lanes.is_empty() || scenario.repeats() == repeats => Self::AsDeclared,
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
        scenario.storm.repeats = self.repeats().or(scenario.storm.repeats);
        scenario
    }
}

/// A violation, with everything that it depends on and that its steps do not show.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct FailureFacts {
    invariant: String,
    /// The kind, which includes the cuts and the loss of the messages in flight.
    kind: Option<ViolationKind>,
    /// Whether it is from a release that always assumed that loss, and so did not record it.
    assumes_loss: bool,
    markers: Markers,
    /// The reason as reports show it: the user's text, after the engine's account of a loop.
    text: String,
}

impl FailureFacts {
    /// Converts the fields of a released type.
    pub(crate) fn read<P: Protocol>(scenario: &Scenario<P>, invariant: &str, reason: &str) -> Self {
        let marked = MarkedReason::parse(reason);
        let property = scenario.find_invariant(invariant);
        // The reason of any other property is all the user's, whatever it looks like.
        let kind = marked.kind().filter(|kind| match kind {
            ViolationKind::Fairness => property.is_some_and(|it| it.refinement().is_some()),
            _ => property.is_some_and(|it| it.kind() == InvariantKind::Recovers),
        });
        FailureFacts {
            invariant: invariant.to_string(),
            kind,
            assumes_loss: kind.is_none() || marked.has_legacy_kind(),
            markers: marked.markers,
            text: marked.text.to_string(),
        }
    }

    /// Converts the result of an engine or of a replay.
    pub(crate) fn of<P: Protocol>(scenario: &Scenario<P>, violation: &Violation) -> Self {
        FailureFacts::read(scenario, &violation.invariant, &violation.reason)
    }

    /// Returns the view of the released types.
    pub(crate) fn to_violation(&self) -> Violation {
        let reason = MarkedReason { text: &self.text, markers: self.markers }.to_string();
        Violation { invariant: self.invariant.clone(), reason }
    }

    pub(crate) fn invariant(&self) -> &str {
        &self.invariant
    }

    pub(crate) fn kind(&self) -> Option<ViolationKind> {
        self.kind
    }

    pub(crate) fn simulation(&self) -> SimulationSetting {
        self.markers.simulation
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// Returns the links that stay cut after faults stop.
    pub(crate) fn cuts(&self) -> Cuts {
        match self.kind {
            Some(ViolationKind::RecoveryDespiteCuts { cuts, .. }) => cuts,
            _ => Cuts::default(),
        }
    }

    /// Adds what only the check that has found the failure knows.
    pub(crate) fn recorded(self, markers: Markers) -> Self {
        FailureFacts { markers, ..self }
    }

    /// Adds what was [`recorded`](Self::recorded) of another occurrence of this failure.
    pub(crate) fn recorded_like(self, other: &FailureFacts) -> Self {
        self.recorded(other.markers)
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

    /// Returns whether equal changes have given a document two views.
    pub(crate) fn has_two_views(&self) -> bool {
        self.text.starts_with(TWO_VIEWS)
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
        let mut scenario = self.with_rebuilds(self.with_cuts(scenario));
        if self.lacks_later_faults(&scenario) {
            self.add_later_faults(scenario.to_mut());
        }
        if self.lacks_crashes(&scenario) {
            scenario.to_mut().crash_only(self.markers.excluded_crashes.iter());
        }
        if self.recovery(&scenario).is_some() && (self.assumes_loss || self.loses_in_flight()) {
            self.change_rules(scenario.to_mut(), |rules| rules.despite_loss = true);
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
        if !lacks_loss && !lacks_others && !self.lacks_crashes(scenario) {
            return None;
        }

        let mut wider = self.with_cuts(scenario).into_owned();
        self.add_later_faults(&mut wider);
        if self.lacks_crashes(scenario) {
            wider.crash_only(self.markers.excluded_crashes.iter());
        }
        if lacks_loss {
            self.change_rules(&mut wider, |rules| rules.despite_loss = true);
            wider.lost_only_when_down = false;
            // On FIFO links, or under a timing assumption, only a step loses a message.
            wider.faults.drops = wider.faults.drops.max((!wider.allows_implicit_loss()).into());
        }
        Some(wider)
    }

    /// Returns the scenario with the failure's cuts, in which a message to a node that is down waits
    /// for its restart, unless the failure loses all messages in flight.
    pub(crate) fn without_later_loss<P: Protocol>(&self, scenario: &Scenario<P>) -> Scenario<P> {
        let mut scenario = self.with_cuts(scenario).into_owned();
        scenario.faults.drops = 0;
        self.change_rules(&mut scenario, |rules| rules.despite_loss = self.loses_in_flight());
        scenario
    }

    /// Returns whether `scenario` never checks the invariant under the failure's cuts.
    pub(crate) fn lacks_cuts<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        self.recovery(scenario).is_some_and(|it| !scenario.cuts_of(it).contains(&self.cuts()))
    }

    /// Returns whether `scenario` may lose a message to a node that is down when faults stop.
    pub(crate) fn has_later_loss<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        let rules = self.recovery(scenario).and_then(Invariant::recovery_rules);
        scenario.faults.drops > 0 || rules.is_some_and(|rules| rules.despite_loss)
    }

    fn loses_in_flight(&self) -> bool {
        !self.assumes_loss && self.kind.is_some_and(ViolationKind::may_lose)
    }

    fn lacks_loss_in_flight<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        let is_missing = match self.recovery(scenario).and_then(Invariant::recovery_rules) {
            Some(rules) => self.loses_in_flight() && !rules.may_lose_all(scenario),
            None => self.markers.loses_in_flight && !scenario.allows_implicit_loss(),
        };
        // Connections have their own rules for loss.
        is_missing && !scenario.has_connections()
    }

    fn lacks_crashes<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        let is_excluded = |id: NodeId| id.index() < scenario.nodes && !scenario.can_crash(id);
        self.markers.excluded_crashes != NodeBits::default()
            && self.markers.excluded_crashes.iter().any(is_excluded)
    }

    fn lacks_later_faults<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        self.markers.later != LaterFaults::None && scenario.faults.restarts == 0
            || self.markers.later == LaterFaults::LossAndRestart && !self.has_later_loss(scenario)
    }

    fn add_later_faults<P: Protocol>(&self, scenario: &mut Scenario<P>) {
        if self.markers.later != LaterFaults::None {
            scenario.faults.restarts = scenario.faults.restarts.max(1);
        }
        if self.markers.later == LaterFaults::LossAndRestart && !self.has_later_loss(scenario) {
            scenario.faults.drops = 1;
        }
    }

    /// Returns the violated invariant, if it is about recovery.
    fn recovery<'s, P: Protocol>(&self, scenario: &'s Scenario<P>) -> Option<&'s Invariant<P>> {
        scenario.find_invariant(&self.invariant).filter(|it| it.recovery_rules().is_some())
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
}
