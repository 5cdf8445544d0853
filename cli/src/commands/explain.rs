//! `explain`: renders a saved counterexample as a diagram.

use serde_json::json;
use splitbrain::catalog::AnyModel;
use splitbrain::explain::RenderedTrace;
use splitbrain::internal::input::FileKind;
use splitbrain::internal::write_whole;

use crate::arguments::{Explain, Format};
use crate::files::{is_stdio, read_input};
use crate::print::{Page, Tone};
use crate::session::{CliError, Session, exit};

/// Renders a file.
pub(super) fn explain(session: &mut Session<'_>, explain: &Explain) -> Result<u8, CliError> {
    let (source, text) = read_input(&explain.file, FileKind::Run)?;
    let model = crate::programs::open(session, &explain.programs, &text, &source)?;
    let output = render(model, explain.format, &text, &source, session.width())?;
    let out = explain.out.as_deref().filter(|path| !is_stdio(path));
    if let Some(path) = out {
        write_whole(path, &output)?;
    }
    if session.json {
        let trace = model.render(&text, &source)?;
        let written = out.map(|path| path.display().to_string());
        session.print_json(&json!({
            "story": trace, "format": explain.format.name(), "told": output, "written": written,
            "steps_in_words": trace.steps_in_words(),
        }))?;
    } else if let Some(path) = out {
        session.print(&format!("wrote {}\n", path.display()))?;
    } else {
        session.print(&output)?;
    }
    Ok(exit::HOLDS)
}

/// Renders a counterexample in `format`, given the file's text and name.
pub(super) fn render(
    model: &dyn AnyModel,
    format: Format,
    text: &str,
    source: &str,
    width: usize,
) -> Result<String, CliError> {
    let trace = || model.render(text, source);
    if matches!(format, Format::Text | Format::Compact | Format::Svg | Format::Html)
        && let Some(timeline) = model.timeline(text, source)?
    {
        return Ok(match format {
            Format::Compact => format!("{}\n", timeline.summary()),
            Format::Svg => timeline.summary().to_svg(),
            Format::Html => timeline.to_html(&trace()?),
            _ => with_steps(&timeline.to_diagram(), &trace()?),
        });
    }
    Ok(match format {
        Format::Compact => {
            let diagram = model.diagram(text, source)?.width(width);
            format!("{}\n{}", diagram.heading(), diagram.to_text())
        }
        Format::Text => to_text(&trace()?),
        Format::Svg => model.to_svg(text, source)?,
        // A whole run is too long to step through, so the page shows only its end.
        Format::Html if contains_run(text) => {
            let svg = model.to_svg(text, source)?;
            format!("<!doctype html>\n<meta charset=\"utf-8\">\n{svg}")
        }
        Format::Html => {
            let play = model.play_file(text, source)?;
            let steps = play.look("").recorded.join(".");
            play.page(&steps)
        }
        Format::Mermaid => trace()?.to_mermaid(),
        Format::Itf => model.to_itf(text, source)?,
        Format::Shiviz => trace()?.to_shiviz(),
        Format::Log => model.to_log(text, source)?,
    })
}

/// Returns whether a file holds a stalled run rather than a list of steps.
fn contains_run(text: &str) -> bool {
    #[derive(serde::Deserialize)]
    struct File {
        run: Option<serde::de::IgnoredAny>,
    }
    serde_json::from_str(text).is_ok_and(|file: File| file.run.is_some())
}

/// Returns the diagram, followed by the list of steps.
pub(super) fn to_text(trace: &RenderedTrace) -> String {
    with_steps(&trace.to_text(), trace)
}

fn with_steps(diagram: &str, trace: &RenderedTrace) -> String {
    let mut page = Page::new(false);
    page.block(diagram);
    page.gap();
    page.headline(Tone::Plain, "Step by step");
    page.gap();
    trace.steps_in_words().iter().for_each(|step| page.line(step));
    page.finish()
}
