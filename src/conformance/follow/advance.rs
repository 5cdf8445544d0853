//! Advances one node over its next log line.
//!
//! Unlogged steps are taken as late as possible, either at the node itself or at another node that
//! must send it a message. Nodes interact only through messages, so every run can be reordered into
//! this form.

use std::rc::Rc;

use super::cuts::SearchCut;
use super::explanation::{Basis, DistinctRuns, Explanation, NodePhase, NodeSoFar};
use super::follower::{Follower, Reaction, StepCause, cost};
use super::line::{LogLine, Verb};
use super::views::{StateView, Viewed};
use crate::conformance::fields::NodeNames;
use crate::conformance::pairing::Pairing;
use crate::lists::SharedSort;
use crate::protocol::NodeId;
use crate::protocol::step::Act;
use crate::system::untyped::AnyAct;

/// The number of subsets of a step's messages that are tried as sent when a node crashes during it.
const DEPARTURES: usize = 64;

/// A run, the number of unlogged steps that it took, and a stimulus that it enables.
type Offer = (Rc<Explanation>, u32, StepCause);

/// Runs in which a node has taken unlogged steps, the fewest first.
struct Detours<'a> {
    by_steps: Vec<Vec<Explanation>>,
    seen: DistinctRuns<'a>,
    /// The step count of the next batch.
    steps: usize,
}

impl Detours<'_> {
    fn push(&mut self, run: Explanation, steps: u32) {
        self.by_steps.resize_with(self.by_steps.len().max(steps as usize + 1), Vec::new);
        self.by_steps[steps as usize].push(run);
    }

    fn next_ones(&mut self) -> Option<(Vec<Rc<Explanation>>, u32)> {
        let mut runs = std::mem::take(self.by_steps.get_mut(self.steps)?);
        runs.shared_sort_by_key(|run| run.cost);
        runs.retain(|run| self.seen.insert(run, false).is_some());
        self.steps += 1;
        Some((runs.into_iter().map(Rc::new).collect(), self.steps as u32 - 1))
    }
}

