//! The result of a check in which no engine has found a violation.

use crate::check::gaps::Gaps;
use crate::check::sampling::Sampling;
use crate::check::search::is_stop;
use crate::check::state::CheckState;
use crate::explore::Exploration;
use crate::observer::Observer;
use crate::scenario::facts::{Facts, Note};
use crate::scenario::missed::Missed;
use crate::scenario::rows::PropertyStatus;
use crate::scenario::verdict::{Evidence, Omission};
use crate::util::words::to_strings;

/// What all engines have shown together.
pub(crate) struct Joined {
    /// The result of the main search alone.
    pub(crate) searched: Exploration,
    pub(super) evidence: Evidence,
    pub(super) facts: Facts,
    pub(super) gaps: Gaps,
}

impl Joined {
    /// Returns whether the result would hold if a search of the whole scenario had ended.
    pub(super) fn lacks_only_proof(&self) -> bool {
        self.gaps.is_empty() && self.evidence.omitted.iter().all(Omission::is_only_proof)
    }
}

impl CheckState {
    /// Joins the result of the main search, which must have been stopped, with those of the other engines.
    /// `unsearchable` is what none of them checks.
    pub(super) fn join(&self, unsearchable: Vec<Omission>, observer: &mut dyn Observer) -> Joined {
        let searched = self.main.result.clone().expect("a search that has had a turn");
        let mut facts = searched.facts.clone();
        let omitted = self.omitted(&searched, unsearchable, &mut facts, observer);

        let left_to_runs = self.left_to_runs().map(|miss| {
            format!("left to the simulated runs, which have other inputs than the search: {miss}")
        });
        if self.scenario.has_random_inputs() {
            facts.notes.extend(left_to_runs.map(Note::Other));
        }

        let gaps = self.add_findings(&mut facts, &omitted, observer);
        if !omitted.is_empty() && gaps.unreachable.is_empty() {
            let goals = gaps.unreached.iter().filter(|miss| matches!(miss, Missed::Goal(_)));
            let goals = goals.map(|goal| format!("no search or simulated run reached `{goal}`"));
            facts.notes.extend(goals.chain(gaps.uncovered.clone()).map(Note::Other));
        }

        let mut unreached = to_strings(&gaps.unreachable);
        for miss in self.missed_by_runs().iter().filter(|miss| !gaps.unreachable.contains(miss)) {
            let place = if self.request.runs.is_some() { " (in simulation)" } else { "" };
            unreached.push(format!("{miss}{place}"));
        }

        let covered = self.describe_work(&searched, &omitted);
        let evidence = Evidence { violation: None, omitted, unreached, covered };
        Joined { searched, evidence, facts, gaps }
    }

    /// Returns the findings and the advice for a declared search that continues.
    pub(super) fn unfinished_facts(&self, observer: &mut dyn Observer) -> Facts {
        let undecided = self.undecided_search().map(|result| result.facts.undecided_runs.clone());
        let mut facts = Facts { undecided_runs: undecided.unwrap_or_default(), ..Facts::default() };
        let stopped = Omission::Stopped("the search continues".to_string());
        self.add_findings(&mut facts, &[stopped], observer);
        facts
    }

    /// Returns the work that any engine has left out, and adds its undecided runs to `facts`. A missing
    /// proof comes last, because a draft passes without one.
    fn omitted(
        &self,
        searched: &Exploration,
        mut only_proof: Vec<Omission>,
        facts: &mut Facts,
        observer: &dyn Observer,
    ) -> Vec<Omission> {
        let mut omitted = searched.evidence.omitted.clone();
        if !self.main.has_ended || self.sampling.iter().any(Sampling::owes_runs) {
            // The search itself knows only that its turn has ended.
            (facts.stop, facts.growth_advice) = (None, None);
            omitted.retain(|omission| !is_stop(omission, facts));
            match self.required_limit(observer) {
                Some(reason) => omitted.push(Omission::Stopped(reason)),
                None => only_proof.push(Omission::OutOfBudget),
            }
        }

        if let Some(result) = self.undecided_search() {
            omitted.extend(result.evidence.omitted.iter().cloned());
            facts.undecided_runs.extend(result.facts.undecided_runs.iter().cloned());
        }
        if let Some(sampling) = &self.sampling {
            // One undecided run is enough, and that of the search comes first.
            let mut sampled = sampling.omitted();
            sampled.retain(|omission| match omission {
                Omission::Recovery { .. } => facts.undecided_runs.is_empty(),
                omission => !omitted.contains(omission),
            });
            omitted.extend(sampled);
            if facts.undecided_runs.is_empty() {
                facts.undecided_runs.extend(sampling.undecided_run());
            }
        }
        omitted.append(&mut only_proof);

        // Another engine may have been stopped, or a limit may have ended the runs of a draft.
        if let Some(reason) = self.required_stop(observer)
            && !omitted.is_empty()
            && !to_strings(&omitted).contains(&reason)
        {
            omitted.insert(0, Omission::Stopped(reason));
        }
        omitted
    }

