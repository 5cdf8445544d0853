//! The parts of [`Scenario::validate`], and its error. Each part returns the message of that error.

use crate::protocol::node::{catch_without_poll, in_user_code};
use crate::protocol::{Act, Links, NodeId, Protocol, Span};
use crate::scenario::clients::MAX_CLIENTS;
use crate::scenario::{InvariantKind, Scenario};
use crate::util::errors::converts_to_string;
use crate::util::lists::SharedSort;

/// A scenario cannot be checked: its settings are inconsistent, its prefix cannot happen, or an
/// engine does not support it. The message says how to fix that.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct InvalidScenario(pub(crate) String);

converts_to_string!(InvalidScenario);

impl<P: Protocol> Scenario<P> {
    pub(super) fn check_node_ids(&self) -> Result<(), String> {
        let out_of_range = |node: &NodeId| node.index() >= self.nodes;
        let last = NodeId::at(self.nodes - 1);
        if let Some(node) = self.input_targets().into_iter().find(out_of_range) {
            return Err(format!("an input is bound to {node}, but the cluster ends at {last}"));
        }
        if let Some(node) = self.clocks.of.iter().find(|node| out_of_range(node)) {
            return Err(format!("{node} is given a clock, but the cluster ends at {last}"));
        }
        if let Some(node) = self.may_crash.iter().flatten().find(|node| out_of_range(node)) {
            return Err(format!("`may_crash` names {node}, but the cluster ends at {last}"));
        }
        for node in self.named_down().iter() {
            if out_of_range(&node) {
                return Err(format!(
                    "`may_stay_down` names {node}, but the cluster ends at {last}"
                ));
            }
            if self.may_crash.as_ref().is_some_and(|nodes| !nodes.contains(&node)) {
                let name = self.node_name(node);
                return Err(format!(
                    "`may_stay_down` names {name}, but `may_crash` excludes it: list it in both"
                ));
            }
        }
        Ok(())
    }

    /// Refuses wipes that neither a search nor a simulation can inject.
    pub(crate) fn check_wipes(&self) -> Result<(), InvalidScenario> {
        let has_crash = self.max_crashes() > 0
            || self.count_in_prefix(&Act::Crash) > 0
            || self.has_explicit_kinds();
        if self.faults.wipes == 0 || has_crash && self.node_ids().any(|node| self.can_crash(node)) {
            return Ok(());
        }

        let remedy = if has_crash { "list a node in `may_crash`" } else { "add `crashes: 1`" };
        Err(InvalidScenario(format!(
            "a disk is wiped when a crashed node restarts, but no node can crash: {remedy}, or \
             remove `wipes`"
        )))
    }

    pub(super) fn check_client_count(&self) -> Result<(), String> {
        let Some(inputs) = self.random_inputs() else { return Ok(()) };
        let (scripted, random) = (self.scripts.len(), usize::from(inputs.clients));
        // The scripts of a search may stand in for the strategy.
        if scripted + random > MAX_CLIENTS && self.scripts_from_strategy().is_none() {
            return Err(format!(
                "a scenario has at most {MAX_CLIENTS} clients, but this one has {scripted} with \
                 scripts and {random} with random inputs: lower RandomInputs::clients"
            ));
        }
        Ok(())
    }

    pub(super) fn check_clocks(&self) -> Result<(), String> {
        if self.clocks.of.len() > 1 && self.clocks.apart == 0 {
            return Err("clocks tick one at a time, so they cannot advance with a skew of 0: let \
                        them be at least 1 apart"
                .to_string());
        }

        let recovers =
            self.invariants.iter().find(|invariant| invariant.kind() == InvariantKind::Recovers);
        if let Some(recovers) = recovers.filter(|_| !self.clocks.of.is_empty()) {
            return Err(format!(
                "`{}` checks recovery after faults stop, which would need unbounded clocks: \
                 use Invariant::converges in scenarios with clocks",
                recovers.name
            ));
        }
        Ok(())
    }

    pub(super) fn check_stability(&self) -> Result<(), String> {
        if self.protocol.as_transitions().is_some()
            && let Some(stable) = self.invariants.iter().find(|invariant| invariant.is_stability())
        {
            return Err(format!(
                "`{}` depends on the delays of timers, but actions have none: use \
                 Scenario::temporal for a transition system",
                stable.name
            ));
        }
        Ok(())
    }

    pub(super) fn check_initial_states(&self) -> Result<(), String> {
        let Some(system) = self.protocol.as_transitions() else { return Ok(()) };
        // A panic is left to the engines, which report it as a violation.
        match catch_without_poll(|| in_user_code(|| system.initial_states(0).len())) {
            Ok(0) => {
                Err("the system has no initial state: `Transitions::first` returns none, or all \
                          those of a Stateright model are outside its boundary"
                    .to_string())
            }
            Ok(_) | Err(_) => Ok(()),
        }
    }

    pub(super) fn check_set_links(&self) -> Result<(), String> {
        if self.links != Links::Set {
            return Ok(());
        }

        if !self.timing_assumptions.is_empty() {
            return Err("timers cannot wait for messages on set links, where every message stays \
                        in flight: use unordered or FIFO links"
                .to_string());
        }
        let mut invariants = self.invariants.iter();
        if let Some(quiescent) = invariants.find(|it| it.kind() == InvariantKind::Quiescent) {
            return Err(format!(
                "`{}` is checked only in quiescent states, which set links never reach: use \
                 unordered or FIFO links",
                quiescent.name
            ));
        }
        Ok(())
    }

    pub(super) fn check_recovery_phase(&self) -> Result<(), String> {
        if let Some(goal) = self.goals.iter().find(|goal| goal.deadline.is_some()) {
            return Err(format!(
                "`{}` has a deadline, but is not the progress goal: pass it to \
                 SimulationConfig::progress, or remove Goal::within",
                goal.name
            ));
        }
        if let Some(goal) = &self.simulation.progress
            && self.simulation.progress_timeout() == Span::ZERO
        {
            let setter =
                if goal.deadline.is_some() { "Goal::within" } else { "SimulationConfig::lasts" };
            return Err(format!(
                "`{}` must be reached after faults stop, but that phase has length 0: lengthen it \
                 ({setter})",
                goal.name
            ));
        }
        Ok(())
    }

    pub(super) fn check_unique_names(&self) -> Result<(), String> {
        let mut names = self.property_names();
        names.shared_sort();
        match names.windows(2).find(|pair| pair[0] == pair[1]) {
            Some(pair) if self.progress_named(pair[0]).is_some() => Err(format!(
                "an invariant and the progress goal are both called `{}`: rename one",
                pair[0]
            )),
            Some(pair) => Err(format!("two invariants are called `{}`: rename one", pair[0])),
            None => Ok(()),
        }
    }
}
