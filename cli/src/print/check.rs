//! The output of `check`: a line for each check that holds, with the bounds that are its own. The
//! bounds that checks share, and their notes, follow once per model.

use splitbrain::catalog::Engine;
use splitbrain::report::{ExploreReport, SimulateReport, SystemReport};

use super::simulate::RunCounts;
use super::{Page, Tone, explore, quantity, simulate, wording};

/// A labelled piece of a report.
type Fact = (&'static str, String);

/// What must be printed of a check that holds.
pub(crate) struct Summary {
    system: SystemReport,
    simulated: bool,
    /// How much was covered.
    size: String,
    /// Qualifications of the verdict that are known only after the check.
    notes: Vec<Fact>,
}

impl Summary {
    pub(crate) fn from_exploration(report: &ExploreReport) -> Summary {
        let mut notes = labelled("after faults", &wording::recovery(&report.recovery));
        notes.extend(labelled("note", &wording::notes(&explore::notes(report))));
        let size = format!("{}, depth {}", quantity(report.states as u64, "state"), report.depth);
        Summary { system: report.system.clone(), simulated: false, size, notes }
    }

    pub(crate) fn from_simulation(report: &SimulateReport, runs: RunCounts) -> Summary {
        let kinds = simulate::fault_kinds(&report.tally).into_iter();
        let kinds: Vec<&str> = kinds.filter(|kind| kind.0 > 0).map(|kind| kind.2).collect();
        let kinds = if kinds.is_empty() { "none".to_string() } else { kinds.join(", ") };
        let mut notes = vec![("faults", kinds)];
        notes.extend(report.system.progress.iter().map(|(name, _, within)| {
            ("after faults", format!("`{name}` becomes true within {within}"))
        }));
        notes.extend(labelled("note", &wording::notes(&simulate::notes(report))));
        let (runs, steps) = (
            RunCounts { requested: None, ..runs }.describe(),
            quantity(report.tally.steps, "step"),
        );
        let size = format!("{runs} (seed {}), {steps}", report.seed);
        Summary { system: report.system.clone(), simulated: true, size, notes }
    }
}

fn labelled(label: &'static str, texts: &[String]) -> Vec<Fact> {
    texts.iter().map(|text| (label, text.clone())).collect()
}

/// Returns the size of a check's cluster, and its other bounds and assumptions.
fn bounds(system: &SystemReport, simulated: bool) -> (String, Vec<String>) {
    let mut bounds = wording::bounds(if simulated { &system.assumptions } else { &system.bounds });
    // The first one describes the nodes and the links, unless this is a transition system.
    match bounds.first().cloned().unwrap_or_default().split_once("; ") {
        Some((nodes, links)) => {
            bounds[0] = links.to_string();
            (format!("{nodes}, "), bounds)
        }
        None => (String::new(), bounds),
    }
}

/// Returns the headline of a check that holds, in the form that full reports use.
fn title(system: &SystemReport, simulated: bool) -> String {
    let mode = if simulated { "simulated" } else { "explored" };
    format!("✓ {} {}, {mode}: holds", system.model, system.scenario)
}

/// Prints the checks of one model as they finish.
pub(crate) struct Overview {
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
    pub(crate) fn new(checks: &[(SystemReport, Engine)]) -> Overview {
        let checks = checks.iter().map(|(system, engine)| (system, *engine == Engine::Simulate));
        let widths = checks
            .clone()
            .map(|(system, is_simulated)| title(system, is_simulated).chars().count());
        let all: Vec<_> = checks
            .map(|(system, is_simulated)| (is_simulated, bounds(system, is_simulated).1))
            .collect();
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
            width: widths.max().unwrap_or(0),
            passed: Vec::new(),
            has_reports: false,
            needs_gap: false,
        }
    }

    /// Prints a check that holds, with its duration if `seconds` is given.
    pub(crate) fn add(&mut self, page: &mut Page, check: Summary, seconds: Option<f64>) {
        let (nodes, mut own) = bounds(&check.system, check.simulated);
        own.retain(|bound| !self.shared.contains(bound));
        let title = format!("{:1$}", title(&check.system, check.simulated), self.width);
        let time = seconds.map_or(String::new(), |seconds| format!(", {seconds:.1} s"));
        page.line(&format!("{}  {nodes}{}{time}", page.paint(Tone::Good, &title), check.size));
        page.list_with_width(2, "", &own, " · ");
        self.passed.push(check);
        self.needs_gap = true;
    }

    /// Prints the whole report of a check.
    pub(crate) fn add_report(&mut self, page: &mut Page, report: &str) {
        if std::mem::take(&mut self.needs_gap) {
            page.line("");
        }
        page.line(report);
        self.has_reports = true;
    }

    /// Returns the shared bounds and the notes, each with the checks that it applies to.
    pub(crate) fn finish(self) -> String {
        let mut facts: Vec<(Fact, Vec<usize>)> = Vec::new();
        for (index, check) in self.passed.iter().enumerate() {
            let mut shared = bounds(&check.system, check.simulated).1;
            shared.retain(|bound| self.shared.contains(bound));
            for fact in labelled("bounds", &shared).into_iter().chain(check.notes.clone()) {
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
        for label in ["bounds", "faults", "after faults", "note"] {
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
