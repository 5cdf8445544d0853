//! `explain`: renders a saved counterexample as a diagram.

use serde_json::json;
use splitbrain::catalog::AnyModel;
use splitbrain::counterexample::write_whole;
use splitbrain::explain::Story;

use crate::arguments::{Explain, Format};
use crate::files::{is_standard, text_of};
use crate::print::{Mood, Page};
use crate::session::{Problem, Session, exit};

/// Renders a file.
pub(super) fn explain(session: &mut Session<'_>, explain: &Explain) -> Result<u8, Problem> {
    let (place, text) = text_of(&explain.file)?;
    let model = crate::files::model_of(session.catalog, &text, &place)?;
    let printed = render(model, explain.format, (&text, &place))?;
    let out = explain.out.as_deref().filter(|path| !is_standard(path));
    if let Some(path) = out {
        write_whole(path, &printed)?;
    }
    if session.json {
        let story = model.story(&text, &place)?;
        let written = out.map(|path| path.display().to_string());
        session.say_json(&json!({
            "story": story, "format": explain.format.name(), "told": printed, "written": written,
            "steps_in_words": story.steps_in_words(),
        }))?;
    } else if let Some(path) = out {
        session.say(&format!("wrote {}\n", path.display()))?;
    } else {
        session.say(&printed)?;
    }
    Ok(exit::HOLDS)
}

/// Renders a counterexample in `format`, given the file's text and name.
pub(super) fn render(
    model: &dyn AnyModel,
    format: Format,
    (text, place): (&str, &str),
) -> Result<String, Problem> {
    let story = || model.story(text, place);
    Ok(match format {
        Format::Text => in_text(&story()?),
        Format::Svg => story()?.to_svg_highlighting(&model.highlights()),
        // A whole run is too long to step through, so the page shows only its end.
        Format::Html if holds_run(text) => {
            let picture = story()?.to_svg_highlighting(&model.highlights());
            format!("<!doctype html>\n<meta charset=\"utf-8\">\n{picture}")
        }
        Format::Html => {
            let play = model.play_file(text, place)?;
            let way = play.look("").recorded.join(".");
            play.page(&way)
        }
        Format::Mermaid => story()?.to_mermaid(),
        Format::Itf => model.to_itf(text, place)?,
        Format::Shiviz => story()?.to_shiviz(),
        Format::Log => model.to_log(text, place)?,
    })
}

/// Returns whether a file holds a stalled run rather than a list of steps.
fn holds_run(text: &str) -> bool {
    serde_json::from_str::<serde_json::Value>(text).is_ok_and(|file| !file["run"].is_null())
}

/// Returns the diagram, followed by the list of steps.
pub(super) fn in_text(story: &Story) -> String {
    let mut page = Page::new(false);
    page.block(&story.to_text());
    page.gap();
    page.headline(Mood::Plain, "Step by step");
    page.gap();
    story.steps_in_words().iter().for_each(|step| page.line(step));
    page.done()
}
