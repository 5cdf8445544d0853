//! Decides whether a trace of a transition system is a counterexample to a liveness property.
//!
//! Such a trace is a lasso: a prefix and one round of a loop. It does not mark where the loop
//! starts. Any earlier occurrence of its last state can be the start, and so can the last state
//! itself, in which the behaviour then stutters. The trace is a counterexample if one of these
//! loops is fair and violates the property.

use crate::protocol::adapters::usage::AdapterUse;
use crate::protocol::node::try_user_code;
use crate::protocol::{FairAction, Panic, Protocol, StateExpander, StoredStates};
use crate::scenario::verdict::Omission;
use crate::scenario::{ClaimKind, Reason, Violation};
use crate::system::labels::{LabelRows, LoopLabels, has_bit};
use crate::system::replay::replay_all;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};
use crate::system::{ClaimLabels, Labeller, LastStep, SearchState, Start, real_loops};

/// The violation of a liveness property by a trace.
pub(crate) struct LivenessViolation {
    pub(crate) violation: Violation,
    /// The number of steps before the loop, including those that record initial choices. The loop
    /// is empty if the behaviour stutters. `None` if the check of the property panicked.
    pub(crate) prefix: Option<usize>,
}

impl LivenessViolation {
    /// Returns how the trace violates the named invariant, if that has claims.
    pub(crate) fn find(
        scenario: &AnyScenario,
        trace: &[AnyStep],
        name: Option<&str>,
    ) -> Option<LivenessViolation> {
        let name = name?;
        let invariant =
            scenario.find_invariant(name).filter(|found| found.has_claims(&scenario.protocol))?;
        // A step that a specification does not allow is reported instead of its fairness.
        let is_safe =
            |end: SearchState| end.failure(scenario, LastStep::UNKNOWN, Some(name)).is_none();
        if invariant.refinement().is_some() && !replay_all(scenario, trace).is_ok_and(is_safe) {
            return None;
        }
        let (prefix, reason) = match LabelledTrace::of(scenario, trace, &[name]) {
            Ok(labelled) => {
                let (prefix, reason) = labelled?.first_violation()?;
                (Some(initial_step_count(trace) + prefix), reason)
            }
            Err(panic) => (None, Reason::of_check_panic(panic)),
        };
        if let Some(prefix) = prefix
            && scenario.protocol.usage().has(AdapterUse::MachineKey)
        {
            let world = replay_all(scenario, &trace[..prefix]).ok()?.world;
            real_loops::confirm(scenario, world, &trace[prefix..], 0, &mut |_, node| {
                node.state.clone()
            });
        }
        let violation = Violation::because(name, reason);
        Some(LivenessViolation { violation, prefix })
    }
}

/// The labels along a trace. Step `n` leads from state `n` to state `n + 1`.
pub(crate) struct LabelledTrace<'a> {
    labeller: Labeller<'a>,
    /// Equal states have the same id.
    state_ids: Vec<usize>,
    state_labels: LabelRows,
    step_labels: LabelRows,
}

impl<'a> LabelledTrace<'a> {
    /// Labels a trace for the named properties. Returns `None` unless it is a path of a transition
    /// system.
    ///
    /// # Errors
    /// A predicate of a property or of a fairness condition panicked.
    pub(crate) fn of(
        scenario: &'a AnyScenario,
        trace: &[AnyStep],
        names: &[&str],
    ) -> Result<Option<Self>, Panic> {
        let start = Start::of_trace(scenario, trace).state;
        let (Some(system), [node]) = (scenario.protocol.as_transitions(), &start.world.nodes[..])
        else {
            return Ok(None);
        };
        let mut state = node.state.clone();
        let mut expander = system.expander(&state);
        let mut stored = StoredStates::new(&*expander, true);
        expander.begin_with(&mut stored, state.as_any());
        let labeller = try_user_code(|| Labeller::new(scenario, names, &mut *expander))?;
        let mut labelled = LabelledTrace {
            state_ids: Vec::new(),
            state_labels: labeller.state.empty(),
            step_labels: labeller.steps.empty(),
            labeller,
        };
        let mut rest = trace[initial_step_count(trace)..].iter();
        let mut id = 0;
        let mut last_id = 0;
        while let Some(successors) = labelled.push_state(&mut *expander, &stored, id)? {
            let Some(step) = rest.next() else { return Ok(Some(labelled)) };
            expander.read(stored.list(), stored.offset(id), state.as_any_mut());
            let actions = system.node(&state).timers;
            let is_step = |successor: &usize| {
                let (action, choices) = expander.step_to(*successor);
                matches!(&step.act, AnyAct::Timeout(own) if *own == actions[action].0)
                    && choices == step.choices
            };
            let Some(successor) = (0..successors).find(is_step) else { return Ok(None) };
            labelled.step_labels.push(labelled.labeller.steps.row(successor));
            id = stored.number_of(&*expander, successor).unwrap_or_else(|| {
                stored.store(&mut *expander, successor);
                last_id += 1;
                last_id
            });
        }
        Ok(None)
    }

