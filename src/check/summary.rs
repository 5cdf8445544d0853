//! The few lines with which a check passes: what it proved, and what it sampled.

use crate::check::search::Search;
use crate::check::state::CheckState;
use crate::explore::proof::Proof;
use crate::report::limitations::scenario_notes;
use crate::scenario::facts::{Note, PropertyStatus, quote_all};
use crate::system::CheckedBy;
use crate::system::untested::caveats;
use crate::system::untyped::AnyInvariant;
use crate::util::words::pluralize;

/// What a check prints if it passes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Summary {
    /// One entry for each proof, with its bounds.
    pub(crate) proved: Vec<String>,
    /// What the simulation has covered. Empty if there was none.
    pub(crate) sampled: Vec<String>,
    /// What the results assume. The facts have these notes only after a proof.
    pub(crate) assumptions: Vec<Note>,
    /// The notes of the report that this summary makes redundant.
    pub(crate) replaced: Vec<Note>,
    /// Whether the search has left nothing to the simulation.
    pub(crate) is_proved: bool,
    /// Whether no budget can end that search.
    pub(crate) grows_forever: bool,
}

impl CheckState {
    pub(super) fn summary(&self) -> Summary {
        let proofs = self.climb.iter().filter_map(|climb| self.proofs_note(climb));
        let replaced = proofs.map(Note::Other).chain(self.property_notes()).collect();
        let mut assumptions = Vec::new();
        if !self.is_proved() {
            assumptions.extend(scenario_notes(&self.scenario).into_iter().map(Note::Other));
            assumptions.extend(caveats(&self.scenario, CheckedBy::Exploration));
        }
        Summary {
            proved: self.proved_lines(),
            sampled: [self.convergence_lines(), self.sampled_lines()].concat(),
            assumptions,
            replaced,
            is_proved: self.is_proved(),
            grows_forever: self.main.is_too_large() && self.grows_forever(),
        }
    }

    fn names_with(&self, status: PropertyStatus) -> Vec<&'static str> {
        let properties = self.properties().into_iter();
        properties.filter(|(_, other)| *other == status).map(|(name, _)| name).collect()
    }

    /// Says what was proved: in the whole scenario, up to a depth, or within narrower bounds.
    fn proved_lines(&self) -> Vec<String> {
        let proved = self.names_with(PropertyStatus::Proved);
        if let Some(result) = self.main.result.as_ref().filter(|_| self.is_proved()) {
            let subject = match (&proved[..], self.scenario.protocol.set_aside()) {
                ([], []) => "no panic".to_string(),
                ([], _) => "no panic, apart from known violations,".to_string(),
                _ => self.quote(&proved),
            };
            return vec![format!(
                "{subject} within the scenario's bounds\nsearched {}",
                result.evidence.covered
            )];
        }

        let mut lines = Vec::new();
        if !proved.is_empty() {
            lines.push(format!("{} within the scenario's bounds", self.quote(&proved)));
        }

        let open = self
            .scenario
            .invariants
            .iter()
            .filter(|one| !proved.contains(&one.name) && one.convergence_rules().is_none());
        let open = Vec::from_iter(open);
        lines.extend(self.depth_lines(&open));
        if let Some(climb) = &self.climb
            && self.main.is_too_large()
        {
            for probe in climb.chosen() {
                let within = open.iter().filter(|one| self.proves_within(probe, one));
                let names = Vec::from_iter(within.map(|one| one.name));
                if !names.is_empty() {
                    let bounds = climb.describe(probe);
                    lines.push(format!("{} within narrower bounds: {bounds}", self.quote(&names)));
                }
            }
        }
        lines
    }

    /// Says how deep the unfinished searches have checked these invariants.
    fn depth_lines(&self, invariants: &[&AnyInvariant]) -> Vec<String> {
        if self.lacks_scripts() {
            return Vec::new();
        }

        let mut by_depth: Vec<(u32, Vec<&str>)> = Vec::new();
        for invariant in invariants {
            let depth = |search: &Search| match search.proof_of(invariant)? {
                Proof::UpToDepth(depth) => Some(depth),
                Proof::AllStates | Proof::AllBehaviours => None,
            };
            let Some(depth) = self.searches().filter_map(depth).max() else { continue };
            match by_depth.iter_mut().find(|(other, _)| *other == depth) {
                Some((_, names)) => names.push(invariant.name),
                None => by_depth.push((depth, vec![invariant.name])),
            }
        }

        let after = if self.scenario.prefix.is_some() { " after the prefix" } else { "" };
        let line = |(depth, names): (u32, Vec<&str>)| {
            format!(
                "{} in every schedule of up to {}{after}",
                self.quote(&names),
                pluralize(depth, "step")
            )
        };
        by_depth.into_iter().map(line).collect()
    }

    /// Says which `converges` invariants the search has sampled.
    fn convergence_lines(&self) -> Vec<String> {
        let searched = self.scenario.invariants.iter().filter(|it| self.has_searched(it));
        let converges = searched.filter(|it| it.convergence_rules().is_some());
        converges
            .map(|it| format!("`{}` on one schedule from each searched state", it.name))
            .collect()
    }

    /// Says which properties were sampled, in how many runs and with which faults.
    fn sampled_lines(&self) -> Vec<String> {
        let Some(sampling) = &self.sampling else { return Vec::new() };
        let (partly, their_runs) = sampling.partly_sampled().unwrap_or_default();
        let mut names = self.names_with(PropertyStatus::Sampled);
        names.retain(|name| {
            !partly.contains(name) && (self.is_sampled_elsewhere || sampling.has_sampled(name))
        });
        let subject = if names.is_empty() { String::new() } else { self.quote(&names) + " in " };
        let runs = sampling.covered().describe_runs();

        let mut lines = vec![format!("{subject}{runs} (seed {})", self.request.seed)];
        if !partly.is_empty() {
            lines.push(format!("{} in {their_runs} of these runs", self.quote(&partly)));
        }
        lines.push(format!("with {}", sampling.faults().describe()));
        if self.scenario.has_random_inputs() {
            lines.push("each run had its own random inputs, about which nothing is proved".into());
        }
        if sampling.sends_scripts_once() {
            lines.push("clients sent each input once; CheckOptions::repeats changes that".into());
        }
        vec![lines.join("\n")]
    }

    /// Lists the properties that a line makes a claim about.
    fn quote(&self, names: &[&str]) -> String {
        let known = self.known_to_fail();
        let has_failed = |name: &&str| known.iter().any(|it| it == name);
        let (failed, others): (Vec<&str>, Vec<&str>) = names.iter().copied().partition(has_failed);

        let except = format!("apart from known violations, {}", quote_all(failed.iter().copied()));
        match (&others[..], &failed[..]) {
            (_, []) => quote_all(others.iter().copied()),
            ([], _) => except,
            _ => format!("{} and, {except}", quote_all(others.iter().copied())),
        }
    }
}
