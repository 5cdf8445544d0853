//! Decides whether every run that explains a log violates an invariant.
//!
//! A log leaves things open: unlogged steps, the message that a partial line means, the moment of a
//! crash, and the interleaving of concurrent steps. A violation in one run may come from such a
//! guess. This search enumerates all runs breadth first, by the number of lines that they explain,
//! with the invariant's monitor as part of the state. Steps that the invariant cannot observe are
//! tried in one order only.
//!
//! A logged step counts as having happened, unless the run that was found needs a crash to undo it.
//! Otherwise a node could retract anything that it logs by crashing.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;

use super::beam::Beam;
use super::candidates::client_in;
use super::checker::{LogChecker, StepCause};
use super::cuts::SearchCut;
use super::explanation::{Basis, DistinctRuns, Explanation, Move, NodePhase};
use super::line::Verb;
use super::witness::reads_messages;
use crate::protocol::node::try_user_code;
use crate::protocol::{Act, Chooser, ClientId, Links, Mailbox, NodeId, Shared, World};
use crate::scenario::{Invariant, MonitorState, RefinementKind, Scope};
use crate::system::checks::check_invariant;
use crate::system::search_state::is_observable;
use crate::system::untyped::{AnyProtocol, Value};
use crate::system::{Dispatcher, Observations};
use crate::util::lists::distinct;

/// The search gives up when more runs than this explain the same number of lines.
const MAX_LAYER_SIZE: usize = 2_048;

/// The work that is allowed for each line, in addition to the log's effort.
const WORK_PER_LINE: u64 = 64;

/// Whether the runs that explain a log violate an invariant.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Inevitability {
    /// All of them do.
    Proved,
    /// One does not.
    Avoidable,
    /// Neither was shown.
    Unknown,
}

/// What the invariant depends on in a run, besides its nodes.
#[derive(Clone, PartialEq, Eq, Default)]
struct InvariantState {
    is_violated: bool,
    monitor: Option<Rc<MonitorState<AnyProtocol>>>,
    /// Empty unless the invariant reads the messages in flight.
    mailboxes: Vec<Arc<Mailbox<Value>>>,
}

/// The runs that explain the same number of lines.
#[derive(Default)]
struct RunLayer<'a> {
    seen: Vec<(InvariantState, DistinctRuns<'a>)>,
    queue: VecDeque<(InvariantState, Explanation)>,
    size: usize,
}

struct Enumeration<'f, 'a> {
    checker: &'f mut LogChecker<'a>,
    invariant: &'f Invariant<AnyProtocol>,
    /// The steps that a crash may undo, by node and first line, sorted.
    undone: &'f [(NodeId, u32)],
    /// Whether unobserved steps are tried in one order only.
    reduces: bool,
    layers: BTreeMap<usize, RunLayer<'a>>,
}

impl LogChecker<'_> {
    /// Decides whether every run that explains the log violates `invariant`, as the run `found`
    /// does.
    pub(super) fn inevitability(
        &mut self,
        invariant: &Invariant<AnyProtocol>,
        found: &[&Move],
        effort: u64,
    ) -> Result<Inevitability, String> {
        if !self.determines_inputs_of(invariant) {
            return Ok(Inevitability::Unknown);
        }
        let work = effort.saturating_add(WORK_PER_LINE * self.lines.total() as u64);
        let undone = found.iter().filter(|taken| taken.basis == Basis::Undone);
        let undone = &distinct(undone.map(|taken| (taken.step.node, taken.line)));
        loop {
            let reduces = !self.cuts.order_matters();
            self.cuts.reset();
            self.cuts.set_window(MAX_LAYER_SIZE);
            self.cuts.set_deadline(self.work().saturating_add(work));
            self.repeats = 0;
            let layers = BTreeMap::new();
            let found = Enumeration { checker: self, invariant, undone, reduces, layers }.run()?;
            if found != Inevitability::Unknown || self.cuts.has_discarded() || !reduces {
                return Ok(found);
            }
        }
    }

    /// Returns whether a run of this search determines everything that `invariant` can read. It
    /// does not say when other nodes' clocks tick, or when messages are lost or duplicated.
    fn determines_inputs_of(&self, invariant: &Invariant<AnyProtocol>) -> bool {
        if invariant.refinement().is_some_and(|kind| kind != RefinementKind::Events) {
            // Only its history variable would be tracked, and not the steps of the specification.
            return false;
        }
        let scenario = self.scenario;
        let faults = self.faults;
        let loses = scenario.faults.drops > 0 || faults.in_order && faults.loses;
        let knows_messages = scenario.links == Links::Set || !(loses || faults.duplicates);
        matches!(invariant.scope, Scope::Node(_) | Scope::History(_)) && !invariant.checks_monitor()
            || scenario.clocks.of.is_empty() && (knows_messages || !reads_messages(invariant))
    }
}

