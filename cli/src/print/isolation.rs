//! The report of `check-isolation`.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use splitbrain::invariants::{Anomaly, Fate, Isolation, Phenomenon};
use splitbrain::{Evidence, Omission, Verdict, Violation};
use splitbrain_histories::record::Process;
use splitbrain_histories::transactions::{Finding, Findings, Listing, Transactions};

use super::linearize::{heading, many};
use super::{Page, count, of};

/// A history and the results of checking it.
pub(crate) struct IsolationReport {
    pub(crate) name: String,
    pub(crate) history: Transactions,
    pub(crate) findings: Findings,
    /// The limit that ended a check early, if any did.
    pub(crate) why: String,
    pub(crate) note: String,
}

/// The text report shows at most this many transactions of a cycle, and operations of a transaction.
const MOST: usize = 12;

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
                let (invariant, reason) = (flag(level), self.summary(anomaly));
                evidence.violation = Some(Violation { invariant, reason });
            }
            Finding::Unchecked(why) => evidence.omitted.push(Omission::Unchecked(why.clone())),
            _ => evidence.omitted.push(Omission::Stopped(self.why.clone())),
        }
        evidence.unreached.extend((self.history.reads() == 0).then(|| VACUOUS.to_string()));
        evidence
    }

    /// Prints the result, and returns it as JSON with its exit code.
    pub(crate) fn report(&self, page: &mut Page) -> (Value, u8) {
        let (evidence, level) = (self.evidence(), self.findings.level());
        let (verdict, finding) = (evidence.verdict(), self.findings.at(level));
        let mut value = heading(page, &format!("{}, {}", self.name, level.words()), &verdict);
        let mut row = |page: &mut Page, label: &str, text: &str| {
            page.row(label, text);
            if !text.is_empty() {
                value[label.replace(' ', "_")] = json!(text);
            }
        };
        match &verdict {
            Verdict::Holds { .. } => {}
            Verdict::Violated { reason, .. } => page.row("violated", reason),
            Verdict::Inconclusive { why, .. } => row(page, "why", why),
            Verdict::Vacuous { missing } => row(page, "why", &missing.join("; ")),
        }
        if let Finding::Open(keys) = finding {
            row(page, "shown", SHOWN);
            row(page, "not shown", &not_shown(*keys));
        }
        let end =
            if verdict.holds() { ": one order of the commits explains every read" } else { "" };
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
    fn word(&self, level: Isolation) -> &'static str {
        match self.findings.at(level) {
            Finding::Holds if self.history.reads() == 0 => "vacuous",
            Finding::Holds => "holds",
            Finding::Violated(_) => "violated",
            _ => "inconclusive",
        }
    }

    fn print_levels(&self, page: &mut Page) {
        let weaker = self.findings.weaker().map(|it| format!("{}: {}", it.words(), self.word(it)));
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
        let (words, cycle) = (anomaly.phenomenon.words(), &anomaly.cycle);
        if cycle.len() <= MOST {
            return format!("{words}: {}", anomaly.reason);
        }
        let names = cycle.iter().map(|it| self.history.listings()[it.from].name.clone());
        let names = shortened(names.collect(), "transaction");
        format!("{words}: {} → {}", names.join(" → "), names[0])
    }

    /// Prints the transactions and the dependencies of an anomaly.
    fn explain(&self, page: &mut Page, anomaly: &Anomaly) {
        let listings = self.history.listings();
        let (columns, width) = (self.share_lines(), format!("T{}", listings.len()).len());
        page.gap();
        for &at in anomaly.transactions.iter().take(MOST) {
            let (one, did) = (&listings[at], shortened(self.history.operations(at), "operation"));
            let (fate, place) = (fate(one.fate), place(one, columns));
            let printed = format!("process {}, {fate} ({place}): {}", one.process, did.join(", "));
            page.row_of(width + 2, &one.name, &printed);
        }
        let Some(kind) = anomaly.cycle.iter().map(|it| it.kind.len()).max() else { return };
        page.gap();
        for it in anomaly.cycle.iter().take(MOST) {
            let (from, to) = (&listings[it.from].name, &listings[it.to].name);
            page.row_of(2 * width + kind + 7, &format!("{from} ─{}→ {to}", it.kind), &it.reason);
        }
        if anomaly.transactions.len() > MOST {
            let more = of((anomaly.transactions.len() - MOST) as u64, "more transaction");
            page.line(&format!("  … {more}; --json has the whole cycle"));
        }
    }

    /// Returns whether transactions share a line, so that positions need columns.
    fn share_lines(&self) -> bool {
        let mut lines = BTreeSet::new();
        !self.history.listings().iter().all(|one| lines.insert(one.begun.line))
    }

    fn with(&self, fate: Fate) -> usize {
        self.history.listings().iter().filter(|one| one.fate == fate).count()
    }

    fn processes(&self) -> usize {
        let mut processes = BTreeSet::new();
        self.history.listings().iter().filter(|one| processes.insert(&one.process)).count()
    }

    fn covered(&self) -> String {
        let mut parts = format!(
            "{} of {} on {}",
            of(self.history.listings().len() as u64, "transaction"),
            many(self.processes() as u64, "process", "processes"),
            of(self.history.keys() as u64, "key")
        );
        for (fate, words) in
            [(Fate::Aborted, "that aborted"), (Fate::Unknown, "of unknown outcome")]
        {
            if self.with(fate) > 0 {
                parts += &format!(", {} {words}", count(self.with(fate) as u64));
            }
        }
        if self.history.skipped > 0 {
            parts += &format!("; {} skipped", of(self.history.skipped as u64, "other event"));
        }
        format!("{parts}; {}", of(self.history.reads() as u64, "read"))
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
            ("failed", self.with(Fate::Aborted)),
            ("unknown", self.with(Fate::Unknown)),
            ("skipped", self.history.skipped),
        ] {
            value[key] = json!(number);
        }
        let entry = |level: Isolation| (flag(level), json!(self.word(level)));
        value["weaker"] = Value::Object(self.findings.weaker().map(entry).collect());
        value["levels"] = Value::Object(Isolation::ALL.iter().copied().map(entry).collect());
        value["strongest"] =
            self.findings.strongest().into_iter().filter(|_| reads > 0).map(flag).collect();
    }

    fn add_anomaly(&self, value: &mut Value, anomaly: &Anomaly) {
        let listings = self.history.listings();
        let cycle = anomaly.cycle.iter().map(|it| {
            json!({
                "from": listings[it.from].name, "to": listings[it.to].name,
                "kind": it.kind, "inferred": it.inferred, "reason": it.reason,
            })
        });
        value["anomaly"] = json!(anomaly.phenomenon.name());
        value["reason"] = json!(anomaly.reason);
        value["cycle"] = cycle.collect();
        value["among"] = anomaly.transactions.iter().map(|at| self.one(*at)).collect();
    }

    fn one(&self, at: usize) -> Value {
        let one = &self.history.listings()[at];
        let process = match &one.process {
            Process::Number(number) => json!(number),
            Process::Name(name) => json!(name),
        };
        json!({
            "name": one.name, "process": process, "outcome": fate(one.fate),
            "operations": self.history.operations(at),
            "line": one.begun.line, "column": one.begun.column,
            "ended_line": one.ended.map(|place| place.line),
        })
    }
}

