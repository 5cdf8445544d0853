//! The report of `linearize`.

use serde_json::{Value, json};
use splitbrain::{Evidence, Omission, Verdict, Violation};
use splitbrain_histories::objects::{Checked, Looked, Object, Operation, Situation, Told};
use splitbrain_histories::record::Process;

use super::timeline::{Bar, picture};
use super::{Mood, Page, count, of};

/// The maximum width of the picture.
const WIDEST: usize = 96;
/// The maximum number of operations in the picture.
const MOST: usize = 10;

/// Prints the headline of a verdict, and returns the verdict and its exit code as JSON.
pub(crate) fn heading(page: &mut Page, subject: &str, verdict: &Verdict) -> Value {
    let (mood, sign, word) = match verdict {
        Verdict::Holds { .. } => (Mood::Good, "✓", "holds"),
        Verdict::Violated { .. } => (Mood::Bad, "✗", "violated"),
        Verdict::Inconclusive { .. } => (Mood::Unsure, "?", "inconclusive"),
        Verdict::Vacuous { .. } => (Mood::Unsure, "∅", "vacuous"),
    };
    page.headline(mood, &format!("{sign} {subject}: {word}"));
    json!({ "verdict": word, "exit_code": verdict.exit_code() })
}

/// Collects what a check found and left out. `limit` is what ended the search early.
fn evidence(checked: &Checked, limit: &str) -> Evidence {
    let looked = &checked.looked;
    let places = Places::of(looked);
    let mut evidence = Evidence { covered: covered(checked), ..Evidence::default() };
    match &looked.told {
        Told::Holds => {}
        Told::Violated { operation, key, situations, .. } => {
            let reason = broken(looked, &places, *operation, key.as_deref(), situations);
            evidence.violation = Some(Violation { invariant: "linearizable".to_string(), reason });
        }
        Told::Inconclusive { reached, key } => {
            let (key, one) = (of_key(key.as_deref()), &looked.operations[*reached]);
            evidence.omitted.push(Omission::Stopped(format!(
                "{limit}, while linearizing {} by process {}{key} ({})",
                describe(one),
                one.process,
                places.of_operation(one)
            )));
        }
        Told::Vacuous { ended } => evidence.unreached.push(vacuous(checked, *ended).to_string()),
    }
    evidence.omitted.extend(checked.ambiguity.clone().map(Omission::Unchecked));
    evidence
}

/// Prints the result of a check, and returns it as JSON with its exit code. `limit` is what ended the
/// search early.
pub(crate) fn report(page: &mut Page, name: &str, checked: &Checked, limit: &str) -> (Value, u8) {
    let (looked, evidence) = (&checked.looked, evidence(checked, limit));
    let verdict = evidence.verdict();
    let subject = format!("{name}, as a {}, linearizable", looked.object.words());
    let mut value = heading(page, &subject, &verdict);
    let (why, end) = match &verdict {
        Verdict::Holds { .. } => {
            (String::new(), ": every completed operation has a linearization point")
        }
        Verdict::Violated { reason, .. } => {
            page.row("violated", reason);
            (String::new(), "")
        }
        Verdict::Inconclusive { why, .. } => (why.clone(), ""),
        Verdict::Vacuous { missing } => (missing.join("; "), ""),
    };
    let (note, cause) = (checked.notes.join("; "), checked.cause.as_deref().unwrap_or_default());
    page.row("cause", cause);
    page.row("why", &why);
    page.row("covered", &format!("{}{end}", evidence.covered));
    page.row("answers", &answers(checked));
    page.row("note", &note);
    explain(page, looked);
    let why = if matches!(looked.told, Told::Inconclusive { .. }) { limit } else { &why };
    for (key, text) in [("history", name), ("why", why), ("note", &note), ("cause", cause)] {
        if !text.is_empty() {
            value[key] = json!(text);
        }
    }
    add_details(&mut value, checked);
    (value, verdict.exit_code())
}

/// Describes how many answers were checked and ignored.
fn answers(checked: &Checked) -> String {
    let is_stopped = matches!(checked.looked.told, Told::Inconclusive { .. });
    let verb = if is_stopped { "to check" } else { "checked" };
    let mut parts = format!("{} {verb}", count(checked.answers.checked as u64));
    for (reason, number) in &checked.answers.unchecked {
        parts += &format!("; {} ignored: {reason}", of(*number as u64, "answer"));
    }
    if checked.answers.unchecked.is_empty() { parts + ", none ignored" } else { parts }
}

