//! The space-time diagram as a self-contained SVG file, styled like the `play` page.
//!
//! Each node has a line and each step a row. A step's caption is next to its mark, on the side away
//! from its messages.

use crate::explain::brief::{Brief, Epoch, NodeSnapshot, StepCaption};
use crate::explain::causes::contradicting;
use crate::explain::highlights::Highlights;
use crate::explain::sheet::{Anchor, Point, Sheet, letters_in, width_of};
use crate::explain::story::{Ending, Moment, StepKind, Story};
use crate::explain::text::wrap;
use crate::shape::folded;

/// The height of a step.
const ROW: f64 = 34.0;
/// The height of a remark between two steps.
const REMARK: f64 = 28.0;
/// The top and the height of the nodes' name cards.
const CARDS: f64 = 76.0;
const CARD: f64 = 34.0;
/// The distance between a line and a caption.
const BESIDE: f64 = 15.0;
/// The normal and the small font size.
const SIZE: f64 = 15.0;
const SMALL: f64 = 13.0;
/// The offsets to try, in order, when an arrow has to bend around the marks of other steps.
const BENDS: [f64; 5] = [0.0, 40.0, -40.0, 80.0, -80.0];
/// The minimum width.
const WIDTH: f64 = 640.0;

impl Story {
    /// Returns the space-time diagram as a self-contained SVG document, which follows the reader's
    /// light or dark theme.
    pub fn to_svg(&self) -> String {
        self.to_svg_highlighting(&Highlights::default())
    }

    /// Like [`to_svg`](Story::to_svg), but takes badges and roles from the given fields.
    pub fn to_svg_highlighting(&self, highlights: &Highlights) -> String {
        let plan = Drawing::new(self, highlights);
        let mut sheet = Sheet::default();
        plan.lifelines(&mut sheet);
        self.steps.iter().for_each(|moment| plan.arrow(&mut sheet, moment));
        plan.heading(&mut sheet);
        for (moment, said) in self.steps.iter().zip(&plan.said) {
            plan.step(&mut sheet, moment, said);
        }
        plan.remarks(&mut sheet);
        let height = plan.closing(&mut sheet);
        sheet.finish(plan.width, height, &self.title(), &self.description())
    }
}

/// The layout of a diagram.
struct Drawing<'a> {
    story: &'a Story,
    /// The x coordinate of each node's line, or `None` if the node is not drawn.
    lines: Vec<Option<f64>>,
    said: Vec<StepCaption>,
    /// The side of each step's caption: 1 for right, -1 for left.
    sides: Vec<f64>,
    /// The nodes before the first step and after each step.
    faces: Vec<Vec<NodeSnapshot>>,
    width: f64,
    /// The distance between two lines.
    pitch: f64,
    /// The numbers of the conflicting steps.
    proof: Vec<usize>,
}

