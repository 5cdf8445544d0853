//! Parses and writes counterexample files.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use serde_json::value::RawValue;

use crate::counterexample::error::{other_version, what_is_wrong, what_is_wrong_in};
use crate::counterexample::{
    Continuation, Counterexample, FORMAT, FileError, FoundBy, Recorded, SavedRequest, VERSION,
    ViolationKind, what_has_changed,
};
use crate::protocol::{Links, Protocol, Saved, Step};
use crate::scenario::connections::advice_on_other_links;
use crate::scenario::failure::Details;
use crate::scenario::failure::format1::{self, FormerWording};
use crate::scenario::failure::needs::FindingCheck;
use crate::scenario::failure::saved::{SavedFailure, SavedNeeds};
use crate::shrink::Minimality;
use crate::simulate::{PlanRules, Rerun};
use crate::system::untyped::recipes::Recipe;
use crate::system::untyped::{AnyAct, AnyProtocol, AnyStep, Codec, SavedValue, Value, ValueRole};
use crate::util::exact;

/// The fields of a counterexample that can be read without knowing its protocol.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
pub struct Header {
    /// The model, by name.
    pub model: String,
    /// The scenario, by name.
    pub scenario: String,
    /// The bug, by name.
    #[serde(default)]
    pub bug: Option<String>,
    /// The scenario's parameters.
    #[serde(default)]
    pub parameters: BTreeMap<String, u64>,
}

/// The fields that every version of a saved file has.
#[derive(Deserialize)]
pub(crate) struct Kind {
    pub(crate) format: String,
    pub(crate) version: u64,
}

impl Header {
    /// Parses the header. `file_name` names the file in errors.
    ///
    /// # Errors
    ///
    /// The text is not a counterexample, or is from a newer release.
    #[inline]
    pub fn parse(text: &str, file_name: &str) -> Result<Header, FileError> {
        let kind: Kind = parse_at(text, file_name)?;
        if kind.format != FORMAT {
            return Err(FileError::OtherFormat {
                place: file_name.to_string(),
                found: kind.format,
            });
        }
        if !(1..=u64::from(VERSION)).contains(&kind.version) {
            return Err(FileError::OtherVersion {
                place: file_name.to_string(),
                found: kind.version,
            });
        }
        parse_at(text, file_name)
    }
}

fn parse_at<'a, T: Deserialize<'a>>(text: &'a str, file_name: &str) -> Result<T, FileError> {
    serde_json::from_str(text).map_err(|error| {
        let (line, column, what) = match merge_conflict(text) {
            Some(line) => (line, 1, "an unresolved merge conflict starts here".to_string()),
            None => (error.line(), error.column(), what_is_wrong_in(text, &error)),
        };
        FileError::Malformed { place: file_name.to_string(), line, column, what }
    })
}

/// Returns the number of the line at which Git has marked a conflict. No line of JSON starts so.
fn merge_conflict(text: &str) -> Option<usize> {
    text.lines().position(|line| line.starts_with("<<<<<<<")).map(|index| index + 1)
}

/// The fields of a file. `C` is the protocol's configuration, `S` a step, and `I` an input.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(bound = "C: Deserialize<'de>, S: Deserialize<'de>, I: Deserialize<'de>")]
struct Fields<C, S, I> {
    format: String,
    version: u32,
    model: String,
    scenario: String,
    bug: Option<String>,
    #[serde(default)]
    parameters: BTreeMap<String, u64>,
    #[serde(deserialize_with = "cluster")]
    nodes: usize,
    links: Links,
    protocol: C,
    invariant: String,
    /// Only format 1 has it.
    violation: Option<ViolationKind>,
    reason: String,
    #[serde(default)]
    failure: SavedFailure,
    #[serde(default)]
    needs: SavedNeeds,
    #[serde(default)]
    check: FindingCheck,
    #[serde(default)]
    input_seeds: Vec<Option<Recipe>>,
    #[serde(default)]
    migrated: bool,
    found_by: FoundBy,
    minimality: Minimality,
    #[serde(default)]
    run: Option<Rerun>,
    #[serde(default)]
    requests: Option<Vec<SavedRequest<I>>>,
    steps: Vec<S>,
    #[serde(default)]
    continuation: Option<Continuation<S>>,
}

