//! The report of `linearize`.

use serde_json::{Value, json};
use splitbrain::internal::columns;
use splitbrain::{Evidence, Omission, Verdict, Violation};
use splitbrain_histories::objects::{
    Checked, HistoryReport, HistoryVerdict, Object, Operation, PossibleState,
    describe_valid_answers,
};
use splitbrain_histories::record::Process;

use super::timeline::{Bar, render};
use super::{Page, Tone, count, quantity};

/// The maximum width of the picture.
const MAX_WIDTH: usize = 96;
/// The maximum number of operations in the picture.
const MAX_OPERATIONS: usize = 10;

/// Prints the headline of a verdict, and returns the verdict and its exit code as JSON.
pub(crate) fn heading(page: &mut Page, subject: &str, verdict: &Verdict) -> Value {
    let (tone, sign, word) = match verdict {
        Verdict::Holds { .. } => (Tone::Good, "✓", "holds"),
        Verdict::Violated { .. } => (Tone::Bad, "✗", "violated"),
        Verdict::Inconclusive { .. } => (Tone::Unsure, "?", "inconclusive"),
        Verdict::Vacuous { .. } => (Tone::Unsure, "∅", "vacuous"),
    };
    page.headline(tone, &format!("{sign} {subject}: {word}"));
    json!({ "verdict": word, "exit_code": verdict.exit_code() })
}

/// Collects what a check found and left out. `limit` is what ended the search early.
fn evidence(result: &Checked, limit: &str) -> Evidence {
    let analysis = &result.looked;
    let locations = LocationFormatter::new(analysis);
    let mut evidence = Evidence { covered: describe_extent(result), ..Evidence::default() };
    match &analysis.told {
        HistoryVerdict::Holds => {}
        HistoryVerdict::Violated { operation, key, situations: candidates, .. } => {
            let reason =
                describe_violation(analysis, &locations, *operation, key.as_deref(), candidates);
            evidence.violation = Some(Violation::new("linearizable", reason));
        }
        HistoryVerdict::Inconclusive { reached, key } => {
            let key = key_suffix(key.as_deref());
            let op = &analysis.operations[*reached];
            evidence.omitted.push(Omission::Stopped(format!(
                "{limit}, while linearizing {} by process {}{key} ({})",
                describe(op),
                op.process,
                locations.format(op)
            )));
        }
        HistoryVerdict::Vacuous { ended: completed } => {
            evidence.unreached.push(vacuous_reason(result, *completed).to_string())
        }
    }
    evidence.omitted.extend(result.ambiguity.clone().map(Omission::Unchecked));
    evidence
}

/// Prints the result of a check, and returns it as JSON with its exit code. `limit` is what ended the
/// search early.
pub(crate) fn report(page: &mut Page, name: &str, result: &Checked, limit: &str) -> (Value, u8) {
    let analysis = &result.looked;
    let evidence = evidence(result, limit);
    let verdict = evidence.verdict();
    let subject = format!("{name}, as a {}, linearizable", analysis.object.words());
    let mut value = heading(page, &subject, &verdict);
    let (message, end) = match &verdict {
        Verdict::Holds { .. } => {
            (String::new(), ": every completed operation has a linearization point")
        }
        Verdict::Violated { reason, .. } => {
            page.row("violated", reason);
            (String::new(), "")
        }
        Verdict::Inconclusive { why: message, .. } => (message.clone(), ""),
        Verdict::Vacuous { missing } => (missing.join("; "), ""),
    };
    let note = result.notes.join("; ");
    let cause = result.cause.as_deref().unwrap_or_default();
    page.row("cause", cause);
    page.row("why", &message);
    page.row("covered", &format!("{}{end}", evidence.covered));
    page.row("answers", &answers(result));
    page.row("note", &note);
    explain(page, analysis);
    let message =
        if matches!(analysis.told, HistoryVerdict::Inconclusive { .. }) { limit } else { &message };
    for (key, text) in [("history", name), ("why", message), ("note", &note), ("cause", cause)] {
        if !text.is_empty() {
            value[key] = json!(text);
        }
    }
    add_details(&mut value, result);
    (value, verdict.exit_code())
}

/// Describes how many answers were checked and ignored.
fn answers(result: &Checked) -> String {
    let is_stopped = matches!(result.looked.told, HistoryVerdict::Inconclusive { .. });
    let verb = if is_stopped { "to check" } else { "checked" };
    let mut parts = format!("{} {verb}", count(result.answers.checked as u64));
    for (reason, number) in &result.answers.unchecked {
        parts += &format!("; {} ignored: {reason}", quantity(*number as u64, "answer"));
    }
    if result.answers.unchecked.is_empty() { parts + ", none ignored" } else { parts }
}