    /// Adds the rows, the notes and the advice, and returns what no engine has covered.
    fn add_findings(
        &self,
        facts: &mut Facts,
        omitted: &[Omission],
        observer: &mut dyn Observer,
    ) -> Gaps {
        facts.rows = self.rows();
        facts.properties = self.properties(&facts.rows);
        facts.missed = self.missed();

        let gaps = self.gaps(&facts.rows);
        let is_warning =
            |miss: &&Missed| !miss.is_needed_by_copies() && gaps.missed().all(|gap| gap != *miss);
        facts.summary.unexercised = facts.missed.iter().filter(is_warning).cloned().collect();

        if !omitted.is_empty() {
            facts.notes.extend(self.property_notes(&facts.properties));
        }
        self.join_notes(&mut facts.notes);
        facts.notes.extend(self.drops_note());
        facts.notes.extend(self.limit_note(observer));
        if let Some(wider) = &self.wider
            && !self.lacks_scripts()
        {
            facts.notes.push(wider.note());
        }
        if let Some(sampling) = &self.sampling {
            facts.notes.extend(sampling.shortfall(self.is_proved()));
            facts.notes.extend(sampling.excused_truncation());
            facts.notes.extend(sampling.unsampled_goals());
        }

        // No more work would make this check pass, so a smaller scenario is no advice.
        if gaps.unreachable.is_empty() || !facts.undecided_runs.is_empty() {
            self.advise(facts, observer);
        }
        // The cause of the result is then another.
        if !omitted.iter().all(Omission::is_only_proof) {
            let describe = |miss| Note::Other(format!("no run within the bounds reaches {miss}"));
            facts.notes.extend(gaps.unreachable.iter().map(describe));
        }
        gaps
    }

    /// Says what the search and the simulation have covered, for the verdict.
    fn describe_work(&self, searched: &Exploration, omitted: &[Omission]) -> String {
        let has_ended = searched.completed.is_none() && !searched.levels.is_empty();
        let rest = if has_ended && !omitted.is_empty() { "the rest was searched " } else { "" };
        let searched = searched.facts.describe_search();
        let Some(sampling) = &self.sampling else { return format!("{rest}{searched}") };

        let inputs = match sampling.sends_scripts_once() {
            true => ", sending each input once (CheckOptions::repeats changes that)",
            false => "",
        };
        format!("{rest}{searched}; also simulated {}{inputs}", sampling.covered().describe_runs())
    }

    /// Returns the note on a limit that has not changed the verdict.
    fn limit_note(&self, observer: &dyn Observer) -> Option<Note> {
        let is_harmless = self.is_required_work_done || self.main.is_complete();
        let reached = observer.reached_limit().filter(|_| is_harmless).map(|(_, reason)| reason);
        let of_search = self.searches().find_map(|search| search.added_limit.as_ref());
        let reason = reached.or(of_search.map(ToString::to_string))?;
        Some(Note::Other(format!("a part of the budget was not used: {reason}")))
    }

    fn property_notes(&self, properties: &[(&str, PropertyStatus)]) -> Vec<Note> {
        let failed = self.known_to_fail();
        let open = properties.iter().filter(|(name, _)| failed.iter().all(|known| known != name));
        open.map(describe_property).map(Note::Detail).collect()
    }
}

fn describe_property((name, status): &(&str, PropertyStatus)) -> String {
    match status {
        PropertyStatus::Proved => format!("`{name}` is proved within the bounds"),
        PropertyStatus::Sampled => {
            format!("`{name}` was sampled, and not proved for the whole scenario")
        }
        PropertyStatus::Unproved => {
            format!("`{name}` was neither sampled nor proved for the whole scenario")
        }
        PropertyStatus::NotExercised => format!("`{name}` was not exercised"),
    }
}
