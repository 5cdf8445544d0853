//! The colours of reports and diagrams in a terminal.

/// The style of coloured text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Style {
    Plain,
    Faint,
    Bold,
    Message,
    Timer,
    Input,
    /// A fault in a diagram, or a violation.
    Fault,
    Pass,
    Inconclusive,
}

impl Style {
    /// Returns the escape sequence that switches to it from any other style (ECMA-48, "SGR").
    pub(crate) fn sequence(self) -> &'static str {
        match self {
            Style::Plain => "\x1b[0m",
            Style::Faint => "\x1b[0;2m",
            Style::Bold => "\x1b[0;1m",
            Style::Message => "\x1b[0;36m",
            Style::Timer => "\x1b[0;33m",
            Style::Input => "\x1b[0;32m",
            Style::Fault => "\x1b[0;1;31m",
            Style::Pass => "\x1b[0;1;32m",
            Style::Inconclusive => "\x1b[0;1;33m",
        }
    }
}
