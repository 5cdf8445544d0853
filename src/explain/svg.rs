//! The space-time diagram as a self-contained SVG file, styled like the `play` page.
//!
//! Each node has a line and each step or fold a row. A step's caption is next to its mark, on the side
//! away from its messages.

use crate::explain::canvas::{Anchor, Canvas, Point, chars_in, width_of};
use crate::explain::captions::{Captioner, Epoch, NodeSnapshot, StepCaption};
use crate::explain::described::Wording;
use crate::explain::ending::Footer;
use crate::explain::folds::Fold;
use crate::explain::highlights::Highlights;
use crate::explain::notation::abbreviate;
use crate::explain::rendered::{Ending, RenderedStep, RenderedTrace, StepKind};
use crate::explain::renderer::render;
use crate::explain::stall::render_run;
use crate::protocol::asides::Aside;
use crate::recovery::FailingRun;
use crate::simulate::Rerun;
use crate::system::causality::conflicting_steps;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::util::columns::{folded, wrap};

/// The height of a step.
const ROW: f64 = 34.0;
/// The height of a remark between two steps.
const REMARK: f64 = 28.0;
/// The height of the band of a fold.
const FOLD: f64 = 22.0;
/// The top and the height of the nodes' name cards.
const CARD_TOP: f64 = 76.0;
const CARD_HEIGHT: f64 = 34.0;
/// The distance between a line and a caption.
const CAPTION_GAP: f64 = 15.0;
/// The normal and the small font size.
const SIZE: f64 = 15.0;
const SMALL: f64 = 13.0;
/// The offsets to try, in order, when an arrow has to bend around the marks of other steps.
const BENDS: [f64; 5] = [0.0, 40.0, -40.0, 80.0, -80.0];
/// The minimum width.
const WIDTH: f64 = 640.0;

impl RenderedTrace {
    /// Returns the space-time diagram as a self-contained SVG document, which follows the reader's
    /// light or dark theme. For the protocol's own description of its nodes and messages, use
    /// [`Counterexample::to_svg`](crate::counterexample::Counterexample::to_svg).
    pub fn to_svg(&self) -> String {
        self.to_svg_highlighting(&Highlights::default())
    }

    /// Like [`to_svg`](RenderedTrace::to_svg), but takes badges and roles from the given fields.
    pub fn to_svg_highlighting(&self, highlights: &Highlights) -> String {
        draw(self, highlights)
    }
}

/// Replays `steps` until they violate `invariant`, and draws them as the protocol describes them.
pub(crate) fn trace_to_svg(
    scenario: &AnyScenario,
    steps: &[AnyStep],
    invariant: Option<&str>,
    stored: Option<FailingRun>,
    highlights: &Highlights,
) -> String {
    let mut trace =
        render(scenario, steps, invariant, stored, Wording::Described { violated: invariant });
    let mut remarks = Vec::new();
    for step in &trace.steps {
        remarks.extend(step.asides.iter().map(|aside| match aside {
            Aside::Remark(text) => (step.number, scenario.with_node_names(text)),
            Aside::Lost { to, message } => {
                let message = trace.with_names(&abbreviate(message));
                (step.number, format!("lost: {message} to {}", trace.nodes[*to]))
            }
        }));
    }
    trace.remarks.extend(remarks);
    draw(&trace, highlights)
}

/// The same for the end of a run that misses its progress `goal`.
pub(crate) fn run_to_svg(
    scenario: &AnyScenario,
    run: &Rerun,
    goal: &str,
    highlights: &Highlights,
) -> String {
    draw(&render_run(scenario, run, goal, Wording::Described { violated: Some(goal) }), highlights)
}

fn draw(trace: &RenderedTrace, highlights: &Highlights) -> String {
    let layout = Layout::new(&Captioner { trace, highlights });
    let mut canvas = Canvas::default();
    layout.lifelines(&mut canvas);
    layout.shown_steps().for_each(|step| layout.arrow(&mut canvas, step));
    layout.heading(&mut canvas);
    for step in layout.shown_steps() {
        layout.step(&mut canvas, step, &layout.captions[step.number - 1]);
    }
    layout.folds(&mut canvas);
    layout.remarks(&mut canvas);
    let height = layout.footer(&mut canvas);
    canvas.finish(layout.width, height, &trace.title(), &trace.description())
}