impl Enumeration<'_, '_> {
    fn run(mut self) -> Result<Inevitability, String> {
        let monitor = match &self.invariant.scope {
            Scope::History(monitor) => {
                Some(Rc::new(MonitorState { monitor: monitor.clone_box(), violation: None }))
            }
            _ => None,
        };
        let first = self.checker.initial_run()?;
        self.add(InvariantState { monitor, ..InvariantState::default() }, first);
        while let Some(mut layer) = self.layers.first_entry() {
            let Some((tracked, run)) = layer.get_mut().queue.pop_front() else {
                layer.remove();
                continue;
            };
            if has_started(&run) && run.explained() == self.checker.lines.total() {
                if tracked.is_violated { continue } else { return Ok(Inevitability::Avoidable) }
            }
            for next in self.successors(&tracked, &run) {
                for tracked in self.observe(&tracked, &run, &next) {
                    self.add(tracked, next.clone());
                }
            }
            if !self.checker.cuts.is_exhaustive() {
                return Ok(Inevitability::Unknown);
            }
        }
        Ok(Inevitability::Proved)
    }

    fn add(&mut self, tracked: InvariantState, run: Explanation) {
        // The reduction is sound only if the order never matters, and a violating run may still
        // reveal that.
        if tracked.is_violated && !self.reduces {
            return;
        }
        let started =
            run.nodes.iter().filter(|cursor| cursor.phase != NodePhase::Unstarted).count();
        let layer = self.layers.entry(run.explained() + started).or_default();
        let group = layer.seen.iter().position(|(known, _)| *known == tracked);
        let group = group.unwrap_or_else(|| {
            let runs = DistinctRuns::new(&self.checker.scenario.protocol, self.checker.faults);
            layer.seen.push((tracked, runs));
            layer.seen.len() - 1
        });
        let (tracked, runs) = &mut layer.seen[group];
        if runs.insert(&run, false).is_some()
            && !self.checker.cuts.cut_if(layer.size >= MAX_LAYER_SIZE, SearchCut::Width)
        {
            layer.size += 1;
            layer.queue.push_back((tracked.clone(), run));
        }
    }

    /// Returns the runs that extend `run` by one step, or by one line that needs no step.
    fn successors(&mut self, tracked: &InvariantState, run: &Explanation) -> Vec<Explanation> {
        let mut all = Vec::new();
        if has_started(run) {
            for me in self.checker.scenario.node_ids() {
                all.extend(self.unlogged_steps(run, me));
            }
        }
        for me in Beam::pending_nodes(self.checker, run) {
            // A crash without a line may have happened at any time before the restart.
            let restarts = self.checker.next_line(run, me).is_some_and(|line| line.is_restart());
            let mut runs = if restarts && has_started(run) && run.cursor(me).node.up {
                self.crashed(run, me)
            } else {
                self.checker.advance(run, me, 0)
            };
            runs.retain(|next| {
                let undone = last_move(run, next).filter(|last| last.basis == Basis::Undone);
                undone.is_none_or(|last| self.undone.binary_search(&(me, last.line)).is_ok())
            });
            if self.reduces
                && !runs.is_empty()
                && (tracked.is_violated || !runs.iter().any(|next| self.is_observed(run, next)))
            {
                self.checker.cuts.fix_order();
                return runs;
            }
            all.extend(runs);
        }
        all
    }

    fn crashed(&mut self, run: &Explanation, me: NodeId) -> Vec<Explanation> {
        let cursor = run.cursor(me);
        let reactions = self.checker.react(run, me, &StepCause::new(Act::Crash), None);
        let after = |reaction| {
            self.checker.apply(run, reaction, cursor.next_line, cursor.phase, Basis::Unlogged, &[])
        };
        reactions.iter().map(after).collect()
    }

