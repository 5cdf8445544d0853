//! The checks of a host's exit, log and assertions. A failure is data, from which its text and the signature that
//! distinguishes it from other failures are derived.

use std::cell::RefCell;
use std::collections::BTreeMap;

use regex_lite::Regex;
use splitbrain::InvariantError;
use splitbrain::internal::signed_error;
use splitbrain::invariants::InvariantResult;
use splitbrain::{Node, NodeId, Observed, Span, data};
use splitbrain_process::executable::{Failure, LogTail, date_advice};
use splitbrain_process::supervision::Restart;
use splitbrain_process::{Machine, Output, Timer};

use crate::nodes::{Event, Role};
use crate::operation::Type;
use crate::scenario::{Cluster, assertion};

const SIGABRT: i32 = 6;

/// The monitor of `no-crash`.
#[data]
pub(crate) struct Crashes {
    names: Vec<&'static str>,
    hosts: Vec<Host>,
    /// Whether an operation has succeeded.
    has_begun: bool,
}

#[data(Default)]
struct Host {
    log: LogTail,
    has_operated: bool,
    has_restart_policy: bool,
    is_tester: bool,
    has_finished: bool,
    /// The jobs that it does not wait for, each with the advice to do so.
    job_advice: Vec<(NodeId, String)>,
}

