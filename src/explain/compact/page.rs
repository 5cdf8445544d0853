//! Lays out the compact diagram.

use super::effects::{Describer, Effect, Rank};
use super::lanes::Lanes;
use super::states::describe_states;
use super::{CompactDiagram, PlantedBug, REASON_LINES};
use crate::explain::folds::Fold;
use crate::explain::label::StepLabel;
use crate::explain::notation::abbreviate;
use crate::explain::rendered::{Ending, RenderedStep, RenderedTrace, StepKind};
use crate::explain::text_row::TextRow;
use crate::protocol::asides::Aside;
use crate::scenario::InvariantKind;
use crate::util::columns;
use crate::util::lists::SharedSort;
use crate::util::scan::split_after;
use crate::util::style::Style;
use crate::util::words::{escape_controls, pluralize};

/// The numbers of rows up to which a trace is short, and from which it is long. The shorter a trace,
/// the more lines a step may take for its effects.
pub(super) const SHORT_TRACE: usize = 16;
const LONG_TRACE: usize = 64;
/// The steps and folds that are kept at each end of a long stretch after faults stop.
const STRETCH_ENDS: usize = 8;
/// The lines of steps above which a diagram may be abridged, and the lines that it then keeps.
const MAX_LINES: usize = 140;
const END_LINES: usize = 100;
/// The most lines of one step in such a diagram.
const MAX_STEP_LINES: usize = 24;
/// The room for text below which a page is narrow.
const NARROW: usize = 55;
/// The number of effects above which a step does much.
const MANY_EFFECTS: usize = 8;
/// The indentation of continuation lines.
const INDENT: usize = 2;

/// A text that is kept on one line if possible.
type Phrase = (String, Style);

struct Page<'a> {
    diagram: &'a CompactDiagram,
    describer: Describer<'a>,
    lanes: Lanes<'a>,
    /// The width of the steps' numbers.
    margin: usize,
    /// The number of folds and other steps.
    length: usize,
    /// Whether some step has effects that are only counted.
    has_omissions: bool,
    rows: Vec<TextRow>,
    /// The numbers of rows and of the trace's steps after each step or fold.
    ends: Vec<(usize, usize)>,
}

pub(super) fn to_text(diagram: &CompactDiagram, colour: bool) -> String {
    let trace = &diagram.trace;
    let excerpts = Vec::from_iter(diagram.excerpts.iter().map(|excerpt| {
        let trace = RenderedTrace { ending: trace.ending.clone(), ..excerpt.clone() };
        let part = CompactDiagram {
            has_machines: diagram.has_machines,
            described: diagram.described.clone(),
            ..CompactDiagram::from_trace(trace)
        };
        part.highlighting(diagram.highlights).width(diagram.width)
    }));
    // All parts share their lanes and their notation.
    let mut whole = trace.clone();
    whole.steps.extend(diagram.excerpts.iter().flat_map(|excerpt| excerpt.steps.clone()));
    let mut with_losses = whole.clone();
    for step in &whole.steps {
        for aside in &step.asides {
            if let Aside::Lost { to, message } = aside {
                with_losses.steps.push(loss(step, *to, message));
            }
        }
    }
    let margin = trace.number_of(trace.steps.len()).to_string().len() + 2;
    let mut page = Page {
        diagram,
        describer: Describer::new(diagram, &whole.steps),
        lanes: Lanes::new(&with_losses, margin + 2, diagram.width * 3 / 10),
        margin,
        length: 0,
        has_omissions: false,
        rows: Vec::new(),
        ends: Vec::new(),
    };
    page.section("waiting:", &diagram.open_requests);
    page.separate();
    let mut shown = 0;
    for part in excerpts.iter().chain([diagram]) {
        (page.diagram, page.describer.diagram) = (part, part);
        page.gap(part.trace.left_out - shown);
        page.steps(whole.steps.len());
        shown = part.trace.left_out + part.trace.steps.len();
    }
    page.abridge();
    if let Some(PlantedBug { description, step: None }) = diagram.bug {
        page.bug("the bug", description);
    }
    page.legend();
    page.section("operations that conflict:", &diagram.conflict);
    page.ending();
    let mut text = String::new();
    page.rows.iter().for_each(|row| row.write(colour, &mut text));
    text
}

