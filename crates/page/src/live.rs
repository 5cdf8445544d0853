//! Keeps the running cluster of the last request, so that the next need not repeat its actions.

use std::sync::Arc;

use serde::Deserialize;
use splitbrain::internal::{Action, LiveRun};
use splitbrain::play::Play;

/// The most actions of a run. Opening its link simulates it once for each.
const MAX_ACTIONS: usize = 1_000;
/// The most steps in one response.
const MAX_FRAMES: usize = 1_000;

/// What a request says of a running cluster.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LiveQuery {
    /// Every action so far, with the position at which it was taken.
    actions: Vec<(usize, Action)>,
    /// The position that the request is about.
    pub(super) at: usize,
    /// The number of steps to send from there.
    #[serde(default)]
    count: usize,
}

impl LiveQuery {
    /// Returns the position after the steps to send.
    pub(super) fn end(&self) -> usize {
        self.at.saturating_add(self.count.min(MAX_FRAMES))
    }
}

/// A run, and what it was made from.
pub(super) struct CachedRun {
    play: Arc<Play>,
    path: String,
    actions: Vec<(usize, Action)>,
    run: LiveRun,
}

/// Returns the run that begins with the steps of `path`, and has the actions of `query`.
pub(super) fn run<'a>(
    cache: &'a mut Option<CachedRun>,
    play: &Arc<Play>,
    path: &str,
    query: &LiveQuery,
) -> Result<&'a mut LiveRun, String> {
    if query.actions.len() > MAX_ACTIONS {
        return Err(format!("a run has at most {MAX_ACTIONS} actions: save it, and open the file"));
    }
    let reusable = cache.take().filter(|it| {
        Arc::ptr_eq(&it.play, play) && it.path == path && query.actions.starts_with(&it.actions)
    });
    let cached = cache.insert(match reusable {
        Some(cached) => cached,
        None => {
            let run = play.live(path)?;
            CachedRun { play: Arc::clone(play), path: path.to_string(), actions: Vec::new(), run }
        }
    });

    for (at, action) in &query.actions[cached.actions.len()..] {
        cached.run.act(*at, action)?;
        cached.actions.push((*at, action.clone()));
    }
    Ok(&mut cached.run)
}
