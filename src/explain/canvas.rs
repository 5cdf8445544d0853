//! A builder for SVG documents, and the diagram's style sheet.

use std::fmt::Write;

use crate::explain::rendered::StepKind;
use crate::util::columns;
use crate::util::markup::escape_markup;

/// The style sheet, light and dark, matching the `play` page. Epoch colours also differ in
/// lightness, for print and for colour-blind readers (after Okabe and Ito, "Color Universal
/// Design", 2008). It avoids CSS variables, which some SVG renderers lack.
const STYLE: &str = "\
text{font:15px system-ui,'Segoe UI',Roboto,'Helvetica Neue',Arial,'DejaVu Sans',sans-serif;\
fill:#16181d}
.title{font-size:19px;font-weight:600}
.dim{font-size:13px;fill:#5c6370}
.name,.came{font-weight:700}
.epoch{font-weight:700;fill:#fff}
.verdict{font-weight:700;fill:#b3261e}
.paper,.mark{fill:#fff}
.card{fill:#fff;stroke:#c9ced6}
.ground{fill:#fff;fill-opacity:.85}
.proof{stroke:#b3261e;stroke-width:3}
.panel{fill:#fde8e6;stroke:#b3261e;stroke-width:2}
.life,.flight,.leads{fill:none}
.life{stroke-width:5}
.leads{stroke-width:11}
.between{stroke:#fff;stroke-width:3}
.down{stroke:#5c6370;stroke-width:3;stroke-dasharray:2 7}
.flight{stroke-width:2.2}
.doubled{stroke-dasharray:5 4}
.mark,.icon{stroke:#16181d;stroke-width:2;stroke-linecap:round;stroke-linejoin:round}
.icon{fill:none}
.dot{fill:#16181d}
.bad{stroke:#b3261e}
.badge{stroke:none}
.e0{stroke:#7d8590;fill:#7d8590}
.e1{stroke:#0072b2;fill:#0072b2}
.e2{stroke:#c25700;fill:#c25700}
.e3{stroke:#00795b;fill:#00795b}
.e4{stroke:#a8427f;fill:#a8427f}
.e5{stroke:#6b5b00;fill:#6b5b00}
.lost{stroke:#b3261e;fill:#b3261e}
@media (prefers-color-scheme:dark){
text{fill:#eceff4}
.dim{fill:#a4adba}
.epoch{fill:#111418}
.verdict{fill:#ff8a80}
.paper,.mark,.ground{fill:#111418}
.card{fill:#20262e;stroke:#3a424e}
.proof,.bad{stroke:#ff8a80}
.panel{fill:#4a1512;stroke:#ff8a80}
.between{stroke:#111418}
.down{stroke:#a4adba}
.mark,.icon{stroke:#eceff4}
.dot{fill:#eceff4}
.e0{stroke:#8b949e;fill:#8b949e}
.e1{stroke:#56b4e9;fill:#56b4e9}
.e2{stroke:#ff9a4d;fill:#ff9a4d}
.e3{stroke:#3ddbac;fill:#3ddbac}
.e4{stroke:#f08cc6;fill:#f08cc6}
.e5{stroke:#f0e442;fill:#f0e442}
.lost{stroke:#ff8a80;fill:#ff8a80}
}
";

/// A position in pixels from the upper left corner.
#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
pub(super) struct Point {
    pub(super) x: f64,
    pub(super) y: f64,
}

/// The horizontal alignment of a text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Anchor {
    Start,
    Middle,
    End,
}

impl Anchor {
    fn name(self) -> &'static str {
        match self {
            Anchor::Start => "start",
            Anchor::Middle => "middle",
            Anchor::End => "end",
        }
    }
}

/// SVG elements in painting order.
#[derive(Default)]
pub(super) struct Canvas {
    elements: String,
}

impl Canvas {
    /// Draws a text with its baseline at `at`.
    pub(super) fn text(&mut self, at: Point, anchor: Anchor, class: &str, text: &str) {
        let Point { x, y } = at;
        let anchor = anchor.name();
        let (spaces, text) = (spaces(text), escape_markup(text));
        self.element(format_args!(
            "<text x=\"{x:.1}\" y=\"{y:.1}\" text-anchor=\"{anchor}\" class=\"{class}\"{spaces}>\
             {text}</text>"
        ));
    }

    /// Draws a caption: what happened, followed by its effect in bold.
    pub(super) fn caption(&mut self, at: Point, anchor: Anchor, action: &str, effect: &str) {
        let Point { x, y } = at;
        let anchor = anchor.name();
        let gap = if action.is_empty() || effect.is_empty() { "" } else { " " };
        let spaces = spaces(&format!("{action}{effect}"));
        let action = escape_markup(action);
        let effect = escape_markup(effect);
        self.element(format_args!(
            "<text x=\"{x:.1}\" y=\"{y:.1}\" text-anchor=\"{anchor}\"{spaces}>{action}{gap}\
             <tspan class=\"came\">{effect}</tspan></text>"
        ));
    }

    pub(super) fn line(&mut self, from: Point, to: Point, class: &str) {
        let Point { x: x1, y: y1 } = from;
        let Point { x: x2, y: y2 } = to;
        self.element(format_args!(
            "<line x1=\"{x1:.1}\" y1=\"{y1:.1}\" x2=\"{x2:.1}\" y2=\"{y2:.1}\" class=\"{class}\"/>"
        ));
    }

    pub(super) fn rectangle(&mut self, at: Point, size: (f64, f64), class: &str) {
        let Point { x, y } = at;
        let (width, height) = size;
        self.element(format_args!(
            "<rect x=\"{x:.1}\" y=\"{y:.1}\" width=\"{width:.1}\" height=\"{height:.1}\" \
             rx=\"5\" class=\"{class}\"/>"
        ));
    }

    /// Draws an arrowhead that points from `from` to the edge of the mark at `to`.
    pub(super) fn arrowhead(&mut self, from: Point, to: Point, class: &str) {
        let (dx, dy) = (to.x - from.x, to.y - from.y);
        let length = (dx * dx + dy * dy).sqrt().max(1.0);
        let (dx, dy) = (dx / length, dy / length);
        let corner = |back: f64, aside: f64| {
            let (x, y) = (to.x - dx * back - dy * aside, to.y - dy * back + dx * aside);
            format!("{x:.1},{y:.1}")
        };
        let tip = corner(10.0, 0.0);
        let one = corner(21.0, 4.5);
        let other = corner(21.0, -4.5);
        self.element(format_args!("<polygon points=\"{tip} {one} {other}\" class=\"{class}\"/>"));
    }

    /// Draws a quadratic curve with the control point `control`.
    pub(super) fn curve(&mut self, from: Point, control: Point, to: Point, class: &str) {
        let [Point { x: x1, y: y1 }, Point { x: x2, y: y2 }, Point { x: x3, y: y3 }] =
            [from, control, to];
        self.element(format_args!(
            "<path d=\"M{x1:.1} {y1:.1}Q{x2:.1} {y2:.1} {x3:.1} {y3:.1}\" class=\"{class}\" \
             style=\"fill:none\"/>"
        ));
    }

    /// Draws the mark of a step on its node's line.
    pub(super) fn mark(&mut self, at: Point, kind: StepKind) {
        let Point { x, y } = at;
        let icon = match kind {
            StepKind::Deliver | StepKind::Action | StepKind::Start => "",
            StepKind::Input => "M-4-5L5 0L-4 5Z",
            StepKind::Timeout => "M0-4.5V0L3 2",
            StepKind::Tick => "M-5 0L-1 4L6-5",
            StepKind::Crash => "M-5-5L5 5M5-5L-5 5",
            StepKind::Restart | StepKind::Wiped => "M5-2A5.5 5.5 0 1 0 5 3M5.5-6V-1.5H1",
            StepKind::Drop => "M-4 4L4-4",
            StepKind::Duplicate => "M-6-6H2V2H-6ZM-2-2H6V6H-2Z",
        };
        let bad = if matches!(kind, StepKind::Crash | StepKind::Drop) { " bad" } else { "" };
        self.element(format_args!(
            "<circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"9.5\" class=\"mark{bad}\"/>"
        ));
        match icon {
            "" => self.element(format_args!(
                "<circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"3.5\" class=\"dot\"/>"
            )),
            icon => self.element(format_args!(
                "<path transform=\"translate({x:.1} {y:.1}) scale(.8)\" d=\"{icon}\" \
                 class=\"icon{bad}\"/>"
            )),
        }
    }

    /// Groups the elements that `draw` adds under a tooltip.
    pub(super) fn with_tooltip(&mut self, title: &str, draw: impl FnOnce(&mut Canvas)) {
        self.element(format_args!("<g><title>{}</title>", escape_markup(title)));
        draw(self);
        self.element(format_args!("</g>"));
    }

    fn element(&mut self, element: std::fmt::Arguments<'_>) {
        self.elements.write_fmt(element).expect("a string takes all that is written");
        self.elements.push('\n');
    }

    /// Returns the document. `title` and `description` are for screen readers.
    pub(super) fn finish(self, width: f64, height: f64, title: &str, description: &str) -> String {
        let title = escape_markup(title);
        let description = escape_markup(description);
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width:.0}\" \
             height=\"{height:.0}\" viewBox=\"0 0 {width:.0} {height:.0}\" role=\"img\" \
             aria-labelledby=\"title description\">\n\
             <title id=\"title\">{title}</title>\n\
             <desc id=\"description\">{description}</desc>\n\
             <style>\n{STYLE}</style>\n\
             <rect width=\"100%\" height=\"100%\" class=\"paper\"/>\n\
             {}</svg>\n",
            self.elements
        )
    }
}

/// Returns the attribute that keeps a run of spaces from being collapsed, if `text` has one.
fn spaces(text: &str) -> &'static str {
    if text.contains("  ") { " xml:space=\"preserve\"" } else { "" }
}

/// Estimates the width of `text` in the widest of the common fonts.
pub(super) fn width_of(text: &str, size: f64) -> f64 {
    let width = |glyph: &str| match glyph.chars().next().unwrap_or(' ') {
        _ if columns::width(glyph) > 1 => 1.05,
        'i' | 'j' | 'l' | '.' | ',' | ':' | ';' | '\'' | '|' | '!' | 'I' => 0.32,
        'f' | 't' | 'r' | '(' | ')' | '[' | ']' | ' ' | '-' | '/' => 0.4,
        'm' | 'w' | 'M' | 'W' | '★' | '…' | '→' | '@' | '%' => 0.95,
        ch if ch.is_uppercase() => 0.69,
        _ => 0.61,
    };
    columns::glyphs(text).map(width).sum::<f64>() * size
}

/// Estimates how many columns fit into `width`.
pub(super) fn chars_in(width: f64, size: f64) -> usize {
    (width / (size * 0.56)).max(4.0) as usize
}
