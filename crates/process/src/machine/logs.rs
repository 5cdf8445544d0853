//! Collects what processes print, even in setup and in a step that ends the check.

use std::cell::RefCell;

use splitbrain::Span;

use super::{Context, Machine};
use crate::supervision::Task;
use crate::wire::{Effect, Reply};

/// A log line or an event.
#[derive(Clone, Debug, serde::Serialize)]
#[non_exhaustive]
pub struct LogLine {
    /// The host, or the command of the setup.
    pub source: String,
    /// The time in the run, or `None` during setup.
    pub time: Option<Span>,
    /// The line.
    pub text: String,
}

thread_local! {
    static LINES: RefCell<Option<Vec<LogLine>>> = const { RefCell::new(None) };
}

/// Returns the lines of the steps that `work` takes on this thread.
pub fn collect_logs(work: impl FnOnce()) -> Vec<LogLine> {
    LINES.set(Some(Vec::new()));
    work();
    LINES.take().unwrap_or_default()
}

impl Machine {
    pub(super) fn collect_lines(&self, reply: &Reply, context: &Context<'_>) {
        LINES.with_borrow_mut(|lines| {
            let Some(lines) = lines else { return };
            let texts = reply.effects.iter().filter_map(|effect| match effect {
                Effect::Event(json) => Some(format!("● {}", (context.decoders.event)(json))),
                _ => effect.log_line().map(String::from),
            });
            let time = (!context.is_setup).then(|| self.clock());
            lines.extend(texts.map(|text| LogLine { source: self.label(context), time, text }));
            for line in reply.probe.iter().flat_map(|probe| probe.output.lines()) {
                let source =
                    Task::Healthcheck(context.me).label(context.me, &context.settings.hosts);
                lines.push(LogLine { source, time, text: line.to_string() });
            }
        });
    }
}