/// The layout of a diagram.
struct Layout<'a> {
    trace: &'a RenderedTrace,
    /// The text above each node's line.
    names: Vec<String>,
    /// The x coordinate of each node's line, or `None` if the node is not drawn.
    lines: Vec<Option<f64>>,
    captions: Vec<StepCaption>,
    /// The side of each step's caption: 1 for right, -1 for left.
    sides: Vec<f64>,
    /// The nodes before the first step and after each step.
    snapshots: Vec<Vec<NodeSnapshot>>,
    width: f64,
    /// The distance between two lines.
    pitch: f64,
    /// The numbers of the conflicting steps.
    conflicts: Vec<usize>,
    folds: Vec<Fold>,
    /// The row of the start and of each step. The steps of a fold share one.
    rows: Vec<usize>,
}

impl<'a> Layout<'a> {
    fn new(captioner: &Captioner<'a>) -> Self {
        let trace = captioner.trace;
        let visible = trace.visible_nodes();
        let names = captioner.node_titles();
        let snapshots = captioner.snapshots();
        let captions = trace.steps.iter().enumerate().map(|(at, rendered)| {
            let before = &snapshots[at][rendered.node];
            let after = &snapshots[at + 1][rendered.node];
            captioner.caption(rendered, before, after)
        });
        let captions: Vec<StepCaption> = captions.collect();
        let column = |node: usize| visible.iter().position(|other| *other == node).unwrap_or(0);
        let last = visible.len().max(1) - 1;
        let sides: Vec<f64> =
            trace.steps.iter().map(|rendered| side(rendered, last, column)).collect();
        let widest = |node: usize, side: f64| {
            let all = trace.steps.iter().zip(&captions).zip(&sides);
            let matching =
                all.filter(|((rendered, _), placed)| rendered.node == node && **placed == side);
            matching
                .map(|((_, captions), _)| captions.width() + CAPTION_GAP + 8.0)
                .fold(34.0, f64::max)
        };
        let card = |node: usize| width_of(&names[node], SIZE) * 0.55 + 12.0;
        let (min, max) = match visible.len() {
            ..=3 => (230.0, 270.0),
            4 => (180.0, 210.0),
            _ => (160.0, 180.0),
        };
        let inner = visible.iter().skip(1).take(last.max(1) - 1);
        let inner = inner.flat_map(|node| [widest(*node, 1.0), widest(*node, -1.0)]);
        let pitch = inner.fold(min, f64::max).min(max);

        let digits = trace.number_of(trace.steps.len()).to_string().len() as f64;
        // Captions on the left may cross other lines, but not the step numbers.
        let lefts = visible.iter().enumerate();
        let lefts =
            lefts.map(|(at, node)| widest(*node, -1.0).max(card(*node)) - at as f64 * pitch);
        let first = 18.0 + 9.0 * digits + lefts.fold(0.0, f64::max);
        let mut lines = vec![None; trace.nodes.len()];
        for (at, &node) in visible.iter().enumerate() {
            lines[node] = Some(first + at as f64 * pitch);
        }
        // Captions on the right may cross other lines.
        let ends = visible
            .iter()
            .filter_map(|node| Some(lines[*node]? + widest(*node, 1.0).max(card(*node))));
        let width = ends.fold(WIDTH, f64::max) + 8.0;
        let steps: Vec<_> = trace.steps.iter().map(RenderedStep::causality).collect();
        let conflicts = match &trace.ending {
            Ending::Breaks { step, reason, .. } => {
                conflicting_steps(&steps[..steps.len().min(*step)], &trace.nodes, reason)
            }
            _ => Vec::new(),
        };
        let folds = trace.folds(&conflicts);
        let mut rows = vec![0];
        for step in 1..=trace.steps.len() {
            let continues = folds.iter().any(|fold| fold.first < step && step <= fold.last);
            rows.push(rows[step - 1] + usize::from(!continues));
        }
        Layout {
            trace,
            names,
            lines,
            captions,
            sides,
            snapshots,
            width,
            pitch,
            conflicts,
            folds,
            rows,
        }
    }

    /// Returns the steps that have a row of their own.
    fn shown_steps(&self) -> impl Iterator<Item = &RenderedStep> {
        self.trace.steps.iter().filter(|step| !self.is_folded(step.number))
    }

    fn is_folded(&self, step: usize) -> bool {
        step > 0 && (self.row(step - 1) == self.row(step) || self.row(step) == self.row(step + 1))
    }

    fn row(&self, step: usize) -> f64 {
        self.rows.get(step).copied().unwrap_or(step) as f64
    }