    /// Returns the runs in which a node takes one step that leaves no line.
    fn unlogged_steps(&mut self, run: &Explanation, me: NodeId) -> Vec<Explanation> {
        let scenario = self.checker.scenario;
        let cursor = run.cursor(me);
        let mut found = Vec::new();
        // The node's log may end because it crashed.
        let crashes = scenario.faults.crashes > 0 || scenario.simulated_faults().crashes;
        let has_ended = cursor.next_line == self.checker.lines.count(me.index());
        if crashes && has_ended && cursor.node.up && scenario.can_crash(me) {
            found = self.crashed(run, me);
        }
        if cursor.phase == NodePhase::Crashing || self.checker.lines.log.unlogged == Some(0) {
            return found;
        }
        for cause in self.checker.unlogged_causes(run, me) {
            // An unlogged restart is one step here, so no other node acts while this one is down.
            let restarts = matches!(cause.act, Act::Restart | Act::Wiped);
            self.checker.cuts.cut_if(restarts, SearchCut::UnloggedSteps);
            for reaction in self.checker.react(run, me, &cause, None) {
                // A step that changes no node explains nothing, but the invariant may observe it.
                let next = self.checker.take_unlogged(run, &reaction, true).or_else(|| {
                    let is_silent = !self.checker.needs_lines(&reaction);
                    is_silent.then(|| {
                        self.checker.apply(
                            run,
                            &reaction,
                            cursor.next_line,
                            cursor.phase,
                            Basis::Unlogged,
                            &[],
                        )
                    })
                });
                self.checker.cuts.order_matters_if(next.is_some());
                found.extend(next);
            }
        }
        found
    }

    /// Returns whether the order of this step and those of other nodes can matter to the invariant.
    fn is_observed(&mut self, run: &Explanation, next: &Explanation) -> bool {
        step_between(run, next).is_some_and(|step| match self.invariant.scope {
            Scope::Node(_) => false,
            Scope::History(_) if !self.invariant.checks_monitor() => self.rerun_handler(run, step),
            _ => true,
        })
    }

    /// Calls the handler of a step again, which refills the outbox. Returns whether monitors see
    /// the step.
    fn rerun_handler(&mut self, run: &Explanation, taken: &Move) -> bool {
        let Move { step, clock, basis, .. } = taken;
        let protocol = &self.checker.scenario.protocol;
        let out = &mut self.checker.out;
        let mut node = run.cursor(step.node).node.clone();
        node.clock = *clock;
        out.choices.chooser = Chooser::Script(step.choices.clone());
        let result = step
            .act
            .occurrence()
            .map(|occurrence| node.try_handle(protocol, step.node, occurrence, out));
        let before = &run.cursor(step.node).node;
        let sees_change = || match &self.invariant.scope {
            Scope::History(monitor) if monitor.follows_nodes() => {
                *basis == Basis::Start
                    || try_user_code(|| monitor.sees_change(step.node, before, &node)) != Ok(false)
            }
            _ => false,
        };
        result == Some(Ok(())) && (is_observable(step, out) || sees_change())
    }

    /// Returns what may be tracked after the step from `run` to `next`.
    fn observe(
        &mut self,
        before: &InvariantState,
        run: &Explanation,
        next: &Explanation,
    ) -> Vec<InvariantState> {
        let Some(step) = step_between(run, next).filter(|_| !before.is_violated) else {
            return vec![before.clone()];
        };

        let mut after = match &before.monitor {
            Some(monitor) if self.rerun_handler(run, step) => {
                self.monitors_after(monitor, step, run, next)
            }
            _ => vec![before.clone()],
        };
        if has_started(next) && (before.monitor.is_none() || self.invariant.checks_monitor()) {
            for tracked in after.iter_mut().filter(|tracked| !tracked.is_violated) {
                *tracked = self.check_state(step, next, tracked.monitor.take());
            }
        }
        after
    }

