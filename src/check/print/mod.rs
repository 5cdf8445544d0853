//! Words a result, for tests, commands and `check-raft`.
//!
//! A pass has a row for each property (`rows`), then its `bounds`, the notes on what never happened
//! and its assumptions. Any other result begins with its cause. Callers add the rows that name their
//! own files and settings. `page` lays the rows out.

mod bounds;
mod page;
mod rows;

pub use bounds::{BriefBound, abbreviate_bounds, describe_bounds};
pub use page::{INDENT, LABEL_WIDTH, Page, Tone, WIDTH};

use crate::check::Engine;
use crate::check::warnings::Warning;
use crate::report::SystemReport;
use crate::scenario::bounds::Assumption;
use crate::scenario::facts::{Facts, FurthestRun, Note};
use crate::scenario::rows::{Method, Row, Status, Withheld};
use crate::scenario::summary::Summary;
use crate::scenario::verdict::{Omission, Verdict};
use crate::util::lists::without_repeats;
use crate::util::words::quantity;

/// Prints the parts of one result.
#[derive(Clone, Copy)]
pub struct Printer<'a> {
    verdict: &'a Verdict,
    facts: &'a Facts,
    /// Whether to print everything.
    details: bool,
    is_pass: bool,
}

impl<'a> Printer<'a> {
    /// Returns the printer of a result, which passes if it holds.
    pub fn new(verdict: &'a Verdict, facts: &'a Facts, details: bool) -> Printer<'a> {
        Printer { verdict, facts, details, is_pass: verdict.holds() }
    }

    /// Lets a result pass that lacks only a proof.
    pub(crate) fn accepting_sample(self) -> Printer<'a> {
        Printer { is_pass: self.is_pass || self.lacks_only_proof(), ..self }
    }

    pub(crate) fn is_pass(&self) -> bool {
        self.is_pass
    }

    pub(crate) fn lacks_only_proof(&self) -> bool {
        self.facts.summary.lacks_only_proof && !self.is_violated()
    }

    fn is_violated(&self) -> bool {
        matches!(self.verdict, Verdict::Violated { .. })
    }

    /// Returns whether even a test that passes must show the result, because it claims less than
    /// the test has asked for.
    pub(crate) fn has_reservations(&self) -> bool {
        let is_qualified = |row: &Row| row.withheld.contains(&Withheld::CutBehaviours);
        let is_safety_only = |row: &Row| {
            let mut same = self.facts.rows.iter().filter(|other| other.property == row.property);
            same.all(|row| row.withheld.contains(&Withheld::Fairness))
        };
        !self.verdict.holds()
            || self.facts.rows.iter().any(|row| is_qualified(row) || is_safety_only(row))
            || self.all_notes().into_iter().any(Note::weakens_pass)
    }

    /// Names the result in a few words.
    pub(crate) fn result(&self) -> &'static str {
        let is_searched =
            |row: &Row| row.method == Method::Search && row.status != Status::NotChecked;
        match self.verdict {
            Verdict::Holds { .. } if self.facts.rows.iter().any(is_searched) => "holds",
            Verdict::Holds { .. } => "holds in the simulated runs",
            _ if self.is_pass => "no violation found, but no complete proof",
            Verdict::Violated { .. } => "violated",
            Verdict::Inconclusive { .. } => "inconclusive",
            Verdict::Vacuous { .. } => "vacuous",
        }
    }

    /// Returns the reasons for a result that is no pass, beginning with its cause.
    fn all_reasons(&self) -> Vec<String> {
        let Summary { cause, remedy, .. } = &self.facts.summary;
        if let Verdict::Violated { invariant, reason } = self.verdict {
            return vec![format!("{invariant}: {reason}")];
        }

        // The advice in an omission has a row of its own, or the remedy of a command replaces it.
        let has_advice = remedy.is_some() || self.facts.growth_advice.is_some();
        let describe = |omission: &Omission| match (omission, &self.facts.stop) {
            (Omission::Stopped(_), Some(stop)) if has_advice => stop.to_string(),
            _ => omission.to_string(),
        };
        let mut reasons =
            without_repeats(cause.iter().cloned().chain(self.omitted().map(describe)));
        if let (Some(last), Some(remedy)) = (reasons.last_mut(), remedy) {
            last.push_str(remedy);
        }
        reasons
    }

    /// Returns the omissions that the cause does not explain. An unconfirmed violation comes first.
    fn omitted(&self) -> impl Iterator<Item = &'a Omission> {
        let Facts { omitted, summary, .. } = self.facts;
        let is_refusal = |omission: &&Omission| matches!(omission, Omission::Unconfirmed { .. });
        let is_ambiguous = omitted.iter().any(
            |it| matches!(it, Omission::Unconfirmed { violation, .. } if violation.is_ambiguity()),
        );
        let is_other = move |omission: &&Omission| match omission {
            Omission::Stopped(_) if is_ambiguous => false,
            _ if omission.is_only_proof() && summary.is_ruled_out => false,
            Omission::OutOfBudget => !summary.explains_missing_proof,
            _ => !is_refusal(omission),
        };
        omitted.iter().filter(is_refusal).chain(omitted.iter().filter(is_other))
    }

    /// Returns the first reason for a result that is no pass.
    pub(crate) fn cause(&self) -> String {
        self.all_reasons().into_iter().next().unwrap_or_default()
    }

    /// Prints the advice on the cause, and the other reasons.
    pub(crate) fn after_cause(&self, page: &mut Page) {
        let Facts { summary, growth_advice, .. } = self.facts;
        if !self.is_violated() {
            if summary.remedy.is_none() {
                page.row("help", growth_advice.as_deref().unwrap_or_default());
            }
            summary.help.iter().for_each(|help| page.row("help", help));
        }
        self.all_reasons().iter().skip(1).for_each(|reason| page.row("also", reason));
    }

    /// Returns what the rows of a pass say beyond a proof, for a report that leaves them out.
    pub fn remarks_on_rows(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        let labels =
            [(Status::OneSchedule, "only sampled"), (Status::NotExercised, "not exercised")];
        for (status, label) in labels {
            let rows = self.facts.rows.iter().filter(|row| row.status == status);
            let names = without_repeats(rows.map(|row| format!("`{}`", row.property)));
            match names.as_slice() {
                [] => {}
                [name] => remarks.push(format!("{name} is {label}")),
                names => remarks.push(format!("{} are {label}", names.join(", "))),
            }
        }

        // The line of a scenario already counts the inputs of its search.
        let withheld = self.facts.rows.iter().flat_map(|row| &row.withheld);
        let stand_ins = withheld.filter(|it| **it != Withheld::GeneratedRequests);
        let names = stand_ins.filter_map(rows::name_stand_in);
        remarks.extend(names.map(|name| format!("the search has {name}")));
        without_repeats(remarks)
    }

    /// Prints the headline of a model's scenario.
    pub fn headline(&self, page: &mut Page, system: &SystemReport, engine: Engine) {
        let SystemReport { model, scenario, bug, .. } = system;
        let is_simulated = engine == Engine::Simulate;
        let (tone, sign, result) = match (self.verdict, bug) {
            (Verdict::Holds { .. }, None) => (Tone::Good, "✓", "holds"),
            // Simulation cannot prove that the bug is unreachable.
            (Verdict::Holds { .. }, Some(_)) if is_simulated => {
                (Tone::Unsure, "?", "not found in these runs")
            }
            (Verdict::Holds { .. }, Some(_)) => {
                (Tone::Unsure, "?", "not reachable within these bounds")
            }
            (Verdict::Violated { .. }, _) => (Tone::Bad, "✗", self.result()),
            (Verdict::Inconclusive { .. }, _) => (Tone::Unsure, "?", self.result()),
            (Verdict::Vacuous { .. }, _) => (Tone::Unsure, "∅", self.result()),
        };

        let bug = bug.as_ref().map(|bug| format!(" with bug {bug}")).unwrap_or_default();
        let mode = if is_simulated { "simulated" } else { "explored" };
        page.headline(tone, &format!("{sign} {model} {scenario}{bug}, {mode}: {result}"));
    }

    /// Prints the cause as a row, and then the other reasons.
    pub fn reasons(&self, page: &mut Page) {
        page.row(if self.is_violated() { "violated" } else { "why" }, &self.cause());
        self.after_cause(page);
    }

    /// Prints a row for each property, unless the result is too far from a pass to claim anything.
    pub fn properties(&self, page: &mut Page) {
        if self.is_pass || self.lacks_only_proof() {
            rows::print(page, self.facts);
        }
    }

    /// Prints the size of the search and of the simulation.
    pub fn work(&self, page: &mut Page) {
        let summary = &self.facts.summary;
        page.row("covered", summary.searched.as_deref().unwrap_or_default());
        page.row("simulated", summary.simulated.as_deref().unwrap_or_default());
    }

    /// Prints the bounds. Those of a pass are abbreviated.
    pub fn bounds(&self, page: &mut Page) {
        self.outline(page);
        page.list("bounds", &self.bounds_in_words(), " · ");

        // Wider bounds help only to reach a goal.
        if self.details || matches!(self.verdict, Verdict::Vacuous { .. }) {
            let mut hit = describe_bounds(&self.facts.bounds_hit);
            if let Some(first) = hit.first_mut() {
                first.insert_str(0, "relax these to explore more: ");
            }
            page.list("bounds hit", &hit, " · ");
        }
        if self.details {
            let describe = |(name, bound): &_| format!("`{name}` {bound:#}");
            let recovery = Vec::from_iter(self.facts.recovery.iter().map(describe));
            page.list("after faults", &recovery, " · ");
        }
    }

    /// Prints the waypoints, and what a pass says of the runs that avoid them.
    fn outline(&self, page: &mut Page) {
        let waypoints = self.facts.bounds.iter().filter_map(|bound| match bound {
            Assumption::Waypoint(description) => Some(description.clone()),
            _ => None,
        });
        page.list("outline", &Vec::from_iter(waypoints), " → ");

        if let Some(FurthestRun { reached, missed: None, .. }) = &self.facts.furthest_run
            && let Some((_, steps)) = reached.last()
        {
            let steps = quantity(*steps as u64, "step");
            page.row("", &format!("a run of {steps} follows it; runs that do not are not covered"));
        }
    }

    /// Returns the diagram of the run that got furthest, if no run has followed the whole outline.
    pub fn furthest_run(&self) -> Option<&'a str> {
        let run = self.facts.furthest_run.as_ref()?;
        (run.missed.is_some() || self.details).then_some(&run.diagram)
    }

    fn bounds_in_words(&self) -> Vec<String> {
        let mut bounds = self.facts.bounds.clone();
        bounds.retain(|bound| !matches!(bound, Assumption::Declared(_) | Assumption::Waypoint(_)));
        if self.details || !self.is_pass {
            return describe_bounds(&bounds);
        }
        let brief = abbreviate_bounds(&bounds).into_iter().filter(|bound| !bound.is_default);
        brief.map(|bound| bound.text).collect()
    }

    /// Prints the notes, and then what a pass assumes.
    pub fn notes(&self, page: &mut Page) {
        let mut assumptions = Vec::new();
        for bound in &self.facts.bounds {
            if let Assumption::Declared(text) = bound {
                assumptions.push(text.clone());
            }
        }

        if let Some(warning) = Warning::unexercised(&self.facts.summary.unexercised)
            && !self.is_violated()
        {
            page.row("warning", &format!("[{}] {}", warning.kind(), warning.message()));
            page.row("", warning.advice());
        }

        // The row of a refinement says whether it holds for safety only.
        for note in self.visible_notes().into_iter().filter(|it| !matches!(it, Note::SafetyOnly(_)))
        {
            match note.as_assumption() {
                Some(assumption) if !self.details => assumptions.push(assumption.to_string()),
                Some(_) | None => print_note(page, note),
            }
        }
        if self.details || self.is_pass || self.lacks_only_proof() {
            page.list("assuming", &assumptions, " · ");
        }
    }

    /// Returns the notes that are worth printing with this result.
    pub fn visible_notes(&self) -> Vec<&'a Note> {
        let is_visible = |note: &&Note| match note {
            _ if self.details => true,
            Note::Detail(_) | Note::DeterminismUnchecked | Note::SlowerRecovery => false,
            Note::Advice(_) | Note::ShortenedRuns { .. } | Note::WholeStates => !self.is_pass,
            // Otherwise another note says which goals no engine has reached.
            Note::UnsampledGoals(_) => self.is_pass || self.lacks_only_proof(),
            // What never happened is irrelevant next to a counterexample.
            note => !(self.is_violated() && note.is_about_unexercised()),
        };
        self.all_notes().into_iter().filter(is_visible).collect()
    }

    fn all_notes(&self) -> Vec<&'a Note> {
        let Facts { notes, caveats, summary, .. } = self.facts;
        let assumed = if self.is_violated() { &[][..] } else { &summary.caveats };

        without_repeats(assumed.iter().chain(notes).chain(caveats))
    }
}

/// Prints a note. Its further lines are code or a list, which wrapping would spoil.
pub fn print_note(page: &mut Page, note: &Note) {
    let text = format!("{note:#}");
    let mut lines = text.lines();
    page.row("note", lines.next().unwrap_or_default());
    lines.for_each(|line| page.unwrapped_row("", line.trim_start()));
}

impl Note {
    /// Returns its form in the line of assumptions, if it is one.
    #[doc(hidden)]
    pub fn as_assumption(&self) -> Option<&str> {
        match self {
            Note::Assumed { brief, .. } => Some(brief),
            Note::NodesRestart => Some("every crashed node restarts"),
            _ => None,
        }
    }

    /// Returns whether a pass with this note may be wrong, or has had less work than was asked for.
    fn weakens_pass(&self) -> bool {
        matches!(
            self,
            Note::StateKey(_)
                | Note::DebugKey
                | Note::StoppedClock
                | Note::SharedEntropy
                | Note::ClampedClock(_)
                | Note::FewRuns { .. }
        )
    }
}