/// Prints the context of a violation.
fn explain(page: &mut Page, analysis: &HistoryReport) {
    let HistoryVerdict::Violated {
        operation,
        own: key_ops,
        placed: linearized,
        situations: candidates,
        others,
        undecided,
        key,
    } = &analysis.told
    else {
        return;
    };
    let locations = LocationFormatter::new(analysis);
    page.list("could be", &states(candidates), " · ");
    if let Some(hint) = hint(analysis.object, &analysis.operations[*operation], candidates) {
        page.row("perhaps", &hint);
    }
    page.list("besides", &other_keys(*others, *undecided), "; ");
    let window = Window::around(analysis, *operation, key_ops, linearized);
    page.gap();
    page.block(&window.diagram);
    page.gap();
    let of_key = key_suffix(key.as_deref());
    if window.linearized.is_empty() {
        page.line(&format!("Nothing{of_key} must be linearized before it."));
    } else {
        let all = if window.linearized.len() == linearized.len() {
            format!("The longest linearization{of_key} before it:")
        } else {
            format!(
                "{} can be linearized before it{of_key}. The last of them, in this order:",
                count(linearized.len() as u64)
            )
        };
        page.line(&all);
        for (index, number) in window.linearized.iter().enumerate() {
            let op = &analysis.operations[*number];
            let operation = describe(op);
            let position = locations.format(op);
            page.line(&format!(
                "  [{}] process {}: {operation} ({position})",
                index + 1,
                op.process
            ));
        }
    }
    if window.omitted > 0 {
        let omitted = quantity(window.omitted as u64, "other operation");
        page.line(&format!("Not drawn: {omitted} open at that time."));
    }
}

/// Counts the other keys that are violated or undecided.
fn other_keys(violated: usize, undecided: usize) -> Vec<String> {
    let verb = |number, singular, plural| if number == 1 { singular } else { plural };
    let violated = (violated > 0).then(|| {
        let keys = quantity(violated as u64, "other key");
        format!("{keys} {} violated, too", verb(violated, "is", "are"))
    });
    let undecided = (undecided > 0).then(|| {
        let keys = quantity(undecided as u64, "key");
        format!("{keys} {} not decided", verb(undecided, "was", "were"))
    });
    violated.into_iter().chain(undecided).collect()
}

/// Explains a vacuous verdict, given the number of completed operations.
fn vacuous_reason(result: &Checked, completed: usize) -> &'static str {
    match completed {
        _ if !result.answers.unchecked.is_empty() => {
            "every answer was ignored, so none can be wrong"
        }
        0 if result.looked.failed > 0
            || result.looked.operations.iter().any(|op| op.ended.is_some()) =>
        {
            "every operation failed or has an unknown outcome, so none can be wrong"
        }
        0 => "no operation has ended, so none can be wrong",
        _ => "nothing was read, so nothing can be wrong",
    }
}

fn key_suffix(key: Option<&str>) -> String {
    key.map(|key| format!(" of key {key}")).unwrap_or_default()
}

fn describe(op: &Operation) -> String {
    match &op.answered {
        Some(response) if is_informative(response) => format!("{} → {response}", op.asked),
        Some(_) | None => op.asked.clone(),
    }
}

/// Returns whether a response is more than an acknowledgement.
fn is_informative(response: &str) -> bool {
    !["written", "swapped", "granted", "released", "enqueued", "done"].contains(&response)
}

fn describe_violation(
    analysis: &HistoryReport,
    locations: &LocationFormatter,
    operation: usize,
    key: Option<&str>,
    candidates: &[PossibleState],
) -> String {
    let op = &analysis.operations[operation];
    let possible = describe_valid_answers(candidates);
    let invocation = &op.asked;
    let response = op.answered.as_deref().unwrap_or_default();
    let process = &op.process;
    let key = key_suffix(key);
    let position = locations.format(op);
    format!(
        "process {process}: {invocation}{key} → {response} ({position}) cannot be linearized: {possible}"
    )
}