impl Crashes {
    pub fn new(names: &[&'static str], cluster: &Cluster) -> Crashes {
        let hosts = cluster.program.nodes.iter().enumerate().map(|(id, node)| Host {
            job_advice: cluster.job_advice(NodeId::at(id)),
            has_restart_policy: node.lifecycle.restart != Restart::No,
            is_tester: node.role == Role::Tester,
            ..Host::default()
        });
        Crashes { names: names.to_vec(), hosts: hosts.collect(), has_begun: false }
    }

    pub fn observe(&mut self, observed: &Observed<'_, Cluster>) -> InvariantResult {
        if let Observed::Crash { node, .. } = observed {
            self.hosts[node.index()].log = LogTail::default();
        }
        let Observed::Event { node, event, state } = *observed else { return Ok(()) };
        let host = &mut self.hosts[node.index()];
        match event {
            Output::Log(line) => host.log.push(state.clock(), line),
            Output::Event(Event::Operation(operation)) => {
                host.has_operated = true;
                self.has_begun |= operation.kind == Type::Ok;
            }
            Output::Event(Event::Finished) => host.has_finished = true,
            Output::Event(Event::Failed(_)) if !host.is_tester => {
                let failure = state.failure().expect("the event reports a failure");
                let is_allowed = state.may_stop() && is_deliberate(failure)
                    || host.has_restart_policy && state.has_quit();
                if !is_allowed {
                    return Err(self.error(node, failure, state));
                }
            }
            Output::Event(_) => {}
        }
        Ok(())
    }

    fn error(&self, node: NodeId, failure: Failure, machine: &Machine) -> InvariantError {
        let (name, Host { log, has_operated, job_advice, .. }) =
            (self.names[node.index()], &self.hosts[node.index()]);
        let mut text = if machine.is_starting() && !has_operated && !self.has_begun {
            let log = log.quote().map(|lines| format!("its log ends with {lines}"));
            format!(
                "{name} did not start: it {failure}; {}",
                log.as_deref().unwrap_or("it logged nothing")
            )
        } else {
            let cause = log.cause(machine.clock()).map(quote_cause);
            format!("{name} {failure}{}", cause.unwrap_or_default())
        };
        if machine.disk_errors() > 0 && machine.restarts() == 0 && is_deliberate(failure) {
            text += "; if it may stop after a disk error, set may_exit = true";
        }
        // `depends_on` delays only the first process.
        let running = job_advice.iter().find(|(job, _)| !self.hosts[job.index()].has_finished);
        text.extend(running.filter(|_| machine.restarts() == 0).map(|(_, advice)| &**advice));
        // A line before a segmentation fault is unrelated to it.
        let cause = is_deliberate(failure).then(|| log.signature(machine.clock(), &self.names));
        signed_error(&text, &(failure, cause))
    }
}

fn quote_cause(line: &str) -> String {
    format!(" ({line}){}", date_advice(line))
}

/// Returns whether a program ends in this way when it has noticed an error.
fn is_deliberate(failure: Failure) -> bool {
    matches!(failure, Failure::Code(_) | Failure::Signal(SIGABRT))
}

/// The monitor of `final-check`.
#[data]
pub(crate) struct FinalExit {
    names: Vec<&'static str>,
    host: NodeId,
    log: LogTail,
}

impl FinalExit {
    pub fn new(names: &[&'static str], host: NodeId) -> FinalExit {
        FinalExit { names: names.to_vec(), host, log: LogTail::default() }
    }

    pub fn observe(&mut self, observed: &Observed<'_, Cluster>) -> InvariantResult {
        let Observed::Event { node, event, state } = *observed else { return Ok(()) };
        match event {
            // The output of a stopped host is that of the setup command.
            _ if node != self.host || state.is_stopped() => {}
            Output::Log(line) => self.log.push(Span::ZERO, line),
            Output::Event(Event::Failed(failure)) => {
                let cause = self.log.cause(Span::ZERO).map(quote_cause);
                let text = format!("the final check {failure}{}", cause.unwrap_or_default());
                let signature = (state.failure(), self.log.signature(Span::ZERO, &self.names));
                return Err(signed_error(&text, &signature));
            }
            Output::Event(_) => {}
        }
        Ok(())
    }
}

/// Checks the assertions whose failure contains none of the `ignored` texts.
pub(crate) fn check_assertion(
    ignored: &[String],
    observed: &Observed<'_, Cluster>,
) -> InvariantResult {
    let Observed::Event { event, .. } = observed else { return Ok(()) };
    let Some(failed) = assertion(event).filter(|it| it.is_violated()) else { return Ok(()) };
    let text = failed.describe();
    if ignored.iter().any(|part| text.contains(part)) {
        return Ok(());
    }
    Err(signed_error(&text, &failed.name))
}

pub(crate) fn check_server(cluster: &Cluster, id: NodeId, node: &Node<Cluster>) -> InvariantResult {
    let host = &cluster.program.nodes[id.index()];
    let will_start = !node.up || node.timers.iter().any(|(timer, _)| *timer == Timer::Boot);
    if node.state.is_running() || will_start || host.may_exit {
        return Ok(());
    }
    let what = if node.state.is_starting() { "did not start: it exited" } else { "has exited" };
    let name = &host.name;
    let text = if cluster.program.nodes.iter().any(|it| it.lifecycle.depends_on.contains(&id)) {
        let condition = r#"condition = "service_completed_successfully""#;
        format!("{name} {what}; if it is a job, write depends_on.{name}.{condition}")
    } else {
        format!("{name} {what}; if that is intended, set may_exit = true")
    };
    Err(signed_error(&text, &()))
}

/// Like [`check_server`], but leaves a failure to `no-crash`, where it may be known.
pub(crate) fn check_clean_exit(
    cluster: &Cluster,
    id: NodeId,
    node: &Node<Cluster>,
) -> InvariantResult {
    if node.state.has_succeeded() { check_server(cluster, id, node) } else { Ok(()) }
}

pub(crate) fn check_log(
    hosts: &[&str],
    patterns: &[String],
    observed: &Observed<'_, Cluster>,
) -> InvariantResult {
    thread_local! {
        /// A monitor must be comparable, so it holds only the text of each pattern.
        static COMPILED: RefCell<BTreeMap<String, Regex>> = RefCell::default();
    }
    let Observed::Event { node, event: Output::Log(line), .. } = observed else { return Ok(()) };
    let matches = |pattern: &&String| {
        let compile = || Regex::new(pattern).expect("the file has valid patterns");
        COMPILED.with_borrow_mut(|compiled| {
            compiled.entry(pattern.to_string()).or_insert_with(compile).is_match(line)
        })
    };
    patterns.iter().find(matches).map_or(Ok(()), |pattern| {
        let text = format!("the log of {} matches `{pattern}` ({line:.400})", hosts[node.index()]);
        Err(signed_error(&text, pattern))
    })
}
