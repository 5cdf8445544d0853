//! The output of `check` for a model with many scenarios: a line for each check that holds, with the
//! bounds that are its own. The bounds that checks share, and their notes, follow once per model.

mod usual;

use crate::catalog::check::ModelReport;
use crate::check::Engine;
use crate::check::print::{Page, Printer, Tone};
use crate::report::{Assumption, Note, SystemReport};
use crate::util::columns;
use crate::util::words::quantity;
use usual::UsualBounds;

/// The most checks whose passes are short enough to print whole.
const MAX_WHOLE: usize = 3;

/// A labelled piece of a report.
type Row = (&'static str, String);

/// What must be printed of a check that holds.
pub struct Summary {
    system: SystemReport,
    simulated: bool,
    bounds: Vec<Assumption>,
    /// How much was covered.
    size: String,
    notes: Vec<Note>,
    warnings: Vec<String>,
}

impl Summary {
    /// Summarizes the report of a check, if it holds.
    pub fn of(report: &ModelReport) -> Option<Summary> {
        let (system, verdict, facts, size) = match report {
            ModelReport::Explored(report) => {
                let reduced = if report.facts().is_reduced() { " (reduced)" } else { "" };
                let size = quantity(report.states as u64, "state") + reduced;
                (&report.system, &report.verdict, report.facts(), size)
            }
            ModelReport::Simulated((report, paced, facts)) => {
                let added = match paced.runs + facts.tail.runs {
                    0 => String::new(),
                    runs => format!(", and {}", quantity(runs, "paced or tail run")),
                };
                let size =
                    format!("{}{added} (seed {})", quantity(report.runs, "run"), report.seed);
                (&report.system, &report.verdict, facts, size)
            }
            ModelReport::Unfinished(_) => return None,
        };

        let printer = Printer::new(verdict, facts, false);
        let mut notes = Vec::from_iter(printer.remarks_on_rows().into_iter().map(Note::Other));
        notes.extend(printer.visible_notes().into_iter().cloned());
        verdict.holds().then(|| Summary {
            system: system.clone(),
            simulated: matches!(report, ModelReport::Simulated(_)),
            bounds: facts.bounds.clone(),
            size,
            notes,
            warnings: Vec::new(),
        })
    }

    /// Adds warnings.
    pub fn warn(&mut self, warnings: Vec<String>) {
        self.warnings.extend(warnings);
    }
}

fn title(system: &SystemReport) -> String {
    format!("✓ {} {}", system.model, system.scenario)
}

/// Prints the checks of one model as they finish.
pub struct Overview {
    /// The usual bounds of exploration and of simulation.
    usual: [UsualBounds; 2],
    /// The width of the widest title.
    width: usize,
    /// The checks that were printed as summaries.
    passed: Vec<Summary>,
    /// Whether any check was printed as a whole report, with its own bounds.
    has_reports: bool,
    /// Whether the output so far ends in a summary, rather than a blank line.
    needs_gap: bool,
}

impl Overview {
    /// Returns whether this many checks need summaries in place of their whole passes.
    pub fn is_needed(checks: usize) -> bool {
        checks > MAX_WHOLE
    }

    /// Prepares for these checks.
    pub fn new(checks: &[(SystemReport, Engine, Vec<Assumption>)]) -> Overview {
        let widths = checks.iter().map(|(system, ..)| columns::width(&title(system)));
        Overview {
            usual: [false, true].map(|simulated| UsualBounds::new(checks, simulated)),
            width: widths.max().unwrap_or_default(),
            passed: Vec::new(),
            has_reports: false,
            needs_gap: false,
        }
    }

    /// Prints a check that holds, with its duration if `seconds` is given.
    pub fn add(&mut self, page: &mut Page, check: Summary, seconds: Option<f64>) {
        let time = seconds.map_or(String::new(), |seconds| format!(", {seconds:.1} s"));
        let mut items = vec![format!("{}{time}", check.size)];
        items.extend(self.usual[usize::from(check.simulated)].differences(&check.bounds));
        let mut rows = Page::new(false);
        rows.list_with_width(self.width, "", &items, " · ");

        // The title takes the place of the first margin.
        let title = format!("{:1$}", title(&check.system), self.width);
        page.block(&(page.paint(Tone::Good, &title) + &rows.text()[self.width..]));
        self.passed.push(check);
        self.needs_gap = true;
    }

    /// Prints the whole report of a check.
    pub fn add_report(&mut self, page: &mut Page, report: &str) {
        if std::mem::take(&mut self.needs_gap) {
            page.line("");
        }
        page.line(report);
        self.has_reports = true;
    }

    /// Returns the usual bounds and the notes, each with the checks that it applies to.
    pub fn finish(self) -> String {
        if self.passed.is_empty() {
            return String::new();
        }

        let mut page = Page::new(false);
        if self.needs_gap {
            page.line("");
        }
        self.add_usual_bounds(&mut page);
        let remarks = self.remarks();
        for label in ["note", "warning", "assuming"] {
            let mut rows: Vec<(&[usize], Vec<String>)> = Vec::new();
            for ((_, text), checks) in remarks.iter().filter(|((own, _), _)| *own == label) {
                match rows.iter_mut().find(|(known, _)| known == checks) {
                    Some((_, texts)) => texts.push(text.clone()),
                    None => rows.push((checks, vec![format!("in {}: {text}", self.scope(checks))])),
                }
            }
            for (number, (_, texts)) in rows.iter().enumerate() {
                page.list(if number == 0 { label } else { "" }, texts, " · ");
            }
        }
        page.line("");
        page.finish()
    }

    /// Returns each note and warning, with the indices of the checks that have it.
    fn remarks(&self) -> Vec<(Row, Vec<usize>)> {
        let row = |note: &Note| match note.as_assumption() {
            Some(assumption) => ("assuming", assumption.to_string()),
            None => ("note", format!("{note:#}")),
        };

        let mut remarks: Vec<(Row, Vec<usize>)> = Vec::new();
        for (index, check) in self.passed.iter().enumerate() {
            let notes = check.notes.iter().map(row);
            for remark in notes.chain(check.warnings.iter().map(|it| ("warning", it.clone()))) {
                match remarks.iter_mut().find(|(known, _)| *known == remark) {
                    Some((_, checks)) if checks.contains(&index) => {}
                    Some((_, checks)) => checks.push(index),
                    None => remarks.push((remark, vec![index])),
                }
            }
        }
        remarks
    }

    /// Prints the bounds that the lines of the checks leave out.
    fn add_usual_bounds(&self, page: &mut Page) {
        let [mut explored, mut simulated] = [false, true].map(|simulated| {
            let has_line = self.passed.iter().any(|check| check.simulated == simulated);
            if has_line { self.usual[usize::from(simulated)].describe() } else { Vec::new() }
        });
        let both = Vec::from_iter(explored.extract_if(.., |bound| simulated.contains(bound)));
        simulated.retain(|bound| !both.contains(bound));

        let mut label = "usual bounds";
        for (scope, mut bounds) in
            [("all checks", both), ("exploration", explored), ("simulation", simulated)]
        {
            if let Some(first) = bounds.first_mut() {
                *first = format!("in {scope}: {first}");
                page.list(std::mem::take(&mut label), &bounds, " · ");
            }
        }
    }

    /// Names the checks with these indices, which are in ascending order.
    fn scope(&self, checks: &[usize]) -> String {
        let all = 0..self.passed.len();
        let others: Vec<usize> = all.clone().filter(|index| !checks.contains(index)).collect();
        let by_engine = |simulated: bool| {
            let same_engine =
                all.clone().filter(|&index| self.passed[index].simulated == simulated);
            checks.len() > 1 && same_engine.eq(checks.iter().copied())
        };
        let names = |checks: &[usize]| {
            checks.iter().map(|&index| self.name(index)).collect::<Vec<_>>().join(", ")
        };
        let (sampled, explored): (Vec<_>, Vec<_>) =
            checks.iter().partition(|&&index| self.passed[index].simulated);
        let has_all_simulations =
            sampled.len() > 1 && others.iter().all(|&index| !self.passed[index].simulated);
        match others.len() {
            // The shorter scopes would seem to include the checks that did not pass.
            _ if self.has_reports => names(checks),
            0 if checks.len() > 1 => "all checks".to_string(),
            _ if by_engine(false) => "exploration".to_string(),
            _ if by_engine(true) => "simulation".to_string(),
            more if has_all_simulations && explored.len() < more => {
                format!("{} and simulation", names(&explored))
            }
            fewer if (1..checks.len()).contains(&fewer) => {
                format!("every scenario but {}", names(&others))
            }
            _ => names(checks),
        }
    }

    /// Returns the name of a check's scenario, with its engine if both engines checked it.
    fn name(&self, index: usize) -> String {
        let Summary { system, simulated, .. } = &self.passed[index];
        let same = self.passed.iter().filter(|other| other.system.scenario == system.scenario);
        match (same.count(), simulated) {
            (1, _) => format!("`{}`", system.scenario),
            (_, true) => format!("`{}` (simulated)", system.scenario),
            (_, false) => format!("`{}` (explored)", system.scenario),
        }
    }
}