impl<'a> Follower<'a> {
    fn detours(&self, run: &Explanation) -> Detours<'a> {
        let seen = DistinctRuns::new(&self.scenario.protocol, self.faults);
        Detours { by_steps: vec![vec![run.clone()]], seen, steps: 0 }
    }

    /// Returns all runs in which the node explains its next line after at most `most` unlogged
    /// steps.
    pub(super) fn advance(&mut self, run: &Explanation, me: NodeId, most: u32) -> Vec<Explanation> {
        let (line, mut found) = (self.next_line(run, me), Vec::new());
        if run.of(me).phase == NodePhase::Unstarted {
            let first = line.filter(|it| it.verb == Some(Verb::Life) && it.kind == "start");
            let clock = first.as_ref().and_then(|it| it.clock);
            for reaction in self.react(run, me, &StepCause::of(Act::Wiped), clock) {
                self.explain(run, &reaction, first.as_deref(), &mut found);
            }
            return found;
        }
        let Some(line) = line else { return found };
        let mut detours = self.detours(run);
        while let Some((runs, spent)) = detours.next_ones().filter(|_| !self.is_spent()) {
            for run in runs {
                if line.verb.is_none() && self.look(&run, me, &line, &mut found) {
                    continue;
                }
                for (run, _, cause) in self.logged_offers(&run, me, &line, most - spent) {
                    self.take_logged(&run, me, (&cause, &line), &mut found);
                }
                let explains = line.verb.is_none_or(|verb| !verb.is_cause());
                for (run, more, cause) in self.unlogged_offers(&run, me, &[me], most - spent) {
                    if !explains && self.cuts.has_postponed() && spent + more == most {
                        continue;
                    }
                    for reaction in self.react(&run, me, &cause, line.clock) {
                        if explains {
                            self.explain(&run, &reaction, None, &mut found);
                        }
                        let next = self.take_unlogged(&run, &reaction, spent + more < most);
                        for next in self.repeated(next, me, &cause) {
                            detours.push(next, spent + more + 1);
                        }
                    }
                }
            }
        }
        found
    }

    /// Returns the run after an unlogged step and, for a timeout, after its repetitions. A
    /// partitioned node has many timeouts in a row.
    fn repeated(
        &mut self,
        run: Option<Explanation>,
        me: NodeId,
        cause: &StepCause,
    ) -> Vec<Explanation> {
        let mut runs = Vec::from_iter(run);
        while let (Some(last), Act::Timeout(timer)) = (runs.last(), &cause.act) {
            let NodeSoFar { node, phase, .. } = last.of(me);
            if runs.len() > self.repeats || *phase == NodePhase::Dying || !node.has_set(timer) {
                break;
            }
            let reaction = self.react(last, me, cause, None).into_iter().next();
            match reaction.and_then(|it| self.take_unlogged(last, &it, true)) {
                Some(next) if next.of(me).node != *node => runs.push(next),
                Some(_) | None => break,
            }
        }
        runs
    }

    /// The run in which the node has received an overdue message, if that step needs no line. A
    /// node that never gets its answers may send larger and larger messages, which slows the search
    /// down.
    pub(super) fn caught_up(&mut self, run: &Explanation, me: NodeId) -> Option<Explanation> {
        let own = run.of(me);
        if !own.node.up || own.phase != NodePhase::Started {
            return None;
        }
        self.scenario.node_ids().find_map(|from| {
            let cause = self.overdue_arrival(run, (from, me))?;
            let reaction = self.react(run, me, &cause, None).into_iter().next()?;
            let next = self.take_unlogged(run, &reaction, true)?;
            (next.of(me).phase == NodePhase::Started).then_some(next)
        })
    }

    /// Consumes a line that gives only the state, if the state matches.
    fn look(
        &mut self,
        run: &Explanation,
        me: NodeId,
        line: &LogLine,
        found: &mut Vec<Explanation>,
    ) -> bool {
        let NodeSoFar { node, at, phase, .. } = run.of(me);
        let state = StateView::of(&self.scenario.protocol, &node.state);
        let fits = state.fits(&self.lines.reader.names, line);
        match fits {
            true => found.push(passing(run, me, (at + 1, *phase))),
            false => self.miss_state(run, (me, *at), None, &state),
        }
        fits
    }

    /// Returns the stimuli that match a line, each after the unlogged steps that other nodes need
    /// to send it.
    fn logged_offers(
        &mut self,
        run: &Rc<Explanation>,
        me: NodeId,
        line: &LogLine,
        most: u32,
    ) -> Vec<Offer> {
        let own = run.of(me);
        let is_late = line.clock.zip(own.node.clock).is_some_and(|(said, now)| said < now);
        if is_late || !own.node.up && !line.is_lifecycle() {
            let why = if is_late { "'s clock goes back" } else { " is down" };
            self.refuse(run, me, || format!("{me}{why}"));
            return Vec::new();
        }
        let here = |cause| (Rc::clone(run), 0, cause);
        if line.verb != Some(Verb::Receive) {
            return self.logged_causes(run, me, line).into_iter().map(here).collect();
        }
        let mut offers: Vec<Offer> = Vec::new();
        let sends = |from: &NodeId| line.peer.is_none_or(|peer| peer == *from);
        for from in self.scenario.node_ids().filter(sends) {
            if self.scenario.is_liar(from) {
                offers.extend(self.logged_forgeries(run, (from, me), line).into_iter().map(here));
                continue;
            }
            offers.extend(self.logged_arrivals(run, (from, me), (line, 0)).into_iter().map(here));
            if offers.is_empty() {
                self.miss_message(run, (from, me), line);
            }
            for (run, spent, after_stamp) in self.senders(run, (from, me), &[me], most) {
                let causes = self.logged_arrivals(&run, (from, me), (line, after_stamp));
                if causes.is_empty() {
                    self.miss_message(&run, (from, me), line);
                }
                offers.extend(causes.into_iter().map(|cause| (Rc::clone(&run), spent, cause)));
            }
        }
        offers
    }

    /// Returns the stimuli that need no line, each after the unlogged steps that other nodes need
    /// to send it. Nodes in `wait` take no step, since theirs must come later.
    fn unlogged_offers(
        &mut self,
        run: &Rc<Explanation>,
        me: NodeId,
        wait: &[NodeId],
        most: u32,
    ) -> Vec<Offer> {
        if run.of(me).phase == NodePhase::Dying {
            return Vec::new();
        }
        let here = self.unlogged_causes(run, me).into_iter();
        let mut offers: Vec<Offer> = here.map(|cause| (Rc::clone(run), 0, cause)).collect();
        if run.of(me).node.up
            && !(self.has_lines(me) && self.lines.kinds.include_all(Verb::Receive))
        {
            for from in self.scenario.node_ids() {
                for (run, spent, after_stamp) in self.senders(run, (from, me), wait, most) {
                    let causes = self.unlogged_arrivals(&run, (from, me), after_stamp);
                    offers.extend(causes.into_iter().map(|cause| (Rc::clone(&run), spent, cause)));
                }
            }
        }
        offers
    }

    /// Returns the runs whose last unlogged step sends on the link, each with its step count and
    /// the link's previous stamp.
    fn senders(
        &mut self,
        run: &Explanation,
        (from, to): (NodeId, NodeId),
        wait: &[NodeId],
        most: u32,
    ) -> Vec<(Rc<Explanation>, u32, u32)> {
        let mut found = Vec::new();
        if wait.contains(&from) {
            return found;
        }
        if most == 0 {
            self.probe(run, wait);
            return found;
        }
        let (mut detours, wait) = (self.detours(run), [wait, &[from]].concat());
        while let Some((runs, spent)) = detours.next_ones().filter(|_| !self.is_spent()) {
            for run in runs {
                if spent == most {
                    self.probe(&run, &wait[..wait.len() - 1]);
                    continue;
                }
                for (run, more, cause) in self.unlogged_offers(&run, from, &wait, most - spent - 1)
                {
                    let after_stamp = run.link(from, to).sent;
                    for reaction in self.react(&run, from, &cause, None) {
                        let Some(next) = self.take_unlogged(&run, &reaction, true) else {
                            continue;
                        };
                        if next.link(from, to).sent > after_stamp {
                            found.push((Rc::new(next.clone()), spent + more + 1, after_stamp));
                        }
                        detours.push(next, spent + more + 1);
                    }
                }
            }
        }
        found
    }

    /// Records in `cuts` whether any node outside `wait` could take an unlogged step.
    pub(super) fn probe(&mut self, run: &Explanation, wait: &[NodeId]) {
        for me in self.scenario.node_ids().filter(|node| !wait.contains(node)) {
            if self.cuts.has_postponed() {
                return;
            }
            if run.of(me).phase == NodePhase::Started {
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
        let (me, act) = (reaction.step.node, &reaction.step.act);
        let (own, line) = (run.of(me), self.next_line(run, me));
        // The step may have happened at any earlier clock reading, with another result.
        let clocks = own.node.clock.zip(line.as_ref().and_then(|it| it.clock));
        self.cuts.cut_if(clocks.is_some_and(|(now, then)| now < then), SearchCut::EarlierClock);
        let shows = self.needs_lines(reaction);
        if shows && !line.as_ref().is_some_and(|line| line.is_lifecycle()) {
            return None;
        }
        // The step may unblock the next message, or its client's next request.
        let makes_way = !self.faults.loses && matches!(act, Act::Deliver { .. })
            || reaction.cause.asker.is_some();
        let sends = reaction.effects.iter().any(|(to, _)| to.is_some());
        if !makes_way && !sends && reaction.node == own.node {
            return None;
        }
        self.cuts.order_matters_if(true);
        self.cuts.cut_if(self.clients_tie_nodes, SearchCut::ClientOrder);
        if !affordable {
            self.cuts.postpone();
            return None;
        }
        let what = self.named(act);
        self.guess(!matches!(act, Act::Deliver { .. }), format!("a line for each `{what}`"));
        let phase = if shows { NodePhase::Dying } else { NodePhase::Started };
        let mut next = self.after(run, reaction, (own.at, phase), (Basis::Nothing, &[]));
        next.cost += cost::UNLOGGED;
        Some(next)
    }

    /// Returns whether a step sends or emits something that must have a line.
    pub(super) fn needs_lines(&self, reaction: &Reaction) -> bool {
        self.has_lines(reaction.step.node)
            && reaction.effects.iter().any(|(_, effect)| effect.logged)
    }

    /// Names an action as a log line would, such as `timeout election`.
    pub(super) fn named(&mut self, act: &AnyAct) -> String {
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
        (cause, line): (&StepCause, &LogLine),
        found: &mut Vec<Explanation>,
    ) {
        let own = run.of(me);
        let is_passed_over = match &cause.act {
            Act::Input { input, .. } => !own.node.accepts(&self.scenario.protocol, me, input),
            Act::Crash => !own.node.up,
            _ => false,
        };
        if is_passed_over {
            self.look(run, me, line, found);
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
        let (me, effects) = (reaction.step.node, &reaction.effects);
        let (first, starts) = (run.of(me).at, run.of(me).phase == NodePhase::Unstarted);
        let state = StateView::of(&self.scenario.protocol, &reaction.node.state);
        if cause.is_some_and(|line| !state.fits(&self.lines.reader.names, line)) {
            return self.miss_state(run, (me, first), Some(reaction), &state);
        }
        let evidence = match (starts, cause) {
            (true, _) => Basis::Start,
            (false, Some(_)) => Basis::Cause,
            (false, None) => Basis::Effects,
        };
        let mut at = first + usize::from(cause.is_some());
        let (mut pairing, mut said) = (Pairing::of(effects.len()), Vec::<Rc<LogLine>>::new());
        let mut owed = effects.iter().filter(|(_, it)| it.logged && self.has_lines(me)).count();
        loop {
            let (next, names) = (self.lines.line(me, at), &self.lines.reader.names);
            if next.as_ref().is_some_and(|it| it.verb.is_none() && state.fits(names, it)) {
                at += 1;
                continue;
            }
            let dies = next.as_ref().is_none_or(|line| line.is_lifecycle());
            // If every step starts with a logged cause, an effect cannot start the next step.
            let is_effect =
                next.as_ref().and_then(|it| it.verb).is_some_and(|verb| !verb.is_cause());
            let goes_on =
                is_effect && self.lines.kinds.include_causes() && said.len() < effects.len();
            let ends = (at > first || starts) && (owed == 0 || dies);
            if ends && !goes_on {
                if owed == 0 {
                    found.push(self.after(
                        run,
                        reaction,
                        (at, NodePhase::Started),
                        (evidence, &[]),
                    ));
                } else {
                    let sends = |line: usize, effect: usize| {
                        effects[effect].0.is_some()
                            && describes(names, &said[line], &effects[effect])
                    };
                    let pairings = pairing.alternatives(&sends, DEPARTURES + 1);
                    let pairings = self.cuts.keep(pairings, DEPARTURES, SearchCut::Departures);
                    for Pairing { said_of, .. } in &pairings {
                        found.push(self.after(
                            run,
                            reaction,
                            (at, NodePhase::Dying),
                            (evidence, said_of),
                        ));
                    }
                }
                let may_be_lost = !starts && reaction.step.act != Act::Crash;
                if dies && next.is_some() && may_be_lost && reaction.node != run.of(me).node {
                    self.note_crash_in(run, reaction, at);
                    found.push(self.after(
                        run,
                        reaction,
                        (at, NodePhase::Dying),
                        (Basis::Undone, &[]),
                    ));
                }
            }
            let (Some(next), names) = (next.filter(|_| !dies), &self.lines.reader.names) else {
                return;
            };
            said.push(Rc::clone(&next));
            let fits = |line: usize, effect: usize| describes(names, &said[line], &effects[effect]);
            let mut add =
                |wanted: &dyn Fn(usize) -> bool| pairing.add(said.len() - 1, &fits, wanted);
            // Prefer the effects that must have a line.
            let is_paired = is_effect && (add(&|it| effects[it].1.logged) || add(&|_| true));
            if is_paired && !state.fits(names, &next) || next.verb.is_none() && at == first {
                return self.miss_state(run, (me, at), Some(reaction), &state);
            }
            if !is_paired {
                if !ends || goes_on {
                    self.miss_effect(run, at, (reaction, &state), &pairing);
                }
                return;
            }
            owed -= usize::from(effects[pairing.taken].1.logged);
            at += 1;
        }
    }
}

/// Returns whether a line may describe this message or event.
fn describes(
    names: &NodeNames,
    line: &LogLine,
    (to, effect): &(Option<NodeId>, Rc<Viewed>),
) -> bool {
    line.verb == Some(if to.is_some() { Verb::Send } else { Verb::Event })
        && line.peer.is_none_or(|peer| Some(peer) == *to)
        && effect.fits(names, line)
}

/// Returns the run with a node moved to line `at` without a step.
fn passing(run: &Explanation, me: NodeId, (at, phase): (usize, NodePhase)) -> Explanation {
    let mut next = run.clone();
    next.nodes[me.index()] = NodeSoFar::new(run.of(me).node.clone(), at, phase);
    next
}
