//! The packed search of one scenario: a [`Core`] that works on ids, and the [`Values`] that they
//! refer to.

use std::collections::BTreeSet;

use crate::explore::findings::{Ended, Findings, Search};
use crate::explore::packed::check::goals_of_nodes;
use crate::explore::packed::coverage::covered;
use crate::explore::packed::level::{Core, Halt};
use crate::explore::packed::obsolete_messages::{must_stay, proved};
use crate::explore::packed::symmetry;
use crate::explore::packed::trace::StepNumbers;
use crate::explore::packed::values::Values;
use crate::explore::{Limits, ObsoleteMessages, SearchStats, Symmetry};
use crate::observer::Observer;
use crate::protocol::{ClientId, NodeId};
use crate::recovery::interned::InternedParts;
use crate::recovery::{OriginVisitor, Recovery};
use crate::scenario::ConstraintPredicate;
use crate::scenario::budget::Bound;
use crate::scenario::invariant::Violation;
use crate::scenario::refinement::RefinementKind;
use crate::system::replay::{Replay, replay};
use crate::system::search_state::SearchState;
use crate::system::starts::Start;
use crate::system::untested::UnchangedMonitors;
use crate::system::untyped::{AnyScenario, AnyStep};

/// The packed search of one scenario.
pub(super) struct Packed<'a> {
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    pub(super) values: Values<'a>,
    pub(super) core: Core<'a>,
    /// The initial choices of each start.
    starts: Vec<Vec<AnyStep>>,
    /// The steps before the search begins.
    way: Vec<AnyStep>,
    /// Why the checkpoint was refused, if it was.
    refused: Option<String>,
}

