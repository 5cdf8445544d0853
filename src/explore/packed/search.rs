//! The fast search of one scenario: a [`Core`] that works on ids, and the [`Values`] that they
//! refer to.

use std::collections::BTreeSet;

use crate::explore::error::{Asymmetry, Fallback};
use crate::explore::findings::{Findings, Search, SearchEnd};
use crate::explore::packed::check::node_goals;
use crate::explore::packed::coverage::report;
use crate::explore::packed::large::archive::Unwritable;
use crate::explore::packed::level::{Core, Halt};
use crate::explore::packed::obsolete_messages::reason_to_keep;
use crate::explore::packed::reduced::Rules;
use crate::explore::packed::reduced::trace::with_replies;
use crate::explore::packed::symmetry;
use crate::explore::packed::tables::Tables;
use crate::explore::packed::trace::PackedStep;
use crate::explore::packed::values::Values;
use crate::explore::pending::Pending;
use crate::explore::{Limits, ObsoleteMessages, SearchStats, Symmetry};
use crate::observer::Observer;
use crate::protocol::{ClientId, NodeId};
use crate::recovery::interned::InternedParts;
use crate::recovery::{Origin, OriginVisitor, Recovery};
use crate::scenario::facts::{Reduction, StopReason};
use crate::scenario::{Bound, RefinementKind, Violation};
use crate::system::replay::replayed;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::system::{LastStep, SearchState, Start, UnchangedMonitors};
use crate::util::errors::Stopped;

/// The fast search of one scenario.
pub(crate) struct Packed<'a> {
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    pub(super) values: Values<'a>,
    pub(super) core: Core<'a>,
    /// The initial choices of each start.
    starts: Vec<Vec<AnyStep>>,
    /// The steps before the search begins.
    prefix: Vec<AnyStep>,
    /// Why the checkpoint was refused, if it was.
    refused: Option<String>,
}

impl<'a> Packed<'a> {
    /// Like [`Search::begin`], with the rules of a reduced search.
    pub(super) fn new(
        scenario: &'a AnyScenario,
        limits: &'a Limits,
        rules: Rules,
        prefix: &[AnyStep],
    ) -> Result<Self, Fallback> {
        if scenario.timers.len() > 240 {
            return Err(Fallback::unsupported("it has more than 240 rules for timers"));
        }
        if scenario.has_refinement(RefinementKind::Actions) {
            return Err(Fallback::unsupported(
                "a refinement observes the actions of a transition system",
            ));
        }
        if scenario.maps_states() && limits.needs_packed_search() {
            return Err(Fallback::unsupported(
                "a refinement mapping is checked in a single process",
            ));
        }
        // It replaces a state with an equal one, which may differ in a part that `Eq` ignores.
        if scenario.has_refinement(RefinementKind::State) {
            return Err(Fallback::unsupported(
                "a check reads the states of a transition system's steps",
            ));
        }
        let discards = !limits.keep_obsolete && reason_to_keep(scenario).is_none();
        let (mut values, mut tables) = Values::new(scenario, discards);
        let mut findings = Findings::new(scenario);
        let mut starts = Vec::new();
        let mut initial = Vec::new();
        let mut all_reached = Vec::new();
        let mut known = BTreeSet::new();
        let goals = node_goals(scenario);
        for Start { steps, state, observations: shown, in_constraint: within, twins } in
            Start::of_search(scenario, prefix)
        {
            // There is no state to pack, or it stands for several panics.
            if state.world.nodes.is_empty() || !twins.is_empty() {
                return Err(Fallback::unsupported("a node panics as it starts"));
            }
            let start_step = [PackedStep::start(starts.len())];
            starts.push(steps);
            findings.record(0, &shown);
            findings.record_initial(state.findings(scenario, LastStep::start(&shown)), &start_step);
            if !within {
                findings.cut.insert(Bound::Constraint);
                continue;
            }
            // The tables apply such a constraint only to the node that takes a step.
            if !scenario.has_global_constraint() && !scenario.includes(&state.world) {
                return Err(Fallback::unsupported("it starts outside the constraint on nodes"));
            }
            let (reached, panics) = reached(scenario, &state, &goals);
            all_reached.extend(reached);
            findings.record_initial(panics, &start_step);
            let ids = values.ids_of(&mut tables, &state);
            // Some starts may differ only in obsolete messages.
            if known.insert(ids.clone()) {
                initial.push((starts.len() - 1, ids));
            }
        }
        tables.rules = rules;
        for (table, node) in tables.nodes.iter_mut().zip(&mut values.nodes) {
            table.initial_slots = node.slots.len() as u32;
            node.lazy.is_enabled = rules == Rules::EagerAndLazy;
        }
        if let ([(_, ids)], Some(group)) =
            (&initial[..], symmetry::configured_group(scenario, limits))
        {
            values.begin_renaming(&mut tables, group, ids)?;
        }
        let mut core = Core::new(scenario, limits, tables, findings, initial);
        core.begin(&values, &all_reached);
        Ok(Packed {
            scenario,
            limits,
            values,
            core,
            starts,
            prefix: prefix.to_vec(),
            refused: None,
        })
    }

