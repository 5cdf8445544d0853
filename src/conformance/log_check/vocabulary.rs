//! Distinguishes a log that does not use the model's vocabulary from a system that disobeys the
//! model.
//!
//! A line that names a kind or a field that the model lacks can match no run, whatever the system
//! did. It is an error in the input, not a violation.

use serde_json::{Value as Json, json};

use super::checker::LogChecker;
use super::explanation::Explanation;
use super::line::{LogLine, Verb};
use super::report::Mismatch;
use crate::conformance::fields::{self, Difference, abbreviate, normalize};
use crate::system::untyped::{AnyScenario, ValueRole};
use crate::util::names::choose_among;

/// The variants of the model's messages, timers and inputs, where those are enums.
pub(super) struct Vocabulary {
    messages: Option<Vec<String>>,
    timers: Option<Vec<String>>,
    inputs: Option<Vec<String>>,
}

impl Vocabulary {
    pub(super) fn new(scenario: &AnyScenario) -> Vocabulary {
        // Serde lists the variants of an enum when it is given an unknown one.
        let variants = |role, probe: &str| {
            let error = scenario.protocol.codec().read(role, probe).err()?.to_string();
            let listed = error.strip_prefix("unknown variant `?`")?.split('`');
            Some(listed.skip(1).step_by(2).map(str::to_string).collect::<Vec<_>>())
        };
        let timers = if scenario.node_ids().any(|node| scenario.is_byzantine_node(node)) {
            variants(ValueRole::Timer, r#"{"own":"?"}"#)
                .map(|own| [own, vec!["lie".to_string()]].concat())
        } else {
            variants(ValueRole::Timer, r#""?""#)
        };
        let [messages, inputs] =
            [ValueRole::Message, ValueRole::Input].map(|role| variants(role, r#""?""#));
        Vocabulary { messages, timers, inputs }
    }

    /// Returns what the values of a verb are called, and their variants.
    pub(super) fn variants(&self, verb: Verb) -> Option<(&'static str, &[String])> {
        let (noun, known) = match verb {
            Verb::Receive | Verb::Send => ("message", &self.messages),
            Verb::Timeout => ("timer", &self.timers),
            Verb::Input => ("input", &self.inputs),
            Verb::Lifecycle | Verb::Event => return None,
        };
        Some((noun, known.as_ref()?))
    }

    /// Returns an error message if a line names a message, timer or input that the model does not
    /// have.
    pub(super) fn check(&self, line: &LogLine) -> Result<(), String> {
        let Some((verb, (noun, known))) =
            line.verb.and_then(|verb| Some((verb, self.variants(verb)?)))
        else {
            return Ok(());
        };
        let name = line.value.as_str().unwrap_or(&line.kind);
        // `Debug` does not follow serde's renaming, and `none` may stand for an empty `Option`.
        let is_open = line.is_debug || ["", "none"].contains(&normalize(name).as_str());
        if is_open || known.iter().any(|variant| normalize(variant) == normalize(name)) {
            return Ok(());
        }
        let known: Vec<&str> = known.iter().map(String::as_str).collect();
        let hint = if known.is_empty() { "it has none".into() } else { choose_among(&known, name) };
        let name = crate::util::columns::folded(name, 80);
        Err(format!(
            "the model has no {noun} `{name}`; {hint}; or skip such lines (--ignore {}={name})",
            verb.name()
        ))
    }
}

impl LogChecker<'_> {
    /// Returns an error message if the line at which `run` stops is outside the model's vocabulary.
    pub(super) fn format_problem(
        &mut self,
        run: &Explanation,
        mismatch: &Mismatch,
        line: &LogLine,
    ) -> Option<String> {
        let nearest = mismatch.could.first()?;
        let state = &run.cursor(mismatch.node).node.state;
        let state_text = format!("{state:?}");
        let printed = format!("{state_text} {} {}", nearest.stimulus, nearest.compared);
        let summary = fields::summary(&self.scenario.protocol, state);
        // `Debug` prints the fields of a struct without quotes. A map that lacks a key is a real
        // difference.
        let is_field = |name: &String| {
            summary.contains_key(name)
                || name.starts_with(char::is_lowercase) && printed.contains(&format!(" {name}: "))
        };
        let field_error =
            nearest.differences.iter().find_map(|difference| match &difference.model {
                None if difference.fields.iter().any(is_field) => Some(unknown_field(difference)),
                None => None,
                Some(_) => {
                    // Other values may have a field of the same name and another type.
                    let context = if difference.field.starts_with("state.") {
                        &state_text
                    } else {
                        &nearest.compared
                    };
                    let expected = difference.mistyped?.expected(&difference.field, context)?;
                    Some(format!(
                        "{} is {}; expected {expected}",
                        difference.field, difference.system
                    ))
                }
            });
        field_error.or_else(|| match line.verb? {
            Verb::Input if nearest.step.is_none() => self.unreadable_input(line),
            Verb::Timeout => self.unreadable_timer(line).or_else(|| self.unknown_debug_kind(line)),
            Verb::Receive | Verb::Send if nearest.differences.is_empty() => {
                self.unknown_debug_kind(line)
            }
            Verb::Event => self.unknown_event(line),
            _ => None,
        })
    }

    fn unreadable_input(&mut self, line: &LogLine) -> Option<String> {
        let reason = self.parse_input(line).err()?;
        Some(format!(
            "it is not a complete input ({reason}), and no client of the scenario sends it; give \
             all its fields"
        ))
    }

    /// Rejects a kind that `Debug` printed, if the model has no variant of that name.
    fn unknown_debug_kind(&self, line: &LogLine) -> Option<String> {
        let (noun, known) = self.lines.reader.vocabulary.variants(line.verb?)?;
        let is_unknown = line.is_debug
            && !line.kind.is_empty()
            && known.iter().all(|variant| normalize(variant) != normalize(&line.kind));
        let known: Vec<&str> = known.iter().map(String::as_str).collect();
        is_unknown.then(|| {
            format!("the model has no {noun} `{}`; {}", line.kind, choose_among(&known, &line.kind))
        })
    }

    /// Rejects a plain value, such as a duration, that no variant of the model's timers can hold,
    /// and fields of a timer that has none.
    fn unreadable_timer(&self, line: &LogLine) -> Option<String> {
        let known = self.lines.reader.vocabulary.timers.as_ref()?;
        let files = self.scenario.protocol.codec();
        let is_timer = |timer: Json| files.read(ValueRole::Timer, &timer.to_string()).is_ok();
        if let Some((kind, Json::Object(fields))) = fields::split_wrapper(&line.value) {
            let name = known.iter().find(|variant| {
                normalize(variant) == normalize(kind) && is_timer(json!(variant))
            })?;
            let field = fields.keys().next()?;
            return Some(format!(
                "the timer `{name}` has no fields; leave out `{field}` (--ignore {field})"
            ));
        }
        let value = fields::scalar(&line.value).filter(|_| line.kind.is_empty())?;
        // Serde reads `{"name": null}` as a variant without fields.
        let holds = |name: &String| is_timer(json!({ name: line.value })) && !is_timer(json!(name));
        (!known.iter().any(holds)).then(|| {
            format!("the model has no timer {value}; name one, or skip such lines (--ignore timeout={value})")
        })
    }

    /// Rejects a sentence or a misspelling in place of an event. The events of a model cannot be
    /// listed, so any other name may be one that the model does not emit at this point.
    fn unknown_event(&self, line: &LogLine) -> Option<String> {
        let emitted = self.views.kinds.iter().filter(|((verb, _), _)| *verb == Verb::Event);
        let (logged, emitted): (_, Vec<_>) = (normalize(&line.kind), emitted.collect());
        if emitted.iter().any(|((_, kind), _)| kind.is_empty() || *kind == logged) {
            return None;
        }
        let is_near =
            |kind: &str| logged.len() > 4 && strsim::damerau_levenshtein(kind, &logged) == 1;
        if let Some((_, suggestion)) = emitted.iter().find(|((_, kind), _)| is_near(kind)) {
            return Some(format!(
                "the model has emitted no `{}`; perhaps you mean `{suggestion}`",
                line.kind
            ));
        }
        let name = line.value.as_str().or(fields::split_wrapper(&line.value).map(|(name, _)| name));
        name.filter(|name| name.contains(' ')).map(|text| {
            format!(
                "its `event` is {}, not a name; skip such lines (--ignore 'event={text}')",
                abbreviate(&json!(text))
            )
        })
    }
}

fn unknown_field(difference: &Difference) -> String {
    let parts = difference.field.split('.').map(|part| part.split('[').next().unwrap_or(part));
    let path = parts.collect::<Vec<_>>().join(".");
    format!("{difference}; rename the field, or leave it out (--ignore {path})")
}
