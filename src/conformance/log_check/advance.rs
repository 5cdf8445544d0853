//! Advances one node over its next log line.
//!
//! Unlogged steps are taken as late as possible, either at the node itself or at another node that
//! must send it a message. Nodes interact only through messages, so every run can be reordered into
//! this form.

use std::rc::Rc;

use super::checker::{LogChecker, Reaction, StepCause, cost};
use super::cuts::SearchCut;
use super::explanation::{Basis, DistinctRuns, Explanation, NodeCursor, NodePhase};
use super::line::{LogLine, Verb};
use super::views::{StateView, ValueView};
use crate::conformance::fields::NodeNames;
use crate::conformance::pairing::Pairing;
use crate::protocol::{Act, NodeId};
use crate::system::untyped::AnyAct;
use crate::util::lists::SharedSort;

/// The number of subsets of a step's messages that are tried as sent when a node crashes during it.
const MAX_SENT_SUBSETS: usize = 64;

/// A run, the number of unlogged steps that it took, and a stimulus that it enables.
type Candidate = (Rc<Explanation>, u32, StepCause);

/// Runs in which a node has taken unlogged steps, the fewest first.
struct UnloggedRuns<'a> {
    by_steps: Vec<Vec<Explanation>>,
    seen: DistinctRuns<'a>,
    /// The step count of the next batch.
    steps: usize,
}

impl UnloggedRuns<'_> {
    fn push(&mut self, run: Explanation, steps: u32) {
        self.by_steps.resize_with(self.by_steps.len().max(steps as usize + 1), Vec::new);
        self.by_steps[steps as usize].push(run);
    }

    fn next_batch(&mut self) -> Option<(Vec<Rc<Explanation>>, u32)> {
        let mut runs = std::mem::take(self.by_steps.get_mut(self.steps)?);
        runs.shared_sort_by_key(|run| run.cost);
        runs.retain(|run| self.seen.insert(run, false).is_some());
        self.steps += 1;
        Some((runs.into_iter().map(Rc::new).collect(), self.steps as u32 - 1))
    }
}

