//! Checks the text of a history from start to end, and tries the other plausible readings of it.

use std::borrow::Cow;
use std::mem::discriminant;

use super::cause::likely_cause;
use super::kinds::reads_nil;
use super::report::{Answers, HistoryReport, HistoryVerdict, check_and_count};
use super::{Object, has_keys_before_versions};
use crate::ParseError;
use crate::calls::{Call, Calls};
use crate::datum::Datum;
use crate::function::Function;
use crate::intervals::OkUsage;
use crate::record::{Dialect, OkFalse, Records};

/// How to read a history. Each field is a flag of `splitbrain linearize`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The object. By default it is inferred from the operations.
    pub object: Option<Object>,
    /// The initial value of a register, a counter or a bank.
    pub initial: Option<Datum>,
    /// Whether a read of nil carries no information.
    pub nil_is_unknown: bool,
    /// Whether to sort the events by `index`, or else by `time`.
    pub sort: bool,
    /// What `"ok": false` means. By default a cas, an acquire or a release was refused, and any
    /// other operation has an unknown outcome.
    pub ok_false: Option<OkFalse>,
    /// Whether a cas, an acquire, a release or a dequeue that failed without an error was refused.
    pub fail_is_refusal: bool,
    /// The names of the operations 0, 1, and so on, if the history numbers them.
    pub op_names: Vec<String>,
}

/// The result of [`check`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Checked {
    /// The operations, and the result of the search.
    pub looked: HistoryReport,
    /// How many answers were checked and ignored.
    pub answers: Answers,
    /// The number of operations, where a drain counts once for each value that it returned.
    pub operations: usize,
    /// Why the history must not pass although the search found an order: an equally plausible
    /// reading of the file is not linearizable. Names the flag that decides.
    pub ambiguity: Option<String>,
    /// What probably caused a violation: a lost element, or a value that no write explains.
    pub cause: Option<String>,
    /// What else a user should know, including other readings with another result.
    pub notes: Vec<String>,
}

/// Reads a history and checks it for linearizability.
///
/// `should_continue` is called often, with `None` while the history is read and with the number of
/// visited states during the search. If it returns `false`, the result is `None` in the first case
/// and [`HistoryVerdict::Inconclusive`] in the second.
///
/// # Errors
/// The text is not a history of the object.
pub fn check(
    text: &str,
    options: &Options,
    should_continue: &mut dyn FnMut(Option<u64>) -> bool,
) -> Result<Option<Checked>, ParseError> {
    check_text(Cow::Borrowed(text), options, should_continue)
}

/// Like [`check`], but frees the text before the search if no other reading can need it.
///
/// # Errors
/// The text is not a history of the object.
pub fn check_owned(
    text: String,
    options: &Options,
    should_continue: &mut dyn FnMut(Option<u64>) -> bool,
) -> Result<Option<Checked>, ParseError> {
    check_text(Cow::Owned(text), options, should_continue)
}

fn check_text(
    mut text: Cow<'_, str>,
    options: &Options,
    should_continue: &mut dyn FnMut(Option<u64>) -> bool,
) -> Result<Option<Checked>, ParseError> {
    let Some((mut checked, interpretations)) =
        ParseError::or_stopped(check_as(&mut text, options, should_continue))?
    else {
        return Ok(None);
    };
    for Interpretation { options, condition, flag, blocks_pass } in interpretations {
        let result = check_as(&mut Cow::Borrowed(&text), &options, should_continue);
        // An error means that the file cannot be read in that way.
        let Ok(other) = ParseError::or_stopped(result) else { continue };
        let verdict = match other.map(|(other, _)| other.looked.told) {
            Some(same) if discriminant(&same) == discriminant(&checked.looked.told) => continue,
            Some(HistoryVerdict::Vacuous { .. }) => continue,
            Some(HistoryVerdict::Holds) => "holds",
            Some(HistoryVerdict::Violated { .. }) => "is violated",
            Some(HistoryVerdict::Inconclusive { .. }) | None => "was not decided",
        };
        let note = format!("{condition} it {verdict}; if that is what it is: {flag}");
        if blocks_pass && checked.looked.told == HistoryVerdict::Holds {
            checked.ambiguity = Some(format!("{note}; otherwise: --ok-false unknown"));
        } else {
            checked.notes.push(note)
        }
    }
    Ok(Some(checked))
}

