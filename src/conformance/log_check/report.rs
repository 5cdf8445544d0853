//! The report of trace validation.

use std::fmt;

use serde::Serialize;

use crate::conformance::fields::Difference;
use crate::protocol::NodeId;
use crate::scenario::verdict::Verdict;
use crate::util::words::pluralize;

/// The result of checking a log against a model.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
#[must_use = "the result must be asserted or inspected"]
#[doc(alias("conformance report"))]
pub struct LogReport {
    /// Holds if a run of the model explains the whole log and satisfies the safety invariants after
    /// every step. Violated if no run explains the log ([`NO_RUN`](LogReport::NO_RUN)), or if every
    /// run that does violates the same invariant. Otherwise inconclusive.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// The number of lines that are relevant to the model.
    pub lines: usize,
    /// How many of them the run explains.
    pub explained: usize,
    /// How many steps the run has.
    pub steps: usize,
    /// The number of steps whose cause has no line, by kind.
    pub guessed: Vec<(String, usize)>,
    /// The kinds that are assumed to be logged every time.
    pub logged: Vec<String>,
    /// The kinds that the model produced but the log never or only sometimes records.
    pub unlogged: Vec<String>,
    /// The fields of the log that were not compared.
    pub ignored: Vec<String>,
    /// The scenario's liveness invariants (`recovers`, `converges`). A finite log cannot violate
    /// them, so they are not checked.
    pub unchecked: Vec<String>,
    /// The kinds of run that were not tried, if no run was found.
    pub untried: Vec<String>,
    /// The assumptions of the search.
    pub assumed: Vec<String>,
    /// The log's own names for the nodes, if it has any.
    pub names: Option<String>,
    /// The first line that the run cannot explain.
    pub mismatch: Option<Mismatch>,
    /// What to add to the log if the result is inconclusive, most useful first.
    pub advice: Vec<String>,
    /// Further notes.
    pub notes: Vec<String>,
    /// Descriptions of the run's last steps. If there is a mismatch, only those of its node.
    pub last_steps: Vec<String>,
    /// The run as a replayable trace file. A long run is truncated.
    #[serde(skip)]
    pub run: String,
}

/// A line that no run explains.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Mismatch {
    /// Its file.
    pub file: String,
    /// Its line number, from 1.
    pub line: u32,
    /// The line itself.
    pub text: String,
    /// Its node.
    pub node: NodeId,
    /// What the model could do instead, closest first.
    pub could: Vec<Alternative>,
    /// Possible causes other than a bug in the system.
    pub hints: Vec<String>,
    /// The lines at which other nodes are stuck, perhaps waiting for this one.
    pub others: Vec<String>,
}

/// Something that the model could do instead of what a line says.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Alternative {
    /// The step, if there is one.
    pub step: Option<String>,
    /// Why it does not explain the line.
    pub why: String,
    /// The fields in which it differs from the line.
    pub differences: Vec<Difference>,
    /// The `Debug` output of the step's message, timer or input, if any.
    #[serde(skip)]
    pub(super) stimulus: String,
    /// The `Debug` output of the message or event that was compared with the line, if any.
    #[serde(skip)]
    pub(super) compared: String,
}

impl fmt::Display for Alternative {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.step {
            Some(step) => write!(f, "{step}; {}", self.why),
            None => f.write_str(&self.why),
        }
    }
}

impl LogReport {
    /// The invariant name that is reported when no run of the model explains a log.
    pub const NO_RUN: &str = "log-fits";

    /// Returns the verdict in a few words.
    pub fn headline(&self) -> String {
        match &self.verdict {
            Verdict::Holds { .. } => "the log conforms".to_string(),
            Verdict::Violated { invariant, .. } if invariant == LogReport::NO_RUN => {
                "the log does not conform".to_string()
            }
            Verdict::Violated { invariant, .. } => {
                format!("the log matches a run that breaks {invariant}")
            }
            Verdict::Inconclusive { .. } => "inconclusive".to_string(),
            Verdict::Vacuous { .. } => "vacuous".to_string(),
        }
    }

    /// Returns the report as labelled rows. A row with an empty label continues the previous one.
    pub fn rows(&self) -> Vec<(&'static str, String)> {
        let mut rows = Vec::new();
        let mut row = |label, texts: &[String]| {
            let labels = [label].into_iter().chain(std::iter::repeat(""));
            rows.extend(labels.zip(texts.iter().filter(|text| !text.is_empty()).cloned()));
        };
        match &self.verdict {
            Verdict::Violated { invariant, reason } if invariant != LogReport::NO_RUN => {
                row("broken", &[format!("{invariant}: {reason}")]);
            }
            Verdict::Inconclusive { why: message, .. } => row("why", std::slice::from_ref(message)),
            Verdict::Vacuous { missing } => {
                row("why", &[format!("it has no {}", missing.join(", "))])
            }
            Verdict::Holds { .. } | Verdict::Violated { .. } => {}
        }
        let lines = pluralize(self.lines, "line");
        let steps = pluralize(self.steps, "step");
        row("explained", &[format!("{} of {lines}, by a run of {steps}", self.explained)]);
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
                .map(|names| format!("in diagrams and saved traces, {names}"))
                .as_slice(),
        );
        row(
            "would help",
            &self.advice.iter().map(|advice| format!("· {advice}")).collect::<Vec<_>>(),
        );
        row("not tried", &[self.untried.join("; ")]);
        row("logged", &[self.logged.join("; ")]);
        row("not logged", &[self.unlogged.join("; ")]);
        row("ignored", &[self.ignored.join(", ")]);
        if !self.unchecked.is_empty() {
            let names = self.unchecked.join(", ");
            row("not checked", &[format!("{names}: a finite log cannot violate liveness")]);
        }
        let guessed: Vec<String> =
            self.guessed.iter().map(|(kind, count)| format!("{count} × {kind}")).collect();
        row("guessed", &[guessed.join(", ")]);
        row("assuming", &[self.assumed.join("; ")]);
        row("note", &self.notes);
        rows
    }

    /// Asserts that the log conforms: a run of the model explains it and satisfies every safety
    /// invariant.
    ///
    /// # Panics
    ///
    /// Panics with the full report unless the verdict is that it holds.
    #[track_caller]
    pub fn assert_conforms(&self) {
        assert!(self.verdict.holds(), "{self}");
    }

    /// Asserts that no run of the model explains the log, and returns the mismatch.
    ///
    /// # Panics
    ///
    /// Panics if a run explains the log, or the result is inconclusive.
    #[track_caller]
    pub fn assert_does_not_conform(&self) -> &Mismatch {
        let is_refuted = matches!(&self.verdict, Verdict::Violated { invariant, .. } if invariant == LogReport::NO_RUN);
        let mismatch = self.mismatch.as_ref().filter(|_| is_refuted);
        mismatch.unwrap_or_else(|| panic!("the log should not conform\n{self}"))
    }
}

impl fmt::Display for LogReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.headline())?;
        self.rows().iter().try_for_each(|(label, text)| writeln!(f, "  {label:<14}{text}"))
    }
}