impl<'a> LogChecker<'a> {
    fn unlogged_runs(&self, run: &Explanation) -> UnloggedRuns<'a> {
        let seen = DistinctRuns::new(&self.scenario.protocol, self.faults);
        UnloggedRuns { by_steps: vec![vec![run.clone()]], seen, steps: 0 }
    }

    /// Returns all runs in which the node explains its next line after at most `budget` unlogged
    /// steps.
    pub(super) fn advance(
        &mut self,
        run: &Explanation,
        me: NodeId,
        budget: u32,
    ) -> Vec<Explanation> {
        let line = self.next_line(run, me);
        let mut found = Vec::new();
        if run.cursor(me).phase == NodePhase::Unstarted {
            let first =
                line.filter(|line| line.verb == Some(Verb::Lifecycle) && line.kind == "start");
            let clock = first.as_ref().and_then(|line| line.clock);
            for reaction in self.react(run, me, &StepCause::new(Act::Wiped), clock) {
                self.explain(run, &reaction, first.as_deref(), &mut found);
            }
            return found;
        }
        let Some(line) = line else { return found };
        let mut frontier = self.unlogged_runs(run);
        while let Some((runs, spent)) = frontier.next_batch().filter(|_| !self.is_exhausted()) {
            for run in runs {
                if line.verb.is_none() && self.match_state_line(&run, me, &line, &mut found) {
                    continue;
                }
                for (run, _, cause) in self.logged_candidates(&run, me, &line, budget - spent) {
                    self.take_logged(&run, me, &cause, &line, &mut found);
                }
                let explains = line.verb.is_none_or(|verb| !verb.is_cause());
                for (run, extra, cause) in self.unlogged_candidates(&run, me, &[me], budget - spent)
                {
                    if !explains && self.cuts.has_postponed() && spent + extra == budget {
                        continue;
                    }
                    for reaction in self.react(&run, me, &cause, line.clock) {
                        if explains {
                            self.explain(&run, &reaction, None, &mut found);
                        }
                        let next = self.take_unlogged(&run, &reaction, spent + extra < budget);
                        for next in self.repeat_timeout(next, me, &cause) {
                            frontier.push(next, spent + extra + 1);
                        }
                    }
                }
            }
        }
        found
    }

    /// Returns the run after an unlogged step and, for a timeout, after its repetitions. A
    /// partitioned node has many timeouts in a row.
    fn repeat_timeout(
        &mut self,
        run: Option<Explanation>,
        me: NodeId,
        cause: &StepCause,
    ) -> Vec<Explanation> {
        let mut runs = Vec::from_iter(run);
        while let (Some(last), Act::Timeout(timer)) = (runs.last(), &cause.act) {
            let NodeCursor { node, phase, .. } = last.cursor(me);
            if runs.len() > self.repeats || *phase == NodePhase::Crashing || !node.has_set(timer) {
                break;
            }
            let reaction = self.react(last, me, cause, None).into_iter().next();
            match reaction.and_then(|reaction| self.take_unlogged(last, &reaction, true)) {
                Some(next) if next.cursor(me).node != *node => runs.push(next),
                Some(_) | None => break,
            }
        }
        runs
    }

    /// The run in which the node has received an overdue message, if that step needs no line. A
    /// node that never gets its answers may send larger and larger messages, which slows the search
    /// down.
    pub(super) fn deliver_overdue(&mut self, run: &Explanation, me: NodeId) -> Option<Explanation> {
        let cursor = run.cursor(me);
        if !cursor.node.up || cursor.phase != NodePhase::Started {
            return None;
        }
        self.scenario.node_ids().find_map(|from| {
            let cause = self.overdue_arrival(run, (from, me))?;
            let reaction = self.react(run, me, &cause, None).into_iter().next()?;
            let next = self.take_unlogged(run, &reaction, true)?;
            (next.cursor(me).phase == NodePhase::Started).then_some(next)
        })
    }

    /// Consumes a line that gives only the state, if the state matches.
    fn match_state_line(
        &mut self,
        run: &Explanation,
        me: NodeId,
        line: &LogLine,
        found: &mut Vec<Explanation>,
    ) -> bool {
        let NodeCursor { node, next_line: at, phase, .. } = run.cursor(me);
        let state = StateView::new(&self.scenario.protocol, &node.state);
        let matches = state.matches(&self.lines.reader.names, line);
        if matches {
            found.push(skip_to(run, me, at + 1, *phase))
        } else {
            self.record_state_miss(run, me, *at, None, &state)
        }
        matches
    }

    /// Returns the stimuli that match a line, each after the unlogged steps that other nodes need
    /// to send it.
    fn logged_candidates(
        &mut self,
        run: &Rc<Explanation>,
        me: NodeId,
        line: &LogLine,
        budget: u32,
    ) -> Vec<Candidate> {
        let cursor = run.cursor(me);
        let is_late = line.clock.zip(cursor.node.clock).is_some_and(|(actual, now)| actual < now);
        if is_late || !cursor.node.up && !line.is_lifecycle() {
            let reason = if is_late { "'s clock goes back" } else { " is down" };
            self.record_rejection(run, me, || format!("{me}{reason}"));
            return Vec::new();
        }
        let immediate = |cause| (Rc::clone(run), 0, cause);
        if line.verb != Some(Verb::Receive) {
            return self.logged_causes(run, me, line).into_iter().map(immediate).collect();
        }
        let mut candidates: Vec<Candidate> = Vec::new();
        let sends = |from: &NodeId| line.peer.is_none_or(|peer| peer == *from);
        for from in self.scenario.node_ids().filter(sends) {
            if self.scenario.is_byzantine_node(from) {
                candidates.extend(
                    self.logged_forgeries(run, (from, me), line).into_iter().map(immediate),
                );
                continue;
            }
            candidates
                .extend(self.logged_arrivals(run, (from, me), line, 0).into_iter().map(immediate));
            if candidates.is_empty() {
                self.record_message_miss(run, (from, me), line);
            }
            for (run, spent, after_seq) in self.sending_runs(run, (from, me), &[me], budget) {
                let causes = self.logged_arrivals(&run, (from, me), line, after_seq);
                if causes.is_empty() {
                    self.record_message_miss(&run, (from, me), line);
                }
                candidates.extend(causes.into_iter().map(|cause| (Rc::clone(&run), spent, cause)));
            }
        }
        candidates
    }

    /// Returns the stimuli that need no line, each after the unlogged steps that other nodes need
    /// to send it. Nodes in `blocked` take no step, since theirs must come later.
    fn unlogged_candidates(
        &mut self,
        run: &Rc<Explanation>,
        me: NodeId,
        blocked: &[NodeId],
        budget: u32,
    ) -> Vec<Candidate> {
        if run.cursor(me).phase == NodePhase::Crashing {
            return Vec::new();
        }
        let immediate = self.unlogged_causes(run, me).into_iter();
        let mut candidates: Vec<Candidate> =
            immediate.map(|cause| (Rc::clone(run), 0, cause)).collect();
        if run.cursor(me).node.up
            && !(self.has_lines(me) && self.lines.kinds.include_all(Verb::Receive))
        {
            for from in self.scenario.node_ids() {
                for (run, spent, after_seq) in self.sending_runs(run, (from, me), blocked, budget) {
                    let causes = self.unlogged_arrivals(&run, (from, me), after_seq);
                    candidates
                        .extend(causes.into_iter().map(|cause| (Rc::clone(&run), spent, cause)));
                }
            }
        }
        candidates
    }

    /// Returns the runs whose last unlogged step sends on the link, each with its step count and
    /// the link's previous stamp.
    fn sending_runs(
        &mut self,
        run: &Explanation,
        (from, to): (NodeId, NodeId),
        blocked: &[NodeId],
        budget: u32,
    ) -> Vec<(Rc<Explanation>, u32, u32)> {
        let mut found = Vec::new();
        if blocked.contains(&from) {
            return found;
        }
        if budget == 0 {
            self.probe(run, blocked);
            return found;
        }
        let mut frontier = self.unlogged_runs(run);
        let blocked = [blocked, &[from]].concat();
        while let Some((runs, spent)) = frontier.next_batch().filter(|_| !self.is_exhausted()) {
            for run in runs {
                if spent == budget {
                    self.probe(&run, &blocked[..blocked.len() - 1]);
                    continue;
                }
                for (run, extra, cause) in
                    self.unlogged_candidates(&run, from, &blocked, budget - spent - 1)
                {
                    let after_seq = run.link(from, to).sent;
                    for reaction in self.react(&run, from, &cause, None) {
                        let Some(next) = self.take_unlogged(&run, &reaction, true) else {
                            continue;
                        };
                        if next.link(from, to).sent > after_seq {
                            found.push((Rc::new(next.clone()), spent + extra + 1, after_seq));
                        }
                        frontier.push(next, spent + extra + 1);
                    }
                }
            }
        }
        found
    }

    /// Records in `cuts` whether any node outside `blocked` could take an unlogged step.
    pub(super) fn probe(&mut self, run: &Explanation, blocked: &[NodeId]) {
        for me in self.scenario.node_ids().filter(|node| !blocked.contains(node)) {
            if self.cuts.has_postponed() {
                return;
            }
            if run.cursor(me).phase == NodePhase::Started {
                for cause in self.unlogged_causes(run, me) {
                    for reaction in self.react(run, me, &cause, None) {
                        self.take_unlogged(run, &reaction, false);
                    }
                }
            }
        }
    }

    /// Returns the run after an unlogged step, if the step needs no line, has an effect and is
    /// `affordable`.
    pub(super) fn take_unlogged(
        &mut self,
        run: &Explanation,
        reaction: &Reaction,
        affordable: bool,
    ) -> Option<Explanation> {
        let me = reaction.step.node;
        let act = &reaction.step.act;
        let cursor = run.cursor(me);
        let line = self.next_line(run, me);
        // The step may have happened at any earlier clock reading, with another result.
        let clocks = cursor.node.clock.zip(line.as_ref().and_then(|line| line.clock));
        self.cuts.cut_if(clocks.is_some_and(|(now, then)| now < then), SearchCut::EarlierClock);
        let is_visible = self.needs_lines(reaction);
        if is_visible && !line.as_ref().is_some_and(|line| line.is_lifecycle()) {
            return None;
        }
        // The step may unblock the next message, or its client's next request.
        let unblocks = !self.faults.loses && matches!(act, Act::Deliver { .. })
            || reaction.cause.client_index.is_some();
        let sends = reaction.effects.iter().any(|(to, _)| to.is_some());
        if !unblocks && !sends && reaction.node == cursor.node {
            return None;
        }
        self.cuts.order_matters_if(true);
        self.cuts.cut_if(self.clients_couple_nodes, SearchCut::ClientOrder);
        if !affordable {
            self.cuts.postpone();
            return None;
        }
        let label = self.action_label(act);
        self.record_guess(
            !matches!(act, Act::Deliver { .. }),
            format!("a line for each `{label}`"),
        );
        let phase = if is_visible { NodePhase::Crashing } else { NodePhase::Started };
        let mut next = self.apply(run, reaction, cursor.next_line, phase, Basis::Unlogged, &[]);
        next.cost += cost::UNLOGGED;
        Some(next)
    }

    /// Returns whether a step sends or emits something that must have a line.
    pub(super) fn needs_lines(&self, reaction: &Reaction) -> bool {
        self.has_lines(reaction.step.node)
            && reaction.effects.iter().any(|(_, effect)| effect.logged)
    }

    /// Names an action as a log line would, such as `timeout election`.
    pub(super) fn action_label(&mut self, act: &AnyAct) -> String {
        let (verb, value) = match act {
            Act::Deliver { message, .. } => (Verb::Receive, message),
            Act::Timeout(timer) => (Verb::Timeout, timer),
            Act::Input { input, .. } => (Verb::Input, input),
            Act::Tick => return "clock".to_string(),
            Act::Wiped => return "life wipe".to_string(),
            other => return format!("life {other}"),
        };
        format!("{} {}", verb.name(), self.view(verb, value).kind()).trim_end().to_string()
    }

    fn take_logged(
        &mut self,
        run: &Explanation,
        me: NodeId,
        cause: &StepCause,
        line: &LogLine,
        found: &mut Vec<Explanation>,
    ) {
        let cursor = run.cursor(me);
        let is_ignored = match &cause.act {
            Act::Input { input, .. } => !cursor.node.accepts(&self.scenario.protocol, me, input),
            Act::Crash => !cursor.node.up,
            _ => false,
        };
        if is_ignored {
            self.match_state_line(run, me, line, found);
            return;
        }
        for reaction in self.react(run, me, cause, line.clock) {
            self.explain(run, &reaction, Some(line), found);
        }
    }

    /// Matches a step against its node's next lines: the line for its cause, if any, and those for
    /// its messages and events, in any order.
    fn explain(
        &mut self,
        run: &Explanation,
        reaction: &Reaction,
        cause: Option<&LogLine>,
        found: &mut Vec<Explanation>,
    ) {
        let me = reaction.step.node;
        let effects = &reaction.effects;
        let first = run.cursor(me).next_line;
        let starts = run.cursor(me).phase == NodePhase::Unstarted;
        let state = StateView::new(&self.scenario.protocol, &reaction.node.state);
        if cause.is_some_and(|line| !state.matches(&self.lines.reader.names, line)) {
            return self.record_state_miss(run, me, first, Some(reaction), &state);
        }
        let basis = match (starts, cause) {
            (true, _) => Basis::Start,
            (false, Some(_)) => Basis::Cause,
            (false, None) => Basis::Effects,
        };
        let mut at = first + usize::from(cause.is_some());
        let mut pairing = Pairing::new(effects.len());
        let mut matched = Vec::<Rc<LogLine>>::new();
        let mut unmatched =
            effects.iter().filter(|(_, effect)| effect.logged && self.has_lines(me)).count();
        loop {
            let next = self.lines.line(me, at);
            let names = &self.lines.reader.names;
            if next.as_ref().is_some_and(|line| line.verb.is_none() && state.matches(names, line)) {
                at += 1;
                continue;
            }
            let crashes = next.as_ref().is_none_or(|line| line.is_lifecycle());
            // If every step starts with a logged cause, an effect cannot start the next step.
            let is_effect =
                next.as_ref().and_then(|line| line.verb).is_some_and(|verb| !verb.is_cause());
            let continues =
                is_effect && self.lines.kinds.include_causes() && matched.len() < effects.len();
            let ends = (at > first || starts) && (unmatched == 0 || crashes);
            if ends && !continues {
                if unmatched == 0 {
                    found.push(self.apply(run, reaction, at, NodePhase::Started, basis, &[]));
                } else {
                    let sends = |line: usize, effect: usize| {
                        effects[effect].0.is_some()
                            && describes(names, &matched[line], &effects[effect])
                    };
                    let pairings = pairing.alternatives(&sends, MAX_SENT_SUBSETS + 1);
                    let pairings =
                        self.cuts.truncate(pairings, MAX_SENT_SUBSETS, SearchCut::SentSubsets);
                    for Pairing { line_of, .. } in &pairings {
                        found.push(self.apply(
                            run,
                            reaction,
                            at,
                            NodePhase::Crashing,
                            basis,
                            line_of,
                        ));
                    }
                }
                let may_be_lost = !starts && reaction.step.act != Act::Crash;
                if crashes && next.is_some() && may_be_lost && reaction.node != run.cursor(me).node
                {
                    self.record_crash(run, reaction, at);
                    found.push(self.apply(
                        run,
                        reaction,
                        at,
                        NodePhase::Crashing,
                        Basis::Undone,
                        &[],
                    ));
                }
            }
            let (Some(next), names) = (next.filter(|_| !crashes), &self.lines.reader.names) else {
                return;
            };
            matched.push(Rc::clone(&next));
            let matches =
                |line: usize, effect: usize| describes(names, &matched[line], &effects[effect]);
            let mut add =
                |wanted: &dyn Fn(usize) -> bool| pairing.add(matched.len() - 1, &matches, wanted);
            // Prefer the effects that must have a line.
            let is_paired = is_effect && (add(&|index| effects[index].1.logged) || add(&|_| true));
            if is_paired && !state.matches(names, &next) || next.verb.is_none() && at == first {
                return self.record_state_miss(run, me, at, Some(reaction), &state);
            }
            if !is_paired {
                if !ends || continues {
                    self.record_effect_miss(run, at, reaction, &state, &pairing);
                }
                return;
            }
            unmatched -= usize::from(effects[pairing.last_matched].1.logged);
            at += 1;
        }
    }
}

/// Returns whether a line may describe this message or event.
fn describes(
    names: &NodeNames,
    line: &LogLine,
    (to, effect): &(Option<NodeId>, Rc<ValueView>),
) -> bool {
    line.verb == Some(if to.is_some() { Verb::Send } else { Verb::Event })
        && line.peer.is_none_or(|peer| Some(peer) == *to)
        && effect.matches(names, line)
}

/// Returns the run with a node moved to line `at` without a step.
fn skip_to(run: &Explanation, me: NodeId, at: usize, phase: NodePhase) -> Explanation {
    let mut next = run.clone();
    next.nodes[me.index()] = NodeCursor::new(run.cursor(me).node.clone(), at, phase);
    next
}