/// Another way to read a file.
struct Interpretation {
    options: Options,
    /// Describes it at the start of a sentence.
    condition: String,
    flag: String,
    /// Whether it is as plausible as the default reading, so that the history must pass in both.
    blocks_pass: bool,
}

/// Checks one reading of a history. Also returns the readings that could have another result.
fn check_as(
    text: &mut Cow<'_, str>,
    options: &Options,
    should_continue: &mut dyn FnMut(Option<u64>) -> bool,
) -> Result<(Checked, Vec<Interpretation>), ParseError> {
    let dialect = Dialect {
        ok_false: options.ok_false,
        fail_is_refusal: options.fail_is_refusal,
        op_names: options.op_names.clone(),
        prefers_client: false,
    };
    let mut records = Records::read_operations(text, dialect, &mut || should_continue(None))?;
    let skew = if options.sort { records.sort().map(|()| None) } else { records.in_order() }?;
    let mut notes: Vec<String> = skew.into_iter().chain(records.notes()).collect();
    let errors = records.errors();
    let zero = records.zero.take();
    let unanswered = records.unanswered();
    let usage = records.ok_usage;
    let may_sort = !options.sort && records.depends_on_sorting();
    let object = options.object.map_or_else(|| Object::of(&records), Ok)?;
    let has_alternative = options.object.is_none() && object.alternative().is_some();
    let zero = zero.filter(|_| {
        matches!(object, Object::Register | Object::KeyValue) && options.initial.is_none()
    });
    let needs_text =
        may_sort || has_alternative || usage.on_conditional || usage.on_completed || usage.on_fetch;
    if object == Object::Lock {
        records.check_holders()?;
    }
    if !needs_text && zero.is_none() {
        *text = Cow::Borrowed("");
    }
    let keyed = match (object, options.object) {
        (Object::VersionedRegister, _) => {
            let has_field = records.records.iter().any(|record| record.key.is_some());
            Some(has_field || has_keys_before_versions(&records))
        }
        (_, Some(Object::Register)) => Some(false),
        (_, Some(Object::KeyValue)) => Some(true),
        _ => None,
    };
    let mut calls = Calls::of(records, keyed)?;
    // A store that returns or stores nil has no need for another way to say "missing".
    let mut zero = zero.filter(|_| !calls.calls.iter().any(uses_nil));
    // If the zero value is also written, a read of it may be stale, so it is only another reading.
    if let Some(zero) = zero.take_if(|zero| !calls.calls.iter().any(|call| writes(call, zero))) {
        notes.push(format!(
            "a missing key reads as {zero}, as Go writes it; otherwise: --initial nil"
        ));
        calls.absent = Some(zero);
    }
    if !needs_text && zero.is_none() {
        *text = Cow::Borrowed("");
    }
    let object = if object == Object::Register && calls.keyed { Object::KeyValue } else { object };
    let initial = options.initial.as_ref();
    let nil_is_unknown = options.nil_is_unknown;
    let has_default_counter = object == Object::Counter && initial.is_none() && !nil_is_unknown;
    if has_default_counter && let Some(read) = calls.calls.iter().find(|call| reads_nil(call)) {
        notes.push(format!(
            "the read of line {} returns nil, which is valid only before the counter's first update; \
             if nil means that a read has failed, use --nil-is-unknown",
            read.invoked_at.line
        ));
    }
    let (report, answers) =
        check_and_count(object, &calls, initial, nil_is_unknown, should_continue)?;
    notes.extend(unanswered.filter(|_| report.told == HistoryVerdict::Holds));
    notes.extend(errors.filter(|_| matches!(report.told, HistoryVerdict::Vacuous { .. })));
    let cause = match &report.told {
        HistoryVerdict::Violated { operation, own, .. } => {
            likely_cause(&calls, &report, *operation, own, true)
        }
        _ => None,
    };
    let ends = calls
        .calls
        .iter()
        .filter_map(|call| call.drain_step)
        .filter(|step| step.is_last && step.after > 0);
    let operations = calls.calls.len() - ends.count();
    if let (Some(zero), HistoryVerdict::Violated { .. }) = (&zero, &report.told)
        && calls.calls.iter().any(|call| call.function == Function::Delete)
    {
        notes.push(format!(
            "{zero} is also written, so it does not stand for a deleted key; record a read of a \
             missing key with \"found\": false"
        ));
    }
    let readings = interpretations(options, &report, usage, may_sort, zero);
    Ok((Checked { looked: report, answers, operations, ambiguity: None, cause, notes }, readings))
}

