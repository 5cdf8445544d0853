//! The output of `check`: a line for each check that holds, with the bounds that are its own. The
//! bounds that checks share, and their notes, follow once per model.

use splitbrain::catalog::Engine;
use splitbrain::check::ModelReport;
use splitbrain::report::{Assumption, ExploreReport, Facts, Note, SimulateReport, SystemReport};

use crate::{
    Page, RunCounts, Tone, describe_bounds, describe_notes, describe_recovery, exploration_notes,
    fault_kinds, quantity,
};

/// A labelled piece of a report.
type Row = (&'static str, String);

/// What must be printed of a check that holds.
pub struct Summary {
    system: SystemReport,
    simulated: bool,
    bounds: Vec<Assumption>,
    /// How much was covered.
    size: String,
    /// Qualifications of the verdict that are known only after the check.
    notes: Vec<Row>,
    /// What the check may not have tested. `notes` includes it.
    gaps: Vec<Note>,
}

impl Summary {
    /// Summarizes the report of a check, if it holds.
    #[doc(hidden)]
    pub fn of(report: &ModelReport) -> Option<Summary> {
        match report {
            ModelReport::Explored(report) if report.verdict.holds() => {
                Some(Summary::from_exploration(report))
            }
            ModelReport::Simulated((report, paced, facts)) if report.verdict.holds() => {
                let runs = RunCounts { requested: None, timed: report.runs, paced: paced.runs };
                Some(Summary::from_simulation(report, facts, runs))
            }
            _ => None,
        }
    }

    /// Summarizes an exploration.
    pub fn from_exploration(report: &ExploreReport) -> Summary {
        let mut notes = labelled("after faults", &describe_recovery(report.facts()));
        notes.extend(labelled("note", &exploration_notes(report)));
        let mut size =
            format!("{}, depth {}", quantity(report.states as u64, "state"), report.depth);
        match &report.facts().reduction {
            Some(_) if report.facts().is_reduced() => size += " (reduced)",
            other => notes.extend(other.iter().map(|reason| ("note", reason.to_string()))),
        }
        let bounds = report.facts().bounds.clone();
        let gaps = report.facts().notes.clone();
        Summary { system: report.system.clone(), simulated: false, bounds, size, notes, gaps }
    }

    /// Summarizes a simulation.
    pub fn from_simulation(report: &SimulateReport, facts: &Facts, runs: RunCounts) -> Summary {
        let kinds = fault_kinds(&report.tally).into_iter();
        let kinds: Vec<&str> = kinds.filter(|kind| kind.0 > 0).map(|kind| kind.2).collect();
        let kinds = if kinds.is_empty() { "none".to_string() } else { kinds.join(", ") };
        let mut notes = vec![("faults", kinds)];
        notes.extend(report.system.progress.iter().map(|(name, _, within)| {
            ("after faults", format!("`{name}` becomes true within {within}"))
        }));
        notes.extend(labelled("note", &describe_notes(facts)));
        let size = if facts.tail.runs > 0 {
            // The line has no room for the steps as well.
            let [timed, paced, tail] =
                [(runs.timed, "run"), (runs.paced, "paced run"), (facts.tail.runs, "tail run")]
                    .map(|(runs, noun)| quantity(runs, noun));
            format!("{timed}, {paced} and {tail} (seed {})", report.seed)
        } else {
            let runs = RunCounts { requested: None, ..runs }.describe();
            let steps = quantity(report.tally.steps, "step");
            format!("{runs} (seed {}), {steps}", report.seed)
        };
        let bounds = facts.bounds.clone();
        let gaps = facts.notes.clone();
        Summary { system: report.system.clone(), simulated: true, bounds, size, notes, gaps }
    }

    /// Adds warnings, which every form of the overview prints.
    pub fn warn(&mut self, warnings: &[String]) {
        self.notes.extend(labelled("warning", warnings));
    }

    /// Returns whether this is an exploration in which the monitor of an invariant recorded something.
    fn exercises(&self, invariant: &str) -> bool {
        let is_idle =
            |gap: &Note| matches!(gap, Note::IdleMonitors(names) if names.contains(&invariant));
        !self.simulated
            && self.system.invariants.iter().any(|(name, ..)| name == invariant)
            && !self.gaps.iter().any(is_idle)
    }
}

fn labelled(label: &'static str, texts: &[String]) -> Vec<Row> {
    texts.iter().map(|text| (label, text.clone())).collect()
}

/// Returns the size of a check's cluster, and its other bounds and assumptions.
fn bounds(all: &[Assumption]) -> (String, Vec<String>) {
    let mut texts = describe_bounds(all);
    let Some(
        cluster @ (Assumption::Cluster { nodes, .. }
        | Assumption::Connections { nodes, .. }
        | Assumption::Tcp { nodes, .. }),
    ) = all.first()
    else {
        return (String::new(), texts);
    };
    texts.splice(..1, cluster.describe_links().map(String::from));
    (format!("{}, ", quantity(*nodes as u64, "node")), texts)
}

/// Returns the headline of a check that holds, in the form that full reports use.
fn title(system: &SystemReport, simulated: bool) -> String {
    let mode = if simulated { "simulated" } else { "explored" };
    format!("✓ {} {}, {mode}: holds", system.model, system.scenario)
}

/// Prints the checks of one model as they finish.
pub struct Overview {
    /// The bounds of most checks, or of all checks by one engine.
    shared: Vec<String>,
    /// The width of the widest headline.
    width: usize,
    /// The checks that were printed as summaries.
    passed: Vec<Summary>,
    /// Whether any check was printed as a whole report, with its own bounds.
    has_reports: bool,
    /// Whether the output so far ends in a summary, rather than a blank line.
    needs_gap: bool,
}

impl Overview {
    /// Prepares for these checks.
    pub fn new(checks: &[(SystemReport, Engine, Vec<Assumption>)]) -> Overview {
        let mut width = 0;
        let mut all = Vec::new();
        for (system, engine, own) in checks {
            let simulated = *engine == Engine::Simulate;
            width = width.max(title(system, simulated).chars().count());
            all.push((simulated, bounds(own).1));
        }
        let mut shared = Vec::new();
        for (simulated, own) in &all {
            for bound in own {
                let users = all.iter().filter(|(_, others)| others.contains(bound)).count();
                let mut same_engine =
                    all.iter().filter(|(is_simulated, _)| is_simulated == simulated);
                let is_common =
                    2 * users > all.len() || same_engine.all(|(_, others)| others.contains(bound));
                if users > 1 && is_common && !shared.contains(bound) {
                    shared.push(bound.clone());
                }
            }
        }
        Overview { shared, width, passed: Vec::new(), has_reports: false, needs_gap: false }
    }

    /// Prints a check that holds, with its duration if `seconds` is given.
    pub fn add(&mut self, page: &mut Page, check: Summary, seconds: Option<f64>) {
        let (nodes, mut own) = bounds(&check.bounds);
        own.retain(|bound| !self.shared.contains(bound));
        let title = format!("{:1$}", title(&check.system, check.simulated), self.width);
        let time = seconds.map_or(String::new(), |seconds| format!(", {seconds:.1} s"));
        page.line(&format!("{}  {nodes}{}{time}", page.paint(Tone::Good, &title), check.size));
        page.list_with_width(2, "", &own, " · ");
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

    /// Returns the shared bounds and the notes, each with the checks that it applies to.
    pub fn finish(self) -> String {
        self.format(&["bounds", "faults", "after faults", "note", "warning"])
    }

    /// Like [`finish`](Overview::finish), but returns only the shared bounds.
    pub fn finish_without_notes(self) -> String {
        self.format(&["bounds", "warning"])
    }

    fn format(self, labels: &[&str]) -> String {
        let mut facts: Vec<(Row, Vec<usize>)> = Vec::new();
        for (index, check) in self.passed.iter().enumerate() {
            let mut shared = bounds(&check.bounds).1;
            shared.retain(|bound| self.shared.contains(bound));
            let mut notes = check.notes.clone();
            for gap in check.gaps.iter().filter(|gap| self.covers(gap)) {
                notes.retain(|(_, text)| *text != format!("{gap:#}"));
            }
            for fact in labelled("bounds", &shared).into_iter().chain(notes) {
                match facts.iter_mut().find(|(known, _)| *known == fact) {
                    Some((_, checks)) if checks.contains(&index) => {}
                    Some((_, checks)) => checks.push(index),
                    None => facts.push((fact, vec![index])),
                }
            }
        }
        let mut page = Page::new(false);
        if self.needs_gap && !facts.is_empty() {
            page.line("");
        }
        for &label in labels {
            let mut rows: Vec<(&[usize], Vec<String>)> = Vec::new();
            for ((_, text), checks) in
                facts.iter().filter(|((fact_label, _), _)| *fact_label == label)
            {
                match rows.iter_mut().find(|(known, _)| known == checks) {
                    Some((_, texts)) => texts.push(text.clone()),
                    None => rows.push((checks, vec![format!("in {}: {text}", self.scope(checks))])),
                }
            }
            for (number, (_, texts)) in rows.iter().enumerate() {
                page.list(if number == 0 { label } else { "" }, texts, " · ");
            }
        }
        if self.needs_gap || !facts.is_empty() {
            page.line("");
        }
        page.finish()
    }

    /// Returns whether other checks of the model have tested what a note says that one has not.
    fn covers(&self, gap: &Note) -> bool {
        match gap {
            // Exploration calls each handler twice.
            Note::DeterminismUnchecked => self.passed.iter().any(|check| !check.simulated),
            Note::IdleMonitors(names) => {
                names.iter().all(|name| self.passed.iter().any(|check| check.exercises(name)))
            }
            _ => false,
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
        match others.len() {
            // The shorter scopes would seem to include the checks that did not pass.
            _ if self.has_reports => names(checks),
            0 if checks.len() > 1 => "all checks".to_string(),
            _ if by_engine(false) => "exploration".to_string(),
            _ if by_engine(true) => "simulation".to_string(),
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