    fn observe_usage(&self, pending: &mut Pending, usage: u32) {
        for (client, &count) in self.values.usages[usage].budget.scripts.iter().enumerate() {
            for image in self.images_of(ClientId(client as u8)) {
                pending.requests.accept(self.scenario, image.0.into(), count.into());
            }
        }
    }

    fn observe_slot(&self, pending: &mut Pending, depth: u32, node: usize, slot: u32) {
        let values = &self.values.nodes[node];
        let (local, mailbox) = values.parts(slot);
        // A state lacks the messages that are obsolete, or that have had an eager reply.
        let hides_messages = !values.discarded.is_empty()
            || self.core.tables.rules.any() && !values.envelopes.is_empty();
        let has_messages = hides_messages || !values.mailbox(mailbox).is_empty();
        pending.observe_node(self.scenario, depth, values.local(local).up, has_messages);
    }

    /// Converts a path from ids to values.
    fn steps_of(&self, path: &[PackedStep]) -> Vec<AnyStep> {
        let [first, moves @ ..] = path else { return Vec::new() };
        let mut steps =
            self.starts[first.as_start().expect("a path begins with its start")].clone();
        let moves: Vec<_> = moves.iter().map(|step| self.values.renamed_steps(*step)).collect();
        if self.core.tables.rules.any() {
            let start = [&self.prefix[..], &steps].concat();
            steps.extend(with_replies(self.scenario, &start, &moves));
        } else {
            steps.extend(moves.concat());
        }
        steps
    }
}

