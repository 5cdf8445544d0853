//! Answers the requests of splitbrain's `play` page.
//!
//! The [`Handler`] has no socket, thread or clock, so the command line's server and a browser's worker
//! share it. It is stateless apart from caches: each request has the steps taken so far, the actions on
//! a running cluster, and the model or the file that was chosen on the page, if any.
//!
//! To build a playground of your own models, call [`export!`] in a `cdylib`.

// `subject` decides what a request is about, `live` keeps a running cluster, and `search` runs a
// search. `worker` connects the handler to a browser.

mod live;
mod search;
mod subject;
#[cfg(target_arch = "wasm32")]
#[doc(hidden)]
pub mod worker;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use serde::Deserialize;
use splitbrain::catalog::{AnyModel, Catalog};
use splitbrain::counterexample::FileError;
use splitbrain::play::Play;

use self::live::{CachedRun, LiveQuery};
use self::subject::Source;

pub use self::subject::{Subject, find_model};

/// Makes a `cdylib` the engine of a playground. The argument is an expression for its [`Catalog`].
/// It has no effect unless the target is WebAssembly.
#[macro_export]
macro_rules! export {
    ($catalog:expr) => {
        #[cfg(target_arch = "wasm32")]
        #[unsafe(no_mangle)]
        extern "C" fn splitbrain_request(length: usize) {
            $crate::worker::answer_request(length, || $catalog);
        }

        #[cfg(not(target_arch = "wasm32"))]
        const _: fn() = || drop($catalog);
    };
}

/// The paths to which the page posts.
pub const PATHS: [&str; 9] =
    ["/window", "/timeline", "/find", "/save", "/page", "/frames", "/menu", "/shrink", "/choices"];

const JSON: &str = "application/json";
const JSON_LINES: &str = "application/x-ndjson";

/// The media type and the body of an answer, or an error message.
pub type Answer = Result<(&'static str, String), String>;

/// Returns the model of a file, given its text and its name. See [`find_model`].
pub type FindModel = for<'a> fn(&'a Catalog, &str, &str) -> Result<&'a dyn AnyModel, FileError>;

/// What a search needs from the program that has received its request.
pub trait Host {
    /// Returns the seconds since the request arrived.
    fn seconds(&self) -> f64;
    /// Returns the number of threads to use.
    fn threads(&self) -> usize;
    /// Sends the page a line that reports progress. Returns whether the page still waits.
    fn progress(&mut self, line: &str) -> bool;
}

/// Answers the requests of a page.
pub struct Handler<'a> {
    catalog: &'a Catalog,
    find_model: FindModel,
    /// What the page shows until the reader chooses something else.
    initial: Option<Subject>,
    /// The reader's last choice. Opening it takes longer than a step.
    chosen: Mutex<Option<(Source, Subject)>>,
    live: Mutex<Option<CachedRun>>,
}

/// The body of a request from the page.
#[derive(Deserialize)]
struct Query {
    /// The codes of the steps so far.
    way: String,
    /// The text of the file that was opened on the page, if one was.
    file: Option<String>,
    /// Whether the correct protocol takes the place of the file's or the address's bug.
    #[serde(default)]
    without_bug: bool,
    /// The query of the page's address: `model`, `scenario`, `bug` and the model's parameters. Other
    /// names are ignored, because sites add their own to links.
    #[serde(default)]
    address: BTreeMap<String, String>,
    /// The goal or the invariant to search for.
    #[serde(default)]
    sought: String,
    /// Set if the cluster runs by itself after those steps.
    live: Option<LiveQuery>,
}

impl<'a> Handler<'a> {
    /// Creates the handler of a page that opens on `initial`, and can open the models and files of
    /// `catalog`.
    pub fn new(catalog: &'a Catalog, find_model: FindModel, initial: Option<Subject>) -> Self {
        Handler { catalog, find_model, initial, chosen: Mutex::default(), live: Mutex::default() }
    }

    /// Answers a request to one of the [`PATHS`]. The answer to `/find` and `/shrink` is the last of its
    /// lines.
    ///
    /// # Errors
    /// Returns a message for the reader if the request is invalid.
    pub fn answer(&self, path: &str, body: &[u8], host: &mut dyn Host) -> Answer {
        let query: Query =
            serde_json::from_slice(body).map_err(|error| format!("invalid request: {error}"))?;
        let subject = self.subject(&query)?;
        match path {
            "/choices" => Ok((JSON, subject.choices(self.catalog).to_string())),
            "/find" => Ok((JSON_LINES, search::find(&subject.play, &query, host))),
            "/shrink" => {
                let (_, file) = self.respond(&subject.play, &query, "/save")?;
                let model = (self.find_model)(self.catalog, &file, search::SOURCE);
                let model = model.map_err(|error| error.to_string())?;
                Ok((JSON_LINES, search::shrink(model, &file, host)))
            }
            _ => self.respond(&subject.play, &query, path),
        }
    }

    fn subject(&self, query: &Query) -> Result<Subject, String> {
        let Some(source) = Source::of(query, self.initial.as_ref()) else {
            return self.initial.clone().ok_or_else(|| "the address names no model".to_string());
        };
        let mut chosen = self.chosen.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, subject)) = chosen.as_ref().filter(|(last, _)| *last == source) {
            return Ok(subject.clone());
        }
        let subject = source.open(self.catalog, self.find_model)?;
        *chosen = Some((source, subject.clone()));
        Ok(subject)
    }

    fn respond(&self, play: &Arc<Play>, query: &Query, path: &str) -> Answer {
        let Some(asked) = &query.live else { return respond_by_hand(play, &query.way, path) };

        let mut cache = self.live.lock().unwrap_or_else(PoisonError::into_inner);
        let run = live::run(&mut cache, play, &query.way, asked)?;
        Ok(match path {
            "/frames" => (JSON, run.frames(asked.at, asked.end())?),
            "/menu" => (JSON, run.menu(asked.at)?.to_string()),
            "/save" => {
                let end = run.advance(asked.at);
                (JSON, run.save(end)?)
            }
            "/page" => ("text/html", run.page(asked.at)?),
            _ => return Err(format!("invalid request: {path} takes no `live`")),
        })
    }
}

/// Responds with the view after the steps of `way`, or with those as a timeline, a file or a
/// standalone page.
fn respond_by_hand(play: &Play, way: &str, path: &str) -> Answer {
    Ok(match path {
        "/window" => (JSON, serde_json::to_string(&play.window(way)).expect("text and numbers")),
        "/timeline" => (JSON, play.timeline(way).to_string()),
        "/save" => (JSON, play.save(way).unwrap_or_default()),
        "/page" => ("text/html", play.page(way)),
        _ => return Err(format!("invalid request: {path} needs `live`")),
    })
}