impl Page<'_> {
    /// Adds the steps of the current part. All parts have `total` steps.
    fn steps(&mut self, total: usize) {
        let trace = &self.diagram.trace;
        let needless = &self.diagram.needless_losses[..];
        let violating = match trace.ending {
            Ending::Breaks { step, .. } => Some(step),
            _ => None,
        };
        let buggy = self.diagram.bug.as_ref().and_then(|bug| bug.step);
        let annotated = trace.steps.iter().filter(|step| !step.asides.is_empty());
        let annotated = Vec::from_iter(annotated.map(|step| step.number));
        let kept = [violating.as_slice(), buggy.as_slice(), needless, &annotated].concat();
        let folds = trace.folding_undecided(trace.folds(&kept));
        self.length = total - folds.iter().map(|fold| fold.last - fold.first).sum::<usize>();
        self.lanes.up = (0..trace.nodes.len()).map(|node| !trace.down.contains(&node)).collect();
        self.remarks_after(0);
        let mut folds = folds.iter().peekable();
        let mut times = 1;
        let mut stretch = Vec::new();
        for step in &trace.steps {
            self.lanes.up[step.node] = step.up;
            let rows = self.rows.len();
            let is_fold_end = folds.peek().is_some_and(|fold| fold.last == step.number);
            if let Some(fold) = folds.next_if(|fold| fold.last == step.number) {
                self.fold(fold);
            } else if needless.len() > 1 && needless.contains(&step.number) {
                if needless.last() == Some(&step.number) {
                    let count = pluralize(needless.len(), "lost message");
                    let text = format!("⋮  {count} not shown: it also fails if they arrive");
                    self.line(self.margin - 1, text, Style::Faint);
                }
            } else if folds.peek().is_none_or(|fold| step.number < fold.first) {
                let is_next_folded = folds.peek().is_some_and(|fold| fold.first == step.number + 1);
                if self.diagram.is_unstable && !is_next_folded && self.is_repeated(step) {
                    times += 1;
                } else {
                    self.step(step, std::mem::replace(&mut times, 1));
                }
            }
            // Only the fold of an undecided run may include annotated steps.
            if folds.peek().is_none_or(|fold| step.number < fold.first) && !is_fold_end {
                self.annotations(step);
            }
            if self.rows.len() > rows {
                stretch.push((self.rows.len(), step.number));
                self.ends.push((self.rows.len(), trace.number_of(step.number)));
            }
            if trace.remarks_after(step.number).next().is_some() {
                self.shorten(&std::mem::take(&mut stretch));
            }
            self.remarks_after(step.number);
        }
    }

    /// Omits the middle of a long stretch between two remarks of a run that does not recover. A
    /// sampled schedule may wander for a thousand steps before it loops. `stretch` has the numbers
    /// of rows and of steps after each step or fold.
    fn shorten(&mut self, stretch: &[(usize, usize)]) {
        if self.diagram.kind != Some(InvariantKind::Recovers) || stretch.len() <= LONG_TRACE {
            return;
        }
        let (first_row, first_step) = stretch[STRETCH_ENDS - 1];
        let (last_row, last_step) = stretch[stretch.len() - STRETCH_ENDS - 1];
        if self.diagram.trace.remarks.iter().any(|(after, _)| *after < first_step) {
            let end = self.rows.split_off(last_row);
            self.rows.truncate(first_row);
            self.gap(last_step - first_step);
            self.ends.retain(|(row, _)| *row <= first_row || *row > last_row);
            for (row, _) in self.ends.iter_mut().filter(|(row, _)| *row > last_row) {
                *row = *row - last_row + self.rows.len();
            }
            self.rows.extend(end);
        }
    }

    /// Replaces the beginning of a long trace with a row that says where it is. A stalled run has only
    /// selected steps, of which the first matter most.
    fn abridge(&mut self) {
        let Some(rest) = self.diagram.rest.as_ref() else { return };
        if self.rows.len() > MAX_LINES {
            self.cut_long_steps(rest);
        }
        let total = self.rows.len();
        if total <= MAX_LINES || !self.diagram.excerpts.is_empty() {
            return;
        }
        let cut = self.ends.iter().find(|(row, _)| (total - END_LINES..total).contains(row));
        let Some(&(row, steps)) = cut else { return };
        let end = self.rows.split_off(row);
        self.rows.clear();
        let text = format!("⋮  {} not shown; {rest}", pluralize(steps, "earlier step"));
        self.line(self.margin - 1, text, Style::Faint);
        self.rows.extend(end);
    }

    /// Keeps only both ends of each step that has many lines.
    fn cut_long_steps(&mut self, rest: &str) {
        let mut rows = std::mem::take(&mut self.rows).into_iter();
        let mut start = 0;
        for (end, steps) in std::mem::take(&mut self.ends) {
            let mut own = Vec::from_iter(rows.by_ref().take(end - start));
            if own.len() > MAX_STEP_LINES {
                self.rows.extend(own.drain(..STRETCH_ENDS));
                let omitted = own.drain(..own.len() - STRETCH_ENDS).count();
                let text = format!("⋮  {omitted} lines of this step not shown; {rest}");
                self.line(self.margin - 1, text, Style::Faint);
            }
            self.rows.extend(own);
            self.ends.push((self.rows.len(), steps));
            start = end;
        }
        self.rows.extend(rows);
    }

    /// Adds a row for omitted steps, if there are any.
    fn gap(&mut self, steps: usize) {
        if steps > 0 {
            let text = format!("⋮  {} not shown", pluralize(steps, "step"));
            self.line(self.margin - 1, text, Style::Faint);
        }
    }

    /// Returns whether `step` is a timeout without effects, and the next step is the same.
    fn is_repeated(&self, step: &RenderedStep) -> bool {
        let trace = &self.diagram.trace;
        let is_idle = |step: &RenderedStep| {
            step.kind == StepKind::Timeout
                && step.diffs.is_empty()
                && step.sends.is_empty()
                && step.events.is_empty()
        };
        is_idle(step)
            && trace.remarks_after(step.number).next().is_none()
            && trace.steps.get(step.number).is_some_and(|next| {
                is_idle(next) && next.node == step.node && next.subject == step.subject
            })
    }

    /// Adds a step that is the last of `times` equal ones.
    fn step(&mut self, step: &RenderedStep, times: usize) {
        let style = match step.kind {
            StepKind::Deliver | StepKind::Action | StepKind::Start => Style::Message,
            StepKind::Timeout | StepKind::Tick => Style::Timer,
            StepKind::Input => Style::Input,
            StepKind::Drop
            | StepKind::Duplicate
            | StepKind::Crash
            | StepKind::Restart
            | StepKind::Wiped => Style::Fault,
        };
        let mut row = self.lanes.draw(step, style);
        let number = self.diagram.trace.number_of(step.number);
        row.put(0, &format!("{number:>0$}", self.margin), Style::Faint);
        if self.describer.is_violating(step) {
            row.put(0, "✗", Style::Fault);
        }
        let mut action = (self.lanes.prefix(step) + &self.describer.action(step), style);
        if times > 1 {
            action.0 += &format!(", {times} times");
        }
        let mut effects = self.describer.effects(step, &action.0);
        let mut shown = self.select(&action, &effects);
        for field in self.describer.unchanged(step) {
            self.add_unchanged(&action, field, &mut effects, &mut shown);
        }
        self.has_omissions |= shown.contains(&false);
        self.add(
            row,
            &self.lanes.lifelines(),
            self.lanes.right,
            &phrases(&action, &effects, &shown),
        );
    }

    /// Adds the bug if it shows first in `step`, and the step's asides.
    fn annotations(&mut self, step: &RenderedStep) {
        let diagram = self.diagram;
        if let Some(bug) = diagram.bug.as_ref().filter(|bug| bug.step == Some(step.number)) {
            self.bug("the bug takes effect here", bug.description);
        }
        for aside in &step.asides {
            let (row, phrase) = match aside {
                Aside::Remark(text) => (self.lanes.lifelines(), (format!("★ {text}"), Style::Bold)),
                Aside::Lost { to, message } => {
                    let loss = loss(step, *to, message);
                    let text = self.lanes.prefix(&loss) + &self.describer.action(&loss);
                    (self.lanes.draw(&loss, Style::Fault), (text, Style::Fault))
                }
            };
            self.add(row, &self.lanes.lifelines(), self.lanes.right, &[phrase]);
        }
    }

    fn bug(&mut self, introduction: &str, description: &str) {
        let phrase = (format!("⚑ {introduction}: {description}"), Style::Fault);
        self.add(self.lanes.lifelines(), &self.lanes.lifelines(), self.lanes.right, &[phrase]);
    }

    /// Selects the essential effects and the best other one, and then as many as fit.
    fn select(&self, action: &Phrase, effects: &[Effect]) -> Vec<bool> {
        let room = self.diagram.width - self.lanes.right;
        let height = |shown: &[bool]| flow(&phrases(action, effects, shown), room).len();
        let mut order = Vec::from_iter(0..effects.len());
        order.shared_sort_by_key(|index| effects[*index].rank);
        let mut shown = vec![false; effects.len()];
        // A narrow page, or a step that does much, needs another line.
        let least = height(&shown) + usize::from(room < NARROW || effects.len() > MANY_EFFECTS);
        for (position, index) in order.into_iter().enumerate() {
            if effects[index].rank == Rank::Routine
                && shown.iter().filter(|is_shown| **is_shown).count() < position
            {
                break;
            }
            let allowed = match effects[index].rank {
                _ if position == 0 => usize::MAX,
                Rank::Essential | Rank::Pinned | Rank::Suspect | Rank::Spare => usize::MAX,
                Rank::Read | Rank::Prominent if self.length <= SHORT_TRACE => least + 2,
                Rank::Ordinary if self.length <= SHORT_TRACE => least + 1,
                Rank::Read | Rank::Prominent if self.length < LONG_TRACE => least + 1,
                Rank::Read => least + 1,
                Rank::Prominent | Rank::Ordinary | Rank::Routine => least,
            };
            let before = height(&shown);
            shown[index] = true;
            shown[index] = height(&shown) <= before.max(allowed);
        }
        let all = vec![true; effects.len()];
        if height(&all) <= height(&shown) { all } else { shown }
    }

    /// Appends an unchanged field to the `effects` of a step. It may displace only those that repeat the
    /// step's message, such as `log +[Entry(…)]`.
    fn add_unchanged(
        &self,
        action: &Phrase,
        field: Effect,
        effects: &mut Vec<Effect>,
        shown: &mut Vec<bool>,
    ) {
        let room = self.diagram.width - self.lanes.right;
        let height =
            |effects: &[Effect], shown: &[bool]| flow(&phrases(action, effects, shown), room).len();
        let (before, rank) = (height(effects, shown), field.rank);
        effects.push(field);
        shown.push(true);
        if rank == Rank::Pinned || height(effects, shown) <= before {
            return;
        }

        let is_informative = |(effect, is_shown): (&Effect, &bool)| {
            *is_shown && (effect.rank == Rank::Essential || !effect.text.contains("(…)"))
        };
        let informative = Vec::from_iter(effects.iter().zip(&*shown).map(is_informative));
        if height(effects, &informative) <= before {
            *shown = informative;
        } else if rank == Rank::Spare {
            effects.pop();
            shown.pop();
        }
    }

    fn fold(&mut self, fold: &Fold) {
        let mut row = self.lanes.lifelines();
        row.put(self.margin - 1, "⋮", Style::Faint);
        let effects =
            fold.changes.iter().map(|text| Effect { text: text.clone(), rank: Rank::Essential });
        let effects = Vec::from_iter(effects);
        let phrases =
            phrases(&(fold.summary.clone(), Style::Timer), &effects, &vec![true; effects.len()]);
        self.add(row, &self.lanes.lifelines(), self.lanes.right, &phrases);
    }

    fn remarks_after(&mut self, number: usize) {
        let trace = &self.diagram.trace;
        let mut remarks = Vec::new();
        if let (0, Some(roles)) = (number, &self.diagram.initial_roles) {
            remarks.push(format!("at the start: {roles}"));
        }
        if let Some((_, description)) = trace.prefix.as_ref().filter(|(steps, _)| *steps == number)
        {
            remarks.push(format!("the steps above are scripted: {description}"));
        }
        remarks.extend(trace.remarks_after(number).map(str::to_string));
        if !remarks.is_empty() {
            self.line(self.margin + 2, format!("── {}", remarks.join("; ")), Style::Bold);
        }
    }

    fn legend(&mut self) {
        let mut notes = Vec::new();
        if self.diagram.trace.steps.iter().any(|step| step.kind == StepKind::Deliver) {
            notes.push("a message is drawn when it arrives".to_string());
        }
        if !self.diagram.described.is_empty() {
            notes.push("main fields only".to_string());
        }
        if self.diagram.kind == Some(InvariantKind::Converges) {
            notes
                .push("✗: it does not converge from here, but the cause may be in any step".into());
        }
        if self.has_omissions {
            notes.push("(+n): more effects, not shown".to_string());
        }
        for name in &self.describer.notation.wrappers {
            notes.push(format!("{name}(x) is written x"));
        }
        if !notes.is_empty() {
            self.line(self.margin + 2, format!("[{}]", notes.join(" · ")), Style::Faint);
        }
        if !self.diagram.legend.is_empty() {
            let explanations = self.diagram.legend.join(" · ");
            self.line(self.margin + 2, format!("[{explanations}]"), Style::Faint);
        }
    }

    /// Adds the final states, or what is known about a stalled run or a replay that diverges.
    fn ending(&mut self) {
        let CompactDiagram { trace, states, unchanged, .. } = self.diagram;
        let mut lines = Vec::new();
        let mut heading =
            if trace.steps.is_empty() { "initial state:" } else { "final state:" }.to_string();
        match (&trace.ending, trace.footer()) {
            (Ending::Stalls { nodes, .. }, Some(mut footer)) => {
                if !states.is_empty() {
                    footer.lines.truncate(footer.lines.len() - nodes.len());
                }
                heading = "the run and its final state:".to_string();
                lines.extend(footer.lines.iter().skip(REASON_LINES).map(|line| abbreviate(line)));
            }
            (Ending::WentAnotherWay { .. }, Some(footer)) => {
                heading = footer.heading;
                lines = footer.lines;
            }
            _ => {}
        }
        lines.extend(describe_states(states, unchanged, trace, &self.describer.notation));
        if !self.diagram.also_violated.is_empty() {
            let names = self.diagram.also_violated.iter().map(|name| format!("`{name}`"));
            lines.push(format!("it also violates {}", Vec::from_iter(names).join(", ")));
        }
        self.section(&heading, &lines);
    }

    /// Adds `lines` under a heading, if there are any.
    fn section(&mut self, heading: &str, lines: &[String]) {
        if lines.is_empty() {
            return;
        }
        self.separate();
        self.line(INDENT, heading.to_string(), Style::Bold);
        for line in lines {
            self.line(2 * INDENT, line.clone(), Style::Plain);
        }
    }

    /// Adds an empty row, except at the top.
    fn separate(&mut self) {
        if !self.rows.is_empty() {
            self.rows.push(TextRow::default());
        }
    }

    fn line(&mut self, column: usize, text: String, style: Style) {
        self.add(TextRow::default(), &TextRow::default(), column, &[(text, style)]);
    }

    /// Writes `phrases` from `column` of `first`, and continues on copies of `next`.
    fn add(&mut self, mut first: TextRow, next: &TextRow, column: usize, phrases: &[Phrase]) {
        for line in flow(phrases, self.diagram.width - column) {
            for (offset, (text, style)) in line {
                first.put(column + offset, &text, style);
            }
            self.rows.push(std::mem::replace(&mut first, next.clone()));
        }
    }
}

