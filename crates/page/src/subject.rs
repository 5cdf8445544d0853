//! What a page shows: a scenario of a model, or a file.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, json};
use splitbrain::catalog::{AnyModel, Catalog, Error, Parameter, Request, RequestError};
use splitbrain::counterexample::{FileError, Header};
use splitbrain::play::Play;

use super::{FindModel, Query};

/// Models declare their numbers of nodes among their first parameters.
const SIZE_PARAMETERS: usize = 4;
/// The largest number of nodes of one kind that the page offers.
const MAX_OFFERED: u64 = 9;

/// What a page shows.
#[derive(Clone)]
pub struct Subject {
    pub(super) play: Arc<Play>,
    /// The name of the model and the request, if the page can change them.
    request: Option<(&'static str, Request)>,
    /// The bug that the reader has turned off.
    disabled_bug: Option<String>,
}

/// A subject whose scenario the page cannot change, such as a file or a simulated run.
impl From<Play> for Subject {
    fn from(play: Play) -> Subject {
        Subject { play: Arc::new(play), request: None, disabled_bug: None }
    }
}

impl Subject {
    /// Opens a scenario of `model`. If `request` names none, the model chooses.
    ///
    /// # Errors
    /// The request does not match the model.
    pub fn model(model: &dyn AnyModel, request: Request) -> Result<Subject, Error> {
        let request = model.request_to_play(request)?;
        Ok(Subject {
            play: Arc::new(model.play(&request)?),
            request: Some((model.name(), request)),
            disabled_bug: None,
        })
    }

    /// Opens the scenario of `request` with the correct protocol. It keeps the bug's parameters.
    fn without_bug(model: &dyn AnyModel, request: Request) -> Result<Subject, Error> {
        let buggy = model.request_to_play(request)?;
        let mut correct = Request { bug: None, ..buggy.clone() };
        let plain = Request { parameters: BTreeMap::new(), ..correct.clone() };
        if let (Some((own, _)), Some((plain, _))) = (model.erased(&buggy), model.erased(&plain)) {
            let parameters = own.parameters.into_iter();
            let changed = parameters.filter(|(name, it)| plain.parameters.get(name) != Some(it));
            correct.parameters.extend(changed);
        }
        Ok(Subject { disabled_bug: buggy.bug, ..Subject::model(model, correct)? })
    }

    /// Returns the scenarios, bugs and sizes that the page offers, or `null`.
    pub(super) fn choices(&self, catalog: &Catalog) -> Value {
        let Some((name, request)) = &self.request else { return Value::Null };
        let Ok(model) = catalog.model(name) else { return Value::Null };
        let mut scenarios = Vec::from_iter(model.scenarios().iter().map(|it| (it.name, it.about)));
        scenarios.dedup();
        let sizes = model.parameters().iter().take(SIZE_PARAMETERS);
        json!({
            "model": name,
            "scenario": request.scenario,
            "bug": request.bug,
            "disabled_bug": self.disabled_bug,
            "parameters": request.parameters,
            "scenarios": scenarios,
            "bugs": Vec::from_iter(model.bugs().iter().map(|it| (it.name, it.about))),
            "sizes": Vec::from_iter(sizes.filter_map(|it| as_size(model, request, it))),
        })
    }
}

/// Describes a parameter, if it changes the number of nodes.
fn as_size(model: &dyn AnyModel, request: &Request, parameter: &Parameter) -> Option<Value> {
    let Parameter { name, about, range, .. } = parameter;
    let (scenario, _) = model.erased(request)?;
    let value = *scenario.parameters.get(*name)?;
    let nodes_with = |other: u64| {
        let mut request = request.clone();
        request.parameters.insert(name.to_string(), other);
        model.erased(&request).map(|(other, _)| other.nodes)
    };
    let mut neighbours = [value + 1, value.saturating_sub(1)].into_iter().filter_map(nodes_with);
    if value > MAX_OFFERED || neighbours.all(|nodes| nodes == scenario.nodes) {
        return None;
    }

    // A scenario may need a certain number of nodes.
    let values = *range.start()..=MAX_OFFERED.min(*range.end());
    let values = Vec::from_iter(values.filter(|other| nodes_with(*other).is_some()));
    Some(json!({ "name": name, "about": about, "value": value, "values": values }))
}

/// What the reader has chosen on the page.
#[derive(PartialEq)]
pub(super) enum Source {
    File { text: String, without_bug: bool },
    Address { query: BTreeMap<String, String>, without_bug: bool },
}

impl Source {
    /// Returns `None` if the reader has not changed the `initial` subject.
    pub(super) fn of(query: &Query, initial: Option<&Subject>) -> Option<Source> {
        let without_bug = query.without_bug;
        if let Some(text) = &query.file {
            return Some(Source::File { text: text.clone(), without_bug });
        }
        if query.address.contains_key("model") {
            return Some(Source::Address { query: query.address.clone(), without_bug });
        }

        let (model, request) = initial?.request.as_ref().filter(|_| without_bug)?;
        let parameters = request.parameters.iter();
        let mut query = BTreeMap::from_iter(parameters.map(|(it, n)| (it.clone(), n.to_string())));
        query.insert("model".to_string(), model.to_string());
        query.insert("scenario".to_string(), request.scenario.clone());
        query.extend(request.bug.clone().map(|bug| ("bug".to_string(), bug)));
        Some(Source::Address { query, without_bug })
    }

