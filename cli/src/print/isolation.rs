//! The report of `check-isolation`.

use std::collections::BTreeSet;

use clap::ValueEnum;
use serde_json::{Value, json};
use splitbrain::invariants::{Anomaly, Isolation, Phenomenon, TransactionOutcome};
use splitbrain::{Evidence, Omission, Verdict, Violation};
use splitbrain_histories::transactions::{Finding, Findings, Level, Listing, Transactions};

use super::linearize::{heading, process_json};
use super::{Page, count, quantity};

/// A history and the results of checking it.
pub(crate) struct IsolationReport {
    pub(crate) name: String,
    pub(crate) history: Transactions,
    pub(crate) findings: Findings,
    /// The limit that ended a check early, if any did.
    pub(crate) stop_reason: String,
    pub(crate) note: String,
}

/// The text report shows at most this many transactions of a cycle, and operations of a transaction.
const MAX_SHOWN: usize = 12;

const VACUOUS: &str = "no transaction that committed has read anything, so nothing can be wrong";
const SHOWN: &str =
    "no single read is wrong, and the dependencies that the reads show form no forbidden cycle";

impl IsolationReport {
    fn evidence(&self) -> Evidence {
        let level = self.findings.level();
        let mut evidence = Evidence { covered: self.covered(), ..Evidence::default() };
        match self.findings.at(level) {
            Finding::Holds => {}
            Finding::Violated(anomaly) => {
                let invariant = flag(level);
                let reason = self.summary(anomaly);
                evidence.violation = Some(Violation::new(invariant, reason));
            }
            Finding::Unchecked(message) => {
                evidence.omitted.push(Omission::Unchecked(message.clone()))
            }
            _ => evidence.omitted.push(Omission::Stopped(self.stop_reason.clone())),
        }
        evidence.unreached.extend((self.history.reads() == 0).then(|| VACUOUS.to_string()));
        evidence
    }

    /// Prints the result, and returns it as JSON with its exit code.
    pub(crate) fn report(&self, page: &mut Page) -> (Value, u8) {
        let evidence = self.evidence();
        let level = self.findings.level();
        let verdict = evidence.verdict();
        let finding = self.findings.at(level);
        let mut value = heading(page, &format!("{}, {}", self.name, level.words()), &verdict);
        let mut row = |page: &mut Page, key: &str, text: &str| {
            page.row(&key.replace('_', " "), text);
            if !text.is_empty() {
                value[key] = json!(text);
            }
        };
        match &verdict {
            Verdict::Holds { .. } => {}
            Verdict::Violated { reason, .. } => page.row("violated", reason),
            Verdict::Inconclusive { why: message, .. } => row(page, "why", message),
            Verdict::Vacuous { missing } => row(page, "why", &missing.join("; ")),
        }
        if let Finding::Open(keys) = finding {
            row(page, "shown", SHOWN);
            row(page, "not_shown", &not_shown(*keys));
        }
        let explains_reads = verdict.holds() && level != Isolation::ReadUncommitted;
        let end =
            if explains_reads { ": one order of the commits explains every read" } else { "" };
        page.row("covered", &format!("{}{end}", evidence.covered));
        if verdict.holds() {
            row(page, "scope", scope(level));
        }
        if evidence.unreached.is_empty() {
            self.print_levels(page);
        }
        row(page, "note", &self.note);
        if let Finding::Violated(anomaly) = finding {
            row(page, "perhaps", hint(anomaly).unwrap_or_default());
            self.explain(page, anomaly);
            self.add_anomaly(&mut value, anomaly);
        }
        self.add_details(&mut value);
        (value, verdict.exit_code())
    }

