//! Takes the steps of a stored run, and decides whether they close a fair loop.
//!
//! Each step calls one handler, with the choices that it records. Any timer may fire here, and `drift`
//! checks their order afterwards.

use splitbrain_invariants::interrupt;

use crate::protocol::Chooser;
use crate::recovery::drift::Schedule;
use crate::recovery::interned::{InternedParts, Key, NodeAction, Obligation, RecoveryAction};
use crate::recovery::statuses::RecoveryStatus;
use crate::recovery::stored::Misfit;
use crate::recovery::terms::PartId;
use crate::recovery::timing::UNTRACKED;
use crate::scenario::Reason;
use crate::system::untyped::{AnyState, AnyStep, Value};

/// A state of a stored run.
pub(super) struct Visit {
    /// The number of steps before it.
    pub(super) at: usize,
    pub(super) key: Key,
    pub(super) status: RecoveryStatus,
    pub(super) enabled: Vec<NodeAction>,
    /// The index of its next step in the schedule.
    pub(super) index: usize,
    /// The action that the run takes, and the timers that this sets.
    taken: Option<(NodeAction, Vec<Value>)>,
}

/// What has happened to the steps of a stored run.
#[derive(Default)]
pub(super) struct Followed {
    /// The steps with today's values. A file may have only the key of a message.
    pub(super) steps: Vec<AnyStep>,
    pub(super) visits: Vec<Visit>,
    pub(super) schedule: Schedule,
    /// Set if the handler of the last step has panicked.
    pub(super) panicked: Option<Reason>,
}