    /// Returns the subject, or a message for the reader.
    pub(super) fn open(&self, catalog: &Catalog, find_model: FindModel) -> Result<Subject, String> {
        match self {
            Source::File { text, without_bug } => {
                Ok(open_file(catalog, find_model, text, *without_bug)?.into())
            }
            Source::Address { query, without_bug } => {
                open_address(catalog, query, *without_bug).map_err(|error| error.to_string())
            }
        }
    }
}

fn open_address(
    catalog: &Catalog,
    query: &BTreeMap<String, String>,
    without_bug: bool,
) -> Result<Subject, Error> {
    let model = catalog.model(query.get("model").map_or("", String::as_str))?;
    let mut request = Request {
        scenario: query.get("scenario").cloned().unwrap_or_default(),
        bug: query.get("bug").cloned(),
        ..Request::default()
    };
    for Parameter { name, .. } in model.parameters() {
        let Some(text) = query.get(*name) else { continue };
        let is_no_number = |_| RequestError(format!("`{name}` must be a number, not `{text}`"));
        request.parameters.insert(name.to_string(), text.parse().map_err(is_no_number)?);
    }
    if without_bug { Subject::without_bug(model, request) } else { Subject::model(model, request) }
}

/// Opens a counterexample. The messages of a command advise its author, and these a student.
fn open_file(
    catalog: &Catalog,
    find_model: FindModel,
    text: &str,
    without_bug: bool,
) -> Result<Play, String> {
    const NAME: &str = "This file";
    let header = Header::parse(text, NAME).map_err(|error| match error {
        _ if text.trim().is_empty() => "This file is empty.".to_string(),
        FileError::Malformed { line, column, what, .. } => {
            format!("This file is not a saved run: line {line}, column {column}: {what}")
        }
        other => other.to_string(),
    })?;
    let model = find_model(catalog, text, NAME).map_err(|_| {
        format!("This file is a run of `{}`, a model that this page does not have.", header.model)
    })?;

    let play =
        if without_bug { model.play_without_bug(text, NAME) } else { model.play_file(text, NAME) };
    play.map_err(|error| match error {
        Error::File(FileError::Malformed { line, column, .. }) => format!(
            "This file is damaged at line {line}, column {column}, or it is from another version \
             of `{}`.",
            header.model
        ),
        other => other.to_string(),
    })
}

/// Returns the model that a counterexample belongs to. `source` names the file in errors.
///
/// A file saved by a test names its scenario in place of a model. If the catalog has only one
/// model, and that has the scenario, the file belongs to it.
///
/// # Errors
/// The text is not a counterexample, or its model is not in the catalog.
pub fn find_model<'a>(
    catalog: &'a Catalog,
    text: &str,
    source: &str,
) -> Result<&'a dyn AnyModel, FileError> {
    let header = Header::parse(text, source)?;
    match catalog.models().collect::<Vec<_>>()[..] {
        [only] if header.model == header.scenario && only.scenario(&header.scenario).is_ok() => {
            Ok(only)
        }
        _ => catalog.model_of(text, source).map_err(|unknown| {
            if header.model != "run" {
                return unknown;
            }
            let why = "this counterexample needs its cluster file; add --cluster FILE".to_string();
            FileError::Unknown { place: source.to_string(), why }
        }),
    }
}
