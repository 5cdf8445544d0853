//! The scenarios in which a fix is checked: the declared one, and those that its files need.

use std::borrow::Cow;

use crate::check::fix::{FixRequest, KeptFile};
use crate::counterexample::Counterexample;
use crate::scenario::{InvariantKind, NO_PANIC, StepRules};
use crate::shrink::fix_status::{bounded_by, contains, stays_within_constraint};
use crate::system::LivenessViolation;
use crate::system::untyped::AnyScenario;

/// How a scenario that is checked relates to the declared one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    /// Only this one must reach the goals.
    Declared,
    /// It has the nodes, links, scheduler, requests and kinds of fault that a file needs.
    Wider,
    /// Its bounds contain a trace that the declared ones exclude.
    Trace,
    /// It lacks the bounds that could hide a lasso.
    Unbounded,
    /// It has the outline, with which a check can only find a violation.
    Outline,
}

impl Scope {
    pub(super) fn describe(self) -> &'static str {
        match self {
            Scope::Declared => "the whole scenario",
            Scope::Wider => "the scenario with what the file needs",
            Scope::Trace => "the trace's own bounds",
            Scope::Unbounded => "all behaviours beyond the scenario's bounds",
            Scope::Outline => "the scenario's outline",
        }
    }
}

/// A scenario to check, and the indices of the files that need it.
pub(super) struct Case {
    pub(super) scope: Scope,
    pub(super) scenario: AnyScenario,
    pub(super) files: Vec<usize>,
}

/// Returns the cases of the `open` files, the declared scenario first.
#[inline]
pub(super) fn cases(fix: &FixRequest<'_>, files: &[KeptFile], open: &[usize]) -> Vec<Case> {
    let mut declared = AnyScenario { waypoints: Vec::new(), ..fix.declared.clone() };
    for KeptFile { file, .. } in open.iter().map(|index| &files[*index]) {
        declared = file.failure(fix.declared).with_rebuilds(Cow::Owned(declared)).into_owned();
    }

    let of_all = |scope, scenario| Case { scope, scenario, files: open.to_vec() };
    let mut cases = vec![of_all(Scope::Declared, declared.clone())];
    if fix.declared.has_outline() {
        let waypoints = fix.declared.waypoints.clone();
        cases.push(of_all(Scope::Outline, AnyScenario { waypoints, ..declared.clone() }));
    }

    for &index in open {
        let kept = &files[index];
        let wider = wider(fix, &declared, kept);
        let checked = wider.as_ref().unwrap_or(&declared);
        let beyond = match is_lasso(&kept.file, &kept.restored) {
            true => (Scope::Unbounded, unbounded(checked, &kept.file)),
            false => (Scope::Trace, around_trace(checked, fix.declared, kept)),
        };
        for (scope, scenario) in [(Scope::Wider, wider), beyond] {
            let Some(mut scenario) = scenario else { continue };
            if kept.file.invariant != NO_PANIC {
                scenario.goals.clear();
            }

            let case = Case { scope, scenario, files: vec![index] };
            match cases.iter_mut().find(|other| other.covers(&case, files)) {
                Some(shared) => shared.files.push(index),
                None => cases.push(case),
            }
        }
    }
    cases.sort_by_key(|case| case.scope);
    cases
}

impl Case {
    /// Returns whether checking this makes the case of one other file needless.
    #[inline]
    fn covers(&self, other: &Case, files: &[KeptFile]) -> bool {
        let [this, that] = [self, other].map(|case| &files[case.files[0]].file);
        let [ours, theirs] = [self, other].map(|case| &case.scenario);
        let settings =
            |it: &AnyScenario| (it.nodes, it.links, it.repeats(), it.lost_only_when_down);
        let bounds = |it: &AnyScenario| {
            (it.has_constraint(), it.prefix.is_some(), it.may_crash.clone(), it.named_down())
        };
        let faults = |file: &Counterexample| (file.needs(), file.failure(ours).cuts());

        let is_alike = self.scope == other.scope
            && this.requests == that.requests
            && this.invariant == that.invariant
            && faults(this) == faults(that)
            && settings(ours) == settings(theirs)
            && bounds(ours) == bounds(theirs)
            && ours.protocol == theirs.protocol;
        match self.scope {
            Scope::Trace => is_alike && contains(ours, &that.steps),
            _ => is_alike && ours.faults == theirs.faults,
        }
    }
}