impl<C, P: Protocol> Fields<C, Step<P>, P::Input> {
    /// Returns the counterexample in today's format.
    ///
    /// # Errors
    /// It has a field of another format than its own, which would be ignored.
    fn into_counterexample(self, protocol: P) -> Result<Counterexample<P>, String> {
        let (mut reason, mut run) = (self.reason, self.run);
        let mut recorded = Recorded {
            details: Details::from_saved(self.failure, self.needs),
            check: self.check,
            input_seeds: self.input_seeds,
            former_wording: self.migrated.then_some(FormerWording),
            unreadable_run: None,
        };

        match self.version {
            1 if recorded != Recorded::default()
                || self.requests.is_some()
                || self.continuation.is_some() =>
            {
                return Err("it has fields of version 2, but its `version` is 1".to_string());
            }
            1 => {
                let read = format1::read(&self.invariant, &reason, self.violation);
                (reason, recorded.details, recorded.check) =
                    (read.reason, read.details, read.check);
                run.iter_mut().for_each(|run| run.plan.rules = PlanRules::OF_FORMAT_1);
                recorded.former_wording = (!read.is_quoted).then_some(FormerWording);
            }
            VERSION if self.violation.is_some() => {
                return Err(
                    "it has the field `violation` of version 1, but its `version` is 2".into()
                );
            }
            // The reason of a migrated file may only have looked as if it named nodes.
            VERSION if !self.migrated => {
                let mut crashes = recorded.details.needs.excluded_crashes.iter();
                if let Some(node) = crashes.find(|node| node.index() >= self.nodes) {
                    return Err(format!(
                        "`needs.crashes` names {node}, which is not in the cluster"
                    ));
                }
            }
            VERSION => {}
            other => return Err(other_version(other.into())),
        }

        Ok(Counterexample {
            format: self.format,
            version: VERSION,
            model: self.model,
            scenario: self.scenario,
            bug: self.bug,
            parameters: self.parameters,
            nodes: self.nodes,
            links: self.links,
            protocol,
            invariant: self.invariant,
            reason,
            recorded,
            found_by: self.found_by,
            minimality: self.minimality,
            run,
            requests: self.requests,
            steps: self.steps,
            continuation: self.continuation,
        })
    }
}

impl<'de, P: Saved> Deserialize<'de> for Counterexample<P> {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let fields = Fields::<P, Step<P>, P::Input>::deserialize(from)?;
        let protocol = fields.protocol.clone();
        fields.into_counterexample(protocol).map_err(serde::de::Error::custom)
    }
}

/// Deserializes and validates a cluster size.
fn cluster<'de, D: serde::Deserializer<'de>>(from: D) -> Result<usize, D::Error> {
    let nodes = usize::deserialize(from)?;
    match nodes {
        1..=255 => Ok(nodes),
        _ => Err(serde::de::Error::custom(format!("a cluster has 1 to 255 nodes, not {nodes}"))),
    }
}

/// Parses a counterexample, decoding the protocol's values with `codec`. `file_name` names the file in
/// errors.
///
/// # Errors
///
/// The text is not a valid counterexample of that protocol.
#[inline]
pub(crate) fn parse(
    text: &str,
    file_name: &str,
    codec: &dyn Codec,
) -> Result<Counterexample, FileError> {
    parse_for(text, file_name, codec, None)
}