    /// Shows the step in the outbox to a monitor: once for each client, if an input does not name
    /// its own.
    fn monitors_after(
        &mut self,
        monitor: &Rc<MonitorState<AnyProtocol>>,
        taken: &Move,
        run: &Explanation,
        next: &Explanation,
    ) -> Vec<InvariantState> {
        let me = taken.step.node;
        let mut steps = vec![taken.step.clone()];
        if let Act::Input { input, .. } = &taken.step.act
            && next.request_counts.len() > 1
            && client_in(&self.checker.view(Verb::Input, input).json).is_none()
        {
            steps.resize(next.request_counts.len(), taken.step.clone());
            for (step, client) in steps.iter_mut().zip(0..=u8::MAX) {
                step.act = Act::Input { client: ClientId(client), input: input.clone() };
            }
        }
        let protocol = &self.checker.scenario.protocol;
        let out = &self.checker.out;
        let mut found = Vec::new();
        for step in &steps {
            let mut watches = [MonitorState::clone(monitor)];
            let mut observed = Observations::default();
            let mut monitors = Dispatcher::new(protocol, &[], &mut watches, &mut observed);
            let node = &next.cursor(me).node;
            if taken.basis == Basis::Start {
                monitors.observe_start(me, node, out);
            } else {
                monitors.observe_change(step, &run.cursor(me).node, node);
                monitors.observe_step(step, node, out);
            }
            let [watch] = watches;
            let is_violated = watch.violation.is_some();
            let monitor = if watch == **monitor { Rc::clone(monitor) } else { Rc::new(watch) };
            let monitor = (!is_violated).then_some(monitor);
            found.push(InvariantState { is_violated, monitor, mailboxes: Vec::new() });
        }
        found.dedup();
        found
    }

    /// Evaluates the invariant's predicate at the end of `run`, with its `monitor` if it has one.
    fn check_state(
        &mut self,
        last: &Move,
        run: &Explanation,
        monitor: Option<Rc<MonitorState<AnyProtocol>>>,
    ) -> InvariantState {
        let scenario = self.checker.scenario;
        let me = last.step.node;
        let nodes = run.nodes.iter().map(|cursor| Shared::new(cursor.node.clone())).collect();
        let mailboxes =
            if reads_messages(self.invariant) { self.mailboxes(run) } else { Vec::new() };
        let world = World { nodes, mail: mailboxes };
        let is_start = last.basis == Basis::Start;
        // A clock reading that no line gives is only a lower bound.
        let line = self.checker.lines.line(me, last.line as usize);
        let is_timed = last.basis == Basis::Cause && line.is_some_and(|line| line.clock.is_some());
        let is_known =
            is_timed || if is_start { scenario.clocks.of.is_empty() } else { last.clock.is_none() };
        let applies =
            !matches!(self.invariant.scope, Scope::Quiescent(_)) || world.is_idle(scenario);
        let changed = (!is_start).then_some(me);
        let result = || match &monitor {
            Some(monitor) => monitor.check(&scenario.protocol, &world.nodes),
            None => check_invariant(self.invariant, scenario, &world, changed),
        };
        if applies && result().is_err() {
            self.checker.cuts.cut_if(!is_known, SearchCut::EarlierClock);
            return InvariantState { is_violated: true, ..InvariantState::default() };
        }
        InvariantState { is_violated: false, monitor, mailboxes: world.mail }
    }

    fn mailboxes(&self, run: &Explanation) -> Vec<Arc<Mailbox<Value>>> {
        let scenario = self.checker.scenario;
        let mailbox = |to: NodeId| {
            let mut mailbox = Mailbox::default();
            for from in scenario.node_ids() {
                let newest_first = run.link(from, to).queues.iter().flat_map(|queue| queue.iter());
                for entry in newest_first.collect::<Vec<_>>().into_iter().rev() {
                    mailbox.insert(scenario.links, from, entry.payload.message.clone());
                }
            }
            Arc::new(mailbox)
        };
        scenario.node_ids().map(mailbox).collect()
    }
}

fn has_started(run: &Explanation) -> bool {
    run.nodes.iter().all(|node| node.phase != NodePhase::Unstarted)
}

/// Returns the step that leads from `run` to `next`, unless there is none or a crash undoes it.
fn step_between<'r>(run: &Explanation, next: &'r Explanation) -> Option<&'r Move> {
    last_move(run, next).filter(|last| last.basis != Basis::Undone)
}

fn last_move<'r>(run: &Explanation, next: &'r Explanation) -> Option<&'r Move> {
    next.moves.iter().next().filter(|_| next.moves.len() > run.moves.len())
}