/// Prints the context of a violation.
fn explain(page: &mut Page, looked: &Looked) {
    let Told::Violated { operation, own, placed, situations, others, undecided, key } =
        &looked.told
    else {
        return;
    };
    let places = Places::of(looked);
    page.list("could be", &states(situations), " · ");
    if let Some(hint) = hint(looked.object, &looked.operations[*operation], situations) {
        page.row("perhaps", &hint);
    }
    page.list("besides", &besides(*others, *undecided), "; ");
    let window = Window::around(looked, *operation, own, placed);
    page.gap();
    page.block(&window.drawn);
    page.gap();
    let of_key = of_key(key.as_deref());
    if window.placed.is_empty() {
        page.line(&format!("Nothing{of_key} must be linearized before it."));
    } else {
        let all = match window.placed.len() == placed.len() {
            true => format!("The longest linearization before it{of_key}:"),
            false => format!(
                "{} can be linearized before it{of_key}. The last of them, in this order:",
                count(placed.len() as u64)
            ),
        };
        page.line(&all);
        for (at, number) in window.placed.iter().enumerate() {
            let one = &looked.operations[*number];
            let (operation, place) = (describe(one), places.of_operation(one));
            page.line(&format!("  [{}] process {}: {operation} ({place})", at + 1, one.process));
        }
    }
    if window.left_out > 0 {
        let left = of(window.left_out as u64, "other operation");
        page.line(&format!("Not drawn: {left} open at that time."));
    }
}

/// Counts the other keys that are violated or undecided.
fn besides(violated: usize, undecided: usize) -> Vec<String> {
    let are = |number, one, more| if number == 1 { one } else { more };
    let violated = (violated > 0).then(|| {
        let keys = of(violated as u64, "other key");
        format!("{keys} {} violated, too", are(violated, "is", "are"))
    });
    let undecided = (undecided > 0).then(|| {
        let keys = of(undecided as u64, "key");
        format!("{keys} {} not decided", are(undecided, "was", "were"))
    });
    violated.into_iter().chain(undecided).collect()
}

/// Explains a vacuous verdict, given the number of completed operations.
fn vacuous(checked: &Checked, ended: usize) -> &'static str {
    match ended {
        _ if !checked.answers.unchecked.is_empty() => {
            "every answer was ignored, so none can be wrong"
        }
        0 if checked.looked.failed > 0
            || checked.looked.operations.iter().any(|it| it.ended.is_some()) =>
        {
            "every operation failed or has an unknown outcome, so none can be wrong"
        }
        0 => "no operation has ended, so none can be wrong",
        _ => "nothing was read, so nothing can be wrong",
    }
}

fn of_key(key: Option<&str>) -> String {
    key.map(|key| format!(" of key {key}")).unwrap_or_default()
}

fn describe(one: &Operation) -> String {
    match &one.answered {
        Some(answer) if is_informative(answer) => format!("{} → {answer}", one.asked),
        Some(_) | None => one.asked.clone(),
    }
}

/// Returns whether a response is more than an acknowledgement.
fn is_informative(answer: &str) -> bool {
    !["written", "swapped", "granted", "released", "enqueued", "done"].contains(&answer)
}

fn broken(
    looked: &Looked,
    places: &Places,
    operation: usize,
    key: Option<&str>,
    situations: &[Situation],
) -> String {
    const SHOWN: usize = 6;
    let one = &looked.operations[operation];
    let mut answers: Vec<&str> = situations.iter().map(|one| one.answer.as_str()).collect();
    answers.sort_unstable();
    answers.dedup();
    let more = answers.len().saturating_sub(SHOWN);
    answers.truncate(SHOWN);
    let possible = match answers.as_slice() {
        // Other responses may be valid too: the search does not always list every state.
        [one] => format!("{one} would be valid"),
        answers if more > 0 => {
            format!("{} or {} more would be valid", answers.join(", "), count(more as u64))
        }
        [first @ .., last] => format!("{} or {last} would be valid", first.join(", ")),
        [] => "no answer would be valid".to_string(),
    };
    let asked = &one.asked;
    let answer = one.answered.as_deref().unwrap_or_default();
    let (process, key, place) = (&one.process, of_key(key), places.of_operation(one));
    format!("process {process}: {asked}{key} → {answer} ({place}) cannot be linearized: {possible}")
}