/// Like [`parse`]. If the file's configuration no longer loads, `current` supplies the parts that
/// have changed.
#[inline]
pub(crate) fn parse_for(
    text: &str,
    file_name: &str,
    codec: &dyn Codec,
    current: Option<&AnyProtocol>,
) -> Result<Counterexample, FileError> {
    Header::parse(text, file_name)?;
    let mut fields: Fields<Box<RawValue>, AnyStep, Value> = parse_at(text, file_name)?;
    let to_error =
        |path: &[&str], error: &serde_json::Error| malformed(text, file_name, path, error);
    let saved = fields.protocol.get();
    let protocol = codec.read_protocol(saved).or_else(|error| {
        current.and_then(|current| merge_configuration(saved, current, codec)).ok_or(error)
    });
    let protocol = protocol.map_err(|error| to_error(&["protocol"], &error))?;
    for (index, step) in fields.steps.iter_mut().enumerate() {
        let Some((path, role, value)) = payload(&mut step.act) else { continue };
        let SavedValue(json) = value.as_typed();
        let parsed = codec.read(role, json).map_err(|error| {
            if let Some(why) = current.and_then(|current| advice_on_other_links(saved, current)) {
                return FileError::Unknown { place: file_name.to_string(), why };
            }
            let index = index.to_string();
            let path = [&["steps", &index, "act"], path].concat();
            to_error(&path, &error)
        });
        *value = parsed?;
    }
    for (index, request) in fields.requests.iter_mut().flatten().enumerate() {
        let SavedValue(json) = request.input.as_typed();
        let parsed = codec.read(ValueRole::Input, json);
        request.input =
            parsed.map_err(|error| to_error(&["requests", &index.to_string(), "input"], &error))?;
    }
    // An edit of the model may have removed a value that only this run has. A search then replaces it.
    let mut later = (1..).zip(fields.continuation.iter_mut().flat_map(|run| &mut run.steps));
    let unreadable_run = later.find_map(|(number, step): (usize, _)| {
        let (_, role, value) = payload(&mut step.act)?;
        let SavedValue(json) = value.as_typed();
        let error = codec.read(role, json).map(|parsed| *value = parsed).err()?;
        Some(format!("its step {number} does not load: {}", what_is_wrong(&error)))
    });
    fields.continuation.take_if(|_| unreadable_run.is_some());

    if fields.run.is_some() && !fields.steps.is_empty() {
        let why = "it has both `run` and `steps`; leave `steps` empty, or remove `run`";
        return Err(FileError::Unknown { place: file_name.to_string(), why: why.to_string() });
    }
    let file = fields.into_counterexample(protocol);
    let mut file = file.map_err(|why| FileError::Unknown { place: file_name.to_string(), why })?;
    file.recorded.unreadable_run = unreadable_run;
    file.check_steps(file_name, |step| file.check_step(step))?;
    Ok(file)
}

/// Returns `current` with every part of a saved configuration that still loads. Those matter: the
/// choices of a trace mean what they meant to the scheduler that is saved there.
#[inline]
fn merge_configuration(
    saved: &str,
    current: &AnyProtocol,
    codec: &dyn Codec,
) -> Option<AnyProtocol> {
    let mut merged: Json = serde_json::from_str(&codec.write_protocol(current).ok()?).ok()?;
    let mut parts: Vec<(String, Json)> = vec![(String::new(), serde_json::from_str(saved).ok()?)];
    while let Some((pointer, part)) = parts.pop() {
        let mut candidate = merged.clone();
        let Some(place) = candidate.pointer_mut(&pointer) else { continue };
        *place = part.clone();
        if codec.read_protocol(&candidate.to_string()).is_ok() {
            merged = candidate;
        } else if let Json::Object(fields) = part {
            let escaped = |name: &str| name.replace('~', "~0").replace('/', "~1");
            for (name, field) in fields {
                parts.push((format!("{pointer}/{}", escaped(&name)), field));
            }
        }
    }
    codec.read_protocol(&merged.to_string()).ok()
}

/// Returns the value in an action, with its JSON path and role.
fn payload(act: &mut AnyAct) -> Option<(&'static [&'static str], ValueRole, &mut Value)> {
    Some(match act {
        AnyAct::Deliver { message, .. } => (&["deliver", "message"], ValueRole::Message, message),
        AnyAct::Drop { message, .. } => (&["drop", "message"], ValueRole::Message, message),
        AnyAct::Duplicate { message, .. } => {
            (&["duplicate", "message"], ValueRole::Message, message)
        }
        AnyAct::Timeout(timer) => (&["timeout"], ValueRole::Timer, timer),
        AnyAct::Input { input, .. } => (&["input", "input"], ValueRole::Input, input),
        AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped => return None,
    })
}

/// Converts an error in the JSON fragment at `path` to one with a position in the whole text.
#[inline]
fn malformed(text: &str, file_name: &str, path: &[&str], error: &serde_json::Error) -> FileError {
    let start = offset_of(text, path).unwrap_or(0);
    let line_start = text[..start].rfind('\n').map_or(0, |end| end + 1);
    let lines_before = text[..start].matches('\n').count();
    // An error about the whole fragment has line 0.
    let (line, column) = (error.line().max(1), error.column());
    let before = if line == 1 { start - line_start } else { 0 };
    FileError::Malformed {
        place: file_name.to_string(),
        line: lines_before + line,
        column: before + column,
        what: what_has_changed(error),
    }
}