impl<'a> Search<'a> for Packed<'a> {
    fn begin(
        scenario: &'a AnyScenario,
        limits: &'a Limits,
        way: &[AnyStep],
    ) -> Result<Self, String> {
        if scenario.timers.len() > 240 {
            return Err("it has more than 240 rules for timers".to_string());
        }
        if scenario.has_refinement(RefinementKind::Actions) {
            return Err("a refinement observes the actions of a transition system".to_string());
        }
        if scenario.maps_states() && limits.needs_keys() {
            return Err("a refinement mapping is checked in a single process".to_string());
        }
        // It replaces a state with an equal one, which may differ in a part that `Eq` ignores.
        if scenario.has_refinement(RefinementKind::State) {
            return Err("a check reads the states of a transition system's steps".to_string());
        }
        let discards = !limits.full && must_stay(scenario).is_none();
        let (mut values, mut tables) = Values::new(scenario, discards);
        let mut findings = Findings::new(scenario);
        let (mut starts, mut first, mut all_reached) = (Vec::new(), Vec::new(), Vec::new());
        let mut known = BTreeSet::new();
        let goals = goals_of_nodes(scenario);
        for Start { steps, state: here, observations: shown, in_constraint: within } in
            Start::of_search(scenario, way)
        {
            // There is no state to pack.
            if here.world.nodes.is_empty() {
                return Err("a node panics as it starts".to_string());
            }
            let begun = [StepNumbers::begun(starts.len())];
            starts.push(steps);
            findings.note(0, &shown);
            findings.begin_with(here.violations(scenario, None), &begun);
            if !within {
                findings.cut.insert(Bound::Boundary);
                continue;
            }
            // The tables apply such a constraint only to the node that takes a step.
            if scenario
                .boundary
                .as_ref()
                .is_some_and(|it| matches!(it.within, ConstraintPredicate::Nodes(_)))
                && !scenario.includes(&here.world)
            {
                return Err("it starts outside the constraint on nodes".to_string());
            }
            let (reached, panics) = reached(scenario, &here, &goals);
            all_reached.extend(reached);
            findings.begin_with(panics, &begun);
            let ids = values.ids_of(&mut tables, &here);
            // Some starts may differ only in obsolete messages.
            if known.insert(ids.clone()) {
                first.push((starts.len() - 1, ids));
            }
        }
        if let ([(_, ids)], Some(group)) = (&first[..], symmetry::asked_for(scenario, limits)) {
            values.begin_renaming(&mut tables, group, ids)?;
        }
        let mut core = Core::new(scenario, limits, tables, findings, first);
        core.begin(&values, &all_reached);
        Ok(Packed { scenario, limits, values, core, starts, way: way.to_vec(), refused: None })
    }

    fn run(&mut self, observer: &mut dyn Observer, to: Option<usize>) -> Result<Ended, String> {
        let Packed { core, values, .. } = self;
        let in_memory =
            |ended: Option<Ended>| ended.expect("a search for a waypoint stays in memory");
        let ended = match to {
            Some(_) => core.run_in_memory(values, observer, to).map(in_memory),
            None => core.run_to_the_end(values, observer),
        };
        let ended = match ended {
            Ok(ended) => ended,
            Err(Halt::AnotherSearch(why)) => return Err(why),
            Err(Halt::Failed(error)) => {
                core.give_up_window();
                Ended::Stopped(error.to_string(), core.at)
            }
            Err(Halt::Refused(why)) => {
                // The tables are partly filled, so start again.
                *self = Packed::begin(self.scenario, self.limits, &self.way)?;
                self.refused = Some(why.clone());
                Ended::Stopped(why, 0)
            }
        };
        self.core.close(&mut self.values)?;
        self.values.check_ignores_symmetric()?;
        Ok(ended)
    }

    fn prove_recovery_symmetric(&self, recovery: &mut Recovery<'_>) -> Result<(), String> {
        self.values.check_recovery_symmetric(recovery)
    }

    fn discarded(&self, parts: &mut InternedParts<'_>) -> Vec<u32> {
        let mut numbers = Vec::new();
        for (to, place) in self.scenario.node_ids().zip(&self.values.places) {
            let letters = place.discarded.iter().map(|&letter| place.letter(letter));
            numbers.extend(letters.map(|letter| parts.intern_message(to, letter)));
        }
        numbers
    }

    fn trace_to(&self, state: usize) -> Vec<AnyStep> {
        let way = self.core.trace_to(state);
        let way = way.expect("a waypoint without a trace ends the search");
        steps_of(&self.values, &self.starts, way)
    }

    fn states(&self) -> usize {
        self.core.all_states()
    }

    fn bytes(&self) -> usize {
        self.core.stored().bytes + self.core.bytes() + self.values.bytes()
    }

    fn worlds(&self, with_messages: bool, show: &mut OriginVisitor<'_>) -> Result<(), String> {
        self.core.each_world(with_messages, &mut |start, ids| {
            show(start, &self.values.situation(ids, true).world)
        })
    }

    fn closed(mut self, wants_coverage: bool) -> (Findings<AnyStep>, SearchStats) {
        let values = &self.values;
        let mut unmoved = UnchangedMonitors::initial(self.scenario);
        values.watches.iter().for_each(|watches| unmoved.update(watches));
        unmoved.remove(&values.with_actions);
        unmoved.remove(self.core.step_check.as_ref().map_or(&[], |check| &check.moved));
        self.core.findings.unmoved = unmoved.indices;
        self.core.findings.came_to_rest = self.core.checked_parts.came_to_rest;
        if wants_coverage {
            let goals = &self.core.findings.goals;
            self.core.findings.coverage = Some(covered(values, &self.core.tables, goals));
        }
        let stored = self.core.stored();
        let searched = SearchStats {
            packed: true,
            fallback: None,
            on_disk: self.core.on_disk && self.limits.peers.is_none(),
            refused: self.refused,
            key_bits: stored.key_bits,
            fingerprint: stored.fingerprint_bits,
            slots: values.places.iter().map(|place| place.slots.len()).sum(),
            handler_calls: values.handler_calls,
            bytes: stored.bytes + self.core.bytes() + values.bytes(),
            symmetry: match &values.names {
                None => Symmetry::Unsought,
                Some(names) => {
                    let nodes = names.group.interchangeable_nodes().into_iter();
                    let nodes = nodes.map(|these| {
                        let these = these.into_iter();
                        these.map(|at| self.scenario.node_name(NodeId::at(at))).collect()
                    });
                    let clients = names.group.interchangeable_clients().into_iter();
                    let clients = clients.map(|these| {
                        these.into_iter().map(|at| ClientId(at as u8).to_string()).collect()
                    });
                    let interchangeable = nodes.chain(clients).collect();
                    Symmetry::Found { states: self.core.len(), interchangeable }
                }
            },
            dead_mail: match must_stay(self.scenario) {
                _ if self.limits.full => ObsoleteMessages::Kept { why: "as requested".to_string() },
                Some(why) => ObsoleteMessages::Kept { why: why.to_string() },
                None => proved(values),
            },
        };
        let findings = self.core.findings;
        let mut findings = findings.map_steps(|steps| steps_of(values, &self.starts, steps));
        if values.names.is_some() {
            // The reason describes the stored state, whose nodes may have other names in the trace.
            for (violation, trace) in &mut findings.found {
                let whole = [&self.way[..], trace].concat();
                let again = replay(self.scenario, &whole, Some(&violation.invariant));
                if let Replay::Breaks { violation: there, .. } = again {
                    *violation = there;
                }
            }
        }
        (findings, searched)
    }
}

