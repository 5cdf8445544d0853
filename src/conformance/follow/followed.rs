//! What came of following a log, as plain data and in words.

use std::fmt;

use serde::Serialize;

use crate::conformance::fields::Difference;
use crate::protocol::NodeId;
use crate::verdict::Verdict;
use crate::words::many;

/// What came of following a log.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
#[must_use = "a check that is not asserted shows nothing"]
pub struct Followed {
    /// Holds if a run of the model explains the whole log and satisfies the safety invariants after every step.
    /// Violated if no run explains the log ([`NO_RUN`](Followed::NO_RUN)), or if every run that does violates
    /// the same invariant. Otherwise inconclusive.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// How many lines say something of the model.
    pub lines: usize,
    /// How many of them the run explains.
    pub explained: usize,
    /// How many steps the run has.
    pub steps: usize,
    /// Its steps whose cause has no line, by kind.
    pub guessed: Vec<(String, usize)>,
    /// What is taken to have a line each time.
    pub logged: Vec<String>,
    /// What the model has shown, and is not compared, since it has no lines or only sometimes.
    pub unlogged: Vec<String>,
    /// The fields of the log that were not compared.
    pub ignored: Vec<String>,
    /// The scenario's liveness invariants (`recovers`, `settles`). A finite log cannot violate them, so they are
    /// not checked.
    pub unchecked: Vec<String>,
    /// The kinds of run that were not tried, if no run was found.
    pub untried: Vec<String>,
    /// What the search has taken for granted.
    pub assumed: Vec<String>,
    /// What the log calls the nodes, if it has names of its own.
    pub names: Option<String>,
    /// Where the run gets no further.
    pub mismatch: Option<Mismatch>,
    /// What the log should say more of, where it is inconclusive; what helps most comes first.
    pub advice: Vec<String>,
    /// What else a reader should know.
    pub notes: Vec<String>,
    /// The last steps of the run, in words; where there is a mismatch, those of its node.
    pub last_steps: Vec<String>,
    /// The run as a file that can be replayed and played; of a long one, its beginning.
    #[serde(skip)]
    pub run: String,
}

/// A line that no run explains.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Mismatch {
    /// Its file.
    pub file: String,
    /// Its number there, from 1.
    pub line: u32,
    /// The line itself.
    pub text: String,
    /// Its node.
    pub node: NodeId,
    /// What the model could do there, the nearest first.
    pub could: Vec<Alternative>,
    /// What else than the system may be at fault.
    pub hints: Vec<String>,
    /// The lines at which other nodes get no further, perhaps since they wait for this one.
    pub others: Vec<String>,
}

/// Something that the model could do in place of what a line says.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Alternative {
    /// The step, if it comes to one.
    pub step: Option<String>,
    /// What keeps it from explaining the line.
    pub why: String,
    /// The fields in which it differs from the line.
    pub differences: Vec<Difference>,
}

impl fmt::Display for Alternative {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.step {
            Some(step) => write!(f, "{step}; {}", self.why),
            None => f.write_str(&self.why),
        }
    }
}

impl Followed {
    /// What is violated where no run of the model explains a log.
    pub const NO_RUN: &str = "log-fits";

    /// The verdict in a few words.
    pub fn headline(&self) -> String {
        match &self.verdict {
            Verdict::Holds { .. } => "the log fits".to_string(),
            Verdict::Violated { invariant, .. } if invariant == Followed::NO_RUN => {
                "the log does not fit".to_string()
            }
            Verdict::Violated { invariant, .. } => {
                format!("the log fits a run that breaks {invariant}")
            }
            Verdict::Inconclusive { .. } => "inconclusive".to_string(),
            Verdict::Vacuous { .. } => "vacuous".to_string(),
        }
    }

    /// All that is to be said of it, in rows with labels. A row without a label goes on with the one before.
    pub fn rows(&self) -> Vec<(&'static str, String)> {
        let mut rows = Vec::new();
        let mut row = |label, texts: &[String]| {
            let labels = [label].into_iter().chain(std::iter::repeat(""));
            rows.extend(labels.zip(texts.iter().filter(|text| !text.is_empty()).cloned()));
        };
        match &self.verdict {
            Verdict::Violated { invariant, reason } if invariant != Followed::NO_RUN => {
                row("broken", &[format!("{invariant}: {reason}")]);
            }
            Verdict::Inconclusive { why, .. } => row("why", std::slice::from_ref(why)),
            Verdict::Vacuous { missing } => {
                row("why", &[format!("it has no {}", missing.join(", "))])
            }
            Verdict::Holds { .. } | Verdict::Violated { .. } => {}
        }
        let (lines, steps) = (many(self.lines, "line"), many(self.steps, "step"));
        row("fits", &[format!("{} of {lines}, by a run of {steps}", self.explained)]);
        if let Some(Mismatch { file, line, text, could, hints, others, .. }) = &self.mismatch {
            row("stops at", &[format!("{file}, line {line}")]);
            row("the log", std::slice::from_ref(text));
            for (alternative, label) in
                could.iter().zip(["the model"].into_iter().chain(std::iter::repeat("or")))
            {
                let differences: Vec<String> =
                    alternative.differences.iter().map(ToString::to_string).collect();
                row(label, &[alternative.to_string()]);
                row("  differs", &differences);
            }
            row("hint", hints);
            row("also waiting", &[others.join(", ")]);
        }
        row(
            "names",
            self.names
                .as_ref()
                .map(|it| format!("where the run is drawn or saved, {it}"))
                .as_slice(),
        );
        row("would help", &self.advice.iter().map(|it| format!("· {it}")).collect::<Vec<_>>());
        row("not tried", &[self.untried.join("; ")]);
        row("logged", &[self.logged.join("; ")]);
        row("not logged", &[self.unlogged.join("; ")]);
        row("ignored", &[self.ignored.join(", ")]);
        if !self.unchecked.is_empty() {
            let names = self.unchecked.join(", ");
            row("not checked", &[format!("{names}: a finite log cannot violate liveness")]);
        }
        let guessed: Vec<String> =
            self.guessed.iter().map(|(what, times)| format!("{times} × {what}")).collect();
        row("guessed", &[guessed.join(", ")]);
        row("assuming", &[self.assumed.join("; ")]);
        row("note", &self.notes);
        rows
    }

    /// Asserts that a run of the model explains the log, and satisfies every safety invariant to its end.
    ///
    /// # Panics
    /// When it does not, or nobody knows; with all that is to be said of it.
    #[track_caller]
    pub fn assert_fits(&self) {
        assert!(self.verdict.holds(), "{self}");
    }

    /// Asserts that no run of the model explains the log, and returns where that shows.
    ///
    /// # Panics
    /// When one does, or nobody knows.
    #[track_caller]
    pub fn assert_does_not_fit(&self) -> &Mismatch {
        let is_refuted = matches!(&self.verdict, Verdict::Violated { invariant, .. } if invariant == Followed::NO_RUN);
        let mismatch = self.mismatch.as_ref().filter(|_| is_refuted);
        mismatch.unwrap_or_else(|| panic!("the log should not fit\n{self}"))
    }
}

impl fmt::Display for Followed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.headline())?;
        self.rows().iter().try_for_each(|(label, text)| writeln!(f, "  {label:<14}{text}"))
    }
}