    /// Appends a state with its labels. Returns its number of successors, if it can be expanded.
    fn push_state(
        &mut self,
        expander: &mut dyn StateExpander,
        stored: &StoredStates,
        id: usize,
    ) -> Result<Option<usize>, Panic> {
        let Ok(Some(successors)) = try_user_code(|| expander.expand(stored, id)) else {
            return Ok(None);
        };
        try_user_code(|| self.labeller.label(&mut *expander, stored, successors))?;
        self.state_ids.push(id);
        self.state_labels.push(self.labeller.state.row(0));
        Ok(Some(successors))
    }

    /// Whether some state is a request of the claim.
    pub(crate) fn has_request(&self, claim: &ClaimLabels) -> bool {
        (0..self.state_ids.len()).any(|state| claim.requests(self.state_labels.row(state)))
    }

    /// Returns the first state from which on a request of the claim stays pending to the end.
    pub(crate) fn pending_since(&self, claim: &ClaimLabels) -> Option<usize> {
        let mut since = claim.starts_pending().then_some(0);
        for state in 0..self.state_ids.len() {
            let is_pending = claim.is_pending(since.is_some(), self.state_labels.row(state));
            since = is_pending.then(|| since.unwrap_or(state));
        }
        since
    }

    /// Returns the first state that starts a fair loop which violates a claim, and the reason.
    fn first_violation(&self) -> Option<(usize, Reason)> {
        let Labeller { fair, claims, .. } = &self.labeller;
        let pending: Vec<Option<usize>> =
            claims.iter().map(|claim| self.pending_since(claim)).collect();
        let last = self.state_ids.len() - 1;
        let mut cycle = self.labeller.empty_loop();
        let mut neglected = Vec::new();
        let mut first = None;
        for start in (0..=last).rev() {
            cycle.add_state(self.state_labels.row(start));
            if start < last {
                cycle.add_step(self.step_labels.row(start));
            }
            cycle.list_neglected(fair, &mut neglected);
            if self.state_ids[start] != self.state_ids[last] || !neglected.is_empty() {
                continue;
            }
            let violated = claims.iter().zip(&pending).find(|(claim, pending)| {
                (pending.is_some() || claim.requests(&cycle.in_any))
                    && !claim.responds(&cycle.in_any)
                    && !claim.step_responds(&cycle.taken)
            });
            if let Some((claim, since)) = violated {
                first = Some((start, claim, *since, cycle.clone()));
            }
        }
        let (start, claim, since, cycle) = first?;
        let ending = match last - start {
            0 => format!("the behaviour stutters forever {}", describe_position(last)),
            _ => format!("steps {} to {last} repeat forever", start + 1),
        };
        let failure = describe_failure(claim, since);
        let text = format!("{failure}: {ending}; {}", describe_fairness(fair, &cycle));
        let reason = match claim.claim.kind {
            ClaimKind::WeaklyFair | ClaimKind::StronglyFair => Reason::of_fairness(text),
            _ => Reason::stated(text),
        };
        Some((start, reason))
    }
}

fn describe_position(steps: usize) -> String {
    match steps {
        0 => "in the initial state".to_string(),
        _ => format!("after step {steps}"),
    }
}

/// Describes how a claim fails. `since` is the state of its pending request.
fn describe_failure(claim: &ClaimLabels, since: Option<usize>) -> String {
    let label = &claim.claim.label;
    let failure = match claim.claim.kind {
        ClaimKind::Eventually => "the condition never holds".to_string(),
        ClaimKind::LeadsTo => format!(
            "the left side holds {}, and the right side never follows",
            describe_position(since.unwrap_or(0))
        ),
        ClaimKind::AlwaysEventually => "the condition eventually stays false".to_string(),
        ClaimKind::EventuallyAlways => "the condition is false infinitely often".to_string(),
        ClaimKind::WeaklyFair => {
            return format!("{label} stays enabled, but is not taken");
        }
        ClaimKind::StronglyFair => {
            return format!("{label} is enabled infinitely often, but is not taken");
        }
    };
    if label.is_empty() { failure } else { format!("for {label}, {failure}") }
}

/// Says why a fair loop is fair: it takes each fair action, or disables it.
fn describe_fairness(fair: &[FairAction], cycle: &LoopLabels) -> String {
    if fair.is_empty() {
        return "the system declares no fairness".to_string();
    }
    let mut groups =
        [("taken", Vec::new()), ("disabled", Vec::new()), ("disabled at times", vec![])];
    let [(_, taken), (_, disabled), (_, disabled_at_times)] = &mut groups;
    for (index, action) in fair.iter().enumerate() {
        match (has_bit(&cycle.taken, index), has_bit(&cycle.in_any, index)) {
            (true, _) => taken.push(action.to_string()),
            (false, false) => disabled.push(action.to_string()),
            (false, true) => disabled_at_times.push(action.to_string()),
        }
    }
    let groups = groups.iter().filter(|(_, actions)| !actions.is_empty());
    let groups: Vec<String> =
        groups.map(|(status, all)| format!("{status}: {}", all.join(", "))).collect();
    format!("fair actions {}", groups.join("; "))
}

impl Omission {
    /// Returns the omission for a liveness property that was neither proved nor refuted.
    pub(crate) fn liveness(name: &str, reason: &str) -> Omission {
        Omission::Unchecked(format!("the liveness property `{name}` is undecided: {reason}"))
    }
}
