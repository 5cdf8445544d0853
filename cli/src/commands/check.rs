//! `check`: checks every scenario of a model with its engine, or looks for one bug with both.

mod totals;
pub(super) mod warnings;

use std::collections::BTreeMap;

use splitbrain::catalog::{AnyModel, Request};
use splitbrain::internal::check::print::print_note;
use splitbrain::internal::check::{CheckRequest, ModelCheck, ModelReport, Overview, Summary};
use splitbrain::internal::memory::cores;
use splitbrain::report::Facts;

use super::campaign_report::{self, CampaignRequest};
use super::warnings::ignored_parameters;
use super::{CheckOutput, explore, short_check, simulate, title};
use crate::arguments::{Check, Invocation};
use crate::print::{Page, Tone, undecided_runs};
use crate::progress::{Stopwatch, Watcher, interrupted};
use crate::session::{CliError, Session, exit};
use totals::Totals;

/// Checks a model, a bug or everything.
pub(super) fn check(
    session: &mut Session<'_>,
    invocation: &Invocation,
    flags: &Check,
) -> Result<u8, CliError> {
    let request = check_request(session, flags);
    let models: Vec<&dyn AnyModel> = match &flags.model {
        Some(name) => vec![session.catalog.model(name)?],
        None => session.catalog.models().collect(),
    };

    // Reject an invalid request before any check takes time.
    let selection = invocation.request("", flags.bug.as_deref());
    let checks = models.iter().map(|model| ModelCheck::new(*model, &selection, &request));
    let checks: Vec<ModelCheck<'_>> = checks.collect::<Result<_, _>>()?;

    let mut totals = Totals::default();
    for (model, check) in models.into_iter().zip(checks) {
        if let Some(bug) = &flags.bug
            && let Some(reason) = model.why_only_explored(bug)
        {
            session.eprintln(&format!("`{bug}` is not simulated: {reason}"));
        }
        check_model(session, flags, model, check, &mut totals)?;
    }
    totals.report(session, flags.warnings.deny_warnings)
}

fn check_request(session: &Session<'_>, flags: &Check) -> CheckRequest {
    let mut request = CheckRequest::default();
    request.threads = flags.threads.map_or_else(cores, usize::from);
    request.seed = flags.seed;
    request.runs = flags.runs;
    request.reduce = flags.reduce;
    request.deep = flags.deep;
    request.saves_memory = flags.resources.memory.is_some();
    request.keep_going = session.details || session.json || flags.bug.is_some();
    request.warnings.short_checks = flags.warnings.short_checks;
    request.warnings.knockouts = flags.warnings.knockouts;
    request.warnings.allowed.clone_from(&flags.warnings.allow);
    request
}

/// Gives the scenarios of a model their turns, and prints each report.
fn check_model(
    session: &mut Session<'_>,
    flags: &Check,
    model: &dyn AnyModel,
    mut check: ModelCheck<'_>,
    totals: &mut Totals,
) -> Result<(), CliError> {
    warn_of_omitted_faults(session, model, &check);

    let is_brief =
        Overview::is_needed(check.scenarios.len()) && flags.bug.is_none() && !session.details;
    let mut printer = ModelPrinter::new(&check);
    while let Some(index) = check.next_turn(interrupted() || session.closed) {
        let (selection, request) = check.scenarios[index].clone();
        let mut watcher = turn_watcher(session, flags, &title(model, &selection), &request)?;

        let stopwatch = Stopwatch::start();
        let report = check.take_turn(&mut watcher)?;
        printer.add_time(index, stopwatch.seconds());
        let Some(report) = report else { continue };
        let mut violation = None;
        if flags.bug.is_none() {
            let warnings = check.warnings(&mut watcher);
            violation = warnings.violation(&watcher);
            totals.warnings.add(session, model, &selection, warnings, &flags.saving);
        }

        let mut summary = Summary::of(&report).filter(|_| is_brief);
        // Dropping the watcher clears its progress line, which must precede any output.
        let output = match (violation, report) {
            (Some(found), _) => {
                drop(watcher);
                summary = None;
                short_check::save_and_format(
                    session,
                    model,
                    &selection,
                    &found,
                    &[],
                    &flags.saving,
                )?
            }
            (_, ModelReport::Explored(report)) => {
                let report = explore::with_remedy(report, watcher.remedy(), session.json);
                drop(watcher);
                explore::save_and_format(session, model, &selection, &report, &flags.saving)?
            }
            (_, ModelReport::Simulated(result)) => {
                if let Some(summary) = &mut summary {
                    summary.warn(ignored_parameters(model, &selection));
                }
                let campaign = request.campaign().expect("a simulated scenario has a campaign");
                let asked = CampaignRequest {
                    model,
                    request: &selection,
                    campaign: &campaign,
                    flags: None,
                    warnings: Vec::new(),
                };
                campaign_report::save_and_format(session, asked, result, watcher, &flags.saving)?
            }
            (_, ModelReport::Unfinished(facts)) => {
                drop(watcher);
                let advice = format_advice(session, model, &selection, &facts);
                printer.print_advice(session, &advice)?;
                continue;
            }
            _ => unreachable!("`ModelReport` has no other variant"),
        };

        let is_violated = output.code == exit::VIOLATED;
        totals.summarized |= output.code == exit::HOLDS && !session.details;
        printer.print_result(session, index, output, summary)?;

        if is_violated && !request.keep_going {
            printer.mark_failed();
        }
        // The other engine finds the same bug, and one diagram of it is enough.
        if is_violated && flags.bug.is_some() && !session.details {
            session.diagrams = false;
        }
    }

    totals.skipped_deep += check.skipped_deep;
    printer.finish(session, totals)
}

