//! A timeline as an SVG diagram, and as a page around it.

use super::text::seconds;
use super::{Row, RowKind, Timeline};
use crate::explain::canvas::{Anchor, Canvas, Point, chars_in, width_of};
use crate::explain::rendered::{RenderedTrace, StepKind};
use crate::util::columns::wrap;
use crate::util::markup::escape_markup;

const FONT_SIZE: f64 = 15.0;
const LINE_HEIGHT: f64 = 24.0;
/// The distance from the middle of a line of text to its baseline.
const BASELINE: f64 = 5.0;
const MARGIN: f64 = 14.0;
/// The right edges of the step numbers and of the times.
const STEP_EDGE: f64 = 50.0;
const TIME_EDGE: f64 = 120.0;
/// The least distance between two nodes' lines.
const MIN_PITCH: f64 = 52.0;
const CAPTION_WIDTH: f64 = 900.0;

/// A diagram that grows downward.
struct Diagram {
    canvas: Canvas,
    pitch: f64,
    is_down: Vec<bool>,
    /// The middle of the current line of text.
    y: f64,
}

impl Diagram {
    fn position(&self, node: usize) -> Point {
        Point { x: TIME_EDGE + self.pitch * (node as f64 + 0.5), y: self.y }
    }

    fn captions_edge(&self) -> f64 {
        TIME_EDGE + self.pitch * self.is_down.len() as f64
    }

    fn text(&mut self, x: f64, anchor: Anchor, class: &str, text: &str) {
        self.canvas.text(Point { x, y: self.y + BASELINE }, anchor, class, text);
    }

    fn paragraph(&mut self, x: f64, class: &str, text: &str) {
        for line in lines(text) {
            self.text(x, Anchor::Start, class, &line);
            self.y += LINE_HEIGHT;
        }
    }

    fn row(&mut self, row: &Row) {
        let caption = row.caption();
        if let Some(node) = row.node
            && !matches!(row.kind, RowKind::Undelivered | RowKind::Silence)
        {
            self.is_down[node.index()] = row.kind == RowKind::Crash;
        }
        let top = self.y - LINE_HEIGHT / 2.0;
        let bottom = top + LINE_HEIGHT * lines(&caption).len() as f64;
        for (node, is_down) in self.is_down.iter().enumerate() {
            let x = self.position(node).x;
            let class = if *is_down { "down" } else { "flight e0" };
            self.canvas.line(Point { x, y: top }, Point { x, y: bottom }, class);
        }
        let (mark, class) = match row.kind {
            RowKind::Crash | RowKind::Fault => (StepKind::Crash, "verdict"),
            RowKind::Restart => (StepKind::Restart, "verdict"),
            RowKind::Silence => (StepKind::Drop, "verdict"),
            RowKind::Undelivered => (StepKind::Drop, ""),
            RowKind::Event => (StepKind::Input, "name"),
            RowKind::Message | RowKind::Notice => (StepKind::Deliver, ""),
            RowKind::Log | RowKind::Detail => (StepKind::Action, "dim"),
        };
        if let Some(to) = row.node.map(|node| self.position(node.index())) {
            if let Some(from) = row.sender.map(|(node, _)| self.position(node.index())) {
                let class = if row.kind == RowKind::Message { "flight e1" } else { "flight lost" };
                self.canvas.line(from, to, class);
                self.canvas.arrowhead(from, to, class);
            }
            self.canvas.mark(to, mark);
        }
        self.text(STEP_EDGE, Anchor::End, "dim", &row.step.to_string());
        self.text(TIME_EDGE, Anchor::End, "dim", &row.time.map(seconds).unwrap_or_default());
        self.paragraph(self.captions_edge(), class, &caption);
    }
}

fn lines(text: &str) -> Vec<String> {
    wrap(text, chars_in(CAPTION_WIDTH, FONT_SIZE))
}

impl Timeline {
    /// Returns the rows as a space-time diagram in a self-contained SVG document.
    pub fn to_svg(&self) -> String {
        let names = &self.frame.nodes;
        let widths = names.iter().map(|name| width_of(name, FONT_SIZE) + 2.0 * MARGIN);
        let mut diagram = Diagram {
            canvas: Canvas::default(),
            pitch: widths.fold(MIN_PITCH, f64::max),
            is_down: vec![false; names.len()],
            y: LINE_HEIGHT,
        };
        diagram.paragraph(MARGIN, "title", &self.frame.title());
        for (node, name) in names.iter().enumerate() {
            diagram.text(diagram.position(node).x, Anchor::Middle, "name", name);
        }
        diagram.y += LINE_HEIGHT;
        self.rows.iter().for_each(|row| diagram.row(row));
        self.footnotes().iter().for_each(|line| diagram.paragraph(MARGIN, "dim", line));
        for (index, line) in self.ending().iter().enumerate() {
            diagram.paragraph(MARGIN, if index == 0 { "verdict" } else { "" }, line);
        }
        // Bold text and digits are wider than the estimate.
        let width = diagram.captions_edge() + CAPTION_WIDTH + TIME_EDGE;
        diagram.canvas.finish(width, diagram.y, &self.frame.title(), &self.to_string())
    }

    /// Returns a self-contained page with the diagram of the [summary](Timeline::summary). All rows,
    /// and the steps of `trace`, can be unfolded below it.
    pub fn to_html(&self, trace: &RenderedTrace) -> String {
        let section = |title: &str, text: &str| {
            format!(
                "<details><summary>{title}</summary><pre>{}</pre></details>\n",
                escape_markup(text)
            )
        };
        format!(
            "<!doctype html>\n<meta charset=\"utf-8\">\n\
             <meta name=\"color-scheme\" content=\"light dark\">\n<title>{}</title>\n{}{}{}",
            escape_markup(&self.frame.title()),
            self.summary().to_svg(),
            section("All rows", &self.to_diagram()),
            section("Step by step", &trace.steps_in_words().join("\n"))
        )
    }
}