impl<'a> Search<'a> for Packed<'a> {
    type Error = Fallback;

    fn begin(
        scenario: &'a AnyScenario,
        limits: &'a Limits,
        prefix: &[AnyStep],
    ) -> Result<Self, Fallback> {
        Packed::new(scenario, limits, Rules::None, prefix)
    }

    fn run(&mut self, observer: &mut dyn Observer) -> Result<SearchEnd, Fallback> {
        let Packed { core, values, .. } = self;
        let ended = match core.run_to_end(values, observer) {
            Ok(ended) => ended,
            Err(Halt::Fallback(reason)) => return Err(reason),
            Err(Halt::Failed(error)) => {
                let is_unwritable = error.get_ref().is_some_and(|it| it.is::<Unwritable>());
                if is_unwritable && self.limits.checkpoint.is_some() {
                    observer.lost_checkpoint(&error);
                }
                core.discard_window();
                SearchEnd::Stopped(StopReason::Other(error.to_string()), core.cursor)
            }
            Err(Halt::Refused(reason)) => {
                // The tables are partly filled, so start again.
                *self = Packed::new(self.scenario, self.limits, core.tables.rules, &self.prefix)?;
                self.refused = Some(reason.clone());
                SearchEnd::Stopped(StopReason::Other(reason), 0)
            }
        };
        self.core.finish(&mut self.values)?;
        self.values.check_ignores_symmetric()?;
        Ok(ended)
    }

    fn prove_recovery_symmetric(&self, recovery: &mut Recovery<'_>) -> Result<(), Fallback> {
        Ok(self.values.check_recovery_symmetric(&self.core.tables, recovery)?)
    }

    fn discarded(&self, parts: &mut InternedParts<'_>) -> Vec<u32> {
        let mut ids = Vec::new();
        for (to, node_data) in self.scenario.node_ids().zip(&self.values.nodes) {
            let envelopes =
                node_data.discarded.iter().map(|&envelope| node_data.envelope(envelope));
            ids.extend(envelopes.map(|envelope| parts.intern_message(to, envelope)));
        }
        ids
    }

    fn trace_to(&self, state: usize) -> Vec<AnyStep> {
        let path = self.core.trace_to(state);
        let path = path.expect("a search that visits its states has stored them exactly");
        self.steps_of(&path)
    }

    fn states(&self) -> usize {
        self.core.unreduced_len()
    }

    fn bytes(&self) -> usize {
        self.core.storage_stats().bytes + self.core.bytes() + self.values.bytes()
    }

    fn for_each_world(&self, visit: &mut OriginVisitor<'_>) -> Result<(), Stopped> {
        self.core.for_each_world(&mut |start, ids| {
            let nodes = self.scenario.nodes;
            let unpack = &|| self.values.unpack(ids, true);
            visit(start, Origin::Packed { slots: &ids[..nodes], monitors: ids[nodes + 1], unpack })
        })
    }

    fn images_of(&self, client: ClientId) -> Vec<ClientId> {
        let renamings = self.values.images.iter().flat_map(|images| images.group.renamings());
        let images = renamings.filter_map(|it| it.clients.get(usize::from(client.0)).copied());
        images.map(ClientId).chain([client]).collect()
    }

    fn pending(&self, prefix: &[AnyStep]) -> Pending {
        let Packed { scenario, values, core, .. } = self;
        let mut in_tables = Pending::all(scenario, prefix);
        for &(client, number) in &values.answers {
            in_tables.answers.extend(self.images_of(client).into_iter().map(|own| (own, number)));
        }
        let mut in_states = in_tables.clone();

        // The tables also have what follows the steps that a bound has excluded. That must do if only
        // the fingerprints of the states are left.
        (0..values.usages.len() as u32).for_each(|usage| self.observe_usage(&mut in_tables, usage));
        for (node, node_values) in values.nodes.iter().enumerate() {
            for slot in 0..node_values.slots.len() as u32 {
                self.observe_slot(&mut in_tables, 0, node, slot);
            }
        }

        let mut is_seen = vec![false; values.usages.len()];
        let scanned = core.for_each_world(&mut |(_, depth), ids| {
            if in_states.faults.len() > in_tables.faults.len() {
                for (node, &slot) in ids[..scenario.nodes].iter().enumerate() {
                    self.observe_slot(&mut in_states, depth, node, slot);
                }
            } else if is_seen[ids[scenario.nodes] as usize] {
                return Ok(());
            }

            let usage = ids[scenario.nodes];
            if !std::mem::replace(&mut is_seen[usage as usize], true) {
                self.observe_usage(&mut in_states, usage);
            }
            if in_states == in_tables { Err(Stopped::BY_VISITOR) } else { Ok(()) }
        });
        if scanned.is_ok() { in_states } else { in_tables }
    }

    fn finish(mut self, wants_coverage: bool) -> (Findings<AnyStep>, SearchStats) {
        let values = &self.values;
        let mut unchanged = UnchangedMonitors::initial(self.scenario);
        values.monitors.iter().for_each(|monitors| unchanged.update(monitors));
        unchanged.remove(&values.with_actions);
        unchanged.remove(self.core.step_check.as_ref().map_or(&[], |check| &check.changed));
        self.core.findings.unchanged_monitors = unchanged.indices;
        self.core.findings.has_sampled |= values.has_sampled;
        self.core.findings.became_quiescent = self.core.checked_parts.became_quiescent;
        if wants_coverage && !self.core.tables.rules.any() {
            let goals = &self.core.findings.goals;
            self.core.findings.coverage = Some(report(values, &self.core.tables, goals));
        }
        let stored = self.core.storage_stats();
        self.core.findings.reduction = self.core.tables.rules.any().then(|| Reduction::Applied {
            without_lazy: None,
            as_set_links: false,
            gave_up_lazy: values.nodes.iter().any(|node| node.lazy.is_given_up()),
        });
        let stats = SearchStats {
            packed: true,
            fallback: None,
            on_disk: self.core.on_disk && self.limits.peers.is_none(),
            refused: self.refused.take(),
            key_bits: stored.key_bits,
            fingerprint: stored.fingerprint_bits,
            slots: values.nodes.iter().map(|node_data| node_data.slots.len()).sum(),
            handler_calls: values.handler_calls,
            bytes: stored.bytes + self.core.bytes() + values.bytes(),
            symmetry: match &values.images {
                None => Symmetry::Unsought,
                Some(images) => {
                    let nodes = images.group.symmetric_nodes().into_iter();
                    let nodes = nodes.map(|orbit| {
                        let orbit = orbit.into_iter();
                        orbit.map(|index| self.scenario.node_name(NodeId::at(index))).collect()
                    });
                    let clients = images.group.symmetric_clients().into_iter();
                    let clients = clients.map(|orbit| {
                        orbit.into_iter().map(|index| ClientId(index as u8).to_string()).collect()
                    });
                    let interchangeable = nodes.chain(clients).collect();
                    Symmetry::Found { states: self.core.len(), interchangeable }
                }
            },
            obsolete_messages: match reason_to_keep(self.scenario) {
                _ if self.limits.keep_obsolete => {
                    ObsoleteMessages::Kept { why: "as requested".to_string() }
                }
                Some(reason) => ObsoleteMessages::Kept { why: reason.to_string() },
                None => self.core.obsolete_proof.prove(values),
            },
        };
        let findings = std::mem::replace(&mut self.core.findings, Findings::new(self.scenario));
        let mut findings = findings.map_steps(|steps| self.steps_of(&steps));
        if values.images.is_some() {
            // The reason describes the stored state, whose nodes may have other names in the trace.
            for (violation, trace) in &mut findings.found {
                let full_trace = [&self.prefix[..], trace].concat();
                let replay = replayed(self.scenario, &full_trace, Some(&violation.invariant));
                if let Some(actual) = replay.violation() {
                    *violation = actual;
                }
            }
        }
        (findings, stats)
    }
}