impl<'a> Drawing<'a> {
    fn new(story: &'a Story, highlights: &'a Highlights) -> Self {
        let cast = story.cast();
        let brief = Brief { story, highlights };
        let faces = brief.faces();
        let said = story.steps.iter().enumerate().map(|(at, moment)| {
            let (before, after) = (&faces[at][moment.node], &faces[at + 1][moment.node]);
            brief.said(moment, before, after)
        });
        let said: Vec<StepCaption> = said.collect();
        let place = |node: usize| cast.iter().position(|other| *other == node).unwrap_or(0);
        let last = cast.len().max(1) - 1;
        let sides: Vec<f64> = story.steps.iter().map(|moment| side(moment, last, place)).collect();
        let widest = |node: usize, side: f64| {
            let all = story.steps.iter().zip(&said).zip(&sides);
            let there = all.filter(|((moment, _), told)| moment.node == node && **told == side);
            there.map(|((_, said), _)| said.width() + BESIDE + 8.0).fold(34.0, f64::max)
        };
        let card = |node: usize| width_of(&story.nodes[node], SIZE) * 0.55 + 12.0;
        let (least, most) = match cast.len() {
            ..=3 => (230.0, 270.0),
            4 => (180.0, 210.0),
            _ => (160.0, 180.0),
        };
        let inner = cast.iter().skip(1).take(last.max(1) - 1);
        let inner = inner.flat_map(|node| [widest(*node, 1.0), widest(*node, -1.0)]);
        let pitch = inner.fold(least, f64::max).min(most);

        let digits = story.number_of(story.steps.len()).to_string().len() as f64;
        // Captions on the left may cross other lines, but not the step numbers.
        let lefts = cast.iter().enumerate();
        let lefts =
            lefts.map(|(at, node)| widest(*node, -1.0).max(card(*node)) - at as f64 * pitch);
        let first = 18.0 + 9.0 * digits + lefts.fold(0.0, f64::max);
        let mut lines = vec![None; story.nodes.len()];
        for (at, &node) in cast.iter().enumerate() {
            lines[node] = Some(first + at as f64 * pitch);
        }
        // Captions on the right may cross other lines.
        let ends = cast.iter().filter_map(|node| Some(lines[*node]? + widest(*node, 1.0)));
        let width = ends.fold(WIDTH, f64::max) + 8.0;
        let moments: Vec<&Moment> = story.steps.iter().collect();
        let proof = match &story.ending {
            Ending::Breaks { step, reason, .. } => {
                contradicting(&moments[..moments.len().min(*step)], &story.nodes, reason)
            }
            _ => Vec::new(),
        };
        Drawing { story, lines, said, sides, faces, width, pitch, proof }
    }

    /// Returns the position of a step on its node's line. Step 0 is the start.
    fn place(&self, node: usize, step: usize) -> Option<Point> {
        let remarks = self.story.remarks.iter().filter(|(behind, _)| *behind < step).count();
        let below = match step {
            0 => 4.0,
            _ => ROW * (step as f64 - 0.2) + REMARK * remarks as f64,
        };
        Some(Point { x: self.lines[node]?, y: CARDS + CARD + below })
    }

    /// Returns the y coordinate at which the lines end.
    fn bottom(&self) -> f64 {
        let remarks = self.story.remarks.len() as f64;
        CARDS + CARD + ROW * (self.story.steps.len() as f64 + 0.5) + REMARK * remarks
    }

    fn heading(&self, sheet: &mut Sheet) {
        let at = |y: f64| Point { x: 14.0, y };
        sheet.text(at(32.0), Anchor::Start, "title", &self.story.title());
        let mut summary = self.story.summary();
        if let Some((steps, stands_for)) = &self.story.prefix {
            summary.push_str(&format!("; steps 1 to {steps} lead to: {stands_for}"));
        }
        if let Some(absent) = self.story.absent() {
            summary.push_str(&format!("; {absent}"));
        }
        let summary = folded(&summary, letters_in(self.width - 20.0, SMALL));
        sheet.text(at(56.0), Anchor::Start, "dim", &summary);
        for (name, x) in self.story.nodes.iter().zip(&self.lines) {
            let Some(x) = x.filter(|_| self.story.has_nodes()) else { continue };
            let name = folded(name, letters_in(self.pitch - 34.0, SIZE));
            let width = (width_of(&name, SIZE) * 1.1 + 24.0).max(56.0);
            sheet.rectangle(Point { x: x - width / 2.0, y: CARDS }, (width, CARD), "card");
            sheet.text(Point { x, y: CARDS + 22.0 }, Anchor::Middle, "name", &name);
        }
    }

    /// Draws the nodes' lines in the colours of their epochs: double for a leader, dotted while
    /// down.
    fn lifelines(&self, sheet: &mut Sheet) {
        for (node, x) in self.lines.iter().enumerate() {
            let Some(x) = *x else { continue };
            let mut begun = CARDS + CARD;
            let mut segment = |face: &NodeSnapshot, y: f64| {
                let (from, to) = (Point { x, y: begun }, Point { x, y });
                let hue = hue(face.epoch());
                match (face.up, face.leads) {
                    (false, _) => sheet.line(from, to, "down"),
                    (true, false) => sheet.line(from, to, &format!("life {hue}")),
                    (true, true) => {
                        sheet.line(from, to, &format!("leads {hue}"));
                        sheet.line(from, to, "between");
                    }
                }
                begun = y;
            };
            for (at, moment) in self.story.steps.iter().enumerate() {
                let (before, after) = (&self.faces[at][node], &self.faces[at + 1][node]);
                if moment.node == node && before != after {
                    let y = self.place(node, moment.number).map_or(0.0, |point| point.y);
                    segment(before, y);
                }
            }
            segment(&self.faces[self.story.steps.len()][node], self.bottom());
        }
    }