/// Suggests a recording convention that could explain an invalid response.
fn hint(object: Object, op: &Operation, candidates: &[PossibleState]) -> Option<String> {
    let response = op.answered.as_deref()?;
    if response == "nil" && op.asked == "read" {
        let advice =
            "if your clients write nil for a read with an unknown result: --nil-is-unknown";
        return Some(advice.to_string());
    }
    if ["0", "\"\""].contains(&response) && candidates.iter().any(|other| other.answer == "nil") {
        return match object {
            Object::Register | Object::KeyValue | Object::VersionedRegister => Some(format!(
                "if your clients read {response} where nothing was written: --initial '{response}'"
            )),
            Object::Queue | Object::UnorderedQueue => Some(format!(
                "if {response} means that the queue was empty: record that dequeue as null or with \
                 \"found\": false"
            )),
            Object::Lock | Object::Mutex | Object::Counter | Object::Set | Object::Bank => None,
        };
    }
    let normalize = |text: &str| {
        let text = text.trim_matches('"');
        text.strip_suffix(".0").unwrap_or(text).to_string()
    };
    // Different sets may be abbreviated to the same text.
    let similar = candidates.iter().find(|other| {
        other.answer != response && normalize(&other.answer) == normalize(response)
    })?;
    let other = &similar.answer;
    Some(format!("{other} and {response} are one value to your clients: write both the same way"))
}

/// Lists the first few states that the object could be in.
fn states(candidates: &[PossibleState]) -> Vec<String> {
    const MAX_SHOWN: usize = 8;
    let mut states: Vec<String> = candidates.iter().map(|op| op.state.clone()).collect();
    states.dedup();
    let more = states.len().saturating_sub(MAX_SHOWN);
    states.truncate(MAX_SHOWN);
    if more > 0 {
        states.push(format!("{} more", count(more as u64)));
    }
    states
}

fn describe_extent(result: &Checked) -> String {
    let analysis = &result.looked;
    let mut parts = quantity(result.operations as u64, "operation");
    parts.push_str(&format!(" of {}", quantity(analysis.processes as u64, "process")));
    if let Some(keys) = analysis.keys {
        parts.push_str(&format!(" on {}", quantity(keys as u64, "key")));
    }
    if analysis.unknown > 0 {
        parts.push_str(&format!(", {} of unknown outcome", count(analysis.unknown as u64)));
    }
    if analysis.failed > 0 {
        parts.push_str(&format!(", {} failed without effect", count(analysis.failed as u64)));
    }
    if analysis.skipped > 0 {
        parts.push_str(&format!("; {} skipped", quantity(analysis.skipped as u64, "other event")));
    }
    format!("{parts}; {} visited", quantity(analysis.states, "state"))
}

/// Returns a process as JSON: its number or its name.
pub(super) fn process_json(process: &Process) -> Value {
    match process {
        Process::Number(number) => json!(number),
        Process::Name(name) => json!(name),
    }
}

/// Formats positions in the input: by line, with columns if operations share a line.
struct LocationFormatter {
    columns: bool,
}

impl LocationFormatter {
    fn new(analysis: &HistoryReport) -> LocationFormatter {
        // The dequeues of a drain share one position.
        let share_line = |pair: &[Operation]| {
            pair[0].begun.line == pair[1].begun.line && pair[0].begun != pair[1].begun
        };
        LocationFormatter { columns: analysis.operations.windows(2).any(share_line) }
    }

    fn format(&self, op: &Operation) -> String {
        let position = |position: splitbrain_histories::Position| {
            if self.columns {
                format!("{}:{}", position.line, position.column)
            } else {
                position.line.to_string()
            }
        };
        match op.ended {
            // The invocation and the response are one record.
            Some(completed) if completed == op.begun => format!("line {}", position(completed)),
            Some(completed) => format!("lines {} and {}", position(op.begun), position(completed)),
            None => format!("line {}, never completed", position(op.begun)),
        }
    }
}

/// A picture of the operations around one that cannot be linearized.
struct Window {
    diagram: String,
    /// The drawn operations that were linearized, in linearization order.
    linearized: Vec<usize>,
    /// The number of concurrent operations that are not drawn.
    omitted: usize,
}

