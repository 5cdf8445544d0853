//! Exports a path as a standalone page or a timeline.

use serde::Serialize;
use serde_json::Value;

use super::data::{MenuData, PageView};
use super::page::{FIRST_MODULE, PAGE};
use super::path::DecodedPath;
use super::view::Annotations;
use super::{Detail, LONG_RUN, Menu, Play, PlayPosition, Recording, View};
#[cfg(feature = "programs")]
use crate::explain::Timeline;

/// The data in a standalone page.
#[derive(Serialize)]
struct PageData {
    #[serde(flatten)]
    view: PageView,
    menus: Vec<MenuData>,
    file: Option<String>,
    timeline: Option<Value>,
}

impl Play {
    /// Returns the trace of `path` with the alternatives at each step.
    pub fn record(&self, path: &str) -> Recording {
        let ((view, _), menus) = self.with_menus(self.decode(path), Detail::Everything);
        Recording { view, menus, file: self.save(path) }
    }

    /// Returns the view of a path, and the menu before each of its steps.
    fn with_menus(&self, path: DecodedPath, detail: Detail) -> ((View, Annotations), Vec<Menu>) {
        let mut menus = Vec::new();
        let position = PlayPosition { detail, ..PlayPosition::initial(self) };
        let walked = self
            .walk(path, position, &mut |position, taken| menus.push(self.menu(position, taken)));
        (walked, menus)
    }

    /// Returns a self-contained HTML page that steps through `path`.
    ///
    /// The page of real programs, or of a run of more than 100 steps, has no alternatives, and shows
    /// only the last items of each collection in a node.
    pub fn page(&self, path: &str) -> String {
        let decoded = self.decode(path);
        let is_costly =
            self.scenario.runtime_kind().is_programs() || decoded.steps.len() > LONG_RUN;
        let detail = if is_costly { Detail::Steps } else { Detail::Everything };
        let (walked, menus) = self.with_menus(decoded, detail);
        #[cfg(feature = "programs")]
        let timeline = self.scenario.runtime_kind().is_programs().then(|| self.timeline(path));
        #[cfg(not(feature = "programs"))]
        let timeline = None;
        embed(&PageData {
            view: self.page_view(&walked, 0, Vec::new()),
            menus: menus.iter().map(|menu| self.menu_data(menu, 0)).collect(),
            file: self.save(path),
            timeline,
        })
    }

    /// Returns the timeline of `path` for the page: its valid codes, its rows and its violations.
    #[doc(hidden)]
    #[cfg(feature = "programs")]
    pub fn timeline(&self, path: &str) -> Value {
        let DecodedPath { codes, steps } = self.decode(path);
        let mut found = self.first_violations(&steps);
        if let Some(run) = self.unrecovered_by(&steps)
            && found.iter().all(|(_, other)| other.invariant != run.violation.invariant)
        {
            found.push((self.recorded.len(), run.violation.clone()));
        }
        let reason = found.last().map(|(_, it)| it.describe(&self.scenario)).unwrap_or_default();
        let violations = self.violations_data(&found);
        let trace = [&self.start_steps[..], &steps].concat();
        let rows = Timeline::json_rows(&self.scenario, &trace, &reason);
        serde_json::json!({ "way": codes, "rows": rows, "violations": violations })
    }
}

/// Returns the page with `data` in place of a server.
pub(super) fn embed(data: &impl Serialize) -> String {
    let run = serde_json::to_string(data);
    // Escape `<`, so that the data cannot close its script element.
    let run = run.expect("it is text and numbers").replace('<', "\\u003c");
    let recording = format!("<script type=\"application/json\" id=\"recording\">{run}</script>\n");
    PAGE.replacen(FIRST_MODULE, &(recording + FIRST_MODULE), 1)
}