/// Converts steps from ids to values.
fn steps_of(values: &Values<'_>, starts: &[Vec<AnyStep>], steps: Vec<StepNumbers>) -> Vec<AnyStep> {
    let steps_of = |step: StepNumbers| match step.as_begun() {
        Some(start) => starts[start].clone(),
        None => vec![values.step_renamed(step)],
    };
    steps.into_iter().flat_map(steps_of).collect()
}

/// Returns those of `goals` that the nodes of a state reach, and the panics of goals.
fn reached(
    scenario: &AnyScenario,
    there: &SearchState,
    goals: &[usize],
) -> (Vec<usize>, Vec<Violation>) {
    let (mut reached, mut panics) = (Vec::new(), Vec::new());
    for &goal in goals {
        match there.reaches(scenario, &scenario.goals[goal]) {
            Ok(true) => reached.push(goal),
            Ok(false) => {}
            Err(panic) => panics.push(panic),
        }
    }
    (reached, panics)
}

/// The checks that need values instead of ids. They run only for states with an unchecked part.
impl Values<'_> {
    /// Checks the state with these ids, which a step of `node` led to. Returns the violations, and
    /// those of `goals` that it reaches.
    ///
    /// # Errors
    /// Fails if the result differs under a renaming.
    pub(super) fn look(
        &self,
        ids: &[u32],
        node: usize,
        goals: &[usize],
    ) -> Result<(Vec<Violation>, Vec<usize>), String> {
        let seen = self.judge(&self.situation(ids, self.judges_mail), node, goals);
        self.check_invariants_symmetric(ids, node, goals, &seen)?;
        Ok(seen)
    }

    /// Like [`update`](Self::update), for an unpacked state and without the symmetry check.
    pub(super) fn judge(
        &self,
        there: &SearchState,
        node: usize,
        goals: &[usize],
    ) -> (Vec<Violation>, Vec<usize>) {
        let (reached, panics) = reached(self.scenario, there, goals);
        let mut broken = there.violations(self.scenario, Some(NodeId::at(node)));
        broken.extend(panics);
        (broken, reached)
    }

    /// Returns whether the state with these ids is outside the state constraint.
    ///
    /// # Errors
    /// Fails if the result differs under a renaming.
    pub(super) fn is_outside(&self, ids: &[u32]) -> Result<bool, String> {
        let there = self.situation(ids, true);
        if there.panicked.is_some() {
            return Ok(false);
        }
        let slots = &ids[..self.places.len()];
        self.evaluate_under_renamings(
            "the state constraint",
            &there.world,
            slots,
            true,
            |_, world| !self.scenario.includes(world),
        )
    }

    /// Returns whether the state with these ids is at a waypoint.
    pub(super) fn is_at(&self, waypoint: usize, ids: &[u32]) -> bool {
        let there = self.situation(ids, false);
        there.panicked.is_none() && self.scenario.is_at(waypoint, &there.world.nodes)
    }

    /// Returns the violation for a nondeterministic handler.
    pub(super) fn impurity(&self, step: StepNumbers) -> Violation {
        let (differs, step) = (self.differs(step), self.step(step));
        Violation::nondeterminism(&AnyStep { choices: Vec::new(), ..step }, differs)
    }
}
