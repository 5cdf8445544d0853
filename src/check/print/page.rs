//! The layout of a report.

use crate::util::columns::{left_aligned, width, wrap_words};
use crate::util::style::Style;
use crate::util::words::printable;

/// The width of a page.
pub const WIDTH: usize = 100;
/// The width of the narrowest page.
const MIN_WIDTH: usize = 40;
/// The width of a label, including the gap after it.
pub const LABEL_WIDTH: usize = 14;
/// The indentation of a label.
pub const INDENT: usize = 2;

/// A report under construction: headlines and labelled rows.
pub struct Page {
    text: String,
    colour: bool,
    width: usize,
}

/// The colour of a headline.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tone {
    /// A check holds.
    Good,
    /// A check is violated.
    Bad,
    /// A check is inconclusive or vacuous.
    Unsure,
    /// A heading without a verdict.
    Plain,
}

impl Page {
    /// Creates an empty page.
    pub fn new(colour: bool) -> Page {
        Page { text: String::new(), colour, width: WIDTH }
    }

    /// Wraps later rows at `columns`, if that is less than [`WIDTH`].
    pub fn fit(&mut self, columns: usize) {
        self.width = columns.clamp(MIN_WIDTH, WIDTH);
    }

    /// Returns whether the page has colours.
    pub fn has_colour(&self) -> bool {
        self.colour
    }

    /// Returns the text.
    pub fn finish(self) -> String {
        self.text
    }

    /// Returns the text so far.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Appends a highlighted line.
    pub fn headline(&mut self, tone: Tone, text: &str) {
        self.block(&(self.paint(tone, text) + "\n"));
    }

    /// Returns `text` highlighted, if the page has colours.
    pub fn paint(&self, tone: Tone, text: &str) -> String {
        let style = match tone {
            Tone::Good => Style::Pass,
            Tone::Bad => Style::Fault,
            Tone::Unsure => Style::Inconclusive,
            Tone::Plain => Style::Bold,
        };
        let text = printable(text);
        if self.colour { [style.sequence(), &text, Style::Plain.sequence()].concat() } else { text }
    }

    /// Appends a line.
    pub fn line(&mut self, text: &str) {
        self.text.push_str(&printable(text));
        self.text.push('\n');
    }

    /// Appends a blank line, unless there is one already.
    pub fn gap(&mut self) {
        if !self.text.is_empty() && !self.text.ends_with("\n\n") {
            self.text.push('\n');
        }
    }

    /// Appends preformatted text. If the page has colours, the caller must escape control characters.
    pub fn block(&mut self, text: &str) {
        if !text.is_empty() {
            let text = text.trim_end_matches('\n');
            self.text.push_str(&if self.colour { text.to_string() } else { printable(text) });
            self.text.push('\n');
        }
    }

    /// Appends a label and its wrapped text, unless the text is empty.
    pub fn row(&mut self, label: &str, text: &str) {
        self.row_with_width(LABEL_WIDTH, label, text);
    }

    /// Appends a label and a list. Lines break between items where possible.
    pub fn list(&mut self, label: &str, items: &[String], separator: &str) {
        self.list_with_width(LABEL_WIDTH, label, items, separator);
    }

    /// Like [`list`](Page::list), with a label that is `columns` wide.
    pub fn list_with_width(
        &mut self,
        columns: usize,
        label: &str,
        items: &[String],
        separator: &str,
    ) {
        let margin = INDENT + columns;
        let mut lines: Vec<String> = Vec::new();
        for (index, item) in items.iter().enumerate() {
            let last = index + 1 == items.len();
            let item = format!("{item}{}", if last { "" } else { separator });
            let needed = width(item.trim_end());
            match lines.last_mut() {
                Some(line) if margin + width(line) + needed <= self.width => {
                    line.push_str(&item);
                }
                Some(_) | None => lines.push(item),
            }
        }
        let mut label = label;
        for line in lines {
            self.row_with_width(columns, label, line.trim_end());
            label = "";
        }
    }

    /// Appends a label and a text that is never wrapped, so that it can be pasted.
    pub fn unwrapped_row(&mut self, label: &str, text: &str) {
        self.line(&format!("{:INDENT$}{}{text}", "", left_aligned(label, LABEL_WIDTH)));
    }

    /// Like [`row`](Page::row), with a label that is `columns` wide.
    pub fn row_with_width(&mut self, columns: usize, label: &str, text: &str) {
        if text.is_empty() {
            return;
        }
        let margin = INDENT + columns;
        let mut first = format!("{:INDENT$}{}", "", left_aligned(label, columns));
        for line in wrap_words(text, self.width.saturating_sub(margin)) {
            self.line(&format!("{first}{line}"));
            first = " ".repeat(margin);
        }
    }

    /// Appends a table of names and descriptions, unless it is empty.
    pub fn table(&mut self, title: &str, rows: &[(String, String)]) {
        if rows.is_empty() {
            return;
        }
        let max_width = rows.iter().map(|(name, _)| width(name)).max().unwrap_or_default();
        self.gap();
        self.headline(Tone::Plain, title);
        for (name, text) in rows {
            self.row_with_width(max_width + 2, name, text);
        }
    }
}