/// Suggests a recording convention that could explain an invalid response.
fn hint(object: Object, one: &Operation, situations: &[Situation]) -> Option<String> {
    let answer = one.answered.as_deref()?;
    if answer == "nil" && one.asked == "read" {
        let how = "if your clients write nil for a read with an unknown result: --nil-is-unknown";
        return Some(how.to_string());
    }
    if ["0", "\"\""].contains(&answer) && situations.iter().any(|other| other.answer == "nil") {
        return match object {
            Object::Register | Object::KeyValue | Object::VersionedRegister => Some(format!(
                "if your clients read {answer} where nothing was written: --initial '{answer}'"
            )),
            Object::Queue | Object::UnorderedQueue => Some(format!(
                "if {answer} means that the queue was empty: record that dequeue as null or with \
                 \"found\": false"
            )),
            Object::Lock | Object::Mutex | Object::Counter | Object::Set | Object::Bank => None,
        };
    }
    let bare = |text: &str| {
        let text = text.trim_matches('"');
        text.strip_suffix(".0").unwrap_or(text).to_string()
    };
    // Different sets may be abbreviated to the same text.
    let alike =
        situations.iter().find(|it| it.answer != answer && bare(&it.answer) == bare(answer))?;
    let other = &alike.answer;
    Some(format!("{other} and {answer} are one value to your clients: write both the same way"))
}

/// Lists the first few states that the object could be in.
fn states(situations: &[Situation]) -> Vec<String> {
    const SHOWN: usize = 8;
    let mut states: Vec<String> = situations.iter().map(|one| one.state.clone()).collect();
    states.dedup();
    let more = states.len().saturating_sub(SHOWN);
    states.truncate(SHOWN);
    if more > 0 {
        states.push(format!("{} more", count(more as u64)));
    }
    states
}

fn covered(checked: &Checked) -> String {
    let looked = &checked.looked;
    let mut parts = of(checked.operations as u64, "operation");
    parts.push_str(&format!(" of {}", many(looked.processes as u64, "process", "processes")));
    if let Some(keys) = looked.keys {
        parts.push_str(&format!(" on {}", of(keys as u64, "key")));
    }
    if looked.unknown > 0 {
        parts.push_str(&format!(", {} of unknown outcome", count(looked.unknown as u64)));
    }
    if looked.failed > 0 {
        parts.push_str(&format!(", {} failed without effect", count(looked.failed as u64)));
    }
    if looked.skipped > 0 {
        parts.push_str(&format!("; {} skipped", of(looked.skipped as u64, "other event")));
    }
    format!("{parts}; {} visited", of(looked.states, "state"))
}

pub(super) fn many(number: u64, one: &str, more: &str) -> String {
    match number {
        1 => format!("1 {one}"),
        _ => format!("{} {more}", count(number)),
    }
}

/// Formats positions in the input: by line, with columns if operations share a line.
struct Places {
    columns: bool,
}

impl Places {
    fn of(looked: &Looked) -> Places {
        // The dequeues of a drain share one position.
        let share_line = |two: &[Operation]| {
            two[0].begun.line == two[1].begun.line && two[0].begun != two[1].begun
        };
        Places { columns: looked.operations.windows(2).any(share_line) }
    }

    fn of_operation(&self, one: &Operation) -> String {
        let place = |place: splitbrain_histories::Place| match self.columns {
            true => format!("{}:{}", place.line, place.column),
            false => place.line.to_string(),
        };
        match one.ended {
            // The invocation and the response are one record.
            Some(ended) if ended == one.begun => format!("line {}", place(ended)),
            Some(ended) => format!("lines {} and {}", place(one.begun), place(ended)),
            None => format!("line {}, never completed", place(one.begun)),
        }
    }
}

/// A picture of the operations around one that cannot be linearized.
struct Window {
    drawn: String,
    /// The drawn operations that were linearized, in linearization order.
    placed: Vec<usize>,
    /// The number of concurrent operations that are not drawn.
    left_out: usize,
}

