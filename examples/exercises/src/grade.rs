//! Grades the exercise of a lesson by exploring every schedule.

use std::fmt::Write as _;

use splitbrain::Verdict;
use splitbrain::catalog::{AnyModel, BugInfo, Request};
use splitbrain::engine::{NoObserver, Observer};
use splitbrain::explain::CompactDiagram;
use splitbrain::explore::Limits;
use splitbrain::internal::write_whole;
use splitbrain::report::ExploreReport;

use crate::checks::{EXERCISE, Lesson};
use crate::grader::failure::{PLAY, describe_violation, found_folder};

/// The state limit. Correct answers stay below it, so one that reaches it probably never
/// terminates.
const STATES: usize = 500_000;

/// The result of checking an answer.
pub struct Grade {
    /// The name of the exercise.
    pub exercise: &'static str,
    /// The report of the first stage that does not hold, or else of the first stage.
    pub report: ExploreReport,
    /// A bug that the answer fails to catch.
    pub missed: Option<&'static BugInfo>,
}

/// Checks an answer in every schedule of every stage.
pub fn grade(exercise: &dyn AnyModel) -> Grade {
    let stages = exercise.scenarios().iter();
    let mut grades = stages.map(|stage| grade_stage(exercise, stage.name, &mut NoObserver));
    let first = grades.next().expect("an exercise has a stage");
    if first.is_correct() { grades.find(|it| !it.is_correct()).unwrap_or(first) } else { first }
}

/// Checks an answer in every schedule of one stage.
pub(crate) fn grade_stage(
    exercise: &dyn AnyModel,
    stage: &str,
    observer: &mut dyn Observer,
) -> Grade {
    let mut explore = |bug: Option<&str>| {
        let bug = bug.map(str::to_string);
        let request = Request { scenario: stage.to_string(), bug, ..Request::default() };
        let limits = Limits { states: Some(STATES), ..Limits::default() };
        exercise.explore(&request, &limits, observer).expect("a valid scenario")
    };
    let report = explore(None);
    let missed = match report.verdict.holds() && stage == EXERCISE.name {
        true => exercise.bugs().iter().find(|it| explore(Some(it.name)).counterexamples.is_empty()),
        false => None,
    };
    Grade { exercise: exercise.name(), report, missed }
}

impl Grade {
    /// Returns whether the answer is correct.
    pub fn is_correct(&self) -> bool {
        self.report.verdict.holds() && self.missed.is_none()
    }

    /// Describes the result in a few sentences.
    pub fn description(&self) -> String {
        let lesson = Lesson::named(self.exercise);
        if let Some(bug) = self.missed {
            return format!("{}: {}", lesson.misses, bug.about);
        }
        let ExploreReport { verdict, system, goals, states, .. } = &self.report;
        match verdict {
            Verdict::Holds { .. } => format!("Correct in all {states} states."),
            Verdict::Violated { invariant, reason } => {
                describe_violation(system, invariant, reason)
            }
            Verdict::Vacuous { missing } if goals.iter().all(|(_, at)| at.is_some()) => {
                format!("No invariant is violated, but there is never {}.", missing.join(", or "))
            }
            Verdict::Vacuous { .. } => {
                let is_missed =
                    |name: &str| goals.iter().any(|(it, at)| it == name && at.is_none());
                let mut text = "No invariant is violated, but this never happens:".to_string();
                for (_, description) in system.goals.iter().filter(|(name, _)| is_missed(name)) {
                    let _ = write!(text, " {description}");
                }
                if let Some((_, hint)) = lesson.hints.iter().find(|(goal, _)| is_missed(goal)) {
                    let _ = write!(text, " Hint: {hint}");
                }
                text
            }
            Verdict::Inconclusive { why, .. } => match self.undecided_rule() {
                Some(rule) => {
                    format!("{rule} But in one run that had not happened when the check gave up.")
                }
                None if *states >= STATES => {
                    format!(
                        "There are more than {STATES} states: does your protocol ever terminate?"
                    )
                }
                None => format!("The check did not finish: {why}."),
            },
        }
    }

    /// Returns the description of a liveness property that the search could not decide.
    fn undecided_rule(&self) -> Option<&str> {
        let run = self.report.facts().undecided_runs.first()?;
        let mut invariants = self.report.system.invariants.iter();
        invariants.find(|(name, ..)| name == run.invariant).map(|(_, rule, _)| rule.as_str())
    }

    /// Returns the arguments of `play` that open the scenario of this result at its start.
    pub(crate) fn subject(&self) -> String {
        let (exercise, stage) = (self.exercise, &self.report.system.scenario);
        match self.missed {
            Some(bug) => format!("{exercise} --bug {}", bug.name),
            None => format!("{exercise} --scenario {stage}"),
        }
    }

    /// Asserts that the answer is correct.
    ///
    /// # Panics
    /// If it is not. The message has a shortest counterexample and the command that opens it.
    pub fn assert_correct(&self) {
        if self.is_correct() {
            return;
        }
        let Grade { exercise, report, .. } = self;
        let mut message = format!("{exercise} is not solved yet.\n\n{}\n", self.description());
        let mut subject = self.subject();
        if let Some(found) = report.counterexamples.first() {
            let path = found_folder().join(format!("{exercise}.json"));
            write_whole(&path, &found.file).expect("the counterexample can be saved");
            subject = path.display().to_string();
            let steps = CompactDiagram::from_trace(found.trace.clone()).to_text();
            let _ = write!(message, "\nShortest counterexample:\n\n{steps}");
        }
        panic!("{message}\nStep through it:\n{PLAY} {subject}\n");
    }
}

/// Returns the grades as a JSON array, with one object per exercise.
pub fn table(grades: &[Grade]) -> String {
    let row = |grade: &Grade| {
        let quoted = |text: &str| serde_json::Value::from(text).to_string();
        let exercise = quoted(grade.exercise);
        let (solved, summary) = (grade.is_correct(), quoted(&grade.description()));
        let steps = grade.report.counterexamples.first().map_or(0, |found| found.steps);
        format!(
            "  {{\"exercise\": {exercise}, \"solved\": {solved}, \"steps\": {steps}, \"says\": {summary}}}"
        )
    };
    let rows: Vec<String> = grades.iter().map(row).collect();
    format!("[\n{}\n]", rows.join(",\n"))
}