/// Returns the loss of a message that the node of `step` has discarded, as if it were a step.
fn loss(step: &RenderedStep, to: usize, message: &str) -> RenderedStep {
    RenderedStep {
        node: to,
        kind: StepKind::Drop,
        label_parts: StepLabel::default(),
        subject: message.to_string(),
        from: Some(step.node),
        sent_at: None,
        ..step.clone()
    }
}

/// Returns the text of a step: `action ⇒ effect; effect (+2)`.
fn phrases(action: &Phrase, effects: &[Effect], shown: &[bool]) -> Vec<Phrase> {
    let selected = Vec::from_iter(effects.iter().zip(shown).filter(|(_, is_shown)| **is_shown));
    let omitted = effects.len() - selected.len();
    let mut phrases = vec![action.clone()];
    for (index, (effect, _)) in selected.iter().enumerate() {
        let start = if index == 0 { "⇒ " } else { "" };
        let end = match omitted {
            _ if index + 1 < selected.len() => ";".to_string(),
            0 => String::new(),
            _ => format!(" (+{omitted})"),
        };
        phrases.push((format!("{start}{}{end}", effect.text), Style::Plain));
    }
    phrases
}

/// Wraps phrases into lines of `width` columns, and returns each piece with its column. Lines break
/// between phrases if possible, or else after punctuation, or else at spaces.
fn flow(phrases: &[Phrase], width: usize) -> Vec<Vec<(usize, Phrase)>> {
    let texts = Vec::from_iter(phrases.iter().map(|(text, _)| escape_controls(text) + " "));
    let (mut pieces, mut styles) = (Vec::new(), Vec::new());
    for (text, (_, style)) in texts.iter().zip(phrases) {
        pieces.extend(fitting_pieces(text, &["; ", ", "], width.saturating_sub(INDENT)));
        styles.resize(pieces.len(), *style);
    }

    let mut styles = styles.into_iter();
    let mut lines = Vec::new();
    for line in columns::lines_of(&pieces, [width, width.saturating_sub(INDENT)]) {
        let mut column = if lines.is_empty() { 0 } else { INDENT };
        let placed = line.into_iter().zip(&mut styles).map(|(piece, style)| {
            let start = column;
            column += columns::width(piece);
            (start, (piece.to_string(), style))
        });
        lines.push(Vec::from_iter(placed));
    }
    lines
}

/// Splits `phrase` into pieces of at most `width` columns, at the first of `separators` that suffices.
fn fitting_pieces<'t>(phrase: &'t str, separators: &[&str], width: usize) -> Vec<&'t str> {
    match separators {
        _ if columns::width(phrase.trim_end()) <= width => vec![phrase],
        [] => columns::pieces(phrase, width),
        [first, rest @ ..] => {
            let parts = split_after(phrase, first).into_iter();
            parts.flat_map(|part| fitting_pieces(part, rest, width)).collect()
        }
    }
}
