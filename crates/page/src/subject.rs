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
}

/// A subject whose scenario the page cannot change, such as a file or a simulated run.
impl From<Play> for Subject {
    fn from(play: Play) -> Subject {
        Subject { play: Arc::new(play), request: None }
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
        })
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
    let changes_nodes = |other: u64| {
        let mut request = request.clone();
        request.parameters.insert(name.to_string(), other);
        model.erased(&request).is_some_and(|(other, _)| other.nodes != scenario.nodes)
    };
    (value <= MAX_OFFERED && (changes_nodes(value + 1) || changes_nodes(value.saturating_sub(1))))
        .then(|| {
            let values = Vec::from_iter(*range.start()..=MAX_OFFERED.min(*range.end()));
            json!({ "name": name, "about": about, "value": value, "values": values })
        })
}

/// What the reader has chosen on the page.
#[derive(PartialEq)]
pub(super) enum Source {
    File { text: String, without_bug: bool },
    Address(BTreeMap<String, String>),
}

impl Source {
    pub(super) fn of(query: &Query) -> Option<Source> {
        match &query.file {
            Some(text) => Some(Source::File { text: text.clone(), without_bug: query.without_bug }),
            None if query.address.contains_key("model") => {
                Some(Source::Address(query.address.clone()))
            }
            None => None,
        }
    }

    pub(super) fn open(&self, catalog: &Catalog, find_model: FindModel) -> Result<Subject, Error> {
        match self {
            Source::File { text, without_bug } => {
                let name = "this file";
                let model = find_model(catalog, text, name)?;
                let play = match without_bug {
                    true => model.play_without_bug(text, name),
                    false => model.play_file(text, name),
                };
                Ok(play?.into())
            }
            Source::Address(address) => {
                let mut rest = address.clone();
                let model = catalog.model(&rest.remove("model").unwrap_or_default())?;
                let (scenario, bug) = (rest.remove("scenario"), rest.remove("bug"));
                let parameters = rest.into_iter().map(|(name, text)| match text.parse() {
                    Ok(value) => Ok((name, value)),
                    Err(_) => Err(RequestError(format!("`{name}` must be a number, not `{text}`"))),
                });
                let parameters = parameters.collect::<Result<_, _>>()?;
                let scenario = scenario.unwrap_or_default();
                Subject::model(model, Request { scenario, bug, parameters, depth: None })
            }
        }
    }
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