impl Window {
    fn around(looked: &Looked, operation: usize, own: &[usize], placed: &[usize]) -> Window {
        let end = looked.operations[operation].to.unwrap_or(usize::MAX);
        let all = &looked.operations;
        let open: Vec<usize> = own
            .iter()
            .copied()
            .filter(|&at| at != operation && !all[at].failed && all[at].from < end)
            .filter(|&at| all[at].to.is_none_or(|to| to > end))
            .collect();
        let (ends, never): (Vec<usize>, Vec<usize>) =
            open.iter().partition(|&&at| all[at].to.is_some());
        let last: Vec<usize> = placed.iter().rev().copied().collect();
        // By priority: concurrent operations, the last ones linearized, and then the rest.
        let (few, rest) = ends.split_at(ends.len().min(3));
        let wishes = few.iter().chain(last.iter().take(6)).chain(rest).chain(never.iter().rev());
        let mut chosen = vec![operation];
        let mut drawn = draw(looked, operation, &chosen, placed, end);
        for &wish in wishes {
            if chosen.contains(&wish) || chosen.len() == MOST {
                continue;
            }
            chosen.push(wish);
            let wider = draw(looked, operation, &chosen, placed, end);
            if wider.lines().any(|line| line.chars().count() > WIDEST) {
                chosen.pop();
                break;
            }
            drawn = wider;
        }
        let of_window = placed.iter().copied().filter(|at| chosen.contains(at)).collect();
        let left_out = open.iter().filter(|at| !chosen.contains(at)).count();
        Window { drawn, placed: of_window, left_out }
    }
}

fn draw(
    looked: &Looked,
    operation: usize,
    chosen: &[usize],
    placed: &[usize],
    end: usize,
) -> String {
    const LONGEST: usize = 28;
    let order: Vec<usize> = placed.iter().copied().filter(|at| chosen.contains(at)).collect();
    let bars = chosen.iter().map(|&at| {
        let one = &looked.operations[at];
        let mark = match order.iter().position(|other| *other == at) {
            Some(place) => format!("[{}] ", place + 1),
            None if at == operation => "✗ ".to_string(),
            None => String::new(),
        };
        let mut text = format!("{mark}{}", describe(one));
        if text.chars().count() > LONGEST {
            text = text.chars().take(LONGEST - 1).chain(['…']).collect();
        }
        let to = one.to.filter(|to| *to <= end);
        Bar { lane: one.process.clone(), from: one.from, to, unknown: one.to.is_none(), text }
    });
    picture(&bars.collect::<Vec<_>>())
}

/// Adds the counts and the witness to the JSON report.
fn add_details(value: &mut Value, checked: &Checked) {
    let looked = &checked.looked;
    let one = |number: usize| {
        let one = &looked.operations[number];
        let process = match &one.process {
            Process::Number(number) => json!(number),
            Process::Name(name) => json!(name),
        };
        json!({
            "process": process, "asked": one.asked, "answered": one.answered,
            "line": one.begun.line, "column": one.begun.column,
            "ended_line": one.ended.map(|place| place.line),
        })
    };
    let unchecked = &checked.answers.unchecked;
    value["object"] = json!(looked.object.name());
    value["keys"] = json!(looked.keys);
    value["states"] = json!(looked.states);
    for (key, number) in [
        ("operations", checked.operations),
        ("processes", looked.processes),
        ("unknown", looked.unknown),
        ("failed", looked.failed),
        ("skipped", looked.skipped),
        ("answers_checked", checked.answers.checked),
        ("answers_ignored", unchecked.values().sum()),
    ] {
        value[key] = json!(number);
    }
    let reasons = unchecked
        .iter()
        .map(|(why, answers)| json!({ "reason": why.to_string(), "answers": answers }));
    value["ignored"] = reasons.collect();
    match &looked.told {
        Told::Holds | Told::Vacuous { .. } => {}
        Told::Inconclusive { reached, key } => {
            value["key"] = json!(key);
            value["reached"] = one(*reached);
        }
        Told::Violated { operation, key, own, placed, situations, others, undecided } => {
            let window = Window::around(looked, *operation, own, placed);
            value["key"] = json!(key);
            value["unplaceable"] = one(*operation);
            value["placed"] = placed.iter().map(|&number| one(number)).collect();
            value["could_be"] = situations
                .iter()
                .map(|one| json!({ "state": one.state, "answer": one.answer }))
                .collect();
            value["other_keys_violated"] = json!(others);
            value["keys_not_decided"] = json!(undecided);
            value["picture"] = json!(window.drawn);
            if let Some(hint) = hint(looked.object, &looked.operations[*operation], situations) {
                value["perhaps"] = json!(hint);
            }
        }
    }
}
