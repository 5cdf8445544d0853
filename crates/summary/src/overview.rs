//! The output of `check`: a line for each check that holds, with the bounds that are its own. The
//! bounds that checks share, and their notes, follow once per model.

use splitbrain::catalog::Engine;
use splitbrain::internal::check::ModelReport;
use splitbrain::internal::columns;
use splitbrain::report::{Assumption, ExploreReport, Facts, Note, SimulateReport, SystemReport};

use crate::brief::UsualBounds;
use crate::{
    Page, RunCounts, Tone, describe_bounds, describe_notes, describe_recovery, exploration_notes,
    fault_kinds, quantity,
};

/// The most checks whose overview is short enough without abbreviations.
const MAX_UNABRIDGED: usize = 6;

/// A labelled piece of a report.
type Row = (&'static str, String);

/// What must be printed of a check that holds.
pub struct Summary {
    system: SystemReport,
    simulated: bool,
    bounds: Vec<Assumption>,
    /// How much was covered.
    size: String,
    /// The same for a brief overview.
    brief_size: String,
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
        let mut brief_size = quantity(report.states as u64, "state");
        let mut size = format!("{brief_size}, depth {}", report.depth);
        match &report.facts().reduction {
            Some(_) if report.facts().is_reduced() => {
                size += " (reduced)";
                brief_size += " (reduced)";
            }
            other => notes.extend(other.iter().map(|reason| ("note", reason.to_string()))),
        }
        let bounds = report.facts().bounds.clone();
        let gaps = report.facts().notes.clone();
        Summary {
            system: report.system.clone(),
            simulated: false,
            bounds,
            size,
            brief_size,
            notes,
            gaps,
        }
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
        Summary {
            system: report.system.clone(),
            simulated: true,
            bounds,
            brief_size: size.clone(),
            size,
            notes,
            gaps,
        }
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

fn brief_title(system: &SystemReport) -> String {
    format!("✓ {} {}", system.model, system.scenario)
}

/// Prints the checks of one model as they finish.
pub struct Overview {
    /// The bounds of most checks, or of all checks by one engine.
    shared: Vec<String>,
    /// The usual bounds of exploration and of simulation, if the overview is brief.
    usual: Option<[UsualBounds; 2]>,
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
            width = width.max(columns::width(&title(system, simulated)));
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
        Overview {
            shared,
            usual: None,
            width,
            passed: Vec::new(),
            has_reports: false,
            needs_gap: false,
        }
    }

    /// Like [`new`](Overview::new), but if there are many checks, abbreviates their bounds, and leaves
    /// out the simulated faults and the times of recovery.
    pub fn brief(checks: &[(SystemReport, Engine, Vec<Assumption>)]) -> Overview {
        let mut overview = Overview::new(checks);
        if checks.len() > MAX_UNABRIDGED {
            let widths = checks.iter().map(|(system, ..)| columns::width(&brief_title(system)));
            overview.width = widths.max().unwrap_or_default();
            overview.usual =
                Some([false, true].map(|simulated| UsualBounds::new(checks, simulated)));
            overview.shared.clear();
        }
        overview
    }

    /// Prints a check that holds, with its duration if `seconds` is given.
    pub fn add(&mut self, page: &mut Page, check: Summary, seconds: Option<f64>) {
        let time = seconds.map_or(String::new(), |seconds| format!(", {seconds:.1} s"));
        if let Some(usual) = &self.usual {
            let mut items = vec![format!("{}{time}", check.brief_size)];
            items.extend(usual[usize::from(check.simulated)].differences(&check.bounds));
            let mut rows = Page::new(false);
            rows.list_with_width(self.width, "", &items, " · ");
            // The title takes the place of the first margin.
            let title = format!("{:1$}", brief_title(&check.system), self.width);
            page.block(&(page.paint(Tone::Good, &title) + &rows.text()[self.width..]));
        } else {
            let (nodes, mut own) = bounds(&check.bounds);
            own.retain(|bound| !self.shared.contains(bound));
            let title = format!("{:1$}", title(&check.system, check.simulated), self.width);
            page.block(&format!("{}  {nodes}{}{time}", page.paint(Tone::Good, &title), check.size));
            page.list_with_width(2, "", &own, " · ");
        }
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
        if self.usual.is_some() {
            return self.format(&["note", "warning"]);
        }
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
        let has_rows = !facts.is_empty() || self.usual.is_some() && !self.passed.is_empty();
        if self.needs_gap && has_rows {
            page.line("");
        }
        self.add_usual_bounds(&mut page);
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
        if self.needs_gap || has_rows {
            page.line("");
        }
        page.finish()
    }

    /// Prints the bounds that the lines of a brief overview leave out.
    fn add_usual_bounds(&self, page: &mut Page) {
        let Some(usual) = &self.usual else { return };
        let [mut explored, mut simulated] = [false, true].map(|simulated| {
            let has_line = self.passed.iter().any(|check| check.simulated == simulated);
            if has_line { usual[usize::from(simulated)].describe() } else { Vec::new() }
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

    /// Returns whether a note is needless, such as one on what other checks of the model have tested.
    fn covers(&self, gap: &Note) -> bool {
        match gap {
            // It qualifies a time of recovery, which a brief overview leaves out.
            Note::SlowerRecovery => self.usual.is_some(),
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
