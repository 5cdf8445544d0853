//! Incomplete protocols, one for each lesson in `docs/lessons/`. Each file starts with the part for
//! you to write. The grader checks your answer by exploring every schedule.

// The incomplete functions do not use their arguments yet.
#![allow(unused_variables)]

mod compat;
pub mod lesson_1;
pub mod lesson_2;
pub mod lesson_3;
pub mod lesson_4;
pub mod lesson_5;
pub mod lesson_6;
pub mod lesson_7;
pub mod lesson_8;
pub mod lesson_9;

use std::fmt::Write as _;
use std::path::Path;

use splitbrain::catalog::{
    AnyModel, BugInfo, Catalog, Engine, Model, Parameter, Request, ScenarioInfo, ScenarioRequest,
};
use splitbrain::counterexample::write_whole;
use splitbrain::engine::{NoObserver, Saved};
use splitbrain::explore::Limits;
use splitbrain::report::ExploreReport;
use splitbrain::{Scenario, Verdict};

/// The command that runs the command line for the exercises.
const COMMAND: &str = "cargo run --release -p exercises --features play --";

/// The state limit. Correct answers stay below it, so one that reaches it probably never
/// terminates.
const STATES: usize = 500_000;

/// Returns the exercises with your answers.
pub fn all() -> Catalog {
    Catalog::new()
        .with(lesson_1::exercise::<lesson_1::Yours>())
        .with(lesson_2::exercise::<lesson_2::Yours>())
        .with(lesson_3::exercise::<lesson_3::Yours>())
        .with(lesson_4::exercise::<lesson_4::Yours>())
        .with(lesson_5::exercise::<lesson_5::Yours>())
        .with(lesson_6::exercise::<lesson_6::Yours>())
        .with(lesson_7::exercise::<lesson_7::Yours>())
        .with(lesson_8::exercise::<lesson_8::Yours>())
        .with(lesson_9::exercise::<lesson_9::Yours>())
}

/// An exercise together with an answer.
pub struct Exercise<P: Saved> {
    /// The name, such as `lesson_3`.
    pub name: &'static str,
    /// The question that the exercise asks.
    pub asks: &'static str,
    /// The bugs that the answer must catch, if the answer is an invariant.
    pub mistakes: &'static [BugInfo],
    /// Builds the scenario that checks the answer, with the named bug or with none.
    pub scenario: fn(Option<&str>) -> Scenario<P>,
}

const SCENARIO: &str = "exercise";

/// Describes a bug that an answer must catch.
pub(crate) const fn bug(name: &'static str, about: &'static str) -> BugInfo {
    let exposed: (&str, &[(&str, u64)]) = (SCENARIO, &[]);
    let (source, invariant) = ("docs/lessons", "always");
    BugInfo { name, about, source, invariant, explored: exposed, simulated: exposed }
}

impl<P: Saved> Model for Exercise<P> {
    type Protocol = P;

    fn name(&self) -> &'static str {
        self.name
    }
    fn about(&self) -> &'static str {
        self.asks
    }
    fn source(&self) -> &'static str {
        "docs/lessons"
    }
    fn not_modelled(&self) -> &'static [&'static str] {
        &[]
    }
    fn parameters(&self) -> &'static [Parameter] {
        &[]
    }
    fn scenarios(&self) -> &'static [ScenarioInfo] {
        const {
            &[ScenarioInfo {
                name: SCENARIO,
                about: "Checks your answer.",
                engine: Engine::Explore,
                settings: &[],
            }]
        }
    }
    fn bugs(&self) -> &'static [BugInfo] {
        self.mistakes
    }
    fn build(&self, request: &ScenarioRequest<'_>) -> Result<Scenario<P>, String> {
        Ok((self.scenario)(request.bug))
    }
}

/// The result of checking an answer.
pub struct Grade {
    /// The name of the exercise.
    pub exercise: &'static str,
    /// The report of the exploration.
    pub report: ExploreReport,
    /// A bug that the answer fails to catch.
    pub missed: Option<&'static BugInfo>,
}

/// Checks an answer in every schedule.
pub fn grade(exercise: &dyn AnyModel) -> Grade {
    let explore = |bug: Option<&str>| {
        let bug = bug.map(str::to_string);
        let request = Request { scenario: SCENARIO.to_string(), bug, ..Request::default() };
        let limits = Limits { states: Some(STATES), ..Limits::default() };
        exercise.explore(&request, &limits, &mut NoObserver).expect("a valid scenario")
    };
    let report = explore(None);
    let found = |bug: &BugInfo| !explore(Some(bug.name)).counterexamples.is_empty();
    let missed = match report.verdict.holds() {
        true => exercise.bugs().iter().find(|bug| !found(bug)),
        false => None,
    };
    Grade { exercise: exercise.name(), report, missed }
}

impl Grade {
    /// Returns whether the answer is correct.
    pub fn is_correct(&self) -> bool {
        self.report.verdict.holds() && self.missed.is_none()
    }

    /// Describes the result in one or two sentences.
    pub fn description(&self) -> String {
        if let Some(bug) = self.missed {
            return format!("Your invariants miss a bug: {}", bug.about);
        }
        let ExploreReport { verdict, system, goals, states, .. } = &self.report;
        match verdict {
            Verdict::Holds { .. } => format!("Correct in all {states} states."),
            Verdict::Violated { invariant, reason } => {
                let rule = system.invariants.iter().find(|(name, ..)| name == invariant);
                let rule =
                    rule.map_or("Your code must not panic.", |(_, description, _)| description);
                format!("{rule} But {reason}.")
            }
            Verdict::Vacuous { missing } if goals.iter().all(|(_, at)| at.is_some()) => {
                format!("No invariant is violated, but there is never {}.", missing.join(", or "))
            }
            Verdict::Vacuous { .. } => {
                let is_missed =
                    |name: &String| goals.iter().any(|(it, at)| it == name && at.is_none());
                let missed = system.goals.iter().filter(|(name, _)| is_missed(name));
                let missed: Vec<&str> =
                    missed.map(|(_, description)| description.as_str()).collect();
                format!("No invariant is violated, but this never happens: {}", missed.join(" "))
            }
            Verdict::Inconclusive { .. } => {
                format!("There are more than {STATES} states: does your protocol ever terminate?")
            }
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
        let Grade { exercise, report, missed } = self;
        let mut message = format!("{exercise} is not solved yet.\n\n{}\n", self.description());
        let mut subject = match missed {
            Some(bug) => format!("{exercise} --bug {}", bug.name),
            None => (*exercise).to_string(),
        };
        if let Some(found) = report.counterexamples.first() {
            subject = format!("found/{exercise}.json");
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(&subject);
            write_whole(&path, &found.file).expect("the counterexample can be saved");
            let steps =
                splitbrain::explain::CompactDiagram::from_trace(found.story.clone()).to_text();
            let _ = write!(message, "\nShortest counterexample:\n\n{steps}");
        }
        panic!("{message}\nStep through it:\n{COMMAND} play {subject}\n");
    }
}

/// Returns the grades as a JSON array, with one object per exercise.
pub fn table(grades: &[Grade]) -> String {
    let row = |grade: &Grade| {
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

/// Returns `text` as a JSON string.
fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.chars() {
        match character {
            '"' | '\\' => quoted.extend(['\\', character]),
            character if character.is_control() => {
                let _ = write!(quoted, "\\u{:04x}", u32::from(character));
            }
            character => quoted.push(character),
        }
    }
    quoted + "\""
}