/// Returns the name of a level on the command line.
fn flag(level: Isolation) -> String {
    level.words().replace(' ', "-")
}

/// Says what a pass at `level` leaves open.
fn scope(level: Isolation) -> &'static str {
    match (level.orders_sessions(), level.orders_real_time()) {
        (_, true) => "",
        (true, false) => "this level does not consider real time",
        (false, false) => "this level does not consider real time or sessions",
    }
}

/// Replaces all but the first few of `things` with their number.
fn shortened(mut things: Vec<String>, thing: &str) -> Vec<String> {
    if things.len() > MOST {
        let more = of((things.len() - MOST) as u64, &format!("more {thing}"));
        things.truncate(MOST);
        things.push(format!("… {more}"));
    }
    things
}

fn not_shown(keys: usize) -> String {
    format!(
        "whether the other writes can be ordered without one: the reads leave their order open on {}",
        of(keys as u64, "key")
    )
}

/// Suggests a recording convention that could explain an anomaly.
fn hint(anomaly: &Anomaly) -> Option<&'static str> {
    (anomaly.phenomenon == Phenomenon::GarbageRead).then_some(
        "registers have that value at first (say so with --initial), the history lacks the write, or \
         it spells the value in two ways, as 1 and \"1\"",
    )
}

fn fate(fate: Fate) -> &'static str {
    match fate {
        Fate::Committed => "ok",
        Fate::Aborted => "fail",
        Fate::Unknown => "info",
    }
}

fn place(one: &Listing, columns: bool) -> String {
    let place = |place: splitbrain_histories::Place| match columns {
        true => format!("{}:{}", place.line, place.column),
        false => place.line.to_string(),
    };
    match one.ended {
        Some(ended) => format!("lines {} and {}", place(one.begun), place(ended)),
        None => format!("line {}", place(one.begun)),
    }
}