    /// Returns the verdict at a level as a word.
    fn verdict_label(&self, level: Isolation) -> &'static str {
        match self.findings.at(level) {
            Finding::Holds if self.history.reads() == 0 => "vacuous",
            Finding::Holds => "holds",
            Finding::Violated(_) => "violated",
            _ => "inconclusive",
        }
    }

    fn print_levels(&self, page: &mut Page) {
        let weaker = self
            .findings
            .weaker()
            .map(|level| format!("{}: {}", level.words(), self.verdict_label(level)));
        page.list("weaker", &weaker.collect::<Vec<_>>(), " · ");
        for (label, levels) in
            [("strongest", self.findings.strongest()), ("undecided", self.findings.undecided())]
        {
            let words: Vec<String> = levels.iter().map(|level| level.words().to_string()).collect();
            page.list(label, &words, " · ");
        }
    }

    /// Describes an anomaly in one sentence.
    fn summary(&self, anomaly: &Anomaly) -> String {
        let label = anomaly.phenomenon.words();
        let cycle = &anomaly.cycle;
        if cycle.len() <= MAX_SHOWN {
            return format!("{label}: {}", anomaly.reason);
        }
        let names = cycle.iter().map(|edge| self.history.listings()[edge.from].name.clone());
        let names = truncate(names.collect(), "transaction");
        format!("{label}: {} → {}", names.join(" → "), names[0])
    }

    /// Prints the transactions and the dependencies of an anomaly.
    fn explain(&self, page: &mut Page, anomaly: &Anomaly) {
        let listings = self.history.listings();
        let columns = self.share_lines();
        let width = format!("T{}", listings.len()).len();
        page.gap();
        for &index in anomaly.transactions.iter().take(MAX_SHOWN) {
            let listing = &listings[index];
            let operations = truncate(self.history.operations(index), "operation");
            let fate = outcome(listing.fate);
            let position = location(listing, columns);
            let text = format!(
                "process {}, {fate} ({position}): {}",
                listing.process,
                operations.join(", ")
            );
            page.row_with_width(width + 2, &listing.name, &text);
        }
        let Some(kind) = anomaly.cycle.iter().map(|edge| edge.kind.len()).max() else { return };
        page.gap();
        for edge in anomaly.cycle.iter().take(MAX_SHOWN) {
            let (from, to) = (&listings[edge.from].name, &listings[edge.to].name);
            page.row_with_width(
                2 * width + kind + 7,
                &format!("{from} ─{}→ {to}", edge.kind),
                &edge.reason,
            );
        }
        if anomaly.transactions.len() > MAX_SHOWN {
            let more =
                quantity((anomaly.transactions.len() - MAX_SHOWN) as u64, "more transaction");
            page.line(&format!("  … {more}; --json has the whole cycle"));
        }
    }

    /// Returns whether transactions share a line, so that positions need columns.
    fn share_lines(&self) -> bool {
        let mut lines = BTreeSet::new();
        !self.history.listings().iter().all(|listing| lines.insert(listing.begun.line))
    }

    fn count_with(&self, outcome: TransactionOutcome) -> usize {
        self.history.listings().iter().filter(|listing| listing.fate == outcome).count()
    }

    fn processes(&self) -> usize {
        let mut processes = BTreeSet::new();
        self.history.listings().iter().filter(|listing| processes.insert(&listing.process)).count()
    }

    fn covered(&self) -> String {
        let mut parts = format!(
            "{} of {} on {}",
            quantity(self.history.listings().len() as u64, "transaction"),
            quantity(self.processes() as u64, "process"),
            quantity(self.history.keys() as u64, "key")
        );
        for (outcome, label) in [
            (TransactionOutcome::Aborted, "that aborted"),
            (TransactionOutcome::Unknown, "of unknown outcome"),
        ] {
            if self.count_with(outcome) > 0 {
                parts += &format!(", {} {label}", count(self.count_with(outcome) as u64));
            }
        }
        if self.history.skipped > 0 {
            parts += &format!("; {} skipped", quantity(self.history.skipped as u64, "other event"));
        }
        format!("{parts}; {}", quantity(self.history.reads() as u64, "read"))
    }

    /// Adds the counts and the other levels to the JSON report.
    fn add_details(&self, value: &mut Value) {
        value["history"] = json!(self.name);
        value["level"] = json!(flag(self.findings.level()));
        let reads = self.history.reads();
        for (key, number) in [
            ("transactions", self.history.listings().len()),
            ("processes", self.processes()),
            ("keys", self.history.keys()),
            ("reads", reads),
            ("failed", self.count_with(TransactionOutcome::Aborted)),
            ("unknown", self.count_with(TransactionOutcome::Unknown)),
            ("skipped", self.history.skipped),
        ] {
            value[key] = json!(number);
        }
        let entry = |level: Isolation| (flag(level), json!(self.verdict_label(level)));
        value["weaker"] = Value::Object(self.findings.weaker().map(entry).collect());
        value["levels"] = Value::Object(Isolation::ALL.iter().copied().map(entry).collect());
        value["strongest"] =
            self.findings.strongest().into_iter().filter(|_| reads > 0).map(flag).collect();
    }

    fn add_anomaly(&self, value: &mut Value, anomaly: &Anomaly) {
        let listings = self.history.listings();
        let cycle = anomaly.cycle.iter().map(|edge| {
            json!({
                "from": listings[edge.from].name, "to": listings[edge.to].name,
                "kind": edge.kind, "inferred": edge.inferred, "reason": edge.reason,
            })
        });
        value["anomaly"] = json!(anomaly.phenomenon.name());
        value["reason"] = json!(anomaly.reason);
        value["cycle"] = cycle.collect();
        value["among"] =
            anomaly.transactions.iter().map(|index| self.transaction_json(*index)).collect();
    }

    fn transaction_json(&self, index: usize) -> Value {
        let listing = &self.history.listings()[index];
        let process = process_json(&listing.process);
        json!({
            "name": listing.name, "process": process, "outcome": outcome(listing.fate),
            "operations": self.history.operations(index),
            "line": listing.begun.line, "column": listing.begun.column,
            "ended_line": listing.ended.map(|location| location.line),
        })
    }
}