impl InternedParts<'_> {
    /// Takes the steps `wanted` from `key`, until one cannot happen or the run is over.
    pub(super) fn follow(&mut self, mut key: Key, wanted: &[&AnyStep]) -> Followed {
        key[self.timing_index()] = UNTRACKED;
        // The delivery of an obsolete message is a step like any other.
        let are_flushed = std::mem::replace(&mut self.obsolete.are_flushed, false);
        let mut run = Followed::default();
        let mut live: Vec<Option<AnyState>> = vec![None; self.scenario.nodes];

        while run.panicked.is_none() {
            interrupt::poll();
            let enabled = self.withdraw_reports(&mut key);
            let (at, status) = (run.steps.len(), self.cached_status(&key));
            let is_over = status == RecoveryStatus::Panics
                || status == RecoveryStatus::Recovered && !self.rules.is_stability();
            let is_next = |&(node, action): &NodeAction| {
                let step = self.step_of(key[node], action);
                step.zip(wanted.get(at))
                    .is_some_and(|(it, next)| it.node == next.node && it.act == next.act)
            };
            let next = if is_over { None } else { enabled.iter().copied().find(is_next) };
            let index = run.schedule.len();
            run.visits.push(Visit { at, key: key.clone(), status, enabled, index, taken: None });
            let Some((node, action)) = next else { break };

            // Only a node's latest state has its machines.
            let state = live[node].take().unwrap_or_else(|| self.node(&key, node).state.clone());
            let choices = Chooser::Script(wanted[at].choices.clone());
            let (outcome, state) = self.call_on(state, (key[node], action), choices);
            live[node] = Some(state);
            let (step, after) = self.take(&key, (node, action), &outcome);
            let steps = Vec::from_iter(self.steps_of(&step));
            if steps.iter().zip(&wanted[at..]).any(|(step, wanted)| step != *wanted) {
                break;
            }

            let timers = self.node_of(outcome.node).1.timers.iter().zip(&outcome.kept);
            let set =
                timers.filter(|(_, kept)| kept.is_none()).map(|((timer, _), _)| timer.clone());
            run.visits.last_mut().expect("it was added").taken =
                Some(((node, action), set.collect()));
            run.steps.extend(steps);
            run.schedule.push(std::mem::replace(&mut key, after), &step);
            run.panicked = step.panicked;
        }
        self.obsolete.are_flushed = are_flushed;
        run
    }

    /// Removes the reports that no longer apply, which takes no step. Returns the enabled actions.
    fn withdraw_reports(&mut self, key: &mut Key) -> Vec<NodeAction> {
        loop {
            let enabled = self.actions(key);
            // A report may still reach a node after its restart.
            if enabled.iter().any(|(_, action)| *action == RecoveryAction::Restart) {
                return enabled;
            }
            let is_silent =
                |(node, action): &&NodeAction| self.step_of(key[*node], *action).is_none();
            let Some(&(node, action)) = enabled.iter().find(is_silent) else { return enabled };
            let outcomes = self.outcomes(key[node], action);
            *key = self.take(key, (node, action), &outcomes[0]).1;
        }
    }

    /// Whether a round ends in its first state, or in one that differs only in its higher terms.
    pub(super) fn repeats(&mut self, round: &[Visit]) -> bool {
        let (first, last) = (&round[0].key, &round[round.len() - 1].key);
        if first == last {
            return true;
        }
        loop {
            let [before, after] =
                [first, last].map(|key| self.normal(key).unwrap_or_else(|| key.clone()));
            if before != after {
                return false;
            }

            let mut is_absolute = false;
            for Visit { key, taken, .. } in &round[..round.len() - 1] {
                let Some(((node, action), _)) = *taken else { continue };
                self.outcomes(key[node], action);
                is_absolute |= self.terms.is_absolute(key[node], action);
            }
            self.check_higher_terms(&Vec::from_iter(round.iter().map(|visit| visit.key.clone())));
            if !self.terms.take_invalidated() {
                return !is_absolute;
            }
        }
    }

    /// Checks a closed round against the rules of `fairness`.
    pub(super) fn check_fairness(&mut self, round: &[Visit]) -> Result<(), Misfit> {
        let (last, states) = round.split_last().expect("a round has states");
        let takes = |wanted: NodeAction| {
            states.iter().any(|it| it.taken.as_ref().is_some_and(|(action, _)| *action == wanted))
        };
        let withheld = |parts: &InternedParts<'_>, key: &Key, (node, action): NodeAction| {
            Misfit::Withholds(parts.step_of(key[node], action).map(Box::new))
        };

        // What stays pending all the time.
        let mut pending = self.obligations(&last.key);
        for visit in states {
            let own = self.obligations(&visit.key);
            pending.retain(|obligation| own.contains(obligation));
        }
        for obligation in pending {
            match obligation {
                Obligation::Timer(node, timer) => {
                    let mut taken = states.iter().filter_map(|it| it.taken.as_ref());
                    if !taken.any(|((at, _), set)| *at == node && set.contains(&timer)) {
                        let timers = &self.node(&last.key, node).timers;
                        let index = timers.iter().position(|it| it.0 == timer).expect("it is set");
                        let fire = (node, RecoveryAction::Timeout(index as u32));
                        return Err(withheld(self, &last.key, fire));
                    }
                }
                Obligation::Action(node, action) => {
                    if !takes((node, action)) && !self.renumbers(round, action) {
                        return Err(withheld(self, &last.key, (node, action)));
                    }
                }
                Obligation::Deferred(_) | Obligation::Report(_) | Obligation::Timeout => {}
            }
        }

        // What is possible again and again: the delivery of a deferred message, and a repeated report.
        for Visit { key, enabled, .. } in states {
            for &(node, action) in enabled.iter().filter(|action| !takes(**action)) {
                let RecoveryAction::Deliver(message) = action else { continue };
                let is_withheld = if self.is_repeat(key, action) {
                    let waits = |it: &&Visit| {
                        it.enabled
                            .iter()
                            .any(|(_, own)| own.fires() || self.is_repeat(&it.key, *own))
                    };
                    states.iter().filter(waits).all(|it| it.enabled.contains(&(node, action)))
                } else {
                    self.waiting.iter().any(|(_, deferred)| *deferred == message)
                        && self.in_flight(&last.key).contains(&message)
                        && !self.renumbers(round, action)
                };
                if is_withheld {
                    return Err(withheld(self, key, (node, action)));
                }
            }
        }
        Ok(())
    }

    /// Whether a round lowers the terms of an action's message. That cannot go on forever, so a later
    /// round delivers it.
    fn renumbers(&mut self, round: &[Visit], action: RecoveryAction) -> bool {
        let Some(message) = action.message() else { return false };
        let [before, after] = [&round[0], &round[round.len() - 1]].map(|visit| {
            let lowering = self.lowering(&visit.key);
            lowering.map_or(message, |change| self.shifted(PartId::Message(message), change))
        });
        before != after
    }
}