impl Window {
    fn around(
        analysis: &HistoryReport,
        operation: usize,
        key_ops: &[usize],
        linearized: &[usize],
    ) -> Window {
        let end = analysis.operations[operation].to.unwrap_or(usize::MAX);
        let all = &analysis.operations;
        let open: Vec<usize> = key_ops
            .iter()
            .copied()
            .filter(|&index| index != operation && !all[index].failed && all[index].from < end)
            .filter(|&index| all[index].to.is_none_or(|to| to > end))
            .collect();
        let (completing, unfinished): (Vec<usize>, Vec<usize>) =
            open.iter().partition(|&&index| all[index].to.is_some());
        let last: Vec<usize> = linearized.iter().rev().copied().collect();
        // By priority: concurrent operations, the last ones linearized, and then the rest.
        let (few, rest) = completing.split_at(completing.len().min(3));
        let candidates =
            few.iter().chain(last.iter().take(6)).chain(rest).chain(unfinished.iter().rev());
        let mut chosen = vec![operation];
        let mut diagram = draw(analysis, operation, &chosen, linearized, end);
        for &candidate in candidates {
            if chosen.contains(&candidate) || chosen.len() == MAX_OPERATIONS {
                continue;
            }
            chosen.push(candidate);
            let wider = draw(analysis, operation, &chosen, linearized, end);
            if wider.lines().any(|line| columns::width(line) > MAX_WIDTH) {
                chosen.pop();
                break;
            }
            diagram = wider;
        }
        let visible = linearized.iter().copied().filter(|index| chosen.contains(index)).collect();
        let omitted = open.iter().filter(|index| !chosen.contains(index)).count();
        Window { diagram, linearized: visible, omitted }
    }
}

fn draw(
    analysis: &HistoryReport,
    operation: usize,
    chosen: &[usize],
    linearized: &[usize],
    end: usize,
) -> String {
    const MAX_TEXT_LEN: usize = 28;
    let order: Vec<usize> =
        linearized.iter().copied().filter(|index| chosen.contains(index)).collect();
    let bars = chosen.iter().map(|&index| {
        let op = &analysis.operations[index];
        let mark = match order.iter().position(|other| *other == index) {
            Some(position) => format!("[{}] ", position + 1),
            None if index == operation => "✗ ".to_string(),
            None => String::new(),
        };
        let text = columns::folded(&format!("{mark}{}", describe(op)), MAX_TEXT_LEN);
        let to = op.to.filter(|to| *to <= end);
        Bar { process: op.process.clone(), from: op.from, to, unknown: op.to.is_none(), text }
    });
    render(&bars.collect::<Vec<_>>())
}

/// Adds the counts and the witness to the JSON report.
fn add_details(value: &mut Value, result: &Checked) {
    let analysis = &result.looked;
    let op = |number: usize| {
        let op = &analysis.operations[number];
        let process = process_json(&op.process);
        json!({
            "process": process, "asked": op.asked, "answered": op.answered,
            "line": op.begun.line, "column": op.begun.column,
            "ended_line": op.ended.map(|position| position.line),
        })
    };
    let unchecked = &result.answers.unchecked;
    value["object"] = json!(analysis.object.name());
    value["keys"] = json!(analysis.keys);
    value["states"] = json!(analysis.states);
    for (key, number) in [
        ("operations", result.operations),
        ("processes", analysis.processes),
        ("unknown", analysis.unknown),
        ("failed", analysis.failed),
        ("skipped", analysis.skipped),
        ("answers_checked", result.answers.checked),
        ("answers_ignored", unchecked.values().sum()),
    ] {
        value[key] = json!(number);
    }
    let reasons = unchecked
        .iter()
        .map(|(reason, answers)| json!({ "reason": reason.to_string(), "answers": answers }));
    value["ignored"] = reasons.collect();
    match &analysis.told {
        HistoryVerdict::Holds | HistoryVerdict::Vacuous { .. } => {}
        HistoryVerdict::Inconclusive { reached, key } => {
            value["key"] = json!(key);
            value["reached"] = op(*reached);
        }
        HistoryVerdict::Violated {
            operation,
            key,
            own: key_ops,
            placed: linearized,
            situations: candidates,
            others,
            undecided,
        } => {
            let window = Window::around(analysis, *operation, key_ops, linearized);
            value["key"] = json!(key);
            value["unplaceable"] = op(*operation);
            value["placed"] = linearized.iter().map(|&number| op(number)).collect();
            value["could_be"] = candidates
                .iter()
                .map(|op| json!({ "state": op.state, "answer": op.answer }))
                .collect();
            value["other_keys_violated"] = json!(others);
            value["keys_not_decided"] = json!(undecided);
            value["picture"] = json!(window.diagram);
            if let Some(hint) = hint(analysis.object, &analysis.operations[*operation], candidates)
            {
                value["perhaps"] = json!(hint);
            }
        }
    }
}