    /// Draws each fold across all lines.
    fn folds(&self, canvas: &mut Canvas) {
        for fold in &self.folds {
            let node = self.trace.steps[fold.first - 1].node;
            let Some(Point { y, .. }) = self.position(node, fold.first) else { continue };
            let [first, last] = [fold.first, fold.last].map(|step| self.trace.number_of(step));
            let mut text = format!("{first}–{last}: {}", fold.summary);
            if !fold.changes.is_empty() {
                text += &format!(" ({})", fold.changes.join("; "));
            }
            canvas.with_tooltip(&format!("steps {text}"), |canvas| {
                canvas.rectangle(
                    Point { x: 4.0, y: y - FOLD / 2.0 },
                    (self.width - 13.0, FOLD),
                    "card",
                );
                let text = folded(&text, chars_in(self.width - 24.0, SMALL));
                canvas.text(Point { x: 10.0, y: y + 5.0 }, Anchor::Start, "dim", &text);
            });
        }
    }

    /// Returns the position of a step on its node's line. Step 0 is the start.
    fn position(&self, node: usize, step: usize) -> Option<Point> {
        let remarks = self.trace.remarks.iter().filter(|(after, _)| *after < step).count();
        let below = match step {
            0 => 4.0,
            _ => ROW * (self.row(step) - 0.2) + REMARK * remarks as f64,
        };
        Some(Point { x: self.lines[node]?, y: CARD_TOP + CARD_HEIGHT + below })
    }

    /// Returns the y coordinate at which the lines end.
    fn bottom(&self) -> f64 {
        let remarks = self.trace.remarks.len() as f64;
        CARD_TOP + CARD_HEIGHT + ROW * (self.row(self.trace.steps.len()) + 0.5) + REMARK * remarks
    }

    fn heading(&self, canvas: &mut Canvas) {
        let at = |y: f64| Point { x: 14.0, y };
        canvas.text(at(32.0), Anchor::Start, "title", &self.trace.title());
        let mut summary = self.trace.summary();
        if let Some((steps, description)) = &self.trace.prefix {
            summary.push_str(&format!("; steps 1 to {steps} lead to: {description}"));
        }
        if let Some(hidden) = self.trace.hidden_nodes() {
            summary.push_str(&format!("; {hidden}"));
        }
        let summary = folded(&summary, chars_in(self.width - 20.0, SMALL));
        canvas.text(at(56.0), Anchor::Start, "dim", &summary);
        for (name, x) in self.names.iter().zip(&self.lines) {
            let Some(x) = x.filter(|_| self.trace.has_nodes()) else { continue };
            let name = folded(name, chars_in(self.pitch - 34.0, SIZE));
            let width = (width_of(&name, SIZE) * 1.1 + 24.0).max(56.0);
            canvas.rectangle(
                Point { x: x - width / 2.0, y: CARD_TOP },
                (width, CARD_HEIGHT),
                "card",
            );
            canvas.text(Point { x, y: CARD_TOP + 22.0 }, Anchor::Middle, "name", &name);
        }
    }

    /// Draws the nodes' lines in the colours of their epochs: double for a leader, dotted while
    /// down.
    fn lifelines(&self, canvas: &mut Canvas) {
        for (node, x) in self.lines.iter().enumerate() {
            let Some(x) = *x else { continue };
            let mut top = CARD_TOP + CARD_HEIGHT;
            let mut segment = |snapshot: &NodeSnapshot, y: f64| {
                let (from, to) = (Point { x, y: top }, Point { x, y });
                let hue = hue(snapshot.epoch());
                match (snapshot.up, snapshot.is_leader) {
                    (false, _) => canvas.line(from, to, "down"),
                    (true, false) => canvas.line(from, to, &format!("life {hue}")),
                    (true, true) => {
                        canvas.line(from, to, &format!("leads {hue}"));
                        canvas.line(from, to, "between");
                    }
                }
                top = y;
            };
            for (at, step) in self.trace.steps.iter().enumerate() {
                let before = &self.snapshots[at][node];
                let after = &self.snapshots[at + 1][node];
                if step.node == node && before != after {
                    let y = self.position(node, step.number).map_or(0.0, |point| point.y);
                    segment(before, y);
                }
            }
            segment(&self.snapshots[self.trace.steps.len()][node], self.bottom());
        }
    }

