//! Protocols with a hole, one for each lesson in `docs/lessons/`. Each file begins with what is yours to
//! write; a search through every schedule tells whether it is right.

// A function that is yet to be written uses nothing of what it is given.
#![allow(unused_variables)]

pub mod lesson_1;
pub mod lesson_2;
pub mod lesson_3;
pub mod lesson_4;
pub mod lesson_5;
pub mod lesson_6;
pub mod lesson_7;
pub mod lesson_8;

use std::fmt::Write as _;
use std::path::Path;

use splitbrain::catalog::{
    AnyModel, Ask, BugInfo, Catalog, Engine, Model, Parameter, Request, ScenarioInfo,
};
use splitbrain::counterexample::write_whole;
use splitbrain::engine::{Saved, Undisturbed};
use splitbrain::explore::Limits;
use splitbrain::report::ExploreReport;
use splitbrain::{Scenario, Verdict};

/// How a student starts the command line for the exercises.
const COMMAND: &str = "cargo run --release -p exercises --features play --";

/// More states than any right answer has: a protocol that has more goes on for ever.
const STATES: usize = 500_000;

/// The exercises, with your answers.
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
}

/// An exercise: a protocol whose hole is filled with some answer.
pub struct Exercise<P: Saved> {
    /// Its name: `lesson_3`.
    pub name: &'static str,
    /// What it asks.
    pub asks: &'static str,
    /// Mistakes of others that the answer must find, where the answer is a rule and no protocol.
    pub mistakes: &'static [BugInfo],
    /// The system in which the answer is tried, with one of those mistakes or with none.
    pub scenario: fn(Option<&str>) -> Scenario<P>,
}

const SCENARIO: &str = "exercise";

/// A mistake of somebody else.
pub(crate) const fn mistake(name: &'static str, about: &'static str) -> BugInfo {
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
                about: "Your answer is tried here.",
                engine: Engine::Explore,
                settings: &[],
            }]
        }
    }
    fn bugs(&self) -> &'static [BugInfo] {
        self.mistakes
    }
    fn build(&self, ask: &Ask<'_>) -> Result<Scenario<P>, String> {
        Ok((self.scenario)(ask.bug))
    }
}

/// What the search says of an answer.
pub struct Grade {
    /// The name of the exercise.
    pub exercise: &'static str,
    /// What was found.
    pub report: ExploreReport,
    /// A mistake of somebody else that the answer does not find.
    pub missed: Option<&'static BugInfo>,
}

/// Tries an answer in every schedule.
pub fn grade(exercise: &dyn AnyModel) -> Grade {
    let explore = |mistake: Option<&str>| {
        let bug = mistake.map(str::to_string);
        let request = Request { scenario: SCENARIO.to_string(), bug, ..Request::default() };
        let limits = Limits { states: Some(STATES), ..Limits::default() };
        exercise.explore(&request, &limits, &mut Undisturbed).expect("a sound scenario")
    };
    let report = explore(None);
    let found = |mistake: &BugInfo| !explore(Some(mistake.name)).counterexamples.is_empty();
    let missed = match report.verdict.holds() {
        true => exercise.bugs().iter().find(|mistake| !found(mistake)),
        false => None,
    };
    Grade { exercise: exercise.name(), report, missed }
}

impl Grade {
    /// Whether the answer is right.
    pub fn is_right(&self) -> bool {
        self.report.verdict.holds() && self.missed.is_none()
    }

    /// The verdict in a sentence or two.
    pub fn sentence(&self) -> String {
        if let Some(mistake) = self.missed {
            return format!("Your rules let a mistake pass: {}", mistake.about);
        }
        let ExploreReport { verdict, system, goals, states, .. } = &self.report;
        match verdict {
            Verdict::Holds { .. } => format!("Right, in all {states} states that there are."),
            Verdict::Violated { invariant, reason } => {
                let rule = system.invariants.iter().find(|(name, ..)| name == invariant);
                let rule = rule.map_or("Your code must not panic.", |(_, sentence, _)| sentence);
                format!("{rule} But {reason}.")
            }
            Verdict::Vacuous { .. } => {
                let is_missed =
                    |name: &String| goals.iter().any(|(it, at)| it == name && at.is_none());
                let missed = system.goals.iter().filter(|(name, _)| is_missed(name));
                let missed: Vec<&str> = missed.map(|(_, sentence)| sentence.as_str()).collect();
                format!("Nothing goes wrong, but this never happens: {}", missed.join(" "))
            }
            Verdict::Inconclusive { .. } => {
                format!(
                    "There are more than {STATES} states: does your protocol ever come to rest?"
                )
            }
        }
    }

    /// Ends the test unless the answer is right: with the shortest run that shows what is wrong, and the
    /// command that opens it.
    ///
    /// # Panics
    /// When the answer is not right.
    pub fn assert_right(&self) {
        if self.is_right() {
            return;
        }
        let Grade { exercise, report, missed } = self;
        let mut told = format!("{exercise} is not solved yet.\n\n{}\n", self.sentence());
        let mut subject = match missed {
            Some(mistake) => format!("{exercise} --bug {}", mistake.name),
            None => (*exercise).to_string(),
        };
        if let Some(found) = report.counterexamples.first() {
            subject = format!("found/{exercise}.json");
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(&subject);
            write_whole(&path, &found.file).expect("a file for the run");
            let steps = found.story.steps_in_words().join("\n");
            let _ = write!(told, "\nThis is how, in the fewest steps there are:\n\n{steps}\n");
        }
        panic!("{told}\nStep through it:\n{COMMAND} play {subject}\n");
    }
}

/// The grades in JSON, a row for each exercise.
pub fn table(grades: &[Grade]) -> String {
    let row = |grade: &Grade| {
        let exercise = quoted(grade.exercise);
        let (solved, says) = (grade.is_right(), quoted(&grade.sentence()));
        let steps = grade.report.counterexamples.first().map_or(0, |found| found.steps);
        format!(
            "  {{\"exercise\": {exercise}, \"solved\": {solved}, \"steps\": {steps}, \"says\": {says}}}"
        )
    };
    let rows: Vec<String> = grades.iter().map(row).collect();
    format!("[\n{}\n]", rows.join(",\n"))
}

/// A text in JSON.
fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for letter in text.chars() {
        match letter {
            '"' | '\\' => quoted.extend(['\\', letter]),
            letter if letter.is_control() => {
                let _ = write!(quoted, "\\u{:04x}", u32::from(letter));
            }
            letter => quoted.push(letter),
        }
    }
    quoted + "\""
}