/// Returns whether a read returns nil, or a write or a cas has nil as an argument.
fn uses_nil(call: &Call) -> bool {
    match call.function {
        Function::Read => reads_nil(call),
        Function::Cas if call.value.pair().is_some_and(|(old, _)| *old == Datum::Nil) => true,
        _ => writes(call, &Datum::Nil),
    }
}

/// Returns whether a write or a cas tries to store `value`, whatever its outcome.
fn writes(call: &Call, value: &Datum) -> bool {
    match call.function {
        Function::Write => call.value == *value,
        Function::Cas => call.value.pair().is_some_and(|(_, new)| new == value),
        _ => false,
    }
}

/// Returns the other readings. `zero` is a written value that may also stand for a missing key.
fn interpretations(
    options: &Options,
    report: &HistoryReport,
    usage: OkUsage,
    may_sort: bool,
    zero: Option<Datum>,
) -> Vec<Interpretation> {
    let is_violated = match report.told {
        HistoryVerdict::Inconclusive { .. } => return Vec::new(),
        HistoryVerdict::Violated { .. } => true,
        HistoryVerdict::Holds | HistoryVerdict::Vacuous { .. } => false,
    };
    let mut interpretations = Vec::new();
    let mut add = |options, condition: &str, flag: &str, blocks_pass| {
        interpretations.push(Interpretation {
            options,
            condition: condition.into(),
            flag: flag.into(),
            blocks_pass,
        });
    };
    // A history of a queue is also one of an unordered queue.
    let may_differ = options.object.is_none() && (is_violated || report.object != Object::Queue);
    if let Some(object) = report.object.alternative().filter(|_| may_differ) {
        let other = Options { object: Some(object), ..options.clone() };
        add(other, &format!("as a {}", object.words()), &format!("--as {}", object.name()), false);
    }
    if may_sort && is_violated {
        let other = Options { sort: true, ..options.clone() };
        add(other, "with the events ordered by `time`", "--sort", false);
    }
    if let Some(zero) = zero {
        let condition = format!("with {zero} as the value of a missing key, as Go writes it,");
        let flag = if zero == Datum::Int(0) { "--initial 0" } else { r#"--initial '""'"# };
        add(Options { initial: Some(zero), ..options.clone() }, &condition, flag, false);
    }
    if options.ok_false.is_none() {
        let with = |meaning| Options { ok_false: Some(meaning), ..options.clone() };
        if is_violated && usage.on_conditional {
            let condition = "with `ok: false` as a failure and not a refusal";
            add(with(OkFalse::Failed), condition, "--ok-false failed", false);
        }
        if !is_violated && usage.on_completed && !usage.true_elsewhere {
            let condition = "with `ok` as a field that only a cas uses";
            add(with(OkFalse::Unused), condition, "--ok-false unused", true);
        }
        if !is_violated && usage.on_fetch {
            let condition = "with `ok: false` as a missing value";
            add(with(OkFalse::Missing), condition, "--ok-false missing", false);
        }
    }
    interpretations
}