    /// Draws the arrow of a step's message.
    fn arrow(&self, canvas: &mut Canvas, step: &RenderedStep) {
        let Some(sender) = step.from else { return };
        let sent_at = step.sent_at.unwrap_or(step.number);
        let below = if self.is_folded(sent_at) { FOLD / 2.0 } else { 0.0 };
        let from = self.position(sender, sent_at).map(|at| Point { y: at.y + below, ..at });
        let (Some(from), Some(to)) = (from, self.position(step.node, step.number)) else { return };
        let caption = &self.captions[step.number - 1];
        let hue = hue(caption.epoch.as_ref());
        let class = match step.kind {
            StepKind::Drop => "flight lost".to_string(),
            StepKind::Duplicate => format!("flight doubled {hue}"),
            _ => format!("flight {hue}"),
        };
        let middle = Point { x: (from.x + to.x) / 2.0, y: (from.y + to.y) / 2.0 };
        let control = if sender == step.node {
            Point { x: to.x - self.sides[step.number - 1] * 80.0, ..middle }
        } else {
            Point { y: middle.y + self.bend(from, to), ..middle }
        };
        let number = self.trace.number_of(step.number);
        canvas.with_tooltip(&format!("step {number}: {}", self.trace.label_of(step)), |canvas| {
            if control == middle {
                canvas.line(from, to, &class);
            } else {
                canvas.curve(from, control, to, &class);
            }
            canvas.arrowhead(control, to, &class);
        });
    }

    /// Returns how far to bend an arrow so that it does not seem to end at a mark that it passes.
    fn bend(&self, from: Point, to: Point) -> f64 {
        let marks = self.shown_steps().filter_map(|step| self.position(step.node, step.number));
        let marks: Vec<Point> = marks.collect();
        let passes = |bend: &f64| {
            marks.iter().all(|mark| {
                let part = (mark.x - from.x) / (to.x - from.x);
                let y = from.y + (to.y - from.y) * part + 2.0 * part * (1.0 - part) * bend;
                !(0.01..0.99).contains(&part) || (y - mark.y).abs() > 13.0
            })
        };
        BENDS.into_iter().find(passes).unwrap_or(0.0)
    }

    /// Draws a step's number, mark and caption.
    fn step(&self, canvas: &mut Canvas, step: &RenderedStep, caption: &StepCaption) {
        let Some(at) = self.position(step.node, step.number) else { return };
        let number = self.trace.number_of(step.number);
        let beside = |y: f64| Point { x: 10.0, y };
        canvas.text(beside(at.y + 5.0), Anchor::Start, "dim", &number.to_string());
        let is_left = self.sides[step.number - 1] < 0.0;
        let width = caption.width();
        let start = if is_left { at.x - CAPTION_GAP - width } else { at.x + CAPTION_GAP };
        canvas.with_tooltip(
            &format!("step {number}: {}", self.trace.describe_step(step)),
            |canvas| {
                let class =
                    if self.conflicts.contains(&step.number) { "ground proof" } else { "ground" };
                let corner = Point { x: start - 3.0, y: at.y - 13.0 };
                canvas.rectangle(corner, (width + 6.0, 26.0), class);
                // The badge is next to the line, so its position does not depend on the font.
                let mut text =
                    Point { x: if is_left { at.x - CAPTION_GAP } else { start }, y: at.y + 5.0 };
                if let Some(epoch) = &caption.epoch {
                    let badge_width = badge(epoch);
                    let left = if is_left { text.x - badge_width } else { text.x };
                    let corner = Point { x: left, y: at.y - 10.0 };
                    let class = format!("badge {}", hue(Some(epoch)));
                    canvas.rectangle(corner, (badge_width, 20.0), &class);
                    let middle = Point { x: left + badge_width / 2.0, y: at.y + 5.0 };
                    canvas.text(middle, Anchor::Middle, "epoch", &epoch.text);
                    text.x += if is_left { -badge_width - 6.0 } else { badge_width + 6.0 };
                }
                let anchor = if is_left { Anchor::End } else { Anchor::Start };
                canvas.caption(text, anchor, &caption.action, &caption.effect);
                canvas.mark(at, step.kind);
            },
        );
    }

    /// Draws the remarks between steps, across all lines.
    fn remarks(&self, canvas: &mut Canvas) {
        for (index, (after, remark)) in self.trace.remarks.iter().enumerate() {
            let y = CARD_TOP + CARD_HEIGHT + ROW * (self.row(*after) + 0.3) + REMARK * index as f64;
            let at = Point { x: 9.0, y: y + 2.0 };
            canvas.rectangle(at, (self.width - 18.0, REMARK - 4.0), "card");
            canvas.text(Point { x: 22.0, y: y + 19.0 }, Anchor::Start, "name", remark);
        }
    }

