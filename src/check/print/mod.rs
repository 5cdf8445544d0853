//! Words a result, for tests, commands and `check-raft`.
//!
//! A pass has a row for each property (`claims`), then its `bounds`, the notes on what never happened
//! and its assumptions. Any other result begins with its cause. Callers add the rows that name their
//! own files and settings. `page` lays the rows out.

mod bounds;
mod claims;
mod page;

pub use bounds::{BriefBound, abbreviate_bounds, describe_bounds};
pub use page::{INDENT, LABEL_WIDTH, Page, Tone, WIDTH};

use crate::check::Engine;
use crate::report::SystemReport;
use crate::scenario::bounds::Assumption;
use crate::scenario::facts::{Facts, FurthestRun, Note};
use crate::scenario::summary::{Claim, Searched, Summary};
use crate::scenario::verdict::{Omission, Verdict};
use crate::util::columns::width;
use crate::util::words::quantity;

/// The width of a cause, which fits in two lines of a row.
const CAUSE_WIDTH: usize = 150;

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
        let is_qualified = |claim: &Claim| claim.is_safety_only || claim.has_cut_behaviours;
        !self.verdict.holds()
            || self.facts.summary.claims.iter().any(is_qualified)
            || self.all_notes().into_iter().any(Note::weakens_pass)
    }

    /// Names the result in a few words.
    pub(crate) fn result(&self) -> &'static str {
        let is_searched = |claim: &Claim| claim.searched != Searched::Nothing;
        match self.verdict {
            Verdict::Holds { .. } if self.facts.summary.claims.iter().any(is_searched) => "holds",
            Verdict::Holds { .. } => "holds in the simulated runs",
            _ if self.is_pass => "no violation found, but no complete proof",
            Verdict::Violated { .. } => "violated",
            Verdict::Inconclusive { .. } => "inconclusive",
            Verdict::Vacuous { .. } => "vacuous",
        }
    }

    /// Returns the reasons for a result that is no pass, beginning with its cause.
    fn all_reasons(&self) -> Vec<String> {
        let Summary { cause, omitted, remedy, .. } = &self.facts.summary;
        if let Verdict::Violated { invariant, reason } = self.verdict {
            return vec![format!("{invariant}: {reason}")];
        }

        // The advice in an omission names functions, and the remedy of a command replaces it.
        let describe = |omission: &Omission| match (omission, &self.facts.stop) {
            (Omission::Stopped(_), Some(stop)) if remedy.is_some() => stop.to_string(),
            _ => omission.to_string(),
        };
        let mut reasons = Vec::from_iter(cause.iter().cloned().chain(omitted.iter().map(describe)));
        if let (Some(last), Some(remedy)) = (reasons.last_mut(), remedy) {
            last.push_str(remedy);
        }
        reasons
    }

    /// Returns the cause, which is meant for two lines, and the advice that does not fit there.
    pub(crate) fn cause(&self) -> (String, String) {
        let first = self.all_reasons().into_iter().next().unwrap_or_default();
        if self.is_violated() {
            return (first, String::new());
        }
        let (cause, advice) = split_after_clauses(&first);
        (cause.to_string(), advice.to_string())
    }

    /// Prints the advice on the cause, and the other reasons.
    pub(crate) fn after_cause(&self, page: &mut Page) {
        page.row("help", &self.cause().1);
        if !self.is_violated() {
            self.facts.summary.help.iter().for_each(|help| page.row("help", help));
        }
        self.all_reasons().iter().skip(1).for_each(|reason| page.row("also", reason));
    }

    /// Returns the properties that a search has only sampled, although it holds.
    pub fn sampled_by_search(&self) -> Vec<&'static str> {
        let claims = self.facts.summary.claims.iter();
        claims
            .filter(|claim| claim.searched == Searched::OneSchedule)
            .map(|claim| claim.name)
            .collect()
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
        page.row(if self.is_violated() { "violated" } else { "why" }, &self.cause().0);
        self.after_cause(page);
    }

    /// Prints a row for each property, unless the result is too far from a pass to claim anything.
    pub fn properties(&self, page: &mut Page) {
        if self.is_pass || self.lacks_only_proof() {
            claims::print(page, &self.facts.summary.claims);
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

        let mut all = Vec::new();
        for note in assumed.iter().chain(notes).chain(caveats) {
            if !all.contains(&note) {
                all.push(note);
            }
        }
        all
    }
}

/// Splits a long text after the last clause that fits in two lines, or else after its first.
fn split_after_clauses(text: &str) -> (&str, &str) {
    if width(text) <= CAUSE_WIDTH {
        return (text, "");
    }
    let ends = [text.match_indices("; "), text.match_indices(". ")].into_iter().flatten();
    let (fitting, later): (Vec<usize>, Vec<usize>) =
        ends.map(|(end, _)| end).partition(|end| width(&text[..*end]) <= CAUSE_WIDTH);
    match fitting.into_iter().max().or(later.into_iter().min()) {
        Some(end) => (&text[..end], &text[end + 2..]),
        None => (text, ""),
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
