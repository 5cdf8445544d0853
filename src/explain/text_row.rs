//! A line of a diagram in a terminal.

use crate::util::columns::{glyphs, width};
use crate::util::style::Style;
use crate::util::words::escape_controls;

/// One line of output, which can be written at any column.
#[derive(Clone, Default)]
pub(super) struct TextRow(Vec<Cell>);

#[derive(Clone, PartialEq)]
enum Cell {
    Blank,
    Glyph(String, Style),
    /// A further column of the wide glyph on its left.
    Covered,
}

impl TextRow {
    pub(super) fn put(&mut self, mut column: usize, text: &str, style: Style) {
        for glyph in glyphs(&escape_controls(text)) {
            let end = column + width(glyph).max(1);
            self.0.resize(self.0.len().max(end), Cell::Blank);
            self.split_at(column);
            self.split_at(end);
            self.0[column..end].fill(Cell::Covered);
            self.0[column] =
                if glyph == " " { Cell::Blank } else { Cell::Glyph(glyph.to_string(), style) };
            column = end;
        }
    }

    /// Erases the wide glyph that starts before `column` and covers it, if there is one.
    fn split_at(&mut self, column: usize) {
        if self.0.get(column) == Some(&Cell::Covered) {
            let start = self.0[..column].iter().rposition(|cell| *cell != Cell::Covered);
            let rest = self.0[column..].iter().take_while(|cell| **cell == Cell::Covered).count();
            self.0[start.unwrap_or(0)..column + rest].fill(Cell::Blank);
        }
    }

    pub(super) fn write(&self, colour: bool, page: &mut String) {
        let length = self.0.iter().rposition(|cell| *cell != Cell::Blank).map_or(0, |at| at + 1);
        let mut current = Style::Plain;
        for cell in &self.0[..length] {
            match cell {
                Cell::Blank => page.push(' '),
                Cell::Glyph(glyph, style) => {
                    if colour && *style != current {
                        page.push_str(style.sequence());
                        current = *style;
                    }
                    page.push_str(glyph);
                }
                Cell::Covered => {}
            }
        }
        if current != Style::Plain {
            page.push_str(Style::Plain.sequence());
        }
        page.push('\n');
    }
}