/// Returns the byte offset of the JSON fragment at `path`.
#[inline]
fn offset_of(text: &str, path: &[&str]) -> Option<usize> {
    let mut fragment: &str = text;
    for step in path {
        fragment = match serde_json::from_str::<BTreeMap<String, &RawValue>>(fragment) {
            Ok(fields) => fields.get(*step)?.get(),
            Err(_) => {
                let items: Vec<&RawValue> = serde_json::from_str(fragment).ok()?;
                items.get(step.parse::<usize>().ok()?)?.get()
            }
        };
    }
    Some(fragment.as_ptr() as usize - text.as_ptr() as usize)
}

impl Counterexample {
    /// Returns the file's text, with one line per field and per step.
    ///
    /// # Errors
    /// A value of the protocol cannot be written so that it reads back.
    pub(crate) fn text(&self) -> Result<String, FileError> {
        let codec = self.protocol.codec();
        let to_error = |error: serde_json::Error| FileError::Unknown {
            place: format!("the trace of `{}`", self.scenario),
            why: error.to_string(),
        };
        let serialize = |mut step: AnyStep| {
            if let Some((_, role, value)) = payload(&mut step.act) {
                *value = Value::of(SavedValue(codec.save(role, value).map_err(to_error)?));
            }
            Ok(json(&step))
        };
        let steps = |steps: &[AnyStep], depth| list(steps.iter().cloned().map(serialize), depth);
        let request = |request: &SavedRequest<Value>| {
            let input = codec.save(ValueRole::Input, &request.input).map_err(to_error)?;
            Ok(json(&SavedRequest { input: Value::of(SavedValue(input)), ..request.clone() }))
        };

        let mut fields = vec![
            ("format", json(&self.format)),
            ("version", json(&self.version)),
            ("model", json(&self.model)),
            ("scenario", json(&self.scenario)),
        ];
        fields.extend(self.bug.as_ref().map(|bug| ("bug", json(bug))));
        if !self.parameters.is_empty() {
            fields.push(("parameters", json(&self.parameters)));
        }
        fields.extend([
            ("nodes", json(&self.nodes)),
            ("links", json(&self.links)),
            ("protocol", codec.write_protocol(&self.protocol).map_err(to_error)?),
            ("invariant", json(&self.invariant)),
            ("reason", json(&self.reason)),
        ]);
        fields.extend(self.recorded.fields().map(|(name, value)| (name, json(&value))));
        fields.extend([
            ("found_by", found_by(&self.found_by)),
            ("minimality", json(&self.minimality)),
        ]);
        let pretty = |run| serde_json::to_string_pretty(run).expect("a plan is JSON");
        let run = self.run.as_ref().map(|run| ("run", pretty(run).replace('\n', "\n  ")));
        fields.extend(run);
        if let Some(requests) = &self.requests {
            fields.push(("requests", list(requests.iter().map(request), 1)?));
        }
        fields.push(("steps", steps(&self.steps, 1)?));
        if let Some(run) = &self.continuation {
            let mut text = String::from("{");
            let others =
                serde_json::to_value(run.with_steps::<()>(Vec::new())).expect("it is JSON");
            for (name, value) in
                others.as_object().into_iter().flatten().filter(|it| it.0 != "steps")
            {
                text += &format!("\n    \"{name}\": {value},");
            }
            text += &format!("\n    \"steps\": {}\n  }}", steps(&run.steps, 2)?);
            fields.push(("continuation", text));
        }
        let lines: Vec<String> =
            fields.iter().map(|(name, value)| format!("  \"{name}\": {value}")).collect();
        Ok(format!("{{\n{}\n}}\n", lines.join(",\n")))
    }
}

/// Returns a JSON array with one item on each line, as the value of a field at this `depth`.
fn list(
    items: impl Iterator<Item = Result<String, FileError>>,
    depth: usize,
) -> Result<String, FileError> {
    let indent = "  ".repeat(depth);
    let lines = items.map(|item| Ok(format!("\n{indent}  {}", item?)));
    Ok(format!("[{}\n{indent}]", lines.collect::<Result<Vec<String>, FileError>>()?.join(",")))
}

/// Serializes `by` without loss of precision. Reports use plain JSON numbers here instead.
fn found_by(by: &FoundBy) -> String {
    match by {
        FoundBy::Simulate { seed, run } => {
            let seed = exact::json(*seed);
            let run = exact::json(*run);
            format!(r#"{{"engine":"simulate","seed":{seed},"run":{run}}}"#)
        }
        FoundBy::Explore | FoundBy::Hand => json(by),
    }
}

fn json<T: Serialize>(value: &T) -> String {
    serde_json::to_string(value).expect("the fields of the format are JSON")
}
