//! Finds a node that keeps failing right after its start, which a restart policy would hide.

use splitbrain::Span;
use splitbrain::engine::{AuditedStep, signed_reason};
use splitbrain_process::Output;
use splitbrain_process::executable::LogTail;

use crate::nodes::{Event, Node, Nodes, Role};
use crate::scenario::Cluster;

/// A process has come up when it has run for this long, or has answered a client.
const MIN_UPTIME: Span = Span::millis(2_000);
/// The number of failed starts in a row that keeps a run going, and that is a crash loop.
const SUSPICIOUS: u32 = 1;
const LOOPING: u32 = 5;

#[derive(Default)]
struct Host {
    name: String,
    is_server: bool,
    may_be_silent: bool,
    /// When its process started, if one runs.
    started: Option<Span>,
    has_answered: bool,
    /// The number of processes in a row that have failed to come up since faults stopped.
    failures: u32,
    log: LogTail,
}

impl Host {
    fn is_up(&self, now: Span) -> bool {
        self.has_answered || self.started.is_some_and(|started| now >= started + MIN_UPTIME)
    }
}

pub(super) struct CrashLoops(Vec<Host>);

impl CrashLoops {
    pub fn new(cluster: &Nodes) -> CrashLoops {
        let host = |node: &Node| Host {
            name: node.name.clone(),
            is_server: matches!(node.role, Role::Server { .. }),
            may_be_silent: node.may_be_silent,
            ..Host::default()
        };
        CrashLoops(cluster.nodes.iter().map(host).collect())
    }

    pub fn observe(&mut self, step: &AuditedStep<'_, Cluster>) {
        let mut sends = step.sends.iter();
        let answers =
            sends.any(|(to, packet)| !self.0[to.index()].is_server && !packet.payload().is_empty());
        let (host, now) = (&mut self.0[step.me.index()], step.run.now);
        host.has_answered |= answers;
        for event in step.events.iter().filter(|_| step.run.healed.is_some()) {
            match event {
                Output::Log(line) if host.failures > 0 => host.log.push(now, line),
                Output::Event(Event::Failed(_)) if host.is_server && !host.may_be_silent => {
                    host.failures += 1
                }
                _ => {}
            }
        }
        if host.is_up(now) || step.node.state.has_succeeded() {
            host.failures = 0;
        }
        if step.node.state.is_running() {
            host.started.get_or_insert(now);
        } else {
            (host.started, host.has_answered) = (None, false);
        }
    }

    fn find(&self, failures: u32, now: Span) -> Option<&Host> {
        self.0.iter().find(|host| host.failures >= failures && !host.is_up(now))
    }

    pub fn is_in_doubt(&self, now: Span) -> bool {
        self.find(SUSPICIOUS, now).is_some()
    }

    pub fn stall(&self, now: Span) -> Option<String> {
        let Host { name, failures, log, .. } = self.find(LOOPING, now)?;
        let cause = log.cause(Span::ZERO).map(|line| format!(" ({line})")).unwrap_or_default();
        let text = format!(
            "{name} is in a crash loop: {failures} starts in a row fail{cause}, although faults have stopped"
        );
        Some(signed_reason(&text, &"crash loop"))
    }
}