/// Returns those of `goals` that the nodes of a state reach, and the panics of goals.
fn reached(
    scenario: &AnyScenario,
    state: &SearchState,
    goals: &[usize],
) -> (Vec<usize>, Vec<Violation>) {
    let mut reached = Vec::new();
    let mut panics = Vec::new();
    for &goal in goals {
        match state.reaches(scenario, &scenario.goals[goal]) {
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
    pub(super) fn check_state(
        &self,
        tables: &Tables,
        ids: &[u32],
        node: usize,
        goals: &[usize],
    ) -> Result<(Vec<Violation>, Vec<usize>), Asymmetry> {
        let state = self.unpack(ids, self.reads_messages);
        let last = LastStep::at(NodeId::at(node), self.panic_in(ids));
        let result = self.evaluate(&state, last, goals);
        self.check_invariants_symmetric(tables, state, ids, node, goals, &result)?;
        Ok(result)
    }

    /// Like [`update`](Self::update), for an unpacked state and without the symmetry check.
    pub(super) fn evaluate(
        &self,
        state: &SearchState,
        last: LastStep<'_>,
        goals: &[usize],
    ) -> (Vec<Violation>, Vec<usize>) {
        let (reached, panics) = reached(self.scenario, state, goals);
        let mut violations = state.findings(self.scenario, last);
        violations.extend(panics);
        (violations, reached)
    }

    /// Returns whether the state with these ids is outside the state constraint.
    ///
    /// # Errors
    /// Fails if the result differs under a renaming.
    pub(super) fn is_outside(&self, ids: &[u32]) -> Result<bool, Asymmetry> {
        let state = self.unpack(ids, true);
        if state.panicked.is_some() {
            return Ok(false);
        }
        let slots = &ids[..self.nodes.len()];
        self.evaluate_under_renamings(
            "the state constraint",
            &state.world,
            slots,
            true,
            |_, world| !self.scenario.includes(world),
        )
    }

    /// Returns the violation for a nondeterministic handler.
    pub(super) fn impurity(&self, step: PackedStep) -> Violation {
        let (local, step) = self.unfold(step).pop().expect("a move has a step");
        let mismatch = self.mismatch(local, step);
        let step = self.step(local, step);
        Violation::of_nondeterminism(&AnyStep { choices: Vec::new(), ..step }, mismatch)
    }
}