    /// Draws the arrow of a step's message.
    fn arrow(&self, sheet: &mut Sheet, moment: &Moment) {
        let Some(sender) = moment.from else { return };
        let from = self.place(sender, moment.sent_at.unwrap_or(moment.number));
        let (Some(from), Some(to)) = (from, self.place(moment.node, moment.number)) else { return };
        let said = &self.said[moment.number - 1];
        let hue = hue(said.epoch.as_ref());
        let class = match moment.kind {
            StepKind::Drop => "flight lost".to_string(),
            StepKind::Duplicate => format!("flight doubled {hue}"),
            _ => format!("flight {hue}"),
        };
        let middle = Point { x: (from.x + to.x) / 2.0, y: (from.y + to.y) / 2.0 };
        let by = match sender == moment.node {
            true => Point { x: to.x - self.sides[moment.number - 1] * 80.0, ..middle },
            false => Point { y: middle.y + self.bend(from, to), ..middle },
        };
        let number = self.story.number_of(moment.number);
        sheet.titled(&format!("step {number}: {}", moment.label), |sheet| {
            if by == middle {
                sheet.line(from, to, &class);
            } else {
                sheet.curve(from, by, to, &class);
            }
            sheet.head(by, to, &class);
        });
    }

    /// Returns how far to bend an arrow so that it does not seem to end at a mark that it passes.
    fn bend(&self, from: Point, to: Point) -> f64 {
        let marks = self.story.steps.iter().filter_map(|step| self.place(step.node, step.number));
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
    fn step(&self, sheet: &mut Sheet, moment: &Moment, said: &StepCaption) {
        let Some(at) = self.place(moment.node, moment.number) else { return };
        let number = self.story.number_of(moment.number);
        let beside = |y: f64| Point { x: 10.0, y };
        sheet.text(beside(at.y + 5.0), Anchor::Start, "dim", &number.to_string());
        let is_left = self.sides[moment.number - 1] < 0.0;
        let width = said.width();
        let start = if is_left { at.x - BESIDE - width } else { at.x + BESIDE };
        sheet.titled(&format!("step {number}: {}", self.story.step_in_words(moment)), |sheet| {
            let class = if self.proof.contains(&moment.number) { "ground proof" } else { "ground" };
            let corner = Point { x: start - 3.0, y: at.y - 13.0 };
            sheet.rectangle(corner, (width + 6.0, 26.0), class);
            // The badge is next to the line, so its position does not depend on the font.
            let mut text = Point { x: if is_left { at.x - BESIDE } else { start }, y: at.y + 5.0 };
            if let Some(epoch) = &said.epoch {
                let wide = badge(epoch);
                let left = if is_left { text.x - wide } else { text.x };
                let corner = Point { x: left, y: at.y - 10.0 };
                let class = format!("badge {}", hue(Some(epoch)));
                sheet.rectangle(corner, (wide, 20.0), &class);
                let middle = Point { x: left + wide / 2.0, y: at.y + 5.0 };
                sheet.text(middle, Anchor::Middle, "epoch", &epoch.text);
                text.x += if is_left { -wide - 6.0 } else { wide + 6.0 };
            }
            let anchor = if is_left { Anchor::End } else { Anchor::Start };
            sheet.said(text, anchor, &said.what, &said.came);
            sheet.mark(at, moment.kind);
        });
    }

    /// Draws the remarks between steps, across all lines.
    fn remarks(&self, sheet: &mut Sheet) {
        for (place, (behind, remark)) in self.story.remarks.iter().enumerate() {
            let y = CARDS + CARD + ROW * (*behind as f64 + 0.3) + REMARK * place as f64;
            let at = Point { x: 9.0, y: y + 2.0 };
            sheet.rectangle(at, (self.width - 18.0, REMARK - 4.0), "card");
            sheet.text(Point { x: 22.0, y: y + 19.0 }, Anchor::Start, "name", remark);
        }
    }

    /// Draws the panel with the ending, and returns the height of the document.
    fn closing(&self, sheet: &mut Sheet) -> f64 {
        let top = self.bottom() + 6.0;
        let Some((heading, lines)) = self.story.closing() else { return top + 8.0 };
        let columns = letters_in(self.width - 50.0, SIZE);
        let lines: Vec<String> = lines.iter().flat_map(|line| wrap(line, columns)).collect();
        let height = 38.0 + 21.0 * lines.len() as f64;
        let broken = matches!(self.story.ending, Ending::Breaks { .. } | Ending::Stalls { .. });
        let (panel, verdict) = if broken { ("panel", "verdict") } else { ("card", "name") };
        sheet.rectangle(Point { x: 9.0, y: top }, (self.width - 18.0, height), panel);
        let at = |y: f64| Point { x: 22.0, y: top + y };
        sheet.text(at(25.0), Anchor::Start, verdict, &heading);
        for (place, line) in lines.iter().enumerate() {
            let Point { x, y } = at(47.0 + 21.0 * place as f64);
            let text = line.trim_start();
            let indent = 8.0 * (line.len() - text.len()) as f64;
            sheet.text(Point { x: x + indent, y }, Anchor::Start, "", text);
        }
        top + height + 10.0
    }
}

impl StepCaption {
    fn width(&self) -> f64 {
        let epoch = self.epoch.as_ref().map_or(0.0, |epoch| badge(epoch) + 6.0);
        // The effect is bold.
        let gap = if self.what.is_empty() || self.came.is_empty() { 0.0 } else { 5.0 };
        epoch + width_of(&self.what, SIZE) + gap + width_of(&self.came, SIZE) * 1.1
    }
}

/// Chooses the side of a step's caption: away from the sender of its message, or else from the
/// first receiver. The outermost lines use their outer side.
fn side(moment: &Moment, last: usize, place: impl Fn(usize) -> usize) -> f64 {
    let here = place(moment.node);
    if here == 0 || here == last {
        return if here < last { -1.0 } else { 1.0 };
    }
    let arriving = moment.sends.iter().filter(|sent| !sent.ends.is_empty());
    let first = arriving.min_by_key(|sent| sent.ends[0]).map(|sent| sent.to);
    let other = moment.from.filter(|from| *from != moment.node).or(first);
    if other.is_some_and(|other| place(other) > here) { -1.0 } else { 1.0 }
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
    use crate::explain::tell;
    use crate::explain::toy::{golden, scenario, two_leaders};

    #[test]
    fn a_picture_is_drawn_as_it_was() {
        let trace = two_leaders();
        for (name, scenario, steps) in [
            ("two-leaders.svg", scenario(3), &trace[..]),
            ("five-nodes.svg", scenario(5), &trace[..]),
            ("another-way.svg", scenario(3), &[&trace[..2], &trace[11..]].concat()),
            ("no-steps.svg", scenario(2), &[]),
        ] {
            golden(name, &tell(&scenario, steps, None).to_svg());
        }
    }

    /// Checks that elements are properly nested and that no text opens one.
    #[test]
    fn whatever_a_scenario_is_called_its_picture_is_well_formed() {
        let mut odd = scenario(3).names(&["a<b", "\"c\" & d", "</svg>\u{1}"]);
        odd.model = "<script>&amp;".to_string();
        for steps in [&two_leaders()[..], &[]] {
            let picture = tell(&odd, steps, None).to_svg();
            assert!(!picture.contains("<script") && !picture.contains('\u{1}'));
            let mut open = Vec::new();
            for tag in picture.split('<').skip(1) {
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