    /// Draws the panel with the ending, and returns the height of the document.
    fn footer(&self, canvas: &mut Canvas) -> f64 {
        let top = self.bottom() + 6.0;
        let Some(Footer { heading, lines }) = self.trace.footer() else { return top + 8.0 };
        let columns = chars_in(self.width - 50.0, SIZE);
        let lines: Vec<String> = lines.iter().flat_map(|line| wrap(line, columns)).collect();
        let height = 38.0 + 21.0 * lines.len() as f64;
        let failed = matches!(self.trace.ending, Ending::Breaks { .. } | Ending::Stalls { .. });
        let (panel, verdict) = if failed { ("panel", "verdict") } else { ("card", "name") };
        canvas.rectangle(Point { x: 9.0, y: top }, (self.width - 18.0, height), panel);
        let at = |y: f64| Point { x: 22.0, y: top + y };
        canvas.text(at(25.0), Anchor::Start, verdict, &heading);
        for (index, line) in lines.iter().enumerate() {
            let Point { x, y } = at(47.0 + 21.0 * index as f64);
            let text = line.trim_start();
            let indent = 8.0 * (line.len() - text.len()) as f64;
            canvas.text(Point { x: x + indent, y }, Anchor::Start, "", text);
        }
        top + height + 10.0
    }
}

impl StepCaption {
    fn width(&self) -> f64 {
        let epoch = self.epoch.as_ref().map_or(0.0, |epoch| badge(epoch) + 6.0);
        // The effect is bold.
        let gap = if self.action.is_empty() || self.effect.is_empty() { 0.0 } else { 5.0 };
        epoch + width_of(&self.action, SIZE) + gap + width_of(&self.effect, SIZE) * 1.1
    }
}

/// Chooses the side of a step's caption: away from the sender of its message, or else from the
/// first receiver. The outermost lines use their outer side.
fn side(step: &RenderedStep, last: usize, column: impl Fn(usize) -> usize) -> f64 {
    let own = column(step.node);
    if own == 0 || own == last {
        return if own < last { -1.0 } else { 1.0 };
    }
    let arriving = step.sends.iter().filter(|sent| !sent.ends.is_empty());
    let first = arriving.min_by_key(|sent| sent.ends[0]).map(|sent| sent.to);
    let other = step.from.filter(|from| *from != step.node).or(first);
    if other.is_some_and(|other| column(other) > own) { -1.0 } else { 1.0 }
}

/// Returns the width of a badge.
fn badge(epoch: &Epoch) -> f64 {
    (width_of(&epoch.text, SIZE) * 1.1 + 9.0).max(20.0)
}

/// Returns the CSS class of an epoch: one of five colours, or grey before the first epoch.
fn hue(epoch: Option<&Epoch>) -> String {
    let hue = epoch.map_or(0, |epoch| epoch.hue);
    format!("e{}", if hue == 0 { 0 } else { (hue - 1) % 5 + 1 })
}

#[cfg(test)]
mod tests {
    use crate::explain::render;
    use crate::explain::toy::{golden, scenario, two_leaders};

    #[test]
    fn svg_matches_golden_file() {
        let trace = two_leaders();
        for (name, scenario, steps) in [
            ("two-leaders.svg", scenario(3), &trace[..]),
            ("five-nodes.svg", scenario(5), &trace[..]),
            ("another-way.svg", scenario(3), &[&trace[..2], &trace[11..]].concat()),
            ("no-steps.svg", scenario(2), &[]),
        ] {
            golden(name, &render(&scenario, steps, None).to_svg());
        }
    }

    /// Checks that elements are properly nested and that no text opens one.
    #[test]
    fn svg_is_well_formed_for_any_names() {
        let mut odd = scenario(3).names(&["a<b", "\"c\" & d", "</svg>\u{1}"]);
        odd.model = "<script>&amp;".to_string();
        for steps in [&two_leaders()[..], &[]] {
            let svg = render(&odd, steps, None).to_svg();
            assert!(!svg.contains("<script") && !svg.contains('\u{1}'));
            let mut open = Vec::new();
            for tag in svg.split('<').skip(1) {
                let (tag, _) = tag.split_once('>').expect("every tag is closed");
                match tag.strip_prefix('/') {
                    Some(name) => assert_eq!(open.pop(), Some(name)),
                    None if tag.ends_with('/') => {}
                    None => open.push(tag.split(' ').next().unwrap_or(tag)),
                }
            }
            assert_eq!(open, Vec::<&str>::new());
        }
    }
}