/// Returns the declared scenario with what the file needs, unless it has all that.
#[inline]
fn wider(fix: &FixRequest<'_>, declared: &AnyScenario, kept: &KeptFile) -> Option<AnyScenario> {
    let file = &kept.file;
    let mut wider = file.with_missing_faults(declared);
    if file.nodes > declared.nodes || file.links != declared.links {
        let larger = wider.as_ref().unwrap_or(declared).with_nodes(file.nodes.max(declared.nodes));
        wider = Some(AnyScenario { links: file.links, ..larger });
    }

    wider = file.with_missing_kinds(wider.as_ref().unwrap_or(declared)).or(wider);

    // The file's cluster may lack the targets of some requests. Generated ones would run out.
    let own = kept.own_scenario(declared);
    if !file.has_generated_requests() && file.with_own_requests(&own).is_some() {
        wider = file.with_own_requests(wider.as_ref().unwrap_or(declared)).or(wider);
    }

    let protocol = own.protocol;
    if protocol != declared.protocol {
        wider.get_or_insert_with(|| declared.clone()).protocol = protocol;
    }

    let lacks_repeats = file.simulation_in(declared).repeats() == Some(true)
        && fix.settings.request.simulates
        && fix.settings.request.repeats.is_none()
        && !fix.settings.request.repeats_in(declared).unwrap_or(declared.repeats());
    if lacks_repeats {
        wider.get_or_insert_with(|| declared.clone()).simulation.repeats = Some(true);
    }
    wider
}

/// Returns a scenario whose search contains the trace of a file, unless that of `checked` does.
#[inline]
fn around_trace(
    checked: &AnyScenario,
    declared: &AnyScenario,
    kept: &KeptFile,
) -> Option<AnyScenario> {
    let (file, trace) = (&kept.file, &kept.file.steps);
    if file.run.is_some() {
        return None;
    }

    // A fix can derail the trace, so the file's own configuration is asked too.
    let own = kept.own_scenario(declared);
    let original = &own.clone().configured(&file.protocol);
    let is_within = stays_within_constraint(original, trace);
    let is_same = (checked.nodes, &checked.protocol) == (own.nodes, &own.protocol);
    if is_within && is_same && contains(checked, trace) {
        return None;
    }

    let prefix = own.prefix.clone().filter(|(_, steps)| trace.starts_with(steps));
    let mut around = bounded_by(&own, trace);
    around.variant.step_rules = StepRules::All;
    if !is_within {
        around.variant.ignores_constraints = true;
    }
    // The scripts are the inputs of the trace, including the repeated ones.
    around.simulation.repeats = Some(false);
    Some(AnyScenario { prefix, waypoints: Vec::new(), ..around })
}

/// Returns the scenario without its depth limit, its constraints and another prefix, if it has any.
#[inline]
fn unbounded(checked: &AnyScenario, file: &Counterexample) -> Option<AnyScenario> {
    let mut unbounded = AnyScenario { depth: None, ..checked.ignoring_constraints() };
    let other_prefix = unbounded.prefix.take_if(|(_, steps)| !file.steps.starts_with(steps));
    (checked.depth.is_some() || checked.has_constraint() || other_prefix.is_some())
        .then_some(unbounded)
}

/// Returns whether the file violates a temporal property, or the fairness of a specification.
#[inline]
pub(super) fn is_lasso(file: &Counterexample, scenario: &AnyScenario) -> bool {
    let Some(invariant) = scenario.find_invariant(&file.invariant) else { return false };
    if invariant.refinement().is_none() {
        return invariant.kind() == InvariantKind::Temporal;
    }

    // An old file has no `violation`, and its reason may have been edited.
    let original = &scenario.clone().configured(&file.protocol);
    let lasso = || LivenessViolation::find(original, &file.steps, Some(&file.invariant));
    file.failure(original).kind().is_some() || lasso().is_some_and(|it| it.prefix.is_some())
}