/// Returns the name of a level on the command line.
fn flag(level: Isolation) -> String {
    let flag = Level::value_variants().iter().find(|flag| Isolation::from(**flag) == level);
    flag.and_then(Level::to_possible_value).expect("every level has a flag").get_name().to_string()
}

/// Says what a pass at `level` leaves open.
fn scope(level: Isolation) -> &'static str {
    match (level.orders_sessions(), level.orders_real_time()) {
        (_, true) => "",
        (true, false) => "this level does not consider real time",
        (false, false) => "this level does not consider real time or sessions",
    }
}

/// Replaces all but the first few of `items` with their number.
fn truncate(mut items: Vec<String>, noun: &str) -> Vec<String> {
    if items.len() > MAX_SHOWN {
        let more = quantity((items.len() - MAX_SHOWN) as u64, &format!("more {noun}"));
        items.truncate(MAX_SHOWN);
        items.push(format!("… {more}"));
    }
    items
}

fn not_shown(keys: usize) -> String {
    format!(
        "whether the other writes can be ordered without one: the reads leave their order open on {}",
        quantity(keys as u64, "key")
    )
}

/// Suggests a recording convention that could explain an anomaly.
fn hint(anomaly: &Anomaly) -> Option<&'static str> {
    (anomaly.phenomenon == Phenomenon::GarbageRead).then_some(
        "registers have that value at first (say so with --initial), the history lacks the write, or \
         it spells the value in two ways, as 1 and \"1\"",
    )
}

fn outcome(outcome: TransactionOutcome) -> &'static str {
    match outcome {
        TransactionOutcome::Committed => "ok",
        TransactionOutcome::Aborted => "fail",
        TransactionOutcome::Unknown => "info",
    }
}

fn location(listing: &Listing, columns: bool) -> String {
    let location = |location: splitbrain_histories::Position| {
        if columns {
            format!("{}:{}", location.line, location.column)
        } else {
            location.line.to_string()
        }
    };
    match listing.ended {
        Some(ended) => format!("lines {} and {}", location(listing.begun), location(ended)),
        None => format!("line {}", location(listing.begun)),
    }
}