fn warn_of_omitted_faults(session: &mut Session<'_>, model: &dyn AnyModel, check: &ModelCheck<'_>) {
    for (selection, request) in &check.scenarios {
        if let Some(campaign) = request.campaign() {
            simulate::warn_of_omitted_fault(session, model, selection, &campaign);
        }
    }
}

/// Returns the observer of one turn, which shows its progress and enforces its limits.
fn turn_watcher(
    session: &Session<'_>,
    flags: &Check,
    title: &str,
    request: &CheckRequest,
) -> Result<Watcher, CliError> {
    let mut watcher = Watcher::new(title, &flags.resources, session.progress)?;
    watcher.threads = request.threads;
    watcher.announces_shrinking = true;
    watcher.offer_reduce_flag();
    Ok(watcher)
}

/// Prints the results of one model's scenarios as they finish, and keeps them for the totals.
struct ModelPrinter {
    overview: Overview,
    /// By scenario: the duration of its turns so far.
    seconds: Vec<f64>,
    /// The results by scenario, so that `--json` does not depend on which finishes first.
    outputs: BTreeMap<usize, CheckOutput>,
    /// Whether a violation has ended the model's check.
    has_failed: bool,
}

impl ModelPrinter {
    fn new(check: &ModelCheck<'_>) -> ModelPrinter {
        ModelPrinter {
            overview: Overview::new(&check.systems),
            seconds: vec![0.0; check.scenarios.len()],
            outputs: BTreeMap::new(),
            has_failed: false,
        }
    }

    fn add_time(&mut self, index: usize, seconds: f64) {
        self.seconds[index] += seconds;
    }

    /// Records that a violation has ended the check. From now on, only violations are printed.
    fn mark_failed(&mut self) {
        self.has_failed = true;
    }

    /// Prints the advice for a search that will continue.
    fn print_advice(&mut self, session: &mut Session<'_>, advice: &Page) -> Result<(), CliError> {
        let mut page = Page::new(session.colour);
        self.overview.add_report(&mut page, advice.text());
        // The standard output of `--json` is one object.
        if session.json {
            session.eprintln(page.text());
            return Ok(());
        }
        session.print(page.text())
    }

    /// Prints the result of scenario `index`: its `summary`, or else the whole report.
    fn print_result(
        &mut self,
        session: &mut Session<'_>,
        index: usize,
        output: CheckOutput,
        summary: Option<Summary>,
    ) -> Result<(), CliError> {
        let mut page = Page::new(session.colour);
        // Other results must not bury a violation.
        if !self.has_failed || output.code == exit::VIOLATED {
            let seconds = session.terminal.then_some(self.seconds[index]);
            match summary {
                Some(summary) => self.overview.add(&mut page, summary, seconds),
                None => self.overview.add_report(&mut page, output.page.text()),
            }
        }

        self.outputs.insert(index, output);
        if session.json { Ok(()) } else { session.print(page.text()) }
    }

    /// Adds the results to `totals`, and prints the end of the overview.
    fn finish(self, session: &mut Session<'_>, totals: &mut Totals) -> Result<(), CliError> {
        let scenarios = self.seconds.len();
        let unfinished = (scenarios - self.outputs.len()) as u64;
        if self.has_failed {
            totals.skipped += unfinished;
        } else {
            totals.not_started += unfinished;
        }
        for output in self.outputs.into_values() {
            totals.add(output);
        }

        if session.json { Ok(()) } else { session.print(&self.overview.finish()) }
    }
}

/// Formats the findings and the advice of a search that has used up its budget.
fn format_advice(
    session: &Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    facts: &Facts,
) -> Page {
    let mut page = Page::new(session.colour);
    let title = title(model, request);
    page.headline(Tone::Unsure, &format!("? {title}, explored: no verdict within the budget"));
    undecided_runs(&mut page, facts);
    facts.notes.iter().for_each(|note| print_note(&mut page, note));
    page.row("next", "the search continues; Ctrl-C or --time ends it");
    page
}
